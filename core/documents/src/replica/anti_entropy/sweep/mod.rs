//! Sweeps: anti-entropy for a link whose contacts are too short for a session.
//!
//! A session that breaks off loses what it has found out, and a method may need more bytes or round trips than any contact has. So after
//! two such sessions in a row, a replica *sweeps* the collection: it compares ranges from left to right (Meyer, "Range-Based Set
//! Reconciliation", SRDS 2023), and transfers their differences at once. Unlike in the paper, only one side decides, and keeps its place
//! however long the link is down. Each step takes one round trip, and shrinks after losses, down to one document.
//!
//! A sweep proves nothing. It merges documents as a push does, and a session follows it.

mod messages;
mod pace;
mod pass;

use std::collections::VecDeque;

use seedbed_contract::frame::HEADER_SIZE;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::progress::time_at_min_rate;
use seedbed_contract::{Context, Duration, NodeId, Time};

use self::messages::Documents;
pub use self::messages::{SweepAnswer, SweepRequest};
use self::pace::Pace;
use self::pass::{Asked, Pass};
use super::exchange::Exchange;
use super::open_sessions::OpenSession;
use crate::reconcile::SessionOutcome;
use crate::replica::flow::channel::Position;
use crate::replica::messages::{Message, Notice, SessionId, Timer};
use crate::replica::{MAJORITIES_SINCE, Replica};
use crate::store::Change;
use crate::{Name, Stamp};

/// A sweep begins after this number of broken sessions in a row. Any partition or crash breaks one.
const BROKEN_MAX: u8 = 2;
/// A longer first message may be why a session gets no answer, in bytes.
const SHORT_OPENING: usize = 256;
/// After a request of a member, a replica leaves the collection to that member's sweep for this many times its `patience`.
const YIELDING_PATIENCES: u32 = 5;

/// What a replica knows about its own sweeps, and those of others.
#[derive(Clone, Debug, Default)]
pub(in crate::replica) struct Sweeps {
    /// For each member and collection, the number of sessions that have broken off since the last whole one.
    broken: OrderedMap<(NodeId, Name), u8>,
    own: OrderedMap<NodeId, Box<Sweep>>,
    /// For each member and collection that it sweeps, until when this replica opens no session.
    of_others: OrderedMap<(NodeId, Name), Time>,
}

/// The sweep with one member. It has one step under way, so that it keeps no queue on the link.
#[derive(Clone, Debug)]
struct Sweep {
    /// The collections take turns. The step belongs to the first one.
    passes: VecDeque<Pass>,
    /// The requests of the step that have no answer yet.
    requests: Vec<SentRequest>,
    step_began: Time,
    /// When a request of the step was last repeated.
    repeated_at: Option<Time>,
    /// The size of the longest message of the step, in bytes.
    step_bytes: u64,
    pace: Pace,
}

#[derive(Clone, Debug)]
struct SentRequest {
    id: SessionId,
    /// Set if it is repeated with the probes.
    copy: Option<Box<SweepRequest>>,
    asked: Asked,
    bytes: u64,
    end: Position,
}

impl Sweep {
    fn new() -> Box<Self> {
        Box::new(Self {
            passes: VecDeque::new(),
            requests: Vec::new(),
            step_began: Time::ZERO,
            repeated_at: None,
            step_bytes: 0,
            pace: Pace::new(),
        })
    }

    /// The pause is random, so that the probes cannot keep missing contacts that come at fixed times.
    fn schedule_probe(&self, member: NodeId, cx: &mut Context<'_, Replica>) {
        let half = Duration::from_nanos(self.pace.probe_pause(cx.now.since(self.step_began)).as_nanos() / 2);
        cx.set_within(Timer::Sweep(member), half..half * 3);
    }

    /// A contact may be too short for a probe and then a request. So a minimal request also goes with some probes.
    fn take_repetition(&mut self, now: Time) -> Option<Message> {
        let sent = self.requests.first()?;
        let pause = self.pace.repetition_pause(now.since(self.step_began)).max(time_at_min_rate(sent.bytes));
        if now.since(self.repeated_at.unwrap_or(self.step_began)) < pause {
            return None;
        }
        let request = sent.copy.clone()?;
        self.repeated_at = Some(now);
        Some(Message::Sweep { id: sent.id, request })
    }
}

impl Sweeps {
    pub(in crate::replica) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(super) fn open_passes(&self) -> impl Iterator<Item = OpenSession> {
        self.own.iter().flat_map(|(&peer, sweep)| {
            sweep.passes.iter().map(move |&Pass { cost, documents, document_bytes, .. }| OpenSession {
                peer,
                cost,
                documents,
                document_bytes,
                has_compared: false,
            })
        })
    }

    pub(in crate::replica) fn is_own(&self, member: NodeId, collection: &Name) -> bool {
        self.own.get(&member).is_some_and(|sweep| sweep.passes.iter().any(|it| it.collection == *collection))
    }

