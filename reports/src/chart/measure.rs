//! What a chart measures: of each run a metric or a formula, and of all runs at one place a mean or a quantile.

use super::{key_in_words, spoken};
use crate::censored::Censored;
use crate::data::{Data, is_one_point};
use crate::failures::Failed;
use crate::formula::{Formula, Unit};
use crate::rows::{Column, Role, Run, Statistic};
use crate::scale::{Scale, shown_unit, split_unit};
use crate::stats::{Interval, Pool, RunFigures, mean_interval};
use crate::terms::{BROKEN, Terms};

/// What a chart has along an axis, a table in its cells, or an answer in a figure.
pub(crate) struct Measure<'e> {
    source: Source<'e>,
    /// What it measures, in words.
    subject: String,
    /// The unit of its source.
    stored_unit: Unit,
    /// The unit of its source in the table of results.
    usual_unit: Unit,
    /// The unit of all values that it gives.
    pub(crate) unit: Unit,
    /// Whether the scenario has asked for that unit.
    is_unit_fixed: bool,
    /// Whether it shares its chart with other figures of a run, such as a p95 with a mean. Notes then name none.
    is_among_others: bool,
    pub(crate) statistic: Statistic,
}

enum Source<'e> {
    /// Something that has no column: a series, or nothing at all.
    Named(String),
    Column(&'e Column),
    Formula(Formula),
}

