//! Measures the time from a crash until its chunks have enough copies again.

use seedbed_contract::{BlobId, Findings, Stopwatch, Time};

use super::{Catalogue, World, intact};

/// The repair after the first crash since all was well. A crash that needs no repair gives no value.
#[derive(Clone, Debug)]
pub(super) struct Outage {
    first_copy: Stopwatch<()>,
    repair: Stopwatch<()>,
    /// The chunks that may still lack copies.
    degraded: Vec<BlobId>,
    /// Since when none does.
    restored: Option<Time>,
}

impl Default for Outage {
    fn default() -> Self {
        Self {
            first_copy: Stopwatch::new("first_copy_ms"),
            repair: Stopwatch::new("repair_ms"),
            degraded: Vec::new(),
            restored: None,
        }
    }
}

impl Outage {
    /// A node has stopped.
    pub(super) fn on_down(
        &mut self,
        catalogue: Option<&Catalogue>,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        self.conclude(findings);
        if self.repair.began(&()).is_none() {
            self.repair.begin((), view.now(), findings);
            self.first_copy.begin((), view.now(), findings);
        }
        self.survey(catalogue, view);
    }

    /// A node has started, perhaps with its copies.
    pub(super) fn on_up(&mut self, catalogue: Option<&Catalogue>, view: World<'_>, findings: &mut Findings) {
        // Uploads may have had too few nodes meanwhile.
        if self.first_copy.began(&()).is_some() {
            self.survey(catalogue, view);
        }
        self.look(catalogue, view);
        self.conclude(findings);
    }

    /// Repair or migration has copied a chunk.
    pub(super) fn on_copied(&mut self, now: Time, findings: &mut Findings) {
        if self.restored.is_none() {
            self.first_copy.end(&(), now, findings);
        }
    }

    /// The store knows of nothing more to repair. It may be wrong, if it has not noticed a later crash yet.
    pub(super) fn on_repair_ended(
        &mut self,
        catalogue: Option<&Catalogue>,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        self.look(catalogue, view);
        if self.restored.is_some() {
            self.restored = Some(view.now());
            self.conclude(findings);
        }
    }

    /// The run is over.
    pub(super) fn finish(&mut self, catalogue: Option<&Catalogue>, view: World<'_>, findings: &mut Findings) {
        // With too few nodes, the chunks of later uploads lack copies, too.
        if catalogue.is_some_and(|it| super::live(view).count() < it.chunks.layout.copies.into()) {
            self.survey(catalogue, view);
        }
        self.look(catalogue, view);
        self.conclude(findings);
        self.first_copy.give_up_all(view.now(), findings);
        self.repair.give_up_all(view.now(), findings);
    }

    /// Strikes off the chunks that have enough copies by now, up to the first one that has not.
    pub(super) fn look(&mut self, catalogue: Option<&Catalogue>, view: World<'_>) {
        while self.degraded.pop_if(|id| catalogue.is_some_and(|it| !lacks_copies(*id, it, view))).is_some() {}
        if self.degraded.is_empty() {
            self.restored.get_or_insert(view.now());
        }
    }

    /// Begins to wait for all chunks that there are now.
    fn survey(&mut self, catalogue: Option<&Catalogue>, view: World<'_>) {
        if let Some(catalogue) = catalogue {
            self.degraded = catalogue.chunks.all.iter().map(|(id, _)| *id).collect();
        }
        self.restored = None;
        self.look(catalogue, view);
    }

    /// Ends the outage if no chunk lacks copies. A new leader does not report the end of its predecessor's repair.
    fn conclude(&mut self, findings: &mut Findings) {
        let Some(restored) = self.restored else { return };
        if self.first_copy.began(&()).is_some() {
            self.first_copy.cancel(&(), findings);
            self.repair.cancel(&(), findings);
        } else {
            self.repair.end(&(), restored, findings);
        }
    }
}

fn lacks_copies(id: BlobId, catalogue: &Catalogue, view: World<'_>) -> bool {
    catalogue.chunks.all.get(&id).is_some()
        && intact(view, id).filter(|node| view.is_up(*node)).count() < catalogue.chunks.layout.copies.into()
}
