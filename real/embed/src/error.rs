//! The errors of this crate, and what those of the layers below become.

use std::io;
use std::path::PathBuf;

use seedbed_real::deploy::{AdmissionError, HomeError, ServeError};
use seedbed_transport::host::CommandError;
use seedbed_transport::http::HttpServerError;
use seedbed_transport::identity::JoinError;
use seedbed_transport::store::StoreError;

use crate::System;

/// Why a call has failed. Match on the variants: the texts in them are for people, and may change.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An argument has the wrong form, or exceeds a limit.
    #[error("{0}")]
    InvalidArgument(String),
    /// There is no node to open at this path.
    #[error("there is no node at {}: create one, or join a cluster", .0.display())]
    NoSuchNode(PathBuf),
    /// The folder for a new node has one already.
    #[error("{} exists already: open this node, or choose another folder", .0.display())]
    NodeExists(PathBuf),
    /// The node runs already, in this process or in another one.
    #[error("{} is in use: the node runs already", .0.display())]
    InUse(PathBuf),
    /// The node's file is invalid.
    #[error("{0}")]
    InvalidFile(String),
    /// The node has this protocol, which is not a [`System`], or whose feature is off. That includes all nodes of clouds.
    #[error("cannot embed a node of `{0}`: expected `kv` or `documents`, with the feature of that name")]
    Unsupported(String),
    /// The call needs a node of this other system.
    #[error("this needs a node of `{}`", .0.protocol())]
    NeedsSystem(System),
    /// The node cannot listen on one of its addresses.
    #[error("cannot listen on {address}: {error}")]
    #[non_exhaustive]
    Listen {
        /// The address.
        address: String,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The member has refused an invitation, for example because it has expired or was used.
    #[error("cannot join: {0}")]
    JoinDenied(String),
    /// The other nodes that the call needs cannot be reached. It is safe to repeat the call.
    #[error("{0}")]
    Unavailable(String),
    /// The node did not answer in time, or stopped or restarted meanwhile. A write may have happened.
    #[error("the node did not answer: a write may have happened")]
    NoAnswer,
    /// The disk is full. The node may still carry out a write when it has room.
    #[error("the disk of the node is full")]
    DiskFull,
    /// The [`Node`](crate::Node) was stopped or dropped.
    #[error("the node has stopped")]
    Stopped,
    /// The node cannot work for another reason, such as a damaged disk.
    #[error("{0}")]
    Failed(String),
    /// The store has no room for another candidate.
    #[cfg(feature = "kv")]
    #[error("{0}")]
    StoreFull(String),
    /// The replica has refused the call, and changed nothing.
    #[cfg(feature = "documents")]
    #[error(transparent)]
    Refused(#[from] crate::Refusal),
    /// Too few replicas have confirmed a write in time. It is not undone, and may still take effect.
    #[cfg(feature = "documents")]
    #[error("only {confirmed} replicas have confirmed the write, not {wanted}: it may still take effect")]
    #[non_exhaustive]
    FewerCopies {
        /// The number of replicas that are known to have it.
        confirmed: u32,
        /// The number that the caller asked for.
        wanted: u32,
    },
    /// Too few replicas have answered a read in time.
    #[cfg(feature = "documents")]
    #[error("the read has no quorum: {answered} of the {wanted} replicas that it needs have answered")]
    #[non_exhaustive]
    NoQuorum {
        /// The number of replicas that have answered, this one included.
        answered: u32,
        /// The number that the caller asked for.
        wanted: u32,
    },
    /// The collection of this name exists with another schema.
    #[cfg(feature = "documents")]
    #[error("the collection `{0}` exists with another schema")]
    SchemaMismatch(String),
    /// A stored document does not fit the type of the collection.
    #[cfg(feature = "documents")]
    #[error("the document `{id}` does not fit the type: {error}")]
    #[non_exhaustive]
    Decode {
        /// The ID of the document.
        id: String,
        /// What does not fit.
        error: serde_json::Error,
    },
}

// These are not impls of `From`, which would make the errors of the layers below a part of this crate's interface.
impl Error {
    pub(crate) fn invalid(reason: impl ToString) -> Self {
        Self::InvalidArgument(reason.to_string())
    }

    pub(crate) fn failed(reason: impl ToString) -> Self {
        Self::Failed(reason.to_string())
    }

    pub(crate) fn unexpected_reply() -> Self {
        Self::failed("the reply of the node does not fit the command")
    }

    pub(crate) fn of_serve(error: ServeError) -> Self {
        match error {
            ServeError::Wrong(report) => Self::InvalidFile(report.to_string()),
            ServeError::Store(StoreError::InUse { path }) => Self::InUse(path),
            ServeError::Store(StoreError::Full) => Self::DiskFull,
            ServeError::Listen { address, error } => Self::Listen { address: address.to_string(), error },
            ServeError::Http(HttpServerError::Listen { address, error }) => {
                Self::Listen { address: address.to_string(), error }
            }
            other => Self::failed(other),
        }
    }

    pub(crate) fn of_home(error: HomeError) -> Self {
        match error {
            HomeError::Host { host, error } => Self::Listen { address: host, error },
            other => Self::failed(other),
        }
    }

    pub(crate) fn of_admission(error: AdmissionError) -> Self {
        match error {
            AdmissionError::There(file) => Self::NodeExists(file),
            AdmissionError::Home(error) => Self::of_home(error),
            AdmissionError::Join { error: JoinError::Denied(reason), .. } => {
                Self::JoinDenied(reason.to_string())
            }
            AdmissionError::Join { .. } => Self::Unavailable(error.to_string()),
            AdmissionError::Failed { error: ref cause, .. }
                if cause.kind() == io::ErrorKind::InvalidInput =>
            {
                Self::invalid(error)
            }
            other => Self::failed(other),
        }
    }

    pub(crate) const fn of_command(error: CommandError) -> Self {
        match error {
            CommandError::TimedOut | CommandError::Ended => Self::NoAnswer,
            CommandError::DiskFull => Self::DiskFull,
        }
    }
}
