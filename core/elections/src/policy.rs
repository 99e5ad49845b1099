//! Custom election timeouts for the protocol `raft`, such as priorities or adaptive timeouts.

use std::ops::Range;

use seedbed_contract::policy::Context;
use seedbed_contract::{Duration, NodeId};

use crate::raft::Parameters;

/// Chooses the election timeouts of one node. Its state is lost when the node stops.
pub trait TimeoutPolicy {
    /// The node restarts its election timer. Returns the range from which it draws the timeout, within 1 µs to 1 day. Both ends may be
    /// equal. Stickiness and leases keep `timeout_min`, whatever this returns.
    fn timeout(&mut self, timer: &ElectionTimer, cx: &mut Context<'_>) -> Range<Duration>;
}

seedbed_contract::policy_kind!(TimeoutPolicy, "timeout");

/// What a node knows when it restarts its election timer.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct ElectionTimer {
    /// The node.
    pub me: NodeId,
    /// The number of voters.
    pub voters: u32,
    /// Its term.
    pub term: u64,
    /// Its campaigns since it last knew a leader, including one that begins now. With pre-vote, its polls.
    pub campaigns: u32,
    /// If a heartbeat restarts the timer: the time since the previous one of the same leader and term.
    pub heartbeat_gap: Option<Duration>,
    /// The parameter `heartbeat`.
    pub heartbeat: Duration,
    /// The parameter `timeout_min`.
    pub timeout_min: Duration,
    /// The parameter `timeout_max`.
    pub timeout_max: Duration,
}

impl ElectionTimer {
    /// The first timer of a node with the default parameters.
    #[must_use]
    pub fn new(me: NodeId, voters: u32) -> Self {
        let Parameters { heartbeat, timeout_min, timeout_max, .. } = Parameters::default();
        Self { me, voters, term: 0, campaigns: 0, heartbeat_gap: None, heartbeat, timeout_min, timeout_max }
    }
}
