//! The messages, commands and notices of hub and nodes.

use seedbed_contract::{Duration, NodeId, Wire};
use seedbed_core_tasks::trust::Fixed;
use serde::{Deserialize, Serialize};

/// The number of a task, counted from zero.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct TaskId(pub u64);

impl TaskId {
    /// The right output of the task.
    #[must_use]
    pub const fn right(self) -> u64 {
        self.0.wrapping_mul(2)
    }

    /// The wrong output of the task, the same from all malicious nodes.
    #[must_use]
    pub const fn wrong(self) -> u64 {
        self.right() + 1
    }
}

/// A client's description of a task.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Spec {
    /// The number of cores that the task needs, if the client says so.
    pub cpu: Option<u32>,
    /// The amount of memory that the task needs, if the client says so.
    pub ram: Option<u32>,
    /// The number of nodes that do the task.
    pub overlap: u32,
    /// The trust that a node must have. If none is given, the hub draws it.
    pub trust: Option<Fixed>,
    /// The time that the task takes.
    pub work: Duration,
}

/// A message between a node and the hub.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message {
    /// The sign of life of a node that is not working.
    Heartbeat,
    /// A node asks for a task.
    Poll,
    /// Answers [`Poll`](Self::Poll): the node's oldest assignment without an answer, and the time that it
    /// takes; none if it has no assignment.
    Work(Option<(TaskId, Duration)>),
    /// Returns the output of a task.
    Submit {
        /// The task.
        task: TaskId,
        /// The output; `None` is an empty output.
        output: Option<u64>,
    },
}

impl Wire for Message {}

/// The timers of hub and nodes.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// The hub's next orchestration pass is due.
    Pass,
    /// The hub's next search for silent nodes is due.
    Health,
    /// A node's next heartbeat is due.
    Heartbeat,
    /// A node's next round is due.
    Round,
    /// A node has finished its task.
    Done,
}

/// A command of a client to the hub.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command {
    /// Adds this task.
    Submit(Spec),
}

/// The hub's answer to a [`Command`].
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// The hub has added the task.
    Submitted(TaskId),
    /// The hub has refused the task.
    Refused(Refusal),
}

/// The reason why the hub refused a task.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Refusal {
    /// This node is not the hub.
    NotTheHub,
    /// There are too many tasks.
    Full,
    /// The task asks for no node, or for more than [`OVERLAP_MAX`](super::OVERLAP_MAX).
    Overlap,
}

/// An event that the hub or a node reports to observers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// The hub has added a task.
    Submitted(TaskId),
    /// The hub has assigned a task to a node.
    Assigned(TaskId, NodeId),
    /// The hub has removed an assignment from a node.
    Deleted(TaskId, NodeId),
    /// The hub has received the answer of a node.
    Answered(TaskId, NodeId),
    /// The hub has received an answer from a node that no longer has this task.
    Late(TaskId, NodeId),
    /// The hub has accepted an answer.
    Validated {
        /// The task.
        task: TaskId,
        /// The accepted output.
        output: u64,
        /// The share of trust that supports the output.
        support: Fixed,
    },
    /// The hub has accepted none of the answers.
    Failed(TaskId),
    /// The hub has given up a task, because it found no nodes for it.
    Purged(TaskId),
    /// The hub has marked a node inactive.
    Inactive(NodeId),
    /// A node has started a task.
    Began(TaskId),
    /// A node has finished a task.
    Ended(TaskId),
}
