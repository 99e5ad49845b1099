//! The forms of dates and times of day that are numbers, and which of them fits a column.

use std::ops::Range;

use crate::table::Dates;
use crate::table::date::{is_clock, written_day};

/// Patterns have `Y`, `M`, `D`, `h`, `m` and `s` for each digit of a field, and `f` for those of a fraction of a second.
/// Other numbers are very unlikely to fit these.
const LONG: [&str; 4] = ["YYYYMMDDhhmmss", "YYYYMMDDhhmm", "YYYYMMDDhhmmssfff", "YYYYMMDDhhmmssffffff"];
/// These need no title that speaks of dates.
const MEDIUM: [&str; 4] = ["YYYYMMDD", "YYYYMMDDhh", "YYMMDDhhmmss", "YYMMDDhhmm"];
/// These do.
const SHORT: [&str; 5] = ["YYMMDD", "DDMMYY", "MMDDYY", "DDMMYYYY", "MMDDYYYY"];
/// These are never read, because their digits also fit other forms.
const YEAR_LAST: [&str; 8] = [
    "DDMMYYhhmm",
    "MMDDYYhhmm",
    "DDMMYYhhmmss",
    "MMDDYYhhmmss",
    "DDMMYYYYhhmm",
    "MMDDYYYYhhmm",
    "DDMMYYYYhhmmss",
    "MMDDYYYYhhmmss",
];
/// The years 2001 to 2032. Such a number is a Unix time, even if its digits fit a pattern.
const UNIX_TIMES: Range<f64> = 1e9..1.99e9;

/// The years 1970 to 2099, as spreadsheets number their days.
const SERIAL_DAYS: Range<f64> = 25_569.0..73_051.0;
/// The years 1990 to 2049.
const LIKELY_SERIAL_DAYS: Range<f64> = 32_874.0..54_789.0;
/// The same years in other numberings of days. No reader takes these for dates.
const OTHER_NUMBERINGS: [DayNumbering; 2] = [
    DayNumbering { name: "day numbers of MATLAB", days: 726_834.0..748_749.0 },
    DayNumbering { name: "Julian days", days: 2_447_892.5..2_469_807.5 },
];
/// Few recordings are longer than ten years.
const DAYS_MAX: f64 = 3_660.0;
const MILLIS_PER_DAY: i64 = 86_400_000;

struct DayNumbering {
    name: &'static str,
    days: Range<f64>,
}

/// A cell with a bare number.
#[derive(Clone, Copy)]
pub(super) struct Number<'t> {
    pub(super) value: f64,
    pub(super) text: &'t str,
}

/// The numbers of one or several columns.
pub(super) trait Numbers<'t>: Iterator<Item = Number<'t>> + Clone {
    /// Whether there are some, and this is true of all.
    fn are(&self, is_true: impl FnMut(Number<'t>) -> bool) -> bool {
        self.clone().next().is_some() && self.clone().all(is_true)
    }

    fn span(&self) -> f64 {
        let values = self.clone().map(|number| number.value);
        values.clone().fold(f64::MIN, f64::max) - values.fold(f64::MAX, f64::min)
    }
}

impl<'t, I: Iterator<Item = Number<'t>> + Clone> Numbers<'t> for I {}

impl<'t> Number<'t> {
    /// What stands before the decimal sign.
    fn digits(self) -> &'t str {
        self.text.split(['.', ',']).next().unwrap_or_default()
    }

    fn fraction(self) -> &'t str {
        self.text.get(self.digits().len() + 1..).unwrap_or_default().trim_end_matches('0')
    }

    fn is_whole(self) -> bool {
        libm::trunc(self.value) == self.value
    }

    fn without_fraction(self) -> Self {
        Self { value: libm::trunc(self.value), text: self.digits() }
    }

    /// Whether a spreadsheet has saved it as it shows a long number: with six digits, as in `1.70937E+12`.
    pub(super) fn has_lost_digits(self) -> bool {
        self.text.split_once("E+").is_some_and(|(mantissa, _)| mantissa.len() <= "1.70937".len())
    }

    /// The milliseconds in this number of days, or the nearest that fit. Spreadsheets keep no finer times.
    fn millis(self) -> i64 {
        libm::round(self.value * MILLIS_PER_DAY as f64) as i64
    }

    /// Its digits with the zeros before them that a spreadsheet has dropped.
    fn padded(self, length: usize) -> Option<String> {
        let is_plain = self.digits().bytes().chain(self.fraction().bytes()).all(|byte| byte.is_ascii_digit());
        (is_plain && self.digits().len() <= length).then(|| format!("{:0>length$}", self.digits()))
    }
}

