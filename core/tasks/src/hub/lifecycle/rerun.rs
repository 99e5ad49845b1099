//! Runs failed and cancelled tasks again. An end is final, so each gets a successor, which inherits the workers to avoid.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde::{Deserialize, Serialize};

use super::stage::TaskStage;
use crate::dag::{Edge, NAME_MAX};
use crate::hub::state::State;
use crate::hub::state::attempt_history::FailureAtWorker;
use crate::hub::{Hub, Reply, RequestError, Rules, Spec, TaskId, Transition, UserId};

/// A submission that runs failed tasks again.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Rerun {
    pub(crate) failed: Vec<Predecessor>,
    /// The successors, in the order of the failed tasks.
    pub tasks: Vec<Spec>,
    /// The dependencies among the successors.
    pub edges: Vec<Edge>,
}

/// A task that is run again.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct Predecessor {
    pub(crate) task: TaskId,
    /// An earlier successor that was cancelled and has lost its input. It distinguishes this rerun from the earlier one.
    pub(crate) cancelled_successor: Option<TaskId>,
}

/// Why tasks cannot run again.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum RerunError {
    /// The task is forgotten, or another user's.
    #[error("task {} is forgotten, or belongs to another user, whom `user` must name", .0.0)]
    NoTask(TaskId),
    /// The task is open or validated.
    #[error("task {} has not failed", .0.0)]
    NotFailed(TaskId),
    /// The task was cancelled, and earlier versions of the decisions may have dropped its input.
    #[error("task {} was cancelled before all nodes had this release, so the hub may lack its input: submit it again", .0.0)]
    NoInput(TaskId),
    /// The first task depends on the second, which is neither validated nor part of the rerun.
    #[error("task {} depends on task {}, which is neither validated nor run again with it", .0.0, .1.0)]
    Dependency(TaskId, TaskId),
}

impl Hub {
    /// Builds the submission that runs these failed tasks of a user again.
    ///
    /// # Errors
    /// The first task that cannot run again.
    pub fn rerun(&self, user: UserId, failed: &OrderedSet<TaskId>) -> Result<Rerun, RerunError> {
        let state = &self.state;
        let runs = RerunCheck { state, rules: &self.rules };
        let failed: OrderedSet<TaskId> = failed.iter().map(|id| runs.run_to_repeat(*id)).collect();
        let places: OrderedMap<TaskId, u32> = failed.into_iter().zip(0..).collect();
        let mut names = OrderedSet::new();
        let mut rerun = Rerun::default();
        for (&id, &to) in &places {
            let task = state.tasks.get(&id).filter(|task| task.user == user).ok_or(RerunError::NoTask(id))?;
            if !runs.is_repeatable(id) {
                return Err(if runs.has_lost_input(id) {
                    RerunError::NoInput(id)
                } else {
                    RerunError::NotFailed(id)
                });
            }
            let open_dependencies = if task.pending_dependencies > 0 { &task.dependencies[..] } else { &[] };
            for &(dependency, data) in open_dependencies {
                let latest = state.rerun_chain(dependency).last().unwrap_or(dependency);
                if let Some(&from) = state.rerun_chain(dependency).find_map(|run| places.get(&run)) {
                    rerun.edges.push(Edge { from, to, data });
                } else if !matches!(self.stage(latest), Some(TaskStage::Validated(_))) {
                    return Err(RerunError::Dependency(id, latest));
                }
            }
            let mut spec = task.spec.clone();
            // The tasks may come from several submissions.
            if !names.insert(&task.spec.name) {
                let suffix = format!("#{}", id.0);
                spec.name.truncate(spec.name.floor_char_boundary(NAME_MAX - suffix.len()));
                spec.name += &suffix;
            }
            rerun.tasks.push(spec);
            let cancelled_successor = state.rerun_chain(id).nth(1).filter(|run| runs.has_lost_input(*run));
            rerun.failed.push(Predecessor { task: id, cancelled_successor });
        }
        Ok(rerun)
    }
}

impl State {
    pub(in crate::hub) fn rerun_chain(&self, id: TaskId) -> impl Iterator<Item = TaskId> {
        std::iter::successors(Some(id), |id| self.trails.get(id)?.rerun)
    }
}

/// A view of a hub that tells which of its tasks can run again.
#[derive(Clone, Copy)]
struct RerunCheck<'a> {
    state: &'a State,
    rules: &'a Rules,
}

impl RerunCheck<'_> {
    /// The task in a chain of reruns that a rerun of `id` repeats: usually the last one that can be repeated.
    fn run_to_repeat(self, id: TaskId) -> TaskId {
        let runs = || self.state.rerun_chain(id);
        let last = runs().take_while(|run| self.is_repeatable(*run)).last().unwrap_or(id);
        // If the latest run has failed too, the request may be a repeated one, which must not run the task a third time.
        if runs().last() == Some(last) && !self.is_cancelled(last) { id } else { last }
    }

    fn is_repeatable(self, id: TaskId) -> bool {
        self.state.tasks.get(&id).is_some_and(|task| match task.stage {
            TaskStage::Failed(_) => true,
            // Version 7 of the decisions has also dropped earlier inputs, and left no trace of that.
            TaskStage::Cancelled => {
                self.rules.tracks_orphaned_runs()
                    && task.history.ended >= self.state.strays.since
                    && !self.state.has_dropped_input(id)
            }
            _ => false,
        })
    }

    fn is_cancelled(self, id: TaskId) -> bool {
        self.state.tasks.get(&id).is_some_and(|task| task.stage == TaskStage::Cancelled)
    }

    fn has_lost_input(self, id: TaskId) -> bool {
        self.is_cancelled(id) && !self.is_repeatable(id)
    }
}

impl Transition<'_> {
    pub(super) fn refused_or_repeated_rerun_reply(&self, user: UserId, failed: &[TaskId]) -> Option<Reply> {
        let runs = RerunCheck { state: self.state, rules: self.rules };
        let successor =
            |id: &TaskId| self.state.trails.get(id)?.rerun.filter(|run| !runs.has_lost_input(*run));
        let has_failed = |id: &TaskId| {
            runs.is_repeatable(*id) && self.state.tasks.get(id).is_some_and(|task| task.user == user)
        };
        let refusal = |task, what| Some(Reply::Refused(RequestError::Spec { task, what }));
        if let Some(place) = failed.iter().position(|id| !has_failed(id)) {
            return refusal(place, "it is no failed task of this user");
        }
        let place = failed.iter().position(|id| successor(id).is_some())?;
        let first = successor(&failed[place])?;
        if failed.iter().zip(first.0..).all(|(id, expected)| successor(id) == Some(TaskId(expected))) {
            return Some(Reply::Submitted { first, count: failed.len() as u32 });
        }
        refusal(place, "it has been run again already")
    }

    pub(super) fn link_successors(&mut self, failed: &[TaskId], first: TaskId) {
        for (id, successor) in failed.iter().zip((first.0..).map(TaskId)) {
            // If there is a cancelled successor, it holds the record of failures.
            let latest = self.state.attempt_history_mut(*id).rerun.replace(successor).unwrap_or(*id);
            let setbacks = std::mem::take(&mut self.state.attempt_history_mut(latest).setbacks).into_iter();
            self.state.attempt_history_mut(successor).setbacks =
                setbacks.map(|setback| FailureAtWorker { attempt: None, ..setback }).collect();
            // The successor must not begin beside a run that is disconnected, or still ending.
            if let Some(strays) = self.state.strays.by_task.remove(&latest) {
                self.state.strays.by_task.insert(successor, strays);
            }
        }
    }
}
