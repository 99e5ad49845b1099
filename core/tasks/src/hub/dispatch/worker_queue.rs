//! The queue of a worker (its `line`): the tasks that are bound to it, and wait until it has free capacity.
//!
//! A bound task has no vote and no lease yet. So if the worker is lost or blacklisted, the task returns to the hub's queue as if nothing
//! had happened. The tasks of a worker's queue start in order. The worker has them, too: see `send_ahead`.

use seedbed_contract::choice;
use seedbed_contract::ordered::OrderedSet;

use super::overrides::Override;
use crate::hub::Transition;
use crate::hub::builtin::queue::{Key, QueuePolicy};
use crate::hub::builtin::window::{WindowTask, weight};
use crate::hub::entry::TaskId;
use crate::hub::state::Task;
use crate::hub::state::workers::Worker;
use crate::trust::Identity;

choice! {
    /// The time at which the hub binds a task to a worker.
    pub enum Binding {
        /// When a worker has room: the node policy chooses among those that have. Only planned tasks wait for
        /// a certain worker.
        Late,
        /// At once: the node policy chooses among all workers that could take the task. The task then waits
        /// for room at that worker, first come, first served.
        Push,
    }
}

impl Task {
    /// The number of workers that the task still needs, beyond those to which it is bound or for which it is planned.
    pub(in crate::hub) fn unfilled_copy_count(&self) -> u32 {
        let is_held = self.place.as_ref().is_some_and(|place| !self.is_bound_to(place.worker));
        self.wanted.saturating_sub(self.bound.len() as u32 + u32::from(is_held))
    }

    pub(in crate::hub) fn is_bound_to(&self, who: Identity) -> bool {
        self.bound.iter().any(|(other, _)| *other == who)
    }

    /// Whether the task is bound to this worker, or is planned for it.
    pub(in crate::hub) fn is_promised_to(&self, who: Identity) -> bool {
        self.is_bound_to(who) || self.place.as_ref().is_some_and(|place| place.worker == who)
    }
}

