//! How the leader answers heartbeats: with the nodes of the layout that have changed.
//!
//! A heartbeat names the layout that its sender has from this leader. So a lost answer needs no repair: the next one includes it.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};

use crate::catalogue::SPREADS_LOAD;
use crate::wire::{self, Heartbeat};
use crate::{Cx, Files, Layout, Message, Progress};

/// An answer is *long* if one such answer for each node would have more entries than this in all. It gives way to other messages,
/// which might delay the log into an election, and is not repeated at each heartbeat.
const SHORT_ROUND_MAX: usize = 32 * 32;
/// The pause before a long answer is repeated doubles, from one timeout up to this many.
const PAUSE_TIMEOUTS_MAX: u64 = 8;
/// Long answers share the leader's link. So each this many that are on their way add one pause.
const ANSWERS_PER_PAUSE: u64 = 8;
/// No node has this base, so such an answer only shows that the leader is alive.
pub(crate) const NO_BASE: u64 = u64::MAX;

/// Whether an answer with this many entries is long in a cluster of this size.
pub(crate) const fn is_long(entries: usize, nodes: usize) -> bool {
    entries * nodes > SHORT_ROUND_MAX
}

/// What a leader has published.
#[derive(Clone, Debug)]
pub(super) struct Published {
    applied: u64,
    /// All whole answers share it.
    layout: Arc<Layout>,
    /// The first entry since which the leader knows all changes, and since which only nodes have changed.
    since: u64,
    /// The first published entry that has the latest change of each node.
    changed: OrderedMap<NodeId, u64>,
    last_change: u64,
    /// The latest entry whose layout each node was sent.
    sent: OrderedMap<NodeId, u64>,
    unconfirmed: OrderedMap<NodeId, LongAnswer>,
}

/// A long answer that may still be on its way.
#[derive(Clone, Copy, Debug)]
struct LongAnswer {
    /// The base of the heartbeat that it has answered. Another base shows that an answer has arrived.
    base: Option<u64>,
    sent: Time,
    pause: Duration,
}

impl Published {
    fn new(applied: u64, layout: &Layout) -> Self {
        Self {
            applied,
            layout: Arc::new(layout.clone()),
            since: applied,
            changed: OrderedMap::new(),
            last_change: applied,
            sent: OrderedMap::new(),
            unconfirmed: OrderedMap::new(),
        }
    }

    fn follow(&mut self, applied: u64, layout: &Layout) {
        if std::mem::replace(&mut self.applied, applied) == applied || *self.layout == *layout {
            return;
        }
        let rules = |layout: &Layout| (layout.copies, layout.write_quorum, layout.scrubs);
        if rules(&self.layout) != rules(layout) {
            self.since = applied;
        }
        // No node ever leaves the layout.
        for (node, known) in &layout.nodes {
            if self.layout.nodes.get(node) != Some(known) {
                self.changed.insert(*node, applied);
            }
        }
        (self.layout, self.last_change) = (Arc::new(layout.clone()), applied);
    }

    fn changed_since(&self, base: u64) -> impl Iterator<Item = NodeId> {
        let all = self.changed.iter().take_while(move |_| base < self.last_change);
        all.filter(move |(_, index)| **index > base).map(|(node, _)| *node)
    }

    fn whole(&self, progress: Progress) -> Message {
        Message::Layout(self.applied, Arc::clone(&self.layout), progress)
    }

    fn answer(
        &mut self,
        to: NodeId,
        heartbeat: Heartbeat,
        progress: Progress,
        now: Time,
        timeout: Duration,
    ) -> Message {
        let base = heartbeat.base.filter(|base| *base >= self.since && self.sent.contains_key(&to));
        let count = base.map_or(self.layout.nodes.len(), |base| self.changed_since(base).count());
        let is_long = is_long(count, self.layout.nodes.len());
        if !is_long {
            self.unconfirmed.remove(&to);
        } else if !self.take_long_answer(to, heartbeat, now, timeout) {
            return wire::layout_changes(NO_BASE, self.applied, OrderedMap::new(), false, progress);
        }
        let last_sent = self.sent.insert(to, self.applied);
        let Some(base) = base.filter(|_| count < self.layout.nodes.len()) else {
            return self.whole(progress);
        };
        // A base that is not the last answer may be of a lost history. The node sees that from its own entry, and then deletes nothing.
        let changed = self.changed_since(base).chain((last_sent != Some(base)).then_some(to));
        let nodes = changed.filter_map(|node| Some((node, self.layout.nodes.get(&node)?.clone()))).collect();
        wire::layout_changes(base, self.applied, nodes, is_long, progress)
    }

    /// Whether a long answer is due. If so, the next pause begins.
    fn take_long_answer(&mut self, to: NodeId, heartbeat: Heartbeat, now: Time, timeout: Duration) -> bool {
        if !heartbeat.hears_leader {
            // A long answer would probably get lost, and so may the last one. It follows as soon as short ones arrive.
            self.unconfirmed.remove(&to);
            return false;
        }
        let earlier = self.unconfirmed.get(&to).filter(|earlier| earlier.base == heartbeat.base);
        let crowding = 1 + self.unconfirmed.len() as u64 / ANSWERS_PER_PAUSE;
        let is_due = earlier.is_none_or(|earlier| now.since(earlier.sent) >= earlier.pause * crowding);
        if is_due {
            let pause =
                earlier.map_or(timeout, |earlier| (earlier.pause * 2).min(timeout * PAUSE_TIMEOUTS_MAX));
            self.unconfirmed.insert(to, LongAnswer { base: heartbeat.base, sent: now, pause });
        }
        is_due
    }
}

impl Files {
    pub(crate) fn on_heartbeat(&mut self, from: NodeId, word: Option<u64>, cx: &mut Cx<'_>) {
        let Some(coordinator) = &mut self.coordinator else { return };
        let (layout, applied) = (&self.log.machine().chunks.layout, self.log.applied());
        let heartbeat = Heartbeat::read(word, applied);
        if layout.nodes.get(&from).is_some_and(|known| heartbeat.is_from(known.incarnation)) {
            coordinator.heard.insert(from, cx.now);
        }
        let published = coordinator.published.get_or_insert_with(|| Published::new(applied, layout));
        published.follow(applied, layout);
        let answer = match cx.version >= SPREADS_LOAD {
            true => published.answer(
                from,
                heartbeat,
                coordinator.progress,
                cx.now,
                self.config.parameters.timeout,
            ),
            false => published.whole(coordinator.progress),
        };
        cx.send_now(from, answer);
    }
}
