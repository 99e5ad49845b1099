//! Panels below each other, with the same axes, and each with the faults of its runs.

use seedbed_sort::ColdSort;

use super::id;
use crate::chart::axis::{Axis, Zero};
use crate::chart::frame::{Frame, PanelPlace, Slot, Swatch, draw_notes, heading};
use crate::chart::label::shorten_bold;
use crate::chart::palette::FAULT;
use crate::chart::range::Range;
use crate::chart::scene::{Align, Point, Scene, Type};
use crate::chart::strip::Strip;
use crate::chart::timeline::{Across, FAULTS_MAX, Field, fault_edge, merged};
use crate::chart::{Counts, Plot, panels, time, with_unit};
use crate::formula::Unit;
use crate::rows::{Fault, Run};
use crate::scale::{Scale, is_named_in, shown_unit, split_unit};

const PANELS_MAX: usize = 6;
/// The height of a single panel, and of all together, as a share of that of other charts.
const HEIGHT_ALONE: f64 = 0.75;
const HEIGHT_TOGETHER: f64 = 2.0;
/// A logarithmic axis cannot begin at zero, so it begins at its end divided by this.
const LOG_TIME_SPAN: f64 = 1_000.0;
/// The room for marks above the highest value.
const ABOVE_FRAME: f64 = 11.0;
const HEADING_HEIGHT: f64 = 18.0;

pub(super) struct Panel<'e> {
    pub(super) heading: String,
    pub(super) runs: Vec<&'e Run>,
}

/// A whole chart, but for its data.
pub(super) struct Stack<'e> {
    pub(super) panels: Vec<Panel<'e>>,
    /// The time of the last data.
    pub(super) end_s: f64,
    pub(super) y: Vertical,
    pub(super) legend: Vec<(Swatch, String)>,
    pub(super) notes: Vec<String>,
}

/// The axis of latencies or rates.
pub(super) struct Vertical {
    axis: Axis,
    /// From the unit of the data to that of the axis.
    factor: f64,
}

/// A frame that takes seconds, and values in the unit of the data.
pub(super) struct Canvas {
    pub(super) frame: Frame,
    time: time::Unit,
    factor: f64,
}

impl Canvas {
    pub(super) fn point(&self, seconds: f64, value: f64) -> Point {
        self.frame.point(self.time.at(seconds), value * self.factor)
    }
}

impl Vertical {
    /// The axis for values of this unit. `name` labels it, unless the chart has a label.
    pub(super) fn new(plot: &Plot<'_, '_>, name: &str, own: &Unit, values: &[f64]) -> Result<Self, String> {
        let chart = plot.chart;
        let name = if chart.y_label.is_empty() { name } else { &chart.y_label };
        let (metric, wanted) = split_unit(&chart.y);
        let mut scale = Scale { from: own.clone(), to: shown_unit(metric, own, wanted.as_ref())? };
        let mut range = Range::new("y", [&chart.y_min, &chart.y_max], chart.log_y, &scale.to)?;
        if wanted.is_none() && !is_named_in(&format!("{} {name}", chart.title), own) {
            scale = Scale::readable(own, range.deciding(values.to_vec()));
            range.convert(&scale);
        }
        let factor = scale.value(1.0);
        let label = with_unit(name, scale.to.name());
        // Zeros lie on the lower edge of a logarithmic axis, so no other value may.
        let needs_room_below = values.contains(&0.0) && chart.log_y && chart.y_min.is_empty();
        let halves = values.iter().map(|value| value / 2.0);
        let below: Vec<f64> = if needs_room_below { halves.collect() } else { Vec::new() };
        let shown = values.iter().copied().chain(below).map(|value| value * factor);
        Ok(Self { axis: range.axis(shown, Zero::Always, label), factor })
    }
}

/// Drops the panels that have no room, and says so.
pub(super) fn limit(panels: &mut Vec<Panel<'_>>) -> Option<String> {
    let found = panels.len();
    panels.truncate(PANELS_MAX);
    (found > PANELS_MAX).then(|| format!("The first {PANELS_MAX} of {found} panels are shown."))
}

pub(super) fn note_on_zeros(plot: &Plot<'_, '_>, values: &[f64]) -> Option<String> {
    (plot.chart.log_y && values.contains(&0.0)).then(|| "Values of zero lie on the lower edge.".into())
}

/// The faults of a run, as far as the chart shows their time.
pub(super) fn faults_of<'e>(plot: &Plot<'_, 'e>, run: &Run) -> Vec<&'e Fault> {
    let is_shown =
        |fault: &&Fault| (fault.point, fault.seed) == id(run) && plot.is_seen(fault.from_s, fault.to_s);
    plot.data.experiment.faults.iter().filter(is_shown).collect()
}

