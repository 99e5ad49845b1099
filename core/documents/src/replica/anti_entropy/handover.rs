//! Transfers the documents that a session found: in batches, one at a time, so that memory stays limited.
//!
//! So anti-entropy moves one batch per round trip, for each collection and member. It would send fresh writes a second time, so
//! it waits while they fill the link, for at most `POSTPONED_MAX`.

use seedbed_contract::{Context, NodeId};

use super::exchange::Exchange;
use crate::reconcile::SessionOutcome;
use crate::replica::Replica;
use crate::replica::messages::{Message, Record, SessionId, Timer};
use crate::store::{self, Change, Store};
use crate::{DocumentId, DocumentState, Name, Refusal, Stamp};

/// The maximum size of the documents in a batch, in bytes. A single longer document gets its own batch.
pub(in crate::replica) const BATCH_BYTES: usize = 256 << 10;
/// The maximum number of documents in a batch.
pub(in crate::replica) const BATCH_MAX: usize = 1_000;
/// The maximum size of a collection that replaces another one, in bytes, because it has to be in memory as a
/// whole.
const STAGED_MAX: u64 = 256 << 20;

/// A batch of documents.
pub(in crate::replica) struct Batch {
    pub(in crate::replica) id: SessionId,
    pub(in crate::replica) number: u32,
    pub(in crate::replica) documents: Vec<(DocumentId, DocumentState)>,
    pub(in crate::replica) last: bool,
}

/// The documents for the next batch.
struct Selection {
    ids: Vec<DocumentId>,
    bytes: usize,
    bytes_max: usize,
}

impl Selection {
    /// Takes as many of the documents that a session still has to send as fit into a batch.
    fn take_from(exchange: &mut Exchange, store: &Store, bytes_max: usize) -> Self {
        let mut selection = Self { ids: Vec::new(), bytes: 0, bytes_max };
        let mut cursor = store.cursor(&exchange.collection);
        while let Some(&id) = exchange.give.front() {
            if !selection.try_add(id, cursor.state(id)) {
                return selection;
            }
            exchange.give.pop_front();
        }
        let Some(after) = exchange.give_all else { return selection };
        for (id, state) in store.entries_after(&exchange.collection, after) {
            if !selection.try_add(id, Some(state)) {
                return selection;
            }
            exchange.give_all = Some(Some(id));
        }
        // A full batch is never the last one of a whole collection, so an empty one may follow.
        if !selection.is_full() {
            exchange.give_all = None;
        }
        selection
    }

    const fn is_full(&self) -> bool {
        self.bytes >= self.bytes_max || self.ids.len() >= BATCH_MAX
    }

    /// Adds a document and returns true, if it fits.
    #[inline]
    fn try_add(&mut self, id: DocumentId, state: Option<&DocumentState>) -> bool {
        let bytes = self.bytes + state.map_or(0, |state| state.as_bytes().len());
        let fits = !self.is_full() && (bytes <= self.bytes_max || self.ids.is_empty());
        if fits {
            self.ids.push(id);
            self.bytes = bytes;
        }
        fits
    }
}

impl Replica {
    /// Sends the next batch, unless another one is in transfer or there is nothing to send yet.
    pub(in crate::replica) fn hand_over(&mut self, id: SessionId, cx: &mut Context<'_, Self>) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        let is_settled = exchange.session.ended().is_some_and(|outcome| outcome != SessionOutcome::Equal);
        let has_some = !exchange.give.is_empty() || exchange.give_all.is_some();
        if exchange.batch.is_some() || exchange.gave_all || !(is_settled || has_some) {
            return;
        }
        let bytes_max = self.batch_limits.of(exchange.peer);
        let Selection { ids: batch, bytes, .. } = Selection::take_from(exchange, &self.store, bytes_max);
        let is_last = is_settled && exchange.give.is_empty() && exchange.give_all.is_none();
        exchange.documents += batch.len() as u64;
        exchange.bytes += bytes as u64;
        exchange.batch = Some((batch, is_last));
        self.send_batch(id, cx);
    }

