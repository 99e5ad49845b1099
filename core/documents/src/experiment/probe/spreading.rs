//! Follows each acknowledged write from its step to all other replicas.
//!
//! A write has reached a replica when the replica's state of the document has merged it, even if it loses that merge.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{CommandId, Findings, NodeId, Time};

use super::acknowledged::Content;
use super::history::{Defeat, Deleted, History};
use super::overruled::Missed;
use super::receipts::{PackedReceipt, Packer};
use super::{DocumentLife, RECEIPTS_MAX, WorldView, nodes};
use crate::experiment::metrics::LEFT_FROM_WARM_UP;
use crate::reconcile::Method;
use crate::replica::{Command, Replica};
use crate::store::{Change, Receipt, Store};
use crate::{DocumentId, DocumentState, Name, Stamp, VersionVector, Writer};

/// While writes of a document spread, its history is pruned whenever it has doubled, and grown by this much.
const HISTORY_SLACK: usize = 16;

/// A document and its collection.
pub(super) type DocumentKey = (DocumentId, Name);

/// Measures how long writes take to spread, and which of them lose to others. It must see every step.
#[derive(Clone, Debug)]
pub(super) struct Spreading {
    measured_from: Time,
    nodes: Vec<NodeProgress>,
    /// Until a client writes, no change matters. That spares a look at each preloaded document.
    has_writers: bool,
    /// Each change of each replica searches this map. With boxes, a search touches less memory.
    documents: OrderedMap<DocumentKey, Box<Document>>,
    /// The documents that each unanswered command may have written.
    unanswered: OrderedMap<(NodeId, CommandId), Vec<DocumentKey>>,
    /// The writes that some replica lacks, numbered in the order of their replies.
    writes: OrderedMap<u64, Write>,
    /// The writes that have reached all replicas, and are judged at the end.
    spread: Vec<JudgedWrite<PackedReceipt>>,
    packer: Packer,
    next_number: u64,
    /// The number of puts and updates so far.
    puts_and_updates: usize,
    /// The replicas that should get a write, summed over the writes after the warm-up.
    copies: usize,
}

#[derive(Clone, Debug, Default)]
struct NodeProgress {
    /// [`Store::arrivals`] after its last step; none before the first step of a life.
    arrivals: Option<u64>,
    /// [`Store::memory`] after its last step. It shows the removal of a tombstone, which is no arrival.
    memory: u64,
    /// The writes that it has not carried out yet, oldest first.
    waiting: Vec<OpenWrite>,
    /// The writes that wait for other replicas. A later step may carry them out, or repair them.
    replicating: Vec<OpenWrite>,
    /// The writes with lower numbers were acknowledged before a fault last replaced its disk.
    first_on_disk: u64,
}

/// A command that writes, and has no reply yet.
#[derive(Clone, Copy, Debug)]
struct OpenWrite {
    id: CommandId,
    /// None if the command names none.
    document: Option<DocumentId>,
    began: Time,
    has_copies: bool,
    may_remove_fields: bool,
}

/// What is known of one document.
#[derive(Clone, Debug, Default)]
struct Document {
    history: History,
    /// The length of the history when it was last pruned.
    pruned_to: usize,
    /// The steps that may have carried out each unanswered command, oldest first.
    unanswered: OrderedMap<(NodeId, CommandId), Vec<WriteStep>>,
    awaited: OrderedSet<Awaited>,
}

/// A write that a node lacks. In this order, one entry of a version vector covers a range.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Awaited {
    node: NodeId,
    writer: Writer,
    time: u64,
    number: u64,
}

/// The step that wrote a document. Its reply waits for the disk or for other replicas, and the document may change meanwhile.
#[derive(Clone, Debug)]
pub(super) struct WriteStep {
    at: Time,
    collection_epoch: Stamp,
    pub(super) state: DocumentState,
    /// The writes that may overrule it.
    pub(super) missed: Vec<Missed>,
    /// The last write of the step. A replica that has held writes back carries them out in one step.
    pub(super) last: Stamp,
    /// The first states of other nodes before the reply, by the time up to which they had the writes of this writer.
    early_arrivals: OrderedMap<(NodeId, u64), (Time, DocumentState)>,
}

#[derive(Clone, Debug)]
struct Write {
    receipt: Receipt,
    is_deletion: bool,
    at: Time,
    acknowledged: Time,
    last_arrival: Time,
    /// The number of replicas that lack it.
    lacking: usize,
    /// Whether it was acknowledged after the warm-up.
    is_measured: bool,
    fate: Fate,
}

