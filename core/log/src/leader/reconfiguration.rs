//! The leader's side of membership changes (paper 6) and of leadership transfer (thesis 3.10).

use seedbed_contract::{Machine, NodeId, Time};
use seedbed_core_elections::raft::Raft;

use super::LeadershipTransfer;
use crate::group::Cx;
use crate::{
    Asker, Flaw, Group, GroupStatus, MemberChange, MemberError, Membership, Message, Outcome, Payload,
    Refusal,
};

const PROMOTION_LAG_ENTRIES_MAX: u64 = 256;
/// The maximum number of committed bytes that a learner may lack to be promoted. The next commit may have to wait for them.
const PROMOTION_LAG_BYTES_MAX: usize = 256 << 10;
const PENDING_CHANGES_MAX: usize = 64;

impl<M: Machine> Group<M> {
    /// Begins a change of members, or answers at once if it is already made or impossible. Ignores it while another is under way.
    pub(crate) fn change_members(&mut self, asker: Asker, change: MemberChange, cx: &mut Cx<'_, M>) {
        let may_change_members = self.may_change_members();
        let members = self.members.current();
        if !may_change_members || members.is_joint() {
            // This leader first completes what has begun. The node of the client asks again.
            return;
        }
        let next = match change {
            _ if members.includes_change(change) => {
                return self.send_answer(asker, self.group_status(cx), cx);
            }
            MemberChange::Add(node) | MemberChange::AddLearner(node) if !self.is_cluster_node(node) => {
                Err(MemberError::Unknown)
            }
            MemberChange::Add(node) | MemberChange::Remove(node)
                if self.has_flaw(Flaw::SingleChanges) && node != self.me =>
            {
                members.simple(&[change])
            }
            MemberChange::Add(node) => {
                let mut next = members.clone();
                next.learners.insert(node);
                next.joining.insert(node);
                Ok(next)
            }
            MemberChange::Remove(node) | MemberChange::AddLearner(node)
                if self.is_needed_for_quorum(node, cx.now) =>
            {
                if self.raft.is_new_leader(cx.now) {
                    // Not all voters have had the time to answer. The node of the client asks again.
                    return;
                }
                Err(MemberError::NoQuorum)
            }
            MemberChange::Remove(node) | MemberChange::AddLearner(node)
                if node == self.me && members.voters.len() > 1 =>
            {
                return self.transfer_to_best_voter(cx);
            }
            MemberChange::Remove(node) | MemberChange::AddLearner(node) if members.is_voter(node) => {
                members.enter(&[change])
            }
            _ => members.simple(&[change]),
        };
        let is_news = next.as_ref().is_ok_and(|next| next != members);
        match next {
            Ok(next) => {
                if let Some(leading) = &mut self.leading {
                    leading.changing.retain(|(waiting, _)| *waiting != asker);
                    leading.changing.truncate(PENDING_CHANGES_MAX - 1);
                    leading.changing.push((asker, change));
                }
                if is_news {
                    self.append_and_replicate(Payload::Members(Box::new(next)), cx);
                } else if matches!(change, MemberChange::Add(node) if self.is_catching_up(node, cx.now)) {
                    self.extend_request_timeouts(asker.node, vec![asker.number], cx);
                }
            }
            Err(error) => self.send_answer(asker, Outcome::Refused(Refusal::Members(error)), cx),
        }
    }

    fn is_catching_up(&self, node: NodeId, now: Time) -> bool {
        let progress = self.leading.as_ref().and_then(|leading| leading.followers.get(&node));
        progress.is_some_and(|progress| progress.is_catching_up(now))
    }

    /// Whether the reachable voters would lack a quorum if `voter` lost its vote. They could then not even undo that change.
    fn is_needed_for_quorum(&self, voter: NodeId, now: Time) -> bool {
        let voters = &self.members.current().voters;
        let is_up = |node: &&NodeId| **node == self.me || self.raft.hears(**node, now);
        let up = voters.iter().filter(|node| **node != voter).filter(is_up).count();
        voters.contains(&voter) && voters.len() > 1 && 2 * up < voters.len()
    }

    /// Whether this leader has committed the last configuration and an entry of its own term, so that the members may change. An
    /// earlier change could let two majorities decide without a common voter.
    pub(crate) fn may_change_members(&self) -> bool {
        let is_hasty = self.has_flaw(Flaw::SingleChanges);
        self.leading.as_ref().is_some_and(|leading| self.commit_index >= leading.first_index || is_hasty)
            && self.members.current_index() <= self.commit_index
    }

