//! The leader: it appends entries, replicates them to the followers, and commits those that a quorum has (paper 5.3, 5.4).

mod admission;
mod gauges;
mod progress;
mod reconfiguration;
mod snapshot_transfer;

use std::collections::VecDeque;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Machine, NodeId, Opening, Time};
use seedbed_core_elections::raft::{Position, Raft};
use serde::Serialize;
use smallvec::SmallVec;

use super::apply::PendingRead;
use super::entry::{Asker, Entry, Payload};
use super::group::{Cx, Group};
use super::members::{MemberChange, Membership};
use super::messages::{Message, Timer, Tip};
use super::parameters::Flaw;
use super::stamp::StampDetail;
use super::state::State;
use admission::Admission;
use progress::{BATCH_BYTES_MAX, BATCH_ENTRIES_MAX, Progress};

/// The shortest time for [`Timer::Linger`]. A timer may fire a moment early, and must not be set again for no time at all.
const BATCH_LINGER_TIME_MIN: Duration = Duration::from_micros(10);
/// The number of election timeouts after which a silent disk counts as hung. Now and then, a store takes long to tidy up.
const DISK_HANG_ELECTION_TIMEOUTS: u64 = 10;
/// The time for which a leader tries to reach a removed member. A node that returns later asks by itself.
const REMOVED_MEMBER_TIMEOUT: Duration = Duration::from_secs(10);
const COMPARED_CHECKPOINTS_MAX: usize = 4;
/// The maximum number of bytes of entries that a leader keeps in memory for a follower that is catching up.
const RETAINED_BYTES_MAX: usize = 256 << 20;

/// The paper's volatile state on leaders, which lasts from the election until the leader steps down.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub(super) struct LeaderState<M: Machine> {
    /// The index of the first entry of the leader's term.
    ///
    /// Once that is committed, so are all before it. Until then, the leader does not know the commit index of the group, so it
    /// answers no read (paper 8) and changes no members.
    pub(super) first_index: u64,
    followers: OrderedMap<NodeId, Progress>,
    /// The index of the last entry that is durable on the leader's own disk.
    pub(super) stored: u64,
    /// The proposals that wait until their entries are applied, in the order of the entries.
    pub(super) askers: VecDeque<Proposal>,
    #[serde(skip_serializing_if = "Admission::has_no_backlog")]
    admission: Admission<M::Entry>,
    /// The reads that wait until a majority has confirmed that this node leads.
    pub(super) reads: VecDeque<PendingRead<M::Query>>,
    /// When the latest round of heartbeats for the waiting reads began.
    pub(super) confirming: Option<Time>,
    /// The requested changes of members, each with the asker that waits for it.
    changing: Vec<(Asker, MemberChange)>,
    transfer: Option<LeadershipTransfer>,
    /// The snapshot for followers that lack compacted entries.
    offer: Option<OfferedSnapshot<M>>,
    /// For each of the last checkpoints, the hash that each replica has reported.
    checks: OrderedMap<u64, OrderedMap<NodeId, [u8; 32]>>,
    /// The index of the last [`Payload::Checkpoint`] entry that this leader has appended.
    pub(super) checkpoint: u64,
}

/// The index of an entry of this leader, and the asker that waits until it is applied.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Proposal {
    pub(super) index: u64,
    pub(super) asker: Asker,
}

/// A leadership transfer that is under way (thesis 3.10).
#[derive(Clone, Copy, Debug, Serialize)]
struct LeadershipTransfer {
    to: NodeId,
    /// When the transfer began. The leader gives it up after an election timeout.
    since: Time,
}

/// The snapshot that the leader sends in the place of compacted entries (paper 7), with the members at its last entry.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub(super) struct OfferedSnapshot<M: Machine> {
    pub(super) state: State<M>,
    members: Membership,
}

impl<M: Machine> LeaderState<M> {
    pub(super) fn into_offer(self) -> Option<OfferedSnapshot<M>> {
        self.offer
    }
}

