//! A test that needs no scenario.

use seedbed_contract::declarations::Base;
use seedbed_contract::leadership::conditions::ELECTION_CONDITIONS;
use seedbed_contract::{Declarations, Dice, FaultKind, Keys, Life, NodeId, Subject, Turn};

use super::property_scenario::{ONE_LEADER, PropertyTest};
use super::{Check, registry_with};

/// The first three of these sizes that the protocol accepts.
const SIZES: [u32; 6] = [3, 4, 5, 7, 2, 1];

/// Tests a protocol without a scenario. Short for `Check::of_protocol::<P>(name).hunt(runs)`.
///
/// # Panics
/// If a check is violated. The message has the story of the shrunk run, and the command that replays it.
#[track_caller]
pub fn property_test<P: Subject>(name: &str, runs: u64) {
    Check::of_protocol::<P>(name).hunt(runs);
}

impl Check {
    /// A test with clusters of three fixed sizes, one whose network and parameters a [`hunt`](Self::hunt) draws, and some under stress.
    /// Clients send the protocol's commands for 3 s. All checks must hold, and each condition after the faults.
    ///
    /// `name` is what the package's program calls the protocol.
    ///
    /// # Panics
    /// If the protocol's default parameters suit no small cluster.
    #[track_caller]
    pub fn of_protocol<P: Subject>(name: &str) -> Self {
        let config = |nodes| P::config(&P::Settings::default(), nodes);
        let sizes: Vec<u32> = SIZES.into_iter().filter(|nodes| config(*nodes).is_ok()).take(3).collect();
        let config = match config(*sizes.first().unwrap_or(&SIZES[0])) {
            Ok(config) => config,
            Err(why) => panic!("{why}: write a scenario, and call `seedbed::hunt`"),
        };
        let mut load = P::Load::default();
        P::fit(&mut load, &config);
        let keys = Keys::from_seed(0);
        let has_commands = P::workload_keys().is_some()
            || P::client(&load).is_some()
            || P::command(
                &load,
                Turn { number: 0, client: 0, nth: 0 },
                &mut Dice::new(&keys, NodeId(0), Life(0), 0),
            )
            .is_some();
        // The other conditions of elections are about special scenarios.
        let own = P::conditions().into_iter().filter(|condition| !ELECTION_CONDITIONS.contains(condition));
        let mut conditions: Vec<&str> = own.map(|condition| condition.name).collect();
        // A protocol with conditions of its own may have several leaders on purpose, unless it says whom its nodes follow.
        // A consensus protocol needs no leader, and `progress` says more.
        let Declarations { following, base, .. } = P::declarations();
        let is_election = base != Some(Base::Consensus) && (conditions.is_empty() || following.is_some());
        if is_election && P::roles().contains(&"leader") && !conditions.contains(&ONE_LEADER) {
            conditions.push(ONE_LEADER);
        }
        let bears = |kind| P::bears(&config).contains(&kind) && P::crash_stop(&config, sizes[0]).is_none();
        let test = PropertyTest {
            protocol: name.into(),
            conditions: conditions.into_iter().map(String::from).collect(),
            base,
            has_commands,
            is_election: base.is_none() && following.is_some(),
            has_leader: P::roles().contains(&"leader"),
            bears_duplicates: bears(FaultKind::Message),
            bears_delays: bears(FaultKind::Slow),
            bears_partitions: bears(FaultKind::Partition),
            bears_cuts: bears(FaultKind::Cut),
            bears_crashes: bears(FaultKind::Crash),
            bears_stalls: bears(FaultKind::DiskStall),
            has_followers: P::roles().contains(&"follower"),
            sizes,
            set_keys: Vec::new(),
        };
        let check = Self::of_text(&test.scenario(), registry_with::<P>);
        Self { property_test: Some(test), ..check }
    }
}
