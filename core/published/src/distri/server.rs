//! A server: it takes requests from a queue, syncs with the other servers, and keeps the documents in memory.

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Input, InputOf, NodeId, Time};
use serde::Serialize;

use super::database::Database;
use super::messages::{Address, Body, Content, Message, Notice, PUBLIC, Reply, RequestFailure, Timer};
use super::parameters::{Config, Election, Parameters, Service};
use super::processor::Processor;
use super::transfer::{Next, Receiver, Reception, Sender};
use super::{Cx, Distri};

/// The maximum number of requests in a queue, and of exchanges in progress.
const QUEUE_MAX: usize = 1 << 16;
/// Lengths of the original's texts: a UUID, and the text around the documents in a reply and in a state.
const UUID_BYTES: u64 = 36;
const LIST_BYTES: u64 = 2;
const INFO_BYTES: u64 = 60;

/// The state of a server.
#[derive(Clone, Debug, Serialize)]
pub struct Server {
    #[serde(skip)]
    config: Arc<Config>,
    me: NodeId,
    database: Database,
    processor: Processor<ServerWork>,
    /// The number of datagrams in the buffer of the public socket.
    at_socket: u32,
    requests: VecDeque<ServerRequest>,
    /// The servers that have asked for this server's state.
    curious: VecDeque<(Address, Time)>,
    idle_workers: u32,
    /// Requests that workers took from the queue before they noticed that a sync is in progress.
    held: VecDeque<ServerRequest>,
    talks: OrderedMap<u32, Talk>,
    last_port: u32,
    /// Whether the server is sending its state to another one. It serves one at a time.
    is_telling: bool,
    sync: Option<Sync>,
    holds_off_until: Time,
    is_elected: bool,
    peers: OrderedMap<NodeId, Peer>,
    taken: i64,
    pub(super) completed: i64,
    /// The requests that have reached its queue, and those whose data has arrived, too.
    pub(super) received: u64,
    pub(super) accepted: u64,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct ServerRequest {
    service: Service,
    from: Address,
    at: Time,
}

/// A sync in progress.
#[derive(Clone, Debug, Serialize)]
struct Sync {
    port: u32,
    /// The server that is being asked.
    peer: NodeId,
    /// The servers that are still to be asked.
    rest: Vec<NodeId>,
}

/// The state that another server has reported about itself.
#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Peer {
    load: i64,
    version: u64,
}

/// Work for the processor, done in order.
#[derive(Clone, Debug, Serialize)]
enum ServerWork {
    Datagram(NodeId, Message),
    /// Write all documents as JSON, for the exchange at this port.
    Write(u32),
}

/// An exchange with a client or another server, on its own port.
#[derive(Clone, Debug, Serialize)]
enum Talk {
    /// A worker waits for a client's document.
    Document(Service, Address, Receiver),
    /// A client that reads may still send a filter.
    Filter(Address),
    /// The server sends a result to a client. The result of a read occupies no worker.
    Result(Service, Sender),
    /// Another server has asked for the state, which is being written.
    Curious(Address),
    /// The server sends its state to another server.
    Tell(Sender),
    /// The server receives the state of another server.
    Sync(Receiver),
}

