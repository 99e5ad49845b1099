//! The furniture around the data: title, axes, grid; and below them legend and notes, which never cover data.

use super::Counts;
use super::axis::Axis;
use super::clip::Keep;
use super::font::text_width;
use super::gantt::mark;
use super::label::{Label, lines_of, list_cut_texts, paragraph, shorten, whole_lines, wrap, wrap_bold};
use super::palette::{BLACK, GREY, GRID, dashes, hollow_marker, ink, marker, shape};
use super::scene::{Align, Ink, Point, Scene, Type};
use super::sheet::Sheet;
use super::texture::area;
use crate::Quantity;
use crate::rows::Ending;
use seedbed_sort::ColdSort;
use std::ops::Range;

const LABEL_WIDTH_MAX: f64 = 190.0;
/// Categories with less room than this for their label are not all labelled, if these are quantities.
const BAND_LABEL_ROOM: f64 = 44.0;
/// As many lines as the label of a category may have; a longer one stands upright, as far as this.
const BAND_LINES_MAX: usize = 3;
const UPRIGHT_MAX: f64 = 130.0;
/// The share of a sheet that the names of rows may take.
const ROW_NAMES_SHARE: f64 = 0.4;
/// The numbers below a panel reach so far into the gap beside it.
const TICK_OVERHANG: f64 = 5.0;
/// The least space between the numbers at two ticks.
const LABEL_GAP: f64 = 4.0;
/// Marks reach so far beyond the limit of an axis, so that a marker upon the limit is whole.
const OVERHANG: f64 = 4.5;

/// How a legend entry shows what it stands for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Swatch {
    /// A series' line with its marker.
    Line(usize),
    /// A series' line without one.
    Bare(usize),
    /// A thin line with the dashes of this reference.
    Reference(Ink, usize),
    /// A series' marker alone.
    Dot(usize),
    /// A marker in a colour of its own.
    Shape(usize, Ink),
    /// The hollow marker of this reference.
    Hollow(usize),
    /// The area of a series, with its strokes.
    Series(usize),
    /// An area of one colour.
    Area(Ink),
    /// A vertical dashed line.
    Moment(Ink),
    /// The mark at the end of a bar, and its hatching.
    Ended(Ending),
}

impl Swatch {
    /// Whether it stands for a value of the chart's group.
    pub(super) fn is_series(self) -> bool {
        matches!(self, Swatch::Line(_) | Swatch::Bare(_) | Swatch::Dot(_) | Swatch::Series(_))
    }
}

/// A plot area with two axes, into which a chart draws its data.
#[derive(Debug)]
pub(super) struct Frame {
    pub(super) scene: Scene,
    pub(super) x: Axis,
    pub(super) y: Axis,
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) top: f64,
    pub(super) bottom: f64,
    /// Where the next furniture goes.
    below: f64,
    /// The pixels between which the numbers at the ticks of x must stand.
    span: Range<f64>,
    /// The number of marks that are furniture. All later ones are data.
    furniture: usize,
    y_label: Vec<Label>,
}

/// Where a frame stands on its sheet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot {
    pub(super) sheet: Sheet,
    pub(super) top: f64,
    /// Its place among several panels. Without one, it takes the whole width.
    pub(super) panel: Option<PanelPlace>,
}

/// The plot area of one of several panels.
#[derive(Clone, Copy, Debug)]
pub(super) struct PanelPlace {
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) height_max: f64,
    /// Only the first panel of a row writes at the ticks of y.
    pub(super) is_first_in_row: bool,
}

/// The room that bars and boxes ask of a frame.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Room {
    /// The height of a category, if categories are rows.
    pub(super) row: f64,
    /// The room for values above the plot area.
    pub(super) above: f64,
    /// The room for values at its right.
    pub(super) right: f64,
}

/// A frame with its data. The labels of its axes, its legend and its notes are still to be drawn, because panels share them.
#[derive(Debug)]
pub(super) struct Picture {
    pub(super) scene: Scene,
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) top: f64,
    pub(super) bottom: f64,
    /// The lower edge of what stands at the ticks of x.
    pub(super) below: f64,
    pub(super) x_label: String,
    pub(super) y_label: Vec<Label>,
    /// Whether names of categories stand along x, which need a wide frame.
    pub(super) has_bands: bool,
    /// Whether categories are rows. The label of y then stands above their names.
    pub(super) has_rows: bool,
    pub(super) legend: Vec<(Swatch, String)>,
    pub(super) counts: Counts,
    /// How to read it, and what it leaves out.
    pub(super) how: Vec<String>,
}

