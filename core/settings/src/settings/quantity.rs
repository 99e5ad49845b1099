//! Durations, sizes, rates and probabilities. They are read and printed exactly, without rounding.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::node::{Node, Value, shortened};
use super::problem::{Problem, Problems};
use super::shape::Shape;
use super::{Limits, Setting};
use crate::Duration;

/// The longest duration that users may write: 100 years of 365 days.
pub const DURATION_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);

/// A number of bytes. Users write `"64KiB"`, `"10MB"` or a plain integer.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Bytes(pub u64);

/// A number of bits per second. Users write `"10Mbit/s"` or `"1.5MB/s"`.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Rate(pub u64);

/// A probability: a number from 0 to 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, PartialOrd)]
pub struct Probability(f64);

impl Bytes {
    /// The largest size.
    pub const MAX: Self = Self(u64::MAX);
}

impl Rate {
    /// The largest rate, which is practically unlimited.
    pub const MAX: Self = Self(u64::MAX);
}

impl Probability {
    /// The probability 0, of an event that never happens.
    pub const NEVER: Self = Self(0.0);
    /// The probability 1, of an event that always happens.
    pub const ALWAYS: Self = Self(1.0);

    /// Makes a probability from a constant in the program.
    ///
    /// # Panics
    /// If `value` is not from 0 to 1. For values from outside the program, use [`Probability::new`].
    #[must_use]
    pub const fn of(value: f64) -> Self {
        assert!(value >= 0.0 && value <= 1.0, "a probability lies between 0 and 1");
        Self(value)
    }

    /// Makes a probability. Returns `None` if `value` is not from 0 to 1.
    #[must_use]
    pub fn new(value: f64) -> Option<Self> {
        (0.0..=1.0).contains(&value).then_some(Self(value))
    }

    /// The probability as a number from 0 to 1.
    #[must_use]
    pub fn value(self) -> f64 {
        self.0
    }

    /// The probability in units of 2^-64. It is exact, except that 1 becomes 2^64 - 1.
    #[must_use]
    pub fn parts(self) -> u64 {
        (self.0 * 18_446_744_073_709_551_616.0) as u64
    }

    /// Decides with 64 uniform random bits whether the event happens. With probability 1, it always happens.
    #[must_use]
    pub fn happens(self, uniform: u64) -> bool {
        let parts = self.parts();
        uniform < parts || parts == u64::MAX
    }
}

const DURATIONS: &[(&str, u64)] = &[
    ("d", 86_400_000_000_000),
    ("h", 3_600_000_000_000),
    ("min", 60_000_000_000),
    ("s", 1_000_000_000),
    ("ms", 1_000_000),
    ("us", 1_000),
    ("\u{b5}s", 1_000),
    ("ns", 1),
];
const SIZES: &[(&str, u64)] = &[
    ("PiB", 1 << 50),
    ("TiB", 1 << 40),
    ("GiB", 1 << 30),
    ("MiB", 1 << 20),
    ("KiB", 1 << 10),
    ("PB", 1_000_000_000_000_000),
    ("TB", 1_000_000_000_000),
    ("GB", 1_000_000_000),
    ("MB", 1_000_000),
    ("kB", 1_000),
    ("B", 1),
];
const RATES: &[(&str, u64)] = &[
    ("Tbit/s", 1_000_000_000_000),
    ("Gbit/s", 1_000_000_000),
    ("Mbit/s", 1_000_000),
    ("kbit/s", 1_000),
    ("bit/s", 1),
    ("GiB/s", 8 << 30),
    ("MiB/s", 8 << 20),
    ("KiB/s", 8 << 10),
    ("GB/s", 8_000_000_000),
    ("MB/s", 8_000_000),
    ("kB/s", 8_000),
    ("B/s", 8),
];

/// The reason why a text is refused as a duration, size or rate.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum QuantityError {
    /// The text does not begin with a decimal number.
    #[error("`{0}` does not begin with a number")]
    NoNumber(String),
    /// The text begins with a minus sign.
    #[error("`{0}` is negative")]
    Negative(String),
    /// There is no unit after the number.
    #[error("`{0}` has no unit")]
    NoUnit(String),
    /// The text after the number is not a known unit.
    #[error("unknown unit `{0}`")]
    UnknownUnit(String),
    /// The value is not a whole number of the smallest unit, which the second text names.
    #[error("`{0}` is not a whole number of {1}")]
    TooFine(String, &'static str),
    /// The value is larger than the type can hold.
    #[error("`{0}` is too large")]
    TooLarge(String),
}

