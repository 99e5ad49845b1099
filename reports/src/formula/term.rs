//! The syntax tree of a formula, and what its operators and functions do to floating-point numbers.

use super::Place;

/// From 2^53 on, an `f64` no longer tells neighbouring integers apart.
pub(super) const FLOAT_INTEGER_LIMIT: f64 = (1u64 << f64::MANTISSA_DIGITS) as f64;

/// A part of a formula whose numbers have the type `N`.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Term<N> {
    Number(N),
    Name(String, Vec<Place>),
    Negative(Box<Self>),
    /// Operators of one precedence, applied from left to right. It is flat, so a long sum needs no deep stack.
    Chain(Box<Self>, Vec<(Operator, Self)>),
    Power(Box<Self>, Box<Self>),
    Call(Function, Vec<Self>),
}

impl<N> Term<N> {
    /// Visits this term and all within it, from left to right.
    pub(super) fn visit<'t>(&'t self, to: &mut dyn FnMut(&'t Self)) {
        to(self);
        match self {
            Term::Number(_) | Term::Name(..) => {}
            Term::Negative(term) => term.visit(to),
            Term::Chain(first, rest) => {
                first.visit(to);
                rest.iter().for_each(|(_, term)| term.visit(to));
            }
            Term::Power(base, exponent) => {
                base.visit(to);
                exponent.visit(to);
            }
            Term::Call(_, terms) => terms.iter().for_each(|term| term.visit(to)),
        }
    }

    /// The names in it, each once.
    pub(super) fn names(&self) -> Vec<&str> {
        let mut names = Vec::new();
        self.visit(&mut |term| {
            if let Term::Name(name, _) = term
                && !names.contains(&name.as_str())
            {
                names.push(name.as_str());
            }
        });
        names
    }

    /// The places of all its names.
    pub(super) fn places(&self) -> Vec<&Place> {
        let mut all = Vec::new();
        self.visit(&mut |term| {
            if let Term::Name(_, places) = term {
                all.extend(places);
            }
        });
        all
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operator {
    Plus,
    Minus,
    Times,
    Over,
    Remainder,
}

impl Operator {
    pub(super) fn symbol(self) -> char {
        match self {
            Self::Plus => '+',
            Self::Minus => '-',
            Self::Times => '*',
            Self::Over => '/',
            Self::Remainder => '%',
        }
    }

    /// The result, or `None` for a remainder that is undefined.
    pub(super) fn apply(self, left: f64, right: f64) -> Option<f64> {
        match self {
            Self::Plus => Some(left + right),
            Self::Minus => Some(left - right),
            Self::Times => Some(left * right),
            Self::Over => Some(left / right),
            Self::Remainder => remainder(left, right),
        }
    }
}

/// The remainder, which is never negative. `None` if the divisor is zero, or rounding has lost the digits that decide it.
fn remainder(dividend: f64, divisor: f64) -> Option<f64> {
    /// The digits of a value that survive a change of units.
    const RELIABLE_DIGITS: f64 = 14.0;

    let remainder = dividend.rem_euclid(divisor);
    if remainder.is_nan() || dividend.abs() >= FLOAT_INTEGER_LIMIT {
        return None;
    }
    if dividend == 0.0 || (dividend.fract() == 0.0 && divisor.fract() == 0.0) {
        // The remainder of a negative multiple is -0.
        return Some(remainder.abs());
    }
    // In binary, `300 ms % 100 ms` is almost 100 ms. So the digits that are only noise are dropped.
    let scale = libm::pow(10.0, RELIABLE_DIGITS - libm::log10(dividend.abs()).ceil());
    if !scale.is_finite() || divisor.abs() * scale < 1.0 {
        return None;
    }
    let is_multiple = ((divisor.abs() - remainder) * scale).round() == 0.0;
    Some(if is_multiple { 0.0 } else { (remainder.abs() * scale).round() / scale })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Function {
    Ln,
    Log,
    Log2,
    Log10,
    Exp,
    Sqrt,
    Floor,
    Ceil,
    Round,
    Abs,
    Min,
    Max,
}

impl Function {
    pub(super) const ALL: [Self; 12] = [
        Self::Ln,
        Self::Log,
        Self::Log2,
        Self::Log10,
        Self::Exp,
        Self::Sqrt,
        Self::Floor,
        Self::Ceil,
        Self::Round,
        Self::Abs,
        Self::Min,
        Self::Max,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Ln => "ln",
            Self::Log => "log",
            Self::Log2 => "log2",
            Self::Log10 => "log10",
            Self::Exp => "exp",
            Self::Sqrt => "sqrt",
            Self::Floor => "floor",
            Self::Ceil => "ceil",
            Self::Round => "round",
            Self::Abs => "abs",
            Self::Min => "min",
            Self::Max => "max",
        }
    }

    pub(super) fn arguments(self) -> usize {
        if matches!(self, Self::Min | Self::Max) { 2 } else { 1 }
    }

    /// Whether it takes any unit and keeps it. The others take plain numbers.
    pub(super) fn keeps_unit(self) -> bool {
        matches!(self, Self::Abs | Self::Min | Self::Max)
    }

    pub(super) fn is_logarithm(self) -> bool {
        matches!(self, Self::Ln | Self::Log | Self::Log2 | Self::Log10)
    }

    /// The result. A function of one argument ignores `second`.
    pub(super) fn apply(self, first: f64, second: f64) -> f64 {
        match self {
            Self::Ln | Self::Log => libm::log(first),
            Self::Log2 => libm::log2(first),
            Self::Log10 => libm::log10(first),
            Self::Exp => libm::exp(first),
            Self::Sqrt => first.sqrt(),
            Self::Floor => first.floor(),
            Self::Ceil => first.ceil(),
            Self::Round => first.round(),
            Self::Abs => first.abs(),
            Self::Min => first.min(second),
            Self::Max => first.max(second),
        }
    }
}
