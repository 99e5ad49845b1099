//! One frame, or a grid of small ones with the same axes; around them the title, the labels of the axes, legend and notes.

use super::censoring::Censoring;
use super::font::text_width;
use super::frame::{LINE, Notes, PanelPlace, Picture, Slot, draw_legend, draw_notes, heading};
use super::label::{Label, shorten, wrap, wrap_bold};
use super::palette::GREY;
use super::scene::{Align, Scene, Type};
use super::sheet::Sheet;
use super::{Counts, Plot, key_in_words, named};
use crate::rows::Run;

/// More panels than this are too small to read.
pub(super) const PANELS_MAX: usize = 12;
/// The space between two panels of a row.
const GAP: f64 = 16.0;
/// The width of a panel that is read with ease, on paper and on a screen, and if names of categories stand below it.
const WIDTH_ON_PAPER: f64 = 95.0;
const WIDTH_ON_SCREEN: f64 = 190.0;
const WIDTH_WITH_BANDS: f64 = 240.0;
/// Panels are as narrow as this only if the chart would otherwise not fit on a page.
const WIDTH_MIN: f64 = 60.0;
/// The length that a bar in a row should be able to have, beside its value.
const BAR_LENGTH: f64 = 70.0;
/// Rows may shrink to this share of their height.
const ROW_SHRINK: f64 = 0.78;
/// The share of a sheet that the name of a key may take beside panels.
const KEY_SHARE: f64 = 0.25;
const HEADING_LINES_MAX: usize = 4;
const HEIGHT_MIN: f64 = 50.0;
/// The height of a panel to its width.
const ASPECT: f64 = 0.8;
/// What a row of panels needs besides its plot areas: headings and ticks.
const AROUND_ROW: f64 = 50.0;
/// What a chart needs below its panels: the label of x and the legend.
const BELOW_PANELS: f64 = 90.0;

/// Draws the runs of a plot into a slot.
type Draw = fn(&Plot<'_, '_>, Slot) -> Picture;

/// The runs of one panel.
struct Panel<'e> {
    name: String,
    runs: Vec<&'e Run>,
}

/// Draws a whole chart.
pub(super) fn draw(mut plot: Plot<'_, '_>, picture: Draw) -> Scene {
    let mut scene = Scene::on(plot.sheet);
    let top = heading(&mut scene, &plot.title());
    let key = key_in_words(plot.panels);
    let levels = plot.data.by_key(plot.panels, &plot.selected).into_iter();
    let mut panels: Vec<Panel<'_>> =
        levels.map(|(level, runs)| Panel { name: named(&key, level), runs }).collect();
    let found = panels.len();
    panels.truncate(PANELS_MAX);
    let pictures = match plot.panels.is_empty() || panels.is_empty() {
        true => vec![picture(&plot, Slot { sheet: plot.sheet, top: top + above(&plot), panel: None })],
        false => grid(&mut scene, &mut plot, &panels, picture, top),
    };
    let mut how = how(&pictures, &panels);
    if found > panels.len() {
        how.push(format!("The first {PANELS_MAX} of {found} panels are shown."));
    }
    let counts =
        pictures.iter().map(|picture| picture.counts.clone()).reduce(Counts::and).unwrap_or_default();
    scene.is_empty = counts.is_empty();
    let legend_title = if plot.further.is_empty() { key_in_words(&plot.chart.group) } else { String::new() };
    finish(scene, pictures, &legend_title, &plot.notes(&counts, how))
}

/// The room for the name of the key above the names of rows, or for the marks of censored values.
fn above(plot: &Plot<'_, '_>) -> f64 {
    if plot.has_rows { LINE } else { Censoring::room_above(plot) }
}

/// Draws each panel twice. The first time shows how far the axes must reach, and how much room their ticks need.
fn grid<'e>(
    scene: &mut Scene,
    plot: &mut Plot<'_, 'e>,
    panels: &[Panel<'e>],
    picture: Draw,
    top: f64,
) -> Vec<Picture> {
    let (sheet, for_marks) = (plot.sheet, Censoring::room_above(plot));
    let mut draw = |panel: &Panel<'e>, slot: Slot| {
        plot.runs.clone_from(&panel.runs);
        picture(plot, slot)
    };
    let trials: Vec<Picture> =
        panels.iter().map(|panel| draw(panel, Slot { sheet, top, panel: None })).collect();
    let Grid { left, columns, width, height_max } = Grid::new(sheet, &trials);
    let look = Type { is_bold: true, ..sheet.tick() };
    let (mut pictures, mut top) = (Vec::new(), top - 6.0);
    for row in panels.chunks(columns) {
        let names: Vec<Vec<Label>> =
            row.iter().map(|panel| heading_lines(&panel.name, look.size, width + 9.0)).collect();
        let lines = names.iter().map(Vec::len).max().unwrap_or(1);
        for (column, (panel, name)) in row.iter().zip(&names).enumerate() {
            let left = left + column as f64 * (width + GAP);
            for (line, text) in (lines - name.len()..).zip(name) {
                scene.label((left, top + 10.0 + line as f64 * LINE), text, Align::Left, look);
            }
            let place = PanelPlace { left, right: left + width, height_max, is_first_in_row: column == 0 };
            pictures.push(draw(
                panel,
                Slot { sheet, top: top + 6.0 + lines as f64 * LINE + for_marks, panel: Some(place) },
            ));
        }
        top = pictures.iter().map(|picture| picture.below).fold(top, f64::max) + 8.0;
    }
    pictures
}

