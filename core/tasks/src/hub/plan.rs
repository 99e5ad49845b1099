//! Scheduling of workflows: the order of their tasks, and the worker of each.
//!
//! The hub plans a submission with dependencies once, when it accepts it, for the workers that are registered
//! then. In a plan, a processor is a core. Data between workers takes its size divided by the receiving
//! worker's rate, and data between cores of one worker takes no time. They are on their way to the planned worker as soon as
//! the task that makes them has ended. `heft`, `cpop` and `peft` choose a
//! worker for each task, and the task waits for its turn there (see `line.rs`). `dynamic-list` ranks the
//! tasks, and each goes to the worker with room where it ends first. Workflows that are too large for a plan
//! are only ranked.
//!
//! A plan ignores other work, and is not updated. It applies to a task until its worker is lost, blacklisted
//! or not trusted enough, or until `plan_times` its planned end. Then the node policy chooses a worker.

use std::cmp::Reverse;

use seedbed_contract::choice;
use seedbed_contract::settings::Rate;
use seedbed_contract::{Duration, Time};
use seedbed_sort::ColdSort;
use serde::{Deserialize, Serialize};

use super::Transition;
use super::custom::FinishedPlan;
use super::entry::{Spec, TaskId, UserId};
use super::profile::Profile;
use super::queue::QueuePolicy;
use super::state::{Alarm, Task};
use super::workers::Worker;
use crate::dag::{
    Costs, Execution, Instance, Link, Network, Planner, Policy, Schedule, Speed, TaskGraph, upward_ranks,
};
use crate::trust::{Fixed, Identity};

/// The maximum number of tasks in a workflow that is planned. A larger one is only ranked.
pub const PLANNED_TASKS_MAX: usize = 2_000;
/// The maximum number of edges in a workflow that is planned.
pub const PLANNED_EDGES_MAX: usize = 20_000;
/// The maximum number of cores in a plan: those of the fastest workers.
pub const PLANNED_CORES_MAX: usize = 64;

/// The tasks and edges that one step plans. Each takes about a microsecond for all cores.
pub(super) const PLANNED_AT_ONCE: usize = 1024;

choice! {
    /// The scheduling of workflows: the order of their tasks, and the workers for them.
    pub enum DagPolicy {
        /// The tasks of a workflow are treated like all others.
        None,
        /// Heterogeneous Earliest Finish Time.
        Heft,
        /// Critical Path on a Processor.
        Cpop,
        /// Predict Earliest Finish Time.
        Peft,
        /// The ready task with the highest upward rank goes to the worker with room where it ends first.
        DynamicList,
    }
}

/// The place of a task in the plan of its workflow.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Place {
    pub(super) worker: Identity,
    /// When the plan no longer applies to the task.
    pub(super) until: Time,
    /// The task that is planned before this one on the same core.
    pub(super) before: Option<TaskId>,
    /// The task that is planned after this one on the same core.
    pub(super) after: Option<TaskId>,
}

/// A workflow whose plan is not finished.
#[derive(Clone, Debug)]
pub(super) struct Planning {
    pub(super) first: TaskId,
    graph: TaskGraph,
    costs: Costs,
    /// The worker of each processor.
    owners: Vec<Identity>,
    progress: Progress,
}

/// How far the plan of a workflow has come.
#[derive(Clone, Debug)]
enum Progress {
    NotBegun,
    BuiltIn(Planner),
    Custom(FinishedPlan),
}

/// The workers for which a new workflow is planned.
struct Crowd<'a> {
    /// The workers, the fastest first.
    workers: Vec<(Identity, &'a Worker)>,
}

impl DagPolicy {
    /// The planner of this policy, if it chooses a worker for each task.
    const fn planner(self) -> Option<Policy> {
        match self {
            Self::None | Self::DynamicList => None,
            Self::Heft => Some(Policy::Heft),
            Self::Cpop => Some(Policy::Cpop),
            Self::Peft => Some(Policy::Peft),
        }
    }
}

