//! Anti-entropy: sessions with other members, which find and transfer missing documents.
//!
//! Sessions start in rounds, and as soon as a connection is up. A session finds out what each side lacks.
//! Each side then sends the missing documents in batches, one at a time, so that memory stays limited. A side
//! that receives no answer repeats its message, gives up after three attempts, and leaves the rest to the
//! next round, or to a [sweep](super::sweep). While long messages cross the link, it only waits. A peer that lies or stops can waste a session, but do no other harm.
//!
//! One peer takes at most half of a replica's sessions, whoever opened them. Neither the sessions that a
//! replica opens nor those that it accepts ever fill every slot.

use seedbed_contract::{Context, Duration, NodeId};

use super::exchange::{Exchange, SessionStart};
use crate::node_set::NodeSet;
use crate::reconcile::{self, Adviser, Method, Session, SessionOutcome, WRITERS_MAX};
use crate::replica::messages::{Message, Notice, SessionId, Timer};
use crate::replica::{Replica, SyncIndex};
use crate::store::{Change, Record};
use crate::{Name, Stamp, VersionVector};

/// The maximum number of attempts to send a message, before the session is given up.
const ATTEMPTS: u8 = 3;

/// One slot for each direction. With a single one, replicas that all wait for an answer would all decline each other.
const SLOTS_MIN: usize = 2;

/// A session may request up to twice as many documents as there are, plus this many.
const GIVE_SLACK: usize = 1_000;

/// The number of ended sessions that a replica remembers. Only those matter whose opener still waits.
const ENDED_SESSIONS_MAX: usize = 256;

const TOO_MANY_WRITERS: &str = "knows of more writers than there can be";

/// The maximum size of collection states in one message, in bytes. A single larger one gets its own message.
const CATALOGUE_BYTES: usize = 1 << 20;

/// The content of the first message of a session.
pub(in crate::replica) struct OpenRequest<'a> {
    pub(in crate::replica) id: SessionId,
    pub(in crate::replica) collection: Name,
    pub(in crate::replica) epoch: Stamp,
    /// Whether the opener knows the same states of all collections.
    pub(in crate::replica) has_same_catalogue: bool,
    pub(in crate::replica) versions: VersionVector,
    pub(in crate::replica) body: &'a [u8],
}

impl Replica {
    /// Starts a round: one session with one member for each collection.
    pub(in crate::replica) fn round(&mut self, cx: &mut Context<'_, Self>) {
        self.collect_tombstones(cx);
        self.check_clock(cx);
        self.recheck_one_clock(cx);
        self.check_first_sync(cx.now);
        self.continue_reviews(cx);
        self.schedule_round(cx);
        if cx.now < self.holds_off_until {
            return;
        }
        // A round with more collections than sessions may last longer than until the next round.
        let partner = self.partner(cx);
        // The first sync needs the partner's catalogue, which a greeting of all members would have brought.
        let asks = self.greeting.is_some() && !self.first_sync.is_done;
        partner.into_iter().for_each(|peer| self.tell_clock(peer, asks, cx));
        if let Some(peer) = partner.filter(|peer| !self.waiting.iter().any(|(waiting, _)| waiting == peer)) {
            let synced = self.synced_collections();
            let channel = self.channels.entry(peer).or_default();
            let due = synced.into_iter().filter(|name| !channel.postpones_session(name, cx.now));
            self.waiting.extend(due.map(|name| (peer, name)));
        }
        self.open_next(cx);
    }

    /// The collections that exist, and the deleted ones with hidden documents. Those show once their collection is created again.
    pub(in crate::replica) fn synced_collections(&self) -> Vec<Name> {
        let has_hidden = |name: &Name| self.is_current && self.store.count(name.as_str()).0 > 0;
        let synced = self
            .store
            .collection_states()
            .filter(|(name, state)| state.created.is_some() || has_hidden(name));
        synced.map(|(name, _)| name.clone()).collect()
    }

