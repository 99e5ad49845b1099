//! The rows of workers as the hub knows them.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{Time, View};

use crate::cluster::Cluster;
use crate::cluster::hub_node::node;
use crate::hub::Hub;
use crate::trust::Identity;

pub(super) const TABLES: &[RawTable] = &[REGISTRATIONS, BLACKLISTINGS];
const REGISTRATIONS: RawTable =
    RawTable::new("registrations", &["identity", "node", "cores", "speed", "from_ns", "to_ns", "outcome"]);
const BLACKLISTINGS: RawTable = RawTable::new("blacklistings", &["identity", "node", "at_ns"]);

/// The registrations that have not ended.
#[derive(Default)]
pub(super) struct Registrations(OrderedMap<Identity, Row>);

struct Row {
    cores: u32,
    speed: f64,
    from: Time,
}

impl Registrations {
    pub(super) fn begin(&mut self, worker: Identity, hub: &Hub, view: &dyn View<Cluster>) {
        if let Some(capacity) = hub.capacity(worker) {
            let speed = view.node_cpu(node(worker)).map_or(1.0, |cpu| cpu.speed);
            self.0.entry(worker).or_insert(Row { cores: capacity.cores, speed, from: view.now() });
        }
    }

    pub(super) fn end(&mut self, worker: Identity, to: Option<Time>, outcome: &str, rows: &mut dyn Rows) {
        if let Some(Row { cores, speed, from }) = self.0.remove(&worker) {
            let row = [
                worker.0.into(),
                node(worker).into(),
                cores.into(),
                speed.into(),
                from.into(),
                to.into(),
                outcome.into(),
            ];
            rows.write(&REGISTRATIONS, &row);
        }
    }

    /// A hub begins to lead, and may know more or fewer workers than were reported.
    pub(super) fn catch_up(&mut self, hub: &Hub, view: &dyn View<Cluster>, rows: &mut dyn Rows) {
        let unknown: Vec<Identity> =
            self.0.keys().copied().filter(|worker| !hub.has_worker(*worker)).collect();
        for worker in unknown {
            self.end(worker, Some(view.now()), "forgotten", rows);
        }
        hub.workers().for_each(|(worker, _)| self.begin(worker, hub, view));
    }

    pub(super) fn finish(&mut self, rows: &mut dyn Rows) {
        while let Some((&worker, _)) = self.0.first_key_value() {
            self.end(worker, None, "open", rows);
        }
    }
}

pub(super) fn blacklist(worker: Identity, now: Time, rows: &mut dyn Rows) {
    rows.write(&BLACKLISTINGS, &[worker.0.into(), node(worker).into(), now.into()]);
}
