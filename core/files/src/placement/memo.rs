//! Remembers the targets of chunks, because the leader looks at all chunks after each change of the catalogue.

use seedbed_contract::BlobId;
use seedbed_contract::ordered::OrderedMap;

use super::Placement;
use crate::layout::Nodes;
use crate::writing::LENGTH_MAX;
use crate::{Layout, Location, StorageNode};

/// The most chunks whose targets are remembered. Those of further chunks are computed each time.
const CHUNKS_MAX: usize = 16_384;

/// The targets of chunks, as long as nothing changes that they depend on.
#[derive(Clone, Debug, Default)]
pub(crate) struct Memo {
    /// A layout that gives the same targets as the present one.
    layout: Layout,
    known: OrderedMap<BlobId, Known>,
}

#[derive(Clone, Debug)]
struct Known {
    holders: Nodes,
    targets: Nodes,
}

impl Memo {
    /// Forgets everything if this layout may give other targets than the one before.
    pub(crate) fn follow(&mut self, placement: &Placement, layout: &Layout) {
        let is_alike = |old: &StorageNode, new: &StorageNode| {
            // A custom policy sees how full nodes are. The built-in rule does not care while they have plenty of room.
            let ignores_room =
                placement.custom.is_none() && old.has_plenty(LENGTH_MAX) && new.has_plenty(LENGTH_MAX);
            let has_same_room = old.limit() == new.limit() && old.holdings == new.holdings;
            old.state == new.state && old.assignment == new.assignment && (ignores_room || has_same_room)
        };
        let is_valid = self.layout.copies == layout.copies
            && self.layout.nodes.keys().eq(layout.nodes.keys())
            && self.layout.nodes.values().zip(layout.nodes.values()).all(|(old, new)| is_alike(old, new));
        if !is_valid {
            *self = Self { layout: layout.clone(), known: OrderedMap::new() };
        }
    }

    /// The targets of a chunk in the layout that the memo has last followed.
    pub(crate) fn targets(&mut self, placement: &Placement, chunk: &Location) -> Nodes {
        match self.known.get(&chunk.id) {
            Some(known) if known.holders == chunk.holders => return known.targets.clone(),
            Some(_) => self.forget(chunk.id),
            None => {}
        }
        let targets = placement.targets(&self.layout, chunk, &|_| true);
        if self.known.len() < CHUNKS_MAX {
            self.known.insert(chunk.id, Known { holders: chunk.holders.clone(), targets: targets.clone() });
        }
        targets
    }

    pub(crate) fn forget(&mut self, id: BlobId) {
        self.known.remove(&id);
    }
}
