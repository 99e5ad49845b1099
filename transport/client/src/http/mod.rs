//! HTTP to single nodes, for requests that the [`Client`](crate::Client) has no method for. The commands of `seedbed` use it, too.
//!
//! A request goes to the node that it names: never to a proxy, and not to where an answer points.

pub mod blocking;
mod connector;
#[doc(hidden)]
pub mod liveness;
mod outgoing;
mod trust;

use std::ops::ControlFlow;
use std::time::Duration;

use bytes::Bytes;
use hyper::body::Incoming;
pub use hyper::{Method, Request, Response, Uri};
use hyper_util::client::legacy;
use hyper_util::rt::TokioExecutor;
use tokio::time::{Instant, timeout};
pub use trust::Trust;

use self::connector::Connector;
use self::liveness::Liveness;
use self::outgoing::Outgoing;
use crate::Error;
use crate::connection::no_answer;

pub(crate) const LATE: &str = "the node does not answer in time";
/// How long an idle connection is kept: less than a node keeps it.
const IDLE: Duration = Duration::from_secs(5);
/// A node that takes no byte of a request for this time has stopped reading.
const STALL: Duration = Duration::from_secs(15);
/// The longest time that is allowed for the buffers on the way to empty.
const DRAIN_MAX: Duration = Duration::from_secs(30);
/// The time between two looks at how much of a request has left.
const LOOK: Duration = Duration::from_millis(500);

/// Connections to nodes, which are kept for the next request. Clones share them.
#[derive(Clone, Debug)]
pub struct Connections(legacy::Client<Connector, Outgoing>);

impl Connections {
    /// No connection is made before the first request.
    ///
    /// # Errors
    /// If the system has no root certificates, and these are to be trusted.
    pub fn new(trust: Trust) -> Result<Self, Error> {
        let connector = Connector::new(trust.config()?);
        Ok(Self(legacy::Client::builder(TokioExecutor::new()).pool_idle_timeout(IDLE).build(connector)))
    }

    /// Sends a request, and waits for the head of the answer. `patience` counts from the last byte of the request. A request
    /// that left slowly gets up to 30 s more, because its end is still on the way.
    ///
    /// # Errors
    /// [`Error::Unreachable`] if the node has not got the whole request, and [`Error::NoAnswer`] if it may have.
    pub async fn send(
        &self,
        request: Request<Bytes>,
        patience: Duration,
    ) -> Result<Response<Incoming>, Error> {
        let has_empty_body = request.body().is_empty()
            && matches!(*request.method(), Method::POST | Method::PUT | Method::PATCH);
        let liveness = Liveness::new(self, &request);
        let mut request = request.map(Outgoing::new);
        if has_empty_body {
            // Some proxies refuse these methods without a length.
            request.headers_mut().insert(hyper::header::CONTENT_LENGTH, 0.into());
        }
        let progress = request.body().progress();
        let mut answer = std::pin::pin!(self.0.request(request));
        let began = Instant::now();
        let answered = loop {
            let unsent = progress.unsent();
            // The longer the request has taken so far, the narrower is the link, and the longer its buffers take to empty.
            let drain = began.elapsed().saturating_sub(LOOK).min(DRAIN_MAX);
            let limit = if unsent == 0 { patience } else { STALL };
            let step = async {
                while progress.unsent() == unsent {
                    if let Ok(answered) = timeout(LOOK, &mut answer).await {
                        return ControlFlow::Break(answered);
                    }
                }
                ControlFlow::Continue(())
            };
            match liveness.wait(limit.max(LOOK).saturating_add(drain), step).await {
                Some(ControlFlow::Break(answered)) => break answered,
                None if unsent == 0 => return Err(no_answer(LATE)),
                None if progress.withhold_rest() => {
                    return Err(Error::Unreachable("the node has stopped reading the request".into()));
                }
                Some(ControlFlow::Continue(())) | None => {}
            }
        };
        answered.map_err(|error| {
            let causes =
                std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
            let cause = causes.last().map(ToString::to_string).unwrap_or_default();
            let is_unsent = error.is_connect() || progress.withhold_rest();
            if is_unsent { Error::Unreachable(cause) } else { Error::NoAnswer(cause) }
        })
    }
}
