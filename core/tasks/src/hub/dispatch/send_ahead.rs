//! Copies that are sent ahead to wait at their worker, since version 9 of the decisions.
//!
//! The hub sends the tasks of a worker's queue *ahead*, so that the worker starts the next one without a round trip. Such a copy has a
//! number, but no vote, no reserved capacity and no lease: for the hub, its task is still in the worker's queue. The hub starts it as
//! usual, when the result before it arrives. If the task leaves that queue instead, the hub recalls the copy.
//!
//! The orders at hub and worker can differ, as after a lost message. So the hub also starts a copy whose result comes early, and workers
//! report the copies that cannot compute yet, which renews their leases. Those reports also cover the wait for data.

use std::mem;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Duration, Time};
use serde::{Deserialize, Serialize};

use super::CoreClaim;
use super::overrides::Override;
use crate::cluster::in_flight::SHORT_MAX;
use crate::hub::state::workers::Worker;
use crate::hub::state::{Assignment, CopyState, State};
use crate::hub::{CopyId, Hub, Key, Output, TaskId, Transition};
use crate::trust::Identity;

/// The end of the lease in the [`Output::Assign`] of a copy that is sent ahead. A second such output follows when the hub starts it.
pub(crate) const NO_LEASE: Time = Time(u64::MAX);
const REPORTS_PER_LEASE: u64 = 4;
/// The maximum number of copies that wait at one worker. Each heartbeat lists them all.
const SENT_AHEAD_MAX: usize = 10_000;
/// The limit that replaces [`SENT_AHEAD_MAX`] for an offloaded task, whose upload should start early. Workers accept more than this.
const OFFLOADED_AHEAD_MAX: usize = 50_000;
/// The amount of work, as time on each core, up to which the hub sends copies ahead to a worker.
const SEND_AHEAD_HORIZON: Duration = Duration::from_secs(600);

/// The time between two reports of a delayed copy with a lease of this length.
pub(crate) const fn report_period(lease: Duration) -> Duration {
    Duration::from_nanos(lease.as_nanos() / REPORTS_PER_LEASE)
}

/// The copies that were sent ahead and have not started, and the leases that were renewed for delayed copies.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct SentAhead {
    copies: OrderedMap<CopyId, Assignment>,
    by_worker: OrderedMap<Identity, SentAheadCopies>,
    /// The ends of the leases that reports have renewed.
    pub(in crate::hub) renewed: OrderedMap<CopyId, Time>,
}

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
struct SentAheadCopies {
    by_task: OrderedMap<TaskId, CopyId>,
    /// The expected time of each copy, in the order of sending: at most [`SEND_AHEAD_HORIZON`], and zero if it is offloaded.
    times: OrderedMap<CopyId, Duration>,
    total_time: Duration,
}

impl SentAhead {
    pub(super) fn contains(&self, id: TaskId, who: Identity) -> bool {
        self.by_worker.get(&who).is_some_and(|sent| sent.by_task.contains_key(&id))
    }

    fn last_task_at(&self, who: Identity) -> Option<TaskId> {
        let last = self.by_worker.get(&who)?.times.keys().next_back()?;
        Some(self.copies[last].task)
    }

    fn is_full(&self, who: Identity, worker: &Worker) -> bool {
        let time_max = SEND_AHEAD_HORIZON * u64::from(worker.capacity.cores);
        self.by_worker
            .get(&who)
            .is_some_and(|sent| sent.times.len() >= SENT_AHEAD_MAX || sent.total_time >= time_max)
    }

    fn insert(&mut self, copy: CopyId, assignment: Assignment, time: Duration) {
        let sent = self.by_worker.entry(assignment.worker).or_default();
        sent.by_task.insert(assignment.task, copy);
        sent.times.insert(copy, time);
        sent.total_time += time;
        self.copies.insert(copy, assignment);
    }

    /// Forgets that a task waits at a worker, and returns the number of its copy.
    pub(super) fn remove(&mut self, id: TaskId, who: Identity) -> Option<CopyId> {
        let sent = self.by_worker.get_mut(&who)?;
        let copy = sent.by_task.remove(&id)?;
        sent.total_time = sent.total_time.saturating_sub(sent.times.remove(&copy)?);
        if sent.times.is_empty() {
            self.by_worker.remove(&who);
        }
        self.copies.remove(&copy);
        Some(copy)
    }

