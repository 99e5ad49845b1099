//! The index of a collection, which is updated with every write.

use std::sync::Arc;

use hashbrown::HashTable;
use seedbed_contract::NodeId;
use seedbed_contract::choice;
use seedbed_contract::ordered::OrderedMap;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};

use super::cells::{Cell, Places, mix};
use super::entry::{Aggregate, Entry, Key, short};
use super::knowledge::{EXTRAS_MAX, Knowledge, WRITERS_MAX, Writes};
use super::tree::{Slots, Tree};
use crate::{DocumentId, Stamp, VersionVector, Writer};

/// The number of coded cells that the set keeps: enough for about 3,000 differences.
pub(super) const CELLS_KEPT: usize = 4_096;
/// The cells take 64 KiB. A set with fewer entries than this computes them when a session needs them.
const KEEPS_CELLS_FROM: usize = 16;

choice! {
    /// The order of entries, in which ranges are formed.
    #[derive(Default, Deserialize, Serialize)]
    pub enum Order {
        /// By id. Ids are UUIDv7, so they start with the time when the document was created.
        #[default]
        Id,
        /// By the time of the latest write, so that recent differences are close together.
        Time,
        /// By hash, which distributes entries evenly for a `merkle` trie.
        Hash,
    }
}

impl Order {
    /// The position of an entry in this order.
    #[must_use]
    pub fn key(self, entry: &Entry) -> Key {
        let id = u128::from_be_bytes(entry.id.0);
        let prefix = match self {
            Self::Id => (id >> 64) as u64,
            Self::Time => entry.version.time,
            Self::Hash => short(&entry.hash).swap_bytes(),
        };
        Key { prefix, id }
    }
}

/// An entry in the slab, 64 bytes long.
#[derive(Clone, Copy, Debug)]
struct StoredEntry {
    id: u128,
    hash: [u64; 4],
    time: u64,
    /// The number of the writer. The highest bit says whether more than one writer contributed to the document:
    /// see [`EntrySet::origins`].
    writer: u64,
}

/// The bit that marks documents of several writers.
const MIXED: u64 = 1 << 63;

/// A list of entries in chunks, so that it can grow without copying.
#[derive(Clone, Debug, Default)]
struct Slab {
    chunks: Vec<Vec<StoredEntry>>,
    free: Vec<u32>,
    is_xor: bool,
}

const CHUNK_BITS: u32 = 10;

impl Slab {
    fn at(&self, slot: u32) -> &StoredEntry {
        &self.chunks[(slot >> CHUNK_BITS) as usize][(slot & ((1 << CHUNK_BITS) - 1)) as usize]
    }

    fn put(&mut self, held: StoredEntry) -> u32 {
        if let Some(slot) = self.free.pop() {
            self.chunks[(slot >> CHUNK_BITS) as usize][(slot & ((1 << CHUNK_BITS) - 1)) as usize] = held;
            return slot;
        }
        if self.chunks.last().is_none_or(|chunk| chunk.len() == 1 << CHUNK_BITS) {
            // The first chunk grows, because a large cluster has many small sets.
            self.chunks.push(Vec::with_capacity(if self.chunks.is_empty() { 0 } else { 1 << CHUNK_BITS }));
        }
        let last = self.chunks.len() - 1;
        self.chunks[last].push(held);
        ((last << CHUNK_BITS) + self.chunks[last].len() - 1) as u32
    }
}

impl Slots for Slab {
    fn id(&self, slot: u32) -> u128 {
        self.at(slot).id
    }

    fn aggregate(&self, slot: u32) -> Aggregate {
        Aggregate { sum: self.at(slot).hash, count: 1, is_xor: self.is_xor }
    }
}

impl StoredEntry {
    const fn is_mixed(&self) -> bool {
        self.writer & MIXED != 0
    }

    fn entry(&self) -> Entry {
        let mut hash = [0; 32];
        for (bytes, word) in hash.as_chunks_mut::<8>().0.iter_mut().zip(self.hash) {
            *bytes = word.to_le_bytes();
        }
        let writer = Writer::from_number(self.writer & !MIXED).unwrap_or_default();
        let version = Stamp { time: self.time, writer };
        Entry { id: DocumentId(self.id.to_be_bytes()), version, hash }
    }
}

