//! The indexes of a collection's documents, for every order that readers need.

use std::ops::Bound;

use seedbed_contract::ordered::{Iter, OrderedMap, OrderedSet};

use super::deletions::Deletions;
use crate::{DocumentId, DocumentState, Stamp, VersionVector, Writer};

/// A document, and the number of its latest change in this store.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct IndexEntry {
    pub(super) state: DocumentState,
    pub(super) arrival: u64,
}

/// The documents and tombstones of a collection by id, by arrival and by their writes, and the tombstones by
/// time.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct CollectionIndex {
    documents: OrderedMap<DocumentId, IndexEntry>,
    arrivals: OrderedMap<u64, DocumentId>,
    /// For each writer, its latest write in each document.
    written: OrderedMap<Writer, OrderedSet<(u64, DocumentId)>>,
    tombstones: OrderedSet<(Stamp, DocumentId)>,
    /// The deletions whose tombstones were removed.
    deletions: Deletions,
    /// The size of all states, in bytes, and that of tombstones alone.
    bytes: u64,
    dead_bytes: u64,
    /// The number of documents and tombstones whose id is the hash of a name.
    named: usize,
}

/// The memory of a document besides its state: its place in the indexes of the store and of the reconcilers.
const DOCUMENT_MEMORY: u64 = 700;

impl CollectionIndex {
    pub(super) fn get(&self, id: DocumentId) -> Option<&IndexEntry> {
        self.documents.get(&id)
    }

