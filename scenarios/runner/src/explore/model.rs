//! Runs the steps of a protocol for the search, and numbers their states and inputs.

use std::collections::{HashMap, VecDeque};
use std::hash::{BuildHasher, Hasher};
use std::sync::Arc;

use foldhash::quality::FixedState;
use seedbed_contract::{
    CommandId, Context, Dice, Duration, Effect, EffectOf, Findings, Input, InputOf, Keys, Life, NodeId,
    Observation, Probe, Subject, Time, View,
};
use seedbed_sim::clock::WALL_START;

use super::node::{Local, fingerprint};
use super::search::{CRASH, Model, Outcome, START, SYNC, Stop};
use crate::run::{Plan, caught, command};
use crate::scenario::{ExploreSpec, Rule};

/// What the steady clocks of all nodes show in every step.
const NOW: Time = Time(86_400_000_000_000);
/// By the clock of the probe, so much time passes between two events: enough for any timer.
const PAUSE: Duration = Duration::from_secs(86_400);

/// The model of any protocol.
pub(crate) struct TypedModel<'a, P: Subject> {
    config: Arc<P::Config>,
    plan: &'a Plan,
    spec: &'a ExploreSpec,
    keys: Keys,
    locals: Vec<Local<P>>,
    inputs: Vec<(NodeId, InputOf<P>)>,
    /// The numbers of both, by their hashes.
    local_numbers: HashMap<u64, u32, FixedState>,
    input_numbers: HashMap<u64, u32, FixedState>,
    seen: Vec<Seen<P>>,
    /// One for each state of this depth.
    probes: Vec<P::Probe>,
    /// The copy that has seen the last step, and those for the next depth.
    copy: Option<P::Probe>,
    kept: Vec<P::Probe>,
    promises: Vec<&'a str>,
    /// The promises that the probe would report as broken if the run ended in some state.
    decided_at_end: Vec<&'a str>,
}

/// What the probe sees of one outcome of a step.
struct Seen<P: Subject> {
    node: NodeId,
    event: u32,
    /// The effects that have left the node.
    left: Vec<EffectOf<P>>,
}

/// A state as the probe sees it.
struct Scene<'a, P: Subject> {
    locals: &'a [Local<P>],
    nodes: &'a [u32],
    depth: u32,
}

impl<P: Subject> View<P> for Scene<'_, P> {
    fn now(&self) -> Time {
        Time::ZERO + PAUSE * u64::from(self.depth)
    }
    fn nodes(&self) -> u32 {
        self.nodes.len() as u32
    }
    fn state(&self, node: NodeId) -> Option<&P> {
        let local = &self.locals[*self.nodes.get(node.0 as usize)? as usize];
        local.is_up.then_some(&local.state)
    }
    fn clock(&self, _: NodeId) -> Time {
        NOW
    }
    fn linked(&self, _: NodeId, _: NodeId) -> bool {
        true
    }
}

/// The number of a value with this hash. A new one is added to the list.
fn number<T>(numbers: &mut HashMap<u64, u32, FixedState>, values: &mut Vec<T>, hash: u64, value: T) -> u32 {
    *numbers.entry(hash).or_insert_with(|| {
        values.push(value);
        values.len() as u32 - 1
    })
}

impl<'a, P: Subject> TypedModel<'a, P> {
    pub(crate) fn new(config: Arc<P::Config>, plan: &'a Plan, spec: &'a ExploreSpec) -> Self {
        let is_asked =
            |name: &&str| plan.rules.iter().any(|rule| matches!(rule, Rule::Promise(it) if it == name));
        Self {
            config,
            plan,
            spec,
            keys: Keys::from_seed(0),
            locals: Vec::new(),
            inputs: Vec::new(),
            local_numbers: HashMap::default(),
            input_numbers: HashMap::default(),
            seen: Vec::new(),
            probes: Vec::new(),
            copy: None,
            kept: Vec::new(),
            promises: P::checks().iter().map(|check| check.name).filter(is_asked).collect(),
            decided_at_end: Vec::new(),
        }
    }

    fn local(&mut self, local: Local<P>) -> u32 {
        number(&mut self.local_numbers, &mut self.locals, local.fingerprint(), local)
    }

    fn input(&mut self, node: NodeId, input: InputOf<P>) -> u32 {
        let hash = FixedState::default().hash_one((node, &input));
        number(&mut self.input_numbers, &mut self.inputs, hash, (node, input))
    }

    /// The conditions that must hold from the start.
    fn conditions(&self) -> impl Iterator<Item = &'a str> + use<'a, P> {
        self.plan.rules.iter().filter_map(|rule| match rule {
            Rule::Always(name, from) if from.is_zero() => Some(name.as_str()),
            _ => None,
        })
    }

