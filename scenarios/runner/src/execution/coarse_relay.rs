//! Passes to a coarse [`Listener`] only the few events that guide a hunt for bugs.

use std::collections::VecDeque;
use std::fmt::Debug;

use seedbed_contract::{CommandId, Effect, EffectOf, NodeId, Subject, Time, View};
use seedbed_sim::{CrashPoint, Down, Watch, World};

use super::trial::{Happening, Listener, Risk, RiskKind};
use crate::common::description::Description;

/// A [`Watch`] that reports role changes, notices, replies, risky crash points and node stops to a coarse listener.
pub(super) struct CoarseRelay<'a, P: Subject> {
    description: &'a dyn Description<P>,
    listener: &'a mut dyn Listener,
    nodes: Vec<NodeState>,
}

#[derive(Clone, Copy, Default)]
struct NodeState {
    /// The role that was last reported to the listener.
    role: &'static str,
    last_step_at: Time,
    steps_at_instant: u64,
    /// When the node last released messages that were delayed beyond their step. `reached` has a bit for each of their receivers.
    last_release_at: Time,
    reached: u64,
}

/// Labels for the disk effects that have no single record.
#[derive(Debug)]
enum DiskOperation {
    Checkpoint,
    Removal,
    StoreBlob,
    DropBlob,
}

impl<'a, P: Subject> CoarseRelay<'a, P> {
    pub(crate) fn new(
        listener: &'a mut dyn Listener,
        description: &'a dyn Description<P>,
        nodes: u32,
    ) -> Self {
        Self { description, listener, nodes: vec![NodeState::default(); nodes as usize] }
    }

    /// Whether the node is the second copy of a Byzantine node. A hunt aims no faults at those, so their events are not needed.
    const fn is_second_twin(&self, node: NodeId) -> bool {
        node.0 as usize >= self.nodes.len()
    }

    /// Counts a step, and reports a changed role. Returns the step's number among those of its node at this instant.
    fn record_step(&mut self, now: Time, node: NodeId, role: &'static str) -> u64 {
        let state = &mut self.nodes[node.0 as usize];
        state.steps_at_instant = if state.last_step_at == now { state.steps_at_instant + 1 } else { 1 };
        state.last_step_at = now;
        // Most steps keep the role, and equal addresses show that faster than equal texts.
        if !std::ptr::eq(role, state.role) && role != std::mem::replace(&mut state.role, role) {
            self.listener.hear(now, node, Happening::Role(role));
        }
        state.steps_at_instant
    }

    /// Reports the crash point before each message, reply or notice that follows another in its step, unless all so far are notices.
    fn report_partial_sends(&mut self, now: Time, node: NodeId, step: u64, effects: &VecDeque<EffectOf<P>>) {
        let mut has_sent = false;
        let mut has_notified = false;
        for (effect, before) in effects.iter().filter(|effect| CrashPoint::counts::<P>(effect)).zip(0..) {
            let what: &dyn Debug = match effect {
                Effect::Send { message, .. } => message,
                Effect::Reply { reply, .. } => reply,
                Effect::Notify { notice } => notice,
                _ => continue,
            };
            let is_notice = matches!(effect, Effect::Notify { .. });
            if has_sent || has_notified && !is_notice {
                let kind = RiskKind::FurtherSend;
                self.listener.risk(now, node, Risk { step, effects: before, kind, reached: 0, what });
            }
            has_sent |= !is_notice;
            has_notified |= is_notice;
        }
    }
}

impl<P: Subject> Watch<P> for CoarseRelay<'_, P> {
    fn stepped(&mut self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
        if self.is_second_twin(node) {
            return;
        }
        let step = self.record_step(world.now(), node, world.state(node).map_or("", P::role));
        self.report_partial_sends(world.now(), node, step, effects);
        // A record that the node has not asked to sync delays no message or reply.
        let mut has_cached = world.cached_records(node) > 0;
        let (mut has_unsynced, mut has_written) = (world.has_unsynced(node), false);
        for (effect, before) in effects.iter().filter(|effect| CrashPoint::counts::<P>(effect)).zip(0..) {
            let write = if has_written { RiskKind::FurtherWrite } else { RiskKind::FirstWrite };
            let is_early = |is_durable: bool| has_cached || has_unsynced && !is_durable;
            let (kind, what): (RiskKind, &dyn Debug) = match effect {
                Effect::Send { durable, message, .. } if is_early(*durable) => (RiskKind::Unsynced, message),
                Effect::Reply { durable, reply, .. } if is_early(*durable) => (RiskKind::Unsynced, reply),
                Effect::Write { record, .. } => {
                    has_cached = true;
                    (write, record)
                }
                Effect::Persist { record, .. } => {
                    has_cached = false;
                    (write, record)
                }
                Effect::Sync => {
                    has_cached = false;
                    continue;
                }
                Effect::Checkpoint { records, .. } if records.is_empty() => (write, &DiskOperation::Removal),
                Effect::Checkpoint { .. } => (write, &DiskOperation::Checkpoint),
                Effect::StoreBlob { .. } => (write, &DiskOperation::StoreBlob),
                Effect::DropBlob { .. } => (write, &DiskOperation::DropBlob),
                // A halt keeps what the node has written, and a crash just before it may not. So it counts like a write.
                Effect::Halt { .. } => (write, &DiskOperation::StoreBlob),
                _ => continue,
            };
            if kind != RiskKind::Unsynced {
                (has_unsynced, has_written) = (true, true);
            }
            self.listener.risk(world.now(), node, Risk { step, effects: before, kind, reached: 0, what });
        }
    }

    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, _: u64, message: &P::Message) {
        let now = world.now();
        let Some(state) = self.nodes.get_mut(from.0 as usize).filter(|state| state.last_step_at != now)
        else {
            return;
        };
        let reached = if state.last_release_at == now { state.reached } else { 0 };
        state.last_release_at = now;
        // A node without a bit counts as one that the messages have not reached.
        state.reached = reached | 1_u64.checked_shl(to.0).unwrap_or(0);
        if reached != 0 && reached != state.reached {
            let kind = RiskKind::FurtherRelease;
            self.listener.risk(now, from, Risk { step: 0, effects: 0, kind, reached, what: message });
        }
    }

    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {
        if self.is_second_twin(node) {
            return;
        }
        match self.description.program_event(notice) {
            Some(event) => self.listener.program_event(world.now(), node, event, notice),
            None => self.listener.hear(world.now(), node, Happening::Notice(notice)),
        }
    }

    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
        self.listener.replied(world.now(), node, id, reply);
    }

    fn down(&mut self, world: &World<P>, node: NodeId, _: Down) {
        if self.is_second_twin(node) {
            return;
        }
        self.nodes[node.0 as usize].role = "";
        self.listener.hear(world.now(), node, Happening::Down);
    }
}
