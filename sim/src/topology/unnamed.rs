//! Matrices whose rows and columns do not have the same names, or have none.
//!
//! Only their order can tell which row belongs to which column. So the numbers must show that the order is the same: see
//! [`Square`].
//!
//! They do if the diagonal is empty or zero, if it has the lowest latency of each row, or if the matrix is symmetric. The regions
//! then get the names of the rows. Otherwise, a square of four rows with two columns of integers needs names or `column = 3`.

use std::ops::Range;

use seedbed_contract::ordered::OrderedSet;

use super::cells::{cell, is_number, is_text, text};
use super::layout::{Layout, in_line};
use crate::table::{Cell, Table, TableError, excerpt};

/// The columns of a list of pairs: from, to and the latency.
const LIST_COLUMNS: usize = 3;

/// A matrix of which only the first row has names. `first` is the first row with a number.
///
/// # Errors
/// If a name stands twice.
pub(super) fn below_names(table: &Table<'_>, first: usize) -> Result<Option<Layout>, TableError> {
    let Some(row) = first.checked_sub(1) else { return Ok(None) };
    let has_numbers = |column: usize| (first..table.rows()).any(|row| is_number(table, row, column));
    let columns =
        (0..table.width()).filter(|column| !text(table, row, *column).is_empty() && has_numbers(*column));
    let columns: Vec<(usize, usize)> = columns.zip(0..).collect();
    let names: Vec<String> = columns.iter().map(|(column, _)| text(table, row, *column).to_owned()).collect();
    let Some(&(start, _)) = columns.first() else { return Ok(None) };
    let count = names.len();
    let is_whole = count > 1 && table.rows() - first == count && start < 2;
    if !is_whole || !(Square { table, row: first, column: start, count }).is_matrix() {
        return Ok(None);
    }
    if let Some(name) = repeated(&names) {
        return Err(in_line(table, row, format!("the region {:?} stands twice", excerpt(name))));
    }
    let rows = (first..table.rows()).zip(0..).collect();
    Ok(Some(Layout { names, rows, columns, header: Some(row), has_corner: start == 1, ..Layout::default() }))
}

/// A matrix whose first column has names, below other names, numbers or nothing. `first` is the first row with a number.
///
/// # Errors
/// If the table has the shape of such a matrix, but its numbers do not show that rows and columns are the same regions.
pub(super) fn beside_names(table: &Table<'_>, first: usize) -> Result<Option<Layout>, TableError> {
    let count = table.width() - 1;
    let is_region =
        |row: usize| is_text(table, row, 0) && (1..=count).all(|column| !is_text(table, row, column));
    let names = |rows: Range<usize>| rows.map(|row| text(table, row, 0).to_owned()).collect::<Vec<_>>();
    let has_numbers = |row: usize| (0..=count).any(|column| is_number(table, row, column));
    let fits = |start: &usize| {
        let rows = *start..start + count;
        let has_rows = count > 1 && rows.clone().all(is_region) && repeated(&names(rows.clone())).is_none();
        has_rows && !(rows.end..table.rows()).any(has_numbers)
    };
    // The titles of the columns may be numbers, and the first row of a lower half has no number.
    let is_numbered = counts_up(&(1..=count).map(|column| text(table, first, column)).collect::<Vec<_>>());
    let starts = [Some(first), is_numbered.then_some(first + 1), first.checked_sub(1)];
    let Some(start) = starts.into_iter().flatten().find(fits) else { return Ok(None) };
    if !(Square { table, row: start, column: 1, count }).is_matrix() {
        let problem = "the columns do not have the names of the rows, and the diagonal does not show that they have their \
                       order: write the name of each row above its column";
        return Err(in_line(table, start, problem.into()));
    }
    let header = (0..start).find(|row| table.len(*row) > count);
    Ok(Some(Layout {
        names: names(start..start + count),
        rows: (start..start + count).zip(0..).collect(),
        columns: (1..=count).zip(0..).collect(),
        header,
        has_corner: header.is_some(),
        ..Layout::default()
    }))
}

