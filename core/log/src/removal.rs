//! A removed member learns of its removal. In the paper it does not, and campaigns for ever (section 6).
//!
//! The leader goes on sending it the log until it has the entry that removes it, as if it were a learner. So it also knows after a
//! restart. A node that was down or cut off at the time only notices that it hears no leader. It tells the others, and whoever
//! leads by then sends it the log.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Duration, Machine, NodeId};

use super::disk_trust::DiskTrust;
use super::group::{Cx, Group};
use super::messages::Message;
use super::parameters::Flaw;
use super::stamp::StampDetail;

/// A member asks after this time without a leader, and again at this interval. An election is usually over by then.
const ASK_INTERVAL: Duration = Duration::from_secs(2);

impl<M: Machine> Group<M> {
    /// Whether removed members get the log. That would hide planted bugs in changes of members.
    pub(super) fn tells_removed_members(&self, cx: &Cx<'_, M>) -> bool {
        self.is_revised(cx) && self.has_flaw(Flaw::None)
    }

    /// Tells all other nodes if this member has long heard no leader. The members that it knows may all have gone.
    pub(super) fn ask_if_removed(&mut self, cx: &mut Cx<'_, M>) {
        let since = self.leader_seen_at.max(self.asked_if_removed_at.unwrap_or_default());
        // A node that recovers learns the members from the answers to its own questions.
        let is_recovering = matches!(self.standing, DiskTrust::Recovering(_));
        let is_waiting = self.leader().is_none() && self.members().contains(self.me) && !is_recovering;
        if !is_waiting || cx.now.since(since) < ASK_INTERVAL || !self.tells_removed_members(cx) {
            return;
        }
        self.asked_if_removed_at = Some(cx.now);
        let mut nodes: OrderedSet<NodeId> = self.members().all();
        nodes.extend(self.other_cluster_nodes());
        nodes.remove(&self.me);
        for node in nodes {
            self.send_stamped(node, Message::Leaderless { node: self.me }, &[], StampDetail::None, cx);
        }
    }

    /// Sees to it that the leader sends the log to a node that is no longer a member.
    pub(super) fn on_leaderless_node(&mut self, from: NodeId, node: NodeId, cx: &mut Cx<'_, M>) {
        if self.members().contains(node) || node == self.me {
            return;
        }
        match self.leader() {
            _ if self.leads() => self.replicate_to_removed(node, cx),
            Some(leader) if from == node => cx.send_now(leader, Message::Leaderless { node }),
            _ => {}
        }
    }
}
