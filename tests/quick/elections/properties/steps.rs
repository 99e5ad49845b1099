//! Each step of each node keeps the [rules](crate::rules) of its algorithm, in worlds with many short faults. Once the faults
//! have ended, all nodes agree on a leader, and keep it.

use std::collections::BTreeMap;
use std::ops::Range;

use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use seedbed_contract::{CommandId, Members, NodeId, Time, View};
use seedbed_core_elections::Command;
use seedbed_core_elections::bully::{self, Bully, Detection};
use seedbed_core_elections::raft::Raft;
use seedbed_core_elections::ring::{self, Order, Ring};
use seedbed_sim::fault::Schedule;
use seedbed_sim::network::{Link, Network};
use seedbed_sim::{DiskModel, Setup};

use super::outcomes::{detection, switches};
use crate::bench::{Bench, Subjected};
use crate::ground::{ms, secs, uniform};
use crate::referee::NewRules;
use crate::rules::{self, termless};
use crate::situations::{Situations, check_cases};
use crate::troubles::{Trouble, faults_of, troubles};

/// Troubles, commands and changes of the members begin within this time.
const TROUBLED_MS: u64 = 3_000;
/// By this time, all troubles have ended, and all late messages have arrived.
const CALM_MS: u64 = 4_800;
/// Links on which a message takes at most this long are fast enough for the timeouts of all algorithms.
const FAST_MS: u64 = 20;

#[test]
fn raft_keeps_its_rules_and_settles() {
    use crate::referee::raft::*;
    let required = [
        SHORTER_LOG,
        LONGER_OLDER_LOG,
        SHORTER_NEWER_LOG,
        SECOND_CANDIDATE,
        RESTART_AFTER_VOTE,
        STICKY_VOTER,
        ANSWER_OF_OLD_TERM,
        ANSWER_REPEATED,
        HALF_OF_THE_VOTES,
        OLD_HEARTBEAT,
        DEPOSED,
        SHORT_TIMEOUT,
        LONG_TIMEOUT,
        rules::raft::NO_QUORUM,
        rules::raft::LEASE_ENDS,
        rules::raft::FULL_DISK,
        SETTLED,
    ];
    check_cases(800, (switches(), case(0..1)), &required, |(parameters, case)| {
        let mut run = Run::<Raft>::new(&parameters, rules::raft::new, &case)?;
        if case.is_fast() {
            run.settle()?;
        }
        run.finish()
    });
}

/// Only the log changes the voters safely. Here they change at will, so only each node's own steps can be judged.
#[test]
fn raft_keeps_its_rules_while_its_members_change() {
    let required = [rules::raft::VOTE_TAKEN_AWAY, rules::raft::LEARNER_ANSWERS];
    check_cases(250, (switches(), case(1..8)), &required, |(parameters, case)| {
        Run::<Raft>::new(&parameters, rules::raft::new, &case)?.situations()
    });
}

#[test]
fn bully_keeps_its_rules_and_settles_on_the_highest_voter() {
    use rules::bully::*;
    let own = [NO_ANSWER, NO_COORDINATOR, LATE_ANSWER, LEADER_ASKED, LOWER_COORDINATOR];
    let parameters = (detection(), 130..300_u64).prop_map(|(detection, wait_ms)| bully::Parameters {
        detection,
        answer_timeout: ms(80),
        coordinator_timeout: ms(wait_ms),
        ..bully::Parameters::default()
    });
    check_cases(400, (parameters, case(0..4)), &[&own, TERMLESS].concat(), |(parameters, case)| {
        Run::<Bully>::new(&parameters, rules::bully::new, &case)?.finish_termless(parameters.detection, &case)
    });
}

