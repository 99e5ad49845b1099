//! Byzantine nodes: their marks, their twins, and what they do to their messages.
//!
//! Twins follow Bano et al., "Twins: BFT Systems Made Robust" (OPODIS 2021): two correct instances with one identity make a
//! Byzantine node. The second instance of node k has a slot of its own, with the number `nodes + k`. Faults, watches and random draws know
//! it by that number. The protocol knows only identities.

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use seedbed_contract::{Dice, Effect, EffectOf, InputOf, Life, NodeId, Protocol};

use super::World;
use crate::disk::Loss;
use crate::fault::Misbehaviour;
use crate::network::Fate;
use crate::slot::Slot;
use crate::watch::{Down, Watch};

/// The marked nodes, by their identities.
pub(super) type Liars = BTreeMap<NodeId, Liar>;

#[derive(Clone, Debug, Default)]
pub(super) struct Liar {
    has_twin: bool,
    misdeeds: Vec<Misdeed>,
}

/// A misbehaviour that lasts.
#[derive(Clone, Debug)]
struct Misdeed {
    number: u64,
    /// The receivers that the misbehaviour affects, in ascending order. `None` means all nodes and all clients.
    to: Option<Arc<[NodeId]>>,
    how: Misbehaviour,
}

impl Misdeed {
    fn concerns(&self, receiver: NodeId) -> bool {
        self.to.as_ref().is_none_or(|to| to.binary_search(&receiver).is_ok())
    }
}

/// How a Byzantine node shifts one message in time, in nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tampering {
    delay: u64,
    /// The message arrives a second time, this much later.
    replay: Option<u64>,
}

impl Tampering {
    pub(super) fn applied_to(self, fate: Fate) -> Fate {
        let delay = fate.delay.saturating_add(self.delay);
        let replay = self.replay.map(|by| delay.saturating_add(by));
        Fate { delay, again: replay.or(fate.again.map(|again| again.saturating_add(self.delay))), ..fate }
    }
}

/// The bit that is set in the life of the dice for lies, so that they do not repeat the draws of the step.
const LIFE_OF_LIES: u32 = 1 << 31;

impl<P: Protocol> World<P> {
    /// The node that a protocol sees: the node itself, or the one whose second twin it is.
    #[inline]
    #[must_use]
    pub const fn identity(&self, node: NodeId) -> NodeId {
        self.network.identity(node)
    }

    /// The second twin of a node, if it has one.
    #[inline]
    #[must_use]
    pub fn twin_of(&self, node: NodeId) -> Option<NodeId> {
        self.liars.get(&node).filter(|liar| liar.has_twin).map(|_| NodeId(self.setup.nodes + node.0))
    }

    /// A node and its twin.
    pub(super) fn instances(&self, node: NodeId) -> impl Iterator<Item = NodeId> + use<P> {
        std::iter::once(node).chain(self.twin_of(node))
    }

    pub(super) fn twins(&self) -> Vec<NodeId> {
        self.liars.keys().filter_map(|node| self.twin_of(*node)).collect()
    }

    /// Returns true if the number is that of a node, or of a second twin.
    pub(super) fn exists(&self, node: NodeId) -> bool {
        node.0 < self.setup.nodes || self.twin_of(NodeId(node.0 - self.setup.nodes)).is_some()
    }

    #[inline]
    pub(super) fn is_liar(&self, node: NodeId) -> bool {
        self.liars.contains_key(&self.identity(node))
    }

    pub(super) fn mark(&mut self, node: NodeId) {
        self.liars.entry(node).or_default();
        self.network.forgo_fast_path();
    }

    pub(super) fn add_twin(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        self.liars.entry(node).or_default().has_twin = true;
        let twin = NodeId(self.setup.nodes + node.0);
        self.network.add_twin(node, twin);
        // The slots between those of two twins never start.
        for number in self.slots.len() as u32..=twin.0 {
            let (instance, identity) = (NodeId(number), NodeId(number - self.setup.nodes));
            self.slots.push(Slot::new(P::boot(self.config_of(identity), identity), &self.keys, instance));
        }
        if !self.rare.is_empty() {
            self.rare.resize_with(self.slots.len(), || None);
        }
        self.set_clock(twin);
        if self.stage == super::Stage::Begun {
            self.begin_life(twin, watch);
        }
    }

