//! Stale reads: those that lack a write which was acknowledged before they began.

use std::collections::BTreeSet;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Findings, Time};
use smallvec::SmallVec;

use super::reading::{Lane, Mark, Reading};
use super::{DocumentLife, RECEIPTS_MAX};
use crate::Pointer;

/// A lane with fewer acknowledgements is not worth a look at all replicas.
const PRUNED_FROM: usize = 8;

/// Measures how many reads are stale, and by how much.
#[derive(Clone, Debug, Default)]
pub(super) struct Staleness {
    documents: OrderedMap<DocumentLife, Vec<Log>>,
    /// The number of acknowledgements so far.
    acknowledged: usize,
    reads: u64,
    stale: u64,
    /// The stale reads that return an older value.
    older: u64,
    /// The distinct paths of writes, which most of them share.
    shapes: BTreeSet<Arc<[Pointer]>>,
}

/// The acknowledged writes of one lane. Their stamps ascend, and so do the times of their acknowledgements.
#[derive(Clone, Debug)]
struct Log {
    lane: Lane,
    entries: SmallVec<Acknowledgement, 1>,
    /// Whether entries before the first one are forgotten.
    is_pruned: bool,
}

#[derive(Clone, Debug)]
struct Acknowledgement {
    /// The time in the stamp of the write.
    time: u64,
    at: Time,
    paths: Arc<[Pointer]>,
}

impl Staleness {
    /// Returns whether it is time to [`prune`](Self::prune) the document. The first writes all stay, because only they give the
    /// exact age of a read from a disk that has lost them.
    pub(super) fn on_acknowledged(
        &mut self,
        life: &DocumentLife,
        marks: &[Mark],
        paths: &[Pointer],
        now: Time,
    ) -> bool {
        self.acknowledged += 1;
        let paths = self.shapes.get(paths).cloned().unwrap_or_else(|| paths.into());
        self.shapes.insert(Arc::clone(&paths));
        let logs = self.documents.entry(life.clone()).or_default();
        let mut is_long = false;
        for Mark { lane, time } in marks {
            let entry = Acknowledgement { time: *time, at: now, paths: Arc::clone(&paths) };
            let Some(log) = logs.iter_mut().find(|log| log.lane == *lane) else {
                logs.reserve_exact(1);
                logs.push(Log { lane: lane.clone(), entries: [entry].into(), is_pruned: false });
                continue;
            };
            // The reply to a later write may have overtaken this one. A read that lacks this write lacks that one, too.
            if log.entries.last().is_none_or(|last| last.time < entry.time) {
                log.entries.push(entry);
                is_long |= log.entries.len() >= PRUNED_FROM && log.entries.len().is_power_of_two();
            }
        }
        is_long && self.acknowledged > RECEIPTS_MAX
    }

    /// Forgets the writes that all these possible answers have, except for the last of each lane.
    pub(super) fn prune(&mut self, life: &DocumentLife, answers: &[Reading<'_>]) {
        for log in self.documents.get_mut(life).into_iter().flatten() {
            let in_all = answers.iter().map(|answer| log.count_in(answer)).min().unwrap_or(0);
            if in_all > 1 {
                log.entries.drain(..in_all - 1);
                log.entries.shrink_to_fit();
                log.is_pruned = true;
            }
        }
    }

    pub(super) fn on_read(
        &mut self,
        life: &DocumentLife,
        began: Time,
        answer: &Reading<'_>,
        findings: &mut Findings,
    ) {
        self.reads += 1;
        let mut oldest = began;
        let mut may_be_older = false;
        let mut has_older_value = false;
        for log in self.documents.get(life).into_iter().flatten() {
            let present = log.count_in(answer);
            if let Some(missing) = log.entries.get(present).filter(|missing| missing.at < began) {
                oldest = oldest.min(missing.at);
                may_be_older |= present == 0 && log.is_pruned;
                has_older_value = has_older_value || log.has_later_value(present, began, answer);
            }
        }
        if oldest == began {
            return;
        }
        self.stale += 1;
        self.older += u64::from(has_older_value);
        let age = began.since(oldest).as_millis_f64();
        if may_be_older {
            findings.unfinished("stale_age_ms", age);
        } else {
            findings.sample("stale_age_ms", age);
        }
    }

    pub(super) fn report(&self, findings: &mut Findings) {
        findings.ratio("stale_reads", self.stale as f64, self.reads as f64);
        findings.ratio("older_reads", self.older as f64, self.reads as f64);
    }
}

impl Log {
    /// Whether an entry from `first_missing` on has written a later value than the answer shows, and before the read began.
    fn has_later_value(&self, first_missing: usize, began: Time, answer: &Reading<'_>) -> bool {
        let mut seen: SmallVec<&Arc<[Pointer]>, 8> = SmallVec::new();
        // Of the writes of the same paths, the latest decides.
        self.entries[first_missing..].iter().rev().filter(|entry| entry.at < began).any(|entry| {
            let is_new = !seen.iter().any(|paths| Arc::ptr_eq(paths, &entry.paths));
            seen.extend(is_new.then_some(&entry.paths));
            is_new && answer.is_older_than(&self.lane, entry.time, &entry.paths)
        })
    }

    /// The number of entries that an answer has. They are the first ones.
    fn count_in(&self, answer: &Reading<'_>) -> usize {
        self.entries.partition_point(|entry| answer.has(&self.lane, entry.time))
    }
}
