//! A graph as a file has it, and the numbers that its nodes get in a cluster.
//!
//! # Formats
//!
//! - Edge list: spaces, tabs, commas, semicolons or `|` separate the nodes. Headers such as `source,target`, `from,to` or
//!   `V1,V2` name the columns of the ends, in any position. Without headers, the first two columns count. Further columns, lines
//!   that begin with `%`, and comments after `#` are skipped. A `#` within a name, as in `peer#1`, begins no comment. A list
//!   always counts as undirected.
//! - KONECT: an edge list. After `% bip`, each column has its own nodes, and those of the first column come first.
//! - GraphML, GML, Pajek and DIMACS: the nodes, the edges and arcs, and any labels of nodes.
//! - DOT: nodes, chains such as `a -- b -- c`, and subgraphs. Attributes and ports are ignored.
//! - Matrix Market: a square matrix in the format `coordinate`. Each entry is a link. A `general` matrix that is not symmetric
//!   is directed.
//!
//! These are refused: adjacency lists and matrices, JSON, arrows or dashes between nodes, a first line that counts nodes and
//! links, and a third column that seems to hold nodes.

use seedbed_contract::import::dot;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{NodeId, Overlay};
use seedbed_sort::ColdSort;

use super::{edge_list, numbered};
use crate::distribution::Reading;
use crate::topology::gml;
use crate::topology::graphml::outline::outline;

/// The nodes and links of a file.
#[derive(Clone, Debug, Default)]
pub struct GraphFile {
    /// The place of each node by its id. Places follow the order in which the file first names the nodes.
    places: OrderedMap<String, usize>,
    /// The labels of the nodes that have one, by their places.
    labels: OrderedMap<usize, String>,
    /// The places of both ends.
    pub(crate) links: Vec<[usize; 2]>,
    pub(crate) is_directed: bool,
    form: &'static str,
    /// The columns with the ends, in a list of edges.
    pub(super) columns: Vec<String>,
    /// What may have been read otherwise than it is meant.
    pub(super) doubts: Vec<String>,
}

