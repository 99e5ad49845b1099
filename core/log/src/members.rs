//! The members of a group, and how they change: joint consensus (Raft paper, section 6; thesis, chapter 4).
//!
//! A change takes two entries. From the first one on, decisions need a majority of the old voters and one of the new voters.
//! Once it is committed, the second one leaves the new voters alone. Both count as soon as a node has them in its log,
//! whether they are committed or not.

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::refusal::MemberError;
use seedbed_core_elections::Voters;
use serde::{Deserialize, Serialize};

/// The members of a group at one entry of its log.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Membership {
    /// The voters; during a change, the new ones.
    pub voters: OrderedSet<NodeId>,
    /// During a change, the old voters. Otherwise empty.
    pub outgoing: OrderedSet<NodeId>,
    /// The members that get the log and have no vote.
    pub learners: OrderedSet<NodeId>,
    /// During a change, the old voters that become learners at its end.
    pub learners_next: OrderedSet<NodeId>,
    /// The learners that get a vote once they have caught up.
    pub joining: OrderedSet<NodeId>,
}

/// A change of one member.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum MemberChange {
    /// The node gets the log and, once it has caught up, a vote.
    Add(NodeId),
    /// The node gets the log, but no vote.
    AddLearner(NodeId),
    /// The node is no longer a member.
    Remove(NodeId),
}

impl Membership {
    /// A group of these voters.
    #[must_use]
    pub fn of(voters: impl IntoIterator<Item = NodeId>) -> Self {
        Self { voters: voters.into_iter().collect(), ..Self::default() }
    }

    /// Whether this is a joint configuration, with old and new voters.
    #[must_use]
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether the node is a voter or a learner, and so gets the log.
    #[must_use]
    pub fn contains(&self, node: NodeId) -> bool {
        self.is_voter(node) || self.learners.contains(&node)
    }

    /// Whether the node has a vote.
    #[must_use]
    pub fn is_voter(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.outgoing.contains(&node)
    }

    /// All members.
    pub fn all(&self) -> OrderedSet<NodeId> {
        self.voters.iter().chain(&self.outgoing).chain(&self.learners).copied().collect()
    }

    /// The voters and learners, in the form that the election uses.
    #[must_use]
    pub fn electorate(&self) -> Voters {
        let list = |ids: &OrderedSet<NodeId>| ids.iter().copied().collect::<Vec<_>>();
        Voters::joint(&list(&self.voters), &list(&self.outgoing), &list(&self.learners))
    }

    /// Applies changes to the new voters and the learners. Fails if no voter is left.
    fn apply_changes(&mut self, changes: &[MemberChange]) -> Result<(), MemberError> {
        for change in changes {
            match *change {
                MemberChange::Add(node) => {
                    self.voters.insert(node);
                    self.learners.remove(&node);
                    self.learners_next.remove(&node);
                    self.joining.remove(&node);
                }
                MemberChange::AddLearner(node) => {
                    self.voters.remove(&node);
                    self.joining.remove(&node);
                    // An old voter keeps its vote until the change ends, and becomes a learner only then.
                    match self.outgoing.contains(&node) {
                        true => self.learners_next.insert(node),
                        false => self.learners.insert(node),
                    };
                }
                MemberChange::Remove(node) => {
                    self.voters.remove(&node);
                    self.learners.remove(&node);
                    self.learners_next.remove(&node);
                    self.joining.remove(&node);
                }
            }
        }
        if self.voters.is_empty() { Err(MemberError::NoVoters) } else { Ok(()) }
    }

    /// The joint configuration that begins these changes: the paper's `C_old,new`.
    ///
    /// # Errors
    /// If another change is under way, or nobody could vote.
    pub fn enter(&self, changes: &[MemberChange]) -> Result<Self, MemberError> {
        if self.is_joint() {
            return Err(MemberError::Changing);
        }
        if self.voters.is_empty() {
            return Err(MemberError::NoVoters);
        }
        let mut next = Self { outgoing: self.voters.clone(), ..self.clone() };
        next.apply_changes(changes)?;
        Ok(next)
    }

    /// The configuration that follows this joint one: the paper's `C_new`.
    ///
    /// # Errors
    /// If this configuration is not joint.
    pub fn leave(&self) -> Result<Self, MemberError> {
        if !self.is_joint() {
            return Err(MemberError::NotChanging);
        }
        let mut next = Self { outgoing: OrderedSet::new(), learners_next: OrderedSet::new(), ..self.clone() };
        next.learners.extend(self.learners_next.iter().copied());
        Ok(next)
    }

    /// The members after changes that need no joint step, because at most one voter differs.
    ///
    /// # Errors
    /// If more voters differ, another change is under way, or nobody could vote.
    pub fn simple(&self, changes: &[MemberChange]) -> Result<Self, MemberError> {
        if self.is_joint() {
            return Err(MemberError::Changing);
        }
        let mut next = self.clone();
        next.apply_changes(changes)?;
        let differ =
            |one: &Self, other: &Self| one.voters.iter().filter(|node| !other.voters.contains(node)).count();
        if differ(self, &next) + differ(&next, self) > 1 {
            return Err(MemberError::TooMany);
        }
        Ok(next)
    }
}

/// The memberships in a log, in order; there is at least one. The last one is in effect, even before its entry is committed (paper 6).
#[derive(Clone, Debug, Serialize)]
pub(super) struct MembershipLog(Vec<Configuration>);

/// A membership, and the index of the entry from which it counts.
#[derive(Clone, Debug, Serialize)]
struct Configuration {
    since: u64,
    members: Membership,
}

impl MembershipLog {
    pub(super) fn starting_at(index: u64, first: Membership) -> Self {
        Self(vec![Configuration { since: index, members: first }])
    }

    fn latest(&self) -> &Configuration {
        &self.0[self.0.len() - 1]
    }

    pub(super) fn current(&self) -> &Membership {
        &self.latest().members
    }

    /// The index of the entry, or of the loaded snapshot, that names the current members, or 0 if the log names none.
    pub(super) fn current_index(&self) -> u64 {
        self.latest().since
    }

    /// The members that are in effect at this index.
    pub(super) fn at(&self, index: u64) -> &Membership {
        &self.configuration_at(index).members
    }

    /// The index of the entry, or of the loaded snapshot, that names the members in effect at this index.
    pub(super) fn entry_index_at(&self, index: u64) -> u64 {
        self.configuration_at(index).since
    }

    fn configuration_at(&self, index: u64) -> &Configuration {
        let after = self.0.partition_point(|configuration| configuration.since <= index);
        &self.0[after.saturating_sub(1)]
    }

    pub(super) fn push(&mut self, index: u64, members: Membership) {
        self.0.push(Configuration { since: index, members });
    }

    /// Removes the memberships of the entries from this index on, but always keeps the first one.
    pub(super) fn truncate(&mut self, from: u64) {
        while self.0.len() > 1 && self.current_index() >= from {
            self.0.pop();
        }
    }

    /// Removes the memberships before the one that is in effect at this index.
    pub(super) fn compact(&mut self, upto: u64) {
        let after = self.0.partition_point(|configuration| configuration.since <= upto);
        self.0.drain(..after.saturating_sub(1));
    }
}
