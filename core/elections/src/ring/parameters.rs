//! The parameters of the ring election.

use std::sync::Arc;

use seedbed_contract::choice;
use seedbed_contract::settings;
use seedbed_contract::{Dice, Duration, Keys, Life, NodeId};

use super::Detection;
use crate::{LONGEST, SHORTEST, check_longer, check_timing};

settings! {
    /// Parameters of a ring election.
    pub struct Parameters {
        /// Time between two heartbeats of a leader, or between two pings of a follower.
        pub heartbeat: Duration = Duration::from_millis(50), in SHORTEST..=LONGEST;
        /// Lower end of the timeout after which a follower of a silent leader starts an election.
        pub timeout_min: Duration = Duration::from_millis(150), in SHORTEST..=LONGEST;
        /// Upper end of that timeout. Each wait is drawn from the range `timeout_min` to `timeout_max`.
        pub timeout_max: Duration = Duration::from_millis(300), in SHORTEST..=LONGEST;
        /// Time after which a node sends a token again if its successor has not acknowledged it. Should be at
        /// least a round trip.
        pub hop_timeout: Duration = Duration::from_millis(50), in SHORTEST..=LONGEST;
        /// Number of times that a node sends a token to a successor before it skips the successor as down.
        pub attempts: u32 = 2, in 1..=100;
        /// An election that is not over after this time starts again. Should be at least two tours with
        /// repairs.
        pub election_timeout: Duration = Duration::from_secs(1), in SHORTEST..=LONGEST;
        /// The order of the nodes on the ring.
        pub order: Order = Order::Ascending;
        /// Seed of the random order; used only with `order = "random"`.
        pub ring_seed: u64 = 0;
        /// How followers detect that their leader has failed.
        pub detection: Detection = Detection::Heartbeat;
    }
    verify = Parameters::consistent;
}

choice! {
    /// The order of the nodes on the ring.
    pub enum Order {
        /// The next higher node follows each node: the best case for messages if all nodes start an election at
        /// once.
        Ascending,
        /// The next lower node follows each node: the worst case for messages if all nodes start an election at once.
        Descending,
        /// A random order, drawn from `ring_seed`: the same in every run.
        Random,
        /// A random order for each run, drawn from its seed. In a deployed cluster, the same as `random`.
        RandomPerRun,
    }
}

impl Parameters {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        check_longer(("election_timeout", self.election_timeout), ("hop_timeout", self.hop_timeout))?;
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
    /// The same nodes in the order of the ring.
    pub order: Arc<[NodeId]>,
}

impl Config {
    /// The configuration of a system of `nodes` nodes.
    ///
    /// # Errors
    /// The parameter that is wrong, and the reason.
    pub fn new(parameters: &Parameters, nodes: u32) -> Result<Self, String> {
        parameters.consistent().map_err(|(key, problem)| format!("{key} {problem}"))?;
        let voters: Vec<NodeId> = (0..nodes).map(NodeId).collect();
        let order = match parameters.order {
            Order::Ascending => voters.clone(),
            Order::Descending => voters.iter().rev().copied().collect(),
            Order::Random | Order::RandomPerRun => shuffled(&voters, parameters.ring_seed),
        };
        Ok(Self { parameters: parameters.clone(), voters: voters.into(), order: order.into() })
    }

    /// The configuration of the run with this seed, if it differs.
    pub(super) fn of_run(&self, seed: u64) -> Option<Self> {
        let order = || shuffled(&self.voters, seed).into();
        (self.parameters.order == Order::RandomPerRun).then(|| Self { order: order(), ..self.clone() })
    }

    /// The minimum time between two tours of one kind that a node starts: the shortest of the timeouts that
    /// make it start one.
    pub(super) fn campaign_gap(&self) -> Duration {
        self.parameters.timeout_min.min(self.parameters.election_timeout)
    }
}

fn shuffled(voters: &[NodeId], seed: u64) -> Vec<NodeId> {
    let mut order = voters.to_vec();
    Dice::new(&Keys::from_seed(seed), NodeId(0), Life(0), 0).shuffle(&mut order);
    order
}
