//! A comparison as people see it: a terminal's table, `diff.csv`, charts, `tables.md`, and a page.

use super::{Center, Comparison, Difference, Row, Side};
use crate::censored::{self, MARK};
use crate::chart;
use crate::data::Data;
use crate::figures::{measured, plain, probability, ranged};
use crate::folder::write_records;
use crate::formula::Unit;
use crate::grid::{Cell, Grid, terminal_line, wrapped};
use crate::scale::Scale;
use crate::stats::{Estimate, Evidence, Interval};
use crate::{Error, Result};
use std::path::{Path, PathBuf};

const TERMINAL_ROWS_MAX: usize = 40;
/// The columns of `diff.csv` after the swept keys. `a` is the first folder, `b` one of the others.
const COLUMNS: [&str; 31] = [
    "metric",
    "unit",
    "a_runs",
    "a_values",
    "a_median",
    "a_median_low",
    "a_median_high",
    "b_runs",
    "b_values",
    "b_median",
    "b_median_low",
    "b_median_high",
    "difference",
    "difference_low",
    "difference_high",
    "ratio",
    "ratio_low",
    "ratio_high",
    "ks_distance",
    "ks_p",
    "a_mean",
    "a_mean_low",
    "a_mean_high",
    "b_mean",
    "b_mean_low",
    "b_mean_high",
    "test",
    "p",
    "p_corrected",
    "a",
    "b",
];

impl Comparison {
    /// What a terminal of `width` columns shows.
    pub fn terminal(&self, width: usize) -> String {
        let mut text = String::new();
        for side in &self.sides {
            text += &format!("{}  {}\n", side.letter(), terminal_line(&side.line()));
        }
        for (key, values) in self.settings(false) {
            let values: Vec<String> = self
                .sides
                .iter()
                .zip(values)
                .map(|(side, value)| format!("{} {value}", side.letter()))
                .collect();
            text += &wrapped(&terminal_line(&format!("{key}: {}", values.join(" | "))), width);
        }
        text += "\n";
        for paragraph in self.violated().chain(self.unfinished()) {
            text += &wrapped(&terminal_line(&paragraph), width);
        }
        for warning in &self.cautions {
            text += &format!("warning: {}\n", terminal_line(warning));
        }
        for verdict in self.verdicts() {
            text += &wrapped(&terminal_line(&verdict), width);
        }
        for row in self.local_differences().iter().flat_map(|grid| &grid.rows) {
            let line =
                format!("{}: {} at {} = {}", row[0].text, row[1].text, self.keys.join(" / "), row[2].text);
            text += &format!("  {}\n", terminal_line(&line));
        }
        text += "\n";
        text += &self.brief().limited(TERMINAL_ROWS_MAX, "diff.csv").columns(width);
        for note in &self.notes {
            text += &format!("{}\n", terminal_line(note));
        }
        text
    }

