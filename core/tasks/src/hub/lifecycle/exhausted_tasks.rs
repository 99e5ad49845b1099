//! The review of *exhausted* tasks: those that all suitable workers have already had.
//!
//! A deployed hub has a `patience` of weeks, so that tasks outlast any outage. A task that has failed everywhere must not wait as long, and
//! neither must one that spot-checks could decide. So the hub reviews these tasks earlier.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Time};

use super::absent_workers::ABSENCE_GRACE;
use super::cascade::Cascade;
use super::failures::PROGRAM_FAILED;
use super::stage::{TaskFailure, TaskStage};
use crate::hub::state::{Alarm, Task};
use crate::hub::{TaskId, Transition};
use crate::program::FailureKind;
use crate::trust::Identity;

/// The time that a review waits for new workers, in multiples of `silence`. With the default parameters, it equals `patience`.
const REVIEW_DELAY_IN_SILENCE_TIMEOUTS: u64 = 5;
/// The further attempts for a task that no worker can start. The cause may pass, as a lack of memory does.
const START_RETRIES: u32 = 3;
/// The longest pause between attempts to start a task. The pauses double up to this while the task waits for an absent worker.
const START_PAUSE_MAX: Duration = Duration::from_secs(3_600);

impl Transition<'_> {
    pub(super) fn schedule_review_if_exhausted(&mut self, id: TaskId) {
        let Some(task) = self.task_if_exhausted(id) else { return };
        if task.spec.call.is_program() {
            self.state.alarms.insert((self.state.now, Alarm::Review(id)));
        } else {
            self.schedule_review(id);
        }
    }

    pub(in crate::hub) fn schedule_review(&mut self, id: TaskId) {
        let period = self.rules.hub.silence * REVIEW_DELAY_IN_SILENCE_TIMEOUTS;
        if self.rules.tracks_incidents()
            && period < self.rules.hub.patience
            // The time is a multiple of the period, so that repeated calls share one timeout.
            && let Some(at) = (self.state.now + period).0.checked_next_multiple_of(period.as_nanos())
        {
            self.state.alarms.insert((Time(at), Alarm::Review(id)));
        }
    }

    /// The task, if it needs a further worker, no worker computes it, and no registered worker is eligible.
    fn task_if_exhausted(&self, id: TaskId) -> Option<&Task> {
        let task = self.state.tasks.get(&id)?;
        let is_exhausted = self.rules.tracks_incidents()
            && task.awaits_further_worker()
            && !self.has_expired_copy(task)
            && !self.has_eligible_worker(id, &mut OrderedMap::new());
        is_exhausted.then_some(task)
    }

    pub(super) fn on_review_timeout(&mut self, id: TaskId) -> Option<Cascade> {
        let was_held = |task: &Task| {
            self.rules.tracks_orphaned_runs() && task.spec.call.is_program() && task.wanted == 0
        };
        if self
            .state
            .tasks
            .get(&id)
            .is_some_and(|task| was_held(task) || self.state.has_program_failed(id, task))
        {
            // The task has waited for a run on a disconnected worker.
            return self.apply_verdict_without_cascading(id);
        }
        if self.task_if_exhausted(id).is_none() {
            self.offer_task_again(id);
            return None;
        }
        if self.spot_check_voters(id) {
            self.schedule_review(id);
            return None;
        }
        let task = self.state.tasks.get(&id)?;
        let failure = self.state.current_failures(id, task).map(|setback| setback.kind).max();
        let is_stranded = task.has_lost && self.could_earlier_worker_retry(id, task);
        if failure == Some(FailureKind::NotStarted) && !is_stranded {
            return self.review_failed_starts(id);
        }
        let patience = self.rules.hub.patience;
        // Such a task would most likely fare no better at an absent worker. A refused one may, because each worker has its own list.
        let is_hopeless = is_stranded || !task.has_lost && failure == Some(FailureKind::Ran);
        let time = if is_hopeless { patience.min(ABSENCE_GRACE) } else { patience };
        if let Some(until) = self.state.absence_deadline(id, task, time) {
            self.state.alarms.insert((until, Alarm::Review(id)));
            return None;
        }
        match failure {
            // This is the task's last attempt, or the next one would have begun.
            _ if is_stranded => self.end_lost_attempt(id, TaskFailure::Unclaimed),
            Some(FailureKind::Refused) => Some(Cascade::give_up(id, TaskStage::Failed(PROGRAM_FAILED))),
            Some(_) => self.fail_attempt(id, TaskFailure::Unclaimed),
            None if self.has_conflicting_answers(task) => self.fail_attempt(id, TaskFailure::Unclaimed),
            // The task only lacks votes, which a new worker could give.
            None => None,
        }
    }

    fn review_failed_starts(&mut self, id: TaskId) -> Option<Cascade> {
        let state = &*self.state;
        let task = state.tasks.get(&id)?;
        let repeats = state.unstarted_attempts(id);
        if repeats >= START_RETRIES && state.absence_deadline(id, task, self.rules.hub.patience).is_none() {
            return Some(Cascade::give_up(id, TaskStage::Failed(PROGRAM_FAILED)));
        }
        // A new attempt would discard the copy that an absent worker may still run.
        let has_absent_copy = state.awaited_workers(id, task).any(|(who, _)| state.is_voter(who, id));
        let pause = if has_absent_copy {
            START_PAUSE_MAX
        } else {
            Duration::from_secs(1) * 2_u64.saturating_pow(repeats)
        };
        // The task stays in the queue meanwhile, so a worker that returns gets it at once.
        let due =
            state.current_failures(id, task).map(|setback| setback.at).max()? + pause.min(START_PAUSE_MAX);
        if due > state.now {
            self.state.alarms.insert((due, Alarm::Review(id)));
        } else {
            self.retry_failed_start(id);
        }
        None
    }

    fn has_conflicting_answers(&self, task: &Task) -> bool {
        let is_counted = |who: &Identity| !self.state.book.standing(*who).blacklisted;
        let voters = task.votes.seats().map(|(who, _)| who).filter(is_counted);
        let mut answers = voters.filter_map(|who| task.votes.answer(who));
        answers.next().is_some_and(|first| answers.any(|other| !self.rules.comparator.agree(first, other)))
    }

    /// A later deadline for a task that no registered worker can take, if there is a reason to wait beyond `patience`.
    pub(super) fn extended_patience_deadline(&self, id: TaskId) -> Option<Time> {
        if !self.rules.tracks_incidents() {
            return None;
        }
        let state = &*self.state;
        let task = state.tasks.get(&id)?;
        let patience = self.rules.hub.patience;
        if state.quarantined_workers(id, task).next().is_some() {
            return Some(state.now + patience);
        }
        // The operator may have raised `patience` since the submission.
        let from_submission = Some(task.submitted + patience).filter(|end| *end > state.now);
        state.absence_deadline(id, task, patience).max(from_submission)
    }
}

impl Task {
    /// Whether workers have had this task in its current attempt, none holds a lease on it, and it needs another worker.
    pub(super) fn awaits_further_worker(&self) -> bool {
        self.stage.is_ready() && self.live == 0 && self.wanted > 0 && self.votes.seats().next().is_some()
    }
}