impl Crowd<'_> {
    /// The worker of each core in the plan.
    fn cores(&self) -> Vec<(Identity, &Worker)> {
        let cores = self.workers.iter().flat_map(|it| std::iter::repeat_n(*it, it.1.capacity.cores as usize));
        cores.take(PLANNED_CORES_MAX).collect()
    }

    /// The costs of the tasks on these cores.
    fn costs(cores: &[(Identity, &Worker)], tasks: &[Spec], profiles: &[Profile]) -> Costs {
        let row = |(at, spec): (usize, &Spec)| {
            let takes = |(who, it): &(Identity, &Worker)| {
                let time = profiles.get(at).and_then(|profile| profile.time_on(*who));
                time.unwrap_or_else(|| it.takes(spec.work)) + it.receives(spec.input.0)
            };
            cores.iter().map(takes).collect()
        };
        let link = |from: Identity, (to, worker): &(Identity, &Worker)| match from == *to {
            true => Link::FREE,
            false => Link { latency: Duration::ZERO, bandwidth: worker.capacity.rate },
        };
        let links = cores.iter().map(|(from, _)| cores.iter().map(|to| link(*from, to)).collect());
        Costs {
            execution: Execution::Matrix(tasks.iter().enumerate().map(row).collect()),
            network: Network::Pairs(links.collect()),
        }
    }

    /// Two processors of average speed, with a link of average bandwidth: enough for ranks.
    fn means(&self) -> Costs {
        let mean = |of: &dyn Fn(&Worker) -> u64, otherwise: u64| {
            let sum: u128 = self.workers.iter().map(|(_, worker)| u128::from(of(worker))).sum();
            sum.checked_div(self.workers.len() as u128).map_or(otherwise, |mean| mean as u64)
        };
        let per_millionth = Fixed::ONE.0 / Speed::ONE.0;
        let speed = Speed((mean(&|it| it.capacity.speed.0, Fixed::ONE.0) / per_millionth).max(1));
        let bandwidth = Rate(mean(&|it| it.capacity.rate.0, Rate::MAX.0));
        let link = Link { latency: Duration::ZERO, bandwidth };
        Costs { execution: Execution::Speeds(vec![speed; 2]), network: Network::Uniform(link) }
    }
}

/// The tasks, the most urgent first. If their costs cannot be compared, each task follows those that it
/// depends on.
fn ranked(graph: &TaskGraph, crowd: &Crowd<'_>) -> Vec<usize> {
    let costs = crowd.means();
    let mut order: Vec<usize> = graph.order().collect();
    if let Ok(instance) = Instance::new(graph, &costs) {
        let ranks = upward_ranks(&instance);
        order.cold_sort_by_key(|task| (Reverse(ranks[*task]), *task));
    }
    order
}

