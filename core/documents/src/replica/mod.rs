//! A replica: collections on one node, written by its clients, synced with the other members by merging.
//!
//! Every replica takes every command and answers from its own store. It logs a write and sends it to a few
//! members soon, together with other fresh writes (`pushing`). Anti-entropy finds what got lost (`sessions`).
//! A window for each member keeps the queues short (`flow`). A reply waits until everything that it rests on is on disk. That holds for reads, too, so no crash takes
//! back what a client has read.
//!
//! # Two version vectors
//!
//! For each collection and writer, a replica knows two times:
//!
//! - *Claimed*: up to this time it has all writes of the writer, as any peer said. This makes the method
//!   `delta` cheap. If a claim was wrong, the roots of the next session differ, and the session after that
//!   does not rely on claims.
//! - *Confirmed*: the same, but only on the word of the writer itself, after a session that proved that
//!   nothing is missing. Everything that cannot be undone rests on it: see `tombstones`. So a member that
//!   lies about others costs bytes, and no data.
//!
//! # Old copies of a disk
//!
//! A replica may start with an old copy of its disk, or with an empty one, and cannot notice that. So each life
//! is a writer of its own: see [`Writer`]. What the disk lacks comes back from the other members, like the
//! writes of any other writer. After a session with each member, the replica has what is left of its earlier
//! lives.
//!
//! # Members that return
//!
//! Removals are forgotten without a former member. If it is let in again, it syncs only after a review: see
//! `anti_entropy/review.rs`.
//!
//! # A full disk
//!
//! A replica whose disk is full only answers reads, with what its disk has: see `full_disk.rs`.

pub(crate) mod anti_entropy;
mod clocks;
mod collections;
mod commands;
mod encoding;
mod flow;
mod footprint;
mod full_disk;
mod greeting;
mod merging;
mod messages;
mod packed;
mod parameters;
mod quorum;
mod readiness;
mod settling;
mod sorted_clocks;
#[cfg(test)]
mod tests;
mod tombstones;

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::policy::{Instance, Policies};
use seedbed_contract::{
    CommandId, Context, Duration, Input, InputOf, Members, Never, NodeId, Occasion, Protocol, Time,
};
use serde::Serialize;

use self::anti_entropy::batch_limits::BatchLimits;
use self::anti_entropy::exchange::Exchange;
use self::anti_entropy::failures::Failures;
use self::anti_entropy::handover::Batch;
use self::anti_entropy::partners::Chooser;
use self::anti_entropy::pushing::FreshWrite;
use self::anti_entropy::review::Reviews;
use self::anti_entropy::sessions::OpenRequest;
use self::anti_entropy::sweep::Sweeps;
use self::clocks::StampLead;
use self::collections::Conflicts;
use self::flow::channel::{Channel, MarkNumber};
use self::full_disk::Disk;
use self::greeting::Greeting;
use self::quorum::copies::{Part, PendingWrite};
use self::quorum::quorum_reads::PendingRead;
use self::readiness::FirstSync;
use self::settling::Laps;
use self::sorted_clocks::SortedClocks;
use super::reconcile::{CollectionKey, Entry, EntrySet, Method, Options};
use super::store::{self, Change, Store};
use super::{ClockAheadError, DocumentId, Limits, Name, Refusal, Stamp, VersionVector, Writer};
use crate::node_set::NodeSet;
use crate::policy::ReconcilePolicy;

pub use crate::experiment::probe::ReplicaProbe;
pub use crate::experiment::workload::copies::WriteCopies;
pub use crate::experiment::workload::field::Field;
pub use anti_entropy::coverage::Coverage;
pub use anti_entropy::sweep::{SweepAnswer, SweepRequest};
pub use merging::MergedReplicas;
pub use messages::{
    Command, DocumentView, FormerWrites, MatchingRequest, Message, Notice, QuorumRequest, Record, Reply,
    ReviewPage, ReviewRequest, SessionId, Timer, Version, VersionError, WriteId,
};
pub use parameters::{Ask, Config, Flaw, Load, Parameters, Peers, Tombstones};

/// After this many rounds, one round does not rely on claims of others.
const PROVED_EVERY: u64 = 8;
/// The minimum number of records for which a checkpoint is worthwhile.
const CHECKPOINT_MIN: u64 = 10_000;
/// The first version of the protocol in which members review each other.
const REVIEWS_SINCE: u16 = 5;
/// The first version with the present merge, which waits until all members have it. A replica that runs it also ends borrowed
/// horizons at once, and repairs writes of majorities as far as the members tell it what it has missed.
const MENDED_SINCE: u16 = 6;
/// The first version in which writes wait for a majority by default, members answer a `MatchingRead` and a `Sweep`, and counters have
/// offsets. A replica that runs it also shrinks its batches after a loss, syncs the documents that are hidden or that change during a
/// session, and answers reads while its disk is full.
const MAJORITIES_SINCE: u16 = 7;
/// For this long after a restore, a replica expects members that its backup does not know.
const UNKNOWN_MEMBERS_FOR: Duration = Duration::from_secs(30 * 86_400);

