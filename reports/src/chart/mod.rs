//! Charts: from a row of `charts.csv` to a drawing, and the drawing to SVG, PNG and PDF.

mod axis;
mod bands;
mod censoring;
mod clip;
mod distribution;
mod finding;
mod font;
mod frame;
mod gantt;
mod graph;
mod label;
mod line;
mod measure;
mod metrics;
mod palette;
mod panels;
mod pdf;
mod png;
mod range;
mod reference;
pub(crate) mod requests;
mod scatter;
mod scene;
mod sheet;
mod strip;
mod svg;
mod texture;
mod time;
mod timeline;
mod title;
mod units;

pub(crate) use axis::{grouped, round_step};
pub(crate) use finding::{Finding, finding};
pub(crate) use font::can_draw;
pub(crate) use graph::{Graph, degrees};
pub(crate) use measure::Measure;
pub(crate) use metrics::of_single_metrics;
pub(crate) use metrics::split_metrics;
pub use metrics::{METRIC_SEPARATOR, share_axis};
pub(crate) use scene::Words;
pub(crate) use title::{key_in_words, title_of};

use crate::data::Data;
use crate::formula::Unit;
use crate::markup::Markup;
use crate::quantity::Quantity;
use crate::rows::{Chart, ChartKind, Run, Statistic};
use crate::scale::{Scale, split_unit};
use crate::stats::{Pool, quantile};
use crate::terms::Terms;
use crate::{Error, Result, censored, charted};
use axis::Axis;
use frame::Notes;
use measure::Bounds;
use palette::SERIES_MAX;
use range::Range;
use reference::Reference;
use scene::Scene;
use sheet::{COLUMN_MM, Sheet};
use std::cell::Cell;
use std::path::{Path, PathBuf};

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
    /// Whether no run had anything to show.
    pub(crate) is_empty: bool,
    /// Whether its PNG and its PDF show all letters rightly.
    pub(crate) has_drawable_texts: bool,
}

/// What is said of the charts whose PNG or PDF shows a text wrongly. `None` if there is none.
pub(crate) fn warning<'n>(charts: impl Iterator<Item = &'n str>) -> Option<String> {
    let names: Vec<String> = charts.map(|name| format!("`{name}`")).collect();
    (!names.is_empty()).then(|| {
        format!(
            "PNG and PDF cannot draw some texts of {}: their font lacks letters, or the script runs from right to left. Use the \
             SVG, or other labels",
            crate::ranking::listed(&names, "and")
        )
    })
}

/// A chart of more marks than this is in a page only once.
const MARKS_TWICE_MAX: usize = 5_000;

/// Draws row `index` of `charts.csv`, as files and for a page.
pub(crate) fn draw(index: usize, chart: &Chart, data: &Data<'_>) -> Result<(Drawing, Figure)> {
    draw_on_sheets(&chart.name, chart.width_mm.unwrap_or(COLUMN_MM), &|sheet| {
        compose(index, chart, data, sheet)
    })
}

/// Draws the same on a screen, on a telephone and on paper.
fn draw_on_sheets(
    name: &str,
    width_mm: u32,
    compose: &dyn Fn(Sheet) -> Result<Scene>,
) -> Result<(Drawing, Figure)> {
    let scene = compose(Sheet::FILE)?;
    let narrow = match scene.marks.len() {
        ..=MARKS_TWICE_MAX => Some(compose(Sheet::TELEPHONE)?.inner_svg(&format!("{name}-narrow"))),
        _ => None,
    };
    let paper = compose(Sheet::paper(width_mm))?;
    let drawing =
        Drawing { svg: scene.svg(name).into_string(), png: scene.png(name)?, pdf: paper.pdf(name)? };
    let wide = scene.inner_svg(name);
    let has_drawable_texts = scene.has_drawable_texts() && paper.has_drawable_texts();
    let Scene { words, is_empty, .. } = scene;
    Ok((drawing, Figure { name: name.into(), words, wide, narrow, is_empty, has_drawable_texts }))
}

fn compose(index: usize, chart: &Chart, data: &Data<'_>, sheet: Sheet) -> Result<Scene> {
    if requests::is_asked(chart, data) {
        return requests::draw(chart, data, sheet)
            .map_err(|problem| Error::record("charts.csv", index, problem));
    }
    let mut plot =
        Plot::new(chart, data, sheet).map_err(|problem| Error::record("charts.csv", index, problem))?;
    if matches!(chart.kind, ChartKind::Box | ChartKind::Bars) {
        bands::arrange(&mut plot);
    }
    let picture = match chart.kind {
        ChartKind::Timeline => return Ok(timeline::draw(&plot)),
        ChartKind::Gantt => return Ok(gantt::draw(&plot)),
        ChartKind::Line if chart.x == TIME => line::over_time,
        ChartKind::Line if plot.along.is_some() => scatter::lines,
        ChartKind::Line => line::over_key,
        ChartKind::Scatter => scatter::dots,
        ChartKind::Box => bands::boxes,
        ChartKind::Bars => bands::bars,
        ChartKind::Cdf => distribution::cdf,
        ChartKind::Histogram => distribution::histogram,
    };
    Ok(panels::draw(plot, picture))
}

