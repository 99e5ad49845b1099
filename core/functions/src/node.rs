//! A node that takes calls and runs them: which of its parts handles which input.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, CommandId, Input, InputOf, NodeId, Occasion, Protocol};
use seedbed_core_log::mesh::{Arrival, HEARTBEAT, Mesh};
use seedbed_core_log::{self as replication, Embedded, EmbedsLog, Group, MessageOf, Outcome, Stepped};
use serde::Serialize;

use super::gateway::Gateway;
use super::worker::Worker;
use super::{
    Answer, CallError, Command, Config, Cx, Directory, Entry, Function, Header, Job, JobOutcome, Message,
    Notice, Query, Reply, Status, TIME_MAX, Timer,
};

/// A node that takes calls, and runs them.
#[derive(Clone, Debug, Serialize)]
pub struct FunctionNode {
    #[serde(skip)]
    pub(super) config: Arc<Config>,
    pub(super) log: Embedded<Directory, Waiter>,
    pub(super) mesh: Mesh<Status, Header>,
    /// The functions of the program, once they are listed.
    pub(super) built_in: Option<OrderedMap<String, Function>>,
    pub(super) gateway: Gateway,
    pub(super) worker: Worker,
}

/// Who waits for an outcome of the directory.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) enum Waiter {
    Client(CommandId),
    /// The call with this number waits for its function.
    Gateway(u64),
    /// The run with this number waits for its module.
    Worker(u64),
}

impl EmbedsLog for FunctionNode {
    type Machine = Directory;

    fn embedded_log(&self) -> Option<&Embedded<Directory, impl Sized>> {
        Some(&self.log)
    }

    fn wrap_message(message: MessageOf<Directory>) -> Message {
        Message::Log(Box::new(message))
    }

    fn wrap_timer(timer: replication::Timer) -> Timer {
        Timer::Log(timer)
    }

    fn wrap_record(record: replication::Record<Entry>) -> Self::Record {
        record
    }

    fn wrap_notice(notice: replication::Notice) -> Notice {
        Notice::Log(notice)
    }

    fn log_message(message: &Message) -> Option<&MessageOf<Directory>> {
        if let Message::Log(message) = message { Some(message) } else { None }
    }

    fn log_notice(notice: &Notice) -> Option<&replication::Notice> {
        if let Notice::Log(notice) = notice { Some(notice) } else { None }
    }
}

/// The version whose log is [revised](seedbed_core_log::Config::revised_in). Entries and checkpoints are as before.
pub(crate) const LOG_REVISED_IN: u16 = 2;

impl Protocol for FunctionNode {
    const VERSION: u16 = LOG_REVISED_IN;
    const OLDEST: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = replication::Record<Entry>;
    type Notice = Notice;
    type Job = Job;
    type Outcome = JobOutcome;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: Arc::clone(config),
            log: Embedded::boot(&config.log, me),
            mesh: Mesh::new(config.nodes),
            built_in: None,
            gateway: Gateway::default(),
            worker: Worker::default(),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { log } => {
                self.mesh.start(cx);
                self.step_log(Input::Start { log }, cx);
                self.tend(cx);
            }
            Input::Command { id, command } => self.command(id, command, cx),
            Input::Message { from, message, blob } => self.receive(from, message, blob, cx),
            Input::Timer { timer: Timer::Log(timer) } => self.step_log(Input::Timer { timer }, cx),
            Input::Timer { timer: Timer::Heartbeat } => self.tend(cx),
            Input::Members(members) => {
                self.mesh.set_members(&members);
                self.step_log(Input::Members(members), cx);
            }
            Input::Link { peer, up: false } => {
                self.mesh.lose(peer);
                self.give_up(&[peer], cx);
            }
            Input::Link { .. } if self.log.halted().is_some() => {}
            Input::Link { .. } => self.mesh.tell(&self.worker.status, cx),
            Input::Full { record } => self.step_log(Input::Full { record }, cx),
            Input::Ran { outcome: JobOutcome::Listed(names), .. } => {
                let mut function = Function::default();
                function.limits.time = TIME_MAX;
                self.built_in = Some(
                    names
                        .into_iter()
                        .map(|(name, repeatable)| (name, Function { repeatable, ..function }))
                        .collect(),
                );
            }
            Input::Ran { job: Job::Run { number, .. }, outcome: JobOutcome::Ran(output) } => {
                self.end_run(number, output.map_err(CallError::Failed), cx)
            }
            Input::Blob(_) | Input::Ran { .. } => {}
        }
        self.fill_slots(cx);
    }

    fn role(&self) -> &'static str {
        self.log.role()
    }

    fn is_lazy(record: &Self::Record) -> bool {
        record.is_note()
    }

    fn start_record(occasion: Occasion) -> Option<Self::Record> {
        replication::Record::of_occasion(occasion)
    }
}

