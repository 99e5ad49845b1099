//! How two replicas find their differences. The manual explains this kind of policy in `docs/policies/reconcile.md`.

use seedbed::contract::policy::{Context, Policy};
use seedbed::scenarios::run::Registry;
use seedbed_core_documents::policy::{Offer, ReconcilePolicy, Turn};
use serde::{Deserialize, Serialize};

/// The generator of Knuth's MMIX turns an entry into a series of positions.
const MULTIPLIER: u64 = 6_364_136_223_846_793_005;
const INCREMENT: u64 = 1_442_695_040_888_963_407;

seedbed::settings! {
    /// The keys of `[policy.params.reconcile]`.
    pub(crate) struct Params {
        /// The size of the filter for each entry.
        bits: u32 = 8, in 1..=64;
        /// The bits that each entry sets.
        hashes: u32 = 5, in 1..=32;
    }
}

/// Each side sends a Bloom filter of its entries, and gives those that the other filter lacks.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    bits: usize,
    hashes: u32,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { bits: params.bits as usize, hashes: params.hashes }
    }
}

impl ReconcilePolicy for MyPolicy {
    fn reconcile(&mut self, turn: &Turn, _cx: &mut Context<'_>) -> Offer {
        let mut offer = Offer::default();
        if turn.number > 0 {
            offer.give.extend(turn.entries.iter().filter(|entry| !self.contains(&turn.message, *entry ^ turn.salt)));
            offer.is_last = true;
        }
        if !turn.is_last {
            offer.message = self.filter(turn);
        }
        offer
    }
}

impl MyPolicy {
    /// With the salt, the next session has other false positives.
    fn filter(&self, turn: &Turn) -> Vec<u8> {
        let mut bits = vec![0; turn.entries.len() * self.bits / 8 + 1];
        for entry in turn.entries.iter() {
            for position in self.positions(entry ^ turn.salt, bits.len()) {
                bits[position / 8] |= 1 << (position % 8);
            }
        }
        bits
    }

    fn contains(&self, bits: &[u8], key: u64) -> bool {
        self.positions(key, bits.len()).all(|position| bits[position / 8] >> (position % 8) & 1 == 1)
    }

    fn positions(&self, mut key: u64, size: usize) -> impl Iterator<Item = usize> {
        (0..self.hashes).map(move |_| {
            key = key.wrapping_mul(MULTIPLIER).wrapping_add(INCREMENT);
            (key >> 32) as usize % (size * 8)
        })
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn ReconcilePolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::policy::Bench;

    use super::*;

    #[test]
    fn a_side_gives_what_the_other_lacks() {
        let mut policy = MyPolicy::new(&Params::default());
        let mut bench = Bench::of::<MyPolicy>(0);
        let mut turn = Turn::default();
        turn.entries = [10, 20].into();
        turn.message = policy.reconcile(&turn, &mut bench.context()).message;
        turn.number = 1;
        turn.entries = [10, 20, 30].into();
        assert_eq!(policy.reconcile(&turn, &mut bench.context()).give, [30]);
    }
}
