//! One life of a node in Python: it turns each input into the call of a handler.

use std::any::Any;
use std::sync::Arc;

use pyo3::exceptions::PyValueError;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyString};
use seedbed_contract::ready::{ONE_LEADER_PER_TERM, fingerprint};
use seedbed_contract::{BlobId, BlobInput, CommandId, Dice, NodeId, Time};
use seedbed_core_crdt::Intake;
use seedbed_library::library::{Command, Data, Event, Io, Reply};
use seedbed_library::opaque::{Call, Instance, LEAVE_TIMER, Occurrence, Oracle, StateHash, Tree};
use seedbed_runner::registry::guests::warn;

use crate::class::{Class, Setup};
use crate::command::{is_deployed, note_members};
use crate::interpreter::{call, inspect};
use crate::names::interned;
use crate::rules::describe_step;
use crate::scope::{LentOracle, ORACLE, Rare, STEP, Step, with_step};
use crate::sync_protocol::{self, Taken};
use crate::tasks::{SLEEP_TIMER, TIMEOUT_TIMER, expire, run_ready, take_answer};
use crate::timers::name_in_python;
use crate::values::{Envelope, decode, decode_data, describe, encode_data, encode_state, tree};

/// Maximum number of characters of an input in the words about an exception.
const INPUT_SHOWN_MAX: usize = 300;

pub(crate) struct PythonNode {
    setup: Arc<Setup>,
    /// The user's object. `None` before the start.
    pub(crate) object: Option<Py<PyAny>>,
    rare: Option<Box<Rare>>,
    /// A `seedbed._rules.Referee`, if the class has rules for steps.
    referee: Option<Py<PyAny>>,
}

/// The handlers of one node.
struct Handlers<'a, 'py> {
    class: &'a Class,
    node: &'a Bound<'py, PyAny>,
    cx: &'a Bound<'py, PyAny>,
    /// The module `seedbed._tasks`.
    tasks: &'a Bound<'py, PyAny>,
}

/// Calls a handler. A result may be a coroutine, which becomes a task.
macro_rules! handle {
    ($handlers:expr, $name:literal $(, $argument:expr)*) => {{
        let (Handlers { node, cx, tasks, .. }, py) = ($handlers, $handlers.node.py());
        let result = node.call_method1(intern!(py, $name), (*cx, $($argument,)*))?;
        if !result.is_none() {
            tasks.call_method1(intern!(py, "adopt"), (intern!(py, $name), result))?;
        }
        Ok(())
    }};
}

impl Handlers<'_, '_> {
    fn take(&self, input: &Call) -> PyResult<()> {
        let py = self.node.py();
        match input {
            Call::Step(Event::Message { from, bytes }) => self.message(*from, bytes),
            Call::Step(Event::Timer { name: LEAVE_TIMER, .. }) => handle!(self, "on_leave"),
            Call::Step(Event::Timer { name: SLEEP_TIMER | TIMEOUT_TIMER, number }) if *number > 0 => {
                expire(py, *number)
            }
            Call::Step(Event::Timer { name, number }) => {
                handle!(self, "on_timer", name_in_python(py, name, *number)?)
            }
            Call::Step(Event::Command { id, command }) => self.command(*id, command),
            Call::Step(Event::Link { peer, up }) => handle!(self, "on_link", peer.0, up),
            Call::Start(log) => {
                let log: Vec<_> = log.iter().map(|record| decode(py, record)).collect::<PyResult<_>>()?;
                if self.class.is_sync() {
                    sync_protocol::begin_life()?;
                }
                handle!(self, "on_start", log)
            }
            Call::Other(occurrence) => self.other(occurrence),
        }
    }

