//! Scheduling of workflows: the order of their tasks, and the worker of each.
//!
//! The hub plans a submission with dependencies once, when it accepts it, for the workers that are registered then and around
//! the work that they have (see `workers.rs`). In a plan, a processor is a core. Data between workers takes its size divided by the
//! receiving worker's rate, and data between cores of one worker takes no time. Data are on their way to the planned worker as
//! soon as the task that makes them has ended.
//!
//! `heft`, `cpop` and `peft` choose a worker for each task, and the task waits for its turn there (see `plan_execution.rs`). `dynamic-list`
//! ranks the tasks, and each goes to the free worker where it ends first. Workflows that are too large for a plan are only ranked.

use std::sync::Arc;

use seedbed_contract::{Duration, choice};
use seedbed_sort::ColdSort;

use super::workers::SubmittedTasks;
use crate::dag::{Planner, Platform, Policy, TaskGraph};
use crate::hub::Transition;
use crate::hub::builtin::queue::QueuePolicy;
use crate::hub::custom::FinishedPlan;
use crate::hub::entry::{Spec, TaskId, UserId};
use crate::hub::state::Task;
use crate::trust::Identity;

/// The number of tasks and edges that one step plans for up to [`WORKERS_PER_STEP`] workers. Each takes about a microsecond in all.
const TASKS_AND_EDGES_PER_STEP: usize = 1024;
const WORKERS_PER_STEP: usize = 64;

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

#[derive(Clone, Debug)]
pub(in crate::hub) struct PendingPlan {
    pub(in crate::hub) first: TaskId,
    pub(in crate::hub) platform: Arc<Platform>,
    pub(in crate::hub) worker_ids: Vec<Identity>,
    progress: PlanProgress,
}

impl PendingPlan {
    pub(in crate::hub) fn step_budget(&self) -> usize {
        (TASKS_AND_EDGES_PER_STEP * WORKERS_PER_STEP).div_ceil(self.worker_ids.len().max(WORKERS_PER_STEP))
    }
}

#[derive(Clone, Debug)]
enum PlanProgress {
    NotBegun,
    BuiltIn(Planner),
    Custom(FinishedPlan),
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

impl Transition<'_> {
    /// Whether a policy chooses a worker for each task of a workflow in advance.
    pub(in crate::hub) fn makes_plans(&self) -> bool {
        self.has_custom_workflow() || self.rules.hub.dag.planner().is_some()
    }

    /// Begins to plan a newly accepted workflow, whose tasks have consecutive numbers from `first` on. Returns `None` if
    /// nothing is left to do.
    pub(in crate::hub) fn begin_plan(
        &mut self,
        user: UserId,
        first: TaskId,
        submitted: SubmittedTasks<'_>,
        graph: &TaskGraph,
    ) -> Option<Box<PendingPlan>> {
        let SubmittedTasks { tasks, profiles, .. } = submitted;
        let is_workflow = graph.edges().next().is_some()
            || profiles.iter().any(|profile| profile.in_workflow)
            || tasks.len() > 1 && self.plans_bags();
        if self.rules.hub.dag == DagPolicy::None && !self.has_custom_workflow() || !is_workflow {
            return None;
        }
        let workers = self.planning_workers(tasks);
        let obstacle = match self.makes_plans().then(|| self.build_platform(&workers, submitted, graph)) {
            Some(Ok(platform)) => {
                let mut worker_ids = workers.identities();
                worker_ids.truncate(platform.hosts().len());
                let platform = Arc::new(platform);
                return Some(Box::new(PendingPlan {
                    first,
                    platform,
                    worker_ids,
                    progress: PlanProgress::NotBegun,
                }));
            }
            Some(Err(obstacle)) => Some(obstacle),
            None => None,
        };
        let order = workers.tasks_by_upward_rank(graph);
        if let Some(obstacle) = obstacle {
            self.count_override(obstacle, tasks.len());
        }
        self.set_workflow_keys(user, first, tasks, &order);
        None
    }

    /// Plans some more tasks of a workflow. Returns whether the planning is over.
    pub(in crate::hub) fn continue_plan(
        &mut self,
        user: UserId,
        tasks: &[Spec],
        planning: &mut PendingPlan,
    ) -> bool {
        let platform = Arc::clone(&planning.platform);
        let instance = platform.instance();
        let budget = planning.step_budget();
        let bookings = match &mut planning.progress {
            PlanProgress::NotBegun => {
                let custom = self.custom_plan(planning);
                // This does not fail: `begin_plan` has checked the size.
                let built_in =
                    || self.rules.hub.dag.planner()?.planner(&instance).ok()?.map(PlanProgress::BuiltIn);
                let Some(progress) = custom.map(PlanProgress::Custom).or_else(built_in) else { return true };
                planning.progress = progress;
                None
            }
            PlanProgress::BuiltIn(planner) => planner.advance(&instance, budget),
            PlanProgress::Custom(plan) => plan.advance(),
        };
        let Some(bookings) = bookings else { return false };
        // The sort is stable, so a task that takes no time stays before those that depend on it.
        let mut order: Vec<usize> = instance.graph().order().collect();
        order.cold_sort_by_key(|task| bookings[*task].start);
        self.set_workflow_keys(user, planning.first, tasks, &order);
        self.install_plan(planning.first, instance.graph(), &order, &bookings, &planning.worker_ids);
        true
    }

    pub(in crate::hub) fn uses_dynamic_list(&self, task: &Task) -> bool {
        task.is_ranked && self.rules.hub.dag == DagPolicy::DynamicList && !self.has_custom_workflow()
    }

    /// Sets the keys of a workflow's tasks. The queue policy ranks the workflow like a single task, with its highest priority, its earliest
    /// deadline and all its work. Within the workflow, `order` decides. With `fair`, each task has its own tag, in this order.
    fn set_workflow_keys(&mut self, user: UserId, first: TaskId, tasks: &[Spec], order: &[usize]) {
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
                task.key = key.with_rank(nth as u32);
                task.is_ranked = true;
            }
        }
    }
}
