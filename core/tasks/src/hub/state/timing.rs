//! When copies have started and planned tasks will start, and how often the hub has overridden its policies.
//!
//! Snapshots have this from version 6 of the decisions on.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Time};
use serde::{Deserialize, Serialize};

use super::State;
use crate::hub::dispatch::overrides::OverrideCounts;
use crate::hub::entry::CopyId;
use crate::hub::planning::plan_execution::PlannedRuns;
use crate::trust::Identity;

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Timing {
    /// The start times of copies, kept only for plans and batch policies, which estimate ends, and for time sharing, which resets them.
    pub(in crate::hub) started: OrderedMap<CopyId, Time>,
    pub(in crate::hub) turns: PlannedRuns,
    pub(in crate::hub) overrides: OverrideCounts,
}

impl State {
    /// The time left for a copy that takes `length` in all. A copy with an unknown start counts as just started.
    pub(in crate::hub) fn remaining_time(&self, copy: CopyId, length: Duration) -> Duration {
        (self.timing.started.get(&copy).copied().unwrap_or(self.now) + length).since(self.now)
    }

    pub(in crate::hub) fn cores_on(&self, copy: CopyId, who: Identity) -> Option<u32> {
        let assignment = self.copies.get(&copy)?;
        let further = self.extras.parts.get(&copy).into_iter().flatten().copied();
        let mut parts = further.chain([(assignment.worker, assignment.needs.cores)]);
        parts.find(|(worker, _)| *worker == who).map(|(_, cores)| cores)
    }
}
