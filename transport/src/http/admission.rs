//! Bounds the requests on which a resource works at one time, so that overload causes refusals and not a collapse.
//!
//! Further requests wait for a moment, which absorbs bursts and slows down clients that retry at once. When the queue does not
//! drain, the newest request goes first, because its client is likeliest to wait for the answer (adaptive LIFO: Maurer,
//! "Fail at Scale", 2015).

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use axum::http::{Method, StatusCode, header};
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::pace::Allowance;
use super::problem::Problem;

/// Maximum number of concurrent reads, and of concurrent writes.
const REQUESTS_MAX: usize = 256;
/// A write with a longer body, or with one of unknown length, is an upload.
const SHORT_BODY_MAX: u64 = 64 << 10;
/// Maximum number of concurrent uploads that arrive as fast as the node reads them.
const UPLOADS_MAX: usize = 64;
/// An upload for whose client the node has waited this long in total is slow. It takes memory, but little work.
const SLOW_AFTER: Duration = Duration::from_millis(500);
const SLOW_UPLOADS_MAX: usize = 192;
/// Maximum number of requests in a queue.
const WAITING_MAX: usize = 1_024;
/// Maximum time for which a request waits in a queue.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// A queue whose oldest request has waited this long does not drain.
const CONGESTED_AFTER: Duration = Duration::from_millis(500);

/// The admission control of one resource. Reads, writes and uploads do not wait for each other.
#[derive(Debug)]
pub struct Admission {
    reads: Pool,
    writes: Pool,
    uploads: Pool,
    slow_uploads: Pool,
}

impl Default for Admission {
    fn default() -> Self {
        Self {
            reads: Pool::new(REQUESTS_MAX),
            writes: Pool::new(REQUESTS_MAX),
            uploads: Pool::new(UPLOADS_MAX),
            slow_uploads: Pool::new(SLOW_UPLOADS_MAX),
        }
    }
}

impl Admission {
    /// Waits for the turn of a request, or refuses it with 503.
    pub async fn admit(&self, method: &Method, body: &mut Body) -> Result<Admitted, Problem> {
        let is_upload = body.size_hint().upper().is_none_or(|length| length > SHORT_BODY_MAX);
        let pool = if is_upload {
            &self.uploads
        } else if method.is_safe() {
            &self.reads
        } else {
            &self.writes
        };
        let permit = pool.acquire().await.ok_or_else(|| {
            let detail = "the node is overloaded, and has not carried out the request: try again later";
            Problem::new(StatusCode::SERVICE_UNAVAILABLE, detail)
        })?;
        let permit = Arc::new(Mutex::new(permit));
        if is_upload {
            *body = Body::new(Upload {
                body: std::mem::take(body),
                permit: Arc::clone(&permit),
                until_slow: Some(Allowance::new(SLOW_AFTER)),
                slow_uploads: self.slow_uploads.clone(),
            });
        }
        Ok(Admitted { _permit: permit })
    }
}

/// A request counts until this is dropped.
#[derive(Debug)]
pub struct Admitted {
    _permit: Arc<Mutex<Permit>>,
}

impl Admitted {
    /// Lets a download count until its end. Event streams have a limit of their own.
    pub fn until_end_of(self, response: Response) -> Response {
        if response.body().size_hint().exact().is_some()
            || response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "text/event-stream")
        {
            return response;
        }
        response.map(|body| {
            Body::from_stream(body.into_data_stream().inspect(move |_| {
                let _held = &self;
            }))
        })
    }
}

/// A body that changes to the pool of slow uploads if its client is slow.
struct Upload {
    body: Body,
    permit: Arc<Mutex<Permit>>,
    /// None after that change.
    until_slow: Option<Allowance>,
    slow_uploads: Pool,
}

