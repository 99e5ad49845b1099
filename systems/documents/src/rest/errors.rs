//! What a refusal of the replica is in the terms of HTTP.

use axum::http::StatusCode;
use seedbed_core_documents::replica::Reply;
use seedbed_core_documents::{REFUSED_BY_MEMBERS, Refusal};
use seedbed_transport::http::Problem;

/// A refusal as problem details.
pub(super) fn problem(refusal: &Refusal) -> Problem {
    Problem::new(status(refusal), refusal.to_string())
}

/// An answer that no command of this kind has: the replica answered another command.
pub(super) fn unexpected(reply: Reply) -> Problem {
    match reply {
        Reply::Refused(refusal) => problem(&refusal),
        _ => Problem::unexpected_reply(),
    }
}

fn status(refusal: &Refusal) -> StatusCode {
    match refusal {
        Refusal::NoSuchCollection | Refusal::NoSuchDocument => StatusCode::NOT_FOUND,
        Refusal::CollectionExists | Refusal::DocumentExists | Refusal::TooManyCollections(_) => {
            StatusCode::CONFLICT
        }
        Refusal::TooManyCopies { .. } => StatusCode::BAD_REQUEST,
        Refusal::NoMemory { .. } => StatusCode::INSUFFICIENT_STORAGE,
        Refusal::NotSynced | Refusal::Busy => StatusCode::SERVICE_UNAVAILABLE,
        Refusal::BadJson(why) if why == REFUSED_BY_MEMBERS => StatusCode::SERVICE_UNAVAILABLE,
        Refusal::HasChanged => StatusCode::PRECONDITION_FAILED,
        Refusal::TooLarge { .. } | Refusal::StateTooLarge { .. } => StatusCode::PAYLOAD_TOO_LARGE,
        Refusal::BadJson(_) | Refusal::BadToken | Refusal::TooManyFilters { .. } => StatusCode::BAD_REQUEST,
        Refusal::StaleToken => StatusCode::GONE,
        Refusal::NotAnObject
        | Refusal::BadId
        | Refusal::OtherId
        | Refusal::BadName { .. }
        | Refusal::TooDeep { .. }
        | Refusal::TooManyFields { .. }
        | Refusal::TooManyWriters(_)
        | Refusal::WrongKind { .. }
        | Refusal::CounterOverflow(_)
        | Refusal::BadSchema(_) => StatusCode::UNPROCESSABLE_ENTITY,
        Refusal::NoRoom => StatusCode::INSUFFICIENT_STORAGE,
        Refusal::OwnClock(_) => StatusCode::SERVICE_UNAVAILABLE,
        Refusal::Clock(_) => StatusCode::INTERNAL_SERVER_ERROR,
    }
}
