//! The errors of a node, as the HTTP server tells them.

use crate::host::{CommandError, DeliveryError};

/// Why a node did not do as it was asked.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum NodeError {
    /// It cannot make sense of what it was asked.
    #[error("{0}")]
    Unreadable(String),
    /// It did not answer in time, or stopped before it answered. What was asked may be done, or may yet be.
    #[error(
        "the node stopped, or did not reply in time: the cluster may still carry out the request, or may have done so"
    )]
    TimedOut,
    /// Too much waits for it already. Nothing was done.
    #[error("the queue of the node is full: try again later")]
    Busy,
    /// It was down when it was asked. Nothing was done.
    #[error("the node is down: try again when it runs")]
    Down,
    /// Its disk had no room for what was asked. It may write it when there is room.
    #[error("the disk of the node is full; it may still carry out the request when there is room")]
    DiskFull,
    /// It could, but it would be wrong as things are.
    #[error("{0}")]
    Refused(String),
    /// It tried, and the system did not let it.
    #[error("{0}")]
    Failed(String),
    /// It does not do such things.
    #[error("the configuration of this node does not enable this request")]
    NotOffered,
}

impl From<DeliveryError> for NodeError {
    fn from(unanswered: DeliveryError) -> Self {
        match unanswered {
            DeliveryError::Undelivered => Self::Down,
            DeliveryError::Delivered(error) => error.into(),
        }
    }
}

impl From<CommandError> for NodeError {
    fn from(error: CommandError) -> Self {
        match error {
            CommandError::TimedOut | CommandError::Ended => Self::TimedOut,
            CommandError::DiskFull => Self::DiskFull,
        }
    }
}
