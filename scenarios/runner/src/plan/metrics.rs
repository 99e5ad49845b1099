//! The columns of `runs.csv`: what every run yields, and what its protocol measures on top.

use std::collections::BTreeMap;

use seedbed_contract::{Better, Metric, MetricKind};
use seedbed_reports::{self as reports, Extent};

use super::WorkloadKind;
use super::declarations::Declarations;
use super::maelstrom::checks::{MESSAGES_PER_OPERATION, STABLE_LATENCY};
use super::maelstrom::kinds::{self, Kind};
use super::network_metrics;
use crate::common::description::SERVERS_PROTOCOL;
use crate::common::run_outcome::RunOutcome;
use crate::scenario::Scenario;

/// A column, by what a run yields for it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Column {
    Number(Metric),
    Samples(Metric),
    Word(Metric),
    /// Not in `runs.csv`, but in `series.csv`.
    Series(Metric),
}

/// What every run yields.
pub(crate) const EVERY_RUN: [Metric; 6] = [
    Metric::total("sent", "", "messages that nodes sent, of any kind, also to themselves"),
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

/// Of `kv` and of consensus protocols.
pub(crate) const THROUGHPUT: Metric = Metric::number(
    "throughput",
    "1/s",
    "commands that were answered as asked, per second from the end of the warm-up until the clients stop",
);

/// The parts of the scenario that had no effect in a run. See [`crate::execution::no_effect`].
pub(crate) const NO_EFFECT: Metric = Metric::word(
    "no_effect",
    "the parts of the scenario that had no effect in this run, each with the reason, separated by `;`",
);

/// The checks that a run could not judge.
pub(crate) const NOT_JUDGED: Metric = Metric::word(
    "not_judged",
    "the checks that this run could not judge, separated by `;`; run_verdicts.csv has the reasons",
);

/// The unnamed checks that a run has violated.
pub(crate) const ALSO_VIOLATED: Metric = Metric::word(
    "also_violated",
    "the violated safety checks that the scenario does not name, separated by `;`",
);

/// The checks without a case in a run.
pub(crate) const NOT_EXERCISED: Metric = Metric::word(
    "not_exercised",
    "the checks that nothing in this run could have violated, separated by `;`",
);

/// The checks that need not count their cases, and have counted none in a run.
pub(crate) const UNCOUNTED: Metric = Metric::word(
    "uncounted",
    "the checks that have reported neither a case nor a violation, separated by `;`",
);

/// What the check `linearizable` rests on.
pub(crate) const JUDGED_OPERATIONS: Metric = Metric::number(
    "judged_operations",
    "",
    "successful operations in the history that `linearizable` has judged, with those of a warm-up",
);

/// The name of one of these columns in an experiment. A protocol's own metric of that name keeps its meaning.
pub(crate) fn free_name(metric: Metric, columns: &[Column]) -> &'static str {
    let is_taken =
        columns.iter().any(|column| column.metric().name == metric.name && *column.metric() != metric);
    match metric {
        NOT_JUDGED if is_taken => "checks_not_judged",
        ALSO_VIOLATED if is_taken => "checks_also_violated",
        NOT_EXERCISED if is_taken => "checks_not_exercised",
        UNCOUNTED if is_taken => "checks_uncounted",
        _ => metric.name,
    }
}

/// Metrics that built-in protocols have gained since a release, whose scenarios may have an axis of the same name.
const LATER_METRICS: &[&str] = &[
    "absent",
    "backward_reads",
    "catalogue_bytes",
    "chunk_size",
    "chunk_unavailability",
    "conflicts",
    "deduplication_ratio",
    "destroyed",
    "discarded",
    "election_ms",
    "elections",
    "failover_ms",
    "files_with_lost_chunks",
    "first_leader_ms",
    "inexact_sessions",
    "inline_bytes",
    "leader_availability",
    "leader_changes",
    "leaders",
    "logical_bytes",
    "migration_read_bytes",
    "missed_own_writes",
    "new_bytes",
    "older_reads",
    "outcome",
    "repair_read_bytes",
    "repaired_bytes",
    "settled_ms",
    "split_brain_ms",
    "split_brain_total_ms",
    "split_vote_rate",
    "spread_ms",
    "stale_age_ms",
    "stale_reads",
    "state_bytes",
    "terms",
    "terms_per_election",
    "throughput",
    "unavailable_ms",
    "unavailable_total_ms",
    "unique_bytes",
    "unique_chunks",
    "visibility_ms",
];

