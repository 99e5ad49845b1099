//! What clients ask of the hub, and its replies.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{BlobId, Time};
use seedbed_core_log as replication;
use serde::{Deserialize, Serialize};

use crate::call::MODULE_BYTES_MAX;
use crate::cluster::machine::Change;
use crate::dag::Edge;
use crate::hub::{
    Capacity, Inputs, Profile, Rerun, Spec, TaskFailure, TaskHistory, TaskId, TaskStage, UserId,
};
use crate::program::Failure;
use crate::trust::{Fixed, Identity, Reason};

/// A request of a client to the hub.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub enum Command {
    /// Submits tasks. The hub accepts all of them, or none.
    Submit {
        /// The user who owns the tasks.
        user: UserId,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, by their indexes in `tasks`.
        edges: Vec<Edge>,
        /// If true, the hub answers only when the last task has ended.
        wait: bool,
    },
    /// Cancels a task.
    Cancel {
        /// The user who owns the task.
        user: UserId,
        /// The task.
        task: TaskId,
    },
    /// Returns the status of a task.
    Status {
        /// The task.
        task: TaskId,
    },
    /// Returns the status of a task when it has ended.
    Await {
        /// The task.
        task: TaskId,
    },
    /// Lists the status of tasks, in the order of their numbers.
    List {
        /// The first task of the page.
        from: TaskId,
        /// The maximum number of tasks on the page.
        limit: u32,
        /// If set, only tasks of this user.
        user: Option<UserId>,
        /// If set, only tasks in the stage with this name.
        stage: Option<String>,
    },
    /// Lists the workers that the hub knows.
    Workers,
    /// Returns the numbers of tasks, workers and cores.
    Summary,
    /// Stores a module, for tasks that name it.
    Store {
        /// The bytes of the module.
        module: Bytes,
    },
    /// Submits tasks like [`Submit`](Self::Submit), but only once, even if the client repeats the command.
    SubmitOnce {
        /// The user who owns the tasks.
        user: UserId,
        /// The key of the submission, which the client chooses.
        key: String,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, by their indexes in `tasks`.
        edges: Vec<Edge>,
    },
    /// Submits tasks of a published workflow or of a job log.
    SubmitProfiled {
        /// The user who owns the tasks.
        user: UserId,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, by their indexes in `tasks`.
        edges: Vec<Edge>,
        /// What the workflow or the log tells of each task.
        profiles: Vec<Profile>,
        /// Where the inputs are, if they do not all come from the hub.
        #[serde(skip)]
        inputs: Option<Box<Inputs>>,
        /// If true, the hub answers only when the last task has ended.
        wait: bool,
    },
    /// An operator's command for the log of the hubs, such as a list of its members. The hub refuses changes of entries and of
    /// members.
    Log(replication::Command<Arc<Change>, Query>),
    /// Runs failed or cancelled tasks again, as [`Hub::rerun`](crate::hub::Hub::rerun) has prepared it.
    Rerun {
        /// The user who owns the tasks.
        user: UserId,
        /// The tasks and their successors.
        rerun: Rerun,
    },
    /// Makes the node that gets it end its runs, and take no more in this life. It replies `Cancelled` once it may stop.
    Drain,
}

/// A question about the hub's state.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Query {
    /// The status of a task.
    Status {
        /// The task.
        task: TaskId,
    },
    /// The status of tasks, as in [`Command::List`].
    List {
        /// The first task of the page.
        from: TaskId,
        /// The maximum number of tasks on the page.
        limit: u32,
        /// If set, only tasks of this user.
        user: Option<UserId>,
        /// If set, only tasks in the stage with this name.
        stage: Option<String>,
    },
    /// The workers that the hub knows.
    Workers,
    /// The numbers of tasks, workers and cores.
    Summary,
}

/// The hub's answer to a [`Command`].
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// The hub has accepted the tasks, and synced them. Their numbers are consecutive.
    Submitted {
        /// The number of the first task.
        first: TaskId,
        /// The number of tasks.
        count: u32,
    },
    /// The task is cancelled.
    Cancelled,
    /// The status of a task.
    Task(Box<TaskStatus>),
    /// A page of tasks.
    Tasks {
        /// The tasks, in the order of their numbers.
        tasks: Vec<TaskStatus>,
        /// The start of the next page, if there may be one.
        next: Option<TaskId>,
    },
    /// The workers that the hub knows.
    Workers(Vec<WorkerStatus>),
    /// The numbers of tasks, workers and cores.
    Summary(Summary),
    /// The hub has stored the module.
    Stored {
        /// The content address of the module.
        module: BlobId,
    },
    /// The hub refused the command, and changed nothing.
    Refused(Refusal),
    /// The members of the hubs' log.
    Log(Box<replication::GroupStatus>),
}

