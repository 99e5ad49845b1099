//! A store for files that repairs itself.
//!
//! A file is a list of chunks, each of which has copies on several nodes. The [`Catalogue`] is a machine on the replicated
//! log. It lists the files, their chunks, and the holders of each chunk. Every node stores chunks, and is a gateway for
//! clients. The leader of the log watches the nodes, and orders repair and migration. The protocol never looks into a chunk:
//! the HTTP API or a simulated client [encrypts](cipher) it first. Files may share chunks, which the catalogue then counts.
//!
//! # Read first
//!
//! 1. `node.rs`: the state of a node, and its `step`.
//! 2. `gateway/writing.rs`: how a chunk gets its copies.
//! 3. `leader/repair.rs`: how lost copies are made again.
//! 4. `chunking/mod.rs`: how a file is cut into chunks.
//!
//! `experiment/` has the probe, the raw tables and the workloads. `subject.rs` connects them with the protocol.
//!
//! # How the catalogue and the disks stay in step
//!
//! - A node registers at each start, and gets a new *incarnation*. Its copies count once it has compared its disk with the
//!   catalogue, by [set reconciliation](seedbed_core_documents::reconcile).
//! - A node that has synced a chunk gives the gateway a [`Receipt`]. The catalogue takes the chunk with enough receipts.
//! - All later changes of holders come from the holder itself, as a [`Report`]. The catalogue answers which of the reported
//!   chunks the node may delete. So the log orders all deletions, and two nodes never both take their copy for the spare one.
//! - A report carries a *fence*: the catalogue refuses the node's earlier receipts from then on. The node deletes only chunks
//!   whose receipts are behind the fence. So a slow upload never commits a chunk that was deleted as an orphan.
//!   While a chunk waits for further copies, the gateway has its receipts renewed.
//!
//! All else is a hint, which may get lost or come from a deposed leader. No safety property depends on a clock.
//!
//! # Example
//!
//! Rendezvous hashing puts the copies of a chunk on the nodes with the smallest [distance](policy::Chunk::distance). So the loss of a
//! node moves only its own copy. A [`PlacementPolicy`](policy::PlacementPolicy) can replace this rule.
//!
//! ```
//! use seedbed_contract::NodeId;
//! use seedbed_core_files::CHUNK;
//! use seedbed_core_files::policy::Chunk;
//!
//! fn place(chunk: &Chunk, nodes: &[NodeId]) -> Vec<NodeId> {
//!     let mut ranked = nodes.to_vec();
//!     ranked.sort_by_key(|node| chunk.distance(*node));
//!     ranked.truncate(chunk.copies);
//!     ranked
//! }
//!
//! let (hash, copies) = (0x5eed, 3);
//! let chunk = Chunk::new(hash, CHUNK as u64, copies);
//! let mut nodes: Vec<NodeId> = (0..6).map(NodeId).collect();
//! let before = place(&chunk, &nodes);
//!
//! nodes.retain(|node| *node != before[0]);
//! let after = place(&chunk, &nodes);
//! assert_eq!(after[..2], before[1..], "two copies stay where they are");
//! assert!(!before.contains(&after[2]), "repair makes the third on another node");
//! ```
//!
//! The manual has experiments with whole clusters, in `docs/cores/storage.md`.

mod alarms;
mod catalogue;
mod chunking;
pub mod cipher;
mod code;
mod experiment;
mod gateway;
mod health;
mod layout;
mod leader;
mod messages;
mod node;
mod parameters;
mod placement;
pub mod policy;
pub mod shared_metrics;
mod storage;
mod subject;
mod wire;

pub use catalogue::{
    Answer, Catalogue, Census, Condition, Entry, File, FileError, Listing, Location, Metadata, NAME_MAX,
    NewChunk, Output, Part, Person, Query, Quota, Receipt, Relocation, Report, Rules, Share, Upload,
    VIEW_SECONDS, VIEWS_MAX, Viewer, check_name,
};
pub use catalogue::{
    BUCKET_MAX, Bucket, Chosen, Deletion, FirstSegment, KEY_MAX, ListedMultipart, Multipart, ObjectAnswer,
    ObjectEntry, ObjectError, ObjectQuery, PlacedSegment, SEGMENTS_MAX, Segment,
};
pub use experiment::probe::FilesProbe;
pub use experiment::workload::corpus::Edits;
pub use health::{Health, NodeHealth, Progress, Room};
pub use layout::{Assignment, Holdings, Layout, NodeState, StorageNode, WEIGHT_MAX, ZONE_MAX};
pub use messages::{Command, Job, JobOutcome, Message, Notice, Piece, Record, Reply, Timer};
pub use node::Files;
pub use parameters::{Config, Flaw, Load, Parameters};
use seedbed_contract::rendezvous::distance;

// For the gateways of deployed nodes, for backups, and for the published store that shares the metrics.
#[doc(hidden)]
pub use self::{
    chunking::{
        Chunking, ChunkingError, Cutter, Descriptor, KeyedChunk, PartFormat, Position, Sealer, SingleChunk,
    },
    experiment::tally::{DOWNLOAD_FAILED, DOWNLOADS, Tally, Transfer, TransferEnd, UPLOAD_FAILED, UPLOADS},
    gateway::window::{Slot, Window},
};

/// The name of the protocol.
pub const NAME: &str = "files";
/// The name of the parameter that holds the cluster key.
pub const CLUSTER_KEY: &str = "cluster_key";
/// The maximum number of bytes of a file in one chunk. Without a chunker, each chunk but the last has this size.
pub const CHUNK: usize = 1 << 20;
/// The catalogue itself holds files up to this size.
pub const INLINE_MAX: usize = 4 << 10;
/// The size of the largest file.
pub const FILE_MAX: u64 = 1 << 40;

type Cx<'a> = seedbed_contract::Context<'a, Files>;
