//! The syncs that keep failing, by which a deployed node sees that documents do not reach a member. Only metrics read this.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Gauge, NodeId};

use super::exchange::Exchange;
use crate::Name;
use crate::replica::Replica;
use crate::replica::messages::SessionId;

/// The weight of a session that broke off, and of one that a member with other collections has declined. The latter also
/// happens for a moment whenever a client creates a collection.
const BROKEN: u8 = 3;
const DECLINED: u8 = 2;
/// A single session may fail for harmless reasons, and the next one with that member may be far away.
const WEIGHT_MIN: u8 = 2 * BROKEN;

/// For each member and collection, the weight of the sessions that have failed since the last one that left nothing out.
#[derive(Clone, Debug, Default)]
pub(in crate::replica) struct Failures(OrderedMap<(NodeId, Name), u8>);

impl Failures {
    /// A session has come to its end, but either side may have refused documents.
    pub(in crate::replica) fn on_finished(&mut self, exchange: &Exchange) {
        if exchange.is_whole && exchange.is_taken_whole {
            self.0.remove(&(exchange.peer, exchange.collection.clone()));
        } else {
            self.count(exchange, BROKEN);
        }
    }

    /// A session is given up. A member that declines it at once may only be busy with others.
    pub(in crate::replica) fn on_given_up(&mut self, exchange: &Exchange) {
        if !exchange.is_fresh || exchange.attempts > 1 {
            self.count(exchange, BROKEN);
        }
    }

    /// A sweep has moved documents.
    pub(in crate::replica) fn on_progress(&mut self, peer: NodeId, collection: &Name) {
        self.0.remove(&(peer, collection.clone()));
    }

    /// What has failed without a connection says nothing about the next one.
    pub(in crate::replica) fn on_link(&mut self, peer: NodeId) {
        self.0.retain(|(member, _), _| *member != peer);
    }

    fn count(&mut self, exchange: &Exchange, weight: u8) {
        let failures = self.0.entry((exchange.peer, exchange.collection.clone())).or_default();
        *failures = failures.saturating_add(weight);
    }
}

impl Replica {
    /// A member with other collections has declined a session. If that repeats itself, it refuses the collection.
    pub(in crate::replica) fn note_declined(&mut self, id: SessionId, catalogue: u64) {
        if let Some(exchange) =
            self.exchanges.get(&id).filter(|it| it.is_fresh && catalogue != self.catalogue)
        {
            self.failures.count(exchange, DECLINED);
        }
    }

    /// For each member, the number of collections whose syncs keep failing.
    pub(crate) fn failure_gauges(&self) -> impl Iterator<Item = Gauge> {
        let mut failing: OrderedMap<NodeId, u64> = self.others.iter().map(|peer| (peer, 0)).collect();
        for (name, _) in self.store.collections() {
            for (peer, count) in &mut failing {
                let failures = self.failures.0.get(&(*peer, name.clone())).copied().unwrap_or_default();
                let keeps_failing = failures >= WEIGHT_MIN && !self.is_transferring(*peer, name);
                *count += u64::from(keeps_failing || self.reviews.refuse(*peer, name));
            }
        }
        let about = "Collections whose last syncs with this replica have all failed.";
        failing.into_iter().map(move |(peer, count)| {
            Gauge::number("seedbed_documents_failing_collections", about, count)
                .with("peer", peer.0.to_string())
        })
    }

    /// Whether a session makes progress. Its first batch in each direction proves nothing, because that may be empty.
    fn is_transferring(&self, peer: NodeId, collection: &Name) -> bool {
        self.exchanges.values().any(|exchange| {
            let has_moved = exchange.number > 1 || exchange.awaited > 1;
            let is_whole = exchange.is_whole && exchange.is_taken_whole;
            exchange.peer == peer && exchange.collection == *collection && has_moved && is_whole
        })
    }
}
