//! The stages in the life of a task.

use serde::{Deserialize, Serialize};

use crate::hub::entry::TaskId;
use crate::trust::{AcceptedAnswer, Reason};

/// The stage of a task. [`may_become`](TaskStage::may_become) defines all transitions.
///
/// ```text
/// Waiting --> Queued <--> Running --> Validated
///               ^            |
///               +- Resting <-+          any but the last three --> Failed, Cancelled
/// ```
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum TaskStage {
    /// The task depends on tasks that are not validated yet.
    Waiting,
    /// The task can run, but no worker has it.
    Queued,
    /// At least one worker has the task under a lease.
    Running,
    /// An attempt failed, and the next one starts after a pause.
    Resting,
    /// The hub has accepted an answer. A final stage.
    Validated(AcceptedAnswer),
    /// The task has failed. A final stage.
    Failed(TaskFailure),
    /// The user has cancelled the task. A final stage.
    Cancelled,
}

/// The reason why a task failed.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum TaskFailure {
    /// The hub accepted no answer in any attempt.
    #[error("no answer was accepted: {0}")]
    Invalid(Reason),
    /// For the time `patience`, no registered worker was large enough and trusted enough.
    #[error("no worker could take it")]
    Unclaimed,
    /// The task depends on one that failed or was cancelled.
    #[error("the task depends on task {}, which failed or was cancelled", .0.0)]
    Dependency(TaskId),
}

impl TaskStage {
    /// The names of the stages.
    pub const NAMES: [&'static str; 7] =
        ["waiting", "queued", "running", "resting", "validated", "failed", "cancelled"];

    /// The name of this stage.
    #[must_use]
    pub const fn name(self) -> &'static str {
        Self::NAMES[match self {
            Self::Waiting => 0,
            Self::Queued => 1,
            Self::Running => 2,
            Self::Resting => 3,
            Self::Validated(_) => 4,
            Self::Failed(_) => 5,
            Self::Cancelled => 6,
        }]
    }

    /// Whether the task has ended.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Validated(_) | Self::Failed(_) | Self::Cancelled)
    }

    /// Whether the hub may assign the task to workers now.
    #[must_use]
    pub const fn is_ready(self) -> bool {
        matches!(self, Self::Queued | Self::Running)
    }

    /// Whether a task can enter `next` directly from this stage.
    #[must_use]
    pub const fn may_become(self, next: Self) -> bool {
        match (self, next) {
            (ended, _) if ended.is_final() => false,
            (_, Self::Failed(_) | Self::Cancelled) => true,
            (Self::Waiting | Self::Resting, Self::Queued) => true,
            (Self::Queued, Self::Running | Self::Resting) => true,
            (Self::Running, Self::Queued | Self::Resting) => true,
            // A late answer may decide a task that no worker has any more.
            (Self::Queued | Self::Running, Self::Validated(_)) => true,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trust::{Fixed, Identity};

    #[test]
    fn what_may_follow_what() {
        let validated = TaskStage::Validated(AcceptedAnswer { answer: Identity(1), confidence: Fixed::ONE });
        let failed = TaskStage::Failed(TaskFailure::Unclaimed);
        let all = [
            TaskStage::Waiting,
            TaskStage::Queued,
            TaskStage::Running,
            TaskStage::Resting,
            validated,
            failed,
            TaskStage::Cancelled,
        ];
        let followers = |stage: TaskStage| -> Vec<usize> {
            (0..all.len()).filter(|next| stage.may_become(all[*next])).collect()
        };
        assert_eq!(
            all.map(followers),
            [vec![1, 5, 6], vec![2, 3, 4, 5, 6], vec![1, 3, 4, 5, 6], vec![1, 5, 6], vec![], vec![], vec![]]
        );
    }
}
