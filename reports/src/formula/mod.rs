//! Formulas over metrics, swept keys and parameters, such as `a_ms - b_ms` or `ln(nodes) * 5 ms`.
//!
//! Values are computed in base units (seconds, bytes), so `1 s + 5 ms` is what it says. What cannot be added is
//! refused. Transcendental functions come from `libm`, so every machine draws the same curve.
//!
//! There is one parser, and two ways to compute: [`Formula`] in floating point for measurements, and [`ExactFormula`] for
//! the settings of a sweep.

mod exact;
mod extent;
mod parse;
mod relation;
mod term;
mod unit;
mod words;

pub use exact::{ExactFormula, ExactValue};
pub use extent::Extent;
pub use relation::{Relation, Sign};
pub use unit::Unit;

use crate::quantity::{Quantity, UNITS};
use parse::Vocabulary;
use term::Operator;

const LENGTH_MAX: usize = 4_096;

/// A formula that could be read.
#[derive(Clone, Debug, PartialEq)]
pub struct Formula {
    text: String,
    root: Term,
}

type Term = term::Term<Quantity>;

/// In `sent[loss = 0.1]`, where the run stands that has this value: the same seed, with another value of a swept key.
#[derive(Clone, Debug, PartialEq)]
pub struct Place {
    /// The swept key.
    pub key: String,
    /// Its value there.
    pub value: String,
}

impl Formula {
    /// Reads a formula.
    ///
    /// # Errors
    /// What is wrong, and where in the text.
    pub fn parse(text: &str) -> Result<Formula, String> {
        if text.len() > LENGTH_MAX {
            return Err(format!("the formula is longer than {LENGTH_MAX} bytes"));
        }
        Ok(Formula { text: text.trim().to_owned(), root: parse::parse(text, &Measurements)? })
    }

    /// The formula as it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The formula as people write it on paper.
    pub(crate) fn spoken(&self) -> String {
        self.text.replace('`', "").replace('_', " ").replace(" * ", " · ").replace(" - ", " \u{2212} ")
    }

    /// The formula without signs. `name_of` puts one of its names into words.
    pub(crate) fn words(&self, name_of: &dyn Fn(&str) -> String) -> String {
        words::words(&self.text, name_of)
    }

    /// The metrics, keys and parameters in it, each once.
    pub fn names(&self) -> Vec<&str> {
        self.root.names()
    }

    /// Whether a number in it is a percentage: `10 %`, but not `10 % 3`.
    pub fn has_percentage(&self) -> bool {
        let mut found = false;
        self.root.visit(&mut |term| found |= matches!(term, Term::Number(number) if number.unit == "%"));
        found
    }

    /// For each use of a name, its places.
    pub(crate) fn places_of(&self, name: &str) -> Vec<&[Place]> {
        let mut all = Vec::new();
        self.root.visit(&mut |term| {
            if let Term::Name(own, places) = term
                && own == name
            {
                all.push(places.as_slice());
            }
        });
        all
    }

    /// All places in it.
    pub fn places(&self) -> Vec<&Place> {
        self.root.places()
    }

    /// The unit of its values, from those of its names.
    ///
    /// # Errors
    /// If a name has none, or values of different kinds are added or compared.
    pub fn unit(&self, of: &dyn Fn(&str) -> Option<Unit>) -> Result<Unit, String> {
        self.root.unit(of)
    }

    /// Its value in the base unit, from those of its names at their places; `None` if one has no value or it is not finite.
    pub fn value(&self, of: &dyn Fn(&str, &[Place]) -> Option<f64>) -> Option<f64> {
        self.root.value(of).filter(|value| value.is_finite())
    }

    /// The places of its first name.
    pub(crate) fn first_places(&self) -> &[Place] {
        let mut first: Option<&[Place]> = None;
        self.root.visit(&mut |term| {
            if let Term::Name(_, places) = term {
                first.get_or_insert(places);
            }
        });
        first.unwrap_or_default()
    }

    /// The name that it consists of, unless it computes something.
    pub fn only_name(&self) -> Option<&str> {
        if let Term::Name(name, _) = &self.root { Some(name) } else { None }
    }

    /// Whether it can be negative where all its names are positive.
    pub(crate) fn can_be_negative(&self) -> bool {
        let mut found = false;
        self.root.visit(&mut |term| {
            found |= match term {
                Term::Negative(_) => true,
                Term::Chain(_, rest) => rest.iter().any(|(operator, _)| *operator == Operator::Minus),
                Term::Call(function, _) => function.is_logarithm(),
                _ => false,
            };
        });
        found
    }
}

/// The units of result tables. Their names are not known yet when a formula is read.
struct Measurements;

impl Vocabulary for Measurements {
    type Number = Quantity;

