//! An experiment with an index over it: the questions that summaries, charts and tables ask.

mod extent;

use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use crate::censored::Censored;
use crate::failures::{Failed, FailingKind};
use crate::paired::ComparedMetric;
use crate::quantity::sort_naturally;
use crate::requests::RequestTables;
use crate::rows::{Chart, Column, Role, Run, Value};
use crate::samples::{self, RunValues, Samples};
use crate::scale::Scale;
use crate::stats::Pool;
use crate::{Experiment, Quantity};

/// The quantiles that `runs.csv` has of a sampled metric, with their shares.
const QUANTILES: [(&str, f64); 4] = [("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("max", 1.0)];

/// The checks whose violation ends a run early.
const ABORTS: [&str; 4] = ["no-panic", "no-hang", "bounded-run", "machine"];

/// The runs that a test may compare. The counts and samples of an aborted one cover less time than those of its partner.
pub(crate) fn complete<'e>(runs: &[&'e Run]) -> Vec<&'e Run> {
    runs.iter()
        .copied()
        .filter(|run| !run.violated.iter().any(|check| ABORTS.contains(&check.as_str())))
        .collect()
}

pub(crate) struct Data<'e> {
    pub(crate) experiment: &'e Experiment,
    pub(crate) requests: &'e RequestTables,
    /// By point.
    pub(crate) failing_kinds: OrderedMap<u32, FailingKind<'e>>,
    /// The scale of each column in the table of results. Charts and other tables prefer it.
    pub(crate) scales: OrderedMap<&'e str, Scale>,
    keys: OrderedMap<&'e str, usize>,
    /// For each key, its values and their places in the reader's order.
    levels: Vec<OrderedMap<&'e str, usize>>,
    values: OrderedMap<&'e str, usize>,
    columns: OrderedMap<&'e str, &'e Column>,
    /// The finished and the unfinished values of each run.
    pub(crate) samples: Samples,
    /// The metrics of the scenario's comparisons.
    pub(crate) compared: Vec<ComparedMetric>,
    /// The scenario's charts, with one metric each.
    pub(crate) charts: Vec<Chart>,
    /// The first chart that has a figure for each point. The table of results begins with that figure.
    pub(crate) first_chart: Option<Chart>,
    /// By metric and point: see [`extent::remainders`].
    remainders: OrderedMap<String, OrderedMap<u32, f64>>,
}

impl<'e> Data<'e> {
    pub(crate) fn new(experiment: &'e Experiment) -> Data<'e> {
        Data::of(experiment, samples::of_experiment(experiment))
    }

    pub(crate) fn of(experiment: &'e Experiment, samples: Samples) -> Data<'e> {
        let position = |roles: &[Role]| {
            places(&experiment.columns_of(roles).map(|column| column.name.as_str()).collect::<Vec<_>>())
        };
        Data {
            experiment,
            requests: &experiment.requests,
            failing_kinds: FailingKind::by_point(&experiment.requests),
            scales: OrderedMap::new(),
            keys: position(&[Role::Key]),
            levels: (0..experiment.columns_of(&[Role::Key]).count())
                .map(|at| levels(experiment, at))
                .collect(),
            values: position(&[Role::Metric, Role::Text]),
            columns: experiment.columns.iter().map(|column| (column.name.as_str(), column)).collect(),
            compared: Vec::new(),
            charts: crate::chart::of_single_metrics(&experiment.charts),
            first_chart: None,
            remainders: samples
                .iter()
                .map(|(metric, runs)| (metric.clone(), extent::remainders(runs)))
                .collect(),
            samples,
        }
    }

    pub(crate) fn column(&self, name: &str) -> Option<&'e Column> {
        self.columns.get(name).copied()
    }

    /// The metric of that name, per run or sampled.
    pub(crate) fn metric(&self, name: &str) -> Option<&'e Column> {
        self.column(name).filter(|column| matches!(column.role, Role::Metric | Role::Sample))
    }

    pub(crate) fn has_key(&self, name: &str) -> bool {
        self.keys.contains_key(name)
    }

