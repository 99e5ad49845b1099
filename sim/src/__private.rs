//! Plumbing for the other crates of Seedbed. It may change in any version.

use seedbed_contract::NodeId;
use serde::Serialize;

use crate::network::{self, Network};

/// A probability of loss of 1.
pub const TOTAL_LOSS: u64 = u64::MAX;

/// The name of a value's variant, if it is an enum.
pub fn variant_name(value: &impl Serialize) -> Option<&'static str> {
    network::kind_of(value)
}

/// Whether a link is neither cut nor loses all its messages.
#[must_use]
pub fn carries_messages(network: &Network, from: NodeId, to: NodeId) -> bool {
    network.carries_messages(from, to)
}

/// Whether some link loses all its messages without a fault.
#[must_use]
pub fn has_dead_links(network: &Network) -> bool {
    network.has_dead_links()
}
