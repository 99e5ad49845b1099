//! The state machine of a Chord node.
//!
//! After Stoica et al., "Chord: A Scalable Peer-to-peer Lookup Protocol for Internet Applications", IEEE/ACM Transactions on
//! Networking, 2003, sections IV-D and IV-E. Lookups are iterative: the node that looks for a key asks each hop itself.
//!
//! This code deviates from the paper in four ways:
//!
//! - The founders begin with a stable ring, so that a large experiment need not wait for thousands of joins.
//! - `stabilize` takes a closer successor only when that node has answered. Otherwise, it could take a failed one.
//! - A lookup ends with a ping to the owner, so that it names no failed node. The ping does not count as a hop.
//! - A node that leaves sends its whole successor list, and not only the last entry. That needs no second kind of update.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed::contract::*;
use serde::{Deserialize, Serialize};

use super::ring::{BITS, Id, Peer, Ring};

seedbed::settings! {
    /// Parameters that a scenario can set in `[params]`.
    pub struct Parameters {
        /// The length of the successor list, which the paper calls r.
        pub successors: u32 = 20, in 1..=1000;
        /// The time between two rounds of stabilization.
        pub stabilize: RandomDuration = RandomDuration::constant(Duration::from_secs(30));
        /// If true, each round refreshes all fingers. Otherwise, it refreshes one.
        pub fix_all_fingers: bool = false;
        /// A node that does not answer within this time counts as failed.
        pub timeout: Duration = Duration::from_millis(500), in Duration::from_millis(1)..=Duration::from_secs(3600);
    }
}

/// Maximum number of nodes that a lookup meets before it gives up, whether they have answered or not.
const CONTACTS_MAX: usize = 256;

pub struct Config {
    pub parameters: Parameters,
    pub nodes: u32,
    pub ring: Ring,
}

/// The number of a lookup at the node that makes it.
type LookupId = u64;

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// Asks for the next step towards a key. The answer must name none of the `failed` nodes.
    FindSuccessor {
        lookup: LookupId,
        key: Id,
        failed: Vec<NodeId>,
    },
    /// This node precedes the key more closely than the sender.
    Closer {
        lookup: LookupId,
        node: NodeId,
    },
    /// This node is the successor of the key.
    Owner {
        lookup: LookupId,
        owner: Peer,
    },
    /// Tests the owner that a lookup has found, or else the predecessor.
    Ping {
        lookup: Option<LookupId>,
    },
    Pong {
        lookup: Option<LookupId>,
    },
    GetNeighbours,
    Neighbours {
        predecessor: Option<Peer>,
        successors: Vec<Peer>,
    },
    /// The sender may be the predecessor of the receiver.
    Notify,
    Leaving {
        predecessor: Option<Peer>,
        successors: Vec<Peer>,
    },
}
impl Wire for Message {}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    Stabilize,
    /// This neighbour has not answered.
    Silent(NodeId),
    /// The last node that this lookup has asked has not answered.
    Lookup(LookupId),
    Leave,
}

/// The result of a lookup.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Found {
    pub key: Id,
    pub owner: Peer,
    /// The other nodes on the path, up to the key's predecessor.
    pub hops: u32,
    pub timeouts: u32,
}

#[derive(Clone, Serialize)]
pub struct Chord {
    #[serde(skip)]
    config: Arc<Config>,
    pub me: Peer,
    pub predecessor: Option<Peer>,
    /// The nearest successor comes first. The list is empty while the node is joining.
    pub successors: Vec<Peer>,
    /// The finger table, without the entries that are simply the successor.
    fingers: BTreeMap<u32, Peer>,
    next_finger: u32,
    lookups: BTreeMap<LookupId, Lookup>,
    next_lookup: LookupId,
}

#[derive(Clone, Serialize)]
struct Lookup {
    key: Id,
    purpose: LookupFor,
    /// The nodes that lead towards the key. The lookup asks the last one.
    path: Vec<NodeId>,
    failed: Vec<NodeId>,
    /// The owner, while the lookup waits for its pong.
    owner: Option<Peer>,
}

#[derive(Clone, Copy, Serialize)]
enum LookupFor {
    Client(CommandId),
    Finger(u32),
    Join,
}

