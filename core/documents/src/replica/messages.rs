//! The messages, commands, records and notices of replicas.

use std::fmt;
use std::str::FromStr;

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, CommandId, Json, Lane, NodeId, Wire};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::anti_entropy::sweep::{SweepAnswer, SweepRequest};
use crate::reconcile::{Counters, SessionOutcome};
use crate::store::{self, Change, Query};
use crate::{DocumentId, DocumentState, Name, Pointer, Refusal, Schema, Stamp, VersionVector, Writer};

/// Identifies a session. The replica that opens it chooses the number.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct SessionId {
    /// The replica that opened the session.
    pub opener: NodeId,
    /// A random number, so that different lives of a replica do not use the same one.
    pub number: u64,
}

/// A message between two replicas. `encoding.rs` has its bytes.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub enum Message {
    /// Sends changes that the receiver did not ask for: fresh writes, or collections that it does not know.
    Push {
        /// The new states, at least one.
        changes: Vec<Change>,
    },
    /// Opens a session, which finds the differences between both replicas.
    Open {
        /// The new session.
        session: SessionId,
        /// The collection to compare.
        collection: Name,
        /// The epoch of the collection.
        epoch: Stamp,
        /// A fingerprint of the states of all collections that the sender knows.
        catalogue: u64,
        /// The sender's version vector: it has every write of these writers up to these times.
        versions: VersionVector,
        /// The input for [`Session::accept`](crate::reconcile::Session::accept).
        body: Vec<u8>,
    },
    /// The next message of a session.
    Step {
        /// The session.
        session: SessionId,
        /// In the first answer, the sender's version vector; empty if it equals the one in `Open`.
        versions: VersionVector,
        /// The input for [`Session::receive`](crate::reconcile::Session::receive).
        body: Vec<u8>,
    },
    /// Sends documents that the receiver lacks, as the session found.
    Documents {
        /// The session.
        session: SessionId,
        /// The number of the batch in this direction, from zero.
        number: u32,
        /// The states of the documents.
        documents: Vec<(DocumentId, DocumentState)>,
        /// Whether this is the last batch.
        last: bool,
    },
    /// Confirms a batch: the receiver has merged it, and synced it to disk.
    Taken {
        /// The session.
        session: SessionId,
        /// The number of the batch.
        number: u32,
        /// Whether the receiver refused nothing in this batch and the ones before.
        whole: bool,
    },
    /// The sender does not have this session, or cannot accept it.
    Closed {
        /// The session.
        session: SessionId,
        /// A fingerprint of the states of all collections that the sender knows.
        catalogue: u64,
    },
    /// Tells the sender's wall clock, or its latest stamp if that is far ahead of the clock.
    Clock {
        /// Milliseconds since 1970.
        wall_ms: u64,
        /// Whether the receiver should answer with its own clock.
        asks: bool,
        /// A fingerprint of the states of all collections that the sender knows.
        catalogue: u64,
    },
    /// Sends a write that the receiver should confirm.
    Keep {
        /// A number that the sender chooses.
        write: WriteId,
        /// The new states, at least one.
        changes: Vec<Change>,
    },
    /// Confirms a write: the receiver has merged it, and synced it to disk.
    Kept {
        /// The number in `Keep`, or the mark of a `LinkProbe`.
        write: WriteId,
    },
    /// Asks for the receiver's state of a document.
    QuorumRead {
        /// The read.
        read: SessionId,
        /// The document, and what the coordinator has of it.
        request: QuorumRequest,
    },
    /// Answers a quorum read. It also confirms a `Keep` that asks for unseen writes, if there are any.
    QuorumAnswer {
        /// The read, or else the coordinator and the mark of that `Keep`.
        read: SessionId,
        /// The changes that the coordinator may lack.
        changes: Vec<Change>,
    },
    /// Asks for a `Kept`, which tells that all earlier bytes have left the link.
    LinkProbe {
        /// A number that the sender chooses.
        mark: u64,
    },
    /// A long message follows.
    Announcement,
    /// Asks a member that may have been away for the documents that it has not synced.
    Review {
        /// The review.
        id: SessionId,
        /// Any collection of the sender. The receiver ignores it.
        collection: Name,
        /// As in `Open`. The receiver ignores it.
        catalogue: u64,
        /// What the sender has forgotten, and how far it has read.
        request: ReviewRequest,
    },
    /// Answers a review.
    ReviewAnswer {
        /// The review.
        id: SessionId,
        /// The next documents, if there are any.
        page: Option<ReviewPage>,
    },
    /// Tells what the sender knows about the writes of former members.
    FormerWrites {
        /// The session that it follows.
        session: SessionId,
        /// The collection of that session.
        collection: Name,
        /// As in `Open`. The receiver ignores it.
        catalogue: u64,
        /// The writes.
        writes: FormerWrites,
    },
    /// Asks for the documents that a deletion by content may concern. A `QuorumAnswer` follows.
    MatchingRead {
        /// The read.
        read: SessionId,
        /// The content, and the coordinator's documents that have it.
        request: MatchingRequest,
    },
    /// Compares a part of a collection and transfers a few documents, on a link that breaks before a session ends.
    Sweep {
        /// The step of the sweep.
        id: SessionId,
        /// What the sender gives, wants and compares.
        request: Box<SweepRequest>,
    },
    /// Answers a `Sweep`. The receiver has merged its documents, and synced them to disk.
    Swept {
        /// The step of the sweep.
        id: SessionId,
        /// The wanted documents, and the results of the comparisons.
        answer: Box<SweepAnswer>,
    },
}

