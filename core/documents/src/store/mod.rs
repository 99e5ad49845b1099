//! A store: all collections of a replica, with the indexes that readers need. It does no I/O: its owner logs
//! and sends the records that its methods return.

mod cursor;
mod deletions;
mod index;
mod invariants;
mod log;
mod query;
#[cfg(test)]
mod tests;
mod token;
mod undo;

use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Serialize};

pub use self::deletions::Deletion;
use self::index::CollectionIndex;
pub use self::log::{Change, Record};
pub use self::query::{Feed, FeedItem, Filter, Order, Page, Query, Test};
use self::undo::UndoLog;
use super::collection::{CollectionState, ID_FIELD, Name};
use super::document::{DocumentState, WriteContext};
use super::text::{members, string};
use super::{Clock, DocumentId, FieldKind, Limits, Pointer, Refusal, Schema, Stamp, VersionVector, Writer};
use seedbed_contract::{Json, NodeId, Time};

/// The collections of one replica.
#[derive(Clone, Debug, PartialEq)]
pub struct Store {
    node: NodeId,
    /// The writer of new writes.
    writer: Writer,
    limits: Limits,
    clock: Clock,
    has_own_clock: bool,
    /// Whether it writes and merges as in version 5 of the protocol, because some member knows nothing else.
    pub(crate) has_earlier_rules: bool,
    /// See [`WriteContext::has_earlier_counters`].
    pub(crate) has_earlier_counters: bool,
    /// Tells this store apart from earlier ones of the replica, before it lost its disk; 0 if it is not set
    /// yet.
    incarnation: u32,
    /// The number of changes so far.
    arrivals: u64,
    /// The memory that the documents take, in bytes.
    memory: u64,
    /// The latest lives of the replica, each with the number of changes when it started. An old copy of the disk
    /// gives the numbers of lost changes to new ones, so the numbers alone do not tell what a reader has.
    lives: Vec<(Writer, u64)>,
    collections: OrderedMap<Name, StoredCollection>,
    undo: UndoLog,
}

/// A collection and its documents.
#[derive(Clone, Debug, Default, PartialEq)]
struct StoredCollection {
    state: CollectionState,
    arrival: u64,
    index: CollectionIndex,
    /// Whether the writes of all earlier lives of this replica are here.
    is_complete: bool,
}

/// The result of a write.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct WriteResult {
    /// The id of the document.
    pub id: DocumentId,
    /// The stamp of the write.
    pub stamp: Stamp,
    /// Whether the write created the document.
    pub is_new: bool,
    /// The record to log, and to send to other replicas.
    pub record: Record,
}

/// A document that was read.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct StoredDocument {
    /// The id of the document.
    pub id: DocumentId,
    /// The state of the document.
    pub state: DocumentState,
}

impl StoredDocument {
    /// The document with its `_id`.
    #[must_use]
    pub fn body(&self) -> Json {
        // Queries return only documents that exist.
        self.state.body(self.id).unwrap_or_else(|| Json::canonical("{}".to_owned()))
    }
}

/// The confirmation of a write that a client received. In the end, every replica must hold the write.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Receipt {
    /// The name of the collection.
    pub collection: Name,
    /// The epoch of the collection.
    pub collection_epoch: Stamp,
    /// The id of the document.
    pub id: DocumentId,
    /// The epoch of the document; after a deletion, that of the deletion.
    pub epoch: Stamp,
    /// The stamp of the write.
    pub stamp: Stamp,
    /// The written paths; none for a deletion.
    pub paths: Vec<Pointer>,
}

impl WriteResult {
    /// The confirmation for the client.
    #[must_use]
    pub fn receipt(&self) -> Option<Receipt> {
        let Record::Changed { change: Change::Document { collection, epoch, id, state }, .. } = &self.record
        else {
            return None;
        };
        Some(Receipt {
            collection: collection.clone(),
            collection_epoch: *epoch,
            id: *id,
            epoch: state.epoch(),
            stamp: self.stamp,
            paths: state.written_at(self.stamp),
        })
    }
}

impl Store {
    /// An empty store of the replica `node`.
    #[must_use]
    pub fn new(node: NodeId, limits: Limits) -> Self {
        let (clock, collections) = Default::default();
        Self {
            node,
            writer: Writer::first(node),
            limits,
            clock,
            has_own_clock: false,
            has_earlier_rules: false,
            has_earlier_counters: false,
            incarnation: 0,
            arrivals: 0,
            memory: 0,
            lives: Vec::new(),
            collections,
            undo: UndoLog::default(),
        }
    }

