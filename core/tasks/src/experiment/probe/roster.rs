//! Measures which workers the hub registers, removes and blacklists.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Findings, NodeCpu, NodeId, Stopwatch, Time};

use super::WorldView;
use super::series::Series;
use crate::cluster::hub_node::node;
use crate::hub::Hub;
use crate::trust::Identity;

/// The workers of a run, as the hub knows them.
#[derive(Clone, Debug)]
pub(super) struct Roster {
    registered: OrderedSet<Identity>,
    /// The latest registration of each node.
    latest: OrderedMap<NodeId, Registration>,
    pub(super) saboteurs: OrderedSet<NodeId>,
    blacklisted: OrderedSet<Identity>,
    blacklisting: Stopwatch<Identity>,
    size: Series,
}

#[derive(Clone, Copy, Debug)]
struct Registration {
    worker: Identity,
    cpu: NodeCpu,
    until: Option<Time>,
}

impl Roster {
    pub(super) fn new(saboteurs: OrderedSet<NodeId>) -> Self {
        Self {
            registered: OrderedSet::new(),
            latest: OrderedMap::new(),
            saboteurs,
            blacklisted: OrderedSet::new(),
            blacklisting: Stopwatch::new("time_to_blacklist_s"),
            size: Series::new("workers_now"),
        }
    }

    pub(super) fn registered(&self) -> impl Iterator<Item = Identity> {
        self.registered.iter().copied()
    }

    /// The workers that were registered at any time since then.
    pub(super) fn since(&self, then: Time) -> impl Iterator<Item = (Identity, NodeCpu)> {
        let present = self.latest.values().filter(move |it| it.until.is_none_or(|until| until >= then));
        present.map(|it| (it.worker, it.cpu))
    }

    pub(super) fn joined(
        &mut self,
        worker: Identity,
        hub: &Hub,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let Some(capacity) = hub.capacity(worker) else { return };
        if !self.registered.insert(worker) {
            return;
        }
        // `[cpu]` may replace the speed that the worker states, and a real worker always takes the task's work in time.
        let speed = view.node_cpu(node(worker)).map_or(1.0, |cpu| cpu.speed);
        let cpu = NodeCpu::new(capacity.cores, speed);
        self.latest.insert(node(worker), Registration { worker, cpu, until: None });
        if self.saboteurs.contains(&node(worker)) && !self.blacklisted.contains(&worker) {
            self.blacklisting.begin(worker, view.now(), findings);
        }
        self.size.set(view.now(), self.registered.len() as f64, findings);
    }

    pub(super) fn lost(&mut self, worker: Identity, now: Time, findings: &mut Findings) {
        // The next leader may report the same loss again.
        if self.registered.contains(&worker) {
            findings.add("workers_lost", 1.0);
            self.remove(worker, now, findings);
        }
    }

    pub(super) fn blacklisted(&mut self, worker: Identity, now: Time, findings: &mut Findings) {
        // The hub reports it for each spot-check that the worker fails, and several may be under way.
        if self.blacklisted.insert(worker) {
            let is_saboteur = self.saboteurs.contains(&node(worker));
            findings.add(if is_saboteur { "blacklisted" } else { "blacklisted_falsely" }, 1.0);
            self.blacklisting.end(&worker, now, findings);
        }
    }

    /// Returns to the workers that a hub knows when it begins to lead.
    pub(super) fn start_again(&mut self, hub: &Hub, view: WorldView<'_>, findings: &mut Findings) {
        let forgotten: Vec<Identity> =
            self.registered.iter().copied().filter(|who| !hub.has_worker(*who)).collect();
        for worker in forgotten {
            self.remove(worker, view.now(), findings);
        }
        for (worker, _) in hub.workers() {
            self.joined(worker, hub, view, findings);
        }
    }

    pub(super) fn finish(&mut self, now: Time, findings: &mut Findings) {
        self.blacklisting.give_up_all(now, findings);
        for metric in ["blacklisted", "blacklisted_falsely", "workers_lost"] {
            findings.add(metric, 0.0);
        }
    }

    fn remove(&mut self, worker: Identity, now: Time, findings: &mut Findings) {
        self.registered.remove(&worker);
        if let Some(latest) = self.latest.get_mut(&node(worker)).filter(|latest| latest.worker == worker) {
            latest.until = Some(now);
        }
        self.size.set(now, self.registered.len() as f64, findings);
    }
}
