//! Graphs in DOT, the language of Graphviz. Of the attributes, only `size` is kept.

mod tokens;

use std::iter::Peekable;
use std::rc::Rc;
use std::vec::IntoIter;

use seedbed_sort::ColdSort;
use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use super::ImportError;
pub use tokens::Token;
use tokens::tokens;

/// How deep subgraphs may be nested. A file must not decide how far the stack grows.
const DEPTH_MAX: usize = 64;

/// The value of an attribute `size`, as it is written. Defaults give one to many nodes or edges.
pub type Size = Option<Rc<Token>>;

/// A graph, with its defaults applied and its groups of nodes resolved.
#[derive(Debug, Default)]
pub struct Graph {
    /// Whether it is a `digraph`.
    pub is_directed: bool,
    /// The name and the size of each node, in the order in which the text first names them.
    pub nodes: Vec<(String, Size)>,
    /// The places of both ends of each edge, and its size.
    pub edges: Vec<([u32; 2], Size)>,
    /// The other attributes of nodes and edges that have a number as their value.
    pub other_numbers: OrderedSet<String>,
    /// The line on which the graph ends.
    pub last_line: usize,
}

/// The sign of edges in a text that begins like a graph in DOT, such as `strict graph name {`.
fn edge_sign(text: &str) -> Option<&'static str> {
    /// Comments before the graph may have braces, too.
    const BRACES_MAX: usize = 16;
    let head = text.match_indices('{').take(BRACES_MAX).find_map(|(brace, _)| {
        tokens(&text[..=brace], "--").ok().filter(|head| head.last().is_some_and(|last| last.is("{")))
    })?;
    let first = head.iter().find(|token| !token.is_keyword("strict"))?;
    [("graph", "--"), ("digraph", "->")]
        .into_iter()
        .find_map(|(word, sign)| first.is_keyword(word).then_some(sign))
}

/// Whether a text begins like a graph in DOT.
#[must_use]
pub fn is_dot(text: &str) -> bool {
    edge_sign(text).is_some()
}

/// Reads a graph with at most `edges_max` edges.
///
/// # Errors
/// The first mistake, or the first thing whose meaning the result could not keep.
pub fn read(text: &str, edges_max: u64) -> Result<Graph, ImportError> {
    let no_graph = || ImportError::text(1, 1, "expected a graph that begins with `digraph {` or `graph {`");
    let edge_sign = edge_sign(text).ok_or_else(no_graph)?;
    let tokens = tokens(text, edge_sign)?;
    let last_line = tokens.last().map_or(1, |token| token.line);
    let mut parser = Parser {
        strict_edges: tokens[0].is_keyword("strict").then(OrderedMap::new),
        tokens: tokens.into_iter().peekable(),
        edge_sign,
        edges_max,
        places: OrderedMap::new(),
        subgraphs: OrderedMap::new(),
        graph: Graph { is_directed: edge_sign == "->", last_line, ..Graph::default() },
    };
    while !parser.next("`{`")?.is("{") {}
    parser.statements(Scope::default())?;
    match parser.tokens.find(|token| !token.is(";")) {
        Some(more) => Err(more.wrong("nothing after the graph")),
        None => Ok(parser.graph),
    }
}

/// What holds within a graph or subgraph. A subgraph begins with the defaults around it.
#[derive(Clone, Default)]
struct Scope {
    depth: usize,
    node_size: Size,
    edge_size: Size,
}

/// What stands at one end of an edge, or alone: nodes with commas between them, or a subgraph.
struct Group {
    nodes: Vec<u32>,
    is_subgraph: bool,
    /// The name of a subgraph that has stood before. Its earlier nodes are missing here.
    reopened: Option<Token>,
}

struct Parser {
    tokens: Peekable<IntoIter<Token>>,
    edge_sign: &'static str,
    edges_max: u64,
    places: OrderedMap<String, u32>,
    /// In a strict graph, the place of each edge by its ends. There, to write an edge again changes the first one.
    strict_edges: Option<OrderedMap<[u32; 2], usize>>,
    /// For each named subgraph, whether it has set a default size.
    subgraphs: OrderedMap<String, bool>,
    graph: Graph,
}

impl Parser {
    fn next(&mut self, expected: &str) -> Result<Token, ImportError> {
        let ends =
            || ImportError::text(self.graph.last_line, 1, format!("the text ends, expected {expected}"));
        self.tokens.next().ok_or_else(ends)
    }

    fn take(&mut self, sign: &str) -> bool {
        self.tokens.next_if(|token| token.is(sign)).is_some()
    }

    /// Reads up to the `}` of a graph or subgraph. Returns the places of all nodes in it, and whether it has set a default size.
    fn statements(&mut self, mut scope: Scope) -> Result<(Vec<u32>, bool), ImportError> {
        let (mut named, mut has_defaults) = (Vec::new(), false);
        while !self.take("}") {
            if self.take(";") {
                continue;
            }
            let first = self.next("a node or `}`")?;
            if self.take("=") {
                self.next("a value")?;
            } else if first.is_keyword("graph") {
                // The size of a graph is that of its drawing.
                self.attributes()?;
            } else if first.is_keyword("node") || first.is_keyword("edge") {
                if let Some(size) = self.size()? {
                    *(if first.is_keyword("node") { &mut scope.node_size } else { &mut scope.edge_size }) =
                        Some(size);
                    has_defaults = true;
                }
            } else {
                named.extend(self.chain(first, &scope)?);
            }
        }
        named.cold_sort();
        named.dedup();
        Ok((named, has_defaults))
    }

