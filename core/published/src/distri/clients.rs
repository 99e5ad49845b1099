//! The node on which all clients run. A client sends its request to every server, and the first one to answer
//! serves it.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, Duration, Input, InputOf, NodeId};
use serde::Serialize;

use super::messages::{
    Address, Body, Command, Content, Message, Notice, PUBLIC, Reply, RequestFailure, Timer,
};
use super::parameters::{Config, Parameters, Service};
use super::processor::Processor;
use super::transfer::{Next, Receiver, Reception, Sender};
use super::{Cx, Distri};

/// The maximum number of clients, and of requests in progress.
pub const CLIENTS_MAX: usize = 1 << 20;

/// The state of all clients.
#[derive(Clone, Debug, Serialize)]
pub struct Clients {
    #[serde(skip)]
    config: Arc<Config>,
    processor: Processor<ClientWork>,
    clients: OrderedMap<u32, Client>,
    /// The requests in progress, by the port that each got.
    requests: OrderedMap<u32, ClientRequest>,
    last_port: u32,
}

/// Work for the processor, done in order.
#[derive(Clone, Debug, Serialize)]
enum ClientWork {
    /// Send the request of this port to a server.
    Ask(u32, NodeId),
    Datagram(NodeId, Message),
}

#[derive(Clone, Debug, Default, Serialize)]
struct Client {
    /// The id of its document, once a server has returned it.
    document: Option<u64>,
    /// How often the client has sent its document.
    revision: u32,
}

#[derive(Clone, Debug, Serialize)]
struct ClientRequest {
    id: CommandId,
    client: u32,
    service: Service,
    phase: Phase,
}

#[derive(Clone, Debug, Serialize)]
enum Phase {
    /// Waits for the first OK of a server.
    Asked,
    /// Sends the document.
    Giving(Sender),
    /// Receives the result.
    Getting(Address, Receiver),
}

impl Clients {
    pub(super) fn new(config: &Arc<Config>) -> Self {
        Self {
            config: Arc::clone(config),
            processor: Processor::new(),
            clients: OrderedMap::new(),
            requests: OrderedMap::new(),
            last_port: PUBLIC,
        }
    }

    /// The number of clients that have sent a request so far.
    #[must_use]
    pub fn count(&self) -> usize {
        self.clients.len()
    }

    /// The number of requests in progress.
    #[must_use]
    pub fn requests(&self) -> usize {
        self.requests.len()
    }