/// The dashes of reference curves: the first one is dotted.
pub(super) fn reference_dashes(nth: usize) -> &'static [f64] {
    const DASHES: [&[f64]; 4] = [&[1.6, 2.4], &[6.0, 2.5], &[10.0, 2.5, 1.6, 2.5], &[3.5, 1.5]];
    DASHES[nth % DASHES.len()]
}

impl Frame {
    /// A frame with its axes and grid drawn.
    pub(super) fn new(slot: Slot, x: Axis, y: Axis) -> Frame {
        Frame::with_room(slot, x, y, Room::default())
    }

    /// The same for bars and boxes.
    pub(super) fn with_room(slot: Slot, x: Axis, y: Axis, room: Room) -> Frame {
        let Slot { sheet, top, panel } = slot;
        let size = sheet.tick().size;
        let names_max = if y.is_banded() { sheet.width * ROW_NAMES_SHARE } else { LABEL_WIDTH_MAX };
        let names: Vec<Vec<Label>> =
            y.ticks.iter().map(|(_, text)| lines_of(text, size, names_max, BAND_LINES_MAX)).collect();
        let widest = names.iter().flatten().map(|line| line.width(size)).fold(0.0, f64::max);
        let height_max = panel.map_or(f64::MAX, |panel| panel.height_max);
        let (height, y_label, beside) = if y.is_banded() {
            let (rows, lines) = (names.len().max(1) as f64, names.iter().map(Vec::len).max().unwrap_or(1));
            let least = rows * lines as f64 * LINE;
            ((rows * room.row).min(height_max).max(least), vec![y.label.as_str().into()], 0.0)
        } else {
            let label = wrap(&y.label, sheet.label().size, sheet.plot_height() + 10.0, 3);
            let beside = 22.0 + label.len().saturating_sub(1) as f64 * LINE;
            (sheet.plot_height().min(height_max), label, beside)
        };
        let left = panel.map_or((sheet.margin() + beside + widest + 8.0).ceil(), |panel| panel.left);
        let right = panel.map_or(sheet.width - sheet.margin() - 8.0, |panel| panel.right) - room.right;
        let (top, bottom) = (top + room.above, top + room.above + height);
        let scene = Scene::on(sheet);
        let right = right.max(left + 1.0);
        let edge = sheet.width - sheet.margin().min(4.0);
        let span =
            panel.map_or(0.0..edge, |panel| left - TICK_OVERHANG..edge.min(panel.right + TICK_OVERHANG));
        let mut frame =
            Frame { scene, x, y, left, right, top, bottom, below: bottom, span, furniture: 0, y_label };
        frame.grid();
        if panel.is_none_or(|panel| panel.is_first_in_row) {
            frame.y_ticks(&names);
        }
        frame.below = if frame.x.is_banded() { frame.band_labels() } else { frame.tick_labels() };
        frame.furniture = frame.scene.marks.len();
        frame
    }

    /// Where a pair of values stands. Rows are counted from the top.
    pub(super) fn point(&self, x: f64, y: f64) -> Point {
        let up = if self.y.is_banded() { 1.0 - self.y.at(y) } else { self.y.at(y) };
        (self.left + self.x.at(x) * (self.right - self.left), self.bottom - up * (self.bottom - self.top))
    }

    /// The width of one category's band in pixels, or the height of its row.
    pub(super) fn band(&self) -> f64 {
        match self.y.is_banded() {
            true => (self.bottom - self.top) / self.y.ticks.len().max(1) as f64,
            false => (self.right - self.left) / self.x.ticks.len().max(1) as f64,
        }
    }

    /// Closes the frame.
    pub(super) fn finish(
        mut self,
        legend: Vec<(Swatch, String)>,
        counts: Counts,
        mut how: Vec<String>,
    ) -> Picture {
        self.clip();
        self.baseline();
        if self.x.is_cut || self.y.is_cut {
            how.push("The range of an axis cuts off a part of the data.".into());
        }
        if counts.is_empty() {
            let middle = ((self.left + self.right) / 2.0, (self.top + self.bottom) / 2.0 - 4.0);
            self.scene.text(middle, "no values", Align::Middle, self.scene.sheet.note());
        }
        let Frame { scene, x, y, left, right, top, bottom, below, y_label, .. } = self;
        let (has_bands, has_rows) = (x.is_banded(), y.is_banded());
        Picture {
            scene,
            left,
            right,
            top,
            bottom,
            below,
            x_label: x.label,
            y_label,
            has_bands,
            has_rows,
            legend,
            counts,
            how,
        }
    }

