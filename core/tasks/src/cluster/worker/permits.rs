//! The permits that a worker needs from the leading hub.
//!
//! An assignment may be old when it arrives, and its task may have ended elsewhere. So a program that is not idempotent starts only after the
//! hub has answered a question about it. It acts only until its permit ends: the driver then suspends it, until the permit is renewed.
//!
//! A copy that the worker has ended before waits for the same answer. Only a hub that was restored grants it, because it lacks the result.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};
use serde::Serialize;

use super::Worker;
use crate::cluster::Cx;
use crate::cluster::messages::{AssignedCopy, Message, Timer};
use crate::hub::CopyId;

/// A permit outlasts several lost renewals.
const RENEWAL_PERIOD: Duration = Duration::from_secs(5);
/// What a run may take beyond its time limit, as for its cleanup.
const SPARE_TIME: Duration = Duration::from_secs(600);

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Permits {
    /// The copies that wait for their first permit, each with the time of its arrival.
    unconfirmed: OrderedMap<CopyId, (Time, AssignedCopy)>,
    granted: OrderedMap<CopyId, Permit>,
    /// When [`Timer::Permits`] fires.
    asks_at: Option<Time>,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct Permit {
    end: Time,
    /// By this time, without later suspensions, the run must be over. Otherwise, the driver has lost its job, as for lack of a thread.
    overdue_at: Time,
}

impl Permits {
    pub(super) fn is_empty(&self) -> bool {
        self.unconfirmed.is_empty() && self.granted.is_empty()
    }

    pub(super) fn unconfirmed_count(&self) -> usize {
        self.unconfirmed.len()
    }

    pub(super) fn forget(&mut self, copy: CopyId) {
        self.unconfirmed.remove(&copy);
        self.granted.remove(&copy);
    }

    /// Takes a copy out of those that wait, unless the answer is to a question from before its arrival.
    fn take_answered(&mut self, copy: CopyId, asked_at: Time) -> Option<AssignedCopy> {
        self.unconfirmed.get(&copy).filter(|(arrived, _)| *arrived <= asked_at)?;
        self.unconfirmed.remove(&copy).map(|(_, assignment)| assignment)
    }
}

impl Worker {
    /// The time of the worker's steady clock from which the run of a copy is suspended. None if it needs no permit.
    pub(crate) fn permitted_until(&self, copy: CopyId) -> Option<Time> {
        self.permits.granted.get(&copy).map(|permit| permit.end)
    }

    pub(super) fn await_permits(&mut self, hub: NodeId, assignments: Vec<AssignedCopy>, cx: &mut Cx<'_>) {
        let unconfirmed = assignments.iter().map(|assignment| assignment.copy).collect();
        let (worker, question) = (self.me, self.question(cx));
        cx.send_now(hub, Message::AskPermit { worker, question, unconfirmed, permitted: Vec::new() });
        let waiting = assignments.into_iter().map(|assignment| (assignment.copy, (cx.now, assignment)));
        self.permits.unconfirmed.extend(waiting);
        self.plan_next_question(cx);
    }

    pub(super) fn on_permit_timer(&mut self, cx: &mut Cx<'_>) {
        self.permits.asks_at = None;
        self.ask_for_all_permits(cx);
    }

    /// Whoever leads answers.
    pub(super) fn ask_for_all_permits(&mut self, cx: &mut Cx<'_>) {
        if self.permits.is_empty() {
            return;
        }
        let ask = Message::AskPermit {
            worker: self.me,
            question: self.question(cx),
            unconfirmed: self.permits.unconfirmed.keys().copied().collect(),
            permitted: self.permits.granted.keys().copied().collect(),
        };
        for hub in self.hubs() {
            cx.send_now(hub, ask.clone());
        }
        self.plan_next_question(cx);
    }

    fn plan_next_question(&mut self, cx: &mut Cx<'_>) {
        let Permits { unconfirmed, granted, asks_at } = &mut self.permits;
        let is_held_up = !unconfirmed.is_empty() || granted.values().any(|permit| permit.end <= cx.now);
        let period =
            if is_held_up { RENEWAL_PERIOD.min(self.config.parameters.heartbeat) } else { RENEWAL_PERIOD };
        // A stream of short tasks must not put off the renewal for a long one.
        if asks_at.is_none_or(|at| cx.now + period < at) {
            *asks_at = Some(cx.now + period);
            cx.set(Timer::Permits, period);
        }
    }

    pub(super) fn on_permit(
        &mut self,
        asked_at: Time,
        length: Duration,
        granted: Vec<CopyId>,
        refused: Vec<CopyId>,
        cx: &mut Cx<'_>,
    ) {
        let end = asked_at + length;
        // A late answer says nothing about the present.
        let is_valid = cx.now < end;
        for copy in granted.into_iter().filter(|_| is_valid) {
            if let Some(assignment) = self.permits.take_answered(copy, asked_at) {
                if self.is_exclusive(&assignment.call) {
                    let expected = self.capacity.takes(assignment.work)
                        * u64::from(self.config.parameters.hub.lease_times);
                    let overdue_at = cx.now + expected + assignment.call.limits().time + SPARE_TIME;
                    self.permits.granted.insert(copy, Permit { end, overdue_at });
                }
                self.admit(assignment, cx);
            } else if let Some(permit) = self.permits.granted.get_mut(&copy) {
                permit.overdue_at += cx.now.since(permit.end);
                permit.end = end.max(permit.end);
                if permit.overdue_at <= cx.now {
                    let result = self.stop(copy, cx);
                    self.tell(result.into_iter().collect(), cx);
                }
            }
        }
        // If the hub wants such a copy after all, it assigns it again after the next heartbeat.
        for copy in refused {
            if self.permits.take_answered(copy, asked_at).is_some() {
                self.running.remove(&copy);
            }
        }
        self.begin_admitted(cx);
    }
}