    pub(super) fn step(&mut self, input: InputOf<Distri>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { .. } => *self = Self::new(&self.config),
            Input::Command { id, command } => self.take(id, command, cx),
            Input::Message { from, message, .. } => {
                let Parameters { service, thrashing, .. } = self.config.parameters;
                let extra = thrashing.map_or(0, |at| {
                    (service * (self.requests.len() as u64).pow(2)).as_nanos() / u64::from(at).pow(2)
                });
                let takes = service + Duration::from_nanos(extra);
                self.processor.push(ClientWork::Datagram(from, message), takes, cx);
            }
            Input::Ran { .. } => match self.processor.pop(cx) {
                Some(ClientWork::Ask(port, server)) => self.ask(port, server, cx),
                Some(ClientWork::Datagram(node, message)) => {
                    self.hear(message.to, Address { node, port: message.from }, message.body, cx);
                }
                None => {}
            },
            Input::Timer { timer: Timer::Port(port) } => self.wait_no_longer(port, cx),
            _ => {}
        }
    }

    /// Starts a request of a client, and sends it to one server after the other.
    fn take(&mut self, id: CommandId, Command { client, service }: Command, cx: &mut Cx<'_>) {
        if self.clients.len().max(self.requests.len()) >= CLIENTS_MAX {
            return cx.reply_now(id, Reply::Failed(RequestFailure::NoClient));
        }
        let state = self.clients.entry(client).or_default();
        state.revision =
            state.revision.saturating_add(u32::from(matches!(service, Service::AddDoc | Service::Update)));
        self.last_port = self.last_port.wrapping_add(1).max(PUBLIC + 1);
        let port = self.last_port;
        self.requests.insert(port, ClientRequest { id, client, service, phase: Phase::Asked });
        cx.set(Timer::Port(port), self.config.parameters.timeout);
        let takes = self.config.parameters.service;
        for server in self.config.servers() {
            self.processor.push(ClientWork::Ask(port, server), takes, cx);
        }
    }

    fn ask(&mut self, port: u32, node: NodeId, cx: &mut Cx<'_>) {
        if let Some(request) = self.requests.get(&port) {
            send(port, Address { node, port: PUBLIC }, Body::Request(request.service), cx);
            cx.set(Timer::Port(port), self.config.parameters.timeout);
        }
    }

    fn hear(&mut self, port: u32, from: Address, body: Body, cx: &mut Cx<'_>) {
        let config = Arc::clone(&self.config);
        let parameters = &config.parameters;
        let Some(request) = self.requests.get_mut(&port) else {
            if body == Body::Ok && !parameters.losers_wait {
                send(port, from, Body::Declined, cx);
            }
            return;
        };
        match &mut request.phase {
            Phase::Asked if body != Body::Ok => self.fail(port, RequestFailure::NoAnswer, cx),
            Phase::Asked if request.service == Service::Read => {
                request.phase = Phase::Getting(from, Receiver::default());
                cx.set(Timer::Port(port), parameters.timeout);
            }
            Phase::Asked => {
                let Some(client) = self.clients.get(&request.client) else { return };
                let bytes =
                    if request.service == Service::Encrypt { parameters.image } else { parameters.document };
                let mut sending = Sender::new(from, bytes.0, client.document(request.service, parameters));
                let next = sending.attempt(parameters);
                request.phase = Phase::Giving(sending);
                self.give(port, from, next, cx);
            }
            Phase::Giving(sending) => {
                let server = sending.to();
                if body == Body::Ok && !parameters.losers_wait {
                    send(port, from, Body::Declined, cx);
                }
                let next = sending.hear(from, &body, parameters);
                self.give(port, server, next, cx);
            }
            Phase::Getting(..) if body == Body::Ok && !parameters.losers_wait => {
                send(port, from, Body::Declined, cx);
            }
            Phase::Getting(server, receiving) if parameters.any_sender || *server == from => {
                cx.set(Timer::Port(port), parameters.timeout);
                let server = *server;
                match receiving.hear(body) {
                    Reception::Nothing => {}
                    Reception::Piece(sequence) => send(port, from, Body::Ack { sequence }, cx),
                    Reception::Whole(sequence, content) => {
                        send(port, from, Body::Ack { sequence }, cx);
                        match from == server {
                            true => self.got(port, &content, cx),
                            false => self.fail(port, RequestFailure::WrongSender, cx),
                        }
                    }
                }
            }
            Phase::Getting(..) => {}
        }
    }

    /// Continues to send the document of a request.
    fn give(&mut self, port: u32, server: Address, next: Next, cx: &mut Cx<'_>) {
        let timeout = self.config.parameters.timeout;
        match next {
            Next::Wait => {}
            Next::Send(body) => {
                send(port, server, body, cx);
                cx.set(Timer::Port(port), timeout);
            }
            Next::End(body) => {
                send(port, server, body, cx);
                cx.set(Timer::Port(port), timeout);
                if let Some(request) = self.requests.get_mut(&port) {
                    request.phase = Phase::Getting(server, Receiver::default());
                }
            }
            Next::GiveUp => self.fail(port, RequestFailure::NotTaken, cx),
        }
    }

    fn wait_no_longer(&mut self, port: u32, cx: &mut Cx<'_>) {
        let config = Arc::clone(&self.config);
        match self.requests.get_mut(&port).map(|request| &mut request.phase) {
            Some(Phase::Asked) => self.fail(port, RequestFailure::NoAnswer, cx),
            Some(Phase::Giving(sending)) => {
                let (server, next) = (sending.to(), sending.attempt(&config.parameters));
                self.give(port, server, next, cx);
            }
            Some(Phase::Getting(..)) => self.fail(port, RequestFailure::NoResult, cx),
            None => {}
        }
    }

    fn got(&mut self, port: u32, content: &Content, cx: &mut Cx<'_>) {
        cx.cancel(Timer::Port(port));
        let Some(request) = self.requests.remove(&port) else { return };
        let reply = match (content, self.clients.get_mut(&request.client)) {
            (&Content::Saved { id }, Some(client)) => {
                client.document = Some(id);
                cx.notify(Notice::Acknowledged { id, revision: client.revision });
                Reply::Saved { id }
            }
            (&Content::Collection { documents }, _) => Reply::Collection { documents },
            (Content::Image, _) => Reply::Image,
            (Content::Nameless, _) if self.config.parameters.nameless_updates => Reply::Nameless,
            (Content::Nameless, _) => Reply::Failed(RequestFailure::Nameless),
            _ => Reply::Failed(RequestFailure::NoResult),
        };
        end(&request, reply, cx);
    }

    fn fail(&mut self, port: u32, failure: RequestFailure, cx: &mut Cx<'_>) {
        cx.cancel(Timer::Port(port));
        if let Some(request) = self.requests.remove(&port) {
            end(&request, Reply::Failed(failure), cx);
        }
    }
}

impl Client {
    /// The document that the client sends. It sends no id to add a document: the server chooses one.
    fn document(&self, service: Service, parameters: &Parameters) -> Content {
        let is_named = service == Service::Update && !parameters.nameless_updates;
        Content::Document { id: self.document.filter(|_| is_named), revision: self.revision }
    }
}

fn end(request: &ClientRequest, reply: Reply, cx: &mut Cx<'_>) {
    if let Reply::Failed(failure) = reply {
        cx.notify(Notice::Failed(failure));
    }
    cx.reply_now(request.id, reply);
}

fn send(from: u32, to: Address, body: Body, cx: &mut Cx<'_>) {
    cx.send_now(to.node, Message { from, to: to.port, body });
}