    /// Cuts the data off at the limits of the axes.
    fn clip(&mut self) {
        let edges = [
            self.x.limits.min.map(|_| Keep::RightOf(self.left - OVERHANG)),
            self.x.limits.max.map(|_| Keep::LeftOf(self.right + OVERHANG)),
            self.y.limits.min.map(|_| Keep::Above(self.bottom + OVERHANG)),
            self.y.limits.max.map(|_| Keep::Below(self.top - OVERHANG)),
        ];
        for edge in edges.into_iter().flatten() {
            let data = self.scene.marks.split_off(self.furniture);
            self.scene.marks.extend(data.into_iter().flat_map(|mark| edge.clip(mark)));
        }
    }

    fn grid(&mut self) {
        if !self.y.is_banded() {
            for (value, _) in self.y.ticks.clone() {
                let y = self.point(self.x.from(), value).1;
                self.scene.line(&[(self.left, y), (self.right, y)], 1.0, GRID, &[]);
            }
        }
        if !self.x.is_banded() {
            for (value, _) in self.x.ticks.clone() {
                let x = self.point(value, self.y.from()).0;
                self.scene.line(&[(x, self.top), (x, self.bottom)], 1.0, GRID, &[]);
            }
        }
    }

    /// The two axis lines, drawn last so that nothing covers them.
    fn baseline(&mut self) {
        let corner = (self.left, self.bottom);
        self.scene.line(&[(self.left, self.top), corner, (self.right, self.bottom)], 1.2, BLACK, &[]);
    }

    /// Writes the lines of each tick of y, as far as they have room.
    fn y_ticks(&mut self, names: &[Vec<Label>]) {
        let look = self.scene.sheet.tick();
        let mut last = f64::MAX;
        for ((value, _), lines) in self.y.ticks.clone().into_iter().zip(names) {
            let y = self.point(self.x.from(), value).1;
            self.scene.line(&[(self.left - 4.0, y), (self.left, y)], 1.0, BLACK, &[]);
            if (y - last).abs() < look.size {
                continue;
            }
            last = y;
            for (line, text) in lines.iter().enumerate() {
                let down = (line as f64 - (lines.len() - 1) as f64 / 2.0) * LINE;
                self.scene.label((self.left - 8.0, y + 4.0 + down), text, Align::Right, look);
            }
        }
    }

    /// Writes numbers at the ticks of x and gives their lower edge. If not all have room, every second, third, ... is written.
    /// Of ticks at uneven distances, only those that would touch another one have no number.
    fn tick_labels(&mut self) -> f64 {
        let look = self.scene.sheet.tick();
        let mut labels: Vec<(Range<f64>, String)> = Vec::new();
        for (value, text) in self.x.ticks.clone() {
            let x = self.point(value, self.y.from()).0;
            let wide = text_width(&text, look.size, false);
            self.scene.line(&[(x, self.bottom), (x, self.bottom + 4.0)], 1.0, BLACK, &[]);
            let start = (x - wide / 2.0).min(self.span.end - wide).max(self.span.start);
            labels.push((start..start + wide, text));
        }
        labels.cold_sort_by(|a, b| (a.0.start + a.0.end).total_cmp(&(b.0.start + b.0.end)));
        let have_room = |labels: &[(Range<f64>, String)], every: usize| {
            let written: Vec<_> = labels.iter().step_by(every).collect();
            written.windows(2).all(|pair| pair[0].0.end + LABEL_GAP <= pair[1].0.start)
        };
        // A logarithmic axis keeps its powers of ten.
        let is_power =
            |(_, text): &(Range<f64>, String)| text.matches(|c| matches!(c, '1'..='9' | '·')).eq(["1"]);
        if self.x.is_log()
            && !have_room(&labels, 1)
            && labels.iter().filter(|label| is_power(label)).count() > 1
        {
            labels.retain(is_power);
        }
        let every = (1..=labels.len()).find(|every| have_room(&labels, *every)).unwrap_or(1);
        let regular: Vec<_> = labels.iter().step_by(every).collect();
        let fitting = with_room(&labels);
        let written = if self.x.has_even_ticks() { regular } else { fitting };
        for (place, text) in written {
            self.scene.text(((place.start + place.end) / 2.0, self.bottom + 17.0), text, Align::Middle, look);
        }
        self.bottom + 17.0
    }

