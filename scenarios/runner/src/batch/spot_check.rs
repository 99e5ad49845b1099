//! Repeats runs to find the changes that no observation shows, such as a file that native code or a Rust policy reads.

use std::path::Path;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_reports as reports;

use super::reuse::CachedRuns;
use super::runs::{FinishedRun, Runs, Shard};
use super::{Job, delegated_runs, run_for_parent};
use crate::experiment::Experiment;
use crate::experiment::copy::unchanged_result_folder;

/// The outcome of [`spot_check`].
#[derive(Debug, Default)]
pub struct SpotCheck {
    /// The number of runs that were repeated.
    pub repeated: usize,
    /// The run that has come out differently, in words.
    pub difference: Option<String>,
}

/// Repeats one of the kept runs for each class and each policy of the user. It stops at the first difference.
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
        if !has_same_row(&run, &repeat_run(experiment, job)) {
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

/// The digest does not cover the metrics that a class computes itself. As texts, two values that are NaN are equal.
fn has_same_row(one: &FinishedRun, other: &FinishedRun) -> bool {
    let [one, other] = [one, other].map(|it| (&it.run.digest, format!("{:?}", it.run.values)));
    one == other
}

/// If the experiment repeats a result folder: a warning if any run has another digest than there. The caller checks the model version.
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
