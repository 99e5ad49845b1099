//! Trials: variants of a run for the tools that [hunt](crate::hunt) and [explain](crate::explain) bugs. Those tools do not know the types
//! of a protocol, so they are compiled once.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::{self, Debug};

use seedbed_contract::{
    CommandId, Duration, Effect, EffectOf, Input, InputOf, Life, NodeId, Subject, Time, View,
};
use seedbed_sim::fault::{Action, Generator, Selector};
use seedbed_sim::network::label_of;
use seedbed_sim::{CrashPoint, Digest, Down, Drop, Watch, World};
use serde::{Deserialize, Serialize};

use super::prepared_run::Encoding;
use super::run_details::RunDetails;
use crate::common::program_event::ProgramEvent;
use crate::common::remarks::Gaps;
use crate::common::run_outcome::RunOutcome;
use crate::scenario::{CrashSpec, Script};

/// A variant of a prepared scenario, with its own script, faults and durations. The seed is 0, unless the script has another one.
#[derive(Debug)]
pub struct Trial {
    pub(crate) script: Script,
    /// Fault generators in addition to the scenario's.
    pub(crate) faults: Vec<Generator>,
    pub(crate) uses_fault_generators: bool,
    pub(crate) duration: Duration,
    /// Whether an open-ended scenario may last longer.
    pub(crate) may_extend: bool,
    pub(crate) heal: Duration,
    pub(crate) leave_down: Option<Selector>,
    pub(crate) encoding: Encoding,
    /// Whether the digest covers the contents of messages.
    pub(crate) is_audit: bool,
    /// Whether the trial continues after the violation of a check that its scenario does not name.
    pub(crate) ignores_unnamed: bool,
    pub(crate) branches: Branches,
}

impl Trial {
    /// Whether the trial may have faults that its scenario does not have.
    pub(super) const fn adds_faults(&self) -> bool {
        !(self.faults.is_empty()
            && self.script.crash.is_empty()
            && self.script.message.is_empty()
            && self.leave_down.is_none())
    }
}

/// The points at which a trial is cloned into branches.
#[derive(Debug)]
pub(crate) enum Branches {
    /// The trial is a single run, without clones.
    None,
    /// One branch for each of these crashes, in the order of their times.
    Crashes { crashes: Vec<CrashSpec>, aftermath: Aftermath },
    /// One unchanged clone at each of these times.
    Copies(Vec<Duration>),
}

/// What follows the crash of a branch.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct Aftermath {
    /// The branch heals at most this long after its crash.
    pub(crate) length: Duration,
    /// Whether no message reaches the node until then. It then acts on what it has forgotten, before a peer can remind it.
    pub(crate) is_deaf: bool,
}

impl Aftermath {
    /// When the node becomes deaf: just after its crash, so that it still gets the input of that step.
    pub(crate) fn deaf_from(crash: &CrashSpec) -> Duration {
        crash.at + Duration::from_nanos(1)
    }
}

/// The result of a trial.
#[derive(Debug)]
pub struct Examined {
    /// The run's findings, violations and digest.
    pub outcome: RunOutcome,
    pub(crate) events: u64,
    pub(crate) is_cut_short: bool,
    pub(crate) branches: Vec<BranchEnd>,
    /// The digest of each unchanged clone.
    pub(crate) copies: Vec<u64>,
    pub(crate) details: RunDetails,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) enum BranchEnd {
    /// The branch may violate a check, so it must be repeated as a whole run.
    Suspect,
    /// The branch violates no check.
    Passed { gaps: Gaps },
}

impl From<RunOutcome> for Examined {
    fn from(outcome: RunOutcome) -> Self {
        Self {
            outcome,
            events: 0,
            is_cut_short: true,
            branches: Vec::new(),
            copies: Vec::new(),
            details: RunDetails::default(),
        }
    }
}