    /// Adds a flaw, for scenarios that show it: the store stamps writes by its own clock alone. So a write
    /// may get an older stamp than a document that its writer has read, and be lost.
    #[must_use]
    pub(crate) fn with_own_clock(mut self) -> Self {
        self.has_own_clock = true;
        self
    }

    /// An empty store with the same settings.
    #[must_use]
    pub(crate) fn emptied(&self) -> Self {
        let &Self { writer, has_own_clock, has_earlier_rules, has_earlier_counters, incarnation, .. } = self;
        Self {
            writer,
            has_own_clock,
            has_earlier_rules,
            has_earlier_counters,
            incarnation,
            ..Self::new(self.node, self.limits)
        }
    }

    /// A store with only one document of this one, and the state of its collection.
    pub(crate) fn excerpt(&self, name: &Name, id: DocumentId) -> Self {
        let mut excerpt = Self { clock: self.clock, ..self.emptied() };
        if let Some(state) = self.collection_state(name) {
            excerpt.take(Change::Collection { name: name.clone(), state: state.clone() });
            if let Some(document) = self.state(name.as_str(), id).cloned() {
                excerpt.take(Change::Document {
                    collection: name.clone(),
                    epoch: state.epoch,
                    id,
                    state: document,
                });
            }
        }
        excerpt
    }

    /// The number that tells this store apart from earlier ones of the replica; 0 if it is not set yet.
    #[must_use]
    pub const fn incarnation(&self) -> u32 {
        self.incarnation
    }

    /// The writer of new writes.
    #[must_use]
    pub const fn writer(&self) -> Writer {
        self.writer
    }

    /// The latest time that a stamp of another replica may have.
    #[must_use]
    pub(crate) const fn latest_allowed(&self, wall: Time) -> u64 {
        Clock::latest_allowed(wall, self.limits.clock_ahead_ms)
    }

    /// The greatest stamp made or seen so far.
    #[must_use]
    pub const fn clock(&self) -> Stamp {
        self.clock.latest(self.writer)
    }

    /// The stamp that the next write would get.
    #[must_use]
    pub fn next_stamp(&self, wall: Time) -> Stamp {
        let mut clock = self.clock;
        clock.tick(wall, self.writer)
    }

    /// The limits of this store.
    #[must_use]
    pub const fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Creates a collection. If it exists, and its schema lacks only [atomic fields](Schema::with_atomic) of this one, adds those.
    ///
    /// # Errors
    /// If it exists with the same or any other schema, or there are too many.
    pub fn create_collection(&mut self, name: &Name, schema: Schema, wall: Time) -> Result<Record, Refusal> {
        let epoch = match self.collections.get(name) {
            Some(StoredCollection { state: CollectionState { created: Some((_, old)), .. }, .. })
                if !schema.extends(old) =>
            {
                return Err(Refusal::CollectionExists);
            }
            Some(stored) => stored.state.epoch,
            None if self.collections.len() >= self.limits.collections as usize => {
                return Err(Refusal::TooManyCollections(self.limits.collections));
            }
            None => Stamp::ZERO,
        };
        let created = Some((self.clock.tick(wall, self.writer), schema));
        Ok(self.take(Change::Collection { name: name.clone(), state: CollectionState { epoch, created } }))
    }

    /// Deletes a collection with all its documents.
    ///
    /// # Errors
    /// If it does not exist.
    pub fn delete_collection(&mut self, name: &str, wall: Time) -> Result<Record, Refusal> {
        let (name, _) = self.stored_mut(name)?;
        Ok(self.begin_epoch(name, wall))
    }

    /// Deletes a collection, whether it exists or not.
    pub(crate) fn begin_epoch(&mut self, name: Name, wall: Time) -> Record {
        let state = CollectionState { epoch: self.clock.tick(wall, self.writer), created: None };
        self.take(Change::Collection { name, state })
    }

    /// Gives a collection any schema. Its creation gets a stamp of this writer.
    pub(crate) fn set_schema(&mut self, name: &Name, schema: Schema, writer: Writer, wall: Time) -> Record {
        let epoch = self.collection_state(name).map_or(Stamp::ZERO, |state| state.epoch);
        let created = Some((self.clock.tick(wall, writer), schema));
        self.take(Change::Collection { name: name.clone(), state: CollectionState { epoch, created } })
    }

