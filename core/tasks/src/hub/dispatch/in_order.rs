//! Dispatch in the order of the queue, for policies under which a waiting task holds workers back from later tasks.
//!
//! `fifo` is first come, first served: no task starts on a worker for which an earlier one waits. `easy` is EASY backfilling (Lifka, JSSPP
//! 1995): only the first waiting task has a reservation, see `easy.rs`. `fair`, `priority` and `edf` make the same reservation in their own
//! order, or narrow tasks would take each core that becomes free. Tasks that may span several workers are dispatched here under every policy.
//!
//! If all unfinished tasks need the same number of cores and the same memory, a worker that cannot fit one of them can fit none. Then no
//! task can overtake another, and `dispatch` considers only what has changed.

use std::mem;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::overrides::Override;
use super::worker_queue::Binding;
use crate::hub::Transition;
use crate::hub::builtin::easy::Reservation;
use crate::hub::builtin::queue::{Key, LaneId, QueuePolicy};
use crate::hub::entry::TaskId;
use crate::hub::state::Task;
use crate::hub::state::workers::Worker;
use crate::trust::Identity;

const SKIPPED_TASKS_PER_SCAN_MAX: usize = 10_000;
/// The maximum number of consecutive tasks of a sub-queue that fit a free worker but do not start. The rest of that sub-queue then waits.
/// The limit does not apply under `easy`, where a short task may follow any number of longer ones. Under the other policies with a
/// reservation, it is their depth of backfilling.
const UNPLACED_TASKS_MAX: u32 = 256;

/// The workers and the reservation that waiting tasks hold back from later tasks during one scan of the queue.
#[derive(Clone, Debug, Default)]
pub(in crate::hub) struct HeldWorkers {
    /// Workers with free cores for which an earlier task waits.
    workers: OrderedSet<Identity>,
    /// The reservation of the first waiting task.
    pub(in crate::hub) reservation: Option<Reservation>,
}

