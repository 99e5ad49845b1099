//! Random faults. As in swarm testing, many runs leave out most of the kinds.

use seedbed_contract::settings::Probability;
use seedbed_contract::{Dice, Duration, FaultKind};
use seedbed_sim::fault::Selector;

use super::liars::add_liars;
use super::line::left_down;
use super::{Case, Line};
use crate::scenario::{ClassSpec, DiskLoss, MessageFate, MessageSpec, What};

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

pub(super) const EVEN: Odds = Odds { part: 1, of: 2 };
/// A fresh run has storms, which are many similar faults. Otherwise each of its faults is drawn by itself.
const HAS_STORMS: Odds = Odds { part: 3, of: 5 };
/// A run with storms has a second storm. Crashes are more fruitful than any other further kind.
const ADDS_STORM: Odds = Odds { part: 1, of: 3 };
const ADDS_CRASHES: Odds = Odds { part: 1, of: 2 };
/// A storm aims at a role, and not at nodes by their numbers.
const AIMS_AT_ROLE: Odds = Odds { part: 1, of: 2 };
/// A storm that aims at no role strikes the same nodes each time.
const KEEPS_NODES: Odds = Odds { part: 1, of: 3 };
/// A fault strikes several nodes.
const STRIKES_SEVERAL: Odds = Odds { part: 1, of: 4 };
/// Crashes are short, so that the node comes back in the middle of what it was doing.
pub(super) const CRASH_IS_SHORT: Odds = Odds { part: 3, of: 4 };
const OTHER_IS_SHORT: Odds = Odds { part: 1, of: 6 };
const LEAVES_MINORITY_DOWN: Odds = Odds { part: 1, of: 3 };
/// The mean time between the faults of a storm is from one to `GAP_UNITS_MAX` of these units.
const GAP_UNIT_MS: u64 = 100;
const GAP_UNITS_MAX: u64 = 15;
/// The same for all faults of a run without storms, whose lengths do not depend on that.
const MIXED_GAP_UNITS_MAX: u64 = 7;
const MIXED_LENGTH_MS: u64 = 300;
const HALF_GAPS_MAX: u64 = 7;
const STORM_FAULTS_MAX: u64 = 120;
pub(super) const SHORT_MS_MAX: u64 = 127;
/// A recovery from a lost disk takes its time, and a run must see it end.
const LOST_DISKS_MAX: u64 = 3;

/// How often a kind is chosen. Most bugs need crashes or partitions.
const fn weight(kind: FaultKind) -> u64 {
    match kind {
        FaultKind::Partition => 8,
        FaultKind::Crash | FaultKind::Cut => 4,
        FaultKind::TornWrite | FaultKind::LostDisk => 2,
        // These are not faults with a time and a length.
        FaultKind::CrashInStep | FaultKind::MinorityDown | FaultKind::Claimed => 0,
        _ => 1,
    }
}

pub(super) const fn is_crash(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::Crash | FaultKind::TornWrite | FaultKind::ProcessCrash | FaultKind::LostDisk)
}

pub(super) fn pick<'a, T>(dice: &mut Dice<'_>, all: &'a [T]) -> Option<&'a T> {
    all.get(dice.below(all.len() as u64) as usize)
}

pub(super) fn pick_weighted<'a, T>(
    dice: &mut Dice<'_>,
    all: &'a [T],
    weight: impl Fn(&T) -> u64,
) -> Option<&'a T> {
    let mut left = dice.below(all.iter().map(&weight).sum());
    all.iter().find(|item| match left.checked_sub(weight(item)) {
        Some(rest) => {
            left = rest;
            false
        }
        None => true,
    })
}

/// One of the kinds that the hunt adds to this case.
pub(super) fn pick_kind(dice: &mut Dice<'_>, case: &Case) -> Option<FaultKind> {
    pick_weighted(dice, &case.scenario.hunt.faults, |kind| weight(*kind)).copied()
}

/// A number from 1 to `max`. All orders of magnitude are equally likely.
pub(super) fn spread(dice: &mut Dice<'_>, max: u64) -> u64 {
    let low = 1 << dice.below(u64::from(max.max(1).ilog2()) + 1);
    (low + dice.below(low)).min(max.max(1))
}

