//! Patterns with `{value}`, which takes a number from a line.
//!
//! It first takes all that belongs together, such as `1,560` or `1m30s`, and then tries to read that. So a part of a number never
//! passes for the whole.

use seedbed_reports::{Dimension, Quantity};

pub(super) const VALUE: &str = "{value}";

/// Maximum number of characters in a number, and of spaces before it. It bounds the work for each place in a line.
const LENGTH_MAX: usize = 64;
/// Sums and squares of larger numbers could overflow.
const MAGNITUDE_MAX: f64 = 1e100;
/// Between digits, these continue a number, a version, a date or a range. The last two are spaces that group thousands.
const JOINERS: [char; 9] = ['.', ',', ':', '_', '\'', '-', '/', '\u{a0}', '\u{202f}'];
/// Maximum number of letters between digits that continue a number, as in `1e9`, `0x1f` and `1min30`.
const JOINING_LETTERS_MAX: usize = 3;
const MINUS_SIGN: char = '\u{2212}';
/// What programs print in the place of a number.
const NO_NUMBERS: [&str; 6] = ["nan", "inf", "infinity", "none", "null", "undefined"];

#[derive(Clone, Debug)]
pub(super) struct ValuePattern {
    /// The parts between stars before the one with the value, and after it.
    earlier: Vec<String>,
    later: Vec<String>,
    /// The texts right beside the value.
    before: String,
    after: String,
    /// The unit in `after`, or else that of the metric.
    unit: Option<Quantity>,
}

/// What stands in the place of `{value}`.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Printed {
    Number(f64),
    Unreadable(String),
}

impl ValuePattern {
    /// `unit` is that of the metric, or empty.
    ///
    /// # Errors
    /// If it does not say which number is meant, or if it has another unit.
    pub(super) fn new(text: &str, unit: &str) -> Result<Self, String> {
        let (head, tail) = text.split_once(VALUE).ok_or_else(|| format!("this pattern has no `{VALUE}`"))?;
        if tail.contains(VALUE) {
            return Err(format!("a pattern has at most one `{VALUE}`: write `*` for the other number"));
        }
        if text.contains('\n') {
            return Err("a pattern matches within one line".into());
        }
        let mut earlier: Vec<String> = head.split('*').map(String::from).collect();
        let mut later: Vec<String> = tail.split('*').map(String::from).collect();
        let before = earlier.pop().expect("a split has a part");
        let after = later.remove(0);
        if before.trim().is_empty() && after.trim().is_empty() {
            return Err(format!(
                "`{VALUE}` would take any number of a line: write the word that stands beside it"
            ));
        }
        let (of_metric, of_pattern) = (leading_unit(unit), leading_unit(&after));
        if let (Some(named), Some(written)) = (of_metric, of_pattern)
            && differ(named, written)
        {
            return Err(format!(
                "this pattern reads {}, but the name of its metric says {}",
                written.unit, named.unit
            ));
        }
        Ok(Self { earlier, later, before, after, unit: of_pattern.or(of_metric) })
    }

    /// The first number of the line that fits.
    pub(super) fn find(&self, line: &str) -> Option<Printed> {
        let rest = skip_parts(line, &self.earlier)?;
        let mut starts =
            rest.char_indices().map(|(at, _)| at).filter(|at| self.can_start_after(&rest[..*at]));
        let (printed, behind) = starts.find_map(|at| self.read(&rest[at..]))?;
        skip_parts(behind, &self.later).map(|_| printed)
    }

    fn can_start_after(&self, head: &str) -> bool {
        match self.before.is_empty() {
            // Neither digit of `v1.5` begins a number.
            true => {
                let continues_number =
                    head.strip_suffix(JOINERS).is_some_and(|it| it.ends_with(char::is_numeric));
                !head.ends_with(char::is_alphanumeric) && !continues_number
            }
            false => head.ends_with(&self.before),
        }
    }