/// An event at a node, as a [`Listener`] gets it.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "it borrows closures")]
pub enum Happening<'a> {
    /// A step begins: the kind of its input, the sender if any, and the content. The kind is `message`, `timer` or
    /// `command`, or `input` for all others.
    Step(&'static str, Option<NodeId>, &'a dyn Debug),
    /// A step has ended.
    Stepped(&'a dyn Stepped),
    /// A step has changed the node's role. Only a coarse listener gets this.
    Role(&'static str),
    /// A message leaves: its receiver and its ordinal.
    Sent(NodeId, u64, &'a dyn Debug),
    /// Identifies the next message by its sender's life and its ordinal. The time and node of this event mean nothing.
    Decoded(Life, u64),
    /// The message that has just left is lost by chance. If it has waited for an uplink, [`Decoded`](Self::Decoded) has identified it.
    Lost,
    /// A command is queued. The event's node has no meaning.
    Queued(CommandId),
    /// The node takes a command. The function returns it as JSON.
    Command(CommandId, &'a dyn Fn() -> serde_json::Value),
    /// The node emits a notice.
    Notice(&'a dyn Debug),
    /// The node starts, and begins this life.
    Up(Life),
    /// The node goes down.
    Down,
    /// A fault action is carried out. One that has no node is reported at node 0.
    Fault(&'a Action),
}

/// The kinds of inputs in [`Happening::Step`]. Saved traces hold these names.
pub(crate) mod input_kind {
    pub(crate) const MESSAGE: &str = "message";
    pub(crate) const TIMER: &str = "timer";
    pub(crate) const COMMAND: &str = "command";
    pub(crate) const OTHER_INPUT: &str = "input";
}

/// An effect of a step, with the protocol's own values as their `Debug` text. `Display` puts it into words.
///
/// Saved traces contain hashes of the `Display` text, so changing that text requires a new trace format.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum StepEffect {
    /// The node sends a message.
    Send {
        /// The receiver.
        to: NodeId,
        /// Whether the message waits until earlier writes are synced.
        is_durable: bool,
        /// The message.
        message: String,
    },
    /// The node answers a command.
    Reply {
        /// Whether the reply waits until earlier writes are synced.
        is_durable: bool,
        /// The reply.
        reply: String,
    },
    /// The node reports this notice.
    Notice(String),
    /// The node changes its log. The text says how.
    Write(String),
    /// The node uses a timer, a blob or a job, or it halts. The text says how.
    Other(String),
}

fn describe_log_write<P: Subject>(effect: &EffectOf<P>) -> Option<String> {
    match effect {
        Effect::Write { record, .. } => Some(format!("without a sync {record:?}")),
        Effect::Persist { record, .. } => Some(format!("{record:?}")),
        Effect::Checkpoint { .. } => Some(format!("{effect:?}")),
        _ => None,
    }
}

impl StepEffect {
    fn of<P: Subject>(effect: &EffectOf<P>) -> Self {
        match effect {
            Effect::Send { to, durable, message, .. } => {
                Self::Send { to: *to, is_durable: *durable, message: format!("{message:?}") }
            }
            Effect::Reply { durable, reply, .. } => {
                Self::Reply { is_durable: *durable, reply: format!("{reply:?}") }
            }
            Effect::Notify { notice } => Self::Notice(format!("{notice:?}")),
            Effect::SetAfterSync { timer } => Self::Other(format!("set {timer:?} to after the sync")),
            Effect::SetTimer { timer, after } => Self::Other(format!("set {timer:?} to {after}")),
            Effect::CancelTimer { timer } => Self::Other(format!("cancel {timer:?}")),
            Effect::Write { .. } | Effect::Persist { .. } => {
                Self::Write(format!("write {}", describe_log_write::<P>(effect).unwrap_or_default()))
            }
            Effect::Checkpoint { .. } => Self::Write(format!("{effect:?}")),
            Effect::Sync => Self::Other("sync".into()),
            Effect::Halt { reason } => Self::Other(format!("halt: {reason}")),
            _ => Self::Other(format!("{effect:?}")),
        }
    }
}

impl fmt::Display for StepEffect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let when = |is_durable: &bool| if *is_durable { "" } else { " at once" };
        match self {
            Self::Send { to, is_durable, message } => {
                write!(f, "send{} to {to}: {message}", when(is_durable))
            }
            Self::Reply { is_durable, reply } => write!(f, "reply{}: {reply}", when(is_durable)),
            Self::Notice(notice) => write!(f, "notice: {notice}"),
            Self::Write(words) | Self::Other(words) => f.write_str(words),
        }
    }
}

/// Access to a node's state and effects just after a step.
pub trait Stepped {
    /// The node's role.
    fn role(&self) -> &'static str;
    /// The effects of the step, as text.
    fn effects(&self) -> Vec<String>;
    /// The effects of the step, for a listener that must tell their kinds apart. By default, each is a [`StepEffect::Other`].
    fn typed_effects(&self) -> Vec<StepEffect> {
        self.effects().into_iter().map(StepEffect::Other).collect()
    }
    /// For each effect, the [label](label_of) of its message. The default is an empty list, for unknown.
    fn labels(&self) -> Vec<Option<&'static str>> {
        Vec::new()
    }
    /// The content of each [`StepEffect::Write`] of the step, in order. The default is an empty list, for unknown.
    fn written(&self) -> Vec<String> {
        Vec::new()
    }
    /// The points of the step at which a crash matters: the number of effects before each, and whether a write is unsynced there.
    fn crash_points(&self) -> Vec<(u32, bool)>;
    /// A hash of the node's state.
    fn digest(&self) -> u64;
    /// The values in the node's state, by their paths.
    fn leaves(&self) -> BTreeMap<String, String>;
}

/// A point in a step at which a crash may do harm.
#[derive(Clone, Copy, Debug)]
pub struct Risk<'a> {
    /// The step's number among those of its node at this instant, from 1. It is 0 for [`RiskKind::FurtherRelease`].
    pub(crate) step: u64,
    /// The number of effects of the step that come before this point.
    pub(crate) effects: u32,
    pub(crate) kind: RiskKind,
    /// For [`RiskKind::FurtherRelease`], a bit for each node to which a message has left before.
    pub(crate) reached: u64,
    /// The record, message, reply or notice that comes next.
    pub(crate) what: &'a dyn Debug,
}

