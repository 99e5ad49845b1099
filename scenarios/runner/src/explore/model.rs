//! Runs the steps of a protocol for the search, and numbers their states and inputs.

use std::collections::{HashMap, VecDeque};
use std::hash::BuildHasher;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use foldhash::quality::FixedState;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::policy::Policies;
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::{
    CommandId, Context, Declared, Dice, Duration, Effect, EffectOf, Input, InputOf, Keys, Life, NodeId,
    Overlay, Probe, Subject, Time, UNDECLARED_MEMORY, View,
};
use seedbed_sim::clock::WALL_START;
use seedbed_sim::network::labelled;

use super::moves::{CRASH, START, SYNC};
use super::node::{Local, fingerprint};
use super::observer::{StateCopy, TypedObserver, hash_of};
use super::search::{Enabled, Model, Observer, Outcome, ProbeList, Stop, Unnumbered};
use crate::common::description::Description;
use crate::execution::branches::CLONE_DIVERGES_ERROR;
use crate::execution::elections::metric_set::ElectionMetricSet;
use crate::execution::probes::Probes;
use crate::plan::Plan;
use crate::scenario::{ExploreSpec, Rule};
use crate::workload::agenda::command;

/// What the steady clocks of all nodes show in every step.
pub(super) const NOW: Time = Time(86_400_000_000_000);
/// The time between two events by the clock of the probe: enough for any timer.
pub(super) const PAUSE: Duration = Duration::from_secs(86_400);

/// The model of any protocol.
pub(crate) struct TypedModel<'a, P: Subject> {
    config: Arc<P::Config>,
    policies: Policies,
    plan: &'a Plan,
    spec: &'a ExploreSpec,
    description: &'a dyn Description<P>,
    keys: Keys,
    overlay: Option<Arc<Overlay>>,
    /// Threads lock a node only to copy it.
    locals: Vec<Mutex<Local<P>>>,
    enabled: Vec<Enabled>,
    pub(super) inputs: Vec<(NodeId, InputOf<P>)>,
    /// The numbers of nodes and inputs, by their hashes.
    local_numbers: HashMap<u64, u32, FixedState>,
    input_numbers: HashMap<u64, u32, FixedState>,
    pub(super) seen: Vec<Seen<P>>,
    /// One list for each thread.
    copies: Vec<Mutex<Vec<StateCopy<P>>>>,
    pub(super) promises: Vec<&'static str>,
    /// The safety properties that the probe would report as broken if the run ended in some state.
    decided_at_end: Vec<&'static str>,
    /// For each safety property, whether the probe could judge it in some state.
    was_judged: Vec<AtomicBool>,
    /// The safety properties whose verdict has depended on the clocks of the nodes.
    need_clock: Mutex<OrderedSet<&'static str>>,
    declared: Arc<Declared>,
}

/// What the probe sees of one outcome of a step.
pub(super) struct Seen<P: Subject> {
    pub(super) node: NodeId,
    pub(super) event: u32,
    /// The effects that have left the node.
    pub(super) left: Vec<EffectOf<P>>,
}

/// One way in which a step can end, before it has numbers.
struct Ending<P: Subject> {
    hash: u64,
    /// `None` if a node with that hash has a number already.
    local: Option<Local<P>>,
    seen: Seen<P>,
    /// Whether the probe sees the event itself, and not only its effects.
    shows_event: bool,
}

/// A step that the protocol has taken.
struct Taken<P: Subject> {
    local: Local<P>,
    effects: VecDeque<EffectOf<P>>,
    effects_hash: u64,
    has_drawn: bool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<'a, P: Subject> TypedModel<'a, P> {
    pub(crate) fn new(
        config: Arc<P::Config>,
        description: &'a dyn Description<P>,
        plan: &'a Plan,
        spec: &'a ExploreSpec,
    ) -> Self {
        let is_asked =
            |name: &&str| plan.rules.iter().any(|rule| matches!(rule, Rule::Promise(it) if it == name));
        // Only a whole run has a history.
        let checks = description.checks().into_iter().filter(|check| *check != LINEARIZABLE);
        let promises: Vec<_> = checks.map(|check| check.name).filter(is_asked).collect();
        Self {
            config,
            policies: description.policies(),
            plan,
            spec,
            description,
            keys: Keys::from_seed(0),
            overlay: plan.overlay.as_ref().map(|overlay| overlay.of_seed(0)),
            locals: Vec::new(),
            enabled: Vec::new(),
            inputs: Vec::new(),
            local_numbers: HashMap::default(),
            input_numbers: HashMap::default(),
            seen: Vec::new(),
            copies: (0..rayon::current_num_threads()).map(|_| Mutex::default()).collect(),
            was_judged: promises.iter().map(|_| AtomicBool::new(false)).collect(),
            promises,
            need_clock: Mutex::default(),
            declared: Arc::new(Declared { metrics: Vec::new(), checks: description.checks() }),
            decided_at_end: Vec::new(),
        }
    }

    /// A copy of the state of a node, unless it is down.
    pub(super) fn state(&self, local: u32) -> Option<P> {
        let local = lock(&self.locals[local as usize]);
        local.is_up.then(|| local.state.clone())
    }

    /// The conditions that must hold from the start.
    pub(super) fn conditions(&self) -> impl Iterator<Item = &'a str> + use<'a, P> {
        self.plan.rules.iter().filter_map(|rule| match rule {
            Rule::Always(name, from) if from.is_zero() => Some(name.as_str()),
            _ => None,
        })
    }

    pub(super) fn judged_promises(&self) -> impl Iterator<Item = &'static str> + Clone {
        self.promises.iter().copied().filter(|name| !self.decided_at_end.contains(name))
    }

