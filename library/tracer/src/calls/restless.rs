//! Threads that make calls without ever waiting. Calls take no time, so an endless loop of them would stop the clocks.
//!
//! Each long stretch of calls is therefore judged by its last ones. If those move data, or visit many different files, the thread
//! works, and only takes a very short break. Otherwise it polls, and is held back after each few calls of the next stretch.
//!
//! The pauses of a polling loop last 1 to 20 ms.

use std::collections::BTreeSet;
use std::io::{self, Seek};

use syscalls::Sysno;

use super::arguments::{Argument, arguments_of};
use super::emulated::{is_receiving, is_sending};
use super::{FileId, Opened};
use crate::Event;
use crate::scheduler::Tracer;
use crate::system::{self, Id, sockets};
use crate::threads::{Call, State};

const CALLS_PER_STRETCH: u64 = 30_000;
/// Only the last N calls of a stretch are looked at, so that the others cost nothing.
const SAMPLED_CALLS: u64 = 1000;
/// A loop that polls visits the same few places again and again.
const POLLED_PLACES_MAX: usize = 50;
/// Work that goes on for more calls is taken for an endless loop, too.
const WORKING_CALLS_MAX: u64 = 1_000_000;
/// The same for printing. More would exceed the lines that a node may print in a simulated second.
const PRINTING_CALLS_MAX: u64 = 2 * CALLS_PER_STRETCH;
/// It lets the other nodes run, and begins a new step, so that long work does not look like a hang.
const BREAK_NANOS: u64 = 100_000;
const CALLS_PER_HOLD: u64 = 50;
const HOLD_NANOS: u64 = 10_000_000;

/// What a thread has done since it has last waited until the whole program had come to rest.
#[derive(Default)]
pub(crate) struct Activity {
    calls: u64,
    /// The verdict on the last whole stretch.
    is_polling: bool,
    sample: Sample,
}

#[derive(Default)]
struct Sample {
    has_moved_data: bool,
    has_printed: bool,
    places: BTreeSet<Place>,
}

#[derive(Eq, Ord, PartialEq, PartialOrd)]
enum Place {
    Path(Vec<u8>),
    /// In a file or a directory that is being read.
    Position(u64),
}

/// What a call says about the progress of its thread.
enum Sign {
    MovesData,
    Prints,
    Visits(Place),
}

impl Sample {
    fn add(&mut self, sign: Sign) {
        match sign {
            Sign::MovesData => self.has_moved_data = true,
            Sign::Prints => self.has_printed = true,
            Sign::Visits(place) => _ = self.places.insert(place),
        }
    }

    fn shows_work(&self, calls: u64) -> bool {
        if self.has_printed {
            return calls <= PRINTING_CALLS_MAX;
        }
        calls <= WORKING_CALLS_MAX && (self.has_moved_data || self.places.len() > POLLED_PLACES_MAX)
    }
}

impl Tracer {
    /// Counts the call at which a thread has stopped. Returns the time until which the thread must be held back, if it must.
    pub(crate) fn count_call(&mut self, thread: Id, process: Id) -> io::Result<Option<u64>> {
        let activity = &mut self.thread_mut(thread).activity;
        activity.calls += 1;
        let calls = activity.calls;
        let in_stretch = calls % CALLS_PER_STRETCH;
        if in_stretch >= CALLS_PER_STRETCH - SAMPLED_CALLS
            && let Some(sign) = self.sign_of(&Call::of(thread, process)?)
        {
            self.thread_mut(thread).activity.sample.add(sign);
        }
        let activity = &mut self.thread_mut(thread).activity;
        if in_stretch == 0 {
            activity.is_polling = !std::mem::take(&mut activity.sample).shows_work(calls);
        }
        if activity.is_polling && calls.is_multiple_of(CALLS_PER_HOLD) {
            self.kernel.report(Event::Restless);
            return Ok(Some(self.clock.deadline_after(HOLD_NANOS)));
        }
        Ok((in_stretch == 0).then(|| self.clock.deadline_after(BREAK_NANOS)))
    }

    /// No thread can run. Those that wait of their own accord begin to count anew.
    pub(crate) fn note_rest(&mut self) {
        let is_held = |state: &State| matches!(state, State::Held(_));
        // The others may only wait for the thread that takes a break. Two that hand data back and forth would never reach the limit.
        if self.threads.iter().any(|thread| is_held(&thread.state) && !thread.activity.is_polling) {
            return;
        }
        for thread in self.threads.iter_mut().filter(|thread| !is_held(&thread.state)) {
            thread.activity = Activity::default();
        }
    }

    /// `None` also for a call with a wrong argument, of which its handler tells the program.
    fn sign_of(&self, call: &Call) -> Option<Sign> {
        let arguments = call.arguments();
        let [descriptor, operation, _, timeout_at, ..] = arguments;
        if let Some(index) = arguments_of(call.name).iter().position(|it| *it == Argument::Path) {
            return Some(Sign::Visits(Place::Path(call.memory().text(arguments[index]).ok()?)));
        }
        match call.name {
            Sysno::connect => None,
            Sysno::pwrite64 | Sysno::pwritev | Sysno::ftruncate | Sysno::fallocate | Sysno::getrandom => {
                Some(Sign::MovesData)
            }
            // Only another thread ends such a wait, as the producer of a queue does.
            Sysno::futex => {
                let command = operation as i32 & libc::FUTEX_CMD_MASK;
                let waits = matches!(command, libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET);
                (waits && timeout_at == 0).then_some(Sign::MovesData)
            }
            _ if is_sending(call) => {
                let file = FileId::of(&self.opened(call, descriptor).ok()?.metadata);
                let prints = file == self.streams.standard || file == self.streams.errors;
                Some(if prints { Sign::Prints } else { Sign::MovesData })
            }
            Sysno::getdents | Sysno::getdents64 => sign_of_read(&self.opened(call, descriptor).ok()?),
            _ if is_receiving(call) => sign_of_read(&self.opened(call, descriptor).ok()?),
            _ => None,
        }
    }
}

fn sign_of_read(Opened { file, metadata }: &Opened) -> Option<Sign> {
    if metadata.is_file() || metadata.is_dir() {
        return Some(Sign::Visits(Place::Position((&*file).stream_position().ok()?)));
    }
    let has_data = match system::poll(file, libc::POLLIN | libc::POLLRDHUP, 0) {
        0 => system::is_blocking(file),
        libc::POLLIN => true,
        // The end of a stream is readable, too.
        _ => sockets::unread_bytes(file).is_ok_and(|bytes| bytes > 0),
    };
    has_data.then_some(Sign::MovesData)
}
