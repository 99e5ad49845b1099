//! Columns that hold something else than a reader wants, and rows that stand for several values.

use super::summary::{has_other_words, is_summary};
use super::unit::has_any;
use super::{Body, Columns, Table, TableError, Unit, Wanted, excerpt, words};

/// Words of titles for what is not a time, in lower case.
const OTHERS: [&str; 40] = [
    "km",
    "kilometer",
    "kilometers",
    "kilometre",
    "kilometres",
    "miles",
    "distance",
    "distances",
    "distanz",
    "entfernung",
    "bandwidth",
    "bandbreite",
    "throughput",
    "durchsatz",
    "capacity",
    "mbit",
    "gbit",
    "kbit",
    "mbits",
    "gbits",
    "mbps",
    "gbps",
    "kbps",
    "bps",
    "byte",
    "bytes",
    "kb",
    "mb",
    "gb",
    "kib",
    "mib",
    "gib",
    "loss",
    "verlust",
    "hops",
    "ttl",
    "packets",
    "size",
    "percent",
    "price",
];
/// Words of titles for the share of the values below each row.
const SHARES: [&str; 7] =
    ["percentile", "percentiles", "perzentil", "quantile", "quantiles", "quantil", "cdf"];
/// Titles for the number of arrivals in an interval.
const ARRIVAL_COUNTS: [&str; 9] =
    ["requests", "num_requests", "request_count", "arrivals", "hits", "invocations", "events", "rps", "qps"];
/// Titles for shares, and for how often a value occurs.
const COUNTS: [&str; 13] = [
    "count",
    "counts",
    "frequency",
    "freq",
    "occurrences",
    "weight",
    "anzahl",
    "percent",
    "percentage",
    "percentage served",
    "pct",
    "%",
    "cumulative",
];

/// Whether a title names a distance, an amount of data, or something else that is not a time.
pub fn is_no_time(title: &str) -> bool {
    has_any(&words(title), &OTHERS) && Unit::of_title(title).is_none_or(|unit| unit >= Unit::S)
}

impl Table<'_> {
    /// Refuses a column that Seedbed would have to guess, if the table speaks against it.
    pub(super) fn doubt(
        &self,
        body: &Body,
        wanted: &Wanted<'_>,
        column: usize,
        keys: &Columns,
    ) -> Result<(), TableError> {
        if keys.unit.is_none() {
            self.check_units(body, column)?;
        }
        if keys.column.is_some() {
            return Ok(());
        }
        let (title, key) = (body.title(column), body.name(column));
        let above = body.first.saturating_sub(1);
        if is_no_time(title) && !has_any(&words(title), wanted.words) {
            let problem = format!(
                "{:?} is not a title of times: if this column holds {}, say `column = {key}`",
                excerpt(title),
                wanted.what
            );
            return Err(self.wrong(above, column, problem));
        }
        // In a list of pairs, each row has its own ends.
        if !wanted.besides.is_empty() {
            return Ok(());
        }
        if let Some(other) =
            (0..self.width()).find(|other| *other != column && self.is_summed(body, wanted, *other))
        {
            let problem = format!(
                "the column {} says that a row stands for several values: write a row for each value, or say `column = \
                 {key}` if each row counts once",
                body.name(other)
            );
            return Err(self.wrong(above, other, problem));
        }
        self.check_names(body, column, &key)
    }

    /// Whether a column says how many values each row stands for.
    fn is_summed(&self, body: &Body, wanted: &Wanted<'_>, column: usize) -> bool {
        let title = body.title(column);
        if has_any(&words(title), &SHARES) {
            return true;
        }
        let mut numbers = (body.first..self.rows()).filter_map(|row| self.amount(row, column));
        // A count may also number the rows, or be 1 in each.
        let is_count = has_any(&[title], &COUNTS) || wanted.is_moment && has_any(&[title], &ARRIVAL_COUNTS);
        let Some(first) = numbers.next().filter(|_| is_count) else { return false };
        let mut last = first;
        let goes_on = |number: f64| {
            let is_next = number == last + 1.0 || number == 1.0 && last == 1.0;
            last = number;
            is_next
        };
        !((first == 0.0 || first == 1.0) && numbers.all(goes_on))
    }

    /// Refuses a table of statistics, such as `min`, `mean` and `p99`. Summaries below all other rows are left to `margins`.
    fn check_names(&self, body: &Body, column: usize, key: &str) -> Result<(), TableError> {
        let name = |row: usize| self.text(row, 0).trim_end_matches(':');
        let rows = body.first..self.rows();
        let end = rows.clone().rfind(|row| !is_summary(name(*row))).unwrap_or(rows.end);
        match (body.first..end).find(|row| is_summary(name(*row)) && !has_other_words(name(*row))) {
            Some(row) if column > 0 && rows.clone().any(|other| name(other) != name(row)) => {
                let problem = format!(
                    "this row sums up others ({:?}): remove it, or say `column = {key}` if it counts as the others do",
                    excerpt(name(row))
                );
                Err(self.wrong(row, 0, problem))
            }
            _ => Ok(()),
        }
    }

    /// The column whose cells are the units of the numbers beside them, and their unit if it is the same in all rows.
    pub(super) fn unit_column(&self, titles: &[String], first: usize) -> Option<(usize, Option<Unit>)> {
        const TITLES: [&str; 5] = ["unit", "units", "einheit", "time unit", "latency unit"];
        let is_it =
            |title: &String| TITLES.iter().any(|known| known.eq_ignore_ascii_case(&title.replace('_', " ")));
        let column = titles.iter().position(is_it)?;
        let mut cells =
            (first..self.rows()).map(|row| self.text(row, column)).filter(|text| !text.is_empty());
        let unit = Unit::named(cells.next()?);
        Some((column, unit.filter(|unit| cells.all(|cell| Unit::named(cell) == Some(*unit)))))
    }

    /// Refuses numbers whose units stand in a column, and are not times or not the same.
    fn check_units(&self, body: &Body, column: usize) -> Result<(), TableError> {
        let Some(units) = body.unit_column.filter(|_| body.unit(column).is_none()) else { return Ok(()) };
        let known = |row: usize| Unit::named(self.text(row, units));
        let mut rows = body.first..self.rows();
        let is_ours = units == column + 1 || rows.clone().any(|row| known(row).is_some());
        let row = rows.find(|row| !self.text(*row, units).is_empty() && known(*row) != known(body.first));
        match known(body.first) {
            _ if !is_ours => Ok(()),
            None => Err(self.no_number(body.first, units, "a unit of time such as `ms`")),
            Some(_) => {
                let problem = "the rows have different units: write each after its number, as in `12 ms`";
                Err(self.wrong(row.unwrap_or(body.first), units, problem))
            }
        }
    }
}
