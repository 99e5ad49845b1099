//! A published edge cache with a leader by the Bully algorithm, with its six flaws as switches.
//!
//! The last node runs the clients, the one before it is the origin, and all others are edges. The leader replicates each
//! image to all edges. [`cache`](seedbed_core_cache) does the same job without a leader in the path of the data.
//!
//! Deviations: a request to a node that is down times out, where the original's connection may be refused at once. The
//! original's cache has no bound; `capacity` and `policy` add one.

mod clients;
mod election;
mod images;
mod parameters;
mod subject;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use parameters::{Config, Parameters, Routing};
pub use subject::EdgesProbe;

use seedbed_contract::{CommandId, Input, InputOf, Never, NodeId, Protocol, Wire};
use seedbed_core_cache::Request;

type Cx<'a> = seedbed_contract::Context<'a, Edges>;

/// A node: an edge, the origin, or the clients.
#[derive(Clone, Debug, Serialize)]
pub struct Edges {
    #[serde(skip)]
    config: Arc<Config>,
    me: NodeId,
    election: election::Election,
    images: images::Images,
    clients: clients::Clients,
}

/// What a client gets.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Content {
    /// The image.
    Image,
    /// An error.
    Error,
    /// The text of an error, as if it were the image.
    ErrorAsImage,
}

/// Between nodes.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// A client asks an edge.
    Get(CommandId, Request),
    /// The edge answers.
    Got(CommandId, Content),
    /// An edge asks the origin, or pulls from the leader.
    Fetch(Request),
    /// The answer.
    Fetched(Request, Content),
    /// A follower tells the leader about its miss.
    Missed(Request),
    /// The leader tells a follower to pull.
    Replicate(Request),
    /// The election with this number asks a higher edge.
    Election(u32),
    /// The higher edge answers.
    Answer(u32),
    /// The sender leads, in this term.
    Coordinator(u64),
    /// A health check.
    Ping,
    /// Its answer.
    Pong,
}

/// The mean size of the published images.
const IMAGE: u64 = 3705;

impl Wire for Message {
    fn size(&self) -> u64 {
        if matches!(self, Self::Got(_, Content::Image) | Self::Fetched(_, Content::Image)) {
            IMAGE
        } else {
            16
        }
    }
}

/// Timers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// The first election is due.
    Start,
    /// Health checks are due.
    Ping,
    /// The clients stop waiting for the answers to them.
    Health,
    /// The election with this number continues.
    Election(u32),
    /// The clients begin to use the last edge.
    Grow,
}

/// Events.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// An edge has the image that a client wants.
    Hit,
    /// It lacks this one.
    Miss(u64),
    /// An election begins.
    Election,
    /// A losing candidate stops waiting, although no winner has announced itself.
    EarlyReturn,
}

impl Protocol for Edges {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Request;
    type Reply = Content;
    type Record = Never;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        let (election, clients) = Default::default();
        Self {
            config: Arc::clone(config),
            me,
            election,
            images: images::Images::new(&config.parameters),
            clients,
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        let config = &*self.config;
        match input {
            input if cx.me == config.clients() => self.clients.step(config, input, cx),
            Input::Command { id, .. } => cx.reply_now(id, Content::Error),
            Input::Message { from, message: Message::Fetch(request), .. } if cx.me == config.origin() => {
                let fails = config.parameters.origin_errors.happens(cx.dice.below(u64::MAX));
                cx.send_now(
                    from,
                    Message::Fetched(request, if fails { Content::Error } else { Content::Image }),
                );
            }
            _ if cx.me == config.origin() => {}
            input => {
                match input {
                    Input::Start { .. } => self.images.start(config, cx),
                    Input::Message { from, message, .. } => {
                        self.images.receive(config, self.election.leader, from, message, cx);
                    }
                    _ => {}
                }
                self.election.step(config, &input, cx);
            }
        }
    }

    fn role(&self) -> &'static str {
        match self.me {
            me if me == self.config.clients() => "clients",
            me if me == self.config.origin() => "origin",
            me if self.election.leader == Some(me) => "leader",
            _ => "follower",
        }
    }
}
