//! The follower: it accepts `AppendEntries` and snapshots from its leader (paper, figures 2 and 13).

use bytes::Bytes;
use seedbed_contract::refusal::Refusal;
use seedbed_contract::{Machine, NodeId, Page};
use seedbed_core_elections::raft::{Position, Raft};
use serde::Serialize;

use super::disk_trust::DiskTrust;
use super::entry::SharedEntry;
use super::group::{Cx, Group};
use super::lineage::Lineage;
use super::log::Log;
use super::members::{Membership, MembershipLog};
use super::messages::{Message, Notice, PagePiece};
use super::parameters::Flaw;
use super::stamp::LogStamp;
use super::state::State;

/// The arguments of `AppendEntries`: the fields of [`Message::Append`].
pub(super) struct AppendArgs<E> {
    pub(super) term: u64,
    pub(super) after: Position,
    pub(super) entries: Vec<SharedEntry<E>>,
    pub(super) committed: Position,
}

/// How far a follower's log is known to be the same as that of a leader: the follower's side of the paper's `matchIndex`.
///
/// The paper's follower learns of a commit only from `AppendEntries`, whose consistency check shows how far the logs agree.
/// Here a heartbeat brings the commit index without such a check, so the follower remembers the result of the last one.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct LeaderMatch {
    /// The index of the last entry that is the same in both logs.
    pub(super) index: u64,
    /// The term of the leader whose consistency check has last passed. It is not the term of the entry.
    pub(super) term: u64,
    pub(super) leader: NodeId,
}

#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub(super) struct IncomingSnapshot<M: Machine> {
    leader: NodeId,
    at: Position,
    members: Membership,
    lineage: Option<Box<Lineage>>,
    state: State<M>,
    /// The cursor of the next page, or `None` if all pages have arrived.
    place: Option<Bytes>,
    /// The bytes of the pages that have arrived.
    #[serde(skip)]
    received: u64,
    /// The pieces of the next page that have arrived.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    partial_page: Vec<u8>,
    /// The latest term in which the leader has offered the snapshot.
    #[serde(skip)]
    term: u64,
}

impl<M: Machine> IncomingSnapshot<M> {
    fn awaits(&self, from: NodeId, at: Position, place: &Bytes) -> bool {
        (self.leader, self.at, self.place.as_ref()) == (from, at, Some(place))
    }
}

impl<M: Machine> Group<M> {
    /// Handles `AppendEntries` (paper, figure 2).
    pub(super) fn on_append(
        &mut self,
        from: NodeId,
        AppendArgs { term, after, entries, committed }: AppendArgs<M::Entry>,
        stamp: Option<&LogStamp>,
        cx: &mut Cx<'_, M>,
    ) {
        let follows = self.try_follow(from, term, cx);
        if !follows
            && self.has_flaw(Flaw::Unfenced)
            && self.leader_match.leader == from
            && after == self.log.last()
        {
            return self.append_from_deposed_leader(from, term, entries, cx);
        }
        if !follows {
            // The answer carries this node's term, so a deposed leader steps down.
            return self.acknowledge_entries(from, 0, cx);
        }
        if !self.admit_entries_or_halt(from, after, &entries, cx)
            || !self.adopt_stamp_or_halt(from, stamp, cx)
        {
            return;
        }
        self.cluster_commit = self.cluster_commit.max(committed);
        let base = self.log.base();
        // The consistency check (paper 5.3): the entry before the new ones must be the same in both logs.
        if after.index >= base.index && !self.log.contains(after) {
            let common = self.log.last_possible_match(after);
            return cx.send_now(from, Message::Lacking { term, after: after.index, common });
        }
        // Entries that a checkpoint covers are committed, and so the same everywhere.
        let covered = usize::try_from(base.index.saturating_sub(after.index)).unwrap_or(usize::MAX);
        let last = after.index + entries.len() as u64;
        let first = after.index.max(base.index) + 1;
        for (index, entry) in (first..).zip(entries.into_iter().skip(covered)) {
            match self.log.term(index) {
                Some(term) if term == entry.term => continue,
                Some(_) if index <= self.commit_index => return self.halt(Refusal::Diverged, cx),
                Some(_) => self.truncate_log(index, cx),
                None => {}
            }
            self.append_from_leader(index, entry, cx);
        }
        self.advance_leader_match(last);
        self.acknowledge_entries(from, last, cx);
        // Entries after the match may still be those of an earlier leader, so the commit index stops there.
        self.commit_upto(committed.index.min(self.leader_match.index), cx);
        self.advance_recovery(cx);
    }

    /// Accepts the sender of entries or of a snapshot as the leader. Returns false if it does not lead in the latest term.
    fn try_follow(&mut self, leader: NodeId, term: u64, cx: &mut Cx<'_, M>) -> bool {
        let mut follows = false;
        self.step_election(|raft, cx| follows = raft.follow(leader, term, cx), cx);
        follows
    }

