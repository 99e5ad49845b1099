//! Which nodes hold which chunks.

use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, SharedMap, SharedSet};
use seedbed_contract::{BlobId, NodeId, Time};
use serde::{Deserialize, Serialize};

use super::invariants::{Verdict, require};
use super::{FileError, NewChunk, Receipt, Report};
use crate::code::{self, Code};
use crate::layout::Nodes;
use crate::placement::Placement;
use crate::{Flaw, Holdings, Layout};

/// A chunk, and where it is.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Location {
    /// Its hash.
    pub id: BlobId,
    /// Its length in bytes.
    pub length: u32,
    /// The nodes that have a copy, in ascending order.
    pub holders: Nodes,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Chunk {
    length: u32,
    pub(crate) holders: Nodes,
    /// When it was uploaded, by the log's clock, and the bit [`HALF_REPAIRED`].
    added: Time,
}

/// Marks a chunk whose lazy repair has begun and not ended. It may be above the threshold again, and any leader must still finish
/// it. Deployed nodes never set the bit, so checkpoints keep their format.
const HALF_REPAIRED: u64 = 1 << 63;

impl Chunk {
    pub(crate) const fn added(&self) -> Time {
        Time(self.added.0 & !HALF_REPAIRED)
    }

    pub(crate) const fn is_half_repaired(&self) -> bool {
        self.added.0 & HALF_REPAIRED != 0
    }

    pub(crate) fn location(&self, id: BlobId) -> Location {
        Location { id, length: self.length, holders: Nodes::from(&self.holders[..]) }
    }
}

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Chunks {
    pub(crate) layout: Layout,
    pub(crate) all: SharedMap<BlobId, Chunk>,
    /// The chunks by their holders. Health and repair look at these groups, which are few, and not at all chunks.
    #[serde(skip)]
    groups: SharedMap<Nodes, Holdings>,
    #[serde(skip)]
    members: SharedSet<(Nodes, BlobId)>,
    #[serde(skip)]
    pub(crate) placement: Arc<Placement>,
    #[serde(skip)]
    pub(super) code: Option<Code>,
    /// How many copies a chunk may lack without a repair.
    #[serde(skip)]
    pub(crate) tolerated: u8,
    #[serde(skip)]
    half_repaired: SharedSet<BlobId>,
}

impl Chunks {
    pub(super) fn of(layout: Layout, placement: Arc<Placement>) -> Self {
        Self { layout, placement, ..Self::default() }
    }

    /// The number of a chunk's holders that a read needs.
    pub(crate) fn needed(&self) -> usize {
        code::needed(self.code)
    }

    pub(crate) const fn is_coded(&self) -> bool {
        self.code.is_some()
    }

    pub(crate) const fn is_lazy(&self) -> bool {
        self.tolerated > 0
    }

    /// Whether a chunk that lacks this many copies, and at least one, waits for further losses.
    pub(crate) fn tolerates(&self, id: BlobId, missing: usize) -> bool {
        (1..=self.tolerated.into()).contains(&missing)
            && !self.all.get(&id).is_some_and(Chunk::is_half_repaired)
    }

    /// Whether chunks with these holders lack enough copies for a repair to begin.
    pub(crate) fn has_reached_threshold(&self, holders: &[NodeId]) -> bool {
        self.layout.missing(holders) > self.tolerated.into()
    }

    pub(crate) fn half_repaired(&self) -> impl Iterator<Item = BlobId> {
        self.half_repaired.iter().copied()
    }

    fn mark_half_repaired(&mut self, id: BlobId, is_half_repaired: bool) {
        let Some(chunk) = self.all.get_mut(&id) else { return };
        chunk.added = Time(chunk.added().0 | if is_half_repaired { HALF_REPAIRED } else { 0 });
        _ = if is_half_repaired { self.half_repaired.insert(id) } else { self.half_repaired.remove(&id) };
    }

    /// A node has returned. Ends the lazy repairs of the chunks that lack nothing now.
    pub(super) fn end_needless_repairs(&mut self) {
        let is_whole =
            |id: &BlobId| self.all.get(id).is_some_and(|chunk| self.layout.missing(&chunk.holders) == 0);
        for id in self.half_repaired().filter(is_whole).collect::<Vec<_>>() {
            self.mark_half_repaired(id, false);
        }
    }

    pub(crate) fn location(&self, id: BlobId) -> Option<Location> {
        Some(self.all.get(&id)?.location(id))
    }

    /// The nodes that should hold a chunk, the best first.
    pub(crate) fn targets(&self, chunk: &Location) -> Nodes {
        self.placement.targets(&self.layout, chunk, &|_| true)
    }

