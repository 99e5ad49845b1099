//! Mistakes that other implementations have made, each with where it was told.

use seedbed_contract::settings::Bytes;
use seedbed_contract::{Duration, Input, NodeId, Tag};
use seedbed_core_elections::raft::{self, Position};

use super::network::{Network, at_once};
use crate::{Command, Flaw, MemberChange, MemberError, Message, Outcome, Parameters, Record, Timer};

/// canonical/raft #320: the disk of a leader refuses entries that its followers have already. Others at the same index and
/// term would make two logs differ.
#[test]
fn a_leader_whose_disk_is_full_steps_down_and_keeps_its_entries() {
    let mut network = Network::new(3);
    network.campaign(0);
    let term = network.node(0).term();
    network.nodes[0].is_full = true;
    network.write(0, 7);
    assert!(!network.node(0).leads());
    assert_eq!(network.terms(0), [term, term]);
    network.run();
    network.nodes[0].is_full = false;
    network.campaign(1);
    network.beat(1, 8);
    assert_eq!((network.list(0), network.list(1)), (&[7][..], &[7][..]));
    assert!(matches!(network.reply(1), Some(Outcome::Done { answer: 7, .. })), "{:?}", network.reply(1));
}

/// etcd #18424, #14890: a client repeats a request at another node, and it is carried out twice.
#[test]
fn a_repeated_request_has_one_effect() {
    let mut network = Network::new(3);
    network.campaign(0);
    for node in [0, 1, 2] {
        network.ask(node, Command::Change { entry: 7, key: Some(99) });
        network.run();
    }
    assert_eq!(network.list(0), [7]);
    assert!(network.replies.iter().all(|(_, outcome)| *outcome == network.replies[0].1));
    // The memory is a part of the state, so it survives a change of the leader.
    network.campaign(1);
    network.ask(2, Command::Change { entry: 7, key: Some(99) });
    network.run();
    network.beat(1, 2);
    assert_eq!(network.list(1), [7]);
}

/// etcd #7331: a new leader answers reads before it has committed an entry of its own, from a state that may lack answered
/// writes.
#[test]
fn a_new_leader_reads_only_after_its_first_entry_is_committed() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.write(0, 7);
    network.run();
    // Node 1 has the entry, and does not know yet that it is committed.
    assert_eq!(network.list(1), [0; 0]);
    network.stop(0);
    network.pass(Duration::from_secs(1));
    network.step(1, Input::Timer { timer: Timer::Election(raft::Timer::Election) });
    let read = network.ask(1, Command::Query(()));
    network.run();
    assert!(
        matches!(network.reply(read), Some(Outcome::Done { answer: 7, .. })),
        "{:?}",
        network.reply(read)
    );
}

/// A leader that was cut off must not answer reads: others may have written.
#[test]
fn a_deposed_leader_answers_no_reads() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.cut = vec![NodeId(0)];
    network.campaign(1);
    network.write(1, 7);
    network.run();
    assert!(network.node(0).leads());
    let read = network.ask(0, Command::Query(()));
    network.run();
    assert_eq!(network.reply(read), None);
    network.cut.clear();
    network.beat(1, 2);
    assert!(
        matches!(network.reply(read), Some(Outcome::Done { answer: 7, .. })),
        "{:?}",
        network.reply(read)
    );
}

/// etcd #7625, openraft #2051: a leader that changes members before it has committed an entry of its own can make two
/// majorities without a common voter.
#[test]
fn a_new_leader_changes_members_only_after_its_first_entry_is_committed() {
    let mut network = Network::with_an_unsent_entry();
    network.pass(Duration::from_secs(1));
    network.step(0, Input::Timer { timer: Timer::Election(raft::Timer::Election) });
    while !network.node(0).leads() || network.node(0).committed() > 2 {
        let Some((from, to, message, blob)) = network.queue.pop_front() else { panic!("it does not lead") };
        network.step(to.0, Input::Message { from, message, blob });
    }
    let change = network.ask(0, Command::Members(MemberChange::Remove(NodeId(2))));
    assert!(network.reply(change).is_none() && !network.node(0).members().is_joint());
    network.beat(0, 8);
    network.beat(0, 20);
    network.step(0, Input::Timer { timer: Timer::Retry });
    network.run();
    network.beat(0, 8);
    assert!(matches!(network.reply(change), Some(Outcome::Status(_))), "{:?}", network.reply(change));
    assert!(!network.node(0).members().contains(NodeId(2)));
}

