//! Handles the bounds on metrics in a real run whose machine was overloaded.

use super::bounds::{self, BoundOutcome};
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::common::run_outcome::RunOutcome;
use crate::experiment::{Experiment, Point};
use crate::scenario::Rule;

/// Leaves an overloaded run without a verdict if it misses a bound, because its metrics then measure the machine. The same applies to
/// a bound that compares points, which would blame another run.
#[must_use]
pub fn void_if_overloaded(experiment: &Experiment, point: &Point, mut outcome: RunOutcome) -> RunOutcome {
    let Some(message) = outcome.findings.remarks.overload.clone() else { return outcome };
    let mut rules = point.ready.rules().iter().zip(&point.checks).filter(|(_, check)| check.role.is_some());
    let is_in_doubt = rules.any(|(rule, _)| match rule {
        Rule::Metric(bound) => {
            matches!(
                bounds::judge_in_run(experiment, point, &outcome, bound),
                BoundOutcome::Violated(_) | BoundOutcome::NeedsOtherPoints
            )
        }
        Rule::Promise(_) | Rule::Always(..) | Rule::Eventually(..) => false,
    });
    if is_in_doubt {
        outcome.failure.get_or_insert(RunFailure { owed: RunGuarantee::Machine, at: None, message });
    }
    outcome
}
