//! Orphaned runs: native programs that may still run without a lease. The hub keeps each task to one run at a time.
//!
//! A lost worker may only be disconnected, while its programs go on. So their tasks wait until that worker reports or restarts, or until
//! [`ABSENCE_GRACE`] is over. By then, the run's permit has ended, and its worker has suspended it. If it returns before a second run is
//! assigned, it continues. Otherwise it is superseded, and is killed. Before version 11 of the decisions, both runs go on to their end.
//!
//! The wait counts only time in which the hub could hear the worker. It begins anew after each outage of the hub: a new term, a stall, or a
//! time without any registered worker.

use seedbed_contract::{Duration, Time};

use super::absent_workers::ABSENCE_GRACE;
use crate::hub::state::attempt_history::Run;
use crate::hub::state::orphaned_runs::{OrphanState, OrphanedRun};
use crate::hub::state::{Alarm, CopyState, Task};
use crate::hub::{CopyId, TaskId, Transition};
use crate::trust::Identity;

/// The period of the timeout that the hub sets while it awaits an orphaned run. A late timeout shows that the hub has stalled.
const ORPHAN_CHECK_PERIOD: Duration = Duration::from_secs(1);
const STALL_THRESHOLD: Duration = Duration::from_secs(2);

impl Transition<'_> {
    pub(super) fn is_exclusive_run(&self, copy: CopyId) -> bool {
        self.rules.tracks_orphaned_runs() && self.state.has_side_effects(copy)
    }

    /// Records an exclusive run that holds no lease as orphaned, or updates its state.
    fn record_orphan(&mut self, copy: CopyId, state: OrphanState) {
        let Some(assignment) = self.state.copies.get(&copy) else { return };
        let id = assignment.task;
        let run = Run { worker: assignment.worker, copy };
        if !self.set_orphan_state(copy, state) {
            self.state.strays.by_task.entry(id).or_default().push(OrphanedRun {
                run,
                state,
                is_cancelled: false,
            });
        }
    }

    /// Sets the state of an orphaned run. Returns false if the copy is not orphaned.
    pub(super) fn set_orphan_state(&mut self, copy: CopyId, state: OrphanState) -> bool {
        self.state
            .strays
            .all_mut()
            .find(|orphan| orphan.run.copy == copy)
            .map(|orphan| {
                if orphan.state != OrphanState::Superseded {
                    orphan.state = state;
                }
            })
            .is_some()
    }

    pub(super) fn await_orphaned_run(&mut self, copy: CopyId) {
        self.record_orphan(copy, OrphanState::Awaited { since: self.state.now });
        self.schedule_orphan_check();
    }

    /// Whether a task that has its answer must wait for another run of its program on a connected worker.
    pub(super) fn awaits_other_run(&self, id: TaskId, task: &Task) -> bool {
        self.rules.tracks_orphaned_runs()
            && task.spec.call.is_program()
            && self.state.has_connected_run_with_side_effects(id, task)
    }

    /// Records the leased exclusive runs of an ending attempt as orphaned. If the task is cancelled, marks all its orphans so.
    pub(super) fn orphan_running_copies(&mut self, id: TaskId, is_cancelled: bool) {
        let Some(task) = self.state.tasks.get(&id).filter(|task| task.spec.call.is_program()) else { return };
        for copy in task.copies.clone() {
            if self.is_exclusive_run(copy)
                && self.state.copies.get(&copy).is_some_and(|it| it.slot == CopyState::Live)
            {
                self.record_orphan(copy, OrphanState::Connected);
            }
        }
        for orphan in self.state.strays.by_task.get_mut(&id).into_iter().flatten() {
            orphan.is_cancelled |= is_cancelled;
        }
    }

    /// Forgets an orphaned run that has ended. The callers are in the middle of other changes, so its task is reviewed afterwards.
    pub(super) fn remove_orphan(&mut self, copy: CopyId) {
        for id in self.state.strays.remove(|run| run.copy == copy) {
            self.state.alarms.insert((self.state.now, Alarm::Review(id)));
        }
    }

    /// Forgets the orphaned runs of a worker that has restarted or shut down. A node waits for its earlier runs before it starts.
    pub(super) fn remove_orphans_of(&mut self, who: Identity) {
        for id in self.state.strays.remove(|run| run.worker == who) {
            self.apply_verdict(id);
        }
    }

    /// Records that the run which a task has just been given replaces its orphaned runs.
    pub(in crate::hub) fn replace_orphaned_runs(&mut self, id: TaskId) {
        let strays = &mut self.state.strays;
        if self.rules.relies_on_permits() {
            debug_assert!(strays.blocking_runs(id).next().is_none(), "{id:?} starts while a run may act");
            return strays.by_task.get_mut(&id).into_iter().flatten().for_each(OrphanedRun::supersede);
        }
        for orphan in strays.by_task.get_mut(&id).into_iter().flatten() {
            // If this run were stopped on its return, it could remove what the new run has written.
            orphan.is_cancelled = false;
            let runs = strays.overlapped.entry(id).or_default();
            if !runs.contains(&orphan.run) {
                runs.push(orphan.run);
            }
        }
    }

    /// Restarts all waits for orphaned runs, because the hub can hear workers again after an outage.
    pub(super) fn restart_orphan_waits(&mut self) {
        let now = self.state.now;
        for orphan in self.state.strays.all_mut() {
            if let OrphanState::Awaited { since } = &mut orphan.state {
                *since = now;
            }
        }
        self.schedule_orphan_check();
    }

    /// Ends the waits for orphaned runs that are over. If the timeout fires long after `due`, restarts all waits instead.
    pub(super) fn on_orphan_timeout(&mut self, due: Time) {
        self.state.strays.looks_at = None;
        let now = self.state.now;
        let wait = self.orphan_wait_time();
        if now.since(due) > STALL_THRESHOLD {
            return self.restart_orphan_waits();
        }
        let mut released = Vec::new();
        for (id, strays) in self.state.strays.by_task.iter_mut() {
            for orphan in strays {
                if matches!(orphan.state, OrphanState::Awaited { since } if since + wait <= now) {
                    orphan.state = OrphanState::Unconfirmed;
                    released.push(*id);
                }
            }
        }
        released.into_iter().for_each(|id| self.apply_verdict(id));
        self.schedule_orphan_check();
    }

    /// How long the hub awaits an orphaned run. Without workers, it waits at least `patience`: the hub itself may be cut off, and the first
    /// worker to return must not get the tasks of all others.
    fn orphan_wait_time(&self) -> Duration {
        if self.state.workers.len() == 0 { ABSENCE_GRACE.max(self.rules.hub.patience) } else { ABSENCE_GRACE }
    }

    fn schedule_orphan_check(&mut self) {
        let wait = self.orphan_wait_time();
        let state = &mut *self.state;
        let ends = state.strays.by_task.values().flatten().filter_map(|orphan| match orphan.state {
            OrphanState::Awaited { since } => Some(since + wait),
            OrphanState::Unconfirmed | OrphanState::Connected | OrphanState::Superseded => None,
        });
        // The first worker restarts all waits, so until then the log may stay idle.
        let next = ends
            .min()
            .map(|end| if state.workers.len() == 0 { end } else { end.min(state.now + ORPHAN_CHECK_PERIOD) });
        // An earlier timeout stays, because it may be about to show a stall.
        if let Some(next) = next.filter(|next| state.strays.looks_at.is_none_or(|at| *next < at)) {
            if let Some(later) = state.strays.looks_at.replace(next) {
                state.alarms.remove(&(later, Alarm::Strays));
            }
            state.alarms.insert((next, Alarm::Strays));
        }
    }
}
