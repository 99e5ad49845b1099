//! Shows why a run fails. Here, a [`Side`] names the recordings of the real engine directly.

use std::borrow::Cow;

use seedbed_real::{Entry, RecordedCluster};
use seedbed_runner::explain;
pub use seedbed_runner::explain::{EVENTS_MAX, Likelihood, Trace, why};
use seedbed_runner::hunt::Case;
use seedbed_runtime::recording::Recordings;

/// One of two runs.
#[expect(missing_debug_implementations, reason = "protocols have none")]
pub enum Side<'a> {
    /// This program runs it.
    Run(Case),
    /// Any version on any machine has saved it.
    Saved(Cow<'a, Trace>),
    /// Its nodes have recorded it, on any engine.
    Recorded(&'a dyn Entry, Recordings),
}

impl Side<'_> {
    /// Its last events.
    ///
    /// # Errors
    /// The run is too large, or a step hangs.
    pub fn end(&self) -> Result<Trace, String> {
        self.for_runner().end()
    }

    fn for_runner(&self) -> explain::Side<'_> {
        match self {
            Self::Run(case) => explain::Side::Run(case.clone()),
            Self::Saved(trace) => explain::Side::Saved(Cow::Borrowed(trace)),
            Self::Recorded(protocol, recordings) => explain::Side::Recorded(Box::new(RecordedCluster {
                protocol: *protocol,
                recordings: recordings.clone(),
            })),
        }
    }
}

/// Returns how many events are equal, and the first difference in words.
///
/// # Errors
/// A run is too large, or a trace has another format.
pub fn diverge(a: &Side<'_>, b: &Side<'_>) -> Result<(usize, Option<String>), String> {
    explain::diverge(&a.for_runner(), &b.for_runner())
}
