//! One life of one node whose steps a program takes.

mod failure;
mod output;
mod setup;

use std::any::Any;
use std::fmt::Display;
use std::path::PathBuf;
use std::sync::Arc;

use seedbed_contract::{CommandId, Duration, NodeId, Time};
use seedbed_library::library::{Command, Data, Event, Io, Reply};
use seedbed_library::opaque::{Call, Instance, Notice, Oracle, Question, Request, Tree};
use seedbed_runner::batch::watchdog;
use seedbed_runner::common::run_context::{print_to_log, warn};
use seedbed_runner::workload::maelstrom::{Purpose, RequestId, SENDER_FIELD, SERVICE_FIELD, is_definite};
use serde_json::{Value, json};

use self::failure::Witness;
pub(crate) use self::failure::shown;
pub(crate) use self::output::Lines;
use self::setup::{Awaited, Input, Setup};
use crate::folders;
use crate::launch::Launch;
use crate::logs::Logs;
use crate::process::{self, Fault, FaultKind, Process, Ran};
use crate::wire::{self, Envelope, Party};

/// The timer for the program's earliest deadline.
const WAKE: &str = "wake";
/// The timer for the start of the program, if that comes after the start of its node.
const LAUNCH: &str = "launch";
/// The timer of the wait for `init_ok` and for `topology_ok`.
const SETUP: &str = "setup";
/// No other request comes from this client.
pub(crate) const INIT_CLIENT: u32 = 0;
/// Maximum number of lines of a step's standard error that the incident page shows.
const SHOWN_LINES_MAX: usize = 20;

/// A program that is about to start. Its node is up already, and keeps all inputs for it.
struct Pending {
    folder: PathBuf,
    seed: u64,
    delay: Duration,
    /// When the delay ends. `None` if it is the second one.
    due: Option<Time>,
}

pub(crate) struct ProgramNode {
    launch: Arc<Launch>,
    logs: Option<Arc<Logs>>,
    pending: Option<Pending>,
    /// `None` before the start.
    process: Option<Box<dyn Process>>,
    /// `None` while the program owes no answer to `init` or `topology`.
    setup: Option<Setup>,
    /// The number of lines that it has got.
    given: u64,
    lines: Lines,
    /// When the timer [`WAKE`] fires, by the node's clock.
    wakes_at: Option<Time>,
    /// The standard error of the last step.
    errors: Vec<u8>,
    witness: Witness,
}

impl Instance for ProgramNode {
    fn call(&mut self, call: Call, mut io: Box<Io>, oracle: &mut dyn Oracle) -> Box<Io> {
        // The tracer knows better whether a program hangs, and a step in real time sleeps on purpose.
        watchdog::exempt_step();
        self.errors.clear();
        let done = match call {
            Call::Start(log) => self.start(&mut io, !log.is_empty(), oracle),
            Call::Step(event) => self.step(&mut io, event),
            Call::Other(_) => Ok(()),
        };
        done.unwrap_or_else(|fault| self.witness.fail(&fault));
        io
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }

    fn state(&self) -> Option<Tree> {
        let errors = String::from_utf8_lossy(&self.errors);
        let lines = errors.lines().take(SHOWN_LINES_MAX).map(|line| Tree::Text(line.into()));
        Some(Tree::Fields(vec![("stderr", Tree::List(lines.collect()))]))
    }
}

impl ProgramNode {
    pub(crate) fn new(launch: Arc<Launch>, logs: Option<Arc<Logs>>) -> Self {
        Self {
            launch,
            logs,
            pending: None,
            process: None,
            setup: Some(Setup::new(Awaited::Init)),
            given: 0,
            lines: Lines::default(),
            wakes_at: None,
            errors: Vec::new(),
            witness: Witness::default(),
        }
    }

    fn awaits(&self, awaited: Awaited) -> bool {
        self.setup.as_ref().is_some_and(|setup| setup.awaited == awaited)
    }