/// Identifies a `Keep`. Its confirmation repeats it.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(from = "u64", into = "u64")]
pub struct WriteId {
    pub(crate) mark: u64,
    /// Whether the sender asks for the writes that it has not seen, as for the write of a majority.
    pub(crate) asks_for_unseen: bool,
}

/// A request for one document.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct QuorumRequest {
    pub(crate) collection: Name,
    pub(crate) epoch: Stamp,
    /// A fingerprint of the states of all collections that the coordinator knows.
    pub(crate) catalogue: u64,
    pub(crate) document: DocumentId,
    /// The hash of the coordinator's state. A member with the same state does not send it.
    pub(crate) known: Option<[u8; 32]>,
}

/// A request for the documents with a certain content.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct MatchingRequest {
    pub(crate) collection: Name,
    /// A fingerprint of the states of all collections that the coordinator knows.
    pub(crate) catalogue: u64,
    pub(crate) content: Json,
    /// The coordinator's matches, with the hashes of their states.
    pub(crate) known: Vec<(DocumentId, [u8; 32])>,
}

/// Asks a member for the documents that it has not synced since before a horizon.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct ReviewRequest {
    /// In the order of their collections.
    pub(crate) horizons: Vec<Horizon>,
    /// The last document that the sender has looked at.
    pub(crate) after: Option<(Name, DocumentId)>,
    /// Whether the sender refuses the member. It then wants an answer only if the member has synced meanwhile.
    pub(crate) is_refused: bool,
}

/// Up to this time, a replica may have forgotten removals that concern the writes of a former member.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct Horizon {
    /// That replica: the sender, unless it has borrowed the horizon.
    pub(crate) owner: NodeId,
    pub(crate) collection: Name,
    pub(crate) epoch: Stamp,
    pub(crate) time: u64,
    /// The writes that the owner claims.
    pub(crate) versions: VersionVector,
}

/// Unsynced documents, in the order of their ids.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct ReviewPage {
    pub(crate) collection: Name,
    pub(crate) documents: Vec<(DocumentId, DocumentState)>,
}

/// The entries for former members in the two version vectors of a collection.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct FormerWrites {
    pub(crate) epoch: Stamp,
    pub(crate) claimed: Vec<Stamp>,
    pub(crate) confirmed: Vec<Stamp>,
}

/// All messages use the bulk lane, so that none delays a heartbeat.
impl Wire for Message {
    fn lane(&self) -> Lane {
        Lane::Bulk
    }

    /// The size of documents without compression, because the compressed size is not guaranteed, and takes
    /// time to compute.
    fn size(&self) -> u64 {
        let of = |state: &DocumentState| OVERHEAD + state.as_bytes().len() as u64;
        match self {
            Self::Documents { documents, .. } => {
                OVERHEAD + documents.iter().map(|(_, state)| of(state)).sum::<u64>()
            }
            Self::Push { changes } | Self::Keep { changes, .. } => {
                let size = |change: &Change| match change {
                    Change::Document { state, .. } => of(state),
                    Change::Collection { .. } => {
                        postcard::serialized_size(change).map_or(0, |size| size as u64)
                    }
                };
                OVERHEAD + changes.iter().map(size).sum::<u64>()
            }
            Self::Sweep { request, .. } => OVERHEAD + request.size(),
            Self::Swept { answer, .. } => OVERHEAD + answer.size(),
            Self::LinkProbe { .. } | Self::Announcement => OVERHEAD,
            _ => postcard::serialized_size(self).map_or(0, |size| size as u64),
        }
    }

