//! Counts of the decisions that the hub has made in place of the configured policy. No decision depends on these counts.

use serde::{Deserialize, Serialize};

use crate::hub::{Hub, Transition};

/// A way in which the hub's decision can differ from that of the configured policy.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Override {
    /// A task belongs to a workflow that has no plan, because no registered worker could take one of its tasks.
    WithoutWorkers,
    /// A task belongs to a workflow that is too large for a plan.
    TooLarge,
    /// A task has left its plan, so the node policy places it.
    LeftPlan,
    /// A copy spans several workers, which the hub has chosen itself.
    Spanned,
    /// A task waits in a worker's queue, where the queue policy does not order it.
    LinedUp,
    /// The worker that a batch policy has chosen did not get the task.
    Refused,
    /// The hub has stopped a search through tasks or workers at one of its limits.
    CutShort,
}

impl Override {
    pub(crate) const ALL: [Self; 7] = [
        Self::WithoutWorkers,
        Self::TooLarge,
        Self::LeftPlan,
        Self::Spanned,
        Self::LinedUp,
        Self::Refused,
        Self::CutShort,
    ];
}

/// How often each [`Override`] has happened, in the order of their declaration. Snapshots hold it as a list, so it can grow.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct OverrideCounts(Vec<u64>);

impl OverrideCounts {
    pub(in crate::hub) const NONE: Self = Self(Vec::new());

    fn add(&mut self, kind: Override, count: u64) {
        self.0.resize(self.0.len().max(kind as usize + 1), 0);
        self.0[kind as usize] += count;
    }

    fn get(&self, kind: Override) -> u64 {
        self.0.get(kind as usize).copied().unwrap_or_default()
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn count_override(&mut self, kind: Override, count: usize) {
        let overrides = match self.rules.saves_timing() {
            true => &mut self.state.timing.overrides,
            false => &mut *self.early_overrides,
        };
        overrides.add(kind, count as u64);
    }
}

impl Hub {
    pub(crate) fn override_count(&self, kind: Override) -> u64 {
        self.state.timing.overrides.get(kind) + self.early_overrides.get(kind)
    }
}