impl<'e> Measure<'e> {
    pub(crate) fn named(name: &str) -> Measure<'e> {
        Measure::of(Source::Named(name.into()), Unit::default(), Statistic::Mean)
    }

    fn of(source: Source<'e>, unit: Unit, statistic: Statistic) -> Measure<'e> {
        Measure {
            subject: match &source {
                Source::Named(name) => spoken(name, ""),
                Source::Column(column) => spoken(&column.name, &column.unit),
                Source::Formula(_) => String::new(),
            },
            source,
            stored_unit: unit.clone(),
            usual_unit: unit.clone(),
            unit,
            is_unit_fixed: false,
            is_among_others: false,
            statistic,
        }
    }

    /// A metric by its name, or a formula over the values of each run; over time also a series. `in UNIT` may follow.
    pub(crate) fn new(
        y: &str,
        is_over_time: bool,
        statistic: Statistic,
        data: &Data<'e>,
        terms: &Terms<'_, 'e>,
    ) -> Result<Measure<'e>, String> {
        // The name of a key may have blanks, as in `delay in ms`.
        let (y, wanted) = if data.column(y).is_some() { (y, None) } else { split_unit(y) };
        let series = data.column(y).filter(|column| is_over_time && column.role == Role::Series);
        let measure = match data.metric(y).or(series) {
            Some(column) => Measure::of(Source::Column(column), Unit::named(&column.unit), statistic),
            None => {
                let (formula, unit) =
                    if data.has_key(y) { terms.read(&format!("`{y}`")) } else { terms.read(y) }?;
                let subject = in_words(&formula, &unit, data);
                Measure { subject, ..Measure::of(Source::Formula(formula), unit, statistic) }
            }
        };
        let unit = shown_unit(y, &measure.unit, wanted.as_ref())?;
        let usual = data.metric(y).and(data.scales.get(y));
        let usual_unit = usual.map_or(&measure.unit, |scale| &scale.to).clone();
        Ok(Measure { unit, usual_unit, is_unit_fixed: wanted.is_some(), ..measure })
    }

    /// Takes its usual unit, or another if that does not suit these of its values. A unit that the scenario asks for stays.
    pub(crate) fn rescale(&mut self, values: impl IntoIterator<Item = f64>) {
        if !self.is_unit_fixed {
            let usual = Scale { from: self.unit.clone(), to: self.usual_unit.clone() };
            self.unit = Scale::readable(&usual.to, values.into_iter().map(|value| usual.value(value))).to;
        }
    }

    /// From the numbers of the CSV files to its own.
    pub(crate) fn scale(&self) -> Scale {
        Scale { from: self.stored_unit.clone(), to: self.unit.clone() }
    }

    /// The values of some runs, in the unit of the measure.
    pub(crate) fn pool(&self, data: &Data<'e>, terms: &Terms<'_, 'e>, runs: &[&'e Run]) -> Pool {
        match &self.source {
            Source::Named(_) => Pool::default(),
            Source::Column(column) => {
                let scale = self.scale();
                data.pool(&column.name, runs).converted(|value| scale.value(value))
            }
            Source::Formula(formula) => terms.pool(formula, &self.unit, runs),
        }
    }

    /// The mean of each run that has one, with its seed.
    pub(crate) fn means(&self, data: &Data<'e>, terms: &Terms<'_, 'e>, runs: &[&'e Run]) -> Vec<(u64, f64)> {
        match &self.source {
            Source::Named(_) => Vec::new(),
            Source::Column(column) => {
                let scale = self.scale();
                data.means(&column.name, runs)
                    .into_iter()
                    .map(|(seed, mean)| (seed, scale.value(mean)))
                    .collect()
            }
            Source::Formula(formula) => runs
                .iter()
                .filter_map(|run| Some((run.seed, terms.of_run(formula, &self.unit, run)?)))
                .collect(),
        }
    }

    /// The same with the limits that censored values leave, and without aborted runs.
    pub(crate) fn figures(&self, data: &Data<'e>, terms: &Terms<'_, 'e>, runs: &[&'e Run]) -> RunFigures {
        let runs = &crate::data::complete(runs);
        let of_run = |run: &'e Run| match &self.source {
            Source::Named(_) => None,
            Source::Column(column) => terms.extent_of(column, run),
            Source::Formula(formula) => terms.extent(formula, run),
        };
        let extents =
            runs.iter().filter_map(|run| Some((run.seed, of_run(run)?.map(|base| self.unit.shown(base)))));
        RunFigures {
            unfinished: crate::unfinished::shares(&self.metrics(), data, runs),
            means: self.means(data, terms, runs),
            extents: extents.collect(),
            is_one_point: is_one_point(runs),
        }
    }

    /// The names that it is computed from.
    pub(crate) fn metrics(&self) -> Vec<&str> {
        match &self.source {
            Source::Named(_) => Vec::new(),
            Source::Column(column) => vec![column.name.as_str()],
            Source::Formula(formula) => formula.names().into_iter().collect(),
        }
    }

    /// Takes the median instead of the mean if the whole report does so for its metric.
    pub(crate) fn allow_for_censoring(&mut self, data: &Data<'e>) {
        if self.statistic == Statistic::Mean
            && matches!(self.source, Source::Column(column) if data.takes_median(&column.name))
        {
            self.statistic = Statistic::Median;
        }
    }

    /// A name that the scenario has given it. Its author may have expected a mean.
    pub(crate) fn qualified(&self, own: String) -> String {
        let is_unsaid = self.statistic == Statistic::Median && !own.to_lowercase().contains("median");
        if is_unsaid { own + ", median" } else { own }
    }

    /// How many of the values that it is computed from are censored in some runs.
    pub(crate) fn censored(&self, data: &Data<'e>, terms: &Terms<'_, 'e>, runs: &[&'e Run]) -> Censored {
        let all = self.censored_by_metric(data, terms, runs).into_iter().map(|(_, censored)| censored);
        let failed = Failed::worst(all.clone().filter_map(|censored| censored.failed));
        Censored { failed, ..all.max_by_key(|censored| censored.count).unwrap_or_default() }
    }

    /// The label of its axis: the one that a chart has, or else its name, and the unit.
    pub(crate) fn label(&self, own: &str) -> String {
        match own {
            "" => self.label_of(&self.subject),
            own => self.with_unit(self.qualified(spoken(own, self.stored_unit.name()))),
        }
    }

    /// The label of an axis that it shares with other measures.
    pub(super) fn label_of(&self, subject: &str) -> String {
        self.with_unit(self.with_statistic(subject))
    }

    fn with_unit(&self, name: String) -> String {
        match self.unit.name() {
            "" => name,
            unit => format!("{name} ({unit})"),
        }
    }

    /// Notes another measure of its chart.
    pub(super) fn meet(&mut self, other: &Measure<'e>) {
        self.is_among_others |= self.figure() != other.figure();
    }

    /// Takes the unit and the statistic of the measure with which it shares an axis.
    pub(super) fn follow(&mut self, first: &Measure<'e>) {
        (self.unit, self.statistic) = (first.unit.clone(), first.statistic);
    }

    /// The metrics that it is computed from, each with its censored values. A formula may take them from other points.
    pub(crate) fn censored_by_metric(
        &self,
        data: &Data<'e>,
        terms: &Terms<'_, 'e>,
        runs: &[&'e Run],
    ) -> Vec<(&str, Censored)> {
        match &self.source {
            Source::Named(_) => Vec::new(),
            Source::Column(column) => vec![data.censored(&column.name, runs)],
            Source::Formula(formula) => formula
                .names()
                .into_iter()
                .map(|name| data.censored(name, &terms.sources(formula, name, runs)))
                .collect(),
        }
    }

    /// How people call it, without its unit.
    pub(crate) fn name(&self) -> String {
        self.with_statistic(&self.subject)
    }

    /// The same without its statistic.
    pub(super) fn subject(&self) -> String {
        self.subject.clone()
    }

    fn with_statistic(&self, name: &str) -> String {
        match self.statistic {
            Statistic::Mean => name.into(),
            Statistic::Median => format!("{name}, median"),
            other => format!("{name}, {}", ordinal(other)),
        }
    }

    /// Where values can lie at all, by all that the experiment has of them.
    pub(crate) fn bounds(&self, data: &Data<'e>, terms: &Terms<'_, 'e>) -> Bounds {
        if let Source::Formula(formula) = &self.source
            && let Some(range) = formula.range_of_share()
        {
            return Bounds { low: self.unit.shown(range.low), high: self.unit.shown(range.high) };
        }
        let all: Vec<&Run> = data.experiment.runs.iter().collect();
        let pool = self.pool(data, terms, &all);
        let values = pool.ascending().iter().copied();
        match &self.source {
            Source::Formula(formula) if formula.only_name() == Some(BROKEN) => {
                Bounds { low: 0.0, high: self.scale().value(1.0) }
            }
            Source::Formula(formula) if formula.can_be_negative() => Bounds::NONE,
            // A ratio of two metrics may be larger elsewhere.
            Source::Formula(_) => Bounds { high: f64::INFINITY, ..Bounds::of(values, "") },
            _ => {
                let scale = self.scale();
                let back = Scale { from: scale.to.clone(), to: scale.from.clone() };
                let stored = Bounds::of(values.map(|value| back.value(value)), self.stored_unit.name());
                Bounds { high: scale.value(stored.high), ..stored }
            }
        }
    }

    /// Whether it can differ between the runs of one point.
    pub(super) fn varies(&self, data: &Data<'e>) -> bool {
        !matches!(&self.source, Source::Formula(formula) if formula.names().iter().all(|name| data.metric(name).is_none()))
    }

    /// What a line or a bar shows of some values.
    pub(crate) fn center(&self, pool: &Pool) -> Option<f64> {
        self.statistic.share().map_or_else(|| pool.mean(), |share| pool.quantile(share))
    }

    /// The same, or its lower bound if censored values leave it open.
    pub(crate) fn center_or_bound(&self, pool: &Pool) -> Option<f64> {
        self.center(pool).or_else(|| pool.lower_bound(self.statistic.share()))
    }

    /// Its 95 % interval; an end can be infinite.
    pub(crate) fn interval(&self, pool: &Pool, bounds: &Bounds) -> Option<Interval> {
        self.center(pool)?;
        match self.statistic.share() {
            None if pool.is_zero() => None,
            None => bounds.interval(pool.means()),
            Some(share) => pool.quantile_interval(share),
        }
    }

    /// How points, lines or bars and their intervals are to be read; `is_open` if one of these has no end.
    pub(crate) fn note(
        &self,
        (marks, interval): (&str, &str),
        pools: &[&Pool],
        bounds: &Bounds,
        is_open: bool,
    ) -> String {
        if pools.iter().all(|pool| pool.is_zero())
            && let Some(note) = pools.first().and_then(|pool| crate::figures::never_seen(pool))
        {
            return note;
        }
        if self.statistic == Statistic::Mean {
            let means: Vec<&[f64]> = pools.iter().map(|pool| pool.means()).collect();
            if means.iter().all(|means| means.len() < 2)
                && pools.iter().any(|pool| !pool.unfinished().is_empty())
            {
                return format!(
                    "{marks} are means. Too few runs have finished values for a confidence interval."
                );
            }
            let of = self
                .figure()
                .filter(|_| !self.is_among_others)
                .map_or(String::new(), |figure| format!(" of the runs' {figure}"));
            return bounds.note(&format!("{marks} are means{of}; {interval}"), &means);
        }
        let over = if pools.iter().all(|pool| pool.is_one_per_run()) {
            "over runs"
        } else {
            "of all values of all runs"
        };
        let what = match self.statistic {
            Statistic::Median => "median".into(),
            other => format!("{} percentile", ordinal(other)),
        };
        if pools.iter().all(|pool| pool.runs() < 2) {
            return format!("{marks} are {what}s {over}. A single run has no confidence interval.");
        }
        let open = match is_open {
            true => " Where it reaches the edge of the chart, there are too few runs to know its end.",
            false => "",
        };
        format!("{marks} are {what}s {over}; {interval} the 95 % confidence interval of the {what}.{open}")
    }

    /// What a column has of the many values of each run, in the plural.
    fn figure(&self) -> Option<&'static str> {
        let Source::Column(column) = &self.source else { return None };
        match column.name.rsplit_once('.')?.1 {
            "p50" => Some("medians"),
            "p95" => Some("95th percentiles"),
            "p99" => Some("99th percentiles"),
            "max" => Some("largest values"),
            _ => None,
        }
    }
}

