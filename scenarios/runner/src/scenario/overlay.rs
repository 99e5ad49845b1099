//! `[overlay]`: the graph that gives each node its neighbours.

use std::cell::RefCell;
use std::sync::{Arc, OnceLock};

use seedbed_contract::settings::{Probability, Problem, Spanned};
use seedbed_contract::{Overlay, variants};
use seedbed_sim::distribution::Files;
use seedbed_sim::overlay::{Figures, Generator, GraphFile};

use super::{Cluster, NODES_MAX};

variants! {
    /// The graph that gives each node its neighbours.
    #[non_exhaustive]
    pub enum OverlaySpec by "kind" {
        /// The nodes form a circle, in the order of their numbers.
        Ring {
            /// The number of neighbours: the nearest nodes, half of them on each side.
            degree: u32 = 2, in 2..=NODES_MAX;
        }
        /// The nodes form a chain, in the order of their numbers.
        Line {}
        /// Each node is a neighbour of all others.
        Full {}
        /// The nodes fill the rows of a grid, and are linked along rows and columns.
        Grid {
            /// The length of a row. Default: the square root of the nodes, rounded up.
            columns: Option<u32> = None, in 1..=NODES_MAX;
            /// Whether the ends of each row and each column are linked, too.
            torus: bool = false;
        }
        /// Node 0 is the root, and the other nodes fill the levels in order.
        Tree {
            /// The number of children of an inner node.
            children: u32 = 2, in 1..=NODES_MAX;
        }
        /// A random graph in which all nodes have the same number of neighbours.
        RandomRegular {
            /// The number of neighbours.
            degree: u32, in 1..=NODES_MAX;
        }
        /// Each pair of nodes is linked independently of the others. Write one of the two keys.
        ErdosRenyi {
            /// The mean number of neighbours.
            degree: Option<f64> = None, in 0.0..=1e7;
            /// The probability of each link.
            probability: Option<Probability> = None;
        }
        /// A scale-free graph: each node links to earlier ones, and chooses them in proportion to their degrees.
        BarabasiAlbert {
            /// The number of links that each node makes. The mean degree is about twice that.
            links: u32, in 1..=NODES_MAX;
        }
        /// A small world: a ring in which some links get a random node as their new far end.
        WattsStrogatz {
            /// The number of neighbours in the ring.
            degree: u32, in 2..=NODES_MAX;
            /// The probability that a link is moved.
            rewire: Probability;
        }
        /// The graph of a file.
        File {
            /// A list of edges, or a graph in GraphML, GML, DOT, Matrix Market, Pajek or DIMACS.
            file: Spanned<String>;
            /// Whether each link of a directed graph makes both of its ends neighbours. Such a file needs this key.
            undirected: bool = false;
        }
    }
}

/// An overlay that fits its cluster.
#[derive(Clone, Debug)]
pub(crate) enum OverlayPlan {
    Drawn { generator: Generator, nodes: u32 },
    Fixed(Arc<Graph>),
}

/// An overlay, and its figures once somebody has asked for them.
#[derive(Debug)]
pub(crate) struct Graph {
    pub(crate) overlay: Arc<Overlay>,
    figures: OnceLock<Figures>,
}

impl Graph {
    fn new(overlay: Overlay) -> Arc<Self> {
        Arc::new(Self { overlay: overlay.into(), figures: OnceLock::new() })
    }

    pub(crate) fn figures(&self) -> Figures {
        *self.figures.get_or_init(|| Figures::of(&self.overlay))
    }
}

/// All that a drawn overlay depends on.
#[derive(Clone, Copy, PartialEq)]
struct Recipe {
    generator: Generator,
    nodes: u32,
    seed: u64,
}

thread_local! {
    /// The overlay that this thread has drawn last. Repetitions of a run need it again, and so do all seeds of a regular graph.
    static LAST: RefCell<Option<(Recipe, Arc<Graph>)>> = const { RefCell::new(None) };
}

