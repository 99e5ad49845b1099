//! A node of the cache: its lease, its purges, and the requests between edges.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, CommandId, Duration, Input, InputOf, Never, NodeId, Occasion, Protocol, Time};
use seedbed_core_log::mesh::{Arrival, HEARTBEAT, Mesh};
use seedbed_core_log::{
    self as replication, Embedded, EmbedsLog, Group, MessageOf, Outcome, Refusal, Stepped,
};
use serde::Serialize;

use super::model::Model;
use super::{
    Answer, Command, Config, Cx, Entry, Flaw, Header, History, Message, News, Notice, Purges, Query, Reply,
    Status, Ticket, Timer,
};

/// The requests of other edges that wait for this one.
const REQUESTS_MAX: usize = 65_536;
/// A purge waits for a lease, and for a further 1/N of it. chrony corrects a clock at up to 8.33 %. If it slows down
/// the holder of the lease and speeds up the node that waits, the lease seems 18.2 % longer.
const LEASE_MARGIN_PARTS: u64 = 5;

/// A node of the cache.
#[derive(Clone, Debug, Serialize)]
pub struct Cache {
    #[serde(skip)]
    pub(super) config: Arc<Config>,
    pub(super) log: Embedded<Purges, Waiter>,
    pub(super) mesh: Mesh<Status, Header>,
    pub(super) status: Status,
    history: Arc<History>,
    /// When the node got this history. It matters only if the log loses purges, so digests leave it out.
    #[serde(skip)]
    history_since: Time,
    pub(super) lease_end: Time,
    /// The committed purges whose clients wait.
    purging: OrderedMap<CommandId, Purging>,
    /// The open requests to other edges, by their numbers.
    forwarded: OrderedMap<u64, Forwarded>,
    /// The requests of other edges, until this node's edge polls.
    requests: Vec<(Ticket, Blob)>,
    poll: Option<Poll>,
    /// Whether something has changed since the edge last got news.
    has_news: bool,
    pub(super) model: Model,
}

/// A purge that is committed, but not complete.
#[derive(Clone, Debug, Serialize)]
struct Purging {
    /// The version of the history with this purge.
    version: u64,
    /// The nodes that may still serve what it covers.
    awaited: Vec<Awaited>,
}

#[derive(Clone, Debug, Serialize)]
struct Awaited {
    node: NodeId,
    /// By then, a lease from before the purge has ended.
    until: Time,
}

/// A request to another edge.
#[derive(Clone, Debug, Serialize)]
struct Forwarded {
    /// The command that waits for the response, unless the model has asked.
    command: Option<CommandId>,
    edge: NodeId,
    deadline: Time,
}

/// The edge waits for news.
#[derive(Clone, Debug, Serialize)]
struct Poll {
    command: CommandId,
    since: Time,
}

/// Who waits for an outcome of the log.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) enum Waiter {
    Client(CommandId),
    /// With the time at which the node asked.
    Lease(Time),
}

impl EmbedsLog for Cache {
    type Machine = Purges;

    fn embedded_log(&self) -> Option<&Embedded<Purges, impl Sized>> {
        Some(&self.log)
    }

    fn wrap_message(message: MessageOf<Purges>) -> Message {
        Message::Log(Box::new(message))
    }

    fn wrap_timer(timer: replication::Timer) -> Timer {
        Timer::Log(timer)
    }

    fn wrap_record(record: replication::Record<Entry>) -> Self::Record {
        record
    }

    fn wrap_notice(notice: replication::Notice) -> Notice {
        Notice::Log(notice)
    }

    fn log_message(message: &Message) -> Option<&MessageOf<Purges>> {
        if let Message::Log(message) = message { Some(message) } else { None }
    }

    fn log_notice(notice: &Notice) -> Option<&replication::Notice> {
        if let Notice::Log(notice) = notice { Some(notice) } else { None }
    }
}

/// The version whose log is [revised](seedbed_core_log::Config::revised_in). Entries and checkpoints are as before.
pub(crate) const LOG_REVISED_IN: u16 = 2;

