//! Task graphs in DOT, as the generator daggen and SimGrid write them.

use seedbed_contract::Duration;
use seedbed_contract::import::dot::{self, Size};
use seedbed_contract::settings::Bytes;

use super::files::nanos;
use super::{ImportError, Workflow, excerpt};
use crate::dag::{EDGES_MAX, Edge, Task, TaskGraph};

/// The number of operations that take one unit of time.
const OPERATIONS: f64 = 1e9;
/// The usual attributes of Graphviz that are numbers, and say nothing about the tasks.
const FOR_DRAWING: [&str; 9] =
    ["arrowsize", "fontsize", "height", "margin", "minlen", "nodesep", "penwidth", "ranksep", "width"];

/// Reads a graph. The `size` of a task is its number of operations: a billion take one `unit` of time. A task without a
/// size takes one unit. The `size` of an edge is its data in bytes.
pub(super) fn read(text: &str, unit: Duration) -> Result<Workflow, ImportError> {
    let graph = dot::read(text, EDGES_MAX as u64)?;
    let wrong = |problem: String| ImportError::text(graph.last_line, 1, problem);
    if !graph.is_directed {
        return Err(ImportError::text(
            1,
            1,
            "the edges of a workflow need a direction: write `digraph` and `->`",
        ));
    }
    let mut has_sizes = false;
    let mut tasks = Vec::new();
    for (name, size) in graph.nodes {
        let operations = number(&size)?;
        has_sizes |= operations.is_some();
        let work =
            operations.map_or(Some(unit), |operations| nanos(operations / OPERATIONS * unit.as_secs_f64()));
        let work =
            work.ok_or_else(|| wrong(format!("the size of `{name}` is not a time that can be counted")))?;
        tasks.push(Task { name, work });
    }
    let mut edges = Vec::new();
    for ([from, to], size) in graph.edges {
        edges.push(Edge { from, to, data: Bytes(number(&size)?.unwrap_or_default() as u64) });
    }
    let mut workflow =
        Workflow::from(TaskGraph::new(tasks, edges).map_err(|error| wrong(error.to_string()))?);
    if !has_sizes
        && let Some(name) = graph.other_numbers.iter().find(|name| !FOR_DRAWING.contains(&name.as_str()))
    {
        let name = excerpt(name);
        workflow.doubts.push(format!("no task has a `size`, so each takes one `unit` of time. The attribute {name} is not read: rename it"));
    }
    Ok(workflow)
}

/// Graphviz writes an empty text for a size that is not set.
fn number(size: &Size) -> Result<Option<f64>, ImportError> {
    let Some(size) = size.as_ref().filter(|size| !size.text.is_empty()) else { return Ok(None) };
    let number = size.text.trim().parse().ok().filter(|number| *number >= 0.0);
    number.map(Some).ok_or_else(|| size.wrong("a size, at least 0"))
}