/// A write that is judged at the end.
#[derive(Clone, Debug)]
struct JudgedWrite<R = Receipt> {
    receipt: R,
    number: u64,
    is_measured: bool,
    fate: Fate,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Fate {
    /// A deletion, or a write beyond [`RECEIPTS_MAX`]: only its times count.
    NotJudged,
    Open,
    Buried,
    Defeated(Defeat),
}

impl Spreading {
    pub(super) fn new(nodes: u32, measured_from: Time) -> Self {
        Self {
            measured_from,
            nodes: vec![NodeProgress::default(); nodes as usize],
            has_writers: false,
            documents: OrderedMap::new(),
            unanswered: OrderedMap::new(),
            writes: OrderedMap::new(),
            spread: Vec::new(),
            packer: Packer::default(),
            next_number: 0,
            puts_and_updates: 0,
            copies: 0,
        }
    }

    /// A command that writes has reached a node.
    pub(super) fn on_command(&mut self, node: NodeId, id: CommandId, asked: &Command, now: Time) {
        let command = asked.without_copies();
        let document = match command {
            Command::PutDocument { id, .. }
            | Command::UpdateDocument { id, .. }
            | Command::DeleteDocument { id, .. } => Some(*id),
            _ => None,
        };
        self.has_writers = true;
        self.nodes[node.0 as usize].waiting.push(OpenWrite {
            id,
            document,
            began: now,
            has_copies: asked.has_copies(),
            may_remove_fields: matches!(command, Command::UpdateDocument { patch, .. } if patch.as_str().contains("null")),
        });
    }

    /// Looks at the documents that a step has changed. Returns whether the store has changed.
    pub(super) fn on_step(
        &mut self,
        node: NodeId,
        replica: &Replica,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) -> bool {
        let (store, now) = (replica.store(), view.now());
        let progress = &mut self.nodes[node.0 as usize];
        let before = progress.arrivals.replace(store.arrivals());
        let memory_before = std::mem::replace(&mut progress.memory, store.memory());
        let has_changed = before != Some(store.arrivals()) || memory_before != store.memory();
        if !has_changed || !self.has_writers {
            return has_changed;
        }
        // A replica holds back the first writes of a life. It may know them by other IDs, as it does on real sockets.
        let held = replica.held_writes();
        let carried_out = progress.waiting.split_off(held.min(progress.waiting.len()));
        for change in store.changed_since(before.unwrap_or(0)) {
            let Change::Document { collection, epoch, id, state } = change else { continue };
            let key = (id, collection);
            let seen = state.seen();
            if let Some(last) = seen.writes().find(|stamp| stamp.writer == store.writer()) {
                let document = self.documents.entry(key.clone()).or_default();
                let may_write = |write: &&OpenWrite| write.document.is_none_or(|named| named == id);
                let is_repair = !document.history.has_write(last)
                    && !carried_out.iter().filter(may_write).any(|it| it.began == now);
                let earlier = if is_repair { &self.nodes[node.0 as usize].replicating[..] } else { &[] };
                for write in earlier.iter().chain(&carried_out).filter(may_write) {
                    let mut missed = document.missed_by(write, last, &seen, &self.writes);
                    missed.retain(|it| it.receipt.collection_epoch == epoch);
                    let step = WriteStep { missed, ..WriteStep::new(now, epoch, &state, last) };
                    document.unanswered.entry((node, write.id)).or_default().push(step);
                    self.unanswered.entry((node, write.id)).or_default().push(key.clone());
                }
            }
            let Some(document) = self.documents.get_mut(&key) else { continue };
            let is_new_merge = document.history.on_change(store.writer(), &state, &seen, now);
            // The first step of a life reads the disk, and merges nothing.
            if is_new_merge && before.is_some() && !document.is_copy(node, &key, &seen, view) {
                findings.add("conflicts", 1.0);
            }
            // `overwrite` discards writes, which the version vector of the writer's next one covers all the same.
            let is_held = |number| {
                replica.configuration().parameters.method != Method::Overwrite
                    || self.writes.get(&number).is_some_and(|write| store.holds(&write.receipt) == Some(true))
            };
            let arrived = document.on_change(node, &state, &seen, is_held, now);
            for &number in &arrived {
                self.arrive(number, &key, &state, now, findings);
            }
            if !arrived.is_empty() {
                self.prune(&key);
            }
        }
        self.nodes[node.0 as usize].replicating.extend(carried_out.into_iter().filter(|it| it.has_copies));
        true
    }