/// Lets an axis keep its name, by leaving out the later metric that has it.
pub(crate) fn give_way_to_axis(columns: &mut Vec<Column>, axis: &str) {
    if LATER_METRICS.contains(&axis) || kinds::has_metric(axis) {
        columns.retain(|column| column.metric().name != axis);
    }
    columns.retain(|column| column.metric().name != axis || !column.is_part());
}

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

/// Which values win of a metric that the runner itself measures. Counts of messages and bytes have no winner, because they also
/// grow with useful work.
pub(crate) fn direction(name: &str) -> Option<Better> {
    (kinds::is_cost(name) || [MESSAGES_PER_OPERATION, STABLE_LATENCY].contains(&name))
        .then_some(Better::Lower)
}

/// The name of the metric that counts open commands. A protocol's own `open`, such as its open tasks, keeps its meaning.
pub(crate) fn open_commands(own: &[Metric]) -> &'static str {
    if own.iter().any(|metric| metric.name == "open") { "open_commands" } else { "open" }
}

/// The columns of a protocol's runs, in order.
pub(crate) fn columns(declared: &Declarations, measured: Measured) -> Vec<Column> {
    let (mut own, mut of_role) =
        declared.metrics.split_at(declared.metrics.len() - declared.metrics_of_role.len());
    // Reports open with the first columns. Elections are the subject only if nothing else is measured.
    if own.is_empty() && !measured.workload.has_clients() {
        std::mem::swap(&mut own, &mut of_role);
    }
    let clients: &[Metric] = if measured.workload.has_clients() { &with_clients(own) } else { &[] };
    let traffic = if measured.has_traffic { network_metrics::of_traffic(declared) } else { Vec::new() };
    let overlay: &[Metric] = if measured.has_overlay { &network_metrics::OF_OVERLAY } else { &[] };
    let later: &[Metric] = if measured.has_later_commands { &OF_LATER_COMMANDS } else { &[] };
    let of_kinds: Vec<Metric> = measured.kinds.iter().flat_map(Kind::declared).collect();
    own.iter()
        .chain(measured.workload.metrics())
        .chain(clients)
        .chain(&of_kinds)
        .chain(later)
        .chain(&EVERY_RUN)
        .chain(&traffic)
        .chain(overlay)
        .chain(
            network_metrics::OF_TURNOVER
                .iter()
                .filter(|it| measured.has_turnover && own.iter().all(|own| own.name != it.name)),
        )
        .chain([&NO_EFFECT])
        .chain(of_role)
        .copied()
        .map(Column::of)
        .collect()
}

/// The parts of a scenario that add columns to those of its protocol.
#[derive(Clone, Copy)]
pub(crate) struct Measured {
    pub(crate) workload: WorkloadKind,
    /// The kinds of requests that have metrics of their own.
    pub(crate) kinds: &'static [Kind],
    pub(crate) has_traffic: bool,
    pub(crate) has_overlay: bool,
    pub(crate) has_turnover: bool,
    pub(crate) has_later_commands: bool,
}

impl Measured {
    pub(crate) fn of(scenario: &Scenario) -> Self {
        Self {
            workload: scenario.workload_spec().kind(),
            kinds: match &scenario.maelstrom {
                Some(spec) if scenario.protocol.value == SERVERS_PROTOCOL => kinds::of(spec.workload.value),
                _ => &[],
            },
            has_traffic: scenario.counts_traffic(),
            has_turnover: scenario.has_turnover(),
            has_later_commands: scenario.past.is_some()
                && scenario.workload.is_empty()
                && scenario.script.command.is_empty(),
            has_overlay: scenario.overlay.is_some(),
        }
    }
}

/// The description of a metric.
pub(crate) fn row(metric: &Metric, role: reports::Role) -> reports::Column {
    reports::Column { name: metric.name.into(), role, unit: metric.unit.into(), about: metric.about.into() }
}

impl Column {
    pub(crate) const fn of(metric: Metric) -> Self {
        match metric.yields {
            MetricKind::Number => Self::Number(metric),
            MetricKind::Samples => Self::Samples(metric),
            MetricKind::Word => Self::Word(metric),
            MetricKind::Series => Self::Series(metric),
        }
    }

