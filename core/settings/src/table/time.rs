//! Points in time: dates, times since 1970, and times since the beginning of a recording.

use std::borrow::Cow;

use seedbed_sort::ColdSort;

use super::columns::EPOCH;
use super::date::{Dates, SECOND, Stamp, is_day, is_moment};
use super::margins::read_rows;
use super::notes::Notes;
use super::numeric_dates::{MomentColumns, spell_dates};
use super::unit::has_any;
use super::{Body, Cell, Columns, Table, TableError, Unit, Wanted, excerpt, words};
use crate::Duration;
use crate::distribution::Reading;

/// The greatest number of arrivals in a table.
pub const ARRIVALS_MAX: usize = 10_000_000;

/// Times that go back more often than once in N rows are in no order.
const ROWS_PER_STEP_BACK_MIN: usize = 3;

/// Words of titles that name a time of arrival more surely than `date` and `time` do.
const ARRIVAL_WORDS: [&str; 8] =
    ["submit", "submitted", "submission", "arrival", "arrived", "timestamp", "zeitstempel", "ankunft"];
/// Further words of titles for points in time.
const TIME_WORDS: [&str; 8] = ["arrivals", "time", "start", "date", "at", "datetime", "zeit", "datum"];

/// What a point in time looks like, for messages.
pub(super) const EXPECTED: &str = "a time in seconds or a date such as `2024-01-31 10:54:00`";

/// Reads the times at which commands arrive, in ascending order. They are seconds since the beginning of a run,
/// or another unit that the table names. Dates and times since 1970 begin with the first of them.
///
/// # Errors
/// If the table has no column with times, or if several may hold them.
pub fn arrivals(text: &str, keys: &Columns) -> Result<Vec<Duration>, TableError> {
    arrivals_with_reading(text, keys).map(|(times, _)| times)
}

/// Does what [`arrivals`] does, and says how it has read the table.
///
/// # Errors
/// The same as for [`arrivals`].
pub fn arrivals_with_reading(text: &str, keys: &Columns) -> Result<(Vec<Duration>, Reading), TableError> {
    let mut margins = Notes::default();
    let (mut table, body) = read_rows(text, keys, false, &mut margins)?;
    let words = [ARRIVAL_WORDS, TIME_WORDS].concat();
    let wanted = Wanted { what: "the times", words: &words, is_moment: true, besides: &[] };
    let (column, notes) = column_of_times(&mut table, &body, &wanted, keys)?;
    if table.rows() - body.first > ARRIVALS_MAX {
        return Err(table.wrong(body.first + ARRIVALS_MAX, column, "too many arrivals"));
    }
    let rows = table.rows_with_value(&body, column, &mut margins);
    let halves = table.halves(&body, column);
    let is_date = rows.first().is_some_and(|row| is_moment(table.text(*row, column)));
    let has_dates = is_date || halves.is_some();
    let unit = keys.unit.or(body.moment_unit(column)).unwrap_or(
        match rows.first().map(|row| table.cell(*row, column)) {
            Some(Cell::Number(value, None)) => Unit::of_size(value),
            _ => Unit::S,
        },
    );
    let mut nanos =
        if has_dates { dates(&table, column, &rows, halves)? } else { numbers(&table, column, &rows, unit)? };
    let steps_back = nanos.windows(2).filter(|pair| pair[1] < pair[0]).count();
    nanos.cold_sort();
    let times: Vec<Duration> =
        nanos.into_iter().map(|time| Duration::from_nanos(time.unsigned_abs())).collect();
    let Some((first, last)) = times.first().zip(times.last()) else {
        return Err(table.wrong(0, column, "the column holds no time"));
    };
    let used = halves.map_or(vec![column], Vec::from);
    let mut reading = Reading::new("table", times.len(), "arrival")
        .with_columns(used.iter().map(|column| body.name(*column)))
        .with_span(Some(*last - *first))
        .with_detail(if has_dates { "unit: dates".into() } else { format!("unit: {unit}") })
        .with_first_rows(&times)
        .with_unused_columns(table.width(), &[&used[..], &notes.joined_columns].concat(), |column| {
            body.name(column)
        });
    let missing = table.rows() - body.first - times.len();
    if missing > 0 {
        reading.remarks.push(format!("rows without a time: {missing}"));
    }
    // Durations go back in half of their rows, and the times of a log in few.
    if keys.column.is_none() && !is_date && steps_back > times.len() / ROWS_PER_STEP_BACK_MIN {
        reading.doubts.push(format!(
            "the times are in no order, so they may be durations: say `column = {}` if they are times of arrival",
            body.name(column)
        ));
    }
    notes.add_to(&mut reading);
    margins.add_to(&mut reading);
    Ok((times, reading))
}