    /// Writes `diff.csv`, `charts/NAME.svg`, `.png` and `.pdf`, `tables.md`, `tables.tex`, `figures.tex`, `pieces/` and `diff.html`.
    /// Returns the path of the page.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn write(&self, dir: &Path) -> Result<PathBuf> {
        let charts = dir.join("charts");
        std::fs::create_dir_all(&charts).map_err(Error::io(&charts))?;
        let records = self.rows.iter().flat_map(|row| self.records(row));
        write_records(dir, "diff.csv", &self.header(), records)?;
        let data = Data::of(&self.joined, self.joined_samples.clone());
        let mut figures = Vec::new();
        for (at, row) in self.joined.charts.iter().enumerate() {
            let (drawing, figure) = chart::draw(at, row, &data)?;
            drawing.write(&charts, &row.name)?;
            figures.push(figure);
        }
        let grid = self.grid(false);
        self.write_for_documents(dir, &grid, &figures)?;
        let page = dir.join("diff.html");
        std::fs::write(&page, self.page(&grid, &self.grid(true), &figures)).map_err(Error::io(&page))?;
        Ok(page)
    }

    fn shown_rows(&self, is_whole: bool) -> Vec<&Row> {
        if is_whole { self.rows.iter().collect() } else { self.main_rows() }
    }

    /// The table; `is_whole` with medians, the numbers of values, and the figures of sampled metrics, too.
    fn grid(&self, is_whole: bool) -> Grid {
        let mut header: Vec<String> = self.keys.iter().cloned().chain(["metric".to_owned()]).collect();
        let letters: Vec<&str> = self.sides.iter().map(Side::letter).collect();
        header.extend(letters.iter().map(|letter| format!("mean {letter}")));
        for letter in &letters[1..] {
            let first = letters[0];
            header.push(format!("{letter} \u{2212} {first}"));
            header.extend([format!("{letter} / {first}"), "p".into(), "distance".into()]);
        }
        if is_whole {
            header.extend(letters.iter().map(|letter| format!("median {letter}")));
            header.extend(letters.iter().map(|letter| format!("values {letter}")));
        }
        let rows = self.shown_rows(is_whole).into_iter();
        Grid {
            title: if is_whole { "All metrics".into() } else { self.heading() },
            header,
            rows: rows.map(|row| cells(row, is_whole)).collect(),
            note: self.note(is_whole),
            keys: self.keys.len() + 1,
        }
    }

    /// The table for a terminal: with many sides there is room for the differences and their p alone.
    fn brief(&self) -> Grid {
        let mut grid = self.grid(false);
        let first = self.keys.len() + 1 + self.sides.len();
        if self.sides.len() > 2 {
            let is_shown = |at: usize| at < first || [0, 2].contains(&((at - first) % 4));
            let shown = |cells: &mut dyn Iterator<Item = Cell>| -> Vec<Cell> {
                cells.enumerate().filter(|(at, _)| is_shown(*at)).map(|(_, cell)| cell).collect()
            };
            grid.rows = grid.rows.into_iter().map(|row| shown(&mut row.into_iter())).collect();
            let header = grid.header.into_iter().enumerate().filter(|(at, _)| is_shown(*at));
            grid.header = header.map(|(_, name)| name).collect();
        }
        grid
    }

    fn heading(&self) -> String {
        match self.sides.as_slice() {
            [a, b] => format!("{} compared with {}", b.letter(), a.letter()),
            sides => format!("Each folder compared with {}", sides[0].letter()),
        }
    }

    /// How to read the table: above all, by which test.
    fn note(&self, is_whole: bool) -> String {
        let rows = self.shown_rows(is_whole).into_iter();
        let tests = Evidence::note(&rows.flat_map(|row| row.evidence.clone()).collect::<Vec<_>>());
        let censored = self.censored.as_ref().map_or_else(String::new, |note| format!(" {MARK} {note}"));
        format!(
            "Means over runs with 95 % intervals.{tests} Distance: the largest gap between the \
             distribution functions (Kolmogorov-Smirnov).{censored}"
        )
    }

    fn header(&self) -> Vec<String> {
        let keys = self.keys.iter().map(|key| match key.as_str() {
            key if COLUMNS.contains(&key) => format!("key.{key}"),
            key => key.to_owned(),
        });
        keys.chain(COLUMNS.map(str::to_owned)).collect()
    }

    /// The lines of `diff.csv` for a row: one for each side but the first.
    fn records(&self, row: &Row) -> Vec<Vec<String>> {
        let others = row.sides.iter().zip(&self.sides).skip(1).zip(row.differences.iter().zip(&row.evidence));
        others
            .map(|((center, side), (found, evidence))| {
                let is_sound = !evidence.is_withheld();
                // With many values in a run, the test is not one of the distance beside it.
                let is_tested = is_sound
                    && [&row.sides[0], center].iter().all(|side| side.runs > 1 && side.values == side.runs);
                let mut record = row.keys.clone();
                record.extend([row.metric.clone(), row.unit.clone()]);
                record.extend(medians(&row.sides[0]).into_iter().chain(medians(center)));
                record.extend(estimate(is_sound.then_some(found.contrast.difference)));
                record.extend(estimate(found.contrast.ratio));
                record.extend([
                    text(found.distance.distance),
                    number(is_tested.then_some(found.distance.p_value)),
                ]);
                record.extend(means(&row.sides[0]).into_iter().chain(means(center)));
                record.push(evidence.name_of_test().unwrap_or(found.contrast.test.name()).into());
                record.extend([number(found.contrast.p_value), number(found.corrected)]);
                record.extend([self.sides[0].path.clone(), side.path.clone()]);
                record
            })
            .collect()
    }
}

