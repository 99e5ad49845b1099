//! Failed copies, and the avoidance of the workers that failed them. A broken worker fails at once, so it is always the free one. A task
//! therefore avoids the workers that have failed it, even if it must wait for a busy one.

use seedbed_contract::Duration;

use super::cascade::Cascade;
use super::stage::TaskFailure;
use crate::hub::state::attempt_history::{FailureAtWorker, Run};
use crate::hub::state::{Assignment, CopyState, State, Task};
use crate::hub::{CopyId, CopyOutcome, TaskId, Transition};
use crate::program::{Failure, FailureKind};
use crate::trust::{Identity, Reason, Seat, Validation};

/// The failure of a task whose program has failed. The worker's own reason gives the details.
pub(super) const PROGRAM_FAILED: TaskFailure = TaskFailure::Invalid(Reason::Silent);

impl State {
    /// Whether a worker may not get a task, because it is a voter in this attempt or the task avoids it.
    pub(in crate::hub) fn is_excluded(&self, who: Identity, id: TaskId) -> bool {
        self.is_voter(who, id) || !self.trails.is_empty() && self.task_avoids(who, id)
    }

    /// Whether a task avoids this worker because another suitable one, registered or only just lost, has failed it less often.
    pub(in crate::hub) fn task_avoids(&self, who: Identity, id: TaskId) -> bool {
        let setbacks = self.failures_of(id);
        let count =
            |who| setbacks.iter().find(|setback| setback.worker == who).map_or(0, |setback| setback.count);
        let own = count(who);
        let Some(task) = self.tasks.get(&id) else { return false };
        if own == 0 {
            return false;
        }
        let registered = self.workers.iter().map(|(other, _)| other);
        let registered = registered.filter(|other| {
            self.could_run_new_attempt(*other, id, task) && self.may_still_run(*other, id, task)
        });
        let just_lost =
            self.awaited_workers(id, task).take_while(|(_, absence)| absence.grace_until > self.now);
        registered.chain(just_lost.map(|(other, _)| other)).any(|other| count(other) < own)
    }

    /// Whether a worker has not had a task in this attempt, or has only lost it.
    pub(super) fn may_still_run(&self, who: Identity, id: TaskId, task: &Task) -> bool {
        match task.votes.seat(who) {
            None => true,
            Some(Seat::Lapsed) => {
                task.has_lost && self.current_failures(id, task).all(|setback| setback.worker != who)
            }
            Some(Seat::Asked | Seat::Answered { .. }) => false,
        }
    }

    /// Whether a task's program has run and failed, and no leased copy is left. Another run would repeat its effects, so it costs a retry.
    pub(in crate::hub) fn has_program_failed(&self, id: TaskId, task: &Task) -> bool {
        task.live == 0
            && task.spec.call.is_program()
            && self.current_failures(id, task).any(|setback| setback.kind == FailureKind::Ran)
    }

    pub(super) fn current_failures(&self, id: TaskId, task: &Task) -> impl Iterator<Item = &FailureAtWorker> {
        self.failures_of(id).iter().filter(|setback| setback.attempt == Some(task.attempt))
    }
}

impl Transition<'_> {
    /// Records a copy's result: an answer ends its worker's failure streak, and a program's run is remembered for its log.
    pub(super) fn record_result(&mut self, copy: CopyId, assignment: &Assignment, outcome: &CopyOutcome) {
        if !self.rules.tracks_incidents() {
            return;
        }
        if matches!(outcome, CopyOutcome::Answered(_)) {
            self.end_failure_streak(assignment.worker, assignment.needs.program());
        }
        if assignment.call.is_program()
            && let Some(task) = self.state.tasks.get(&assignment.task)
        {
            let is_current = task.stage.is_ready() && task.attempt == assignment.attempt;
            let last_run = &mut self.state.attempt_history_mut(assignment.task).last_run;
            if is_current || last_run.is_none() {
                *last_run = Some(Run { worker: assignment.worker, copy });
            }
        }
    }

    /// Handles a copy of the current attempt that has ended without an answer, and was not revoked.
    pub(super) fn on_failure(&mut self, assignment: &Assignment, outcome: &CopyOutcome) -> Option<Cascade> {
        let id = assignment.task;
        let state = &mut *self.state;
        let task = state.tasks.get_mut(&id).filter(|task| task.stage.is_ready())?;
        self.rules.trust_policy(task.spec.validation).lapse(
            &mut state.book,
            &mut task.votes,
            assignment.worker,
        );
        if *outcome == CopyOutcome::Stopped {
            return self.apply_verdict_without_cascading(id);
        }
        let is_program = task.spec.call.is_program();
        let mut kind = FailureKind::Ran;
        if let CopyOutcome::FailedWith(reason) = outcome {
            task.history.set_error(reason);
            if is_program && let Some(failure) = Failure::of(reason) {
                kind = failure.kind;
            }
        }
        // Without a vote, a second copy runs only because one seemed lost. That one may still succeed.
        let is_vote = task.spec.validation != Some(Validation::None) && assignment.slot == CopyState::Live;
        self.record_task_failure(assignment, kind);
        self.record_worker_failure(assignment.worker, assignment.needs.program());
        if is_program && kind == FailureKind::Ran && is_vote {
            return self.fail_attempt(id, PROGRAM_FAILED);
        }
        self.apply_verdict_without_cascading(id)
    }

    fn record_task_failure(&mut self, assignment: &Assignment, kind: FailureKind) {
        let worker = assignment.worker;
        let first =
            FailureAtWorker { worker, count: 1, kind, at: self.state.now, attempt: Some(assignment.attempt) };
        let setbacks = &mut self.state.attempt_history_mut(assignment.task).setbacks;
        match setbacks.iter_mut().find(|setback| setback.worker == worker) {
            Some(earlier) => *earlier = FailureAtWorker { count: earlier.count.saturating_add(1), ..first },
            None => setbacks.push(first),
        }
    }

    /// Whether a worker has failed for the first time to start the task in this attempt, and a suitable one has never failed it.
    pub(super) fn should_retry_start(&self, id: TaskId, task: &Task) -> bool {
        let state = &*self.state;
        let is_untried = |who| state.failures_of(id).iter().all(|setback| setback.worker != who);
        // Each such attempt adds a worker to those that have failed the task, so the attempts are finite.
        state
            .current_failures(id, task)
            .any(|setback| setback.kind == FailureKind::NotStarted && setback.count == 1)
            && state
                .workers
                .iter()
                .any(|(who, _)| is_untried(who) && state.could_run_new_attempt(who, id, task))
    }

    /// Ends an attempt in which workers failed to start the task. The next one begins at once, and costs no retry.
    pub(super) fn retry_failed_start(&mut self, id: TaskId) {
        self.count_free_attempt(id);
        self.state.attempt_history_mut(id).unstarted_attempts += 1;
        self.back_off(id, Duration::ZERO);
    }

    /// Marks the workers that have failed a task as available. The task may accept them again if better workers have left.
    pub(super) fn offer_to_avoided_workers(&mut self, id: TaskId) {
        if !self.state.trails.is_empty() {
            self.available_workers.extend(self.state.failures_of(id).iter().map(|setback| setback.worker));
        }
    }
}
