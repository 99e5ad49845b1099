//! The lifecycle of a task, from its first attempt to its end.

use seedbed_contract::Duration;

use super::cascade::Cascade;
use super::failures::PROGRAM_FAILED;
use super::stage::{TaskFailure, TaskStage};
use crate::hub::Transition;
use crate::hub::builtin::queue::{Key, QueuePolicy};
use crate::hub::dispatch::overrides::Override;
use crate::hub::entry::{CopyId, CopyOutcome, Output, TaskId};
use crate::hub::state::{Alarm, Assignment, CopyState};
use crate::policy::Outcome;
use crate::trust::{AcceptedAnswer, Identity, Reason, Seat, Validation, Verdict, Votes};

impl Transition<'_> {
    pub(in crate::hub) fn on_dependencies_done(&mut self, id: TaskId) {
        let Some(task) = self.state.tasks.get(&id) else { return };
        if !task.is_ranked
            && let Some(key) = self.custom_key(id).or_else(|| self.built_in_key(id))
            && let Some(task) = self.state.tasks.get_mut(&id)
        {
            task.key = Key(key.0.saturating_sub(self.state.catalogue.recomputation_boost(id).into()));
        }
        self.start_attempt(id);
        self.follow_plan(id);
    }

    fn built_in_key(&mut self, id: TaskId) -> Option<Key> {
        let task = self.state.tasks.get(&id)?;
        let tag = match self.queue_policy {
            QueuePolicy::Fair => self.state.queue.shares.start(task.user, task.spec.cost()),
            _ => 0,
        };
        Some(self.queue_policy.key(&self.rules.hub, &task.spec, task.submitted, tag))
    }

    pub(in crate::hub) fn start_attempt(&mut self, id: TaskId) {
        self.set_stage(id, TaskStage::Queued);
        if !self.suspend_if_data_lost(id) && !self.back_off_if_holders_absent(id) {
            self.apply_verdict(id);
            self.set_patience_timeout(id);
        }
    }

    pub(in crate::hub) fn set_patience_timeout(&mut self, id: TaskId) {
        if let Some(task) = self.state.tasks.get(&id) {
            let at = self.state.now + self.rules.hub.patience;
            self.state.alarms.insert((at, Alarm::Patience(id, task.attempt)));
        }
    }

    pub(in crate::hub) fn set_stage(&mut self, id: TaskId, stage: TaskStage) {
        let now = self.state.wall_clock();
        let Some(task) = self.state.tasks.get_mut(&id) else { return };
        debug_assert!(task.stage.may_become(stage), "{id:?}: {:?} to {stage:?}", task.stage);
        task.stage = stage;
        task.history.record_stage(stage, now);
        self.outputs.push(Output::Notice { task: id, stage });
    }

    /// Applies the validation policy's verdict on a task, and updates its stage. If the task ends, also updates its dependents.
    pub(in crate::hub) fn apply_verdict(&mut self, id: TaskId) {
        let cascade = self.apply_verdict_without_cascading(id);
        self.run_cascade(cascade);
    }

    /// Applies the validation policy's verdict to this task alone. If the task ends, returns the cascade for its dependents.
    pub(super) fn apply_verdict_without_cascading(&mut self, id: TaskId) -> Option<Cascade> {
        let task = self.state.tasks.get(&id).filter(|task| task.stage.is_ready())?;
        if task.has_lost {
            self.maybe_stranded.insert(id);
        }
        let answered = |(_, seat): (Identity, &Seat)| matches!(seat, Seat::Answered { .. });
        let is_forgotten = self.rules.hub.forgets_lost_copies
            && task.has_lost
            && task.live == 0
            && task.votes.seats().any(answered);
        let custom_verdict = self.custom_verdict(id);
        let task = self.state.tasks.get(&id)?;
        let policy = self.rules.trust_policy(task.spec.validation);
        match custom_verdict
            .unwrap_or_else(|| policy.verdict(&self.state.book, &task.votes, &self.rules.comparator))
        {
            Verdict::Ask(_) | Verdict::Fail(_) if self.state.strays.blocking_runs(id).next().is_some() => {
                self.set_wanted_copies(id, 0)
            }
            Verdict::Ask(_) if let Some(until) = self.state.wait_after_restore(task) => {
                self.state.alarms.insert((until, Alarm::Review(id)));
                self.set_wanted_copies(id, 0);
            }
            // The other run may still change the files that dependent tasks and the user will read.
            Verdict::Accept(_) if self.awaits_other_run(id, task) => self.set_wanted_copies(id, 0),
            Verdict::Ask(_) | Verdict::Fail(_) if self.state.has_program_failed(id, task) => {
                // A replacement often fails only because the first run holds a lock or a file. That run may return and succeed.
                let Some((_, absence)) = self.state.lost_workers_running(task).next() else {
                    return self.fail_attempt(id, PROGRAM_FAILED);
                };
                self.state.alarms.insert((absence.grace_until, Alarm::Review(id)));
                self.set_wanted_copies(id, 0);
            }
            Verdict::Ask(_) if is_forgotten => self.set_wanted_copies(id, 0),
            Verdict::Ask(more) => {
                let wanted = more.saturating_add(task.extra);
                self.set_wanted_copies(id, wanted);
                if wanted > 0 {
                    self.offer_to_avoided_workers(id);
                }
            }
            Verdict::Accept(accepted) => return self.accept_answer(id, accepted),
            Verdict::Fail(Reason::Exhausted) if self.should_retry_start(id, task) => {
                self.retry_failed_start(id);
                return None;
            }
            // Lost copies have used up the voters that an attempt may have.
            Verdict::Fail(Reason::Exhausted) if task.has_lost && self.rules.retries_stranded_at_once() => {
                return self.end_lost_attempt(id, TaskFailure::Invalid(Reason::Exhausted));
            }
            Verdict::Fail(reason) => return self.fail_attempt(id, TaskFailure::Invalid(reason)),
        }
        let task = self.state.tasks.get(&id)?;
        if task.awaits_further_worker() {
            self.maybe_stranded.insert(id);
        }
        self.state.queue.window.set_in_progress(id, task.live > 0);
        match (task.stage, task.live) {
            (TaskStage::Queued, 1..) => self.set_stage(id, TaskStage::Running),
            (TaskStage::Running, 0) => self.set_stage(id, TaskStage::Queued),
            _ => {}
        }
        None
    }

    /// Judges all workers that have answered a task and were not judged before, which updates their trust.
    fn update_trust(&mut self, id: TaskId, accepted: AcceptedAnswer) {
        let custom_judged = self.custom_judge_voters(id, accepted);
        let state = &mut *self.state;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        let is_uncompared = task.spec.call.is_program() && task.spec.validation == Some(Validation::None);
        if is_uncompared && self.rules.judges_only_compared_runs() {
            // Another run is one that seemed lost, and its output may rightly differ.
            task.votes.exempt_all_but(accepted.answer);
        }
        let policy = self.rules.trust_policy(task.spec.validation);
        let judged = custom_judged.unwrap_or_else(|| {
            policy.settle(&mut state.book, &mut task.votes, accepted, &self.rules.comparator)
        });
        for (worker, judgement) in judged {
            // A change of trust can allow the worker to take more tasks.
            self.available_workers.insert(worker);
            self.outputs.push(Output::Judged { worker, task: id, judgement });
            self.notify_judged(id, worker, judgement);
        }
    }

    pub(in crate::hub) fn accept_answer(&mut self, id: TaskId, accepted: AcceptedAnswer) -> Option<Cascade> {
        if self.state.tasks.get(&id).is_some_and(|task| task.place.is_some()) {
            // Further copies have decided the task before its planned one began.
            self.count_override(Override::LeftPlan, 1);
        }
        self.update_trust(id, accepted);
        self.record_result_holders(id, accepted.answer);
        self.finish_task(id, TaskStage::Validated(accepted));
        self.blame_workers(id);
        if id.is_recomputation() {
            self.end_recomputation(id);
        }
        let dependents = self.state.tasks.get(&id)?.dependents.clone();
        Some(Cascade::Release(id, accepted.answer, dependents.into_iter()))
    }

    /// Ends an attempt without an answer: the task backs off, or fails if it has no retry left.
    pub(in crate::hub) fn fail_attempt(&mut self, id: TaskId, failure: TaskFailure) -> Option<Cascade> {
        self.retry_or_fail(id, failure, self.state.free_attempts(id))
    }

    /// Ends an attempt whose copies were lost with their workers. That costs no retry, up to a limit of its own.
    pub(super) fn end_lost_attempt(&mut self, id: TaskId, failure: TaskFailure) -> Option<Cascade> {
        let failure = if self.state.shutdowns.contains_key(&id) { TaskFailure::Unclaimed } else { failure };
        let cascade = self.retry_or_fail(id, failure, self.state.extra_attempts_for_losses(id));
        if cascade.is_none() {
            self.count_free_attempt(id);
        } else if failure == TaskFailure::Unclaimed && self.rules.counts_shutdowns() {
            self.record_loss_reason(id);
        }
        cascade
    }

    pub(in crate::hub) fn count_free_attempt(&mut self, id: TaskId) {
        if self.rules.tracks_incidents() {
            self.state.attempt_history_mut(id).free_attempts += 1;
        }
    }

    /// Backs off for the next attempt, or fails the task if it has used its `retries` and `more` further attempts.
    fn retry_or_fail(&mut self, id: TaskId, failure: TaskFailure, more: u32) -> Option<Cascade> {
        let task = self.state.tasks.get(&id)?;
        if task.attempt >= task.spec.retries.saturating_add(more) {
            return Some(Cascade::give_up(id, TaskStage::Failed(failure)));
        }
        let doublings = task.attempt.saturating_sub(self.state.extra_attempts_for_shutdowns(id));
        let doubled = self.rules.hub.backoff * 1_u64.checked_shl(doublings).unwrap_or(u64::MAX);
        self.back_off(id, doubled);
        None
    }

    /// Ends a task's attempt. The next one begins after this pause, capped at `backoff_max`.
    pub(in crate::hub) fn back_off(&mut self, id: TaskId, pause: Duration) {
        let state = &mut *self.state;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        task.attempt += 1;
        let until = state.now + pause.min(self.rules.hub.backoff_max);
        state.alarms.insert((until, Alarm::Rest(id)));
        self.revoke_and_dequeue(id, TaskStage::Resting);
        if let Some(task) = self.state.tasks.get_mut(&id) {
            task.votes = Votes::new(task.spec.overlap);
            (task.extra, task.checks, task.has_lost) = (0, 0, false);
        }
        self.set_stage(id, TaskStage::Resting);
    }

    pub(in crate::hub) fn finish_task(&mut self, id: TaskId, stage: TaskStage) {
        self.revoke_and_dequeue(id, stage);
        self.set_stage(id, stage);
        self.notify_finished(id, stage);
        let may_run_again = stage == TaskStage::Cancelled && self.rules.tracks_orphaned_runs();
        if self.rules.tracks_incidents() && !may_run_again {
            self.state.drop_input(id);
        }
        let state = &mut *self.state;
        state.shutdowns.remove(&id);
        if !matches!(stage, TaskStage::Validated(_)) {
            // The answer of a reference run is not needed any more.
            state.reference_run.take_if(|reference_run| reference_run.task == id);
        }
        let Some(task) = state.tasks.get(&id) else { return };
        state.queue.remove_open_task(task.lane);
        debug_assert!(state.open > 0, "{id:?} ends, and was not counted as open");
        state.open = state.open.saturating_sub(1);
        if id.is_recomputation() {
            state.catalogue.losses.recomputations.remove(&id.original());
        } else {
            state.catalogue.end_task(id);
            state.ended[match stage {
                TaskStage::Validated(_) => 0,
                TaskStage::Failed(_) => 1,
                _ => 2,
            }] += 1;
        }
        state.done.push_back(id);
        if let Some(open) = state.users.get_mut(&task.user) {
            *open = open.saturating_sub(1);
            if *open == 0 {
                state.users.remove(&task.user);
                state.queue.shares.forget(task.user);
            }
        }
        if self.rules.topology.packs_finished_tasks {
            state.tasks.record_finished(id);
        }
    }

    pub(in crate::hub) fn revoke_and_dequeue(&mut self, id: TaskId, stage: TaskStage) {
        self.set_wanted_copies(id, 0);
        self.remove_from_plan(id);
        self.notify_revoked(id);
        self.orphan_running_copies(id, stage == TaskStage::Cancelled);
        let state = &mut *self.state;
        state.queue.window.remove(id);
        let Some(task) = state.tasks.get_mut(&id) else { return };
        task.live = 0;
        for copy in &task.copies {
            let Some(assignment) = state.copies.get_mut(copy) else { continue };
            if matches!(assignment.slot, CopyState::Live | CopyState::Lapsed) {
                assignment.slot = CopyState::Revoked;
                if !state.strays.must_run_to_end(*copy) {
                    self.outputs.push(Output::Revoke { worker: assignment.worker, copy: *copy });
                }
            }
        }
        for (who, _) in task.votes.seats() {
            if let Some(tasks) = state.seats.get_mut(&who) {
                tasks.remove(&id);
                if tasks.is_empty() {
                    state.seats.remove(&who);
                }
            }
        }
    }

    /// Forgets the tasks that ended first, with their lost copies. Returns false if the budget was too small.
    pub(in crate::hub) fn forget_oldest_tasks(&mut self, budget: &mut usize) -> bool {
        let state = &mut *self.state;
        while state.done.len() > self.rules.hub.remembered as usize {
            let Some(rest) = budget.checked_sub(1) else { return false };
            *budget = rest;
            let Some(id) = state.done.pop_front() else { continue };
            state.extras.profiles.remove(&id);
            state.trails.remove(&id);
            state.strays.forget(id);
            state.jobs.forget(id);
            let Some(task) = state.tasks.remove(id) else { continue };
            for copy in task.copies {
                if state.copies.get(&copy).is_some_and(|assignment| assignment.slot == CopyState::Gone) {
                    state.copies.remove(&copy);
                    state.extras.ends.remove(&copy);
                    state.timing.started.remove(&copy);
                }
            }
        }
        true
    }

    /// Handles the result of a copy. Ignores it if the copy is unknown, or belongs to another worker.
    pub(in crate::hub) fn on_result(
        &mut self,
        worker: Identity,
        copy: CopyId,
        outcome: &CopyOutcome,
    ) -> Option<Cascade> {
        if !self.state.workers.record_contact(worker, self.state.now) {
            self.outputs.push(Output::Unknown { worker });
        }
        if self.state.assignment(copy).is_none_or(|assignment| assignment.worker != worker) {
            return None;
        }
        self.start_if_sent_ahead(copy);
        let is_answer = matches!(outcome, CopyOutcome::Answered(_));
        self.notify_result(copy, if is_answer { Outcome::Answered } else { Outcome::Failed });
        let is_superseded = self.state.strays.is_superseded(copy);
        let assignment = self.remove_copy(copy)?;
        if is_superseded {
            // It may have succeeded just before its suspension, but the files are now those of a later run.
            return None;
        }
        if let Some(right) = &assignment.right {
            self.on_spot_check_result(worker, right, outcome);
            return None;
        }
        self.record_result(copy, &assignment, outcome);
        let state = &mut *self.state;
        let task = state.tasks.get_mut(&assignment.task);
        let task = task.filter(|task| task.attempt == assignment.attempt)?;
        task.live -= u32::from(assignment.slot == CopyState::Live);
        match outcome {
            CopyOutcome::Answered(answer) => {
                // A worker has one vote, and one copy for it, so it cannot answer twice.
                let recorded = task.votes.record(worker, answer.clone());
                debug_assert!(recorded.is_ok() || self.rules.hub.seat_after_lease, "{recorded:?}");
            }
            // The worker stopped the copy as requested.
            _ if assignment.slot == CopyState::Revoked => return None,
            _ if self.rules.tracks_incidents() => return self.on_failure(&assignment, outcome),
            CopyOutcome::Failed | CopyOutcome::Stopped | CopyOutcome::FailedWith(_) => {
                if let CopyOutcome::FailedWith(reason) = outcome {
                    task.history.set_error(reason);
                }
                self.rules.trust_policy(task.spec.validation).lapse(&mut state.book, &mut task.votes, worker);
                // Another worker would most likely fail alike, and repeat the program's effects.
                // A copy that the hub has given up must not end the one that has replaced it.
                let is_current = assignment.slot == CopyState::Live && *outcome != CopyOutcome::Stopped;
                if task.spec.call.is_program() && is_current {
                    return self.fail_attempt(assignment.task, TaskFailure::Invalid(Reason::Silent));
                }
            }
        }
        let Some(accepted) = task.votes.accepted() else {
            return self.apply_verdict_without_cascading(assignment.task);
        };
        self.update_trust(assignment.task, accepted);
        None
    }

    pub(in crate::hub) fn remove_copy(&mut self, copy: CopyId) -> Option<Assignment> {
        self.free_lent_cores(copy);
        let state = &mut *self.state;
        state.extras.ends.remove(&copy);
        state.timing.started.remove(&copy);
        state.ahead.renewed.remove(&copy);
        let assignment = state.copies.remove(&copy)?;
        if let Some(task) = state.tasks.get_mut(&assignment.task) {
            task.copies.retain(|other| *other != copy);
        }
        if assignment.slot != CopyState::Live && assignment.call.is_program() {
            self.remove_orphan(copy);
        }
        let state = &mut *self.state;
        let was_sharing = state.is_overcommitted(assignment.worker);
        if assignment.slot != CopyState::Gone
            && state.workers.release(assignment.worker, copy, &assignment.needs, assignment.work)
        {
            self.available_workers.insert(assignment.worker);
            if was_sharing {
                state.restart_time_shared_timeouts(assignment.worker);
            }
        }
        Some(*assignment)
    }

    /// Ends the lease of a copy, and puts the copy into this state. Its worker stays a voter of the task.
    pub(in crate::hub) fn expire_lease(&mut self, copy: CopyId, slot: CopyState) {
        self.notify_result(copy, if slot == CopyState::Lapsed { Outcome::Expired } else { Outcome::Lost });
        let state = &mut *self.state;
        state.ahead.renewed.remove(&copy);
        let Some(assignment) = state.copies.get_mut(&copy) else { return };
        let before = std::mem::replace(&mut assignment.slot, slot);
        if before != CopyState::Live || assignment.right.is_some() {
            return;
        }
        let id = assignment.task;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        if slot == CopyState::Lapsed && self.rules.hub.seat_after_lease {
            task.votes.vacate(assignment.worker);
            state.seats.entry(assignment.worker).or_default().remove(&id);
        }
        debug_assert!(task.live > 0, "{copy:?} had a lease that its task did not count");
        task.live = task.live.saturating_sub(1);
        task.has_lost |= slot == CopyState::Gone;
        let policy = self.rules.trust_policy(task.spec.validation);
        policy.lapse(&mut state.book, &mut task.votes, assignment.worker);
        self.apply_verdict(id);
    }
}
