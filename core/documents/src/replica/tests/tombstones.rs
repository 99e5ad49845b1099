//! Deletions: when tombstones go, and what comes back.

use super::*;

#[test]
fn tombstones_go_when_everybody_has_them_and_stay_gone() {
    for &method in Method::ALL.iter().filter(|method| **method != Method::Overwrite) {
        let mut net = Net::new(3, &parameters(method));
        net.put(A, 1, r#"{"a":1}"#);
        net.sync(A, B);
        let old = net.nodes[B].store().state("documents", DocumentId::numbered(1)).unwrap().clone();
        net.sync(B, 2);
        net.delete(2, 1);
        for _ in 0..20 {
            assert!(!(0..3).all(|node| net.holds(node, 1)));
            (0..3).for_each(|node| net.round(node));
        }
        assert!(is_clean(&net), "{method:?}");
        // A message that was very long on its way, before and after a new life.
        for node in [A, B, 2] {
            let change = Change::Document {
                collection: name(),
                epoch: Stamp::ZERO,
                id: DocumentId::numbered(1),
                state: old.clone(),
            };
            let push = || Message::Push { changes: vec![change.clone()] };
            let from = NodeId((node as u32 + 1) % 3);
            net.step(node, Input::Message { from, message: push(), blob: None });
            assert!(!net.holds(node, 1), "{method:?}");
            net.restart(node);
            net.step(node, Input::Message { from, message: push(), blob: None });
            assert!(!net.holds(node, 1), "{method:?}, in a new life");
        }
        // And the name can be used again.
        net.put(B, 1, r#"{"b":1}"#);
        net.sync(B, A);
        assert!(net.holds(A, 1));
    }
}

#[test]
fn tombstones_that_go_by_time_bring_the_dead_back() {
    let ttl = Parameters {
        tombstones: Tombstones::Ttl,
        ttl: Duration::from_millis(50),
        ..parameters(Method::Range)
    };
    let mut net = Net::new(2, &ttl);
    net.put(A, 1, r#"{"a":1}"#);
    net.sync(A, B);
    net.delete(A, 1);
    net.now += 1_000_000_000;
    net.with(A, |replica, cx| replica.collect_tombstones(cx));
    net.sync(A, B);
    assert!(net.holds(A, 1) && net.holds(B, 1));
}

#[test]
fn who_lost_its_disk_gets_back_what_it_wrote() {
    for method in [Method::Delta, Method::Range, Method::Auto] {
        let mut net = Net::new(3, &parameters(method));
        net.put(A, 1, r#"{"a":1}"#);
        (0..6).for_each(|nth| net.round(nth % 3));
        assert!(net.holds(B, 1) && net.holds(2, 1));
        net.logs[A].clear();
        net.restart(A);
        // A write of the new life says nothing of those of the old one.
        net.put(A, 2, r#"{"a":2}"#);
        (0..20).for_each(|nth| net.round(nth % 3));
        assert!((0..3).all(|node| net.holds(node, 1) && net.holds(node, 2)), "{method:?}");
    }
}

/// `PROPTEST_RNG_SEED=483029966` found this.
#[test]
fn a_late_patch_from_a_lost_disk_does_not_delete_its_document() {
    let mut net = Net::new(3, &Parameters { updates_win: true, ..parameters(Method::Auto) });
    let push = |net: &Net| Message::Push {
        changes: net.nodes[A].store().changed_since(0).pop().into_iter().collect(),
    };
    net.put(A, 1, r#"{"x":1}"#);
    (0..6).for_each(|nth| net.round(nth % 3));
    net.patch(A, 1, r#"{"x":2}"#);
    let late = push(&net);
    net.put(A, 2, "{}");
    net.step(B, Input::Message { from: NodeId(A as u32), message: push(&net), blob: None });
    net.logs[A].clear();
    net.restart(A);
    (0..20).for_each(|nth| net.round(nth % 3));
    net.step(A, Input::Message { from: NodeId(B as u32), message: late, blob: None });
    (0..20).for_each(|nth| net.round(nth % 3));
    assert!((0..3).all(|node| net.holds(node, 1)));
}

/// Document 1 is created where deletions win. Then a concurrent schema in which updates win replaces that one, and `writer` deletes the
/// document and creates it again. In the rounds between, the replicas remove the tombstone one after the other.
fn used_again_after_conflicting_schemas(rounds: usize, writer: usize) -> Net {
    let mut net = Net::new(3, &Parameters { collections: Vec::new(), ..parameters(Method::Auto) });
    for (node, deletes) in [(A, crate::Deletes::Win), (B, crate::Deletes::YieldToUpdates)] {
        net.pass(1_000_000);
        let schema = crate::Schema::new(deletes, []).unwrap();
        assert_eq!(net.ask(node, Command::CreateCollection { collection: name(), schema }), Reply::Done);
    }
    net.put(A, 1, r#"{"old":1}"#);
    (0..9).for_each(|nth| net.round(nth % 3));
    net.delete(writer, 1);
    (0..rounds).for_each(|nth| net.round(nth % 3));
    net.put(writer, 1, r#"{"new":1}"#);
    net
}

fn rounds_and_writers() -> impl Iterator<Item = (usize, usize)> {
    (0..12).flat_map(|rounds| [A, B, 2].map(|writer| (rounds, writer)))
}

/// `PROPTEST_RNG_SEED=803923173` led to this.
#[test]
fn an_id_can_be_used_again_after_conflicting_schemas() {
    for (rounds, writer) in rounds_and_writers() {
        let mut net = used_again_after_conflicting_schemas(rounds, writer);
        (0..20).for_each(|nth| net.round(nth % 3));
        for replica in &net.nodes {
            let body = replica.store().get("documents", DocumentId::numbered(1)).map(|it| it.body().value());
            assert_eq!(body.map(|body| body["new"] == 1), Ok(true), "{rounds} rounds, writer {writer}");
        }
    }
}

#[test]
fn such_a_document_can_be_deleted_again() {
    let push = |net: &mut Net, from: usize| {
        for to in (0..3).filter(|to| *to != from) {
            let changes = net.nodes[from].store().changed_since(0).pop().into_iter().collect();
            net.step(
                to,
                Input::Message { from: NodeId(from as u32), message: Message::Push { changes }, blob: None },
            );
        }
    };
    for (rounds, writer) in rounds_and_writers() {
        for is_replaced_first in [false, true] {
            let mut net = used_again_after_conflicting_schemas(rounds, writer);
            push(&mut net, writer);
            if is_replaced_first {
                net.put(writer, 1, "{}");
            }
            net.delete(writer, 1);
            push(&mut net, writer);
            for nth in 0..20 {
                assert!(
                    !(0..3).any(|node| net.holds(node, 1)),
                    "{rounds} rounds, writer {writer}, then {nth}"
                );
                net.round(nth % 3);
            }
        }
    }
}