/// The x of a chart over simulated time.
pub(crate) const TIME: &str = "t_s";

/// A chart's row, found sound, with the runs that it selects.
struct Plot<'d, 'e> {
    chart: &'d Chart,
    data: &'d Data<'e>,
    selected: Vec<&'e Run>,
    /// Those of the panel that is being drawn.
    runs: Vec<&'e Run>,
    terms: Terms<'d, 'e>,
    measure: Measure<'e>,
    /// The other metrics of a chart with several.
    further: Vec<Measure<'e>>,
    /// What stands along x, if that is computed from each run.
    along: Option<Measure<'e>>,
    /// The key whose values stand along x, or in rows.
    category: &'d str,
    /// From the unit of its first value to that of the axis.
    key_scale: Scale,
    /// The key whose values become panels; may be empty.
    panels: &'d str,
    /// Whether bars and boxes lie in rows.
    has_rows: bool,
    x: Range,
    y: Range,
    /// The width of the longest value on a bar, in the panels so far.
    widest_value: Cell<f64>,
    references: Vec<Reference<'e>>,
    sheet: Sheet,
}

/// How much each mark of a chart rests on.
#[derive(Clone, Debug, Default)]
struct Counts {
    /// What a mark is called.
    mark: &'static str,
    /// The runs and the values of each mark that has some.
    runs: Vec<usize>,
    values: Vec<usize>,
}

impl Counts {
    fn of<'p>(mark: &'static str, pools: impl IntoIterator<Item = &'p Pool>) -> Counts {
        let filled = pools.into_iter().filter(|pool| pool.runs() > 0);
        let (runs, values) = filled.map(|pool| (pool.runs(), pool.len())).unzip();
        Counts { mark, runs, values }
    }

    fn and(mut self, other: Counts) -> Counts {
        self.runs.extend(other.runs);
        self.values.extend(other.values);
        self
    }

    fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    fn note(&self) -> String {
        let (runs, mark) = (span(self.runs.iter().copied(), "run"), self.mark);
        match self.runs == self.values {
            true => format!("n = {runs} per {mark}."),
            false => format!("n = {} from {runs} per {mark}.", span(self.values.iter().copied(), "value")),
        }
    }
}

/// The widths of a figure in a paper that make sense.
const WIDTHS_MM: std::ops::RangeInclusive<u32> = 40..=400;

/// One series: its runs, its label, and the number that gives it its colour, the same in every chart.
struct Group<'e> {
    series: usize,
    /// Its value of the chart's group.
    label: &'e str,
    /// What the legend calls it.
    name: String,
    /// Its position among the chart's metrics.
    metric: usize,
    runs: Vec<&'e Run>,
}

