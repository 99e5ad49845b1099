//! Warns of an axis whose points have equal figures for every seed, or equal values in a chart.
//!
//! Digests do not count: a parameter that nothing reads is still a part of the nodes' states. Nor do the metrics of the overlay, which
//! describe the graph whether or not the protocol uses it.

use std::collections::BTreeSet;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_reports::model_notes::model_note;
use seedbed_reports::scale::split_unit;
use seedbed_reports::{About, Formula, Value};

use super::runs::{FinishedRun, value_columns};
use crate::experiment::{Experiment, Point, charts};
use crate::plan::metrics::NO_EFFECT;
use crate::plan::network_metrics::OF_OVERLAY;
use crate::scenario::ChartSpec;

/// One warning for each axis without effect, unless all keys that it varies have a warning of their own.
pub(super) fn axis_warnings(
    experiment: &Experiment,
    runs: &[FinishedRun],
    has_warning: &dyn Fn(&str) -> bool,
) -> Vec<String> {
    let figures = SweepFigures::of(experiment, runs);
    let mut warnings = Vec::new();
    for axis in &experiment.axes {
        let lines = lines_along(axis, &experiment.points);
        if !figures.has_no_effect(&lines) {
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

/// Names each charted figure that is identical along an axis which changes other figures. That is a warning if no chart shows an
/// effect of the axis. Otherwise it is a note, because the contrast may be the result.
pub(super) fn flat_chart_notes(experiment: &Experiment, runs: &[FinishedRun]) -> Vec<About> {
    let figures = SweepFigures::of(experiment, runs);
    let mut rows = Vec::new();
    for axis in &experiment.axes {
        let lines = lines_along(axis, &experiment.points);
        if figures.has_no_effect(&lines) {
            continue;
        }
        let mut flat = OrderedSet::new();
        let mut is_effect_shown = false;
        let charts = charts::drawn(experiment).filter(|chart| !chart.only.contains_key(axis));
        for (chart, y) in charts.flat_map(|chart| chart.y.0.iter().map(move |y| (chart, y.as_str()))) {
            let (figure, _) = split_unit(y);
            // A chart over a metric also shows an effect along its other direction.
            let along = chart.x.as_ref().map(|x| split_unit(x).0).filter(|x| figures.is_metric(x));
            if along.into_iter().chain([figure]).all(|it| figures.is_flat(chart, it, &lines)) {
                flat.insert(figure);
            } else {
                is_effect_shown = true;
            }
        }
        rows.extend(flat.into_iter().map(|figure| {
            let text = format!("`{figure}` is identical along the axis `{axis}`, with each seed, so its chart shows no effect");
            if is_effect_shown { model_note(&format!("{text}.")) } else { About::warning(text) }
        }));
    }
    rows
}

/// The indices of sweep points that differ in one axis only.
type SweepLine = Vec<usize>;

fn lines_along(axis: &str, points: &[Point]) -> Vec<SweepLine> {
    let mut lines: OrderedMap<Vec<&str>, SweepLine> = OrderedMap::new();
    for (index, point) in points.iter().enumerate() {
        let others = point.labels.iter().filter(|(name, _)| name != axis);
        lines.entry(others.map(|(_, label)| label.as_str()).collect()).or_default().push(index);
    }
    lines.into_values().collect()
}

fn varied_keys<'a>(lines: &[SweepLine], points: &'a [Point]) -> OrderedSet<&'a str> {
    let mut keys = OrderedSet::new();
    for pair in lines.iter().flat_map(|line| line.windows(2)) {
        let [one, other] = [pair[0], pair[1]].map(|index| BTreeSet::from_iter(&points[index].overlay));
        keys.extend(one.symmetric_difference(&other).copied().map(|(key, _)| key.as_str()));
    }
    keys
}

struct SweepFigures<'a> {
    points: &'a [Point],
    columns: Vec<String>,
    by_point: Vec<OrderedMap<u64, &'a FinishedRun>>,
    /// For each value of a run, whether it is compared.
    is_figure: Vec<bool>,
}

impl<'a> SweepFigures<'a> {
    fn of(experiment: &'a Experiment, runs: &'a [FinishedRun]) -> Self {
        let columns = value_columns(experiment);
        let is_of_overlay = |name: &str| {
            experiment
                .columns
                .iter()
                .map(|column| column.metric())
                .any(|metric| metric.name == name && OF_OVERLAY.contains(metric))
        };
        let is_figure: Vec<bool> =
            columns.iter().map(|name| name != NO_EFFECT.name && !is_of_overlay(name)).collect();
        let mut by_point = vec![OrderedMap::new(); experiment.points.len()];
        for run in runs {
            by_point[run.run.point as usize].insert(run.run.seed, run);
        }
        Self { points: &experiment.points, columns, by_point, is_figure }
    }

