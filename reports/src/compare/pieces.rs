//! A comparison for a document: the same files that the folder of a run has for LaTeX and Markdown.

use std::path::Path;

use super::draw::scale_of;
use super::{Comparison, Row, Side};
use crate::censored::{self, MARK};
use crate::chart::Figure;
use crate::figures::{estimate, ranged};
use crate::grid::{Cell, Grid, markdown_text};
use crate::latex::Latex;
use crate::pieces::{Cautions, NamedGrid, Number, Pieces};
use crate::stats::Estimate;
use crate::{Error, Result, setup};

/// The maximum number of rows whose figures get files of their own.
const NUMBERED_ROWS_MAX: usize = 500;

impl Comparison {
    /// Writes `tables.md`, `tables.tex`, `figures.tex` and `pieces/`.
    pub(super) fn write_for_documents(&self, dir: &Path, results: &Grid, figures: &[Figure]) -> Result<()> {
        let warnings = self.violated().map(|sentence| sentence.trim_end_matches('.').to_owned());
        let cautions = Cautions {
            warnings: warnings.chain(self.cautions.iter().cloned()).collect(),
            is_preview: self.sides.iter().any(|side| side.is_preview),
        };
        let latex = Latex::of_comparison(&self.label_prefix, cautions);
        let write = |name: &str, text: String| {
            std::fs::write(dir.join(name), text).map_err(Error::io(&dir.join(name)))
        };
        let sides: String = self
            .sides
            .iter()
            .map(|side| format!("{}: {}\n\n", side.letter(), markdown_text(&side.line())))
            .collect();
        // A table in a document must say what its letters stand for.
        let labels: Vec<&str> = self.sides.iter().map(|side| side.label.as_str()).collect();
        let note: Vec<String> = [labels.join("; ") + "."].into_iter().chain(self.unfinished()).collect();
        let results = Grid { note: format!("{} {}", note.join(" "), results.note), ..results.clone() };
        write("tables.md", latex.cautions.markdown() + &sides + &results.markdown())?;
        let setup = self.setup();
        let tables = [(&results, "results"), (&setup, setup::NAME)].map(|(grid, name)| NamedGrid {
            grid,
            name,
            label: "",
        });
        write("tables.tex", latex.all_tables(&tables[..1]))?;
        write("figures.tex", latex.figures("figures.tex", "", self.joined.charts.iter().zip(figures)))?;
        let mut pieces = Pieces::begin(dir, &latex)?;
        self.joined
            .charts
            .iter()
            .zip(figures)
            .try_for_each(|(chart, figure)| pieces.figure(chart, figure))?;
        pieces.tables(&tables)?;
        let rows = self.main_rows().into_iter().take(NUMBERED_ROWS_MAX);
        pieces.numbers(&rows.flat_map(|row| self.numbers(row)).collect::<Vec<_>>())
    }

    /// The size of each side, and the settings that differ.
    fn setup(&self) -> Grid {
        let row = |key: &str, values: Vec<String>| {
            [key.to_owned()].into_iter().chain(values).map(Cell::from).collect()
        };
        let mut rows = vec![row("runs", self.sides.iter().map(|side| side.runs.to_string()).collect())];
        for (key, values) in self.settings(false) {
            rows.push(row(&key, values.into_iter().map(String::from).collect()));
        }
        Grid {
            title: "Set-up of the compared experiments".into(),
            header: ["setting".to_owned()]
                .into_iter()
                .chain(self.sides.iter().map(|side| side.label.clone()))
                .collect(),
            rows,
            note: "Only settings that differ are shown.".into(),
            keys: 1,
        }
    }

    /// The mean of each side, and each difference and ratio.
    fn numbers(&self, row: &Row) -> Vec<Number> {
        let scale = scale_of(row);
        let place: Vec<String> =
            self.keys.iter().zip(&row.keys).map(|(key, value)| format!("{key} = {value}")).collect();
        let number = |what: String, text: String, warnings: Vec<String>| {
            let mark = if warnings.is_empty() || text.ends_with(MARK) { "" } else { MARK };
            Number {
                formula: format!("{}[{}]: {what}", row.metric, place.join(", ")),
                text: text + mark,
                warnings,
            }
        };
        let written = |Estimate { value, interval }| {
            estimate(scale.value(value), scale.interval(interval), true, scale.to.name())
        };
        let letters: Vec<&str> = self.sides.iter().map(Side::letter).collect();
        let dropped = |side: usize| {
            let has_dropped = match side {
                0 => row.evidence.iter().any(|evidence| evidence.has_dropped_more[0]),
                _ => row.evidence[side - 1].has_dropped_more[1],
            };
            has_dropped
                .then(|| format!("{} leaves more of its work unfinished, and gains nothing", letters[side]))
        };
        let warnings_of = |side: usize| -> Vec<String> {
            censored::note([(&row.metric, row.censored[side])]).into_iter().chain(dropped(side)).collect()
        };
        let mut numbers = Vec::new();
        for (side, center) in row.sides.iter().enumerate() {
            let mean = center.mean.map(|value| written(Estimate { value, interval: center.mean_interval }));
            numbers.extend(mean.map(|text| number(letters[side].into(), text, warnings_of(side))));
        }
        for (side, (found, evidence)) in (1..).zip(row.differences.iter().zip(&row.evidence)) {
            let (first, letter) = (letters[0], letters[side]);
            let warnings = [warnings_of(0), warnings_of(side)].concat();
            let difference = match evidence.is_withheld() {
                true => censored::withheld(evidence.bound().map(|bound| scale.value(bound))),
                false => written(found.contrast.difference),
            };
            numbers.push(number(format!("{letter} - {first}"), difference, warnings.clone()));
            let ratio = found.contrast.ratio.map(|ratio| ranged(ratio.value, ratio.interval));
            numbers.extend(ratio.map(|text| number(format!("{letter} / {first}"), text, warnings)));
        }
        numbers
    }
}
