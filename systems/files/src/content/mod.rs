//! The content of files on its way between a client and the store. The REST resources and S3 share this.

pub(crate) mod crypto;
pub(crate) mod cutting;
pub(crate) mod md5;
pub(crate) mod parts;
pub(crate) mod permission;
pub(crate) mod reading;
pub(crate) mod subtrees;
mod window;
pub(crate) mod writing;

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::http::StatusCode;
use seedbed_core_files::{Answer, ChunkingError, Command, FileError, Files, Reply};
use seedbed_core_log::Refusal;
use seedbed_transport::http::{ApiState, Problem};
use tokio::sync::Semaphore;

use crate::rest::problem;

/// Longer content is encrypted and hashed on another thread.
const SHORT: usize = 128 << 10;

/// The end of the year 9999.
const LAST_SECOND: u64 = 253_402_300_799;

pub(crate) type Api = ApiState<Files>;

/// Why content was not transferred.
pub(crate) enum TransferError {
    /// The node has no bandwidth for a further transfer. S3 has its own code for this.
    Busy,
    /// Another attempt would fail in the same way.
    Chunking(ChunkingError),
    Other(Problem),
}

impl From<ChunkingError> for TransferError {
    fn from(error: ChunkingError) -> Self {
        Self::Chunking(error)
    }
}

impl From<Problem> for TransferError {
    fn from(problem: Problem) -> Self {
        Self::Other(problem)
    }
}

impl From<TransferError> for Problem {
    fn from(error: TransferError) -> Self {
        match error {
            TransferError::Busy => problem(FileError::Log(Refusal::Busy)),
            TransferError::Chunking(error @ ChunkingError::TooManyChunks) => {
                Self::new(StatusCode::PAYLOAD_TOO_LARGE, error.to_string())
            }
            TransferError::Chunking(error) => internal(format_args!("the file is unchanged: {error}")),
            TransferError::Other(problem) => problem,
        }
    }
}

/// Gives the node a command, and returns its reply.
pub(crate) async fn submit(api: &Api, command: Command) -> Result<Reply, Problem> {
    api.ask_transfer(command).await
}

pub(crate) async fn ask(api: &Api, command: impl Into<Command>) -> Result<Answer, Problem> {
    match submit(api, command.into()).await? {
        Reply::Answer(answer) => Ok(answer),
        other => Err(refusal(other)),
    }
}

pub(crate) fn refusal(reply: Reply) -> Problem {
    if let Reply::Refused(error) = reply { problem(error) } else { Problem::unexpected_reply() }
}

pub(crate) fn internal(error: impl std::fmt::Display) -> Problem {
    Problem::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
}

/// Does work on `bytes` bytes where it delays no heartbeat.
pub(crate) async fn compute<T: Send + 'static>(
    bytes: usize,
    work: impl FnOnce() -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    if bytes <= SHORT { work() } else { on_thread(work).await? }
}

/// The same for work that may take long whatever its bytes, such as that of a chunker.
async fn on_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
    static THREADS: Semaphore = Semaphore::const_new(3);
    let _thread = THREADS.acquire().await;
    tokio::task::spawn_blocking(work).await.map_err(internal)
}

pub(crate) fn unix_seconds() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}

pub(crate) fn time(seconds: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(seconds.min(LAST_SECOND))
}
