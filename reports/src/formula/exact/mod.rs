//! Formulas that give settings, such as `ceil(log2(N))` in a sweep.
//!
//! A seed or a number of nanoseconds does not fit an `f64`, so these formulas compute with integers and fractions. The tests
//! are in the runner's `format/expression`, which supplies the units.

mod fraction;
mod number;
mod value;

use number::Precision;
pub use value::ExactValue;

use super::parse::{self, Vocabulary};
use super::term::{Operator, Term};
use crate::quantity::Dimension;

/// A formula with the syntax of a [`Formula`](super::Formula), computed without loss of digits.
///
/// `/` between integers is integer division, except within a power or a function of plain numbers: `5 / 2` is 2, and
/// `ceil(5 / 2)` is 3.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ExactFormula {
    root: Term<Literal>,
}

#[derive(Clone, Debug)]
struct Literal {
    text: String,
    value: ExactValue,
}

/// Gives the value of a name, or says why it has none.
type Lookup<'a> = &'a dyn Fn(&str) -> Result<ExactValue, String>;

impl ExactFormula {
    /// Reads a formula. The `names` need no backticks, whatever their characters. `quantity` reads texts such as `150ms`.
    ///
    /// # Errors
    /// What is wrong, and where in the text.
    pub fn parse(
        text: &str,
        names: &[&str],
        quantity: fn(&str) -> Option<ExactValue>,
    ) -> Result<Self, String> {
        let root = parse::parse(text, &Settings { names, quantity })?;
        if !root.places().is_empty() {
            return Err("a value of a sweep cannot refer to another point with `[AXIS = VALUE]`".into());
        }
        Ok(Self { root })
    }

    /// The names in it, each once.
    pub fn names(&self) -> Vec<&str> {
        self.root.names()
    }

    /// The name that it consists of, unless it computes something.
    pub fn only_name(&self) -> Option<&str> {
        if let Term::Name(name, _) = &self.root { Some(name) } else { None }
    }

    /// The duration, size or rate that it consists of, as written, unless it computes something.
    pub fn only_quantity(&self) -> Option<&str> {
        match &self.root {
            Term::Number(literal) if literal.value.dimension() != Dimension::Number => Some(&literal.text),
            _ => None,
        }
    }

    /// Its value, from those of its names.
    ///
    /// # Errors
    /// The first name that has no value, or the first operation that overflows, is undefined or mixes units.
    pub fn value(&self, of: Lookup<'_>) -> Result<ExactValue, String> {
        let value = evaluate(&self.root, of, Precision::Rounded)?;
        value.in_whole_units().map_err(|why| format!("`{value}` {why}"))
    }
}

fn evaluate(term: &Term<Literal>, of: Lookup<'_>, precision: Precision) -> Result<ExactValue, String> {
    match term {
        Term::Number(literal) => Ok(literal.value),
        Term::Name(name, _) => of(name),
        Term::Negative(term) => {
            let value = evaluate(term, of, precision)?;
            value.negated().map_err(|why| format!("`-({value})` {why}"))
        }
        Term::Chain(first, rest) => {
            rest.iter().try_fold(evaluate(first, of, precision)?, |left, (operator, term)| {
                let right = evaluate(term, of, precision)?;
                let result = left.apply(*operator, right, precision);
                result.map_err(|why| format!("`{left} {} {right}` {why}", operator.symbol()))
            })
        }
        Term::Power(base, exponent) => {
            // With integer division, `N ^ (1 / 2)` would be 1.
            let base = evaluate(base, of, Precision::Full)?;
            let exponent = evaluate(exponent, of, Precision::Full)?;
            base.power(exponent).map_err(|why| format!("{base} to the power of {exponent} {why}"))
        }
        Term::Call(function, terms) => {
            // `ceil(N / 2)` needs the fraction, whereas `max(1, N / 2)` only limits what `N / 2` gives.
            let precision = if function.keeps_unit() { precision } else { Precision::Full };
            let arguments =
                terms.iter().map(|term| evaluate(term, of, precision)).collect::<Result<Vec<_>, _>>()?;
            ExactValue::call(*function, &arguments).map_err(|why| {
                let arguments: Vec<String> = arguments.iter().map(ExactValue::to_string).collect();
                format!("`{}({})` {why}", function.name(), arguments.join(", "))
            })
        }
    }
}

/// The names and units of a scenario's settings.
struct Settings<'a> {
    names: &'a [&'a str],
    quantity: fn(&str) -> Option<ExactValue>,
}

impl Vocabulary for Settings<'_> {
    type Number = Literal;

    // It is computed once for a point, not for each run. The size of the scenario file limits it.
    const TERMS_MAX: usize = usize::MAX;
    const REFUSES_AMBIGUOUS_PERCENT: bool = true;

    fn names(&self) -> &[&str] {
        self.names
    }

    fn is_unit(&self, name: &str) -> bool {
        (self.quantity)(&format!("1{name}")).is_some()
    }

    fn number(&self, text: &str, digits: &str, unit: &str) -> Option<Literal> {
        let plain = match digits.parse::<i64>() {
            Ok(integer) => ExactValue::whole(integer.into(), Dimension::Number),
            Err(_) => ExactValue::decimal(digits.parse().ok()?)?,
        };
        let value = match unit {
            "" => plain,
            "%" => plain
                .apply(Operator::Over, ExactValue::whole(100, Dimension::Number), Precision::Full)
                .ok()?,
            _ => (self.quantity)(text)?,
        };
        Some(Literal { text: text.into(), value })
    }
}
