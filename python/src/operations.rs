//! What a `seedbed.Crdt` and a `seedbed.SyncProtocol` have in common: their operations and their models.

use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use seedbed_contract::{Dice, Turn};
use seedbed_core_crdt::models::{self, CounterOperation, Event, RegisterOperation, SeenBy, SetOperation};
use seedbed_core_crdt::{Disagreement, Json, ModelKind, Operations, shortened, typed_history};
use serde::Deserialize;

use crate::class::Class;
use crate::interpreter::call;
use crate::scope::{LentOracle, ORACLE};
use crate::sync_protocol::UpdateIds;
use crate::values::{decode_data, encode, encode_data, in_words};

/// What `seedbed/_crdt.py` says of a class.
#[derive(Deserialize)]
pub(crate) struct DeclaredOperations {
    name: String,
    model: Option<Model>,
    operations: Vec<String>,
    draws: bool,
    pub(crate) has_unordered_reads: bool,
    /// Whether a sync protocol overrides `holds_key`.
    #[serde(default)]
    pub(crate) is_partial: bool,
    /// Whether it overrides `on_client_read`.
    #[serde(default)]
    pub(crate) answers_reads: bool,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Model {
    Counter,
    AddWinsSet,
    MultiValueRegister,
    Sequence,
    Own,
}

pub(crate) fn in_python<'py>(py: Python<'py>, json: &Json) -> PyResult<Bound<'py, PyAny>> {
    decode_data(py, &json.parse().map_err(PyValueError::new_err)?)
}

pub(crate) fn json_of(value: &Bound<'_, PyAny>, what: &str) -> PyResult<Json> {
    Ok(Json::of(&encode_data(value, what)?.value()))
}

impl DeclaredOperations {
    /// A built-in model of sets accepts a list in any order.
    pub(crate) const fn has_model_of_sets(&self) -> bool {
        matches!(self.model, Some(Model::AddWinsSet | Model::MultiValueRegister))
    }
}

impl Class {
    /// # Errors
    /// Why the class does not take the operation of a client.
    pub(crate) fn ensure_takes(&self, operation: &Json) -> Result<(), String> {
        let DeclaredOperations { operations, draws, .. } = self.operations();
        if *draws || self.model() == ModelKind::Sequence || self.takes(operation) {
            return Ok(());
        }
        Err(format!(
            "expected one of {}, with a text as in {{\"add\": \"a\"}}, or a whole number for an increment",
            operations.join(", ")
        ))
    }

    /// What an exact model makes of these operations. `None` without a model.
    pub(crate) fn expected(&self, history: &[&Event<Json>]) -> Option<Py<PyAny>> {
        let DeclaredOperations { name, model, .. } = self.operations();
        let model = (*model)?;
        let occasion = || {
            let operations: Vec<_> = history.iter().map(|event| &event.operation).collect();
            format!("`{name}.model` is called with {}", shortened(format!("{operations:?}")))
        };
        Some(call(&self.source, occasion, |py| model.value(history, self.source.bind(py))))
    }

    /// Compares a value with that of [`expected`](Self::expected).
    pub(crate) fn disagreement(
        &self,
        read: &Bound<'_, PyAny>,
        expected: &Py<PyAny>,
    ) -> PyResult<Option<Disagreement>> {
        if self.source.bind(read.py()).call_method1("agree", (read, expected))?.is_truthy()? {
            return Ok(None);
        }
        let shown =
            |value| encode(value, "value").map(|bytes| shortened(in_words(&bytes).unwrap_or_default()));
        Ok(Some(Disagreement { read: shown(read)?, expected: shown(expected.bind(read.py()))? }))
    }
}

impl Operations for Class {
    fn takes(&self, operation: &Json) -> bool {
        self.operations().operations.iter().any(|name| match name.as_str() {
            "add" => matches!(operation.parse(), Ok(SetOperation::Add(_))),
            "remove" => matches!(operation.parse(), Ok(SetOperation::Remove(_))),
            "increment" => operation.parse::<CounterOperation>().is_ok(),
            _ => operation.parse::<RegisterOperation>().is_ok(),
        })
    }

    fn draw(&self, Turn { number, client, nth }: Turn, nodes: u32, dice: &mut Dice<'_>) -> Option<Json> {
        let DeclaredOperations { name, draws: true, .. } = self.operations() else { return None };
        call(
            &self.source,
            || format!("`{name}.draw` is called with turn {number}"),
            |py| {
                let draw = || self.source.bind(py).call_method1("draw", (number, client, nth, nodes));
                let operation = ORACLE.set(LentOracle(dice), draw)?;
                (!operation.is_none()).then(|| json_of(&operation, "operation")).transpose()
            },
        )
    }

    fn model(&self) -> ModelKind {
        match self.operations().model {
            None => ModelKind::None,
            Some(Model::Sequence) => ModelKind::Sequence,
            Some(_) => ModelKind::Exact,
        }
    }
}

impl Model {
    fn value(self, history: &[&Event<Json>], source: &Bound<'_, PyAny>) -> PyResult<Py<PyAny>> {
        let py = source.py();
        let foreign = |why| {
            PyValueError::new_err(format!("the built-in model does not know one of the operations: {why}"))
        };
        match self {
            Self::Counter => models::counter(&typed_history(history).map_err(foreign)?).into_py_any(py),
            Self::AddWinsSet => {
                models::add_wins_set(&typed_history(history).map_err(foreign)?).into_py_any(py)
            }
            Self::MultiValueRegister => {
                models::multi_value_register(&typed_history(history).map_err(foreign)?).into_py_any(py)
            }
            Self::Sequence => unreachable!("the model of sequences has no single value"),
            Self::Own => {
                let events = history.iter().map(|event| {
                    let seen = match event.seen() {
                        SeenBy::Counts(counts) => counts.into_py_any(py)?,
                        SeenBy::Reported { ids, number } => {
                            (UpdateIds(ids.clone()), number).into_py_any(py)?
                        }
                    };
                    Ok((in_python(py, &event.operation)?, event.origin.writer, event.origin.time.0, seen))
                });
                Ok(source.call_method1("model", (events.collect::<PyResult<Vec<_>>>()?,))?.unbind())
            }
        }
    }
}