/// The state of a replica.
#[derive(Clone, Debug, Serialize)]
pub struct Replica {
    #[serde(skip)]
    config: Arc<Config>,
    pub(crate) me: NodeId,
    /// All other members.
    others: NodeSet,
    /// Whether the driver tells the replica the members, as that of a deployed node does. Only then can one leave and return.
    #[serde(skip)]
    are_members_told: bool,
    /// Whether the replica acts as in the present release. False only while it replays a recording from before [`REVIEWS_SINCE`].
    /// It then acts as those releases did.
    #[serde(skip)]
    is_upgraded: bool,
    /// The same for [`MENDED_SINCE`].
    #[serde(skip)]
    is_mended: bool,
    /// The same for [`MAJORITIES_SINCE`].
    #[serde(skip)]
    is_current: bool,
    #[serde(skip)]
    batch_limits: BatchLimits,
    #[serde(skip)]
    sweeps: Sweeps,
    #[serde(skip)]
    reviews: Reviews,
    #[serde(skip)]
    conflicts: Conflicts,
    /// The wall time of the restore that has brought back its disk.
    #[serde(skip)]
    restored: Option<Time>,
    /// The members that are neighbours of this replica, if the scenario has an overlay.
    #[serde(skip)]
    neighbours: Option<NodeSet>,
    pub(crate) store: Store,
    /// The indexes that sessions compare, by collection. Computed from the store.
    #[serde(skip)]
    pub(crate) indexes: OrderedMap<Name, SyncIndex>,
    exchanges: OrderedMap<SessionId, Exchange>,
    /// The latest sessions of others that have ended after this replica had sent a batch, the newest first.
    #[serde(skip)]
    ended_sessions: VecDeque<SessionId>,
    /// For each collection and member, the change of this replica up to which the member has everything.
    acknowledged: OrderedMap<(Name, NodeId), u64>,
    /// The members with which the last session found no difference by version vectors, although there is one.
    doubted: OrderedSet<(Name, NodeId)>,
    /// The collections for which there is new information about what every member has.
    due: OrderedSet<Name>,
    /// The number of rounds of anti-entropy so far.
    rounds: u64,
    /// The custom policy that chooses the partners of the rounds, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) chooser: Option<Box<Chooser>>,
    /// The custom policy that finds the differences, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reconciler: Option<Box<Instance<dyn ReconcilePolicy>>>,
    /// The collections of the last round that wait for a session, each with the member.
    waiting: VecDeque<(NodeId, Name)>,
    /// The documents to push, each with the member that it came from.
    fresh: OrderedSet<FreshWrite>,
    /// A fingerprint of the states of all collections.
    pub(crate) catalogue: u64,
    /// The version of the database, which counts changes as Distri does.
    db_version: u64,
    holds_off_until: Time,
    /// For each member, its wall clock minus the steady clock of this replica, in milliseconds.
    clocks: OrderedMap<NodeId, u64>,
    /// The values of `clocks` for the peers of this replica, sorted.
    #[serde(skip)]
    sorted_clocks: SortedClocks,
    /// The latest clock that more than half of all members have reached; 0 if it is not known.
    common_clock: u64,
    /// Whether the clock of this replica is far behind `common_clock`.
    is_behind: bool,
    /// Set while the stamps of this replica are far ahead of its own wall clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    lead: Option<StampLead>,
    /// Set while the replica has asked only a sample of the members for their clocks.
    #[serde(skip_serializing_if = "Option::is_none")]
    greeting: Option<Greeting>,
    /// The median of the sampled clocks, once enough agree. It stands for each member that has not told its clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    presumed_clock: Option<u64>,
    /// The round in which the replica last asked all members whose clocks were ahead.
    #[serde(skip_serializing_if = "Option::is_none")]
    rechecked_in: Option<u64>,
    /// The writes that wait for the clock of a member; none if the replica does not wait.
    held: Option<Vec<(CommandId, Command)>>,
    /// Set while no member accepts the stamps of this replica.
    clock_error: Option<ClockAheadError>,
    first_sync: FirstSync,
    /// For each member, when the last sync with it ended well.
    pub(crate) synced: OrderedMap<NodeId, Time>,
    /// The number of messages and batches of members that this replica has refused.
    pub(crate) refused: u64,
    #[serde(skip)]
    failures: Failures,
    /// The writes whose clients wait until several replicas have them.
    pending: OrderedMap<CommandId, PendingWrite>,
    /// The parts of pending writes that have too few copies.
    #[serde(skip_serializing_if = "OrderedMap::is_empty")]
    parts: OrderedMap<MarkNumber, Part>,
    /// The reads whose clients wait until several replicas have answered.
    #[serde(skip_serializing_if = "OrderedMap::is_empty")]
    reads: OrderedMap<SessionId, PendingRead>,
    /// The changes of the pending write that is being carried out, which are then not pushed. `None` at all other times.
    #[serde(skip)]
    unsent: Option<Vec<Change>>,
    /// For a collection and a number of copies, the change of this replica up to which all tombstones have them.
    #[serde(skip_serializing_if = "OrderedMap::is_empty")]
    copied_tombstones: OrderedMap<(Name, u32), u64>,
    /// The flow control for each member. It counts the sizes of messages, which digests do not cover.
    #[serde(skip)]
    channels: OrderedMap<NodeId, Box<Channel>>,
    /// The number of marks in this life.
    #[serde(skip)]
    marks: u64,
    /// The number of records since the last checkpoint.
    logged: u64,
    /// The size of the documents in the records since the last checkpoint, in bytes.
    logged_bytes: u64,
    /// Whether the disk has refused a record. The replica then only answers reads until it has written everything again.
    pub(crate) is_full: bool,
    #[serde(skip)]
    disk: Disk,
}

