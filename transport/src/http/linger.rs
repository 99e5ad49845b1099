//! Reads the rest of a request's body after an early answer, such as a refusal.
//!
//! Many clients look for the answer only once they have sent the whole body. If the server closed the connection before that,
//! they would report a broken pipe in the place of the answer (RFC 9112, section 9.6).

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::EXPECT;
use bytes::Bytes;
use futures_util::StreamExt;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use tokio::sync::oneshot;
use tokio::time::timeout;

/// A client that sends nothing for this time has stopped sending.
const SILENCE: Duration = Duration::from_secs(2);

/// What the handler of a request leaves of its body.
pub(super) struct Unread(oneshot::Receiver<Body>);

impl Unread {
    /// Watches the body of a request, if it has one.
    pub(super) fn watch(request: &mut Request) -> Option<Self> {
        if request.body().is_end_stream() {
            return None;
        }
        let (sender, receiver) = oneshot::channel();
        let watched = Watched {
            is_arriving: !request.headers().contains_key(EXPECT),
            body: std::mem::take(request.body_mut()),
            rest: Some(sender),
        };
        *request.body_mut() = Body::new(watched);
        Some(Self(receiver))
    }

    /// Reads and drops it in the background, for at most this time.
    pub(super) fn discard(mut self, limit: Duration) {
        let Ok(body) = self.0.try_recv() else { return };
        let mut parts = body.into_data_stream();
        tokio::spawn(timeout(limit, async move {
            while let Ok(Some(Ok(_))) = timeout(SILENCE, parts.next()).await {}
        }));
    }
}

/// A body that hands over its rest when it is dropped.
struct Watched {
    body: Body,
    /// Whether the client is sending. One with `Expect: 100-continue` waits for the first read, and so need never send.
    is_arriving: bool,
    rest: Option<oneshot::Sender<Body>>,
}

impl HttpBody for Watched {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        self.is_arriving = !matches!(polled, Poll::Ready(None | Some(Err(_))));
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        if self.is_arriving
            && !self.body.is_end_stream()
            && let Some(rest) = self.rest.take()
        {
            // Nobody waits for it if the connection has ended.
            let _ = rest.send(std::mem::take(&mut self.body));
        }
    }
}
