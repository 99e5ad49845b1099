//! When the read or write of a chunk is tried again, and when it fails.

use seedbed_contract::{Duration, Time};
use serde::Serialize;

use crate::Parameters;

/// After this many stalls, transfers no longer move the deadline. Otherwise a hung disk behind a narrow link would do so for ever.
const STALLS_MAX: u8 = 4;
/// The pause before a retry is the time since the beginning, divided by this, and at most one timeout.
const BACKOFF_DIVISOR: u64 = 4;

/// A deadline that moves on while a chunk is in flight to a working node, or waits for its turn.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Patience {
    pub(crate) began: Time,
    deadline: Time,
    next_retry: Time,
    was_moving: bool,
    stalls: u8,
}

impl Patience {
    pub(crate) fn new(now: Time, parameters: &Parameters) -> Self {
        Self {
            began: now,
            deadline: now + parameters.log.patience,
            next_retry: now,
            was_moving: false,
            stalls: 0,
        }
    }

    /// Notes at a heartbeat whether the chunk is moving. Returns false if it is time to give up.
    pub(crate) fn lasts(&mut self, is_moving: bool, now: Time, parameters: &Parameters) -> bool {
        self.stalls = self.stalls.saturating_add((self.was_moving && !is_moving).into());
        self.was_moving = is_moving;
        if is_moving && self.stalls < STALLS_MAX {
            // It takes a timeout to notice a dead node, and that time is part of the patience.
            self.deadline =
                self.deadline.max(now + parameters.log.patience.saturating_sub(parameters.timeout));
            return true;
        }
        now < self.deadline
    }

    /// A piece of the chunk has arrived, so earlier stalls were those of a link that returns.
    pub(crate) fn on_progress(&mut self, now: Time, parameters: &Parameters) {
        self.stalls = 0;
        self.deadline = self.deadline.max(now + parameters.log.patience);
    }

    pub(crate) const fn end_pause(&mut self) {
        self.next_retry = self.began;
    }

    /// Whether a retry is due. If so, the next pause begins.
    pub(crate) fn take_retry(&mut self, now: Time, parameters: &Parameters) -> bool {
        let is_due = self.next_retry <= now;
        if is_due {
            let pause = Duration::from_nanos(now.since(self.began).as_nanos() / BACKOFF_DIVISOR);
            self.next_retry = now + pause.min(parameters.timeout);
        }
        is_due
    }
}
