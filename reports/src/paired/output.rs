//! Paired differences as a table for people, and as `differences.csv`.

use std::path::{Path, PathBuf};

use super::{Difference, Differences, remove};
use crate::Result;
use crate::censored::MARK;
use crate::data::Data;
use crate::figures::{measured, plain, probability};
use crate::folder::write_records;
use crate::grid::{Cell, Grid};
use crate::rows::Run;
use crate::stats::{Estimate, Interval};

const FILE: &str = "differences.csv";
const COLUMNS: [&str; 21] = [
    "name",
    "metric",
    "unit",
    "candidate",
    "baseline",
    "point",
    "baseline_point",
    "pairs",
    "left_out",
    "candidate_mean",
    "baseline_mean",
    "difference",
    "difference_low",
    "difference_high",
    "ratio",
    "ratio_low",
    "ratio_high",
    "p",
    "p_holm",
    "censored",
    "violated_runs",
];

/// The most rows that a terminal, a page and a sheet of paper all show.
const ROWS_MAX: usize = 40;
const NO_VALUE: &str = "–";

/// Writes `differences.csv`, and returns its path. Without comparisons, it removes that of an earlier experiment.
pub(crate) fn write(all: &[Differences<'_>], data: &Data<'_>, dir: &Path) -> Result<Option<PathBuf>> {
    let path = dir.join(FILE);
    if all.is_empty() {
        return remove(&path).map(|()| None);
    }
    let records = all.iter().flat_map(|table| table.rows.iter().map(move |row| table.record(row, data)));
    write_records(dir, FILE, &COLUMNS.map(str::to_owned), records)?;
    Ok(Some(path))
}

impl<'e> Differences<'e> {
    /// What the label in LaTeX is made of.
    pub(crate) fn name(&self) -> String {
        format!("{}-{}", self.asked.name, self.asked.metric)
    }

    pub(crate) fn grid(&self, data: &Data<'e>) -> Grid {
        let runs: Vec<&Run> = self.rows.iter().map(|row| row.candidate.run).collect();
        let other_axes = data.varying(&runs);
        let header = other_axes.iter().chain(&["baseline", "its mean", "difference", "change (%)", "p"]);
        let cells = |row: &Difference<'e>| {
            let labels = other_axes
                .iter()
                .copied()
                .chain([self.asked.axis.as_str()])
                .map(|axis| data.key(row.baseline.run, axis));
            labels.map(str::to_owned).chain(row.figures()).map(Cell::from).collect()
        };
        let grid = Grid {
            title: format!("{} minus each baseline: {}", self.asked.candidate, self.heading),
            header: header.map(|name| (*name).to_owned()).collect(),
            rows: self.rows.iter().map(cells).collect(),
            note: self.note(),
            keys: other_axes.len() + 1,
        };
        grid.limited(ROWS_MAX, FILE)
    }

    fn note(&self) -> String {
        let mut note = match self.rows.iter().map(|row| row.pairs).max() {
            None => format!(
                "Nothing is compared: that needs runs of {} and of another value of {}.",
                self.asked.candidate, self.asked.axis
            ),
            Some(0) => "No seed has a value on both sides.".into(),
            Some(1) => "A single pair of runs has no confidence interval.".into(),
            Some(pairs) => format!(
                "Mean over {pairs} pairs of runs with the same seed ± half the width of its 95 % confidence interval."
            ),
        };
        match self.rows.iter().filter(|row| row.corrected_p.is_some()).count() {
            0 => {}
            1 => note += " p: paired t-test.",
            tests => note += &format!(" p: paired t-test, corrected for {tests} comparisons (Holm)."),
        }
        if self.rows.iter().any(|row| row.left_out > 0) {
            note += " Seeds without a value on both sides are left out.";
        }
        if self.rows.iter().any(|row| row.censored.is_any()) {
            note += &format!(
                " {MARK} Means leave out values that timed out or had not ended when their run did, which favours the side with more of them."
            );
        }
        if self.rows.iter().any(|row| row.violated > 0) {
            note += " Some of these runs violate a check.";
        }
        note
    }

    fn record(&self, row: &Difference<'_>, data: &Data<'_>) -> Vec<String> {
        let number = |value: Option<f64>| value.map_or_else(String::new, |value| value.to_string());
        let with_interval = |estimate: Option<Estimate>| {
            let [low, high] = estimate.and_then(|it| it.interval).map_or([None; 2], Interval::ends);
            [estimate.map(|it| it.value), low, high].map(number)
        };
        let asked = &self.asked;
        let mut record =
            [&asked.name, &asked.metric, &self.unit, &asked.candidate].map(String::clone).to_vec();
        record.push(data.key(row.baseline.run, &asked.axis).to_owned());
        record.extend([row.candidate.run.point.to_string(), row.baseline.run.point.to_string()]);
        record.extend([row.pairs.to_string(), row.left_out.to_string()]);
        record.extend([row.candidate.mean, row.baseline.mean].map(number));
        record.extend(with_interval(row.contrast.map(|it| it.difference)));
        record.extend(with_interval(row.contrast.and_then(|it| it.ratio)));
        record.extend([row.contrast.and_then(|it| it.p_value), row.corrected_p].map(number));
        record.extend([row.censored.count.to_string(), row.violated.to_string()]);
        record
    }
}

impl Difference<'_> {
    /// The baseline's mean, the difference, the change and the p-value.
    fn figures(&self) -> [String; 4] {
        let difference = self.contrast.map(|it| {
            let figure = self.censored.marked(measured(it.difference.value, it.difference.interval));
            if self.left_out == 0 { figure } else { format!("{figure} (n = {})", self.pairs) }
        });
        let percent = |ratio: f64| (ratio - 1.0) * 100.0;
        let change = self.contrast.and_then(|it| it.ratio).map(|ratio| {
            let interval = ratio.interval.map(|it| Interval { low: percent(it.low), high: percent(it.high) });
            measured(percent(ratio.value), interval)
        });
        [self.baseline.mean.map(plain), difference, change, self.corrected_p.map(probability)]
            .map(|figure| figure.map_or_else(|| NO_VALUE.into(), |figure| figure.replace('-', "\u{2212}")))
    }
}
