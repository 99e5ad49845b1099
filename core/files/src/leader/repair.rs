//! What the leader does at each heartbeat: it judges the nodes, then orders repair, then migration.

use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{BlobId, Duration, Gauge, NodeId, Time};
use serde::Serialize;

use super::publishing::Published;
use crate::catalogue::Chunks;
use crate::layout::Nodes;
use crate::placement::Memo;
use crate::{
    Cx, Entry, Files, Location, Message, NodeState, Notice, Output, Parameters, Progress, StorageNode, wire,
};

/// A node is down after this many heartbeats without one from it.
pub(crate) const SILENCE: u64 = 6;
/// The chunks that repair looks at in a step, and those that the search for misplaced ones does.
const EXAMINED_MAX: usize = 2048;
/// The maximum number of copies that are ordered and not made yet. Their bytes are at most those of `BACKLOG` heartbeats.
pub(crate) const ORDERED_MAX: usize = 1024;
const BACKLOG: i64 = 8;
/// The maximum number of open orders at which nodes have had time to spare.
const STRAGGLERS_MAX: usize = ORDERED_MAX / 16;
/// The maximum number of misplaced chunks that the leader remembers, and of chunks in a hint.
const REMEMBERED_MAX: usize = 4096;

/// The state of a leader. The next leader begins without it.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Coordinator {
    /// When each node last sent a heartbeat.
    pub(super) heard: OrderedMap<NodeId, Time>,
    /// The copies that are ordered and not made yet.
    ordered: OrderedMap<BlobId, Order>,
    /// The bytes that the leader may still order in this heartbeat.
    credit: i64,
    /// The messages for each node at the end of this heartbeat.
    copies: OrderedMap<NodeId, Vec<Location>>,
    checks: OrderedMap<NodeId, Vec<BlobId>>,
    search: Option<Search>,
    misplaced: OrderedSet<BlobId>,
    pub(super) progress: Progress,
    is_repairing: bool,
    /// The write quorum that the leader has last proposed, beside that at the start of its term.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) proposed_quorum: Option<u8>,
    #[serde(skip)]
    pub(crate) memo: Memo,
    /// The nodes whose losses the leader is about to learn.
    #[serde(skip)]
    undecided: Nodes,
    #[serde(skip)]
    pub(super) published: Option<Published>,
    /// The entry at which the memo has last followed the layout.
    #[serde(skip)]
    followed: Option<u64>,
    /// Whether no chunk is due for repair at the entry `followed`.
    #[serde(skip)]
    is_complete: bool,
    /// The orders that each node has carried out. Only metrics read it.
    #[serde(skip)]
    made: OrderedMap<NodeId, u64>,
    /// Whether nodes have waited for orders that the bandwidth would have allowed. Only the probe reads it.
    #[serde(skip)]
    pub(crate) is_limited_by_heartbeat: bool,
}

/// The order to copy a chunk.
#[derive(Clone, Debug, Serialize)]
struct Order {
    /// The node that makes the copy.
    node: NodeId,
    /// The nodes to which it sends further shards.
    #[serde(skip)]
    further: Nodes,
    length: u32,
    /// When the leader forgets the order, so that it can give it anew.
    deadline: Time,
}

/// A way through all chunks, in search of misplaced ones.
#[derive(Clone, Copy, Debug, Serialize)]
struct Search {
    index: u64,
    next: BlobId,
    chunks: u64,
    bytes: u64,
}

