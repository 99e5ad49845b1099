//! Random faults. As in swarm testing, each run leaves out half of the kinds or more.

use seedbed_contract::settings::Probability;
use seedbed_contract::{Dice, Duration};
use seedbed_sim::fault::Selector;

use super::{Case, Line};
use crate::scenario::{AddedFault, DiskLoss, MessageFate, MessageSpec, What};

/// The odds of a random choice: it is made in `part` of `of` cases.
#[derive(Clone, Copy)]
pub(super) struct Odds {
    pub(super) part: u64,
    pub(super) of: u64,
}

impl Odds {
    /// Draws whether the choice is made.
    pub(super) fn draw(self, dice: &mut Dice<'_>) -> bool {
        dice.chance(self.part, self.of)
    }
}

pub(super) fn pick<'a, T>(dice: &mut Dice<'_>, all: &'a [T]) -> Option<&'a T> {
    all.get(dice.below(all.len() as u64) as usize)
}

/// A number from 1 to `max`. All orders of magnitude are equally likely.
pub(super) fn spread(dice: &mut Dice<'_>, max: u64) -> u64 {
    let low = 1 << dice.below(u64::from(max.max(1).ilog2()) + 1);
    (low + dice.below(low)).min(max.max(1))
}

/// The faults of a fresh run.
pub(super) fn faults(dice: &mut Dice<'_>, case: &Case, roles: &[&str]) -> Vec<Line> {
    let mut lines = Vec::new();
    let (kinds, width) = (&case.scenario.hunt.faults, case.duration);
    // Some bugs need many faults of one or two kinds, and no others. Crashes are the most fruitful second kind.
    let is_dense = dice.chance(1, 2);
    let few = [pick(dice, kinds), dice.chance(1, 2).then_some(&AddedFault::Crash)];
    for kind in kinds {
        let count = match is_dense {
            true if few.contains(&Some(kind)) => (width.as_millis() / (100 * spread(dice, 7))).clamp(4, 150),
            false if dice.chance(1, 2) => spread(dice, 15),
            _ => 0,
        };
        let role = pick(dice, roles).filter(|_| dice.chance(1, 2));
        // Short, or about as long as the gaps between them.
        let is_short = dice.chance(if *kind == AddedFault::Crash { 3 } else { 1 }, 4);
        let scale =
            if is_short { spread(dice, 255) } else { width.as_millis() / (count + 1) * spread(dice, 7) };
        for _ in 0..count {
            let target = role.map_or_else(
                || Selector::Index(dice.below(case.scenario.cluster.nodes.into()) as u32),
                |role| Selector::One((*role).into()),
            );
            let (at, lasts) =
                (dice.within(Duration::ZERO..width), Duration::from_millis(1 + dice.below(2 * scale)));
            lines.extend(fault(dice, case, *kind, target, at, lasts));
        }
    }
    lines
}

/// One fault. A single node has no links that could fail.
pub(super) fn fault(
    dice: &mut Dice<'_>,
    case: &Case,
    kind: AddedFault,
    target: Selector,
    at: Duration,
    lasts: Duration,
) -> Option<Line> {
    let nodes = case.scenario.cluster.nodes;
    let node = if let Selector::Index(node) = target { node } else { dice.below(nodes.into()) as u32 };
    let peer = (node + 1 + dice.below(u64::from(nodes - 1)) as u32) % nodes;
    let to = if dice.chance(1, 2) { Selector::Index(peer) } else { Selector::All }.into();
    let (both, by) = (dice.chance(1, 2), Duration::from_millis(spread(dice, 2000)));
    let some = if nodes > 2 && dice.chance(1, 4) {
        Selector::Union(vec![target.clone(), Selector::Index(peer)])
    } else {
        target.clone()
    };
    let target = target.into();
    let what = match kind {
        AddedFault::Crash => What::Crash { target: some.into(), disk: DiskLoss::Unsynced },
        AddedFault::Pause => What::Pause { target },
        AddedFault::DiskStall => What::DiskStall { target: some.into() },
        AddedFault::DiskFull => What::DiskFull { target },
        AddedFault::ClockJump => {
            return Some(Line::Fault(What::ClockJump { target, by, back: both }.into(), at, None));
        }
        _ if nodes == 1 => return None,
        AddedFault::Partition => What::Partition { sides: vec![some.into()] },
        AddedFault::Cut => What::Cut { from: target, to, both },
        AddedFault::Lossy => {
            What::Lossy { from: target, to, both, loss: Probability::of(spread(dice, 63) as f64 / 100.0) }
        }
        AddedFault::Slow => What::Slow { from: target, to, both, by },
        AddedFault::Message if case.scenario.network.ordered => return None,
        AddedFault::Message => {
            let fate = *pick(dice, MessageFate::ALL)?;
            let by = if fate == MessageFate::Lose { Duration::ZERO } else { by };
            return Some(Line::Message(MessageSpec {
                from: node.into(),
                to: peer.into(),
                kind: None,
                nth: spread(dice, 255),
                fate,
                by,
            }));
        }
    };
    Some(Line::Fault(what.into(), at, Some(lasts)))
}
