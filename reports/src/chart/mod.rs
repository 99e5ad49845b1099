//! Charts: from a row of `charts.csv` to a drawing, and the drawing to SVG, PNG and PDF.

mod axis;
mod bands;
mod distribution;
mod font;
mod frame;
mod gantt;
mod line;
mod measure;
mod palette;
mod pdf;
mod png;
mod reference;
mod scene;
mod sheet;
mod svg;
mod terms;
mod texture;
mod time;
mod timeline;

pub(crate) use axis::grouped;
pub(crate) use scene::Words;

use crate::data::Data;
use crate::markup::Markup;
use crate::quantity::Quantity;
use crate::rows::{Chart, ChartKind, Run};
use crate::stats::{Pool, quantile};
use crate::{Error, Result, censored};
use axis::Axis;
use frame::Notes;
use measure::{Bounds, Measure};
use palette::SERIES_MAX;
use reference::Reference;
use scene::Scene;
use sheet::{COLUMN_MM, Sheet};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use terms::Terms;

/// A chart in all formats.
#[derive(Clone, Debug)]
pub struct Drawing {
    /// An SVG element, which is a file of its own, too.
    pub svg: String,
    /// A PNG of twice its size.
    pub png: Vec<u8>,
    /// A figure for a paper: without title and notes, as wide as a column, with letters of 8 points.
    pub pdf: Vec<u8>,
}

impl Drawing {
    /// Writes `NAME.svg`, `NAME.png` and `NAME.pdf` into a folder, and gives their paths.
    pub(crate) fn write(&self, dir: &Path, name: &str) -> Result<Vec<PathBuf>> {
        let files = [("svg", self.svg.as_bytes()), ("png", &self.png), ("pdf", &self.pdf)];
        let write = |(ending, bytes): (&str, &[u8])| {
            let path = dir.join(format!("{name}.{ending}"));
            std::fs::write(&path, bytes).map_err(Error::io(&path))?;
            Ok(path)
        };
        files.into_iter().map(write).collect()
    }
}

/// A chart as a page shows it: with its title and notes as text of the page.
#[derive(Clone, Debug)]
pub(crate) struct Figure {
    pub(crate) name: String,
    pub(crate) words: Words,
    pub(crate) wide: Markup,
    /// The same for narrow screens, unless it needs its width.
    pub(crate) narrow: Option<Markup>,
}

/// A chart of more marks than this is in a page only once.
const MARKS_TWICE_MAX: usize = 5_000;

/// Draws row `index` of `charts.csv`, as files and for a page.
pub(crate) fn draw(index: usize, chart: &Chart, data: &Data<'_>) -> Result<(Drawing, Figure)> {
    let scene = compose(index, chart, data, Sheet::FILE)?;
    let name = &chart.name;
    let narrow = match scene.marks.len() {
        ..=MARKS_TWICE_MAX => {
            let scene = compose(index, chart, data, Sheet::TELEPHONE)?;
            Some(scene.inner_svg(&format!("{name}-narrow")))
        }
        _ => None,
    };
    let paper = compose(index, chart, data, Sheet::paper(chart.width_mm.unwrap_or(COLUMN_MM)))?;
    let drawing =
        Drawing { svg: scene.svg(name).into_string(), png: scene.png(name)?, pdf: paper.pdf(name)? };
    let wide = scene.inner_svg(name);
    Ok((drawing, Figure { name: name.clone(), words: scene.words, wide, narrow }))
}

fn compose(index: usize, chart: &Chart, data: &Data<'_>, sheet: Sheet) -> Result<Scene> {
    let plot =
        Plot::new(chart, data, sheet).map_err(|problem| Error::record("charts.csv", index, problem))?;
    Ok(match chart.kind {
        ChartKind::Line if chart.x == TIME => line::over_time(&plot),
        ChartKind::Line => line::over_key(&plot),
        ChartKind::Box => bands::boxes(&plot),
        ChartKind::Bars => bands::bars(&plot),
        ChartKind::Cdf => distribution::cdf(&plot),
        ChartKind::Histogram => distribution::histogram(&plot),
        ChartKind::Timeline => timeline::draw(&plot),
        ChartKind::Gantt => gantt::draw(&plot),
    })
}

