//! Explains to a user why a task waits.

use super::{State, Task};
use crate::cluster::hub_node::node;
use crate::hub::{Capacity, Needs, TaskId, TaskStage};
use crate::program::{Failure, TAG_PREFIX, values_tag};
use crate::trust::Identity;

const NAMED_WORKERS_MAX: usize = 5;

/// The reason why an open task is not running.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Wait {
    /// The text that completes the phrase "it waits for".
    pub what: String,
    /// Whether the task cannot proceed with the workers that are registered at present.
    pub is_blocked: bool,
}

impl State {
    pub(super) fn wait_reason(&self, id: TaskId, task: &Task) -> Option<Wait> {
        let unblocked = |what: String| Some(Wait { what, is_blocked: false });
        match task.stage {
            TaskStage::Waiting => {
                let is_open = |id: &TaskId| self.tasks.get(id).is_some_and(|task| !task.stage.is_final());
                let first = task.dependencies.iter().map(|(id, _)| *id).find(is_open)?;
                unblocked(format!("task {}, which it depends on", first.0))
            }
            TaskStage::Resting => {
                unblocked(format!("the end of the pause before its next attempt{}", error_suffix(task)))
            }
            TaskStage::Queued if self.strays.blocking_runs(id).next().is_some() => {
                let workers = worker_names(self.strays.blocking_runs(id).map(|run| run.worker))?;
                let is_away =
                    self.strays.blocking_runs(id).any(|run| self.workers.worker(run.worker).is_none());
                let what =
                    if is_away { "its run at a worker that is away:" } else { "the end of its run on" };
                Some(Wait { what: format!("{what} {workers}{}", error_suffix(task)), is_blocked: is_away })
            }
            TaskStage::Queued if self.wait_after_restore(task).is_some() => {
                unblocked("the end of any run that began after the backup".into())
            }
            TaskStage::Queued if self.has_program_failed(id, task) => {
                let workers = worker_names(self.lost_workers_running(task).map(|(who, _)| who))?;
                unblocked(format!("its run at a worker that is away: {workers}{}", error_suffix(task)))
            }
            TaskStage::Queued => {
                let mut suitable = self
                    .workers
                    .iter()
                    .map(|(who, _)| who)
                    .filter(|who| self.could_run_new_attempt(*who, id, task));
                if suitable.all(|who| self.is_excluded(who, id)) {
                    Some(Wait {
                        what: self.describe_missing_worker(id, task) + &error_suffix(task),
                        is_blocked: true,
                    })
                } else if self.failures_of(id).iter().any(|setback| self.task_avoids(setback.worker, id)) {
                    unblocked(format!("room at a worker that has not failed it{}", error_suffix(task)))
                } else {
                    unblocked("its turn, and free cores and memory at a worker".into())
                }
            }
            _ => None,
        }
    }

    fn describe_missing_worker(&self, id: TaskId, task: &Task) -> String {
        let needs = &task.spec.needs;
        if let Some(resting) = worker_names(self.quarantined_workers(id, task)) {
            return format!("a worker that is rested: {resting}");
        }
        if let Some(absent) = worker_names(self.awaited_workers(id, task).map(|(who, _)| who)) {
            return format!("a worker that is away: {absent}");
        }
        if task.votes.seats().next().is_some() {
            return "a further worker, because all suitable ones have had it".into();
        }
        let known: Vec<&Capacity> = self.known_capacities().collect();
        if known.is_empty() {
            return "a worker, because none has registered".into();
        }
        describe_unmet_need(needs, known).unwrap_or_else(|| "a worker that is trusted enough".into())
    }
}

/// Describes the first need that none of these capacities meets together with the needs before it.
fn describe_unmet_need(needs: &Needs, mut capacities: Vec<&Capacity>) -> Option<String> {
    for tag in &needs.tags {
        capacities.retain(|capacity| capacity.tags.contains(tag));
        if capacities.is_empty() {
            return Some(match tag.strip_prefix(TAG_PREFIX) {
                Some(program) => format!("a suitable worker that can start `{program}`"),
                None if *tag == values_tag(needs.program()) => {
                    "a suitable worker that declares the kinds of its values".into()
                }
                None => format!("a suitable worker with the tag `{tag}`"),
            });
        }
    }
    let cores = capacities.iter().map(|capacity| capacity.cores).max()?;
    if cores < needs.cores {
        return Some(format!("a worker with {} cores: the largest suitable one has {cores}", needs.cores));
    }
    let ram = capacities
        .iter()
        .filter(|capacity| capacity.cores >= needs.cores)
        .map(|capacity| capacity.ram)
        .max()?;
    (ram < needs.ram)
        .then(|| format!("a worker with {} of memory: the largest suitable one has {ram}", needs.ram))
}

fn error_suffix(task: &Task) -> String {
    let Some(error) = task.history.error.as_deref() else { return String::new() };
    match Failure::of(error) {
        Some(failure) => format!("; earlier, {failure}"),
        None => format!("; earlier, a worker reported: {error}"),
    }
}

pub(super) fn worker_names(workers: impl Iterator<Item = Identity>) -> Option<String> {
    join_first_few(workers.map(|who| node(who).to_string()))
}

/// Joins the first few items with commas, and adds "and more" if there are others. `None` if there are no items.
pub(super) fn join_first_few(mut items: impl Iterator<Item = String>) -> Option<String> {
    let first: Vec<String> = items.by_ref().take(NAMED_WORKERS_MAX).collect();
    let more = if items.next().is_some() { " and more" } else { "" };
    (!first.is_empty()).then(|| first.join(", ") + more)
}
