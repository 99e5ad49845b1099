//! Crashes between two sends, so that a broadcast reaches only some of its receivers.

use seedbed_contract::{Dice, Duration, FaultKind};
use seedbed_sim::fault::Selector;

use super::branch::{disk_that_keeps_most, length};
use super::novelty::Sighting;
use super::search::SEEDS;
use super::swarm::{EVEN, Odds};
use super::{Case, Line};
use crate::execution::trial::RiskKind;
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

    /// The crash whose parts are these two faults, as they are written out from a run of `nodes` nodes.
    fn of(cut: &Line, crash: &Line, nodes: u32) -> Option<Self> {
        let Line::Fault(cut, at, Some(INSTANT)) = cut else { return None };
        let Line::Fault(crash, crash_at, lasts) = crash else { return None };
        let What::Cut { from, to, both: false } = &**cut else { return None };
        let What::Crash { target, disk } = &**crash else { return None };
        let Selector::Index(node) = target.value else { return None };
        if from.value != target.value || *crash_at != *at + INSTANT {
            return None;
        }
        let is_cut_off = |other: u32| {
            to.has(&|part| match *part {
                Selector::Index(only) => only == other,
                Selector::Range(first, last) => (first..=last).contains(&other),
                _ => *part == Selector::All,
            })
        };
        let reached = (0..nodes).filter(|other| !is_cut_off(*other)).collect();
        Some(Self { node, at: *at, reached, disk: *disk, lasts: *lasts })
    }

    /// Makes one line of each pair of parts among faults that are in the order of their times.
    pub(super) fn join_parts(faults: &mut Vec<Line>, nodes: u32) {
        for cut in (0..faults.len()).rev() {
            let Line::Fault(_, at, Some(INSTANT)) = faults[cut] else { continue };
            let joined = (cut + 1..faults.len())
                .take_while(|later| faults[*later].at() <= at + INSTANT)
                .find_map(|crash| Some((crash, Self::of(&faults[cut], &faults[crash], nodes)?)));
            if let Some((crash, whole)) = joined {
                faults.remove(crash);
                faults[cut] = Line::LossyCrash(whole);
            }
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
