//! The disks of stopped replicas are merged.

use super::*;

#[test]
fn disks_of_different_ages_merge_in_any_order_without_losses_or_returns() {
    const C: usize = 2;
    let mut net = Net::new(3, &parameters(Method::Auto));
    let rounds = |net: &mut Net| (0..30).for_each(|nth| net.round(nth % 3));
    (0..5).for_each(|id| net.put(A, id, r#"{"a":1}"#));
    rounds(&mut net);
    let old_copy = net.logs[C].clone();
    net.delete(B, 0);
    net.delete(B, 1);
    rounds(&mut net);
    assert!(is_clean(&net));
    // No other replica hears of these.
    net.put(A, 1, r#"{"a":2}"#);
    net.put(A, 5, r#"{"a":2}"#);
    net.put(B, 6, r#"{"a":2}"#);
    net.delete(B, 2);
    let disks = [net.logs[A].clone(), net.logs[B].clone(), old_copy];
    let read =
        |node: usize| MergedReplicas::of(&net.nodes[A].config, NodeId(node as u32), disks[node].clone());
    for order in [[A, B, C], [A, C, B], [B, A, C], [B, C, A], [C, A, B], [C, B, A]] {
        let mut merged = read(order[0]);
        for node in &order[1..] {
            assert!(merged.merge(&read(*node)).is_empty(), "{order:?}");
        }
        let mut restored = Net::new(1, &parameters(Method::Auto));
        restored.logs[A] = merged.records().collect();
        restored.restart(A);
        let alive: Vec<u64> = (0..7).filter(|id| restored.holds(A, *id)).collect();
        assert_eq!(alive, [1, 3, 4, 5, 6], "{order:?}");
    }
}
