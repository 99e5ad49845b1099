//! The metrics and checks of a custom sync protocol, in any language.
//!
//! A node reports which updates it has applied. The metrics believe that. The checks hold each report against what the node reads.

mod convergence;

use std::collections::VecDeque;

use seedbed_contract::frame::HEADER_SIZE;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::ready::fingerprint;
use seedbed_contract::{
    Answer, Check, CommandId, Findings, Metric, NodeId, Observation, RunEvent, Subject, Time, View, Wire,
};
use seedbed_core_documents::{RESIDUE, SPREAD, VISIBILITY};

use self::convergence::Convergence;
use super::history::History;
use super::holders::{Absence, Holders};
use super::laws::{MEANING, ModelSchedule, NOTHING_LOST, ORDER_HINT};
use super::probe::{GOSSIP_BYTES, NO_MODEL, NO_UPDATE, UNSTEADY_READS};
use super::reads::Reads;
use super::spreading::Spreading;
use super::staleness::Staleness;
use crate::custom::UpdateIds;
use crate::custom::ids::Dot;
use crate::custom::intake::{Accepted, command_fingerprint};
use crate::data_type::{Disagreement, ModelKind, shortened};
use crate::messages::{Command, Json, UpdateId};
use crate::models::{Event, Past, RegisterOperation, SetOperation};
use crate::sequence::{self, Insertions};

const CONVERGENT: Check = Check {
    name: "convergent",
    about: "a replica reads the same as any that has recently reported the same updates",
};
/// The checks that [`SyncJudge`] judges.
pub const CHECKS: [Check; 3] = [CONVERGENT, NOTHING_LOST, MEANING];
/// Its condition.
pub const CONVERGED: Check = Check {
    name: "converged",
    about: "all replicas that are not left down are up, and the holders of each key read the same",
};
/// Its metrics.
pub const METRICS: [Metric; 4] = [VISIBILITY, SPREAD, RESIDUE, GOSSIP_BYTES];

/// The number of recent sets of updates whose values are kept for each key.
const SIGHTINGS_MAX: usize = 64;
/// The same for each node by itself. A crash may take back its last ones.
const OWN_SIGHTINGS_MAX: usize = 32;

const UNTOLD_READ: &str = "a read was answered without the updates that it reflects, so the metrics of stale reads have no value: \
    see docs/cores/sync-protocols.md";

/// What the successful reply to a read says.
pub enum Told {
    /// Its value is the one that the node had when the read arrived.
    Local,
    /// Its value reflects these updates.
    Value(Json, UpdateIds),
    /// The protocol has answered in some other way.
    Nothing,
}

/// The nodes at one moment. A method returns `None` for a node that is down.
pub trait Replicas<P: Subject> {
    /// The engine's view of them.
    fn view(&self) -> &dyn View<P>;

    /// The value of a key.
    fn read(&self, node: NodeId, key: u64) -> Option<Json>;

    /// Compares that value with what an exact model makes of these operations.
    fn compare_with_model(&self, node: NodeId, key: u64, history: &[&Event<Json>]) -> Option<Disagreement>;

    /// Whether it keeps a copy of the key.
    fn holds(&self, node: NodeId, key: u64) -> Option<bool>;

    /// The update or the read that a command is.
    fn command(&self, command: &P::Command) -> Option<Command>;

    /// Reads the successful reply to a read.
    fn told(&self, reply: &P::Reply) -> Told;
}

/// Watches one run.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "a probe needs none")]
pub struct SyncJudge {
    model: ModelKind,
    has_unordered_reads: bool,
    nodes: Vec<Watched>,
    /// Each key that a client has tried to update.
    objects: OrderedMap<u64, Object>,
    keys: OrderedMap<Dot, u64>,
    spreading: Spreading,
    staleness: Staleness,
    holders: Holders,
    /// Why the end of the run cannot tell whether an update is lost.
    doubt: Option<&'static str>,
    has_untold_read: bool,
    schedule: ModelSchedule,
    cases: OrderedMap<&'static str, u64>,
    insertions: Insertions,
    has_false_report: bool,
    /// A node has restarted with acknowledged updates, in a set that it had not read before.
    has_unknown_restart: bool,
    has_unsteady_reads: bool,
    /// The verdict on `converged` at the last question.
    convergence: Option<Convergence>,
}

