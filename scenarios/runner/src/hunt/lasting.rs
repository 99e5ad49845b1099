//! Crashes that last to the end of a run. A node that returns often mends what its crash has left half done, and so hides a bug.

use seedbed_contract::{Dice, Duration, FaultKind};
use seedbed_sim::fault::Selector;

use super::case::Ran;
use super::failure::FailureKind;
use super::liars::union;
use super::line::left_down;
use super::novelty::Sighting;
use super::swarm::{EVEN, Odds, most_left_down, spread};
use super::{Case, Failure, Line};
use crate::scenario::{DiskLoss, What};

/// Many protocols give the lead to the highest node or to the lowest one.
const STRIKES_HIGHEST: Odds = Odds { part: 2, of: 5 };
const STRIKES_LOWEST: Odds = Odds { part: 1, of: 2 };
/// A further crash shows what the recovery from the one before leaves half done. Long chains show nothing more.
const CRASHES_MAX: u64 = 3;
/// A further crash comes within a share of the run, which is halved up to N times.
const HALVINGS_MAX: u64 = 4;
const AFTER_MOMENT_MS_MAX: u64 = 63;

/// Only a condition for the time after the healing can tell such a crash from others.
pub(super) fn is_useful(case: &Case) -> bool {
    case.scenario.check.iter().any(|check| check.eventually.is_some())
        && case.scenario.hunt.faults.contains(&FaultKind::Crash)
        && most_left_down(case) > 0
}

/// Adds one or a few lasting crashes to a run for which they are [useful](is_useful).
pub(super) fn add_crashes(dice: &mut Dice<'_>, case: &mut Case) {
    let most = most_left_down(case).min(CRASHES_MAX);
    let count = if EVEN.draw(dice) { most } else { 1 + dice.below(most) };
    let mut order: Vec<u32> = (0..case.scenario.cluster.nodes).collect();
    if STRIKES_HIGHEST.draw(dice) {
        order.reverse();
    } else if !STRIKES_LOWEST.draw(dice) {
        dice.shuffle(&mut order);
    }
    let mut at = Duration::from_millis(spread(dice, case.duration.as_millis()) - 1);
    let victims: Vec<Selector> = order.into_iter().take(count as usize).map(Selector::Index).collect();
    for victim in &victims {
        case.lines.push(crash(victim.clone(), at));
        let left = case.duration.saturating_sub(at).as_nanos() >> dice.below(HALVINGS_MAX + 1);
        at += Duration::from_nanos(dice.below(left));
    }
    case.leave_down(if let [only] = &victims[..] { only.clone() } else { Selector::Union(victims) });
}

/// The earlier run until a rare moment, whose node then crashes for good. `None` if that run can spare no node.
pub(super) fn crash_after(dice: &mut Dice<'_>, earlier: &Case, moment: &Sighting) -> Option<Case> {
    let mut case = earlier.up_to(moment.at, false);
    let at = moment.at + Duration::from_millis(spread(dice, AFTER_MOMENT_MS_MAX));
    (is_useful(&case) && at < case.duration).then(|| {
        case.lines.push(crash(Selector::Index(moment.node.0), at));
        case.leave_down(Selector::Index(moment.node.0));
        case
    })
}

fn crash(nodes: Selector, at: Duration) -> Line {
    Line::Fault(What::Crash { target: nodes.into(), disk: DiskLoss::Unsynced }.into(), at, None)
}

/// Whether the protocol may rightly need any node that the hunt leaves down. What the file itself leaves down, it promises to survive.
pub(super) fn may_need_any_node(file: &Case) -> bool {
    file.ready.has_own_quorums() && left_down(&file.lines).is_none() && !file.is_crash_stop()
}

/// Removes the failures of a run that only show that the protocol needs the nodes that stay down. Returns whether there were any.
pub(super) fn excuse<L>(case: &Case, Ran { failures, left_down: down, .. }: &mut Ran<L>) -> bool {
    let is_of_liveness = |failure: &Failure| {
        failure.is_about_progress() || case.check_of(failure).is_some_and(|check| check.eventually.is_some())
    };
    let Some(nodes) = left_down(&case.lines).filter(|_| failures.iter().any(is_of_liveness)) else {
        return false;
    };
    // At the start of a run, a role would select no node.
    let nodes =
        if down.is_empty() { nodes } else { union(down.iter().copied().map(Selector::Index).collect()) };
    let mut without_them = case.calm();
    without_them.lines.push(crash(nodes.clone(), Duration::ZERO));
    without_them.leave_down(nodes);
    let inevitable = without_them.run().failures;
    let has_lasting_crash =
        case.lines.iter().any(|line| matches!(line, Line::Fault(.., None)) && line.is_crash());
    // A probe may miss data at the end that only the disks of these nodes have. If it is really lost, other runs show that.
    let is_excused = |failure: &mut Failure| {
        is_of_liveness(failure)
            && (has_lasting_crash && failure.kind == FailureKind::Probe
                || inevitable.iter().any(|other| other.is_like(failure)))
    };
    failures.extract_if(.., is_excused).count() > 0
}