    /// See [`Machine::shed`](seedbed_contract::Machine::shed).
    pub(super) fn shed(&mut self) -> bool {
        self.all.shed() && self.members.shed()
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = (&Nodes, &Holdings)> {
        self.groups.iter()
    }

    /// The chunks that have just these holders.
    pub(crate) fn group(&self, holders: &Nodes) -> impl Iterator<Item = BlobId> {
        self.members
            .range((holders.clone(), BlobId([0; 32]))..)
            .map_while(move |(group, id)| (group == holders).then_some(*id))
    }

    /// Lists a chunk, or further holders of a listed one, if enough of its receipts are valid.
    pub(super) fn admit(&mut self, new: &NewChunk, now: Time) -> Result<(), FileError> {
        let is_valid = |receipt: &&Receipt| {
            self.layout
                .nodes
                .get(&receipt.node)
                .is_some_and(|node| node.incarnation == receipt.incarnation && node.fence < receipt.at)
        };
        let mut holders: Nodes = new.receipts.iter().filter(is_valid).map(|receipt| receipt.node).collect();
        holders.sort_unstable();
        holders.dedup();
        if holders.len() < self.layout.write_quorum.into() {
            return Err(FileError::Stale);
        }
        // The earlier holders do not count for the quorum: their copies may have rotted since.
        match self.all.get(&new.id) {
            None => self.insert(new.id, Chunk { length: new.length, holders, added: now }),
            Some(listed) if listed.length != new.length => return Err(FileError::Invalid),
            Some(_) => holders.into_iter().for_each(|node| self.set_holder(new.id, node, true)),
        }
        Ok(())
    }

    pub(super) fn insert(&mut self, id: BlobId, chunk: Chunk) {
        self.join_group(chunk.location(id));
        if chunk.is_half_repaired() {
            self.half_repaired.insert(id);
        }
        self.all.insert(id, chunk);
    }

    pub(super) fn remove(&mut self, id: BlobId) -> Option<Chunk> {
        let chunk = self.all.remove(&id)?;
        self.leave_group(chunk.location(id));
        self.half_repaired.remove(&id);
        Some(chunk)
    }

    fn join_group(&mut self, Location { id, length, holders }: Location) {
        self.count(&holders, |holdings| holdings.add(id, length));
        self.members.insert((holders, id));
    }

    fn leave_group(&mut self, Location { id, length, holders }: Location) {
        self.count(&holders, |holdings| holdings.remove(id, length));
        self.members.remove(&(holders, id));
    }

    /// Checks that the summaries and the index follow from the chunks.
    pub(super) fn check_summaries(&self) -> Verdict {
        let mut groups = OrderedMap::<Nodes, Holdings>::new();
        let mut nodes = OrderedMap::<NodeId, Holdings>::new();
        for (id, chunk) in self.all.iter() {
            require(chunk.holders.is_sorted_by(|one, next| one < next), "holders are distinct and in order")?;
            require(
                self.members.contains(&(chunk.holders.clone(), *id)),
                "each chunk is in the group of its holders",
            )?;
            groups.entry(chunk.holders.clone()).or_default().add(*id, chunk.length);
            for node in &chunk.holders {
                nodes.entry(*node).or_default().add(*id, chunk.length);
            }
        }
        require(self.members.len() == self.all.len(), "groups have only listed chunks")?;
        require(self.groups.iter().eq(groups.iter()), "the summary of a group is that of its chunks")?;
        for (id, node) in &self.layout.nodes {
            require(
                node.holdings == nodes.remove(id).unwrap_or_default(),
                "the summary of a node is that of its chunks",
            )?;
        }
        require(nodes.is_empty(), "each holder is in the layout")
    }

    /// Changes the summaries of these nodes and of their group.
    fn count(&mut self, holders: &Nodes, change: impl Fn(&mut Holdings)) {
        for node in holders {
            change(&mut self.layout.nodes.entry(*node).or_default().holdings);
        }
        if let Some(group) = self.groups.get_mut(holders) {
            change(group);
            if group.chunks == 0 {
                self.groups.remove(holders);
            }
        } else {
            let mut group = Holdings::default();
            change(&mut group);
            self.groups.insert(holders.clone(), group);
        }
    }

    /// Takes the report of a node. Returns the places of the chunks that it may delete.
    pub(super) fn report(&mut self, report: &Report, flaw: Flaw) -> Result<Vec<u16>, FileError> {
        let node = self.layout.nodes.get_mut(&report.node);
        let node = node
            .filter(|node| node.incarnation == report.incarnation && node.report < report.number)
            .ok_or(FileError::Stale)?;
        node.report = report.number;
        // The fence never moves back: the node may have deleted chunks behind the earlier one.
        node.fence = node.fence.max(report.fence);
        node.disk = report.disk;
        node.is_verified |= report.is_verified;
        let mut spare = Vec::new();
        for (place, &(id, is_held)) in (0..=u16::MAX).zip(&report.chunks) {
            self.set_holder(id, report.node, is_held);
            if is_held && self.is_spare(id, report.node, flaw) {
                self.set_holder(id, report.node, false);
                spare.push(place);
            }
        }
        Ok(spare)
    }

    /// Whether a node may delete its copy: no file needs the chunk, or it has enough good copies on better nodes.
    fn is_spare(&self, id: BlobId, node: NodeId, flaw: Flaw) -> bool {
        let Some(chunk) = self.location(id) else { return true };
        // Without more copies than it needs, a chunk has no spare one, wherever it belongs.
        if chunk.holders.len() <= self.layout.copies.into() && flaw != Flaw::EarlyDelete {
            return false;
        }
        let targets = self.targets(&chunk);
        !targets.contains(&node) && (self.layout.is_settled(&chunk, &targets) || flaw == Flaw::EarlyDelete)
    }

    fn set_holder(&mut self, id: BlobId, node: NodeId, is_held: bool) {
        if let Some(place) = self.all.get(&id).map(|chunk| chunk.holders.binary_search(&node))
            && place.is_ok() != is_held
            && let Some(chunk) = self.all.get_mut(&id)
        {
            let before = chunk.location(id);
            match place {
                Ok(at) => _ = chunk.holders.remove(at),
                Err(at) => chunk.holders.insert(at, node),
            }
            let (after, was_half_repaired) = (chunk.location(id), chunk.is_half_repaired());
            if is_held && self.is_lazy() && (was_half_repaired || self.has_reached_threshold(&before.holders))
            {
                self.mark_half_repaired(id, self.layout.missing(&after.holders) > 0);
            }
            self.leave_group(before);
            self.join_group(after);
        }
    }
}
