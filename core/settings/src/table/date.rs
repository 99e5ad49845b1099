//! Dates and times of day, as people and programs write them.

use std::borrow::Cow;
use std::ops::RangeInclusive;

use jiff::civil::{Date, Time};
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::fmt::strtime::BrokenDownTime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};

/// A second, in nanoseconds.
pub(super) const SECOND: i64 = 1_000_000_000;
/// No date is longer, in bytes.
const LONGEST: usize = 80;
/// Other numbers are hardly years, and their nanoseconds would not fit 64 bits.
const YEARS: RangeInclusive<i16> = 1970..=2200;
/// The zones that RFC 2822 names. It counts any other name as UTC, which would hide a change to summer time.
const ZONES_OF_MAIL: [&str; 10] = ["UT", "GMT", "EST", "EDT", "CST", "CDT", "MST", "MDT", "PST", "PDT"];

/// What comes first in dates such as `1/2/2024`. Other forms leave nothing open: `2024-01-31`, `31.1.2024` and
/// `31/Jan/2024`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Dates {
    /// The month, as Americans write it.
    MonthFirst,
    /// The day.
    DayFirst,
}

/// What a cell says of a point in time, in nanoseconds: since 1970, or since midnight.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Stamp {
    /// A date without a time of day.
    Day(i64),
    /// A time of day without a date.
    Clock(i64),
    /// Both.
    Moment(i64),
}

/// Whether a text is a date, with or without a time of day, or a time of day with seconds.
pub fn is_moment(text: &str) -> bool {
    Dates::MonthFirst.stamp(text).or_else(|| Dates::DayFirst.stamp(text)).is_some()
}

/// Whether a text is a date without a time of day.
pub(super) fn is_day(text: &str) -> bool {
    let stamp = Dates::MonthFirst.stamp(text).or_else(|| Dates::DayFirst.stamp(text));
    matches!(stamp, Some(Stamp::Day(_)))
}

/// Whether a text is a time of day, also without seconds.
pub(super) fn is_clock(text: &str) -> bool {
    text.is_ascii() && text.len() < LONGEST && clock(text).is_some()
}

/// Whether a text has a year and a time of day or a month's name, but cannot be read as a date.
pub(super) fn is_unknown_form(text: &str) -> bool {
    let is_year = |word: &str| word.len() == 4 && word.parse().is_ok_and(|year| YEARS.contains(&year));
    let is_month = |word: &str| ["%b", "%B"].iter().any(|format| BrokenDownTime::parse(format, word).is_ok());
    let has_clock = text
        .as_bytes()
        .array_windows()
        .any(|[hour, sign, minute]| hour.is_ascii_digit() && *sign == b':' && minute.is_ascii_digit());
    text.len() <= LONGEST
        && text.split(|letter: char| !letter.is_ascii_digit()).any(is_year)
        && (has_clock || text.split(|letter: char| !letter.is_alphabetic()).any(is_month))
        && !is_moment(text)
}

