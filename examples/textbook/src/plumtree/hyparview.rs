//! HyParView gives each node a few neighbours, and replaces those that fail from a larger reserve.
//!
//! After Leitão, Pereira and Rodrigues, "HyParView: a membership protocol for reliable gossip-based broadcast", DSN 2007,
//! section 4.
//!
//! The paper keeps a TCP connection to each neighbour, and Seedbed has only messages. So this code deviates in three ways:
//!
//! - The message `Connected` stands for the opening of a connection.
//! - Neighbours exchange a `KeepAlive` in each cycle. Silence stands for a broken connection.
//! - A node with a free place looks for a neighbour in each cycle, and not only after a failure.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed::contract::*;
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The parameters of HyParView.
    pub struct Parameters {
        /// The size of the active view: the neighbours of a node. This is the fanout plus one.
        pub active: u32 = 5, in 2..=1000;
        /// The size of the passive view: the nodes that can replace a neighbour.
        pub passive: u32 = 30, in 1..=10_000;
        /// The time between two shuffles, and between two keep-alive messages.
        pub cycle: Duration = Duration::from_secs(1), in Duration::from_millis(1)..=Duration::from_secs(3600);
        /// A node that does not answer a request to become a neighbour within this time counts as failed.
        pub timeout: Duration = Duration::from_millis(200), in Duration::from_millis(1)..=Duration::from_secs(3600);
    }
}

/// The length of the random walks of joins and shuffles, which the paper calls ARWL.
const ACTIVE_WALK: u8 = 6;
/// With N hops to go, a join leaves the new node in a passive view. The paper calls this PRWL.
const PASSIVE_WALK: u8 = 3;
/// The members of the active view in a shuffle, which the paper calls ka.
const SHUFFLE_ACTIVE: usize = 3;
/// The members of the passive view in a shuffle, which the paper calls kp.
const SHUFFLE_PASSIVE: usize = 4;
/// A neighbour that is silent for more than N cycles counts as failed.
const SILENT_CYCLES_MAX: u8 = 2;

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    Join,
    ForwardJoin {
        new: NodeId,
        ttl: u8,
    },
    /// Asks the receiver to become a neighbour. It must accept a request with high priority.
    Neighbour {
        has_priority: bool,
    },
    Refused,
    /// The sender has added the receiver to its active view.
    Connected,
    Disconnect,
    KeepAlive,
    Shuffle {
        origin: NodeId,
        nodes: Vec<NodeId>,
        ttl: u8,
    },
    ShuffleReply {
        nodes: Vec<NodeId>,
    },
}
impl Wire for Message {}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    Cycle,
    /// The node that was asked to become a neighbour has not answered.
    Request,
}

/// A change of the active view.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    NeighbourUp(NodeId),
    NeighbourDown(NodeId),
}

#[derive(Clone, Serialize)]
pub struct HyParView {
    #[serde(skip)]
    parameters: Arc<Parameters>,
    has_joined: bool,
    /// The neighbours, each with the cycles since its last keep-alive message.
    active: BTreeMap<NodeId, u8>,
    passive: Vec<NodeId>,
    /// The node that was asked to become a neighbour, and has not answered yet.
    asked: Option<NodeId>,
    /// The members of the passive view that have refused in this search for neighbours.
    refused: Vec<NodeId>,
    /// The nodes that the last shuffle has passed on. They are the first to leave a full passive view.
    shuffled: Vec<NodeId>,
}

type Cx<'a> = Context<'a, HyParView>;

