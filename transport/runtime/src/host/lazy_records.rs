//! Lazy records wait here for the next write, so that they need no sync of their own: see
//! [`Protocol::is_lazy`](seedbed_contract::Protocol::is_lazy).

use seedbed_contract::{Duration, LAZY_DELAY, Tag, Time};

/// The time after which a full disk gets the records again.
const DISK_FULL_BACKOFF: Duration = Duration::from_secs(1);

/// An encoded record with its part of the log.
pub(super) struct LazyRecord {
    pub(super) tag: Tag,
    pub(super) bytes: Vec<u8>,
}

/// The lazy records that the disk does not have yet, in order.
#[derive(Default)]
pub(super) struct LazyRecords {
    waiting: Vec<LazyRecord>,
    /// When the first of them must go to the disk.
    deadline: Time,
    /// When the host looks at them next. It stays when a write takes the records along, because a busy node would otherwise
    /// set its alarm anew at each write.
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

    /// Takes back records for which the disk had no room. They come before those that wait.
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

    /// Whether records have waited long enough. If the alarm has rung, this sets the next one.
    pub(super) fn poll_due(&mut self, now: Time) -> bool {
        if self.next_check.is_none_or(|at| now < at) {
            return false;
        }
        let is_waiting = !self.waiting.is_empty();
        self.next_check = (is_waiting && now < self.deadline).then_some(self.deadline);
        is_waiting && now >= self.deadline
    }
}