#[derive(Clone, Default)]
struct Watched {
    /// Counts its crashes.
    life: u64,
    applied: UpdateIds,
    /// For each key, a fingerprint of the applied updates that does not depend on their order.
    versions: OrderedMap<u64, u64>,
    /// It reports an update whose acceptance the probe has not seen, such as one of a Byzantine node.
    has_unknown_update: bool,
    unanswered: Vec<Unanswered>,
    acknowledged: OrderedSet<Dot>,
    /// For each key with an update that it has accepted, its recent reads, also in earlier lives.
    sightings: OrderedMap<u64, VecDeque<Sighting>>,
    has_stepped: bool,
}

#[derive(Clone)]
struct Unanswered {
    id: CommandId,
    key: u64,
    command: u64,
    /// `None` until the node has accepted it.
    dot: Option<Dot>,
}

#[derive(Clone, Default)]
struct Object {
    history: History,
    /// The same, if some node that has taken an update was no holder. Each has seen what its first holder had.
    history_at_holders: History,
    /// The updates that no holder has reported yet.
    unplaced: OrderedMap<Dot, Event<Json>>,
    is_forwarded: bool,
    sightings: VecDeque<Sighting>,
    /// What the first update has found.
    initial: Option<Json>,
    has_changed: bool,
    acknowledged: u64,
}

/// What a node has read with one set of updates.
#[derive(Clone)]
struct Sighting {
    version: u64,
    node: NodeId,
    life: u64,
    value: Json,
}

const fn update_id(key: u64, Dot { writer, number }: Dot) -> UpdateId {
    UpdateId { key, writer, number }
}

/// Whether a removal or an overwrite has come before an update of its key that it had seen. It need not repeat what that one has
/// cancelled, so several values are right until both are there.
fn lacks_cause(events: &[&Event<Json>], applied: &UpdateIds, is_of_key: impl Fn(&Dot) -> bool) -> bool {
    events.iter().any(|Event { operation, past, .. }| {
        matches!(past, Past::Reported(seen) if seen.without(applied).iter().any(&is_of_key))
            && (matches!(operation.parse(), Ok(SetOperation::Remove(_)))
                || operation.parse::<RegisterOperation>().is_ok())
    })
}

fn judged<P: Subject>(view: &dyn View<P>) -> impl Iterator<Item = NodeId> {
    (0..view.nodes()).map(NodeId).filter(|node| !view.is_left_down(*node))
}

impl SyncJudge {
    /// For a run with this number of nodes. `own` are the metrics that the protocol declares itself.
    #[must_use]
    pub fn new(nodes: u32, model: ModelKind, has_unordered_reads: bool, own: &[Metric]) -> Self {
        Self {
            model,
            has_unordered_reads,
            nodes: vec![Watched::default(); nodes as usize],
            objects: OrderedMap::new(),
            keys: OrderedMap::new(),
            spreading: Spreading::default(),
            staleness: Staleness::beside(own),
            holders: Holders::default(),
            doubt: None,
            has_untold_read: false,
            schedule: ModelSchedule::default(),
            cases: OrderedMap::new(),
            insertions: Insertions::default(),
            has_false_report: false,
            has_unknown_restart: false,
            has_unsteady_reads: false,
            convergence: None,
        }
    }

    /// See [`Probe::on_event`](seedbed_contract::Probe::on_event). Steps also go to [`on_step`](Self::on_step).
    pub fn on_event<P: Subject>(&mut self, event: &RunEvent<'_, P>) {
        self.staleness.on_event(event);
        if let RunEvent::Began { measured_from } = *event {
            self.spreading.measured_from = measured_from;
        }
    }

