//! Tables as text, in the forms in which people, spreadsheets and other programs write them. Latency maps,
//! measured samples, failure traces and times of arrival are read from them.
//!
//! `Table` finds the separator and the decimal sign, takes off quotes, and leaves out comments, empty rows and
//! empty last columns. `columns` finds the titles, and the column that a user means. What is ambiguous is an error
//! that names the key of [`Columns`] that settles it. `margins` removes the rows that hold no data.

mod aligned;
#[doc(hidden)]
pub mod columns;
#[doc(hidden)]
pub mod date;
mod doubt;
mod formula_guard;
#[doc(hidden)]
pub mod margins;
#[doc(hidden)]
pub mod notes;
#[doc(hidden)]
pub mod number;
#[doc(hidden)]
pub mod numeric_dates;
#[doc(hidden)]
pub mod separator;
#[doc(hidden)]
pub mod summary;
mod time;
#[doc(hidden)]
pub mod unit;

use seedbed_sort::ordered::OrderedSet;
use thiserror::Error;

use crate::settings;
use crate::settings::{Node, Problem, Problems, Setting, Shape, Value};

pub use columns::{Body, Wanted};
pub use date::Dates;
pub use doubt::is_no_time;
pub use formula_guard::{guarded, unguarded};
pub use number::Decimal;
pub use number::{Cell, cell};
use separator::Separator;
pub use time::{ARRIVALS_MAX, arrivals, arrivals_with_reading, unclear};
pub use unit::Unit;
pub use unit::{is_round_trip, words};

/// The greatest number of columns.
pub const COLUMNS_MAX: usize = 16_384;

settings! {
    /// How to read a table, where its file leaves it open.
    pub struct Columns {
        /// The column of the file with the numbers: its title, or its position from 1. Needed if several may hold them.
        pub column: Option<ColumnName> = None;
        /// The unit of the numbers, if the file names none. Default: `ms`, but `s` for times of arrival.
        pub unit: Option<Unit> = None;
        /// The decimal sign of the numbers, if the file leaves it open: `1,250` may be 1.25 or 1250.
        pub decimal: Option<Decimal> = None;
    }
}

/// The name of a column, as users write it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ColumnName {
    /// Its title.
    Title(String),
    /// Its position, from 1.
    Position(u32),
}

impl Setting for ColumnName {
    fn shape() -> Shape {
        Shape::Either(vec![String::shape(), Shape::Integer { min: 1, max: COLUMNS_MAX as i64 }])
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        match (node.text(), &node.value) {
            (Some(title), _) => return Some(Self::Title(title.into())),
            (None, Value::Integer(position @ 1..)) => {
                if let Ok(position) = u32::try_from(*position) {
                    return Some(Self::Position(position));
                }
            }
            _ => {}
        }
        problems.push(Problem::wrong_type(node, &Self::shape()));
        None
    }
    fn write(&self) -> Option<Value> {
        Some(match self {
            Self::Title(title) => Value::Text(title.as_str().into()),
            Self::Position(position) => Value::Integer((*position).into()),
        })
    }
}

/// A mistake in a table.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
#[error("line {line}, column {column}: {problem}")]
pub struct TableError {
    /// The number of the line, from 1.
    pub line: u32,
    /// The number of the character in the line, from 1.
    pub column: u32,
    /// A description of the problem, without a full stop.
    pub problem: String,
}

/// The cells of a table, row by row. Cells after the end of a row are empty.
#[derive(Debug)]
pub struct Table<'a> {
    text: &'a str,
    separator: Separator,
    decimal: Option<Decimal>,
    /// All cells, one after the other.
    cells: String,
    /// Where each cell ends in them.
    ends: Vec<u32>,
    rows: Vec<Row>,
    width: usize,
}

#[derive(Clone, Copy, Debug)]
struct Row {
    line: u32,
    /// Its first cell, among all.
    first: u32,
    /// The number of its cells, with the empty ones at its end.
    written: u32,
}

