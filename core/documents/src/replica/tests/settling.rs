//! Removed fields, and what former members leave behind.

use super::*;

const C: usize = 2;
const ALL: [usize; 3] = [A, B, C];

/// Gives these replicas time for all that they can do without the others.
pub(super) fn settle(net: &mut Net, nodes: &[usize]) {
    for _ in 0..6 {
        for &node in nodes {
            nodes.iter().filter(|other| **other != node).for_each(|other| net.sync(node, *other));
            net.with(node, |replica, cx| replica.collect_tombstones(cx));
        }
    }
}

pub(super) fn tell_members(net: &mut Net, nodes: &[usize], members: &[usize]) {
    let voters = members.iter().map(|member| NodeId(*member as u32)).collect();
    let members = Members { epoch: 1, voters, others: Arc::new([]) };
    nodes.iter().for_each(|node| net.step(*node, Input::Members(members.clone())));
    net.deliver(&mut |_, message| Some(message));
}

/// C has changed a field, and A has removed it later, unaware of that.
pub(super) fn with_concurrent_removal() -> Net {
    let mut net = Net::new(3, &parameters(Method::Auto));
    net.put(A, 1, r#"{"x":1,"y":1}"#);
    settle(&mut net, &ALL);
    net.patch(C, 1, r#"{"x":2,"z":2}"#);
    net.patch(A, 1, r#"{"x":null,"y":null}"#);
    net
}

pub(super) fn collects_at_next_patch(net: &mut Net) -> bool {
    net.patch(A, 1, "{}");
    net.state(A, 1).stamps().iter().all(|(path, _)| path.to_string() != "/y")
}

#[test]
fn a_removed_field_waits_for_all_members_and_their_upgrade() {
    let mut net = with_concurrent_removal();
    let backup = net.logs[C].clone();
    settle(&mut net, &[A, B]);
    assert!(!collects_at_next_patch(&mut net));
    net.version = Replica::EARLIEST;
    settle(&mut net, &ALL);
    assert!(!collects_at_next_patch(&mut net));
    net.version = Replica::VERSION;
    assert!(collects_at_next_patch(&mut net));
    settle(&mut net, &ALL);

    net.logs[C] = backup;
    net.restart(C);
    net.patch(C, 1, r#"{"z":3}"#);
    settle(&mut net, &ALL);
    for node in ALL {
        assert_eq!(net.value(node, 1, "").unwrap(), r#"{"z":3}"#);
    }
}

#[test]
fn replicas_converge_if_only_one_still_has_the_removal_that_defeats_a_write() {
    let mut net = with_concurrent_removal();
    tell_members(&mut net, &[A], &[A, B]);
    settle(&mut net, &[A, B]);
    assert!(collects_at_next_patch(&mut net));
    net.sync(B, C);
    settle(&mut net, &[A, B]);
    assert_eq!(net.value(A, 1, "").unwrap(), r#"{"z":2}"#);
    assert_eq!(net.state(A, 1), net.state(B, 1));
}

#[test]
fn a_fast_client_need_not_wait_for_rounds() {
    const KEYS: usize = 500;
    for nodes in [1, 3] {
        let mut net = Net::new(nodes, &parameters(Method::Auto));
        net.put(A, 1, "{}");
        for turn in 1..25 {
            let change = |key| format!(r#""{turn}-{key}":1,"{}-{key}":null"#, turn - 1);
            net.patch(A, 1, &format!("{{{}}}", (0..KEYS).map(change).collect::<Vec<_>>().join(",")));
            net.deliver(&mut |_, message| Some(message));
            assert!(net.state(A, 1).stamps().len() < 4 * KEYS);
        }
    }
}

/// C has written the documents 1 and 2. Only a push of the second has arrived, and A has deleted that.
pub(super) fn with_unconfirmed_tombstone(updates_win: bool) -> Net {
    let mut net = Net::new(3, &Parameters { updates_win, ..parameters(Method::Auto) });
    net.put(C, 1, "{}");
    net.put(C, 2, "{}");
    let changes = net.nodes[C].store().changed_since(0).split_off(1);
    net.step(A, Input::Message { from: NodeId(C as u32), message: Message::Push { changes }, blob: None });
    net.delete(A, 2);
    net
}

#[test]
fn tombstones_go_without_the_word_of_a_former_member_which_loses_no_write() {
    for updates_win in [false, true] {
        let mut net = with_unconfirmed_tombstone(updates_win);
        settle(&mut net, &[A, B]);
        assert!(!is_clean(&net));
        tell_members(&mut net, &[A, B], &[A, B]);
        settle(&mut net, &[A, B]);
        assert!(is_clean(&net));
        // After a restart, all nodes of the configuration are members again.
        [A, B].into_iter().for_each(|node| net.restart(node));
        settle(&mut net, &ALL);
        assert!(ALL.iter().all(|node| net.holds(*node, 1) && !net.holds(*node, 2)));
    }
}

#[test]
fn a_former_member_brings_nothing_back_through_one_that_still_admits_it() {
    for updates_win in [false, true] {
        let mut net = with_unconfirmed_tombstone(updates_win);
        tell_members(&mut net, &[A], &[A, B]);
        settle(&mut net, &[A, B]);
        assert_eq!(net.nodes[A].store().count("documents"), (0, 0));
        net.sync(C, B);
        tell_members(&mut net, &[B], &[A, B]);
        settle(&mut net, &[A, B]);
        for node in [A, B] {
            assert!(net.holds(node, 1));
            assert_eq!(net.nodes[node].store().count("documents"), (1, 0));
        }
    }
}

/// C has made a write that reached nobody. The others have collected the tombstone of a later one without C.
fn with_overtaken_write(updates_win: bool, synced: fn(&mut Net), overtaken: fn(&mut Net)) -> Net {
    let mut net = Net::new(3, &Parameters { updates_win, ..parameters(Method::Auto) });
    net.put(C, 1, r#"{"x":1}"#);
    synced(&mut net);
    settle(&mut net, &ALL);
    overtaken(&mut net);
    net.put(C, 2, "{}");
    let changes = net.nodes[C].store().changed_since(0).pop().into_iter().collect();
    net.step(A, Input::Message { from: NodeId(C as u32), message: Message::Push { changes }, blob: None });
    net.delete(A, 2);
    tell_members(&mut net, &[A, B], &[A, B]);
    settle(&mut net, &[A, B]);
    assert!(is_clean(&net));
    net
}

/// Both the return of C and a merge of all disks keep its write, and the deletion.
fn assert_write_survives(mut net: Net) {
    let survives = |net: &Net, node| {
        net.holds(node, 1) && net.value(node, 1, "/x").as_deref() == Some("2") && !net.holds(node, 2)
    };
    let disks = net.logs.clone();
    tell_members(&mut net, &ALL, &ALL);
    settle(&mut net, &ALL);
    assert!(ALL.iter().all(|node| survives(&net, *node)));

    let read =
        |node: usize| MergedReplicas::of(&net.nodes[A].config, NodeId(node as u32), disks[node].clone());
    for order in [[A, B, C], [A, C, B], [C, A, B]] {
        let mut merged = read(order[0]);
        assert!(order[1..].iter().all(|node| merged.merge(&read(*node)).is_empty()));
        let mut restored = Net::new(1, &parameters(Method::Auto));
        restored.logs[A] = merged.records().collect();
        restored.restart(A);
        assert!(survives(&restored, A), "{order:?}");
    }
}

#[test]
fn an_overtaken_patch_of_a_former_member_does_not_delete_its_document() {
    for updates_win in [false, true] {
        assert_write_survives(with_overtaken_write(updates_win, |_| {}, |net| net.patch(C, 1, r#"{"x":2}"#)));
    }
}

#[test]
fn an_overtaken_put_of_a_former_member_outlives_an_earlier_deletion() {
    for updates_win in [false, true] {
        let net =
            with_overtaken_write(updates_win, |net| net.delete(C, 1), |net| net.put(C, 1, r#"{"x":2}"#));
        assert_write_survives(net);
    }
}
