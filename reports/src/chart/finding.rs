//! What a chart says, in words: the question that it answers, and where its values are lowest and highest.

use super::censoring::Censoring;
use super::sheet::Sheet;
use super::{Bounds, Plot, TIME, named, title_of};
use crate::censored::{self, MARK};
use crate::data::Data;
use crate::figures::{ESTIMATES, estimate, never_seen};
use crate::formula::Extent;
use crate::grid::{Cell, Grid, SHORT_ROWS_MAX};
use crate::opening::Paragraph;
use crate::ranking::places_listed;
use crate::rows::{Chart, ChartKind, Run, Statistic};
use crate::scale::is_named_in;
use crate::stats::{Evidence, Interval, Standing};

/// The maximum number of figures in a row of an answer's table.
const TABLE_COLUMNS_MAX: usize = 6;
/// With more series than this, one sentence speaks of all of them.
const SERIES_SPOKEN_MAX: usize = 4;
/// The maximum number of lower bounds that a sentence names.
const BOUNDS_SPOKEN_MAX: usize = 4;
/// The permutation test compares all pairs of places, so it takes at most this many.
const PERMUTED_PLACES_MAX: usize = 12;

/// A chart in words.
pub(crate) struct Finding {
    pub(crate) question: String,
    pub(crate) paragraphs: Vec<Paragraph>,
    /// What qualifies them.
    pub(crate) notes: Vec<String>,
}

impl Finding {
    /// Adds the finding of another metric in the same chart.
    pub(crate) fn and(mut self, mut other: Self) -> Self {
        other.notes.retain(|note| !self.notes.contains(note));
        self.notes.extend(other.notes);
        self.paragraphs.extend(other.paragraphs);
        self
    }
}

/// The value at one place of a chart.
struct Place<'e> {
    runs: Vec<&'e Run>,
    name: String,
    center: f64,
    interval: Option<Interval>,
    text: String,
    /// Whether the center is only a lower bound.
    is_bound: bool,
}

/// The finding of a chart that has a metric with values. Charts over time have none.
pub(crate) fn finding<'e>(chart: &Chart, data: &Data<'e>) -> Option<Finding> {
    if matches!(chart.kind, ChartKind::Timeline | ChartKind::Gantt) || chart.x == TIME {
        return None;
    }
    let mut plot = Plot::new(chart, data, Sheet::FILE).ok()?;
    let is_distribution = matches!(chart.kind, ChartKind::Cdf | ChartKind::Histogram);
    let own = if is_distribution { &chart.x_label } else { &chart.y_label };
    // An axis also has to fit outliers. Sentences have the unit of the table.
    if !is_named_in(own, &plot.measure.unit) {
        plot.measure.rescale([]);
    }
    if !matches!(chart.kind, ChartKind::Line | ChartKind::Bars) {
        plot.measure.allow_for_censoring(data);
    }
    let subject = if own.is_empty() { plot.measure.name() } else { plot.measure.qualified(own.clone()) };
    let pooled = if plot.along.is_some() { Vec::new() } else { plot.pooled() };
    let mut keys = data.varying(&plot.selected);
    keys.retain(|key| !pooled.contains(key));
    let cells = data.by_keys(&keys, &plot.selected);
    let mut notes = vec![ESTIMATES.to_owned()];
    notes.extend(cells.iter().find_map(|runs| never_seen(&plot.measure.pool(plot.data, &plot.terms, runs))));
    let series = data.by_key(&chart.group, &plot.selected);
    let sentences = || -> Vec<String> {
        match keys.len() > 1 && (2..=SERIES_SPOKEN_MAX).contains(&series.len()) {
            true => {
                let others: Vec<&str> = keys.iter().copied().filter(|key| *key != chart.group).collect();
                let of = |(level, runs): &(&str, Vec<&'e Run>)| {
                    sentence(&plot, &format!("{subject}, with {} = {level}", chart.group), &others, runs)
                };
                series.iter().filter_map(of).collect()
            }
            false => Vec::from_iter(sentence(&plot, &subject, &keys, &plot.selected)),
        }
    };
    let paragraphs = match table(&plot, &subject, &keys) {
        Some(table) => vec![Paragraph { text: format!("{}:", table.title), table: Some(table) }],
        None => sentences().into_iter().map(Paragraph::from).collect(),
    };
    if !chart.filter.is_empty() {
        notes.push(format!(
            "Only the runs with {} count.",
            chart.filter.replace('=', " = ").replace(';', ", ")
        ));
    }
    if !pooled.is_empty() {
        notes.push(format!("The runs of all values of {} are pooled.", pooled.join(" and ")));
    }
    let metrics = plot.measure.censored_by_metric(data, &plot.terms, &plot.selected);
    notes.extend(censored::note(metrics).map(|note| format!("{MARK} {note}")));
    notes.extend(plot.note_on_unfinished_work());
    let question = match keys.is_empty() {
        true => format!("What do the runs give for {subject}?"),
        false => format!("What is the effect of {} on {subject}?", keys.join(" and ")),
    };
    if let Some(why) = crate::fairness::unlike(data.experiment, &chart.y, &plot.selected) {
        let paragraphs = vec![format!("The points cannot be ranked, because {why}.").into()];
        return Some(Finding { question, paragraphs, notes });
    }
    // Its comparison gives the answer. The finished values alone may well point the other way.
    if data.compared.iter().any(|metric| metric.name == chart.y && !metric.has_sound_means) {
        return Some(Finding { question, paragraphs: Vec::new(), notes });
    }
    (!paragraphs.is_empty()).then_some(Finding { question, paragraphs, notes })
}

