//! An event in several steps, so that the hub's node can send heartbeats in between. The result does not depend on the pauses.
//!
//! The hub slices large submissions, the planning of workflows, and the release or cancellation of dependent tasks. It still
//! takes a single step, however long, for each of these:
//!
//! - checking the dependencies of a submission,
//! - a pass over its queue under the policy `easy`,
//! - handling the loss of a worker,
//! - reading its log at the start, when it has no role yet.

use std::mem::swap;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{CommandId, Time};

use super::data::reports::DataReport;
use super::lifecycle::alarms::TickProgress;
use super::lifecycle::cascade::Cascade;
use super::lifecycle::submit::{Submission, SubmitPhase, TASKS_PER_STEP};
use super::{Event, Hub, Key, Output, Reply, RequestError, Rules, TaskId, Transition};
use crate::trust::Identity;

/// The events, timeouts and dependent tasks that one step handles.
pub(crate) const BUDGET: usize = 2 * TASKS_PER_STEP;

/// How far an event has come, and what its [`Transition`] has noted.
#[derive(Clone, Debug, Default)]
pub(crate) struct SlicedEvent {
    /// Whether it is the registration of a lost worker that has not restarted. The frozen [`Event`] cannot say so.
    pub(crate) is_return: bool,
    next: Next,
    workers_with_room: OrderedSet<Identity>,
    unassigned: OrderedSet<(Key, TaskId)>,
    refused: OrderedSet<(TaskId, Identity)>,
    maybe_stranded: OrderedSet<TaskId>,
    changed_lines: OrderedSet<Identity>,
    in_order: bool,
    has_left: bool,
    drawn: Option<u64>,
}

#[derive(Clone, Debug, Default)]
enum Next {
    #[default]
    Begin,
    Submit(Box<SubmitPhase>),
    Tick(TickProgress),
    /// With the cancellation that waits for its end.
    Cascade(Cascade, Option<CommandId>),
    Dispatch,
    ContinueDispatch,
    Done,
}

impl SlicedEvent {
    pub(crate) const fn has_begun(&self) -> bool {
        !matches!(self.next, Next::Begin)
    }

    /// Continues with [`Hub::decide`] until the budget is used up. Returns whether the event is done.
    pub(crate) fn advance(
        &mut self,
        hub: &mut Hub,
        (at, draw): (Time, u64),
        event: &Event,
        outputs: &mut Vec<Output>,
        budget: &mut usize,
    ) -> bool {
        if let (Next::Begin, Event::Rules { decisions, hub: parameters, trust }) = (&self.next, event) {
            // Rules that this program cannot read were never valid: the writer had read them, too.
            let decisions = hub.rules.decisions_after(*decisions);
            if let Some(rules) = Rules::restore(
                decisions,
                parameters,
                trust,
                hub.rules.factories.clone(),
                hub.rules.topology.clone(),
            ) {
                rules.policy(None).take_over(&mut hub.state.book);
                if rules.tracks_incidents() && !hub.rules.tracks_incidents() {
                    hub.state.drop_earlier_inputs();
                }
                if rules.tracks_strays() && !hub.rules.tracks_strays() {
                    hub.state.now = hub.state.now.max(at);
                    hub.state.strays.since = hub.state.wall();
                }
                if hub.rules.may_differ_in_jobs() && !rules.may_differ_in_jobs() {
                    hub.state.jobs = Default::default();
                }
                hub.rules = Arc::new(rules);
                if let Some(custom) = &mut hub.custom {
                    custom.index_alarms(&hub.rules, &hub.state);
                }
            }
        }
        let first_output = outputs.len();
        let mut step = hub.transition(at, draw, outputs);
        self.exchange(&mut step);
        let mut next = std::mem::take(&mut self.next);
        let is_done = loop {
            next = step.go_on(next, event, self.is_return, budget);
            let is_done = matches!(next, Next::Done);
            if is_done || *budget == 0 {
                break is_done;
            }
        };
        self.next = next;
        self.exchange(&mut step);
        *outputs = step.outputs;
        if is_done {
            hub.assert_invariants(&outputs[first_output..]);
        }
        is_done
    }

    fn exchange(&mut self, step: &mut Transition<'_>) {
        swap(&mut self.workers_with_room, &mut step.workers_with_room);
        swap(&mut self.unassigned, &mut step.unassigned);
        swap(&mut self.refused, &mut step.refused);
        swap(&mut self.maybe_stranded, &mut step.maybe_stranded);
        swap(&mut self.changed_lines, &mut step.changed_lines);
        swap(&mut self.in_order, &mut step.in_order);
        swap(&mut self.has_left, &mut step.has_left);
        swap(&mut self.drawn, &mut step.dice.drawn);
    }
}

