//! Dates and times of day, as people and programs write them.

/// A second, in nanoseconds.
pub(super) const SECOND: i64 = 1_000_000_000;
const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
/// No date is longer, in bytes.
const LONGEST: usize = 40;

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
        let text = text.trim_start_matches('[').trim_end_matches(']');
        if !text.starts_with(|first: char| first.is_ascii_digit()) || text.len() > LONGEST || !text.is_ascii()
        {
            return None;
        }
        let sign = text.chars().find(|letter| !letter.is_ascii_digit())?;
        if sign == ':' {
            let has_seconds = text.matches(':').count() == 2;
            return clock(text).filter(|_| has_seconds).map(Stamp::Clock);
        }
        if let Some(extended) = with_signs(text) {
            return self.stamp(&extended);
        }
        let (days, rest) = self.date(text, sign)?;
        let rest = rest.trim_start_matches(['T', 't', ' ', ':']);
        let (time, zone) = rest.split_at(rest.find(['Z', 'z', '+', '-', 'U', 'G']).unwrap_or(rest.len()));
        let midnight = (days * 1_440 - ahead(zone)?) * 60 * SECOND;
        match time.trim() {
            "" => Some(Stamp::Day(midnight)),
            time => Some(Stamp::Moment(midnight + clock(time)?)),
        }
    }

    /// The days since 1970, and what follows the date.
    fn date(self, text: &str, sign: char) -> Option<(i64, &str)> {
        if !['-', '/', '.'].contains(&sign) {
            return None;
        }
        let mut parts = text.splitn(3, sign);
        let (first, second, rest) = (parts.next()?, parts.next()?, parts.next()?);
        let (last, rest) =
            rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len()));
        // Spreadsheets shorten the year, but then a time follows.
        let is_short = sign == '/' && last.len() == 2 && rest.contains(':');
        let year = if is_short { format!("20{last}") } else { last.to_owned() };
        let named = MONTHS.iter().position(|month| second.eq_ignore_ascii_case(month));
        let days = match named {
            _ if first.len() == 4 => days([first, second, last]),
            Some(month) => days([&year, &(month + 1).to_string(), first]),
            None if sign == '.' || self == Self::DayFirst => days([&year, second, first]),
            None => days([&year, first, second]),
        };
        Some((days?, rest))
    }
}

/// A moment in the basic format of ISO 8601 or a similar one, such as `20240131T105400Z`, with dashes and colons.
fn with_signs(text: &str) -> Option<String> {
    let digits = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count();
    if digits(text) != "YYYYMMDD".len() {
        return None;
    }
    let time = text[8..].strip_prefix(['T', 't', ' ', '-', '_'])?;
    let time = match digits(time) {
        6 => format!("{}:{}:{}", &time[..2], &time[2..4], &time[4..]),
        4 => format!("{}:{}", &time[..2], &time[2..]),
        1 | 2 => time.to_owned(),
        _ => return None,
    };
    Some(format!("{}-{}-{} {time}", &text[..4], &text[4..6], &text[6..8]))
}

/// The date `days` days after the beginning of 1970, such as `2024-01-31`. It must be before 2100, which is no leap year.
pub(super) fn written_day(days: i64) -> String {
    const DAYS_OF_FOUR_YEARS: i64 = 4 * 365 + 1;
    let mut year = 1970 + days / DAYS_OF_FOUR_YEARS * 4;
    let mut rest = days % DAYS_OF_FOUR_YEARS;
    loop {
        for (month, length) in (1..).zip(month_lengths(year)) {
            if rest < length {
                return format!("{year}-{month:02}-{:02}", rest + 1);
            }
            rest -= length;
        }
        year += 1;
    }
}

const fn month_lengths(year: i64) -> [i64; 12] {
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    [31, if is_leap { 29 } else { 28 }, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
}

/// How many minutes a zone such as `Z`, `UTC` or `+02:00` is ahead of UTC.
fn ahead(zone: &str) -> Option<i64> {
    let shift = zone.trim_start_matches(['Z', 'z', 'U', 'T', 'C', 'G', 'M']);
    if shift.is_empty() {
        return Some(0);
    }
    let digits: String = shift.strip_prefix(['+', '-'])?.chars().filter(|letter| *letter != ':').collect();
    let minutes = digits.get(2..).filter(|minutes| !minutes.is_empty()).unwrap_or("0");
    let minutes = whole(digits.get(..2)?, 0, 14)? * 60 + whole(minutes, 0, 59)?;
    Some(if shift.starts_with('-') { -minutes } else { minutes })
}

/// A time of day, such as `10:54`, `10:54:00.250` or `10:54 PM`, in nanoseconds.
fn clock(text: &str) -> Option<i64> {
    let end = text.len().saturating_sub(2);
    let is_half = |half: &str| text.get(end..).is_some_and(|last| last.eq_ignore_ascii_case(half));
    let (has_half, is_late) = (is_half("am") || is_half("pm"), is_half("pm"));
    let text = if has_half { text[..end].trim_end() } else { text };
    let mut parts = text.splitn(3, ':');
    let hours = match whole(parts.next()?, 0, 23)? {
        hours if !has_half => hours,
        hours @ 1..=12 => hours % 12 + if is_late { 12 } else { 0 },
        _ => return None,
    };
    let minutes = hours * 60 + whole(parts.next()?, 0, 59)?;
    let (seconds, fraction) = match parts.next() {
        None => (0, ""),
        Some(seconds) => {
            let (seconds, fraction) = seconds.split_once(['.', ',']).unwrap_or((seconds, ""));
            (whole(seconds, 0, 60)?, fraction)
        }
    };
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let digits = fraction.bytes().chain(std::iter::repeat(b'0')).take(9);
    Some((minutes * 60 + seconds) * SECOND + digits.fold(0, |sum, digit| sum * 10 + i64::from(digit - b'0')))
}

/// The days from 1970 to a year, month and day of the Gregorian calendar.
fn days([year, month, day]: [&str; 3]) -> Option<i64> {
    let (month, year) = (whole(month, 1, 12)?, whole(year, 1970, 2_200)?);
    let days = month_lengths(year);
    let day = whole(day, 1, days[month as usize - 1])?;
    let before: i64 = days[..month as usize - 1].iter().sum();
    let leaps = |year: i64| year / 4 - year / 100 + year / 400;
    Some((year - 1970) * 365 + leaps(year - 1) - leaps(1969) + before + day - 1)
}

fn whole(text: &str, least: i64, most: i64) -> Option<i64> {
    let is_short = (1..=4).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    let value: i64 = is_short.then(|| text.parse().ok())??;
    (least..=most).contains(&value).then_some(value)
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
    fn a_column_tells_whether_its_dates_begin_with_the_day() {
        let of = |texts: &[&str]| Dates::of(texts.iter().copied());
        assert_eq!(of(&["1/2/2024", "1/13/2024"]), Ok(Dates::MonthFirst));
        assert_eq!(of(&["1/2/2024", "13/2/2024"]), Ok(Dates::DayFirst));
        // Either way, a minute lies between them.
        assert_eq!(of(&["1/2/2024 10:00", "1/2/2024 10:01"]), Ok(Dates::MonthFirst));
        assert_eq!(of(&["1/2/2024", "1/2/2024", "1/3/2024"]), Err(2));
    }
}