    /// The state of a collection, even of a deleted one.
    pub(crate) fn collection_state(&self, name: &Name) -> Option<&CollectionState> {
        self.collections.get(name).map(|stored| &stored.state)
    }

    /// The existing collections, in the order of their names.
    pub fn collections(&self) -> impl Iterator<Item = (&Name, &Schema)> {
        self.collections.iter().filter_map(|(name, stored)| {
            let (_, schema) = stored.state.created.as_ref()?;
            Some((name, schema))
        })
    }

    /// Whether the collection has fields that can hold several concurrent values.
    #[must_use]
    pub(crate) fn keeps_siblings(&self, name: &str) -> bool {
        let created = self.collections.get(name).and_then(|stored| stored.state.created.as_ref());
        created.is_some_and(|(_, schema)| schema.fields().any(|(_, kind)| kind == FieldKind::MultiValue))
    }

    /// The states of all collections, including deleted ones. Replicas exchange them before documents.
    pub fn collection_states(&self) -> impl Iterator<Item = (&Name, &CollectionState)> {
        self.collections.iter().map(|(name, stored)| (name, &stored.state))
    }

    /// Adds a document. Its id is the one in its `_id`, or else `fresh`.
    ///
    /// # Errors
    /// If the collection does not exist, or if the document exists, exceeds a limit or does not fit the
    /// schema.
    pub fn add(
        &mut self,
        name: &str,
        fresh: DocumentId,
        body: &Json,
        wall: Time,
    ) -> Result<WriteResult, Refusal> {
        let id = own_id(body)?.unwrap_or(fresh);
        self.write(name, id, wall, |old, writing| match old {
            Some(state) if state.is_alive() => Err(Refusal::DocumentExists),
            old => DocumentState::put(old, body, writing),
        })
    }

    /// Creates or replaces a whole document. If `expected` is given, the document's current state must have
    /// this version.
    ///
    /// # Errors
    /// If the collection does not exist, or if the document is not in the expected state, exceeds a limit or
    /// does not fit the schema.
    pub fn put(
        &mut self,
        name: &str,
        id: DocumentId,
        body: &Json,
        expected: Option<&[u8; 32]>,
        wall: Time,
    ) -> Result<WriteResult, Refusal> {
        self.write(name, id, wall, |old, writing| {
            check(old, expected)?;
            DocumentState::put(old, body, writing)
        })
    }

    /// Applies a merge patch (RFC 7396) to a document. If `expected` is given, the document's current state
    /// must have this version.
    ///
    /// # Errors
    /// If the collection or document does not exist, or if the document is not in the expected state, exceeds
    /// a limit or does not fit the schema.
    pub fn update(
        &mut self,
        name: &str,
        id: DocumentId,
        patch: &Json,
        expected: Option<&[u8; 32]>,
        wall: Time,
    ) -> Result<WriteResult, Refusal> {
        self.collect_and_update((0, None), name, id, patch, expected, wall)
    }

    /// The same, but also drops the fields of the document that were removed up to the time `settled`. Operations also follow
    /// a `replaced` schema.
    pub(crate) fn collect_and_update(
        &mut self,
        (settled, replaced): (u64, Option<&Schema>),
        name: &str,
        id: DocumentId,
        patch: &Json,
        expected: Option<&[u8; 32]>,
        wall: Time,
    ) -> Result<WriteResult, Refusal> {
        self.write(name, id, wall, |old, writing| {
            let old = old.ok_or(Refusal::NoSuchDocument)?;
            check(Some(old), expected)?;
            old.collect_and_patch(settled, patch, &WriteContext { replaced, ..*writing })
        })
    }

    /// What a patch would make of a state. It stores nothing.
    pub(crate) fn try_patch(
        &self,
        (name, id): (&Name, DocumentId),
        state: &DocumentState,
        patch: &Json,
        replaced: Option<&Schema>,
    ) -> Result<DocumentState, Refusal> {
        let (_, schema) = self.index(name.as_str())?.0.created.as_ref().ok_or(Refusal::NoSuchCollection)?;
        let stamp = Stamp { time: self.clock().max(state.version()).time + 1, writer: self.writer };
        let writing = WriteContext::new(id, schema, &self.limits, stamp);
        let &Self { has_earlier_rules, has_earlier_counters, .. } = self;
        state.patch(patch, &WriteContext { has_earlier_rules, has_earlier_counters, replaced, ..writing })
    }