impl<'e> Stack<'e> {
    /// `draw_run` draws the data of one run.
    pub(super) fn draw(mut self, plot: &Plot<'_, 'e>, draw_run: &dyn Fn(&mut Canvas, &'e Run)) -> Scene {
        let sheet = plot.sheet;
        let mut scene = Scene::on(sheet);
        let mut top = heading(&mut scene, &plot.title());
        if self.panels.is_empty() {
            scene.is_empty = true;
            let note = "The results have no requests for this chart.";
            draw_notes(&mut scene, &plot.captioned(vec![note.into()]), top + HEADING_HEIGHT);
            return scene;
        }
        let of_panel = |panel: &Panel<'e>| merged(panel.runs.iter().flat_map(|run| faults_of(plot, run)));
        let mut faults: Vec<Vec<Fault>> = self.panels.iter().map(of_panel).collect();
        let (from, to) =
            plot.window(faults.iter().flatten().map(|fault| fault.to_s).fold(self.end_s, f64::max));
        let time = time::Unit::of(to - from);
        for fault in faults.iter_mut().flatten() {
            (fault.from_s, fault.to_s) = (time.at(fault.from_s), time.at(fault.to_s));
        }
        self.explain(&faults);
        let label = if plot.chart.x_label.is_empty() { "time" } else { &plot.chart.x_label };
        let first = if plot.chart.log_x && from == 0.0 { to / LOG_TIME_SPAN } else { from };
        let x = Axis::over(
            [time.at(first), time.at(to)],
            plot.chart.log_x,
            Zero::Never,
            with_unit(label, time.name),
        );
        let frame_at = |top, panel| Frame::new(Slot { sheet, top, panel }, x.clone(), self.y.axis.clone());
        let Frame { left, right, .. } = frame_at(top, None);
        let across =
            Across { x: &x, left: left.max(Strip::left_edge(faults.iter().flatten(), sheet)), right, sheet };
        let height_max = sheet.plot_height() * HEIGHT_ALONE.min(HEIGHT_TOGETHER / self.panels.len() as f64);
        let place = PanelPlace { left: across.left, right, height_max, is_first_in_row: true };
        let mut pictures = Vec::new();
        for (panel, faults) in self.panels.iter().zip(&faults) {
            let look = Type { is_bold: true, ..sheet.tick() };
            let left = if sheet.is_narrow() { sheet.margin() } else { across.left };
            scene.label(
                (left, top + 10.0),
                &shorten_bold(&panel.heading, look.size, right - left),
                Align::Left,
                look,
            );
            top += HEADING_HEIGHT;
            let named = &faults[..faults.len().min(FAULTS_MAX)];
            let strip = Strip::new(named, across);
            let field = Field { across, top, lanes: top + ABOVE_FRAME + strip.height() };
            let mut canvas =
                Canvas { frame: frame_at(field.lanes, Some(place)), time, factor: self.y.factor };
            field.ground(&mut scene, &periods(faults, across), canvas.frame.bottom);
            field.moments(&mut scene, named, canvas.frame.bottom);
            strip.draw(&mut scene, &field);
            panel.runs.iter().for_each(|run| draw_run(&mut canvas, run));
            let counts = Counts { mark: "panel", runs: vec![panel.runs.len()], values: Vec::new() };
            let picture = canvas.frame.finish(self.legend.clone(), counts, Vec::new());
            top = picture.below + 8.0;
            pictures.push(picture);
        }
        self.notes.append(&mut pictures[0].how);
        panels::finish(scene, pictures, &plot.chart.group, &plot.captioned(self.notes))
    }

    /// Adds the faults of all panels to the legend and the notes.
    fn explain(&mut self, faults: &[Vec<Fault>]) {
        if faults.iter().flatten().any(|fault| fault.to_s > fault.from_s) {
            self.legend.push((Swatch::Area(FAULT), "fault period".into()));
        }
        if faults.iter().flatten().any(|fault| fault.to_s == fault.from_s) {
            self.legend.push((Swatch::Moment(fault_edge()), "instant fault".into()));
        }
        if faults.iter().any(|faults| faults.len() > FAULTS_MAX) {
            self.notes.push(format!("After the first {FAULTS_MAX} faults, only their periods are shown."));
        }
    }
}

/// The times with any fault. Shades on top of each other would hide the data.
fn periods(faults: &[Fault], across: Across<'_>) -> Vec<Fault> {
    let mut periods: Vec<Fault> = faults.iter().filter(|fault| fault.to_s > fault.from_s).cloned().collect();
    periods.cold_sort_by(|one, other| one.from_s.total_cmp(&other.from_s));
    periods.dedup_by(|next, kept| {
        let touches = across.at(next.from_s) < across.at(kept.to_s) + 1.0;
        if touches {
            kept.to_s = kept.to_s.max(next.to_s);
        }
        touches
    });
    periods
}
