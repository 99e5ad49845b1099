//! The intervals in which a condition holds, as the samples of a metric.
//!
//! Many things happen in one instant: a partition cuts one direction after the other, and a node that resumes finds its timers
//! overdue. A state that lasts no time neither makes an interval nor splits one.

use crate::{Duration, Findings, Stopwatch, Time};

#[derive(Clone, Debug)]
pub(super) struct Stretches {
    metric: &'static str,
    stopwatch: Stopwatch<()>,
    pub(super) total: Duration,
    last: Option<Ended>,
}

/// The interval of the latest sample.
#[derive(Clone, Copy, Debug)]
struct Ended {
    from: Time,
    to: Time,
    total_before: Duration,
}

impl Stretches {
    pub(super) const fn new(metric: &'static str) -> Self {
        Self { metric, stopwatch: Stopwatch::new(metric), total: Duration::ZERO, last: None }
    }

    /// When the open interval began.
    pub(super) fn began(&self) -> Option<Time> {
        self.stopwatch.began(&())
    }

    pub(super) fn mark(&mut self, holds: bool, now: Time, findings: &mut Findings) {
        match (holds, self.began()) {
            (true, None) => {
                self.continue_last(now, findings);
                self.stopwatch.begin((), now, findings);
            }
            (false, Some(from)) if from == now => self.stopwatch.cancel(&(), findings),
            (false, Some(from)) => {
                self.stopwatch.end(&(), now, findings);
                self.last = Some(Ended { from, to: now, total_before: self.total });
                self.total += now.since(from);
            }
            (true, Some(_)) | (false, None) => {}
        }
    }

    /// Opens the last interval again if it has ended in this instant.
    pub(super) fn continue_last(&mut self, now: Time, findings: &mut Findings) {
        let Some(last) = self.last.take_if(|last| last.to == now) else { return };
        if let Some(samples) = findings.samples.get_mut(self.metric) {
            samples.pop();
        }
        self.total = last.total_before;
        self.stopwatch.begin((), last.from, findings);
    }

    /// Censors the open interval when the run is over: nobody knows how long it would have been.
    pub(super) fn cut_off(&mut self, now: Time, findings: &mut Findings) {
        if let Some(since) = self.began() {
            self.total += now.since(since);
            self.stopwatch.give_up(&(), now, findings);
        }
    }
}
