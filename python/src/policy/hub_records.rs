//! What the policies of a hub see.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use seedbed_contract::Duration;
use seedbed_core_tasks::policy::{self as hub, Judgement, Outcome, TaskId, UserId, WorkerId};

use super::field::{FromPython, ToPython, as_numbers};
use super::record::record;

as_numbers!(TaskId, UserId, WorkerId);

record! {
    /// A task. Its times are those of the log's clock, like `cx.now`.
    Task(hub::Task) = hub::Task::new(0);
    fields:
        /// Its number, in the order of submission.
        id,
        /// Its name, which is unique in its submission.
        name,
        /// Who has submitted it.
        user,
        /// The cores that it occupies.
        cores,
        /// The memory that it occupies, in bytes.
        ram,
        /// The tags that its worker must have.
        tags,
        /// The data that its worker must receive, besides the outputs of its dependencies, in bytes.
        input,
        /// The data that it produces, in bytes.
        output,
        /// Higher values are more urgent.
        priority,
        /// The trust that its worker must have.
        min_trust,
        /// The number of workers that its user asks for.
        overlap,
        /// The number of its failed attempts.
        attempt,
        /// The number of tasks that directly depend on it.
        dependents,
        /// The number of its job: that of the first task of its submission.
        job,
        /// The node that has offloaded it, and gets its output.
        origin,
        /// The nodes that have its input from the start. If there are none, the hub has it.
        holders;
    times:
        /// Its run time at speed 1, in seconds.
        work / work_ns,
        /// The run time that its user expects, if it comes from a job log, in seconds. Otherwise, `work`.
        estimate / estimate_ns,
        /// When the hub accepted it, in seconds.
        submitted / submitted_ns,
        /// When it should be done, in seconds.
        deadline / deadline_ns;
}

record! {
    /// A worker: its resources, its load and its history. A voter that is no longer registered has only its history.
    Worker(hub::Worker) = hub::Worker::new(0);
    fields:
        /// Its identity: the number of its node, unless it has returned under another one.
        id,
        /// The number of its cores.
        cores,
        /// The amount of its memory, in bytes.
        ram,
        /// Its tags.
        tags,
        /// The seconds of work that a core does per second, as the worker claims.
        speed,
        /// The rate at which it receives data, in bits per second.
        rate,
        /// The cores that no running or waiting copy needs.
        free_cores,
        /// The cores that running and waiting copies need. With push binding, they can exceed `cores`.
        taken_cores,
        /// The memory that no running or waiting copy needs, in bytes.
        free_ram,
        /// `taken_cores / cores`.
        load,
        /// The number of its running and waiting copies.
        copies,
        /// The hub's trust in it, between the parameters `lowest` and `highest`.
        trust,
        /// Its beta reputation, from 0 to 1.
        reputation,
        /// The number of its valid answers and passed spot-checks.
        valid,
        /// The number of its invalid answers and failed spot-checks.
        invalid,
        /// The number of its errors, timeouts and lost copies.
        lapses,
        /// The number of its confirmed answers since the last invalid one or lapse.
        streak,
        /// The number of its passed spot-checks since the last failed one.
        passed,
        /// BOINC's limit on its jobs per day. The hub enforces it only for `boinc-adaptive`.
        quota,
        /// Its power while it is idle, by its `[[class]]`. Otherwise 0.
        idle_watts,
        /// Its power while all its cores are busy, by its `[[class]]`. Otherwise 0.
        busy_watts,
        /// Its price for an hour, with all cores, by its `[[class]]`. Otherwise 0.
        price;
    times:
        /// The time that its copies take in full, if spread evenly over its cores, in seconds.
        backlog / backlog_ns,
        /// The time that the task in question takes there, in seconds. Set only for `choose`.
        run_time / run_time_ns,
        /// The time to send it the data that it lacks for the task in question, in seconds. Set only for `choose`.
        transfer_time / transfer_time_ns,
        /// In a simulation, the mean latency from the origin of that task to it, one way, in seconds. Set only for `choose`.
        latency / latency_ns;
}

record! {
    /// The end of one worker's copy of a task.
    CopyResult(hub::CopyResult) = hub::CopyResult::new(WorkerId(0), Outcome::Answered, Duration::ZERO);
    fields:
        /// The worker that had the copy.
        worker,
        /// How it ended.
        outcome;
    times:
        /// The time since its assignment, in seconds.
        took / took_ns;
}

record! {
    /// The votes in one attempt of a task. Those of blacklisted workers count only in `asked`.
    Votes(hub::Votes) = hub::Votes::new(Vec::new());
    fields:
        /// The number of workers that have or had the task.
        asked,
        /// The number of workers that have it under a lease.
        pending,
        /// The number of workers that have answered, including empty answers.
        answered,
        /// The number in the latest `Replicate`.
        replicas,
        /// The different answers, by descending frequency. Empty answers are left out.
        answers;
    times: ;
}

record! {
    /// An answer, with the workers that agree on it. A policy does not see its content.
    Answer(hub::Answer) = hub::Answer::new(Vec::new());
    fields:
        /// The worker whose answer represents the others.
        id,
        /// The workers, sorted by their identities.
        workers;
    times: ;
}

impl ToPython for Outcome {
    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.name().to_python(py)
    }
}

impl FromPython for Outcome {
    fn from_python(value: &Bound<'_, PyAny>) -> PyResult<Self> {
        let all = [Self::Answered, Self::Failed, Self::Expired, Self::Lost, Self::Revoked];
        let name = String::from_python(value)?;
        all.into_iter().find(|outcome| outcome.name() == name).ok_or_else(|| {
            PyValueError::new_err(format!(
                "{name:?} is not an outcome: expected one of {:?}",
                all.map(Self::name)
            ))
        })
    }
}

impl ToPython for Judgement {
    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let name = match self {
            Self::Confirmed => "confirmed",
            Self::Unconfirmed => "unconfirmed",
            Self::Refuted => "refuted",
        };
        name.to_python(py)
    }
}
