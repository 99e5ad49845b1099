//! The probe of replicas: it tracks acknowledged writes, finds lost ones, and measures staleness and convergence.

mod acknowledged;
mod agreement;
mod guarantees;
mod history;
mod overruled;
mod preloaded;
mod reading;
mod reads;
mod receipts;
mod sessions;
mod shown;
mod spreading;
mod staleness;
mod witnesses;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{
    CommandId, Findings, Life, NodeId, Observation, Probe, RunEvent, Time, View, unknown_condition,
};

use self::acknowledged::{Acknowledged, Content};
use self::agreement::{Agreement, is_converged};
use self::guarantees::is_of_one_document;
use self::preloaded::Preloaded;
use self::reads::Reads;
use self::receipts::{PackedReceipt, Packer};
use self::shown::{MONOTONE_READS, Shown, WRITES_EXCEED_READS};
use self::spreading::{Spreading, WriteStep, collection_epoch};
use self::witnesses::Witnesses;
use crate::reconcile::WRITERS_MAX;
use crate::replica::anti_entropy::overlay;
use crate::replica::{Command, Config, Message, Notice, Replica, Reply};
use crate::store::{Receipt, Store};
use crate::{Deletes, DocumentId, Name, Refusal, Stamp, Writer};

type WorldView<'a> = &'a dyn View<Replica>;

const NOTHING_LOST: &str = "nothing-acknowledged-is-lost";
const NO_RESURRECTION: &str = "no-resurrection";
const CONVERGED: &str = "converged";

/// The maximum number of acknowledged writes that are checked at the end.
const RECEIPTS_MAX: usize = 200_000;

/// The metrics that start at zero.
const COUNTS: [&str; 16] = [
    "writes",
    "deletions",
    "reads",
    "refused",
    "absent",
    "collected",
    "sessions",
    "given_up",
    "inexact_sessions",
    "session_bytes",
    "document_bytes",
    "documents_moved",
    "items_touched",
    "refused_from_peers",
    "sent",
    "unchecked",
];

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
    receipts: Vec<PackedReceipt>,
    deleted: Vec<(DocumentLife, Stamp)>,
}

/// Measures and checks a system of replicas.
#[derive(Clone, Debug)]
pub struct ReplicaProbe {
    pending: OrderedMap<(NodeId, CommandId), Command>,
    /// The acknowledged writes, which are checked at the end.
    receipts: Vec<PackedReceipt>,
    packer: Packer,
    /// The documents that a client asked to delete. They may be missing at the end, unless they were written again.
    deleting: OrderedMap<(Name, DocumentId), Deleting>,
    /// The acknowledged deletions, by collection, its epoch, and document.
    deleted: OrderedMap<DocumentLife, Stamp>,
    /// For each collection, the number of deletions by content that have no answer. They may concern any document.
    deleting_matches: OrderedMap<Name, u32>,
    shown: Shown,
    /// The end of the warm-up.
    measured_from: Time,
    started: OrderedSet<NodeId>,
    /// The nodes whose disks a fault has replaced.
    replaced: OrderedSet<NodeId>,
    /// The lives that wrote to those disks. Their writes may exist only in the memory of another node.
    orphaned: OrderedSet<Writer>,
    doubts: Vec<Doubt>,
    /// The acknowledged writes that only replaced disks had.
    destroyed: Vec<PackedReceipt>,
    /// The node that has just started. It reads its disk before the next event.
    starting: Option<NodeId>,
    witnesses: Witnesses,
    /// Whether any write or deletion was acknowledged.
    has_written: bool,
    /// The checks that could not be judged, each with the reason.
    unjudged: OrderedMap<&'static str, &'static str>,
    /// The number of acknowledged puts and updates.
    acknowledged: u64,
    /// What could have kept replicas apart: documents that differ from the start, writes, and stops of nodes.
    divergences: u64,
    /// None if the probe sees no steps. The metrics that need them then have no value.
    spreading: Option<Spreading>,
    /// None like `spreading`.
    reads: Option<Reads>,
    agreement: Agreement,
    /// Set at the end of the run.
    warnings_of_overlay: Vec<&'static str>,
    has_too_many_writers: bool,
    /// None once a client has asked for a change. Then only the writes of clients are judged.
    preloaded: Option<Preloaded>,
}

