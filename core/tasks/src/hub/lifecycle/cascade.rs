//! The effects of a task's end on the tasks that depend on it. There may be thousands, so this work can pause.

use super::stage::{TaskFailure, TaskStage};
use crate::cluster::hub_node::node;
use crate::hub::Transition;
use crate::hub::entry::TaskId;
use crate::trust::Identity;

/// The work on dependent tasks that is left after a task has ended.
#[derive(Clone, Debug)]
#[must_use = "the dependent tasks would wait for ever"]
pub(in crate::hub) enum Cascade {
    /// The task was validated with this worker's answer, and these dependent tasks have not been told yet.
    Release(TaskId, Identity, std::vec::IntoIter<TaskId>),
    /// These tasks end without an answer, the last one first, and so do all that depend on them.
    GiveUp(Vec<(TaskId, TaskStage)>),
}

impl Cascade {
    /// A cascade that ends a task without an answer, and fails all tasks that depend on it.
    pub(in crate::hub) fn give_up(id: TaskId, stage: TaskStage) -> Self {
        Self::GiveUp(vec![(id, stage)])
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn run_cascade(&mut self, cascade: Option<Cascade>) {
        if let Some(mut cascade) = cascade {
            self.continue_cascade(&mut cascade, &mut { usize::MAX });
        }
    }

    /// Handles one task of a cascade for each unit of the budget. Returns whether the cascade is done.
    pub(in crate::hub) fn continue_cascade(&mut self, cascade: &mut Cascade, budget: &mut usize) -> bool {
        while let Some(rest) = budget.checked_sub(1) {
            match cascade {
                Cascade::Release(id, from, dependents) => match dependents.next() {
                    Some(dependent) => self.release_dependent(*id, *from, dependent),
                    None => return self.forget_oldest_tasks(budget),
                },
                Cascade::GiveUp(ends) => match ends.pop() {
                    Some((id, stage)) => self.end_without_answer(id, stage, ends),
                    None => return self.forget_oldest_tasks(budget),
                },
            }
            *budget = rest;
        }
        false
    }

    fn release_dependent(&mut self, id: TaskId, from: Identity, dependent: TaskId) {
        self.estimate_data_arrival(id, from, dependent);
        let Some(task) = self.state.tasks.get_mut(&dependent) else { return };
        task.pending_dependencies = task.pending_dependencies.saturating_sub(1);
        if task.pending_dependencies == 0 && task.stage == TaskStage::Waiting {
            self.on_dependencies_done(dependent);
        }
    }

    /// Estimates when a task's output reaches the planned worker of a dependent task, unless that worker has computed it.
    fn estimate_data_arrival(&mut self, id: TaskId, from: Identity, to: TaskId) {
        let state = &mut *self.state;
        let Some(task) = state.tasks.get(&to) else { return };
        let Some(place) = task.place.as_ref().filter(|place| place.worker != from) else { return };
        let data = task.dependencies.iter().find(|(dependency, _)| *dependency == id);
        if let Some((worker, (_, data))) = state.workers.worker(place.worker).zip(data) {
            let arrival = state.now
                + worker.transfer_time(state.scale_by_rate(
                    data.0,
                    (node(from), node(place.worker)),
                    place.worker,
                    self.rules,
                ));
            let known = state.extras.arrivals.entry(to).or_default();
            *known = (*known).max(arrival);
        }
    }

    fn end_without_answer(&mut self, id: TaskId, stage: TaskStage, ends: &mut Vec<(TaskId, TaskStage)>) {
        let Some(task) = self.state.tasks.get(&id).filter(|task| !task.stage.is_final()) else { return };
        let failed = TaskStage::Failed(TaskFailure::Dependency(id));
        ends.extend(task.dependents.iter().map(|dependent| (*dependent, failed)));
        ends.extend(self.ends_caused_by(id));
        self.finish_task(id, stage);
    }
}
