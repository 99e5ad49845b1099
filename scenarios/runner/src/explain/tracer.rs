//! Listens to a run, and joins each message with its sending and each reply with its command.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::ops::Range;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::ready::Claim;
use seedbed_contract::{CommandId, Duration, Life, NodeId, Time};
use seedbed_sim::fault::{Action, Misbehaviour, end_of};
use seedbed_sim::network::Labelled;
use seedbed_sim::network::{Disturbance, names};
use seedbed_sim::{Digest, Down, Drop, Loss};

use super::event::{Deed, DeedKind, Event, FaultShape, LostMessage, Sort};
use super::position::Claimed;
use super::trace::{Gist, Healing, MARKS_MAX, Trace};
use crate::common::entry_claim::EntryClaim;
use crate::common::text::cut;
use crate::execution::trial::{Happening, Listener, StepEffect, Stepped};

const TEXT_MAX: usize = 400;

/// A command, with the numbers of its events in the whole run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Exchange {
    pub(super) arrival: usize,
    /// The step that has made its first reply.
    pub(super) reply: Option<usize>,
    /// Whether its node has stopped before it replied.
    pub(super) is_cut_off: bool,
}

/// What the tracer knows of a node.
#[derive(Default)]
struct Node {
    life: u16,
    is_down: bool,
    state: BTreeMap<String, String>,
    /// The messages of its steps that have not left yet, oldest first. They may wait for the disk.
    unsent: VecDeque<Unsent>,
    /// The same for replies, each with the number of its step in the whole run.
    unreplied: VecDeque<(String, usize)>,
    /// The commands of this life that have no reply.
    open: Vec<CommandId>,
    role: &'static str,
}

/// A message between its step and its leaving. It gets its ordinal only when it leaves.
struct Unsent {
    to: NodeId,
    message: String,
    /// The index of the step among the recorded events.
    origin: usize,
    /// Whether it has arrived, or is known to be lost.
    is_settled: bool,
}

/// What tells a message from all others of a run.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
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

/// The end of a life that is not a crash.
struct OwnStop {
    /// What its row shows.
    name: &'static str,
    /// A clause without its subject.
    told: String,
}

/// Listens to a run, and builds its trace.
#[derive(Default)]
pub(super) struct Tracer {
    /// The numbers of the events that it records in full.
    window: Range<usize>,
    pub(super) trace: Trace,
    pub(super) exchanges: OrderedMap<CommandId, Exchange>,
    /// The claims about the entries of a log.
    pub(super) entries: Vec<Claimed>,
    /// The step that has begun and not ended.
    step: Option<Event>,
    /// The label of its message.
    label_of_step: Option<&'static str>,
    /// That of the message that it hears of next.
    next_label: Option<&'static str>,
    nodes: OrderedMap<NodeId, Node>,
    /// The recorded messages that have left.
    sent: OrderedMap<MessageId, Unsent>,
    /// The last of them, until something else happens.
    leaving: Option<MessageId>,
    /// What a node does that stops by itself, until its end is heard.
    stop: Option<OwnStop>,
    /// The second twin that has sent the message of the next step.
    sending_twin: Option<NodeId>,
    /// The nodes that have got twins.
    pub(super) twinned: Vec<NodeId>,
    /// The sender's life and the ordinal of the message that arrives next.
    arriving: Option<(Life, u64)>,
    lasting: Vec<LastingFault>,
    /// The time and the node of the last event.
    last: (u64, usize),
    /// A message that has left since then, because a sync has ended.
    released: Option<Event>,
}

impl Tracer {
    pub(super) fn new(window: Range<usize>) -> Self {
        Self { window, ..Self::default() }
    }

