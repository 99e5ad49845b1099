//! Empty, restored and copied disks beside voters that are away.

use seedbed_contract::settings::Bytes;
use seedbed_contract::{Duration, Input, Members, NodeId, Occasion, Restore, Time};
use seedbed_core_elections::raft::Position;

use super::network::{Network, at_once};
use crate::disk_trust::VoteFloor;
use crate::{Command, Flaw, Outcome, Parameters, Refusal, Timer};

const ALONE: Occasion = Occasion { restore: None, is_alone: true, may_be_erased: true };
/// As each start of a deployed node.
const UNPROVEN: Occasion = Occasion { is_alone: false, ..ALONE };

fn restored(version_floor: u64) -> Occasion {
    Occasion { restore: Some(Restore { id: version_floor, version_floor }), ..UNPROVEN }
}

impl Network {
    /// Lets all nodes that are up repeat, campaign and send heartbeats for some seconds.
    fn settle(&mut self) {
        for _ in 0..3 {
            for node in 0..self.nodes.len() as u32 {
                if let Some(leader) = self.leader() {
                    self.step(node, Input::Timer { timer: Timer::Retry });
                    self.beat(leader, 8);
                } else {
                    self.retry(node);
                    if self.leader().is_none() {
                        self.campaign(node);
                    }
                }
            }
        }
    }

    fn leader(&self) -> Option<u32> {
        let leads = |place: &super::network::Place| place.node.as_ref().is_some_and(|node| node.leads());
        self.nodes.iter().position(leads).map(|node| node as u32)
    }

    /// Writes through the leader, and returns the version.
    fn commit(&mut self, number: u64) -> u64 {
        let written = self.write(self.leader().unwrap(), number);
        self.run();
        let Some(Outcome::Done { index, .. }) = self.reply(written) else {
            panic!("{number} is not written")
        };
        *index
    }

    fn stop_all(&mut self) {
        (0..self.nodes.len() as u32).for_each(|node| self.stop(node));
    }

    fn start_all(&mut self, nodes: impl IntoIterator<Item = u32>) {
        nodes.into_iter().for_each(|node| self.start(node));
        self.settle();
    }

    /// The leader restarts and wins the next term, `times` times.
    fn elect_again(&mut self, leader: u32, times: u64) {
        for _ in 0..times {
            self.stop(leader);
            self.start(leader);
            self.retry(leader);
            self.campaign(leader);
            assert_eq!(self.leader(), Some(leader));
        }
    }

    /// All nodes have 1. Only the smallest majority, from node 0 on, has 7. All nodes are down. Returns the disk of node 1 from
    /// before the 7, too.
    fn with_a_bare_majority(nodes: u32, parameters: Parameters) -> (Self, super::network::DiskContent) {
        let mut network = Self::with(nodes, parameters);
        network.campaign(0);
        network.commit(1);
        network.beat(0, 2);
        let copy = network.nodes[1].disk.clone();
        (nodes / 2 + 1..nodes).for_each(|node| network.stop(node));
        network.commit(7);
        network.stop_all();
        (network, copy)
    }
}

#[test]
fn a_wiped_voter_waits_for_the_one_that_holds_the_write_however_long_that_takes() {
    let (mut network, _) = Network::with_a_bare_majority(3, at_once());
    network.nodes[1].disk.clear();
    network.start(1);
    let read = network.ask(1, Command::ReadLocal(()));
    assert_eq!(network.reply(read), None);
    network.start_all([2]);
    network.pass(Duration::from_secs(86_400));
    network.settle();
    assert_eq!(network.leader(), None);
    assert!(network.node(1).unready().unwrap().contains("waits for n0."));
    // Its disk has a term by now, and it still knows that it recovers.
    network.stop_all();
    network.start_all([1, 2]);
    assert_eq!(network.leader(), None);
    network.start_all([0]);
    assert!((0..3).all(|node| network.list(node) == [1, 7] && network.node(node).unready().is_none()));
}

#[test]
fn a_hasty_recovery_loses_the_write() {
    let (mut network, _) =
        Network::with_a_bare_majority(3, Parameters { flaw: Flaw::HastyRecovery, ..at_once() });
    network.nodes[1].disk.clear();
    network.start_all([1, 2]);
    assert_eq!(network.list(2), [1]);
}

