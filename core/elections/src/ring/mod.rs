//! The ring election: nodes send their ids around a ring, and the highest id wins.
//!
//! Source: E. Chang and R. Roberts, "An improved algorithm for decentralized extrema-finding in circular
//! configurations of processes", 1979. A node that misses the leader sends a token with its id to its
//! successor. A node passes on a token with an id higher than its own. It drops a token with a lower id, and
//! sends its own. A node that gets its own token back has won, and announces that with a second tour.
//!
//! The paper assumes a ring that never breaks. Here, nodes repair it: they acknowledge every hop, and skip a
//! successor that does not acknowledge. A token whose owner has failed would circulate for ever: a node that
//! finds the owner down, at the owner's own place on the ring, drops the token and campaigns.
//!
//! Repairs must not multiply tokens, even if a timeout is too short: a token that was late, but not lost,
//! then travels twice. So owners number their tours, and each node passes on a tour once, and no older tour
//! of the same owner. No node starts two tours of one kind within the shorter of `timeout_min` and
//! `election_timeout`. A successor that was slow to acknowledge gets more time, as long as it acknowledges at all.
//!
//! Deviations from the paper: a node that has passed on a higher id takes part in the election without
//! sending its own, as in later presentations. A leader that receives the token of a lower node announces
//! itself again, and does not campaign first.
//!
//! The algorithm needs a synchronous network: a node that does not acknowledge in time, `attempts` times,
//! counts as down.

mod parameters;
mod raw;
mod subject;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Context, Duration, Input, InputOf, Never, NodeId, Protocol, Time, Wire};
use serde::{Deserialize, Serialize};

use super::detection::{LeaderWatch, Watch};
use super::{Command, Notice, Reply, Voters};

pub use super::detection::Detection;
pub use parameters::{Config, Order, Parameters};

/// A node that takes part in elections.
#[derive(Clone, Debug, Serialize)]
pub struct Ring {
    #[serde(skip)]
    config: Arc<Config>,
    voters: Voters,
    /// The members in the order of the ring.
    order: Arc<[NodeId]>,
    leader: Option<NodeId>,
    phase: Phase,
    /// The last tour that the node started.
    tour: Tour,
    /// For each kind of tour, when the node last started one in this life.
    begun: OrderedMap<Leg, Time>,
    /// For each kind and owner, the last token that the node passed on, and the state of its hop.
    hops: OrderedMap<(Leg, NodeId), Hop>,
    /// For each kind and owner, the last tour that arrived.
    seen: OrderedMap<(Leg, NodeId), LastTour>,
    /// The last round trip to each successor.
    round_trips: OrderedMap<NodeId, Duration>,
    /// For each successor, when it was first sent a token since its last acknowledgement.
    silent_since: OrderedMap<NodeId, Time>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
enum Phase {
    Following,
    /// Has passed on a higher id in an election that is not over.
    TakingPart,
    /// Has sent its own id on this tour, and perhaps on later ones.
    Touring(Tour),
    Leading,
}

/// A token on its way to a successor.
#[derive(Clone, Debug, Serialize)]
struct Hop {
    tour: Tour,
    to: NodeId,
    attempts: u32,
    /// The nodes that have not acknowledged the token, with the time of the first attempt. Includes skipped
    /// nodes, which may be slow and not down.
    silent: Vec<(NodeId, Time)>,
}

/// A tour that arrived.
#[derive(Clone, Copy, Debug, Serialize)]
struct LastTour {
    tour: Tour,
    /// When the first tour of the same life of its owner arrived.
    since: Time,
}

/// A message that travels around the ring.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Token {
    /// The kind of tour.
    pub leg: Leg,
    /// The node that started the tour.
    pub owner: NodeId,
    /// Tells the tours of one owner apart.
    pub tour: Tour,
}

/// The number of a tour, unique for its owner.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Tour {
    /// A random number that the owner draws in each life, because it does not remember the last `number` of
    /// its previous life.
    pub life: u32,
    /// The count of tours in this life of the owner.
    pub number: u32,
}

/// The two tours of an election.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum Leg {
    /// The owner campaigns.
    Election,
    /// The owner has won.
    Elected,
}

/// A message between two nodes.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// Passes a token on to the successor.
    Pass(Token),
    /// Acknowledges a token.
    Ack(Token),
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
    /// The leader is silent, or the election takes too long.
    Patience,
    /// The next heartbeat or ping is due.
    Heartbeat,
    /// The successor has not acknowledged the last token of this kind and owner.
    Hop(Leg, NodeId),
}

