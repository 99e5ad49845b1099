//! The probe of replicas: it tracks acknowledged writes, finds lost ones, and measures convergence.

mod witnesses;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{
    CommandId, Findings, Life, NodeId, Observation, Probe, Stopwatch, Time, View, unknown_condition,
};

use self::witnesses::Witnesses;
use super::messages::{Command, Notice, Reply};
use super::{Config, Flaw, Replica};
use crate::reconcile::SessionOutcome;
use crate::store::{Receipt, Store};
use crate::{Deletes, DocumentId, DocumentState, Name, Stamp, VersionVector, Writer};

type WorldView<'a> = &'a dyn View<Replica>;

const NOTHING_LOST: &str = "nothing-acknowledged-is-lost";
const NO_RESURRECTION: &str = "no-resurrection";

/// The maximum number of acknowledged writes that are checked at the end.
const RECEIPTS_MAX: usize = 200_000;

/// The metrics that start at zero.
const COUNTS: [&str; 15] = [
    "writes",
    "deletions",
    "reads",
    "refused",
    "buried",
    "collected",
    "sessions",
    "given_up",
    "session_bytes",
    "document_bytes",
    "documents_moved",
    "items_touched",
    "refused_from_peers",
    "sent",
    "unchecked",
];

/// An open command, and the writes of the document that the replica had when it arrived.
#[derive(Clone, Debug)]
struct PendingCommand {
    command: Command,
    seen: VersionVector,
}

/// A collection, its epoch, and a document.
type DocumentLife = (Name, Stamp, DocumentId);

/// The deletions of a document that clients have asked for, without those that were refused.
#[derive(Clone, Copy, Debug, Default)]
struct Deleting {
    /// The number of those without an answer. Their stamps are unknown.
    unanswered: u32,
    /// The latest of the others.
    latest: Option<Stamp>,
}

/// What no replica that was up had when a disk was replaced. It counts again if one of the others turns out to have it.
#[derive(Clone, Debug)]
struct Doubt {
    /// The nodes whose disks the probe has not seen since.
    unseen: OrderedSet<NodeId>,
    receipts: Vec<Receipt>,
    deleted: Vec<(DocumentLife, Stamp)>,
}

/// Measures and checks a system of replicas.
#[derive(Clone, Debug)]
pub struct ReplicaProbe {
    pending: OrderedMap<(NodeId, CommandId), PendingCommand>,
    /// The acknowledged writes, which are checked at the end.
    receipts: Vec<Receipt>,
    /// For each write and deletion, the writes that its writer had seen.
    writes: OrderedMap<(DocumentId, Stamp), VersionVector>,
    /// The documents that a client asked to delete. They may be missing at the end, unless they were written again.
    deleting: OrderedMap<(Name, DocumentId), Deleting>,
    /// The acknowledged deletions, by collection, its epoch, and document.
    deleted: OrderedMap<DocumentLife, Stamp>,
    /// For each node, the latest write of each document that its clients have read.
    read: OrderedMap<(NodeId, Name, DocumentId), Stamp>,
    /// The nodes whose disks a fault has replaced.
    replaced: OrderedSet<NodeId>,
    doubts: Vec<Doubt>,
    /// The acknowledged writes that only replaced disks had.
    destroyed: Vec<Receipt>,
    /// The node that has just started. It reads its disk before the next event.
    starting: Option<NodeId>,
    witnesses: Witnesses,
    /// Whether any write or deletion was acknowledged.
    has_written: bool,
    /// The checks that could not be judged, each with the reason.
    unjudged: OrderedMap<&'static str, &'static str>,
    /// Runs from the last write, or change of links or nodes, until all replicas have converged.
    settling: Stopwatch<()>,
    /// From healing until convergence: the time of healing, and the bytes of sessions since then.
    reuniting: Option<(Time, f64)>,
}

impl Probe<Replica> for ReplicaProbe {
    fn new(_: &Config, _: u32) -> Self {
        Self {
            pending: OrderedMap::new(),
            receipts: Vec::new(),
            writes: OrderedMap::new(),
            deleting: OrderedMap::new(),
            deleted: OrderedMap::new(),
            read: OrderedMap::new(),
            replaced: OrderedSet::new(),
            doubts: Vec::new(),
            destroyed: Vec::new(),
            starting: None,
            witnesses: Witnesses::default(),
            has_written: false,
            unjudged: OrderedMap::new(),
            settling: Stopwatch::new("settle_ms"),
            reuniting: None,
        }
    }

