//! What a chart or a table is called if its author has not named it.

use super::{Plot, TIME};
use crate::ranking::listed;
use crate::rows::ChartKind;

/// The beginnings of keys that tell a reader nothing.
const SECTIONS: [&str; 6] = ["policy.params.", "policy.", "params.", "cluster.", "workload.command.", "run."];

/// A key of a scenario in words: `pre vote` for `params.pre_vote`.
pub(crate) fn key_in_words(key: &str) -> String {
    // An author's own name, such as `loss 0.5`, is no path.
    if key.contains(' ') {
        return key.replace('_', " ");
    }
    let rest = SECTIONS.iter().find_map(|section| key.strip_prefix(section)).unwrap_or(key);
    rest.replace(['.', '_'], " ")
}

/// `Failover (ms) by nodes and protocol`. Empty keys are left out.
pub(crate) fn title_of(subject: &str, keys: &[&str]) -> String {
    let mut named: Vec<String> = Vec::new();
    for key in keys.iter().filter(|key| !key.is_empty()).map(|key| key_in_words(key)) {
        named.extend((!named.contains(&key)).then_some(key));
    }
    let mut letters = subject.chars();
    let subject: String = letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect();
    if named.is_empty() { subject } else { format!("{subject} by {}", listed(&named, "and")) }
}

impl Plot<'_, '_> {
    pub(super) fn title(&self) -> String {
        let chart = self.chart;
        if !chart.title.is_empty() {
            return chart.title.clone();
        }
        let is_distribution = matches!(chart.kind, ChartKind::Cdf | ChartKind::Histogram);
        let own = if is_distribution { &chart.x_label } else { &chart.y_label };
        let subject = match chart.kind {
            ChartKind::Timeline => "the states of the nodes over time".into(),
            ChartKind::Gantt => "the jobs on each core over time".into(),
            _ if super::requests::is_asked(chart, self.data) => {
                let metric = crate::requests::metric_of(chart).trim_end_matches("_ms");
                if metric == "latency" {
                    "latency of requests over time".into()
                } else {
                    format!("{metric} requests over time")
                }
            }
            _ if chart.x == TIME => format!("{} over time", self.label(own)),
            _ if is_distribution => format!("distribution of {}", self.label(own)),
            _ => self.label(own),
        };
        let along = match &self.along {
            _ if is_distribution || chart.x == TIME || chart.y.is_empty() => String::new(),
            _ if !chart.x_label.is_empty() => chart.x_label.clone(),
            Some(along) => along.name(),
            None => chart.x.clone(),
        };
        let title = title_of(&subject, &[&along, &chart.group, &chart.panels]);
        let conditions = chart.filter.split(';').filter_map(|condition| condition.split_once('='));
        let conditions: Vec<String> =
            conditions.map(|(key, value)| format!("{} = {value}", key_in_words(key))).collect();
        if conditions.is_empty() { title } else { format!("{title}, with {}", listed(&conditions, "and")) }
    }
}
