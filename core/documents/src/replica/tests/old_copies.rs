//! Replicas that start with an old copy of their disk.

use super::*;
use crate::{Deletes, FieldKind, Schema};

const METHODS: [Method; 3] = [Method::Delta, Method::Range, Method::Auto];

fn rounds(net: &mut Net) {
    (0..30).for_each(|nth| net.round(nth % 3));
}

fn same(net: &Net) -> bool {
    let total = |node: usize| net.nodes[node].entries(&name()).map(EntrySet::total);
    total(A) == total(B) && total(B) == total(2)
}

#[test]
fn documents_come_back_and_deleted_ones_do_not() {
    for method in METHODS {
        let mut net = Net::new(3, &parameters(method));
        (0..10).for_each(|id| net.put(A, id, r#"{"a":1}"#));
        rounds(&mut net);
        let copy = net.logs[A].clone();
        (10..20).for_each(|id| net.put(A, id, r#"{"a":2}"#));
        (0..3).for_each(|id| net.delete(B, id));
        rounds(&mut net);
        assert!(is_clean(&net) && same(&net), "{method:?}");
        net.logs[A] = copy;
        net.restart(A);
        // One of them was deleted; the replica cannot know that yet.
        (20..25).for_each(|id| net.put(A, id, r#"{"a":3}"#));
        net.put(A, 2, r#"{"a":3}"#);
        rounds(&mut net);
        rounds(&mut net);
        assert!(same(&net), "{method:?}");
        for id in 0..25 {
            assert_eq!(net.holds(A, id), id > 2, "{method:?}, document {id}");
        }
    }
}

/// Each copy has another life of one document, and both lives were deleted.
#[test]
fn two_old_copies_bring_back_no_life_of_a_document() {
    const C: usize = 2;
    for method in METHODS {
        let mut net = Net::new(3, &parameters(method));
        let mut copies = Vec::new();
        for node in [B, C] {
            net.put(A, 0, r#"{"a":1}"#);
            rounds(&mut net);
            copies.push((node, net.logs[node].clone()));
            net.delete(A, 0);
            rounds(&mut net);
            assert!(is_clean(&net), "{method:?}");
        }
        for (node, copy) in copies {
            net.logs[node] = copy;
            net.restart(node);
        }
        net.sync(A, B);
        net.sync(A, C);
        rounds(&mut net);
        rounds(&mut net);
        assert!(same(&net) && !net.holds(A, 0), "{method:?}");
    }
}

/// A replica alone, with an old copy each time: nobody can tell it what it lacks before it writes.
#[test]
fn increments_and_elements_survive_old_copies() {
    for method in METHODS {
        let mut net = counted(method);
        let mut sum = 0;
        for turn in 0..12 {
            let copy = net.logs[A].clone();
            change(&mut net, A, turn * 10);
            change(&mut net, B, turn * 10 + 1);
            sum += 2;
            rounds(&mut net);
            if turn % 3 == 0 {
                net.logs[A] = copy;
                net.restart(A);
                change(&mut net, A, turn * 10 + 2);
                sum += 1;
                rounds(&mut net);
            }
            assert!(same(&net), "{method:?}");
            let (count, tags) = read(&net, turn as usize % 3);
            assert_eq!((count, tags), (sum, sum as usize), "{method:?}, turn {turn}");
        }
    }
}

/// Counters hold one contribution of each replica, and states do not grow with the number of starts.
#[test]
fn many_lives_leave_short_states() {
    let mut net = counted(Method::Auto);
    for turn in 0..60 {
        let node = turn as usize % 3;
        change(&mut net, node, 1);
        rounds(&mut net);
        change(&mut net, node, 1);
        net.restart(node);
    }
    rounds(&mut net);
    assert!(same(&net));
    assert_eq!(read(&net, A), (120, 1));
    let state = net.nodes[A].store().state("documents", DocumentId::numbered(1)).unwrap();
    assert!(state.seen().len() <= 3 * 17, "{} writers", state.seen().len());
    assert!(state.as_bytes().len() < 1_000, "{} bytes", state.as_bytes().len());
    let versions = net.nodes[A].entries(&name()).unwrap().versions().len();
    assert!(versions <= 3 * 17, "{versions} writers");
}

/// The numbers of lost changes are given to new ones, which the reader does not have.
#[test]
fn a_token_of_the_feed_from_lost_changes_is_refused() {
    let mut net = Net::new(3, &parameters(Method::Auto));
    let token = |net: &mut Net| {
        let read = Command::ReadChanges { collection: name(), after: None, limit: 0 };
        let Reply::Changes { next, .. } = net.ask(A, read) else { panic!("a feed") };
        Some(next)
    };
    net.put(A, 1, "{}");
    let kept = token(&mut net);
    let copy = net.logs[A].clone();
    (2..6).for_each(|id| net.put(A, id, "{}"));
    let lost = token(&mut net);
    net.logs[A] = copy;
    net.restart(A);
    (6..16).for_each(|id| net.put(A, id, "{}"));
    let read = |after| Command::ReadChanges { collection: name(), after, limit: 0 };
    assert_eq!(net.ask(A, read(lost)), Reply::Refused(Refusal::StaleToken));
    assert!(matches!(net.ask(A, read(kept)), Reply::Changes { documents, .. } if documents.len() == 10));
}

/// A document with a counter and a set.
fn counted(method: Method) -> Net {
    let no_collection = Parameters { collections: Vec::new(), ..parameters(method) };
    let mut net = Net::new(3, &no_collection);
    let fields = [("/n", FieldKind::Counter), ("/tags", FieldKind::Set)];
    let fields = fields.map(|(path, kind)| (path.parse().unwrap(), kind));
    let schema = Schema::new(Deletes::Win, fields).unwrap();
    assert_eq!(net.ask(A, Command::CreateCollection { collection: name(), schema }), Reply::Done);
    net.put(A, 1, "{}");
    for other in [B, 2] {
        net.sync(A, other);
        net.sync(A, other);
    }
    net
}

fn change(net: &mut Net, node: usize, tag: u64) {
    let patch = Json::parse(&format!(r#"{{"n":{{"$add":1}},"tags":{{"$add":[{tag}]}}}}"#)).unwrap();
    let id = DocumentId::numbered(1);
    let update = Command::UpdateDocument { collection: name(), id, patch, expected: None };
    assert!(matches!(net.ask(node, update), Reply::Written { .. }));
}

/// The counter, and the number of elements.
fn read(net: &Net, node: usize) -> (u64, usize) {
    let found = net.nodes[node].store().get("documents", DocumentId::numbered(1)).unwrap();
    let body: serde_json::Value = serde_json::from_str(found.body().as_str()).unwrap();
    (body["n"].as_u64().unwrap(), body["tags"].as_array().unwrap().len())
}