impl Protocol for Ring {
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
        Self {
            config: config.clone(),
            voters: Voters::of(config.voters.clone()),
            order: config.order.clone(),
            leader: None,
            phase: Phase::Following,
            tour: Tour { life: 0, number: u32::MAX },
            begun: OrderedMap::new(),
            hops: OrderedMap::new(),
            seen: OrderedMap::new(),
            round_trips: OrderedMap::new(),
            silent_since: OrderedMap::new(),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } => self.replace_leader(cx),
            Input::Message { from, message, .. } if from != cx.me => self.receive(from, message, cx),
            Input::Timer { timer: Timer::Patience } if self.phase == Phase::Leading => self.announce(cx),
            Input::Timer { timer: Timer::Patience } => self.replace_leader(cx),
            Input::Timer { timer: Timer::Heartbeat } => self.beat(cx),
            Input::Timer { timer: Timer::Hop(leg, owner) } => self.no_ack(leg, owner, cx),
            Input::Command { id, command } => self.on_command(id, command, cx),
            Input::Members(members) => {
                if self.voters.update(&members) {
                    self.reorder();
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
            Phase::Following | Phase::TakingPart => "follower",
            Phase::Touring(_) => "candidate",
            Phase::Leading => "leader",
        }
    }
}

impl Ring {
    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Pass(token) => {
                cx.send(from, Message::Ack(token));
                self.arrive(token, cx);
            }
            Message::Ack(token) => self.on_ack(from, token, cx),
            Message::Heartbeat => self.on_heartbeat(from, cx),
            Message::Ping => self.on_ping(from, cx),
            Message::Pong => self.on_pong(from, cx),
        }
    }

    /// Whether the node may start another tour of this kind now. If not, sets the timer to when it may.
    fn may_begin(&self, leg: Leg, cx: &mut Context<'_, Self>) -> bool {
        self.may_begin_again(self.begun.get(&leg).copied(), cx)
    }

    fn begin(&mut self, leg: Leg, cx: &mut Context<'_, Self>) -> Tour {
        self.begun.insert(leg, cx.now);
        self.tour = match self.tour.number.checked_add(1) {
            Some(number) => Tour { number, ..self.tour },
            None => Tour { life: cx.dice.below(1 << 32) as u32, number: 0 },
        };
        self.tour
    }

    /// Handles a token that arrives, for the first time or again.
    fn arrive(&mut self, token: Token, cx: &mut Context<'_, Self>) {
        let is_member = self.voters.contains(token.owner) && self.voters.contains(cx.me);
        if !is_member {
            return;
        }
        if token.owner == cx.me {
            return self.come_home(token, cx);
        }
        if !self.is_news(token, cx.now) {
            return;
        }
        match token.leg {
            Leg::Election if token.owner > cx.me => {
                if self.phase == Phase::Following {
                    self.wait(Phase::TakingPart, self.config.parameters.election_timeout, cx);
                }
                self.pass_on(token, cx);
            }
            Leg::Election => match self.phase {
                Phase::Leading => self.announce(cx),
                Phase::Following => {
                    self.campaign(cx);
                }
                Phase::TakingPart | Phase::Touring(_) => {}
            },
            Leg::Elected => self.on_elected(token, cx),
        }
    }

    /// Whether this tour is newer than all earlier ones of its owner. Tours of different lives cannot be
    /// compared, so the tours of one life can replace those of another, but only after the minimum time
    /// between campaigns.
    fn is_news(&mut self, token: Token, now: Time) -> bool {
        let (place, tour) = ((token.leg, token.owner), token.tour);
        let since = match self.seen.get(&place) {
            Some(seen) if seen.tour.life == tour.life && seen.tour.number >= tour.number => return false,
            Some(seen) if seen.tour.life == tour.life => seen.since,
            Some(seen) if now.since(seen.since) < self.config.campaign_gap() => return false,
            _ => now,
        };
        self.seen.insert(place, LastTour { tour, since });
        true
    }

    fn come_home(&mut self, token: Token, cx: &mut Context<'_, Self>) {
        if let Phase::Touring(first) = self.phase
            && token.leg == Leg::Election
            && token.tour.life == first.life
            && token.tour.number >= first.number
        {
            self.become_leader(cx);
        }
    }

    fn on_elected(&mut self, token: Token, cx: &mut Context<'_, Self>) {
        self.pass_on(token, cx);
        match self.phase {
            _ if token.owner > cx.me => self.follow(token.owner, cx),
            Phase::Leading => self.announce(cx),
            _ => self.object(cx),
        }
    }

    fn pass_on(&mut self, token: Token, cx: &mut Context<'_, Self>) {
        let to = self.successor(cx.me);
        self.attempt(token, Hop { tour: token.tour, to, attempts: 0, silent: Vec::new() }, cx);
    }

    fn attempt(&mut self, token: Token, mut hop: Hop, cx: &mut Context<'_, Self>) {
        if hop.to == cx.me {
            // No other node is left.
            return self.arrive(token, cx);
        }
        if hop.attempts == 0 {
            hop.silent.push((hop.to, cx.now));
        }
        hop.attempts += 1;
        cx.send(hop.to, Message::Pass(token));
        let silent_since = *self.silent_since.entry(hop.to).or_insert(cx.now);
        cx.set(Timer::Hop(token.leg, token.owner), self.hop_timeout(hop.to, cx.now.since(silent_since)));
        self.hops.insert((token.leg, token.owner), hop);
    }

    /// One and a half times the last round trip to this node, within the bounds of the parameters.
    fn hop_timeout(&self, to: NodeId, silence: Duration) -> Duration {
        let Parameters { hop_timeout, election_timeout, attempts, .. } = self.config.parameters;
        // A new tour replaces the hop of the one before, and counts its attempts anew. If a successor that was once slow kept
        // its long timeout after it has failed, no tour would live long enough to skip it. So long waits end when its silence
        // reaches the time of all attempts.
        let silence_max = election_timeout.as_nanos().saturating_mul(attempts.into());
        let left = silence_max.saturating_sub(silence.as_nanos());
        let last = self.round_trips.get(&to).map_or(0, |round_trip| round_trip.as_nanos());
        Duration::from_nanos(last.saturating_add(last / 2).min(left)).min(election_timeout).max(hop_timeout)
    }

    /// Handles an acknowledgement, in time or late: the token has arrived.
    fn on_ack(&mut self, from: NodeId, token: Token, cx: &mut Context<'_, Self>) {
        self.silent_since.remove(&from);
        let hop = self.hops.get_mut(&(token.leg, token.owner)).filter(|hop| hop.tour == token.tour);
        if let Some(hop) = hop
            && let Some(index) = hop.silent.iter().position(|(node, _)| *node == from)
        {
            let (_, sent) = hop.silent.remove(index);
            self.round_trips.insert(from, cx.now.since(sent));
            cx.cancel(Timer::Hop(token.leg, token.owner));
        }
    }

    /// Handles a missing acknowledgement. Tries again, or skips to the next node; drops the token if its
    /// owner is the node that is down.
    fn no_ack(&mut self, leg: Leg, owner: NodeId, cx: &mut Context<'_, Self>) {
        let Some(hop) = self.hops.get(&(leg, owner)) else { return };
        let (mut hop, token) = (hop.clone(), Token { leg, owner, tour: hop.tour });
        if hop.attempts < self.config.parameters.attempts {
            self.attempt(token, hop, cx);
        } else if hop.to == owner {
            self.object(cx);
        } else {
            (hop.to, hop.attempts) = (self.successor(hop.to), 0);
            self.attempt(token, hop, cx);
        }
    }

    /// The next node on the ring after `node`.
    fn successor(&self, node: NodeId) -> NodeId {
        let place = self.order.iter().position(|&other| other == node);
        let next = place.map_or(0, |place| (place + 1) % self.order.len());
        self.order.get(next).copied().unwrap_or(node)
    }

    fn wait(&mut self, phase: Phase, patience: Duration, cx: &mut Context<'_, Self>) {
        self.phase = phase;
        cx.set(Timer::Patience, patience);
    }

    /// Updates the ring: the old members keep their order, and new ones follow.
    fn reorder(&mut self) {
        let known = self.config.order.iter().copied().filter(|&node| self.voters.contains(node));
        let new = self.voters.ids().iter().copied().filter(|node| !self.config.order.contains(node));
        self.order = known.chain(new).collect();
    }
}

