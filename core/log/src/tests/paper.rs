//! What sections 5.3 and 5.4 of the Raft paper ask of a log. The cases follow `raft_paper_test.go` of etcd
//! (github.com/etcd-io/raft); those of sections 5.1 and 5.2 are among the tests of the election.

use std::sync::Arc;

use seedbed_contract::{Input, NodeId};
use seedbed_core_elections::raft::{self, Position};

use super::network::{Network, Sent};
use crate::{Entry, Message, Outcome, Payload, Tip};

const fn at(term: u64, index: u64) -> Position {
    Position { term, index }
}

fn entry(term: u64) -> Arc<Entry<u64>> {
    Arc::new(Entry { term, at: seedbed_contract::Time::ZERO, payload: Payload::Tick })
}

fn append(after: Position, terms: &[u64], term: u64, committed: u64) -> Sent {
    let entries = terms.iter().copied().map(entry).collect();
    let last = committed.checked_sub(after.index + 1).and_then(|place| terms.get(place as usize));
    Message::Append { term, after, entries, committed: at(last.copied().unwrap_or_default(), committed) }
}

/// A follower whose log has entries of these terms.
fn follower(terms: &[u64]) -> Network {
    let mut network = Network::new(3);
    let term = terms.last().copied().unwrap_or(1);
    hear(&mut network, append(Position::default(), terms, term, 0));
    network
}

/// Gives node 0 a message of node 1, and returns its answers.
fn hear(network: &mut Network, message: Sent) -> Vec<Sent> {
    network.step(0, Input::Message { from: NodeId(1), message, blob: None });
    network.queue.drain(..).filter(|(_, to, ..)| *to == NodeId(1)).map(|(_, _, message, _)| message).collect()
}

/// 5.3: the leader appends the command, and sends it to all others at the same time.
#[test]
fn a_leader_sends_a_new_entry_to_all_followers() {
    let mut network = Network::new(3);
    network.campaign(0);
    network.write(0, 7);
    let to: Vec<NodeId> = network
        .queue
        .iter()
        .filter(|(_, _, message, _)| matches!(message, Message::Append { entries, .. } if entries.len() == 1))
        .map(|(_, to, ..)| *to)
        .collect();
    assert_eq!(to, [NodeId(1), NodeId(2)]);
    assert_eq!(network.node(0).committed(), 1);
}

/// 5.3: an entry is committed once a majority has it.
#[test]
fn a_leader_commits_with_a_majority() {
    for (nodes, unreachable, is_committed) in
        [(1, 0, true), (3, 1, true), (3, 2, false), (5, 2, true), (5, 3, false)]
    {
        let mut network = Network::new(nodes);
        network.campaign(0);
        network.cut = (0..unreachable).map(|node| NodeId(nodes - 1 - node)).collect();
        let command = network.write(0, 7);
        network.run();
        assert_eq!(network.reply(command).is_some(), is_committed, "{nodes} {unreachable}");
    }
}

/// 5.3: committing an entry commits all entries before it, those of other leaders, too.
#[test]
fn a_leader_commits_the_entries_of_earlier_terms_with_its_own() {
    let mut network = Network::with_an_unsent_entry();
    network.campaign(0);
    network.beat(0, 8);
    assert_eq!((network.list(0), network.list(1)), (&[7][..], &[7][..]));
}

/// 5.3: a follower learns from the leader what is committed, and applies it in order.
#[test]
fn a_follower_commits_what_the_leader_has_committed() {
    for committed in 0..4 {
        let mut network = Network::new(3);
        hear(&mut network, append(Position::default(), &[1, 1, 1], 1, committed));
        assert_eq!(network.node(0).committed(), committed);
    }
}

