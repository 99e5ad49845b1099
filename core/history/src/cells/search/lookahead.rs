//! Sees early that an order cannot continue, or that one operation can be next without a loss.

use super::{Search, Value};
use crate::cells::key::{ANY_TURN, Effect, Item};

impl Search<'_> {
    /// Counts what an operation needs and writes, if it is back; or leaves it out, if it is taken.
    pub(super) fn count(&mut self, item: &Item, by: i32) {
        if self.values.is_empty() {
            return;
        }
        if let Some(value) = item.need.value() {
            let value = &mut self.values[value as usize];
            let count = if item.is_loose { &mut value.hopes } else { &mut value.needs };
            *count = count.wrapping_add_signed(by);
        }
        if let Effect::Set(state) = item.effect {
            let writes = &mut self.values[(state >> 32) as usize].writes;
            *writes = writes.wrapping_add_signed(by);
        }
    }

    /// The value that is there.
    pub(super) fn value(&self) -> Option<&Value> {
        self.values.get((self.now.state >> 32) as usize)
    }

    /// Whether what is there will still be needed after an operation, and cannot come back.
    pub(super) fn is_lost_by(&mut self, item: &Item) -> bool {
        // The next operation whose turn is known reads this very version.
        let next = self.key.order.get(self.now.turn as usize).map(|index| &self.key.items[*index as usize]);
        let reads = |next: &&Item| next.effect == Effect::Keep && next.need.is_of_version(self.now.state);
        if let Some(next) = next.filter(reads) {
            self.furthest = self.furthest.max(next.end);
            return true;
        }
        let own = u32::from(item.need.value() == Some(self.now.state >> 32) && !item.is_loose);
        let lost =
            self.value().filter(|value| value.needs > own && value.writes == 0).map(|value| value.last_end);
        self.furthest = self.furthest.max(lost.unwrap_or(0));
        lost.is_some()
    }

    /// Whether an order with this write next exists if any order does: nobody needs what is there, and all that need what
    /// is written can follow at once.
    pub(super) fn is_safe(&self, item: &Item, barrier: u32) -> bool {
        let is_plain = item.need.is_nothing() && !item.is_loose && item.turn == ANY_TURN;
        if !is_plain || self.value().is_none_or(|value| value.needs + value.hopes > 0) {
            return false;
        }
        let Effect::Set(state) = item.effect else { return false };
        let Value { writes, last_call, .. } = self.values[(state >> 32) as usize];
        if state != 0 && writes != 1 {
            return false;
        }
        let mut at = barrier;
        while at != 0 && at < last_call {
            let (index, is_end) = self.key.events[at as usize - 1];
            let other = &self.key.items[index as usize];
            let is_its = other.call == item.call || other.need.value() == Some(state >> 32);
            if is_end && !is_its {
                return false;
            }
            at = self.next[at as usize];
        }
        last_call != u32::MAX
    }
}