    /// One step, with the draws at this address.
    fn run(
        &self,
        mut local: Local<P>,
        input: &InputOf<P>,
        draw: u64,
        now: Time,
    ) -> (Local<P>, VecDeque<EffectOf<P>>) {
        let (dice, mut effects) = (Dice::new(&self.keys, local.node, Life(0), draw), VecDeque::new());
        let wall = Time(WALL_START + now.0);
        local.state.step(input.clone(), &mut Context::new(now, wall, local.node, dice, &mut effects));
        (local, effects)
    }

    /// Returns the effects that leave the node at once. Without crashes, the disk makes no difference.
    fn carry_out(
        &mut self,
        local: &mut Local<P>,
        effects: VecDeque<EffectOf<P>>,
    ) -> Result<Vec<EffectOf<P>>, Stop> {
        let mut left = Vec::new();
        for effect in effects {
            match effect {
                Effect::SetTimer { timer, .. } | Effect::CancelTimer { timer } => {
                    let is_set = matches!(effect, Effect::SetTimer { .. });
                    local.set_timer(self.input(local.node, Input::Timer { timer }), is_set);
                }
                Effect::Persist { .. } | Effect::Checkpoint { .. } if self.spec.crashes == 0 => {}
                Effect::Persist { .. } | Effect::Checkpoint { .. } => local.pending.push_back(effect),
                Effect::Send { durable: true, .. } | Effect::Reply { durable: true, .. }
                    if !local.pending.is_empty() =>
                {
                    local.pending.push_back(effect);
                }
                Effect::Send { .. } | Effect::Reply { .. } | Effect::Notify { .. } => left.push(effect),
                _ => {
                    return Err(Stop::Refused(
                        "the protocol uses blobs or jobs, which `explore` lacks: try `hunt`".into(),
                    ));
                }
            }
        }
        Ok(left)
    }

    fn outcome(&mut self, local: Local<P>, event: u32, left: Vec<EffectOf<P>>) -> Outcome {
        let (from, mut sent) = (local.node, Vec::new());
        for effect in &left {
            if let Effect::Send { to, message, blob, .. } = effect
                && to.0 < self.plan.setup.nodes
            {
                sent.push(
                    self.input(*to, Input::Message { from, message: message.clone(), blob: blob.clone() }),
                );
            }
        }
        let is_command = matches!(self.inputs.get(event as usize), Some((_, Input::Command { .. })));
        let seen = (is_command || [START, CRASH].contains(&event) || !left.is_empty()).then(|| {
            self.seen.push(Seen { node: from, event, left });
            self.seen.len() - 1
        });
        Outcome { local: self.local(local), sent, seen }
    }

    /// Finds the promises that the probe decides when a run ends. A state of the search is no such end, because messages
    /// are still under way. So a violation there proves nothing, but the search must not say that the promise holds.
    fn try_end(&self, probe: &P::Probe, scene: &Scene<'_, P>) -> Vec<&'a str> {
        let open = self.promises.iter().copied().filter(|name| !self.decided_at_end.contains(name));
        if open.clone().next().is_none() {
            return Vec::new();
        }
        let (mut probe, mut findings) = (probe.clone(), Findings::default());
        let ended = caught(|| {
            probe.observe(Observation::Healed, scene, &mut findings);
            probe.observe(Observation::End, scene, &mut findings);
        });
        // If the probe cannot end in this state, nobody knows which promises it would have decided.
        open.filter(|name| ended.is_err() || findings.violated.contains_key(name)).collect()
    }

    fn show(&self, probe: &mut P::Probe, seen: usize, scene: &Scene<'_, P>) -> Result<(), Stop> {
        let Seen { node, event, left } = &self.seen[seen];
        let mut findings = Findings::default();
        let (node, mut show) = (*node, |what| probe.observe(what, scene, &mut findings));
        match (*event, self.inputs.get(*event as usize)) {
            (START, _) => show(Observation::Up { node, life: Life(0) }),
            (CRASH, _) => {
                show(Observation::Down { node });
                show(Observation::Up { node, life: Life(scene.depth) });
            }
            (_, Some((_, Input::Command { id, command }))) => {
                show(Observation::Command { node, id: *id, command })
            }
            _ => {}
        }
        for effect in left {
            match effect {
                Effect::Send { to, message, .. } => show(Observation::Sent { from: node, to: *to, message }),
                Effect::Reply { id, reply, .. } => show(Observation::Reply { node, id: *id, reply }),
                Effect::Notify { notice } => show(Observation::Notice { node, notice }),
                _ => {}
            }
        }
        let violation = findings.violations.into_iter().find(|it| self.promises.contains(&it.check));
        violation.map_or(Ok(()), |it| Err(Stop::Violated(it.check.into(), it.message)))
    }
}

fn memory<P: Subject>(probe: Option<&P::Probe>) -> u64 {
    let mut hasher = FixedState::default().build_hasher();
    if let Some(probe) = probe {
        probe.memory(&mut hasher);
    }
    hasher.finish()
}

impl<P: Subject> Model for TypedModel<'_, P> {
    fn begin(&mut self) -> (Vec<u32>, Vec<u32>) {
        let (plan, mut commands) = (self.plan, Vec::new());
        self.probes.push(P::Probe::new(&self.config, plan.setup.nodes));
        for (spec, id) in plan.script.command.iter().zip((1..).map(CommandId)) {
            commands.extend(
                command::<P>(spec)
                    .ok()
                    .map(|command| self.input(NodeId(*spec.to), Input::Command { id, command })),
            );
        }
        let nodes = (0..plan.setup.nodes).map(NodeId);
        (nodes.map(|node| self.local(Local::new(node, P::boot(&self.config, node)))).collect(), commands)
    }

