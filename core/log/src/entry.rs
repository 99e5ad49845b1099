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
    /// The log's clock when it was written.
    pub at: Time,
    /// What it says.
    pub payload: Payload<E>,
}

/// What an entry says.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Payload<E> {
    /// The first entry of a leader. Once it is committed, so are all entries before it.
    Begin,
    /// A change of the machine.
    Change {
        /// Who asked for it, so that a repeated request counts once.
        request: Request,
        /// A random draw.
        draw: u64,
        /// The change.
        entry: E,
    },
    /// Time has passed, and something is due.
    Tick,
    /// The members from this entry on.
    Members(Box<Membership>),
    /// All replicas save their state as it is here, and compare its hash.
    Checkpoint,
    /// A part of a change that is too long for one entry. The other parts follow, up to the last one.
    Part(Bytes),
    /// The last part of a change.
    LastPart {
        /// Who asked for the change.
        request: Request,
        /// A random draw.
        draw: u64,
        /// The end of the encoded change.
        rest: Bytes,
    },
    /// Writes may have been lost, as in the restore of a whole cluster. From the next entry on, the machine and the clients see
    /// only indexes above the floor, so that no version is handed out twice.
    Raise {
        /// The floor.
        floor: u64,
    },
}

/// Identifies a request, however often it is repeated. The default stands for a change that nobody repeats, and whose answer
/// nobody gets.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Request {
    /// A random number of the client: a life of a node, or somebody outside who names its request.
    pub client: u64,
    /// The number of the request among those of the client, from 1.
    pub number: u64,
    /// The client has the answers to all its requests below this number, and does not repeat them.
    pub answered: u64,
}

/// Who waits for an answer: a node, and its number for the request.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Asker {
    /// The node.
    pub node: NodeId,
    /// The node's number.
    pub number: u64,
}

impl<E> Entry<E> {
    /// Compares two entries whose changes cannot be compared. The time, the request and the random draw identify a change.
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
    /// The length of the encoded entry.
    pub(super) fn size(&self) -> usize {
        postcard::experimental::serialized_size(self).unwrap_or(usize::MAX)
    }
}

/// An entry that several places hold: the log, messages and records.
pub(super) type SharedEntry<E> = Arc<Entry<E>>;
