//! Asks a custom workflow policy.

use seedbed_contract::policy::Call;

use crate::dag::{Instance, Schedule};
use crate::hub::plan::PLANNED_AT_ONCE;
use crate::hub::{TaskId, Transition};
use crate::policy::Workflow;
use crate::trust::Identity;

const WITHOUT_WORKERS: &str = "the workflow policy was not asked for a workflow that no registered worker could take: let the \
                               workload `start` after the workers have registered";
const TOO_LARGE: &str = "the workflow policy was not asked for a workflow that is too large for a plan: as for built-in \
                         policies, its tasks were only ranked";

/// The answer of a policy. The hub adopts it after as many steps as a built-in planner takes, because the number of a step
/// decides its random draws.
#[derive(Clone, Debug)]
pub(in crate::hub) struct FinishedPlan {
    schedule: Schedule,
    steps_left: usize,
}

impl FinishedPlan {
    /// Returns the schedule in the last step.
    pub(in crate::hub) fn advance(&mut self) -> Option<Schedule> {
        self.steps_left = self.steps_left.saturating_sub(1);
        (self.steps_left == 0).then(|| self.schedule.clone())
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn has_custom_workflow(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.workflow.is_some())
    }

    pub(in crate::hub) fn plans_bags(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.plans_bags)
    }

    /// The plan for the tasks from `first` on. `owners` has the worker of each core.
    pub(in crate::hub) fn custom_plan(
        &mut self,
        first: TaskId,
        costs: &Instance<'_>,
        owners: &[Identity],
    ) -> Option<FinishedPlan> {
        let custom = self.custom.as_deref_mut()?;
        let instance = custom.workflow.as_mut()?;
        let state = &*self.state;
        let tasks = (first.0..).take(costs.graph().len()).map(|id| state.task_record(TaskId(id)));
        let cores = owners.iter().map(|who| state.worker_record(*who));
        let workflow = Workflow::of(costs, tasks.collect::<Option<_>>()?, cores.collect());

        let call = Call::new("plan", state.now, &workflow);
        let plan = instance.call(call, &mut self.dice, |policy, cx| policy.plan(&workflow, cx));
        let schedule = plan.schedule(&workflow).unwrap_or_else(|why| instance.illegal(call, why));
        debug_assert_eq!(schedule.verify(costs), Ok(()), "a plan is feasible by construction");
        Some(FinishedPlan { schedule, steps_left: plan.steps(PLANNED_AT_ONCE) })
    }

    /// Notes that a workflow gets no plan.
    pub(in crate::hub) fn note_unplanned(&mut self, has_workers: bool) {
        if let Some(custom) = &mut self.custom
            && custom.workflow.is_some()
        {
            custom.usage.warnings.insert(if has_workers { TOO_LARGE } else { WITHOUT_WORKERS });
        }
    }
}