    fn observe(&mut self, what: Observation<'_, Replica>, view: WorldView<'_>, findings: &mut Findings) {
        if let Some(node) = self.starting.take() {
            self.settle_doubts(node, view);
        }
        match what {
            Observation::Command { node, id, command } => {
                if let Command::DeleteDocument { collection, id, .. } = command {
                    self.deleting.entry((collection.clone(), *id)).or_default().unanswered += 1;
                }
                let seen = view.state(node).map(|replica| seen(replica.store(), command)).unwrap_or_default();
                self.pending.insert((node, id), PendingCommand { command: command.clone(), seen });
            }
            Observation::Reply { node, id, reply } => {
                if let Some(asked) = self.pending.remove(&(node, id)) {
                    self.answered(node, asked, reply, view, findings);
                }
            }
            Observation::Notice { notice, .. } => {
                noticed(notice, findings);
                if let (Some((_, spent)), Notice::Reconciled { cost, bytes, .. }) =
                    (&mut self.reuniting, notice)
                {
                    *spent += (cost.bytes + bytes) as f64;
                }
                self.look_for_agreement(view, findings);
            }
            Observation::Healed => {
                self.reuniting = Some((view.now(), 0.0));
                self.stir(view, findings);
            }
            // Nodes that start for the first time have nothing to agree on.
            Observation::Up { life: Life(0), .. } if self.writes.is_empty() => {}
            Observation::Up { node, .. } => {
                if view.lost_data(node) {
                    self.forget_lost(node, view);
                }
                self.starting = Some(node);
                self.stir(view, findings);
            }
            Observation::Links | Observation::Down { .. } => self.stir(view, findings),
            Observation::Sent { from, to, .. } => {
                findings.add("sent", 1.0);
                self.witnesses.on_sent(from, to, view);
            }
            Observation::End => self.finish(view, findings),
        }
    }

    fn not_judged(&self, check: &str, _: WorldView<'_>) -> Option<String> {
        if check != "converged" && !self.has_written {
            return Some("no write was acknowledged".into());
        }
        self.unjudged.get(check).map(|reason| (*reason).into())
    }

    fn holds(&self, condition: &str, view: WorldView<'_>) -> bool {
        match condition {
            "converged" => is_converged(view),
            other => unknown_condition(other),
        }
    }
}

impl ReplicaProbe {
    fn answered(
        &mut self,
        node: NodeId,
        PendingCommand { command, seen }: PendingCommand,
        reply: &Reply,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        if let Command::DeleteDocument { collection, id, .. } = &command
            && let Some(deleting) = self.deleting.get_mut(&(collection.clone(), *id))
        {
            deleting.unanswered -= 1;
            if let Reply::Deleted { stamp, .. } = reply {
                deleting.latest = deleting.latest.max(Some(*stamp));
            }
        }
        self.has_written |= matches!(reply, Reply::Written { .. } | Reply::Deleted { .. });
        match (&command, reply) {
            (
                Command::PutDocument { collection, .. }
                | Command::UpdateDocument { collection, .. }
                | Command::AddDocument { collection, .. },
                Reply::Written { id, stamp, .. },
            ) => {
                findings.add("writes", 1.0);
                self.stir(view, findings);
                let key = (node, collection.clone(), *id);
                let before = self.read.insert(key, *stamp).unwrap_or_default();
                if before >= *stamp {
                    findings.add("buried", 1.0);
                    findings.violation("writes-exceed-reads", view.now(), || {
                        format!(
                            "{node} wrote {id} with the stamp {stamp}, after it had already shown {before}"
                        )
                    });
                }
                let has_room = self.receipts.len() < RECEIPTS_MAX;
                if !has_room {
                    self.unjudged.insert(NOTHING_LOST, "there are too many writes to look for all of them");
                }
                let receipt = view.state(node).and_then(|replica| receipt(replica, collection, *id, *stamp));
                match receipt.filter(|_| has_room) {
                    Some(receipt) => {
                        self.writes.insert((*id, *stamp), seen);
                        self.receipts.push(receipt);
                    }
                    None => findings.add("unchecked", 1.0),
                }
            }
            (Command::DeleteDocument { collection, id, .. }, Reply::Deleted { stamp, .. }) => {
                findings.add("deletions", 1.0);
                self.stir(view, findings);
                if self.writes.len() < 2 * RECEIPTS_MAX {
                    self.writes.insert((*id, *stamp), seen);
                }
                let life = view
                    .state(node)
                    .and_then(|replica| life_without(replica.store(), collection, *id, *stamp));
                if let Some(life) = life {
                    let life = (collection.clone(), life, *id);
                    self.witnesses.on_deleted(node, &life, *stamp, view);
                    let latest = self.deleted.entry(life).or_default();
                    *latest = (*stamp).max(*latest);
                }
            }
            (Command::GetDocument { collection, id }, Reply::Document(found)) => {
                findings.add("reads", 1.0);
                let key = (node, collection.clone(), *id);
                let before = self.read.insert(key, found.stamp).unwrap_or_default();
                if before > found.stamp {
                    findings.violation("monotone-reads", view.now(), || {
                        format!(
                            "{node} returned {id} with the write {before}, and later with {}",
                            found.stamp
                        )
                    });
                }
            }
            (_, Reply::Refused(_)) => findings.add("refused", 1.0),
            _ => {}
        }
    }

