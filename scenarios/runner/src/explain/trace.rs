//! The steps and faults of a run, each message joined with its sending.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use seedbed_contract::{Life, NodeId, Time};
use seedbed_sim::Digest;
use seedbed_sim::fault::{Action, end_of};
use serde::{Deserialize, Serialize};

use super::event::{Event, Sort};
use crate::hunt::{Case, Failure};
use crate::run::driver::Encoding;
use crate::run::trial::{Happening, Listener, StepEffect, Stepped};

/// A trace holds so many events in full: the last ones.
pub const EVENTS_MAX: usize = 10_000;
const TEXT_MAX: usize = 400;
const MARKS_MAX: usize = 20_000_000;
const NODES_MAX: u32 = 1000;
pub(super) const FORMAT: u32 = 1;

/// A run, as `seedbed explain --trace` saves it.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Trace {
    pub(super) format: u32,
    pub(super) nodes: Vec<String>,
    /// The violated check, in words.
    pub violation: Option<String>,
    /// Whether it is of recordings, in which no check is judged.
    #[serde(skip)]
    is_recorded: bool,
    /// A hash of each event of the whole run, with the state after it.
    pub(super) marks: Vec<u32>,
    /// The gist of each event of the whole run. An event that the engines need not have in common has none.
    #[serde(skip)]
    pub(super) gists: Vec<Option<Gist>>,
    /// So many events came before `events`.
    pub(super) first: usize,
    pub(super) events: Vec<Event>,
}

/// What an event has in common on all engines.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gist {
    pub(super) node: usize,
    /// A hash of the sender, the input and the effects. It leaves out times and states.
    pub(super) hash: u32,
}

pub(super) fn cut(mut text: String, max: usize) -> String {
    if text.len() > max {
        text.truncate(text.floor_char_boundary(max));
        text.push('\u{2026}');
    }
    text
}

/// What the tracer knows of a node.
#[derive(Default)]
struct Node {
    life: u16,
    is_down: bool,
    state: BTreeMap<String, String>,
    /// The messages of its steps that have not left yet, oldest first. They may wait for the disk.
    unsent: VecDeque<Unsent>,
}

/// A message between its step and its leaving. It gets its ordinal only when it leaves.
struct Unsent {
    to: NodeId,
    message: String,
    /// The index of the step among the recorded events.
    origin: usize,
}

/// What tells a message from all others of a run.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct MessageId {
    from: NodeId,
    life: u16,
    ordinal: u64,
}

/// A fault that has not ended yet.
struct LastingFault {
    /// The action that will end it.
    end: Action,
    /// The index of its beginning among the recorded events.
    origin: usize,
}

/// Listens to a run, and builds its trace.
#[derive(Default)]
struct Tracer {
    /// The numbers of the events that it records in full.
    window: Range<usize>,
    trace: Trace,
    /// The step that has begun and not ended.
    step: Option<Event>,
    nodes: BTreeMap<NodeId, Node>,
    /// The index of the recorded event that sent each message.
    sent: BTreeMap<MessageId, usize>,
    /// The sender's life and the ordinal of the message that arrives next.
    arriving: Option<(Life, u64)>,
    lasting: Vec<LastingFault>,
    /// The time and the node of the last event.
    last: (u64, usize),
    /// A message that has left since then, because a sync has ended.
    released: Option<Event>,
}

impl Tracer {
    fn is_recording(&self) -> bool {
        self.window.contains(&self.trace.marks.len())
    }

    /// Adds an event. `state` is a hash of the node's state after it. The event gets a gist if all engines have it.
    fn push(&mut self, event: Event, state: u64, is_on_all_engines: bool) {
        self.last = (event.at, event.node);
        self.released = None;
        let mut mark = Digest::new(state);
        mark.encode(&(event.at, event.node, event.from, &event.text, &event.effects));
        let mut gist = Digest::new(0);
        gist.encode(&(event.from, &event.text, &event.effects));
        let gist = Gist { node: event.node, hash: gist.value() as u32 };
        self.trace.gists.push(is_on_all_engines.then_some(gist));
        if self.is_recording() {
            let effects = event.effects.into_iter().map(|effect| cut(effect, TEXT_MAX)).collect();
            self.trace.events.push(Event { text: cut(event.text, TEXT_MAX), effects, ..event });
        }
        self.trace.marks.push(mark.value() as u32);
    }

    fn push_step(&mut self, event: Event, state: u64) {
        // Only real nodes hear of links and members unasked.
        let is_idle = event.sort == Sort::OtherInput && event.effects.is_empty();
        self.push(event, state, !is_idle);
    }

