//! The metrics `NAME_latency_ms`, where NAME is a kind of request or a workload.
//!
//! Each adds columns and samples to all runs. So apart from the main kinds of a core, only those exist that the scenario names.

use seedbed_contract::Metric;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::{Node, Value};
use serde::{Deserialize, Serialize};

use super::metrics::Column;
use super::network_metrics::{kept, snake_case};
use crate::scenario::Scenario;

pub(crate) const SUFFIX: &str = "_latency_ms";
const ABOUT: &str = "`latency_ms` of the requests of this kind or workload";
/// The keys of a scenario that name metrics.
const READERS: [&str; 6] = ["answer", "chart", "check", "comparison", "numbers", "table"];
/// The keys within these that do not.
const PROSE: [&str; 6] = ["name", "title", "caption", "label", "x_label", "y_label"];

/// A part of `latency_ms` as a metric.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct LatencyPart {
    pub(crate) metric: String,
    pub(crate) requests: Requests,
}

/// Some of the requests of a run. Kinds are in snake case.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum Requests {
    Kinds(Vec<String>),
    /// The protocol does not declare its kinds, so this one may not exist.
    UndeclaredKind(String),
    /// By its position.
    Workload(usize),
}

pub(crate) fn column(metric: &str) -> Column {
    Column::Samples(Metric::samples(kept(metric.into()), "ms", ABOUT))
}

pub(super) fn is_part(column: &Column) -> bool {
    column.metric().about == ABOUT
}

/// Those of a scenario that was read from `root`, for a protocol with these kinds.
pub(crate) fn parts(scenario: &Scenario, root: &Node, kinds: &[RequestKind]) -> Vec<LatencyPart> {
    if scenario.workload.is_empty() {
        return Vec::new();
    }
    let mut names: Vec<&str> =
        kinds.iter().filter(|kind| kind.is_always_measured).map(|kind| kind.name).collect();
    for name in words_of_readers(root).into_iter().filter_map(|word| word.strip_suffix(SUFFIX)) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let part = |name: &str| {
        Some(LatencyPart { metric: format!("{name}{SUFFIX}"), requests: requests(name, scenario, kinds)? })
    };
    names.into_iter().filter_map(part).collect()
}

fn requests(name: &str, scenario: &Scenario, kinds: &[RequestKind]) -> Option<Requests> {
    if let Some(kind) = kinds.iter().find(|kind| kind.name == name) {
        return Some(Requests::Kinds(
            kind.includes.iter().copied().chain([name]).map(String::from).collect(),
        ));
    }
    let workload =
        scenario.workload.iter().position(|it| it.name.as_ref().is_some_and(|own| snake_case(own) == name));
    workload
        .map(Requests::Workload)
        .or_else(|| kinds.is_empty().then(|| Requests::UndeclaredKind(name.into())))
}

/// All words of a scenario that may be the names of metrics.
pub(crate) fn words_of_readers(root: &Node) -> Vec<&str> {
    let mut words = Vec::new();
    for reader in READERS.iter().filter_map(|key| root.table()?.find(key)) {
        add_words(reader, &mut words);
    }
    words
}

fn add_words<'a>(node: &'a Node, words: &mut Vec<&'a str>) {
    match &node.value {
        Value::Text(text) => {
            words.extend(text.split(|letter: char| !letter.is_alphanumeric() && letter != '_'))
        }
        Value::List(items) => items.iter().for_each(|item| add_words(item, words)),
        Value::Table(table) => {
            let formulas = table.entries().iter().filter(|entry| !PROSE.contains(&entry.key.as_str()));
            formulas.for_each(|entry| add_words(&entry.node, words));
        }
        _ => {}
    }
}