/// The kind of effect that follows a risky crash point.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum RiskKind {
    /// The first write of the step.
    FirstWrite,
    /// A write after another one of the same step.
    FurtherWrite,
    /// A message or reply that leaves while earlier writes are not synced.
    Unsynced,
    /// A message, reply or notice after another one of the same step, unless all of them are notices.
    FurtherSend,
    /// One of several messages that leave together after their step, because they have waited for a sync.
    FurtherRelease,
}

impl RiskKind {
    pub(crate) const COUNT: usize = Self::FurtherRelease as usize + 1;

    pub(crate) const fn is_between_sends(self) -> bool {
        matches!(self, Self::FurtherSend | Self::FurtherRelease)
    }
}

/// Receives the events of a trial, without the types of its protocol.
pub trait Listener {
    /// Receives an event that happens at `node` at the time `now`.
    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>);

    /// Called when a node replies to a command, in its step or after a sync.
    fn replied(&mut self, now: Time, node: NodeId, id: CommandId, reply: &dyn Debug) {
        let _ = (now, node, id, reply);
    }

    /// Called when a message is lost for any reason. It is the one that has just left, or else one that would arrive now.
    fn dropped(&mut self, from: NodeId, to: NodeId, why: Drop) {
        let _ = (from, to, why);
    }

    /// Announces the [label](label_of) of the message in the next [`Happening`].
    fn label(&mut self, label: &'static str) {
        let _ = label;
    }

    /// Called when the run heals its faults.
    fn heals(&mut self, now: Time) {
        let _ = now;
    }

    /// Called when a node stops, or cannot start, because of its disk. [`Happening::Down`] follows.
    fn disk_fails(&mut self, node: NodeId, why: Down) {
        let _ = (node, why);
    }

    /// Called when a node halts itself. [`Happening::Down`] follows.
    fn halts(&mut self, node: NodeId, reason: &str) {
        let _ = (node, reason);
    }

    /// Called when a node that has left gracefully stops. [`Happening::Down`] follows.
    fn departs(&mut self, node: NodeId) {
        let _ = node;
    }
    /// Announces that the next step's message comes from `twin`, the second copy of a Byzantine node. The step sees only its identity.
    fn sent_by_twin(&mut self, twin: NodeId) {
        let _ = twin;
    }
    /// Called at each point of a step at which a crash could do harm. Only a coarse listener gets this call.
    fn risk(&mut self, now: Time, node: NodeId, risk: Risk<'_>) {
        let _ = (now, node, risk);
    }

    /// Called for a notice about a program. Only a coarse listener gets this call, in the place of [`Happening::Notice`].
    #[doc(hidden)]
    fn program_event(&mut self, now: Time, node: NodeId, event: ProgramEvent, notice: &dyn Debug) {
        let _ = event;
        self.hear(now, node, Happening::Notice(notice));
    }

    /// Called with the claim that the last notice has made. A coarse listener does not get this call.
    #[doc(hidden)]
    fn claims(&mut self, now: Time, node: NodeId, claim: &seedbed_contract::ready::Claim) {
        let _ = (now, node, claim);
    }

    /// Whether the listener needs only roles, notices, replies, risks and node stops, which makes the run faster.
    fn is_coarse(&self) -> bool {
        false
    }
}