    /// Notes the safety properties that a probe can judge, which has just seen the end of a run.
    pub(super) fn note_judged(&self, probe: &mut Probes<P>, view: &dyn View<P>) {
        for (name, was_judged) in self.promises.iter().zip(&self.was_judged) {
            if !was_judged.load(Ordering::Relaxed) {
                probe.declared = Some(self.declared.clone());
                was_judged.fetch_or(probe.coverage_gap(name, view).is_none(), Ordering::Relaxed);
            }
        }
    }

    pub(super) fn note_needs_clock(&self, promise: &'static str) {
        lock(&self.need_clock).insert(promise);
    }

    fn number_local(&mut self, hash: u64, local: Option<Local<P>>) -> u32 {
        let Some(local) = local.filter(|_| !self.local_numbers.contains_key(&hash)) else {
            return self.local_numbers[&hash];
        };
        let mut enabled = Enabled::default();
        for set in &local.timers {
            let event = self.number_input(local.node, Input::Timer { timer: set.timer });
            if set.is_after_sync { &mut enabled.own } else { &mut enabled.timeouts }.push(event);
        }
        enabled.own.extend(local.has_unsynced().then_some(SYNC));
        let number = self.locals.len() as u32;
        self.enabled.push(enabled);
        self.locals.push(Mutex::new(local));
        self.local_numbers.insert(hash, number);
        number
    }

    fn number_input(&mut self, node: NodeId, input: InputOf<P>) -> u32 {
        *self.input_numbers.entry(FixedState::default().hash_one((node, &input))).or_insert_with(|| {
            self.inputs.push((node, input));
            self.inputs.len() as u32 - 1
        })
    }

    /// One step of a copy of the node, with the draws at this address.
    fn take(&self, before: &Local<P>, input: &InputOf<P>, draw: u64, now: Time) -> Taken<P> {
        let (mut local, mut effects) = (before.clone(), VecDeque::new());
        let dice = Dice::new(&self.keys, local.node, Life(0), draw);
        let mut cx = Context::new(now, Time(WALL_START + now.0), local.node, dice, &mut effects)
            .in_overlay(self.overlay.as_deref());
        local.state.step(input.clone(), &mut cx);
        let has_drawn = cx.dice.drawn.is_some();
        Taken { local, effects_hash: fingerprint::<P>(&mut effects), effects, has_drawn }
    }

    fn ending(&self, local: Local<P>, event: u32, left: Vec<EffectOf<P>>, shows_event: bool) -> Ending<P> {
        let (hash, seen) = (local.fingerprint(), Seen { node: local.node, event, left });
        Ending { hash, local: (!self.local_numbers.contains_key(&hash)).then_some(local), seen, shows_event }
    }

    fn endings(&self, local: u32, event: u32) -> Result<Vec<Ending<P>>, Stop> {
        let mut before = lock(&self.locals[local as usize]).clone();
        let input = match event {
            SYNC => {
                let left = before.sync();
                return Ok(vec![self.ending(before, event, left, false)]);
            }
            START | CRASH => {
                let state = self.policies.boot::<P>(&self.config, before.node);
                before = before.restarted(state);
                Input::Start { log: before.log.iter().map(|(_, record)| record.clone()).collect() }
            }
            _ if !before.is_up => return Ok(vec![self.ending(before, event, Vec::new(), false)]),
            _ => self.inputs[event as usize].1.clone(),
        };
        if let Input::Timer { timer } = input {
            before.cancel(timer);
        }
        let shows_event = matches!(input, Input::Start { .. } | Input::Command { .. });
        let (mut endings, mut known) = (Vec::new(), Vec::new());
        for draw in 0..self.spec.draws.into() {
            let Taken { mut local, effects, effects_hash, has_drawn } = self.take(&before, &input, draw, NOW);
            if draw == 0 {
                self.refuse_clock(&before, &input, effects_hash)?;
            }
            let left = local.carry_out(effects, self.spec.crashes > 0)?;
            let ending = self.ending(local, event, left, shows_event);
            if !known.contains(&(effects_hash, ending.hash)) {
                known.push((effects_hash, ending.hash));
                endings.push(ending);
            }
            if !has_drawn {
                break;
            }
        }
        Ok(endings)
    }

