//! The statistics of runs that were paired by their seeds.

use crate::stats::{CONFIDENCE, Contrast, Interval, ROUNDING, contrast, mean, student_quantile};

/// The values of two runs with the same seed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair {
    pub(super) seed: u64,
    pub(super) candidate: f64,
    pub(super) baseline: f64,
}

/// What one or more pairs come to.
#[derive(Clone, Copy, Debug)]
pub(super) struct Compared {
    pub(super) candidate_mean: f64,
    pub(super) baseline_mean: f64,
    pub(super) contrast: Contrast,
}

impl Compared {
    /// `None` without a pair.
    pub(super) fn of(pairs: &[Pair]) -> Option<Self> {
        let candidate_mean = mean_of(pairs, &|pair| pair.candidate)?;
        let baseline_mean = mean_of(pairs, &|pair| pair.baseline)?;
        let candidates: Vec<(u64, f64)> = pairs.iter().map(|pair| (pair.seed, pair.candidate)).collect();
        let baselines: Vec<(u64, f64)> = pairs.iter().map(|pair| (pair.seed, pair.baseline)).collect();
        let mut contrast = contrast(&baselines, &candidates, true)?;
        // 0.3 - 0.1 is not 0.5 - 0.3 in floats, and a t-test would take that for a very precise measurement.
        let noise = ROUNDING * candidate_mean.abs().max(baseline_mean.abs());
        if contrast.difference.interval.is_some_and(|ends| ends.high - ends.low <= noise) {
            let value = contrast.difference.value;
            contrast.difference.interval = Some(Interval { low: value, high: value });
            contrast.p_value = None;
        }
        if let Some(ratio) = &mut contrast.ratio {
            ratio.interval = fieller(pairs, ratio.value, baseline_mean);
        }
        Some(Self { candidate_mean, baseline_mean, contrast })
    }
}

/// Fieller's interval: all factors for which a t-test cannot tell the candidate from that multiple of the baseline. So it
/// includes 1 just if the interval of the difference includes 0. `None` if it is unbounded, because the baseline may be 0.
///
/// The symmetric interval of [`contrast`] is far too narrow for a baseline with rare events, such as wrong answers.
fn fieller(pairs: &[Pair], ratio: f64, baseline_mean: f64) -> Option<Interval> {
    if pairs.len() < 2 {
        return None;
    }
    let freedom = (pairs.len() - 1) as f64;
    let quantile = student_quantile(0.5 + CONFIDENCE / 2.0, freedom);
    let scale = quantile * quantile / freedom;
    let deviation = |pair: &Pair| pair.baseline - baseline_mean;
    let residual = |pair: &Pair| pair.candidate - ratio * pair.baseline;
    // The ends are at `ratio + x`, where `square * x * x + 2 * linear * x = constant`.
    let square =
        baseline_mean * baseline_mean - scale * mean_of(pairs, &|pair| deviation(pair) * deviation(pair))?;
    let linear = scale * mean_of(pairs, &|pair| deviation(pair) * residual(pair))?;
    let constant = scale * mean_of(pairs, &|pair| residual(pair) * residual(pair))?;
    if square <= 0.0 {
        return None;
    }
    let root = (linear * linear + square * constant).sqrt();
    Some(Interval { low: ratio - (root + linear) / square, high: ratio + (root - linear) / square })
}

fn mean_of(pairs: &[Pair], value: &dyn Fn(&Pair) -> f64) -> Option<f64> {
    mean(&pairs.iter().map(value).collect::<Vec<f64>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compare(candidates: &[f64], baselines: &[f64]) -> Contrast {
        let pair = |at: usize| Pair { seed: at as u64, candidate: candidates[at], baseline: baselines[at] };
        Compared::of(&(0..candidates.len()).map(pair).collect::<Vec<_>>()).unwrap().contrast
    }

    #[test]
    fn the_interval_of_a_ratio_ends_where_the_test_begins_to_reject() {
        let candidates = [3.0, 1.0, 4.0, 1.0, 5.0];
        let baselines = [9.0, 2.0, 6.0, 5.0, 3.0];
        let interval = compare(&candidates, &baselines).ratio.unwrap().interval.unwrap();
        assert!(interval.low < interval.high);
        for factor in [interval.low, interval.high] {
            let p_value = compare(&candidates, &baselines.map(|value| value * factor)).p_value.unwrap();
            assert!((p_value - 0.05).abs() < 1e-6, "{p_value}");
        }
    }

    #[test]
    fn neither_one_rare_event_nor_rounding_gives_certainty() {
        assert_eq!(compare(&[0.0; 4], &[0.0, 0.0, 0.0, 1.0]).ratio.unwrap().interval, None);
        assert_eq!(compare(&[0.3, 0.5], &[0.1, 0.3]).p_value, None);
    }
}
