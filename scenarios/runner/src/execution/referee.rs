//! Applies the declared checks of a protocol to a world that a test drives by itself.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use seedbed_contract::declarations::all_checks;
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::{
    BlobId, CommandId, Declared, EffectOf, Findings, InputOf, Life, NodeId, Observation, RunEvent, Subject,
    Time, View,
};
use seedbed_sim::fault::Action;
use seedbed_sim::{Down, Watch, World};

use super::elections::metric_set::ElectionMetricSet;
use super::probes::Probes;
use crate::common::description::OfType;
use crate::workload::recorder::Recorder;

/// A [`Watch`] that judges all checks of a protocol: its probe, its claims, and its rules for steps. Pass it to each call of the
/// [`World`], from `start` on, and then ask for its [`verdict`](Self::verdict). A pair of watches is a watch, too.
#[derive(Clone)]
#[must_use = "only `verdict` reports violations"]
pub struct Referee<P: Subject> {
    probes: Probes<P>,
    findings: Findings,
    recorder: Option<Recorder<P>>,
    paused: BTreeSet<NodeId>,
    /// The time of a healing that the probes have not seen yet. The world reports it before the restarts, but they expect it after.
    healing_at: Option<Time>,
}

impl<P: Subject> Referee<P> {
    /// Creates the referee of a world that has not started yet.
    pub fn new(world: &World<P>) -> Self {
        let metric_set = Arc::new(ElectionMetricSet::of::<P>(&OfType));
        let checks = all_checks::<P>();
        let mut referee = Self {
            probes: Probes::<P>::new(world.config(), world.nodes(), &OfType, &metric_set),
            recorder: checks.contains(&LINEARIZABLE).then(Recorder::named),
            findings: Findings::of(Declared {
                metrics: [P::metrics(), metric_set.metrics.clone()].concat(),
                checks,
            }),
            paused: BTreeSet::new(),
            healing_at: None,
        };
        referee.emit_event(RunEvent::Began { measured_from: Time::ZERO }, world);
        referee.emit_event(RunEvent::Simulated, world);
        referee
    }

    /// Whether a condition holds now, such as `one-leader`.
    ///
    /// # Panics
    /// If the protocol has no such condition.
    pub fn holds(&mut self, condition: &str, world: &World<P>) -> bool {
        self.report_pending_healing(world);
        self.probes.holds(condition, world)
    }

    /// Ends the run. Returns the names of the checks that it could not judge.
    ///
    /// # Errors
    /// The first violation.
    pub fn verdict(mut self, world: &World<P>) -> Result<Vec<&'static str>, String> {
        self.report_pending_healing(world);
        self.observe(Observation::End, world);
        let names = all_checks::<P>().into_iter().map(|check| check.name);
        let mut unjudged: Vec<&str> =
            names.filter(|check| self.probes.coverage_gap(check, world).is_some()).collect();
        if let Some(recorder) = self.recorder {
            let has_cases = recorder.has_cases();
            if recorder.finish(&mut self.findings).is_some() || !has_cases {
                unjudged.push(LINEARIZABLE.name);
            }
        }
        match self.findings.violations.first() {
            Some(first) => {
                Err(format!("{} at {}: {}", first.check, first.at.since(Time::ZERO), first.message))
            }
            None => Ok(unjudged),
        }
    }

    fn observe(&mut self, what: Observation<'_, P>, world: &World<P>) {
        self.probes.observe(what, world, &mut self.findings);
    }

    fn emit_event(&mut self, event: RunEvent<'_, P>, world: &World<P>) {
        self.probes.on_event(event, world, &mut self.findings);
    }

    fn report_pending_healing(&mut self, world: &World<P>) {
        if self.healing_at.take().is_some() {
            self.observe(Observation::Links, world);
            self.observe(Observation::Healed, world);
        }
    }

    fn update_pause_state(&mut self, node: NodeId, world: &World<P>) {
        match world.is_frozen(node) {
            true if self.paused.insert(node) => self.emit_event(RunEvent::Paused { node }, world),
            false if self.paused.remove(&node) => self.emit_event(RunEvent::Resumed { node }, world),
            _ => {}
        }
    }
}

impl<P: Subject> Watch<P> for Referee<P> {
    fn step(&mut self, world: &World<P>, node: NodeId, input: &InputOf<P>) {
        if self.healing_at.is_some_and(|at| at < world.now()) {
            self.report_pending_healing(world);
        }
        self.update_pause_state(node, world);
        self.probes.begin_step(node, input, world);
    }
    fn loses_effects(&mut self, node: NodeId, effects: &VecDeque<EffectOf<P>>, first_lost: usize) {
        self.probes.on_effects_lost(node, effects, first_lost);
    }
    fn cuts_step(&mut self) {
        self.probes.on_step_interrupted();
    }
    fn stepped(&mut self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
        self.probes.end_step(node, effects, world, &mut self.findings);
        self.emit_event(RunEvent::Stepped { node }, world);
    }
    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, _: u64, message: &P::Message) {
        self.observe(Observation::Sent { from, to, message }, world);
    }
    fn command(&mut self, world: &World<P>, node: NodeId, id: CommandId, command: &P::Command) {
        // A node that resumes handles commands that have waited since before the healing.
        if self.paused.is_empty() {
            self.report_pending_healing(world);
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.sent(format!("c{}", id.0), id, world.now(), command);
        }
        self.observe(Observation::Command { node, id, command }, world);
    }
    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
        if let Some(recorder) = self.recorder.as_mut().filter(|_| !world.is_byzantine(node)) {
            recorder.answered(id, world.now(), reply);
        }
        self.observe(Observation::Reply { node, id, reply }, world);
    }
    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {
        self.observe(Observation::Notice { node, notice }, world);
    }
    fn blob_changed(&mut self, world: &World<P>, _: NodeId, id: BlobId) {
        self.emit_event(RunEvent::BlobChanged { id }, world);
    }
    fn up(&mut self, world: &World<P>, node: NodeId, life: Life) {
        self.observe(Observation::Up { node, life }, world);
    }
    fn stopping(&mut self, world: &World<P>, node: NodeId) {
        self.emit_event(RunEvent::Stopping { node }, world);
    }
    fn down(&mut self, world: &World<P>, node: NodeId, _: Down) {
        self.paused.remove(&node);
        self.observe(Observation::Down { node }, world);
    }
    fn fault(&mut self, world: &World<P>, action: &Action) {
        match *action {
            Action::Disturb { .. } | Action::Calm { .. } => self.observe(Observation::Links, world),
            Action::Crash { node, loss: seedbed_sim::Loss::Everything } | Action::DiskRestore { node } => {
                self.emit_event(RunEvent::DiskReplaced { node }, world)
            }
            Action::Byzantine { node } => self.probes.on_byzantine(node, world, &mut self.findings),
            Action::Pause { node } | Action::Resume { node } => self.update_pause_state(node, world),
            _ => {}
        }
    }
    fn heals(&mut self, world: &World<P>) {
        self.healing_at = Some(world.now());
    }
}