    /// What a run has under a key; empty for the empty name and for unknown ones.
    pub(crate) fn key(&self, run: &'e Run, name: &str) -> &'e str {
        self.keys.get(name).map_or("", |at| &run.keys[*at])
    }

    /// What a run has in a column of its own.
    pub(crate) fn value(&self, run: &'e Run, name: &str) -> &'e Value {
        self.values.get(name).map_or(&Value::Empty, |at| &run.values[*at])
    }

    /// All values of a metric over some runs.
    pub(crate) fn pool(&self, metric: &str, runs: &[&'e Run]) -> Pool {
        if self.is_sampled(metric) {
            let pool =
                Pool::weighted(runs.iter().filter_map(|run| Some((run.seed, self.sampled(run, metric)?))));
            return match runs {
                [only] if pool.is_thinned() => {
                    let exact =
                        |(figure, share)| Some((share, self.number(only, &format!("{metric}.{figure}"))?));
                    pool.with_quantiles(QUANTILES.into_iter().filter_map(exact).collect())
                }
                _ => pool,
            };
        }
        // A column with one number per run has a censored value instead where the run ended too early.
        let of_run = |run: &&'e Run| match self.lower_bound(run, metric) {
            Some(bound) => [None, Some(bound)],
            None => [self.number(run, metric), None],
        };
        let values: Vec<[Option<f64>; 2]> = runs.iter().map(of_run).collect();
        let all = runs.iter().zip(&values);
        Pool::seeded(all.map(|(run, [number, bound])| (run.seed, number.as_slice(), bound.as_slice())))
    }

    /// What the number of a run is at least, if it is censored itself, or is a figure that censored values leave open.
    fn lower_bound(&self, run: &'e Run, column: &str) -> Option<f64> {
        let number = self.number(run, column);
        if let Some(values) = self.sampled(run, column) {
            // Unlike the censored value, a total leaves out the warm-up.
            return values.censored.kept.first().map(|bound| number.unwrap_or(*bound));
        }
        if number.is_some() {
            return None;
        }
        let (metric, figure) = column.rsplit_once('.')?;
        let values = self.sampled(run, metric)?;
        if figure == "mean" { values.mean_so_far() } else { values.quantile_after(0.0, share_of(figure)?) }
    }

    /// The metric whose values a column rests on, and how many of these are censored in some runs. `latency_ms.mean` rests
    /// on the values of `latency_ms`; their number, `latency_ms.n`, counts the censored ones like all others.
    pub(crate) fn censored<'n>(&self, column: &'n str, runs: &[&Run]) -> (&'n str, Censored) {
        let metric = match column.rsplit_once('.') {
            Some((stem, figure)) if figure != "n" && self.is_sampled(stem) => stem,
            _ => column,
        };
        let failed = self.column(metric).and_then(|metric| Failed::behind(metric, self, runs));
        let mut censored = Censored { failed, ..Censored::default() };
        let Some(samples) = self.samples.get(metric) else { return (metric, censored) };
        let own = self.values.get(metric);
        for run in runs {
            if let Some(values) = samples.get(&(run.point, run.seed)) {
                censored.count += values.censored.count();
                censored.all += values.count();
                censored.is_estimated |= values.is_estimated;
            } else {
                censored.all +=
                    usize::from(own.is_some_and(|at| matches!(run.values[*at], Value::Number(_))));
            }
        }
        (metric, censored)
    }

    fn sampled(&self, run: &Run, metric: &str) -> Option<&RunValues> {
        self.samples.get(metric)?.get(&(run.point, run.seed))
    }

    fn is_sampled(&self, metric: &str) -> bool {
        self.column(metric).is_some_and(|column| column.role == Role::Sample)
    }

    /// The mean of each run that has one, with its seed.
    pub(crate) fn means(&self, metric: &str, runs: &[&'e Run]) -> Vec<(u64, f64)> {
        let column = format!("{metric}.mean");
        let mean = |run: &&'e Run| match self.is_sampled(metric) {
            true => self.number(run, &column).or_else(|| self.sampled(run, metric)?.finished.mean()),
            false => self.number(run, metric),
        };
        runs.iter().filter_map(|run| Some((run.seed, mean(run)?))).collect()
    }

    fn number(&self, run: &'e Run, metric: &str) -> Option<f64> {
        match self.value(run, metric) {
            Value::Number(number) => Some(*number),
            _ => None,
        }
    }

    /// The runs of each point, by the point's index.
    pub(crate) fn points(&self) -> OrderedMap<u32, Vec<&'e Run>> {
        let mut points: OrderedMap<u32, Vec<&Run>> = OrderedMap::new();
        for run in &self.experiment.runs {
            points.entry(run.point).or_default().push(run);
        }
        points
    }

