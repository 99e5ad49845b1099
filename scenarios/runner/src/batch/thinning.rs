//! Downsamples the samples and series of a run, so that an experiment of any size fits in memory.

use seedbed_contract::Findings;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_reports::samples::{RunValues, gather};
use seedbed_reports::thinning::{Thinned, thin};
use seedbed_reports::{Sample, Series};

use super::Job;
use super::runs::FinishedRun;
use crate::experiment::Experiment;
use crate::experiment::server_figures::shown_series_name;

/// The maximum number of changes in one series. [`Findings::series`] ignores further ones.
const CHANGES_PER_SERIES_MAX: usize = 100_000;

pub(super) fn truncated_series(findings: &Findings) -> Vec<String> {
    let full = findings.series.iter().filter(|(_, changes)| changes.len() == CHANGES_PER_SERIES_MAX);
    full.map(|(name, _)| shown_series_name(name).into()).collect()
}

pub(super) fn truncated_series_warning(name: &str) -> String {
    format!(
        "the chart of `{name}` over time has only the first {CHANGES_PER_SERIES_MAX} changes of a run: shorten the run"
    )
}

pub(super) fn thinned_samples(
    experiment: &Experiment,
    job: Job,
    findings: &Findings,
    rows_max: usize,
) -> (Vec<Sample>, Vec<Thinned>) {
    let names: OrderedSet<&str> =
        findings.samples.keys().chain(findings.unfinished.keys()).copied().collect();
    // A metric that is hidden by an axis of the same name has no column.
    let with_column = names.into_iter().filter(|name| experiment.axes.iter().all(|axis| axis != name));
    let metrics = with_column.map(|name| {
        let [finished, censored] = [&findings.samples, &findings.unfinished]
            .map(|all| all.get(name).into_iter().flatten().copied().filter(|it| it.is_finite()).collect());
        (name, RunValues::new(finished, censored))
    });
    thin(job.point as u32, job.seed, &metrics.collect::<Vec<_>>(), rows_max)
}

impl FinishedRun {
    pub(super) fn sampled_values(&self, metric: &str) -> RunValues {
        let samples = gather(self.samples.iter().filter(|row| row.metric == metric), &self.thinned);
        samples.into_values().flatten().next().map(|(_, values)| values).unwrap_or_default()
    }

    pub(super) fn thin_rows(&mut self, rows_max: usize) {
        if self.samples.len() > rows_max {
            let counts = self.samples.chunk_by(|one, other| one.metric == other.metric);
            let mut rows: OrderedMap<&str, usize> = OrderedMap::new();
            counts.for_each(|of_metric| *rows.entry(&of_metric[0].metric).or_default() += of_metric.len());
            if rows.values().any(|count| *count > rows_max) {
                let metrics: Vec<_> =
                    rows.into_iter().map(|(name, _)| (name, self.sampled_values(name))).collect();
                (self.samples, self.thinned) = thin(self.run.point, self.run.seed, &metrics, rows_max);
            }
        }
        if self.series.len() > rows_max {
            let fewer = self.series.chunk_by(|one, other| one.name == other.name).flat_map(|rows| {
                let changes =
                    downsample_series(rows.iter().map(|row| (row.t_s, row.value)).collect(), rows_max);
                changes.into_iter().map(|(t_s, value)| Series { t_s, value, ..rows[0].clone() })
            });
            self.series = fewer.collect();
        }
    }
}

/// Merges neighbouring changes of a series into their time-weighted mean, until at most `max(rows_max, 2)` are left. The last change
/// stays. Dropping every second change would show only one state of an oscillating value.
pub(super) fn downsample_series(mut changes: Vec<(f64, f64)>, rows_max: usize) -> Vec<(f64, f64)> {
    while changes.len() > rows_max.max(2) {
        let last = changes.len() - 1;
        let joined = (0..last).step_by(2).map(|at| match changes[at..] {
            [(from, first), (middle, second), (to, _), ..] if from < to => {
                (from, first + (second - first) * ((to - middle) / (to - from)).clamp(0.0, 1.0))
            }
            _ => changes[at],
        });
        changes = joined.chain([changes[last]]).collect();
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_keeps_its_mean_over_time_and_its_end() {
        // The number is 1 for a quarter of each second.
        let pulses = (0..64).flat_map(|second| [(f64::from(second), 1.0), (f64::from(second) + 0.25, 0.0)]);
        let all: Vec<_> = pulses.chain([(64.0, 7.0)]).collect();
        assert_eq!(downsample_series(all.clone(), 3), [(0.0, 0.25), (32.0, 0.25), (64.0, 7.0)]);
        assert_eq!(downsample_series(downsample_series(all.clone(), 50), 10), downsample_series(all, 10));
    }
}
