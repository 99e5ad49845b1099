//! Turns the outputs of the hub into notices, replies and orders for workers.

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use seedbed_core_log::{self as replication};

use super::{HubNode, node};
use crate::cluster::Cx;
use crate::cluster::messages::{AssignedCopy, Message, Notice};
use crate::cluster::shipping::{Orders, assignment};
use crate::cluster::upgrade::TERMS_AND_PERMITS;
use crate::hub::{self, CopyId, NO_LEASE, Output, TaskId, TaskStage};
use crate::trust::Identity;

/// The maximum number of assignments in one message.
const ASSIGNMENTS_MAX: usize = 256;
/// The maximum length of all arguments in one message, in bytes, because frames between nodes are limited. A
/// single longer argument gets a message of its own.
const ARGUMENTS_MAX: usize = 64 << 10;

/// The messages that follow from one input, collected so that each node gets one.
#[derive(Default)]
pub(super) struct Outbox {
    pub(super) assign: OrderedMap<Identity, Vec<AssignedCopy>>,
    pub(super) revoke: OrderedMap<NodeId, Vec<CopyId>>,
    taken: OrderedMap<NodeId, Vec<CopyId>>,
    pub(super) orders: Orders,
    has_lost_holder: bool,
}

impl HubNode {
    /// Carries out an output of the hub. Only the leading hub sends anything to workers.
    pub(super) fn carry_out(
        &mut self,
        origin: replication::Origin,
        output: Output,
        outbox: &mut Outbox,
        cx: &mut Cx<'_>,
    ) {
        let (leads, is_news) = (origin == replication::Origin::Own, origin != replication::Origin::Restored);
        let notify = |notice, cx: &mut Cx<'_>| {
            if is_news {
                cx.notify(notice);
            }
        };
        match output {
            Output::Notice { task, stage } => {
                notify(Notice::Task { task, stage }, cx);
                if stage.is_final() {
                    self.ended(task, cx);
                }
                if leads && matches!(stage, TaskStage::Validated(_)) && self.config.is_networked(self.me) {
                    outbox.orders.pass_on(self.hub(), task, self.me);
                }
            }
            Output::Judged { worker, task, judgement } => {
                notify(Notice::Judged { worker, task, judgement }, cx);
            }
            Output::Joined { worker } => {
                notify(Notice::Joined { worker }, cx);
                self.welcome(worker, leads, cx);
            }
            Output::Lost { worker } => {
                notify(Notice::Lost { worker }, cx);
                outbox.has_lost_holder |= leads && self.hub().rules().tracks_data();
                self.watch.end(worker);
                self.may_await_revoked = true;
            }
            Output::Blacklisted { worker } => {
                notify(Notice::Blacklisted { worker }, cx);
                if leads {
                    cx.send_now(node(worker), Message::Refused { worker, is_barred: true });
                }
            }
            // A submission that the client repeats has earlier tasks.
            Output::Reply { reply: hub::Reply::Submitted { first, count }, .. }
                if first >= self.next_task =>
            {
                self.next_task = TaskId(first.0 + u64::from(count));
                notify(Notice::Accepted { first, count }, cx);
            }
            Output::Reply { .. } => {}
            _ if !leads => {}
            Output::Assign { worker, task, attempt, copy, lease, .. } => {
                if lease != NO_LEASE {
                    cx.notify(Notice::Assigned { task, attempt, copy, worker });
                }
                if copy >= self.next_unsent {
                    self.next_unsent = CopyId(copy.0 + 1);
                    let assignment = assignment(self.hub(), copy, self.me, &mut outbox.orders);
                    outbox.assign.entry(worker).or_default().extend(assignment);
                }
            }
            Output::Compute { .. } => self.compute(cx),
            Output::Revoke { worker, copy } => outbox.revoke.entry(node(worker)).or_default().push(copy),
            Output::Recorded { worker, copy } => outbox.taken.entry(node(worker)).or_default().push(copy),
            Output::Unwelcome { worker } => {
                cx.send_now(node(worker), Message::Refused { worker, is_barred: false });
            }
            Output::Unknown { worker } => cx.send_now(node(worker), Message::Unknown { worker }),
            Output::Resumed => self.lead(cx),
        }
    }

    /// A worker is registered.
    pub(super) fn welcome(&mut self, worker: Identity, leads: bool, cx: &mut Cx<'_>) {
        if !leads {
            return;
        }
        let hub = self.log.machine().hub();
        self.watch.begin(worker, cx.now, hub.rules());
        let is_barred = hub.book().standing(worker).blacklisted;
        let message = match self.log.machine().begun(worker) {
            Some(begun) if !is_barred => Message::Welcome { begun },
            _ => Message::Refused { worker, is_barred },
        };
        cx.send_now(node(worker), message);
        if cx.version >= TERMS_AND_PERMITS {
            // A new life knows no term, and perhaps not even the version. It must know both before its first assignment.
            self.announce_lead(node(worker), cx);
            self.greeted.remove(&node(worker));
        }
    }

    pub(super) fn send(&mut self, outbox: Outbox, cx: &mut Cx<'_>) {
        for (to, copies) in outbox.taken {
            cx.send_now(to, Message::Taken { copies });
        }
        for (to, copies) in outbox.revoke {
            if !copies.is_empty() {
                cx.send_now(to, Message::Revoke { copies });
            }
        }
        for (worker, mut assignments) in outbox.assign {
            let begun = self.log.machine().begun(worker).unwrap_or_default();
            assignments.retain(|assigned| {
                self.assignments_in_flight.begin(
                    node(worker),
                    assigned.copy,
                    assigned.argument_length(),
                    cx.now,
                )
            });
            while !assignments.is_empty() {
                let rest = assignments.split_off(together(&assignments));
                cx.send_now(node(worker), Message::Assign { begun, assignments });
                assignments = rest;
            }
        }
        outbox.orders.send(self.log.machine(), cx);
        if outbox.has_lost_holder {
            self.ask_for_progress(cx);
        }
    }
}

/// The number of assignments that go into the next message.
fn together(assignments: &[AssignedCopy]) -> usize {
    let mut bytes = 0;
    let fits = |assignment: &&AssignedCopy| {
        bytes += assignment.argument_length();
        bytes <= ARGUMENTS_MAX
    };
    assignments.iter().take(ASSIGNMENTS_MAX).take_while(fits).count().max(1)
}
