#![doc = include_str!("../README.md")]

pub mod blocking;
mod connection;
pub mod http;
mod operations;
pub mod retry;

pub use bytes::Bytes;
pub use connection::Client;
use serde::Deserialize;

/// Why a request has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An address, the token or a document is invalid, or the client cannot start.
    #[error("{0}")]
    Invalid(String),
    /// No node has got the whole request, so it was not carried out.
    #[error("no node can be reached: {0}")]
    Unreachable(String),
    /// The request may have been carried out.
    #[error("the answer is missing or unreadable: {0}")]
    NoAnswer(String),
    /// A node has answered with an error. After the status 504, the request may have been carried out.
    #[error("{detail} (status {status})")]
    Refused {
        /// The status of HTTP.
        status: u16,
        /// The reason.
        detail: String,
    },
}

/// The calls of one node since its start.
#[derive(Clone, Debug, Deserialize, PartialEq)]
#[non_exhaustive]
pub struct Statistics {
    /// The number of the node.
    pub node: u32,
    /// Calls that run or wait.
    pub load: u64,
    /// Calls that it has received.
    pub accepted: u64,
    /// Those with an output.
    pub completed: u64,
    /// Those without one.
    pub failed: u64,
    /// The mean time of the completed ones.
    pub mean_ms: Option<f64>,
}

/// A stored file.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq)]
#[non_exhaustive]
pub struct File {
    /// Its name, with its folders.
    pub name: String,
    /// Its bytes.
    pub size: u64,
    /// It rises with each write.
    pub version: u64,
}