impl<M: Machine> Group<M> {
    /// Sets up the leader's state after a won election, and appends the first entries of the term.
    pub(super) fn become_leader(&mut self, cx: &mut Cx<'_, M>) {
        self.installing = None;
        self.foreigner = None;
        self.draw_term_mark(cx);
        self.disk.clear_pending_writes();
        let first_index = self.log.last().index + 1;
        self.clock.skip_leaderless_time(self.leader_seen_at, cx.now);
        self.leading = Some(Box::new(LeaderState {
            first_index,
            followers: OrderedMap::new(),
            stored: 0,
            askers: VecDeque::new(),
            admission: Admission::new(self.commit_index, cx.now),
            reads: VecDeque::new(),
            confirming: None,
            changing: Vec::new(),
            transfer: None,
            offer: self.interrupted_offer.take().map(|offer| *offer),
            checks: OrderedMap::new(),
            checkpoint: 0,
        }));
        self.update_followers(cx);
        if let Some(leading) = self.leading.as_mut().filter(|leading| leading.offer.is_some()) {
            leading.followers.values_mut().for_each(|progress| progress.slow_at = Some(cx.now));
        }
        // The first entry of all names the members, so that the log alone says who they are.
        let first = match self.members.current_index() {
            // A leader with this bug also appends no no-op, which would hide the bug.
            _ if self.has_flaw(Flaw::OldTerms) && first_index > 1 => return self.replicate(cx),
            0 => Payload::Members(Box::new(self.members.current().clone())),
            _ => Payload::Begin,
        };
        let opening = Opening { now: self.clock(cx.now), wall: cx.wall, is_first: first_index == 1 };
        self.append_and_replicate(first, cx);
        if self.applied() < self.history.version_floor {
            self.append_and_replicate(Payload::Raise { floor: self.history.version_floor }, cx);
        }
        if let Some(entry) = M::opening(&self.config.rules, opening) {
            self.change(entry, cx);
        }
        self.resend_requests(cx);
    }

    /// Keeps a [`Progress`] for each other member, and for the [removed](crate::removal) ones that do not know it yet.
    fn update_followers(&mut self, cx: &Cx<'_, M>) {
        let (next, now, tells_removed) = (self.log.last().index + 1, cx.now, self.tells_removed_members(cx));
        let Some(leading) = &mut self.leading else { return };
        let members = self.members.current().all();
        leading.followers.retain(|node, progress| {
            if members.contains(node) {
                // A node that is added again may have lost its disk meanwhile, without a word to this leader.
                return progress.removed_at.is_none();
            }
            progress.removed_at.get_or_insert(now);
            tells_removed
        });
        for node in members.into_iter().filter(|node| *node != self.me) {
            if !leading.followers.contains_key(&node) {
                leading.followers.insert(node, Progress::new(next, now));
            }
        }
    }

    /// Sends the log to a node that has missed its removal, or what it still lacks of it.
    pub(super) fn replicate_to_removed(&mut self, node: NodeId, cx: &mut Cx<'_, M>) {
        let (last, is_cluster_node) = (self.log.last().index, self.is_cluster_node(node));
        let Some(leading) = self.leading.as_mut().filter(|_| is_cluster_node) else { return };
        let progress = leading.followers.entry(node).or_insert_with(|| Progress::new(last + 1, cx.now));
        if progress.removed_at.replace(cx.now).is_some() {
            self.retransmit(node, cx);
        } else {
            self.send_entries(node, cx);
        }
    }

    /// Stops sending the log to the removed nodes that have the current members on disk, or are silent.
    fn forget_removed_members(&mut self, now: Time) {
        let Some(leading) = &mut self.leading else { return };
        let members_index = self.members.current_index();
        leading.followers.retain(|_, progress| {
            progress.removed_at.is_none_or(|at| {
                let is_there = now.since(at) < REMOVED_MEMBER_TIMEOUT || progress.is_on_slow_link(now);
                progress.match_index < members_index && is_there
            })
        });
    }

    pub(super) fn append_and_replicate(&mut self, payload: Payload<M::Entry>, cx: &mut Cx<'_, M>) {
        let at = self.clock.time_at(cx.now);
        self.append_entry(Entry { term: self.term(), at, payload }, cx);
        self.replicate(cx);
    }

    fn append_entry(&mut self, entry: Entry<M::Entry>, cx: &mut Cx<'_, M>) {
        let index = self.log.last().index + 1;
        let members = match &entry.payload {
            Payload::Members(members) => Some((**members).clone()),
            _ => None,
        };
        self.log.push(entry.into());
        if let Some(members) = members {
            self.add_membership(index, members, cx);
            self.update_followers(cx);
        }
    }

