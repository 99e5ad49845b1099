//! The messages that have no variant of their own. [`Message`] is frozen, so each travels as one that does no harm to a replica of
//! any release. Only this file knows these encodings.
//!
//! | message | travels as | an earlier release |
//! | :-- | :-- | :-- |
//! | quorum read, and its answer | `Open` and `Step`, with a kind of body that no session has | refuses it, and does not count |
//! | review, and the writes of former members | `Open`, for an epoch that no collection has | declines it |
//! | answer to a review | `Step`, with a kind of body that no session has | never gets it |
//! | write of a majority | `Keep`, with the highest bit of its number set | confirms it as usual |
//! | confirmation with unseen writes | the answer to a quorum read, with the number of that `Keep` | never gets it |
//! | link probe | `Keep` without changes | answers it |
//! | announcement | `Push` without changes | ignores it |

use seedbed_contract::{CommandId, NodeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::flow::channel::MarkNumber;
use super::{Message, SessionId};
use crate::reconcile::{FETCH, FETCHED, FORMER, REVIEW, REVIEWED};
use crate::store::Change;
use crate::{DocumentId, DocumentState, Name, Stamp, VersionVector};

const QUORUM_READ: &str = "QuorumRead";
const QUORUM_ANSWER: &str = "QuorumAnswer";
const LINK_PROBE: &str = "LinkProbe";
const ANNOUNCEMENT: &str = "Announcement";
const REVIEW_REQUEST: &str = "Review";
const REVIEW_ANSWER: &str = "ReviewAnswer";
const FORMER_WRITES: &str = "FormerWrites";
pub(super) const KINDS: &[&str] =
    &[QUORUM_READ, QUORUM_ANSWER, LINK_PROBE, ANNOUNCEMENT, REVIEW_REQUEST, REVIEW_ANSWER, FORMER_WRITES];

const NO_EPOCH: Stamp = Stamp { time: u64::MAX, ..Stamp::ZERO };

/// Set in the number of a `Keep` whose sender asks for the writes that it has not seen. No mark has this bit.
const ASKS_FOR_UNSEEN: u64 = 1 << 63;

/// What a message means.
pub(crate) enum Decoded<'a> {
    /// Asks for the receiver's state of a document.
    QuorumRead(FetchRequest<'a>),
    /// The body holds the changes that the coordinator may lack.
    QuorumAnswer { read: SessionId, body: Body<'a> },
    /// The answer, a `Kept` with this number, tells that all earlier bytes have left the link.
    LinkProbe(MarkNumber),
    /// A long message follows.
    Announcement,
    /// The body holds a [`ReviewRequest`].
    Review { id: SessionId, body: Body<'a> },
    /// The body holds the next [`ReviewPage`], if there is one.
    ReviewAnswer { id: SessionId, body: Body<'a> },
    /// The body holds [`FormerWrites`], which follow this session.
    FormerWrites { session: SessionId, collection: &'a Name, body: Body<'a> },
    /// It means what its variant says.
    Ordinary(&'a Message),
}

/// A request for a document, as it arrives.
pub(crate) struct FetchRequest<'a> {
    pub(super) read: SessionId,
    pub(super) collection: &'a Name,
    pub(super) catalogue: u64,
    /// Holds a [`Fetch`].
    pub(super) body: Body<'a>,
}

/// The body of a request for a document.
#[derive(Deserialize, Serialize)]
pub(super) struct Fetch {
    pub(super) document: DocumentId,
    /// The hash of the coordinator's state. A member with the same state does not send it.
    pub(super) known: Option<[u8; 32]>,
}

/// Asks a member for the documents that it has not synced since before a horizon.
#[derive(Deserialize, Serialize)]
pub(super) struct ReviewRequest {
    /// In the order of their collections.
    pub(super) horizons: Vec<Horizon>,
    /// The last document that the sender has looked at.
    pub(super) after: Option<(Name, DocumentId)>,
    /// Whether the sender refuses the member. It then wants an answer only if the member has synced meanwhile.
    pub(super) is_refused: bool,
}

/// Up to this time, a replica may have forgotten removals that concern the writes of a former member.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct Horizon {
    /// That replica: the sender, unless it has borrowed the horizon.
    pub(super) owner: NodeId,
    pub(super) collection: Name,
    pub(super) epoch: Stamp,
    pub(super) time: u64,
    /// The writes that the owner claims.
    pub(super) versions: VersionVector,
}

/// Unsynced documents, in the order of their ids.
#[derive(Deserialize, Serialize)]
pub(super) struct ReviewPage {
    pub(super) collection: Name,
    pub(super) documents: Vec<(DocumentId, DocumentState)>,
}

/// The entries for former members in the two version vectors of a collection.
#[derive(Deserialize, Serialize)]
pub(super) struct FormerWrites {
    pub(super) epoch: Stamp,
    pub(super) claimed: Vec<Stamp>,
    pub(super) confirmed: Vec<Stamp>,
}

/// It is read only on demand, because observers need no more than the kind.
#[derive(Clone, Copy)]
pub(crate) struct Body<'a>(&'a [u8]);

impl Body<'_> {
    pub(super) fn read<T: DeserializeOwned>(self) -> Option<T> {
        postcard::from_bytes(self.0).ok()
    }
}

#[inline]
pub(crate) fn decode(message: &Message) -> Decoded<'_> {
    match message {
        Message::Open { session, collection, catalogue, body, .. } if body.first() == Some(&FETCH) => {
            Decoded::QuorumRead(FetchRequest {
                read: *session,
                collection,
                catalogue: *catalogue,
                body: Body(&body[1..]),
            })
        }
        Message::Step { session, body, .. } if body.first() == Some(&FETCHED) => {
            Decoded::QuorumAnswer { read: *session, body: Body(&body[1..]) }
        }
        Message::Open { session, epoch: NO_EPOCH, body, .. } if body.first() == Some(&REVIEW) => {
            Decoded::Review { id: *session, body: Body(&body[1..]) }
        }
        Message::Step { session, body, .. } if body.first() == Some(&REVIEWED) => {
            Decoded::ReviewAnswer { id: *session, body: Body(&body[1..]) }
        }
        Message::Open { session, collection, epoch: NO_EPOCH, body, .. } if body.first() == Some(&FORMER) => {
            Decoded::FormerWrites { session: *session, collection, body: Body(&body[1..]) }
        }
        Message::Keep { write, changes } if changes.is_empty() => Decoded::LinkProbe(write.0),
        Message::Push { changes } if changes.is_empty() => Decoded::Announcement,
        _ => Decoded::Ordinary(message),
    }
}

