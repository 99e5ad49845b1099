//! Read access to the state of a hub.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Duration, Time};

use super::history::TaskHistory;
use super::profile::Profile;
use super::{CopyState, State};
use crate::call::Call;
use crate::hub::entry::{Capacity, CopyId, Needs, Spec, TaskId, UserId};
use crate::hub::lifecycle::stage::TaskStage;
use crate::hub::{Hub, Rules};
use crate::trust::{Identity, TaskAnswer};

/// A task that the hub remembers.
#[derive(Clone, Copy, Debug)]
pub struct TaskView<'a> {
    /// The task as its user submitted it.
    pub spec: &'a Spec,
    /// The user who owns the task.
    pub user: UserId,
    /// The current stage.
    pub stage: TaskStage,
    /// The number of failed attempts.
    pub attempts: u32,
    /// The time of the task's submission, by the hub's clock.
    pub submitted: Time,
    /// The times of day of the task, and the reason if a computation failed.
    pub history: &'a TaskHistory,
}

/// The work of a copy.
#[derive(Clone, Copy, Debug)]
pub struct WorkView<'a> {
    /// The computation.
    pub call: &'a Arc<Call>,
    /// The CPU time that it takes on one core of speed 1.
    pub time: Duration,
    /// The data that the worker must receive first.
    pub data: Bytes,
    /// The capacity that the copy occupies.
    pub needs: &'a Needs,
}

/// A registered worker.
#[derive(Clone, Copy, Debug)]
pub struct WorkerView<'a> {
    /// The capacity of the worker.
    pub capacity: &'a Capacity,
    /// The number of cores that no copy occupies.
    pub free_cores: u32,
    /// The number of copies that occupy the worker.
    pub copies: u32,
}

/// The numbers of finished tasks.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct EndedTasks {
    /// Tasks with an accepted answer.
    pub validated: u64,
    /// Tasks that failed.
    pub failed: u64,
    /// Tasks that their users cancelled.
    pub cancelled: u64,
}

impl State {
    /// The workers whose answers agree with the accepted one; none if the task has no accepted answer.
    pub(in crate::hub) fn supporters<'a>(
        &'a self,
        id: TaskId,
        rules: &'a Rules,
    ) -> Option<impl Iterator<Item = Identity>> {
        let votes = &self.tasks.get(&id)?.votes;
        let accepted = votes.answer(votes.accepted()?.answer)?;
        let agrees = move |who: &Identity| {
            votes.answer(*who).is_some_and(|answer| rules.comparator.agree(accepted, answer))
        };
        Some(votes.seats().map(|(who, _)| who).filter(|who| *who != Identity::HUB).filter(agrees))
    }
}