#[test]
fn of_five_voters_a_wiped_one_needs_three_whole_ones() {
    let (mut network, _) = Network::with_a_bare_majority(5, at_once());
    network.nodes[1].disk.clear();
    network.nodes[2].disk.clear();
    network.start_all([1, 2, 3, 4]);
    assert_eq!(network.leader(), None);
    network.start_all([0]);
    assert!((0..5).all(|node| network.list(node) == [1, 7]));
    network.stop(0);
    network.stop(1);
    network.nodes[1].disk.clear();
    network.start_all([1]);
    assert_eq!(network.node(1).unready(), None);
}

#[test]
fn a_restored_voter_waits_like_a_wiped_one_and_only_once() {
    let (mut network, copy) = Network::with_a_bare_majority(3, at_once());
    network.nodes[1].disk = copy;
    network.start_on(1, restored(1_000));
    network.start_all([2]);
    assert_eq!(network.leader(), None);
    let read = network.ask(1, Command::ReadLocal(()));
    assert_eq!(network.reply(read), None);
    network.start_all([0]);
    // The others have lost nothing, so the versions continue.
    assert!(network.commit(9) < 1_000);
    network.stop_all();
    network.start_on(1, restored(1_000));
    network.start_all([2]);
    assert_eq!(network.list(1), [1, 7, 9]);
}

#[test]
fn the_last_intact_disk_is_enough_once_all_voters_answer() {
    let (mut network, _) = Network::with_a_bare_majority(3, at_once());
    network.nodes[1].disk.clear();
    network.nodes[2].disk.clear();
    network.start_all(0..3);
    assert!((0..3).all(|node| network.list(node) == [1, 7]));
}

#[test]
fn each_restore_of_all_voters_raises_the_versions_above_its_floor() {
    let (mut network, _) = Network::with_a_bare_majority(3, at_once());
    let backups: Vec<_> = network.nodes.iter().map(|place| place.disk.clone()).collect();
    for floor in [1_000, 2_000] {
        network.stop_all();
        for node in [2, 1, 0] {
            assert_eq!(network.leader(), None);
            network.nodes[node as usize].disk = backups[node as usize].clone();
            network.start_on(node, restored(floor));
            network.settle();
        }
        assert!((floor + 1..floor + 10).contains(&network.commit(9)));
        assert_eq!(network.list(network.leader().unwrap()), [1, 7, 9]);
    }
}

#[test]
fn raised_versions_outlast_checkpoints_and_restarts() {
    let mut network = Network::with(1, Parameters { checkpoint: Bytes(1 << 10), ..at_once() });
    network.stop(0);
    network.start_on(0, restored(1_000));
    network.settle();
    let last = (0..100).map(|number| network.commit(number)).max().unwrap();
    assert!(last > 1_100 && network.node(0).last_checkpoint() > 0);
    network.stop(0);
    network.start_all([0]);
    assert!(network.commit(1) > last);
}

#[test]
fn the_operator_can_go_on_alone_and_the_holder_then_keeps_the_write() {
    let (mut network, _) = Network::with_a_bare_majority(3, at_once());
    network.nodes[1].disk.clear();
    network.start_on(1, ALONE);
    network.start_all([2]);
    assert_eq!(network.list(1), [1]);
    network.start_all([0]);
    assert_eq!(network.node(0).halted(), Some(Refusal::Contradicted));
}

/// Node 2 misses some elections, so the history that continues from its disk has earlier terms than the holder.
#[test]
fn a_holder_with_a_later_term_halts_and_does_not_depose_the_leader() {
    // Both histories have a leader in term 2. With 100 writes, the new one has checkpoints.
    for (before, after) in [(2, 0), (1, 1), (0, 2)] {
        for (writes, is_old_copy) in [(0, false), (0, true), (100, false), (100, true)] {
            let case = format!("{before} and {after} elections, {writes} writes, old copy: {is_old_copy}");
            let mut network = Network::with(3, Parameters { checkpoint: Bytes(1 << 10), ..at_once() });
            network.campaign(0);
            network.beat(0, 2);
            let copy = network.nodes[1].disk.clone();
            network.stop(2);
            network.elect_again(0, before);
            network.commit(7);
            network.elect_again(0, after);
            network.stop_all();
            network.nodes[1].disk = if is_old_copy { copy } else { Vec::new() };
            network.start_on(1, Occasion { is_alone: !is_old_copy, ..Occasion::default() });
            network.start_all([2]);
            (0..writes).for_each(|number| _ = network.commit(number));
            let leader = network.leader();
            let term = network.node(1).term();
            network.start(0);
            assert!(network.node(0).term() > term, "{case}");
            network.run();
            network.settle();
            assert_eq!((network.leader(), network.node(1).term()), (leader, term), "{case}");
            assert_way_back(network, Refusal::Contradicted, &[7]);
        }
    }
}

