//! The messages that have no variant of their own. [`Message`] is frozen, so each travels as one that does no harm to a replica of
//! any release. Only this file knows these encodings.
//!
//! | message | travels as | an earlier release |
//! | :-- | :-- | :-- |
//! | quorum read, and its answer | `Open` and `Step`, with a kind of body that no session has | refuses it, and does not count |
//! | link probe | `Keep` without changes | answers it |
//! | announcement | `Push` without changes | ignores it |

use seedbed_contract::CommandId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::flow::channel::MarkNumber;
use super::{Message, SessionId};
use crate::reconcile::{FETCH, FETCHED};
use crate::store::Change;
use crate::{DocumentId, Name, Stamp, VersionVector};

const QUORUM_READ: &str = "QuorumRead";
const QUORUM_ANSWER: &str = "QuorumAnswer";
const LINK_PROBE: &str = "LinkProbe";
const ANNOUNCEMENT: &str = "Announcement";
pub(super) const KINDS: &[&str] = &[QUORUM_READ, QUORUM_ANSWER, LINK_PROBE, ANNOUNCEMENT];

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

pub(super) const fn link_probe(number: MarkNumber) -> Message {
    Message::Keep { write: CommandId(number), changes: Vec::new() }
}

pub(super) const fn announcement() -> Message {
    Message::Push { changes: Vec::new() }
}

fn encode(kind: u8, content: &impl Serialize) -> Vec<u8> {
    postcard::to_extend(content, vec![kind]).expect("writing to memory does not fail")
}
