//! The commit guard: a replica never gives up an entry that it knows to be committed.
//!
//! Raft never demands that, unless voters have forgotten their votes or entries: an old copy of a disk was put back by
//! hand, or empty disks have founded a second log. The replica then halts, and leaves its data as they are. It does not
//! record the halt: after a restart, it takes part again if the other history is gone.

use seedbed_contract::refusal::Refusal;
use seedbed_contract::{Machine, NodeId, Protocol};
use seedbed_core_elections::raft::{self, Position};

use super::entry::SharedEntry;
use super::group::{Cx, Group};
use super::lineage::{Lineage, TermMark};
use super::messages::{Message, Notice};
use super::stamp::LogStamp;

impl<M: Machine> Group<M> {
    /// The last entry in this node's log that it knows to be committed, also from before a restart.
    pub(super) fn known_commit(&self) -> Position {
        self.committed_position().max(self.remembered_commit)
    }

    /// Whether the node follows a leader that has not yet shown to have its committed entries. The node may still halt, so it
    /// should destroy nothing on that leader's word.
    #[must_use]
    pub fn is_leader_unconfirmed(&self) -> bool {
        let known = self.known_commit();
        let has_matched = self.commit_index >= known.index && known.term == self.term();
        self.leader().is_some_and(|leader| leader != self.me) && known.index > 0 && !has_matched
    }

    /// Whether the sender of a stamp and this node have committed entries in logs of different identities.
    pub(super) fn is_from_other_log(&self, stamp: &LogStamp) -> bool {
        let identities = self.lineage.identity.zip(stamp.identity);
        identities.is_some_and(|(own, other)| own != other)
            && stamp.is_established
            && self.known_commit().index > 0
    }

    /// Handles a message from a node of another log, whose terms and positions mean nothing here. Halts only if the sender leads
    /// while this node knows no leader or is the only voter. So one node with a wrong folder cannot stop a cluster.
    pub(super) fn on_other_log_message(
        &mut self,
        from: NodeId,
        message: &<Self as Protocol>::Message,
        cx: &mut Cx<'_, M>,
    ) {
        let is_from_leader = matches!(
            message,
            Message::Append { .. }
                | Message::Offer { .. }
                | Message::Election { message: raft::Message::Heartbeat { .. }, .. }
        );
        // A single voter elects itself, also after it has lost the log that named other voters.
        if self.leader().is_some() && self.raft.voters().ids() != [self.me] {
            return;
        }
        self.foreigner = Some(from);
        if is_from_leader {
            self.halt_on_conflict(from, Refusal::OtherLog, cx);
        }
    }

    /// Checks a message that may be from the leader of an earlier term. Halts and returns false if it contradicts this node's commits.
    ///
    /// Terms of two histories say nothing about which one is newer. The answer would depose that leader, this node could win the
    /// next election, and all who serve the other history would halt in its place. So a node without a leader first compares
    /// what the sender has committed with its own commits. In one history they never differ, however old the sender is.
    pub(super) fn admit_stale_leader_or_halt(
        &mut self,
        from: NodeId,
        message: &<Self as Protocol>::Message,
        stamp: Option<&LogStamp>,
        cx: &mut Cx<'_, M>,
    ) -> bool {
        if self.leader().is_some() {
            return true;
        }
        let (term, committed) = match message {
            Message::Election { message: raft::Message::Heartbeat { term, .. }, tip } => {
                (*term, tip.committed)
            }
            Message::Append { term, committed, .. } => (*term, *committed),
            Message::Offer { term, at, .. } => (*term, *at),
            _ => return true,
        };
        if term >= self.term() {
            return true;
        }
        // The sender's other entries may have been replaced, as those of any deposed leader.
        if let Message::Append { after, entries, .. } = message
            && let Some(count) = committed.index.checked_sub(after.index)
        {
            let count = entries.len().min(usize::try_from(count).unwrap_or(usize::MAX));
            if !self.admit_entries_or_halt(from, *after, &entries[..count], cx) {
                return false;
            }
        }
        let mark = stamp.and_then(|stamp| stamp.marks.iter().find(|mark| mark.term == committed.term));
        let is_of_second_leader = mark.is_some_and(|mark| {
            self.lineage.has_rival_leader(*mark) && self.known_commit().term >= mark.term
        });
        self.halt_if_contradicted(is_of_second_leader, from, cx)
            && self.admit_snapshot_or_halt(from, committed, stamp.and_then(LogStamp::lineage), cx)
    }