    /// See [`Probe::observe`](seedbed_contract::Probe::observe).
    pub fn observe<P: Subject>(
        &mut self,
        what: &Observation<'_, P>,
        replicas: &dyn Replicas<P>,
        findings: &mut Findings,
    ) {
        match *what {
            Observation::Sent { from, to, message } if from != to => {
                findings.add(GOSSIP_BYTES.name, (message.size() + HEADER_SIZE as u64) as f64)
            }
            Observation::Command { node, id, command } => {
                let command = replicas.command(command);
                let read = if let Some(Command::Read { key }) = command { Some(key) } else { None };
                let local = |key| {
                    let is_read = read == Some(key) || replicas.holds(node, key) == Some(true);
                    is_read.then(|| self.nodes[node.0 as usize].applied.clone())
                };
                self.staleness.on_command(id, node, read, local, replicas.view().now());
                let Some(Command::Update { key, operation: asked }) = command else { return };
                let object = self.objects.entry(key).or_default();
                // A node need not be able to read a key that it does not hold.
                if object.initial.is_none() {
                    let mut nodes = [node].into_iter().chain(judged(replicas.view()));
                    let holder = nodes.find(|node| replicas.holds(*node, key) == Some(true));
                    object.initial = holder.and_then(|holder| replicas.read(holder, key));
                }
                let unanswered = Unanswered { id, key, command: command_fingerprint(key, &asked), dot: None };
                self.nodes[node.0 as usize].unanswered.push(unanswered);
            }
            Observation::Reply { node, id, reply } => {
                if let Some(key) = self.staleness.key_of_read(id).filter(|_| P::answer(reply) == Answer::Done)
                {
                    self.on_value(node, id, key, replicas.told(reply), replicas.view().now(), findings);
                }
                self.on_reply(node, id, P::answer(reply), replicas, findings);
                self.staleness.forget(id);
            }
            Observation::Healed => self.holders.healed_at = Some(replicas.view().now()),
            Observation::Down { node } => {
                self.staleness.on_down(node);
                let watched = &mut self.nodes[node.0 as usize];
                let Watched { life, acknowledged, sightings, .. } = std::mem::take(watched);
                *watched = Watched { life: life + 1, acknowledged, sightings, ..Watched::default() };
            }
            Observation::Up { node, .. } if replicas.view().lost_data(node) => {
                self.nodes[node.0 as usize].acknowledged.clear();
                self.holders.on_lost_disk(node, &self.keys, replicas.view().now());
            }
            Observation::End => self.finish(replicas, findings),
            _ => {}
        }
    }

    /// A node has taken a step, after which it reports `applied`.
    pub fn on_step<P: Subject>(
        &mut self,
        node: NodeId,
        accepted: Option<&Accepted>,
        applied: &UpdateIds,
        replicas: &dyn Replicas<P>,
        findings: &mut Findings,
    ) {
        let now = replicas.view().now();
        if let Some(accepted) = accepted {
            let mut holds = |node| {
                self.holders.note(node, accepted.change.key, replicas.holds(node, accepted.change.key))
            };
            // From its first update on, the checks must know whether all nodes hold a key.
            judged(replicas.view()).for_each(|other| _ = holds(other));
            let is_holder = holds(node);
            self.on_accepted(node, accepted, is_holder, now);
        }
        if !self.nodes[node.0 as usize].has_stepped {
            self.excuse(node, replicas, findings);
        }
        let watched = &mut self.nodes[node.0 as usize];
        let added = applied.without(&watched.applied);
        let removed = watched.applied.without(applied);
        let before = std::mem::replace(&mut watched.applied, applied.clone());
        let mut changed = OrderedSet::new();
        for &dot in added.iter().chain(&removed) {
            let Some(&key) = self.keys.get(&dot) else {
                watched.has_unknown_update = true;
                continue;
            };
            *watched.versions.entry(key).or_default() ^= fingerprint(&dot);
            if !self.holders.note(node, key, replicas.holds(node, key)) {
                continue;
            }
            changed.insert(key);
            if applied.contains(dot) {
                self.spreading.arrive(update_id(key, dot), node, now, findings);
                let object = self.objects.entry(key).or_default();
                if let Some(event) = object.unplaced.remove(&dot) {
                    object
                        .history_at_holders
                        .add(node, Event { past: Past::Reported(before.clone()), ..event });
                }
            }
        }
        for key in changed {
            let is_modelled = self.schedule.is_due();
            self.judge_own_read(node, key, replicas, findings);
            self.judge_read(node, key, is_modelled, replicas, findings);
        }
        self.nodes[node.0 as usize].has_stepped = true;
    }

    /// The node need not get the updates of keys that it does not hold.
    fn excuse<P: Subject>(&mut self, node: NodeId, replicas: &dyn Replicas<P>, findings: &mut Findings) {
        self.spreading.excuse(node, |key| self.holders.note(node, key, replicas.holds(node, key)), findings);
    }

