//! How far two samples of runs are apart, and whether chance explains it.
//!
//! Runs with the same seed share the seed's faults, latencies and arrivals (common random numbers), so their differences
//! vary less than the runs themselves: such runs are compared in pairs.

use super::permutation::{confirmed, least_p_value};
use super::student::two_sided;
use super::{CONFIDENCE, Interval, PAIRS_MIN, SIGNIFICANCE, mean, standard_deviation, student_quantile};
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::OrderedMap;

/// A difference below this share of the values comes from rounding alone.
pub(super) const ROUNDING: f64 = 1e-12;

/// A figure and its 95 % interval, if there is one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Estimate {
    /// The figure.
    pub value: f64,
    /// Its interval; `None` if the runs do not bound it.
    pub interval: Option<Interval>,
}

/// The test behind a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Test {
    /// Student's t-test of the differences between runs with the same seed.
    Paired {
        /// The number of seeds with a value on both sides.
        seeds: usize,
    },
    /// Welch's t-test of independent runs.
    Welch,
}

impl Test {
    /// Its name in tables.
    pub fn name(self) -> &'static str {
        match self {
            Test::Paired { .. } => "paired t",
            Test::Welch => "Welch's t",
        }
    }
}

/// The means of two samples, against each other.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Contrast {
    /// The second less the first.
    pub difference: Estimate,
    /// The second by the first, unless the first is zero or below.
    pub ratio: Option<Estimate>,
    /// The probability of a difference at least as large if the means are equal; `None` if the runs are too few for any
    /// difference to be significant, if no run differs, or if each sample is constant. It is significant only if a permutation test agrees. If that does
    /// not, it is that test's, and there are no intervals.
    pub p_value: Option<f64>,
    /// How both follow from the runs.
    pub test: Test,
}

impl Contrast {
    /// Whether a permutation test has not confirmed the t-test, and has given the p-value in its place.
    pub(super) const fn is_overruled(&self) -> bool {
        self.p_value.is_some() && self.difference.interval.is_none()
    }

    pub(super) fn without_intervals(self) -> Self {
        let bare = |estimate| Estimate { interval: None, ..estimate };
        Self { difference: bare(self.difference), ratio: self.ratio.map(bare), ..self }
    }
}

/// Compares two samples, one value for each run; `None` if one is empty. `paired` says that runs with the same seed had
/// the same random draws; they are then compared in pairs, if both samples have the same seeds, and at least six. No run is left out.
pub fn contrast(a: &[(u64, f64)], b: &[(u64, f64)], paired: bool) -> Option<Contrast> {
    Some(Sides::new(a, b, paired)?.contrast())
}

/// The values that a test compares. Pairs have the same order on both sides.
#[derive(Debug, PartialEq)]
pub(super) struct Sides {
    pub(super) first: Vec<f64>,
    pub(super) second: Vec<f64>,
    pub(super) is_paired: bool,
    pub(super) means: [f64; 2],
    /// 0.3 - 0.1 is not 0.5 - 0.3 in floats, and a t-test would take that for a very precise measurement.
    pub(super) noise: f64,
}

/// A standard error.
struct Spread {
    error: f64,
    freedom: f64,
}

impl Sides {
    /// Takes the arguments of [`contrast`].
    pub(super) fn new(a: &[(u64, f64)], b: &[(u64, f64)], paired: bool) -> Option<Self> {
        let others: OrderedMap<u64, f64> = b.iter().copied().collect();
        let (mut first, mut second): (Vec<f64>, Vec<f64>) =
            a.iter().filter_map(|(seed, value)| Some((*value, *others.get(seed)?))).unzip();
        // Only the seeds choose the test, never the values. All runs count, so that the difference is that of the printed means.
        let is_paired = paired && first.len() >= PAIRS_MIN && [a.len(), b.len()] == [first.len(); 2];
        if !is_paired {
            [first, second] = [a, b].map(|side| side.iter().map(|(_, value)| *value).collect());
        }
        let noise = ROUNDING * first.iter().chain(&second).map(|value| value.abs()).fold(0.0, f64::max);
        Some(Self { means: [mean(&first)?, mean(&second)?], first, second, is_paired, noise })
    }