    fn kinds() -> Vec<&'static str> {
        vec![
            "Push",
            "Open",
            "Step",
            "Documents",
            "Taken",
            "Closed",
            "Clock",
            "Keep",
            "Kept",
            "QuorumRead",
            "QuorumAnswer",
            "LinkProbe",
            "Announcement",
            "Review",
            "ReviewAnswer",
            "FormerWrites",
            "MatchingRead",
            "Sweep",
            "Swept",
        ]
    }

    #[inline]
    fn kind(&self, _: NodeId, _: Option<&Blob>) -> Option<&'static str> {
        Some(match self {
            Self::Push { .. } => "Push",
            Self::Open { .. } => "Open",
            Self::Step { .. } => "Step",
            Self::Documents { .. } => "Documents",
            Self::Taken { .. } => "Taken",
            Self::Closed { .. } => "Closed",
            Self::Clock { .. } => "Clock",
            Self::Keep { .. } => "Keep",
            Self::Kept { .. } => "Kept",
            Self::QuorumRead { .. } => "QuorumRead",
            Self::QuorumAnswer { .. } => "QuorumAnswer",
            Self::LinkProbe { .. } => "LinkProbe",
            Self::Announcement => "Announcement",
            Self::Review { .. } => "Review",
            Self::ReviewAnswer { .. } => "ReviewAnswer",
            Self::FormerWrites { .. } => "FormerWrites",
            Self::MatchingRead { .. } => "MatchingRead",
            Self::Sweep { .. } => "Sweep",
            Self::Swept { .. } => "Swept",
        })
    }
}

/// The approximate size of an id, a length and a stamp, in bytes.
const OVERHEAD: u64 = 32;

/// The timers of a replica.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// The next round of anti-entropy is due.
    Round,
    /// A session or a quorum read has received no answer.
    Answer(SessionId),
    /// Fresh writes are ready to be sent.
    Tell,
    /// The disk was full: try again.
    Save,
    /// No member has told its clock: take writes without it.
    Held,
    /// Too few members have confirmed a write.
    Copies(CommandId),
    /// The sweep with this member is due to send a request, or has received no answer.
    Sweep(NodeId),
    /// All that the disk took before it was full is synced.
    Synced,
    /// The disk has room again, and everything is written anew.
    Saved,
}

/// A command of a client to a replica.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command {
    /// Creates a collection, or adds atomic fields to its schema.
    CreateCollection {
        /// The name of the collection.
        collection: Name,
        /// The rules by which its documents merge.
        #[serde(default)]
        schema: Schema,
    },
    /// Deletes a collection with all its documents.
    DeleteCollection {
        /// The name of the collection.
        collection: Name,
    },
    /// Lists the names of the collections.
    ListCollections,
    /// Adds a document.
    AddDocument {
        /// The name of the collection.
        collection: Name,
        /// A JSON object, with or without an `_id`.
        document: Json,
    },
    /// Writes several documents, in order. If one is refused, the others are still written.
    WriteDocuments {
        /// The name of the collection.
        collection: Name,
        /// The documents. One with an id replaces the document with that id, if there is one; the others are
        /// added.
        documents: Vec<(Option<DocumentId>, Json)>,
    },
    /// Changes a document with a merge patch (RFC 7396).
    UpdateDocument {
        /// The name of the collection.
        collection: Name,
        /// The id of the document.
        id: DocumentId,
        /// The merge patch.
        patch: Json,
        /// If set, the document is changed only if it has this version.
        #[serde(default)]
        expected: Option<Version>,
    },
    /// Creates a document, or replaces its content.
    PutDocument {
        /// The name of the collection.
        collection: Name,
        /// The id of the document.
        id: DocumentId,
        /// The whole new content.
        document: Json,
        /// If set, the document is replaced only if it has this version.
        #[serde(default)]
        expected: Option<Version>,
    },
    /// Deletes a document.
    DeleteDocument {
        /// The name of the collection.
        collection: Name,
        /// The id of the document.
        id: DocumentId,
        /// If set, the document is deleted only if it has this version.
        #[serde(default)]
        expected: Option<Version>,
    },
    /// Deletes all documents with exactly this content. The `_id` does not count, unless the content has one.
    DeleteMatching {
        /// The name of the collection.
        collection: Name,
        /// The content.
        document: Json,
    },
    /// Reads a document.
    GetDocument {
        /// The name of the collection.
        collection: Name,
        /// The id of the document.
        id: DocumentId,
    },
    /// Reads documents, page by page.
    ReadCollection {
        /// The name of the collection.
        collection: Name,
        /// The filters, the order and the page.
        #[serde(default)]
        query: Query,
    },
    /// Reads the changes since a token.
    ReadChanges {
        /// The name of the collection.
        collection: Name,
        /// The token at which the last reply ended; without one, all changes.
        #[serde(default)]
        after: Option<String>,
        /// The maximum number of changes; 0 means the store's limit.
        #[serde(default)]
        limit: u32,
    },
    /// Reads the rules by which the documents of a collection merge.
    ReadSchema {
        /// The name of the collection.
        collection: Name,
    },
    /// Writes, and answers when several replicas have the write on disk. Around [`GetDocument`](Self::GetDocument), it is a quorum
    /// read: it answers with the merged states of several replicas. Other reads are refused.
    WriteCopies {
        /// The write or the read.
        command: Box<Command>,
        /// The number of replicas, this one included.
        copies: u32,
    },
    /// Writes, and waits for a majority while one can be reached. Otherwise, the reply is [`Unconfirmed`](Reply::Unconfirmed). Around
    /// [`GetDocument`](Self::GetDocument), it reads from a majority if it can. Other reads stay local.
    Majority(Box<Command>),
}