/// etcd #12359, #11284: members that count only when their entry is applied. Here, a group of two loses one, and continues.
#[test]
fn members_change_while_the_group_works() {
    let mut network = Network::new(4);
    network.campaign(0);
    for change in
        [MemberChange::Remove(NodeId(3)), MemberChange::Remove(NodeId(2)), MemberChange::Add(NodeId(3))]
    {
        let asked = network.ask(1, Command::Members(change));
        network.run();
        network.beat(0, 10);
        let Some(Outcome::Status(status)) = network.reply(asked) else {
            panic!("{:?}", network.reply(asked))
        };
        assert!(!status.members.is_joint(), "{change:?}");
    }
    let voters: Vec<u32> = network.node(1).members().voters.iter().map(|node| node.0).collect();
    assert_eq!(voters, [0, 1, 3]);
    network.stop(1);
    let written = network.write(3, 7);
    network.run();
    assert!(network.reply(written).is_some());
}

/// etcd #10225, hashicorp/raft #212: a follower that lacks forgotten entries gets the state, and continues after a restart in
/// the middle.
#[test]
fn a_follower_that_lacks_forgotten_entries_gets_the_state() {
    let parameters = Parameters { checkpoint: Bytes(1 << 10), ..at_once() };
    let mut network = Network::with(3, parameters);
    network.campaign(0);
    network.stop(2);
    for number in 0..200 {
        network.write(0, number);
        network.run();
    }
    // The memory holds a part of the log longer than the disk.
    let upto = network.node(0).last_checkpoint();
    network.nodes[0].node.as_mut().unwrap().log.compact(upto, 0, usize::MAX);
    network.start(2);
    for _ in 0..40 {
        let Some((from, to, message, blob)) = network.queue.pop_front() else { break };
        network.step(to.0, Input::Message { from, message, blob });
    }
    network.stop(2);
    network.start(2);
    network.run();
    network.beat(0, 12);
    assert_eq!(network.list(2), network.list(0));
    network.stop(2);
    network.start(2);
    network.run();
    network.beat(0, 8);
    assert_eq!(network.list(2), network.list(0));
}

/// etcd #13766: replicas drift apart silently. Each checkpoint compares them, and the odd one stops.
#[test]
fn a_replica_with_another_state_stops() {
    let parameters = Parameters { checkpoint: Bytes(1 << 10), ..at_once() };
    let mut network = Network::with(3, parameters);
    network.campaign(0);
    network.write(0, 1);
    network.run();
    network.beat(0, 1);
    network.nodes[2].node.as_mut().unwrap().state.machine.0[0] = 2;
    for number in 0..100 {
        network.write(0, number);
        network.run();
    }
    assert_eq!(network.node(2).role_name(), "halted");
    assert_eq!((network.node(0).role_name(), network.node(1).role_name()), ("leader", "follower"));
    network.stop(2);
    network.start(2);
    assert_eq!(network.node(2).role_name(), "halted");
}

/// nats-server #7038, openraft FAQ: a node comes back with an old copy of its disk, has forgotten what it acknowledged, and
/// helps to elect a leader that lacks it.
#[test]
fn a_node_with_an_old_copy_of_its_disk_does_not_vote_until_it_has_caught_up() {
    let mut network = with_an_old_copy(Flaw::None);
    // Without node 0, nobody but node 1 could know of the entry, and it has forgotten it.
    network.campaign(2);
    assert!(!network.node(2).leads());
    network.depose(0);
    network.cut.clear();
    network.retry(1);
    network.campaign(0);
    network.beat(0, 8);
    assert_eq!((network.list(1), network.list(2)), (&[7][..], &[7][..]));
    let mut network = with_an_old_copy(Flaw::TrustsDisk);
    network.campaign(2);
    assert!(network.node(2).leads());
}

