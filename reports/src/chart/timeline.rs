//! What every lane, such as a node, was when; faults shaded. One panel per group, of one run each.

use super::Plot;
use super::axis::{Axis, Zero};
use super::font::text_width;
use super::frame::{Swatch, draw_legend, draw_notes, heading};
use super::label::{shorten, shorten_bold};
use super::palette::{BLACK, CALM, FAULT, GREY, GRID, WHITE, ink};
use super::scene::{Align, Ink, Scene, Type};
use super::sheet::Sheet;
use super::strip::Strip;
use crate::quantity::sort_naturally;
use crate::rows::{Fault, Run, Span};
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::{OrderedMap, OrderedSet};

const PANELS_MAX: usize = 4;
/// The maximum number of lanes and spans of all panels together.
const LANES_MAX: usize = 240;
const SPANS_MAX: usize = 20_000;
pub(super) const FAULTS_MAX: usize = 200;
const BAR: f64 = 12.0;
/// The share of a thin lane that its bars fill.
const BAR_SHARE: f64 = 0.8;
/// What a panel needs besides its lanes and faults: its heading and its axis.
const AROUND_PANEL: f64 = 50.0;
/// What a chart over time needs below its panels: the label of the axis and the legend.
pub(super) const BELOW_PANELS: f64 = 80.0;
/// A state is the calm background only if it fills this share of all lanes.
const CALM_SHARE: f64 = 0.4;
/// The room for the names of lanes: this on a wide sheet, unless they need more; at most this share of any.
const NAMES_MAX: f64 = 130.0;
pub(super) const NAMES_SHARE: f64 = 0.3;

/// A run of which something is known over time.
struct Panel<'e> {
    run: &'e Run,
    lanes: Vec<&'e str>,
    spans: Vec<&'e Span>,
    faults: Vec<Fault>,
    /// When the run ended.
    end: f64,
}

/// Draws one panel for each group: the first of its runs that has spans.
pub(super) fn draw(plot: &Plot<'_, '_>) -> Scene {
    let known: OrderedSet<(u32, u64)> =
        plot.data.experiment.spans.iter().map(|span| (span.point, span.seed)).collect();
    let groups = plot.data.by_key(&plot.chart.group, &plot.runs);
    let mut notes = Vec::new();
    let found: Vec<&Run> = groups
        .iter()
        .filter_map(|(_, runs)| runs.iter().copied().find(|run| known.contains(&(run.point, run.seed))))
        .collect();
    if found.len() > PANELS_MAX {
        notes.push(format!("The first {PANELS_MAX} of {} runs are shown.", found.len()));
    }
    let count = found.len().min(PANELS_MAX);
    let panels: Vec<Panel<'_>> =
        found.into_iter().take(count).map(|run| panel(plot, run, count, &mut notes)).collect();
    notes.dedup();
    let end = panels.iter().map(|panel| panel.end).fold(0.0, f64::max);
    let (from, to) = plot.window(end);
    let label = if plot.chart.x_label.is_empty() { "simulated time (s)" } else { &plot.chart.x_label };
    let x = Axis::over([from, to], plot.chart.log_x, Zero::Never, label.into());
    let states = inks_of_states(&panels, to - from);
    let mut scene = Scene::on(plot.sheet);
    let mut y = heading(&mut scene, &plot.title());
    scene.is_empty = panels.is_empty();
    let kinds = panels.iter().flat_map(|panel| &panel.faults).map(|fault| fault.kind.as_str());
    let across =
        Across::new(&x, plot.sheet, panels.iter().flat_map(|panel| panel.lanes.iter().copied()).chain(kinds));
    let lane = lane_height(&panels, across);
    for (at, panel) in panels.iter().enumerate() {
        y = draw_panel(&mut scene, plot, panel, across, lane, &states, y);
        if at + 1 == panels.len() {
            y = across.label(&mut scene, y);
        }
    }
    if panels.is_empty() {
        notes.insert(0, "No run has spans to show.".into());
    }
    let mut legend: Vec<(Swatch, String)> =
        states.iter().map(|(state, ink)| (Swatch::Area(*ink), (*state).to_owned())).collect();
    let faults = || panels.iter().flat_map(|panel| &panel.faults);
    if faults().any(|fault| fault.to_s > fault.from_s) {
        legend.push((Swatch::Area(FAULT), "fault period".into()));
    }
    if faults().any(|fault| fault.to_s == fault.from_s) {
        legend.push((Swatch::Moment(fault_edge()), "instant fault".into()));
    }
    y = draw_legend(&mut scene, "", &legend, plot.sheet.margin(), y + 4.0);
    notes.insert(0, "Each panel is one run.".into());
    draw_notes(&mut scene, &plot.captioned(notes), y + 4.0);
    scene
}

