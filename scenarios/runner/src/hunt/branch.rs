//! A branch: the same run up to a moment, and then other draws and faults that aim at the moment's node.

use seedbed_contract::{Dice, Duration, FaultKind};
use seedbed_sim::fault::Selector;

use super::line::kind_of_crash;
use super::novelty::{Danger, Sighting};
use super::search::SEEDS;
use super::swarm::{
    self, CRASH_IS_SHORT, EVEN, Odds, Role, SHORT_MS_MAX, Wanted, any_node, is_crash, pick, pick_kind, spread,
};
use super::variants::FEW_NODES;
use super::{Case, Line};
use crate::execution::trial::RiskKind;
use crate::scenario::{CrashSpec, DiskLoss};

/// A branch keeps the faults that the earlier run had after the moment.
const KEEPS_LATER_FAULTS: Odds = Odds { part: 1, of: 2 };
/// If not, it gets new ones.
const DRAWS_LATER_FAULTS: Odds = Odds { part: 3, of: 4 };
/// Maximum number of faults that a branch adds, besides one that aims at a danger.
const FAULTS_MAX: u64 = 3;
/// Each fault of a branch follows the one before by fewer than N ticks, which is about 200 ms.
const GAP_TICKS: u64 = 2047;
const TICK_MICROS: u64 = 100;
/// The next fault of a branch aims at a random node, and not at that of the fault before.
const CHANGES_NODE: Odds = Odds { part: 1, of: 2 };
/// In a larger cluster, a partition leaves a second node on the side of its target.
const TAKES_COMPANION: Odds = Odds { part: 1, of: 2 };
/// A crash at a write leaves all earlier writes on the disk. Otherwise, the write happens and the power fails.
const CRASHES_BEFORE_WRITE: Odds = Odds { part: 3, of: 4 };
/// A power failure strikes all nodes, so that no other one keeps what the moment's node loses.
const STRIKES_ALL: Odds = Odds { part: 1, of: 3 };
/// A long fault lasts from one to `LONG_UNITS_MAX` of these units, which is enough for most timeouts.
const LONG_UNIT_MS: u64 = 100;
const LONG_UNITS_MAX: u64 = 31;

impl Case {
    /// The beginning of a branch: all up to this time, and the later commands.
    pub(super) fn up_to(&self, at: Duration, keeps_later_faults: bool) -> Self {
        self.only(|line| match line {
            _ if line.at() <= at => true,
            // Under crash-stop, later crashes would leave none for the branch.
            Line::Fault(..) => keeps_later_faults && !(self.is_crash_stop() && line.is_crash()),
            // After other draws, a crash in a step would strike any step.
            other => !other.is_draw() && !other.is_crash(),
        })
    }
}

pub(super) fn branch(dice: &mut Dice<'_>, earlier: &Case, moment: &Sighting, roles: &[Role]) -> Case {
    let keeps_later_faults = KEEPS_LATER_FAULTS.draw(dice);
    let mut case = earlier.up_to(moment.at, keeps_later_faults);
    let known = case.lines.len();
    let mut at = moment.at + Duration::from_nanos(1);
    case.lines.push(Line::draw(at, dice.below(SEEDS), case.has_seeded_nodes()));
    let mut target = Selector::Index(moment.node.0);
    let mut count = dice.below(FAULTS_MAX + 1);
    if let Some(danger) = moment.danger {
        at = strike(dice, &mut case, moment, danger);
        count = dice.below(FAULTS_MAX);
        if CHANGES_NODE.draw(dice) {
            target = any_node(dice, &case);
        }
    }
    for _ in 0..count {
        at += Duration::from_micros(TICK_MICROS * (spread(dice, GAP_TICKS) - 1));
        // Messages count from the start of the run, so a rule for one would change the past.
        if let Some(kind) = pick_kind(dice, &case).filter(|kind| *kind != FaultKind::Message) {
            let lasts = length(dice, kind);
            let target = match kind == FaultKind::Partition
                && case.scenario.cluster.nodes > FEW_NODES
                && TAKES_COMPANION.draw(dice)
            {
                true => Selector::Union(vec![target.clone(), any_node(dice, &case)]),
                false => target.clone(),
            };
            add(dice, &mut case, Wanted { kind, target, peers: None, at, lasts });
        }
        if CHANGES_NODE.draw(dice) {
            target = any_node(dice, &case);
        }
    }
    if !keeps_later_faults && at < case.duration && DRAWS_LATER_FAULTS.draw(dice) {
        swarm::add_faults(dice, &mut case, roles, at);
    }
    case.confine_crashes(dice, known);
    case
}

