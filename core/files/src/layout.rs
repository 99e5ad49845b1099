//! The storage nodes, and the placement of chunks on them: weighted rendezvous hashing across zones.
//!
//! Source: C. Schindelhauer and G. Schomaker, "Weighted Distributed Hash Tables", SPAA 2005 (the logarithmic method).
//! Replicas of the catalogue decide by this placement, so a change of it needs a new version of the catalogue.

use seedbed_contract::choice;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::rendezvous::distance;
use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{BlobId, NodeId, Time};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::Location;

/// The greatest weight of a node.
pub const WEIGHT_MAX: u32 = 1_000_000;
/// The longest name of a zone, in bytes.
pub const ZONE_MAX: usize = 64;
/// Other nodes are preferred once a node has used this many tenths of its room.
const FILLED: u64 = 8;
/// A node gives chunks away while it has used more tenths than this. The gap keeps chunks from moving back and forth.
const OVERFILLED: u64 = 9;

pub(super) type Nodes = SmallVec<NodeId, 4>;

settings! {
    /// Where a node is, and how much it should store.
    #[derive(Deserialize, Eq, Hash, Serialize)]
    pub struct Assignment {
        /// What may fail together, such as a rack. Without a name, the node is a zone of its own.
        pub zone: String = String::new(), in 0..=ZONE_MAX;
        /// Its share of the chunks, relative to other nodes. With 0, it gives all its chunks away.
        pub weight: u32 = 1, in 0..=WEIGHT_MAX;
        /// The maximum size of all chunks on it. Default: as much as its disk takes.
        pub capacity: Option<Bytes> = None;
    }
}

choice! {
    /// Whether the leader hears a node.
    #[derive(Default, Deserialize, Serialize)]
    #[serde(rename_all = "lowercase")]
    pub enum NodeState {
        /// It sends heartbeats.
        #[default]
        Up,
        /// It is silent, and may return soon.
        Down,
        /// It has been silent for so long that other nodes get its chunks.
        Out,
    }
}

/// A summary of a set of chunks.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Holdings {
    /// Their number.
    pub chunks: u64,
    /// Their bytes.
    pub bytes: u64,
    pub(super) fingerprint: u64,
}

impl Holdings {
    pub(super) fn add(&mut self, id: BlobId, length: u32) {
        self.chunks += 1;
        self.bytes += u64::from(length);
        self.fingerprint = self.fingerprint.wrapping_add(word(id));
    }

    pub(super) fn remove(&mut self, id: BlobId, length: u32) {
        self.chunks -= 1;
        self.bytes -= u64::from(length);
        self.fingerprint = self.fingerprint.wrapping_sub(word(id));
    }
}

/// What the catalogue knows of a node.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct StorageNode {
    /// Its zone, weight and capacity.
    pub assignment: Assignment,
    /// Those in its parameters. They replace the assignment only when they change.
    pub(super) configured: Assignment,
    /// Whether the leader hears it.
    pub state: NodeState,
    /// Since when it is in this state, by the log's clock.
    pub(super) since: Time,
    /// The index of its latest registration.
    pub(super) incarnation: u64,
    /// Whether it has compared its disk with the catalogue since then.
    pub is_verified: bool,
    /// The number and the fence of its latest report.
    pub(super) report: u64,
    pub(super) fence: Time,
    /// The bytes of chunks that its disk takes in all.
    pub(super) disk: Option<u64>,
    /// The chunks that the catalogue lists for it.
    pub holdings: Holdings,
}

impl StorageNode {
    /// The maximum number of bytes of chunks that it can hold, if that is known.
    #[must_use]
    pub fn limit(&self) -> Option<u64> {
        self.assignment.capacity.map(|capacity| capacity.0).into_iter().chain(self.disk).min()
    }

    /// Whether its copies count.
    pub(super) fn is_good(&self) -> bool {
        self.state == NodeState::Up && self.is_verified
    }

    /// Whether `more` further bytes fit into `tenths` tenths of its room.
    pub(super) fn has_room(&self, more: u32, tenths: u64) -> bool {
        self.limit()
            .is_none_or(|limit| self.holdings.bytes.saturating_add(more.into()) <= limit / 10 * tenths)
    }

    /// Whether it has enough room after a chunk of this length that no other node is preferred.
    pub(super) fn has_plenty(&self, length: u32) -> bool {
        self.has_room(length, FILLED)
    }

    /// Whether this node, which is `id`, may keep its copy of a chunk or get one.
    pub(super) fn can_hold(&self, id: NodeId, chunk: &Location) -> bool {
        if chunk.holders.contains(&id) { self.state != NodeState::Out } else { self.accepts(chunk.length) }
    }

    /// Whether it can take a new chunk.
    #[must_use]
    pub fn accepts(&self, length: u32) -> bool {
        self.state == NodeState::Up && self.assignment.weight > 0 && self.has_room(length, 10)
    }
}

/// All storage nodes.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Layout {
    /// The nodes that have ever registered.
    pub nodes: OrderedMap<NodeId, StorageNode>,
    /// The copies that each chunk should have.
    pub copies: u8,
    pub(super) write_quorum: u8,
    /// How often somebody has asked for a scrub.
    pub(super) scrubs: u64,
}

/// A node that could hold a chunk. Smaller is better.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct Candidate<'a> {
    is_draining: bool,
    copies_in_zone: u8,
    /// Penalty for a full disk: 0 if the node has room, 1 if it is full but holds the chunk, otherwise 2.
    pressure: u8,
    distance: u64,
    node: NodeId,
    zone: &'a str,
}

