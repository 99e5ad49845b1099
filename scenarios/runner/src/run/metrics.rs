//! The columns of `runs.csv`: what every run yields, and what its protocol measures on top.

use std::collections::BTreeMap;

use seedbed_contract::{Metric, MetricKind};
use seedbed_reports as reports;

use super::execute::RunOutcome;
use super::registry::Entry;
use super::{maelstrom, network_metrics};
use crate::scenario::Scenario;

/// A column, by what a run yields for it.
#[derive(Clone, Copy, Debug)]
pub(super) enum Column {
    Number(Metric),
    Samples(Metric),
    Word(Metric),
    /// Not in `runs.csv`, but in `series.csv`.
    Series(Metric),
}

/// What every run yields.
pub(super) const EVERY_RUN: [Metric; 6] = [
    Metric::total("sent", "", "messages that nodes sent, of any kind"),
    Metric::total("delivered", "", "messages that nodes received"),
    Metric::total(
        "dropped",
        "",
        "messages that were lost, cut off or damaged, or went to a node that was down",
    ),
    Metric::total("crashes", "", "nodes that a fault stopped"),
    Metric::total("halts", "", "nodes that stopped because their disk failed"),
    Metric::total("records_lost", "", "records lost in crashes before they were synced"),
];

/// The parts of the scenario that had no effect in a run. See [`super::no_effect`].
pub(super) const NO_EFFECT: Metric = Metric::word(
    "no_effect",
    "the parts of the scenario that had no effect in this run, each with the reason, separated by `;`",
);

/// What a run with clients yields, if its protocol has these metrics.
fn with_clients(own: &[Metric]) -> [Metric; 5] {
    [
        Metric::number("commands", "", "commands that clients sent"),
        Metric::number("answered", "", "commands that a node answered as asked"),
        Metric::number("failed", "", "commands that were refused, timed out, or had no node to go to"),
        Metric::number(open_commands(own), "", "commands whose clients still waited when the run ended"),
        Metric::samples(
            "latency_ms",
            "ms",
            "time from command to reply, for the commands in `answered`; censored for those that timed out or were open",
        ),
    ]
}

/// The name of the metric that counts open commands. A protocol's own `open`, such as its open tasks, keeps its meaning.
pub(super) fn open_commands(own: &[Metric]) -> &'static str {
    if own.iter().any(|metric| metric.name == "open") { "open_commands" } else { "open" }
}

/// The columns of a protocol's runs, in order.
pub(super) fn columns(entry: &dyn Entry, measured: Measured) -> Vec<Column> {
    let own = entry.metrics();
    let clients: &[Metric] = if measured.has_clients { &with_clients(&own) } else { &[] };
    let traffic = if measured.has_traffic { network_metrics::of_traffic(entry) } else { Vec::new() };
    let overlay: &[Metric] = if measured.has_overlay { &network_metrics::OF_OVERLAY } else { &[] };
    let maelstrom: &[Metric] = if measured.has_maelstrom { &maelstrom::METRICS } else { &[] };
    own.iter()
        .chain(maelstrom)
        .chain(clients)
        .chain(&EVERY_RUN)
        .chain(&traffic)
        .chain(overlay)
        .chain(
            network_metrics::OF_TURNOVER
                .iter()
                .filter(|it| measured.has_turnover && own.iter().all(|own| own.name != it.name)),
        )
        .chain([&NO_EFFECT])
        .copied()
        .map(Column::of)
        .collect()
}

/// The parts of a scenario that add columns to those of its protocol.
#[derive(Clone, Copy)]
pub(super) struct Measured {
    pub(super) has_clients: bool,
    pub(super) has_maelstrom: bool,
    pub(super) has_traffic: bool,
    pub(super) has_overlay: bool,
    pub(super) has_turnover: bool,
}

