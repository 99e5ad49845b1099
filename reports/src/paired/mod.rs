//! One value of an axis, the candidate, against each of its other values, the baselines, seed by seed.
//!
//! `comparisons.csv` says what to compare, and `differences.csv` has the results. Folders without a comparison have neither file.

mod output;
mod verdict;

use std::collections::BTreeSet;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::censored::Censored;
use crate::chart::Measure;
use crate::data::{Data, complete};
use crate::folder::{read_rows, write_rows_if_any};
use crate::rows::{Role, Row, Run, Statistic, Verdict, row};
use crate::scale::Scale;
use crate::stats::{Evidence, RunFigures, Standing, mean};
use crate::terms::Terms;
use crate::{Error, Result, RunResult, Verdicts};

pub(crate) use output::{labels, write};

/// One metric of a `[[comparison]]` (`comparisons.csv`).
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[non_exhaustive]
pub struct PairedComparison {
    /// The name that the metrics of one comparison share.
    pub name: String,
    /// An axis of the sweep.
    pub axis: String,
    /// The value of that axis that is compared with all others.
    pub candidate: String,
    /// A metric, or a formula for each run.
    pub metric: String,
    /// Which values of the metric are better, if that is known.
    #[serde(default)]
    pub better: Option<Direction>,
}

/// Towards one end of a metric's values.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Direction {
    /// Towards small values.
    Lower,
    /// Towards large values.
    Higher,
}

row!(PairedComparison, "comparisons.csv", "name", "axis", "candidate", "metric"; later "better");

impl PairedComparison {
    /// Writes the table into a folder that exists. Without rows, it removes that of an earlier experiment.
    pub fn write_all(rows: &[Self], dir: &Path) -> Result<()> {
        write_rows_if_any(dir, rows)
    }
}

/// What a [`PairedComparison`] came to.
pub(crate) struct Differences<'e> {
    asked: PairedComparison,
    /// The metric in words, with its unit.
    heading: String,
    /// The same without the unit.
    subject: String,
    /// From the unit of the rows and of `differences.csv` to that of the heading.
    scale: Scale,
    rows: Vec<Difference<'e>>,
}

/// What the other tables and the charts need to know of a comparison.
pub(crate) struct ComparedMetric {
    pub(crate) name: String,
    /// Whether its means are in the right order, whatever becomes of censored values.
    pub(crate) has_sound_means: bool,
}

/// A point of the candidate against a point of a baseline.
struct Difference<'e> {
    candidate: Side<'e>,
    baseline: Side<'e>,
    /// The number of seeds with a value on both sides.
    pairs: usize,
    /// The number of all other seeds of the two points.
    left_out: usize,
    /// The number of runs with a value, of the candidate and of the baseline.
    sizes: [usize; 2],
    /// The means over these runs, if there is one.
    candidate_mean: Option<f64>,
    baseline_mean: Option<f64>,
    corrected_p: Option<f64>,
    censored: Censored,
    evidence: Evidence,
    standing: Standing,
}

/// The runs of one point.
#[derive(Clone, Copy)]
struct Side<'e> {
    /// Any of them.
    run: &'e Run,
    /// The number of those that violate a check, also one that the scenario does not name.
    violated: usize,
    /// The number of those that have ended early.
    aborted: usize,
    /// Whether it has complete runs, and none of them has a value.
    is_unmeasured: bool,
}

/// A point with the values of one metric.
struct Measured<'e> {
    side: Side<'e>,
    /// All seeds that were run.
    seeds: BTreeSet<u64>,
    /// Those of the complete runs.
    figures: RunFigures,
    /// The runs that have reached their end.
    complete: Vec<&'e Run>,
}

/// Computes all comparisons that a folder asks for.
pub(crate) fn differences<'e>(
    data: &Data<'e>,
    verdicts: &Verdicts,
    dir: &Path,
) -> Result<Vec<Differences<'e>>> {
    let unnamed = verdicts.runs.iter().filter(|row| row.outcome == RunResult::Violated);
    let unnamed: BTreeSet<(u32, u64)> = unnamed.map(|row| (row.point, row.seed)).collect();
    let violates = |run: &Run| run.verdict == Verdict::Violated || unnamed.contains(&(run.point, run.seed));
    let compute = |(index, asked)| {
        Differences::new(asked, data, &violates)
            .map_err(|problem| Error::record(PairedComparison::FILE, index, problem))
    };
    read_rows::<PairedComparison>(dir)?.into_iter().enumerate().map(compute).collect()
}