impl Protocol for Cache {
    const VERSION: u16 = LOG_REVISED_IN;
    const OLDEST: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = replication::Record<Entry>;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: Arc::clone(config),
            log: Embedded::boot(&config.log, me),
            mesh: Mesh::new(config.nodes),
            status: Status::default(),
            history: Arc::default(),
            history_since: Time::ZERO,
            lease_end: Time::ZERO,
            purging: OrderedMap::new(),
            forwarded: OrderedMap::new(),
            requests: Vec::new(),
            poll: None,
            has_news: false,
            model: Model::new(config),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        self.model.store.advance_to(cx.now);
        match input {
            Input::Start { log } => {
                if self.is_model() {
                    // Only now are there dice for the policy.
                    self.model.store = self.config.store(&cx.dice);
                }
                self.mesh.start(cx);
                self.step_log(Input::Start { log }, cx);
                cx.set(Timer::Heartbeat, Duration::from_millis(10));
            }
            Input::Command { id, command } => self.command(id, command, cx),
            Input::Message { from, message, blob } => self.receive(from, message, blob, cx),
            Input::Timer { timer: Timer::Log(timer) } => self.step_log(Input::Timer { timer }, cx),
            Input::Timer { timer: Timer::Heartbeat } => self.tend(cx),
            Input::Timer { timer: Timer::Origin(number) } => self.on_origin(number, cx),
            Input::Members(members) => {
                self.mesh.set_members(&members);
                self.step_log(Input::Members(members), cx);
            }
            Input::Link { peer, up: false } => {
                self.mesh.lose(peer);
                self.give_up(&[peer], cx);
            }
            Input::Link { .. } => self.mesh.tell(&self.status, cx),
            Input::Full { record } => self.step_log(Input::Full { record }, cx),
            Input::Blob(_) | Input::Ran { .. } => {}
        }
        if self.log.halted().is_some() {
            self.withdraw(cx);
        }
        self.end_purges(cx);
        self.answer_poll(cx);
    }

    fn role(&self) -> &'static str {
        self.log.role()
    }

    fn is_lazy(record: &Self::Record) -> bool {
        record.is_note()
    }

    fn start_record(occasion: Occasion) -> Option<Self::Record> {
        replication::Record::of_occasion(occasion)
    }
}

impl Cache {
    fn is_model(&self) -> bool {
        self.config.parameters.origin.is_empty()
    }

    pub(super) fn owners(&self, me: NodeId) -> Vec<NodeId> {
        self.mesh.live().filter(|(_, status)| status.leased).map(|(node, _)| node).chain([me]).collect()
    }

    fn command(&mut self, id: CommandId, command: Command, cx: &mut Cx<'_>) {
        match command {
            Command::Log(command) => self.ask(Waiter::Client(id), command, cx),
            Command::Purge(purge) => self.ask(
                Waiter::Client(id),
                replication::Command::Change { entry: Entry::Purge(purge), key: None },
                cx,
            ),
            Command::Status => {
                let all = self.mesh.live().chain([(cx.me, &self.status)]);
                cx.reply_now(id, Reply::Status(all.map(|(node, status)| (node, status.clone())).collect()));
            }
            Command::Poll(status) => {
                self.poll = Some(Poll { command: id, since: cx.now });
                self.set_status(status, cx);
            }
            Command::Forward(to, request) => {
                let number = self.mesh.next_number();
                self.forward(Some(id), number, to, request, cx);
            }
            Command::Respond((to, number), response) => {
                if !self.mesh.send(to, Header::Response(number), response, cx) {
                    // The other edge then asks the origin.
                    self.mesh.send(to, Header::Response(number), Blob::new([]), cx);
                }
                cx.reply_now(id, Reply::Done);
            }
            Command::Get(path) => self.on_get(id, path, cx),
        }
    }

    /// Gives the edge its news, if there are any and it waits for them.
    fn answer_poll(&mut self, cx: &mut Cx<'_>) {
        if self.has_news
            && let Some(poll) = self.poll.take()
        {
            self.has_news = false;
            let news = News {
                history: Arc::clone(&self.history),
                lease: self.lease_end.since(poll.since),
                owners: self.owners(cx.me),
                requests: std::mem::take(&mut self.requests),
            };
            cx.reply_now(poll.command, Reply::News(news));
        }
    }

