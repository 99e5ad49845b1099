//! Offloaded tasks, whose inputs are uploaded before they get a core.
//!
//! An input can only be uploaded to a known worker. So even under late binding, such a task joins a worker's queue at once, and the hub
//! sends it ahead. It stays behind all other tasks there until the worker reports that the input has arrived. Then the queue policy gives
//! it its position, both at the hub and at the worker.
//!
//! Late binding promises that no core is idle while a task waits. So a worker with free capacity steals the last task of another worker's
//! queue, if the input reaches it sooner than that task would start.

use seedbed_contract::Time;
use seedbed_contract::ordered::OrderedSet;

use crate::cluster::in_flight::SHORT_MAX;
use crate::hub::builtin::queue::{Key, QueuePolicy};
use crate::hub::{Binding, CopyId, Hub, Rules, TaskId, Transition};
use crate::trust::Identity;

/// The start of the range of queue keys for tasks whose inputs are still uploading. Only keys that mean "last" lie above it.
const UPLOADING_KEY_MIN: i128 = i128::MAX / 2;

impl Key {
    /// Moves a key from `next_arrival_key` into the range for tasks that await an upload, which sort after the others at a worker.
    pub(in crate::hub) const fn while_uploading(self) -> Self {
        Self(UPLOADING_KEY_MIN + self.0)
    }

    pub(in crate::hub) const fn is_uploading(self) -> bool {
        self.0 >= UPLOADING_KEY_MIN && self.0 - UPLOADING_KEY_MIN <= u64::MAX as i128
    }
}

impl Rules {
    /// Whether offloaded tasks wait at their worker in the order of their keys, rather than in the order of their arrival there.
    fn orders_offloaded_by_key(&self) -> bool {
        let is_first_come = matches!(self.hub.queue, QueuePolicy::Fifo | QueuePolicy::FirstFit);
        let has_custom = |kind| self.custom_policies().any(|policy| policy.kind == kind);
        self.tracks_data() && (!is_first_come || has_custom("queue")) && !has_custom("batch")
    }
}

impl Hub {
    /// Whether the hub waits for the report that the input of this copy has arrived.
    pub(crate) fn awaits_upload(&self, copy: CopyId) -> bool {
        self.state.assignment(copy).is_some_and(|assignment| {
            let places = self.state.tasks.get(&assignment.task).into_iter().flat_map(|task| &task.bound);
            places.filter(|(who, _)| *who == assignment.worker).any(|(_, place)| place.is_uploading())
        })
    }

    /// The position of an offloaded task in its worker's queue, the same as at the hub. With `None`, the task joins the end.
    pub(crate) fn worker_queue_key(&self, id: TaskId) -> Option<(Key, TaskId)> {
        let is_ordered = self.rules.orders_offloaded_by_key();
        self.state.tasks.get(&id).filter(|task| is_ordered && !task.is_ranked).map(|task| (task.key, id))
    }
}

impl Transition<'_> {
    /// Whether a task is offloaded, and can wait at its worker.
    pub(in crate::hub) fn can_queue_offloaded(&self, id: TaskId) -> bool {
        self.rules.tracks_data()
            && self.state.jobs.origin_of(id).is_some()
            && self.state.tasks.get(&id).is_some_and(|task| {
                task.place.is_none()
                    && !task.spec.call.is_program()
                    && task.spec.call.argument_length() <= SHORT_MAX
            })
    }

    /// Whether a task is bound to a worker at once, despite late binding, so that its upload can begin.
    pub(in crate::hub) fn binds_early(&self, id: TaskId) -> bool {
        self.can_queue_offloaded(id)
            && self.rules.hub.binding == Binding::Late
            && !self.has_batch_policy()
            && self.state.tasks.get(&id).is_some_and(|task| {
                // A job that may need several workers gets them when they have free capacity.
                task.spec.input.0 > 0 && (task.spec.needs.cores == 1 || !self.state.extras.spans(id))
            })
    }

    pub(in crate::hub) fn bind_offloaded_tasks(&mut self) {
        if self.rules.hub.binding != Binding::Late {
            return;
        }
        let new = self.unassigned.iter().map(|(_, id)| *id);
        for id in new.filter(|id| self.binds_early(*id)).collect::<Vec<_>>() {
            self.place_task(id, None);
        }
        for who in self.available_workers.clone() {
            while let Some((id, from)) = self.task_to_steal(who) {
                self.unbind_from_worker(id, from);
                self.update_queue_entry(id);
                if !self.place_for_upload(id, Some(&OrderedSet::from_iter([who]))) {
                    break;
                }
            }
        }
    }

    /// The queued task that gains most by moving to the worker `to`, with the worker for which it waits.
    fn task_to_steal(&mut self, to: Identity) -> Option<(TaskId, Identity)> {
        let worker = self.state.workers.worker(to)?;
        let free_cores = u64::from(worker.capacity.core_slots()).saturating_sub(worker.taken_cores());
        let is_awaited =
            || self.state.queue.queued_lanes().any(|(_, lane)| worker.could_take(&lane.shape.needs));
        if free_cores == 0 || is_awaited() {
            return None;
        }
        let overloaded = self.state.workers.overloaded();
        let state = &*self.state;
        let worker = state.workers.worker(to)?;
        let gain = |from: Identity| {
            let other = state.workers.worker(from)?;
            let id = other.line.last()?.1;
            let task = state.tasks.get(&id)?;
            let needs = &task.spec.needs;
            let fits = u64::from(needs.cores) <= free_cores
                && needs.ram.0 <= worker.free_ram.saturating_sub(worker.line_ram);
            if !(fits
                && worker.could_take(needs)
                && self.may_start(id, to)
                && !task.is_promised_to(to)
                && self.binds_early(id))
            {
                return None;
            }
            let own_share = other.compute_time(task.spec.work).as_nanos() / u64::from(other.capacity.cores);
            let wait = other.backlog_time().as_nanos().saturating_sub(own_share);
            let transfer = worker.transfer_time(state.missing_bytes(id, task, to, self.rules));
            Some((wait.checked_sub(transfer.as_nanos())?, id, from))
        };
        overloaded.into_iter().filter_map(gain).max().map(|(_, id, from)| (id, from))
    }

    pub(super) fn on_upload_done(&mut self, copy: CopyId, at: Time) {
        let state = &mut *self.state;
        let Some((id, who)) = state.assignment(copy).map(|it| (it.task, it.worker)) else { return };
        let is_ordered = self.rules.orders_offloaded_by_key();
        let Some(task) = state.tasks.get_mut(&id) else { return };
        for (_, place) in task.bound.iter_mut().filter(|(other, place)| *other == who && place.is_uploading())
        {
            state.workers.dequeue_at(who, (*place, id), &task.spec);
            // The hub must expect the order that the worker takes. The keys that mean "last" come before the uploads, too.
            let is_by_key = is_ordered && !task.is_ranked;
            *place = if is_by_key { task.key.min(Key(UPLOADING_KEY_MIN - 1)) } else { Key::of(at.0.into()) };
            state.workers.enqueue_at(who, (*place, id), &task.spec);
            self.available_workers.insert(who);
        }
    }
}
