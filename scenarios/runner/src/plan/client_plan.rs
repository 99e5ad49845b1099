//! One `[[workload]]` of a plan: when its clients send commands, to whom, and how they retry.

use std::sync::Arc;

use seedbed_contract::Duration;
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::Selector;

/// The workload, ready.
#[derive(Clone, Debug)]
pub struct ClientPlan {
    pub arrivals: ArrivalPlan,
    pub to: Selector,
    pub access: Option<Distribution>,
    pub loss: u64,
    pub timeout: Duration,
    pub start: Duration,
    pub stop: Duration,
    pub count: u64,
    pub persistence: Persistence,
}

#[derive(Clone, Debug)]
pub enum ArrivalPlan {
    Open(Distribution),
    Trace(Arc<[Duration]>),
    Closed(u32, Distribution),
}

/// The keys of `[workload]` with the same names.
#[derive(Clone, Copy, Debug)]
pub struct Persistence {
    pub(crate) attempts: u32,
    pub(crate) patience: Duration,
    pub(crate) backoff: Duration,
    pub(crate) quorum: u32,
}

impl Persistence {
    /// Whether a client needs memory for it. Any other one sends its command once, and takes the first reply.
    pub(crate) const fn needs_memory(self) -> bool {
        self.attempts > 1 || self.quorum > 1
    }
}
