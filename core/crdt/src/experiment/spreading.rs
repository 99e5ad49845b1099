//! Follows each update to all other replicas, by the definitions of `documents`.
//!
//! The time of an update is that of its step. It has arrived when a replica first merges it. Only acknowledged updates count.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Findings, NodeId, Time};
use seedbed_core_documents::{LEFT_FROM_WARM_UP, RESIDUE, SPREAD, VISIBILITY};

use crate::messages::{Object, UpdateId};

#[derive(Clone, Default)]
pub(super) struct Spreading {
    /// The updates that some replica lacks, or whose replies have not left.
    updates: OrderedMap<UpdateId, Update>,
    pub(super) measured_from: Time,
    /// The replicas that should get an update, summed over the updates after the warm-up.
    copies: usize,
}

#[derive(Clone)]
struct Update {
    at: Time,
    last_arrival: Time,
    progress: Progress,
}

#[derive(Clone)]
enum Progress {
    Unacknowledged { arrivals: OrderedMap<NodeId, Time> },
    Acknowledged { lacking: OrderedSet<NodeId>, is_measured: bool },
}

impl Spreading {
    pub(super) fn on_update(&mut self, id: UpdateId, now: Time) {
        self.updates.insert(
            id,
            Update {
                at: now,
                last_arrival: now,
                progress: Progress::Unacknowledged { arrivals: OrderedMap::new() },
            },
        );
    }

    pub(super) fn on_acknowledged(
        &mut self,
        id: UpdateId,
        others: OrderedSet<NodeId>,
        is_own_copy: bool,
        now: Time,
        findings: &mut Findings,
    ) {
        let Some(update) = self.updates.get_mut(&id) else { return };
        let (is_alone, is_measured) = (others.is_empty() && is_own_copy, now >= self.measured_from);
        self.copies += if is_measured { others.len() + usize::from(is_own_copy) } else { 0 };
        if let Progress::Unacknowledged { arrivals } =
            std::mem::replace(&mut update.progress, Progress::Acknowledged { lacking: others, is_measured })
        {
            arrivals.into_iter().for_each(|(node, at)| self.arrive(id, node, at, findings));
        }
        if is_alone {
            self.complete(id, findings);
        }
    }

    pub(super) fn on_merge(
        &mut self,
        node: NodeId,
        before: &Object,
        after: &Object,
        now: Time,
        findings: &mut Findings,
    ) {
        for (&writer, &count) in
            after.seen.0.iter().filter(|(writer, count)| **count > before.seen.of(**writer))
        {
            let id = |number| UpdateId { key: after.key, writer, number };
            let arrived: Vec<UpdateId> =
                self.updates.range(id(before.seen.of(writer) + 1)..=id(count)).map(|(id, _)| *id).collect();
            arrived.into_iter().for_each(|id| self.arrive(id, node, now, findings));
        }
    }

    pub(super) fn arrive(&mut self, id: UpdateId, node: NodeId, at: Time, findings: &mut Findings) {
        let Some(update) = self.updates.get_mut(&id) else { return };
        match &mut update.progress {
            Progress::Unacknowledged { arrivals } => _ = arrivals.entry(node).or_insert(at),
            Progress::Acknowledged { lacking, .. } => {
                // After a crash, a replica may get an update for the second time.
                if lacking.remove(&node) {
                    findings.sample(VISIBILITY.name, at.since(update.at).as_millis_f64());
                    update.last_arrival = update.last_arrival.max(at);
                }
                if lacking.is_empty() {
                    self.complete(id, findings);
                }
            }
        }
    }

    /// A node has counted as a holder while it was down, or has given keys up. It need not get the updates of those that it lacks.
    pub(super) fn excuse(
        &mut self,
        node: NodeId,
        mut holds: impl FnMut(u64) -> bool,
        findings: &mut Findings,
    ) {
        let mut completed = Vec::new();
        for (id, update) in self.updates.iter_mut() {
            if let Progress::Acknowledged { lacking, is_measured } = &mut update.progress
                && lacking.contains(&node)
                && !holds(id.key)
            {
                lacking.remove(&node);
                self.copies -= usize::from(*is_measured);
                completed.extend(lacking.is_empty().then_some(*id));
            }
        }
        completed.into_iter().for_each(|id| self.complete(id, findings));
    }

    fn complete(&mut self, id: UpdateId, findings: &mut Findings) {
        if let Some(update) = self.updates.remove(&id) {
            findings.sample(SPREAD.name, update.last_arrival.since(update.at).as_millis_f64());
        }
    }

    pub(super) fn warning(&self) -> Option<String> {
        let is_left =
            |update: &Update| matches!(update.progress, Progress::Acknowledged { is_measured: false, .. });
        self.updates.values().any(is_left).then(|| LEFT_FROM_WARM_UP.into())
    }

    /// Censors the updates that some replica still lacks.
    pub(super) fn finish(&self, end: Time, findings: &mut Findings) {
        if self.warning().is_some() {
            [VISIBILITY, SPREAD].into_iter().for_each(|metric| findings.withhold(metric.name));
        }
        let mut missing = 0;
        for update in self.updates.values() {
            if let Progress::Acknowledged { lacking, is_measured } = &update.progress {
                missing += if *is_measured { lacking.len() } else { 0 };
                let waited = end.since(update.at).as_millis_f64();
                (0..lacking.len()).for_each(|_| findings.unfinished(VISIBILITY.name, waited));
                findings.unfinished(SPREAD.name, waited);
            }
        }
        if self.copies > 0 {
            findings.number(RESIDUE.name, missing as f64 / self.copies as f64);
        }
    }
}