    /// Appends and acknowledges the entries of a deposed leader. This is the deliberate bug [`Flaw::Unfenced`].
    fn append_from_deposed_leader(
        &mut self,
        from: NodeId,
        term: u64,
        entries: Vec<SharedEntry<M::Entry>>,
        cx: &mut Cx<'_, M>,
    ) {
        for entry in entries {
            self.append_from_leader(self.log.last().index + 1, entry, cx);
        }
        self.persist_entries(cx);
        cx.send(from, Message::Appended { term, matched: self.log.last().index, counts: true });
    }

    fn advance_leader_match(&mut self, upto: u64) {
        self.leader_match.index = self.leader_match.index.max(upto);
        self.leader_match.term = self.term();
        self.leader_match.leader = self.leader().unwrap_or(self.me);
    }

    /// Writes the new entries, and once they are durable, acknowledges those up to `matched` in this node's latest term.
    pub(super) fn acknowledge_entries(&mut self, leader: NodeId, matched: u64, cx: &mut Cx<'_, M>) {
        // A full disk may have refused the entries before.
        self.persist_entries(cx);
        self.step_election(Raft::save_term, cx);
        let counts = matches!(self.standing, DiskTrust::Sound);
        if self.disk.is_full {
            // This message arrives only if the disk has room again.
            cx.send(cx.me, Message::Stored { term: self.term(), last: 0 });
        }
        let message = Message::Appended { term: self.term(), matched, counts };
        if self.has_flaw(Flaw::Unsynced) { cx.send_now(leader, message) } else { cx.send(leader, message) }
    }

    fn append_from_leader(&mut self, index: u64, entry: SharedEntry<M::Entry>, cx: &mut Cx<'_, M>) {
        debug_assert_eq!(index, self.log.last().index + 1, "the log has no gaps");
        self.clock.reset_to(entry.at, cx.now);
        let members = match &entry.payload {
            super::Payload::Members(members) => Some((**members).clone()),
            _ => None,
        };
        self.log.push(entry);
        if let Some(members) = members {
            self.add_membership(index, members, cx);
        }
    }

    /// Switches to the members of a new configuration entry, which count before it is committed (paper 6).
    pub(super) fn add_membership(&mut self, index: u64, members: Membership, cx: &mut Cx<'_, M>) {
        cx.notify(Notice::Members { index, voters: members.voters.iter().copied().collect() });
        self.members.push(index, members);
        self.update_electorate(cx);
    }

    /// Removes the entries from this index on, which conflict with the leader's, and any memberships among them.
    pub(super) fn truncate_log(&mut self, from: u64, cx: &mut Cx<'_, M>) {
        debug_assert!(from > self.commit_index, "a committed entry is never removed");
        self.log.truncate(from);
        self.disk.truncate(from);
        self.last_index_at_start = self.last_index_at_start.min(from - 1);
        self.leader_match.index = self.leader_match.index.min(from - 1);
        if self.members.current_index() >= from {
            self.members.truncate(from);
            self.update_electorate(cx);
        }
    }

    /// Handles the offer of a snapshot, whose entries the leader has compacted. Begins to fetch it, unless this log has them.
    pub(super) fn on_snapshot_offer(
        &mut self,
        from: NodeId,
        term: u64,
        at: Position,
        members: Membership,
        stamp: Option<LogStamp>,
        cx: &mut Cx<'_, M>,
    ) {
        let follows = self.try_follow(from, term, cx);
        if !follows {
            return self.acknowledge_entries(from, 0, cx);
        }
        let lineage = stamp.as_ref().and_then(LogStamp::lineage);
        if !self.admit_snapshot_or_halt(from, at, lineage, cx)
            || !self.adopt_stamp_or_halt(from, stamp.as_ref(), cx)
        {
            return;
        }
        if at.index <= self.commit_index || self.log.contains(at) {
            // The snapshot is committed, so this log is the leader's up to there.
            self.advance_leader_match(at.index.max(self.commit_index));
            self.acknowledge_entries(from, self.leader_match.index, cx);
            return self.commit_upto(at.index, cx);
        }
        // A snapshot that has arrived completely, and waits for the disk, is not replaced.
        let is_other = |installing: &IncomingSnapshot<M>| {
            installing.place.is_some() && (installing.leader, installing.at) != (from, at)
        };
        if self.installing.as_deref().is_none_or(is_other) {
            let state = State::of_replica(&self.config);
            self.disk.begin_generation();
            if self.has_flaw(Flaw::InstallDropsFirst) {
                self.disk.drop_old_generations(cx);
            }
            let installing = IncomingSnapshot {
                leader: from,
                at,
                members,
                lineage: lineage.cloned().map(Box::new),
                state,
                place: Some(Bytes::new()),
                received: 0,
                partial_page: Vec::new(),
                term,
            };
            self.retired.push_state(self.installing.replace(Box::new(installing)).map(|before| before.state));
        }
        // The link has cost the leader its term, and the new term has no record of lost pages.
        let is_interrupted =
            self.installing.as_mut().is_some_and(|it| std::mem::replace(&mut it.term, term) != term);
        self.request_next_page(is_interrupted && self.is_revised(cx), cx);
    }