impl Dates {
    /// Finds what comes first in these dates.
    ///
    /// # Errors
    /// The position of a date, if both are possible and give other distances between the dates.
    pub fn of<'t>(texts: impl Iterator<Item = &'t str>) -> Result<Self, usize> {
        let (mut has_months, mut has_days, mut open, mut shift) = (false, false, None, None);
        for (at, text) in texts.enumerate() {
            match (Self::MonthFirst.read(text), Self::DayFirst.read(text)) {
                (Some(one), Some(other)) => {
                    if *shift.get_or_insert(one - other) != one - other {
                        open = open.or(Some(at));
                    }
                }
                (one, other) => {
                    has_months |= one.is_some();
                    has_days |= other.is_some();
                }
            }
        }
        match open {
            Some(at) if !has_months && !has_days => Err(at),
            _ if has_days && !has_months => Ok(Self::DayFirst),
            _ => Ok(Self::MonthFirst),
        }
    }

    /// Reads a date or a time of day, in nanoseconds since 1970 or since midnight.
    #[must_use]
    pub fn read(self, text: &str) -> Option<i64> {
        match self.stamp(text)? {
            Stamp::Day(nanos) | Stamp::Clock(nanos) | Stamp::Moment(nanos) => Some(nanos),
        }
    }

    pub(super) fn stamp(self, text: &str) -> Option<Stamp> {
        // Web servers write brackets around them.
        let text = text.strip_prefix('[').map_or(text, |text| text.trim_end_matches(']'));
        if text.len() > LONGEST || !text.is_ascii() {
            return None;
        }
        let text = &*cut_to_nanoseconds(text);
        // This sees every cell of a table, so the beginning of a text chooses the few formats that are tried.
        let digits = leading_digits(text);
        match (digits, *text.as_bytes().get(digits)?) {
            (0, _) if text.as_bytes().get("Wed".len()) == Some(&b',') => of_mail(text),
            (1 | 2, b':') if text.matches(':').count() == 2 => {
                clock(text).map(|time| Stamp::Clock(since_midnight(time)))
            }
            (1 | 2, b'/') if self == Self::DayFirst => {
                formatted(text, &["%d/%m/%Y", "%d/%m/%y", "%d/%b/%Y", "%d/%b/%y"])
            }
            (1 | 2, b'/') => formatted(text, &["%m/%d/%Y", "%m/%d/%y", "%d/%b/%Y", "%d/%b/%y"]),
            (1 | 2, b'-') if self == Self::DayFirst => formatted(text, &["%d-%m-%Y", "%d-%b-%Y"]),
            (1 | 2, b'-') => formatted(text, &["%m-%d-%Y", "%d-%b-%Y"]),
            (1 | 2, b'.') => formatted(text, &["%d.%m.%Y", "%d.%b.%Y"]),
            (1 | 2, b' ') => formatted(text, &["%d %b %Y", "%d %B %Y"]).or_else(|| of_mail(text)),
            (4, b'-') => of_iso_8601(text).or_else(|| formatted(text, &["%Y-%m-%d"])),
            (4, b'/') => formatted(text, &["%Y/%m/%d"]),
            (4, b'.') => formatted(text, &["%Y.%m.%d"]),
            // The basic format of ISO 8601, also with other signs in the place of its `T`.
            (8, b'T' | b't' | b' ' | b'-' | b'_') => match leading_digits(&text[9..]) {
                4 | 6 => of_iso_8601(&format!("{}T{}", &text[..8], &text[9..])),
                1 | 2 => formatted(&format!("{} {}", &text[..8], &text[9..]), &["%Y%m%d"]),
                _ => None,
            },
            _ => None,
        }
    }
}

/// Leaves out the digits of a time's fraction after the ninth.
fn cut_to_nanoseconds(text: &str) -> Cow<'_, str> {
    let Some(start) = text.rfind(['.', ',']).map(|sign| sign + 1) else { return text.into() };
    match leading_digits(&text[start..]) {
        digits @ 10.. if text.contains(':') => [&text[..start + 9], &text[start + digits..]].concat().into(),
        _ => text.into(),
    }
}

fn leading_digits(text: &str) -> usize {
    text.bytes().take_while(u8::is_ascii_digit).count()
}

/// Also with the name of a zone in brackets, as RFC 9557 has it. Only the offset counts.
fn of_iso_8601(text: &str) -> Option<Stamp> {
    let pieces = Pieces::parse(text).ok()?;
    stamp_of(pieces.date(), pieces.time(), pieces.to_numeric_offset().unwrap_or(Offset::UTC))
}

/// RFC 2822, which HTTP uses, too.
fn of_mail(text: &str) -> Option<Stamp> {
    let (_, zone) = text.rsplit_once(' ')?;
    if zone.starts_with(char::is_alphabetic) && !ZONES_OF_MAIL.contains(&zone) {
        return None;
    }
    let moment = Offset::UTC.to_datetime(DateTimeParser::new().parse_timestamp(text).ok()?);
    stamp_of(moment.date(), Some(moment.time()), Offset::UTC)
}

/// A date in the first of these formats that fits. A time of day and a zone may follow.
fn formatted(text: &str, formats: &[&str]) -> Option<Stamp> {
    formats.iter().find_map(|format| {
        let (date, length) = BrokenDownTime::parse_prefix(format, text).ok()?;
        let rest = &text[length..];
        // Spreadsheets shorten the year, but then a time follows.
        if leading_digits(rest) > 0 || format.ends_with("%y") && !rest.contains(':') {
            return None;
        }
        let rest = rest.trim_start_matches(['T', 't', ' ', ':']);
        let (time, zone) = rest.split_at(rest.find(['Z', 'z', '+', '-', 'U', 'G']).unwrap_or(rest.len()));
        let time = if time.is_empty() { None } else { Some(clock(time.trim_end())?) };
        stamp_of(date.to_date().ok()?, time, offset(zone)?)
    })
}

fn stamp_of(date: Date, time: Option<Time>, offset: Offset) -> Option<Stamp> {
    if !YEARS.contains(&date.year()) {
        return None;
    }
    let moment = offset.to_timestamp(date.to_datetime(time.unwrap_or(Time::MIN))).ok()?;
    let nanos = i64::try_from(moment.as_nanosecond()).ok()?;
    Some(if time.is_some() { Stamp::Moment(nanos) } else { Stamp::Day(nanos) })
}

