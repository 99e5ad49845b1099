//! A view that hides the states of nodes, so that code which needs only links and faults is not compiled for each protocol.

use std::sync::Arc;

use seedbed_contract::declarations::IsQuorum;
use seedbed_contract::{ActiveFault, Context, InputOf, Never, NodeId, Protocol, Time, View};
use serde::Serialize;

pub(super) struct ErasedView<'v, P> {
    pub(super) view: &'v dyn View<P>,
    pub(super) quorums: Option<IsQuorum<P>>,
}

pub(super) type QuorumViewRef<'v> = &'v dyn QuorumView;

/// A type-erased view with a quorum test, which is the only query that needs the state of a node.
pub(super) trait QuorumView: View<ErasedProtocol> {
    fn has_quorums(&self) -> bool;
    fn is_quorum(&self, leader: NodeId, nodes: &[NodeId]) -> bool;
}

impl<P: Protocol> QuorumView for ErasedView<'_, P> {
    fn has_quorums(&self) -> bool {
        self.quorums.is_some()
    }

    fn is_quorum(&self, leader: NodeId, nodes: &[NodeId]) -> bool {
        self.quorums.zip(self.view.state(leader)).is_some_and(|(is_quorum, state)| is_quorum(state, nodes))
    }
}

/// A placeholder for the protocol's type in an [`ErasedView`].
#[derive(Clone, Serialize)]
pub(super) struct ErasedProtocol;

impl Protocol for ErasedProtocol {
    const VERSION: u16 = 1;
    type Config = ();
    type Message = Never;
    type Timer = Never;
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(_: &Arc<()>, _: NodeId) -> Self {
        Self
    }

    fn step(&mut self, _: InputOf<Self>, _: &mut Context<'_, Self>) {}
}

impl<P: Protocol> View<ErasedProtocol> for ErasedView<'_, P> {
    fn now(&self) -> Time {
        self.view.now()
    }

    fn nodes(&self) -> u32 {
        self.view.nodes()
    }

    fn state(&self, node: NodeId) -> Option<&ErasedProtocol> {
        self.view.is_up(node).then_some(&ErasedProtocol)
    }

    fn clock(&self, node: NodeId) -> Time {
        self.view.clock(node)
    }

    fn linked(&self, from: NodeId, to: NodeId) -> bool {
        self.view.linked(from, to)
    }

    fn delivers(&self, from: NodeId, to: NodeId) -> bool {
        self.view.delivers(from, to)
    }

    fn is_frozen(&self, node: NodeId) -> bool {
        self.view.is_frozen(node)
    }

    fn faults(&self) -> Vec<ActiveFault> {
        self.view.faults()
    }

    fn is_byzantine(&self, node: NodeId) -> bool {
        self.view.is_byzantine(node)
    }
}
