//! What the thread of a life sees in the place of the system.

use std::cell::Cell;
use std::task::Waker;

use seedbed_library::contract::ready::fingerprint;
use seedbed_library::library::{Duration, Io, Time};

/// The clocks and random bytes of the step under way, or else of the last one.
#[derive(Clone, Copy)]
pub(crate) struct Ambient {
    pub(crate) steady: Time,
    pub(crate) wall: Time,
    seed: u64,
    /// The words of random bytes that the step has taken.
    words: u64,
}

/// An executor has found no task that can run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Idle {
    /// Its next timer fires after this time.
    For(Duration),
    /// It has no timer.
    ForEver,
}

thread_local! {
    /// `None` on all threads but those of lives. It has no destructor, so the C functions can read it while a thread ends.
    static AMBIENT: Cell<Option<Ambient>> = const { Cell::new(None) };
    static IDLE: Cell<Option<Idle>> = const { Cell::new(None) };
    static WAKER: Cell<Option<Waker>> = const { Cell::new(None) };
}

pub(crate) fn current() -> Option<Ambient> {
    AMBIENT.get()
}

pub(crate) fn begin_step(io: &Io) {
    AMBIENT.set(Some(Ambient { steady: io.now, wall: io.wall, seed: io.peek_seed(), words: 0 }));
}

pub(crate) fn end_step(io: &mut Io) {
    if current().is_some_and(|ambient| ambient.words > 0) {
        // The engine must know that the step has depended on its seed.
        io.below(1);
    }
}

/// The next eight random bytes.
pub(crate) fn random_word() -> [u8; 8] {
    let ambient = current().map(|ambient| Ambient { words: ambient.words + 1, ..ambient });
    AMBIENT.set(ambient);
    fingerprint(&ambient.map(|ambient| (ambient.seed, ambient.words))).to_le_bytes()
}

/// An executor on this thread would sleep now. Time cannot pass within a step, so it is woken at once.
pub(crate) fn fall_idle(idle: Idle) {
    IDLE.set(Some(idle));
    if let Ok(Some(waker)) = WAKER.try_with(Cell::take) {
        waker.wake();
    }
}

/// Wakes a task when the executor on this thread next waits in `epoll_wait`.
pub fn wake_when_idle(waker: Waker) {
    WAKER.set(Some(waker));
}

/// Whether the executor has waited since the last call, and for how long it has wanted to.
pub fn take_idle() -> Option<Idle> {
    IDLE.take()
}
