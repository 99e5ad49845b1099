//! The schema and the documents that a workload with `field` needs. Each replica finds them on a new disk.
//!
//! Commands could not set them up: a fault may strike before they have reached all replicas, and a document that two replicas
//! create does not merge.

use std::sync::Arc;

use seedbed_contract::{Json, NodeId, Protocol, Time};

use super::field::Field;
use super::preload::COUNTER_BITS;
use crate::document::WriteContext;
use crate::replica::{Config, Load, Record, Replica};
use crate::store::Change;
use crate::{CollectionState, DocumentId, DocumentState, Name, Refusal, Schema, Stamp, Writer};

/// Adds the collection, fields and documents of a workload to the log, which has those of the earlier workloads.
pub(crate) fn add(log: &mut Vec<Record>, config: &Config, load: &Load, field: Field) -> Result<(), Refusal> {
    let mut replica = Replica::boot(&Arc::new(config.clone()), NodeId(0));
    replica.replay(std::mem::take(log));
    let name: Name = load.collection.parse()?;
    // `preload` has the writer before this one. Any write of a client is later than these stamps.
    let writer = Writer::first(NodeId(config.nodes + 1));
    let mut stamp = Stamp { time: replica.store.clock().time.max(1 << COUNTER_BITS), writer };
    let mut next_stamp = || {
        stamp.time += 1;
        stamp
    };

    let schema = replica.schema_with(&name, load, field)?;
    let state = CollectionState { epoch: Stamp::ZERO, created: Some((next_stamp(), schema.clone())) };
    replica.insert(&Change::Collection { name: name.clone(), state })?;

    let member = |nth| format!("\"{}\":{}", field.key(nth), field.initial(load.bytes));
    let members: Vec<String> = (0..u64::from(load.fields)).map(member).collect();
    let body = Json::parse(&format!("{{{}}}", members.join(","))).expect("the members are JSON");
    let limits = *replica.store.limits();
    for id in (preloaded(config, &name)..load.documents).map(DocumentId::numbered) {
        let writing = WriteContext::new(id, &schema, &limits, next_stamp());
        let state = match replica.store.state(name.as_str(), id) {
            Some(earlier) => earlier.patch(&body, &writing)?,
            None => DocumentState::put(None, &body, &writing)?,
        };
        replica.insert(&Change::Document { collection: name.clone(), epoch: Stamp::ZERO, id, state })?;
    }
    // Every replica has all writes of this writer, or tombstones of these documents could never be removed.
    replica.claim(&name, next_stamp());
    log.extend(replica.records());
    Ok(())
}

/// The number of documents that the parameters put into this collection. They get their fields with the first writes.
fn preloaded(config: &Config, name: &Name) -> u64 {
    let parameters = &config.parameters;
    let is_first = parameters.collections.first().is_some_and(|first| first == name.as_str());
    if is_first { parameters.preload + parameters.differ } else { 0 }
}

impl Replica {
    /// The schema that a collection has so far, and the fields of a workload.
    fn schema_with(&self, name: &Name, load: &Load, field: Field) -> Result<Schema, Refusal> {
        let earlier = self.store.collections().filter(|(other, _)| *other == name);
        let mut fields: Vec<_> = earlier
            .flat_map(|(_, schema)| schema.fields())
            .map(|(path, kind)| (path.clone(), kind))
            .collect();
        if let Some(kind) = field.kind() {
            let path = |nth| format!("/{}", field.key(nth)).parse().expect("the key needs no escape");
            let own: Vec<_> = (0..u64::from(load.fields)).map(|nth| (path(nth), kind)).collect();
            fields.retain(|earlier| !own.contains(earlier));
            fields.extend(own);
        }
        Schema::new(self.configuration().parameters.deletes(), fields)
    }

    fn insert(&mut self, change: &Change) -> Result<(), Refusal> {
        if let Some(record) = self.store.apply(change, Time::MAX)? {
            self.index(&record);
        }
        Ok(())
    }
}
