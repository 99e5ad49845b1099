//! Tasks whose input or origin is away with its workers. They rest until one returns, so that they keep no cores from others.

use seedbed_contract::{NodeId, Time};

use super::cascade::Cascade;
use super::stage::{TaskFailure, TaskStage};
use crate::hub::state::Alarm;
use crate::hub::{Capacity, TaskId, Transition};
use crate::trust::Identity;

impl Transition<'_> {
    /// If all workers are away of which a task needs one: the time at which it gives up.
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

    /// Lets a task rest if its homes are away. Returns whether they are.
    pub(in crate::hub) fn back_off_if_holders_absent(&mut self, id: TaskId) -> bool {
        let is_ready = self.state.tasks.get(&id).is_some_and(|task| task.stage.is_ready());
        if !is_ready || self.holder_wait_deadline(id).is_none() {
            return false;
        }
        self.count_free_attempt(id);
        self.back_off(id, self.rules.hub.backoff);
        true
    }

    /// The rest of a task is over, unless its homes are away.
    pub(super) fn on_backoff_timeout(&mut self, id: TaskId) -> Option<Cascade> {
        match self.holder_wait_deadline(id) {
            None => self.start_attempt(id),
            Some(until) if until > self.state.now => _ = self.state.alarms.insert((until, Alarm::Rest(id))),
            Some(_) => return Some(Cascade::give_up(id, TaskStage::Failed(TaskFailure::Unclaimed))),
        }
        None
    }

    /// A worker has left or returned. A running task may have its data: if not, its worker will report a delay.
    pub(super) fn recheck_tasks_needing(&mut self, who: Identity) {
        // Other clusters need no look at all their jobs.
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
