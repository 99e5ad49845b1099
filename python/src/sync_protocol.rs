//! A subclass of `seedbed.SyncProtocol`: its commands, its workload, and its nodes as the judge of `seedbed-core-crdt` sees them.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use pyo3::exceptions::PyTypeError;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::PyDict;
use seedbed_contract::distribution::Files;
use seedbed_contract::settings::{self, Node, Problem, Problems};
use seedbed_contract::{CommandId, Dice, Findings, NodeId, Turn, View};
use seedbed_core_crdt::custom;
use seedbed_core_crdt::models::Event;
use seedbed_core_crdt::{
    self as crdt, Disagreement, Intake, Json, Load, ModelKind, Operations, Replicas, SyncJudge, Told,
    command_kind, resolve_edit,
};
use seedbed_library::library::{Command, Data, Reply};
use seedbed_library::opaque::{Commands, Opaque, Question};

use crate::class::Class;
use crate::command::is_deployed;
use crate::interpreter::call;
use crate::node::PythonNode;
use crate::operations::{in_python, json_of};
use crate::scope::{ask, with_step};
use crate::values::encode_data;

/// Under this key, the engine looks for the kind of a command.
const KIND_KEY: &str = "type";

/// Names a set of updates. Keep it wherever their effects go: in messages, where it costs no bytes, and in records.
///
/// `|` joins two sets. A protocol must not decide anything by it, because it is always empty on a deployed node.
#[pyclass(frozen, eq, hash, module = "seedbed._native")]
#[derive(Hash, PartialEq)]
pub(crate) struct UpdateIds(pub(crate) custom::UpdateIds);

#[pymethods]
impl UpdateIds {
    #[new]
    fn new() -> Self {
        Self(custom::UpdateIds::default())
    }

    fn __or__(&self, other: &Self) -> Self {
        Self(&self.0 | &other.0)
    }

    fn __repr__(&self) -> String {
        format!("{:?}", self.0)
    }

    fn __deepcopy__(&self, _memo: &Bound<'_, PyAny>) -> Self {
        Self(self.0.clone())
    }

    /// The reply to a read whose value reflects these updates. Nobody judges the reads of a deployed node.
    fn _reply<'py>(&self, value: Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
        if is_deployed() {
            return Ok(value);
        }
        let reply = PyDict::new(value.py());
        reply.set_item("value", value)?;
        reply.set_item("update_ids", HEXLOWER.encode(&self.0.to_bytes()))?;
        Ok(reply.into_any())
    }

    fn _contains(&self, writer: u64, number: u64) -> bool {
        self.0.has_update(writer, number)
    }
}

fn parse(command: &Command) -> Result<crdt::Command, String> {
    let mut json = serde_json::to_value(command).map_err(|error| error.to_string())?;
    json.as_object_mut().into_iter().for_each(|fields| _ = fields.remove(KIND_KEY));
    serde_json::from_value(json)
        .map_err(|why| format!(r#"expected {{"Update": {{"operation": ...}}}} or {{"Read": {{}}}}: {why}"#))
}

/// Gives the node its writer ID, before `on_start`.
pub(crate) fn begin_life() -> PyResult<()> {
    let secret = ask(Question::Secret)?;
    with_step(|step| {
        let mut intake = Intake::new(step.io.me, &secret, step.io.wall);
        intake.is_deployed = is_deployed();
        step.rare.get_or_insert_default().intake = Some(intake);
    })
}

/// What is left to do for a command.
pub(crate) enum Taken<'py> {
    Answered,
    /// With the `seedbed.Change`.
    Update(Bound<'py, PyAny>),
    /// With its key.
    Read(u64),
}

/// Refuses a wrong command, and answers a read unless the class does so itself.
pub(crate) fn take_command<'py>(
    class: &Class,
    node: &Bound<'py, PyAny>,
    id: CommandId,
    command: &Command,
) -> PyResult<Taken<'py>> {
    let py = node.py();
    let read = |key: u64| node.call_method1(intern!(py, "read"), (key,));
    let refuse = |why: String| with_step(|step| step.io.reply_now(id, Reply::Error(Data::of(&why.into()))));
    let (key, asked) = match parse(command) {
        Ok(crdt::Command::Update { key, operation }) => (key, operation),
        Ok(crdt::Command::Read { key }) if class.operations().answers_reads => return Ok(Taken::Read(key)),
        Ok(crdt::Command::Read { key }) => {
            let value = encode_data(&read(key)?, "value")?;
            return with_step(|step| step.io.reply(id, Reply::Data(value))).map(|()| Taken::Answered);
        }
        Err(why) => return refuse(why).map(|()| Taken::Answered),
    };
    let operation = match class.model() {
        ModelKind::Sequence => resolve_edit(&asked, &json_of(&read(key)?, "value")?),
        ModelKind::None | ModelKind::Exact => class.ensure_takes(&asked).map(|()| asked.clone()),
    };
    let operation = match operation {
        Ok(operation) => operation,
        Err(why) => return refuse(why).map(|()| Taken::Answered),
    };
    let custom::Change { operation, origin, ids, .. } = with_step(|step| {
        let intake = step.rare.as_mut().and_then(|rare| rare.intake.as_mut()).expect("the life has begun");
        intake.accept(key, &asked, operation, step.io.wall)
    })?;
    let arguments = (key, in_python(py, &operation)?, origin.writer, origin.time.0, UpdateIds(ids));
    class.source.bind(py).call_method1(intern!(py, "change"), arguments).map(Taken::Update)
}

