//! Workflows and their plans as Python classes. They check all positions, because no panic may pass through Python's frames.

use pyo3::exceptions::{PyIndexError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyList, PyTuple};
use seedbed_contract::Duration;
use seedbed_contract::settings::Bytes;
use seedbed_core_tasks::dag::Edge;
use seedbed_core_tasks::policy::{self as hub, PlanError};

use super::field::{FromPython, ToPython};
use super::record::record;
use crate::dice::seconds;

/// A graph of tasks, and the cores on which it can run. Methods name both by their positions in `tasks` and `cores`.
///
/// Times are in seconds, and sizes in bytes.
#[pyclass(frozen, module = "seedbed.policy")]
pub(crate) struct Workflow {
    workflow: hub::Workflow,
    // These are made once, because policies index them in loops.
    /// The tasks, in the order of their submission.
    #[pyo3(get)]
    tasks: Py<PyTuple>,
    /// The worker of each core, the fastest first.
    #[pyo3(get)]
    cores: Py<PyTuple>,
    /// All tasks in topological order: each follows its predecessors.
    #[pyo3(get)]
    order: Py<PyTuple>,
}

impl Workflow {
    fn of(py: Python<'_>, workflow: hub::Workflow) -> PyResult<Self> {
        let tuple = |items: &dyn ToPython| -> PyResult<_> {
            Ok(items.to_python(py)?.cast::<PyList>()?.to_tuple().unbind())
        };
        Ok(Self {
            tasks: tuple(&workflow.tasks())?,
            cores: shared_records(py, workflow.cores())?,
            order: tuple(&workflow.order())?,
            workflow,
        })
    }

    fn task(&self, task: usize) -> PyResult<usize> {
        let exists = task < self.workflow.tasks().len();
        if exists { Ok(task) } else { Err(PyIndexError::new_err(PlanError::NoTask(task).to_string())) }
    }

    fn core(&self, core: usize) -> PyResult<usize> {
        let exists = core < self.workflow.cores().len();
        if exists { Ok(core) } else { Err(PyIndexError::new_err(PlanError::NoCore(core).to_string())) }
    }
}

/// The cores of a worker follow each other, and share one record.
fn shared_records(py: Python<'_>, cores: &[hub::Worker]) -> PyResult<Py<PyTuple>> {
    let mut records = Vec::with_capacity(cores.len());
    for of_worker in cores.chunk_by(|left, right| left == right) {
        records.extend(std::iter::repeat_n(of_worker[0].to_python(py)?, of_worker.len()));
    }
    Ok(PyTuple::new(py, records)?.unbind())
}

impl ToPython for hub::Workflow {
    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        Ok(Bound::new(py, Workflow::of(py, self.clone())?)?.into_any())
    }
}

#[pymethods]
impl Workflow {
    #[new]
    fn new(
        tasks: &Bound<'_, PyAny>,
        edges: Vec<(u32, u32, u64)>,
        cores: &Bound<'_, PyAny>,
    ) -> PyResult<Self> {
        let edges = edges.into_iter().map(|(from, to, data)| Edge { from, to, data: Bytes(data) }).collect();
        let workflow = hub::Workflow::new(Vec::from_python(tasks)?, edges, Vec::from_python(cores)?);
        Self::of(tasks.py(), workflow.map_err(PyValueError::new_err)?)
    }

    /// The tasks that this one directly depends on.
    fn predecessors(&self, task: usize) -> PyResult<Vec<usize>> {
        Ok(self.workflow.predecessors(self.task(task)?).to_vec())
    }

    /// The tasks that directly depend on this one.
    fn successors(&self, task: usize) -> PyResult<Vec<usize>> {
        Ok(self.workflow.successors(self.task(task)?).to_vec())
    }

    /// The time that a task takes on a core, including the transfer of its own input.
    fn cost(&self, task: usize, core: usize) -> PyResult<f64> {
        Ok(seconds(self.workflow.cost(self.task(task)?, self.core(core)?).as_nanos()))
    }

    /// Whether the worker of a core has the cores, memory, tags and trust that a task needs. Each task fits some core.
    fn fits(&self, task: usize, core: usize) -> PyResult<bool> {
        Ok(self.workflow.fits(self.task(task)?, self.core(core)?))
    }