    /// Sets the timer for the next round.
    pub(in crate::replica) fn schedule_round(&self, cx: &mut Context<'_, Self>) {
        let half = Duration::from_nanos(self.config.parameters.every.as_nanos() / 2);
        cx.set_within(Timer::Round, half..Duration::from_nanos(half.as_nanos() * 3));
    }

    /// Whether there may be another session with this peer. It may have at most half of all sessions, whoever
    /// opened them.
    fn has_room_with(&self, peer: NodeId) -> bool {
        let all = self.config.parameters.sessions as usize;
        let running = self.exchanges.values().filter(|exchange| exchange.peer == peer).count();
        running < (all / 2).max(1) && !self.reviews.separate(peer)
    }

    /// Whether there may be another session with such an opener. Neither sessions that this replica opens nor
    /// those that others open may take the last slot.
    fn has_room(&self, is_one_of: impl Fn(NodeId) -> bool) -> bool {
        let slots_min = if self.is_current { SLOTS_MIN } else { 1 };
        let all = slots_min.max(self.config.parameters.sessions as usize);
        let same = self.exchanges.keys().filter(|id| is_one_of(id.opener)).count();
        self.exchanges.len() < all && same < (all - 1).max(1)
    }

    /// Opens waiting sessions while there is room.
    pub(in crate::replica) fn open_next(&mut self, cx: &mut Context<'_, Self>) {
        if self.config.parameters.flaw == crate::replica::Flaw::PushOnly {
            return self.waiting.clear();
        }
        while self.has_room(|opener| opener == self.me) {
            let next = self.waiting.iter().position(|(peer, _)| self.has_room_with(*peer));
            let Some((peer, collection)) = next.and_then(|next| self.waiting.remove(next)) else { return };
            if !self.has_session(peer, &collection) && !self.sweeps.covers(peer, &collection, cx.now) {
                self.open(peer, collection, cx);
            }
        }
    }

    pub(in crate::replica) fn has_session(&self, peer: NodeId, collection: &Name) -> bool {
        self.exchanges.values().any(|exchange| exchange.peer == peer && exchange.collection == *collection)
    }

    /// Sends a message of a session that may be long.
    pub(in crate::replica) fn send_in_session(
        &mut self,
        id: SessionId,
        message: Message,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(peer) = self.exchanges.get(&id).map(|exchange| exchange.peer) else { return };
        let end = self.transmit(peer, message, cx);
        if let Some(exchange) = self.exchanges.get_mut(&id) {
            exchange.sent_up_to = end;
        }
    }

    /// Requests a session with a member, which starts as soon as there is room.
    pub(in crate::replica) fn ask_soon(&mut self, peer: NodeId, collection: Name) {
        let asked = (peer, collection);
        if !self.waiting.contains(&asked) {
            self.waiting.push_back(asked);
        }
    }

    /// Handles a connection that came up or went down. Its sessions are lost. When it is up again, new
    /// sessions start at once, instead of in some later round.
    pub(in crate::replica) fn on_link(&mut self, peer: NodeId, up: bool, cx: &mut Context<'_, Self>) {
        if !self.peers().contains(peer) {
            return;
        }
        let me = self.me;
        let is_lost = |id: &SessionId, exchange: &Exchange, _: &NodeSet| {
            exchange.peer == peer && (!up || exchange.is_fresh && id.opener == me)
        };
        self.drop_exchanges(is_lost, cx);
        self.waiting.retain(|(waiting, _)| *waiting != peer);
        self.channel(peer).on_link(up);
        self.failures.on_link(peer);
        self.reviews.on_link_changed(peer);
        if up {
            self.tell_clock(peer, true, cx);
            self.resend_attempts(peer, cx);
            self.tell_replaced_schemas(peer, cx);
            self.review(peer, cx);
            self.repeat_lost_request(peer, cx);
        }
        if up && cx.now >= self.holds_off_until {
            self.waiting.extend(self.synced_collections().into_iter().map(|name| (peer, name)));
        }
        self.open_next(cx);
    }