fn scatter(id: u128) -> u64 {
    mix(id as u64 ^ mix((id >> 64) as u64))
}

/// The entries of a collection, at most one per document, indexed for all methods of reconciliation.
///
/// An entry takes about 110 bytes. The time to insert or remove an entry, or to compute the aggregate of a
/// range, is logarithmic in the number of entries.
#[derive(Clone, Debug)]
pub struct EntrySet {
    order: Order,
    slab: Slab,
    tree: Tree,
    total: Aggregate,
    by_id: HashTable<u32>,
    by_short: HashTable<u32>,
    writes: Writes,
    mixed: OrderedMap<u32, Arc<[Stamp]>>,
    /// `None` if they are computed when a session needs them.
    cells: Option<Arc<Vec<Cell>>>,
    /// Whether the set keeps them once it has [`KEEPS_CELLS_FROM`] entries.
    wants_cells: bool,
    versions: VersionVector,
    floor: VersionVector,
    revision: u64,
}

impl EntrySet {
    /// An empty set with this order.
    #[must_use]
    pub fn new(order: Order) -> Self {
        Self { wants_cells: true, ..Self::without_cells(order) }
    }

    /// The same for a set that is made for one session. It is faster to fill, but `riblt` and `auto` must examine all its entries.
    #[must_use]
    pub fn without_cells(order: Order) -> Self {
        Self {
            order,
            slab: Slab::default(),
            tree: Tree::default(),
            total: Aggregate::default(),
            by_id: HashTable::new(),
            by_short: HashTable::new(),
            writes: Writes::default(),
            mixed: OrderedMap::new(),
            cells: None,
            wants_cells: false,
            versions: VersionVector::default(),
            floor: VersionVector::default(),
            revision: 0,
        }
    }

    /// Adds a flaw, for scenarios that show it: fingerprints by exclusive or. An attacker who knows the key
    /// can make them equal for different sets. The set must be empty.
    #[must_use]
    pub(crate) fn with_exclusive_or(mut self) -> Self {
        self.slab.is_xor = true;
        self
    }

    /// The aggregate of an entry with this hash.
    pub(super) fn part(&self, hash: &[u8; 32]) -> Aggregate {
        Aggregate { is_xor: self.slab.is_xor, ..Aggregate::of(hash) }
    }

    /// The order of the set.
    #[must_use]
    pub fn order(&self) -> Order {
        self.order
    }

    /// The number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether there are no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// A number that changes with every change of the set.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Adds the entry of a document. Returns the one that it replaces.
    ///
    /// `origins` has the latest write of each writer that contributed to the state; an empty list means
    /// `entry.version` alone.
    pub fn insert(&mut self, entry: &Entry, origins: &[Stamp]) -> Option<Entry> {
        let before = self.remove(entry.id);
        let hash = self.part(&entry.hash);
        let is_mixed = !matches!(origins, [] | [_]) || origins.iter().any(|&stamp| stamp != entry.version);
        let id = u128::from_be_bytes(entry.id.0);
        let writer = entry.version.writer.number() | if is_mixed { MIXED } else { 0 };
        let slot = self.slab.put(StoredEntry { id, hash: hash.sum, time: entry.version.time, writer });
        self.tree.insert(&self.slab, self.order.key(entry), slot, &hash);
        self.total.add(&hash);
        let slab = &self.slab;
        self.by_id.insert_unique(scatter(id), slot, |&slot| scatter(slab.at(slot).id));
        self.by_short.insert_unique(hash.sum[0], slot, |&slot| slab.at(slot).hash[0]);
        if is_mixed {
            for &stamp in origins {
                self.writes.insert(stamp, slot);
            }
            self.mixed.insert(slot, origins.into());
        } else {
            self.writes.insert(entry.version, slot);
        }
        self.encode(entry.short(), Cell::add);
        if self.wants_cells && self.cells.is_none() && self.len() >= KEEPS_CELLS_FROM {
            self.cells = Some(self.cells());
        }
        self.revision += 1;
        before
    }

