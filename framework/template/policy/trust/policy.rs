//! How many copies to compute, and which answer to accept. The manual explains this kind of policy in `docs/policies/trust.md`.

use seedbed::contract::Metric;
use seedbed::contract::policy::{Context, Policy};
use seedbed::scenarios::run::Registry;
use seedbed_core_tasks::policy::{Draw, Task, TrustPolicy, Verdict, Votes, Worker};
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[policy.params.trust]`.
    pub(crate) struct Params {
        /// The confirmed answers in a row after which a worker is trusted.
        probation: u32 = 5;
        /// One in this many tasks of a trusted worker is checked nevertheless.
        audit_one_in: u32 = 10, in 1..=1_000_000;
    }
}

/// Asks for two matching answers, unless the worker has passed its probation.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    probation: u32,
    audit_one_in: u64,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { probation: params.probation, audit_one_in: params.audit_one_in.into() }
    }

    fn metrics() -> Vec<Metric> {
        vec![Metric::total("audited", "", "tasks of trusted workers that were checked")]
    }
}

impl TrustPolicy for MyPolicy {
    fn draw(&mut self, _task: &Task, votes: &Votes, worker: &Worker, cx: &mut Context<'_>) -> Draw {
        if votes.replicas.is_some() {
            return Draw::Work;
        }
        if worker.streak < self.probation {
            return Draw::Replicate(2);
        }
        if cx.dice.chance(1, self.audit_one_in) {
            cx.add("audited", 1.0);
            return Draw::Replicate(2);
        }
        Draw::Work
    }

    fn verdict(&mut self, _task: &Task, votes: &Votes, _cx: &mut Context<'_>) -> Verdict {
        let needed = votes.replicas.unwrap_or(1);
        let Some(leading) = votes.answers.first() else { return Verdict::Need(needed) };
        match needed.saturating_sub(leading.workers.len() as u32) {
            0 => Verdict::accept(leading),
            missing => Verdict::Need(missing),
        }
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn TrustPolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::policy::Bench;
    use seedbed_core_tasks::policy::Answer;

    use super::*;

    #[test]
    fn the_answer_of_a_newcomer_needs_a_second_one() {
        let mut policy = MyPolicy::new(&Params::default());
        let mut bench = Bench::of::<MyPolicy>(0);
        let task = Task::new(0);
        let newcomer = Worker::new(1);
        assert_eq!(
            policy.draw(&task, &Votes::default(), &newcomer, &mut bench.context()),
            Draw::Replicate(2)
        );
        let mut votes = Votes::new(vec![Answer::new(vec![newcomer])]);
        votes.replicas = Some(2);
        assert_eq!(policy.verdict(&task, &votes, &mut bench.context()), Verdict::Need(1));
    }
}