    /// Drops an incomplete snapshot whose entries have come from another leader. Nobody sends its other pages, so it would keep the
    /// node from all further checkpoints.
    pub(super) fn drop_stale_snapshot(&mut self) {
        let applied = self.state.at.index;
        let stale = self
            .installing
            .take_if(|installing| installing.place.is_some() && installing.at.index <= applied);
        self.retired.push_state(stale.map(|installing| installing.state));
    }

    fn request_next_page(&self, in_pieces: bool, cx: &mut Cx<'_, M>) {
        if let Some(installing) = &self.installing
            && let Some(place) = installing.place.clone()
        {
            let (at, offset) = (installing.at, installing.partial_page.len() as u64);
            let request = match in_pieces || offset > 0 {
                true => Message::FetchPiece { at, place, offset },
                false => Message::Fetch { at, place },
            };
            cx.send_now(installing.leader, request);
        }
    }

    /// Keeps the next piece of a page, and takes the page once it is complete.
    pub(super) fn on_page_piece(
        &mut self,
        from: NodeId,
        at: Position,
        place: &Bytes,
        PagePiece { offset, bytes, is_last, next }: PagePiece,
        cx: &mut Cx<'_, M>,
    ) {
        let Some(installing) = self.installing.as_mut().filter(|it| it.awaits(from, at, place)) else {
            return;
        };
        if offset != installing.partial_page.len() as u64 {
            return;
        }
        installing.partial_page.extend_from_slice(&bytes);
        if !is_last {
            return self.request_next_page(true, cx);
        }
        let bytes = std::mem::take(&mut installing.partial_page).into();
        self.on_snapshot_page(from, at, place, Page { bytes, next }, cx);
    }

    /// Loads and stores the next page of the incoming snapshot, and asks for the one after it.
    pub(super) fn on_snapshot_page(
        &mut self,
        from: NodeId,
        at: Position,
        place: &Bytes,
        page: Page,
        cx: &mut Cx<'_, M>,
    ) {
        let Some(installing) = self.installing.as_mut().filter(|it| it.awaits(from, at, place)) else {
            return;
        };
        installing.partial_page = Vec::new();
        if !installing.state.load_page(&page.bytes) {
            return self.halt(Refusal::Unreadable, cx);
        }
        installing.received += page.bytes.len() as u64;
        self.disk.write_page(page.bytes, cx);
        installing.place = page.next;
        if installing.place.is_some() {
            return self.request_next_page(false, cx);
        }
        self.disk.end_checkpoint(at, &installing.members, cx);
        cx.send(cx.me, Message::Install(at));
    }

    /// Replaces the state and the log by the received snapshot, which is durable, unless the log has caught up meanwhile.
    pub(super) fn install_snapshot(&mut self, at: Position, cx: &mut Cx<'_, M>) {
        let is_complete =
            |installing: &mut Box<IncomingSnapshot<M>>| installing.at == at && installing.place.is_none();
        let Some(installing) = self.installing.take_if(is_complete) else { return };
        let IncomingSnapshot { leader, members, lineage, mut state, .. } = *installing;
        let is_superfluous = at.index <= self.commit_index || self.log.contains(at);
        if let Some(lineage) = lineage.filter(|_| !is_superfluous) {
            self.lineage.adopt_from_leader(*lineage);
        }
        self.persist_all_notes(cx);
        self.disk.drop_old_generations(cx);
        if is_superfluous {
            return self.retired.push_state(Some(state));
        }
        state.at = at;
        self.clock.reset_to(state.now, cx.now);
        self.disk.on_snapshot_installed(at.index);
        self.last_index_at_start = self.last_index_at_start.min(at.index);
        self.retired.push_state(Some(std::mem::replace(&mut self.state, state)));
        self.retired.log = Some(Box::new(std::mem::replace(&mut self.log, Log::empty_after(at))));
        self.commit_index = at.index;
        self.leader_match.index = at.index;
        self.cluster_commit = self.cluster_commit.max(at);
        self.members = MembershipLog::starting_at(at.index, members);
        self.update_electorate(cx);
        cx.notify(Notice::Installed { index: at.index });
        self.acknowledge_entries(leader, at.index, cx);
        self.answer_local_reads(false, cx);
        self.advance_recovery(cx);
    }

    /// The bytes that a replica has received of a snapshot that it has not installed yet. Its commit index stands still meanwhile.
    #[must_use]
    #[doc(hidden)]
    pub fn received_snapshot_bytes(&self) -> u64 {
        self.installing
            .as_ref()
            .map_or(0, |installing| installing.received + installing.partial_page.len() as u64)
    }
}
