//! The parameters of the bully algorithm.

use std::sync::Arc;

use seedbed_contract::settings;
use seedbed_contract::{Duration, NodeId};

use super::Detection;
use crate::{LONGEST, SHORTEST, check_longer, check_timing};

settings! {
    /// Parameters of a bully election.
    pub struct Parameters {
        /// Time between two heartbeats of a leader, or between two pings of a follower.
        pub heartbeat: Duration = Duration::from_millis(50), in SHORTEST..=LONGEST;
        /// Lower end of the timeout after which a follower of a silent leader starts an election.
        pub timeout_min: Duration = Duration::from_millis(150), in SHORTEST..=LONGEST;
        /// Upper end of that timeout. Each wait is drawn from the range `timeout_min` to `timeout_max`.
        pub timeout_max: Duration = Duration::from_millis(300), in SHORTEST..=LONGEST;
        /// A higher node that has not answered an election after this time counts as down. Should be at least
        /// a round trip.
        pub answer_timeout: Duration = Duration::from_millis(100), in SHORTEST..=LONGEST;
        /// A higher node that has answered must become leader within this time; otherwise the election starts
        /// again. Should be at least `answer_timeout` and a round trip.
        pub coordinator_timeout: Duration = Duration::from_millis(250), in SHORTEST..=LONGEST;
        /// How followers detect that their leader has failed.
        pub detection: Detection = Detection::Heartbeat;
    }
    verify = Parameters::consistent;
}

impl Parameters {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        check_longer(
            ("coordinator_timeout", self.coordinator_timeout),
            ("answer_timeout", self.answer_timeout),
        )?;
        check_timing(self.heartbeat, self.timeout_min, self.timeout_max)
    }
}

/// The configuration that all nodes of a system share.
#[derive(Clone, Debug)]
pub struct Config {
    /// The parameters from the scenario.
    pub parameters: Parameters,
    /// The initial voters, in ascending order.
    pub voters: Arc<[NodeId]>,
}

impl Config {
    /// The configuration of a system of `nodes` nodes.
    ///
    /// # Errors
    /// The parameter that is wrong, and the reason.
    pub fn new(parameters: &Parameters, nodes: u32) -> Result<Self, String> {
        parameters.consistent().map_err(|(key, problem)| format!("{key} {problem}"))?;
        Ok(Self { parameters: parameters.clone(), voters: (0..nodes).map(NodeId).collect() })
    }

    /// The minimum time between two elections that a node starts: the shortest of the timeouts that make it
    /// start one.
    pub(super) fn campaign_gap(&self) -> Duration {
        self.parameters.timeout_min.min(self.parameters.coordinator_timeout)
    }
}
