//! Applies an event in several steps, so that the hub's node can send heartbeats in between. The result does not depend on the pauses.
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

use super::lifecycle::alarms::TickProgress;
use super::lifecycle::cascade::Cascade;
use super::lifecycle::submit::{Submission, SubmitPhase, TASKS_PER_STEP};
use super::{Event, Hub, Key, Output, Reply, RequestError, Rules, TaskId, Transition};
use crate::trust::Identity;

/// The number of events, timeouts and dependent tasks that one step handles.
pub(crate) const STEP_BUDGET: usize = 2 * TASKS_PER_STEP;

/// The progress of a partly applied event, with the pending work of its [`Transition`].
#[derive(Clone, Debug, Default)]
pub(crate) struct SlicedEvent {
    /// Whether the event registers a lost worker that has not restarted. The log does not say so: the machine around the hub knows.
    pub(crate) is_return: bool,
    next: NextPart,
    available_workers: OrderedSet<Identity>,
    unassigned: OrderedSet<(Key, TaskId)>,
    refused_pairs: OrderedSet<(TaskId, Identity)>,
    maybe_stranded: OrderedSet<TaskId>,
    changed_worker_queues: OrderedSet<Identity>,
    dispatches_in_order: bool,
    needs_queue_pass: bool,
    drawn: Option<u64>,
}

#[derive(Clone, Debug, Default)]
enum NextPart {
    #[default]
    Begin,
    Submit(Box<SubmitPhase>),
    Tick(TickProgress),
    /// Updates the dependents of a finished task. A cancel command, if given, is answered afterwards.
    Cascade(Cascade, Option<CommandId>),
    Dispatch,
    ContinueDispatch,
    Done,
}

impl SlicedEvent {
    pub(crate) const fn has_begun(&self) -> bool {
        !matches!(self.next, NextPart::Begin)
    }

    /// Applies further parts of the event until the budget is used up. Returns whether the event is done.
    pub(crate) fn advance(
        &mut self,
        hub: &mut Hub,
        (at, draw): (Time, u64),
        event: &Event,
        outputs: &mut Vec<Output>,
        budget: &mut usize,
    ) -> bool {
        if let (NextPart::Begin, Event::Rules { decisions, hub: parameters, trust }) = (&self.next, event) {
            // Unreadable rules are ignored. They never took effect, because the node that logged them had to read them too.
            let decisions = hub.rules.effective_decisions_version(*decisions);
            if let Some(rules) = Rules::from_log(
                decisions,
                parameters,
                trust,
                hub.rules.factories.clone(),
                hub.rules.topology.clone(),
            ) {
                rules.trust_policy(None).take_over(&mut hub.state.book);
                hub.state.convert(&hub.rules, &rules, at);
                hub.rules = Arc::new(rules);
                if let Some(custom) = &mut hub.custom {
                    custom.index_alarms(&hub.rules, &hub.state);
                }
            }
        }
        let first_output = outputs.len();
        let mut step = hub.transition(at, draw, outputs);
        self.swap_pending_work(&mut step);
        let mut next = std::mem::take(&mut self.next);
        let is_done = loop {
            next = step.run_part(next, event, self.is_return, budget);
            let is_done = matches!(next, NextPart::Done);
            if is_done || *budget == 0 {
                break is_done;
            }
        };
        self.next = next;
        self.swap_pending_work(&mut step);
        *outputs = step.outputs;
        if is_done {
            hub.assert_invariants(&outputs[first_output..]);
        }
        is_done
    }

    fn swap_pending_work(&mut self, step: &mut Transition<'_>) {
        swap(&mut self.available_workers, &mut step.available_workers);
        swap(&mut self.unassigned, &mut step.unassigned);
        swap(&mut self.refused_pairs, &mut step.refused_pairs);
        swap(&mut self.maybe_stranded, &mut step.maybe_stranded);
        swap(&mut self.changed_worker_queues, &mut step.changed_worker_queues);
        swap(&mut self.dispatches_in_order, &mut step.dispatches_in_order);
        swap(&mut self.needs_queue_pass, &mut step.needs_queue_pass);
        swap(&mut self.drawn, &mut step.dice.drawn);
    }
}

