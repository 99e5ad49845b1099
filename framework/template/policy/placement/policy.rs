//! Where the copies of a chunk go. The manual explains this kind of policy in `docs/policies/placement.md`.

use seedbed::contract::policy::{Context, Policy};
use seedbed::contract::{Metric, NodeId};
use seedbed::scenarios::run::Registry;
use seedbed_core_files::policy::{Chunk, PlacementPolicy, Server};
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[policy.params.placement]`.
    pub(crate) struct Params {
        /// How many more nodes than copies are compared.
        spare: u32 = 2, in 0..=1000;
    }
}

/// Of the nodes that are nearest to a chunk by its hash, takes the emptiest. It ignores zones and weights.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    spare: usize,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { spare: params.spare as usize }
    }

    fn metrics() -> Vec<Metric> {
        vec![Metric::total("diverted", "", "chunks that avoid their nearest node")]
    }
}

impl PlacementPolicy for MyPolicy {
    fn place(
        &self,
        chunk: &Chunk,
        candidates: &[Server],
        _nodes: &[Server],
        cx: &mut Context<'_>,
    ) -> Vec<NodeId> {
        let mut near: Vec<&Server> = candidates.iter().collect();
        near.sort_by_key(|server| chunk.distance(server.id));
        near.truncate(chunk.copies + self.spare);
        let nearest = near[0].id;
        // Holders come first. Otherwise, each move would change the loads, and cause the next one.
        near.sort_by_key(|server| (!chunk.holders.contains(&server.id), server.used));
        let chosen: Vec<NodeId> = near[..chunk.copies].iter().map(|server| server.id).collect();
        if !chosen.contains(&nearest) {
            cx.add("diverted", 1.0);
        }
        chosen
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn PlacementPolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::policy::Bench;

    use super::*;

    #[test]
    fn a_full_node_gets_no_new_chunk_but_keeps_its_own() {
        let policy = MyPolicy::new(&Params::default());
        let mut bench = Bench::of::<MyPolicy>(0);
        let mut servers = [Server::new(NodeId(0)), Server::new(NodeId(1))];
        servers[0].used = 1_000_000;
        let mut chunk = Chunk::new(7, 1000, 1);
        assert_eq!(policy.place(&chunk, &servers, &servers, &mut bench.context()), [NodeId(1)]);
        chunk.holders = vec![NodeId(0)];
        assert_eq!(policy.place(&chunk, &servers, &servers, &mut bench.context()), [NodeId(0)]);
    }
}