    /// Takes the next step of a change of members: promotes a learner, leaves the joint configuration, or answers the askers.
    pub(super) fn advance_member_change(&mut self, cx: &mut Cx<'_, M>) {
        if !self.may_change_members() {
            return;
        }
        let members = self.members.current();
        if members.is_joint() && !members.voters.contains(&self.me) {
            return self.transfer_to_best_voter(cx);
        }
        let last = self.log.last().index;
        let Some(leading) = &mut self.leading else { return };
        let has_caught_up = |node: &&NodeId| {
            let progress = leading.followers.get(node);
            progress.is_some_and(|progress| {
                progress.counts
                    && progress.match_index + PROMOTION_LAG_ENTRIES_MAX >= last
                    && self.log.bytes_between(progress.match_index, self.commit_index)
                        <= PROMOTION_LAG_BYTES_MAX
            })
        };
        let next = match members.joining.iter().find(has_caught_up) {
            _ if members.is_joint() => members.leave(),
            Some(node) => members.enter(&[MemberChange::Add(*node)]),
            None => {
                let made = leading.changing.extract_if(.., |(_, change)| members.includes_change(*change));
                for (asker, _) in made.collect::<Vec<_>>() {
                    self.send_answer(asker, self.group_status(cx), cx);
                }
                return;
            }
        };
        if let Ok(next) = next {
            self.append_and_replicate(Payload::Members(Box::new(next)), cx);
        }
    }

    pub(crate) fn group_status(&self, cx: &Cx<'_, M>) -> Outcome<M::Answer> {
        let followers = self.leading.iter().flat_map(|leading| leading.followers.iter());
        let followers = followers.filter(|(node, progress)| {
            progress.removed_at.is_none() && (self.raft.hears(**node, cx.now) || !self.is_revised(cx))
        });
        let followers = followers.map(|(node, progress)| (*node, progress.match_index));
        let own = self.leading.as_ref().map(|leading| (self.me, leading.stored));
        Outcome::Status(Box::new(GroupStatus {
            leader: self.me,
            term: self.term(),
            committed: self.commit_index,
            members: self.members.current().clone(),
            matched: own.into_iter().chain(followers).collect(),
        }))
    }

    /// Begins to transfer the leadership to the voter `to`, and answers without waiting for the result.
    pub(crate) fn transfer_leadership(&mut self, asker: Asker, to: NodeId, cx: &mut Cx<'_, M>) {
        if !self.members.current().is_voter(to) {
            return self.send_answer(asker, Outcome::Refused(MemberError::NoVote.into()), cx);
        }
        let status = self.group_status(cx);
        if let Some(leading) = self.leading.as_mut().filter(|_| to != self.me) {
            leading.transfer = Some(LeadershipTransfer { to, since: cx.now });
        }
        self.send_answer(asker, status, cx);
        self.try_finish_transfer(cx);
    }

    /// Transfers the leadership to the voter with the highest `matchIndex`, because this leader is to lose its vote. If it took its
    /// own vote, the entry that says so would be in its log alone.
    fn transfer_to_best_voter(&mut self, cx: &mut Cx<'_, M>) {
        let voters = &self.members.current().voters;
        let Some(leading) = self.leading.as_mut().filter(|leading| leading.transfer.is_none()) else {
            return;
        };
        let others =
            leading.followers.iter().filter(|(node, progress)| voters.contains(node) && progress.counts);
        if let Some((to, _)) = others.max_by_key(|(_, progress)| progress.match_index) {
            leading.transfer = Some(LeadershipTransfer { to: *to, since: cx.now });
            self.try_finish_transfer(cx);
        }
    }

    /// Whether the leader waits for its successor, and takes no entries meanwhile.
    pub(crate) fn is_transferring_lead(&self) -> bool {
        self.leading.as_ref().is_some_and(|leading| leading.transfer.is_some())
            && !self.has_flaw(Flaw::BusyTransfer)
    }

    /// Sends `TimeoutNow` to the successor and steps down, once the successor has all entries.
    pub(super) fn try_finish_transfer(&mut self, cx: &mut Cx<'_, M>) {
        let Some(leading) = &self.leading else { return };
        let Some(LeadershipTransfer { to, since }) = leading.transfer else { return };
        let mut last = self.log.last().index;
        while self.has_flaw(Flaw::BusyTransfer)
            && self.log.get(last).is_some_and(|it| it.at > self.clock.time_at(since))
        {
            last -= 1;
        }
        let successor = leading.followers.get(&to).filter(|progress| progress.removed_at.is_none());
        if successor.is_some_and(|progress| progress.counts && progress.match_index >= last) {
            cx.send_now(to, Message::TakeOver { term: self.term() });
            self.step_election(Raft::resign, cx);
        }
    }
}

impl Membership {
    /// Whether these members already reflect the change, so that nothing is left to do.
    fn includes_change(&self, change: MemberChange) -> bool {
        !self.is_joint()
            && match change {
                MemberChange::Add(node) => self.voters.contains(&node),
                MemberChange::AddLearner(node) => {
                    self.learners.contains(&node) && !self.joining.contains(&node)
                }
                MemberChange::Remove(node) => !self.contains(node),
            }
    }
}
