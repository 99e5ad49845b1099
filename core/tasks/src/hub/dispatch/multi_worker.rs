//! Tasks that span several workers at once, like the parallel jobs of a compute cluster.
//!
//! One worker computes the copy. The others keep cores free for it until it ends. If one of them is lost, the copy ends, too, and the task
//! needs another one.

use std::cmp::Reverse;

use seedbed_contract::Duration;

use super::overrides::Override;
use crate::hub::Transition;
use crate::hub::entry::{CopyId, Needs, Output, TaskId};
use crate::hub::state::CopyState;
use crate::hub::state::profile::WorkerCores;
use crate::trust::Identity;

/// The maximum number of tries to place one task across workers.
const REFUSALS_MAX: usize = 64;

impl Transition<'_> {
    pub(in crate::hub) fn place_across_workers(&mut self, id: TaskId) {
        for _ in 0..REFUSALS_MAX {
            let task = self.state.tasks.get(&id);
            if !task.is_some_and(|task| task.needs_workers && task.stage.is_ready()) {
                return;
            }
            let Some(parts) = self.find_cores_across_workers(id) else { return };
            let lead = parts[0].0;
            self.spanned_cores = parts;
            if !self.assign_or_spot_check(id, lead) {
                self.refused_pairs.insert((id, lead));
            } else if self.spanned_cores.is_empty() {
                // If a spot-check had replaced the task, `spanned_cores` would not have been consumed.
                self.count_override(Override::Spanned, 1);
            }
            self.spanned_cores.clear();
        }
        self.count_override(Override::CutShort, 1);
    }

    /// Finds free cores for a task on as few workers as possible. The first worker is the slowest of those that may compute the copy.
    fn find_cores_across_workers(&self, id: TaskId) -> Option<Vec<WorkerCores>> {
        let state = &*self.state;
        let task = state.tasks.get(&id).filter(|_| state.extras.spans(id))?;
        let needs = &task.spec.needs;
        let (mut missing, mut parts, mut end) = (needs.cores, Vec::new(), state.now);
        for (who, worker) in state.workers.by_most_free_cores() {
            let has_ram = worker.free_ram >= needs.ram.0;
            if has_ram
                && worker.idle_cores() > 0
                && self.could_use(id, task, who, worker)
                && !self.holds.contains(who)
            {
                let cores = worker.idle_cores().min(missing);
                missing -= cores;
                parts.push((who, cores));
                end = end.max(self.expected_end(id, task, who, worker));
            }
            if missing == 0 {
                break;
            }
        }
        let reservation = self.holds.reservation.as_ref();
        if missing > 0 || reservation.is_some_and(|claim| !claim.allows_backfill(&parts, needs.ram.0, end)) {
            return None;
        }
        let candidates = (0..parts.len()).filter(|at| !state.is_excluded(parts[*at].0, id));
        let lead = candidates.min_by_key(|at| Reverse(self.part_compute_time(id, parts[*at].0)))?;
        parts.swap(0, lead);
        Some(parts)
    }

    /// How long a worker needs for its part of a simulated job. Real calls have no parts, since one worker does all their work.
    fn part_compute_time(&self, id: TaskId, who: Identity) -> Option<Duration> {
        let is_simulated = self.state.tasks.get(&id)?.spec.call.is_stand_in();
        let worker = self.state.workers.worker(who)?;
        is_simulated.then(|| worker.compute_time(self.state.work_at_unit_speed(id, who)))
    }

    pub(super) fn work_until_slowest_part_ends(&self, id: TaskId, lead: Identity) -> Duration {
        if let Some(slowest) =
            self.spanned_cores.iter().filter_map(|(who, _)| self.part_compute_time(id, *who)).max()
            && Some(slowest) > self.part_compute_time(id, lead)
            && let Some(worker) = self.state.workers.worker(lead)
        {
            return worker.capacity.does(slowest);
        }
        self.state.work_at_unit_speed(id, lead)
    }

    pub(in crate::hub) fn free_lent_cores(&mut self, copy: CopyId) {
        let state = &mut *self.state;
        let Some(parts) = state.extras.parts.remove(&copy) else { return };
        let Some(assignment) = state.copies.get(&copy) else { return };
        for (who, cores) in parts {
            let needs = Needs { cores, ..assignment.needs.clone() };
            if state.workers.release(who, copy, &needs, assignment.work) {
                self.available_workers.insert(who);
                self.changed_worker_queues.extend(self.rules.sends_ahead().then_some(who));
            }
        }
    }

    /// Revokes a copy that has lost one of the workers that lent it cores.
    pub(in crate::hub) fn revoke_spanning_copy(&mut self, copy: CopyId) {
        self.free_lent_cores(copy);
        let Some(assignment) = self.state.copies.get(&copy) else { return };
        if matches!(assignment.slot, CopyState::Live | CopyState::Lapsed) {
            self.outputs.push(Output::Revoke { worker: assignment.worker, copy });
            self.expire_lease(copy, CopyState::Revoked);
        }
    }
}
