//! The records that a store returns for its log and for other replicas, and the recovery from a log.

use seedbed_contract::{NodeId, Time};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::deletions::Deletion;
use super::undo::Replaced;
use super::{Store, StoredCollection};
use crate::collection::{CollectionState, Name};
use crate::{DocumentId, DocumentState, Limits, Refusal, Stamp, Writer};

/// A change that replicas exchange: the new state of a collection or document, to be merged.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Change {
    /// The state of a collection, without its documents.
    Collection {
        /// The name of the collection.
        name: Name,
        /// The new state.
        state: CollectionState,
    },
    /// The state of a document or tombstone.
    Document {
        /// The name of its collection.
        collection: Name,
        /// The epoch of its collection.
        epoch: Stamp,
        /// The id of the document.
        id: DocumentId,
        /// The new state.
        state: DocumentState,
    },
}

impl Change {
    /// The latest stamp in the change.
    #[must_use]
    pub fn version(&self) -> Stamp {
        match self {
            Self::Collection { state, .. } => state.version(),
            Self::Document { state, .. } => state.version(),
        }
    }
}

/// A record that makes a store durable. All records, in order, restore the store; so do a snapshot and the
/// records after it.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Record {
    /// The end of the history that a snapshot replaces: the clock, and the number of changes.
    Horizon {
        /// The greatest stamp made or seen.
        clock: Stamp,
        /// The number of changes.
        arrivals: u64,
    },
    /// A change of a collection or document.
    Changed {
        /// The number of the change in this store, from 1. If documents outlive the deletion of their collection, they take the
        /// numbers before that of the deletion. So a gap tells this deletion from one under earlier rules, which left none.
        arrival: u64,
        /// The new state.
        change: Change,
    },
    /// Tombstones were removed permanently.
    Collected {
        /// The name of their collection.
        collection: Name,
        /// The epoch of their collection.
        epoch: Stamp,
        /// The ids of the documents.
        ids: Vec<DocumentId>,
    },
    /// The part of a snapshot that holds deletions whose tombstones were removed.
    Deleted {
        /// The name of their collection.
        collection: Name,
        /// The epoch of their collection.
        epoch: Stamp,
        /// The change of this store from which on the deletions are complete.
        since: u64,
        /// The deletions, each with the number of its change in this store.
        deletions: Vec<(u64, Deletion)>,
    },
    /// An empty store has started.
    Began {
        /// A number that tells this store apart from earlier ones of the same replica.
        incarnation: u32,
    },
    /// A life of the replica has started.
    Resumed {
        /// The writer of the writes from here on.
        writer: Writer,
    },
    /// The part of a snapshot that holds the lives of the replica.
    Lives {
        /// The latest lives, each with the number of changes when it started. The last one writes from here on.
        lives: Vec<(Writer, u64)>,
    },
    /// The part of a snapshot that holds the names of deleted documents whose tombstones were removed.
    Names {
        /// The name of their collection.
        collection: Name,
        /// The epoch of their collection.
        epoch: Stamp,
        /// The names, by the ids of the documents.
        names: Vec<(DocumentId, String)>,
    },
}

/// The maximum number of lives that a store remembers.
const LIVES_MAX: usize = 1_000;

impl Store {
    /// Merges a change from another replica. Returns the record to log, or `None` if nothing changed.
    ///
    /// # Errors
    /// If the other replica's clock is too far ahead, or if the merged state exceeds a limit. Also if the
    /// change is a document of a collection that is not known yet in this epoch: then the collection's state
    /// must come first.
    pub fn apply(&mut self, change: &Change, wall: Time) -> Result<Option<Record>, Refusal> {
        let mut clock = self.clock;
        clock.see(change.version(), wall, self.limits.clock_ahead_ms)?;
        let taken = match change {
            Change::Collection { name, state } => {
                let collections_max = self.limits.merged_collections;
                if !self.collections.contains_key(name) && self.collections.len() >= collections_max as usize
                {
                    return Err(Refusal::TooManyCollections(collections_max));
                }
                let mut joined =
                    self.collections.get(name).map(|stored| stored.state.clone()).unwrap_or_default();
                // An empty state changes nothing, and creates no collection.
                let has_changed =
                    if self.has_earlier_rules { joined.join_as_before(state) } else { joined.join(state) };
                has_changed.then(|| Change::Collection { name: name.clone(), state: joined })
            }
            Change::Document { collection, epoch, id, state } => {
                let stored = self.collections.get(collection).filter(|stored| stored.state.epoch >= *epoch);
                let stored = stored.ok_or(Refusal::NoSuchCollection)?;
                let Some(state) = &self.in_present_epoch(collection, *epoch, state) else { return Ok(None) };
                let epoch = &stored.state.epoch;
                if !state.fits(*id) {
                    return Err(Refusal::BadId);
                }
                let joined = match stored.index.get(*id) {
                    None => Some(state.clone()),
                    Some(entry) if self.has_earlier_rules => {
                        let mut joined = entry.state.clone();
                        joined.join_as_before(state).then_some(joined)
                    }
                    Some(entry) => {
                        let mut joined = entry.state.clone();
                        joined.join(state).then_some(joined)
                    }
                };
                if let Some(joined) = &joined {
                    joined.check_merged(&self.limits)?;
                }
                joined.map(|state| Change::Document {
                    collection: collection.clone(),
                    epoch: *epoch,
                    id: *id,
                    state,
                })
            }
        };
        let Some(taken) = taken else { return Ok(None) };
        if !self.has_own_clock {
            self.clock = clock;
        }
        Ok(Some(self.take(taken)))
    }

