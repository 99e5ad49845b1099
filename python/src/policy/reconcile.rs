//! The policy of set reconciliation. `seedbed/policy/_reconcile.py` has the base class, and the tuples `Turn` and `Offer`.

use pyo3::prelude::*;
use pyo3::types::PyBytes;
use seedbed_contract::policy::Context;
use seedbed_core_documents::policy::{Offer, ReconcilePolicy, Turn};

use super::field::{ToPython, whole_number};
use super::object::{Answer, PythonPolicy, method};

const MODULE: &str = "seedbed.policy._reconcile";

impl ReconcilePolicy for PythonPolicy {
    fn reconcile(&mut self, turn: &Turn, cx: &mut Context<'_>) -> Offer {
        self.call(method!("reconcile"), cx, &[turn])
    }
}

impl ToPython for Turn {
    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let fields = (
            self.number,
            self.is_last,
            self.salt,
            PyBytes::new(py, &self.message),
            PyBytes::new(py, &self.memory),
            &*self.entries,
        );
        py.import(MODULE)?.call_method1("Turn", fields)
    }
}

impl Answer for Offer {
    const EXPECTED: &'static str =
        "an `Offer` whose `message` and `memory` are bytes, and whose `give` is a list of entries";

    fn read(value: &Bound<'_, PyAny>) -> Option<Self> {
        let mut offer = Self::default();
        offer.message = value.getattr("message").ok()?.extract().ok()?;
        offer.memory = value.getattr("memory").ok()?.extract().ok()?;
        offer.is_last = value.getattr("is_last").ok()?.extract().ok()?;
        offer.give = value
            .getattr("give")
            .ok()?
            .try_iter()
            .ok()?
            .map(|entry| whole_number(&entry.ok()?))
            .collect::<Option<_>>()?;
        Some(offer)
    }
}
