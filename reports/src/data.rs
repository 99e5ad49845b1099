//! An experiment with an index over it: the questions that summaries, charts and tables ask.

mod extent;

use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use crate::censored::Censored;
use crate::failures::{Failed, FailingKind};
use crate::paired::ComparedMetric;
use crate::quantity::sort_naturally;
use crate::requests::RequestTables;
use crate::rows::{Chart, Column, Role, Run, Value};
use crate::scale::Scale;
use crate::stats::{self, Pool};
use crate::{Experiment, Quantity, sample_columns, sample_values};

type RunId = (u32, u64);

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
    samples: OrderedMap<&'e str, OrderedMap<RunId, [Vec<f64>; 2]>>,
    /// The metrics of the scenario's comparisons.
    pub(crate) compared: Vec<ComparedMetric>,
    /// The first chart that has a figure for each point. The table of results begins with that figure.
    pub(crate) first_chart: Option<Chart>,
    /// By metric and point: see [`extent::remainders`].
    remainders: OrderedMap<&'e str, OrderedMap<u32, f64>>,
}

impl<'e> Data<'e> {
    pub(crate) fn new(experiment: &'e Experiment) -> Data<'e> {
        let position = |roles: &[Role]| {
            places(&experiment.columns_of(roles).map(|column| column.name.as_str()).collect::<Vec<_>>())
        };
        let mut samples: OrderedMap<&str, OrderedMap<RunId, [Vec<f64>; 2]>> = OrderedMap::new();
        for sample in &experiment.samples {
            let of_metric = samples.entry(&sample.metric).or_default();
            let of_run = of_metric.entry((sample.point, sample.seed)).or_default();
            of_run[usize::from(sample.censored)].push(sample.value);
        }
        Data {
            experiment,
            requests: RequestTables::EMPTY,
            failing_kinds: OrderedMap::new(),
            scales: OrderedMap::new(),
            keys: position(&[Role::Key]),
            levels: (0..experiment.columns_of(&[Role::Key]).count())
                .map(|at| levels(experiment, at))
                .collect(),
            values: position(&[Role::Metric, Role::Text]),
            columns: experiment.columns.iter().map(|column| (column.name.as_str(), column)).collect(),
            compared: Vec::new(),
            first_chart: None,
            remainders: samples.iter().map(|(metric, runs)| (*metric, extent::remainders(runs))).collect(),
            samples,
        }
    }

    pub(crate) fn with_requests(self, requests: &'e RequestTables) -> Data<'e> {
        Data { requests, failing_kinds: FailingKind::by_point(requests), ..self }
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

    /// Whether `runs.csv` has a metric or an outcome of that name.
    pub(crate) fn is_value(&self, name: &str) -> bool {
        self.values.contains_key(name)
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
        let samples = self.samples.get(metric);
        let sampled = |run: &&Run| match samples.and_then(|samples| samples.get(&(run.point, run.seed))) {
            Some([finished, unfinished]) => (finished.as_slice(), unfinished.as_slice()),
            None => (&[][..], &[][..]),
        };
        if self.is_sampled(metric) {
            let pool = Pool::seeded(runs.iter().map(|run| {
                let (finished, unfinished) = sampled(run);
                (run.seed, finished, unfinished)
            }));
            let is_thinned = runs.iter().any(|run| self.count_if_thinned(run, metric).is_some());
            return if is_thinned { pool.with_means(&self.means(metric, runs)) } else { pool };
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
        let samples = |metric: &str| self.samples.get(metric)?.get(&(run.point, run.seed));
        let number = self.number(run, column);
        if let Some([_, unfinished]) = samples(column) {
            // Unlike the censored value, a total leaves out the warm-up.
            return unfinished.first().map(|bound| number.unwrap_or(*bound));
        }
        if number.is_some() {
            return None;
        }
        let (metric, _) = column.rsplit_once('.')?;
        let values = samples(metric)?.concat();
        let place = sample_columns(self.column(metric)?).iter().position(|own| own.name == column)?;
        match sample_values(&values, &[])[place] {
            Value::Number(bound) => Some(bound),
            _ => None,
        }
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
            if let Some([finished, unfinished]) = samples.get(&(run.point, run.seed)) {
                censored.count += unfinished.len();
                censored.all += finished.len() + unfinished.len();
            } else {
                censored.all +=
                    usize::from(own.is_some_and(|at| matches!(run.values[*at], Value::Number(_))));
            }
        }
        censored.is_thinned =
            censored.is_any() && runs.iter().any(|run| self.count_if_thinned(run, metric).is_some());
        (metric, censored)
    }

    /// The number of values that a run has measured, if `samples.csv` has only some of them.
    fn count_if_thinned(&self, run: &Run, metric: &str) -> Option<f64> {
        let [finished, unfinished] = self.samples.get(metric)?.get(&(run.point, run.seed))?;
        let Value::Number(count) = run.values[*self.values.get(format!("{metric}.n").as_str())?] else {
            return None;
        };
        (count > (finished.len() + unfinished.len()) as f64).then_some(count)
    }

    fn is_sampled(&self, metric: &str) -> bool {
        self.column(metric).is_some_and(|column| column.role == Role::Sample)
    }

    /// The mean of each run that has one, with its seed.
    pub(crate) fn means(&self, metric: &str, runs: &[&'e Run]) -> Vec<(u64, f64)> {
        let samples = self.samples.get(metric);
        let mean = |run: &&'e Run| match self.is_sampled(metric) {
            true if self.count_if_thinned(run, metric).is_some() => {
                self.number(run, &format!("{metric}.mean"))
            }
            true => stats::mean(&samples?.get(&(run.point, run.seed))?[0]),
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
