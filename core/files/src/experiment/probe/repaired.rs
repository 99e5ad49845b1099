//! Judges the condition `repaired`. A run asks after each event until it holds, so a "no" must be cheap.

use std::sync::Arc;

use super::{World, intact, suffice};
use crate::{Catalogue, Files, Location};

/// The files that the search for a suspect looks at in one heartbeat of the leader.
const FILES_PER_HEARTBEAT: usize = 4;
/// The chunks of each file that it looks at.
const CHUNKS_PER_FILE: usize = 8;

/// Remembers where to look first. No verdict depends on that.
#[derive(Clone, Debug, Default)]
pub(super) struct Repaired {
    /// The name of a file that may need repair.
    suspect: Arc<str>,
    /// The place among its chunks of the first one that does.
    place: usize,
}

impl Repaired {
    /// Moves on through the files, and stays at one that needs repair.
    pub(super) fn find_suspect(&mut self, catalogue: &Catalogue, view: World<'_>) {
        let files = catalogue.files.range(&self.suspect).chain(catalogue.files.iter());
        for (seen, (name, file)) in files.enumerate() {
            let mut chunks = catalogue.chunks_of(file.object).take(CHUNKS_PER_FILE);
            let place = chunks.position(|(_, chunk)| has_wrong_copies(&chunk, catalogue, view));
            if place.is_some() || seen + 1 == FILES_PER_HEARTBEAT {
                *self = Self { suspect: Arc::clone(name), place: place.unwrap_or(0) };
                return;
            }
        }
    }

    /// Whether each chunk that is not lost is intact on just the nodes that should have it.
    pub(super) fn holds(&self, leader: &Files, view: World<'_>) -> bool {
        let catalogue = leader.log.machine();
        let suspect = catalogue
            .files
            .get(&self.suspect)
            .and_then(|file| catalogue.chunks_of(file.object).nth(self.place));
        if suspect.is_some_and(|(_, chunk)| has_wrong_copies(&chunk, catalogue, view)) {
            return false;
        }
        let chunks = || catalogue.files.iter().flat_map(|(_, file)| catalogue.chunks_of(file.object));
        // Placement comes last, because a custom policy may be slow.
        if chunks().any(|(_, chunk)| has_wrong_copies(&chunk, catalogue, view)) {
            return false;
        }
        let layout = &catalogue.chunks.layout;
        let memo = leader.coordinator.as_ref().map(|coordinator| &coordinator.memo);
        let memo = memo.filter(|memo| memo.is_valid(&catalogue.chunks.placement, layout));
        chunks().all(|(_, chunk)| {
            let remembered = memo.and_then(|memo| memo.get(&chunk));
            let mut targets = remembered.unwrap_or_else(|| catalogue.chunks.targets(&chunk));
            targets.sort_unstable();
            !suffice(intact(view, chunk.id), catalogue)
                || layout.is_settled(&chunk, &targets)
                    && intact(view, chunk.id).filter(|node| view.is_up(*node)).eq(targets)
        })
    }
}

/// Whether a chunk is neither lost nor repaired, wherever it belongs.
fn has_wrong_copies(chunk: &Location, catalogue: &Catalogue, view: World<'_>) -> bool {
    let (mut anywhere, mut served, mut is_any_unlisted) = (0, 0, false);
    for node in intact(view, chunk.id) {
        anywhere += 1;
        if view.is_up(node) {
            served += 1;
            is_any_unlisted |= !chunk.holders.contains(&node);
        }
    }
    let is_lost = anywhere < catalogue.chunks.needed();
    !is_lost && (is_any_unlisted || served != usize::from(catalogue.chunks.layout.copies))
}
