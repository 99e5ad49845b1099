//! Means over a swept key with their confidence band, and series over time.

use super::axis::{Axis, Zero};
use super::censoring::Censoring;
use super::frame::{Frame, Picture, Slot, Swatch, reference_dashes};
use super::palette::{GREY, dashes, ink, marker};
use super::scene::Point;
use super::time::Unit;
use super::{Bounds, Counts, Group, Plot, hidden, with_unit};
use crate::quantity::Quantity;
use crate::rows::{Role, Run};
use crate::scale::split_unit;
use crate::stats::Pool;
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::OrderedMap;

/// With more points than this on a line, markers would only hide it.
const MARKERS_MAX: usize = 60;

/// A mean or a quantile at an x, with its interval's ends.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Estimate {
    x: f64,
    center: f64,
    low: f64,
    high: f64,
}

/// A line over the values of a swept key.
pub(super) fn over_key(plot: &Plot<'_, '_>, slot: Slot) -> Picture {
    let levels = plot.levels();
    let (label, positions) = plot.key_axis(&levels);
    let xs: Vec<f64> = positions.clone().unwrap_or_else(|| (0..levels.len()).map(|at| at as f64).collect());
    let groups = plot.groups();
    let pools: Vec<Vec<Pool>> = groups.iter().map(|group| pools_of(plot, group, &levels)).collect();
    let bounds = plot.bounds();
    let lines: Vec<Vec<Estimate>> = pools.iter().map(|pools| estimates(plot, &xs, pools, &bounds)).collect();
    let references = references(plot, &groups, &levels, &xs);
    let points = references.iter().flat_map(|curve| &curve.points);
    let x = match positions {
        Some(values) => {
            let all = values.iter().copied().chain(points.clone().map(|point| point.0));
            let axis = plot.x.axis(all, Zero::IfNear, label).at_levels(&values, &plot.x.seen());
            plot.with_written_ticks(axis, &levels, &values)
        }
        None => plot.banded(&levels),
    };
    let shown = reached(&lines, plot.chart.log_y).chain(points.map(|point| point.1));
    let shown = shown.chain(pools.iter().flatten().filter_map(|pool| plot.measure.center_or_bound(pool)));
    let y = plot.y.axis(shown, Zero::IfNear, plot.label(&plot.chart.y_label));
    let mut frame = Frame::new(slot, x, y);
    draw_lines(&mut frame, &groups, &lines, true);
    for (group, pools) in groups.iter().zip(&pools) {
        for ((x, pool), runs) in xs.iter().zip(pools).zip(runs_of(plot, group, &levels)) {
            if let Some(y) = plot.measure.center_or_bound(pool) {
                mark_censored(
                    &mut frame,
                    group.series,
                    (*x, y),
                    Censoring::of(plot, plot.measure_of(group), &runs, pool),
                );
            }
        }
    }
    let mut legend = legend(plot, &groups, Swatch::Line);
    draw_references(&mut frame, references, &mut legend);
    let pools: Vec<&Pool> = pools.iter().flatten().collect();
    let mut notes = vec![plot.measure.note(("Points", "the band is"), &pools, &bounds, is_open(&lines))];
    let lost = lines.iter().flatten().filter(|at| !(frame.x.shows(at.x) && frame.y.shows(at.center))).count();
    notes.extend(hidden(lost, "point"));
    frame.finish(legend, Counts::of("point", pools), notes)
}

/// Marks a point that rests on censored values. A lower bound is not part of its line, which would suggest a trend.
pub(super) fn mark_censored(frame: &mut Frame, series: usize, (x, y): (f64, f64), censoring: Censoring) {
    let is_on = |axis: &Axis, value: f64| axis.shows(value) && (0.0..=1.0).contains(&axis.at(value));
    if !is_on(&frame.x, x) || !is_on(&frame.y, y) {
        return;
    }
    let at = frame.point(x, y);
    if censoring == Censoring::LowerBound {
        marker(&mut frame.scene, series, at, 3.8);
    }
    censoring.draw(frame, at);
}

/// Draws reference curves, and adds them to a legend.
pub(super) fn draw_references(frame: &mut Frame, curves: Vec<Curve>, legend: &mut Vec<(Swatch, String)>) {
    for curve in curves {
        let is_shown = |at: &&(f64, f64)| frame.x.shows(at.0) && frame.y.shows(at.1);
        let points: Vec<Point> =
            curve.points.iter().filter(is_shown).map(|(x, y)| frame.point(*x, *y)).collect();
        let ink = curve.series.map_or(GREY, ink);
        frame.scene.line(&points, 1.6, ink, reference_dashes(curve.nth));
        if let [only] = points[..] {
            frame.scene.disc(only, 3.0, ink);
        }
        legend.push((Swatch::Reference(GREY, curve.nth), curve.label));
    }
}