    /// A fault has replaced the disk of a node. Nobody can keep what was only there, and what the node has shown
    /// says nothing about its new life.
    fn forget_lost(&mut self, node: NodeId, view: WorldView<'_>) {
        let others: Vec<&Store> = nodes(view)
            .filter(|other| *other != node)
            .filter_map(|other| view.state(other).map(Replica::store))
            .collect();
        self.replaced.insert(node);
        self.witnesses.on_disk_replaced(node);
        let (receipts, doubted_receipts) =
            std::mem::take(&mut self.receipts).into_iter().partition::<Vec<_>, _>(|receipt| {
                let writer = receipt.stamp.writer.node();
                // The writer has it on its own disk, unless that was replaced.
                let is_on_disk = !view.is_up(writer) && !self.replaced.contains(&writer);
                is_on_disk || others.iter().any(|store| store.holds(receipt) == Some(true))
            });
        self.receipts = receipts;
        // If the deletion has spread and no replica has the document any more, all have collected its tombstone.
        // But a node that is down may have it.
        let all_up = !others.is_empty() && others.len() + 1 == view.nodes() as usize;
        let mut doubted_deletions = Vec::new();
        self.deleted.retain(|life, stamp| {
            let (name, _, id) = life;
            let has_document = |store: &&Store| is_from_before(store, name, *id, *stamp);
            let is_kept = !self.replaced.contains(&stamp.writer.node())
                || others.iter().any(|store| has_deletion(store, life, *stamp))
                || all_up && self.witnesses.has_any(*stamp) && !others.iter().any(has_document);
            if !is_kept {
                doubted_deletions.push((life.clone(), *stamp));
            }
            is_kept
        });
        let unseen = nodes(view).filter(|other| *other == node || !view.is_up(*other)).collect();
        self.doubts.push(Doubt { unseen, receipts: doubted_receipts, deleted: doubted_deletions });
        self.read.retain(|(reader, ..), _| *reader != node);
    }

    /// A node has read its disk. What it has there must survive, although another disk was replaced meanwhile.
    fn settle_doubts(&mut self, node: NodeId, view: WorldView<'_>) {
        let Some(store) = view.state(node).map(Replica::store) else { return };
        for doubt in &mut self.doubts {
            if !doubt.unseen.remove(&node) {
                continue;
            }
            self.receipts.extend(doubt.receipts.extract_if(.., |receipt| store.holds(receipt) == Some(true)));
            for (life, stamp) in
                doubt.deleted.extract_if(.., |(life, stamp)| has_deletion(store, life, *stamp))
            {
                let latest = self.deleted.entry(life).or_default();
                *latest = stamp.max(*latest);
            }
        }
        let settled = self.doubts.extract_if(.., |doubt| doubt.unseen.is_empty());
        self.destroyed.extend(settled.flat_map(|doubt| doubt.receipts));
    }

