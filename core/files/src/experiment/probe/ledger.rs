//! What the probe remembers of the store beyond the present state of its nodes: the latest catalogue, and each copy.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{BlobId, BlobState, NodeId, View};

use super::sees_disks;
use super::write_offs::WriteOffs;
use crate::{Catalogue, Files};

/// The catalogue and the copies, as far as the probe has seen them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    latest: Option<Latest>,
    /// Whether [`Self::on_stopping`] will be called. Otherwise, each entry costs a clone of the catalogue.
    pub(super) hears_of_stops: bool,
    /// The copies that were on disk, and that their nodes have not deleted as spare. Only faults can have destroyed them.
    made: OrderedSet<(BlobId, NodeId)>,
    /// Those that their nodes can know to be destroyed.
    destroyed: OrderedMap<(BlobId, NodeId), Loss>,
    write_offs: WriteOffs,
    /// Each catalogue whose furthest replica has lost its disk, by its identity.
    abandoned: OrderedMap<u64, Catalogue>,
}

/// Whether the catalogue knows that a copy is destroyed.
#[derive(Clone, Copy, Debug, Default)]
enum Loss {
    /// It may still list the copy.
    #[default]
    Unnoticed,
    /// It has not listed the copy since this entry.
    UnlistedSince(u64),
}

/// The catalogue of the replica that has come furthest. Its disk has these entries, also while the node is down.
#[derive(Clone, Debug)]
struct Latest {
    node: NodeId,
    applied: u64,
    /// `None` while the node itself shows it.
    kept: Option<Catalogue>,
}

impl Ledger {
    /// The latest catalogue, if it has applied this entry.
    pub(crate) fn catalogue<'a>(&'a self, index: u64, view: &'a dyn View<Files>) -> Option<&'a Catalogue> {
        let latest = self.latest.as_ref().filter(|latest| latest.applied >= index)?;
        latest.kept.as_ref().or_else(|| {
            let log = view.state(latest.node).map(|state| &state.log);
            debug_assert_eq!(
                log.map(|log| log.applied()),
                Some(latest.applied),
                "the probe sees each step and each stop"
            );
            Some(log?.machine())
        })
    }

    pub(crate) fn on_stopping(&mut self, node: NodeId, view: &dyn View<Files>) {
        if let Some(latest) = &mut self.latest
            && latest.node == node
            && latest.kept.is_none()
        {
            latest.kept = view.state(node).map(|state| state.log.machine().clone());
        }
    }

    /// Takes the catalogue of a node, if it is later than all before. Returns whether it is.
    pub(crate) fn look(&mut self, node: NodeId, view: &dyn View<Files>) -> bool {
        let Some(state) = view.state(node) else { return false };
        // Only the simulator shows reports and notices in their true order.
        if !state.reporting.lost.is_empty()
            && let Some(report) = &state.reporting.sent
            && sees_disks(view)
        {
            self.write_offs.on_report(report);
        }
        let (applied, catalogue) = (state.log.applied(), state.log.machine());
        if self.latest.as_ref().is_some_and(|latest| latest.applied >= applied) {
            return false;
        }
        self.write_offs.follow(catalogue);
        self.destroyed.retain(|(id, holder), loss| {
            let Some(chunk) = catalogue.chunks.all.get(id) else { return false };
            if chunk.holders.contains(holder) {
                *loss = Loss::Unnoticed;
            } else if matches!(loss, Loss::Unnoticed) {
                *loss = Loss::UnlistedSince(applied);
            }
            true
        });
        self.latest = Some(Latest { node, applied, kept: (!self.hears_of_stops).then(|| catalogue.clone()) });
        true
    }

    /// The number of files that were lost with an earlier catalogue than this one.
    pub(crate) fn forgotten_files(&self, catalogue: &Catalogue) -> usize {
        self.forgotten(Some(catalogue)).map(|earlier| earlier.files.len()).sum()
    }

    /// The catalogues before the present one.
    pub(super) fn forgotten(&self, present: Option<&Catalogue>) -> impl Iterator<Item = &Catalogue> {
        let identity = present.map(|present| present.identity);
        self.abandoned.values().filter(move |earlier| Some(earlier.identity) != identity)
    }

    /// A node starts with an empty disk, or with an old copy.
    pub(crate) fn on_disk_replaced(&mut self, node: NodeId, view: &dyn View<Files>) {
        for &(id, holder) in self.made.iter().filter(|(_, holder)| *holder == node) {
            if view.blob(holder, id) == Some(BlobState::Absent) {
                self.destroyed.entry((id, holder)).or_default();
            }
        }
        if let Some(Latest { kept: Some(catalogue), .. }) = self.latest.take_if(|latest| latest.node == node)
        {
            self.abandoned.insert(catalogue.identity, catalogue);
        }
        for other in 0..view.nodes() {
            self.look(NodeId(other), view);
        }
    }

    /// The disk of a node has a good copy.
    pub(crate) fn on_stored(&mut self, id: BlobId, node: NodeId) {
        self.made.insert((id, node));
        self.write_offs.on_stored(id, node);
        self.destroyed.remove(&(id, node));
    }

    /// A node has found its copy damaged.
    pub(crate) fn on_damaged(&mut self, id: BlobId, node: NodeId) {
        self.destroyed.entry((id, node)).or_default();
    }

    /// A node has deleted its copy as spare.
    pub(crate) fn on_deleted(&mut self, id: BlobId, node: NodeId) {
        self.made.remove(&(id, node));
    }

    /// The number of copies of a chunk that exist, or that faults have destroyed.
    pub(crate) fn made(&self, id: BlobId) -> usize {
        self.copies(id).count()
    }

    /// The same without those whose loss the catalogue knew at this entry.
    pub(crate) fn believed(&self, id: BlobId, index: u64) -> usize {
        let is_written_off =
            |copy| matches!(self.destroyed.get(copy), Some(Loss::UnlistedSince(since)) if *since <= index);
        self.copies(id).filter(|copy| !is_written_off(*copy)).count()
    }

    /// The number of copies that an upload may count: see [`WriteOffs`].
    pub(crate) fn acknowledgeable(&self, id: BlobId) -> usize {
        self.copies(id).filter(|(_, node)| !self.write_offs.contains(id, *node)).count()
    }

    fn copies(&self, id: BlobId) -> impl Iterator<Item = &(BlobId, NodeId)> {
        self.made.range((id, NodeId(0))..=(id, NodeId(u32::MAX)))
    }
}
