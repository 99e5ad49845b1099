//! Merges the disks of stopped replicas, with the result that sessions between them would have.

use std::sync::Arc;

use seedbed_contract::{NodeId, Protocol, Time};

use super::{Config, Record, Replica};
use crate::store::{self, Change};
use crate::{DocumentId, DocumentState, Name, Refusal, Stamp};

const NANOS_PER_MILLI: u64 = 1_000_000;

/// The documents of one or more stopped replicas.
#[derive(Debug)]
pub struct MergedReplicas(Replica);

impl MergedReplicas {
    /// Reads the records of one replica, oldest first.
    #[must_use]
    pub fn of(config: &Arc<Config>, node: NodeId, records: Vec<Record>) -> Self {
        let mut replica = Replica { is_upgraded: true, is_mended: true, ..Replica::boot(config, node) };
        replica.replay(records);
        Self(replica)
    }

    /// Adds the writes and deletions of other replicas. Returns why changes could not be merged, or not with certainty, each
    /// with its collection.
    pub fn merge(&mut self, Self(other): &Self) -> Vec<(Name, Refusal)> {
        let mut refused = Vec::new();
        for (name, state) in other.store.collection_states() {
            let change = Change::Collection { name: name.clone(), state: state.clone() };
            let refusals = match self.apply(&change) {
                Ok(()) => self.merge_collection(other, name, state.epoch),
                Err(refusal) => vec![refusal],
            };
            refused.extend(refusals.into_iter().map(|refusal| (name.clone(), refusal)));
        }
        refused
    }

    /// The records of a replica that has all these documents.
    pub fn records(&self) -> impl Iterator<Item = Record> + '_ {
        self.0.records()
    }

    fn merge_collection(&mut self, other: &Replica, name: &Name, epoch: Stamp) -> Vec<Refusal> {
        let mut refusals = Vec::new();
        if self.0.indexes.get(name).is_none_or(|index| index.epoch != epoch) {
            // The other replica has missed a deletion of the collection. The store takes only the documents from after that.
            let entries = other.store.entries(name.as_str());
            let change = |(id, state): (DocumentId, &DocumentState)| Change::Document {
                collection: name.clone(),
                epoch,
                id,
                state: state.clone(),
            };
            return entries.map(change).filter_map(|change| self.apply(&change).err()).collect();
        }
        let undecidable = |judge: &Replica, disk: &Replica| {
            disk.store
                .entries(name.as_str())
                .filter(|(id, state)| judge.is_undecidable(name, *id, state))
                .count()
        };
        let count = undecidable(&self.0, other) + undecidable(other, &self.0);
        if count > 0 {
            // This is the only refusal that carries its own reason.
            refusals.push(Refusal::BadJson(format!(
                "{count} documents of a former member may be older than removals that the others have forgotten. They are \
                 kept, so removed documents or fields may be back"
            )));
        }
        // Either disk may be so old that the other one has removed the tombstones of its documents.
        let own = self.0.store.entries(name.as_str());
        let deleted: Vec<_> = own
            .filter(|(id, state)| state.is_alive() && other.has_returned(name, *id, state))
            .map(|(id, state)| (id, state.clone()))
            .collect();
        for (id, state) in deleted {
            refusals.extend(self.remove(name, id, &state).err());
        }
        let change = |id, state| Change::Document { collection: name.clone(), epoch, id, state };
        let own = self.0.store.entries(name.as_str());
        let marked: Vec<Change> = own
            .filter_map(|(id, state)| Some(change(id, other.with_removed_deletions(name, id, state)?)))
            .collect();
        refusals.extend(marked.iter().filter_map(|change| self.apply(change).err()));
        for (id, state) in other.store.entries(name.as_str()) {
            if !self.0.has_returned(name, id, state) {
                let adjusted = self
                    .0
                    .reconcile_lives(name, id, state)
                    .or_else(|| self.0.with_removed_deletions(name, id, state));
                let state = adjusted.unwrap_or_else(|| state.clone());
                refusals.extend(self.apply(&change(id, state)).err());
            }
        }
        // Last, or the new documents would count as deleted.
        if let Some(index) = other.indexes.get(name) {
            let claimed: Vec<Stamp> = index.set.versions().iter().collect();
            self.0.inherit(name, &claimed, &index.confirmed.iter().collect::<Vec<_>>());
        }
        refusals
    }

    fn apply(&mut self, change: &Change) -> Result<(), Refusal> {
        let record = self.0.store.apply(change, time_of(change.version()))?;
        self.index(record);
        Ok(())
    }

    /// Leaves no tombstone, which could hide a later write on a third disk. The change feed still reports the deletion.
    fn remove(&mut self, name: &Name, id: DocumentId, state: &DocumentState) -> Result<(), Refusal> {
        let wall = time_of(self.0.store.clock().max(state.version()));
        let deleted = self.0.store.delete_returned(name.as_str(), id, state, wall)?;
        self.0.index(&deleted.record);
        let collected = self.0.store.collect(name.as_str(), &[id])?;
        self.index(collected);
        Ok(())
    }

    fn index(&mut self, record: Option<store::Record>) {
        if let Some(record) = record {
            self.0.index(&record);
        }
    }
}

impl Replica {
    /// The records of a store that has all its documents.
    pub fn records(&self) -> impl Iterator<Item = Record> + '_ {
        let Self { store, db_version, indexes, .. } = self;
        let knowledge = indexes.iter().map(|(name, index)| index.knowledge(name.clone()));
        store.snapshot().map(Record::Store).chain([Record::Version(*db_version)]).chain(knowledge)
    }

    /// Its configuration, for [`MergedReplicas::of`].
    #[must_use]
    pub const fn configuration(&self) -> &Arc<Config> {
        &self.config
    }
}

/// A replica has accepted each stamp on its disk, so the clock of the merging computer must not judge it again.
fn time_of(stamp: Stamp) -> Time {
    Time(stamp.millis().saturating_mul(NANOS_PER_MILLI))
}
