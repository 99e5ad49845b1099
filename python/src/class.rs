//! A Python class as a kind of opaque node: what it declares, and what a scenario makes of it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use seedbed_contract::declarations::Base;
use seedbed_contract::distribution::Files;
use seedbed_contract::ready::votes::ONE_VOTE_PER_TERM;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::{self, Node, Problem, Problems, Setting, Shape, Span, Table, Value};
use seedbed_contract::{Check, Dice, Directions, FaultKind, Metric, Turn};
use seedbed_core_crdt::{Load, REQUEST_KINDS, judge, with_staleness};
use seedbed_library::library::{Command, Description};
use seedbed_library::opaque::onlooker::READY_CHECKS;
use seedbed_library::opaque::{Commands, Configured, Definition, Instance, Onlooker};
use seedbed_runner::common::run_context::invalidate;
use seedbed_runner::registry::guests::warn;
use seedbed_runner::scenario::ClassSpec;
use serde::Deserialize;

use crate::claims::forget_claimed;
use crate::interpreter::{call, call_unwatched, exclusively};
use crate::names::interned;
use crate::node::PythonNode;
use crate::operations::DeclaredOperations;
use crate::params::{self, Field, Params};
use crate::probe::{ProbeMethods, PythonProbe};
use crate::scope::{LentOracle, ORACLE};
use crate::sync_protocol;
use crate::values::{decode, describe, encode, encode_data, forget_texts};

/// What `seedbed/_describe.py` says of a class.
#[derive(Deserialize)]
struct Declared {
    about: String,
    roles: Vec<String>,
    lies: Vec<String>,
    bears: Option<Vec<String>>,
    has_crash_stop: bool,
    ready_checks: Vec<String>,
    checks: Vec<Named>,
    counted_checks: Vec<String>,
    conditions: Vec<Named>,
    invariants: Vec<Named>,
    metrics: Vec<DeclaredMetric>,
    params: DeclaredParams,
    /// The parameters of the classes that a `[[class]]` names, by these names.
    companions: BTreeMap<String, DeclaredParams>,
    load: Vec<Field>,
    probe_methods: ProbeMethods,
    has_probe: bool,
    is_looked_at: bool,
    takes_commands: bool,
    has_step_rules: bool,
    has_quorums: bool,
    has_own_commands: bool,
    is_consensus: bool,
    crdt: Option<DeclaredOperations>,
    sync: Option<DeclaredOperations>,
}

#[derive(Deserialize)]
struct DeclaredParams {
    fields: Vec<Field>,
    validates: bool,
    is_election: bool,
}

#[derive(Deserialize)]
struct Named {
    name: String,
    about: String,
}

#[derive(Deserialize)]
pub(crate) struct DeclaredMetric {
    name: String,
    about: String,
    unit: String,
    kind: MetricKind,
    better: Option<Better>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Better {
    Lower,
    Higher,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum MetricKind {
    Counter,
    Number,
    Samples,
    Series,
    Word,
}

impl Named {
    fn check(&self) -> Check {
        Check { name: interned(&self.name), about: interned(&self.about) }
    }
}

impl DeclaredMetric {
    pub(crate) fn metric(&self) -> Metric {
        let (name, unit, about) = (interned(&self.name), interned(&self.unit), interned(&self.about));
        match self.kind {
            MetricKind::Counter => Metric::total(name, unit, about),
            MetricKind::Number => Metric::number(name, unit, about),
            MetricKind::Samples => Metric::samples(name, unit, about),
            MetricKind::Series => Metric::series(name, unit, about),
            MetricKind::Word => Metric::word(name, about),
        }
    }
}

pub(crate) fn directions(metrics: &[DeclaredMetric]) -> Directions {
    add_directions(Directions::new(), metrics)
}

fn add_directions(directions: Directions, metrics: &[DeclaredMetric]) -> Directions {
    metrics.iter().fold(directions, |directions, metric| match metric.better {
        Some(Better::Lower) => directions.lower(&[interned(&metric.name)]),
        Some(Better::Higher) => directions.higher(&[interned(&metric.name)]),
        None => directions,
    })
}

pub(crate) struct Class {
    this: Weak<Self>,
    /// The `seedbed._source.Source` with its code.
    pub(crate) source: Py<PyAny>,
    /// The one `seedbed.Context`, and the module `seedbed._tasks`.
    pub(crate) cx: Py<PyAny>,
    pub(crate) tasks: Py<PyAny>,
    pub(crate) roles: &'static [&'static str],
    pub(crate) probe_methods: ProbeMethods,
    pub(crate) has_probe: bool,
    /// Whether any code of it may look at the objects of nodes.
    pub(crate) is_looked_at: bool,
    description: Description,
    lies: &'static [&'static str],
    declared: Declared,
}

