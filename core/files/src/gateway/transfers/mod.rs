//! Flow control and failure detection for the chunks that travel between this node and each other one.
//!
//! A chunk is one message, which takes half a minute on the narrowest link. So a timeout cannot tell a slow transfer from a
//! failed one. While a chunk takes long, the node asks two questions:
//!
//! - A *ping* overtakes the chunks. Without an answer, the peer is down or cut off.
//! - A *marker* is a transfer without a chunk, which queues behind them. If markers are answered and an earlier chunk is not,
//!   then that chunk is lost, or the peer's disk hangs.
//!
//! If only the pings are answered, the link is busy, and the node waits. A peer whose disk works through a queue answers no marker
//! either.
//!
//! The node then sends nothing twice, and acknowledges a chunk once all its copies have arrived. A peer *lags* if a chunk takes
//! over a second, and `LAG_FACTOR` times as long as with another peer. Downloads then prefer other peers. Uploads go on with
//! their quorum, and repair adds the missing copies.
//!
//! If a slow link fails, its chunks travel in [pieces] from then on, until it is fast again.

mod channel;
mod pace;
mod patience;
mod pieces;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, BlobId, Duration, NodeId, Time};
use serde::Serialize;

use self::channel::{Channel, Failure, Queued};
pub(crate) use self::patience::Patience;
use self::pieces::{OUTAGE_MAX, PartialChunks};
use crate::catalogue::WITH_PIECES;
use crate::{Cx, Files, Parameters};

/// A node that has not answered, or that lags, is avoided for this many timeouts.
const AVOIDED: u64 = 3;
/// The pace of an idle channel is forgotten after this many timeouts.
const REMEMBERED: u64 = 5;
/// A node lags if a chunk takes N times as long as with another node.
const LAG_FACTOR: u64 = 4;

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) enum Direction {
    Store,
    Fetch,
}

const DIRECTIONS: [Direction; 2] = [Direction::Store, Direction::Fetch];

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Transfers {
    channels: OrderedMap<(NodeId, Direction), Channel>,
    /// The nodes that do not answer, and until when others are preferred.
    suspects: OrderedMap<NodeId, Time>,
    #[serde(skip_serializing_if = "PartialChunks::is_empty")]
    partial: PartialChunks,
}

impl Transfers {
    /// Whether pieces of a chunk have arrived so recently that their link may return.
    pub(crate) fn has_begun(&self, id: BlobId, now: Time) -> bool {
        self.partial.advanced_at(id).is_some_and(|at| now.since(at) < OUTAGE_MAX)
    }

    pub(crate) fn is_suspect(&self, node: NodeId) -> bool {
        self.suspects.contains_key(&node)
    }

    pub(crate) fn is_queued(
        &self,
        node: NodeId,
        direction: Direction,
        now: Time,
        parameters: &Parameters,
    ) -> bool {
        self.channels.get(&(node, direction)).is_some_and(|channel| channel.is_queued(now, parameters))
    }

    /// Whether a node works, but much more slowly than another one.
    pub(crate) fn lags(&self, node: NodeId, direction: Direction, now: Time) -> bool {
        self.channels.get(&(node, direction)).is_some_and(|channel| now < channel.lags_until)
    }

    /// Whether it is worth waiting for the transfers with a node.
    pub(crate) fn is_moving(
        &self,
        node: NodeId,
        direction: Direction,
        now: Time,
        parameters: &Parameters,
    ) -> bool {
        self.channels.get(&(node, direction)).is_some_and(|channel| {
            !channel.is_idle() && (!self.is_suspect(node) || channel.is_backed_up(now, parameters))
        })
    }

    /// Whether a chunk is on its way to a node that answers.
    pub(crate) fn is_storing(&self, node: NodeId, id: BlobId) -> bool {
        let channel = self.channels.get(&(node, Direction::Store));
        !self.is_suspect(node) && channel.is_some_and(|channel| channel.chunks().any(|other| other == id))
    }

    /// The bytes that this node has asked of another one.
    pub(crate) fn load(&self, node: NodeId) -> u64 {
        self.channels.get(&(node, Direction::Fetch)).map_or(0, Channel::load)
    }

    /// The channels to the other nodes that this one waits for.
    pub(crate) fn awaited(
        &self,
        me: NodeId,
        direction: Direction,
        now: Time,
    ) -> impl Iterator<Item = &Channel> {
        let awaited = self.channels.iter().filter(move |((node, way), channel)| {
            *node != me && *way == direction && !self.is_suspect(*node) && channel.lags_until <= now
        });
        awaited.map(|(_, channel)| channel)
    }

    /// Stores a blob on a node, or fetches the chunk if there is no blob. Returns false if that must wait for room.
    pub(crate) fn begin(
        &mut self,
        node: NodeId,
        id: BlobId,
        length: u64,
        blob: Option<Blob>,
        parameters: &Parameters,
        cx: &mut Cx<'_>,
    ) -> bool {
        let direction = if blob.is_some() { Direction::Store } else { Direction::Fetch };
        self.channels.entry((node, direction)).or_default().begin(
            node,
            Queued { id, length, blob, offset: 0 },
            parameters,
            cx,
        )
    }

    /// Forgets the transfers of a chunk that still wait for room.
    pub(crate) fn cancel(&mut self, direction: Direction, id: BlobId) {
        for (_, channel) in self.channels.iter_mut().filter(|((_, way), _)| *way == direction) {
            channel.cancel(id);
        }
    }

    /// The time that the fastest other node takes for a chunk of this length.
    fn best_time(&self, direction: Direction, length: u64, cx: &Cx<'_>) -> Option<Duration> {
        let time = |channel: &Channel| Some(channel.pace.time_for(length)?.max(channel.waited(cx.now)));
        self.awaited(cx.me, direction, cx.now).filter_map(time).min()
    }
}