impl Command {
    /// The command inside [`WriteCopies`](Self::WriteCopies) or [`Majority`](Self::Majority), or else this one.
    pub(crate) fn without_copies(&self) -> &Self {
        if let Self::WriteCopies { command, .. } | Self::Majority(command) = self { command } else { self }
    }

    /// Whether the command waits for other replicas.
    pub(crate) const fn has_copies(&self) -> bool {
        matches!(self, Self::WriteCopies { .. } | Self::Majority(_))
    }

    /// Whether the command only removes documents. There is always memory for it.
    pub(super) const fn is_deletion(&self) -> bool {
        matches!(
            self,
            Self::DeleteCollection { .. } | Self::DeleteDocument { .. } | Self::DeleteMatching { .. }
        )
    }

    /// Whether the command changes nothing.
    #[must_use]
    pub const fn is_read(&self) -> bool {
        match self {
            Self::ListCollections
            | Self::GetDocument { .. }
            | Self::ReadCollection { .. }
            | Self::ReadChanges { .. }
            | Self::ReadSchema { .. } => true,
            Self::CreateCollection { .. }
            | Self::DeleteCollection { .. }
            | Self::AddDocument { .. }
            | Self::WriteDocuments { .. }
            | Self::UpdateDocument { .. }
            | Self::PutDocument { .. }
            | Self::DeleteDocument { .. }
            | Self::DeleteMatching { .. }
            | Self::WriteCopies { .. }
            | Self::Majority(_) => false,
        }
    }
}

/// The version of a document: the hash of its state. Equal versions mean equal states. Written as 64
/// hexadecimal digits.
#[derive(Clone, Copy, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Version(pub [u8; 32]);

/// The text is not a version.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("a version has 64 hexadecimal digits")]
pub struct VersionError;

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&HEXLOWER.encode(&self.0))
    }
}

impl fmt::Debug for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Version {
    type Err = VersionError;

    fn from_str(text: &str) -> Result<Self, VersionError> {
        let bytes = HEXLOWER_PERMISSIVE.decode(text.as_bytes()).map_err(|_| VersionError)?;
        bytes.try_into().map(Self).map_err(|_| VersionError)
    }
}

impl Serialize for Version {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            self.0.serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Version {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
        } else {
            <[u8; 32]>::deserialize(deserializer).map(Self)
        }
    }
}

/// A document as clients see it.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct DocumentView {
    /// The id of the document.
    pub id: DocumentId,
    /// The name of the document, if its `_id` is not its id.
    pub name: Option<String>,
    /// The version of the document.
    pub version: Version,
    /// The stamp of its latest write.
    pub stamp: Stamp,
    /// Its content with its `_id`; none if it was deleted.
    pub document: Option<Json>,
    /// The fields with several concurrent values, the one in the document first.
    pub siblings: OrderedMap<Pointer, Vec<Json>>,
}