    pub(super) fn contrast(&self) -> Contrast {
        let [first, second] = self.means;
        let difference = second - first;
        let mut found = Contrast {
            difference: Estimate { value: difference, interval: None },
            ratio: (first > 0.0).then(|| Estimate { value: second / first, interval: None }),
            p_value: None,
            test: if self.is_paired { Test::Paired { seeds: self.first.len() } } else { Test::Welch },
        };
        let Some(Spread { error, freedom }) = self.spread(1.0) else { return found };
        if self.is_fixed() {
            return found;
        }
        let quantile = student_quantile(0.5 + CONFIDENCE / 2.0, freedom);
        let reach = if self.is_constant() { 0.0 } else { quantile * error };
        found.p_value = match self.is_constant() {
            _ if self.are_too_few() || self.is_tie() => None,
            true => Some(self.least_p_value()),
            false => Some(self.confirmed(two_sided(difference / error, freedom))),
        };
        // The t-test does not suit runs whose permutations contradict it, so its interval would claim too much, too.
        if found.p_value >= Some(SIGNIFICANCE) && difference.abs() > reach {
            return found;
        }
        found.difference.interval = Some(Interval { low: difference - reach, high: difference + reach });
        // Zeros say nothing about the size of a rare event.
        if let Some(ratio) = &mut found.ratio
            && self.second.iter().any(|value| *value != 0.0)
        {
            ratio.interval = self.fieller(ratio.value, quantile);
        }
        found
    }

    /// Whether several runs all differ by the same amount, so that a t-test has nothing to say.
    pub(super) fn is_constant(&self) -> bool {
        self.is_fixed() || self.spread(1.0).is_some_and(|spread| spread.error <= self.noise)
    }

    /// Whether each side has one value in all its runs. The seeds then repeat one observation, which has no error to estimate.
    pub(super) fn is_fixed(&self) -> bool {
        let is_fixed =
            |side: &[f64]| side.len() > 1 && side.iter().all(|it| (it - side[0]).abs() <= self.noise);
        is_fixed(&self.first) && is_fixed(&self.second)
    }

    pub(super) fn is_tie(&self) -> bool {
        self.is_constant() && (self.means[1] - self.means[0]).abs() <= self.noise
    }

    /// Whether no difference could be significant with this number of runs.
    pub(super) fn are_too_few(&self) -> bool {
        self.least_p_value() >= SIGNIFICANCE
    }

    pub(super) fn sizes(&self) -> [usize; 2] {
        [self.first.len(), self.second.len()]
    }

    pub(super) fn least_p_value(&self) -> f64 {
        least_p_value(self.sizes(), self.is_paired)
    }

    pub(super) fn pairs(&self) -> impl Iterator<Item = (f64, f64)> {
        self.first.iter().copied().zip(self.second.iter().copied())
    }

    /// That of the second mean less `factor` times the first; `None` if a side has one run only.
    fn spread(&self, factor: f64) -> Option<Spread> {
        let [a, b] = self.sizes().map(|size| size as f64);
        if self.is_paired {
            let differences: Vec<f64> = self.pairs().map(|(first, second)| second - factor * first).collect();
            return Some(Spread { error: standard_deviation(&differences)? / a.sqrt(), freedom: a - 1.0 });
        }
        let of_first = squared_error(&self.first)? * factor * factor;
        let of_second = squared_error(&self.second)?;
        let variance = of_first + of_second;
        // The degrees of freedom of Welch and Satterthwaite.
        let parts = of_first * of_first / (a - 1.0) + of_second * of_second / (b - 1.0);
        let freedom = if parts > 0.0 { variance * variance / parts } else { a + b - 2.0 };
        Some(Spread { error: variance.sqrt(), freedom })
    }