/// How a number stands for a date.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum DateForm {
    /// By its digits, in this pattern.
    Compact(&'static str),
    /// As the days since the end of 1899.
    Serial,
}

impl DateForm {
    /// The form of numbers that are dates whatever their title says.
    pub(super) fn evident<'t>(numbers: impl Numbers<'t>) -> Option<Self> {
        LONG.map(Self::Compact).into_iter().find(|form| form.fits(&numbers))
    }

    /// The likeliest form. `is_titled` says that the numbers are known to be dates.
    pub(super) fn of<'t>(numbers: impl Numbers<'t>, is_titled: bool) -> Option<Self> {
        if let Some(form) = MEDIUM.map(Self::Compact).into_iter().find(|form| form.fits(&numbers)) {
            return Some(form);
        }
        if !is_titled {
            return None;
        }
        if Self::Serial.fits(&numbers) {
            return Some(Self::Serial);
        }
        // In a wrong order, days become months or years. So the right one has the shortest span.
        Self::short(&numbers).min_by_key(|form| form.span(&numbers))
    }

    /// The form of dates without a time of day. A table without titles must have all their digits, and the year first.
    pub(super) fn of_days<'t>(numbers: impl Numbers<'t>, is_titled: bool) -> Option<Self> {
        let is_day = |form: &Self| match form {
            Self::Compact(pattern) if pattern.contains('h') => false,
            Self::Compact(pattern) => {
                is_titled || pattern.starts_with('Y') && numbers.are(|it| it.text.len() == pattern.len())
            }
            Self::Serial => is_titled && numbers.are(Number::is_whole),
        };
        Self::of(numbers.clone(), true).filter(is_day)
    }

    /// Other numbers hardly fit such a form by chance.
    pub(super) fn has_whole_year(self) -> bool {
        matches!(self, Self::Compact(pattern) if pattern.starts_with("YYYY"))
    }

    /// A warning if another form gives other distances. Compact dates mostly begin with the year, so those need none.
    pub(super) fn doubt_of_order<'t>(self, numbers: impl Numbers<'t>) -> Option<String> {
        let is_rival = |other: &Self| match self {
            Self::Compact(pattern) => {
                !pattern.starts_with('Y') && other.span(&numbers) != self.span(&numbers)
            }
            Self::Serial => other.span(&numbers) < self.span(&numbers),
        };
        // With the year and the day swapped, a few days become years. A year of four digits leaves no such doubt.
        let has_short_year = matches!(self, Self::Compact(pattern) if pattern.starts_with("YYMM"));
        let is_shorter = |other: &Self| {
            has_short_year && other.fits(&numbers) && other.span(&numbers) < self.span(&numbers)
        };
        let year_last = || YEAR_LAST.map(Self::Compact).into_iter().find(is_shorter);
        let rival = Self::short(&numbers).find(is_rival).or_else(year_last)?;
        Some(format!(
            "the dates were read as {}, but may be {}: write them as `2024-01-31`",
            self.name(),
            rival.name()
        ))
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Compact(pattern) => pattern,
            Self::Serial => "day numbers of a spreadsheet",
        }
    }

    /// The number as an ordinary date, which need not exist.
    pub(super) fn spell(self, number: Number<'_>) -> Option<String> {
        match self {
            Self::Compact(_) if UNIX_TIMES.contains(&number.value) => None,
            Self::Compact(pattern) => spell_digits(pattern, number),
            Self::Serial if !SERIAL_DAYS.contains(&number.value) || number.text.starts_with('0') => None,
            Self::Serial => {
                let day = written_day(number.millis() / MILLIS_PER_DAY - SERIAL_DAYS.start as i64);
                Some(if number.is_whole() {
                    day
                } else {
                    format!("{day} {}", written_clock(number.millis() % MILLIS_PER_DAY))
                })
            }
        }
    }

    fn short<'t>(numbers: &impl Numbers<'t>) -> impl Iterator<Item = Self> {
        SHORT.map(Self::Compact).into_iter().filter(move |form| form.fits(numbers))
    }

    fn nanos(self, number: Number<'_>) -> Option<i64> {
        Dates::DayFirst.read(&self.spell(number)?)
    }

    fn fits<'t>(self, numbers: &impl Numbers<'t>) -> bool {
        numbers.are(|number| self.nanos(number).is_some())
    }

    fn span<'t>(self, numbers: &impl Numbers<'t>) -> Option<i64> {
        let nanos = numbers.clone().filter_map(|number| self.nanos(number));
        Some(nanos.clone().max()? - nanos.min()?)
    }
}

