//! The class of a policy: what it declares, and what a scenario makes of it.

use std::sync::Arc;

use pyo3::prelude::*;
use seedbed_contract::Metric;
use seedbed_contract::policy::{Configured, Definition, Kind, KindOf};
use seedbed_contract::settings::{Node, Problem, Problems, StoredValue, Value};
use seedbed_core_cache::policy::EvictionPolicy;
use seedbed_core_documents::policy::{PeerPolicy, ReconcilePolicy};
use seedbed_core_elections::policy::TimeoutPolicy;
use seedbed_core_files::policy::{ChunkerPolicy, PlacementPolicy};
use seedbed_core_tasks::policy::{BatchPolicy, NodePolicy, QueuePolicy, TrustPolicy, WorkflowPolicy};
use seedbed_runner::common::run_context::invalidate;
use serde::Deserialize;

use super::object::PythonPolicy;
use crate::class::{DeclaredMetric, directions};
use crate::interpreter::exclusively;
use crate::params::{self, Field, Params};

const CHUNKER: &str = <dyn ChunkerPolicy as Kind>::NAME;
/// Stands among the parameters in the identity of a chunker. The summaries of a scenario's files are known by that identity, and
/// a class has no version: without this, an edited class, or one of the same name in another file, would get the other's cuts.
const CODE_HASH: &str = "code-hash";

/// What `seedbed/policy/_describe.py` says of a class.
#[derive(Deserialize)]
struct Declared {
    name: String,
    about: String,
    metrics: Vec<DeclaredMetric>,
    params: Vec<Field>,
    methods: Vec<String>,
    traced: Vec<String>,
}

pub(super) struct Class {
    /// The `seedbed.policy._source.PolicySource` with its code.
    pub(super) source: Py<PyAny>,
    /// False in the commands that execute nothing, such as `check`.
    pub(super) is_imported: bool,
    pub(super) cx: Py<PyAny>,
    pub(super) name: String,
    pub(super) metrics: &'static [Metric],
    /// Those that it overrides. Calls of other methods cost nothing.
    pub(super) methods: Vec<String>,
    /// Those whose calls must note the line that answers: see `seedbed/policy/_returns.py`.
    pub(super) traced: Vec<String>,
    params: Vec<Field>,
}

/// A class with the parameters of a scenario.
pub(super) struct Setup {
    pub(super) class: Arc<Class>,
    /// Its `seedbed.policy._source.PolicySetup`.
    pub(super) in_python: Py<PyAny>,
    /// The values of class attributes such as `search`, which Python has checked.
    pub(super) options: serde_json::Value,
}

/// # Errors
/// What is wrong with the declarations of the class in `source`.
pub(crate) fn definition(kind: &str, source: &Bound<'_, PyAny>) -> Result<Definition, String> {
    match kind {
        "node" => definition_of::<dyn NodePolicy>(source),
        "queue" => definition_of::<dyn QueuePolicy>(source),
        "workflow" => definition_of::<dyn WorkflowPolicy>(source),
        "batch" => definition_of::<dyn BatchPolicy>(source),
        "trust" => definition_of::<dyn TrustPolicy>(source),
        "eviction" => definition_of::<dyn EvictionPolicy>(source),
        "placement" => definition_of::<dyn PlacementPolicy>(source),
        CHUNKER => definition_of::<dyn ChunkerPolicy>(source),
        "reconcile" => definition_of::<dyn ReconcilePolicy>(source),
        "timeout" => definition_of::<dyn TimeoutPolicy>(source),
        "peer" => definition_of::<dyn PeerPolicy>(source),
        _ => Err(format!("Python has no base class for `policy.{kind}`")),
    }
}

fn definition_of<K: KindOf<PythonPolicy> + ?Sized>(source: &Bound<'_, PyAny>) -> Result<Definition, String> {
    let in_words = |error: PyErr| error.to_string();
    let declared = source.getattr("declared").and_then(|it| it.extract::<String>()).map_err(in_words)?;
    let declared: Declared = serde_json::from_str(&declared).map_err(|error| error.to_string())?;
    declared.params.iter().try_for_each(Field::check_default)?;
    let cx =
        source.py().import("seedbed.policy._context").and_then(|it| it.getattr("CX")).map_err(in_words)?;
    let is_imported = source.getattr("is_imported").and_then(|it| it.extract()).map_err(in_words)?;
    let code_hash: String = source.getattr("code_hash").and_then(|it| it.extract()).map_err(in_words)?;
    let metrics: Vec<Metric> = declared.metrics.iter().map(DeclaredMetric::metric).collect();
    let shape = params::shape(&declared.params);
    let class = Arc::new(Class {
        source: source.clone().unbind(),
        is_imported,
        cx: cx.unbind(),
        name: declared.name.clone(),
        metrics: metrics.clone().leak(),
        methods: declared.methods,
        traced: declared.traced,
        params: declared.params,
    });
    let mut definition = Definition::new(<K as Kind>::NAME, declared.name, move |written: &Node| {
        let params = read_without_files(&class.params, written)?;
        let setup = Arc::new(Setup::new(&class, &params).map_err(|why| Problem::new(written.span, why))?);
        let mut identifying = params.written;
        if <K as Kind>::NAME == CHUNKER {
            identifying.insert(CODE_HASH, written.span, Node::unwritten(Value::Text(code_hash.clone())));
        }
        let stored = StoredValue::from(&Value::Table(identifying));
        Ok(Configured::new::<K>(stored, move || Box::new(PythonPolicy::new(setup.clone()))))
    });
    definition.about = declared.about;
    definition.params = shape;
    definition.metrics = metrics;
    definition.directions = directions(&declared.metrics);
    Ok(definition)
}

pub(super) fn read_without_files(fields: &[Field], written: &Node) -> Result<Params, Problems> {
    let no_files = |_: &str| Err("the parameters of a policy cannot name a file".to_owned());
    let mut problems = Problems::default();
    let params = Params::read(fields, written)?.with_files(&no_files, &mut problems);
    if problems.is_empty() { Ok(params) } else { Err(problems) }
}

impl Setup {
    fn new(class: &Arc<Class>, params: &Params) -> Result<Self, String> {
        Python::attach(|py| {
            let in_words = |error: PyErr| error.value(py).to_string();
            let values = params.in_python(py).map_err(in_words)?;
            let setup = class.source.bind(py).call_method1("setup", (values,)).map_err(in_words)?;
            let options = setup.getattr("options").and_then(|it| it.extract::<String>()).map_err(in_words)?;
            let options = serde_json::from_str(&options).map_err(|error| error.to_string())?;
            Ok(Self { class: class.clone(), in_python: setup.unbind(), options })
        })
    }
}

/// Does one simulated run with policies in Python.
pub(crate) fn around_run(seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
    exclusively(|py| {
        let began =
            py.import("seedbed.policy._source").and_then(|it| it.call_method1("begin_run", (seed(),)));
        run();
        if let Err(error) = began.and_then(|run| run.call_method0("end")) {
            invalidate(crate::class::not_isolated(&error));
        }
    });
}
