//! Plumtree pushes a broadcast along a spanning tree, and announces it on all other links. The announcements repair the tree.
//!
//! After Leitão, Pereira and Rodrigues, "Epidemic Broadcast Trees", SRDS 2007, section 3. All senders share one tree.
//!
//! This code leaves out three things, because no result here depends on them:
//!
//! - It does not collect announcements into batches.
//! - It lacks the optimization that shortens the paths of the tree.
//! - A node never forgets a broadcast.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use seedbed::contract::*;
use serde::{Deserialize, Serialize};

use super::hyparview::{self, HyParView};

seedbed::settings! {
    /// Parameters that a scenario can set in `[params]`.
    pub struct Parameters {
        /// The parameters of HyParView.
        pub membership: hyparview::Parameters = hyparview::Parameters::default();
        /// If false, no link is ever pruned. Each broadcast then floods the overlay, as in the paper on HyParView.
        pub prune: bool = true;
        /// How long a node waits for an announced broadcast before it asks for it.
        pub graft_after: Duration = Duration::from_millis(500), in Duration::from_millis(1)..=Duration::from_secs(3600);
        /// The metrics judge each broadcast this long after it began. The nodes do not use this.
        pub deadline: Duration = Duration::from_secs(5), in Duration::from_millis(1)..=Duration::from_secs(3600);
    }
}

/// The number of a broadcast. It also stands for the payload.
pub type BroadcastId = u64;

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    Membership(hyparview::Message),
    /// The payload, which has made `round` hops when it arrives.
    Gossip {
        id: BroadcastId,
        round: u32,
    },
    IHave {
        id: BroadcastId,
    },
    /// Adds the link to the tree, and asks for a payload.
    Graft {
        id: BroadcastId,
    },
    /// Removes the link from the tree.
    Prune,
}
impl Wire for Message {}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    Membership(hyparview::Timer),
    /// An announced broadcast has not arrived.
    Missing(BroadcastId),
}

/// The node has delivered a broadcast, which had made `round` hops.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Delivered {
    pub id: BroadcastId,
    pub round: u32,
}

/// How a node passes broadcasts to a neighbour.
#[derive(Clone, Copy, Serialize)]
enum Push {
    /// The link is part of the tree, and carries payloads.
    Eager,
    /// The link carries only announcements.
    Lazy,
}

#[derive(Clone, Serialize)]
pub struct Plumtree {
    #[serde(skip)]
    parameters: Arc<Parameters>,
    membership: HyParView,
    peers: BTreeMap<NodeId, Push>,
    /// The round in which each delivered broadcast has arrived.
    received: BTreeMap<BroadcastId, u32>,
    /// The neighbours that have announced each missing broadcast, in the order of their announcements.
    missing: BTreeMap<BroadcastId, VecDeque<NodeId>>,
}

type Cx<'a> = Context<'a, Plumtree>;

impl Protocol for Plumtree {
    const VERSION: u16 = 1;
    type Config = Parameters;
    type Message = Message;
    type Timer = Timer;
    type Command = BroadcastId;
    type Reply = ();
    type Record = Never;
    type Notice = Delivered;
    type Job = Never;
    type Outcome = Never;

    fn boot(parameters: &Arc<Parameters>, me: NodeId) -> Self {
        Self {
            parameters: parameters.clone(),
            membership: HyParView::boot(&Arc::new(parameters.membership.clone()), me),
            peers: BTreeMap::new(),
            received: BTreeMap::new(),
            missing: BTreeMap::new(),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { log } => self.step_membership(Input::Start { log }, cx),
            Input::Command { id, command } => {
                if !self.has_delivered(command) {
                    self.deliver(command, 0, cx.me, cx);
                }
                cx.reply_now(id, ());
            }
            Input::Message { from, message, .. } => self.receive(from, message, cx),
            Input::Timer { timer: Timer::Membership(timer) } => {
                self.step_membership(Input::Timer { timer }, cx)
            }
            Input::Timer { timer: Timer::Missing(id) } => self.graft(id, cx),
            Input::Members(_) | Input::Link { .. } | Input::Blob(_) => {}
        }
    }
}