    /// A read has succeeded. A value that the protocol has put together must be what a replica reads with the same updates.
    fn on_value(
        &mut self,
        node: NodeId,
        id: CommandId,
        key: u64,
        told: Told,
        now: Time,
        findings: &mut Findings,
    ) {
        let (value, ids) = match told {
            Told::Local => return self.staleness.on_value(id, None, findings),
            Told::Value(value, ids) => (value, ids),
            Told::Nothing => {
                self.has_untold_read = true;
                return self.staleness.give_up();
            }
        };
        self.staleness.on_value(id, Some(&ids), findings);
        let dots = self.staleness.of_key(key, &ids).without(&UpdateIds::default());
        let version = dots.iter().fold(0, |version, dot| version ^ fingerprint(dot));
        let Some(object) = self.objects.get(&key) else { return };
        let of_replicas = object.sightings.iter().find(|it| it.version == version).map(|it| &it.value);
        let Some(earlier) = of_replicas.or(object.initial.as_ref().filter(|_| dots.is_empty())) else {
            return;
        };
        *self.cases.entry(CONVERGENT.name).or_default() += 1;
        if !Reads::of_values(earlier, &value, self.has_unordered_reads).have_converged() {
            self.has_false_report = true;
            findings.violation(CONVERGENT.name, now, || {
                let what = format!("a client gets {value:?} for updates that a replica reads as {earlier:?}");
                format!(
                    "{}, at {node} (key {key}){}",
                    shortened(what),
                    self.objects[&key].history.lines(&Past::Reported(ids))
                )
            });
        }
    }

    /// A restart must not change what a node reads for the same updates, if it has acknowledged one of them.
    fn judge_own_read<P: Subject>(
        &mut self,
        node: NodeId,
        key: u64,
        replicas: &dyn Replicas<P>,
        findings: &mut Findings,
    ) {
        let Watched { life, applied, versions, acknowledged, sightings, has_stepped, .. } =
            &mut self.nodes[node.0 as usize];
        let Some(sightings) = sightings.get_mut(&key) else { return };
        let Some(value) = replicas.read(node, key) else { return };
        let version = versions[&key];
        if !*has_stepped && acknowledged.iter().any(|dot| self.keys[dot] == key && applied.contains(*dot)) {
            let are_alike =
                |earlier: &Json| Reads::of_values(earlier, &value, self.has_unordered_reads).have_converged();
            match sightings.iter().find(|it| it.version == version) {
                None => self.has_unknown_restart = true,
                Some(earlier) if are_alike(&earlier.value) => {}
                Some(earlier) => findings.violation(NOTHING_LOST.name, replicas.view().now(), || {
                    let what = shortened(format!(
                        "a restart changes the value from {:?} to {value:?}",
                        earlier.value
                    ));
                    let operations = self.objects[&key].history.lines(&Past::Reported(applied.clone()));
                    format!("{what}, although {node} reports the same updates (key {key}){operations}")
                }),
            }
        }
        sightings.truncate(OWN_SIGHTINGS_MAX - 1);
        sightings.push_front(Sighting { version, node, life: *life, value });
    }

    fn on_accepted(
        &mut self,
        node: NodeId,
        Accepted { dot, command, change }: &Accepted,
        is_holder: bool,
        now: Time,
    ) {
        let watched = &mut self.nodes[node.0 as usize];
        // Equal commands reach a node in the order in which the probe has seen them.
        if let Some(unanswered) =
            watched.unanswered.iter_mut().find(|it| it.dot.is_none() && it.command == *command)
        {
            unanswered.dot = Some(*dot);
        }
        // The report of this step is not taken in yet, so this is what the node had before the update.
        let past = Past::Reported(watched.applied.clone());
        let event =
            Event { operation: change.operation.clone(), origin: change.origin, number: dot.number, past };
        let object = self.objects.entry(change.key).or_default();
        object.is_forwarded |= !is_holder;
        object.unplaced.insert(*dot, event.clone());
        object.history.add(node, event);
        self.staleness.on_accepted(change.key, *dot, &change.operation, change.origin);
        watched.sightings.entry(change.key).or_default();
        if self.model == ModelKind::Sequence {
            self.insertions.note(change.key, &change.operation);
        }
        self.keys.insert(*dot, change.key);
        self.spreading.on_update(update_id(change.key, *dot), now);
    }

    fn on_reply<P: Subject>(
        &mut self,
        node: NodeId,
        id: CommandId,
        answer: Answer,
        replicas: &dyn Replicas<P>,
        findings: &mut Findings,
    ) {
        let watched = &mut self.nodes[node.0 as usize];
        let Some(place) = watched.unanswered.iter().position(|it| it.id == id) else { return };
        let Unanswered { key, dot, .. } = watched.unanswered.remove(place);
        if answer != Answer::Done {
            return;
        }
        let Some(dot) = dot else { return };
        watched.acknowledged.insert(dot);
        self.objects.entry(key).or_default().acknowledged += 1;
        let now = replicas.view().now();
        let mut holds = |node| self.holders.note(node, key, replicas.holds(node, key));
        // A coordinator may get its own copy later, like any other holder.
        let has_copy = holds(node) && self.nodes[node.0 as usize].applied.contains(dot);
        let is_awaited = |other: &NodeId| !(*other == node && has_copy) && holds(*other);
        let others = judged(replicas.view()).filter(is_awaited).collect();
        self.spreading.on_acknowledged(update_id(key, dot), others, has_copy, now, findings);
        self.holders.promised.insert(dot, now);
        self.staleness.on_acknowledged(id, key, dot, now);
    }