type Cx<'a> = Context<'a, Chord>;

impl Protocol for Chord {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Id;
    type Reply = Option<Found>;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: config.clone(),
            me: config.ring.peer(me),
            predecessor: None,
            successors: Vec::new(),
            fingers: BTreeMap::new(),
            next_finger: 0,
            lookups: BTreeMap::new(),
            next_lookup: 0,
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { .. } => {
                if cx.is_newcomer() || cx.life() != Life(0) {
                    self.join(cx);
                } else {
                    self.found(cx.founders());
                }
                cx.set_within(Timer::Stabilize, Duration::ZERO..self.config.parameters.stabilize.mean());
            }
            Input::Command { id, .. } if self.successors.is_empty() => cx.reply_now(id, None),
            Input::Command { id, command: key } => self.find_successor(key, LookupFor::Client(id), cx.me, cx),
            Input::Message { from, message, .. } => self.receive(from, message, cx),
            Input::Timer { timer: Timer::Stabilize } => {
                self.stabilize(cx);
                self.fix_fingers(self.config.parameters.fix_all_fingers, cx);
                self.check_predecessor(cx);
                let pause = cx.dice.draw(&self.config.parameters.stabilize);
                cx.set(Timer::Stabilize, pause);
            }
            Input::Timer { timer: Timer::Silent(node) } => self.forget(node, cx),
            Input::Timer { timer: Timer::Lookup(lookup) } => self.go_back(lookup, cx),
            Input::Timer { timer: Timer::Leave } => self.leave(cx),
            Input::Members(_) | Input::Link { .. } | Input::Blob(_) => {}
        }
    }

    fn leave_timer() -> Option<Timer> {
        Some(Timer::Leave)
    }
}

impl Chord {
    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Closer { lookup, node } => {
                if let Some(state) = self.lookup_that_asked(lookup, from) {
                    state.path.push(node);
                    self.ask(lookup, cx);
                }
            }
            Message::Owner { lookup, owner } => {
                if let Some(state) = self.lookup_that_asked(lookup, from) {
                    state.owner = Some(owner);
                    cx.send_now(owner.node, Message::Ping { lookup: Some(lookup) });
                    cx.set(Timer::Lookup(lookup), self.config.parameters.timeout);
                }
            }
            Message::Pong { lookup: Some(lookup) } => {
                let owner = self.lookups.get(&lookup).and_then(|state| state.owner);
                if owner.is_some_and(|owner| owner.node == from) {
                    self.finish(lookup, cx);
                }
            }
            Message::Pong { lookup: None } => cx.cancel(Timer::Silent(from)),
            // A node that is still joining stays silent, so the others route around it.
            _ if self.successors.is_empty() => {}
            Message::FindSuccessor { lookup, key, failed } => {
                if let Some(answer) = self.next_step(lookup, key, &failed) {
                    cx.send_now(from, answer);
                }
            }
            Message::Ping { lookup } => cx.send_now(from, Message::Pong { lookup }),
            Message::GetNeighbours => {
                let successors = self.successors.clone();
                cx.send_now(from, Message::Neighbours { predecessor: self.predecessor, successors });
            }
            Message::Neighbours { predecessor, successors } => {
                self.reconcile(self.config.ring.peer(from), predecessor, successors, cx);
            }
            Message::Notify => {
                let sender = self.config.ring.peer(from);
                if self.predecessor.is_none_or(|known| sender.id.is_between(known.id, self.me.id)) {
                    self.predecessor = Some(sender);
                }
            }
            Message::Leaving { predecessor, successors } => {
                if self.predecessor.is_some_and(|known| known.node == from) {
                    self.predecessor = predecessor;
                }
                if self.successors[0].node == from && !successors.is_empty() {
                    self.set_successors(successors);
                }
                self.forget(from, cx);
            }
        }
    }
}

/// Lookups (section IV-D).
impl Chord {
    /// Begins a lookup at the node `first`.
    fn find_successor(&mut self, key: Id, purpose: LookupFor, first: NodeId, cx: &mut Cx<'_>) {
        // After a restart, the ring may still name this node as the owner of its own identifier.
        let failed = if matches!(purpose, LookupFor::Join) { vec![cx.me] } else { Vec::new() };
        self.next_lookup += 1;
        self.lookups
            .insert(self.next_lookup, Lookup { key, purpose, path: vec![first], failed, owner: None });
        self.ask(self.next_lookup, cx);
    }