    /// Writes new entries to disk, and sends them to the followers whose window has room. A follower that the quorum does not need
    /// may have to wait for [`Timer::Linger`].
    pub(super) fn replicate(&mut self, cx: &mut Cx<'_, M>) {
        self.persist_as_leader(cx);
        let Some(leading) = &self.leading else { return };
        let mut ready = SmallVec::<NodeId, 4>::new();
        let mut next_batch = Time::MAX;
        for (node, progress) in &leading.followers {
            if !progress.may_send(&self.log) {
                continue;
            }
            let due = progress.sent_at + self.config.parameters.linger;
            let lingers = progress.is_spare && !progress.is_probing && cx.now < due;
            match lingers && self.log.bytes_after(progress.next_index - 1) < BATCH_BYTES_MAX {
                true => next_batch = next_batch.min(due),
                false => ready.push(*node),
            }
        }
        if next_batch < Time::MAX {
            cx.set(Timer::Linger, next_batch.since(cx.now).max(BATCH_LINGER_TIME_MIN));
        }
        for node in ready {
            self.send_entries(node, cx);
            // With two long batches for each acknowledgement, the window doubles in each round trip.
            let progress = self.leading.as_ref().and_then(|leading| leading.followers.get(&node));
            if progress.is_some_and(|progress| progress.bulk.is_some() && progress.may_send(&self.log)) {
                self.send_entries(node, cx);
            }
        }
    }

    /// Sends a follower `AppendEntries` with its next batch, which may be empty, or offers a snapshot if the batch is compacted.
    fn send_entries(&mut self, node: NodeId, cx: &mut Cx<'_, M>) {
        let (term, mut committed) = (self.term(), self.committed_position());
        let Some(leading) = &mut self.leading else { return };
        let Some(progress) = leading.followers.get_mut(&node) else { return };
        if progress.is_probing && self.config.parameters.flaw == Flaw::SyncCommits {
            committed = self.log.last();
        }
        debug_assert!(node != self.me, "a leader is not its own follower");
        let after = progress.next_index - 1;
        let Some(before) = self.log.term(after) else { return self.offer_snapshot(node, cx) };
        let entries = self.log.batch(progress.next_index, BATCH_ENTRIES_MAX, progress.batch_bytes_max());
        progress.on_sent(entries.len(), &self.log, cx.now);
        let after = Position { term: before, index: after };
        let mut terms = SmallVec::<u64, 4>::from([before]);
        for entry in &entries {
            if terms.last() != Some(&entry.term) {
                terms.push(entry.term);
            }
        }
        self.send_stamped(
            node,
            Message::Append { term, after, entries, committed },
            &terms,
            StampDetail::None,
            cx,
        );
    }

    /// The last entry that a follower has acknowledged to this leader, even if it has lost the entry since.
    pub(super) fn highest_acknowledged_by(&self, node: NodeId) -> Option<Position> {
        let index = self.leading.as_ref()?.followers.get(&node)?.promised;
        Some(Position { term: self.log.term(index)?, index })
    }

    pub(super) fn committed_position(&self) -> Position {
        Position { term: self.log.term(self.commit_index).unwrap_or_default(), index: self.commit_index }
    }

    /// Offers a snapshot of the leader's state to a follower that lacks compacted entries.
    fn offer_snapshot(&mut self, node: NodeId, cx: &mut Cx<'_, M>) {
        let term = self.term();
        let Some(leading) = &mut self.leading else { return };
        // An older snapshot is good enough as long as the log follows on it.
        if leading.offer.as_ref().is_none_or(|offer| offer.state.at.index < self.log.base().index) {
            if self.state.unfinished.is_some() {
                return;
            }
            let members = self.members.at(self.state.at.index).clone();
            let older = leading.offer.replace(OfferedSnapshot { state: self.state.clone(), members });
            self.retired.push_state(older.map(|offer| offer.state));
        }
        if let Some(progress) = leading.followers.get_mut(&node)
            && let Some(OfferedSnapshot { state, members }) = &leading.offer
        {
            (progress.is_installing, progress.sent_at) = (true, cx.now);
            let (at, members) = (state.at, members.clone());
            let lineage = StampDetail::Lineage(Box::new(self.lineage.clone()));
            self.send_stamped(node, Message::Offer { term, at, members }, &[at.term], lineage, cx);
        }
    }

