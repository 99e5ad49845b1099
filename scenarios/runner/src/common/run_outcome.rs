//! The result of one run.

use seedbed_contract::{Findings, Time};
use seedbed_reports::requests::RequestTables;
use seedbed_sim::fault::Timed;

use super::run_failure::{RunFailure, RunGuarantee};

/// What one run came to.
#[derive(Clone, Debug, Default)]
pub struct RunOutcome {
    /// The fingerprint of all that happened; none where the same cannot happen again.
    pub digest: Option<u64>,
    /// Metrics, samples, timeline and violations.
    pub findings: Findings,
    /// What became of the requests of its clients.
    pub requests: RequestTables,
    /// Broken rules: the index of the rule, when, and what was seen.
    pub broken: Vec<RuleViolation>,
    /// The faults that struck.
    pub faults: Vec<Timed>,
    /// When everything was healed, if it was.
    pub healed: Option<Time>,
    /// When the run was over.
    pub end: Time,
    /// Why it came to no proper end, if it did not.
    pub failure: Option<RunFailure>,
}

impl RunOutcome {
    /// What is left of a run that is invalid for this reason: no figure and no violation, because they are not the protocol's.
    pub(crate) fn invalid(reason: String) -> Self {
        let failure = RunFailure { owed: RunGuarantee::ValidRun, at: None, message: reason };
        Self { failure: Some(failure), ..Self::default() }
    }
}

/// A rule that did not hold.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RuleViolation {
    /// Its index among the rules of the point.
    pub rule: usize,
    /// When it was seen; none if it concerns the whole run.
    pub at: Option<Time>,
    /// What was seen.
    pub message: String,
}
