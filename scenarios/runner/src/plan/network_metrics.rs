//! The metrics of traffic, of overlays, and of nodes that join and leave. Only scenarios that ask for these parts have them.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use seedbed_contract::{Findings, Metric, Time};
use seedbed_sim::fault::{Action, Timed};
use seedbed_sim::network::{Meter, Volume};
use seedbed_sim::overlay::Diameter;

use super::declarations::Declarations;
use crate::scenario::Graph;

const BYTES: Metric =
    Metric::number("traffic_bytes", "B", "bytes that nodes sent to other nodes, with headers and blobs");
const BUSIEST_SHARE: Metric =
    Metric::number("traffic_busiest_share", "", "share of these bytes from the node that sent the most");
const NODE_MESSAGES: Metric =
    Metric::samples("node_messages_out", "", "messages that each node sent to other nodes");
const NODE_BYTES_OUT: Metric =
    Metric::samples("node_bytes_out", "B", "bytes that each node sent to other nodes");
const NODE_BYTES_IN: Metric =
    Metric::samples("node_bytes_in", "B", "bytes that other nodes sent to each node");

const DEGREE_MIN: Metric = Metric::number("overlay_degree_min", "", "fewest neighbours of a node");
const DEGREE_MEAN: Metric = Metric::number("overlay_degree_mean", "", "mean number of neighbours");
const DEGREE_MAX: Metric = Metric::number("overlay_degree_max", "", "most neighbours of a node");
const COMPONENTS: Metric =
    Metric::number("overlay_components", "", "parts of the overlay without a link between them");
const LARGEST: Metric =
    Metric::number("overlay_largest_component", "", "nodes in the largest of these parts");
const DIAMETER: Metric =
    Metric::number("overlay_diameter", "", "most hops on a shortest path between two nodes of one part");
const DIAMETER_BOUND: Metric = Metric::number(
    "overlay_diameter_at_least",
    "",
    "a lower bound of the diameter, which overlays above 10,000 nodes have instead of the exact one",
);

const JOINS: Metric = Metric::number("joins", "", "newcomers that joined");
const LEAVES: Metric = Metric::number("leaves", "", "nodes that were asked to leave gracefully");

/// The metrics of runs in which nodes join or leave. A metric of the protocol with the same name takes the place of one of them.
pub(super) const OF_TURNOVER: [Metric; 2] = [JOINS, LEAVES];

/// Counts the nodes that have joined and left from this time on.
pub(crate) fn note_turnover(faults: &[Timed], from: Time, own: &[Metric], findings: &mut Findings) {
    let count =
        |is_it: fn(&Action) -> bool| faults.iter().filter(|it| it.at >= from && is_it(&it.action)).count();
    let counts =
        [count(|it| matches!(it, Action::Join { .. })), count(|it| matches!(it, Action::Leave { .. }))];
    for (metric, count) in OF_TURNOVER.iter().zip(counts) {
        if own.iter().all(|own| own.name != metric.name) {
            findings.number(metric.name, count as f64);
        }
    }
}

/// The metrics of runs with an overlay.
pub(crate) const OF_OVERLAY: [Metric; 7] =
    [DEGREE_MIN, DEGREE_MEAN, DEGREE_MAX, COMPONENTS, LARGEST, DIAMETER, DIAMETER_BOUND];

/// The metrics of runs that count the traffic of this protocol.
pub(super) fn of_traffic(declared: &Declarations) -> Vec<Metric> {
    let of_kinds = declared.message_kinds.iter().map(|kind| OfKind::new(kind));
    let by_kind = of_kinds.flat_map(|it| [it.messages, it.bytes]);
    [BYTES, BUSIEST_SHARE, NODE_MESSAGES, NODE_BYTES_OUT, NODE_BYTES_IN].into_iter().chain(by_kind).collect()
}

/// Adds what a meter has counted.
pub(crate) fn note_traffic(meter: &Meter, findings: &mut Findings) {
    let bytes = |volume: &Volume| volume.bytes as f64;
    let all: f64 = meter.from.iter().map(bytes).sum();
    findings.number(BYTES.name, all);
    findings.ratio(BUSIEST_SHARE.name, meter.from.iter().map(bytes).fold(0.0, f64::max), all);
    findings
        .samples
        .insert(NODE_MESSAGES.name, meter.from.iter().map(|volume| volume.messages as f64).collect());
    findings.samples.insert(NODE_BYTES_OUT.name, meter.from.iter().map(bytes).collect());
    findings.samples.insert(NODE_BYTES_IN.name, meter.to.iter().map(bytes).collect());
    for (kind, volume) in meter.kinds.iter().zip(&meter.by_kind) {
        let metrics = OfKind::new(kind);
        findings.number(metrics.messages.name, volume.messages as f64);
        findings.number(metrics.bytes.name, bytes(volume));
    }
}

/// Adds the figures of an overlay.
pub(crate) fn note_overlay(graph: &Graph, findings: &mut Findings) {
    let (overlay, figures) = (&graph.overlay, graph.figures());
    findings.number(DEGREE_MIN.name, figures.degree_min as f64);
    findings.number(DEGREE_MEAN.name, 2.0 * overlay.links() as f64 / f64::from(overlay.nodes()));
    findings.number(DEGREE_MAX.name, figures.degree_max as f64);
    findings.number(COMPONENTS.name, figures.components.into());
    findings.number(LARGEST.name, figures.largest_component.into());
    match figures.diameter {
        Diameter::Exactly(hops) => findings.number(DIAMETER.name, hops.into()),
        Diameter::AtLeast(hops) => findings.number(DIAMETER_BOUND.name, hops.into()),
    }
}

/// The two metrics of one kind of messages.
struct OfKind {
    messages: Metric,
    bytes: Metric,
}

impl OfKind {
    fn new(kind: &str) -> Self {
        let stem = snake_case(kind);
        let metric = |what: &str, unit| {
            let about = format!("{what} of the kind `{kind}` that nodes sent to other nodes");
            Metric::number(kept(format!("traffic_{what}_{stem}")), unit, kept(about))
        };
        Self { messages: metric("messages", ""), bytes: metric("bytes", "B") }
    }
}

/// `request_vote` for `RequestVote` and for `request-vote`.
pub(crate) fn snake_case(name: &str) -> String {
    let (mut snake, mut follows_lower_case) = (String::new(), false);
    for letter in name.chars() {
        if letter.is_uppercase() && follows_lower_case {
            snake.push('_');
        }
        follows_lower_case = letter.is_lowercase() || letter.is_numeric();
        snake.extend(if letter.is_alphanumeric() { letter } else { '_' }.to_lowercase());
    }
    snake
}

/// The texts of a metric must live as long as the program. Each is kept once, and there are a few for each kind of messages.
pub(crate) fn kept(text: String) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    texts.get(text.as_str()).copied().unwrap_or_else(|| {
        let text: &str = text.leak();
        texts.insert(text);
        text
    })
}