impl Transition<'_> {
    /// Does the next part of an event. A part that is enough for a step uses up the budget.
    fn go_on(&mut self, next: Next, event: &Event, is_return: bool, budget: &mut usize) -> Next {
        match next {
            Next::Begin => {
                // Under new rules, tasks may start that waited under the old ones.
                self.has_left = matches!(event, Event::Rules { .. });
                self.in_order = self.has_left || self.must_dispatch_in_order();
                // This step has decoded the entry, which is work enough if it is large.
                let is_large = Submission::from_event(event).is_some_and(Submission::is_large);
                *budget = if is_large { 0 } else { budget.saturating_sub(1) };
                self.outdate_keys();
                self.take(event, is_return)
            }
            Next::Submit(mut phase) => {
                let Some(batch) = Submission::from_event(event) else { return Next::Dispatch };
                *phase = self.continue_submission(batch, *phase);
                if batch.is_large() {
                    *budget = 0;
                }
                if matches!(*phase, SubmitPhase::Done) { Next::Dispatch } else { Next::Submit(phase) }
            }
            Next::Tick(mut tick) => match self.fire_due_alarms(&mut tick, budget) {
                true => Next::Dispatch,
                false => Next::Tick(tick),
            },
            Next::Cascade(mut cascade, command) => {
                if !self.continue_cascade(&mut cascade, budget) {
                    return Next::Cascade(cascade, command);
                }
                self.outputs
                    .extend(command.map(|command| Output::Reply { command, reply: Reply::Cancelled }));
                Next::Dispatch
            }
            Next::Dispatch if self.dispatch(BUDGET) => self.after_dispatch(),
            Next::ContinueDispatch if self.continue_dispatch(BUDGET) => self.after_dispatch(),
            Next::Dispatch | Next::ContinueDispatch => {
                *budget = 0;
                Next::ContinueDispatch
            }
            Next::Done => Next::Done,
        }
    }

    /// A stranded task leaves the queue, so those behind it may have their turn. The tasks of a barred worker need others.
    fn after_dispatch(&mut self) -> Next {
        if self.bar_blacklisted() || self.retry_stranded_tasks() {
            return Next::Dispatch;
        }
        self.send_copies_ahead();
        self.prune_earliest_alarms();
        self.sweep_obsolete_alarms();
        Next::Done
    }

    fn take(&mut self, event: &Event, is_return: bool) -> Next {
        match event {
            Event::Submit { .. } | Event::SubmitProfiled { .. } | Event::SubmitOnce { .. } => {
                return Next::Submit(Box::new(SubmitPhase::Admit));
            }
            &Event::Cancel { command, user, task } => match self.cancellation_cascade(user, task) {
                Some(cascade) => return Next::Cascade(cascade, Some(command)),
                None => {
                    self.outputs.push(Output::Reply { command, reply: Reply::Refused(RequestError::NoTask) })
                }
            },
            Event::Result { worker, copy, outcome } => {
                if let Some(cascade) = self.on_result(*worker, *copy, outcome) {
                    return Next::Cascade(cascade, None);
                }
            }
            Event::Tick => return Next::Tick(TickProgress::default()),
            Event::WorkerJoined { worker, capacity } => self.on_worker_joined(*worker, capacity),
            Event::WorkerLeft { worker } => self.remove_worker(*worker),
            Event::Heartbeat { worker: Identity::HUB, running: computed } if self.rules.sends_ahead() => {
                computed.iter().for_each(|copy| self.on_copy_computed(*copy));
            }
            Event::Dropped { worker: Identity::HUB, copies: delayed } if self.rules.sends_ahead() => {
                delayed.iter().for_each(|copy| self.renew_lease(*copy));
            }
            Event::Heartbeat { worker, running } => self.on_heartbeat(*worker, running),
            Event::ReferenceComputed { copy, outcome } => self.on_reference_result(*copy, outcome),
            Event::Resumed { next_copy } => self.state.next_copy = self.state.next_copy.max(next_copy.0),
            Event::Clock { epoch } => self.state.epoch = *epoch,
            Event::Rules { .. } => self.mark_queue_for_review(),
            Event::Registered { worker, capacity } if is_return => self.readmit_worker(*worker, capacity),
            Event::Registered { worker, capacity } => self.register_worker(*worker, capacity),
            Event::Dropped { worker, .. }
                if self.rules.counts_shutdowns() && event.as_shutdown().is_some() =>
            {
                self.on_worker_shutdown(*worker);
            }
            Event::Dropped { worker, copies }
                if self.rules.tracks_data() && DataReport::among(copies).is_some() =>
            {
                DataReport::among(copies)
                    .into_iter()
                    .for_each(|report| self.apply_data_report(*worker, report));
            }
            Event::Dropped { worker, copies } if copies.is_empty() => self.forget_absence(*worker),
            Event::Dropped { worker, copies } => self.on_copies_dropped(*worker, copies),
            Event::Led => self.on_new_leader(),
        }
        Next::Dispatch
    }
}