impl<'e> Place<'e> {
    /// `None` if the runs have no value.
    fn new(plot: &Plot<'_, 'e>, bounds: &Bounds, keys: &[&str], runs: &[&'e Run]) -> Option<Self> {
        let pool = plot.measure.pool(plot.data, &plot.terms, runs);
        let center = plot.measure.center_or_bound(&pool)?;
        let interval = plot.measure.interval(&pool, bounds);
        let censoring = Censoring::of(plot, &plot.measure, runs, &pool);
        let is_mean = plot.measure.statistic == Statistic::Mean;
        let shown = if is_mean { pool.mean_interval() } else { interval };
        let text = censoring.marked(estimate(center, shown, is_mean, plot.measure.unit.name()));
        let (name, is_bound) = (plot.data.labels(keys, runs[0]), censoring == Censoring::LowerBound);
        Some(Self { runs: runs.to_vec(), name, center, interval, text, is_bound })
    }
}

/// The value at each place of several axes. `None` with one axis, without values, or if the table would not be small.
fn table(plot: &Plot<'_, '_>, subject: &str, keys: &[&str]) -> Option<Grid> {
    let Plot { data, selected, .. } = plot;
    let across =
        *keys.iter().min_by_key(|key| (data.by_key(key, selected).len(), **key != plot.chart.group))?;
    let down: Vec<&str> = keys.iter().copied().filter(|key| *key != across).collect();
    let (columns, rows) = (data.by_key(across, selected), data.by_keys(&down, selected));
    if down.is_empty() || columns.len() > TABLE_COLUMNS_MAX || rows.len() > SHORT_ROWS_MAX {
        return None;
    }
    let (bounds, mut has_values) = (plot.bounds(), false);
    let mut grid = Grid { title: title_of(subject, keys), keys: down.len(), ..Grid::default() };
    grid.header.extend(down.iter().map(|key| (*key).to_owned()));
    grid.header.extend(columns.iter().map(|(level, _)| named(across, level)));
    for runs in &rows {
        let mut row: Vec<Cell> = down.iter().map(|key| data.key(runs[0], key).to_owned().into()).collect();
        let by_level = data.by_key(across, runs);
        for (level, _) in &columns {
            let runs = by_level.iter().find(|(own, _)| own == level);
            let place = runs.and_then(|(_, runs)| Place::new(plot, &bounds, keys, runs));
            has_values |= place.is_some();
            row.push(place.map_or_else(|| "–".into(), |place| place.text).into());
        }
        grid.rows.push(row);
    }
    has_values.then_some(grid)
}

/// Where the values of some runs are lowest and highest.
fn sentence<'e>(plot: &Plot<'_, 'e>, subject: &str, keys: &[&str], runs: &[&'e Run]) -> Option<String> {
    let (bounds, cells) = (plot.bounds(), plot.data.by_keys(keys, runs));
    let place = |runs: &Vec<&'e Run>| Place::new(plot, &bounds, keys, runs);
    // A lower bound has no rank among the others, so it gets a sentence of its own.
    let (open, places): (Vec<Place<'e>>, Vec<Place<'e>>) =
        cells.iter().filter_map(place).partition(|place| place.is_bound);
    let mut letters = subject.chars();
    let subject: String = letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect();
    let Some(lowest) = places.iter().min_by(|a, b| a.center.total_cmp(&b.center)) else {
        return lower_bounds(&open).map(|bounds| format!("{subject}: {bounds}."));
    };
    let highest = places.iter().rev().max_by(|a, b| a.center.total_cmp(&b.center))?;
    let at = |place: &Place<'_>| {
        let ties = places.iter().filter(|other| other.center == place.center).map(|other| other.name.clone());
        format!("{} at {}", place.text, places_listed(&ties.collect::<Vec<_>>()))
    };
    // A difference that the printed figures do not show is none to speak of.
    let is_flat = lowest.center == highest.center || lowest.text == highest.text;
    let mut text = match places.len() {
        1 if keys.is_empty() => format!("{subject}: {}.", lowest.text),
        1 => format!("{subject}: {}.", at(lowest)),
        _ if is_flat && open.is_empty() => {
            format!("{subject}: {}, whatever {}.", lowest.text, keys.join(" and "))
        }
        _ if lowest.center == highest.center => format!("{subject}: {}.", at(lowest)),
        _ => format!("{subject}: from {} to {}.", at(lowest), at(highest)),
    };
    if !is_flat {
        text += &doubt(plot, lowest, highest, &places);
    }
    if let Some(bounds) = lower_bounds(&open) {
        text += &format!(" It is {bounds}.");
    }
    let missing = cells.len() - places.len() - open.len();
    if missing > 0 {
        text += &format!(" There is no value at {missing} of {} places.", cells.len());
    }
    Some(text)
}

