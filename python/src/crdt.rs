//! A subclass of `seedbed.Crdt` as the type of the replicas in `seedbed-core-crdt`. `seedbed/_crdt_calls.py` is the other half.

use std::sync::Arc;

use pyo3::prelude::*;
use seedbed_contract::settings::{self, Node, Problem, Problems, Setting, Shape, Table, Value};
use seedbed_contract::{Declarations, Dice, Directions, Metric, Subject, Turn};
use seedbed_core_crdt::models::Event;
use seedbed_core_crdt::{
    DataType, Disagreement, Gossip, Guest, Json, ModelKind, Operations, Origin, Parameters, Replica,
    shortened,
};
use seedbed_library::opaque::Definition;
use seedbed_runner::common::description::Description;
use seedbed_runner::registry::Registry;

use crate::class::{Class, Setup};
use crate::interpreter::{call, inspect};
use crate::operations::{in_python, json_of};
use crate::values::{decode, encode, in_words};

pub(crate) fn registry(name: &'static str, class: Arc<Class>) -> Registry {
    #[cfg(unix)]
    let driver = Some(Arc::new(seedbed_real::Registration::<Replica<Guest>>::default()) as _);
    #[cfg(not(unix))]
    let driver = None;
    Registry::default().with_described(name, Arc::new(Registered { name, class }), driver)
}

struct Registered {
    name: &'static str,
    class: Arc<Class>,
}

fn fields_of(shape: Shape) -> Vec<settings::Field> {
    if let Shape::Table(fields) = shape { fields.plain } else { Vec::new() }
}

impl Description<Replica<Guest>> for Registered {
    fn about(&self) -> &'static str {
        self.class.about()
    }

    fn params(&self) -> Shape {
        let plain = [Gossip::shape(), self.class.params()].map(fields_of).concat();
        Shape::Table(settings::Fields { plain, tagged: Vec::new() })
    }

    fn read_params(&self, params: &Node) -> Result<Parameters, Problems> {
        let Some(table) = params.table() else { return settings::read(params) };
        let (known, of_replica) = (fields_of(self.params()), fields_of(Gossip::shape()));
        let mut for_replica = Table::default();
        let mut for_class = Table::default();
        for entry in table.entries() {
            let is_among = |fields: &[settings::Field]| fields.iter().any(|field| field.name == *entry.key);
            if !is_among(&known) {
                return Err(Problem::unknown(
                    entry.span,
                    "key",
                    &entry.key,
                    known.iter().map(|field| field.name.as_str()),
                )
                .into());
            }
            let part = if is_among(&of_replica) { &mut for_replica } else { &mut for_class };
            part.insert(&entry.key, entry.span, entry.node.clone());
        }
        let node = |table| Node { span: params.span, value: Value::Table(table) };
        let setup = self.class.setup(None, &node(for_class), None)?;
        let name = self.name.rsplit(':').next().unwrap_or(self.name);
        Ok(Parameters {
            gossip: settings::read(&node(for_replica))?,
            of_guest: setup.params.written.clone(),
            guest: Some(Arc::new(PythonCrdt { name, setup })),
        })
    }

    fn metrics(&self) -> Vec<Metric> {
        let own = self.class.metrics();
        let is_free = |metric: &Metric| own.iter().all(|own| own.name != metric.name);
        Replica::<Guest>::metrics().into_iter().filter(is_free).chain(own.iter().copied()).collect()
    }

    fn directions(&self) -> Directions {
        self.class.with_own_directions(Replica::<Guest>::declarations().directions)
    }

    fn declarations(&self) -> Declarations<Replica<Guest>> {
        let mut declarations = Replica::declarations();
        declarations.encoding = self.class.language();
        declarations
    }

    fn change_of_shared_state(&self) -> Option<String> {
        self.class.change_of_shared_state()
    }

    fn around_run(&self, seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        self.class.around_run(seed, run);
    }
}

struct PythonCrdt {
    name: &'static str,
    setup: Arc<Setup>,
}

