//! A crash in the middle of a step.

use seedbed_contract::{Duration, Effect, EffectOf, NodeId, Protocol, Time};

use super::World;
use crate::{Down, Loss, Watch};

/// Where a node crashes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct CrashPoint {
    /// The node.
    pub node: NodeId,
    /// The time from which the node's steps count.
    pub from: Time,
    /// The number of the step, from 1.
    pub step: u64,
    /// The effects of the step that still happen. Lazy records do not count.
    pub effects: usize,
    /// What the node's disk loses.
    pub loss: Loss,
    /// How long the node stays down, if not until the world heals.
    pub lasts: Option<Duration>,
}

impl CrashPoint {
    /// Whether an effect counts for [`effects`](Self::effects).
    pub fn counts<P: Protocol>(effect: &EffectOf<P>) -> bool {
        match effect {
            Effect::Write { record, .. } | Effect::Persist { record, .. } => !P::is_lazy(record),
            _ => true,
        }
    }
}

/// A crash point that its node has not reached yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingCrash {
    point: CrashPoint,
    steps_left: u64,
}

impl<P: Protocol> World<P> {
    /// Whether the node has written something that a crash could lose.
    #[must_use]
    pub fn has_unsynced(&self, node: NodeId) -> bool {
        self.rare_of(node)
            .and_then(|rare| rare.disk.as_ref())
            .is_some_and(|disk| disk.has_unsynced() || disk.cached() > 0)
    }

    /// The writes of a node so far, and those of them that are durable.
    #[must_use]
    pub fn writes(&self, node: NodeId) -> (u64, u64) {
        let disk = self.rare_of(node).and_then(|rare| rare.disk.as_ref());
        disk.map_or((0, 0), |disk| (disk.written, disk.durable))
    }

    /// The records of [`Context::write`](seedbed_contract::Context::write) for which a node has not asked for a sync. They count
    /// among its [`writes`](Self::writes) once it has.
    #[must_use]
    pub fn cached_records(&self, node: NodeId) -> u64 {
        self.rare_of(node).and_then(|rare| rare.disk.as_ref()).map_or(0, |disk| disk.cached())
    }

    /// Whether lazy records wait in the memory of the node. A sync counts them as one write.
    #[must_use]
    pub fn has_lazy_records(&self, node: NodeId) -> bool {
        self.rare_of(node).and_then(|rare| rare.disk.as_ref()).is_some_and(|disk| disk.has_lazy_records())
    }

    /// Adds a crash, unless the world heals before it.
    pub fn crash_at(&mut self, point: CrashPoint) {
        self.modes.has_unusual_steps = true;
        self.review_modes();
        self.crash_points.push(PendingCrash { point, steps_left: point.step });
    }

    /// Ends a step that takes time, or may have a crash point.
    #[cold]
    #[inline(never)]
    pub(super) fn end_unusual_step(&mut self, node: NodeId, step: u64, watch: &mut impl Watch<P>) {
        let now = self.now();
        let due = self.crash_points.extract_if(.., |PendingCrash { point, steps_left }| {
            let counts = point.node == node && point.from <= now;
            *steps_left = steps_left.saturating_sub(counts.into());
            counts && *steps_left == 0
        });
        let point = due.last().map(|pending| pending.point);
        if let Some(point) = point {
            let mut counted =
                self.effects.iter().enumerate().filter(|(_, effect)| CrashPoint::counts::<P>(effect));
            let first_lost = counted.nth(point.effects).map_or(usize::MAX, |(place, _)| place);
            watch.loses_effects(node, &self.effects, first_lost);
            self.effects.truncate(first_lost);
            watch.cuts_step();
        }
        watch.stepped(self, node, &self.effects);
        let starts_paused = step == 0 && self.lasting.keeps_paused(node);
        if starts_paused {
            self.pass_on_notices(node, step, watch);
        }
        if point.is_none() && (self.step_cost(node).is_some() || starts_paused) {
            return self.compute(node, step);
        }
        self.carry_out(node, step, watch);
        if let Some(point @ CrashPoint { loss, lasts, .. }) = point {
            self.usage.note_crash(point);
            self.end_life(node, loss, Down::Crash, watch);
            if let Some(lasts) = lasts {
                self.faults.add_outage(node, loss, now + lasts);
            }
        }
    }
}