    pub(in crate::hub) fn count_at(&self, who: Identity) -> usize {
        self.by_worker.get(&who).map_or(0, |sent| sent.times.len())
    }

    pub(in crate::hub) fn copies_at(&self, who: Identity) -> impl Iterator<Item = CopyId> {
        self.by_worker.get(&who).into_iter().flat_map(|sent| sent.times.keys().copied())
    }
}

impl State {
    /// The assignment of a copy that the hub has started or sent ahead.
    pub(in crate::hub) fn assignment(&self, copy: CopyId) -> Option<&Assignment> {
        self.copies.get(&copy).map(Box::as_ref).or_else(|| self.ahead.copies.get(&copy))
    }

    /// The next task for a worker that has not been sent ahead: from its queue, or else from the plans for it.
    fn next_unsent_task(
        &self,
        who: Identity,
        worker: &Worker,
        is_upload: impl Fn(TaskId) -> bool,
    ) -> Option<TaskId> {
        let last = self.ahead.last_task_at(who);
        let is_unsent = |id: &TaskId| !self.ahead.contains(*id, who);
        let place_of = |id| {
            self.tasks.get(&id)?.bound.iter().find(|(other, _)| *other == who).map(|(_, key)| (*key, id))
        };
        let mut from = last.and_then(place_of).or(worker.line.first().copied());
        if last.is_some_and(is_upload) {
            // The last task's position has changed if its input has arrived. Later uploads are still at the end.
            from = from.max(Some((Key(0).while_uploading(), TaskId(0))));
        }
        let mut line = from.into_iter().flat_map(|from| worker.line.range(from..)).map(|(_, id)| *id);
        line.find(is_unsent).or_else(|| self.timing.turns.tasks_from(last, who).find(is_unsent))
    }

    /// Whether the hub keeps cores of this worker free for a copy that another one computes. The worker does not know of that.
    fn lends_cores(&self, who: Identity, worker: &Worker) -> bool {
        !self.extras.parts.is_empty()
            && worker.copies.iter().any(|copy| self.copies.get(copy).is_some_and(|it| it.worker != who))
    }
}

impl Hub {
    pub(crate) fn is_sent_ahead(&self, copy: CopyId) -> bool {
        self.state.ahead.copies.contains_key(&copy)
    }

    pub(crate) fn is_leased(&self, copy: CopyId, who: Identity) -> bool {
        self.state.copies.get(&copy).is_some_and(|it| it.worker == who && it.slot == CopyState::Live)
    }