impl Transition<'_> {
    /// Sets the number of further workers that a task needs, and unbinds it from any beyond that number.
    pub(in crate::hub) fn set_wanted_copies(&mut self, id: TaskId, wanted: u32) {
        let Some(task) = self.state.tasks.get_mut(&id) else { return };
        task.wanted = wanted;
        let too_many = task.bound.iter().skip(wanted as usize).rev().map(|(who, _)| *who);
        for who in too_many.collect::<Vec<_>>() {
            self.unbind_from_worker(id, who);
        }
        self.update_queue_entry(id);
    }

    /// Adds a task to the hub's queue or removes it, depending on whether it needs workers.
    pub(in crate::hub) fn update_queue_entry(&mut self, id: TaskId) {
        let state = &mut *self.state;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        let wants = task.unfilled_copy_count() > 0;
        if std::mem::replace(&mut task.needs_workers, wants) == wants {
            return;
        }
        if !wants {
            self.needs_queue_pass = true;
            return state.queue.remove(task.lane, task.key, id);
        }
        let is_windowed = self.queue_policy == QueuePolicy::Districloud;
        let member = || WindowTask {
            submitted: task.submitted,
            weight: weight(&task.spec.needs),
            stale: 0,
            in_progress: task.live > 0,
        };
        if !is_windowed || state.queue.window.insert(id, member()) {
            state.queue.push(task.lane, task.key, id);
            self.unassigned.insert((task.key, id));
        }
    }

    /// Adds a task to a worker's queue. Returns false if the task needs no further worker, or this one cannot be bound.
    pub(in crate::hub) fn bind_to_worker(&mut self, id: TaskId, who: Identity) -> bool {
        let (has_batch_policy, binds_early) = (self.has_batch_policy(), self.binds_early(id));
        let state = &mut *self.state;
        let Some(task) = state.tasks.get_mut(&id) else { return false };
        // A batch policy may have decided before a trial task began the worker's next quarantine.
        let is_quarantined =
            state.workers.worker(who).is_some_and(|worker| worker.is_quarantined_for(&task.spec.needs));
        if task.bound.len() >= task.wanted as usize || task.is_bound_to(who) || is_quarantined {
            return false;
        }
        let place = match self.rules.hub.binding {
            Binding::Late if binds_early => state.queue.next_arrival_key().while_uploading(),
            Binding::Late if !has_batch_policy => task.key,
            Binding::Late | Binding::Push => state.queue.next_arrival_key(),
        };
        if !state.workers.enqueue_at(who, (place, id), &task.spec) {
            return false;
        }
        task.bound.push((who, place));
        // Only a task that waits behind another one could have had another position.
        let is_behind = |worker: &Worker| {
            worker.line.len() > 1 && worker.taken_cores() > worker.capacity.core_slots().into()
        };
        let is_behind = task.place.is_none() && state.workers.worker(who).is_some_and(is_behind);
        // The worker of an offloaded task orders its queue by the keys, unless they change.
        let keeps_key = self.can_queue_offloaded(id) && !self.has_dynamic_keys();
        if is_behind && self.binding == Binding::Push && self.policy_reorders_queue() && !keeps_key {
            self.count_override(Override::LinedUp, 1);
        }
        self.available_workers.insert(who);
        self.mark_for_send_ahead(who);
        self.update_queue_entry(id);
        true
    }

    /// Removes a task from a worker's queue, without returning it to the hub's queue.
    pub(in crate::hub) fn unbind_from_worker(&mut self, id: TaskId, who: Identity) {
        let state = &mut *self.state;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        let Some(at) = task.bound.iter().position(|(other, _)| *other == who) else { return };
        let (_, place) = task.bound.remove(at);
        state.workers.dequeue_at(who, (place, id), &task.spec);
        self.recall_copy(id, who);
        // Another task may be at the head of the worker's queue.
        self.available_workers.insert(who);
    }

    /// The earliest task that heads the queue of one of these workers and can start now, with that worker.
    pub(in crate::hub) fn next_bound_task(
        &self,
        available_workers: &OrderedSet<Identity>,
    ) -> Option<((Key, TaskId), Identity)> {
        available_workers.iter().filter_map(|who| Some((self.startable_queue_head(*who)?, *who))).min()
    }

    /// The first task in a worker's queue, if it awaits no upload and the worker has capacity for it.
    pub(in crate::hub) fn startable_queue_head(&self, who: Identity) -> Option<(Key, TaskId)> {
        let worker = self.state.workers.worker(who)?;
        let first = worker.line.first().filter(|(place, _)| !place.is_uploading())?;
        worker.has_capacity_for(&self.state.tasks.get(&first.1)?.spec.needs).then_some(*first)
    }

    fn policy_reorders_queue(&self) -> bool {
        self.has_custom_queue() || !matches!(self.queue_policy, QueuePolicy::Fifo | QueuePolicy::FirstFit)
    }

    /// Starts the first task of a worker's queue, or removes it from that queue if the worker may not take it.
    pub(in crate::hub) fn start_bound_task(&mut self, id: TaskId, who: Identity) {
        if !(self.may_start(id, who) && self.assign_or_spot_check(id, who)) {
            self.refuse_bound_task(id, who);
        }
    }

    /// Whether a worker is trusted enough for a task, and is not excluded by the task's history.
    pub(in crate::hub) fn may_start(&self, id: TaskId, who: Identity) -> bool {
        let state = &*self.state;
        state
            .tasks
            .get(&id)
            .is_some_and(|task| state.is_trusted(who, task.spec.trust) && !state.is_excluded(who, id))
    }

    /// Records that a worker is refused a task that has waited for it, and unbinds the task.
    pub(super) fn refuse_bound_task(&mut self, id: TaskId, who: Identity) {
        self.refused_pairs.insert((id, who));
        if self.has_batch_policy() {
            self.count_override(Override::Refused, 1);
        }
        self.unbind_and_requeue(id, who);
    }

    /// Removes a task from a worker's queue, abandons its plan for that worker, and returns it to the hub's queue.
    pub(in crate::hub) fn unbind_and_requeue(&mut self, id: TaskId, who: Identity) {
        self.unbind_from_worker(id, who);
        let task = self.state.tasks.get(&id);
        match task.and_then(|task| task.place.as_ref()).is_some_and(|place| place.worker == who) {
            true => self.abandon_plan(id),
            false => self.update_queue_entry(id),
        }
    }

    /// Requeues the tasks that are bound to a lost, blacklisted or quarantined worker, and abandons the plans for it.
    pub(in crate::hub) fn clear_worker_queue(&mut self, who: Identity, line: &OrderedSet<(Key, TaskId)>) {
        for (_, id) in line {
            let id = *id;
            self.unbind_from_worker(id, who);
            self.update_queue_entry(id);
        }
        self.abandon_plans_for(who);
    }
}
