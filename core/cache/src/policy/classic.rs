//! The classic policies that work for objects of any size, as baselines for the protocol `cache`.

use seedbed_contract::policy::{self, Context, Decision, Definition};
use serde::{Deserialize, Serialize};

use super::{EvictionPolicy, Item, Usage};
use crate::eviction::{OneQueue, Policy};

/// None of these policies looks at the next request for a key.
const UNKNOWN: u64 = u64::MAX;

macro_rules! classics {
    ($($policy:ident, $name:literal, $about:literal;)*) => {
        /// Adds the classic policies to a decision.
        pub(crate) fn with_classics(decision: Decision) -> Decision {
            decision$(.with_ready_made(Definition::of::<dyn EvictionPolicy, $policy>()))*
        }

        $(
            #[derive(Clone, Deserialize, Serialize)]
            pub(super) struct $policy(OneQueue);

            impl policy::Policy for $policy {
                const NAME: &'static str = $name;
                const ABOUT: &'static str = $about;
                type Params = ();

                fn new((): &()) -> Self {
                    Self(OneQueue::default())
                }
            }

            impl EvictionPolicy for $policy {
                fn hit(&mut self, item: &Item, _: &mut Context<'_>) {
                    self.0.hit(Policy::$policy, item.key, UNKNOWN);
                }

                fn evict(&mut self, _: &Item, _: &Usage, _: &mut Context<'_>) -> u64 {
                    self.0.evict(Policy::$policy).expect("a cache without room is not empty")
                }

                fn insert(&mut self, item: &Item, _: &mut Context<'_>) {
                    self.0.insert(Policy::$policy, item.key, UNKNOWN);
                }

                fn remove(&mut self, item: &Item, _: &mut Context<'_>) {
                    self.0.remove(item.key);
                }
            }
        )*
    };
}

classics! {
    Fifo, "fifo", "The oldest.";
    Lru, "lru", "The least recently used.";
    Clock, "clock", "The oldest; one that was used goes to the end of the queue instead.";
    Lfu, "lfu", "The least used since it came; of equals, the one that has had its count for longest.";
    Sieve, "sieve", "As `clock`, but objects keep their places, and a hand moves.";
}
