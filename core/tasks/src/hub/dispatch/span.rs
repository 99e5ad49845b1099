//! Tasks on several workers at once, as parallel jobs of clusters run.
//!
//! One worker computes the copy. The others keep cores free for it until it ends. If one of them is lost, the copy ends,
//! too, and the task needs another one.

use super::overrides::Override;
use crate::hub::Transition;
use crate::hub::entry::{CopyId, Needs, Output, TaskId};
use crate::hub::state::SlotState;
use crate::hub::state::profile::Part;

/// The maximum number of workers in a row that refuse a task.
const REFUSALS_MAX: usize = 64;

impl Transition<'_> {
    /// Assigns a task to several workers at once, if it may span them and no single one has room.
    pub(in crate::hub) fn spread(&mut self, id: TaskId) {
        for _ in 0..REFUSALS_MAX {
            let task = self.state.tasks.get(&id);
            if !task.is_some_and(|task| task.needs_workers && task.stage.is_ready()) {
                return;
            }
            let Some(parts) = self.gather(id) else { return };
            let lead = parts[0].0;
            self.parts = parts;
            if !self.give(id, lead) {
                self.refused.insert((id, lead));
            } else if self.parts.is_empty() {
                // A spot-check in the task's place would have left the parts.
                self.count(Override::Spanned, 1);
            }
            self.parts.clear();
        }
        self.count(Override::CutShort, 1);
    }

    /// Free cores for a task, on as few workers as possible. The first one can compute it.
    fn gather(&self, id: TaskId) -> Option<Vec<Part>> {
        let state = &*self.state;
        let task = state.tasks.get(&id).filter(|_| state.extras.spans(id))?;
        let needs = &task.spec.needs;
        let (mut missing, mut parts, mut end) = (needs.cores, Vec::new(), state.now);
        for (who, worker) in state.workers.idlest() {
            let has_ram = worker.free_ram >= needs.ram.0;
            if has_ram
                && worker.idle_cores() > 0
                && self.could_use(id, task, who, worker)
                && !self.holds.keep(who)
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
        if missing > 0 || reservation.is_some_and(|claim| !claim.permits(&parts, needs.ram.0, end)) {
            return None;
        }
        let lead = parts.iter().position(|(who, _)| !self.state.is_seated(*who, id))?;
        parts.swap(0, lead);
        Some(parts)
    }

    /// Frees the cores that a copy occupies on further workers.
    pub(in crate::hub) fn free_parts(&mut self, copy: CopyId) {
        let state = &mut *self.state;
        let Some(parts) = state.extras.parts.remove(&copy) else { return };
        let Some(assignment) = state.copies.get(&copy) else { return };
        for (who, cores) in parts {
            let needs = Needs { cores, ..assignment.needs.clone() };
            if state.workers.release(who, copy, &needs, assignment.work) {
                self.workers_with_room.insert(who);
            }
        }
    }

    /// Ends a copy that has lost one of its further workers.
    pub(in crate::hub) fn break_up(&mut self, copy: CopyId) {
        self.free_parts(copy);
        let Some(assignment) = self.state.copies.get(&copy) else { return };
        if matches!(assignment.slot, SlotState::Live | SlotState::Lapsed) {
            self.outputs.push(Output::Revoke { worker: assignment.worker, copy });
            self.lapse(copy, SlotState::Revoked);
        }
    }
}
