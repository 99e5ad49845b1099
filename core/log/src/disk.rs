//! A replica's stable storage: how it writes votes, entries and checkpoints (the paper's snapshots), and reads them at a start.
//!
//! Term and vote have a tag of their own on disk. Entries and checkpoints come in generations, each with its own tag. A checkpoint
//! begins a generation, copies the entries after it there, and adds the pages of the state one by one. Each page waits until the
//! one before is durable, so that entries of clients come in between. At the end, the earlier generations are removed.

use std::collections::VecDeque;

use bytes::Bytes;
use seedbed_contract::footprint::Footprint;
use seedbed_contract::refusal::Refusal;
use seedbed_contract::{Duration, Input, Machine, Protocol, Tag, Time};
use seedbed_core_elections::raft::{self, Position, Raft};
use serde::Serialize;

use super::deferred_drops::FREED_BYTES_PER_STEP;
use super::entry::Payload;
use super::group::{Cx, Group, VOTE_TAG};
use super::log::Log;
use super::members::{Membership, MembershipLog};
use super::messages::{Message, Notice, Outcome, Record};
use super::notes::{DiskHistory, Notes};
use super::parameters::Flaw;
use super::replay::{EntryEq, Replay};
use super::state::State;

/// The maximum number of a leader's log writes that may wait for an fsync at the same time.
const WRITES_IN_FLIGHT_MAX: usize = 2;
const RECORD_BYTES_MAX: usize = 1 << 20;
/// The bytes of checkpointed entries that stay in memory for followers that lag.
const TRAILING_LOG_BYTES: usize = 1 << 20;
/// The upper limit of the checkpoint threshold that follows from the size of the state.
const LOG_BYTES_MAX: usize = 64 << 20;
/// The maximum ratio of a generation's bytes on disk, with headers and notes, to the bytes of its entries and pages.
const DISK_OVERHEAD_FACTOR: usize = 4;

/// A node's bookkeeping of its writes to disk: entries, term and vote, and checkpoints.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub(super) struct Disk<M: Machine> {
    /// The index of the last entry that was handed to the disk, which may not be durable yet.
    saved: u64,
    /// The present generation, and the oldest one that has not been removed.
    generation: u32,
    oldest: u32,
    /// The number of pages in this generation, and their bytes.
    pages: u32,
    bytes: usize,
    /// The last record of term and vote that the node knows of.
    vote: Option<raft::Record>,
    /// Whether this step has written term and vote.
    pub(super) has_voted: bool,
    /// The times of the leader's writes that the disk has not confirmed yet, oldest first.
    waits: VecDeque<Time>,
    /// Whether the disk has refused a record, and has confirmed no write since.
    pub(super) is_full: bool,
    saving: Option<Box<PendingCheckpoint<M>>>,
    checkpoint: Checkpoint,
    /// The hash of the last checkpoint that the node has saved itself since its start.
    pub(super) checked: Option<CheckpointHash>,
}

/// The last index and the size in bytes of a complete checkpoint, which the paper calls a snapshot.
#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Checkpoint {
    index: u64,
    bytes: usize,
}

/// The hash of the state at a checkpoint, which the leader compares with those of the other replicas.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct CheckpointHash {
    pub(super) index: u64,
    pub(super) hash: [u8; 32],
}

#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
struct PendingCheckpoint<M: Machine> {
    state: State<M>,
    members: Membership,
    /// The cursor of the next page, or `None` if all pages are written.
    place: Option<Bytes>,
    #[serde(skip)]
    hash: blake3::Hasher,
}

impl<M: Machine> Default for Disk<M> {
    fn default() -> Self {
        Self {
            saved: 0,
            generation: 0,
            oldest: 0,
            pages: 0,
            bytes: 0,
            vote: Some(raft::Record::default()),
            has_voted: false,
            waits: VecDeque::new(),
            is_full: false,
            saving: None,
            checkpoint: Checkpoint::default(),
            checked: None,
        }
    }
}

