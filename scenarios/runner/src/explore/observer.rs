//! Shows steps to the probes of a search, on one thread.

use std::cell::OnceCell;
use std::hash::{BuildHasher, Hasher};
use std::sync::MutexGuard;

use foldhash::quality::FixedState;
use seedbed_contract::{Effect, Findings, Input, Life, NodeId, Observation, Subject, Time, View};

use super::model::{NOW, PAUSE, Seen, TypedModel};
use super::moves::{CRASH, START};
use super::search::{Observer, ProbeList, Stop};
use crate::common::panics::caught;
use crate::execution::probes::Probes;

/// The number of states of each node of which a thread keeps copies.
const COPIES_PER_NODE: usize = 1024;

/// A thread's copy of the state of a node. A protocol need not be `Sync`, so threads cannot look at the same state.
pub(super) struct StateCopy<P> {
    local: u32,
    /// Made when a probe first looks at it. It holds `None` if the node is down.
    state: OnceCell<Option<P>>,
}

pub(super) struct TypedObserver<'a, P: Subject> {
    pub(super) model: &'a TypedModel<'a, P>,
    pub(super) copies: MutexGuard<'a, Vec<StateCopy<P>>>,
    pub(super) probes: &'a [Probes<P>],
    pub(super) depth: u32,
    pub(super) kept: Vec<Probes<P>>,
    pub(super) decided_at_end: Vec<&'static str>,
}

/// A state as the probe sees it.
struct Scene<'a, P: Subject> {
    model: &'a TypedModel<'a, P>,
    copies: &'a [StateCopy<P>],
    nodes: &'a [u32],
    depth: u32,
    /// What the clocks of the nodes show.
    clock: Time,
}

const fn place_of_copy(node: usize, local: u32) -> usize {
    node * COPIES_PER_NODE + local as usize % COPIES_PER_NODE
}

impl<P: Subject> View<P> for Scene<'_, P> {
    fn now(&self) -> Time {
        Time::ZERO + PAUSE * u64::from(self.depth)
    }
    fn nodes(&self) -> u32 {
        self.nodes.len() as u32
    }
    fn state(&self, node: NodeId) -> Option<&P> {
        let local = *self.nodes.get(node.0 as usize)?;
        self.copies[place_of_copy(node.0 as usize, local)]
            .state
            .get_or_init(|| self.model.state(local))
            .as_ref()
    }
    fn clock(&self, _: NodeId) -> Time {
        self.clock
    }
    fn linked(&self, _: NodeId, _: NodeId) -> bool {
        true
    }
}

impl<P: Subject> TypedObserver<'_, P> {
    /// Makes room for the copies of these states.
    fn make_room(&mut self, nodes: &[u32]) {
        if self.copies.is_empty() {
            self.copies.resize_with(nodes.len() * COPIES_PER_NODE, || StateCopy {
                local: 0,
                state: OnceCell::new(),
            });
        }
        for (node, &local) in nodes.iter().enumerate() {
            let copy = &mut self.copies[place_of_copy(node, local)];
            if copy.local != local {
                *copy = StateCopy { local, state: OnceCell::new() };
            }
        }
    }

    fn scene<'s>(&'s self, nodes: &'s [u32]) -> Scene<'s, P> {
        Scene { model: self.model, copies: &self.copies, nodes, depth: self.depth, clock: NOW }
    }

    /// A copy of a probe that has seen a step.
    fn after(&mut self, probe: usize, seen: Option<usize>, nodes: &[u32]) -> Result<Probes<P>, Stop> {
        self.make_room(nodes);
        let mut copy = self.probes[probe].clone();
        let Some(seen) = seen.map(|seen| &self.model.seen[seen]) else { return Ok(copy) };
        let mut violations = self.show(&mut copy, seen, &self.scene(nodes)).violations;
        violations.retain(|it| self.model.promises.contains(&it.check));
        if violations.is_empty() {
            return Ok(copy);
        }
        // Timers fire although the clocks stand still. A violation that a later reading would not give may be due to that alone.
        let later = Scene { clock: NOW + PAUSE, ..self.scene(nodes) };
        let violated_later = self.show(&mut self.probes[probe].clone(), seen, &later).violated;
        for violation in violations {
            if violated_later.contains_key(violation.check) {
                return Err(Stop::Violated(violation.check.into(), violation.message));
            }
            self.model.note_needs_clock(violation.check);
        }
        Ok(copy)
    }

    fn show(
        &self,
        probe: &mut Probes<P>,
        Seen { node, event, left }: &Seen<P>,
        scene: &Scene<'_, P>,
    ) -> Findings {
        let mut findings = Findings::default();
        let node = *node;
        let mut show = |what| probe.observe(what, scene, &mut findings);
        match (*event, self.model.inputs.get(*event as usize)) {
            (START, _) => show(Observation::Up { node, life: Life(0) }),
            (CRASH, _) => {
                show(Observation::Down { node });
                show(Observation::Up { node, life: Life(self.depth) });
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
                Effect::Halt { .. } => show(Observation::Down { node }),
                _ => {}
            }
        }
        findings
    }

    /// Finds the safety properties that the probe decides when a run ends. A state of the search is not such an end, because messages
    /// are still under way. So a violation there proves nothing, but the search must not say that the safety property holds.
    fn try_end(&self, probe: &Probes<P>, scene: &Scene<'_, P>) -> Vec<&'static str> {
        let open = self.model.judged_promises().filter(|name| !self.decided_at_end.contains(name));
        if open.clone().next().is_none() {
            return Vec::new();
        }
        let (mut probe, mut findings) = (probe.clone(), Findings::default());
        let ended = caught(|| {
            probe.observe(Observation::Healed, scene, &mut findings);
            probe.observe(Observation::End, scene, &mut findings);
            self.model.note_judged(&mut probe, scene);
        });
        // If the probe cannot end in this state, nobody knows which safety properties it would have decided.
        open.filter(|name| ended.is_err() || findings.violated.contains_key(name)).collect()
    }
}

pub(super) fn hash_of(write: impl FnOnce(&mut dyn Hasher)) -> u64 {
    let mut hasher = FixedState::default().build_hasher();
    write(&mut hasher);
    hasher.finish()
}

impl<P: Subject> Observer for TypedObserver<'_, P> {
    fn memory(&self, probe: usize) -> u64 {
        hash_of(|hasher| self.probes[probe].hash_state(hasher))
    }

    fn memory_after(&mut self, probe: usize, seen: usize, nodes: &[u32]) -> Result<u64, Stop> {
        let probe = self.after(probe, Some(seen), nodes)?;
        Ok(hash_of(|hasher| probe.hash_state(hasher)))
    }

    fn keep(
        &mut self,
        probe: usize,
        seen: Option<usize>,
        nodes: &[u32],
        has_started: bool,
    ) -> Result<(), Stop> {
        let probe = self.after(probe, seen, nodes)?;
        if has_started {
            let scene = self.scene(nodes);
            if let Some(name) = self.model.conditions().find(|name| !probe.holds(name, &scene)) {
                return Err(Stop::Violated(format!("always {name}"), format!("{name} is not true")));
            }
            let found = self.try_end(&probe, &scene);
            self.decided_at_end.extend(found);
        }
        self.kept.push(probe);
        Ok(())
    }

    fn take_kept(&mut self) -> ProbeList {
        Box::new(std::mem::take(&mut self.kept))
    }

    fn decided_at_end(&self) -> &[&'static str] {
        &self.decided_at_end
    }
}
