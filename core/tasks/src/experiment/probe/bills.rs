//! Adds up the live and the busy time of each worker. Energy, cost and imbalance follow from them.

use std::sync::Arc;

use seedbed_contract::{Findings, Metric, NodeId, NodeTariff, Time};

const SECONDS_PER_HOUR: f64 = 3_600.0;

pub(super) const METRICS: [Metric; 4] = [
    Metric::number(
        "imbalance",
        "",
        "degree of imbalance: (max - min) / mean of the workers' busy times, each in core-seconds per core",
    ),
    Metric::number(
        "energy_j",
        "J",
        "energy of live workers: from `idle_watts` to `busy_watts` of their class, by the share of busy cores",
    ),
    Metric::number("cost_busy", "", "busy hours of the workers, per core, times the `price` of their class"),
    Metric::number(
        "cost_live",
        "",
        "live hours of the workers, busy or not, times the `price` of their class",
    ),
];

/// The times of all nodes since the warm-up.
#[derive(Clone, Debug)]
pub(super) struct Bills {
    /// By node. Empty if no class has any.
    tariffs: Arc<[NodeTariff]>,
    /// The end of the warm-up.
    pub(super) measured_from: Time,
    nodes: Vec<Bill>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Bill {
    live_seconds: f64,
    /// A second in which half of the cores are busy counts half.
    busy_seconds: f64,
    /// The share of its cores that are busy. `None` while the node is not a live worker.
    load: Option<f64>,
    since: Time,
}

impl Bill {
    fn pass(&mut self, now: Time, measured_from: Time) {
        if let Some(load) = self.load {
            let seconds = now.max(measured_from).since(self.since.max(measured_from)).as_secs_f64();
            self.live_seconds += seconds;
            self.busy_seconds += load * seconds;
        }
        self.since = now;
    }
}

impl Bills {
    pub(super) const fn new(tariffs: Arc<[NodeTariff]>) -> Self {
        Self { tariffs, measured_from: Time::ZERO, nodes: Vec::new() }
    }

    /// From now on, this share of a node's cores is busy. `None` means that it is not a live worker.
    pub(super) fn set_load(&mut self, node: NodeId, load: Option<f64>, now: Time) {
        let index = node.0 as usize;
        if index >= self.nodes.len() {
            self.nodes.resize(index + 1, Bill::default());
        }
        self.nodes[index].pass(now, self.measured_from);
        self.nodes[index].load = load;
    }

    pub(super) fn finish(&mut self, now: Time, findings: &mut Findings) {
        self.nodes.iter_mut().for_each(|bill| bill.pass(now, self.measured_from));
        let busy: Vec<f64> = self.workers().map(|(bill, _)| bill.busy_seconds).collect();
        let total: f64 = busy.iter().sum();
        if total > 0.0 {
            let most = busy.iter().copied().fold(0.0, f64::max);
            let least = busy.iter().copied().fold(most, f64::min);
            findings.number("imbalance", (most - least) * busy.len() as f64 / total);
        }
        if self.lacks_some_watts() {
            findings.withhold("energy_j");
        }
        if self.lacks_some_prices() {
            ["cost_busy", "cost_live"].into_iter().for_each(|metric| findings.withhold(metric));
        }
        for (bill, tariff) in self.workers() {
            if let Some(Watts { idle, busy }) = Watts::of(tariff) {
                findings.add("energy_j", idle * bill.live_seconds + (busy - idle) * bill.busy_seconds);
            }
            if let Some(price) = tariff.price {
                findings.add("cost_busy", price * bill.busy_seconds / SECONDS_PER_HOUR);
                findings.add("cost_live", price * bill.live_seconds / SECONDS_PER_HOUR);
            }
        }
    }

    /// Says where a sum would leave out workers. A policy could then win by moving its work to those.
    pub(super) fn warnings(&self) -> impl Iterator<Item = &'static str> {
        let of_watts = self.lacks_some_watts()
            .then_some("`energy_j` has no value, because the class of some workers has no watts: set `busy_watts` for all, if only to 0");
        let of_price = self.lacks_some_prices()
            .then_some("`cost_busy` and `cost_live` have no value, because the class of some workers has no `price`: set it for all, if only to 0");
        of_watts.into_iter().chain(of_price)
    }

    fn lacks_some_watts(&self) -> bool {
        self.is_partial(|tariff| Watts::of(tariff).is_some())
    }

    fn lacks_some_prices(&self) -> bool {
        self.is_partial(|tariff| tariff.price.is_some())
    }

    fn is_partial(&self, has: fn(NodeTariff) -> bool) -> bool {
        self.tariffs.iter().any(|tariff| has(*tariff)) && self.workers().any(|(_, tariff)| !has(tariff))
    }

    /// The nodes that have been live workers since the warm-up.
    fn workers(&self) -> impl Iterator<Item = (Bill, NodeTariff)> {
        let all = self.nodes.iter().enumerate().filter(|(_, bill)| bill.live_seconds > 0.0);
        all.map(|(node, bill)| (*bill, self.tariffs.get(node).copied().unwrap_or_default()))
    }
}

/// The power of a worker.
#[derive(Clone, Copy, Default)]
pub(crate) struct Watts {
    pub(crate) idle: f64,
    pub(crate) busy: f64,
}

impl Watts {
    /// Without `idle_watts`, an idle worker draws nothing. Without `busy_watts`, its load makes no difference.
    pub(crate) fn of(tariff: NodeTariff) -> Option<Self> {
        let busy = tariff.busy_watts.or(tariff.idle_watts)?;
        Some(Self { idle: tariff.idle_watts.unwrap_or(0.0), busy })
    }
}
