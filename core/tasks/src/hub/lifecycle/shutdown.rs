//! Graceful shutdowns of workers. Their runs have ended for certain, and their tasks have not made them crash.

use crate::hub::state::State;
use crate::hub::{Output, TaskId, Transition};
use crate::trust::Identity;

/// The maximum number of further attempts that a task gains by shutdowns. A task that restarts its own worker must end, too.
pub(in crate::hub) const SHUTDOWN_RETRIES_MAX: u32 = 100;

impl State {
    pub(super) fn extra_attempts_for_shutdowns(&self, id: TaskId) -> u32 {
        self.shutdowns.get(&id).map_or(0, |count| SHUTDOWN_RETRIES_MAX.min(*count))
    }
}

impl Transition<'_> {
    /// Removes a registered or absent worker that has shut down gracefully, so that none of its runs is awaited.
    pub(in crate::hub) fn on_worker_shutdown(&mut self, who: Identity) {
        let state = &mut *self.state;
        let registered = state.workers.worker(who).into_iter().flat_map(|worker| worker.copies.iter());
        let absent = state.incidents.absences.get(&who).into_iter().flat_map(|absence| &absence.copies);
        for assignment in registered.chain(absent).filter_map(|copy| state.copies.get(copy)) {
            let task = state.tasks.get(&assignment.task).filter(|_| assignment.right.is_none());
            if task.is_some_and(|task| task.stage.is_ready() && task.attempt == assignment.attempt) {
                *state.shutdowns.entry(assignment.task).or_default() += 1;
            }
        }
        self.remove_worker(who);
        if let Some(absence) = self.state.incidents.absences.get_mut(&who) {
            absence.copies.clear();
        }
        self.remove_orphans_of(who);
        self.outputs.push(Output::Unwelcome { worker: who });
    }

    /// Writes into a task's history that it fails because its workers were lost or restarted too often.
    pub(super) fn record_loss_reason(&mut self, id: TaskId) {
        let state = &mut *self.state;
        let losses = state.free_attempts(id) - state.unstarted_attempts(id) + 1;
        let reason = match state.shutdowns.get(&id) {
            Some(count) => format!(
                "it was interrupted in {losses} attempts, with {count} orderly restarts of its workers"
            ),
            None => format!("its workers have crashed or were lost in {losses} attempts"),
        };
        if let Some(task) = state.tasks.get_mut(&id) {
            task.history.set_error(&reason);
        }
    }
}