    fn stepped(&mut self, node: NodeId, after: &dyn Stepped) {
        let Some(mut event) = self.step.take() else { return };
        let effects = after.typed_effects();
        event.role = after.role().into();
        event.effects = effects.iter().map(StepEffect::to_string).collect();
        event.has_notice_or_reply =
            effects.iter().any(|effect| matches!(effect, StepEffect::Notice(_) | StepEffect::Reply { .. }));
        if self.is_recording() {
            let own = self.nodes.entry(node).or_default();
            let mut old = std::mem::replace(&mut own.state, after.leaves());
            let new = own.state.iter().filter(|(path, value)| old.remove(*path).as_ref() != Some(value));
            event.changes = new.map(|(path, value)| (path.clone(), Some(value.clone()))).collect();
            event.changes.extend(old.into_keys().map(|path| (path, None)));
            for effect in effects {
                if let StepEffect::Send { to, message, .. } = effect {
                    own.unsent.push_back(Unsent { to, message, origin: self.trace.events.len() });
                }
            }
        }
        self.push_step(event, after.digest());
    }

    /// Joins a message that leaves with the oldest step that has sent the same text to the same node.
    fn note_leaving(&mut self, from: NodeId, to: NodeId, ordinal: u64, message: &str) {
        let own = self.nodes.entry(from).or_default();
        let place = own.unsent.iter().position(|unsent| unsent.to == to && unsent.message == message);
        if let Some(unsent) = place.and_then(|place| own.unsent.remove(place)) {
            self.sent.insert(MessageId { from, life: own.life, ordinal }, unsent.origin);
        }
    }

    fn fault(&mut self, mut event: Event, action: &Action) {
        let list = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
        if let Action::Disturb { from, to, .. } = action {
            event.node = from.first().map_or(0, |node| node.0 as usize);
            event.text = format!("{} from {} to {}", event.text, list(from), list(to));
        }
        if let Some(place) = self.lasting.iter().position(|fault| fault.end == *action) {
            event.origin = Some(self.lasting.remove(place).origin);
        } else if let Some(end) = end_of(action).filter(|_| self.is_recording()) {
            self.lasting.push(LastingFault { end, origin: self.trace.events.len() });
            event.role = "lasting".into();
        }
        // Of all faults, engines are compared only by their crashes.
        self.push(event, 0, matches!(action, Action::Crash { .. }));
        // The end of a fault is renamed only now, because its mark must not depend on the window.
        if let [earlier @ .., last] = &mut self.trace.events[..]
            && last.sort == Sort::Fault
            && let Some(origin) = last.origin
        {
            last.node = earlier[origin].node;
            last.text = format!("end of {}", earlier[origin].text);
        }
    }
}

impl Listener for Tracer {
    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        let event = |sort, text| Event { at: now.0, node: node.0 as usize, sort, text, ..Event::default() };
        if let Happening::Sent(to, _, message) = what
            && self.last != (now.0, node.0 as usize)
        {
            self.released = Some(event(Sort::Sync, format!("ends, and {message:?} leaves for {to}")));
        }
        match what {
            _ if self.trace.marks.len() >= MARKS_MAX => {}
            Happening::Decoded(life, ordinal) => self.arriving = Some((life, ordinal)),
            Happening::Step(sort, from, input) => {
                let origin = from.zip(self.arriving.take()).and_then(|(from, (life, ordinal))| {
                    self.sent.get(&MessageId { from, life: life.0 as u16, ordinal }).copied()
                });
                self.step = Some(Event {
                    from: from.map(|from| from.0 as usize),
                    origin,
                    ..event(Sort::named(sort), format!("{input:?}"))
                });
            }
            Happening::Stepped(after) => self.stepped(node, after),
            Happening::Sent(to, ordinal, message) if self.is_recording() => {
                self.note_leaving(node, to, ordinal, &format!("{message:?}"));
            }
            Happening::Up(life) => {
                let own = self.nodes.entry(node).or_default();
                own.life = life.0 as u16;
                if own.is_down {
                    own.is_down = false;
                    self.fault(event(Sort::Fault, "restart".into()), &Action::Restart { node });
                }
            }
            // Also the crashes within steps, and nodes that halt.
            Happening::Down => {
                let own = self.nodes.entry(node).or_default();
                own.unsent.clear();
                own.is_down = true;
                self.fault(
                    event(Sort::Fault, "crash".into()),
                    &Action::Crash { node, loss: Default::default() },
                );
            }
            Happening::Fault(action) if !matches!(action, Action::Crash { .. } | Action::Restart { .. }) => {
                self.fault(event(Sort::Fault, action.kind().into()), action)
            }
            _ => {}
        }
    }
}

