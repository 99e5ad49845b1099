//! Quarantine: a worker gets no tasks of a program whose tasks fail there, and then succeed elsewhere.
//!
//! Only that success shows that the worker is to blame. After its quarantine, the worker gets one task as a trial, and a longer quarantine
//! begins at once. Any success of the program at the worker ends all this, and so does a restart.

use seedbed_contract::Duration;

use crate::hub::state::incidents::FailureStreak;
use crate::hub::state::{Alarm, State, Task};
use crate::hub::{TaskId, Transition};
use crate::program::FailureKind;
use crate::trust::Identity;

/// The number of blamed failures in a row that begins a quarantine. Fewer may be chance.
const FAILURES_BEFORE_QUARANTINE: u32 = 3;
/// The length of the first quarantine. Each further one is twice as long, because a trial can cost a task its only attempt.
const FIRST_QUARANTINE: Duration = Duration::from_secs(60);
const QUARANTINE_MAX: Duration = Duration::from_secs(3_600);

impl State {
    /// The registered workers that could take a task once their quarantine ends.
    pub(in crate::hub) fn quarantined_workers<'a>(
        &'a self,
        id: TaskId,
        task: &'a Task,
    ) -> impl Iterator<Item = Identity> {
        let needs = &task.spec.needs;
        self.incidents.failures.keys().copied().filter(move |who| {
            let worker = self.workers.worker(*who);
            worker.is_some_and(|worker| {
                worker.is_quarantined_for(needs) && worker.capacity.fits(needs, needs.cores)
            }) && !self.is_voter(*who, id)
        })
    }
}

impl Transition<'_> {
    pub(super) fn record_worker_failure(&mut self, who: Identity, program: &str) {
        let since = self.state.now;
        if self.state.incidents.failures.is_empty() {
            // Without failures, no task waits out a grace period, so no timeouts were set when these workers were lost.
            for (_, absence) in
                self.state.incidents.recent_absences().take_while(|(_, absence)| absence.grace_until > since)
            {
                self.state.alarms.insert((absence.grace_until, Alarm::Grace));
            }
        }
        let failures = self.state.incidents.failures.entry(who).or_default();
        failures.count += 1;
        failures.streaks.entry(program.into()).or_insert(FailureStreak { since, ..FailureStreak::default() });
    }

    pub(super) fn end_failure_streak(&mut self, who: Identity, program: &str) {
        let failures = self.state.incidents.failures.get_mut(&who);
        if failures.and_then(|failures| failures.streaks.remove(program)).is_some() {
            self.state.index_quarantines(who);
            self.available_workers.insert(who);
        }
    }

    /// Counts the earlier failures of a validated task as strikes against their workers, which may quarantine them.
    pub(super) fn blame_workers(&mut self, id: TaskId) {
        if self.state.failures_of(id).is_empty() {
            return;
        }
        let program = self.state.tasks[&id].spec.needs.program().to_owned();
        let setbacks = std::mem::take(&mut self.state.attempt_history_mut(id).setbacks);
        // If the task has failed even where it has succeeded later, something else has changed.
        if setbacks.iter().any(|setback| self.state.tasks[&id].votes.answer(setback.worker).is_some()) {
            return;
        }
        for setback in setbacks {
            // A worker that refuses some values may be the only one that takes others.
            if setback.kind != FailureKind::Refused
                && let Some(streak) = self.state.incidents.streak_mut(setback.worker, &program)
                && setback.at >= streak.since
                && streak.rests == 0
            {
                streak.strikes += 1;
                if streak.strikes == FAILURES_BEFORE_QUARANTINE {
                    self.begin_quarantine(setback.worker, &program);
                }
            }
        }
    }

    /// Begins a worker's next quarantine if the task that it has just got is its trial, so that it gets no second one.
    pub(in crate::hub) fn quarantine_if_on_trial(&mut self, who: Identity, id: TaskId) {
        let Some(failures) = self.state.incidents.failures.get(&who) else { return };
        let Some(program) = self.state.tasks.get(&id).map(|task| task.spec.needs.program().to_owned()) else {
            return;
        };
        if failures.streaks.get(&program).is_some_and(|streak| streak.rests > 0) {
            self.begin_quarantine(who, &program);
        }
    }

    fn begin_quarantine(&mut self, who: Identity, program: &str) {
        let state = &mut *self.state;
        let Some(streak) = state.incidents.streak_mut(who, program) else { return };
        let until = state.now + (FIRST_QUARANTINE * 2_u64.saturating_pow(streak.rests)).min(QUARANTINE_MAX);
        streak.rests += 1;
        streak.until = Some(until);
        state.alarms.insert((until, Alarm::Trial(who)));
        state.index_quarantines(who);
        let line = state.workers.worker(who).map(|worker| worker.line.clone());
        self.clear_worker_queue(who, &line.unwrap_or_default());
        self.mark_queue_for_review();
    }

    pub(super) fn on_quarantine_timeout(&mut self, who: Identity) {
        let now = self.state.now;
        let Some(failures) = self.state.incidents.failures.get_mut(&who) else { return };
        for streak in failures.streaks.values_mut() {
            streak.until.take_if(|until| *until <= now);
        }
        self.state.index_quarantines(who);
        self.available_workers.insert(who);
    }
}