/// Finds the column with the times, and rewrites it as ordinary dates if its numbers are dates.
fn column_of_times(
    table: &mut Table<'_>,
    body: &Body,
    wanted: &Wanted<'_>,
    keys: &Columns,
) -> Result<(usize, Notes), TableError> {
    let is_open = keys.column.is_none() && keys.unit.is_none();
    let dated = if is_open { table.numeric_date_with_clock(body) } else { None };
    // Beside a column that is called so, the dates may be something else, such as deadlines.
    let names_arrivals = |column: usize| has_any(&words(body.title(column)), &ARRIVAL_WORDS);
    let has_rival = |day: &usize| {
        (0..table.width()).any(|other| !(*day..=day + 1).contains(&other) && names_arrivals(other))
    };
    let column = match dated.filter(|day| !has_rival(day)) {
        Some(column) => table.doubt(body, wanted, column, keys).map(|()| column)?,
        None => table.find(body, wanted, keys)?,
    };
    if keys.unit.is_some() || table.halves(body, column).is_some() {
        return Ok((column, Notes::default()));
    }
    let unit = body.moment_unit(column);
    let notes = spell_dates(
        table,
        body,
        MomentColumns { columns: &[column], besides: &[], unit, advice: "say `unit = \"s\"`" },
    );
    // Now that the numbers are known to be whole days, another column may seem to have the exact times.
    if !notes.remarks.is_empty() && is_day(table.text(body.first, column)) {
        table.find(body, wanted, keys)?;
    }
    Ok((column, notes))
}

/// Dates and times of day, from the first of them on. `halves` are the columns of the date and of the time of day, if
/// these stand apart.
fn dates(
    table: &Table<'_>,
    column: usize,
    rows: &[usize],
    halves: Option<[usize; 2]>,
) -> Result<Vec<i64>, TableError> {
    let text = |row: &usize| match halves {
        Some([date, clock]) => Cow::Owned(format!("{} {}", table.text(*row, date), table.text(*row, clock))),
        None => Cow::Borrowed(table.text(*row, column)),
    };
    let texts: Vec<Cow<'_, str>> = rows.iter().map(text).collect();
    let form = Dates::of(texts.iter().map(AsRef::as_ref))
        .map_err(|at| table.wrong(rows[at], column, unclear(&texts[at])))?;
    let mut nanos = Vec::with_capacity(rows.len());
    for (row, text) in rows.iter().zip(&texts) {
        nanos.push(form.read(text).ok_or_else(|| table.no_number(*row, column, EXPECTED))?);
    }
    let has_dates = texts.iter().any(|text| !matches!(form.stamp(text), Some(Stamp::Clock(_))));
    if let Some(at) = nanos.windows(2).position(|pair| pair[1] < pair[0]).filter(|_| !has_dates) {
        let problem = "this time of day is before the one above it: write the dates, too";
        return Err(table.wrong(rows[at + 1], column, problem));
    }
    let first = nanos.iter().min().copied().unwrap_or(0);
    nanos.iter_mut().for_each(|time| *time -= first);
    Ok(nanos)
}

/// The problem with a date such as `1/2/2024`.
pub fn unclear(date: &str) -> String {
    format!("`{}` may begin with the day or the month: write dates as `2024-01-31`", excerpt(date))
}