    /// Whether either side sweeps a collection. A session would only take the link from it.
    pub(super) fn covers(&self, member: NodeId, collection: &Name, now: Time) -> bool {
        let yields_until = self.of_others.get(&(member, collection.clone()));
        self.is_own(member, collection) || yields_until.is_some_and(|until| now < *until)
    }

    /// A member opens no session while it sweeps.
    pub(super) fn on_opened_by(&mut self, member: NodeId, collection: &Name) {
        self.of_others.remove(&(member, collection.clone()));
    }

    /// The collection that an answer belongs to.
    pub(in crate::replica) fn collection_of(&self, member: NodeId, id: SessionId) -> Option<&Name> {
        let sweep = self.own.get(&member).filter(|sweep| sweep.requests.iter().any(|sent| sent.id == id))?;
        sweep.passes.front().map(|pass| &pass.collection)
    }
}

impl Replica {
    /// Counts a session that has ended in any way, and begins a sweep if it is due.
    pub(super) fn count_session(&mut self, exchange: &Exchange, cx: &mut Context<'_, Self>) {
        let Exchange { peer, collection, epoch, session, .. } = exchange;
        let key = (*peer, collection.clone());
        if exchange.is_over() {
            self.sweeps.broken.remove(&key);
            return;
        }
        // Without an answer, the member may just be gone. The figures of a custom method must be its own.
        let has_long_opening = session.last().len() > SHORT_OPENING && self.sweeps.broken.contains_key(&key);
        let may_sweep = cx.version >= MAJORITIES_SINCE && !session.overwrites() && !session.is_custom();
        if exchange.is_fresh && !has_long_opening || !may_sweep {
            return;
        }
        let broken = self.sweeps.broken.entry(key).or_default();
        *broken = broken.saturating_add(1);
        if *broken >= BROKEN_MAX && !self.sweeps.covers(*peer, collection, cx.now) {
            let sweep = self.sweeps.own.entry(*peer).or_insert_with(Sweep::new);
            sweep.passes.push_back(Pass::new(collection.clone(), *epoch));
            cx.set(Timer::Sweep(*peer), Duration::ZERO);
        }
    }

    /// Begins the next step, or asks whether the last one is lost.
    pub(in crate::replica) fn on_sweep_timer(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        let Some(sweep) = self.sweeps.own.get(&member) else { return };
        if sweep.requests.is_empty() || !self.others.contains(member) {
            return self.begin_step(member, cx);
        }
        if self.repeat_lost_request(member, cx) {
            return;
        }
        let is_down = self.channel(member).is_down();
        let sweep = self.sweeps.own.get_mut(&member).expect("the request is still under way");
        sweep.schedule_probe(member, cx);
        if !is_down {
            if let Some(request) = sweep.take_repetition(cx.now) {
                self.transmit(member, request, cx);
            }
            self.send_probe(member, cx);
        }
    }

    /// Begins a smaller step if a request has left the link without an answer. Returns whether it has.
    pub(in crate::replica) fn repeat_lost_request(
        &mut self,
        member: NodeId,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        let Some(sweep) = self.sweeps.own.get_mut(&member) else { return false };
        let Some(channel) = self.channels.get(&member) else { return false };
        if channel.is_down() || !sweep.requests.last().is_some_and(|sent| channel.has_passed(sent.end)) {
            return false;
        }
        if sweep.pace.is_minimal() {
            sweep.passes[0].skip();
        }
        sweep.pace.on_lost();
        self.begin_step(member, cx);
        true
    }

    fn begin_step(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        let [asking, giving] = [(); 2].map(|()| SessionId { opener: self.me, number: self.next_mark() });
        let may_sync = self.others.contains(member) && !self.reviews.separate(member);
        let Some(sweep) = self.sweeps.own.get_mut(&member) else { return };
        let Some(pass) = sweep.passes.front() else {
            self.sweeps.own.remove(&member);
            return cx.cancel(Timer::Sweep(member));
        };
        if pass.is_over() {
            return self.end_pass(member, Some(SessionOutcome::Moved), cx);
        }
        if !may_sync {
            return self.end_pass(member, None, cx);
        }
        let index = self.indexes.get(&pass.collection).filter(|index| index.epoch == pass.epoch);
        let Some(index) = index else { return self.end_pass(member, None, cx) };
        let is_minimal = sweep.pace.is_minimal();
        let gift = pass.gift(&self.store, sweep.pace.bytes_max).map(|gift| (giving, gift));
        let question = pass.question(&index.set, index.key.session(asking.number), &sweep.pace);
        // The short question goes first, so that its answer and the gift cross the link at the same time.
        let step = question.map(|question| (asking, question)).into_iter().chain(gift);
        let send = |(id, (request, asked)): (SessionId, (SweepRequest, Asked))| {
            let (bytes, request) = (request.size(), Box::new(request));
            let copy = is_minimal.then(|| request.clone());
            SentRequest {
                id,
                copy,
                asked,
                bytes,
                end: self.transmit(member, Message::Sweep { id, request }, cx),
            }
        };
        let requests = step.map(send).collect();
        let sweep = self.sweeps.own.get_mut(&member).expect("sending ends no sweep");
        (sweep.requests, sweep.step_began, sweep.repeated_at, sweep.step_bytes) = (requests, cx.now, None, 0);
        sweep.schedule_probe(member, cx);
    }