#[test]
fn ring_keeps_its_rules_and_settles_on_the_highest_voter() {
    use rules::ring::*;
    let own = [
        REPEATED_TOKEN,
        NEW_LIFE,
        STALE_HOMECOMING,
        LOWER_WINNER,
        LEADER_CHALLENGED,
        SKIPPED,
        OWNER_DOWN,
        SLOW_SUCCESSOR,
    ];
    let order = prop::sample::select(Order::ALL.to_vec());
    let parameters = (detection(), order, any::<u64>(), 1..=3_u32, 400..1_000_u64).prop_map(
        |(detection, order, ring_seed, attempts, election_ms)| ring::Parameters {
            detection,
            order,
            ring_seed,
            attempts,
            hop_timeout: ms(45),
            election_timeout: ms(election_ms),
            ..ring::Parameters::default()
        },
    );
    check_cases(400, (parameters, case(0..4)), &[&own, TERMLESS].concat(), |(parameters, case)| {
        Run::<Ring>::new(&parameters, rules::ring::new, &case)?.finish_termless(parameters.detection, &case)
    });
}

const SETTLED: &str = "the links are fast enough to demand a lasting leader";
const TERMLESS: &[&str] = &[
    termless::LOWER_LEADER,
    termless::TWO_LEADERS,
    termless::SILENT_LEADER,
    termless::TOO_SOON,
    termless::FORMER_LEADER_PINGED,
    termless::LEARNER_SEARCHES,
    termless::LEADER_REMOVED,
    SETTLED,
];

#[derive(Clone, Debug)]
struct Case {
    nodes: u32,
    seed: u64,
    latency_ms_max: u64,
    sync_ms_max: u64,
    troubles: Vec<Trouble>,
    requests: Vec<Request>,
    changes: Vec<Change>,
}

#[derive(Clone, Debug)]
struct Request {
    at_ms: u64,
    node: u32,
    command: Command,
}

/// A change of the members. Nodes that are not voters are learners.
#[derive(Clone, Debug)]
struct Change {
    at_ms: u64,
    /// How much later each node learns of the change than the one before.
    skew_ms: u64,
    voters: Vec<u32>,
}

prop_compose! {
    fn case(changes: Range<usize>)(
        nodes in prop_oneof![1 => 1..=2_u32, 6 => 3..=6_u32],
        seed in any::<u64>(),
        latency_ms_max in prop_oneof![1..=FAST_MS, FAST_MS..150],
        sync_ms_max in 1..=20_u64,
        troubles in troubles(0..30, TROUBLED_MS),
        requests in prop::collection::vec(request(), 0..20),
        changes in prop::collection::vec(change(), changes),
    ) -> Case {
        Case { nodes, seed, latency_ms_max, sync_ms_max, troubles, requests, changes }
    }
}

prop_compose! {
    fn request()(at_ms in 0..TROUBLED_MS, node in 0..60_u32, campaigns in prop::bool::weighted(0.8)) -> Request {
        Request { at_ms, node, command: if campaigns { Command::Campaign } else { Command::WhoLeads } }
    }
}

prop_compose! {
    fn change()(at_ms in 0..TROUBLED_MS, skew_ms in 0..100_u64, voters in prop::collection::vec(0..60_u32, 1..7)) -> Change {
        Change { at_ms, skew_ms, voters }
    }
}

impl Case {
    const fn is_fast(&self) -> bool {
        self.latency_ms_max <= FAST_MS
    }

    fn setup(&self) -> Setup {
        let link = Link { duplicate: u64::MAX / 10, ..Link::new(uniform(100, 1_000 * self.latency_ms_max)) };
        let disk = DiskModel { sync: Some(uniform(100, 1_000 * self.sync_ms_max)), ..DiskModel::default() };
        Setup {
            nodes: self.nodes,
            seed: self.seed,
            network: Network::uniform(link),
            disk,
            ..Setup::default()
        }
    }

    fn members(&self, change: &Change, epoch: u64) -> Members {
        let is_voter = |node: &NodeId| change.voters.iter().any(|voter| voter % self.nodes == node.0);
        let (voters, others): (Vec<_>, Vec<_>) = (0..self.nodes).map(NodeId).partition(is_voter);
        Members { epoch, voters: voters.into(), others: others.into() }
    }