impl HeldWorkers {
    pub(in crate::hub) fn contains(&self, who: Identity) -> bool {
        self.workers.contains(&who)
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn must_dispatch_in_order(&self) -> bool {
        let hub = &self.rules.hub;
        hub.binding == Binding::Late && self.state.queue.has_mixed_needs(self.has_strict_order())
    }

    /// Whether the queue policy lets a waiting task hold workers back from later tasks.
    fn has_strict_order(&self) -> bool {
        match self.queue_policy {
            QueuePolicy::Fifo => self.rules.has_strict_fifo(),
            queue => self.rules.reserves_under(queue),
        }
    }

    pub(in crate::hub) fn dispatch_in_order(&mut self) {
        while self.needs_queue_pass || !self.unassigned.is_empty() || !self.available_workers.is_empty() {
            self.unassigned.clear();
            let available_workers = mem::take(&mut self.available_workers);
            while let Some(((_, id), who)) = self.next_bound_task(&available_workers) {
                self.start_bound_task(id, who);
            }
            if self.needs_new_keys() {
                self.renew_keys();
            }
            self.scan_queue_in_order();
            self.holds = HeldWorkers::default();
            // An assignment can change the order of a dynamic policy, so another pass follows.
            self.needs_queue_pass = self.needs_new_keys();
        }
    }

    /// Assigns the queued tasks in order, as far as the holds of earlier tasks allow.
    fn scan_queue_in_order(&mut self) {
        if self.has_strict_order() {
            self.hold_workers_with_bound_tasks();
        }
        let heads = self.state.queue.queued_lanes().filter_map(|(id, lane)| Some((*lane.queue.first()?, id)));
        let mut heads: OrderedSet<((Key, TaskId), LaneId)> = heads.collect();
        let mut misses: OrderedMap<LaneId, u32> = OrderedMap::new();
        let mut waiting = 0;
        while waiting < SKIPPED_TASKS_PER_SCAN_MAX
            && !self.needs_new_keys()
            && self.state.workers.available_count() > self.holds.workers.len()
            && let Some((place, id)) = heads.pop_first()
        {
            let task = place.1;
            self.place_task(task, None);
            self.place_across_workers(task);
            let missed = misses.entry(id).or_default();
            *missed = if self.awaits_worker(task) { *missed + 1 } else { 0 };
            let may_continue = *missed < UNPLACED_TASKS_MAX || self.queue_policy == QueuePolicy::Easy;
            if *missed > 0 {
                waiting += 1;
                self.hold_workers_for(task);
            }
            let Some(lane) = self.state.queue.lane(id) else { continue };
            let Some(next) = lane.queue.after(place).next().copied() else { continue };
            // The tasks of a sub-queue have equal needs, so if there is no capacity for this one, there is none for the next.
            if *missed > 0 && !self.has_capacity_for(task) {
                continue;
            }
            if may_continue {
                heads.insert((next, id));
            } else if self.holds.reservation.is_none() {
                self.count_override(Override::CutShort, 1);
            }
        }
        if waiting >= SKIPPED_TASKS_PER_SCAN_MAX && !heads.is_empty() {
            self.count_override(Override::CutShort, 1);
        }
        for id in self.state.queue.queued_lanes().map(|(id, _)| id).collect::<Vec<_>>() {
            self.state.queue.set_blocked(id, false);
        }
    }

    pub(in crate::hub) fn awaits_worker(&self, id: TaskId) -> bool {
        self.state.tasks.get(&id).is_some_and(|task| task.needs_workers && task.stage.is_ready())
    }

    /// Holds the workers with free cores whose own queue begins with a task that is not waiting for its upload.
    fn hold_workers_with_bound_tasks(&mut self) {
        let lines = self
            .state
            .workers
            .by_most_free_cores()
            .filter(|(_, worker)| worker.line.first().is_some_and(|(place, _)| !place.is_uploading()));
        self.holds.workers = lines.map(|(who, _)| who).collect();
    }

    /// Under a strict order, holds the free workers that a waiting task could use, or makes its reservation.
    fn hold_workers_for(&mut self, id: TaskId) {
        if !self.has_strict_order() || self.holds.reservation.is_some() {
            return;
        }
        if self.rules.reserves_under(self.queue_policy) {
            self.holds.reservation = self.earliest_reservation(id);
            // Without a reservation, the task waits for a worker that is away. No later task can delay it, so the next one may reserve.
            if self.holds.reservation.is_some() || !self.rules.holds_without_reservation() {
                return;
            }
        }
        let Some(task) = self.state.tasks.get(&id) else { return };
        let idle = self.state.workers.by_most_free_cores();
        let of_use = idle.filter(|(who, worker)| self.could_use(id, task, *who, worker)).map(|(who, _)| who);
        let of_use: Vec<Identity> = of_use.collect();
        self.holds.workers.extend(of_use);
    }

    /// Whether a task could run on a worker, or on a part of it, if the worker were idle.
    pub(in crate::hub) fn could_use(&self, id: TaskId, task: &Task, who: Identity, worker: &Worker) -> bool {
        let spans = self.state.extras.spans(id);
        let cores = if spans { 1 } else { task.spec.needs.cores };
        worker.could_provide_cores(&task.spec.needs, cores)
            && self.state.is_trusted(who, task.spec.trust)
            && (spans || !self.state.is_excluded(who, id) && !task.is_promised_to(who))
            && !self.refused_pairs.contains(&(id, who))
    }

    /// Whether a task may start on this worker despite the holds and the reservation of earlier tasks.
    pub(in crate::hub) fn holds_allow_start(
        &self,
        id: TaskId,
        task: &Task,
        who: Identity,
        worker: &Worker,
    ) -> bool {
        !self.holds.contains(who)
            && self.holds.reservation.as_ref().is_none_or(|reservation| {
                let end = self.expected_end(id, task, who, worker);
                reservation.allows_backfill(&[(who, task.spec.needs.cores)], task.spec.needs.ram.0, end)
            })
    }

    /// Whether the workers that are not held have enough free capacity for a task. Ignores a reservation.
    fn has_capacity_for(&self, id: TaskId) -> bool {
        let Some(task) = self.state.tasks.get(&id) else { return false };
        let needs = &task.spec.needs;
        let spans = self.state.extras.spans(id);
        let mut cores = 0_u64;
        self.state.workers.by_most_free_cores().any(|(who, worker)| {
            let is_held = self.holds.contains(who);
            let has_ram = worker.free_ram >= needs.ram.0 && worker.could_provide_cores(needs, 1);
            cores += if is_held || !has_ram { 0 } else { worker.idle_cores().into() };
            spans && cores >= needs.cores.into() || !is_held && worker.has_capacity_for(needs)
        })
    }
}
