//! The first request of a client waits until the programs have answered `init`, as it does in Maelstrom.

use std::collections::BTreeSet;

use seedbed_contract::NodeId;

use crate::common::description::Nature;

#[derive(Clone, Debug)]
pub(super) struct Opening {
    /// No other node gets `init`.
    has_programs: bool,
    up: BTreeSet<NodeId>,
    initialised: BTreeSet<NodeId>,
}

impl Opening {
    pub(super) fn new(nature: Nature) -> Self {
        Self { has_programs: nature != Nature::Values, up: BTreeSet::new(), initialised: BTreeSet::new() }
    }

    pub(super) fn up(&mut self, node: NodeId) {
        self.up.insert(node);
    }

    pub(super) fn initialised(&mut self, node: NodeId) {
        self.initialised.insert(node);
    }

    pub(super) fn down(&mut self, node: NodeId) {
        self.up.remove(&node);
        self.initialised.remove(&node);
    }

    /// The nodes that run, and have yet to answer `init`.
    pub(super) fn awaited(&self) -> impl Iterator<Item = &NodeId> {
        self.up.difference(&self.initialised).take_while(|_| self.has_programs)
    }
}