impl Class {
    /// # Errors
    /// What is wrong with its declarations.
    pub(crate) fn of(source: &Bound<'_, PyAny>) -> Result<Arc<Self>, String> {
        let parts = || -> PyResult<_> {
            let tasks = source.py().import("seedbed._tasks")?;
            let cx = source.py().import("seedbed._context")?.getattr("CX")?;
            Ok((source.getattr("declared")?.extract::<String>()?, cx.unbind(), tasks))
        };
        let (declared, cx, tasks) = parts().map_err(|error| error.to_string())?;
        let declared: Declared = serde_json::from_str(&declared).map_err(|error| error.to_string())?;
        declared.all_params().chain(&declared.load).try_for_each(Field::check_default)?;
        let names = |all: &[String]| &*all.iter().map(|name| interned(name)).collect::<Vec<_>>().leak();
        let (roles, lies) = (names(&declared.roles), names(&declared.lies));
        let description =
            Description::new(interned(&declared.about)).roles(roles).checks(declared.checks()?.leak());
        let description = declared.bears()?.map_or(description, |faults| description.bears(faults.leak()));
        let has_election =
            declared.params.is_election || declared.companions.values().any(|it| it.is_election);
        let description = if has_election { description.reports_following() } else { description };
        Ok(Arc::new_cyclic(|this| Self {
            this: this.clone(),
            source: source.clone().unbind(),
            cx,
            tasks: tasks.into_any().unbind(),
            roles,
            probe_methods: declared.probe_methods,
            has_probe: declared.has_probe,
            is_looked_at: declared.is_looked_at,
            description,
            lies,
            declared,
        }))
    }

    /// Whether it derives from `seedbed.Crdt`.
    pub(crate) const fn is_crdt(&self) -> bool {
        self.declared.crdt.is_some()
    }

    /// Whether it derives from `seedbed.SyncProtocol`.
    pub(crate) const fn is_sync(&self) -> bool {
        self.declared.sync.is_some()
    }

    /// Whether it takes only the reads and writes of a `seedbed.Consensus`.
    pub(crate) const fn is_plain_store(&self) -> bool {
        self.declared.is_consensus && !self.declared.has_own_commands
    }

    pub(crate) fn operations(&self) -> &DeclaredOperations {
        let Declared { crdt, sync, .. } = &self.declared;
        crdt.as_ref().or(sync.as_ref()).expect("only a CRDT or a sync protocol is asked")
    }

    pub(crate) fn with_own_directions(&self, built_in: Directions) -> Directions {
        add_directions(built_in, &self.declared.metrics)
    }

    /// Without those that it gets from its base class.
    pub(crate) fn own_metrics(&self) -> Vec<Metric> {
        self.declared.metrics.iter().map(DeclaredMetric::metric).collect()
    }

    pub(crate) fn about(&self) -> &'static str {
        interned(&self.declared.about)
    }

    pub(crate) const fn has_step_rules(&self) -> bool {
        self.declared.has_step_rules
    }

    pub(crate) fn has_ready_check(&self, check: Check) -> bool {
        self.declared.ready_checks.iter().any(|name| name == check.name)
    }

    /// Whether it promises to count each case of this check.
    pub(crate) fn counts(&self, check: &str) -> bool {
        self.declared.counted_checks.iter().any(|name| name == check)
    }

    /// Reads the parameters of the main class, or of a companion. `own` are those of `params` that only its nodes get.
    pub(crate) fn setup(
        &self,
        companion: Option<&str>,
        params: &Node,
        own: Option<&Table>,
    ) -> Result<Arc<Setup>, Problems> {
        let declared = match companion {
            None => &self.declared.params,
            Some(name) => self
                .declared
                .companions
                .get(name)
                .ok_or_else(|| Problem::new(params.span, format!("`{name}` is not loaded")))?,
        };
        // A shared key may be meant for another class. Any other key that this class lacks is an error.
        let mut for_it = params.clone();
        let mut for_others = Vec::new();
        if let Value::Table(table) = &mut for_it.value {
            for Field { name, .. } in self.declared.all_params() {
                let is_own = own.is_some_and(|own| own.find(name).is_some());
                if !is_own && declared.fields.iter().all(|field| field.name != *name) {
                    for_others.extend(table.remove(name).map(|value| (name, value)));
                }
            }
        }
        let mut read = Params::read(&declared.fields, &for_it)?;
        // The report lists all of `[params]`.
        for (name, value) in for_others {
            read.written.insert(name, Span::default(), value);
        }
        let setup = Setup::new(self.this(), companion.map(interned), read);
        if declared.validates {
            let why = Python::attach(|py| {
                setup.in_python(py)?.call_method0("why_invalid")?.extract::<Option<String>>()
            });
            if let Some(why) = why.unwrap_or_else(|error| Some(error.to_string())) {
                return Err(Problem::new(params.span, why).into());
            }
        }
        Ok(setup)
    }

    fn this(&self) -> Arc<Self> {
        self.this.upgrade().expect("only its `Arc` can call it")
    }
}