    /// The value at the start of a text, and what follows the part of the pattern behind it.
    fn read<'a>(&self, text: &'a str) -> Option<(Printed, &'a str)> {
        // Formats such as `%8.2f` pad their numbers.
        let padding = text.bytes().take(LENGTH_MAX).take_while(|byte| b" \t".contains(byte)).count();
        let text = &text[padding..];
        let (word, rest) = text.split_at(self.length_of_number(text)?);
        // Go prints 900ms, and then 1.2s. To skip such lines in silence would drop just the slow cases.
        let other_unit =
            leading_unit(rest).filter(|printed| self.unit.is_some_and(|own| differ(own, *printed)));
        if let Some(printed) = other_unit.filter(|_| !self.before.trim().is_empty()) {
            return Some((Printed::Unreadable(format!("{word} {}", printed.unit)), rest));
        }
        // The letters of `12k` and `0x1f` belong to the number, unless they are its unit or a part of the pattern.
        let suffix = leading_letters(rest);
        if !suffix.is_empty() && leading_unit(rest).is_none() && !self.after.starts_with(char::is_alphabetic)
        {
            let behind = rest[suffix.len()..].strip_prefix(&self.after)?;
            return Some((Printed::Unreadable(format!("{word}{suffix}")), behind));
        }
        let behind = rest.strip_prefix(&self.after)?;
        let number = word.replace(MINUS_SIGN, "-").parse().ok();
        let number = number.filter(|number: &f64| number.abs() <= MAGNITUDE_MAX && word.len() < LENGTH_MAX);
        Some((number.map_or_else(|| Printed::Unreadable(word.into()), Printed::Number), behind))
    }

    /// The bytes at the start of a text that belong to one number, readable or not.
    fn length_of_number(&self, text: &str) -> Option<usize> {
        let unsigned = text.strip_prefix(['-', '+', MINUS_SIGN]).unwrap_or(text);
        let letters = leading_letters(unsigned);
        if NO_NUMBERS.iter().any(|word| word.eq_ignore_ascii_case(letters)) {
            return Some(text.len() - unsigned.len() + letters.len());
        }
        let mut rest =
            Some(unsigned.strip_prefix('.').unwrap_or(unsigned)).filter(|it| starts_with_digit(it))?;
        while text.len() - rest.len() < LENGTH_MAX
            && let Some(next) = self.continuation(rest)
        {
            rest = next;
        }
        Some(text.len() - rest.len())
    }

    /// Skips a digit, or what joins it to the digits before. `None` at the end of the number.
    fn continuation<'a>(&self, rest: &'a str) -> Option<&'a str> {
        if starts_with_digit(rest) {
            return Some(&rest[1..]);
        }
        let is_separator = match rest.chars().next()? {
            '.' => false,
            // Only a comma before the value shows that these are fields, and not thousands.
            ',' => self.before.ends_with(','),
            _ => !self.after.is_empty() && rest.starts_with(&self.after),
        };
        let letters = leading_letters(rest);
        let behind = match letters {
            "e" | "E" => rest[1..].strip_prefix(['-', '+']).unwrap_or(&rest[1..]),
            "" => rest.strip_prefix(JOINERS)?,
            _ => rest.strip_prefix(letters).filter(|_| letters.len() <= JOINING_LETTERS_MAX)?,
        };
        (starts_with_digit(behind) && !is_separator).then_some(behind)
    }
}

/// Each part takes its earliest place. Returns what follows the last one.
fn skip_parts<'a>(line: &'a str, parts: &[String]) -> Option<&'a str> {
    parts.iter().try_fold(line, |rest, part| Some(rest.split_once(part.as_str())?.1))
}

fn starts_with_digit(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_ascii_digit())
}

fn leading_letters(text: &str) -> &str {
    &text[..text.bytes().take(LENGTH_MAX).take_while(u8::is_ascii_alphabetic).count()]
}

/// One of the unit with which a text begins, after at most one space.
fn leading_unit(text: &str) -> Option<Quantity> {
    let letters = text.strip_prefix(' ').unwrap_or(text).chars().take(LENGTH_MAX);
    let word: String = letters.take_while(|letter| letter.is_alphabetic() || *letter == '/').collect();
    let symbol = match word.as_str() {
        "sec" | "secs" | "second" | "seconds" => "s",
        "milliseconds" => "ms",
        "\u{3bc}s" | "microseconds" => "us",
        "byte" | "bytes" => "B",
        symbol => symbol,
    };
    Quantity::parse(&format!("1{symbol}")).filter(|one| one.dimension != Dimension::Number)
}

/// Whether two units measure the same in different steps.
fn differ(one: Quantity, other: Quantity) -> bool {
    one.dimension == other.dimension && one.factor != other.factor
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(pattern: &str, line: &str) -> Option<Printed> {
        ValuePattern::new(pattern, "ms").unwrap().find(line)
    }

    #[test]
    fn signs_fractions_and_exponents_are_read() {
        for (pattern, line, number) in [
            ("took {value} ms", "12:00 upload 7 took 1560 ms", 1560.0),
            ("took {value} ms", "took    -0.5 ms", -0.5),
            ("took {value}ms", "took 1.5E+3ms", 1500.0),
            ("took {value}", "it took .25.", 0.25),
            ("took {value}", "took 12, and then 13", 12.0),
            ("{value} ms", "n1 ms, 3 tries, \u{2212}2e-1 ms", -0.2),
            ("put*in {value} ms*ok", "put 3 in 4 ms: ok", 4.0),
            ("row,*,{value},", "row,7,12,345", 12.0),
            ("took {value}", "took 12ms", 12.0),
            ("{value} ms", "v1.5 ms, 7 ms", 7.0),
            ("step {value}/", "step 3/10", 3.0),
        ] {
            assert_eq!(found(pattern, line), Some(Printed::Number(number)), "{line}");
        }
        for line in ["took ms", "took 5 tries", "took information ms"] {
            assert_eq!(found("took {value} ms", line), None, "{line}");
        }
    }

    #[test]
    fn no_part_of_a_number_passes_for_the_whole() {
        let long = "9".repeat(200);
        for text in [
            "1,560", "1.5.2", "NaN", "-inf", "1_000", "0x1f", "12k", "12:30", "10-20", "1e999", "1m30", &long,
        ] {
            for pattern in ["took {value} ms", "took {value}", "{value} ms"] {
                let printed = found(pattern, &format!("took {text} ms"));
                let is_skipped = text == long && printed.is_none();
                assert!(matches!(printed, Some(Printed::Unreadable(_))) || is_skipped, "{pattern}, {text}");
            }
        }
        assert_eq!(found("took {value}ms", "took 1.2s"), Some(Printed::Unreadable("1.2 s".into())));
        assert_eq!(found("took {value}", "took 900µs"), Some(Printed::Unreadable("900 µs".into())));
    }

    #[test]
    fn doubtful_patterns_are_refused() {
        for pattern in ["{value}", "took * {value}", "{value} of {value}", "took {value} s"] {
            assert!(ValuePattern::new(pattern, "ms").is_err(), "{pattern}");
        }
    }
}