/// Node 0 leads and has answered a write that node 1 has forgotten. Only nodes 1 and 2 can reach each other.
fn with_an_old_copy(flaw: Flaw) -> Network {
    let mut network = Network::with(3, Parameters { flaw, ..at_once() });
    network.campaign(0);
    let copy = network.nodes[1].disk.clone();
    network.cut = vec![NodeId(2)];
    let written = network.write(0, 7);
    network.run();
    assert!(network.reply(written).is_some());
    network.stop(1);
    network.nodes[1].disk = copy;
    network.cut = vec![NodeId(0)];
    network.start(1);
    network.run();
    network
}

/// A log that lacks an entry known to be committed must not lead, even if no voter has the entry.
#[test]
fn nobody_leads_without_an_entry_that_is_known_to_be_committed() {
    let mut network = Network::new(3);
    network.campaign(0);
    let committed = Position { term: 9, index: 9 };
    let tip = crate::Tip { last: committed, committed };
    let message = raft::Message::PreVote { term: 1, granted: false };
    network
        .step(1, Input::Message { from: NodeId(0), message: Message::Election { message, tip }, blob: None });
    network.stop(0);
    network.campaign(1);
    assert!(!network.node(1).leads());
}

/// hashicorp/raft #503: a leader whose disk hangs keeps its followers quiet with heartbeats.
#[test]
fn a_leader_whose_disk_hangs_steps_down() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.write(0, 7);
    network.queue.retain(|(_, _, message, _)| !matches!(message, Message::Stored { .. }));
    network.run();
    assert!(network.node(0).leads());
    network.beat(0, 61);
    assert!(!network.node(0).leads());
}

/// A leader that takes its own vote has the entry that says so in its log alone, and nobody can be elected without it.
#[test]
fn a_leader_that_is_removed_gives_way_first() {
    let mut network = Network::new(3);
    network.campaign(0);
    for node in [2, 0] {
        let asked = network.ask(1, Command::Members(MemberChange::Remove(NodeId(node))));
        network.run();
        for _ in 0..60 {
            network.beat(0, 1);
            network.beat(1, 1);
            network.step(1, Input::Timer { timer: Timer::Retry });
        }
        network.run();
        assert!(
            matches!(network.reply(asked), Some(Outcome::Status(_))),
            "{node}: {:?}",
            network.reply(asked)
        );
    }
    assert!(network.node(1).leads());
    let written = network.write(1, 7);
    network.run();
    assert!(network.reply(written).is_some());
}

/// A node whose disk was emptied lacks what it had acknowledged.
#[test]
fn a_node_that_has_lost_its_disk_gets_everything_again() {
    let mut network = Network::new(3);
    network.campaign(0);
    for number in 0..5 {
        network.write(0, number);
        network.run();
    }
    network.stop(2);
    network.nodes[2].disk.clear();
    network.start(2);
    network.run();
    network.beat(0, 12);
    assert_eq!(network.list(2), network.list(0));
}

/// The steady clocks of two nodes have nothing to do with each other. Otherwise, leases would end with each change of the
/// leader.
#[test]
fn the_clock_of_the_log_does_not_jump_when_another_node_leads() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.write(0, 1);
    network.run();
    let before = network.node(0).state.now;
    network.campaign(1);
    network.write(1, 2);
    network.run();
    let passed = network.node(1).state.now.since(before);
    assert!(passed <= Duration::from_secs(2), "{passed}");
}

/// A checkpoint copies the entries after it. If a crash cuts the copy short, the original still counts.
#[test]
fn a_copy_of_entries_that_was_cut_short_removes_none() {
    let mut network = Network::new(1);
    for number in 0..5 {
        network.write(0, number);
        network.run();
    }
    let copy = network.nodes[0].disk.iter().find_map(|(_, record)| match record {
        Record::Entries { first, entries, .. } if *first > 1 => {
            Some(Record::Entries { generation: 1, first: *first, entries: entries[..1].to_vec() })
        }
        _ => None,
    });
    network.stop(0);
    network.nodes[0].disk.push((Tag(3), copy.unwrap()));
    network.start(0);
    network.run();
    assert_eq!(network.list(0), [0, 1, 2, 3, 4]);
}

