//! Time-shared workers, which run more tasks at once than they have cores.
//!
//! A tag marks such a worker. Policies still see its true cores.

use seedbed_contract::{Duration, Time};

use super::Transition;
use super::encoding::tags::WorkerProperty;
use super::entry::{Capacity, CopyId};
use super::state::workers::Worker;
use super::state::{Alarm, CopyState, State};
use crate::trust::Identity;

/// The maximum number of cores that the copies of a time-shared worker can need beyond its own. Each heartbeat lists all copies.
pub(crate) const OVERCOMMITMENT_MAX: u32 = 10_000;
/// The longest wait for the other workers of a cluster that is starting.
const REGISTRATION_GRACE: Duration = Duration::from_millis(500);

/// The number of cores that copies may reserve in total at a worker with these cores and tags, including overcommitment.
pub(crate) fn core_slots(cores: u32, tags: &[String]) -> u32 {
    if WorkerProperty::TimeShared.is_in(tags) { cores.saturating_add(OVERCOMMITMENT_MAX) } else { cores }
}

impl Capacity {
    pub(crate) fn core_slots(&self) -> u32 {
        core_slots(self.cores, &self.tags)
    }

    pub(crate) fn is_time_shared(&self) -> bool {
        self.core_slots() > self.cores
    }

    /// The maximum factor by which a copy slows down when later copies share its cores.
    pub(super) fn slowdown_max(&self) -> u64 {
        self.core_slots().div_ceil(self.cores.max(1)).into()
    }
}

impl Worker {
    /// The factor by which the worker's copies are slowed down at present, rounded up.
    fn slowdown(&self) -> u64 {
        let needed = self.capacity.core_slots().saturating_sub(self.free_cores);
        needed.div_ceil(self.capacity.cores.max(1)).max(1).into()
    }
}

impl State {
    pub(super) fn is_overcommitted(&self, who: Identity) -> bool {
        self.workers.worker(who).is_some_and(|worker| worker.slowdown() > 1)
    }

    /// Restarts the timeouts of a time-shared worker's copies from now, because their progress is unknown after a change of the load.
    pub(super) fn restart_time_shared_timeouts(&mut self, who: Identity) {
        let Some(worker) = self.workers.worker(who) else { return };
        // While the copies still share cores, the start time of the newest one counts for all.
        let count = if worker.slowdown() > 1 { 1 } else { worker.copies.len() };
        for copy in worker.copies.iter().rev().take(count) {
            self.timing.started.insert(*copy, self.now);
        }
    }
}

impl Transition<'_> {
    /// The new deadline for a lease or straggler timeout that is due only because its copy has shared cores.
    pub(super) fn slowed_timeout(&self, alarm: Alarm) -> Option<Time> {
        let (Alarm::Lease(copy) | Alarm::Straggler(copy)) = alarm else { return None };
        let state = &*self.state;
        let assignment = state.copies.get(&copy).filter(|it| it.slot == CopyState::Live)?;
        let worker = state.workers.worker(assignment.worker).filter(|it| it.capacity.is_time_shared())?;
        let timed: &CopyId = if worker.slowdown() > 1 { worker.copies.last()? } else { &copy };
        let expected = state.expected_time(assignment, assignment.data.0) * worker.slowdown();
        let length = match alarm {
            Alarm::Lease(_) => self.rules.lease_length(expected, &assignment.call),
            _ => expected * u64::from(self.rules.hub.stragglers),
        };
        let end = *state.timing.started.get(timed)? + length;
        (end > state.now).then_some(end)
    }

    /// Pauses dispatch while time-shared workers register, because the first would take the whole queue. Returns whether it is paused.
    pub(super) fn pause_for_registrations(&mut self) -> bool {
        let state = &mut *self.state;
        if !state.copies.is_empty() {
            return false;
        }
        let Some((who, first)) = state.workers.iter().next() else { return false };
        if !first.capacity.is_time_shared() || state.queue.queued_lanes().next().is_none() {
            return false;
        }
        let end = first.heard + REGISTRATION_GRACE;
        let is_held = state.workers.len() < self.rules.topology.workers && state.now < end;
        if is_held {
            // This timeout only wakes the hub, since the worker's real silence check is due at another time.
            state.alarms.insert((end, Alarm::Silence(who)));
        } else {
            self.available_workers.extend(state.workers.iter().map(|(who, _)| who));
        }
        is_held
    }
}
