//! The gateway writes a chunk: it sends the copies, collects receipts, and commits the entry with them.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, BlobId, NodeId, Time};
use seedbed_core_log::Refusal;
use serde::Serialize;

use super::admission::BUSY;
use super::transfers::{Direction, Patience};
use crate::catalogue::WITH_CHUNKERS;
use crate::layout::Nodes;
use crate::node::Waiter;
use crate::{CHUNK, Cx, Entry, FileError, Files, Location, NewChunk, NodeState, Receipt, Reply, wire};

/// Room for what encryption adds to a chunk.
const OVERHEAD_MAX: usize = 1024;
/// The length of the longest chunk.
pub(crate) const LENGTH_MAX: u32 = (CHUNK + OVERHEAD_MAX) as u32;

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Write {
    /// Who waits for the commit. Afterwards, the write continues until all copies have an answer.
    pub(crate) waiter: Option<Waiter>,
    entry: Entry,
    blob: Blob,
    /// What each node gets: the length of the chunk, or that of a shard.
    #[serde(skip)]
    pub(crate) length: u64,
    pub(crate) patience: Patience,
    /// When the gateway last asked for newer receipts, or learned that it needs them.
    renewed: Time,
    copies: OrderedMap<NodeId, Attempt>,
    is_proposed: bool,
    /// Whether the chunk has had targets. It matters only for the metrics of a policy, so digests leave it out.
    #[serde(skip)]
    is_placed: bool,
}

/// A write that waits until another one of the same chunk has ended, because messages name a write by its chunk.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct QueuedWrite {
    pub(crate) waiter: Waiter,
    entry: Entry,
    blob: Blob,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
enum Attempt {
    Queued,
    Sent,
    Stored(Receipt),
    /// The catalogue has refused the receipts, but the node may still have the chunk.
    Stale(Receipt),
    Failed,
    Full,
}

const fn upload_of(entry: &Entry) -> Option<u64> {
    if let Entry::Append { upload, .. } = entry { Some(*upload) } else { None }
}

impl Write {
    /// The upload to which the chunk belongs. `None` for a file of one chunk.
    pub(crate) const fn upload(&self) -> Option<u64> {
        upload_of(&self.entry)
    }

    /// Whether this write is for the first chunk of a client's file, and no copy has left this node.
    pub(crate) fn may_be_refused(&self, me: NodeId) -> bool {
        matches!(self.waiter, Some(Waiter::Client(_)))
            && !self.is_proposed
            && !matches!(self.entry, Entry::Append { index: 1.., .. })
            && self.copies.iter().all(|(node, attempt)| *node == me || *attempt == Attempt::Queued)
    }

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
    pub(crate) fn write(&mut self, waiter: Waiter, mut entry: Entry, blob: Blob, cx: &mut Cx<'_>) {
        if entry.chunk_mut().is_none() || blob.length() > u64::from(LENGTH_MAX) {
            return self.reply(waiter, Reply::Refused(FileError::Invalid), cx);
        }
        // An earlier version would refuse some of these entries, and its replica would differ from the others.
        if self.config.chunking.is_some() && cx.version < WITH_CHUNKERS {
            return self.reply(waiter, Reply::Refused(Refusal::TooNew.into()), cx);
        }
        // A longer file was admitted before its upload began.
        if !self.admits_upload()
            && matches!(waiter, Waiter::Client(_))
            && !matches!(entry, Entry::Append { .. })
        {
            return self.reply(waiter, Reply::Refused(BUSY), cx);
        }
        if self.writes.contains_key(&blob.id()) {
            return self.queued_writes.push(QueuedWrite { waiter, entry, blob });
        }
        self.begin_write(waiter, entry, blob, cx);
    }

    /// Begins the queued writes whose chunks are free now, the oldest first.
    pub(crate) fn begin_queued_writes(&mut self, cx: &mut Cx<'_>) {
        while let Some(next) =
            self.queued_writes.iter().position(|queued| !self.writes.contains_key(&queued.blob.id()))
        {
            let QueuedWrite { waiter, entry, blob } = self.queued_writes.remove(next);
            self.begin_write(waiter, entry, blob, cx);
        }
    }