impl GraphFile {
    /// Reads GraphML, GML, DOT, Matrix Market, Pajek, DIMACS or a list of edges. The content tells which one it is.
    ///
    /// # Errors
    /// A sentence that names the wrong line.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim_start_matches('\u{feff}');
        if text.trim_start().starts_with('<') {
            outline(text).map(|file| file.in_form("GraphML")).map_err(|error| error.to_string())
        } else if gml::is_gml(text) {
            gml::read_as_graphml(text, outline)
                .map(|file| file.in_form("GML"))
                .map_err(|error| error.to_string())
        } else if dot::is_dot(text) {
            dot::read(text, super::LINKS_MAX).map(Self::of_dot).map_err(|error| error.to_string())
        } else {
            numbered::read(text).unwrap_or_else(|| edge_list::read(text)).map_err(|error| error.to_string())
        }
    }

    fn of_dot(graph: dot::Graph) -> Self {
        Self {
            places: graph.nodes.into_iter().map(|(name, _)| name).zip(0..).collect(),
            links: graph.edges.into_iter().map(|(ends, _)| ends.map(|place| place as usize)).collect(),
            is_directed: graph.is_directed,
            form: "DOT",
            ..Self::default()
        }
    }

    pub(super) fn in_form(self, form: &'static str) -> Self {
        Self { form, ..self }
    }

    pub(super) fn nodes(&self) -> usize {
        self.places.len()
    }

    /// How the file was read.
    #[must_use]
    pub fn reading(&self) -> Reading {
        let id = |place: usize| self.places.iter().find(|(_, own)| **own == place).map_or("", |(id, _)| id);
        let mut reading = Reading::new(self.form, self.links.len(), "edge")
            .with_columns(self.columns.clone())
            .with_first_rows(self.links.iter().map(|ends| ends.map(id).join(" to ")))
            .with_remark(format!("{} nodes", self.nodes()));
        reading.doubts.clone_from(&self.doubts);
        reading
    }

    /// Whether the file says that some of its links have a direction. An overlay ignores that.
    #[must_use]
    pub const fn is_directed(&self) -> bool {
        self.is_directed
    }

    /// Makes the overlay of a cluster whose first nodes have these names. The first of these rules that fits numbers the nodes:
    ///
    /// 1. If the cluster has the names of all nodes of the file, as their ids or as their labels, each node is its namesake.
    /// 2. If all labels, or else all ids, are whole numbers, the nodes follow their order.
    /// 3. The nodes follow the order in which the file first names them.
    ///
    /// # Errors
    /// If the file has another number of nodes than the cluster, or only some of its nodes have namesakes.
    pub fn overlay(&self, nodes: u32, names: &[String]) -> Result<Overlay, String> {
        if self.places.len() != nodes as usize {
            return Err(format!(
                "the file has {} nodes, but `cluster.nodes` is {nodes} (read as: {})",
                self.nodes(),
                self.reading()
            ));
        }
        let numbers = self.by_names(names)?.or_else(|| {
            // NetworkX counts the ids of GML up, and keeps its own numbers as labels.
            let labels = self.labels.iter().map(|(place, label)| (label, place));
            self.by_numbers(labels).or_else(|| self.by_numbers(self.places.iter()))
        });
        let node = |place: usize| numbers.as_ref().map_or(NodeId(place as u32), |numbers| numbers[place]);
        Ok(Overlay::new(nodes, &self.links.iter().map(|ends| ends.map(node)).collect::<Vec<_>>()))
    }

    /// The node of each place, or `None` if the file and the cluster have no name in common.
    fn by_names(&self, names: &[String]) -> Result<Option<Vec<NodeId>>, String> {
        let mut unused: OrderedMap<&String, NodeId> = names.iter().zip((0..).map(NodeId)).collect();
        let (mut nodes, mut stranger) = (vec![NodeId(0); self.places.len()], None);
        for (id, place) in &self.places {
            match unused.remove(id).or_else(|| unused.remove(self.labels.get(place)?)) {
                Some(node) => nodes[*place] = node,
                None => stranger = Some(self.labels.get(place).unwrap_or(id)),
            }
        }
        match stranger {
            None => Ok(Some(nodes)),
            Some(_) if unused.len() == names.len() => Ok(None),
            Some(name) => {
                Err(format!("`cluster.names` has the names of some nodes of the file, but not {name:?}"))
            }
        }
    }

    /// The node of each place, in the order of these names. `None` unless each place has a whole number as its name.
    fn by_numbers<'a>(&self, names: impl Iterator<Item = (&'a String, &'a usize)>) -> Option<Vec<NodeId>> {
        // Seedbed and igraph write `n7`.
        let numbered =
            |(id, place): (&String, &usize)| Some((id.trim_start_matches('n').parse().ok()?, *place));
        let mut places: Vec<(i64, usize)> = names.map(numbered).collect::<Option<_>>()?;
        if places.len() < self.places.len() {
            return None;
        }
        places.cold_sort();
        let mut nodes = vec![NodeId(0); places.len()];
        places.into_iter().zip(0..).for_each(|((_, place), number)| nodes[place] = NodeId(number));
        Some(nodes)
    }

    /// The place of the node with this id.
    pub(crate) fn find(&self, id: &str) -> Option<usize> {
        self.places.get(id).copied()
    }

    /// The place of the node with this id, which is added if it is new.
    pub(crate) fn add(&mut self, id: &str) -> usize {
        self.find(id).unwrap_or_else(|| {
            self.places.insert(id.into(), self.places.len());
            self.places.len() - 1
        })
    }

    pub(crate) fn add_labelled(&mut self, id: &str, label: Option<&str>) {
        let place = self.add(id);
        self.labels.extend(label.map(|label| (place, label.into())));
    }
}
