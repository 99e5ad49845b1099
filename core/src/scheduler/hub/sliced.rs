//! A large submission in several steps, so that the hub's node can send heartbeats in between. The result is the same.

use super::submit::{Batch, Phase, SLICE};
use super::{Event, Hub, Key, Output, Reply, TaskId, Transition};
use crate::contract::Time;
use crate::ordered::OrderedSet;
use crate::scheduler::trust::Identity;

/// How far a submission has come, and what its [`Transition`] has noted.
#[derive(Clone, Debug)]
pub(crate) struct SlicedSubmission {
    /// None once the hub has begun to assign the tasks.
    phase: Option<Phase>,
    reply: Option<Reply>,
    workers_with_room: OrderedSet<Identity>,
    unassigned: OrderedSet<(Key, TaskId)>,
    refused: OrderedSet<(TaskId, Identity)>,
    in_order: Option<bool>,
    has_left: bool,
    drawn: Option<u64>,
}

impl SlicedSubmission {
    /// None if the event is no large submission.
    pub(crate) fn of(event: &Event) -> Option<Self> {
        Batch::of(event).filter(|batch| batch.tasks.len() > SLICE)?;
        let (reply, workers_with_room, unassigned, refused, in_order, has_left, drawn) = Default::default();
        Some(Self {
            phase: Some(Phase::Admit),
            reply,
            workers_with_room,
            unassigned,
            refused,
            in_order,
            has_left,
            drawn,
        })
    }

    /// Does the next part of [`Hub::decide`]. Returns the reply after the last one.
    pub(crate) fn advance(
        &mut self,
        hub: &mut Hub,
        (at, draw): (Time, u64),
        event: &Event,
        outputs: &mut Vec<Output>,
    ) -> Option<Reply> {
        let (batch, before) = (Batch::of(event)?, outputs.len());
        let mut step = hub.transition(at, draw, outputs);
        step.in_order = *self.in_order.get_or_insert_with(|| step.keeps_order());
        self.exchange(&mut step);
        let is_done = match self.phase.take() {
            None => step.continue_dispatch(SLICE),
            Some(Phase::Done) => step.dispatch(SLICE),
            Some(phase) => {
                self.phase = Some(step.continue_submission(batch, phase));
                false
            }
        };
        self.exchange(&mut step);
        *outputs = step.outputs;
        if let Some(Output::Reply { reply, .. }) = outputs[before..].last() {
            self.reply = Some(reply.clone());
        }
        self.reply.take_if(|_| is_done)
    }

    fn exchange(&mut self, step: &mut Transition<'_>) {
        std::mem::swap(&mut self.workers_with_room, &mut step.workers_with_room);
        std::mem::swap(&mut self.unassigned, &mut step.unassigned);
        std::mem::swap(&mut self.refused, &mut step.refused);
        std::mem::swap(&mut self.has_left, &mut step.has_left);
        std::mem::swap(&mut self.drawn, &mut step.dice.drawn);
    }
}