/// The version vector of confirmed writes. It lists many lives, because a document is recognised by the life that wrote it. It is
/// never sent.
type Confirmed = VersionVector<256>;

/// The index of a collection that sessions compare, for one epoch.
#[derive(Clone, Debug)]
pub(crate) struct SyncIndex {
    epoch: Stamp,
    pub(crate) key: CollectionKey,
    set: EntrySet,
    /// The writes that are or were in the store, as their writers themselves have confirmed. For former members, see `tombstones`.
    pub(crate) confirmed: Confirmed,
    /// The members that have sent everything that they had more, since this life began.
    met: OrderedSet<NodeId>,
    /// The number of leading other members that are known to be in `met`.
    met_in_a_row: usize,
    laps: Laps,
    /// The time of the latest removed field whose marker is gone, in the documents up to a change of the store, and its document.
    latest_collected_field: (u64, DocumentId),
    scanned_up_to: u64,
}

impl SyncIndex {
    /// Set if `confirmed` may not tell whether a missing document was here: it has writes that are not claimed, up to this time,
    /// or more lives than it lists.
    fn uncertain_up_to(&self) -> Option<u64> {
        let unclaimed = self.confirmed.writes().filter(|write| !self.set.versions().covers(*write));
        let has_unlisted = self.confirmed.iter().any(|write| write.writer.is_unlisted());
        unclaimed.map(|write| write.time).max().or(has_unlisted.then_some(0))
    }

    /// Records that this replica has this write, and all earlier ones of its writer.
    fn claim(&mut self, upto: Stamp) {
        self.set.learn(upto);
        self.confirmed.add(upto);
    }

    /// The record that a later life needs.
    fn knowledge(&self, collection: Name) -> Record {
        let entry = |stamp: Stamp| (stamp.writer, stamp.time);
        let versions = self.set.versions().iter().map(entry).collect();
        let confirmed = self.confirmed.iter().map(entry).collect();
        Record::Versions { collection, epoch: self.epoch, versions, confirmed }
    }
}

