//! Changes of members. The cases are those of etcd's `confchange/testdata` (github.com/etcd-io/raft).

use seedbed_contract::NodeId;

use crate::{MemberChange, MemberError, Membership};

/// Members as `new voters && old voters learners next learners`, without empty parts.
fn shown(members: &Membership) -> String {
    let list = |ids: &seedbed_contract::ordered::OrderedSet<NodeId>| {
        ids.iter().map(|id| id.0.to_string()).collect::<Vec<_>>().join(" ")
    };
    let mut text = list(&members.voters);
    for (name, ids) in
        [(" &&", &members.outgoing), (" learners", &members.learners), (" next", &members.learners_next)]
    {
        if !ids.is_empty() {
            text += &format!("{name} {}", list(ids));
        }
    }
    text
}

/// `v1` adds a voter, `l1` a learner, and `r1` removes a member.
fn changes(text: &str) -> Vec<MemberChange> {
    let change = |word: &str| {
        let node = NodeId(word[1..].parse().unwrap());
        match &word[..1] {
            "v" => MemberChange::Add(node),
            "l" => MemberChange::AddLearner(node),
            _ => MemberChange::Remove(node),
        }
    };
    text.split_whitespace().map(change).collect()
}

/// Carries out steps, each with the members after it or the error.
fn follow(steps: &[(&str, &str, Result<&str, MemberError>)]) {
    let mut members = Membership::default();
    for (step, text, expected) in steps {
        let done = match *step {
            "simple" => members.simple(&changes(text)),
            "enter" => members.enter(&changes(text)),
            _ => members.leave(),
        };
        assert_eq!(
            done.as_ref().map(shown),
            expected.as_ref().map(|text| (*text).to_owned()),
            "{step} {text}"
        );
        members = done.unwrap_or(members);
    }
}

use MemberError::{Changing, NoVoters, NotChanging, TooMany};

#[test]
fn joint_changes_are_entered_and_left_once() {
    follow(&[
        ("leave", "", Err(NotChanging)),
        ("enter", "", Err(NoVoters)),
        ("enter", "v1", Err(NoVoters)),
        ("simple", "v1", Ok("1")),
        ("leave", "", Err(NotChanging)),
        ("enter", "", Ok("1 && 1")),
        ("enter", "", Err(Changing)),
        ("leave", "", Ok("1")),
        ("leave", "", Err(NotChanging)),
        ("enter", "r1 v2 v3 l4", Ok("2 3 && 1 learners 4")),
        ("enter", "", Err(Changing)),
        ("enter", "v12", Err(Changing)),
        ("simple", "l15", Err(Changing)),
        ("leave", "", Ok("2 3 learners 4")),
        ("simple", "l9", Ok("2 3 learners 4 9")),
    ]);
}

#[test]
fn a_voter_that_becomes_a_learner_votes_until_the_change_ends() {
    follow(&[
        ("simple", "v1", Ok("1")),
        ("enter", "v2 l1", Ok("2 && 1 next 1")),
        ("leave", "", Ok("2 learners 1")),
    ]);
    follow(&[
        ("simple", "v1", Ok("1")),
        ("enter", "r1 r2 r9 v2 v3 v4 v2 v3 v4 l2 l2 r4 r4 l1 l1", Ok("3 && 1 learners 2 next 1")),
        ("leave", "", Ok("3 learners 1 2")),
    ]);
}

#[test]
fn without_a_joint_change_one_voter_differs_at_most() {
    follow(&[
        ("simple", "l1", Err(NoVoters)),
        ("simple", "v1", Ok("1")),
        ("simple", "v2 l3", Ok("1 2 learners 3")),
        ("simple", "r1 v5", Err(TooMany)),
        ("simple", "r1 r2", Err(NoVoters)),
        ("simple", "v3 v4", Err(TooMany)),
        ("simple", "l1 v5", Err(TooMany)),
        ("simple", "l1 l2", Err(NoVoters)),
        ("simple", "l2 l3 l4 l5", Ok("1 learners 2 3 4 5")),
        ("simple", "r1", Err(NoVoters)),
        ("simple", "r2 r3 r4 r5", Ok("1")),
    ]);
}

#[test]
fn a_change_that_is_made_already_changes_nothing() {
    follow(&[
        ("simple", "v1", Ok("1")),
        ("simple", "v1", Ok("1")),
        ("simple", "v2", Ok("1 2")),
        ("simple", "l1", Ok("2 learners 1")),
        ("simple", "l1", Ok("2 learners 1")),
        ("simple", "r1", Ok("2")),
        ("simple", "r1", Ok("2")),
        ("simple", "v3", Ok("2 3")),
        ("simple", "r3", Ok("2")),
        ("simple", "r3", Ok("2")),
        ("simple", "r4", Ok("2")),
    ]);
    follow(&[
        ("simple", "v1", Ok("1")),
        ("simple", "v2", Ok("1 2")),
        ("simple", "v3", Ok("1 2 3")),
        ("simple", "l1 v1", Ok("1 2 3")),
        ("simple", "l2", Ok("1 3 learners 2")),
        ("simple", "v2 l2", Ok("1 3 learners 2")),
        ("simple", "v2", Ok("1 2 3")),
    ]);
}
