//! The parameters of Raft's election.

use std::sync::Arc;

use seedbed_contract::choice;
use seedbed_contract::policy::Factory;
use seedbed_contract::settings;
use seedbed_contract::{Duration, NodeId};

use crate::policy::TimeoutPolicy;
use crate::{LONGEST, SHORTEST, check_timing};

settings! {
    /// Parameters of a Raft election. The default times are those of the paper's section 9.3.
    pub struct Parameters {
        /// Time between two heartbeats of a leader.
        pub heartbeat: Duration = Duration::from_millis(50), in SHORTEST..=LONGEST;
        /// Lower end of the election timeout: after this time without a heartbeat, a follower campaigns.
        pub timeout_min: Duration = Duration::from_millis(150), in SHORTEST..=LONGEST;
        /// Upper end of the election timeout. Each wait is drawn from the range `timeout_min` to
        /// `timeout_max`.
        pub timeout_max: Duration = Duration::from_millis(300), in SHORTEST..=LONGEST;
        /// If true, a node first asks whether it could win, and raises its term only then. A voter that hears from a leader
        /// says no (thesis 9.6). Under partial partitions, this needs `check_quorum`.
        pub pre_vote: bool = false;
        /// If true, a leader steps down after `timeout_max` without answers from a majority (thesis 6.2).
        pub check_quorum: bool = false;
        /// If true, a voter refuses its vote for `timeout_min` after each heartbeat of a leader (thesis
        /// 4.2.3).
        pub stickiness: bool = false;
        /// If true, answers from a majority give the leader a lease, in which no other node can become leader
        /// (thesis 6.4.1). Needs `stickiness`.
        pub lease: bool = false;
        /// Maximum number of entries that a follower's log lacks at its end. Each follower draws the number anew for
        /// each leader, so that some cannot win the next election. With 0, all logs are equal.
        pub log_lag: u32 = 0, in 0..=1_000_000;
        /// Maximum error of a clock's rate, in parts per million. Leases are shorter by this margin.
        pub drift_ppm: u32 = 200, in 0..=400_000;
        /// A deliberate bug, to test that checks find it.
        pub flaw: Flaw = Flaw::None;
    }
    verify = Parameters::consistent;
}

choice! {
    /// A deliberate bug.
    pub enum Flaw {
        /// No bug.
        None,
        /// A node sends its vote before the vote is on disk.
        VoteBeforeDisk,
        /// A candidate counts votes of other terms.
        TermUnchecked,
        /// After a restart, a node assumes that its clock started at zero, as in its last life.
        TimeAcrossLives,
        /// A node takes a request for a pre-vote as a sign of life of its leader.
        PreVoteContact,
    }
}

impl Parameters {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        if self.lease && !self.stickiness {
            return Err((
                "lease",
                "needs stickiness, so that no voter helps to replace a leader that still sends heartbeats"
                    .into(),
            ));
        }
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
    /// The length of a lease, counted from the start of a round of heartbeats that a majority has answered.
    ///
    /// A voter waits `timeout_min` by its own clock, which is at least `timeout_min / (1 + d)` in true time.
    /// A lease of `l` by the leader's clock takes at most `l / (1 - d)` in true time. With `l = timeout_min
    /// (1 - 2d)` the lease always ends first.
    pub(super) lease: Duration,
    pub(super) timeout_policy: Option<Factory<dyn TimeoutPolicy>>,
}

impl Config {
    /// The configuration of a system of `nodes` nodes.
    ///
    /// # Errors
    /// The parameter that is wrong, and the reason.
    pub fn new(parameters: &Parameters, nodes: u32) -> Result<Self, String> {
        parameters.consistent().map_err(|(key, problem)| format!("{key} {problem}"))?;
        const MILLION: u128 = 1_000_000;
        let rest = MILLION.saturating_sub(2 * u128::from(parameters.drift_ppm));
        let lease = u128::from(parameters.timeout_min.as_nanos()) * rest / MILLION;
        Ok(Self {
            parameters: parameters.clone(),
            voters: (0..nodes).map(NodeId).collect(),
            timeout_policy: None,
            lease: Duration::from_nanos(u64::try_from(lease).unwrap_or(u64::MAX)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_leaves_room_for_clocks_that_drift_apart() {
        let parameters = Parameters { drift_ppm: 1_000, ..Parameters::default() };
        assert_eq!(Config::new(&parameters, 3).unwrap().lease, Duration::from_micros(149_700));
    }

    #[test]
    fn parameters_that_cannot_work_are_refused() {
        let default = Parameters::default();
        let ms = Duration::from_millis;
        for wrong in [
            Parameters { lease: true, ..default.clone() },
            Parameters { timeout_max: ms(149), ..default.clone() },
            Parameters { heartbeat: ms(150), ..default.clone() },
        ] {
            assert!(Config::new(&wrong, 3).is_err(), "{wrong:?}");
        }
    }
}
