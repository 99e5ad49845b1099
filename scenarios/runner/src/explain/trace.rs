//! The steps and faults of a run, each message joined with its sending.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::ops::Range;

use seedbed_contract::{Life, NodeId, Time};
use seedbed_sim::Digest;
use seedbed_sim::fault::{Action, end_of};
use serde::{Deserialize, Serialize};

use crate::hunt::{Case, Failure};
use crate::run::trial::{Happening, Listener, Stepped};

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
    /// The node of each event, and a hash of what does not depend on the engine: no times, and no state.
    #[serde(skip)]
    pub(super) gists: Vec<Option<(u32, u32)>>,
    /// So many events came before `events`.
    pub(super) first: usize,
    pub(super) events: Vec<Event>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct Event {
    /// In nanoseconds.
    pub(super) at: u64,
    pub(super) node: usize,
    pub(super) sort: String,
    pub(super) text: String,
    pub(super) role: String,
    /// The node that sent this message.
    pub(super) from: Option<usize>,
    /// The event that sent this message, or that began the fault which ends here.
    pub(super) origin: Option<usize>,
    pub(super) effects: Vec<String>,
    /// New values in the node's state, by their paths. `None`: the value is gone.
    pub(super) changes: BTreeMap<String, Option<String>>,
    /// Whether it happened before the violation, in Lamport's sense.
    pub(super) is_cause: bool,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = self.from.map_or_else(String::new, |from| format!(" from n{from}"));
        write!(f, "{} n{} {}{from}: {}", Time(self.at), self.node, self.sort, self.text)
    }
}

pub(super) fn cut(mut text: String, max: usize) -> String {
    if text.len() > max {
        text.truncate(text.floor_char_boundary(max));
        text.push('\u{2026}');
    }
    text
}

#[derive(Default)]
struct Node {
    life: u16,
    is_down: bool,
    state: BTreeMap<String, String>,
    /// Effects that wait for the disk, with their events.
    unsent: VecDeque<(String, usize)>,
}

#[derive(Default)]
struct Tracer {
    window: Range<usize>,
    trace: Trace,
    step: Option<Event>,
    nodes: BTreeMap<NodeId, Node>,
    sent: BTreeMap<(NodeId, u16, u64), usize>,
    arriving: Option<(Life, u64)>,
    /// The actions that will end faults, with the events that began those.
    ends: Vec<(Action, usize)>,
    /// The time and the node of the last event.
    last: (u64, usize),
    /// A message that has left since then, because a sync has ended.
    released: Option<Event>,
}

impl Tracer {
    fn is_recording(&self) -> bool {
        self.window.contains(&self.trace.marks.len())
    }

    fn push(&mut self, event: Event, state: u64) {
        (self.last, self.released) = ((event.at, event.node), None);
        let mut digest = Digest::new(state);
        digest.encode(&(event.at, event.node, event.from, &event.text, &event.effects));
        // Only real nodes hear of links and members unasked.
        let is_idle = event.sort == "input" && event.effects.is_empty()
            || event.sort == "fault" && event.text != "crash";
        let mut gist = Digest::new(0);
        gist.encode(&(event.from, &event.text, &event.effects));
        self.trace.gists.push((!is_idle).then_some((event.node as u32, gist.value() as u32)));
        if self.is_recording() {
            let effects = event.effects.into_iter().map(|effect| cut(effect, TEXT_MAX)).collect();
            self.trace.events.push(Event { text: cut(event.text, TEXT_MAX), effects, ..event });
        }
        self.trace.marks.push(digest.value() as u32);
    }

    fn stepped(&mut self, node: NodeId, after: &dyn Stepped) {
        let Some(mut event) = self.step.take() else { return };
        (event.role, event.effects) = (after.role().into(), after.effects());
        if self.is_recording() {
            let own = self.nodes.entry(node).or_default();
            let mut old = std::mem::replace(&mut own.state, after.leaves());
            let new = own.state.iter().filter(|(path, value)| old.remove(*path).as_ref() != Some(value));
            event.changes = new.map(|(path, value)| (path.clone(), Some(value.clone()))).collect();
            event.changes.extend(old.into_keys().map(|path| (path, None)));
            own.unsent.extend(
                event
                    .effects
                    .iter()
                    .filter(|it| it.starts_with("send"))
                    .map(|it| (it.clone(), self.trace.events.len())),
            );
        }
        self.push(event, after.digest());
    }

