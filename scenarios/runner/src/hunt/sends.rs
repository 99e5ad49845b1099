//! Crashes between two sends, so that a broadcast reaches only some of its receivers.

use seedbed_contract::{Dice, Duration, FaultKind};
use seedbed_sim::fault::Selector;

use super::branch::{disk_that_keeps_most, length};
use super::novelty::Sighting;
use super::search::SEEDS;
use super::swarm::{EVEN, Odds};
use super::{Case, Line};
use crate::run::trial::RiskKind;
use crate::scenario::{CrashSpec, DiskLoss, What};

const INSTANT: Duration = Duration::from_nanos(1);
/// Under crash-stop, any of the last messages are lost, and not just those from some place in the step on.
const LOSES_ANY: Odds = Odds { part: 1, of: 3 };

/// A crash that loses the messages of the node's last instant, except those to some nodes.
///
/// A `[[crash]]` cannot part messages that wait for the same sync. So a file has two faults for this: links that are cut for an
/// instant, and then the crash. They are one line, because the protocol may not tolerate the cut without the crash.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct LossyCrash {
    pub(super) node: u32,
    pub(super) at: Duration,
    pub(super) reached: Vec<u32>,
    pub(super) disk: DiskLoss,
    pub(super) lasts: Option<Duration>,
}

impl LossyCrash {
    /// The two faults.
    pub(super) fn parts(&self) -> [Line; 2] {
        let node = Selector::Index(self.node);
        let to = match &self.reached[..] {
            [] => Selector::All,
            [only] => Selector::Except(Selector::Index(*only).into()),
            some => {
                Selector::Except(Selector::Union(some.iter().copied().map(Selector::Index).collect()).into())
            }
        };
        let cut = What::Cut { from: node.clone().into(), to: to.into(), both: false };
        let crash = What::Crash { target: node.into(), disk: self.disk };
        [
            Line::Fault(cut.into(), self.at, Some(INSTANT)),
            Line::Fault(crash.into(), self.at + INSTANT, self.lasts),
        ]
    }

    /// Whether a fault that is written out from a run is one of the two.
    pub(super) fn has_part(&self, line: &Line) -> bool {
        let Line::Fault(what, at, _) = line else { return false };
        let node = Selector::Index(self.node);
        match &**what {
            What::Cut { from, .. } => from.value == node && *at == self.at,
            What::Crash { target, .. } => target.value == node && *at == self.at + INSTANT,
            _ => false,
        }
    }
}

/// The earlier run with a crash at the moment, which must be a danger between two sends.
pub(super) fn crash_between(dice: &mut Dice<'_>, earlier: &Case, moment: &Sighting) -> Case {
    let danger = moment.danger.expect("only dangers lie between two sends");
    let mut case = earlier.up_to(moment.at, EVEN.draw(dice));
    case.lines.push(Line::draw(moment.at + INSTANT, dice.below(SEEDS), case.has_seeded_nodes()));
    let known = case.lines.len();
    let node = moment.node.0;
    let at = moment.at;
    let disk = disk_that_keeps_most(&case);
    let lasts = Some(length(dice, FaultKind::Crash));
    let lossy = |bits: u64| {
        let nodes = 0..case.scenario.cluster.nodes.min(u64::BITS);
        let reached = nodes.filter(|other| *other != node && bits >> other & 1 == 1).collect();
        Line::LossyCrash(LossyCrash { node, at, reached, disk, lasts })
    };
    let crash = if case.is_crash_stop() && LOSES_ANY.draw(dice) {
        lossy(dice.below(u64::MAX))
    } else if danger.kind == RiskKind::FurtherRelease {
        lossy(danger.reached)
    } else {
        Line::Crash(CrashSpec {
            target: node.into(),
            at,
            step: danger.step,
            effects: danger.effects,
            disk,
            lasts,
        })
    };
    // The cut must not come without its crash, which the healing would cancel.
    if at + INSTANT < case.duration {
        case.lines.push(crash);
    }
    case.confine_crashes(dice, known);
    case
}