impl Server {
    pub(super) fn new(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: Arc::clone(config),
            me,
            database: Database::default(),
            processor: Processor::new(),
            at_socket: 0,
            requests: VecDeque::new(),
            curious: VecDeque::new(),
            idle_workers: config.parameters.workers,
            held: VecDeque::new(),
            talks: OrderedMap::new(),
            last_port: PUBLIC,
            is_telling: false,
            sync: None,
            holds_off_until: Time::ZERO,
            is_elected: true,
            peers: config.servers().filter(|&node| node != me).map(|node| (node, Peer::default())).collect(),
            taken: 0,
            completed: 0,
            received: 0,
            accepted: 0,
        }
    }

    /// The documents.
    #[must_use]
    pub fn database(&self) -> &Database {
        &self.database
    }

    /// The number of requests that wait for a worker.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.requests.len()
    }

    pub(super) fn step(&mut self, input: InputOf<Distri>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { .. } => *self = Self::new(&self.config, self.me),
            Input::Message { from, message, .. } => self.arrive(from, message, cx),
            Input::Ran { .. } => match self.processor.pop(cx) {
                Some(ServerWork::Datagram(node, message)) => self.handle(node, message, cx),
                Some(ServerWork::Write(port)) => self.write(port, cx),
                None => {}
            },
            Input::Timer { timer: Timer::Port(port) } => self.wait_no_longer(port, cx),
            Input::Command { id, .. } => cx.reply_now(id, Reply::Failed(RequestFailure::NoClient)),
            _ => {}
        }
    }

    /// Queues a datagram. Only the public socket has a limited buffer, because no other port ever has many
    /// waiting.
    fn arrive(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        let is_public = message.to == PUBLIC;
        let Parameters { service, buffer, .. } = self.config.parameters;
        let has_room = !is_public || self.at_socket < buffer;
        let takes = match &message.body {
            Body::Final { content: Content::Info { documents, .. }, .. } => {
                service + self.json_takes(documents.len())
            }
            _ => service,
        };
        if has_room && self.processor.push(ServerWork::Datagram(from, message), takes, cx) {
            self.at_socket += u32::from(is_public);
        } else {
            cx.notify(Notice::Overflowed);
        }
    }

    /// The CPU time to write or read this number of documents.
    fn json_takes(&self, documents: usize) -> Duration {
        let nanos = self.config.parameters.per_document.as_nanos();
        Duration::from_nanos(nanos.saturating_mul(documents as u64))
    }

    fn handle(&mut self, node: NodeId, Message { from, to, body }: Message, cx: &mut Cx<'_>) {
        let from = Address { node, port: from };
        if to != PUBLIC {
            return self.hear(to, from, body, cx);
        }
        self.at_socket = self.at_socket.saturating_sub(1);
        match body {
            Body::Request(service) if self.requests.len() < QUEUE_MAX => {
                self.received += 1;
                self.requests.push_back(ServerRequest { service, from, at: cx.now });
                self.work(cx);
            }
            Body::UpdateInfo if self.curious.len() < QUEUE_MAX => {
                self.curious.push_back((from, cx.now));
                self.tell(cx);
            }
            _ => {}
        }
    }

    /// Gives requests to idle workers.
    fn work(&mut self, cx: &mut Cx<'_>) {
        while self.idle_workers > 0 {
            let Parameters { newest_first, timeout, sync_blocks, .. } = self.config.parameters;
            let next = if newest_first { self.requests.pop_back() } else { self.requests.pop_front() };
            let Some(request) = next else { return };
            if cx.now.since(request.at) > timeout {
                cx.notify(Notice::Expired);
                continue;
            }
            self.taken += 1;
            if sync_blocks && self.sync.is_some() {
                self.idle_workers -= 1;
                self.held.push_back(request);
            } else {
                self.serve(request, cx);
            }
        }
    }

    /// Answers OK if this server is elected, and then starts a sync if one is due. A read occupies no worker,
    /// and an update starts no sync.
    fn serve(&mut self, ServerRequest { service, from, .. }: ServerRequest, cx: &mut Cx<'_>) {
        let Parameters { timeout, filter_wait, .. } = self.config.parameters;
        if self.is_elected && self.talks.len() < QUEUE_MAX {
            let is_read = service == Service::Read;
            let talk =
                if is_read { Talk::Filter(from) } else { Talk::Document(service, from, Receiver::default()) };
            self.idle_workers -= u32::from(!is_read && service != Service::Encrypt);
            let port = self.open(talk);
            send(port, from, Body::Ok, cx);
            cx.set(Timer::Port(port), if is_read { filter_wait } else { timeout });
        }
        if service == Service::Encrypt && cx.now < self.holds_off_until {
            return;
        }
        if service != Service::Update {
            self.elect(cx);
        }
    }

    fn open(&mut self, talk: Talk) -> u32 {
        self.last_port = self.last_port.wrapping_add(1).max(PUBLIC + 1);
        self.talks.insert(self.last_port, talk);
        self.last_port
    }

    fn hear(&mut self, port: u32, from: Address, body: Body, cx: &mut Cx<'_>) {
        let config = Arc::clone(&self.config);
        let parameters = &config.parameters;
        match self.talks.get_mut(&port) {
            Some(Talk::Document(_, client, _)) if body == Body::Declined && *client == from => {
                self.close(port, cx);
            }
            Some(Talk::Filter(client)) if body == Body::Declined && *client == from => self.close(port, cx),
            Some(Talk::Document(service, client, receiving)) if parameters.any_sender || *client == from => {
                cx.set(Timer::Port(port), parameters.timeout);
                let (service, client) = (*service, *client);
                if let Some(content) = receive(receiving, port, from, body, cx) {
                    match content {
                        Content::Document { id, revision } if client == from => {
                            let result = self.save(service, id, revision, cx);
                            self.accepted += 1;
                            let bytes =
                                if service == Service::Encrypt { parameters.encrypted.0 } else { UUID_BYTES };
                            self.answer(port, service, client, bytes, result, cx);
                        }
                        // Another client's document, or content that no client sends: continues waiting.
                        _ => *receiving = Receiver::default(),
                    }
                }
            }
            Some(Talk::Result(_, sending)) if body == Body::Declined && sending.to() == from => {
                self.close(port, cx);
            }
            Some(Talk::Result(_, sending) | Talk::Tell(sending)) => {
                let (to, next) = (sending.to(), sending.hear(from, &body, parameters));
                self.send_on(port, to, next, cx);
            }
            Some(Talk::Sync(receiving)) => {
                let is_asked = self.sync.as_ref().is_some_and(|sync| sync.peer == from.node);
                if is_asked || parameters.any_sender {
                    cx.set(Timer::Port(port), parameters.timeout);
                    if let Some(content) = receive(receiving, port, from, body, cx) {
                        self.learn(&content, cx);
                    }
                }
            }
            Some(Talk::Document(..) | Talk::Filter(_) | Talk::Curious(_)) | None => {}
        }
    }

    fn wait_no_longer(&mut self, port: u32, cx: &mut Cx<'_>) {
        let config = Arc::clone(&self.config);
        match self.talks.get_mut(&port) {
            Some(Talk::Document(..)) => {
                cx.notify(Notice::WaitedInVain);
                self.close(port, cx);
            }
            Some(Talk::Filter(_)) => self.order(port, cx),
            Some(Talk::Result(_, sending) | Talk::Tell(sending)) => {
                let (to, next) = (sending.to(), sending.attempt(&config.parameters));
                self.send_on(port, to, next, cx);
            }
            Some(Talk::Sync(_)) => self.ask_next(cx),
            Some(Talk::Curious(_)) | None => {}
        }
    }

    /// Starts to write all documents for an exchange.
    fn order(&mut self, port: u32, cx: &mut Cx<'_>) {
        let takes = self.json_takes(self.database.len());
        if !self.processor.push(ServerWork::Write(port), takes, cx) {
            self.close(port, cx);
        }
    }

    /// Sends the documents that the processor has written.
    fn write(&mut self, port: u32, cx: &mut Cx<'_>) {
        let bytes = self.database.len() as u64 * self.config.parameters.document.0;
        match self.talks.get(&port) {
            Some(&Talk::Filter(client)) => {
                let documents = self.database.len() as u32;
                let content = Content::Collection { documents };
                self.answer(port, Service::Read, client, LIST_BYTES + bytes, content, cx);
            }
            Some(&Talk::Curious(to)) => {
                let (load, version) = (self.load(), self.database.version());
                let content = Content::Info { load, version, documents: self.database.snapshot() };
                let mut sending = Sender::new(to, INFO_BYTES + bytes, content);
                let next = sending.attempt(&self.config.parameters);
                self.talks.insert(port, Talk::Tell(sending));
                self.send_on(port, to, next, cx);
            }
            _ => {}
        }
    }

    /// Saves a document. A new document gets an id; an update without an id is refused.
    fn save(&mut self, service: Service, id: Option<u64>, revision: u32, cx: &mut Cx<'_>) -> Content {
        let id = match (id, service) {
            (_, Service::Encrypt) => return Content::Image,
            (Some(id), _) => id,
            (None, Service::AddDoc) => cx.dice.below(u64::MAX),
            (None, Service::Read | Service::Update) => return Content::Nameless,
        };
        self.database.save(id, revision);
        Content::Saved { id }
    }

    fn answer(
        &mut self,
        port: u32,
        service: Service,
        client: Address,
        bytes: u64,
        content: Content,
        cx: &mut Cx<'_>,
    ) {
        let mut sending = Sender::new(client, bytes, content);
        let next = sending.attempt(&self.config.parameters);
        self.talks.insert(port, Talk::Result(service, sending));
        self.send_on(port, client, next, cx);
    }

    fn send_on(&mut self, port: u32, to: Address, next: Next, cx: &mut Cx<'_>) {
        match next {
            Next::Wait => {}
            Next::Send(body) => {
                send(port, to, body, cx);
                cx.set(Timer::Port(port), self.config.parameters.timeout);
            }
            Next::End(body) => {
                send(port, to, body, cx);
                self.completed += i64::from(matches!(self.talks.get(&port), Some(Talk::Result(..))));
                self.close(port, cx);
            }
            Next::GiveUp => self.close(port, cx),
        }
    }

    /// Ends an exchange, and starts the next task for the worker or sender that it occupied.
    fn close(&mut self, port: u32, cx: &mut Cx<'_>) {
        cx.cancel(Timer::Port(port));
        match self.talks.remove(&port) {
            Some(
                Talk::Document(Service::AddDoc | Service::Update, ..)
                | Talk::Result(Service::AddDoc | Service::Update, _),
            ) => {
                self.idle_workers += 1;
                self.work(cx);
            }
            Some(Talk::Curious(_) | Talk::Tell(_)) => {
                self.is_telling = false;
                self.tell(cx);
            }
            _ => {}
        }
    }

    /// Sends the state to the next server that asked for it.
    fn tell(&mut self, cx: &mut Cx<'_>) {
        let Parameters { newest_first, timeout, .. } = self.config.parameters;
        while !self.is_telling {
            let next = if newest_first { self.curious.pop_back() } else { self.curious.pop_front() };
            let Some((to, at)) = next else { return };
            if cx.now.since(at) > timeout {
                cx.notify(Notice::Expired);
                continue;
            }
            self.is_telling = true;
            let port = self.open(Talk::Curious(to));
            self.order(port, cx);
        }
    }

    fn load(&self) -> i64 {
        self.completed - self.taken
    }

    /// Syncs with all other servers, and decides whether this server is elected; skipped within `hold_off` of
    /// the last sync. A server without changes syncs on each request, except the very first.
    fn elect(&mut self, cx: &mut Cx<'_>) {
        let holds_off = cx.now < self.holds_off_until && self.database.version() > 0;
        if self.sync.is_some() || holds_off {
            return;
        }
        if self.taken <= 1 || self.peers.is_empty() {
            return self.finish_election(cx);
        }
        let rest = self.peers.keys().rev().copied().collect();
        let port = self.open(Talk::Sync(Receiver::default()));
        self.sync = Some(Sync { port, peer: self.me, rest });
        self.ask_next(cx);
    }

    fn finish_election(&mut self, cx: &Cx<'_>) {
        self.is_elected = self.wins();
        self.holds_off_until = cx.now + self.config.parameters.hold_off;
    }

    fn ask_next(&mut self, cx: &mut Cx<'_>) {
        let Some(sync) = &mut self.sync else { return };
        let port = sync.port;
        match sync.rest.pop() {
            Some(peer) => {
                sync.peer = peer;
                self.talks.insert(port, Talk::Sync(Receiver::default()));
                send(port, Address { node: peer, port: PUBLIC }, Body::UpdateInfo, cx);
                cx.set(Timer::Port(port), self.config.parameters.timeout);
            }
            None => {
                self.sync = None;
                self.close(port, cx);
                self.finish_election(cx);
                while self.sync.is_none()
                    && let Some(request) = self.held.pop_front()
                {
                    self.idle_workers += 1;
                    self.serve(request, cx);
                }
                self.work(cx);
            }
        }
    }

    fn wins(&self) -> bool {
        let mut peers = self.peers.iter();
        match self.config.parameters.election {
            Election::Everyone => true,
            Election::Version => peers.all(|(_, peer)| peer.version <= self.database.version()),
            Election::Load => peers.all(|(&id, peer)| (self.load(), self.me) < (peer.load, id)),
        }
    }

    /// Handles the state of another server.
    fn learn(&mut self, content: &Content, cx: &mut Cx<'_>) {
        if let (Content::Info { load, version, documents }, Some(sync)) = (content, &self.sync) {
            self.peers.insert(sync.peer, Peer { load: *load, version: *version });
            if let Some(overwritten) = self.database.sync(*version, documents, &self.config.parameters) {
                cx.notify(Notice::Synced { overwritten });
            }
        }
        self.ask_next(cx);
    }
}

/// Handles a packet and acknowledges it. Returns the content of the transfer if this was the last packet.
fn receive(
    receiving: &mut Receiver,
    port: u32,
    from: Address,
    body: Body,
    cx: &mut Cx<'_>,
) -> Option<Content> {
    let (sequence, content) = match receiving.hear(body) {
        Reception::Nothing => return None,
        Reception::Piece(sequence) => (sequence, None),
        Reception::Whole(sequence, content) => (sequence, Some(content)),
    };
    send(port, from, Body::Ack { sequence }, cx);
    content
}

fn send(from: u32, to: Address, body: Body, cx: &mut Cx<'_>) {
    cx.send_now(to.node, Message { from, to: to.port, body });
}
