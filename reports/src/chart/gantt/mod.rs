//! What ran on every node and each of its lanes, such as cores, when: one run, coloured by the group of each
//! bar.
//!
//! If all jobs are of one user, each kind of job has its colour: `mProject_1` and `mProject_2` are of one kind. Rows shrink until
//! the PDF is at most 200 mm high.

mod bars;
mod ending;
mod rows;

pub(super) use ending::mark;

use super::Plot;
use super::axis::{Axis, Zero};
use super::frame::{Swatch, draw_legend, draw_notes, heading};
use super::label::shorten;
use super::palette::{FAULT, INKS, bar_inks};
use super::scene::{Align, Ink, Point, Scene, Type};
use super::strip::Strip;
use super::time::Unit;
use super::timeline::{Across, FAULTS_MAX, Field, draw_heading, fault_edge, merged};
use super::with_unit;
use crate::natural_order;
use crate::quantity::sort_naturally;
use crate::rows::{Bar, Ending, Fault, Run};
use bars::Piece;
use rows::Rows;
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::{OrderedMap, OrderedSet};

/// More bars than this make a page too heavy to open.
const DRAWN_MAX: usize = 12_000;
/// If nothing runs for more than this share of the time at first, the chart begins with the first bar.
const IDLE_START_MAX: f64 = 0.5;
/// The shade of a row whose node is down.
const DOWN: Ink = Ink(0x77, 0x77, 0x77, 0.38);
/// What does not get a colour of its own.
const OTHERS: Ink = Ink(0x8c, 0xb0, 0xa4, 1.0);

/// Draws the first of the selected runs of which bars are known.
pub(super) fn draw(plot: &Plot<'_, '_>) -> Scene {
    let mut scene = Scene::on(plot.sheet);
    let y = heading(&mut scene, &plot.title());
    let experiment = plot.data.experiment;
    let bars = experiment.bars.iter().map(|bar| (bar.point, bar.seed));
    let known: OrderedSet<_> =
        experiment.bar_nodes.iter().map(|node| (node.point, node.seed)).chain(bars).collect();
    let run = plot.runs.iter().copied().find(|run| known.contains(&(run.point, run.seed)));
    scene.is_empty = run.is_none();
    let (y, notes) = match run {
        Some(run) => Gantt::new(plot, run).draw(plot, &mut scene, y),
        None => (y, vec!["No run has bars to show.".into()]),
    };
    draw_notes(&mut scene, &plot.captioned(notes), y + 4.0);
    scene
}

/// One run, laid out.
struct Gantt<'e> {
    run: &'e Run,
    rows: Rows<'e>,
    pieces: Vec<Piece<'e>>,
    /// Where a node was down, by row.
    down: Vec<(usize, f64, f64)>,
    /// What else went wrong, in the unit of the axis.
    faults: Vec<Fault>,
    groups: Groups<'e>,
    x: Axis,
    unit: Unit,
    notes: Vec<String>,
}