/// The inverse of a swept interval is a rate.
fn in_words(formula: &Formula, unit: &Unit, data: &Data<'_>) -> String {
    if matches!(formula.names()[..], [only] if data.has_key(only)) && unit.name() == "1/s" {
        return "rate".into();
    }
    formula.words(&|name| match data.column(name) {
        Some(column) if column.role != Role::Key => spoken(name, &column.unit),
        _ => key_in_words(name),
    })
}

fn ordinal(statistic: Statistic) -> String {
    let share = statistic.share().unwrap_or(0.5) * 100.0;
    format!("{share:.0}th")
}

/// Where the means that a chart shows can lie at all: an interval by Student's t does not know, and is cut.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Bounds {
    low: f64,
    high: f64,
}

impl Bounds {
    const NONE: Bounds = Bounds { low: f64::NEG_INFINITY, high: f64::INFINITY };

    /// Counts and durations are never negative, shares never above 1 either.
    pub(crate) fn of(values: impl Iterator<Item = f64> + Clone, unit: &str) -> Bounds {
        let is_positive = values.clone().all(|value| value >= 0.0);
        let is_share = is_positive
            && ["", "ratio"].contains(&unit)
            && values.clone().all(|value| value <= 1.0)
            && (unit == "ratio" || values.clone().any(|value| value.fract() != 0.0));
        Bounds {
            low: if is_positive { 0.0 } else { f64::NEG_INFINITY },
            high: if is_share { 1.0 } else { f64::INFINITY },
        }
    }

