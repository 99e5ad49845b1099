//! A node registers with the catalogue and reports its chunks, one request at a time. It deletes the spare ones.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{BlobId, Time};
use serde::Serialize;

use crate::node::Waiter;
use crate::{Answer, CHUNK, Cx, Entry, FileError, Files, Flaw, Notice, Reply, Report, StorageNode};

/// The chunks in one report.
const REPORTED_MAX: usize = 256;
/// A receipt is valid for at least this many timeouts.
const RECEIPT_TIMEOUTS: u64 = 2;
/// The node reports the size of its disk when it has changed by 1/N.
const DISK_PARTS: u64 = 32;

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Reporting {
    /// The identity of the catalogue to which the chunks belong, and whether the log has another one.
    pub(crate) catalogue: Option<u64>,
    pub(crate) is_foreign: bool,
    pub(crate) incarnation: Option<u64>,
    /// The chunks about which the catalogue may be wrong.
    pub(crate) pending: OrderedSet<BlobId>,
    /// Those that it may list although they are gone. They go first.
    pub(crate) lost: OrderedSet<BlobId>,
    /// Spare chunks whose receipts are still valid, by the time of their next report.
    deferred: OrderedSet<Deferred>,
    /// Whether a comparison with the catalogue has ended in this incarnation.
    pub(crate) is_compared: bool,
    is_waiting: bool,
    pub(crate) sent: Option<Report>,
    number: u64,
    /// The next fence is at least this. It is zero unless a chunk was found damaged, so digests leave it out.
    #[serde(skip)]
    least_fence: Time,
    /// It only keeps the node from deleting, and only after the log has lost entries. So digests leave it out.
    #[serde(skip)]
    witness: Witness,
}

/// A chunk that the node reports again later. The earliest comes first in this order.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
struct Deferred {
    until: Time,
    id: BlobId,
}

/// What this life of the node knows the catalogue to have. If the catalogue lacks it later, old copies have replaced the
/// disks of its voters. Such a catalogue takes the chunks of the files that it has forgotten for orphans.
#[derive(Clone, Copy, Debug, Default)]
struct Witness {
    /// An entry that was committed before the node's open request began.
    committed: u64,
    /// The node's latest registration or report that the catalogue has answered.
    answered: Option<Answered>,
    is_catalogue_behind: bool,
}

#[derive(Clone, Copy, Debug)]
struct Answered {
    index: u64,
    incarnation: u64,
    /// The number of the report; 0 for the registration.
    report: u64,
}

impl Witness {
    /// A request always becomes a later entry than all that were committed before it began.
    fn note(&mut self, answered: Answered) {
        self.is_catalogue_behind |= answered.index <= self.committed;
        self.committed = self.committed.max(answered.index);
        self.answered = Some(answered);
    }
}

impl Reporting {
    /// Lets the next report void all receipts up to this time. Gateways get new ones for the chunks that are still here.
    pub(crate) fn void_receipts(&mut self, until: Time) {
        self.least_fence = self.least_fence.max(until);
    }

    /// Whether the catalogue has lost entries that this node knows of. The node then deletes no spare chunks.
    pub(crate) const fn is_catalogue_behind(&self) -> bool {
        self.witness.is_catalogue_behind
    }

    /// Compares the node's own memory with what a leader knows of it at an entry of the log.
    pub(crate) fn compare_with(&mut self, index: u64, known: Option<&StorageNode>) {
        if let Some(answered) = self.witness.answered.filter(|answered| answered.index <= index) {
            let latest = known.map(|known| (known.incarnation, known.report));
            self.witness.is_catalogue_behind |= latest < Some((answered.incarnation, answered.report));
        }
    }
}

impl Files {
    pub(crate) fn report_loss(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        self.reporting.lost.insert(id);
        self.report(cx);
    }

    /// Registers or reports, if there is a reason.
    pub(crate) fn report(&mut self, cx: &mut Cx<'_>) {
        let reporting = &mut self.reporting;
        let is_excluded = reporting.is_foreign || self.log.halted().is_some();
        if reporting.is_waiting || is_excluded || !self.inventory.is_complete {
            return;
        }
        // A registration that had no answer may have arrived after a later one.
        let latest = self.layout.nodes.get(&cx.me).map_or(0, |known| known.incarnation);
        reporting.incarnation.take_if(|own| *own < latest);
        let entry = match reporting.incarnation {
            Some(incarnation) => {
                let Some(report) = self.next_report(incarnation, cx) else { return };
                self.reporting.sent = Some(report.clone());
                Entry::Report(report)
            }
            None => Entry::Register {
                node: cx.me,
                catalogue: reporting.catalogue.filter(|_| !self.inventory.chunks.is_empty()),
                assignment: self.config.parameters.assignment(cx.me),
                holdings: self.inventory.holdings,
            },
        };
        self.reporting.is_waiting = true;
        self.reporting.witness.committed = self.reporting.witness.committed.max(self.log.committed());
        self.run(Waiter::Reporting, entry.into(), cx);
    }

