//! Chunks in pieces, for a slow link that fails before a whole chunk is through.
//!
//! A [channel](super::channel) then has one short piece in flight. The receiver keeps the pieces, also beyond the end of a read, so
//! the next attempt resumes where this one has stopped.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, BlobId, Duration, NodeId, Time};
use serde::Serialize;

use super::Direction;
use crate::gateway::writing::LENGTH_MAX;
use crate::{Cx, Files, Message, Piece};

/// The longest outage of a link after which its transfers resume.
pub(super) const OUTAGE_MAX: Duration = Duration::from_secs(300);
/// The maximum number of chunks of which a node keeps the first pieces.
const PARTIAL_CHUNKS_MAX: usize = 64;

/// The chunks whose first pieces have arrived.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct PartialChunks(OrderedMap<Source, PartialChunk>);

/// A chunk, and with a code the node that sends its shard. Pieces of whole copies fit together, whoever has sent them.
type Source = (BlobId, Option<NodeId>);

#[derive(Clone, Debug, Serialize)]
struct PartialChunk {
    length: u64,
    /// Empty if the chunk is synthetic.
    bytes: Vec<u8>,
    advanced_at: Time,
}

/// What a node has of a chunk after a further piece.
enum Assembled {
    Whole(Blob),
    FirstBytes(u64),
    /// The pieces do not give the chunk.
    Invalid,
}

impl Piece {
    /// Cuts at most `length` bytes from a chunk.
    pub(crate) fn cut(chunk: &Blob, offset: u64, length: u64) -> (Self, Blob) {
        let (id, total) = (chunk.id(), chunk.length());
        let (offset, end) = (offset.min(total), offset.saturating_add(length).min(total));
        let content = match chunk.bytes() {
            Some(bytes) => Blob::new(&bytes[offset as usize..end as usize]),
            None => Blob::synthetic(id, end - offset),
        };
        (Self { id, total, offset }, content)
    }
}

impl PartialChunks {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// When the last piece of a chunk has arrived, if any has.
    pub(super) fn advanced_at(&self, id: BlobId) -> Option<Time> {
        self.0.iter().filter(|((other, _), _)| *other == id).map(|(_, partial)| partial.advanced_at).max()
    }

    /// Forgets all pieces once none arrive any more. Until then, a chunk may only be waiting for its turn.
    pub(super) fn forget_if_stale(&mut self, now: Time) {
        if self.0.values().all(|partial| now.since(partial.advanced_at) >= OUTAGE_MAX) {
            self.0.clear();
        }
    }

    /// Keeps a piece if it is the next one. `shard_of` is its sender, if the chunk is coded.
    fn add(&mut self, piece: Piece, content: &Blob, shard_of: Option<NodeId>, now: Time) -> Assembled {
        let Piece { id, total, offset } = piece;
        if total > LENGTH_MAX.into() || offset.saturating_add(content.length()) > total {
            return Assembled::Invalid;
        }
        let source = (id, shard_of);
        let kept = self.0.get(&source).map_or(0, |partial| partial.length);
        if offset != kept {
            return Assembled::FirstBytes(kept);
        }
        let mut bytes = self.0.remove(&source).map(|partial| partial.bytes).unwrap_or_default();
        bytes.extend_from_slice(content.bytes().unwrap_or_default());
        let length = kept + content.length();
        if length < total {
            self.make_room();
            self.0.insert(source, PartialChunk { length, bytes, advanced_at: now });
            return Assembled::FirstBytes(length);
        }
        let chunk =
            if content.bytes().is_some() { Blob::claimed(id, bytes) } else { Blob::synthetic(id, total) };
        // A shard has the name of its chunk, so only the decoding can verify it.
        if shard_of.is_some() || chunk.is_intact() { Assembled::Whole(chunk) } else { Assembled::Invalid }
    }

    fn make_room(&mut self) {
        if self.0.len() >= PARTIAL_CHUNKS_MAX
            && let Some((&stalest, _)) = self.0.iter().min_by_key(|(_, partial)| partial.advanced_at)
        {
            self.0.remove(&stalest);
        }
    }
}

