//! Recomputes lost results that open tasks still need.
//!
//! The end of a task is final. So a *recomputation* is a further task with the same spec and dependencies, which waits in the queue like
//! any other. No user sees it. The tasks that need its data are suspended meanwhile. It is cancelled when none of them is left, or when the
//! data return with their worker.
//!
//! The hub knows who has which file. It does not know whether the data of an edge have reached the worker of a task in time, so
//! it leaves such a task alone until that worker reports that it lacks them.

use std::ops::Range;

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedSet;

use super::sources::{DataId, Location};
use crate::hub::builtin::queue::Requirements;
use crate::hub::lifecycle::cascade::Cascade;
use crate::hub::state::Task;
use crate::hub::{CopyId, Hub, State, TaskFailure, TaskId, TaskStage, Transition};

/// The number of low bits in a recomputation's id that hold the id of its original task. The high bits count the hub's recomputations.
const ORIGINAL_TASK_ID_BITS: u32 = 40;
/// The same if the original was submitted after a restore. Such a recomputation also has [`OF_RESTORED_NUMBER`].
const RESTORED_TASK_ID_BITS: u32 = 46;
const OF_RESTORED_NUMBER: u64 = 1 << 63;
/// The numbers of the tasks after a restore. They stay below 2^53, and the ids of recomputations leave them out.
pub(in crate::hub) const RESTORED_NUMBERS: Range<u64> = 1 << 52..(1 << 52) + (1 << RESTORED_TASK_ID_BITS);
const LOST_INPUT_REASON: &str = "its input was lost with the disks that held it";

impl TaskId {
    /// The task that this one computes again, or else itself.
    pub(crate) const fn original(self) -> Self {
        if !self.is_recomputation() {
            self
        } else if self.0 & OF_RESTORED_NUMBER == 0 {
            Self(self.0 % (1 << ORIGINAL_TASK_ID_BITS))
        } else {
            Self(RESTORED_NUMBERS.start + self.0 % (1 << RESTORED_TASK_ID_BITS))
        }
    }

    pub(crate) const fn is_recomputation(self) -> bool {
        self.0 >> ORIGINAL_TASK_ID_BITS > 0 && !self.is_restored_number()
    }

    const fn is_restored_number(self) -> bool {
        RESTORED_NUMBERS.start <= self.0 && self.0 < RESTORED_NUMBERS.end
    }

    /// The id of the hub's recomputation with this count, from 1, if it repeats this task.
    const fn recomputation(self, count: u64) -> Self {
        if self.is_restored_number() {
            return Self(
                OF_RESTORED_NUMBER | count << RESTORED_TASK_ID_BITS | (self.0 - RESTORED_NUMBERS.start),
            );
        }
        let id = count << ORIGINAL_TASK_ID_BITS | self.0;
        Self(if id < RESTORED_NUMBERS.start { id } else { id + (1 << RESTORED_TASK_ID_BITS) })
    }
}

/// The second elements of the pairs whose first element is `first`.
fn paired_with(pairs: &OrderedSet<(TaskId, TaskId)>, first: TaskId) -> impl Iterator<Item = TaskId> {
    pairs.range((first, TaskId(0))..=(first, TaskId(u64::MAX))).map(|(_, second)| *second)
}

impl State {
    /// The tasks that wrote the lost data that a task needs. `None` stands for an input, which cannot be recomputed.
    fn writers_of_lost_data(&self, id: TaskId, are_only_files_certain: bool) -> OrderedSet<Option<TaskId>> {
        let Some(job) = self.catalogue.job_of(id) else { return OrderedSet::new() };
        let pieces = self.pieces_of(id, Some(job));
        let certain =
            pieces.filter(|piece| !are_only_files_certain || matches!(piece.id, DataId::File { .. }));
        let lost = certain.filter(|piece| matches!(self.locate(job, id, *piece, None), Location::Lost));
        lost.map(|piece| job.writer_of(piece.id)).collect()
    }

    /// Whether a worker may already have received a task's input and the outputs of its dependencies.
    fn may_have_received_data(&self, id: TaskId, task: &Task) -> bool {
        task.live > 0 || task.place.is_some() || !task.bound.is_empty() && self.jobs.origin_of(id).is_some()
    }

