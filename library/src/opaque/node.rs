//! The protocol that stands for all opaque nodes.

use std::cell::OnceCell;
use std::fmt;
use std::sync::Arc;

use seedbed_contract::history::Operation;
use seedbed_contract::raw::RawWriter;
use seedbed_contract::ready::{Claim, fingerprint};
use seedbed_contract::{
    Answer, Context, Dice, Duration, Input, InputOf, NodeId, Protocol, Store, Subject, SystemInput,
    SystemOutput, Time, Turn,
};
use seedbed_runner::common::description::Nature;
use serde::{Serialize, Serializer};

use super::onlooker::OpaqueProbe;
use super::program::{ConfiguredProgram, Parameters, UNREGISTERED};
use super::questions::{Asking, Recalling};
use super::{Bytes, Call, Instance, Job, Notice, Occurrence, Oracle};
use crate::library::{Command, Entropy, Event, Io, Mix, Reply, Shown, Timer};

/// The name of the timer that fires when a guest must leave gracefully.
pub const LEAVE_TIMER: &str = "(leave)";
/// The name of the timer that tells an operating system of a jump of its wall clock.
const CLOCK_JUMP_TIMER: &str = "(clock-jump)";

/// What all nodes of a run share.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "it holds a closure")]
pub struct Config {
    pub(super) program: ConfiguredProgram,
    nodes: u32,
    /// Only a world that is copied needs the inputs. Anywhere else, their list would grow for ever.
    keeps_inputs: bool,
}

/// A node whose state Seedbed cannot see. A clone shares the list of the node's inputs, and replays them before its first step.
pub struct Opaque {
    config: Arc<Config>,
    me: NodeId,
    /// `None` without an overlay.
    neighbours: Option<Arc<[NodeId]>>,
    /// Empty before the start, and in a clone that has taken no step and that nobody has looked at.
    live: OnceCell<Live>,
    /// The last input of this life, if the inputs are kept.
    past: Option<Arc<Past>>,
    /// A fingerprint of all inputs of this life. It stands for the state.
    inputs: u64,
    /// What a clone shows until it lives.
    shown: Shown,
}

struct Live {
    instance: Box<dyn Instance + Send>,
    /// `None` during a step, after one that has panicked, and in a snapshot.
    io: Option<Box<Io>>,
}

/// All that a step gets.
#[derive(Clone)]
struct Given {
    call: Call,
    now: Time,
    wall: Time,
    entropy: Entropy,
}

/// A step, and those before it.
struct Past {
    given: Given,
    /// What the engine has answered during the step.
    answers: Vec<Option<u64>>,
    /// A fingerprint of its effects.
    effects: u64,
    earlier: Option<Arc<Past>>,
}

/// The derived code would recurse, and a long list would overflow the stack.
impl Drop for Past {
    fn drop(&mut self) {
        let mut next = self.earlier.take();
        while let Some(mut past) = next.and_then(Arc::into_inner) {
            next = past.earlier.take();
        }
    }
}

impl Live {
    /// Takes a step. Its effects stay in the [`Io`].
    fn step(&mut self, Given { call, now, wall, entropy }: Given, oracle: &mut dyn Oracle) -> &mut Io {
        let mut io = self.io.take().expect("neither a snapshot nor a node that has panicked takes a step");
        (io.now, io.wall, io.entropy, io.draws) = (now, wall, entropy, 0);
        io.requests.clear();
        io.shown.state = None;
        io.shown.cases.clear();
        self.io.insert(self.instance.call(call, io, oracle))
    }
}

impl Opaque {
    /// The instance of this life, to look at. `None` before the start, and in a clone that lacks the inputs.
    #[must_use]
    pub fn instance(&self) -> Option<&dyn Instance> {
        let can_live = self.live.get().is_some() || self.past.is_some();
        can_live.then(|| &*self.live.get_or_init(|| self.revive()).instance as _)
    }

    /// The instance of a guest. Nothing in that of a library would be worth a replay.
    fn guest(&self) -> Option<&dyn Instance> {
        self.config.program.is_guest.then(|| self.instance())?
    }

    pub(super) fn is_quorum(&self, nodes: &[NodeId]) -> bool {
        let declared = self.guest().and_then(|guest| guest.is_quorum(nodes));
        declared.unwrap_or(nodes.len() > self.config.nodes as usize / 2)
    }

    pub(super) fn lease_end(&self) -> Option<Time> {
        self.guest()?.lease_end()
    }

    pub(super) fn shown(&self) -> &Shown {
        self.live.get().and_then(|live| live.io.as_ref()).map_or(&self.shown, |io| &io.shown)
    }