    /// A command has ended. Returns its step for each document that it may have written: the first, or the one with this stamp.
    pub(super) fn take_steps(
        &mut self,
        node: NodeId,
        id: CommandId,
        stamp: Stamp,
    ) -> OrderedMap<DocumentKey, WriteStep> {
        let progress = &mut self.nodes[node.0 as usize];
        progress.waiting.retain(|write| write.id != id);
        progress.replicating.retain(|write| write.id != id);
        let keys = self.unanswered.remove(&(node, id)).unwrap_or_default();
        let take = |key: DocumentKey| {
            let mut steps = self.documents.get_mut(&key)?.unanswered.remove(&(node, id))?;
            let nth = steps.iter().position(|step| step.last.time >= stamp.time).unwrap_or(0);
            Some((key, steps.swap_remove(nth)))
        };
        keys.into_iter().filter_map(take).collect()
    }

    /// Begins to follow a write. One without an acknowledgement may have vanished in a crash, so nobody waits for it.
    pub(super) fn on_acknowledged(
        &mut self,
        mut receipt: Receipt,
        content: Content<'_>,
        step: &WriteStep,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let key = (receipt.id, receipt.collection.clone());
        let Stamp { time, writer } = receipt.stamp;
        let is_buried = step.add_hidden_paths(&mut receipt, content);
        if is_buried {
            findings.add("buried", 1.0);
        }
        let is_deletion = matches!(content, Content::Deletion);
        if is_deletion && let Some(document) = self.documents.get_mut(&key) {
            document.history.on_deletion_acknowledged(receipt.stamp, step.state.seen());
        }
        self.puts_and_updates += usize::from(!is_deletion);
        let fate = match () {
            () if is_deletion || self.puts_and_updates > RECEIPTS_MAX => Fate::NotJudged,
            () if is_buried => Fate::Buried,
            () => Fate::Open,
        };
        let others: Vec<NodeId> =
            nodes(view).filter(|node| *node != writer.node() && !view.is_left_down(*node)).collect();
        let number = self.next_number;
        self.next_number += 1;
        let is_measured = view.now() >= self.measured_from;
        self.copies += if is_measured { others.len() + 1 } else { 0 };
        self.writes.insert(
            number,
            Write {
                receipt,
                is_deletion,
                at: step.at,
                acknowledged: view.now(),
                last_arrival: step.at,
                lacking: others.len(),
                is_measured,
                fate,
            },
        );
        if others.is_empty() {
            self.complete(number, findings);
        }
        for node in others {
            if let Some((_, (at, state))) = step.early_arrivals.range((node, time)..=(node, u64::MAX)).next()
            {
                self.arrive(number, &key, state, *at, findings);
            } else {
                self.documents.entry(key.clone()).or_default().awaited.insert(Awaited {
                    node,
                    writer,
                    time,
                    number,
                });
            }
        }
    }

    /// Forgets what no write of a document needs any more. The writes of the steps that were taken must be acknowledged by now.
    pub(super) fn prune(&mut self, key: &DocumentKey) {
        let Some(document) = self.documents.get_mut(key) else { return };
        if document.awaited.is_empty() && document.unanswered.is_empty() {
            // Maps that have become empty still hold memory.
            document.awaited = OrderedSet::new();
            document.unanswered = OrderedMap::new();
        } else if document.history.len() < 2 * document.pruned_to + HISTORY_SLACK {
            return;
        }
        let spreading = document.awaited.iter().map(|awaited| self.writes[&awaited.number].at);
        let oldest = spreading.chain(document.unanswered.values().flatten().map(|step| step.at)).min();
        document.history.forget_before(oldest.unwrap_or(Time::MAX));
        document.pruned_to = document.history.len();
    }

    /// A node has stopped, and will answer none of its commands.
    pub(super) fn on_down(&mut self, node: NodeId) {
        let open = self.unanswered.range((node, CommandId(0))..=(node, CommandId(u64::MAX)));
        for id in open.map(|((_, id), _)| *id).collect::<Vec<_>>() {
            self.take_steps(node, id, Stamp::ZERO);
        }
        let progress = &mut self.nodes[node.0 as usize];
        progress.waiting.clear();
        progress.replicating.clear();
        progress.arrivals = None;
    }