/// A matrix of numbers alone, from the row `first` on. Its regions are numbered, by the table or else from 0.
///
/// # Errors
/// If the table is square, but may be something else than a matrix, and is not a plain list of pairs.
pub(super) fn bare(table: &Table<'_>, first: usize) -> Result<Option<Layout>, TableError> {
    let (rows, columns) = (table.rows() - first, table.width());
    let top = |from: usize| (from..columns).map(|column| text(table, first, column)).collect::<Vec<_>>();
    let left = |from: usize| (first + from..table.rows()).map(|row| text(table, row, 0)).collect::<Vec<_>>();
    let named = |row: usize, column: usize, names: Vec<&str>| {
        let square = Square { table, row, column, count: names.len() };
        square.is_matrix().then(|| square.layout(names.into_iter().map(str::to_owned).collect()))
    };
    if rows > 1 && columns == rows + 1 && counts_up(&left(0)) {
        return Ok(named(first, 1, left(0)));
    }
    if columns > 1 && rows == columns + 1 && counts_up(&top(0)) {
        return Ok(named(first + 1, 0, top(0)));
    }
    if rows != columns || rows < 2 {
        return Ok(None);
    }
    // In a symmetric matrix, too, the first row equals the first column. But there the first cell is like the rest of the
    // diagonal. So the first row has names only if the diagonal is different, or if they count up.
    let corner = text(table, first, 0);
    let has_corner = (1..rows).any(|region| text(table, first + region, region) != corner);
    let is_blank = cell(table, first, 0) == Cell::Missing && corner.parse::<i64>().is_err();
    if is_blank && top(1) == left(1) && (counts_up(&top(1)) || has_corner) {
        return Ok(named(first + 1, 1, top(1)));
    }
    let square = Square { table, row: first, column: 0, count: rows };
    let has_titles = (0..first).any(|row| table.len(row) >= columns);
    let is_measured = !has_titles && !square.is_half() && !square.may_be_list();
    if square.is_matrix() || is_measured {
        return Ok(Some(square.layout((0..rows).map(|region| region.to_string()).collect())));
    }
    if has_titles || columns == LIST_COLUMNS && !square.is_half() {
        return Ok(None);
    }
    let problem = "this table has no names, and numbers on its diagonal: name the rows and columns if it is a matrix, or say \
                   `column = 3` if it is a list of pairs";
    Err(in_line(table, first, problem.into()))
}

/// The first name that stands a second time.
fn repeated(names: &[String]) -> Option<&String> {
    let mut seen = OrderedSet::new();
    names.iter().find(|name| !seen.insert(*name))
}

/// Whether cells are 0, 1, 2 and so on, or the same from 1.
fn counts_up(cells: &[&str]) -> bool {
    let counts_from =
        |start: usize| cells.iter().zip(start..).all(|(cell, number)| cell.parse() == Ok(number));
    cells.len() > 1 && (counts_from(0) || counts_from(1))
}

/// As many rows as columns of a table, from a cell on.
#[derive(Clone, Copy)]
struct Square<'a> {
    table: &'a Table<'a>,
    row: usize,
    column: usize,
    count: usize,
}

impl Square<'_> {
    /// Whether the numbers show that each row is the region of the column with its position: the diagonal has no latencies,
    /// or each region is nearest to itself, or both directions are equal.
    fn is_matrix(self) -> bool {
        let has_diagonal = (0..self.count).any(|region| self.latency(region, region).is_some());
        let is_symmetric = || self.pairs().all(|(from, to)| self.cell(from, to) == self.cell(to, from));
        // A half that leaves out its diagonal has the latencies between neighbours there, which may be the smallest, too.
        !has_diagonal || is_symmetric() || !self.is_half() && self.has_least_diagonal()
    }

    fn has_least_diagonal(self) -> bool {
        let is_least = |from: usize, to: usize| match (self.latency(from, from), self.latency(from, to)) {
            (Some(within), Some(between)) => within < between,
            _ => true,
        };
        self.pairs().all(|(from, to)| is_least(from, to) && is_least(to, from))
    }

    /// Whether no pair has cells for both directions.
    fn is_half(self) -> bool {
        self.pairs()
            .all(|(from, to)| self.cell(from, to) == Cell::Missing || self.cell(to, from) == Cell::Missing)
    }

    /// Whether the first two columns may be the numbers of regions, in a list with at most one further column.
    fn may_be_list(self) -> bool {
        // A list of four pairs has at most eight regions.
        let highest = if self.count == LIST_COLUMNS { u64::MAX } else { 2 * self.count as u64 };
        let is_region = |row: usize, column: usize| {
            text(self.table, self.row + row, self.column + column)
                .parse()
                .is_ok_and(|number: u64| number <= highest)
        };
        (LIST_COLUMNS..=LIST_COLUMNS + 1).contains(&self.count)
            && (0..self.count).all(|row| is_region(row, 0) && is_region(row, 1))
    }

    fn layout(self, names: Vec<String>) -> Layout {
        Layout {
            rows: (self.row..self.row + self.count).zip(0..).collect(),
            columns: (self.column..self.column + self.count).zip(0..).collect(),
            names,
            ..Layout::default()
        }
    }

    /// Each pair of different regions, once.
    fn pairs(self) -> impl Iterator<Item = (usize, usize)> {
        (0..self.count).flat_map(|from| (0..from).map(move |to| (from, to)))
    }

    fn cell(self, from: usize, to: usize) -> Cell {
        cell(self.table, self.row + from, self.column + to)
    }

    /// The number of a cell, unless that is zero.
    fn latency(self, from: usize, to: usize) -> Option<f64> {
        match self.cell(from, to) {
            Cell::Number(value, _) if value != 0.0 => Some(value),
            _ => None,
        }
    }
}
