//! What nodes need that hand requests to each other: heartbeats with a status, and blobs under flow control.
//!
//! A node sends a blob again until its peer acknowledges it, or is lost. At most one life of the peer gets it, and only once.

use std::collections::VecDeque;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Blob, Context, Data, Duration, Lane, Members, NodeId, Protocol, Time};
use serde::{Deserialize, Serialize};

/// How often the owner of a mesh lets it beat.
pub const HEARTBEAT: Duration = Duration::from_millis(500);
/// A peer that is silent for so long is lost.
const SILENCE: Duration = Duration::from_secs(2);
/// The bytes and the blobs on their way to one peer.
const WINDOW: (u64, usize) = (2 << 20, 256);
/// A lost peer may not have lost this node, and still wait for its answers. They are kept for so long.
const FORGOTTEN: Duration = Duration::from_secs(10);
/// Further bytes and blobs for one peer are refused.
const QUEUED_MAX: (u64, usize) = (256 << 20, 8192);

/// A message between two nodes, with a status `S` or with a header `H` that describes a blob.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Packet<S, H> {
    /// The sender's incarnation, which is random, and its status.
    Heartbeat(u64, S),
    /// Comes with a blob.
    Data {
        /// The incarnations of sender and receiver.
        incarnations: (u64, u64),
        /// It rises with each blob of the sender.
        number: u64,
        /// The sender has finished with all lower numbers.
        floor: u64,
        /// What the blob is.
        header: H,
    },
    /// The blob with this number has arrived.
    Ack(u64),
}

impl<S, H> Packet<S, H> {
    /// The lane on which it travels: blobs must not delay heartbeats.
    pub const fn lane(&self) -> Lane {
        if matches!(self, Self::Data { .. }) { Lane::Bulk } else { Lane::Control }
    }
}

/// What the owner of a mesh must handle.
#[derive(Debug)]
pub enum Arrival<H> {
    /// A blob has arrived for the first time, with its header.
    Blob(H, Blob),
    /// The peer has started again, and has forgotten its requests.
    Restart,
}

/// What one node knows of its peers, and the blobs that wait for them.
#[derive(Clone, Debug, Serialize)]
pub struct Mesh<S, H> {
    members: Vec<NodeId>,
    incarnation: u64,
    last: u64,
    peers: OrderedMap<NodeId, Peer<S, H>>,
    /// For each incarnation of a sender: its floor, and the numbers that have arrived from there on.
    seen: OrderedMap<u64, (u64, OrderedSet<u64>)>,
}

#[derive(Clone, Debug, Serialize)]
struct Peer<S, H> {
    incarnation: u64,
    status: S,
    heard: Time,
    is_lost: bool,
    queue: VecDeque<(u64, H, Blob)>,
    bytes: u64,
    /// How many of the queue are sent, and when the peer last made progress.
    sent: (usize, Time),
}

impl<S: Data, H: Data> Mesh<S, H> {
    /// A mesh among the nodes from 0 up to this number, until the driver names the members.
    pub fn new(nodes: u32) -> Self {
        Self {
            members: (0..nodes).map(NodeId).collect(),
            incarnation: 0,
            last: 0,
            peers: OrderedMap::new(),
            seen: OrderedMap::new(),
        }
    }

    /// Draws the incarnation by which peers tell this life from earlier ones.
    pub fn start<P: Protocol>(&mut self, cx: &mut Context<'_, P>) {
        self.incarnation = cx.dice.below(1 << 52);
        self.last = self.incarnation;
    }

    /// A number that no earlier life of this node is likely to have used.
    pub const fn next_number(&mut self) -> u64 {
        self.last += 1;
        self.last
    }

    /// Sets the nodes that get heartbeats.
    pub fn set_members(&mut self, members: &Members) {
        self.members = members.voters.iter().chain(&*members.others).copied().collect();
    }

    /// The other nodes that are not lost.
    pub fn live(&self) -> impl Iterator<Item = (NodeId, &S)> {
        self.peers.iter().filter(|(_, peer)| !peer.is_lost).map(|(node, peer)| (*node, &peer.status))
    }

    /// The last status of a peer that is not lost.
    pub fn status_mut(&mut self, node: NodeId) -> Option<&mut S> {
        self.peers.get_mut(&node).filter(|peer| !peer.is_lost).map(|peer| &mut peer.status)
    }

    /// Counts a peer as lost until its next heartbeat.
    pub fn lose(&mut self, node: NodeId) {
        self.peers.get_mut(&node).into_iter().for_each(|peer| peer.is_lost = true);
    }

    /// Tells all members the status.
    pub fn tell<P: Protocol<Message: From<Packet<S, H>>>>(&self, status: &S, cx: &mut Context<'_, P>) {
        let me = cx.me;
        for node in self.members.iter().filter(|node| **node != me) {
            cx.send_now(*node, Packet::Heartbeat(self.incarnation, status.clone()).into());
        }
    }

