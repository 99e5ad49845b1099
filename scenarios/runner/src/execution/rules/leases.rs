//! The check `no-two-leases`.

use std::collections::BTreeMap;

use seedbed_contract::leadership::conditions::NO_TWO_LEASES;
use seedbed_contract::{Findings, NodeId, Time};

#[derive(Clone, Default)]
pub(super) struct LeaseChecker {
    /// The expiry of each lease that may still be valid, by the clock of its node.
    expiries: BTreeMap<NodeId, Time>,
    pub(super) case_count: u64,
}

impl LeaseChecker {
    /// Checks a node's lease after its step. Two leases overlap exactly if one is valid when the other begins, so steps suffice.
    pub(super) fn on_step(
        &mut self,
        node: NodeId,
        end: Option<Time>,
        clock: &dyn Fn(NodeId) -> Time,
        now: Time,
        findings: &mut Findings,
    ) {
        let Some(end) = end.filter(|end| *end > clock(node)) else { return self.remove_lease(node) };
        if self.expiries.insert(node, end) == Some(end) {
            return;
        }
        self.case_count += 1;
        self.expiries.retain(|holder, end| *holder == node || *end > clock(*holder));
        if let Some((other, end)) = self.expiries.iter().find(|(holder, _)| **holder != node) {
            findings.violation(NO_TWO_LEASES.name, now, || {
                format!(
                    "{node} gets a lease while {other} holds one for another {}",
                    end.since(clock(*other))
                )
            });
        }
    }

    pub(super) fn remove_lease(&mut self, node: NodeId) {
        self.expiries.remove(&node);
    }
}