    fn begin_write(&mut self, waiter: Waiter, entry: Entry, blob: Blob, cx: &mut Cx<'_>) {
        let id = blob.id();
        self.writes.insert(
            id,
            Write {
                waiter: Some(waiter),
                entry,
                length: self.config.stored_length(&blob),
                blob,
                patience: Patience::new(cx.now, &self.config.parameters),
                renewed: cx.now,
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
        let length = write.length;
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
                    Some(self.config.stored_on(node, &write.blob)),
                    &self.config.parameters,
                    cx,
                );
                write.copies.insert(node, if is_sent { Attempt::Sent } else { Attempt::Queued });
            }
        }
        self.advance_write(id, cx);
    }

    /// Proposes the writes that have enough receipts, after the quorum has fallen.
    pub(crate) fn advance_writes(&mut self, cx: &mut Cx<'_>) {
        for id in self.writes.keys().copied().collect::<Vec<_>>() {
            self.advance_write(id, cx);
        }
    }

    fn advance_write(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let Some(write) = self.writes.get_mut(&id) else { return };
        let (receipts, quorum) = (write.receipts(), usize::from(self.layout.write_quorum.max(1)));
        let is_slow = cx.now.since(write.patience.began) >= self.config.parameters.probe_interval();
        let is_awaited = |(node, attempt): (&NodeId, &Attempt)| {
            // Waiting until all copies have left keeps fast clients from filling the queue of the slowest node. On narrow
            // links they must also arrive, or repair would send them a second time.
            (*attempt == Attempt::Queued || *attempt == Attempt::Sent && is_slow)
                && !self.transfers.is_suspect(*node)
                && !self.transfers.lags(*node, Direction::Store, cx.now)
        };
        if write.waiter.is_none() && receipts.len() == write.hopeful() {
            self.writes.remove(&id);
        } else if write.is_proposed {
            // The log answers in any case.
        } else if receipts.len() >= quorum && !write.copies.iter().any(is_awaited) {
            if write.count(Attempt::Queued) > 0 {
                // Repair makes the copy for which a slow node has no time.
                self.transfers.cancel(Direction::Store, id);
                write.copies.retain(|_, attempt| *attempt != Attempt::Queued);
            }
            write.is_proposed = true;
            let mut entry = write.entry.clone();
            if let Some(chunk) = entry.chunk_mut() {
                *chunk = Some(NewChunk { id, length: write.length as u32, receipts });
            }
            self.run(Waiter::Write(id), entry.into(), cx);
        } else if write.hopeful() < quorum {
            let up = self
                .layout
                .nodes
                .iter()
                .filter(|(_, known)| known.state == NodeState::Up && known.assignment.weight > 0);
            let (free, full): (Vec<_>, Vec<_>) = up.partition(|(node, known)| {
                known.accepts(write.length as u32) && write.copies.get(*node) != Some(&Attempt::Full)
            });
            if free.len() < quorum && !full.is_empty() {
                self.fail_write(id, FileError::Full, cx);
            }
        }
    }

    /// Frees the links of the chunks of an upload that is over.
    pub(crate) fn fail_upload(&mut self, upload: u64, error: &FileError, cx: &mut Cx<'_>) {
        self.refuse_queued_writes(|queued| upload_of(&queued.entry) == Some(upload), error, cx);
        let open =
            self.writes.iter().filter(|(_, write)| write.upload() == Some(upload) && !write.is_proposed);
        for id in open.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.fail_write(id, error.clone(), cx);
        }
    }

    pub(crate) fn fail_write(&mut self, id: BlobId, error: FileError, cx: &mut Cx<'_>) {
        self.transfers.cancel(Direction::Store, id);
        if let Some(waiter) = self.writes.remove(&id).and_then(|write| write.waiter) {
            self.reply(waiter, Reply::Refused(error), cx);
        }
    }

    /// Gives up a write for which too few nodes have answered, and the writes that wait for it. They would each take as long to
    /// fail, one after another.
    fn give_up_write(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        if self.writes.get(&id).is_some_and(|write| !write.is_proposed) {
            self.refuse_queued_writes(|queued| queued.blob.id() == id, &FileError::TooFewNodes, cx);
        }
        self.fail_write(id, FileError::TooFewNodes, cx);
    }

    fn refuse_queued_writes(
        &mut self,
        is_over: impl Fn(&QueuedWrite) -> bool,
        error: &FileError,
        cx: &mut Cx<'_>,
    ) {
        for queued in self.queued_writes.extract_if(.., |queued| is_over(queued)).collect::<Vec<_>>() {
            self.reply(queued.waiter, Reply::Refused(error.clone()), cx);
        }
    }

    /// Records how a copy fares. Only another receipt replaces a receipt.
    fn set_attempt(&mut self, node: NodeId, id: BlobId, attempt: Attempt, cx: &mut Cx<'_>) {
        let Some(write) = self.writes.get_mut(&id) else { return };
        if matches!(attempt, Attempt::Stored(_))
            || !matches!(write.copies.get(&node), Some(Attempt::Stored(_)))
        {
            write.copies.insert(node, attempt);
        }
        match attempt {
            Attempt::Failed | Attempt::Full => self.place(id, false, cx),
            _ => self.advance_write(id, cx),
        }
    }

    /// Handles the receipt of a node that has stored a chunk.
    pub(crate) fn on_stored(&mut self, from: NodeId, id: BlobId, receipt: Receipt, cx: &mut Cx<'_>) {
        self.end_attempt(from, id, Attempt::Stored(receipt), cx);
    }

    /// Handles a node's refusal of a chunk: the node is full or not ready.
    pub(crate) fn on_not_stored(&mut self, from: NodeId, id: BlobId, is_full: bool, cx: &mut Cx<'_>) {
        self.end_attempt(from, id, if is_full { Attempt::Full } else { Attempt::Failed }, cx);
    }

    fn end_attempt(&mut self, node: NodeId, id: BlobId, attempt: Attempt, cx: &mut Cx<'_>) {
        self.end_transfer(node, Direction::Store, id, true, cx);
        self.end_passing_on(id, cx);
        self.set_attempt(node, id, attempt, cx);
    }

    pub(crate) fn on_copy_sent(&mut self, node: NodeId, id: BlobId, cx: &mut Cx<'_>) {
        self.set_attempt(node, id, Attempt::Sent, cx);
    }

    pub(crate) fn on_write_advanced(&mut self, id: BlobId, now: Time) {
        if let Some(write) = self.writes.get_mut(&id) {
            write.patience.on_progress(now, &self.config.parameters);
        }
    }

    pub(crate) fn replace_copy(&mut self, node: NodeId, id: BlobId, cx: &mut Cx<'_>) {
        self.set_attempt(node, id, Attempt::Failed, cx);
    }

    pub(crate) fn on_committed(&mut self, id: BlobId, reply: Reply, cx: &mut Cx<'_>) {
        let Some(write) = self.writes.get_mut(&id) else { return };
        if reply == Reply::Refused(FileError::Stale) {
            // The next heartbeat asks for new receipts.
            write.is_proposed = false;
            write.renewed = cx.now;
            write.copies.retain(|_, attempt| {
                if let Attempt::Stored(receipt) = *attempt {
                    *attempt = Attempt::Stale(receipt);
                }
                !matches!(attempt, Attempt::Failed | Attempt::Full)
            });
        } else if let Some(waiter) = write.waiter.take() {
            self.advance_write(id, cx);
            self.reply(waiter, reply, cx);
        }
    }

    pub(crate) fn retry_writes(&mut self, cx: &mut Cx<'_>) {
        for id in self.writes.keys().copied().collect::<Vec<_>>() {
            self.renew_receipts(id, cx);
            self.retry_write(id, cx);
        }
    }

    /// Keeps the receipts valid until the commit. A node that does not renew a refused one gets the chunk again.
    fn renew_receipts(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let Some(write) = self.writes.get_mut(&id) else { return };
        let is_due = cx.now.since(write.renewed) >= self.config.parameters.grace();
        let mut receipts = Vec::new();
        for attempt in write.copies.values() {
            match *attempt {
                Attempt::Stored(receipt) if is_due && write.waiter.is_some() => receipts.push(receipt),
                Attempt::Stale(receipt) => receipts.push(receipt),
                _ => {}
            }
        }
        if is_due {
            write.renewed = cx.now;
            write.copies.retain(|_, attempt| !matches!(attempt, Attempt::Stale(_)));
        }
        for receipt in receipts {
            if receipt.node == cx.me {
                self.renew_receipt(cx.me, id, cx);
            } else {
                cx.send_now(receipt.node, wire::renewal(id, receipt));
            }
        }
    }

    /// Tries again if too few nodes have answered, and gives up without progress.
    fn retry_write(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let Some(write) =
            self.writes.get_mut(&id).filter(|write| !write.is_proposed || write.waiter.is_none())
        else {
            return;
        };
        let parameters = &self.config.parameters;
        let quorum = usize::from(self.layout.write_quorum.max(1));
        let moving = write.copies.iter().filter(|(node, attempt)| {
            matches!(attempt, Attempt::Queued | Attempt::Sent)
                && self.transfers.is_moving(**node, Direction::Store, cx.now, parameters)
        });
        let moving = moving.count();
        let is_moving = moving > 0 && moving + write.receipts().len() >= quorum;
        if !write.patience.lasts(is_moving, cx.now, parameters) {
            self.give_up_write(id, cx);
        } else if write.hopeful() >= quorum {
            // A node for which the write has waited may lag by now.
            self.advance_write(id, cx);
        } else if write.copies.is_empty() || write.patience.take_retry(cx.now, parameters) {
            write.copies.retain(|_, attempt| *attempt != Attempt::Failed);
            self.place(id, true, cx);
        }
    }
}
