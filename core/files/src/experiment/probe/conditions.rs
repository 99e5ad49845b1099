//! Judges the conditions of the store. They can change only with the leader's catalogue, the disks, or the nodes that are up.

use std::sync::Arc;

use seedbed_contract::__private::{CachedCondition, Scan, Summary};
use seedbed_contract::{NodeId, unknown_condition};

use super::{World, holders_first, intact, is_intact, live, orphans, suffice};
use crate::layout::Nodes;
use crate::{Catalogue, Files, Location};

/// The last verdicts.
#[derive(Clone, Debug, Default)]
pub(super) struct Conditions {
    whole: Cached,
    repaired: Cached,
    no_orphans: Cached,
}

#[derive(Clone, Debug, Default)]
struct Cached {
    verdict: CachedCondition,
    suspect: Option<Suspect>,
}

/// The chunk at which the last search has failed. The next one begins there, so a "no" is cheap. No verdict depends on it.
#[derive(Clone, Debug)]
pub(super) struct Suspect {
    file: Arc<str>,
    place: usize,
}

impl Conditions {
    /// See [`Probe::holds_again`](seedbed_contract::Probe::holds_again). `None` for a condition of the log.
    pub(super) fn holds(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: World<'_>,
    ) -> Option<bool> {
        let (Cached { verdict, suspect }, reads_inventories) = match condition {
            "all-files-whole" => (&mut self.whole, false),
            "repaired" => (&mut self.repaired, false),
            "no-orphans" => (&mut self.no_orphans, true),
            _ => return None,
        };
        let summary = |node| {
            let state = view.state(node)?;
            let held = if reads_inventories { state.inventory.holdings.fingerprint } else { 0 };
            let leads = leads(state);
            Some(Summary {
                leads,
                values: if leads { [held, state.log.term(), state.log.applied()] } else { [held, 0, 0] },
            })
        };
        let scan = |_| if is_met(condition, suspect, view) { Scan::Holds } else { Scan::Fails };
        Some(verdict.holds(view.nodes(), stepped, summary, scan))
    }
}

pub(super) fn is_met(condition: &str, suspect: &mut Option<Suspect>, view: World<'_>) -> bool {
    let leaders = live(view).map(|(_, state)| state).filter(|state| leads(state));
    let Some(leader) = leaders.max_by_key(|state| state.log.term()) else { return false };
    let catalogue = leader.log.machine();
    match condition {
        "all-files-whole" => {
            let is_served = |chunk: &Location| {
                let nodes = holders_first(chunk.id, catalogue, view);
                suffice(nodes.filter(|node| view.is_up(*node) && is_intact(view, *node, chunk.id)), catalogue)
            };
            all_chunks(catalogue, suspect, &is_served)
                && catalogue.files.iter().all(|(_, file)| catalogue.lists_all_chunks(file))
        }
        "repaired" => is_repaired(leader, suspect, view),
        "no-orphans" => {
            catalogue.expiring.is_empty()
                && !has_unlisted_chunk(catalogue, view)
                && orphans(catalogue, view) == 0
        }
        other => unknown_condition(other),
    }
}

fn leads(state: &Files) -> bool {
    state.log.leads() && state.log.committed() > 0
}

/// Whether all chunks of all files pass a test.
fn all_chunks(
    catalogue: &Catalogue,
    suspect: &mut Option<Suspect>,
    passes: &dyn Fn(&Location) -> bool,
) -> bool {
    let Suspect { file: first, place } =
        suspect.take().unwrap_or_else(|| Suspect { file: Arc::default(), place: 0 });
    let later = catalogue
        .files
        .range(&first)
        .map(|(name, file)| (name, file, if *name == first { place } else { 0 }));
    let earlier =
        catalogue.files.iter().take_while(|(name, _)| **name <= first).map(|(name, file)| (name, file, 0));
    *suspect = later.chain(earlier).find_map(|(name, file, skipped)| {
        let failing =
            catalogue.chunks_of(file.object).skip(skipped).position(|(_, chunk)| !passes(&chunk))?;
        Some(Suspect { file: Arc::clone(name), place: skipped + failing })
    });
    suspect.is_none()
}

/// Whether each chunk that is not lost is intact on just the nodes that should have it.
fn is_repaired(leader: &Files, suspect: &mut Option<Suspect>, view: World<'_>) -> bool {
    let catalogue = leader.log.machine();
    let layout = &catalogue.chunks.layout;
    let memo = leader.coordinator.as_ref().map(|coordinator| &coordinator.memo);
    let memo = memo.filter(|memo| memo.is_valid(&catalogue.chunks.placement, layout));
    all_chunks(catalogue, suspect, &|chunk| {
        let mut copies: Nodes = intact(view, chunk.id).collect();
        if copies.len() < catalogue.chunks.needed() {
            return true;
        }
        copies.retain(|node| view.is_up(*node));
        if copies.len() != usize::from(layout.copies)
            || copies.iter().any(|node| !chunk.holders.contains(node))
        {
            return false;
        }
        // Placement comes last, because a custom policy may be slow.
        let mut targets =
            memo.and_then(|memo| memo.get(chunk)).unwrap_or_else(|| catalogue.chunks.targets(chunk));
        targets.sort_unstable();
        layout.is_settled(chunk, &targets) && copies == targets
    })
}

/// A quick way to find most orphans: it looks only at nodes that hold other chunks than the catalogue says.
fn has_unlisted_chunk(catalogue: &Catalogue, view: World<'_>) -> bool {
    let chunks = &catalogue.chunks;
    live(view).any(|(node, state)| {
        chunks.layout.count(&[node], |known| known.holdings == state.inventory.holdings) == 0
            && state.inventory.chunks.keys().any(|id| chunks.all.get(id).is_none())
    })
}
