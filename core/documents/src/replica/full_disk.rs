//! A replica whose disk is full.
//!
//! Its memory then has changes that its disk lacks. It keeps them, and tries once a second to write everything anew. Until that has
//! succeeded, it takes no writes, does not sync, and answers reads from a copy of its store without those changes.
//!
//! That copy has all that the replica has ever confirmed, so it counts in quorum reads. As their coordinator, the replica merges the
//! answers only for the reply. Each of them is on the disk of its member.

use std::collections::VecDeque;

use seedbed_contract::{CommandId, Context, Duration, NodeId, Time};

use super::messages::{Command, Message, Record, Reply, Timer};
use super::quorum::quorum_reads::PendingRead;
use super::{Replica, fingerprint};
use crate::Refusal;
use crate::store::{self, Store};

/// The time after which a replica with a full disk tries to write again.
const FULL_PAUSE: Duration = Duration::from_secs(1);
/// A change can be undone for one to two such periods. If a disk hangs for longer before it refuses a change, the replica no longer
/// knows what the disk has, and refuses reads, too.
const UNDO_PERIOD: Duration = Duration::from_secs(3);

/// What a replica needs to tell from a refused record what its disk has.
#[derive(Clone, Debug, Default)]
pub(super) struct Disk {
    /// The number of the store's changes that were handed to the disk.
    logged: u64,
    /// The latest records that have no number of a change.
    unnumbered: VecDeque<Unnumbered>,
    period_began: Time,
    /// `logged`, when the present period began and when the one before began.
    logged_at_period: u64,
    logged_at_last_period: u64,
    /// The quorum read that the last step has answered. Its reply is dropped if the disk refuses what it has merged.
    pub(super) last_read: Option<Box<PendingRead>>,
    full: Option<Box<FullDisk>>,
}

#[derive(Clone, Debug)]
struct Unnumbered {
    hash: [u8; 32],
    logged_before: u64,
    period_began: Time,
}

#[derive(Clone, Debug)]
struct FullDisk {
    /// The store as the disk has it, with the fingerprint of its collections. `None` if that is unknown.
    kept: Option<(Store, u64)>,
    /// Whether the records before the refused one are synced. Answers then need not wait for the next attempt, nor fail with it.
    is_synced: bool,
}

/// The number of the change in a record. A checkpoint may begin with changes that have none.
fn arrival_of(record: &Record) -> Option<u64> {
    match record {
        Record::Store(store::Record::Changed { arrival: arrival @ 1.., .. }) => Some(*arrival),
        _ => None,
    }
}

fn hash(record: &Record) -> [u8; 32] {
    *blake3::hash(&postcard::to_vec(record).expect("writing to memory does not fail")).as_bytes()
}

impl Disk {
    pub(super) fn on_started(&mut self, store: &mut Store) {
        store.begin_undo_log();
        self.logged = store.arrivals();
    }

    /// Forgets what the disk has taken long ago.
    #[inline]
    pub(super) fn on_step(&mut self, store: &mut Store, now: Time) {
        self.last_read = None;
        if now >= self.period_began + UNDO_PERIOD {
            self.unnumbered.retain(|record| record.period_began == self.period_began);
            self.period_began = now;
            self.logged_at_last_period = std::mem::replace(&mut self.logged_at_period, self.logged);
        }
        store.shorten_undo_log(self.logged_at_last_period);
    }

    pub(super) fn on_written(&mut self, record: &Record) {
        match arrival_of(record) {
            Some(arrival) => self.logged = self.logged.max(arrival),
            None => self.unnumbered.push_back(Unnumbered {
                hash: hash(record),
                logged_before: self.logged,
                period_began: self.period_began,
            }),
        }
    }

    /// The last record stands for the whole store.
    pub(super) const fn on_rewritten(&mut self, store: &Store) {
        self.logged = store.arrivals();
    }

    /// The number of changes that the disk has taken before this record.
    fn changes_before(&mut self, refused: &Record) -> Option<u64> {
        if let Some(arrival) = arrival_of(refused) {
            return Some(arrival - 1);
        }
        // If an earlier record with the same bytes is refused, too, its refusal finds that one.
        let refused = hash(refused);
        let latest = self.unnumbered.iter().rposition(|record| record.hash == refused)?;
        self.unnumbered.remove(latest).map(|record| record.logged_before)
    }
}

