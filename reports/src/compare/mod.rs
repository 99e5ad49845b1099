//! Several experiments side by side: metric by metric, and point by point where all have swept the same keys.

mod draw;
mod joined;
mod page;
mod pieces;
mod verdict;

use crate::alerts::Alerts;
use crate::broken;
use crate::censored::{self, Censored};
use crate::chart;
use crate::data::{Data, complete, is_one_point};
use crate::markup::Markup;
use crate::preview::Preview;
use crate::rows::{About, Chart, Column, Parameter, Role, Run, Verdict};
use crate::samples::{self, Samples};
use crate::stats::{Contrast, Evidence, Interval, KolmogorovSmirnov, Pool, RunFigures, Standing};
use crate::{Error, Experiment, Result};
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::{OrderedMap, OrderedSet};
use std::path::Path;

/// The maximum number of folders that are compared at once: each is a column of the tables and a letter.
const FOLDERS_MAX: usize = 12;

/// Two experiments or more, and how far each is from the first.
#[derive(Debug)]
pub struct Comparison {
    /// The swept keys by which points were matched; none if all runs of each side are taken together.
    pub keys: Vec<String>,
    /// One row for each metric and matched point.
    pub rows: Vec<Row>,
    sides: Vec<Side>,
    /// The number of matched points.
    points: usize,
    /// What was left out.
    notes: Vec<String>,
    /// What was taken together, and the warnings of the sides. They stand before the answer.
    cautions: Vec<String>,
    /// The beginning of the labels for LaTeX; may be empty.
    pub label_prefix: String,
    /// Which metrics have censored values, if any has.
    censored: Option<String>,
    /// All as one experiment, for the charts.
    joined: Experiment,
    joined_samples: Samples,
    /// Whether all sides have the same runs, with the same digests and values.
    is_identical: bool,
}

/// One metric at one matched point.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// The point's swept values, in the order of the keys.
    pub keys: Vec<String>,
    /// The metric's name.
    pub metric: String,
    /// Its unit.
    pub unit: String,
    /// Each side.
    pub sides: Vec<Center>,
    /// Each side but the first, against the first.
    pub differences: Vec<Difference>,
    /// The matched point's place.
    place: usize,
    /// It is a figure of a sampled metric's values, which have rows of their own.
    is_derived: bool,
    /// The censored values of each side.
    censored: Vec<Censored>,
    /// For each difference, what holds whatever becomes of them.
    evidence: Vec<Evidence>,
    /// For each difference, what its corrected p-value means.
    standings: Vec<Standing>,
    /// Of the values of all sides, censored ones included.
    largest: f64,
}

/// Where one side lies.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Center {
    /// Runs with a value.
    pub runs: usize,
    /// Values in them.
    pub values: usize,
    /// The mean over runs.
    pub mean: Option<f64>,
    /// Its 95 % interval.
    pub mean_interval: Option<Interval>,
    /// The median of all values.
    pub median: Option<f64>,
    /// Its 95 % interval.
    pub interval: Option<Interval>,
}

/// How far one side is from the first.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Difference {
    /// The means, and the test of their difference. If censored values could reverse its sign, it has no interval or ratio, and at most the
    /// p-value of a bound.
    pub contrast: Contrast,
    /// Its p-value, corrected for the number of comparisons.
    pub corrected: Option<f64>,
    /// How far apart the distributions are; its probability is that for the runs' means, because only runs are independent.
    pub distance: KolmogorovSmirnov,
}

/// What is compared.
#[derive(Debug)]
struct Side {
    /// The folder, as the user calls it.
    path: String,
    /// Its letter, and the end of the path, as far as it tells the sides apart.
    label: String,
    about: Vec<About>,
    parameters: Vec<Parameter>,
    runs: usize,
    violated: usize,
    /// What its checks came to; empty without checks.
    checks: String,
    alerts: Alerts,
    /// Its first violations, for the page.
    violations: Markup,
    is_preview: bool,
}