pub(super) const fn generation_tag(generation: u32) -> Tag {
    Tag(2 + generation)
}

impl<M: Machine> Disk<M> {
    /// Remembers the latest record of term and vote. Returns the record if it has changed.
    pub(super) fn update_vote(&mut self, vote: Option<raft::Record>) -> Option<raft::Record> {
        if self.vote == vote {
            return None;
        }
        self.vote = vote;
        self.has_voted |= vote.is_some();
        vote
    }

    pub(super) fn truncate(&mut self, from: u64) {
        self.saved = self.saved.min(from - 1);
    }

    pub(super) fn on_snapshot_installed(&mut self, index: u64) {
        self.saved = index;
        self.checkpoint = Checkpoint { index, bytes: self.bytes };
    }

    pub(super) fn clear_pending_writes(&mut self) {
        self.waits.clear();
    }

    pub(super) fn on_write_confirmed(&mut self) {
        self.waits.pop_front();
    }

    pub(super) const fn generation(&self) -> u32 {
        self.generation
    }

    /// Whether the oldest unconfirmed write has waited for at least `patience`.
    pub(super) fn is_hanging(&self, now: Time, patience: Duration) -> bool {
        self.waits.front().is_some_and(|since| now.since(*since) >= patience)
    }

    pub(super) fn begin_generation(&mut self) {
        self.generation += 1;
        (self.pages, self.bytes) = (0, 0);
        self.saving = None;
    }

    pub(super) fn write_page(&mut self, bytes: Bytes, cx: &mut Cx<'_, M>) {
        self.pages += 1;
        self.bytes += bytes.len();
        let generation = self.generation;
        cx.persist_in(generation_tag(generation), Record::Page { generation, bytes });
    }

    pub(super) fn end_checkpoint(&self, at: Position, members: &Membership, cx: &mut Cx<'_, M>) {
        self.end_checkpoint_with_count(self.pages, at, members, cx);
    }

    fn end_checkpoint_with_count(&self, pages: u32, at: Position, members: &Membership, cx: &mut Cx<'_, M>) {
        let generation = self.generation;
        let members = Box::new(members.clone());
        cx.persist_in(generation_tag(generation), Record::Checkpoint { generation, at, pages, members });
    }

    /// Removes the earlier generations, which a complete checkpoint has made superfluous.
    pub(super) fn drop_old_generations(&mut self, cx: &mut Cx<'_, M>) {
        let generation = self.generation;
        for old in self.oldest..generation {
            cx.checkpoint_in(generation_tag(old), Vec::new());
        }
        // A full disk can only refuse records: this one stands for the removals.
        cx.persist_in(generation_tag(generation), Record::Superfluous { generation: self.oldest });
        if let Some(vote) = self.vote {
            // Then nothing before this generation counts, and the store frees that room without rewriting the state.
            cx.checkpoint_in(VOTE_TAG, vec![Record::Vote(vote)]);
        }
        self.oldest = generation;
    }
}

impl<M: Machine> Group<M> {
    /// The index of the last entry in the latest checkpoint.
    #[must_use]
    pub const fn last_checkpoint(&self) -> u64 {
        self.disk.checkpoint.index
    }

    pub(super) fn persist_entries(&mut self, cx: &mut Cx<'_, M>) {
        let last = self.log.last().index;
        while self.disk.saved < last {
            let (generation, first) = (self.disk.generation, self.disk.saved + 1);
            let entries = self.log.batch(first, usize::MAX, RECORD_BYTES_MAX);
            if entries.is_empty() {
                return;
            }
            self.disk.saved += entries.len() as u64;
            cx.persist_in(generation_tag(generation), Record::Entries { generation, first, entries });
        }
    }

    /// Records that the entries from this index on are gone, although no others take their place yet.
    pub(super) fn persist_truncation(&self, first: u64, cx: &mut Cx<'_, M>) {
        let generation = self.disk.generation;
        cx.persist_in(generation_tag(generation), Record::Entries { generation, first, entries: Vec::new() });
    }

