//! The clock, the dice and the metrics that Python code reaches during one call of a policy.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use scoped_tls_hkt::scoped_thread_local;
use seedbed_contract::policy::{Context, Measure};
use seedbed_contract::{Metric, Time};
use seedbed_library::opaque::Question;

use super::testing::METRICS_RECORDER;
use crate::scope::{LentOracle, NOTES, ORACLE, STEP, ask};

struct Call {
    now: Time,
    declared: &'static [Metric],
    measurements: Vec<Measurement>,
    has_seeded_numpy: bool,
}

struct Measurement {
    metric: &'static str,
    how: Measure,
    value: f64,
}

scoped_thread_local!(static mut CALL: Call);

/// Lends a context to Python code while `act` runs.
pub(super) fn lend<T>(
    cx: &mut Context<'_>,
    declared: &'static [Metric],
    act: impl FnOnce() -> PyResult<T>,
) -> PyResult<T> {
    let mut call = Call { now: cx.now, declared, measurements: Vec::new(), has_seeded_numpy: false };
    let result = CALL.set(&mut call, || ORACLE.set(LentOracle(&mut cx.dice), act));
    for Measurement { metric, how, value } in call.measurements {
        cx.measure(metric, how, value).map_err(PyValueError::new_err)?;
    }
    result
}

/// The time of the policy that runs on this thread, if one does.
pub(crate) fn now() -> Option<Time> {
    CALL.is_set().then(|| CALL.with(|call| call.now))
}

/// Takes the arguments of [`crate::probe::measure`] if they come from a policy, and returns whether they do.
pub(crate) fn measure(metric: &str, how: &str, value: &Bound<'_, PyAny>) -> PyResult<bool> {
    if STEP.is_set() || NOTES.is_set() {
        return Ok(false);
    }
    if !CALL.is_set() {
        let Some(recorder) = METRICS_RECORDER.get() else { return Ok(false) };
        recorder.call1(value.py(), (metric, how, value))?;
        return Ok(true);
    }
    let how = match how {
        "add" => Measure::Add,
        "number" | "series" => Measure::Set,
        "sample" => Measure::Sample,
        _ => return Err(PyValueError::new_err("the metrics of a policy take only `add` and `set`")),
    };
    let value: f64 = value.extract()?;
    CALL.with(|call| {
        // Checked at once, so that the exception has the user's line.
        let position = how.check(call.declared, metric, value).map_err(PyValueError::new_err)?;
        call.measurements.push(Measurement { metric: call.declared[position].name, how, value });
        Ok(true)
    })
}

/// Draws a seed for NumPy's global generator, once in each call of a policy.
#[pyfunction]
pub(crate) fn numpy_seed() -> PyResult<Option<u64>> {
    let is_due = CALL.is_set() && !CALL.with(|call| std::mem::replace(&mut call.has_seeded_numpy, true));
    is_due.then(|| ask(Question::Below(1 << u32::BITS))).transpose()
}