    pub(in crate::replica) fn open(&mut self, peer: NodeId, collection: Name, cx: &mut Context<'_, Self>) {
        let (number, salt) = drawn(cx);
        let options = self.options(&collection, peer);
        let Some(SyncIndex { epoch, key, set, .. }) = self.indexes.get(&collection) else { return };
        let method = self.reconciler.is_none().then_some(self.config.parameters.method);
        let (session, body) = Session::open_with(method, *key, salt, set, options);
        let id = SessionId { opener: self.me, number };
        let start = SessionStart {
            epoch: *epoch,
            local_version: set.versions().clone(),
            arrival: self.store.arrivals(),
        };
        if let Some(chooser) = &mut self.chooser {
            chooser.on_opened(peer, &collection, cx.now);
        }
        self.exchanges.insert(id, Exchange::new(peer, collection, session, start));
        self.say_open(id, body, cx);
        cx.set(Timer::Answer(id), self.config.parameters.patience);
    }

    fn say_open(&mut self, id: SessionId, body: Vec<u8>, cx: &mut Context<'_, Self>) {
        let Some(exchange) = self.exchanges.get(&id) else { return };
        let versions = exchange.local_version.clone();
        let (collection, epoch) = (exchange.collection.clone(), exchange.epoch);
        let open =
            Message::Open { session: id, collection, epoch, catalogue: self.catalogue, versions, body };
        self.send_in_session(id, open, cx);
    }

    /// Sends the states of all collections to a member whose fingerprint differs.
    pub(in crate::replica) fn send_catalogue(
        &mut self,
        peer: NodeId,
        catalogue: u64,
        cx: &mut Context<'_, Self>,
    ) {
        if catalogue == self.catalogue {
            return;
        }
        let channel = self.channel(peer);
        if channel.is_delayed(channel.catalogue_end, cx.now) {
            // The member asks again if the catalogue on the link does not help.
            return self.probe(peer, cx);
        }
        let (mut pushes, mut changes, mut bytes) = (Vec::new(), Vec::new(), 0);
        for (name, state) in self.store.collection_states() {
            // Writing to memory fails only if there is none left.
            let size = postcard::to_vec(&(name, state)).map_or(0, |bytes| bytes.len());
            if !changes.is_empty() && bytes + size > CATALOGUE_BYTES {
                pushes.push(std::mem::take(&mut changes));
                bytes = 0;
            }
            bytes += size;
            changes.push(Change::Collection { name: name.clone(), state: state.clone() });
        }
        if !changes.is_empty() {
            pushes.push(changes);
        }
        for changes in pushes {
            self.channel(peer).catalogue_end = self.transmit(peer, Message::Push { changes }, cx);
        }
    }

    /// A fingerprint of the states of all collections.
    pub(crate) fn fingerprint(&self) -> u64 {
        crate::replica::fingerprint(&self.store)
    }

