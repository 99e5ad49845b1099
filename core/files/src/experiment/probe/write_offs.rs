//! The lost copies that an upload may not count, because the catalogue knew of their loss before it accepted their receipts.
//!
//! Any other lost copy counts: the store cannot tell its loss from one just after the reply.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{BlobId, NodeId};

use crate::{Catalogue, Report};

#[derive(Clone, Debug, Default)]
pub(super) struct WriteOffs {
    /// The latest report of each node that the probe has read.
    latest: OrderedMap<NodeId, ReportId>,
    reported: OrderedMap<(BlobId, NodeId), ReportedLoss>,
    written_off: OrderedSet<(BlobId, NodeId)>,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct ReportId {
    incarnation: u64,
    number: u64,
}

#[derive(Clone, Copy, Debug)]
struct ReportedLoss {
    report: ReportId,
    is_applied: bool,
}

impl WriteOffs {
    pub(super) fn contains(&self, id: BlobId, node: NodeId) -> bool {
        self.written_off.contains(&(id, node))
    }

    /// A node waits for the answer to this report.
    pub(super) fn on_report(&mut self, sent: &Report) {
        let report = ReportId { incarnation: sent.incarnation, number: sent.number };
        // It says nothing of the copies that its node has stored since.
        if self.latest.insert(sent.node, report) == Some(report) {
            return;
        }
        for (id, _) in sent.chunks.iter().filter(|(_, is_held)| !is_held) {
            self.reported.insert((*id, sent.node), ReportedLoss { report, is_applied: false });
        }
    }

    /// The latest catalogue has applied further entries.
    pub(super) fn follow(&mut self, catalogue: &Catalogue) {
        self.reported.retain(|&(id, node), loss| {
            let Some(known) = catalogue.layout().nodes.get(&node) else { return true };
            let applied = ReportId { incarnation: known.incarnation, number: known.report };
            loss.is_applied |= applied == loss.report;
            // After the loss of a disk, the latest catalogue may be an earlier one again.
            let knows_loss = loss.is_applied && applied >= loss.report;
            // The report has removed its node from the holders, so only a late receipt can have listed it again.
            let precedes_receipt =
                catalogue.chunks.all.get(&id).is_none_or(|chunk| chunk.holders.contains(&node));
            if knows_loss && precedes_receipt {
                self.written_off.insert((id, node));
                return false;
            }
            true
        });
    }

    pub(super) fn on_stored(&mut self, id: BlobId, node: NodeId) {
        self.reported.remove(&(id, node));
        self.written_off.remove(&(id, node));
    }
}