#[inline]
pub(super) fn true_kind(message: &Message) -> Option<&'static str> {
    match decode(message) {
        Decoded::QuorumRead(_) => Some(QUORUM_READ),
        Decoded::QuorumAnswer { .. } => Some(QUORUM_ANSWER),
        Decoded::LinkProbe(_) => Some(LINK_PROBE),
        Decoded::Announcement => Some(ANNOUNCEMENT),
        Decoded::Review { .. } => Some(REVIEW_REQUEST),
        Decoded::ReviewAnswer { .. } => Some(REVIEW_ANSWER),
        Decoded::FormerWrites { .. } => Some(FORMER_WRITES),
        Decoded::Ordinary(_) => None,
    }
}

pub(super) fn quorum_read(
    read: SessionId,
    collection: Name,
    epoch: Stamp,
    catalogue: u64,
    fetch: &Fetch,
) -> Message {
    Message::Open {
        session: read,
        collection,
        epoch,
        catalogue,
        versions: VersionVector::default(),
        body: encode(FETCH, fetch),
    }
}

pub(super) fn quorum_answer(read: SessionId, changes: &[Change]) -> Message {
    Message::Step { session: read, versions: VersionVector::default(), body: encode(FETCHED, &changes) }
}

/// Any collection will do.
pub(super) fn review(id: SessionId, collection: Name, catalogue: u64, request: &ReviewRequest) -> Message {
    without_session(id, collection, catalogue, encode(REVIEW, request))
}

pub(super) fn review_answer(id: SessionId, page: Option<&ReviewPage>) -> Message {
    Message::Step { session: id, versions: VersionVector::default(), body: encode(REVIEWED, &page) }
}

pub(super) fn former_writes(
    id: SessionId,
    collection: Name,
    catalogue: u64,
    writes: &FormerWrites,
) -> Message {
    without_session(id, collection, catalogue, encode(FORMER, writes))
}

fn without_session(session: SessionId, collection: Name, catalogue: u64, body: Vec<u8>) -> Message {
    Message::Open {
        session,
        collection,
        epoch: NO_EPOCH,
        catalogue,
        versions: VersionVector::default(),
        body,
    }
}

pub(super) const fn keep(number: MarkNumber, changes: Vec<Change>, asks_for_unseen: bool) -> Message {
    Message::Keep {
        write: CommandId(if asks_for_unseen { number | ASKS_FOR_UNSEEN } else { number }),
        changes,
    }
}

/// The mark in the number of a `Keep` or `Kept`.
pub(super) const fn mark_of(write: CommandId) -> MarkNumber {
    write.0 & !ASKS_FOR_UNSEEN
}

pub(super) const fn link_probe(number: MarkNumber) -> Message {
    Message::Keep { write: CommandId(number), changes: Vec::new() }
}

pub(super) const fn announcement() -> Message {
    Message::Push { changes: Vec::new() }
}

fn encode(kind: u8, content: &impl Serialize) -> Vec<u8> {
    postcard::to_extend(content, vec![kind]).expect("writing to memory does not fail")
}
