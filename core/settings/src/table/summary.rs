//! Rows that sum up others, such as `Total` and `mean`. A host may be called `max` and a job `sum`, so few names are proof enough.

use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use super::date::is_moment;
use super::notes::Notes;
use super::unit::has_any;
use super::{Body, Cell, Table, excerpt};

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
/// A name that more than one in so many rows have is a category.
const ROWS_PER_SUBTOTAL_MIN: usize = 3;
/// A row with an unknown name is suspect only if so many of its numbers sum up so many rows. Fewer do that by chance.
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
    is_total(label) || has_any(&[bare(label)], &SUMMARIES)
}

/// Whether a label has other words than those of a summary, as `Total Recall` and `web1 Total` do. It may then be a name.
pub(super) fn has_other_words(label: &str) -> bool {
    let before_remark = bare(label).split('(').next().unwrap_or_default();
    let is_of_summary = |word: &str| is_summary(word) || has_any(&[word], &["grand", "sub"]);
    !before_remark.split_whitespace().all(is_of_summary)
}

/// Removes the rows that surely sum up others, and warns of rows that may. Also warns of rows that passed for comments.
pub fn drop_summaries(table: &mut Table<'_>, body: &Body) -> Notes {
    let Summaries { certain, possible } = table.summaries(body);
    let mut notes = Notes::default();
    notes.doubts.extend(possible.map(|row| table.counted_summary(row)));
    notes.doubts.extend(table.doubt_of_comments());
    if let Some(first) = certain.first() {
        notes.remarks.push(format!("summary rows skipped: {} ({})", certain.len(), table.labelled(*first)));
        table.rewrite(|row| !certain.contains(&row), |_, _, _| None);
    }
    notes
}

struct Summaries {
    certain: OrderedSet<usize>,
    possible: Option<usize>,
}

impl Table<'_> {
    /// A warning for a reader that takes all rows, if one seems to sum up others.
    pub(crate) fn doubt_of_summaries(&self, body: &Body, column: usize) -> Option<String> {
        let Summaries { certain, possible } = self.summaries(body);
        let row = certain.into_iter().chain(possible).find(|row| self.cell(*row, column) != Cell::Missing)?;
        Some(self.counted_summary(row))
    }

    fn summaries(&self, body: &Body) -> Summaries {
        let rows = body.first..self.rows();
        let mut by_label: OrderedMap<&str, Vec<usize>> = OrderedMap::new();
        for row in rows.clone().filter(|row| is_summary(self.label(*row))) {
            by_label.entry(self.label(row)).or_default().push(row);
        }
        by_label.retain(|label, own| {
            own.len() == 1 || is_total(label) && own.len() * ROWS_PER_SUBTOTAL_MIN <= rows.len()
        });
        let named: OrderedSet<usize> = by_label.into_values().flatten().collect();
        let Some(last) = rows.clone().rfind(|row| !named.contains(row)) else {
            return Summaries { certain: OrderedSet::new(), possible: None };
        };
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
            is_evident || is_among_values || *row > last && self.adds_up(body, last, *row)
        };
        let mut certain: OrderedSet<usize> = named.iter().copied().filter(is_certain).collect();
        // What follows a summary at the end is one, too.
        let footer = last + 1..self.rows();
        certain.extend(footer.clone().find(|row| certain.contains(row)).unwrap_or(footer.end)..footer.end);
        let possible =
            named.difference(&certain).copied().find(|row| footer.contains(row) || begins_with_total(*row));
        // A total that is too frequent to be skipped, or a last row that lacks its name, may still be a sum.
        let is_frequent_total = |row: &usize| {
            !named.contains(row) && begins_with_total(*row) && !has_other_words(self.label(*row))
        };
        let is_nameless_sum = |row: &usize| {
            *row > body.first
                && self.cell(*row, 0) == Cell::Missing
                && self.cell(row - 1, 0) != Cell::Missing
                && self.adds_up(body, row - 1, *row)
        };
        // If all rows are called so, there are no others that they could sum up.
        let are_all_totals = rows.clone().all(|row| is_frequent_total(&row));
        let frequent_total = if are_all_totals { None } else { rows.clone().find(is_frequent_total) };
        let nameless_sum = is_nameless_sum(&last).then_some(last);
        let named_sum = self.is_named_sum(body, last).then_some(last);
        let possible = possible.or(frequent_total).or(nameless_sum).or(named_sum);
        Summaries { certain, possible }
    }

    /// Whether each number of a row is the sum or the mean of its column, down to the row `last`.
    fn adds_up(&self, body: &Body, last: usize, row: usize) -> bool {
        let fits = |column: usize| {
            let Some(own) = self.amount(row, column) else { return !is_moment(self.text(row, column)) };
            let above = (body.first..=last).filter_map(|row| self.amount(row, column));
            let sum: f64 = above.clone().sum();
            is_about(sum, own) || is_about(sum / above.count() as f64, own)
        };
        last > body.first && (0..self.len(row)).all(fits)
    }

    /// Whether a row has a name, in any language, and each of its numbers is the sum of those above.
    fn is_named_sum(&self, body: &Body, row: usize) -> bool {
        let amounts = || (0..self.len(row)).filter_map(|column| Some((column, self.amount(row, column)?)));
        let sum = |column: usize| (body.first..row).filter_map(|row| self.amount(row, column)).sum();
        row >= body.first + SUMMANDS_MIN
            && bare(self.label(row)).starts_with(char::is_alphabetic)
            && amounts().filter(|(_, own)| *own != 0.0).count() >= SUMS_MIN
            && amounts().all(|(column, own)| is_about(sum(column), own))
    }

    fn amount(&self, row: usize, column: usize) -> Option<f64> {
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

    fn labelled(&self, row: usize) -> String {
        format!("{:?} in line {}", excerpt(self.label(row)), self.line(row))
    }

    fn counted_summary(&self, row: usize) -> String {
        format!("the row {} counts as the others do: remove it if it sums them up", self.labelled(row))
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
            let mut table = Table::read(&text, &Columns::default(), false).unwrap();
            let body = table.body();
            let doubts = drop_summaries(&mut table, &body).doubts;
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
            let mut table = Table::read(&text, &Columns::default(), false).unwrap();
            let body = table.body();
            let notes = drop_summaries(&mut table, &body);
            assert_eq!((table.rows(), notes.doubts.len()), (rows, doubts), "{middle}");
        }
    }
}