impl Listener for () {
    fn hear(&mut self, _: Time, _: NodeId, _: Happening<'_>) {}
}

struct NodeAfterStep<'a, P: Subject> {
    identity: NodeId,
    state: &'a P,
    effects: &'a VecDeque<EffectOf<P>>,
    has_unsynced: bool,
}

impl<P: Subject> Stepped for NodeAfterStep<'_, P> {
    fn role(&self) -> &'static str {
        self.state.role()
    }

    fn effects(&self) -> Vec<String> {
        self.typed_effects().iter().map(StepEffect::to_string).collect()
    }

    fn typed_effects(&self) -> Vec<StepEffect> {
        self.effects.iter().map(StepEffect::of::<P>).collect()
    }

    fn labels(&self) -> Vec<Option<&'static str>> {
        let kind = |effect: &EffectOf<P>| match effect {
            Effect::Send { message, blob, .. } => label_of(message, self.identity, blob.as_ref()),
            _ => None,
        };
        self.effects.iter().map(kind).collect()
    }

    fn written(&self) -> Vec<String> {
        self.effects.iter().filter_map(describe_log_write::<P>).collect()
    }

    fn crash_points(&self) -> Vec<(u32, bool)> {
        let mut is_unsynced = self.has_unsynced;
        let mut points = vec![(0, is_unsynced)];
        for (effect, count) in self.effects.iter().filter(|effect| CrashPoint::counts::<P>(effect)).zip(1..) {
            // A sync gives the disk the lazy records, which do not count by themselves.
            is_unsynced |= matches!(
                effect,
                Effect::Write { .. }
                    | Effect::Sync
                    | Effect::Persist { .. }
                    | Effect::Checkpoint { .. }
                    | Effect::StoreBlob { .. }
            );
            // Timers end with the node.
            if !matches!(
                effect,
                Effect::SetAfterSync { .. } | Effect::SetTimer { .. } | Effect::CancelTimer { .. }
            ) {
                points.push((count, is_unsynced));
            }
        }
        points
    }

    fn digest(&self) -> u64 {
        let mut digest = Digest::new(0);
        digest.encode(self.state);
        digest.value()
    }

    fn leaves(&self) -> BTreeMap<String, String> {
        crate::common::flattened_state::of(self.state)
    }
}

