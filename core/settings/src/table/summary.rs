//! Rows that sum up others, such as `Total` and `mean`. A host may be called `max` and a job `sum`, so few names are proof enough.
//!
//! `Total`, `Subtotal` and `Grand total` are always skipped. A last `Sum`, `Average` or `Max` is skipped if its numbers are the
//! sums or means of their columns, if it follows such a row, or if the word stands below numbers. Otherwise it stays with a
//! warning, as do a last sum under another name and a complete row such as `Compute Total`. A task of a workflow is never a
//! summary.

use std::ops::Range;

use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use super::columns::EPOCH;
use super::date::is_moment;
use super::notes::Notes;
use super::unit::has_any;
use super::{Cell, Table, excerpt};

/// Words that hardly name anything but a sum.
const TOTALS: [&str; 10] = [
    "total",
    "totals",
    "subtotal",
    "overall",
    "summe",
    "zwischensumme",
    "gesamt",
    "gesamtsumme",
    "gesamtergebnis",
    "insgesamt",
];
/// Further names of rows that sum up others.
const SUMMARIES: [&str; 18] = [
    "sum",
    "mean",
    "average",
    "avg",
    "median",
    "min",
    "max",
    "minimum",
    "maximum",
    "std",
    "stddev",
    "count",
    "mittelwert",
    "mittel",
    "durchschnitt",
    "25%",
    "50%",
    "75%",
];
/// Those that equal a sum or a mean only by chance.
const NO_SUMS: [&str; 3] = ["min", "max", "count"];
/// A name that more than one in N rows have is a category.
const ROWS_PER_SUBTOTAL_MIN: usize = 3;
/// A row with an unknown name is suspect only if at least `SUMS_MIN` of its numbers sum up at least `SUMMANDS_MIN` rows. Fewer do
/// that by chance.
const SUMS_MIN: usize = 2;
const SUMMANDS_MIN: usize = 3;
/// The relative error of a sum or a mean that was rounded.
const ROUNDING: f64 = 1e-3;

/// Whether a cell is a label such as `Total:`, `Total (3 hosts)` or `Grand total`.
pub fn is_total(label: &str) -> bool {
    let mut words = bare(label).split_whitespace().map(bare);
    let Some(first) = words.next() else { return false };
    // Spreadsheets name a subtotal after its group, as in `web1 Total`.
    let ends_so =
        |last: &str| last == "Total" || has_any(&[first], &["grand", "sub"]) && has_any(&[last], &TOTALS);
    has_any(&[first], &TOTALS) || words.next_back().is_some_and(ends_so)
}

/// Whether a cell may be the label of a sum or of another statistic.
pub fn is_summary(label: &str) -> bool {
    // This spares the millions of numbers in a trace all comparisons.
    if label.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return false;
    }
    is_total(label) || has_any(&[bare(label)], &SUMMARIES)
}

/// Whether a label has other words than those of a summary, as `Total Recall` and `web1 Total` do. It may then be a name.
pub(super) fn has_other_words(label: &str) -> bool {
    let before_remark = bare(label).split('(').next().unwrap_or_default();
    let is_of_summary = |word: &str| is_summary(word) || has_any(&[word], &["grand", "sub"]);
    !before_remark.split_whitespace().all(is_of_summary)
}