    /// Answers the request of a member that sweeps.
    pub(in crate::replica) fn on_sweep(
        &mut self,
        from: NodeId,
        id: SessionId,
        mut request: SweepRequest,
        cx: &mut Context<'_, Self>,
    ) {
        let (collection, epoch) = (request.collection.clone(), request.epoch);
        let is_same = self.indexes.get(&collection).is_some_and(|index| index.epoch == epoch);
        if !is_same || !self.merge_swept(from, (&collection, epoch), std::mem::take(&mut request.given), cx) {
            return self.decline(from, id, cx);
        }
        let index = self.indexes.get(&collection).expect("merging documents removes no collection");
        let answer = request.answer(&self.store, &index.set, index.key.session(id.number));
        self.transmit(from, Message::Swept { id, answer: Box::new(answer) }, cx);
        // If both sweep the same collection, the one with the lower id continues.
        if from < self.me
            && let Some(sweep) = self.sweeps.own.get_mut(&from)
        {
            if sweep.passes.front().is_some_and(|pass| pass.collection == collection) {
                sweep.requests.clear();
            }
            sweep.passes.retain(|pass| pass.collection != collection);
        }
        let until = cx.now + self.config.parameters.patience * YIELDING_PATIENCES.into();
        self.sweeps.of_others.insert((from, collection), until);
    }

    /// Handles the answer to a request. The last one of a step begins the next step.
    pub(in crate::replica) fn on_swept(
        &mut self,
        from: NodeId,
        id: SessionId,
        answer: SweepAnswer,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(sweep) = self.sweeps.own.get_mut(&from) else { return };
        let Some(sent) = sweep.requests.extract_if(.., |sent| sent.id == id).next() else { return };
        sweep.step_bytes = sweep.step_bytes.max(sent.bytes).max(answer.size());
        let pass = &mut sweep.passes[0];
        let (collection, epoch, bytes_before) = (pass.collection.clone(), pass.epoch, pass.document_bytes);
        let index = self.indexes.get(&collection).filter(|index| index.epoch == epoch);
        let fits =
            index.is_some_and(|it| pass.advance(sent.asked, &answer, &it.set, it.key.session(id.number)));
        let bytes = sent.bytes + answer.size() + 2 * HEADER_SIZE as u64;
        pass.cost.bytes += bytes.saturating_sub(pass.document_bytes - bytes_before);
        pass.cost.messages += 2;
        pass.cost.round_trips += 1;
        if !fits || !self.merge_swept(from, (&collection, epoch), answer.documents, cx) {
            return self.end_pass(from, None, cx);
        }
        let sweep = self.sweeps.own.get_mut(&from).expect("merging ends no sweep");
        if sweep.requests.is_empty() {
            let time = sweep.repeated_at.is_none().then(|| cx.now.since(sweep.step_began));
            sweep.pace.on_answered(sweep.step_bytes as usize, time);
            sweep.passes.rotate_left(1);
            self.begin_step(from, cx);
        }
    }

    /// Ends the pass that a member has declined. It does nothing if the number is that of a session.
    pub(in crate::replica) fn on_sweep_declined(
        &mut self,
        from: NodeId,
        id: SessionId,
        cx: &mut Context<'_, Self>,
    ) {
        if self.sweeps.collection_of(from, id).is_some() {
            self.end_pass(from, None, cx);
        }
    }

    /// Returns whether this replica has taken all documents.
    fn merge_swept(
        &mut self,
        from: NodeId,
        (collection, epoch): (&Name, Stamp),
        documents: Documents,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        let has_documents = !documents.is_empty();
        let change = |(id, state)| Change::Document { collection: collection.clone(), epoch, id, state };
        let is_whole = self.merge_changes(from, documents.into_iter().map(change).collect(), cx).is_whole;
        if is_whole && has_documents {
            self.failures.on_progress(from, collection);
        }
        self.compact(cx);
        is_whole
    }

    /// Leaves the first collection to sessions again. One with an outcome was swept to its end.
    fn end_pass(&mut self, peer: NodeId, outcome: Option<SessionOutcome>, cx: &mut Context<'_, Self>) {
        let sweep = self.sweeps.own.get_mut(&peer).expect("a pass belongs to a sweep");
        sweep.requests.clear();
        let Pass { collection, cost, documents, document_bytes: bytes, .. } =
            sweep.passes.pop_front().expect("the sweep has a pass");
        cx.notify(Notice::Reconciled { peer, outcome, cost, documents, bytes });
        self.begin_step(peer, cx);
        // The member may have swept at the same time, and yields, too.
        self.sweeps.of_others.remove(&(peer, collection.clone()));
        if outcome.is_some() {
            self.ask_soon(peer, collection);
            self.open_next(cx);
        } else {
            self.sweeps.broken.remove(&(peer, collection));
        }
    }
}
