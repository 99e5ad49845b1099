//! Conditional requests for files. The entity tag of a file is its version.

use axum::http::StatusCode;
use seedbed_core_files::{Condition, File};
use seedbed_transport::http::Problem;
use seedbed_transport::http::conditions::{ATTEMPTS_MAX, Conditions, Simple, Validators, contended};

use super::{Api, download};

pub(super) fn validators(file: &File) -> Validators {
    Validators::of_version(file.version).modified_at(crate::content::time(file.metadata.modified))
}

/// The conditions in the terms of the catalogue, unless they need a look at the file.
pub(super) fn simple(conditions: &Conditions) -> Option<Condition> {
    Some(match conditions.simple()? {
        Simple::Anything => Condition::None,
        Simple::Present => Condition::Present,
        Simple::Absent => Condition::Absent,
        Simple::Version(version) => Condition::Version(version),
    })
}

/// Writes if the conditions hold for the file of this name. `write` passes its argument on to the catalogue, which checks it
/// in the step that changes the file. With [`simple`] conditions, `write` runs only once.
pub(super) async fn write_if<T, F: Future<Output = Result<T, Problem>>>(
    api: &Api,
    name: &str,
    conditions: &Conditions,
    mut write: impl FnMut(Condition) -> F,
) -> Result<T, Problem> {
    if let Some(condition) = simple(conditions) {
        return write(condition).await;
    }
    for _ in 0..ATTEMPTS_MAX {
        let current = match download::open(api, name).await {
            Ok((file, _)) => Some(file),
            Err(problem) if problem.status == StatusCode::NOT_FOUND => None,
            Err(problem) => return Err(problem),
        };
        conditions.check_write(current.as_deref().map(validators).as_ref())?;
        let unchanged = current.map_or(Condition::Absent, |file| Condition::Version(file.version));
        match write(unchanged).await {
            // Somebody has changed the file since the look.
            Err(problem) if problem.status == StatusCode::PRECONDITION_FAILED => {}
            written => return written,
        }
    }
    Err(contended())
}
