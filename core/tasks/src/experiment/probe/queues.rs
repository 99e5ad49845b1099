//! Measures how many tasks wait. A task counts for the time that its `wait_s` covers, so Little's law ties the two together.

use seedbed_contract::{Findings, Metric, Time};

use super::series::Series;

const MEAN: &str = "queue_length";
const OVER_TIME: &str = "queue_length_now";
const LONGEST_LINE: &str = "longest_line";

pub(super) const METRICS: [Metric; 3] = [
    Metric::number(
        MEAN,
        "",
        "the mean over time of the tasks that wait, at the hub or in the line of a worker",
    ),
    Metric::series(OVER_TIME, "", "the tasks that wait, at the hub or in the line of a worker"),
    Metric::number(LONGEST_LINE, "", "the most tasks that have waited for one worker at a time"),
];

#[derive(Clone, Debug, Default)]
pub(super) struct Queues {
    /// Only the start of a copy tells which of its ways counted as waiting. So these are in no order until the end.
    beginnings: Vec<Time>,
    ends: Vec<Time>,
    longest_line: usize,
}

impl Queues {
    /// A task has waited for this time.
    pub(super) fn add_wait(&mut self, from: Time, to: Time) {
        if from < to {
            self.beginnings.push(from);
            self.ends.push(to);
        }
    }

    pub(super) fn note_line(&mut self, length: usize) {
        self.longest_line = self.longest_line.max(length);
    }

    pub(super) fn finish(&mut self, measured_from: Time, now: Time, findings: &mut Findings) {
        findings.number(LONGEST_LINE, self.longest_line as f64);
        let measured = |(from, to): (&Time, &Time)| to.since(measured_from.max(*from)).as_secs_f64();
        let task_seconds =
            self.beginnings.iter().zip(&self.ends).map(measured).fold(0.0, |sum, seconds| sum + seconds);
        if now > measured_from {
            findings.number(MEAN, task_seconds / now.since(measured_from).as_secs_f64());
        }

        self.beginnings.sort_unstable();
        self.ends.sort_unstable();
        let mut series = Series::new(OVER_TIME);
        series.set(Time::ZERO, 0.0, findings);
        let (mut begun, mut ended) = (0, 0);
        // The tasks that still wait are cut off at the end of the run, which is no change.
        while let Some(at) = self
            .beginnings
            .get(begun)
            .into_iter()
            .chain(self.ends.get(ended))
            .copied()
            .min()
            .filter(|at| *at < now)
        {
            begun += self.beginnings[begun..].iter().take_while(|time| **time == at).count();
            ended += self.ends[ended..].iter().take_while(|time| **time == at).count();
            series.set(at, (begun - ended) as f64, findings);
        }
    }
}