    /// The documents and tombstones with this id or a greater one.
    pub(super) fn starting_at(&self, id: DocumentId) -> Iter<'_, DocumentId, IndexEntry> {
        self.documents.range(id..)
    }

    /// The number of documents and tombstones.
    pub(super) fn len(&self) -> usize {
        self.documents.len()
    }

    /// The memory that the documents and tombstones take, in bytes.
    pub(super) fn memory(&self) -> u64 {
        self.bytes + self.documents.len() as u64 * DOCUMENT_MEMORY
    }

    /// The part of it that tombstones take.
    pub(super) fn tombstone_memory(&self) -> u64 {
        self.dead_bytes + self.tombstones.len() as u64 * DOCUMENT_MEMORY
    }

    pub(super) const fn has_names(&self) -> bool {
        self.named > 0
    }

    pub(super) const fn deletions(&self) -> &Deletions {
        &self.deletions
    }

    pub(super) fn deletions_mut(&mut self) -> &mut Deletions {
        &mut self.deletions
    }

    pub(super) fn tombstones(&self) -> &OrderedSet<(Stamp, DocumentId)> {
        &self.tombstones
    }

    /// Adds or replaces a document's state.
    pub(super) fn put(&mut self, id: DocumentId, state: DocumentState, arrival: u64) {
        let seen = state.seen();
        let is_dead = !state.is_alive();
        let size = state.as_bytes().len() as u64;
        self.bytes += size;
        match self.documents.insert(id, IndexEntry { state, arrival }) {
            Some(old) => {
                self.bytes -= old.state.as_bytes().len() as u64;
                let old_seen = old.state.seen();
                self.arrivals.remove(&old.arrival);
                if self.tombstones.remove(&(old_seen.latest(), id)) {
                    self.dead_bytes -= old.state.as_bytes().len() as u64;
                }
                for stamp in old_seen.writes().filter(|stamp| !seen.has(*stamp)) {
                    self.forget_write(stamp, id);
                }
                self.note_writes(seen.writes().filter(|stamp| !old_seen.has(*stamp)), id);
            }
            None => {
                self.named += usize::from(id.is_of_name());
                self.deletions.take_back(id);
                self.note_writes(seen.writes(), id);
            }
        }
        self.arrivals.insert(arrival, id);
        if is_dead {
            self.tombstones.insert((seen.latest(), id));
            self.dead_bytes += size;
        }
    }

    /// Removes a tombstone permanently. The change feed still reports up to `deletions_max` such deletions.
    /// Returns whether there was a tombstone.
    pub(super) fn collect(&mut self, id: DocumentId, deletions_max: u32) -> bool {
        if self.documents.get(&id).is_none_or(|entry| entry.state.is_alive()) {
            return false;
        }
        let Some(entry) = self.remove(id) else { return false };
        self.deletions.note(id, &entry, deletions_max);
        true
    }

    /// Removes all that has arrived after this change, without a trace.
    pub(super) fn remove_after(&mut self, arrival: u64) {
        let deleted = self.deletions.after(arrival).map(|(_, deletion)| deletion.id);
        let later: Vec<DocumentId> = self.arrived_after(arrival).map(|(id, _)| id).chain(deleted).collect();
        for id in later {
            if self.remove(id).is_none() {
                self.deletions.take_back(id);
            }
        }
    }

    fn remove(&mut self, id: DocumentId) -> Option<IndexEntry> {
        let entry = self.documents.remove(&id)?;
        self.named -= usize::from(id.is_of_name());
        self.bytes -= entry.state.as_bytes().len() as u64;
        let seen = entry.state.seen();
        self.arrivals.remove(&entry.arrival);
        if self.tombstones.remove(&(seen.latest(), id)) {
            self.dead_bytes -= entry.state.as_bytes().len() as u64;
        }
        seen.writes().for_each(|stamp| self.forget_write(stamp, id));
        Some(entry)
    }

    /// Asserts that all indexes and sums follow from the documents.
    pub(super) fn assert_invariants(&self) {
        let mut rebuilt = Self::default();
        for (id, IndexEntry { state, .. }) in &self.documents {
            let size = state.as_bytes().len() as u64;
            let seen = state.seen();
            rebuilt.bytes += size;
            rebuilt.named += usize::from(id.is_of_name());
            rebuilt.note_writes(seen.writes(), *id);
            if !state.is_alive() {
                rebuilt.dead_bytes += size;
                rebuilt.tombstones.insert((seen.latest(), *id));
            }
        }
        debug_assert_eq!(self.named, rebuilt.named, "all names are counted");
        debug_assert_eq!(self.bytes, rebuilt.bytes, "the size is that of all states");
        debug_assert_eq!(self.dead_bytes, rebuilt.dead_bytes, "the dead size is that of all tombstones");
        debug_assert_eq!(
            self.tombstones, rebuilt.tombstones,
            "just the deleted documents are listed as tombstones"
        );
        debug_assert_eq!(
            self.written, rebuilt.written,
            "each writer's list has its latest write in each document"
        );
        for (arrival, id) in &self.arrivals {
            let latest = self.get(*id).map(|entry| entry.arrival);
            debug_assert_eq!(
                latest,
                Some(*arrival),
                "the change feed has a document only at its latest change"
            );
        }
    }

    fn note_writes(&mut self, stamps: impl Iterator<Item = Stamp>, id: DocumentId) {
        for stamp in stamps {
            self.written.entry(stamp.writer).or_default().insert((stamp.time, id));
        }
    }

    fn forget_write(&mut self, stamp: Stamp, id: DocumentId) {
        if let Some(written) = self.written.get_mut(&stamp.writer) {
            written.remove(&(stamp.time, id));
            if written.is_empty() {
                self.written.remove(&stamp.writer);
            }
        }
    }

    /// The documents in the order of their ids, after `after`.
    pub(super) fn by_id(
        &self,
        after: Option<DocumentId>,
        descending: bool,
    ) -> Box<dyn Iterator<Item = (DocumentId, &IndexEntry)> + '_> {
        let beyond = after.map_or(Bound::Unbounded, Bound::Excluded);
        if descending {
            let range = self.documents.range((Bound::Unbounded, beyond));
            Box::new(range.rev().map(|(id, entry)| (*id, entry)))
        } else {
            Box::new(self.documents.range((beyond, Bound::Unbounded)).map(|(id, entry)| (*id, entry)))
        }
    }

    /// The documents that changed after the change `arrival`, in the order of arrival.
    pub(super) fn arrived_after(&self, arrival: u64) -> impl Iterator<Item = (DocumentId, &IndexEntry)> {
        let later = self.arrivals.range((Bound::Excluded(arrival), Bound::Unbounded));
        later.filter_map(|(_, id)| self.documents.get(id).map(|entry| (*id, entry)))
    }

    /// The writes of one writer after `time`, oldest first. For each document, only the latest one.
    pub(super) fn written_since(
        &self,
        origin: Writer,
        time: u64,
    ) -> impl Iterator<Item = (Stamp, DocumentId)> {
        let written = self.written.get(&origin).into_iter();
        let from = Bound::Excluded((time, DocumentId([0xFF; 16])));
        let later = written.flat_map(move |written| written.range((from, Bound::Unbounded)));
        later.map(move |&(time, id)| (Stamp { time, writer: origin }, id))
    }

    /// The latest write of each writer.
    pub(super) fn seen(&self) -> VersionVector {
        let last = |(writer, written): (&Writer, &OrderedSet<(u64, DocumentId)>)| {
            written.last().map(|&(time, _)| Stamp { time, writer: *writer })
        };
        self.written.iter().filter_map(last).collect()
    }

    /// The documents in the order of their versions, after `after`. Merges the lists of all writers, and
    /// takes each document at its latest write.
    pub(super) fn by_version(
        &self,
        after: Option<(Stamp, DocumentId)>,
        descending: bool,
    ) -> impl Iterator<Item = (Stamp, DocumentId, &IndexEntry)> {
        let mut lists: Vec<_> = self
            .written
            .iter()
            .map(|(writer, written)| {
                WriterList { writer: *writer, list: list(written, *writer, after, descending) }.peekable()
            })
            .collect();
        let merged = std::iter::from_fn(move || {
            let heads =
                lists.iter_mut().enumerate().filter_map(|(nth, list)| list.peek().map(|head| (*head, nth)));
            let (_, nth) = if descending { heads.max() } else { heads.min() }?;
            lists[nth].next()
        });
        merged.filter_map(|(stamp, id)| {
            let entry = self.documents.get(&id)?;
            (entry.state.version() == stamp).then_some((stamp, id, entry))
        })
    }
}

