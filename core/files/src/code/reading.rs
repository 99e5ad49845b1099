//! A node reads a coded chunk: it fetches shards from several nodes at the same time, and decodes them.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Blob, BlobId, NodeId, Time};
use serde::Serialize;

use super::Code;
use crate::gateway::transfers::{Direction, Patience};
use crate::layout::Nodes;
use crate::node::Waiter;
use crate::{Cx, FileError, Files, Location, Reply};

#[derive(Clone, Debug, Serialize)]
pub(crate) struct ShardRead {
    code: Code,
    chunk: Location,
    pub(crate) waiters: Vec<Waiter>,
    pub(crate) patience: Patience,
    shards: OrderedMap<NodeId, Blob>,
    /// The nodes that were asked in this round, or whose shards are here.
    asked: Nodes,
    /// Those whose answers are due.
    awaited: OrderedSet<NodeId>,
    /// Whether one of them gave no answer, so that another round may help.
    is_unsure: bool,
    /// Whether it has left a slow node for a faster one.
    is_hedged: bool,
}

impl Files {
    pub(crate) fn read_shards(&mut self, code: Code, waiter: Waiter, chunk: Location, cx: &mut Cx<'_>) {
        let id = chunk.id;
        let read = self.shard_reads.entry(id).or_insert_with(|| ShardRead {
            code,
            chunk,
            waiters: Vec::new(),
            patience: Patience::new(cx.now, &self.config.parameters),
            shards: OrderedMap::new(),
            asked: Nodes::new(),
            awaited: OrderedSet::new(),
            is_unsure: false,
            is_hedged: false,
        });
        read.waiters.push(waiter);
        self.ask_for_shards(id, cx);
    }

    /// Asks further nodes until enough shards are here or on their way.
    fn ask_for_shards(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        while let Some(read) = self.shard_reads.get(&id)
            && read.shards.len() + read.awaited.len() < read.code.data.into()
        {
            let Some(node) = self.next_source(&read.chunk, &read.asked, cx) else {
                if read.awaited.is_empty() && !read.is_unsure {
                    self.end_shard_read(id, &Reply::Refused(FileError::Unreadable), cx);
                }
                return;
            };
            self.transfers.begin(node, id, read.chunk.length.into(), None, &self.config.parameters, cx);
            if let Some(read) = self.shard_reads.get_mut(&id) {
                read.asked.push(node);
                read.awaited.insert(node);
            }
        }
    }

    /// A node has sent its shard, or has said that it has none.
    pub(crate) fn on_shard(&mut self, from: NodeId, id: BlobId, shard: Option<Blob>, cx: &mut Cx<'_>) {
        let Some(read) = self.shard_reads.get_mut(&id) else { return };
        read.awaited.remove(&from);
        if let Some(shard) = shard {
            read.shards.insert(from, shard);
            // It may be the late answer to an earlier round.
            if !read.asked.contains(&from) {
                read.asked.push(from);
            }
        }
        if read.shards.len() < read.code.data.into() {
            return self.ask_for_shards(id, cx);
        }
        let reply =
            read.code.decode(id, &read.shards).map_or(Reply::Refused(FileError::Unreadable), Reply::Chunk);
        self.end_shard_read(id, &reply, cx);
    }

    /// A node has not answered.
    pub(crate) fn read_other_shard(&mut self, node: NodeId, id: BlobId, cx: &mut Cx<'_>) {
        if let Some(read) = self.shard_reads.get_mut(&id)
            && read.awaited.remove(&node)
        {
            read.is_unsure = true;
            self.ask_for_shards(id, cx);
        }
    }

    /// Asks a further holder for each shard that is still awaited, as far as there are any.
    pub(crate) fn hedge_shards(&mut self, id: BlobId, began: Time, cx: &mut Cx<'_>) {
        let Some(read) = self.shard_reads.get(&id).filter(|read| read.patience.began == began) else {
            return;
        };
        for node in read.awaited.clone() {
            if self
                .shard_reads
                .get(&id)
                .is_some_and(|read| self.unasked_holders(&read.chunk, &read.asked).next().is_some())
            {
                self.read_other_shard(node, id, cx);
            }
        }
    }

    fn end_shard_read(&mut self, id: BlobId, reply: &Reply, cx: &mut Cx<'_>) {
        self.transfers.cancel(Direction::Fetch, id);
        for waiter in self.shard_reads.remove(&id).into_iter().flat_map(|read| read.waiters) {
            self.reply(waiter, reply.clone(), cx);
        }
    }

    /// Waits, hedges and gives up as the read of a whole copy does.
    pub(crate) fn retry_shard_reads(&mut self, cx: &mut Cx<'_>) {
        for id in self.shard_reads.keys().copied().collect::<Vec<_>>() {
            let Some(read) = self.shard_reads.get(&id) else { continue };
            let parameters = &self.config.parameters;
            let is_moving = read
                .awaited
                .iter()
                .any(|node| self.transfers.is_moving(*node, Direction::Fetch, cx.now, parameters));
            let slow = read.awaited.iter().copied().find(|node| self.is_too_slow(*node, &read.waiters, cx));
            let may_hedge = !read.is_hedged && self.has_better_source(&read.chunk, &read.asked, cx);
            let awaits_contact = self.awaits_next_contact(id, &read.waiters, cx.now);

            let Some(read) = self.shard_reads.get_mut(&id) else { continue };
            if !read.patience.lasts(is_moving, cx.now, parameters) && !awaits_contact {
                self.end_shard_read(id, &Reply::Refused(FileError::Unreadable), cx);
            } else if may_hedge && let Some(node) = slow {
                read.is_hedged = true;
                self.read_other_shard(node, id, cx);
            } else if read.awaited.is_empty() && read.patience.take_retry(cx.now, parameters) {
                read.asked = read.shards.keys().copied().collect();
                read.is_unsure = false;
                self.ask_for_shards(id, cx);
            }
        }
    }
}