    /// Handles the first message of a session.
    pub(in crate::replica) fn on_open(
        &mut self,
        from: NodeId,
        request: OpenRequest<'_>,
        cx: &mut Context<'_, Self>,
    ) {
        let OpenRequest { id, collection, epoch, has_same_catalogue, versions, body } = request;
        if id.opener != from {
            return;
        }
        if versions.replicas() > WRITERS_MAX {
            self.refuse(from, id, TOO_MANY_WRITERS, cx);
            return;
        }
        if let Some(exchange) = self.exchanges.get(&id) {
            // The message is a repetition, because the answer was lost.
            let body = exchange.session.last().to_vec();
            let versions = exchange.answering();
            if !self.is_session_delayed(id, cx) {
                self.send_in_session(id, Message::Step { session: id, versions, body }, cx);
            }
            return;
        }
        if self.ended_sessions.contains(&id) {
            // Batches of the first attempt may still arrive, and pass for those of a second one.
            return self.decline(from, id, cx);
        }
        self.sweeps.on_opened_by(from, &collection);
        if self.sweeps.is_own(from, &collection) {
            return self.decline(from, id, cx);
        }
        let is_same = |(_, exchange): &(&SessionId, &Exchange)| {
            exchange.peer == from && exchange.collection == collection
        };
        // If two replicas open sessions with each other at the same time, the one of the lower id continues.
        // Of two sessions with the same opener, the later one continues.
        let running = self.exchanges.iter().find(is_same).map(|(id, _)| *id);
        // A peer that has answered and now opens another session has lost the first one.
        let crosses = |id: &SessionId| self.exchanges.get(id).is_some_and(|exchange| exchange.is_fresh);
        let is_mine = running.is_some_and(|id| id.opener == self.me && self.me < from && crosses(&id));
        let is_postponed = self.channel(from).postpones_session(&collection, cx.now);
        // A replica that has missed the creation of a deleted collection must decline, so that it gets the catalogue.
        let is_synced = self.is_current && has_same_catalogue
            || self.store.collections().any(|(name, _)| *name == collection);
        let index = self.indexes.get(&collection).filter(|index| is_synced && index.epoch == epoch);
        let has_room = self.has_room(|opener| opener != self.me) && self.has_room_with(from) && !is_postponed;
        let is_crowded = running.is_none() && !has_room;
        let (Some(index), false, false) = (index, is_mine, is_crowded) else {
            self.decline(from, id, cx);
            return;
        };
        let local_version = index.set.versions().clone();
        let overwrites = self.config.parameters.method == Method::Overwrite;
        let options = self.options(&collection, from);
        let adviser =
            self.reconciler.as_deref_mut().map(|policy| Adviser { policy, now: cx.now, dice: &mut cx.dice });
        match Session::accept_with(index.key, &index.set, options, body, adviser) {
            Err(refusal) => self.refuse(from, id, &refusal.to_string(), cx),
            Ok((session, _)) if session.overwrites() != overwrites => {
                self.refuse(from, id, &reconcile::SessionError::Overwrites.to_string(), cx);
            }
            Ok((session, step)) => {
                if let Some(running) = running {
                    self.drop_exchange(running, cx);
                }
                let start = SessionStart { epoch, local_version, arrival: self.store.arrivals() };
                let mut exchange = Exchange::new(from, collection, session, start);
                exchange.peer_version = versions;
                self.exchanges.insert(id, exchange);
                self.follow(id, step, cx);
            }
        }
    }

    /// Handles the next message of a session.
    pub(in crate::replica) fn on_step(
        &mut self,
        from: NodeId,
        id: SessionId,
        versions: VersionVector,
        body: &[u8],
        cx: &mut Context<'_, Self>,
    ) {
        let Some(exchange) = self.exchanges.get_mut(&id).filter(|exchange| exchange.peer == from) else {
            self.decline(from, id, cx);
            return;
        };
        let Some(index) =
            self.indexes.get(&exchange.collection).filter(|index| index.epoch == exchange.epoch)
        else {
            self.drop_exchange(id, cx);
            return;
        };
        if versions.replicas() > WRITERS_MAX {
            self.refuse(from, id, TOO_MANY_WRITERS, cx);
            return;
        }
        // A peer that has restarted takes a repeated opening for a new session. Its vector may then cover more than the
        // batches from before, and this side would take its new batches for repetitions.
        if exchange.is_fresh && exchange.awaited == 0 && !versions.is_empty() {
            exchange.peer_version = versions;
        }
        let adviser =
            self.reconciler.as_deref_mut().map(|policy| Adviser { policy, now: cx.now, dice: &mut cx.dice });
        match exchange.session.receive_with(&index.set, body, adviser) {
            Err(refusal) => self.refuse(from, id, &refusal.to_string(), cx),
            Ok(step) => self.follow(id, step, cx),
        }
    }

