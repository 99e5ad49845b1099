//! The condition `converged`: the holders of each key read the same.

use seedbed_contract::{NodeId, Subject};

use super::{Replicas, SyncJudge, judged};
use crate::experiment::reads::Reads;
use crate::messages::Json;

#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Convergence {
    Reached,
    /// A node is down, or no node holds some key.
    Lacking,
    /// These two holders read different values.
    Differs {
        nodes: [NodeId; 2],
        key: u64,
    },
}

impl SyncJudge {
    /// Whether `converged` holds.
    pub fn has_converged<P: Subject>(&self, replicas: &dyn Replicas<P>) -> bool {
        self.convergence_of(&Vec::from_iter(judged(replicas.view())), replicas) == Convergence::Reached
    }

    /// See [`Probe::holds_again`](seedbed_contract::Probe::holds_again).
    pub fn has_converged_again<P: Subject>(
        &mut self,
        stepped: Option<&[NodeId]>,
        replicas: &dyn Replicas<P>,
    ) -> bool {
        let nodes = || judged(replicas.view());
        let of_all = || self.convergence_of(&Vec::from_iter(nodes()), replicas);
        let convergence = match (self.convergence, stepped) {
            (Some(last), Some([])) => last,
            (Some(last @ Convergence::Differs { nodes, key }), Some(_))
                if nodes.iter().all(|node| replicas.holds(*node, key) == Some(true))
                    && !self.are_alike(nodes, key, replicas) =>
            {
                last
            }
            (Some(Convergence::Reached), Some(stepped)) if self.holders.is_partial => {
                let has_kept_verdict = |node: &NodeId| self.agrees_with_holders(*node, replicas);
                if stepped.iter().all(has_kept_verdict) { Convergence::Reached } else { of_all() }
            }
            (Some(Convergence::Reached), Some(stepped)) => {
                // The others still read the same, so one of them stands for all.
                let other = nodes().find(|node| !stepped.contains(node));
                let stepped = stepped.iter().copied().filter(|node| !replicas.view().is_left_down(*node));
                match self.convergence_of(&Vec::from_iter(other.into_iter().chain(stepped)), replicas) {
                    Convergence::Reached => Convergence::Reached,
                    _ => of_all(),
                }
            }
            _ => of_all(),
        };
        self.convergence = Some(convergence);
        convergence == Convergence::Reached
    }

    /// The first holder of a key among these nodes is its reference.
    fn convergence_of<P: Subject>(&self, nodes: &[NodeId], replicas: &dyn Replicas<P>) -> Convergence {
        if nodes.is_empty() || nodes.iter().any(|node| replicas.view().state(*node).is_none()) {
            return Convergence::Lacking;
        }
        for &key in self.objects.keys() {
            let mut holders = nodes.iter().copied().filter(|node| replicas.holds(*node, key) == Some(true));
            let Some(first) = holders.next() else {
                // All its holders may be left down.
                if judged(replicas.view()).count() == nodes.len() && nodes.len() < self.nodes.len() {
                    continue;
                }
                return Convergence::Lacking;
            };
            let reference = replicas.read(first, key);
            if let Some(node) = holders.find(|node| !self.reads(*node, key, reference.as_ref(), replicas)) {
                return Convergence::Differs { nodes: [first, node], key };
            }
        }
        Convergence::Reached
    }

    /// Whether a node is up, and each key has a holder. Where the node is one, all holders must read the same.
    fn agrees_with_holders<P: Subject>(&self, node: NodeId, replicas: &dyn Replicas<P>) -> bool {
        let agrees = |key: u64| {
            let mut others =
                judged(replicas.view()).filter(|it| *it != node && replicas.holds(*it, key) == Some(true));
            match replicas.holds(node, key) {
                Some(true) => others.all(|other| self.are_alike([node, other], key, replicas)),
                _ => others.next().is_some(),
            }
        };
        replicas.view().state(node).is_some() && self.objects.keys().copied().all(agrees)
    }

    fn are_alike<P: Subject>(&self, [one, other]: [NodeId; 2], key: u64, replicas: &dyn Replicas<P>) -> bool {
        self.reads(other, key, replicas.read(one, key).as_ref(), replicas)
    }

    fn reads<P: Subject>(
        &self,
        node: NodeId,
        key: u64,
        value: Option<&Json>,
        replicas: &dyn Replicas<P>,
    ) -> bool {
        let both = value.zip(replicas.read(node, key));
        both.is_some_and(|(value, own)| {
            Reads::of_values(value, &own, self.has_unordered_reads).have_converged()
        })
    }
}
