//! Categories side by side or one below the other: where each box or bar stands.
//!
//! Boxes and bars stand upright if their names and values have room. Otherwise they lie in rows, and many of them are divided
//! into panels.

mod bars;
mod boxes;

pub(super) use bars::bars;
pub(super) use boxes::boxes;

use super::axis::{Axis, brief};
use super::censoring::Censoring;
use super::font::text_width;
use super::frame::{Frame, Picture, Room, Slot, Swatch, fit_in_bands, reference_dashes};
use super::palette::{BLACK, WHITE, hollow_marker};
use super::panels::PANELS_MAX;
use super::reference::Reference;
use super::scene::Point;
use super::texture::area;
use super::{Counts, Group, Plot};
use crate::rows::{ChartKind, Run};
use crate::stats::Pool;

/// Categories for which there is room.
const LEVELS_MAX: usize = 60;
/// The maximum number of boxes or bars of several series in one frame, and the same if there are more than [`FEW_SERIES`].
const CELLS_MAX: usize = 24;
const CELLS_OF_MANY_SERIES_MAX: usize = 12;
const FEW_SERIES: usize = 3;
/// The maximum number of rows that fit on a page.
const ROWS_MAX: usize = 45;
/// About as much of a sheet's width goes to the axis of upright bars.
const AXIS_WIDTH: f64 = 65.0;
/// The share of its band that the cells of a category fill.
const BAND_FILL: f64 = 0.86;
/// The least room for an upright box or bar, and the maximum that one takes.
const CELL_MIN: f64 = 14.0;
const CELL_MAX: f64 = 90.0;

/// Decides on panels and rows.
pub(super) fn arrange(plot: &mut Plot<'_, '_>) {
    let (levels, series) = (plot.levels().len(), slots(plot));
    let most = if series > FEW_SERIES { CELLS_OF_MANY_SERIES_MAX } else { CELLS_MAX };
    if plot.panels.is_empty() && plot.further.is_empty() && series > 1 && levels * series > most {
        // Few series over many categories are read best with a panel for each series.
        match levels <= PANELS_MAX && series > FEW_SERIES {
            true => (plot.panels, plot.category) = (&plot.chart.x, &plot.chart.group),
            false => plot.panels = &plot.chart.group,
        }
    }
    let layout = Layout::new(plot);
    let band =
        (plot.sheet.width - 2.0 * plot.sheet.margin() - AXIS_WIDTH) / layout.levels.len().max(1) as f64;
    let needed = (layout.widest_value(plot) + 2.0).max(CELL_MIN);
    let has_room = plot.panels.is_empty()
        && fit_in_bands(&layout.levels, plot.sheet, band)
        && band * BAND_FILL / layout.slots as f64 >= needed;
    plot.has_rows = !has_room && layout.levels.len() * layout.slots <= ROWS_MAX;
}

/// The number of cells in a category.
fn slots(plot: &Plot<'_, '_>) -> usize {
    if has_series(plot) { plot.groups().len().max(1) } else { 1 }
}

fn has_series(plot: &Plot<'_, '_>) -> bool {
    plot.has_legend() && (plot.category != plot.chart.group || !plot.further.is_empty())
}

/// One box or bar: its category, its series, its values.
struct Cell<'e> {
    level: usize,
    /// The place of its series among the groups.
    group: usize,
    series: usize,
    runs: Vec<&'e Run>,
    pool: Pool,
    censoring: Censoring,
}

/// The cells of a chart and how they share their band.
struct Layout<'e> {
    levels: Vec<&'e str>,
    /// The number of categories, shown or not.
    found: usize,
    groups: Vec<Group<'e>>,
    cells: Vec<Cell<'e>>,
    /// The number of cells in a category.
    slots: usize,
}

/// The pixels between which a cell stands, across its axis of values.
#[derive(Clone, Copy)]
struct Edges {
    from: f64,
    to: f64,
}

impl Edges {
    fn middle(self) -> f64 {
        (self.from + self.to) / 2.0
    }

    fn width(self) -> f64 {
        self.to - self.from
    }
}

/// Drawing in a frame whose values run upwards, or to the right if its categories are rows.
impl Frame {
    fn values(&self) -> &Axis {
        if self.y.is_banded() { &self.x } else { &self.y }
    }

    /// The pixel of a value along its axis.
    fn along(&self, value: f64) -> f64 {
        if self.y.is_banded() { self.point(value, 0.0).0 } else { self.point(0.0, value).1 }
    }

    /// The same, but never beyond the ends of the axis.
    fn along_within(&self, value: f64) -> f64 {
        self.along(value.max(self.values().from()).min(self.values().to()))
    }

    fn spot(&self, across: f64, along: f64) -> Point {
        if self.y.is_banded() { (along, across) } else { (across, along) }
    }

    /// A line across a cell.
    fn crossing(&self, edges: Edges, along: f64) -> [Point; 2] {
        [self.spot(edges.from, along), self.spot(edges.to, along)]
    }

    /// Fills a cell between two pixels along the axis.
    fn fill(&mut self, series: usize, edges: Edges, one: f64, other: f64) {
        let (from, to) = (self.spot(edges.from, one.min(other)), self.spot(edges.to, one.max(other)));
        area(&mut self.scene, series, from, to);
    }
}