impl Measured {
    pub(super) fn of(scenario: &Scenario) -> Self {
        Self {
            has_clients: !scenario.workload.is_empty() || scenario.maelstrom.is_some(),
            has_maelstrom: scenario.maelstrom.is_some(),
            has_traffic: scenario.counts_traffic(),
            has_turnover: scenario.has_turnover(),
            has_overlay: scenario.overlay.is_some(),
        }
    }
}

/// The description of a metric.
pub(super) fn row(metric: &Metric, role: reports::Role) -> reports::Column {
    reports::Column { name: metric.name.into(), role, unit: metric.unit.into(), about: metric.about.into() }
}

impl Column {
    const fn of(metric: Metric) -> Self {
        match metric.yields {
            MetricKind::Number => Self::Number(metric),
            MetricKind::Samples => Self::Samples(metric),
            MetricKind::Word => Self::Word(metric),
            MetricKind::Series => Self::Series(metric),
        }
    }

    pub(super) const fn metric(&self) -> &Metric {
        match self {
            Self::Number(metric) | Self::Samples(metric) | Self::Word(metric) | Self::Series(metric) => {
                metric
            }
        }
    }

    /// Its columns in `columns.csv`: a sample metric has one for itself and six that describe it.
    pub(super) fn rows(&self) -> Vec<reports::Column> {
        match self {
            Self::Number(metric) => vec![row(metric, reports::Role::Metric)],
            Self::Word(metric) => vec![row(metric, reports::Role::Text)],
            Self::Samples(metric) => {
                let described = row(metric, reports::Role::Sample);
                let figures = reports::sample_columns(&described);
                std::iter::once(described).chain(figures).collect()
            }
            Self::Series(_) => Vec::new(),
        }
    }

    /// What a run has in these columns, the sample metric itself aside.
    pub(super) fn values(&self, outcome: &RunOutcome) -> Vec<reports::Value> {
        let name = self.metric().name;
        match self {
            Self::Number(_) => {
                vec![
                    outcome
                        .findings
                        .numbers
                        .get(name)
                        .map_or(reports::Value::Empty, |n| reports::Value::number(*n)),
                ]
            }
            Self::Word(_) => {
                let word = outcome.findings.words.get(name);
                vec![word.map_or(reports::Value::Empty, |word| reports::Value::Text(word.clone()))]
            }
            Self::Samples(_) => {
                let of =
                    |all: &'_ BTreeMap<&'static str, Vec<f64>>| all.get(name).cloned().unwrap_or_default();
                let (finished, unfinished) =
                    (of(&outcome.findings.samples), of(&outcome.findings.unfinished));
                reports::sample_values(&finished, &unfinished).to_vec()
            }
            Self::Series(_) => Vec::new(),
        }
    }
}

/// A figure of one run, by the name of its column, for a check: what had not ended counts with the time so far, so that
/// it can break an upper bound.
pub(super) fn figure(columns: &[Column], outcome: &RunOutcome, name: &str) -> Option<f64> {
    columns.iter().find_map(|column| {
        let names = column.rows().into_iter().filter(|row| row.role != reports::Role::Sample);
        let place = names.map(|row| row.name).position(|own| own == name)?;
        let findings = &outcome.findings;
        let unfinished = findings.unfinished.get(column.metric().name);
        let so_far = match (column, unfinished) {
            (Column::Samples(metric), Some(unfinished)) => {
                let finished = findings.samples.get(metric.name).into_iter().flatten();
                let all: Vec<f64> = finished.chain(unfinished).copied().collect();
                reports::sample_values(&all, &[])[place].clone()
            }
            (Column::Number(_), Some(unfinished)) => {
                unfinished.first().copied().map_or(reports::Value::Empty, reports::Value::number)
            }
            _ => reports::Value::Empty,
        };
        let number = |value| match value {
            reports::Value::Number(number) => Some(number),
            _ => None,
        };
        // What began just before the end is short only so far, and must not lower the figure of the tables.
        [so_far, column.values(outcome).swap_remove(place)].into_iter().filter_map(number).reduce(f64::max)
    })
}