    /// Begins a new wait for agreement. Nobody can tell any more how long the one before would have taken.
    fn stir(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        if self.settling.began(&()) != Some(view.now()) {
            self.settling.give_up(&(), view.now(), findings);
            self.settling.begin((), view.now(), findings);
        }
    }

    fn look_for_agreement(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        if self.settling.began(&()).is_none() || !is_converged(view) {
            return;
        }
        self.settling.end(&(), view.now(), findings);
        if let Some((healed, spent)) = self.reuniting.take() {
            findings.number("reunion_ms", view.now().since(healed).as_millis_f64());
            findings.number("reunion_bytes", spent);
        }
    }

    /// Whether one of these replicas has a write, or what has replaced it.
    fn is_held(&self, receipt: &Receipt, replicas: &[&Replica]) -> bool {
        // A deletion from before the epoch of a write cannot remove it.
        let deleting = self.deleting.get(&(receipt.collection.clone(), receipt.id));
        let may_be_gone = deleting.is_some_and(|it| it.unanswered > 0 || it.latest >= Some(receipt.epoch));
        replicas.iter().any(|replica| replica.store().holds(receipt).unwrap_or(may_be_gone))
    }

    /// Checks all acknowledged writes.
    fn finish(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        // Metrics of events that never happened are 0.
        COUNTS.iter().for_each(|count| findings.add(count, 0.0));
        self.settling.give_up_all(view.now(), findings);
        if let Some((healed, spent)) = self.reuniting {
            findings.unfinished("reunion_bytes", spent);
            findings.unfinished("reunion_ms", view.now().since(healed).as_millis_f64());
        }
        let replicas: Vec<&Replica> = nodes(view).filter_map(|node| view.state(node)).collect();
        let all_up = replicas.len() == view.nodes() as usize;
        let mut lost = 0.0;
        for receipt in &self.receipts {
            let is_held = self.is_held(receipt, &replicas);
            if !is_held && !all_up {
                self.unjudged
                    .insert(NOTHING_LOST, "only replicas that are down at the end may hold some writes");
            } else if !is_held {
                lost += 1.0;
                findings.violation(NOTHING_LOST, view.now(), || {
                    format!("no replica holds the write {} of {}", receipt.stamp, receipt.id)
                });
            }
        }
        if !self.unjudged.contains_key(NOTHING_LOST) {
            findings.number("lost", lost);
        } else if lost > 0.0 {
            findings.unfinished("lost", lost);
        }
        let mut excused = self.destroyed.iter().chain(self.doubts.iter().flat_map(|doubt| &doubt.receipts));
        if excused.any(|receipt| !self.is_held(receipt, &replicas)) {
            self.unjudged.insert(
                NOTHING_LOST,
                "faults have destroyed all copies of some writes, which `lost` does not count",
            );
        }
        let converged = is_converged(view);
        findings.number("converged", f64::from(u8::from(converged)));
        self.look_for_resurrections(&replicas, converged, view, findings);
        if let Some(replica) = replicas.first() {
            let (superseded, outdated) = self.later(replica.store());
            findings.number("superseded", superseded);
            findings.number("outdated", outdated);
            let counts = replica.store().collections().map(|(name, _)| replica.store().count(name.as_str()));
            let (entries, tombstones) = counts.fold((0, 0), |sum, count| (sum.0 + count.0, sum.1 + count.1));
            findings.number("documents", (entries - tombstones) as f64);
            findings.number("tombstones", tombstones as f64);
        }
    }

    /// Counts the writes that lost a path to a concurrent write, and those that lost paths only to later
    /// writes that had seen them.
    fn later(&self, store: &Store) -> (f64, f64) {
        let (mut superseded, mut outdated) = (0.0, 0.0);
        let deletions = self.deletions();
        for receipt in &self.receipts {
            // A later write without an acknowledgement counts as if it had seen nothing.
            let has_seen = |later: Stamp| {
                self.writes.get(&(receipt.id, later)).is_some_and(|seen| seen.covers(receipt.stamp))
            };
            match self.winners(store, &deletions, receipt).map(has_seen).reduce(|one, other| one && other) {
                Some(true) => outdated += 1.0,
                Some(false) => superseded += 1.0,
                None => {}
            }
        }
        (superseded, outdated)
    }

