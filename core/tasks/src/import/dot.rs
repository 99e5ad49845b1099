//! Task graphs in DOT, as the generator daggen and SimGrid write them.

use std::iter::Peekable;
use std::vec::IntoIter;

use seedbed_contract::Duration;
use seedbed_contract::import::dot::{Token, tokens};
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::Bytes;

use super::files::nanos;
use super::{ImportError, Workflow, excerpt};
use crate::dag::{Edge, Task, TaskGraph};

/// The number of operations that take one unit of time.
const OPERATIONS: f64 = 1e9;
/// The usual attributes of Graphviz that are numbers, and say nothing about the tasks.
const FOR_DRAWING: [&str; 9] =
    ["arrowsize", "fontsize", "height", "margin", "minlen", "nodesep", "penwidth", "ranksep", "width"];

/// Reads a graph. The `size` of a task is its number of operations: a billion take one `unit` of time. A task without a
/// size takes one unit. The `size` of an edge is its data in bytes.
pub(super) fn read(text: &str, unit: Duration) -> Result<Workflow, ImportError> {
    let tokens = tokens(text, "->")?;
    let last = tokens.last().map_or(1, |token| token.line);
    let mut parser = Parser {
        tokens: tokens.into_iter().peekable(),
        last,
        places: OrderedMap::new(),
        names: Vec::new(),
        sizes: Vec::new(),
        edges: Vec::new(),
        other_number: None,
    };
    parser.graph()?;
    let work = |size: &Option<f64>| match size {
        None => Some(unit),
        Some(size) => nanos(size / OPERATIONS * unit.as_secs_f64()),
    };
    let mut tasks = Vec::new();
    for (name, size) in parser.names.into_iter().zip(&parser.sizes) {
        let problem = || format!("the size of `{name}` is not a time that can be counted");
        let work = work(size).ok_or_else(|| ImportError::text(last, 1, problem()))?;
        tasks.push(Task { name, work });
    }
    let graph = TaskGraph::new(tasks, parser.edges);
    let graph = graph.map_err(|error| ImportError::text(last, 1, error.to_string()))?;
    let mut workflow = Workflow::from(graph);
    if let Some(name) = parser.other_number.filter(|_| parser.sizes.iter().all(Option::is_none)) {
        let name = excerpt(&name);
        workflow.doubts.push(format!("no task has a `size`, so each takes one `unit` of time. The attribute {name} is not read: rename it"));
    }
    Ok(workflow)
}

struct Parser {
    tokens: Peekable<IntoIter<Token>>,
    /// The last line of the text.
    last: usize,
    places: OrderedMap<String, u32>,
    names: Vec<String>,
    sizes: Vec<Option<f64>>,
    edges: Vec<Edge>,
    /// The first attribute with a number that is neither `size` nor for drawing.
    other_number: Option<String>,
}

impl Parser {
    fn next(&mut self, expected: &str) -> Result<Token, ImportError> {
        let ends = || ImportError::text(self.last, 1, format!("the text ends, expected {expected}"));
        self.tokens.next().ok_or_else(ends)
    }

    fn take(&mut self, sign: &str) -> bool {
        self.tokens.next_if(|token| token.is(sign)).is_some()
    }

    fn graph(&mut self) -> Result<(), ImportError> {
        while !self.take("{") {
            let token = self.next("`{`")?;
            if token.is_sign {
                return Err(token.wrong("`{`"));
            }
        }
        while !self.take("}") {
            self.statement()?;
        }
        Ok(())
    }

    /// Reads a task, or a chain of tasks.
    fn statement(&mut self) -> Result<(), ImportError> {
        if self.take(";") {
            return Ok(());
        }
        let first = self.next("a task or `}`")?;
        if first.is_sign || first.text == "subgraph" {
            return Err(first.wrong("the name of a task"));
        }
        if self.take("=") {
            return self.next("a value").map(drop);
        }
        if matches!(first.text.as_str(), "graph" | "node" | "edge") {
            return self.size().map(drop);
        }
        let mut chain = vec![self.task(first.text)];
        while self.take("->") {
            let next = self.next("the name of a task")?;
            if next.is_sign {
                return Err(next.wrong("the name of a task"));
            }
            chain.push(self.task(next.text));
        }
        let size = self.size()?;
        let data = Bytes(size.unwrap_or_default() as u64);
        self.edges.extend(chain.windows(2).map(|pair| Edge { from: pair[0], to: pair[1], data }));
        if let ([task], Some(_)) = (chain.as_slice(), size) {
            self.sizes[*task as usize] = size;
        }
        Ok(())
    }

    fn task(&mut self, name: String) -> u32 {
        *self.places.entry(name.clone()).or_insert_with(|| {
            self.names.push(name);
            self.sizes.push(None);
            self.names.len() as u32 - 1
        })
    }

    /// Reads attributes, if there are any. Returns the one with the name `size`.
    fn size(&mut self) -> Result<Option<f64>, ImportError> {
        let mut size = None;
        while self.take("[") {
            while !self.take("]") {
                if self.take(",") || self.take(";") {
                    continue;
                }
                let key = self.next("an attribute or `]`")?;
                if !self.take("=") {
                    return Err(key.wrong("`=` after the name of an attribute"));
                }
                let value = self.next("a value")?;
                if key.text == "size" {
                    let number = value.text.trim().parse().ok().filter(|size| *size >= 0.0);
                    size = Some(number.ok_or_else(|| value.wrong("a size, at least 0"))?);
                } else if value.text.trim().parse::<f64>().is_ok()
                    && !FOR_DRAWING.contains(&key.text.as_str())
                {
                    self.other_number.get_or_insert(key.text);
                }
            }
        }
        Ok(size)
    }
}