/// The lines of a panel's name. It breaks between a key and its value, or after a comma, if that is enough.
fn heading_lines(name: &str, size: f64, width: f64) -> Vec<Label> {
    let fits = |line: &&str| text_width(line, size, true) <= width;
    let breaks =
        [" = ", ", "].into_iter().filter_map(|sign| Some(name.split_at(name.find(sign)? + sign.len())));
    let mut halves = breaks.map(|(first, second)| [first.trim_end(), second]);
    match halves.find(|lines| lines.iter().all(fits)) {
        _ if fits(&name) => vec![name.into()],
        Some(lines) => lines.map(Label::from).into(),
        None => wrap_bold(name, size, width, HEADING_LINES_MAX),
    }
}

/// The size of panels, and how many stand in a row.
struct Grid {
    left: f64,
    columns: usize,
    width: f64,
    height_max: f64,
}

impl Grid {
    fn new(sheet: Sheet, trials: &[Picture]) -> Grid {
        // The name of the key stands above the names of rows, which may be shorter.
        let keys = trials.iter().filter(|trial| trial.has_rows).flat_map(|trial| &trial.y_label);
        let for_key = |key: &Label| sheet.margin() + key.width(sheet.tick().size) + GAP;
        let for_keys = keys.map(|key| for_key(key).min(sheet.width * KEY_SHARE));
        let left = trials.iter().map(|trial| trial.left).chain(for_keys).fold(0.0, f64::max);
        let (count, first) = (trials.len(), &trials[0]);
        let width = |columns: usize| (sheet.width - sheet.margin() - 8.0 - left + GAP) / columns as f64 - GAP;
        let easy = match (first.has_bands, sheet.is_narrow()) {
            (true, _) => WIDTH_WITH_BANDS,
            (false, true) => WIDTH_ON_PAPER,
            (false, false) => WIDTH_ON_SCREEN,
        };
        let values =
            trials.iter().map(|trial| sheet.width - sheet.margin() - 8.0 - trial.right).fold(0.0, f64::max);
        let easy = if first.has_rows { easy.max(BAR_LENGTH + values) } else { easy };
        let room = |columns: usize| {
            (sheet.height_max() - BELOW_PANELS) / count.div_ceil(columns) as f64 - AROUND_ROW
        };
        let needed = if first.has_rows { (first.bottom - first.top) * ROW_SHRINK } else { HEIGHT_MIN };
        let mut columns = (1..=count).rfind(|columns| width(*columns) >= easy).unwrap_or(1);
        while columns < count && room(columns) < needed && width(columns + 1) >= WIDTH_MIN {
            columns += 1;
        }
        // Four panels stand in two rows of two, not of three and one.
        let columns = count.div_ceil(count.div_ceil(columns));
        let wanted = if first.has_rows { first.bottom - first.top } else { width(columns) * ASPECT };
        Grid { left, columns, width: width(columns), height_max: wanted.min(room(columns)).max(HEIGHT_MIN) }
    }
}

/// What is said of all panels, and then what is said of single ones.
fn how(pictures: &[Picture], panels: &[Panel<'_>]) -> Vec<String> {
    let filled = || pictures.iter().zip(panels).filter(|(picture, _)| !picture.counts.is_empty());
    let is_common = |note: &&String| filled().all(|(picture, _)| picture.how.contains(note));
    let first = filled().take(1).flat_map(|(picture, _)| &picture.how);
    let mut how: Vec<String> = first.filter(is_common).cloned().collect();
    for (picture, panel) in filled() {
        let own = picture.how.iter().filter(|note| !is_common(note));
        how.extend(own.map(|note| format!("Panel {}: {note}", panel.name)));
    }
    how
}

/// Adds pictures to a scene, with all that they share.
pub(super) fn finish(
    mut scene: Scene,
    pictures: Vec<Picture>,
    legend_title: &str,
    notes: &Notes<'_>,
) -> Scene {
    let sheet = scene.sheet;
    let (Some(first), Some(last)) = (pictures.first(), pictures.last()) else { return scene };
    let (left, look) = (first.left, sheet.label());
    for (line, text) in first.y_label.iter().enumerate() {
        if first.has_rows {
            let room =
                if pictures.len() > 1 { left - 8.0 } else { sheet.width - sheet.margin() } - sheet.margin();
            let text = shorten(&text.shown, sheet.tick().size, room);
            scene.label(
                (sheet.margin(), first.top - 6.0),
                &text,
                Align::Left,
                Type { ink: GREY, ..sheet.tick() },
            );
        } else {
            let at = (sheet.margin() + look.size - 2.0 + line as f64 * LINE, (first.top + last.bottom) / 2.0);
            scene.label(at, text, Align::Middle, Type { is_upright: true, ..look });
        }
    }
    let mut below = pictures.iter().map(|picture| picture.below).fold(0.0, f64::max);
    let right = sheet.width - sheet.margin();
    below += if sheet.is_paper() { 2.0 } else { 6.0 };
    for line in wrap(&first.x_label, look.size, right - left, 3) {
        below += LINE;
        scene.label(((left + right - 8.0) / 2.0, below), &line, Align::Middle, look);
    }
    let mut legend = Vec::new();
    for picture in pictures {
        scene.marks.extend(picture.scene.marks);
        for entry in picture.legend {
            if !legend.contains(&entry) {
                legend.push(entry);
            }
        }
    }
    let has_series = legend.iter().any(|(swatch, _)| swatch.is_series());
    let title = if has_series { legend_title } else { "" };
    let left = left.min(sheet.width / 4.0);
    let below = draw_legend(&mut scene, title, &legend, left, below + 8.0);
    draw_notes(&mut scene, notes, below + 4.0);
    scene
}