impl Protocol for Replica {
    const VERSION: u16 = MAJORITIES_SINCE;
    const OLDEST: u16 = 6;
    const EARLIEST: u16 = 3;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Record;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        let ahead = config.parameters.ahead.as_millis();
        let store = Store::new(me, Limits { clock_ahead_ms: ahead, ..Limits::default() });
        let has_own_clock = config.parameters.flaw == Flaw::OwnClock;
        Self {
            config: Arc::clone(config),
            me,
            others: NodeSet::all_others(config.nodes, me),
            are_members_told: false,
            is_upgraded: false,
            is_mended: false,
            is_current: false,
            batch_limits: BatchLimits::default(),
            sweeps: Sweeps::default(),
            reviews: Reviews::default(),
            conflicts: Conflicts::default(),
            restored: None,
            neighbours: None,
            store: if has_own_clock { store.with_own_clock() } else { store },
            indexes: OrderedMap::new(),
            exchanges: OrderedMap::new(),
            ended_sessions: VecDeque::new(),
            acknowledged: OrderedMap::new(),
            doubted: OrderedSet::new(),
            due: OrderedSet::new(),
            rounds: 0,
            chooser: None,
            reconciler: None,
            waiting: VecDeque::new(),
            fresh: OrderedSet::new(),
            catalogue: 0,
            db_version: 0,
            holds_off_until: Time(0),
            clocks: OrderedMap::new(),
            sorted_clocks: SortedClocks::default(),
            common_clock: 0,
            is_behind: false,
            lead: None,
            greeting: None,
            presumed_clock: None,
            rechecked_in: None,
            held: None,
            clock_error: None,
            first_sync: FirstSync::default(),
            synced: OrderedMap::new(),
            refused: 0,
            failures: Failures::default(),
            pending: OrderedMap::new(),
            parts: OrderedMap::new(),
            reads: OrderedMap::new(),
            unsent: None,
            copied_tombstones: OrderedMap::new(),
            channels: OrderedMap::new(),
            marks: 0,
            logged: 0,
            logged_bytes: 0,
            is_full: false,
            disk: Disk::default(),
        }
    }

    fn equip(&mut self, policies: &Policies) {
        let factory = policies.factory::<dyn crate::policy::PeerPolicy>();
        self.chooser = factory.map(|factory| Box::new(Chooser::new(factory.instance())));
        self.reconciler = policies.factory().map(|factory| Box::new(factory.instance()));
    }

    fn start_record(occasion: Occasion) -> Option<Record> {
        Some(Record::Restored { wall_micros: occasion.restore?.version_floor })
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        self.is_upgraded = cx.program_version >= REVIEWS_SINCE;
        self.is_mended = cx.program_version >= MENDED_SINCE;
        self.is_current = cx.program_version >= MAJORITIES_SINCE;
        self.store.has_earlier_rules = cx.version < MENDED_SINCE;
        self.store.has_earlier_counters = cx.version < MAJORITIES_SINCE;
        if !self.is_full && !matches!(input, Input::Full { .. }) {
            self.disk.on_step(&mut self.store, cx.now);
        }
        match input {
            Input::Start { log } => self.start(log, cx),
            Input::Timer { timer: Timer::Save } => self.save(cx),
            Input::Timer { timer: Timer::Synced } => self.on_synced(),
            Input::Timer { timer: Timer::Saved } => self.on_saved(cx),
            Input::Full { record } => self.on_full(&record, cx),
            Input::Members(members) => self.on_members(&members, cx),
            Input::Command { id, command } if !self.can_serve(&command) => {
                cx.reply_now(id, Reply::Refused(Refusal::NoRoom))
            }
            Input::Command { id, command } => {
                if let Some(command) = self.hold(id, command) {
                    self.command(id, command, cx);
                }
            }
            Input::Timer { timer: Timer::Held } if !self.is_full => self.end_greeting(cx),
            // Data that is not on disk must not be sent or compared.
            Input::Timer { timer: Timer::Round } if self.is_full => self.schedule_round(cx),
            Input::Timer { timer: Timer::Round } => self.round(cx),
            Input::Timer { timer: Timer::Answer(read) } if self.reads.contains_key(&read) => {
                self.check_read(read, cx)
            }
            Input::Timer { timer: Timer::Answer(session) } => self.ask_again(session, cx),
            Input::Timer { timer: Timer::Tell } => self.push_fresh(cx),
            Input::Timer { timer: Timer::Copies(write) } => self.check_write(write, cx),
            Input::Timer { timer: Timer::Sweep(member) } => self.on_sweep_timer(member, cx),
            Input::Link { peer, up } if !self.is_full => self.on_link(peer, up, cx),
            Input::Message { from, message, .. } if self.is_full => {
                self.receive_while_full(from, message, cx)
            }
            Input::Message { from, message, .. } => self.receive(from, message, cx),
            _ => {}
        }
    }

    fn role(&self) -> &'static str {
        "replica"
    }
}

impl Replica {
    /// The documents.
    #[must_use]
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// The other members, in ascending order.
    #[must_use]
    pub fn others(&self) -> &[NodeId] {
        self.others.as_slice()
    }

    /// The index of a collection that sessions compare.
    #[must_use]
    pub fn entries(&self, collection: &Name) -> Option<&EntrySet> {
        self.indexes.get(collection).map(|index| &index.set)
    }

    /// Limits the deletions that it remembers, before its start, so that a test need not make thousands.
    #[doc(hidden)]
    pub fn limit_deletions(&mut self, deletions: u32) {
        self.store = Store::new(self.me, Limits { deletions, ..*self.store.limits() });
    }