impl LeaderWatch for Ring {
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

    fn is_free(&self) -> bool {
        matches!(self.phase, Phase::Following | Phase::TakingPart)
    }

    /// Announces that this node leads, now or as soon as it may again.
    fn announce(&mut self, cx: &mut Context<'_, Self>) {
        if self.may_begin(Leg::Elected, cx) {
            let tour = self.begin(Leg::Elected, cx);
            self.pass_on(Token { leg: Leg::Elected, owner: cx.me, tour }, cx);
        }
    }

    /// Sends its own id on a tour, now or as soon as it may again. Returns whether it has sent it now.
    fn campaign(&mut self, cx: &mut Context<'_, Self>) -> bool {
        if !self.voters.contains(cx.me) || !self.may_begin(Leg::Election, cx) {
            return false;
        }
        cx.notify(Notice::Campaigning { term: 0 });
        let tour = self.begin(Leg::Election, cx);
        let first = match self.phase {
            // A token of an earlier tour that comes back late counts as much as the one sent after it.
            Phase::Touring(first) if first.life == tour.life => first,
            _ => tour,
        };
        self.leader = None;
        self.wait(Phase::Touring(first), self.config.parameters.election_timeout, cx);
        self.pass_on(Token { leg: Leg::Election, owner: cx.me, tour }, cx);
        true
    }
}
