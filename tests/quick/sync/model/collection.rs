//! What creations and deletions of a collection mean.

use std::collections::BTreeMap;

use seedbed_core_documents::Schema;

use super::{WriteId, Writes};

/// The latest deletion of the collection, if there is one. Only the documents of that epoch count, so a deletion also discards
/// earlier writes that it has not seen. The model does not cover later ones.
pub(crate) type Epoch = Option<WriteId>;

/// All creations and deletions of one collection, by any replica.
#[derive(Debug, Default)]
pub(crate) struct CollectionHistory {
    creations: BTreeMap<WriteId, Creation>,
    deletions: Writes,
}

#[derive(Debug)]
struct Creation {
    epoch: Epoch,
    schema: Schema,
}

impl CollectionHistory {
    pub(crate) fn record_creation(&mut self, write: WriteId, epoch: Epoch, schema: Schema) {
        self.creations.insert(write, Creation { epoch, schema });
    }

    pub(crate) fn record_deletion(&mut self, write: WriteId) {
        self.deletions.insert(write);
    }

    pub(crate) fn epoch(&self, known: &Writes) -> Epoch {
        self.deletions.intersection(known).max().copied()
    }

    /// The schema of the latest creation in the present epoch; none if the collection does not exist.
    pub(crate) fn schema(&self, known: &Writes) -> Option<&Schema> {
        let epoch = self.epoch(known);
        let mut creations = known.iter().filter_map(|write| self.creations.get(write));
        creations.rfind(|creation| creation.epoch == epoch).map(|creation| &creation.schema)
    }
}