/// 5.3: a follower refuses entries that do not follow on one that it has.
#[test]
fn a_follower_refuses_entries_after_one_that_it_lacks() {
    for (after, lacks) in [
        (at(0, 0), false),
        (at(1, 1), false),
        (at(2, 2), false),
        (at(1, 2), true),
        (at(4, 4), true),
        (at(3, 3), true),
    ] {
        let mut network = follower(&[1, 2]);
        let answers = hear(&mut network, append(after, &[], 2, 0));
        let is_lacking = answers.iter().any(|answer| matches!(answer, Message::Lacking { .. }));
        assert_eq!(is_lacking, lacks, "{after:?}: {answers:?}");
    }
}

/// 5.3: entries that conflict with the leader's are removed, with all that follow them. Others stay.
#[test]
fn a_follower_takes_over_the_entries_of_its_leader() {
    for (after, entries, terms) in [
        (at(2, 2), &[3][..], &[1, 2, 3][..]),
        (at(1, 1), &[3, 4], &[1, 3, 4]),
        (at(0, 0), &[1], &[1, 2]),
        (at(0, 0), &[3], &[3]),
    ] {
        let mut network = follower(&[1, 2]);
        hear(&mut network, append(after, entries, 4, 0));
        assert_eq!(network.terms(0), terms, "{after:?} {entries:?}");
    }
}

/// 5.3, figure 7: a leader brings the logs of its followers in line with its own, whatever they lack or have too many.
#[test]
fn a_leader_repairs_the_logs_of_figure_7() {
    let leader = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    for terms in [
        &[1, 1, 1, 4, 4, 5, 5, 6, 6][..],
        &[1, 1, 1, 4],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
        &[1, 1, 1, 4, 4, 4, 4],
        &[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    ] {
        let mut network = Network::new(3);
        for (node, log) in [(0, &leader[..]), (1, terms), (2, &leader[..])] {
            let message = append(Position::default(), log, 8, 0);
            network.step(node, Input::Message { from: NodeId(9), message, blob: None });
        }
        network.queue.clear();
        network.campaign(0);
        network.beat(0, 8);
        let expected: Vec<u64> = leader.iter().copied().chain([network.node(0).term()]).collect();
        assert_eq!((network.terms(0), network.terms(1)), (expected.clone(), expected), "{terms:?}");
    }
}

/// 5.4.1: a voter refuses a candidate whose log is behind its own.
#[test]
fn a_voter_compares_the_logs() {
    for (log, last, granted) in [
        (&[1][..], at(1, 1), true),
        (&[1], at(1, 2), true),
        (&[1, 1], at(1, 1), false),
        (&[1], at(2, 1), true),
        (&[1, 1], at(2, 1), true),
        (&[2], at(1, 1), false),
        (&[2], at(1, 2), false),
        (&[2, 1], at(1, 1), false),
    ] {
        let mut network = follower(log);
        network.pass(seedbed_contract::Duration::from_secs(1));
        let message = raft::Message::RequestVote { term: 9, last };
        let answers = hear(&mut network, Message::Election { message, tip: Tip::default() });
        let vote = answers.iter().find_map(|answer| match answer {
            Message::Election { message: raft::Message::Vote { granted, .. }, .. } => Some(*granted),
            _ => None,
        });
        assert_eq!(vote, Some(granted), "{log:?} {last:?}");
    }
}

/// 5.4.2, figure 8: replicas of an entry of an earlier term do not commit it. An entry of the leader's own term does.
#[test]
fn only_entries_of_the_present_term_are_committed_by_counting() {
    let mut network = Network::with_an_unsent_entry();
    network.pass(seedbed_contract::Duration::from_secs(1));
    network.step(0, Input::Timer { timer: crate::Timer::Election(raft::Timer::Election) });
    // Both followers have the old entry by now, but not yet the first entry of the new term.
    let before = network.node(0).committed();
    while let Some((from, to, message, blob)) = network.queue.pop_front() {
        if matches!(message, Message::Appended { matched, .. } if matched > 2) {
            continue;
        }
        network.step(to.0, Input::Message { from, message, blob });
    }
    assert_eq!(network.node(0).committed(), before);
    network.beat(0, 8);
    assert!(matches!(network.reply(1), Some(Outcome::Done { answer: 7, .. })), "{:?}", network.reply(1));
}
