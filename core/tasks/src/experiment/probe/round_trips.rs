//! Measures the time for which cores are idle because a waiting task comes only in reply to the last result.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};

use crate::hub::CopyId;

/// A greater share of the capacity gives a warning.
const LOSS_MAX: f64 = 0.1;
const WARNING: &str = "round trips to the hub cost more than a tenth of the workers' capacity, because a task that waits at the hub comes \
    only after the last result. Queueing models omit that: set `params.binding = \"push\"`, or lower `network.latency`";

#[derive(Clone, Debug, Default)]
pub(super) struct RoundTrips {
    /// By node.
    workers: Vec<Exchange>,
    /// The copies on their way that reply to a result.
    replies: OrderedMap<CopyId, Reply>,
    lost_core_seconds: f64,
}

/// The latest result of a worker.
#[derive(Clone, Copy, Debug, Default)]
struct Exchange {
    received: Time,
    confirmed: Option<Time>,
    /// When the worker has last ended a copy.
    ended: Option<Time>,
}

#[derive(Clone, Copy, Debug)]
struct Reply {
    cores: u32,
    sent: Time,
    time_at_hub: Duration,
}

impl RoundTrips {
    fn of(&mut self, worker: NodeId) -> &mut Exchange {
        let index = worker.0 as usize;
        self.workers.resize(self.workers.len().max(index + 1), Exchange::default());
        &mut self.workers[index]
    }

    pub(super) fn result_received(&mut self, worker: NodeId, now: Time) {
        self.of(worker).received = now;
    }

    pub(super) fn result_confirmed(&mut self, worker: NodeId, now: Time) {
        self.of(worker).confirmed = Some(now);
    }

    /// The hub sends a copy of a task that could run since `ready`.
    pub(super) fn sent(&mut self, worker: NodeId, copy: CopyId, cores: u32, ready: Time, now: Time) {
        let Exchange { received, confirmed, .. } = *self.of(worker);
        if confirmed == Some(now) && ready < received {
            self.replies.insert(copy, Reply { cores, sent: now, time_at_hub: now.since(received) });
        }
    }

    pub(super) fn ended(&mut self, worker: NodeId, now: Time) {
        self.of(worker).ended = Some(now);
    }

    /// The copy is late because of a loss, and not because of the latency.
    pub(super) fn forget(&mut self, copy: CopyId) {
        self.replies.remove(&copy);
    }

    /// The result is taken to have been as long on its way as the copy.
    pub(super) fn began(&mut self, worker: NodeId, copy: CopyId, now: Time) {
        // A copy that begins as another one ends has waited for room, so no core was idle.
        if let Some(Reply { cores, sent, time_at_hub }) = self.replies.remove(&copy)
            && self.of(worker).ended != Some(now)
        {
            self.lost_core_seconds += f64::from(cores) * (now.since(sent) * 2 + time_at_hub).as_secs_f64();
        }
    }

    pub(super) fn warning(&self, busy_core_seconds: f64) -> Option<&'static str> {
        (self.lost_core_seconds > LOSS_MAX * (self.lost_core_seconds + busy_core_seconds)).then_some(WARNING)
    }
}