    /// Writes the names of categories and gives their lower edge: in as many lines as they need, else upright. Of many
    /// quantities, only some are named.
    fn band_labels(&mut self) -> f64 {
        let look = self.scene.sheet.tick();
        let names: Vec<String> = self.x.ticks.iter().map(|(_, text)| text.clone()).collect();
        let is_number = Quantity::parse_all(names.iter().map(String::as_str)).is_some();
        let widest = names.iter().map(|name| text_width(name, look.size, false)).fold(0.0, f64::max);
        let every = match is_number {
            true => ((widest.min(BAND_LABEL_ROOM) + 8.0) / self.band()).ceil().max(1.0) as usize,
            false => 1,
        };
        let room = self.band() * every as f64 - 6.0;
        let lines: Option<Vec<_>> =
            names.iter().map(|name| whole_lines(name, look.size, room, BAND_LINES_MAX)).collect();
        let Some(lines) = lines else { return self.upright_labels(&names) };
        for (at, label) in lines.iter().enumerate().step_by(every) {
            let x = self.point(at as f64, self.y.from()).0;
            self.scene.line(&[(x, self.bottom), (x, self.bottom + 4.0)], 1.0, BLACK, &[]);
            for (line, text) in label.iter().enumerate() {
                let y = self.bottom + 17.0 + line as f64 * LINE;
                self.scene.label((x, y), text, Align::Middle, look);
            }
        }
        let most = lines.iter().step_by(every).map(Vec::len).max().unwrap_or(1).max(1);
        self.bottom + 17.0 + (most - 1) as f64 * LINE
    }

    fn upright_labels(&mut self, names: &[String]) -> f64 {
        let look = Type { is_upright: true, ..self.scene.sheet.tick() };
        let every = ((look.size + 2.0) / self.band()).ceil().max(1.0) as usize;
        let mut longest: f64 = 0.0;
        for (at, name) in names.iter().enumerate().step_by(every) {
            let x = self.point(at as f64, self.y.from()).0;
            self.scene.line(&[(x, self.bottom), (x, self.bottom + 4.0)], 1.0, BLACK, &[]);
            let name = shorten(name, look.size, UPRIGHT_MAX);
            longest = longest.max(name.width(look.size));
            self.scene.label((x + look.size * 0.36, self.bottom + 7.0), &name, Align::Right, look);
        }
        self.bottom + 7.0 + longest
    }
}

/// The distance of two lines of labels.
pub(super) const LINE: f64 = 14.0;

/// Whether the names of categories can stand below bands of this width.
pub(super) fn fit_in_bands(names: &[&str], sheet: Sheet, band: f64) -> bool {
    names.iter().all(|name| whole_lines(name, sheet.tick().size, band - 6.0, BAND_LINES_MAX).is_some())
}

/// The last of some labels, and from the left all others that touch none.
fn with_room(labels: &[(Range<f64>, String)]) -> Vec<&(Range<f64>, String)> {
    let Some((last, others)) = labels.split_last() else { return Vec::new() };
    let mut written = Vec::new();
    let mut free_from = f64::NEG_INFINITY;
    for label @ (place, _) in others {
        if free_from <= place.start && place.end + LABEL_GAP <= last.0.start {
            free_from = place.end + LABEL_GAP;
            written.push(label);
        }
    }
    written.push(last);
    written
}

/// Draws a title and gives the upper edge of what follows; in a paper, the text around the figure has it.
pub(super) fn heading(scene: &mut Scene, title: &str) -> f64 {
    let sheet = scene.sheet;
    scene.words.title = title.into();
    if sheet.is_paper() {
        return 6.0;
    }
    let mut y = sheet.margin();
    for line in wrap_bold(title, sheet.title().size, sheet.width - 2.0 * sheet.margin(), 2) {
        y += 18.0;
        scene.text((sheet.margin(), y - 4.0), &line.shown, Align::Left, sheet.title());
    }
    (scene.picture.0.start, scene.picture.1.start) = (scene.marks.len(), y);
    y + 14.0
}