    fn next_report(&mut self, incarnation: u64, cx: &Cx<'_>) -> Option<Report> {
        let Self { reporting, inventory, .. } = self;
        while reporting.deferred.first().is_some_and(|deferred| deferred.until <= cx.now) {
            reporting.pending.extend(reporting.deferred.pop_first().map(|deferred| deferred.id));
        }
        let ids = reporting.lost.iter().copied().chain(std::iter::from_fn(|| reporting.pending.pop_first()));
        let ids: OrderedSet<BlobId> = ids.take(REPORTED_MAX).collect();
        let is_verified = reporting.is_compared && reporting.lost.len() <= REPORTED_MAX;
        let is_news = self.layout.nodes.get(&cx.me).is_some_and(|known| {
            let (old, new) = (known.disk.unwrap_or(u64::MAX), inventory.disk.unwrap_or(u64::MAX));
            // On a large disk, the last free bytes are too small a share to count as a change of its size.
            let is_full = |disk: u64| disk.saturating_sub(known.holdings.bytes) < CHUNK as u64;
            is_verified && !known.is_verified
                || is_full(old) != is_full(new)
                || old.abs_diff(new) > old.min(new) / DISK_PARTS
        });
        if ids.is_empty() && !is_news {
            return None;
        }
        reporting.number += 1;
        let valid = self.config.parameters.timeout * RECEIPT_TIMEOUTS;
        Some(Report {
            node: cx.me,
            incarnation,
            number: reporting.number,
            fence: Time(cx.now.0.saturating_sub(valid.as_nanos())).max(reporting.least_fence),
            chunks: ids.into_iter().map(|id| (id, inventory.has(id))).collect(),
            disk: inventory.disk,
            is_verified,
        })
    }

    pub(crate) fn on_reported(&mut self, reply: Reply, cx: &mut Cx<'_>) {
        let reporting = &mut self.reporting;
        reporting.is_waiting = false;
        match (reply, reporting.sent.take()) {
            (Reply::Answer(Answer::Registered(catalogue, incarnation)), _) => {
                if reporting.catalogue.is_some_and(|earlier| earlier != catalogue) {
                    // Only a node without chunks can register with another catalogue.
                    reporting.witness = Witness::default();
                }
                reporting.witness.note(Answered { index: incarnation, incarnation, report: 0 });
                (reporting.catalogue, reporting.incarnation, reporting.is_compared) =
                    (Some(catalogue), Some(incarnation), false);
                self.comparisons.restart();
                self.beat(cx);
            }
            (Reply::Answer(Answer::Spare(index, places)), Some(report)) => {
                reporting.witness.note(Answered {
                    index,
                    incarnation: report.incarnation,
                    report: report.number,
                });
                // A catalogue of another history takes this node's chunks for orphans. The next comparison finds true orphans
                // again. A node with a full disk cannot confirm a leader before it has made room.
                let may_halt = self.log.is_leader_unconfirmed() && !self.log.is_full();
                let may_delete = !reporting.is_catalogue_behind() && self.log.halted().is_none() && !may_halt;
                self.delete_spare(&report, index, if may_delete { &places } else { &[] }, cx);
            }
            (Reply::Refused(FileError::Foreign), _) => reporting.is_foreign = true,
            (reply, report) => {
                if reply == Reply::Refused(FileError::Stale) {
                    reporting.incarnation = None;
                }
                reporting.pending.extend(report.iter().flat_map(|report| &report.chunks).map(|(id, _)| *id));
            }
        }
    }

    fn delete_spare(&mut self, report: &Report, index: u64, places: &[u16], cx: &mut Cx<'_>) {
        let Self { reporting, inventory, config, .. } = self;
        for (id, _) in report.chunks.iter().filter(|(id, was_held)| !was_held || inventory.has(*id)) {
            reporting.lost.remove(id);
        }
        for &(id, _) in places.iter().filter_map(|place| report.chunks.get(usize::from(*place))) {
            let Some(held) = inventory.chunks.get(&id) else { continue };
            if held.promised <= report.fence || config.parameters.flaw == Flaw::NoFence {
                inventory.delete(id, cx);
                cx.notify(Notice::Deleted(id, index));
            } else {
                // Its upload may commit at any moment, perhaps without this node's receipt. The pauses double.
                let pause = cx.now.since(held.promised).max(config.parameters.heartbeat);
                reporting.deferred.insert(Deferred { until: cx.now + pause, id });
            }
        }
        if !reporting.lost.is_empty() || reporting.pending.len() >= REPORTED_MAX {
            self.report(cx);
        }
    }
}
