//! Observing a world while it runs. Observers cannot change what happens.

use std::collections::VecDeque;

use seedbed_contract::{Blob, BlobId, CommandId, EffectOf, InputOf, Life, NodeId, Protocol};

use crate::fault::Action;
use crate::world::World;

/// Observes a world while it runs. Each method is called for one kind of event. By default it does nothing,
/// and takes no time. Use `()` to observe nothing, and a pair to use two observers.
#[allow(unused_variables)]
pub trait Watch<P: Protocol> {
    /// A node is about to handle this input.
    #[inline]
    fn step(&mut self, world: &World<P>, node: NodeId, input: &InputOf<P>) {}

    /// The node has made that step, and its effects are next.
    #[inline]
    fn stepped(&mut self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {}

    /// A crash cuts off the effects of the step that is under way.
    #[doc(hidden)]
    fn cuts_step(&mut self) {}

    /// The effects of that step from `first_lost` on will not happen.
    #[doc(hidden)]
    fn loses_effects(&mut self, node: NodeId, effects: &VecDeque<EffectOf<P>>, first_lost: usize) {}

    /// If messages are encoded: the sender's life and the ordinal of the one that arrives next. The world also
    /// calls this before it drops a message that has waited for the bandwidth of a node.
    #[inline]
    fn decoded(&mut self, life: Life, ordinal: u64) {}

    /// A command has arrived at a node that is paused or busy, and waits there.
    #[inline]
    fn queued(&mut self, world: &World<P>, id: CommandId) {}
    /// A node sent a message. The network may still lose it. `ordinal` is the message's number among those
    /// that the sender has sent in this life. Numbers rise, with gaps.
    #[inline]
    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, ordinal: u64, message: &P::Message) {}
    /// Precedes each call of [`sent`](Self::sent) and [`delivered`](Self::delivered), with all that the message's
    /// [kind](seedbed_contract::Wire::kind) depends on.
    #[inline]
    fn next_message(&mut self, message: &P::Message, from: NodeId, blob: Option<&Blob>) {}
    /// A message arrived, and the receiver is about to handle it.
    #[inline]
    fn delivered(&mut self, world: &World<P>, from: NodeId, to: NodeId, message: &P::Message) {}
    /// A disk may have begun or ended the write of a blob, or dropped it. Faults have no such call.
    #[inline]
    fn blob_changed(&mut self, world: &World<P>, node: NodeId, id: BlobId) {}
    /// A node is about to go down, and still has its state.
    #[inline]
    fn stopping(&mut self, world: &World<P>, node: NodeId) {}
    /// A message got lost, for the reason `why`.
    #[inline]
    fn dropped(&mut self, world: &World<P>, from: NodeId, to: NodeId, why: Drop) {}
    /// A timer fired, and its node is about to handle it.
    #[inline]
    fn timer(&mut self, world: &World<P>, node: NodeId, timer: &P::Timer) {}
    /// A command arrived, and the node is about to handle it.
    #[inline]
    fn command(&mut self, world: &World<P>, node: NodeId, id: CommandId, command: &P::Command) {}
    /// A node reported an event to observers.
    #[inline]
    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {}
    /// A node replied to a command.
    #[inline]
    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {}
    /// A command gets no reply, because its node is down or has too many inputs waiting.
    #[inline]
    fn refused(&mut self, world: &World<P>, node: NodeId, id: CommandId) {}
    /// A node started.
    #[inline]
    fn up(&mut self, world: &World<P>, node: NodeId, life: Life) {}
    /// A node halts itself. [`down`](Self::down) follows, with [`Down::Crash`].
    #[inline]
    fn halts(&mut self, world: &World<P>, node: NodeId, reason: &str) {}
    /// A node that has left gracefully stops. [`down`](Self::down) follows, with [`Down::Crash`].
    #[inline]
    fn departs(&mut self, world: &World<P>, node: NodeId) {}
    /// A node stopped, or could not start, for the reason `why`.
    #[inline]
    fn down(&mut self, world: &World<P>, node: NodeId, why: Down) {}
    /// A fault began or ended.
    #[inline]
    fn fault(&mut self, world: &World<P>, action: &Action) {}
    /// The world heals: the faults of links, disks and clocks end. Restarts and the ends of pauses follow as faults.
    #[inline]
    fn heals(&mut self, world: &World<P>) {}
}

/// Observes nothing.
impl<P: Protocol> Watch<P> for () {}