/// A line over simulated time: from each moment on the mean over runs of what they were last at.
pub(super) fn over_time(plot: &Plot<'_, '_>, slot: Slot) -> Picture {
    let rows = plot.series();
    let scale = plot.measure.scale();
    let spans = plot.data.experiment.spans.iter().map(|span| span.to_s);
    let end = rows.clone().map(|row| row.t_s).chain(spans).fold(0.0, f64::max);
    let (from, to) = plot.window(end);
    let unit = Unit::of(to - from);
    let mut traces: OrderedMap<(u32, u64), Vec<(f64, f64)>> = Default::default();
    rows.for_each(|row| {
        traces.entry((row.point, row.seed)).or_default().push((unit.at(row.t_s), scale.value(row.value)))
    });
    traces.values_mut().for_each(|trace| trace.cold_sort_by(|a, b| a.0.total_cmp(&b.0)));
    let values = traces.values().flatten().map(|(_, value)| *value);
    let bounds = Bounds::of(values, plot.measure.unit.name());
    let groups = plot.groups();
    let window = (unit.at(from), unit.at(to));
    let (moments, mean_over) = moments(traces.values().flatten().map(|(x, _)| *x).collect(), window);
    // A count is 0 until it changes, but a sampled metric has no value before its first sample.
    let is_sampled =
        plot.data.column(split_unit(&plot.chart.y).0).is_some_and(|column| column.role == Role::Sample);
    let values_of = |trace: &[(f64, f64)]| -> Vec<Option<f64>> {
        let begun =
            moments.iter().position(|moment| !is_sampled || *moment >= trace[0].0).unwrap_or(moments.len());
        averaged(trace, &moments)
            .into_iter()
            .enumerate()
            .map(|(at, value)| (at >= begun).then_some(value))
            .collect()
    };
    let traces: OrderedMap<(u32, u64), Vec<Option<f64>>> =
        traces.into_iter().map(|(run, trace)| (run, values_of(&trace))).collect();
    let at = |group: &Group<'_>, moment: usize| -> Pool {
        let value = |run: &&Run| {
            traces.get(&(run.point, run.seed)).map_or((!is_sampled).then_some(0.0), |trace| trace[moment])
        };
        let values: Vec<Option<f64>> = group.runs.iter().map(value).collect();
        Pool::seeded(group.runs.iter().zip(&values).map(|(run, value)| (run.seed, value.as_slice(), &[][..])))
    };
    let pools: Vec<Vec<Pool>> =
        groups.iter().map(|group| (0..moments.len()).map(|moment| at(group, moment)).collect()).collect();
    let line = |pools: &Vec<Pool>| stepped(estimates(plot, &moments, pools, &bounds));
    let lines: Vec<Vec<Estimate>> = pools.iter().map(line).collect();
    let label = if plot.chart.x_label.is_empty() { "simulated time" } else { &plot.chart.x_label };
    let x = plot.x.axis([window.0, window.1], Zero::Never, with_unit(label, unit.name));
    let y = plot.y.axis(reached(&lines, plot.chart.log_y), Zero::IfNear, plot.label(&plot.chart.y_label));
    let mut frame = Frame::new(slot, x, y);
    draw_lines(&mut frame, &groups, &lines, false);
    let all: Vec<&Pool> = pools.iter().flatten().collect();
    let mut how = vec![plot.measure.note(("Lines", "the band is"), &all, &bounds, is_open(&lines))];
    how.extend(
        mean_over.map(|wide| format!("Each step is the mean over {}.", unit.written(wide / unit.at(1.0)))),
    );
    how.extend(is_sampled.then(|| "Each run has its latest value until the next one.".into()));
    // Each run counts once at each moment, from its first value on.
    let last: Vec<&Pool> = pools.iter().filter_map(|pools| pools.last()).collect();
    frame.finish(legend(plot, &groups, Swatch::Bare), Counts::of("line", last), how)
}

/// A value lasts until the next: steps, not slopes.
fn stepped(line: Vec<Estimate>) -> Vec<Estimate> {
    let mut steps: Vec<Estimate> = Vec::with_capacity(2 * line.len());
    for at in line {
        steps.extend(steps.last().map(|last| Estimate { x: at.x, ..*last }));
        steps.push(at);
    }
    steps
}

