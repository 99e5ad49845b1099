//! Which replicas have had a deletion of another one.
//!
//! A store without a document may have collected its tombstone, or may never have heard of the document. Only in the first
//! case must the deletion outlive the disk of its writer.

use seedbed_contract::NodeId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::{DocumentLife, WorldView, has_deletion, nodes};
use crate::Stamp;

/// The replicas that each deletion has reached.
#[derive(Clone, Debug, Default)]
pub(super) struct Witnesses {
    /// By writer and peer, the deletions that the peer has not been seen to have.
    awaited: OrderedMap<(NodeId, NodeId), Vec<(DocumentLife, Stamp)>>,
    seen: OrderedSet<(Stamp, NodeId)>,
}

impl Witnesses {
    /// A node has acknowledged a deletion.
    pub(super) fn on_deleted(
        &mut self,
        writer: NodeId,
        life: &DocumentLife,
        stamp: Stamp,
        view: WorldView<'_>,
    ) {
        for peer in nodes(view).filter(|peer| *peer != writer) {
            self.awaited.entry((writer, peer)).or_default().push((life.clone(), stamp));
        }
    }

    /// Looks at a peer when it speaks to a writer, as it must before tombstones can be collected.
    pub(super) fn on_sent(&mut self, peer: NodeId, writer: NodeId, view: WorldView<'_>) {
        let Some(awaited) = self.awaited.get_mut(&(writer, peer)) else { return };
        // Deletions pile up behind a partition, and to search them for each message would take long.
        if awaited.is_empty() || !view.linked(writer, peer) {
            return;
        }
        let Some(replica) = view.state(peer) else { return };
        awaited.retain(|(life, stamp)| {
            let (name, _, id) = life;
            let is_collected =
                || view.state(writer).is_some_and(|it| it.store().state(name.as_str(), *id).is_none());
            let has_arrived = has_deletion(replica.store(), life, *stamp) || is_collected();
            if has_arrived {
                self.seen.insert((*stamp, peer));
            }
            !has_arrived
        });
    }

    /// A fault has replaced the disk of a node.
    pub(super) fn on_disk_replaced(&mut self, node: NodeId) {
        self.awaited.retain(|(writer, _), _| *writer != node);
        self.seen.retain(|(_, witness)| *witness != node);
    }

    pub(super) fn has(&self, stamp: Stamp, witness: NodeId) -> bool {
        self.seen.contains(&(stamp, witness))
    }

    pub(super) fn forget(&mut self, deletion: Stamp) {
        self.seen.retain(|(stamp, _)| *stamp != deletion);
    }

    /// Whether a deletion has reached a replica that has kept its disk since.
    pub(super) fn has_any(&self, stamp: Stamp) -> bool {
        self.seen.range((stamp, NodeId(0))..=(stamp, NodeId(u32::MAX))).next().is_some()
    }
}