    /// Deletes a document that has outlived its collection.
    pub(crate) fn delete_leftover(&mut self, name: &Name, id: DocumentId, wall: Time) -> Option<Record> {
        let stored = self.collections.get(name)?;
        let stamp = self.clock.tick(wall, self.writer);
        let schema = &Schema::default();
        let writing = WriteContext::new(id, schema, &self.limits, stamp);
        let tombstone = stored.index.get(id)?.state.delete_again(&writing).ok()?;
        Some(self.take(Change::Document {
            collection: name.clone(),
            epoch: stored.state.epoch,
            id,
            state: tombstone,
        }))
    }

    /// Deletes a document. If `expected` is given, the document's current state must have this version.
    ///
    /// # Errors
    /// If the collection or document does not exist, or if the document is not in the expected state.
    pub fn delete(
        &mut self,
        name: &str,
        id: DocumentId,
        expected: Option<&[u8; 32]>,
        wall: Time,
    ) -> Result<WriteResult, Refusal> {
        self.write(name, id, wall, |old, writing| {
            let old = old.ok_or(Refusal::NoSuchDocument)?;
            check(Some(old), expected)?;
            old.delete(writing)
        })
    }

    /// Deletes a document that another replica still has, although this one has removed its tombstone.
    ///
    /// # Errors
    /// If the collection does not exist, the document is deleted already, or the other replica's clock is too
    /// far ahead.
    pub(crate) fn delete_returned(
        &mut self,
        name: &str,
        id: DocumentId,
        state: &DocumentState,
        wall: Time,
    ) -> Result<WriteResult, Refusal> {
        self.clock.see(state.version(), wall, self.limits.clock_ahead_ms)?;
        self.write(name, id, wall, |_, writing| state.delete_again(writing))
    }

    /// The version that clients are told for a state.
    pub(crate) fn version_of(&self, state: &DocumentState) -> [u8; 32] {
        // Both came with version 7 of the protocol, and earlier replicas accept only the hash.
        if self.has_earlier_counters || !state.is_alive() { state.hash() } else { state.tag() }
    }

    /// Records that the collection has the writes of all earlier lives of this replica, as far as any replica
    /// still has them. From now on, new writes replace them in counters.
    pub fn complete(&mut self, name: &Name) {
        if let Some(stored) = self.collections.get_mut(name) {
            stored.is_complete = true;
        }
    }

    /// Takes back [`complete`](Self::complete) for all collections.
    pub(crate) fn doubt_completeness(&mut self) {
        self.collections.values_mut().for_each(|stored| stored.is_complete = false);
    }

    /// Deletes every document that equals `body`. Ids are compared only if `body` has an `_id`. Examines all
    /// documents.
    ///
    /// # Errors
    /// If the collection does not exist, or `body` is not an object.
    pub fn delete_matching(
        &mut self,
        name: &str,
        body: &Json,
        wall: Time,
    ) -> Result<Vec<WriteResult>, Refusal> {
        self.matching(name, body)?.into_iter().map(|id| self.delete(name, id, None, wall)).collect()
    }

    /// The documents that [`delete_matching`](Self::delete_matching) would delete, in ascending order.
    pub(crate) fn matching(&self, name: &str, body: &Json) -> Result<Vec<DocumentId>, Refusal> {
        let (_, index) = self.index(name)?;
        if !body.as_str().starts_with('{') {
            return Err(Refusal::NotAnObject);
        }
        let is_wanted = |id: DocumentId, state: &DocumentState| {
            let Some(found) = state.body(id) else { return false };
            let names_itself = members(body.as_str()).any(|(name, _)| name == ID_FIELD);
            let found = members(found.as_str()).filter(|(name, _)| names_itself || name != ID_FIELD);
            found.eq(members(body.as_str()))
        };
        let matches = index.by_id(None, false).filter(|(id, entry)| is_wanted(*id, &entry.state));
        Ok(matches.map(|(id, _)| id).collect())
    }

    /// Returns a document.
    ///
    /// # Errors
    /// If the collection or document does not exist.
    pub fn get(&self, name: &str, id: DocumentId) -> Result<StoredDocument, Refusal> {
        let (_, index) = self.index(name)?;
        let entry = index.get(id).filter(|entry| entry.state.is_alive()).ok_or(Refusal::NoSuchDocument)?;
        Ok(StoredDocument { id, state: entry.state.clone() })
    }