type List<'a> = Box<dyn Iterator<Item = &'a (u64, DocumentId)> + 'a>;

/// The list of one writer after a position in the order of time, writer and id.
fn list(
    written: &OrderedSet<(u64, DocumentId)>,
    writer: Writer,
    after: Option<(Stamp, DocumentId)>,
    descending: bool,
) -> List<'_> {
    const FIRST: DocumentId = DocumentId([0; 16]);
    let next = |stamp: Stamp| (stamp.time.saturating_add(1), FIRST);
    let point = after.map(|(stamp, id)| (writer.cmp(&stamp.writer), stamp, id));
    if descending {
        let to = match point {
            None => Bound::Unbounded,
            Some((std::cmp::Ordering::Less, stamp, _)) => Bound::Excluded(next(stamp)),
            Some((std::cmp::Ordering::Equal, stamp, id)) => Bound::Excluded((stamp.time, id)),
            Some((std::cmp::Ordering::Greater, stamp, _)) => Bound::Excluded((stamp.time, FIRST)),
        };
        Box::new(written.range((Bound::Unbounded, to)).rev())
    } else {
        let from = match point {
            None => Bound::Unbounded,
            Some((std::cmp::Ordering::Less, stamp, _)) => Bound::Included(next(stamp)),
            Some((std::cmp::Ordering::Equal, stamp, id)) => Bound::Excluded((stamp.time, id)),
            Some((std::cmp::Ordering::Greater, stamp, _)) => Bound::Included((stamp.time, FIRST)),
        };
        Box::new(written.range((from, Bound::Unbounded)))
    }
}

struct WriterList<'a> {
    writer: Writer,
    list: List<'a>,
}

impl Iterator for WriterList<'_> {
    type Item = (Stamp, DocumentId);

    fn next(&mut self) -> Option<Self::Item> {
        self.list.next().map(|&(time, id)| (Stamp { time, writer: self.writer }, id))
    }
}