fn spell_digits(pattern: &str, number: Number<'_>) -> Option<String> {
    let has_clock = pattern.contains('h');
    // A date alone may have lost the zero before it.
    let is_long_enough = number.digits().len() + usize::from(!has_clock) >= pattern.len();
    if !is_long_enough || !number.is_whole() && !pattern.ends_with('s') {
        return None;
    }
    let digits = number.padded(pattern.len())?;
    let field = |letter: char| Some(&digits[pattern.find(letter)?..=pattern.rfind(letter)?]);
    let [year, month, day, hour, minute, second] =
        ['Y', 'M', 'D', 'h', 'm', 's'].map(|letter| field(letter).unwrap_or("00"));
    let century = match year.len() {
        2 if year < "70" => "20",
        2 => "19",
        _ if year < "2100" => "",
        _ => return None,
    };
    let date = format!("{century}{year}-{month}-{day}");
    let fraction = field('f').unwrap_or(number.fraction());
    Some(if has_clock { format!("{date} {hour}:{minute}:{second}.{fraction}0") } else { date })
}

/// How a number stands for a time of day.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum ClockForm {
    WithSeconds,
    WithoutSeconds,
    FractionOfDay,
}

impl ClockForm {
    /// The form of the numbers beside dates of the form `date`.
    pub(super) fn of<'t>(numbers: impl Numbers<'t>, date: Option<DateForm>, is_titled: bool) -> Option<Self> {
        if date == Some(DateForm::Serial) && Self::FractionOfDay.fits(&numbers) {
            return Some(Self::FractionOfDay);
        }
        let lengths = numbers.clone().map(|number| number.digits().len());
        let form = match lengths.clone().max()? {
            6 if is_titled || lengths.min() == Some(6) => Self::WithSeconds,
            5 if is_titled => Self::WithSeconds,
            4 if is_titled => Self::WithoutSeconds,
            _ => return None,
        };
        form.fits(&numbers).then_some(form)
    }

    /// A warning if the numbers may also be seconds since midnight.
    pub(super) fn doubt<'t>(self, numbers: impl Numbers<'t>) -> Option<String> {
        let may_be_seconds = |number: Number<'_>| {
            number.value * 1e3 < MILLIS_PER_DAY as f64
                && (number.digits() == "0" || !number.text.starts_with('0'))
        };
        (self != Self::FractionOfDay && numbers.are(may_be_seconds)).then(|| {
            format!(
                "the times of day were read as {}, but may be seconds: write them as `10:54:00`",
                self.name()
            )
        })
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::WithSeconds => "hhmmss",
            Self::WithoutSeconds => "hhmm",
            Self::FractionOfDay => "fractions of a day",
        }
    }

    pub(super) fn spell(self, number: Number<'_>) -> Option<String> {
        let digits = match self {
            Self::FractionOfDay => {
                return (0.0..1.0).contains(&number.value).then(|| written_clock(number.millis()));
            }
            Self::WithSeconds => number.padded(6)?,
            Self::WithoutSeconds if number.is_whole() => number.padded(4)? + "00",
            Self::WithoutSeconds => return None,
        };
        Some(format!("{}:{}:{}.{}0", &digits[..2], &digits[2..4], &digits[4..], number.fraction()))
    }

    fn fits<'t>(self, numbers: &impl Numbers<'t>) -> bool {
        numbers.are(|number| self.spell(number).is_some_and(|text| is_clock(&text)))
    }
}