/// A role of the protocol.
#[derive(Clone, Copy, Debug)]
pub(super) struct Role {
    pub(super) name: &'static str,
    /// The runs at whose end a node has had it. A fault that aims at a fleeting role mostly finds no node.
    pub(super) weight: u64,
}

pub(super) fn pick_role(dice: &mut Dice<'_>, roles: &[Role]) -> Option<Selector> {
    pick_weighted(dice, roles, |role| role.weight).map(|role| Selector::One(role.name.into()))
}

pub(super) fn any_node(dice: &mut Dice<'_>, case: &Case) -> Selector {
    Selector::Index(dice.below(case.scenario.cluster.nodes.into()) as u32)
}

/// Selects `count` different nodes.
fn some_nodes(dice: &mut Dice<'_>, case: &Case, count: u64) -> Selector {
    /// A selector with more would be too long for a file.
    const NAMED_MAX: u64 = 16;
    let nodes = case.scenario.cluster.nodes;
    let mut chosen = Vec::new();
    while (chosen.len() as u64) < count.min(NAMED_MAX).min(nodes.into()) {
        let node = dice.below(nodes.into()) as u32;
        if let Err(place) = chosen.binary_search(&node) {
            chosen.insert(place, node);
        }
    }
    match chosen[..] {
        [only] => Selector::Index(only),
        _ => Selector::Union(chosen.into_iter().map(Selector::Index).collect()),
    }
}

/// From one node up to half of all.
pub(super) fn one_side(dice: &mut Dice<'_>, case: &Case) -> Selector {
    let count = 1 + dice.below((case.scenario.cluster.nodes / 2).into());
    some_nodes(dice, case, count)
}

/// Adds random faults from this time on.
pub(super) fn add_faults(dice: &mut Dice<'_>, case: &mut Case, roles: &[Role], from: Duration) {
    add_liars(dice, case, from);
    let length_ms = case.duration.saturating_sub(from).as_millis();
    if HAS_STORMS.draw(dice) {
        let has_crashes = case.scenario.hunt.faults.contains(&FaultKind::Crash) && ADDS_CRASHES.draw(dice);
        let kinds = [
            pick_kind(dice, case),
            pick_kind(dice, case).filter(|_| ADDS_STORM.draw(dice)),
            has_crashes.then_some(FaultKind::Crash),
        ];
        for kind in kinds.into_iter().flatten() {
            let gap_ms = GAP_UNIT_MS * spread(dice, GAP_UNITS_MAX);
            add_series(
                dice,
                case,
                roles,
                Series { kind, from, count: (length_ms / gap_ms).clamp(1, STORM_FAULTS_MAX), gap_ms },
            );
        }
    } else {
        let count =
            (length_ms / (GAP_UNIT_MS * spread(dice, MIXED_GAP_UNITS_MAX))).clamp(1, STORM_FAULTS_MAX);
        for _ in 0..count {
            if let Some(kind) = pick_kind(dice, case) {
                add_series(dice, case, roles, Series { kind, from, count: 1, gap_ms: MIXED_LENGTH_MS });
            }
        }
    }
    if from.is_zero() {
        leave_minority_down(dice, case, roles);
    }
}

/// Adds faults of all kinds at once, at a pace at which a cluster still makes progress between them.
pub(super) fn add_mixture(dice: &mut Dice<'_>, case: &mut Case) {
    const COMMON_GAP_MS: u64 = 1000;
    const RARE_GAP_MS: u64 = 3000;
    const LENGTH_MS_MAX: u64 = 1000;
    add_liars(dice, case, Duration::ZERO);
    let largest_minority = u64::from(case.scenario.cluster.nodes - 1) / 2;
    for kind in case.scenario.hunt.faults.clone() {
        let gap_ms = match kind {
            FaultKind::Crash | FaultKind::Partition => COMMON_GAP_MS,
            // A cluster that recovers from a lost disk makes little progress.
            FaultKind::LostDisk => continue,
            FaultKind::Cut | FaultKind::Slow | FaultKind::Message if EVEN.draw(dice) => continue,
            _ => RARE_GAP_MS,
        };
        let count = (case.duration.as_millis() + dice.below(gap_ms)) / gap_ms;
        for _ in 0..count.min(STORM_FAULTS_MAX) {
            let (target, peers) = match kind {
                FaultKind::Partition => (some_nodes(dice, case, largest_minority.max(1)), None),
                FaultKind::Lossy => (Selector::All, Some(Selector::All)),
                _ => (any_node(dice, case), None),
            };
            let at = dice.within(Duration::ZERO..case.duration);
            let is_long = matches!(kind, FaultKind::Partition | FaultKind::Pause);
            let longest_ms = if is_long { LENGTH_MS_MAX } else { LENGTH_MS_MAX / 2 };
            let lasts = Duration::from_millis(1 + dice.below(longest_ms));
            let line = fault(dice, case, Wanted { kind, target, peers, at, lasts });
            case.lines.extend(line);
        }
    }
}

