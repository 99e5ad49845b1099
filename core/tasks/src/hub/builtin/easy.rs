//! EASY backfilling: later tasks may overtake the task at the head of the queue, as long as they do not delay it.
//!
//! The hub knows when the running copies should end, by the estimates of their users. So it knows when there will be capacity for the head
//! task: its reservation. A later task may start now if it should end by then, or if it leaves enough capacity for the head task.
//!
//! Source: Lifka, "The ANL/IBM SP scheduling system" (JSSPP 1995); Mu'alem and Feitelson, IEEE TPDS 12(6), 2001.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Time};

use crate::hub::Transition;
use crate::hub::entry::{CopyId, TaskId};
use crate::hub::state::profile::WorkerCores;
use crate::hub::state::workers::Worker;
use crate::hub::state::{Assignment, CopyState, Task};
use crate::trust::Identity;

/// The start time and the capacity that are reserved for the task at the head of the queue.
#[derive(Clone, Debug)]
pub(in crate::hub) struct Reservation {
    /// The latest time at which the head task will start.
    start: Time,
    cores: u32,
    ram: u64,
    spans: bool,
    /// The cores and the memory that will be free at `start`, at the workers that the task could use.
    free: OrderedMap<Identity, (u32, u64)>,
    /// The sum of [`usable_units`](Self::usable_units) over `free`.
    usable: u64,
}

impl Reservation {
    /// The amount of one worker's free capacity that the task can use: the cores if the task may span workers, or else 1 if the task fits.
    fn usable_units(&self, (cores, ram): (u32, u64)) -> u64 {
        match (ram >= self.ram, self.spans) {
            (true, true) => cores.into(),
            (has_ram, _) => u64::from(has_ram && cores >= self.cores),
        }
    }

    const fn needed_units(&self) -> u64 {
        if self.spans { self.cores as u64 } else { 1 }
    }

    fn update_free(&mut self, who: Identity, change: impl FnOnce((u32, u64)) -> (u32, u64)) {
        let Some(before) = self.free.get(&who).copied() else { return };
        let after = change(before);
        self.usable = self.usable - self.usable_units(before) + self.usable_units(after);
        self.free.insert(who, after);
    }

    /// Whether a task that occupies these cores until `end` does not delay the head task.
    pub(in crate::hub) fn allows_backfill(&self, parts: &[WorkerCores], ram: u64, end: Time) -> bool {
        let loss = |(who, cores): &WorkerCores| {
            let before = self.free.get(who).copied().unwrap_or_default();
            self.usable_units(before)
                - self.usable_units((before.0.saturating_sub(*cores), before.1.saturating_sub(ram)))
        };
        end <= self.start || self.usable - parts.iter().map(loss).sum::<u64>() >= self.needed_units()
    }

    /// Records that a backfilled task occupies these cores until `end`.
    pub(in crate::hub) fn record_backfill(&mut self, parts: &[WorkerCores], ram: u64, end: Time) {
        if end > self.start {
            for (who, cores) in parts {
                self.update_free(*who, |free| (free.0.saturating_sub(*cores), free.1.saturating_sub(ram)));
            }
        }
    }
}

const SECOND: Duration = Duration::from_secs(1);

impl Transition<'_> {
    /// When something ends that starts now, rounded down to a whole second. Users estimate in seconds, and the latency of messages must not
    /// decide whether a job ends in time.
    fn end_after(&self, length: Duration) -> Time {
        let end = self.state.now + length;
        // A shorter task would seem to end at once, so such tasks could overtake for ever.
        if length < SECOND && !self.rules.rounds_short_tasks() {
            return end;
        }
        Time(end.0 - end.0 % SECOND.as_nanos())
    }

    /// The time at which a task should end if it starts now on this worker, by the estimate of its user.
    pub(in crate::hub) fn expected_end(
        &self,
        id: TaskId,
        task: &Task,
        who: Identity,
        worker: &Worker,
    ) -> Time {
        let profile = self.state.extras.profiles.get(&id);
        let estimate = profile.and_then(|profile| profile.estimate);
        let work = estimate.unwrap_or_else(|| self.state.work_at_unit_speed(id, who));
        let transfer = worker.transfer_time(self.state.missing_bytes(id, task, who, self.rules));
        self.end_after(worker.compute_time(work) + transfer)
    }

    /// Records the expected end of the copy that is about to start, and charges it to the current reservation.
    pub(in crate::hub) fn record_expected_end(&mut self, assignment: &Assignment, parts: &[WorkerCores]) {
        let (id, who) = (assignment.task, assignment.worker);
        let state = &*self.state;
        let Some(worker) = state.workers.worker(who) else { return };
        let end = match state.tasks.get(&id).filter(|_| assignment.right.is_none()) {
            Some(task) => self.expected_end(id, task, who, worker),
            None => {
                self.end_after(worker.compute_time(assignment.work) + worker.transfer_time(assignment.data.0))
            }
        };
        let alone = [(who, assignment.needs.cores)];
        let parts = if parts.is_empty() { &alone } else { parts };
        if let Some(reservation) = &mut self.holds.reservation {
            reservation.record_backfill(parts, assignment.needs.ram.0, end);
        }
        self.state.extras.ends.insert(CopyId(self.state.next_copy), end);
    }

    /// Computes when a task first fits, if all copies end on time. `None` if no worker could take it, or all together are too small.
    pub(in crate::hub) fn earliest_reservation(&self, id: TaskId) -> Option<Reservation> {
        let state = &*self.state;
        let task = state.tasks.get(&id)?;
        let usable = state.workers.iter().filter(|(who, worker)| self.could_use(id, task, *who, worker));
        let free = usable.map(|(who, worker)| (who, (worker.free_cores, worker.free_ram))).collect();
        let (cores, ram) = (task.spec.needs.cores, task.spec.needs.ram.0);
        let spans = state.extras.spans(id);
        let mut claim = Reservation { start: state.now, cores, ram, spans, free, usable: 0 };
        claim.usable = claim.free.values().map(|free| claim.usable_units(*free)).sum();

        let occupying = state.copies.iter().filter(|(_, assignment)| assignment.slot != CopyState::Gone);
        let end = |copy: &CopyId| state.extras.ends.get(copy).copied().unwrap_or_default().max(state.now);
        let mut ends: Vec<(Time, CopyId)> = occupying.map(|(copy, _)| (end(copy), *copy)).collect();
        ends.sort_unstable();
        for (end, copy) in ends {
            if claim.usable >= claim.needed_units() && end > claim.start {
                break;
            }
            claim.start = end;
            let Some(assignment) = state.copies.get(&copy) else { continue };
            let lead = (assignment.worker, assignment.needs.cores);
            let ram = assignment.needs.ram.0;
            for (who, cores) in state.extras.parts.get(&copy).into_iter().flatten().chain([&lead]) {
                claim.update_free(*who, |free| (free.0.saturating_add(*cores), free.1.saturating_add(ram)));
            }
        }
        (claim.usable >= claim.needed_units()).then_some(claim)
    }
}
