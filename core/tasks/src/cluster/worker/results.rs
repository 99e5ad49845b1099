//! Sends the results of copies to a hub, in messages of a limited size.

use seedbed_contract::NodeId;

use super::Worker;
use crate::cluster::Cx;
use crate::cluster::messages::{JobOutcome, Message};
use crate::hub::CopyId;

/// The maximum number of results in one message.
const RESULTS_MAX: usize = 256;
/// The maximum length of all answers in one message, in bytes, because frames between nodes are limited. A
/// single longer answer gets a message of its own.
const ANSWERS_MAX: usize = 64 << 10;

impl Worker {
    /// Leaves out the long results that may still be on their way to the hub.
    pub(super) fn keep_due(&mut self, results: &mut Vec<(CopyId, JobOutcome)>, cx: &Cx<'_>) {
        results.retain(|(copy, outcome)| {
            self.results_in_flight.begin(self.hub, *copy, outcome.length(), cx.now)
        });
    }

    pub(super) fn tell(&mut self, mut results: Vec<(CopyId, JobOutcome)>, cx: &mut Cx<'_>) {
        self.keep_due(&mut results, cx);
        self.send_results(self.hub, results, cx);
    }

    pub(super) fn send_results(&self, to: NodeId, mut results: Vec<(CopyId, JobOutcome)>, cx: &mut Cx<'_>) {
        while !results.is_empty() {
            let rest = results.split_off(together(&results));
            cx.send_now(to, Message::Results { worker: self.me, results });
            results = rest;
        }
    }
}

/// The number of results that go into the next message.
fn together(results: &[(CopyId, JobOutcome)]) -> usize {
    let mut bytes = 0;
    let fits = |(_, outcome): &&(CopyId, JobOutcome)| {
        bytes += outcome.length();
        bytes <= ANSWERS_MAX
    };
    results.iter().take(RESULTS_MAX).take_while(fits).count().max(1)
}
