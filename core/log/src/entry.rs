//! The entries of a replicated log.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{NodeId, Time};
use serde::{Deserialize, Serialize};

use super::members::Membership;

/// An entry of the log. Its index is its place in the log.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Entry<E> {
    /// The term of the leader that wrote it.
    pub term: u64,
    /// The log's clock when the leader wrote the entry.
    pub at: Time,
    /// The content of the entry.
    pub payload: Payload<E>,
}

/// The content of an entry: a change of the machine or of the members, or an instruction to the replicas.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Payload<E> {
    /// The no-op with which a leader begins its term (paper 8). Once it is committed, so are all entries before it.
    Begin,
    /// A command for the state machine.
    Change {
        /// The identity of the request, so that a repeated request counts once.
        request: Request,
        /// A random number that the leader has drawn for the machine.
        draw: u64,
        /// The change.
        entry: E,
    },
    /// Advances the log's clock, because a deadline of the machine has come.
    Tick,
    /// A configuration entry: the members from this entry on.
    Members(Box<Membership>),
    /// Tells all replicas to save their state at this entry, and to compare its hash.
    Checkpoint,
    /// A part of a change that is too long for one entry. The other parts follow, up to the last one.
    Part(Bytes),
    /// The last part of a change.
    LastPart {
        /// The identity of the request, so that a repeated request counts once.
        request: Request,
        /// A random number that the leader has drawn for the machine.
        draw: u64,
        /// The end of the encoded change.
        rest: Bytes,
    },
    /// Raises the versions after writes may have been lost, as in the restore of a whole cluster. From the next entry on, the
    /// machine and the clients see only indexes above the floor, so that no version is handed out twice.
    Raise {
        /// The highest version that may have been handed out before.
        floor: u64,
    },
}

/// Identifies a request, however often it is repeated. The default stands for a change that nobody repeats, and whose answer nobody gets.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Request {
    /// The client's random id: the incarnation of a node, or the idempotency key of an outside client.
    pub client: u64,
    /// The number of the request among those of the client, from 1.
    pub number: u64,
    /// The lowest number that the client may still repeat: it has the answers to all its requests below it.
    pub answered: u64,
}

/// The return address of a request: the node that waits for the answer, and that node's number for the request.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Asker {
    /// The node that has the request from a client.
    pub node: NodeId,
    /// That node's number for the request.
    pub number: u64,
}

impl<E> Entry<E> {
    /// Whether two entries are equal apart from the machine's change, which the time, the request and the random draw identify.
    pub(super) fn has_same_header(&self, other: &Self) -> bool {
        self.header() == other.header()
    }

    /// The entry without the machine's change.
    fn header(&self) -> Entry<()> {
        let payload = match &self.payload {
            Payload::Begin => Payload::Begin,
            &Payload::Change { request, draw, .. } => Payload::Change { request, draw, entry: () },
            Payload::Tick => Payload::Tick,
            Payload::Members(members) => Payload::Members(members.clone()),
            Payload::Checkpoint => Payload::Checkpoint,
            Payload::Part(part) => Payload::Part(part.clone()),
            Payload::LastPart { request, draw, rest } => {
                Payload::LastPart { request: *request, draw: *draw, rest: rest.clone() }
            }
            &Payload::Raise { floor } => Payload::Raise { floor },
        };
        Entry { term: self.term, at: self.at, payload }
    }
}

impl<E: Serialize> Entry<E> {
    pub(super) fn encoded_len(&self) -> usize {
        postcard::serialized_size(self).unwrap_or(usize::MAX)
    }
}

/// An entry that the log, messages and records share without copying it.
pub(super) type SharedEntry<E> = Arc<Entry<E>>;