impl<'a> Table<'a> {
    /// Splits a text into cells. `keys` says how, where the text leaves it open. If `has_columns`, `80,9` is not a single
    /// number.
    pub fn read(text: &'a str, keys: &Columns, has_columns: bool) -> Result<Self, TableError> {
        if u32::try_from(text.len()).is_err() {
            return Err(TableError { line: 1, column: 1, problem: "the table is too long".into() });
        }
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        if let [b'[', .., b']'] | [b'{', .., b'}'] = text.trim().as_bytes() {
            return Err(TableError {
                line: 1,
                column: 1,
                problem: "this is JSON: write a table, such as CSV".into(),
            });
        }
        let starts = aligned::column_starts(text);
        let found =
            if starts.is_some() { Ok(Separator::Blanks) } else { Separator::find(text, keys, has_columns) };
        let separator = found.map_err(|open| {
            let line = text.lines().position(|line| line == open).map_or(1, |line| line as u32 + 1);
            let problem = format!(
                "`{}` may be one cell or two: say `decimal = \"comma\"` if a fraction follows the comma, or else which \
                 column counts, as in `column = 1`",
                excerpt(open)
            );
            TableError { line, column: 1, problem }
        })?;
        let decimal = keys.decimal;
        let mut table = Self::empty(text, separator, decimal);
        match separator {
            Separator::Blanks => table.split_at_blanks(starts.as_deref())?,
            Separator::Sign(sign) => table.split_at(sign)?,
            // A sign that no text has.
            Separator::Nothing => table.split_at(0x1F)?,
        }
        let may_have_commas = separator == Separator::Sign(b';') || table.cells.contains(',');
        if decimal.is_none() && !may_have_commas {
            table.decimal = Some(Decimal::Point);
        } else if decimal.is_none() {
            let mut evidence = number::Evidence::default();
            for at in 0..table.ends.len() {
                evidence.add(table.nth(at), separator);
            }
            table.decimal = evidence.decimal();
        }
        Ok(table)
    }

    fn empty(text: &'a str, separator: Separator, decimal: Option<Decimal>) -> Self {
        let cells = String::with_capacity(text.len());
        Self { text, separator, decimal, cells, ends: Vec::new(), rows: Vec::new(), width: 0 }
    }

    fn split_at(&mut self, sign: u8) -> Result<(), TableError> {
        let mut builder = csv::ReaderBuilder::new();
        builder.delimiter(sign).flexible(true).comment(Some(b'#')).has_headers(false);
        let mut reader = builder.from_reader(self.text.as_bytes());
        let mut record = csv::StringRecord::new();
        // Below `User|Elapsed`, a row that begins with a bar and is as long has an empty first cell, and no border.
        let mut length_without_border = None;
        loop {
            let is_row = reader.read_record(&mut record).map_err(|error| {
                let line = error.position().map_or(1, csv::Position::line) as u32;
                TableError { line, column: 1, problem: format!("not a table: {error}") }
            })?;
            if !is_row {
                break;
            }
            let (line, start) = place(self.text, record.position());
            let has_border = sign == b'|'
                && start.trim_start().starts_with('|')
                && length_without_border != Some(record.len());
            if !has_border {
                length_without_border = Some(record.len());
            }
            // Seedbed's own tables, such as exported tasks, are inputs, too.
            self.push(line, record.iter().skip(usize::from(has_border)).map(unguarded))?;
        }
        let last = self.rows.len().wrapping_sub(1);
        let is_open = self.ends.last().is_some() && self.nth(self.ends.len() - 1).contains('\n');
        match is_open && !self.text.trim_end().ends_with('"') {
            true => {
                Err(self.wrong(last, self.len(last) - 1, "this cell begins with a quote that nothing ends"))
            }
            false => Ok(()),
        }
    }

