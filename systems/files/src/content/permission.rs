//! Ends a download whose client has lost its permission.

use std::time::{Duration, Instant};

use axum::body::{Body, HttpBody};
use futures_util::{TryStreamExt, stream};

/// Minimum time between two checks, each of which may query a log.
const INTERVAL: Duration = Duration::from_millis(100);

/// The same body, which fails at its next chunk once `is_permitted` returns false. The connection then ends before the announced
/// length, so the client cannot take the result for a short file.
pub(crate) fn while_permitted<Check>(body: Body, is_permitted: impl Fn() -> Check + Send + 'static) -> Body
where
    Check: Future<Output = bool> + Send + 'static,
{
    if body.size_hint().exact().is_some() {
        // It leaves in one piece, right after the check of its request.
        return body;
    }
    let start = (body.into_data_stream(), Instant::now());
    Body::from_stream(stream::try_unfold(start, move |(mut chunks, mut checked)| {
        let check = is_permitted();
        async move {
            let Some(chunk) = chunks.try_next().await? else { return Ok(None) };
            if checked.elapsed() >= INTERVAL {
                if !check.await {
                    return Err(axum::Error::new("the permission for this download has ended"));
                }
                checked = Instant::now();
            }
            Ok(Some((chunk, (chunks, checked))))
        }
    }))
}