/// How many nodes the hunt may leave down at the end of this run.
pub(super) fn most_left_down(case: &Case) -> u64 {
    // A node that has lost its disk may need all others for its recovery. Byzantine nodes and absent nodes may use up all that a
    // protocol tolerates.
    let may = case.scenario.hunt.faults.contains(&FaultKind::MinorityDown)
        && left_down(&case.lines).is_none()
        && !case.scenario.has_turnover()
        && !case.has_added_liars()
        && !case.scenario.fault.iter().any(|fault| matches!(fault.what, What::Byzantine { .. }))
        && !case.heal.is_zero()
        && !case.kinds().contains(&FaultKind::LostDisk);
    if may { u64::from(case.scenario.cluster.nodes - 1) / 2 } else { 0 }
}

fn leave_minority_down(dice: &mut Dice<'_>, case: &mut Case, roles: &[Role]) {
    let most = most_left_down(case);
    if most > 0 && LEAVES_MINORITY_DOWN.draw(dice) {
        let count = if EVEN.draw(dice) { most } else { 1 + dice.below(most) };
        let nodes = pick_role(dice, roles)
            .filter(|_| EVEN.draw(dice))
            .unwrap_or_else(|| some_nodes(dice, case, count));
        case.lines.push(Line::LeaveDown(nodes));
    }
}

/// Similar faults at random times.
#[derive(Clone, Copy)]
struct Series {
    kind: FaultKind,
    from: Duration,
    count: u64,
    /// The lengths of long faults follow from this time.
    gap_ms: u64,
}

fn add_series(
    dice: &mut Dice<'_>,
    case: &mut Case,
    roles: &[Role],
    Series { kind, from, count, gap_ms }: Series,
) {
    let count = if kind == FaultKind::LostDisk { count.min(LOST_DISKS_MAX) } else { count };
    // A rule for a message counts from the start of the run, so it would change the past.
    let count = if kind == FaultKind::Message && !from.is_zero() { 0 } else { count };
    let fixed = match pick_role(dice, roles) {
        Some(role) if AIMS_AT_ROLE.draw(dice) => Some(role),
        _ => KEEPS_NODES.draw(dice).then(|| one_side(dice, case)),
    };
    let strikes_sides = if kind == FaultKind::Partition { EVEN } else { STRIKES_SEVERAL }.draw(dice);
    let peers = if EVEN.draw(dice) { pick_role(dice, roles) } else { None };
    // Short, or from half of the gap between two faults up to several gaps.
    let mean_ms = match if is_crash(kind) { CRASH_IS_SHORT } else { OTHER_IS_SHORT }.draw(dice) {
        true => spread(dice, SHORT_MS_MAX),
        false => gap_ms * spread(dice, HALF_GAPS_MAX) / 2,
    };
    for _ in 0..count {
        let target = fixed
            .clone()
            .unwrap_or_else(|| if strikes_sides { one_side(dice, case) } else { any_node(dice, case) });
        let at = dice.within(from..case.duration);
        let lasts = Duration::from_millis(1 + mean_ms / 2 + dice.below(mean_ms));
        let line = fault(dice, case, Wanted { kind, target, peers: peers.clone(), at, lasts });
        case.lines.extend(line);
    }
}

/// What is fixed of a fault. The rest is drawn.
pub(super) struct Wanted {
    pub(super) kind: FaultKind,
    pub(super) target: Selector,
    /// The other end of the links, for a fault of links.
    pub(super) peers: Option<Selector>,
    pub(super) at: Duration,
    pub(super) lasts: Duration,
}

