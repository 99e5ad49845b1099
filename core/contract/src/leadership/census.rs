//! Who leads, and who follows whom, in a large cluster.
//!
//! Each node reports its new leader. If the probe looked at all nodes each time, an election would take quadratic time. So a census
//! looks only at the nodes that may have changed.

use super::{Leader, is_linked};
use crate::ordered::{OrderedMap, OrderedSet};
use crate::{NodeId, Protocol, View};

/// What a node that is up believes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Belief {
    /// The node's role.
    pub role: &'static str,
    /// Whether the node leads.
    pub leads: bool,
    /// The node's term; 0 in an algorithm without terms.
    pub term: u64,
    /// The leader that the node follows: the node itself, if it leads.
    pub leader: Option<NodeId>,
}

/// A node that believes that it leads.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Claimant {
    /// The node.
    pub node: NodeId,
    /// The claimant's term.
    pub term: u64,
    /// The nodes that the claimant reaches, itself included.
    pub reached: usize,
}

/// Counts the followers of each leader.
#[derive(Clone, Debug)]
pub struct Census {
    nodes: Vec<Counted>,
    outdated: Vec<NodeId>,
    /// The terms of the nodes that believe that they lead.
    terms: OrderedMap<NodeId, u64>,
    /// How many nodes each leader reaches.
    reached: OrderedMap<Leader, usize>,
    /// The nodes that some node has named as its leader.
    followed: OrderedSet<NodeId>,
    /// The ends of one link that was found to be cut.
    cut: Option<[NodeId; 2]>,
}

#[derive(Clone, Copy, Debug)]
struct Counted {
    /// The leader that reaches the node.
    leader: Option<Leader>,
    is_outdated: bool,
}

impl Census {
    /// A census that has not looked at any node yet.
    pub fn new(nodes: usize) -> Self {
        Self {
            nodes: vec![Counted { leader: None, is_outdated: true }; nodes],
            outdated: (0..).map(NodeId).take(nodes).collect(),
            terms: OrderedMap::new(),
            reached: OrderedMap::new(),
            followed: OrderedSet::new(),
            cut: None,
        }
    }

    /// Notes that a node has started, stopped or taken a step.
    #[inline]
    pub fn outdate(&mut self, node: NodeId) {
        if let Some(counted) = self.nodes.get_mut(node.0 as usize)
            && !std::mem::replace(&mut counted.is_outdated, true)
        {
            self.outdated.push(node);
        }
    }

    /// Notes that a node is paused or has resumed, which also decides whether it reaches its followers.
    pub fn outdate_with_followers(&mut self, node: NodeId) {
        if self.followed.contains(&node) {
            *self = Self::new(self.nodes.len());
        }
        self.outdate(node);
    }

    /// The present claimants, in ascending order. The links must be those of all earlier calls, or all be healed.
    pub fn claimants<P: Protocol>(
        &mut self,
        view: &dyn View<P>,
        belief_of: impl Fn(NodeId) -> Option<Belief>,
    ) -> Vec<Claimant> {
        // The healing of a run opens all links and restarts nodes before the probe hears of it.
        if self.cut.is_some_and(|[one, other]| is_linked(view, one, other)) {
            *self = Self::new(self.nodes.len());
        }
        while let Some(node) = self.outdated.pop() {
            self.count(node, belief_of(node), view);
        }
        let reached = |leader: Leader| self.reached.get(&leader).copied().unwrap_or(0);
        self.terms
            .iter()
            .map(|(&node, &term)| Claimant { node, term, reached: reached((node, term)) })
            .collect()
    }

    fn count<P: Protocol>(&mut self, node: NodeId, state: Option<Belief>, view: &dyn View<P>) {
        match state.filter(|state| state.leads) {
            Some(state) => _ = self.terms.insert(node, state.term),
            None => _ = self.terms.remove(&node),
        }
        let mut leader = state
            .and_then(|state| Some((state.leader?, state.term)))
            .filter(|(leader, _)| leader.0 < view.nodes());
        if let Some((leader, _)) = leader {
            self.followed.insert(leader);
        }
        if let Some((unreachable, _)) = leader.take_if(|(leader, _)| !is_linked(view, *leader, node))
            && !view.is_frozen(node)
        {
            self.cut = Some([unreachable, node]);
        }
        let before =
            std::mem::replace(&mut self.nodes[node.0 as usize], Counted { leader, is_outdated: false });
        if let Some(leader) = leader {
            *self.reached.entry(leader).or_default() += 1;
        }
        if let Some(leader) = before.leader {
            let reached = self.reached.get_mut(&leader).expect("the node was counted for its leader");
            *reached -= 1;
            if *reached == 0 {
                self.reached.remove(&leader);
            }
        }
    }
}
