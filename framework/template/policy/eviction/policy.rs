//! What a cache admits and evicts. The manual explains this kind of policy in `docs/policies/eviction.md`.

use seedbed::contract::Metric;
use seedbed::contract::policy::{Context, Policy};
use seedbed::ordered::OrderedMap;
use seedbed::scenarios::run::Registry;
use seedbed_core_cache::policy::{EvictionPolicy, Item, Usage};
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[policy.params.eviction]`.
    pub(crate) struct Params {
        /// Whether a large object needs more requests to stay than a small one.
        by_size: bool = true;
    }
}

/// Evicts the object with the fewest requests per byte, and lets old requests fade (GreedyDual-Size-Frequency).
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    by_size: bool,
    /// The priority of the last victim. It rises, so that objects without new requests fall behind.
    floor: f64,
    stored: OrderedMap<u64, Stored>,
}

#[derive(Clone, Default, Deserialize, Serialize)]
struct Stored {
    requests: u32,
    priority: f64,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { by_size: params.by_size, floor: 0.0, stored: OrderedMap::new() }
    }

    fn metrics() -> Vec<Metric> {
        vec![Metric::total("never_hit", "", "evicted objects that had no hit")]
    }
}

impl EvictionPolicy for MyPolicy {
    fn insert(&mut self, item: &Item, cx: &mut Context<'_>) {
        self.hit(item, cx);
    }

    fn hit(&mut self, item: &Item, _cx: &mut Context<'_>) {
        let size = if self.by_size { item.size as f64 } else { 1.0 };
        let stored = self.stored.entry(item.key).or_default();
        stored.requests += 1;
        stored.priority = self.floor + f64::from(stored.requests) / size;
    }

    fn evict(&mut self, _item: &Item, _cache: &Usage, cx: &mut Context<'_>) -> u64 {
        let lowest =
            self.stored.iter().min_by(|(_, one), (_, other)| one.priority.total_cmp(&other.priority));
        let (&key, victim) = lowest.expect("only a cache with objects evicts");
        if victim.requests == 1 {
            cx.add("never_hit", 1.0);
        }
        self.floor = victim.priority;
        self.stored.remove(&key);
        key
    }

    fn remove(&mut self, item: &Item, _cx: &mut Context<'_>) {
        self.stored.remove(&item.key);
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn EvictionPolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::policy::Bench;

    use super::*;

    #[test]
    fn a_large_object_leaves_before_an_older_small_one() {
        let mut policy = MyPolicy::new(&Params::default());
        let mut bench = Bench::of::<MyPolicy>(0);
        policy.insert(&Item::new(1, 10), &mut bench.context());
        policy.insert(&Item::new(2, 90), &mut bench.context());
        assert_eq!(policy.evict(&Item::new(3, 10), &Usage::new(100), &mut bench.context()), 2);
    }
}
