//! Orphaned runs: runs of native programs that hold no lease, but may still have side effects. Stored since version 8 of the decisions.

use seedbed_contract::Time;
use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Serialize};

use super::attempt_history::Run;
use super::wait_reasons::worker_names;
use super::{CopyState, State, Task};
use crate::hub::{CopyId, Hub, Rules, TaskId};
use crate::trust::Identity;

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct OrphanedRuns {
    /// The orphaned runs by their task, or by the latest task that runs it again. No list is empty.
    pub(in crate::hub) by_task: OrderedMap<TaskId, Vec<OrphanedRun>>,
    /// Before version 11 of the decisions: the runs that were unconfirmed when their task was started again.
    pub(in crate::hub) overlapped: OrderedMap<TaskId, Vec<Run>>,
    /// The time of the next check of orphaned runs. At most one [`Alarm::Strays`](super::Alarm::Strays) is set.
    pub(in crate::hub) looks_at: Option<Time>,
    /// The wall clock when version 8 of the decisions took effect. Earlier versions dropped the inputs of cancelled tasks.
    pub(in crate::hub) since: Time,
}

/// A program run that holds no lease, and whose end has not been reported.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct OrphanedRun {
    pub(in crate::hub) run: Run,
    pub(in crate::hub) state: OrphanState,
    /// Whether the run was cancelled or superseded. Only then is it stopped, because a killed program may remove or truncate the files of another run.
    pub(in crate::hub) is_cancelled: bool,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) enum OrphanState {
    /// The run's worker is lost, or its lease has expired. The task waits for a report.
    Awaited { since: Time },
    /// The wait for a report has timed out, so the task may start again.
    Unconfirmed,
    /// The run's worker is registered, and will report its end. The task waits for that.
    Connected,
    /// The run is suspended, and has lost its task. It never gets a permit again.
    Superseded,
}

impl OrphanedRun {
    fn is_awaited(&self) -> bool {
        matches!(self.state, OrphanState::Awaited { .. } | OrphanState::Connected)
    }

    /// Gives up the run for good, unless its task still waits for it.
    pub(in crate::hub) fn supersede(&mut self) {
        if !self.is_awaited() {
            (self.state, self.is_cancelled) = (OrphanState::Superseded, true);
        }
    }
}

impl OrphanedRuns {
    pub(in crate::hub) fn of_task(&self, id: TaskId) -> impl Iterator<Item = &OrphanedRun> {
        self.by_task.get(&id).into_iter().flatten()
    }

    pub(in crate::hub) fn all_mut(&mut self) -> impl Iterator<Item = &mut OrphanedRun> {
        self.by_task.values_mut().flatten()
    }

    pub(in crate::hub) fn blocking_runs(&self, id: TaskId) -> impl Iterator<Item = Run> {
        self.of_task(id).filter(|stray| stray.is_awaited()).map(|stray| stray.run)
    }

    fn state_of(&self, copy: CopyId) -> Option<OrphanState> {
        self.by_task.values().flatten().find(|stray| stray.run.copy == copy).map(|stray| stray.state)
    }

    pub(in crate::hub) fn is_superseded(&self, copy: CopyId) -> bool {
        self.state_of(copy) == Some(OrphanState::Superseded)
    }

    /// Removes the matching runs, which have ended or hold a lease again. Returns their tasks.
    pub(in crate::hub) fn remove(&mut self, is_meant: impl Fn(Run) -> bool) -> Vec<TaskId> {
        let mut tasks = Vec::new();
        self.by_task.retain(|id, strays| {
            if strays.extract_if(.., |stray| is_meant(stray.run)).count() > 0 {
                tasks.push(*id);
            }
            !strays.is_empty()
        });
        tasks
    }

    pub(in crate::hub) fn must_run_to_end(&self, copy: CopyId) -> bool {
        self.by_task.values().flatten().any(|stray| stray.run.copy == copy && !stray.is_cancelled)
    }

