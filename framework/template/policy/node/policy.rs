//! Which worker gets a task. The manual explains this kind of policy in `docs/policies/node.md`.

use seedbed::contract::Metric;
use seedbed::contract::policy::{Context, Policy};
use seedbed::scenarios::run::Registry;
use seedbed_core_tasks::policy::{Choice, NodePolicy, Task, Worker};
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[policy.params.node]`.
    pub(crate) struct Params {
        /// The number of workers that are compared.
        choices: u32 = 4, in 1..=1000;
    }
}

/// Of a few random workers, takes the one that would finish the task first.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    choices: usize,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { choices: params.choices as usize }
    }

    fn metrics() -> Vec<Metric> {
        vec![Metric::samples("predicted_s", "s", "the time until the chosen worker should be done")]
    }
}

impl NodePolicy for MyPolicy {
    fn choose(&mut self, _task: &Task, workers: &[Worker], cx: &mut Context<'_>) -> Choice {
        let mut drawn: Vec<&Worker> = workers.iter().collect();
        cx.dice.shuffle(&mut drawn);
        drawn.truncate(self.choices);
        let finish = |worker: &&Worker| worker.backlog + worker.run_time;
        let best = drawn.into_iter().min_by_key(finish).expect("the hub offers at least one worker");
        cx.sample("predicted_s", finish(&best).as_secs_f64());
        Choice::Worker(best.id)
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn NodePolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::Duration;
    use seedbed::contract::policy::Bench;

    use super::*;

    #[test]
    fn a_fast_worker_is_worth_a_short_wait() {
        let mut policy = MyPolicy::new(&Params::default());
        let mut bench = Bench::of::<MyPolicy>(0);
        let mut slow = Worker::new(1);
        slow.run_time = Duration::from_secs(4);
        let mut fast = Worker::new(2);
        fast.run_time = Duration::from_secs(1);
        fast.backlog = Duration::from_secs(2);
        let expected = Choice::Worker(fast.id);
        assert_eq!(policy.choose(&Task::new(0), &[slow, fast], &mut bench.context()), expected);
    }
}
