//! Task graphs: tasks and their dependencies.

use petgraph::algo::toposort;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::EdgeRef;
use petgraph::{Direction, Incoming, Outgoing};
use seedbed_contract::Duration;
use seedbed_contract::settings::Bytes;
use seedbed_sort::ColdSort;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The maximum number of tasks in a graph.
pub const TASKS_MAX: usize = 1_000_000;
/// The maximum number of edges in a graph.
pub const EDGES_MAX: usize = 10_000_000;
/// The maximum length of a task's name, in bytes.
pub const NAME_MAX: usize = 1_024;

/// A task, which one processor runs without interruption.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Task {
    /// The name of the task, unique in its graph.
    pub name: String,
    /// The CPU time that the task takes at speed 1.
    pub work: Duration,
}

/// A dependency: the task `to` needs data of the task `from`, and cannot start before it has them.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Edge {
    /// The index of the task that produces the data.
    pub from: u32,
    /// The index of the task that needs the data.
    pub to: u32,
    /// The amount of data.
    pub data: Bytes,
}

/// A directed graph of at least one task, without cycles. Tasks are identified by their index.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(try_from = "Parts", into = "Parts")]
pub struct TaskGraph {
    graph: DiGraph<Task, Bytes>,
    /// The tasks in topological order: each follows those that it depends on.
    order: Vec<u32>,
}

/// The parts of a graph, as they are stored and sent.
#[derive(Deserialize, Serialize)]
struct Parts {
    tasks: Vec<Task>,
    edges: Vec<Edge>,
}

/// The reason why tasks and edges are not a valid [`TaskGraph`].
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum GraphError {
    /// There are no tasks.
    #[error("there are no tasks, expected at least one")]
    Empty,
    /// There are more tasks than [`TASKS_MAX`].
    #[error("{0} tasks are more than the {TASKS_MAX} that a graph may have")]
    TooManyTasks(usize),
    /// There are more edges than [`EDGES_MAX`].
    #[error("{0} edges are more than the {EDGES_MAX} that a graph may have")]
    TooManyEdges(usize),
    /// A name is longer than [`NAME_MAX`].
    #[error("the name of task {task} has {bytes} bytes, more than the {NAME_MAX} that it may have")]
    LongName {
        /// The index of the task.
        task: usize,
        /// The length of its name, in bytes.
        bytes: usize,
    },
    /// Two tasks have the same name.
    #[error("there are two tasks `{name}`")]
    DuplicateTask {
        /// The index of the second task.
        task: usize,
        /// The name.
        name: String,
    },
    /// An edge names a task that does not exist.
    #[error("an edge names task {task}, but there are only {tasks} tasks, counted from 0")]
    UnknownTask {
        /// The index that the edge names.
        task: usize,
        /// The number of tasks.
        tasks: usize,
    },
    /// There are two edges between the same tasks.
    #[error("there are two edges from task `{from}` to task `{to}`")]
    DuplicateEdge {
        /// The name of the task that produces the data.
        from: String,
        /// The index of the task that needs the data.
        task: usize,
        /// The name of the task that needs the data.
        to: String,
    },
    /// Tasks depend on each other in a cycle.
    #[error("task `{name}` needs itself: it lies on a cycle")]
    Cycle {
        /// The index of a task on the cycle.
        task: usize,
        /// The name of that task.
        name: String,
    },
    /// The total work does not fit into the range of times.
    #[error("the work of all tasks together is longer than 584 years")]
    TooMuchWork,
}

impl GraphError {
    /// The index of the task that caused the error, if there is one.
    #[must_use]
    pub const fn task(&self) -> Option<usize> {
        match self {
            Self::LongName { task, .. }
            | Self::DuplicateTask { task, .. }
            | Self::DuplicateEdge { task, .. }
            | Self::Cycle { task, .. } => Some(*task),
            Self::Empty
            | Self::TooManyTasks(_)
            | Self::TooManyEdges(_)
            | Self::UnknownTask { .. }
            | Self::TooMuchWork => None,
        }
    }
}

impl TaskGraph {
    /// Makes a graph of these tasks and edges. The order of the edges does not matter.
    ///
    /// # Errors
    /// See [`GraphError`].
    pub fn new(tasks: Vec<Task>, mut edges: Vec<Edge>) -> Result<Self, GraphError> {
        check_tasks(&tasks)?;
        if edges.len() > EDGES_MAX {
            return Err(GraphError::TooManyEdges(edges.len()));
        }
        edges.sort_unstable();
        check_edges(&tasks, &edges)?;
        let mut graph = DiGraph::with_capacity(tasks.len(), edges.len());
        for task in tasks {
            graph.add_node(task);
        }
        for edge in edges {
            graph.add_edge(edge.from.into(), edge.to.into(), edge.data);
        }
        // A hub makes a graph of each submission, and most have a single task.
        if graph.node_count() == 1 && graph.edge_count() == 0 {
            return Ok(Self { graph, order: vec![0] });
        }
        let order = toposort(&graph, None).map_err(|cycle| {
            let task = cycle.node_id();
            GraphError::Cycle { task: task.index(), name: graph[task].name.clone() }
        })?;
        let order = order.into_iter().map(|task| task.index() as u32).collect();
        Ok(Self { graph, order })
    }