impl Files {
    /// The channels in which chunks wait for the bandwidth of a link.
    pub(crate) fn backed_up(&self, direction: Direction, now: Time) -> impl Iterator<Item = &Channel> {
        let channels = self.transfers.awaited(self.me, direction, now);
        channels.filter(move |channel| channel.is_backed_up(now, &self.config.parameters))
    }

    pub(crate) fn on_link(&mut self, peer: NodeId, is_up: bool, cx: &mut Cx<'_>) {
        if is_up {
            self.transfers.suspects.remove(&peer);
        } else {
            self.give_up_on(peer, Failure::Expired, Time(u64::MAX), cx);
        }
    }

    /// A node has answered for a chunk or a marker. `is_delivered` says whether the bytes of a chunk have crossed the link.
    pub(crate) fn end_transfer(
        &mut self,
        node: NodeId,
        direction: Direction,
        id: BlobId,
        is_delivered: bool,
        cx: &mut Cx<'_>,
    ) {
        self.transfers.suspects.remove(&node);
        let Some(channel) = self.transfers.channels.get_mut(&(node, direction)) else { return };
        channel.on_answer(id, is_delivered, cx.now);
        self.fill_window(node, direction, cx);
    }

    pub(crate) fn on_transfer_pong(&mut self, from: NodeId, cx: &mut Cx<'_>) {
        for direction in DIRECTIONS {
            let Some(channel) = self.transfers.channels.get_mut(&(from, direction)) else { continue };
            let is_back = channel.resume_if_back(from, &self.config.parameters, cx);
            channel.on_pong(from, direction, cx);
            if is_back {
                // The contact may be short, so no pause before a retry must use it up.
                self.transfers.suspects.remove(&from);
                self.reads.values_mut().for_each(|read| read.patience.end_pause());
                self.shard_reads.values_mut().for_each(|read| read.patience.end_pause());
                self.writes.values_mut().for_each(|write| write.patience.end_pause());
                self.fill_window(from, direction, cx);
            }
        }
    }

    pub(crate) fn on_marker_passed(&mut self, node: NodeId, direction: Direction, cx: &mut Cx<'_>) {
        let Some(channel) = self.transfers.channels.get_mut(&(node, direction)) else { return };
        channel.on_marker(node, &self.config.parameters, cx);
        self.fill_window(node, direction, cx);
    }

    fn fill_window(&mut self, node: NodeId, direction: Direction, cx: &mut Cx<'_>) {
        let Some(channel) = self.transfers.channels.get_mut(&(node, direction)) else { return };
        for id in channel.send(node, &self.config.parameters, cx) {
            if direction == Direction::Store {
                self.on_copy_sent(node, id, cx);
            }
        }
    }

    pub(crate) fn watch_transfers(&mut self, cx: &mut Cx<'_>) {
        let remembered = self.config.parameters.timeout * REMEMBERED;
        self.transfers.suspects.retain(|_, until| cx.now < *until);
        self.transfers.partial.forget_if_stale(cx.now);
        self.transfers.channels.retain(|_, channel| {
            let remembered = if channel.has_pieces() { OUTAGE_MAX } else { remembered };
            !channel.is_idle() || cx.now.since(channel.since) < remembered
        });
        for (node, direction) in self.transfers.channels.keys().copied().collect::<Vec<_>>() {
            self.watch_channel(node, direction, cx);
        }
    }

    fn watch_channel(&mut self, node: NodeId, direction: Direction, cx: &mut Cx<'_>) {
        let waits_for_own_disk = node == cx.me && self.has_queued_for(node, direction, cx);
        let parameters = &self.config.parameters;
        let avoided_until = cx.now + parameters.timeout * AVOIDED;
        let channel = &self.transfers.channels[&(node, direction)];
        let Some(length) = channel.oldest_length() else { return };
        let waited = channel.waited(cx.now);
        let lags = waited >= parameters.grace()
            && self.transfers.best_time(direction, length, cx).is_some_and(|best| waited > best * LAG_FACTOR);

        let Some(channel) = self.transfers.channels.get_mut(&(node, direction)) else { return };
        if lags {
            channel.lags_until = avoided_until;
        }
        channel.probe(node, parameters, cx);
        match channel.failure(node == cx.me, cx.now, parameters).filter(|_| !waits_for_own_disk) {
            None => {}
            Some(Failure::Lost) => self.fail_transfers(node, direction, Failure::Lost, cx),
            Some(failure) => self.give_up_on(node, failure, avoided_until, cx),
        }
    }

    /// Lets all transfers with a node fail, so that other nodes take its place.
    fn give_up_on(&mut self, node: NodeId, failure: Failure, until: Time, cx: &mut Cx<'_>) {
        let avoided = self.transfers.suspects.entry(node).or_default();
        *avoided = until.max(*avoided);
        for direction in DIRECTIONS {
            self.fail_transfers(node, direction, failure, cx);
        }
    }

    fn fail_transfers(&mut self, node: NodeId, direction: Direction, failure: Failure, cx: &mut Cx<'_>) {
        let Some(channel) = self.transfers.channels.get_mut(&(node, direction)) else { return };
        if cx.version >= WITH_PIECES {
            channel.shorten_pieces(&self.config.parameters);
        }
        for id in channel.give_up(failure, cx.now) {
            match direction {
                Direction::Store => self.replace_copy(node, id, cx),
                Direction::Fetch => self.read_elsewhere(node, id, cx),
            }
        }
        self.fill_window(node, direction, cx);
    }
}
