//! Assigns waiting tasks to workers that have free capacity. This is the default path:
//!
//! ```text
//! dispatch -> continue_dispatch -> place_task -> find_worker -> NodePolicy::choose -> assign_or_spot_check -> assign_copy
//! ```
//!
//! Batch policies, ordered queues, push binding and DistriCloud's window branch off it.

pub(super) mod in_order;
pub(super) mod multi_worker;
pub(super) mod overrides;
pub(super) mod search;
pub(super) mod send_ahead;
pub(super) mod tie_index;
pub(super) mod worker_indexes;
pub(super) mod worker_queue;

use std::mem;
use std::sync::Arc;

use seedbed_contract::Time;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::Bytes;

use super::Transition;
use super::builtin::node::NodePolicy;
use super::builtin::queue::{Key, Lane, LaneId, QueuePolicy};
use super::entry::{CopyId, Needs, TaskId};
use super::state::profile::WorkerCores;
use super::state::workers::Worker;
use super::state::{Alarm, Assignment, CopyState, Task};
use crate::trust::{Draw, Identity};
use overrides::Override;
use search::SearchResult;
use worker_queue::Binding;

/// The maximum number of consecutive tasks of a sub-queue that find no worker, usually because all candidates have had them. The rest of
/// the sub-queue then waits, so that each answer of a worker does not cause a scan of all tasks that it cannot take again.
const UNPLACED_TASKS_MAX: u32 = 256;
/// The maximum number of consecutive tasks that are skipped without the costly node policy, since version 6 of the decisions.
const SKIPPED_TASKS_MAX: u32 = 4_096;
/// The number of comparisons of workers by the node policy after which a step ends. They take about ten milliseconds.
const COMPARED_WORKERS_MAX: usize = 32_768;
/// The maximum number of refusals by workers after which the placement of a task stops.
const REFUSALS_MAX: usize = 64;
/// The maximum number of trust draws for one assignment. They repeat while they yield spot-checks that the hub cannot give.
const SPOT_CHECK_DRAWS_MAX: u32 = 64;
const NANOS_PER_DAY: u64 = 86_400_000_000_000;

/// The cores and memory that the hub reserves for a new copy: all that it needs, or none.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum CoreClaim {
    Needed,
    /// The worker has computed the copy already, or will fit it in between the tasks of its queue.
    None,
}

impl CoreClaim {
    pub(super) fn claimed_needs(self, needs: &Needs) -> Needs {
        match self {
            Self::Needed => needs.clone(),
            Self::None => Needs { cores: 0, ram: Bytes(0), ..needs.clone() },
        }
    }
}

#[derive(Default)]
struct QueueCursor {
    after: Option<(Key, TaskId)>,
    misses: u32,
    skips: u32,
}

impl QueueCursor {
    const fn has_given_up(&self) -> bool {
        self.misses >= UNPLACED_TASKS_MAX || self.skips >= SKIPPED_TASKS_MAX
    }
}

