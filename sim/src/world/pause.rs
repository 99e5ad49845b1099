//! A paused node takes no input, and its CPU stands still. Its disk and its links finish what they have begun.

use seedbed_contract::{Effect, InputOf, NodeId, Protocol};

use super::{Other, World};
use crate::fault::Action;
use crate::watch::Watch;

impl<P: Protocol> World<P> {
    pub(super) fn pause(&mut self, node: NodeId) {
        let now = self.now;
        let rare = self.rare(node);
        if !rare.held.paused {
            rare.held.paused = true;
            rare.paused_at = now;
        }
    }

    pub(super) fn resume(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        if !self.rare_of(node).is_some_and(|rare| rare.held.paused) {
            return;
        }
        let (now, life) = (self.now, self.slots[node.0 as usize].life);
        let rare = self.rare(node);
        let length = now - rare.paused_at;
        rare.held.paused = false;
        rare.paused_for += length;
        if rare.held.computing && rare.computed_at > rare.paused_at {
            rare.computed_at = rare.computed_at.saturating_add(length);
            let done = rare.computed_at;
            self.other(done, node, Other::Idle { life });
        }
        self.resume_shared_cpu(node);
        self.go_on(node, watch);
    }

    /// Starts a node during a pause. Probes expect that a node which is up has read its log, so it takes its first step. But the
    /// effects wait, like those of a step that takes time.
    #[cold]
    pub(super) fn start_paused(&mut self, node: NodeId, start: InputOf<P>, watch: &mut impl Watch<P>) {
        let had_unusual_steps = std::mem::replace(&mut self.modes.has_unusual_steps, true);
        self.step(node, start, watch);
        self.modes.has_unusual_steps = had_unusual_steps;
        if self.slots[node.0 as usize].is_up {
            self.pause(node);
            watch.fault(self, &Action::Pause { node });
        }
    }

    /// Passes on the notices of the first step of a paused node. They do not wait, because probes take their time for that of the step.
    pub(super) fn pass_on_notices(&mut self, node: NodeId, step: u64, watch: &mut impl Watch<P>) {
        let (notices, others) =
            self.effects.drain(..).partition(|effect| matches!(effect, Effect::Notify { .. }));
        self.effects = notices;
        self.carry_out(node, step, watch);
        self.effects = others;
    }

    /// The clock of a node's CPU: the world's time without the node's pauses.
    pub(super) fn cpu_time(&self, node: NodeId) -> u64 {
        let Some(rare) = self.rare_of(node) else { return self.now };
        let running_until = if rare.held.paused { rare.paused_at } else { self.now };
        running_until - rare.paused_for
    }

    /// Plans an event for this time of the node's CPU. After a further pause, it comes too early.
    pub(super) fn at_cpu_time(&mut self, time: u64, node: NodeId, event: Other<P>) {
        let at = time.saturating_add(self.rare(node).paused_for);
        self.usage.last_job_end = self.usage.last_job_end.max(at);
        self.other(at, node, event);
    }
}