    /// Writes the leader's new entries. If too many writes are in flight, the entries wait and go into a later batch.
    pub(super) fn persist_as_leader(&mut self, cx: &mut Cx<'_, M>) {
        if self.config.is_volatile {
            return self.mark_all_stored(cx);
        }
        if self.disk.waits.len() < WRITES_IN_FLIGHT_MAX && self.disk.saved < self.log.last().index {
            self.persist_entries(cx);
            self.await_fsync(cx);
            if self.has_flaw(Flaw::Unsynced) {
                self.advance_commit_index(cx);
            }
        }
    }

    /// Asks for a confirmation of the leader's entries that a checkpoint has written, since nothing else reports when they are
    /// durable. If no further write follows, and the quorum needs the leader's copy, they would never be committed.
    pub(super) fn await_checkpoint_fsync(&mut self, cx: &mut Cx<'_, M>) {
        if self.config.is_volatile {
            return;
        }
        let Some(leading) = &self.leading else { return };
        if self.disk.waits.is_empty() && leading.stored.max(self.commit_index) < self.disk.saved {
            self.await_fsync(cx);
        }
    }

    /// Sends this node a [`Message::Stored`], which arrives when all earlier writes are durable.
    fn await_fsync(&mut self, cx: &mut Cx<'_, M>) {
        self.disk.waits.push_back(cx.now);
        cx.send(cx.me, Message::Stored { term: self.term(), last: self.disk.saved });
    }

    /// The number of bytes of new entries after which a checkpoint is due.
    fn checkpoint_threshold(&self) -> usize {
        (self.config.parameters.checkpoint.0 as usize)
            .max((2 * self.disk.checkpoint.bytes).min(LOG_BYTES_MAX))
    }

    /// Appends a [`Payload::Checkpoint`] entry, if this node leads, no checkpoint is under way, and the log is long enough.
    pub(super) fn propose_checkpoint_if_due(&mut self, cx: &mut Cx<'_, M>) {
        let checkpoint = self.disk.checkpoint;
        let limit = self.checkpoint_threshold();
        let Some(leading) = &mut self.leading else { return };
        let is_free = self.disk.saving.is_none() && leading.checkpoint <= self.state.at.index;
        if is_free && self.log.bytes_after(checkpoint.index) > limit {
            leading.checkpoint = self.log.last().index + 1;
            self.append_and_replicate(Payload::Checkpoint, cx);
        }
    }

    /// Begins to save the state as a checkpoint. A node that is still saving or receiving another state skips this one.
    pub(super) fn begin_checkpoint(&mut self, cx: &mut Cx<'_, M>) {
        if self.config.is_volatile {
            self.disk.checkpoint = Checkpoint { index: self.state.at.index, bytes: 0 };
            return self.compact_log(0, cx);
        }
        self.drop_stale_snapshot();
        if self.disk.saving.is_some() || self.installing.is_some() {
            return;
        }
        // Until the checkpoint is complete, a restart reads the earlier generations, so they must have all entries up to here.
        self.persist_entries(cx);
        self.disk.begin_generation();
        self.disk.saved = self.state.at.index;
        self.persist_entries(cx);
        self.disk.saving = Some(Box::new(PendingCheckpoint {
            state: self.state.clone(),
            members: self.members.at(self.state.at.index).clone(),
            place: Some(Bytes::new()),
            hash: blake3::Hasher::new(),
        }));
        // The first page waits for a later step, because this one may still write entries: see `on_disk_full`.
        cx.send(cx.me, Message::Save);
    }