    /// What is left of a document that was written in this epoch of its collection.
    pub(crate) fn in_present_epoch(
        &self,
        name: &Name,
        epoch: Stamp,
        state: &DocumentState,
    ) -> Option<DocumentState> {
        match self.collection_state(name)?.epoch {
            present if present <= epoch => Some(state.clone()),
            _ if self.has_earlier_rules => None,
            present => state.after_deletion_of_collection(present),
        }
    }

    /// The documents and tombstones that outlive a change, if it brings a deletion of their collection.
    pub(crate) fn survivors(&self, change: &Change) -> Vec<(DocumentId, DocumentState)> {
        let Change::Collection { name, state } = change else { return Vec::new() };
        let stored = self.collections.get(name).filter(|stored| stored.state.epoch < state.epoch);
        let entries = stored.into_iter().flat_map(|stored| stored.index.arrived_after(0));
        entries
            .filter_map(|(id, it)| Some((id, it.state.after_deletion_of_collection(state.epoch)?)))
            .collect()
    }

    /// Applies a change, and numbers it.
    pub(super) fn take(&mut self, change: Change) -> Record {
        let survivors = if self.has_earlier_rules { Vec::new() } else { self.survivors(&change) };
        self.arrivals += 1 + survivors.len() as u64;
        if let Some(replaced) = self.replaced_by(&change) {
            self.undo.push(self.arrivals, replaced);
        }
        self.set(&change, self.arrivals, survivors);
        if cfg!(debug_assertions) {
            self.assert_invariants(&change);
        }
        Record::Changed { arrival: self.arrivals, change }
    }

    fn set(&mut self, change: &Change, arrival: u64, survivors: Vec<(DocumentId, DocumentState)>) {
        match change {
            Change::Collection { name, state } => {
                let stored = self.collections.entry(name.clone()).or_default();
                if stored.state.epoch != state.epoch {
                    self.memory -= stored.index.memory();
                    let discarded = Box::new(std::mem::take(&mut stored.index));
                    self.undo.push(arrival, Replaced::Documents(name.clone(), discarded));
                    stored.is_complete = false;
                    for (arrival, (id, state)) in
                        (arrival.saturating_sub(survivors.len() as u64)..).zip(survivors)
                    {
                        stored.index.put(id, state, arrival);
                    }
                    self.memory += stored.index.memory();
                }
                (stored.state, stored.arrival) = (state.clone(), arrival);
            }
            Change::Document { collection, epoch, id, state } => {
                if let Some(stored) = self.stored_in(collection, *epoch) {
                    let before = stored.index.memory();
                    stored.index.put(*id, state.clone(), arrival);
                    let after = stored.index.memory();
                    self.memory = self.memory + after - before;
                }
            }
        }
    }

