//! The minimum rate of a body: a transfer fails for lack of progress, not for its length.

use std::error::Error;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use tokio::time::{Instant, Sleep};

/// Minimum rate of a client, in bytes per second. That is an eighth of the share of 32 clients on a link of 2 Mbit/s, because
/// TCP divides a congested link unevenly.
pub const MIN_CLIENT_RATE: u32 = 1_000;

/// The same body, which fails once it is `lag_max` behind [`MIN_CLIENT_RATE`], or half of that at its start. Only the time in
/// which its reader waits for it counts. A fast beginning buys no pause longer than `lag_max`.
pub fn paced(body: Body, lag_max: Duration) -> Body {
    Body::new(Paced { body, allowance: Allowance::new(lag_max / 2), lag_max })
}

/// Whether this error, or a cause of it, is that of a [`paced`] body that came too slowly.
pub fn is_too_slow(error: &(dyn Error + 'static)) -> bool {
    error.is::<TooSlow>() || error.source().is_some_and(is_too_slow)
}

#[derive(Debug, thiserror::Error)]
#[error("the body arrived at less than {MIN_CLIENT_RATE} bytes per second")]
pub(super) struct TooSlow;

/// The time for which a reader may still wait for a body.
pub(super) struct Allowance {
    left: Duration,
    /// Its end, while the reader waits.
    deadline: Option<Pin<Box<Sleep>>>,
}

impl Allowance {
    pub(super) const fn new(left: Duration) -> Self {
        Self { left, deadline: None }
    }

    /// Takes note of a poll of the body. If that is pending, the task wakes when the time is spent.
    pub(super) fn is_spent_after<T>(&mut self, polled: &Poll<T>, cx: &mut Context<'_>) -> bool {
        if polled.is_pending() {
            let deadline = self.deadline.get_or_insert_with(|| Box::pin(tokio::time::sleep(self.left)));
            return deadline.as_mut().poll(cx).is_ready();
        }
        if let Some(wait) = self.deadline.take() {
            self.left = wait.deadline().saturating_duration_since(Instant::now());
        }
        false
    }
}

struct Paced {
    body: Body,
    allowance: Allowance,
    lag_max: Duration,
}

impl HttpBody for Paced {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        if self.allowance.is_spent_after(&polled, cx) {
            return Poll::Ready(Some(Err(axum::Error::new(TooSlow))));
        }
        if let Poll::Ready(Some(Ok(frame))) = &polled {
            let bytes = frame.data_ref().map_or(0, Bytes::len);
            let earned = Duration::from_secs(bytes as u64) / MIN_CLIENT_RATE;
            self.allowance.left = self.allowance.left.saturating_add(earned).min(self.lag_max);
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