/// The runs of each side that are compared with each other.
struct Match<'e> {
    keys: Vec<String>,
    runs: Vec<Vec<&'e Run>>,
}

/// Compares run folders, each with the first.
///
/// # Errors
/// If one cannot be read, or they have no metric in common.
pub fn compare(dirs: &[&Path]) -> Result<Comparison> {
    if !(2..=FOLDERS_MAX).contains(&dirs.len()) {
        return Err(Error::Apart(format!("expected 2 to {FOLDERS_MAX} folders, found {}", dirs.len())));
    }
    let experiments = dirs.iter().map(|dir| Experiment::read(dir)).collect::<Result<Vec<_>>>()?;
    let data: Vec<Data<'_>> = experiments.iter().map(Data::new).collect();
    let (mut notes, mut cautions) = (Vec::new(), Vec::new());
    for (letter, experiment) in ('A'..).zip(&experiments) {
        let runs = experiment.runs.len();
        match runs - complete(&Vec::from_iter(&experiment.runs)).len() {
            0 => {}
            all if all == runs => {
                return Err(Error::Apart(format!("in {letter}, all runs failed before their end")));
            }
            some => cautions.push(format!(
                "in {letter}, {some} of {runs} runs failed before their end, and are left out"
            )),
        }
    }
    let metrics = common(&experiments, &mut notes);
    let (keys, matches) = matched(&data, &mut notes, &mut cautions);
    let mut rows = Vec::new();
    let mut is_single = false;
    let mut unfinished = Vec::new();
    for metric in &metrics {
        for (place, at) in matches.iter().enumerate() {
            let pools: Vec<Pool> =
                data.iter().zip(&at.runs).map(|(data, runs)| data.pool(&metric.name, runs)).collect();
            is_single |= pools.iter().any(|pool| pool.runs() == 1 && !pool.is_one_per_run());
            let has_values = pools.iter().all(|pool| !pool.is_empty());
            match row(metric, place, at, pools, &data) {
                Some(row) => rows.push(row),
                None if has_values && !is_derived(&experiments[0], metric) => {
                    unfinished.push(metric.name.as_str())
                }
                None => {}
            }
        }
    }
    if rows.is_empty() {
        let problem = "the folders have no common metric with values on all sides; compare results of the same \
                       protocol";
        return Err(Error::Apart(problem.into()));
    }
    if is_single {
        notes.push(
            "A single run has no interval and no test, because its values depend on each other.".into(),
        );
    }
    unfinished.dedup();
    if !unfinished.is_empty() {
        notes.push(format!(
            "Not compared where all values of a side are censored: {}.",
            unfinished.join(", ")
        ));
    }
    correct(&mut rows);
    let labels = labels(dirs);
    let (joined, joined_samples) = joined::join(&data, &keys, &matches, &metrics, &rows, &labels);
    let is_drawable =
        |chart: &Chart| chart::can_draw(&chart.title) && labels.iter().all(|it| chart::can_draw(it));
    let undrawable = joined.charts.iter().filter(|chart| !is_drawable(chart));
    cautions.extend(chart::warning(undrawable.map(|chart| chart.name.as_str())));
    let names: Vec<&str> = metrics.iter().map(|metric| metric.name.as_str()).collect();
    let sides = dirs.iter().zip(labels).zip(&data);
    let sides =
        sides.map(|((dir, label), data)| Side::new(dir, label, data, &names)).collect::<Result<_>>()?;
    let mut counts = Vec::new();
    for (letter, data) in ('A'..).zip(&data) {
        cautions.extend(data.experiment.warnings().map(|warning| format!("in {letter}, {warning}")));
        for remark in samples::remarks(&data.samples) {
            match remark.is_warning() {
                true => cautions.push(format!("in {letter}, {}", remark.value)),
                false => notes.push(format!("note: in {letter}, {}", remark.value)),
            }
        }
        let runs: Vec<&Run> = data.experiment.runs.iter().collect();
        for (metric, count) in metrics.iter().map(|metric| data.censored(&metric.name, &runs)) {
            counts.push((format!("{metric} in {letter}"), count));
        }
    }
    let is_identical = experiments.windows(2).all(|pair| {
        let [one, other] = [&pair[0], &pair[1]].map(|it| (&it.columns, &it.runs, &it.samples, &it.series));
        one == other
    });
    Ok(Comparison {
        keys,
        rows,
        sides,
        points: matches.len(),
        notes,
        cautions,
        label_prefix: String::new(),
        censored: censored::note(counts),
        joined,
        joined_samples,
        is_identical,
    })
}