    /// Ends the run unless the program has answered `init`.
    pub(crate) fn demand_init(&self) {
        if self.awaits(Awaited::Init) && self.pending.is_none() {
            let advice = match self.lines.unfinished() {
                [] => "Does it flush its standard output after each line?".into(),
                begun => format!("Its output lacks the end of this line: {}", shown(begun)),
            };
            self.witness
                .fail(&FaultKind::NoInit.with(format!("has not answered `init` with `init_ok`. {advice}")));
        }
    }

    /// A record in the node's log stands for its folder: if a fault takes the disk, the folder goes with it.
    fn start(&mut self, io: &mut Io, has_folder: bool, oracle: &mut dyn Oracle) -> Result<(), Fault> {
        self.witness.node = io.me;
        if !has_folder {
            io.persist(Vec::new());
        }
        let folder = folders::of_node(io.me, has_folder).map_err(|error| {
            FaultKind::CannotRun.with(format!("gets no folder: {error}. Set TMPDIR to a writable one"))
        })?;
        let seed = oracle.answer(Question::Bits).unwrap_or_default();
        let gap = self.launch.start_gap;
        // Each node has the first half of a gap of its own. So no two start within half a gap, however many there are.
        let jitter = seed.checked_rem(gap.as_nanos() / 2).unwrap_or(0);
        let delay = gap * u64::from(io.me.0) + Duration::from_nanos(jitter);
        self.pending = Some(Pending { folder, seed, delay, due: Some(io.now + delay) });
        if delay.is_zero() {
            return self.start_program(io);
        }
        io.set(LAUNCH, delay);
        Ok(())
    }

    fn start_program(&mut self, io: &mut Io) -> Result<(), Fault> {
        let Some(pending) = self.pending.take() else { return Ok(()) };
        // A pause has held the timer back, and may end for several nodes at once.
        if pending.due.is_some_and(|due| due < io.now) {
            io.set(LAUNCH, pending.delay);
            self.pending = Some(Pending { due: None, ..pending });
            return Ok(());
        }
        self.process =
            Some(process::start(self.launch.command(&pending.folder), self.launch.pace, pending.seed)?);
        io.set(SETUP, setup::WAIT);
        let name = |node| Party::Node(node).to_string();
        let names: Vec<String> = (0..io.nodes).map(NodeId).map(name).collect();
        let init = json!({ "type": "init", "node_id": name(io.me), "node_ids": names, "msg_id": 1 });
        self.give(io, &Party::Client(INIT_CLIENT), &init.to_string())
    }

    /// The timer [`SETUP`] has fired.
    fn wait_for_setup(&mut self, io: &mut Io) -> Result<(), Fault> {
        let Some(setup) = &mut self.setup else { return Ok(()) };
        let freed = if setup.has_waited() {
            self.demand_init();
            self.end_setup(io)
        } else {
            io.set(SETUP, setup::WAIT);
            setup.freed()
        };
        freed.into_iter().try_for_each(|input| self.admit(io, input))
    }

    /// Returns the inputs that have waited.
    fn end_setup(&mut self, io: &mut Io) -> Vec<Input> {
        io.cancel(SETUP);
        self.setup.take().map(Setup::end).unwrap_or_default()
    }

    fn step(&mut self, io: &mut Io, event: Event) -> Result<(), Fault> {
        match event {
            Event::Message { from, bytes } => {
                let (src, body) = wire::of_network(&bytes);
                let src = src.map_or_else(|| Party::Node(from).to_string(), String::from);
                self.admit(io, Input::Message { src, body: body.into() })
            }
            Event::Command { id, command } => self.command(io, id, &command),
            Event::Timer { name: WAKE, .. } => {
                self.wakes_at = None;
                self.run(io)
            }
            Event::Timer { name: LAUNCH, .. } => self.start_program(io),
            Event::Timer { name: SETUP, .. } => self.wait_for_setup(io),
            _ => Ok(()),
        }
    }

