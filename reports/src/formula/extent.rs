//! Interval arithmetic, for formulas over figures of which only a lower bound is known.

use super::term::{Function, Operator};
use super::{Formula, Place, Sign, Term, Unit};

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

    fn apply(self, operator: Operator, right: Self) -> Option<Self> {
        match operator {
            Operator::Over if right.has_zero() && !right.is_exact() => Some(Self::ANY),
            Operator::Remainder if right == Self::exactly(0.0) => None,
            // A remainder is not monotonic: it may be anything up to the divisor.
            Operator::Remainder if !self.is_exact() || !right.is_exact() => {
                Some(Self { low: 0.0, high: right.low.abs().max(right.high.abs()) })
            }
            _ => self.combine(right, |left, right| operator.apply(left, right).unwrap_or(f64::NAN)),
        }
    }

    /// Applies a function that is monotonic in each argument, so that its extremes lie at the corners.
    fn combine(self, other: Self, function: impl Fn(f64, f64) -> f64) -> Option<Self> {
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

    /// The values that it can have in any run, if it has only numbers and shares of commands, as `1 - failed / commands` has.
    pub(crate) fn range_of_share(&self) -> Option<Extent> {
        self.root.range_of_share()
    }
}

/// Whether one metric counts a part of what the other counts. Both may have a kind of request in front, as `read_failed` has.
fn is_part_of(part: &str, whole: &str) -> bool {
    let outcome = whole.strip_suffix("commands").and_then(|kind| part.strip_prefix(kind));
    matches!(outcome, Some("answered" | "failed" | "open"))
}

impl Term {
    fn range_of_share(&self) -> Option<Extent> {
        let Term::Chain(first, rest) = self else { return self.extent(&|_, _| None) };
        // The chain starts from 1, so that its first term is a factor like any other.
        let terms = rest.iter().map(|(operator, term)| (*operator, term));
        let mut terms = std::iter::once((Operator::Times, &**first)).chain(terms).peekable();
        let mut range = Extent::exactly(1.0);
        while let Some((operator, term)) = terms.next() {
            let is_whole = |(next_operator, next): &(Operator, &Term)| match (term, next) {
                (Term::Name(part, here), Term::Name(whole, there)) => {
                    (operator, *next_operator) == (Operator::Times, Operator::Over)
                        && here == there
                        && is_part_of(part, whole)
                }
                _ => false,
            };
            let share = terms.next_if(is_whole).map(|_| Extent { low: 0.0, high: 1.0 });
            range = range.apply(operator, share.or_else(|| term.range_of_share())?)?;
        }
        Some(range)
    }

    fn extent(&self, of: &dyn Fn(&str, &[Place]) -> Option<Extent>) -> Option<Extent> {
        match self {
            Term::Number(number) => Some(Extent::exactly(Unit::base(number))),
            Term::Name(name, places) => of(name, places),
            Term::Negative(term) => term.extent(of).map(|it| Extent { low: -it.high, high: -it.low }),
            Term::Chain(first, rest) => rest.iter().try_fold(first.extent(of)?, |left, (operator, term)| {
                left.apply(*operator, term.extent(of)?)
            }),
            Term::Power(base, exponent) => {
                let base = base.extent(of)?;
                let exponent = exponent.extent(of)?;
                if base.low < 0.0 && !(base.is_exact() && exponent.is_exact()) {
                    return Some(Extent::ANY);
                }
                base.combine(exponent, libm::pow)
            }
            Term::Call(function, terms) => {
                let first = terms.first()?.extent(of)?;
                let second = terms.get(1).map_or(Some(Extent::exactly(0.0)), |term| term.extent(of))?;
                let extent = first.combine(second, |first, second| function.apply(first, second))?;
                // All other functions are monotonic.
                let turns = *function == Function::Abs && first.has_zero();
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
            ("x % 10 == 0", None),
            ("x % 10 < 11", Some(true)),
            ("min(x, 7) % 4 == 3", Some(true)),
        ] {
            let relation = Relation::split(text).unwrap();
            let side =
                |text| Formula::parse(text).unwrap().extent(&|_, _| Some(Extent::at_least(50.0))).unwrap();
            assert_eq!(side(relation.left).compare(relation.sign, side(relation.right)), expected, "{text}");
        }
    }

    #[test]
    fn only_a_share_of_commands_has_a_range() {
        let range = |text| Formula::parse(text).unwrap().range_of_share().map(|it| (it.low, it.high));
        assert_eq!(range("answered / commands"), Some((0.0, 1.0)));
        assert_eq!(range("1 - read_failed / read_commands"), Some((0.0, 1.0)));
        assert_eq!(range("100 * answered / commands"), Some((0.0, 100.0)));
        for text in
            ["sent / commands", "answered / read_commands", "answered[loss = 0] / commands", "answered"]
        {
            assert_eq!(range(text), None, "{text}");
        }
    }
}
