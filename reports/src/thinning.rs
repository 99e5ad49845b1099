//! Which values a run keeps if it has too many for `samples.csv`.
//!
//! The finished and the censored values of a metric are sorted apart. Of each kind, the smallest and the largest one stay. Those
//! between them form blocks of `step` neighbours, and one that is drawn at random stands for its block. So a rank is off by less than
//! a step, whatever the order in time, and the errors of many runs cancel out.
//!
//! Values that are thinned twice are the same as if they had been thinned once. A merged folder therefore equals that of one command.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::rows::{Row, Sample, row};
use crate::samples::{RunValues, Values};
use crate::stats::scrambled;

/// The smallest and the largest value.
const EXTREMES: usize = 2;

/// All finished or all censored values of a metric in a run, of which `samples.csv` has only some (`thinned.csv`).
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[allow(missing_docs)]
pub struct Thinned {
    pub point: u32,
    pub seed: u64,
    pub metric: String,
    pub(crate) censored: bool,
    values: u32,
    step: u32,
    pub(crate) mean: f64,
    pub(crate) sd: f64,
}
row!(Thinned, "thinned.csv", "point", "seed", "metric", "censored", "values", "step", "mean", "sd");

impl Thinned {
    /// For how many values each of these rows stands. `None` if it does not describe them, because a table was edited.
    pub(crate) fn weights(&self, rows: usize) -> Option<Vec<u32>> {
        let count = self.values as usize;
        let step = self.step as usize;
        let fits = step > 0 && count > EXTREMES && rows == kept(count, step) && self.mean.is_finite();
        fits.then(|| blocks(count, step).map(|block| block.len() as u32).collect())
    }
}

/// The rows of a run with at most `most` values of each metric, but at least the extremes and one between them.
#[must_use]
pub fn thin(
    point: u32,
    seed: u64,
    metrics: &[(&str, RunValues)],
    most: usize,
) -> (Vec<Sample>, Vec<Thinned>) {
    let (mut samples, mut thinned) = (Vec::new(), Vec::new());
    for censored in [false, true] {
        for (metric, run) in metrics {
            let values = if censored { &run.censored } else { &run.finished };
            let count = values.count();
            let step = step(run, most);
            let sample = |value| Sample { point, seed, metric: (*metric).into(), value, censored };
            if kept(count, step) == count {
                samples.extend(values.kept.iter().copied().map(sample));
                continue;
            }
            let mean = values.mean().unwrap_or_default();
            samples.extend(drawn(values, step, scrambled(seed) ^ mean.to_bits()).into_iter().map(sample));
            thinned.push(Thinned {
                point,
                seed,
                metric: (*metric).into(),
                censored,
                values: count as u32,
                step: step as u32,
                mean,
                sd: values.standard_deviation(),
            });
        }
    }
    (samples, thinned)
}

/// A power of two, so that each block consists of blocks of any smaller step.
fn step(run: &RunValues, most: usize) -> usize {
    let [finished, censored] = [run.finished.count(), run.censored.count()];
    let most = most.min(run.finished.kept.len() + run.censored.kept.len());
    let mut step = 1;
    while kept(finished, step) + kept(censored, step) > most && step + EXTREMES < finished.max(censored) {
        step *= 2;
    }
    step
}

fn kept(count: usize, step: usize) -> usize {
    count.min(EXTREMES) + count.saturating_sub(EXTREMES).div_ceil(step)
}

/// The ranks, from 0, for which each kept value stands.
fn blocks(count: usize, step: usize) -> impl Iterator<Item = Range<usize>> {
    let last = count - 1;
    let between = (1..last).step_by(step).map(move |start| start..last.min(start + step));
    std::iter::once(0..1).chain(between).chain(std::iter::once(last..count))
}

/// One value of each block, ascending.
fn drawn(values: &Values, step: usize, salt: u64) -> Vec<f64> {
    let mut ascending: Vec<f64> = values.repeated().collect();
    ascending.sort_by(f64::total_cmp);
    let draw = |mut block: Range<usize>| {
        // Drawing half by half ends at a value that each smaller step keeps, too.
        while block.len() > 1 {
            let middle = block.start + block.len().next_power_of_two() / 2;
            let place = scrambled(salt ^ middle as u64) % block.len() as u64;
            if block.start + (place as usize) < middle { block.end = middle } else { block.start = middle }
        }
        ascending[block.start]
    };
    blocks(ascending.len(), step).map(draw).collect()
}