    fn confirmed(&self, p_value: f64) -> f64 {
        // Each run adds its part to the gap if it counts for the second side.
        let (parts, sizes) = if self.is_paired {
            // Swapping an equal pair changes nothing. Without these, the test of a rare event is exact.
            let differences: Vec<f64> =
                self.pairs().map(|(a, b)| b - a).filter(|it| it.abs() > self.noise).collect();
            (
                [differences.iter().map(|it| -it).collect(), differences.clone()].concat(),
                [differences.len(); 2],
            )
        } else {
            let all = [self.first.as_slice(), &self.second].concat();
            let center = mean(&all).unwrap_or_default();
            (all.iter().map(|value| value - center).collect(), self.sizes())
        };
        confirmed(p_value, sizes, self.is_paired, &|sides| {
            parts
                .iter()
                .zip(sides)
                .filter(|(_, is_second)| **is_second)
                .map(|(part, _)| part)
                .sum::<f64>()
                .abs()
        })
    }

    /// Fieller's interval: all factors for which a t-test cannot tell the second side from that multiple of the first. So it
    /// includes 1 just if the interval of the difference includes 0. `None` if it is unbounded, because the first mean may be 0.
    fn fieller(&self, ratio: f64, quantile: f64) -> Option<Interval> {
        let (base, variance, count) = (self.means[0], squared_error(&self.first)?, self.first.len() as f64);
        let covariance = if self.is_paired {
            self.pairs().map(|(a, b)| (a - base) * (b - ratio * a)).sum::<f64>() / (count * (count - 1.0))
        } else {
            -ratio * variance
        };
        // The ends are at `ratio + x`, where `square * x * x + 2 * linear * x = reach * reach`.
        let square = base * base - quantile * quantile * variance;
        let linear = quantile * quantile * covariance;
        let reach = quantile * self.spread(ratio)?.error;
        let root = (linear * linear + square * reach * reach).sqrt();
        (square > 0.0).then(|| Interval {
            low: ratio - (root + linear) / square,
            high: ratio + (root - linear) / square,
        })
    }
}

/// The variance of the mean.
fn squared_error(values: &[f64]) -> Option<f64> {
    standard_deviation(values).map(|deviation| deviation * deviation / values.len() as f64)
}

