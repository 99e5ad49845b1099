//! Dates that look like numbers: `20240131`, `240131` beside `105400`, and the day numbers of spreadsheets, such as `45322.45`.
//!
//! One cell does not tell them from seconds, but a column and its title mostly do. Such a column is rewritten as ordinary dates,
//! so that the readers need to know only those. Day numbers have the size of seconds since midnight, so they need a title or a unit.
//!
//! A column holds dates if all its numbers fit one form. A *date title* has a word such as `date` or `day`.
//!
//! | numbers | under a date title | under another title |
//! | :-- | :-- | :-- |
//! | `20240131`, `2024013110`, up to `20240131105400250` | dates | dates |
//! | `2401311054`, `240131105400` | dates | dates, with a warning |
//! | `45322.4542` | dates | seconds, with a warning |
//! | `45322` | dates | seconds |
//! | `240131`, `31012024` | dates, in the order of fields that gives the shortest span | seconds, with a warning |
//! | any others but Unix times | seconds, with a warning | seconds |
//!
//! A column `time` right after the dates may hold `105400` or `1054`. These only give a warning: a Unix time that also fits a
//! compact date, forms such as `DDMMYYhhmm`, rounded times such as `1.70937E+12`, and fractional day numbers
//! of MATLAB or Julian days.

mod forms;
#[cfg(test)]
mod tests;
mod unjoined;

use super::columns::EPOCH;
use super::date::{is_clock, is_day};
use super::notes::Notes;
use super::unit::has_any;
use super::{Body, Cell, Table, Unit, words};
use forms::{ClockForm, DateForm, Number};

/// Words of titles for dates.
const DATE_WORDS: [&str; 9] =
    ["date", "dates", "day", "datetime", "datum", "yymmdd", "yyyymmdd", "serial", "excel"];
/// Words of titles for the time of day beside a date.
const CLOCK_WORDS: [&str; 10] =
    ["time", "of", "day", "clock", "zeit", "uhrzeit", "hhmmss", "hhmm", "utc", "local"];
/// What logs write for an unknown value.
pub const UNKNOWN: f64 = -1.0;

/// The columns of a table that hold points in time on one clock.
#[derive(Clone, Copy, Debug)]
pub struct MomentColumns<'a> {
    /// Their positions.
    pub columns: &'a [usize],
    /// Columns that hold something else, even if they look like a time of day.
    pub besides: &'a [usize],
    /// Their unit, if a key or the file names one.
    pub unit: Option<Unit>,
    /// How users name a unit, such as ``say `unit = "s"` ``.
    pub advice: &'a str,
}

/// Rewrites these columns as ordinary dates if their numbers are dates, and joins each date with the time of day beside it.
pub fn spell_dates(table: &mut Table<'_>, body: &Body, moments: MomentColumns<'_>) -> Notes {
    let mut notes = Notes::default();
    let mut single = Vec::new();
    let may_be_dates = moments.unit.is_none_or(|unit| unit == Unit::D);
    for &column in moments.columns {
        let is_free = |other: usize| {
            other == column || !moments.besides.contains(&other) && !moments.columns.contains(&other)
        };
        let mut pairs = (column.saturating_sub(1)..=column).filter(|day| is_free(*day) && is_free(day + 1));
        let pair = pairs.find_map(|day| table.date_and_clock(body, day));
        // With a unit such as seconds, `1200` is no time of day.
        match pair.filter(|pair| may_be_dates || pair.clock.is_none()) {
            Some(pair) => table.join(body, column, &pair, &mut notes),
            None => single.push(column),
        }
    }
    table.blank_zeros_among_dates(body, MomentColumns { columns: &single, ..moments }, &mut notes);
    // A column of ordinary text leaves `single` below, but may still be one half of a date and a time.
    let first_single = single.first().copied();
    // Long dates speak for themselves. Other forms must fit all columns.
    single.retain(|&column| {
        let Some(form) = DateForm::evident(table.numbers(body, &[column])) else { return true };
        table.spell(body, &[column], form, &mut notes);
        false
    });
    single.retain(|&column| table.numbers(body, &[column]).next().is_some());
    if !single.is_empty() && may_be_dates {
        table.guess(body, MomentColumns { columns: &single, ..moments }, &mut notes);
    }
    notes.doubts.extend(first_single.and_then(|column| table.doubt_of_unjoined(body, column, moments)));
    notes.doubts.extend(single.iter().find_map(|column| table.doubt_of_lost_digits(body, *column)));
    notes
}