    const TERMS_MAX: usize = 200;
    // Existing checks and charts may have `100%-lost`.
    const REFUSES_AMBIGUOUS_PERCENT: bool = false;

    fn names(&self) -> &[&str] {
        &[]
    }

    fn is_unit(&self, name: &str) -> bool {
        UNITS.iter().any(|(unit, ..)| *unit == name)
    }

    fn number(&self, _text: &str, digits: &str, unit: &str) -> Option<Quantity> {
        Quantity::parse(&format!("{digits}{unit}"))
    }
}

impl Term {
    fn unit(&self, of: &dyn Fn(&str) -> Option<Unit>) -> Result<Unit, String> {
        match self {
            Term::Number(number) => Ok(Unit::of(number)),
            Term::Name(name, _) => of(name).ok_or_else(|| format!("`{name}` has no number here")),
            Term::Negative(term) => term.unit(of),
            Term::Power(base, exponent) => power(&base.unit(of)?, exponent, of),
            Term::Chain(first, rest) => rest.iter().try_fold(first.unit(of)?, |left, (operator, term)| {
                let right = term.unit(of)?;
                match operator {
                    Operator::Times => Ok(left.times(&right)),
                    Operator::Over => Ok(left.over(&right)),
                    Operator::Remainder if !left.is_like(&right) => Err(format!(
                        "`%` takes two values of the same kind, not {} and {}",
                        left.kind(),
                        right.kind()
                    )),
                    Operator::Plus | Operator::Minus | Operator::Remainder => left.common(&right),
                }
            }),
            Term::Call(function, terms) => {
                let units = terms.iter().map(|term| term.unit(of)).collect::<Result<Vec<_>, _>>()?;
                match (units.as_slice(), function.keeps_unit()) {
                    ([only], true) => Ok(only.clone()),
                    ([left, right], true) => left.common(right),
                    ([only], false) if !only.is_plain() => Err(format!(
                        "`{}` takes a plain number, not {}: divide by a value of the same kind first",
                        function.name(),
                        only.kind()
                    )),
                    _ => Ok(Unit::default()),
                }
            }
        }
    }

    fn value(&self, of: &dyn Fn(&str, &[Place]) -> Option<f64>) -> Option<f64> {
        Some(match self {
            Term::Number(number) => Unit::base(number),
            Term::Name(name, places) => of(name, places)?,
            Term::Negative(term) => -term.value(of)?,
            Term::Chain(first, rest) => rest
                .iter()
                .try_fold(first.value(of)?, |left, (operator, term)| operator.apply(left, term.value(of)?))?,
            Term::Power(base, exponent) => libm::pow(base.value(of)?, exponent.value(of)?),
            Term::Call(function, terms) => {
                let first = terms.first()?.value(of)?;
                let second = terms.get(1).map_or(Some(0.0), |term| term.value(of))?;
                function.apply(first, second)
            }
        })
    }
}