/// The first and last moment, and those between at which something changed; evenly spaced ones if there are many, with
/// their distance.
fn moments(mut taken: Vec<f64>, (from, to): (f64, f64)) -> (Vec<f64>, Option<f64>) {
    const MOMENTS_MAX: usize = 400;
    taken.retain(|at| (from..=to).contains(at));
    taken.extend([from, to]);
    taken.sort_by(f64::total_cmp);
    taken.dedup();
    if taken.len() <= MOMENTS_MAX {
        return (taken, None);
    }
    let even = (0..=MOMENTS_MAX).map(|i| from + (to - from) * i as f64 / MOMENTS_MAX as f64);
    (even.collect(), Some((to - from) / MOMENTS_MAX as f64))
}

/// The mean of a trace from each moment to the next, which is its value if nothing changes between; at the last moment
/// its value.
fn averaged(trace: &[(f64, f64)], moments: &[f64]) -> Vec<f64> {
    let mut changes = trace.iter().peekable();
    let (mut value, mut means) = (0.0, Vec::with_capacity(moments.len()));
    for ends in moments.windows(2) {
        let (mut since, mut sum) = (ends[0], 0.0);
        while let Some((x, next)) = changes.next_if(|(x, _)| *x < ends[1]) {
            sum += value * (x.max(since) - since);
            (since, value) = (x.max(since), *next);
        }
        let is_constant = since == ends[0];
        means.push(if is_constant { value } else { (sum + value * (ends[1] - since)) / (ends[1] - ends[0]) });
    }
    let end = moments.last().copied().unwrap_or(0.0);
    means.push(changes.take_while(|(x, _)| *x <= end).last().map_or(value, |(_, value)| *value));
    means
}

/// The series that have values, by their names, unless there is only one in a frame.
pub(super) fn legend<'e>(
    plot: &Plot<'_, 'e>,
    groups: &[Group<'e>],
    swatch: fn(usize) -> Swatch,
) -> Vec<(Swatch, String)> {
    if !plot.has_legend() {
        return Vec::new();
    }
    groups
        .iter()
        .filter(|group| plot.has_values(group))
        .map(|group| (swatch(group.series), group.name.clone()))
        .collect()
}

fn draw_lines(frame: &mut Frame, groups: &[Group<'_>], lines: &[Vec<Estimate>], has_markers: bool) {
    let visible = |frame: &Frame, at: &&Estimate| frame.x.shows(at.x) && frame.y.shows(at.center);
    for (group, line) in groups.iter().zip(lines) {
        let line = line.iter().filter(|at| visible(frame, at));
        let high = line.clone().map(|at| frame.point(at.x, at.high));
        let low = line.clone().rev().map(|at| frame.point(at.x, at.low));
        let band: Vec<Point> = high.chain(low).collect();
        frame.scene.polygon(band, ink(group.series).opacity(0.18));
    }
    for (Group { series, .. }, line) in groups.iter().zip(lines) {
        let series = *series;
        let line = line.iter().filter(|at| visible(frame, at));
        let points: Vec<Point> = line.map(|at| frame.point(at.x, at.center)).collect();
        frame.scene.line(&points, 2.0, ink(series), dashes(series));
        if has_markers && points.len() <= MARKERS_MAX {
            points.iter().for_each(|point| marker(&mut frame.scene, series, *point, 3.8));
        }
    }
}

/// The runs of a group at each place along x.
fn runs_of<'e>(plot: &Plot<'_, 'e>, group: &Group<'e>, levels: &[&str]) -> Vec<Vec<&'e Run>> {
    let by_level = plot.data.by_key(plot.category, &group.runs);
    let runs = |level: &&str| {
        by_level.iter().find(|(at, _)| at == level).map_or(Vec::new(), |(_, runs)| runs.clone())
    };
    levels.iter().map(runs).collect()
}

fn pools_of<'e>(plot: &Plot<'_, 'e>, group: &Group<'e>, levels: &[&str]) -> Vec<Pool> {
    runs_of(plot, group, levels).iter().map(|runs| plot.pool(group, runs)).collect()
}