    #[inline]
    fn message(&self, sender: NodeId, bytes: &[u8]) -> PyResult<()> {
        let (py, (envelope, content)) = (self.node.py(), Envelope::open(bytes));
        let message = match decode(py, content) {
            Ok(message) => message,
            // Nothing from the network may end a real node.
            Err(error) if is_deployed() => {
                warn(format!(
                    "a message from {sender} is dropped, because this node cannot read it ({})",
                    error.get_type(py)
                ));
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        match envelope {
            Envelope::Plain => handle!(self, "on_message", sender.0, message),
            Envelope::Call(call) => self
                .tasks
                .call_method1(intern!(py, "serve"), (self.node, self.cx, sender.0, call, message))
                .map(drop),
            Envelope::Answer(call) => take_answer(sender, call, &message),
        }
    }

    fn command(&self, id: CommandId, command: &Command) -> PyResult<()> {
        if self.class.is_sync() {
            return match sync_protocol::take_command(self.class, self.node, id, command)? {
                Taken::Answered => Ok(()),
                Taken::Update(change) => handle!(self, "on_update", id.0, change),
                Taken::Read(key) => handle!(self, "on_client_read", id.0, key),
            };
        }
        // A wrong command that reached the log would end each node that applies it, again after each restart.
        if is_deployed() && self.class.is_plain_store() && !is_read_or_write(command) {
            let forms =
                r#"expected {"type": "read", "key": "k"} or {"type": "write", "key": "k", "value": ...}"#;
            return with_step(|step| step.io.reply_now(id, Reply::Error(Data::of(&forms.into()))));
        }
        match command_in_python(self.node.py(), command) {
            Ok(command) => handle!(self, "on_command", id.0, command),
            Err(error) if is_deployed() => {
                let reason = Data::of(&format!("cannot read the command: {error}").into());
                with_step(|step| step.io.reply_now(id, Reply::Error(reason)))
            }
            Err(error) => Err(error),
        }
    }

    fn other(&self, occurrence: &Occurrence) -> PyResult<()> {
        let py = self.node.py();
        let numbers = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect::<Vec<u32>>();
        match occurrence {
            Occurrence::MessageWithBlob { from, bytes, blob } => {
                with_step(|step| step.rare.get_or_insert_default().blob = Some(blob.clone()))?;
                self.message(*from, bytes)
            }
            Occurrence::Members(members) => {
                note_members();
                handle!(self, "on_members", numbers(&members.voters), numbers(&members.others))
            }
            Occurrence::Full { record } => handle!(self, "on_full", decode(py, record)?),
            Occurrence::Ran { job, outcome } => {
                handle!(self, "on_ran", decode(py, job)?, decode(py, outcome)?)
            }
            Occurrence::Blob(input) => {
                let (event, BlobId(id), bytes) = match input {
                    BlobInput::Stored { id, .. } => ("stored", *id, None),
                    BlobInput::Refused { id, .. } => ("refused", *id, None),
                    BlobInput::Loaded { blob, .. } => ("loaded", blob.id(), blob.bytes()),
                    BlobInput::Missing { id, .. } => ("missing", *id, None),
                    BlobInput::Damaged { id, .. } => ("damaged", *id, None),
                };
                handle!(self, "on_blob", event, id, bytes)
            }
        }
    }
}

fn is_read_or_write(command: &Command) -> bool {
    let Command::Data(data) = command else { return false };
    let fields = data.value();
    fields["key"].is_string()
        && (fields["type"] == "read" || fields["type"] == "write" && fields.get("value").is_some())
}

pub(crate) fn command_in_python<'py>(py: Python<'py>, command: &Command) -> PyResult<Bound<'py, PyAny>> {
    decode_data(py, &serde_json::to_value(command).map_err(|error| PyValueError::new_err(error.to_string()))?)
}

/// Completes the words "when ...".
fn occasion(node: NodeId, input: &Call) -> String {
    let shortened = |text: String| match text.char_indices().nth(INPUT_SHOWN_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    };
    let message = |from, bytes: &[u8]| format!("gets the message {} from {from}", shortened(describe(bytes)));
    let what = match input {
        Call::Start(log) => format!("starts with {} records", log.len()),
        Call::Step(Event::Message { from, bytes }) => message(from, bytes),
        Call::Step(Event::Timer { name: LEAVE_TIMER, .. }) => "must leave".into(),
        Call::Step(Event::Timer { name, number: 0 }) => format!("gets the timer {name}"),
        Call::Step(Event::Timer { name, number }) => format!("gets the timer {name}({number})"),
        Call::Step(Event::Command { command, .. }) => {
            format!("gets the command {}", shortened(format!("{command:?}")))
        }
        Call::Step(Event::Link { peer, up }) => {
            format!("hears that its link to {peer} is {}", if *up { "up" } else { "down" })
        }
        Call::Other(occurrence) => match &**occurrence {
            Occurrence::MessageWithBlob { from, bytes, .. } => message(from, bytes),
            Occurrence::Members(_) => "gets its members".into(),
            Occurrence::Blob(_) => "hears of a blob".into(),
            Occurrence::Full { .. } => "hears that its disk is full".into(),
            Occurrence::Ran { job, .. } => {
                format!("gets the outcome of the job {}", shortened(describe(job)))
            }
        },
    };
    format!("{node} {what}")
}