    /// For each path that a write has lost, the stamp of the write that replaced it.
    fn winners<'a>(
        &'a self,
        store: &'a Store,
        deletions: &OrderedMap<(&Name, DocumentId), Stamp>,
        receipt: &'a Receipt,
    ) -> impl Iterator<Item = Stamp> + 'a {
        let Receipt { collection, id, epoch, stamp, paths, .. } = receipt;
        let deletion = deletions.get(&(collection, *id)).copied().unwrap_or_default();
        let state = store.state(collection.as_str(), *id);
        let shown = state.map(|state| state.written_at(*stamp)).unwrap_or_default();
        let lost = paths.iter().filter(move |path| !shown.contains(path));
        lost.map(move |path| {
            let Some(state) = state else { return deletion };
            let later = state.written_last(path);
            match () {
                // A deletion, or a put after one.
                () if state.epoch() > *epoch => state.epoch(),
                () if !state.is_alive() => deletion,
                // If a value disappeared without a later value, the write that removed it had seen it.
                () if later < *stamp => self.taker(*id, *stamp),
                () => later,
            }
        })
    }

    /// The latest acknowledged deletion of each document.
    fn deletions(&self) -> OrderedMap<(&Name, DocumentId), Stamp> {
        let mut latest = OrderedMap::<_, Stamp>::new();
        for ((collection, _, id), stamp) in &self.deleted {
            let deletion = latest.entry((collection, *id)).or_default();
            *deletion = (*stamp).max(*deletion);
        }
        latest
    }

    /// A write of the document that had seen this one.
    fn taker(&self, id: DocumentId, stamp: Stamp) -> Stamp {
        let of = self.writes.range(
            (id, Stamp::ZERO)..=(id, Stamp { time: u64::MAX, writer: Writer::unlisted(NodeId(u32::MAX)) }),
        );
        of.filter(|(_, seen)| seen.covers(stamp)).map(|((_, taker), _)| *taker).next().unwrap_or_default()
    }

    /// Counts the documents that exist although they were deleted, and not written again since.
    fn look_for_resurrections(
        &mut self,
        replicas: &[&Replica],
        converged: bool,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        if replicas.len() < view.nodes() as usize && !self.deleted.is_empty() {
            self.unjudged
                .insert(NO_RESURRECTION, "a replica that is down at the end may have a deleted document");
            return;
        }
        let mut count = 0.0;
        for ((collection, life, id), stamp) in &self.deleted {
            let has_document = |store: &Store| {
                let schema = store
                    .collections()
                    .find(|(name, _)| *name == collection)
                    .map(|(_, schema)| schema.deletes());
                let is_same = life_without(store, collection, *id, Stamp::ZERO) == Some(*life);
                schema == Some(Deletes::Win) && is_same && is_from_before(store, collection, *id, *stamp)
            };
            if !replicas.iter().any(|replica| has_document(replica.store())) {
                continue;
            }
            if !converged {
                self.unjudged
                    .insert(NO_RESURRECTION, "replicas differ at the end, and a deletion may be on its way");
                return;
            }
            count += 1.0;
            findings.violation(NO_RESURRECTION, view.now(), || {
                format!("{id} exists again, although it was deleted at {stamp}")
            });
        }
        findings.number("resurrected", count);
    }
}

/// The epoch of the collection to which a deletion belongs; none if its node has adopted another epoch in the
/// meantime, in which the document never existed.
fn life_without(store: &Store, name: &Name, id: DocumentId, deleted: Stamp) -> Option<Stamp> {
    let life = store.collection_states().find(|(known, _)| *known == name)?.1.epoch;
    (!is_from_before(store, name, id, deleted)).then_some(life)
}

/// Whether a store has merged a deletion, or a later one.
fn has_deletion(store: &Store, (name, _, id): &DocumentLife, deleted: Stamp) -> bool {
    store.state(name.as_str(), *id).is_some_and(|state| state.epoch() >= deleted)
}

