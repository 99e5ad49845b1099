//! Commits entries, applies them to the state machine, and answers reads (paper 5.3; thesis 6.4).

use std::collections::VecDeque;

use seedbed_contract::refusal::Refusal;
use seedbed_contract::{Duration, Machine, Time};
use seedbed_core_elections::Elector;
use seedbed_core_elections::raft::Raft;
use serde::Serialize;

use super::entry::{Asker, Entry, Payload, SharedEntry};
use super::group::{Cx, Group, Origin};
use super::messages::{Message, Outcome, Timer};
use super::parameters::Flaw;

/// The maximum number of entries that one step applies, so that no step takes long.
const APPLY_ENTRIES_MAX: u32 = 64;
/// The number of applied entries that stay unpacked, because the probe reads those of the last steps.
const ENTRIES_KEPT_UNPACKED: u64 = 4 * APPLY_ENTRIES_MAX as u64;
const APPLY_BYTES_MAX: usize = 4 << 10;
const APPLY_OUTPUTS_MAX: usize = 128;
const LOCAL_READS_MAX: usize = 10_000;
const LOCAL_READ_TIMEOUT: Duration = Duration::from_secs(5);
const TICK_INTERVAL_MIN: Duration = Duration::from_millis(10);

/// A linearizable read that waits until a quorum has confirmed the leader, and its read index is applied (thesis 6.4).
#[derive(Clone, Debug, Serialize)]
pub(super) struct PendingRead<Q> {
    pub(super) asker: Asker,
    pub(super) query: Q,
    pub(super) asked: Time,
    /// The read index: the commit index on arrival, but at least the first entry of the leader's term.
    pub(super) index: u64,
}

enum NextEntry<E> {
    /// An entry to apply. A change in several parts is one entry again, and has the index of its last part.
    Committed { index: u64, entry: SharedEntry<E> },
    /// The next entry, or the last part of it, is not committed yet.
    NotCommitted,
    /// This program cannot decode the parts of a change.
    Unreadable,
}

/// The local reads that wait until the machine has an answer.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub(super) struct LocalReads<M: Machine>(VecDeque<LocalRead<M::Query>>);

/// A read that any replica may answer from its own, possibly stale state.
#[derive(Clone, Debug, Serialize)]
struct LocalRead<Q> {
    asked: Time,
    asker: Asker,
    query: Q,
}

impl<M: Machine> Default for LocalReads<M> {
    fn default() -> Self {
        Self(VecDeque::new())
    }
}

impl<M: Machine> LocalReads<M> {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<M: Machine> Group<M> {
    /// Raises the commit index to `index`, but not beyond the end of the log, and begins to apply the entries.
    pub(super) fn commit_upto(&mut self, index: u64, cx: &mut Cx<'_, M>) {
        let index = index.min(self.log.last().index);
        if index > self.commit_index {
            self.commit_index = index;
            if let Some(Payload::Part(part)) = self.log.get(index).map(|entry| &entry.payload) {
                self.requests.on_part_committed(part.len(), cx.now);
            }
            self.cluster_commit = self.cluster_commit.max(self.committed_position());
            self.persist_commit(cx);
            // A checkpoint writes entries, and these must not follow on a vote in the same step: see `on_disk_full`.
            match self.disk.has_voted {
                true => cx.send_now(cx.me, Message::Apply),
                false => self.apply_committed(cx),
            }
        }
    }

