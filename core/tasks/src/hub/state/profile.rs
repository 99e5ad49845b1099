//! Profiles: the facts about tasks that published workflows and job logs add to their [`Spec`](crate::hub::Spec), and the state for them.
//!
//! Checkpoints store this after the main state, because checkpoints of earlier versions end there.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Time};
use serde::{Deserialize, Serialize};

use super::State;
use crate::hub::entry::{CopyId, TaskId};
use crate::trust::Identity;

/// A task's run times and other facts, from a published workflow or a job log.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Profile {
    /// The run time that the user expects, on cores of speed 1. The queue policy `easy` relies on it.
    pub estimate: Option<Duration>,
    /// The run time on each worker: the first time is that of the first worker, and so on, wrapping around. If there are none, the work of
    /// the task and the speed of the worker decide.
    pub times: Vec<Duration>,
    /// Whether the task may take its cores on several workers at once. The first of them computes it.
    pub spans: bool,
    /// Whether the task belongs to a workflow, also if no task depends on another.
    pub in_workflow: bool,
}

impl Profile {
    /// The run time on this worker; none if its speed decides.
    #[must_use]
    pub(crate) fn time_on(&self, who: Identity) -> Option<Duration> {
        // Node 1 takes the first time. So node 0, which computes only with `hubs_compute`, takes the last one.
        let worker = (who.0 as u32 as usize + self.times.len()).saturating_sub(1);
        self.times.get(worker.checked_rem(self.times.len())?).copied()
    }
}

/// The cores that a copy occupies on a worker.
pub(in crate::hub) type WorkerCores = (Identity, u32);

/// The profiles of tasks, and the state for spanning copies, backfilling and prefetching.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct ProfileState {
    pub(in crate::hub) profiles: OrderedMap<TaskId, Profile>,
    /// The cores that each spanning copy occupies on workers other than the one that computes it.
    pub(in crate::hub) parts: OrderedMap<CopyId, Vec<WorkerCores>>,
    /// The end time of each copy, by its user's estimate. Only for `easy`.
    pub(in crate::hub) ends: OrderedMap<CopyId, Time>,
    /// The time at which the data of each planned task will have arrived at its worker.
    pub(in crate::hub) arrivals: OrderedMap<TaskId, Time>,
}

impl ProfileState {
    pub(in crate::hub) fn spans(&self, id: TaskId) -> bool {
        self.profiles.get(&id).is_some_and(|profile| profile.spans)
    }
}

impl State {
    /// Restores the profiles from a checkpoint, and marks the sub-queues of the tasks that may span workers.
    pub(in crate::hub) fn restore_profiles(&mut self, extras: ProfileState) {
        let spanning = extras.profiles.iter().filter(|(_, profile)| profile.spans);
        let lanes: Vec<_> = spanning.filter_map(|(id, _)| Some(self.tasks.get(id)?.lane)).collect();
        self.queue.mark_spanning(&lanes);
        self.extras = extras;
    }
}
