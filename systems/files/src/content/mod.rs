//! The content of files on its way between a client and the store. The REST resources and S3 share this.

pub(crate) mod crypto;
pub(crate) mod permission;
pub(crate) mod reading;
pub(crate) mod writing;

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::http::StatusCode;
use seedbed_core_files::{Answer, Command, Files, Reply};
use seedbed_runtime::http::{ApiState, Problem};
use tokio::sync::Semaphore;

use crate::rest::problem;

/// The most chunks of one request that are on their way.
const WINDOW: usize = 6;
/// Each request may have one chunk on its way. All requests of the process share so many further ones.
static EXTRA_CHUNKS: Semaphore = Semaphore::const_new(8);
/// Longer content is encrypted and hashed on another thread.
const SHORT: usize = 128 << 10;

/// The end of the year 9999.
const LAST_SECOND: u64 = 253_402_300_799;

pub(crate) type Api = ApiState<Files>;

pub(crate) async fn ask(api: &Api, command: impl Into<Command>) -> Result<Answer, Problem> {
    match api.ask(command.into()).await? {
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

/// Does work on so many bytes where it delays no heartbeat.
pub(crate) async fn compute<T: Send + 'static>(
    bytes: usize,
    work: impl FnOnce() -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    static THREADS: Semaphore = Semaphore::const_new(3);
    if bytes <= SHORT {
        return work();
    }
    let _thread = THREADS.acquire().await;
    tokio::task::spawn_blocking(work).await.map_err(internal)?
}

pub(crate) fn unix_seconds() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}

pub(crate) fn time(seconds: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(seconds.min(LAST_SECOND))
}
