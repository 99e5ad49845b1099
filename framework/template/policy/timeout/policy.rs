//! How long a node of Raft waits before it campaigns. The manual explains this kind of policy in `docs/policies/timeout.md`.

use std::ops::Range;

use seedbed::contract::Duration;
use seedbed::contract::policy::{Context, Policy};
use seedbed::scenarios::run::Registry;
use seedbed_core_elections::policy::{ElectionTimer, TimeoutPolicy};
use serde::{Deserialize, Serialize};

/// Priorities: each node has its own slice of the range, so that the lowest one campaigns first.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy;

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = ();

    fn new((): &()) -> Self {
        Self
    }
}

impl TimeoutPolicy for MyPolicy {
    fn timeout(&mut self, timer: &ElectionTimer, _cx: &mut Context<'_>) -> Range<Duration> {
        // After a failed campaign, chance must break the tie.
        if timer.campaigns > 0 {
            return timer.timeout_min..timer.timeout_max;
        }
        let width = timer.timeout_max.saturating_sub(timer.timeout_min).as_nanos() / u64::from(timer.voters);
        let start = timer.timeout_min + Duration::from_nanos(width * u64::from(timer.me.0));
        start..start + Duration::from_nanos(width / 2)
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn TimeoutPolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::NodeId;
    use seedbed::contract::policy::Bench;

    use super::*;

    #[test]
    fn a_lower_node_campaigns_first() {
        let mut bench = Bench::of::<MyPolicy>(0);
        let mut timeout = |node| MyPolicy.timeout(&ElectionTimer::new(NodeId(node), 5), &mut bench.context());
        assert!(timeout(0).end < timeout(1).start);
    }
}
