//! Confirms that a worker has restarted, before the hub takes its native programs for ended.
//!
//! A request to register tells the life of its worker only by a random number. If that of a dead life arrives late, it looks like
//! a restart. But the living one goes on with its heartbeats, so the hub waits until one of them is overdue. That is wrong only if
//! the network delivers the dead life's requests for that long, and none of the later heartbeats.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Time};
use serde::Serialize;

use crate::trust::Identity;

/// What the hub has heard of each worker's lives since its last heartbeat.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Restarts {
    /// The latest life that waits for its confirmation.
    asking: OrderedMap<Identity, Request>,
    /// The latest life whose registration is in the log, and perhaps not applied yet.
    admitted: OrderedMap<Identity, u64>,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct Request {
    begun: u64,
    first_heard: Time,
}

impl Restarts {
    pub(super) fn is_empty(&self) -> bool {
        self.asking.is_empty() && self.admitted.is_empty()
    }

    /// Notes a request. Returns whether this life has been asking for so long that another one would have sent a heartbeat.
    pub(super) fn confirm(&mut self, who: Identity, begun: u64, now: Time, heartbeat: Duration) -> bool {
        let request = Request { begun, first_heard: now };
        let known = self.asking.entry(who).or_insert(request);
        if known.begun != begun {
            *known = request;
        }
        now.since(known.first_heard) >= heartbeat + Duration::from_nanos(heartbeat.as_nanos() / 2)
    }

    pub(super) fn admit(&mut self, who: Identity, begun: u64) {
        self.admitted.insert(who, begun);
    }

    pub(super) fn has_admitted_other(&self, who: Identity, begun: u64) -> bool {
        self.admitted.get(&who).is_some_and(|admitted| *admitted != begun)
    }

    /// The life of the worker is not in doubt.
    pub(super) fn forget(&mut self, who: Identity) {
        self.asking.remove(&who);
        self.admitted.remove(&who);
    }
}
