//! Runs that are delegated to other processes: those of guest protocols, and all that go to an executor.

use super::runs::FinishedRun;
use super::workers::executor::Remote;
use super::workers::observation::SideEffect;
use super::workers::{AuditFindings, AuditedRun, WorkOrder, WorkerError, WorkerPool};
use super::{Job, finish, is_audited_first, is_repeated};
use crate::common::run_outcome::RunOutcome;
use crate::experiment::Experiment;
use crate::registry::guests;

impl Remote<'_> {
    /// Executes the jobs remotely, like [`run_some`](super::run_some). Except for its seeds, `experiment` must be the one given to `begin`.
    ///
    /// # Errors
    /// If the executor has failed. `keep` has received the runs that finished before.
    pub fn run_some(
        &self,
        experiment: &Experiment,
        jobs: &[Job],
        progress: &dyn Fn(usize),
        keep: &dyn Fn(&FinishedRun),
    ) -> Result<Vec<FinishedRun>, String> {
        let workers_of = |job: Job| experiment.workers_of(&experiment.points[job.point]);
        let before = |&job: &Job| workers_of(job).map(|workers| audit_before_run(experiment, workers, job));
        let audits: Vec<AuditFindings> = jobs.iter().map(|job| before(job).unwrap_or_default()).collect();
        let orders = jobs.iter().zip(&audits).map(|(&job, audit)| match workers_of(job) {
            Some(_) => guest_order(experiment, job, audit.difference.clone()),
            None => WorkOrder::Simulate { point: job.point, seed: job.seed, seeds: experiment.seeds.clone() },
        });
        let mut runs: Vec<Option<FinishedRun>> = jobs.iter().map(|_| None).collect();
        let mut done = 0;
        let mut lost = None;
        self.execute_all(orders, experiment.workers.as_deref(), |place, answer| {
            let job = jobs[place];
            let run = match (answer, workers_of(job)) {
                (Ok(run), Some(workers)) => audit_after_run(experiment, workers, job, run, &audits[place]),
                (Ok(run), None) => run,
                // The worker may just have too little memory. The code is at fault only if it ends a process here, too.
                (Err(ending), Some(workers)) => {
                    guests::warn(format!(
                        "this machine repeats the runs that the executor has lost: {ending}"
                    ));
                    run_in_worker(experiment, workers, job)
                }
                (Err(ending), None) => {
                    lost = Some(format!(
                        "the executor cannot do seed {} of point {}: {ending}",
                        job.seed, job.point
                    ));
                    return;
                }
            };
            keep(&run);
            runs[place] = Some(run);
            done += 1;
            progress(done);
        })?;
        lost.map_or_else(|| Ok(runs.into_iter().flatten().collect()), Err)
    }
}

/// Executes a guest's run in a local worker process, with its determinism audit.
pub(super) fn run_in_worker(experiment: &Experiment, workers: &WorkerPool, job: Job) -> FinishedRun {
    let audit = audit_before_run(experiment, workers, job);
    let order = guest_order(experiment, job, audit.difference.clone());
    let run = answer_to_run(experiment, job, workers.execute(&order));
    audit_after_run(experiment, workers, job, run, &audit)
}

/// Repeats the run of a guest, without its audit and without any trace in the result folder.
pub(super) fn run_unrecorded(experiment: &Experiment, workers: &WorkerPool, job: Job) -> FinishedRun {
    answer_to_run(experiment, job, workers.execute_unrecorded(&guest_order(experiment, job, None)))
}

fn guest_order(experiment: &Experiment, Job { point, seed }: Job, difference: Option<String>) -> WorkOrder {
    WorkOrder::Run { point, seed, seeds: experiment.seeds.clone(), difference }
}

fn answer_to_run(experiment: &Experiment, job: Job, answer: Result<FinishedRun, WorkerError>) -> FinishedRun {
    answer.unwrap_or_else(|cause| {
        let failure = Some(cause.into_failure());
        // The run's dependencies are lost with its process, so nothing would show that the cause has been fixed.
        let side_effect =
            Some(SideEffect { action: "has lost its process".into(), has_unobserved_input: false });
        FinishedRun {
            side_effect,
            ..finish(experiment, job, RunOutcome { failure, ..RunOutcome::default() })
        }
    })
}

/// Audits a guest's first run for determinism, if its point needs the audit before the run. See [`audit_after_run`].
fn audit_before_run(experiment: &Experiment, workers: &WorkerPool, job: Job) -> AuditFindings {
    if !is_repeated(experiment, job) || !is_audited_first(&experiment.points[job.point]) {
        return AuditFindings::default();
    }
    workers.audit_determinism(&AuditedRun::Point { point: job.point, seed: job.seed })
}

/// Adds warnings to a guest's run. An unaudited first run that has not failed is repeated in two processes, whose addresses differ.
fn audit_after_run(
    experiment: &Experiment,
    workers: &WorkerPool,
    job: Job,
    mut run: FinishedRun,
    before: &AuditFindings,
) -> FinishedRun {
    run.warnings.extend(before.seed_warnings.iter().cloned());
    run.warnings.extend(workers.take_data_warnings());
    if let Some(SideEffect { action, has_unobserved_input: true }) = &run.side_effect {
        guests::warn(format!("the result folder may not repeat alone: a run {action}"));
    }
    if run.failed.is_some()
        || !is_repeated(experiment, job)
        || is_audited_first(&experiment.points[job.point])
    {
        return run;
    }
    match workers.find_divergence(&AuditedRun::Point { point: job.point, seed: job.seed }) {
        None => run,
        difference => {
            answer_to_run(experiment, job, workers.execute(&guest_order(experiment, job, difference)))
        }
    }
}