    pub(in crate::replica) fn refuse(
        &mut self,
        from: NodeId,
        id: SessionId,
        why: &str,
        cx: &mut Context<'_, Self>,
    ) {
        self.note_refusal(from, why.to_owned(), cx);
        self.decline(from, id, cx);
        self.give_up(id, cx);
    }

    /// Sends the messages that a session step produced, and the documents that it found.
    fn follow(&mut self, id: SessionId, mut step: reconcile::SessionStep, cx: &mut Context<'_, Self>) {
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        exchange.note(&mut step);
        // Limits the memory, in case a peer requests the same documents again and again.
        let held = self.indexes.get(&exchange.collection).map_or(0, |index| index.set.len());
        if exchange.give.len() > 2 * held + GIVE_SLACK {
            let peer = exchange.peer;
            self.refuse(peer, id, "asked for more documents than there are", cx);
            return;
        }
        let is_first = exchange.is_fresh && id.opener != self.me;
        exchange.is_fresh = false;
        let mut versions = if is_first { exchange.answering() } else { VersionVector::default() };
        for body in step.messages {
            let versions = std::mem::take(&mut versions);
            self.send_in_session(id, Message::Step { session: id, versions, body }, cx);
        }
        cx.set(Timer::Answer(id), self.config.parameters.patience);
        self.hand_over(id, cx);
        self.finish_if_over(id, cx);
    }

    /// Whether the last message of a session, or its answer, may still wait on the link. If so, probes the link.
    fn is_session_delayed(&mut self, id: SessionId, cx: &mut Context<'_, Self>) -> bool {
        let Some(&Exchange { peer, sent_up_to, .. }) = self.exchanges.get(&id) else { return false };
        let is_delayed = self.channel(peer).is_delayed(sent_up_to, cx.now);
        if is_delayed {
            self.probe(peer, cx);
        }
        is_delayed
    }

    /// Repeats the last message after a timeout.
    pub(in crate::replica) fn ask_again(&mut self, id: SessionId, cx: &mut Context<'_, Self>) {
        if self.is_session_delayed(id, cx) {
            return cx.set(Timer::Answer(id), self.config.parameters.patience);
        }
        let Some(exchange) = self.exchanges.get_mut(&id) else { return };
        if exchange.attempts >= ATTEMPTS {
            // A peer that does not answer is not asked again in this round.
            let silent = exchange.is_fresh.then_some(exchange.peer);
            self.waiting.retain(|(peer, _)| Some(*peer) != silent);
            self.give_up(id, cx);
            return;
        }
        exchange.attempts += 1;
        if self.is_current && exchange.batch.is_some() {
            self.batch_limits.on_repeated(exchange.peer, exchange.batch_bytes);
        }
        let body = exchange.session.last().to_vec();
        let step = |body| Message::Step { session: id, versions: VersionVector::default(), body };
        match exchange.session.ended() {
            None if exchange.is_fresh => self.say_open(id, body, cx),
            None => self.send_in_session(id, step(body), cx),
            // The last message may have been lost. A peer that has it ignores the repetition.
            Some(_) if exchange.awaited == 0 && !body.is_empty() => self.send_in_session(id, step(body), cx),
            Some(_) => {}
        }
        self.send_batch(id, cx);
        cx.set(Timer::Answer(id), self.config.parameters.patience);
    }

    /// Tells a member that there is no such session here.
    pub(in crate::replica) fn decline(&self, to: NodeId, id: SessionId, cx: &mut Context<'_, Self>) {
        cx.send_now(to, Message::Closed { session: id, catalogue: self.catalogue });
    }