/// The nodes that a check names in its message, as `n0`, `n1` and so on. A probe has no other way to name them.
fn named_nodes(message: &str) -> impl Iterator<Item = usize> {
    let words = message.split(|c: char| !c.is_alphanumeric());
    words.filter_map(|word| word.strip_prefix('n')?.parse().ok())
}

impl Trace {
    /// Runs the case up to its first violation.
    pub(super) fn window(case: &Case, window: Range<usize>) -> Result<Self, String> {
        let (cluster, first) = (&case.scenario.cluster, window.start);
        if cluster.nodes > NODES_MAX {
            return Err(format!("a trace holds at most {NODES_MAX} nodes: lower `cluster.nodes`"));
        }
        let ran = case.listen(Some(Tracer { window, ..Tracer::default() }), Encoding::Always);
        let mut tracer = ran.listener.ok_or("a step does not return: `seedbed replay` prints its input")?;
        if tracer.trace.marks.len() >= MARKS_MAX {
            return Err(format!("a trace holds at most {MARKS_MAX} events: shorten `run.duration`"));
        }
        if case.failure().is_some() && ran.failures.is_empty() {
            return Err("the run fails only if its messages are not encoded, or is not deterministic: try `--set run.wire=true`".into());
        }
        // A step that has panicked, or a message that has violated a check as it left.
        let is_sudden = ran.failures.first().is_some_and(|failure| !failure.is_late);
        if let Some(last) = tracer.step.take().or(tracer.released.take().filter(|_| is_sudden)) {
            tracer.push_step(last, 0);
        }
        let nodes = (0..cluster.nodes).map(|node| cluster.name(NodeId(node))).collect();
        let mut trace = Self {
            format: FORMAT,
            nodes,
            first,
            violation: ran.failures.first().map(Failure::to_string),
            ..tracer.trace
        };
        trace.mark_causes(ran.failures.first());
        Ok(trace)
    }

    /// Replays the recordings of a cluster.
    pub(super) fn recorded(run: &dyn super::RecordedRun, window: Range<usize>) -> Result<Self, String> {
        let (first, mut tracer) = (window.start, Tracer { window, ..Tracer::default() });
        run.replay(&mut tracer)?;
        if tracer.trace.marks.len() >= MARKS_MAX {
            return Err(format!("a trace holds at most {MARKS_MAX} events"));
        }
        let nodes = (0..run.nodes()).map(|node| NodeId(node).to_string()).collect();
        let mut trace = Self { format: FORMAT, nodes, first, is_recorded: true, ..tracer.trace };
        trace.mark_causes(None);
        Ok(trace)
    }

    /// A check may look at any node. So the causes start from the last event, and from the last notice or reply of each node that
    /// the message names.
    fn mark_causes(&mut self, failure: Option<&Failure>) {
        // The walk goes backwards. From a root on, all earlier events of the root's node are causes.
        let mut roots = BTreeSet::new();
        let mut reached_nodes = BTreeSet::new();
        match failure {
            Some(failure) if !failure.is_late => {
                for node in named_nodes(&failure.message) {
                    match self
                        .events
                        .iter()
                        .rposition(|event| event.node == node && event.has_notice_or_reply)
                    {
                        Some(index) => roots.insert(index),
                        None => reached_nodes.insert(node),
                    };
                }
                reached_nodes.extend(self.events.last().map(|event| event.node));
            }
            _ => reached_nodes.extend(0..self.nodes.len()),
        }
        for (index, event) in self.events.iter_mut().enumerate().rev() {
            if roots.contains(&index) {
                reached_nodes.insert(event.node);
            }
            event.is_cause = reached_nodes.contains(&event.node) || event.sort == Sort::Fault;
            // The sending of a message that is a cause is a cause, too.
            if event.is_cause
                && event.from.is_some()
                && let Some(sending) = event.origin
            {
                roots.insert(sending);
            }
        }
    }

    /// How many events it has, in words.
    #[must_use]
    pub fn summary(&self) -> String {
        let last = if self.first > 0 { format!("the last {} of ", self.events.len()) } else { String::new() };
        let causes = self.events.iter().filter(|event| event.is_cause).count();
        let verdict = if self.violation.is_some() {
            format!("{causes} of them lead to the violation")
        } else if self.is_recorded {
            "as recorded".into()
        } else {
            "every check holds".into()
        };
        format!("{last}{} events, {verdict}", self.marks.len())
    }
}