    /// Handles a successful reply to `AppendEntries`, which may also tell a deposed leader of a later term.
    pub(super) fn on_append_accepted(
        &mut self,
        from: NodeId,
        term: u64,
        matched: u64,
        counts: bool,
        cx: &mut Cx<'_, M>,
    ) {
        self.step_election(|raft, cx| raft.hear_term(term, cx), cx);
        let (is_current, last, is_revised) =
            (term == self.term(), self.log.last().index, self.is_revised(cx));
        let Some(leading) = self.leading.as_mut().filter(|_| is_current) else { return };
        let Some(progress) = leading.followers.get_mut(&from) else { return };
        // This answers a message of an earlier term, which has waited in a slow link. It frees no room for further ones.
        let is_stale = is_revised && matched == 0 && (progress.bulk.is_some() || progress.is_installing);
        if matched > last || is_stale {
            return;
        }
        progress.on_acknowledged(matched, cx.now);
        progress.counts = counts;
        progress.is_spare = matched <= self.commit_index;
        let is_removed = progress.removed_at.is_some();
        // After an election, the follower of an interrupted transfer may not have answered yet.
        let may_install = |progress: &Progress| {
            progress.is_installing || is_revised && progress.is_probing && progress.is_on_slow_link(cx.now)
        };
        if !leading.followers.values().any(may_install) {
            self.retired.push_state(leading.offer.take().map(|offer| offer.state));
        }
        if is_removed {
            self.forget_removed_members(cx.now);
        }
        self.advance_commit_index(cx);
        self.admit_backlog(cx);
        self.replicate(cx);
    }

    /// Handles a failed consistency check of `AppendEntries`: sets the follower's `nextIndex` back, and retries (paper 5.3).
    pub(super) fn on_append_rejected(
        &mut self,
        from: NodeId,
        term: u64,
        after: u64,
        common: Position,
        cx: &mut Cx<'_, M>,
    ) {
        self.step_election(|raft, cx| raft.hear_term(term, cx), cx);
        let is_current = term == self.term();
        // A batch that the follower must reject would only keep a slow link from the snapshot.
        let needs_snapshot = common.index < self.log.base().index && self.is_revised(cx);
        let common = if needs_snapshot { common.index } else { self.log.last_possible_match(common).index };
        let Some(leading) = self.leading.as_mut().filter(|_| is_current) else { return };
        let Some(progress) = leading.followers.get_mut(&from) else { return };
        if progress.is_stale_rejection(after) {
            return;
        }
        // A follower that lacks what it has acknowledged has lost it with its disk.
        progress.match_index = progress.match_index.min(common);
        progress.start_probing();
        progress.next_index = (common + 1).min(after.max(1));
        self.send_entries(from, cx);
    }

    /// Handles the answer to a heartbeat. A follower that lacks entries although none are in flight gets them again.
    pub(super) fn on_heartbeat_ack(&mut self, node: NodeId, tip: Tip, cx: &mut Cx<'_, M>) {
        let (last, patience) = (self.log.last().index, self.config.parameters.timeout_min);
        let committed = self.commit_index;
        let Some(leading) = &mut self.leading else { return };
        let Some(progress) = leading.followers.get_mut(&node) else { return };
        progress.on_heartbeat_ack(tip.last.index, &self.log, cx.now);
        // A follower that has started again does not know that its log is right, and commits nothing.
        let is_unsure = tip.committed.index < committed && cx.now.since(progress.sent_at) >= patience;
        if !progress.is_idle() || progress.is_installing {
            return;
        }
        if tip.last.index < progress.match_index {
            // The follower has lost entries with its disk.
            progress.match_index = tip.last.index;
            progress.start_probing();
        } else if progress.match_index >= last && progress.counts && !is_unsure {
            return;
        }
        self.send_entries(node, cx);
    }

