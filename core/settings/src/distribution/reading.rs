//! What a reader has made of an input file. The results of an experiment show it, so that a wrong guess can be seen.

use std::fmt;
use std::sync::Arc;

use crate::{Duration, Time};

/// How a file was read. Hand it to [`Files::note`](super::Files::note).
#[derive(Clone, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub struct Reading {
    /// The form of the file, such as `table`.
    pub form: String,
    /// The columns that count: titles in quotes, or positions from 1.
    pub columns: Vec<String>,
    /// The number of rows.
    pub rows: u64,
    /// What a row is, such as `request`. Its plural must end in an added `s`.
    pub noun: &'static str,
    /// The time from the first row to the last one, if rows have times.
    pub span: Option<Duration>,
    /// Further facts, such as the lines that were skipped.
    pub remarks: Vec<String>,
    /// Guesses that may be wrong, each with the key that settles it. They become warnings.
    pub doubts: Vec<String>,
    /// Which rows a run uses.
    pub used: RowsUsed,
    /// Lines that only `seedbed check` shows: units, the first rows, unused columns and skipped lines.
    #[doc(hidden)]
    pub details: Vec<String>,
}

/// Which rows of a file a run uses.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub enum RowsUsed {
    /// All of them.
    #[default]
    All,
    /// The number of rows that the scenario has chosen.
    Chosen(u64),
    /// One for each command of the workloads whose `command` names the file.
    Commands,
    /// One for each command of a workload that takes its times of arrival from the file.
    Arrivals,
    /// Those of the faults at these times that come before the end of `run.duration`.
    Faults(Arc<[Time]>),
}

impl Reading {
    /// A file of this form with `rows` rows, all of which are used.
    #[must_use]
    pub fn new(form: impl Into<String>, rows: usize, noun: &'static str) -> Self {
        Self { form: form.into(), rows: rows as u64, noun, ..Self::default() }
    }

    /// Names the columns that count.
    #[must_use]
    pub fn with_columns(self, columns: impl IntoIterator<Item = String>) -> Self {
        Self { columns: columns.into_iter().collect(), ..self }
    }

    /// Sets the time from the first row to the last one.
    #[must_use]
    pub fn with_span(self, span: Option<Duration>) -> Self {
        Self { span, ..self }
    }

    /// Adds a fact.
    #[must_use]
    pub fn with_remark(mut self, remark: impl Into<String>) -> Self {
        self.remarks.push(remark.into());
        self
    }

    /// Adds a line for `seedbed check`.
    #[must_use]
    #[doc(hidden)]
    pub fn with_detail(mut self, detail: impl Into<String>) -> Self {
        self.details.push(detail.into());
        self
    }

    /// Shows what the reader has made of the first rows. It takes only three.
    #[must_use]
    #[doc(hidden)]
    pub fn with_first_rows(mut self, rows: impl IntoIterator<Item = impl fmt::Display>) -> Self {
        const SHOWN: usize = 3;
        let noun = self.noun;
        self.details.extend((1..=SHOWN).zip(rows).map(|(nth, row)| format!("{noun} {nth}: {row}")));
        self
    }

    /// Names those of `width` columns that are not `used`.
    #[must_use]
    #[doc(hidden)]
    pub fn with_unused_columns(self, width: usize, used: &[usize], name: impl Fn(usize) -> String) -> Self {
        let unused: Vec<String> = (0..width).filter(|column| !used.contains(column)).map(name).collect();
        if unused.is_empty() {
            self
        } else {
            self.with_detail(format!("columns not used: {}", unused.join(", ")))
        }
    }

    /// Says which rows a run uses.
    #[must_use]
    pub fn with_use(self, used: RowsUsed) -> Self {
        Self { used, ..self }
    }
}

/// Such as `table, column "ts", 4 arrivals over 30min`.
impl fmt::Display for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.form)?;
        match self.columns.as_slice() {
            [] => {}
            [only] => write!(f, ", column {only}")?,
            [others @ .., last] => write!(f, ", columns {} and {last}", others.join(", "))?,
        }
        write!(f, ", {} {}{}", self.rows, self.noun, if self.rows == 1 { "" } else { "s" })?;
        if let Some(span) = self.span {
            write!(f, " over {}", rounded(span))?;
        }
        self.remarks.iter().try_for_each(|remark| write!(f, ", {remark}"))
    }
}

/// A span with one decimal, in the largest unit of which it has two.
fn rounded(span: Duration) -> String {
    const UNITS: [(f64, &str); 4] = [(86_400.0, "d"), (3_600.0, "h"), (60.0, "min"), (1.0, "s")];
    let seconds = span.as_secs_f64();
    match UNITS.iter().find(|(unit, _)| seconds >= 2.0 * unit) {
        Some((unit, name)) => format!("{}{name}", libm::round(seconds / unit * 10.0) / 10.0),
        None => span.to_string(),
    }
}