    pub(in crate::replica) fn send_batch(&mut self, id: SessionId, cx: &mut Context<'_, Self>) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        let Some((batch, last)) = &mut exchange.batch else { return };
        let (mut documents, mut bytes) = (Vec::with_capacity(batch.len()), 0);
        let mut cursor = self.store.cursor(&exchange.collection);
        // The peer may have the last batch already, and would take none after it.
        let bytes_max = if *last { BATCH_BYTES } else { self.batch_limits.of(exchange.peer) };
        let mut fits = |id: &DocumentId| {
            let Some(state) = cursor.state(*id) else { return true };
            bytes += state.as_bytes().len();
            let fits = bytes <= bytes_max || documents.is_empty();
            if fits {
                documents.push((*id, state.clone()));
            }
            fits
        };
        if let Some(cut) = batch.iter().position(|id| !fits(id)) {
            // Since the first attempt, documents may have grown, or the limit shrunk. The rest comes in the next batch.
            batch.drain(cut..).rev().for_each(|id| exchange.give.push_front(id));
            *last = false;
        }
        exchange.batch_bytes = documents.iter().map(|(_, state)| state.as_bytes().len()).sum();
        let batch = Message::Documents { session: id, number: exchange.number, documents, last: *last };
        self.send_in_session(id, batch, cx);
    }

    /// Handles a batch.
    pub(in crate::replica) fn on_documents(
        &mut self,
        from: NodeId,
        batch: Batch,
        cx: &mut Context<'_, Self>,
    ) {
        let Batch { id, number, documents, last } = batch;
        let Some(exchange) = self.exchanges.get_mut(&id).filter(|exchange| exchange.peer == from) else {
            self.decline(from, id, cx);
            return;
        };
        if number < exchange.awaited {
            cx.send(from, Message::Taken { session: id, number, whole: exchange.is_whole });
            return;
        }
        // The batch arrived before the message that it replaces the whole collection. The peer will repeat
        // it.
        let is_early = exchange.session.overwrites() && exchange.session.ended().is_none();
        if number > exchange.awaited || exchange.took_all || is_early {
            return;
        }
        exchange.awaited = exchange.awaited.saturating_add(1);
        exchange.took_all = last;
        // An empty batch is not progress; otherwise, a peer could continue for ever with empty ones.
        let is_progress = last || !documents.is_empty();
        if is_progress {
            exchange.attempts = 1;
        }
        exchange.documents += documents.len() as u64;
        exchange.bytes += documents.iter().map(|(_, state)| state.as_bytes().len() as u64).sum::<u64>();
        let (collection, epoch) = (exchange.collection.clone(), exchange.epoch);
        if let Some(staged) = &mut exchange.staged {
            if exchange.bytes > STAGED_MAX {
                self.refuse(from, id, "a collection that is too large to replace another one", cx);
                return;
            }
            staged.extend(documents);
        } else {
            self.take_in(from, id, (collection, epoch), documents, cx);
        }
        if last {
            self.adopt(id, cx);
        }
        let whole = self.exchanges.get(&id).is_some_and(|exchange| exchange.is_whole);
        cx.send(from, Message::Taken { session: id, number, whole });
        if is_progress {
            cx.set(Timer::Answer(id), self.config.parameters.patience);
        }
        self.finish_if_over(id, cx);
    }