/// Of three voters, one is down. Without another one, the group could commit nothing, not even the end of the change.
#[test]
fn a_voter_stays_if_the_others_would_have_no_quorum() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.stop(2);
    network.beat(0, 8);
    let mut remove = |node| {
        let asked = network.ask(0, Command::Members(MemberChange::Remove(NodeId(node))));
        network.beat(0, 4);
        network.reply(asked).cloned()
    };
    let refused = Some(Outcome::Refused(MemberError::NoQuorum.into()));
    assert_eq!((remove(0), remove(1)), (refused.clone(), refused));
    assert!(matches!(remove(2), Some(Outcome::Status(_))));
}

/// openraft #1796, etcd #8501: half of the voters have the longer log, the others the later term. Unless a refused pre-vote
/// spreads the term, each half refuses the other for ever.
#[test]
fn a_refused_pre_vote_spreads_the_later_term() {
    let mut network = Network::new(6);
    network.campaign(0);
    (3..6).for_each(|node| network.stop(node));
    network.write(0, 7);
    network.depose(0);
    for node in 3..6 {
        network.start(node);
        network.run();
    }
    for node in 3..6 {
        network.retry(node);
        let message = Message::Appended { term: 9, matched: 0, counts: false };
        network.step(node, Input::Message { from: NodeId(1), message, blob: None });
    }
    network.run();
    assert_eq!((network.node(0).term(), network.node(3).term()), (1, 9));
    network.campaign(0);
    network.campaign(0);
    assert!(network.node(0).leads());
}

/// etcd #10998: a learner has got a vote, and lacks the entry that says so. The others cannot elect a leader without it.
#[test]
fn a_learner_that_does_not_know_of_its_vote_votes() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.ask(0, Command::Members(MemberChange::AddLearner(NodeId(2))));
    network.beat(0, 4);
    network.cut = vec![NodeId(2)];
    network.ask(0, Command::Members(MemberChange::Add(NodeId(2))));
    network.beat(0, 4);
    assert!(network.node(1).members().is_voter(NodeId(2)) && !network.node(2).members().is_voter(NodeId(2)));
    network.stop(0);
    network.cut.clear();
    network.campaign(1);
    assert!(network.node(1).leads());
}

/// A node outside the log knows only its first voter. While it waits for that one after a start, it answers no heartbeat.
#[test]
fn an_idle_group_gives_a_vote_to_a_node_that_waits_for_a_dead_first_voter() {
    let mut network = Network::with_first_voters(3, 1, at_once());
    let change_members = |network: &mut Network, change| {
        let asked = network.ask(1, Command::Members(change));
        // The leader changes on the way, so the timers of all nodes fire. These rounds last three seconds.
        for _ in 0..20 {
            for node in 0..3 {
                network.step(node, Input::Timer { timer: Timer::Retry });
                network.beat(node, 1);
            }
        }
        let reply = network.reply(asked);
        assert!(matches!(reply, Some(Outcome::Status(_))), "{change:?}: {reply:?}");
    };
    change_members(&mut network, MemberChange::Add(NodeId(1)));
    change_members(&mut network, MemberChange::Remove(NodeId(0)));
    network.stop(0);
    network.stop(2);
    network.start(2);
    network.run();
    change_members(&mut network, MemberChange::Add(NodeId(2)));
    assert!(network.node(2).members().is_voter(NodeId(2)));
}

/// braft #292, #340: a follower has missed the last entry, and no further one comes that would show it.
#[test]
fn a_follower_of_an_idle_group_catches_up() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.cut = vec![NodeId(2)];
    network.write(0, 7);
    network.run();
    network.cut.clear();
    network.beat(0, 8);
    assert_eq!(network.list(2), [7]);
}

/// Found here: a node outside the log kept asking the leader that it had once been told of.
#[test]
fn a_node_without_a_replica_finds_the_next_leader() {
    let mut network = Network::new(4);
    network.campaign(0);
    network.ask(0, Command::Members(MemberChange::Remove(NodeId(3))));
    network.beat(0, 4);
    network.start(3);
    for number in 0..4 {
        network.write(3, number);
        network.retry(3);
        network.retry(3);
    }
    assert_eq!(network.list(0).len(), 4);
    network.stop(0);
    network.campaign(1);
    let write = network.write(3, 7);
    (0..6).for_each(|_| network.retry(3));
    assert!(matches!(network.reply(write), Some(Outcome::Done { .. })), "{:?}", network.reply(write));
}

