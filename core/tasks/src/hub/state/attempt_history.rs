//! The failures, free attempts and reruns of a task, since version 7 of the decisions. Most simulated tasks have no such record.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::Time;
use serde::{Deserialize, Serialize};

use super::{State, Task};
use crate::call::{Call, ServiceCall, stand_in};
use crate::hub::{CopyId, Hub, TaskId, TaskStage};
use crate::program::{FailureKind, ProgramCall};
use crate::trust::Identity;

/// The size up to which an input is never dropped. Dropping it would free about as much as an [`AttemptHistory`] takes.
const KEPT_INPUT_BYTES_MAX: usize = 256;

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct AttemptHistory {
    /// The task's failures, with at most one record for each worker.
    pub(in crate::hub) setbacks: Vec<FailureAtWorker>,
    /// The number of attempts that have cost no retry.
    pub(in crate::hub) free_attempts: u32,
    /// The number of free attempts that ended because the task could not start, or had lost its data.
    pub(in crate::hub) unstarted_attempts: u32,
    /// The program run whose log is most useful: the latest to end in its own attempt, or else the first to end.
    pub(in crate::hub) last_run: Option<Run>,
    /// The task that runs this one again.
    pub(in crate::hub) rerun: Option<TaskId>,
    /// A fingerprint of the dropped input: the answer that a stand-in service gives for it.
    fingerprint: Option<Box<[u8]>>,
}

/// The failures of a task at one worker. All fields but `count` describe the latest failure.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct FailureAtWorker {
    pub(in crate::hub) worker: Identity,
    pub(in crate::hub) count: u32,
    pub(in crate::hub) kind: FailureKind,
    pub(in crate::hub) at: Time,
    /// The attempt that failed. `None` if the failure is inherited from the task that this one runs again.
    pub(in crate::hub) attempt: Option<u32>,
}

/// A run of a program.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Run {
    /// The worker that has the run's log.
    pub worker: Identity,
    /// The run's copy, whose number is in the name of the log.
    pub copy: CopyId,
}

impl Task {
    /// Whether the task is validated or cancelled, and its input is long enough to drop. No HTTP route returns an input, and before version
    /// 8 of the decisions only a failed task can run again.
    pub(in crate::hub) fn has_droppable_input(&self) -> bool {
        matches!(self.stage, TaskStage::Validated(_) | TaskStage::Cancelled)
            && self.spec.call.argument_length() > KEPT_INPUT_BYTES_MAX
    }
}

impl State {
    pub(in crate::hub) fn attempt_history_mut(&mut self, id: TaskId) -> &mut AttemptHistory {
        debug_assert!(self.tasks.get(&id).is_some(), "the trail of {id:?} would stay for ever");
        if self.trails.get(&id).is_none() {
            self.trails.insert(id, AttemptHistory::default());
        }
        self.trails.get_mut(&id).expect("it was just inserted")
    }

    pub(in crate::hub) fn failures_of(&self, id: TaskId) -> &[FailureAtWorker] {
        self.trails.get(&id).map_or(&[], |trail| &trail.setbacks)
    }

    pub(in crate::hub) fn free_attempts(&self, id: TaskId) -> u32 {
        self.trails.get(&id).map_or(0, |trail| trail.free_attempts)
    }

    pub(in crate::hub) fn unstarted_attempts(&self, id: TaskId) -> u32 {
        self.trails.get(&id).map_or(0, |trail| trail.unstarted_attempts)
    }

    pub(in crate::hub) fn has_dropped_input(&self, id: TaskId) -> bool {
        self.trails.get(&id).is_some_and(|trail| trail.fingerprint.is_some())
    }

    /// Frees the input of a task that has ended, unless it is short or still needed. The values of a program stay.
    pub(in crate::hub) fn drop_input(&mut self, id: TaskId) {
        if let Some(task) = self.tasks.get(&id).filter(|task| task.has_droppable_input()) {
            self.attempt_history_mut(id).fingerprint = Some(stand_in(&task.spec.call.argument()).into());
            self.clear_input(id);
        }
    }

    pub(in crate::hub) fn clear_input(&mut self, id: TaskId) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        task.spec.call = Arc::new(match &*task.spec.call {
            Call::Service(call) => Call::Service(ServiceCall { argument: Bytes::new(), ..*call }),
            Call::Program(program, limits) => {
                Call::Program(ProgramCall { input: Bytes::new(), ..program.clone() }, *limits)
            }
            Call::EndOfRun => return,
        });
        // The remaining copies are lost or revoked, so they are never sent again.
        for copy in &task.copies {
            if let Some(assignment) = self.copies.get_mut(copy) {
                assignment.call = Arc::clone(&task.spec.call);
            }
        }
    }
}

impl Hub {
    /// Whether the accepted answer of a task is the one that a stand-in gives.
    pub(crate) fn has_stand_in_answer(&self, id: TaskId) -> bool {
        let Some(answer) = self.answer(id).map(Self::text) else { return false };
        match self.state.trails.get(&id).and_then(|trail| trail.fingerprint.as_deref()) {
            Some(fingerprint) => answer == fingerprint,
            None => answer == stand_in(&self.state.tasks[&id].spec.call.argument()),
        }
    }
}
