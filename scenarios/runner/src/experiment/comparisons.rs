//! What a `[[comparison]]` may name, and what it asks of the report.

use seedbed_contract::Better;
use seedbed_contract::leadership::{by_roles, election_metrics};
use seedbed_contract::settings::Problem;
use seedbed_reports::{Direction, PairedComparison};

use super::references::Names;
use super::{Experiment, charts};
use crate::execution::ready::Ready;
use crate::plan::metrics;
use crate::scenario::ComparisonSpec;

impl Experiment {
    /// The rows of `comparisons.csv`.
    #[must_use]
    pub fn comparisons(&self) -> Vec<PairedComparison> {
        let mut rows = Vec::new();
        for spec in &self.scenario().comparison {
            let first = self.points[0].labels.iter().find(|(axis, _)| *axis == spec.axis.value);
            let (axis, first) = first.expect("reading the experiment has checked the axis");
            // `--set` may have left out the protocol or the policy that has a metric.
            for metric in spec.metric.0.iter().filter(|metric| charts::is_there(self, metric)) {
                let mut row = PairedComparison::default();
                row.name.clone_from(&spec.name().value);
                row.axis.clone_from(axis);
                row.candidate.clone_from(spec.candidate.as_ref().map_or(first, |label| &label.value));
                row.metric.clone_from(&metric.value);
                row.better = spec.better().or_else(|| self.direction(&metric.value));
                rows.push(row);
            }
        }
        rows
    }

    /// Which values of a column win. All points that have the metric must agree on that.
    fn direction(&self, column: &str) -> Option<Direction> {
        let metric = match column.rsplit_once('.') {
            Some((stem, "mean" | "p50" | "p95" | "p99" | "max")) => stem,
            _ => column,
        };
        let mut declared = self.points.iter().filter_map(|point| declared_direction(&*point.ready, metric));
        let first = declared.next()?;
        match first {
            _ if declared.any(|other| other != first) => None,
            Better::Lower => Some(Direction::Lower),
            Better::Higher => Some(Direction::Higher),
            _ => None,
        }
    }
}

/// Asks the owner of a metric, since a name alone says nothing. `None` if the point does not have the metric.
fn declared_direction(ready: &dyn Ready, name: &str) -> Option<Better> {
    let Some(metric) = ready.metrics().into_iter().find(|metric| metric.name == name) else {
        let measurements = ready.measurements();
        if let Some(split) = measurements.splits.iter().find(|split| split.metric == name) {
            return Some(ready.directions().of(&split.whole).unwrap_or(Better::Neither));
        }
        let is_latency = measurements.latencies.iter().any(|part| part.metric == name);
        return if is_latency { Some(Better::Lower) } else { metrics::direction(name) };
    };
    if metric == metrics::THROUGHPUT {
        return Some(Better::Higher);
    }
    // Users' elections get these from Seedbed.
    let (of_elections, directions) = election_metrics();
    let is_of_elections = of_elections.iter().any(|it| [*it, by_roles(*it)].contains(&metric));
    let inherited = if is_of_elections { directions.of(name) } else { None };
    let declared = ready.policies().direction_of(name).or_else(|| ready.directions().of(name));
    Some(declared.or(inherited).unwrap_or(Better::Neither))
}

impl Names<'_> {
    pub(super) fn comparisons(&mut self, all: &[ComparisonSpec]) {
        self.different(all.iter().map(ComparisonSpec::name), "comparisons");
        for spec in all {
            self.axis(&spec.axis);
            if let Some(candidate) = &spec.candidate
                && self.labels.contains_key(spec.axis.as_str())
            {
                self.label(&spec.axis, candidate);
            }
            self.different(spec.metric.0.iter(), "metrics");
            for metric in &spec.metric.0 {
                if self.words.contains(&metric.as_str()) {
                    let message =
                        format!("the values of `{}` are words, which have no differences", metric.value);
                    self.problems.push(Problem::new(metric.span, message).help("show them in a `[[table]]`"));
                } else {
                    self.formula(metric);
                }
            }
        }
    }
}