/// The numbers of a column that have no unit of their own, and are not [`UNKNOWN`].
pub fn bare_numbers(table: &Table<'_>, body: &Body, column: usize) -> impl Iterator<Item = f64> + Clone {
    (body.first..table.rows()).filter_map(move |row| Some(table.number(row, column)?.value))
}

/// A column of dates, followed by one with times of day. A form is `None` if its column is ordinary text.
struct DateAndClock {
    day: usize,
    date: Option<DateForm>,
    clock: Option<ClockForm>,
}

impl Table<'_> {
    /// The only column of dates with times of day beside it, if one of both is written as numbers.
    pub(super) fn numeric_date_with_clock(&self, body: &Body) -> Option<usize> {
        let mut pairs = (0..self.width()).filter_map(|day| self.date_and_clock(body, day));
        let pair = pairs.next()?;
        (pairs.next().is_none() && (pair.date.is_some() || pair.clock.is_some())).then_some(pair.day)
    }

    fn date_and_clock(&self, body: &Body, day: usize) -> Option<DateAndClock> {
        let day_words = words(body.title(day));
        // `submit_time` belongs to `submit_date`, but `run_time` does not.
        let belongs = |word: &&str| has_any(&[word], &CLOCK_WORDS) || has_any(&[word], &day_words);
        if body.has_titles() && !has_any(&day_words, &DATE_WORDS)
            || !words(body.title(day + 1)).iter().all(belongs)
        {
            return None;
        }
        let date = match is_day(self.text(body.first, day)) {
            true => None,
            false => Some(DateForm::of_days(self.numbers(body, &[day]), body.has_titles())?),
        };
        let clock = match is_clock(self.text(body.first, day + 1)) {
            true => None,
            false => Some(ClockForm::of(self.numbers(body, &[day + 1]), date, body.has_titles())?),
        };
        Some(DateAndClock { day, date, clock })
    }

    /// Writes the date and the time of day into `column`, which is one of the pair.
    fn join(&mut self, body: &Body, column: usize, pair: &DateAndClock, notes: &mut Notes) {
        let &DateAndClock { day, date, clock } = pair;
        notes.remarks.push(format!(
            "column {} as {} with column {} as {}",
            body.name(day),
            date.map_or("dates", DateForm::name),
            body.name(day + 1),
            clock.map_or("times of day", ClockForm::name)
        ));
        notes.has_day_numbers |= date == Some(DateForm::Serial);
        notes.doubts.extend(date.and_then(|form| form.doubt_of_order(self.numbers(body, &[day]))));
        notes.doubts.extend(clock.and_then(|form| form.doubt(self.numbers(body, &[day + 1]))));
        notes.joined_columns.extend([day, day + 1]);
        self.rewrite(body, &[column], |table, row, _| {
            if table.cell(row, column) == Cell::Missing {
                return None;
            }
            let date = date.and_then(|form| form.spell(table.number(row, day)?));
            let clock = clock.and_then(|form| form.spell(table.number(row, day + 1)?));
            let date = date.as_deref().unwrap_or(table.text(row, day));
            Some(format!("{date} {}", clock.as_deref().unwrap_or(table.text(row, day + 1))))
        });
    }

    /// Logs write 0 for the start or the end of a job that has none yet. No form of dates would fit such a column.
    fn blank_zeros_among_dates(&mut self, body: &Body, moments: MomentColumns<'_>, notes: &mut Notes) {
        let MomentColumns { columns, unit, .. } = moments;
        let zeros = self.numbers(body, columns).filter(|number| number.value == 0.0).count();
        if zeros == 0 {
            return;
        }
        let first = || self.numbers(body, &columns[..1]);
        let is_titled = unit.is_some() || names_dates(body.title(columns[0]));
        // In the first column, a 0 rather speaks for seconds, unless the other numbers leave no doubt.
        let others = || first().filter(|number| number.value != 0.0);
        let are_day_numbers = || DateForm::of(others(), is_titled) == Some(DateForm::Serial);
        let has_dates = DateForm::evident(others()).is_some()
            || unit.is_none_or(|unit| unit == Unit::D)
                && (DateForm::of(first(), is_titled).is_some() || are_day_numbers());
        if has_dates {
            notes.remarks.push(format!("times of 0 read as missing: {zeros}"));
            self.rewrite(body, columns, |table, row, column| {
                (table.number(row, column)?.value == 0.0).then(String::new)
            });
        }
    }

    fn guess(&mut self, body: &Body, moments: MomentColumns<'_>, notes: &mut Notes) {
        let MomentColumns { columns, unit, advice, .. } = moments;
        let name = body.name(columns[0]);
        // Only the first title counts, because scheduling theory calls any deadline a due date.
        let is_titled = unit.is_some() || names_dates(body.title(columns[0]));
        let numbers = || self.numbers(body, columns);
        if let Some(form) = DateForm::of(numbers(), is_titled) {
            if !is_titled && !form.has_whole_year() {
                notes.doubts.push(format!(
                    "the column {name} names no unit, and was read as {}: {advice} if it holds seconds, or else put `date` in the title",
                    form.name()
                ));
            }
            notes.doubts.extend(form.doubt_of_order(numbers()));
            self.spell(body, columns, form, notes);
        } else if unit.is_none() {
            notes.doubts.extend(
                self.doubt_of_seconds(body, columns)
                    .map(|doubt| format!("the column {name} {doubt}, or {advice}")),
            );
        }
    }

    /// Why numbers that count as seconds may be dates.
    fn doubt_of_seconds(&self, body: &Body, columns: &[usize]) -> Option<String> {
        const ADVICE: &str = "write dates as `2024-01-31 10:54:00`";
        let numbers = || self.numbers(body, columns);
        let first = || self.numbers(body, &columns[..1]);
        if let Some(odd) = forms::odd_among_dates(numbers()) {
            Some(format!("was not read as dates, only because `{}` is no date: correct that", odd.text))
        } else if let Some(pattern) = forms::unread_pattern(numbers()) {
            Some(format!("was not read as dates, but its digits look like {pattern}: {ADVICE}"))
        } else if numbers().all(|number| number.value >= EPOCH) {
            None
        } else if names_dates(body.title(columns[0])) {
            Some(format!("counts as seconds, but it may hold dates or days, by its title: {ADVICE}"))
        } else if forms::may_be_day_numbers(first()) || forms::may_be_day_numbers(numbers()) {
            Some("counts as seconds, but it may hold day numbers of a spreadsheet: name the unit `d` if it does".into())
        } else {
            let form = forms::resemblance(first()).or_else(|| forms::resemblance(numbers()))?;
            Some(format!("counts as seconds, but it may hold {form}: {ADVICE}"))
        }
    }

    fn spell(&mut self, body: &Body, columns: &[usize], form: DateForm, notes: &mut Notes) {
        notes.has_day_numbers |= form == DateForm::Serial;
        let remark = format!("dates as {}", form.name());
        if !notes.remarks.contains(&remark) {
            notes.remarks.push(remark);
        }
        self.rewrite(body, columns, |table, row, column| form.spell(table.number(row, column)?));
    }

    fn doubt_of_lost_digits(&self, body: &Body, column: usize) -> Option<String> {
        let columns = [column];
        let rounded =
            self.numbers(body, &columns).find(|number| number.value >= EPOCH && number.has_lost_digits())?;
        Some(format!(
            "times such as `{}` in column {} seem to have lost digits: save them from the spreadsheet as numbers with all digits",
            rounded.text,
            body.name(column)
        ))
    }

    fn number(&self, row: usize, column: usize) -> Option<Number<'_>> {
        match self.cell(row, column) {
            Cell::Number(value, None) if value != UNKNOWN => {
                Some(Number { value, text: self.text(row, column) })
            }
            _ => None,
        }
    }

    /// The bare numbers of some columns. The readers deal with all other cells.
    fn numbers<'t>(&'t self, body: &Body, columns: &'t [usize]) -> impl Iterator<Item = Number<'t>> + Clone {
        (body.first..self.rows())
            .flat_map(move |row| columns.iter().filter_map(move |column| self.number(row, *column)))
    }
}

/// `time_of_day` does not.
fn names_dates(title: &str) -> bool {
    let words = words(title);
    has_any(&words, &DATE_WORDS)
        && !words.windows(2).any(|pair| has_any(&pair[..1], &["of"]) && has_any(&pair[1..], &["day"]))
}
