//! Judges runs on several machines, whose clocks are known only within bounds.

use std::mem::discriminant;

use super::judgement::{self, CheckOutcome};
use super::runs::FinishedRun;
use super::{Job, finish_judged, overload};
use crate::common::run_outcome::RunOutcome;
use crate::experiment::Experiment;

const CLOCK_UNCERTAINTY_REASON: &str =
    "its outcome depends on the offsets of the machines' clocks, within their uncertainty";

/// Judges a run on several machines, and builds its rows. `alternatives` are the outcomes of the same run with other clock offsets. A check
/// that has another outcome in one of them is not judged.
#[must_use]
pub fn finish_multi_machine_run(
    experiment: &Experiment,
    job: Job,
    outcome: RunOutcome,
    alternatives: &[RunOutcome],
) -> FinishedRun {
    let point = &experiment.points[job.point];
    let outcome = overload::void_if_overloaded(experiment, point, outcome);
    let mut run = finish_judged(experiment, job, outcome, &|outcomes| {
        for alternative in alternatives {
            for (own, other) in
                outcomes.iter_mut().zip(judgement::check_outcomes(experiment, point, alternative))
            {
                if let (Some(own @ (CheckOutcome::Held | CheckOutcome::Violated(_))), Some(other)) =
                    (own, other)
                    && discriminant(own) != discriminant(&other)
                {
                    *own = CheckOutcome::NotJudged(CLOCK_UNCERTAINTY_REASON.into());
                }
            }
        }
    });
    if experiment.workers_of(point).is_some() {
        // The recordings of a guest were replayed in this process.
        run.warnings.extend(crate::registry::guests::told());
    }
    run
}
