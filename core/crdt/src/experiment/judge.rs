//! The metrics and checks of a custom sync protocol, in any language.
//!
//! A node reports which updates it has applied. The metrics believe that. The checks hold each report against what the node reads.

use std::collections::VecDeque;

use seedbed_contract::frame::HEADER_SIZE;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::ready::fingerprint;
use seedbed_contract::{
    Answer, Check, CommandId, Findings, Metric, NodeId, Observation, Subject, Time, View, Wire,
};
use seedbed_core_documents::__private::{RESIDUE, SPREAD, VISIBILITY};

use super::history::History;
use super::laws::{MEANING, ModelSchedule, NOTHING_LOST, ORDER_HINT};
use super::probe::{GOSSIP_BYTES, NO_MODEL, NO_UPDATE, UNSTEADY_READS};
use super::reads::Reads;
use super::spreading::Spreading;
use crate::custom::UpdateIds;
use crate::custom::ids::Dot;
use crate::custom::intake::{Accepted, command_fingerprint};
use crate::data_type::{Disagreement, ModelKind, shortened};
use crate::messages::{Json, UpdateId};
use crate::models::{Event, Past, RegisterOperation, SetOperation};
use crate::sequence::{self, Insertions};

const CONVERGENT: Check = Check {
    name: "convergent",
    about: "a replica reads the same as any that has recently reported the same updates",
};
/// The checks that [`SyncJudge`] judges.
pub const CHECKS: [Check; 3] = [CONVERGENT, NOTHING_LOST, MEANING];
/// Its condition.
pub const CONVERGED: Check =
    Check { name: "converged", about: "all replicas that are not left down are up, and read the same" };
/// Its metrics.
pub const METRICS: [Metric; 4] = [VISIBILITY, SPREAD, RESIDUE, GOSSIP_BYTES];

/// The number of recent sets of updates whose values are kept for each key.
const SIGHTINGS_MAX: usize = 64;
/// The same for each node by itself. A crash may take back its last ones.
const OWN_SIGHTINGS_MAX: usize = 32;

/// The nodes at one moment. A method returns `None` for a node that is down.
pub trait Replicas<P: Subject> {
    /// The engine's view of them.
    fn view(&self) -> &dyn View<P>;

    /// The value of a key.
    fn read(&self, node: NodeId, key: u64) -> Option<Json>;

    /// Compares that value with what an exact model makes of these operations.
    fn compare_with_model(&self, node: NodeId, key: u64, history: &[&Event<Json>]) -> Option<Disagreement>;

    /// The key and the operation of a command, unless it only reads.
    fn update_in(&self, command: &P::Command) -> Option<(u64, Json)>;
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

#[derive(Clone, Copy, Eq, PartialEq)]
enum Convergence {
    Reached,
    Down,
    /// This node and the reference read different values.
    Differs {
        node: NodeId,
        key: u64,
    },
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
    /// For a run with this number of nodes.
    #[must_use]
    pub fn new(nodes: u32, model: ModelKind, has_unordered_reads: bool) -> Self {
        Self {
            model,
            has_unordered_reads,
            nodes: vec![Watched::default(); nodes as usize],
            objects: OrderedMap::new(),
            keys: OrderedMap::new(),
            spreading: Spreading::default(),
            schedule: ModelSchedule::default(),
            cases: OrderedMap::new(),
            insertions: Insertions::default(),
            has_false_report: false,
            has_unknown_restart: false,
            has_unsteady_reads: false,
            convergence: None,
        }
    }

