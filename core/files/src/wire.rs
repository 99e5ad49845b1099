//! The messages that have no variant of their own. [`Message`] is frozen, so each travels as one that does no harm to a node of any
//! release. Only this file knows these encodings.
//!
//! | message | travels as |
//! | :-- | :-- |
//! | marker | `Store` without a blob, or `Fetch` of no chunk |
//! | its answer | `NotStored` or `Fetched` of no chunk |
//! | renewal | `Stored` with the receipt of another node than its sender |

use seedbed_contract::{Blob, BlobId, NodeId, Wire};
use seedbed_core_log::__private::SIGNAL;

use crate::gateway::transfers::Direction;
use crate::{Message, Receipt};

/// The hash of no chunk.
const NO_CHUNK: BlobId = BlobId([0; 32]);

const MARKER: &str = "Marker";
const MARKER_PASSED: &str = "MarkerPassed";
const RENEWAL: &str = "Renewal";
pub(crate) const KINDS: &[&str] = &[MARKER, MARKER_PASSED, RENEWAL, SIGNAL];

/// What a message means.
pub(crate) enum Decoded {
    /// Queues behind the chunks that the sender stores here.
    StoreMarker,
    /// Its answer queues behind the chunks that the sender fetches. The receiver answers by failing to load this hash.
    FetchMarker(BlobId),
    /// The answer to a marker, with the hash that it names.
    MarkerPassed(Direction, BlobId),
    /// A gateway asks for a newer receipt for this chunk.
    Renewal(BlobId),
    /// It means what its variant says.
    Ordinary,
}

#[inline]
pub(crate) fn decode(message: &Message, from: NodeId, blob: Option<&Blob>) -> Decoded {
    match *message {
        Message::Store if blob.is_none() => Decoded::StoreMarker,
        Message::Fetch(id) if id == NO_CHUNK => Decoded::FetchMarker(id),
        Message::NotStored(id, _) if id == NO_CHUNK => Decoded::MarkerPassed(Direction::Store, id),
        Message::Fetched(id) if id == NO_CHUNK => Decoded::MarkerPassed(Direction::Fetch, id),
        Message::Stored(id, receipt) if receipt.node != from => Decoded::Renewal(id),
        _ => Decoded::Ordinary,
    }
}

#[inline]
pub(crate) fn true_kind(message: &Message, from: NodeId, blob: Option<&Blob>) -> Option<&'static str> {
    match (decode(message, from, blob), message) {
        (Decoded::StoreMarker | Decoded::FetchMarker(_), _) => Some(MARKER),
        (Decoded::MarkerPassed(..), _) => Some(MARKER_PASSED),
        (Decoded::Renewal(_), _) => Some(RENEWAL),
        (Decoded::Ordinary, Message::Log(of_log)) => of_log.true_kind(from, blob),
        (Decoded::Ordinary, _) => None,
    }
}

/// It must be sent without a blob.
pub(crate) const fn marker(direction: Direction) -> Message {
    match direction {
        Direction::Store => Message::Store,
        Direction::Fetch => Message::Fetch(NO_CHUNK),
    }
}

pub(crate) const fn store_marker_passed() -> Message {
    Message::NotStored(NO_CHUNK, false)
}

/// It goes to the node that has given the receipt.
pub(crate) const fn renewal(id: BlobId, receipt: Receipt) -> Message {
    Message::Stored(id, receipt)
}
