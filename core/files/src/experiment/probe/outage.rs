//! Measures the time from a crash until its chunks have enough copies again.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{BlobId, Findings, Stopwatch, Time};

use super::{Catalogue, World, holders_first, is_intact, live};

/// The repair after the first crash since all was well. A crash that needs no repair gives no value.
#[derive(Clone, Debug)]
pub(super) struct Outage {
    first_copy: Stopwatch<()>,
    repair: Stopwatch<()>,
    /// The identity of the catalogue at the crash. A new catalogue lists none of its chunks, which repairs nothing.
    catalogue: Option<u64>,
    /// The chunks that were due for repair at the latest crash or restart, and have not had all copies since.
    degraded: OrderedSet<BlobId>,
    /// While fewer nodes are up than a chunk needs, new chunks lack copies, too.
    has_too_few_nodes: bool,
}

impl Default for Outage {
    fn default() -> Self {
        Self {
            first_copy: Stopwatch::new("first_copy_ms"),
            repair: Stopwatch::new("repair_ms"),
            catalogue: None,
            degraded: OrderedSet::new(),
            has_too_few_nodes: false,
        }
    }
}

impl Outage {
    /// A node has stopped. [`survey`](Self::survey) must follow.
    pub(super) fn on_down(&mut self, now: Time, findings: &mut Findings) {
        if !self.is_open() {
            self.repair.begin((), now, findings);
            self.first_copy.begin((), now, findings);
            self.catalogue = None;
        }
    }

    /// A node has stopped or started: begins to wait for all chunks that reach the threshold of repair now.
    pub(super) fn survey(
        &mut self,
        catalogue: Option<&Catalogue>,
        copies: u8,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        if !self.is_open() {
            return;
        }
        self.has_too_few_nodes = live(view).take(copies.into()).count() < copies.into();
        self.catalogue = self.catalogue.or(catalogue.map(|it| it.identity).filter(|identity| *identity != 0));
        if let Some(catalogue) = self.own(catalogue) {
            let listed = catalogue.chunks.all.iter().map(|(id, _)| *id);
            self.degraded = listed
                .filter(|id| missing_copies(*id, catalogue, view) > catalogue.chunks.tolerated.into())
                .collect();
        }
        self.look(catalogue, view.now(), findings);
    }

    /// Repair or migration has fetched a chunk.
    pub(super) fn on_copied(&mut self, now: Time, findings: &mut Findings) {
        self.first_copy.end(&(), now, findings);
    }

    /// A disk has synced a chunk.
    pub(super) fn on_stored(
        &mut self,
        id: BlobId,
        catalogue: Option<&Catalogue>,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        if self.degraded.contains(&id)
            && self.own(catalogue).is_some_and(|it| missing_copies(id, it, view) == 0)
        {
            self.degraded.remove(&id);
            self.look(catalogue, view.now(), findings);
        }
    }

    /// Strikes off the chunks that have enough copies, although no notice has said so.
    pub(super) fn recount(
        &mut self,
        catalogue: Option<&Catalogue>,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        if let Some(catalogue) = self.own(catalogue) {
            self.degraded.retain(|id| missing_copies(*id, catalogue, view) > 0);
        }
        self.look(catalogue, view.now(), findings);
    }

    /// Ends the outage unless a degraded chunk is still listed.
    pub(super) fn look(&mut self, catalogue: Option<&Catalogue>, now: Time, findings: &mut Findings) {
        if let Some(catalogue) = self.own(catalogue) {
            while self.degraded.last().is_some_and(|id| catalogue.chunks.all.get(id).is_none()) {
                self.degraded.pop_last();
            }
        }
        if !self.degraded.is_empty() || self.has_too_few_nodes {
            return;
        }
        if self.first_copy.began(&()).is_some() {
            self.first_copy.cancel(&(), findings);
            self.repair.cancel(&(), findings);
        } else {
            self.repair.end(&(), now, findings);
        }
    }

    /// The run is over.
    pub(super) fn finish(
        &mut self,
        catalogue: Option<&Catalogue>,
        copies: u8,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        if self.has_too_few_nodes {
            self.survey(catalogue, copies, view, findings);
            self.has_too_few_nodes = false;
        }
        self.recount(catalogue, view, findings);
        self.first_copy.give_up_all(view.now(), findings);
        self.repair.give_up_all(view.now(), findings);
    }

    fn is_open(&self) -> bool {
        self.repair.began(&()).is_some()
    }

    fn own<'a>(&self, catalogue: Option<&'a Catalogue>) -> Option<&'a Catalogue> {
        catalogue.filter(|it| Some(it.identity) == self.catalogue)
    }
}

fn missing_copies(id: BlobId, catalogue: &Catalogue, view: World<'_>) -> usize {
    if catalogue.chunks.all.get(&id).is_none() {
        return 0;
    }
    let good =
        holders_first(id, catalogue, view).filter(|node| view.is_up(*node) && is_intact(view, *node, id));
    let wanted = usize::from(catalogue.chunks.layout.copies);
    wanted - good.take(wanted).count()
}
