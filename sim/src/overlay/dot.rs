//! Graphs in DOT, the language of Graphviz. Attributes do not matter here.

use std::iter::Peekable;
use std::vec::IntoIter;

use seedbed_contract::import::ImportError;
use seedbed_contract::import::dot::{Token, tokens};
use seedbed_sort::ColdSort;

use super::{GraphFile, LINKS_MAX};

/// How deep subgraphs may be nested. A file must not decide how far the stack grows.
const DEPTH_MAX: usize = 64;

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

pub(super) fn is_dot(text: &str) -> bool {
    edge_sign(text).is_some()
}

pub(super) fn read(text: &str) -> Result<GraphFile, ImportError> {
    let edge = edge_sign(text).unwrap_or("--");
    let tokens = tokens(text, edge)?;
    let last_line = tokens.last().map_or(1, |token| token.line);
    let mut parser =
        Parser { tokens: tokens.into_iter().peekable(), last_line, edge, file: GraphFile::default() };
    while !parser.next("`{`")?.is("{") {}
    parser.statements(0)?;
    parser.file.is_directed = edge == "->";
    Ok(parser.file)
}

struct Parser {
    tokens: Peekable<IntoIter<Token>>,
    last_line: usize,
    edge: &'static str,
    file: GraphFile,
}

impl Parser {
    fn next(&mut self, expected: &str) -> Result<Token, ImportError> {
        let ends = || ImportError::text(self.last_line, 1, format!("the text ends, expected {expected}"));
        self.tokens.next().ok_or_else(ends)
    }

    fn take(&mut self, sign: &str) -> bool {
        self.tokens.next_if(|token| token.is(sign)).is_some()
    }

    /// Reads up to the `}` of a graph or subgraph. Returns the places of all nodes in it.
    fn statements(&mut self, depth: usize) -> Result<Vec<usize>, ImportError> {
        let mut named = Vec::new();
        while !self.take("}") {
            if self.take(";") {
                continue;
            }
            let first = self.next("a node or `}`")?;
            if self.take("=") {
                self.next("a value")?;
            } else if !["graph", "node", "edge"].iter().any(|keyword| first.is_keyword(keyword)) {
                self.chain(first, depth, &mut named)?;
            }
            while self.take("[") {
                while !self.next("`]`")?.is("]") {}
            }
        }
        named.cold_sort();
        named.dedup();
        Ok(named)
    }

    /// Reads `a -- b -- {c d}`, or a single end, and adds its nodes to `named`.
    fn chain(&mut self, first: Token, depth: usize, named: &mut Vec<usize>) -> Result<(), ImportError> {
        let mut before = self.end(first, depth)?;
        named.extend(&before);
        while self.take(self.edge) {
            let token = self.next("a node")?;
            let line = token.line;
            let after = self.end(token, depth)?;
            if self.file.links.len() as u64 + before.len() as u64 * after.len() as u64 > LINKS_MAX {
                return Err(ImportError::text(line, 1, format!("more than {LINKS_MAX} links")));
            }
            self.file.links.extend(before.iter().flat_map(|one| after.iter().map(|other| [*one, *other])));
            named.extend(&after);
            before = after;
        }
        Ok(())
    }

    /// Reads a subgraph, or nodes with commas between them. It begins with `token`.
    fn end(&mut self, mut token: Token, depth: usize) -> Result<Vec<usize>, ImportError> {
        if token.is_keyword("subgraph") {
            self.tokens.next_if(|name| !name.is_sign);
            token = self.next("`{`")?;
        }
        if token.is("{") {
            return match depth < DEPTH_MAX {
                true => self.statements(depth + 1),
                false => Err(token.wrong(&format!("at most {DEPTH_MAX} subgraphs within each other"))),
            };
        }
        let mut nodes = vec![self.node(&token)?];
        while self.take(",") {
            let token = self.next("a node")?;
            nodes.push(self.node(&token)?);
        }
        Ok(nodes)
    }

    /// Reads the rest of the node that `token` names, and returns its place.
    fn node(&mut self, token: &Token) -> Result<usize, ImportError> {
        let is_other_edge = !token.is_quoted && (token.text.contains("->") || token.text.contains("--"));
        if token.is_sign || is_other_edge {
            return Err(token.wrong(&format!("a node, and `{}` between nodes", self.edge)));
        }
        // A port after a colon only says where an edge is drawn.
        let (id, mut port) = match token.text.split_once(':').filter(|_| !token.is_quoted) {
            Some((id, port)) => (id, Some(port.to_owned())),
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
                return Ok(self.file.add(id));
            }
        }
    }
}