    /// Writes the next page of the pending checkpoint, or completes it. All earlier pages are durable.
    pub(super) fn save_next_page(&mut self, cx: &mut Cx<'_, M>) {
        let Some(mut saving) = self.disk.saving.take() else { return };
        let Some(place) = saving.place else { return self.on_checkpoint_durable(*saving, cx) };
        let Some(page) = saving.state.encode_page(&place) else { return };
        saving.hash.update(&page.bytes);
        let at = if self.has_flaw(Flaw::EarlyIndex) { self.state.at } else { saving.state.at };
        if page.next.is_some() {
            self.disk.write_page(page.bytes, cx);
        } else if self.has_flaw(Flaw::MarkerFirst) {
            self.disk.end_checkpoint_with_count(self.disk.pages + 1, at, &saving.members, cx);
            self.disk.write_page(page.bytes, cx);
        } else {
            self.disk.write_page(page.bytes, cx);
            if self.has_flaw(Flaw::DropFirst) {
                self.disk.drop_old_generations(cx);
            }
            self.disk.end_checkpoint(at, &saving.members, cx);
        }
        saving.place = page.next;
        self.disk.saving = Some(saving);
        cx.send(cx.me, Message::Save);
    }

    /// Removes the old generations and compacts the log after a checkpoint, and sends the checkpoint's hash to the leader.
    fn on_checkpoint_durable(&mut self, saving: PendingCheckpoint<M>, cx: &mut Cx<'_, M>) {
        let (at, hash) = (saving.state.at, *saving.hash.finalize().as_bytes());
        let is_compared = (self.is_compared)(&saving.state.machine);
        self.retired.push_state(Some(saving.state));
        self.persist_all_notes(cx);
        if self.has_flaw(Flaw::VotesCleared) {
            cx.checkpoint_in(VOTE_TAG, Vec::new());
        }
        self.disk.drop_old_generations(cx);
        self.disk.checkpoint = Checkpoint { index: at.index, bytes: self.disk.bytes };
        self.disk.checked = Some(CheckpointHash { index: at.index, hash });
        self.compact_log(0, cx);
        cx.notify(Notice::Checkpoint { index: at.index, pages: self.disk.pages });
        if let Some(leader) = self.leader().filter(|_| is_compared) {
            cx.send_now(leader, Message::Checked { index: at.index, hash });
        }
    }

    /// Discards checkpointed entries, up to about [`FREED_BYTES_PER_STEP`] more than this step has `applied`, so that compaction keeps up.
    pub(super) fn compact_log(&mut self, applied: usize, cx: &Cx<'_, M>) {
        let keep = if self.config.is_volatile { 0 } else { TRAILING_LOG_BYTES };
        let upto = self.disk.checkpoint.index.min(self.compaction_limit(cx));
        self.log.compact(upto, keep, FREED_BYTES_PER_STEP + applied);
        self.members.compact(self.log.base().index);
    }

    /// Halts the node if its checkpoint at `index` does not have the `hash` on which a quorum agrees.
    pub(super) fn on_diverged(&mut self, index: u64, hash: [u8; 32], cx: &mut Cx<'_, M>) {
        if self.disk.checked.is_some_and(|own| own.index == index && own.hash != hash) {
            let generation = self.disk.generation;
            cx.persist_in(generation_tag(generation), Record::Diverged { index });
            cx.notify(Notice::Diverged { index });
            self.halt(Refusal::Diverged, cx);
        }
    }

    /// Stops the node from taking part, and refuses all pending requests of its clients.
    pub(super) fn halt(&mut self, refusal: Refusal, cx: &mut Cx<'_, M>) {
        self.step_election(Raft::resign, cx);
        self.raft.bar(true);
        self.halted = Some(refusal);
        self.refuse_all_requests(refusal, cx);
    }

    /// Clears the flag of a full disk after a confirmed write, and rewrites the notes that the disk may have dropped.
    pub(super) fn on_disk_has_room(&mut self, cx: &mut Cx<'_, M>) {
        if std::mem::take(&mut self.disk.is_full) {
            self.persist_all_notes(cx);
        }
    }

