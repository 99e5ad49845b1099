//! All that a node exchanges with its peers, its clients and its disk.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::users::Grant;
use seedbed_contract::{Blob, BlobId, Lane, NodeId, Wire, variant};
use seedbed_core_log::{self as replication, GroupStatus, Outcome};
use serde::{Deserialize, Serialize};

use super::{
    Answer, Entry, FileError, Health, Layout, Location, NodeHealth, NodeState, ObjectEntry, ObjectQuery,
    Progress, Query, Receipt, wire,
};

/// A message between nodes.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// Between the replicas of the catalogue.
    Log(Box<replication::Message<Arc<Entry>, Query, Answer>>),
    /// To the leader: this incarnation is alive.
    Heartbeat(Option<u64>),
    /// The leader's answer to a heartbeat.
    ///
    /// - `0`: the entry of the log at which the leader has this layout. A node ignores an older layout.
    /// - `1`: the layout, or its changes.
    /// - `2`: the progress of repair.
    Layout(u64, Arc<Layout>, Progress),
    /// Store the chunk beside this message. Without a chunk, the node declines, which shows that all earlier ones have arrived.
    Store,
    /// A chunk is on disk. A gateway sends this back to get a newer receipt.
    ///
    /// - `0`: the chunk.
    /// - `1`: the receipt that the gateway hands to the catalogue.
    Stored(BlobId, Receipt),
    /// A chunk is not stored.
    ///
    /// - `0`: the chunk.
    /// - `1`: whether the node lacks the room. Otherwise it is not ready, and another attempt may succeed.
    NotStored(BlobId, bool),
    /// Send a chunk.
    Fetch(BlobId),
    /// The chunk is beside this message, if the sender has a good copy.
    Fetched(BlobId),
    /// From the leader: get copies of these chunks.
    Copy(Vec<Location>),
    /// From the leader: report these chunks, which may be spare.
    Check(Vec<BlobId>),
    /// To the leader: a turn in the comparison of a disk with the catalogue.
    Compare {
        /// The incarnation of the sender.
        incarnation: u64,
        /// A random number for this turn.
        nonce: u64,
        /// The first chunk of the compared range.
        from: BlobId,
        /// The number of the turn before, and the message of the reconciler; none at the start.
        turn: Option<(u64, Bytes)>,
    },
    /// The leader's answer.
    Compared {
        /// The number of the turn.
        nonce: u64,
        /// The first chunk after the range.
        until: Option<BlobId>,
        /// The message of the reconciler, unless it has ended.
        turn: Option<Bytes>,
        /// Chunks that the catalogue lists for the node, and that it seems to lack.
        listed: Vec<BlobId>,
    },
    /// A client asks for the health of the store, or a transfer takes long.
    Ping(u64),
    /// The answer to a ping.
    ///
    /// - `0`: the number of the ping.
    /// - `1`: what the sender says of itself.
    Pong(u64, NodeHealth),
    /// Store a chunk, a piece of which is beside this message.
    StorePiece(Piece),
    /// The answer to a piece that does not complete its chunk.
    ///
    /// - `0`: the chunk.
    /// - `1`: the number of its first bytes that the sender has.
    PieceKept(BlobId, u64),
    /// Send a piece of a chunk. A node without a good copy answers with [`Fetched`](Self::Fetched).
    FetchPiece {
        /// The chunk.
        id: BlobId,
        /// The number of its bytes before the piece.
        offset: u64,
        /// The maximum length of the piece.
        length: u64,
    },
    /// The piece is beside this message.
    FetchedPiece(Piece),
}

/// Where a piece of a chunk belongs.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Piece {
    /// The chunk.
    pub id: BlobId,
    /// The length of the chunk.
    pub total: u64,
    /// The number of its bytes before the piece.
    pub offset: u64,
}

impl Wire for Message {
    fn lane(&self) -> Lane {
        match self {
            Self::Log(message) if message.lane() == Lane::Bulk && !overtakes_chunks(message) => Lane::Bulk,
            Self::Store | Self::Fetched(_) | Self::StorePiece(_) | Self::FetchedPiece(_) => Lane::Bulk,
            Self::Layout(_, layout, _) if wire::is_long_layout(layout) => Lane::Bulk,
            _ => Lane::Control,
        }
    }

    fn kinds() -> Vec<&'static str> {
        [variant::names::<Self>(), wire::KINDS].concat()
    }

    #[inline]
    fn kind(&self, from: NodeId, blob: Option<&Blob>) -> Option<&'static str> {
        wire::kind(self, from, blob).or_else(|| variant::name_of(self))
    }
}

