//! Judges the conditions of the store. Each asks something of every chunk. [`is_met`] looks at all of them, and [`Conditions`] only at
//! those that may have changed since they last passed.

use seedbed_contract::cached_condition::{CachedCondition, Scan, Summary};
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{BlobId, NodeId, unknown_condition};

use super::needed::Needed;
use super::{World, holders_first, intact, is_intact, live, orphans, suffice};
use crate::layout::Nodes;
use crate::{Catalogue, Files, Holdings, Layout, Location};

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Condition {
    Whole,
    Repaired,
    NoOrphans,
}

impl Condition {
    fn named(name: &str) -> Option<Self> {
        match name {
            "all-files-whole" => Some(Self::Whole),
            "repaired" => Some(Self::Repaired),
            "no-orphans" => Some(Self::NoOrphans),
            _ => None,
        }
    }
}

pub(super) fn is_met(name: &str, view: World<'_>) -> bool {
    let Some(leader) = leader(view) else { return false };
    let catalogue = leader.log.machine();
    let chunks = || {
        catalogue.files.iter().flat_map(|(_, file)| catalogue.chunks_of(file.object)).map(|(_, chunk)| chunk)
    };
    match Condition::named(name) {
        Some(Condition::Whole) => {
            catalogue.files.iter().all(|(_, file)| catalogue.lists_all_chunks(file))
                && chunks().all(|chunk| is_served(chunk.id, catalogue, view))
        }
        // The first pass takes any placement for right, because a custom policy may be slow.
        Some(Condition::Repaired) => {
            lacks_nodes(view)
                || chunks().all(|chunk| is_repaired(&chunk, catalogue, view, Nodes::clone))
                    && chunks().all(|chunk| {
                        is_repaired(&chunk, catalogue, view, |_| catalogue.chunks.targets(&chunk))
                    })
        }
        Some(Condition::NoOrphans) => {
            catalogue.expiring.is_empty()
                && !has_unlisted_chunk(catalogue, view)
                && orphans(catalogue, view) == 0
        }
        None => unknown_condition(name),
    }
}

/// Whether fewer nodes can take chunks than each needs, so that no repair can end.
pub(super) fn lacks_nodes(view: World<'_>) -> bool {
    let Some(leader) = leader(view) else { return false };
    let layout = leader.log.machine().layout();
    let has_weight = |node: &NodeId| layout.nodes.get(node).is_none_or(|known| known.assignment.weight > 0);
    let usable = (0..view.nodes()).map(NodeId).filter(|node| !view.is_left_down(*node)).filter(has_weight);
    usable.count() < usize::from(layout.copies)
}

/// What is known of each [`Condition`].
#[derive(Clone, Debug, Default)]
pub(super) struct Conditions {
    cached: [Cached; 3],
    /// Whether `repaired` has passed only because the store [lacks nodes](lacks_nodes).
    pub(super) has_waived_repair: bool,
}

#[derive(Clone, Debug, Default)]
struct Cached {
    verdict: CachedCondition,
    progress: Option<Box<Progress>>,
}

/// The chunks that have passed, by the catalogue of one leader.
#[derive(Clone, Debug)]
struct Progress {
    /// The node and its term.
    leader: (NodeId, u64),
    applied: u64,
    needed: Needed,
    /// The chunks that have changed since they passed, or that have failed.
    unchecked: OrderedSet<BlobId>,
    /// Whether all others may have changed, too. They need no look while one of these fails.
    is_all_unchecked: bool,
    /// For `no-orphans`: what each node held when its chunks were last listed.
    listed: Vec<Holdings>,
}

impl Conditions {
    pub(super) fn on_blob_changed(&mut self, id: BlobId) {
        for condition in [Condition::Whole, Condition::Repaired] {
            if let Cached { verdict, progress: Some(progress) } = &mut self.cached[condition as usize]
                && progress.needed.chunks.contains_key(&id)
            {
                progress.unchecked.insert(id);
                verdict.outdate();
            }
        }
    }

    /// See [`Probe::holds_again`](seedbed_contract::Probe::holds_again). `None` for a condition of the log.
    pub(super) fn holds(&mut self, name: &str, stepped: Option<&[NodeId]>, view: World<'_>) -> Option<bool> {
        let condition = Condition::named(name)?;
        let Cached { verdict, progress } = &mut self.cached[condition as usize];
        if let (None, Some(progress)) = (stepped, &mut *progress) {
            progress.is_all_unchecked = true;
        }
        let summary = |node| {
            let state = view.state(node)?;
            let held =
                if condition == Condition::NoOrphans { state.inventory.holdings.fingerprint } else { 0 };
            let leads = leads(state);
            Some(Summary {
                leads,
                values: if leads { [held, state.log.term(), state.log.applied()] } else { [held, 0, 0] },
            })
        };
        Some(verdict.holds(view.nodes(), stepped, summary, |_| {
            let Some(leader) = leader(view) else { return Scan::Fails };
            let followed = progress.take().and_then(|progress| progress.follow(condition, leader));
            let progress = progress.insert(followed.unwrap_or_else(|| Progress::new(leader)));
            let holds = progress.holds(condition, leader.log.machine(), view);
            let is_waived = !holds && condition == Condition::Repaired && lacks_nodes(view);
            self.has_waived_repair |= is_waived;
            if holds || is_waived { Scan::Holds } else { Scan::Fails }
        }))
    }
}

impl Progress {
    fn new(leader: &Files) -> Box<Self> {
        Box::new(Self {
            leader: (leader.me, leader.log.term()),
            applied: leader.log.applied(),
            needed: Needed::of(leader.log.machine()),
            unchecked: OrderedSet::new(),
            is_all_unchecked: true,
            listed: Vec::new(),
        })
    }

