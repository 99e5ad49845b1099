//! The gateway writes a chunk: it sends the copies, collects receipts, and commits the entry with them.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, BlobId, NodeId, Time};
use serde::Serialize;

use super::layout::Nodes;
use super::node::Waiter;
use super::transfers::Direction;
use super::{CHUNK, Cx, Entry, FileError, Files, Location, NewChunk, NodeState, Receipt, Reply};

/// Room for what encryption adds to a chunk.
const OVERHEAD_MAX: usize = 1024;
/// The length of the longest chunk.
pub(super) const LENGTH_MAX: u32 = (CHUNK + OVERHEAD_MAX) as u32;

#[derive(Clone, Debug, Serialize)]
pub(super) struct Write {
    /// Who waits for the commit. Afterwards, the write continues until all copies have an answer.
    pub(super) waiter: Option<Waiter>,
    entry: Entry,
    blob: Blob,
    began: Time,
    copies: OrderedMap<NodeId, Attempt>,
    is_proposed: bool,
    /// Whether the chunk has had targets. It matters only for the metrics of a policy, so digests leave it out.
    #[serde(skip)]
    is_placed: bool,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
enum Attempt {
    Queued,
    Sent,
    Stored(Receipt),
    Failed,
    Full,
}

impl Write {
    fn count(&self, attempt: Attempt) -> usize {
        self.copies.values().filter(|other| **other == attempt).count()
    }

    /// The copies that are stored or on their way.
    fn hopeful(&self) -> usize {
        self.copies.len() - self.count(Attempt::Failed) - self.count(Attempt::Full)
    }

    fn receipts(&self) -> Vec<Receipt> {
        self.copies
            .values()
            .filter_map(|attempt| if let Attempt::Stored(receipt) = attempt { Some(*receipt) } else { None })
            .collect()
    }
}

impl Files {
    pub(super) fn write(&mut self, waiter: Waiter, mut entry: Entry, blob: Blob, cx: &mut Cx<'_>) {
        let id = blob.id();
        if entry.chunk_mut().is_none()
            || blob.length() > u64::from(LENGTH_MAX)
            || self.writes.contains_key(&id)
        {
            return self.reply(waiter, Reply::Refused(FileError::Invalid), cx);
        }

        self.writes.insert(
            id,
            Write {
                waiter: Some(waiter),
                entry,
                blob,
                began: cx.now,
                copies: OrderedMap::new(),
                is_proposed: false,
                is_placed: false,
            },
        );
        self.place(id, false, cx);
    }

    /// Sends the chunk to further nodes until it has enough. Nodes that did not answer of late are the last resort.
    fn place(&mut self, id: BlobId, is_last_resort: bool, cx: &mut Cx<'_>) {
        let Some(write) = self.writes.get_mut(&id) else { return };
        let allowed = |node| match write.copies.get(&node) {
            Some(attempt) => !matches!(attempt, Attempt::Failed | Attempt::Full),
            None => is_last_resort || !self.transfers.is_suspect(node),
        };
        let length = write.blob.length();
        let chunk = Location { id, length: length as u32, holders: Nodes::new() };
        let targets = if write.is_placed {
            self.placement.targets(&self.layout, &chunk, &allowed)
        } else {
            self.placement.first_targets(&self.layout, &chunk, &allowed)
        };
        write.is_placed |= !targets.is_empty();
        for node in targets {
            if !write.copies.contains_key(&node) && write.hopeful() < self.layout.copies.into() {
                let is_sent = self.transfers.begin(
                    node,
                    id,
                    length,
                    Some(write.blob.clone()),
                    self.config.parameters.window.0,
                    cx,
                );
                write.copies.insert(node, if is_sent { Attempt::Sent } else { Attempt::Queued });
            }
        }
        self.advance_write(id, cx);
    }

    /// Proposes the writes that have enough receipts, after the quorum has fallen.
    pub(super) fn advance_writes(&mut self, cx: &mut Cx<'_>) {
        for id in self.writes.keys().copied().collect::<Vec<_>>() {
            self.advance_write(id, cx);
        }
    }

