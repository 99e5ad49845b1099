//! Implements `run --until`, which adds seeds in fixed rounds until a confidence interval is narrow enough.

use std::str::FromStr;

use seedbed_reports::stats::pool::rank_interval;
use seedbed_reports::stats::{Interval, Pool, unseen_share};

use super::runs::Runs;
use crate::experiment::Experiment;
use crate::plan::metrics::Column;

/// A target width for a metric's confidence interval, which every point of the sweep must reach.
#[derive(Clone, Debug, PartialEq)]
pub struct Precision {
    metric: String,
    figure: Statistic,
    width: HalfWidth,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Statistic {
    Mean,
    Quantile(f64),
}

/// The maximum half width of the confidence interval.
#[derive(Clone, Copy, Debug, PartialEq)]
enum HalfWidth {
    Share(f64),
    /// A width in the unit of the metric.
    Absolute(f64),
}

/// The minimum number of seeds. With fewer, an interval can be narrow by chance.
const SEEDS_MIN: u64 = 30;
/// A metric counts as constant once this number of seeds all gave the same value. Otherwise a true constant would run forever.
const SEEDS_TO_ASSUME_CONSTANT_METRIC: usize = 1_000;

impl FromStr for Precision {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let expected =
            || format!("expected `METRIC = WIDTH`, such as `unavailable_ms.p95 = 5%`, found `{text}`");
        let (name, width) = text.split_once('=').ok_or_else(expected)?;
        let (metric, figure) = match name.trim().rsplit_once('.') {
            Some((metric, "mean")) => (metric, Statistic::Mean),
            Some((metric, "p50" | "median")) => (metric, Statistic::Quantile(0.5)),
            Some((metric, "p95")) => (metric, Statistic::Quantile(0.95)),
            Some((metric, "p99")) => (metric, Statistic::Quantile(0.99)),
            Some((_, other)) => return Err(format!("expected .mean, .p50, .p95 or .p99, found `.{other}`")),
            None => (name.trim(), Statistic::Mean),
        };
        let (number, share) = match width.trim().strip_suffix('%') {
            Some(percent) => (percent, true),
            None => (width, false),
        };
        let number: f64 = number.trim().parse().map_err(|_| expected())?;
        if !(number > 0.0 && number.is_finite()) || metric.is_empty() {
            return Err(expected());
        }
        let width = if share { HalfWidth::Share(number / 100.0) } else { HalfWidth::Absolute(number) };
        Ok(Self { metric: metric.into(), figure, width })
    }
}

impl Precision {
    /// The number of seeds in the first round, for a scenario that asks for `seeds`.
    #[must_use]
    pub fn first(seeds: u64) -> u64 {
        seeds.max(SEEDS_MIN)
    }

    /// The number of seeds of the next round: 50 % more, regardless of the results.
    #[must_use]
    pub const fn next(seeds: u64) -> u64 {
        seeds + seeds.div_ceil(2)
    }

    /// Whether the interval of these values is narrow enough. A mean of equal values needs up to 1,000 runs.
    #[must_use]
    pub fn is_met(&self, pool: &Pool) -> bool {
        if let Some(value) = self.constant_value(pool) {
            // The interval has no width, but a rare event may be missing. It is taken to change the value by its own size, as a
            // failure changes an availability of 1. A value of 0 gives no such scale.
            let runs = pool.means().len();
            return runs >= SEEDS_TO_ASSUME_CONSTANT_METRIC
                || (value != 0.0 && unseen_share(runs) * value.abs() <= self.width.in_metric_unit(value));
        }
        self.width_ratio(pool).is_some_and(|width_ratio| width_ratio <= 1.0)
    }

    /// The common mean of all runs, if a mean is requested and they do not differ. A quantile's interval is valid for equal values, too.
    fn constant_value(&self, pool: &Pool) -> Option<f64> {
        let (first, others) = pool.means().split_first()?;
        (self.figure == Statistic::Mean && !others.is_empty() && others.iter().all(|other| other == first))
            .then_some(*first)
    }

    /// The width of the interval, as a multiple of the width that is asked for.
    fn width_ratio(&self, pool: &Pool) -> Option<f64> {
        let (value, interval) = match self.figure {
            Statistic::Mean => (pool.mean(), pool.mean_interval()),
            Statistic::Quantile(p) => (pool.quantile(p), rank_interval(pool, p)),
        };
        let Interval { low, high } = interval?;
        let allowed = self.width.in_metric_unit(value?);
        Some(if high == low { 0.0 } else { (high - low) / 2.0 / allowed })
    }

    /// The size of the first round with at least `done` seeds, for a scenario that asks for `seeds`.
    #[must_use]
    pub fn round(seeds: u64, done: u64) -> u64 {
        let rounds = std::iter::successors(Some(Self::first(seeds)), |seeds| Some(Self::next(*seeds)));
        rounds.into_iter().find(|round| *round >= done).unwrap_or(done)
    }

