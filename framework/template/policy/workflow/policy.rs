//! The plan of a workflow. The manual explains this kind of policy in `docs/policies/workflow.md`.

use seedbed::contract::Metric;
use seedbed::contract::policy::{Context, Policy};
use seedbed::scenarios::run::Registry;
use seedbed_core_tasks::policy::{Plan, Workflow, WorkflowPolicy};
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[policy.params.workflow]`.
    pub(crate) struct Params {
        /// Whether to begin with the task that finishes last (max-min), or with the one that finishes first (min-min).
        longest_first: bool = true;
    }
}

/// Finds the best core for each ready task, and places the task that finishes last there, or first.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    longest_first: bool,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { longest_first: params.longest_first }
    }

    fn metrics() -> Vec<Metric> {
        vec![Metric::samples("predicted_s", "s", "the makespan of each plan")]
    }
}

impl WorkflowPolicy for MyPolicy {
    fn plan(&mut self, workflow: &Workflow, cx: &mut Context<'_>) -> Plan {
        let mut plan = Plan::new(workflow);
        loop {
            let best_slots = plan.ready().into_iter().filter_map(|task| {
                let slots = (0..workflow.cores().len()).map(|core| plan.earliest(task, core));
                Some((task, slots.min_by_key(|slot| slot.finish)?))
            });
            let next = if self.longest_first {
                best_slots.max_by_key(|(_, slot)| slot.finish)
            } else {
                best_slots.min_by_key(|(_, slot)| slot.finish)
            };
            let Some((task, slot)) = next else { break };
            plan.place(task, slot.core);
        }
        cx.sample("predicted_s", plan.makespan().as_secs_f64());
        plan
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn WorkflowPolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::Duration;
    use seedbed::contract::policy::Bench;
    use seedbed_core_tasks::policy::{Task, Worker};

    use super::*;

    #[test]
    fn short_tasks_run_beside_a_long_one() {
        let mut policy = MyPolicy::new(&Params::default());
        let mut bench = Bench::of::<MyPolicy>(0);
        let mut long = Task::new(2);
        long.work = Duration::from_secs(2);
        let tasks = vec![Task::new(0), Task::new(1), long];
        let workflow = Workflow::new(tasks, Vec::new(), vec![Worker::new(1), Worker::new(2)]).unwrap();
        assert_eq!(policy.plan(&workflow, &mut bench.context()).makespan(), Duration::from_secs(2));
    }
}