    /// Sends heartbeats, and what is overdue. Returns the peers that are lost.
    pub fn beat<P: Protocol<Message: From<Packet<S, H>>>>(
        &mut self,
        status: &S,
        cx: &mut Context<'_, P>,
    ) -> Vec<NodeId> {
        self.tell(status, cx);
        let mut lost = Vec::new();
        for (node, peer) in self.peers.iter_mut().filter(|(_, peer)| !peer.is_lost) {
            if cx.now.since(peer.heard) >= SILENCE {
                lost.push(*node);
            } else if let Some((.., first)) = peer.queue.front()
                && cx.now.since(peer.sent.1) >= HEARTBEAT * (1 + (first.length() >> 18))
            {
                peer.sent.0 = 0;
                peer.flush(*node, self.incarnation, cx);
            }
        }
        lost.iter().for_each(|node| self.lose(*node));
        self.peers.retain(|_, peer| cx.now.since(peer.heard) < FORGOTTEN);
        lost
    }

    /// Returns false if the blob cannot leave.
    pub fn send<P: Protocol<Message: From<Packet<S, H>>>>(
        &mut self,
        to: NodeId,
        header: H,
        blob: Blob,
        cx: &mut Context<'_, P>,
    ) -> bool {
        let number = self.next_number();
        let has_room = |peer: &&mut Peer<S, H>| {
            blob.length() <= QUEUED_MAX.0 - peer.bytes && peer.queue.len() < QUEUED_MAX.1
        };
        let Some(peer) = self.peers.get_mut(&to).filter(has_room) else {
            return false;
        };
        peer.bytes += blob.length();
        peer.queue.push_back((number, header, blob));
        peer.flush(to, self.incarnation, cx);
        true
    }

    /// Handles a packet of a peer. Returns what the owner must handle.
    pub fn receive<P: Protocol<Message: From<Packet<S, H>>>>(
        &mut self,
        from: NodeId,
        packet: Packet<S, H>,
        blob: Option<Blob>,
        cx: &mut Context<'_, P>,
    ) -> Option<Arrival<H>> {
        match (packet, self.peers.get_mut(&from)) {
            (Packet::Heartbeat(incarnation, status), Some(peer)) if peer.incarnation == incarnation => {
                (peer.status, peer.heard, peer.is_lost) = (status, cx.now, false)
            }
            (Packet::Heartbeat(incarnation, status), _) => {
                let peer = Peer {
                    incarnation,
                    status,
                    heard: cx.now,
                    is_lost: false,
                    bytes: 0,
                    queue: VecDeque::new(),
                    sent: (0, cx.now),
                };
                return self.peers.insert(from, peer).map(|_| Arrival::Restart);
            }
            (Packet::Data { incarnations, number, floor, header }, Some(peer))
                if incarnations == (peer.incarnation, self.incarnation) =>
            {
                cx.send_now(from, Packet::Ack(number).into());
                let (lowest, seen) = self.seen.entry(peer.incarnation).or_default();
                *lowest = floor.max(*lowest);
                while seen.first().is_some_and(|first| first < lowest) {
                    seen.pop_first();
                }
                return (number >= *lowest && seen.insert(number)).then_some(Arrival::Blob(header, blob?));
            }
            (Packet::Ack(number), Some(peer)) => {
                let at = peer.queue.iter().take(peer.sent.0).position(|(other, ..)| *other == number)?;
                peer.bytes -= peer.queue.remove(at)?.2.length();
                peer.sent = (peer.sent.0 - 1, if at == 0 { cx.now } else { peer.sent.1 });
                peer.flush(from, self.incarnation, cx);
            }
            _ => {}
        }
        None
    }
}

impl<S, H: Clone> Peer<S, H> {
    fn flush<P: Protocol<Message: From<Packet<S, H>>>>(
        &mut self,
        to: NodeId,
        own: u64,
        cx: &mut Context<'_, P>,
    ) {
        let mut bytes: u64 = self.queue.iter().take(self.sent.0).map(|(.., blob)| blob.length()).sum();
        while bytes < WINDOW.0
            && self.sent.0 < WINDOW.1
            && let Some((number, header, blob)) = self.queue.get(self.sent.0)
        {
            let packet = Packet::Data {
                incarnations: (own, self.incarnation),
                number: *number,
                floor: self.queue[0].0,
                header: header.clone(),
            };
            cx.send_blob_now(to, packet.into(), blob.clone());
            bytes += blob.length();
            self.sent = (self.sent.0 + 1, if self.sent.0 == 0 { cx.now } else { self.sent.1 });
        }
    }
}