impl PythonNode {
    pub(crate) const fn new(setup: Arc<Setup>) -> Self {
        Self { setup, object: None, rare: None, referee: None }
    }

    pub(crate) fn intake(&self) -> Option<&Intake> {
        self.rare.as_ref()?.intake.as_ref()
    }

    fn step(
        setup: &Setup,
        object: &mut Option<Py<PyAny>>,
        referee: &mut Option<Py<PyAny>>,
        input: &Call,
        py: Python<'_>,
    ) -> PyResult<()> {
        let class = &*setup.class;
        let node = match object {
            Some(node) => node.bind(py),
            None => object.insert(setup.in_python(py)?.call_method0(intern!(py, "node"))?.unbind()).bind(py),
        };
        if class.has_step_rules() && matches!(input, Call::Start(_)) && !is_deployed() {
            *referee = Some(class.source.call_method1(py, "referee", (node,))?);
        }
        Handlers { class, node, cx: class.cx.bind(py), tasks: class.tasks.bind(py) }.take(input)?;
        run_ready(py)?;
        if let Some(referee) = referee.as_ref().filter(|_| !is_deployed()) {
            referee.call_method1(py, intern!(py, "judge"), (describe_step(py, input)?,))?;
        }
        if !class.roles.is_empty() {
            let role = node.getattr(intern!(py, "role"))?;
            let known = |role: &Bound<'_, PyAny>| {
                let role = role.cast_exact::<PyString>().ok()?.to_str().ok()?;
                class.roles.iter().copied().find(|known| *known == role)
            };
            let role = match known(&role) {
                Some(role) => role,
                None => {
                    known(&class.source.bind(py).call_method1("name_of_role", (role,))?).unwrap_or_default()
                }
            };
            with_step(|step| step.io.role(role))?;
            if setup.is_election() {
                Self::report_election(setup, node, role)?;
            }
        }
        Ok(())
    }

    fn report_election(setup: &Setup, node: &Bound<'_, PyAny>, role: &str) -> PyResult<()> {
        let leader = node.getattr(intern!(node.py(), "leader"))?;
        let term = node.getattr(intern!(node.py(), "term"))?;
        let nodes = with_step(|step| step.io.nodes)?;
        // A deployed cluster may have grown, and `True` would pass for node 1.
        let is_node = |number: u32| (number < nodes || is_deployed()) && !leader.is_instance_of::<PyBool>();
        let Some(known) = leader.extract::<Option<u32>>().ok().filter(|it| it.is_none_or(is_node)) else {
            return Err(PyValueError::new_err(format!(
                "`self.leader` is {leader:?}: expected the number of a node, or None"
            )));
        };
        let Ok(term) = term.extract::<u64>() else {
            return Err(PyValueError::new_err(format!(
                "`self.term` is {term:?}: expected a whole number from 0"
            )));
        };
        with_step(|step| {
            step.io.follow(known.map(NodeId), term);
            if term > 0 && role == "leader" && setup.class.has_ready_check(ONE_LEADER_PER_TERM) {
                step.io.lead(term);
            }
        })
    }

    fn inspect<T>(&self, act: impl FnOnce(&Bound<'_, PyAny>, &Bound<'_, PyAny>) -> PyResult<T>) -> Option<T> {
        let (object, source) = (self.object.as_ref()?, &self.setup.class.source);
        inspect(source, |py| act(source.bind(py), object.bind(py)))
    }

    /// Runs code of the node that has dice, and no `cx`.
    fn lying<T>(
        &self,
        lie: &str,
        dice: &mut Dice<'_>,
        act: impl FnOnce(&Bound<'_, PyAny>) -> PyResult<T>,
    ) -> T {
        let object = self.object.as_ref().expect("a node lies only after a step");
        let occasion = || format!("a node tells the lie `{lie}`");
        call(&self.setup.class.source, occasion, |py| ORACLE.set(LentOracle(dice), || act(object.bind(py))))
    }
}

