//! A node reads a chunk: from its own disk, from a holder, or from any node if the chunk has moved.

use seedbed_contract::{Blob, BlobId, NodeId, Time};
use serde::Serialize;

use super::transfers::{Direction, Patience};
use crate::catalogue::SPREADS_LOAD;
use crate::layout::Nodes;
use crate::node::Waiter;
use crate::{Cx, FileError, Files, Location, NodeState, Reply, distance};

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Read {
    chunk: Location,
    pub(crate) waiters: Vec<Waiter>,
    pub(crate) patience: Patience,
    /// The nodes that were asked in this round, and the one whose answer is due.
    asked: Nodes,
    awaited: Option<NodeId>,
    /// Whether one of them gave no answer, so that another round may help.
    is_unsure: bool,
    /// Whether it has left a slow node for a faster one.
    is_hedged: bool,
}

impl Files {
    pub(crate) fn read(&mut self, waiter: Waiter, chunk: Location, cx: &mut Cx<'_>) {
        let id = chunk.id;
        let is_new = !self.reads.contains_key(&id) && !self.shard_reads.contains_key(&id);
        if let Some(delay) =
            self.config.parameters.hedge_after.filter(|_| is_new && !matches!(waiter, Waiter::Copy(_)))
        {
            self.alarms.set_hedge(id, delay, cx);
        }
        if let Some(code) = self.config.code {
            return self.read_shards(code, waiter, chunk, cx);
        }
        if let Some(read) = self.reads.get_mut(&id) {
            return read.waiters.push(waiter);
        }
        self.reads.insert(
            id,
            Read {
                chunk,
                waiters: vec![waiter],
                patience: Patience::new(cx.now, &self.config.parameters),
                asked: Nodes::new(),
                awaited: None,
                is_unsure: false,
                is_hedged: false,
            },
        );
        self.ask_next(id, cx);
    }

    /// The best node to fetch a chunk from, besides those that were asked.
    pub(crate) fn next_source(&self, chunk: &Location, asked: &[NodeId], cx: &mut Cx<'_>) -> Option<NodeId> {
        let Location { id, holders, .. } = chunk;
        if self.inventory.has(*id) && !self.transfers.is_suspect(cx.me) && !asked.contains(&cx.me) {
            return Some(cx.me);
        }
        let is_up = |node: &NodeId| {
            self.layout.nodes.get(node).is_none_or(|known| known.state == NodeState::Up)
                && !self.transfers.is_suspect(*node)
        };
        // A holder that is up beats all other nodes.
        let has_holder = holders.iter().any(|node| is_up(node) && !asked.contains(node));
        let others = self.layout.nodes.keys().take_while(|_| !has_holder).filter(|node| is_up(node));
        let nodes = holders.iter().chain(others).copied();
        // A gateway knows only its own load. So chance decides among equal holders, or all gateways would ask the same one.
        let spreads = cx.program_version >= SPREADS_LOAD;
        nodes.filter(|node| !asked.contains(node)).min_by_key(|node| {
            let is_far = spreads && !self.layout.share_zone(cx.me, *node);
            let lot = if spreads { cx.dice.below(u64::MAX) } else { distance(*id, *node) };
            let lags = self.transfers.lags(*node, Direction::Fetch, cx.now);
            (!is_up(node), !holders.contains(node), lags, is_far, self.transfers.load(*node), lot)
        })
    }

    /// Whether a holder that was not asked would be faster than one that lags. If all links are narrow, nobody lags. A second
    /// request would then only slow the first one down.
    pub(crate) fn has_better_source(&self, chunk: &Location, asked: &[NodeId], cx: &Cx<'_>) -> bool {
        self.unasked_holders(chunk, asked).any(|other| !self.transfers.lags(other, Direction::Fetch, cx.now))
    }

    /// The holders that are up, and that were not asked.
    pub(crate) fn unasked_holders(&self, chunk: &Location, asked: &[NodeId]) -> impl Iterator<Item = NodeId> {
        chunk.holders.iter().copied().filter(|other| {
            !asked.contains(other)
                && !self.transfers.is_suspect(*other)
                && self.layout.nodes.get(other).is_some_and(|known| known.state == NodeState::Up)
        })
    }

    /// Asks a second holder, if the read that has begun at this time still waits. The first answer wins.
    pub(crate) fn hedge(&mut self, id: BlobId, began: Time, cx: &mut Cx<'_>) {
        self.hedge_shards(id, began, cx);
        if let Some(read) = self.reads.get(&id).filter(|read| read.patience.began == began)
            && let Some(node) = read.awaited
            && self.unasked_holders(&read.chunk, &read.asked).next().is_some()
        {
            self.read_elsewhere(node, id, cx);
        }
    }