impl<'e> Differences<'e> {
    pub(crate) fn metric(&self) -> Option<ComparedMetric> {
        (!self.rows.is_empty()).then(|| ComparedMetric {
            name: self.asked.metric.clone(),
            has_sound_means: self.rows.iter().all(|row| row.evidence.has_sound_means),
        })
    }

    fn new(
        asked: PairedComparison,
        data: &Data<'e>,
        violates: &dyn Fn(&Run) -> bool,
    ) -> std::result::Result<Self, String> {
        let axis = data.experiment.columns_of(&[Role::Key]).position(|key| key.name == asked.axis);
        let axis = axis.ok_or_else(|| format!("expected a swept key, found `{}`", asked.axis))?;
        let terms = Terms::new(data);
        let mut measure = Measure::new(&asked.metric, false, Statistic::Mean, data, &terms)
            .map_err(|problem| format!("metric: {problem}"))?;
        let figures = |runs: &[&'e Run]| measure.figures(data, &terms, runs);
        let points = data.points().into_values().map(|runs| Measured::new(&runs, figures, violates));
        let (candidates, baselines): (Vec<Measured<'e>>, Vec<Measured<'e>>) =
            points.partition(|point| point.side.run.keys[axis] == asked.candidate);
        let mut rows = Vec::new();
        for candidate in &candidates {
            for baseline in baselines.iter().filter(|it| is_comparable(candidate.side.run, it.side.run, axis))
            {
                let both = [candidate.complete.as_slice(), baseline.complete.as_slice()].concat();
                rows.push(Difference::new(candidate, baseline, measure.censored(data, &terms, &both)));
            }
        }
        let evidence: Vec<Evidence> = rows.iter().map(|row| row.evidence.clone()).collect();
        for (row, judged) in rows.iter_mut().zip(Evidence::judge(&evidence)) {
            (row.corrected_p, row.standing) = (judged.p_value, judged.standing);
        }
        let unit = measure.unit.clone();
        measure.rescale(rows.iter().flat_map(|row| [row.baseline_mean, row.candidate_mean]).flatten());
        Ok(Self {
            subject: measure.name(),
            heading: measure.label(""),
            scale: Scale { from: unit, to: measure.unit },
            asked,
            rows,
        })
    }
}

/// Whether two runs agree on all other axes.
fn is_comparable(one: &Run, other: &Run, axis: usize) -> bool {
    let mut labels = one.keys.iter().zip(&other.keys).enumerate();
    labels.all(|(place, (one, other))| place == axis || one == other)
}

impl<'e> Measured<'e> {
    fn new(
        runs: &[&'e Run],
        figures_of: impl Fn(&[&'e Run]) -> RunFigures,
        violates: &dyn Fn(&Run) -> bool,
    ) -> Self {
        let complete = complete(runs);
        let figures = figures_of(&complete);
        let violated = runs.iter().filter(|run| violates(run)).count();
        let is_unmeasured = !complete.is_empty() && figures.means.is_empty();
        Self {
            side: Side { run: runs[0], violated, is_unmeasured, aborted: runs.len() - complete.len() },
            seeds: runs.iter().map(|run| run.seed).collect(),
            figures,
            complete,
        }
    }
}

impl<'e> Difference<'e> {
    fn new(candidate: &Measured<'e>, baseline: &Measured<'e>, censored: Censored) -> Self {
        let (first, second) = (&baseline.figures, &candidate.figures);
        let seeds = |side: &RunFigures| side.means.iter().map(|(seed, _)| *seed).collect::<BTreeSet<u64>>();
        let pairs = seeds(first).intersection(&seeds(second)).count();
        let mean =
            |side: &RunFigures| mean(&side.means.iter().map(|(_, value)| *value).collect::<Vec<f64>>());
        Self {
            candidate: candidate.side,
            baseline: baseline.side,
            pairs,
            left_out: candidate.seeds.union(&baseline.seeds).count() - pairs,
            sizes: [second.means.len(), first.means.len()],
            candidate_mean: mean(second),
            baseline_mean: mean(first),
            corrected_p: None,
            censored,
            evidence: Evidence::new(first, second),
            standing: Standing::Untested,
        }
    }
}
