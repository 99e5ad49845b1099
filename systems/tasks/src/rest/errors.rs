//! What a refusal of the hub is in the terms of HTTP.

use axum::http::StatusCode;
use seedbed_core_tasks::cluster::{Refusal, Reply};
use seedbed_transport::http::Problem;

/// A reply that does not answer this command: a refusal, or the hub answered another command.
pub(super) fn unexpected(reply: Reply) -> Problem {
    match reply {
        Reply::Refused(refusal) => Problem::new(status(&refusal), refusal.to_string()),
        _ => Problem::unexpected_reply(),
    }
}

fn status(refusal: &Refusal) -> StatusCode {
    match refusal {
        Refusal::Submission(_) | Refusal::NoStage(_) | Refusal::Module => StatusCode::BAD_REQUEST,
        Refusal::KeyReused => StatusCode::UNPROCESSABLE_ENTITY,
        Refusal::NoTask(_) => StatusCode::NOT_FOUND,
        Refusal::NotYours(_) => StatusCode::CONFLICT,
        Refusal::NotTheHub => StatusCode::MISDIRECTED_REQUEST,
        Refusal::Crowded | Refusal::Busy(_) | Refusal::Unreadable | Refusal::FewerHubs(_) => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        Refusal::Full => StatusCode::INSUFFICIENT_STORAGE,
        Refusal::Log(refusal) => Problem::from(*refusal).status,
    }
}
