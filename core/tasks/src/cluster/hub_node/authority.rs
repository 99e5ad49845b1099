//! What the leading hub tells workers of its right to give orders: its term, and the permits of their runs.
//!
//! A permit lets a run act for a time that counts from the worker's question. That is safe, because the hub waits longer for a run that it
//! has given up, and each new leader begins that wait anew. A permit needs no entry in the log. But the loss of the run may be in an entry
//! that this hub has not applied, or in that of a successor, so the permit is shorter by the age that such an entry can have.

use seedbed_contract::{Duration, NodeId};

use super::{HubNode, node};
use crate::cluster::Cx;
use crate::cluster::messages::{Message, Question};
use crate::cluster::upgrade::TERMS_AND_PERMITS;
use crate::hub::CopyId;
use crate::trust::Identity;

/// The hub waits 45 s for a lost run. The difference covers the drift of clocks, and the time that a worker needs to suspend the run.
const PERMIT_LENGTH: Duration = Duration::from_secs(30);

impl HubNode {
    pub(super) fn announce_lead(&self, worker: NodeId, cx: &mut Cx<'_>) {
        let message = if cx.version >= TERMS_AND_PERMITS {
            Message::Leads { term: self.log.term(), question: None }
        } else {
            Message::LeadsWithoutTerm
        };
        cx.send_now(worker, message);
    }

    pub(super) fn give_permits(
        &self,
        worker: Identity,
        question: Question,
        unconfirmed: Vec<CopyId>,
        permitted: Vec<CopyId>,
        cx: &mut Cx<'_>,
    ) {
        let Some(staleness) = self.log.staleness(cx.now) else { return };
        let length = PERMIT_LENGTH.saturating_sub(staleness);
        let is_registered = self.log.machine().begun(worker) == Some(question.begun);
        let (mut granted, refused): (Vec<CopyId>, Vec<CopyId>) = unconfirmed
            .into_iter()
            .partition(|copy| is_registered && self.hub().permits_start(worker, *copy));
        granted.extend(
            permitted.into_iter().filter(|copy| is_registered && self.hub().permits_run(worker, *copy)),
        );
        cx.send_now(node(worker), Message::Permit { question, length, granted, refused });
    }
}