impl Comparison {
    /// The rows of the metrics themselves. Where censored values leave the difference of the means open, that of the medians follows.
    fn main_rows(&self) -> Vec<&Row> {
        let mut main = Vec::new();
        for of_metric in self.rows.chunk_by(|a, b| a.metric == b.metric).filter(|rows| !rows[0].is_derived) {
            let median = format!("{}.p50", of_metric[0].metric);
            let is_open = |place| {
                of_metric
                    .iter()
                    .any(|row| row.place == place && row.evidence.iter().any(Evidence::is_withheld))
            };
            main.extend(of_metric);
            main.extend(self.rows.iter().filter(|row| row.metric == median && is_open(row.place)));
        }
        main
    }
}

/// The line that says so, if all folders of a comparison have the same runs.
#[must_use]
pub fn line_if_identical(comparison: &Comparison) -> Option<String> {
    comparison.identity().map(|sentence| crate::grid::terminal_line(&sentence) + "\n")
}

/// Corrects the p-values of the metrics for their number, and apart from these those of derived figures.
fn correct(rows: &mut [Row]) {
    for is_derived in [false, true] {
        let family = rows.iter().filter(|row| row.is_derived == is_derived);
        let mut all =
            Evidence::judge(&family.flat_map(|row| row.evidence.clone()).collect::<Vec<_>>()).into_iter();
        for row in rows.iter_mut().filter(|row| row.is_derived == is_derived) {
            for (found, judged) in row.differences.iter_mut().zip(&mut all) {
                found.corrected = judged.p_value;
                row.standings.push(judged.standing);
            }
        }
    }
}

impl Side {
    fn new(path: &Path, label: String, data: &Data<'_>, metrics: &[&str]) -> Result<Side> {
        let (experiment, verdicts) = (data.experiment, crate::Verdicts::read(path)?);
        let checks = broken::results(&experiment.checks, &verdicts);
        let alerts = Alerts::new(data, &verdicts, metrics);
        let all = [experiment.violations.clone(), verdicts.violations()].concat();
        let violations = crate::page::violations(experiment, &all, "violations.csv");
        let is_preview = Preview::of(experiment).is_some();
        let violated = experiment.runs.iter().filter(|run| run.verdict == Verdict::Violated).count();
        let (about, parameters) = (experiment.about.clone(), experiment.parameters.clone());
        let (path, runs) = (path.display().to_string(), experiment.runs.len());
        Ok(Side { path, label, about, parameters, runs, violated, checks, alerts, violations, is_preview })
    }

    fn letter(&self) -> &str {
        &self.label[..1]
    }
}