    /// The run begins, and its warm-up will end at this time.
    pub const fn begin(&mut self, measured_from: Time) {
        self.spreading.measured_from = measured_from;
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
                let Some((key, asked)) = replicas.update_in(command) else { return };
                let object = self.objects.entry(key).or_default();
                object.initial = object.initial.take().or_else(|| replicas.read(node, key));
                let unanswered = Unanswered { id, key, command: command_fingerprint(key, &asked), dot: None };
                self.nodes[node.0 as usize].unanswered.push(unanswered);
            }
            Observation::Reply { node, id, reply } => {
                self.on_reply(node, id, P::answer(reply), replicas, findings)
            }
            Observation::Down { node } => {
                let watched = &mut self.nodes[node.0 as usize];
                let Watched { life, acknowledged, sightings, .. } = std::mem::take(watched);
                *watched = Watched { life: life + 1, acknowledged, sightings, ..Watched::default() };
            }
            Observation::Up { node, .. } if replicas.view().lost_data(node) => {
                self.nodes[node.0 as usize].acknowledged.clear()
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
        accepted.into_iter().for_each(|accepted| self.on_accepted(node, accepted, now));
        let watched = &mut self.nodes[node.0 as usize];
        let added = applied.without(&watched.applied);
        let removed = watched.applied.without(applied);
        watched.applied = applied.clone();
        let mut changed = OrderedSet::new();
        for &dot in added.iter().chain(&removed) {
            let Some(&key) = self.keys.get(&dot) else {
                watched.has_unknown_update = true;
                continue;
            };
            *watched.versions.entry(key).or_default() ^= fingerprint(&dot);
            changed.insert(key);
            if applied.contains(dot) {
                self.spreading.arrive(update_id(key, dot), node, now, findings);
            }
        }
        for key in changed {
            let is_modelled = self.schedule.is_due();
            self.judge_own_read(node, key, replicas, findings);
            self.judge_read(node, key, is_modelled, replicas, findings);
        }
        self.nodes[node.0 as usize].has_stepped = true;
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

    fn on_accepted(&mut self, node: NodeId, Accepted { dot, command, change }: &Accepted, now: Time) {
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
        self.objects.entry(change.key).or_default().history.add(node, event);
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
        let others = judged(replicas.view()).filter(|other| *other != node).collect();
        self.spreading.on_acknowledged(update_id(key, dot), others, replicas.view().now(), findings);
    }

    fn finish<P: Subject>(&mut self, replicas: &dyn Replicas<P>, findings: &mut Findings) {
        let view = replicas.view();
        self.spreading.finish(view.now(), findings);
        findings.add(GOSSIP_BYTES.name, 0.0);
        let up: Vec<NodeId> =
            (0..view.nodes()).map(NodeId).filter(|node| view.state(*node).is_some()).collect();
        for &node in &up {
            let Watched { applied, acknowledged, .. } = &self.nodes[node.0 as usize];
            if let Some(&dot) = acknowledged.iter().find(|dot| !applied.contains(**dot)) {
                findings.violation(NOTHING_LOST.name, view.now(), || {
                    let key = self.keys[&dot];
                    let only = Past::Reported(UpdateIds::of(dot));
                    let operation = self.objects[&key].history.lines(&only);
                    format!("an update is gone, or missing from `applied`, when the run ends at {node} (key {key}){operation}")
                });
            }
        }
        for key in Vec::from_iter(self.objects.keys().copied()) {
            up.iter().for_each(|node| self.judge_read(*node, key, true, replicas, findings));
        }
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
        let Object { history, sightings, initial, has_changed, .. } = self.objects.entry(key).or_default();
        *has_changed |= initial.as_ref() != Some(&value);
        let mut violate = |check: Check, what: String, hint: &str| {
            self.has_false_report = true;
            findings.violation(check.name, replicas.view().now(), || {
                format!("{}, at {node} (key {key}){}{hint}", shortened(what), history.lines(&past))
            });
        };
        let is_modelled =
            is_modelled && self.model != ModelKind::None && self.insertions.obstacle().is_none();
        let events = is_modelled.then(|| history.within(&past));
        if let Some(events) =
            events.filter(|events| !lacks_cause(events, applied, |dot| self.keys.get(dot) == Some(&key)))
        {
            *self.cases.entry(MEANING.name).or_default() += 1;
            let disagreement = match self.model {
                ModelKind::Sequence => sequence::compare_with_model(&value, &events),
                _ => replicas.compare_with_model(node, key, &events),
            };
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

    /// Whether `converged` holds.
    pub fn has_converged<P: Subject>(&self, replicas: &dyn Replicas<P>) -> bool {
        self.convergence_of(&Vec::from_iter(judged(replicas.view())), replicas) == Convergence::Reached
    }

    /// See [`Probe::holds_again`](seedbed_contract::Probe::holds_again).
    pub fn has_converged_again<P: Subject>(
        &mut self,
        stepped: Option<&[NodeId]>,
        replicas: &dyn Replicas<P>,
    ) -> bool {
        let nodes = || judged(replicas.view());
        let of_all = || self.convergence_of(&Vec::from_iter(nodes()), replicas);
        let convergence = match (self.convergence, stepped) {
            (Some(last), Some([])) => last,
            (Some(last @ Convergence::Differs { node, key }), Some(_))
                if nodes().next().is_some_and(|first| !self.are_alike([first, node], key, replicas)) =>
            {
                last
            }
            (Some(Convergence::Reached), Some(stepped)) => {
                // The others still read the same, so one of them stands for all.
                let other = nodes().find(|node| !stepped.contains(node));
                let stepped = stepped.iter().copied().filter(|node| !replicas.view().is_left_down(*node));
                match self.convergence_of(&Vec::from_iter(other.into_iter().chain(stepped)), replicas) {
                    Convergence::Reached => Convergence::Reached,
                    _ => of_all(),
                }
            }
            _ => of_all(),
        };
        self.convergence = Some(convergence);
        convergence == Convergence::Reached
    }

    /// The first of these nodes is the reference.
    fn convergence_of<P: Subject>(&self, nodes: &[NodeId], replicas: &dyn Replicas<P>) -> Convergence {
        if nodes.is_empty() || nodes.iter().any(|node| replicas.view().state(*node).is_none()) {
            return Convergence::Down;
        }
        for &key in self.objects.keys() {
            let reference = replicas.read(nodes[0], key);
            if let Some(&node) =
                nodes[1..].iter().find(|node| !self.reads(**node, key, reference.as_ref(), replicas))
            {
                return Convergence::Differs { node, key };
            }
        }
        Convergence::Reached
    }

    fn are_alike<P: Subject>(&self, [one, other]: [NodeId; 2], key: u64, replicas: &dyn Replicas<P>) -> bool {
        self.reads(other, key, replicas.read(one, key).as_ref(), replicas)
    }

    fn reads<P: Subject>(
        &self,
        node: NodeId,
        key: u64,
        value: Option<&Json>,
        replicas: &dyn Replicas<P>,
    ) -> bool {
        let both = value.zip(replicas.read(node, key));
        both.is_some_and(|(value, own)| {
            Reads::of_values(value, &own, self.has_unordered_reads).have_converged()
        })
    }

    /// See [`Probe::warnings`](seedbed_contract::Probe::warnings).
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        self.has_unsteady_reads
            .then(|| UNSTEADY_READS.into())
            .into_iter()
            .chain(self.spreading.warning())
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
            if self.lacks_acknowledgement() {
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
        } else if check == NOTHING_LOST.name && self.has_false_report {
            "the reads contradict what the replicas report as applied"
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
