//! What `seedbed/_tasks.py` needs of a step: the scheduler of the node, its timers, and the numbers of calls.

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::PyType;
use seedbed_library::opaque::Question;

use crate::scope::{ask, with_step};

/// The name of the timers that end sleeps. Their numbers begin at 1.
pub(crate) const SLEEP_TIMER: &str = "await-sleep";
/// The same for timeouts.
pub(crate) const TIMEOUT_TIMER: &str = "await-timeout";

/// The `seedbed._tasks.Tasks` of the node whose step is under way. A node gets it when it first needs it.
#[inline]
pub(crate) fn scheduler(py: Python<'_>) -> PyResult<Bound<'_, PyAny>> {
    static CLASS: PyOnceLock<Py<PyType>> = PyOnceLock::new();
    if let Some(tasks) = existing_scheduler(py)? {
        return Ok(tasks);
    }
    let tasks = CLASS.import(py, "seedbed._tasks", "Tasks")?.call0()?;
    with_step(|step| step.rare.get_or_insert_default().tasks = Some(tasks.clone().unbind()))?;
    Ok(tasks)
}

#[inline]
fn existing_scheduler(py: Python<'_>) -> PyResult<Option<Bound<'_, PyAny>>> {
    with_step(|step| Some(step.rare.as_ref()?.tasks.as_ref()?.bind(py).clone()))
}

/// Resumes the tasks that a handler has woken.
#[inline]
pub(crate) fn run_ready(py: Python<'_>) -> PyResult<()> {
    if let Some(tasks) = existing_scheduler(py)?
        && tasks.getattr(intern!(py, "ready"))?.is_truthy()?
    {
        tasks.call_method0(intern!(py, "run_ready"))?;
    }
    Ok(())
}

/// The number of a call has the life of its node in its upper half, so that no answer to an earlier life counts.
pub(crate) fn call_number(serial: u64) -> PyResult<u64> {
    Ok((ask(Question::Life)? << u32::BITS) | u64::from(serial as u32))
}
