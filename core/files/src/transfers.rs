//! Flow control and timeouts for the chunks that travel between this node and each other one.

use std::collections::VecDeque;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, BlobId, NodeId, Time};
use serde::Serialize;

use super::{Cx, Files, Message};

/// A node that has not answered is avoided for so many timeouts.
const AVOIDED: u64 = 3;
/// The window to the node's own disk, where no link limits it.
const OWN_WINDOW: u64 = 16 << 20;

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) enum Direction {
    Store,
    Fetch,
}

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Transfers {
    channels: OrderedMap<(NodeId, Direction), Channel>,
    /// The nodes that do not answer, and until when others are preferred.
    suspects: OrderedMap<NodeId, Time>,
}

#[derive(Clone, Debug, Default, Serialize)]
struct Channel {
    /// No further chunk leaves while so many bytes are in flight.
    window: u64,
    /// What waits for room in the window.
    queue: VecDeque<Queued>,
    /// What has no answer yet, the oldest first.
    in_flight: VecDeque<InFlight>,
    /// The sum of the lengths in flight.
    bytes: u64,
}

#[derive(Clone, Debug, Serialize)]
struct Queued {
    id: BlobId,
    length: u64,
    /// The content of a chunk that is to be stored. None for a chunk that is to be fetched.
    blob: Option<Blob>,
}

#[derive(Clone, Debug, Serialize)]
struct InFlight {
    id: BlobId,
    length: u64,
    /// When its timeout began.
    since: Time,
}

impl Channel {
    /// Sends what fits into the window, and returns it.
    fn send(&mut self, to: NodeId, cx: &mut Cx<'_>) -> Vec<BlobId> {
        let mut sent = Vec::new();
        while self.bytes < self.window
            && let Some(Queued { id, length, blob }) = self.queue.pop_front()
        {
            match blob {
                Some(blob) => cx.send_blob_now(to, Message::Store, blob),
                None => cx.send_now(to, Message::Fetch(id)),
            }
            self.in_flight.push_back(InFlight { id, length, since: cx.now });
            self.bytes += length;
            sent.push(id);
        }
        sent
    }
}

impl Transfers {
    pub(super) fn is_suspect(&self, node: NodeId) -> bool {
        self.suspects.contains_key(&node)
    }

    /// The bytes that this node has asked of another one.
    pub(super) fn load(&self, node: NodeId) -> u64 {
        self.channels
            .get(&(node, Direction::Fetch))
            .map_or(0, |channel| channel.bytes * (1 + channel.queue.len() as u64))
    }

    /// Stores a blob on a node, or fetches the chunk if there is no blob. Returns false if that must wait for room.
    pub(super) fn begin(
        &mut self,
        node: NodeId,
        id: BlobId,
        length: u64,
        blob: Option<Blob>,
        window: u64,
        cx: &mut Cx<'_>,
    ) -> bool {
        let direction = if blob.is_some() { Direction::Store } else { Direction::Fetch };
        let channel = self.channels.entry((node, direction)).or_default();
        channel.window = if node == cx.me { OWN_WINDOW } else { window };
        channel.queue.push_back(Queued { id, length, blob });
        channel.send(node, cx);
        channel.queue.is_empty()
    }

    /// Forgets the transfers of a chunk that still wait for room.
    pub(super) fn cancel(&mut self, direction: Direction, id: BlobId) {
        for (_, channel) in self.channels.iter_mut().filter(|((_, way), _)| *way == direction) {
            channel.queue.retain(|queued| queued.id != id);
        }
    }

    /// A node has answered. Returns the chunks that are sent in the place of this one.
    pub(super) fn end(
        &mut self,
        node: NodeId,
        direction: Direction,
        id: BlobId,
        cx: &mut Cx<'_>,
    ) -> Vec<BlobId> {
        self.suspects.remove(&node);
        let Some(channel) = self.channels.get_mut(&(node, direction)) else { return Vec::new() };
        let place = channel.in_flight.iter().position(|sent| sent.id == id);
        if let Some(answered) = place.and_then(|at| channel.in_flight.remove(at)) {
            channel.bytes -= answered.length;
        }
        debug_assert!(
            !channel.in_flight.is_empty() || channel.bytes == 0,
            "an idle channel has its whole window"
        );
        // On a slow link, each chunk has its time once those before it are through.
        if place == Some(0)
            && let Some(next) = channel.in_flight.front_mut()
        {
            next.since = cx.now;
        }
        channel.send(node, cx)
    }
}

impl Files {
    pub(super) fn on_link(&mut self, peer: NodeId, is_up: bool, cx: &mut Cx<'_>) {
        if is_up {
            self.transfers.suspects.remove(&peer);
        } else {
            self.give_up_on(peer, Time(u64::MAX), cx);
        }
    }

    pub(super) fn expire_transfers(&mut self, cx: &mut Cx<'_>) {
        let timeout = self.config.parameters.timeout;
        self.transfers.suspects.retain(|_, until| cx.now < *until);
        self.transfers.channels.retain(|_, channel| !channel.in_flight.is_empty());
        let late = self
            .transfers
            .channels
            .iter()
            .filter(|(_, channel)| cx.now.since(channel.in_flight[0].since) >= timeout);
        for node in late.map(|((node, _), _)| *node).collect::<Vec<_>>() {
            self.give_up_on(node, cx.now + timeout * AVOIDED, cx);
        }
    }

    /// Lets all transfers with a node fail, so that other nodes take its place.
    fn give_up_on(&mut self, node: NodeId, until: Time, cx: &mut Cx<'_>) {
        let avoided = self.transfers.suspects.entry(node).or_default();
        *avoided = until.max(*avoided);
        for direction in [Direction::Store, Direction::Fetch] {
            let Channel { queue, in_flight, .. } =
                self.transfers.channels.remove(&(node, direction)).unwrap_or_default();
            for id in in_flight.iter().map(|sent| sent.id).chain(queue.iter().map(|queued| queued.id)) {
                match direction {
                    Direction::Store => self.replace_copy(node, id, cx),
                    Direction::Fetch => self.read_elsewhere(node, id, cx),
                }
            }
        }
    }
}
