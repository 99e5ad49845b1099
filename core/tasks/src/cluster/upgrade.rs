//! The leading hub switches to the latest [rules](crate::hub::Rules) only when all hubs can apply them.
//!
//! Each term opens with the rules that hubs of the previous release know. The latest ones differ only after a copy is lost, so the
//! leader logs them before the first loss, or when it succeeds a leader that may have seen one.

use std::sync::Arc;

use super::Cx;
use super::hub_node::{HubNode, node};
use super::machine::Change;
use crate::hub::Event;

/// The version of the protocol from which hubs retry stranded tasks.
const RETRIES_STRANDED: u16 = 4;

impl HubNode {
    /// Logs the latest rules, once in a term.
    pub(super) fn upgrade_rules(&mut self, cx: &mut Cx<'_>) {
        if self.leads() && !self.has_upgraded_rules && cx.version >= RETRIES_STRANDED {
            self.has_upgraded_rules = true;
            let change = Arc::new(Change::Events(vec![self.config.rules.event()]));
            self.with_log(|log, cx| log.change(change, cx), cx);
        }
    }

    /// Whether a change may report that a fault has cost a worker its copies. Saboteurs leave and drop copies on purpose.
    pub(super) fn may_lose_copies(&self, change: &Change) -> bool {
        let is_honest = |worker| self.config.saboteur(node(worker)).is_none();
        match change {
            Change::Join { worker, begun, .. } => {
                self.log.machine().begun(*worker).is_some_and(|known| known != *begun)
            }
            Change::Events(events) => events.iter().any(|event| match event {
                Event::WorkerLeft { worker } => is_honest(*worker),
                Event::Dropped { worker, copies } => {
                    is_honest(*worker) && copies.iter().any(|copy| self.hub().is_wanted(*copy))
                }
                _ => false,
            }),
        }
    }
}
