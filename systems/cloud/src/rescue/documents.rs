//! Merges the documents of several stores. Any replica accepts writes alone, so each store may have the only copy of one.

use std::sync::Arc;

use anyhow::{Context, Result};
use seedbed_contract::NodeId;
use seedbed_contract::encoded::EncodeError;
use seedbed_contract::ordered::OrderedSet;
use seedbed_core_documents::Refusal;
use seedbed_core_documents::replica::{Config, MergedReplicas, Record, Replica};
use seedbed_real::deploy::StoredService;

use super::ServiceInputs;
use super::folder::{Contents, names_of};
use crate::backup::About;

/// Takes one store at a time.
pub(crate) struct Merger {
    config: Arc<Config>,
    merged: Option<MergedReplicas>,
    /// What the result lacks, in words.
    pub(crate) warnings: OrderedSet<String>,
}

impl Merger {
    pub(crate) const fn new(config: Arc<Config>) -> Self {
        Self { config, merged: None, warnings: OrderedSet::new() }
    }

    /// Adds the records of a node's store: see [`decode`].
    pub(crate) fn add(&mut self, node: NodeId, records: Vec<Record>) {
        let replica = MergedReplicas::of(&self.config, node, records);
        let Some(merged) = &mut self.merged else {
            self.merged = Some(replica);
            return;
        };
        for (collection, refusal) in merged.merge(&replica) {
            let name = collection.as_str();
            self.warnings.insert(match refusal {
                Refusal::BadJson(doubt) => format!("in the collection {name:?}, {doubt}"),
                refusal => format!("writes to the collection {name:?} cannot be merged: {refusal}"),
            });
        }
    }

    /// The encoded records of one store with all documents.
    pub(crate) fn records(&self) -> Result<Vec<Vec<u8>>, EncodeError> {
        self.merged.iter().flat_map(MergedReplicas::records).map(|record| postcard::to_vec(&record)).collect()
    }
}

pub(crate) fn decode(records: impl IntoIterator<Item = Vec<u8>>) -> Result<Vec<Record>> {
    let decoded: Result<_, _> = records.into_iter().map(|bytes| postcard::from_bytes(&bytes)).collect();
    decoded.context("this program cannot decode its records")
}

/// The encoded records of the merged store; none if no folder has any.
pub(super) fn rescue(service: &ServiceInputs<'_>, about: &mut About) -> Result<Option<Vec<Vec<u8>>>> {
    let Some(first) = service.sources.first() else { return Ok(None) };
    let config = first.folder.plan.file.service_config::<Replica>(service.protocol, service.registry);
    let mut merger = Merger::new(Arc::new(config.map_err(anyhow::Error::msg)?));
    let mut intact = Vec::new();
    for source in &service.sources {
        source.accept_format(StoredService::check_format::<Replica>(&source.path, service.protocol))?;
        let Contents { records, damage, note } = source.read()?;
        about.notes.extend(note);
        let mut records = match decode(records.into_iter().map(|(_, bytes)| bytes)) {
            Ok(records) => records,
            Err(error) => {
                about.warnings.push(format!("{} is left out: {error}", source.path.display()));
                continue;
            }
        };
        if let Some(damage) = damage {
            about.warnings.push(format!("{damage}; writes that had reached only this store may be missing"));
            // With these, a document that the store has lost would count as deleted, and vanish from the other stores too.
            records.retain(|record| !matches!(record, Record::Versions { .. }));
            if records.is_empty() {
                continue;
            }
        } else {
            intact.push(source.folder.node());
        }
        merger.add(source.folder.node(), records);
    }
    if merger.merged.is_none() {
        return Ok(None);
    }
    let name = service.name;
    if intact.is_empty() {
        about.warnings.push(format!("all stores of `{name}` are damaged, so documents may be missing"));
    } else {
        let nodes = names_of(&intact, &service.inputs.folders);
        about
            .notes
            .push(format!("`{name}` has the writes that had reached {nodes}; any others may be missing"));
    }
    about.warnings.extend(std::mem::take(&mut merger.warnings));
    Ok(Some(merger.records()?))
}