    fn take_in(
        &mut self,
        from: NodeId,
        id: SessionId,
        (collection, epoch): (Name, Stamp),
        documents: Vec<(DocumentId, DocumentState)>,
        cx: &mut Context<'_, Self>,
    ) {
        let mut refused = None;
        let mut documents = documents.into_iter();
        loop {
            // Most documents of a full merge are here already. A replica without memory refuses even those.
            let known = match self.check_memory() {
                Ok(()) => {
                    self.store.count_known(&collection, epoch, documents.as_slice(), self.accepting_clock(cx))
                }
                Err(_) => 0,
            };
            let Some((document, state)) = documents.nth(known) else { break };
            let is_back = state.is_alive() && self.has_returned(&collection, document, &state);
            if is_back {
                refused = self.delete_again((from, &collection), document, &state, cx).err().or(refused);
                continue;
            }
            let lacked_epoch = !self.store.has_earlier_rules
                && self
                    .store
                    .state(collection.as_str(), document)
                    .is_some_and(|mine| mine.epoch() == Stamp::ZERO);
            let epoch_sent = state.epoch();
            let change = Change::Document { collection: collection.clone(), epoch, id: document, state };
            refused = self.apply(&change, cx).err().or(refused);
            // If `reconcile_lives` has begun a later epoch, the peer must get that before it removes its tombstone.
            let is_later = |mine: &DocumentState| mine.epoch() > epoch_sent;
            if lacked_epoch
                && self.store.state(collection.as_str(), document).is_some_and(is_later)
                && let Some(exchange) = self.exchanges.get_mut(&id)
            {
                exchange.is_whole = false;
            }
        }
        if let Some(refusal) = refused {
            if matches!(refusal, Refusal::NoMemory { .. }) {
                // The peer would send all other documents, too.
                return self.refuse(from, id, &refusal.to_string(), cx);
            }
            self.note_refusal(from, refusal.to_string(), cx);
            if let Some(exchange) = self.exchanges.get_mut(&id) {
                exchange.is_whole = false;
            }
        }
    }

    /// Handles the confirmation of a batch.
    pub(in crate::replica) fn on_taken(
        &mut self,
        from: NodeId,
        (id, number): (SessionId, u32),
        whole: bool,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        if exchange.peer != from || number != exchange.number {
            return;
        }
        let Some((_, is_last)) = exchange.batch.take() else { return };
        self.batch_limits.on_confirmed(from, exchange.batch_bytes);
        exchange.number += 1;
        exchange.is_taken_whole &= whole;
        exchange.gave_all = is_last;
        exchange.attempts = 1;
        cx.set(Timer::Answer(id), self.config.parameters.patience);
        self.hand_over(id, cx);
        self.finish_if_over(id, cx);
    }

    /// Replaces the local collection by the peer's, all at once.
    pub(in crate::replica) fn adopt(&mut self, id: SessionId, cx: &mut Context<'_, Self>) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        let (Some(documents), Some(version)) = (exchange.staged.take(), exchange.replaces) else { return };
        let collection = exchange.collection.clone();
        self.write(Record::Replaced { collection: collection.clone(), documents: documents.clone() }, cx);
        self.replace(&collection, documents);
        self.index_all();
        self.db_version = version;
        self.write(Record::Version(version), cx);
    }

    /// Replaces all documents of a collection.
    pub(in crate::replica) fn replace(
        &mut self,
        collection: &Name,
        documents: Vec<(DocumentId, DocumentState)>,
    ) {
        let is_other = |record: &store::Record| {
            !matches!(record,
                store::Record::Changed { change: Change::Document { collection: name, .. }, .. }
                | store::Record::Deleted { collection: name, .. } if name == collection)
        };
        let epoch = self.indexes.get(collection).map_or(Stamp::ZERO, |index| index.epoch);
        // The loss of documents is a change, too. The feed cannot report it, so it accepts no earlier tokens.
        let (clock, since) = (self.store.clock(), self.store.arrivals() + 1);
        let arrivals = since + 1..;
        let mut store = self.store.emptied();
        self.store.snapshot().filter(is_other).for_each(|record| store.restore(&record));
        store.restore(&store::Record::Horizon { clock, arrivals: since });
        let deletions = Vec::new();
        store.restore(&store::Record::Deleted { collection: collection.clone(), epoch, since, deletions });
        for (arrival, (id, state)) in arrivals.zip(documents) {
            let change = Change::Document { collection: collection.clone(), epoch, id, state };
            store.restore(&store::Record::Changed { arrival, change });
        }
        let old = std::mem::replace(&mut self.store, store);
        self.store.supersede(old);
        self.disk.on_rewritten(&self.store);
    }
}
