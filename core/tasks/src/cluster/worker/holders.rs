//! A worker's choice among several nodes that hold the same data.
//!
//! It cannot see how far a transfer has come. So it pings the holder that it has asked, and asks another one if no answer comes.
//! Pings are not lost, and do not wait behind data, so neither loss nor congestion makes it begin a transfer anew.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};

use super::Worker;
use crate::cluster::Cx;
use crate::cluster::messages::{Message, Timer};
use crate::cluster::shipping::cargo::{Cargo, Shipment};
use crate::hub::data::sources::DataId;

/// A holder counts as unreachable if it has not answered within this time, and within as many round trips to the hub as follow.
const PATIENCE_MIN: Duration = Duration::from_secs(1);
const PATIENCE_ROUND_TRIPS: u64 = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct Holders {
    /// The awaited data that several nodes have or may get, with their holders. The first one has been asked.
    pub(super) choices: OrderedMap<DataId, (Cargo, Vec<NodeId>)>,
    /// The holders that have not answered, each with the time at which it counts as unreachable.
    pub(super) unanswered: OrderedMap<NodeId, Time>,
    lives: OrderedMap<NodeId, Option<u64>>,
}

impl Holders {
    /// A holder that has restarted will not answer the pings to its earlier life.
    pub(super) fn note_life(&mut self, holder: NodeId, life: Option<u64>) {
        if self.lives.insert(holder, life) != Some(life) {
            self.unanswered.remove(&holder);
        }
    }

    fn is_unreachable(&self, holder: NodeId, now: Time) -> bool {
        self.unanswered.get(&holder).is_some_and(|from| *from <= now)
    }
}

impl Worker {
    /// Notes the holders of some data, and asks one of them: the same as before, if it is still among them.
    pub(super) fn choose_holder(&mut self, cargo: Cargo, mut holders: Vec<NodeId>, cx: &mut Cx<'_>) {
        let id = cargo.piece.id;
        if self.supply.arrived.contains(id) {
            return;
        }
        let known = &mut self.supply.holders;
        if holders.len() == 1 {
            // The hub has asked it.
            known.choices.insert(id, (cargo, holders));
            return;
        }
        let asked =
            known.choices.get(&id).and_then(|(_, before)| holders.iter().position(|it| *it == before[0]));
        holders.rotate_left(asked.unwrap_or(0));
        let reachable = holders.iter().position(|holder| !known.is_unreachable(*holder, cx.now));
        // Those that it passes over may be reachable again.
        let patience = PATIENCE_MIN.max(self.supply.round_trip * PATIENCE_ROUND_TRIPS);
        for &holder in &holders[..reachable.map_or(holders.len(), |position| position + 1)] {
            known.unanswered.entry(holder).or_insert_with(|| cx.now + patience);
            cx.send_now(holder, Message::Ping);
        }
        holders.rotate_left(reachable.unwrap_or(0));
        cx.send_now(holders[0], Message::Ship(vec![Shipment { to: cx.me, cargo }]));
        known.choices.insert(id, (cargo, holders));
        self.plan_check_of_holders(cx);
    }

    /// Asks other holders in the place of those that have not answered.
    pub(super) fn leave_silent_holders(&mut self, cx: &mut Cx<'_>) {
        let known = &self.supply.holders;
        let is_unreachable = |holder: &NodeId| known.is_unreachable(*holder, cx.now);
        let has_better = |(_, holders): &&(Cargo, Vec<NodeId>)| {
            is_unreachable(&holders[0]) && !holders.iter().all(is_unreachable)
        };
        for (cargo, holders) in known.choices.values().filter(has_better).cloned().collect::<Vec<_>>() {
            self.choose_holder(cargo, holders, cx);
        }
        self.plan_check_of_holders(cx);
    }

    fn plan_check_of_holders(&self, cx: &mut Cx<'_>) {
        if let Some(next) = self.supply.holders.unanswered.values().filter(|from| **from > cx.now).min() {
            cx.set(Timer::CheckHolders, next.since(cx.now));
        }
    }
}
