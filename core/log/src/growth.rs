//! A group whose configuration names several voters, and may have named fewer when its log was founded.
//!
//! Such a group has several first voters and is [growing](super::Config::growing_to). A new log begins with all of them. An
//! existing log keeps its voters until the leader has added the others, which start with empty disks. These may be a majority,
//! so they must not take their start for that of the group.

use seedbed_contract::{Machine, NodeId};

use super::group::Group;
use super::members::Membership;
use super::recovery::Recovery;

/// Node 0, the only node that is configured as a voter whatever the size of the group.
const FIRST_HOST: NodeId = NodeId(0);

impl<M: Machine> Group<M> {
    /// Whether this node is configured as a voter of a group that may have been smaller. If the log does not name it yet, it
    /// keeps recovering: with an empty log, it would count itself as a voter, and could elect another new node.
    pub(super) fn is_host_of_growing_group(&self) -> bool {
        self.config.voters.len() > 1 && self.config.hosts.contains(self.me)
    }

    /// Whether this node must not found a log yet, because node 0 may hold that of a smaller group. Only a deployed cluster,
    /// whose driver names the nodes, can have had another configuration.
    pub(super) fn awaits_first_host(&self, recovery: &Recovery) -> bool {
        let has_answered = self.me == FIRST_HOST || recovery.answers.contains_key(&FIRST_HOST);
        self.is_host_of_growing_group() && !self.nodes.is_empty() && !has_answered && !self.occasion.is_alone
    }

    /// The members of a log that is bootstrapped from a machine's state. In a growing group, only this node has that state.
    pub(super) fn bootstrap_members(&self) -> Membership {
        match self.is_host_of_growing_group() {
            true => Membership::of([self.me]),
            false => Membership::of(self.config.voters.iter().copied()),
        }
    }

    /// Whether a quorum of the present voters is smaller than a majority of the configured ones. The leader then accepts no
    /// change from clients.
    pub(super) fn has_too_few_voters(&self) -> bool {
        if !self.is_host_of_growing_group() {
            return false;
        }
        let voters = self.members().voters.len();
        let intended = (voters + self.voters_awaiting_promotion().count()).min(self.config.hosts.ids().len());
        voters / 2 < intended / 2
    }

    /// The configured voters that have yet to get their votes. Those that an operator has demoted or retired do not count.
    fn voters_awaiting_promotion(&self) -> impl Iterator<Item = NodeId> {
        let members = self.members();
        let hosts = self.config.hosts.ids().iter().copied().filter(|host| self.is_cluster_node(*host));
        hosts.filter(move |host| !members.contains(*host) || members.joining.contains(host))
    }

    pub(super) fn growth_unready_reason(&self) -> Option<String> {
        if let super::disk_trust::DiskTrust::Recovering(recovery) = &self.standing {
            return (!self.has_seen_log() && self.awaits_first_host(recovery)).then(|| {
                format!(
                    "there is no leader. The disk is empty, and the node waits for {FIRST_HOST}, which may hold the only copy of \
                     the log. If {FIRST_HOST} is permanently lost, start this node with `seedbed node --alone`"
                )
            });
        }
        self.has_too_few_voters().then(|| {
            let nodes: Vec<String> = self.voters_awaiting_promotion().map(|node| node.to_string()).collect();
            format!("the log has too few voters to accept writes, and waits for {}", nodes.join(", "))
        })
    }
}
