//! `view`: all nodes at the present moment, as a probe sees them.

use pyo3::exceptions::{PyIndexError, PyRuntimeError};
use pyo3::prelude::*;
use pyo3::types::PyDict;
use seedbed_contract::{NodeId, Time, View as Seen};
use seedbed_library::opaque::Opaque;
use seedbed_runner::common::panics::caught;

use crate::dice::{duration, seconds};
use crate::names::interned;
use crate::node::PythonNode;
use crate::probe::{Note, note};
use crate::scope::with_view;

/// The view of the probe that runs on this thread.
#[pyclass(frozen, subclass, module = "seedbed._native")]
pub(crate) struct View;

/// The object of a node that is up. A copy of a node first replays its inputs, and no panic of that may pass through Python.
fn object(py: Python<'_>, view: &dyn Seen<Opaque>, node: NodeId) -> PyResult<Option<Py<PyAny>>> {
    let Some(state) = view.state(node) else { return Ok(None) };
    let instance = caught(|| state.instance()).map_err(PyRuntimeError::new_err)?;
    let node = instance.and_then(|instance| instance.as_any()?.downcast_ref::<PythonNode>());
    Ok(node.and_then(|node| node.object.as_ref()).map(|object| object.clone_ref(py)))
}

/// Asks about a node that exists.
fn of_node<T>(node: i64, ask: impl FnOnce(&dyn Seen<Opaque>, NodeId) -> T) -> PyResult<T> {
    with_view(|view| match u32::try_from(node).ok().filter(|node| *node < view.nodes()) {
        Some(node) => Ok(ask(view, NodeId(node))),
        None => Err(PyIndexError::new_err(format!("there is no node {node}"))),
    })?
}

#[pymethods]
impl View {
    #[new]
    const fn new() -> Self {
        Self
    }

    /// The seconds since the run began, by a true clock.
    #[getter]
    fn now(&self) -> PyResult<f64> {
        self.now_ns().map(seconds)
    }

    /// The same in nanoseconds.
    #[getter]
    fn now_ns(&self) -> PyResult<u64> {
        with_view(|view| view.now().0)
    }

    /// The number of nodes, including those that are down.
    #[getter]
    fn nodes(&self) -> PyResult<u32> {
        with_view(|view| view.nodes())
    }

    /// The objects of the nodes that are up, by their numbers.
    #[getter]
    fn up<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        with_view(|view| {
            let up = PyDict::new(py);
            for node in 0..view.nodes() {
                object(py, view, NodeId(node))?.map_or(Ok(()), |object| up.set_item(node, object))?;
            }
            Ok(up)
        })?
    }

    fn __getitem__(&self, py: Python<'_>, node: i64) -> PyResult<Option<Py<PyAny>>> {
        of_node(node, |view, node| object(py, view, node))?
    }

    /// The steady clock of a node, as its steps see it.
    fn clock(&self, node: i64) -> PyResult<f64> {
        of_node(node, |view, node| seconds(view.clock(node).0))
    }

    /// Whether no partition stops the messages from one node to another.
    fn linked(&self, sender: i64, receiver: i64) -> PyResult<bool> {
        let receiver = of_node(receiver, |_, node| node)?;
        of_node(sender, |view, sender| view.linked(sender, receiver))
    }

    /// Whether a message can arrive now: the nodes are linked, neither is paused, and the link does not lose everything.
    fn delivers(&self, sender: i64, receiver: i64) -> PyResult<bool> {
        let receiver = of_node(receiver, |_, node| node)?;
        of_node(sender, |view, sender| view.delivers(sender, receiver))
    }

    /// Whether the node is up, but paused by a fault.
    fn is_frozen(&self, node: i64) -> PyResult<bool> {
        of_node(node, |view, node| view.is_frozen(node))
    }

    /// The name of the node's class in the scenario. It is empty if the node has none.
    fn class_of(&self, node: i64) -> PyResult<String> {
        of_node(node, |view, node| view.class(node).to_owned())
    }

    /// Whether a Byzantine fault has marked the node. The view shows such a node as down.
    fn is_byzantine(&self, node: i64) -> PyResult<bool> {
        of_node(node, |view, node| view.is_byzantine(node))
    }

    /// Whether the node stays down although the run has healed, has not joined yet, or has left.
    fn is_left_down(&self, node: i64) -> PyResult<bool> {
        of_node(node, |view, node| view.is_left_down(node))
    }

    /// Whether a fault has replaced the node's disk since its last start.
    fn lost_data(&self, node: i64) -> PyResult<bool> {
        of_node(node, |view, node| view.lost_data(node))
    }

    /// Adds a bar to the timeline: the node was in this state between two times of the run.
    fn span(&self, node: i64, state: &str, start: &Bound<'_, PyAny>, end: &Bound<'_, PyAny>) -> PyResult<()> {
        let (from, to) = (Time::ZERO + duration(start)?, Time::ZERO + duration(end)?);
        note(Note::Span { node: of_node(node, |_, node| node)?, state: interned(state), from, to })
    }
}
