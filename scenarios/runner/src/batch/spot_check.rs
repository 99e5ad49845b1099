//! Repeats runs to find the changes that no observation shows, such as a file that native code or a Rust policy reads.

use std::path::Path;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_reports as reports;

use super::reuse::CachedRuns;
use super::runs::{FinishedRun, Runs, Shard};
use super::{Job, delegated_runs, run_for_parent};
use crate::experiment::Experiment;
use crate::experiment::copy::unchanged_result_folder;

/// The result of repeating cached runs in [`spot_check`].
#[derive(Debug, Default)]
pub struct SpotCheck {
    /// The number of runs that were repeated.
    pub repeated: usize,
    /// A message about the run whose repetition differed, if any did.
    pub difference: Option<String>,
}

/// Repeats one cached run for each of the user's classes and policies. Stops at the first difference.
#[must_use]
pub fn spot_check(experiment: &Experiment, cached: &CachedRuns) -> SpotCheck {
    let mut outcome = SpotCheck::default();
    let mut checked: OrderedSet<&String> = OrderedSet::new();
    for job in Runs::default().missing(experiment, Shard::WHOLE) {
        let users_code = &experiment.points[job.point].users_code;
        let Some(name) = users_code.iter().find(|name| !checked.contains(name)) else { continue };
        let Some(run) = cached.peek_run(experiment, job).filter(|run| run.side_effect.is_none()) else {
            continue;
        };
        outcome.repeated += 1;
        if !have_same_digest_and_values(&run, &repeat_run(experiment, job)) {
            outcome.difference = Some(format!(
                "`{name}` gives another result when seed {} is repeated, so something that it depends on has changed",
                job.seed
            ));
            break;
        }
        checked.extend(users_code);
    }
    outcome
}

fn repeat_run(experiment: &Experiment, job: Job) -> FinishedRun {
    match experiment.workers_of(&experiment.points[job.point]) {
        Some(workers) => delegated_runs::run_unrecorded(experiment, workers, job),
        None => run_for_parent(experiment, job, None),
    }
}

/// Compares digests and values, as the digest omits metrics that a class computes itself. Values compare as text, so NaN equals NaN.
fn have_same_digest_and_values(one: &FinishedRun, other: &FinishedRun) -> bool {
    let [one, other] = [one, other].map(|it| (&it.run.digest, format!("{:?}", it.run.values)));
    one == other
}

/// Warns if the experiment repeats a result folder and any run's digest differs from it. The caller checks the model version.
#[must_use]
pub fn digest_mismatch_warning(
    experiment: &Experiment,
    runs: &Runs,
    has_same_model: impl Fn(&Path) -> bool,
) -> Option<String> {
    let folder = unchanged_result_folder(experiment).filter(|folder| has_same_model(folder))?;
    let original = reports::Experiment::read_runs(folder).ok()?;
    let digests: OrderedMap<_, _> = original.iter().map(|run| ((&run.keys, run.seed), &run.digest)).collect();
    let differs =
        |run: &reports::Run| digests.get(&(&run.keys, run.seed)).is_some_and(|it| **it != run.digest);
    let count = runs.iter().filter(|it| differs(&it.run)).count();
    (count > 0).then(|| {
        format!(
            "{count} of {} runs have other digests than in the folder of {}: the code depends on something that this folder \
             does not keep",
            runs.len(),
            experiment.path.display()
        )
    })
}
