//! Files over HTTP: their content under `/api/v1/files`, all else under `/api/v1/storage`.
//!
//! Any node answers. It encrypts and decrypts here, so the protocol, its log and its recordings see no content.

mod admin;
mod conditions;
mod download;
mod folders;
mod health;
mod names;
mod routes;
mod share_states;
mod shares;
mod upload;

use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use seedbed_core_files::{Command, FileError, Files, Reply};
use seedbed_core_log::{self as replication, GroupStatus};

pub use self::download::read;
pub use self::shares::{SHARE_HEADER, SHARE_SECRET};
use crate::content::{Api, ask, compute, internal, refusal, unix_seconds};
use seedbed_system_log::voters::{self, Replicated};
use seedbed_transport::http::{Problem, Resources};

/// The header with the BLAKE3 hash of a whole file, in hexadecimal digits.
pub const CHECKSUM: &str = "x-checksum-blake3";
type Answered = Result<Response, Problem>;

/// The REST resources of nodes that store files.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles all handlers.
pub fn resources() -> Resources<Files> {
    Resources { routes: routes::ROUTES, schemas: routes::schemas }
}

fn header<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    Some(headers.get(name)?.to_str().unwrap_or_default())
}

/// How the REST resources answer with an error of the store.
#[must_use]
pub fn problem(error: FileError) -> Problem {
    let status = match error {
        FileError::Log(refusal) => return refusal.into(),
        FileError::Name | FileError::Folder | FileError::Invalid => StatusCode::BAD_REQUEST,
        FileError::NoFile | FileError::NoUpload | FileError::NoNode | FileError::NoShare => {
            StatusCode::NOT_FOUND
        }
        FileError::Absent | FileError::Version(_) => StatusCode::PRECONDITION_FAILED,
        FileError::ShareEnded | FileError::NoViews | FileError::ViewEnded => StatusCode::GONE,
        FileError::Incomplete | FileError::TooManyShares | FileError::Object(_) => StatusCode::CONFLICT,
        FileError::Quota(..) | FileError::CatalogueFull | FileError::Full => StatusCode::INSUFFICIENT_STORAGE,
        FileError::TooFewNodes | FileError::Unreadable | FileError::Stale | FileError::Foreign => {
            StatusCode::SERVICE_UNAVAILABLE
        }
    };
    Problem::new(status, error.to_string())
}

impl Replicated<crate::Command> for Files {
    fn ask(change: Option<voters::Change>) -> Command {
        Command::Log(change.map_or(replication::Command::Status, voters::command))
    }

    fn members(reply: Reply) -> Result<Box<GroupStatus>, Problem> {
        match reply {
            Reply::Members(status) => Ok(status),
            other => Err(refusal(other)),
        }
    }
}
