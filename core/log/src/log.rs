//! The part of the log that a node holds in memory: everything after its last checkpoint, and some before.

use std::collections::VecDeque;

use seedbed_contract::encoded::Encoded;
use seedbed_core_elections::raft::Position;
use serde::ser::{SerializeSeq, SerializeStruct};
use serde::{Serialize, Serializer};

use super::block_queue::BlockQueue;
use super::entry::SharedEntry;

/// The entries in memory, which are consecutive and follow on a base that a checkpoint covers.
#[derive(Clone, Debug)]
pub(super) struct Log<E> {
    base: Position,
    entries: BlockQueue<Slot<E>>,
    /// The encoded length of the entries that this log has compacted.
    forgotten: usize,
    /// The number of entries at the start that are [packed](Self::pack_upto), and their encodings.
    packed_count: usize,
    packed_bytes: PackedBytes,
}

/// A queue of encoded entries. It is made of chunks, because one array would double its memory whenever it grows.
#[derive(Clone, Debug)]
struct PackedBytes {
    chunks: VecDeque<Vec<u8>>,
    popped: usize,
}

impl PackedBytes {
    const CHUNK_BYTES: usize = 64 << 10;

    /// Appends the encoding of an entry. No entry spans two chunks.
    fn push(&mut self, entry: &impl Serialize, size: usize) {
        let last = self.chunks.pop_back_if(|last| last.capacity() - last.len() >= size);
        let chunk = last.unwrap_or_else(|| Vec::with_capacity(size.max(Self::CHUNK_BYTES)));
        self.chunks.push_back(
            postcard::serialize_with_flavor(entry, chunk).expect("the log has measured its encoding"),
        );
    }

    fn pop(&mut self, size: usize) {
        self.popped += size;
        if self.chunks.pop_front_if(|first| first.len() == self.popped).is_some() {
            self.popped = 0;
        }
    }

    fn slices(&self) -> impl Iterator<Item = &[u8]> {
        self.chunks.iter().enumerate().map(|(at, chunk)| &chunk[if at == 0 { self.popped } else { 0 }..])
    }
}

#[derive(Clone, Debug)]
struct Slot<E> {
    /// The entry, or `None` if it is packed.
    entry: Option<SharedEntry<E>>,
    term: u64,
    /// The encoded length of all entries up to and including this one, compacted ones too.
    end: usize,
}

impl<E> Slot<E> {
    fn entry(&self) -> &SharedEntry<E> {
        self.entry.as_ref().expect("internal error: a run reads an entry that its log has packed")
    }
}

/// Encodes the base and the list of entries, with the same bytes whether or not they are packed.
impl<E: Serialize> Serialize for Log<E> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut log = serializer.serialize_struct("Log", 2)?;
        log.serialize_field("base", &self.base)?;
        log.serialize_field("entries", &EntryList(self))?;
        log.end()
    }
}

struct EntryList<'a, E>(&'a Log<E>);

impl<E: Serialize> Serialize for EntryList<'_, E> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Slot<'a, E> {
            entry: &'a SharedEntry<E>,
        }

        let Log { entries, packed_count, packed_bytes, .. } = self.0;
        let mut list = serializer.serialize_seq(Some(entries.len()))?;
        packed_bytes.slices().try_for_each(|bytes| list.serialize_element(&Encoded(bytes)))?;
        entries
            .iter_from(*packed_count)
            .try_for_each(|slot| list.serialize_element(&Slot { entry: slot.entry() }))?;
        list.end()
    }
}

impl<E: Serialize> Log<E> {
    pub(super) const fn empty_after(base: Position) -> Self {
        Self {
            base,
            entries: BlockQueue::new(),
            forgotten: 0,
            packed_count: 0,
            packed_bytes: PackedBytes { chunks: VecDeque::new(), popped: 0 },
        }
    }

    /// Replaces the entries up to this index by their encodings, which take a fifth of the memory. Nobody may read them afterwards.
    /// The encodings stay, because the digest of a run covers them.
    pub(super) fn pack_upto(&mut self, upto: u64) {
        while self.last_packed_index() < upto && self.packed_count < self.entries.len() {
            let entry = self.entries[self.packed_count].entry.take().expect("entries are packed in order");
            let size = self.bytes_between(self.last_packed_index(), self.last_packed_index() + 1);
            self.packed_bytes.push(&entry, size);
            self.packed_count += 1;
        }
    }

    /// The index of the last packed entry, or of the base. Only later entries can be read.
    pub(super) const fn last_packed_index(&self) -> u64 {
        self.base.index + self.packed_count as u64
    }

