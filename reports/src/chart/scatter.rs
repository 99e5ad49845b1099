//! A metric along x: a dot for each run, or a line through the points of the sweep.

use super::axis::{Zero, grouped};
use super::censoring::Censoring;
use super::frame::{Frame, Picture, Slot, Swatch};
use super::line::{Curve, draw_references, legend, mark_censored};
use super::measure::{Bounds, Measure};
use super::palette::{dashes, ink, marker};
use super::scene::Point;
use super::{Counts, Group, Plot, hidden, key_in_words};
use crate::rows::Run;
use crate::stats::{Interval, Pool};
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::OrderedMap;

/// More dots than this in one frame make a page too heavy.
const DOTS_MAX: usize = 4_000;
/// More dots than this are drawn smaller.
const FEW_DOTS: usize = 150;
/// The share of its band over which the dots of a category are spread.
const SPREAD: f64 = 0.6;
/// Its multiples fill an interval evenly, however many there are.
const GOLDEN_RATIO: f64 = 0.618_033_988_749_895;

/// Some runs that are drawn as one mark.
struct Mark<'e> {
    x: f64,
    y: f64,
    runs: Vec<&'e Run>,
}

/// A dot for each run.
pub(super) fn dots(plot: &Plot<'_, '_>, slot: Slot) -> Picture {
    let (groups, levels) = (plot.groups(), plot.levels());
    let marks: Vec<Vec<Mark<'_>>> = groups.iter().map(|group| dots_of(plot, group, &levels)).collect();
    let curves = references(plot, &groups, &marks);
    let points = || marks.iter().flatten().map(|mark| (mark.x, mark.y));
    let points = || points().chain(curves.iter().flat_map(|curve| curve.points.iter().copied()));
    let x = match &plot.along {
        Some(along) => {
            plot.x.axis(points().map(|point| point.0), Zero::IfNear, along.label(&plot.chart.x_label))
        }
        None => plot.banded(&levels),
    };
    let y = plot.y.axis(points().map(|point| point.1), Zero::IfNear, plot.label(&plot.chart.y_label));
    let mut frame = Frame::new(slot, x, y);
    let count = marks.iter().map(Vec::len).sum::<usize>();
    let (every, radius) = (count.div_ceil(DOTS_MAX).max(1), if count > FEW_DOTS { 1.8 } else { 2.8 });
    let mut lost = 0;
    for (group, marks) in groups.iter().zip(&marks) {
        for mark in marks.iter().step_by(every) {
            let at = frame.point(mark.x, mark.y);
            match frame.x.shows(mark.x) && frame.y.shows(mark.y) {
                true => marker(&mut frame.scene, group.series, at, radius),
                false => lost += 1,
            }
            mark_censored(
                &mut frame,
                group.series,
                (mark.x, mark.y),
                Censoring::of(plot, plot.measure_of(group), &mark.runs, &plot.pool(group, &mark.runs)),
            );
        }
    }
    let mut legend = legend(plot, &groups, Swatch::Dot);
    draw_references(&mut frame, curves, &mut legend);
    let mut notes = vec!["Each dot is one run. Of several values of a run, it shows the mean.".to_owned()];
    if every > 1 {
        notes.push(format!("One in {every} of {} dots is shown.", grouped(&count.to_string())));
    }
    notes.extend(hidden(lost, "dot"));
    let pool = |marks: &Vec<Mark<'_>>| Pool::new(marks.iter().map(|mark| std::slice::from_ref(&mark.y)));
    let pools: Vec<Pool> = marks.iter().map(pool).collect();
    frame.finish(legend, Counts::of("series", &pools), notes)
}