/// The metrics that all have: what is sampled, what each run has, then figures of what is sampled.
fn common<'e>(experiments: &'e [Experiment], notes: &mut Vec<String>) -> Vec<&'e Column> {
    let measured = |experiment: &'e Experiment| experiment.columns_of(&[Role::Metric, Role::Sample]);
    let (mut alike, mut unlike, mut names) = (Vec::new(), Vec::new(), OrderedMap::new());
    for column in experiments.iter().flat_map(measured) {
        *names.entry(column.name.as_str()).or_insert(0) += 1;
    }
    let (first, others) =
        experiments.split_first().map_or((None, &[][..]), |(first, rest)| (Some(first), rest));
    for column in
        first.into_iter().flat_map(measured).filter(|column| names[column.name.as_str()] > others.len())
    {
        let is_alike = |other: &'e Experiment| {
            let found = measured(other).find(|known| known.name == column.name);
            found.is_some_and(|found| (found.role, &found.unit) == (column.role, &column.unit))
        };
        if others.iter().all(is_alike) { &mut alike } else { &mut unlike }.push(column);
    }
    if !unlike.is_empty() {
        let names: Vec<&str> = unlike.iter().map(|column| column.name.as_str()).collect();
        notes.push(format!(
            "Not compared, because kind or unit differ between the sides: {}.",
            names.join(", ")
        ));
    }
    let only = names.values().filter(|count| **count <= others.len()).count();
    if only > 0 {
        notes.push(format!("Metrics that not all sides have, not compared: {only}."));
    }
    if let Some(first) = first {
        alike.cold_sort_by_key(|column| (is_derived(first, column), column.role != Role::Sample));
    }
    alike
}

/// Whether a metric is `x.p50` or the like of a sampled metric `x`.
fn is_derived(experiment: &Experiment, column: &Column) -> bool {
    let stem = column.name.rsplit_once('.').map(|(stem, _)| stem);
    experiment.columns_of(&[Role::Sample]).any(|sampled| Some(sampled.name.as_str()) == stem)
}

/// Matches the points with the same swept values; takes all runs of each side if there are none.
fn matched<'e>(
    data: &[Data<'e>],
    notes: &mut Vec<String>,
    cautions: &mut Vec<String>,
) -> (Vec<String>, Vec<Match<'e>>) {
    let names = |data: &Data<'e>| -> Vec<String> {
        data.experiment.columns_of(&[Role::Key]).map(|key| key.name.clone()).collect()
    };
    let all: Vec<Vec<&Run>> =
        data.iter().map(|data| complete(&Vec::from_iter(&data.experiment.runs))).collect();
    let sides = || data.iter().zip(&all);
    let varying: OrderedSet<&str> = sides().flat_map(|(data, runs)| data.varying(runs)).collect();
    // A key with one value on each side, as after `--set protocol=ring`, may be the very thing that is compared.
    let tells_sides_apart = |key: &str| {
        let values: OrderedSet<&str> =
            sides().filter_map(|(data, runs)| Some(data.key(runs.first()?, key))).collect();
        values.len() > 1 && !varying.contains(key)
    };
    let mut keys = names(&data[0]);
    keys.retain(|key| data.iter().all(|data| data.has_key(key)) && !tells_sides_apart(key));
    let values = |data: &Data<'e>, run: &'e Run| -> Vec<String> {
        keys.iter().map(|key| data.key(run, key).to_owned()).collect()
    };
    let mut points: Vec<OrderedMap<Vec<String>, Vec<&Run>>> = vec![OrderedMap::new(); data.len()];
    for (data, points) in data.iter().zip(&mut points) {
        for run in data.points().into_values().flat_map(|runs| complete(&runs)) {
            points.entry(values(data, run)).or_default().push(run);
        }
    }
    let count: usize = points.iter().map(OrderedMap::len).sum();
    let mut matches = Vec::new();
    for first in data[0].points().into_values() {
        let keys = values(&data[0], first[0]);
        let runs: Option<Vec<Vec<&Run>>> = points.iter_mut().map(|points| points.remove(&keys)).collect();
        matches.extend(runs.map(|runs| Match { keys, runs }));
    }
    if matches.is_empty() || keys.is_empty() {
        if !varying.is_empty() {
            cautions
                .push("the sides have swept different values, so all runs of each side are pooled".into());
        }
        return (Vec::new(), vec![Match { keys: Vec::new(), runs: all }]);
    }
    for key in varying.iter().filter(|key| !keys.iter().any(|matched| matched == *key)) {
        cautions.push(format!("not all sides sweep {key}, so the runs of all its values are pooled"));
    }
    let alone = count - data.len() * matches.len();
    if alone > 0 {
        notes.push(format!("Points that not all sides have, not compared: {alone}."));
    }
    (keys, matches)
}