fn estimates(plot: &Plot<'_, '_>, xs: &[f64], pools: &[Pool], bounds: &Bounds) -> Vec<Estimate> {
    let estimate = |(x, pool): (&f64, &Pool)| {
        let center = plot.measure.center(pool)?;
        let ends = plot.measure.interval(pool, bounds);
        let (low, high) = ends.map_or((center, center), |ends| (ends.low, ends.high));
        Some(Estimate { x: *x, center, low, high })
    };
    let mut line: Vec<Estimate> = xs.iter().zip(pools).filter_map(estimate).collect();
    line.cold_sort_by(|a, b| a.x.total_cmp(&b.x));
    line
}

/// Whether the interval of an estimate has no end.
fn is_open(lines: &[Vec<Estimate>]) -> bool {
    lines.iter().flatten().any(|at| !(at.low.is_finite() && at.high.is_finite()))
}

/// The values that an axis must show; on a logarithmic one a band may leave it a decade below the lowest mean.
fn reached(lines: &[Vec<Estimate>], is_log: bool) -> impl Iterator<Item = f64> {
    let all = lines.iter().flatten();
    let least = all.clone().map(|at| at.center).filter(|center| *center > 0.0).fold(f64::INFINITY, f64::min);
    let floor = if is_log && least.is_finite() { least / 10.0 } else { f64::NEG_INFINITY };
    all.flat_map(move |at| [if at.low < floor { at.center } else { at.low }, at.center, at.high])
}

/// A reference curve: grey if it is the same for every series, else in the colour of its own.
pub(super) struct Curve {
    pub(super) label: String,
    /// Its place among the references.
    pub(super) nth: usize,
    pub(super) series: Option<usize>,
    pub(super) points: Vec<(f64, f64)>,
}

fn references<'e>(plot: &Plot<'_, 'e>, groups: &[Group<'e>], levels: &[&str], xs: &[f64]) -> Vec<Curve> {
    let is_scaled = Quantity::parse_all(levels.iter().copied()).is_some();
    let mut curves = Vec::new();
    for (nth, reference) in plot.references.iter().enumerate() {
        let curve = |group: &Group<'e>| -> Vec<(f64, f64)> {
            let own = is_scaled.then_some(&plot.key_scale.to);
            if let Some(points) = own.and_then(|x| reference.points(plot, x, &plot.measure.unit, &group.runs))
            {
                return points;
            }
            let runs = runs_of(plot, group, levels);
            let at = |((x, level), runs): ((&f64, &&str), &Vec<&'e Run>)| {
                Some((*x, reference.at(plot, level, runs)?))
            };
            let mut points: Vec<_> = xs.iter().zip(levels).zip(&runs).filter_map(at).collect();
            points.cold_sort_by(|a, b| a.0.total_cmp(&b.0));
            points
        };
        let drawn = || groups.iter().filter(|group| !group.runs.is_empty());
        let own: Vec<&Group<'e>> = drawn().filter(|group| reference.is_of(group.label)).collect();
        let per_group: Vec<Vec<(f64, f64)>> = own.iter().map(|group| curve(group)).collect();
        let label = reference.label.clone();
        match per_group.split_first() {
            Some((first, others))
                if own.len() == drawn().count() && others.iter().all(|other| other == first) =>
            {
                curves.push(Curve { label, nth, series: None, points: first.clone() });
            }
            _ => curves.extend(per_group.into_iter().zip(own).map(|(points, group)| Curve {
                label: format!("{label} (in the colour of its series)"),
                nth,
                series: Some(group.series),
                points,
            })),
        }
    }
    curves
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_is_averaged_between_moments() {
        let trace = [(0.0, 1.0), (1.0, 3.0), (1.5, 5.0), (4.0, 2.0)];
        assert_eq!(averaged(&trace, &[0.0, 1.0, 2.0, 3.0, 4.0]), [1.0, 4.0, 5.0, 5.0, 2.0]);
        assert_eq!(averaged(&[], &[0.0, 1.0]), [0.0, 0.0], "before its first change a series is zero");
        assert_eq!(averaged(&[(0.0, 7.0)], &[0.0]), [7.0]);
        assert_eq!(
            averaged(&trace, &[1.2, 2.0, 3.0]),
            [(0.3 * 3.0 + 0.5 * 5.0) / 0.8, 5.0, 5.0],
            "a part of the time"
        );
        let (every, wide) = moments(vec![0.5, 0.25, 0.5], (0.0, 1.0));
        assert_eq!((every, wide), (vec![0.0, 0.25, 0.5, 1.0], None));
        let (even, wide) = moments((0..1000).map(f64::from).collect(), (0.0, 1000.0));
        assert_eq!((even.len(), wide), (401, Some(2.5)));
    }
}