/// One fault. A single node has no links that could fail.
pub(super) fn fault(
    dice: &mut Dice<'_>,
    case: &Case,
    Wanted { kind, target, peers, at, lasts }: Wanted,
) -> Option<Line> {
    const DELAY_MS_MAX: u64 = 2000;
    const LOSS_PERCENT_MAX: u64 = 63;
    const NTH_MESSAGE_MAX: u64 = 255;
    let nodes = case.scenario.cluster.nodes;
    let node = if let Selector::Index(node) = target { node } else { dice.below(nodes.into()) as u32 };
    let peer = (node + 1 + dice.below(u64::from(nodes - 1)) as u32) % nodes;
    let to =
        peers.unwrap_or_else(|| if EVEN.draw(dice) { Selector::Index(peer) } else { Selector::All }).into();
    let (both, by) = (EVEN.draw(dice), Duration::from_millis(spread(dice, DELAY_MS_MAX)));
    let target = target.into();
    // Names a variant that the last arm would take.
    #[warn(clippy::wildcard_enum_match_arm)]
    let what = match kind {
        FaultKind::Crash => What::Crash { target, disk: DiskLoss::Unsynced },
        FaultKind::TornWrite => What::Crash { target, disk: DiskLoss::Torn },
        FaultKind::ProcessCrash => What::Crash { target, disk: DiskLoss::Nothing },
        FaultKind::LostDisk => {
            What::Crash { target: victim_of_lost_disks(case, node)?.into(), disk: DiskLoss::Everything }
        }
        FaultKind::Pause => What::Pause { target },
        FaultKind::DiskStall => What::DiskStall { target },
        FaultKind::DiskFull => What::DiskFull { target },
        FaultKind::ClockJump => {
            return Some(Line::Fault(What::ClockJump { target, by, back: both }.into(), at, None));
        }
        FaultKind::CrashInStep | FaultKind::MinorityDown | FaultKind::Claimed => return None,
        _ if nodes == 1 => return None,
        FaultKind::Partition => What::Partition { sides: vec![target] },
        FaultKind::Cut => What::Cut { from: target, to, both },
        FaultKind::Lossy => {
            let partial = Probability::of(spread(dice, LOSS_PERCENT_MAX) as f64 / 100.0);
            // Retransmissions would turn a partial loss into delays, and a hunt must lose messages.
            let loss = if case.scenario.network.retransmits() { Probability::ALWAYS } else { partial };
            What::Lossy { from: target, to, both, loss }
        }
        FaultKind::Slow => What::Slow { from: target, to, both, by },
        FaultKind::Message if case.scenario.network.ordered => return None,
        FaultKind::Message => {
            let fate = *pick(dice, MessageFate::ALL)?;
            let by = if fate == MessageFate::Lose { Duration::ZERO } else { by };
            let nth = spread(dice, NTH_MESSAGE_MAX);
            return Some(Line::Message(MessageSpec {
                from: node.into(),
                to: peer.into(),
                kind: None,
                nth,
                fate,
                by,
            }));
        }
        _ => unreachable!("each variant has an arm above"),
    };
    Some(Line::Fault(what.into(), at, Some(lasts)))
}

/// The one node of a run whose disk the hunt may erase. There is none if the file damages disks itself, if a node stays down or lies, or
/// if no other node could have a copy.
fn victim_of_lost_disks(case: &Case, proposed: u32) -> Option<Selector> {
    let harms_disks = |what: &What| super::line::kind_of(what).is_none_or(|kind| kind == FaultKind::LostDisk);
    let is_harmed = case.scenario.fault.iter().any(|fault| harms_disks(&fault.what))
        || case.scenario.class.iter().filter_map(ClassSpec::churn).any(|churn| harms_disks(&churn.what));
    if is_harmed
        || case.has_added_liars()
        || left_down(&case.lines).is_some()
        || case.scenario.cluster.nodes < super::variants::FEW_NODES
    {
        return None;
    }
    let earlier = case.lines.iter().find_map(|line| match line {
        Line::Fault(what, ..) if let What::Crash { target, disk: DiskLoss::Everything } = &**what => {
            Some(target.value.clone())
        }
        _ => None,
    });
    Some(earlier.unwrap_or(Selector::Index(proposed)))
}
