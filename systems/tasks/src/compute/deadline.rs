//! How long a computation may still run.

use std::thread;
use std::time::Instant;

use seedbed_contract::Duration;

use super::ComputeError;

/// Between two questions whether a sleeping computation is cancelled.
const LOOK: std::time::Duration = std::time::Duration::from_millis(20);

/// When a computation must be over. A cancellation ends its time at once; nobody reads the error then.
#[derive(Clone, Copy)]
pub(super) struct Deadline<'a> {
    began: Instant,
    limit: std::time::Duration,
    is_cancelled: &'a dyn Fn() -> bool,
}

impl<'a> Deadline<'a> {
    /// From now on, so long.
    pub(super) fn after(limit: Duration) -> Self {
        Self { began: Instant::now(), limit: limit.into(), is_cancelled: &|| false }
    }

    /// The same, but over as soon as the computation is cancelled.
    pub(super) fn unless(self, is_cancelled: &'a dyn Fn() -> bool) -> Self {
        Self { is_cancelled, ..self }
    }

    /// Fails once it has passed.
    pub(super) fn check(&self) -> Result<(), ComputeError> {
        let is_over = self.began.elapsed() > self.limit || (self.is_cancelled)();
        if is_over { Err(ComputeError::OutOfTime) } else { Ok(()) }
    }

    /// Lets this time pass; as much of it as there is, if there is less.
    pub(super) fn sleep(&self, time: Duration) -> Result<(), ComputeError> {
        let time: std::time::Duration = time.into();
        let mut end = time.min(self.limit);
        while let Some(left) = end.checked_sub(self.began.elapsed()) {
            let asked = Instant::now();
            if (self.is_cancelled)() {
                return Err(ComputeError::OutOfTime);
            }
            // In an experiment, the answer waits while the node is paused. That time is no work.
            end = end.saturating_add(asked.elapsed());
            thread::sleep(left.min(LOOK));
        }
        if time > self.limit { Err(ComputeError::OutOfTime) } else { Ok(()) }
    }
}