#[test]
fn a_deposed_leader_of_the_same_history_halts_nobody() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.commit(1);
    network.cut = vec![NodeId(0)];
    network.write(0, 7);
    network.campaign(1);
    let written = network.write(1, 9);
    network.beat(1, 2);
    assert!(matches!(network.reply(written), Some(Outcome::Done { .. })));
    network.stop(1);
    network.stop(2);
    network.cut.clear();
    // Node 0 still leads, and sends its 7 to a node that knows the 9 as committed at that index.
    network.start(2);
    network.run();
    assert!(!network.node(0).leads());
    network.start_all([1]);
    // Node 0 has passed the request on to the next leader.
    assert!((0..3).all(|node| network.list(node) == [1, 9, 7] && network.node(node).halted().is_none()));
}

/// Node 0 has halted. With empty disks on the others, its history comes back.
fn assert_way_back(mut network: Network, refusal: Refusal, history: &[u64]) {
    assert_eq!(network.node(0).halted(), Some(refusal));
    network.commit(9);
    network.stop_all();
    network.nodes[1].disk.clear();
    network.nodes[2].disk.clear();
    network.start_all(0..3);
    assert!((0..3).all(|node| network.list(node) == history));
}

#[test]
fn after_an_old_copy_the_holder_halts_and_keeps_the_write() {
    let (mut network, copy) = Network::with_a_bare_majority(3, at_once());
    network.nodes[1].disk = copy;
    network.start_all([1, 2]);
    network.start_all([0]);
    assert_way_back(network, Refusal::Contradicted, &[1, 7]);
}

#[test]
fn heartbeats_alone_do_not_confirm_the_leader_of_another_history() {
    let (mut network, copy) = Network::with_a_bare_majority(3, at_once());
    network.nodes[1].disk = copy;
    network.start_all([1, 2]);
    assert!(!network.node(1).is_leader_unconfirmed());
    assert!(!network.node(2).is_leader_unconfirmed());
    network.start(0);
    network.queue.clear();
    let heartbeat = Timer::Election(seedbed_core_elections::raft::Timer::Heartbeat);
    network.step(network.leader().unwrap(), Input::Timer { timer: heartbeat });
    for (from, to, message, blob) in std::mem::take(&mut network.queue) {
        if matches!(message, crate::Message::Election { .. }) {
            network.step(to.0, Input::Message { from, message, blob });
        }
    }
    assert_eq!(network.node(0).halted(), None);
    assert!(network.node(0).is_leader_unconfirmed());
}

/// Both histories have a leader in term 2, so their entries have the same positions.
#[test]
fn the_holder_tells_two_leaders_of_one_term_apart_by_entries_and_by_states() {
    for writes in [1, 100] {
        let mut network = Network::with(3, Parameters { checkpoint: Bytes(1 << 10), ..at_once() });
        network.campaign(2);
        network.beat(2, 2);
        let copy = network.nodes[1].disk.clone();
        network.stop(2);
        network.campaign(0);
        network.commit(7);
        network.stop_all();
        network.nodes[1].disk = copy;
        network.start_all([1, 2]);
        assert_eq!(network.node(1).term(), 2);
        (0..writes).for_each(|number| _ = network.commit(number));
        // After a restart, the new leader has only the entries after its checkpoint.
        network.stop_all();
        network.start_all([1, 2]);
        network.start_all([0]);
        assert_way_back(network, Refusal::Contradicted, &[7]);
    }
}

/// In a cluster, no node knows more. In a scenario, node 2 knows that it has never started.
#[test]
fn empty_voters_wait_for_the_holder_of_the_log() {
    for of_second in [UNPROVEN, Occasion::default()] {
        let (mut network, _) = Network::with_a_bare_majority(3, at_once());
        network.nodes[1].disk.clear();
        network.nodes[2].disk.clear();
        network.start_on(1, UNPROVEN);
        network.start_on(2, of_second);
        network.settle();
        assert_eq!(network.leader(), None);
        assert!(network.node(1).unready().unwrap().contains("waits for n0"));
        network.start_all([0]);
        assert_eq!([network.list(1), network.list(2)], [[1, 7]; 2]);
    }
}

