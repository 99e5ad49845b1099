//! The members of a cluster, with and without a vote.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Members, NodeId};
use serde::Serialize;
use smallvec::SmallVec;

/// The members of the latest membership that a node knows: voters, and learners that only follow.
///
/// While a replicated log changes its voters, two sets of voters count, and a decision needs a majority of each (Raft
/// paper, section 6: joint consensus).
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Voters {
    /// The epoch of the membership; none for the initial members.
    epoch: Option<u64>,
    /// The voters, in ascending order, without duplicates. During a change, the new voters.
    #[serde(rename = "ids")]
    incoming: Arc<[NodeId]>,
    /// The members without a vote, in ascending order, without duplicates. An empty list is left out of the
    /// encoding, so that such a state has the same encoding as before learners existed.
    #[serde(skip_serializing_if = "is_empty")]
    learners: Arc<[NodeId]>,
    /// During a change, the old voters, in ascending order, without duplicates. Otherwise empty.
    #[serde(skip_serializing_if = "is_empty")]
    outgoing: Arc<[NodeId]>,
    /// Whoever votes in one of the two sets, in ascending order.
    #[serde(skip)]
    all: Arc<[NodeId]>,
}

fn is_empty(ids: &Arc<[NodeId]>) -> bool {
    ids.is_empty()
}

impl Voters {
    /// The initial voters, which must be in ascending order.
    #[must_use]
    pub fn of(ids: Arc<[NodeId]>) -> Self {
        Self { epoch: None, all: ids.clone(), incoming: ids, learners: Arc::new([]), outgoing: Arc::new([]) }
    }

    /// The members during a change from the voters `outgoing` to `ids`. All lists are in ascending order, without
    /// duplicates.
    #[must_use]
    pub fn joint(ids: &[NodeId], outgoing: &[NodeId], learners: &[NodeId]) -> Self {
        let all: OrderedSet<NodeId> = ids.iter().chain(outgoing).copied().collect();
        let without_vote = learners.iter().copied().filter(|learner| !all.contains(learner)).collect();
        Self {
            epoch: None,
            incoming: ids.into(),
            learners: without_vote,
            outgoing: outgoing.into(),
            all: all.into_iter().collect(),
        }
    }

    /// All nodes of a system of `nodes` nodes.
    #[must_use]
    pub fn first(nodes: u32) -> Self {
        Self::of((0..nodes).map(NodeId).collect())
    }

    /// Adopts a newer membership. Returns false if `members` is not newer.
    pub fn update(&mut self, members: &Members) -> bool {
        if self.epoch.is_some_and(|epoch| members.epoch <= epoch) {
            return false;
        }
        self.incoming = in_order(&members.voters);
        (self.outgoing, self.all) = (Arc::new([]), self.incoming.clone());
        self.learners = in_order(&members.others);
        if self.learners.iter().any(|learner| self.contains(*learner)) {
            self.learners =
                self.learners.iter().copied().filter(|learner| !self.contains(*learner)).collect();
        }
        self.epoch = Some(members.epoch);
        true
    }

    /// Whether the node has a vote.
    #[must_use]
    pub fn contains(&self, node: NodeId) -> bool {
        self.all.binary_search(&node).is_ok()
    }

    /// Whether the node is the only member.
    #[must_use]
    pub fn is_alone(&self, me: NodeId) -> bool {
        *self.all == [me] && self.learners.is_empty()
    }

    /// Whether the nodes for which `has` holds are a majority of the voters, and during a change also one of the old
    /// voters.
    pub fn is_quorum(&self, has: impl Fn(NodeId) -> bool) -> bool {
        let holds = |ids: &[NodeId]| ids.iter().filter(|id| has(**id)).count() > ids.len() / 2;
        holds(&self.incoming) && (self.outgoing.is_empty() || holds(&self.outgoing))
    }

    /// Whether these nodes are a [quorum](Self::is_quorum). A candidate asks after each vote, so too few are refused without a search.
    pub(crate) fn is_quorum_of(&self, nodes: &OrderedSet<NodeId>) -> bool {
        self.may_be_quorum(nodes.len()) && self.is_quorum(|voter| nodes.contains(&voter))
    }

    /// Whether `count` nodes can be a quorum.
    pub(crate) fn may_be_quorum(&self, count: usize) -> bool {
        count > self.incoming.len() / 2
    }

