//! Makes the links of regular and random graphs.
//!
//! At a given density, a generator takes time in proportion to the links. `watts-strogatz` draws nodes until it finds one that
//! is not a neighbour yet, so each moved link of a nearly complete graph takes about `nodes / (nodes - degree)` draws.

use seedbed_contract::{Keys, NodeId, Overlay, Purpose, Roll};

use super::LINKS_MAX;
use super::link_set::{Link, LinkSet};
use crate::network::NodeSet;

/// A family of graphs with its parameters.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Generator {
    /// The nodes form a circle.
    Ring {
        /// The number of neighbours: the nearest nodes, half of them on each side.
        degree: u32,
    },
    /// The nodes fill the rows of a grid, and are linked along rows and columns.
    Grid {
        /// The length of a row.
        columns: u32,
        /// Whether the ends of each row and each column are linked, too.
        is_torus: bool,
    },
    /// Node 0 is the root, and the other nodes fill the levels in order.
    Tree {
        /// The number of children of an inner node.
        children: u32,
    },
    /// A random graph in which all nodes have the same degree, from random pairs of stubs, as with Steger and Wormald.
    RandomRegular {
        /// The number of neighbours.
        degree: u32,
    },
    /// Each pair of nodes is linked independently of the others: G(n, p).
    ErdosRenyi {
        /// The probability of each link.
        probability: f64,
    },
    /// Preferential attachment. The first `links + 1` nodes are all linked. Each further node links to earlier ones, and chooses
    /// them in proportion to their degrees.
    BarabasiAlbert {
        /// The number of links that each further node makes.
        links: u32,
    },
    /// A small world: a ring in which some links get a random node as their new far end.
    WattsStrogatz {
        /// The number of neighbours in the ring.
        degree: u32,
        /// The probability that a link is moved.
        rewire: f64,
    },
    /// Each node is linked with all others.
    Full,
}

impl Generator {
    /// Checks that there is such a graph with `nodes` nodes, and that it is not too large.
    ///
    /// # Errors
    /// A sentence that names the wrong parameter.
    pub fn check(self, nodes: u32) -> Result<(), String> {
        let count = f64::from(nodes);
        let links = match self {
            Self::Ring { degree } | Self::WattsStrogatz { degree, .. } if degree % 2 == 1 => {
                return Err(format!("`degree` must be even, because a ring has two sides: it is {degree}"));
            }
            Self::Ring { degree } | Self::WattsStrogatz { degree, .. } | Self::RandomRegular { degree }
                if degree >= nodes =>
            {
                return Err(format!(
                    "`degree` is {degree}, which needs more than the {nodes} nodes of the cluster"
                ));
            }
            Self::RandomRegular { degree } if degree % 2 == 1 && nodes % 2 == 1 => {
                return Err(format!(
                    "{nodes} nodes cannot all have {degree} neighbours: one of both numbers must be even"
                ));
            }
            Self::BarabasiAlbert { links } if links >= nodes => {
                return Err(format!(
                    "`links` is {links}, which needs more than the {nodes} nodes of the cluster"
                ));
            }
            Self::Grid { columns: 0, .. } | Self::Tree { children: 0 } => {
                return Err("`columns` and `children` must be at least 1".into());
            }
            Self::Grid { columns, is_torus: true } if !nodes.is_multiple_of(columns) => {
                return Err(format!(
                    "a torus needs full rows, but {nodes} nodes do not fill rows of {columns} `columns`"
                ));
            }
            Self::ErdosRenyi { probability } if !(0.0..=1.0).contains(&probability) => {
                return Err(format!("`degree` must not exceed the {} other nodes", nodes.saturating_sub(1)));
            }
            Self::Ring { degree } | Self::WattsStrogatz { degree, .. } | Self::RandomRegular { degree } => {
                count * f64::from(degree) / 2.0
            }
            Self::Grid { .. } | Self::Tree { .. } => 2.0 * count,
            Self::ErdosRenyi { probability } => probability * count * (count - 1.0) / 2.0,
            Self::Full => count * (count - 1.0) / 2.0,
            Self::BarabasiAlbert { links } => count * f64::from(links),
        };
        match links > LINKS_MAX as f64 {
            true => Err(format!(
                "the overlay would have about {links:.0} links, and may have at most {LINKS_MAX}"
            )),
            false => Ok(()),
        }
    }

