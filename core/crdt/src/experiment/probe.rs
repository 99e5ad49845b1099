//! Watches the replicas, and passes their updates and merges to the laws and the metrics.

use seedbed_contract::frame::HEADER_SIZE;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{
    Check, Findings, Metric, NodeId, Observation, Probe, RunEvent, Time, View, Wire, unknown_condition,
};
use seedbed_core_documents::{RESIDUE, SPREAD, STATE_BYTES, VISIBILITY};

use super::laws::{CONVERGENT, Laws, MEANING};
use super::reads::Reads;
use super::spreading::Spreading;
use super::staleness::Staleness;
use crate::Replica;
use crate::custom::UpdateIds;
use crate::custom::ids::Dot;
use crate::data_type::{ModelKind, Source};
use crate::messages::{Command, Object, Reply, UpdateId};
use crate::parameters::Config;
use crate::replica::{Cause, Change, Objects};

pub(super) const GOSSIP_BYTES: Metric = Metric::total(
    "gossip_bytes",
    "B",
    "bytes that replicas sent each other, with the headers of frames, but without blobs",
);
pub(crate) const METRICS: [Metric; 5] = [VISIBILITY, SPREAD, RESIDUE, GOSSIP_BYTES, STATE_BYTES];

pub(crate) const CONVERGED: Check = Check {
    name: "converged",
    about: "all replicas that are not left down are up, and have the same updates, equal states and equal values",
};

pub(super) const NO_MODEL: &str = "the type has no model, so replicas may agree on a wrong value";
pub(super) const NO_UPDATE: &str = "no replica has carried out an update";
pub(super) const UNSTEADY_READS: &str = "replicas with the same updates read values that differ in rounding. If that matters, the type does \
    not converge. If not, let `read` round its value";

#[derive(Clone)]
pub struct ReplicaProbe {
    laws: Laws,
    spreading: Spreading,
    staleness: Staleness,
    promises: Vec<Promises>,
    updates: u64,
    /// The verdict on `converged`, until a state changes.
    converged: Option<bool>,
}

/// The states after the updates of one node.
#[derive(Clone, Default)]
struct Promises {
    unanswered: OrderedMap<UpdateId, Object>,
    /// For each key, the latest acknowledged one of each writer.
    acknowledged: OrderedMap<u64, OrderedMap<u64, Object>>,
}

impl<C: Source> Probe<Replica<C>> for ReplicaProbe {
    const SEES_REQUESTS: bool = true;

    fn new(config: &Config, nodes: u32) -> Self {
        Self {
            laws: Laws::new(config.data_type.clone()),
            spreading: Spreading::default(),
            staleness: Staleness::beside(&config.data_type.metrics()),
            promises: vec![Promises::default(); nodes as usize],
            updates: 0,
            converged: None,
        }
    }

    fn observe(
        &mut self,
        what: Observation<'_, Replica<C>>,
        view: &dyn View<Replica<C>>,
        findings: &mut Findings,
    ) {
        match what {
            Observation::Sent { message, .. } => {
                findings.add(GOSSIP_BYTES.name, (message.size() + HEADER_SIZE as u64) as f64)
            }
            Observation::Command { node, id, command } => {
                let read = if let Command::Read { key } = *command { Some(key) } else { None };
                let local = |key| {
                    let seen = objects(view, node)?.get(&key).into_iter().flat_map(|object| &object.seen.0);
                    Some(UpdateIds::of_counts(seen.map(|(writer, count)| (*writer, *count))))
                };
                self.staleness.on_command(id, node, read, local, view.now());
            }
            Observation::Reply { id, reply: Reply::Value(_), .. } => {
                self.staleness.on_value(id, None, findings)
            }
            Observation::Reply { id, reply: Reply::Refused(_), .. } => self.staleness.forget(id),
            Observation::Down { node } => self.staleness.on_down(node),
            Observation::Reply { node, id: command, reply: &Reply::Updated(id) } => {
                let dot = Dot { writer: id.writer, number: id.number };
                self.staleness.on_acknowledged(command, id.key, dot, view.now());
                let promises = &mut self.promises[node.0 as usize];
                if let Some(object) = promises.unanswered.remove(&id) {
                    promises.acknowledged.entry(id.key).or_default().insert(id.writer, object);
                }
                self.spreading.on_acknowledged(
                    id,
                    judged(view).filter(|other| *other != node).collect(),
                    true,
                    view.now(),
                    findings,
                );
            }
            Observation::Up { node, .. } if view.lost_data(node) => {
                self.promises[node.0 as usize] = Promises::default()
            }
            Observation::End => {
                let replicas: Vec<_> = (0..view.nodes()).map(|node| objects(view, NodeId(node))).collect();
                self.finish(&replicas, view.now(), findings);
            }
            _ => {}
        }
    }

    fn on_event(
        &mut self,
        event: RunEvent<'_, Replica<C>>,
        view: &dyn View<Replica<C>>,
        findings: &mut Findings,
    ) {
        self.staleness.on_event(&event);
        if let RunEvent::Began { measured_from } = event {
            self.spreading.measured_from = measured_from;
        }
        if let RunEvent::Stepped { node } = event
            && let Some(replica) = view.state(node)
        {
            replica
                .store
                .changes
                .iter()
                .for_each(|change| self.on_change(node, change, view.now(), findings));
        }
    }