    /// Adds a step that has panicked, or else a message that has violated a check as it left.
    pub(super) fn end(&mut self, is_sudden: bool, last_output: &[String]) {
        if let Some(mut last) = self.step.take().or(self.released.take().filter(|_| is_sudden)) {
            if !last_output.is_empty() {
                // The page reads this list of the state up to its first gap.
                let values = last_output.iter().map(|line| Some(format!("{line:?}"))).chain([None]);
                last.changes.extend(values.enumerate().map(|(nth, value)| (format!("stderr.{nth}"), value)));
            }
            self.push_step(last, 0, None);
        }
    }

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

    fn push_step(&mut self, event: Event, state: u64, shown_effects: Option<Vec<String>>) {
        // Only real nodes hear of links and members unasked.
        let is_idle = event.sort == Sort::OtherInput && event.effects.is_empty();
        let index = self.trace.events.len();
        let label = self.label_of_step.take();
        self.push(event, state, !is_idle);
        // Labels are added only now, so that the marks stay comparable with those of saved traces.
        let Some(event) = self.trace.events.get_mut(index) else { return };
        if let Some(kind) = label {
            event.kind = kind.into();
            event.text = with_label(kind, &event.text);
        }
        if let Some(effects) = shown_effects {
            event.effects = effects;
        }
    }

    fn stepped(&mut self, node: NodeId, after: &dyn Stepped) {
        let Some(mut event) = self.step.take() else { return };
        let mut effects = after.typed_effects();
        event.role = after.role().into();
        event.effects = effects.iter().map(StepEffect::to_string).collect();
        let mut has_labels = false;
        for (effect, kind) in effects.iter_mut().zip(after.labels()) {
            if let (StepEffect::Send { message, .. }, Some(kind)) = (effect, kind) {
                *message = with_label(kind, message);
                has_labels = true;
            }
        }
        let shown_effects =
            has_labels.then(|| effects.iter().map(|effect| cut(effect.to_string(), TEXT_MAX)).collect());
        let (is_recording, own) = (self.is_recording(), self.nodes.entry(node).or_default());
        let earlier_role = std::mem::replace(&mut own.role, after.role());
        for effect in &effects {
            if let StepEffect::Reply { reply, .. } = effect {
                own.unreplied.push_back((reply.clone(), self.trace.marks.len()));
            }
        }
        if is_recording {
            // The first role of a life is not news.
            let new_role = Some(own.role)
                .filter(|role| *role != earlier_role && !role.is_empty() && !earlier_role.is_empty());
            event.deeds = deeds(new_role, &effects, after.written());
            let mut old = std::mem::replace(&mut own.state, after.leaves());
            let new = own.state.iter().filter(|(path, value)| old.remove(*path).as_ref() != Some(value));
            event.changes = new.map(|(path, value)| (path.clone(), Some(value.clone()))).collect();
            event.changes.extend(old.into_keys().map(|path| (path, None)));
            for effect in effects {
                if let StepEffect::Send { to, message, .. } = effect {
                    own.unsent.push_back(Unsent {
                        to,
                        message,
                        origin: self.trace.events.len(),
                        is_settled: false,
                    });
                }
            }
        }
        self.push_step(event, after.digest(), shown_effects);
    }

    /// Joins a message that leaves with the oldest step that has sent the same text to the same node.
    fn note_leaving(&mut self, from: NodeId, to: NodeId, ordinal: u64, message: &str) {
        let own = self.nodes.entry(from).or_default();
        let place = own.unsent.iter().position(|unsent| unsent.to == to && unsent.message == message);
        if let Some(unsent) = place.and_then(|place| own.unsent.remove(place)) {
            let id = MessageId { from, life: own.life, ordinal };
            self.sent.insert(id, unsent);
            self.leaving = Some(id);
        }
    }

    /// The message that arrives now, if its sending is recorded.
    fn take_arriving(&mut self, from: NodeId) -> Option<MessageId> {
        self.arriving.take().map(|(life, ordinal)| MessageId { from, life: life.0 as u16, ordinal })
    }