impl Declared {
    /// The parameters of all classes. Several may have the same name.
    fn all_params(&self) -> impl Iterator<Item = &Field> {
        [&self.params].into_iter().chain(self.companions.values()).flat_map(|params| &params.fields)
    }

    fn checks(&self) -> Result<Vec<Check>, String> {
        let known = || READY_CHECKS.into_iter().chain([ONE_VOTE_PER_TERM]);
        let ready = self.ready_checks.iter().map(|name| {
            known().find(|check| check.name == name).ok_or_else(|| {
                Problem::unknown(Span::default(), "built-in check", name, known().map(|it| it.name))
                    .to_string()
            })
        });
        let of_sync = self.sync.iter().flat_map(|_| judge::CHECKS).map(Ok);
        self.checks.iter().map(|check| Ok(check.check())).chain(ready).chain(of_sync).collect()
    }

    fn bears(&self) -> Result<Option<Vec<FaultKind>>, String> {
        let kind = |name: &String| {
            settings::read(&Node::unwritten(Value::Text(name.clone())))
                .map_err(|problems| format!("`bears` is wrong: {problems}"))
        };
        self.bears.as_ref().map(|names| names.iter().map(kind).collect()).transpose()
    }
}

impl Definition for Class {
    fn description(&self) -> Description {
        self.description
    }

    fn params(&self) -> Shape {
        let mut seen = BTreeSet::new();
        params::shape(self.declared.all_params().filter(|field| seen.insert(field.name.clone())))
    }

    fn configure(&self, params: &Node) -> Result<Arc<dyn Configured>, Problems> {
        Ok(self.setup(None, params, None)?)
    }

    fn configure_class(&self, class: &ClassSpec, params: &Node) -> Result<Arc<dyn Configured>, Problems> {
        let companion = class.protocol.as_ref().map(|name| name.value.as_str());
        Ok(self.setup(companion, params, class.params.as_ref().and_then(Node::table))?)
    }

    fn describe_message(&self, bytes: &[u8]) -> String {
        describe(bytes)
    }

    fn describe_record(&self, bytes: &[u8]) -> String {
        describe(bytes)
    }

    fn language(&self) -> Option<&'static str> {
        Some("Python")
    }

    fn has_quorums(&self) -> bool {
        self.declared.has_quorums
    }

    fn base(&self) -> Option<Base> {
        self.is_sync().then_some(Base::Sync).or(self.declared.is_consensus.then_some(Base::Consensus))
    }

    fn request_kinds(&self) -> &'static [RequestKind] {
        if self.is_sync() { REQUEST_KINDS } else { &[] }
    }

    fn metrics(&self) -> Vec<Metric> {
        if self.is_sync() { with_staleness(&judge::METRICS, &self.own_metrics()) } else { self.own_metrics() }
    }

    fn directions(&self) -> Directions {
        let own = self.own_metrics();
        let built_in: Vec<&'static str> =
            self.metrics().iter().filter(|metric| !own.contains(metric)).map(|metric| metric.name).collect();
        self.with_own_directions(Directions::new().lower(&built_in))
    }

    fn conditions(&self) -> Vec<Check> {
        let own = self.declared.conditions.iter().chain(&self.declared.invariants).map(Named::check);
        own.chain(self.is_sync().then_some(judge::CONVERGED)).collect()
    }

    fn invariants(&self) -> Vec<Check> {
        self.declared.invariants.iter().map(Named::check).collect()
    }

    fn lies(&self) -> &'static [&'static str] {
        self.lies
    }

    fn load(&self) -> Option<Shape> {
        Some(if self.is_sync() { Load::shape() } else { params::shape(&self.declared.load) })
    }

    fn read_load(&self, command: Option<&Node>) -> Option<Result<Arc<dyn Commands>, Problems>> {
        let empty = Node::unwritten(Value::Table(Table::default()));
        let command = command.unwrap_or(&empty);
        if self.is_sync() {
            return Some(sync_protocol::Clients::read(self.this(), command));
        }
        if !self.declared.takes_commands {
            let problem = Problem::new(
                command.span,
                "the scenario has a `[workload]`, but the class has no `on_command`",
            );
            return Some(Err(problem.into()));
        }
        Some(Params::read(&self.declared.load, command).map(|load| Clients::new(self.this(), load) as _))
    }

    fn change_of_shared_state(&self) -> Option<String> {
        let change = Python::attach(|py| self.source.call_method0(py, "change_of_shared_state")?.extract(py));
        change.unwrap_or_else(|error| Some(not_isolated(&error)))
    }

    fn around_run(&self, seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        exclusively(|py| {
            forget_texts();
            forget_claimed();
            let began = self.source.call_method1(py, "begin_run", (seed(),));
            run();
            if let Err(error) = began.and(self.source.call_method0(py, "end_run")) {
                invalidate(not_isolated(&error));
            }
        });
    }
}