    pub(super) fn on_disk_replaced(&mut self, node: NodeId) {
        self.nodes[node.0 as usize].first_on_disk = self.next_number;
    }

    /// What the writer of the latest acknowledged deletion had seen of its document.
    pub(super) fn seen_by_deletion(&self, key: &DocumentKey, stamp: Stamp) -> Option<&VersionVector> {
        self.documents.get(key)?.history.seen_by_deletion(stamp)
    }

    /// What the tombstones of a document have had.
    pub(super) fn deleted(&self, (collection, _, id): &DocumentLife) -> Option<&Deleted> {
        self.documents.get(&(*id, collection.clone()))?.history.deleted()
    }

    pub(super) fn warning(&self) -> Option<String> {
        self.writes.values().any(|write| !write.is_measured).then(|| LEFT_FROM_WARM_UP.into())
    }

    /// Censors the writes that some replica still lacks.
    pub(super) fn censor(&self, end: Time, findings: &mut Findings) {
        if self.warning().is_some() {
            ["visibility_ms", "spread_ms", "settle_ms"]
                .into_iter()
                .for_each(|metric| findings.withhold(metric));
        }
        for write in self.writes.values() {
            let waited = end.since(write.at).as_millis_f64();
            (0..write.lacking).for_each(|_| findings.unfinished("visibility_ms", waited));
            findings.unfinished("spread_ms", waited);
            findings.unfinished("settle_ms", waited);
        }
        if self.copies > 0 {
            let missing: usize = self.writes.values().filter(|it| it.is_measured).map(|it| it.lacking).sum();
            findings.number("residue", missing as f64 / self.copies as f64);
        }
    }

    /// Counts the writes that lost paths to others. `holds` says whether a store has a write, or what replaced it.
    pub(super) fn count_replaced(
        &self,
        holds: impl Fn(&Store, &Receipt) -> bool,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let stores = stores(view);
        let mut superseded = 0;
        let mut discarded = 0;
        let mut outdated = 0;
        for JudgedWrite { receipt, number, mut fate, .. } in
            self.judged_writes().filter(|write| write.is_measured)
        {
            let document = self.document_of(&receipt);
            let Stamp { time, writer } = receipt.stamp;
            let reached = || {
                let has_reached = |node| !document.awaited.contains(&Awaited { node, writer, time, number });
                stores.iter().filter(move |(node, _)| has_reached(*node)).map(|(_, store)| *store)
            };
            // The winner may have reached the loser's replica, although the loser never reached the winner's.
            if self.writes.contains_key(&number) {
                for state in reached().filter_map(|store| state_of(store, &receipt)) {
                    fate = fate.after(|| document.history.defeat(&receipt, state));
                }
            }
            if let Fate::Defeated(defeat) = fate {
                superseded += 1;
                discarded += u32::from(defeat == Defeat::Discarded);
            } else if fate == Fate::Open
                && let Some(store) = reached().find(|store| holds(store, &receipt))
            {
                let state =
                    state_of(store, &receipt).filter(|state| state.shows(receipt.stamp) && state.is_alive());
                let shown = state.map(|state| state.written_at(receipt.stamp)).unwrap_or_default();
                outdated += u32::from(receipt.paths.iter().any(|path| !shown.contains(path)));
            }
        }
        findings.add("buried", 0.0);
        findings.add("conflicts", 0.0);
        findings.add("overruled", 0.0);
        self.report("superseded", superseded, findings);
        self.report("discarded", discarded, findings);
        self.report("outdated", outdated, findings);
    }

    /// Counts the writes that vanished with disks, apart from those in `lost`. To write the document anew brings none back.
    pub(super) fn count_destroyed(
        &self,
        lost: &OrderedSet<Stamp>,
        has_unseen_disk: bool,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let stores = stores(view);
        let mut destroyed = 0;
        for JudgedWrite { ref receipt, number, .. } in self.judged_writes() {
            let stamp = receipt.stamp;
            let is_accounted_for = |store: &Store| {
                let is_collection_deleted =
                    collection_epoch(store, &receipt.collection) > Some(receipt.collection_epoch);
                is_collection_deleted
                    || state_of(store, receipt).is_some_and(|state| state.seen().covers(stamp))
            };
            if self.document_of(receipt).history.deleted().is_some_and(|deleted| deleted.writes.covers(stamp))
                || stores.iter().any(|(_, store)| is_accounted_for(store))
            {
                continue;
            }
            if has_unseen_disk {
                // A replica that is down may have it, so the metric has no value.
                return;
            }
            let is_disk_replaced = number < self.nodes[stamp.writer.node().0 as usize].first_on_disk;
            destroyed += u32::from(is_disk_replaced && !lost.contains(&stamp));
        }
        self.report("destroyed", destroyed, findings);
    }

