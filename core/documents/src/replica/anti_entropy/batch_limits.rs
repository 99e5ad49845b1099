//! The size of the batches for each member.
//!
//! A link may break before a full batch has crossed it, and do so again and again. So batches shrink after a loss, and double with
//! each confirmation. Then a contact that can carry one document makes progress.

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;

use super::handover::BATCH_BYTES;
use crate::replica::flow::channel::LONG;

/// Each batch takes at least one document, whatever its size.
const ONE_DOCUMENT: usize = 1;
/// A batch that has to be repeated shrinks by this factor. So the size stays high under random loss.
const SHRINKING: usize = 4;

/// The limits below [`BATCH_BYTES`].
#[derive(Clone, Debug, Default)]
pub(in crate::replica) struct BatchLimits(OrderedMap<NodeId, usize>);

impl BatchLimits {
    /// The maximum size of the documents in a batch, in bytes.
    pub(super) fn of(&self, member: NodeId) -> usize {
        self.0.get(&member).copied().unwrap_or(BATCH_BYTES)
    }

    pub(super) fn on_confirmed(&mut self, member: NodeId, bytes: usize) {
        match self.of(member).max(2 * bytes) {
            BATCH_BYTES.. => self.0.remove(&member),
            limit => self.0.insert(member, limit),
        };
    }

    pub(super) fn on_repeated(&mut self, member: NodeId, bytes: usize) {
        // On a link that has not failed before, the size of a short batch is not why it was lost.
        if bytes as u64 >= LONG || bytes > 0 && self.0.contains_key(&member) {
            self.0.insert(member, (bytes / SHRINKING).max(ONE_DOCUMENT));
        }
    }

    /// A session has broken off with a batch of several documents under way.
    pub(super) fn on_lost(&mut self, member: NodeId) {
        self.0.insert(member, ONE_DOCUMENT);
    }
}
