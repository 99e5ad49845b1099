//! What hubs and workers report to observers.

use seedbed_core_log as replication;
use serde::{Deserialize, Serialize};

use crate::hub::{CopyId, TaskId, TaskStage};
use crate::trust::{Identity, Judgement};

/// How a worker ended a copy.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum How {
    /// With an answer.
    Answered,
    /// With a failure.
    Failed,
    /// The worker stopped it, because the hub revoked it.
    Stopped,
}

/// An event that the hub or a worker reports to observers.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// A hub leads from now on, and knows everything that was decided before.
    Resumed {
        /// The number of tasks that it has ever accepted.
        tasks: u64,
    },
    /// A task has entered another stage.
    Task {
        /// The task.
        task: TaskId,
        /// The new stage.
        stage: TaskStage,
    },
    /// The hub has assigned a copy to a worker.
    Assigned {
        /// The task.
        task: TaskId,
        /// The number of failed attempts before this one; none for a spot-check.
        attempt: Option<u32>,
        /// The copy.
        copy: CopyId,
        /// The worker.
        worker: Identity,
    },
    /// The hub has received the result of a copy.
    Returned {
        /// The copy.
        copy: CopyId,
        /// The worker.
        worker: Identity,
        /// Whether the result is an answer.
        is_answer: bool,
    },
    /// The hub has judged a worker's answer.
    Judged {
        /// The worker.
        worker: Identity,
        /// The task.
        task: TaskId,
        /// The judgement.
        judgement: Judgement,
    },
    /// The hub has blacklisted a worker, which gets no more work.
    Blacklisted {
        /// The worker.
        worker: Identity,
    },
    /// The hub has registered a worker.
    Joined {
        /// The worker.
        worker: Identity,
    },
    /// The hub has removed a worker: it was silent, left, or started again.
    Lost {
        /// The worker.
        worker: Identity,
    },
    /// A worker has started a copy.
    Began {
        /// The copy.
        copy: CopyId,
    },
    /// A worker has ended a copy.
    Ended {
        /// The copy.
        copy: CopyId,
        /// How the worker ended it.
        how: How,
    },
    /// A saboteur has taken a new identity.
    Renamed {
        /// The new identity.
        worker: Identity,
    },
    /// A worker could not compute a copy.
    Failed {
        /// The copy.
        copy: CopyId,
        /// The worker.
        worker: Identity,
        /// The reason, in the words of the service.
        error: String,
    },
    /// The hub has accepted the tasks of a submission. Their numbers are consecutive.
    Accepted {
        /// The first task.
        first: TaskId,
        /// The number of tasks.
        count: u32,
    },
    /// An event of the log that the hubs share.
    Log(replication::Notice),
}
