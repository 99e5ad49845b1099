//! Which task is next. The manual explains this kind of policy in `docs/policies/queue.md`.

use seedbed::contract::policy::{Context, Policy};
use seedbed::contract::{Metric, Time};
use seedbed::scenarios::run::Registry;
use seedbed_core_tasks::policy::{QueueKey, QueuePolicy, Task};
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[policy.params.queue]`.
    pub(crate) struct Params {
        /// The seconds of waiting that make up for one second of work. With 0, the order is that of arrival.
        weight: f64 = 5.0, in 0.0..=1e6;
    }
}

/// Prefers short tasks, but lets no long one starve.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    weight: f64,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { weight: params.weight }
    }

    fn metrics() -> Vec<Metric> {
        vec![Metric::samples("handicap_s", "s", "for how long later tasks may overtake a task")]
    }
}

impl QueuePolicy for MyPolicy {
    fn key(&mut self, task: &Task, cx: &mut Context<'_>) -> QueueKey {
        let handicap = self.weight * task.estimate.as_secs_f64();
        cx.sample("handicap_s", handicap);
        (task.submitted.since(Time::ZERO).as_secs_f64() + handicap).into()
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn QueuePolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::Duration;
    use seedbed::contract::policy::Bench;

    use super::*;

    #[test]
    fn a_short_task_overtakes_a_long_one_only_for_a_while() {
        let mut policy = MyPolicy::new(&Params::default());
        let mut bench = Bench::of::<MyPolicy>(0);
        let mut key = |submitted_s, estimate_s| {
            let mut task = Task::new(0);
            task.submitted = Time::ZERO + Duration::from_secs(submitted_s);
            task.estimate = Duration::from_secs(estimate_s);
            policy.key(&task, &mut bench.context())
        };
        let long = key(0, 10);
        assert!(key(1, 1) < long);
        assert!(key(100, 1) > long);
    }
}
