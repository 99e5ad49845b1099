//! Keeps a client from timing out during a long copy or completion.
//!
//! For these calls, S3 allows the status 200 before the result is known. Spaces follow, and then the result or an `Error` document.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use tokio::time::timeout;

use super::Result;
use super::xml::{DECLARATION, MEDIA_TYPE, Xml};

/// An error within this time has its own status. Amazon's SDK for C++ gives up after 3 s with less than a byte per second.
const SILENCE_MAX: Duration = Duration::from_millis(1500);
/// The time between two spaces.
const INTERVAL: Duration = Duration::from_millis(250);

/// Responds with the result of some work. The work ends if the client hangs up.
pub(super) async fn respond(
    request_id: String,
    work: impl Future<Output = Result<Xml>> + Send + 'static,
) -> Result<Response> {
    let mut work = Box::pin(work);
    if let Ok(result) = timeout(SILENCE_MAX, &mut work).await {
        return result.map(Xml::into_response);
    }
    let root =
        Box::pin(async move { work.await.unwrap_or_else(|error| error.document(&request_id)).into_root() });
    let rest = stream::unfold(Some(root), |pending| async move {
        let mut root = pending?;
        let result = timeout(INTERVAL, &mut root).await;
        Some(match result {
            Ok(text) => (text, None),
            Err(_) => (" ".to_owned(), Some(root)),
        })
    });
    // XML allows no space before the declaration.
    let pieces = stream::iter([DECLARATION.to_owned()]).chain(rest).map(Ok::<String, Infallible>);
    Ok(([(CONTENT_TYPE, MEDIA_TYPE)], Body::from_stream(pieces)).into_response())
}
