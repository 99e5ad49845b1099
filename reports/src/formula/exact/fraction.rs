//! Rational numbers, so that `ceil(N / 3 * 3)` is `N`. An operation that overflows gives `None`.

use crate::formula::term::{FLOAT_INTEGER_LIMIT, Operator};

/// A fraction in lowest terms, with a positive denominator.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fraction {
    pub(super) numerator: i128,
    pub(super) denominator: i128,
}

impl Fraction {
    pub(super) fn whole(numerator: i128) -> Self {
        Self { numerator, denominator: 1 }
    }

    fn new(numerator: i128, denominator: i128) -> Option<Self> {
        let common = greatest_common_divisor(numerator.checked_abs()?, denominator.checked_abs()?);
        let divisor = common * denominator.signum();
        Some(Self { numerator: numerator.checked_div(divisor)?, denominator: denominator / divisor })
    }

    /// The decimal number that a user wrote: 0.1 is 1/10. `None` if it is so large that it may have lost digits.
    pub(super) fn from_decimal(value: f64) -> Option<Self> {
        if value.abs() >= FLOAT_INTEGER_LIMIT {
            return None;
        }
        let text = value.to_string();
        let decimals = text.split_once('.').map_or(0, |(_, decimals)| decimals.len());
        Self::new(text.replace('.', "").parse().ok()?, 10i128.checked_pow(decimals as u32)?)
    }

    pub(super) fn to_integer(self) -> Option<i128> {
        (self.denominator == 1).then_some(self.numerator)
    }

    pub(super) fn to_f64(self) -> f64 {
        self.numerator as f64 / self.denominator as f64
    }

    pub(super) fn apply(self, operator: Operator, other: Self) -> Option<Self> {
        let left = self.numerator.checked_mul(other.denominator)?;
        let right = other.numerator.checked_mul(self.denominator)?;
        let denominator = self.denominator.checked_mul(other.denominator)?;
        match operator {
            Operator::Plus => Self::new(left.checked_add(right)?, denominator),
            Operator::Minus => Self::new(left.checked_sub(right)?, denominator),
            Operator::Times => Self::new(self.numerator.checked_mul(other.numerator)?, denominator),
            Operator::Over => Self::new(left, right),
            Operator::Remainder => Self::new(left.checked_rem_euclid(right)?, denominator),
        }
    }

    /// The power, if it is rational: `27 ^ (2 / 3)` is 9.
    pub(super) fn power(self, exponent: Self) -> Option<Self> {
        let degree = u32::try_from(exponent.denominator).ok()?;
        let times = u32::try_from(exponent.numerator.unsigned_abs()).ok()?;
        let above = root(self.numerator, degree)?.checked_pow(times)?;
        let below = root(self.denominator, degree)?.checked_pow(times)?;
        if exponent.numerator < 0 { Self::new(below, above) } else { Self::new(above, below) }
    }

    /// The logarithm, if it is an integer.
    pub(super) fn logarithm(self, base: i128) -> Option<Self> {
        let exponent = |value: i128| value.checked_ilog(base).filter(|exponent| base.pow(*exponent) == value);
        Some(Self::whole(i128::from(exponent(self.numerator)?) - i128::from(exponent(self.denominator)?)))
    }

    pub(super) fn floor(self) -> i128 {
        self.numerator.div_euclid(self.denominator)
    }

    pub(super) fn ceil(self) -> i128 {
        self.floor() + i128::from(self.denominator != 1)
    }

    /// The nearest integer. A half is rounded away from zero.
    pub(super) fn round(self) -> i128 {
        let down = self.numerator.rem_euclid(self.denominator);
        let up = self.denominator - down;
        if down < up || (down == up && self.numerator < 0) { self.floor() } else { self.ceil() }
    }
}

fn greatest_common_divisor(one: i128, other: i128) -> i128 {
    if other == 0 { one } else { greatest_common_divisor(other, one % other) }
}

/// The root, if it is an integer. A negative number has none, as with floating-point powers.
fn root(value: i128, degree: u32) -> Option<i128> {
    let candidate = match degree {
        1 => value,
        2 => value.checked_isqrt()?,
        _ => libm::pow(value as f64, 1.0 / f64::from(degree)).round() as i128,
    };
    (candidate.checked_pow(degree)? == value).then_some(candidate)
}