    /// Where the values of either can lie.
    pub(super) fn or(self, other: Bounds) -> Bounds {
        Bounds { low: self.low.min(other.low), high: self.high.max(other.high) }
    }

    /// The 95 % interval of the mean of some runs' means, as it is drawn.
    fn interval(&self, means: &[f64]) -> Option<Interval> {
        let ends = mean_interval(means)?;
        Some(Interval { low: ends.low.max(self.low), high: ends.high.min(self.high) })
    }

    /// How an interval is to be read; `drawn` says what it is.
    fn note(&self, drawn: &str, means: &[&[f64]]) -> String {
        let mut intervals = means.iter().filter_map(|means| mean_interval(means)).peekable();
        if intervals.peek().is_none() {
            return "A single run has no confidence interval.".into();
        }
        let is_cut = intervals.any(|ends| ends.low < self.low || ends.high > self.high);
        let cut = match (is_cut, self.high.is_finite()) {
            (false, _) => String::new(),
            (true, false) => ", limited to values from 0".into(),
            (true, true) => format!(", limited to values from 0 to {}", crate::figures::plain(self.high)),
        };
        format!("{drawn} the 95 % confidence interval of the mean (Student's t over runs){cut}.")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intervals_end_where_the_metric_does() {
        let bounds = |values: &[f64], unit| Bounds::of(values.iter().copied(), unit);
        let open = f64::INFINITY;
        assert_eq!(bounds(&[0.0, 3.0], ""), Bounds { low: 0.0, high: open }, "counts");
        assert_eq!(
            bounds(&[0.0, 1.0], ""),
            Bounds { low: 0.0, high: open },
            "counts may be larger elsewhere"
        );
        assert_eq!(bounds(&[0.3, 1.0], ""), Bounds { low: 0.0, high: 1.0 }, "shares");
        assert_eq!(bounds(&[0.3, 1.0], "s"), Bounds { low: 0.0, high: open }, "durations");
        assert_eq!(bounds(&[-0.3, 1.0], ""), Bounds { low: -open, high: open });
        let share = bounds(&[0.3, 1.0], "ratio");
        assert_eq!(share.interval(&[0.3, 1.0]), Some(Interval { low: 0.0, high: 1.0 }));
        assert!(share.note("", &[&[0.3, 1.0]]).contains("limited to values from 0 to 1"));
        assert_eq!(share.note("", &[&[0.3], &[1.0]]), "A single run has no confidence interval.");
    }
}