    fn finish<P: Subject>(&mut self, replicas: &dyn Replicas<P>, findings: &mut Findings) {
        let view = replicas.view();
        let up: Vec<NodeId> =
            (0..view.nodes()).map(NodeId).filter(|node| view.state(*node).is_some()).collect();
        up.iter().for_each(|node| self.excuse(*node, replicas, findings));
        self.spreading.finish(view.now(), findings);
        self.staleness.report(findings);
        findings.add(GOSSIP_BYTES.name, 0.0);
        let holders_of = |key: &u64| {
            (*key, up.iter().copied().filter(|node| replicas.holds(*node, *key) == Some(true)).collect())
        };
        let holders: OrderedMap<u64, Vec<NodeId>> = self.objects.keys().map(holders_of).collect();
        if self.holders.is_partial {
            self.judge_promises(&holders, up.len() == view.nodes() as usize, view.now(), findings);
        } else {
            for &node in &up {
                let Watched { applied, acknowledged, .. } = &self.nodes[node.0 as usize];
                if let Some(&dot) = acknowledged.iter().find(|dot| !applied.contains(**dot)) {
                    self.report_loss(dot, &format!("at {node}"), view.now(), findings);
                }
            }
        }
        for (key, holders) in holders.iter() {
            holders.iter().for_each(|node| self.judge_read(*node, *key, true, replicas, findings));
        }
    }

    /// A node that acknowledges an update need not hold its key, so any holder may have it. `holders` has those that are up.
    fn judge_promises(
        &mut self,
        holders: &OrderedMap<u64, Vec<NodeId>>,
        are_all_up: bool,
        end: Time,
        findings: &mut Findings,
    ) {
        for (&dot, &acknowledged) in self.holders.promised.iter() {
            let holders = &holders[&self.keys[&dot]];
            if holders.iter().any(|node| self.nodes[node.0 as usize].applied.contains(dot)) {
                continue;
            }
            match self.holders.absence(acknowledged, !holders.is_empty(), are_all_up, end) {
                Absence::Lost if holders.is_empty() => {
                    return self.report_loss(dot, "without a holder of its key", end, findings);
                }
                Absence::Lost => return self.report_loss(dot, "at all holders of its key", end, findings),
                Absence::Unknown(why) => self.doubt = Some(why),
                Absence::Harmless => {}
            }
        }
    }

    fn report_loss(&self, dot: Dot, place: &str, end: Time, findings: &mut Findings) {
        findings.violation(NOTHING_LOST.name, end, || {
            let key = self.keys[&dot];
            let operation = self.objects[&key].history.lines(&Past::Reported(UpdateIds::of(dot)));
            format!("an update is gone, or missing from `applied`, when the run ends {place} (key {key}){operation}")
        });
    }