    /// Handles a record that a full disk has refused, together with all that the same step wrote after it. No step writes entries
    /// after term and vote, so the record tells which entries are missing.
    pub(super) fn on_disk_full(&mut self, record: Record<M::Entry>, cx: &mut Cx<'_, M>) {
        if let Record::Entries { first, .. } = &record {
            let first = *first;
            self.disk.saved = self.disk.saved.min(first - 1);
            if self.has_flaw(Flaw::ReusedIndex) && self.leading.is_some() {
                self.log.truncate(first.max(self.commit_index + 1));
                self.disk.waits.clear();
                return;
            }
        } else if record.is_note() {
            // The embedding protocol does not treat notes as lazy. Any entries may have followed on this one.
            self.disk.saved = self.disk.saved.min(self.log.base().index.max(self.disk.checkpoint.index));
        } else if let Some(leading) = &self.leading {
            // The protocol that embeds a leader may have added entries in the same step.
            self.disk.saved = self.disk.saved.min(leading.stored.max(self.disk.checkpoint.index));
        }
        if let Record::Superfluous { generation } = record {
            self.disk.oldest = self.disk.oldest.min(generation);
        }
        if !self.disk.is_full {
            cx.notify(Notice::Full);
        }
        self.disk.is_full = true;
        (self.disk.saving, self.installing) = (None, None);
        self.disk.waits.clear();
        let record = raft::Record::default();
        self.step_election(|raft, cx| raft.step(Input::Full { record }, cx), cx);
    }

    /// Restores the node from the records on its disk, starts the election, and begins to rejoin the group.
    pub(super) fn on_start(&mut self, mut log: Vec<Record<M::Entry>>, cx: &mut Cx<'_, M>) {
        self.requests.start_numbering(cx.dice.below(u64::MAX));
        self.leader_seen_at = cx.now;
        let votes: Vec<raft::Record> = log.iter().filter_map(Record::as_vote).collect();
        let vote = votes.last().copied();
        let notes = Notes::extract_from(&mut log);
        let is_empty = log.is_empty();
        match (self.replay_records(log), notes) {
            (Some(()), Some(notes)) => self.restore_notes(notes, is_empty, cx),
            _ => self.halted = Some(Refusal::Unreadable),
        }
        let latest = self.log.get(self.log.last().index).map_or(self.state.now, |entry| entry.at);
        self.clock.reset_to(latest.max(self.state.now), cx.now);
        if let Some(vote) = vote {
            self.disk.vote = Some(vote);
            self.raft.keep(vote);
        }
        self.step_election(|raft, cx| raft.step(Input::Start { log: votes }, cx), cx);
        if let Some(refusal) = self.halted {
            if refusal == Refusal::Unreadable {
                cx.notify(Notice::Unreadable);
            }
            return self.raft.bar(true);
        }
        self.update_electorate(cx);
        self.begin_rejoin(cx);
    }

    /// Restores the commit, lineage and disk history from the notes. `is_empty` tells whether the disk holds nothing else.
    fn restore_notes(&mut self, notes: Notes, is_empty: bool, cx: &mut Cx<'_, M>) {
        self.disk.oldest = notes.oldest.map_or(self.disk.oldest, |oldest| oldest.min(self.disk.oldest));
        if !self.handles_disk_loss() {
            return;
        }
        self.remembered_commit =
            notes.committed.into_iter().rfind(|entry| self.log.contains(*entry)).unwrap_or_default();
        self.cluster_commit = self.cluster_commit.max(self.remembered_commit);
        self.lineage = notes.lineage;
        self.occasion = notes.occasion;
        self.history = DiskHistory::at_start(notes.history, is_empty, self.log.last(), notes.occasion);
        if self.history != notes.history.unwrap_or_default() {
            // This note must precede any other record, or the next start would take this disk for intact.
            self.persist_disk_history(cx);
        }
        if self.is_recovering() {
            cx.notify(Notice::Recovering);
        }
    }