    fn ask(&mut self, lookup: LookupId, cx: &mut Cx<'_>) {
        let Lookup { key, path, failed, .. } = &self.lookups[&lookup];
        match path.last() {
            Some(&node) if path.len() + failed.len() <= CONTACTS_MAX => {
                cx.send_now(node, Message::FindSuccessor { lookup, key: *key, failed: failed.clone() });
                cx.set(Timer::Lookup(lookup), self.config.parameters.timeout);
            }
            _ => self.finish(lookup, cx),
        }
    }

    /// Returns the lookup if it waits for the next step from this node.
    fn lookup_that_asked(&mut self, lookup: LookupId, node: NodeId) -> Option<&mut Lookup> {
        self.lookups
            .get_mut(&lookup)
            .filter(|state| state.owner.is_none() && state.path.last() == Some(&node))
    }

    /// Names the successor if it owns the key, and otherwise the closest preceding node.
    fn next_step(&self, lookup: LookupId, key: Id, failed: &[NodeId]) -> Option<Message> {
        let is_live = |peer: &&Peer| !failed.contains(&peer.node);
        if let Some(&owner) = self.successors.iter().find(is_live)
            && key.is_up_to(self.me.id, owner.id)
        {
            return Some(Message::Owner { lookup, owner });
        }
        let known = self.fingers.values().chain(&self.successors).filter(is_live);
        let preceding = known.filter(|peer| peer.id.is_between(self.me.id, key));
        let closest = preceding.min_by_key(|peer| peer.id.distance_to(key))?;
        Some(Message::Closer { lookup, node: closest.node })
    }

    /// After a timeout, the lookup asks the previous node for its next best choice.
    fn go_back(&mut self, lookup: LookupId, cx: &mut Cx<'_>) {
        let Some(state) = self.lookups.get_mut(&lookup) else { return };
        let Some(silent) = state.owner.take().map(|owner| owner.node).or_else(|| state.path.pop()) else {
            return;
        };
        state.failed.push(silent);
        self.forget(silent, cx);
        self.ask(lookup, cx);
    }

    /// Ends a lookup. It has failed if it has no owner.
    fn finish(&mut self, lookup: LookupId, cx: &mut Cx<'_>) {
        let Some(Lookup { key, purpose, path, failed, owner }) = self.lookups.remove(&lookup) else { return };
        cx.cancel(Timer::Lookup(lookup));
        match (purpose, owner) {
            (LookupFor::Client(id), _) => {
                let found =
                    |owner| Found { key, owner, hops: path.len() as u32 - 1, timeouts: failed.len() as u32 };
                cx.reply_now(id, owner.map(found));
            }
            (LookupFor::Finger(finger), Some(owner)) => _ = self.fingers.insert(finger, owner),
            (LookupFor::Finger(_), None) => {}
            (LookupFor::Join, Some(owner)) => {
                self.successors = vec![owner];
                self.stabilize(cx);
                self.fix_fingers(true, cx);
            }
            (LookupFor::Join, None) if cx.is_newcomer() => self.join(cx),
            // All nodes may have restarted at once, so that there is no ring to join. Founders still know their first one.
            (LookupFor::Join, None) => {
                self.found(cx.founders());
                self.stabilize(cx);
            }
        }
    }
}

/// Joins, stabilization, failures and departures (section IV-E).
impl Chord {
    /// Fills the tables as in a stable ring of the first `founders` nodes.
    fn found(&mut self, founders: u32) {
        assert!(self.me.node.0 < founders, "the nodes that join later must have the highest numbers");
        let config = self.config.clone();
        let founders_from = |id| config.ring.clockwise_from(id).filter(|peer| peer.node.0 < founders);
        self.predecessor = founders_from(self.me.id).next_back();
        self.set_successors(founders_from(self.me.id.finger_start(0)));
        for finger in self.first_far_finger()..BITS {
            self.fingers
                .extend(founders_from(self.me.id.finger_start(finger)).next().map(|peer| (finger, peer)));
        }
    }