/// How time runs across a sheet, beside the names of lanes.
#[derive(Clone, Copy)]
pub(super) struct Across<'x> {
    pub(super) x: &'x Axis,
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) sheet: Sheet,
}

impl<'x> Across<'x> {
    pub(super) fn new<'n>(x: &'x Axis, sheet: Sheet, names: impl Iterator<Item = &'n str>) -> Across<'x> {
        let size = sheet.tick().size;
        let widest = names.chain(["faults"]).map(|name| text_width(name, size, false)).fold(0.0, f64::max);
        let left = match sheet.is_paper() || sheet.is_narrow() {
            true => (sheet.margin() + widest + 9.0).min(sheet.width * NAMES_SHARE).min(NAMES_MAX),
            false => (sheet.margin() + widest + 9.0).clamp(NAMES_MAX, sheet.width * NAMES_SHARE),
        };
        Across { x, left, right: sheet.width - sheet.margin() - 8.0, sheet }
    }

    pub(super) fn at(self, value: f64) -> f64 {
        self.left + self.x.at(value) * (self.right - self.left)
    }

    /// The room for a name.
    pub(super) fn names(self) -> f64 {
        self.left - 8.0 - self.sheet.margin().min(16.0)
    }

    /// The axis below some lanes, its ticks as far as they have room; gives its lower edge.
    pub(super) fn axis(self, scene: &mut Scene, top: f64, bottom: f64) -> f64 {
        let Across { left, right, sheet, .. } = self;
        scene.line(&[(left, top), (left, bottom), (right, bottom)], 1.2, BLACK, &[]);
        let mut written_to = f64::MIN;
        for (value, text) in &self.x.ticks {
            let (at, half) = (self.at(*value), text_width(text, sheet.tick().size, false) / 2.0);
            scene.line(&[(at, bottom), (at, bottom + 4.0)], 1.0, BLACK, &[]);
            let centre = at.min(sheet.width - sheet.margin().min(4.0) - half);
            if centre - half >= written_to {
                written_to = centre + half + 4.0;
                scene.text((centre, bottom + 17.0), text, Align::Middle, sheet.tick());
            }
        }
        bottom + 30.0
    }

    /// What the axis shows; gives the lower edge.
    pub(super) fn label(self, scene: &mut Scene, top: f64) -> f64 {
        let look = self.sheet.label();
        let label = shorten(&self.x.label, look.size, self.right - self.left);
        scene.label(((self.left + self.right) / 2.0, top + 8.0), &label, Align::Middle, look);
        top + 14.0
    }
}

/// Which run a panel shows: its keys with their values; where that is too long the values alone, the group's first.
pub(super) fn plot_heading(plot: &Plot<'_, '_>, run: &Run) -> String {
    let columns = plot.data.experiment.columns_of(&[crate::Role::Key]);
    let mut keys: Vec<(&str, &str)> =
        columns.zip(&run.keys).map(|(key, value)| (key.name.as_str(), value.as_str())).collect();
    let seed = format!("seed {}", run.seed);
    let named = keys.iter().map(|(key, value)| format!("{key} {value}"));
    let whole = named.chain([seed.clone()]).collect::<Vec<_>>().join(", ");
    if shorten_bold(&whole, plot.sheet.tick().size, heading_room(plot.sheet)).full.is_none() {
        return whole;
    }
    keys.cold_sort_by_key(|(key, _)| *key != plot.chart.group);
    keys.into_iter().map(|(_, value)| value).chain([seed.as_str()]).collect::<Vec<_>>().join(", ")
}

fn heading_room(sheet: Sheet) -> f64 {
    let beside = if sheet.is_narrow() { 0.0 } else { NAMES_MAX - 8.0 };
    sheet.width - 2.0 * sheet.margin() - beside
}