    /// Restores the last complete checkpoint and the entries after it. Returns `None` if they are incomplete or unreadable.
    fn replay_records(&mut self, records: Vec<Record<M::Entry>>) -> Option<()> {
        // After an old copy was put back, two leaders of one term may have written different entries.
        let is_same: EntryEq<M::Entry> = if self.handles_disk_loss() {
            |held, entry| held == entry
        } else {
            |held, entry| held.term == entry.term
        };
        let replay = Replay::from_records(records, is_same);
        let base = replay.base;
        self.disk.generation = replay.newest_generation;
        if let Some(members) = replay.members {
            self.load_checkpoint(replay.pages, base)?;
            if replay.lacks_pages {
                return None;
            }
            self.log = Log::empty_after(base);
            self.members = MembershipLog::starting_at(base.index, members);
            self.commit_index = base.index;
            self.leader_match.index = base.index;
            self.cluster_commit = base;
        }
        self.disk.oldest = replay.oldest_generation;
        if replay.is_diverged {
            self.halted = Some(Refusal::Diverged);
        }
        for entry in replay.entries {
            if let Payload::Members(members) = &entry.payload {
                self.members.push(self.log.last().index + 1, (**members).clone());
            }
            self.log.push(entry);
        }
        if replay.has_gap {
            return None;
        }
        self.disk.saved = self.log.last().index;
        self.last_index_at_start = self.disk.saved;
        Some(())
    }

    /// Loads the pages of a checkpoint. Returns `None` if one is unreadable.
    fn load_checkpoint(&mut self, pages: Vec<Bytes>, at: Position) -> Option<()> {
        self.state = State::of_replica(&self.config);
        for page in pages {
            self.disk.bytes += page.len();
            if !self.state.load_page(&page) {
                return None;
            }
        }
        self.state.at = at;
        self.disk.checkpoint = Checkpoint { index: at.index, bytes: self.disk.bytes };
        Some(())
    }

    pub(super) fn assert_disk_invariants(&self) {
        let disk = &self.disk;
        debug_assert!(disk.saved <= self.log.last().index, "only entries of the log count as written");
        debug_assert!(disk.oldest <= disk.generation, "the present generation is never superfluous");
        debug_assert!(disk.waits.len() <= WRITES_IN_FLIGHT_MAX, "the writes in flight are bounded");
        if let Some(saving) = &disk.saving {
            debug_assert!(self.installing.is_none(), "a generation holds the pages of one state");
            debug_assert!(saving.state.unfinished.is_none(), "a checkpoint holds whole entries");
            debug_assert!(saving.state.at.index > disk.checkpoint.index, "checkpoints advance");
            debug_assert!(
                disk.oldest < disk.generation,
                "earlier generations stay until the checkpoint is whole"
            );
        }
    }

    /// Refuses all pending requests of this node's clients. A change that may have reached a leader gets [`Refusal::Unknown`].
    fn refuse_all_requests(&mut self, refusal: Refusal, cx: &mut Cx<'_, M>) {
        for number in self.requests.pending_numbers() {
            let refusal = if self.requests.may_take_effect(number) { Refusal::Unknown } else { refusal };
            self.reply_to_client(number, Outcome::Refused(refusal), cx);
        }
    }

    /// Subtracts from a node's footprint the entries and idempotency keys that its replica is meant to retain.
    #[must_use]
    #[doc(hidden)]
    pub fn without_retained_entries(&self, whole: Footprint) -> Footprint {
        let limit = self.checkpoint_threshold();
        let in_memory = self.log.bytes_after(self.log.base().index).min(limit + TRAILING_LOG_BYTES);
        let on_disk = DISK_OVERHEAD_FACTOR * (limit + self.disk.checkpoint.bytes);
        Footprint {
            state_bytes: whole
                .state_bytes
                .saturating_sub((in_memory + self.state.sessions.idempotency_key_bytes()) as u64),
            log_bytes: whole.log_bytes.saturating_sub(on_disk as u64),
            ..whole
        }
    }
}

impl<E> Record<E> {
    const fn as_vote(&self) -> Option<raft::Record> {
        match self {
            Self::Vote(vote) => Some(*vote),
            _ => None,
        }
    }
}