    /// Removes and returns the entry of a document.
    pub fn remove(&mut self, id: DocumentId) -> Option<Entry> {
        let number = u128::from_be_bytes(id.0);
        let slab = &self.slab;
        let found = self.by_id.find_entry(scatter(number), |&slot| slab.at(slot).id == number).ok()?;
        let (slot, _) = found.remove();
        let held = *self.slab.at(slot);
        let entry = held.entry();
        if let Ok(found) = self.by_short.find_entry(held.hash[0], |&other| other == slot) {
            found.remove();
        }
        let hash = self.slab.aggregate(slot);
        self.tree.remove(&self.slab, self.order.key(&entry), &hash);
        self.total.subtract(&hash);
        let origins = if held.is_mixed() { self.mixed.remove(&slot) } else { None };
        match origins {
            Some(origins) => origins.iter().for_each(|&stamp| self.writes.remove(stamp, slot)),
            None => self.writes.remove(entry.version, slot),
        }
        self.encode(entry.short(), Cell::subtract);
        self.slab.free.push(slot);
        self.revision += 1;
        Some(entry)
    }

    fn encode(&mut self, short: u64, change: impl Fn(&mut Cell, u64)) {
        // Open sessions keep the old cells.
        let Some(cells) = self.cells.as_mut().map(Arc::make_mut) else { return };
        for place in Places::of(short) {
            let Some(cell) = usize::try_from(place).ok().and_then(|place| cells.get_mut(place)) else {
                break;
            };
            change(cell, short);
        }
    }

    fn slot(&self, id: DocumentId) -> Option<u32> {
        let number = u128::from_be_bytes(id.0);
        self.by_id.find(scatter(number), |&slot| self.slab.at(slot).id == number).copied()
    }

    /// The entry of a document.
    #[must_use]
    pub fn entry(&self, id: DocumentId) -> Option<Entry> {
        self.slot(id).map(|slot| self.slab.at(slot).entry())
    }

    /// The latest write of each writer that contributed to a document.
    #[must_use]
    pub fn origins(&self, id: DocumentId) -> Vec<Stamp> {
        let Some(slot) = self.slot(id) else { return Vec::new() };
        match self.mixed.get(&slot) {
            Some(origins) => origins.to_vec(),
            None => vec![self.slab.at(slot).entry().version],
        }
    }

    /// The entry with this short. If two entries share it, which is extremely unlikely, any of them.
    #[must_use]
    pub fn by_short(&self, short: u64) -> Option<Entry> {
        let slot = self.by_short.find(short, |&slot| self.slab.at(slot).hash[0] == short)?;
        Some(self.slab.at(*slot).entry())
    }

    /// The aggregate of all entries.
    #[must_use]
    pub fn total(&self) -> Aggregate {
        self.total
    }

    /// The aggregate of the entries from `from` on and before `to` (`None`: to the end).
    #[must_use]
    pub fn aggregate(&self, from: Key, to: Option<Key>) -> Aggregate {
        let total = Some(&self.total);
        let mut sum = to.map_or(self.total, |to| self.tree.prefix(&self.slab, to.max(from), total));
        if from > Key::MIN {
            sum.subtract(&self.tree.prefix(&self.slab, from, total));
        }
        sum
    }

    /// The number of entries before a position.
    #[must_use]
    pub fn rank(&self, at: Key) -> u64 {
        self.tree.rank(&self.slab, at)
    }

    /// The position of the entry with this rank.
    #[must_use]
    pub fn select(&self, rank: u64) -> Option<Key> {
        let (prefix, slot) = self.tree.select(rank)?;
        Some(Key { prefix, id: self.slab.id(slot) })
    }

    /// Calls `each` for the entries from `from` on and before `to`, in order, until it returns false.
    pub fn range(&self, from: Key, to: Option<Key>, mut each: impl FnMut(Key, Entry) -> bool) {
        self.tree.walk(&self.slab, from, &mut |key, slot| {
            to.is_none_or(|to| key < to) && each(key, self.slab.at(slot).entry())
        });
    }

    /// All entries of a range, in order.
    #[must_use]
    pub fn entries(&self, from: Key, to: Option<Key>) -> Vec<Entry> {
        let mut entries = Vec::new();
        self.range(from, to, |_, entry| {
            entries.push(entry);
            true
        });
        entries
    }

