//! The values of each run and metric, each with the number of measured values for which it stands.

use seedbed_sort::ordered::OrderedMap;

use crate::Experiment;
use crate::model_notes::model_note;
use crate::ranking::listed;
use crate::rows::{About, Role, Sample, Value};
use crate::stats::{Pool, mean, standard_deviation};
use crate::thinning::Thinned;

/// A report says if thinning may move a percentile by more than this share of the values.
const RANK_ERROR_MAX: f64 = 0.005;

/// Point and seed.
pub(crate) type RunId = (u32, u64);
/// By metric and run.
pub type Samples = OrderedMap<String, OrderedMap<RunId, RunValues>>;

/// What a run has measured of one metric.
#[derive(Clone, Debug, Default)]
#[allow(missing_docs)]
pub struct RunValues {
    pub finished: Values,
    pub censored: Values,
    /// Whether values are missing, and `thinned.csv` does not say which.
    pub(crate) is_estimated: bool,
}

/// Its finished or its censored values.
#[derive(Clone, Debug, Default)]
pub struct Values {
    pub(crate) kept: Vec<f64>,
    /// Empty if all values are kept.
    weights: Vec<u32>,
    /// Those of all measured values, if the kept ones do not give them.
    mean: Option<f64>,
    sd: Option<f64>,
}

/// Joins the rows of `samples.csv` and `thinned.csv`.
pub fn gather<'r>(rows: impl IntoIterator<Item = &'r Sample>, thinned: &[Thinned]) -> Samples {
    let mut samples: OrderedMap<&str, OrderedMap<RunId, RunValues>> = OrderedMap::new();
    for row in rows {
        let run = samples.entry(&row.metric).or_default().entry((row.point, row.seed)).or_default();
        run.of_kind(row.censored).kept.push(row.value);
    }
    for row in thinned {
        let run = samples.get_mut(row.metric.as_str()).and_then(|runs| runs.get_mut(&(row.point, row.seed)));
        if let Some(values) = run.map(|run| run.of_kind(row.censored))
            && let Some(weights) = row.weights(values.kept.len())
        {
            values.kept.sort_by(f64::total_cmp);
            values.weights = weights;
            values.mean = Some(row.mean);
            values.sd = Some(row.sd);
        }
    }
    samples.into_iter().map(|(metric, runs)| (metric.to_owned(), runs)).collect()
}

/// The same, completed from `runs.csv` where values are missing.
pub(crate) fn of_experiment(experiment: &Experiment) -> Samples {
    let mut samples = gather(&experiment.samples, &experiment.thinned);
    for (metric, runs) in &mut samples {
        let places = ["n", "mean", "max"].map(|figure| {
            let name = format!("{metric}.{figure}");
            experiment.columns_of(&[Role::Metric, Role::Text]).position(|column| column.name == name)
        });
        for run in &experiment.runs {
            let [count, mean, max] = places.map(|place| match run.values[place?] {
                Value::Number(number) => Some(number),
                _ => None,
            });
            if let Some((values, count)) = runs.get_mut(&(run.point, run.seed)).zip(count)
                && count as u32 as usize > values.count()
                // A value that is not finite counts, too, but it has no row and leaves no mean.
                && (mean.is_some() || values.finished.kept.is_empty())
            {
                values.estimate(count as u32, mean, max);
            }
        }
    }
    samples
}

/// What the reader must know about thinned values.
pub(crate) fn remarks(samples: &Samples) -> Vec<About> {
    let metrics = |is_meant: fn(&OrderedMap<RunId, RunValues>) -> bool| {
        let names: Vec<String> =
            samples.iter().filter(|(_, runs)| is_meant(runs)).map(|(name, _)| format!("`{name}`")).collect();
        (!names.is_empty()).then(|| listed(&names, "and"))
    };
    let estimated = metrics(|runs| runs.values().any(|run| run.is_estimated)).map(|names| {
        About::warning(format!(
            "the folder has only thinned values of {names}, so pooled medians, percentiles, deviations, minima and distributions may be \
             wrong; means and runs.csv are right: run the experiment again"
        ))
    });
    let coarse = metrics(is_coarse).map(|names| {
        model_note(&format!(
            "So many runs leave room for few values of {names}. Pooled percentiles may be off by more than {} % of the values; those in \
             runs.csv are exact.",
            100.0 * RANK_ERROR_MAX
        ))
    });
    estimated.into_iter().chain(coarse).collect()
}

/// The warning for a folder from before `thinned.csv`, whose long series kept only every second or fourth change.
pub(crate) fn of_old_series(experiment: &Experiment) -> Option<About> {
    const ROWS_MAX: usize = 10_000;
    const ROWS_OF_ALL_RUNS_MAX: usize = 8_000_000;
    let shares = experiment.runs.len() * experiment.columns_of(&[Role::Sample]).count();
    let kept_max = (ROWS_OF_ALL_RUNS_MAX / shares.max(1)).min(ROWS_MAX);
    let mut series =
        experiment.series.chunk_by(|a, b| (a.point, a.seed, &a.name) == (b.point, b.seed, &b.name));
    let name = &series.find(|rows| 2 * rows.len() > kept_max)?[0].name;
    Some(About::warning(format!(
        "the folder may have only some changes of `{name}`, so a chart over time may be wrong: run the experiment again"
    )))
}

