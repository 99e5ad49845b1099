//! Fits the columns and the report of an experiment to the protocol `servers`, whose metrics depend on the scenario.

use seedbed_contract::settings::{Node, Problem};
use seedbed_contract::{Metric, MetricKind};
use seedbed_reports::chart::PACKETS;
use seedbed_reports::main_metrics::main_metrics_row;
use seedbed_reports::{About, BROKEN, Section};

use super::Point;
use super::references::RESERVED;
use crate::common::description::Nature;
use crate::execution::ready::Ready;
use crate::plan::metrics::{self, Column};
use crate::registry::servers::{PROTOCOL, nodes_of};
use crate::scenario::Scenario;

/// The key of `[params]` with the metrics from output.
const METRICS_KEY: &str = "metrics";
/// A metric from output has a series of its name with this ending, because a name has only one kind within a run. Users never see
/// the ending.
const OVER_TIME: &str = " over time";

/// The built-in metrics that servers have gained since a release. Most need roles or scripts, and an axis may have their name.
const LATER_METRICS: [&str; 14] = [
    "unavailable_ms",
    "unavailable_total_ms",
    "failover_ms",
    "election_ms",
    "split_brain_ms",
    "split_brain_total_ms",
    "outcome",
    "settled_ms",
    "elections",
    "terms",
    "terms_per_election",
    "split_vote_rate",
    "script_ms",
    "server_writes",
];
/// Reports give these names a meaning, whether or not the scenario has such a column.
const SPECIAL_NAMES: [&str; 12] = [
    "t_s",
    BROKEN,
    "commands",
    "answered",
    "failed",
    "open",
    "latency_ms",
    metrics::NOT_JUDGED.name,
    metrics::ALSO_VIOLATED.name,
    metrics::NOT_EXERCISED.name,
    metrics::UNCOUNTED.name,
    metrics::JUDGED_OPERATIONS.name,
];

/// The metrics that count the simulator's messages, with what these are for servers.
const OF_PACKETS: [(&str, &str); 5] = [
    (
        "sent",
        "packets that nodes sent, with handshakes, acknowledgements, retransmissions and the traffic of clients",
    ),
    ("delivered", "packets that nodes received"),
    ("dropped", "packets that were lost, cut off or damaged, or went to a node that was down"),
    (
        "messages_per_operation",
        "packets for each operation of a client, with handshakes, acknowledgements, retransmissions and the client's own",
    ),
    ("node_messages_out", "packets that each node sent to other nodes"),
];

/// These count only with the role `leader`, although each run has a column for most of them.
const MAIN_OF_ELECTIONS: [&str; 4] =
    ["failover_ms", "first_leader_ms", "split_brain_total_ms", "leader_changes"];

const COMPUTING_IS_FREE: &str = "Computing takes no simulated time, so all times come from the network, the disks and the \
    programs' own waits. `step` in a class, or `cpu.step`, charges a fixed time for each packet, timer and request of a node.";
const COMPUTING_IS_CHARGED: &str = "Computing takes no simulated time, except that `step` is charged for each packet, timer and \
    request of a node, whatever its program computes.";
const NO_CONGESTION_CONTROL: &str = "TCP has no congestion control and no slow start. It has a fixed window, and packets of up \
    to 64 KiB.";

/// The name of the series that has the values of a metric from output over time.
#[must_use]
pub fn series_name(metric: &str) -> String {
    format!("{metric}{OVER_TIME}")
}

/// The name of a series in charts and in `series.csv`.
pub(crate) fn shown_series_name(series: &str) -> &str {
    series.strip_suffix(OVER_TIME).unwrap_or(series)
}

/// The warning of a run in which a metric from output has no line.
#[must_use]
pub fn no_line_warning(metric: &str) -> String {
    format!("no line of output matches a pattern of the metric `{metric}`")
}

fn has_servers(point: &Point) -> bool {
    point.ready.nature() == Nature::Servers
}

/// The metrics from output that any of the points has.
pub(crate) fn output_metrics(points: &[Point]) -> Vec<Metric> {
    let mut all: Vec<Metric> = Vec::new();
    for point in points.iter().filter(|point| has_servers(point)) {
        let declared = point.ready.metrics();
        for name in declared.iter().filter_map(|series| series.name.strip_suffix(OVER_TIME)) {
            if all.iter().all(|known| known.name != name) {
                all.extend(declared.iter().find(|metric| metric.name == name));
            }
        }
    }
    all
}

/// Whether every scenario of this protocol has a metric that the protocol lists.
pub(super) fn is_certain(protocol: &str, column: &Column) -> bool {
    protocol != PROTOCOL || !LATER_METRICS.contains(&column.metric().name)
}

