//! The execution of a workflow's plan.
//!
//! The planned tasks of a worker start in the order of their planned starts, across all workflows. Only the first of them has its turn, and
//! waits in the worker's queue once it is ready. That order agrees with all dependencies, so no tasks wait for each other. Before version 6
//! of the decisions, each workflow had its own order for each core.
//!
//! A plan is not updated. It applies to a task until its worker is lost, blacklisted or not trusted enough, or until a second after
//! `plan_times` its planned end. Then the node policy chooses a worker. Plans ignore messages, so that deadline adds their round trips.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Duration, Time};
use serde::{Deserialize, Serialize};

use crate::dag::{Booking, TaskGraph};
use crate::hub::Transition;
use crate::hub::dispatch::overrides::Override;
use crate::hub::entry::TaskId;
use crate::hub::state::Alarm;
use crate::trust::Identity;

/// The time that is added to each plan's deadline, so that a short delay of the hub does not make short tasks count as late.
const PLAN_SLACK: Duration = Duration::from_secs(1);

/// The worker for which a task is planned, and how long that plan applies.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Placement {
    pub(in crate::hub) worker: Identity,
    /// The time from which the plan does not apply to the task any more.
    pub(in crate::hub) until: Time,
    /// The task that is planned before this one on the same core. Only plans before version 6 of the decisions set it.
    pub(in crate::hub) before: Option<TaskId>,
    /// The task that is planned after this one on the same core. Only plans before version 6 of the decisions set it.
    pub(in crate::hub) after: Option<TaskId>,
}

/// The planned start, length and worker of a task. Runs sort by their fields, in the order in which they must start.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(in crate::hub) struct PlannedRun {
    pub(in crate::hub) start: Time,
    /// A tie-breaker among tasks with the same start: a dependent task has the higher number.
    sequence: u64,
    pub(in crate::hub) task: TaskId,
    pub(in crate::hub) length: Duration,
    worker: Identity,
}

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct PlannedRuns {
    by_task: OrderedMap<TaskId, PlannedRun>,
    by_worker: OrderedMap<Identity, OrderedSet<PlannedRun>>,
}

impl PlannedRuns {
    pub(in crate::hub) fn is_planned_on(&self, task: TaskId, who: Identity) -> bool {
        self.by_task.get(&task).is_some_and(|turn| turn.worker == who)
    }

    pub(in crate::hub) fn on_worker(&self, who: Identity) -> impl Iterator<Item = &PlannedRun> {
        self.by_worker.get(&who).into_iter().flatten()
    }

    /// The tasks that are planned for a worker, in order. They begin with `first` if it is one of them.
    pub(in crate::hub) fn tasks_from(
        &self,
        first: Option<TaskId>,
        who: Identity,
    ) -> impl Iterator<Item = TaskId> {
        let given = first.and_then(|task| self.by_task.get(&task)).filter(|turn| turn.worker == who);
        let turns = self.by_worker.get(&who).zip(given.or_else(|| self.on_worker(who).next()));
        turns.into_iter().flat_map(|(turns, first)| turns.range(*first..)).map(|turn| turn.task)
    }

    pub(in crate::hub) fn worker_of(&self, task: TaskId) -> Option<Identity> {
        self.by_task.get(&task).map(|turn| turn.worker)
    }

    fn first_task(&self, who: Identity) -> Option<TaskId> {
        self.on_worker(who).next().map(|turn| turn.task)
    }

    fn insert(&mut self, turn: PlannedRun) {
        self.by_task.insert(turn.task, turn);
        self.by_worker.entry(turn.worker).or_default().insert(turn);
    }

    /// Removes the planned run of a task. Returns the task that has become the first of its worker, if any.
    fn remove(&mut self, task: TaskId) -> Option<TaskId> {
        let turn = self.by_task.remove(&task)?;
        let turns = self.by_worker.get_mut(&turn.worker)?;
        let was_first = turns.first() == Some(&turn);
        turns.remove(&turn);
        if turns.is_empty() {
            self.by_worker.remove(&turn.worker);
        }
        if was_first { self.first_task(turn.worker) } else { None }
    }
}

/// For each task, the length of the longest chain of tasks that ends with it: by dependencies, or by sharing a core.
fn steps_until_end(graph: &TaskGraph, order: &[usize], bookings: &[Booking]) -> Vec<u64> {
    let mut steps = vec![0; bookings.len()];
    let mut on_core: OrderedMap<(usize, usize), u64> = OrderedMap::new();
    for &task in order {
        let on_core = on_core.entry((bookings[task].worker, bookings[task].core)).or_default();
        let before = graph.predecessors(task).map(|(earlier, _)| steps[earlier]).fold(*on_core, u64::max);
        steps[task] = before + 1;
        *on_core = steps[task];
    }
    steps
}

