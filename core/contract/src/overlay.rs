//! An overlay: the graph that says which nodes are neighbours.

use std::fmt;

use super::NodeId;

/// The neighbours of each node. Two nodes are neighbours of each other, or not at all. No node is its own neighbour.
#[derive(Clone, Eq, PartialEq)]
pub struct Overlay {
    /// Where the neighbours of each node begin in `neighbours`, and then where those of the last node end.
    starts: Vec<u32>,
    neighbours: Vec<NodeId>,
}

/// The number of links that are sorted into their lists together.
const BATCH: usize = 512;

impl Overlay {
    /// Makes an overlay from its links, in any order and direction. Repeated links count once. A link from a node to itself
    /// does not count.
    ///
    /// # Panics
    /// If a link names a node that does not exist, or if there are 2^31 links or more.
    #[must_use]
    pub fn new(nodes: u32, links: &[[NodeId; 2]]) -> Self {
        assert!(links.len() <= u32::MAX as usize / 2, "an overlay has fewer than 2^31 links");
        // A counting sort: each entry first holds the end of its node's list, and moves down to the start as the list fills.
        let mut starts = vec![0; nodes as usize + 1];
        let proper = links.iter().filter(|[one, other]| one != other);
        proper.flatten().for_each(|node| starts[..nodes as usize][node.0 as usize] += 1);
        for node in 0..nodes as usize {
            starts[node + 1] += starts[node];
        }
        let mut neighbours = vec![NodeId(0); starts[nodes as usize] as usize];
        // The places of many links are found before any is filled. The processor can then wait for many lines of memory at once.
        let mut places = Vec::new();
        for batch in links.chunks(BATCH) {
            for &[one, other] in batch.iter().filter(|[one, other]| one != other) {
                for (from, to) in [(one, other), (other, one)] {
                    starts[from.0 as usize] -= 1;
                    places.push((starts[from.0 as usize], to));
                }
            }
            places.drain(..).for_each(|(place, to)| neighbours[place as usize] = to);
        }
        let mut overlay = Self { starts, neighbours };
        overlay.sort_and_deduplicate();
        overlay
    }

    fn sort_and_deduplicate(&mut self) {
        let (nodes, mut kept) = (self.starts.len() - 1, 0);
        for node in 0..nodes {
            let (list, first) = (self.starts[node] as usize..self.starts[node + 1] as usize, kept);
            self.starts[node] = first as u32;
            self.neighbours[list.clone()].sort_unstable();
            for place in list {
                if kept == first || self.neighbours[kept - 1] != self.neighbours[place] {
                    self.neighbours[kept] = self.neighbours[place];
                    kept += 1;
                }
            }
        }
        self.starts[nodes] = kept as u32;
        self.neighbours.truncate(kept);
    }

    /// The number of nodes.
    #[must_use]
    pub const fn nodes(&self) -> u32 {
        (self.starts.len() - 1) as u32
    }

    /// The number of pairs of neighbours.
    #[must_use]
    pub const fn links(&self) -> usize {
        self.neighbours.len() / 2
    }

    /// The neighbours of a node, in ascending order.
    ///
    /// # Panics
    /// If the node does not exist.
    #[inline]
    #[must_use]
    pub fn neighbours(&self, node: NodeId) -> &[NodeId] {
        let node = node.0 as usize;
        &self.neighbours[self.starts[node] as usize..self.starts[node + 1] as usize]
    }
}

/// Shows only the size, because there can be millions of links.
impl fmt::Debug for Overlay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Overlay").field("nodes", &self.nodes()).field("links", &self.links()).finish()
    }
}

/// Ends a run whose protocol asks for neighbours without an overlay. An empty list would give results that look right and are not.
#[doc(hidden)]
#[cold]
#[track_caller]
pub fn no_overlay() -> ! {
    panic!("the protocol asks for its neighbours, which only a simulated scenario with an `[overlay]` has")
}