/// A power of a value with a unit needs a whole number, such as `t_s^2`.
fn power(base: &Unit, exponent: &Term, of: &dyn Fn(&str) -> Option<Unit>) -> Result<Unit, String> {
    if !exponent.unit(of)?.is_plain() {
        return Err("an exponent must be a plain number".into());
    }
    match exponent {
        _ if base.is_plain() => Ok(Unit::default()),
        Term::Number(Quantity { base: power, .. }) if power.fract() == 0.0 && (1.0..=4.0).contains(power) => {
            Ok((1..*power as usize).fold(base.clone(), |unit, _| unit.times(base)))
        }
        _ => Err(format!("only a plain number can have any exponent: {} can be raised to 1..4", base.kind())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unit_of(name: &str) -> Option<Unit> {
        match name {
            "a_ms" => Some(Unit::named("ms")),
            "b_s" => Some(Unit::named("s")),
            "size_B" => Some(Unit::named("B")),
            "N" | "one way" => Some(Unit::named("")),
            "machines" => Some(Unit::named("machines")),
            _ => None,
        }
    }

    fn value_of(name: &str, places: &[Place]) -> Option<f64> {
        match name {
            "N" if places.first().is_some_and(|place| place.key == "the size" && place.value == "none") => {
                Some(1.0)
            }
            "a_ms" => Some(0.25),
            "b_s" => Some(2.0),
            "size_B" => Some(1000.0),
            "N" => Some(81.0),
            "one way" => Some(3.0),
            "machines" => Some(4.0),
            _ => None,
        }
    }

    /// The value as an axis in the formula's own unit shows it.
    fn shown(text: &str) -> Result<(f64, String), String> {
        let formula = Formula::parse(text)?;
        let unit = formula.unit(&unit_of)?;
        let value = formula.value(&value_of).ok_or("no value")?;
        Ok((unit.shown(value), unit.name().to_owned()))
    }

    #[test]
    fn arithmetic_is_that_of_school() {
        for (text, expected) in [
            ("1 + 2 * 3", 7.0),
            ("(1 + 2) * 3", 9.0),
            ("2 ^ 3 ^ 2", 512.0),
            ("-2 ^ 2", -4.0),
            ("8 / 4 / 2", 1.0),
            ("7 - 4 - 2", 1.0),
            ("log(N) / log(3)", 4.0),
            ("log10(1000) + log2(8) + ln(exp(1))", 7.0),
            ("min(3, max(1, 2)) + abs(-1)", 3.0),
            ("`one way` * 2", 6.0),
            ("1e3 + 1.5e-1", 1000.15),
            ("20 % * 10", 2.0),
            ("N[`the size` = \"none\", `a, b` = \"c, d\"]", 1.0),
            ("N - N[the size = none, b = 1] * 2", 79.0),
        ] {
            let (value, unit) = shown(text).unwrap();
            assert!((value - expected).abs() < 1e-9 && unit.is_empty(), "{text}: {value} {unit}");
        }
    }

    #[test]
    fn a_percent_sign_before_an_operand_is_a_remainder() {
        for (text, expected) in [
            ("N % 2", 1.0),
            ("10%3", 1.0),
            ("100 % N", 19.0),
            ("10 % (1 + 3)", 2.0),
            ("11 % `one way`", 2.0),
            ("1 + 2 * 7 % 4", 3.0),
            ("-7 % 3", 2.0),
            ("N % -2", 1.0),
            ("0.3 % 0.1", 0.0),
            ("300 ms % 100 ms", 0.0),
            ("100001 ms % 100 ms", 0.001),
            ("50 % - 3", -2.5),
            ("50%-3", -2.5),
            ("75 % % 50 %", 0.25),
        ] {
            assert_eq!(Formula::parse(text).unwrap().value(&value_of), Some(expected), "{text}");
        }
        assert!(Formula::parse("2 * 10 %").unwrap().has_percentage());
        assert!(!Formula::parse("10 % 3").unwrap().has_percentage());
    }

    #[test]
    fn units_are_converted_and_cancel() {
        for (text, expected, unit) in [
            ("a_ms - 50 ms", 200.0, "ms"),
            ("b_s - a_ms", 1.75, "s"),
            ("a_ms - b_s", -1750.0, "ms"),
            ("b_s / a_ms", 8.0, ""),
            ("size_B / b_s", 500.0, "B/s"),
            ("size_B / 8 kbit/s", 1.0, "s"),
            ("log(N) / log(3) * 1 s", 4.0, "s"),
            ("N / b_s", 40.5, "1/s"),
            ("a_ms * 2", 500.0, "ms"),
            ("machines * 2", 8.0, "machines"),
            ("N * b_s * b_s / b_s ^ 2", 81.0, ""),
            ("287 ms", 287.0, "ms"),
        ] {
            let (value, found) = shown(text).unwrap();
            assert!((value - expected).abs() < 1e-9, "{text}: {value}");
            assert_eq!(found, unit, "{text}");
        }
    }

    #[test]
    fn what_is_wrong_is_said() {
        for (text, expected) in [
            ("", "expected a number, a name or `(` at the end"),
            ("1 +", "expected a number, a name or `(` at the end"),
            ("(1 + 2", "expected `)` at the end"),
            ("1 2", "expected an operator such as `+` before `2`"),
            ("2 msec", "unknown unit `msec`"),
            ("sin(1)", "unknown function `sin`"),
            ("min(1)", "`min` takes 2 values"),
            ("`one", "expected a second \"`\""),
            ("1 ? 2", "expected an operator such as `+` before `? 2`"),
            ("a_ms + 1", "a time and a plain number cannot be added or compared"),
            ("ln(a_ms)", "`ln` takes a plain number, not a time"),
            ("N ^ a_ms", "an exponent must be a plain number"),
            ("unknown + 1", "`unknown` has no number here"),
            ("1 / 0", "no value"),
            ("min(N % 0, 1)", "no value"),
            ("(2^62 + 1) % 2", "no value"),
            ("a_ms % 2", "`%` takes two values of the same kind"),
            ("N[a", "expected `]`"),
            ("N[a]", "expected `[AXIS = VALUE]`, found `[a]`"),
        ] {
            let error = shown(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
        let deep = "(".repeat(1_000) + "1" + &")".repeat(1_000);
        assert!(Formula::parse(&deep).is_err_and(|error| error.contains("nested")));
        assert!(Formula::parse(&"-".repeat(4_000)).is_err());
    }

    #[test]
    fn names_are_listed_once() {
        let formula = Formula::parse("a_ms / N + x.p50 * a_ms + `one way`").unwrap();
        assert_eq!(formula.names(), ["a_ms", "N", "x.p50", "one way"]);
    }
}
