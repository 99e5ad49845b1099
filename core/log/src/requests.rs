//! The requests of a node's own clients, and those that other nodes send to the leader.
//!
//! The node that a client asks keeps the request until it has an answer. It sends the request to the leader, and again to the
//! next one if the leader changes. A repeated request has one effect, because its identity stays the same.

use bytes::Bytes;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::progress::time_at_min_rate;
use seedbed_contract::refusal::Refusal;
use seedbed_contract::{CommandId, Duration, Machine, NodeId, Time};
use seedbed_core_elections::Elector;
use serde::Serialize;

use super::disk_trust::DiskTrust;
use super::entry::{Asker, Entry, Payload, Request};
use super::group::{Cx, Group};
use super::messages::{Ask, Command, Message, Outcome, Timer, bulk_bytes};
use super::pending_request::{PendingRequest, RESEND_TIMEOUT, queueing_allowance};
use super::signals::RequestSignal;

const RETRY_INTERVAL: Duration = Duration::from_millis(50);
const FIRST_REQUEST_NUMBER_MAX: u64 = 1 << 40;
/// The request number with which a node asks who leads. No request of a client has it.
const LEADER_SEARCH_REQUEST_NUMBER: u64 = 0;
const PENDING_REQUESTS_MAX: usize = 65_536;
/// The maximum size of each part of a change that is split across several log entries.
const PART_BYTES_MAX: usize = 60 << 10;
/// The limit on the bytes of pending long requests. Above it, the node refuses new long requests, which its link would drop.
const BULK_BYTES_MAX: u64 = 4 << 20;
/// The smaller limit that replaces [`BULK_BYTES_MAX`] while a long request has waited for [`OVERLOAD_WAIT_MIN`].
const OVERLOADED_BULK_BYTES_MAX: u64 = 256 << 10;
const OVERLOAD_WAIT_MIN: Duration = Duration::from_secs(2);
const QUEUED_LATENCY_MIN: Duration = Duration::from_millis(500);

#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub(super) struct ClientRequests<M: Machine> {
    /// The random client id of this incarnation of the node.
    client: u64,
    /// The number of the last request.
    last: u64,
    waiting: OrderedMap<u64, PendingRequest<M>>,
    /// The leader as another node has named it, for a node that gets no heartbeats.
    hint: Option<NodeId>,
    #[serde(skip)]
    bulk_bytes: u64,
    #[serde(skip)]
    is_overloaded: bool,
    /// The latest sign that queued requests are moving. The next retry timer extends their timeouts accordingly.
    #[serde(skip)]
    progress: Option<QueueProgress>,
}

/// A sign that a queue moves, so that the requests in it are not lost.
#[derive(Clone, Copy, Debug)]
struct QueueProgress {
    /// The progress applies to all requests with a higher number than this.
    after: u64,
    /// When the next sign of progress is due at the minimum rate.
    until: Time,
}

impl<M: Machine> Default for ClientRequests<M> {
    fn default() -> Self {
        Self {
            client: 0,
            last: 0,
            waiting: OrderedMap::new(),
            hint: None,
            bulk_bytes: 0,
            is_overloaded: false,
            progress: None,
        }
    }
}

impl<M: Machine> ClientRequests<M> {
    pub(super) fn start_numbering(&mut self, client: u64) {
        // The default request has no client.
        self.client = client.max(1);
        // An answer to an earlier incarnation must not pass for one to this incarnation.
        self.last = client % FIRST_REQUEST_NUMBER_MAX;
    }

    /// A random number, which differs from one start of the node to the next.
    pub(super) const fn incarnation(&self) -> u64 {
        self.client
    }

