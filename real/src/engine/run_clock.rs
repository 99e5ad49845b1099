//! The time of a real run.

use std::sync::{Arc, OnceLock};
use std::time::Instant;

use seedbed_contract::Time;

/// Turns the machine's instants into times of the run. It shows zero until it is started. Clones share their start.
#[derive(Clone, Debug, Default)]
pub(super) struct RunClock(Arc<OnceLock<Instant>>);

impl RunClock {
    pub(super) fn start(&self) {
        self.0.set(Instant::now()).expect("a run starts its clock once");
    }

    pub(super) fn is_started(&self) -> bool {
        self.0.get().is_some()
    }

    pub(super) fn time_of(&self, instant: Instant) -> Time {
        let since = |zero: &Instant| Time(instant.saturating_duration_since(*zero).as_nanos() as u64);
        self.0.get().map_or(Time::ZERO, since)
    }
}
