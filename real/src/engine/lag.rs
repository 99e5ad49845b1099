//! Measures whether this machine keeps up with a run.
//!
//! To a node, a wait for the CPU looks like a slow network or a pause. The scenario has asked for neither.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration as Span, Instant};

use tokio::runtime::Runtime;

/// How often a task measures its own wait.
const SAMPLE_EVERY: Span = Span::from_millis(20);
/// A machine is overloaded if it is this late once, or as late as `MEAN_MAX` on average. An idle one is about 1 ms late.
const LONGEST_MAX: Span = Span::from_secs(1);
const MEAN_MAX: Span = Span::from_millis(20);

/// How late the machine has been. Clones share their measurements.
#[derive(Clone)]
pub(super) struct Lag(Arc<Mutex<Samples>>);

#[derive(Clone, Copy)]
struct Samples {
    /// When the next one should be taken.
    due: Instant,
    count: u32,
    sum: Span,
    longest: Span,
}

impl Lag {
    /// Starts a task that waits in the same queues as the nodes. It ends with the runtime.
    pub(super) fn watch(runtime: &Runtime) -> Self {
        let lag = Self(Arc::new(Mutex::new(Samples::new(Instant::now()))));
        let shared = lag.clone();
        runtime.spawn(async move {
            loop {
                let due = shared.samples().due;
                tokio::time::sleep_until(due.into()).await;
                shared.samples().take(Instant::now());
            }
        });
        lag
    }

    /// Forgets all measurements so far.
    pub(super) fn restart(&self) {
        *self.samples() = Samples::new(Instant::now());
    }

    /// Notes how long an event has waited for the probe. Faults and clients wait as long. Events come in bursts, so they would
    /// distort the mean.
    pub(super) fn note_backlog(&self, waited: Span) {
        let mut samples = self.samples();
        samples.longest = samples.longest.max(waited);
    }

    /// The sign of overload, if there is one.
    pub(super) fn overload(&self) -> Option<String> {
        let mut samples = *self.samples();
        // The task may still be waiting for its turn.
        samples.take(Instant::now());
        samples.overload()
    }

    fn samples(&self) -> MutexGuard<'_, Samples> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Samples {
    fn new(now: Instant) -> Self {
        Self { due: now + SAMPLE_EVERY, count: 0, sum: Span::ZERO, longest: Span::ZERO }
    }

    fn take(&mut self, now: Instant) {
        let late = now.saturating_duration_since(self.due);
        self.due = now + SAMPLE_EVERY;
        self.count += 1;
        self.sum += late;
        self.longest = self.longest.max(late);
    }

    /// The texts have no measured values, so that the equal warnings of many runs count once.
    fn overload(&self) -> Option<String> {
        if self.sum > MEAN_MAX * self.count {
            Some(format!("its timers were more than {MEAN_MAX:?} late on average"))
        } else if self.longest > LONGEST_MAX {
            Some(format!("it fell more than {LONGEST_MAX:?} behind the run"))
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn overload_after(late_ms: &[u64]) -> Option<String> {
        let mut samples = Samples::new(Instant::now());
        late_ms.iter().for_each(|late| samples.take(samples.due + Span::from_millis(*late)));
        samples.overload()
    }

    #[test]
    fn a_short_hiccup_is_no_overload_but_a_long_or_a_lasting_one_is() {
        let punctual = [1; 200];
        assert_eq!(overload_after(&[]), None);
        assert_eq!(overload_after(&[&punctual[..], &[900]].concat()), None);
        assert!(overload_after(&[&punctual[..], &[1_100]].concat()).unwrap().contains("behind"));
        assert!(overload_after(&[30; 200]).unwrap().contains("on average"));
    }
}
