//! Debug assertions on the state of a hub after each event. They hold for any events, so no worker or client can break them.
//!
//! They cover the totals, and the tasks and workers that the outputs of the event name. So their cost does not grow with the
//! state. [`Hub::audit`] checks the whole state.

use super::{CopyState, Task};
use crate::hub::Hub;
use crate::hub::entry::{Output, TaskId};
use crate::hub::lifecycle::stage::TaskStage;
use crate::hub::lifecycle::stranded_tasks::LOSS_RETRIES_MAX;
use crate::trust::{Identity, Seat};

/// The maximum number of copies and waiting tasks of a worker for which the assertions add up its reservations.
const AUDITED_COPIES_MAX: usize = 16;

impl Hub {
    /// Asserts the invariants at the end of an event with these outputs.
    pub(in crate::hub) fn assert_invariants(&self, outputs: &[Output]) {
        // This planted bug is left for the probe's checks to find.
        if !cfg!(debug_assertions) || self.rules.hub.seat_after_lease {
            return;
        }
        self.assert_totals();
        for output in outputs {
            match *output {
                Output::Notice { task, .. } => self.assert_task(task),
                Output::Assign { worker, task, attempt, copy, .. } => {
                    debug_assert!(copy.0 < self.state.next_copy, "the number of {copy:?} will be used again");
                    self.assert_worker(worker);
                    if attempt.is_some() {
                        self.assert_task(task);
                    }
                }
                Output::Revoke { copy, .. } => {
                    debug_assert!(!self.is_current(copy), "{copy:?} is revoked and current")
                }
                Output::Judged { worker, .. }
                | Output::Joined { worker }
                | Output::Lost { worker }
                | Output::Blacklisted { worker } => self.assert_worker(worker),
                _ => {}
            }
        }
    }

    fn assert_totals(&self) {
        let state = &self.state;
        let open = state.open as usize;
        let ended: u64 = state.ended.iter().sum();
        debug_assert_eq!(
            state.accepted_tasks() + state.catalogue.losses.recomputations.len() as u64,
            u64::from(state.open) + ended,
            "each task is open or has ended once"
        );
        debug_assert_eq!(state.tasks.len(), open + state.done.len(), "only finished tasks are forgotten");
        debug_assert_eq!(state.users.is_empty(), open == 0, "each open task counts for its user");
        debug_assert!(open > 0 || state.seats.is_empty(), "only open tasks have seats");
        debug_assert!(open == 0 || self.wake_at().is_some(), "open tasks have a timeout");
        debug_assert!(
            state.workers.available_count() <= state.workers.len(),
            "only registered workers have room"
        );
    }

    fn assert_task(&self, id: TaskId) {
        let Some(task) = self.state.tasks.get(&id) else { return };
        let lane = self.state.queue.lane(task.lane);
        let is_queued = lane.is_some_and(|lane| lane.queue.contains(&(task.key, id)));
        debug_assert_eq!(self.audit_task(id, task, is_queued), Ok(()));
        debug_assert!(task.stage.is_final() || lane.is_some(), "{id:?} is open without a lane");
        debug_assert!(task.stage.is_ready() || task.wanted == 0, "{id:?} cannot run, and wants workers");
        debug_assert!(
            task.attempt - self.state.free_attempts(id) <= task.spec.retries.saturating_add(LOSS_RETRIES_MAX),
            "{id:?} has too many attempts"
        );
        match task.stage {
            TaskStage::Waiting | TaskStage::Resting => {
                debug_assert!(task.votes.seats().next().is_none(), "{id:?} has votes before its attempt");
            }
            TaskStage::Validated(accepted) => {
                debug_assert_eq!(task.votes.accepted(), Some(accepted), "{id:?} has another accepted answer");
            }
            _ => debug_assert_eq!(task.votes.accepted(), None, "{id:?} has an answer, and is not validated"),
        }
        for (who, _) in task.votes.seats() {
            debug_assert_eq!(
                self.is_asked(who, id),
                task.stage.is_ready(),
                "the index of seats is wrong for {id:?}"
            );
        }
        self.assert_copies(id, task);
    }

    fn assert_copies(&self, id: TaskId, task: &Task) {
        let mut workers = Vec::new();
        for copy in &task.copies {
            let assignment = self.state.copies.get(copy);
            debug_assert_eq!(
                assignment.map(|it| it.task),
                Some(id),
                "{copy:?} belongs to the task that lists it"
            );
            let Some(assignment) = assignment else { continue };
            let who = assignment.worker;
            let occupies = self.state.workers.worker(who).is_some_and(|worker| worker.copies.contains(copy));
            debug_assert_eq!(
                occupies,
                assignment.slot != CopyState::Gone,
                "{copy:?} occupies its worker unless lost"
            );
            if assignment.attempt != task.attempt || !task.stage.is_ready() {
                debug_assert!(!self.is_current(*copy), "{copy:?} has outlived its attempt");
                continue;
            }
            debug_assert!(!workers.contains(&who), "{who:?} has {id:?} twice in one attempt");
            workers.push(who);
            let seat = task.votes.seats().find(|(seated, _)| *seated == who).map(|(_, seat)| seat);
            let expected = if assignment.slot == CopyState::Live { Seat::Asked } else { Seat::Lapsed };
            debug_assert_eq!(seat, Some(&expected), "the seat of {copy:?} follows its lease");
        }
    }

    fn assert_worker(&self, who: Identity) {
        let Some(worker) = self.state.workers.worker(who) else { return };
        debug_assert!(
            worker.free_cores <= worker.capacity.core_slots(),
            "{who:?} has more free cores than cores"
        );
        debug_assert!(worker.free_ram <= worker.capacity.ram.0, "{who:?} has more free memory than memory");
        debug_assert_eq!(
            worker.line.is_empty(),
            worker.line_cores == 0,
            "the load of {who:?} follows its line"
        );
        debug_assert!(!worker.is_barred || worker.line.is_empty(), "tasks wait for the blacklisted {who:?}");
        if worker.copies.len() + worker.line.len() <= AUDITED_COPIES_MAX {
            debug_assert_eq!(self.audit_worker(who, worker), Ok(()));
        }
    }
}
