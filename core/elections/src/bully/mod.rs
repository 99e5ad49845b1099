//! The bully algorithm: the highest node that is up becomes leader.
//!
//! Source: H. Garcia-Molina, "Elections in a Distributed Computing System", 1982, in the usual textbook form
//! with three messages. A node that misses the leader asks every higher node. If no node answers in time, it
//! becomes leader and announces that to every lower node. If a higher node answers, that node carries on the
//! election, and the first one waits for its victory. If the higher node crashes before that, the wait times
//! out and the election starts again. A node that restarts starts an election, so the highest node always
//! becomes leader.
//!
//! The algorithm needs a synchronous network: a node that does not answer within `answer_timeout` counts as
//! down. In a network that breaks this assumption, more than one node can lead: each side of a partition
//! elects its own leader.
//!
//! Deviations from the paper:
//!
//! - A node that is already in an election answers, but does not start another one. A cold start thus costs a
//!   number of elections polynomial in N, and not 2^N - 1.
//! - For the same reason, no node starts two elections within the shorter of `timeout_min` and
//!   `coordinator_timeout`, whatever the network does.
//! - A leader answers an election message by announcing itself to the sender.
//!
//! The paper does not say how nodes detect a failed leader: see [`Detection`].

mod parameters;
mod subject;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use seedbed_contract::{Context, Duration, Input, InputOf, Never, NodeId, Protocol, Time, Wire};
use serde::{Deserialize, Serialize};

use super::detection::{LeaderWatch, Watch};
use super::{Command, Notice, Reply, Voters};

pub use super::detection::Detection;
pub use parameters::{Config, Parameters};

/// A node that takes part in elections.
#[derive(Clone, Debug, Serialize)]
pub struct Bully {
    #[serde(skip)]
    config: Arc<Config>,
    voters: Voters,
    leader: Option<NodeId>,
    phase: Phase,
    /// When the node last started an election in this life.
    begun: Option<Time>,
}

/// The event that a node waits for.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
enum Phase {
    /// The next sign of life of the leader.
    Following,
    /// An answer of a higher node.
    Asking,
    /// The victory of a higher node that has answered.
    Waiting,
    /// No event: the node leads.
    Leading,
}

/// A message between two nodes.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// Starts an election: asks whether a higher node is up.
    Election,
    /// Answers [`Election`](Self::Election): the sender is up, and carries on the election.
    Answer,
    /// Announces that the sender has become leader.
    Coordinator,
    /// The leader's sign of life.
    Heartbeat,
    /// Asks whether the receiver still leads.
    Ping,
    /// Answers [`Ping`](Self::Ping): the sender still leads.
    Pong,
}
impl Wire for Message {}

/// The timers of a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// The leader, an answer or a victory did not come in time.
    Patience,
    /// The next heartbeat or ping is due.
    Heartbeat,
}

impl Protocol for Bully {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Never;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, _: NodeId) -> Self {
        let voters = Voters::of(config.voters.clone());
        Self { config: config.clone(), voters, leader: None, phase: Phase::Following, begun: None }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } => self.replace_leader(cx),
            Input::Message { from, message, .. } if from != cx.me => self.receive(from, message, cx),
            Input::Timer { timer: Timer::Patience } => self.on_timeout(cx),
            Input::Timer { timer: Timer::Heartbeat } => self.beat(cx),
            Input::Command { id, command } => self.on_command(id, command, cx),
            Input::Members(members) => {
                if self.voters.update(&members) {
                    self.on_new_members(cx);
                }
            }
            Input::Message { .. }
            | Input::Link { .. }
            | Input::Blob(_)
            | Input::Full { .. }
            | Input::Ran { .. } => {}
        }
    }

    fn role(&self) -> &'static str {
        match self.phase {
            Phase::Following => "follower",
            Phase::Asking | Phase::Waiting => "candidate",
            Phase::Leading => "leader",
        }
    }
}