impl Files {
    pub(crate) fn coordinate(&mut self, cx: &mut Cx<'_>) {
        let Some(coordinator) = self.coordinator.as_mut().filter(|_| self.log.is_followed(cx.now)) else {
            return;
        };
        let (chunks, parameters, clock) =
            (&self.log.machine().chunks, &self.config.parameters, self.log.clock(cx.now));
        if coordinator.followed.replace(self.log.applied()) != Some(self.log.applied()) {
            coordinator.memo.follow(&chunks.placement, &chunks.layout);
            coordinator.is_complete = false;
        }
        debug_assert!(coordinator.memo.is_valid(&chunks.placement, &chunks.layout));
        let verdicts = coordinator.detect_state_changes(chunks, parameters, cx.now, clock);
        coordinator.settle(chunks, parameters, cx.now);
        let deadline = cx.now + parameters.timeout * 2 + parameters.heartbeat * BACKLOG as u64;
        // The last copy of a younger chunk is probably on its way from the gateway.
        let settled = Time(clock.0.saturating_sub(parameters.timeout.as_nanos()));
        let is_degraded = coordinator.repair(chunks, settled, deadline);
        coordinator.search(chunks, self.log.applied());
        coordinator.migrate(chunks, deadline);
        coordinator.send(is_degraded, cx);
        for verdict in verdicts {
            self.with_log(|log, cx| log.change(Arc::new(verdict), cx), cx);
        }
        // A node without a recent layout sends heartbeats only to the peers that it began with, so it cannot find this leader.
        if !self.peers.contains(&cx.me) {
            let nodes = self.log.machine().chunks.layout.nodes.iter();
            let silent = nodes.filter(|(_, known)| known.state != NodeState::Up).map(|(node, _)| *node);
            for node in silent.collect::<Vec<_>>() {
                self.on_heartbeat(node, None, cx);
            }
        }
    }
}

impl Order {
    fn nodes(&self) -> impl Iterator<Item = NodeId> {
        [self.node].into_iter().chain(self.further.iter().copied())
    }

    /// The bytes that its node fetches and passes on.
    fn traffic(&self, chunks: &Chunks) -> i64 {
        i64::from(self.length) * (chunks.needed() + self.further.len()) as i64
    }
}

impl Coordinator {
    pub(crate) fn note(&mut self, output: &Output, now: Time) {
        match output {
            Output::Freed(chunk) => {
                self.memo.forget(chunk.id);
                for node in &chunk.holders {
                    self.check(*node, chunk.id);
                }
            }
            Output::State(node, NodeState::Up) => _ = self.heard.insert(*node, now),
            Output::State(..) => {}
        }
    }

    /// The metrics by which a deployed node sees that chunks cannot be copied.
    pub(crate) fn gauges(&self) -> Vec<Gauge> {
        let mut ordered = OrderedMap::<NodeId, u64>::new();
        for order in self.ordered.values() {
            *ordered.entry(order.node).or_default() += 1;
        }
        let ordered = ordered.iter().map(|(node, count)| {
            let about =
                "Copies of chunks that this leader has ordered from a node, and that are not made yet.";
            Gauge::number("seedbed_files_copies_ordered", about, *count).with("peer", node.0.to_string())
        });
        let made = self.made.iter().map(|(node, count)| {
            let about = "Copies of chunks that a node has made on the order of this leader.";
            Gauge::number("seedbed_files_copies_made_total", about, *count).with("peer", node.0.to_string())
        });
        ordered.chain(made).collect()
    }

    fn check(&mut self, node: NodeId, id: BlobId) {
        let ids = self.checks.entry(node).or_default();
        if ids.len() < REMEMBERED_MAX {
            ids.push(id);
        }
    }

    /// The entries for nodes whose state has changed.
    fn detect_state_changes(
        &mut self,
        chunks: &Chunks,
        parameters: &Parameters,
        now: Time,
        clock: Time,
    ) -> Vec<Entry> {
        let silence = parameters.heartbeat * SILENCE;
        let mut verdicts = Vec::new();
        self.progress.delay = Duration::ZERO;
        self.undecided.clear();
        for (node, known) in &chunks.layout.nodes {
            if known.state == NodeState::Up {
                self.heard.entry(*node).or_insert(now);
            }
            let delay = parameters.repair_after.saturating_sub(silence + clock.since(known.since));
            let state = match known.state {
                _ if self.heard.get(node).is_some_and(|heard| now.since(*heard) < silence) => NodeState::Up,
                NodeState::Up if parameters.repair_after > silence => NodeState::Down,
                NodeState::Down if !delay.is_zero() => {
                    self.progress.delay = self.progress.delay.max(delay);
                    NodeState::Down
                }
                _ => NodeState::Out,
            };
            if state != known.state {
                verdicts.push(Entry::State(*node, known.incarnation, state));
            }
            let is_undecided = match known.state {
                NodeState::Up => state == NodeState::Out || !known.is_verified,
                NodeState::Down => state != NodeState::Up && delay <= parameters.heartbeat,
                NodeState::Out => false,
            };
            self.undecided.extend(is_undecided.then_some(*node));
        }
        verdicts
    }