/// Found by the relations with `LAW_SEED=894520442`: the request went back and forth without a pause.
#[test]
fn a_deposed_leader_waits_before_it_asks_its_former_follower_again() {
    let mut network = Network::new(2);
    network.campaign(0);
    network.cut = vec![NodeId(1)];
    network.depose(0);
    network.cut.clear();
    assert_eq!(network.node(1).leader(), Some(NodeId(0)));
    let write = network.write(0, 7);
    // One of two tries in a row goes to the other voter. The network panics if it does not come to rest.
    (0..2).for_each(|_| network.retry(0));
    network.campaign(1);
    network.beat(1, 2);
    assert!(matches!(network.reply(write), Some(Outcome::Done { .. })), "{:?}", network.reply(write));
}

/// Found by the properties with `PROPTEST_RNG_SEED=79469184`: the last write got no answer until another one came.
#[test]
fn a_write_that_a_checkpoint_takes_to_the_disk_is_committed() {
    for writes in 1..60 {
        let mut network = Network::with(1, Parameters { checkpoint: Bytes(1 << 10), ..at_once() });
        for number in 0..writes {
            network.write(0, number);
            // The disk is slower than the clients, so the leader holds entries back.
            if number % 3 == 0
                && let Some((from, to, message, blob)) = network.queue.pop_front()
            {
                network.step(to.0, Input::Message { from, message, blob });
            }
        }
        network.run();
        network.beat(0, 1);
        assert_eq!(network.list(0).len() as u64, writes);
    }
}

/// Thesis 4.2.2. A leader sends entries before its own disk has them, so even with all nodes up, only the node that loses its vote
/// may have the entry that says so.
#[test]
fn a_node_that_alone_knows_of_the_loss_of_its_vote_helps_to_elect_another() {
    lose_the_end_of_a_change(0);
}

/// Found by the properties with `PROPTEST_RNG_SEED=1019231391`.
#[test]
fn it_also_helps_if_it_alone_has_the_writes_before_that_entry() {
    lose_the_end_of_a_change(2);
}

/// The leader loses all entries after the joint configuration, among them this number of writes.
fn lose_the_end_of_a_change(writes: u64) {
    let mut network = Network::new(2);
    network.campaign(0);
    network.beat(0, 1);
    network.ask(0, Command::Members(MemberChange::AddLearner(NodeId(1))));
    let mut disk_before = None;
    while network.node(1).members().is_voter(NodeId(1)) {
        if disk_before.is_none() && network.node(1).members().is_joint() {
            disk_before = Some(network.nodes[0].disk.clone());
            for number in 0..writes {
                network.write(0, number);
            }
        }
        let (from, to, message, blob) = network.queue.pop_front().unwrap();
        network.step(to.0, Input::Message { from, message, blob });
    }
    network.queue.clear();
    network.stop(0);
    network.nodes[0].disk = disk_before.unwrap();
    network.start(0);
    network.run();
    assert!(network.node(0).members().is_joint());

    network.pass(crate::disk_trust::VOTE_FLOOR_DURATION);
    network.campaign(0);
    assert!(network.node(0).leads());
}

/// Found by the check `bounded-state`: a leader fails while it sends its state, and the next one sends entries instead.
#[test]
fn an_abandoned_snapshot_does_not_end_the_checkpoints() {
    let mut network = Network::with(3, Parameters { checkpoint: Bytes(1 << 10), ..at_once() });
    network.campaign(0);
    network.cut = vec![NodeId(2)];
    network.write(0, 7);
    network.run();
    let leader = network.node(0);
    let offer =
        Message::Offer { term: leader.term(), at: leader.log.last(), members: leader.members().clone() };
    network.step(2, Input::Message { from: NodeId(0), message: offer, blob: None });
    network.run();
    assert!(network.node(2).installing.is_some());

    network.stop(0);
    network.cut.clear();
    network.campaign(1);
    for number in 0..100 {
        network.write(1, number);
        network.run();
    }
    network.beat(1, 2);
    assert!(network.node(1).last_checkpoint() > 0);
    assert_eq!(network.node(2).last_checkpoint(), network.node(1).last_checkpoint());
    network.start(2);
    network.beat(1, 8);
    assert_eq!(network.list(2), network.list(1));
}