/// The date `days` days after the beginning of 1970, such as `2024-01-31`.
pub(super) fn written_day(days: i64) -> String {
    Offset::UTC.to_datetime(Timestamp::UNIX_EPOCH + SignedDuration::from_hours(days * 24)).date().to_string()
}

/// A zone such as `Z`, `UTC` or `+02:00`.
fn offset(zone: &str) -> Option<Offset> {
    match ["Z", "z", "UTC", "GMT"].iter().find_map(|name| zone.strip_prefix(name)).unwrap_or(zone) {
        "" => Some(Offset::UTC),
        shift => {
            ["%z", "%:::z"].iter().find_map(|format| BrokenDownTime::parse(format, shift).ok()?.offset())
        }
    }
}

/// A time of day, such as `10:54`, `10:54:00.250` or `10:54 PM`.
fn clock(text: &str) -> Option<Time> {
    let format = match (text.matches(':').count(), text.ends_with(['m', 'M'])) {
        (1, false) => "%H:%M",
        (1, true) => "%I:%M %p",
        (2, false) => "%H:%M:%S%.f",
        (2, true) => "%I:%M:%S%.f %p",
        _ => return None,
    };
    Time::strptime(format, text.replace(',', ".")).ok()
}

fn since_midnight(time: Time) -> i64 {
    time.duration_since(Time::MIN).as_nanos() as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `date -u -d '2024-02-29 10:54:01' +%s`
    #[test]
    fn dates_are_read_in_the_forms_that_people_and_programs_write() {
        let seconds = |text: &str| Dates::MonthFirst.read(text).map(|nanos| nanos as f64 / 1e9);
        for text in [
            "2024-02-29 10:54:01",
            "2024-02-29T10:54:01Z",
            "2024/02/29 10:54:01 UTC",
            "2024-02-29T12:54:01+02:00",
            "2024-02-29T06:24:01-0430",
            "2024-2-29 10:54:01",
            "02/29/2024 10:54:01",
            "2/29/24 10:54:01 AM",
            "29.02.2024 10:54:01",
            "[29/Feb/2024:10:54:01 +0000]",
            "2024-02-29T11:54:01+01:00[Europe/Berlin]",
            "20240229T105401Z",
            "29/Feb/24 10:54:01",
            "2024-02-29 10:54:01.000000000999",
            "20240229-105401",
            "Thu, 29 Feb 2024 10:54:01 GMT",
            "Thu, 29 Feb 2024 05:54:01 EST",
            "29 Feb 2024 12:54:01 +0200",
            "29 Feb 2024 10:54:01",
            "29 February 2024 10:54:01",
            "29-Feb-2024 10:54:01",
        ] {
            assert_eq!(seconds(text), Some(1_709_204_041.0), "{text}");
        }
        assert_eq!(Dates::DayFirst.read("29/02/2024 10:54:01"), Some(1_709_204_041 * SECOND));
        assert_eq!(seconds("1970-01-02"), Some(86_400.0));
        assert_eq!(seconds("1970-01-01 00:00:00,250"), Some(0.25));
        assert_eq!(seconds("01:00:01.5"), Some(3_601.5));
        assert_eq!(seconds("1/1/1970 12:00 AM"), Some(0.0));
        for text in [
            "2024-02-30",
            "2024-13-01",
            "29/02/2024",
            "2024-01-01x",
            "2024-01-01 25:00",
            "1/1/2024 13:00 PM",
            "0123456789",
            "2024-01-01 +",
            "10:54",
            "10.0.0.1",
            "10/12/15",
            "12.345.678",
        ] {
            assert_eq!(seconds(text), None, "{text}");
        }
    }

    #[test]
    fn what_only_looks_like_a_date_has_an_unknown_form() {
        for text in [
            "2024-01-31 10:54:00 CET",
            "Wed, 31 Jan 2024 10:54:00 CET",
            "March 1st, 2024",
            "2024-02-30 10:00",
        ] {
            assert!(is_unknown_form(text), "{text}");
        }
        for text in ["2024-01-31 10:54:00", "web-2024-1", "10:54", "May"] {
            assert!(!is_unknown_form(text), "{text}");
        }
    }

    #[test]
    fn a_column_tells_whether_its_dates_begin_with_the_day() {
        let of = |texts: &[&str]| Dates::of(texts.iter().copied());
        assert_eq!(of(&["1/2/2024", "1/13/2024"]), Ok(Dates::MonthFirst));
        assert_eq!(of(&["1/2/2024", "13/2/2024"]), Ok(Dates::DayFirst));
        // Either way, a minute lies between them.
        assert_eq!(of(&["1/2/2024 10:00", "1/2/2024 10:01"]), Ok(Dates::MonthFirst));
        assert_eq!(of(&["1/2/2024", "1/2/2024", "1/3/2024"]), Err(2));
    }
}