    /// Takes in the entries since the last look. `None` if it must begin anew.
    fn follow(mut self: Box<Self>, condition: Condition, leader: &Files) -> Option<Box<Self>> {
        let catalogue = leader.log.machine();
        if self.leader != (leader.me, leader.log.term())
            || self.needed.catalogue.identity != catalogue.identity
        {
            return None;
        }
        if std::mem::replace(&mut self.applied, leader.log.applied()) != leader.log.applied() {
            self.is_all_unchecked |=
                condition == Condition::Repaired && !places_alike(self.needed.catalogue.layout(), catalogue);
            let unchecked = &mut self.unchecked;
            self.needed = self.needed.follow(catalogue, &mut |id| _ = unchecked.insert(id))?;
        }
        Some(self)
    }

    fn holds(&mut self, condition: Condition, catalogue: &Catalogue, view: World<'_>) -> bool {
        let is_possible = match condition {
            Condition::Whole => self.needed.are_all_listed,
            Condition::Repaired => true,
            Condition::NoOrphans => catalogue.expiring.is_empty(),
        };
        if !is_possible || !self.pass_unchecked(condition, catalogue, view) {
            return false;
        }
        let is_all_unchecked = std::mem::take(&mut self.is_all_unchecked);
        if condition == Condition::NoOrphans {
            self.list_changed_nodes(is_all_unchecked, catalogue, view);
        } else if is_all_unchecked {
            self.unchecked.extend(self.needed.chunks.keys().copied());
        }
        self.pass_unchecked(condition, catalogue, view)
    }

    /// Strikes off chunks, up to the first that fails.
    fn pass_unchecked(&mut self, condition: Condition, catalogue: &Catalogue, view: World<'_>) -> bool {
        while let Some(&id) = self.unchecked.last() {
            let is_needed = self.needed.chunks.contains_key(&id);
            let is_in_place =
                |chunk| is_repaired(&chunk, catalogue, view, |_| catalogue.chunks.targets(&chunk));
            let passes = match condition {
                Condition::Whole => !is_needed || is_served(id, catalogue, view),
                Condition::Repaired => !is_needed || catalogue.chunks.location(id).is_none_or(is_in_place),
                Condition::NoOrphans => {
                    is_needed || live(view).all(|(_, state)| state.inventory.chunks.get(&id).is_none())
                }
            };
            if !passes {
                return false;
            }
            self.unchecked.pop_last();
        }
        true
    }

    /// Finds the orphans of the nodes that have gained or lost chunks.
    fn list_changed_nodes(&mut self, lists_all: bool, catalogue: &Catalogue, view: World<'_>) {
        self.listed.resize(view.nodes() as usize, Holdings::default());
        let are_all_needed = self.needed.chunks.len() == catalogue.chunks.all.len();
        for (node, state) in live(view) {
            let holdings = state.inventory.holdings;
            let has_changed = std::mem::replace(&mut self.listed[node.0 as usize], holdings) != holdings;
            let is_as_listed = || catalogue.layout().count(&[node], |known| known.holdings == holdings) == 1;
            if (lists_all || has_changed) && !(are_all_needed && is_as_listed()) {
                self.unchecked.extend(
                    state.inventory.chunks.keys().filter(|id| !self.needed.chunks.contains_key(*id)).copied(),
                );
            }
        }
    }
}

fn leads(state: &Files) -> bool {
    state.log.leads() && state.log.committed() > 0
}

fn leader(view: World<'_>) -> Option<&Files> {
    live(view).map(|(_, state)| state).filter(|state| leads(state)).max_by_key(|state| state.log.term())
}

/// Whether each chunk has the targets that it had in an earlier layout, and the same copies count.
fn places_alike(before: &Layout, catalogue: &Catalogue) -> bool {
    let layout = catalogue.layout();
    catalogue.chunks.placement.treats_alike(before, layout)
        && before.nodes.values().zip(layout.nodes.values()).all(|(old, new)| old.is_good() == new.is_good())
}

fn is_served(id: BlobId, catalogue: &Catalogue, view: World<'_>) -> bool {
    suffice(
        holders_first(id, catalogue, view).filter(|node| view.is_up(*node) && is_intact(view, *node, id)),
        catalogue,
    )
}

/// Whether a chunk is lost, waits for lazy repair, or is intact on just the nodes that should have it. `targets` gets those that have it.
fn is_repaired(
    chunk: &Location,
    catalogue: &Catalogue,
    view: World<'_>,
    targets: impl FnOnce(&Nodes) -> Nodes,
) -> bool {
    let mut copies: Nodes = intact(view, chunk.id).collect();
    if copies.len() < catalogue.chunks.needed() {
        return true;
    }
    copies.retain(|node| view.is_up(*node));
    let layout = catalogue.layout();
    if catalogue.chunks.tolerates(chunk.id, usize::from(layout.copies).saturating_sub(copies.len())) {
        return true;
    }
    if copies.len() != usize::from(layout.copies) || !layout.is_settled(chunk, &copies) {
        return false;
    }
    let mut targets = targets(&copies);
    targets.sort_unstable();
    copies == targets
}

/// A quick way to find most orphans: it looks only at nodes that hold other chunks than the catalogue says.
fn has_unlisted_chunk(catalogue: &Catalogue, view: World<'_>) -> bool {
    let chunks = &catalogue.chunks;
    live(view).any(|(node, state)| {
        chunks.layout.count(&[node], |known| known.holdings == state.inventory.holdings) == 0
            && state.inventory.chunks.keys().any(|id| chunks.all.get(id).is_none())
    })
}
