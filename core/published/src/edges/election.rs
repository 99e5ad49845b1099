//! Bully as published: a candidate asks the higher edges one after another, and an edge can run many elections at once.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Input, InputOf, NodeId, Time};
use serde::Serialize;

use super::{Config, Cx, Edges, Message, Notice, Timer};

/// The time until the first election, and between two looks for a winner.
const POLL: Duration = Duration::from_millis(500);
const RUNNING_MAX: usize = 1 << 20;

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Election {
    pub(super) leader: Option<NodeId>,
    term: u64,
    /// The last sign of life of the leader, and its last announcement.
    heard: Time,
    announced: Time,
    running: OrderedMap<u32, Candidacy>,
    last: u32,
}

#[derive(Clone, Debug, Serialize)]
struct Candidacy {
    began: Time,
    asked: u32,
    has_lost: bool,
    waited: Duration,
}

impl Election {
    pub(super) fn step(&mut self, config: &Config, input: &InputOf<Edges>, cx: &mut Cx<'_>) {
        match *input {
            Input::Start { .. } => {
                self.heard = cx.now;
                cx.set(Timer::Start, POLL);
                cx.set(Timer::Ping, config.parameters.ping);
            }
            Input::Timer { timer: Timer::Start } => self.begin(config, cx),
            Input::Timer { timer: Timer::Ping } => self.ping(config, cx),
            Input::Timer { timer: Timer::Election(number) } => self.go_on(config, number, cx),
            Input::Message { from, message, .. } => self.receive(config, from, message, cx),
            _ => {}
        }
    }

    fn receive(&mut self, config: &Config, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        let parameters = &config.parameters;
        match message {
            Message::Ping => cx.send_now(from, Message::Pong),
            Message::Pong if self.leader == Some(from) => self.heard = cx.now,
            Message::Election(number) => {
                cx.send_now(from, Message::Answer(number));
                let is_settled = self.leader.is_some() && cx.now.since(self.announced) < parameters.timeout;
                if !parameters.repeated_elections && self.leader == Some(cx.me) {
                    cx.send_now(from, Message::Coordinator(self.term));
                } else if parameters.repeated_elections || !is_settled {
                    self.begin(config, cx);
                }
            }
            Message::Answer(number) => {
                if let Some(candidacy) = self.running.get_mut(&number).filter(|it| it.asked == from.0) {
                    candidacy.has_lost = true;
                    self.go_on(config, number, cx);
                }
            }
            Message::Coordinator(term)
                if parameters.no_terms || (term, Some(from)) >= (self.term, self.leader) =>
            {
                (self.leader, self.term, self.heard, self.announced) = (Some(from), term, cx.now, cx.now);
            }
            _ => {}
        }
    }

    fn ping(&mut self, config: &Config, cx: &mut Cx<'_>) {
        cx.set(Timer::Ping, config.parameters.ping);
        if self.leader == Some(cx.me) {
            if !config.parameters.no_terms {
                self.announce(config, cx);
            }
            return;
        }
        self.leader.into_iter().for_each(|leader| cx.send_now(leader, Message::Ping));
        if cx.now.since(self.heard) > config.parameters.silence {
            self.heard = cx.now;
            self.begin(config, cx);
        }
    }

    fn announce(&self, config: &Config, cx: &mut Cx<'_>) {
        config.others(cx.me).for_each(|edge| cx.send_now(edge, Message::Coordinator(self.term)));
    }

    fn begin(&mut self, config: &Config, cx: &mut Cx<'_>) {
        if self.running.len() >= if config.parameters.repeated_elections { RUNNING_MAX } else { 1 } {
            return;
        }
        cx.notify(Notice::Election);
        self.leader.take_if(|_| !config.parameters.keep_old_leader);
        self.last = self.last.wrapping_add(1);
        self.running.insert(
            self.last,
            Candidacy { began: cx.now, asked: cx.me.0, has_lost: false, waited: Duration::ZERO },
        );
        self.go_on(config, self.last, cx);
    }

    fn go_on(&mut self, config: &Config, number: u32, cx: &mut Cx<'_>) {
        let Some(candidacy) = self.running.get_mut(&number) else { return };
        candidacy.asked += 1;
        if candidacy.asked < config.edges {
            cx.send_now(NodeId(candidacy.asked), Message::Election(number));
            return cx.set(Timer::Election(number), config.parameters.timeout);
        }
        let Candidacy { began, has_lost, waited, .. } = *candidacy;
        if has_lost && self.leader.is_none() && waited < config.parameters.wait {
            candidacy.waited += POLL;
            return cx.set(Timer::Election(number), POLL);
        }
        self.running.remove(&number);
        cx.cancel(Timer::Election(number));
        if !has_lost {
            (self.leader, self.term, self.announced) = (Some(cx.me), self.term + 1, cx.now);
            self.announce(config, cx);
        } else if self.leader.is_none() {
            self.begin(config, cx);
        } else if self.announced < began {
            cx.notify(Notice::EarlyReturn);
        }
    }
}
