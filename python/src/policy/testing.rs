//! What `seedbed/policy/_testing.py` needs to call a policy without a run.

use std::sync::OnceLock;

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use seedbed_contract::{Dice, Keys, Life, NodeId};

use super::class::read_without_files;
use crate::params::{Field, node_of};
use crate::scope::{LentOracle, ORACLE};

/// The function that gets the measurements which are made outside any run.
pub(super) static METRICS_RECORDER: OnceLock<Py<PyAny>> = OnceLock::new();

/// Only the first call has an effect.
#[pyfunction]
pub(crate) fn record_metrics_with(recorder: Py<PyAny>) {
    METRICS_RECORDER.get_or_init(|| recorder);
}

/// Calls a function with the dice of this seed and step.
#[pyfunction]
pub(crate) fn with_dice<'py>(
    seed: u64,
    step: u64,
    function: &Bound<'py, PyAny>,
) -> PyResult<Bound<'py, PyAny>> {
    let keys = Keys::from_seed(seed);
    let mut dice = Dice::new(&keys, NodeId(0), Life(0), step);
    ORACLE.set(LentOracle(&mut dice), || function.call0())
}

/// Reads parameters as those of a scenario. Both arguments are JSON.
#[pyfunction]
pub(crate) fn read_params<'py>(py: Python<'py>, declared: &str, given: &str) -> PyResult<Bound<'py, PyAny>> {
    let invalid = |error: serde_json::Error| PyValueError::new_err(error.to_string());
    let fields: Vec<Field> = serde_json::from_str(declared).map_err(invalid)?;
    let given = node_of(&serde_json::from_str(given).map_err(invalid)?);
    let given = given.ok_or_else(|| PyValueError::new_err("expected a table of parameters"))?;
    read_without_files(&fields, &given)
        .map_err(|problems| PyValueError::new_err(problems.to_string()))?
        .in_python(py)
}
