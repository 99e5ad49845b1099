//! A metric over time that reaches the end of its run, however often it changes.

use seedbed_contract::{Findings, Time};

/// [`Findings::series`] keeps no more changes than this.
const CHANGES_MAX: usize = 100_000;

/// Keeps the last change in each interval of time, and the mean over time of those before it. The intervals grow when there are too many changes.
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
            self.interval_ns = (4 * now.0).div_ceil(CHANGES_MAX as u64).next_power_of_two();
            for (at, value) in std::mem::take(changes) {
                self.push(changes, at, value);
            }
        }
        self.push(changes, now, value);
    }

    fn push(&self, changes: &mut Vec<(Time, f64)>, at: Time, value: f64) {
        changes.pop_if(|(last, _)| *last == at);
        if let [.., (from, mean), (last, last_value)] = &mut changes[..]
            && from.0 / self.interval_ns == at.0 / self.interval_ns
        {
            *mean += (*last_value - *mean) * (at.0 - last.0) as f64 / (at.0 - from.0) as f64;
            changes.pop();
        }
        changes.push((at, value));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_series_keeps_its_mean_and_its_end() {
        let (mut series, mut findings) = (Series::new("level"), Findings::default());
        for step in 0..=300_000 {
            series.set(Time(step), f64::from(step % 4 == 0), &mut findings);
        }
        let changes = &findings.series["level"];
        let area: f64 = changes.windows(2).map(|pair| pair[0].1 * (pair[1].0.0 - pair[0].0.0) as f64).sum();
        assert!(changes.len() <= CHANGES_MAX && (area - 75_000.0).abs() < 1e-3, "{area}");
        assert_eq!(changes.last(), Some(&(Time(300_000), 1.0)));
    }
}
