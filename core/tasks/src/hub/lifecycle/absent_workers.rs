//! Workers that are lost and may return. A worker that returns without having restarted brings its copies back.

use seedbed_contract::{Duration, Time};

use crate::call::TIME_MAX;
use crate::hub::state::incidents::AbsentWorker;
use crate::hub::state::orphaned_runs::{OrphanState, OrphanedRun};
use crate::hub::state::workers::Worker;
use crate::hub::state::{Alarm, CopyState, State, Task};
use crate::hub::{Capacity, CopyId, Hub, Output, TaskId, Transition};
use crate::trust::{Identity, Validation};

/// The grace period for a lost worker. A shorter disconnection must not repeat a native program, nor send all retries to a broken worker
/// that stays connected. After this time, the lost worker may be gone for good.
pub(in crate::hub) const ABSENCE_GRACE: Duration = Duration::from_secs(45);

impl Hub {
    /// Records the incarnation of a lost worker: the random number that it drew when it started.
    pub(crate) fn set_lost_incarnation(&mut self, who: Identity, incarnation: Option<u64>) {
        if let Some(absence) = self.state.incidents.absences.get_mut(&who) {
            absence.begun = incarnation;
        }
    }

    /// Whether a later copy runs the same program in place of this one. If so, a worker that has never received this one must not begin it.
    pub(crate) fn is_superseded(&self, copy: CopyId) -> bool {
        let Some(id) = self.state.copies.get(&copy).map(|assignment| assignment.task) else { return false };
        let Some(task) = self.state.tasks.get(&id) else { return false };
        // The later copy may have ended already.
        let is_overlapped =
            self.state.strays.overlapped.get(&id).into_iter().flatten().any(|run| run.copy == copy);
        self.rules.tracks_incidents()
            && task.spec.call.is_program()
            && task.spec.validation == Some(Validation::None)
            && (is_overlapped || task.copies.iter().any(|other| *other > copy && self.is_current(*other)))
    }

    pub(crate) fn lost_incarnation(&self, who: Identity) -> Option<u64> {
        self.state.incidents.absences.get(&who)?.begun
    }
}

impl State {
    /// The absent workers whose return would help a task, the latest loss first.
    pub(in crate::hub) fn awaited_workers<'a>(
        &'a self,
        id: TaskId,
        task: &'a Task,
    ) -> impl Iterator<Item = (Identity, &'a AbsentWorker)> {
        let needs = &task.spec.needs;
        let may_span = self.extras.spans(id) && {
            let known = self.known_capacities().filter(|capacity| capacity.fits(needs, 1));
            known.map(|capacity| u64::from(capacity.cores)).sum::<u64>() >= needs.cores.into()
        };
        let cores = if may_span { 1 } else { needs.cores };
        self.incidents.recent_absences().filter(move |(who, absence)| {
            absence.capacity.fits(needs, cores)
                && self.may_still_run(*who, id, task)
                && self.is_trusted(*who, task.spec.trust)
                && !self.book.standing(*who).blacklisted
        })
    }

    /// The lost workers within their grace period that may still run the current attempt of a task.
    pub(in crate::hub) fn lost_workers_running(
        &self,
        task: &Task,
    ) -> impl Iterator<Item = (Identity, &AbsentWorker)> {
        task.copies.iter().filter_map(|copy| {
            let assignment = self.copies.get(copy).filter(|it| it.attempt == task.attempt)?;
            let absence = self.incidents.absences.get(&assignment.worker)?;
            (absence.grace_until > self.now && absence.copies.contains(copy))
                .then_some((assignment.worker, absence))
        })
    }

    /// The time until which a task waits for absent workers, if it allows each this long from its loss. `None` if that has passed.
    pub(super) fn absence_deadline(&self, id: TaskId, task: &Task, time: Duration) -> Option<Time> {
        let (_, latest) = self.awaited_workers(id, task).next()?;
        Some(latest.since + time).filter(|until| *until > self.now)
    }

    pub(in crate::hub) fn known_capacities(&self) -> impl Iterator<Item = &Capacity> {
        let registered = self.workers.iter().map(|(_, worker)| &worker.capacity);
        registered.chain(self.incidents.absences.values().map(|absence| &absence.capacity))
    }
}