    /// A snapshot of the whole store, as a checkpoint for the log: collection by collection, with the
    /// documents in the order of arrival.
    pub fn snapshot(&self) -> impl Iterator<Item = Record> + '_ {
        let horizon = Record::Horizon { clock: self.clock.latest(self.writer), arrivals: self.arrivals };
        let collections = self.collections.iter().flat_map(|(name, stored)| {
            let StoredCollection { state, arrival, index, .. } = stored;
            let epoch = state.epoch;
            let head = Record::Changed {
                arrival: *arrival,
                change: Change::Collection { name: name.clone(), state: state.clone() },
            };
            let documents = index.arrived_after(0).map(move |(id, entry)| Record::Changed {
                arrival: entry.arrival,
                change: Change::Document { collection: name.clone(), epoch, id, state: entry.state.clone() },
            });
            let since = index.deletions().since();
            let deletions: Vec<_> =
                index.deletions().after(0).map(|(arrival, deletion)| (arrival, *deletion)).collect();
            let is_any = since > 0 || !deletions.is_empty();
            let deleted =
                is_any.then(|| Record::Deleted { collection: name.clone(), epoch, since, deletions });
            let names: Vec<_> = index.deletions().names().collect();
            let names = (!names.is_empty()).then(|| Record::Names { collection: name.clone(), epoch, names });
            std::iter::once(head).chain(documents).chain(deleted).chain(names)
        });
        let began = (self.incarnation != 0).then_some(Record::Began { incarnation: self.incarnation });
        let lives = (!self.lives.is_empty()).then(|| Record::Lives { lives: self.lives.clone() });
        began.into_iter().chain(lives).chain([horizon]).chain(collections)
    }

    /// Applies a record of an earlier life. Records must come in their original order.
    pub fn restore(&mut self, record: &Record) {
        match record {
            Record::Horizon { clock, arrivals } => {
                self.clock.resume(*clock);
                self.arrivals = self.arrivals.max(*arrivals);
            }
            Record::Changed { arrival, change } => {
                let has_gap = arrival.saturating_sub(self.arrivals) > 1;
                self.set(change, *arrival, if has_gap { self.survivors(change) } else { Vec::new() });
                self.arrivals = self.arrivals.max(*arrival);
                let version = change.version();
                if !self.has_own_clock || version.writer.node() == self.node {
                    self.clock.resume(version);
                }
            }
            Record::Collected { collection, epoch, ids } => {
                let most = self.limits.deletions;
                if let Some(stored) = self.stored_in(collection, *epoch) {
                    let before = stored.index.memory();
                    ids.iter().for_each(|id| {
                        stored.index.collect(*id, most);
                    });
                    let freed = before - stored.index.memory();
                    self.memory -= freed;
                }
            }
            Record::Deleted { collection, epoch, since, deletions } => {
                if let Some(stored) = self.stored_in(collection, *epoch) {
                    stored.index.deletions_mut().resume(*since, deletions);
                }
            }
            Record::Names { collection, epoch, names } => {
                if let Some(stored) = self.stored_in(collection, *epoch) {
                    names.iter().for_each(|(id, name)| stored.index.deletions_mut().name(*id, name));
                }
            }
            Record::Began { incarnation } => self.incarnation = *incarnation,
            Record::Resumed { writer } => self.begin_life(*writer),
            Record::Lives { lives } => {
                self.lives.clone_from(lives);
                self.writer = lives.last().map_or(self.writer, |(writer, _)| *writer);
            }
        }
    }

    /// The collection, if it is in this epoch.
    fn stored_in(&mut self, collection: &Name, epoch: Stamp) -> Option<&mut StoredCollection> {
        self.collections.get_mut(collection).filter(|stored| stored.state.epoch == epoch)
    }

    /// Sets the incarnation of this store, so that it does not accept tokens of earlier ones. The store must
    /// be empty, apart from what every store of its replica has. Returns the record to log.
    pub fn begin(&mut self, incarnation: u32) -> Record {
        self.incarnation = incarnation;
        Record::Began { incarnation }
    }

    /// Starts a life of the replica, which writes under `writer`. Returns the record to log.
    pub fn resume(&mut self, writer: Writer) -> Record {
        self.begin_life(writer);
        Record::Resumed { writer }
    }

    fn begin_life(&mut self, writer: Writer) {
        self.writer = writer;
        if self.lives.len() == LIVES_MAX {
            self.lives.remove(0);
        }
        self.lives.push((writer, self.arrivals));
    }

    /// The life in which this change arrived.
    pub(super) fn life_at(&self, arrival: u64) -> Writer {
        let before = self.lives.partition_point(|(_, began)| *began < arrival);
        before.checked_sub(1).map_or(Writer::first(self.node), |nth| self.lives[nth].0)
    }

    /// Removes tombstones permanently, namely those in `ids` that are tombstones. Returns the record to log, or
    /// `None` if there are none.
    ///
    /// The change feed reports the latest of these deletions. But this store no longer protects against them:
    /// the state of a replica that has not seen the deletion brings the document back. The replica decides
    /// when the removal is safe.
    ///
    /// # Errors
    /// If there is no such collection.
    pub fn collect(&mut self, name: &str, ids: &[DocumentId]) -> Result<Option<Record>, Refusal> {
        let most = self.limits.deletions;
        let (name, stored) = self.stored_mut(name)?;
        let before = stored.index.memory();
        let ids: Vec<_> = ids.iter().copied().filter(|id| stored.index.collect(*id, most)).collect();
        let (epoch, freed) = (stored.state.epoch, before - stored.index.memory());
        self.memory -= freed;
        let record = Record::Collected { collection: name, epoch, ids };
        Ok((!matches!(&record, Record::Collected { ids, .. } if ids.is_empty())).then_some(record))
    }
}

/// A store in serialized form: the parts that cannot be computed from the others.
#[derive(Deserialize, Serialize)]
struct Image {
    node: NodeId,
    limits: Limits,
    has_own_clock: bool,
    records: Vec<Record>,
}

impl Serialize for Store {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { node, limits, has_own_clock, .. } = *self;
        Image { node, limits, has_own_clock, records: self.snapshot().collect() }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Store {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Image { node, limits, has_own_clock, records } = Image::deserialize(deserializer)?;
        let mut store = Self { has_own_clock, ..Self::new(node, limits) };
        records.iter().for_each(|record| store.restore(record));
        Ok(store)
    }
}
