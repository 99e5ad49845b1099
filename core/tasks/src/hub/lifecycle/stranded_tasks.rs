//! Tasks that have lost copies, and have no worker left in their attempt.
//!
//! A worker gets a task once in each attempt, even if it restarts and loses its copy. When only such workers are left, the task is
//! *stranded*, and the hub begins its next attempt without waiting for `patience`. Events mark the tasks that they may have stranded, and
//! the hub examines these after it has dispatched.

use seedbed_contract::Duration;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use crate::hub::Transition;
use crate::hub::entry::{CopyId, TaskId};
use crate::hub::state::{CopyState, State, Task};
use crate::trust::Identity;

/// The number of attempts beyond `retries` for a task whose workers were lost. It is limited, since a task may crash every worker.
pub(crate) const LOSS_RETRIES_MAX: u32 = 3;
/// The longest pause before the next attempt of a stranded task. Workers that have restarted together register within this time, so
/// that the attempt is not spent on their earlier incarnations.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(1);

impl Transition<'_> {
    /// Records that a copy will yield no answer, although its computation has not failed.
    pub(in crate::hub) fn record_lost_copy(&mut self, copy: CopyId) {
        let Some(assignment) = self.state.copies.get(&copy) else { return };
        let is_current = matches!(assignment.slot, CopyState::Live | CopyState::Lapsed);
        if self.rules.retries_stranded_at_once()
            && is_current
            && assignment.right.is_none()
            && let Some(task) = self.state.tasks.get_mut(&assignment.task)
        {
            task.has_lost = true;
            self.maybe_stranded.insert(assignment.task);
        }
    }

    /// Marks the tasks that a worker has had as possibly stranded, if they have lost a copy or have no leased one.
    pub(in crate::hub) fn mark_tasks_for_review(&mut self, who: Identity) {
        let state = &*self.state;
        let seats = state.seats.get(&who).into_iter().flatten().copied();
        self.maybe_stranded.extend(
            seats.filter(|id| state.tasks.get(id).is_some_and(|task| task.has_lost || task.live == 0)),
        );
    }

    /// Marks the queued tasks that may be stranded. Every suitable worker has had them, so one without failures per sub-queue suffices.
    pub(in crate::hub) fn mark_queue_for_review(&mut self) {
        if !self.rules.retries_stranded_at_once() {
            return;
        }
        let state = &*self.state;
        let mut reviewed = OrderedSet::new();
        for (_, id) in state.queue.queued_lanes().filter_map(|(_, lane)| lane.queue.first()) {
            let Some(task) = state.tasks.get(id) else { continue };
            for who in state
                .workers
                .iter()
                .map(|(who, _)| who)
                .filter(|who| state.could_run_new_attempt(*who, *id, task))
            {
                reviewed.insert(who);
                // A stranded task may have avoided a worker that has failures.
                if !state.incidents.failures.contains_key(&who) {
                    break;
                }
            }
        }
        // With fewer workers, tasks may accept those that they have avoided.
        self.available_workers.extend(state.incidents.failures.keys().copied());
        for who in reviewed {
            self.mark_tasks_for_review(who);
        }
    }

    /// Ends the attempts of the marked tasks that are stranded, and returns whether there was one. Exhausted tasks get a review.
    pub(in crate::hub) fn retry_stranded_tasks(&mut self) -> bool {
        let mut has_retried = false;
        while let Some(id) = self.maybe_stranded.pop_first() {
            if self.rules.retries_stranded_at_once() && self.is_stranded(id) {
                self.back_off(id, self.rules.hub.backoff.min(RETRY_PAUSE_MAX));
                self.count_free_attempt(id);
                has_retried = true;
            } else {
                self.schedule_review_if_exhausted(id);
            }
        }
        has_retried
    }

    fn is_stranded(&self, id: TaskId) -> bool {
        let state = &*self.state;
        let Some(task) = state.tasks.get(&id) else { return false };
        // In its last attempt, a task waits for a new worker until its review, or until `patience` is over.
        let has_attempt_left =
            task.attempt < task.spec.retries.saturating_add(state.extra_attempts_for_losses(id));
        if !task.stage.is_ready() || !task.has_lost || task.wanted == 0 || !has_attempt_left {
            return false;
        }
        self.could_earlier_worker_retry(id, task)
            && !self.awaits_running_copy(id, task)
            && !self.has_eligible_worker(id, &mut OrderedMap::new())
    }

    /// Whether a worker that has lost the task could compute it in a new attempt.
    pub(super) fn could_earlier_worker_retry(&self, id: TaskId, task: &Task) -> bool {
        task.votes.seats().any(|(who, _)| {
            self.state.may_still_run(who, id, task) && self.state.could_run_new_attempt(who, id, task)
        })
    }

    pub(super) fn has_expired_copy(&self, task: &Task) -> bool {
        task.copies
            .iter()
            .any(|copy| self.state.copies.get(copy).is_some_and(|it| it.slot == CopyState::Lapsed))
    }

    /// Whether the attempt should continue because a worker or the hub itself still computes the task.
    fn awaits_running_copy(&self, id: TaskId, task: &Task) -> bool {
        let state = &*self.state;
        let has_reference_run =
            state.reference_run.as_ref().is_some_and(|run| run.task == id && run.attempt == task.attempt);
        if has_reference_run || self.has_expired_copy(task) {
            return true;
        }
        // Copies that cannot decide the task are revoked, but only while attempts are plenty. Otherwise, a rolling restart would
        // spend one attempt for each worker.
        let may_revoke = task.attempt <= task.spec.retries && self.needs_further_worker(task);
        task.live > 0 && !may_revoke
    }

    fn needs_further_worker(&self, task: &Task) -> bool {
        if self.has_custom_trust(task) {
            return self.custom_needs_further_worker(task);
        }
        self.rules.trust_policy(task.spec.validation).needs_further_worker(
            &self.state.book,
            &task.votes,
            &self.rules.comparator,
        )
    }
}

impl State {
    pub(super) fn extra_attempts_for_losses(&self, id: TaskId) -> u32 {
        LOSS_RETRIES_MAX + self.unstarted_attempts(id) + self.extra_attempts_for_shutdowns(id)
    }

    pub(in crate::hub) fn could_run_new_attempt(&self, who: Identity, id: TaskId, task: &Task) -> bool {
        let needs = &task.spec.needs;
        let cores = if self.extras.spans(id) { 1 } else { needs.cores };
        self.workers.worker(who).is_some_and(|worker| worker.could_provide_cores(needs, cores))
            && self.is_trusted(who, task.spec.trust)
    }
}