impl Transition<'_> {
    /// Records a lost worker as absent, and forgets absences that are too old or too many.
    pub(super) fn begin_absence(&mut self, who: Identity, worker: &Worker) {
        if !self.rules.tracks_incidents() {
            return;
        }
        let now = self.state.now;
        let incidents = &mut self.state.incidents;
        let retention = self.rules.hub.patience.max(TIME_MAX);
        while let Some(&(since, earliest)) = incidents.losses.first()
            && (since + retention < now || incidents.losses.len() >= self.rules.hub.workers as usize)
        {
            incidents.end_absence(earliest);
            incidents.failures.remove(&earliest);
        }
        let copies = worker.copies.iter().copied().collect();
        let grace_until = now + ABSENCE_GRACE.min(self.rules.hub.patience);
        if !incidents.failures.is_empty() {
            self.state.alarms.insert((grace_until, Alarm::Grace));
        }
        let absence =
            AbsentWorker { since: now, grace_until, capacity: worker.capacity.clone(), begun: None, copies };
        let earlier = incidents.absences.insert(who, absence);
        debug_assert!(earlier.is_none(), "{who:?} was both registered and absent");
        incidents.losses.insert((now, who));
    }

    /// Forgets an absent worker, so that tasks wait only for the orphaned runs that it may still have.
    pub(in crate::hub) fn forget_absence(&mut self, who: Identity) {
        if self.rules.tracks_orphaned_runs() && self.state.incidents.end_absence(who).is_some() {
            self.state.incidents.failures.remove(&who);
            self.mark_queue_for_review();
        }
    }

    /// Registers a lost worker that has not restarted, with its copies. Its heartbeats show any that it has never received.
    pub(in crate::hub) fn readmit_worker(&mut self, who: Identity, capacity: &Capacity) {
        if let Some(absence) = self.insert_worker(who, capacity) {
            absence.copies.into_iter().for_each(|copy| self.restore_lost_copy(who, copy));
        }
        // This comes last, because a quarantined worker could not reserve capacity for the restored copies.
        self.state.index_quarantines(who);
    }

    fn restore_lost_copy(&mut self, who: Identity, copy: CopyId) {
        let state = &mut *self.state;
        let Some(assignment) = state.copies.get_mut(&copy) else { return };
        let id = assignment.task;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        let is_lost = assignment.worker == who && assignment.slot == CopyState::Gone;
        if !is_lost || !state.workers.reserve(who, copy, &assignment.needs, assignment.work) {
            return;
        }
        // A copy that spanned workers has given up their cores.
        let has_all_cores = assignment.needs.cores == task.spec.needs.cores;
        if state.strays.is_superseded(copy)
            || !(has_all_cores && task.stage.is_ready() && task.attempt == assignment.attempt)
        {
            assignment.slot = CopyState::Revoked;
            if self.rules.relies_on_permits() {
                // Its task has not waited for it, so it must stay suspended until it is killed.
                state
                    .strays
                    .all_mut()
                    .filter(|orphan| orphan.run.copy == copy)
                    .for_each(OrphanedRun::supersede);
            }
            self.set_orphan_state(copy, OrphanState::Connected);
            if !self.state.strays.must_run_to_end(copy) {
                self.outputs.push(Output::Revoke { worker: who, copy });
            }
            return;
        }
        // Unless it is superseded, the copy gets a lease again even if another one has replaced it, because it is probably further along.
        assignment.slot = CopyState::Live;
        task.votes.resume(who);
        task.live += 1;
        let bytes = assignment.data.0.saturating_add(task.spec.output.0);
        let assignment = assignment.clone();
        self.state.strays.remove(|run| run.copy == copy);
        self.grant_lease(copy, &assignment, bytes);
        self.notify_assigned(id, who);
        self.apply_verdict(id);
    }
}