impl Transition<'_> {
    /// Stores the plan for the tasks from `first` on. `order` has their indices by planned start, and `worker_ids` the plan's workers.
    pub(in crate::hub) fn install_plan(
        &mut self,
        first: TaskId,
        graph: &TaskGraph,
        order: &[usize],
        bookings: &[Booking],
        worker_ids: &[Identity],
    ) {
        let now = self.state.now;
        let grace = if self.rules.saves_timing() { PLAN_SLACK } else { Duration::ZERO };
        let mut last_on_core: OrderedMap<(usize, usize), TaskId> = OrderedMap::new();
        // At worst, the tasks of earlier plans come one after the other, and this workflow waits for their messages, too.
        let earlier_steps = self.state.timing.turns.by_task.len() as u64;
        let steps = steps_until_end(graph, order, bookings);
        for (nth, at) in order.iter().enumerate() {
            let id = TaskId(first.0 + *at as u64);
            let booking = bookings[*at];
            let worker = worker_ids[booking.worker];
            let mut before = None;
            if self.rules.saves_timing() {
                let length = booking.finish - booking.start;
                let sequence = first.0 + nth as u64;
                self.add_run(PlannedRun { start: now + booking.start, sequence, task: id, length, worker });
            } else {
                before = last_on_core.insert((booking.worker, booking.core), id);
            }
            if let Some(before) = before.and_then(|before| self.state.tasks.get_mut(&before)?.place.as_mut())
            {
                before.after = Some(id);
            }
            let end = booking.finish + self.rules.messages_per_step() * (earlier_steps + steps[*at]);
            let until = now + end * u64::from(self.rules.hub.plan_times) + grace;
            if self.rules.saves_timing() {
                // Even a task that never becomes ready must give up its turn, because other workflows wait behind it.
                self.state.alarms.insert((until, Alarm::Plan(id)));
            }
            if let Some(task) = self.state.tasks.get_mut(&id) {
                task.place = Some(Box::new(Placement { worker, until, before, after: None }));
                self.state.planned.entry(worker).or_default().insert(id);
            }
        }
    }

    fn add_run(&mut self, turn: PlannedRun) {
        let turns = &mut self.state.timing.turns;
        let displaced =
            turns.on_worker(turn.worker).next().filter(|first| turn < **first).map(|first| first.task);
        turns.insert(turn);
        // The worker would start these copies before the new task.
        self.recall_while(turn.worker, |state, id| {
            state.timing.turns.by_task.get(&id).is_some_and(|other| *other > turn)
        });
        // The new task fits into the time for which the displaced one waits, so that one must not block the worker's queue.
        if let Some(displaced) = displaced {
            self.unbind_from_worker(displaced, turn.worker);
            self.update_queue_entry(displaced);
        }
    }

    /// Removes a task from its plan, because it has gone to its worker or needs none. The next one may then have its turn.
    pub(in crate::hub) fn remove_from_plan(&mut self, id: TaskId) {
        let mut next = self.remove_placement(id);
        while let Some(id) = next.filter(|id| !self.try_bind_planned_task(*id)) {
            self.count_override(Override::LeftPlan, 1);
            next = self.remove_placement(id);
        }
    }

    /// Removes a task that still needs a worker from its plan, and counts that as an override.
    pub(in crate::hub) fn abandon_plan(&mut self, id: TaskId) {
        if self.state.tasks.get(&id).is_some_and(|task| task.place.is_some()) {
            self.count_override(Override::LeftPlan, 1);
            self.remove_from_plan(id);
        }
    }

    /// Removes a task's placement, and unbinds the task from its planned worker. Returns the task whose turn has come.
    fn remove_placement(&mut self, id: TaskId) -> Option<TaskId> {
        let state = &mut *self.state;
        let place = state.tasks.get_mut(&id)?.place.take()?;
        if let Some(tasks) = state.planned.get_mut(&place.worker) {
            tasks.remove(&id);
            if tasks.is_empty() {
                state.planned.remove(&place.worker);
            }
        }
        state.extras.arrivals.remove(&id);
        let next = state.timing.turns.remove(id).or(place.after);
        self.unbind_from_worker(id, place.worker);
        self.recall_copy(id, place.worker);
        self.update_queue_entry(id);
        if self.rules.may_reuse_worker_of_abandoned_plan()
            && self.state.tasks.get(&id).is_some_and(|task| task.needs_workers)
        {
            // The task may have been queued for further copies, which this worker could not take until now.
            self.available_workers.insert(place.worker);
        }
        next
    }

    /// Binds a ready task to its planned worker, if the tasks before it have gone there. Returns false if its plan has ceased to apply.
    fn try_bind_planned_task(&mut self, id: TaskId) -> bool {
        let state = &*self.state;
        let Some(task) = state.tasks.get(&id).filter(|task| task.stage.is_ready()) else { return true };
        let Some(place) = &task.place else { return true };
        let who = place.worker;
        let turns = &state.timing.turns;
        let is_planned = |id| state.tasks.get(&id).is_some_and(|task| task.place.is_some());
        let has_turn = match turns.is_planned_on(id, who) {
            true => turns.first_task(who) == Some(id),
            false => !place.before.is_some_and(is_planned),
        };
        let still_applies = place.until > state.now
            && state.workers.worker(who).is_some_and(|worker| worker.could_take(&task.spec.needs))
            && state.is_trusted(who, task.spec.trust);
        if still_applies && has_turn {
            self.bind_to_worker(id, who);
        }
        still_applies
    }

    pub(in crate::hub) fn follow_plan(&mut self, id: TaskId) {
        let Some(place) = self.state.tasks.get(&id).and_then(|task| task.place.as_ref()) else { return };
        let until = place.until;
        self.mark_for_send_ahead(place.worker);
        if self.try_bind_planned_task(id) {
            self.state.alarms.insert((until, Alarm::Plan(id)));
        } else {
            self.abandon_plan(id);
        }
    }

    /// Abandons the plans of all tasks that are planned for a lost, blacklisted or quarantined worker.
    pub(in crate::hub) fn abandon_plans_for(&mut self, who: Identity) {
        for id in self.state.planned.get(&who).cloned().unwrap_or_default() {
            self.abandon_plan(id);
        }
    }
}