/// The x of a chart over simulated time.
const TIME: &str = "t_s";

/// A chart's row, found sound, with the runs that it selects.
struct Plot<'d, 'e> {
    chart: &'d Chart,
    data: &'d Data<'e>,
    runs: Vec<&'e Run>,
    terms: Terms<'d, 'e>,
    measure: Measure<'e>,
    references: Vec<Reference<'e>>,
    sheet: Sheet,
}

/// The widths of a figure in a paper that make sense.
const WIDTHS_MM: std::ops::RangeInclusive<u32> = 40..=400;

/// One series: its runs, its label, and the number that gives it its colour, the same in every chart.
struct Group<'e> {
    series: usize,
    label: &'e str,
    runs: Vec<&'e Run>,
}

impl<'d, 'e> Plot<'d, 'e> {
    fn new(chart: &'d Chart, data: &'d Data<'e>, sheet: Sheet) -> std::result::Result<Plot<'d, 'e>, String> {
        if !chart.is_named_well() {
            return Err(format!("name: expected letters, digits, `-` and `_`, found `{}`", chart.name));
        }
        let is_over_time = chart.kind == ChartKind::Line && chart.x == TIME;
        let needs_key =
            matches!(chart.kind, ChartKind::Line | ChartKind::Box | ChartKind::Bars) && !is_over_time;
        for (field, key) in [("x", &chart.x), ("group", &chart.group)] {
            let must = field == "group" || needs_key;
            if must && !key.is_empty() && !data.has_key(key) {
                return Err(format!("{field}: expected a swept key, found `{key}`"));
            }
        }
        if let Some(width) = chart.width_mm.filter(|width| !WIDTHS_MM.contains(width)) {
            return Err(format!("width_mm: expected 40 to 400, found {width}"));
        }
        let (from, to) = (chart.from_s.unwrap_or(0.0), chart.to_s.unwrap_or(f64::INFINITY));
        if from < 0.0 || from >= to {
            return Err(format!("from_s: expected a time before `to_s`, found {from}"));
        }
        let is_series = is_over_time && data.experiment.series.iter().any(|row| row.name == chart.y);
        let terms = Terms::new(data);
        let measure = match chart.kind {
            ChartKind::Timeline | ChartKind::Gantt => Measure::named(""),
            _ if is_series && data.column(&chart.y).is_none() => Measure::named(&chart.y),
            _ => Measure::new(&chart.y, is_over_time, chart.statistic, data, &terms)
                .map_err(|problem| format!("y: {problem}"))?,
        };
        let references = Reference::all(chart, &measure.unit, data, &terms)?;
        Ok(Plot { chart, data, runs: data.select(&chart.filter)?, terms, measure, references, sheet })
    }

    /// The simulated seconds that a chart over time shows, of a run that ends then.
    fn window(&self, end: f64) -> (f64, f64) {
        let to = self.chart.to_s.map_or(end, |to| to.min(end));
        let from = self.chart.from_s.unwrap_or(0.0);
        (from.min(to), to)
    }

    /// Whether a period lies in what a chart over time shows.
    fn is_seen(&self, from_s: f64, to_s: f64) -> bool {
        let (from, to) = (self.chart.from_s.unwrap_or(0.0), self.chart.to_s.unwrap_or(f64::INFINITY));
        if from_s == to_s { (from..=to).contains(&from_s) } else { to_s > from && from_s < to }
    }

