//! Deletions whose tombstones were removed, for readers of the change feed.
//!
//! A reader that was away when a tombstone was removed would keep the document for ever. So the store
//! remembers the latest deletions, in a few bytes each, and how far back they are complete. A reader that
//! stopped before that point must read the whole collection again.

use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Serialize};

use super::index::IndexEntry;
use crate::{DocumentId, Stamp};

/// A deletion whose tombstone was removed.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Deletion {
    /// The id of the document.
    pub id: DocumentId,
    /// The latest write in the tombstone.
    pub stamp: Stamp,
    /// The hash of the tombstone.
    pub hash: [u8; 32],
}

/// The deletions of one collection whose tombstones were removed.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct Deletions {
    kept: OrderedMap<u64, Deletion>,
    arrivals: OrderedMap<DocumentId, u64>,
    /// The names of the documents that have one.
    names: OrderedMap<DocumentId, Box<str>>,
    since: u64,
}

impl Deletions {
    /// The change of the store from which on all deletions are known.
    pub(super) const fn since(&self) -> u64 {
        self.since
    }

    /// The deletion of a document, unless it is forgotten.
    pub(super) fn of(&self, id: DocumentId) -> Option<&Deletion> {
        self.kept.get(self.arrivals.get(&id)?)
    }

    /// The number of the change that was the deletion of a document.
    pub(super) fn arrival_of(&self, id: DocumentId) -> Option<u64> {
        self.arrivals.get(&id).copied()
    }

    /// The deletions after this change, in order.
    pub(super) fn after(&self, arrival: u64) -> impl Iterator<Item = (u64, &Deletion)> {
        self.kept.range(arrival.saturating_add(1)..).map(|(arrival, deletion)| (*arrival, deletion))
    }

    /// Remembers a tombstone that is removed, and forgets the oldest deletion if there are more than `most`.
    pub(super) fn note(&mut self, id: DocumentId, tombstone: &IndexEntry, most: u32) {
        let IndexEntry { state, arrival } = tombstone;
        self.insert(*arrival, Deletion { id, stamp: state.version(), hash: state.hash() });
        if let Some(name) = state.name(id) {
            self.name(id, &name);
        }
        while self.kept.len() > most as usize {
            let Some((arrival, oldest)) = self.kept.pop_first() else { return };
            self.arrivals.remove(&oldest.id);
            self.names.remove(&oldest.id);
            self.since = self.since.max(arrival);
        }
    }

    /// Adds the deletions that an earlier life knew.
    pub(super) fn resume(&mut self, since: u64, kept: &[(u64, Deletion)]) {
        self.since = self.since.max(since);
        kept.iter().for_each(|(arrival, deletion)| self.insert(*arrival, *deletion));
    }

    /// Forgets the deletion of a document that exists again.
    pub(super) fn take_back(&mut self, id: DocumentId) {
        if let Some(arrival) = self.arrivals.remove(&id) {
            self.kept.remove(&arrival);
            self.names.remove(&id);
        }
    }

    /// Adds the name of a deleted document.
    pub(super) fn name(&mut self, id: DocumentId, name: &str) {
        self.names.insert(id, name.into());
    }

    /// The names of the deleted documents that have one.
    pub(super) fn names(&self) -> impl Iterator<Item = (DocumentId, String)> {
        self.names.iter().map(|(id, name)| (*id, name.to_string()))
    }

    /// The name of a deleted document, if it has one.
    pub(super) fn name_of(&self, id: DocumentId) -> Option<String> {
        self.names.get(&id).map(ToString::to_string)
    }

    pub(super) fn len(&self) -> usize {
        self.kept.len()
    }

    pub(super) fn assert_invariants(&self) {
        for (arrival, deletion) in &self.kept {
            debug_assert_eq!(
                self.arrivals.get(&deletion.id),
                Some(arrival),
                "a deletion is found by its document"
            );
        }
    }

    fn insert(&mut self, arrival: u64, deletion: Deletion) {
        self.take_back(deletion.id);
        self.arrivals.insert(deletion.id, arrival);
        self.kept.insert(arrival, deletion);
    }
}