impl Transition<'_> {
    /// Assigns tasks until no free worker could take a queued task. Returns false if work may remain after `rounds` iterations.
    pub(super) fn dispatch(&mut self, rounds: usize) -> bool {
        self.apply_blacklistings();
        if self.rules.tracks_data() {
            self.check_for_lost_data();
            self.bind_offloaded_tasks();
        }
        if self.has_batch_policy() {
            self.dispatch_batch();
            return true;
        }
        if self.queue_policy == QueuePolicy::Districloud {
            self.advance_active_window();
        }
        if self.pause_for_registrations() {
            return true;
        }
        if self.dispatches_in_order || self.must_dispatch_in_order() {
            self.dispatch_in_order();
            return true;
        }
        self.continue_dispatch(rounds)
    }

    pub(super) fn continue_dispatch(&mut self, rounds: usize) -> bool {
        // With push binding, a free worker would get all tasks if it were asked first.
        let is_push = self.rules.hub.binding == Binding::Push;
        for _ in 0..rounds {
            if self.compared_workers > COMPARED_WORKERS_MAX {
                return false;
            }
            if self.needs_new_keys() && !self.unassigned.is_empty() {
                self.renew_keys();
            }
            if (is_push || self.available_workers.is_empty())
                && let Some((_, id)) = self.unassigned.pop_first()
            {
                let lane = self.state.tasks.get(&id).and_then(|task| self.state.queue.lane(task.lane));
                if lane.is_some_and(|lane| !lane.is_blocked) {
                    self.place_task(id, None);
                }
            } else if self.available_workers.is_empty() {
                return true;
            } else {
                let available_workers = mem::take(&mut self.available_workers);
                self.assign_queued_tasks(&available_workers);
            }
        }
        false
    }

    /// Moves tasks out of and into the window of active tasks: the first and third step of DistriCloud's pass.
    fn advance_active_window(&mut self) {
        let state = &mut *self.state;
        let pass = state.queue.window.rotate(state.now, self.rules.hub.active);
        if let Some((id, task)) = pass.out.and_then(|id| Some((id, state.tasks.get(&id)?))) {
            state.queue.remove(task.lane, task.key, id);
        }
        for id in pass.into {
            if let Some(task) = state.tasks.get(&id).filter(|task| task.needs_workers) {
                state.queue.push(task.lane, task.key, id);
                self.unassigned.insert((task.key, id));
            }
        }
    }

    /// Assigns queued and bound tasks, in order, to workers that may have free capacity.
    fn assign_queued_tasks(&mut self, available_workers: &OrderedSet<Identity>) {
        let mut cursors: OrderedMap<LaneId, QueueCursor> = OrderedMap::new();
        let is_push = self.rules.hub.binding == Binding::Push;
        loop {
            if self.needs_new_keys() {
                self.renew_keys();
                cursors.clear();
            }
            let (queued, bound) = (
                self.next_fitting_task(available_workers, &cursors),
                self.next_bound_task(available_workers),
            );
            let next = queued.map(|(_, next)| next).into_iter().chain(bound.map(|(next, _)| next)).min();
            if next.is_some_and(|next| self.place_new_task(next, available_workers)) {
                if self.compared_workers > COMPARED_WORKERS_MAX {
                    return self.available_workers.extend(available_workers.iter().copied());
                }
                continue;
            }
            let goes_first = |(place, _): &((Key, TaskId), Identity)| {
                is_push || queued.is_none_or(|(_, next)| *place < next)
            };
            if let Some(((_, id), who)) = bound.filter(goes_first) {
                self.start_bound_task(id, who);
                continue;
            }
            let Some((lane, next)) = queued else { break };
            let (_, task) = next;
            // Other free workers cannot take this task, unless its policy has let it wait although they could.
            let may_choose_all = self.rules.considers_all_workers() && self.is_delayed_by_policy(task);
            let among = if may_choose_all { None } else { Some(available_workers) };
            let placed = self.place_task(task, among);
            let cursor = cursors.entry(lane).or_default();
            cursor.after = Some(next);
            cursor.misses = if placed { 0 } else { cursor.misses + 1 };
            if placed {
                cursor.skips = 0;
            } else {
                self.skip_tried_ids(lane, available_workers, cursor);
            }
        }
        // These sub-queues fit a free worker, but only new tasks can use it.
        let open =
            self.state.queue.queued_lanes().filter(|(_, lane)| self.any_worker_fits(available_workers, lane));
        for id in open.map(|(id, _)| id).collect::<Vec<_>>() {
            self.state.queue.set_blocked(id, false);
            let given_up_at = cursors.get(&id).filter(|cursor| cursor.has_given_up()).and_then(|it| it.after);
            let lane = self.state.queue.lane(id);
            if given_up_at.zip(lane).is_some_and(|(at, lane)| lane.queue.after(at).next().is_some()) {
                self.count_override(Override::CutShort, 1);
            }
        }
    }

    /// Offers the first new task to all workers, if it comes no later than `next` or the binding is push. Returns false if there is no such
    /// task, and always before version 6 of the decisions.
    fn place_new_task(&mut self, next: (Key, TaskId), available_workers: &OrderedSet<Identity>) -> bool {
        let is_push = self.rules.hub.binding == Binding::Push;
        if !self.rules.considers_all_workers()
            || !self.unassigned.first().is_some_and(|new| is_push || *new <= next)
        {
            return false;
        }
        let Some((_, id)) = self.unassigned.pop_first() else { return false };
        let lane = self.state.tasks.get(&id).and_then(|task| self.state.queue.lane(task.lane));
        if lane.is_some_and(|lane| !lane.is_blocked || self.any_worker_fits(available_workers, lane)) {
            self.place_task(id, None);
        }
        true
    }

    /// The first queued task after the cursors that one of these workers fits, with its sub-queue.
    fn next_fitting_task(
        &self,
        available_workers: &OrderedSet<Identity>,
        cursors: &OrderedMap<LaneId, QueueCursor>,
    ) -> Option<(LaneId, (Key, TaskId))> {
        let idle = |who: &Identity| self.state.workers.worker(*who).is_some_and(|it| it.free_cores > 0);
        if self.rules.hub.binding == Binding::Late && !available_workers.iter().any(idle) {
            return None;
        }
        let nexts = self.state.queue.queued_lanes().filter_map(|(id, lane)| {
            let next = match cursors.get(&id) {
                Some(cursor) if cursor.has_given_up() => None,
                Some(QueueCursor { after: Some(after), .. }) => lane.queue.after(*after).next(),
                _ => lane.queue.first(),
            }?;
            self.any_worker_fits(available_workers, lane).then_some((*next, id))
        });
        nexts.min().map(|(next, lane)| (lane, next))
    }

    /// Moves the cursor past tasks that every available worker that fits has already had. That is cheaper than asking the node policy.
    /// Before version 6 of the decisions, it skips nothing under policies that draw random numbers.
    fn skip_tried_ids(&self, id: LaneId, available_workers: &OrderedSet<Identity>, cursor: &mut QueueCursor) {
        let is_early = !self.rules.considers_all_workers();
        let is_drawn = is_early && matches!(self.node_policy, NodePolicy::Random | NodePolicy::PowerOfD);
        let Some(lane) = self.state.queue.lane(id).filter(|_| !is_drawn) else { return };
        let open = available_workers.iter().filter(|who| self.worker_fits(**who, lane));
        let tried: Option<Vec<&OrderedSet<TaskId>>> = open.map(|who| self.state.seats.get(who)).collect();
        let (Some(tried), Some(after)) = (tried.filter(|tried| !tried.is_empty()), cursor.after) else {
            return;
        };
        for next in lane.queue.after(after) {
            if cursor.has_given_up() || !tried.iter().all(|tasks| tasks.contains(&next.1)) {
                return;
            }
            cursor.after = Some(*next);
            if is_early {
                cursor.misses += 1;
            } else {
                cursor.skips += 1;
            }
        }
    }

    fn any_worker_fits(&self, available_workers: &OrderedSet<Identity>, lane: &Lane) -> bool {
        available_workers.iter().any(|who| self.worker_fits(*who, lane))
    }

    /// Whether a worker has the capacity and the trust to be chosen for the tasks of this sub-queue.
    fn worker_fits(&self, who: Identity, lane: &Lane) -> bool {
        let worker = self.state.workers.worker(who);
        worker.is_some_and(|worker| self.worker_accepts(worker, &lane.shape.needs))
            && self.state.is_trusted(who, lane.shape.trust)
    }

    /// Whether a worker may be chosen for these needs: under late binding it must fit them now, under push if it were idle.
    pub(super) fn worker_accepts(&self, worker: &Worker, needs: &Needs) -> bool {
        match self.binding {
            Binding::Late => worker.has_capacity_for(needs),
            Binding::Push => worker.could_take(needs),
        }
    }

    /// Assigns a task to workers until it needs no more or none is left. `among` restricts the choice. Returns true if any worker got it.
    pub(super) fn place_task(&mut self, id: TaskId, among: Option<&OrderedSet<Identity>>) -> bool {
        if self.binds_early(id) { self.place_for_upload(id, None) } else { self.place_by_binding(id, among) }
    }

    /// Places a task with push binding although the hub binds late, because its input must be uploaded to a known worker first.
    pub(super) fn place_for_upload(&mut self, id: TaskId, among: Option<&OrderedSet<Identity>>) -> bool {
        self.binding = Binding::Push;
        let is_placed = self.place_by_binding(id, among);
        self.binding = self.rules.hub.binding;
        is_placed
    }

    fn place_by_binding(&mut self, id: TaskId, among: Option<&OrderedSet<Identity>>) -> bool {
        let (mut refusals, mut placed) = (0, false);
        while self.awaits_worker(id) {
            let who = match self.find_worker(id, among) {
                SearchResult::Worker(who) => who,
                SearchResult::Nobody => break,
                SearchResult::NoCapacity => {
                    self.state.queue.set_blocked(self.state.tasks[&id].lane, true);
                    break;
                }
            };
            let is_taken = match self.binding {
                Binding::Late => self.assign_or_spot_check(id, who),
                Binding::Push => self.bind_to_worker(id, who),
            };
            match is_taken {
                true => {
                    self.state.workers.last = Some(who);
                    placed = true;
                }
                false if refusals >= REFUSALS_MAX => {
                    self.count_override(Override::CutShort, 1);
                    break;
                }
                false => {
                    refusals += 1;
                    self.refused_pairs.insert((id, who));
                }
            }
        }
        placed
    }

    /// The estimated amount of data that a worker must still receive for a task. If it is planned for that worker, each dependency has
    /// sent its data when it ended.
    fn bytes_to_send(&self, id: TaskId, task: &Task, who: Identity) -> u64 {
        let state = &*self.state;
        if !self.rules.prefetches_data() || task.place.as_ref().is_none_or(|place| place.worker != who) {
            return state.missing_bytes(id, task, who, self.rules);
        }
        let arrival = state.extras.arrivals.get(&id).copied().unwrap_or_default();
        let rest =
            state.workers.worker(who).map_or(0, |it| it.capacity.bytes_received_in(arrival.since(state.now)));
        state.own_io_bytes(id, task, who, self.rules).saturating_add(rest)
    }

    /// Gives a worker a task, or a spot-check in its place. Returns false if it gets neither.
    pub(super) fn assign_or_spot_check(&mut self, id: TaskId, who: Identity) -> bool {
        self.assign_with_claim(id, who, CoreClaim::Needed)
    }

    fn assign_with_claim(&mut self, id: TaskId, who: Identity, claim: CoreClaim) -> bool {
        for _ in 0..SPOT_CHECK_DRAWS_MAX {
            let Some(draw) = self.draw_assignment_kind(id, who) else { return false };
            match draw {
                Draw::Refused(_) => {
                    // A quota is renewed each day, so the next offer cannot wait for a longer `patience`.
                    if self.rules.hub.patience.as_nanos() > NANOS_PER_DAY {
                        self.schedule_review(id);
                    }
                    return false;
                }
                Draw::SpotCheck => {
                    self.start_reference_run(id);
                    if self.state.ahead.contains(id, who) {
                        // The worker has already been sent the task, so the spot-check comes after it.
                        self.assign_spot_check(who, CoreClaim::None);
                    } else if self.assign_spot_check(who, CoreClaim::Needed) {
                        return true;
                    }
                }
                Draw::Work => {
                    self.assign_copy(id, who, claim);
                    return true;
                }
            }
        }
        false
    }

    fn draw_assignment_kind(&mut self, id: TaskId, who: Identity) -> Option<Draw> {
        let day = self.state.now.0 / NANOS_PER_DAY;
        self.custom_draw_kind(id, who, day).or_else(|| {
            let task = self.state.tasks.get_mut(&id)?;
            let policy = self.rules.trust_policy(task.spec.validation);
            Some(policy.draw(&mut self.state.book, &mut task.votes, who, day, &mut self.dice))
        })
    }

    fn assign_copy(&mut self, id: TaskId, who: Identity, claim: CoreClaim) {
        let is_planned = |task: &Task| task.place.as_ref().is_some_and(|place| place.worker == who);
        let data = self.state.tasks.get(&id).map_or(0, |task| self.bytes_to_send(id, task, who));
        let work = self.work_until_slowest_part_ends(id, who);
        let parts = mem::take(&mut self.spanned_cores);
        let state = &mut *self.state;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        let (attempt, mut needs) = (task.attempt, claim.claimed_needs(&task.spec.needs));
        if let Some((_, cores)) = parts.first() {
            needs.cores = *cores;
        }
        let bytes = data.saturating_add(task.spec.output.0);
        let data = Bytes(data);
        debug_assert!(task.stage.is_ready(), "{id:?} is assigned in the stage {:?}", task.stage);
        debug_assert_eq!(task.pending_dependencies, 0, "{id:?} is assigned before its dependencies");
        task.live += 1;
        task.extra = task.extra.saturating_sub(1);
        state.seats.entry(who).or_default().insert(id);
        if self.queue_policy == QueuePolicy::Fair {
            state.queue.shares.advance(u128::try_from(task.key.policy_part()).unwrap_or_default());
        }
        let planned = is_planned(task);
        let call = Arc::clone(&task.spec.call);
        let assignment = Assignment {
            task: id,
            attempt,
            worker: who,
            needs,
            work,
            call,
            data,
            slot: CopyState::Live,
            right: None,
        };
        let copy = self.start_copy(assignment, bytes, parts);
        if let Some(task) = self.state.tasks.get_mut(&id) {
            task.copies.push(copy);
        }
        self.replace_orphaned_runs(id);
        self.unbind_from_worker(id, who);
        self.notify_assigned(id, who);
        self.apply_verdict(id);
        if planned {
            self.remove_from_plan(id);
        }
        self.quarantine_if_on_trial(who, id);
    }

    /// Sets the timeouts of a copy that transfers `bytes` bytes. Returns the end of its lease.
    pub(super) fn grant_lease(&mut self, copy: CopyId, assignment: &Assignment, bytes: u64) -> Time {
        let Assignment { worker, ref call, .. } = *assignment;
        let hub = &self.rules.hub;
        let state = &mut *self.state;
        let expected = state.expected_time(assignment, bytes);
        let length = self.rules.lease_length(expected * state.slowdown_max(worker), call);
        let lease = state.now + length;
        if let Some(custom) = &mut self.custom
            && assignment.right.is_none()
        {
            custom.record_lease(copy, lease, length);
        }
        state.alarms.insert((lease, Alarm::Lease(copy)));
        if state.slowdown_max(worker) > 1 {
            // The usual lease applies, too, but is postponed while the copy shares its cores.
            state.alarms.insert((state.now + self.rules.lease_length(expected, call), Alarm::Lease(copy)));
            state.timing.started.insert(copy, state.now);
        }
        // A second copy of a program would repeat its effects.
        if hub.stragglers > 0 && assignment.right.is_none() && !call.is_program() {
            let late = state.now + expected * u64::from(hub.stragglers);
            state.alarms.insert((late, Alarm::Straggler(copy)));
        }
        lease
    }

    /// Starts a copy at a worker with free capacity. If the copy spans several workers, `parts` are its cores on all of them.
    pub(super) fn start_copy(
        &mut self,
        assignment: Assignment,
        bytes: u64,
        parts: Vec<WorkerCores>,
    ) -> CopyId {
        if self.rules.reserves_under(self.queue_policy) {
            self.record_expected_end(&assignment, &parts);
        }
        let needs_start = self.rules.saves_timing() && (self.has_batch_policy() || self.makes_plans());
        let state = &mut *self.state;
        let worker = assignment.worker;
        let sent_ahead =
            if assignment.right.is_none() { state.ahead.remove(assignment.task, worker) } else { None };
        let copy = sent_ahead.unwrap_or_else(|| state.allocate_copy_id());
        if needs_start {
            state.timing.started.insert(copy, state.now);
        }
        for (lender, _) in parts.iter().skip(1) {
            self.recall_while(*lender, |_, _| true);
        }
        let lease = self.grant_lease(copy, &assignment, bytes);
        let state = &mut *self.state;
        let has_room = state.workers.reserve(worker, copy, &assignment.needs, assignment.work);
        debug_assert!(has_room, "{worker:?} was chosen without room");
        let others: Vec<WorkerCores> = parts.into_iter().skip(1).collect();
        for (who, cores) in &others {
            let needs = Needs { cores: *cores, ..assignment.needs.clone() };
            state.workers.reserve(*who, copy, &needs, assignment.work);
        }
        if !others.is_empty() {
            state.extras.parts.insert(copy, others);
        }
        self.outputs.push(assignment.assign_output(copy, lease));
        state.copies.insert(copy, Box::new(assignment));
        copy
    }
}