    fn arrive(
        &mut self,
        number: u64,
        key: &DocumentKey,
        state: &DocumentState,
        at: Time,
        findings: &mut Findings,
    ) {
        let write = self.writes.get_mut(&number).expect("a write is kept while a replica lacks it");
        // Judged now, because the next write of the path would hide the conflict.
        write.fate = write.fate.after(|| self.documents.get(key)?.history.defeat(&write.receipt, state));
        if at >= self.measured_from {
            findings.sample("visibility_ms", at.since(write.at).as_millis_f64());
        }
        write.last_arrival = write.last_arrival.max(at);
        write.lacking -= 1;
        if write.lacking == 0 {
            self.complete(number, findings);
        }
    }

    /// All replicas have a write.
    fn complete(&mut self, number: u64, findings: &mut Findings) {
        let write = self.writes.remove(&number).expect("a write is completed once");
        if write.last_arrival >= self.measured_from {
            let took = write.last_arrival.since(write.at).as_millis_f64();
            findings.sample("spread_ms", took);
            findings.sample("settle_ms", took);
        }
        let Write { receipt, is_measured, fate, .. } = write;
        if fate != Fate::NotJudged {
            self.spread.push(JudgedWrite { receipt: self.packer.pack(receipt), number, is_measured, fate });
        }
    }

    /// The writes that are judged at the end.
    fn judged_writes(&self) -> impl Iterator<Item = JudgedWrite> {
        let spread = self.spread.iter().map(|&JudgedWrite { ref receipt, number, is_measured, fate }| {
            JudgedWrite { receipt: receipt.unpack(), number, is_measured, fate }
        });
        let spreading = self.writes.iter().map(|(&number, &Write { ref receipt, is_measured, fate, .. })| {
            JudgedWrite { receipt: receipt.clone(), number, is_measured, fate }
        });
        spread.chain(spreading.filter(|write| write.fate != Fate::NotJudged))
    }

    fn document_of(&self, receipt: &Receipt) -> &Document {
        self.documents
            .get(&(receipt.id, receipt.collection.clone()))
            .expect("the step of a write begins its history")
    }

    /// Sets a count, which is only a lower bound if there were too many writes to judge all.
    fn report(&self, metric: &'static str, count: u32, findings: &mut Findings) {
        findings.number(metric, count.into());
        if self.puts_and_updates > RECEIPTS_MAX {
            findings.unfinished(metric, count.into());
        }
    }
}

impl Fate {
    /// The fate of a write that has met another state of its document.
    fn after(self, defeat: impl FnOnce() -> Option<Defeat>) -> Self {
        match self {
            Self::Open | Self::Defeated(Defeat::Superseded) => defeat().map_or(self, Self::Defeated),
            Self::NotJudged | Self::Buried | Self::Defeated(Defeat::Discarded) => self,
        }
    }
}

impl Document {
    /// The writes that were acknowledged before a command began, and that its step has not seen. Of those before its stamp, only the
    /// latest of each writer can overrule it, unless it removes fields.
    fn missed_by(
        &self,
        command: &OpenWrite,
        stamp: Stamp,
        seen: &VersionVector,
        writes: &OrderedMap<u64, Write>,
    ) -> Vec<Missed> {
        let node = stamp.writer.node();
        let first_of = |writer| Awaited { node, writer, time: 0, number: 0 };
        let last = Awaited { node, writer: Writer::unlisted(NodeId(u32::MAX)), time: 0, number: 0 };
        let (mut missed, mut end) = (Vec::new(), last);
        while let Some(&Awaited { writer, .. }) =
            self.awaited.range(first_of(Writer::default())..end).next_back()
        {
            let of_writer =
                self.awaited.range(first_of(writer)..end).rev().map(|awaited| &writes[&awaited.number]);
            let earlier =
                of_writer.filter(|it| it.acknowledged < command.began && !seen.covers(it.receipt.stamp));
            let matters = |(nth, it): &(usize, &Write)| {
                *nth == 0 || it.receipt.stamp > stamp || command.may_remove_fields
            };
            let earlier = earlier.enumerate().take_while(matters);
            missed.extend(
                earlier.map(|(_, it)| Missed { receipt: it.receipt.clone(), is_deletion: it.is_deletion }),
            );
            end = first_of(writer);
        }
        missed
    }

