//! SWIM: every node finds out which members have failed, and each sends a constant number of messages.
//!
//! Source: A. Das, I. Gupta, A. Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group
//! Membership Protocol", 2002. In each period, a node pings one member. If no answer comes, it asks some others to
//! ping the member, and if that fails, too, it suspects the member. News of that travel with the messages of all
//! nodes. A member that hears that it is suspected refutes that with a higher incarnation. If it does not in time,
//! it counts as dead.
//!
//! Lifeguard makes wrong suspicions rarer (A. Dadgar, J. Phillips, J. Currey, "Lifeguard: Local Health Awareness
//! for More Accurate Failure Detection", 2018). [`Parameters`] has a switch for each of its three parts:
//! `awareness`, `dogpile` and `buddy`.
//!
//! Deviations from the papers:
//!
//! - Dead members can return: news of a higher incarnation replace those of a death. Each period, a node also pings
//!   one of the dead, and every message to a dead member tells it that it counts as dead. So all find each other
//!   again after a partition.
//! - A node that has news also sends them alone, to `fanout` nodes every `gossip`, as memberlist does. With
//!   `fanout = 0`, news travel with probes only.
//! - Nobody joins by itself: the members come from the configuration.

mod members;
mod messages;
mod opinions;
mod parameters;
mod probe;
mod queue;
mod subject;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Context, Duration, Input, InputOf, Members, Never, NodeId, Protocol, Time};
use serde::Serialize;

use members::{Learned, Roster};
use parameters::Limits;
use queue::Queue;

pub use messages::{Body, Command, Message, News, Notice, Reply, Standing, Timer};
pub use parameters::{Config, Parameters};
pub use probe::SwimProbe;

/// The greatest number of pings that a node sends for others at the same time.
const HELPED_MAX: usize = 4096;

/// A node that watches the others.
#[derive(Clone, Debug, Serialize)]
pub struct Swim {
    #[serde(skip)]
    config: Arc<Config>,
    #[serde(skip)]
    limits: Arc<Limits>,
    members: Roster,
    /// The members to probe before any is probed again, in random order.
    to_probe: Vec<NodeId>,
    /// The number of periods in this life.
    periods: u64,
    incarnation: u32,
    /// How much longer than usual the node waits, because its own probes fail. Stays 0 without `awareness`.
    slowness: u32,
    /// The number of the next request.
    next: u32,
    probe: Option<Probing>,
    /// The pings that other nodes have asked for, by their numbers.
    helped: OrderedMap<u32, Helped>,
    /// Those whose timers have expired, the oldest first. They matter only if an answer is late, so they stay out of the digest.
    #[serde(skip)]
    overdue: VecDeque<Overdue>,
    news: Queue,
    is_gossiping: bool,
}

/// The probe of this period, which is not answered yet.
#[derive(Clone, Debug, Serialize)]
struct Probing {
    target: NodeId,
    number: u32,
    /// The nodes that were asked to help, and did not answer at all.
    silent: OrderedSet<NodeId>,
}

/// A ping for another node.
#[derive(Clone, Copy, Debug, Serialize)]
struct Helped {
    asker: NodeId,
    number: u32,
}

/// A ping for another node that is not answered in time. The asker accepts an answer until its period ends.
#[derive(Clone, Copy, Debug)]
struct Overdue {
    ping: u32,
    helped: Helped,
    until: Time,
}

type Cx<'a> = Context<'a, Swim>;

impl Protocol for Swim {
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
            limits: config.limits.clone(),
            members: Roster::new(config.members.clone()),
            to_probe: Vec::new(),
            periods: 0,
            incarnation: 0,
            slowness: 0,
            next: 0,
            probe: None,
            helped: OrderedMap::new(),
            overdue: VecDeque::new(),
            news: Queue::default(),
            is_gossiping: false,
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { .. } => {
                // Answers to an earlier life match no request of this one.
                self.next = cx.dice.below(1 << 32) as u32;
                cx.set_within(Timer::Period, Duration::ZERO..self.config.parameters.interval);
            }
            Input::Message { from, message, .. } if from != cx.me && self.members.contains(from) => {
                for news in message.news {
                    self.hear(news, cx);
                }
                self.receive(from, message.body, cx);
            }
            Input::Timer { timer } => self.on_timer(timer, cx),
            Input::Command { id, command: Command::Members } => {
                let of = |standing| self.members.of(standing).collect();
                cx.reply_now(
                    id,
                    Reply::Members { suspected: of(Standing::Suspect), dead: of(Standing::Dead) },
                );
            }
            Input::Members(members) => self.on_new_members(&members),
            Input::Message { .. }
            | Input::Link { .. }
            | Input::Blob(_)
            | Input::Full { .. }
            | Input::Ran { .. } => {}
        }
    }
}

impl Swim {
    /// The state of a member, in the opinion of this node.
    #[must_use]
    pub fn standing(&self, node: NodeId) -> Standing {
        self.members.standing(node)
    }

