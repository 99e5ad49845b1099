//! The timers and calls for which the tasks of a node wait. Their futures are in `seedbed/_futures.py`, and `seedbed/_tasks.py`
//! resumes the tasks.

use std::collections::BTreeMap;

use pyo3::exceptions::PyValueError;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::PyType;
use seedbed_contract::NodeId;
use seedbed_library::opaque::{Question, Request};

use crate::context::{request, set};
use crate::scope::{ask, with_step};

/// The name of the timers that end sleeps.
pub(crate) const SLEEP_TIMER: &str = "await-sleep";
/// The same for timeouts.
pub(crate) const TIMEOUT_TIMER: &str = "await-timeout";

/// What one life of a node has once it uses tasks.
pub(crate) struct Tasks {
    /// A `seedbed._tasks.Tasks`.
    scheduler: Py<PyAny>,
    /// Its queue of tasks to resume.
    ready: Py<PyAny>,
    /// Timers and calls get their numbers from this one counter, beginning at 1. Digests cover them.
    last_number: u64,
    timers: BTreeMap<u64, PendingTimer>,
    calls: BTreeMap<u64, PendingCall>,
}

struct PendingTimer {
    future: Py<PyAny>,
    name: &'static str,
}

struct PendingCall {
    future: Py<PyAny>,
    receiver: i64,
    timer: Option<u64>,
}

impl Tasks {
    #[cold]
    fn new(py: Python<'_>) -> PyResult<Self> {
        static CLASS: PyOnceLock<Py<PyType>> = PyOnceLock::new();
        let scheduler = CLASS.import(py, "seedbed._tasks", "Tasks")?.call0()?;
        Ok(Self {
            ready: scheduler.getattr(intern!(py, "ready"))?.unbind(),
            scheduler: scheduler.unbind(),
            last_number: 0,
            timers: BTreeMap::new(),
            calls: BTreeMap::new(),
        })
    }

    /// Ends the life.
    pub(crate) fn close(self, py: Python<'_>) -> PyResult<()> {
        self.scheduler.call_method0(py, "close").map(drop)
    }

    const fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }
}

/// The `seedbed._tasks.Tasks` of the node whose step is under way.
#[inline]
pub(crate) fn scheduler(py: Python<'_>) -> PyResult<Bound<'_, PyAny>> {
    with_tasks(py, |tasks| tasks.scheduler.bind(py).clone())
}

/// Resumes the tasks that a step has woken.
#[inline]
pub(crate) fn run_ready(py: Python<'_>) -> PyResult<()> {
    let ready = with_step(|step| Some(step.rare.as_ref()?.tasks.as_ref()?.ready.bind(py).clone()))?;
    if let Some(ready) = ready
        && ready.is_truthy()?
    {
        scheduler(py)?.call_method0(intern!(py, "run_ready"))?;
    }
    Ok(())
}

/// Returns the number of a new timer at which the future expires. If `after` is `None`, there is none.
pub(crate) fn set_timer(
    name: &'static str,
    future: &Bound<'_, PyAny>,
    after: &Bound<'_, PyAny>,
) -> PyResult<Option<u64>> {
    let py = future.py();
    let number = with_tasks(py, |tasks| (!after.is_none()).then(|| tasks.next_number()))?;
    if let Some(number) = number {
        set((name, number).into(), after)?;
        with_tasks(py, |tasks| {
            tasks.timers.insert(number, PendingTimer { future: future.clone().unbind(), name })
        })?;
    }
    Ok(number)
}

/// Does nothing if the timer has fired, or if the future is one of another node or life, whose numbers mean nothing here.
pub(crate) fn cancel_timer(future: &Bound<'_, PyAny>, number: Option<u64>) -> PyResult<()> {
    let Some(number) = number else { return Ok(()) };
    let timer = with_tasks(future.py(), |tasks| {
        remove_if(&mut tasks.timers, number, |timer| future.is(&timer.future))
    })?;
    timer.map_or(Ok(()), |timer| request(Request::Cancel((timer.name, number).into())))
}

/// The timer with this number has fired.
pub(crate) fn expire(py: Python<'_>, number: u64) -> PyResult<()> {
    let timer = with_tasks(py, |tasks| tasks.timers.remove(&number))?.ok_or_else(|| {
        PyValueError::new_err(format!(
            "the timers `{SLEEP_TIMER}` and `{TIMEOUT_TIMER}` are reserved for tasks"
        ))
    })?;
    timer.future.into_bound(py).call_method0(intern!(py, "_expire")).map(drop)
}

/// The number of a call has the life of its node in its upper half, so that no answer to an earlier life counts.
pub(crate) fn next_call_number(py: Python<'_>) -> PyResult<u64> {
    let serial = with_tasks(py, Tasks::next_number)?;
    Ok((ask(Question::Life)? << u32::BITS) | u64::from(serial as u32))
}

/// Lets a future wait for the answer to a call that has been sent.
pub(crate) fn expect_answer(
    future: &Bound<'_, PyAny>,
    number: u64,
    receiver: i64,
    timeout: &Bound<'_, PyAny>,
) -> PyResult<()> {
    let timer = set_timer(TIMEOUT_TIMER, future, timeout)?;
    with_tasks(future.py(), |tasks| {
        tasks.calls.insert(number, PendingCall { future: future.clone().unbind(), receiver, timer })
    })
    .map(drop)
}

/// Ends a call that has no answer.
pub(crate) fn cancel_call(future: &Bound<'_, PyAny>, number: u64) -> PyResult<()> {
    let call =
        with_tasks(future.py(), |tasks| remove_if(&mut tasks.calls, number, |call| future.is(&call.future)))?;
    cancel_timer(future, call.and_then(|call| call.timer))
}

/// Drops an answer that is late, comes twice, or comes from another node than was called.
pub(crate) fn take_answer(sender: NodeId, number: u64, answer: &Bound<'_, PyAny>) -> PyResult<()> {
    let py = answer.py();
    let call = with_tasks(py, |tasks| {
        remove_if(&mut tasks.calls, number, |call| call.receiver == i64::from(sender.0))
    })?;
    let Some(call) = call else { return Ok(()) };
    let future = call.future.into_bound(py);
    cancel_timer(&future, call.timer)?;
    future.call_method1(intern!(py, "_arrive"), (answer,)).map(drop)
}

/// A node gets its [`Tasks`] when it first needs them. `act` must return the futures that it removes: to drop one runs Python code.
#[inline]
fn with_tasks<T>(py: Python<'_>, mut act: impl FnMut(&mut Tasks) -> T) -> PyResult<T> {
    if let Some(result) = with_step(|step| step.rare.as_mut()?.tasks.as_deref_mut().map(&mut act))? {
        return Ok(result);
    }
    let tasks = Box::new(Tasks::new(py)?);
    with_step(|step| act(step.rare.get_or_insert_default().tasks.insert(tasks).as_mut()))
}

fn remove_if<T>(pending: &mut BTreeMap<u64, T>, number: u64, is_meant: impl FnOnce(&T) -> bool) -> Option<T> {
    if is_meant(pending.get(&number)?) { pending.remove(&number) } else { None }
}
