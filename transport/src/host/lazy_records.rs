//! Lazy records wait here for the next write, so that they need no sync of their own: see
//! [`Protocol::is_lazy`](seedbed_contract::Protocol::is_lazy).

use seedbed_contract::{Duration, LAZY_DELAY, Tag, Time};

/// The delay before lazy records are written again after a full disk has refused them.
const DISK_FULL_BACKOFF: Duration = Duration::from_secs(1);

/// An encoded record whose write may be deferred, with the tag of its part of the log.
pub(super) struct LazyRecord {
    pub(super) tag: Tag,
    pub(super) bytes: Vec<u8>,
}

/// The lazy records that the disk does not have yet, in order.
#[derive(Default)]
pub(super) struct LazyRecords {
    waiting: Vec<LazyRecord>,
    /// The time by which the oldest waiting record must go to the disk.
    deadline: Time,
    /// The time at which the host next checks `deadline`. It stays set when the records are written early, because a busy node would
    /// otherwise reset its alarm at each write.
    next_check: Option<Time>,
}

impl LazyRecords {
    pub(super) fn push(&mut self, record: LazyRecord, now: Time) {
        if self.waiting.is_empty() {
            self.deadline = now + LAZY_DELAY;
            self.next_check = Some(self.next_check.map_or(self.deadline, |at| at.min(self.deadline)));
        }
        self.waiting.push(record);
    }

    /// Puts records that the full disk has refused back at the front of the queue, to be retried after a backoff.
    pub(super) fn requeue(&mut self, refused: Vec<LazyRecord>, now: Time) {
        if !refused.is_empty() {
            self.waiting.splice(..0, refused);
            self.deadline = now + DISK_FULL_BACKOFF;
            self.next_check = Some(self.deadline);
        }
    }

    pub(super) fn take_all(&mut self) -> Vec<LazyRecord> {
        std::mem::take(&mut self.waiting)
    }

    pub(super) const fn next_check(&self) -> Option<Time> {
        self.next_check
    }

    /// Returns whether the waiting records are due. If the time of the check has come, this also schedules the next one.
    pub(super) fn poll_due(&mut self, now: Time) -> bool {
        if self.next_check.is_none_or(|at| now < at) {
            return false;
        }
        let is_waiting = !self.waiting.is_empty();
        self.next_check = (is_waiting && now < self.deadline).then_some(self.deadline);
        is_waiting && now >= self.deadline
    }
}