/// What numbers may also be, if there is too little evidence to read them so. Round numbers are rather seconds.
pub(super) fn resemblance<'t>(numbers: impl Numbers<'t>) -> Option<&'static str> {
    let are_round = numbers.are(|number| number.value % 1000.0 == 0.0 && !number.text.starts_with('0'));
    let is_long = numbers.are(|number| number.digits().len() >= "YYMMDD".len());
    let may_be_days = !numbers.are(Number::is_whole);
    let fits = |numbering: &DayNumbering| numbers.are(|number| numbering.days.contains(&number.value));
    // A time of day may follow the decimal point.
    let days = numbers.clone().map(Number::without_fraction);
    if is_long && let Some(form) = DateForm::short(&days).next() {
        Some(form.name())
    } else if may_be_days && let Some(numbering) = OTHER_NUMBERINGS.into_iter().find(fits) {
        Some(numbering.name)
    } else {
        (is_long && !are_round && ClockForm::WithSeconds.fits(&numbers))
            .then_some(ClockForm::WithSeconds.name())
    }
}

/// The pattern that numbers resemble, which would otherwise pass for Unix times or seconds without a warning.
pub(super) fn unread_pattern<'t>(numbers: impl Numbers<'t>) -> Option<&'static str> {
    /// Unix times that differ only in their last two digits fit a pattern too easily.
    const SPAN_MIN: f64 = 100.0;
    // This finds the hour 24, a time of day after the decimal point, and the `2.02401E+13` of a spreadsheet.
    let begins_with_month = |number: Number<'_>| {
        let digits = format!("{:.0}", libm::trunc(number.value));
        let is_round = digits.get(6..).is_some_and(|rest| rest.bytes().all(|digit| digit == b'0'));
        digits.len() >= "YYYYMMDD".len()
            && ("1970".."2100").contains(&&digits[..4])
            && ("01"..="12").contains(&&digits[4..6])
            && (is_round || ("01"..="31").contains(&&digits[6..8]))
    };
    if numbers.are(begins_with_month) {
        return Some("YYYYMMDD");
    }
    let fits = |pattern: &&str| {
        numbers.are(|number| {
            spell_digits(pattern, number).is_some_and(|text| Dates::DayFirst.read(&text).is_some())
        })
    };
    if numbers.span() < SPAN_MIN {
        return None;
    }
    // Readers know this pattern, but its dates of 2010 to 2019 lie among the Unix times.
    let hidden_by_unix_times = "YYMMDDhhmm";
    std::iter::once(hidden_by_unix_times).chain(YEAR_LAST).find(fits)
}

/// Whether nearly all numbers have the size of a spreadsheet's day numbers, and some a fraction for the time of day.
pub(super) fn may_be_day_numbers<'t>(numbers: impl Numbers<'t>) -> bool {
    /// A count and a sum below each of two columns. With more, the numbers are rather seconds since midnight.
    const ODD_MAX: usize = 4;
    let is_day = |number: &Number<'_>| LIKELY_SERIAL_DAYS.contains(&number.value);
    let mut days = numbers.clone().filter(is_day);
    let odd = numbers.filter(|number| !is_day(number));
    // Any number of rows may have a 0 for a missing time.
    let are_few = odd.clone().count() < days.clone().count()
        && odd.clone().filter(|number| number.value != 0.0).count() <= ODD_MAX;
    (odd.count() == 0 || are_few && days.span() < DAYS_MAX) && days.any(|number| !number.is_whole())
}

/// The first number that is no date, if most are dates. Only those with their whole year are distinct enough for this.
pub(super) fn odd_among_dates<'t>(numbers: impl Numbers<'t>) -> Option<Number<'t>> {
    /// The number of values that are sampled to see whether most are dates.
    const SAMPLE: usize = 100;
    let sample = numbers.clone().take(SAMPLE);
    let mostly_fits = |form: &DateForm| {
        2 * sample.clone().filter(|number| form.nanos(*number).is_some()).count() > sample.clone().count()
    };
    let forms = LONG.into_iter().chain(MEDIUM).map(DateForm::Compact);
    let form = forms.filter(|form| form.has_whole_year()).find(mostly_fits)?;
    numbers.clone().find(|number| form.nanos(*number).is_none())
}

fn written_clock(millis: i64) -> String {
    let seconds = millis / 1000;
    format!("{:02}:{:02}:{:02}.{:03}", seconds / 3600, seconds / 60 % 60, seconds % 60, millis % 1000)
}
