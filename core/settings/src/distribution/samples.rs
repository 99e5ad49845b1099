//! Measured durations, from a table or from what `ping` prints.

use super::{LONGEST, Reading};
use crate::Duration;
use crate::table::margins::read_rows;
use crate::table::notes::Notes;

use crate::table::{Cell, Columns, Table, TableError, Unit, Wanted, excerpt, is_round_trip};

/// The largest number of samples in a file.
pub const SAMPLES_MAX: usize = 10_000_000;

/// Titles of columns with durations.
pub const LATENCY: [&str; 11] = [
    "latency",
    "latencies",
    "delay",
    "rtt",
    "ping",
    "lag",
    "duration",
    "elapsed",
    "response",
    "roundtrip",
    "oneway",
];

/// What a file of samples holds.
#[derive(Debug)]
pub(super) struct Samples {
    pub(super) values: Vec<Duration>,
    pub(super) reading: Reading,
    /// What shows that they are round trips, as a clause.
    pub(super) round_trips: Option<String>,
}

/// Reads the samples of a text. `share` is the part of each that counts: a half for the way of a round trip.
pub(super) fn samples(text: &str, keys: &Columns, share: f64) -> Result<Samples, TableError> {
    // Who names a column knows of a table.
    if keys.column.is_none()
        && let Some(line) = hops(text)
    {
        let problem = "these are the hops of a route: save what `ping` prints instead".into();
        return Err(TableError { line, column: 1, problem });
    }
    let pings = pings(text);
    let is_ping = pings.is_some();
    // What `ping` prints leaves nothing open.
    let keys = if is_ping { &Columns::default() } else { keys };
    let mut notes = Notes::default();
    let (table, body) = read_rows(pings.as_deref().unwrap_or(text), keys, false, &mut notes)?;
    let wanted = Wanted { what: "the measurement", words: &LATENCY, is_moment: false, besides: &[] };
    let column = table.find(&body, &wanted, keys)?;
    let unit = unit(&table, body.first, keys.unit, body.unit(column), column)?;
    let longest = LONGEST.as_nanos() as f64;

    let mut samples = Vec::with_capacity((table.rows() - body.first).min(SAMPLES_MAX));
    // A lost packet has no latency.
    for row in table.rows_with_value(&body, column, &mut notes) {
        let nanos = match table.cell(row, column) {
            Cell::Number(value, own) => value * own.unwrap_or(unit).nanos() * share,
            _ => f64::NAN,
        };
        if !(0.0..=longest).contains(&nanos) {
            let expected = format!("a number from 0 to {} ({unit})", longest / unit.nanos());
            return Err(table.no_number(row, column, &expected));
        }
        if samples.len() == SAMPLES_MAX {
            return Err(table.wrong(row, column, format!("more than {SAMPLES_MAX} samples")));
        }
        samples.push(Duration::from_nanos(libm::round(nanos) as u64));
    }
    let Some((least, most)) = samples.iter().min().zip(samples.iter().max()) else {
        return Err(table.wrong(0, column, "the file holds no number"));
    };
    let mut reading = Reading::new(if is_ping { "output of ping" } else { "table" }, samples.len(), "sample")
        .with_columns((!is_ping).then(|| body.name(column)))
        .with_remark(format!("from {least} to {most}"))
        .with_detail(format!("unit: {unit}"))
        .with_first_rows(&samples)
        .with_unused_columns(table.width(), &[column], |column| body.name(column));
    let missing = table.rows() - body.first - samples.len();
    if missing > 0 {
        reading.remarks.push(format!("rows without a value: {missing}"));
    }
    notes.add_to(&mut reading);
    let round_trips = match is_ping {
        true => Some("`ping` measures round trips".into()),
        false => table
            .round_trips(&body, column)
            .or_else(|| table.comments().find(|it| is_round_trip(it)).map(str::to_owned))
            .map(|title| format!("{:?} speaks of round trips", excerpt(&title))),
    };
    Ok(Samples { values: samples, reading, round_trips })
}