    /// Holds what a node reads against the model, and against earlier reads with the same updates.
    fn judge_read<P: Subject>(
        &mut self,
        node: NodeId,
        key: u64,
        is_modelled: bool,
        replicas: &dyn Replicas<P>,
        findings: &mut Findings,
    ) {
        let Watched { life, ref applied, ref versions, has_unknown_update, .. } = self.nodes[node.0 as usize];
        // An unknown update may belong to any key. `not_judged` reports that.
        if has_unknown_update {
            return;
        }
        let Some(value) = replicas.read(node, key) else { return };
        let version = versions.get(&key).copied().unwrap_or(0);
        let past = Past::Reported(applied.clone());
        let Object { history, history_at_holders, is_forwarded, sightings, initial, has_changed, .. } =
            self.objects.entry(key).or_default();
        *has_changed |= initial.as_ref() != Some(&value);
        let mut violate = |check: Check, what: String, hint: &str| {
            self.has_false_report = true;
            findings.violation(check.name, replicas.view().now(), || {
                format!("{}, at {node} (key {key}){}{hint}", shortened(what), history.lines(&past))
            });
        };
        let is_modelled =
            is_modelled && self.model != ModelKind::None && self.insertions.obstacle().is_none();
        // `None` if the model cannot tell.
        let compare = |history: &History| {
            let events = history.within(&past);
            (!lacks_cause(&events, applied, |dot| self.keys.get(dot) == Some(&key))).then(|| {
                match self.model {
                    ModelKind::Sequence => sequence::compare_with_model(&value, &events),
                    _ => replicas.compare_with_model(node, key, &events),
                }
            })
        };
        let verdict = match is_modelled.then(|| compare(history)).flatten() {
            // A forwarded update may take its causal past from the client's node, or from its first holder.
            Some(Some(disagreement)) if *is_forwarded => {
                compare(history_at_holders).map(|other| other.and(Some(disagreement)))
            }
            verdict => verdict,
        };
        if let Some(disagreement) = verdict {
            *self.cases.entry(MEANING.name).or_default() += 1;
            disagreement.into_iter().for_each(|it| violate(MEANING, it.to_string(), ""));
        }
        let Some(earlier) = sightings.iter().find(|it| it.version == version) else {
            sightings.truncate(SIGHTINGS_MAX - 1);
            return sightings.push_front(Sighting { version, node, life, value });
        };
        if (earlier.node, earlier.life) != (node, life) {
            *self.cases.entry(CONVERGENT.name).or_default() += 1;
        }
        let reads = Reads::of_values(&earlier.value, &value, self.has_unordered_reads);
        self.has_unsteady_reads |= reads == Reads::Rounded;
        if reads.have_converged() {
            return;
        }
        let what = format!(
            "the same updates are read as {:?} by {}, and then as {value:?}",
            earlier.value, earlier.node
        );
        violate(CONVERGENT, what, if reads == Reads::Reordered { ORDER_HINT } else { "" });
    }

    /// See [`Probe::warnings`](seedbed_contract::Probe::warnings).
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        self.spreading
            .warning()
            .into_iter()
            .chain(self.staleness.warning())
            .chain(self.has_untold_read.then(|| UNTOLD_READ.into()))
            .collect()
    }

    /// See [`Probe::cases`](seedbed_contract::Probe::cases). `None` for the check of somebody else.
    #[must_use]
    pub fn cases(&self, check: &str) -> Option<u64> {
        if check == CONVERGED.name {
            return Some(self.keys.len() as u64);
        }
        if check == NOTHING_LOST.name {
            // With 0 cases, the check would pass for one that was not exercised, and hide the reason of `not_judged`.
            if self.lacks_acknowledgement() || self.doubt.is_some() {
                return None;
            }
            // Only the reports would tell the loss of updates that no read has shown.
            return Some(self.objects.values().filter(|it| it.has_changed).map(|it| it.acknowledged).sum());
        }
        let is_counted = CHECKS.iter().any(|own| own.name == check) && !self.lacks_model_for(check);
        is_counted.then(|| self.cases.get(check).copied().unwrap_or(0))
    }

    /// See [`Probe::not_judged`](seedbed_contract::Probe::not_judged).
    #[must_use]
    pub fn not_judged(&self, check: &str) -> Option<String> {
        let why = if !CHECKS.iter().chain([&CONVERGED]).any(|own| own.name == check) {
            return None;
        } else if self.lacks_model_for(check) {
            NO_MODEL
        } else if self.keys.is_empty() {
            NO_UPDATE
        } else if self.lacks_acknowledgement() {
            "no update was acknowledged"
        } else if check == CONVERGENT.name && self.has_unsteady_reads {
            UNSTEADY_READS
        } else if check == NOTHING_LOST.name && self.has_false_report {
            "the reads contradict what the replicas report as applied"
        } else if check == NOTHING_LOST.name
            && let Some(why) = self.doubt
        {
            why
        } else if check == NOTHING_LOST.name && self.has_unknown_restart && self.model == ModelKind::None {
            "a replica has restarted with a set of updates that it had not read before, so only a model could judge its value"
        } else if check == MEANING.name
            && let Some(why) = self.insertions.obstacle()
        {
            why
        } else if check != CONVERGED.name && self.nodes.iter().any(|node| node.has_unknown_update) {
            "a replica reports an update that no correct node has accepted"
        } else {
            return None;
        };
        Some(why.into())
    }

    /// Whether nodes have accepted updates, but acknowledged none.
    fn lacks_acknowledgement(&self) -> bool {
        !self.keys.is_empty() && self.objects.values().all(|object| object.acknowledged == 0)
    }

    fn lacks_model_for(&self, check: &str) -> bool {
        check == MEANING.name && self.model == ModelKind::None
    }
}
