//! The table `copies`: which disk had which chunk, and when.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{BlobId, BlobState, NodeId, Time};

use super::{World, name_of, nodes};
use crate::Catalogue;

pub(super) const COPIES: RawTable =
    RawTable::new("copies", &["chunk", "node", "bytes", "from_ns", "rotten_ns", "to_ns", "ending"]);

/// The copies that exist.
#[derive(Default)]
pub(super) struct Disks {
    copies: OrderedMap<(BlobId, NodeId), OpenCopy>,
    /// The nodes that have restarted, and have not listed their disks yet.
    listing: OrderedSet<NodeId>,
}

struct OpenCopy {
    bytes: u32,
    from: Time,
    /// When the writer first saw it damaged. No event tells of the damage itself.
    rotten: Option<Time>,
}

impl Disks {
    pub(super) fn on_stored(&mut self, id: BlobId, node: NodeId, view: World<'_>, rows: &mut dyn Rows) {
        if let Some(held) = view.state(node).and_then(|state| state.inventory.chunks.get(&id)) {
            nodes(view).for_each(|holder| self.look(id, holder, held.length, view, rows));
        }
    }

    pub(super) fn on_restart(&mut self, node: NodeId) {
        self.listing.insert(node);
    }

    /// A real disk shows its chunks only when its node has listed them.
    pub(super) fn on_step(&mut self, node: NodeId, view: World<'_>, rows: &mut dyn Rows) {
        let Some(state) = view.state(node) else { return };
        if state.inventory.is_complete && self.listing.remove(&node) {
            let before = self.copies.iter().filter(|((_, holder), _)| *holder == node);
            let mut chunks: OrderedMap<BlobId, u32> =
                before.map(|((id, _), copy)| (*id, copy.bytes)).collect();
            chunks.extend(state.inventory.chunks.iter().map(|(id, held)| (*id, held.length)));
            chunks.into_iter().for_each(|(id, bytes)| self.look(id, node, bytes, view, rows));
        }
    }

    /// A fault changes a disk without a notice, and an old disk may bring deleted copies back.
    pub(super) fn look_at_disk(
        &mut self,
        node: NodeId,
        catalogue: &Catalogue,
        view: World<'_>,
        rows: &mut dyn Rows,
    ) {
        let unlisted = self.copies.iter().filter(|((id, _), _)| catalogue.chunks.all.get(id).is_none());
        let unlisted: Vec<_> = unlisted.map(|((id, _), copy)| (*id, copy.bytes)).collect();
        let listed = catalogue.chunks.all.iter().map(|(id, chunk)| (*id, chunk.location(*id).length));
        listed.chain(unlisted).for_each(|(id, bytes)| self.look(id, node, bytes, view, rows));
    }

    /// Finds the copies that have rotted.
    pub(super) fn look_at_copies(&mut self, view: World<'_>, rows: &mut dyn Rows) {
        let changed = self.copies.iter().filter(|((id, node), copy)| {
            copy.rotten.is_some() || view.blob(*node, *id) != Some(BlobState::Intact)
        });
        for ((id, node), bytes) in changed.map(|(key, copy)| (*key, copy.bytes)).collect::<Vec<_>>() {
            self.look(id, node, bytes, view, rows);
        }
    }

    pub(super) fn end(&mut self, id: BlobId, node: NodeId, ending: &str, now: Time, rows: &mut dyn Rows) {
        if let Some(copy) = self.copies.remove(&(id, node)) {
            copy.write(id, node, Some(now), Some(ending), rows);
        }
    }

    pub(super) fn finish(&self, rows: &mut dyn Rows) {
        for ((id, node), copy) in &self.copies {
            copy.write(*id, *node, None, None, rows);
        }
    }

    fn look(&mut self, id: BlobId, node: NodeId, bytes: u32, view: World<'_>, rows: &mut dyn Rows) {
        let believed = || {
            let inventory = &view.state(node)?.inventory;
            inventory
                .is_complete
                .then(|| if inventory.has(id) { BlobState::Intact } else { BlobState::Absent })
        };
        let now = view.now();
        let Some(state) = view.blob(node, id).or_else(believed) else { return };
        let was_rotten = self.copies.get(&(id, node)).is_some_and(|copy| copy.rotten.is_some());
        // A rotten copy that is intact again is that of another disk.
        if state == BlobState::Absent || state == BlobState::Intact && was_rotten {
            self.end(id, node, "lost", now, rows);
        }
        if state != BlobState::Absent {
            let copy = self.copies.entry((id, node)).or_insert(OpenCopy { bytes, from: now, rotten: None });
            if state == BlobState::Damaged {
                copy.rotten.get_or_insert(now);
            }
        }
    }
}

impl OpenCopy {
    fn write(&self, id: BlobId, node: NodeId, to: Option<Time>, ending: Option<&str>, rows: &mut dyn Rows) {
        let chunk = name_of(id);
        rows.write(
            &COPIES,
            &[
                chunk.as_str().into(),
                node.into(),
                self.bytes.into(),
                self.from.into(),
                self.rotten.into(),
                to.into(),
                ending.into(),
            ],
        );
    }
}