    pub(in crate::hub) fn forget(&mut self, id: TaskId) {
        self.by_task.remove(&id);
        self.overlapped.remove(&id);
    }
}

impl State {
    /// Whether a copy at a registered worker is the run of a program that must neither overlap with another nor be stopped.
    pub(in crate::hub) fn has_side_effects(&self, copy: CopyId) -> bool {
        self.copies.get(&copy).filter(|it| it.call.is_program()).is_some_and(|assignment| {
            let worker = self.workers.worker(assignment.worker);
            worker.is_some_and(|worker| !worker.capacity.is_idempotent(assignment.needs.program()))
        })
    }

    pub(in crate::hub) fn has_connected_run_with_side_effects(&self, id: TaskId, task: &Task) -> bool {
        let is_live = |copy: &CopyId| self.copies.get(copy).is_some_and(|it| it.slot == CopyState::Live);
        task.copies.iter().any(|copy| is_live(copy) && self.has_side_effects(*copy))
            || self.strays.of_task(id).any(|stray| stray.state == OrphanState::Connected)
    }

    pub(super) fn overlapping_runs_warning(&self, id: TaskId, task: &Task, rules: &Rules) -> Option<String> {
        let overlapped = self.strays.overlapped.get(&id).into_iter().flatten().map(|run| run.worker);
        let overlap = worker_names(overlapped).map(|workers| {
            format!("it was started again while {workers} was away, so its runs may overlap: check its files")
        });
        // For an open task, the reason of its wait already names the other runs.
        let (connected, silent): (Vec<&OrphanedRun>, Vec<&OrphanedRun>) = self
            .strays
            .of_task(id)
            .filter(|stray| stray.is_awaited() || !rules.relies_on_permits())
            .filter(|stray| task.stage.is_final() || stray.state == OrphanState::Unconfirmed)
            .partition(|stray| stray.state == OrphanState::Connected);
        let unconfirmed = worker_names(silent.iter().map(|stray| stray.run.worker))
            .map(|workers| format!("its run on {workers} is unconfirmed, and may still have effects"));
        let running =
            worker_names(connected.iter().filter(|stray| !stray.is_cancelled).map(|stray| stray.run.worker))
                .map(|workers| format!("its run on {workers} has not ended"));
        let sentences: Vec<String> = [overlap, unconfirmed, running].into_iter().flatten().collect();
        (!sentences.is_empty()).then(|| sentences.join("; "))
    }
}

impl Hub {
    /// Whether a worker, registered or lost, may be running a program that must not overlap with another run.
    pub(crate) fn has_native_runs(&self, who: Identity) -> bool {
        let mut copies = self.state.workers.worker(who).into_iter().flat_map(|worker| worker.copies.iter());
        self.rules.tracks_orphaned_runs()
            && (copies.any(|copy| self.state.has_side_effects(*copy))
                || self.state.strays.by_task.values().flatten().any(|stray| stray.run.worker == who))
    }

    /// Whether a registered worker may start a copy. If the hub gives the copy up later, it waits for the end of this permit.
    pub(crate) fn permits_start(&self, who: Identity, copy: CopyId) -> bool {
        self.is_current(copy) && self.permits_run(who, copy)
    }

    /// Whether a registered worker may go on with a copy that it has started, if only to end it.
    pub(crate) fn permits_run(&self, who: Identity, copy: CopyId) -> bool {
        let state = &self.state;
        let Some(assignment) = state.assignment(copy).filter(|it| it.worker == who) else { return false };
        let task = state.tasks.get_open(&assignment.task);
        task.is_none_or(|task| state.wait_after_restore(task).is_none())
            && state
                .strays
                .state_of(copy)
                .map_or_else(|| self.is_current(copy), |it| it == OrphanState::Connected)
    }

    /// Whether a worker must be left to finish a copy whose result the hub no longer needs.
    pub(crate) fn must_run_to_end(&self, copy: CopyId) -> bool {
        self.state.strays.must_run_to_end(copy)
    }
}