/// One of `count` panels.
fn panel<'e>(plot: &Plot<'_, 'e>, run: &'e Run, count: usize, notes: &mut Vec<String>) -> Panel<'e> {
    let experiment = plot.data.experiment;
    let spans = experiment.spans.iter().filter(|span| (span.point, span.seed) == (run.point, run.seed));
    let mut spans: Vec<&Span> = spans.collect();
    let mut lanes: Vec<&str> = spans.iter().map(|span| span.lane.as_str()).collect();
    let end = spans.iter().map(|span| span.to_s).fold(0.0, f64::max);
    // A span without a state only names a lane that was idle.
    spans.retain(|span| !span.state.is_empty() && plot.is_seen(span.from_s, span.to_s));
    lanes.cold_sort();
    lanes.dedup();
    sort_naturally(&mut lanes);
    let faults = experiment.faults.iter().filter(|fault| (fault.point, fault.seed) == (run.point, run.seed));
    let mut faults = merged(faults.filter(|fault| plot.is_seen(fault.from_s, fault.to_s)));
    let mut limit = |what: &str, count: usize, most: usize| {
        if count > most {
            notes.push(format!("The first {most} of {count} {what} are shown."));
        }
    };
    limit("lanes", lanes.len(), LANES_MAX / count);
    lanes.truncate(LANES_MAX / count);
    let shown: OrderedSet<&str> = lanes.iter().copied().collect();
    spans.retain(|span| shown.contains(span.lane.as_str()));
    limit("spans", spans.len(), SPANS_MAX / count);
    limit("faults", faults.len(), FAULTS_MAX);
    spans.truncate(SPANS_MAX / count);
    faults.truncate(FAULTS_MAX);
    Panel { run, lanes, spans, faults, end }
}

/// Faults of one kind and period as one, with all their targets.
pub(super) fn merged<'e>(faults: impl Iterator<Item = &'e Fault>) -> Vec<Fault> {
    let mut merged: Vec<Fault> = Vec::new();
    for fault in faults {
        let is_same =
            |at: &&mut Fault| (&at.kind, at.from_s, at.to_s) == (&fault.kind, fault.from_s, fault.to_s);
        // Those that strike together stand together.
        match merged.iter_mut().rev().take(100).find(is_same) {
            Some(at) if at.target.split(", ").any(|target| target == fault.target) => {}
            Some(at) => at.target = format!("{}, {}", at.target, fault.target),
            None => merged.push(fault.clone()),
        }
    }
    merged
}

/// A state of much of the time is the calm background for the others, `down` is empty, the others take colours by rank.
fn inks_of_states<'e>(panels: &[Panel<'e>], seconds: f64) -> Vec<(&'e str, Ink)> {
    let mut times: OrderedMap<&str, f64> = OrderedMap::new();
    for span in panels.iter().flat_map(|panel| &panel.spans) {
        *times.entry(&span.state).or_default() += span.to_s - span.from_s;
    }
    let is_down = |state: &str| ["down", "crashed", "off"].contains(&state);
    let mut states: Vec<(&str, f64)> = times.into_iter().collect();
    states.cold_sort_by(|a, b| b.1.total_cmp(&a.1).then(a.0.cmp(b.0)));
    let all = seconds * panels.iter().map(|panel| panel.lanes.len()).sum::<usize>() as f64;
    let calm = states.iter().position(|(state, time)| !is_down(state) && *time >= CALM_SHARE * all);
    let calm = calm.filter(|_| states.len() > 1);
    let mut series = 0..;
    let mut colour = |at: usize, state: &str| {
        if is_down(state) {
            WHITE
        } else if Some(at) == calm {
            CALM
        } else {
            series.next().map_or(CALM, ink)
        }
    };
    states.into_iter().enumerate().map(|(at, (state, _))| (state, colour(at, state))).collect()
}

/// The line of a fault that strikes at a moment, and the bars that name faults.
pub(super) fn fault_edge() -> Ink {
    FAULT.opacity(0.85)
}

/// Where a panel's lanes begin and end, and how time runs across.
pub(super) struct Field<'x> {
    pub(super) across: Across<'x>,
    pub(super) top: f64,
    pub(super) lanes: f64,
}