    /// Other nodes hear of a confirmed purge or a changed lease at once, and of the counts with the next heartbeat.
    fn set_status(&mut self, status: Status, cx: &mut Cx<'_>) {
        if (status.purges, status.leased) != (self.status.purges, self.status.leased) {
            self.mesh.tell(&status, cx);
        }
        self.status = status;
    }

    fn receive(&mut self, from: NodeId, message: Message, blob: Option<Blob>, cx: &mut Cx<'_>) {
        let packet = match message {
            Message::Log(message) => {
                return self.step_log(Input::Message { from, message: *message, blob }, cx);
            }
            Message::Renew => return self.renew(cx),
            Message::Mesh(packet) => *packet,
        };
        let is_owner = |node: &mut Self| node.mesh.status_mut(from).is_some_and(|status| status.leased);
        let was_owner = is_owner(self);
        match self.mesh.receive(from, packet, blob, cx) {
            Some(Arrival::Blob(Header::Request(number), request)) if self.is_model() => {
                self.on_request((from, number), &request, cx)
            }
            Some(Arrival::Blob(Header::Request(number), request)) => {
                self.requests.truncate(REQUESTS_MAX);
                self.requests.push(((from, number), request));
                self.has_news = true;
            }
            Some(Arrival::Blob(Header::Response(number), response)) => {
                self.end_forward(number, Some(response), cx)
            }
            Some(Arrival::Restart) => self.give_up(&[from], cx),
            None => self.has_news |= was_owner != is_owner(self),
        }
    }

    pub(super) fn forward(
        &mut self,
        command: Option<CommandId>,
        number: u64,
        to: NodeId,
        request: Blob,
        cx: &mut Cx<'_>,
    ) {
        // The other edge may itself wait for the origin until its timeout.
        let deadline = cx.now + self.config.parameters.timeout + HEARTBEAT * 2;
        self.forwarded.insert(number, Forwarded { command, edge: to, deadline });
        if self.mesh.status_mut(to).is_none() || !self.mesh.send(to, Header::Request(number), request, cx) {
            self.end_forward(number, None, cx);
        }
    }

    fn end_forward(&mut self, number: u64, response: Option<Blob>, cx: &mut Cx<'_>) {
        let Some(forwarded) = self.forwarded.remove(&number) else { return };
        match forwarded.command {
            Some(id) => cx.reply_now(id, Reply::Response(response)),
            None => self.on_response(number, response.as_ref(), cx),
        }
    }

