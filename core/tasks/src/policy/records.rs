//! What policies see of tasks, workers and copies.

use seedbed_contract::settings::{Bytes, Rate};
use seedbed_contract::{Duration, Time};

use super::{TaskId, UserId, WorkerId};

/// A task. Its times are those of the log's clock, like `cx.now`.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Task {
    /// Its number, in the order of submission.
    pub id: TaskId,
    /// Its name, which is unique in its submission.
    pub name: String,
    /// Who has submitted it.
    pub user: UserId,
    /// The cores that it occupies.
    pub cores: u32,
    /// The memory that it occupies.
    pub ram: Bytes,
    /// The tags that its worker must have.
    pub tags: Vec<String>,
    /// Its run time at speed 1.
    pub work: Duration,
    /// The run time that its user expects, if it comes from a job log. Otherwise, `work`.
    pub estimate: Duration,
    /// The data that its worker must receive, besides the outputs of its dependencies.
    pub input: Bytes,
    /// The data that it produces.
    pub output: Bytes,
    /// Higher values are more urgent.
    pub priority: u32,
    /// When the hub accepted it.
    pub submitted: Time,
    /// When it should be done.
    pub deadline: Option<Time>,
    /// The trust that its worker must have.
    pub min_trust: f64,
    /// The number of workers that its user asks for.
    pub overlap: Option<u32>,
    /// The number of its failed attempts.
    pub attempt: u32,
    /// The number of tasks that directly depend on it.
    pub dependents: u32,
    /// The number of its job: that of the first task of its submission.
    pub job: TaskId,
    /// The node that has offloaded it, and gets its output.
    pub origin: Option<WorkerId>,
    /// The nodes that have its input from the start. If there are none, the hub has it.
    pub holders: Vec<WorkerId>,
}

impl Task {
    /// A task of one second on one core, for tests. Set other fields as needed.
    #[must_use]
    pub fn new(id: u64) -> Self {
        let work = Duration::from_secs(1);
        Self {
            id: TaskId(id),
            job: TaskId(id),
            name: format!("t{id}"),
            cores: 1,
            work,
            estimate: work,
            ..Self::default()
        }
    }
}

/// A worker: its resources, its load and its history. A voter that is no longer registered has only its history.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Worker {
    /// Its identity: the number of its node, unless it has returned under another one.
    pub id: WorkerId,
    /// The number of its cores.
    pub cores: u32,
    /// The amount of its memory.
    pub ram: Bytes,
    /// Its tags.
    pub tags: Vec<String>,
    /// The seconds of work that a core does per second, as the worker claims.
    pub speed: f64,
    /// The rate at which it receives data.
    pub rate: Rate,
    /// Its power in watts while it is idle, by its class in a simulation. Otherwise 0.
    pub idle_watts: f64,
    /// Its power in watts while all its cores are busy, likewise.
    pub busy_watts: f64,
    /// Its price for an hour, likewise.
    pub price: f64,
    /// The cores that no running or waiting copy needs.
    pub free_cores: u32,
    /// The cores that running and waiting copies need. With push binding, they can exceed `cores`.
    pub taken_cores: u64,
    /// The memory that no running or waiting copy needs.
    pub free_ram: Bytes,
    /// `taken_cores / cores`.
    pub load: f64,
    /// The number of its running and waiting copies.
    pub copies: u32,
    /// The time that these copies take in full, if spread evenly over its cores.
    pub backlog: Duration,
    /// The time that the task in question takes there. Set only for [`choose`](super::NodePolicy::choose).
    pub run_time: Duration,
    /// The estimated time for the data of that task which it lacks, and for an output that returns. Set only for [`choose`](super::NodePolicy::choose).
    pub transfer_time: Duration,
    /// In a simulation, the mean latency from the origin of that task to it, one way. Set only for [`choose`](super::NodePolicy::choose).
    pub latency: Duration,
    /// The hub's trust in it, between the parameters `lowest` and `highest`.
    pub trust: f64,
    /// Its beta reputation, from 0 to 1.
    pub reputation: f64,
    /// The number of its valid answers and passed spot-checks.
    pub valid: u64,
    /// The number of its invalid answers and failed spot-checks.
    pub invalid: u64,
    /// The number of its errors, timeouts and lost copies.
    pub lapses: u64,
    /// The number of its confirmed answers since the last invalid one or lapse.
    pub streak: u32,
    /// The number of its passed spot-checks since the last failed one.
    pub passed: u32,
    /// BOINC's limit on its jobs per day. The hub enforces it only for `boinc-adaptive`.
    pub quota: u32,
}

impl Worker {
    /// A new, idle worker with one core and the default parameters, for tests. Set other fields as needed.
    #[must_use]
    pub fn new(id: u64) -> Self {
        let spec = crate::cluster::WorkerSpec::default();
        let trust = crate::trust::Parameters::default();
        Self {
            id: WorkerId(id),
            cores: spec.cores,
            ram: spec.ram,
            speed: spec.speed,
            rate: spec.rate,
            free_cores: spec.cores,
            free_ram: spec.ram,
            trust: trust.trust,
            reputation: 0.5,
            quota: trust.quota,
            ..Self::default()
        }
    }
}

/// The end of one worker's copy of a task.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct CopyResult {
    /// The worker that had the copy.
    pub worker: WorkerId,
    /// How it ended.
    pub outcome: Outcome,
    /// The time since its assignment.
    pub took: Duration,
}

impl CopyResult {
    /// A result with these fields.
    #[must_use]
    pub const fn new(worker: WorkerId, outcome: Outcome, took: Duration) -> Self {
        Self { worker, outcome, took }
    }
}

/// How a copy ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Outcome {
    /// The worker has answered. The answer is not judged yet.
    Answered,
    /// The computation has failed.
    Failed,
    /// The lease has expired.
    Expired,
    /// The worker is lost.
    Lost,
    /// The hub no longer needs the copy.
    Revoked,
}

impl Outcome {
    /// The name in lower case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Answered => "answered",
            Self::Failed => "failed",
            Self::Expired => "expired",
            Self::Lost => "lost",
            Self::Revoked => "revoked",
        }
    }
}

/// How a task ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Ending {
    /// The hub has accepted an answer.
    Validated,
    /// The hub has given up.
    Failed,
    /// The user has cancelled the task.
    Cancelled,
}

impl Ending {
    /// The name in lower case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Validated => "validated",
            Self::Failed => "failed",
            Self::Cancelled => "cancelled",
        }
    }
}
