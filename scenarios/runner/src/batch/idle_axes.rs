//! Warns of an axis whose points have equal figures for every seed.
//!
//! Digests do not count: a parameter that nothing reads is still a part of the nodes' states. Nor do the metrics of the overlay, which
//! describe the graph whether or not the protocol uses it.

use std::collections::BTreeSet;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::runs::{FinishedRun, value_columns};
use crate::experiment::{Experiment, Point};
use crate::plan::metrics::NO_EFFECT;
use crate::plan::network_metrics::OF_OVERLAY;

/// One warning for each such axis, unless all keys that it varies have a warning of their own.
pub(super) fn warnings(
    experiment: &Experiment,
    runs: &[FinishedRun],
    has_warning: &dyn Fn(&str) -> bool,
) -> Vec<String> {
    let is_of_overlay = |name: &str| {
        experiment
            .columns
            .iter()
            .map(|column| column.metric())
            .any(|metric| metric.name == name && OF_OVERLAY.contains(metric))
    };
    let is_figure: Vec<bool> =
        value_columns(experiment).iter().map(|name| name != NO_EFFECT.name && !is_of_overlay(name)).collect();
    let mut by_point = vec![OrderedMap::new(); experiment.points.len()];
    for run in runs {
        by_point[run.run.point as usize].insert(run.run.seed, run);
    }
    let figures = Figures { by_point, is_figure };
    let mut warnings = Vec::new();
    for axis in &experiment.axes {
        let lines = lines_along(axis, &experiment.points);
        if !lines.iter().all(|line| figures.are_equal(line)) {
            continue;
        }
        let varied = varied_keys(&lines, &experiment.points);
        // An axis varies nothing if something else replaces its values.
        let is_explained = match varied.is_empty() {
            true => !experiment.ignored_swept_keys.is_empty(),
            false => varied.into_iter().all(has_warning),
        };
        if !is_explained {
            warnings.push(format!(
                "the axis `{axis}` had no effect: with each seed, all its values gave the same figures"
            ));
        }
    }
    warnings
}

/// The indices of points that differ in one axis only.
type Line = Vec<usize>;

fn lines_along(axis: &str, points: &[Point]) -> Vec<Line> {
    let mut lines: OrderedMap<Vec<&str>, Line> = OrderedMap::new();
    for (index, point) in points.iter().enumerate() {
        let others = point.labels.iter().filter(|(name, _)| name != axis);
        lines.entry(others.map(|(_, label)| label.as_str()).collect()).or_default().push(index);
    }
    lines.into_values().collect()
}

/// The keys that the sweep sets differently within a line.
fn varied_keys<'a>(lines: &[Line], points: &'a [Point]) -> OrderedSet<&'a str> {
    let mut keys = OrderedSet::new();
    for pair in lines.iter().flat_map(|line| line.windows(2)) {
        let [one, other] = [pair[0], pair[1]].map(|index| BTreeSet::from_iter(&points[index].overlay));
        keys.extend(one.symmetric_difference(&other).copied().map(|(key, _)| key.as_str()));
    }
    keys
}

struct Figures<'a> {
    /// The runs of each point, by seed.
    by_point: Vec<OrderedMap<u64, &'a FinishedRun>>,
    /// For each value of a run, whether it is compared.
    is_figure: Vec<bool>,
}

impl Figures<'_> {
    /// Whether several points agree in all the seeds that they share. In a shard, they may share none, which shows nothing.
    fn are_equal(&self, line: &[usize]) -> bool {
        let agree = |&[point, next]: &[usize; 2]| {
            let ones = &self.by_point[point];
            let others = &self.by_point[next];
            let mut shared = ones.iter().filter_map(|(seed, one)| Some((one, others.get(seed)?))).peekable();
            shared.peek().is_some() && shared.all(|(one, other)| self.are_equal_runs(one, other))
        };
        line.len() > 1 && line.array_windows().all(agree)
    }

    fn are_equal_runs(&self, one: &FinishedRun, other: &FinishedRun) -> bool {
        let mut values = one.run.values.iter().zip(&other.run.values).zip(&self.is_figure);
        let [own_series, other_series] =
            [one, other].map(|run| run.series.iter().map(|step| (&step.name, step.t_s, step.value)));
        // A run that ended early may not have come to the effect.
        one.failed.is_none()
            && other.failed.is_none()
            && one.run.violated == other.run.violated
            && values.all(|((one, other), is_figure)| !is_figure || one == other)
            && own_series.eq(other_series)
    }
}
