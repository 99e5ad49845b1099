//! The faults that have begun and not ended, for the probes of both engines.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_contract::{ActiveFault, FaultKind, NodeId, Time};

use super::{Action, Scene};
use crate::network::Disturbance;

/// Follows the actions of a run.
#[derive(Clone, Debug, Default)]
pub struct Lasting {
    crashed: BTreeSet<NodeId>,
    paused: BTreeSet<NodeId>,
    stalled_until: BTreeMap<NodeId, Time>,
    full: BTreeSet<NodeId>,
    drifting: BTreeSet<NodeId>,
    /// Each with the number by which it ends. Several may have the same one.
    links: Vec<(u64, ActiveFault)>,
    left_down: BTreeSet<NodeId>,
}

impl Lasting {
    /// What lasts when a run has healed without these nodes.
    #[must_use]
    pub fn healed_except(down: &[NodeId]) -> Self {
        Self { left_down: down.iter().copied().collect(), ..Self::default() }
    }

    /// Notes an action that is carried out now.
    pub fn note(&mut self, action: &Action, now: Time) {
        match *action {
            Action::Pause { node } => _ = self.paused.insert(node),
            Action::Resume { node } => _ = self.paused.remove(&node),
            Action::Crash { node, .. } => {
                self.crashed.insert(node);
                self.paused.remove(&node);
            }
            Action::Restart { node } => _ = self.crashed.remove(&node),
            Action::DiskStall { node, lasts } => {
                let until = self.stalled_until.entry(node).or_default();
                *until = (now + lasts).max(*until);
            }
            Action::DiskFull { node, full: true } => _ = self.full.insert(node),
            Action::DiskFull { node, full: false } => _ = self.full.remove(&node),
            Action::ClockDrift { node, ppb: 0 } => _ = self.drifting.remove(&node),
            Action::ClockDrift { node, .. } => _ = self.drifting.insert(node),
            // Such a fault strikes no link, like one of the leader's links while no node leads. Thousands of them may overlap, and
            // each call of `active` would copy them all.
            Action::Disturb { .. } if !action.has_target() => {}
            Action::Disturb { number, ref from, ref to, how } => {
                let kind = match how {
                    Disturbance::Cut => FaultKind::Cut,
                    Disturbance::Loss(_) => FaultKind::Lossy,
                    Disturbance::Delay(_) => FaultKind::Slow,
                };
                self.links.push((number, ActiveFault::Links { kind, from: from.clone(), to: to.clone() }));
            }
            Action::Calm { number } => self.links.retain(|(other, _)| *other != number),
            _ => {}
        }
    }

    /// Whether the run has healed without this node.
    #[must_use]
    pub fn is_left_down(&self, node: NodeId) -> bool {
        self.left_down.contains(&node)
    }

    /// Whether the node has crashed and waits for its restart, or is left down.
    #[doc(hidden)]
    pub fn keeps_down(&self, node: NodeId) -> bool {
        self.crashed.contains(&node) || self.is_left_down(node)
    }

    /// Whether a crash or a pause covers the node.
    #[doc(hidden)]
    #[must_use]
    pub fn keeps_stopped(&self, node: NodeId) -> bool {
        self.keeps_down(node) || self.keeps_paused(node)
    }

    /// Whether a pause covers the node, which may be down.
    pub(crate) fn keeps_paused(&self, node: NodeId) -> bool {
        self.paused.contains(&node)
    }

    /// All faults that last at this time.
    #[must_use]
    pub fn active(&self, scene: &dyn Scene, now: Time) -> Vec<ActiveFault> {
        let down = (0..scene.nodes()).map(NodeId).filter(|node| !scene.is_up(*node));
        let mut active: Vec<_> = down.map(ActiveFault::Down).collect();
        active.extend(self.paused.iter().copied().filter(|node| scene.is_up(*node)).map(ActiveFault::Paused));
        let stalled = self.stalled_until.iter().filter(|(_, until)| **until > now);
        active.extend(stalled.map(|(node, _)| ActiveFault::DiskStalled(*node)));
        active.extend(self.full.iter().copied().map(ActiveFault::DiskFull));
        active.extend(self.drifting.iter().copied().map(ActiveFault::ClockDrifts));
        active.extend(self.links.iter().map(|(_, fault)| fault.clone()));
        // Probes know no second twins.
        let is_known = |node: &NodeId| node.0 < scene.nodes();
        active.retain_mut(|fault| match fault {
            ActiveFault::Links { from, to, .. } => {
                from.retain(is_known);
                to.retain(is_known);
                true
            }
            ActiveFault::Paused(node)
            | ActiveFault::DiskStalled(node)
            | ActiveFault::DiskFull(node)
            | ActiveFault::ClockDrifts(node) => is_known(node),
            _ => true,
        });
        active
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_that_strikes_no_link_does_not_last() {
        let cut = |from: &[u32], to: &[u32]| Action::Disturb {
            number: 1,
            from: from.iter().copied().map(NodeId).collect(),
            to: to.iter().copied().map(NodeId).collect(),
            how: Disturbance::Cut,
        };
        let mut lasting = Lasting::default();
        for action in [cut(&[], &[1]), cut(&[0], &[]), cut(&[0], &[0]), cut(&[0], &[1])] {
            lasting.note(&action, Time::ZERO);
        }
        let struck = ActiveFault::Links { kind: FaultKind::Cut, from: vec![NodeId(0)], to: vec![NodeId(1)] };
        assert_eq!(lasting.links, [(1, struck)]);
    }
}
