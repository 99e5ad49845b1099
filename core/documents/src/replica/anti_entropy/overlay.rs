//! Gossip along the `[overlay]` of a scenario.
//!
//! A replica then pushes to, syncs with and compares its clock with its neighbours alone. The other nodes stay members, so it cannot prove
//! that all members have a tombstone. Even a neighbour of all keeps its tombstones, or it would differ from the others for ever.

use seedbed_contract::{Context, NodeId, View};

use crate::node_set::NodeSet;
use crate::replica::{Replica, Tombstones};

const STRANDED_TOMBSTONES: &str = "tombstones stay for ever: their removal needs a session with every member, but with an \
    `[overlay]` a replica syncs only with its neighbours. Set `tombstones` in `[params]` to \"kept\" or \"ttl\"";

const UNPROVEN_TOMBSTONES: &str = "tombstones stay for ever: the sessions of a custom `reconcile` policy do not prove that a member \
    has them. Set `tombstones` in `[params]` to \"kept\" or \"ttl\"";
const DISCONNECTED: &str = "the `[overlay]` is not connected, so writes never reach some replicas: see the metric `overlay_components`";

/// What the overlay, or a custom method, has kept the replicas from doing, at the end of a run.
pub(crate) fn warnings(view: &dyn View<Replica>) -> Vec<&'static str> {
    let replicas: Vec<&Replica> = (0..view.nodes()).filter_map(|node| view.state(NodeId(node))).collect();
    let mut warnings = Vec::new();
    if let Some(replica) = replicas.iter().find(|replica| replica.has_stranded_tombstones()) {
        warnings.push(if replica.has_overlay() { STRANDED_TOMBSTONES } else { UNPROVEN_TOMBSTONES });
    }
    // A node that is down tells no neighbours.
    if replicas.len() == view.nodes() as usize && replicas[0].has_overlay() && !is_connected(&replicas) {
        warnings.push(DISCONNECTED);
    }
    warnings
}

/// The replicas are those of all nodes, in order.
fn is_connected(replicas: &[&Replica]) -> bool {
    let mut is_reached = vec![false; replicas.len()];
    let mut open = vec![NodeId(0)];
    while let Some(NodeId(node)) = open.pop() {
        if !std::mem::replace(&mut is_reached[node as usize], true) {
            open.extend(replicas[node as usize].peers().iter());
        }
    }
    !is_reached.contains(&false)
}

impl Replica {
    pub(in crate::replica) fn find_neighbours(&mut self, cx: &Context<'_, Self>) {
        let is_member = |node: &NodeId| self.others.contains(*node);
        self.neighbours =
            cx.has_overlay().then(|| cx.neighbours().iter().copied().filter(is_member).collect());
    }

    /// The members that this replica gossips with.
    pub(in crate::replica) fn peers(&self) -> &NodeSet {
        self.neighbours.as_ref().unwrap_or(&self.others)
    }

    pub(in crate::replica) const fn has_overlay(&self) -> bool {
        self.neighbours.is_some()
    }

    /// Whether it has tombstones that only the overlay, or a custom method, keeps from being removed.
    fn has_stranded_tombstones(&self) -> bool {
        self.config.parameters.tombstones == Tombstones::Acknowledged
            && (self.has_overlay() || self.reconciler.is_some())
            && self.store.collections().any(|(name, _)| self.store.tombstones(name.as_str()).next().is_some())
    }
}
