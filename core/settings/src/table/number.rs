//! Numbers as people and spreadsheets write them: `80.9`, `80,9`, `1'250`, `12 ms`, `1m 19s`.

use super::separator::Separator;
use super::unit::Unit;
use crate::choice;

choice! {
    /// The sign before the fraction of a number.
    pub enum Decimal {
        /// `1,250` is one and a quarter.
        Comma,
        /// `1,250` is one thousand two hundred and fifty.
        Point,
    }
}

/// What a cell holds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Cell {
    /// Nothing, a dash, or what programs write for a missing value.
    Missing,
    /// A number, with a unit of time if one follows it.
    Number(f64, Option<Unit>),
    /// A number that may mean two things, such as `1,250`.
    Ambiguous,
    /// Anything else.
    Text,
}

const MISSING: [&str; 17] = [
    "", "-", "--", "---", "\u{2013}", "\u{2014}", "na", "n/a", "#n/a", "nan", "null", "none", "nil", "x",
    "*", "?", "...",
];

/// Reads a cell. Without a decimal sign, a number such as `1,250` is ambiguous.
pub fn cell(text: &str, decimal: Option<Decimal>) -> Cell {
    if !text.bytes().any(|byte| byte.is_ascii_digit()) {
        let is_missing = text.len() <= 4 && MISSING.iter().any(|word| word.eq_ignore_ascii_case(text));
        return if is_missing { Cell::Missing } else { Cell::Text };
    }
    if (decimal == Some(Decimal::Point) || !text.contains('.'))
        && let Ok(value) = text.parse()
    {
        return Cell::Number(value, None);
    }
    // A number with `m` alone may also be metres or thousandths of a core.
    if let Some(seconds) = compound_seconds(text)
        && text.trim_end_matches(char::is_alphabetic).contains(char::is_alphabetic)
    {
        return Cell::Number(seconds, Some(Unit::S));
    }
    let Some((number, unit)) = split(text) else { return Cell::Text };
    let sign = match (decimal, Says::of(number)) {
        (None, Says::Either) => return Cell::Ambiguous,
        (Some(Decimal::Comma), _) | (None, Says::Comma) => ',',
        _ => '.',
    };
    value(number, sign).map_or(Cell::Text, |value| Cell::Number(value, unit))
}

/// The seconds of a duration such as `1m 19s` or `2h30m`, whose units get ever smaller. Here, `m` is a minute.
pub fn compound_seconds(text: &str) -> Option<f64> {
    let mut rest = text;
    let mut nanos = 0.0;
    let mut last_unit = None;
    while !rest.is_empty() {
        let (number, after) =
            rest.split_at(rest.find(|sign: char| !sign.is_ascii_digit() && !". ".contains(sign))?);
        let (name, after) =
            after.split_at(after.find(|sign: char| !sign.is_alphabetic()).unwrap_or(after.len()));
        let number: f64 = number.trim().parse().ok()?;
        let unit = if name == "m" { Unit::Min } else { Unit::named(name)? };
        if last_unit.replace(unit).is_some_and(|last| last <= unit) {
            return None;
        }
        nanos += number * unit.nanos();
        rest = after.trim_start_matches(", ");
    }
    last_unit.map(|_| nanos / Unit::S.nanos())
}

/// A number, and the unit of time after it.
pub(super) fn split(text: &str) -> Option<(&str, Option<Unit>)> {
    let end = text.rfind(|letter: char| letter.is_ascii_digit())? + 1;
    let (number, rest) = text.split_at(end);
    match rest.trim() {
        "" | "." => Some((number, None)),
        unit => Some((number, Some(Unit::named(unit)?))),
    }
}

/// What a number says about the decimal sign of its table.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Says {
    Comma,
    Point,
    /// One group of three digits after the only sign.
    Either,
    Nothing,
}

impl Says {
    fn of(number: &str) -> Self {
        let (commas, points) = (number.matches(',').count(), number.matches('.').count());
        let Some(last) = number.rfind([',', '.']) else { return Self::Nothing };
        let is_comma = number[last..].starts_with(',');
        let (before, after) = (number[..last].trim_start_matches(['+', '-']), &number[last + 1..]);
        let is_group = after.len() == 3 && (1..=3).contains(&before.len()) && !before.starts_with('0');
        match (commas, points) {
            (1, 0) | (0, 1) if is_group => Self::Either,
            // A sign that stands there twice makes groups, so the other one is the decimal sign.
            (2.., 0) if value(number, '.').is_some() => Self::Point,
            (0, 2..) if value(number, ',').is_some() => Self::Comma,
            // A date or an address.
            (2.., 0) | (0, 2..) => Self::Nothing,
            _ if is_comma => Self::Comma,
            _ => Self::Point,
        }
    }
}