impl Field<'_> {
    pub(super) fn across(&self, seconds: f64) -> f64 {
        self.across.at(seconds)
    }

    /// The lines at ticks, and what is shaded because of a fault.
    pub(super) fn ground(&self, scene: &mut Scene, faults: &[Fault], bottom: f64) {
        for (value, _) in &self.across.x.ticks {
            let at = self.across(*value);
            scene.line(&[(at, self.top), (at, bottom)], 1.0, GRID, &[]);
        }
        for fault in faults.iter().filter(|fault| fault.to_s > fault.from_s) {
            let (from, to) = (self.across(fault.from_s), self.across(fault.to_s));
            scene.rectangle((from, self.top), (to.max(from + 1.0), bottom), FAULT);
        }
    }

    /// The lines of faults that strike at a moment.
    pub(super) fn moments(&self, scene: &mut Scene, faults: &[Fault], bottom: f64) {
        for fault in faults.iter().filter(|fault| fault.to_s == fault.from_s) {
            let at = self.across(fault.from_s);
            scene.line(&[(at, self.top), (at, bottom)], 1.4, fault_edge(), &[3.0, 2.0]);
        }
    }
}

/// Writes which run is shown, and gives the lower edge.
pub(super) fn draw_heading(
    scene: &mut Scene,
    plot: &Plot<'_, '_>,
    run: &Run,
    across: Across<'_>,
    top: f64,
) -> f64 {
    let left = if plot.sheet.is_narrow() { plot.sheet.margin() } else { across.left };
    let look = Type { is_bold: true, ..plot.sheet.tick() };
    let heading = shorten_bold(&plot_heading(plot, run), look.size, heading_room(plot.sheet));
    scene.label((left, top + 10.0), &heading, Align::Left, look);
    top + 18.0
}

/// Draws one panel from `top` on and gives its lower edge.
fn draw_panel(
    scene: &mut Scene,
    plot: &Plot<'_, '_>,
    panel: &Panel<'_>,
    across: Across<'_>,
    lane: f64,
    states: &[(&str, Ink)],
    top: f64,
) -> f64 {
    let top = draw_heading(scene, plot, panel.run, across, top);
    let strip = Strip::new(&panel.faults, across);
    let field = Field { across, top, lanes: top + 2.0 + strip.height() };
    let bottom = field.lanes + panel.lanes.len() as f64 * lane;
    field.ground(scene, &panel.faults, bottom);
    draw_lanes(scene, panel, &field, lane, states);
    field.moments(scene, &panel.faults, bottom);
    strip.draw(scene, &field);
    across.axis(scene, field.top, bottom)
}

/// The height of a lane: that of a line of text, or less if all panels would not fit on a page.
fn lane_height(panels: &[Panel<'_>], across: Across<'_>) -> f64 {
    let around: f64 =
        panels.iter().map(|panel| AROUND_PANEL + Strip::new(&panel.faults, across).height()).sum();
    let lanes = panels.iter().map(|panel| panel.lanes.len()).sum::<usize>().max(1);
    ((across.sheet.height_max() - BELOW_PANELS - around) / lanes as f64).min(across.sheet.row())
}

fn draw_lanes(scene: &mut Scene, panel: &Panel<'_>, field: &Field<'_>, lane: f64, states: &[(&str, Ink)]) {
    let (across, look) = (field.across, field.across.sheet.tick());
    let middle = |at: usize| field.lanes + (at as f64 + 0.5) * lane;
    let bar = BAR.min(lane * BAR_SHARE);
    // A lane is seen even where nothing happens in it.
    let lines = (0..panel.lanes.len()).map(|at| [(across.left, middle(at)), (across.right, middle(at))]);
    scene.strokes(lines.collect(), (lane / 4.0).min(0.8), GRID);
    for (at, name) in panel.lanes.iter().enumerate().step_by((look.size / lane).ceil().max(1.0) as usize) {
        let name = shorten(name, look.size, across.names());
        scene.label((across.left - 8.0, middle(at) + 4.0), &name, Align::Right, look);
        scene.line(&[(across.left - 4.0, middle(at)), (across.left, middle(at))], 0.8, GREY, &[]);
    }
    for span in &panel.spans {
        let Some(at) = panel.lanes.iter().position(|lane| *lane == span.lane) else { continue };
        let (from, to) = (middle(at) - bar / 2.0, middle(at) + bar / 2.0);
        let ink = states.iter().find(|(state, _)| *state == span.state).map_or(CALM, |(_, ink)| *ink);
        let left = field.across(span.from_s);
        // Even the shortest span must be seen.
        let right = field.across(span.to_s).max(left + 0.8);
        scene.rectangle((left, from), (right, to), ink);
        if ink == WHITE {
            let corners = [(left, from), (right, from), (right, to), (left, to), (left, from)];
            scene.line(&corners, 0.9, GREY, &[2.0, 2.0]);
        }
    }
}