    /// The number of writes that wait for the clocks of members.
    pub(crate) fn held_writes(&self) -> usize {
        self.held.as_ref().map_or(0, Vec::len)
    }

    /// Whether it knows no members, but its backup may be older than they are. It then forgets nothing that they might need.
    fn expects_members(&self, wall: Time) -> bool {
        // The simulator dates a restore from the start of the run, and a machine from 1970.
        let is_recent = |at: Time| wall.since(at.min(wall)).min(at.since(Time::ZERO)) < UNKNOWN_MEMBERS_FOR;
        self.others.is_empty() && !self.config.parameters.alone && self.restored.is_some_and(is_recent)
    }

    fn start(&mut self, mut log: Vec<Record>, cx: &mut Context<'_, Self>) {
        if let Some(&Record::Restored { wall_micros }) = log.last() {
            self.restored = Some(Time(wall_micros.saturating_mul(1_000)));
            log.pop();
        }
        self.find_neighbours(cx);
        self.replay(log);
        self.disk.on_started(&mut self.store);
        let is_empty = self.store.collections().next().is_none();
        self.begin_first_sync(is_empty, cx.now);
        // If the driver names members, `on_members` takes this back.
        if self.others.is_empty() && !self.expects_members(cx.wall) {
            self.indexes.keys().for_each(|name| self.store.complete(name));
        }
        self.begin_life(cx);
        if self.store.incarnation() == 0 {
            let incarnation = 1 + cx.dice.below(u64::from(u32::MAX)) as u32;
            let record = self.store.begin(incarnation);
            self.persist(record, cx);
        }
        self.preload(cx);
        let every = self.config.parameters.every;
        cx.set_within(Timer::Round, Duration::ZERO..every);
        self.hold_writes(cx);
    }

    /// Takes over the records of earlier lives.
    pub(crate) fn replay(&mut self, log: Vec<Record>) {
        let mut known = OrderedMap::new();
        self.logged = log.len() as u64;
        for record in log {
            match record {
                Record::Store(record) => {
                    self.note_logged(&record);
                    if let store::Record::Changed { change: Change::Collection { name, state }, .. } = &record
                    {
                        self.compare_schemas(name, state);
                    }
                    self.store.restore(&record);
                }
                Record::Replaced { collection, documents } => self.replace(&collection, documents),
                Record::Version(version) => self.db_version = version,
                Record::Versions { collection, epoch, versions, confirmed } => {
                    known.insert(collection, (epoch, versions, confirmed));
                }
                Record::Restored { .. } => {}
            }
        }
        self.index_all();
        for (collection, (epoch, versions, confirmed)) in known {
            let Some(index) = self.indexes.get_mut(&collection).filter(|index| index.epoch == epoch) else {
                continue;
            };
            let stamp = |(writer, time)| Stamp { time, writer };
            versions.into_iter().map(stamp).for_each(|upto| index.set.learn(upto));
            index.confirmed = confirmed.into_iter().map(stamp).collect();
        }
    }

    /// Draws the writer of this life. The log has all writes of the life before, up to the latest one in it.
    fn begin_life(&mut self, cx: &mut Context<'_, Self>) {
        let before = self.store.writer();
        let names: Vec<Name> = self.indexes.keys().cloned().collect();
        for name in names {
            let Some(index) = self.indexes.get_mut(&name) else { continue };
            // All lives before there were numbers were one writer, which may have lost its disk in between.
            let is_whole = before != Writer::first(self.me) || index.confirmed.time(before) > 0;
            let latest = index.set.latest_of(before).filter(|latest| !index.confirmed.covers(*latest));
            if let Some(latest) = latest.filter(|_| is_whole) {
                index.claim(latest);
                self.keep_knowledge(&name, cx);
            }
        }
        let is_known = |writer| self.indexes.values().any(|index| index.set.has_writes_of(writer));
        let writer = loop {
            let [a, b, c, d, ..] = cx.dice.secret();
            let writer = Writer::new(self.me, u32::from_le_bytes([a, b, c, d]));
            if writer != Writer::first(self.me) && !writer.is_unlisted() && !is_known(writer) {
                break writer;
            }
        };
        let record = self.store.resume(writer);
        self.persist(record, cx);
    }

