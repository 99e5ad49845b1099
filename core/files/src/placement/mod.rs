//! Finds the nodes that should hold a chunk, by the built-in rule of the [`Layout`] or by a custom policy.

mod memo;
#[cfg(test)]
mod tests;

use seedbed_contract::policy::{Call, EndHooks, Instance, Meter, Policies};
use seedbed_contract::{Dice, Keys, Life, NodeId, Time};

pub(crate) use self::memo::Memo;
use crate::layout::{Nodes, word};
use crate::policy::{Chunk, PlacementPolicy, Server};
use crate::{Layout, Location, NodeState, StorageNode};

/// The rule by which a node places chunks. By default, that is the built-in one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Placement {
    custom: Option<Box<Custom>>,
}

#[derive(Clone, Debug)]
struct Custom {
    policy: Instance<dyn PlacementPolicy>,
    /// The same on all nodes, so that the dice depend on the chunk alone.
    keys: Keys,
}

/// What a custom policy gets.
#[derive(Debug)]
struct Input {
    chunk: Chunk,
    candidates: Vec<Server>,
    nodes: Vec<Server>,
}

impl Placement {
    pub(crate) fn new(policies: &Policies) -> Self {
        let factory = policies.factory::<dyn PlacementPolicy>();
        Self {
            custom: factory
                .map(|factory| Box::new(Custom { policy: factory.instance(), keys: Keys::from_seed(0) })),
        }
    }

    pub(crate) fn meter(&self) -> Option<&Meter> {
        self.custom.as_ref().map(|custom| custom.policy.meter())
    }

    pub(crate) fn end(&self, hooks: &mut EndHooks<'_>) {
        if let Some(custom) = &self.custom {
            hooks.call(&custom.policy, Time::ZERO);
        }
    }

    /// The nodes that should hold a chunk, among those that are `allowed`, the best first.
    pub(crate) fn targets(
        &self,
        layout: &Layout,
        chunk: &Location,
        allowed: &dyn Fn(NodeId) -> bool,
    ) -> Nodes {
        let Some(custom) = &self.custom else { return layout.targets(chunk, allowed) };
        let mut targets =
            Input::new(layout, chunk, allowed).map_or_else(Nodes::new, |input| custom.ask(&input));
        if targets.len() < layout.copies.into() {
            // All candidates are taken, so holders of weight 0 keep their copies. The built-in rule puts just these last.
            let taken = targets.len();
            targets.extend(layout.targets(chunk, allowed).into_iter().skip(taken));
        }
        targets
    }

    /// The same for a chunk that has not been sent anywhere. Only here do the measurements of a custom policy count.
    pub(crate) fn first_targets(
        &mut self,
        layout: &Layout,
        chunk: &Location,
        allowed: &dyn Fn(NodeId) -> bool,
    ) -> Nodes {
        debug_assert!(chunk.holders.is_empty());
        let Some(custom) = &mut self.custom else { return layout.targets(chunk, allowed) };
        Input::new(layout, chunk, allowed).map_or_else(Nodes::new, |input| custom.ask_and_measure(&input))
    }
}

impl Custom {
    fn ask(&self, input: &Input) -> Nodes {
        let answer = self.policy.ask(input.call(), &mut input.dice(&self.keys), |policy, cx| {
            policy.place(&input.chunk, &input.candidates, &input.nodes, cx)
        });
        self.checked(input, &answer)
    }

    fn ask_and_measure(&mut self, input: &Input) -> Nodes {
        let answer = self.policy.call(input.call(), &mut input.dice(&self.keys), |policy, cx| {
            policy.place(&input.chunk, &input.candidates, &input.nodes, cx)
        });
        let targets = self.checked(input, &answer);
        // Replicas of the catalogue would disagree about which copies are spare.
        if self.ask(input) != targets {
            self.policy
                .illegal(input.call(), "the same input has got two answers, but placement must be stateless");
        }
        targets
    }

    fn checked(&self, input: &Input, answer: &[NodeId]) -> Nodes {
        let copies = input.chunk.copies;
        if answer.len() != copies {
            self.policy.illegal(
                input.call(),
                format!("`chunk.copies` is {copies}, but the answer has the length {}", answer.len()),
            );
        }
        for (position, node) in answer.iter().enumerate() {
            if input.candidates.binary_search_by_key(node, |server| server.id).is_err() {
                self.policy.illegal(input.call(), format!("node {} is not a candidate", node.0));
            }
            if answer[..position].contains(node) {
                self.policy.illegal(input.call(), format!("node {} is chosen twice", node.0));
            }
        }
        Nodes::from(answer)
    }
}

impl Input {
    /// `None` if there is no node to choose.
    fn new(layout: &Layout, chunk: &Location, allowed: &dyn Fn(NodeId) -> bool) -> Option<Self> {
        let mut candidates = Vec::new();
        let mut nodes = Vec::new();
        for (&id, known) in &layout.nodes {
            if allowed(id) && known.assignment.weight > 0 && known.can_hold(id, chunk) {
                candidates.push(server(id, known));
            }
            nodes.push(server(id, known));
        }
        let copies = candidates.len().min(layout.copies.into());
        let chunk =
            Chunk { id: word(chunk.id), size: chunk.length.into(), copies, holders: chunk.holders.to_vec() };
        (copies > 0).then_some(Self { chunk, candidates, nodes })
    }

    fn call(&self) -> Call<'_> {
        Call::new("place", Time::ZERO, self)
    }

    const fn dice<'a>(&self, keys: &'a Keys) -> Dice<'a> {
        Dice::new(keys, NodeId(0), Life(0), self.chunk.id)
    }
}

fn server(id: NodeId, known: &StorageNode) -> Server {
    Server {
        id,
        zone: known.assignment.zone.clone(),
        weight: known.assignment.weight,
        capacity: known.limit(),
        used: known.holdings.bytes,
        chunks: known.holdings.chunks,
        is_up: known.state == NodeState::Up,
    }
}