    /// Returns true if the graph differs from seed to seed.
    #[must_use]
    pub const fn is_random(self) -> bool {
        !matches!(self, Self::Ring { .. } | Self::Grid { .. } | Self::Tree { .. } | Self::Full)
    }

    /// Makes the overlay of the run with this seed. The same seed gives the same overlay on every machine.
    ///
    /// # Panics
    /// If [`check`](Self::check) refuses the parameters.
    #[must_use]
    pub fn draw(self, nodes: u32, seed: u64) -> Overlay {
        assert_eq!(self.check(nodes), Ok(()));
        let draws = &mut Draws { roll: Keys::from_seed(seed).roll(Purpose::Layout).clone(), count: 0 };
        let links = match self {
            Self::Ring { degree } => ring(nodes, degree),
            Self::Grid { columns, is_torus } => grid(nodes, columns, is_torus),
            Self::Tree { children } => (1..nodes).map(|node| link((node - 1) / children, node)).collect(),
            Self::Full => (0..nodes).flat_map(|node| (0..node).map(move |lower| link(lower, node))).collect(),
            Self::RandomRegular { degree } => random_regular(nodes, degree, draws),
            Self::ErdosRenyi { probability } => erdos_renyi(nodes, probability, draws),
            Self::BarabasiAlbert { links } => barabasi_albert(nodes, links, draws),
            Self::WattsStrogatz { degree, rewire } => watts_strogatz(nodes, degree, rewire, draws),
        };
        Overlay::new(nodes, &links)
    }
}

/// The draws for one overlay. The address of each is its number.
struct Draws {
    roll: Roll,
    count: u64,
}

impl Draws {
    /// Nothing else draws at this address.
    const ADDRESS: u64 = 0xE0 << 56;

    const fn bits(&mut self) -> u64 {
        self.count += 1;
        self.roll.next(self.roll.at(Self::ADDRESS, self.count))
    }

    const fn below(&mut self, bound: usize) -> usize {
        ((self.bits() as u128 * bound as u128) >> u64::BITS) as usize
    }

    /// A number from 0 to 1, without 1.
    fn share(&mut self) -> f64 {
        (self.bits() >> (u64::BITS - f64::MANTISSA_DIGITS)) as f64 / (1_u64 << f64::MANTISSA_DIGITS) as f64
    }
}

const fn link(one: u32, other: u32) -> Link {
    [NodeId(one), NodeId(other)]
}

/// The shortest links come first.
fn ring(nodes: u32, degree: u32) -> Vec<Link> {
    (1..=degree / 2).flat_map(|step| (0..nodes).map(move |node| link(node, (node + step) % nodes))).collect()
}

fn grid(nodes: u32, columns: u32, is_torus: bool) -> Vec<Link> {
    let mut links = Vec::new();
    for node in 0..nodes {
        let column = node % columns;
        if column + 1 < columns && node + 1 < nodes {
            links.push(link(node, node + 1));
        } else if is_torus {
            links.push(link(node, node - column));
        }
        if columns < nodes - node {
            links.push(link(node, node + columns));
        } else if is_torus {
            links.push(link(node, column));
        }
    }
    links
}

fn random_regular(nodes: u32, degree: u32, draws: &mut Draws) -> Vec<Link> {
    // Pairing rarely succeeds in a dense graph. Its complement is a sparse regular graph.
    if degree > nodes / 2 {
        let mut absent = LinkSet::new(nodes, degree);
        random_regular(nodes, nodes - 1 - degree, draws).into_iter().for_each(|link| _ = absent.take(link));
        let all = (0..nodes).flat_map(|one| (0..one).map(move |other| link(one, other)));
        return all.filter(|link| absent.can_take(*link)).collect();
    }
    loop {
        if let Some(links) = pair_stubs(nodes, degree, draws) {
            return links;
        }
    }
}