    /// The same step at a later time must have the same effects, or the protocol needs a clock.
    fn refuse_clock(&self, before: &Local<P>, input: &InputOf<P>, effects_hash: u64) -> Result<(), Stop> {
        if self.take(before, input, 0, NOW + PAUSE).effects_hash == effects_hash {
            return Ok(());
        }
        Err(Stop::Refused(match self.take(before, input, 0, NOW).effects_hash == effects_hash {
            false => CLONE_DIVERGES_ERROR.into(),
            true => format!(
                "the effects of {input:?} at {} depend on the clock, which `explore` lacks: switch off leases and the like, or try `hunt`",
                before.node
            ),
        }))
    }

    fn first_probe(&self) -> Probes<P> {
        Probes::new(
            &*self.config,
            self.plan.setup.nodes,
            self.description,
            &ElectionMetricSet::of(self.description).into(),
        )
    }
}

impl<P: Subject> Model for TypedModel<'_, P> {
    fn begin(&mut self) -> (Vec<u32>, Vec<u32>, ProbeList) {
        let (plan, mut commands, mut nodes) = (self.plan, Vec::new(), Vec::new());
        for (spec, id) in plan.script.command.iter().zip((1..).map(CommandId)) {
            if let Ok(command) = command::<P>(spec) {
                commands.push(self.number_input(NodeId(*spec.to), Input::Command { id, command }));
            }
        }
        for node in (0..plan.setup.nodes).map(NodeId) {
            let local = Local::new(node, self.policies.boot::<P>(&self.config, node));
            nodes.push(self.number_local(local.fingerprint(), Some(local)));
        }
        (nodes, commands, Box::new(vec![self.first_probe()]))
    }

    fn enabled(&self, local: u32) -> &Enabled {
        &self.enabled[local as usize]
    }

    fn address(&self, input: u32) -> (usize, bool) {
        let (node, input) = &self.inputs[input as usize];
        (node.0 as usize, matches!(input, Input::Message { from, .. } if from != node))
    }

    fn step(&self, local: u32, event: u32) -> Result<Unnumbered, Stop> {
        Ok(Box::new(self.endings(local, event)?))
    }

    fn number(&mut self, outcomes: Unnumbered) -> Vec<Outcome> {
        let endings: Vec<Ending<P>> = *outcomes.downcast().expect("`step` has made them");
        let mut outcomes = Vec::new();
        for Ending { hash, local, seen, shows_event } in endings {
            let mut sent = Vec::new();
            for effect in &seen.left {
                if let Effect::Send { to, message, blob, .. } = effect
                    && to.0 < self.plan.setup.nodes
                {
                    sent.push(self.number_input(
                        *to,
                        Input::Message { from: seen.node, message: message.clone(), blob: blob.clone() },
                    ));
                }
            }
            let seen = (shows_event || !seen.left.is_empty()).then(|| {
                self.seen.push(seen);
                self.seen.len() - 1
            });
            outcomes.push(Outcome { local: self.number_local(hash, local), sent, seen });
        }
        outcomes
    }

    fn observer<'o>(&'o self, probes: &'o mut ProbeList, depth: u32) -> Box<dyn Observer + 'o> {
        Box::new(TypedObserver {
            model: self,
            copies: lock(&self.copies[rayon::current_thread_index().unwrap_or(0) % self.copies.len()]),
            probes: probes.downcast_ref::<Vec<Probes<P>>>().expect("this model has made them"),
            depth,
            kept: Vec::new(),
            decided_at_end: Vec::new(),
        })
    }

    fn leave_unjudged(&mut self, promises: &[&'static str]) {
        self.decided_at_end.extend(promises);
    }

    fn describe(&self, event: u32) -> String {
        match &self.inputs[event as usize].1 {
            Input::Message { from, message, blob } => {
                format!("{:?} from {from}", labelled(message, *from, blob.as_ref()))
            }
            Input::Timer { timer } => format!("the timeout {timer:?}"),
            Input::Command { command, .. } => format!("the command {command:?}"),
            other => format!("{other:?}"),
        }
    }

    fn checks(&self) -> Vec<String> {
        let conditions = self.conditions().map(|name| format!("always {name}"));
        let promises = self.promises.iter().zip(&self.was_judged);
        let judged = promises.filter(|(name, was_judged)| {
            was_judged.load(Ordering::Relaxed)
                && !lock(&self.need_clock).contains(**name)
                && !self.decided_at_end.contains(name)
        });
        judged.map(|(name, _)| (*name).to_owned()).chain(conditions).collect()
    }

    fn hides_memory(&self) -> bool {
        size_of::<P::Probe>() > 0
            && hash_of(|hasher| self.first_probe().own_probe.memory(hasher))
                == hash_of(|hasher| hasher.write(UNDECLARED_MEMORY))
    }
}
