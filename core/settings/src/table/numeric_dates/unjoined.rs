//! A date and a time of day in two columns, of which a reader uses only one.

use super::forms::{ClockForm, DateForm, Numbers};
use super::{CLOCK_WORDS, MomentColumns, names_dates};
use crate::table::date::{is_clock, is_day};
use crate::table::unit::has_any;
use crate::table::{Body, Cell, Table, words};

/// One of these words lets a title such as `dep_time` name a time of day.
const TIME_WORDS: [&str; 5] = ["time", "clock", "zeit", "uhrzeit", "hhmm"];
const HOUR_WORDS: [&str; 2] = ["hour", "stunde"];
const HOURS_PER_DAY: f64 = 24.0;

impl Table<'_> {
    /// A warning if `column` has only dates or only times of day, and an unused column seems to have the other half.
    pub(super) fn doubt_of_unjoined(
        &self,
        body: &Body,
        column: usize,
        moments: MomentColumns<'_>,
    ) -> Option<String> {
        let mut others = (0..self.width()).filter(|other| *other != column);
        let is_free = |other: usize| !moments.columns.contains(&other) && !moments.besides.contains(&other);
        let doubt = |half: &str, unused: usize| {
            format!(
                "the {half} in column {} are not used: write them into column {}, as in `2024-01-31 10:54:00`",
                body.name(unused),
                body.name(column)
            )
        };
        // A date that never changes makes no difference to the distances between the times.
        if is_clock(self.text(body.first, column)) {
            let day = others.find(|day| names_dates(body.title(*day)) && self.varies(body, *day))?;
            Some(doubt("dates", day))
        } else if moments.unit.is_none() && self.may_be_clock(body, column) {
            // Numbers may also be seconds, so the other column needs more than a title.
            let day =
                others.find(|day| is_free(*day) && self.has_days(body, *day) && self.varies(body, *day))?;
            Some(doubt("dates", day))
        } else if self.has_days(body, column) {
            let clock = others.find(|clock| is_free(*clock) && self.may_be_clock(body, *clock))?;
            Some(doubt("times of day", clock))
        } else {
            None
        }
    }

    fn varies(&self, body: &Body, column: usize) -> bool {
        (body.first..self.rows()).any(|row| self.text(row, column) != self.text(body.first, column))
    }

    /// Whether a column has dates without times of day.
    fn has_days(&self, body: &Body, column: usize) -> bool {
        let is_written = |row: usize| is_day(self.text(row, column));
        let may_be_written = |row: usize| is_written(row) || self.cell(row, column) == Cell::Missing;
        let is_titled = names_dates(body.title(column));
        (body.first..self.rows()).all(may_be_written) && (body.first..self.rows()).any(is_written)
            || DateForm::of_days(self.numbers(body, &[column]), is_titled).is_some()
    }

    /// Whether the numbers of a column may be times of day.
    fn may_be_clock(&self, body: &Body, column: usize) -> bool {
        let words = words(body.title(column));
        let columns = [column];
        let numbers = self.numbers(body, &columns);
        if has_any(&words, &HOUR_WORDS) {
            return numbers.are(|number| (0.0..HOURS_PER_DAY).contains(&number.value));
        }
        let is_titled = has_any(&words, &TIME_WORDS);
        // Under a title such as `response_time`, numbers below 1 are rather seconds than fractions of a day.
        let is_only_time = is_titled && words.iter().all(|word| has_any(&[word], &CLOCK_WORDS));
        ClockForm::of(numbers, is_only_time.then_some(DateForm::Serial), is_titled).is_some()
    }
}