/// Whether a bulk message of the log takes the control lane here. Behind the chunks, each commit would wait for a whole window.
fn overtakes_chunks(message: &replication::Message<Arc<Entry>, Query, Answer>) -> bool {
    /// Enough for a report or for two inline files. A longer message would delay heartbeats into an election.
    const BYTES_MAX: u64 = 10 << 10;
    let is_urgent = match message {
        replication::Message::Append { entries, .. } => !entries.is_empty(),
        replication::Message::Request { .. } | replication::Message::Answer { .. } => true,
        _ => false,
    };
    is_urgent && message.size() <= BYTES_MAX
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// Those of the log.
    Log(replication::Timer),
    /// All periodic work, and the delays of hedged reads.
    Heartbeat,
}

/// What a client asks of any node.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command {
    /// A request for the catalogue or its log.
    Log(replication::Command<Arc<Entry>, Query>),
    /// Stores a chunk on enough nodes, then commits an entry with it.
    ///
    /// - `0`: the entry, [`Entry::Put`] or [`Entry::Append`]. The node fills in its `chunk`.
    /// - `1`: the content of the chunk.
    Write(Box<Entry>, Blob),
    /// Gets a chunk from any node.
    Read(Location),
    /// Counts the good copies.
    Health,
    /// For simulations: writes a file. Only short files have bytes.
    ///
    /// - `0`: the name of the file.
    /// - `1`: the seed from which its content follows.
    /// - `2`: its size in bytes.
    Upload(String, u64, u64),
    /// For simulations: reads all chunks of a file.
    Download(String),
    /// For simulations: reads all chunks of a file for a user.
    ///
    /// - `0`: the name of the file.
    /// - `1`: the grant of the user.
    DownloadAs(String, Box<Grant>),
    /// For simulations: writes a file as a multipart upload of S3. Its bucket is created if it is missing.
    UploadInParts {
        /// The name of the file, which begins with a bucket.
        name: String,
        /// The seed from which its content follows.
        seed: u64,
        /// Its size in bytes.
        size: u64,
    },
}

impl From<Entry> for Command {
    fn from(entry: Entry) -> Self {
        Self::Log(replication::Command::Change { entry: Arc::new(entry), key: None })
    }
}

impl From<ObjectEntry> for Command {
    fn from(entry: ObjectEntry) -> Self {
        Entry::Object(entry).into()
    }
}

impl From<ObjectQuery> for Command {
    fn from(query: ObjectQuery) -> Self {
        Query::Object(query).into()
    }
}

impl From<Query> for Command {
    fn from(query: Query) -> Self {
        Self::Log(replication::Command::Query(query))
    }
}

/// The reply to a command.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// The answer of the catalogue, if it is not a refusal.
    Answer(Answer),
    /// The members of the log.
    Members(Box<GroupStatus>),
    /// A chunk, whose hash is verified.
    Chunk(Blob),
    /// The health of the store.
    Health(Box<Health>),
    /// A simulated file was read.
    ///
    /// - `0`: the seed of its content.
    /// - `1`: a hash of all that was read.
    Downloaded(u64, BlobId),
    /// The command has failed.
    Refused(FileError),
    /// The grant of a simulated user does not cover the file.
    Forbidden,
}

impl From<Outcome<Answer>> for Reply {
    fn from(outcome: Outcome<Answer>) -> Self {
        match outcome {
            Outcome::Done { answer: Answer::Refused(error), .. } => Self::Refused(error),
            Outcome::Done { answer, .. } => Self::Answer(answer),
            Outcome::Status(status) => Self::Members(status),
            Outcome::Refused(refusal) => Self::Refused(refusal.into()),
        }
    }
}

/// What a node keeps besides its chunks.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Record {
    /// The log of the catalogue.
    Log(replication::Record<Arc<Entry>>),
    /// The identity of the catalogue to which the chunks belong.
    Catalogue(u64),
}

/// What a node tells observers.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// An event of the log.
    Log(replication::Notice),
    /// The catalogue has a new state for a node.
    Storage {
        /// The node.
        node: NodeId,
        /// Its state.
        state: NodeState,
    },
    /// This node has found its copy of a chunk damaged or missing.
    Damaged(BlobId),
    /// It has synced a chunk.
    Stored(BlobId),
    /// This node has deleted a spare copy.
    ///
    /// - `0`: the chunk.
    /// - `1`: the entry of the log at which the copy was spare.
    Deleted(BlobId, u64),
    /// It has fetched a chunk of this length, for repair or migration.
    Copied(u32),
    /// The leader has ordered the first copies.
    RepairBegan,
    /// All chunks have enough copies again, in the right places.
    RepairEnded,
    /// This node has verified all its chunks.
    Scrubbed,
}

/// A question to the disk.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Job {
    /// Which chunks it has after this one.
    List(Option<BlobId>),
    /// How many more bytes it takes.
    Room,
}

/// Its answer.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum JobOutcome {
    /// Chunks with their lengths; none at the end.
    Listed(Vec<(BlobId, u64)>),
    /// The bytes, if there is a limit.
    Room(Option<u64>),
}
