//! Errors as a client reads them: problem details, RFC 9457.

use axum::extract::rejection::PathRejection;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use seedbed_contract::refusal::Refusal;
use serde_json::json;

use super::error::NodeError;

/// The media type of problem details.
pub(super) const PROBLEM_JSON: &str = "application/problem+json";

/// Why a request was refused.
#[derive(Clone, Debug)]
pub struct Problem {
    /// As the head of the answer says it.
    pub status: StatusCode,
    /// What is wrong, and what to do.
    pub detail: String,
}

impl Problem {
    /// With this status, and these words.
    #[must_use]
    pub fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Self { status, detail: detail.into() }
    }

    /// A request that cannot be understood.
    #[must_use]
    pub fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, detail)
    }

    /// The node gave a reply that belongs to another command.
    #[must_use]
    pub fn unexpected_reply() -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "the reply of the node does not match the command")
    }

    /// The same problem in a request that may have changed something by an earlier step. The status 503 guarantees that
    /// nothing was changed, so it becomes 504.
    #[must_use]
    pub fn after_write(self) -> Self {
        match self.status {
            StatusCode::SERVICE_UNAVAILABLE => {
                let detail = format!(
                    "a part of the request may have been carried out, and a later step was refused ({})",
                    self.detail
                );
                Self::new(StatusCode::GATEWAY_TIMEOUT, detail)
            }
            _ => self,
        }
    }

    /// As the body of an answer.
    #[must_use]
    pub fn json(&self) -> String {
        let title = self.status.canonical_reason().unwrap_or("Error");
        json!({ "type": "about:blank", "title": title, "status": self.status.as_u16(), "detail": self.detail })
            .to_string()
    }
}

impl From<NodeError> for Problem {
    fn from(failure: NodeError) -> Self {
        let status = match failure {
            NodeError::Unreadable(_) => StatusCode::BAD_REQUEST,
            NodeError::TimedOut => StatusCode::GATEWAY_TIMEOUT,
            NodeError::DiskFull => StatusCode::INSUFFICIENT_STORAGE,
            NodeError::Busy | NodeError::Down => StatusCode::SERVICE_UNAVAILABLE,
            NodeError::Refused(_) => StatusCode::CONFLICT,
            NodeError::Failed(_) => StatusCode::INTERNAL_SERVER_ERROR,
            NodeError::NotOffered => StatusCode::FORBIDDEN,
        };
        Self::new(status, failure.to_string())
    }
}

/// A replicated log that does not do what it is asked.
impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Self {
        let status = match refusal {
            Refusal::Unknown => StatusCode::GATEWAY_TIMEOUT,
            Refusal::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Refusal::Repeated | Refusal::Members(_) | Refusal::TooNew => StatusCode::CONFLICT,
            Refusal::NoLeader | Refusal::Busy => StatusCode::SERVICE_UNAVAILABLE,
            // This node has halted and has not carried out the request. So a client may ask another one.
            Refusal::Diverged | Refusal::Unreadable | Refusal::Contradicted | Refusal::OtherLog => {
                StatusCode::SERVICE_UNAVAILABLE
            }
        };
        Self::new(status, refusal.to_string())
    }
}

impl From<PathRejection> for Problem {
    fn from(rejection: PathRejection) -> Self {
        Self::bad_request(rejection.body_text())
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let mut response = (self.status, self.json()).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(PROBLEM_JSON));
        match self.status {
            StatusCode::UNAUTHORIZED => {
                headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
            }
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS => {
                headers.insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
            }
            _ => {}
        }
        response
    }
}