    /// Ends the requests to these nodes, and those that are late.
    fn give_up(&mut self, lost: &[NodeId], cx: &mut Cx<'_>) {
        self.has_news = true;
        let ended = self
            .forwarded
            .iter()
            .filter(|(_, request)| lost.contains(&request.edge) || request.deadline <= cx.now);
        for number in ended.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.end_forward(number, None, cx);
        }
    }

    fn tend(&mut self, cx: &mut Cx<'_>) {
        cx.set(Timer::Heartbeat, HEARTBEAT);
        self.status.leased &= cx.now < self.lease_end;
        let lost = self.mesh.beat(&self.status, cx);
        self.give_up(&lost, cx);
        self.renew(cx);
    }

    fn renew(&mut self, cx: &mut Cx<'_>) {
        let query = Query { node: cx.me, version: self.history.version, lease: self.config.parameters.lease };
        self.ask(Waiter::Lease(cx.now), replication::Command::Query(query), cx);
    }

    fn on_lease(&mut self, asked: Time, answer: Answer, cx: &mut Cx<'_>) {
        let length = self.config.parameters.lease;
        match answer {
            Answer::Lease(history) => {
                // Answers may overtake each other. But if the node asked after it got its own history, an earlier one means
                // that old copies have replaced the voters' disks. The store then empties itself, and follows the new purges.
                let counts = |history: &Arc<History>| {
                    history.version > self.history.version || asked > self.history_since
                };
                if let Some(history) = history.filter(counts) {
                    self.history = history;
                    self.history_since = cx.now;
                }
                // The lease counts from the question, because a purge may have been committed right after it.
                self.lease_end = self.lease_end.max(asked + length);
                self.has_news = true;
            }
            Answer::Unknown => {
                // If the voters have lost their log, its versions begin again. Other answers on their way are for the old one.
                self.log.retain_waiters(|waiter| matches!(waiter, Waiter::Client(_)));
                self.history = Arc::default();
                self.lease_end = Time::ZERO;
                self.has_news = true;
                self.ask(
                    Waiter::Lease(asked),
                    replication::Command::Change { entry: Entry::Join(cx.me, length), key: None },
                    cx,
                );
            }
            Answer::Joined | Answer::Purged(..) => self.renew(cx),
        }
        if self.is_model() {
            self.model.store.purge(&self.history);
            self.set_status(
                Status { purges: self.history.version, leased: cx.now < self.lease_end, ..Status::default() },
                cx,
            );
        }
    }

    /// The log has halted, so this node cannot tell which purges count. It gives up its lease, and all requests go to the origin.
    fn withdraw(&mut self, cx: &mut Cx<'_>) {
        self.has_news |= self.lease_end != Time::ZERO;
        self.lease_end = Time::ZERO;
        if self.status.leased {
            self.set_status(Status { leased: false, ..self.status.clone() }, cx);
        }
        // The other nodes may follow a log that lacks these purges.
        for (id, _) in std::mem::take(&mut self.purging) {
            cx.reply_now(id, Reply::Log(Outcome::Refused(Refusal::Unknown)));
        }
    }

    /// Answers the purges that wait for no node any more.
    fn end_purges(&mut self, cx: &mut Cx<'_>) {
        self.purging.retain(|id, Purging { version, awaited }| {
            awaited.retain(|&Awaited { node, until }| {
                let status = if node == cx.me { Some(&mut self.status) } else { self.mesh.status_mut(node) };
                let has_confirmed = status.is_some_and(|status| status.purges >= *version);
                cx.now < until && !has_confirmed
            });
            if awaited.is_empty() {
                cx.reply_now(*id, Reply::Done);
            }
            !awaited.is_empty()
        });
    }

    fn ask(&mut self, waiter: Waiter, command: replication::Command<Entry, Query>, cx: &mut Cx<'_>) {
        let stepped = self.log.ask(self.mesh.next_number(), waiter, command, cx);
        self.on_log(stepped, cx);
    }

    fn step_log(&mut self, input: InputOf<Group<Purges>>, cx: &mut Cx<'_>) {
        let stepped = self.log.step(input, cx);
        self.on_log(stepped, cx);
    }

    fn on_log(&mut self, stepped: Stepped<Purges, Waiter>, cx: &mut Cx<'_>) {
        // A node that must join first drops the answers to its earlier requests for a lease: see `on_lease`.
        let mut must_join = false;
        for (waiter, outcome) in stepped.answers {
            match (waiter, outcome) {
                (Waiter::Lease(asked), Outcome::Done { answer, .. }) if !must_join => {
                    must_join = answer == Answer::Unknown;
                    self.on_lease(asked, answer, cx);
                }
                (Waiter::Lease(_), _) => {}
                (Waiter::Client(id), Outcome::Done { answer: Answer::Purged(version, edges), .. }) => {
                    self.await_edges(id, version, &edges, cx);
                }
                (Waiter::Client(id), outcome) => cx.reply_now(id, Reply::Log(outcome)),
            }
        }
    }

    /// A purge is committed. It ends when each of these nodes has confirmed it, or has no lease any more.
    fn await_edges(&mut self, id: CommandId, version: u64, edges: &[(NodeId, Duration)], cx: &mut Cx<'_>) {
        let mut awaited = Vec::new();
        for &(node, lease) in edges {
            cx.send_now(node, Message::Renew);
            let wait = match self.config.parameters.flaw {
                Flaw::NoWait => HEARTBEAT,
                _ => lease + Duration::from_nanos(lease.as_nanos() / LEASE_MARGIN_PARTS),
            };
            awaited.push(Awaited { node, until: cx.now + wait });
        }
        self.purging.insert(id, Purging { version, awaited });
    }
}
