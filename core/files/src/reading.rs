//! A node reads a chunk: from its own disk, from a holder, or from any node if the chunk has moved.

use seedbed_contract::{Blob, BlobId, NodeId, Time};
use serde::Serialize;

use super::distance;
use super::layout::Nodes;
use super::node::Waiter;
use super::transfers::Direction;
use super::{Cx, FileError, Files, Location, NodeState, Reply};

#[derive(Clone, Debug, Serialize)]
pub(super) struct Read {
    chunk: Location,
    pub(super) waiters: Vec<Waiter>,
    deadline: Time,
    /// The nodes that were asked in this round, and the one whose answer is due.
    asked: Nodes,
    awaited: Option<NodeId>,
    /// Whether one of them gave no answer, so that another round may help.
    is_unsure: bool,
}

impl Files {
    pub(super) fn read(&mut self, waiter: Waiter, chunk: Location, cx: &mut Cx<'_>) {
        let (id, deadline) = (chunk.id, cx.now + self.config.parameters.log.patience);
        if let Some(read) = self.reads.get_mut(&id) {
            return read.waiters.push(waiter);
        }
        self.reads.insert(
            id,
            Read {
                chunk,
                waiters: vec![waiter],
                deadline,
                asked: Nodes::new(),
                awaited: None,
                is_unsure: false,
            },
        );
        self.ask_next(id, cx);
    }

    fn ask_next(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let Some(read) = self.reads.get_mut(&id) else { return };
        let is_up = |node: &NodeId| {
            self.layout.nodes.get(node).is_none_or(|known| known.state == NodeState::Up)
                && !self.transfers.is_suspect(*node)
        };
        let holders = &read.chunk.holders;
        let is_here =
            self.inventory.has(id) && !self.transfers.is_suspect(cx.me) && !read.asked.contains(&cx.me);
        read.awaited = is_here.then_some(cx.me).or_else(|| {
            let nodes = holders.iter().chain(self.layout.nodes.keys().filter(|node| is_up(node))).copied();
            nodes.filter(|node| !read.asked.contains(node)).min_by_key(|node| {
                (!is_up(node), !holders.contains(node), self.transfers.load(*node), distance(id, *node))
            })
        });
        if let Some(node) = read.awaited {
            read.asked.push(node);
            self.transfers.begin(
                node,
                id,
                read.chunk.length.into(),
                None,
                self.config.parameters.window.0,
                cx,
            );
        } else if !read.is_unsure {
            self.end_read(id, &Reply::Refused(FileError::Unreadable), cx);
        }
    }

    pub(super) fn on_fetched(&mut self, from: NodeId, id: BlobId, blob: Option<Blob>, cx: &mut Cx<'_>) {
        self.transfers.end(from, Direction::Fetch, id, cx);
        match blob {
            Some(blob) => self.end_read(id, &Reply::Chunk(blob), cx),
            None if self.reads.get(&id).is_some_and(|read| read.awaited == Some(from)) => {
                self.ask_next(id, cx)
            }
            None => {}
        }
    }

    /// A node has not answered.
    pub(super) fn read_elsewhere(&mut self, node: NodeId, id: BlobId, cx: &mut Cx<'_>) {
        if let Some(read) = self.reads.get_mut(&id).filter(|read| read.awaited == Some(node)) {
            read.is_unsure = true;
            self.ask_next(id, cx);
        }
    }

    fn end_read(&mut self, id: BlobId, reply: &Reply, cx: &mut Cx<'_>) {
        for waiter in self.reads.remove(&id).into_iter().flat_map(|read| read.waiters) {
            self.reply(waiter, reply.clone(), cx);
        }
    }

    pub(super) fn retry_reads(&mut self, cx: &mut Cx<'_>) {
        for id in self.reads.keys().copied().collect::<Vec<_>>() {
            let Some(read) = self.reads.get_mut(&id) else { continue };
            if read.deadline <= cx.now {
                self.transfers.cancel(Direction::Fetch, id);
                self.end_read(id, &Reply::Refused(FileError::Unreadable), cx);
            } else if read.awaited.is_none() {
                (read.asked, read.is_unsure) = (Nodes::new(), false);
                self.ask_next(id, cx);
            }
        }
    }
}
