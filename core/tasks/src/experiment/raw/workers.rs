//! The rows of workers, and of the copies on their cores.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{Duration, NodeId, Time, View};

use crate::cluster::{AssignedCopy, Cluster, How, hub_node};
use crate::hub::CopyId;
use crate::trust::Identity;

pub(super) const TABLES: &[RawTable] = &[WORKERS, ATTEMPTS];
const WORKERS: RawTable =
    RawTable::new("workers", &["node", "role", "cores", "from_ns", "to_ns", "ram_bytes"]);
const ATTEMPTS: RawTable = RawTable::new(
    "attempts",
    &["copy", "task", "node", "cores", "work_ns", "from_ns", "to_ns", "outcome", "ram_bytes"],
);

/// The workers that are up.
#[derive(Default)]
pub(super) struct Workers(OrderedMap<NodeId, Life>);

struct Life {
    role: &'static str,
    cores: u32,
    ram: u64,
    from: Time,
    /// The copies that a hub has sent, and that have not begun.
    expected: OrderedMap<CopyId, Attempt>,
    running: OrderedMap<CopyId, Attempt>,
}

struct Attempt {
    task: Option<u64>,
    cores: u32,
    ram: u64,
    work: Duration,
    from: Option<Time>,
    /// The cores that other workers keep free for it.
    further: Vec<(Identity, u32)>,
}

impl Workers {
    /// A node may begin or cease to compute in any step.
    pub(super) fn look_at(&mut self, node: NodeId, view: &dyn View<Cluster>, rows: &mut dyn Rows) {
        let state = view.state(node);
        let Some(worker) = state.and_then(Cluster::worker) else { return self.stop(node, view.now(), rows) };
        self.0.entry(node).or_insert_with(|| Life {
            role: if matches!(state, Some(Cluster::Byzantine(_))) { "saboteur" } else { "worker" },
            cores: worker.capacity().cores,
            ram: worker.capacity().ram.0,
            from: view.now(),
            expected: OrderedMap::new(),
            running: OrderedMap::new(),
        });
    }

    pub(super) fn expect(
        &mut self,
        node: NodeId,
        assigned: &AssignedCopy,
        task: Option<u64>,
        further: &[(Identity, u32)],
    ) {
        let AssignedCopy { copy, cores, ram, work, .. } = *assigned;
        if let Some(life) = self.0.get_mut(&node) {
            life.expected.insert(
                copy,
                Attempt { task, cores, ram: ram.0, work, from: None, further: further.to_vec() },
            );
        }
    }

    pub(super) fn begin(&mut self, node: NodeId, copy: CopyId, now: Time) {
        let Some(mut attempt) = self.0.get_mut(&node).and_then(|life| life.expected.remove(&copy)) else {
            return;
        };
        attempt.from = Some(now);
        for &(other, cores) in &attempt.further {
            self.occupy(hub_node::node(other), copy, Attempt { cores, further: Vec::new(), ..attempt });
        }
        self.occupy(node, copy, attempt);
    }

    pub(super) fn end(&mut self, node: NodeId, copy: CopyId, how: How, now: Time, rows: &mut dyn Rows) {
        let outcome = match how {
            How::Answered => "answered",
            How::Failed => "failed",
            How::Stopped => "stopped",
        };
        self.write_attempt(node, copy, Some(now), outcome, rows);
    }

    /// The hub has removed a worker. Nobody keeps cores free any more for the copies in which it takes part.
    pub(super) fn release(&mut self, removed: NodeId, now: Time, rows: &mut dyn Rows) {
        let mut freed = Vec::new();
        for (node, life) in self.0.iter_mut() {
            for (copy, attempt) in life.running.iter_mut().chain(life.expected.iter_mut()) {
                if *node == removed
                    || attempt.further.iter().any(|(other, _)| hub_node::node(*other) == removed)
                {
                    freed.extend(attempt.further.drain(..).map(|(other, _)| (hub_node::node(other), *copy)));
                }
            }
        }
        for (node, copy) in freed {
            self.write_attempt(node, copy, Some(now), "stopped", rows);
        }
    }

    pub(super) fn stop(&mut self, node: NodeId, now: Time, rows: &mut dyn Rows) {
        self.write_life(node, Some(now), "crashed", rows);
    }

    pub(super) fn finish(&mut self, rows: &mut dyn Rows) {
        while let Some((&node, _)) = self.0.first_key_value() {
            self.write_life(node, None, "open", rows);
        }
    }

    fn occupy(&mut self, node: NodeId, copy: CopyId, attempt: Attempt) {
        if let Some(life) = self.0.get_mut(&node) {
            life.running.insert(copy, attempt);
        }
    }

    fn write_life(&mut self, node: NodeId, to: Option<Time>, outcome: &str, rows: &mut dyn Rows) {
        while let Some((&copy, _)) = self.0.get(&node).and_then(|life| life.running.first_key_value()) {
            self.write_attempt(node, copy, to, outcome, rows);
        }
        if let Some(Life { role, cores, ram, from, .. }) = self.0.remove(&node) {
            rows.write(
                &WORKERS,
                &[node.into(), role.into(), cores.into(), from.into(), to.into(), ram.into()],
            );
        }
    }

    fn write_attempt(
        &mut self,
        node: NodeId,
        copy: CopyId,
        to: Option<Time>,
        outcome: &str,
        rows: &mut dyn Rows,
    ) {
        let Some(attempt) = self.0.get_mut(&node).and_then(|life| life.running.remove(&copy)) else { return };
        let Attempt { task, cores, ram, work, from, further } = attempt;
        let row = [
            copy.0.into(),
            task.into(),
            node.into(),
            cores.into(),
            work.into(),
            from.into(),
            to.into(),
            outcome.into(),
            ram.into(),
        ];
        rows.write(&ATTEMPTS, &row);
        for (other, _) in further {
            self.write_attempt(hub_node::node(other), copy, to, outcome, rows);
        }
    }
}