    /// Forgets the orders that are carried out or have failed, and renews the credit.
    fn settle(&mut self, chunks: &Chunks, parameters: &Parameters, now: Time) {
        if !self.ordered.is_empty() {
            self.progress.busy += parameters.heartbeat;
        }
        let was_capped = self.ordered.len() >= ORDERED_MAX && self.credit > 0;
        self.ordered.retain(|id, order| {
            let holders = chunks.all.get(id).map(|chunk| &chunk.holders);
            let open: Nodes =
                order.nodes().filter(|node| holders.is_some_and(|it| !it.contains(node))).collect();
            if open.is_empty() {
                for node in order.nodes() {
                    self.progress.copied += u64::from(order.length);
                    *self.made.entry(node).or_default() += 1;
                }
            }
            !open.is_empty()
                && now < order.deadline
                && chunks.layout.count(&open, |known| known.state == NodeState::Up) == open.len()
        });
        self.is_limited_by_heartbeat = was_capped && self.ordered.len() <= STRAGGLERS_MAX;
        let backlog: i64 = self.ordered.values().map(|order| order.traffic(chunks)).sum();
        let allowed = parameters.per_heartbeat(parameters.repair_rate);
        self.credit = self.credit.min(0) + allowed.min(BACKLOG * allowed - backlog).max(0);
    }

    fn may_order(&self) -> bool {
        self.credit > 0 && self.ordered.len() < ORDERED_MAX
    }

    /// Orders one more copy of a chunk, if a node should have one. With a code, that node makes all missing shards from one decoding.
    fn order(&mut self, chunks: &Chunks, chunk: Location, deadline: Time) {
        if self.ordered.contains_key(&chunk.id)
            || chunks.layout.count(&chunk.holders, |known| known.state == NodeState::Up) < chunks.needed()
        {
            return;
        }
        // Nodes that fail together are noticed a heartbeat or two apart. Each would cost a decoding of its own.
        if chunks.is_coded() && self.undecided.iter().any(|node| chunk.holders.contains(node)) {
            return;
        }
        let targets = self.memo.targets(&chunks.placement, &chunk);
        let mut missing = targets.into_iter().filter(|node| !chunk.holders.contains(node));
        let Some(node) = missing.next() else { return };
        let further = missing.filter(|_| chunks.is_coded()).collect();
        let order = Order { node, further, length: chunk.length, deadline };
        self.credit -= order.traffic(chunks);
        let id = chunk.id;
        wire::push_order(self.copies.entry(node).or_default(), chunk, &order.further);
        self.ordered.insert(id, order);
    }

