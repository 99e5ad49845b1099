//! What a node tells the conductor of its run: each step with what is to be observed of it, as the simulator would.

use std::collections::VecDeque;
use std::sync::mpsc::Sender;

use seedbed_contract::{
    BlobInput, CommandId, Effect, EffectOf, Input, InputOf, Life, NodeId, Protocol, Time, Wire,
};
use seedbed_sim::network::labelled;
use seedbed_transport::host::{Moment, Watch};

use super::blobs::BlobChange;
use super::conduct::{Event, NodeEvent};
use super::fault_policy::SimulatedNetwork;

/// Something to be observed.
#[derive(Debug)]
pub(super) enum ObservedEvent<P: Protocol> {
    Notice(P::Notice),
    Sent { to: NodeId, message: P::Message, kind: Option<&'static str> },
    Command(CommandId, P::Command),
    Reply(CommandId, P::Reply),
}

/// Observes one life of one node.
pub(super) struct Watcher<P: Protocol> {
    network: SimulatedNetwork,
    node: NodeId,
    life: Life,
    news: Sender<NodeEvent>,
    /// A command that the step under way handles.
    command: Option<ObservedEvent<P>>,
    is_message: bool,
    blobs: Vec<BlobChange>,
    /// What waits for the disk, each with the step that must be durable before.
    gated: VecDeque<(u64, ObservedEvent<P>)>,
    /// The last step that wrote something, while that is not durable.
    written: Option<u64>,
}

impl<P: Protocol> Watcher<P> {
    pub(super) fn new(node: NodeId, life: Life, news: Sender<NodeEvent>, network: SimulatedNetwork) -> Self {
        let (command, gated) = (None, VecDeque::new());
        Self {
            network,
            node,
            life,
            news,
            command,
            is_message: false,
            blobs: Vec::new(),
            gated,
            written: None,
        }
    }

    fn tell(&self, event: Event<P>) {
        // The run may be over.
        let _ = self.news.send(NodeEvent::now(self.node, self.life, event));
    }

    /// Tells now, or when the disk has what stands before it.
    fn promise(&mut self, durable: bool, told: ObservedEvent<P>, now: &mut Vec<ObservedEvent<P>>) {
        match self.written.filter(|_| durable) {
            Some(step) => self.gated.push_back((step, told)),
            None => now.push(told),
        }
    }
}

impl<P: Protocol> Watch<P> for Watcher<P> {
    fn up(&mut self, _: NodeId, _: Life, _: &[u8; 32]) {
        self.tell(Event::Up);
    }

    fn input(&mut self, _: Moment, input: &InputOf<P>) {
        self.is_message = matches!(input, Input::Message { .. });
        match input {
            Input::Command { id, command } => {
                self.command = Some(ObservedEvent::Command(*id, command.clone()))
            }
            Input::Blob(BlobInput::Stored { id, .. }) => self.blobs.push(BlobChange::Synced(*id)),
            // What waited for the disk has been dropped.
            Input::Full { .. } => {
                self.gated.clear();
                self.written = None;
            }
            _ => {}
        }
    }

    fn stepped(&mut self, moment: Moment, state: &P, effects: &VecDeque<EffectOf<P>>) {
        let mut told = Vec::new();
        // As the host numbers its messages.
        let mut ordinal = moment.step << 24;
        for effect in effects {
            match effect {
                Effect::Send { to, durable, message, blob } => {
                    let kind = message.kind(self.node, blob.as_ref());
                    self.network.with(|network| {
                        network.count(
                            (self.node, *to),
                            (self.life.0 as u16, ordinal),
                            &labelled(message, self.node, blob.as_ref()),
                        )
                    });
                    ordinal += 1;
                    self.promise(
                        *durable,
                        ObservedEvent::Sent { to: *to, message: message.clone(), kind },
                        &mut told,
                    );
                }
                Effect::Reply { id, durable, reply } => {
                    self.promise(*durable, ObservedEvent::Reply(*id, reply.clone()), &mut told);
                }
                Effect::Notify { notice } => told.push(ObservedEvent::Notice(notice.clone())),
                Effect::Persist { record, .. } if P::is_lazy(record) => {}
                Effect::Halt { .. } => {
                    self.gated.clear();
                    break;
                }
                Effect::StoreBlob { blob, .. } => self.blobs.push(BlobChange::Written(blob.clone())),
                Effect::DropBlob { id } => self.blobs.push(BlobChange::Gone(*id)),
                Effect::Sync | Effect::Persist { .. } | Effect::Checkpoint { .. } => {
                    self.written = Some(moment.step)
                }
                _ => {}
            }
        }
        let (command, is_message, clock) = (self.command.take(), self.is_message, moment.now);
        let blobs = std::mem::take(&mut self.blobs);
        self.tell(Event::Step(Box::new(Step {
            state: state.clone(),
            clock,
            is_message,
            command,
            blobs,
            told,
        })));
    }

    fn durable(&mut self, step: u64) {
        self.written = self.written.filter(|written| *written > step);
        let mut told = Vec::new();
        while let Some((_, kept)) = self.gated.pop_front_if(|(needs, _)| *needs <= step) {
            told.push(kept);
        }
        if !told.is_empty() {
            self.tell(Event::Kept(told));
        }
    }
}

/// One step of a node.
#[derive(Debug)]
pub(super) struct Step<P: Protocol> {
    /// As it left it.
    pub(super) state: P,
    /// The node's steady clock.
    pub(super) clock: Time,
    /// Whether a message was delivered with it.
    pub(super) is_message: bool,
    /// To be observed before it, in the state before.
    pub(super) command: Option<ObservedEvent<P>>,
    pub(super) blobs: Vec<BlobChange>,
    /// To be observed after it.
    pub(super) told: Vec<ObservedEvent<P>>,
}