impl Layout {
    /// The copies of a chunk that must be on disk before its write is acknowledged.
    #[must_use]
    pub const fn write_quorum(&self) -> u8 {
        self.write_quorum
    }

    /// The question that counts the good copies on these nodes alone, as they run now.
    #[must_use]
    pub fn census_of(&self, is_counted: impl Fn(NodeId) -> bool) -> super::Query {
        let counted = self.nodes.iter().filter(|(node, _)| is_counted(**node));
        super::Query::Census(counted.map(|(node, known)| (*node, known.incarnation)).collect())
    }

    /// The nodes that should hold a chunk by the built-in rule, among those that are `allowed`, the best first.
    pub(super) fn targets(&self, chunk: &Location, allowed: &dyn Fn(NodeId) -> bool) -> Nodes {
        let mut candidates: SmallVec<Candidate<'_>, 8> = SmallVec::new();
        for (&node, known) in
            self.nodes.iter().filter(|(node, known)| allowed(**node) && known.can_hold(**node, chunk))
        {
            let pressure = match chunk.holders.contains(&node) {
                true => u8::from(!known.has_room(0, OVERFILLED)),
                false => 2 * u8::from(!known.has_plenty(chunk.length)),
            };
            let Assignment { zone, weight, .. } = &known.assignment;
            let distance = distance(chunk.id, node) / u64::from(*weight).max(1);
            candidates.push(Candidate {
                is_draining: *weight == 0,
                copies_in_zone: 0,
                pressure,
                distance,
                node,
                zone,
            });
        }
        let mut targets = Nodes::new();
        while targets.len() < self.copies.into()
            && let Some(best) = (0..candidates.len()).min_by_key(|at| &candidates[*at])
        {
            let best = candidates.swap_remove(best);
            for other in
                candidates.iter_mut().filter(|other| !best.zone.is_empty() && other.zone == best.zone)
            {
                other.copies_in_zone += 1;
            }
            targets.push(best.node);
        }
        targets
    }

    /// How many of these nodes pass a test.
    pub(super) fn count(&self, nodes: &[NodeId], test: impl Fn(&StorageNode) -> bool) -> usize {
        nodes.iter().filter(|node| self.nodes.get(*node).is_some_and(&test)).count()
    }

    /// How many copies a chunk with these holders lacks. Those on nodes that are only down still count.
    pub(super) fn missing(&self, holders: &[NodeId]) -> usize {
        usize::from(self.copies).saturating_sub(self.count(holders, |node| node.state != NodeState::Out))
    }

    /// Whether two nodes are in one zone that has a name.
    pub(super) fn share_zone(&self, one: NodeId, other: NodeId) -> bool {
        let zone =
            |node| self.nodes.get(&node).map(|known| &known.assignment.zone).filter(|zone| !zone.is_empty());
        zone(one).is_some_and(|own| zone(other) == Some(own))
    }

    /// Whether these targets of a chunk are enough, and each has a good copy. Then all other copies are spare.
    pub(super) fn is_settled(&self, chunk: &Location, targets: &[NodeId]) -> bool {
        self.count(targets, StorageNode::is_good) >= self.copies.into()
            && targets.iter().all(|node| chunk.holders.contains(node))
    }
}

pub(super) fn word(id: BlobId) -> u64 {
    u64::from_le_bytes(id.0.as_chunks().0[1])
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_contract::Blob;

    const CHUNKS: u32 = 20_000;

    fn placed(copies: u8, nodes: &[(&str, u32)]) -> Vec<Nodes> {
        let node = |&(zone, weight): &(&str, u32)| StorageNode {
            assignment: Assignment { zone: zone.into(), weight, capacity: None },
            ..StorageNode::default()
        };
        let layout = Layout {
            nodes: (0..).map(NodeId).zip(nodes.iter().map(node)).collect(),
            copies,
            ..Layout::default()
        };
        let chunk = |number: u32| Location {
            id: Blob::new(number.to_le_bytes()).id(),
            length: 1,
            holders: Nodes::new(),
        };
        (0..CHUNKS).map(|number| layout.targets(&chunk(number), &|_| true)).collect()
    }

    #[test]
    fn each_zone_gets_one_copy_and_its_nodes_share_them_by_weight() {
        let all = placed(3, &[("a", 1), ("a", 3), ("a", 0), ("b", 5), ("b", 5), ("c", 1)]);
        for (node, expected) in (0..).zip([0.25, 0.75, 0.0, 0.5, 0.5, 1.0]) {
            let share = all.iter().filter(|targets| targets.contains(&NodeId(node))).count() as f64
                / f64::from(CHUNKS);
            assert!((share - expected).abs() < 0.01, "n{node} has {share}");
        }
    }

    #[test]
    fn a_new_node_takes_its_share_and_nothing_else_moves() {
        let (before, after) = (placed(3, &[("", 1); 12]), placed(3, &[("", 1); 13]));
        let moved: Vec<_> = before
            .iter()
            .zip(&after)
            .flat_map(|(old, new)| new.iter().filter(|node| !old.contains(node)))
            .collect();
        assert!(moved.iter().all(|node| **node == NodeId(12)));
        assert!((moved.len() as f64 / f64::from(3 * CHUNKS) - 1.0 / 13.0).abs() < 0.004, "{}", moved.len());
    }
}