/// Parses a decimal number with a unit, such as `1.5s`, into a whole number of the smallest unit. There may
/// be spaces between number and unit.
fn parse(text: &str, units: &[(&'static str, u64)], smallest: &'static str) -> Result<u64, QuantityError> {
    const DIGITS_MAX: usize = 30;
    let said = || shortened(text);
    let text = text.trim();
    if text.starts_with('-') {
        return Err(QuantityError::Negative(said()));
    }
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = (&text[..end], text[end..].trim_start());
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    if whole.is_empty() || fraction.is_empty() || fraction.contains('.') {
        return Err(QuantityError::NoNumber(said()));
    }
    if unit.is_empty() {
        return Err(QuantityError::NoUnit(said()));
    }
    let Some(&(_, factor)) = units.iter().find(|(name, _)| *name == unit) else {
        return Err(QuantityError::UnknownUnit(shortened(unit)));
    };
    let (whole, fraction) = (whole.trim_start_matches('0'), fraction.trim_end_matches('0'));
    if whole.len() > DIGITS_MAX {
        return Err(QuantityError::TooLarge(said()));
    }
    if fraction.len() > DIGITS_MAX {
        return Err(QuantityError::TooFine(said(), smallest));
    }
    let factor = u128::from(factor);
    let digits = |digits: &str| digits.bytes().fold(0u128, |sum, digit| sum * 10 + u128::from(digit - b'0'));
    let scale = 10u128.pow(fraction.len() as u32);
    // A fraction with more digits than the unit has zeros may still be whole in binary units: 0.5KiB.
    let parts =
        digits(fraction).checked_mul(factor).ok_or_else(|| QuantityError::TooFine(said(), smallest))?;
    if parts % scale != 0 {
        return Err(QuantityError::TooFine(said(), smallest));
    }
    let total = digits(whole).checked_mul(factor).and_then(|whole| whole.checked_add(parts / scale));
    total.and_then(|total| u64::try_from(total).ok()).ok_or_else(|| QuantityError::TooLarge(said()))
}

/// Prints a value in the largest unit that needs no fraction.
fn print(value: u64, units: &[(&str, u64)], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let fits = |&&(_, factor): &&(&str, u64)| value != 0 && value.is_multiple_of(factor);
    match units.iter().filter(fits).max_by_key(|(_, factor)| *factor) {
        Some((unit, factor)) => write!(f, "{}{unit}", value / factor),
        None => write!(f, "0{}", units.iter().min_by_key(|(_, factor)| *factor).map_or("", |(unit, _)| unit)),
    }
}

impl FromStr for Duration {
    type Err = QuantityError;
    /// Parses texts such as `150ms`, `1.5s`, `2min`, `3h`, `1d`, `7us` and `3ns`.
    fn from_str(text: &str) -> Result<Self, QuantityError> {
        parse(text, DURATIONS, "nanoseconds").map(Self::from_nanos)
    }
}

impl FromStr for Bytes {
    type Err = QuantityError;
    /// Parses texts such as `64KiB`, `10MB` and `512B`.
    fn from_str(text: &str) -> Result<Self, QuantityError> {
        parse(text, SIZES, "bytes").map(Self)
    }
}

impl FromStr for Rate {
    type Err = QuantityError;
    /// Parses texts such as `10Mbit/s` and `1.5MB/s`.
    fn from_str(text: &str) -> Result<Self, QuantityError> {
        parse(text, RATES, "bit/s").map(Self)
    }
}

impl fmt::Display for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        print(self.0, SIZES, f)
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Only in bits, as is usual for networks.
        print(self.0, &RATES[..5], f)
    }
}

impl fmt::Display for Probability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.0)
    }
}