impl Plumtree {
    pub fn has_delivered(&self, id: BroadcastId) -> bool {
        self.received.contains_key(&id)
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Membership(message) => {
                self.step_membership(Input::Message { from, message, blob: None }, cx)
            }
            Message::Gossip { id, round } if !self.has_delivered(id) => {
                self.deliver(id, round, from, cx);
                self.set_push(from, Push::Eager);
            }
            Message::Gossip { .. } if self.parameters.prune => {
                self.set_push(from, Push::Lazy);
                cx.send_now(from, Message::Prune);
            }
            Message::IHave { id } if !self.has_delivered(id) => {
                if !self.missing.contains_key(&id) {
                    cx.set(Timer::Missing(id), self.parameters.graft_after);
                }
                self.missing.entry(id).or_default().push_back(from);
            }
            Message::Gossip { .. } | Message::IHave { .. } => {}
            Message::Graft { id } => {
                self.set_push(from, Push::Eager);
                if let Some(round) = self.received.get(&id) {
                    cx.send_now(from, Message::Gossip { id, round: round.saturating_add(1) });
                }
            }
            Message::Prune => self.set_push(from, Push::Lazy),
        }
    }

    /// Delivers a new broadcast, and passes it to all neighbours but its sender.
    fn deliver(&mut self, id: BroadcastId, round: u32, sender: NodeId, cx: &mut Cx<'_>) {
        self.received.insert(id, round);
        cx.notify(Delivered { id, round });
        if self.missing.remove(&id).is_some() {
            cx.cancel(Timer::Missing(id));
        }
        for (&peer, push) in self.peers.iter().filter(|(peer, _)| **peer != sender) {
            match push {
                Push::Eager => cx.send_now(peer, Message::Gossip { id, round: round.saturating_add(1) }),
                Push::Lazy => cx.send_now(peer, Message::IHave { id }),
            }
        }
    }

    /// Repairs the tree through the first neighbour that has announced a missing broadcast.
    fn graft(&mut self, id: BroadcastId, cx: &mut Cx<'_>) {
        match self.missing.get_mut(&id).and_then(VecDeque::pop_front) {
            Some(peer) => {
                self.set_push(peer, Push::Eager);
                cx.send_now(peer, Message::Graft { id });
                // The answer takes only one round trip, so the next neighbour is asked sooner.
                cx.set(Timer::Missing(id), self.parameters.membership.timeout);
            }
            None => _ = self.missing.remove(&id),
        }
    }

    /// Does nothing if the peer is no longer a neighbour.
    fn set_push(&mut self, peer: NodeId, push: Push) {
        self.peers.entry(peer).and_modify(|present| *present = push);
    }

    fn step_membership(&mut self, input: InputOf<HyParView>, cx: &mut Cx<'_>) {
        for notice in cx.embed((), |cx| self.membership.step(input, cx)).notices {
            match notice {
                hyparview::Notice::NeighbourUp(peer) => _ = self.peers.insert(peer, Push::Eager),
                hyparview::Notice::NeighbourDown(peer) => {
                    self.peers.remove(&peer);
                    self.missing.values_mut().for_each(|announcers| announcers.retain(|node| *node != peer));
                }
            }
        }
    }
}

impl Embeds<HyParView> for Plumtree {
    type Slot = ();

    fn message((): (), message: hyparview::Message) -> Message {
        Message::Membership(message)
    }
    fn timer((): (), timer: hyparview::Timer) -> Timer {
        Timer::Membership(timer)
    }
    fn record((): (), record: Never) -> Never {
        record
    }
    fn job((): (), job: Never) -> Never {
        job
    }
    fn tag((): (), tag: Tag) -> Tag {
        Tag(tag.0 + 1)
    }
}
