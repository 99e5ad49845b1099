//! Measures how many cores the live workers have, and how many of them copies occupy. A live worker is up, and not paused.

use seedbed_contract::split::{Group, MetricPart};
use seedbed_contract::{Duration, Findings, NodeId, Time};

use super::bills::Bills;
use super::series::Series;

/// The cores of all nodes.
#[derive(Clone, Debug)]
pub(super) struct Utilisation {
    /// Whether the probe sees steps and pauses. Without them, it cannot tell which workers are live.
    pub(super) is_measured: bool,
    nodes: Vec<NodeCores>,
    pub(super) all: Pool,
    /// The classes whose utilisation the scenario names.
    classes: Vec<Class>,
    since: Time,
    series: Series,
    pub(super) bills: Bills,
}

/// The sums over the cores of several nodes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pool {
    live_cores: u64,
    busy_cores: u64,
    live_core_seconds: f64,
    pub(super) busy_core_seconds: f64,
    live_ram: u128,
    busy_ram: u128,
    live_byte_seconds: f64,
    busy_byte_seconds: f64,
}

#[derive(Clone, Debug)]
struct Class {
    metric: &'static str,
    /// In ascending order.
    nodes: Vec<NodeId>,
    pool: Pool,
}

/// The cores of one node.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct NodeCores {
    /// Zero while the node is down, or is not a worker.
    pub(super) offered: u32,
    pub(super) busy: u32,
    /// The bytes of its memory, and those that copies occupy.
    pub(super) ram: u64,
    pub(super) busy_ram: u64,
    paused_since: Option<Time>,
    /// The length of all pauses that have ended.
    paused_for: Duration,
}

impl NodeCores {
    /// Under time sharing, copies may need more cores than there are.
    fn in_use(self) -> u32 {
        self.busy.min(self.offered)
    }

    pub(super) fn pause(&mut self, now: Time) {
        self.paused_since.get_or_insert(now);
    }

    pub(super) fn resume(&mut self, now: Time) {
        if let Some(since) = self.paused_since.take() {
            self.paused_for += now.since(since);
        }
    }

    /// A clock that stands still while the node is paused.
    pub(super) fn clock(self, now: Time) -> Time {
        Time(self.paused_since.unwrap_or(now).0 - self.paused_for.as_nanos())
    }
}

impl Pool {
    /// The cores of one of its nodes have changed.
    fn replace(&mut self, before: NodeCores, after: NodeCores) {
        if before.paused_since.is_none() {
            self.live_cores -= u64::from(before.offered);
            self.busy_cores -= u64::from(before.in_use());
            self.live_ram -= u128::from(before.ram);
            self.busy_ram -= u128::from(before.busy_ram);
        }
        if after.paused_since.is_none() {
            self.live_cores += u64::from(after.offered);
            self.busy_cores += u64::from(after.in_use());
            self.live_ram += u128::from(after.ram);
            self.busy_ram += u128::from(after.busy_ram);
        }
    }

    fn pass(&mut self, seconds: f64) {
        self.busy_core_seconds += self.busy_cores as f64 * seconds;
        self.live_core_seconds += self.live_cores as f64 * seconds;
        self.busy_byte_seconds += self.busy_ram as f64 * seconds;
        self.live_byte_seconds += self.live_ram as f64 * seconds;
    }
}

impl Utilisation {
    pub(super) fn new(bills: Bills) -> Self {
        Self {
            is_measured: false,
            nodes: Vec::new(),
            all: Pool::default(),
            classes: Vec::new(),
            since: Time::ZERO,
            series: Series::new("utilisation_now"),
            bills,
        }
    }

    /// Measures the classes among these parts, too.
    pub(super) fn split(&mut self, parts: &[MetricPart]) {
        for part in parts {
            if let Group::Nodes(nodes) = &part.group {
                self.classes.push(Class { metric: part.name, nodes: nodes.clone(), pool: Pool::default() });
            }
        }
    }

    pub(super) fn of(&self, node: NodeId) -> NodeCores {
        self.nodes.get(node.0 as usize).copied().unwrap_or_default()
    }

    pub(super) fn change(
        &mut self,
        node: NodeId,
        now: Time,
        findings: &mut Findings,
        change: impl FnOnce(&mut NodeCores),
    ) {
        self.pass(now);
        let index = node.0 as usize;
        if index >= self.nodes.len() {
            self.nodes.resize(index + 1, NodeCores::default());
        }
        let cores = &mut self.nodes[index];
        let before = *cores;
        change(cores);
        self.all.replace(before, *cores);
        for class in self.classes.iter_mut().filter(|class| class.nodes.binary_search(&node).is_ok()) {
            class.pool.replace(before, *cores);
        }
        let is_live = cores.paused_since.is_none() && cores.offered > 0;
        self.bills.set_load(node, is_live.then(|| f64::from(cores.in_use()) / f64::from(cores.offered)), now);
        if self.is_measured {
            self.series.set(now, self.all.busy_cores as f64 / self.all.live_cores.max(1) as f64, findings);
        }
    }

    pub(super) fn finish(&mut self, now: Time, findings: &mut Findings) {
        self.pass(now);
        if self.is_measured {
            findings.ratio("utilisation", self.all.busy_core_seconds, self.all.live_core_seconds);
            findings.ratio("memory_utilisation", self.all.busy_byte_seconds, self.all.live_byte_seconds);
            for Class { metric, pool, .. } in &self.classes {
                findings.ratio(metric, pool.busy_core_seconds, pool.live_core_seconds);
            }
            self.bills.finish(now, findings);
        }
    }

    /// Adds the core-seconds since the last change.
    fn pass(&mut self, now: Time) {
        let seconds = now.since(self.since).as_secs_f64();
        self.all.pass(seconds);
        self.classes.iter_mut().for_each(|class| class.pool.pass(seconds));
        self.since = now;
    }
}