    /// Applies a bounded number of committed entries, and answers the clients that wait for them.
    pub(super) fn apply_committed(&mut self, cx: &mut Cx<'_, M>) {
        let (before, outputs) = (self.state.at.index, self.outputs.len());
        let mut of_entry = Vec::new();
        for _ in 0..APPLY_ENTRIES_MAX {
            if self.log.bytes_between(before, self.state.at.index) >= APPLY_BYTES_MAX
                || self.outputs.len() - outputs >= APPLY_OUTPUTS_MAX
            {
                break;
            }
            let (index, mut entry) = match self.next_entry() {
                NextEntry::Committed { index, entry } => (index, entry),
                NextEntry::NotCommitted => break,
                NextEntry::Unreadable => return self.halt(Refusal::Unreadable, cx),
            };
            if self.has_flaw(Flaw::LeaderApplies) && !self.leads() {
                entry = Entry { term: entry.term, at: entry.at, payload: Payload::Begin }.into();
            }
            if self.has_flaw(Flaw::Repeats) {
                self.state.clear_sessions();
            }
            let (origin, is_continued) = (self.origin_of(index), self.is_applying());
            let outcome = self.state.apply(index, &entry, &mut of_entry);
            self.outputs.extend(of_entry.drain(..).map(|output| (origin, output)));
            if self.is_applying() {
                break;
            }
            self.lineage.record_commit(self.state.at);
            match entry.payload {
                Payload::Checkpoint => self.begin_checkpoint(cx),
                Payload::Members(_) if self.has_flaw(Flaw::LateMembers) => self.update_electorate(cx),
                _ => {}
            }
            let proposal = self.leading.as_mut().and_then(|leading| leading.take_proposal(index));
            if let (Some(proposal), Some(outcome)) = (proposal, outcome) {
                self.send_answer(proposal.asker, outcome, cx);
            }
            // Reads must get their turn between two long entries.
            if is_continued {
                break;
            }
        }
        if self.is_applying() || self.state.at.index < self.commit_index && self.state.at.index > before {
            cx.send_now(cx.me, Message::Apply);
        }
        if self.state.at.index > before {
            self.answer_local_reads(false, cx);
            self.answer_confirmed_reads(cx);
            self.set_wake_timer(cx);
            self.compact_log(self.log.bytes_between(before, self.state.at.index), cx);
            self.propose_checkpoint_if_due(cx);
            if self.config.packs_entries {
                self.log.pack_upto(before.saturating_sub(ENTRIES_KEPT_UNPACKED));
            }
        }
    }

    /// Whether the machine is in the middle of an entry: see [`Machine::apply_part`].
    #[must_use]
    pub const fn is_applying(&self) -> bool {
        self.state.unfinished.is_some()
    }

    /// Finds the next entry to apply, and joins the parts of a long change.
    fn next_entry(&self) -> NextEntry<M::Entry> {
        if let Some((index, entry)) = &self.state.unfinished {
            return NextEntry::Committed { index: *index, entry: entry.clone() };
        }
        let mut bytes = Vec::new();
        for index in self.state.at.index + 1..=self.commit_index {
            let Some(entry) = self.log.get(index) else { break };
            match &entry.payload {
                Payload::Part(part) => bytes.extend_from_slice(part),
                Payload::LastPart { request, draw, rest } => {
                    bytes.extend_from_slice(rest);
                    let Ok(change) = postcard::from_bytes(&bytes) else { return NextEntry::Unreadable };
                    let payload = Payload::Change { request: *request, draw: *draw, entry: change };
                    let entry = Entry { term: entry.term, at: entry.at, payload }.into();
                    return NextEntry::Committed { index, entry };
                }
                // If parts came before, their leader was deposed, and the last part is missing.
                _ => return NextEntry::Committed { index, entry: entry.clone() },
            }
        }
        NextEntry::NotCommitted
    }

    fn origin_of(&self, index: u64) -> Origin {
        match &self.leading {
            _ if index <= self.last_index_at_start => Origin::Restored,
            Some(leading) if index >= leading.first_index => Origin::Own,
            _ => Origin::Other,
        }
    }

    /// Queues a linearizable read at the leader, with its read index (thesis 6.4).
    pub(super) fn start_read(&mut self, asker: Asker, query: M::Query, cx: &mut Cx<'_, M>) {
        let index = self.commit_index;
        if let Some(leading) = &mut self.leading {
            leading.reads.push_back(PendingRead {
                asker,
                query,
                asked: cx.now,
                index: index.max(leading.first_index),
            });
        }
        self.answer_confirmed_reads(cx);
    }