impl Hub {
    /// A task, if the hub remembers it.
    #[must_use]
    pub fn task(&self, id: TaskId) -> Option<TaskView<'_>> {
        let task = self.state.tasks.get(&id)?;
        Some(TaskView {
            spec: &task.spec,
            user: task.user,
            stage: task.stage,
            attempts: task.attempt,
            submitted: task.submitted,
            history: &task.history,
        })
    }

    /// The tasks that the hub remembers, starting with `from`.
    pub fn tasks(&self, from: TaskId) -> impl Iterator<Item = TaskId> {
        self.state.tasks.range(from..).map(|(id, _)| id).take_while(|id| !id.is_recomputation())
    }

    /// The tasks that this one depends on, with the amount of data that each passes on.
    pub fn dependencies(&self, id: TaskId) -> impl Iterator<Item = (TaskId, Bytes)> {
        self.state.tasks.get(&id).into_iter().flat_map(|task| task.dependencies.iter().copied())
    }

    /// Whether the worker has or had this task, which is undecided.
    #[must_use]
    pub(crate) fn is_asked(&self, who: Identity, id: TaskId) -> bool {
        self.state.seats.get(&who).is_some_and(|tasks| tasks.contains(&id))
    }

    /// Whether the worker has answered in the latest attempt of this task.
    pub(crate) fn has_answered(&self, who: Identity, id: TaskId) -> bool {
        self.state.tasks.get(&id).is_some_and(|task| task.votes.answer(who).is_some())
    }

    /// Tasks that can run, but that no worker has and that wait for none. A correct hub has no such tasks.
    pub fn stuck(&self) -> impl Iterator<Item = TaskId> {
        let is_idle = |task: &super::Task| task.stage.is_ready() && task.live == 0 && task.wanted == 0;
        let awaits_run = |id, task: &super::Task| {
            let is_reviewed =
                || self.state.alarms.iter().any(|(_, alarm)| *alarm == super::Alarm::Review(id));
            self.state.strays.blocking_runs(id).next().is_some()
                || task.spec.call.is_program() && is_reviewed()
        };
        let tasks = self.state.tasks.iter().filter_map(|(id, task)| Some((id, task.as_open_task()?)));
        tasks.filter(move |(id, task)| is_idle(task) && !awaits_run(*id, task)).map(|(id, _)| id)
    }

    /// The number of tasks ever accepted from users.
    #[must_use]
    pub fn submitted(&self) -> u64 {
        self.state.accepted_tasks()
    }

    /// The numbers of finished tasks.
    #[must_use]
    pub const fn ended(&self) -> EndedTasks {
        let [validated, failed, cancelled] = self.state.ended;
        EndedTasks { validated, failed, cancelled }
    }

    /// Whether a worker is registered.
    #[must_use]
    pub fn has_worker(&self, who: Identity) -> bool {
        self.state.workers.worker(who).is_some()
    }

    pub(crate) fn supporters(&self, id: TaskId) -> Option<impl Iterator<Item = Identity>> {
        self.state.supporters(id, &self.rules)
    }

    pub(crate) fn accepts_first_answer(&self, id: TaskId) -> bool {
        self.state.tasks.get(&id).is_some_and(|task| self.rules.is_unvalidated(task.spec.validation))
    }

    pub(crate) fn unsent_queue_len(&self, who: Identity) -> usize {
        self.state
            .workers
            .worker(who)
            .map_or(0, |worker| worker.line.len().saturating_sub(self.state.ahead.count_at(who)))
    }

    pub(crate) fn capacity(&self, who: Identity) -> Option<&Capacity> {
        self.state.workers.worker(who).map(|worker| &worker.capacity)
    }

    /// The number of registered workers.
    #[must_use]
    pub fn worker_count(&self) -> usize {
        self.state.workers.len()
    }

    /// The registered workers.
    pub fn workers(&self) -> impl Iterator<Item = (Identity, WorkerView<'_>)> {
        self.state.workers.iter().map(|(who, worker)| {
            let copies = worker.copies.len() as u32;
            (who, WorkerView { capacity: &worker.capacity, free_cores: worker.idle_cores(), copies })
        })
    }

    /// The copies that a worker should have.
    #[inline]
    pub fn assignments(&self, who: Identity) -> impl Iterator<Item = CopyId> {
        let copies =
            self.state.workers.worker(who).into_iter().flat_map(|worker| worker.copies.iter().copied());
        // A worker also lists the spanning copies to which it only lends cores.
        let is_mine = move |copy: &CopyId| self.state.copies.get(copy).is_some_and(|it| it.worker == who);
        copies.filter(is_mine).filter(|copy| self.is_wanted(*copy)).chain(self.state.ahead.copies_at(who))
    }

    /// Whether a worker is registered, and `running` lists in ascending order just the copies that it should have, all under a lease.
    pub(crate) fn has_exactly_these_leases(&self, who: Identity, running: &[CopyId]) -> bool {
        let is_leased = |copy| {
            self.state.copies.get(copy).is_some_and(|it| it.worker == who && it.slot == CopyState::Live)
        };
        self.state.workers.worker(who).is_some_and(|worker| worker.copies.iter().eq(running))
            && running.iter().all(is_leased)
            && self.state.ahead.copies_at(who).next().is_none()
    }

    /// The copies that the hub gave up at this worker, and that are missing from its list `running`.
    #[must_use]
    pub fn dropped(&self, who: Identity, running: &OrderedSet<CopyId>) -> Vec<CopyId> {
        self.state.dropped_copies(who, running)
    }

    /// The profile of a task from a published workflow or a job log.
    #[must_use]
    pub fn profile(&self, id: TaskId) -> Option<&Profile> {
        self.state.extras.profiles.get(&id)
    }

    /// The cores that a copy occupies on workers other than the one that computes it.
    #[must_use]
    pub(crate) fn further_cores(&self, copy: CopyId) -> &[(Identity, u32)] {
        self.state.extras.parts.get(&copy).map_or(&[], Vec::as_slice)
    }

    /// Whether the result of a copy would still count.
    #[must_use]
    pub fn is_wanted(&self, copy: CopyId) -> bool {
        self.state.assignment(copy).is_some_and(|assignment| assignment.slot != CopyState::Revoked)
    }

    pub(crate) const fn is_copy_id_used(&self, copy: CopyId) -> bool {
        copy.0 < self.state.next_copy
    }

    /// Whether a copy of a lost worker is of no use: its answer can neither decide its task nor change the trust in workers.
    pub(crate) fn is_copy_useless(&self, copy: CopyId) -> bool {
        let Some(assignment) = self.state.copies.get(&copy) else { return true };
        match self.stage(assignment.task) {
            _ if self.must_run_to_end(copy) => false,
            Some(TaskStage::Validated(_)) => assignment.call.is_program(),
            stage => stage.is_none_or(TaskStage::is_final),
        }
    }

    /// Whether a copy is still at the worker that got it, and wanted.
    #[must_use]
    pub fn is_current(&self, copy: CopyId) -> bool {
        let assignment = self.state.assignment(copy);
        assignment.is_some_and(|it| matches!(it.slot, CopyState::Live | CopyState::Lapsed))
    }

    /// The work of a copy.
    #[must_use]
    pub fn work(&self, copy: CopyId) -> Option<WorkView<'_>> {
        let assignment = self.state.assignment(copy)?;
        // A copy without a reservation has zero cores in its assignment, so the task's own needs apply.
        let own_needs = || Some(&self.state.tasks.get(&assignment.task)?.spec.needs);
        let needs = if assignment.needs.cores == 0 {
            own_needs().unwrap_or(&assignment.needs)
        } else {
            &assignment.needs
        };
        Some(WorkView { call: &assignment.call, time: assignment.work, data: assignment.data, needs })
    }

    /// The reference run of the hub's own node, if there is one. After a restart, the node must start it again.
    #[must_use]
    pub(crate) fn reference_run(&self) -> Option<(CopyId, &Arc<Call>, Duration)> {
        self.state
            .reference_run
            .as_ref()
            .map(|reference_run| (reference_run.copy, &reference_run.call, reference_run.work))
    }

    /// The number of tasks that the hub remembers.
    #[must_use]
    pub fn remembered(&self) -> u64 {
        self.state.tasks.len() as u64
    }

    /// The task of a copy, and whether the copy is a spot-check.
    #[must_use]
    pub(crate) fn task_of(&self, copy: CopyId) -> Option<(TaskId, bool)> {
        self.state.assignment(copy).map(|assignment| (assignment.task, assignment.right.is_some()))
    }

    /// The wall clock when the hub's clock showed zero; zero if it is unknown.
    #[must_use]
    pub const fn epoch(&self) -> Time {
        self.state.epoch
    }

    /// The time of the latest entry, by the hub's clock.
    #[must_use]
    pub const fn now(&self) -> Time {
        self.state.now
    }

    /// An answer in the form that users get: its bytes, or its hash in hexadecimal digits if it was too long to be stored.
    #[must_use]
    pub fn text(answer: &TaskAnswer) -> bytes::Bytes {
        match answer {
            TaskAnswer::Nothing => bytes::Bytes::new(),
            TaskAnswer::Bytes(bytes) => bytes.clone(),
            TaskAnswer::Hash(id) => data_encoding::HEXLOWER.encode(&id.0).into(),
            TaskAnswer::Numbers(numbers) => {
                let words: Vec<String> = numbers.iter().map(ToString::to_string).collect();
                words.join(" ").into()
            }
        }
    }
}