    /// Says of the last crash how it has come about.
    fn tell_crash(&mut self, now: Time, node: NodeId, loss: Loss) {
        let how = match loss {
            Loss::Unsynced => "crashes, and loses what it has not synced",
            Loss::Torn => "crashes, and keeps only a part of what it has not synced",
            Loss::Nothing => "is killed, and keeps all that it has written",
            Loss::Everything => "crashes, and loses its disk",
        };
        if let Some(index) = self.unexplained_stop(now.0, node) {
            let stop = &mut self.trace.events[index];
            stop.told = format!("{node} {how}");
            stop.fault = FaultShape::Stop;
        } else if loss != Loss::Nothing && self.nodes.get(&node).is_some_and(|own| own.is_down) {
            let lost = if loss == Loss::Everything { "its disk" } else { "power" };
            let event = Event {
                at: now.0,
                node: node.0 as usize,
                sort: Sort::Fault,
                text: format!("loses {lost}"),
                told: format!("{node} loses {lost} while it is down"),
                fault: FaultShape::SelfContained,
                ..Event::default()
            };
            self.push(event, 0, false);
        }
    }

    /// The simulator names a fault only after its effects. This finds the event in which the present one has stopped a node.
    fn unexplained_stop(&self, at: u64, node: NodeId) -> Option<usize> {
        let mut present = self.trace.events.iter().enumerate().rev().take_while(|(_, event)| event.at == at);
        let (index, stop) = present.find(|(_, event)| event.node == node.0 as usize && event.is_stop())?;
        (stop.fault == FaultShape::UnexplainedStop).then_some(index)
    }

    /// A fault has stopped a node and started it again at once. That is not a crash, so the stop takes over the fault's clause.
    fn tell_restart(&mut self, node: NodeId, fault: &mut Event) {
        let Some(index) = self.unexplained_stop(fault.at, node) else { return };
        let [stop, later @ ..] = &mut self.trace.events[index..] else { return };
        let Some(restart) = later.iter_mut().find(|it| it.sort == Sort::Fault && it.origin == Some(index))
        else {
            return;
        };
        restart.text = "restart".into();
        stop.text = "stop".into();
        stop.told = format!("{}, and starts again", std::mem::take(&mut fault.told));
        stop.fault = FaultShape::SelfContained;
    }

    fn fault(&mut self, mut event: Event, action: &Action) {
        if let Action::Twin { node } = action {
            self.twinned.push(*node);
        }
        let is_same_step =
            |last: &Event| last.sort != Sort::Fault && (last.at, last.node) == (event.at, event.node);
        let is_in_step =
            matches!(action, Action::Crash { .. }) && self.trace.events.last().is_some_and(is_same_step);
        let own_stop = self.stop.take();
        event.told = match &own_stop {
            Some(stop) => format!("n{} {}", event.node, stop.told),
            // If a fault of the scenario has caused the crash, `tell_crash` replaces these words.
            None if is_in_step => format!("n{} crashes during that step", event.node),
            None => told(action),
        };
        match action {
            Action::Disturb { from, to, how, .. } => {
                event.node = from.first().map_or(0, |node| node.0 as usize);
                event.text = format!("{} from {} to {}", event.text, list(from), list(to));
                // Both directions shade the same nodes: those of the smaller side.
                let side = std::cmp::min_by_key(from, to, |side| (side.len(), side.first().copied()));
                event.band = side.iter().map(|node| node.0 as usize).collect();
                event.fault = FaultShape::Links { from: from.to_vec(), to: to.to_vec(), how: *how };
            }
            Action::Crash { .. } if own_stop.is_some() => event.fault = FaultShape::Stop,
            Action::Crash { .. } => event.fault = FaultShape::UnexplainedStop,
            Action::DiskStall { lasts, .. } => {
                event.ends_at = Some(event.at.saturating_add(lasts.as_nanos()))
            }
            Action::DiskCopy { .. } | Action::DiskCopyByHand { .. } => {
                event.fault = FaultShape::SelfContained
            }
            Action::DiskRestore { node } | Action::Forget { node } => self.tell_restart(*node, &mut event),
            _ => {}
        }
        // A crash also ends a pause.
        if let Action::Crash { node, .. } = *action {
            self.end_faults(event.at, |end| *end == Action::Resume { node });
        }
        if let Some(fault) = self.lasting.iter().find(|fault| fault.end == *action) {
            event.origin = Some(fault.origin);
            self.end_faults(event.at, |end| end == action);
        } else if let Some(end) = end_of(action).filter(|_| self.is_recording()) {
            self.lasting.push(LastingFault { end, origin: self.trace.events.len() });
            event.role = "lasting".into();
        }
        let index = self.trace.events.len();
        // Of all faults, engines are compared only by their crashes.
        self.push(event, 0, matches!(action, Action::Crash { .. }));
        // The event is renamed only now, because its mark must depend neither on the window nor on the version.
        let (earlier, [last]) = self.trace.events.split_at_mut(index) else { return };
        if let Some(origin) = last.origin {
            last.node = earlier[origin].node;
            last.text = format!("end of {}", earlier[origin].text);
        } else if let Some(stop) = own_stop {
            last.text = stop.name.into();
        } else if let Some(node) = last.band.first() {
            last.node = *node;
        }
    }