    /// The largest value that a quorum has reached, such as the index up to which a majority stores a log. `value` gives
    /// the value of each voter, if it has one.
    pub fn reached<T: Copy + Ord>(&self, value: impl Fn(NodeId) -> Option<T>) -> Option<T> {
        let reached = |ids: &[NodeId]| {
            let mut values: SmallVec<T, 8> = ids.iter().filter_map(|id| value(*id)).collect();
            values.sort_unstable_by(|one, other| other.cmp(one));
            values.get(ids.len() / 2).copied()
        };
        let new = reached(&self.incoming)?;
        if self.outgoing.is_empty() { Some(new) } else { Some(new.min(reached(&self.outgoing)?)) }
    }

    /// All voters, in ascending order.
    #[must_use]
    pub fn ids(&self) -> &[NodeId] {
        &self.all
    }

    /// All voters except `me`, in ascending order. The iterator keeps a reference to the list, so that a step
    /// can change its state in the meantime.
    pub fn others(&self, me: NodeId) -> impl Iterator<Item = NodeId> + use<> {
        each(&self.all).filter(move |&id| id != me)
    }

    /// The members without a vote, in ascending order. Leaders send heartbeats to them, too.
    pub fn learners(&self) -> impl Iterator<Item = NodeId> + use<> {
        each(&self.learners)
    }

    /// All members except `me`, to which a leader sends heartbeats: first the voters, then the learners.
    pub fn audience(&self, me: NodeId) -> impl Iterator<Item = NodeId> + use<> {
        self.others(me).chain(self.learners().filter(move |&id| id != me))
    }
}

fn each(ids: &Arc<[NodeId]>) -> impl Iterator<Item = NodeId> + use<> {
    let ids = ids.clone();
    (0..ids.len()).map(move |index| ids[index])
}

/// Sorts the ids in ascending order, and removes duplicates.
fn in_order(ids: &Arc<[NodeId]>) -> Arc<[NodeId]> {
    if ids.windows(2).all(|pair| pair[0] < pair[1]) {
        return ids.clone();
    }
    let mut ids = ids.to_vec();
    ids.sort_unstable();
    ids.dedup();
    ids.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(epoch: u64, voters: &[u32]) -> Members {
        Members { epoch, voters: voters.iter().copied().map(NodeId).collect(), others: Arc::new([]) }
    }

    #[test]
    fn only_a_newer_membership_counts() {
        let mut voters = Voters::first(3);
        let is_quorum = |voters: &Voters, some: &[u32]| voters.is_quorum(|id| some.contains(&id.0));
        assert_eq!((voters.contains(NodeId(2)), voters.contains(NodeId(3))), (true, false));
        assert_eq!((is_quorum(&voters, &[0, 2]), is_quorum(&voters, &[0, 3])), (true, false));
        assert!(voters.update(&members(0, &[1, 2, 3, 4])));
        assert!(!voters.update(&members(0, &[0])));
        assert_eq!((is_quorum(&voters, &[1, 2]), is_quorum(&voters, &[1, 2, 3])), (false, true));
        assert!(!voters.contains(NodeId(0)));
    }

    #[test]
    fn a_membership_out_of_order_is_put_in_order() {
        let mut voters = Voters::first(0);
        voters.update(&members(1, &[3, 1, 3]));
        assert_eq!(voters.ids(), [NodeId(1), NodeId(3)]);
        assert_eq!(voters.others(NodeId(1)).collect::<Vec<_>>(), [NodeId(3)]);
    }

    #[test]
    fn those_without_a_vote_are_told_and_not_counted() {
        let mut voters = Voters::first(0);
        let others = [9, 7, 3].map(NodeId).into();
        voters.update(&Members { others, ..members(1, &[1, 3]) });
        assert!(!voters.contains(NodeId(7)) && !voters.is_quorum(|id| id != NodeId(3)));
        let audience = |me| voters.audience(NodeId(me)).map(|id| id.0).collect::<Vec<_>>();
        assert_eq!((audience(1), audience(7)), (vec![3, 7, 9], vec![1, 3, 9]));
    }

    #[test]
    fn where_all_vote_the_encoding_is_as_it_was() {
        let mut voters = Voters::first(2);
        voters.update(&members(5, &[0, 1]));
        assert_eq!(postcard::to_vec(&voters), Ok(vec![1, 5, 2, 0, 1]));
        voters.update(&Members { others: [NodeId(4)].into(), ..members(6, &[0, 1]) });
        assert_eq!(postcard::to_vec(&voters), Ok(vec![1, 6, 2, 0, 1, 1, 4]));
    }
}