impl Transition<'_> {
    /// Applies the next part of an event, and returns the part after it. A part that fills a whole step uses up the budget.
    fn run_part(&mut self, next: NextPart, event: &Event, is_return: bool, budget: &mut usize) -> NextPart {
        match next {
            NextPart::Begin => {
                // Under new rules, tasks may start that waited under the old ones.
                self.needs_queue_pass = matches!(event, Event::Rules { .. });
                self.dispatches_in_order = self.needs_queue_pass || self.must_dispatch_in_order();
                // This step has already decoded the entry, which fills a step if the entry is large.
                let is_large = Submission::from_event(event).is_some_and(Submission::is_large);
                *budget = if is_large { 0 } else { budget.saturating_sub(1) };
                self.mark_keys_stale();
                self.on_event(event, is_return)
            }
            NextPart::Submit(mut phase) => {
                let Some(batch) = Submission::from_event(event) else { return NextPart::Dispatch };
                *phase = self.continue_submission(batch, *phase);
                if batch.is_large() {
                    *budget = 0;
                }
                if matches!(*phase, SubmitPhase::Done) { NextPart::Dispatch } else { NextPart::Submit(phase) }
            }
            NextPart::Tick(mut tick) => match self.fire_due_alarms(&mut tick, budget) {
                true => NextPart::Dispatch,
                false => NextPart::Tick(tick),
            },
            NextPart::Cascade(mut cascade, command) => {
                if !self.continue_cascade(&mut cascade, budget) {
                    return NextPart::Cascade(cascade, command);
                }
                self.outputs
                    .extend(command.map(|command| Output::Reply { command, reply: Reply::Cancelled }));
                NextPart::Dispatch
            }
            NextPart::Dispatch if self.dispatch(STEP_BUDGET) => self.finish_dispatch(),
            NextPart::ContinueDispatch if self.continue_dispatch(STEP_BUDGET) => self.finish_dispatch(),
            NextPart::Dispatch | NextPart::ContinueDispatch => {
                *budget = 0;
                NextPart::ContinueDispatch
            }
            NextPart::Done => NextPart::Done,
        }
    }

    /// Sends copies ahead and prunes timeouts. First requests another dispatch if a worker was just blacklisted, whose tasks need others,
    /// or if a stranded task has left the queue, so that later ones may start.
    fn finish_dispatch(&mut self) -> NextPart {
        if self.apply_blacklistings() || self.retry_stranded_tasks() {
            return NextPart::Dispatch;
        }
        self.send_copies_ahead();
        self.prune_earliest_alarms();
        self.sweep_obsolete_alarms();
        NextPart::Done
    }

    fn on_event(&mut self, event: &Event, is_return: bool) -> NextPart {
        match event {
            Event::Submit { .. }
            | Event::SubmitProfiled { .. }
            | Event::SubmitOnce { .. }
            | Event::Rerun { .. } => {
                return NextPart::Submit(Box::new(SubmitPhase::Admit));
            }
            &Event::Cancel { command, user, task } => match self.cancellation_cascade(user, task) {
                Some(cascade) => return NextPart::Cascade(cascade, Some(command)),
                None => {
                    self.outputs.push(Output::Reply { command, reply: Reply::Refused(RequestError::NoTask) })
                }
            },
            Event::Result { worker, copy, outcome } => {
                if let Some(cascade) = self.on_result(*worker, *copy, outcome) {
                    return NextPart::Cascade(cascade, None);
                }
            }
            Event::Tick => return NextPart::Tick(TickProgress::default()),
            Event::WorkerJoined { worker, capacity } => self.on_worker_joined(*worker, capacity),
            Event::WorkerLeft { worker } => self.remove_worker(*worker),
            Event::Heartbeat { worker, running } => self.on_heartbeat(*worker, running),
            Event::ReferenceComputed { copy, outcome } => self.on_reference_result(*copy, outcome),
            Event::Resumed { next_copy } => self.state.next_copy = self.state.next_copy.max(next_copy.0),
            Event::Clock { epoch } => self.state.epoch = *epoch,
            Event::Rules { .. } => self.mark_queue_for_review(),
            Event::Registered { worker, capacity } if is_return => self.readmit_worker(*worker, capacity),
            Event::Registered { worker, capacity } => self.register_worker(*worker, capacity),
            Event::Computed { copies } if self.rules.sends_ahead() => {
                copies.iter().for_each(|copy| self.on_copy_computed(*copy))
            }
            Event::Delayed { copies } if self.rules.sends_ahead() => {
                copies.iter().for_each(|copy| self.renew_lease(*copy))
            }
            Event::Shutdown { worker, .. } if self.rules.counts_shutdowns() => {
                self.on_worker_shutdown(*worker)
            }
            Event::Data { worker, report } if self.rules.tracks_data() => {
                self.apply_data_report(*worker, *report)
            }
            Event::Computed { .. } | Event::Delayed { .. } | Event::Shutdown { .. } | Event::Data { .. } => {
                self.on_event_of_later_decisions(event)
            }
            Event::LeftForGood { worker } => self.forget_absence(*worker),
            Event::Dropped { worker, copies } => self.on_copies_dropped(*worker, copies),
            Event::Led => self.on_new_leader(),
            Event::Restored { index } => self.on_restored(*index),
        }
        NextPart::Dispatch
    }
}