impl Files {
    pub(crate) fn on_piece_to_store(
        &mut self,
        from: NodeId,
        piece: Piece,
        content: Option<Blob>,
        cx: &mut Cx<'_>,
    ) {
        if self.inventory.is_storing(piece.id) {
            // The disk answers. Further pieces would look like progress, even if it hangs.
            return;
        }
        // An older copy may have rotted. It gets a receipt only from `store`, which checks it.
        let has_fresh_receipt = self
            .inventory
            .promised_at(piece.id)
            .is_some_and(|at| cx.now.since(at) < self.config.parameters.grace());
        if piece.offset > 0 && has_fresh_receipt && self.transfers.partial.advanced_at(piece.id).is_none() {
            // The last piece comes again, because the receipt was lost.
            return self.renew_receipt(from, piece.id, cx);
        }
        match self.assemble(from, piece, content, cx.now) {
            Assembled::Whole(chunk) => self.store(Some(from), chunk, cx),
            Assembled::FirstBytes(kept) => cx.send_now(from, Message::PieceKept(piece.id, kept)),
            Assembled::Invalid => cx.send_now(from, Message::NotStored(piece.id, false)),
        }
    }

    pub(crate) fn on_piece_kept(&mut self, from: NodeId, id: BlobId, kept: u64, cx: &mut Cx<'_>) {
        if self.continue_transfer(from, Direction::Store, id, kept, cx) {
            self.on_write_advanced(id, cx.now);
        }
    }

    pub(crate) fn on_fetched_piece(
        &mut self,
        from: NodeId,
        piece: Piece,
        content: Option<Blob>,
        cx: &mut Cx<'_>,
    ) {
        match self.assemble(from, piece, content, cx.now) {
            Assembled::Whole(chunk) => self.on_fetched(from, piece.id, Some(chunk), cx),
            Assembled::FirstBytes(kept) => {
                if self.continue_transfer(from, Direction::Fetch, piece.id, kept, cx) {
                    self.on_read_advanced(piece.id, cx.now);
                }
            }
            Assembled::Invalid => self.on_fetched(from, piece.id, None, cx),
        }
    }

    fn assemble(&mut self, from: NodeId, piece: Piece, content: Option<Blob>, now: Time) -> Assembled {
        let shard_of = self.config.code.map(|_| from);
        content
            .map_or(Assembled::Invalid, |content| self.transfers.partial.add(piece, &content, shard_of, now))
    }

    /// Goes on with the piece after the first `kept` bytes of a chunk. Returns whether the transfer has advanced.
    fn continue_transfer(
        &mut self,
        node: NodeId,
        direction: Direction,
        id: BlobId,
        kept: u64,
        cx: &mut Cx<'_>,
    ) -> bool {
        self.transfers.suspects.remove(&node);
        let Some(channel) = self.transfers.channels.get_mut(&(node, direction)) else { return false };
        let has_advanced = channel.on_piece_answer(id, kept, cx.now);
        self.fill_window(node, direction, cx);
        has_advanced
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_give_their_chunk_despite_repeats_and_gaps_unless_one_is_wrong() {
        let chunk = Blob::new(*b"0123456789");
        let mut partial = PartialChunks::default();
        let mut add = |of: &Blob, offset, length| {
            let (piece, content) = Piece::cut(of, offset, length);
            partial.add(piece, &content, None, Time::ZERO)
        };
        for (offset, kept) in [(4, 0), (0, 4), (0, 4), (8, 4), (4, 8)] {
            assert!(matches!(add(&chunk, offset, 4), Assembled::FirstBytes(it) if it == kept), "at {offset}");
        }
        assert!(matches!(add(&chunk, 8, u64::MAX), Assembled::Whole(whole) if whole == chunk));
        add(&Blob::claimed(chunk.id(), *b"x123456789"), 0, 4);
        assert!(matches!(add(&chunk, 4, 6), Assembled::Invalid));
        assert!(partial.is_empty());
    }
}