    pub(crate) fn worker_of(&self, copy: CopyId) -> Option<Identity> {
        Some(self.state.assignment(copy)?.worker)
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn mark_for_send_ahead(&mut self, who: Identity) {
        if self.rules.sends_ahead() {
            self.changed_worker_queues.insert(who);
        }
    }

    /// Sends tasks ahead to each worker in `changed_worker_queues`. This runs at the end of an entry.
    pub(in crate::hub) fn send_copies_ahead(&mut self) {
        while let Some(who) = self.changed_worker_queues.pop_first() {
            while self.send_next_copy_ahead(who).is_some() {}
        }
    }

    fn send_next_copy_ahead(&mut self, who: Identity) -> Option<()> {
        let state = &*self.state;
        let worker = state.workers.worker(who)?;
        let is_full = state.ahead.is_full(who, worker);
        if is_full && !self.rules.tracks_data() || state.lends_cores(who, worker) {
            return None;
        }
        let id = state.next_unsent_task(who, worker, |id| self.binds_early(id))?;
        let is_offloaded = self.can_queue_offloaded(id);
        if is_offloaded && state.ahead.count_at(who) >= OFFLOADED_AHEAD_MAX {
            self.count_override(Override::CutShort, 1);
            return None;
        }
        if is_full && !is_offloaded {
            return None;
        }
        let task = state.tasks.get(&id)?;
        // A native program must not run before the hub knows of it. Long arguments would fill the links and the worker's memory.
        let call = &task.spec.call;
        if call.is_program()
            || call.argument_length() > SHORT_MAX
            || !self.may_start(id, who)
            || !self.is_ready_and_fits_worker(id, who)
        {
            return None;
        }
        let assignment = Assignment {
            task: id,
            attempt: task.attempt,
            worker: who,
            needs: task.spec.needs.clone(),
            work: state.work_at_unit_speed(id, who),
            call: Arc::clone(call),
            data: Bytes(self.bytes_to_send(id, task, who)),
            slot: CopyState::Live,
            right: None,
        };
        // The input of an offloaded task travels at once, however much work is before it.
        let time = if is_offloaded {
            Duration::ZERO
        } else {
            worker.compute_time(assignment.work).min(SEND_AHEAD_HORIZON)
        };
        let copy = self.state.allocate_copy_id();
        self.outputs.push(assignment.assign_output(copy, NO_LEASE));
        self.state.ahead.insert(copy, assignment, time);
        Some(())
    }

    /// Whether a task still needs a worker, and this one is large enough and neither quarantined nor blacklisted.
    fn is_ready_and_fits_worker(&self, id: TaskId, who: Identity) -> bool {
        let both = self.state.tasks.get(&id).zip(self.state.workers.worker(who));
        both.is_some_and(|(task, worker)| {
            task.stage.is_ready() && task.wanted > 0 && worker.could_take(&task.spec.needs)
        })
    }

    pub(in crate::hub) fn recall_copy(&mut self, id: TaskId, who: Identity) {
        self.mark_for_send_ahead(who);
        if let Some(copy) = self.state.ahead.remove(id, who) {
            self.outputs.push(Output::Revoke { worker: who, copy });
        }
    }

    /// Recalls the copies that were sent ahead to a worker, the last one first, while `matches` holds for their tasks.
    pub(in crate::hub) fn recall_while(&mut self, who: Identity, matches: impl Fn(&State, TaskId) -> bool) {
        while let Some(last) = self.state.ahead.last_task_at(who).filter(|last| matches(self.state, *last)) {
            self.recall_copy(last, who);
        }
    }

    /// Starts a copy that its worker has already computed, if the hub has only sent it ahead so far.
    pub(in crate::hub) fn start_if_sent_ahead(&mut self, copy: CopyId) {
        let Some(&Assignment { task: id, worker: who, .. }) = self.state.ahead.copies.get(&copy) else {
            return;
        };
        if !(self.may_start(id, who)
            && self.is_ready_and_fits_worker(id, who)
            && self.assign_with_claim(id, who, CoreClaim::None))
        {
            self.refuse_bound_task(id, who);
        }
    }

    /// Renews the lease of a copy that cannot compute yet, or whose output is on its way.
    pub(in crate::hub) fn renew_lease(&mut self, copy: CopyId) {
        let leased = self.state.copies.get(&copy).filter(|it| it.slot == CopyState::Live);
        let Some(&Assignment { task, worker: who, ref right, .. }) = leased.map(Box::as_ref) else { return };
        if right.is_none() && self.back_off_if_holders_absent(task) {
            return;
        }
        let state = &*self.state;
        let Some(worker) = state.workers.worker(who) else { return };
        let lease_of = |copy: CopyId| {
            let assignment = state.assignment(copy)?;
            Some(
                self.rules.lease_length(state.expected_time(assignment, assignment.data.0), &assignment.call),
            )
        };
        let length = if worker.capacity.is_networked() {
            // The copy's computation may begin just before the next report.
            lease_of(copy).map_or(Duration::ZERO, |own| own + report_period(own))
        } else if state.ahead.renewed.contains_key(&copy) {
            return;
        } else {
            // The copy waits at most for all other copies. A worker that never answers gains no more.
            let all = worker.copies.iter().copied().chain(state.ahead.copies_at(who));
            all.filter_map(lease_of).fold(Duration::ZERO, |sum, lease| sum + lease)
        };
        let is_time_shared = worker.capacity.is_time_shared();
        self.state.ahead.renewed.insert(copy, self.state.now + length);
        if is_time_shared {
            self.state.restart_time_shared_timeouts(who);
        }
    }

    /// Frees the capacity of a copy whose output is on its way. The copy stays with its worker, so that it is lost with the worker.
    pub(in crate::hub) fn on_copy_computed(&mut self, copy: CopyId) {
        self.start_if_sent_ahead(copy);
        self.renew_lease(copy);
        self.free_lent_cores(copy);
        let Some(assignment) = self.state.copies.get_mut(&copy).filter(|it| it.slot != CopyState::Gone)
        else {
            return;
        };
        let nothing = CoreClaim::None.claimed_needs(&assignment.needs);
        let (needs, work) = (mem::replace(&mut assignment.needs, nothing), mem::take(&mut assignment.work));
        if needs.cores > 0 {
            self.state.workers.release_capacity(assignment.worker, &needs, work);
            self.available_workers.insert(assignment.worker);
        }
    }
}
