//! A cloud store with one gateway: it splits files into chunks, and stores each chunk on one storage node.
//!
//! Node 0 is the gateway. It splits a file with [`split`], distributes the chunks to the storage nodes
//! round-robin, and records the node of each chunk in its [`Catalogue`]. For a download, it asks these nodes
//! for the chunks. All other nodes are storage nodes: they store chunks and send heartbeats. The gateway
//! marks silent ones offline.
//!
//! This is a *faithful* model of "Distributed Cloud Storage" as its authors published it, including its
//! flaws. [`Parameters`] has a switch for each flaw in the behaviour of a node, on by default:
//!
//! - `wipe_on_restart`: a storage node deletes its directory when it restarts. The gateway keeps its map of
//!   chunks, so the loss goes unnoticed.
//! - `uneven_split`: a chunk is a third of the length, *rounded down*. So most files get a fourth chunk of
//!   one or two bytes, and need one more node to be up.
//! - `first_nodes_first`: each file starts at the first node, so nodes after the fourth or fifth stay empty.
//! - `leave_orphans`: if an upload fails, the chunks that are already stored stay on their nodes.
//!
//! There is one copy of each chunk. If each node is up with probability `p`, a file on `c` nodes is available
//! with probability `p^c`. Replication, repair and a redundant gateway are left to other protocols.
//!
//! Deviations from the original: chunks have content addresses. A storage node reads each new chunk back and
//! checks its hash before it confirms it. The gateway refuses a download that cannot succeed after
//! `request_timeout`, instead of letting it hang.

mod catalogue;
mod content;
mod gateway;
mod messages;
mod parameters;
mod probe;
pub mod split;
mod storage;
mod subject;

use std::sync::Arc;

use seedbed_contract::{Context, InputOf, NodeId, Protocol};
use serde::Serialize;

pub use catalogue::{Catalogue, Entry, File, Filed, Output, Placed};
pub use content::{blobs, digest};
pub use gateway::Gateway;
pub use messages::{Command, Job, Message, Notice, Part, Record, Refusal, Reply, Timer};
pub use parameters::{Config, Load, Parameters};
pub use probe::ChunksProbe;
pub use storage::Storage;

/// The gateway, which clients talk to.
pub const GATEWAY: NodeId = NodeId(0);

/// The maximum length of a file's name, in bytes.
pub const NAME_MAX: usize = 255;
/// The maximum number of files that a gateway keeps.
pub const FILES_MAX: usize = 1 << 20;
/// The maximum number of uploads and downloads in progress.
pub const REQUESTS_MAX: usize = 4096;
/// The maximum number of chunks that a storage node keeps, and of requests that wait for its disk.
pub const CHUNKS_MAX: usize = 5 * FILES_MAX;
/// The maximum number of names or nodes in one reply.
pub const PAGE_MAX: usize = 1000;

/// A node of the store.
#[derive(Clone, Debug, Serialize)]
pub enum Chunks {
    /// The gateway, node 0.
    Gateway(Gateway),
    /// A storage node: every other node.
    Storage(Storage),
}

impl Chunks {
    /// The state of the gateway, if this node is the gateway.
    #[must_use]
    pub fn gateway(&self) -> Option<&Gateway> {
        match self {
            Self::Gateway(gateway) => Some(gateway),
            Self::Storage(_) => None,
        }
    }

    /// The state of the storage node, if this node is one.
    #[must_use]
    pub fn storage(&self) -> Option<&Storage> {
        match self {
            Self::Gateway(_) => None,
            Self::Storage(storage) => Some(storage),
        }
    }
}

impl Protocol for Chunks {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Record;
    type Notice = Notice;
    type Job = Job;
    type Outcome = seedbed_contract::BlobId;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        match me {
            GATEWAY => Self::Gateway(Gateway::new(config)),
            _ => Self::Storage(Storage::new(config)),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match self {
            Self::Gateway(gateway) => gateway.step(input, cx),
            Self::Storage(storage) => storage.step(input, cx),
        }
    }

    fn role(&self) -> &'static str {
        match self {
            Self::Gateway(_) => "gateway",
            Self::Storage(_) => "storage",
        }
    }
}