/// The columns of one point. `listed` are those that its protocol can have with any scenario.
pub(super) fn columns(ready: &dyn Ready, listed: Vec<Column>, labels: &[(String, String)]) -> Vec<Column> {
    if ready.nature() != Nature::Servers {
        return listed;
    }
    let is_axis = |name: &str| labels.iter().any(|(axis, _)| axis == name);
    let own = ready.metrics();
    let is_kept = |column: &Column| {
        is_certain(PROTOCOL, column) || own.contains(column.metric()) && !is_axis(column.metric().name)
    };
    let from_output = own.iter().filter(|metric| own.iter().any(|it| it.name == series_name(metric.name)));
    listed.into_iter().filter(is_kept).chain(from_output.copied().map(Column::of)).collect()
}

/// The names that a point's metrics from output must not have.
pub(super) struct TakenNames<'a> {
    /// See [`columns`].
    pub(super) listed: &'a [Column],
    pub(super) labels: &'a [(String, String)],
    pub(super) of_earlier_points: &'a [Column],
}

impl TakenNames<'_> {
    pub(super) fn refuse(
        &self,
        scenario: &Scenario,
        params: &Node,
        ready: &dyn Ready,
    ) -> Result<(), Problem> {
        if ready.nature() != Nature::Servers {
            return Ok(());
        }
        let own = ready.metrics();
        for node in nodes_of(scenario, params)? {
            let table = node.params.table().and_then(|params| params.find(METRICS_KEY)?.table());
            for entry in table.into_iter().flat_map(|table| table.entries()) {
                let kind = own.iter().find(|metric| metric.name == entry.key).map(|metric| metric.yields);
                if let Some(what) = self.owner(&entry.key, kind) {
                    let problem = Problem::new(entry.span, format!("`{}` is already {what}", entry.key));
                    return Err(problem.help(format!("choose another name, such as `own_{}`", entry.key)));
                }
            }
        }
        Ok(())
    }

    fn owner(&self, name: &str, kind: Option<MetricKind>) -> Option<&'static str> {
        let has_name = |column: &&Column| column.metric().name == name;
        if RESERVED.contains(&name)
            || SPECIAL_NAMES.contains(&name)
            || self.listed.iter().any(|it| has_name(&it))
        {
            Some("a built-in name in the results")
        } else if self.labels.iter().any(|(axis, _)| axis == name) {
            Some("an axis of the sweep")
        } else {
            let earlier = self.of_earlier_points.iter().find(has_name)?;
            (Some(earlier.metric().yields) != kind)
                .then_some("a metric of another kind at another point of the sweep")
        }
    }
}

/// Says "packets" where columns count them. In a sweep over protocols, the same columns also count messages.
pub(super) fn label_packets(points: &[Point], columns: &mut [Column]) {
    if !points.iter().all(has_servers) {
        return;
    }
    for column in columns {
        if let Some((_, about)) = OF_PACKETS.iter().find(|(name, _)| *name == column.metric().name) {
            *column = Column::of(Metric { unit: PACKETS, about, ..*column.metric() });
        }
    }
}

/// What a terminal says of computing, if its table has latencies or other durations of work.
pub(super) fn note_on_computing(points: &[Point]) -> Option<&'static str> {
    let measures_work = |point: &Point| {
        let is_of_work = |metric: &Metric| metric.name == "script_ms" || metric.name.ends_with(OVER_TIME);
        point.scenario.workload_spec().kind().has_clients() || point.ready.metrics().iter().any(is_of_work)
    };
    points.iter().any(|point| has_servers(point) && measures_work(point)).then(|| computing(points))
}

fn computing(points: &[Point]) -> &'static str {
    let has_step = |Point { scenario, .. }: &Point| {
        scenario.cpu.step.is_some() || scenario.class.iter().any(|class| class.step.is_some())
    };
    if points.iter().any(has_step) { COMPUTING_IS_CHARGED } else { COMPUTING_IS_FREE }
}

/// What a report shows first, and the limits of the model that bear on its figures.
pub(crate) fn about(points: &[Point], columns: &[Column]) -> Vec<About> {
    if !points.iter().any(has_servers) {
        return Vec::new();
    }
    let note = |text: &str| About { section: Section::Note, key: PROTOCOL.into(), value: text.into() };
    let mut rows = vec![About::caveat(computing(points).into()), note(NO_CONGESTION_CONTROL)];
    if points.iter().all(has_servers) {
        rows.push(main_metrics_row(&main_metrics(points, columns)));
    }
    rows
}

/// In descending importance.
fn main_metrics(points: &[Point], columns: &[Column]) -> Vec<&'static str> {
    let measured: Vec<&str> = columns.iter().map(|column| column.metric().name).collect();
    let mut main = vec!["latency_ms", "answered", "failed"];
    main.extend(output_metrics(points).iter().map(|metric| metric.name));
    main.push("script_ms");
    if points.iter().any(|point| point.ready.roles().contains(&"leader")) {
        main.extend(MAIN_OF_ELECTIONS);
    }
    // Those of each kind of request, and the time until a set is stable.
    let other_latencies =
        measured.iter().filter(|name| name.ends_with("_latency_ms") && !main.contains(name));
    main.extend(other_latencies.copied().collect::<Vec<_>>());
    main.extend(["server_writes", "messages_per_operation"]);
    main.retain(|name| measured.contains(name));
    main
}