    fn title(&self) -> &'d str {
        if self.chart.title.is_empty() { &self.chart.name } else { &self.chart.title }
    }

    /// The series, in the reader's order; only those that can be told apart.
    fn groups(&self) -> Vec<Group<'e>> {
        let key = &self.chart.group;
        let groups = self.data.by_key(key, &self.runs).into_iter().take(SERIES_MAX);
        groups.map(|(label, runs)| Group { series: self.data.place(key, label), label, runs }).collect()
    }

    /// The categories of x: the values of the x key, or of the group if there is no x.
    fn levels(&self) -> Vec<&'e str> {
        let key = if self.chart.x.is_empty() { &self.chart.group } else { &self.chart.x };
        self.data.by_key(key, &self.runs).into_iter().map(|(level, _)| level).collect()
    }

    fn pool(&self, runs: &[&'e Run]) -> Pool {
        self.measure.pool(self.data, &self.terms, runs)
    }

    fn bounds(&self) -> Bounds {
        self.measure.bounds(self.data, &self.terms)
    }

    /// The label of the metric's axis: its own or the metric's name, and the unit.
    fn metric_label(&self, own: &str) -> String {
        let name = if own.is_empty() { self.measure.name() } else { spoken(own, self.measure.unit.name()) };
        match self.measure.unit.name() {
            "" => name,
            unit => format!("{name} ({unit})"),
        }
    }

    /// The x key's axis label and, where all values are quantities, their values in its unit.
    fn key_axis(&self, levels: &[&str]) -> (String, Option<Vec<f64>>) {
        let key = if self.chart.x.is_empty() { &self.chart.group } else { &self.chart.x };
        let own = if self.chart.x_label.is_empty() { key } else { &self.chart.x_label };
        match Quantity::parse_all(levels.iter().copied()) {
            Some((values, unit)) => (with_unit(own, unit), Some(values)),
            None => (with_unit(own, self.data.column(key).map_or("", |column| &column.unit)), None),
        }
    }

    fn banded(&self, levels: &[&str]) -> Axis {
        let own = if self.chart.x_label.is_empty() { self.levels_key() } else { &self.chart.x_label };
        Axis::bands(levels.iter().map(|level| (*level).to_owned()), own.replace('_', " "))
    }

    fn levels_key(&self) -> &'d str {
        if self.chart.x.is_empty() { &self.chart.group } else { &self.chart.x }
    }

    /// What stands below every chart: what to look at, how many values there are from how many runs, how they
    /// are drawn, what was thrown together and what was left out.
    fn notes(&self, unit: &str, pools: &[&Pool], how: Vec<String>) -> Notes<'d> {
        let filled: Vec<_> = pools.iter().filter(|pool| pool.runs() > 0).collect();
        let metrics = self.measure.metrics().into_iter();
        let censored = censored::note(metrics.map(|metric| self.data.censored(metric, &self.runs)));
        if filled.is_empty() {
            return self
                .captioned(["No run has a value to show.".into()].into_iter().chain(censored).collect());
        }
        let runs = span(filled.iter().map(|pool| pool.runs()), "run");
        let mut notes = vec![match filled.iter().any(|pool| !pool.is_one_per_run()) {
            false => format!("n = {runs} per {unit}."),
            true => {
                let values = span(filled.iter().map(|pool| pool.len()), "value");
                format!("n = {values} from {runs} per {unit}.")
            }
        }];
        if censored.is_some() && self.chart.kind == ChartKind::Histogram {
            notes.push("The bins leave out censored values.".into());
        }
        notes.extend(censored);
        notes.extend(how);
        let shown: BTreeSet<&str> = [self.chart.x.as_str(), &self.chart.group].into();
        let keys = self.data.experiment.columns_of(&[crate::Role::Key]).map(|column| column.name.as_str());
        let together: Vec<_> =
            keys.filter(|key| !shown.contains(key) && self.data.by_key(key, &self.runs).len() > 1).collect();
        if !together.is_empty() {
            notes.push(format!("The runs of all values of {} are pooled.", together.join(" and ")));
        }
        let all = self.data.by_key(&self.chart.group, &self.runs).len();
        if all > SERIES_MAX {
            notes.push(format!("The first {SERIES_MAX} of {all} series are shown."));
        }
        self.captioned(notes)
    }

    fn captioned(&self, small: Vec<String>) -> Notes<'d> {
        Notes { caption: &self.chart.caption, small }
    }
}