/// The mildest loss among the crashes that the hunt may add. After the crash of a process, all earlier writes are there for sure.
pub(super) fn disk_that_keeps_most(case: &Case) -> DiskLoss {
    let is_allowed = |disk: &DiskLoss| case.scenario.hunt.faults.contains(&kind_of_crash(*disk));
    [DiskLoss::Nothing, DiskLoss::Torn].into_iter().find(is_allowed).unwrap_or(DiskLoss::Unsynced)
}

pub(super) fn length(dice: &mut Dice<'_>, kind: FaultKind) -> Duration {
    Duration::from_millis(match is_crash(kind) && CRASH_IS_SHORT.draw(dice) {
        true => spread(dice, SHORT_MS_MAX),
        false => LONG_UNIT_MS * spread(dice, LONG_UNITS_MAX) + dice.below(LONG_UNIT_MS),
    })
}

/// Adds a fault, if the hunt may add its kind and the run has not healed by then.
fn add(dice: &mut Dice<'_>, case: &mut Case, wanted: Wanted) {
    if wanted.at < case.duration && case.scenario.hunt.faults.contains(&wanted.kind) {
        let line = swarm::fault(dice, case, wanted);
        case.lines.extend(line);
    }
}

/// Adds the crash that best exploits a danger. Returns its time.
fn strike(dice: &mut Dice<'_>, case: &mut Case, moment: &Sighting, danger: Danger) -> Duration {
    let allows = |kind| case.scenario.hunt.faults.contains(&kind);
    let disks = |all: &[DiskLoss]| -> Vec<DiskLoss> {
        all.iter().copied().filter(|disk| allows(kind_of_crash(*disk))).collect()
    };
    let (node, lasts) = (Selector::Index(moment.node.0), length(dice, FaultKind::Crash));
    let mut at = moment.at + Duration::from_nanos(1);
    if danger.kind != RiskKind::Unsynced && allows(FaultKind::CrashInStep) && CRASHES_BEFORE_WRITE.draw(dice)
    {
        let disk = disk_that_keeps_most(case);
        let Danger { step, effects, .. } = danger;
        case.lines.push(Line::Crash(CrashSpec {
            target: moment.node.0.into(),
            at: moment.at,
            step,
            effects,
            disk,
            lasts: Some(lasts),
        }));
        return at;
    }
    let losses = match danger.kind {
        RiskKind::Unsynced => disks(&[DiskLoss::Unsynced]),
        _ => disks(&[DiskLoss::Unsynced, DiskLoss::Torn]),
    };
    let kind = pick(dice, &losses).map_or(FaultKind::TornWrite, |disk| kind_of_crash(*disk));
    let target = if STRIKES_ALL.draw(dice) { Selector::All } else { node };
    if danger.kind == RiskKind::Unsynced && EVEN.draw(dice) {
        // The others act on the early message while the disk hangs, and the crash comes before the disk continues.
        let wait = Duration::from_millis(spread(dice, SHORT_MS_MAX));
        let stall = wait + Duration::from_millis(1);
        add(
            dice,
            case,
            Wanted { kind: FaultKind::DiskStall, target: target.clone(), peers: None, at, lasts: stall },
        );
        at += wait;
    }
    add(dice, case, Wanted { kind, target, peers: None, at, lasts });
    at
}