/// The reason why the hub refused a command.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum Refusal {
    /// The tasks are invalid, for this reason.
    #[error("{0}")]
    Submission(String),
    /// There is no such task, or the hub has forgotten it.
    #[error("there is no task {}; it may have been forgotten long after it ended, or lost in a restore", .0.0)]
    NoTask(TaskId),
    /// The task belongs to another user, or it has ended.
    #[error("task {} is another user's, or it has ended", .0.0)]
    NotYours(TaskId),
    /// There is no stage with this name.
    #[error(
        "there is no stage `{0}`: tasks are waiting, queued, running, resting, validated, failed or cancelled"
    )]
    NoStage(String),
    /// This node is not a hub.
    #[error("this node is a worker: ask a hub, such as a voter of the cloud, or else node 0")]
    NotTheHub,
    /// The hub's disk is full.
    #[error("the hub's disk is full: try again later")]
    Full,
    /// The hub cannot read its log from an earlier life.
    #[error("the hub cannot read its own log: it was written by another version, or is damaged")]
    Unreadable,
    /// The hub has too many tasks, for this reason.
    #[error("{0}; try again later")]
    Busy(String),
    /// Too many clients wait for tasks.
    #[error("too many clients wait for tasks to end")]
    Crowded,
    /// The module is empty or too long.
    #[error("a module has between 1 and {MODULE_BYTES_MAX} bytes")]
    Module,
    /// The user has submitted other tasks under this key.
    #[error("the key belongs to an earlier submission with other tasks: use a new key for new tasks")]
    KeyReused,
    /// The hubs could not agree.
    #[error(transparent)]
    Log(replication::Refusal),
    /// The cluster had this many hubs before, and has fewer now.
    #[error("this cluster has {0} hubs, and their number cannot be lowered: set `replicas = {0}`")]
    FewerHubs(usize),
}

impl From<replication::Refusal> for Refusal {
    fn from(refusal: replication::Refusal) -> Self {
        match refusal {
            replication::Refusal::Unreadable => Self::Unreadable,
            other => Self::Log(other),
        }
    }
}

/// The status of a task.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct TaskStatus {
    /// The number of the task.
    pub task: TaskId,
    /// The name that the user gave the task.
    pub name: String,
    /// The user who owns the task.
    pub user: UserId,
    /// The current stage.
    pub stage: TaskStage,
    /// The number of failed attempts.
    pub attempts: u32,
    /// When the task was submitted, by the hub's clock.
    pub submitted: Time,
    /// The accepted answer of a validated task. If the answer was too long to be stored, its digest.
    pub answer: Option<Bytes>,
    /// The times of day of the task, and the reason if a computation failed.
    pub history: TaskHistory,
}

impl TaskStatus {
    /// Why the task failed; none if it did not.
    #[must_use]
    pub fn reason(&self) -> Option<String> {
        let TaskStage::Failed(failure) = self.stage else { return None };
        if let Some(program) = self.history.error.as_deref().and_then(Failure::of) {
            // One failed copy ends the attempt of a program, so there was no vote to speak of.
            let is_the_cause = failure == TaskFailure::Invalid(Reason::Silent);
            return Some(if is_the_cause {
                program.to_string()
            } else {
                format!("{failure}; earlier, {program}")
            });
        }
        Some(match (&self.history.error, failure) {
            (Some(error), TaskFailure::Unclaimed) => format!("no worker could compute it: {error}"),
            (Some(error), TaskFailure::Invalid(_)) => format!("{failure}; a worker reported: {error}"),
            _ => failure.to_string(),
        })
    }
}

/// The hub's information about a worker.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct WorkerStatus {
    /// The identity of the worker.
    pub worker: Identity,
    /// The capacity of the worker; none if it is not registered at the moment.
    pub capacity: Option<Capacity>,
    /// The number of copies that occupy the worker.
    pub copies: u32,
    /// The number of cores that no copy occupies.
    pub free_cores: u32,
    /// The trust in the worker, by DistriCloud's rule.
    pub trust: Fixed,
    /// The number of spot-checks that the worker has passed.
    pub passed: u32,
    /// The number of its valid answers.
    pub valid: u64,
    /// The number of its invalid answers and failed spot-checks.
    pub invalid: u64,
    /// Whether the worker is blacklisted, so that it gets no work.
    pub is_blacklisted: bool,
}

/// The numbers of tasks, workers and cores.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Summary {
    /// The number of tasks ever accepted from users.
    pub submitted: u64,
    /// The number of unfinished tasks.
    pub open: u32,
    /// The number of validated tasks.
    pub validated: u64,
    /// The number of failed tasks.
    pub failed: u64,
    /// The number of cancelled tasks.
    pub cancelled: u64,
    /// The number of registered workers.
    pub workers: u32,
    /// The number of their cores.
    pub cores: u64,
    /// The number of cores that no copy occupies.
    pub free_cores: u64,
}
