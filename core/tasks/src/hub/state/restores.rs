//! What follows from a restore of the hub's log. Stored since version 11 of the decisions.
//!
//! A restored hub has forgotten what it did after its backup. Clients may hold the numbers of later tasks, so the numbers jump. Workers may
//! run programs of which it knows nothing, so programs wait until the permits of those runs have ended.

use std::ops::Range;

use seedbed_contract::Time;
use serde::{Deserialize, Serialize};

use super::{Alarm, State, Task};
use crate::hub::data::recomputation::RESTORED_NUMBERS;
use crate::hub::lifecycle::absent_workers::ABSENCE_GRACE;
use crate::hub::{Hub, TaskId, Transition};

/// A restore raises the indexes of the log to the time in microseconds. Otherwise, the hub sees all but a few entries in a row.
const INDEX_JUMP_MIN: u64 = 100_000;
/// No log reaches this index without a restore.
const RAISED_INDEX_MIN: u64 = 1 << 40;
/// So a number is used twice only if the hub has accepted over 10,000 tasks a second, on average, between two restores.
const INDEXES_PER_TASK: u64 = 100;
/// A wrong clock must leave room for further tasks.
const FIRST_TASK_MAX: u64 = RESTORED_NUMBERS.end - (1 << 40);

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Restores {
    /// The index of the latest entry of the log, if the hub has seen one under these decisions.
    last_index: Option<u64>,
    /// The numbers of tasks that were skipped, in ascending order.
    skipped: Vec<Range<u64>>,
    /// Until then, no program may act. That includes new tasks, because a user may submit a lost one again.
    programs_wait_until: Time,
}

impl State {
    pub(in crate::hub) fn accepted_tasks(&self) -> u64 {
        self.next_task - self.restores.skipped.iter().map(|gap| gap.end - gap.start).sum::<u64>()
    }

    /// The end of a task's wait for a run that the hub may have forgotten, if it waits.
    pub(in crate::hub) fn wait_after_restore(&self, task: &Task) -> Option<Time> {
        let until = self.restores.programs_wait_until;
        let is_idempotent =
            || self.known_capacities().any(|capacity| capacity.is_idempotent(task.spec.needs.program()));
        (self.now < until && task.spec.call.is_program() && !is_idempotent()).then_some(until)
    }
}

impl Hub {
    /// Notes the index of the entry that comes next. Returns whether the log was restored before it.
    pub(crate) fn note_index(&mut self, index: u64) -> bool {
        self.rules.tracks_restores()
            && match self.state.restores.last_index.replace(index) {
                Some(last) => index.saturating_sub(last) >= INDEX_JUMP_MIN,
                // A backup of an earlier release gets these decisions only after its restore.
                None => index >= RAISED_INDEX_MIN,
            }
    }

    /// The number that the next task gets.
    #[must_use]
    pub const fn next_task(&self) -> TaskId {
        TaskId(self.state.next_task)
    }

    /// The numbers of tasks that restores have skipped, in ascending order.
    #[must_use]
    pub fn skipped_numbers(&self) -> &[Range<u64>] {
        &self.state.restores.skipped
    }

    /// The lowest number from `from` on that was not skipped.
    pub(crate) fn first_unskipped(&self, from: TaskId) -> TaskId {
        let skip = |number, gap: &Range<u64>| if gap.contains(&number) { gap.end } else { number };
        TaskId(self.skipped_numbers().iter().fold(from.0, skip))
    }

    /// Whether the hub has accepted a task with this number. It may have forgotten the task since.
    pub(crate) fn has_accepted(&self, id: TaskId) -> bool {
        id < self.next_task() && self.first_unskipped(id) == id
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn on_restored(&mut self, index: u64) {
        let state = &mut *self.state;
        let first =
            (RESTORED_NUMBERS.start + index / INDEXES_PER_TASK).min(FIRST_TASK_MAX).max(state.next_task);
        state.restores.skipped.push(state.next_task..first);
        state.next_task = first;
        let is_ready_program = |task: &Task| task.stage.is_ready() && task.spec.call.is_program();
        let programs =
            state.tasks.iter().filter(|(_, task)| task.as_open_task().is_some_and(is_ready_program));
        let programs: Vec<TaskId> = programs.map(|(id, _)| id).collect();
        state.restores.programs_wait_until = state.now + ABSENCE_GRACE;
        if !programs.is_empty() {
            // The hub's clock advances only with its entries.
            state.alarms.insert((state.restores.programs_wait_until, Alarm::Grace));
        }
        programs.into_iter().for_each(|id| self.apply_verdict(id));
    }
}
