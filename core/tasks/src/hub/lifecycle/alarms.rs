//! Timeouts, and the registration of workers.

use seedbed_contract::Time;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::absent_workers::ABSENCE_GRACE;
use super::cascade::Cascade;
use super::stage::{TaskFailure, TaskStage};
use crate::call::TIME_MAX;
use crate::hub::Transition;
use crate::hub::builtin::queue::{LaneId, QueuePolicy};
use crate::hub::builtin::window::STALE_PASSES_MAX;
use crate::hub::entry::{CORES_MAX, Capacity, CopyId, CopyOutcome, Output, TaskId, are_valid_tags};
use crate::hub::state::incidents::AbsentWorker;
use crate::hub::state::workers::Worker;
use crate::hub::state::{Alarm, CopyState, State};
use crate::trust::Identity;

/// The maximum number of obsolete timeouts that one event prunes, so that its step stays short.
const PRUNED_ALARMS_MAX: usize = 4_096;
/// The estimated maximum number of live timeouts for each task or copy.
const ALARMS_PER_TASK_OR_COPY: usize = 4;
/// The number of timeouts that one sweep examines: more than an event adds on average.
const ALARMS_PER_SWEEP: usize = 32;

#[derive(Clone, Debug, Default)]
pub(in crate::hub) struct TickProgress {
    /// The cache of [`Transition::has_eligible_worker`].
    eligible_lanes: OrderedMap<LaneId, bool>,
    /// The unfinished cascade of the last timeout.
    cascade: Option<Cascade>,
}

impl State {
    /// Whether a timeout will do nothing, whatever happens until then.
    fn is_obsolete(&self, alarm: Alarm) -> bool {
        match alarm {
            Alarm::Lease(copy) | Alarm::Straggler(copy) => {
                self.copies.get(&copy).is_none_or(|assignment| assignment.slot != CopyState::Live)
            }
            Alarm::Patience(id, attempt) => {
                self.tasks.get_open(&id).is_none_or(|task| task.attempt != attempt)
            }
            Alarm::Plan(id) => self.tasks.get(&id).is_none_or(|task| task.place.is_none()),
            Alarm::Review(id) => self.tasks.get_open(&id).is_none(),
            Alarm::Silence(_)
            | Alarm::Trial(_)
            | Alarm::Grace
            | Alarm::Strays
            | Alarm::Rest(_)
            | Alarm::ReferenceRun(_)
            | Alarm::Reconsider(_)
            | Alarm::Wake => false,
        }
    }

    /// The copies that the hub has given up, and that are missing from `running`, the worker's own list.
    pub(in crate::hub) fn dropped_copies(&self, who: Identity, running: &OrderedSet<CopyId>) -> Vec<CopyId> {
        let given_up = |copy: &&CopyId| {
            let assignment = self.copies.get(copy);
            // A copy that spans several workers is listed by the one that computes it.
            assignment.is_none_or(|assignment| {
                assignment.worker == who && matches!(assignment.slot, CopyState::Lapsed | CopyState::Revoked)
            })
        };
        let copies = self.workers.worker(who).into_iter().flat_map(|worker| worker.copies.iter());
        copies.filter(|copy| !running.contains(copy)).filter(given_up).copied().collect()
    }
}