    /// Answers the reads for which a quorum or the lease has confirmed this leader, and whose read index is applied.
    pub(super) fn answer_confirmed_reads(&mut self, cx: &mut Cx<'_, M>) {
        let is_sure = self.has_flaw(Flaw::StaleReads) || self.raft.holds_lease(cx.now);
        let followed = if is_sure { Some(cx.now) } else { self.raft.followed_at() };
        let applied = self.state.at.index;
        let stale = self.has_flaw(Flaw::StaleReads);
        while !self.is_applying()
            && let Some(leading) = &mut self.leading
            && let Some(read) = leading.reads.pop_front_if(|read| {
                followed.is_some_and(|followed| read.asked <= followed) && (read.index <= applied || stale)
            })
        {
            self.answer_read(read.asker, &read.query, true, cx);
        }
        self.start_read_index_round(followed, cx);
    }

    /// Begins a round of heartbeats to confirm the leadership for the waiting reads, unless a round is under way.
    fn start_read_index_round(&mut self, followed: Option<Time>, cx: &mut Cx<'_, M>) {
        let Some(leading) = &mut self.leading else { return };
        let Some(last) = leading.reads.back().map(|read| read.asked) else { return };
        let is_under_way = leading.confirming.is_some_and(|began| followed.is_none_or(|at| at < began));
        if !is_under_way && followed.is_none_or(|at| at < last) {
            leading.confirming = Some(cx.now);
            self.step_election(Raft::confirm, cx);
            // The only voter needs nobody's answer.
            if self.raft.followed_at() == Some(cx.now) {
                self.answer_confirmed_reads(cx);
            }
        }
    }

    /// Answers a read from the machine's present state. Returns false if the read must wait.
    fn answer_read(&mut self, asker: Asker, query: &M::Query, must_answer: bool, cx: &mut Cx<'_, M>) -> bool {
        let answer = if self.is_applying() { None } else { self.state.machine.query(query, must_answer) };
        let Some(answer) = answer else { return false };
        let index = self.applied();
        self.send_answer(asker, Outcome::Done { index, answer }, cx);
        true
    }

    /// Answers a read from this replica's own state, or queues it until the machine has an answer.
    pub(super) fn serve_local_read(&mut self, asker: Asker, query: M::Query, cx: &mut Cx<'_, M>) {
        if self.answer_read(asker, &query, false, cx) {
            return;
        }
        if self.local_reads.0.len() >= LOCAL_READS_MAX {
            return self.send_answer(asker, Outcome::Refused(Refusal::Busy), cx);
        }
        self.local_reads.0.push_back(LocalRead { asked: cx.now, asker, query });
        self.set_retry_timer(cx);
    }

    /// Tries again to answer the waiting local reads. With `only_expired`, tries only those that have reached their timeout.
    pub(super) fn answer_local_reads(&mut self, only_expired: bool, cx: &mut Cx<'_, M>) {
        for _ in 0..self.local_reads.0.len() {
            let Some(read) = self.local_reads.0.pop_front() else { return };
            let is_expired = cx.now.since(read.asked) >= LOCAL_READ_TIMEOUT;
            if only_expired && !is_expired || !self.answer_read(read.asker, &read.query, is_expired, cx) {
                self.local_reads.0.push_back(read);
            }
        }
    }

    /// Sets the leader's timer for the machine's next deadline. A timer that fires too early does no harm.
    fn set_wake_timer(&mut self, cx: &mut Cx<'_, M>) {
        if self.leading.is_some()
            && let Some(at) = self.state.machine.wake_at()
        {
            let after = at.since(self.clock.time_at(cx.now)).max(TICK_INTERVAL_MIN);
            if self.wake_at.is_none_or(|wake_at| cx.now + after < wake_at) {
                cx.set(Timer::Wake, after);
                self.wake_at = Some(cx.now + after);
            }
        }
    }

    pub(super) fn on_wake_timer(&mut self, cx: &mut Cx<'_, M>) {
        let now = self.clock.time_at(cx.now);
        match self.state.machine.wake_at() {
            Some(at) if self.leading.is_some() && at <= now => self.append_and_replicate(Payload::Tick, cx),
            _ => self.set_wake_timer(cx),
        }
    }
}
