//! An edge cache: each key has an owner, which asks the origin once for all nodes, and a replicated log orders purges.
//!
//! A node serves from its [`Store`] only while it has a lease. It gets one by a linearizable read of the latest purges, counted
//! from when it asked. So a purge is complete when each node has confirmed it, or one lease after it was committed.
//!
//! The protocol [`Cache`] holds no content. An *edge* does: the HTTP proxy of a real node, or a model of it in the simulator.

mod eviction;
mod load;
mod messages;
mod model;
mod node;
mod parameters;
pub mod policy;
mod purges;
mod sizes;
mod store;
mod subject;
#[cfg(test)]
mod tests;
mod trace;

pub use eviction::Eviction;
pub use eviction::Policy;
pub use load::{Load, Request};
pub use messages::{Command, Header, Message, News, Notice, Reply, Status, Ticket, Timer};
pub use node::Cache;
pub use parameters::{Config, Flaw, Parameters};
pub use purges::{Answer, Entry, History, PATTERN_MAX, Purge, Purges, Query, decoded};
pub use store::{Cached, Store};
pub use subject::CacheProbe;

use seedbed_contract::{BlobId, NodeId};

/// The name of the protocol.
pub const NAME: &str = "cache";

type Cx<'a> = seedbed_contract::Context<'a, Cache>;

/// 64 uniform bits that follow from these bytes.
fn hash(bytes: &[u8]) -> u64 {
    u64::from_le_bytes(blake3::hash(bytes).as_bytes().as_chunks().0[0])
}

/// The node that owns a key, by rendezvous hashing.
pub fn owner(key: &[u8], nodes: impl IntoIterator<Item = NodeId>) -> Option<NodeId> {
    let id = BlobId(blake3::hash(key).into());
    nodes.into_iter().min_by_key(|node| (seedbed_contract::rendezvous::distance(id, *node), *node))
}