impl Probe<Replica> for ReplicaProbe {
    const SEES_REQUESTS: bool = true;

    fn new(config: &Config, _: u32) -> Self {
        Self {
            pending: OrderedMap::new(),
            receipts: Vec::new(),
            packer: Packer::default(),
            deleting: OrderedMap::new(),
            deleted: OrderedMap::new(),
            deleting_matches: OrderedMap::new(),
            shown: Shown::default(),
            measured_from: Time::ZERO,
            started: OrderedSet::new(),
            replaced: OrderedSet::new(),
            orphaned: OrderedSet::new(),
            doubts: Vec::new(),
            destroyed: Vec::new(),
            starting: None,
            witnesses: Witnesses::default(),
            has_written: false,
            unjudged: OrderedMap::new(),
            acknowledged: 0,
            divergences: config.parameters.differ,
            spreading: None,
            reads: None,
            agreement: Agreement::default(),
            warnings_of_overlay: Vec::new(),
            has_too_many_writers: false,
            preloaded: Some(Preloaded::default()),
        }
    }

    fn observe(&mut self, what: Observation<'_, Replica>, view: WorldView<'_>, findings: &mut Findings) {
        if let Some(node) = self.starting.take() {
            self.settle_doubts(node, view);
        }
        if let Observation::Up { node, .. } = what {
            self.started.insert(node);
        }
        match what {
            Observation::Command { node, id, command } => self.asked(node, id, command, view),
            Observation::Reply { node, id, reply } => self.answered(node, id, reply, view, findings),
            Observation::Notice { notice, .. } => {
                noticed(notice, findings);
                // The probe does not know what the parameters of a class preload.
                self.divergences += u64::from(
                    !self.has_written && matches!(notice, Notice::Reconciled { documents: 1.., .. }),
                );
                // No event tells that a node has left while it was down.
                self.look_for_agreement(view, findings);
            }
            Observation::Healed => {
                self.agreement.on_healed(view.now());
                self.look_for_agreement(view, findings);
            }
            // Nodes that start for the first time have nothing to agree on.
            Observation::Up { node, life: Life(0) } if !self.has_written => {
                if let Some(preloaded) = &mut self.preloaded {
                    preloaded.on_first_start(node);
                }
            }
            Observation::Up { node, .. } => {
                if view.lost_data(node) {
                    self.forget_lost(node, view);
                }
                self.starting = Some(node);
                self.agreement.on_change(view.now());
            }
            Observation::Down { node } => {
                self.divergences += 1;
                self.doubt_orphans(node, view);
                if let Some(spreading) = &mut self.spreading {
                    spreading.on_down(node);
                }
                if let Some(reads) = &mut self.reads {
                    reads.on_down(node);
                }
                self.on_fault(view, findings);
            }
            Observation::Links => self.on_fault(view, findings),
            Observation::Sent { from, to, message } => {
                findings.add("sent", 1.0);
                self.agreement.on_sent(message);
                if let (Message::QuorumAnswer { changes, .. }, Some(reads)) = (message, &mut self.reads)
                    && view.state(to).is_some_and(|coordinator| coordinator.is_full)
                {
                    reads.on_answer_to_full_disk(to, changes);
                }
                self.witnesses.on_sent(from, to, view);
            }
            Observation::End => {
                self.warnings_of_overlay = overlay::warnings(view);
                self.finish(view, findings);
            }
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Replica>, view: WorldView<'_>, findings: &mut Findings) {
        match event {
            RunEvent::Stopping { node } => {
                view.state(node).into_iter().for_each(|replica| sessions::count_open(replica, findings));
            }
            RunEvent::Began { measured_from } => {
                self.measured_from = measured_from;
                self.spreading = Some(Spreading::new(view.nodes(), measured_from));
                self.reads = Some(Reads::new(view.nodes(), measured_from));
            }
            RunEvent::Stepped { node } => {
                if let Some(preloaded) = &mut self.preloaded {
                    preloaded.on_step(node, view);
                }
                if let (Some(spreading), Some(replica)) = (&mut self.spreading, view.state(node))
                    && spreading.on_step(node, replica, view, findings)
                {
                    if let Some(reads) = &mut self.reads {
                        reads.on_change(node, replica.store());
                    }
                    self.agreement.look(view, findings);
                }
            }
            RunEvent::RequestEnded { request, command, reply } => {
                if let (Some(reads), Some(spreading)) = (&mut self.reads, &self.spreading) {
                    reads.guarantees.on_request_ended(request, command, reply, spreading, view);
                }
            }
            RunEvent::Paused { .. } | RunEvent::Resumed { .. } => self.on_fault(view, findings),
            _ => {}
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        match check {
            NOTHING_LOST => Some(self.preloaded.as_ref().map_or(self.acknowledged, |it| it.judged)),
            NO_RESURRECTION => Some(self.deleted.len() as u64),
            WRITES_EXCEED_READS => Some(self.shown.compared_writes),
            MONOTONE_READS => Some(self.shown.compared_reads),
            CONVERGED => Some(self.divergences),
            _ => None,
        }
    }

    fn not_judged(&self, check: &str, _: WorldView<'_>) -> Option<String> {
        let reason = match check {
            _ if self.cases(check) != Some(0) => self.unjudged.get(check)?,
            NOTHING_LOST => "no write was acknowledged",
            NO_RESURRECTION if self.replaced.is_empty() => "no deletion was acknowledged",
            NO_RESURRECTION => "no deletion was acknowledged, or faults have destroyed all copies of each",
            WRITES_EXCEED_READS => "no replica wrote a document that it had shown before",
            MONOTONE_READS => "no client read a document that its replica had shown before",
            _ => "nothing was written, and the replicas were equal from the start",
        };
        Some(reason.into())
    }

    fn warnings(&self) -> Vec<String> {
        let of_overlay = self.warnings_of_overlay.iter().map(|warning| (*warning).to_owned());
        let of_size = self.has_too_many_writers.then(|| {
format!("more than {WRITERS_MAX} replicas have written to a collection, so its sessions are refused: send writes to fewer")
});
        self.reads
            .iter()
            .filter_map(|reads| reads.guarantees.warning())
            .chain(of_overlay)
            .chain(of_size)
            .chain(self.spreading.as_ref().and_then(Spreading::warning))
            .collect()
    }

    fn holds(&self, condition: &str, view: WorldView<'_>) -> bool {
        match condition {
            CONVERGED => is_converged(view),
            other => unknown_condition(other),
        }
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: WorldView<'_>,
    ) -> Option<bool> {
        (condition == CONVERGED).then(|| self.agreement.holds_again(stepped, view))
    }
}

impl ReplicaProbe {
    fn asked(&mut self, node: NodeId, id: CommandId, command: &Command, view: WorldView<'_>) {
        self.pending.insert((node, id), command.clone());
        if let Some(reads) = &mut self.reads {
            reads.on_command(node, id, command, view);
        }
        if command.has_copies()
            && let Command::GetDocument { collection, id: document } = command.without_copies()
        {
            self.shown.on_quorum_read(node, id, collection, *document);
        }
        let (asked, command) = (command, command.without_copies());
        if command.is_read() {
            return;
        }
        self.preloaded = None;
        self.divergences += 1;
        if let Some(unanswered) = self.unanswered_deletions(command) {
            *unanswered += 1;
        }
        if let Some(spreading) = &mut self.spreading {
            spreading.on_command(node, id, asked, view.now());
        }
    }

    fn answered(
        &mut self,
        node: NodeId,
        id: CommandId,
        reply: &Reply,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let Some(asked) = self.pending.remove(&(node, id)) else { return };
        let (command, reply) = (asked.without_copies(), reply.of_coordinator());
        match (command, reply) {
            (Command::GetDocument { collection, .. }, Reply::Document(found)) => {
                findings.add("reads", 1.0);
                let is_full = view.state(node).is_some_and(|replica| replica.is_full);
                self.shown.on_read((node, id), collection, (found, is_full), view.now(), findings);
            }
            (_, Reply::Documents { documents, .. } | Reply::Changes { documents, .. }) => {
                findings.add("reads", documents.len() as f64)
            }
            (_, Reply::Refused(Refusal::NoSuchDocument)) => findings.add("absent", 1.0),
            (_, Reply::Refused(_)) => findings.add("refused", 1.0),
            _ => {}
        }
        if command.is_read() {
            self.shown.on_read_ended(node, id);
            if let (Some(reads), Some(spreading)) = (&mut self.reads, &self.spreading) {
                reads.on_reply((node, id), reply, spreading, view, findings);
            }
            return;
        }
        self.divergences -= u64::from(matches!(reply, Reply::Refused(_)));
        // A deletion with too few copies stays, and its stamp remains unknown.
        if !matches!(reply, Reply::FewerCopies { .. })
            && let Some(unanswered) = self.unanswered_deletions(command)
        {
            *unanswered -= 1;
        }
        let stamp = match (command, reply) {
            (_, Reply::Written { stamp, .. })
            | (Command::DeleteDocument { .. }, Reply::Deleted { stamp, .. }) => *stamp,
            _ => Stamp::ZERO,
        };
        let steps = self.spreading.as_mut().map(|it| it.take_steps(node, id, stamp)).unwrap_or_default();
        for write in Acknowledged::all(command, reply) {
            self.has_written = true;
            let key = (write.id, write.collection.clone());
            let receipt_of = |step: &WriteStep| step.receipt(key.clone(), write.stamp.unwrap_or(step.last));
            let receipt = if let (Some(spreading), Some(step)) = (&mut self.spreading, steps.get(&key)) {
                let receipt = receipt_of(step);
                spreading.on_acknowledged(receipt.clone(), write.content, step, view, findings);
                let marks =
                    |replica| overruled::marks(&receipt, write.content, &step.state, &step.missed, replica);
                let overruled = view.state(node).map(marks).unwrap_or_default();
                if !overruled.is_empty() {
                    findings.add("overruled", 1.0);
                }
                if let Some(reads) = &mut self.reads {
                    reads.on_acknowledged(
                        (node, id),
                        (&receipt, write.content, overruled),
                        is_of_one_document(command, reply),
                        spreading,
                        view,
                    );
                }
                Some(receipt)
            } else {
                let step = view
                    .state(node)
                    .and_then(|replica| WriteStep::at_reply(replica.store(), &key, view.now()));
                step.as_ref().map(receipt_of)
            };
            let stamp = write.stamp.or(receipt.as_ref().map(|receipt| receipt.stamp));
            if matches!(write.content, Content::Deletion) {
                self.on_deleted(node, &Acknowledged { stamp, ..write }, view, findings);
                continue;
            }
            // A reply that waits for other replicas may leave after those to later commands.
            let is_in_order = !asked.has_copies();
            self.shown.on_written(node, &write, is_in_order, view.now(), findings);
            self.on_written(receipt, findings);
        }
        if let Some(spreading) = &mut self.spreading {
            steps.keys().for_each(|key| spreading.prune(key));
        }
    }

    fn unanswered_deletions(&mut self, command: &Command) -> Option<&mut u32> {
        match command {
            Command::DeleteDocument { collection, id, .. } => {
                Some(&mut self.deleting.entry((collection.clone(), *id)).or_default().unanswered)
            }
            Command::DeleteMatching { collection, .. } => {
                Some(self.deleting_matches.entry(collection.clone()).or_default())
            }
            _ => None,
        }
    }

    fn on_written(&mut self, receipt: Option<Receipt>, findings: &mut Findings) {
        findings.add("writes", 1.0);
        self.acknowledged += 1;
        let has_room = self.acknowledged <= RECEIPTS_MAX as u64;
        if !has_room {
            self.unjudged.insert(NOTHING_LOST, "there are too many writes to look for all of them");
        }
        match receipt {
            Some(receipt) if has_room => self.receipts.push(self.packer.pack(receipt)),
            _ => findings.add("unchecked", 1.0),
        }
    }

    fn on_deleted(
        &mut self,
        node: NodeId,
        deletion: &Acknowledged<'_>,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        findings.add("deletions", 1.0);
        let &Acknowledged { collection, id, stamp, .. } = deletion;
        let deleting = self.deleting.entry((collection.clone(), id)).or_default();
        let Some(stamp) = stamp else {
            deleting.unanswered += 1;
            return;
        };
        deleting.latest = deleting.latest.max(Some(stamp));
        if let Some(life) =
            view.state(node).and_then(|replica| life_without(replica.store(), collection, id, stamp))
        {
            let life = (collection.clone(), life, id);
            self.witnesses.on_deleted(node, &life, stamp, view);
            let latest = self.deleted.entry(life).or_default();
            *latest = stamp.max(*latest);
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
        let stamps = self.receipts.iter().map(PackedReceipt::stamp).chain(self.deleted.values().copied());
        self.orphaned.extend(stamps.map(|stamp| stamp.writer).filter(|writer| writer.node() == node));
        self.witnesses.on_disk_replaced(node);
        let (receipts, doubted_receipts) =
            std::mem::take(&mut self.receipts).into_iter().partition::<Vec<_>, _>(|receipt| {
                let receipt = &receipt.unpack();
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
        self.shown.forget(node);
        if let Some(spreading) = &mut self.spreading {
            spreading.on_disk_replaced(node);
        }
    }

    /// A node has stopped. If only its memory had a write from a replaced disk, it had promised nothing yet.
    fn doubt_orphans(&mut self, node: NodeId, view: WorldView<'_>) {
        if self.orphaned.is_empty() {
            return;
        }
        let is_running = |other: &NodeId| *other != node && view.is_up(*other);
        let running: Vec<NodeId> = nodes(view).filter(is_running).collect();
        let others: Vec<&Store> =
            running.iter().filter_map(|it| view.state(*it).map(Replica::store)).collect();
        let is_doubted = |receipt: &mut PackedReceipt| {
            self.orphaned.contains(&receipt.stamp().writer)
                && !others.iter().any(|store| store.holds(&receipt.unpack()) == Some(true))
        };
        let receipts = self.receipts.extract_if(.., is_doubted).collect();
        let mut deleted = Vec::new();
        self.deleted.retain(|life, stamp| {
            let is_doubted = self.orphaned.contains(&stamp.writer)
                && !others.iter().any(|it| has_deletion(it, life, *stamp));
            // A replica that has had the deletion, and lacks its tombstone, has removed it. So all had it on disk.
            let is_doubted = is_doubted && !running.iter().any(|other| self.witnesses.has(*stamp, *other));
            deleted.extend(is_doubted.then(|| (life.clone(), *stamp)));
            !is_doubted
        });
        let unseen = nodes(view).filter(|other| !is_running(other)).collect();
        // It may have lost a deletion that it was seen to have.
        deleted.iter().for_each(|(_, stamp)| self.witnesses.forget(*stamp));
        self.doubts.push(Doubt { unseen, receipts, deleted });
    }

    /// A node has read its disk. What it has there must survive, although another disk was replaced meanwhile.
    fn settle_doubts(&mut self, node: NodeId, view: WorldView<'_>) {
        let Some(store) = view.state(node).map(Replica::store) else { return };
        for doubt in &mut self.doubts {
            if !doubt.unseen.remove(&node) {
                continue;
            }
            self.receipts.extend(
                doubt.receipts.extract_if(.., |receipt| store.holds(&receipt.unpack()) == Some(true)),
            );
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

    /// A fault of links or nodes has begun or ended.
    fn on_fault(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        self.agreement.on_change(view.now());
        self.look_for_agreement(view, findings);
    }

    fn look_for_agreement(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        if self.spreading.is_some() {
            self.agreement.look(view, findings);
        }
    }

    /// Whether a client may have deleted a write. A deletion from before its epoch cannot remove it.
    fn may_be_deleted(&self, receipt: &Receipt) -> bool {
        let deleting = self.deleting.get(&(receipt.collection.clone(), receipt.id));
        deleting.is_some_and(|it| it.unanswered > 0 || it.latest >= Some(receipt.epoch))
            || self.deleting_matches.get(&receipt.collection).is_some_and(|unanswered| *unanswered > 0)
    }

    /// Whether a store has a write, or what has replaced it.
    fn is_held_by(&self, store: &Store, receipt: &Receipt) -> bool {
        // A replaced disk can bring back a document whose tombstone is gone. It then knows only the writes of that disk.
        let may_have_returned = || {
            let deleting = self.deleting.get(&(receipt.collection.clone(), receipt.id));
            !self.replaced.is_empty() && deleting.is_some_and(|it| it.latest > Some(receipt.stamp))
        };
        // A concurrent schema in which updates win has replaced that of the write. So a later life has no epoch that would show it.
        let may_be_later_life = || {
            let state = store.state(receipt.collection.as_str(), receipt.id);
            state.is_some_and(|state| state.epoch() == Stamp::ZERO && state.put_at() > receipt.stamp)
                && receipt.epoch != Stamp::ZERO
                && self.may_be_deleted(receipt)
        };
        store.holds(receipt).map_or_else(
            || self.may_be_deleted(receipt),
            |is_held| is_held || may_have_returned() || may_be_later_life(),
        )
    }

    /// Checks all acknowledged writes.
    fn finish(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        // Metrics of events that never happened are 0.
        COUNTS.iter().for_each(|count| findings.add(count, 0.0));
        let replicas: Vec<&Replica> = nodes(view).filter_map(|node| view.state(node)).collect();
        self.has_too_many_writers = replicas.iter().any(|replica| knows_too_many_writers(replica));
        // The runner also asks at the end of the warm-up. A session that is open then counts as a whole, once it has ended.
        if view.now() > self.measured_from {
            replicas.iter().for_each(|replica| sessions::count_open(replica, findings));
        }
        // A node that has left, or whose disk was erased, need not have started again.
        for node in nodes(view).filter(|node| is_erased(*node, view)) {
            self.forget_lost(node, view);
        }
        if let Some(preloaded) = &mut self.preloaded {
            preloaded.judge(view, findings);
        }
        let lost = self.look_for_losses(&replicas, view, findings);
        if let Some(spreading) = &self.spreading {
            self.agreement.censor(view.now(), findings);
            spreading.censor(view.now(), findings);
            spreading.count_replaced(|store, receipt| self.is_held_by(store, receipt), view, findings);
            spreading.count_destroyed(&lost, self.has_unseen_disk(view), view, findings);
        }
        if let Some(reads) = &self.reads {
            reads.report(findings);
        }
        let converged = is_converged(view);
        findings.number("converged", f64::from(u8::from(converged)));
        self.look_for_resurrections(&replicas, converged, view, findings);
        if let Some(replica) = replicas.first() {
            let counts = replica.store().collections().map(|(name, _)| replica.store().count(name.as_str()));
            let (entries, tombstones) = counts.fold((0, 0), |sum, count| (sum.0 + count.0, sum.1 + count.1));
            findings.number("documents", (entries - tombstones) as f64);
            findings.number("tombstones", tombstones as f64);
            let states =
                replica.store().collections().flat_map(|(name, _)| replica.store().entries(name.as_str()));
            findings
                .number("state_bytes", states.map(|(_, state)| state.as_bytes().len()).sum::<usize>() as f64);
        }
    }

    /// Whether a node that is down may have something on its disk.
    fn has_unseen_disk(&self, view: WorldView<'_>) -> bool {
        self.started.iter().any(|node| !view.is_up(*node) && !is_erased(*node, view))
    }

    /// Counts and returns the writes that are gone through the fault of the replicas.
    fn look_for_losses(
        &mut self,
        replicas: &[&Replica],
        view: WorldView<'_>,
        findings: &mut Findings,
    ) -> OrderedSet<Stamp> {
        let is_missing =
            |receipt: &Receipt| !replicas.iter().any(|replica| self.is_held_by(replica.store(), receipt));
        let doubted = self.destroyed.iter().chain(self.doubts.iter().flat_map(|doubt| &doubt.receipts));
        // The loss of another disk does not excuse a writer that has kept its own.
        let (excused, mut missing): (Vec<Receipt>, Vec<Receipt>) =
            doubted.map(PackedReceipt::unpack).filter(is_missing).partition(|receipt| {
                self.replaced.contains(&receipt.stamp.writer.node()) || self.may_be_deleted(receipt)
            });
        missing.extend(self.receipts.iter().map(PackedReceipt::unpack).filter(is_missing));
        if self.has_unseen_disk(view) && !missing.is_empty() {
            self.unjudged.insert(NOTHING_LOST, "only replicas that are down at the end may hold some writes");
            missing.clear();
        }
        for receipt in &missing {
            findings.violation(NOTHING_LOST, view.now(), || {
                format!("no replica holds the write {} of {}", receipt.stamp, receipt.id)
            });
        }
        if !self.unjudged.contains_key(NOTHING_LOST) {
            findings.number("lost", missing.len() as f64);
        } else if !missing.is_empty() {
            findings.unfinished("lost", missing.len() as f64);
        }
        if !excused.is_empty() {
            self.unjudged.insert(
                NOTHING_LOST,
                "faults have destroyed all copies of some writes, which count as `destroyed`, not as `lost`",
            );
        }
        missing.iter().map(|receipt| receipt.stamp).collect()
    }

    /// Counts the documents that exist although they were deleted, and not written again since.
    fn look_for_resurrections(
        &mut self,
        replicas: &[&Replica],
        converged: bool,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        if self.has_unseen_disk(view) && !self.deleted.is_empty() {
            self.unjudged
                .insert(NO_RESURRECTION, "a replica that is down at the end may have a deleted document");
            return;
        }
        let mut count = 0.0;
        for ((collection, life, id), stamp) in &self.deleted {
            let seen = self
                .spreading
                .as_ref()
                .and_then(|spreading| spreading.seen_by_deletion(&(*id, collection.clone()), *stamp));
            let has_document = |store: &Store| {
                let schema = store
                    .collections()
                    .find(|(name, _)| *name == collection)
                    .map(|(_, schema)| schema.deletes());
                let is_same = life_without(store, collection, *id, Stamp::ZERO) == Some(*life);
                // If updates win, a write that the deletion had not seen rightly keeps the document.
                let state = store.state(collection.as_str(), *id);
                let has_seen_all = seen.zip(state).is_some_and(|(seen, state)| seen.includes(&state.seen()));
                (schema == Some(Deletes::Win) || has_seen_all)
                    && is_same
                    && is_from_before(store, collection, *id, *stamp)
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
    let life = collection_epoch(store, name)?;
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

fn knows_too_many_writers(replica: &Replica) -> bool {
    let mut sets = replica.store().collections().filter_map(|(name, _)| replica.entries(name));
    sets.any(|set| set.versions().replicas() > WRITERS_MAX)
}

fn noticed(notice: &Notice, findings: &mut Findings) {
    match notice {
        Notice::Reconciled { outcome, cost, documents, bytes, .. } => {
            sessions::count_ended(*outcome, *cost, *documents, *bytes, findings);
        }
        Notice::Collected { tombstones } => findings.add("collected", *tombstones as f64),
        Notice::Refused { .. } => findings.add("refused_from_peers", 1.0),
        Notice::Clock { .. } => {}
    }
}

/// Whether a node is down, and has an empty disk or none.
fn is_erased(node: NodeId, view: WorldView<'_>) -> bool {
    !view.is_up(node) && view.is_disk_erased(node)
}

fn nodes(view: WorldView<'_>) -> impl Iterator<Item = NodeId> {
    (0..view.nodes()).map(NodeId)
}