/// The clients of one workload.
#[derive(Clone)]
pub(crate) struct Clients {
    class: Arc<Class>,
    load: Load,
}

impl Clients {
    pub(crate) fn read(class: Arc<Class>, command: &Node) -> Result<Arc<dyn Commands>, Problems> {
        let load: Load = settings::read(command)?;
        match load.mismatch(&*class) {
            Some(problem) => Err(Problem { span: command.span, ..problem }.into()),
            None => Ok(Arc::new(Self { class, load })),
        }
    }
}

impl Commands for Clients {
    fn command(&self, turn: Turn, nodes: u32, dice: &mut Dice<'_>) -> Option<Command> {
        let command = self.load.command_of(&*self.class, nodes, turn, dice);
        let mut json = serde_json::to_value(&command).expect("a command is plain data");
        json[KIND_KEY] = command_kind(&command).into();
        Some(Command::Data(Data::of(&json)))
    }

    fn are_users_own(&self) -> bool {
        self.load.is_of_type()
    }

    fn keys_per_read(&self) -> u32 {
        self.load.keys_per_read()
    }

    fn with_files(&self, _: &dyn Files, _: &mut Problems) -> Arc<dyn Commands> {
        Arc::new(self.clone())
    }
}

/// The nodes of a class at one moment.
pub(crate) struct InView<'a> {
    pub(crate) class: &'a Class,
    pub(crate) view: &'a dyn View<Opaque>,
}

impl InView<'_> {
    fn node(&self, node: NodeId) -> Option<&PythonNode> {
        self.view.state(node)?.instance()?.as_any()?.downcast_ref()
    }

    /// Calls `read`, and passes its result on.
    fn with_read<T>(
        &self,
        node: NodeId,
        key: u64,
        act: impl FnOnce(&Bound<'_, PyAny>) -> PyResult<T>,
    ) -> Option<T> {
        let object = self.node(node)?.object.as_ref()?;
        let occasion = || format!("the probe reads the key {key} at {node}");
        Some(call(&self.class.source, occasion, |py| {
            act(&object.bind(py).call_method1(intern!(py, "read"), (key,))?)
        }))
    }

    /// Tells the judge what a node reports after a step.
    pub(crate) fn report_step(&self, node: NodeId, judge: &mut SyncJudge, findings: &mut Findings) {
        let Some(stepped @ PythonNode { object: Some(object), .. }) = self.node(node) else { return };
        let applied = call(
            &self.class.source,
            || format!("the probe looks at {node}"),
            |py| match object.bind(py).getattr(intern!(py, "applied"))?.cast::<UpdateIds>() {
                Ok(ids) => Ok(ids.get().0.clone()),
                Err(_) => Err(PyTypeError::new_err(
                    "`self.applied` must be a `seedbed.UpdateIds`, such as `change.ids`",
                )),
            },
        );
        judge.on_step(
            node,
            stepped.intake().and_then(|intake| intake.accepted.as_ref()),
            &applied,
            self,
            findings,
        );
    }
}

impl Replicas<Opaque> for InView<'_> {
    fn view(&self) -> &dyn View<Opaque> {
        self.view
    }

    fn read(&self, node: NodeId, key: u64) -> Option<Json> {
        self.with_read(node, key, |value| json_of(value, "value"))
    }

    fn compare_with_model(&self, node: NodeId, key: u64, history: &[&Event<Json>]) -> Option<Disagreement> {
        let expected = self.class.expected(history)?;
        self.with_read(node, key, |value| self.class.disagreement(value, &expected))?
    }

    fn holds(&self, node: NodeId, key: u64) -> Option<bool> {
        if !self.class.operations().is_partial {
            return self.view.state(node).map(|_| true);
        }
        let object = self.node(node)?.object.as_ref()?;
        let occasion = || format!("the probe asks whether {node} holds the key {key}");
        Some(call(&self.class.source, occasion, |py| {
            object.bind(py).call_method1(intern!(py, "holds_key"), (key,))?.is_truthy()
        }))
    }

    fn command(&self, command: &Command) -> Option<crdt::Command> {
        parse(command).ok()
    }

    fn told(&self, reply: &Reply) -> Told {
        if !self.class.operations().answers_reads {
            return Told::Local;
        }
        let Reply::Data(data) = reply else { return Told::Nothing };
        let fields = data.value();
        let ids = fields["update_ids"]
            .as_str()
            .and_then(|hex| custom::UpdateIds::from_bytes(&HEXLOWER.decode(hex.as_bytes()).ok()?));
        ids.map_or(Told::Nothing, |ids| Told::Value(Json::of(&fields["value"]), ids))
    }
}
