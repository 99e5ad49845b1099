//! The disks of stopped replicas merge to what the model says, whatever their ages and their order.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::Index;
use seedbed_contract::NodeId;
use seedbed_core_documents::replica::{MergedReplicas, Record};
use seedbed_core_documents::{DocumentState, Limits, Store};

use super::witness::Witness;
use super::{COLLECTION, OLD_DISK_MERGED, OLD_FIELD_MERGED};
use crate::model::{Document, Epoch, Writes};
use crate::operations::{KEYS, Key};
use crate::situations::Situations;

/// What a replica had on its disk at some time.
pub(super) struct Disk {
    pub(super) node: NodeId,
    pub(super) log: Vec<Record>,
    pub(super) epoch: Epoch,
    pub(super) states: BTreeMap<Key, DocumentState>,
    pub(super) known: BTreeMap<Key, Writes>,
}

/// Each order chooses some of the disks that a run has had.
pub(super) fn orders() -> impl Strategy<Value = Vec<Vec<Index>>> {
    prop::collection::vec(prop::collection::vec(any::<Index>(), 2..6), 1..12)
}

pub(super) fn merge(witness: &Witness, order: &[Index]) -> Result<Situations, TestCaseError> {
    let mut situations = Situations::new();
    if witness.disks.is_empty() {
        return Ok(situations);
    }
    let disks: Vec<&Disk> = order.iter().map(|index| index.get(&witness.disks)).collect();
    let read = |disk: &Disk| MergedReplicas::of(&witness.config, disk.node, disk.log.clone());
    let mut merged = read(disks[0]);
    for disk in &disks[1..] {
        prop_assert_eq!(merged.merge(&read(disk)), []);
        // What is merged can be stored, and merged further.
        merged = MergedReplicas::of(&witness.config, disks[0].node, merged.records().collect());
    }
    let mut store = Store::new(disks[0].node, Limits::default());
    for record in merged.records() {
        if let Record::Store(record) = record {
            store.restore(&record);
        }
    }

    let epoch = disks.iter().filter_map(|disk| disk.epoch).max();
    let current = || disks.iter().filter(|disk| disk.epoch == epoch);
    for key in KEYS {
        let known: Writes = current().flat_map(|disk| &disk.known[key]).copied().collect();
        let Some(history) = witness.history(epoch, key) else { continue };
        let expected = history.document(&known);
        let states = || current().map(|disk| disk.states.get(key));
        if expected.is_none()
            && states().flatten().any(DocumentState::is_alive)
            && states().any(|state| state.is_none())
        {
            situations.insert(OLD_DISK_MERGED);
        }
        if states().flatten().any(|state| witness.has_collected_field(epoch, key, state)) {
            situations.insert(OLD_FIELD_MERGED);
        }
        prop_assert_eq!(Document::read(&store, COLLECTION, key), expected, "{} on the merged disks", key);
    }
    Ok(situations)
}
