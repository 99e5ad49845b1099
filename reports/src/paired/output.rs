//! Paired differences as a table for people, and as `differences.csv`.

use std::path::{Path, PathBuf};

use super::{Difference, Differences, Side};
use crate::Result;
use crate::censored::{self, MARK};
use crate::data::Data;
use crate::failures::Failed;
use crate::figures::{measured, plain, probability};
use crate::folder::{remove, write_records};
use crate::grid::{Cell, Grid};
use crate::rows::Run;
use crate::scale::Scale;
use crate::stats::{Estimate, Evidence, Interval};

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

/// The maximum number of rows that a terminal, a page and a sheet of paper all show.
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

/// What the labels in LaTeX are made of. Formulas that differ only in their signs, such as `a / b` and `a * b`, get numbers.
pub(crate) fn labels(all: &[Differences<'_>]) -> Vec<String> {
    let mut labels: Vec<String> = Vec::new();
    for table in all {
        let name = format!("{} {}", table.asked.name, table.asked.metric);
        let words =
            name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let mut label = words.collect::<Vec<_>>().join("-");
        if labels.contains(&label) {
            // With one hyphen, this would be the label of a wide table's further part.
            label = format!("{label}--{}", labels.len() + 1);
        }
        labels.push(label);
    }
    labels
}

impl<'e> Differences<'e> {
    pub(crate) fn grid(&self, data: &Data<'e>) -> Grid {
        let runs: Vec<&Run> = self.rows.iter().map(|row| row.candidate.run).collect();
        let other_axes = data.varying(&runs);
        let header = other_axes.iter().chain(&["baseline", "its mean", "difference", "change (%)", "p"]);
        let usual_size = self.usual_size();
        let cells = |row: &Difference<'e>| {
            let labels = other_axes
                .iter()
                .copied()
                .chain([self.asked.axis.as_str()])
                .map(|axis| data.key(row.baseline.run, axis));
            labels.map(str::to_owned).chain(row.figures(usual_size, &self.scale)).map(Cell::from).collect()
        };
        let grid = Grid {
            title: format!("{} minus each baseline: {}", self.asked.candidate, self.heading),
            header: header.map(|name| (*name).to_owned()).collect(),
            rows: self.rows.iter().map(cells).collect(),
            note: self.verdict(data).into_iter().chain([self.note(data)]).collect::<Vec<_>>().join(" "),
            keys: other_axes.len() + 1,
        };
        grid.limited(ROWS_MAX, FILE)
    }

    /// The largest number of runs with a value that a side has.
    fn usual_size(&self) -> Option<usize> {
        self.rows.iter().flat_map(|row| row.sizes).max()
    }

    /// The values of the axis that have such a point, each once. `None` if there is none.
    pub(super) fn sides_with(&self, data: &Data<'e>, is_meant: fn(&Side<'e>) -> bool) -> Option<String> {
        let mut names = Vec::new();
        for side in self.rows.iter().flat_map(|row| [row.candidate, row.baseline]).filter(is_meant) {
            let name = data.key(side.run, &self.asked.axis);
            if !names.contains(&name) {
                names.push(name);
            }
        }
        (!names.is_empty()).then(|| names.join(", "))
    }

    fn note(&self, data: &Data<'e>) -> String {
        let mut note = match self.usual_size() {
            None => format!(
                "Nothing is compared: that needs runs of {} and of another value of {}.",
                self.asked.candidate, self.asked.axis
            ),
            Some(0) => "No run has a value.".into(),
            Some(1) => "A single run on each side has no confidence interval.".into(),
            Some(runs) => format!(
                "Difference of the means over {runs} runs ± half the width of its 95 % confidence interval."
            ),
        };
        note += &Evidence::note(&self.rows.iter().map(|row| row.evidence.clone()).collect::<Vec<_>>());
        if let Some(names) = self.sides_with(data, |side| side.aborted > 0) {
            note += &format!(" Some runs of {names} failed before their end, and have no value here.");
        }
        if let Some(failed) = Failed::worst(self.rows.iter().filter_map(|row| row.censored.failed)) {
            note += &format!(" {MARK} {}", failed.note());
        }
        if self.rows.iter().any(|row| row.censored.is_any()) {
            note += &format!(
                " {MARK} Means leave out values that failed, timed out or had not ended when their run did, which favours the side with more of them."
            );
        }
        if let Some(names) = self.sides_with(data, |side| side.violated > side.aborted) {
            note += &format!(" Some runs of {names} violate a check, and are included.");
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
        let mut record = [asked.name.as_str(), &asked.metric, self.scale.from.name(), &asked.candidate]
            .map(str::to_owned)
            .to_vec();
        record.push(data.key(row.baseline.run, &asked.axis).to_owned());
        record.extend([row.candidate.run.point.to_string(), row.baseline.run.point.to_string()]);
        record.extend([row.pairs.to_string(), row.left_out.to_string()]);
        record.push(number(row.candidate_mean));
        record.push(number(row.baseline_mean));
        let contrast = row.evidence.contrast();
        record.extend(with_interval(contrast.map(|it| it.difference)));
        record.extend(with_interval(contrast.and_then(|it| it.ratio)));
        record.extend([row.evidence.p_value(), row.corrected_p].map(number));
        record.push(row.censored.count.to_string());
        record.push((row.candidate.violated + row.baseline.violated).to_string());
        record
    }
}

impl Difference<'_> {
    /// The baseline's mean, the difference, the change and the p-value.
    fn figures(&self, usual_size: Option<usize>, scale: &Scale) -> [String; 4] {
        let contrast = self.evidence.contrast();
        let difference = contrast.map(|it| {
            let figure = self
                .censored
                .marked(measured(scale.value(it.difference.value), scale.interval(it.difference.interval)));
            let [own, other] = self.sizes;
            let has_all = own == other && Some(own) == usual_size;
            if has_all { figure } else { format!("{figure} (n = {own} and {other})") }
        });
        let change = contrast
            .and_then(|it| it.ratio)
            .map(|ratio| self.censored.marked(format!("{:.1}", (ratio.value - 1.0) * 100.0)));
        [
            self.baseline_mean.map(|mean| plain(scale.value(mean))),
            if self.evidence.is_withheld() {
                Some(censored::withheld(self.evidence.bound().map(|bound| scale.value(bound))))
            } else {
                difference
            },
            change,
            self.corrected_p.map(probability),
        ]
        .map(|figure| figure.map_or_else(|| NO_VALUE.into(), |figure| figure.replace('-', "\u{2212}")))
    }
}