    fn command(&mut self, io: &mut Io, id: CommandId, command: &Command) -> Result<(), Fault> {
        let Some(body) = (if let Command::Data(data) = command { Some(data.value()) } else { None })
            .filter(Value::is_object)
        else {
            io.reply(id, Reply::Error(Data::of(&json!("a program takes only objects with a `type`"))));
            return Ok(());
        };
        match RequestId::of(id).purpose {
            Purpose::Service => self.hear_service(io, body),
            Purpose::Setup => self.admit(io, Input::Topology { id, body }),
            Purpose::Request | Purpose::FinalRead => self.admit(io, Input::Request { id, body }),
        }
    }

    /// Gives the program an input, unless that must wait.
    fn admit(&mut self, io: &mut Io, input: Input) -> Result<(), Fault> {
        if let Some(setup) = self.setup.as_mut().filter(|setup| setup.holds(&input)) {
            setup.hold(input);
            return Ok(());
        }
        match input {
            Input::Message { src, body } => self.give(io, &src, &body),
            Input::Request { id, body } => self.give_request(io, id, body),
            Input::Topology { id, body } => {
                self.setup = Some(Setup::new(Awaited::Topology));
                io.set(SETUP, setup::WAIT);
                self.give_request(io, id, body)
            }
        }
    }

    /// A service answers the `src` of its request, which the program may have forwarded.
    fn hear_service(&mut self, io: &mut Io, mut body: Value) -> Result<(), Fault> {
        let mut take = |field| body.as_object_mut()?.remove(field)?.as_str().map(String::from);
        let (service, sender) = (take(SERVICE_FIELD).unwrap_or_default(), take(SENDER_FIELD));
        let text = wire::write_exactly(&body.to_string());
        match sender.and_then(|name| Party::named(&name, io.nodes)) {
            Some(Party::Client(client)) => {
                reply(io, client, body).map_err(|why| FaultKind::WrongLine.with(why))?
            }
            Some(Party::Node(node)) => io.send(node, wire::in_the_name_of(&service, &text)),
            Some(Party::Service(_)) => {}
            None => self.give(io, &service, &text)?,
        }
        Ok(())
    }

    fn give_request(&mut self, io: &mut Io, id: CommandId, mut body: Value) -> Result<(), Fault> {
        let RequestId { client, number, .. } = RequestId::of(id);
        body["msg_id"] = number.into();
        self.give(io, &Party::Client(client), &body.to_string())
    }

    /// The program handles each line before it gets the next.
    fn give(&mut self, io: &mut Io, src: &dyn Display, body: &str) -> Result<(), Fault> {
        let line = wire::line(self.given, src, io.me, body);
        self.given += 1;
        self.logs.iter().for_each(|logs| logs.received(io.me, line.as_bytes()));
        self.process.iter_mut().for_each(|process| process.give(line.as_bytes()));
        self.witness.input = line;
        self.run(io)
    }

