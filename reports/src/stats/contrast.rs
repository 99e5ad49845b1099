//! How far two samples of runs are apart, and whether chance explains it.
//!
//! Runs with the same seed share the seed's faults, latencies and arrivals (common random numbers), so their differences
//! vary less than the runs themselves: such runs are compared in pairs.

use super::student::two_sided;
use super::{CONFIDENCE, Interval, mean, standard_deviation, student_quantile};
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::OrderedMap;

/// A figure and its 95 % interval, if there is one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Estimate {
    /// The figure.
    pub value: f64,
    /// Its interval; `None` if a sample has one run only.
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
    /// The probability of a difference at least as large if the means are equal; `None` if a sample has one run only, or if
    /// nothing varies.
    pub p_value: Option<f64>,
    /// How both follow from the runs.
    pub test: Test,
}

/// Compares two samples, one value for each run; `None` if one is empty. `paired` says that runs with the same seed had
/// the same random draws; then seeds that both samples have are compared in pairs, if that leaves out less than half.
pub fn contrast(a: &[(u64, f64)], b: &[(u64, f64)], paired: bool) -> Option<Contrast> {
    let others: OrderedMap<u64, f64> = b.iter().copied().collect();
    let pairs: Vec<[f64; 2]> =
        a.iter().filter_map(|(seed, value)| Some([*value, *others.get(seed)?])).collect();
    if paired && pairs.len() > 1 && 2 * pairs.len() >= a.len().min(b.len()) {
        return of_pairs(&pairs);
    }
    let values = |sample: &[(u64, f64)]| sample.iter().map(|(_, value)| *value).collect::<Vec<f64>>();
    of_independent(&values(a), &values(b))
}

fn of_pairs(pairs: &[[f64; 2]]) -> Option<Contrast> {
    let count = pairs.len() as f64;
    let column = |side: usize| pairs.iter().map(|pair| pair[side]).collect::<Vec<f64>>();
    let (first, second) = (mean(&column(0))?, mean(&column(1))?);
    let error = |factor: f64| {
        let differences: Vec<f64> = pairs.iter().map(|[a, b]| b - factor * a).collect();
        Some((standard_deviation(&differences)? / count.sqrt(), count - 1.0))
    };
    Some(compared(first, second, &error, Test::Paired { seeds: pairs.len() }))
}

fn of_independent(a: &[f64], b: &[f64]) -> Option<Contrast> {
    let (first, second) = (mean(a)?, mean(b)?);
    let squared = |values: &[f64]| {
        let deviation = standard_deviation(values)?;
        Some(deviation * deviation / values.len() as f64)
    };
    let error = |factor: f64| {
        let (x, y) = (squared(a)? * factor * factor, squared(b)?);
        // The degrees of freedom of Welch and Satterthwaite.
        let parts = x * x / (a.len() - 1) as f64 + y * y / (b.len() - 1) as f64;
        let freedom = if parts > 0.0 { (x + y) * (x + y) / parts } else { (a.len() + b.len() - 2) as f64 };
        Some(((x + y).sqrt(), freedom))
    };
    Some(compared(first, second, &error, Test::Welch))
}

/// `error` gives the standard error of the second mean less `factor` times the first, and its degrees of freedom.
fn compared(first: f64, second: f64, error: &dyn Fn(f64) -> Option<(f64, f64)>, test: Test) -> Contrast {
    let estimate = |value: f64, factor: f64, scale: f64| Estimate {
        value,
        interval: error(factor).map(|(error, freedom)| {
            let reach = student_quantile(0.5 + CONFIDENCE / 2.0, freedom) * error / scale;
            Interval { low: value - reach, high: value + reach }
        }),
    };
    let difference = second - first;
    // Where nothing varies, a test has nothing to say.
    let error_of_difference = error(1.0).filter(|(error, _)| *error > 0.0);
    let p_value = error_of_difference.map(|(error, freedom)| two_sided(difference / error, freedom));
    let ratio = second / first;
    Contrast {
        difference: estimate(difference, 1.0, 1.0),
        ratio: (first > 0.0).then(|| estimate(ratio, ratio, first)),
        p_value,
        test,
    }
}

/// Corrects p-values for their number: Holm, Scandinavian Journal of Statistics 6 (1979). The probability that one of
/// them is below 0.05 by chance is then at most 0.05.
pub fn holm(p_values: &[Option<f64>]) -> Vec<Option<f64>> {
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
    fn only_common_seeds_are_pairs() {
        let shifted: Vec<(u64, f64)> = SECOND.iter().zip(100..).map(|(value, seed)| (seed, *value)).collect();
        assert_eq!(contrast(&seeded(&FIRST), &shifted, true).unwrap().test, Test::Welch);
        let found = contrast(&seeded(&FIRST), &seeded(&SECOND[..6]), true).unwrap();
        assert_eq!(found.test, Test::Paired { seeds: 6 });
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
