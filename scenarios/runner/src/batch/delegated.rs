//! The runs that other processes do: those of guests, and all that go to an executor.

use super::runs::FinishedRun;
use super::workers::executor::Remote;
use super::workers::observation::SideEffect;
use super::workers::{Audit, AuditedRun, NoAnswer, Order, Workers};
use super::{Job, finish, is_audited_first, is_repeated};
use crate::common::run_outcome::RunOutcome;
use crate::experiment::Experiment;
use crate::registry::guests;

impl Remote<'_> {
    /// Like [`run_some`](super::run_some). `experiment` must be the one with which this began, but may have other seeds.
    ///
    /// # Errors
    /// If the executor has failed. `keep` has got the runs up to then.
    pub fn run_some(
        &self,
        experiment: &Experiment,
        jobs: &[Job],
        progress: &dyn Fn(usize),
        keep: &dyn Fn(&FinishedRun),
    ) -> Result<Vec<FinishedRun>, String> {
        let workers_of = |job: Job| experiment.workers_of(&experiment.points[job.point]);
        let before = |&job: &Job| workers_of(job).map(|workers| audit_before(experiment, workers, job));
        let audits: Vec<Audit> = jobs.iter().map(|job| before(job).unwrap_or_default()).collect();
        let orders = jobs.iter().zip(&audits).map(|(&job, audit)| match workers_of(job) {
            Some(_) => order_of_guest(experiment, job, audit.difference.clone()),
            None => Order::Simulate { point: job.point, seed: job.seed, seeds: experiment.seeds.clone() },
        });
        let mut runs: Vec<Option<FinishedRun>> = jobs.iter().map(|_| None).collect();
        let mut done = 0;
        let mut lost = None;
        self.ask_all(orders, experiment.workers.as_deref(), |place, answer| {
            let job = jobs[place];
            let run = match (answer, workers_of(job)) {
                (Ok(run), Some(workers)) => audited(experiment, workers, job, run, &audits[place]),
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

/// Does the run of a guest on this machine.
pub(super) fn run_in_worker(experiment: &Experiment, workers: &Workers, job: Job) -> FinishedRun {
    let audit = audit_before(experiment, workers, job);
    let order = order_of_guest(experiment, job, audit.difference.clone());
    let run = or_lost(experiment, job, workers.ask(&order));
    audited(experiment, workers, job, run, &audit)
}

/// Repeats the run of a guest, without its audit and without any trace in the result folder.
pub(super) fn run_apart(experiment: &Experiment, workers: &Workers, job: Job) -> FinishedRun {
    or_lost(experiment, job, workers.ask_apart(&order_of_guest(experiment, job, None)))
}

fn order_of_guest(experiment: &Experiment, Job { point, seed }: Job, difference: Option<String>) -> Order {
    Order::Run { point, seed, seeds: experiment.seeds.clone(), difference }
}

fn or_lost(experiment: &Experiment, job: Job, answer: Result<FinishedRun, NoAnswer>) -> FinishedRun {
    answer.unwrap_or_else(|cause| {
        let failure = Some(cause.into_failure());
        // What it has read is lost with its process, so nothing would show that its cause is mended.
        let side_effect =
            Some(SideEffect { action: "has lost its process".into(), has_unobserved_input: false });
        FinishedRun {
            side_effect,
            ..finish(experiment, job, RunOutcome { failure, ..RunOutcome::default() })
        }
    })
}

/// Does the repetitions of [`audited`], if they come before the run.
fn audit_before(experiment: &Experiment, workers: &Workers, job: Job) -> Audit {
    if !is_repeated(experiment, job) || !is_audited_first(&experiment.points[job.point]) {
        return Audit::default();
    }
    workers.audit(&AuditedRun::Point { point: job.point, seed: job.seed })
}

/// Repeats the first run of a guest in two processes, in which objects have different addresses.
fn audited(
    experiment: &Experiment,
    workers: &Workers,
    job: Job,
    mut run: FinishedRun,
    before: &Audit,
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
    match workers.difference(&AuditedRun::Point { point: job.point, seed: job.seed }) {
        None => run,
        difference => or_lost(experiment, job, workers.ask(&order_of_guest(experiment, job, difference))),
    }
}
