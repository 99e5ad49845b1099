//! The fault model crash-stop: at most f nodes crash, and none of them restarts.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Dice, Duration, FaultKind};
use seedbed_sim::fault::{Action, Selector, Timed};

use super::line::{kind_of, left_down};
use super::swarm::{EVEN, any_node, is_crash};
use super::{Case, Line};
use crate::scenario::What;

/// The fault kinds of the model itself.
const KINDS: [FaultKind; 2] = [FaultKind::Crash, FaultKind::CrashInStep];

/// What `claimed` stands for. The model has reliable links, so the kinds that every protocol claims by default do not count.
pub(super) fn claimed(mut tolerated: Vec<FaultKind>) -> Vec<FaultKind> {
    // The default of libraries lacks full disks.
    if FaultKind::USUAL.iter().all(|kind| *kind == FaultKind::DiskFull || tolerated.contains(kind)) {
        tolerated.clear();
    }
    tolerated.extend(KINDS);
    tolerated
}

/// Fits the kinds that a hunt adds to the model.
pub(super) fn fit(kinds: &mut Vec<FaultKind>, crashes_max: u32) {
    let is_any_crash = |kind: &FaultKind| is_crash(*kind) || *kind == FaultKind::CrashInStep;
    // The crashed nodes stay down, and no others.
    kinds.retain(|kind| *kind != FaultKind::MinorityDown);
    if crashes_max == 0 {
        kinds.retain(|kind| !is_any_crash(kind));
    } else if !kinds.iter().any(is_any_crash) {
        kinds.extend(KINDS);
    }
}

pub(super) fn has_restart(faults: &[Timed]) -> bool {
    faults.iter().any(|fault| matches!(fault.action, Action::Restart { .. }))
}

impl Case {
    pub(super) fn is_crash_stop(&self) -> bool {
        self.ready.crash_stop().is_some()
    }

    /// Selects the nodes that are down, because `random` takes only those that are up.
    fn down(&self) -> Selector {
        Selector::Except(Selector::Random(self.scenario.cluster.nodes).into())
    }

    /// The nodes that a selector stops. `None` if they depend on the run.
    pub(super) fn stopped_by(&self, selector: &Selector) -> Option<Vec<u32>> {
        match selector {
            Selector::Index(node) => Some(vec![*node]),
            Selector::Range(first, last) => Some((*first..=*last).collect()),
            Selector::Union(parts) => {
                let parts: Option<Vec<_>> = parts.iter().map(|part| self.stopped_by(part)).collect();
                Some(parts?.concat())
            }
            other => (*other == self.down()).then(Vec::new),
        }
    }

    /// The nodes that its file crashes, and its lines up to this time. `None` if they depend on the run.
    pub(super) fn crashed_nodes(&self, until: Duration) -> Option<OrderedSet<u32>> {
        let scenario = &self.scenario;
        let has_kills = scenario.workload_spec().fault_kinds().into_iter().any(is_crash);
        if has_kills || scenario.class.iter().any(|class| class.churn.is_some()) {
            return None;
        }
        let of_fault = |what: &What| match what {
            What::Crash { target, .. } => self.stopped_by(target),
            churn if kind_of(churn).is_some_and(is_crash) => None,
            _ => Some(Vec::new()),
        };
        let mut nodes = OrderedSet::new();
        for fault in &scenario.fault {
            nodes.extend(of_fault(&fault.what)?);
        }
        for line in self.lines.iter().filter(|line| line.at() <= until) {
            match line {
                Line::Fault(what, ..) => nodes.extend(of_fault(what)?),
                Line::Crash(crash) => _ = nodes.insert(*crash.target),
                Line::LossyCrash(crash) => _ = nodes.insert(crash.node),
                Line::LeaveDown(selector) => nodes.extend(self.stopped_by(selector)?),
                Line::Message(_) | Line::Command(_) | Line::Draw(_) => {}
            }
        }
        Some(nodes)
    }

    /// How many more nodes may crash after this time. Without crash-stop, there is no limit.
    pub(super) fn crashes_left(&self, at: Duration) -> usize {
        let Some(crashes_max) = self.ready.crash_stop() else { return usize::MAX };
        self.crashed_nodes(at).map_or(0, |nodes| (crashes_max as usize).saturating_sub(nodes.len()))
    }

    /// Under crash-stop, makes the crashes after the first `known` lines permanent, and drops those that are too many.
    pub(super) fn confine_crashes(&mut self, dice: &mut Dice<'_>, known: usize) {
        if !self.is_crash_stop() {
            return;
        }
        let new = self.lines.split_off(known);
        let mut left = self.crashes_left(self.duration);
        // A run that spares some crashes leaves them to its branches.
        if left > 1 && EVEN.draw(dice) {
            left = 1 + dice.below(left as u64) as usize;
        }
        for mut line in new {
            if line.is_crash() {
                if left == 0 {
                    continue;
                }
                left -= 1;
                self.make_permanent(dice, &mut line);
            }
            self.lines.push(line);
        }
        self.leave_crashed_down();
    }

    fn make_permanent(&self, dice: &mut Dice<'_>, crash: &mut Line) {
        match crash {
            Line::Fault(what, _, lasts) => {
                *lasts = None;
                // Only single nodes that are named by their numbers can be counted before the run.
                if let What::Crash { target, .. } = &mut **what
                    && !matches!(target.value, Selector::Index(_))
                {
                    *target = any_node(dice, self).into();
                }
            }
            Line::Crash(crash) => crash.lasts = None,
            Line::LossyCrash(crash) => crash.lasts = None,
            _ => unreachable!("no other line is a crash"),
        }
    }

    /// Keeps the healing from restarting any node.
    pub(super) fn leave_crashed_down(&mut self) {
        let down = self.down();
        match left_down(&self.lines) {
            _ if self.heal.is_zero() => {}
            Some(known) if known.has(&|part| *part == down) => {}
            Some(known) => self.leave_down(Selector::Union(vec![known, down])),
            None => self.leave_down(down),
        }
    }

    pub(super) fn leave_down(&mut self, nodes: Selector) {
        self.lines.retain(|line| !matches!(line, Line::LeaveDown(_)));
        self.lines.push(Line::LeaveDown(nodes));
    }
}