impl Replica {
    /// The documents that readers get. While the disk is full, they lack the changes that it has refused.
    ///
    /// # Errors
    /// If the disk is full, and the replica does not know what it has.
    pub fn readable_store(&self) -> Result<&Store, Refusal> {
        self.readable().map(|(store, _)| store)
    }

    /// The same, with the fingerprint of the collections.
    pub(super) fn readable(&self) -> Result<(&Store, u64), Refusal> {
        if !self.is_full {
            return Ok((&self.store, self.catalogue));
        }
        let kept = self.disk.full.as_ref().and_then(|full| full.kept.as_ref());
        kept.map(|(store, catalogue)| (store, *catalogue)).ok_or(Refusal::NoRoom)
    }

    pub(super) fn on_full(&mut self, refused: &Record, cx: &mut Context<'_, Self>) {
        let was_full = std::mem::replace(&mut self.is_full, true);
        self.exchanges.clear();
        self.waiting.clear();
        self.fresh.clear();
        self.sweeps.clear();
        self.give_up_pending(cx);
        if self.is_current {
            self.undo_for_readers(refused, cx);
        }
        if !was_full {
            self.restart_reads(cx);
        }
        cx.set(Timer::Save, FULL_PAUSE);
    }

    fn undo_for_readers(&mut self, refused: &Record, cx: &mut Context<'_, Self>) {
        let arrivals = self.disk.changes_before(refused);
        let is_news = self.disk.full.as_ref().is_none_or(|full| {
            full.kept.as_ref().is_some_and(|(kept, _)| arrivals.is_none_or(|it| it < kept.arrivals()))
        });
        if is_news {
            let kept = arrivals.and_then(|arrivals| self.store.as_of(arrivals)).map(|store| {
                let catalogue = fingerprint(&store);
                (store, catalogue)
            });
            self.disk.full = Some(Box::new(FullDisk { kept, is_synced: false }));
        }
        if !self.answers_at_once() {
            cx.set_after_sync(Timer::Synced);
        }
    }

    pub(super) fn on_synced(&mut self) {
        if let Some(full) = &mut self.disk.full {
            full.is_synced = true;
        }
    }

    /// Tries to write everything anew.
    pub(super) fn save(&mut self, cx: &mut Context<'_, Self>) {
        self.checkpoint(cx);
        if self.is_current { cx.set_after_sync(Timer::Saved) } else { self.on_saved(cx) }
    }

    pub(super) fn on_saved(&mut self, cx: &mut Context<'_, Self>) {
        (self.is_full, self.disk.full) = (false, None);
        self.restart_reads(cx);
        self.end_greeting(cx);
    }

    fn answers_at_once(&self) -> bool {
        self.disk.full.as_ref().is_some_and(|full| full.is_synced)
    }

    /// Replies once all that readers get is on disk.
    pub(super) fn reply_when_durable(&self, id: CommandId, reply: Reply, cx: &mut Context<'_, Self>) {
        if self.answers_at_once() { cx.reply_now(id, reply) } else { cx.reply(id, reply) }
    }

    /// The same for a message.
    pub(super) fn send_when_durable(&self, to: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if self.answers_at_once() { cx.send_now(to, message) } else { cx.send(to, message) }
    }

    pub(super) fn can_serve(&self, command: &Command) -> bool {
        !self.is_full || command.without_copies().is_read() && self.readable().is_ok()
    }

    /// Handles the messages of reads, and drops the others.
    pub(super) fn receive_while_full(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if !self.others.contains(from) || self.readable().is_err() {
            return;
        }
        match message {
            Message::QuorumAnswer { read, .. } if !self.reads.contains_key(&read) => {}
            Message::QuorumRead { .. }
            | Message::MatchingRead { .. }
            | Message::QuorumAnswer { .. }
            | Message::LinkProbe { .. }
            | Message::Announcement => self.receive(from, message, cx),
            Message::Kept { write } => {
                self.note_received(from, false, cx.now);
                self.channel(from).on_answer(write.mark, cx.now);
            }
            Message::Closed { session, .. } => self.on_fetch_refused(from, session),
            // The member would take silence for a loss, because its probes are answered.
            Message::Sweep { id, .. } => self.decline(from, id, cx),
            _ => {}
        }
    }
}