    /// Adopts a new membership: all members, with or without a vote.
    fn on_members(&mut self, members: &Members, cx: &mut Context<'_, Self>) {
        let all = members.voters.iter().chain(members.others.iter()).copied();
        let others = all.filter(|&member| member != self.me).collect();
        let before = std::mem::replace(&mut self.others, others);
        self.find_neighbours(cx);
        self.sort_clocks();
        self.indexes.values_mut().for_each(|index| index.met_in_a_row = 0);
        if before.iter().ne(self.others.iter()) {
            // A new member has acknowledged nothing, and a former one may have left writes with any other.
            self.indexes.values_mut().for_each(|index| index.laps = Laps::default());
        }
        if before.iter().any(|member| !self.others.contains(member)) {
            self.forget_former_members();
        }
        self.acknowledged.retain(|(_, member), _| self.others.contains(*member));
        self.doubted.retain(|(_, member)| self.others.contains(*member));
        self.synced.retain(|member, _| self.others.contains(*member));
        self.waiting.retain(|(member, _)| self.others.contains(*member));
        self.drop_exchanges(|_, exchange, others| !others.contains(exchange.peer), cx);
        self.reviews.retain(self.others.as_slice());
        let is_first = !std::mem::replace(&mut self.are_members_told, true);
        if self.is_mended && self.others.iter().any(|member| !before.contains(member)) {
            // To a replica with an old disk, a member may only seem new, and have writes of its earlier lives.
            self.store.doubt_completeness();
            if is_first && before.is_empty() {
                // The start knew only the configuration, which lacks the members that have joined.
                self.begin_first_sync(self.first_sync.was_empty, cx.now);
                self.hold_writes(cx);
            }
        }
        for member in self.others.to_vec() {
            if is_first || !before.contains(member) {
                self.review(member, cx);
            }
        }
        self.check_first_sync(cx.now);
        self.open_next(cx);
    }

    /// Whether a node that has written is not a member.
    fn is_former(&self, node: NodeId) -> bool {
        node != self.me && !self.others.contains(node)
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if !self.others.contains(from) {
            return;
        }
        self.note_received(from, matches!(message, Message::Announcement), cx.now);
        if self.reviews.block(from, &message) || !self.screen(from, &message, cx) {
            if let Message::Open { session, .. } | Message::Sweep { id: session, .. } = message {
                self.decline(from, session, cx);
            }
            return;
        }
        match message {
            Message::Push { changes } => self.on_push(from, changes, cx),
            Message::Keep { write, changes } => self.on_keep(from, write, changes, cx),
            Message::Kept { write } => self.on_kept(from, write.mark, cx),
            Message::Open { session, collection, epoch, catalogue, versions, body } => {
                self.reviews.on_session(from);
                self.send_catalogue(from, catalogue, cx);
                let has_same_catalogue = catalogue == self.catalogue;
                self.on_open(
                    from,
                    OpenRequest { id: session, collection, epoch, has_same_catalogue, versions, body: &body },
                    cx,
                );
            }
            Message::Step { session, versions, body } => self.on_step(from, session, versions, &body, cx),
            Message::Documents { session, number, documents, last } => {
                self.on_documents(from, Batch { id: session, number, documents, last }, cx);
            }
            Message::Taken { session, number, whole } => self.on_taken(from, (session, number), whole, cx),
            Message::Closed { session, catalogue } => {
                self.on_fetch_refused(from, session);
                self.on_review_declined(from, session, cx);
                self.on_sweep_declined(from, session, cx);
                self.on_closed(from, session, catalogue, cx);
            }
            Message::Clock { wall_ms, asks, catalogue } => {
                self.on_clock(from, (wall_ms, asks), cx);
                self.note_catalogue(from, catalogue, cx.now);
                // Sessions compare the catalogues. If all collections are deleted, there are none.
                if self.store.collections().next().is_none() {
                    self.send_catalogue(from, catalogue, cx);
                }
            }
            Message::QuorumRead { read, request } => self.on_quorum_read(from, read, request, cx),
            Message::MatchingRead { read, request } => self.on_matching_read(from, read, request, cx),
            Message::QuorumAnswer { read, changes } if self.reads.contains_key(&read) => {
                self.on_quorum_answer(from, read, changes, cx);
            }
            Message::QuorumAnswer { read, changes } => self.on_unseen_writes(from, read.number, changes, cx),
            Message::LinkProbe { mark } => {
                self.send_when_durable(
                    from,
                    Message::Kept { write: WriteId { mark, asks_for_unseen: false } },
                    cx,
                );
            }
            Message::Announcement => {}
            Message::Sweep { id, request } => self.on_sweep(from, id, *request, cx),
            Message::Swept { id, answer } => self.on_swept(from, id, *answer, cx),
            Message::Review { id, request, .. } => self.on_review(from, id, request, cx),
            Message::ReviewAnswer { id, page } => self.on_review_answer(from, id, page, cx),
            Message::FormerWrites { session, collection, writes, .. } => {
                self.on_former_writes(from, session, &collection, writes, cx);
            }
        }
    }