    fn enabled(&self, local: u32) -> (&[u32], bool) {
        let local = &self.locals[local as usize];
        (&local.timers, !local.pending.is_empty())
    }

    fn address(&self, input: u32) -> (usize, bool) {
        let (node, input) = &self.inputs[input as usize];
        (node.0 as usize, matches!(input, Input::Message { from, .. } if from != node))
    }

    fn step(&mut self, local: u32, event: u32) -> Result<Vec<Outcome>, Stop> {
        let mut before = self.locals[local as usize].clone();
        let input = match event {
            SYNC => {
                let left = before.sync();
                return Ok(vec![self.outcome(before, event, left)]);
            }
            START | CRASH => {
                let fresh = Local::new(before.node, P::boot(&self.config, before.node));
                before = Local { is_up: true, log: before.log, ..fresh };
                Input::Start { log: before.log.iter().map(|(_, record)| record.clone()).collect() }
            }
            _ => self.inputs[event as usize].1.clone(),
        };
        before.set_timer(event, false);
        // The same step at a later time must have the same effects, or the protocol needs a clock.
        let (_, mut later_effects) = self.run(before.clone(), &input, 0, NOW + PAUSE);
        let later_hash = fingerprint::<P>(&mut later_effects);
        let (mut outcomes, mut known) = (Vec::new(), Vec::new());
        for draw in 0..self.spec.draws.into() {
            let (mut after, mut effects) = self.run(before.clone(), &input, draw, NOW);
            let effects_hash = fingerprint::<P>(&mut effects);
            let hashes = (effects_hash, after.fingerprint());
            if draw == 0 && effects_hash != later_hash {
                return Err(Stop::Refused(format!(
                    "the effects of {input:?} at {} depend on the clock, which `explore` lacks: switch off leases and the like, or try `hunt`",
                    before.node
                )));
            }
            if !known.contains(&hashes) {
                known.push(hashes);
                let left = self.carry_out(&mut after, effects)?;
                outcomes.push(self.outcome(after, event, left));
            }
        }
        Ok(outcomes)
    }

    fn observe(&mut self, probe: usize, seen: Option<usize>, nodes: &[u32], depth: u32) -> Result<u64, Stop> {
        let mut probe = self.probes[probe].clone();
        if let Some(seen) = seen {
            self.show(&mut probe, seen, &Scene { locals: &self.locals, nodes, depth })?;
        }
        Ok(memory::<P>(Some(self.copy.insert(probe))))
    }

    fn keep(&mut self, nodes: &[u32], depth: u32, has_started: bool) -> Result<(), Stop> {
        let (Some(probe), scene) = (self.copy.take(), Scene { locals: &self.locals, nodes, depth }) else {
            return Ok(());
        };
        if let Some(name) = self.conditions().find(|name| has_started && !probe.holds(name, &scene)) {
            return Err(Stop::Violated(format!("always {name}"), format!("{name} is not true")));
        }
        if has_started {
            let found = self.try_end(&probe, &scene);
            self.decided_at_end.extend(found);
        }
        self.kept.push(probe);
        Ok(())
    }

    fn descend(&mut self) {
        self.probes = std::mem::take(&mut self.kept);
    }

    fn describe(&self, event: u32) -> String {
        match &self.inputs[event as usize].1 {
            Input::Message { from, message, .. } => format!("{message:?} from {from}"),
            Input::Timer { timer } => format!("the timeout {timer:?}"),
            Input::Command { command, .. } => format!("the command {command:?}"),
            other => format!("{other:?}"),
        }
    }

    fn checks(&self) -> Vec<String> {
        let conditions = self.conditions().map(|name| format!("always {name}"));
        let judged = self.promises.iter().filter(|name| !self.decided_at_end.contains(name));
        judged.map(ToString::to_string).chain(conditions).collect()
    }

    fn hides_memory(&self) -> bool {
        size_of::<P::Probe>() > 0
            && memory::<P>(Some(&P::Probe::new(&self.config, self.plan.setup.nodes))) == memory::<P>(None)
    }
}
