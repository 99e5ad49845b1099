//! Functions of the module `math` that give the same bits on all platforms. `seedbed/_distributions.py` lets `random` use them.

use pyo3::call::PyCallArgs;
use pyo3::prelude::*;

/// Only static methods, with the names and the errors of those in `math`.
#[pyclass(frozen, module = "seedbed._native")]
pub(crate) struct PortableMath;

#[pymethods]
impl PortableMath {
    #[staticmethod]
    fn acos(py: Python<'_>, x: f64) -> PyResult<f64> {
        checked(py, libm::acos(x), "acos", (x,))
    }

    #[staticmethod]
    fn cos(py: Python<'_>, x: f64) -> PyResult<f64> {
        checked(py, libm::cos(x), "cos", (x,))
    }

    #[staticmethod]
    fn sin(py: Python<'_>, x: f64) -> PyResult<f64> {
        checked(py, libm::sin(x), "sin", (x,))
    }

    #[staticmethod]
    fn exp(py: Python<'_>, x: f64) -> PyResult<f64> {
        checked(py, libm::exp(x), "exp", (x,))
    }

    #[staticmethod]
    fn lgamma(py: Python<'_>, x: f64) -> PyResult<f64> {
        checked(py, libm::lgamma(x), "lgamma", (x,))
    }

    #[staticmethod]
    fn log2(py: Python<'_>, x: f64) -> PyResult<f64> {
        checked(py, libm::log2(x), "log2", (x,))
    }

    #[staticmethod]
    #[pyo3(signature = (x, base = None))]
    fn log(py: Python<'_>, x: f64, base: Option<f64>) -> PyResult<f64> {
        match base {
            Some(base) => checked(py, libm::log(x) / libm::log(base), "log", (x, base)),
            None => checked(py, libm::log(x), "log", (x,)),
        }
    }

    #[staticmethod]
    fn pow(py: Python<'_>, x: f64, y: f64) -> PyResult<f64> {
        checked(py, libm::pow(x, y), "pow", (x, y))
    }
}

/// A result that is not finite has no rounding. The function of `math` then decides whether it is an error, and which one.
fn checked<'py>(py: Python<'py>, result: f64, name: &str, arguments: impl PyCallArgs<'py>) -> PyResult<f64> {
    if result.is_finite() {
        return Ok(result);
    }
    py.import("math")?.call_method1(name, arguments)?.extract()
}