    /// A new instance that has had all inputs of this life.
    fn revive(&self) -> Live {
        let (Config { program, nodes, .. }, me) = (&*self.config, self.me);
        let mut io = Io::new(me, *nodes, program.description);
        io.neighbours.clone_from(&self.neighbours);
        let mut live = Live { instance: program.configured.instance(), io: Some(io.into()) };
        let steps: Vec<&Past> =
            std::iter::successors(self.past.as_deref(), |past| past.earlier.as_deref()).collect();
        for past in steps.into_iter().rev() {
            let io = live.step(past.given.clone(), &mut Recalling(past.answers.iter()));
            assert!(
                fingerprint(&io.requests) == past.effects,
                "the {} is not deterministic: {me} has other effects when it gets the same inputs again",
                if program.is_guest { "protocol" } else { "library" }
            );
        }
        live
    }

    fn call(&mut self, call: Call, cx: &mut Context<'_, Self>) {
        let mut dice = cx.dice.clone();
        // A guest asks the engine for each of its draws.
        let entropy =
            if self.config.program.is_guest { Entropy::default() } else { Entropy::draw(&mut dice) };
        let given = Given { call, now: cx.now, wall: cx.wall, entropy };
        if self.live.get().is_none() {
            let is_start = matches!(given.call, Call::Start(_));
            assert!(
                is_start || self.past.is_some(),
                "this copy of a node is only to look at: it lacks its inputs"
            );
            if is_start {
                self.neighbours = cx.has_overlay().then(|| cx.neighbours().into());
            }
            self.live = self.revive().into();
        }
        self.inputs = fingerprint(&(self.inputs, &given.call));
        let kept = self.config.keeps_inputs.then(|| given.clone());
        let mut asking = Asking { cx, kept: kept.is_some().then(Vec::new), hash: None };
        let io = self.live.get_mut().expect("it has just come to life").step(given, &mut asking);
        let Asking { cx, kept: answers, hash } = asking;
        // `seedbed explore` tries other draws only for a step that has drawn, and must tell their results apart.
        if io.draws > 0 {
            cx.dice = dice;
            self.inputs = fingerprint(&(self.inputs, io.entropy));
        }
        if let Some(hash) = hash {
            self.inputs = fingerprint(&(self.inputs, hash));
        }
        if let Some((given, answers)) = kept.zip(answers) {
            let effects = fingerprint(&io.requests);
            self.past = Some(Arc::new(Past { given, answers, effects, earlier: self.past.take() }));
        }
        for request in io.requests.drain(..) {
            request.carry_out(self.config.program.printers, cx);
        }
    }
}

impl Clone for Opaque {
    fn clone(&self) -> Self {
        let live = self.live.get().filter(|_| !self.config.keeps_inputs);
        let snapshot = live.and_then(|live| live.instance.snapshot());
        Self {
            config: self.config.clone(),
            me: self.me,
            neighbours: self.neighbours.clone(),
            live: snapshot.map_or_else(OnceCell::new, |instance| Live { instance, io: None }.into()),
            past: self.past.clone(),
            inputs: self.inputs,
            shown: self.shown().clone(),
        }
    }
}

/// Digests get the fingerprint of the state. People get the fields of a guest, or the values that the glue of a library shows.
impl Serialize for Opaque {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Shown { role, values, state, .. } = self.shown();
        if to.is_human_readable() {
            return match self.guest().and_then(Instance::state) {
                Some(state) => state.serialize(to),
                None => to.collect_map(values.iter().copied()),
            };
        }
        let of_guest = self.guest().and_then(Instance::state_hash).map(|state| match state.is_whole {
            true => state.hash,
            false => fingerprint(&(state.hash, self.inputs)),
        });
        (of_guest.or(*state).unwrap_or(self.inputs), role, values).serialize(to)
    }
}

impl fmt::Debug for Opaque {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Opaque").field("shown", self.shown()).finish_non_exhaustive()
    }
}

impl Protocol for Opaque {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Bytes;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Bytes;
    type Notice = Notice;
    type Job = Job;
    type Outcome = Bytes;