    /// Asks any node for the successor. A node that is alone creates a ring.
    fn join(&mut self, cx: &mut Cx<'_>) {
        match cx.contact() {
            Some(contact) => self.find_successor(self.me.id, LookupFor::Join, contact, cx),
            None => self.successors = vec![self.me],
        }
    }

    fn stabilize(&self, cx: &mut Cx<'_>) {
        if let Some(successor) = self.successors.first() {
            cx.send_now(successor.node, Message::GetNeighbours);
            cx.set(Timer::Silent(successor.node), self.config.parameters.timeout);
        }
    }

    /// The second half of `stabilize`: the successor, or a closer node, has named its neighbours.
    fn reconcile(&mut self, sender: Peer, predecessor: Option<Peer>, successors: Vec<Peer>, cx: &mut Cx<'_>) {
        cx.cancel(Timer::Silent(sender.node));
        if !sender.id.is_up_to(self.me.id, self.successors[0].id) {
            return;
        }
        self.set_successors([sender].into_iter().chain(successors));
        cx.send_now(sender.node, Message::Notify);
        if let Some(closer) = predecessor.filter(|peer| peer.id.is_between(self.me.id, sender.id)) {
            cx.send_now(closer.node, Message::GetNeighbours);
        }
    }

    /// Keeps the first r nodes. In a small ring, the list ends when it has come round to this node.
    fn set_successors(&mut self, peers: impl IntoIterator<Item = Peer>) {
        self.successors.clear();
        for peer in peers.into_iter().take(self.config.parameters.successors as usize) {
            if self
                .successors
                .last()
                .is_some_and(|last| *last == self.me || !peer.id.is_up_to(last.id, self.me.id))
            {
                break;
            }
            self.successors.push(peer);
        }
    }

    /// The first finger that starts beyond the successor. A node that is alone, or still joining, has none.
    fn first_far_finger(&self) -> u32 {
        let successor = self.successors.first().filter(|peer| **peer != self.me);
        successor.map_or(BITS, |peer| BITS - self.me.id.distance_to(peer.id).leading_zeros())
    }

    /// Refreshes the next finger, or all of them.
    fn fix_fingers(&mut self, all: bool, cx: &mut Cx<'_>) {
        let far = self.first_far_finger()..BITS;
        self.fingers.retain(|finger, _| far.contains(finger));
        self.next_finger =
            if far.contains(&(self.next_finger + 1)) { self.next_finger + 1 } else { far.start };
        for finger in far {
            if all || finger == self.next_finger {
                self.find_successor(self.me.id.finger_start(finger), LookupFor::Finger(finger), cx.me, cx);
            }
        }
    }

    fn check_predecessor(&self, cx: &mut Cx<'_>) {
        if let Some(predecessor) = self.predecessor {
            cx.send_now(predecessor.node, Message::Ping { lookup: None });
            cx.set(Timer::Silent(predecessor.node), self.config.parameters.timeout);
        }
    }

    /// Removes a node that has failed or left from all tables.
    fn forget(&mut self, node: NodeId, cx: &mut Cx<'_>) {
        let was_successor = self.successors.first().is_some_and(|peer| peer.node == node);
        self.successors.retain(|peer| peer.node != node);
        self.fingers.retain(|_, peer| peer.node != node);
        self.predecessor = self.predecessor.filter(|peer| peer.node != node);
        if !was_successor {
            return;
        }
        if self.successors.is_empty() {
            // From any node, `stabilize` walks back along the predecessors.
            let known = self.fingers.values().chain(&self.predecessor).filter(|peer| **peer != self.me);
            self.successors.extend(known.min_by_key(|peer| self.me.id.distance_to(peer.id)));
        }
        if self.successors.is_empty() {
            self.join(cx);
        }
        self.stabilize(cx);
    }

    fn leave(&self, cx: &mut Cx<'_>) {
        for neighbour in self.predecessor.iter().chain(self.successors.first()) {
            let successors = self.successors.clone();
            cx.send_now(neighbour.node, Message::Leaving { predecessor: self.predecessor, successors });
        }
    }
}
