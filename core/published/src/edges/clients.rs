use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Duration, Input, InputOf, NodeId};
use serde::Serialize;

use super::{Config, Content, Cx, Edges, Message, Routing, Timer};

const CHECK_EVERY: Duration = Duration::from_secs(5);
const CHECK_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Clients {
    /// The edges in use.
    pub(super) edges: u32,
    turn: u32,
    awaited: OrderedSet<NodeId>,
    unhealthy: OrderedSet<NodeId>,
}

impl Clients {
    pub(super) fn step(&mut self, config: &Config, input: InputOf<Edges>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { .. } => {
                self.edges = config.edges - u32::from(config.parameters.grow_at.is_some());
                config.parameters.grow_at.into_iter().for_each(|at| cx.set(Timer::Grow, at));
                if config.parameters.routing == Routing::RoundRobin {
                    cx.set(Timer::Ping, CHECK_EVERY);
                }
            }
            Input::Command { id, command } => match self.choose(config.parameters.routing, command.key) {
                Some(edge) => cx.send_now(edge, Message::Get(id, command)),
                None => cx.reply_now(id, Content::Error),
            },
            Input::Message { message: Message::Got(id, content), .. } => cx.reply_now(id, content),
            Input::Message { from, message: Message::Pong, .. } => _ = self.awaited.remove(&from),
            Input::Timer { timer: Timer::Ping } => {
                self.awaited = config.others(cx.me).collect();
                self.awaited.iter().for_each(|edge| cx.send_now(*edge, Message::Ping));
                cx.set(Timer::Health, CHECK_TIMEOUT);
                cx.set(Timer::Ping, CHECK_EVERY);
            }
            Input::Timer { timer: Timer::Health } => self.unhealthy = std::mem::take(&mut self.awaited),
            Input::Timer { timer: Timer::Grow } => self.edges = config.edges,
            _ => {}
        }
    }

    fn choose(&mut self, routing: Routing, key: u64) -> Option<NodeId> {
        match routing {
            Routing::Modulo => Some(NodeId(key.checked_rem(self.edges.into())? as u32)),
            Routing::Rendezvous => seedbed_core_cache::owner(&key.to_le_bytes(), (0..self.edges).map(NodeId)),
            Routing::RoundRobin => {
                let mut next = (1..=self.edges).map(|step| NodeId((self.turn + step) % self.edges));
                next.find(|edge| !self.unhealthy.contains(edge)).inspect(|edge| self.turn = edge.0)
            }
        }
    }
}
