//! Short faults that end by themselves. Many of them in one run make elections overlap with each other and with restarts.

use std::ops::Range;

use proptest::prelude::*;
use seedbed_contract::NodeId;
use seedbed_sim::Loss;
use seedbed_sim::fault::{Action, Timed};
use seedbed_sim::network::Disturbance;

use crate::ground::{at, ms};

/// Disturbances are numbered from here on, so that a test can add its own.
const FIRST_NUMBER: u64 = 1_000;

#[derive(Clone, Debug)]
pub(crate) struct Trouble {
    kind: Kind,
    /// It wraps around.
    node: u32,
    from_ms: u64,
    lasts_ms: u64,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Crash(Loss),
    /// A crash so short that the node is back within the same election.
    Blink,
    Pause,
    FullDisk,
    /// The node and the following ones, N in all, are cut off from the rest.
    Partition(u32),
    /// The node and the next one are cut off from each other, and both still reach the rest.
    BrokenLink,
    /// The node hears the others, and they do not hear it.
    Mute,
    /// The others hear the node, and it does not hear them.
    Deaf,
    /// What the node sends arrives N milliseconds late, and therefore often in a later term.
    Late(u64),
}

/// Draws a number of troubles in the range `count`, which begin within `within_ms`.
pub(crate) fn troubles(count: Range<usize>, within_ms: u64) -> impl Strategy<Value = Vec<Trouble>> {
    let kind = prop_oneof![
        2 => prop::sample::select(vec![Loss::Unsynced, Loss::Torn, Loss::Nothing]).prop_map(Kind::Crash),
        4 => Just(Kind::Blink),
        1 => Just(Kind::Pause),
        1 => Just(Kind::FullDisk),
        4 => (1..=3_u32).prop_map(Kind::Partition),
        2 => Just(Kind::BrokenLink),
        1 => Just(Kind::Mute),
        1 => Just(Kind::Deaf),
        4 => (100..1_000_u64).prop_map(Kind::Late),
    ];
    let trouble = (kind, 0..60_u32, 0..within_ms, 50..800_u64)
        .prop_map(|(kind, node, from_ms, lasts_ms)| Trouble { kind, node, from_ms, lasts_ms });
    prop::collection::vec(trouble, count)
}

/// The faults that these troubles mean in a cluster of `nodes` nodes.
pub(crate) fn faults_of(troubles: &[Trouble], nodes: u32) -> Vec<Timed> {
    let mut faults = Vec::new();
    for (&Trouble { kind, node, from_ms, lasts_ms }, number) in troubles.iter().zip(FIRST_NUMBER..) {
        let ring: Vec<NodeId> = (node..node + nodes).map(|node| NodeId(node % nodes)).collect();
        let (node, (first, others)) = (ring[0], ring.split_at(1));
        let disturb = |from: &[NodeId], to: &[NodeId], how| Action::Disturb {
            number,
            from: from.to_vec(),
            to: to.to_vec(),
            how,
        };
        let cut = |from, to| disturb(from, to, Disturbance::Cut);
        let (begin, end) = match kind {
            Kind::Crash(loss) => (vec![Action::Crash { node, loss }], Action::Restart { node }),
            Kind::Blink => (vec![Action::Crash { node, loss: Loss::Unsynced }], Action::Restart { node }),
            Kind::Pause => (vec![Action::Pause { node }], Action::Resume { node }),
            Kind::FullDisk => {
                (vec![Action::DiskFull { node, full: true }], Action::DiskFull { node, full: false })
            }
            Kind::Partition(size) => {
                let (inside, outside) = ring.split_at(size.min(nodes / 2) as usize);
                (vec![cut(inside, outside), cut(outside, inside)], Action::Calm { number })
            }
            Kind::BrokenLink => {
                let next = &others[..others.len().min(1)];
                (vec![cut(first, next), cut(next, first)], Action::Calm { number })
            }
            Kind::Mute => (vec![cut(first, others)], Action::Calm { number }),
            Kind::Deaf => (vec![cut(others, first)], Action::Calm { number }),
            Kind::Late(by_ms) => {
                (vec![disturb(first, others, Disturbance::Delay(ms(by_ms)))], Action::Calm { number })
            }
        };
        let lasts_ms = if matches!(kind, Kind::Blink) { lasts_ms / 20 } else { lasts_ms };
        faults.extend(begin.into_iter().map(|action| at(from_ms, action)));
        faults.push(at(from_ms + lasts_ms, end));
    }
    faults
}