    /// An engine also boots nodes that never start, so the instance is made at the start.
    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: config.clone(),
            me,
            neighbours: None,
            live: OnceCell::new(),
            past: None,
            inputs: 0,
            shown: Shown::default(),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let is_guest = self.config.program.is_guest;
        let other = |occurrence| Call::Other(Box::new(occurrence));
        let call = match input {
            Input::Start { log } => Call::Start(log.into_iter().map(|record| record.bytes).collect()),
            Input::Message { from, message, blob: Some(blob) } if is_guest => {
                other(Occurrence::MessageWithBlob { from, bytes: message.bytes, blob })
            }
            Input::Message { from, message, .. } => Call::Step(Event::Message { from, bytes: message.bytes }),
            Input::Timer { timer } if !is_guest && timer.name.0 == LEAVE_TIMER => return,
            Input::Timer { timer } => Call::Step(Event::Timer { name: timer.name.0, number: timer.number }),
            Input::Command { id, command } => Call::Step(Event::Command { id, command }),
            Input::Link { peer, up } => Call::Step(Event::Link { peer, up }),
            // A library cannot take back a write that it has made in its own memory.
            Input::Full { .. } if !is_guest => return cx.halt("the disk is full"),
            _ if !is_guest => return,
            Input::Full { record } => other(Occurrence::Full { record: record.bytes }),
            Input::Members(members) => other(Occurrence::Members(members)),
            Input::Blob(blob) => other(Occurrence::Blob(blob)),
            Input::Ran { job, outcome } => {
                other(Occurrence::Ran { job: job.what.bytes, outcome: outcome.bytes })
            }
        };
        self.call(call, cx);
    }

    fn has_operating_system(&self) -> bool {
        self.config.program.configured.nature() == Nature::Servers
    }

    fn step_operating_system(&self, input: SystemInput<&Bytes>, now: Time) -> SystemOutput<Bytes> {
        let ConfiguredProgram { configured, printers, .. } = &self.config.program;
        let output = configured.step_operating_system(self.me, input.map(Bytes::as_ref), now);
        let messages =
            output.messages.into_iter().map(|(to, bytes)| (to, Bytes::new(printers.messages, bytes)));
        SystemOutput::new(messages.collect(), output.timer)
    }

    fn clock_jump_timer(&self) -> Option<Timer> {
        self.has_operating_system().then(|| CLOCK_JUMP_TIMER.into())
    }

    fn leave_timer() -> Option<Timer> {
        Some(LEAVE_TIMER.into())
    }

    fn lie(&self, lie: &str, to: NodeId, message: Bytes, dice: &mut Dice<'_>) -> Vec<Bytes> {
        let Some(guest) = self.guest() else { return vec![message] };
        let Bytes { printer, size, bytes } = message;
        guest.lie(lie, to, bytes, dice).into_iter().map(|bytes| Bytes { printer, size, bytes }).collect()
    }

    fn lie_to_client(&self, lie: &str, reply: Reply, dice: &mut Dice<'_>) -> Option<Reply> {
        let Some(guest) = self.guest() else { return Some(reply) };
        guest.lie_to_client(lie, reply, dice)
    }

    fn role(&self) -> &'static str {
        self.shown().role
    }
}

/// Its registration says the rest: see [`Program::add_to`](super::Program::add_to).
impl Subject for Opaque {
    type Settings = Parameters;
    type Load = Mix;
    type Probe = OpaqueProbe;
    const ABOUT: &'static str = "code that was not written for Seedbed";
    const TELLS_RECORDS: bool = false;

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Ok(Config { program: parameters.0.clone().ok_or(UNREGISTERED)?, nodes, keeps_inputs: false })
    }

    fn config_for_copies(config: &Config) -> Option<Config> {
        Some(Config { keeps_inputs: true, ..config.clone() })
    }

    fn raw_writer(config: &Config, nodes: u32) -> Option<Box<dyn RawWriter<Self>>> {
        config.program.configured.raw_writer(nodes)
    }

    fn claim(notice: &Notice) -> Option<Claim> {
        notice.claim()
    }

    fn is_routine(notice: &Notice) -> bool {
        !matches!(
            notice,
            Notice::Event { .. } | Notice::Data(_) | Notice::Leads { .. } | Notice::Violates { .. }
        )
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let shown = self.shown().values.iter().map(|(name, value)| (*name, value.to_string()));
        shown.chain(self.guest().map(Instance::facts).unwrap_or_default()).collect()
    }

    fn fit(mix: &mut Mix, config: &Config) {
        mix.nodes = config.nodes;
    }

    fn serving_nodes(_: &Config, mix: &Mix, _: u32) -> Option<Vec<NodeId>> {
        mix.serving_nodes()
    }

    fn command(mix: &Mix, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        mix.command(turn, dice)
    }

    fn may_repeat(command: &Command) -> bool {
        command.may_repeat()
    }

    fn shows_progress(command: &Command) -> bool {
        !matches!(command, Command::Act { .. })
    }

    fn answer(reply: &Reply) -> Answer {
        reply.answer()
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        Some(command.kind())
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        reply.failure_reason()
    }

    fn redirect(reply: &Reply) -> Option<NodeId> {
        if let Reply::Redirect(node) = reply { Some(*node) } else { None }
    }

    fn operation(command: &Command, reply: Option<&Reply>) -> Option<Operation> {
        command.operation(reply)
    }

    fn cost(_: &Config, job: &Job) -> Duration {
        job.cost
    }

    fn perform(config: &Config, job: &Job, _: &dyn Store) -> Option<Bytes> {
        Some(Bytes::new(job.what.printer, config.program.configured.perform(&job.what.bytes)?))
    }
}
