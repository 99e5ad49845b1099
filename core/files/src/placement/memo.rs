//! Remembers the targets of chunks, because the leader looks at all chunks after each change of the catalogue.

use seedbed_contract::BlobId;
use seedbed_contract::ordered::OrderedMap;

use super::Placement;
use crate::gateway::writing::LENGTH_MAX;
use crate::layout::Nodes;
use crate::{Assignment, Layout, Location, StorageNode};

/// The maximum number of chunks whose targets are remembered. Those of further chunks are computed each time.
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
        if !self.is_valid(placement, layout) {
            *self = Self { layout: layout.clone(), known: OrderedMap::new() };
        }
    }

    /// Whether this layout is sure to give the remembered targets.
    pub(crate) fn is_valid(&self, placement: &Placement, layout: &Layout) -> bool {
        placement.treats_alike(&self.layout, layout)
    }

    /// The targets of a chunk, if they are remembered.
    pub(crate) fn get(&self, chunk: &Location) -> Option<Nodes> {
        let known = self.known.get(&chunk.id)?;
        (known.holders == chunk.holders).then(|| Nodes::from(&known.targets[..]))
    }

    /// The targets of a chunk in the layout that the memo has last followed.
    pub(crate) fn targets(&mut self, placement: &Placement, chunk: &Location) -> Nodes {
        if let Some(targets) = self.get(chunk) {
            return targets;
        }
        self.forget(chunk.id);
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

impl Placement {
    /// Whether two layouts are sure to give each chunk the same targets.
    pub(crate) fn treats_alike(&self, before: &Layout, layout: &Layout) -> bool {
        let is_alike = |old: &StorageNode, new: &StorageNode| {
            // A custom policy sees how full nodes are. The built-in rule does not care while they have plenty of room.
            let ignores_room =
                self.custom.is_none() && old.has_plenty(LENGTH_MAX) && new.has_plenty(LENGTH_MAX);
            let has_same_room = old.limit() == new.limit() && old.holdings == new.holdings;
            old.state == new.state
                && is_same(&old.assignment, &new.assignment)
                && (ignores_room || has_same_room)
        };
        before.copies == layout.copies
            && before.nodes.keys().eq(layout.nodes.keys())
            && before.nodes.values().zip(layout.nodes.values()).all(|(old, new)| is_alike(old, new))
    }
}

/// Most zones have no name, and `memcmp` is slowest for the dangling pointers of empty texts.
fn is_same(Assignment { zone, weight, capacity }: &Assignment, other: &Assignment) -> bool {
    (*weight, *capacity) == (other.weight, other.capacity) && zone.bytes().eq(other.zone.bytes())
}
