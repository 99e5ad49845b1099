//! The policy of Raft's election timeouts. `seedbed/policy/_timeout.py` has the base class.

use std::ops::Range;

use pyo3::prelude::*;
use seedbed_contract::policy::Context;
use seedbed_contract::{Duration, NodeId};
use seedbed_core_elections::policy::{self as elections, TimeoutPolicy};

use super::object::{Answer, PythonPolicy, method};
use super::record::record;
use crate::dice::duration;

impl TimeoutPolicy for PythonPolicy {
    fn timeout(&mut self, timer: &elections::ElectionTimer, cx: &mut Context<'_>) -> Range<Duration> {
        self.call(method!("timeout"), cx, &[timer])
    }
}

impl Answer for Range<Duration> {
    const EXPECTED: &'static str = "a duration, or a tuple of the shortest and the longest one";

    fn read(value: &Bound<'_, PyAny>) -> Option<Self> {
        let (low, high) = value.extract().unwrap_or_else(|_: PyErr| (value.clone(), value.clone()));
        Some(duration(&low).ok()?..duration(&high).ok()?)
    }
}

record! {
    /// What a node knows when it restarts its election timer.
    ElectionTimer(elections::ElectionTimer) = elections::ElectionTimer::new(NodeId(0), 3);
    fields:
        /// The node.
        me,
        /// The number of voters.
        voters,
        /// Its term.
        term,
        /// Its campaigns since it last knew a leader, including one that begins now. With pre-vote, its polls.
        campaigns;
    times:
        /// If a heartbeat restarts the timer: the seconds since the previous one of the same leader and term.
        heartbeat_gap / heartbeat_gap_ns,
        /// The parameter `heartbeat`, in seconds.
        heartbeat / heartbeat_ns,
        /// The parameter `timeout_min`, in seconds.
        timeout_min / timeout_min_ns,
        /// The parameter `timeout_max`, in seconds.
        timeout_max / timeout_max_ns;
}