    /// The number of tasks: at least one.
    #[expect(clippy::len_without_is_empty, reason = "it never is")]
    #[must_use]
    pub fn len(&self) -> usize {
        self.graph.node_count()
    }

    /// The tasks, by their index.
    pub fn tasks(&self) -> impl Iterator<Item = &Task> {
        self.graph.node_weights()
    }

    /// The task with this index.
    ///
    /// # Panics
    /// If there is no such task.
    #[must_use]
    pub fn task(&self, task: usize) -> &Task {
        &self.graph[NodeIndex::new(task)]
    }

    /// The edges, in the order of `from`, then of `to`.
    pub fn edges(&self) -> impl Iterator<Item = Edge> {
        self.graph.edge_references().map(|edge| Edge {
            from: edge.source().index() as u32,
            to: edge.target().index() as u32,
            data: *edge.weight(),
        })
    }

    /// The tasks that this one depends on, each with the amount of data.
    pub fn predecessors(&self, task: usize) -> impl Iterator<Item = (usize, Bytes)> {
        self.around(task, Incoming).map(|edge| (edge.source().index(), *edge.weight()))
    }

    /// The tasks that depend on this one, each with the amount of data.
    pub fn successors(&self, task: usize) -> impl Iterator<Item = (usize, Bytes)> {
        self.around(task, Outgoing).map(|edge| (edge.target().index(), *edge.weight()))
    }

    fn around(
        &self,
        task: usize,
        direction: Direction,
    ) -> impl Iterator<Item = petgraph::graph::EdgeReference<'_, Bytes>> {
        self.graph.edges_directed(NodeIndex::new(task), direction)
    }

    /// For each task, the number of tasks that it depends on.
    #[must_use]
    pub fn needs(&self) -> Vec<u32> {
        let mut needs = vec![0; self.len()];
        for edge in self.edges() {
            needs[edge.to as usize] += 1;
        }
        needs
    }

    /// The tasks in topological order: each follows those that it depends on.
    pub fn order(&self) -> impl DoubleEndedIterator<Item = usize> {
        self.order.iter().map(|task| *task as usize)
    }
}

/// Compares the tasks and the edges.
impl PartialEq for TaskGraph {
    fn eq(&self, other: &Self) -> bool {
        self.tasks().eq(other.tasks()) && self.edges().eq(other.edges())
    }
}
impl Eq for TaskGraph {}

impl TryFrom<Parts> for TaskGraph {
    type Error = GraphError;
    fn try_from(parts: Parts) -> Result<Self, GraphError> {
        Self::new(parts.tasks, parts.edges)
    }
}

impl From<TaskGraph> for Parts {
    fn from(graph: TaskGraph) -> Self {
        let edges = graph.edges().collect();
        let tasks = graph.graph.into_nodes_edges().0.into_iter().map(|node| node.weight).collect();
        Self { tasks, edges }
    }
}

fn check_tasks(tasks: &[Task]) -> Result<(), GraphError> {
    if tasks.is_empty() {
        return Err(GraphError::Empty);
    }
    if tasks.len() > TASKS_MAX {
        return Err(GraphError::TooManyTasks(tasks.len()));
    }
    if let Some(task) = tasks.iter().position(|task| task.name.len() > NAME_MAX) {
        return Err(GraphError::LongName { task, bytes: tasks[task].name.len() });
    }
    let mut by_name: Vec<usize> = (0..tasks.len()).collect();
    by_name.cold_sort_by_key(|task| &tasks[*task].name);
    if let Some(twins) = by_name.windows(2).find(|pair| tasks[pair[0]].name == tasks[pair[1]].name) {
        return Err(GraphError::DuplicateTask { task: twins[1], name: tasks[twins[1]].name.clone() });
    }
    let mut works = tasks.iter().map(|task| task.work.as_nanos());
    works.try_fold(0_u64, u64::checked_add).map(|_| ()).ok_or(GraphError::TooMuchWork)
}

/// Checks the edges, which must be sorted.
fn check_edges(tasks: &[Task], edges: &[Edge]) -> Result<(), GraphError> {
    let ends = edges.iter().flat_map(|edge| [edge.from as usize, edge.to as usize]);
    if let Some(task) = ends.into_iter().find(|end| *end >= tasks.len()) {
        return Err(GraphError::UnknownTask { task, tasks: tasks.len() });
    }
    let same = |pair: &&[Edge]| (pair[0].from, pair[0].to) == (pair[1].from, pair[1].to);
    match edges.windows(2).find(same) {
        None => Ok(()),
        Some(twins) => {
            let (from, task) = (twins[1].from as usize, twins[1].to as usize);
            let [from, to] = [from, task].map(|end| tasks[end].name.clone());
            Err(GraphError::DuplicateEdge { from, task, to })
        }
    }
}