    /// Handles the message that the peer has no such session. Perhaps it does not know the collection, and
    /// would not open a session itself.
    pub(in crate::replica) fn on_closed(
        &mut self,
        from: NodeId,
        id: SessionId,
        catalogue: u64,
        cx: &mut Context<'_, Self>,
    ) {
        if self.exchanges.get(&id).is_some_and(|exchange| exchange.peer == from) {
            self.note_declined(id, catalogue);
            self.send_catalogue(from, catalogue, cx);
            self.give_up(id, cx);
        }
    }

    pub(in crate::replica) fn give_up(&mut self, id: SessionId, cx: &mut Context<'_, Self>) {
        let Some(exchange) = self.drop_exchange(id, cx) else { return };
        self.failures.on_given_up(&exchange);
        if id.opener == self.me {
            self.notify_end(&exchange, None, cx);
            self.open_next(cx);
        }
    }

    pub(in crate::replica) fn drop_exchange(
        &mut self,
        id: SessionId,
        cx: &mut Context<'_, Self>,
    ) -> Option<Exchange> {
        cx.cancel(Timer::Answer(id));
        let exchange = self.exchanges.remove(&id)?;
        self.count_session(&exchange, cx);
        if self.is_current && exchange.batch.as_ref().is_some_and(|(documents, _)| documents.len() > 1) {
            self.batch_limits.on_lost(exchange.peer);
        }
        if id.opener != self.me && (exchange.number > 0 || exchange.batch.is_some()) {
            self.ended_sessions.truncate(ENDED_SESSIONS_MAX - 1);
            self.ended_sessions.push_front(id);
        }
        Some(exchange)
    }

    /// Ends the sessions about an earlier epoch of a collection that has changed. They would mix the documents of both epochs.
    pub(in crate::replica) fn drop_outdated_sessions(&mut self, record: &Record, cx: &mut Context<'_, Self>) {
        if let Record::Changed { change: Change::Collection { name, state }, .. } = record {
            self.drop_exchanges(
                |_, exchange, _| exchange.collection == *name && exchange.epoch != state.epoch,
                cx,
            );
        }
    }

    /// Ends the sessions for which `is_lost` returns true. It also gets the other members.
    pub(in crate::replica) fn drop_exchanges(
        &mut self,
        is_lost: impl Fn(&SessionId, &Exchange, &NodeSet) -> bool,
        cx: &mut Context<'_, Self>,
    ) {
        let lost = self.exchanges.iter().filter(|(id, exchange)| is_lost(id, exchange, &self.others));
        let lost: Vec<SessionId> = lost.map(|(id, _)| *id).collect();
        for id in lost {
            if let Some(exchange) = self.drop_exchange(id, cx)
                && id.opener == self.me
            {
                self.notify_end(&exchange, None, cx);
            }
        }
    }

    pub(in crate::replica) fn finish_if_over(&mut self, id: SessionId, cx: &mut Context<'_, Self>) {
        if !self.exchanges.get(&id).is_some_and(Exchange::is_over) {
            return;
        }
        let Some(exchange) = self.drop_exchange(id, cx) else { return };
        self.failures.on_finished(&exchange);
        let outcome = exchange.session.ended();
        let key = (exchange.collection.clone(), exchange.peer);
        let is_in_vain = outcome == Some(SessionOutcome::Unchecked) && exchange.documents == 0;
        if is_in_vain {
            self.doubted.insert(key.clone())
        } else {
            self.doubted.remove(&key)
        };
        let is_sure = matches!(
            outcome,
            Some(SessionOutcome::Equal | SessionOutcome::Converged | SessionOutcome::Unchecked)
        );
        // The method `overwrite` compares only versions, and learns nothing about documents.
        let has_all_of_peer = is_sure && !exchange.session.overwrites() && exchange.is_whole;
        if has_all_of_peer {
            self.learn_durably(&exchange, cx);
            self.synced.insert(exchange.peer, cx.now);
            self.channel(exchange.peer).compared.insert(exchange.collection.clone(), cx.now);
            self.check_first_sync(cx.now);
        }
        if exchange.is_proof() && exchange.is_taken_whole {
            let known = self.acknowledged.entry(key).or_default();
            *known = exchange.arrival.max(*known);
            self.due.insert(exchange.collection.clone());
            self.tell_former_writes(id, &exchange, cx);
        }
        if id.opener == self.me {
            self.notify_end(&exchange, outcome, cx);
            self.open_next(cx);
        }
        if has_all_of_peer && exchange.is_taken_whole && !exchange.session.is_custom() {
            self.count_for_lap(&exchange, cx);
        }
        self.catch_up(exchange.peer, cx);
        self.compact(cx);
    }

