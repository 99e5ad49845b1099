//! Numbers that stay exact for as long as they can.

use super::fraction::Fraction;
use crate::formula::term::{FLOAT_INTEGER_LIMIT, Function, Operator};

/// The significant digits that arithmetic on decimals keeps, so that `0.1 * 3` is 0.3.
const DECIMAL_DIGITS: usize = 12;
/// The relative error of a few floating-point operations.
const NOISE: f64 = 4.0 * f64::EPSILON;
/// Above this, a number may be within [`NOISE`] of an integer by chance.
const SNAP_MAX: f64 = 1e6;
const HALF: Fraction = Fraction { numerator: 1, denominator: 2 };

/// A finite number.
#[derive(Clone, Copy, Debug)]
pub(super) enum Number {
    Integer(i128),
    /// Written with a point or an exponent, or computed from such a number with [`Precision::Rounded`].
    Decimal(f64),
    /// Even if it is whole, its quotients are not rounded: `sqrt(N) / 2` must not dip where `N` is a square.
    Fraction(Fraction),
    /// Irrational, or too long for a fraction.
    Approximate(f64),
}

/// How `+ - * /` treat integers and decimals.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Precision {
    /// Integer division, and decimals of [`DECIMAL_DIGITS`] digits.
    Rounded,
    /// Nothing is rounded.
    Full,
}

/// Why an operation has no result.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error("is a division by zero")]
    DivisionByZero,
    #[error("is out of range")]
    OutOfRange,
    #[error("is undefined")]
    Undefined,
    #[error("needs more digits than are known")]
    Imprecise,
    #[error("has units that do not fit")]
    Units,
    #[error("needs plain numbers: divide by a value of the same kind first")]
    NotPlain,
}

impl Number {
    pub(super) fn to_f64(self) -> f64 {
        match self {
            Self::Integer(value) => value as f64,
            Self::Fraction(value) => value.to_f64(),
            Self::Decimal(value) | Self::Approximate(value) => value,
        }
    }

    fn to_fraction(self) -> Option<Fraction> {
        match self {
            Self::Integer(value) => Some(Fraction::whole(value)),
            Self::Decimal(value) => Fraction::from_decimal(value),
            Self::Fraction(value) => Some(value),
            Self::Approximate(_) => None,
        }
    }

    pub(super) fn negated(self) -> Result<Self, Refusal> {
        match self {
            Self::Decimal(value) => Ok(Self::Decimal(0.0 - value)),
            _ => Self::Integer(0).apply(Operator::Minus, self, Precision::Full),
        }
    }

    pub(super) fn apply(
        self,
        operator: Operator,
        other: Self,
        precision: Precision,
    ) -> Result<Self, Refusal> {
        if matches!(operator, Operator::Over | Operator::Remainder) && other.to_f64() == 0.0 {
            return Err(Refusal::DivisionByZero);
        }
        let is_rounded = precision == Precision::Rounded;
        match (self, other) {
            (Self::Integer(left), Self::Integer(right)) if is_rounded || operator != Operator::Over => {
                let result = match operator {
                    Operator::Plus => left.checked_add(right),
                    Operator::Minus => left.checked_sub(right),
                    Operator::Times => left.checked_mul(right),
                    Operator::Over => left.checked_div_euclid(right),
                    Operator::Remainder => left.checked_rem_euclid(right),
                };
                result.map(Self::Integer).ok_or(Refusal::OutOfRange)
            }
            (Self::Integer(_) | Self::Decimal(_), Self::Integer(_) | Self::Decimal(_))
                if is_rounded && operator != Operator::Remainder =>
            {
                self.apply_to_floats(operator, other).map(Self::Decimal)
            }
            _ => match (self.to_fraction(), other.to_fraction()) {
                (Some(left), Some(right)) => match left.apply(operator, right) {
                    Some(result) => Ok(Self::Fraction(result)),
                    None => self.apply_to_floats(operator, other).map(Self::Approximate),
                },
                (None, None) => self.apply_to_floats(operator, other).map(Self::snapped),
                (Some(factor), None) | (None, Some(factor))
                    if factor.numerator == 0 && matches!(operator, Operator::Times | Operator::Over) =>
                {
                    Ok(Self::Fraction(factor))
                }
                _ => self.apply_to_floats(operator, other).map(Self::Approximate),
            },
        }
    }

    fn apply_to_floats(self, operator: Operator, other: Self) -> Result<f64, Refusal> {
        finite(operator.apply(self.to_f64(), other.to_f64()).ok_or(Refusal::Imprecise)?)
    }

    /// The nearest decimal of [`DECIMAL_DIGITS`] digits.
    pub(super) fn shortened(self) -> Result<Self, Refusal> {
        let value = self.to_f64();
        finite(format!("{value:.*e}", DECIMAL_DIGITS - 1).parse().unwrap_or(value)).map(Self::Decimal)
    }

