//! Confirms that a worker has restarted, before the hub takes its native programs for ended.
//!
//! A request to register tells the life of its worker only by a random number. If that of a dead life arrives late, it looks like
//! a restart. But a dead life does not repeat its request, and the living one goes on with its heartbeats.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Time};
use serde::Serialize;

use crate::trust::Identity;

/// For each worker, the latest life that has asked to register since its last heartbeat.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Restarts(OrderedMap<Identity, Request>);

#[derive(Clone, Copy, Debug, Serialize)]
struct Request {
    begun: u64,
    first_heard: Time,
}

impl Restarts {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Notes a request. Returns whether this life has been asking for so long that another one would have sent a heartbeat.
    pub(super) fn confirm(&mut self, who: Identity, begun: u64, now: Time, heartbeat: Duration) -> bool {
        let request = Request { begun, first_heard: now };
        let known = self.0.entry(who).or_insert(request);
        if known.begun != begun {
            *known = request;
        }
        now.since(known.first_heard) >= heartbeat + Duration::from_nanos(heartbeat.as_nanos() / 2)
    }

    /// The life of the worker is not in doubt.
    pub(super) fn forget(&mut self, who: Identity) {
        self.0.remove(&who);
    }
}