/// Implements every method by calling it on each of the given observers.
macro_rules! forward {
    ($self:ident: $($to:expr),+) => {
        fn step(&mut $self, world: &World<P>, node: NodeId, input: &InputOf<P>) {
            $($to.step(world, node, input);)+
        }
        fn stepped(&mut $self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
            $($to.stepped(world, node, effects);)+
        }
        fn cuts_step(&mut $self) {
            $($to.cuts_step();)+
        }
        fn loses_effects(&mut $self, node: NodeId, effects: &VecDeque<EffectOf<P>>, first_lost: usize) {
            $($to.loses_effects(node, effects, first_lost);)+
        }
        fn decoded(&mut $self, life: Life, ordinal: u64) {
            $($to.decoded(life, ordinal);)+
        }
        fn queued(&mut $self, world: &World<P>, id: CommandId) {
            $($to.queued(world, id);)+
        }
        fn sent(&mut $self, world: &World<P>, from: NodeId, to: NodeId, ordinal: u64, message: &P::Message) {
            $($to.sent(world, from, to, ordinal, message);)+
        }
        fn next_message(&mut $self, message: &P::Message, from: NodeId, blob: Option<&Blob>) {
            $($to.next_message(message, from, blob);)+
        }
        fn delivered(&mut $self, world: &World<P>, from: NodeId, to: NodeId, message: &P::Message) {
            $($to.delivered(world, from, to, message);)+
        }
        fn dropped(&mut $self, world: &World<P>, from: NodeId, to: NodeId, why: Drop) {
            $($to.dropped(world, from, to, why);)+
        }
        fn timer(&mut $self, world: &World<P>, node: NodeId, timer: &P::Timer) {
            $($to.timer(world, node, timer);)+
        }
        fn command(&mut $self, world: &World<P>, node: NodeId, id: CommandId, command: &P::Command) {
            $($to.command(world, node, id, command);)+
        }
        fn notice(&mut $self, world: &World<P>, node: NodeId, notice: &P::Notice) {
            $($to.notice(world, node, notice);)+
        }
        fn reply(&mut $self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
            $($to.reply(world, node, id, reply);)+
        }
        fn refused(&mut $self, world: &World<P>, node: NodeId, id: CommandId) {
            $($to.refused(world, node, id);)+
        }
        fn up(&mut $self, world: &World<P>, node: NodeId, life: Life) {
            $($to.up(world, node, life);)+
        }
        fn halts(&mut $self, world: &World<P>, node: NodeId, reason: &str) {
            $($to.halts(world, node, reason);)+
        }
        fn departs(&mut $self, world: &World<P>, node: NodeId) {
            $($to.departs(world, node);)+
        }
        fn blob_changed(&mut $self, world: &World<P>, node: NodeId, id: BlobId) {
            $($to.blob_changed(world, node, id);)+
        }
        fn stopping(&mut $self, world: &World<P>, node: NodeId) {
            $($to.stopping(world, node);)+
        }
        fn down(&mut $self, world: &World<P>, node: NodeId, why: Down) {
            $($to.down(world, node, why);)+
        }
        fn fault(&mut $self, world: &World<P>, action: &Action) {
            $($to.fault(world, action);)+
        }
        fn heals(&mut $self, world: &World<P>) {
            $($to.heals(world);)+
        }
    };
}

/// Lends an observer to a run.
impl<P: Protocol, W: Watch<P>> Watch<P> for &mut W {
    forward! { self: (**self) }
}

/// Calls both observers.
/// One kernel serves all watchers that come this way.
impl<P: Protocol> Watch<P> for Option<&mut dyn Watch<P>> {
    forward! { self: (match self { Some(watch) => watch, None => return }) }
}

impl<P: Protocol, A: Watch<P>, B: Watch<P>> Watch<P> for (A, B) {
    forward! { self: self.0, self.1 }
}

/// The reason why a message did not arrive.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Drop {
    /// The network lost it.
    Lost,
    /// A partition separated the two nodes.
    Cut,
    /// The queue of the link was full.
    Overflow,
    /// The message arrived damaged, and the receiver refused it.
    Damaged,
    /// The receiver was down, or had too many inputs waiting. Or the sender crashed while the message waited for its uplink.
    Down,
}

/// The reason why a node stopped or could not start.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Down {
    /// A fault crashed the node, or it has halted itself, or it has left.
    Crash,
    /// A sync of the disk failed, so the node cannot know which of its records are durable.
    SyncFailed,
    /// The log is damaged in the middle, so the node must not start.
    LogDamaged,
}