/// The unit of the numbers without one: what the file says, or the user, who must not contradict each other.
pub fn unit(
    table: &Table<'_>,
    first: usize,
    key: Option<Unit>,
    said: Option<Unit>,
    column: usize,
) -> Result<Unit, TableError> {
    match (key, said) {
        (Some(key), Some(said)) if key != said => {
            let problem = format!(
                "the file says that its numbers are in {said}, but `unit` is {key}: remove one of them"
            );
            Err(table.wrong(first.saturating_sub(1), column, problem))
        }
        _ => Ok(key.or(said).unwrap_or(Unit::Ms)),
    }
}

/// The times in the output of `ping`, one per line, as a table of its own.
fn pings(text: &str) -> Option<String> {
    text.lines().take(HEAD).find(|line| is_answer(line))?;
    // Other lines stay empty, so that messages name the right ones.
    Some(text.lines().map(|line| time(line).unwrap_or_default() + "\n").collect())
}

/// The lines that tell what a text is.
const HEAD: usize = 100;
/// Milliseconds, as `ping` writes them in Latin, Cyrillic and Chinese letters.
const MILLISECONDS: [&str; 3] = ["ms", "\u{43c}\u{441}", "\u{6beb}\u{79d2}"];

/// Whether a line is the answer to a `ping`, in any language.
fn is_answer(line: &str) -> bool {
    let line = line.trim_end();
    let has_hops = || ["ttl=", "TTL=", "hlim="].iter().any(|hops| line.contains(hops));
    // Windows does not count hops of IPv6: `Reply from ::1: time=81ms`.
    let is_last = || {
        let last = line.rsplit_once(": ").map_or("", |(_, last)| last);
        let name = last.split(['=', '<']).next().unwrap_or_default().trim();
        !name.contains(char::is_whitespace) && MILLISECONDS.iter().any(|unit| last.ends_with(unit))
    };
    time(line).is_some() && (has_hops() || is_last())
}

/// The time in an answer, such as `time=12.1 ms`, `temps=12,1 ms` and `Zeit<1ms`. The last one is between 0 and 1 ms,
/// and counts as the middle.
fn time(line: &str) -> Option<String> {
    line.match_indices(['=', '<']).find_map(|(at, sign)| {
        let rest = &line[at + 1..];
        let (number, unit) =
            rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit() && !".,".contains(letter))?);
        let unit = unit.trim_start();
        let is_unit = |name: &&str| {
            let rest = unit.strip_prefix(*name);
            rest.is_some_and(|rest| !rest.starts_with(|next: char| next.is_ascii_alphanumeric()))
        };
        MILLISECONDS.iter().find(|name| is_unit(name))?;
        let value: f64 = number.replace(',', ".").parse().ok()?;
        Some(format!("{}ms", if sign == "<" { value / 2.0 } else { value }))
    })
}