impl Table<'_> {
    /// Removes the rows from `first` on that surely sum up others, and warns of one that may.
    pub(super) fn drop_summaries(&mut self, first: usize, is_name: &dyn Fn(&str) -> bool, notes: &mut Notes) {
        let rows = first..self.rows();
        let mut by_label: OrderedMap<&str, Vec<usize>> = OrderedMap::new();
        for row in rows.clone().filter(|row| is_summary(self.label(*row)) && !is_name(self.label(*row))) {
            by_label.entry(self.label(row)).or_default().push(row);
        }
        let labelled: OrderedSet<usize> = by_label.values().flatten().copied().collect();
        by_label.retain(|label, own| {
            own.len() == 1 || is_total(label) && own.len() * ROWS_PER_SUBTOTAL_MIN <= rows.len()
        });
        let named: OrderedSet<usize> = by_label.into_values().flatten().collect();
        let Some(last) = rows.clone().rfind(|row| !named.contains(row)) else { return };
        // After other cells, the word rather describes an outage or a job, as in `total power loss`.
        let begins_with_total = |row: usize| {
            is_total(self.label(row))
                && (0..self.label_column(row)).all(|column| self.cell(row, column) == Cell::Missing)
        };
        let is_certain = |row: &usize| {
            let column = self.label_column(*row);
            let is_among_values =
                matches!(self.cell(last, column), Cell::Number(..)) || is_moment(self.text(last, column));
            let lacks_cell = (0..self.len(last))
                .any(|at| self.cell(*row, at) == Cell::Missing && self.cell(last, at) != Cell::Missing);
            let is_evident = begins_with_total(*row) && (lacks_cell || !has_other_words(self.label(*row)));
            let has_amount = (0..self.len(*row)).any(|at| self.amount(*row, at).is_some());
            let has_proof = lacks_cell || has_amount && !has_any(&[self.label(*row)], &NO_SUMS);
            is_evident || is_among_values || *row > last && has_proof && self.adds_up(first..last + 1, *row)
        };
        let mut certain: OrderedSet<usize> = named.iter().copied().filter(is_certain).collect();
        // What follows a summary at the end is one, too.
        let footer = last + 1..self.rows();
        certain.extend(footer.clone().find(|row| certain.contains(row)).unwrap_or(footer.end)..footer.end);
        let possible =
            named.difference(&certain).copied().find(|row| footer.contains(row) || begins_with_total(*row));
        // A total that is too frequent to be skipped may still be a sum, unless there are no other rows.
        let frequent_total = labelled.difference(&named).copied().find(|row| {
            labelled.len() < rows.len() && begins_with_total(*row) && !has_other_words(self.label(*row))
        });
        if self.is_nameless_sum(first, last) {
            let line = self.line(last);
            notes.nameless_sum = Some(line);
            notes.doubts.push(format!("the row in line {line} has no name, and counts as the others do: remove it if it sums them up"));
        }
        if let Some(row) = possible.or(frequent_total).or(self.is_named_sum(first, last).then_some(last))
            && !is_name(self.label(row))
        {
            let row = format!("{:?} in line {}", excerpt(self.label(row)), self.line(row));
            notes.doubts.push(format!("the row {row} counts as the others do: remove it if it sums them up"));
        }
        for &row in &certain {
            notes.skip("summary rows", self.line(row), Some(self.label(row)));
        }
        self.drop_rows(&certain);
    }

    /// Whether each number of a row is the sum or the mean of its column in the rows `above`.
    fn adds_up(&self, above: Range<usize>, row: usize) -> bool {
        let fits = |column: usize| match self.amount(row, column) {
            Some(_) => self.is_sum_or_mean(above.clone(), row, column),
            None => !is_moment(self.text(row, column)),
        };
        above.len() > 1 && (0..self.len(row)).all(fits)
    }

    fn is_sum_or_mean(&self, above: Range<usize>, row: usize, column: usize) -> bool {
        let Some(own) = self.amount(row, column) else { return false };
        let amounts = above.filter_map(|row| self.amount(row, column));
        let sum: f64 = amounts.clone().sum();
        let mean = sum / amounts.count() as f64;
        // People round a mean to one or two decimals.
        let is_rounded = [10.0, 100.0].iter().any(|scale| libm::round(mean * scale) / scale == own);
        // All Unix times of a month are about equal.
        let is_mean = if own < EPOCH { is_about(mean, own) } else { (mean - own).abs() < 1.0 };
        is_about(sum, own) || is_mean || is_rounded
    }

    /// Whether a row lacks the first cell or the label that the one above has, and holds sums or means.
    fn is_nameless_sum(&self, first: usize, row: usize) -> bool {
        let lacks =
            |column| self.cell(row, column) == Cell::Missing && self.cell(row - 1, column) != Cell::Missing;
        let varies =
            |column| (first..row).any(|above| self.amount(above, column) != self.amount(row, column));
        let has_sum = || {
            (0..self.len(row)).any(|column| varies(column) && self.is_sum_or_mean(first..row, row, column))
        };
        let has_text = (0..self.len(row)).any(|column| self.cell(row, column) == Cell::Text);
        // Among mere numbers, one sum is enough: the others may be counts.
        row > first + 1
            && (lacks(0) || lacks(self.label_column(row - 1)))
            && has_sum()
            && (lacks(0) && !has_text || self.adds_up(first..row, row))
    }

    /// Whether a row has a name, in any language, and each of its numbers is the sum of those above.
    fn is_named_sum(&self, first: usize, row: usize) -> bool {
        let amounts = || (0..self.len(row)).filter_map(|column| Some((column, self.amount(row, column)?)));
        let sum = |column: usize| (first..row).filter_map(|row| self.amount(row, column)).sum();
        row >= first + SUMMANDS_MIN
            && bare(self.label(row)).starts_with(char::is_alphabetic)
            && amounts().filter(|(_, own)| *own != 0.0).count() >= SUMS_MIN
            && amounts().all(|(column, own)| is_about(sum(column), own))
    }

    pub(super) fn amount(&self, row: usize, column: usize) -> Option<f64> {
        match self.cell(row, column) {
            Cell::Number(value, _) => Some(value),
            _ => None,
        }
    }

    /// The first column in which a row has words.
    fn label_column(&self, row: usize) -> usize {
        (0..self.len(row))
            .find(|column| bare(self.text(row, *column)).starts_with(char::is_alphabetic))
            .unwrap_or(0)
    }

    fn label(&self, row: usize) -> &str {
        self.text(row, self.label_column(row))
    }
}

