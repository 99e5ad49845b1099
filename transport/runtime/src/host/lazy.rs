//! Lazy records wait here for the next write, so that they need no sync of their own: see
//! [`Protocol::is_lazy`](seedbed_contract::Protocol::is_lazy).

use seedbed_contract::{Duration, LAZY_DELAY, Tag, Time};

/// The time after which a full disk gets the records again.
const FULL_PAUSE: Duration = Duration::from_secs(1);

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
    due: Time,
    /// When the host looks at them next. It stays when a write takes the records along, because a busy node would otherwise
    /// set its alarm anew at each write.
    alarm: Option<Time>,
}

impl LazyRecords {
    pub(super) fn push(&mut self, record: LazyRecord, now: Time) {
        if self.waiting.is_empty() {
            self.due = now + LAZY_DELAY;
            self.alarm = Some(self.alarm.map_or(self.due, |alarm| alarm.min(self.due)));
        }
        self.waiting.push(record);
    }

    /// Takes back records for which the disk had no room. They come before those that wait.
    pub(super) fn put_back(&mut self, refused: Vec<LazyRecord>, now: Time) {
        if !refused.is_empty() {
            self.waiting.splice(..0, refused);
            self.due = now + FULL_PAUSE;
            self.alarm = Some(self.due);
        }
    }

    pub(super) fn take(&mut self) -> Vec<LazyRecord> {
        std::mem::take(&mut self.waiting)
    }

    pub(super) const fn alarm(&self) -> Option<Time> {
        self.alarm
    }

    /// Whether records have waited long enough. If the alarm has rung, this sets the next one.
    pub(super) fn are_due(&mut self, now: Time) -> bool {
        if self.alarm.is_none_or(|alarm| now < alarm) {
            return false;
        }
        let is_waiting = !self.waiting.is_empty();
        self.alarm = (is_waiting && now < self.due).then_some(self.due);
        is_waiting && now >= self.due
    }
}