impl Transition<'_> {
    /// Registers a worker that has just started, and so has no copies.
    pub(in crate::hub) fn register_worker(&mut self, who: Identity, capacity: &Capacity) {
        self.insert_worker(who, capacity);
        self.remove_orphans_of(who);
        // The worker's operator may have repaired it.
        if let Some(failures) = self.state.incidents.failures.get_mut(&who) {
            failures.streaks.clear();
        }
    }

    /// Removes any worker with this identity, then adds an idle one unless it is invalid or over the limit. Returns the absence that ends.
    pub(super) fn insert_worker(&mut self, who: Identity, capacity: &Capacity) -> Option<AbsentWorker> {
        self.remove_worker(who);
        let state = &mut *self.state;
        let is_valid = (1..=CORES_MAX).contains(&capacity.cores)
            && capacity.speed.0 > 0
            && are_valid_tags(&capacity.tags, self.rules.worker_tags_max());
        if !is_valid || state.workers.len() >= self.rules.hub.workers as usize {
            self.outputs.push(Output::Unwelcome { worker: who });
            return None;
        }
        let is_barred = state.book.standing(who).blacklisted;
        state.workers.insert(who, Worker::new(capacity.clone(), state.now, is_barred));
        if state.workers.len() == 1 {
            self.restart_orphan_waits();
        }
        self.available_workers.insert(who);
        self.mark_tasks_for_review(who);
        self.outputs.push(Output::Joined { worker: who });
        self.notify_worker_joined(who);
        let absence = self.state.incidents.end_absence(who);
        self.recheck_tasks_needing(who);
        self.resume_tasks_with_data();
        if absence.as_ref().is_some_and(|absence| absence.capacity.tags != capacity.tags) {
            // Tasks may have waited for a program that it no longer offers.
            self.mark_queue_for_review();
        }
        absence
    }

    pub(in crate::hub) fn remove_worker(&mut self, who: Identity) {
        let copies =
            self.state.workers.worker(who).into_iter().flat_map(|worker| worker.copies.iter().copied());
        let is_own = |copy: &CopyId| self.state.copies.get(copy).is_some_and(|it| it.worker == who);
        let exclusive: Vec<CopyId> =
            copies.filter(|copy| self.is_exclusive_run(*copy) && is_own(copy)).collect();
        let Some(worker) = self.state.workers.remove(who) else { return };
        exclusive.iter().for_each(|copy| self.await_orphaned_run(*copy));
        self.outputs.push(Output::Lost { worker: who });
        self.begin_absence(who, &worker);
        if self.rules.tracks_data() {
            self.state.catalogue.losses.record_lost_worker();
        }
        self.clear_worker_queue(who, &worker.line);
        for copy in worker.copies {
            self.record_lost_copy(copy);
            let Some(assignment) = self.state.copies.get_mut(&copy) else { continue };
            if assignment.worker != who {
                self.revoke_spanning_copy(copy);
            } else if assignment.slot == CopyState::Revoked && exclusive.contains(&copy) {
                // The hub must still learn when this run ends.
                assignment.slot = CopyState::Gone;
                self.free_lent_cores(copy);
            } else if assignment.right.is_some() || assignment.slot == CopyState::Revoked {
                self.remove_copy(copy);
            } else {
                self.free_lent_cores(copy);
                self.expire_lease(copy, CopyState::Gone);
            }
        }
        self.recheck_tasks_needing(who);
        // A batch policy may have had plans for this worker.
        self.needs_queue_pass |= self.has_batch_policy();
        self.mark_queue_for_review();
        self.notify_worker_lost(who);
    }

    /// Removes those of the reported copies that the hub has given up, and frees their capacity.
    pub(in crate::hub) fn on_copies_dropped(&mut self, who: Identity, copies: &[CopyId]) {
        let dropped = self.state.dropped_copies(who, &OrderedSet::new());
        for copy in dropped.into_iter().filter(|copy| copies.contains(copy)) {
            self.record_lost_copy(copy);
            self.remove_copy(copy);
        }
    }

    /// Handles a new leader, whose node watches the workers: drops silence timeouts, fails the reference run, and restarts orphan waits.
    pub(in crate::hub) fn on_new_leader(&mut self) {
        let state = &mut *self.state;
        for (who, worker) in state.workers.iter() {
            state.alarms.remove(&(worker.listen_at, Alarm::Silence(who)));
        }
        if let Some(copy) = state.reference_run.as_ref().map(|run| run.copy) {
            self.on_reference_result(copy, &CopyOutcome::Failed);
        }
        self.restart_orphan_waits();
    }

    /// Handles the timeouts that are due, one for each unit of the budget. Returns whether all are done.
    pub(in crate::hub) fn fire_due_alarms(&mut self, tick: &mut TickProgress, budget: &mut usize) -> bool {
        loop {
            if tick.cascade.as_mut().is_some_and(|cascade| !self.continue_cascade(cascade, budget)) {
                return false;
            }
            tick.cascade = None;
            let due = self.state.alarms.first().copied().filter(|(at, _)| *at <= self.state.now);
            let Some((at, alarm)) = due else { break };
            let Some(rest) = budget.checked_sub(1) else { return false };
            *budget = rest;
            self.state.alarms.remove(&(at, alarm));
            tick.cascade = self.on_alarm(at, alarm, &mut tick.eligible_lanes);
        }
        if self.queue_policy == QueuePolicy::Districloud {
            self.fail_stale_tasks(&mut tick.eligible_lanes);
        }
        true
    }

    /// Removes the earliest timeouts while they are obsolete, because each would cost an entry of the log. Later obsolete timeouts stay
    /// until they are the earliest, so nothing has to remember their times.
    pub(in crate::hub) fn prune_earliest_alarms(&mut self) {
        // DistriCloud makes a pass at each timeout.
        if !self.rules.prunes_alarms() || self.queue_policy == QueuePolicy::Districloud {
            return;
        }
        let state = &mut *self.state;
        for _ in 0..PRUNED_ALARMS_MAX {
            let Some(first) = state.alarms.first().copied().filter(|(_, alarm)| state.is_obsolete(*alarm))
            else {
                return;
            };
            state.alarms.remove(&first);
        }
    }

    /// Removes obsolete timeouts that are due after one that is still needed. With a long `patience`, they would pile up for weeks.
    pub(in crate::hub) fn sweep_obsolete_alarms(&mut self) {
        let state = &mut *self.state;
        let expected_max = ALARMS_PER_TASK_OR_COPY * (state.open as usize + state.copies.len())
            + state.workers.len()
            + ALARMS_PER_SWEEP;
        // DistriCloud makes a pass at each timeout, unless that is too far ahead to matter.
        let needs_all = self.queue_policy == QueuePolicy::Districloud && self.rules.hub.patience <= TIME_MAX;
        if state.alarms.len() <= expected_max || !self.rules.tracks_incidents() || needs_all {
            return;
        }
        let from = state.incidents.swept_to.unwrap_or((Time::ZERO, Alarm::FIRST));
        let examined: Vec<(Time, Alarm)> =
            state.alarms.range(from..).take(ALARMS_PER_SWEEP).copied().collect();
        state.incidents.swept_to = examined.get(ALARMS_PER_SWEEP - 1).copied();
        for (at, alarm) in examined {
            if state.is_obsolete(alarm) {
                state.alarms.remove(&(at, alarm));
            }
        }
    }

    fn on_alarm(&mut self, at: Time, alarm: Alarm, cache: &mut OrderedMap<LaneId, bool>) -> Option<Cascade> {
        let renewed =
            if let Alarm::Lease(copy) = alarm { self.state.ahead.renewed.get(&copy).copied() } else { None };
        if let Some(later) = self.slowed_timeout(alarm).max(renewed).filter(|later| *later > self.state.now) {
            self.state.alarms.insert((later, alarm));
            return None;
        }
        match alarm {
            Alarm::Lease(copy) => {
                if self.state.copies.get(&copy)?.slot == CopyState::Live {
                    if self.is_exclusive_run(copy) && self.rules.relies_on_permits() {
                        // Only its worker knows for how long it was suspended. That worker is registered, and enforces the time limit.
                        self.state.alarms.insert((self.state.now + ABSENCE_GRACE, alarm));
                        return None;
                    }
                    if self.is_exclusive_run(copy) {
                        // After an outage of the hub, the copy's result may only be late.
                        self.await_orphaned_run(copy);
                    }
                    self.expire_lease(copy, CopyState::Lapsed);
                }
            }
            Alarm::Straggler(copy) => self.add_speculative_copy(copy),
            Alarm::Silence(who) => self.on_silence_timeout(who, at),
            Alarm::Reconsider(id) => self.on_reconsider_alarm(id),
            Alarm::Wake => self.on_wake_alarm(),
            Alarm::Review(id) => return self.on_review_timeout(id),
            Alarm::Grace => self.mark_queue_for_review(),
            Alarm::Strays => self.on_orphan_timeout(at),
            Alarm::Trial(who) => self.on_quarantine_timeout(who),
            Alarm::Plan(id) => self.abandon_plan(id),
            Alarm::Rest(id) => {
                if self.state.tasks.get(&id)?.stage == TaskStage::Resting {
                    return self.on_backoff_timeout(id);
                }
            }
            Alarm::ReferenceRun(copy) => self.on_reference_result(copy, &CopyOutcome::Failed),
            Alarm::Patience(id, attempt) => return self.on_patience_timeout(id, attempt, cache),
        }
        None
    }

    fn add_speculative_copy(&mut self, copy: CopyId) {
        let Some(assignment) =
            self.state.copies.get(&copy).filter(|assignment| assignment.slot == CopyState::Live)
        else {
            return;
        };
        let id = assignment.task;
        if let Some(task) = self.state.tasks.get_mut(&id) {
            task.extra = task.extra.saturating_add(1);
            self.apply_verdict(id);
        }
    }

    /// Whether a registered worker could take a task if it were idle. `cache` has the result per sub-queue, for tasks that none has had.
    pub(in crate::hub) fn has_eligible_worker(
        &self,
        id: TaskId,
        cache: &mut OrderedMap<LaneId, bool>,
    ) -> bool {
        let state = &*self.state;
        let Some(task) = state.tasks.get(&id) else { return false };
        let is_new = task.votes.seats().next().is_none() && state.failures_of(id).is_empty();
        if let Some(known) = cache.get(&task.lane).filter(|_| is_new) {
            return *known;
        }
        let (needs, spans) = (&task.spec.needs, state.extras.spans(id));
        let (mut cores, mut has_unexcluded) = (0_u64, false);
        let mut workers = state.workers.iter();
        let found = workers.any(|(who, worker)| {
            let shared = if spans { 1 } else { needs.cores };
            if worker.could_provide_cores(needs, shared) && self.state.is_trusted(who, task.spec.trust) {
                cores += u64::from(worker.capacity.cores);
                has_unexcluded |= !self.state.is_excluded(who, id);
            }
            has_unexcluded && (!spans || cores >= u64::from(needs.cores))
        });
        if is_new {
            cache.insert(task.lane, found);
        }
        found
    }

    fn on_patience_timeout(
        &mut self,
        id: TaskId,
        attempt: u32,
        cache: &mut OrderedMap<LaneId, bool>,
    ) -> Option<Cascade> {
        let task = self.state.tasks.get_open(&id);
        let task = task.filter(|task| task.stage.is_ready() && task.attempt == attempt)?;
        // If all workers that could take the task have had it, those that were lost may have restarted since.
        let is_lost = task.has_lost && self.rules.retries_lost_tasks();
        if task.wanted == 0
            || task.live > 0
            || self.has_eligible_worker(id, cache)
            || self.spot_check_voters(id)
        {
            self.set_patience_timeout(id);
            // Workers that were refused this task, for example by their quota, may get it on another day.
            self.offer_task_again(id);
            None
        } else if let Some(until) = self.extended_patience_deadline(id) {
            self.state.alarms.insert((until, Alarm::Patience(id, attempt)));
            None
        } else if is_lost {
            self.end_lost_attempt(id, TaskFailure::Unclaimed)
        } else {
            self.fail_attempt(id, TaskFailure::Unclaimed)
        }
    }

    pub(in crate::hub) fn offer_task_again(&mut self, id: TaskId) {
        let Some(task) = self.state.tasks.get(&id) else { return };
        let place = (task.key, id);
        if self.state.queue.lane(task.lane).is_some_and(|lane| lane.queue.contains(&place)) {
            self.state.queue.set_blocked(task.lane, false);
            self.unassigned.insert(place);
        }
    }

    /// Fails the attempts of tasks that have had no eligible worker for too many passes: the second step of DistriCloud's pass.
    fn fail_stale_tasks(&mut self, cache: &mut OrderedMap<LaneId, bool>) {
        let queued: Vec<TaskId> = self.state.queue.window.queued().map(|(id, _)| id).collect();
        for id in queued {
            if !self.has_eligible_worker(id, cache)
                && self.state.queue.window.mark_stale(id) >= STALE_PASSES_MAX
            {
                let cascade = self.fail_attempt(id, TaskFailure::Unclaimed);
                self.run_cascade(cascade);
            }
        }
    }
}
