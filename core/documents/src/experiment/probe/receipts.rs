//! Receipts in a form that is small enough to keep one for each write.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;

use crate::store::Receipt;
use crate::{DocumentId, Name, Pointer, Stamp};

/// Clients may write ever new paths. Forgetting a shape only costs another copy of it.
const SHAPES_MAX: usize = 1_000;

/// A [`Receipt`] that shares its collection and paths with others.
#[derive(Clone, Debug)]
pub(super) struct PackedReceipt {
    stamp: Stamp,
    id: DocumentId,
    epoch: Stamp,
    shape: Arc<Shape>,
}

/// Packs receipts.
#[derive(Clone, Debug, Default)]
pub(super) struct Packer {
    shapes: OrderedMap<Shape, Arc<Shape>>,
}

#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Shape {
    collection: Name,
    collection_epoch: Stamp,
    paths: Vec<Pointer>,
}

impl PackedReceipt {
    pub(super) const fn stamp(&self) -> Stamp {
        self.stamp
    }

    pub(super) fn unpack(&self) -> Receipt {
        Receipt {
            collection: self.shape.collection.clone(),
            collection_epoch: self.shape.collection_epoch,
            id: self.id,
            epoch: self.epoch,
            stamp: self.stamp,
            paths: self.shape.paths.clone(),
        }
    }
}

impl Packer {
    pub(super) fn pack(&mut self, receipt: Receipt) -> PackedReceipt {
        let Receipt { collection, collection_epoch, id, epoch, stamp, paths } = receipt;
        PackedReceipt { stamp, id, epoch, shape: self.share(Shape { collection, collection_epoch, paths }) }
    }

    fn share(&mut self, shape: Shape) -> Arc<Shape> {
        if let Some(known) = self.shapes.get(&shape) {
            return Arc::clone(known);
        }
        if self.shapes.len() == SHAPES_MAX {
            self.shapes.clear();
        }
        let shared = Arc::new(shape.clone());
        self.shapes.insert(shape, Arc::clone(&shared));
        shared
    }
}