    /// Ends the lasting faults whose ending action passes the test.
    fn end_faults(&mut self, at: u64, is_due: impl Fn(&Action) -> bool) {
        for fault in self.lasting.extract_if(.., |fault| is_due(&fault.end)) {
            self.trace.events[fault.origin].ends_at = Some(at);
        }
    }
}

fn with_label(label: &'static str, message: &str) -> String {
    format!("{:?}", Labelled(Some(label), &format_args!("{message}")))
}

impl Listener for Tracer {
    fn label(&mut self, label: &'static str) {
        self.next_label = Some(label);
    }

    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        let event = |sort, text| Event { at: now.0, node: node.0 as usize, sort, text, ..Event::default() };
        let label = self.next_label.take();
        if let Happening::Sent(to, _, message) = what
            && self.last != (now.0, node.0 as usize)
        {
            self.released = Some(event(Sort::Sync, format!("releases {message:?} for {to}")));
        }
        // The simulator names the cause of a loss right after it, and means the message that is leaving.
        if !matches!(what, Happening::Lost) {
            self.leaving = None;
        }
        match what {
            _ if self.trace.marks.len() >= MARKS_MAX => {}
            Happening::Decoded(life, ordinal) => self.arriving = Some((life, ordinal)),
            Happening::Step(sort, from, input) => {
                let from = self.sending_twin.take().or(from);
                let sending =
                    from.and_then(|from| self.take_arriving(from)).and_then(|id| self.sent.get_mut(&id));
                let origin = sending.map(|sending| {
                    sending.is_settled = true;
                    sending.origin
                });
                self.label_of_step = label;
                self.step = Some(Event {
                    kind: names(input, &mut String::new()).collect(),
                    from: from.map(|from| from.0 as usize),
                    origin,
                    ..event(Sort::named(sort), format!("{input:?}"))
                });
            }
            Happening::Command(id, _) => {
                self.exchanges
                    .insert(id, Exchange { arrival: self.trace.marks.len(), reply: None, is_cut_off: false });
                self.nodes.entry(node).or_default().open.push(id);
            }
            Happening::Stepped(after) => self.stepped(node, after),
            // A message of a recorded step may leave after the last recorded event.
            Happening::Sent(to, ordinal, message)
                if self.nodes.get(&node).is_some_and(|own| !own.unsent.is_empty()) =>
            {
                self.note_leaving(node, to, ordinal, &format!("{:?}", Labelled(label, message)));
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
                own.unreplied.clear();
                (own.is_down, own.role) = (true, "");
                for id in std::mem::take(&mut own.open) {
                    if let Some(exchange) = self.exchanges.get_mut(&id) {
                        exchange.is_cut_off = exchange.reply.is_none();
                    }
                }
                self.fault(
                    event(Sort::Fault, "crash".into()),
                    &Action::Crash { node, loss: Default::default() },
                );
            }
            Happening::Fault(Action::Crash { node, loss }) => self.tell_crash(now, *node, *loss),
            Happening::Fault(action) if !matches!(action, Action::Restart { .. }) => {
                self.fault(event(Sort::Fault, action.kind().into()), action)
            }
            _ => {}
        }
    }

    fn claims(&mut self, at: Time, node: NodeId, claim: &Claim) {
        let step = self.trace.marks.len().saturating_sub(1);
        self.entries.extend(EntryClaim::of(claim).map(|entry| Claimed { at, node, step, entry }));
    }

    fn replied(&mut self, _: Time, node: NodeId, id: CommandId, reply: &dyn Debug) {
        let (own, reply) = (self.nodes.entry(node).or_default(), format!("{reply:?}"));
        let place = own.unreplied.iter().position(|(text, _)| *text == reply);
        let step = place.and_then(|place| own.unreplied.remove(place)).map(|(_, step)| step);
        if let Some(exchange) = self.exchanges.get_mut(&id) {
            exchange.reply = exchange.reply.or(step);
        }
    }

    fn dropped(&mut self, from: NodeId, to: NodeId, why: Drop) {
        // A message that has waited for a paused node, or that is damaged, was never decoded. It is the oldest one on its way.
        let is_aborted = self.nodes.get(&from).is_some_and(|own| own.is_down)
            && !self.nodes.get(&to).is_some_and(|own| own.is_down);
        let is_on_its_way =
            |(id, sent): &(&MessageId, &Unsent)| id.from == from && sent.to == to && !sent.is_settled;
        let known = self.take_arriving(from).or(self.leaving.take().filter(|id| id.from == from));
        let id = known.or_else(|| self.sent.iter().find(is_on_its_way).map(|(id, _)| *id));
        let Some(sent) = id.and_then(|id| self.sent.get_mut(&id)).filter(|sent| sent.to == to) else {
            return;
        };
        sent.is_settled = true;
        let why = match why {
            Drop::Lost => "the network loses it",
            Drop::Cut => "the link is cut",
            Drop::Overflow => "the link is full",
            Drop::Damaged => "it is damaged",
            Drop::Down if is_aborted => "the sender crashes first",
            Drop::Down => "that node is down",
        };
        let lost = LostMessage { message: sent.message.clone(), why };
        let text = lost.told(&to.to_string(), TEXT_MAX);
        self.trace.events[sent.origin].deeds.push(Deed {
            kind: DeedKind::Lost,
            text,
            to: Some(to.0 as usize),
            lost: Some(lost),
        });
    }

    fn heals(&mut self, now: Time) {
        self.trace.healing = Some(Healing { at: now.0, before: self.trace.marks.len() });
        // The simulator ends these without an action, and the stalls of disks, too.
        self.end_faults(now.0, |end| {
            matches!(end, Action::Calm { .. } | Action::DiskFull { .. } | Action::ClockDrift { .. })
        });
        for end in self.trace.events.iter_mut().filter_map(|event| event.ends_at.as_mut()) {
            *end = now.0.min(*end);
        }
    }

    fn disk_fails(&mut self, _: NodeId, why: Down) {
        let told = if why == Down::SyncFailed {
            "stops, because a sync fails"
        } else {
            "cannot start, because its log is damaged"
        };
        self.stop = Some(OwnStop { name: "disk failure", told: told.into() });
    }

    fn halts(&mut self, _: NodeId, reason: &str) {
        self.stop = Some(OwnStop { name: "halt", told: format!("halts: {reason}") });
    }

    fn departs(&mut self, _: NodeId) {
        self.stop = Some(OwnStop { name: "departure", told: "has left".into() });
    }

    fn sent_by_twin(&mut self, twin: NodeId) {
        self.sending_twin = Some(twin);
    }
}

