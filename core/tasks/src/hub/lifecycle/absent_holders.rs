//! Tasks whose origin, or all holders of whose input, are absent. They back off until one returns, so that they keep no cores from others.

use seedbed_contract::{NodeId, Time};

use super::cascade::Cascade;
use super::stage::{TaskFailure, TaskStage};
use crate::hub::state::Alarm;
use crate::hub::{Capacity, TaskId, Transition};
use crate::trust::Identity;

impl Transition<'_> {
    /// The time at which a task gives up, if it needs one of certain workers (its origin, or a holder of its input) and all are absent.
    fn holder_wait_deadline(&self, id: TaskId) -> Option<Time> {
        let state = &*self.state;
        let away_since = |home: NodeId| match state.incidents.absences.get(&home.into()) {
            Some(absence) => Some(absence.since),
            // A worker that has never registered may still be starting.
            None => {
                let is_late = state.now >= Time::ZERO + self.rules.hub.silence;
                (is_late && state.workers.worker(home.into()).is_none()).then_some(Time::ZERO)
            }
        };
        let mut latest = None;
        // An origin must get the output, even if its disk was erased.
        let is_of_use = |home: &NodeId| {
            state.jobs.origin_of(id).is_some() || state.intact_holders_of(id).any(|other| other == *home)
        };
        for home in state.jobs.workers_needed_by(id).filter(is_of_use) {
            latest = latest.max(Some(away_since(home)?));
        }
        Some(latest?.max(state.tasks.get(&id)?.submitted) + self.rules.hub.patience)
    }

    /// Ends a task's attempt, at no cost in retries, if the holders that it needs are absent. Returns whether it did.
    pub(in crate::hub) fn back_off_if_holders_absent(&mut self, id: TaskId) -> bool {
        let is_ready = self.state.tasks.get(&id).is_some_and(|task| task.stage.is_ready());
        if !is_ready || self.holder_wait_deadline(id).is_none() {
            return false;
        }
        self.count_free_attempt(id);
        self.back_off(id, self.rules.hub.backoff);
        true
    }

    /// Starts the next attempt after a backoff. While the task's holders are absent, it waits instead, and fails at its deadline.
    pub(super) fn on_backoff_timeout(&mut self, id: TaskId) -> Option<Cascade> {
        match self.holder_wait_deadline(id) {
            None => self.start_attempt(id),
            Some(until) if until > self.state.now => _ = self.state.alarms.insert((until, Alarm::Rest(id))),
            Some(_) => return Some(Cascade::give_up(id, TaskStage::Failed(TaskFailure::Unclaimed))),
        }
        None
    }

    /// Rechecks the queued and backed-off tasks that need a worker that has left or returned. Running tasks are left alone: they
    /// have their data, or their workers report a delay.
    pub(super) fn recheck_tasks_needing(&mut self, who: Identity) {
        // A cluster whose data do not cross a network needs no scan of all its jobs.
        if !self.state.known_capacities().next().is_some_and(Capacity::is_networked) {
            return;
        }
        for id in self.state.jobs.tasks_needing(who) {
            let id = self.state.catalogue.losses.recomputations.get(&id).copied().unwrap_or(id);
            match self.state.tasks.get(&id).map(|task| task.stage) {
                Some(TaskStage::Queued) => _ = self.back_off_if_holders_absent(id),
                Some(TaskStage::Resting) => _ = self.state.alarms.insert((self.state.now, Alarm::Rest(id))),
                _ => {}
            }
        }
    }
}
