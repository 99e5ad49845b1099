//! The open durations of each `seedbed.Stopwatch` in one run.

use std::collections::BTreeMap;

use seedbed_contract::{Findings, NodeId, Stopwatch, Time};
use seedbed_library::opaque::Timing;
use seedbed_runner::registry::guests::warn;

#[derive(Clone, Default)]
pub(crate) struct Stopwatches(BTreeMap<&'static str, SharedStopwatch>);

impl Stopwatches {
    pub(crate) fn of(&mut self, metric: &'static str) -> &mut SharedStopwatch {
        let new = || SharedStopwatch { metric, stopwatch: Stopwatch::new(metric), begun_by: BTreeMap::new() };
        self.0.entry(metric).or_insert_with(new)
    }
}

/// A stopwatch that all nodes and the probe use.
#[derive(Clone)]
pub(crate) struct SharedStopwatch {
    metric: &'static str,
    stopwatch: Stopwatch<u64>,
    /// The node that has begun each open duration.
    begun_by: BTreeMap<u64, NodeId>,
}

impl SharedStopwatch {
    /// `node` is `None` for the probe.
    pub(crate) fn take(
        &mut self,
        timing: Timing,
        key: u64,
        node: Option<NodeId>,
        now: Time,
        findings: &mut Findings,
    ) {
        match timing {
            Timing::Begin => return self.begin(key, node, now, findings),
            Timing::End => _ = self.stopwatch.end(&key, now, findings),
            Timing::GiveUp => self.stopwatch.give_up(&key, now, findings),
            _ => self.stopwatch.cancel(&key, findings),
        }
        self.begun_by.remove(&key);
    }

    fn begin(&mut self, key: u64, node: Option<NodeId>, now: Time, findings: &mut Findings) {
        if node.is_some_and(|node| *self.begun_by.entry(key).or_insert(node) != node) {
            warn(format!(
                "two nodes have begun `{}` with the same key, so it has no value: put `cx.me` into the key, or \
                 begin it in the probe",
                self.metric
            ));
            findings.withhold(self.metric);
        }
        self.stopwatch.begin(key, now, findings);
    }
}
