//! The faults that come and go at random. Each kind begins at once, and then each fault and each gap lasts up to two intervals.

use seedbed_contract::{Dice, Duration, Keys, Life, Time};
use seedbed_sim::Loss;
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::{Generator, Kind, Selector, When};
use seedbed_sim::network::Disturbance;

use super::{MaelstromPlan, WORKLOAD};
use crate::scenario::Nemesis;

/// The first fault comes after the nodes have started, and have had `LATENCIES_OF_START` latencies to greet each other.
const START: Duration = Duration::from_millis(1);
const LATENCIES_OF_START: u64 = 4;
/// Keeps these draws apart from those of clients and services.
const DRAWS: Life = Life(4);
/// In a smaller ring, each node would see all others.
const RING_MIN: usize = 4;

pub(crate) fn faults(plan: &MaelstromPlan, keys: &Keys, duration: Duration) -> Vec<Generator> {
    let (spec, nodes) = (&plan.spec, plan.nodes);
    let first = START
        + spec.nemesis_delay.unwrap_or(Duration::ZERO)
        + plan.service_latency.mean() * LATENCIES_OF_START;
    let mut faults = Vec::new();
    for nemesis in Nemesis::ALL.iter().copied().filter(|nemesis| spec.nemesis.contains(nemesis)) {
        let dice = &mut Dice::new(keys, WORKLOAD, DRAWS, nemesis as u64);
        let (mut at, lengths) = (first, Duration::from_nanos(1)..spec.nemesis_interval * 2);
        while at < duration {
            let mut order: Vec<u32> = (0..nodes).collect();
            dice.shuffle(&mut order);
            let lasts = dice.within(lengths.clone());
            let generator = |kind| Generator {
                kind,
                when: When::At(vec![Time::ZERO + at]),
                lasts: Distribution::constant(lasts).ok(),
            };
            faults.extend(kinds(nemesis, &order, dice).into_iter().map(generator));
            at = at + lasts + dice.within(lengths.clone());
        }
    }
    faults
}

/// One occurrence, among nodes in a random order.
fn kinds(nemesis: Nemesis, order: &[u32], dice: &mut Dice<'_>) -> Vec<Kind> {
    let nodes = order.len();
    let first = |count: usize| named(order[..count.max(1)].iter().copied());
    let shape = dice.below(4) as usize;
    let victims = || first([1, (nodes - 1) / 2, nodes / 2 + 1, nodes][shape]);
    match nemesis {
        Nemesis::Kill => vec![Kind::Crash(victims(), Loss::Nothing)],
        Nemesis::Pause => vec![Kind::Pause(victims())],
        Nemesis::Partition if nodes == 1 => Vec::new(),
        Nemesis::Partition => match [1, (nodes - 1) / 3, nodes / 2].get(shape) {
            Some(isolated) => vec![Kind::Partition(vec![first(*isolated)])],
            None if nodes < RING_MIN => vec![Kind::Partition(vec![first(1)])],
            None => ring_of_majorities(order),
        },
    }
}

/// Each node reaches only its nearest nodes on a ring, which are a majority. No two nodes reach the same one.
pub(crate) fn ring_of_majorities(ring: &[u32]) -> Vec<Kind> {
    let reach = (ring.len() / 2).div_ceil(2);
    let cut = |(place, node): (usize, &u32)| {
        let far = ring
            .get(place + reach + 1..ring.len().min(place + ring.len() - reach))
            .filter(|far| !far.is_empty())?;
        Some(Kind::Links(Selector::Index(*node), named(far.iter().copied()), true, Disturbance::Cut))
    };
    ring.iter().enumerate().filter_map(cut).collect()
}

fn named(nodes: impl Iterator<Item = u32>) -> Selector {
    Selector::Union(nodes.map(Selector::Index).collect())
}
