//! Bars with error bars and their values.

use super::{Edges, Layout};
use crate::chart::axis::{Zero, brief};
use crate::chart::censoring::Censoring;
use crate::chart::font::text_width;
use crate::chart::frame::{Frame, Picture, Slot};
use crate::chart::palette::{BLACK, WHITE};
use crate::chart::scene::{Align, Point};
use crate::chart::{Plot, hidden};
use crate::stats::{Interval, Pool};

/// The share of its room that a bar fills.
const FILL: f64 = 0.84;
/// The space between a value and what it follows.
const VALUE_GAP: f64 = 4.0;
/// How far the mark of a reference reaches from its middle.
const REFERENCE_REACH: f64 = 4.0;

/// What a bar shows.
struct Estimate {
    center: Option<f64>,
    interval: Option<Interval>,
    references: Vec<f64>,
}

/// Bars with error bars.
pub(in crate::chart) fn bars(plot: &Plot<'_, '_>, slot: Slot) -> Picture {
    let layout = Layout::new(plot);
    let bounds = plot.bounds();
    let estimates = layout.cells.iter().map(|cell| Estimate {
        center: plot.measure.center_or_bound(&cell.pool),
        interval: plot.measure.interval(&cell.pool, &bounds),
        references: layout.references(plot, cell),
    });
    let estimates: Vec<Estimate> = estimates.collect();
    let shown = estimates.iter().flat_map(|estimate| {
        let ends = estimate.interval.into_iter().flat_map(|ends| [ends.low, ends.high]);
        estimate.center.into_iter().chain(ends).chain(estimate.references.iter().copied())
    });
    let values = plot.y.axis(shown, Zero::Always, plot.label(&plot.chart.y_label));
    let mut frame = layout.frame(plot, slot, values);
    let widest = layout.widest_value(plot);
    let mut is_open = false;
    for (cell, estimate) in layout.cells.iter().zip(&estimates) {
        let edges = layout.edges(&frame, cell, FILL);
        if let Some(value) = estimate.center.filter(|value| frame.values().shows(*value)) {
            frame.fill(cell.series, edges, frame.along_within(0.0), frame.along_within(value));
            if let Some(ends) = estimate.interval {
                is_open |= !(ends.low.is_finite() && ends.high.is_finite());
                error_bar(&mut frame, edges, ends);
            }
        }
        if widest > 0.0 && (plot.has_rows || widest <= edges.width() / FILL + VALUE_GAP) {
            write_value(&mut frame, edges, estimate, cell.censoring);
        } else {
            let end = frame.spot(edges.middle(), frame.along_within(estimate.center.unwrap_or(0.0)));
            cell.censoring.draw(&mut frame, end);
        }
    }
    let pools: Vec<&Pool> = layout.cells.iter().map(|cell| &cell.pool).collect();
    let mut notes = vec![plot.measure.note(("Bars", "error bars are"), &pools, &bounds, is_open)];
    if plot.chart.log_y {
        notes.push("Bars begin at the start of the logarithmic axis, not at zero.".into());
        let all = estimates.iter().filter_map(|estimate| estimate.center);
        notes.extend(hidden(all.filter(|value| !frame.values().shows(*value)).count(), "bar"));
    } else if frame.values().from() > 0.0 || frame.values().to() < 0.0 {
        notes.push("Bars begin at an end of the axis, not at zero.".into());
    }
    layout.finish(plot, frame, notes)
}

/// Writes the value of a bar after the bar, its error bar, and the references that would cover the text.
fn write_value(frame: &mut Frame, edges: Edges, estimate: &Estimate, censoring: Censoring) {
    let (look, has_rows) = (frame.scene.sheet.tick(), frame.y.is_banded());
    let text = censoring.marked(estimate.center.map_or_else(|| "–".into(), brief));
    // Pixels grow with the values along a row, and shrink with them upwards.
    let (sign, length) =
        if has_rows { (1.0, text_width(&text, look.size, false)) } else { (-1.0, look.size) };
    let high = estimate.interval.map(|ends| ends.high).or(estimate.center).unwrap_or(0.0);
    let mut end = sign * frame.along_within(high.max(0.0));
    let mut references: Vec<f64> =
        estimate.references.iter().map(|value| sign * frame.along_within(*value)).collect();
    references.sort_by(f64::total_cmp);
    for reference in references {
        if reference - REFERENCE_REACH < end + VALUE_GAP + length {
            end = end.max(reference + if has_rows { REFERENCE_REACH } else { 0.0 });
        }
    }
    let along = sign * (end + VALUE_GAP);
    match has_rows {
        true => frame.scene.text((along, edges.middle() + look.size * 0.36), &text, Align::Left, look),
        false => frame.scene.text((edges.middle(), along), &text, Align::Middle, look),
    }
}

/// A black line with a white edge, which is seen on any bar; an end without a cap is open.
fn error_bar(frame: &mut Frame, edges: Edges, Interval { low, high }: Interval) {
    let (middle, cap) = (edges.middle(), (edges.width() / 5.0).clamp(2.0, 7.0));
    let (from, to) = (frame.along(low), frame.along(high));
    // The edge of a short one would hide the end of its bar.
    let white = ((from - to).abs() > 5.0).then_some((3.2, WHITE, 1.0));
    for (width, ink, over) in white.into_iter().chain([(1.4, BLACK, 0.0)]) {
        let cap = Edges { from: middle - cap - over, to: middle + cap + over };
        let caps = [(low, from), (high, to)].into_iter().filter(|(end, _)| end.is_finite());
        let mut lines: Vec<[Point; 2]> = vec![[frame.spot(middle, from), frame.spot(middle, to)]];
        lines.extend(caps.map(|(_, along)| frame.crossing(cap, along)));
        frame.scene.strokes(lines, width, ink);
    }
}
