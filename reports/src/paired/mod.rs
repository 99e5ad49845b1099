//! One value of an axis, the candidate, against each of its other values, the baselines, seed by seed.
//!
//! `comparisons.csv` says what to compare, and `differences.csv` has the results. Folders without a comparison have neither file.

mod output;
mod pairs;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use self::pairs::{Compared, Pair};
use crate::censored::Censored;
use crate::chart::Measure;
use crate::data::Data;
use crate::folder::{read_rows, write_rows_if_any};
use crate::formula::Extent;
use crate::rows::{Role, Row, Run, Statistic, Verdict, row};
use crate::scale::Scale;
use crate::stats::{Contrast, Evidence, Standing, holm};
use crate::terms::Terms;
use crate::{Error, Result, RunResult, Verdicts};

pub(crate) use output::{labels, write};

/// The checks whose violation ends a run early. Its counts and samples cover less time than those of its partner.
const ABORTS: [&str; 4] = ["no-panic", "no-hang", "bounded-run", "machine"];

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
    /// `None` without a pair.
    compared: Option<Compared>,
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
    /// For each seed that was run, its value if it counts.
    values: BTreeMap<u64, Option<f64>>,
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
            has_sound_means: !self.rows.iter().any(Difference::is_withheld),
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
        // `samples.csv` may have only some of the samples, but `runs.csv` has the mean of all.
        let exact = format!("{}.mean", asked.metric);
        let values = |runs: &[&'e Run]| {
            if data.is_value(&exact) { data.means(&exact, runs) } else { measure.means(data, &terms, runs) }
        };
        let points = data.points().into_values().map(|runs| Measured::new(&runs, values, violates));
        let (candidates, baselines): (Vec<Measured<'e>>, Vec<Measured<'e>>) =
            points.partition(|point| point.side.run.keys[axis] == asked.candidate);
        let mut rows = Vec::new();
        for candidate in &candidates {
            for baseline in baselines.iter().filter(|it| is_comparable(candidate.side.run, it.side.run, axis))
            {
                let both = [candidate.complete.as_slice(), baseline.complete.as_slice()].concat();
                let extents = |point: &Measured<'e>| measure.extents(&terms, &point.complete);
                let evidence = evidence_of_pairs(extents(baseline), extents(candidate));
                rows.push(Difference::new(
                    candidate,
                    baseline,
                    measure.censored(data, &terms, &both),
                    evidence,
                ));
            }
        }
        let p_values: Vec<Option<f64>> = rows.iter().map(|row| row.contrast()?.p_value).collect();
        for (row, corrected) in rows.iter_mut().zip(holm(&p_values)) {
            row.corrected_p = corrected;
        }
        let standings = Evidence::standings(&rows.iter().map(|row| row.evidence).collect::<Vec<_>>());
        for (row, standing) in rows.iter_mut().zip(standings) {
            row.standing = standing;
        }
        let unit = measure.unit.clone();
        let compared = rows.iter().filter_map(|row| row.compared);
        measure.rescale(compared.flat_map(|it| [it.baseline_mean, it.candidate_mean]));
        Ok(Self {
            subject: measure.name(),
            heading: measure.label(""),
            scale: Scale { from: unit, to: measure.unit },
            asked,
            rows,
        })
    }
}

/// Only seeds with a value on both sides count, though that value may be a mere bound.
fn evidence_of_pairs(mut baseline: Vec<(u64, Extent)>, mut candidate: Vec<(u64, Extent)>) -> Evidence {
    let seeds = |side: &[(u64, Extent)]| side.iter().map(|(seed, _)| *seed).collect::<BTreeSet<u64>>();
    let common = &seeds(&baseline) & &seeds(&candidate);
    baseline.retain(|(seed, _)| common.contains(seed));
    candidate.retain(|(seed, _)| common.contains(seed));
    Evidence::new(&baseline, &candidate, true)
}

/// Whether two runs agree on all other axes.
fn is_comparable(one: &Run, other: &Run, axis: usize) -> bool {
    let mut labels = one.keys.iter().zip(&other.keys).enumerate();
    labels.all(|(place, (one, other))| place == axis || one == other)
}

impl<'e> Measured<'e> {
    fn new(
        runs: &[&'e Run],
        values_of: impl Fn(&[&'e Run]) -> Vec<(u64, f64)>,
        violates: &dyn Fn(&Run) -> bool,
    ) -> Self {
        let is_aborted = |run: &Run| run.violated.iter().any(|check| ABORTS.contains(&check.as_str()));
        let complete: Vec<&'e Run> = runs.iter().copied().filter(|run| !is_aborted(run)).collect();
        let mut values: BTreeMap<u64, Option<f64>> = runs.iter().map(|run| (run.seed, None)).collect();
        values.extend(values_of(&complete).into_iter().map(|(seed, value)| (seed, Some(value))));
        let violated = runs.iter().filter(|run| violates(run)).count();
        let is_unmeasured = !complete.is_empty() && values.values().all(Option::is_none);
        Self {
            side: Side { run: runs[0], violated, is_unmeasured, aborted: runs.len() - complete.len() },
            values,
            complete,
        }
    }
}

impl<'e> Difference<'e> {
    fn new(
        candidate: &Measured<'e>,
        baseline: &Measured<'e>,
        censored: Censored,
        evidence: Evidence,
    ) -> Self {
        let seeds: BTreeSet<u64> = candidate.values.keys().chain(baseline.values.keys()).copied().collect();
        let pair = |&seed: &u64| {
            let value = |point: &Measured<'e>| point.values.get(&seed).copied().flatten();
            Some(Pair { seed, candidate: value(candidate)?, baseline: value(baseline)? })
        };
        let pairs: Vec<Pair> = seeds.iter().filter_map(pair).collect();
        Self {
            candidate: candidate.side,
            baseline: baseline.side,
            pairs: pairs.len(),
            left_out: seeds.len() - pairs.len(),
            compared: Compared::of(&pairs),
            corrected_p: None,
            censored,
            evidence,
            standing: Standing::Untested,
        }
    }

    /// The difference of the finished values, unless the censored ones could reverse it.
    fn contrast(&self) -> Option<Contrast> {
        self.compared.map(|it| it.contrast).filter(|found| !self.evidence.could_reverse(found))
    }

    fn is_withheld(&self) -> bool {
        self.evidence.is_censored() && self.contrast().is_none()
    }
}
