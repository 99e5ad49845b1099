//! Interval arithmetic, for formulas over figures of which only a lower bound is known.

use super::{Formula, Operator, Place, Sign, Term};

/// The least and the greatest value that a figure can have.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct Extent {
    pub low: f64,
    pub high: f64,
}

impl Extent {
    const ANY: Self = Self { low: f64::NEG_INFINITY, high: f64::INFINITY };

    /// A figure that is known.
    pub fn exactly(value: f64) -> Self {
        Self { low: value, high: value }
    }

    /// A censored figure.
    pub fn at_least(low: f64) -> Self {
        Self { low, high: f64::INFINITY }
    }

    /// Whether it is a single value.
    pub fn is_exact(self) -> bool {
        self.low == self.high
    }

    /// Applies an increasing function, such as a change of units.
    #[must_use]
    pub fn map(self, increasing: impl Fn(f64) -> f64) -> Self {
        Self { low: increasing(self.low), high: increasing(self.high) }
    }

    /// Whether a comparison is true. `None` if that depends on the values within the two extents.
    pub fn compare(self, sign: Sign, right: Self) -> Option<bool> {
        let least = sign.holds(self.low, right.high);
        let greatest = sign.holds(self.high, right.low);
        let can_be_equal = self.low <= right.high && right.low <= self.high;
        (least == greatest && (!can_be_equal || least == sign.holds(0.0, 0.0))).then_some(least)
    }

    fn has_zero(self) -> bool {
        self.low <= 0.0 && 0.0 <= self.high
    }

    /// Applies a function that is monotonic in each argument, so that its extremes lie at the corners.
    fn combine(self, other: Self, function: fn(f64, f64) -> f64) -> Option<Self> {
        let corners =
            [self.low, self.high].map(|left| [other.low, other.high].map(|right| function(left, right)));
        let corners = corners.as_flattened().iter().copied();
        if corners.clone().any(f64::is_nan) {
            return (!self.is_exact() || !other.is_exact()).then_some(Self::ANY);
        }
        Some(Self { low: corners.clone().reduce(f64::min)?, high: corners.reduce(f64::max)? })
    }
}

impl Formula {
    /// The values that it can have in the base unit, from those of its names. `None` if it has no value.
    pub fn extent(&self, of: &dyn Fn(&str, &[Place]) -> Option<Extent>) -> Option<Extent> {
        self.root.extent(of)
    }
}

impl Term {
    fn extent(&self, of: &dyn Fn(&str, &[Place]) -> Option<Extent>) -> Option<Extent> {
        match self {
            Term::Number(value, _) => Some(Extent::exactly(*value)),
            Term::Name(name, places) => of(name, places),
            Term::Negative(term) => term.extent(of).map(|it| Extent { low: -it.high, high: -it.low }),
            Term::Pair(operator, left, right) => {
                let left = left.extent(of)?;
                let right = right.extent(of)?;
                match operator {
                    Operator::Over if right.has_zero() && !right.is_exact() => Some(Extent::ANY),
                    Operator::Power if left.low < 0.0 && !(left.is_exact() && right.is_exact()) => {
                        Some(Extent::ANY)
                    }
                    Operator::Plus => left.combine(right, |left, right| left + right),
                    Operator::Minus => left.combine(right, |left, right| left - right),
                    Operator::Times => left.combine(right, |left, right| left * right),
                    Operator::Over => left.combine(right, |left, right| left / right),
                    Operator::Power => left.combine(right, libm::pow),
                }
            }
            Term::Call(function, terms) => {
                let first = terms.first()?.extent(of)?;
                let second = terms.get(1).map_or(Some(Extent::exactly(0.0)), |term| term.extent(of))?;
                let extent = first.combine(second, function.of)?;
                // All other functions are monotonic.
                let turns = function.name == "abs" && first.has_zero();
                Some(if turns { Extent { low: 0.0, ..extent } } else { extent })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Relation;

    #[test]
    fn a_censored_figure_decides_only_what_no_greater_value_could_change() {
        for (text, expected) in [
            ("x < 40", Some(false)),
            ("x < 50", Some(false)),
            ("x <= 50", None),
            ("x >= 50", Some(true)),
            ("x > 60", None),
            ("x == 40", Some(false)),
            ("x == 60", None),
            ("x != 60", None),
            ("2 * x + 1 < 100", Some(false)),
            ("100 / x < 3", Some(true)),
            ("100 / x < 1", None),
            ("100 - x < 10", None),
            ("abs(x - 100) < 5", None),
            ("(x - 100)^2 < 5", None),
            ("1 / (x - 100) > 1", None),
            ("min(x, 7) == 7", Some(true)),
            ("x < x + 1", None),
        ] {
            let relation = Relation::split(text).unwrap();
            let side =
                |text| Formula::parse(text).unwrap().extent(&|_, _| Some(Extent::at_least(50.0))).unwrap();
            assert_eq!(side(relation.left).compare(relation.sign, side(relation.right)), expected, "{text}");
        }
    }
}