fn is_about(exact: f64, rounded: f64) -> bool {
    (exact - rounded).abs() <= rounded.abs() * ROUNDING
}

/// A label without its colon and its markup.
fn bare(label: &str) -> &str {
    label.trim_matches([':', '*', '(', ')', ' '])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::Columns;
    use crate::table::margins::read_rows;

    #[test]
    fn doubtful_rows_get_a_warning_with_their_line() {
        for (rows, line) in [
            ("a,10,20 Total,10,20 c,50,60 d,70,80 Total,120,140", Some(3)),
            ("a,0,5 b,10,7 c,20,8 ,30,20", Some(5)),
            ("a,10,50 b,110,150 c,210,250 All,330,450", Some(5)),
            ("a,10,50 b,110,150 c,210,250 合计,330,450", Some(5)),
            ("a,10,50 b,110,150 c,210,250 d,330,370", None),
            ("a,10,50 b,10,50 c,10,50 d,10,50", None),
            ("a,0,5 #N/A,10,7 c,20,8", Some(3)),
            ("a,0,5 b,10,7 c,20,8 ,31,2", None),
            ("a,0,5 #\tb,10,7 c,20,8", None),
        ] {
            let text = format!("node,down,up\n{}", rows.replace(' ', "\n"));
            let mut notes = Notes::default();
            read_rows(&text, &Columns::default(), false, &mut notes).unwrap();
            let doubts = notes.doubts;
            assert_eq!(doubts.len(), usize::from(line.is_some()), "{rows}: {doubts:?}");
            assert!(line.is_none_or(|line| doubts[0].contains(&format!("line {line} "))), "{doubts:?}");
        }
    }

    #[test]
    fn a_row_that_only_mentions_a_total_stays() {
        for (middle, rows, doubts) in [
            ("3,100,200,total power loss", 4, 0),
            ("3,100,200,total", 4, 0),
            ("Compute Total,100,200,fan", 4, 1),
            ("web1 Total,,200,", 3, 0),
            ("Total (1 host),100,200,fan", 3, 0),
        ] {
            let text = format!("node,down,up,cause\nweb1,10,20,fan\n{middle}\nweb2,300,400,disk");
            let mut notes = Notes::default();
            let (table, _) = read_rows(&text, &Columns::default(), false, &mut notes).unwrap();
            assert_eq!((table.rows(), notes.doubts.len()), (rows, doubts), "{middle}");
        }
    }
}
