//! A host: one task that owns one node, handles its inputs one at a time, and carries out its effects.
//!
//! The task is served by a thread for the disk, a thread for the alarm, and one for each running job. Every queue is bounded: commands and
//! frames in their channels, outputs and records that wait for the disk, and jobs.
//!
//! Effects mean the same as in the simulator, with one difference: a host learns of a full disk a moment later, so the node may take more
//! steps between a refusal and [`Input::Full`](seedbed_contract::Input::Full). Their writes are refused too, and their held messages and
//! replies are dropped. Each such step gets its own `Full`.

mod counters;
mod disk;
mod effects;
pub(crate) mod handle;
mod job_permits;
mod jobs;
mod lazy_records;
mod node;
mod pack_threads;
mod setup;
mod stopwatch;
mod sync_barrier;
mod timers;

pub use counters::Counters;
pub(crate) use effects::SEND_INDEX_BITS;
pub(crate) use handle::DeliveryError;
pub use handle::{CommandError, ExitReason, Handle, LifeHandle};
pub use jobs::{JobRunner, Service};
pub use setup::{Setup, encoded_start_record, start};

use std::collections::VecDeque;

use seedbed_contract::{EffectOf, InputOf, Life, NodeId, Protocol, Time};

/// Observes a running node: recordings, event streams and experiments are made from it. Called in the node's own
/// task, so it must be quick.
pub trait Watch<P: Protocol>: Send + 'static {
    /// Called when a life begins, with its run key.
    fn up(&mut self, node: NodeId, life: Life, key: &[u8; 32]) {
        let _ = (node, life, key);
    }
    /// Called before the node handles an input.
    fn input(&mut self, moment: Moment, input: &InputOf<P>) {
        let _ = (moment, input);
    }
    /// Called after the node has handled an input, with the resulting state and the step's effects in order.
    fn stepped(&mut self, moment: Moment, state: &P, effects: &VecDeque<EffectOf<P>>) {
        let _ = (moment, state, effects);
    }
    /// Called when all writes up to and including those of `step` are durable.
    fn durable(&mut self, step: u64) {
        let _ = step;
    }
    /// Called before the messages and writes of the last steps leave the node.
    fn flush(&mut self) {}
    /// Called when the life is over.
    fn down(&mut self, node: NodeId, life: Life) {
        let _ = (node, life);
    }
}

/// The unit type observes nothing.
impl<P: Protocol> Watch<P> for () {}

/// A pair passes each call to both of its observers.
impl<P: Protocol, A: Watch<P>, B: Watch<P>> Watch<P> for (A, B) {
    fn up(&mut self, node: NodeId, life: Life, key: &[u8; 32]) {
        self.0.up(node, life, key);
        self.1.up(node, life, key);
    }
    fn input(&mut self, moment: Moment, input: &InputOf<P>) {
        self.0.input(moment, input);
        self.1.input(moment, input);
    }
    fn stepped(&mut self, moment: Moment, state: &P, effects: &VecDeque<EffectOf<P>>) {
        self.0.stepped(moment, state, effects);
        self.1.stepped(moment, state, effects);
    }
    fn durable(&mut self, step: u64) {
        self.0.durable(step);
        self.1.durable(step);
    }
    fn flush(&mut self) {
        self.0.flush();
        self.1.flush();
    }
    fn down(&mut self, node: NodeId, life: Life) {
        self.0.down(node, life);
        self.1.down(node, life);
    }
}

/// An option passes each call to its observer, if there is one.
impl<P: Protocol, W: Watch<P>> Watch<P> for Option<W> {
    fn up(&mut self, node: NodeId, life: Life, key: &[u8; 32]) {
        self.iter_mut().for_each(|watch| watch.up(node, life, key));
    }
    fn input(&mut self, moment: Moment, input: &InputOf<P>) {
        self.iter_mut().for_each(|watch| watch.input(moment, input));
    }
    fn stepped(&mut self, moment: Moment, state: &P, effects: &VecDeque<EffectOf<P>>) {
        self.iter_mut().for_each(|watch| watch.stepped(moment, state, effects));
    }
    fn durable(&mut self, step: u64) {
        self.iter_mut().for_each(|watch| watch.durable(step));
    }
    fn flush(&mut self) {
        self.iter_mut().for_each(Watch::flush);
    }
    fn down(&mut self, node: NodeId, life: Life) {
        self.iter_mut().for_each(|watch| watch.down(node, life));
    }
}

/// The node, life and number of one step, with the node's clock readings.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Moment {
    /// The node that takes the step.
    pub node: NodeId,
    /// The node's current life.
    pub life: Life,
    /// The number of the step within this life, from zero.
    pub step: u64,
    /// The time on the node's steady clock.
    pub now: Time,
    /// The time on the node's wall clock.
    pub wall: Time,
    /// The version of the protocol that all members read.
    pub version: u16,
    /// For a received message, the life of its sender, and its number among the messages of that life.
    pub origin: Option<(Life, u64)>,
}
