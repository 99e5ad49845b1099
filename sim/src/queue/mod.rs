//! The event queue. It returns events in the exact order of their times, and simultaneous events in the order
//! of insertion.
//!
//! It is a radix wheel that sorts events early. Pending events are in one of three places:
//!
//! - the *present*: what was pushed for the time of the last pop, first in first out;
//! - the *run*: the next few hundred events, sorted;
//! - the *wheel*: all later ones, in slots as wide as they are far away.
//!
//! When the present and the run are empty, the first slots of the wheel become the next run. If they have too
//! many events to sort, they are first opened into narrower slots. So each event moves once or twice, and is
//! sorted among hundreds of events instead of millions. Compared with a binary heap, a push and a pop take
//! less than half of the time with a thousand pending events, and a fifteenth with a million
//! (`benches/benches/queue.rs`). The queue needs no tuning to the distribution of delays.
//!
//! A clone of a queue returns the same sequence. The queue keeps its memory for reuse, so in a steady state
//! it allocates nothing.

mod pool;
mod prefetch;
mod run;
#[cfg(test)]
mod tests;
mod wheel;

pub use prefetch::prefetch;

use std::fmt;

use pool::{Fifo, Pool};
use run::{FEW, Run, SPAN_MAX};
use wheel::{Slot, Wheel};

/// The largest number of events in a slot that are sorted. A slot with more is opened into narrower ones.
const SORTED_MAX: u32 = 512;

/// Short slots are sorted together up to this number of events, because each new run takes some time.
const GATHERED_MAX: u32 = 64;

/// A queue of events of any type, in the exact order of time and then of insertion. Times may have any unit,
/// and go up to `u64::MAX`.
#[derive(Clone)]
pub struct Queue<T> {
    len: usize,
    /// The time of the last event that was removed.
    now: u64,
    present: Fifo,
    run: Run,
    wheel: Wheel,
    pool: Pool<T>,
}

impl<T> Queue<T> {
    /// Makes an empty queue at time 0.
    pub fn new() -> Self {
        Self { len: 0, now: 0, present: Fifo::EMPTY, run: Run::new(), wheel: Wheel::new(), pool: Pool::new() }
    }

    /// The number of pending events.
    #[inline]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns true if no event is pending.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Adds an event at the time `at`. If that is before the time of the last removed event, the event gets
    /// the latter time.
    #[inline(always)]
    pub fn push(&mut self, at: u64, event: T) {
        self.len += 1;
        let place = if at > self.run.reach {
            self.wheel.place(&mut self.pool, at)
        } else if at <= self.now {
            self.present.append(&mut self.pool)
        } else if let Some(place) = self.run.reuse(at) {
            place
        } else {
            self.place_in_run(at)
        };
        self.pool.write(place, at, event);
    }

    /// A place for an event after the present and within the reach of the run.
    #[inline(never)]
    fn place_in_run(&mut self, at: u64) -> usize {
        if self.run.is_outgrown() {
            self.run.dissolve(&mut self.pool, &mut self.wheel, self.now);
            return self.wheel.place(&mut self.pool, at);
        }
        self.run.insert(&mut self.pool, at)
    }

    /// Removes the next event, and returns it with its time.
    #[inline]
    pub fn pop(&mut self) -> Option<(u64, T)> {
        self.pop_until(u64::MAX)
    }

    /// Removes the next event if its time is before `limit`. Otherwise nothing changes, so events that are
    /// added later can still come first.
    #[inline(always)]
    pub fn pop_before(&mut self, limit: u64) -> Option<(u64, T)> {
        self.pop_until(limit.checked_sub(1)?)
    }

    /// The time of the next event. This is fast, but sometimes it must look at each event of a slot of the
    /// wheel.
    pub fn next_time(&self) -> Option<u64> {
        if self.is_empty() {
            None
        } else if !self.present.is_empty() {
            Some(self.now)
        } else {
            self.run.first().or_else(|| Some(self.wheel.earliest(&self.pool)))
        }
    }

    /// The event that comes after `k` others, or `None` if it is not fast to find. Use it to prefetch data
    /// that the event needs.
    #[inline(always)]
    pub fn peek_ahead(&self, k: usize) -> Option<&T> {
        if self.present.is_empty() {
            self.run.peek(&self.pool, k)
        } else if self.run.first() != Some(self.now) {
            self.present.peek(&self.pool, k)
        } else {
            None
        }
    }

    /// Removes the next event if its time is at most `last`.
    #[inline(always)]
    fn pop_until(&mut self, last: u64) -> Option<(u64, T)> {
        let place = match self.run.first() {
            Some(at) if self.present.is_empty() => self.pop_run(at, last)?,
            _ => self.pop_otherwise(last)?,
        };
        self.len -= 1;
        Some((self.now, self.pool.take(place).1))
    }

    /// The place of the first event of the run, whose time is `at`, unless that is after `last`.
    #[inline(always)]
    fn pop_run(&mut self, at: u64, last: u64) -> Option<usize> {
        if at > last {
            return None;
        }
        self.now = at;
        Some(self.run.pop())
    }

    /// The place of the next event, if the run is empty or the present is not.
    #[inline(never)]
    fn pop_otherwise(&mut self, last: u64) -> Option<usize> {
        if self.run.is_empty() && self.present.is_empty() && !self.refill(last) {
            return None;
        }
        // Events of the run at the present time were pushed before those in the present.
        match self.run.first() {
            Some(at) if at == self.now || self.present.is_empty() => self.pop_run(at, last),
            _ if self.now > last => None,
            _ => Some(self.present.pop(&mut self.pool)),
        }
    }

    /// Fills the run or the present, both empty, if the next event is due at `last` or before: it is then
    /// popped at once, so that neither the run nor the wheel's base ever lies after a time that can still be
    /// pushed.
    #[cold]
    #[inline(never)]
    fn refill(&mut self, last: u64) -> bool {
        if self.is_empty() || !self.wheel.is_due(&self.pool, last) {
            return false;
        }
        while let Some(slot) = self.wheel.first() {
            if slot.list.len <= SORTED_MAX && slot.end - slot.start <= SPAN_MAX {
                self.gather(slot);
                return true;
            }
            if let Some(at) = self.wheel.open(&mut self.pool, slot) {
                self.enter(at, slot.list.into());
                return true;
            }
        }
        let last = self.wheel.remove_last().into();
        self.enter(u64::MAX, last);
        true
    }

    /// Makes the next run of the first slot and of short ones after it.
    fn gather(&mut self, first: Slot) {
        self.run.start(&mut self.pool, first.start);
        self.wheel.advance(first);
        let (mut count, mut next) = (0, Some(first));
        while let Some(slot) = next {
            count += slot.list.len;
            self.wheel.remove(slot);
            self.run.add(&self.pool, slot.list);
            next = self
                .wheel
                .first()
                .filter(|slot| count + slot.list.len <= GATHERED_MAX && slot.end - first.start <= SPAN_MAX);
        }
        self.run.sort();
        if count as usize == self.len && self.len <= FEW {
            self.run.stretch();
        }
    }

    /// Makes a list of simultaneous events the present.
    fn enter(&mut self, now: u64, events: Fifo) {
        self.run.start(&mut self.pool, now);
        self.now = now;
        self.present = events;
    }
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> fmt::Debug for Queue<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queue").field("now", &self.now).field("len", &self.len).finish_non_exhaustive()
    }
}