impl<'e> Layout<'e> {
    fn new(plot: &Plot<'_, 'e>) -> Layout<'e> {
        let (mut levels, groups) = (plot.levels(), plot.groups());
        let found = levels.len();
        levels.truncate(LEVELS_MAX);
        let mut cells = Vec::new();
        for (at, group) in groups.iter().enumerate() {
            for (level, runs) in plot.data.by_key(plot.category, &group.runs) {
                let Some(level) = levels.iter().position(|at| *at == level) else { continue };
                let pool = plot.pool(group, &runs);
                let censoring = Censoring::of(plot, plot.measure_of(group), &runs, &pool);
                cells.push(Cell { level, group: at, series: group.series, pool, runs, censoring });
            }
        }
        Layout { levels, found, groups, cells, slots: slots(plot) }
    }

    /// The width of the longest value on a bar; zero if there are none.
    fn widest_value(&self, plot: &Plot<'_, '_>) -> f64 {
        if plot.chart.kind != ChartKind::Bars || plot.chart.values == Some(false) {
            return 0.0;
        }
        let values = self
            .cells
            .iter()
            .filter_map(|cell| Some(cell.censoring.marked(brief(plot.measure.center_or_bound(&cell.pool)?))));
        values.map(|value| text_width(&value, plot.sheet.tick().size, false)).fold(0.0, f64::max)
    }

    fn frame(&self, plot: &Plot<'_, '_>, slot: Slot, values: Axis) -> Frame {
        let (categories, widest) = (plot.banded(&self.levels), plot.widest_value(self.widest_value(plot)));
        if plot.has_rows {
            let row = plot.sheet.row() * if self.slots > 1 { self.slots as f64 } else { 1.1 };
            return Frame::with_room(slot, values, categories, Room { row, right: widest, above: 0.0 });
        }
        let above = if widest > 0.0 { plot.sheet.tick().size } else { 0.0 };
        Frame::with_room(slot, categories, values, Room { above, ..Room::default() })
    }

    /// Where a cell stands that fills this share of its room.
    fn edges(&self, frame: &Frame, cell: &Cell<'_>, fill: f64) -> Edges {
        let room = (frame.band() * BAND_FILL / self.slots as f64).min(CELL_MAX);
        let place = if self.slots == 1 { 0.0 } else { cell.group as f64 };
        let level = cell.level as f64;
        let centre = if frame.y.is_banded() { frame.point(0.0, level).1 } else { frame.point(level, 0.0).0 };
        let middle = centre + (place - (self.slots as f64 - 1.0) / 2.0) * room;
        Edges { from: middle - room * fill / 2.0, to: middle + room * fill / 2.0 }
    }

    /// What a reference is at the place of a cell.
    fn reference(&self, plot: &Plot<'_, 'e>, reference: &Reference<'e>, cell: &Cell<'e>) -> Option<f64> {
        let key = if plot.chart.x.is_empty() { plot.category } else { &plot.chart.x };
        let level = plot.data.key(cell.runs.first()?, key);
        reference.at(plot, level, &cell.runs).filter(|_| reference.is_of(self.groups[cell.group].label))
    }

    /// What all references are at the place of a cell.
    fn references(&self, plot: &Plot<'_, 'e>, cell: &Cell<'e>) -> Vec<f64> {
        plot.references.iter().filter_map(|reference| self.reference(plot, reference, cell)).collect()
    }

    fn finish(&self, plot: &Plot<'_, 'e>, mut frame: Frame, mut notes: Vec<String>) -> Picture {
        let mut legend = Vec::new();
        if self.found > self.levels.len() {
            notes.push(format!("The first {} of {} categories are shown.", self.levels.len(), self.found));
        }
        if has_series(plot) {
            let entry = |group: &Group<'_>| (Swatch::Series(group.series), group.name.clone());
            legend.extend(self.groups.iter().filter(|group| plot.has_values(group)).map(entry));
        }
        for (nth, reference) in plot.references.iter().enumerate() {
            for cell in &self.cells {
                let value =
                    self.reference(plot, reference, cell).filter(|value| frame.values().shows(*value));
                let Some(along) = value.map(|value| frame.along(value)) else { continue };
                let edges = self.edges(&frame, cell, 1.0);
                let (line, spot) = (frame.crossing(edges, along), frame.spot(edges.middle(), along));
                // Dashes across a row would be specks.
                if plot.has_rows {
                    hollow_marker(&mut frame.scene, nth, spot);
                } else {
                    frame.scene.line(&line, 3.4, WHITE, &[]);
                    frame.scene.line(&line, 1.8, BLACK, reference_dashes(nth));
                }
            }
            let swatch = if plot.has_rows { Swatch::Hollow(nth) } else { Swatch::Reference(BLACK, nth) };
            legend.push((swatch, reference.label.clone()));
        }
        let mark = if plot.chart.kind == ChartKind::Box { "box" } else { "bar" };
        frame.finish(legend, Counts::of(mark, self.cells.iter().map(|cell| &cell.pool)), notes)
    }
}