    /// Reports that this replica has refused something of a member.
    fn note_refusal(&mut self, peer: NodeId, why: String, cx: &mut Context<'_, Self>) {
        self.refused += 1;
        cx.notify(Notice::Refused { peer, why });
    }

    /// Merges a change of another replica. Returns whether anything is new.
    pub(crate) fn apply(&mut self, change: &Change, cx: &mut Context<'_, Self>) -> Result<bool, Refusal> {
        let (collection, epoch, id, state) = match change {
            Change::Collection { name, state } => return self.merge_collection(name, state, cx),
            Change::Document { collection, epoch, id, state } => (collection, *epoch, *id, state),
        };
        if self.has_returned(collection, id, state) {
            return Ok(false);
        }
        let adjusted = self
            .reconcile_lives(collection, id, state)
            .or_else(|| self.with_removed_deletions(collection, id, state));
        match adjusted {
            Some(state) => {
                self.merge_change(&Change::Document { collection: collection.clone(), epoch, id, state }, cx)
            }
            None => self.merge_change(change, cx),
        }
    }

    /// Merges a change that undoes no deletion. Returns whether anything is new.
    fn merge_change(&mut self, change: &Change, cx: &mut Context<'_, Self>) -> Result<bool, Refusal> {
        if let Change::Document { collection, id, state, .. } = change {
            let is_tie = || {
                self.store
                    .state(collection.as_str(), *id)
                    .is_some_and(|mine| mine.version() == state.version())
            };
            if self.config.parameters.flaw == Flaw::EqualVersions && is_tie() {
                return Ok(false);
            }
            if state.is_alive() {
                self.check_memory()?;
            }
        }
        let Some(record) = self.store.apply(change, self.accepting_clock(cx))? else { return Ok(false) };
        self.index(&record);
        self.drop_outdated_sessions(&record, cx);
        self.persist(record, cx);
        Ok(true)
    }

    fn persist(&mut self, record: store::Record, cx: &mut Context<'_, Self>) {
        self.note_logged(&record);
        self.write(Record::Store(record), cx);
    }

    fn write(&mut self, record: Record, cx: &mut Context<'_, Self>) {
        self.disk.on_written(&record);
        cx.persist(record);
        self.logged += 1;
    }

    /// Logs the version vectors, after the documents that they cover.
    pub(crate) fn keep_knowledge(&mut self, collection: &Name, cx: &mut Context<'_, Self>) {
        if let Some(record) = self.indexes.get(collection).map(|index| index.knowledge(collection.clone())) {
            self.write(record, cx);
        }
    }

    /// The maximum number of records in the log before a checkpoint is due.
    fn records_max(&self) -> u64 {
        let live: usize = self.indexes.values().map(|index| index.set.len()).sum();
        let least = if self.config.parameters.flaw == Flaw::CompactsInPlace { 0 } else { CHECKPOINT_MIN };
        least.max(4 * live as u64)
    }

    /// Writes a checkpoint if the log is several times as long as the checkpoint would be.
    fn compact(&mut self, cx: &mut Context<'_, Self>) {
        if self.logged > self.records_max() || self.is_log_large() {
            self.checkpoint(cx);
        }
    }

    fn checkpoint(&mut self, cx: &mut Context<'_, Self>) {
        let replaced = self.replaced_creations().map(|change| store::Record::Changed { arrival: 0, change });
        let mut records: Vec<Record> = replaced.chain(self.store.snapshot()).map(Record::Store).collect();
        records.push(Record::Version(self.db_version));
        records.extend(self.indexes.iter().map(|(name, index)| index.knowledge(name.clone())));
        (self.logged, self.logged_bytes) = (records.len() as u64, self.store.memory());
        // A full disk names only the first record of a checkpoint.
        self.disk.on_written(&records[0]);
        self.disk.on_rewritten(&self.store);
        if self.config.parameters.flaw == Flaw::CompactsInPlace {
            cx.checkpoint(Vec::new());
            return records.into_iter().for_each(|record| cx.persist(record));
        }
        cx.checkpoint(records);
    }

