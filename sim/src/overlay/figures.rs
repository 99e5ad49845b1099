//! The degrees, components and diameter of an overlay.

use petgraph::unionfind::UnionFind;
use seedbed_contract::{NodeId, Overlay};

/// The maximum number of nodes for which the diameter is exact. The time for that grows with the nodes times the links.
pub const EXACT_DIAMETER_NODES_MAX: u32 = 10_000;

/// The maximum number of hops on a shortest path between two nodes that have a path.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Diameter {
    /// The overlay has at most [`EXACT_DIAMETER_NODES_MAX`] nodes.
    Exactly(u32),
    /// The overlay is larger, and its diameter is this or more.
    AtLeast(u32),
}

/// What describes an overlay.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Figures {
    /// The minimum number of neighbours of a node.
    pub degree_min: usize,
    /// The maximum number of neighbours of a node.
    pub degree_max: usize,
    /// The number of parts that have no link between them.
    pub components: u32,
    /// The number of nodes in the largest part.
    pub largest_component: u32,
    /// The largest diameter of a part.
    pub diameter: Diameter,
}

impl Figures {
    /// Describes an overlay.
    #[must_use]
    pub fn of(overlay: &Overlay) -> Self {
        let nodes = || (0..overlay.nodes()).map(NodeId);
        let degrees = || nodes().map(|node| overlay.neighbours(node).len());
        let mut parts = UnionFind::<u32>::new(overlay.nodes() as usize);
        for node in nodes() {
            let later = overlay.neighbours(node).iter().filter(|neighbour| **neighbour > node);
            later.for_each(|neighbour| _ = parts.union(node.0, neighbour.0));
        }
        // The size of each component, at the node that stands for it.
        let mut sizes = vec![0; overlay.nodes() as usize];
        parts.into_labeling().into_iter().for_each(|root| sizes[root as usize] += 1);
        let largest = nodes().max_by_key(|node| sizes[node.0 as usize]);
        let diameter = match largest {
            Some(start) if overlay.nodes() > EXACT_DIAMETER_NODES_MAX => {
                // The node that is farthest from any node tends to be the end of a long path.
                let far = farthest(overlay, start).node;
                Diameter::AtLeast(farthest(overlay, far).hops)
            }
            // A dense ring has long paths, so its searches cannot end early. But they are all alike.
            Some(start) if is_circulant(overlay) => Diameter::Exactly(farthest(overlay, start).hops),
            _ => {
                let all: Vec<NodeId> = nodes().collect();
                let hops = all.chunks(SOURCES_MAX).map(|sources| most_hops(overlay, sources));
                Diameter::Exactly(hops.max().unwrap_or(0))
            }
        };
        Self {
            degree_min: degrees().min().unwrap_or(0),
            degree_max: degrees().max().unwrap_or(0),
            components: sizes.iter().filter(|size| **size > 0).count() as u32,
            largest_component: largest.map_or(0, |node| sizes[node.0 as usize]),
            diameter,
        }
    }
}

/// Whether each node has the neighbours of node 0, turned by its own number. There must be a node.
fn is_circulant(overlay: &Overlay) -> bool {
    let nodes = overlay.nodes();
    let of_first = overlay.neighbours(NodeId(0));
    let mut is_step = vec![false; nodes as usize];
    of_first.iter().for_each(|neighbour| is_step[neighbour.0 as usize] = true);
    (1..nodes).all(|node| {
        let own = overlay.neighbours(NodeId(node));
        own.len() == of_first.len()
            && own.iter().all(|neighbour| is_step[((neighbour.0 + nodes - node) % nodes) as usize])
    })
}

/// A set of the sources of a search, with one bit for each.
type Sources = u64;
const SOURCES_MAX: usize = Sources::BITS as usize;

struct Farthest {
    node: NodeId,
    hops: u32,
}

/// Searches breadth-first from one node. Returns a node that it reaches last.
fn farthest(overlay: &Overlay, source: NodeId) -> Farthest {
    let mut is_reached = vec![false; overlay.nodes() as usize];
    is_reached[source.0 as usize] = true;
    let (mut frontier, mut hops) = (vec![source], 0);
    loop {
        let neighbours = frontier.iter().flat_map(|node| overlay.neighbours(*node)).copied();
        let mut next: Vec<NodeId> =
            neighbours.filter(|node| !std::mem::replace(&mut is_reached[node.0 as usize], true)).collect();
        if next.is_empty() {
            return Farthest { node: frontier[0], hops };
        }
        // In this order, the lists of neighbours are read from the front of the memory to its back.
        next.sort_unstable();
        (frontier, hops) = (next, hops + 1);
    }
}

/// Searches breadth-first from 1 to [`SOURCES_MAX`] nodes at once. Returns the hops of the longest search.
fn most_hops(overlay: &Overlay, sources: &[NodeId]) -> u32 {
    // For each node: the searches that have reached it at all, and those that reach it with the present hop.
    let mut reached: Vec<Sources> = vec![0; overlay.nodes() as usize];
    let mut arriving = reached.clone();
    let mut frontier: Vec<(NodeId, Sources)> =
        sources.iter().zip(0..).map(|(node, bit)| (*node, 1 << bit)).collect();
    frontier.iter().for_each(|(node, own)| reached[node.0 as usize] = *own);
    let all = Sources::MAX >> (SOURCES_MAX - sources.len());
    // All searches have reached the nodes before this one.
    let mut first_open = 0;
    let (mut hops, mut next) = (0, Vec::new());
    loop {
        for (node, searches) in frontier.drain(..) {
            // In a dense graph, a few nodes of the frontier reach all that is left.
            first_open += reached[first_open..].iter().take_while(|found| **found == all).count();
            if first_open == reached.len() {
                break;
            }
            for &neighbour in overlay.neighbours(node) {
                let index = neighbour.0 as usize;
                let new = searches & !reached[index];
                if new != 0 && arriving[index] == 0 {
                    next.push(neighbour);
                }
                reached[index] |= new;
                arriving[index] |= new;
            }
        }
        if next.is_empty() {
            return hops;
        }
        hops += 1;
        frontier.extend(next.drain(..).map(|node| (node, std::mem::take(&mut arriving[node.0 as usize]))));
    }
}