/// A [`Watch`] that passes every event of a world to a listener, without the protocol's types.
pub struct Relay<'a>(pub &'a mut dyn Listener);

impl<P: Subject> Watch<P> for Relay<'_> {
    fn step(&mut self, world: &World<P>, node: NodeId, input: &InputOf<P>) {
        let what = match input {
            Input::Message { from, message, blob } => {
                // A recorded step has no delivery that would have reported the label.
                Watch::<P>::next_message(self, message, *from, blob.as_ref());
                Happening::Step(input_kind::MESSAGE, Some(*from), message)
            }
            Input::Timer { timer } => Happening::Step(input_kind::TIMER, None, timer),
            Input::Command { command, .. } => Happening::Step(input_kind::COMMAND, None, command),
            other => Happening::Step(input_kind::OTHER_INPUT, None, other),
        };
        self.0.hear(world.now(), node, what);
    }

    fn stepped(&mut self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
        if let Some(state) = world.state(node) {
            let after = NodeAfterStep {
                identity: world.identity(node),
                state,
                effects,
                has_unsynced: world.has_unsynced(node),
            };
            self.0.hear(world.now(), node, Happening::Stepped(&after));
        }
    }

    fn next_message(&mut self, message: &P::Message, from: NodeId, blob: Option<&seedbed_contract::Blob>) {
        if let Some(label) = label_of(message, from, blob) {
            self.0.label(label);
        }
    }

    fn decoded(&mut self, life: Life, ordinal: u64) {
        self.0.hear(Time::ZERO, NodeId(0), Happening::Decoded(life, ordinal));
    }

    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, ordinal: u64, message: &P::Message) {
        self.0.hear(world.now(), from, Happening::Sent(to, ordinal, message));
    }

    fn dropped(&mut self, world: &World<P>, from: NodeId, to: NodeId, why: Drop) {
        if why == Drop::Lost && to.0 < world.nodes() {
            self.0.hear(world.now(), from, Happening::Lost);
        }
        self.0.dropped(from, to, why);
    }

    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
        self.0.replied(world.now(), node, id, reply);
    }

    fn delivered(&mut self, world: &World<P>, from: NodeId, _: NodeId, _: &P::Message) {
        if from != world.identity(from) {
            self.0.sent_by_twin(from);
        }
    }

    fn departs(&mut self, _: &World<P>, node: NodeId) {
        self.0.departs(node);
    }

    fn halts(&mut self, _: &World<P>, node: NodeId, reason: &str) {
        self.0.halts(node, reason);
    }

    fn command(&mut self, world: &World<P>, node: NodeId, id: CommandId, command: &P::Command) {
        self.0.hear(
            world.now(),
            node,
            Happening::Command(id, &|| serde_json::to_value(command).unwrap_or_default()),
        );
    }

    fn queued(&mut self, world: &World<P>, id: CommandId) {
        self.0.hear(world.now(), NodeId(0), Happening::Queued(id));
    }

    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {
        self.0.hear(world.now(), node, Happening::Notice(notice));
        if let Some(claim) = P::claim(notice) {
            self.0.claims(world.now(), node, &claim);
        }
    }

    fn up(&mut self, world: &World<P>, node: NodeId, life: Life) {
        self.0.hear(world.now(), node, Happening::Up(life));
    }

    fn down(&mut self, world: &World<P>, node: NodeId, why: Down) {
        if why != Down::Crash {
            self.0.disk_fails(node, why);
        }
        self.0.hear(world.now(), node, Happening::Down);
    }

    fn heals(&mut self, world: &World<P>) {
        self.0.heals(world.now());
    }

    fn fault(&mut self, world: &World<P>, action: &Action) {
        self.0.hear(world.now(), action.node().unwrap_or_default(), Happening::Fault(action));
    }
}