    /// The state of a document or tombstone.
    #[must_use]
    pub fn state(&self, name: &str, id: DocumentId) -> Option<&DocumentState> {
        Some(&self.collections.get(name)?.index.get(id)?.state)
    }

    /// Whether this store knows of a tombstone of the document that is later than this write.
    pub(crate) fn may_have_deleted(&self, name: &Name, id: DocumentId, write: Stamp) -> bool {
        let Some(StoredCollection { index, .. }) = self.collections.get(name) else { return false };
        match index.get(id).map(|entry| &entry.state) {
            // The put that uses a name again is later than all writes of the removed tombstone.
            Some(state) if state.is_alive() => write < state.put_at(),
            Some(tombstone) => write <= tombstone.version(),
            None => index.deletions().of(id).is_some_and(|deletion| write <= deletion.stamp),
        }
    }

    /// Whether a missing document may be among the deletions that this store has forgotten.
    pub(crate) fn may_have_forgotten_deletion(&self, name: &Name, id: DocumentId) -> bool {
        let deletions = self.collections.get(name).map(|stored| stored.index.deletions());
        deletions.is_some_and(|deletions| deletions.since() > 0 && deletions.of(id).is_none())
    }

    /// The time of the latest deletion whose tombstone is gone; 0 if there is none.
    pub(crate) fn latest_deletion(&self, name: &Name) -> u64 {
        let deletions =
            self.collections.get(name).into_iter().flat_map(|stored| stored.index.deletions().after(0));
        deletions.map(|(_, deletion)| deletion.stamp.time).max().unwrap_or(0)
    }

    /// The time of the latest removed field whose marker is gone, in the documents after this change, and its document.
    pub(crate) fn latest_collected_field(&self, name: &Name, after: u64) -> (u64, DocumentId) {
        let changed =
            self.collections.get(name).into_iter().flat_map(|stored| stored.index.arrived_after(after));
        changed.map(|(id, entry)| (entry.state.collected_up_to(), id)).max().unwrap_or_default()
    }

    /// The memory that the documents and tombstones take, in bytes. An estimate that is rather too high.
    #[must_use]
    pub const fn memory(&self) -> u64 {
        self.memory
    }

    /// The part of [`memory`](Self::memory) that tombstones take.
    #[must_use]
    pub(crate) fn tombstone_memory(&self) -> u64 {
        self.collections.values().map(|stored| stored.index.tombstone_memory()).sum()
    }

    /// The documents that changed after this change, with their present states.
    #[must_use]
    pub fn changed_since(&self, arrival: u64) -> Vec<Change> {
        let changed = self.collections.iter().flat_map(|(name, stored)| {
            stored.index.arrived_after(arrival).map(|(id, entry)| Change::Document {
                collection: name.clone(),
                epoch: stored.state.epoch,
                id,
                state: entry.state.clone(),
            })
        });
        changed.collect()
    }

    /// The number of changes so far.
    #[must_use]
    pub const fn arrivals(&self) -> u64 {
        self.arrivals
    }

    /// The number of the latest change of a document or tombstone in this store.
    #[must_use]
    pub fn arrival(&self, name: &str, id: DocumentId) -> Option<u64> {
        Some(self.collections.get(name)?.index.get(id)?.arrival)
    }

    /// The first document or tombstone, or the next one after `after`.
    #[must_use]
    pub fn next_entry(&self, name: &str, after: Option<DocumentId>) -> Option<DocumentId> {
        self.collections.get(name)?.index.by_id(after, false).next().map(|(id, _)| id)
    }

    /// All documents and tombstones of a collection, in the order of their ids. Reconcilers compare them.
    pub fn entries(&self, name: &str) -> impl Iterator<Item = (DocumentId, &DocumentState)> {
        let stored = self.collections.get(name).into_iter();
        stored.flat_map(|stored| stored.index.by_id(None, false)).map(|(id, entry)| (id, &entry.state))
    }

    /// The number of documents and tombstones together, and the number of tombstones.
    #[must_use]
    pub fn count(&self, name: &str) -> (usize, usize) {
        self.collections
            .get(name)
            .map_or((0, 0), |stored| (stored.index.len(), stored.index.tombstones().len()))
    }

