//! What the HTTP API reads from a hub beyond its replies.

use seedbed_contract::Time;

use crate::hub::Hub;
use crate::hub::entry::{Needs, TaskId};
use crate::program::ProgramCall;
use crate::trust::{Identity, Seat};

/// What a job table needs beyond the status of a task.
#[derive(Clone, Debug)]
pub struct TaskRecord {
    /// The name of its program or service.
    pub program: String,
    /// The capacity that it occupies.
    pub needs: Needs,
    /// Its priority.
    pub priority: u32,
    /// The wall clock at its submission, or at the end of the last task that it depends on.
    pub ready: Time,
    /// Whether a copy has failed or was lost before the last one began.
    pub is_retried: bool,
    /// Whether several workers have computed it side by side.
    pub is_replicated: bool,
}

/// Whether the hub takes programs. It does once all members have said that their release knows them.
#[must_use]
pub fn takes_programs(hub: &Hub) -> bool {
    hub.rules.runs_programs()
}

/// The record of a task, if the hub remembers it.
#[must_use]
pub fn task_record(hub: &Hub, id: TaskId) -> Option<TaskRecord> {
    let task = hub.state.tasks.get(&id)?;
    let call = &task.spec.call;
    let seats = || task.votes.seats().filter(|(who, _)| *who != Identity::HUB);
    let lapsed = seats().filter(|(_, seat)| **seat == Seat::Lapsed).count();
    let ends = hub.dependencies(id).filter_map(|(other, _)| Some(hub.task(other)?.history.ended));
    Some(TaskRecord {
        program: ProgramCall::of(call).map_or_else(|| call.service.name().into(), |program| program.name),
        needs: task.spec.needs.clone(),
        priority: task.spec.priority,
        ready: ends.fold(task.history.submitted, Time::max),
        is_retried: task.attempt > 0 || (lapsed > 0 && seats().count() > 1),
        is_replicated: seats().count() - lapsed > 1,
    })
}