    /// The nearest integer, for a quantity in its smallest unit.
    pub(super) fn nearest_integer(self) -> Result<Self, Refusal> {
        match self {
            Self::Integer(_) => Ok(self),
            Self::Fraction(value) => Ok(Self::Integer(value.round())),
            _ if self.to_f64().abs() >= i128::MAX as f64 => Err(Refusal::OutOfRange),
            _ => Ok(Self::Integer(self.to_f64().round() as i128)),
        }
    }

    /// Irrational numbers can cancel: `log(125) / log(5)` is 3, although floating point gives a little more.
    fn snapped(value: f64) -> Self {
        let nearest = value.round();
        if value.abs() <= SNAP_MAX && (value - nearest).abs() <= NOISE * value.abs() {
            Self::Fraction(Fraction::whole(nearest as i128))
        } else {
            Self::Approximate(value)
        }
    }

    pub(super) fn power(self, exponent: Self) -> Result<Self, Refusal> {
        if self.to_f64() == 0.0 && exponent.to_f64() < 0.0 {
            return Err(Refusal::DivisionByZero);
        }
        let fractions = self.to_fraction().zip(exponent.to_fraction());
        let exact = fractions.and_then(|(base, exponent)| base.power(exponent));
        if let (Self::Integer(_), Self::Integer(0..)) = (self, exponent) {
            return exact.and_then(Fraction::to_integer).map(Self::Integer).ok_or(Refusal::OutOfRange);
        }
        if let Some(exact) = exact {
            return Ok(Self::Fraction(exact));
        }
        let value = finite(libm::pow(self.to_f64(), exponent.to_f64()))?;
        Ok(if fractions.is_some() { Self::Approximate(value) } else { Self::snapped(value) })
    }

    /// Applies a function. One that has a single argument ignores `second`.
    pub(super) fn call(self, function: Function, second: Self) -> Result<Self, Refusal> {
        match function {
            Function::Abs if self.to_f64() < 0.0 => self.negated(),
            Function::Abs => Ok(self),
            Function::Min | Function::Max => self.extreme(function, second),
            Function::Floor => self.rounded(function, Fraction::floor),
            Function::Ceil => self.rounded(function, Fraction::ceil),
            Function::Round => self.rounded(function, Fraction::round),
            Function::Ln
            | Function::Log
            | Function::Log2
            | Function::Log10
            | Function::Exp
            | Function::Sqrt => self.analytic(function),
        }
    }

    fn extreme(self, function: Function, other: Self) -> Result<Self, Refusal> {
        let difference = self.apply(Operator::Minus, other, Precision::Full)?;
        let is_less = difference.to_f64() < 0.0;
        let chosen = if is_less == (function == Function::Min) { self } else { other };
        // Whether a later quotient is rounded must not depend on which argument wins.
        Ok(match difference {
            Self::Integer(_) => chosen,
            _ => chosen.to_fraction().map_or(chosen, Self::Fraction),
        })
    }

    fn rounded(self, function: Function, exactly: fn(Fraction) -> i128) -> Result<Self, Refusal> {
        if let Some(fraction) = self.to_fraction() {
            return Ok(Self::Integer(exactly(fraction)));
        }
        // If an approximation lies right on a step, the true value may lie on either side.
        let value = self.to_f64();
        let is_on_step = function != Function::Round && value.fract() == 0.0;
        if is_on_step || value.abs() >= FLOAT_INTEGER_LIMIT {
            return Err(Refusal::Imprecise);
        }
        Ok(Self::Integer(function.apply(value, 0.0) as i128))
    }

    /// A logarithm, `exp` or `sqrt`.
    fn analytic(self, function: Function) -> Result<Self, Refusal> {
        if function.is_logarithm() && self.to_f64() <= 0.0 {
            return Err(Refusal::Undefined);
        }
        let value = finite(function.apply(self.to_f64(), 0.0))?;
        let Some(argument) = self.to_fraction() else { return Ok(Self::snapped(value)) };
        let exact = match function {
            Function::Log2 => argument.logarithm(2),
            Function::Log10 => argument.logarithm(10),
            Function::Sqrt => argument.power(HALF),
            Function::Exp => (argument.numerator == 0).then_some(Fraction::whole(1)),
            _ => (argument.to_integer() == Some(1)).then_some(Fraction::whole(0)),
        };
        if let Some(exact) = exact {
            return Ok(Self::Fraction(exact));
        }
        // Floating point takes `log2(2^62 + 1)` for 62. Keep the result strictly between the right integers.
        let floor = match function {
            Function::Log2 => argument.floor().checked_ilog2().map(f64::from),
            Function::Log10 => argument.floor().checked_ilog10().map(f64::from),
            Function::Sqrt => argument.floor().checked_isqrt().map(|root| root as f64),
            _ => None,
        };
        let between = |floor: f64| value.max(floor.next_up()).min((floor + 1.0).next_down());
        Ok(Self::Approximate(floor.map_or(value, between)))
    }
}

fn finite(value: f64) -> Result<f64, Refusal> {
    match value {
        _ if value.is_nan() => Err(Refusal::Undefined),
        _ if value.is_infinite() => Err(Refusal::OutOfRange),
        _ => Ok(value),
    }
}