    /// The tombstones of a collection, oldest first, with their versions.
    pub fn tombstones(&self, name: &str) -> impl Iterator<Item = (Stamp, DocumentId)> + '_ {
        let stored = self.collections.get(name).into_iter();
        stored.flat_map(|stored| stored.index.tombstones().iter().copied())
    }

    /// The latest write of each writer in the documents of a collection. Earlier writes may be missing: only
    /// a replica that receives writes without gaps can exclude that.
    #[must_use]
    pub fn seen(&self, name: &str) -> VersionVector {
        self.collections.get(name).map(|stored| stored.index.seen()).unwrap_or_default()
    }

    /// The writes of one writer after `time`, oldest first. For each document, only the latest one that it
    /// has merged. A replica that has received all later writes of all writers, with the states of their
    /// documents, has everything that this store has.
    pub(crate) fn written_since(
        &self,
        name: &str,
        writer: Writer,
        time: u64,
    ) -> impl Iterator<Item = (Stamp, DocumentId)> + '_ {
        let stored = self.collections.get(name).into_iter();
        stored.flat_map(move |stored| stored.index.written_since(writer, time))
    }

    /// Whether the store holds a confirmed write, or a later one that replaced it. `None` if the document is
    /// not in the store, for example because its tombstone was removed.
    #[must_use]
    pub fn holds(&self, receipt: &Receipt) -> Option<bool> {
        let stored = self.collections.get(&receipt.collection)?;
        if stored.state.epoch != receipt.collection_epoch {
            return Some(stored.state.epoch > receipt.collection_epoch);
        }
        let state = &stored.index.get(receipt.id)?.state;
        let (_, schema) = stored.state.created.as_ref()?;
        Some(state.holds_all(schema, receipt.epoch, &receipt.paths, receipt.stamp))
    }

    /// Makes one write. Changes nothing if any part of it fails.
    fn write(
        &mut self,
        name: &str,
        id: DocumentId,
        wall: Time,
        change: impl FnOnce(Option<&DocumentState>, &WriteContext<'_>) -> Result<DocumentState, Refusal>,
    ) -> Result<WriteResult, Refusal> {
        let (name, stored) = self.collections.get_key_value(name).ok_or(Refusal::NoSuchCollection)?;
        let (_, schema) = stored.state.created.as_ref().ok_or(Refusal::NoSuchCollection)?;
        let mut clock = self.clock;
        let stamp = clock.tick(wall, self.writer);
        let writing = WriteContext {
            has_past: stored.is_complete,
            has_earlier_rules: self.has_earlier_rules,
            has_earlier_counters: self.has_earlier_counters,
            ..WriteContext::new(id, schema, &self.limits, stamp)
        };
        let old = stored.index.get(id).map(|entry| &entry.state);
        let state = change(old, &writing)?;
        let state = if self.has_earlier_rules { state.shortened() } else { state };
        let is_new = state.is_alive() && old.is_none_or(|old| !old.is_alive());
        let change = Change::Document { collection: name.clone(), epoch: stored.state.epoch, id, state };
        self.clock = clock;
        Ok(WriteResult { id, stamp, is_new, record: self.take(change) })
    }

    fn index(&self, name: &str) -> Result<(&CollectionState, &CollectionIndex), Refusal> {
        let stored = self.collections.get(name).filter(|stored| stored.state.created.is_some());
        stored.map(|stored| (&stored.state, &stored.index)).ok_or(Refusal::NoSuchCollection)
    }

    fn stored_mut(&mut self, name: &str) -> Result<(Name, &mut StoredCollection), Refusal> {
        let (name, _) = self.collections.get_key_value(name).ok_or(Refusal::NoSuchCollection)?;
        let name = name.clone();
        let stored = self.collections.get_mut(&name).filter(|stored| stored.state.created.is_some());
        stored.map(|stored| (name, stored)).ok_or(Refusal::NoSuchCollection)
    }
}

/// The id that a body names, if it has an `_id`.
pub(crate) fn own_id(body: &Json) -> Result<Option<DocumentId>, Refusal> {
    let own = members(body.as_str()).find(|(name, _)| name == ID_FIELD);
    own.map(|(_, text)| string(text).and_then(|text| text.parse().ok()).ok_or(Refusal::BadId)).transpose()
}

/// Checks that a document is in the state that its writer expects.
fn check(state: Option<&DocumentState>, expected: Option<&[u8; 32]>) -> Result<(), Refusal> {
    match expected {
        Some(expected) if state.is_none_or(|state| !state.is_alive() || !state.has_version(expected)) => {
            Err(Refusal::HasChanged)
        }
        _ => Ok(()),
    }
}