    /// `starts` are those of the columns of an aligned table.
    fn split_at_blanks(&mut self, starts: Option<&[usize]>) -> Result<(), TableError> {
        let text = self.text;
        for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.starts_with('#')) {
            if let Some(starts) = starts {
                self.push(line, aligned::cells(text, starts))?;
                continue;
            }
            let text = text.trim();
            // Where each cell begins and ends.
            let mut cells: Vec<(usize, usize)> = Vec::new();
            let mut at = 0;
            while at < text.len() {
                let rest = &text[at..];
                let (cell, next) = match rest.strip_prefix('"').and_then(|quoted| quoted.find('"')) {
                    Some(length) => ((at + 1, at + 1 + length), at + length + 2),
                    None => {
                        let end = at + rest.find(char::is_whitespace).unwrap_or(rest.len());
                        ((at, end), end)
                    }
                };
                // A unit belongs to the number before it, and a time of day to its date, unless both have titles.
                let has_titles = || self.len(0) == text.split_whitespace().count();
                let is_number = |cell: &str| cell.ends_with(|end: char| end.is_ascii_digit());
                let belongs_to = |(start, end): (usize, usize)| {
                    let is_unit =
                        Unit::named(&text[cell.0..cell.1]).is_some() && is_number(&text[start..end]);
                    let both = &text[start..cell.1];
                    // Two numbers may look like `20240131 1054` by chance.
                    is_unit || both.contains([':', '-', '/']) && date::is_moment(both) && !has_titles()
                };
                match cells.last_mut() {
                    Some(last) if belongs_to(*last) => last.1 = cell.1,
                    _ => cells.push(cell),
                }
                at = next + (text[next..].len() - text[next..].trim_start().len());
            }
            self.push(line, cells.into_iter().map(|(start, end)| &text[start..end]))?;
        }
        Ok(())
    }

    /// Adds a row, unless it says nothing.
    fn push<'c>(&mut self, line: u32, cells: impl Iterator<Item = &'c str>) -> Result<(), TableError> {
        let first = self.ends.len();
        for cell in cells {
            self.cells.push_str(cell.trim_matches(|letter: char| letter.is_whitespace() || letter == '\0'));
            self.ends.push(self.cells.len() as u32);
        }
        let start = self.start(first);
        let written = (self.ends.len() - first) as u32;
        while self.ends.len() > first && self.start(self.ends.len() - 1) == self.cells.len() {
            self.ends.pop();
        }
        let row = &self.cells[start..];
        let is_ruler =
            self.separator == Separator::Sign(b'|') && row.chars().all(|sign| "-+:=".contains(sign));
        let is_directive = self.rows.is_empty() && row.to_ascii_lowercase().starts_with("sep=");
        if self.ends.len() == first || is_ruler || is_directive || row.starts_with("```") {
            self.ends.truncate(first);
            self.cells.truncate(start);
            return Ok(());
        }
        self.width = self.width.max(self.ends.len() - first);
        self.rows.push(Row { line, first: first as u32, written });
        match self.width > COLUMNS_MAX {
            true => Err(self.wrong(self.rows.len() - 1, 0, format!("more than {COLUMNS_MAX} columns"))),
            false => Ok(()),
        }
    }

    fn drop_rows(&mut self, rows: &OrderedSet<usize>) {
        if !rows.is_empty() {
            self.rebuild(|row| !rows.contains(&row), |_, _, _| None);
            self.width = (0..self.rows()).map(|row| self.len(row)).max().unwrap_or(0);
        }
    }

    /// Replaces each cell of these columns, below the titles, for which `replacement` has a text.
    fn rewrite(
        &mut self,
        body: &Body,
        columns: &[usize],
        replacement: impl Fn(&Self, usize, usize) -> Option<String>,
    ) {
        let is_meant = |row, column| row >= body.first && columns.contains(&column);
        self.rebuild(
            |_| true,
            |table, row, at| if is_meant(row, at) { replacement(table, row, at) } else { None },
        );
    }

    /// Keeps some rows, and replaces each cell for which `replacement` has a text.
    fn rebuild(
        &mut self,
        keeps: impl Fn(usize) -> bool,
        replacement: impl Fn(&Self, usize, usize) -> Option<String>,
    ) {
        let mut cells = String::with_capacity(self.cells.len());
        let mut ends = Vec::with_capacity(self.ends.len());
        let mut rows = Vec::with_capacity(self.rows());
        for row in (0..self.rows()).filter(|row| keeps(*row)) {
            rows.push(Row { first: ends.len() as u32, ..self.rows[row] });
            for column in 0..self.len(row) {
                cells.push_str(replacement(self, row, column).as_deref().unwrap_or(self.text(row, column)));
                ends.push(cells.len() as u32);
            }
        }
        self.cells = cells;
        self.ends = ends;
        self.rows = rows;
    }

    fn start(&self, nth: usize) -> usize {
        if nth == 0 { 0 } else { self.ends[nth - 1] as usize }
    }

    fn nth(&self, nth: usize) -> &str {
        &self.cells[self.start(nth)..self.ends[nth] as usize]
    }

    fn row(&self, row: usize) -> impl Iterator<Item = &str> {
        (0..self.len(row)).map(move |column| self.text(row, column))
    }

    /// The number of rows.
    pub fn rows(&self) -> usize {
        self.rows.len()
    }

    /// The greatest number of cells in a row.
    pub fn width(&self) -> usize {
        self.width
    }

    /// The number of cells in a row, without empty ones at its end.
    pub fn len(&self, row: usize) -> usize {
        let Some(Row { first, .. }) = self.rows.get(row) else { return 0 };
        let end = self.rows.get(row + 1).map_or(self.ends.len(), |next| next.first as usize);
        end - *first as usize
    }

    /// What a cell says; nothing after the end of a row.
    pub fn text(&self, row: usize, column: usize) -> &str {
        if column < self.len(row) { self.nth(self.rows[row].first as usize + column) } else { "" }
    }

    /// What a cell holds.
    pub fn cell(&self, row: usize, column: usize) -> Cell {
        number::cell(self.text(row, column), self.decimal)
    }

    /// The decimal sign, unless the table leaves it open.
    pub fn decimal(&self) -> Option<Decimal> {
        self.decimal
    }

    /// The line of a row.
    pub fn line(&self, row: usize) -> u32 {
        self.rows.get(row).map_or(1, |row| row.line)
    }

    /// What a row above the titles says: its first cell, or the whole line if this is a sentence with a comma.
    pub fn sentence(&self, row: usize) -> &str {
        let line = self.text.lines().nth(self.line(row) as usize - 1).unwrap_or_default();
        if line.contains(", ") { line } else { self.text(row, 0) }
    }

    /// The comments above the table.
    pub fn comments(&self) -> impl Iterator<Item = &'a str> {
        const READ_MAX: usize = 100;
        let lines = self.text.lines().take((self.line(0) as usize - 1).min(READ_MAX));
        lines.filter_map(|line| Some(line.strip_prefix('#')?.trim()))
    }

    /// A problem at a cell.
    pub fn wrong(&self, row: usize, column: usize, problem: impl Into<String>) -> TableError {
        let line = self.line(row);
        let text = self.text.lines().nth(line as usize - 1).unwrap_or_default();
        let column = match self.separator {
            Separator::Sign(sign) => after(text, sign, column),
            Separator::Blanks | Separator::Nothing => text.find(self.text(row, column)).unwrap_or(0),
        };
        TableError { line, column: text[..column].chars().count() as u32 + 1, problem: problem.into() }
    }

    /// The problem that a cell is not a number. It says what else it should be.
    pub fn no_number(&self, row: usize, column: usize, expected: &str) -> TableError {
        let found = excerpt(self.text(row, column));
        let problem = match self.cell(row, column) {
            Cell::Ambiguous => {
                let digits: String = found.chars().filter(char::is_ascii_digit).collect();
                let fraction = found.replace(',', ".");
                format!(
                    "`{found}` may mean {digits} or {fraction}: say which sign stands before fractions, by \
                     `decimal = \"comma\"` or `decimal = \"point\"`"
                )
            }
            _ if date::is_unknown_form(self.text(row, column)) => {
                format!(
                    "{found:?} is no date, or has an unknown form: write it like `2024-01-31 10:54:00+01:00`"
                )
            }
            _ => format!("expected {expected}, found {found:?}"),
        };
        self.wrong(row, column, problem)
    }

    /// The error for the first cell that looks like a date, but cannot be read as one.
    #[doc(hidden)]
    #[must_use]
    pub fn unknown_date(&self) -> Option<TableError> {
        let mut cells = (0..self.rows()).flat_map(|row| (0..self.len(row)).map(move |column| (row, column)));
        let (row, column) = cells.find(|(row, column)| date::is_unknown_form(self.text(*row, *column)))?;
        Some(self.no_number(row, column, "a date"))
    }
}

/// The line of a record, and the text from there on: the reader counts from before what it skips.
fn place<'a>(text: &'a str, position: Option<&csv::Position>) -> (u32, &'a str) {
    let (mut line, byte) = position.map_or((1, 0), |position| (position.line() as u32, position.byte()));
    let mut rest = text.get(byte as usize..).unwrap_or_default();
    while rest.starts_with(['\r', '\n', '#']) {
        let end = rest.find('\n').map_or(rest.len(), |end| end + 1);
        line += 1;
        rest = &rest[end..];
    }
    (line, rest)
}

/// Where the cell after `cells` separators begins in a line, in bytes.
fn after(line: &str, sign: u8, cells: usize) -> usize {
    let start = match cells {
        0 => 0,
        _ => separator::places(line, sign).nth(cells - 1).map_or(line.len(), |at| at + 1),
    };
    start + (line[start..].len() - line[start..].trim_start().len())
}

/// The first 40 characters of a text.
pub fn excerpt(text: &str) -> &str {
    text.char_indices().nth(40).map_or(text, |(end, _)| &text[..end])
}