    /// Checks a leader's entries, which follow on `after`. Halts and returns false if they contradict this node's commits.
    pub(super) fn admit_entries_or_halt(
        &mut self,
        leader: NodeId,
        after: Position,
        entries: &[SharedEntry<M::Entry>],
        cx: &mut Cx<'_, M>,
    ) -> bool {
        let known = self.known_commit().index;
        let positions = (after.index + 1..=known).zip(entries);
        let mut positions = positions.map(|(index, entry)| Position { term: entry.term, index });
        let is_contradicted =
            self.contradicts_commit(after) || positions.any(|entry| self.contradicts_commit(entry));
        self.halt_if_contradicted(is_contradicted, leader, cx)
    }

    /// Checks a leader's snapshot, which ends with the entry `at`. Halts and returns false if it contradicts this node's commits.
    pub(super) fn admit_snapshot_or_halt(
        &mut self,
        leader: NodeId,
        at: Position,
        lineage: Option<&Lineage>,
        cx: &mut Cx<'_, M>,
    ) -> bool {
        let known = self.known_commit();
        let is_lacking = lineage.is_some_and(|lineage| {
            lineage.has_conflicting_entry(known, self.lineage.mark_of_term(known.term))
        });
        // In one log, the terms never fall.
        let has_earlier_term = at.index >= known.index && at.term < known.term;
        self.halt_if_contradicted(is_lacking || has_earlier_term || self.contradicts_commit(at), leader, cx)
    }

    /// Checks a leader's stamp. Halts and returns false if it contradicts this node's commits. Otherwise, truncates the log before the
    /// first term that had a rival leader, and adopts the marks. It also adopts the identity, unless it has one and knows a commit.
    pub(super) fn adopt_stamp_or_halt(
        &mut self,
        leader: NodeId,
        stamp: Option<&LogStamp>,
        cx: &mut Cx<'_, M>,
    ) -> bool {
        let Some(stamp) = stamp.filter(|_| self.handles_disk_loss()) else { return true };
        let known = self.known_commit();
        let other_leaders = stamp.marks.iter().filter(|mark| self.lineage.has_rival_leader(**mark));
        if let Some(term) = other_leaders.map(|mark| mark.term).min() {
            // This node's entries from that term on are not those of the leader, although their positions may be the same.
            if !self.halt_if_contradicted(known.index > 0 && known.term >= term, leader, cx) {
                return false;
            }
            let shared =
                self.log.last_possible_match(Position { term: term.saturating_sub(1), index: u64::MAX });
            self.truncate_log(shared.index + 1, cx);
            self.persist_truncation(shared.index + 1, cx);
        }
        let mut is_changed = false;
        for mark in &stamp.marks {
            is_changed |= self.lineage.set_mark(*mark);
        }
        if known.index == 0 || self.lineage.identity.is_none() {
            is_changed |= std::mem::replace(&mut self.lineage.identity, stamp.identity) != stamp.identity;
        }
        if is_changed {
            self.persist_lineage(cx);
        }
        true
    }

    /// Draws the random mark of this leader's term. The first leader of a log draws the log's identity, too.
    pub(super) fn draw_term_mark(&mut self, cx: &mut Cx<'_, M>) {
        // The incarnation is a random draw. The clock tells incarnations apart where a scenario has fixed all draws.
        let number = self.requests.incarnation() ^ cx.wall.0;
        self.lineage.set_mark(TermMark { term: self.term(), number });
        if self.log.last().index == 0 {
            self.lineage.identity = Some(number);
        }
        self.persist_lineage(cx);
    }

    /// Whether a leader's entry differs from the one that this node knows to be committed at the same index.
    fn contradicts_commit(&self, entry: Position) -> bool {
        let known = self.known_commit();
        if entry.index > known.index {
            return false;
        }
        let own_term = self.log.term(entry.index).or_else(|| self.lineage.term_at(entry.index));
        entry.term > known.term || own_term.is_some_and(|term| term != entry.term)
    }

    /// Halts if `is_contradicted` and the node handles disk loss. Returns whether the node continues.
    fn halt_if_contradicted(&mut self, is_contradicted: bool, leader: NodeId, cx: &mut Cx<'_, M>) -> bool {
        let halts = is_contradicted && self.handles_disk_loss();
        if halts {
            self.halt_on_conflict(leader, Refusal::Contradicted, cx);
        }
        !halts
    }

    fn halt_on_conflict(&mut self, leader: NodeId, refusal: Refusal, cx: &mut Cx<'_, M>) {
        cx.notify(Notice::Conflict { leader, committed: self.known_commit().index });
        self.halt(refusal, cx);
    }
}