/// Why a run is invalid if the guards around it have raised this error.
pub(crate) fn not_isolated(error: &PyErr) -> String {
    format!("Seedbed cannot keep the runs of this code independent of each other: {error}")
}

/// A class with the parameters of a scenario.
pub(crate) struct Setup {
    this: Weak<Self>,
    pub(crate) class: Arc<Class>,
    /// The `protocol` of the `[[class]]` whose nodes it makes.
    companion: Option<&'static str>,
    pub(crate) params: Params,
    in_python: PyOnceLock<Py<PyAny>>,
}

impl Setup {
    fn new(class: Arc<Class>, companion: Option<&'static str>, params: Params) -> Arc<Self> {
        Arc::new_cyclic(|this| Self {
            this: this.clone(),
            class,
            companion,
            params,
            in_python: PyOnceLock::new(),
        })
    }

    /// Whether its nodes derive from `seedbed.Election`.
    pub(crate) fn is_election(&self) -> bool {
        let declared = &self.class.declared;
        self.companion.map_or(&declared.params, |name| &declared.companions[name]).is_election
    }

    /// Its `seedbed._source.Setup`.
    pub(crate) fn in_python<'py>(&self, py: Python<'py>) -> PyResult<&Bound<'py, PyAny>> {
        let make = || {
            self.class.source.call_method1(
                py,
                "setup",
                ("Params", self.params.in_python(py)?, self.companion),
            )
        };
        self.in_python.get_or_try_init(py, make).map(|setup| setup.bind(py))
    }

    fn this(&self) -> Arc<Self> {
        self.this.upgrade().expect("only its `Arc` can call it")
    }
}

impl Configured for Setup {
    fn instance(&self) -> Box<dyn Instance + Send> {
        Box::new(PythonNode::new(self.this()))
    }

    fn written(&self) -> Option<Value> {
        Some(Value::Table(self.params.written.clone()))
    }

    fn with_files(&self, files: &dyn Files, problems: &mut Problems) -> Option<Arc<dyn Configured>> {
        Some(Self::new(self.class.clone(), self.companion, self.params.with_files(files, problems)))
    }

    fn crash_stop(&self, nodes: u32) -> Option<u32> {
        if !self.class.declared.has_crash_stop {
            return None;
        }
        let crashes =
            Python::attach(|py| self.in_python(py)?.call_method1("crash_stop", (nodes,))?.extract::<u32>());
        crashes
            .inspect_err(|error| warn(format!("`crash_stop` gives no number, and is ignored: {error}")))
            .ok()
    }

    fn onlooker(&self, nodes: u32) -> Option<Box<dyn Onlooker>> {
        Some(Box::new(PythonProbe::new(self.this(), nodes)))
    }

    /// On a real node, a job may take any time.
    fn perform(&self, job: &[u8]) -> Option<Vec<u8>> {
        let source = &self.class.source;
        Some(call_unwatched(
            source,
            || format!("a node performs the job {}", describe(job)),
            |py| encode(&source.bind(py).call_method1("perform", (decode(py, job)?,))?, "outcome"),
        ))
    }
}

/// The clients of one workload.
struct Clients {
    class: Arc<Class>,
    load: Params,
    in_python: PyOnceLock<Py<PyAny>>,
}

impl Clients {
    fn new(class: Arc<Class>, load: Params) -> Arc<Self> {
        Arc::new(Self { class, load, in_python: PyOnceLock::new() })
    }
}

impl Commands for Clients {
    fn command(
        &self,
        Turn { number, client, nth }: Turn,
        nodes: u32,
        dice: &mut Dice<'_>,
    ) -> Option<Command> {
        let source = &self.class.source;
        call(
            source,
            || format!("client {client} makes command {number}"),
            |py| {
                let make = || source.call_method1(py, "setup", ("Load", self.load.in_python(py)?));
                let setup = self.in_python.get_or_try_init(py, make)?.bind(py);
                let command = ORACLE
                    .set(LentOracle(dice), || setup.call_method1("command", (number, client, nth, nodes)))?;
                (!command.is_none()).then(|| encode_data(&command, "command").map(Command::Data)).transpose()
            },
        )
    }

    fn are_users_own(&self) -> bool {
        self.class.declared.has_own_commands
    }

    fn with_files(&self, files: &dyn Files, problems: &mut Problems) -> Arc<dyn Commands> {
        Self::new(self.class.clone(), self.load.with_files(files, problems))
    }
}
