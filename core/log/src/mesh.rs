//! A mesh of nodes that hand requests to each other: heartbeats with a status, and reliable blobs under flow control.
//!
//! A node resends a blob until its peer acknowledges it, or is lost. At most one incarnation of the peer gets it, and only once.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Blob, Context, Data, Duration, Lane, Members, NodeId, Protocol, Time};
use serde::{Deserialize, Serialize};

/// The interval at which the owner of a mesh calls [`Mesh::beat`].
pub const HEARTBEAT: Duration = Duration::from_millis(500);
/// A peer that is silent for this long is lost.
const PEER_TIMEOUT: Duration = Duration::from_secs(2);
/// No further blob is sent to a peer while this many bytes are in flight to it.
const WINDOW_BYTES: u64 = 2 << 20;
/// The maximum number of blobs in flight to one peer.
const WINDOW_BLOBS: usize = 256;
/// The maximum of bytes in flight that are resent without a loss probe first. With more, the link may just be slow.
const RESENT_BYTES_WITHOUT_PROBE_MAX: u64 = 4 << 10;
/// The time for which a silent peer's queue is kept. A lost peer may not have lost this node, and still wait for its answers.
const LOST_PEER_RETENTION: Duration = Duration::from_secs(10);
/// The maximum number of bytes that are queued for one peer, including those in flight. Further blobs are refused.
const QUEUED_BYTES_MAX: u64 = 256 << 20;
const QUEUED_BLOBS_MAX: usize = 8192;
const RANDOM_INCARNATION_BOUND: u64 = 1 << 52;

/// A message between two nodes, with a status `S` or with a header `H` that describes a blob.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Packet<S, H> {
    /// Tells that the sender is alive.
    Heartbeat(
        /// The sender's incarnation, which it draws at each start.
        u64,
        /// The sender's status.
        S,
    ),
    /// Carries a blob, or without one is a loss probe.
    Data {
        /// The incarnation of the sender, then that of the receiver.
        incarnations: (u64, u64),
        /// The sequence number, which rises with each blob of the sender.
        number: u64,
        /// The lowest number that the sender may still resend.
        floor: u64,
        /// The header that describes the blob.
        header: H,
    },
    /// Acknowledges a blob.
    Ack(
        /// The blob's number.
        u64,
    ),
}

impl<S, H> Packet<S, H> {
    /// The lane on which the packet travels: blobs must not delay heartbeats.
    pub const fn lane(&self) -> Lane {
        if matches!(self, Self::Data { .. }) { Lane::Bulk } else { Lane::Control }
    }
}

/// An event that the owner of a mesh must handle.
#[derive(Debug)]
pub enum Arrival<H> {
    /// A blob has arrived for the first time.
    Blob(
        /// The blob's header.
        H,
        /// The blob.
        Blob,
    ),
    /// The peer has started again, and has forgotten its requests.
    Restart,
}

/// One node's view of its peers, with the blobs that are queued for them.
#[derive(Clone, Debug, Serialize)]
pub struct Mesh<S, H> {
    members: Vec<NodeId>,
    incarnation: u64,
    last_number: u64,
    peers: OrderedMap<NodeId, Peer<S, H>>,
    /// The blobs that have arrived from each incarnation of a sender. An entry outlasts that in `peers`, because a forgotten peer
    /// may come back and send a blob again. No entry is ever removed.
    seen: OrderedMap<u64, ReceivedBlobs>,
}

/// One incarnation of another node, with its status and its queue of blobs.
#[derive(Clone, Debug, Serialize)]
struct Peer<S, H> {
    incarnation: u64,
    status: S,
    heard_at: Time,
    is_lost: bool,
    /// The blobs that the peer has not acknowledged, oldest first.
    queue: VecDeque<QueuedBlob<H>>,
    queued_bytes: u64,
    /// The number of blobs at the front of the queue that are in flight.
    in_flight: usize,
    /// When the oldest blob was last sent, or the one before it was acknowledged.
    progress_at: Time,
    #[serde(skip_serializing_if = "Option::is_none")]
    probe: Option<LossProbe>,
}

/// A packet that follows the blobs in flight. Once the peer has acknowledged it, these have arrived or are lost.
#[derive(Clone, Copy, Debug, Serialize)]
struct LossProbe {
    number: u64,
    /// The number of the last blob before the probe.
    follows: u64,
}

#[derive(Clone, Debug, Serialize)]
struct QueuedBlob<H> {
    number: u64,
    header: H,
    blob: Blob,
}