/// Reads a quantity from text. If its unit is unknown, the problem lists the valid units.
fn read<T: FromStr<Err = QuantityError>>(
    node: &Node,
    shape: &Shape,
    units: &[(&str, u64)],
    problems: &mut Problems,
) -> Option<T> {
    let example = match shape {
        Shape::Duration { .. } => "150ms",
        Shape::Rate { .. } => "10Mbit/s",
        _ => "64KiB",
    };
    let Some(text) = node.text() else {
        let problem = Problem::wrong_type(node, shape);
        problems.push(match node.value {
            Value::Integer(_) | Value::Number(_) => problem.help(format!("write a unit, e.g. \"{example}\"")),
            _ => problem,
        });
        return None;
    };
    let error = match text.parse() {
        Ok(value) => return Some(value),
        Err(error) => error,
    };
    problems.push(match &error {
        QuantityError::UnknownUnit(unit) => {
            Problem::unknown(node.span, "unit", unit, units.iter().map(|(name, _)| *name))
        }
        QuantityError::NoUnit(_) => Problem::new(node.span, error.to_string())
            .expected(shape.to_string())
            .help(format!("write a unit, e.g. \"{example}\"")),
        _ => Problem::new(node.span, error.to_string()).expected(shape.to_string()),
    });
    None
}

impl Setting for Duration {
    fn shape() -> Shape {
        Shape::Duration { min: Self::ZERO, max: DURATION_MAX }
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let value: Self = read(node, &Self::shape(), DURATIONS, problems)?;
        if value > DURATION_MAX {
            let message = format!("{} is longer than 100 years", node.value.describe());
            problems.push(Problem::new(node.span, message).expected(Self::shape().to_string()));
            return None;
        }
        Some(value)
    }
    fn write(&self) -> Option<Value> {
        Some(Value::Text(self.to_string()))
    }
}

impl Setting for Bytes {
    fn shape() -> Shape {
        Shape::Bytes { min: Self(0), max: Self::MAX }
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        match node.value {
            Value::Integer(_) => u64::read(node, problems).map(Self),
            _ => read(node, &Self::shape(), SIZES, problems),
        }
    }
    fn write(&self) -> Option<Value> {
        Some(Value::Text(self.to_string()))
    }
}

impl Setting for Rate {
    fn shape() -> Shape {
        Shape::Rate { min: Self(0), max: Self::MAX }
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        read(node, &Self::shape(), RATES, problems)
    }
    fn write(&self) -> Option<Value> {
        Some(Value::Text(self.to_string()))
    }
}

impl Setting for Probability {
    fn shape() -> Shape {
        Shape::Number { min: 0.0, max: 1.0 }
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let number = match node.value {
            Value::Integer(whole) => whole as f64,
            Value::Number(number) => number,
            _ => {
                problems.push(Problem::wrong_type(node, &Self::shape()));
                return None;
            }
        };
        let read = Self::new(number);
        if read.is_none() {
            let problem = Problem::new(node.span, format!("{} is not a probability", node.value));
            problems.push(problem.expected(Self::shape().to_string()));
        }
        read
    }
    fn write(&self) -> Option<Value> {
        Some(Value::Number(self.0))
    }
}

impl Limits for Duration {
    type Bound = Self;
    fn limited(range: &RangeInclusive<Self>) -> Shape {
        Shape::Duration { min: *range.start(), max: *range.end() }
    }
    fn within(&self, range: &RangeInclusive<Self>) -> bool {
        range.contains(self)
    }
}

impl Limits for Bytes {
    type Bound = Self;
    fn limited(range: &RangeInclusive<Self>) -> Shape {
        Shape::Bytes { min: *range.start(), max: *range.end() }
    }
    fn within(&self, range: &RangeInclusive<Self>) -> bool {
        range.contains(self)
    }
}

impl Limits for Rate {
    type Bound = Self;
    fn limited(range: &RangeInclusive<Self>) -> Shape {
        Shape::Rate { min: *range.start(), max: *range.end() }
    }
    fn within(&self, range: &RangeInclusive<Self>) -> bool {
        range.contains(self)
    }
}

impl Limits for Probability {
    type Bound = f64;
    fn limited(range: &RangeInclusive<f64>) -> Shape {
        Shape::Number { min: *range.start(), max: *range.end() }
    }
    fn within(&self, range: &RangeInclusive<f64>) -> bool {
        range.contains(&self.0)
    }
}