    /// Retransmits to each follower whose answer is overdue, and probes each one whose `matchIndex` is still unknown.
    fn resend_unanswered(&mut self, cx: &mut Cx<'_, M>) {
        let patience = self.config.parameters.timeout_min + self.raft.round_trip_allowance();
        let Some(leading) = &self.leading else { return };
        let mut late = Vec::new();
        for (node, progress) in &leading.followers {
            // In an idle log, a new member gets its first entries when it answers a heartbeat. A member that waits for its recovery
            // peers answers none. So the leader also probes a follower to which it has sent nothing yet.
            let waits = !progress.is_idle() || progress.is_installing || progress.is_probing;
            let queueing = if self.is_revised(cx) { progress.queueing_allowance() } else { Duration::ZERO };
            if waits && cx.now.since(progress.sent_at) >= patience + queueing {
                late.push(*node);
            }
        }
        for node in late {
            self.retransmit(node, cx);
        }
    }

    /// Resends from a follower's `matchIndex` on. If long batches may still be in flight, sends only a loss probe behind them.
    fn retransmit(&mut self, node: NodeId, cx: &mut Cx<'_, M>) {
        let term = self.term();
        let Some(leading) = &mut self.leading else { return };
        let Some(progress) = leading.followers.get_mut(&node) else { return };
        if let Some(flight) = &mut progress.bulk
            && let Some(last_term) = self.log.term(flight.last)
        {
            flight.is_probed = true;
            progress.sent_at = cx.now;
            let probe = Message::loss_probe(term, Position { term: last_term, index: flight.last });
            return self.send_stamped(node, probe, &[last_term], StampDetail::None, cx);
        }
        progress.start_probing();
        self.send_entries(node, cx);
    }

    /// The index up to which the log may be compacted, so that followers which are catching up keep the entries that they need.
    /// Otherwise, a transfer that takes longer than two checkpoints would start anew for ever.
    pub(super) fn compaction_limit(&self, cx: &Cx<'_, M>) -> u64 {
        let Some(leading) = &self.leading else { return u64::MAX };
        let is_served = |progress: &&Progress| {
            progress.is_catching_up(cx.now) || self.is_revised(cx) && progress.is_on_slow_link(cx.now)
        };
        let last_held = |progress: &Progress| match &leading.offer {
            Some(offer) if progress.is_installing => offer.state.at.index,
            _ => progress.match_index,
        };
        let held = leading.followers.values().filter(is_served).map(last_held);
        held.filter(|index| self.log.bytes_after(*index) <= RETAINED_BYTES_MAX).min().unwrap_or(u64::MAX)
    }

    /// Stops counting a restarted follower's acknowledgements until it has rejoined, and resends what was in flight.
    pub(super) fn on_follower_restarted(&mut self, node: NodeId, cx: &mut Cx<'_, M>) {
        let Some(leading) = &mut self.leading else { return };
        let Some(progress) = leading.followers.get_mut(&node) else { return };
        progress.counts = false;
        self.retransmit(node, cx);
    }

    /// Handles the disk's confirmation of the entries up to `last`. A leader then counts its own copy towards the quorum.
    pub(super) fn on_entries_stored(&mut self, term: u64, last: u64, cx: &mut Cx<'_, M>) {
        self.disk.on_write_confirmed();
        self.on_disk_has_room(cx);
        let is_current = term == self.term();
        if let Some(leading) = self.leading.as_mut().filter(|_| is_current) {
            leading.stored = leading.stored.max(last);
            self.advance_commit_index(cx);
            self.admit_backlog(cx);
            self.persist_as_leader(cx);
        }
    }

    /// Counts all entries of a volatile leader as stored, because it has no disk to wait for.
    pub(super) fn mark_all_stored(&mut self, cx: &mut Cx<'_, M>) {
        let last = self.log.last().index;
        if let Some(leading) = self.leading.as_mut().filter(|leading| leading.stored < last) {
            leading.stored = last;
            self.advance_commit_index(cx);
        }
    }

    /// The highest index that a quorum has on disk, or `None` unless this node leads.
    fn quorum_match_index(&self) -> Option<u64> {
        let leading = self.leading.as_ref()?;
        let own = if self.has_flaw(Flaw::Unsynced) { self.log.last().index } else { leading.stored };
        let matched = |node: NodeId| match leading.followers.get(&node) {
            _ if node == self.me => Some(own),
            Some(progress) if progress.counts => Some(progress.match_index),
            _ => Some(0),
        };
        match self.has_flaw(Flaw::LateMembers) {
            true => self.members.at(self.state.at.index).electorate().reached(matched),
            false => self.raft.voters().reached(matched),
        }
    }