/// The numbers of the blobs that have arrived from one incarnation of a sender, by which duplicates are dropped.
#[derive(Clone, Debug, Default, Serialize)]
struct ReceivedBlobs {
    /// The lowest number that the sender may still resend.
    floor: u64,
    /// The numbers that have arrived, from the floor on.
    numbers: OrderedSet<u64>,
}

impl<S: Data, H: Data> Mesh<S, H> {
    /// A mesh among the nodes from 0 up to this number, until the driver names the members.
    pub fn new(nodes: u32) -> Self {
        Self {
            members: (0..nodes).map(NodeId).collect(),
            incarnation: 0,
            last_number: 0,
            peers: OrderedMap::new(),
            seen: OrderedMap::new(),
        }
    }

    /// Draws the incarnation by which peers tell this start of the node from earlier ones.
    pub fn start<P: Protocol>(&mut self, cx: &mut Context<'_, P>) {
        self.incarnation = cx.dice.below(RANDOM_INCARNATION_BOUND);
        self.last_number = self.incarnation;
    }

    /// Returns a new number, which no earlier incarnation of this node is likely to have used.
    pub const fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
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
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.is_lost = true;
        }
    }

    /// Sends a heartbeat with this status to all other members.
    pub fn tell<P: Protocol<Message: From<Packet<S, H>>>>(&self, status: &S, cx: &mut Context<'_, P>) {
        let me = cx.me;
        for node in self.members.iter().filter(|node| **node != me) {
            cx.send_now(*node, Packet::Heartbeat(self.incarnation, status.clone()).into());
        }
    }

    /// Sends heartbeats, and retransmits or probes for overdue blobs. Returns the peers that have just timed out.
    pub fn beat<P: Protocol<Message: From<Packet<S, H>>>>(
        &mut self,
        status: &S,
        cx: &mut Context<'_, P>,
    ) -> Vec<NodeId> {
        self.tell(status, cx);
        let mut lost = Vec::new();
        for (node, peer) in self.peers.iter_mut().filter(|(_, peer)| !peer.is_lost) {
            if cx.now.since(peer.heard_at) >= PEER_TIMEOUT {
                lost.push(*node);
            } else if peer.is_overdue(cx.now) && peer.bytes_in_flight() > RESENT_BYTES_WITHOUT_PROBE_MAX {
                cx.send_now(*node, peer.loss_probe(self.incarnation, &mut self.last_number).into());
            } else if peer.is_overdue(cx.now) {
                peer.rewind_window();
                peer.fill_window(*node, self.incarnation, cx);
            }
        }
        for node in &lost {
            self.lose(*node);
        }
        self.peers.retain(|_, peer| cx.now.since(peer.heard_at) < LOST_PEER_RETENTION);
        lost
    }

    /// Queues a blob for a peer. Returns false if the peer is unknown, or its queue is full.
    pub fn send<P: Protocol<Message: From<Packet<S, H>>>>(
        &mut self,
        to: NodeId,
        header: H,
        blob: Blob,
        cx: &mut Context<'_, P>,
    ) -> bool {
        let number = self.next_number();
        let Some(peer) = self.peers.get_mut(&to).filter(|peer| peer.has_room_for(&blob)) else {
            return false;
        };
        peer.queued_bytes += blob.length();
        peer.queue.push_back(QueuedBlob { number, header, blob });
        peer.fill_window(to, self.incarnation, cx);
        true
    }

    /// Handles a packet of a peer. Returns the event that the owner must handle, if any.
    pub fn receive<P: Protocol<Message: From<Packet<S, H>>>>(
        &mut self,
        from: NodeId,
        packet: Packet<S, H>,
        blob: Option<Blob>,
        cx: &mut Context<'_, P>,
    ) -> Option<Arrival<H>> {
        match packet {
            Packet::Heartbeat(incarnation, status) => self.on_heartbeat(from, incarnation, status, cx.now),
            Packet::Data { incarnations: (sender, receiver), number, floor, header } => {
                // A blob from or for another incarnation gets no acknowledgement.
                if sender != self.peers.get(&from)?.incarnation || receiver != self.incarnation {
                    return None;
                }
                // A repeated blob gets one, because the first may have been lost.
                cx.send_now(from, Packet::Ack(number).into());
                let is_new = self.seen.entry(sender).or_default().insert(number, floor);
                if is_new { Some(Arrival::Blob(header, blob?)) } else { None }
            }
            Packet::Ack(number) => {
                let peer = self.peers.get_mut(&from)?;
                if let Some(probe) = peer.probe.take_if(|probe| probe.number == number)
                    && peer.queue.front().is_some_and(|oldest| oldest.number <= probe.follows)
                {
                    peer.rewind_window();
                    peer.fill_window(from, self.incarnation, cx);
                } else if peer.on_ack(number, cx.now) {
                    peer.fill_window(from, self.incarnation, cx);
                }
                None
            }
        }
    }

    fn on_heartbeat(&mut self, from: NodeId, incarnation: u64, status: S, now: Time) -> Option<Arrival<H>> {
        if let Some(peer) = self.peers.get_mut(&from)
            && peer.incarnation == incarnation
        {
            peer.status = status;
            peer.heard_at = now;
            peer.is_lost = false;
            return None;
        }
        // The queue of an earlier incarnation is dropped, because that one may have got the blobs.
        let earlier_life = self.peers.insert(from, Peer::new(incarnation, status, now));
        earlier_life.map(|_| Arrival::Restart)
    }
}