/// Draws a legend in as many rows as it needs and gives its lower edge.
pub(super) fn draw_legend(
    scene: &mut Scene,
    title: &str,
    entries: &[(Swatch, String)],
    left: f64,
    top: f64,
) -> f64 {
    if entries.is_empty() {
        return top;
    }
    let (sheet, look) = (scene.sheet, scene.sheet.label());
    let row = if sheet.is_paper() { 16.0 } else { 19.0 };
    let (start, mut y) = (if sheet.is_narrow() { sheet.margin() } else { left }, top + 14.0);
    let mut x = start;
    if !title.is_empty() {
        let title = shorten(&format!("{title}:"), look.size, 200.0);
        scene.label((x, y), &title, Align::Left, Type { ink: GREY, ..look });
        x += title.width(look.size) + 12.0;
    }
    // Rows begin where the first one does, unless that would cost a narrow sheet too much.
    let start = if sheet.is_narrow() { start } else { x };
    let apart = if sheet.is_paper() { 10.0 } else { 20.0 };
    for (swatch, text) in entries {
        let text = shorten(text, look.size, sheet.width - sheet.margin() - start - 34.0);
        let width = 34.0 + text.width(look.size);
        if x + width > sheet.width - sheet.margin() && x > start {
            (x, y) = (start, y + row);
        }
        draw_swatch(scene, *swatch, x, y - 4.0);
        scene.label((x + 34.0, y), &text, Align::Left, look);
        x += width + apart;
    }
    y + 6.0
}

fn draw_swatch(scene: &mut Scene, swatch: Swatch, x: f64, y: f64) {
    let ends = [(x, y), (x + 28.0, y)];
    match swatch {
        Swatch::Line(series) => {
            scene.line(&ends, 2.0, ink(series), dashes(series));
            marker(scene, series, (x + 14.0, y), 3.6);
        }
        Swatch::Dot(series) => marker(scene, series, (x + 20.0, y), 3.6),
        Swatch::Shape(nth, ink) => shape(scene, nth, ink, (x + 20.0, y), 3.6),
        Swatch::Hollow(nth) => hollow_marker(scene, nth, (x + 20.0, y)),
        Swatch::Bare(series) => scene.line(&ends, 2.0, ink(series), dashes(series)),
        Swatch::Reference(ink, nth) => scene.line(&ends, 1.6, ink, reference_dashes(nth)),
        Swatch::Series(series) => area(scene, series, (x + 3.0, y - 6.5), (x + 28.0, y + 6.5)),
        Swatch::Area(ink) => {
            scene.rectangle((x + 6.0, y - 5.5), (x + 28.0, y + 5.5), GREY);
            scene.rectangle((x + 7.0, y - 4.5), (x + 27.0, y + 4.5), super::palette::WHITE);
            scene.rectangle((x + 7.0, y - 4.5), (x + 27.0, y + 4.5), ink);
        }
        Swatch::Ended(ending) => mark(scene, ending, (x + 17.0, y), 4.2),
        Swatch::Moment(ink) => scene.line(&[(x + 16.0, y - 7.0), (x + 16.0, y + 7.0)], 1.4, ink, &[3.0, 2.0]),
    }
}

/// What stands below a chart: its caption, and in small print how to read it.
#[derive(Debug)]
pub(super) struct Notes<'c> {
    pub(super) caption: &'c str,
    pub(super) small: Vec<String>,
}

/// Draws notes from `top` on, and ends the sheet below them; in a paper, the text around the figure has them.
pub(super) fn draw_notes(scene: &mut Scene, notes: &Notes<'_>, top: f64) {
    let (sheet, top) = (scene.sheet, list_cut_texts(scene, top));
    (scene.words.caption, scene.words.notes) = (notes.caption.into(), notes.small.join(" "));
    if sheet.is_paper() {
        scene.height = (top - 3.0).ceil();
        return;
    }
    (scene.picture.0.end, scene.picture.1.end) = (scene.marks.len(), top);
    let mut y = top + 4.0;
    let room = sheet.width - 2.0 * sheet.margin();
    for line in paragraph(notes.caption, sheet.label().size, room, 8) {
        y += 16.0;
        scene.text((sheet.margin(), y), &line, Align::Left, sheet.label());
    }
    y += if notes.caption.is_empty() { 0.0 } else { 5.0 };
    for line in paragraph(&scene.words.notes, sheet.note().size, room, 10) {
        y += 14.0;
        scene.text((sheet.margin(), y), &line, Align::Left, sheet.note());
    }
    scene.height = (y + 12.0).ceil();
}