impl Instance for PythonNode {
    fn call(&mut self, input: Call, io: Box<Io>, oracle: &mut dyn Oracle) -> Box<Io> {
        let Self { setup, object, rare, referee } = self;
        let me = io.me;
        if let Some(intake) = rare.as_mut().and_then(|rare| rare.intake.as_mut()) {
            intake.accepted = None;
        }
        call(
            &setup.class.source,
            || occasion(me, &input),
            |py| {
                let mut step = Step::new(io, rare.take());
                let done = STEP.set(&mut step, || {
                    ORACLE.set(LentOracle(oracle), || Self::step(setup, object, referee, &input, py))
                });
                step.cover_waits();
                *rare = step.rare;
                rare.iter_mut().for_each(|rare| rare.blob = None);
                done.map(|()| step.io)
            },
        )
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }

    fn state_hash(&self) -> Option<StateHash> {
        // Nobody can look into a coroutine.
        let has_tasks = self.rare.as_ref().is_some_and(|rare| rare.tasks.is_some());
        let state = self.inspect(|_, object| encode_state(object))?;
        Some(StateHash { hash: fingerprint(&state.bytes), is_whole: state.is_whole && !has_tasks })
    }

    fn state(&self) -> Option<Tree> {
        tree(&self.inspect(|_, object| encode_state(object))?.bytes)
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let facts = self.inspect(|source, object| source.call_method1("facts", (object,))?.extract());
        let facts: Vec<(String, String)> = facts.unwrap_or_default();
        facts.into_iter().map(|(name, value)| (interned(&name), value)).collect()
    }

    fn is_quorum(&self, nodes: &[NodeId]) -> Option<bool> {
        let (object, source) = (self.object.as_ref()?, &self.setup.class.source);
        let numbers: Vec<u32> = nodes.iter().map(|node| node.0).collect();
        let occasion = || format!("a node is asked whether {numbers:?} are a quorum");
        call(source, occasion, |py| source.bind(py).call_method1("is_quorum", (object, &numbers))?.extract())
    }

    fn lease_end(&self) -> Option<Time> {
        let (object, source) = (self.object.as_ref()?, &self.setup.class.source);
        let occasion = || "a node is asked for the end of its lease".into();
        let nanos: Option<u64> =
            call(source, occasion, |py| source.bind(py).call_method1("lease_end", (object,))?.extract());
        nanos.map(Time)
    }

    fn snapshot(&self) -> Option<Box<dyn Instance + Send>> {
        let class = &self.setup.class;
        let object = self.object.as_ref().filter(|_| class.is_looked_at)?;
        let occasion = || "a node is copied for the probe".into();
        let copy = call(&class.source, occasion, |py| class.source.call_method1(py, "snapshot", (object,)));
        let rare = self.rare.as_ref().map(|rare| Box::new(rare.for_probe()));
        Some(Box::new(Self { setup: self.setup.clone(), object: Some(copy), rare, referee: None }))
    }

    fn lie(&self, lie: &str, to: NodeId, message: Vec<u8>, dice: &mut Dice<'_>) -> Vec<Vec<u8>> {
        let (envelope, content) = Envelope::open(&message);
        self.lying(lie, dice, |node| {
            let told = node.call_method1("lie", (lie, to.0, decode(node.py(), content)?))?;
            let told = told.cast_into::<pyo3::types::PyList>();
            let told = told.map_err(|_| PyValueError::new_err("`lie` must return a list of messages"))?;
            told.iter().map(|message| envelope.seal(&message)).collect()
        })
    }

    fn lie_to_client(&self, lie: &str, reply: Reply, dice: &mut Dice<'_>) -> Option<Reply> {
        let Reply::Data(data) = &reply else { return Some(reply) };
        self.lying(lie, dice, |node| {
            let told = node.call_method1("lie_to_client", (lie, decode_data(node.py(), &data.value())?))?;
            Ok(Some(Reply::Data(encode_data(&told, "reply")?)))
        })
    }
}

/// Left to the garbage collector, the `finally` blocks of a crashed node's tasks would run in the step of some other node.
impl Drop for PythonNode {
    fn drop(&mut self) {
        if let Some(tasks) = self.rare.take().and_then(|rare| rare.tasks) {
            inspect(&self.setup.class.source, move |py| tasks.close(py));
        }
    }
}
