//! Measures for how long chunks cannot be read, because too few of their holders are up.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{BlobId, BlobState, Findings, Metric, NodeId, Time};

use super::{Catalogue, World};

pub(super) const METRIC: Metric = Metric::number(
    "chunk_unavailability",
    "ratio",
    "share of chunks, over time, with no copy or too few shards on nodes that are up; a lost chunk counts until the end",
);

/// Adds up the time of all listed chunks, and of those that are unavailable.
#[derive(Clone, Debug, Default)]
pub(super) struct Availability {
    /// The time up to which the sums count. It begins at the end of the warm-up.
    since: Time,
    listed: usize,
    unavailable: OrderedSet<BlobId>,
    /// Chunks that are on a disk, and not listed yet. They save a look at all chunks after each entry.
    expected: OrderedSet<BlobId>,
    /// In chunks times nanoseconds.
    listed_time: u128,
    unavailable_time: u128,
}

impl Availability {
    pub(super) const fn begin(&mut self, measured_from: Time) {
        self.since = measured_from;
    }

    /// A node has stopped or started.
    pub(super) fn survey(&mut self, catalogue: Option<&Catalogue>, view: World<'_>) {
        self.advance(view.now());
        let Some(catalogue) = catalogue else { return };
        let listed = catalogue.chunks.all.iter().map(|(id, _)| *id);
        self.unavailable = listed.filter(|id| is_unavailable(*id, catalogue, view)).collect();
        self.listed = catalogue.chunks.all.len();
    }

    /// A disk has gained or lost a chunk.
    pub(super) fn on_copy(&mut self, id: BlobId, catalogue: Option<&Catalogue>, view: World<'_>) {
        self.advance(view.now());
        match catalogue.filter(|catalogue| catalogue.chunks.all.get(&id).is_some()) {
            Some(catalogue) if is_unavailable(id, catalogue, view) => _ = self.unavailable.insert(id),
            Some(_) => _ = self.unavailable.remove(&id),
            None if (0..view.nodes()).any(|node| has(view, NodeId(node), id)) => _ = self.expected.insert(id),
            None => _ = self.expected.remove(&id),
        }
    }

    /// The catalogue has applied further entries.
    pub(super) fn follow(&mut self, catalogue: &Catalogue, view: World<'_>) {
        let all = &catalogue.chunks.all;
        let admitted: Vec<BlobId> =
            self.expected.iter().copied().filter(|id| all.get(id).is_some()).collect();
        if admitted.is_empty() && all.len() == self.listed {
            return;
        }
        self.advance(view.now());
        if self.listed + admitted.len() != all.len() {
            self.unavailable.retain(|id| all.get(id).is_some());
        }
        self.listed = all.len();
        for id in admitted {
            self.expected.remove(&id);
            self.on_copy(id, Some(catalogue), view);
        }
    }

    /// Chunks that were lost with their catalogue have not counted since, so the share is then a lower bound.
    pub(super) fn finish(&mut self, now: Time, has_forgotten: bool, findings: &mut Findings) {
        self.advance(now);
        if self.listed_time > 0 {
            let share = self.unavailable_time as f64 / self.listed_time as f64;
            if has_forgotten {
                findings.unfinished(METRIC.name, share)
            } else {
                findings.number(METRIC.name, share)
            }
        }
    }

    fn advance(&mut self, now: Time) {
        if now > self.since {
            let nanos = u128::from(now.since(self.since).as_nanos());
            self.listed_time += nanos * self.listed as u128;
            self.unavailable_time += nanos * self.unavailable.len() as u128;
            self.since = now;
        }
    }
}

/// No event tells of bit rot, so a rotten copy counts until its node finds it.
fn has(view: World<'_>, node: NodeId, id: BlobId) -> bool {
    view.blob(node, id).is_some_and(|state| state != BlobState::Absent)
}

fn is_unavailable(id: BlobId, catalogue: &Catalogue, view: World<'_>) -> bool {
    let needed = catalogue.chunks.needed();
    let serving =
        super::holders_first(id, catalogue, view).filter(|node| view.is_up(*node) && has(view, *node, id));
    serving.take(needed).count() < needed
}