/// The runs of a series that have both values.
fn dots_of<'e>(plot: &Plot<'_, 'e>, group: &Group<'e>, levels: &[&str]) -> Vec<Mark<'e>> {
    let mean = |measure: &Measure<'e>, run: &'e Run| {
        let pool = measure.pool(plot.data, &plot.terms, &[run]);
        pool.mean().or_else(|| pool.lower_bound(None))
    };
    let dot = |(nth, run): (usize, &&'e Run)| {
        let x = match &plot.along {
            Some(along) => mean(along, run)?,
            None => {
                let level = levels.iter().position(|level| *level == plot.data.key(run, plot.category))?;
                level as f64 + ((0.5 + nth as f64 * GOLDEN_RATIO).fract() - 0.5) * SPREAD
            }
        };
        Some(Mark { x, y: mean(plot.measure_of(group), run)?, runs: vec![run] })
    };
    group.runs.iter().enumerate().filter_map(dot).collect()
}

/// A point of the sweep on a line.
struct Stop<'e> {
    mark: Mark<'e>,
    pool: Pool,
    x_interval: Option<Interval>,
    y_interval: Option<Interval>,
}

/// Lines through the points of the sweep, in their order. So a line can turn back, as latency over throughput does.
pub(super) fn lines(plot: &Plot<'_, '_>, slot: Slot) -> Picture {
    let groups = plot.groups();
    let bounds = plot.bounds();
    // Lines run along the key with most values. The other keys that vary have a line for each of their values.
    let mut keys = plot.pooled();
    keys.cold_sort_by_key(|key| plot.data.by_key(key, &plot.selected).len());
    let along_key = keys.pop().unwrap_or_default();
    let lines: Vec<Vec<Vec<Stop<'_>>>> =
        groups.iter().map(|group| lines_of(plot, group, along_key, &keys, &bounds)).collect();
    let stops = || lines.iter().flatten().flatten();
    let marks = lines.iter().map(|lines| {
        lines.iter().flatten().map(|stop| Mark { runs: stop.mark.runs.clone(), ..stop.mark }).collect()
    });
    let curves = references(plot, &groups, &marks.collect::<Vec<_>>());
    let points = || curves.iter().flat_map(|curve| &curve.points);
    let reach =
        |center: f64, ends: Option<Interval>| ends.map_or([center; 3], |ends| [ends.low, center, ends.high]);
    let xs =
        stops().flat_map(|stop| reach(stop.mark.x, stop.x_interval)).chain(points().map(|point| point.0));
    let ys =
        stops().flat_map(|stop| reach(stop.mark.y, stop.y_interval)).chain(points().map(|point| point.1));
    let x_label = plot.along.as_ref().map_or_else(String::new, |along| along.label(&plot.chart.x_label));
    let y = plot.y.axis(ys, Zero::IfNear, plot.label(&plot.chart.y_label));
    let mut frame = Frame::new(slot, plot.x.axis(xs, Zero::IfNear, x_label), y);
    for (group, lines) in groups.iter().zip(&lines) {
        lines.iter().for_each(|line| draw_line(&mut frame, group.series, line));
        for Stop { mark, pool, .. } in lines.iter().flatten() {
            mark_censored(
                &mut frame,
                group.series,
                (mark.x, mark.y),
                Censoring::of(plot, plot.measure_of(group), &mark.runs, pool),
            );
        }
    }
    let mut legend = legend(plot, &groups, Swatch::Line);
    draw_references(&mut frame, curves, &mut legend);
    let pools: Vec<&Pool> = stops().map(|stop| &stop.pool).collect();
    let is_open = stops().filter_map(|stop| stop.y_interval).any(|ends| ends.ends().contains(&None));
    let mut notes = vec![plot.measure.note(("Points", "error bars are"), &pools, &bounds, is_open)];
    // A rate, or any other formula of the swept values, is the same in all runs of a point.
    let is_measured = plot.along.as_ref().is_some_and(|along| along.varies(plot.data));
    notes.extend(is_measured.then(|| "Each point is one point of the sweep, at the mean of x.".into()));
    if is_measured && !along_key.is_empty() {
        notes.push(format!("Lines follow the values of {}.", key_in_words(along_key)));
    }
    if !keys.is_empty() {
        notes.push(format!("Each value of {} has a line of its own.", keys.join(" and ")));
    }
    let lost = stops().filter(|stop| !(frame.x.shows(stop.mark.x) && frame.y.shows(stop.mark.y))).count();
    notes.extend(hidden(lost, "point"));
    frame.finish(legend, Counts::of("point", pools), notes)
}