impl Bully {
    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Election => self.on_election(from, cx),
            Message::Answer => self.on_answer(from, cx),
            Message::Coordinator => self.on_coordinator(from, cx),
            Message::Heartbeat => self.on_heartbeat(from, cx),
            Message::Ping => self.on_ping(from, cx),
            Message::Pong => self.on_pong(from, cx),
        }
    }

    fn on_election(&mut self, from: NodeId, cx: &mut Context<'_, Self>) {
        if from > cx.me || !self.voters.contains(cx.me) {
            return;
        }
        match self.phase {
            Phase::Leading => cx.send(from, Message::Coordinator),
            Phase::Asking | Phase::Waiting => cx.send(from, Message::Answer),
            Phase::Following => {
                cx.send(from, Message::Answer);
                self.campaign(cx);
            }
        }
    }

    fn on_answer(&mut self, from: NodeId, cx: &mut Context<'_, Self>) {
        if self.phase == Phase::Asking && self.is_higher(from, cx.me) {
            self.wait(Phase::Waiting, self.config.parameters.coordinator_timeout, cx);
        }
    }

    fn on_coordinator(&mut self, from: NodeId, cx: &mut Context<'_, Self>) {
        if self.is_higher(from, cx.me) {
            self.follow(from, cx);
        } else if self.voters.contains(from) {
            self.object(cx);
        }
    }

    fn on_timeout(&mut self, cx: &mut Context<'_, Self>) {
        match self.phase {
            Phase::Leading => {}
            Phase::Asking => self.become_leader(cx),
            Phase::Following | Phase::Waiting => self.replace_leader(cx),
        }
    }

    fn wait(&mut self, phase: Phase, patience: Duration, cx: &mut Context<'_, Self>) {
        self.phase = phase;
        cx.set(Timer::Patience, patience);
    }

    /// Whether `node` may lead this node. Learners count as lower than all voters.
    fn is_higher(&self, node: NodeId, me: NodeId) -> bool {
        self.voters.contains(node) && (node > me || self.is_learner(me))
    }
}

impl LeaderWatch for Bully {
    const HEARTBEAT: Message = Message::Heartbeat;
    const PING: Message = Message::Ping;
    const PONG: Message = Message::Pong;
    const PATIENCE: Timer = Timer::Patience;
    const BEAT: Timer = Timer::Heartbeat;

    fn watch(&self) -> Watch {
        let Parameters { detection, heartbeat, timeout_min, timeout_max, .. } = self.config.parameters;
        Watch { detection, period: heartbeat, timeout: timeout_min..timeout_max }
    }

    fn gap(&self) -> Duration {
        self.config.campaign_gap()
    }

    fn voters(&self) -> &Voters {
        &self.voters
    }

    fn set_follower(&mut self, leader: Option<NodeId>) {
        (self.phase, self.leader) = (Phase::Following, leader);
    }

    fn set_leading(&mut self, me: NodeId) {
        (self.phase, self.leader) = (Phase::Leading, Some(me));
    }

    fn forget_leader(&mut self) {
        self.leader = None;
    }

    fn is_idle(&self) -> bool {
        self.phase == Phase::Following
    }

    /// Tells all lower voters and all learners.
    fn announce(&mut self, cx: &mut Context<'_, Self>) {
        let me = cx.me;
        for member in self.voters.others(me).filter(|&voter| voter < me).chain(self.voters.learners()) {
            cx.send(member, Message::Coordinator);
        }
    }

    fn campaign(&mut self, cx: &mut Context<'_, Self>) -> bool {
        if !self.voters.contains(cx.me) || !self.may_begin_again(self.begun, cx) {
            return false;
        }
        self.begun = Some(cx.now);
        cx.notify(Notice::Campaigning { term: 0 });
        self.leader = None;
        let me = cx.me;
        if self.voters.ids().last() == Some(&me) {
            self.become_leader(cx);
            return true;
        }
        self.wait(Phase::Asking, self.config.parameters.answer_timeout, cx);
        for voter in self.voters.others(me).filter(|&voter| voter > me) {
            cx.send(voter, Message::Election);
        }
        true
    }
}