/// Corrects p-values for their number: Holm, Scandinavian Journal of Statistics 6 (1979). The probability that one of
/// them is below 0.05 by chance is then at most 0.05.
pub(crate) fn holm(p_values: &[Option<f64>]) -> Vec<Option<f64>> {
    let mut ranked: Vec<(f64, usize)> =
        p_values.iter().zip(0..).filter_map(|(p, at)| Some(((*p)?, at))).collect();
    ranked.cold_sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
    let (mut corrected, mut least) = (vec![None; p_values.len()], 0.0f64);
    for (rank, (p, at)) in ranked.iter().enumerate() {
        least = least.max(p * (ranked.len() - rank) as f64).min(1.0);
        corrected[*at] = Some(least);
    }
    corrected
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seeded(values: &[f64]) -> Vec<(u64, f64)> {
        (0..).zip(values.iter().copied()).collect()
    }

    /// Student, Biometrika 6 (1908): additional hours of sleep of ten patients under two drugs.
    const FIRST: [f64; 10] = [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0];
    const SECOND: [f64; 10] = [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4];

    #[test]
    fn tests_are_those_of_r() {
        // R's `t.test(extra ~ group, sleep)`, documented with the data set: paired, p = 0.002833 and 0.7001142 to
        // 2.4598858; Welch, p = 0.07939 and -0.2054832 to 3.3654832.
        for (paired, p, low, high) in
            [(true, 0.002833, 0.7001142, 2.4598858), (false, 0.07939, -0.2054832, 3.3654832)]
        {
            let found = contrast(&seeded(&FIRST), &seeded(&SECOND), paired).unwrap();
            let interval = found.difference.interval.unwrap();
            assert!((found.p_value.unwrap() - p).abs() < 1e-5, "{found:?}");
            assert!((interval.low - low).abs() < 1e-6 && (interval.high - high).abs() < 1e-6, "{found:?}");
        }
    }

    #[test]
    fn only_six_or_more_equal_seeds_are_pairs() {
        let shifted: Vec<(u64, f64)> = SECOND.iter().zip(100..).map(|(value, seed)| (seed, *value)).collect();
        assert_eq!(contrast(&seeded(&FIRST), &shifted, true).unwrap().test, Test::Welch);
        for (first, second, test) in
            [(10, 6, Test::Welch), (6, 6, Test::Paired { seeds: 6 }), (5, 5, Test::Welch)]
        {
            let found = contrast(&seeded(&FIRST[..first]), &seeded(&SECOND[..second]), true).unwrap();
            assert_eq!(found.test, test);
        }
        assert_eq!(contrast(&[], &shifted, true), None);
    }

    #[test]
    fn equal_runs_do_not_differ_and_one_run_has_no_interval() {
        let found = contrast(&seeded(&[5.0; 4]), &seeded(&[5.0; 4]), true).unwrap();
        assert_eq!((found.difference.value, found.p_value), (0.0, None));
        let found = contrast(&seeded(&[5.0]), &seeded(&[6.0]), true).unwrap();
        assert_eq!((found.difference.interval, found.p_value, found.ratio.unwrap().value), (None, None, 1.2));
        assert_eq!(contrast(&seeded(&[0.0]), &seeded(&[6.0]), true).unwrap().ratio, None);
    }

    #[test]
    fn the_interval_of_a_ratio_ends_where_that_of_the_difference_reaches_zero() {
        let (first, second) = ([9.0, 2.0, 6.0, 5.0, 3.0, 7.0], seeded(&[3.0, 1.0, 4.0, 1.0, 5.0, 2.0]));
        let ratio = contrast(&seeded(&first), &second, true).unwrap().ratio.unwrap().interval.unwrap();
        let ends = |factor: f64| {
            contrast(&seeded(&first.map(|it| it * factor)), &second, true)
                .unwrap()
                .difference
                .interval
                .unwrap()
        };
        assert!(ends(ratio.low).low.abs() < 1e-9 && ends(ratio.high).high.abs() < 1e-9, "{ratio:?}");
    }

    #[test]
    fn neither_few_runs_nor_rare_events_nor_rounding_give_certainty() {
        let of = |a: &[f64], b: &[f64], paired| contrast(&seeded(a), &seeded(b), paired).unwrap();
        for paired in [true, false] {
            assert_eq!(
                of(&[0.0, 0.0, 0.0, 1.0], &[0.0, 0.1, 0.0, 0.0], paired).ratio.unwrap().interval,
                None
            );
            assert_eq!(of(&SECOND, &[0.0; 10], paired).ratio.unwrap().interval, None);
            assert_eq!(of(&[0.0; 10], &[0.0; 10], paired).difference.interval, None);
        }
        // Even the clearest of the 20 ways to choose three runs of six has a p of 0.1.
        assert_eq!(of(&[0.0, 0.1, 0.2], &[9.0, 9.1, 9.2], false).p_value, None);
        // Two of 2^6 signs.
        let varying = [0.1, 0.3, 0.2, 0.5, 0.7, 0.4];
        assert_eq!(of(&varying, &varying.map(|it| it + 0.2), true).p_value, Some(0.03125));
        let fixed = of(&[2.0; 10], &[3.0; 10], true);
        assert_eq!((fixed.difference, fixed.p_value), (Estimate { value: 1.0, interval: None }, None));
    }

    #[test]
    fn an_interval_never_excludes_zero_beside_a_p_that_is_not_significant() {
        // Welch's test gives 0.003. But five of these 35 runs are all 0 with a probability of 25 %.
        let rare: Vec<f64> = (0..30).map(|run| f64::from(u8::from(run % 4 == 0))).collect();
        let found = contrast(&seeded(&[0.0; 5]), &seeded(&rare), false).unwrap();
        assert!(found.p_value > Some(0.1) && found.difference.interval.is_none(), "{found:?}");
    }

    #[test]
    fn many_comparisons_are_corrected() {
        // R: p.adjust(c(0.01, 0.02, 0.03, 0.04, 0.05), "holm").
        let found = holm(&[Some(0.03), None, Some(0.01), Some(0.02), Some(0.05), Some(0.04)]);
        let expected = [Some(0.09), None, Some(0.05), Some(0.08), Some(0.09), Some(0.09)];
        for (found, expected) in found.into_iter().zip(expected) {
            assert!(found.zip(expected).is_none_or(|(found, expected)| (found - expected).abs() < 1e-12));
            assert_eq!(found.is_some(), expected.is_some());
        }
    }
}
