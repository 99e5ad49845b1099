//! The methods by which an embedding protocol changes the machine or the members, or bootstraps a group.

use seedbed_contract::{Duration, Input, Machine, NodeId, Protocol, Time};
use seedbed_core_elections::raft::{self, Position};

use super::disk::generation_tag;
use super::entry::{Asker, Request};
use super::group::{Cx, Group, VOTE_TAG};
use super::members::MemberChange;
use super::messages::Record;
use super::state::State;

impl<M: Machine> Group<M> {
    /// Proposes a change of the machine, if this node leads. The change may get lost with the leader, and nobody gets its answer.
    pub fn change(&mut self, entry: M::Entry, cx: &mut Cx<'_, M>) {
        if self.leading.is_some() && !self.is_transferring_lead() {
            // The entry cannot be too long, because the embedding protocol makes it.
            let _ = self.append_change(Request::default(), entry, cx);
            self.replicate(cx);
        }
    }

    /// If this node leads, how far its machine may lag: it has applied all that any leader wrote longer ago than this.
    #[must_use]
    pub fn staleness(&self, now: Time) -> Option<Duration> {
        // The only voter sends no heartbeats. Otherwise, no successor was elected before a majority last followed this leader.
        let is_alone = self.leads() && self.members().electorate().ids() == [self.me];
        let followed_at = if is_alone { now } else { self.raft.followed_at()? };
        let unapplied = self.log.get(self.state.at.index + 1).map(|entry| self.clock(now).since(entry.at));
        Some(now.since(followed_at).max(unapplied.unwrap_or_default()))
    }

    /// Starts a new group from a machine that has a state, but no log yet. `now` is the log's clock.
    pub fn bootstrap(&mut self, machine: M, now: Time, cx: &mut Cx<'_, M>) {
        let at = Position { term: 1, index: 1 };
        let mut state = State::from_machine(machine, at, now);
        let generation = 1;
        let vote = Record::Vote(raft::Record { term: 1, voted_for: None });
        let mut records = Vec::new();
        let (mut place, mut pages) = (Some(bytes::Bytes::new()), 0);
        while let Some(page) = place.take().and_then(|place| state.encode_page(&place)) {
            records.push(Record::Page { generation, bytes: page.bytes });
            (place, pages) = (page.next, pages + 1);
        }
        let members = Box::new(self.bootstrap_members());
        records.push(Record::Checkpoint { generation, at, pages, members });
        // The disk gets all pages or none, and takes them in the place of earlier ones.
        cx.checkpoint_in(VOTE_TAG, vec![vote.clone()]);
        cx.checkpoint_in(generation_tag(generation), records.clone());
        records.push(vote);
        self.step(Input::Start { log: records }, cx);
    }

    /// Begins to add or remove one voter to get closer to `voters`, if this node leads and no other change is under way.
    pub fn aim_for(&mut self, voters: &[NodeId], cx: &mut Cx<'_, M>) {
        let members = self.members();
        if !self.may_change_members() || members.is_joint() {
            return;
        }
        // A joining node that never catches up must not keep the others waiting.
        let is_missing = |node: &&NodeId| !members.voters.contains(*node) && !members.joining.contains(*node);
        let missing = voters.iter().find(is_missing);
        let superfluous = members.voters.iter().find(|node| !voters.contains(node));
        let change = missing
            .map(|node| MemberChange::Add(*node))
            .or_else(|| superfluous.map(|node| MemberChange::Remove(*node)));
        if let Some(change) = change {
            self.begin_member_change(change, cx);
        }
    }

    /// Begins a change of members, if this node leads and no other change is under way. Nobody gets the answer.
    pub fn begin_member_change(&mut self, change: MemberChange, cx: &mut Cx<'_, M>) {
        // Requests have numbers from 1 on.
        self.change_members(Asker { node: cx.me, number: 0 }, change, cx);
    }
}