fn row(metric: &Column, place: usize, at: &Match<'_>, pools: Vec<Pool>, data: &[Data<'_>]) -> Option<Row> {
    let figures = |side: usize| {
        let data = &data[side];
        let runs = &at.runs[side];
        let extents = runs.iter().filter_map(|run| Some((run.seed, data.extent(run, &metric.name)?)));
        RunFigures {
            means: data.means(&metric.name, runs),
            extents: extents.collect(),
            is_one_point: is_one_point(runs),
            unfinished: crate::unfinished::shares(&[&metric.name], data, runs),
        }
    };
    let first = figures(0);
    let (mut differences, mut evidence) = (Vec::new(), Vec::new());
    for (side, pool) in pools.iter().enumerate().skip(1) {
        let second = figures(side);
        let found = Evidence::new(&first, &second);
        let mut contrast = found.of_finished?;
        contrast.p_value = found.p_value();
        contrast.test = found.test().unwrap_or(contrast.test);
        if found.is_withheld() {
            contrast.difference.interval = None;
            contrast.ratio = None;
        }
        if pools[0].ascending().is_empty() || pool.ascending().is_empty() {
            return None;
        }
        let distance = pools[0].finished().distance(pool.finished());
        let distance = KolmogorovSmirnov { distance, p_value: first.smirnov(&second)? };
        differences.push(Difference { contrast, corrected: None, distance });
        evidence.push(found);
    }
    let center = |pool: &Pool| Center {
        runs: pool.runs(),
        values: pool.len(),
        mean: pool.mean(),
        mean_interval: pool.mean_interval(),
        median: pool.quantile(0.5),
        interval: pool.quantile_interval(0.5),
    };
    Some(Row {
        keys: at.keys.clone(),
        metric: metric.name.clone(),
        unit: metric.unit.clone(),
        sides: pools.iter().map(center).collect(),
        differences,
        evidence,
        standings: Vec::new(),
        largest: pools
            .iter()
            .flat_map(|pool| pool.ascending().last().into_iter().chain(pool.unfinished().last()))
            .copied()
            .fold(0.0, f64::max),
        place,
        is_derived: is_derived(data[0].experiment, metric),
        censored: data.iter().zip(&at.runs).map(|(data, runs)| data.censored(&metric.name, runs).1).collect(),
    })
}

/// The shortest ends of the paths that tell them apart, after the letters by which tables call them.
fn labels(paths: &[&Path]) -> Vec<String> {
    let parts = |path: &&Path| -> Vec<String> {
        path.components().map(|part| part.as_os_str().to_string_lossy().into_owned()).collect()
    };
    let parts: Vec<Vec<String>> = paths.iter().map(parts).collect();
    let ends = |count: usize| -> Vec<String> {
        parts.iter().map(|parts| parts[parts.len().saturating_sub(count)..].join("/")).collect()
    };
    let is_apart = |ends: &[String]| ends.iter().enumerate().all(|(at, end)| !ends[..at].contains(end));
    let longest = parts.iter().map(Vec::len).max().unwrap_or(1);
    let ends = (1..=longest).map(ends).find(|ends| is_apart(ends)).unwrap_or_else(|| ends(1));
    ('A'..).zip(ends).map(|(letter, end)| format!("{letter}: {end}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_as_long_as_needed() {
        let found = |paths: &[&str]| labels(&paths.iter().map(Path::new).collect::<Vec<_>>());
        assert_eq!(found(&["results/sim", "results/real/"]), ["A: sim", "B: real"]);
        assert_eq!(found(&["results/x/latest", "results/y/latest"]), ["A: x/latest", "B: y/latest"]);
        assert_eq!(found(&["/tmp/x", "/tmp/x"]), ["A: x", "B: x"]);
        assert_eq!(found(&["x", "y/x", "z"]), ["A: x", "B: y/x", "C: z"]);
    }
}
