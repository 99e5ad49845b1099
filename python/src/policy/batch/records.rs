//! The records that a batch shows.

use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyList, PySlice};
use seedbed_contract::Duration;
use seedbed_contract::settings::Bytes;
use seedbed_core_tasks::policy::{self as hub, Part, TaskId};

use super::{Batch, Side};
use crate::policy::field::{FromPython, ToPython, whole_number};
use crate::policy::hub_records::{Task, Worker};
use crate::policy::record::record;

/// The tasks or the workers of a batch. It builds a record when the policy reads it, because most calls read few.
#[pyclass(frozen, sequence, module = "seedbed.policy")]
pub(crate) struct Records {
    batch: Py<Batch>,
    side: Side,
}

impl Records {
    pub(super) const fn new(batch: Py<Batch>, side: Side) -> Self {
        Self { batch, side }
    }

    fn len(&self) -> usize {
        self.batch.get().count(self.side)
    }

    fn record<'py>(&self, py: Python<'py>, position: usize) -> PyResult<Bound<'py, PyAny>> {
        let handle = &self.batch.get().handle;
        match self.side {
            Side::Tasks => Task(handle.read(|batch| batch.task(position))?).into_bound_py_any(py),
            Side::Workers => Worker(handle.read(|batch| batch.worker(position))?).into_bound_py_any(py),
        }
    }

    fn list<'py>(&self, slice: &Bound<'py, PySlice>) -> PyResult<Bound<'py, PyAny>> {
        let range = slice.indices(self.len() as isize)?;
        let positions = (0..range.slicelength as isize).map(|nth| (range.start + nth * range.step) as usize);
        let records: PyResult<Vec<_>> = positions.map(|position| self.record(slice.py(), position)).collect();
        Ok(PyList::new(slice.py(), records?)?.into_any())
    }
}

#[pymethods]
impl Records {
    fn __len__(&self) -> PyResult<usize> {
        // A batch whose call is over does not answer this either.
        self.batch.get().handle.read(|_| self.len())
    }

    fn __getitem__<'py>(&self, index: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
        let count = self.__len__()?;
        if let Ok(slice) = index.cast::<PySlice>() {
            return self.list(slice);
        }
        let position = match whole_number::<i64>(index) {
            Some(from_end @ ..0) => count.checked_add_signed(from_end as isize),
            Some(position) => Some(position as usize).filter(|position| *position < count),
            None => None,
        };
        self.record(index.py(), position.ok_or_else(|| self.side.refusal(index, count))?)
    }

    fn __iter__(&self, py: Python<'_>) -> Cursor {
        Cursor { records: Self::new(self.batch.clone_ref(py), self.side), next: 0 }
    }

    fn index(&self, record: &Bound<'_, PyAny>) -> PyResult<usize> {
        for position in 0..self.__len__()? {
            if self.record(record.py(), position)?.eq(record)? {
                return Ok(position);
            }
        }
        let message = format!("this is none of `batch.{}s`", self.side.noun());
        Err(PyValueError::new_err(message))
    }

    fn count<'py>(&self, record: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
        self.list(&PySlice::full(record.py()))?.call_method1("count", (record,))
    }

    fn __repr__(&self) -> String {
        format!("<the {} {}s of a Batch>", self.len(), self.side.noun())
    }
}

/// An iterator over [`Records`].
#[pyclass(module = "seedbed.policy")]
pub(crate) struct Cursor {
    records: Records,
    next: usize,
}

#[pymethods]
impl Cursor {
    const fn __iter__(slf: Py<Self>) -> Py<Self> {
        slf
    }

    fn __next__<'py>(&mut self, py: Python<'py>) -> PyResult<Option<Bound<'py, PyAny>>> {
        if self.next == self.records.len() {
            return Ok(None);
        }
        let record = self.records.record(py, self.next)?;
        self.next += 1;
        Ok(Some(record))
    }
}

/// Unlike the record of Rust, this one can be built from its fields, as the copy of a policy that keeps it needs.
#[derive(Clone)]
pub(in crate::policy) struct RunningFields {
    task: TaskId,
    cores: u32,
    ram: Bytes,
    remaining: Duration,
}

record! {
    /// A copy that occupies a worker.
    Running(RunningFields) = RunningFields { task: TaskId(0), cores: 1, ram: Bytes(0), remaining: Duration::ZERO };
    fields:
        /// The `id` of its task.
        task,
        /// Its cores on this worker.
        cores,
        /// Its memory, in bytes.
        ram;
    times:
        /// The time until its expected end, in seconds. Zero if it has overrun its estimate.
        remaining / remaining_ns;
}

impl Running {
    pub(super) const fn of(copy: hub::Running) -> Self {
        Self(RunningFields { task: copy.task, cores: copy.cores, ram: copy.ram, remaining: copy.remaining })
    }
}

/// The same holds here.
#[derive(Clone, Default)]
pub(in crate::policy) struct PlacementFields {
    task: usize,
    worker: usize,
    parts: Vec<Part>,
    starts: bool,
}

record! {
    /// What a batch policy has decided for a task.
    Placement(PlacementFields) = PlacementFields::default();
    fields:
        /// The position of the task.
        task,
        /// The position of the worker that computes it.
        worker,
        /// The position of each of its workers, and its cores there.
        parts,
        /// True after `start`, and False after `assign`.
        starts;
    times: ;
}

impl Placement {
    pub(super) fn of(placement: &hub::Placement) -> Self {
        Self(PlacementFields {
            task: placement.task,
            worker: placement.parts[0].worker,
            parts: placement.parts.clone(),
            starts: placement.starts,
        })
    }
}

impl ToPython for Part {
    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        (self.worker, self.cores).into_bound_py_any(py)
    }
}

impl FromPython for Part {
    fn from_python(value: &Bound<'_, PyAny>) -> PyResult<Self> {
        let (worker, cores) = value.extract()?;
        Ok(Self::new(worker, cores))
    }
}
