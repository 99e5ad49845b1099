//! The election as a part of a replicated log: what the log tells it, and what it asks.

use seedbed_contract::{Context, NodeId, Time};
use serde::Serialize;

use super::{Message, Position, Raft, Record, Role};
use crate::{Elector, Voters};

/// What the replicated log around an election says. An election without a log has nothing around it.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, Serialize)]
pub(super) struct Around {
    /// The position up to which the log is known to be committed: no node that lacks it may lead.
    committed: Position,
    /// Whether the node may neither vote nor confirm that it follows.
    pub(super) is_barred: bool,
    /// The latest record of term and vote that is known to be on disk.
    kept: Option<Record>,
}

impl Around {
    pub(super) fn is_nothing(&self) -> bool {
        *self == Self::default()
    }

    /// Whether a node whose log ends at `last` may lead, and this node may help it.
    pub(super) fn allows(&self, last: Position) -> bool {
        !self.is_barred && last >= self.committed
    }

    /// Whether the disk is known to keep this record.
    pub(super) fn has_kept(&self, saved: Option<Record>) -> bool {
        saved.is_some() && self.kept == saved
    }
}

impl Raft {
    /// Takes over where the log ends, and up to where it is known to be committed.
    pub fn set_log(&mut self, last: Position, committed: Position) {
        self.last = last;
        self.around.committed = committed;
        self.distance.enable();
    }

    /// Whether the node takes no part: its disk may hold an old copy, which has forgotten votes.
    pub fn bar(&mut self, is_barred: bool) {
        self.around.is_barred = is_barred;
    }

    /// The members, as the election counts them.
    pub const fn voters(&self) -> &Voters {
        &self.voters
    }

    /// The record of term and vote that the node last asked the disk to keep.
    pub const fn saved(&self) -> Option<Record> {
        self.saved
    }

    /// The disk keeps this record, so messages that rely on it need not wait for later records.
    pub const fn keep(&mut self, record: Record) {
        self.around.kept = Some(record);
    }

    /// Adopts other voters.
    pub fn set_voters(&mut self, voters: Voters, cx: &mut Context<'_, Self>) {
        if self.voters != voters {
            let was_alone = self.voters.is_alone(cx.me);
            self.voters = voters;
            self.on_new_members(was_alone, cx);
        }
    }

    /// Takes a message of a leader other than a heartbeat as a sign of life. Returns false if the sender does not lead in
    /// the latest term.
    pub fn follow(&mut self, leader: NodeId, term: u64, cx: &mut Context<'_, Self>) -> bool {
        if term < self.term || term == self.term && self.leads() {
            return false;
        }
        let is_fresh = |heard| cx.now.since(heard) < self.config.parameters.heartbeat;
        let is_known = self.leader == Some(leader) && self.term == term;
        if !is_known || !self.heard.is_some_and(is_fresh) {
            self.become_follower(leader, term, cx);
        }
        true
    }

    /// Learns of a term. If it is later, the node gives up its role.
    pub fn hear_term(&mut self, term: u64, cx: &mut Context<'_, Self>) {
        if term > self.term {
            self.step_down(term, cx);
        }
    }

    /// Learns of the latest term at a start with an old copy: the node may have voted in it.
    pub fn spend_vote(&mut self, term: u64, cx: &mut Context<'_, Self>) {
        self.hear_term(term, cx);
        if term == self.term && term > 0 && self.voted_for.is_none() {
            self.voted_for = Some(cx.me);
        }
    }

    /// Sees to it that the disk gets term and vote before anything that relies on them.
    pub fn save_term(&mut self, cx: &mut Context<'_, Self>) {
        self.save(cx);
    }

    /// Stops leading or campaigning.
    pub fn resign(&mut self, cx: &mut Context<'_, Self>) {
        if !matches!(self.role, Role::Follower) {
            self.step_down(self.term, cx);
        }
    }

    /// Campaigns at once, without asking first and although a leader was heard: the only voter does so when it starts, and
    /// others when their leader asks them to take over.
    pub fn take_over(&mut self, cx: &mut Context<'_, Self>) {
        if self.may_campaign(cx.me) {
            self.leader = None;
            self.campaign(|term, last| Message::TakeOver { term, last }, cx);
        }
    }

    /// Begins a round of heartbeats now, to find out whether a majority still follows.
    pub fn confirm(&mut self, cx: &mut Context<'_, Self>) {
        self.send_heartbeats(cx);
    }

    /// Whether this node leads, and a majority has followed it within the longest election timeout.
    pub fn is_followed(&self, now: Time) -> bool {
        match &self.role {
            // A leader without others sends no heartbeats.
            Role::Leader(_) if self.voters.ids().len() == 1 => true,
            Role::Leader(leadership) => now.since(leadership.heard_majority()) < self.answer_timeout(),
            _ => false,
        }
    }

    /// Whether this node has led for less than an election timeout.
    pub fn is_new_leader(&self, now: Time) -> bool {
        matches!(&self.role, Role::Leader(it) if now.since(it.since) < self.answer_timeout())
    }

    /// Whether this node leads, and a follower has answered it within an election timeout.
    pub fn hears(&self, follower: NodeId, now: Time) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        leadership.heard(follower).is_some_and(|at| now.since(at) < self.answer_timeout())
    }

    /// The latest time at which a majority is known to have followed this leader, by its own clock.
    pub fn followed_at(&self) -> Option<Time> {
        match &self.role {
            Role::Leader(leadership) => leadership.majority(),
            _ => None,
        }
    }

    /// Where the node's log ends, as far as the election knows.
    #[must_use]
    #[doc(hidden)]
    pub const fn log_end(&self) -> Position {
        self.last
    }
}