    pub(super) fn forget(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        if self.slots[node.0 as usize].is_up {
            self.end_life(node, Loss::Everything, Down::Crash, watch);
            self.begin_life(node, watch);
        } else {
            self.crash_disk(node, Loss::Everything);
        }
    }

    pub(super) fn misbehave(
        &mut self,
        node: NodeId,
        number: u64,
        to: Option<Arc<[NodeId]>>,
        how: Misbehaviour,
    ) {
        // A list from outside may have any order.
        let to = to.map(|mut to| {
            if !to.is_sorted() {
                Arc::make_mut(&mut to).sort_unstable();
            }
            to
        });
        self.liars.entry(node).or_default().misdeeds.push(Misdeed { number, to, how });
    }

    pub(super) fn behave(&mut self, node: NodeId, number: u64) {
        self.liars.entry(node).or_default().misdeeds.retain(|misdeed| misdeed.number != number);
    }

    /// One step of a Byzantine node. It meets states that no correct node does, such as messages from its own identity. So its panic is
    /// not a finding, and only halts it.
    #[cold]
    #[inline(never)]
    pub(super) fn step_of_liar(&mut self, node: NodeId, input: InputOf<P>, watch: &mut impl Watch<P>) {
        match catch_unwind(AssertUnwindSafe(|| self.compute_step(node, input))) {
            Ok(step) => {
                self.falsify(node, step);
                self.end_unusual_step(node, step, watch);
            }
            Err(panic) => {
                let words = panic
                    .downcast_ref::<String>()
                    .map(String::as_str)
                    .or(panic.downcast_ref::<&str>().copied());
                self.effects.clear();
                watch.stepped(self, node, &self.effects);
                let reason = format!("a panic: {}", words.unwrap_or_default());
                self.halt(node, &reason, watch);
            }
        }
    }

    /// Removes and rewrites the messages and replies of a step. Watches see only the result.
    fn falsify(&mut self, node: NodeId, step: u64) {
        let me = self.identity(node);
        let slot = &self.slots[node.0 as usize];
        let mut dice = Dice::new(&self.keys, node, Life(LIFE_OF_LIES | slot.life().0), step);
        for misdeed in &self.liars[&me].misdeeds {
            let lie = match &misdeed.how {
                Misbehaviour::Silent => None,
                Misbehaviour::Lie(lie) => Some(&**lie),
                Misbehaviour::Delay(_) | Misbehaviour::Replay(_) => continue,
            };
            let mut told: VecDeque<EffectOf<P>> = VecDeque::with_capacity(self.effects.len());
            for effect in self.effects.drain(..) {
                match effect {
                    Effect::Send { to, durable, message, blob } if to != me && misdeed.concerns(to) => {
                        let messages =
                            lie.map_or_else(Vec::new, |lie| slot.state.lie(lie, to, message, &mut dice));
                        let send = |message| Effect::Send { to, durable, message, blob: blob.clone() };
                        told.extend(messages.into_iter().map(send));
                    }
                    Effect::Reply { id, durable, reply } if misdeed.to.is_none() => {
                        let reply = lie.and_then(|lie| slot.state.lie_to_client(lie, reply, &mut dice));
                        told.extend(reply.map(|reply| Effect::Reply { id, durable, reply }));
                    }
                    other => told.push_back(other),
                }
            }
            self.effects = told;
        }
    }

    /// What the sender does to the timing of a message.
    pub(super) fn tampering(&self, from: NodeId, to: NodeId) -> Tampering {
        let (mut tampering, from) = (Tampering::default(), self.identity(from));
        let Some(liar) = self.liars.get(&from).filter(|_| from != to) else { return tampering };
        for misdeed in liar.misdeeds.iter().filter(|misdeed| misdeed.concerns(to)) {
            match misdeed.how {
                Misbehaviour::Delay(by) => tampering.delay = tampering.delay.saturating_add(by.as_nanos()),
                Misbehaviour::Replay(by) => tampering.replay = Some(by.as_nanos()),
                Misbehaviour::Silent | Misbehaviour::Lie(_) => {}
            }
        }
        tampering
    }
}