    /// Reads `a -> b -> {c d}`, or a single group, with its attributes. Returns its nodes.
    fn chain(&mut self, first: Token, scope: &Scope) -> Result<Vec<u32>, ImportError> {
        let line = first.line;
        let mut groups = vec![self.group(first, scope)?];
        while self.take(self.edge_sign) {
            let token = self.next("a node")?;
            groups.push(self.group(token, scope)?);
        }
        match (&groups[..], self.size()?) {
            ([_], None) => {}
            ([Group { is_subgraph: true, .. }], Some(size)) => {
                return Err(size.wrong("no size after a subgraph: write `node [size=...]` at its beginning"));
            }
            ([group], size) => {
                group.nodes.iter().for_each(|node| self.graph.nodes[*node as usize].1 = size.clone())
            }
            (_, size) => {
                if let Some(name) = groups.iter().find_map(|group| group.reopened.as_ref()) {
                    return Err(name.wrong("a new name for a subgraph at the end of an edge"));
                }
                for [from, to] in groups.array_windows() {
                    if self.graph.edges.len() as u64 + from.nodes.len() as u64 * to.nodes.len() as u64
                        > self.edges_max
                    {
                        return Err(ImportError::text(
                            line,
                            1,
                            format!("more than {} edges", self.edges_max),
                        ));
                    }
                    for ends in from.nodes.iter().flat_map(|from| to.nodes.iter().map(|to| [*from, *to])) {
                        self.add_edge(ends, &size, scope);
                    }
                }
            }
        }
        Ok(groups.into_iter().flat_map(|group| group.nodes).collect())
    }

    fn add_edge(&mut self, ends: [u32; 2], size: &Size, scope: &Scope) {
        let edges = &mut self.graph.edges;
        let [from, to] = ends;
        let key = if self.graph.is_directed { ends } else { [from.min(to), from.max(to)] };
        let place =
            self.strict_edges.as_mut().map_or(edges.len(), |known| *known.entry(key).or_insert(edges.len()));
        if place == edges.len() {
            edges.push((ends, scope.edge_size.clone()));
        }
        if size.is_some() {
            edges[place].1.clone_from(size);
        }
    }

    /// Reads the group that begins with `token`.
    fn group(&mut self, mut token: Token, scope: &Scope) -> Result<Group, ImportError> {
        let mut name = None;
        if token.is_keyword("subgraph") {
            name = self.tokens.next_if(|name| !name.is_sign);
            token = self.next("`{`")?;
            if !token.is("{") {
                return Err(token.wrong("`{`"));
            }
        }
        if token.is("{") {
            if scope.depth == DEPTH_MAX {
                return Err(token.wrong(&format!("at most {DEPTH_MAX} subgraphs within each other")));
            }
            let (nodes, has_defaults) = self.statements(Scope { depth: scope.depth + 1, ..scope.clone() })?;
            let reopened =
                match name.map(|name| (self.subgraphs.insert(name.text.clone(), has_defaults), name)) {
                    Some((Some(true), name)) => {
                        return Err(name.wrong("a new name after a subgraph with a default size"));
                    }
                    Some((Some(false), name)) => Some(name),
                    _ => None,
                };
            return Ok(Group { nodes, is_subgraph: true, reopened });
        }
        let mut nodes = vec![self.node(&token, scope)?];
        while self.take(",") {
            let token = self.next("a node")?;
            nodes.push(self.node(&token, scope)?);
        }
        Ok(Group { nodes, is_subgraph: false, reopened: None })
    }

    /// Reads the rest of the node that `token` names, and returns its place.
    fn node(&mut self, token: &Token, scope: &Scope) -> Result<u32, ImportError> {
        let is_other_edge = !token.is_quoted && (token.text.contains("->") || token.text.contains("--"));
        if token.is_sign || is_other_edge {
            return Err(token.wrong(&format!("a node, and `{}` between nodes", self.edge_sign)));
        }
        // A port after a colon only says where an edge is drawn.
        let (name, mut port) = match token.text.split_once(':').filter(|_| !token.is_quoted) {
            Some((name, port)) => (name, Some(port.to_owned())),
            None => (token.text.as_str(), None),
        };
        // Quotes and spaces split a port into several words. A word that ends with its colon has the port's name in the next one.
        loop {
            if port.is_some_and(|port| port.is_empty() || port.ends_with(':')) {
                self.next("a port")?;
            }
            port = self
                .tokens
                .next_if(|next| !next.is_quoted && next.text.starts_with(':'))
                .map(|next| next.text);
            if port.is_none() {
                break;
            }
        }
        // As in Graphviz, a node gets the defaults of the place that first names it.
        Ok(*self.places.entry(name.to_owned()).or_insert_with(|| {
            self.graph.nodes.push((name.to_owned(), scope.node_size.clone()));
            self.graph.nodes.len() as u32 - 1
        }))
    }

    /// Reads the attributes of nodes or edges, and returns their size.
    fn size(&mut self) -> Result<Size, ImportError> {
        let mut size = None;
        for (name, value) in self.attributes()? {
            if name == "size" {
                size = Some(Rc::new(value));
            } else if value.text.trim().parse::<f64>().is_ok() {
                self.graph.other_numbers.insert(name);
            }
        }
        Ok(size)
    }

    /// Reads lists of attributes, if there are any.
    fn attributes(&mut self) -> Result<Vec<(String, Token)>, ImportError> {
        let mut attributes = Vec::new();
        while self.take("[") {
            while !self.take("]") {
                if self.take(",") || self.take(";") {
                    continue;
                }
                let name = self.next("an attribute or `]`")?;
                if !self.take("=") {
                    return Err(name.wrong("`=` after the name of an attribute"));
                }
                attributes.push((name.text, self.next("a value")?));
            }
        }
        Ok(attributes)
    }
}