impl DocumentView {
    /// The `_id` of the document.
    #[must_use]
    pub fn key(&self) -> String {
        self.name.clone().unwrap_or_else(|| self.id.to_string())
    }
}

/// The answer of a replica to a [`Command`].
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// The collection was created or deleted.
    Done,
    /// The names of the collections, in order.
    Collections(Vec<Name>),
    /// The document is written.
    Written {
        /// The id of the document.
        id: DocumentId,
        /// Its new version.
        version: Version,
        /// The stamp of the write.
        stamp: Stamp,
        /// Whether the document did not exist before.
        is_new: bool,
    },
    /// The result for each of several documents, in order.
    WrittenEach(Vec<Result<DocumentId, Refusal>>),
    /// The documents are deleted.
    Deleted {
        /// The `_id` of each document.
        ids: Vec<String>,
        /// The stamp of the last deletion.
        stamp: Stamp,
    },
    /// The document.
    Document(DocumentView),
    /// A page of documents.
    Documents {
        /// The documents, in order.
        documents: Vec<DocumentView>,
        /// The token of the next page, if there is one.
        next: Option<String>,
        /// The position in the change feed at which the first page was read.
        changes: String,
    },
    /// Changes, oldest first.
    Changes {
        /// The latest change of each document.
        documents: Vec<DocumentView>,
        /// The token for the next changes.
        next: String,
    },
    /// The command was refused, and changed nothing.
    Refused(Refusal),
    /// The schema of the collection.
    Schema(Schema),
    /// Fewer replicas have answered than the client asked for. A write may still take effect; a read has no result.
    FewerCopies {
        /// The number of replicas that are known to have the write, or that have answered the read.
        have: u32,
        /// The number that the client asked for.
        copies: u32,
    },
    /// This replica has the write on disk, and this is its reply. But no majority has confirmed that the write takes effect. It spreads
    /// later, and may lose to an earlier one.
    Unconfirmed(Box<Reply>),
}

impl Reply {
    /// The reply inside [`Unconfirmed`](Self::Unconfirmed), or else this one.
    pub(crate) fn of_coordinator(&self) -> &Self {
        if let Self::Unconfirmed(reply) = self { reply } else { self }
    }
}

/// A record in the log of a replica. `encoding.rs` has its bytes.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub enum Record {
    /// A record of the store.
    Store(store::Record),
    /// Another replica's collection has replaced the local one, by Distri's method.
    Replaced {
        /// The name of the collection.
        collection: Name,
        /// All its documents from now on.
        documents: Vec<(DocumentId, DocumentState)>,
    },
    /// The version of the database, which counts changes as Distri does.
    Version(u64),
    /// Version vectors: every write of these writers up to these times is or was in the store.
    Versions {
        /// The name of the collection.
        collection: Name,
        /// The epoch of the collection.
        epoch: Stamp,
        /// For each writer, the time that any peer has claimed.
        versions: Vec<(Writer, u64)>,
        /// For each writer, the time that the writer itself has confirmed.
        confirmed: Vec<(Writer, u64)>,
    },
    /// The disk is from a backup. The driver appends this to the log at the start, and no replica writes it.
    Restored {
        /// The wall time of the restore, in microseconds.
        wall_micros: u64,
    },
}

/// An event that a replica reports to observers.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// A session ended. The replica that opened it reports this.
    Reconciled {
        /// The other replica.
        peer: NodeId,
        /// The result; none if the session was given up.
        outcome: Option<SessionOutcome>,
        /// The cost of both directions together, without documents.
        cost: Counters,
        /// The number of documents sent in both directions.
        documents: u64,
        /// The size of their states, in bytes.
        bytes: u64,
    },
    /// The replica has removed tombstones permanently.
    Collected {
        /// The number of tombstones.
        tombstones: u64,
    },
    /// The replica has refused a message or document of a peer.
    Refused {
        /// The peer.
        peer: NodeId,
        /// The reason.
        why: String,
    },
    /// The clock of this replica has become wrong or right again. While it is too fast, the replica takes no writes.
    /// While it is too slow, the replica goes by the clocks of the others.
    Clock {
        /// The time by which its stamps would be ahead of all other members, or 0.
        ahead_ms: u64,
        /// The time by which it is behind more than half of the members, or 0.
        behind_ms: u64,
    },
}
