//! Measures how long a group has no leader that could commit an entry.

use seedbed_contract::{Findings, Machine, NodeId, Stopwatch, View};

use super::group::Group;

/// The metric `unavailable_ms`.
#[derive(Clone, Debug)]
pub(super) struct Availability {
    outage: Stopwatch<()>,
}

impl Availability {
    pub(super) const fn new() -> Self {
        Self { outage: Stopwatch::new("unavailable_ms") }
    }

    /// Roles or faults may have changed.
    pub(super) fn review<M: Machine>(&mut self, view: &dyn View<Group<M>>, findings: &mut Findings) {
        if (0..view.nodes()).any(|node| can_commit(NodeId(node), view)) {
            self.outage.end(&(), view.now(), findings);
        } else {
            self.outage.begin((), view.now(), findings);
        }
    }

    pub(super) fn finish<M: Machine>(&mut self, view: &dyn View<Group<M>>, findings: &mut Findings) {
        self.outage.give_up_all(view.now(), findings);
    }
}

/// Whether the node leads, and can exchange messages with a quorum that knows of no later term.
fn can_commit<M: Machine>(node: NodeId, view: &dyn View<Group<M>>) -> bool {
    let Some(leader) = view.state(node).filter(|state| state.leads()) else { return false };
    // The probe cannot look into a Byzantine voter, which may well acknowledge entries.
    let accepts = |voter| {
        view.state(voter).map_or_else(|| view.is_byzantine(voter), |state| state.term() <= leader.term())
    };
    let is_reached =
        |voter| voter == node || accepts(voter) && view.delivers(node, voter) && view.delivers(voter, node);
    !view.is_frozen(node) && leader.raft.voters().is_quorum(is_reached)
}
