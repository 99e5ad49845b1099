//! One value of an axis, the candidate, against each of its other values, the baselines, seed by seed.
//!
//! `comparisons.csv` says what to compare, and `differences.csv` has the results. Folders without a comparison have neither file.

mod output;

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::censored::Censored;
use crate::chart::Measure;
use crate::data::Data;
use crate::folder::{read_rows, write_rows};
use crate::rows::{Role, Row, Run, Statistic, Verdict, row};
use crate::stats::{Contrast, contrast, holm, mean};
use crate::terms::Terms;
use crate::{Error, Result};

pub(crate) use output::write;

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
}

row!(PairedComparison, "comparisons.csv", "name", "axis", "candidate", "metric");

impl PairedComparison {
    /// Writes the table into a folder that exists. Without rows, it removes that of an earlier experiment.
    pub fn write_all(rows: &[Self], dir: &Path) -> Result<()> {
        if rows.is_empty() { remove(&dir.join(Self::FILE)) } else { write_rows(dir, rows) }
    }
}

/// What a [`PairedComparison`] came to.
pub(crate) struct Differences<'e> {
    asked: PairedComparison,
    /// The metric in words, with its unit.
    heading: String,
    unit: String,
    rows: Vec<Difference<'e>>,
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
    contrast: Option<Contrast>,
    corrected_p: Option<f64>,
    censored: Censored,
    /// The number of runs on both sides that violate a check.
    violated: usize,
}

struct Side<'e> {
    /// Any run of its point.
    run: &'e Run,
    /// Over the pairs alone, so that the two means differ by the difference.
    mean: Option<f64>,
}

/// Computes all comparisons that a folder asks for.
pub(crate) fn differences<'e>(data: &Data<'e>, dir: &Path) -> Result<Vec<Differences<'e>>> {
    let compute = |(index, asked)| {
        Differences::new(asked, data).map_err(|problem| Error::record(PairedComparison::FILE, index, problem))
    };
    read_rows::<PairedComparison>(dir)?.into_iter().enumerate().map(compute).collect()
}

impl<'e> Differences<'e> {
    fn new(asked: PairedComparison, data: &Data<'e>) -> std::result::Result<Self, String> {
        let axis = data.experiment.columns_of(&[Role::Key]).position(|key| key.name == asked.axis);
        let axis = axis.ok_or_else(|| format!("expected a swept key, found `{}`", asked.axis))?;
        let terms = Terms::new(data);
        let measure = Measure::new(&asked.metric, false, Statistic::Mean, data, &terms)
            .map_err(|problem| format!("metric: {problem}"))?;
        let (candidates, baselines): (Vec<Vec<&Run>>, Vec<Vec<&Run>>) =
            data.points().into_values().partition(|runs| runs[0].keys[axis] == asked.candidate);
        let mut rows = Vec::new();
        for candidate in &candidates {
            for baseline in baselines.iter().filter(|baseline| is_comparable(candidate[0], baseline[0], axis))
            {
                rows.push(Difference::new(candidate, baseline, &measure, data, &terms));
            }
        }
        let p_values: Vec<Option<f64>> = rows.iter().map(|row| row.contrast?.p_value).collect();
        for (row, corrected) in rows.iter_mut().zip(holm(&p_values)) {
            row.corrected_p = corrected;
        }
        Ok(Self { heading: measure.label(""), unit: measure.unit.name().into(), asked, rows })
    }
}

/// Whether two runs agree on all other axes.
fn is_comparable(one: &Run, other: &Run, axis: usize) -> bool {
    let mut labels = one.keys.iter().zip(&other.keys).enumerate();
    labels.all(|(place, (one, other))| place == axis || one == other)
}

impl<'e> Difference<'e> {
    fn new(
        candidate: &[&'e Run],
        baseline: &[&'e Run],
        measure: &Measure<'e>,
        data: &Data<'e>,
        terms: &Terms<'_, 'e>,
    ) -> Self {
        // With unpaired values, `contrast` might fall back to a test of independent runs.
        let by_seed: BTreeMap<u64, f64> = measure.means(data, terms, baseline).into_iter().collect();
        let mut of_candidate = measure.means(data, terms, candidate);
        of_candidate.retain(|(seed, _)| by_seed.contains_key(seed));
        let of_baseline: Vec<(u64, f64)> =
            of_candidate.iter().map(|(seed, _)| (*seed, by_seed[seed])).collect();
        let side = |run, values: &[(u64, f64)]| {
            let values: Vec<f64> = values.iter().map(|(_, value)| *value).collect();
            Side { run, mean: mean(&values) }
        };
        let both = [candidate, baseline].concat();
        Self {
            candidate: side(candidate[0], &of_candidate),
            baseline: side(baseline[0], &of_baseline),
            pairs: of_candidate.len(),
            left_out: candidate.len().max(baseline.len()) - of_candidate.len(),
            contrast: contrast(&of_baseline, &of_candidate, true),
            corrected_p: None,
            censored: measure.censored(data, terms, &both),
            violated: both.iter().filter(|run| run.verdict == Verdict::Violated).count(),
        }
    }
}

fn remove(path: &Path) -> Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(Error::io(path)(error)),
        _ => Ok(()),
    }
}