/// Says how many values a logarithmic axis has no place for.
fn hidden(count: usize, what: &str) -> Option<String> {
    match count {
        0 => None,
        1 => Some(format!("The logarithmic axis does not show 1 {what} of zero or below.")),
        _ => Some(format!("The logarithmic axis does not show {count} {what}s of zero or below.")),
    }
}

/// The least value of a pool that an axis must show: a logarithmic one would waste its length on a straggler.
fn least_shown(pool: &Pool, is_log: bool) -> Option<f64> {
    let values = pool.ascending();
    match is_log {
        false => values.first().copied(),
        true => quantile(&values[values.partition_point(|value| *value <= 0.0)..], 0.005),
    }
}

/// `leaderless (ms)` for a column `leaderless_ms` in ms, and `leaderless, p95 of a run (ms)` for a figure of
/// its values.
pub(crate) fn with_unit(name: &str, unit: &str) -> String {
    let stem = spoken(name, unit);
    if unit.is_empty() { stem } else { format!("{stem} ({unit})") }
}

/// The same without the unit.
fn spoken(name: &str, unit: &str) -> String {
    let (metric, figure) = match name.rsplit_once('.') {
        Some((metric, figure @ ("n" | "mean" | "p50" | "p95" | "p99" | "max"))) => (metric, figure),
        _ => (name, ""),
    };
    // How many values there are has no unit, but they have.
    let counted = metric.rsplit_once('_').map(|(_, unit)| unit).filter(|_| figure == "n");
    let unit = counted.filter(|unit| Quantity::parse(&format!("1{unit}")).is_some()).unwrap_or(unit);
    let metric = metric.replace('_', " ");
    let stem = metric.strip_suffix(unit).and_then(|stem| stem.strip_suffix(' '));
    let stem = stem.filter(|_| !unit.is_empty()).unwrap_or(&metric);
    let figure = match figure {
        "" => return stem.into(),
        "n" => "number",
        "p50" => "median",
        other => other,
    };
    format!("{stem}, {figure} of a run")
}

/// `1 run`, `30 runs`, or `28–30 runs` where it differs.
fn span(counts: impl Iterator<Item = usize> + Clone, what: &str) -> String {
    let (least, most) = (counts.clone().min().unwrap_or(0), counts.max().unwrap_or(0));
    let text = |count: usize| grouped(&count.to_string());
    let plural = if most == 1 { "" } else { "s" };
    if least == most {
        format!("{} {what}{plural}", text(least))
    } else {
        format!("{}–{} {what}{plural}", text(least), text(most))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_columns_are_spoken() {
        assert_eq!(with_unit("unavailable_ms", "ms"), "unavailable (ms)");
        assert_eq!(with_unit("unavailable_ms.p95", "ms"), "unavailable, p95 of a run (ms)");
        assert_eq!(with_unit("unavailable_ms.n", ""), "unavailable, number of a run");
        assert_eq!(with_unit("network.loss", ""), "network.loss");
        assert_eq!(with_unit("time without a leader", "ms"), "time without a leader (ms)");
        assert_eq!(spoken("first_leader_ms", "ms"), "first leader");
    }

    #[test]
    fn numbers_agree_with_their_nouns() {
        assert_eq!(span([1, 1].into_iter(), "run"), "1 run");
        assert_eq!(span([0, 1].into_iter(), "value"), "0–1 value");
        assert_eq!(span([12_000, 3].into_iter(), "value"), "3–12\u{2009}000 values");
    }

    #[test]
    fn a_straggler_does_not_stretch_a_logarithmic_axis() {
        let values: Vec<f64> = std::iter::once(1e-9).chain((1..1000).map(f64::from)).collect();
        let pool = Pool::new([values.as_slice()]);
        assert!(least_shown(&pool, true).is_some_and(|least| least > 1.0));
        assert_eq!(least_shown(&pool, false), Some(1e-9));
        let pool = Pool::new([&[0.0, 0.0, 0.0, 5.0][..]]);
        assert_eq!(least_shown(&pool, true), Some(5.0), "zeros are not on it");
    }
}
