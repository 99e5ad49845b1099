//! Calls a custom workflow policy.

use std::sync::Arc;

use seedbed_contract::policy::Call;

use crate::dag::Booking;
use crate::hub::planning::plan::PendingPlan;
use crate::hub::{TaskId, Transition};
use crate::policy::{Worker, Workflow};

/// The plan that a custom policy has returned. The hub adopts it after as many steps as a built-in planner takes, because the number of a
/// step decides its random draws.
#[derive(Clone, Debug)]
pub(in crate::hub) struct FinishedPlan {
    bookings: Vec<Booking>,
    steps_left: usize,
}

impl FinishedPlan {
    /// Counts one step. Returns the bookings in the last one.
    pub(in crate::hub) fn advance(&mut self) -> Option<Vec<Booking>> {
        self.steps_left = self.steps_left.saturating_sub(1);
        (self.steps_left == 0).then(|| std::mem::take(&mut self.bookings))
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn has_custom_workflow(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.workflow.is_some())
    }

    pub(in crate::hub) fn plans_bags(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.plans_bags)
    }

    /// Calls the custom workflow policy for a plan. `None` if there is no such policy.
    pub(in crate::hub) fn custom_plan(&mut self, planning: &PendingPlan) -> Option<FinishedPlan> {
        let instance = self.custom.as_deref_mut()?.workflow.as_mut()?;
        let state = &*self.state;
        let count = planning.platform.instance().graph().len();
        let tasks = (planning.first.0..).take(count).map(|id| state.task_record(TaskId(id)));
        let workers: Vec<Worker> =
            planning.worker_ids.iter().map(|who| state.worker_record(*who, self.rules)).collect();
        let workflow = Workflow::of(Arc::clone(&planning.platform), tasks.collect::<Option<_>>()?, &workers);

        let call = Call::new("plan", state.now, &workflow);
        let plan = instance.call(call, &mut self.dice, |policy, cx| policy.plan(&workflow, cx));
        let bookings = plan.bookings(&workflow).unwrap_or_else(|why| instance.illegal(call, why));
        Some(FinishedPlan { bookings, steps_left: plan.steps(planning.step_budget()) })
    }
}