/// The line where a report of `mtr` or `traceroute` begins to list hops.
fn hops(text: &str) -> Option<u32> {
    let is_hop = |line: &str| line.contains(".|-- ") || line.starts_with("traceroute to ");
    (1..).zip(text.lines().take(HEAD)).find(|(_, line)| is_hop(line)).map(|(number, _)| number)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::Decimal;

    fn read(text: &str) -> Result<Vec<u64>, String> {
        let samples = samples(text, &Columns::default(), 1.0).map_err(|error| error.to_string())?.values;
        Ok(samples.iter().map(|sample| sample.as_nanos() / 1_000).collect())
    }

    #[test]
    fn answers_to_pings_are_read_in_any_language() {
        for line in [
            "64 bytes from 10.0.0.1: icmp_seq=1 ttl=57 time=12.5 ms",
            "64 octets de 10.0.0.1 : icmp_seq=1 ttl=57 temps=12.5 ms",
            "64 bytes from 10.0.0.1: icmp_seq=1 ttl=57 tiempo=12,5 ms (DUP!)",
            "64 byte da 10.0.0.1: icmp_seq=1 ttl=57 tempo=12.5 ms",
            "16 bytes from fd00::1, icmp_seq=0 hlim=64 time=12.500 ms",
            "Antwort von 10.0.0.1: Bytes=32 Zeit=12.5ms TTL=57",
            "\u{41e}\u{442}\u{432}\u{435}\u{442} \u{43e}\u{442} 10.0.0.1: \u{432}\u{440}\u{435}\u{43c}\u{44f}=12.5\u{43c}\u{441} TTL=57",
            "10.0.0.1: \u{5b57}\u{8282}=32 \u{65f6}\u{95f4}=12.5ms TTL=57",
            "10.0.0.1: \u{6642}\u{9593} =12.5ms TTL=57",
            "len=46 ip=10.0.0.1 ttl=64 DF id=0 sport=80 flags=SA seq=0 win=65535 rtt=12.5 ms",
            "R\u{e9}ponse de fd00::1 : temps=12.5 ms ",
        ] {
            // A summary has no answers.
            let text = format!(
                "PING 10.0.0.1 56(84)\n{line}\n\n{line}\nno answer\n    Minimum = 7ms, Maximum = 7ms\n"
            );
            assert_eq!(read(&text), Ok(vec![12_500; 2]), "{line}");
        }
    }

    #[test]
    fn answers_within_a_millisecond_count() {
        let answer = |time: &str| format!("Reply from 10.0.0.1: bytes=32 time{time} TTL=64\n");
        assert_eq!(read(&(answer("<1ms").repeat(3) + &answer("=40ms"))), Ok(vec![500, 500, 500, 40_000]));
        assert_eq!(read(&answer("<1ms")), Ok(vec![500]));
    }

    #[test]
    fn keys_change_nothing_about_pings() {
        let keys = Columns { unit: Some(Unit::Us), decimal: Some(Decimal::Comma), ..Columns::default() };
        let text = "64 bytes from 10.0.0.1: icmp_seq=1 ttl=57 time=12.125 ms\n";
        assert_eq!(
            samples(text, &keys, 0.5).map(|samples| samples.values),
            Ok(vec![Duration::from_nanos(6_062_500)])
        );
    }

    #[test]
    fn the_code_of_a_response_is_no_measurement() {
        let error = samples("response_code,took\n200,1.5\n404,2.5\n", &Columns::default(), 1.0).unwrap_err();
        assert!(error.problem.ends_with("(found \"took\")"), "{error}");
    }

    #[test]
    fn a_unit_never_overrides_a_fitting_title() {
        assert_eq!(
            read("startMs,method,latency,responseCode\n350,GET,17,200\n910,GET,48,200\n"),
            Ok(vec![17_000, 48_000])
        );
        assert_eq!(read("latency_ms,response_code\n17,200\n48,404\n"), Ok(vec![17_000, 48_000]));
        for text in ["elapsed_s,latency\n0.3,17\n0.9,48\n", "startMillis,tookMillis\n350,17\n910,48\n"] {
            let error = read(text).unwrap_err();
            assert!(error.contains("say which, by the key `column`"), "{error}");
        }
    }

    #[test]
    fn hops_are_no_samples() {
        let report = "HOST: a         Loss%   Snt   Last   Avg  Best  Wrst StDev\n  \
                      1.|-- 10.0.0.1    0.0%    10    0.5   0.5   0.4   0.7   0.1\n  \
                      2.|-- 10.0.0.2    0.0%    10    9.5   9.9   8.9  12.7   1.1\n";
        let route = "traceroute to a (10.0.0.2), 30 hops max, 60 byte packets\n 1  10.0.0.1  0.5 ms  0.4 ms  0.6 ms\n";
        for (text, line) in [(report, 2), (route, 1)] {
            let error = format!(
                "line {line}, column 1: these are the hops of a route: save what `ping` prints instead"
            );
            assert_eq!(read(text), Err(error));
        }
    }

    #[test]
    fn tables_with_signs_are_no_pings() {
        assert_eq!(read("rtt,note\n5,a=3 ms\n6,b<1ms\n"), Ok(vec![5_000, 6_000]));
    }
}