    /// Adopts the version vector of the peer: this replica now has all documents of the peer, so it also has
    /// all writes that the peer had.
    ///
    /// It ignores claims about its own life, and about the future. A lying peer only makes later sessions more
    /// expensive: for irreversible decisions, a replica believes only the writer itself, and only if the session
    /// proved that nothing is missing. Unknown writers are added only if the store has writes of them, because a
    /// lying peer could invent billions.
    fn learn_durably(&mut self, exchange: &Exchange, cx: &mut Context<'_, Self>) {
        let (latest, me) = (self.store.latest_allowed(self.accepting_clock(cx)), self.store.writer());
        let Some(index) = self.indexes.get_mut(&exchange.collection) else { return };
        let before = (index.set.versions().clone(), index.confirmed.clone());
        // There is always room for members.
        let mut room = WRITERS_MAX.saturating_sub(before.0.replicas() + self.others.len());
        let is_credible = |upto: &Stamp| upto.writer != me && upto.time <= latest;
        for upto in exchange.peer_version.iter().filter(is_credible) {
            let node = upto.writer.node();
            let is_known = node == self.me || self.others.contains(node) || before.0.time(upto.writer) > 0;
            if !is_known {
                if room == 0 || !index.set.has_writes_of(upto.writer) {
                    continue;
                }
                room -= 1;
            }
            index.set.learn(upto);
            if node == exchange.peer && exchange.is_proof() {
                index.confirmed.add(upto);
            }
        }
        index.met.insert(exchange.peer);
        index.met_in_a_row +=
            self.others.iter_from(index.met_in_a_row).take_while(|other| index.met.contains(other)).count();
        let has_met_all = index.met_in_a_row == self.others.len();
        debug_assert_eq!(has_met_all, self.others.iter().all(|other| index.met.contains(&other)));
        if has_met_all {
            // What is left of the earlier lives of this replica is here.
            let is_own = |upto: &Stamp| upto.writer.node() == self.me && !upto.writer.is_unlisted();
            let known = index.set.versions().iter().filter(is_own);
            let own: Vec<Stamp> = known.chain(index.set.latest_writes_of(self.me)).collect();
            own.into_iter().for_each(|upto| index.claim(upto));
            self.store.complete(&exchange.collection);
        }
        if before != (index.set.versions().clone(), index.confirmed.clone()) {
            self.due.insert(exchange.collection.clone());
            self.keep_knowledge(&exchange.collection, cx);
        }
    }

    fn notify_end(
        &mut self,
        exchange: &Exchange,
        outcome: Option<SessionOutcome>,
        cx: &mut Context<'_, Self>,
    ) {
        let Exchange { peer, documents, bytes, .. } = *exchange;
        cx.notify(Notice::Reconciled { peer, outcome, cost: exchange.session.counters(), documents, bytes });
        if let Some(chooser) = &mut self.chooser {
            chooser.on_ended(exchange, outcome.is_some(), cx);
        }
    }
}

/// Two unpredictable random numbers.
fn drawn(cx: &mut Context<'_, Replica>) -> (u64, u64) {
    let secret = cx.dice.secret();
    let word = |at: usize| secret[at..].first_chunk().copied().map_or(0, u64::from_le_bytes);
    (word(0), word(8))
}
