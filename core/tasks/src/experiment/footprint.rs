//! What hubs and workers are meant to keep, for the check `bounded-state`.

use seedbed_contract::footprint::Footprint;
use seedbed_core_log::EmbedsLog;

use crate::cluster::{Cluster, Worker};

/// A hub needs its unfinished tasks, and as many as `remembered` asks for.
pub(crate) fn adjust(node: &Cluster, mut footprint: Footprint) -> Footprint {
    footprint.state_bytes =
        footprint.state_bytes.saturating_sub(node.worker().map_or(0, Worker::history_bytes));
    let Cluster::Hub(hub_node) = node else { return footprint };
    let log = node.embedded_log().expect("a hub has a log");
    let hub = hub_node.hub();
    footprint.state_bytes += hub.incident_bytes();
    let remembered = hub.remembered().min(hub_node.config.parameters.hub.remembered.into());
    Footprint { needed: u64::from(hub.open()) + remembered, ..log.without_retained_entries(footprint) }
}
