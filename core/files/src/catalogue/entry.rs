//! The changes of the catalogue, as its log has them.

use bytes::Bytes;
use seedbed_contract::{BlobId, Duration, NodeId, Time};
use serde::{Deserialize, Serialize};

use super::{FileError, ObjectEntry};
use crate::{Assignment, Holdings, NodeState};

/// A change of the catalogue.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Entry {
    /// The rules of a new leader.
    Rules(Rules),
    /// Writes a file of at most one chunk.
    Put {
        /// Its name.
        name: String,
        /// What must be true of the file that it replaces.
        condition: Condition,
        /// Its description.
        metadata: Metadata,
        /// Its content, if it is small.
        inline: Bytes,
        /// Otherwise, its chunk. [`Command::Write`](crate::Command::Write) fills it in.
        chunk: Option<NewChunk>,
    },
    /// Begins the upload of a longer file, or finds the one with the same name and tag.
    Begin {
        /// The name of the file.
        name: String,
        /// What must be true of the file that it replaces.
        condition: Condition,
        /// Its description so far.
        metadata: Metadata,
        /// Stands for the content, if the upload can be resumed.
        tag: Option<[u8; 16]>,
    },
    /// Adds a part to an upload. If it has that part already, the earlier one stays.
    Append {
        /// The upload.
        upload: u64,
        /// The number of the part, from 0.
        index: u32,
        /// The bytes of the file in it.
        size: u32,
        /// What the gateway needs for the checksum of the file.
        checksum: Bytes,
        /// Its chunk. [`Command::Write`](crate::Command::Write) fills it in.
        chunk: Option<NewChunk>,
    },
    /// Makes a file of an upload that has all parts.
    Finish {
        /// The upload.
        upload: u64,
        /// What must be true of the file that it replaces.
        condition: Condition,
        /// Its description.
        metadata: Metadata,
    },
    /// Gives up an upload.
    Abort(u64),
    /// Deletes a file.
    ///
    /// - `0`: its name.
    /// - `1`: what must be true of it.
    Delete(String, Condition),
    /// Gives a file another name.
    ///
    /// - `0`: its present name.
    /// - `1`: its new name.
    /// - `2`: what must be true of the file that has the new name.
    Move(String, String, Condition),
    /// Replaces envelopes. Each item is the name of a file, the version that it must still have, and its new envelope.
    Rewrap(Vec<(String, u64, Bytes)>),
    /// Sets or removes a quota.
    ///
    /// - `0`: the folder, with a slash at its end; empty for the whole store.
    /// - `1`: the maximum number of bytes in it. None removes the quota.
    Quota(String, Option<u64>),
    /// Changes where a node is, and how much it stores.
    ///
    /// - `0`: the node.
    /// - `1`: its zone, weight and capacity.
    Assign(NodeId, Assignment),
    /// Asks all nodes for a scrub.
    Scrub,
    /// A node has started.
    Register {
        /// The node.
        node: NodeId,
        /// The identity of the catalogue to which its chunks belong.
        catalogue: Option<u64>,
        /// What its parameters say.
        assignment: Assignment,
        /// What its disk holds.
        holdings: Holdings,
    },
    /// A node tells of its chunks.
    Report(Report),
    /// The leader's verdict on a node.
    ///
    /// - `0`: the node.
    /// - `1`: the incarnation that the leader has judged. A verdict on another than the latest one has no effect.
    /// - `2`: the new state.
    State(NodeId, u64, NodeState),
    /// Shares a file.
    ///
    /// - `0`: a random id for the share.
    /// - `1`: the share.
    Share(u64, std::sync::Arc<super::Share>),
    /// Removes a share.
    Unshare(u64),
    /// Counts a view.
    ///
    /// - `0`: the id of the share.
    /// - `1`: the id of the view. Requests with the same id count once.
    /// - `2`: the time, in seconds since 1970.
    View(u64, u64, u64),
    /// Changes buckets and objects.
    Object(ObjectEntry),
    /// Frees no chunk for this long, because a backup reads files that clients may have deleted meanwhile.
    Hold(Duration),
}

impl Entry {
    /// The place for the chunk, if the entry brings one.
    pub(crate) const fn chunk_mut(&mut self) -> Option<&mut Option<NewChunk>> {
        match self {
            Self::Put { chunk, .. }
            | Self::Append { chunk, .. }
            | Self::Object(ObjectEntry::Put { chunk, .. }) => Some(chunk),
            _ => None,
        }
    }
}

/// The [`Parameters`](crate::Parameters) on which the effect of entries depends.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Rules {
    pub(crate) copies: u8,
    pub(crate) write_quorum: u8,
    pub(crate) keep_deleted: Duration,
    pub(crate) keep_uploads: Duration,
}

/// What a change expects of a name.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Condition {
    /// Nothing.
    None,
    /// There is no such file.
    Absent,
    /// There is such a file.
    Present,
    /// The file has this version.
    Version(u64),
}

impl Condition {
    pub(super) fn check(self, version: Option<u64>) -> Result<(), FileError> {
        let holds = match self {
            Self::None => true,
            Self::Absent => version.is_none(),
            Self::Present => version.is_some(),
            Self::Version(expected) => version == Some(expected),
        };
        if holds { Ok(()) } else { Err(version.map_or(FileError::Absent, FileError::Version)) }
    }
}

/// What the gateway says of a file.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Metadata {
    /// Its length in bytes.
    pub size: u64,
    /// When it was written, in seconds since 1970.
    pub modified: u64,
    /// Its media type, or nothing.
    pub media_type: String,
    /// Its key and its checksum, encrypted with the cluster key.
    pub envelope: Bytes,
}

/// A chunk that nodes have stored for an upload.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct NewChunk {
    pub(crate) id: BlobId,
    pub(crate) length: u32,
    pub(crate) receipts: Vec<Receipt>,
}

/// The word of a node that it has a chunk on disk.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Receipt {
    pub(crate) node: NodeId,
    pub(crate) incarnation: u64,
    /// By the node's steady clock.
    pub(crate) at: Time,
}

/// What a node tells the catalogue of its disk.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Report {
    pub(crate) node: NodeId,
    pub(crate) incarnation: u64,
    /// Rises with each report, so that a late one has no effect.
    pub(crate) number: u64,
    /// Receipts up to this time are void.
    pub(crate) fence: Time,
    /// Chunks, and whether the node has them.
    pub(crate) chunks: Vec<(BlobId, bool)>,
    /// The bytes of chunks that the disk takes in all.
    pub(crate) disk: Option<u64>,
    /// Whether the node has now reported every difference between its disk and the catalogue.
    pub(crate) is_verified: bool,
}