    /// The number of periods that the node has begun in this life.
    #[must_use]
    pub const fn periods(&self) -> u64 {
        self.periods
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Period => {
                self.end_probe(cx);
                self.begin_period(cx);
            }
            Timer::Reply => self.ask_helpers(cx),
            Timer::Helped(ping) => self.on_overdue(ping, cx),
            Timer::Suspicion(about) => {
                if self.standing(about) == Standing::Suspect {
                    self.hear(self.members.judge(about, Standing::Dead, cx.me), cx);
                }
            }
            Timer::Gossip => self.gossip(cx),
        }
    }

    fn receive(&mut self, from: NodeId, body: Body, cx: &mut Cx<'_>) {
        match body {
            Body::Ping { number } => self.send(from, Body::Ack { number }, cx),
            Body::Ack { number } => self.on_ack(number, cx),
            Body::PingFor { number, target } if self.members.contains(target) => {
                if target == cx.me {
                    return self.send(from, Body::Ack { number }, cx);
                }
                if self.helped.len() < HELPED_MAX {
                    let own = self.number();
                    self.helped.insert(own, Helped { asker: from, number });
                    // The asker still hears in time that its target does not answer.
                    let timeout = self.config.parameters.timeout.as_nanos();
                    cx.set(Timer::Helped(own), Duration::from_nanos(timeout / 5 * 4));
                    self.send(target, Body::Ping { number: own }, cx);
                }
            }
            Body::Nack { number } => {
                if let Some(probe) = self.probe.as_mut().filter(|probe| probe.number == number) {
                    probe.silent.remove(&from);
                }
            }
            Body::PingFor { .. } | Body::Gossip => {}
        }
    }

    fn on_ack(&mut self, number: u32, cx: &mut Cx<'_>) {
        if self.probe.as_ref().is_some_and(|probe| probe.number == number) {
            self.probe = None;
            cx.cancel(Timer::Reply);
            self.slowness = self.slowness.saturating_sub(1);
        } else if let Some(Helped { asker, number: asked }) = self.helped.remove(&number) {
            cx.cancel(Timer::Helped(number));
            self.send(asker, Body::Ack { number: asked }, cx);
        } else if let Some(at) = self.overdue.iter().position(|it| it.ping == number && cx.now <= it.until)
            && let Some(Overdue { helped, .. }) = self.overdue.remove(at)
        {
            self.send(helped.asker, Body::Ack { number: helped.number }, cx);
        }
    }

    /// Sends Lifeguard's nack. An answer after it is still relayed (footnote 5 of that paper), as any answer is in SWIM.
    fn on_overdue(&mut self, ping: u32, cx: &mut Cx<'_>) {
        let Some(helped) = self.helped.remove(&ping) else { return };
        while self.overdue.len() >= HELPED_MAX || self.overdue.front().is_some_and(|it| it.until < cx.now) {
            self.overdue.pop_front();
        }
        let Parameters { awareness, awareness_max, interval, .. } = self.config.parameters;
        let longest_period = if awareness { interval * u64::from(awareness_max) } else { interval };
        self.overdue.push_back(Overdue { ping, helped, until: cx.now + longest_period });
        if awareness {
            self.send(helped.asker, Body::Nack { number: helped.number }, cx);
        }
    }

    /// Suspects the probed member if nobody has heard from it in this period.
    fn end_probe(&mut self, cx: &mut Cx<'_>) {
        let Some(Probing { target, silent, .. }) = self.probe.take() else { return };
        // Helpers that do not answer at all show that the fault may be here.
        self.slow_down(1 + u32::from(!silent.is_empty()));
        if self.standing(target) != Standing::Dead {
            self.hear(self.members.judge(target, Standing::Suspect, cx.me), cx);
        }
    }

    fn begin_period(&mut self, cx: &mut Cx<'_>) {
        self.periods += 1;
        let waits = u64::from(self.slowness) + 1;
        let (interval, timeout) = (self.config.parameters.interval, self.config.parameters.timeout);
        cx.set(Timer::Period, interval * waits);
        if let Some(target) = self.next_target(cx) {
            let number = self.number();
            self.probe = Some(Probing { target, number, silent: OrderedSet::new() });
            cx.set(Timer::Reply, timeout * waits);
            self.send(target, Body::Ping { number }, cx);
        }
        let dead = self.members.dead();
        if !dead.is_empty() {
            let target = dead[cx.dice.below(dead.len() as u64) as usize];
            let number = self.number();
            self.send(target, Body::Ping { number }, cx);
        }
    }

    /// The next member to probe: each one that is not dead once, in random order, and then all again.
    fn next_target(&mut self, cx: &mut Cx<'_>) -> Option<NodeId> {
        for _ in 0..2 {
            while let Some(node) = self.to_probe.pop() {
                if self.standing(node) != Standing::Dead {
                    return Some(node);
                }
            }
            self.to_probe.extend_from_slice(self.members.ids());
            if let Ok(own) = self.to_probe.binary_search(&cx.me) {
                self.to_probe.remove(own);
            }
            cx.dice.shuffle(&mut self.to_probe);
        }
        None
    }

    fn ask_helpers(&mut self, cx: &mut Cx<'_>) {
        let Some(Probing { target, number, .. }) = self.probe else { return };
        let helpers = self.some(self.config.parameters.helpers, target, cx);
        for &helper in &helpers {
            self.send(helper, Body::PingFor { number, target }, cx);
        }
        if let Some(probe) = self.probe.as_mut().filter(|_| self.config.parameters.awareness) {
            probe.silent = helpers.into_iter().collect();
        }
    }

    /// Up to `count` random members that are not dead, without this node and `except`.
    fn some(&self, count: u32, except: NodeId, cx: &mut Cx<'_>) -> Vec<NodeId> {
        let (ids, mut chosen) = (self.members.ids(), Vec::new());
        // Each draw hits a suitable member with a good chance, unless most are dead.
        for _ in 0..8 * count {
            let Some(&node) = ids.get(cx.dice.below(ids.len() as u64) as usize) else { break };
            let is_suitable = node != cx.me && node != except && self.standing(node) != Standing::Dead;
            if is_suitable && !chosen.contains(&node) {
                chosen.push(node);
            }
            if chosen.len() == count as usize {
                break;
            }
        }
        chosen
    }

    fn gossip(&mut self, cx: &mut Cx<'_>) {
        self.is_gossiping = false;
        for node in self.some(self.config.parameters.fanout, cx.me, cx) {
            if !self.news.is_empty() {
                self.send(node, Body::Gossip, cx);
            }
        }
        self.await_gossip(cx);
    }

    /// Sets the timer for the next news, if there are any.
    fn await_gossip(&mut self, cx: &mut Cx<'_>) {
        if self.config.parameters.fanout > 0 && !self.is_gossiping && !self.news.is_empty() {
            self.is_gossiping = true;
            cx.set(Timer::Gossip, self.config.parameters.gossip);
        }
    }

    fn spread(&mut self, news: News, cx: &mut Cx<'_>) {
        self.news.add(news);
        self.await_gossip(cx);
    }

    /// Takes in news, from others or from this node itself, and passes them on if they are new.
    fn hear(&mut self, news: News, cx: &mut Cx<'_>) {
        let News { about, standing, .. } = news;
        if about == cx.me {
            return self.hear_of_itself(news, cx);
        }
        if !self.members.contains(about) {
            return;
        }
        match self.members.learn(news, self.limits.confirmations(), cx.now) {
            Learned::Nothing => return,
            Learned::Confirmed => self.await_refutation(about, cx),
            Learned::Newer(before) => {
                match standing {
                    Standing::Suspect => self.await_refutation(about, cx),
                    _ if before == Standing::Suspect => cx.cancel(Timer::Suspicion(about)),
                    _ => {}
                }
                if standing != before {
                    cx.notify(Notice::Changed { about, standing });
                }
            }
        }
        self.spread(news, cx);
    }

    /// Refutes that this node is suspected or dead.
    fn hear_of_itself(&mut self, news: News, cx: &mut Cx<'_>) {
        let is_wrong = news.standing != Standing::Alive;
        // The others remember a higher incarnation if this node has restarted.
        if news.incarnation > self.incarnation || is_wrong && news.incarnation == self.incarnation {
            let Some(incarnation) = news.incarnation.checked_add(1) else { return };
            self.incarnation = incarnation;
            self.slow_down(1);
            cx.notify(Notice::Refuted { incarnation });
        } else if !is_wrong {
            return;
        }
        // It may have refuted that before, but not everybody has heard of it.
        let (about, incarnation) = (cx.me, self.incarnation);
        self.spread(News { about, incarnation, standing: Standing::Alive, by: about }, cx);
    }

    /// Sets the timer for the end of a suspicion. The more nodes share it, the sooner it ends.
    fn await_refutation(&self, about: NodeId, cx: &mut Cx<'_>) {
        if let Some((since, confirmations)) = self.members.suspicion(about) {
            let patience = &self.limits.patience;
            let patience = patience[confirmations.min(patience.len() - 1)];
            cx.set(Timer::Suspicion(about), patience.saturating_sub(cx.now.since(since)));
        }
    }

    /// Lets this node wait longer, because it may be slow itself.
    fn slow_down(&mut self, by: u32) {
        let Parameters { awareness, awareness_max, .. } = self.config.parameters;
        if awareness {
            self.slowness = (self.slowness + by).min(awareness_max - 1);
        }
    }

    /// Sends a message with news. Those about the receiver come first, if it must refute them.
    fn send(&mut self, to: NodeId, body: Body, cx: &mut Cx<'_>) {
        let mut news = Vec::new();
        let standing = self.standing(to);
        if standing == Standing::Dead || standing == Standing::Suspect && self.config.parameters.buddy {
            news.push(self.members.judge(to, standing, cx.me));
        }
        let room = self.config.parameters.piggyback as usize - news.len();
        self.news.take(room, self.limits.transmissions, &mut news);
        cx.send_now(to, Message { body, news });
    }

    fn number(&mut self) -> u32 {
        self.next = self.next.wrapping_add(1);
        self.next
    }

    fn on_new_members(&mut self, members: &Members) {
        if self.members.update(members) {
            self.limits = Arc::new(Limits::new(&self.config.parameters, self.members.ids().len()));
            self.to_probe.clear();
        }
    }
}
