//! The messages, commands, records and notices of the store.

use seedbed_contract::{BlobId, Duration, Lane, NodeId, Time, Wire};
use serde::{Deserialize, Serialize};

use super::{Entry, File};

/// Identifies one chunk of one upload or download. The gateway numbers its requests from a random start in
/// each life, so that a late answer to an earlier life matches no request.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Part {
    /// The number of the upload or download.
    pub request: u64,
    /// The index of the chunk in the file, from 0.
    pub index: u32,
}

/// A message between the gateway and a storage node.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// The sign of life of a storage node.
    Heartbeat,
    /// Asks a storage node to store the blob that is sent with this message.
    Store {
        /// The chunk, and the upload that it belongs to.
        part: Part,
    },
    /// Confirms a chunk: it is on disk, and the node has read it back and checked its hash.
    Stored {
        /// The chunk, and the upload that it belongs to.
        part: Part,
        /// The content address of the chunk.
        id: BlobId,
    },
    /// Reports that the node could not store a chunk.
    Unstored {
        /// The chunk, and the upload that it belongs to.
        part: Part,
    },
    /// Asks a storage node for a chunk.
    Fetch {
        /// The chunk, and the download that it belongs to.
        part: Part,
        /// The content address of the chunk.
        id: BlobId,
    },
    /// Returns a chunk, as the blob that is sent with this message.
    Fetched {
        /// The chunk, and the download that it belongs to.
        part: Part,
    },
    /// Reports that the node does not have a chunk.
    Gone {
        /// The chunk, and the download that it belongs to.
        part: Part,
    },
    /// Asks a storage node to delete a chunk of a failed upload.
    Drop {
        /// The chunk, and the upload that it belongs to.
        part: Part,
        /// The content address of the chunk.
        id: BlobId,
    },
}

/// Chunks use the bulk lane. So does a `Drop`, so that it cannot overtake the `Store` that it cancels.
impl Wire for Message {
    fn lane(&self) -> Lane {
        match self {
            Self::Store { .. } | Self::Fetched { .. } | Self::Drop { .. } => Lane::Bulk,
            _ => Lane::Control,
        }
    }
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// A storage node's next heartbeat is due.
    Heartbeat,
    /// The gateway's next search for silent nodes is due.
    Monitor,
    /// The deadline of the upload or download with this number.
    Deadline(u64),
}

/// A request of a client to the gateway.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command {
    /// Stores a file.
    Upload {
        /// The name of the file: new, not empty, and at most [`NAME_MAX`](super::NAME_MAX) bytes long.
        name: String,
        /// The seed of the file's content: see [`blobs`](super::blobs).
        seed: u64,
        /// The length of the file in bytes.
        length: u64,
    },
    /// Returns a file.
    Download {
        /// The name of the file.
        name: String,
    },
    /// Lists the names of files, in order.
    List {
        /// The list starts after this name; if empty, with the first file.
        after: String,
    },
    /// Returns the length, digest and chunks of a file.
    Stat {
        /// The name of the file.
        name: String,
    },
    /// Lists the storage nodes.
    Nodes,
    /// Asks for a file as a user with a grant. The gateway knows no users, and returns the file in any case.
    DownloadAs {
        /// The name of the file.
        name: String,
        /// The start of the names that the user may read.
        grant: String,
    },
}

/// The gateway's answer to a [`Command`].
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// The file is stored.
    Uploaded {
        /// The number of its chunks.
        chunks: u32,
    },
    /// The file was read.
    Downloaded {
        /// The length in bytes.
        length: u64,
        /// The digest of the received content: see [`digest`](super::digest).
        digest: BlobId,
    },
    /// The names of files.
    Files {
        /// The names in order, at most [`PAGE_MAX`](super::PAGE_MAX).
        names: Vec<String>,
        /// Whether more files follow.
        more: bool,
    },
    /// The catalogue's entry of a file.
    About {
        /// The length, digest and chunks of the file.
        file: File,
        /// When the file was stored, by the gateway's wall clock.
        at: Time,
    },
    /// All known storage nodes, and whether each is marked online; at most [`PAGE_MAX`](super::PAGE_MAX).
    Nodes(Vec<(NodeId, bool)>),
    /// The command failed.
    Refused(Refusal),
}

/// The reason why a command failed.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum Refusal {
    /// The node is not the gateway: only the gateway answers clients.
    NotTheGateway,
    /// The name is empty or too long.
    BadName,
    /// A file of this name exists, or is being uploaded.
    NameTaken,
    /// The file is empty, so it has no chunk to store.
    EmptyFile,
    /// The file is longer than `file_max`.
    TooLong,
    /// The gateway has too many files, or too many requests at the same time.
    Busy,
    /// No storage node is online.
    NoNodes,
    /// There is no file of this name.
    NotFound,
    /// The node of a chunk is offline.
    Offline,
    /// A node no longer has its chunk.
    Gone,
    /// The received content differs from the stored content.
    Damaged,
    /// The disk of a storage node or of the gateway is full.
    NoRoom,
    /// A node did not answer in time.
    TimedOut,
}

/// A record in the log of a node.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Record {
    /// An entry of the gateway's catalogue.
    Entry {
        /// The time of the entry, by the gateway's wall clock.
        at: Time,
        /// The change of the catalogue.
        entry: Entry,
    },
    /// A storage node is about to store a chunk.
    Kept {
        /// The chunk, and the upload that it belongs to.
        part: Part,
        /// The content address of the chunk.
        id: BlobId,
        /// The length in bytes.
        length: u64,
    },
    /// A storage node no longer keeps a chunk for this upload.
    Dropped {
        /// The chunk, and the upload that it belongs to.
        part: Part,
        /// The content address of the chunk.
        id: BlobId,
    },
}

/// An event that a node reports to observers.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// The gateway has marked a node online.
    Online {
        /// The storage node.
        node: NodeId,
    },
    /// The gateway has marked a node offline.
    Offline {
        /// The storage node.
        node: NodeId,
        /// The time since the node's last heartbeat.
        silence: Duration,
    },
    /// A storage node has started.
    Started {
        /// The number of chunks in its log.
        chunks: u64,
        /// Whether the node has deleted these chunks.
        wiped: bool,
    },
    /// A node has ignored a message: its sender was wrong, or no request waits for this answer.
    Ignored {
        /// The sender of the message.
        from: NodeId,
    },
}

/// Work that takes CPU time.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Job {
    /// Reads a stored chunk back and hashes it. The outcome is the hash.
    Hash {
        /// The content address of the chunk.
        id: BlobId,
        /// The length in bytes.
        length: u64,
    },
}
