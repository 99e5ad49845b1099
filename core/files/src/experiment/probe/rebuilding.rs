//! Measures the traffic of repair and of migration apart, and notices timers that slow repair down.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{BlobId, Findings, Metric, NodeId};

use super::{World, is_intact, sees_disks};
use crate::leader::repair::{ORDERED_MAX, SILENCE};
use crate::{Files, Location, NodeState, Parameters, wire};

pub(super) const METRICS: [Metric; 3] = [
    Metric::total("repaired_bytes", "B", "bytes of the copies or shards that repair has stored"),
    Metric::total("repair_read_bytes", "B", "bytes that nodes have sent for that repair"),
    Metric::total(
        "migration_read_bytes",
        "B",
        "bytes that nodes have sent to move chunks that lacked nothing",
    ),
];

/// Follows the leader's orders.
#[derive(Clone, Debug, Default)]
pub(super) struct Rebuilding {
    /// By the node that carries them out, and the chunk.
    orders: OrderedMap<(NodeId, BlobId), Order>,
    has_repaired: bool,
    is_limited_by_heartbeat: bool,
}

#[derive(Clone, Copy, Debug)]
struct Order {
    length: u32,
    is_repair: bool,
    /// Whether another node decodes the chunk, and sends this shard.
    is_passed_on: bool,
    /// Whether anything was sent for it. An order may be for a copy that only waits for a slow disk.
    is_served: bool,
}

impl Order {
    fn count_read(&mut self, findings: &mut Findings) {
        self.is_served = true;
        findings.add(
            if self.is_repair { "repair_read_bytes" } else { "migration_read_bytes" },
            self.length.into(),
        );
    }
}

impl Rebuilding {
    pub(super) fn on_orders(&mut self, leader: &Files, to: NodeId, chunks: &[Location]) {
        let layout = leader.log.machine().layout();
        for (chunk, further) in wire::orders(chunks) {
            let is_repair = layout.missing(&chunk.holders) > 0;
            for &node in [to].iter().chain(further) {
                let is_served = self.orders.get(&(node, chunk.id)).is_some_and(|earlier| earlier.is_served);
                self.orders.insert(
                    (node, chunk.id),
                    Order { length: chunk.length, is_repair, is_passed_on: node != to, is_served },
                );
            }
            self.has_repaired |= is_repair && layout.nodes.values().any(|node| node.state == NodeState::Out);
        }
        self.is_limited_by_heartbeat |=
            leader.coordinator.as_ref().is_some_and(|it| it.is_limited_by_heartbeat);
    }

    /// A node has answered a fetch.
    pub(super) fn on_fetched(
        &mut self,
        from: NodeId,
        to: NodeId,
        id: BlobId,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        let Some(order) = self.orders.get_mut(&(to, id)) else { return };
        // An order may have failed long ago, and the node reads for a client now. Only the simulator shows that in time.
        let is_copying =
            !sees_disks(view) || view.state(to).is_some_and(|node| node.inventory.is_copying(id));
        if is_copying && is_intact(view, from, id) {
            order.count_read(findings);
        }
    }

    pub(super) fn on_stored(&mut self, node: NodeId, id: BlobId, findings: &mut Findings) {
        let Some(mut order) = self.orders.remove(&(node, id)) else { return };
        if order.is_passed_on {
            order.count_read(findings);
        }
        if order.is_repair && order.is_served {
            findings.add("repaired_bytes", order.length.into());
        }
    }

    pub(super) fn finish(findings: &mut Findings) {
        METRICS.iter().for_each(|metric| findings.add(metric.name, 0.0));
    }

    /// Only timers that have delayed a repair of this run.
    pub(super) fn warnings(&self, parameters: &Parameters) -> Vec<String> {
        let Parameters { heartbeat, repair_after, .. } = *parameters;
        let mut warnings = Vec::new();
        if self.has_repaired && heartbeat * SILENCE > repair_after {
            warnings.push(format!(
                "repair began later than `repair_after` = {repair_after}, because the store notices a failure only after \
                 {SILENCE} heartbeats, which is {}: shorten `heartbeat`, or raise `repair_after`",
                heartbeat * SILENCE
            ));
        }
        if self.is_limited_by_heartbeat {
            warnings.push(format!(
                "repair or migration was slower than `repair_rate` allows, because the leader orders at most {ORDERED_MAX} \
                 copies in each `heartbeat` of {heartbeat}: shorten it, or use fewer and larger chunks"
            ));
        }
        warnings
    }
}
