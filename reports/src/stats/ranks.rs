//! Confidence intervals of quantiles, by the ranks between which the true value lies.
//!
//! The number of independent values below the true quantile is binomial. That gives exact
//! intervals from order statistics (David and Nagaraja, "Order Statistics", 2003, section 7.1). Where no value lies
//! far enough out, the interval is open: of 30 values, none is a bound for the 99th percentile.
//!
//! Values of one run depend on each other, so they are worth fewer independent ones. How many follows from how much the
//! share of values below the quantile varies between runs. The interval is the wider one of Woodruff's (Journal of the
//! American Statistical Association 47, 1952) and of the binomial one for that number (Korn and Graubard, Survey
//! Methodology 24, 1998). `benches/coverage_harness.rs` counts how often it holds the true value.

use super::beta::{beta_quantile, incomplete_beta};
use super::{CONFIDENCE, student_quantile};

const TAIL: f64 = (1.0 - CONFIDENCE) / 2.0;

/// The ranks, from 1, between which the `p`-quantile of `n` independent values lies; `None` where the interval is open.
pub(super) fn order_statistics(n: usize, p: f64) -> [Option<usize>; 2] {
    // The probability that at least `rank` values lie below the quantile.
    let reaches = |rank: usize| match rank {
        0 => 1.0,
        rank => incomplete_beta(p, rank as f64, (n - rank + 1) as f64),
    };
    // Both probabilities fall with the rank: the last rank that is surely reached, the first that surely is not.
    let first = |holds: &dyn Fn(usize) -> bool| {
        let (mut low, mut high) = (1, n + 1);
        while low < high {
            let middle = usize::midpoint(low, high);
            if holds(middle) { high = middle } else { low = middle + 1 }
        }
        low
    };
    let low = first(&|rank| 1.0 - reaches(rank) > TAIL) - 1;
    let high = first(&|rank| reaches(rank) <= TAIL);
    [Some(low).filter(|low| *low > 0), Some(high).filter(|high| *high <= n)]
}

/// The shares of values between which the share `p` lies, given the number of values in each run, and the number of them at most
/// at the quantile. At least two runs.
pub(super) fn shares(runs: &[(usize, usize)], p: f64) -> [f64; 2] {
    let count = runs.len() as f64;
    let all: f64 = runs.iter().map(|(values, _)| *values as f64).sum();
    let below: f64 = runs.iter().map(|(_, below)| *below as f64).sum();
    let share = below / all;
    let squares: f64 =
        runs.iter().map(|(values, below)| *below as f64 - share * *values as f64).map(|d| d * d).sum();
    let error = (count / (count - 1.0) * squares).sqrt() / all;
    let t = student_quantile(1.0 - TAIL, count - 1.0);
    // As many independent values would have the same error, and no more than there are.
    let independent = (p * (1.0 - p) / (error * error)).min(all);
    let t_all = student_quantile(1.0 - TAIL, (all - 1.0).max(1.0));
    let worth = independent * (t_all / t) * (t_all / t);
    let low = beta_quantile(TAIL, worth * p, worth * (1.0 - p) + 1.0);
    let high = beta_quantile(1.0 - TAIL, worth * p + 1.0, worth * (1.0 - p));
    [low.min(p - t * error), high.max(p + t * error)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranks_are_those_of_the_published_tables() {
        // David and Nagaraja, section 7.1, and R's `qbinom(c(.025, .975), n, p)`: the least ranks of at least 95 %.
        for (n, p, expected) in [
            (5, 0.5, [None, None]),
            (6, 0.5, [Some(1), Some(6)]),
            (10, 0.5, [Some(2), Some(9)]),
            (30, 0.5, [Some(10), Some(21)]),
            (100, 0.5, [Some(40), Some(61)]),
            (10, 0.95, [Some(8), None]),
            (30, 0.95, [Some(26), None]),
            (100, 0.95, [Some(90), Some(100)]),
            (1, 0.5, [None, None]),
        ] {
            assert_eq!(order_statistics(n, p), expected, "{n} values, {p}");
        }
    }

    #[test]
    fn equal_runs_are_worth_all_their_values_and_one_sided_runs_are_worth_one_each() {
        let alike = shares(&[(100, 50); 20], 0.5);
        assert!(alike[0] > 0.47 && alike[0] < 0.5 && alike[1] < 0.53, "{alike:?}");
        let halves: Vec<(usize, usize)> =
            (0..20).map(|run| (100, if run % 2 == 0 { 100 } else { 0 })).collect();
        let apart = shares(&halves, 0.5);
        assert!(apart[0] < 0.28 && apart[1] > 0.72, "{apart:?}");
    }
}