impl HttpBody for Upload {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        if self.until_slow.as_mut().is_some_and(|allowance| allowance.is_spent_after(&polled, cx))
            && let Some(slow) = self.slow_uploads.try_acquire()
        {
            *self.permit.lock().unwrap_or_else(PoisonError::into_inner) = slow;
            self.until_slow = None;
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

/// Permits, and the queue for them. Clones share both.
#[derive(Clone, Debug)]
struct Pool(Arc<Mutex<Queue>>);

#[derive(Debug)]
struct Queue {
    free: usize,
    /// The oldest first.
    waiting: VecDeque<Waiter>,
}

#[derive(Debug)]
struct Waiter {
    since: Instant,
    turn: oneshot::Sender<Permit>,
}

/// Returns to its pool when it is dropped, if it has one.
#[derive(Debug)]
struct Permit(Option<Pool>);

impl Pool {
    fn new(permits: usize) -> Self {
        Self(Arc::new(Mutex::new(Queue { free: permits, waiting: VecDeque::new() })))
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn try_acquire(&self) -> Option<Permit> {
        self.take_from(&mut self.lock())
    }

    fn take_from(&self, queue: &mut Queue) -> Option<Permit> {
        queue.free = queue.free.checked_sub(1)?;
        Some(Permit(Some(self.clone())))
    }

    async fn acquire(&self) -> Option<Permit> {
        let permit = {
            let mut queue = self.lock();
            if let Some(permit) = self.take_from(&mut queue) {
                return Some(permit);
            }
            if queue.waiting.len() >= WAITING_MAX {
                // That refuses the oldest request, unless it has left already.
                queue.waiting.pop_front();
            }
            let (turn, permit) = oneshot::channel();
            queue.waiting.push_back(Waiter { since: Instant::now(), turn });
            permit
        };
        timeout(WAIT_MAX, permit).await.ok()?.ok()
    }

    /// The request that gets a returned permit. If none waits, the permit is free.
    fn next_or_free(&self) -> Option<Waiter> {
        let mut queue = self.lock();
        while queue.waiting.pop_front_if(|waiter| waiter.turn.is_closed()).is_some() {}
        match queue.waiting.front() {
            Some(oldest) if oldest.since.elapsed() >= CONGESTED_AFTER => queue.waiting.pop_back(),
            Some(_) => queue.waiting.pop_front(),
            None => {
                queue.free += 1;
                None
            }
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let Some(pool) = self.0.take() else { return };
        while let Some(waiter) = pool.next_or_free() {
            match waiter.turn.send(Self(Some(pool.clone()))) {
                Ok(()) => return,
                // Its client has left. This loop finds another one, so that drops do not nest.
                Err(mut unused) => unused.0 = None,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt, stream};

    use super::*;

    #[tokio::test]
    async fn a_congested_queue_serves_the_newest_request_whose_client_still_waits() {
        let pool = Pool::new(1);
        let held = pool.try_acquire();
        let [mut old, mut new, gone] = [(); 3].map(|()| {
            let mut request = Box::pin(pool.acquire());
            assert!((&mut request).now_or_never().is_none());
            request
        });
        pool.lock().waiting[0].since -= CONGESTED_AFTER;
        drop(gone);
        drop(held);
        assert!((&mut new).await.is_some());
        assert!((&mut old).await.is_some());
        assert_eq!(pool.lock().free, 1);
    }

    #[tokio::test]
    async fn an_upload_that_waits_for_its_client_makes_room_for_another() {
        let admission = Admission { uploads: Pool::new(1), ..Admission::default() };
        let mut silent = Body::from_stream(stream::pending::<std::io::Result<Bytes>>());
        let _first = admission.admit(&Method::PUT, &mut silent).await.unwrap();
        assert!(admission.uploads.try_acquire().is_none());
        assert!(timeout(2 * SLOW_AFTER, silent.into_data_stream().next()).await.is_err());
        assert!(admission.uploads.try_acquire().is_some());
        assert_eq!(admission.slow_uploads.lock().free, SLOW_UPLOADS_MAX - 1);
    }
}