/// Whether twice the standard error of a rank can exceed the limit at some point. That of one run is at most half its step.
fn is_coarse(runs: &OrderedMap<RunId, RunValues>) -> bool {
    let runs: Vec<_> = runs.iter().filter(|(_, run)| !run.is_estimated).collect();
    runs.chunk_by(|((one, _), _), ((other, _), _)| one == other).any(|point| {
        let steps = point.iter().filter_map(|(_, run)| run.finished.weights.iter().max());
        let squares: f64 = steps.map(|step| f64::from(*step) * f64::from(*step)).sum();
        squares.sqrt() > RANK_ERROR_MAX * point.iter().map(|(_, run)| run.count() as f64).sum::<f64>()
    })
}

impl RunValues {
    /// All values of a run.
    #[must_use]
    pub fn new(finished: Vec<f64>, censored: Vec<f64>) -> Self {
        let [finished, censored] = [finished, censored].map(|kept| Values { kept, ..Values::default() });
        Self { finished, censored, is_estimated: false }
    }

    /// The values of runs with different seeds.
    #[must_use]
    pub fn pool(runs: &[Self]) -> Pool {
        Pool::weighted((0..).zip(runs))
    }

    /// The mean if all censored values ended at once.
    #[must_use]
    pub fn mean_so_far(&self) -> Option<f64> {
        let Some(open) = self.censored.mean() else { return self.finished.mean() };
        let share = self.censored.count() as f64 / self.count() as f64;
        Some((1.0 - share) * self.finished.mean().unwrap_or(open) + share * open)
    }

    /// A quantile if all censored values went on for a given time longer.
    pub(crate) fn quantile_after(&self, more: f64, share: f64) -> Option<f64> {
        let later = self.censored.weighted().map(|(so_far, weight)| (so_far + more, weight));
        let mut all: Vec<(f64, u32)> = self.finished.weighted().chain(later).collect();
        all.sort_by(|a, b| a.0.total_cmp(&b.0));
        let quantile = all.into_iter().collect::<crate::stats::Ranked>().quantile(share)?;
        // Interpolation towards an endless value gives no number.
        Some(if quantile.is_nan() { f64::INFINITY } else { quantile })
    }

    pub(crate) fn count(&self) -> usize {
        self.finished.count() + self.censored.count()
    }

    fn of_kind(&mut self, is_censored: bool) -> &mut Values {
        if is_censored { &mut self.censored } else { &mut self.finished }
    }

    /// Shares the missing values evenly among the kept ones. Extremes stand only for themselves, if there are others.
    fn estimate(&mut self, count: u32, mean: Option<f64>, max: Option<f64>) {
        let mut finished = std::mem::take(&mut self.finished.kept);
        finished.extend(max.filter(|max| finished.iter().all(|value| value < max)));
        *self = Self { is_estimated: true, ..Self::new(finished, std::mem::take(&mut self.censored.kept)) };
        self.finished.mean = mean;
        let missing = u64::from(count) - self.count() as u64;
        let spared = usize::from(self.finished.count().max(self.censored.count()) > 2);
        let mut sharing = Vec::new();
        for values in [&mut self.finished, &mut self.censored] {
            values.kept.sort_by(f64::total_cmp);
            values.weights = vec![1; values.kept.len()];
            sharing.extend(values.weights.iter_mut().skip(spared).rev().skip(spared));
        }
        let parts = sharing.len() as u64;
        for (part, weight) in (0..).zip(sharing) {
            *weight += ((part + 1) * missing / parts - part * missing / parts) as u32;
        }
    }
}

impl Values {
    /// Each kept value as often as it counts.
    pub fn repeated(&self) -> impl Iterator<Item = f64> {
        self.weighted().flat_map(|(value, weight)| std::iter::repeat_n(value, weight as usize))
    }

    pub(crate) fn weighted(&self) -> impl Iterator<Item = (f64, u32)> {
        self.kept.iter().enumerate().map(|(at, value)| (*value, self.weights.get(at).copied().unwrap_or(1)))
    }

    /// The number of measured values.
    pub(crate) fn count(&self) -> usize {
        self.kept.len().max(self.weights.iter().map(|weight| *weight as usize).sum())
    }

    pub(crate) fn mean(&self) -> Option<f64> {
        self.mean.or_else(|| mean(&self.kept))
    }

    /// 0 below two values.
    pub(crate) fn standard_deviation(&self) -> f64 {
        match (self.sd, self.mean) {
            (Some(sd), _) => sd,
            (None, Some(mean)) if self.count() > 1 => {
                let squares = self
                    .weighted()
                    .map(|(value, weight)| f64::from(weight) * (value - mean) * (value - mean));
                (squares.sum::<f64>() / (self.count() - 1) as f64).sqrt()
            }
            _ => standard_deviation(&self.kept).unwrap_or_default(),
        }
    }
}
