//! A view without the states of nodes, so that code which needs only links and faults is not compiled for each protocol.

use std::sync::Arc;

use seedbed_contract::{ActiveFault, Context, InputOf, Never, NodeId, Protocol, Time, View};
use serde::Serialize;

pub(super) struct Links<'v, P>(pub(super) &'v dyn View<P>);

pub(super) type LinksView<'v> = &'v dyn View<Hidden>;

/// Stands for any protocol.
#[derive(Clone, Serialize)]
pub(super) struct Hidden;

impl Protocol for Hidden {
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

impl<P: Protocol> View<Hidden> for Links<'_, P> {
    fn now(&self) -> Time {
        self.0.now()
    }

    fn nodes(&self) -> u32 {
        self.0.nodes()
    }

    fn state(&self, node: NodeId) -> Option<&Hidden> {
        self.0.is_up(node).then_some(&Hidden)
    }

    fn clock(&self, node: NodeId) -> Time {
        self.0.clock(node)
    }

    fn linked(&self, from: NodeId, to: NodeId) -> bool {
        self.0.linked(from, to)
    }

    fn delivers(&self, from: NodeId, to: NodeId) -> bool {
        self.0.delivers(from, to)
    }

    fn is_frozen(&self, node: NodeId) -> bool {
        self.0.is_frozen(node)
    }

    fn faults(&self) -> Vec<ActiveFault> {
        self.0.faults()
    }

    fn is_byzantine(&self, node: NodeId) -> bool {
        self.0.is_byzantine(node)
    }
}