impl<'e> Gantt<'e> {
    fn new(plot: &Plot<'_, 'e>, run: &'e Run) -> Gantt<'e> {
        let experiment = plot.data.experiment;
        let id = (run.point, run.seed);
        let kept: Vec<&Bar> = experiment.bars.iter().filter(|bar| (bar.point, bar.seed) == id).collect();
        let nodes = experiment.bar_nodes.iter().filter(|node| (node.point, node.seed) == id);
        let rows = Rows::new(plot.sheet, nodes, &kept);
        let mut shown: Vec<(usize, &Bar)> =
            kept.iter().filter_map(|bar| Some((rows.find(&bar.node)?, *bar))).collect();
        let last = shown.iter().map(|(_, bar)| bar.to_s).fold(0.0, f64::max);
        let known = shown.len();
        shown.retain(|(_, bar)| plot.is_seen(bar.from_s, bar.to_s));
        let outside = known - shown.len();
        // Those that ended first, as a run that is cut off would have them.
        shown.cold_sort_by(|a, b| a.1.to_s.total_cmp(&b.1.to_s));
        shown.truncate(DRAWN_MAX);
        let is_cut = ((shown.len() + outside) as u64) < rows.bars_shown;
        let faults = experiment.faults.iter().filter(|fault| (fault.point, fault.seed) == id);
        let (down, other): (Vec<&Fault>, Vec<&Fault>) = faults.partition(|fault| is_down(fault));
        let down =
            down.iter().filter_map(|fault| Some((rows.find(&fault.target)?, fault.from_s, fault.to_s)));
        let mut down: Vec<(usize, f64, f64)> = down.collect();
        let mut faults = merged(other.into_iter());
        let ends = shown.iter().map(|(_, bar)| bar.to_s);
        let lasting = down.iter().map(|(.., to)| *to).chain(faults.iter().map(|fault| fault.to_s));
        let end = match is_cut {
            true => ends.fold(0.0, f64::max),
            false => lasting.fold(last, f64::max),
        };
        let (mut start, end) = plot.window(end);
        let first = shown.iter().map(|(_, bar)| bar.from_s).fold(end, f64::min);
        if plot.chart.from_s.is_none() && first > end * IDLE_START_MAX && first < end {
            start = first;
        }
        let unit = Unit::of(end - start);
        down.retain(|(_, from, to)| plot.is_seen(*from, *to) && *to >= start);
        down.iter_mut().for_each(|(_, from, to)| (*from, *to) = (unit.at(*from), unit.at(*to)));
        faults.retain(|fault| {
            fault.from_s <= end && fault.to_s >= start && plot.is_seen(fault.from_s, fault.to_s)
        });
        let mut notes = rows.notes(shown.len(), outside, is_cut.then(|| unit.written(end)));
        if faults.len() > FAULTS_MAX {
            notes.push(format!("The first {FAULTS_MAX} of {} faults are shown.", faults.len()));
            faults.truncate(FAULTS_MAX);
        }
        faults
            .iter_mut()
            .for_each(|fault| (fault.from_s, fault.to_s) = (unit.at(fault.from_s), unit.at(fault.to_s)));
        let own = &plot.chart.x_label;
        let label = with_unit(if own.is_empty() { "simulated time" } else { own }, unit.name);
        let x = Axis::over([unit.at(start), unit.at(end)], false, Zero::Never, label);
        let groups = Groups::new(shown.iter().map(|(_, bar)| *bar));
        let pieces = bars::joined(shown);
        Gantt { run, rows, pieces, down, faults, groups, x, unit, notes }
    }

    /// Draws it from `top` on; gives its lower edge, and what is to be said below.
    fn draw(self, plot: &Plot<'_, '_>, scene: &mut Scene, top: f64) -> (f64, Vec<String>) {
        let kinds = self.faults.iter().map(|fault| fault.kind.as_str());
        let across = Across::new(&self.x, plot.sheet, self.rows.names().chain(kinds));
        let top = draw_heading(scene, plot, self.run, across, top);
        let strip = Strip::new(&self.faults, across);
        let field = Field { across, top, lanes: top + 2.0 + strip.height() };
        let bottom = field.lanes + self.rows.height;
        self.rows.draw(scene, across, field.lanes);
        field.ground(scene, &self.faults, bottom);
        for (row, from, to) in &self.down {
            let (upper, lower) = self.rows.edges(*row, field.lanes);
            let (from, to) = (field.across(*from), field.across(*to));
            scene.rectangle((from, upper), (to.max(from + 0.8), lower), DOWN);
        }
        bars::draw(scene, &self, &field);
        field.moments(scene, &self.faults, bottom);
        strip.draw(scene, &field);
        let y = across.axis(scene, field.top, bottom);
        let y = across.label(scene, y);
        let y = draw_legend(scene, "", &self.groups.legend(), plot.sheet.margin(), y);
        (draw_legend(scene, "", &self.signs(), plot.sheet.margin(), y), self.notes)
    }

    /// What the marks at the ends of bars mean, and the shades.
    fn signs(&self) -> Vec<(Swatch, String)> {
        let meaning = |(ending, text): (Ending, &str)| {
            let is_shown = self.pieces.iter().any(|piece| piece.bar.end == ending);
            is_shown.then(|| (Swatch::Ended(ending), text.to_owned()))
        };
        let endings = [
            (Ending::Failed, "failed"),
            (Ending::Lost, "lost with its node or lease"),
            (Ending::Stopped, "stopped"),
            (Ending::Running, "still running"),
        ];
        let mut signs: Vec<_> = endings.into_iter().filter_map(meaning).collect();
        if !self.down.is_empty() {
            signs.push((Swatch::Area(DOWN), "node down or paused".into()));
        }
        if self.faults.iter().any(|fault| fault.to_s > fault.from_s) {
            signs.push((Swatch::Area(FAULT), "fault period".into()));
        }
        if self.faults.iter().any(|fault| fault.to_s == fault.from_s) {
            signs.push((Swatch::Moment(fault_edge()), "instant fault".into()));
        }
        signs
    }
}

/// Whether a fault is that a node does nothing for a while.
fn is_down(fault: &Fault) -> bool {
    ["crash", "pause"].contains(&fault.kind.as_str())
}

/// What is drawn in which colour: what takes longest has its own.
struct Groups<'e> {
    named: Vec<(&'e str, Ink)>,
    others: usize,
    /// Bars of a single group are told apart by their kind.
    by_kind: bool,
}

impl<'e> Groups<'e> {
    fn new(bars: impl Iterator<Item = &'e Bar> + Clone) -> Groups<'e> {
        let groups: OrderedSet<&str> = bars.clone().map(|bar| bar.group.as_str()).collect();
        let kinds: OrderedSet<&str> = bars.clone().map(|bar| kind(&bar.label)).collect();
        let by_kind = groups.len() == 1 && (2..=KINDS_MAX).contains(&kinds.len()) && !kinds.contains("");
        let mut times: OrderedMap<&str, f64> = OrderedMap::new();
        bars.for_each(|bar| *times.entry(called(bar, by_kind)).or_default() += bar.to_s - bar.from_s);
        let mut ranked: Vec<(&str, f64)> = times.into_iter().collect();
        ranked.cold_sort_by(|a, b| b.1.total_cmp(&a.1).then(natural_order(a.0, b.0)));
        let others = ranked.len().saturating_sub(INKS.len() - 1);
        let mut named: Vec<&str> = ranked.iter().take(INKS.len() - 1).map(|(group, _)| *group).collect();
        sort_naturally(&mut named);
        Groups { named: named.into_iter().zip(bar_inks()).collect(), others, by_kind }
    }

    fn ink(&self, bar: &Bar) -> Ink {
        let called = called(bar, self.by_kind);
        self.named.iter().find(|(name, _)| *name == called).map_or(OTHERS, |(_, ink)| *ink)
    }

    fn legend(&self) -> Vec<(Swatch, String)> {
        if let [("", _)] = self.named[..] {
            return Vec::new();
        }
        let name = |group: &str| if group.is_empty() { "(none)".to_owned() } else { group.to_owned() };
        let mut legend: Vec<_> =
            self.named.iter().map(|(group, ink)| (Swatch::Area(*ink), name(group))).collect();
        match self.others {
            0 => {}
            count => legend.push((Swatch::Area(OTHERS), format!("others ({count})"))),
        }
        legend
    }
}

/// More kinds than this are names, not kinds.
const KINDS_MAX: usize = 30;

/// What gives a bar its colour.
fn called(bar: &Bar, by_kind: bool) -> &str {
    if by_kind { kind(&bar.label) } else { &bar.group }
}

/// What a label says before its number: `mProject` of `mProject_ID0000012`.
fn kind(label: &str) -> &str {
    let stem = label.split(|c: char| c.is_ascii_digit()).next().unwrap_or_default();
    let stem = stem.strip_suffix("ID").unwrap_or(stem);
    stem.trim_end_matches(|c: char| !c.is_alphabetic())
}

#[cfg(test)]
mod tests;