    fn awaits_recomputation(&self, id: TaskId) -> bool {
        paired_with(&self.catalogue.losses.awaited, id).next().is_some()
    }
}

impl Hub {
    pub(crate) fn has_lost_input(&self, id: TaskId) -> bool {
        self.state.is_input_erased(id)
    }
}

impl Transition<'_> {
    /// Checks all open tasks for lost data, if the current event has lost a worker. This runs at the end of the event, because a worker
    /// that restarts is lost only for a moment.
    pub(in crate::hub) fn check_for_lost_data(&mut self) {
        if !std::mem::take(&mut self.state.catalogue.losses.has_new) {
            return;
        }
        let catalogue = &self.state.catalogue;
        let of_jobs = catalogue.jobs.iter().flat_map(|(last, job)| (job.first.0..=last.0).map(TaskId));
        let tasks: Vec<TaskId> = catalogue.losses.recomputations.values().copied().chain(of_jobs).collect();
        for id in tasks {
            self.suspend_if_data_lost(id);
        }
    }

    /// Suspends a task if it needs lost data, or fails it if they cannot be recomputed. Returns whether it does either.
    #[inline]
    pub(in crate::hub) fn suspend_if_data_lost(&mut self, id: TaskId) -> bool {
        let state = &*self.state;
        state.catalogue.losses.has_any
            && state.tasks.get(&id).is_some_and(|task| !task.stage.is_final())
            && self.recover_lost_data(id, state.may_have_received_data(id, &state.tasks[&id]))
    }

    pub(super) fn on_missing_data(&mut self, copy: CopyId) {
        let state = &*self.state;
        let Some(assignment) = state.assignment(copy).filter(|it| it.right.is_none()) else { return };
        let id = assignment.task;
        if state
            .tasks
            .get(&id)
            .is_some_and(|task| task.stage.is_ready() && task.attempt == assignment.attempt)
        {
            self.recover_lost_data(id, false);
        }
    }

    fn recover_lost_data(&mut self, id: TaskId, are_only_files_certain: bool) -> bool {
        let mut lost = self.state.writers_of_lost_data(id, are_only_files_certain);
        if lost.is_empty() && !self.state.awaits_recomputation(id) {
            return false;
        }
        if self.state.tasks[&id].stage.is_ready() {
            self.suspend_for_data(id);
            // The task may go to another worker next, which has none of its data.
            lost = self.state.writers_of_lost_data(id, false);
        }
        // A chain of lost tasks may be too long for recursion. So all recomputations exist before the first one is queued.
        let (mut unexamined, mut created, mut hopeless) = (vec![(id, lost)], Vec::new(), Vec::new());
        while let Some((reader, writers)) = unexamined.pop() {
            if writers.contains(&None) {
                hopeless.push(reader);
                continue;
            }
            for writer in writers.into_iter().flatten() {
                let losses = &mut self.state.catalogue.losses;
                losses.readers.insert((writer, reader));
                losses.awaited.insert((reader, writer));
                if !losses.recomputations.contains_key(&writer) {
                    let recomputation = self.create_recomputation(writer);
                    created.push(recomputation);
                    unexamined.push((recomputation, self.state.writers_of_lost_data(recomputation, false)));
                }
            }
        }
        for id in hopeless {
            self.state
                .tasks
                .get_mut(&id)
                .into_iter()
                .for_each(|task| task.history.set_error(LOST_INPUT_REASON));
            self.run_cascade(Some(Cascade::give_up(id, TaskStage::Failed(TaskFailure::Unclaimed))));
        }
        for id in created {
            if self.state.tasks.get(&id).is_some_and(|task| task.stage == TaskStage::Waiting) {
                self.on_dependencies_done(id);
            }
        }
        true
    }

    /// Removes a task from the queue and from its workers until its data are back. That costs it no retry.
    fn suspend_for_data(&mut self, id: TaskId) {
        self.abandon_plan(id);
        if self.state.tasks[&id].votes.seats().next().is_some() {
            self.count_free_attempt(id);
            self.state.attempt_history_mut(id).unstarted_attempts += 1;
            self.back_off(id, Duration::ZERO);
        } else {
            self.revoke_and_dequeue(id, TaskStage::Resting);
            self.set_stage(id, TaskStage::Resting);
        }
    }

    fn create_recomputation(&mut self, of: TaskId) -> TaskId {
        let state = &mut *self.state;
        let losses = &mut state.catalogue.losses;
        losses.count += 1;
        let id = of.recomputation(losses.count);
        losses.recomputations.insert(of, id);

        let original = &state.tasks[&of];
        let profile = state.extras.profiles.get(&of).cloned();
        let lane = state.queue.add_open_task(Requirements::of(&original.spec, profile.as_ref()));
        let task = Task {
            key: original.key,
            is_ranked: original.is_ranked,
            dependencies: original.dependencies.clone(),
            ..Task::new(original.spec.clone(), original.user, original.submitted, lane)
        };
        state.open += 1;
        *state.users.entry(task.user).or_default() += 1;
        state.tasks.insert(id, task);
        state.extras.profiles.extend(profile.map(|profile| (id, profile)));
        id
    }

    /// Resumes the tasks that waited only for this recomputation, which has been validated.
    pub(in crate::hub) fn end_recomputation(&mut self, id: TaskId) {
        let writer = id.original();
        for reader in paired_with(&self.state.catalogue.losses.readers, writer).collect::<Vec<_>>() {
            self.state.catalogue.losses.readers.remove(&(writer, reader));
            self.state.catalogue.losses.awaited.remove(&(reader, writer));
            self.resume_if_data_is_back(reader);
        }
    }

    /// Resumes the tasks whose lost data have returned, and cancels the recomputations that are no longer needed.
    pub(in crate::hub) fn resume_tasks_with_data(&mut self) {
        let readers: OrderedSet<TaskId> =
            self.state.catalogue.losses.awaited.iter().map(|(reader, _)| *reader).collect();
        for reader in readers {
            let still_lost = self.state.writers_of_lost_data(reader, false);
            let needless = self.stop_awaiting_results(reader, |writer| !still_lost.contains(&Some(writer)));
            self.run_cascade((!needless.is_empty()).then_some(Cascade::GiveUp(needless)));
            self.resume_if_data_is_back(reader);
        }
    }

    fn resume_if_data_is_back(&mut self, id: TaskId) {
        if self.state.tasks.get(&id).is_some_and(|task| task.stage == TaskStage::Resting)
            && !self.state.awaits_recomputation(id)
        {
            self.start_attempt(id);
        }
    }

    /// Ends a task's wait for the lost results of the selected tasks. Returns the cancellations of recomputations that no task needs.
    fn stop_awaiting_results(
        &mut self,
        reader: TaskId,
        is_meant: impl Fn(TaskId) -> bool,
    ) -> Vec<(TaskId, TaskStage)> {
        let losses = &mut self.state.catalogue.losses;
        let mut needless = Vec::new();
        for writer in
            paired_with(&losses.awaited, reader).filter(|writer| is_meant(*writer)).collect::<Vec<_>>()
        {
            losses.awaited.remove(&(reader, writer));
            losses.readers.remove(&(writer, reader));
            if paired_with(&losses.readers, writer).next().is_none() {
                needless.extend(losses.recomputations.get(&writer).map(|id| (*id, TaskStage::Cancelled)));
            }
        }
        needless
    }

    /// The tasks that end because this one ends without an answer: recomputations that only it needed, and readers that await it.
    pub(in crate::hub) fn ends_caused_by(&mut self, id: TaskId) -> Vec<(TaskId, TaskStage)> {
        let mut ends = self.stop_awaiting_results(id, |_| true);
        if id.is_recomputation() {
            let failed = TaskStage::Failed(TaskFailure::Dependency(id.original()));
            ends.extend(
                paired_with(&self.state.catalogue.losses.readers, id.original())
                    .map(|reader| (reader, failed)),
            );
        }
        ends
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_recomputation_has_the_number_of_a_task() {
        for task in [0, 7, RESTORED_NUMBERS.start, RESTORED_NUMBERS.end - 1].map(TaskId) {
            assert!(!task.is_recomputation() && task.original() == task);
            let ids: OrderedSet<TaskId> = (1..=5_000).map(|count| task.recomputation(count)).collect();
            assert!(
                ids.len() == 5_000 && ids.iter().all(|id| id.is_recomputation() && id.original() == task)
            );
        }
    }
}