/// Gives each node `degree` stubs, and links random pairs of them, unless they make a loop or a second link. Returns `None` if
/// only such pairs are left.
fn pair_stubs(nodes: u32, degree: u32, draws: &mut Draws) -> Option<Vec<Link>> {
    /// After this many useless pairs in a row, all pairs are examined.
    const MISSES_MAX: u32 = 100;
    let FirstRound { mut links, mut stubs } = pair_all_stubs(nodes, degree, draws);
    // Only the links between nodes that still have stubs can be in the way.
    let open: NodeSet = stubs.iter().copied().map(NodeId).collect();
    let mut set = LinkSet::new(nodes, degree);
    let mut misses = 0;
    links
        .iter()
        .filter(|link| link.iter().all(|node| open.contains(*node)))
        .for_each(|link| _ = set.take(*link));
    while !stubs.is_empty() {
        let (one, other) = (draws.below(stubs.len()), draws.below(stubs.len()));
        let pair = link(stubs[one], stubs[other]);
        misses += 1;
        if set.take(pair) {
            links.push(pair);
            // The later one goes first, because a removal moves the last stub.
            stubs.swap_remove(one.max(other));
            stubs.swap_remove(one.min(other));
            misses = 0;
        } else if misses == MISSES_MAX {
            let has_partner = |one: &u32| stubs.iter().any(|other| set.can_take(link(*one, *other)));
            if !stubs.iter().any(has_partner) {
                return None;
            }
            misses = 0;
        }
    }
    Some(links)
}

struct FirstRound {
    links: Vec<Link>,
    /// The stubs whose pairs were loops or second links.
    stubs: Vec<u32>,
}

/// Pairs all stubs at once, which is several times faster than pair by pair. In a sparse graph, only a few are left over.
fn pair_all_stubs(nodes: u32, degree: u32, draws: &mut Draws) -> FirstRound {
    let mut all: Vec<u32> = (0..nodes).flat_map(|node| std::iter::repeat_n(node, degree as usize)).collect();
    for end in (1..all.len()).rev() {
        all.swap(end, draws.below(end + 1));
    }
    let mut links: Vec<Link> =
        all.as_chunks().0.iter().map(|&[one, other]| LinkSet::key(link(one, other))).collect();
    links.sort_unstable_by_key(|[one, other]| u64::from(one.0) << u32::BITS | u64::from(other.0));
    let (mut stubs, mut last) = (Vec::new(), None);
    links.retain(|&link| {
        let is_useless = link[0] == link[1] || last.replace(link) == Some(link);
        if is_useless {
            stubs.extend(link.map(|node| node.0));
        }
        !is_useless
    });
    FirstRound { links, stubs }
}

/// Walks through all pairs, and jumps over a geometric number of them to the next link. So the time depends only on the links.
fn erdos_renyi(nodes: u32, probability: f64, draws: &mut Draws) -> Vec<Link> {
    let mut links = Vec::new();
    if probability == 0.0 {
        return links;
    }
    // The next pair is that of `node` and `earlier`. Node n has n earlier nodes.
    let (mut node, mut earlier) = (1, 0_u64);
    loop {
        earlier = earlier.saturating_add((libm::log1p(-draws.share()) / libm::log1p(-probability)) as u64);
        while node < nodes && earlier >= u64::from(node) {
            earlier -= u64::from(node);
            node += 1;
        }
        if node >= nodes {
            return links;
        }
        links.push(link(node, earlier as u32));
        earlier += 1;
    }
}

fn barabasi_albert(nodes: u32, each: u32, draws: &mut Draws) -> Vec<Link> {
    let mut links: Vec<Link> =
        (0..=each).flat_map(|one| (0..one).map(move |other| link(one, other))).collect();
    // The last node that has chosen each node. Node 0 chooses none.
    let mut chosen_by = vec![0; nodes as usize];
    for node in each + 1..nodes {
        let earlier = links.len();
        while links.len() < earlier + each as usize {
            // Each node is the end of as many links as its degree says.
            let end = links.as_flattened()[draws.below(2 * earlier)];
            if std::mem::replace(&mut chosen_by[end.0 as usize], node) != node {
                links.push(link(node, end.0));
            }
        }
    }
    links
}

fn watts_strogatz(nodes: u32, degree: u32, rewire: f64, draws: &mut Draws) -> Vec<Link> {
    let mut links = ring(nodes, degree);
    let mut set = LinkSet::new(nodes, degree);
    links.iter().for_each(|link| _ = set.take(*link));
    let mut degrees = vec![degree; nodes as usize];
    for moved in &mut links {
        let [near, far] = *moved;
        // A node that is linked to all others has no new end to choose.
        if draws.share() >= rewire || degrees[near.0 as usize] == nodes - 1 {
            continue;
        }
        moved[1] = set.first_free(near, || NodeId(draws.below(nodes as usize) as u32));
        set.take(*moved);
        set.remove([near, far]);
        degrees[far.0 as usize] -= 1;
        degrees[moved[1].0 as usize] += 1;
    }
    links
}
