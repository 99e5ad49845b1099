//! Pages of other origins that may use the API: CORS, as the Fetch standard has it.

use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};

use super::app::App;
use super::problem::Problem;

const METHODS: &str = "GET, HEAD, POST, PUT, PATCH, DELETE";
const REQUEST_HEADERS: &str = "authorization, content-type, if-match, if-none-match, idempotency-key, last-event-id, range, if-range, \
     if-modified-since, if-unmodified-since, x-checksum-blake3, x-share-secret";
const ANSWER_HEADERS: &str =
    "etag, location, retry-after, content-range, content-disposition, x-checksum-blake3, x-views-left";
/// How long a browser may remember the answer to a preflight request, in seconds.
const MAX_AGE: &str = "600";

/// The origin of the page that sends the request, if the settings allow it.
pub(super) fn origin(app: &App, headers: &HeaderMap) -> Option<HeaderValue> {
    let origin = headers.get(header::ORIGIN)?;
    let allowed = &app.settings().origins;
    allowed.iter().any(|allowed| allowed.as_bytes() == origin.as_bytes()).then(|| origin.clone())
}

/// Whether a browser asks if a page may send a request.
pub(super) fn is_preflight(request: &axum::extract::Request) -> bool {
    request.method() == Method::OPTIONS
        && request.headers().contains_key(header::ORIGIN)
        && request.headers().contains_key(header::ACCESS_CONTROL_REQUEST_METHOD)
}

/// The answer to such a question.
pub(super) fn preflight(is_allowed: bool) -> Response {
    if !is_allowed {
        let detail = "pages of this origin may not use the API: add it to `[api] origins` of the node's file";
        return Problem::new(StatusCode::FORBIDDEN, detail).into_response();
    }
    let headers = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, METHODS),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, REQUEST_HEADERS),
        (header::ACCESS_CONTROL_MAX_AGE, MAX_AGE),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

/// Lets a page of an allowed origin read the answer.
pub(super) fn allow(app: &App, origin: Option<HeaderValue>, headers: &mut HeaderMap) {
    if app.settings().origins.is_empty() {
        return;
    }
    headers.append(header::VARY, HeaderValue::from_static("origin"));
    if let Some(origin) = origin {
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(ANSWER_HEADERS));
    }
}
