//! The batch of a batch policy as a Python class. It checks all arguments, because no panic may pass through Python's frames.

mod handle;
mod position;
mod records;

use pyo3::exceptions::{PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyDict;
use seedbed_contract::Duration;
use seedbed_core_tasks::policy::{self as hub, BatchError, Part};

use handle::Handle;
pub(super) use handle::lend;
use position::Side;
pub(crate) use records::{Placement, Records, Running};

use super::field::{FromPython, ToPython, whole_number};
use crate::dice::{duration, seconds};

/// The waiting tasks and the workers, and what a policy has decided for them. It works only during one call of `schedule`.
///
/// Methods name tasks and workers by their positions in `tasks` and `workers`, and raise an `IndexError` if there is no such
/// position. Times are in seconds from now, and include the decisions so far.
#[pyclass(frozen, module = "seedbed.policy")]
pub(crate) struct Batch {
    handle: Handle,
    task_count: usize,
    worker_count: usize,
}

impl Batch {
    fn task(&self, given: &Bound<'_, PyAny>) -> PyResult<usize> {
        self.position(Side::Tasks, given)
    }

    fn worker(&self, given: &Bound<'_, PyAny>) -> PyResult<usize> {
        self.position(Side::Workers, given)
    }

    fn position(&self, side: Side, given: &Bound<'_, PyAny>) -> PyResult<usize> {
        side.position(given, self.count(side))
    }

    const fn count(&self, side: Side) -> usize {
        match side {
            Side::Tasks => self.task_count,
            Side::Workers => self.worker_count,
        }
    }

    /// Asks a question about a task and a worker.
    fn ask<T>(
        &self,
        task: &Bound<'_, PyAny>,
        worker: &Bound<'_, PyAny>,
        question: impl FnOnce(&hub::Batch<'_>, usize, usize) -> T,
    ) -> PyResult<T> {
        let task = self.task(task)?;
        let worker = self.worker(worker)?;
        self.handle.read(|batch| question(batch, task, worker))
    }

    /// Reads the position of one worker for the whole task, or the cores for each of several.
    fn parts(&self, task: usize, given: &Bound<'_, PyAny>) -> PyResult<Vec<Part>> {
        let pairs = match given.cast::<PyDict>() {
            Ok(dict) => dict.items().into_any().try_iter(),
            Err(_) => given.try_iter(),
        };
        let Ok(pairs) = pairs else {
            let worker = self.worker(given)?;
            return self.handle.read(|batch| vec![Part::new(worker, batch.task(task).cores)]);
        };
        // One part too many is enough for a refusal, and the iterator may be endless.
        pairs.take(self.worker_count + 1).map(|pair| self.part(&pair?)).collect()
    }

    fn part(&self, pair: &Bound<'_, PyAny>) -> PyResult<Part> {
        let Ok([worker, cores]) = pair.extract::<[Bound<'_, PyAny>; 2]>() else {
            return Err(PyTypeError::new_err(format!("expected a part as `(worker, cores)`, not {pair:?}")));
        };
        let count = whole_number(&cores).ok_or_else(|| {
            PyValueError::new_err(format!("the cores of a part must be a whole number from 1, not {cores:?}"))
        })?;
        Ok(Part::new(self.worker(&worker)?, count))
    }
}

#[pymethods]
impl Batch {
    #[new]
    fn new(tasks: &Bound<'_, PyAny>, workers: &Bound<'_, PyAny>) -> PyResult<Self> {
        let tasks: Vec<hub::Task> = Vec::from_python(tasks)?;
        let workers: Vec<hub::Worker> = Vec::from_python(workers)?;
        if let Some(worker) = workers.iter().find(|worker| worker.speed.is_nan() || worker.speed <= 0.0) {
            let message = format!("the speed of a worker must be positive, not {}", worker.speed);
            return Err(PyValueError::new_err(message));
        }
        Ok(Self {
            task_count: tasks.len(),
            worker_count: workers.len(),
            handle: Handle::own(hub::Batch::new(tasks, workers)),
        })
    }

    /// The tasks that waited when the call began, in the order of their submission. Each read builds a record, so `len`
    /// builds none, and `list` all.
    #[getter]
    fn tasks(slf: Py<Self>) -> Records {
        Records::new(slf, Side::Tasks)
    }

    /// The workers as they were when the call began, sorted by their `id`. Each read builds a record.
    #[getter]
    fn workers(slf: Py<Self>) -> Records {
        Records::new(slf, Side::Workers)
    }

    /// Whether a worker may compute the whole task once it has room: it is large and trusted enough, has the tags, and has
    /// not had the task in this attempt.
    fn fits(&self, task: &Bound<'_, PyAny>, worker: &Bound<'_, PyAny>) -> PyResult<bool> {
        self.ask(task, worker, |batch, task, worker| batch.fits(task, worker))
    }

    /// Whether the whole task can start on this worker now.
    fn has_room(&self, task: &Bound<'_, PyAny>, worker: &Bound<'_, PyAny>) -> PyResult<bool> {
        self.ask(task, worker, |batch, task, worker| batch.has_room(task, worker))
    }

    /// Whether a task may take its cores on several workers, as a job of a log or table may.
    fn spans(&self, task: &Bound<'_, PyAny>) -> PyResult<bool> {
        let task = self.task(task)?;
        self.handle.read(|batch| batch.spans(task))
    }

    /// Whether a task that spans workers may have a part on this one.
    fn may_share(&self, task: &Bound<'_, PyAny>, worker: &Bound<'_, PyAny>) -> PyResult<bool> {
        self.ask(task, worker, |batch, task, worker| batch.may_share(task, worker))
    }

    /// The time that a task is expected to take on a worker, with the transfer of its data. It rests on the estimate of the
    /// user if there is one.
    fn run_time(&self, task: &Bound<'_, PyAny>, worker: &Bound<'_, PyAny>) -> PyResult<f64> {
        self.ask(task, worker, |batch, task, worker| seconds_or_infinity(batch.run_time(task, worker)))
    }

    /// The time that a task would wait if it were assigned to this worker next. `math.inf` if it is too large for it.
    fn wait_time(&self, task: &Bound<'_, PyAny>, worker: &Bound<'_, PyAny>) -> PyResult<f64> {
        self.ask(task, worker, |batch, task, worker| seconds_or_infinity(batch.wait_time(task, worker)))
    }

    /// When a task would end if it were assigned to this worker next: its wait plus its run time.
    fn completion_time(&self, task: &Bound<'_, PyAny>, worker: &Bound<'_, PyAny>) -> PyResult<f64> {
        self.ask(task, worker, |batch, task, worker| seconds_or_infinity(batch.completion_time(task, worker)))
    }

    /// The cores of a worker that are free after the decisions so far.
    fn free_cores(&self, worker: &Bound<'_, PyAny>) -> PyResult<u32> {
        let worker = self.worker(worker)?;
        self.handle.read(|batch| batch.free_cores(worker))
    }

    /// The memory of a worker that is free after the decisions so far.
    fn free_ram(&self, worker: &Bound<'_, PyAny>) -> PyResult<u64> {
        let worker = self.worker(worker)?;
        self.handle.read(|batch| batch.free_ram(worker).0)
    }

    /// The copies that occupied a worker when the call began.
    fn running(&self, worker: &Bound<'_, PyAny>) -> PyResult<Vec<Running>> {
        let worker = self.worker(worker)?;
        self.handle.read(|batch| batch.running(worker).into_iter().map(Running::of).collect())
    }

    /// Adds a task to the line of a worker. The tasks of a line start in order, each as soon as there is room.
    ///
    /// Raises:
    ///     ValueError: The task is already assigned or started, or does not fit.
    fn assign(&self, task: &Bound<'_, PyAny>, worker: &Bound<'_, PyAny>) -> PyResult<()> {
        let task = self.task(task)?;
        let worker = self.worker(worker)?;
        self.handle.change(|batch| batch.assign(task, worker))?.map_err(refusal)
    }

    /// Starts a task now, even before the lines of its workers.
    ///
    /// `parts` is one worker for the whole task. For a task that spans workers, it may be `{worker: cores}`, or such pairs. The
    /// first worker computes the task, and each part occupies its memory.
    ///
    /// Raises:
    ///     ValueError: The task is already assigned or started, a worker has no room, or the parts do not add up to its cores.
    fn start(&self, task: &Bound<'_, PyAny>, parts: &Bound<'_, PyAny>) -> PyResult<()> {
        let task = self.task(task)?;
        let parts = self.parts(task, parts)?;
        self.handle.change(|batch| batch.start(task, &parts))?.map_err(refusal)
    }

    /// Asks for another call after this positive time at the latest, if tasks wait then. The earliest request holds.
    fn wake(&self, after: &Bound<'_, PyAny>) -> PyResult<()> {
        let time = duration(after)?;
        if time.is_zero() {
            let message = format!("the time until the next call must be positive, not {after:?}");
            return Err(PyValueError::new_err(message));
        }
        self.handle.change(|batch| batch.wake(time))
    }

    /// The decisions so far, in their order.
    #[getter]
    fn placements(&self) -> PyResult<Vec<Placement>> {
        self.handle.read(|batch| batch.placements().iter().map(Placement::of).collect())
    }

    /// The earliest time that `wake` was given.
    #[getter]
    fn wakes_after<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.handle.read(|batch| batch.wakes_after())?.to_python(py)
    }

    fn __repr__(&self) -> String {
        format!("<Batch of {} tasks and {} workers>", self.task_count, self.worker_count)
    }
}

fn refusal(error: BatchError) -> PyErr {
    PyValueError::new_err(error.to_string())
}

fn seconds_or_infinity(time: Duration) -> f64 {
    if time == Duration::MAX { f64::INFINITY } else { seconds(time.as_nanos()) }
}
