//! HTTP to single nodes, for requests that the [`Client`](crate::Client) has no method for. The commands of `seedbed` use it, too.
//!
//! A request goes to the node that it names: never to a proxy, and not to where an answer points.

pub mod blocking;
mod connector;
mod outgoing;
mod trust;

use std::time::Duration;

use bytes::Bytes;
use hyper::body::Incoming;
pub use hyper::{Method, Request, Response, Uri};
use hyper_util::client::legacy;
use hyper_util::rt::TokioExecutor;
use tokio::time::{Instant, timeout};
pub use trust::Trust;

use self::connector::Connector;
use self::outgoing::Outgoing;
use crate::Error;
use crate::connection::no_answer;

/// How long an idle connection is kept: less than a node keeps it.
const IDLE: Duration = Duration::from_secs(5);
/// A node that takes no byte of a request for this time has stopped reading: longer than it may take to store a chunk.
const STALL: Duration = Duration::from_secs(15);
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

    /// Sends a request, and waits for the head of the answer. `patience` counts from the last byte of the request.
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
        let mut request = request.map(Outgoing::new);
        if has_empty_body {
            // Some proxies refuse these methods without a length.
            request.headers_mut().insert(hyper::header::CONTENT_LENGTH, 0.into());
        }
        let progress = request.body().progress();
        let mut answer = std::pin::pin!(self.0.request(request));
        let mut unsent = progress.unsent();
        let mut last_progress = Instant::now();
        let answered = loop {
            if let Ok(answered) = timeout(LOOK, &mut answer).await {
                break answered;
            }
            if progress.unsent() < unsent {
                (unsent, last_progress) = (progress.unsent(), Instant::now());
            } else if unsent == 0 && last_progress.elapsed() >= patience {
                return Err(no_answer("the node does not answer in time"));
            } else if last_progress.elapsed() >= STALL && progress.withhold_rest() {
                return Err(Error::Unreachable("the node has stopped reading the request".into()));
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
