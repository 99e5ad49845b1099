//! The chunks on a node's own disk.

use std::collections::VecDeque;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Blob, BlobId, BlobInput, NodeId, Time};
use serde::Serialize;

use crate::catalogue::SPREADS_LOAD;
use crate::chunking::has_fixed_nonce;
use crate::gateway::transfers::Direction;
use crate::layout::Nodes;
use crate::node::Waiter;
use crate::{
    Cx, Files, Flaw, Holdings, Job, JobOutcome, Location, Message, Notice, Piece, Receipt, Reply, wire,
};

/// The heartbeats between two questions for the room on the disk.
const ROOM_EVERY: u64 = 12;
/// The chunks that a node copies at the same time, and the orders that wait.
const COPYING_MAX: usize = 8;
const ORDERS_MAX: usize = 2048;
/// While fetches queue for a narrow link, a node copies only this many chunks at a time, so that downloads do not wait long behind them.
const COPYING_MIN: usize = 3;
/// With more bytes on their way to the disk, the node refuses chunks.
pub(crate) const STORING_MAX: u64 = 40 << 20;

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Inventory {
    pub(crate) chunks: OrderedMap<BlobId, Held>,
    pub(crate) holdings: Holdings,
    /// Whether the disk has listed all its chunks in this life.
    pub(crate) is_complete: bool,
    /// The bytes of chunks that the disk takes in all.
    pub(crate) disk: Option<u64>,
    /// When the node last asked its disk.
    asked: Time,
    /// The chunks on their way to the disk.
    storing: OrderedMap<BlobId, Storing>,
    /// The chunks that gateways have sent, and whose copies here are being verified.
    #[serde(skip_serializing_if = "OrderedMap::is_empty")]
    offered: OrderedMap<BlobId, Offered>,
    /// The lengths of the chunks in both lists.
    storing_bytes: u64,
    /// The chunks on their way from the disk, each with the nodes that wait for it.
    loading: OrderedMap<BlobId, Nodes>,
    /// For some of those nodes, the offset and the maximum length of the piece that they want instead of the whole chunk.
    #[serde(skip_serializing_if = "OrderedMap::is_empty")]
    wanted_pieces: OrderedMap<(BlobId, NodeId), (u64, u64)>,
    /// The chunks that the leader wants here, and those that are on their way.
    orders: VecDeque<Location>,
    copying: OrderedSet<BlobId>,
    /// For some of both, the nodes that get further shards from this one.
    #[serde(skip)]
    further: OrderedMap<BlobId, Nodes>,
    /// The node's own new shards, each with the nodes to which further ones are on their way. It stores its own one last, so that a
    /// repeated order still comes to this node, and causes no second decoding.
    #[serde(skip)]
    passing_on: OrderedMap<BlobId, (Blob, Nodes)>,
    /// When the disk has last finished a chunk, if it has had work ever since.
    #[serde(skip)]
    last_progress: Option<Time>,
    /// The damaged copies that this life has found.
    pub(crate) damaged: u64,
    /// While the node finds out what its disk has lost since the last life: the chunks whose absence it has explained, because
    /// it has deleted them or counted them as damaged.
    #[serde(skip)]
    explained: Option<OrderedSet<BlobId>>,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Held {
    pub(crate) length: u32,
    /// When the node last gave a receipt for it; zero if not in this life.
    pub(crate) promised: Time,
}

/// A chunk that the disk has not confirmed yet.
#[derive(Clone, Debug, Serialize)]
struct Storing {
    length: u32,
    /// The nodes that wait for a receipt.
    gateways: Nodes,
}

/// A chunk that replaces the node's copy if that proves damaged.
#[derive(Clone, Debug, Serialize)]
struct Offered {
    blob: Blob,
    /// The nodes that wait for a receipt.
    gateways: Nodes,
}

impl Inventory {
    /// When the node has last given a receipt for a chunk that it holds, in this life.
    pub(crate) fn promised_at(&self, id: BlobId) -> Option<Time> {
        self.chunks.get(&id).map(|held| held.promised).filter(|at| *at != Time::ZERO)
    }

    pub(crate) fn has(&self, id: BlobId) -> bool {
        self.chunks.contains_key(&id)
    }

    fn insert(&mut self, id: BlobId, length: u32) {
        if !self.has(id) {
            self.chunks.insert(id, Held { length, promised: Time::ZERO });
            self.holdings.add(id, length);
        }
    }

    /// Deletes a chunk. Returns false if it is not here.
    pub(crate) fn delete(&mut self, id: BlobId, cx: &mut Cx<'_>) -> bool {
        let Some(held) = self.chunks.remove(&id) else { return false };
        self.holdings.remove(id, held.length);
        debug_assert_eq!(
            self.holdings.chunks,
            self.chunks.len() as u64,
            "the summary counts each chunk once"
        );
        cx.drop_blob(id);
        if let Some(explained) = &mut self.explained {
            explained.insert(id);
        }
        true
    }

    /// Begins or ends the time in which chunks that only the catalogue lists count as damaged. The disk alone cannot tell
    /// a damaged chunk from a write that a crash has torn, but the catalogue lists only chunks that were whole.
    pub(crate) fn count_losses(&mut self, is_counting: bool) {
        self.explained = is_counting.then(OrderedSet::new);
    }

    /// The catalogue lists a chunk for this node, which is not here.
    pub(crate) fn note_absent(&mut self, id: BlobId) {
        if self.explained.as_mut().is_some_and(|explained| explained.insert(id)) {
            self.damaged += 1;
        }
    }

    /// Reads and verifies a chunk, for a node or for the scrub.
    pub(crate) fn load(&mut self, to: Option<NodeId>, id: BlobId, cx: &mut Cx<'_>) {
        if self.is_complete && !self.has(id) {
            if let Some(to) = to {
                cx.send_now(to, Message::Fetched(id));
            }
            return;
        }
        if !self.is_loading(id) {
            cx.load(id);
        }
        let waiting = self.loading.entry(id).or_default();
        if let Some(to) = to
            && !waiting.contains(&to)
        {
            waiting.push(to);
        }
    }

    /// Reads and verifies a chunk, of which a node wants a piece.
    pub(crate) fn load_piece(&mut self, to: NodeId, id: BlobId, offset: u64, length: u64, cx: &mut Cx<'_>) {
        self.load(Some(to), id, cx);
        if self.is_loading(id) {
            self.wanted_pieces.insert((id, to), (offset, length));
        }
    }

    /// Whether the node is fetching a chunk on the leader's order.
    pub(crate) fn is_copying(&self, id: BlobId) -> bool {
        self.copying.contains(&id)
    }

    /// Whether a whole chunk has arrived, and waits for the disk.
    pub(crate) fn is_storing(&self, id: BlobId) -> bool {
        self.storing.contains_key(&id) || self.offered.contains_key(&id)
    }

    pub(crate) fn is_loading(&self, id: BlobId) -> bool {
        self.loading.contains_key(&id)
    }
}

impl Files {
    /// Whether the disk works through a queue, and so does not hang.
    pub(crate) fn is_disk_advancing(&self, cx: &Cx<'_>) -> bool {
        let is_recent = |at| cx.now.since(at) < self.config.parameters.timeout;
        cx.program_version >= SPREADS_LOAD && self.inventory.last_progress.is_some_and(is_recent)
    }

    /// Whether a transfer of this node waits in such a queue.
    pub(crate) fn has_queued_for(&self, node: NodeId, direction: Direction, cx: &Cx<'_>) -> bool {
        let Inventory { storing, offered, loading, .. } = &self.inventory;
        self.is_disk_advancing(cx)
            && match direction {
                Direction::Store => {
                    storing.values().any(|chunk| chunk.gateways.contains(&node))
                        || offered.values().any(|chunk| chunk.gateways.contains(&node))
                }
                Direction::Fetch => loading.values().any(|waiting| waiting.contains(&node)),
            }
    }

    /// Stores a chunk, for a gateway or for repair.
    pub(crate) fn store(&mut self, gateway: Option<NodeId>, blob: Blob, cx: &mut Cx<'_>) {
        let (id, length, inventory) = (blob.id(), blob.length(), &mut self.inventory);
        if inventory.has(id) {
            // The copy of a shared chunk may be years old. Any other copy is from this very upload.
            let may_be_shared = self.config.chunking.is_some() || has_fixed_nonce(&blob);
            // A node gives no receipt before it has registered, so reading the copy would be in vain.
            let is_registered = self.reporting.incarnation.is_some();
            return match gateway {
                Some(gateway) if may_be_shared && is_registered => self.verify_copy(gateway, blob, cx),
                _ => self.confirm(id, gateway.as_slice(), cx),
            };
        }
        let capacity = self.layout.nodes.get(&cx.me).and_then(|known| known.assignment.capacity);
        let is_full = capacity.is_some_and(|capacity| {
            (inventory.holdings.bytes + inventory.storing_bytes).saturating_add(length) > capacity.0
        });
        // The answer to a load of an earlier copy must not pass for one about the new copy.
        let is_ready = self.reporting.incarnation.is_some()
            && inventory.storing_bytes < STORING_MAX
            && !inventory.is_loading(id);
        if is_full || !is_ready {
            return self.decline(id, gateway.as_slice(), is_full, cx);
        }
        if !inventory.storing.contains_key(&id) {
            inventory.storing_bytes += u64::from(length as u32);
            cx.store(blob);
        }
        let storing =
            inventory.storing.entry(id).or_insert(Storing { length: length as u32, gateways: Nodes::new() });
        if let Some(gateway) = gateway
            && !storing.gateways.contains(&gateway)
        {
            storing.gateways.push(gateway);
        }
        if self.config.parameters.flaw == Flaw::Unsynced {
            self.confirm(id, gateway.as_slice(), cx);
        }
    }

    /// Reads the node's copy of a chunk that a gateway has sent again, before it gives a receipt.
    fn verify_copy(&mut self, gateway: NodeId, blob: Blob, cx: &mut Cx<'_>) {
        let id = blob.id();
        let inventory = &mut self.inventory;
        if !inventory.offered.contains_key(&id) {
            if inventory.storing_bytes >= STORING_MAX {
                return self.decline(id, &[gateway], false, cx);
            }
            inventory.storing_bytes += blob.length();
        }
        let offered = inventory.offered.entry(id).or_insert(Offered { blob, gateways: Nodes::new() });
        if !offered.gateways.contains(&gateway) {
            offered.gateways.push(gateway);
        }
        inventory.load(None, id, cx);
    }

    /// The disk has read a copy. If that is gone now, because it was damaged or spare, an offered chunk takes its place.
    fn end_verification(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let Some(Offered { blob, gateways }) = self.inventory.offered.remove(&id) else { return };
        self.inventory.storing_bytes -= blob.length();
        if self.inventory.has(id) {
            return self.confirm(id, &gateways, cx);
        }
        for gateway in gateways {
            self.store(Some(gateway), blob.clone(), cx);
        }
    }

    /// Gives receipts for a chunk that is on disk.
    fn confirm(&mut self, id: BlobId, gateways: &[NodeId], cx: &mut Cx<'_>) {
        self.reporting.pending.insert(id);
        if self.reporting.incarnation.is_none() {
            return self.decline(id, gateways, false, cx);
        }
        for gateway in gateways {
            self.give_receipt(*gateway, id, cx);
        }
        self.end_copy(id, cx);
    }

    /// Gives a newer receipt, if the chunk is still here. That keeps it from being deleted as an orphan.
    pub(crate) fn renew_receipt(&mut self, gateway: NodeId, id: BlobId, cx: &mut Cx<'_>) {
        if self.inventory.has(id) {
            self.give_receipt(gateway, id, cx);
        }
    }

    fn give_receipt(&mut self, gateway: NodeId, id: BlobId, cx: &mut Cx<'_>) {
        let Some(incarnation) = self.reporting.incarnation else { return };
        if let Some(held) = self.inventory.chunks.get_mut(&id) {
            held.promised = cx.now;
        }
        cx.send_now(gateway, Message::Stored(id, Receipt { node: cx.me, incarnation, at: cx.now }));
    }

    fn decline(&mut self, id: BlobId, gateways: &[NodeId], is_full: bool, cx: &mut Cx<'_>) {
        for gateway in gateways {
            cx.send_now(*gateway, Message::NotStored(id, is_full));
        }
        self.end_copy(id, cx);
    }

    pub(crate) fn on_disk(&mut self, news: BlobInput, cx: &mut Cx<'_>) {
        match news {
            BlobInput::Stored { id, .. } | BlobInput::Refused { id, .. } => {
                let Some(Storing { length, gateways }) = self.inventory.storing.remove(&id) else { return };
                self.inventory.storing_bytes -= u64::from(length);
                if matches!(news, BlobInput::Refused { .. }) {
                    return self.decline(id, &gateways, true, cx);
                }
                self.inventory.insert(id, length);
                cx.notify(Notice::Stored(id));
                self.confirm(id, &gateways, cx);
            }
            BlobInput::Loaded { blob, .. } => {
                for node in self.inventory.loading.remove(&blob.id()).unwrap_or_default() {
                    match self.inventory.wanted_pieces.remove(&(blob.id(), node)) {
                        Some((offset, length)) => {
                            let (piece, content) = Piece::cut(&blob, offset, length);
                            cx.send_blob_now(node, Message::FetchedPiece(piece), content);
                        }
                        None => cx.send_blob_now(node, Message::Fetched(blob.id()), blob.clone()),
                    }
                }
                self.end_verification(blob.id(), cx);
            }
            BlobInput::Missing { id, .. } | BlobInput::Damaged { id, .. } => {
                for node in self.inventory.loading.remove(&id).unwrap_or_default() {
                    self.inventory.wanted_pieces.remove(&(id, node));
                    cx.send_now(node, Message::Fetched(id));
                }
                let held = self.inventory.chunks.get(&id).copied();
                if self.inventory.is_complete && self.inventory.delete(id, cx) {
                    // An upload may still hold a receipt, and would list this node after it has reported the loss.
                    if let Some(held) = held
                        && self.config.parameters.flaw != Flaw::NoFence
                    {
                        self.reporting.void_receipts(held.promised);
                    }
                    self.inventory.damaged += 1;
                    cx.notify(Notice::Damaged(id));
                    self.report_loss(id, cx);
                }
                self.end_verification(id, cx);
            }
        }
        let has_work = !self.inventory.storing.is_empty() || !self.inventory.loading.is_empty();
        self.inventory.last_progress = has_work.then_some(cx.now);
        self.scrub_next(cx);
    }

    /// Asks the disk for its next chunks, or for its room once it has listed all.
    pub(crate) fn ask_disk(&mut self, cx: &mut Cx<'_>) {
        let inventory = &mut self.inventory;
        inventory.asked = cx.now;
        let last = inventory.chunks.last_key_value().map(|(id, _)| *id);
        cx.run(if inventory.is_complete { Job::Room } else { Job::List(last) });
    }

    pub(crate) fn tick_disk(&mut self, cx: &mut Cx<'_>) {
        if cx.now.since(self.inventory.asked) >= self.config.parameters.heartbeat * ROOM_EVERY {
            self.ask_disk(cx);
        }
        for id in self.inventory.passing_on.keys().copied().collect::<Vec<_>>() {
            self.end_passing_on(id, cx);
        }
        self.copy(&[], cx);
    }

    pub(crate) fn on_job(&mut self, outcome: JobOutcome, cx: &mut Cx<'_>) {
        let inventory = &mut self.inventory;
        match outcome {
            JobOutcome::Room(room) => {
                inventory.disk = room.map(|room| room.saturating_add(inventory.holdings.bytes))
            }
            JobOutcome::Listed(_) if inventory.is_complete => {}
            JobOutcome::Listed(chunks) => {
                inventory.is_complete = chunks.is_empty();
                for (id, length) in chunks {
                    inventory.insert(id, length as u32);
                }
                self.ask_disk(cx);
                self.report(cx);
            }
        }
    }

    /// Takes orders of the leader, and begins the next ones.
    pub(crate) fn copy(&mut self, chunks: &[Location], cx: &mut Cx<'_>) {
        if !chunks.is_empty() {
            // The leader repeats the orders that take long.
            let known: OrderedSet<BlobId> = self.inventory.orders.iter().map(|chunk| chunk.id).collect();
            let room = ORDERS_MAX - self.inventory.orders.len();
            for (chunk, further) in
                wire::orders(chunks).filter(|(chunk, _)| !known.contains(&chunk.id)).take(room)
            {
                self.inventory.orders.push_back(chunk.clone());
                if !further.is_empty() && !self.inventory.passing_on.contains_key(&chunk.id) {
                    self.inventory.further.insert(chunk.id, further.into());
                }
            }
        }
        let is_narrow = self.backed_up(Direction::Fetch, cx.now).next().is_some();
        let copying_max = if is_narrow { COPYING_MIN } else { COPYING_MAX };
        while self.inventory.copying.len() < copying_max
            && let Some(chunk) = self.inventory.orders.pop_front()
        {
            if self.inventory.has(chunk.id) {
                self.reporting.pending.insert(chunk.id);
                self.inventory.further.remove(&chunk.id);
            } else if cx.program_version >= SPREADS_LOAD && self.inventory.storing.contains_key(&chunk.id) {
                // It only waits for the disk.
                self.inventory.further.remove(&chunk.id);
            } else if !chunk.holders.is_empty() && self.inventory.copying.insert(chunk.id) {
                self.read(Waiter::Copy(chunk.id), chunk, cx);
            }
        }
    }

    pub(crate) fn on_copied(&mut self, id: BlobId, reply: Reply, cx: &mut Cx<'_>) {
        let further = self.inventory.further.remove(&id).unwrap_or_default();
        let Reply::Chunk(chunk) = reply else { return self.end_copy(id, cx) };
        // Their nodes report these shards as they do those of an upload. If one gets lost, the leader orders it again.
        for &node in &further {
            let shard = self.config.stored_on(node, &chunk);
            cx.notify(Notice::Copied(shard.length() as u32));
            self.transfers.begin(node, id, shard.length(), Some(shard), &self.config.parameters, cx);
        }
        let blob = self.config.stored_on(cx.me, &chunk);
        cx.notify(Notice::Copied(blob.length() as u32));
        self.inventory.passing_on.insert(id, (blob, further));
        self.end_passing_on(id, cx);
    }

    /// Stores the node's own new copy or shard, unless further shards are still on their way.
    pub(crate) fn end_passing_on(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let Some((_, further)) = self.inventory.passing_on.get(&id) else { return };
        if !further.iter().any(|node| self.transfers.is_storing(*node, id))
            && let Some((blob, _)) = self.inventory.passing_on.remove(&id)
        {
            self.store(None, blob, cx);
        }
    }

    fn end_copy(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        if self.inventory.copying.remove(&id) {
            self.copy(&[], cx);
            self.report(cx);
        }
    }
}
