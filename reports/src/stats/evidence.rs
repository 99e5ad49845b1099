//! Which of two sides is the lower one, whatever becomes of their censored values.

use super::{CONFIDENCE, Contrast, contrast, holm};
use crate::formula::Extent;

/// A difference below this share of the values comes from rounding alone.
pub(crate) const ROUNDING: f64 = 1e-12;

/// What the runs of two sides prove about the second mean less the first.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Evidence {
    /// The difference if all censored values work against it. `None` if they allow both signs.
    least: Option<Contrast>,
    is_censored: bool,
    noise: f64,
}

/// Where the second side stands against the first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Standing {
    Lower,
    Higher,
    /// In every run.
    Equal,
    /// The difference may be chance.
    Unclear,
    /// Censored values leave it open.
    Open,
    /// A side has fewer than two runs with a value.
    Untested,
}

impl Evidence {
    /// Takes the seed and the extent of each run. `paired` is that of [`contrast`].
    pub(crate) fn new(first: &[(u64, Extent)], second: &[(u64, Extent)], paired: bool) -> Self {
        let all = || first.iter().chain(second).map(|(_, extent)| *extent);
        let is_censored = !first.is_empty() && !second.is_empty() && !all().all(Extent::is_exact);
        let ends = |side: &[(u64, Extent)], end: fn(&Extent) -> f64| -> Option<Vec<(u64, f64)>> {
            side.iter().map(|(seed, extent)| end(extent).is_finite().then(|| (*seed, end(extent)))).collect()
        };
        let lowest = || contrast(&ends(first, |it| it.high)?, &ends(second, |it| it.low)?, paired);
        let highest = || contrast(&ends(first, |it| it.low)?, &ends(second, |it| it.high)?, paired);
        let least = lowest()
            .filter(|found| !is_censored || found.difference.value > 0.0)
            .or_else(|| highest().filter(|found| found.difference.value < 0.0));
        let largest =
            all().map(|extent| extent.low.abs()).filter(|size| size.is_finite()).fold(0.0, f64::max);
        Self { least, is_censored, noise: ROUNDING * largest }
    }

    /// Whether censored values could reverse the sign of a difference that leaves them out.
    pub(crate) fn could_reverse(&self, found: &Contrast) -> bool {
        self.is_censored && self.bound().is_none_or(|bound| bound * found.difference.value <= 0.0)
    }

    pub(crate) fn is_censored(&self) -> bool {
        self.is_censored
    }

    /// The difference nearest to zero that the censored values allow, unless that is zero.
    pub(crate) fn bound(&self) -> Option<f64> {
        self.least.map(|least| least.difference.value)
    }

    /// The standing of each of a family of comparisons, corrected for their number.
    pub(crate) fn standings(all: &[Self]) -> Vec<Standing> {
        let p_value = |it: &Self| if it.is_constant() { None } else { it.least?.p_value };
        let corrected = holm(&all.iter().map(p_value).collect::<Vec<_>>());
        all.iter().zip(corrected).map(|(evidence, p)| evidence.standing(p)).collect()
    }

    /// Whether several runs all differ by the same amount, which needs no test.
    fn is_constant(&self) -> bool {
        self.least
            .and_then(|least| least.difference.interval)
            .is_some_and(|ends| ends.high - ends.low <= self.noise)
    }

    fn standing(&self, p_value: Option<f64>) -> Standing {
        let Some(bound) = self.bound() else {
            return if self.is_censored { Standing::Open } else { Standing::Untested };
        };
        match p_value {
            None if !self.is_constant() => Standing::Untested,
            None if bound.abs() <= self.noise => Standing::Equal,
            Some(p) if p >= 1.0 - CONFIDENCE => Standing::Unclear,
            _ if bound < 0.0 => Standing::Lower,
            _ => Standing::Higher,
        }
    }
}