    /// Orders the copies of the chunks that are due for repair, first for those that have the fewest. Returns whether any are due.
    fn repair(&mut self, chunks: &Chunks, settled: Time, deadline: Time) -> bool {
        let layout = &chunks.layout;
        let lacking = chunks.groups().filter(|(holders, _)| chunks.has_reached_threshold(holders));
        if self.is_complete {
            debug_assert_eq!(lacking.count(), 0, "only entries change the chunks");
            return false;
        }
        let mut groups: Vec<_> = lacking.collect();
        let count = groups.len();
        self.is_complete = count == 0 && chunks.half_repaired().next().is_none();
        groups.retain(|(holders, group)| {
            let length = (group.bytes / group.chunks) as u32;
            layout.count(holders, |known| known.state == NodeState::Up) >= chunks.needed()
                && layout.nodes.iter().any(|(node, known)| known.accepts(length) && !holders.contains(node))
        });
        groups.sort_by_cached_key(|(holders, _)| layout.count(holders, StorageNode::is_good));
        let mut is_degraded = groups.len() < count;
        let due = groups.iter().flat_map(|(holders, _)| chunks.group(holders)).chain(chunks.half_repaired());
        for id in due.take(EXAMINED_MAX) {
            let Some(chunk) = chunks.all.get(&id).filter(|chunk| chunk.added() <= settled) else { continue };
            is_degraded = true;
            if !self.may_order() {
                break;
            }
            self.order(chunks, chunk.location(id), deadline);
        }
        is_degraded
    }

    /// Looks at the next chunks, unless the last search has found nothing and nothing has changed since.
    fn search(&mut self, chunks: &Chunks, index: u64) {
        let is_due = self.progress.searched != index || self.progress.misplaced > 0;
        let new = is_due.then_some(Search { index, next: BlobId([0; 32]), chunks: 0, bytes: 0 });
        let Some(mut search) = self.search.take().or(new) else { return };
        let (layout, mut rest) = (&chunks.layout, chunks.all.range(&search.next));
        for chunk in rest.by_ref().take(EXAMINED_MAX).map(|(id, chunk)| chunk.location(*id)) {
            if layout.missing(&chunk.holders) > 0 {
                continue;
            }
            let targets = self.memo.targets(&chunks.placement, &chunk);
            let missing = targets.iter().filter(|node| !chunk.holders.contains(node)).count() as u64;
            let mut is_misplaced = missing > 0;
            if is_misplaced && self.misplaced.len() < REMEMBERED_MAX {
                self.misplaced.insert(chunk.id);
            }
            for node in chunk.holders.iter().filter(|node| !targets.contains(node)) {
                if layout.is_settled(&chunk, &targets) && layout.count(&[*node], StorageNode::is_good) == 1 {
                    self.check(*node, chunk.id);
                    is_misplaced = true;
                }
            }
            search.chunks += u64::from(is_misplaced);
            search.bytes += missing * u64::from(chunk.length);
        }
        self.search = rest.next().map(|(id, _)| Search { next: *id, ..search });
        let progress = &mut self.progress;
        if self.search.is_none() || search.chunks > progress.misplaced {
            (progress.misplaced, progress.misplaced_bytes, progress.searched) =
                (search.chunks, search.bytes, search.index);
        }
    }

    fn migrate(&mut self, chunks: &Chunks, deadline: Time) {
        while self.may_order()
            && let Some(id) = self.misplaced.pop_first()
        {
            // A chunk that has lost a copy since the search must wait for the threshold of lazy repair.
            let may_move = |chunk: &Location| !chunks.is_lazy() || chunks.layout.missing(&chunk.holders) == 0;
            if let Some(chunk) = chunks.location(id).filter(may_move) {
                self.order(chunks, chunk, deadline);
            }
        }
    }

    fn send(&mut self, is_degraded: bool, cx: &mut Cx<'_>) {
        for (node, chunks) in std::mem::take(&mut self.copies) {
            cx.send_now(node, Message::Copy(chunks));
        }
        for (node, ids) in std::mem::take(&mut self.checks) {
            cx.send_now(node, Message::Check(ids));
        }
        self.progress.copying = self.ordered.len() as u64;
        let is_repairing =
            !self.ordered.is_empty() || self.is_repairing && (is_degraded || self.progress.misplaced > 0);
        if is_repairing != self.is_repairing {
            (self.is_repairing, self.progress.copied, self.progress.busy) = (is_repairing, 0, Duration::ZERO);
            cx.notify(if is_repairing { Notice::RepairBegan } else { Notice::RepairEnded });
        }
    }
}
