//! What the HTTP API reads from a hub beyond its replies.

use std::sync::Arc;

use seedbed_contract::Time;

use super::CopyState;
use super::attempt_history::Run;
use super::wait_reasons::{Wait, join_first_few};
use crate::call::Call;
use crate::cluster::hub_node::node;
use crate::hub::Hub;
use crate::hub::entry::{Capacity, Needs, TaskId};
use crate::program::{LACKS_PREFIX, ProgramCall};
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
pub fn accepts_programs(hub: &Hub) -> bool {
    hub.rules.runs_programs()
}

/// The record of a task, if the hub remembers it.
#[must_use]
pub fn task_record(hub: &Hub, id: TaskId) -> Option<TaskRecord> {
    let task = hub.state.tasks.get(&id)?;
    let call = &task.spec.call;
    let seats = || task.votes.seats().filter(|(who, _)| *who != Identity::HUB);
    let lapsed = seats().filter(|(_, seat)| **seat == Seat::Lapsed).count();
    let is_overlapped = hub.state.strays.overlapped.contains_key(&id);
    let ends = hub.dependencies(id).filter_map(|(other, _)| Some(hub.task(other)?.history.ended));
    Some(TaskRecord {
        program: ProgramCall::of(call).map_or_else(|| call.service.name().into(), |program| program.name),
        needs: task.spec.needs.clone(),
        priority: task.spec.priority,
        ready: ends.fold(task.history.submitted, Time::max),
        is_retried: task.attempt > 0 || is_overlapped || (lapsed > 0 || task.has_lost) && seats().count() > 1,
        is_replicated: !is_overlapped && seats().count() - lapsed > 1,
    })
}

/// Whether the hub takes declared values and reruns. It does once all members have said that their release knows them.
#[must_use]
pub fn supports_reruns(hub: &Hub) -> bool {
    hub.rules.tracks_incidents()
}

/// Whether a registered or an absent worker has this tag.
#[must_use]
pub fn knows_tag(hub: &Hub, tag: &str) -> bool {
    hub.state.known_capacities().any(|capacity| capacity.tags.iter().any(|own| own == tag))
}

/// What the frozen status of a task lacks.
#[derive(Clone, Debug)]
pub struct TaskDetails {
    /// Its call, perhaps without the input.
    pub call: Arc<Call>,
    /// The run of its program that has decided it, or else the latest one that has ended.
    pub run: Option<Run>,
    /// The workers that have it under a lease.
    pub workers: Vec<Identity>,
    /// Names runs that may overlap, or whose ends are unconfirmed.
    pub warning: Option<String>,
    /// Its latest successor, if it was run again.
    pub rerun: Option<TaskId>,
    /// Why it does not run.
    pub wait: Option<Wait>,
}

/// The details of a task, if the hub remembers it.
#[must_use]
pub fn task_details(hub: &Hub, id: TaskId) -> Option<TaskDetails> {
    let state = &hub.state;
    let task = state.tasks.get(&id)?;
    let copies = task.copies.iter().filter_map(|copy| state.copies.get(copy));
    Some(TaskDetails {
        workers: copies.filter(|it| it.slot == CopyState::Live).map(|it| it.worker).collect(),
        warning: state.warning_of(id, task),
        call: Arc::clone(&task.spec.call),
        run: state.trails.get(&id).and_then(|trail| trail.last_run),
        rerun: state.rerun_chain(id).skip(1).last(),
        wait: state.wait_reason(id, task),
    })
}

/// What the frozen status of a worker lacks.
#[derive(Clone, Debug, Default)]
pub struct WorkerDetails {
    /// The number of its copies that have failed.
    pub failures: u64,
    /// The programs from which it rests, or for which it is on trial.
    pub rested: Vec<String>,
}

/// The details of a worker.
#[must_use]
pub fn worker_details(hub: &Hub, who: Identity) -> WorkerDetails {
    let Some(failures) = hub.state.incidents.failures.get(&who) else { return WorkerDetails::default() };
    let rested = failures.streaks.iter().filter(|(_, streak)| streak.rests > 0);
    let rested = rested
        .map(|(program, _)| if program.is_empty() { "built-in programs".into() } else { program.clone() });
    WorkerDetails { failures: failures.count, rested: rested.collect() }
}

impl Hub {
    pub(crate) fn absent_workers(&self) -> impl Iterator<Item = Identity> {
        self.state.incidents.absences.keys().copied()
    }

    /// The registered workers that rest, each in the form `n3 (encode)`.
    pub(crate) fn describe_quarantined(&self) -> impl Iterator<Item = String> {
        let failing = self.state.incidents.failures.keys().filter(|who| self.has_worker(**who));
        failing.filter_map(|who| worker_with_programs(*who, &worker_details(self, *who).rested.join(", ")))
    }

    /// The facts `trouble` and `warning`: sentences for the operator. A worker that awaits its trial may be sound, so it is no trouble.
    pub(crate) fn operator_warnings(&self) -> Vec<(&'static str, String)> {
        let is_resting = self.state.workers.iter().any(|(_, worker)| !worker.rests.is_empty());
        let mut facts = Vec::new();
        let mut warnings = Vec::from_iter(self.missing_programs_warning());
        if !self.rules.tracks_orphaned_runs() && self.state.known_capacities().any(Capacity::offers_programs)
        {
            warnings.push(
                "a short cut can start a program twice until each member has been up with this release, or is revoked".into(),
            );
        }
        match join_first_few(self.describe_quarantined()) {
            Some(workers) if is_resting => facts.push((
                "trouble",
                format!("rested, because tasks fail there and succeed elsewhere: {workers}"),
            )),
            Some(workers) => warnings.push(format!("rested, and now on trial with the next task: {workers}")),
            None => {}
        }
        if !warnings.is_empty() {
            facts.push(("warning", warnings.join("; ")));
        }
        facts
    }

    fn missing_programs_warning(&self) -> Option<String> {
        let lacking = self.state.workers.iter().filter_map(|(who, worker)| {
            let programs: Vec<&str> =
                worker.capacity.tags.iter().filter_map(|tag| tag.strip_prefix(LACKS_PREFIX)).collect();
            worker_with_programs(who, &programs.join(", "))
        });
        join_first_few(lacking)
            .map(|workers| format!("listed programs cannot start on {workers}: see the log of each node"))
    }
}

fn worker_with_programs(who: Identity, programs: &str) -> Option<String> {
    (!programs.is_empty()).then(|| format!("{} ({programs})", node(who)))
}
