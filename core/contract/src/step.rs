//! Rules for single steps.

use std::collections::VecDeque;

use crate::{Effect, EffectOf, InputOf, NodeId, Protocol, Time, View};

/// One step of one node, as a [rule](crate::Declarations::with_rule) sees it.
#[non_exhaustive]
#[expect(missing_debug_implementations, reason = "a protocol needs none")]
pub struct Step<'a, P: Protocol> {
    /// The node.
    pub me: NodeId,
    /// The number of nodes.
    pub nodes: u32,
    /// The node's steady clock.
    pub now: Time,
    /// The node's state before the step.
    pub before: &'a P,
    /// The input of the step.
    pub input: &'a InputOf<P>,
    /// What the step asked for, in order.
    pub effects: &'a VecDeque<EffectOf<P>>,
    /// The node's state after the step.
    pub after: &'a P,
}

impl<P: Protocol> Step<'_, P> {
    /// The messages among the effects, each after its receiver.
    pub fn sent(&self) -> impl Iterator<Item = (NodeId, &P::Message)> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::Send { to, message, .. } => Some((*to, message)),
            _ => None,
        })
    }
}

/// The step that a node has just taken.
///
/// # Panics
/// If the node is down.
pub fn last_step<'a, P: Protocol>(
    view: &'a dyn View<P>,
    me: NodeId,
    before: &'a P,
    input: &'a InputOf<P>,
    effects: &'a VecDeque<EffectOf<P>>,
) -> Step<'a, P> {
    let after = view.state(me).expect("a node that takes a step is up");
    Step { me, nodes: view.nodes(), now: view.clock(me), before, input, effects, after }
}

/// The closure of a rule, with what it remembers.
pub trait StepRule<P: Protocol>: Send {
    /// Whether the step keeps the rule.
    fn allows(&mut self, step: &Step<'_, P>) -> bool;
    /// A copy with the same memory.
    fn copy(&self) -> Box<dyn StepRule<P>>;
}

impl<P: Protocol, F: FnMut(&Step<'_, P>) -> bool + Clone + Send + 'static> StepRule<P> for F {
    fn allows(&mut self, step: &Step<'_, P>) -> bool {
        self(step)
    }

    fn copy(&self) -> Box<dyn StepRule<P>> {
        Box::new(self.clone())
    }
}

impl<P: Protocol> Clone for Box<dyn StepRule<P>> {
    fn clone(&self) -> Self {
        self.copy()
    }
}