fn list(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}

/// What a step does that its row shows.
fn deeds(new_role: Option<&str>, effects: &[StepEffect], written: Vec<String>) -> Vec<Deed> {
    let mut written = written.into_iter();
    let deed = |kind, text: String| Deed { kind, text: cut(text, TEXT_MAX), to: None, lost: None };
    let mut deeds = Vec::from_iter(new_role.map(|role| deed(DeedKind::Role, format!("becomes {role}"))));
    let mut has_written = false;
    for effect in effects {
        has_written |= matches!(effect, StepEffect::Write(_));
        deeds.push(match effect {
            StepEffect::Write(words) => deed(
                DeedKind::Write,
                written.next().map_or_else(|| words.clone(), |what| format!("writes {what}")),
            ),
            StepEffect::Send { to, is_durable: false, message } if has_written => {
                deed(DeedKind::Early, format!("sends before the sync, to {to}: {message}"))
            }
            StepEffect::Reply { is_durable: false, reply } if has_written => {
                deed(DeedKind::Reply, format!("replies before the sync: {reply}"))
            }
            StepEffect::Reply { reply, .. } => deed(DeedKind::Reply, format!("replies {reply}")),
            StepEffect::Notice(notice) => deed(DeedKind::Notice, format!("reports {notice}")),
            StepEffect::Send { .. } | StepEffect::Other(_) => continue,
        });
    }
    deeds
}