impl<S, H: Clone> Peer<S, H> {
    const fn new(incarnation: u64, status: S, now: Time) -> Self {
        Self {
            incarnation,
            status,
            heard_at: now,
            is_lost: false,
            queue: VecDeque::new(),
            queued_bytes: 0,
            in_flight: 0,
            progress_at: now,
            probe: None,
        }
    }

    fn has_room_for(&self, blob: &Blob) -> bool {
        blob.length() <= QUEUED_BYTES_MAX - self.queued_bytes && self.queue.len() < QUEUED_BLOBS_MAX
    }

    fn is_overdue(&self, now: Time) -> bool {
        !self.queue.is_empty() && now.since(self.progress_at) >= HEARTBEAT
    }

    fn bytes_in_flight(&self) -> u64 {
        self.queue.iter().take(self.in_flight).map(|queued| queued.blob.length()).sum()
    }

    /// Makes the packet that follows the blobs on their lane. It has no blob, so the peer only acknowledges it.
    fn loss_probe(&mut self, own_incarnation: u64, last_number: &mut u64) -> Packet<S, H> {
        let last_sent = &self.queue[self.in_flight - 1];
        let probe = self.probe.get_or_insert_with(|| {
            *last_number += 1;
            LossProbe { number: *last_number, follows: last_sent.number }
        });
        Packet::Data {
            incarnations: (own_incarnation, self.incarnation),
            number: probe.number,
            floor: self.queue[0].number,
            header: last_sent.header.clone(),
        }
    }

    /// Counts no blob as in flight, so that the whole window is sent again.
    const fn rewind_window(&mut self) {
        self.in_flight = 0;
        self.probe = None;
    }

    /// Takes an acknowledged blob out of the queue. Returns false if it was not in flight.
    fn on_ack(&mut self, number: u64, now: Time) -> bool {
        let position = self.queue.iter().take(self.in_flight).position(|queued| queued.number == number);
        let Some(acknowledged) = position.and_then(|position| self.queue.remove(position)) else {
            return false;
        };
        self.queued_bytes -= acknowledged.blob.length();
        self.in_flight -= 1;
        // Only the oldest blob counts as progress. Otherwise, later ones would put off the repetition of a lost one.
        if position == Some(0) {
            self.progress_at = now;
        }
        true
    }

    fn fill_window<P: Protocol<Message: From<Packet<S, H>>>>(
        &mut self,
        to: NodeId,
        own_incarnation: u64,
        cx: &mut Context<'_, P>,
    ) {
        let mut bytes = self.bytes_in_flight();
        while bytes < WINDOW_BYTES
            && self.in_flight < WINDOW_BLOBS
            && let Some(next) = self.queue.get(self.in_flight)
        {
            let packet = Packet::Data {
                incarnations: (own_incarnation, self.incarnation),
                number: next.number,
                floor: self.queue[0].number,
                header: next.header.clone(),
            };
            cx.send_blob_now(to, packet.into(), next.blob.clone());
            bytes += next.blob.length();
            if self.in_flight == 0 {
                self.progress_at = cx.now;
            }
            self.in_flight += 1;
        }
    }
}

impl ReceivedBlobs {
    /// Records a blob's number, and the floor that came with it. Returns whether the blob is new.
    fn insert(&mut self, number: u64, floor: u64) -> bool {
        self.floor = self.floor.max(floor);
        while self.numbers.first().is_some_and(|first| *first < self.floor) {
            self.numbers.pop_first();
        }
        number >= self.floor && self.numbers.insert(number)
    }
}