    /// Runs by what they have under a key, in the reader's order; all under `""` for the empty name.
    pub(crate) fn by_key(&self, key: &str, runs: &[&'e Run]) -> Vec<(&'e str, Vec<&'e Run>)> {
        let mut levels: OrderedMap<(usize, &str), Vec<&Run>> = OrderedMap::new();
        for run in runs {
            let level = self.key(run, key);
            levels.entry((self.place(key, level), level)).or_default().push(run);
        }
        levels.into_iter().map(|((_, level), runs)| (level, runs)).collect()
    }

    /// The keys that have several values among some runs.
    pub(crate) fn varying(&self, runs: &[&'e Run]) -> Vec<&'e str> {
        let keys = self.experiment.columns_of(&[Role::Key]).enumerate();
        let varies = |at: usize| runs.iter().any(|run| run.keys[at] != runs[0].keys[at]);
        keys.filter(|(at, _)| varies(*at)).map(|(_, key)| key.name.as_str()).collect()
    }

    /// Runs by their values of some keys, in the reader's order.
    pub(crate) fn by_keys(&self, keys: &[&str], runs: &[&'e Run]) -> Vec<Vec<&'e Run>> {
        let mut cells: OrderedMap<Vec<usize>, Vec<&Run>> = OrderedMap::new();
        for run in runs {
            let places = keys.iter().map(|key| self.place(key, self.key(run, key)));
            cells.entry(places.collect()).or_default().push(run);
        }
        cells.into_values().collect()
    }

    /// A run's values of some keys: `protocol = raft, nodes = 5`.
    pub(crate) fn labels(&self, keys: &[&str], run: &'e Run) -> String {
        keys.iter().map(|key| format!("{key} = {}", self.key(run, key))).collect::<Vec<_>>().join(", ")
    }

    /// The place of a value among all that the experiment has under a key, whichever a chart shows.
    pub(crate) fn place(&self, key: &str, level: &str) -> usize {
        self.keys.get(key).and_then(|at| self.levels[*at].get(level).copied()).unwrap_or(0)
    }

    /// The runs that a filter such as `protocol=raft;seed=3` selects.
    pub(crate) fn select(&self, filter: &str) -> Result<Vec<&'e Run>, String> {
        let mut runs: Vec<&Run> = self.experiment.runs.iter().collect();
        for condition in filter.split(';').map(str::trim).filter(|condition| !condition.is_empty()) {
            let (key, wanted) = condition
                .split_once('=')
                .map(|(key, wanted)| (key.trim(), wanted.trim()))
                .filter(|(key, _)| self.has_key(key) || ["point", "seed"].contains(key))
                .ok_or_else(|| {
                    format!("filter: expected `key=value` with a swept key, found `{condition}`")
                })?;
            runs.retain(|run| match key {
                "point" => run.point.to_string() == wanted,
                "seed" => run.seed.to_string() == wanted,
                _ => self.key(run, key) == wanted,
            });
        }
        Ok(runs)
    }
}

/// Whether a seed names one run only.
pub(crate) fn is_one_point(runs: &[&Run]) -> bool {
    runs.windows(2).all(|pair| pair[0].point == pair[1].point)
}

fn share_of(figure: &str) -> Option<f64> {
    QUANTILES.into_iter().find(|(name, _)| *name == figure).map(|(_, share)| share)
}

/// Quantities by value; words as the sweep lists them.
fn levels(experiment: &Experiment, key: usize) -> OrderedMap<&str, usize> {
    let mut seen = OrderedSet::new();
    let runs = experiment.runs.iter().map(|run| run.keys[key].as_str());
    let mut listed: Vec<&str> = runs.filter(|level| seen.insert(*level)).collect();
    if Quantity::parse_all(listed.iter().copied()).is_some() {
        sort_naturally(&mut listed);
    }
    places(&listed)
}

fn places<'n>(names: &[&'n str]) -> OrderedMap<&'n str, usize> {
    names.iter().copied().zip(0..).collect()
}
