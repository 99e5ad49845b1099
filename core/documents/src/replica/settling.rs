//! Finds the time up to which the writes of a collection are *settled*: every member has all of them, and none can make another.
//! This is causal stability, and it lets a replica forget removed fields, and the tombstones with writes of former members.
//!
//! A *lap* ends when the replica has had a complete session with every member, each begun within the lap. Take the latest write that
//! the replica has at the start of a lap:
//!
//! 1. After that lap, every member has it, and stamps its new writes later.
//! 2. After the next lap, this replica has all earlier writes, among them those that were concurrent with a removal.
//! 3. After the third lap, every member has acknowledged those, too.
//!
//! Unlike for tombstones, sessions by version vectors count, because a busy collection has hardly any others. A wrong vector loses
//! no write here: see `document/removals.rs`.
//!
//! Only a client's patch drops removed fields. On its own, that would be a write that nobody has asked for: it would fail
//! conditional requests, wake the change feed, and undo a concurrent deletion where updates win.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Context, Duration, NodeId};

use super::anti_entropy::exchange::Exchange;
use super::{Replica, Tombstones};
use crate::{DocumentId, Name};

/// From this version of the protocol on, members merge states without their removed fields.
const SETTLES_SINCE: u16 = 4;
/// The laps that settle a write.
const LAPS: usize = 3;
/// A member counts as present for this long after a session.
const PRESENT: Duration = Duration::from_secs(5);

/// The progress of one collection, in this life and with the present members.
#[derive(Clone, Debug, Default)]
pub(super) struct Laps {
    /// The members that have had their session in the present lap.
    visited: OrderedSet<NodeId>,
    /// The time of the latest write at the start of the last laps, the present one last.
    starts: [u64; LAPS],
    settled: u64,
    /// The number of laps, the present one included, that do not wait for rounds.
    hurried: usize,
}

impl Replica {
    /// The time up to which all writes are settled; 0 if nothing may be collected.
    pub(super) fn settled(&self, collection: &Name, cx: &Context<'_, Self>) -> u64 {
        if !self.may_settle(cx) || self.expects_members(cx.wall) {
            0
        } else if self.others.is_empty() {
            self.store.clock().time
        } else {
            self.indexes.get(collection).map_or(0, |index| index.laps.settled)
        }
    }

    /// Counts a session after which each side has all that the other one had before it.
    pub(super) fn count_for_lap(&mut self, exchange: &Exchange, cx: &mut Context<'_, Self>) {
        let collection = &exchange.collection;
        let Some(laps) = self.indexes.get_mut(collection).map(|index| &mut index.laps) else { return };
        debug_assert!(self.others.contains(exchange.peer), "only members have sessions");
        if exchange.is_of_present_lap {
            laps.visited.insert(exchange.peer);
        }
        let is_over = laps.visited.len() == self.others.len();
        if is_over {
            laps.visited.clear();
            laps.settled = laps.settled.max(laps.starts[0]);
            laps.starts.rotate_left(1);
            laps.starts[LAPS - 1] = self.store.seen(collection.as_str()).latest().time;
            laps.hurried = laps.hurried.saturating_sub(1);
            for running in self.exchanges.values_mut().filter(|running| running.collection == *collection) {
                running.is_of_present_lap = false;
            }
        }
        // Not after each session, or absent members would always occupy the slots for sessions.
        if laps.hurried > 0 && (is_over || !exchange.is_of_present_lap) {
            self.visit_the_rest(collection, cx);
        }
    }

    /// A fast client can fill a document with removed fields in less time than the rounds need to settle them.
    pub(super) fn hurry_if_crowded(&mut self, collection: &Name, id: DocumentId, cx: &mut Context<'_, Self>) {
        let Some(state) = self.store.state(collection.as_str(), id) else { return };
        if !self.may_settle(cx) || !state.has_many_removals(self.store.limits()) {
            return;
        }
        let Some(index) = self.indexes.get_mut(collection) else { return };
        // The present lap has begun before the latest removals.
        let is_first = std::mem::replace(&mut index.laps.hurried, LAPS + 1) == 0;
        // A busy member may have declined its session, so each patch asks again, unless the lap waits for an absent one.
        let is_in_reach = |member: NodeId| {
            index.laps.visited.contains(&member)
                || self.synced.get(&member).is_some_and(|last| cx.now.since(*last) < PRESENT)
        };
        if is_first || self.others.iter().all(is_in_reach) {
            self.visit_the_rest(collection, cx);
        }
    }

    fn visit_the_rest(&mut self, collection: &Name, cx: &mut Context<'_, Self>) {
        let Some(index) = self.indexes.get(collection) else { return };
        let rest: Vec<NodeId> =
            self.peers().iter().filter(|peer| !index.laps.visited.contains(peer)).collect();
        for member in rest {
            self.ask_soon(member, collection.clone());
        }
        self.open_next(cx);
    }

    fn may_settle(&self, cx: &Context<'_, Self>) -> bool {
        cx.version >= SETTLES_SINCE && self.config.parameters.tombstones != Tombstones::Kept
    }
}