impl Side {
    pub(super) fn line(&self) -> String {
        format!("{}: {}", self.path, self.size())
    }

    pub(super) fn size(&self) -> String {
        let plural = if self.runs == 1 { "" } else { "s" };
        let violated = match self.violated {
            0 => String::new(),
            count => format!(", {count} of them violated a check"),
        };
        let checks =
            if self.checks.is_empty() { String::new() } else { format!("; checks: {}", self.checks) };
        format!("{} run{plural}{violated}{checks}", self.runs)
    }
}

/// The unit in which a row is shown.
pub(super) fn scale_of(row: &Row) -> Scale {
    Scale::readable(&Unit::named(&row.unit), row.sides.iter().filter_map(|side| side.mean))
}

fn cells(row: &Row, is_whole: bool) -> Vec<Cell> {
    let missing = || "–".to_owned();
    let scale = scale_of(row);
    let measured = |value, interval| measured(scale.value(value), scale.interval(interval));
    let mean =
        |side: &Center| side.mean.map_or_else(missing, |mean| signed(measured(mean, side.mean_interval)));
    let difference = |(found, evidence): (&Difference, &Evidence)| {
        let Estimate { value, interval } = found.contrast.difference;
        [
            match evidence.is_withheld() {
                true => censored::withheld(evidence.bound().map(|bound| scale.value(bound))),
                false => signed(measured(value, interval)),
            },
            found.contrast.ratio.map_or_else(missing, |ratio| signed(ranged(ratio.value, ratio.interval))),
            found.corrected.map_or_else(missing, probability),
            plain(found.distance.distance),
        ]
    };
    let mut figures = vec![scale.heading(&row.metric)];
    figures.extend(row.sides.iter().zip(&row.censored).map(|(side, censored)| censored.marked(mean(side))));
    figures.extend(row.differences.iter().zip(&row.evidence).flat_map(difference));
    if is_whole {
        let median = |side: &Center| {
            side.median.map_or_else(missing, |median| {
                signed(ranged(scale.value(median), scale.interval(side.interval)))
            })
        };
        let count = |side: &Center| match side.values == side.runs {
            true => side.values.to_string(),
            false => format!("{} ({} runs)", side.values, side.runs),
        };
        figures.extend(row.sides.iter().map(median));
        figures.extend(row.sides.iter().map(count));
    }
    row.keys.iter().cloned().chain(figures).map(Cell::from).collect()
}

fn signed(text: String) -> String {
    text.replace('-', "\u{2212}")
}

fn medians(side: &Center) -> Vec<String> {
    let counts = [side.runs.to_string(), side.values.to_string(), number(side.median)];
    counts.into_iter().chain(ends(side.interval)).collect()
}

fn means(side: &Center) -> Vec<String> {
    [number(side.mean)].into_iter().chain(ends(side.mean_interval)).collect()
}

fn estimate(figure: Option<Estimate>) -> Vec<String> {
    let value = number(figure.map(|figure| figure.value));
    [value].into_iter().chain(ends(figure.and_then(|figure| figure.interval))).collect()
}

fn ends(interval: Option<Interval>) -> [String; 2] {
    interval.map_or([None; 2], Interval::ends).map(number)
}

fn number(value: Option<f64>) -> String {
    value.map_or_else(String::new, text)
}

fn text(number: f64) -> String {
    number.to_string()
}