    /// The first cells of the set, in their current state.
    pub(super) fn cells(&self) -> Arc<Vec<Cell>> {
        self.cells.clone().unwrap_or_else(|| Arc::new(self.further_cells(0, CELLS_KEPT as u64)))
    }

    /// Cells beyond those that the set keeps. Examines all entries.
    pub(super) fn further_cells(&self, from: u64, to: u64) -> Vec<Cell> {
        let mut cells = vec![Cell::default(); to.saturating_sub(from) as usize];
        self.range(Key::MIN, None, |_, entry| {
            for place in Places::of(entry.short()).take_while(|&place| place < to) {
                if let Some(cell) = place.checked_sub(from).and_then(|place| cells.get_mut(place as usize)) {
                    cell.add(entry.short());
                }
            }
            true
        });
        cells
    }

    /// Records that this replica has this write, and all earlier ones of its writer. This is true of its own
    /// writes, and of a peer's once everything that a session found has been merged.
    pub fn learn(&mut self, upto: Stamp) {
        self.versions.add(upto);
    }

    /// Records that entries with this write, or an earlier one of its writer, may have been removed permanently.
    /// The set then refuses `delta` to peers that know less.
    pub fn truncate(&mut self, upto: Stamp) {
        self.floor.add(upto);
    }

    /// For each writer, the time up to which all its writes are or were in the set.
    #[must_use]
    pub fn versions(&self) -> &VersionVector {
        &self.versions
    }

    /// Whether the set has any writes of this writer.
    #[must_use]
    pub(crate) fn has_writes_of(&self, writer: Writer) -> bool {
        self.writes.has(writer)
    }

    /// The latest write of this writer in the set.
    #[must_use]
    pub fn latest_of(&self, writer: Writer) -> Option<Stamp> {
        self.writes.last(writer).map(|time| Stamp { time, writer })
    }

    /// For each life of a replica, its latest write in the set.
    pub(crate) fn latest_writes_of(&self, node: NodeId) -> impl Iterator<Item = Stamp> + '_ {
        let lives = self.writes.writers().skip_while(move |writer| writer.node() < node);
        lives.take_while(move |writer| writer.node() == node).filter_map(|writer| self.latest_of(writer))
    }

    /// The version vector to send to peers; none if it is empty, or too long for a message.
    #[must_use]
    pub(crate) fn knowledge(&self) -> Option<Knowledge> {
        if self.versions.is_empty() || self.versions.replicas() > WRITERS_MAX {
            return None;
        }
        let mut knowledge = Knowledge { versions: self.versions.clone(), extras: Default::default() };
        for writer in self.writes.writers() {
            for (time, _) in self.writes.after(writer, self.versions.time(writer)) {
                knowledge.extras.insert((writer, time));
                if knowledge.extras.len() > EXTRAS_MAX {
                    return None;
                }
            }
        }
        Some(knowledge)
    }

    /// The documents with writes that a peer does not know; none if it knows less than the set can determine.
    #[must_use]
    pub(crate) fn unknown_to(&self, peer: &Knowledge) -> Option<Vec<DocumentId>> {
        if !peer.versions.includes(&self.floor) {
            return None;
        }
        let mut slots = Vec::new();
        for writer in self.writes.writers() {
            for (time, slot) in self.writes.after(writer, peer.versions.time(writer)) {
                if !peer.extras.contains(&(writer, time)) {
                    slots.push(slot);
                }
            }
        }
        slots.sort_unstable();
        slots.dedup();
        Some(slots.into_iter().map(|slot| DocumentId(self.slab.id(slot).to_be_bytes())).collect())
    }
}

impl Serialize for EntrySet {
    /// Serializes the entries in order, and the version vectors. Equal contents give equal results,
    /// regardless of their history.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut entries = Vec::with_capacity(self.len());
        self.range(Key::MIN, None, |_, entry| {
            entries.push((entry, self.origins(entry.id)));
            true
        });
        let mut state = serializer.serialize_struct("EntrySet", 4)?;
        state.serialize_field("order", &self.order)?;
        state.serialize_field("entries", &entries)?;
        state.serialize_field("through", &self.versions)?;
        state.serialize_field("floor", &self.floor)?;
        state.end()
    }
}
