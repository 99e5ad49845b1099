//! Members that return after removals were forgotten. `tests/quick/sync/readmissions` draws such cases.

use super::settling::{
    collects_at_next_patch, settle, tell_members, with_concurrent_removal, with_unconfirmed_tombstone,
};
use super::*;

const C: usize = 2;
const ALL: [usize; 3] = [A, B, C];

/// Without C, the others have collected a removal that defeats its patch.
fn with_forgotten_removal() -> Net {
    let mut net = with_concurrent_removal();
    tell_members(&mut net, &[A, B], &[A, B]);
    settle(&mut net, &[A, B]);
    assert!(collects_at_next_patch(&mut net));
    settle(&mut net, &[A, B]);
    net
}

fn rounds(net: &mut Net) {
    (0..30).for_each(|nth| net.round(nth % 3));
}

fn is_refused(net: &Net, node: usize) -> bool {
    net.nodes[node].unready().is_some_and(|why| why.contains("docs compare"))
}

fn merge_disks(net: &Net, order: &[usize]) -> (Net, usize) {
    let read =
        |node: usize| MergedReplicas::of(&net.nodes[A].config, NodeId(node as u32), net.logs[node].clone());
    let mut merged = read(order[0]);
    let warnings = order[1..].iter().map(|node| merged.merge(&read(*node)).len()).sum();
    let mut restored = Net::new(1, &parameters(Method::Auto));
    restored.logs[A] = merged.records().collect();
    restored.restart(A);
    (restored, warnings)
}

#[test]
fn a_refused_member_writes_nothing_and_syncs_again_with_an_empty_disk() {
    let mut net = with_forgotten_removal();
    let disk = net.logs[C].clone();
    tell_members(&mut net, &ALL, &ALL);
    net.put(A, 2, "{}");
    net.ask(
        A,
        Command::CreateCollection { collection: "other".parse().unwrap(), schema: Default::default() },
    );
    rounds(&mut net);
    assert!(is_refused(&net, C) && matches!(net.try_patch(C, 1, "{}"), Reply::Refused(_)));
    assert_eq!(net.logs[C], disk);
    assert_eq!(net.value(A, 1, "").unwrap(), "{}");

    net.logs[C].clear();
    net.begin_life(C);
    [A, B].into_iter().for_each(|node| net.step(node, Input::Link { peer: NodeId(C as u32), up: true }));
    rounds(&mut net);
    assert!(net.nodes[C].unready().is_none() && net.holds(C, 2));
}

#[test]
fn a_member_that_has_lost_its_disk_takes_nothing_from_a_refused_one() {
    let mut net = with_forgotten_removal();
    tell_members(&mut net, &ALL, &ALL);
    rounds(&mut net);
    net.logs[B].clear();
    net.begin_life(B);
    net.step(C, Input::Link { peer: NodeId(B as u32), up: true });
    net.sync(B, C);
    net.step(A, Input::Link { peer: NodeId(B as u32), up: true });
    rounds(&mut net);
    assert!(is_refused(&net, C));
    assert_eq!([A, B].map(|node| net.value(node, 1, "").unwrap()), ["{}", "{}"]);
}