impl PythonCrdt {
    /// `act` gets the class's `Calls`.
    fn call<T>(
        &self,
        method: &str,
        input: impl FnOnce() -> String,
        act: impl for<'py> FnOnce(Python<'py>, Bound<'py, PyAny>) -> PyResult<T>,
    ) -> T {
        let occasion = || format!("`{}.{method}` is called with {}", self.name, input());
        call(&self.setup.class.source, occasion, |py| {
            act(py, self.setup.in_python(py)?.call_method0("calls")?)
        })
    }

    fn both(&self, one: &[u8], other: &[u8]) -> String {
        format!("{} and {}", self.describe(one), self.describe(other))
    }
}

impl DataType for PythonCrdt {
    fn initial(&self) -> Vec<u8> {
        self.call(
            "__init__",
            || "no arguments".into(),
            |_, calls| encode(&calls.call_method0("initial")?, "state"),
        )
    }

    fn update(&self, state: &[u8], operation: &Json, origin: Origin) -> Result<Vec<u8>, String> {
        self.setup.class.ensure_takes(operation)?;
        self.call(
            "update",
            || format!("{} and {operation:?}", self.describe(state)),
            |py, calls| {
                let arguments = (decode(py, state)?, in_python(py, operation)?, origin.writer, origin.time.0);
                encode(&calls.call_method1("update", arguments)?, "state").map(Ok)
            },
        )
    }

    fn merge(&self, state: &[u8], other: &[u8]) -> Option<Vec<u8>> {
        self.call(
            "merge",
            || self.both(state, other),
            |py, calls| {
                encode(&calls.call_method1("merge", (decode(py, state)?, decode(py, other)?))?, "state")
                    .map(Some)
            },
        )
    }

    fn can_read(&self, state: &[u8]) -> bool {
        let fits = |py: Python<'_>| {
            self.setup
                .in_python(py)?
                .call_method0("calls")?
                .call_method1("fits", (decode(py, state)?,))?
                .extract()
        };
        inspect(&self.setup.class.source, fits).unwrap_or(false)
    }

    fn read(&self, state: &[u8]) -> Json {
        self.call(
            "read",
            || self.describe(state),
            |py, calls| json_of(&calls.call_method1("read", (decode(py, state)?,))?, "value"),
        )
    }

    fn are_equal(&self, one: &[u8], other: &[u8]) -> bool {
        one == other
            || self.call(
                "__eq__",
                || self.both(one, other),
                |py, calls| {
                    calls.call_method1("are_equal", (decode(py, one)?, decode(py, other)?))?.extract()
                },
            )
    }

    fn read_alike(&self, one: &[u8], other: &[u8]) -> bool {
        self.call(
            "read",
            || self.both(one, other),
            |py, calls| {
                let read = |state| calls.call_method1("read", (decode(py, state)?,));
                read(one)?.eq(read(other)?)
            },
        )
    }

    fn has_unordered_reads(&self) -> bool {
        self.setup.class.operations().has_unordered_reads
    }

    fn describe(&self, state: &[u8]) -> String {
        shortened(in_words(state).unwrap_or_default())
    }

    fn metrics(&self) -> Vec<Metric> {
        self.setup.class.metrics()
    }

    fn measure(&self, state: &[u8]) -> Vec<f64> {
        self.call(
            "at_end",
            || self.describe(state),
            |py, calls| calls.call_method1("measure", (decode(py, state)?,))?.extract(),
        )
    }

    fn compare_with_model(&self, state: &[u8], history: &[&Event<Json>]) -> Option<Disagreement> {
        let class = &self.setup.class;
        let expected = class.expected(history)?;
        self.call(
            "read",
            || self.describe(state),
            |py, calls| class.disagreement(&calls.call_method1("read", (decode(py, state)?,))?, &expected),
        )
    }
}

impl Operations for PythonCrdt {
    fn takes(&self, operation: &Json) -> bool {
        self.setup.class.takes(operation)
    }

    fn draw(&self, turn: Turn, nodes: u32, dice: &mut Dice<'_>) -> Option<Json> {
        self.setup.class.draw(turn, nodes, dice)
    }

    fn model(&self) -> ModelKind {
        self.setup.class.model()
    }
}
