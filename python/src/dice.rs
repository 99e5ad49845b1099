//! Random draws and durations. `seedbed/_dice.py` builds the rest of `cx.dice` and `cx.random` on these.

use pyo3::IntoPyObjectExt;
use pyo3::exceptions::{PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyFloat, PyInt, PyString};
use seedbed_contract::settings::{self, DURATION_MAX, Node, Value};
use seedbed_contract::{Duration, Random, RandomDuration, RandomNumber};
use seedbed_library::opaque::Question;

use crate::scope::{ORACLE, ask};

const NANOS_PER_SECOND: f64 = 1e9;

pub(crate) fn seconds(nanos: u64) -> f64 {
    nanos as f64 / NANOS_PER_SECOND
}

/// Reads seconds, a text such as `"100ms"`, or a `timedelta`. A deadline that has passed gives a negative number, which means now.
pub(crate) fn duration(value: &Bound<'_, PyAny>) -> PyResult<Duration> {
    const EXPECTED: &str = "expected seconds, a text such as \"100ms\", or a timedelta";
    let seconds = if let Ok(float) = value.cast_exact::<PyFloat>() {
        float.value()
    } else if let Ok(text) = value.cast::<PyString>() {
        return settings::read(&Node::unwritten(Value::Text(text.to_str()?.into())))
            .map_err(|_| PyValueError::new_err(format!("{text:?} is not a duration: {EXPECTED}")));
    } else if value.is_instance_of::<Distribution>() {
        return Err(PyTypeError::new_err("a distribution is not a duration: draw one with `cx.dice.draw`"));
    } else {
        let seconds = value.extract().or_else(|_| value.call_method0("total_seconds")?.extract());
        seconds
            .map_err(|_: PyErr| PyTypeError::new_err(format!("{value:?} is not a duration: {EXPECTED}")))?
    };
    let nanos = (seconds * NANOS_PER_SECOND).round();
    if nanos.is_nan() || nanos > DURATION_MAX.as_nanos() as f64 {
        return Err(PyValueError::new_err(format!(
            "{seconds} seconds is not a valid duration: expected at most {DURATION_MAX}"
        )));
    }
    // A loop that waits for the rest of a deadline would otherwise stop the clock.
    Ok(Duration::from_nanos((nanos as u64).max(u64::from(seconds > 0.0))))
}

pub(crate) fn within(low: &Bound<'_, PyAny>, high: &Bound<'_, PyAny>) -> PyResult<Duration> {
    ask(Question::Within(duration(low)?, duration(high)?)).map(Duration::from_nanos)
}

/// Whether the code that runs on this thread has dice.
#[pyfunction]
pub(crate) fn has_dice() -> bool {
    ORACLE.is_set()
}

/// `random.randrange`. That of the standard library takes longer than a whole step, so this one does the usual cases itself.
#[pyfunction]
#[pyo3(signature = (start, stop = None, step = None))]
pub(crate) fn randrange<'py>(
    start: &Bound<'py, PyAny>,
    stop: Option<&Bound<'py, PyAny>>,
    step: Option<&Bound<'py, PyAny>>,
) -> PyResult<Bound<'py, PyAny>> {
    let py = start.py();
    let small = |number: &Bound<'_, PyAny>| number.cast_exact::<PyInt>().ok()?.extract::<i64>().ok();
    let bounds = stop.map_or_else(|| Some(0).zip(small(start)), |stop| small(start).zip(small(stop)));
    if let Some((low, high)) = bounds.filter(|(low, high)| low < high && step.is_none() && has_dice()) {
        return low.wrapping_add_unsigned(ask(Question::Below(high.abs_diff(low)))?).into_bound_py_any(py);
    }
    let generator = py.import("seedbed._dice")?.getattr("RANDOM")?;
    match step {
        Some(step) => generator.call_method1("_any_range", (start, stop, step)),
        None => generator.call_method1("_any_range", (start, stop)),
    }
}

#[derive(Clone, Debug)]
pub(crate) enum Drawn {
    Duration(RandomDuration),
    Number(RandomNumber),
}

/// The value of a parameter of the type `RandomDuration` or `RandomNumber`.
#[pyclass(frozen, module = "seedbed")]
pub(crate) struct Distribution(pub(crate) Drawn);

#[pymethods]
impl Distribution {
    /// The mean of the draws, for durations in seconds.
    #[getter]
    fn mean(&self) -> f64 {
        match &self.0 {
            Drawn::Duration(duration) => seconds(duration.mean().as_nanos()),
            Drawn::Number(number) => number.mean(),
        }
    }

    fn __deepcopy__<'py>(slf: Bound<'py, Self>, _memo: &Bound<'py, PyAny>) -> Bound<'py, Self> {
        slf
    }
}

/// The draws of the step that is under way.
#[pyclass(frozen, subclass, module = "seedbed._native")]
pub(crate) struct Dice;

#[pymethods]
impl Dice {
    #[new]
    const fn new() -> Self {
        Self
    }

    /// Draws a whole number from 0 to `bound - 1`. Returns 0 if `bound` is 0.
    #[staticmethod]
    fn below(bound: u64) -> PyResult<u64> {
        ask(Question::Below(bound))
    }

    /// Draws a duration from `low` up to `high`, in seconds.
    #[staticmethod]
    fn within(low: &Bound<'_, PyAny>, high: &Bound<'_, PyAny>) -> PyResult<f64> {
        Ok(seconds(within(low, high)?.as_nanos()))
    }

    /// Draws from a parameter of the type `RandomDuration` or `RandomNumber`.
    #[staticmethod]
    fn draw(distribution: &Distribution) -> PyResult<f64> {
        let bits = ask(Question::Bits)?;
        Ok(match &distribution.0 {
            Drawn::Duration(duration) => seconds(duration.at(bits).as_nanos()),
            Drawn::Number(number) => number.at(bits),
        })
    }

    /// Draws a number from 0 up to 1.
    #[staticmethod]
    fn fraction() -> PyResult<f64> {
        let bits = ask(Question::Bits)? >> (u64::BITS - f64::MANTISSA_DIGITS);
        Ok(bits as f64 / (1u64 << f64::MANTISSA_DIGITS) as f64)
    }

    #[staticmethod]
    fn _bits() -> PyResult<u64> {
        ask(Question::Bits)
    }

    #[staticmethod]
    fn _secret_bits() -> PyResult<u64> {
        ask(Question::Secret)
    }
}