/// Whether a document exists in the state before its deletion.
fn is_from_before(store: &Store, name: &Name, id: DocumentId, deleted: Stamp) -> bool {
    let state = store.state(name.as_str(), id);
    state.is_some_and(|state| state.is_alive() && state.epoch() < deleted && state.put_at() < deleted)
}

/// The data needed to check an acknowledged write at the end, if the replica still has it.
fn receipt(replica: &Replica, name: &Name, id: DocumentId, stamp: Stamp) -> Option<Receipt> {
    let (name, collection) = replica.store().collection_states().find(|(known, _)| *known == name)?;
    let document = replica.store().state(name.as_str(), id)?;
    let (collection, collection_epoch) = (name.clone(), collection.epoch);
    let (epoch, paths) = (document.epoch(), document.written_at(stamp));
    Some(Receipt { collection, collection_epoch, id, epoch, stamp, paths })
}

/// The writes of a command's document that a store has merged.
fn seen(store: &Store, command: &Command) -> VersionVector {
    let (Command::PutDocument { collection, id, .. }
    | Command::UpdateDocument { collection, id, .. }
    | Command::DeleteDocument { collection, id, .. }) = command
    else {
        return VersionVector::default();
    };
    store.state(collection.as_str(), *id).map(DocumentState::seen).unwrap_or_default()
}

fn noticed(notice: &Notice, findings: &mut Findings) {
    match notice {
        Notice::Reconciled { outcome, cost, documents, bytes, .. } => {
            findings.add("sessions", 1.0);
            findings.add("session_bytes", cost.bytes as f64);
            findings.add("document_bytes", *bytes as f64);
            findings.add("documents_moved", *documents as f64);
            findings.add("items_touched", cost.items as f64);
            if *outcome != Some(SessionOutcome::Equal) {
                findings.sample("sync_bytes", cost.bytes as f64);
                findings.sample("sync_all_bytes", (cost.bytes + bytes) as f64);
                findings.sample("sync_round_trips", cost.round_trips as f64);
            }
            if outcome.is_none() {
                findings.add("given_up", 1.0);
            }
        }
        Notice::Collected { tombstones } => findings.add("collected", *tombstones as f64),
        Notice::Refused { .. } => findings.add("refused_from_peers", 1.0),
        Notice::Clock { .. } => {}
    }
}

fn nodes(view: WorldView<'_>) -> impl Iterator<Item = NodeId> {
    (0..view.nodes()).map(NodeId)
}

/// Whether all nodes that are not left down are up and hold the same documents.
fn is_converged(view: WorldView<'_>) -> bool {
    let mut all = nodes(view).filter(|node| !view.is_left_down(*node)).map(|node| view.state(node));
    let Some(first) = all.next() else { return true };
    let Some(first) = first else { return false };
    // One replica may have removed a tombstone that another one must keep until the absent member confirms it.
    let ignores_tombstones = nodes(view).any(|node| view.is_left_down(node));
    let agrees = |other: &Replica| {
        has_same_fingerprints(first, other) && is_same(first, other)
            || ignores_tombstones && has_same_live_documents(first.store(), other.store())
    };
    all.all(|other| other.is_some_and(agrees))
}

fn has_same_fingerprints(one: &Replica, other: &Replica) -> bool {
    let total = |replica: &Replica, name: &Name| replica.entries(name).map(|set| set.total());
    one.store().collection_states().all(|(name, _)| total(one, name) == total(other, name))
        && one.store().collection_states().eq(other.store().collection_states())
}

fn has_same_live_documents(one: &Store, other: &Store) -> bool {
    one.collection_states().eq(other.collection_states())
        && one.collections().all(|(name, _)| {
            let own = one.entries(name.as_str()).filter(|(_, state)| state.is_alive());
            own.eq(other.entries(name.as_str()).filter(|(_, state)| state.is_alive()))
        })
}

/// Whether two replicas with equal fingerprints hold the same documents. Compares the documents themselves if
/// fingerprints can be forged.
fn is_same(one: &Replica, other: &Replica) -> bool {
    one.config.parameters.flaw != Flaw::XorFingerprints
        || one
            .store()
            .collections()
            .all(|(name, _)| one.store().entries(name.as_str()).eq(other.store().entries(name.as_str())))
}