#[test]
fn empty_voters_that_go_alone_found_a_log_which_the_holder_refuses() {
    let (mut network, _) = Network::with_a_bare_majority(3, at_once());
    network.nodes[1].disk.clear();
    network.nodes[2].disk.clear();
    network.start_on(1, ALONE);
    network.start_on(2, ALONE);
    network.settle();
    assert_eq!(network.list(1), [0; 0]);
    network.start_all([0]);
    assert_way_back(network, Refusal::OtherLog, &[1, 7]);
}

#[test]
fn a_node_that_has_once_heard_of_a_log_founds_no_other() {
    let (mut network, _) = Network::with_a_bare_majority(3, at_once());
    network.nodes[1].disk.clear();
    network.nodes[2].disk.clear();
    network.cut = vec![NodeId(1)];
    network.start_all([0, 2]);
    network.stop_all();
    network.cut.clear();
    network.start_all([1, 2]);
    assert_eq!(network.leader(), None);
}

/// Found by a storm of wipes: node 2 had heard that 7 is committed, and refused every candidate for ever.
#[test]
fn a_group_goes_on_when_every_disk_with_a_committed_entry_is_lost() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.commit(1);
    network.cut = vec![NodeId(2)];
    network.commit(7);
    network.cut.clear();
    network.step(0, Input::Timer { timer: Timer::Election(seedbed_core_elections::raft::Timer::Heartbeat) });
    for node in [0, 1] {
        network.stop(node);
        network.nodes[node as usize].disk.clear();
    }
    network.run();
    assert!(network.node(2).cluster_commit > network.node(2).log.last());
    // Node 2 answers before time passes. Otherwise, the two empty disks would found a log.
    network.start(0);
    network.start(1);
    network.run();
    network.settle();
    assert!((0..3).all(|node| network.list(node) == [1]));
}

#[test]
fn a_follower_keeps_the_entries_that_replaced_those_of_another_leader_of_the_same_term() {
    let mut network = Network::new(3);
    network.campaign(2);
    network.beat(2, 2);
    let copy = network.nodes[1].disk.clone();
    network.stop(2);
    // Node 0 wins term 2, and nobody else gets its entries.
    network.pass(Duration::from_secs(1));
    network.step(0, Input::Timer { timer: Timer::Election(seedbed_core_elections::raft::Timer::Election) });
    while !network.node(0).leads() {
        let (from, to, message, blob) = network.queue.pop_front().unwrap();
        network.step(to.0, Input::Message { from, message, blob });
    }
    network.stop(1);
    network.run();
    network.write(0, 7);
    network.run();
    network.stop_all();
    network.nodes[1].disk = copy;
    network.start_all([1, 2]);
    assert_eq!(network.node(1).term(), 2);
    network.commit(9);
    for _ in 0..2 {
        network.start_all([0]);
        assert_eq!(network.list(0), [9]);
        network.stop(0);
    }
}

#[test]
fn a_wiped_voter_that_the_driver_names_as_the_only_one_asks_the_other_nodes() {
    let (mut network, _) = Network::with_a_bare_majority(3, at_once());
    network.nodes[0].disk.clear();
    network.start_all([1, 2]);
    network.start(0);
    let members = Members { epoch: 1, voters: [NodeId(0)].into(), others: [NodeId(1), NodeId(2)].into() };
    network.step(0, Input::Members(members));
    network.settle();
    assert!((0..3).all(|node| network.list(node) == [1, 7]));
}

#[test]
fn the_vote_floor_ends_with_its_time_and_the_commit_of_the_cluster_only_when_it_is_lost() {
    let at = |index| Position { term: 1, index };
    let mut node = Network::new(3).node(0).clone();
    node.cluster_commit = at(5);
    node.vote_floor = VoteFloor { last: at(7), until: Time(100) };
    assert_eq!(node.min_candidate_position(Time(99)), at(7));
    assert_eq!(node.min_candidate_position(Time(100)), at(5));
    node.lost_commit = at(5);
    assert_eq!(node.min_candidate_position(Time(99)), at(7));
    assert_eq!(node.min_candidate_position(Time(100)), Position::default());
}
