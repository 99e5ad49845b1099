//! The leading hub switches to the latest [rules](crate::hub::Rules) only when all hubs can apply them.
//!
//! Each term opens with rules that all supported releases know. Once all members speak version 5 or a later one, the leader
//! logs its decisions, which then stay. Those of version 4 differ only after a copy is lost, so while an older member is left, the leader
//! logs them before the first loss, or when it succeeds a leader that may have seen one.

use std::sync::Arc;

use super::Cx;
use super::hub_node::{HubNode, node};
use super::machine::Change;
use crate::hub::Event;

/// The version of the protocol from which hubs retry stranded tasks.
const RETRIES_STRANDED: u16 = 4;
/// The version of the protocol from which decisions outlast their term.
const LASTING_DECISIONS: u16 = 5;
/// The version of the protocol from which a worker may register while it runs copies.
pub(super) const BUSY_WORKERS_RETURN: u16 = 6;
/// The version of the protocol from which a native program has one run at a time.
pub(super) const ONE_RUN_AT_A_TIME: u16 = 7;
/// The version of the protocol from which tasks wait at their workers.
pub(super) const LINES_AT_WORKERS: u16 = 8;
/// The version of the protocol from which checkpoints have the jobs under any decisions.
pub(super) const JOBS_ALWAYS_SAVED: u16 = 9;
/// The version of the protocol from which a worker tells of its orderly stop.
pub(super) const ORDERLY_SHUTDOWN: u16 = 9;
/// The version of the protocol from which a worker asks again for the receipt of an output.
pub(super) const REPEATED_RECEIPTS: u16 = 9;
/// The version of the protocol from which a worker asks for data whose earlier transfer it has stopped.
pub(super) const ASKS_AGAIN: u16 = 9;
/// The version of the protocol from which the data of a copy in a line wait until all its cores are about to be free.
pub(super) const WIDE_COPIES_WAIT: u16 = 9;
/// The version of the protocol from which a worker repeats to all hubs which data it lacks.
pub(super) const REPORTS_TO_ALL_HUBS: u16 = 9;
/// The version of the protocol from which a copy leaves its worker's queue however it ends.
pub(super) const ANSWERED_COPIES_LEAVE: u16 = 9;
/// The version of the protocol from which a hub revokes no copy of a later leader.
pub(super) const SPARES_LATER_COPIES: u16 = 9;
/// The version of the protocol from which leaders tell their terms, and native programs need permits.
pub(super) const TERMS_AND_PERMITS: u16 = 10;

impl HubNode {
    /// Logs the rules that must not wait for a loss.
    pub(super) fn upgrade_rules_if_due(&mut self, cx: &mut Cx<'_>) {
        if cx.version >= LASTING_DECISIONS || self.log.term() > 1 {
            self.upgrade_rules(cx);
        }
    }

    /// Logs the latest rules that all hubs can apply, once in a term.
    pub(super) fn upgrade_rules(&mut self, cx: &mut Cx<'_>) {
        let version = cx.version;
        if !self.leads() || version < RETRIES_STRANDED || version <= self.upgraded_to {
            return;
        }
        self.upgraded_to = version;
        let mut rules = self.config.rules.for_protocol(version);
        let is_later = self.hub().rules().decisions_version() < rules.decisions_version();
        if rules.keeps_validation {
            rules = rules.with_validation(self.hub().rules().validation());
        }
        // With `keeps_validation`, the term has opened without rules, so the other parameters take effect only now.
        if is_later || rules.keeps_validation {
            let change = Arc::new(Change::Events(vec![rules.event()]));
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
                // No copy is lost, but recordings have the rules at this place.
                Event::Delayed { copies } => copies.iter().any(|copy| self.hub().is_wanted(*copy)),
                _ => false,
            }),
        }
    }
}
