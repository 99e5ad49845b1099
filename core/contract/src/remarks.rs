//! What a run says besides its metrics and violations: which checks it could not judge, and its warnings.

use std::collections::BTreeMap;

use crate::ordered::OrderedSet;

/// The remarks of one run. The runner fills them in, and judges the run by them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Remarks {
    /// The checks and conditions that were not judged, each with the reason.
    pub unjudged: BTreeMap<String, String>,
    /// Those of them that had no case.
    pub unexercised: OrderedSet<String>,
    /// The checks that may count their cases but need not, and have counted none.
    pub uncounted: OrderedSet<String>,
    /// All warnings.
    pub warnings: OrderedSet<String>,
    /// Those warnings that tell of something that the run has not done.
    pub omissions: OrderedSet<String>,
    /// Those that concern only the reader of its results.
    pub of_results: OrderedSet<String>,
    /// The metrics whose values would be wrong in this run: see [`Findings::withhold`](crate::Findings::withhold).
    pub withheld: OrderedSet<&'static str>,
    /// The warning that the machine has not kept up with a real run.
    pub overload: Option<String>,
    /// Which timers have made the run slow. That is no warning, because its results are right.
    pub idle_timers: Option<String>,
    /// Whether `sent` includes messages that have used no link.
    pub has_messages_to_oneself: bool,
    /// Whether a fault has erased the only disk that the protocol was meant to keep its data on. The probe sets this.
    pub has_erased_only_copy: bool,
}