    fn fault(&mut self, mut event: Event, action: &Action) {
        let list = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
        if let Action::Disturb { from, to, .. } = action {
            event.node = from.first().map_or(0, |node| node.0 as usize);
            event.text = format!("{} from {} to {}", event.text, list(from), list(to));
        }
        if let Some(place) = self.ends.iter().position(|(end, _)| end == action) {
            event.origin = Some(self.ends.remove(place).1);
        } else if let Some(end) = end_of(action).filter(|_| self.is_recording()) {
            self.ends.push((end, self.trace.events.len()));
            event.role = "lasting".into();
        }
        self.push(event, 0);
        // After the mark, which must not depend on the window.
        if let [earlier @ .., last] = &mut self.trace.events[..]
            && let (Some(origin), "fault") = (last.origin, &*last.sort)
        {
            (last.node, last.text) = (earlier[origin].node, format!("end of {}", earlier[origin].text));
        }
    }
}

impl Listener for Tracer {
    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        let event = |sort: &str, text| Event {
            at: now.0,
            node: node.0 as usize,
            sort: sort.into(),
            text,
            ..Event::default()
        };
        if let Happening::Sent(to, _, message) = what
            && self.last != (now.0, node.0 as usize)
        {
            self.released = Some(event("sync", format!("ends, and {message:?} leaves for {to}")));
        }
        match what {
            _ if self.trace.marks.len() >= MARKS_MAX => {}
            Happening::Decoded(life, ordinal) => self.arriving = Some((life, ordinal)),
            Happening::Step(sort, from, input) => {
                let origin = from.zip(self.arriving.take()).and_then(|(from, (life, ordinal))| {
                    self.sent.get(&(from, life.0 as u16, ordinal)).copied()
                });
                self.step = Some(Event {
                    from: from.map(|from| from.0 as usize),
                    origin,
                    ..event(sort, format!("{input:?}"))
                });
            }
            Happening::Stepped(after) => self.stepped(node, after),
            Happening::Sent(to, ordinal, message) if self.is_recording() => {
                let (own, ending) = (self.nodes.entry(node).or_default(), format!(" to {to}: {message:?}"));
                let found = own
                    .unsent
                    .iter()
                    .position(|(effect, _)| effect.ends_with(&ending))
                    .and_then(|place| own.unsent.remove(place));
                self.sent.extend(found.map(|(_, origin)| ((node, own.life, ordinal), origin)));
            }
            Happening::Up(life) => {
                self.nodes.entry(node).or_default().life = life.0 as u16;
                if std::mem::take(&mut self.nodes.entry(node).or_default().is_down) {
                    self.fault(event("fault", "restart".into()), &Action::Restart { node });
                }
            }
            // Also the crashes within steps, and nodes that halt.
            Happening::Down => {
                let own = self.nodes.entry(node).or_default();
                (own.unsent, own.is_down) = (VecDeque::new(), true);
                self.fault(event("fault", "crash".into()), &Action::Crash { node, loss: Default::default() });
            }
            Happening::Fault(action) if !matches!(action, Action::Crash { .. } | Action::Restart { .. }) => {
                self.fault(event("fault", action.kind().into()), action)
            }
            _ => {}
        }
    }
}

impl Trace {
    /// Runs the case up to its first violation.
    pub(super) fn window(case: &Case, window: Range<usize>) -> Result<Self, String> {
        let (cluster, first) = (&case.scenario.cluster, window.start);
        if cluster.nodes > NODES_MAX {
            return Err(format!("a trace holds at most {NODES_MAX} nodes: lower `cluster.nodes`"));
        }
        let ran = case.listen(Some(Tracer { window, ..Tracer::default() }), true);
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
            tracer.push(last, 0);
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
        let (mut nodes, mut roots) = (BTreeSet::new(), BTreeSet::new());
        match failure {
            Some(failure) if !failure.is_late => {
                let tells = |event: &Event| {
                    event.effects.iter().any(|it| it.starts_with("notice") || it.starts_with("reply"))
                };
                let words = failure.message.split(|c: char| !c.is_alphanumeric());
                for node in words.filter_map(|word| word.strip_prefix('n')?.parse::<usize>().ok()) {
                    match self.events.iter().rposition(|event| event.node == node && tells(event)) {
                        Some(index) => roots.insert(index),
                        None => nodes.insert(node),
                    };
                }
                nodes.extend(self.events.last().map(|event| event.node));
            }
            _ => nodes.extend(0..self.nodes.len()),
        }
        for (index, event) in self.events.iter_mut().enumerate().rev() {
            if roots.contains(&index) {
                nodes.insert(event.node);
            }
            event.is_cause = nodes.contains(&event.node) || event.sort == "fault";
            roots.extend(event.origin.filter(|_| event.is_cause && event.from.is_some()));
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
