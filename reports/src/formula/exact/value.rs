//! A number with its dimension, and the dimensions that each operation accepts.

use std::fmt;

use super::number::{Number, Precision, Refusal};
use crate::formula::term::{Function, Operator};
use crate::quantity::Dimension;

/// An operand or the result of an [`ExactFormula`](super::ExactFormula).
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ExactValue {
    number: Number,
    dimension: Dimension,
}

impl ExactValue {
    /// An integer, or a whole number of nanoseconds, bytes or bits per second.
    pub fn whole(value: i128, dimension: Dimension) -> Self {
        Self { number: Number::Integer(value), dimension }
    }

    /// A plain number that is written with a point or an exponent. `None` unless it is finite.
    pub fn decimal(value: f64) -> Option<Self> {
        value.is_finite().then_some(Self { number: Number::Decimal(value), dimension: Dimension::Number })
    }

    /// What it measures.
    pub fn dimension(self) -> Dimension {
        self.dimension
    }

    /// Its value, if that is exactly whole and not a [decimal](Self::decimal). A result with a unit is always whole.
    pub fn to_whole(self) -> Option<i128> {
        match self.number {
            Number::Integer(value) => Some(value),
            Number::Fraction(value) => value.to_integer(),
            Number::Decimal(_) | Number::Approximate(_) => None,
        }
    }

    /// Its value as a floating-point number.
    pub fn to_f64(self) -> f64 {
        self.number.to_f64()
    }

    fn is_plain(self) -> bool {
        self.dimension == Dimension::Number
    }

    /// Rounds a quantity to its smallest unit.
    pub(super) fn in_whole_units(self) -> Result<Self, Refusal> {
        if self.is_plain() { Ok(self) } else { Ok(Self { number: self.number.nearest_integer()?, ..self }) }
    }

    pub(super) fn negated(self) -> Result<Self, Refusal> {
        Ok(Self { number: self.number.negated()?, ..self })
    }

    pub(super) fn apply(
        self,
        operator: Operator,
        other: Self,
        precision: Precision,
    ) -> Result<Self, Refusal> {
        let is_alike = self.dimension == other.dimension;
        let dimension = match operator {
            Operator::Plus | Operator::Minus | Operator::Remainder if is_alike => self.dimension,
            Operator::Times | Operator::Over if other.is_plain() => self.dimension,
            Operator::Times if self.is_plain() => other.dimension,
            Operator::Over if is_alike => Dimension::Number,
            _ => return Err(Refusal::Units),
        };
        let number = self.number.apply(operator, other.number, precision)?;
        let number = match (number, dimension) {
            (Number::Decimal(_), Dimension::Number) => number.shortened()?,
            (Number::Decimal(_), _) => number.nearest_integer()?,
            _ => number,
        };
        Ok(Self { number, dimension })
    }

    pub(super) fn power(self, exponent: Self) -> Result<Self, Refusal> {
        if !self.is_plain() || !exponent.is_plain() {
            return Err(Refusal::NotPlain);
        }
        Ok(Self { number: self.number.power(exponent.number)?, ..self })
    }

    pub(super) fn call(function: Function, arguments: &[Self]) -> Result<Self, Refusal> {
        debug_assert_eq!(arguments.len(), function.arguments(), "the parser counts the arguments");
        let first = arguments[0];
        let last = arguments[arguments.len() - 1];
        if !function.keeps_unit() && !first.is_plain() {
            return Err(Refusal::NotPlain);
        }
        if first.dimension != last.dimension {
            return Err(Refusal::Units);
        }
        Ok(Self { number: first.number.call(function, last.number)?, ..first })
    }
}

impl fmt::Display for ExactValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const NANOS_PER_MILLI: f64 = 1e6;
        match (self.dimension, self.to_whole()) {
            (Dimension::Number, Some(value)) => write!(f, "{value}"),
            (Dimension::Number, None) => write!(f, "{:?}", self.to_f64()),
            (Dimension::Time, _) => write!(f, "{}ms", self.to_f64() / NANOS_PER_MILLI),
            (Dimension::Size, _) => write!(f, "{}B", self.to_f64()),
            (Dimension::Rate, _) => write!(f, "{}bit/s", self.to_f64()),
        }
    }
}
