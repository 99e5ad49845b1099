//! The documents that replicas have from the start. While no client writes, none of them may vanish.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Findings, NodeId};

use super::{NOTHING_LOST, WorldView, nodes};
use crate::DocumentId;
use crate::reconcile::Method;
use crate::replica::Replica;

#[derive(Clone, Debug, Default)]
pub(super) struct Preloaded {
    /// The nodes that preload in their next step.
    starting: OrderedSet<NodeId>,
    /// For each collection, the documents with which some replica began, in ascending order. A full replica leaves some out.
    existed: OrderedMap<String, Vec<DocumentId>>,
    /// The number of documents that were judged at the end.
    pub(super) judged: u64,
}

impl Preloaded {
    pub(super) fn on_first_start(&mut self, node: NodeId) {
        self.starting.insert(node);
    }

    pub(super) fn on_step(&mut self, node: NodeId, view: WorldView<'_>) {
        if !self.starting.remove(&node) {
            return;
        }
        let Some(replica) = view.state(node) else { return };
        let parameters = &replica.configuration().parameters;
        let Some(collection) = parameters.collections.first() else { return };
        let existed = self.existed.entry(collection.clone()).or_default();
        existed.extend(living(replica, collection));
        // The stable sort merges two sorted runs in linear time.
        existed.sort();
        existed.dedup();
    }

    pub(super) fn judge(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        let replicas: Vec<&Replica> = nodes(view).filter_map(|node| view.state(node)).collect();
        // A replica that is down may have a missing document, and `overwrite` discards one side by design.
        let may_miss = replicas.len() < view.nodes() as usize
            || replicas.iter().any(|replica| replica.configuration().parameters.method == Method::Overwrite);
        let mut judged = 0;
        for (collection, existed) in &self.existed {
            // The first replica usually has all of them, and one pass through its store is cheaper than a search for each.
            let mut of_first = replicas.iter().take(1).flat_map(|first| living(first, collection)).peekable();
            for &id in existed {
                judged += 1;
                if of_first.next_if_eq(&id).is_some()
                    || replicas.iter().any(|replica| has(replica, collection, id))
                {
                    continue;
                }
                if may_miss {
                    return;
                }
                findings.violation(NOTHING_LOST, view.now(), || {
                    format!("no replica holds the preloaded document {id}")
                });
            }
        }
        self.judged = judged;
    }
}

/// The documents of a collection, in ascending order. Without tombstones, no state needs decoding.
fn living(replica: &Replica, collection: &str) -> impl Iterator<Item = DocumentId> {
    let store = replica.store();
    let has_tombstones = store.tombstones(collection).next().is_some();
    store.entries(collection).filter(move |(_, state)| !has_tombstones || state.is_alive()).map(|(id, _)| id)
}

fn has(replica: &Replica, collection: &str, id: DocumentId) -> bool {
    replica.store().state(collection, id).is_some_and(|state| state.is_alive())
}