impl Transition<'_> {
    /// Begins to plan a newly accepted workflow, whose tasks have consecutive numbers from `first` on. Returns `None` if
    /// nothing is left to do.
    pub(super) fn begin_plan(
        &mut self,
        user: UserId,
        first: TaskId,
        (tasks, profiles): (&[Spec], &[Profile]),
        graph: TaskGraph,
    ) -> Option<Box<Planning>> {
        let policy = self.rules.hub.dag;
        let is_workflow = graph.edges().next().is_some()
            || profiles.iter().any(|profile| profile.in_workflow)
            || tasks.len() > 1 && self.plans_bags();
        let is_custom = self.has_custom_workflow();
        if policy == DagPolicy::None && !is_custom || !is_workflow {
            return None;
        }
        let crowd = self.crowd(tasks);
        let cores = crowd.cores();
        let fits = tasks.len() <= PLANNED_TASKS_MAX && graph.edges().count() <= PLANNED_EDGES_MAX;
        let has_workers = !cores.is_empty();
        if (is_custom || policy.planner().is_some()) && fits && has_workers {
            let costs = Crowd::costs(&cores, tasks, profiles);
            if Instance::new(&graph, &costs).is_ok() {
                let owners = cores.into_iter().map(|(who, _)| who).collect();
                return Some(Box::new(Planning {
                    first,
                    graph,
                    costs,
                    owners,
                    progress: Progress::NotBegun,
                }));
            }
        }
        let order = ranked(&graph, &crowd);
        self.note_unplanned(has_workers);
        self.rank(user, first, tasks, &order);
        None
    }

    /// Plans some more tasks. Returns whether all have their places.
    pub(super) fn continue_plan(&mut self, user: UserId, tasks: &[Spec], planning: &mut Planning) -> bool {
        // Neither fails: `begin_plan` has checked the costs and the size.
        let Ok(instance) = Instance::new(&planning.graph, &planning.costs) else { return true };
        let schedule = match &mut planning.progress {
            Progress::NotBegun => {
                let custom = self.custom_plan(planning.first, &instance, &planning.owners);
                let built_in =
                    || self.rules.hub.dag.planner()?.planner(&instance).ok()?.map(Progress::BuiltIn);
                let Some(progress) = custom.map(Progress::Custom).or_else(built_in) else { return true };
                planning.progress = progress;
                None
            }
            Progress::BuiltIn(planner) => planner.advance(&instance, PLANNED_AT_ONCE),
            Progress::Custom(plan) => plan.advance(),
        };
        let Some(schedule) = schedule else { return false };
        self.adopt(user, tasks, planning, &schedule);
        true
    }

    /// Whether `dynamic-list` chooses the worker for this task.
    pub(super) fn is_listed(&self, task: &Task) -> bool {
        task.is_ranked && self.rules.hub.dag == DagPolicy::DynamicList && !self.has_custom_workflow()
    }

    /// Gives the tasks their keys and places.
    fn adopt(&mut self, user: UserId, tasks: &[Spec], planning: &Planning, schedule: &Schedule) {
        let Planning { first, ref graph, ref owners, .. } = *planning;
        let mut order: Vec<usize> = graph.order().collect();
        order.cold_sort_by_key(|task| schedule.places[*task].start);
        self.rank(user, first, tasks, &order);
        let mut last: Vec<Option<TaskId>> = vec![None; owners.len()];
        for at in order {
            let (id, place) = (TaskId(first.0 + at as u64), &schedule.places[at]);
            let before = last[place.processor as usize].replace(id);
            if let Some(before) = before.and_then(|before| self.state.tasks.get_mut(&before)?.place.as_mut())
            {
                before.after = Some(id);
            }
            let (worker, now) = (owners[place.processor as usize], self.state.now);
            let until = now + place.finish * u64::from(self.rules.hub.plan_times);
            if let Some(task) = self.state.tasks.get_mut(&id) {
                task.place = Some(Box::new(Place { worker, until, before, after: None }));
                self.state.planned.entry(worker).or_default().insert(id);
            }
        }
    }

    /// The workers that could take each of these tasks: those with the most free cores, as many as the hub
    /// compares for one task; if there are none, any.
    fn crowd(&self, tasks: &[Spec]) -> Crowd<'_> {
        let state = &*self.state;
        let mut shapes: Vec<_> = tasks.iter().map(|spec| (&spec.needs, spec.trust)).collect();
        shapes.cold_sort();
        shapes.dedup();
        let fits = |(who, worker): &(Identity, &Worker)| {
            shapes.iter().all(|(needs, trust)| worker.could_take(needs) && self.is_trusted(*who, *trust))
        };
        let most = self.rules.hub.candidates as usize;
        let mut workers: Vec<_> = state.workers.idlest().take(most).filter(fits).collect();
        if workers.is_empty() {
            workers = state.workers.iter().take(most).filter(fits).collect();
        }
        workers.cold_sort_by_key(|(who, worker)| (Reverse(worker.capacity.speed), *who));
        Crowd { workers }
    }

    /// Sets the keys of a workflow's tasks. The queue policy ranks the workflow like a single task, with its
    /// highest priority, its earliest deadline and all its work. Within the workflow, `order` decides. With
    /// `fair`, each task has its own tag, in this order.
    fn rank(&mut self, user: UserId, first: TaskId, tasks: &[Spec], order: &[usize]) {
        let Some(any) = tasks.first() else { return };
        let whole = Spec {
            priority: tasks.iter().map(|spec| spec.priority).max().unwrap_or_default(),
            deadline: tasks.iter().filter_map(|spec| spec.deadline).min(),
            work: tasks.iter().fold(Duration::ZERO, |sum, spec| sum + spec.work),
            ..any.clone()
        };
        let custom_key = self.custom_workflow_key(first, tasks.len(), &whole);
        let state = &mut *self.state;
        for (nth, at) in order.iter().enumerate() {
            let spec = &tasks[*at];
            let tag = match self.queue_policy {
                QueuePolicy::Fair => state.queue.shares.start(user, spec.cost()),
                _ => 0,
            };
            let key =
                custom_key.unwrap_or_else(|| self.queue_policy.key(&self.rules.hub, &whole, state.now, tag));
            if let Some(task) = state.tasks.get_mut(&TaskId(first.0 + *at as u64)) {
                task.key = key.then(nth as u32);
                task.is_ranked = true;
            }
        }
    }

    /// Removes a task from its plan. The tasks that are planned after it on the same core may then have their
    /// turn.
    pub(super) fn unplan(&mut self, id: TaskId) {
        let mut next = Some(id);
        while let Some(id) = next {
            let state = &mut *self.state;
            let Some(place) = state.tasks.get_mut(&id).and_then(|task| task.place.take()) else { return };
            if let Some(tasks) = state.planned.get_mut(&place.worker) {
                tasks.remove(&id);
                if tasks.is_empty() {
                    state.planned.remove(&place.worker);
                }
            }
            state.extras.arrivals.remove(&id);
            self.unbind(id, place.worker);
            self.requeue(id);
            if self.rules.decisions >= 4 && self.state.tasks.get(&id).is_some_and(|task| task.needs_workers) {
                // The task may have been queued for further copies, which this worker could not take until now.
                self.workers_with_room.insert(place.worker);
            }
            next = place.after.filter(|after| !self.take_turn(*after));
        }
    }

    /// Adds a ready task to the line of its planned worker, if the tasks before it on the same core have gone
    /// there. Returns false if its plan no longer applies.
    pub(super) fn take_turn(&mut self, id: TaskId) -> bool {
        let Some(task) = self.state.tasks.get(&id).filter(|task| task.stage.is_ready()) else { return true };
        let Some(place) = &task.place else { return true };
        let (who, is_planned) = (place.worker, |id| {
            let task = self.state.tasks.get(&id);
            task.is_some_and(|task| task.place.is_some())
        });
        let has_turn = !place.before.is_some_and(is_planned);
        let worker = self.state.workers.worker(who);
        let holds = place.until > self.state.now
            && worker.is_some_and(|worker| worker.could_take(&task.spec.needs))
            && self.is_trusted(who, task.spec.trust);
        if holds && has_turn {
            self.bind(id, who);
        }
        holds
    }

    /// Starts to follow the plan of a task that has become ready.
    pub(super) fn follow_plan(&mut self, id: TaskId) {
        let Some(place) = self.state.tasks.get(&id).and_then(|task| task.place.as_ref()) else { return };
        let until = place.until;
        if self.take_turn(id) {
            self.state.alarms.insert((until, Alarm::Plan(id)));
        } else {
            self.unplan(id);
        }
    }

    /// Removes all tasks from the plan of a worker that is lost or blacklisted.
    pub(super) fn unplan_all(&mut self, who: Identity) {
        for id in self.state.planned.get(&who).cloned().unwrap_or_default() {
            self.unplan(id);
        }
    }
}
