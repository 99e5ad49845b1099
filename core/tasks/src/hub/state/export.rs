//! Read access to a hub for the HTTP API and for the operator's status.

use std::sync::Arc;

use seedbed_contract::Time;

use super::CopyState;
use super::attempt_history::Run;
use super::wait_reasons::{Wait, join_first_few};
use crate::call::Call;
use crate::cluster::hub_node::node;
use crate::hub::Hub;
use crate::hub::entry::{Needs, TaskId};
use crate::program::LACKS_PREFIX;
use crate::trust::{Identity, Seat};

/// A task's row in the table of `task export`, apart from its status.
#[derive(Clone, Debug)]
pub struct TaskRecord {
    /// The name of the task's program or service.
    pub program: String,
    /// The capacity that the task occupies.
    pub needs: Needs,
    /// The task's priority.
    pub priority: u32,
    /// The wall clock at the task's submission, or at the end of its last dependency.
    pub ready: Time,
    /// Whether a copy has failed or was lost before the last one began.
    pub is_retried: bool,
    /// Whether several workers have computed the task side by side.
    pub is_replicated: bool,
}

/// What any hub can tell of a task from its own state. The status, which the leading hub sends to the others, stays small without it.
#[derive(Clone, Debug)]
pub struct TaskDetails {
    /// The task's call, whose input may have been dropped.
    pub call: Arc<Call>,
    /// The program run that decided the task, or else the latest one that has ended.
    pub run: Option<Run>,
    /// The workers that hold a lease on the task.
    pub workers: Vec<Identity>,
    /// A warning about runs that may overlap, or whose ends are unconfirmed.
    pub warning: Option<String>,
    /// The latest task that runs this one again, if any.
    pub rerun: Option<TaskId>,
    /// The reason why the task is waiting.
    pub wait: Option<Wait>,
}

/// The same for a worker.
#[derive(Clone, Debug, Default)]
pub struct WorkerDetails {
    /// The number of copies that have failed at the worker.
    pub failures: u64,
    /// The programs for which the worker is quarantined or on trial.
    pub rested: Vec<String>,
}

impl Hub {
    /// Whether the hub accepts native programs as tasks. It does once all members have reported a release that supports them.
    #[must_use]
    pub fn accepts_programs(&self) -> bool {
        self.rules.runs_programs()
    }

    /// The record of a task, if the hub remembers it.
    #[must_use]
    pub fn task_record(&self, id: TaskId) -> Option<TaskRecord> {
        let task = self.state.tasks.get(&id)?;
        let program = match &*task.spec.call {
            Call::Service(call) => call.service.name().into(),
            Call::Program(program, _) => program.name.clone(),
            Call::EndOfRun => return None,
        };
        let seats = || task.votes.seats().filter(|(who, _)| *who != Identity::HUB);
        let lapsed = seats().filter(|(_, seat)| **seat == Seat::Lapsed).count();
        let is_overlapped = self.state.strays.overlapped.contains_key(&id);
        let ends = self.dependencies(id).filter_map(|(other, _)| Some(self.task(other)?.history.ended));
        Some(TaskRecord {
            program,
            needs: task.spec.needs.clone(),
            priority: task.spec.priority,
            ready: ends.fold(task.history.submitted, Time::max),
            is_retried: task.attempt > 0
                || is_overlapped
                || (lapsed > 0 || task.has_lost) && seats().count() > 1,
            is_replicated: !is_overlapped && seats().count() - lapsed > 1,
        })
    }

    /// Whether the hub accepts reruns and declared values. It does once all members have reported a release that supports them.
    #[must_use]
    pub fn supports_reruns(&self) -> bool {
        self.rules.tracks_incidents()
    }

    /// Whether a registered or an absent worker has this tag.
    #[must_use]
    pub fn knows_tag(&self, tag: &str) -> bool {
        self.state.known_capacities().any(|capacity| capacity.tags.iter().any(|own| own == tag))
    }

    /// The details of a task, if the hub remembers it.
    #[must_use]
    pub fn task_details(&self, id: TaskId) -> Option<TaskDetails> {
        let state = &self.state;
        let task = state.tasks.get(&id)?;
        let copies = task.copies.iter().filter_map(|copy| state.copies.get(copy));
        Some(TaskDetails {
            workers: copies.filter(|it| it.slot == CopyState::Live).map(|it| it.worker).collect(),
            warning: state.overlapping_runs_warning(id, task, &self.rules),
            call: Arc::clone(&task.spec.call),
            run: state.trails.get(&id).and_then(|trail| trail.last_run),
            rerun: state.rerun_chain(id).skip(1).last(),
            wait: state.wait_reason(id, task),
        })
    }

    /// The failure count and the quarantines of a worker.
    #[must_use]
    pub fn worker_details(&self, who: Identity) -> WorkerDetails {
        let Some(failures) = self.state.incidents.failures.get(&who) else { return WorkerDetails::default() };
        let rested = failures.streaks.iter().filter(|(_, streak)| streak.rests > 0);
        let rested =
            rested.map(
                |(program, _)| if program.is_empty() { "built-in programs".into() } else { program.clone() },
            );
        WorkerDetails { failures: failures.count, rested: rested.collect() }
    }

    pub(crate) fn absent_workers(&self) -> impl Iterator<Item = Identity> {
        self.state.incidents.absences.keys().copied()
    }

    /// The registered workers that are quarantined or on trial, each with its programs, in the form `n3 (encode)`.
    pub(crate) fn describe_quarantined(&self) -> impl Iterator<Item = String> {
        let failing = self.state.incidents.failures.keys().filter(|who| self.has_worker(**who));
        failing.filter_map(|who| worker_with_programs(*who, &self.worker_details(*who).rested.join(", ")))
    }

    /// The status facts `trouble` and `warning`, as sentences for the operator. A worker on trial may be healthy, so it is only a warning.
    pub(crate) fn operator_warnings(&self) -> Vec<(&'static str, String)> {
        let is_resting = self.state.workers.iter().any(|(_, worker)| !worker.rests.is_empty());
        let mut facts = Vec::new();
        let mut warnings = Vec::from_iter(self.missing_programs_warning());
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