    /// Updates the index after a change of the store. The fingerprint of all collections is updated
    /// separately, once for several changes.
    pub(crate) fn index(&mut self, record: &store::Record) {
        match record {
            store::Record::Changed { change: Change::Document { collection, id, state, .. }, .. } => {
                let Some(SyncIndex { key, set, .. }) = self.indexes.get_mut(collection) else { return };
                let hash = key.hash(*id, state.as_bytes());
                let seen = state.seen();
                let origins: Vec<Stamp> = seen.writes().collect();
                let replaced = set.insert(&Entry { id: *id, version: seen.latest(), hash }, &origins);
                if let Some(replaced) = replaced.filter(|_| self.is_current) {
                    let exchanges = self.exchanges.values_mut().filter(|it| it.collection == *collection);
                    exchanges.for_each(|exchange| exchange.note_replaced(&replaced));
                }
            }
            store::Record::Changed { change: Change::Collection { name, state }, .. } => {
                if self.indexes.get(name).is_none_or(|index| index.epoch != state.epoch) {
                    self.indexes.insert(name.clone(), self.build_index(name, state.epoch));
                    self.acknowledged.retain(|(collection, _), _| collection != name);
                }
            }
            store::Record::Collected { collection, ids, .. } => {
                let Some(SyncIndex { set, confirmed, .. }) = self.indexes.get_mut(collection) else { return };
                for id in ids {
                    let gone = set.origins(*id);
                    set.remove(*id);
                    for write in gone {
                        // Nobody will ever claim the last writes of a former member, so they would rule out `delta` for good.
                        let is_left_behind = confirmed.lists(write) && !set.versions().covers(write);
                        if !is_left_behind {
                            set.truncate(write);
                        }
                    }
                }
            }
            store::Record::Horizon { .. }
            | store::Record::Deleted { .. }
            | store::Record::Names { .. }
            | store::Record::Began { .. }
            | store::Record::Resumed { .. }
            | store::Record::Lives { .. } => {}
        }
    }

    fn index_all(&mut self) {
        self.indexes.clear();
        self.catalogue = self.fingerprint();
        let states: Vec<(Name, Stamp)> =
            self.store.collection_states().map(|(name, state)| (name.clone(), state.epoch)).collect();
        for (name, epoch) in states {
            self.indexes.insert(name.clone(), self.build_index(&name, epoch));
        }
    }

    fn build_index(&self, name: &Name, epoch: Stamp) -> SyncIndex {
        let mut index = self.fresh_index(name, epoch);
        for (id, state) in self.store.entries(name.as_str()) {
            let seen = state.seen();
            let origins: Vec<Stamp> = seen.writes().collect();
            let hash = index.key.hash(id, state.as_bytes());
            index.set.insert(&Entry { id, version: seen.latest(), hash }, &origins);
        }
        index
    }

    fn fresh_index(&self, name: &Name, epoch: Stamp) -> SyncIndex {
        let parameters = &self.config.parameters;
        let secret = crate::experiment::workload::preload::key_material(parameters);
        let secret = blake3::derive_key("seedbed documents: key of a collection", secret.as_bytes());
        let key = CollectionKey(*blake3::keyed_hash(&secret, name.as_str().as_bytes()).as_bytes());
        let set = match parameters.method {
            Method::Riblt | Method::Auto => EntrySet::new(parameters.order),
            _ => EntrySet::without_cells(parameters.order),
        };
        let set = if parameters.flaw == Flaw::XorFingerprints { set.with_exclusive_or() } else { set };
        SyncIndex {
            epoch,
            key,
            set,
            confirmed: Confirmed::default(),
            met: OrderedSet::new(),
            met_in_a_row: 0,
            laps: Laps::default(),
            latest_collected_field: Default::default(),
            scanned_up_to: 0,
        }
    }

    fn options(&self, collection: &Name, peer: NodeId) -> Options {
        let is_doubted =
            self.doubted.contains(&(collection.clone(), peer)) || self.lacks_word_of(peer, collection);
        // Tombstones are removed only on the basis of proofs, and version vectors prove nothing.
        let is_proved =
            self.rounds.is_multiple_of(PROVED_EVERY) && self.store.count(collection.as_str()).1 > 0;
        let break_ties = self.config.parameters.break_ties;
        Options { db_version: self.db_version, break_ties, trust_delta: !is_doubted && !is_proved }
    }

    /// Records that this replica has this write, and all earlier ones of its writer.
    pub(crate) fn claim(&mut self, collection: &Name, upto: Stamp) {
        if let Some(index) = self.indexes.get_mut(collection) {
            index.claim(upto);
        }
    }
}

/// A fingerprint of the states of all collections.
fn fingerprint(store: &Store) -> u64 {
    let all: Vec<_> = store.collection_states().collect();
    // Writing to memory fails only if there is none left.
    let bytes = postcard::to_vec(&all).unwrap_or_default();
    blake3::hash(&bytes).as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes)
}