impl FunctionNode {
    fn command(&mut self, id: CommandId, command: Command, cx: &mut Cx<'_>) {
        let Some(built_in) = &self.built_in else { return cx.reply_now(id, Reply::Refused(CallError::Busy)) };
        match command {
            Command::Log(replication::Command::Change {
                entry: Entry::Add(name, ..) | Entry::Remove(name),
                ..
            }) if built_in.contains_key(&name) => {
                cx.reply_now(id, Reply::Refused(CallError::BuiltIn));
            }
            Command::Log(command) => self.ask(Waiter::Client(id), command, cx),
            Command::Call(call, input) => match self.log.halted() {
                Some(refusal) => cx.reply_now(id, Reply::Refused(CallError::Log(refusal))),
                None => self.call(id, built_in.get(&call.name).copied(), call, input, cx),
            },
            Command::Status => cx.reply_now(id, Reply::Status(self.statuses(cx.me))),
        }
    }

    pub(super) fn statuses(&self, me: NodeId) -> Vec<(NodeId, Status)> {
        self.mesh.live().map(|(node, status)| (node, *status)).chain([(me, self.worker.status)]).collect()
    }

    fn receive(&mut self, from: NodeId, message: Message, blob: Option<Blob>, cx: &mut Cx<'_>) {
        match message {
            Message::Log(message) => self.step_log(Input::Message { from, message: *message, blob }, cx),
            Message::Mesh(packet) => match self.mesh.receive(from, *packet, blob, cx) {
                Some(Arrival::Blob(header, blob)) => self.deliver(from, header, blob, cx),
                Some(Arrival::Restart) => self.give_up(&[from], cx),
                None => {}
            },
        }
    }

    fn deliver(&mut self, from: NodeId, header: Header, blob: Blob, cx: &mut Cx<'_>) {
        match header {
            Header::Input(number, call, function) => self.accept(from, number, call, function, blob, cx),
            Header::Output(number, error, status) => {
                if let Some(known) = self.mesh.status_mut(from) {
                    *known = status;
                }
                self.answer(number, error.map_or(Reply::Output(from, blob), Reply::Refused), cx);
            }
        }
    }

    /// Sends an input or an output to another node, or to this one.
    pub(super) fn send(&mut self, to: NodeId, header: Header, blob: Blob, cx: &mut Cx<'_>) {
        if to == cx.me {
            return self.deliver(to, header, blob, cx);
        }
        if self.mesh.send(to, header.clone(), blob, cx) {
            return;
        }
        match header {
            Header::Input(number, ..) => self.answer(number, Reply::Refused(CallError::Busy), cx),
            Header::Output(number, _, status) => {
                // An empty blob may still fit, and spares the gateway the wait for its deadline.
                let header = Header::Output(number, Some(CallError::Lost), status);
                self.mesh.send(to, header, Blob::new([]), cx);
            }
        }
    }

    fn tend(&mut self, cx: &mut Cx<'_>) {
        cx.set(Timer::Heartbeat, HEARTBEAT);
        if self.built_in.is_none() {
            cx.run(Job::List);
        }
        self.refuse_late_calls(cx);
        // A node whose log has halted sends no heartbeats, so that the other gateways stop choosing it.
        let lost = match self.log.halted() {
            Some(_) => Vec::new(),
            None => self.mesh.beat(&self.worker.status, cx),
        };
        self.give_up(&lost, cx);
    }

    pub(super) fn ask(
        &mut self,
        waiter: Waiter,
        command: replication::Command<Entry, Query>,
        cx: &mut Cx<'_>,
    ) {
        let stepped = self.log.ask(self.mesh.next_number(), waiter, command, cx);
        self.on_log(stepped, cx);
    }

    fn step_log(&mut self, input: InputOf<Group<Directory>>, cx: &mut Cx<'_>) {
        let stepped = self.log.step(input, cx);
        self.on_log(stepped, cx);
    }

    fn on_log(&mut self, stepped: Stepped<Directory, Waiter>, cx: &mut Cx<'_>) {
        for (waiter, outcome) in stepped.answers {
            self.on_outcome(waiter, outcome, cx);
        }
    }

    fn on_outcome(&mut self, waiter: Waiter, mut outcome: Outcome<Answer>, cx: &mut Cx<'_>) {
        if let Outcome::Done { answer: Answer::Listed(all), .. } = &mut outcome {
            all.extend(self.built_in.clone().unwrap_or_default());
        }
        let error = if let Outcome::Refused(refusal) = outcome {
            CallError::Log(refusal)
        } else {
            CallError::Unknown
        };
        match (waiter, outcome) {
            (Waiter::Client(id), outcome) => cx.reply_now(id, Reply::Log(outcome)),
            (Waiter::Gateway(number), Outcome::Done { answer: Answer::Found(function, _), .. }) => {
                self.dispatch(number, function, cx)
            }
            (Waiter::Gateway(number), _) => self.answer(number, Reply::Refused(error), cx),
            (Waiter::Worker(number), Outcome::Done { answer: Answer::Found(function, module), .. }) => {
                self.run(number, function, module, cx)
            }
            (Waiter::Worker(number), _) => self.end_run(number, Err(error), cx),
        }
    }
}