/// What speaks against a true difference between the lowest and the highest of the given places.
fn doubt<'e>(plot: &Plot<'_, 'e>, lowest: &Place<'e>, highest: &Place<'e>, places: &[Place<'e>]) -> String {
    let figures_of = |place: &Place<'e>| {
        let mut figures = plot.measure.figures(plot.data, &plot.terms, &place.runs);
        if plot.measure.statistic != Statistic::Mean {
            // Only runs are independent, so the test takes the quantile of each.
            figures.means.clear();
            figures.extents.clear();
            for run in crate::data::complete(&place.runs) {
                let pool = plot.measure.pool(plot.data, &plot.terms, &[run]);
                let center = plot.measure.center(&pool);
                let bound = || plot.measure.center_or_bound(&pool).map(Extent::at_least);
                figures.means.extend(center.map(|center| (run.seed, center)));
                figures.extents.extend(center.map(Extent::exactly).or_else(bound).map(|it| (run.seed, it)));
            }
        }
        figures
    };
    let candidates: Vec<_> =
        places.iter().step_by(places.len().div_ceil(PERMUTED_PLACES_MAX)).map(figures_of).collect();
    let overlap = lowest.interval.zip(highest.interval).is_some_and(|(a, b)| a.high >= b.low);
    let evidence = Evidence::new(&figures_of(lowest), &figures_of(highest));
    let dropped = match evidence.has_dropped_more {
        [true, _] => " The lowest leaves more of its work unfinished, so that is no gain.",
        [_, true] => " The highest leaves more of its work unfinished.",
        _ => "",
    };
    let chance = match evidence.standing_among(places.len(), &candidates) {
        Standing::Higher if candidates.len() < places.len() => {
            " A permutation test can cover only a sample of the places."
        }
        Standing::Higher => "",
        Standing::Open => " Censored values leave their order open.",
        Standing::SeenLower | Standing::SeenHigher | Standing::Untested => {
            " There are too few runs to rule out chance."
        }
        _ if overlap => " These intervals overlap, so the difference may be chance.",
        _ => " The difference may be chance.",
    };
    format!("{dropped}{chance}")
}

/// The first few places that have only a lower bound, if any has.
fn lower_bounds(places: &[Place<'_>]) -> Option<String> {
    let spoken = |place: &Place<'_>| match place.name.as_str() {
        "" => place.text.clone(),
        name => format!("{} at {name}", place.text),
    };
    let mut parts: Vec<String> = places.iter().take(BOUNDS_SPOKEN_MAX).map(spoken).collect();
    if places.len() > parts.len() {
        parts.push(format!("censored at {} places in all", places.len()));
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}
