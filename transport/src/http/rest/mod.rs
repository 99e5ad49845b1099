//! A kit for REST resources: the parts that those of every protocol need, in this crate and in others.
//!
//! A resource is a list of [`Route`](super::Route)s: an [`Operation`](super::Operation), from which the
//! OpenAPI document is made, and a handler of [`axum`], which gives the node a command.
//!
//! ```
//! use seedbed_contract::NodeId;
//! use seedbed_core_elections::{Command, Reply, raft::Raft};
//! use seedbed_transport::http::axum::extract::State;
//! use seedbed_transport::http::axum::response::Response;
//! use seedbed_transport::http::axum::routing::get;
//! use seedbed_transport::http::rest::schema::{self, Schemas};
//! use seedbed_transport::http::rest::{self, NODE_DOWN, NO_REPLY};
//! use seedbed_transport::http::{ApiState, Body, Operation, Problem, Resources, Route};
//!
//! const ROUTES: &[Route<ApiState<Raft>>] = &[Route {
//!     operation: Operation::read(
//!         "/api/v1/leader",
//!         "The node that leads.",
//!         &[(200, "Its number, or null.", Body::Json("Leader")), NODE_DOWN, NO_REPLY],
//!     ),
//!     handler: || get(leader),
//! }];
//!
//! async fn leader(State(api): State<ApiState<Raft>>) -> Result<Response, Problem> {
//!     match api.ask(Command::WhoLeads).await? {
//!         Reply::Leader(leader) => Ok(rest::json(&leader.map(|NodeId(number)| number))),
//!         _ => Err(Problem::unexpected_reply()),
//!     }
//! }
//!
//! fn schemas() -> Schemas {
//!     schema::named([("Leader", schema::nullable("integer"))])
//! }
//!
//! let resources = Resources { routes: ROUTES, schemas };
//! # let _ = resources;
//! ```

mod query;
pub mod schema;

use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;

use super::problem::Problem;
use super::route::{Answer, Body};

pub use query::{flag, limit, natural, pairs, pairs_with_repeats, value};

/// For operations that need the node: it is down, or busy.
pub const NODE_DOWN: Answer = (503, "The node is down or busy. Nothing was changed.", Body::Problem);
/// For operations that need the node: it stopped, or did not reply in time.
pub const NO_REPLY: Answer =
    (504, "The node stopped, or did not reply in time. The request may take effect.", Body::Problem);
/// For operations that write.
pub const DISK_FULL: Answer = (507, "The disk or the memory of the node is full.", Body::Problem);

/// The longest part of a client's text that an error quotes, in bytes.
const EXCERPT_MAX: usize = 80;

/// The longest `Idempotency-Key`, in bytes.
const REQUEST_KEY_MAX: usize = 255;

/// One range of RFC 9110, section 14; empty if it is past the end. A server may ignore all other forms.
#[must_use]
pub fn range(text: &str, size: u64) -> Option<std::ops::Range<u64>> {
    let number = |text: &str| {
        (!text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit()))
            .then(|| text.parse().unwrap_or(u64::MAX))
    };
    Some(match text.strip_prefix("bytes=")?.trim().split_once('-')? {
        ("", length) => size.saturating_sub(number(length)?)..size,
        (first, "") => number(first)?..size,
        (first, last) => number(first)?..number(last)?.saturating_add(1).min(size),
    })
}

/// Refuses a body whose transfer coding is not just `chunked`, because the server removes no other (RFC 9112, section 6.1).
pub fn check_transfer_coding(headers: &HeaderMap) -> Result<(), Problem> {
    let mut codings = headers.get_all(header::TRANSFER_ENCODING).iter();
    match (codings.next(), codings.next()) {
        (None, _) => Ok(()),
        (Some(coding), None) if coding.as_bytes().eq_ignore_ascii_case(b"chunked") => Ok(()),
        _ => Err(Problem::new(
            StatusCode::NOT_IMPLEMENTED,
            "the only supported `Transfer-Encoding` is `chunked`: send the body without compression",
        )),
    }
}

/// The key by which a client may repeat a request: its header `Idempotency-Key`.
///
/// # Errors
/// If there are several, or if the key is empty, too long or not ASCII.
pub fn request_key(headers: &HeaderMap) -> Result<Option<&str>, Problem> {
    let mut keys = headers.get_all("idempotency-key").iter();
    let Some(key) = keys.next() else { return Ok(None) };
    let is_valid = |key: &&str| (1..=REQUEST_KEY_MAX).contains(&key.len());
    let key = key.to_str().ok().filter(is_valid).filter(|_| keys.next().is_none());
    key.map(Some).ok_or_else(|| {
        Problem::bad_request(format!(
            "expected one header `Idempotency-Key` with 1 to {REQUEST_KEY_MAX} ASCII characters"
        ))
    })
}

/// An answer of JSON.
pub fn json(value: &impl Serialize) -> Response {
    match serde_json::to_string(value) {
        Ok(text) => json_text(text),
        Err(error) => Problem::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

/// An answer of text that is JSON already.
pub fn json_text(text: String) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], text).into_response()
}

/// The beginning of a client's text, short enough to be quoted in an error.
#[must_use]
pub fn excerpt(text: &str) -> &str {
    &text[..text.floor_char_boundary(EXCERPT_MAX)]
}

/// A text in a form that fits into a path or a query (RFC 3986, section 2.1).
#[must_use]
pub fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            byte if byte.is_ascii_alphanumeric() || b"-_.~".contains(&byte) => escaped.push(byte.into()),
            byte => escaped.push_str(&format!("%{byte:02X}")),
        }
    }
    match escaped.as_str() {
        // Clients take these for steps in the path.
        "." => "%2E".into(),
        ".." => "%2E%2E".into(),
        _ => escaped,
    }
}