impl<'d, 'e> Plot<'d, 'e> {
    fn new(chart: &'d Chart, data: &'d Data<'e>, sheet: Sheet) -> std::result::Result<Plot<'d, 'e>, String> {
        if !chart.is_named_well() {
            return Err(format!("name: expected letters, digits, `-` and `_`, found `{}`", chart.name));
        }
        let is_over_time = chart.kind == ChartKind::Line && chart.x == TIME;
        let needs_key = matches!(chart.kind, ChartKind::Box | ChartKind::Bars);
        for (field, key) in [("x", &chart.x), ("group", &chart.group), ("panels", &chart.panels)] {
            let must = field != "x" || needs_key;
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
        let metrics = split_metrics(&chart.y);
        let measure_of = |y: &str| {
            Measure::new(y, is_over_time, chart.statistic, data, &terms)
                .map_err(|problem| format!("y: {problem}"))
        };
        let mut measure = match chart.kind {
            ChartKind::Timeline | ChartKind::Gantt => Measure::named(""),
            _ if is_series && data.column(&chart.y).is_none() => Measure::named(&chart.y),
            _ if is_over_time => measure_of(&chart.y)?,
            _ => measure_of(metrics[0])?,
        };
        let mut further = Vec::new();
        for y in metrics.iter().skip(1).filter(|_| charted::has_figures(chart)) {
            let other = measure_of(y)?;
            share_axis(&measure.unit, &other.unit)
                .map_err(|problem| format!("y: `{y}` does not fit: {problem}"))?;
            measure.meet(&other);
            further.push(other);
        }
        let references = Reference::all(chart, &measure.unit, data, &terms)?;
        // A reference, such as the result of a queueing model, is one for the statistic that the chart names.
        if matches!(chart.kind, ChartKind::Line | ChartKind::Bars) && !is_over_time && references.is_empty() {
            measure.allow_for_censoring(data);
            for other in &mut further {
                other.allow_for_censoring(data);
                if other.statistic == Statistic::Median {
                    measure.statistic = Statistic::Median;
                }
            }
        }
        let along = along(chart, data, &terms).map_err(|problem| format!("x: {problem}"))?;
        let category = if chart.x.is_empty() { &chart.group } else { &chart.x };
        let selected = data.select(&chart.filter)?;
        let first_level =
            data.by_key(category, &selected).first().and_then(|(level, _)| Quantity::parse(level));
        let is_distribution = matches!(chart.kind, ChartKind::Cdf | ChartKind::Histogram);
        let (x_unit, y_unit) = match (chart.kind, &along) {
            (ChartKind::Cdf, _) => (measure.unit.clone(), Unit::default()),
            (ChartKind::Histogram, _) => (measure.unit.clone(), Unit::named("%")),
            (_, Some(along)) => (along.unit.clone(), measure.unit.clone()),
            (_, None) => {
                (first_level.map(|first| Unit::of(&first)).unwrap_or_default(), measure.unit.clone())
            }
        };
        // Without runs, the unit of a key is not known.
        let x_limits = if selected.is_empty() { ["", ""] } else { [chart.x_min.as_str(), &chart.x_max] };
        let plot = Plot {
            chart,
            data,
            runs: selected.clone(),
            selected,
            terms,
            measure,
            further,
            along,
            category,
            key_scale: Scale::keeping(&x_unit),
            panels: &chart.panels,
            has_rows: false,
            x: Range::new("x", x_limits, chart.log_x, &x_unit)?,
            y: Range::new("y", [&chart.y_min, &chart.y_max], chart.log_y && !is_distribution, &y_unit)?,
            widest_value: Cell::default(),
            references,
            sheet,
        };
        Ok(plot.with_readable_units())
    }

    /// The rows of the series that a chart over time shows.
    fn series(&self) -> impl Iterator<Item = &'e crate::rows::Series> + Clone {
        let (name, _) = split_unit(&self.chart.y);
        self.data.experiment.series.iter().filter(move |row| row.name == name)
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

    /// The series, each with its runs of the panel.
    fn groups(&self) -> Vec<Group<'e>> {
        self.groups_of(&self.runs)
    }