    /// The position before the first entry.
    pub(super) const fn base(&self) -> Position {
        self.base
    }

    pub(super) fn last(&self) -> Position {
        match self.entries.back() {
            Some(slot) => Position { term: slot.term, index: self.base.index + self.entries.len() as u64 },
            None => self.base,
        }
    }

    /// The offset of an index in `entries`, if the log holds that entry.
    fn offset_of(&self, index: u64) -> Option<usize> {
        let place = usize::try_from(index.checked_sub(self.base.index + 1)?).ok()?;
        (place < self.entries.len()).then_some(place)
    }

    pub(super) fn get(&self, index: u64) -> Option<&SharedEntry<E>> {
        Some(self.entries[self.offset_of(index)?].entry())
    }

    /// The term of an entry, or `None` if the index is after the end of the log or before its base.
    pub(super) fn term(&self, index: u64) -> Option<u64> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        Some(self.entries[self.offset_of(index)?].term)
    }

    pub(super) fn contains(&self, position: Position) -> bool {
        self.term(position.index) == Some(position.term)
    }

    /// The running total of encoded bytes up to and including the entry at this index.
    fn end_offset(&self, index: u64) -> usize {
        self.offset_of(index).map_or(self.forgotten, |place| self.entries[place].end)
    }

    pub(super) fn bytes_after(&self, index: u64) -> usize {
        self.bytes_between(index, self.last().index)
    }

    /// The encoded length of the entries after the index `after`, up to and including `upto`.
    pub(super) fn bytes_between(&self, after: u64, upto: u64) -> usize {
        self.end_offset(upto).saturating_sub(self.end_offset(after))
    }

    pub(super) fn push(&mut self, entry: SharedEntry<E>) {
        let size = entry.encoded_len();
        self.push_sized(entry, size);
    }

    pub(super) fn push_sized(&mut self, entry: SharedEntry<E>, size: usize) {
        let end = self.entries.back().map_or(self.forgotten, |last| last.end) + size;
        self.entries.push_back(Slot { term: entry.term, entry: Some(entry), end });
    }

    pub(super) fn truncate(&mut self, from: u64) {
        let keeps = from.saturating_sub(self.base.index + 1);
        assert!(keeps >= self.packed_count as u64, "only applied entries are packed");
        self.entries.truncate(usize::try_from(keeps).unwrap_or(usize::MAX));
    }

    /// Discards the entries up to this index, except for the last `keep` bytes of them. Stops after `bytes_max` bytes.
    pub(super) fn compact(&mut self, upto: u64, keep: usize, bytes_max: usize) {
        let end = self.end_offset(upto).saturating_sub(keep);
        let before = self.forgotten;
        while self.base.index < upto
            && self.forgotten - before < bytes_max
            && let Some(slot) = self.entries.pop_front_if(|slot| slot.end <= end)
        {
            if slot.entry.is_none() {
                self.packed_bytes.pop(slot.end - self.forgotten);
                self.packed_count -= 1;
            }
            self.forgotten = slot.end;
            self.base = Position { term: slot.term, index: self.base.index + 1 };
        }
    }

    pub(super) fn batch_len(&self, from: u64, count: usize, bytes: usize) -> usize {
        let Some(place) = self.offset_of(from) else { return 0 };
        let limit = self.end_offset(from - 1).saturating_add(bytes);
        let fitting = count.clamp(1, self.entries.len() - place);
        if self.entries[place + fitting - 1].end <= limit {
            return fitting;
        }
        self.entries.iter_from(place).take_while(|slot| slot.end <= limit).count().max(1)
    }

    /// The entries from this index on that fit into `count` and `bytes`, but at least one if there is one.
    pub(super) fn batch(&self, from: u64, count: usize, bytes: usize) -> Vec<SharedEntry<E>> {
        let Some(place) = self.offset_of(from) else { return Vec::new() };
        let fitting = self.batch_len(from, count, bytes);
        let mut batch = Vec::with_capacity(fitting);
        self.entries.iter_from(place).take(fitting).for_each(|slot| batch.push(slot.entry().clone()));
        batch
    }

    /// The last position at which this log can match a log that contains `other`: neither its index nor its term exceeds `other`'s.
    pub(super) fn last_possible_match(&self, other: Position) -> Position {
        let mut index = other.index.min(self.last().index);
        while let Some(term) = self.term(index) {
            if term <= other.term {
                return Position { term, index };
            }
            match index.checked_sub(1) {
                Some(before) => index = before,
                None => break,
            }
        }
        self.base
    }
}