    fn advance_write(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let Some(write) = self.writes.get_mut(&id) else { return };
        let (receipts, quorum) = (write.receipts(), usize::from(self.layout.write_quorum.max(1)));
        if write.waiter.is_none() && receipts.len() == write.hopeful() {
            self.writes.remove(&id);
        } else if write.is_proposed {
            // The log answers in any case.
        } else if receipts.len() >= quorum && write.count(Attempt::Queued) == 0 {
            // Waiting until all copies have left keeps fast clients from filling the queue of the slowest node.
            write.is_proposed = true;
            let mut entry = write.entry.clone();
            if let Some(chunk) = entry.chunk_mut() {
                *chunk = Some(NewChunk { id, length: write.blob.length() as u32, receipts });
            }
            self.run(Waiter::Write(id), entry.into(), cx);
        } else if write.hopeful() < quorum {
            let up = self
                .layout
                .nodes
                .iter()
                .filter(|(_, known)| known.state == NodeState::Up && known.assignment.weight > 0);
            let (free, full): (Vec<_>, Vec<_>) = up.partition(|(node, known)| {
                known.accepts(write.blob.length() as u32) && write.copies.get(*node) != Some(&Attempt::Full)
            });
            if free.len() < quorum && !full.is_empty() {
                self.fail_write(id, FileError::Full, cx);
            }
        }
    }

    fn fail_write(&mut self, id: BlobId, error: FileError, cx: &mut Cx<'_>) {
        self.transfers.cancel(Direction::Store, id);
        if let Some(waiter) = self.writes.remove(&id).and_then(|write| write.waiter) {
            self.reply(waiter, Reply::Refused(error), cx);
        }
    }

    /// Records how a copy fares, unless it is stored.
    fn set_attempt(&mut self, node: NodeId, id: BlobId, attempt: Attempt, cx: &mut Cx<'_>) {
        let Some(write) = self.writes.get_mut(&id) else { return };
        if !matches!(write.copies.get(&node), Some(Attempt::Stored(_))) {
            write.copies.insert(node, attempt);
        }
        match attempt {
            Attempt::Failed | Attempt::Full => self.place(id, false, cx),
            _ => self.advance_write(id, cx),
        }
    }

    /// A node has stored a chunk.
    pub(super) fn on_stored(&mut self, from: NodeId, id: BlobId, receipt: Receipt, cx: &mut Cx<'_>) {
        self.end_attempt(from, id, Attempt::Stored(receipt), cx);
    }

    /// A node has declined a chunk, because it is full or not ready.
    pub(super) fn on_not_stored(&mut self, from: NodeId, id: BlobId, is_full: bool, cx: &mut Cx<'_>) {
        self.end_attempt(from, id, if is_full { Attempt::Full } else { Attempt::Failed }, cx);
    }

    fn end_attempt(&mut self, node: NodeId, id: BlobId, attempt: Attempt, cx: &mut Cx<'_>) {
        // The answer makes room in the window for chunks that were queued.
        for next in self.transfers.end(node, Direction::Store, id, cx) {
            self.set_attempt(node, next, Attempt::Sent, cx);
        }
        self.set_attempt(node, id, attempt, cx);
    }

    pub(super) fn replace_copy(&mut self, node: NodeId, id: BlobId, cx: &mut Cx<'_>) {
        self.set_attempt(node, id, Attempt::Failed, cx);
    }

    pub(super) fn on_committed(&mut self, id: BlobId, reply: Reply, cx: &mut Cx<'_>) {
        let Some(write) = self.writes.get_mut(&id) else { return };
        if reply == Reply::Refused(FileError::Stale) {
            // The next heartbeat asks for new receipts.
            write.is_proposed = false;
            write.copies.clear();
        } else if let Some(waiter) = write.waiter.take() {
            self.advance_write(id, cx);
            self.reply(waiter, reply, cx);
        }
    }

    /// Tries again where too few nodes have answered, and gives up what has taken too long.
    pub(super) fn retry_writes(&mut self, cx: &mut Cx<'_>) {
        for id in self.writes.keys().copied().collect::<Vec<_>>() {
            let Some(write) =
                self.writes.get_mut(&id).filter(|write| !write.is_proposed || write.waiter.is_none())
            else {
                continue;
            };
            let is_slow = cx.now.since(write.began) >= self.config.parameters.timeout;
            if cx.now.since(write.began) >= self.config.parameters.log.patience {
                self.fail_write(id, FileError::TooFewNodes, cx);
            } else if write.hopeful() < self.layout.write_quorum.max(1).into() {
                write.copies.retain(|_, attempt| *attempt != Attempt::Failed);
                self.place(id, true, cx);
            } else if is_slow && write.receipts().len() >= self.layout.write_quorum.into() {
                // Repair makes the copy for which a slow node has no time.
                self.transfers.cancel(Direction::Store, id);
                write.copies.retain(|_, attempt| *attempt != Attempt::Queued);
                self.advance_write(id, cx);
            }
        }
    }
}