    fn run(&mut self, io: &mut Io) -> Result<(), Fault> {
        let Some(process) = &mut self.process else { return Ok(()) };
        self.logs.iter().for_each(|logs| logs.reach(io.now));
        let Ran { standard, errors, wakes_after, fault } = process.run(io.now, io.wall);
        if !errors.is_empty() {
            self.logs.iter().for_each(|logs| logs.errors(io.me, &errors));
            print_to_log(&String::from_utf8_lossy(&errors));
            self.witness.hear(&errors);
            self.errors.extend(errors);
        }
        let mut freed = Vec::new();
        // A program that has failed often says why in its last lines.
        let whole = self.lines.take(&standard, io.now)?;
        for line in whole.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty())
        {
            self.lines.count()?;
            self.logs.iter().for_each(|logs| logs.sent(io.me, line));
            let done =
                Envelope::read(line, io.nodes).and_then(|envelope| self.carry_out(io, &envelope, &mut freed));
            let number = self.lines.number();
            done.map_err(|why| {
                FaultKind::WrongLine.with(format!("{why}.\nIts line {number}: {}", shown(line)))
            })?;
        }
        if let Some(mut fault) = fault {
            if fault.kind == FaultKind::Exit && self.awaits(Awaited::Init) {
                fault.what += ". It runs in an empty folder, so check its relative paths";
            }
            return Err(fault);
        }
        let wakes_at = wakes_after.map(|after| io.now + after);
        match wakes_after {
            _ if std::mem::replace(&mut self.wakes_at, wakes_at) == wakes_at => {}
            Some(after) => io.set(WAKE, after),
            None => io.cancel(WAKE),
        }
        freed.into_iter().try_for_each(|input| self.admit(io, input))
    }

    /// Turns a line into an effect. It adds the inputs that have waited for this line to `freed`.
    fn carry_out(
        &mut self,
        io: &mut Io,
        envelope: &Envelope<'_>,
        freed: &mut Vec<Input>,
    ) -> Result<(), String> {
        let body = || {
            wire::read_body(envelope.body)
                .map_err(|error| format!("has printed a body that Seedbed cannot read ({error})"))
        };
        match envelope.dest {
            Party::Node(to) => {
                io.send(to, envelope.for_network(io.me));
                if let Some(setup) = self.setup.as_mut().filter(|setup| !setup.has_asked_a_node) {
                    setup.has_asked_a_node = true;
                    freed.extend(setup.freed());
                }
            }
            Party::Service(name) => {
                let mut request = body()?;
                request[SERVICE_FIELD] = name.into();
                if envelope.src != Party::Node(io.me) {
                    request[SENDER_FIELD] = envelope.src.to_string().into();
                }
                io.request(Request::Notify(Notice::AsksService(request.to_string())));
            }
            Party::Client(INIT_CLIENT) if self.awaits(Awaited::Init) => {
                let body = body()?;
                if body["type"] != "init_ok" || body["in_reply_to"] != 1 {
                    return Err(
                        "has answered `init` with something else than `init_ok` and `\"in_reply_to\": 1`"
                            .into(),
                    );
                }
                io.request(Request::Notify(Notice::Initialised));
                freed.extend(self.end_setup(io));
            }
            Party::Client(client) => {
                reply(io, client, body()?)?;
                if client == RequestId::SETUP_CLIENT && self.awaits(Awaited::Topology) {
                    freed.extend(self.end_setup(io));
                }
            }
        }
        Ok(())
    }
}

/// Any node may answer any client.
fn reply(io: &mut Io, client: u32, body: Value) -> Result<(), String> {
    if let Some((id, reply)) = read_reply(client, body)? {
        io.reply(id, reply);
    }
    Ok(())
}

/// A reply with the request that it answers. `None` if no client waits for it.
pub(crate) fn read_reply(client: u32, mut body: Value) -> Result<Option<(CommandId, Reply)>, String> {
    let Some(number) = body["in_reply_to"].as_u64() else {
        warn("a program sends messages without `in_reply_to` to clients, which ignore them");
        return Ok(None);
    };
    if let Some(fields) = body.as_object_mut() {
        fields.retain(|name, _| name != "in_reply_to" && name != "msg_id");
    }
    let reply = match (body["type"].as_str(), body["code"].as_i64()) {
        (None, _) => return Err("has printed a reply without a `type`".into()),
        (Some("error"), Some(code)) if is_definite(code) => Reply::Error(Data::of(&body)),
        // Maelstrom's library for Go leaves out the code 0.
        (Some("error"), _) => Reply::Unknown,
        (Some(kind), _) if !kind.ends_with("_ok") => {
            return Err("has printed a reply whose `type` is neither `error` nor ends in `_ok`".into());
        }
        (Some(_), _) => Reply::Data(Data::of(&body)),
    };
    Ok(RequestId::of_client(client, number).map(|request| (request.command(), reply)))
}