#[test]
fn a_refusal_ends_if_another_member_still_has_the_removal() {
    let mut net = with_concurrent_removal();
    tell_members(&mut net, &[A, B], &[A, B]);
    settle(&mut net, &[A, B]);
    assert!(collects_at_next_patch(&mut net));
    tell_members(&mut net, &[B], &ALL);
    net.sync(B, C);
    tell_members(&mut net, &[A], &ALL);
    rounds(&mut net);
    assert!(
        ALL.iter().all(|node| !is_refused(&net, *node) && net.value(*node, 1, "").unwrap() == r#"{"z":2}"#)
    );
}

#[test]
fn an_empty_member_that_has_passed_its_review_relays_nothing_of_an_unreviewed_one() {
    let mut net = with_forgotten_removal();
    tell_members(&mut net, &[C], &ALL);
    net.logs[B].clear();
    net.begin_life(B);
    tell_members(&mut net, &[B], &ALL);
    let voters = ALL.iter().map(|node| NodeId(*node as u32)).collect();
    net.step(A, Input::Members(Members { epoch: 1, voters, others: Arc::new([]) }));
    net.step(A, Input::Link { peer: NodeId(B as u32), up: true });
    net.queue.retain(|(_, to, _)| *to != C);
    net.deliver(&mut |_, message| Some(message));
    [(C, B), (B, C), (A, B)].into_iter().for_each(|(from, to)| net.sync(from, to));
    rounds(&mut net);
    assert!(is_refused(&net, C) && !is_refused(&net, B));
    assert_eq!([A, B].map(|node| net.value(node, 1, "").unwrap()), ["{}", "{}"]);
}

#[test]
fn a_review_does_not_wait_for_the_members_to_agree_on_the_version() {
    let mut net = with_forgotten_removal();
    net.version = REVIEWS_SINCE - 1;
    ALL.into_iter().for_each(|node| net.restart(node));
    tell_members(&mut net, &ALL, &ALL);
    assert!(is_refused(&net, C));
}

#[test]
fn an_earlier_release_syncs_until_it_brings_an_undecidable_document() {
    let mut net = with_forgotten_removal();
    let voters = ALL.iter().map(|node| NodeId(*node as u32)).collect();
    net.step(A, Input::Members(Members { epoch: 1, voters, others: Arc::new([]) }));
    let (_, _, Message::Review { id: session, catalogue, .. }) = net.queue.pop_front().unwrap() else {
        panic!("a review")
    };
    let message = Message::Closed { session, catalogue };
    net.step(A, Input::Message { from: NodeId(C as u32), message, blob: None });
    assert!(net.nodes[A].has_session(NodeId(C as u32), &name()));
    rounds(&mut net);
    assert!(net.nodes[A].reviews.refuse(NodeId(C as u32), &name()));
    assert_eq!(net.value(A, 1, "").unwrap(), "{}");
}

#[test]
fn a_new_member_confirms_the_writes_of_all_others_while_clients_write() {
    let mut net = Net::new(3, &parameters(Method::Auto));
    net.put(B, 1, "{}");
    net.sync(A, B);
    tell_members(&mut net, &ALL, &ALL);
    net.sync(C, A);
    net.put(B, 2, "{}");
    net.sync(C, B);
    assert!(net.nodes[C].indexes[&name()].confirmed.covers(net.state(B, 1).version()));
}

#[test]
fn a_review_reads_all_pages() {
    let mut net = with_forgotten_removal();
    // This one comes before the undecidable document, and fills a page.
    net.put(C, 0, &format!(r#"{{"text":"{}"}}"#, "x".repeat(BATCH_BYTES)));
    tell_members(&mut net, &ALL, &ALL);
    assert!(is_refused(&net, C));
}

#[test]
fn a_document_of_a_life_that_is_no_longer_listed_does_not_return() {
    let mut net = Net::new(3, &parameters(Method::Auto));
    net.put(A, 1, "{}");
    settle(&mut net, &ALL);
    net.delete(A, 1);
    for life in 0..260 {
        net.restart(A);
        net.put(A, 2, &format!(r#"{{"life":{life}}}"#));
        net.sync(A, B);
    }
    tell_members(&mut net, &[A, B], &[A, B]);
    settle(&mut net, &[A, B]);
    // A replica that does not recognize a tombstone takes it back, so both must remove it at once.
    net.sync(A, B);
    net.sync(B, A);
    [A, B].into_iter().for_each(|node| net.with(node, |replica, cx| replica.collect_tombstones(cx)));
    assert_eq!(net.nodes[A].store().count("documents"), (1, 0));
    tell_members(&mut net, &ALL, &ALL);
    rounds(&mut net);
    assert!(is_refused(&net, C) && !net.holds(A, 1) && !net.holds(B, 1));
}

#[test]
fn nobody_can_speak_for_a_present_member() {
    let mut net = Net::new(3, &parameters(Method::Auto));
    tell_members(&mut net, &ALL, &ALL);
    settle(&mut net, &ALL);
    net.put(B, 1, "{}");
    let write = vec![net.state(B, 1).version()];
    let lie = FormerWrites { epoch: Stamp::ZERO, claimed: write.clone(), confirmed: write };
    let message = Message::FormerWrites {
        session: SessionId { opener: NodeId(LIAR as u32), number: 0 },
        collection: name(),
        catalogue: 0,
        writes: lie,
    };
    net.step(A, Input::Message { from: NodeId(LIAR as u32), message, blob: None });
    settle(&mut net, &ALL);
    assert!(ALL.iter().all(|node| net.holds(*node, 1)));
}

#[test]
fn a_merge_of_disks_warns_of_a_field_that_may_be_back() {
    let net = with_forgotten_removal();
    assert_eq!(merge_disks(&net, &[A, B]).1, 0);
    assert!(merge_disks(&net, &[A, C]).1 > 0 && merge_disks(&net, &[C, A]).1 > 0);
}

#[test]
fn a_merge_of_disks_keeps_a_document_that_may_have_been_deleted_and_warns() {
    let mut net = with_unconfirmed_tombstone(false);
    tell_members(&mut net, &[A, B], &[A, B]);
    settle(&mut net, &[A, B]);
    let forgotten =
        store::Record::Deleted { collection: name(), epoch: Stamp::ZERO, since: 1, deletions: Vec::new() };
    net.logs[A].push(Record::Store(forgotten));
    net.logs[B].clear();
    for order in [[A, B, C], [B, A, C], [C, B, A]] {
        let (restored, warnings) = merge_disks(&net, &order);
        assert!(restored.holds(A, 1) && warnings > 0, "{order:?}");
    }
}