    pub(crate) const fn metric(&self) -> &Metric {
        match self {
            Self::Number(metric) | Self::Samples(metric) | Self::Word(metric) | Self::Series(metric) => {
                metric
            }
        }
    }

    /// Whether it is another metric for one kind of requests, one workload or one class. All other names take precedence.
    pub(crate) fn is_part(&self) -> bool {
        super::latencies::is_part(self) || super::splits::is_part(self)
    }

    /// Its columns in `columns.csv`: a sample metric has one for itself and six that describe it.
    pub(crate) fn rows(&self) -> Vec<reports::Column> {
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
    pub(crate) fn values(&self, outcome: &RunOutcome) -> Vec<reports::Value> {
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

/// A column of `runs.csv` that a bound names.
pub(crate) struct Figure<'a> {
    column: &'a Column,
    name: &'a str,
    /// Its place among the columns of its metric.
    place: usize,
}

impl<'a> Figure<'a> {
    pub(crate) fn named(columns: &'a [Column], name: &'a str) -> Option<Self> {
        columns.iter().find_map(|column| {
            let mut rows = column.rows().into_iter().filter(|row| row.role != reports::Role::Sample);
            Some(Self { column, name, place: rows.position(|row| row.name == name)? })
        })
    }

    pub(crate) const fn metric(&self) -> &'static str {
        self.column.metric().name
    }

    /// The values that it can have in a run.
    pub(crate) fn of_run(&self, outcome: &RunOutcome) -> Option<Extent> {
        let findings = &outcome.findings;
        let [finished, censored] = [&findings.samples, &findings.unfinished]
            .map(|all| all.get(self.metric()).map_or(&[][..], Vec::as_slice));
        self.extent(&self.column.values(outcome)[self.place], finished, censored)
    }

    /// The same from what `runs.csv` shows, and from the values of its metric.
    pub(crate) fn extent(
        &self,
        shown: &reports::Value,
        finished: &[f64],
        censored: &[f64],
    ) -> Option<Extent> {
        let number = |value: &reports::Value| match value {
            reports::Value::Number(number) => Some(*number),
            _ => None,
        };
        let shown = number(shown);
        let Some(longest_censored) = censored.iter().copied().reduce(f64::max) else {
            return shown.map(Extent::exactly);
        };
        if !matches!(self.column, Column::Samples(_)) {
            return Some(Extent::at_least(match shown {
                // Only the number of a total leaves out the warm-up.
                Some(total) if self.column.metric().is_total => total,
                shown => shown.map_or(longest_censored, |shown| shown.max(longest_censored)),
            }));
        }
        let with = |censored: &[f64]| {
            number(&reports::sample_values(&[finished, censored].concat(), &[])[self.place])
        };
        // Each statistic can only grow from what it is with the censored values at their lengths so far.
        let so_far = with(censored)?;
        if self.name.ends_with(".mean") || self.name.ends_with(".max") {
            return Some(Extent::at_least(so_far));
        }
        // What began just before the end is short only so far, and must not lower the quantile of the tables.
        let mut extent = Extent::at_least(shown.map_or(so_far, |shown| shown.max(so_far)));
        // A quantile has an upper limit if it does not depend on how far the censored values lie beyond all others.
        let beyond = finished.iter().fold(longest_censored.abs(), |most, value| most.max(value.abs())) + 1.0;
        let [near, far] = [beyond, 2.0 * beyond].map(|end| with(&vec![end; censored.len()]));
        if near == far {
            extent.high = near?.max(extent.low);
        }
        Some(extent)
    }
}

/// As a column, it stays with its run in a journal, a shard, or a folder that gets more seeds.
pub(crate) const COMMANDS_BY_WORKLOAD: Metric = Metric::word(
    "commands_by_workload",
    "the commands that each workload has sent, with those of the warm-up, separated by `;`",
);

pub(crate) const RECORDED_COMMANDS: Metric =
    Metric::number("recorded_commands", "", "commands whose recorded reply lies within this future");

pub(crate) const ENDED_OTHERWISE: Metric = Metric::number(
    "ended_otherwise",
    "",
    "recorded commands that got another result in this future, or none",
);

/// What a run yields that repeats the recorded commands after its `[past]`.
pub(crate) const OF_LATER_COMMANDS: [Metric; 2] = [RECORDED_COMMANDS, ENDED_OTHERWISE];
