//! Hands on what a replica knows about the writes of former members.
//!
//! A former member confirms nothing to a later one. So if it was let in again, the later member would take its deleted documents for
//! new ones. The other members therefore speak for it, once for each connection. That is the only word of a third party on which a
//! deletion can rest. It concerns a present member only if the receiver has never heard from that one, and waits for it with a
//! [borrowed horizon](super::review).

use seedbed_contract::{Context, NodeId};

use super::exchange::Exchange;
use crate::reconcile::WRITERS_MAX;
use crate::replica::{FormerWrites, Message, Replica, SessionId, SyncIndex};
use crate::store::Record;
use crate::{Name, Stamp};

impl Replica {
    /// Whether this replica is new to a member, and needs a proof: only then it recognizes old copies of deleted documents.
    pub(in crate::replica) fn lacks_word_of(&self, member: NodeId, collection: &Name) -> bool {
        let is_unconfirmed = |index: &SyncIndex| {
            index.confirmed.latest_of(member) == 0 && index.set.versions().latest_of(member) > 0
        };
        let is_lender = self.reviews.lender(collection) == Some(member);
        self.expects_returns() && (is_lender || self.indexes.get(collection).is_some_and(is_unconfirmed))
    }

    /// A session has proved that the peer has all that this replica had at its start.
    pub(in crate::replica) fn tell_former_writes(
        &mut self,
        id: SessionId,
        exchange: &Exchange,
        cx: &mut Context<'_, Self>,
    ) {
        // This message ends a loan, so a replica that still borrows must not pass it on.
        let borrows = self.reviews.lender(&exchange.collection).is_some_and(|lender| lender != exchange.peer);
        if !self.expects_returns() || self.is_mended && borrows {
            return;
        }
        let Some(index) = self.indexes.get(&exchange.collection) else { return };
        let is_absent = |write: &Stamp| {
            let node = write.writer.node();
            self.is_former(node) || self.reviews.is_open(node)
        };
        let confirmed = index.confirmed.iter().filter(is_absent).collect();
        let claimed = exchange.local_version.iter().filter(is_absent).collect();
        let collection = exchange.collection.clone();
        // Even empty lists tell a peer with a borrowed horizon that it lacks nothing.
        let channel = self.channel(exchange.peer);
        if channel.knows_former_writes.insert(collection.clone()) || channel.may_have_lent {
            let writes = FormerWrites { epoch: exchange.epoch, claimed, confirmed };
            cx.send(
                exchange.peer,
                Message::FormerWrites { session: id, collection, catalogue: self.catalogue, writes },
            );
        }
    }

    pub(in crate::replica) fn on_former_writes(
        &mut self,
        from: NodeId,
        session: SessionId,
        collection: &Name,
        FormerWrites { epoch, mut claimed, mut confirmed }: FormerWrites,
        cx: &mut Context<'_, Self>,
    ) {
        // The message may be meant for an earlier life, which had other documents. Or it has overtaken the end of its session.
        let is_early = self.exchanges.get(&session).is_some_and(|exchange| exchange.peer == from);
        let has_synced = |index: &&SyncIndex| index.epoch == epoch && (is_early || index.met.contains(&from));
        let Some(index) = self.indexes.get(collection).filter(has_synced) else { return };
        let latest = self.store.latest_allowed(self.accepting_clock(cx));
        let lender = self.reviews.lender(collection);
        let is_awaited =
            |node| lender.is_some() && self.reviews.is_open(node) && index.confirmed.latest_of(node) == 0;
        let is_credible = |write: &Stamp| {
            let node = write.writer.node();
            (self.is_former(node) || is_awaited(node)) && write.time <= latest
        };
        claimed.retain(|write| is_credible(write) && !index.set.versions().covers(*write));
        confirmed.retain(|write| is_credible(write) && !index.confirmed.covers(*write));
        // A faulty member could invent any number of former ones.
        let known = index.set.versions().replicas().max(index.confirmed.replicas());
        let room = WRITERS_MAX.saturating_sub(known + self.others.len());
        if claimed.len().max(confirmed.len()) > room {
            return;
        }
        if lender == Some(from) {
            self.reviews.give_back(collection);
        }
        if claimed.is_empty() && confirmed.is_empty() {
            return;
        }
        if let Some(record) = self.inherit(collection, &claimed, &confirmed) {
            self.persist(record, cx);
        }
        self.keep_knowledge(collection, cx);
    }

    /// Adopts the version vectors of a replica whose documents are all here. Returns the record to log, if there is one.
    pub(in crate::replica) fn inherit(
        &mut self,
        collection: &Name,
        claimed: &[Stamp],
        confirmed: &[Stamp],
    ) -> Option<Record> {
        let index = self.indexes.get_mut(collection)?;
        claimed.iter().for_each(|write| index.set.learn(*write));
        let mut lacks_deletions = false;
        for &write in confirmed {
            if !index.set.versions().covers(write) && !index.confirmed.covers(write) {
                let mut held =
                    self.store.written_since(collection.as_str(), write.writer, write.time.saturating_sub(1));
                if held.next().is_some_and(|(held, _)| held == write) {
                    // Its tombstone is still here, and will leave the same trace.
                    continue;
                }
                lacks_deletions = true;
            }
            index.confirmed.add(write);
        }
        // Only the other replica's deletions tell which of the unclaimed writes have arrived. Changes count from 1.
        let collection = collection.clone();
        let epoch = index.epoch;
        let record = lacks_deletions.then(|| Record::Deleted {
            collection,
            epoch,
            since: 1,
            deletions: Vec::new(),
        })?;
        self.store.restore(&record);
        Some(record)
    }
}
