//! Outages of all links of one node.

use seedbed_contract::NodeId;
use seedbed_sim::fault::Action;

use crate::ground::cut;

/// Nothing passes between this node and the others, in either direction. [`reconnect`] ends that.
pub(crate) fn disconnect(node: NodeId, nodes: u32) -> [Action; 2] {
    let others: Vec<u32> = (0..nodes).filter(|other| *other != node.0).collect();
    [cut(0, &[node.0], &others), cut(1, &others, &[node.0])]
}

pub(crate) const fn reconnect() -> [Action; 2] {
    [Action::Calm { number: 0 }, Action::Calm { number: 1 }]
}
