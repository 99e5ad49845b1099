//! Tells an [`Extension`](super::Extension) who has changed users, grants and members, and who has deleted something.

use std::sync::{Arc, Mutex, PoisonError};

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures_util::TryStreamExt;
use seedbed_contract::users::{self, Level};

use super::app::App;
use super::caller::{CLUSTER, Caller};
use super::inside::{CLOUD_ROUTES, FromMember};
use super::route::{self, Access, Operation};

/// The header with which a member marks a request as one step of an action that it records itself. It has no effect in the
/// request of a client.
pub const UNAUDITED: &str = "seedbed-unaudited";
/// Maximum number of bytes that a record keeps of a path, and of a body.
const DETAIL_MAX: usize = 4 << 10;

/// A change that somebody has made, or may have made.
#[derive(Clone, Debug)]
pub struct AuditRecord {
    /// The user; none for the API token.
    pub user: Option<String>,
    /// What was asked, such as `DELETE /api/v1/files/a`.
    pub action: String,
    /// The start of the request's body, if it is JSON.
    pub detail: String,
    /// The status of the answer. With 504, nobody knows whether the change was made.
    pub status: StatusCode,
}

/// Whether requests for an operation are recorded. The routes of the extension do that themselves.
pub(super) fn is_audited(service: &str, operation: &Operation) -> bool {
    // A file that moves may take the place of another one.
    let deletes = operation.method == "delete"
        || ["/delete-", "/moves/"].iter().any(|part| operation.path.contains(part));
    let governs = operation.level == Level::Admin || service == CLUSTER || service == users::SERVICE;
    operation.access == Access::Writer && (deletes || governs) && !operation.path.starts_with(CLOUD_ROUTES)
}

/// Runs the handler, and records the request unless it had no effect.
pub(super) async fn run(app: Arc<App>, operation: &Operation, mut request: Request, next: Next) -> Response {
    if request.extensions().get::<FromMember>().is_some() && request.headers().contains_key(UNAUDITED) {
        return next.run(request).await;
    }
    let user = request.extensions().get().and_then(Caller::user).map(|user| user.name.clone());
    let target = request.uri().path_and_query().map_or("", |target| target.as_str());
    let mut action =
        format!("{} {}", request.method(), percent_encoding::percent_decode_str(target).decode_utf8_lossy());
    action.truncate(action.floor_char_boundary(DETAIL_MAX));
    let seen = Arc::new(Mutex::new(Vec::new()));
    if matches!(operation.body, Some(route::Body::Json(_) | route::Body::AnyJson)) {
        request = watched(request, Arc::clone(&seen));
    }
    // In a task of its own, so that a client cannot escape the record by hanging up.
    let recorded = tokio::spawn(async move {
        let response = next.run(request).await;
        let status = response.status();
        if status.is_success() || status == StatusCode::GATEWAY_TIMEOUT {
            let detail = String::from_utf8_lossy(&seen.lock().unwrap_or_else(PoisonError::into_inner)).into();
            app.record(AuditRecord { user, action, detail, status });
        }
        response
    });
    recorded.await.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}

/// The same request, whose body leaves its start in `seen`. Each run of white space counts as one byte, so that it
/// cannot push the values out of the record.
fn watched(request: Request, seen: Arc<Mutex<Vec<u8>>>) -> Request {
    let keep = move |bytes: &Bytes| {
        let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
        for byte in bytes {
            let is_padding = byte.is_ascii_whitespace() && seen.last().is_none_or(u8::is_ascii_whitespace);
            if seen.len() < DETAIL_MAX && !is_padding {
                seen.push(*byte);
            }
        }
    };
    request.map(|body| Body::from_stream(body.into_data_stream().inspect_ok(keep)))
}
