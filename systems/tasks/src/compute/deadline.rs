//! How long a computation may still run.

use std::cell::Cell;
use std::thread;
use std::time::Instant;

use seedbed_contract::Duration;

use super::ComputeError;

/// Between two questions whether a sleeping computation is cancelled.
const LOOK: std::time::Duration = std::time::Duration::from_millis(20);

/// When a computation must be over. A cancellation ends its time at once; nobody reads the error then.
#[derive(Clone)]
pub(super) struct Deadline<'a> {
    began: Cell<Instant>,
    limit: std::time::Duration,
    is_cancelled: &'a dyn Fn() -> bool,
}

impl<'a> Deadline<'a> {
    /// The deadline at `limit` from now.
    pub(super) fn after(limit: Duration) -> Self {
        Self { began: Cell::new(Instant::now()), limit: limit.into(), is_cancelled: &|| false }
    }

    /// The same, but over as soon as the computation is cancelled.
    pub(super) fn unless(self, is_cancelled: &'a dyn Fn() -> bool) -> Self {
        Self { is_cancelled, ..self }
    }

    /// Fails once it has passed.
    pub(super) fn check(&self) -> Result<(), ComputeError> {
        let is_over = self.began.get().elapsed() > self.limit || self.is_cancelled();
        if is_over { Err(ComputeError::OutOfTime) } else { Ok(()) }
    }

    /// In an experiment, the answer waits while the node is paused. That time does not count.
    fn is_cancelled(&self) -> bool {
        let asked = Instant::now();
        let is_cancelled = (self.is_cancelled)();
        self.began.set(self.began.get() + asked.elapsed());
        is_cancelled
    }

    /// Lets this time pass; as much of it as there is, if there is less.
    pub(super) fn sleep(&self, time: Duration) -> Result<(), ComputeError> {
        let time: std::time::Duration = time.into();
        while let Some(left) = time.min(self.limit).checked_sub(self.began.get().elapsed()) {
            if self.is_cancelled() {
                return Err(ComputeError::OutOfTime);
            }
            thread::sleep(left.min(LOOK));
        }
        if time > self.limit { Err(ComputeError::OutOfTime) } else { Ok(()) }
    }
}