/// The value of a number with this decimal sign. Digits before it may stand in groups of three.
fn value(number: &str, sign: char) -> Option<f64> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (whole, fraction) = mantissa.split_once(sign).unwrap_or((mantissa, ""));
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let digits = whole.trim_start_matches(['+', '-']);
    let between = digits.find(|letter: char| !letter.is_ascii_digit());
    if let Some(separator) = between.and_then(|at| digits[at..].chars().next()) {
        let mut groups = digits.split(separator);
        let first = groups.next()?;
        let is_grouped = (1..=3).contains(&first.len())
            && is_digits(first)
            && groups.all(|group| group.len() == 3 && is_digits(group));
        if !" ,.'_\u{a0}\u{2009}\u{202f}\u{2019}".contains(separator) || separator == sign || !is_grouped {
            return None;
        }
    }
    if !is_digits(fraction) {
        return None;
    }
    let whole: String =
        whole.chars().filter(|letter| letter.is_ascii_digit() || "+-".contains(*letter)).collect();
    format!("{whole}.{fraction}e{exponent}").parse().ok()
}

/// What the numbers of a table say about their decimal sign.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Evidence {
    commas: usize,
    points: usize,
    is_unclear: bool,
}

impl Evidence {
    pub(super) fn add(&mut self, text: &str, separator: Separator) {
        let is_semicolons = separator == Separator::Sign(b';');
        let may_group = text.contains(',') || is_semicolons && text.contains('.');
        if !may_group {
            // Outside of tables with semicolons, a point is a decimal point unless a comma speaks against it.
            self.points += usize::from(text.contains('.') && text.parse::<f64>().is_ok());
            return;
        }
        let Some((number, _)) = split(text) else { return };
        if !number.chars().all(|letter| letter.is_ascii_digit() || "+-.,eE '\u{a0}\u{202f}".contains(letter))
        {
            return;
        }
        match Says::of(number) {
            // Programs write semicolons where the comma is the decimal sign.
            Says::Either if is_semicolons && text.contains(',') => self.commas += 1,
            Says::Either => self.is_unclear = true,
            Says::Comma => self.commas += 1,
            Says::Point => self.points += 1,
            Says::Nothing => {}
        }
    }

    /// The decimal sign, unless the table leaves it open.
    pub(super) fn decimal(self) -> Option<Decimal> {
        match (self.commas, self.points) {
            (0, 0) if self.is_unclear => None,
            (commas, points) if commas > points => Some(Decimal::Comma),
            _ => Some(Decimal::Point),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn number(text: &str, decimal: Option<Decimal>) -> Option<f64> {
        match cell(text, decimal) {
            Cell::Number(value, None) => Some(value),
            _ => None,
        }
    }

    #[test]
    fn numbers_are_read_by_their_decimal_sign() {
        let (comma, point) = (Some(Decimal::Comma), Some(Decimal::Point));
        for (text, decimal, value) in [
            ("80.9", point, 80.9),
            (".002", point, 0.002),
            ("5E-01", point, 0.5),
            ("1,250", point, 1250.0),
            ("1,250", comma, 1.25),
            ("1.250", comma, 1250.0),
            ("12.345.678,5", comma, 12_345_678.5),
            ("12,345,678.5", None, 12_345_678.5),
            ("80,9", None, 80.9),
            ("1,2e+03", comma, 1200.0),
            ("1\u{202f}250,75", comma, 1250.75),
            ("1'250.5", point, 1250.5),
            ("-3", None, -3.0),
        ] {
            assert_eq!(number(text, decimal), Some(value), "{text} {decimal:?}");
        }
        for (text, decimal) in [
            ("80,9", point),
            ("80.9", comma),
            ("12,34,567", point),
            ("1 25", point),
            ("1,2,3", comma),
            ("a1", None),
        ] {
            assert_eq!(cell(text, decimal), Cell::Text, "{text} {decimal:?}");
        }
        assert_eq!(cell("1,250", None), Cell::Ambiguous);
        assert_eq!(cell("12 us", point), Cell::Number(12.0, Some(Unit::Us)));
        assert_eq!(cell("1.5ms", None), Cell::Number(1.5, Some(Unit::Ms)));
        assert_eq!(cell("12 km", point), Cell::Text);
        assert_eq!(
            [cell("N/A", None), cell("\u{2014}", None), cell("inf", None)],
            [Cell::Missing, Cell::Missing, Cell::Text]
        );
    }

    #[test]
    fn one_clear_number_settles_the_sign_of_all() {
        let decimal = |numbers: &[&str], separator| {
            let mut evidence = Evidence::default();
            numbers.iter().for_each(|number| evidence.add(number, Separator::Sign(separator)));
            evidence.decimal()
        };
        assert_eq!(decimal(&["1,250", "980"], b'\t'), None);
        assert_eq!(decimal(&["1,250", "80,5"], b'\t'), Some(Decimal::Comma));
        assert_eq!(decimal(&["1,250", "1,250,000"], b'\t'), Some(Decimal::Point));
        assert_eq!(decimal(&["1,250", "80.5"], b','), Some(Decimal::Point));
        assert_eq!(decimal(&["1,250"], b';'), Some(Decimal::Comma));
        assert_eq!(decimal(&["1.250"], b';'), None);
        assert_eq!(decimal(&["1.250"], b','), Some(Decimal::Point));
        assert_eq!(decimal(&["1.250", "0.5"], b';'), Some(Decimal::Point));
    }
}
