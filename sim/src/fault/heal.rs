//! Healing: ends all faults, in the same way on every engine.

use seedbed_contract::NodeId;

use super::Action;
use crate::Loss;

/// A system whose faults can be ended: a simulated world, or nodes with real sockets and disks. A new fault
/// kind needs a method here that ends it, so that no engine can forget to do so.
pub trait Heal {
    /// The number of nodes.
    fn nodes(&self) -> u32;
    /// Ends all partitions and other faults of links.
    fn heal_links(&mut self);
    /// Sets the probability that a sync fails to zero.
    fn heal_syncs(&mut self);
    /// Makes the clocks of a node run at the true rate. Earlier jumps remain.
    fn heal_clock(&mut self, node: NodeId);
    /// Ends all faults of a node's disk: it has free space, answers, and its log is readable.
    fn heal_disk(&mut self, node: NodeId);
    /// Returns true if the node is paused.
    fn is_paused(&self, node: NodeId) -> bool;
    /// Returns true if the node is up.
    fn is_up(&self, node: NodeId) -> bool;
    /// Carries out an action that ends a fault, such as [`Action::Restart`].
    fn act(&mut self, action: Action);
}

/// Ends all faults of a system, resumes paused nodes, and starts the nodes that are down.
pub fn heal(system: &mut impl Heal) {
    heal_except(system, &[]);
}

/// The same, but the nodes of the ascending list `down` crash if they are up, and stay down.
pub fn heal_except(system: &mut impl Heal, down: &[NodeId]) {
    for &node in down {
        if system.is_up(node) {
            system.act(Action::Crash { node, loss: Loss::Unsynced });
        }
    }
    system.heal_links();
    system.heal_syncs();
    for node in (0..system.nodes()).map(NodeId) {
        system.heal_clock(node);
        system.heal_disk(node);
        if system.is_paused(node) {
            system.act(Action::Resume { node });
        }
        if !system.is_up(node) && down.binary_search(&node).is_err() {
            system.act(Action::Restart { node });
        }
    }
}
