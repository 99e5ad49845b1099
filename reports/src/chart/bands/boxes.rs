//! Box and whiskers.

use super::{Cell, Edges, Layout};
use crate::chart::axis::Zero;
use crate::chart::censoring::Censoring;
use crate::chart::frame::{Frame, Picture, Slot};
use crate::chart::palette::{BLACK, WHITE, ink};
use crate::chart::{Plot, hidden, least_shown};
use crate::stats::Pool;

/// Points beyond the whiskers that are drawn for one box; more would be a smear.
const OUTLIERS_MAX: usize = 100;
/// The share of its room that a box fills, if it stands upright and if it lies in a row.
const FILL: f64 = 0.58;
const FILL_IN_ROW: f64 = 0.86;

/// Box and whiskers.
pub(in crate::chart) fn boxes(plot: &Plot<'_, '_>, slot: Slot) -> Picture {
    let layout = Layout::new(plot);
    let ends = |pool: &Pool| {
        [least_shown(pool, plot.chart.log_y), pool.ascending().last().copied(), open_median(pool)]
    };
    let shown = layout.cells.iter().flat_map(|cell| ends(&cell.pool)).flatten();
    let references = layout.cells.iter().flat_map(|cell| layout.references(plot, cell));
    let values = plot.y.axis(shown.chain(references), Zero::IfNear, plot.label(&plot.chart.y_label));
    let mut frame = layout.frame(plot, slot, values);
    let mut left_out = 0;
    for cell in &layout.cells {
        let edges = layout.edges(&frame, cell, if plot.has_rows { FILL_IN_ROW } else { FILL });
        left_out += draw_box(&mut frame, edges, cell);
        mark_censored(&mut frame, edges, cell);
    }
    let mut notes = vec![
        "Box: first to third quartile. Line: median. Diamond: mean. Whiskers: the furthest values within 1.5 times the \
         interquartile range. Dots: values beyond."
            .to_owned(),
    ];
    if layout.cells.iter().any(|cell| open_median(&cell.pool).is_some()) {
        notes.push(
            "A line without a box: the lower bound of the median, where censored values leave the box open."
                .into(),
        );
    }
    if left_out > 0 {
        notes.push(format!("Dots that are not shown: {left_out}."));
    }
    let unseen = layout
        .cells
        .iter()
        .map(|cell| cell.pool.finished().count_where(|value| !frame.values().shows(value)));
    notes.extend(hidden(unseen.sum(), "value"));
    layout.finish(plot, frame, notes)
}

/// The lower bound of the median, if censored values leave the box open.
fn open_median(pool: &Pool) -> Option<f64> {
    if pool.quantile(0.75).is_some() { None } else { pool.lower_bound(Some(0.5)) }
}

/// Marks a box that rests on censored values, or draws a lower bound in its place.
fn mark_censored(frame: &mut Frame, edges: Edges, cell: &Cell<'_>) {
    if let Some(bound) = open_median(&cell.pool) {
        let along = frame.along_within(bound);
        let line = frame.crossing(edges, along);
        frame.scene.line(&line, 2.6, ink(cell.series), &[]);
        Censoring::LowerBound.draw(frame, frame.spot(edges.middle(), along));
    } else if let Some(third) = cell.pool.quantile(0.75) {
        cell.censoring.draw(frame, frame.spot(edges.from, frame.along_within(third)));
    }
}

/// Draws one box and gives the number of outliers left out.
fn draw_box(frame: &mut Frame, edges: Edges, cell: &Cell<'_>) -> usize {
    let values = cell.pool.ascending();
    let [Some(first), Some(median), Some(third)] = [0.25, 0.5, 0.75].map(|p| cell.pool.quantile(p)) else {
        return 0;
    };
    let axis = frame.values().clone();
    // On a logarithmic axis the box has another length, and what the axis cannot show is at its foot.
    let foot = if axis.limits.min.is_some() { f64::MIN_POSITIVE } else { axis.from() };
    let scaled = |value: f64| if axis.is_log() { libm::log(value.max(foot)) } else { value };
    let reach = 1.5 * (scaled(third) - scaled(first));
    let is_within =
        |value: &&f64| scaled(**value) >= scaled(first) - reach && scaled(**value) <= scaled(third) + reach;
    let low = values.iter().find(is_within).copied().unwrap_or(first).min(first);
    let high = values.iter().rev().find(is_within).copied().unwrap_or(third).max(third);
    let beyond = || values.iter().filter(|value| !is_within(value));
    let outliers: Vec<f64> =
        beyond().copied().filter(|value| !axis.is_log() || *value >= axis.from()).collect();
    let total = cell.pool.finished().count_where(|value| !is_within(&&value) && axis.shows(value));
    let (middle, edge) = (edges.middle(), ink(cell.series));
    let cap = Edges { from: middle - edges.width() / 4.0, to: middle + edges.width() / 4.0 };
    for [from, to] in [[first, low], [third, high]].map(|ends| ends.map(|end| frame.along(end))) {
        for line in [[frame.spot(middle, from), frame.spot(middle, to)], frame.crossing(cap, to)] {
            frame.scene.line(&line, 1.4, edge, &[]);
        }
    }
    frame.fill(cell.series, edges, frame.along(first), frame.along(third));
    // The median is seen on dark and on light ground.
    let median = frame.crossing(edges, frame.along(median));
    frame.scene.line(&median, 5.4, WHITE, &[]);
    frame.scene.line(&median, 2.6, BLACK, &[]);
    let every = outliers.len().div_ceil(OUTLIERS_MAX).max(1);
    // The largest value always has its dot.
    let dots =
        outliers.iter().enumerate().filter(|(at, _)| at.is_multiple_of(every) || at + 1 == outliers.len());
    for (_, value) in dots.clone() {
        let at = frame.spot(middle, frame.along(*value));
        frame.scene.disc(at, 1.9, edge.opacity(0.6));
    }
    if let Some(mean) = cell.pool.mean().filter(|mean| axis.shows(*mean)) {
        let (x, y) = frame.spot(middle, frame.along(mean));
        let outer = (edges.width() / 3.0).clamp(3.4, 5.2);
        for (r, ink) in [(outer, BLACK), (outer - 1.4, WHITE)] {
            frame.scene.polygon(vec![(x, y - r), (x + r, y), (x, y + r), (x - r, y)], ink);
        }
    }
    total - dots.count()
}