    fn last_members(&self) -> Option<Members> {
        self.changes.last().map(|change| self.members(change, self.changes.len() as u64))
    }
}

struct Run<P: Subjected> {
    bench: Bench<P>,
    has_settled: bool,
}

impl<P: Subjected> Run<P> {
    /// Runs a case until it is calm.
    fn new(parameters: &P::Settings, rules: NewRules<P>, case: &Case) -> Result<Self, TestCaseError> {
        let mut bench = Bench::<P>::with_rules(parameters, case.setup(), rules);
        let world = &mut bench.world;
        let after = |millis| Time::ZERO + ms(millis);
        world.set_faults(Schedule::concrete(faults_of(&case.troubles, case.nodes)));
        for (request, id) in case.requests.iter().zip(0..) {
            world.command(
                after(request.at_ms),
                NodeId(request.node % case.nodes),
                CommandId(id),
                request.command,
            );
        }
        for node in 0..case.nodes {
            // Times are drawn for each change, so some arrive after a newer one.
            for (change, epoch) in case.changes.iter().zip(1..) {
                let at = after(change.at_ms + change.skew_ms * u64::from(node));
                world.members(at, NodeId(node), case.members(change, epoch));
            }
            // A node that has restarted has forgotten the members.
            if let Some(members) = case.last_members() {
                world.members(after(CALM_MS - 1), NodeId(node), members);
            }
        }
        bench.run_for(ms(CALM_MS));
        let run = Self { bench, has_settled: false };
        run.situations()?;
        Ok(run)
    }

    fn situations(&self) -> Result<Situations, TestCaseError> {
        let mut seen = self.bench.eyes.referee.as_ref().expect("the bench has rules").verdict()?;
        seen.extend(self.has_settled.then_some(SETTLED));
        Ok(seen)
    }

    /// The leader and its term, if all nodes name the same.
    fn agreement(&self) -> Option<(NodeId, u64)> {
        let world = &self.bench.world;
        let mut views = (0..world.nodes()).map(|node| {
            let state = world.state(NodeId(node))?;
            Some((state.leader()?, state.term()))
        });
        let first = views.next()??;
        views.all(|view| view == Some(first)).then_some(first)
    }

    /// All nodes agree on a leader within ten of the longest timeouts, and keep it for two more.
    fn settle(&mut self) -> TestCaseResult {
        let deadline = self.bench.world.now() + secs(3);
        while self.agreement().is_none() && self.bench.world.now() < deadline {
            self.bench.run_for(ms(20));
        }
        let agreed = self.agreement();
        prop_assert!(agreed.is_some(), "the nodes agree on no leader; {:?} lead", self.bench.leaders());
        for _ in 0..12 {
            self.bench.run_for(ms(50));
            prop_assert_eq!(self.agreement(), agreed, "a leader does not last, although nothing fails");
        }
        self.has_settled = true;
        Ok(())
    }

    /// Asks both the referee and the probe.
    fn finish(self) -> Result<Situations, TestCaseError> {
        let seen = self.situations()?;
        let findings = self.bench.finish();
        prop_assert_eq!(findings.violated, BTreeMap::new(), "{:?}", findings.violations);
        Ok(seen)
    }

    fn finish_termless(mut self, detection: Detection, case: &Case) -> Result<Situations, TestCaseError> {
        // With pings, the leaders of two sides of a partition never learn of each other.
        if case.is_fast() && detection == Detection::Heartbeat {
            // The last change of the members may have begun an election, in which a lower node still leads.
            self.bench.run_for(secs(1));
            self.settle()?;
            let voters = case.last_members().map(|members| members.voters);
            let highest = voters.map_or(NodeId(case.nodes - 1), |voters| voters[voters.len() - 1]);
            prop_assert_eq!(self.agreement(), Some((highest, 0)), "the highest voter leads");
        }
        self.situations()
    }
}
