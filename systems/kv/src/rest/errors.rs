//! What a refusal is in the terms of HTTP.

use axum::http::StatusCode;
use seedbed_core_kv::{Answer, Limit};
use seedbed_core_log::Outcome;
use seedbed_transport::http::Problem;

/// The answer of the store, with the index of the log at which it is true.
pub(super) fn done(outcome: Outcome<Answer>) -> Result<(u64, Answer), Problem> {
    match outcome {
        Outcome::Done { answer: Answer::Refused(limit), .. } => Err(out_of_bounds(limit)),
        Outcome::Done { answer: Answer::NoLease, .. } => Err(no_lease()),
        Outcome::Done { index, answer } => Ok((index, answer)),
        Outcome::Refused(refusal) => Err(refusal.into()),
        Outcome::Status(_) => Err(Problem::unexpected_reply()),
    }
}

pub(super) fn no_lease() -> Problem {
    Problem::new(StatusCode::NOT_FOUND, "there is no such lease: it has ended")
}

fn out_of_bounds(limit: Limit) -> Problem {
    let status = match limit {
        Limit::Key | Limit::LeaseTime => StatusCode::BAD_REQUEST,
        Limit::Value => StatusCode::PAYLOAD_TOO_LARGE,
        Limit::Size => StatusCode::INSUFFICIENT_STORAGE,
        Limit::LeaseKeys | Limit::Leases => StatusCode::CONFLICT,
    };
    Problem::new(status, limit.to_string())
}