impl OverlayPlan {
    pub(crate) fn new(
        spec: &Spanned<OverlaySpec>,
        cluster: &Cluster,
        files: &dyn Files,
    ) -> Result<Self, Problem> {
        let nodes = cluster.nodes;
        let generator = match &spec.value {
            OverlaySpec::File { file, undirected } => {
                return read(file, *undirected, cluster, files).map(Self::Fixed);
            }
            &OverlaySpec::Ring { degree } => Generator::Ring { degree },
            &OverlaySpec::Grid { columns, torus } => {
                let side = nodes.saturating_sub(1).isqrt() + 1;
                Generator::Grid { columns: columns.unwrap_or(side), is_torus: torus }
            }
            OverlaySpec::Line {} => Generator::Tree { children: 1 },
            OverlaySpec::Full {} => Generator::Full,
            &OverlaySpec::Tree { children } => Generator::Tree { children },
            &OverlaySpec::RandomRegular { degree } => Generator::RandomRegular { degree },
            OverlaySpec::ErdosRenyi { degree: Some(degree), probability: None } => {
                Generator::ErdosRenyi { probability: degree / f64::from(nodes.saturating_sub(1).max(1)) }
            }
            OverlaySpec::ErdosRenyi { degree: None, probability: Some(probability) } => {
                Generator::ErdosRenyi { probability: share(*probability) }
            }
            OverlaySpec::ErdosRenyi { .. } => {
                return Err(Problem::new(spec.span, "`erdos-renyi` needs either `degree` or `probability`"));
            }
            &OverlaySpec::BarabasiAlbert { links } => Generator::BarabasiAlbert { links },
            &OverlaySpec::WattsStrogatz { degree, rewire } => {
                Generator::WattsStrogatz { degree, rewire: share(rewire) }
            }
        };
        generator.check(nodes).map_err(|message| Problem::new(spec.span, message))?;
        Ok(Self::Drawn { generator, nodes })
    }

    /// The overlay of the run with this seed.
    pub(crate) fn of_seed(&self, seed: u64) -> Arc<Overlay> {
        self.graph(seed).overlay.clone()
    }

    pub(crate) fn graph(&self, seed: u64) -> Arc<Graph> {
        let (generator, nodes) = match *self {
            Self::Drawn { generator, nodes } => (generator, nodes),
            Self::Fixed(ref graph) => return graph.clone(),
        };
        let recipe = Recipe { generator, nodes, seed: if generator.is_random() { seed } else { 0 } };
        LAST.with_borrow_mut(|last| {
            // The old one goes first, so that two large overlays are never in memory together.
            last.take_if(|(known, _)| *known != recipe);
            last.get_or_insert_with(|| (recipe, Graph::new(generator.draw(nodes, seed)))).1.clone()
        })
    }
}

fn share(probability: Probability) -> f64 {
    probability.parts() as f64 / u64::MAX as f64
}

fn read(
    file: &Spanned<String>,
    undirected: bool,
    cluster: &Cluster,
    files: &dyn Files,
) -> Result<Arc<Graph>, Problem> {
    let wrong = |message: String| Problem::new(file.span, format!("{}: {message}", file.value));
    let key = format!("{:?} {undirected} {} {:?}", file.value, cluster.nodes, cluster.names);
    files.shared_reading(file, &key, || {
        let unreadable =
            |error| Problem::new(file.span, error).expected("a file, relative to the scenario's folder");
        let graph = GraphFile::parse(&files.read(file).map_err(unreadable)?).map_err(wrong)?;
        if graph.is_directed() && !undirected {
            let problem =
                wrong("the graph is directed, but the links of an overlay have no direction".into());
            return Err(problem.help("say `undirected = true` to make both ends of each link neighbours"));
        }
        let overlay = graph.overlay(cluster.nodes, &cluster.names).map_err(wrong)?;
        Ok((Graph::new(overlay), graph.reading()))
    })
}