    /// The mean of a task's cost over all cores.
    fn mean_cost(&self, task: usize) -> PyResult<f64> {
        Ok(self.workflow.mean_cost(self.task(task)?))
    }

    /// The data that a task passes to its successor. Zero if there is no such edge.
    fn data(&self, task: usize, successor: usize) -> PyResult<u64> {
        Ok(self.workflow.data(self.task(task)?, self.task(successor)?).0)
    }

    /// The time that the `data` of an edge take from one core to another. Zero within a worker.
    fn transfer(&self, task: usize, successor: usize, from_core: usize, to_core: usize) -> PyResult<f64> {
        let time = self.workflow.transfer(
            self.task(task)?,
            self.task(successor)?,
            self.core(from_core)?,
            self.core(to_core)?,
        );
        Ok(seconds(time.as_nanos()))
    }

    /// The mean of `transfer` over all pairs of different cores.
    fn mean_transfer(&self, task: usize, successor: usize) -> PyResult<f64> {
        Ok(self.workflow.mean_transfer(self.task(task)?, self.task(successor)?))
    }

    /// The longest path from the start of a task to the end of the workflow, by mean costs and transfers.
    fn upward_rank(&self, task: usize) -> PyResult<f64> {
        Ok(self.workflow.upward_rank(self.task(task)?))
    }

    /// The longest path from the start of the workflow to the start of a task, by mean costs and transfers.
    fn downward_rank(&self, task: usize) -> PyResult<f64> {
        Ok(self.workflow.downward_rank(self.task(task)?))
    }

    fn __repr__(&self) -> String {
        format!("{:?}", self.workflow)
    }
}

/// A plan in the making. It computes all times itself, so it is always feasible.
#[pyclass(module = "seedbed.policy")]
pub(crate) struct Plan {
    pub(super) plan: hub::Plan,
}

impl Plan {
    fn check(&self, task: usize, core: usize) -> PyResult<()> {
        self.plan.check(task, core).map_err(|error| PyValueError::new_err(error.to_string()))
    }
}

#[pymethods]
impl Plan {
    #[new]
    fn new(workflow: &Workflow) -> Self {
        Self { plan: hub::Plan::new(&workflow.workflow) }
    }

    /// The unplaced tasks whose predecessors are all placed, in ascending order. The plan is finished when there are
    /// none.
    fn ready(&self) -> Vec<usize> {
        self.plan.ready()
    }

    /// The earliest slot of a ready task on a core: its data have arrived, and the core is idle for long enough, if need be
    /// between two other tasks. Its worker then has room for all cores and the memory of the task. If the task does not fit that
    /// worker, the slot is centuries away.
    fn earliest(&self, task: usize, core: usize) -> PyResult<Slot> {
        self.check(task, core)?;
        Ok(Slot::of(self.plan.earliest(task, core)))
    }

    /// Gives a ready task its `earliest` slot on a core. If the task does not fit there, it reserves nothing: the node policy
    /// will place it, and the run warns.
    fn place(&mut self, task: usize, core: usize) -> PyResult<Slot> {
        self.check(task, core)?;
        Ok(Slot::of(self.plan.place(task, core)))
    }

    /// The slot of a task, if it is placed.
    fn slot(&self, task: usize) -> Option<Slot> {
        self.plan.slot(task).map(Slot::of)
    }

    /// When the last of the placed tasks ends.
    fn makespan(&self) -> f64 {
        seconds(self.plan.makespan().as_nanos())
    }

    /// An independent plan, in which to try an alternative.
    fn copy(&self) -> Self {
        Self { plan: self.plan.clone() }
    }
}

/// Unlike the slot of Rust, this one can be built from its fields, as the copy of a policy that keeps it needs.
#[derive(Clone, Default)]
pub(super) struct SlotFields {
    core: usize,
    start: Duration,
    finish: Duration,
}

record! {
    /// Where and when a task runs. Times count from the start of the workflow.
    Slot(SlotFields) = SlotFields::default();
    fields:
        /// The position of the core.
        core;
    times:
        /// When the task starts, in seconds.
        start / start_ns,
        /// When it ends, in seconds.
        finish / finish_ns;
}

impl Slot {
    const fn of(slot: hub::Slot) -> Self {
        Self(SlotFields { core: slot.core, start: slot.start, finish: slot.finish })
    }
}