fn lines_of<'e>(
    plot: &Plot<'_, 'e>,
    group: &Group<'e>,
    along_key: &str,
    other_keys: &[&str],
    bounds: &Bounds,
) -> Vec<Vec<Stop<'e>>> {
    let Some(along) = &plot.along else { return Vec::new() };
    let x_bounds = along.bounds(plot.data, &plot.terms);
    let mut lines: OrderedMap<Vec<&str>, Vec<&Run>> = OrderedMap::new();
    for run in &group.runs {
        lines.entry(other_keys.iter().map(|key| plot.data.key(run, key)).collect()).or_default().push(run);
    }
    let stop = |(_, runs): (&str, Vec<&'e Run>)| {
        let (xs, pool) = (along.pool(plot.data, &plot.terms, &runs), plot.pool(group, &runs));
        let mark = Mark { x: along.center_or_bound(&xs)?, y: plot.measure.center_or_bound(&pool)?, runs };
        let (x_interval, y_interval) = (along.interval(&xs, &x_bounds), plot.measure.interval(&pool, bounds));
        Some(Stop { mark, pool, x_interval, y_interval })
    };
    lines
        .values()
        .map(|runs| plot.data.by_key(along_key, runs).into_iter().filter_map(stop).collect())
        .collect()
}

fn draw_line(frame: &mut Frame, series: usize, line: &[Stop<'_>]) {
    let (mut points, mut error_bars): (Vec<Point>, Vec<[Point; 2]>) = (Vec::new(), Vec::new());
    for Stop { mark: Mark { x, y, .. }, x_interval, y_interval, .. } in line {
        if frame.x.shows(*x) && frame.y.shows(*y) {
            points.push(frame.point(*x, *y));
            error_bars.extend(x_interval.map(|ends| [frame.point(ends.low, *y), frame.point(ends.high, *y)]));
            error_bars.extend(y_interval.map(|ends| [frame.point(*x, ends.low), frame.point(*x, ends.high)]));
        }
    }
    frame.scene.strokes(error_bars, 1.1, ink(series).opacity(0.7));
    frame.scene.line(&points, 2.0, ink(series), dashes(series));
    points.into_iter().for_each(|point| marker(&mut frame.scene, series, point, 3.4));
}

/// Each reference as a curve: through its own points, or through its values at the marks.
fn references<'e>(plot: &Plot<'_, 'e>, groups: &[Group<'e>], marks: &[Vec<Mark<'e>>]) -> Vec<Curve> {
    let mut curves = Vec::new();
    for (nth, reference) in plot.references.iter().enumerate() {
        let own = groups.iter().zip(marks).filter(|(group, _)| reference.is_of(group.label));
        let at = |mark: &Mark<'e>| {
            let level = plot.data.key(mark.runs.first()?, plot.category);
            Some((mark.x, reference.at(plot, level, &mark.runs)?))
        };
        let given = |along: &Measure<'_>| reference.points(plot, &along.unit, &plot.measure.unit, &plot.runs);
        let mut points: Vec<Point> = match plot.along.as_ref().and_then(given) {
            Some(points) => points,
            None => own.clone().flat_map(|(_, marks)| marks).filter_map(at).collect(),
        };
        points.cold_sort_by(|a, b| a.0.total_cmp(&b.0));
        let series = own.clone().next().filter(|_| own.count() < groups.len()).map(|(group, _)| group.series);
        curves.push(Curve { label: reference.label.clone(), nth, series, points });
    }
    curves
}
