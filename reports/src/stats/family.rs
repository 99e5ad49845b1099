//! The permutation test for a whole family of comparisons (Westfall and Young, "Resampling-Based Multiple Testing", 1993).
//!
//! Holm's correction is only as good as the t-tests that it corrects, and with few runs of a metric with two modes, these are far too
//! bold. A permutation test of each row does not help: among ten rows, one often passes it by chance. So this test permutes the runs
//! of all rows together, and asks how often *any* row then shows a difference as clear as the one that was seen.

use seedbed_sort::ColdSort;

use super::contrast::Sides;
use super::permutation::{DRAWS, EXACT_MAX, ROUNDING, RUNS_ENOUGH};
use super::scrambled;

/// For each comparison, the p-value of the step-down test of the largest t statistic. `None` if there are enough runs that the t-tests
/// need no check.
pub(super) fn p_values(family: &[&Sides]) -> Option<Vec<f64>> {
    if family.iter().all(|sides| sides.sizes().iter().all(|size| *size >= RUNS_ENOUGH)) {
        return None;
    }
    let runs = family.iter().map(|sides| permuted_runs(sides)).max()?;
    let is_exact = runs <= EXACT_MAX && family.iter().all(|sides| sides.is_paired);
    let mut values = Vec::new();
    let seen: Vec<f64> = family.iter().map(|sides| t_statistic(sides, None, &mut values)).collect();
    let mut ascending: Vec<usize> = (0..family.len()).collect();
    ascending.cold_sort_by(|one, other| seen[*one].total_cmp(&seen[*other]));

    // The assignment that was seen always counts.
    let mut tried = u32::from(!is_exact);
    let mut as_clear = vec![tried; family.len()];
    for draw in 0..if is_exact { 1 << runs } else { DRAWS } {
        // All rows get the same bits for their n-th run. That keeps what they share, such as a baseline.
        let bits_of = |run: u64| if is_exact { draw >> run } else { scrambled((draw << 32) | run) };
        let bits: Vec<u64> = (0..runs as u64).map(bits_of).collect();
        // A row competes only with those that are less clear, as in Holm's method.
        let mut largest = 0.0_f64;
        for &row in &ascending {
            largest = largest.max(t_statistic(family[row], Some(&bits), &mut values));
            as_clear[row] += u32::from(largest >= seen[row] * (1.0 - ROUNDING));
        }
        tried += 1;
    }
    let mut p_values = vec![0.0; family.len()];
    let mut least = 0.0_f64;
    for &row in ascending.iter().rev() {
        least = least.max(f64::from(as_clear[row]) / f64::from(tried));
        p_values[row] = least;
    }
    Some(p_values)
}

/// The number of pairs, or of runs on both sides.
fn permuted_runs(sides: &Sides) -> usize {
    if sides.is_paired { sides.first.len() } else { sides.first.len() + sides.second.len() }
}

/// The size of the t statistic, after `bits` have swapped the pairs or shuffled the runs. It is infinite for a constant difference.
/// `values` is only scratch space.
fn t_statistic(sides: &Sides, bits: Option<&[u64]>, values: &mut Vec<f64>) -> f64 {
    values.clear();
    let (difference, variance) = if sides.is_paired {
        let sign = |run: usize| if bits.is_some_and(|bits| bits[run] & 1 == 1) { -1.0 } else { 1.0 };
        values.extend(sides.pairs().enumerate().map(|(run, (first, second))| sign(run) * (second - first)));
        mean_and_its_variance(values)
    } else {
        values.extend(sides.first.iter().chain(&sides.second));
        for (run, bits) in bits.into_iter().flatten().take(values.len()).enumerate() {
            values.swap(run, (bits % (run as u64 + 1)) as usize);
        }
        let (first, second) = values.split_at(sides.first.len());
        let [first, second] = [first, second].map(mean_and_its_variance);
        (second.0 - first.0, first.1 + second.1)
    };
    match variance.sqrt() {
        _ if difference.abs() <= sides.noise => 0.0,
        error if error <= sides.noise => f64::INFINITY,
        error => difference.abs() / error,
    }
}

fn mean_and_its_variance(values: &[f64]) -> (f64, f64) {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    (mean, values.iter().map(|value| (value - mean) * (value - mean)).sum::<f64>() / (count * (count - 1.0)))
}
