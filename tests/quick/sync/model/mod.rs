//! What writes mean: a model that shares no code and no technique with the CRDTs.
//!
//! Replicas can agree on a wrong state, so agreement proves little. The model keeps every write for ever, with the writes that
//! its replica had seen. A document is a function of the writes that a replica knows, as in Burckhardt et al., "Replicated Data
//! Types: Specification, Verification, Optimality" (POPL 2014). Nothing is merged, and there are no version vectors.
//!
//! This file says whether a document exists, [`fields`] what it holds, and [`collection`] which collection it is in.

mod collection;
mod conflicts;
mod fields;

use std::collections::{BTreeMap, BTreeSet};

use seedbed_contract::Json;
use seedbed_core_documents::{Deletes, Stamp, Store};

pub(crate) use self::collection::{CollectionHistory, Epoch};
pub(crate) use self::conflicts::CONFLICTS;
use self::fields::{Effect, Fields};
use crate::operations::{Key, Operation, Path, id};

/// The stamp of a write. The model has its own type, so that it has its own order: by time, then by replica.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct WriteId {
    time: u64,
    replica: u32,
    life: u32,
}

impl From<Stamp> for WriteId {
    fn from(Stamp { time, writer }: Stamp) -> Self {
        Self { time, replica: writer.node().0, life: writer.life() }
    }
}

pub(crate) type Writes = BTreeSet<WriteId>;

/// A document, as readers see it.
#[derive(Debug, PartialEq)]
pub(crate) struct Document {
    body: Json,
    /// The multi-value fields with several values, the latest first.
    siblings: BTreeMap<String, Vec<Json>>,
}

impl Document {
    /// What a store shows, for comparison with the model.
    pub(crate) fn read(store: &Store, collection: &str, key: Key) -> Option<Self> {
        let found = store.get(collection, id(key)).ok()?;
        let siblings = found.state.siblings().into_iter().map(|(path, values)| (path.to_string(), values));
        Some(Self { body: found.body(), siblings: siblings.collect() })
    }
}

/// All writes of one document, by any replica.
#[derive(Debug)]
pub(crate) struct History {
    key: Key,
    deletes: Deletes,
    writes: BTreeMap<WriteId, Write>,
}

/// Where a write was made.
pub(crate) struct Origin {
    pub(crate) stamp: Stamp,
    /// The writes that its replica knew.
    pub(crate) past: Writes,
    /// Whether the replica was sure to have all writes of its earlier lives. It then counts them as its own.
    pub(crate) has_earlier_lives: bool,
}

#[derive(Debug)]
struct Write {
    stamp: Stamp,
    past: Writes,
    kind: Kind,
    /// If deletions win, the creation or deletion with which this life of the document began.
    life: Option<WriteId>,
    /// If updates win, the latest creation that its replica knew.
    creation: Option<WriteId>,
    effects: Vec<(Path, Effect)>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Kind {
    /// A put where the replica had no document.
    Creation,
    Replacement,
    Patch,
    Deletion,
}

impl History {
    pub(crate) const fn new(key: Key, deletes: Deletes) -> Self {
        Self { key, deletes, writes: BTreeMap::new() }
    }

    /// The document that a replica must show if it knows these writes.
    pub(crate) fn document(&self, known: &Writes) -> Option<Document> {
        self.exists(known).then(|| self.fields(known).document(self.key))
    }

    pub(crate) fn exists(&self, known: &Writes) -> bool {
        match self.deletes {
            // The latest creation or deletion decides. No update has a say.
            Deletes::Win => self.life(known).is_some_and(|began| self.writes[&began].kind == Kind::Creation),
            // Any write that no deletion has seen keeps the document.
            Deletes::YieldToUpdates => {
                let is_deletion = |write: &&WriteId| self.writes[write].kind == Kind::Deletion;
                let deletions: Vec<&WriteId> = known.iter().filter(is_deletion).collect();
                let is_deleted =
                    |write| deletions.iter().any(|deletion| self.writes[deletion].past.contains(write));
                known.iter().any(|write| !is_deletion(&write) && !is_deleted(write))
            }
        }
    }

    /// Adds a write that a replica has accepted.
    pub(crate) fn record(&mut self, operation: &Operation, origin: Origin) {
        let Origin { stamp, past, has_earlier_lives } = origin;
        let write = WriteId::from(stamp);
        let is_own = |other: WriteId| {
            other.replica == write.replica && (other.life == write.life || has_earlier_lives)
        };
        let (kind, effects) = match operation {
            Operation::Put(edits) if self.exists(&past) => (Kind::Replacement, fields::put(edits)),
            Operation::Put(edits) => (Kind::Creation, fields::put(edits)),
            Operation::Patch(edits) => (Kind::Patch, self.fields(&past).patch(edits, is_own)),
            Operation::Delete => (Kind::Deletion, Vec::new()),
        };
        let begins_life = self.deletes == Deletes::Win && matches!(kind, Kind::Creation | Kind::Deletion);
        let life = if begins_life { Some(write) } else { self.life(&past) };
        let creation = match (self.deletes, kind) {
            (Deletes::Win, _) => None,
            (_, Kind::Creation) => Some(write),
            _ => past.iter().filter_map(|write| self.writes[write].creation).max(),
        };
        let earlier = self.writes.insert(write, Write { stamp, past, kind, life, creation, effects });
        assert!(earlier.is_none(), "two writes have the stamp {stamp}");
    }

    /// Whether these writes end a life whose creation is not among them.
    pub(crate) fn defeats_unknown_creation(&self, known: &Writes) -> bool {
        let life = self.life(known);
        self.writes
            .iter()
            .any(|(id, write)| write.kind == Kind::Creation && Some(*id) < life && !known.contains(id))
    }

    /// Whether a write wins at this path over one that it had not seen.
    pub(crate) fn defeats_unseen(&self, winner: WriteId, path: &str) -> bool {
        self.writes.range(..winner).any(|(id, write)| {
            !self.writes[&winner].past.contains(id)
                && write.effects.iter().any(|(written, _)| *written == path)
        })
    }

    /// The stamps of all writes.
    pub(crate) fn stamps(&self) -> impl Iterator<Item = Stamp> {
        self.writes.values().map(|write| write.stamp)
    }

    fn life(&self, known: &Writes) -> Option<WriteId> {
        known.iter().filter_map(|write| self.writes[write].life).max()
    }

    /// Only the writes of the present life count.
    fn fields(&self, known: &Writes) -> Fields<'_> {
        let life = self.life(known);
        let writes = known.iter().map(|write| &self.writes[write]);
        Fields::after(writes.filter(|write| write.life == life))
    }
}