    fn ask_next(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let next = self.reads.get(&id).and_then(|read| self.next_source(&read.chunk, &read.asked, cx));
        let Some(read) = self.reads.get_mut(&id) else { return };
        read.awaited = next;
        if let Some(node) = read.awaited {
            read.asked.push(node);
            self.transfers.begin(node, id, read.chunk.length.into(), None, &self.config.parameters, cx);
        } else if !read.is_unsure {
            self.end_read(id, &Reply::Refused(FileError::Unreadable), cx);
        }
    }

    pub(crate) fn on_fetched(&mut self, from: NodeId, id: BlobId, blob: Option<Blob>, cx: &mut Cx<'_>) {
        self.end_transfer(from, Direction::Fetch, id, blob.is_some(), cx);
        match blob {
            _ if self.config.code.is_some() => self.on_shard(from, id, blob, cx),
            Some(blob) => self.end_read(id, &Reply::Chunk(blob), cx),
            None if self.reads.get(&id).is_some_and(|read| read.awaited == Some(from)) => {
                self.ask_next(id, cx)
            }
            None => {}
        }
    }

    pub(crate) fn on_read_advanced(&mut self, id: BlobId, now: Time) {
        if let Some(read) = self.reads.get_mut(&id) {
            read.patience.on_progress(now, &self.config.parameters);
        }
    }

    /// Whether a read outlasts its patience, because it is a repair that has some pieces. Other orders would take its place, and
    /// each contact would begin another chunk.
    pub(crate) fn awaits_next_contact(&self, id: BlobId, waiters: &[Waiter], now: Time) -> bool {
        self.transfers.has_begun(id, now) && waiters.iter().all(|waiter| matches!(waiter, Waiter::Copy(_)))
    }

    /// A node has not answered.
    pub(crate) fn read_elsewhere(&mut self, node: NodeId, id: BlobId, cx: &mut Cx<'_>) {
        self.read_other_shard(node, id, cx);
        if let Some(read) = self.reads.get_mut(&id).filter(|read| read.awaited == Some(node)) {
            read.is_unsure = true;
            self.ask_next(id, cx);
        }
    }

    fn end_read(&mut self, id: BlobId, reply: &Reply, cx: &mut Cx<'_>) {
        self.transfers.cancel(Direction::Fetch, id);
        for waiter in self.reads.remove(&id).into_iter().flat_map(|read| read.waiters) {
            self.reply(waiter, reply.clone(), cx);
        }
    }

    /// Whether a read should ask another holder instead of this one. A repair waits in the queue of a disk: it has filled
    /// that queue itself, and would read the chunk twice.
    pub(crate) fn is_too_slow(&self, holder: NodeId, waiters: &[Waiter], cx: &Cx<'_>) -> bool {
        let is_repair = waiters.iter().all(|waiter| matches!(waiter, Waiter::Copy(_)));
        let waits = cx.program_version >= SPREADS_LOAD
            && is_repair
            && self.transfers.is_queued(holder, Direction::Fetch, cx.now, &self.config.parameters);
        self.transfers.lags(holder, Direction::Fetch, cx.now) && !waits
    }

    pub(crate) fn retry_reads(&mut self, cx: &mut Cx<'_>) {
        self.retry_shard_reads(cx);
        for id in self.reads.keys().copied().collect::<Vec<_>>() {
            let has_better =
                self.reads.get(&id).is_some_and(|read| self.has_better_source(&read.chunk, &read.asked, cx));
            let is_slow =
                |read: &Read| read.awaited.is_some_and(|node| self.is_too_slow(node, &read.waiters, cx));
            let lags = self.reads.get(&id).is_some_and(is_slow);
            let awaits_contact =
                self.reads.get(&id).is_some_and(|read| self.awaits_next_contact(id, &read.waiters, cx.now));
            let Some(read) = self.reads.get_mut(&id) else { continue };
            let parameters = &self.config.parameters;
            let is_moving = |node| self.transfers.is_moving(node, Direction::Fetch, cx.now, parameters);
            if !read.patience.lasts(read.awaited.is_some_and(is_moving), cx.now, parameters)
                && !awaits_contact
            {
                self.end_read(id, &Reply::Refused(FileError::Unreadable), cx);
            } else if let Some(node) = read.awaited {
                // Only once: the other holders may lack the chunk, and the next round must then wait.
                if !read.is_hedged && lags && has_better {
                    read.is_hedged = true;
                    self.transfers.cancel(Direction::Fetch, id);
                    self.read_elsewhere(node, id, cx);
                }
            } else if read.patience.take_retry(cx.now, parameters) {
                (read.asked, read.is_unsure) = (Nodes::new(), false);
                self.ask_next(id, cx);
            }
        }
    }
}
