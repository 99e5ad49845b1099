//! The recovery of a node whose restored log names it as the only voter. Other nodes may have got votes after the backup, and
//! continued without it. The node is its own majority, so the usual [recovery](super::recovery) would end at once, and begin a
//! second history. It therefore waits for all other nodes of the cluster, without a timeout. So does a wiped node that learns of
//! such a log from a former voter.

use seedbed_contract::{Machine, NodeId, Time};

use super::group::Group;
use super::members::Membership;
use super::recovery::Recovery;

pub(super) const SOLE_VOTER_REASON: &str = "the node is recovering from an empty or restored disk on which it is the only voter, and \
    waits for the other nodes, which may have later writes. If no other voter is left, start it with `seedbed node --alone`: \
    those writes are then lost";

impl<M: Machine> Group<M> {
    pub(super) fn is_restoring(&self) -> bool {
        self.is_recovering() && self.occasion.restore.is_some()
    }

    /// The nodes that have not answered, if `members` make this node the only voter. It may then have given any of them a vote,
    /// without the knowledge of the outgoing voters.
    pub(super) fn silent_potential_voters(&self, recovery: &Recovery, members: &Membership) -> Vec<NodeId> {
        let is_sole_voter = members.voters.len() == 1 && members.voters.contains(&self.me);
        if !is_sole_voter || !self.is_log_known_to_exist(recovery) || self.occasion.is_alone {
            return Vec::new();
        }
        let mut nodes: Vec<NodeId> = self.nodes.iter().copied().collect();
        if nodes.is_empty() {
            nodes.extend((0..self.config.replicas).map(NodeId));
        }
        nodes.retain(|node| *node != self.me && !recovery.answers.contains_key(node));
        nodes
    }

    /// Whether this node is the restored only voter of `members`, and another node may hold a later log.
    pub(super) fn is_unconfirmed_sole_voter(
        &self,
        recovery: &Recovery,
        members: &Membership,
        now: Time,
    ) -> bool {
        if !self.is_restoring() || members.electorate().ids() != [self.me] {
            return false;
        }
        if self.nodes.is_empty() {
            // A driver that names the nodes of the cluster does so in the step after the start.
            return now.since(recovery.since) < self.config.parameters.timeout_max;
        }
        let last = self.log.last();
        // An empty log has lost everything, even if no other node has more.
        let confirms = |node: NodeId| {
            last.index > 0 && recovery.answers.get(&node).is_some_and(|report| report.last <= last)
        };
        !self.occasion.is_alone && !self.other_cluster_nodes().all(confirms)
    }
}
