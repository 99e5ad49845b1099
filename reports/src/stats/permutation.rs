//! The permutation test (Fisher, "The Design of Experiments", 1935), as a check of tests that assume a distribution.
//!
//! If two systems are equal, each run might as well have come from the other side. That also holds for counts, rare events and
//! metrics with two modes, where a t-test of few runs finds far too many differences.

use super::{SIGNIFICANCE, scrambled};

/// The maximum number of pairs or unpaired runs for which all assignments are tried.
pub(super) const EXACT_MAX: usize = 12;
/// The number of assignments that are drawn for more runs.
pub(super) const DRAWS: u64 = 2_000;
/// The number of runs on each side from which the other tests need no check.
pub(super) const RUNS_ENOUGH: usize = 500;
/// Sums in another order differ by up to this share.
pub(super) const ROUNDING: f64 = 1e-9;

/// `p_value`, unless it is significant and that of the permutation test is not: then the latter.
///
/// `sizes` are the numbers of runs. `gap` says how far the sides are apart, given for each run whether it counts for the second side. The
/// runs of the first side come first, and pairs have the same order on both.
pub(super) fn confirmed(
    p_value: f64,
    sizes: [usize; 2],
    is_paired: bool,
    gap: &dyn Fn(&[bool]) -> f64,
) -> f64 {
    let [first, second] = sizes;
    if p_value >= SIGNIFICANCE || first.min(second) >= RUNS_ENOUGH {
        return p_value;
    }
    let mut sides: Vec<bool> = (0..first + second).map(|run| run >= first).collect();
    let seen = gap(&sides) * (1.0 - ROUNDING);
    let free = if is_paired { first } else { first + second };
    let is_exact = free <= EXACT_MAX;
    // The assignment that was seen always counts.
    let mut tried = u32::from(!is_exact);
    let mut as_far = tried;
    for draw in 0..if is_exact { 1 << free } else { DRAWS } {
        if is_exact && !is_paired && draw.count_ones() as usize != second {
            continue;
        }
        for run in 0..free {
            let random = if is_exact { draw >> run } else { scrambled((draw << 32) | run as u64) };
            if is_exact || is_paired {
                sides[run] = random & 1 == 1;
            } else {
                sides.swap(run, (random % (run as u64 + 1)) as usize);
            }
            if is_paired {
                sides[first + run] = !sides[run];
            }
        }
        tried += 1;
        as_far += u32::from(gap(&sides) >= seen);
    }
    let permuted = f64::from(as_far) / f64::from(tried);
    if permuted < SIGNIFICANCE { p_value } else { permuted }
}

/// The p-value if the sides are as far apart as this number of runs can show. For pairs, that is the sign test.
pub(super) fn least_p_value([first, second]: [usize; 2], is_paired: bool) -> f64 {
    let chance = |run: usize| if is_paired { 0.5 } else { run as f64 / (second + run) as f64 };
    (2.0 * (1..=first).map(chance).product::<f64>()).min(1.0)
}