    /// The categories of all panels.
    fn levels(&self) -> Vec<&'e str> {
        self.data.by_key(self.category, &self.selected).into_iter().map(|(level, _)| level).collect()
    }

    /// The room for values on bars: this width, or more if an earlier panel needed more.
    fn widest_value(&self, width: f64) -> f64 {
        self.widest_value.set(self.widest_value.get().max(width));
        self.widest_value.get()
    }

    /// The values of a series in some of its runs.
    fn pool(&self, group: &Group<'e>, runs: &[&'e Run]) -> Pool {
        self.measure_of(group).pool(self.data, &self.terms, runs)
    }

    /// Whether a series has anything to draw. A count over time is 0 until it changes.
    fn has_values(&self, group: &Group<'e>) -> bool {
        self.chart.x == TIME || group.runs.iter().any(|run| !self.pool(group, &[run]).is_empty())
    }

    fn banded(&self, levels: &[&str]) -> Axis {
        Axis::bands(levels.iter().map(|level| (*level).to_owned()), self.category_label())
    }

    /// What the chart calls the key of its categories.
    fn category_label(&self) -> String {
        let is_x = self.chart.x.is_empty() || self.category == self.chart.x;
        if is_x && !self.chart.x_label.is_empty() {
            self.chart.x_label.replace('_', " ")
        } else {
            key_in_words(self.category)
        }
    }

    /// The keys that vary among the selected runs, and have no place in the chart.
    fn pooled(&self) -> Vec<&'e str> {
        let shown = [self.chart.x.as_str(), &self.chart.group, self.panels];
        self.data.varying(&self.selected).into_iter().filter(|key| !shown.contains(key)).collect()
    }

    /// What stands below every chart: what to look at, how many values there are from how many runs, how they
    /// are drawn, what was thrown together and what was left out.
    fn notes(&self, counts: &Counts, how: Vec<String>) -> Notes<'d> {
        let measures = self.along.iter().chain(self.measures());
        let metrics =
            measures.flat_map(|measure| measure.censored_by_metric(self.data, &self.terms, &self.selected));
        let censored = censored::note(metrics).map(|note| format!("{} {note}", censored::MARK));
        if counts.is_empty() {
            return self
                .captioned(["No run has a value to show.".into()].into_iter().chain(censored).collect());
        }
        let mut notes = vec![counts.note()];
        if censored.is_some() && self.chart.kind == ChartKind::Histogram {
            notes.push("The bins leave out censored values.".into());
        }
        notes.extend(censored);
        notes.extend(self.note_on_unfinished_work());
        let mut samples =
            split_metrics(&self.chart.y).into_iter().filter_map(|y| self.data.samples.get(split_unit(y).0));
        if samples.any(|runs| runs.values().any(|run| run.is_estimated)) {
            notes.push(
                "Only thinned values are known, so percentiles and distributions are estimates.".into(),
            );
        }
        notes.extend(how);
        let groups = self.groups_of(&self.selected);
        let empty: Vec<String> =
            groups.into_iter().filter(|it| !self.has_values(it)).map(|it| it.name).collect();
        if !empty.is_empty() {
            notes.push(format!("There is no value for {}.", crate::ranking::listed(&empty, "or")));
        }
        let together = self.pooled();
        // A line over a metric has a point for each point of the sweep.
        let is_apart = self.chart.kind == ChartKind::Line && self.along.is_some();
        if !together.is_empty() && !is_apart {
            notes.push(format!("The runs of all values of {} are pooled.", together.join(" and ")));
        }
        let all = self.series_count();
        if all > SERIES_MAX {
            notes.push(format!("The first {SERIES_MAX} of {all} series are shown."));
        }
        self.captioned(notes)
    }

    /// What the mark at a figure of whole runs means.
    fn note_on_unfinished_work(&self) -> Option<String> {
        let mut measures = self.along.iter().chain(self.measures());
        let note =
            measures.find_map(|it| crate::unfinished::note(&it.metrics(), self.data, &self.selected))?;
        Some(format!("{} {note}", censored::MARK))
    }

    fn captioned(&self, small: Vec<String>) -> Notes<'d> {
        Notes { caption: &self.chart.caption, small }
    }
}

/// What a line or a scatter chart has along x, unless that is time or the values of a key.
fn along<'e>(
    chart: &Chart,
    data: &Data<'e>,
    terms: &Terms<'_, 'e>,
) -> std::result::Result<Option<Measure<'e>>, String> {
    let x = chart.x.as_str();
    let is_measured = match chart.kind {
        ChartKind::Line => !x.is_empty() && x != TIME && !data.has_key(x),
        ChartKind::Scatter => !data.has_key(x) || terms.unit(x).is_some(),
        _ => false,
    };
    is_measured.then(|| Measure::new(x, false, Statistic::Mean, data, terms)).transpose()
}

/// A value of a key, with the key's name if the value says nothing alone: `raft`, but `clients = 100`.
pub(crate) fn named(key: &str, level: &str) -> String {
    let is_bare = Quantity::parse(level).is_some() || ["true", "false"].contains(&level);
    if is_bare { format!("{key} = {level}") } else { level.to_owned() }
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

/// The unit of a metric whose messages are packets. Labels then call them so.
pub const PACKETS: &str = "packets";

/// `leaderless (ms)` for a column `leaderless_ms` in ms, and `leaderless, p95 of a run (ms)` for a figure of
/// its values.
pub(crate) fn with_unit(name: &str, unit: &str) -> String {
    let stem = spoken(name, unit);
    let is_said = unit.is_empty() || unit == PACKETS && stem.contains(PACKETS);
    if is_said { stem } else { format!("{stem} ({unit})") }
}

/// The same without the unit.
pub(crate) fn spoken(name: &str, unit: &str) -> String {
    let (metric, figure) = match name.rsplit_once('.') {
        Some((metric, figure @ ("n" | "mean" | "p50" | "p95" | "p99" | "max"))) => (metric, figure),
        _ => (name, ""),
    };
    // How many values there are has no unit, but they have.
    let counted = metric.rsplit_once('_').map(|(_, unit)| unit).filter(|_| figure == "n");
    let unit = counted.filter(|unit| Quantity::parse(&format!("1{unit}")).is_some()).unwrap_or(unit);
    let metric = metric.replace('_', " ");
    let stem = metric.strip_suffix(unit).or_else(|| metric.strip_suffix(&unit.to_ascii_lowercase()));
    let stem = stem.and_then(|stem| stem.strip_suffix(' '));
    let stem = stem.filter(|_| !unit.is_empty()).unwrap_or(&metric);
    let stem = if unit == PACKETS { stem.replace("messages", PACKETS) } else { stem.to_owned() };
    let figure = match figure {
        "" => return stem,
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
