//! A metric over time that reaches the end of its run, however often it changes.

use seedbed_contract::{Findings, Time};

/// [`Findings::series`] keeps no more changes than this.
const CHANGES_MAX: usize = 100_000;

/// Keeps the last change in each interval of time. The intervals grow when there are too many changes.
#[derive(Clone, Debug)]
pub(super) struct Series {
    metric: &'static str,
    interval_ns: u64,
}

impl Series {
    pub(super) const fn new(metric: &'static str) -> Self {
        Self { metric, interval_ns: 1 }
    }

    pub(super) fn set(&mut self, now: Time, value: f64, findings: &mut Findings) {
        let Some(changes) = findings.series.get_mut(self.metric) else {
            return findings.series(self.metric, now, value);
        };
        if changes.len() >= CHANGES_MAX {
            self.interval_ns = (2 * now.0).div_ceil(CHANGES_MAX as u64).next_power_of_two();
            for (at, value) in std::mem::take(changes) {
                self.push(changes, at, value);
            }
        }
        self.push(changes, now, value);
    }

    fn push(&self, changes: &mut Vec<(Time, f64)>, at: Time, value: f64) {
        changes.pop_if(|(last, _)| last.0 / self.interval_ns == at.0 / self.interval_ns);
        changes.push((at, value));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_series_is_thinned_evenly_and_not_cut_off() {
        let (mut series, mut findings) = (Series::new("level"), Findings::default());
        for step in 0..300_000 {
            series.set(Time(step), step as f64, &mut findings);
        }
        let expected: Vec<_> = (3..300_000).step_by(4).map(|step| (Time(step), step as f64)).collect();
        assert!(findings.series["level"] == expected);
    }
}