impl Protocol for HyParView {
    const VERSION: u16 = 1;
    type Config = Parameters;
    type Message = Message;
    type Timer = Timer;
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(parameters: &Arc<Parameters>, _: NodeId) -> Self {
        Self {
            parameters: parameters.clone(),
            has_joined: false,
            active: BTreeMap::new(),
            passive: Vec::new(),
            asked: None,
            refused: Vec::new(),
            shuffled: Vec::new(),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        let cycle = self.parameters.cycle;
        match input {
            Input::Start { .. } => {
                self.join(cx);
                cx.set_within(Timer::Cycle, cycle..cycle * 2);
            }
            Input::Timer { timer: Timer::Cycle } => {
                if !self.has_joined {
                    self.join(cx);
                }
                self.keep_alive(cx);
                self.find_neighbour(cx);
                self.shuffle(cx);
                cx.set(Timer::Cycle, cycle);
            }
            Input::Timer { timer: Timer::Request } => {
                let failed = self.asked.take();
                self.passive.retain(|node| Some(*node) != failed);
                self.find_neighbour(cx);
            }
            Input::Message { from, message, .. } => self.receive(from, message, cx),
            Input::Members(_) | Input::Link { .. } | Input::Blob(_) => {}
        }
    }
}

impl HyParView {
    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Join => {
                self.connect(from, cx);
                for neighbour in self.neighbours_but(&[from]) {
                    cx.send_now(neighbour, Message::ForwardJoin { new: from, ttl: ACTIVE_WALK });
                }
            }
            Message::ForwardJoin { new, ttl } => match self.next_hop(ttl, &[from, new], cx) {
                None => self.connect(new, cx),
                Some(next) => {
                    if ttl == PASSIVE_WALK {
                        self.add_passive(&[new], &[], cx);
                    }
                    cx.send_now(next, Message::ForwardJoin { new, ttl: ttl - 1 });
                }
            },
            Message::Neighbour { has_priority } => {
                if has_priority || !self.is_full() || self.active.contains_key(&from) {
                    self.connect(from, cx);
                } else {
                    cx.send_now(from, Message::Refused);
                }
            }
            Message::Refused => {
                self.refused.push(from);
                self.answered(from, cx);
            }
            Message::Connected => {
                self.has_joined = true;
                self.add_active(from, cx);
                self.answered(from, cx);
            }
            Message::Disconnect => {
                if self.remove_active(from, cx) {
                    self.add_passive(&[from], &[], cx);
                }
                // A node with other neighbours can wait for its next cycle.
                if self.active.is_empty() {
                    self.find_neighbour(cx);
                }
            }
            Message::KeepAlive => match self.active.get_mut(&from) {
                Some(silent_cycles) => *silent_cycles = 0,
                // Links must be symmetric, and messages that cross can leave half of one.
                None => cx.send_now(from, Message::Disconnect),
            },
            Message::Shuffle { origin, nodes, ttl } => match self.next_hop(ttl, &[from, origin], cx) {
                Some(next) => cx.send_now(next, Message::Shuffle { origin, nodes, ttl: ttl - 1 }),
                None => {
                    let reply = sample(self.passive.clone(), nodes.len(), cx);
                    self.add_passive(&nodes, &reply, cx);
                    cx.send_now(origin, Message::ShuffleReply { nodes: reply });
                }
            },
            Message::ShuffleReply { nodes } => {
                let sent = std::mem::take(&mut self.shuffled);
                self.add_passive(&nodes, &sent, cx);
            }
        }
    }

    /// Founders start at the same time. Each joins through one with a lower number, so that they form one overlay.
    fn join(&mut self, cx: &mut Cx<'_>) {
        let is_founder = !cx.is_newcomer() && cx.life() == Life(0);
        assert!(
            !is_founder || cx.me.0 < cx.founders(),
            "the nodes that join later must have the highest numbers"
        );
        let contact = match cx.me.0 {
            0 if is_founder => None,
            me if is_founder => Some(NodeId(cx.dice.below(me.into()) as u32)),
            _ => cx.contact(),
        };
        match contact {
            Some(contact) => cx.send_now(contact, Message::Join),
            None => self.has_joined = true,
        }
    }

    fn keep_alive(&mut self, cx: &mut Cx<'_>) {
        for neighbour in self.neighbours_but(&[]) {
            let silent_cycles = self.active.entry(neighbour).or_default();
            *silent_cycles += 1;
            if *silent_cycles > SILENT_CYCLES_MAX {
                self.remove_active(neighbour, cx);
            } else {
                cx.send_now(neighbour, Message::KeepAlive);
            }
        }
    }

    /// Asks the members of the passive view, one after the other, until the active view is full or all have refused.
    fn find_neighbour(&mut self, cx: &mut Cx<'_>) {
        if self.asked.is_some() {
            return;
        }
        let has_priority = self.active.is_empty();
        if !self.is_full() {
            let candidates = self.passive.iter().filter(|node| has_priority || !self.refused.contains(node));
            self.asked = sample(candidates.copied().collect(), 1, cx).pop();
        }
        match self.asked {
            Some(candidate) => {
                cx.send_now(candidate, Message::Neighbour { has_priority });
                cx.set(Timer::Request, self.parameters.timeout);
            }
            None => self.refused.clear(),
        }
    }

    fn answered(&mut self, node: NodeId, cx: &mut Cx<'_>) {
        if self.asked.take_if(|asked| *asked == node).is_some() {
            cx.cancel(Timer::Request);
            self.find_neighbour(cx);
        }
    }

    fn shuffle(&mut self, cx: &mut Cx<'_>) {
        let Some(first) = self.next_hop(ACTIVE_WALK, &[], cx) else { return };
        self.shuffled = sample(self.passive.clone(), SHUFFLE_PASSIVE, cx);
        let mut nodes = sample(self.neighbours_but(&[]), SHUFFLE_ACTIVE, cx);
        nodes.extend(self.shuffled.iter().chain([&cx.me]));
        cx.send_now(first, Message::Shuffle { origin: cx.me, nodes, ttl: ACTIVE_WALK - 1 });
    }

    /// The next node of a random walk, or `None` if the walk ends here.
    fn next_hop(&self, ttl: u8, avoided: &[NodeId], cx: &mut Cx<'_>) -> Option<NodeId> {
        if ttl == 0 { None } else { sample(self.neighbours_but(avoided), 1, cx).pop() }
    }

    fn neighbours_but(&self, avoided: &[NodeId]) -> Vec<NodeId> {
        self.active.keys().copied().filter(|node| !avoided.contains(node)).collect()
    }

    fn is_full(&self) -> bool {
        self.active.len() >= self.parameters.active as usize
    }

    fn connect(&mut self, node: NodeId, cx: &mut Cx<'_>) {
        self.add_active(node, cx);
        cx.send_now(node, Message::Connected);
    }

    /// Adds a neighbour. If the view is full, a random neighbour moves to the passive view.
    fn add_active(&mut self, node: NodeId, cx: &mut Cx<'_>) {
        if node == cx.me || self.active.contains_key(&node) {
            return;
        }
        self.passive.retain(|other| *other != node);
        if self.is_full()
            && let Some(dropped) = sample(self.neighbours_but(&[]), 1, cx).pop()
        {
            cx.send_now(dropped, Message::Disconnect);
            self.remove_active(dropped, cx);
            self.add_passive(&[dropped], &[], cx);
        }
        self.active.insert(node, 0);
        cx.notify(Notice::NeighbourUp(node));
    }

    /// Returns whether the node was a neighbour.
    fn remove_active(&mut self, node: NodeId, cx: &mut Cx<'_>) -> bool {
        let was_neighbour = self.active.remove(&node).is_some();
        if was_neighbour {
            cx.notify(Notice::NeighbourDown(node));
        }
        was_neighbour
    }

    /// Adds nodes to the passive view. If it is full, the nodes that were `sent` to a peer make room, and then random ones.
    fn add_passive(&mut self, nodes: &[NodeId], sent: &[NodeId], cx: &mut Cx<'_>) {
        for &node in nodes {
            if node == cx.me || self.active.contains_key(&node) || self.passive.contains(&node) {
                continue;
            }
            if self.passive.len() >= self.parameters.passive as usize {
                let place = self.passive.iter().position(|other| sent.contains(other));
                let place = place.unwrap_or_else(|| cx.dice.below(self.passive.len() as u64) as usize);
                self.passive.swap_remove(place);
            }
            self.passive.push(node);
        }
    }
}

/// Draws `count` of the nodes at random, or all if there are fewer.
fn sample(mut nodes: Vec<NodeId>, count: usize, cx: &mut Cx<'_>) -> Vec<NodeId> {
    (0..count.min(nodes.len()))
        .map(|_| nodes.swap_remove(cx.dice.below(nodes.len() as u64) as usize))
        .collect()
}