    /// Whether a request changes something, and may have reached a leader.
    pub(super) fn may_take_effect(&self, number: u64) -> bool {
        self.waiting.get(&number).is_some_and(|waiting| {
            waiting.tries > 0
                && matches!(waiting.ask, Ask::Change { .. } | Ask::Members(_) | Ask::Transfer(_))
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn pending_numbers(&self) -> Vec<u64> {
        self.waiting.keys().copied().collect()
    }

    /// Extends the timeouts when a part of a long change is committed, because all other changes wait behind the rest of it.
    pub(super) fn on_part_committed(&mut self, bytes: usize, now: Time) {
        self.progress = Some(QueueProgress { after: 0, until: now + time_at_min_rate(bytes as u64) });
    }

    /// Restarts the timeouts of these requests, which wait only for a busy link.
    pub(super) fn extend_timeouts(&mut self, numbers: &[u64], now: Time) {
        for number in numbers {
            // Otherwise, an answer that is lost each time would keep its client waiting for ever.
            if let Some(waiting) = self.waiting.get_mut(number).filter(|waiting| !waiting.is_answer_lost) {
                waiting.queued_until = waiting.queued_until.max(now);
            }
        }
    }

    /// Handles the marker that is sent after a long answer. If the request is still pending, its answer was lost.
    pub(super) fn mark_answer_lost_if_pending(&mut self, number: u64) {
        if let Some(waiting) = self.waiting.get_mut(&number) {
            waiting.is_answer_lost = true;
        }
    }

    /// Extends the timeouts of later requests, if a slow answer shows that they wait in a queue.
    fn on_answered(&mut self, number: u64, waiting: &PendingRequest<M>, answer: &M::Answer, now: Time) {
        // A local read waits for news, and not for its turn.
        if now.since(waiting.since) < QUEUED_LATENCY_MIN || matches!(waiting.ask, Ask::ReadLocal(_)) {
            return;
        }
        let bytes = waiting.bulk_bytes + bulk_bytes(answer);
        // A short request that was sent again may be late because it was lost.
        let has_queued =
            waiting.tries == 1 && waiting.sent.is_some_and(|(_, at)| now.since(at) >= QUEUED_LATENCY_MIN);
        if bytes > 0 || has_queued {
            let until = now + time_at_min_rate(bytes.min(PART_BYTES_MAX as u64));
            self.progress = Some(QueueProgress { after: number, until });
        }
    }

    const fn has_room_for_long_requests(&self) -> bool {
        self.bulk_bytes <= if self.is_overloaded { OVERLOADED_BULK_BYTES_MAX } else { BULK_BYTES_MAX }
    }

    /// Turns a client's command into a request for the leader. A change gets the identity by which it counts once.
    fn make_request(&self, number: u64, command: Command<M::Entry, M::Query>) -> Ask<M::Entry, M::Query> {
        match command {
            Command::Change { entry, key: Some(client) } => {
                Ask::Change { request: Request { client, number: 1, answered: 0 }, entry }
            }
            Command::Change { entry, key: None } => {
                let is_change =
                    |(_, waiting): &(&u64, &PendingRequest<M>)| matches!(waiting.ask, Ask::Change { .. });
                let answered = self.waiting.iter().find(is_change).map_or(number, |(first, _)| *first);
                Ask::Change { request: Request { client: self.client, number, answered }, entry }
            }
            Command::Query(query) => Ask::Query(query),
            Command::ReadLocal(query) => Ask::ReadLocal(query),
            Command::Members(change) => Ask::Members(change),
            Command::Status => Ask::Status,
            Command::Transfer(to) => Ask::Transfer(to),
        }
    }
}

impl<M: Machine> Group<M> {
    /// Registers a client's command as a pending request and routes it, or refuses it.
    pub(super) fn on_command(
        &mut self,
        id: CommandId,
        command: Command<M::Entry, M::Query>,
        cx: &mut Cx<'_, M>,
    ) {
        if self.requests.waiting.len() >= PENDING_REQUESTS_MAX {
            return cx.reply_now(id, Outcome::Refused(Refusal::Busy));
        }
        let is_too_new = match &command {
            Command::Change { entry, .. } => M::entry_version(entry) > cx.version,
            Command::Query(query) | Command::ReadLocal(query) => M::query_version(query) > cx.version,
            Command::Members(_) | Command::Status | Command::Transfer(_) => false,
        };
        if is_too_new {
            return cx.reply_now(id, Outcome::Refused(Refusal::TooNew));
        }
        self.requests.last += 1;
        let number = self.requests.last;
        let waiting = PendingRequest::new(id, self.requests.make_request(number, command), cx.now);
        if waiting.bulk_bytes > 0 && !self.requests.has_room_for_long_requests() {
            return cx.reply_now(id, Outcome::Refused(Refusal::Busy));
        }
        if self.requests.is_empty() {
            self.set_retry_timer(cx);
        }
        self.requests.bulk_bytes += waiting.bulk_bytes;
        self.requests.waiting.insert(number, waiting);
        self.route_request(number, cx);
    }

    pub(super) fn refuse_if_halted(&self, id: CommandId, cx: &mut Cx<'_, M>) {
        if let Some(refusal) = self.halted {
            cx.reply_now(id, Outcome::Refused(refusal));
        }
    }

    /// Whether the node answers local reads from its own state. A node that recovers may lack what it has shown before.
    fn serves_local_reads(&self) -> bool {
        self.members.current().contains(self.me) && !matches!(self.standing, DiskTrust::Recovering(_))
    }

    /// Serves a pending request on this node, or sends it to the leader, or to a voter that may know the leader.
    fn route_request(&mut self, number: u64, cx: &mut Cx<'_, M>) {
        let serves_local_reads = self.serves_local_reads();
        let me = cx.me;
        let own = self.leader();
        let Some(waiting) = self.requests.waiting.get_mut(&number) else { return };
        // A replica that hears of no leader for long may have been removed, so it asks the others.
        let asks_others = !serves_local_reads || cx.now.since(waiting.since) >= RESEND_TIMEOUT;
        let leader = own.or(self.requests.hint.filter(|_| asks_others));
        let asker = Asker { node: me, number };
        if let Ask::ReadLocal(query) = &waiting.ask
            && serves_local_reads
        {
            let query = query.clone();
            if waiting.sent.replace((me, cx.now)).is_none_or(|(to, _)| to != me) {
                self.serve_local_read(asker, query, cx);
            }
            return;
        }
        let to = match leader {
            Some(leader) => leader,
            None if !asks_others => return,
            // Any voter knows the leader. Each try asks the next one.
            None => {
                let voters = &self.members.current().voters;
                let turn = (number + cx.now.0 / RESEND_TIMEOUT.as_nanos()) as usize % voters.len().max(1);
                let Some(voter) = voters.iter().nth(turn).filter(|voter| **voter != me) else { return };
                *voter
            }
        };
        let ask = waiting.ask.clone();
        waiting.sent = Some((to, cx.now));
        waiting.tries += 1;
        if to == me {
            self.serve_as_leader(asker, ask, cx)
        } else {
            cx.send_now(to, Message::Request { number, ask })
        }
    }

    /// Names the leader to a node that has no replica, and so gets no heartbeats of the log.
    pub fn suggest_leader(&mut self, leader: NodeId, cx: &mut Cx<'_, M>) {
        if leader != self.me
            && !self.members().contains(self.me)
            && self.requests.hint.replace(leader) != Some(leader)
        {
            self.resend_requests(cx);
        }
    }

    /// Routes all pending requests again, after the leader has changed.
    pub(super) fn resend_requests(&mut self, cx: &mut Cx<'_, M>) {
        for number in self.requests.pending_numbers() {
            self.route_request(number, cx);
        }
    }

    pub(super) fn set_retry_timer(&self, cx: &mut Cx<'_, M>) {
        cx.set(Timer::Retry, RETRY_INTERVAL);
    }

    /// Resends the requests that may have got lost, refuses those that have timed out, and repeats the questions of a recovery.
    pub(super) fn on_retry_timer(&mut self, cx: &mut Cx<'_, M>) {
        self.query_recovery_peers(cx);
        self.answer_local_reads(true, cx);
        let (leader, patience) = (self.leader(), self.config.parameters.patience);
        let (mut late, mut again) = (Vec::new(), Vec::new());
        let mut is_unanswered = false;
        let has_leader = leader.is_some() || !self.serves_local_reads() && self.requests.hint.is_some();
        let progress = self.requests.progress.take();
        let short_bytes = self.requests.waiting.values().map(|waiting| waiting.short_bytes).sum();
        // Without a leader, each try asks another node.
        let queueing = if has_leader { queueing_allowance(short_bytes, patience) } else { Duration::ZERO };
        self.requests.is_overloaded = false;
        for (number, waiting) in self.requests.waiting.iter_mut() {
            if let Some(progress) = progress
                && *number > progress.after
            {
                waiting.queued_until = waiting.queued_until.max(progress.until);
            }
            self.requests.is_overloaded |=
                has_leader && waiting.bulk_bytes > 0 && cx.now.since(waiting.since) >= OVERLOAD_WAIT_MIN;
            let asker = Asker { node: self.me, number: *number };
            let is_pending = || self.leading.as_ref().is_some_and(|leading| leading.is_pending(asker));
            if waiting.has_timed_out(patience, has_leader, cx.now) {
                late.push(*number);
            } else if !waiting.is_in_flight(leader, queueing, cx.now) && !is_pending() {
                // The node that was named as the leader may be down.
                self.requests.hint.take_if(|hint| waiting.sent.is_some_and(|(to, _)| to == *hint));
                is_unanswered |= waiting.sent.is_some();
                again.push(*number);
            }
        }
        if is_unanswered && leader.is_none() && !self.members().contains(self.me) {
            self.search_leader(cx);
        }
        for number in late {
            let refusal =
                if self.requests.may_take_effect(number) { Refusal::Unknown } else { Refusal::NoLeader };
            self.reply_to_client(number, Outcome::Refused(refusal), cx);
        }
        for number in again {
            self.route_request(number, cx);
        }
        let is_returning = !matches!(self.standing, DiskTrust::Sound);
        if !self.requests.is_empty() || !self.local_reads.is_empty() || is_returning {
            self.set_retry_timer(cx);
        }
    }

    /// Asks the cluster's other nodes who leads. A node outside the log knows only the initial voters, which may all have gone.
    fn search_leader(&self, cx: &mut Cx<'_, M>) {
        for node in self.other_cluster_nodes().filter(|node| !self.members().contains(*node)) {
            cx.send_now(node, Message::Request { number: LEADER_SEARCH_REQUEST_NUMBER, ask: Ask::Status });
        }
    }

    pub(super) fn on_answer(
        &mut self,
        from: NodeId,
        number: u64,
        outcome: Outcome<M::Answer>,
        cx: &mut Cx<'_, M>,
    ) {
        match number {
            LEADER_SEARCH_REQUEST_NUMBER => self.suggest_leader(from, cx),
            _ => self.reply_to_client(number, outcome, cx),
        }
    }

    /// Ends a pending request, and gives its outcome to the client. Ignores `Busy` for a change that was sent more than once.
    pub(super) fn reply_to_client(&mut self, number: u64, outcome: Outcome<M::Answer>, cx: &mut Cx<'_, M>) {
        // `Busy` is no final answer if an earlier try may still be carried out.
        let is_unsure =
            |waiting: &PendingRequest<M>| waiting.tries > 1 && matches!(waiting.ask, Ask::Change { .. });
        if outcome == Outcome::Refused(Refusal::Busy)
            && self.requests.waiting.get(&number).is_some_and(is_unsure)
        {
            return;
        }
        if let Some(waiting) = self.requests.waiting.remove(&number) {
            self.requests.bulk_bytes -= waiting.bulk_bytes;
            if let Outcome::Done { answer, .. } = &outcome {
                self.requests.on_answered(number, &waiting, answer, cx.now);
            }
            cx.reply_now(waiting.command, outcome);
        }
    }

    /// Sends the outcome of a request to the node that has it from a client. A long answer is not sent while a copy is in flight.
    pub(super) fn send_answer(&mut self, asker: Asker, outcome: Outcome<M::Answer>, cx: &mut Cx<'_, M>) {
        if asker.node == cx.me {
            self.reply_to_client(asker.number, outcome, cx);
        } else if bulk_bytes(&outcome) == 0 || self.long_answers.insert(asker) {
            cx.send_now(asker.node, Message::Answer { number: asker.number, outcome });
        }
    }

    /// Serves a request that another node forwards for its client, or redirects it to the leader.
    pub(super) fn on_request(
        &mut self,
        from: NodeId,
        number: u64,
        ask: Ask<M::Entry, M::Query>,
        cx: &mut Cx<'_, M>,
    ) {
        let asker = Asker { node: from, number };
        match ask {
            _ if self.long_answers.contains(asker) => {
                self.extend_request_timeouts(from, vec![number], cx);
                RequestSignal::Marker(number).send(from, cx);
            }
            Ask::ReadLocal(query) if self.serves_local_reads() => self.serve_local_read(asker, query, cx),
            ask if self.leading.is_some() => self.serve_as_leader(asker, ask, cx),
            _ => cx.send_now(from, Message::Elsewhere { number, leader: self.leader() }),
        }
    }

    /// Handles the reply that the asked node does not lead: updates the hint, and resends the request if the hint is new.
    pub(super) fn on_redirect(
        &mut self,
        from: NodeId,
        number: u64,
        leader: Option<NodeId>,
        cx: &mut Cx<'_, M>,
    ) {
        if number == LEADER_SEARCH_REQUEST_NUMBER {
            return leader.into_iter().for_each(|leader| self.suggest_leader(leader, cx));
        }
        // A deposed leader may be named by a node that still follows it. Without a leader of its own, it would ask that node again at
        // once, and a network that duplicates messages would multiply them.
        let is_outdated = leader == Some(self.me) && self.leader().is_none();
        let is_news =
            leader.is_some_and(|leader| leader != from) && self.requests.hint != leader && !is_outdated;
        self.requests.hint = leader.filter(|leader| *leader != from && *leader != self.me);
        if let Some(waiting) = self.requests.waiting.get_mut(&number)
            && waiting.sent.is_some_and(|(to, _)| to == from)
        {
            waiting.tries = waiting.tries.saturating_sub(1);
            // Only another node is asked again at once. For the same one, the next retry is soon enough.
            let is_own = self.raft.leader() == Some(from);
            waiting.sent = waiting.sent.filter(|_| is_own);
            if is_news && !is_own {
                self.route_request(number, cx);
            }
        }
    }

    fn serve_as_leader(&mut self, asker: Asker, ask: Ask<M::Entry, M::Query>, cx: &mut Cx<'_, M>) {
        if self.leading.is_none() {
            return;
        }
        match ask {
            // The node of the client repeats the request.
            Ask::Change { .. } if self.has_too_few_voters() => {}
            Ask::Change { request, entry } => self.propose(asker, request, entry, cx),
            Ask::Query(query) | Ask::ReadLocal(query) => self.start_read(asker, query, cx),
            Ask::Members(change) => self.change_members(asker, change, cx),
            Ask::Status => self.send_answer(asker, self.group_status(cx), cx),
            Ask::Transfer(to) => self.transfer_leadership(asker, to, cx),
        }
    }

    /// Appends a change to the log of this leader, in parts if it is long.
    pub(super) fn append_change(
        &mut self,
        request: Request,
        entry: M::Entry,
        cx: &mut Cx<'_, M>,
    ) -> Result<(), Refusal> {
        let (term, at, draw) = (self.term(), self.clock.time_at(cx.now), cx.dice.below(u64::MAX));
        let whole = Entry { term, at, payload: Payload::Change { request, draw, entry } };
        let size = whole.encoded_len();
        if size > M::CHANGE_MAX {
            return Err(Refusal::TooLarge);
        }
        // A log that is never sent or stored needs no parts.
        if size <= super::ENTRY_MAX || self.config.is_volatile {
            self.log.push_sized(whole.into(), size);
            return Ok(());
        }
        let Payload::Change { entry, .. } = whole.payload else { return Ok(()) };
        let mut rest = Bytes::from(postcard::to_vec(&entry).map_err(|_| Refusal::TooLarge)?);
        while rest.len() > PART_BYTES_MAX {
            let part = rest.split_to(PART_BYTES_MAX);
            self.log.push(Entry { term, at, payload: Payload::Part(part) }.into());
        }
        self.log.push(Entry { term, at, payload: Payload::LastPart { request, draw, rest } }.into());
        Ok(())
    }
}
