//! A replica is ready after its first sync, and while it has memory.

use seedbed_contract::GaugeValue;
use seedbed_contract::settings::Bytes;

use super::*;
use crate::Refusal;

fn connect(net: &mut Net, nodes: [usize; 2]) {
    for [node, peer] in [nodes, [nodes[1], nodes[0]]] {
        net.step(node, Input::Link { peer: NodeId(peer as u32), up: true });
    }
    net.deliver(&mut |_, message| Some(message));
}

/// What the metrics of replica A say about each other one.
fn failing_collections(net: &Net) -> Vec<GaugeValue> {
    net.nodes[A].failure_gauges().map(|gauge| gauge.value).collect()
}

#[test]
fn a_new_cluster_is_ready_as_soon_as_its_replicas_are_connected() {
    let mut net = Net::new(3, &parameters(Method::Auto));
    assert_eq!(net.nodes[A].obstacle(), Some(Refusal::NotSynced));
    connect(&mut net, [A, B]);
    assert_eq!((net.nodes[A].obstacle(), net.nodes[B].obstacle()), (None, None));
    let alone = Net::new(3, &Parameters { alone: true, ..parameters(Method::Auto) });
    assert_eq!(alone.nodes[A].obstacle(), None);
}

#[test]
fn a_replica_that_has_lost_its_disk_is_ready_when_it_has_the_documents_again() {
    let mut net = Net::new(2, &parameters(Method::Auto));
    connect(&mut net, [A, B]);
    (0..5_000).for_each(|id| net.put(A, id, "{\"text\":\"something that takes more than one batch\"}"));
    net.sync(A, B);
    net.logs[B].clear();
    net.begin_life(B);
    for [node, peer] in [[A, B], [B, A]] {
        net.step(node, Input::Link { peer: NodeId(peer as u32), up: true });
    }
    while let Some((from, to, message)) = net.queue.pop_front() {
        let is_whole = net.nodes[B].store().count("documents").0 == 5_000;
        assert!(is_whole || net.nodes[B].obstacle() == Some(Refusal::NotSynced));
        net.step(to, Input::Message { from: NodeId(from as u32), message, blob: None });
    }
    assert_eq!(net.nodes[B].obstacle(), None);
}

#[test]
fn a_replica_with_data_that_reaches_nobody_is_ready_after_a_while() {
    let mut net = Net::new(2, &parameters(Method::Auto));
    net.put(A, 1, "{}");
    net.begin_life(A);
    net.queue.clear();
    net.step(A, Input::Timer { timer: Timer::Round });
    assert_eq!(net.nodes[A].obstacle(), Some(Refusal::NotSynced));
    net.now += 5_000_000_000;
    net.step(A, Input::Timer { timer: Timer::Round });
    assert_eq!(net.nodes[A].obstacle(), None);
}

#[test]
fn a_replica_without_memory_takes_nothing_and_catches_up_later() {
    let mut net = Net::new(2, &parameters(Method::Auto));
    connect(&mut net, [A, B]);
    let mut config = (*net.nodes[B].config).clone();
    config.parameters.memory = Bytes(100_000);
    net.nodes[B].config = Arc::new(config);
    let text = format!("{{\"text\":\"{}\"}}", "x".repeat(9_000));
    (0..30).for_each(|id| net.put(A, id, &text));
    net.sync(A, B);
    let held = (0..30).filter(|id| net.holds(B, *id)).count();
    assert!((5..15).contains(&held), "{held}");
    let put = Command::PutDocument {
        collection: name(),
        id: DocumentId::numbered(99),
        document: Json::parse("{}").unwrap(),
        expected: None,
    };
    assert!(matches!(net.ask(B, put), Reply::Refused(Refusal::NoMemory { .. })));
    assert!(matches!(net.nodes[B].obstacle(), Some(Refusal::NoMemory { .. })));
    (0..3).for_each(|_| net.sync(A, B));
    net.sweep(|_| false);
    assert_eq!(failing_collections(&net), [GaugeValue::Number(1)]);
    (0..30).filter(|id| *id != 7).for_each(|id| net.delete(A, id));
    for _ in 0..20 {
        net.round(A);
        net.round(B);
        net.sweep(|_| false);
    }
    assert!(net.holds(B, 7) && !net.holds(B, 8));
    assert_eq!(failing_collections(&net), [GaugeValue::Number(0)]);
    assert_eq!(net.nodes[B].obstacle(), None);
}

/// Tombstones take nearly as much memory as documents without text.
#[test]
fn deletions_make_room_for_small_documents() {
    let mut net = Net::new(2, &parameters(Method::Auto));
    connect(&mut net, [A, B]);
    let mut config = (*net.nodes[B].config).clone();
    config.parameters.memory = Bytes(100_000);
    net.nodes[B].config = Arc::new(config);
    (0..200).for_each(|id| net.put(A, id, "{}"));
    net.sync(A, B);
    assert!(matches!(net.nodes[B].obstacle(), Some(Refusal::NoMemory { .. })));
    (0..190).for_each(|id| net.delete(A, id));
    for _ in 0..20 {
        net.round(A);
        net.round(B);
    }
    assert_eq!(net.nodes[B].obstacle(), None);
    assert!((190..200).all(|id| net.holds(B, id)));
}