    /// Checks that the experiment has the metric.
    ///
    /// # Errors
    /// If the metric is unknown. The message lists the known ones.
    pub fn check(&self, experiment: &Experiment) -> Result<(), String> {
        let with_numbers = |column: &&Column| matches!(column, Column::Number(_) | Column::Samples(_));
        let metrics = experiment.columns.iter().filter(with_numbers).map(|column| column.metric().name);
        match metrics.clone().any(|name| name == self.metric) {
            true => Ok(()),
            false => Err(format!(
                "--until: unknown metric `{}`: expected one of {}",
                self.metric,
                metrics.collect::<Vec<_>>().join(", ")
            )),
        }
    }

    /// The number of points at which the interval is still too wide.
    ///
    /// # Errors
    /// If no run of a point has a value: more would not have any, either.
    pub fn open(&self, runs: &Runs, experiment: &Experiment) -> Result<usize, String> {
        let points = runs.values(experiment, &self.metric);
        match points.iter().any(|pool| pool.ascending().is_empty()) {
            true => Err(format!("no run of a point has a value of `{}`", self.metric)),
            false => Ok(points.iter().filter(|pool| !self.is_met(pool)).count()),
        }
    }
}

impl HalfWidth {
    fn in_metric_unit(self, value: f64) -> f64 {
        match self {
            Self::Share(share) => share * value.abs(),
            Self::Absolute(width) => width,
        }
    }
}

/// The remarks after a round of `--until`: what constant values prove, and an estimate of the seeds needed if the target is far off.
#[must_use]
pub fn precision_remarks(precision: &Precision, runs: &Runs, experiment: &Experiment) -> Vec<String> {
    const FAR_FROM_TARGET_WIDTH_RATIO: f64 = 3.0;

    let points = runs.values(experiment, &precision.metric);
    let mut remarks = Vec::new();
    let constants: Vec<(f64, usize)> =
        points.iter().filter_map(|it| Some((precision.constant_value(it)?, it.means().len()))).collect();
    if let Some((value, runs)) = constants.iter().min_by_key(|(_, runs)| *runs) {
        let what = match points.len() {
            1 => format!("{value} in all {runs} runs"),
            all => format!("the same in all {runs} runs at {} of {all} points", constants.len()),
        };
        let percent = 100.0 * unseen_share(*runs);
        remarks.push(format!(
            "`{}` is {what}; up to {percent:.2} % of runs may still differ (95 % confidence)",
            precision.metric
        ));
    }
    let width_ratio = points.iter().filter_map(|pool| precision.width_ratio(pool)).fold(0.0, f64::max);
    if width_ratio.is_finite() && width_ratio > FAR_FROM_TARGET_WIDTH_RATIO {
        // An interval shrinks with the root of the number of runs.
        let seeds = (experiment.seeds.end - experiment.seeds.start) as f64 * width_ratio * width_ratio;
        remarks.push(format!("this width may take about {:.0} seeds", (seeds / 100.0).ceil() * 100.0));
    }
    remarks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_precision_is_read_and_met() {
        let values: Vec<f64> = (0..100).map(|i| 100.0 + f64::from(i % 10)).collect();
        let pool = Pool::new(values.iter().map(std::slice::from_ref));
        let is_met = |text: &str| text.parse::<Precision>().map(|precision| precision.is_met(&pool));
        assert_eq!(is_met("unavailable_ms = 1%"), Ok(true));
        assert_eq!(is_met("unavailable_ms.mean = 0.1 %"), Ok(false));
        assert_eq!(is_met("unavailable_ms.p95=2"), Ok(true));
        assert_eq!(is_met("unavailable_ms.p99=50%"), Ok(false), "100 values do not bound it");
        for wrong in ["unavailable_ms", "=5%", "a.p42 = 5%", "a = -5%", "a = many"] {
            assert!(is_met(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn equal_values_are_no_narrow_interval() {
        let is_met = |text: &str, value: f64, runs: usize| {
            text.parse::<Precision>().unwrap().is_met(&Pool::new(vec![&[value][..]; runs]))
        };
        for text in ["lost = 5%", "lost = 2"] {
            assert_eq!([30, 999, 1_000].map(|runs| is_met(text, 0.0, runs)), [false, false, true], "{text}");
        }
        // 0.95 ^ 59 is the first power below 0.05.
        assert_eq!([58, 59].map(|runs| is_met("available = 5%", 1.0, runs)), [false, true]);
        assert!(is_met("lost.p50 = 5%", 0.0, 30));
    }

    #[test]
    fn rounds_grow_by_half() {
        let rounds = std::iter::successors(Some(Precision::first(10)), |seeds| Some(Precision::next(*seeds)));
        assert_eq!(rounds.take(5).collect::<Vec<_>>(), [30, 45, 68, 102, 153]);
        assert_eq!([0, 30, 31, 60, 102].map(|done| Precision::round(10, done)), [30, 30, 45, 68, 102]);
    }
}
