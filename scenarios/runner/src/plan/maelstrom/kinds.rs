//! With servers, each kind of request has the metrics of all requests once more, with its name in front.

use seedbed_contract::Metric;

use crate::scenario::MaelstromWorkload as Workload;

/// A kind of request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Kind {
    pub(crate) name: &'static str,
    pub(crate) metrics: MetricNames,
}

/// What the metrics of some requests are called.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MetricNames {
    pub(crate) commands: &'static str,
    pub(crate) answered: &'static str,
    pub(crate) failed: &'static str,
    pub(crate) latency: &'static str,
}

macro_rules! metric_names {
    ($($prefix:literal),*) => {
        MetricNames {
            commands: concat!($($prefix,)* "commands"),
            answered: concat!($($prefix,)* "answered"),
            failed: concat!($($prefix,)* "failed"),
            latency: concat!($($prefix,)* "latency_ms"),
        }
    };
}

macro_rules! kinds {
    ($($name:literal),*) => {
        &[$(Kind { name: $name, metrics: metric_names!($name, "_") }),*]
    };
}

pub(crate) const OF_ALL: MetricNames = metric_names!();

/// The kinds of a workload. Empty if it has only one, whose figures are those of all requests.
pub(crate) const fn of(workload: Workload) -> &'static [Kind] {
    match workload {
        Workload::Echo | Workload::UniqueIds | Workload::TxnListAppend | Workload::TxnRwRegister => &[],
        Workload::Broadcast => kinds!("broadcast", "read"),
        Workload::GSet | Workload::GCounter | Workload::PnCounter => kinds!("add", "read"),
        Workload::LinKv => kinds!("read", "write", "cas"),
        Workload::Kafka => kinds!("send", "poll", "commit_offsets", "list_committed_offsets"),
    }
}

impl Kind {
    pub(crate) const fn declared(&self) -> [Metric; 4] {
        [
            Metric::number(self.metrics.commands, "", "the part of `commands` that is of this kind"),
            Metric::number(self.metrics.answered, "", "the part of `answered` that is of this kind"),
            Metric::number(self.metrics.failed, "", "the part of `failed` that is of this kind"),
            Metric::samples(self.metrics.latency, "ms", "`latency_ms` of the commands of this kind"),
        ]
    }
}

/// Whether some kind has a metric of this name.
pub(crate) fn has_metric(name: &str) -> bool {
    Workload::ALL.iter().flat_map(|workload| of(*workload)).flat_map(Kind::declared).any(|it| it.name == name)
}

/// Whether a metric has the failures or the latency of all requests, or of some kind.
pub(crate) fn is_cost(name: &str) -> bool {
    let of_kinds = Workload::ALL.iter().flat_map(|workload| of(*workload)).map(|kind| kind.metrics);
    of_kinds.chain([OF_ALL]).any(|names| name == names.failed || name == names.latency)
}