/// The beginning of a fault, as a clause.
fn told(action: &Action) -> String {
    match action {
        Action::Crash { node, .. } => format!("{node} crashes"),
        Action::Pause { node } => format!("{node} pauses"),
        Action::Disturb { from, to, how, .. } => {
            let how = match how {
                Disturbance::Cut => "are cut",
                Disturbance::Loss(_) => "begin to lose messages",
                Disturbance::Delay(_) => "become slow",
            };
            format!("the links from {} to {} {how}", list(from), list(to))
        }
        Action::DiskStall { node, .. } => format!("the disk of {node} hangs"),
        Action::DiskFull { node, full: true } => format!("the disk of {node} becomes full"),
        Action::DiskError { node } => format!("the disk of {node} gets an error"),
        Action::DiskRot { node } => format!("the disk of {node} is damaged"),
        Action::DiskCopy { node } | Action::DiskCopyByHand { node } => {
            format!("the disk of {node} is copied")
        }
        Action::DiskRestore { node } => format!("{node} gets back the old copy of its disk"),
        Action::ClockJump { node, by } => {
            let way = if *by < 0 { "back" } else { "ahead" };
            format!("the clock of {node} jumps {way} by {}", Duration::from_nanos(by.unsigned_abs()))
        }
        Action::ClockDrift { node, ppb } if *ppb != 0 => format!("the clocks of {node} begin to drift"),
        Action::Join { node } => format!("{node} joins"),
        Action::Leave { node, .. } => format!("{node} is asked to leave"),
        Action::Byzantine { node } => format!("{node} is Byzantine"),
        Action::Twin { node } => format!("{node} gets the twin {node}'"),
        Action::Forget { node } => format!("{node} forgets all that it knew"),
        Action::Misbehave { node, to, how, .. } => {
            let peers = to.as_deref().map_or_else(|| "everybody".into(), list);
            match how {
                Misbehaviour::Delay(by) => format!("{node} delays its messages to {peers} by {by}"),
                Misbehaviour::Replay(by) => format!("{node} repeats its messages to {peers} after {by}"),
                Misbehaviour::Lie(lie) => format!("{node} tells {peers} the lie `{lie}`"),
                _ => format!("{node} is silent towards {peers}"),
            }
        }
        // The story tells the end of a fault with its beginning.
        _ => String::new(),
    }
}