    /// A node has a new state of the document. Returns the numbers of the acknowledged writes that have reached it with that.
    fn on_change(
        &mut self,
        node: NodeId,
        state: &DocumentState,
        seen: &VersionVector,
        is_held: impl Fn(u64) -> bool,
        now: Time,
    ) -> Vec<u64> {
        for step in self.unanswered.values_mut().flatten().filter(|step| step.last.writer.node() != node) {
            let upto = seen.time(step.last.writer).min(step.last.time);
            step.early_arrivals.entry((node, upto)).or_insert_with(|| (now, state.clone()));
        }
        let mut numbers = Vec::new();
        for Stamp { time, writer } in seen.iter() {
            let first = if writer.is_unlisted() { Writer::first(writer.node()) } else { writer };
            let covered = Awaited { node, writer: first, time: 0, number: 0 }..=Awaited {
                node,
                writer,
                time,
                number: u64::MAX,
            };
            let arrived: Vec<Awaited> = self
                .awaited
                .range(covered)
                .filter(|write| write.time <= time && is_held(write.number))
                .copied()
                .collect();
            for write in arrived {
                self.awaited.remove(&write);
                numbers.push(write.number);
            }
        }
        numbers
    }

    /// Whether another replica has the same version. The history forgets old ones, which a replica may keep for long.
    fn is_copy(
        &self,
        node: NodeId,
        (id, collection): &DocumentKey,
        seen: &VersionVector,
        view: WorldView<'_>,
    ) -> bool {
        let version = self.history.version(seen);
        let others = nodes(view).filter(|other| *other != node);
        let mut states =
            others.filter_map(|other| view.state(other)?.store().state(collection.as_str(), *id));
        states.any(|state| self.history.version(&state.seen()) == version)
    }
}

impl WriteStep {
    fn new(at: Time, collection_epoch: Stamp, state: &DocumentState, last: Stamp) -> Self {
        Self {
            at,
            collection_epoch,
            state: state.clone(),
            missed: Vec::new(),
            last,
            early_arrivals: OrderedMap::new(),
        }
    }

    /// Stands in for a step that the probe has not seen.
    pub(super) fn at_reply(store: &Store, (id, collection): &DocumentKey, now: Time) -> Option<Self> {
        let state = store.state(collection.as_str(), *id)?;
        let last = Stamp { time: state.seen().time(store.writer()), writer: store.writer() };
        Some(Self::new(now, collection_epoch(store, collection)?, state, last))
    }

    /// What is needed to look for one of its writes later.
    pub(super) fn receipt(&self, (id, collection): DocumentKey, stamp: Stamp) -> Receipt {
        let paths = self.state.written_at(stamp);
        Receipt {
            collection,
            collection_epoch: self.collection_epoch,
            id,
            epoch: self.state.epoch(),
            stamp,
            paths,
        }
    }

    /// Adds the paths that a write had lost by the end of its step. Returns whether it lost one to a value that was there before.
    fn add_hidden_paths(&self, receipt: &mut Receipt, content: Content<'_>) -> bool {
        if self.state.version() == receipt.stamp {
            return false;
        }
        let mut is_buried = false;
        for path in content.paths() {
            let winner = self.state.written_last(&path);
            is_buried |= winner > receipt.stamp && winner.writer != receipt.stamp.writer;
            if winner > receipt.stamp || !self.state.is_alive() {
                receipt.paths.push(path);
            }
        }
        is_buried
    }
}

pub(super) fn collection_epoch(store: &Store, name: &Name) -> Option<Stamp> {
    store.collection_states().find(|(known, _)| *known == name).map(|(_, state)| state.epoch)
}

fn stores(view: WorldView<'_>) -> Vec<(NodeId, &Store)> {
    nodes(view).filter_map(|node| Some((node, view.state(node)?.store()))).collect()
}

fn state_of<'s>(store: &'s Store, receipt: &Receipt) -> Option<&'s DocumentState> {
    store.state(receipt.collection.as_str(), receipt.id)
}