/// Times as numbers; those since 1970 from the first of them on.
fn numbers(table: &Table<'_>, column: usize, rows: &[usize], unit: Unit) -> Result<Vec<i64>, TableError> {
    let (mut times, mut nanos) = (Vec::with_capacity(rows.len()), Vec::with_capacity(rows.len()));
    for row in rows {
        let Cell::Number(value, own) = table.cell(*row, column) else {
            return Err(table.no_number(*row, column, EXPECTED));
        };
        times.push(value * own.unwrap_or(unit).nanos() / SECOND as f64);
    }
    let first = times.iter().copied().fold(f64::INFINITY, f64::min);
    let zero = if first > EPOCH { first } else { 0.0 };
    for (row, time) in rows.iter().zip(times) {
        let seconds = time - zero;
        if !(0.0..=EPOCH).contains(&seconds) {
            return Err(table.wrong(*row, column, "expected a time between 0 and 1e9 seconds"));
        }
        nanos.push((seconds * SECOND as f64) as i64);
    }
    Ok(nanos)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Vec<f64> {
        let times = arrivals(text, &Columns::default()).unwrap_or_else(|error| panic!("{text:?}: {error}"));
        times.into_iter().map(Duration::as_secs_f64).collect()
    }

    #[test]
    fn arrivals_are_the_times_of_a_table() {
        assert_eq!(read("# seconds\n0.5\n1\n\n2.25\n"), [0.5, 1.0, 2.25]);
        assert_eq!(read("job;submitted;runtime\n7;0,5;100\n8;1;90\n9;0,25;80\n"), [0.25, 0.5, 1.0]);
        assert_eq!(read("arrival_ms\n500\n1500"), [0.5, 1.5]);
        assert_eq!(read("1700000010.5\n1700000000"), [0.0, 10.5]);
        assert_eq!(read("1700000000000,a\n1700000010500,b"), [0.0, 10.5]);
        assert_eq!(read("user,date,size\n1,2024-02-29 23:59:58,5\n1,2024-03-01 00:00:01,9"), [0.0, 3.0]);
        assert_eq!(read("0,64\n1,80\n2,64"), [0.0, 1.0, 2.0]);
        assert_eq!(read("0,0.5,64\n1,0.75,80\n2,0.75,64"), [0.5, 0.75, 0.75]);
        assert_eq!(read("0 s\n100 ms\n2 min"), [0.0, 0.1, 120.0]);
        assert_eq!(read("Arrivals, in minutes\ntime,user\n0.5,7\n1,8"), [30.0, 60.0]);
        assert_eq!(read("time_min,user\n0.5,7\n1,8"), [30.0, 60.0]);
    }

    #[test]
    fn dates_are_times_in_every_form_and_place() {
        for text in [
            "2024-01-31 10:54:00\n2024-01-31 10:54:05\n2024-01-31 10:54:09",
            "time\n2024-01-31 10:54:00\n2024-01-31 10:54:05\n2024-01-31 10:54:09",
            "submit time\n2024-01-31 10:54:00\n2024-01-31 10:54:05\n2024-01-31 10:54:09",
            "2024-01-31T10:54:00Z,512\n2024-01-31T10:54:05Z,640\n2024-01-31T10:54:09Z,700",
            "2024-01-31 10:54:00 3\n2024-01-31 10:54:05 4\n2024-01-31 10:54:09 9",
            "date time size\n2024-01-31 10:54:00 3\n2024-01-31 10:54:05 4\n2024-01-31 10:54:09 9",
            "time size\n2024-01-31 10:54:00 3\n2024-01-31 10:54:05 4\n2024-01-31 10:54:09 9",
            "Date,Time,Size\n2024-01-31,10:54:00,3\n2024-01-31,10:54:05,4\n2024-01-31,10:54:09,9",
            "timestamp,user\n01/31/2024 10:54:00,12\n01/31/2024 10:54:05,17\n01/31/2024 10:54:09,31",
            "Zeit;Nutzer\n31.01.2024 10:54:00;12\n31.01.2024 10:54:05;17\n31.01.2024 10:54:09;31",
            "time\n20240131105958\n20240131110003\n20240131110007",
            "time,size\n10:54:00,64\n10:54:05,128\n10:54:09,256",
            "2024-01-31 10:54:00,000 INFO a\n2024-01-31 10:54:05,000 INFO b\n2024-01-31 10:54:09,000 INFO c",
        ] {
            assert_eq!(read(text), [0.0, 5.0, 9.0], "{text:?}");
        }
        assert_eq!(read("2024-01-31 10:54:00,000\n2024-01-31 10:54:05,250"), [0.0, 5.25]);
        assert_eq!(read("2024-01-31 10:54:00,7\n2024-01-31 10:54:05,12"), [0.0, 5.0]);
    }

    #[test]
    fn dates_count_before_a_duration_with_time_in_its_title() {
        for text in [
            "ts,request_time\n2024-03-01 10:00:00,3.5\n2024-03-01 10:00:05,1.2\n2024-03-01 10:00:09,9",
            "created,exec_time_seconds\n2024-03-01 10:00:00,1\n2024-03-01 10:00:05,4\n2024-03-01 10:00:09,8",
            "request_time,last_modified\n0,2020-01-01 10:00:00\n5,2020-02-01 10:00:00\n9,2020-03-01 10:00:00",
            "when,time\n1700000000,12.5\n1700000005,11\n1700000009,14",
            "ts,status\n1700000005,200\n1700000000,200\n1700000009,200",
        ] {
            assert_eq!(read(text), [0.0, 5.0, 9.0], "{text:?}");
        }
    }

    #[test]
    fn times_of_requests_may_step_back_a_little() {
        assert_eq!(read("request_time\n0\n5\n3\n9\n12\n11"), [0.0, 3.0, 5.0, 9.0, 11.0, 12.0]);
    }

    #[test]
    fn times_in_no_order_raise_a_doubt() {
        let doubts = |text| arrivals_with_reading(text, &Columns::default()).expect(text).1.doubts.len();
        assert_eq!(doubts("time_to_first_token\n0.5\n0.2\n0.9\n0.3\n0.7\n0.1"), 1);
        assert_eq!(doubts("time\n0.1\n0.3\n0.2\n0.5\n0.7\n0.9"), 0);
    }

    #[test]
    fn a_doubtful_column_must_be_named() {
        for text in [
            "path,response_time\n/a,3.5\n/a,1.2\n/a,9",
            "offset,render_time\n0.5,3.5\n7,1.2\n9,9",
            "date,offset_s\n2024-03-01,0\n2024-03-01,10\n2024-03-01,25",
            "inter_arrival_time\n3.5\n1.2\n9",
            "created,end_time\n1700000000,1700000007\n1700000005,1700000008",
            "date,ts\n2024-03-01,1709287200\n2024-03-01,1709287205",
        ] {
            let error = arrivals(text, &Columns::default()).expect_err(text);
            assert!(error.problem.contains("does not seem to hold the times of arrival"), "{error}");
        }
    }

    #[test]
    fn what_is_no_time_is_refused() {
        for (text, problem) in [
            ("one\ntwo\n", "line 2, column 1: the file holds no number: found \"two\""),
            ("1\ny\n", "line 2, column 1: expected a time in seconds or a date"),
            ("1\n-1\n", "line 2, column 1: expected a time between 0 and 1e9 seconds"),
            ("1.5,2.5\n2.5,3.5\n", "several columns"),
            ("2024-01-31 10:54:00,512\n2024-01-31 10:54:05,640\n", "may be one cell or two"),
            (
                "time,user\nJan 31 10:54,12\nJan 31 10:55,17\n",
                "line 2, column 1: expected a time in seconds or a date",
            ),
            ("time,user\n1/2/2024,12\n1/3/2024,17\n", "may begin with the day or the month"),
            ("time,user\n23:59:59,12\n00:00:01,17\n", "line 3, column 1: this time of day is before"),
            ("timestamp,requests\n0,500\n10,30\n20,90\n", "says that a row stands for several"),
            ("minute,count\n1,5\n2,3\n3,9\n", "the column \"count\" says that a row stands for several"),
        ] {
            let error = arrivals(text, &Columns::default()).unwrap_err().to_string();
            assert!(error.contains(problem), "{text:?}: {error}");
        }
    }
}
