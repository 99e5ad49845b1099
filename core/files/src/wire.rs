//! The messages that peers, recordings and digests know only in the form of another one. Only this file knows these forms. To tell
//! them apart takes the sender or the blob, so a node decodes a [`Message`] when it arrives.
//!
//! | message | travels as |
//! | :-- | :-- |
//! | marker | `Store` without a blob, or `Fetch` of no chunk |
//! | its answer | `NotStored` or `Fetched` of no chunk |
//! | renewal | `Stored` with the receipt of another node than its sender |
//! | changes of the layout, from version 4 on | `Layout` with the changed nodes, and a write quorum that no store has |
//! | heartbeat that names a layout, likewise | `Heartbeat` with further bits |
//! | order for several shards, only simulated | `Copy` with a second location of the chunk, of length 0, that lists their nodes |

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, BlobId, NodeId};
use seedbed_core_log::{SIGNAL_KIND, signal_kind};

use crate::gateway::transfers::Direction;
use crate::layout::Nodes;
use crate::leader::publishing::is_long;
use crate::{Layout, Location, Message, Progress, Receipt, StorageNode};

/// The hash of no chunk.
const NO_CHUNK: BlobId = BlobId([0; 32]);

const MARKER: &str = "Marker";
const MARKER_PASSED: &str = "MarkerPassed";
const RENEWAL: &str = "Renewal";
pub(crate) const KINDS: &[&str] = &[MARKER, MARKER_PASSED, RENEWAL, SIGNAL_KIND];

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

/// The kind of a message, if its variant only carries it.
#[inline]
pub(crate) fn kind(message: &Message, from: NodeId, blob: Option<&Blob>) -> Option<&'static str> {
    match (decode(message, from, blob), message) {
        (Decoded::StoreMarker | Decoded::FetchMarker(_), _) => Some(MARKER),
        (Decoded::MarkerPassed(..), _) => Some(MARKER_PASSED),
        (Decoded::Renewal(_), _) => Some(RENEWAL),
        (Decoded::Ordinary, Message::Log(_)) => signal_kind(blob),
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

/// The write quorum that marks the changes of a layout.
const ONLY_CHANGES: u8 = u8::MAX;

/// The nodes that have changed between the entries `base` and `index` of the log.
pub(crate) fn layout_changes(
    base: u64,
    index: u64,
    nodes: OrderedMap<NodeId, StorageNode>,
    is_long: bool,
    progress: Progress,
) -> Message {
    Message::Layout(
        index,
        Arc::new(Layout { nodes, copies: is_long.into(), write_quorum: ONLY_CHANGES, scrubs: base }),
        progress,
    )
}

/// The entry since which a layout lists the changes. None for a whole layout.
pub(crate) fn base_of(layout: &Layout) -> Option<u64> {
    (layout.write_quorum == ONLY_CHANGES).then_some(layout.scrubs)
}

/// See [`is_long`].
pub(crate) fn is_long_layout(layout: &Layout) -> bool {
    if base_of(layout).is_some() {
        layout.copies > 0
    } else {
        is_long(layout.nodes.len(), layout.nodes.len())
    }
}

/// A heartbeat has these two flags, then the lowest bits of the index of a layout, and those of an incarnation.
const HEARS_LEADER: u64 = 1 << 63;
const HAS_LAYOUT: u64 = 1 << 62;
const INCARNATION_BITS: u32 = 40;
const INCARNATION_MASK: u64 = (1 << INCARNATION_BITS) - 1;
const INDEX_MASK: u64 = (HAS_LAYOUT >> INCARNATION_BITS) - 1;

/// What a heartbeat says. Before version 4, that is only the incarnation.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Heartbeat {
    pub(crate) incarnation: Option<u64>,
    /// Whether the receiver has lately answered the sender.
    pub(crate) hears_leader: bool,
    /// The index of the layout that the sender has from the receiver.
    pub(crate) base: Option<u64>,
}

impl Heartbeat {
    pub(crate) fn into_message(self) -> Message {
        if !self.hears_leader && self.base.is_none() {
            return Message::Heartbeat(self.incarnation);
        }
        let layout = self.base.map_or(0, |base| HAS_LAYOUT | (base & INDEX_MASK) << INCARNATION_BITS);
        let hears_leader = if self.hears_leader { HEARS_LEADER } else { 0 };
        Message::Heartbeat(Some(hears_leader | layout | self.incarnation.unwrap_or(0) & INCARNATION_MASK))
    }

    /// Whether it is from this incarnation. That is the index of an entry, which is huge after a restore, so only its lowest bits count.
    pub(crate) fn is_from(self, incarnation: u64) -> bool {
        self.incarnation.is_some_and(|own| (own ^ incarnation) & INCARNATION_MASK == 0)
    }

    /// The base is the latest index that fits, up to `applied`. If that is wrong, the sender finds out.
    pub(crate) fn read(word: Option<u64>, applied: u64) -> Self {
        let word = word.unwrap_or(0);
        let age = applied.wrapping_sub(word >> INCARNATION_BITS) & INDEX_MASK;
        Self {
            incarnation: Some(word & INCARNATION_MASK).filter(|incarnation| *incarnation != 0),
            hears_leader: word & HEARS_LEADER != 0,
            base: applied.checked_sub(age).filter(|_| word & HAS_LAYOUT != 0),
        }
    }
}

/// Appends the order to copy a chunk. Its receiver also makes the shards of the `further` nodes.
pub(crate) fn push_order(orders: &mut Vec<Location>, chunk: Location, further: &Nodes) {
    let id = chunk.id;
    orders.push(chunk);
    orders.extend((!further.is_empty()).then(|| Location { id, length: 0, holders: further.clone() }));
}

/// Undoes [`push_order`] for all orders of a message.
pub(crate) fn orders(locations: &[Location]) -> impl Iterator<Item = (&Location, &[NodeId])> {
    locations
        .chunk_by(|chunk, next| next.id == chunk.id && next.length == 0)
        .map(|order| (&order[0], order.get(1).map_or(&[][..], |further| &further.holders)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The index of a log jumps ahead at a restore.
    #[test]
    fn a_heartbeat_keeps_its_meaning_with_huge_indices() {
        for start in [0, 1 << 40, 1_800_000_000_000_000_000] {
            for (hears_leader, base) in
                [(false, None), (true, None), (false, Some(start + 9)), (true, Some(start + 20))]
            {
                let sent = Heartbeat { incarnation: Some(start + 7), hears_leader, base };
                let Message::Heartbeat(word) = sent.into_message() else { unreachable!() };
                let read = Heartbeat::read(word, start + 20);
                assert_eq!((read.hears_leader, read.base), (hears_leader, base));
                assert!(read.is_from(start + 7) && !read.is_from(start + 8));
            }
        }
    }
}