    /// Commits the entries that a quorum has, if the last of them is of this term (paper 5.4.2).
    pub(super) fn advance_commit_index(&mut self, cx: &mut Cx<'_, M>) {
        let Some(index) = self.quorum_match_index() else { return };
        if self.log.term(index) == Some(self.term()) || self.has_flaw(Flaw::OldTerms) {
            self.commit_upto(index, cx);
        }
        self.advance_member_change(cx);
        self.try_finish_transfer(cx);
    }

    /// Does the leader's periodic work: checks for a hung disk, times out a transfer, retransmits, and advances waiting changes.
    pub(super) fn on_heartbeat_timer(&mut self, cx: &mut Cx<'_, M>) {
        let patience = self.config.parameters.timeout_max;
        if self.leading.is_some()
            && self.disk.is_hanging(
                cx.now,
                Duration::from_nanos(patience.as_nanos().saturating_mul(DISK_HANG_ELECTION_TIMEOUTS)),
            )
        {
            // This leader's heartbeats would keep the others from electing one that can write.
            return self.step_election(Raft::resign, cx);
        }
        // The successor needs one round trip to catch up, and one to campaign.
        let transfer_timeout = patience + self.raft.round_trip_allowance() * 2;
        if let Some(leading) = &mut self.leading
            && leading.transfer.is_some_and(|transfer| cx.now.since(transfer.since) >= transfer_timeout)
        {
            leading.transfer = None;
        }
        self.await_checkpoint_fsync(cx);
        self.forget_removed_members(cx.now);
        self.resend_unanswered(cx);
        self.admit_backlog(cx);
        self.advance_member_change(cx);
        if self.asserts_invariants() {
            self.assert_progress_invariants();
        }
    }

    /// Asserts the [invariants](super::invariants) that take time for each follower, and are therefore checked once per heartbeat.
    fn assert_progress_invariants(&self) {
        let Some(leading) = &self.leading else { return };
        let last = self.log.last().index;
        for (node, progress) in &leading.followers {
            debug_assert!(
                progress.match_index <= progress.promised,
                "the leader remembers what {node} has acknowledged"
            );
            debug_assert!(progress.promised <= last, "only entries of the log count for {node}");
            debug_assert!(
                (1..=last + 1).contains(&progress.next_index),
                "the next entry for {node} leaves no gap"
            );
        }
        // Members that the log does not name are only what a peer has reported.
        if self.members.current_index() > 0 {
            let members = self.members.current();
            debug_assert!(
                leading.followers.iter().all(|(node, it)| members.contains(*node) == it.removed_at.is_none()),
                "only members get the log, and those that must learn of their removal"
            );
            debug_assert!(
                members.voters.iter().all(|node| *node == self.me || leading.followers.contains_key(node)),
                "each voter gets the log"
            );
        }
    }

    /// Records a replica's hash of a checkpoint. Once a quorum agrees on a hash, tells the replicas that differ to halt.
    pub(super) fn on_state_hash(&mut self, from: NodeId, index: u64, hash: [u8; 32], cx: &mut Cx<'_, M>) {
        let is_compared = (self.is_compared)(&self.state.machine);
        let Some(leading) = self.leading.as_mut().filter(|_| is_compared) else { return };
        if !leading.checks.contains_key(&index) && leading.checks.len() >= COMPARED_CHECKPOINTS_MAX {
            leading.checks.pop_first();
        }
        let hashes = leading.checks.entry(index).or_default();
        hashes.insert(from, hash);
        let is_agreed =
            |hash: &[u8; 32]| self.raft.voters().is_quorum(|node| hashes.get(&node) == Some(hash));
        if let Some(agreed) = hashes.values().find(|hash| is_agreed(hash)).copied() {
            let diverged: Vec<NodeId> =
                hashes.iter().filter(|(_, hash)| **hash != agreed).map(|(node, _)| *node).collect();
            for node in diverged {
                hashes.remove(&node);
                cx.send_now(node, Message::Diverged { index, hash: agreed });
            }
        }
    }
}