    /// Whether a formula names a measured figure, and not only axes or the time.
    fn is_metric(&self, formula: &str) -> bool {
        let is_measured = |name: &&str| {
            self.columns
                .iter()
                .any(|it| it.strip_prefix(*name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.')))
        };
        Formula::parse(formula).is_ok_and(|formula| formula.names().iter().any(is_measured))
    }

    fn has_no_effect(&self, lines: &[SweepLine]) -> bool {
        lines.iter().all(|line| self.points_agree(line, &|one, other| self.are_equal_runs(one, other)))
    }

    /// Whether a line has several points, which agree for all shared seeds. False if neighbours share no seed, as may happen in a shard.
    fn points_agree(&self, line: &[usize], are_equal: &dyn Fn(&FinishedRun, &FinishedRun) -> bool) -> bool {
        let agree = |&[point, next]: &[usize; 2]| {
            let ones = &self.by_point[point];
            let others = &self.by_point[next];
            let mut shared = ones.iter().filter_map(|(seed, one)| Some((one, others.get(seed)?))).peekable();
            // A run that ended early may have stopped before the effect appeared.
            shared.peek().is_some()
                && shared.all(|(one, other)| {
                    one.failed.is_none() && other.failed.is_none() && are_equal(one, other)
                })
        };
        line.len() > 1 && line.array_windows().all(agree)
    }

    fn are_equal_runs(&self, one: &FinishedRun, other: &FinishedRun) -> bool {
        let mut values = one.run.values.iter().zip(&other.run.values).zip(&self.is_figure);
        one.run.violated == other.run.violated
            && values.all(|((one, other), is_figure)| !is_figure || one == other)
            && have_equal_series(one, other, None)
    }

    /// Whether a chart has values of its figure, and they are equal within each line that it shows.
    fn is_flat(&self, chart: &ChartSpec, figure: &str, lines: &[SweepLine]) -> bool {
        let Ok(formula) = Formula::parse(figure) else { return false };
        let names = formula.names();
        let shown = lines.iter().filter(|line| chart.selects(&self.points[line[0]].labels));
        let mut runs = shown.clone().flat_map(|line| self.by_point[line[0]].values());
        let all_agree = |are_equal: &dyn Fn(&FinishedRun, &FinishedRun) -> bool| {
            shown.clone().all(|line| self.points_agree(line, are_equal))
        };
        if chart.is_over_time() {
            return runs.any(|run| run.series.iter().any(|step| step.name == figure))
                && all_agree(&|one, other| have_equal_series(one, other, Some(figure)));
        }
        // The first of several columns is a count, which is 0 if there are no values.
        let has_value = |run: &FinishedRun| {
            names.iter().all(|name| {
                let inputs = self.variable_values(name, run);
                inputs.iter().skip(usize::from(inputs.len() > 1)).any(|value| *value != Value::Empty)
            })
        };
        let has_equal_inputs = |one: &FinishedRun, other: &FinishedRun| {
            names.iter().all(|name| self.variable_values(name, one) == self.variable_values(name, other))
        };
        // `late / submitted` may stay 0 while its divisor changes.
        let result = |run: &FinishedRun| {
            formula.value(&|name, places| match (&self.variable_values(name, run)[..], places) {
                ([Value::Number(number)], []) => Some(*number),
                _ => None,
            })
        };
        // A place may name a run that `only` hides from this comparison.
        (chart.only.is_empty() || formula.places().is_empty())
            && runs.any(|run| has_value(run))
            && all_agree(&|one, other| {
                has_equal_inputs(one, other) || result(one).is_some() && result(one) == result(other)
            })
    }

    /// The values of a formula's name in a run: one column, all columns of a sampled metric, or a setting.
    fn variable_values(&self, name: &str, FinishedRun { run, .. }: &FinishedRun) -> Vec<Value> {
        let is_named = |column: &str| {
            column.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        let columns = self.columns.iter().zip(&run.values).filter(|(column, _)| is_named(column));
        let values: Vec<Value> = columns.map(|(_, value)| value.clone()).collect();
        if !values.is_empty() {
            return values;
        }
        let point = &self.points[run.point as usize];
        let label = point.labels.iter().find(|(axis, _)| axis == name).map(|(_, label)| label.as_str());
        vec![match label.or_else(|| charts::parameter_at(point, name)) {
            Some(setting) => Value::Text(setting.into()),
            None => Value::Empty,
        }]
    }
}

fn have_equal_series(one: &FinishedRun, other: &FinishedRun, metric: Option<&str>) -> bool {
    let [one, other] = [one, other].map(|run| {
        let steps = run.series.iter().filter(move |step| metric.is_none_or(|metric| step.name == metric));
        steps.map(|step| (&step.name, step.t_s, step.value))
    });
    one.eq(other)
}