    fn holds(&self, condition: &str, view: &dyn View<Replica<C>>) -> bool {
        if condition != CONVERGED.name {
            unknown_condition(condition);
        }
        let Some(first) = judged(view).next().and_then(|node| objects(view, node)) else { return false };
        let all_agree = |is_same: &dyn Fn(&Object, &Object) -> bool| {
            let agrees = |own: &Objects| {
                own.len() == first.len()
                    && own.values().zip(first.values()).all(|(one, other)| is_same(one, other))
            };
            judged(view).all(|node| objects(view, node).is_some_and(agrees))
        };
        // The user's `==` is slow, and mostly not needed.
        all_agree(&|one, other| one.key == other.key && one.seen == other.seen)
            && all_agree(&|one, other| {
                let data_type = &*self.laws.data_type;
                data_type.are_equal(&one.state, &other.state)
                    && Reads::of(data_type, &one.state, &other.state).have_converged()
            })
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<Replica<C>>,
    ) -> Option<bool> {
        if stepped.is_none() || self.converged.is_none() {
            self.converged = Some(self.holds(condition, view));
        }
        self.converged
    }

    fn warnings(&self) -> Vec<String> {
        Vec::from_iter(self.spreading.warning())
    }

    fn cases(&self, check: &str) -> Option<u64> {
        if check == CONVERGED.name {
            return Some(self.updates);
        }
        (!self.lacks_model_for(check)).then(|| self.laws.cases.get(check).copied().unwrap_or(0))
    }

    fn not_judged(&self, check: &str, _: &dyn View<Replica<C>>) -> Option<String> {
        if self.lacks_model_for(check) {
            return Some(NO_MODEL.into());
        }
        if check == CONVERGENT.name && self.laws.has_unsteady_reads {
            return Some(UNSTEADY_READS.into());
        }
        if check == MEANING.name
            && let Some(why) = self.laws.insertions.obstacle()
        {
            return Some(why.into());
        }
        (self.updates == 0).then(|| NO_UPDATE.into())
    }
}

impl ReplicaProbe {
    fn lacks_model_for(&self, check: &str) -> bool {
        check == MEANING.name && self.laws.data_type.model() == ModelKind::None
    }

    fn on_change(&mut self, node: NodeId, change: &Change, now: Time, findings: &mut Findings) {
        let Change { before, cause, after } = change;
        if before != after {
            self.converged = None;
        }
        match cause {
            Cause::Update { operation, origin } => {
                let id =
                    UpdateId { key: after.key, writer: origin.writer, number: after.seen.of(origin.writer) };
                self.updates += 1;
                self.staleness.on_accepted(
                    id.key,
                    Dot { writer: id.writer, number: id.number },
                    operation,
                    *origin,
                );
                self.spreading.on_update(id, now);
                self.promises[node.0 as usize].unanswered.insert(id, after.clone());
            }
            Cause::Merge { .. } => self.spreading.on_merge(node, before, after, now, findings),
        }
        self.laws.judge(node, change, now, findings);
    }

    /// Gives the type's own metrics their values.
    fn measure(&self, objects: &Objects, findings: &mut Findings) {
        let data_type = &self.laws.data_type;
        let metrics = data_type.metrics();
        if metrics.is_empty() {
            return;
        }
        let values: Vec<Vec<f64>> = objects.values().map(|object| data_type.measure(&object.state)).collect();
        for (place, metric) in metrics.iter().enumerate() {
            findings.number(metric.name, values.iter().fold(0.0, |sum, of_object| sum + of_object[place]));
        }
    }

    fn finish(&mut self, replicas: &[Option<&Objects>], now: Time, findings: &mut Findings) {
        self.spreading.finish(now, findings);
        self.staleness.report(findings);
        findings.add(GOSSIP_BYTES.name, 0.0);
        if let Some(first) = replicas.iter().flatten().next() {
            findings.number(
                STATE_BYTES.name,
                first.values().map(|object| object.state.len()).sum::<usize>() as f64,
            );
            self.measure(first, findings);
        }
        let mut versions: OrderedMap<u64, Vec<&Object>> = OrderedMap::new();
        for ((node, objects), promises) in (0..).map(NodeId).zip(replicas).zip(&self.promises) {
            let Some(objects) = objects else { continue };
            for acknowledged in promises.acknowledged.values().flat_map(OrderedMap::values) {
                self.laws.judge_kept(node, acknowledged, objects.get(&acknowledged.key), now, findings);
            }
            for object in objects.values() {
                let known = versions.entry(object.key).or_default();
                let twin = known.iter().copied().find(|other| other.seen == object.seen);
                known.extend(twin.is_none().then_some(object));
                self.laws.judge_last(node, object, twin, now, findings);
            }
        }
    }
}

fn judged<C: Source>(view: &dyn View<Replica<C>>) -> impl Iterator<Item = NodeId> {
    (0..view.nodes()).map(NodeId).filter(|node| !view.is_left_down(*node))
}

fn objects<C: Source>(view: &dyn View<Replica<C>>, node: NodeId) -> Option<&Objects> {
    view.state(node).map(|replica| &replica.store.objects)
}
