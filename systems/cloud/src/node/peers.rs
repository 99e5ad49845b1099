//! Requests to the HTTP API of this node and of the other members.

use std::io;
use std::time::{Duration, Instant};

use axum::body::{Body, HttpBody};
use axum::http::{Method, Request, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use seedbed_contract::NodeId;
use seedbed_transport::http::{Problem, UNAUDITED};
use seedbed_transport::identity::frames::ProgressDeadline;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::pacing::REQUESTER;
use super::{CloudNode, failed, unavailable};

/// The longest answer that is read whole, in bytes.
const ANSWER_MAX: usize = 32 << 20;
/// The time for an answer that may need a log. A command waits a little longer for this node.
pub(crate) const PATIENCE: Duration = Duration::from_secs(12);
/// The time for an answer that a node has at hand.
pub(crate) const GLANCE: Duration = Duration::from_secs(2);
/// The time for a connection and a request that only measure a round trip.
const ROUND_TRIP_TIMEOUT: Duration = Duration::from_secs(4);

/// Where a request goes.
enum Target {
    Local,
    Member(NodeId, http1::SendRequest<Body>),
}

impl CloudNode {
    /// Sends a request, and returns the answer before its body is read.
    pub(crate) async fn send(
        &self,
        node: NodeId,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response, Problem> {
        let request = request(self.me(), method, path, body)?;
        self.deliver(self.connect(node).await?, request).await
    }

    async fn connect(&self, node: NodeId) -> Result<Target, Problem> {
        if node == self.me() {
            return Ok(Target::Local);
        }
        let stream =
            self.site.roster_service.connect_to_api(node).await.map_err(|error| self.silent(node, error))?;
        let (sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(|error| self.silent(node, error))?;
        tokio::spawn(connection);
        Ok(Target::Member(node, sender))
    }

    async fn deliver(&self, target: Target, request: Request<Body>) -> Result<Response, Problem> {
        match target {
            Target::Local => Ok(self.inside.call(request).await),
            Target::Member(node, mut sender) => Ok(sender
                .send_request(request)
                .await
                .map_err(|error| self.silent(node, error))?
                .map(Body::new)),
        }
    }

    fn silent(&self, node: NodeId, error: impl std::fmt::Display) -> Problem {
        unavailable(format!("{} does not answer: {error}", self.name_of(node)))
    }

    /// The body of a successful answer. `limit` applies to the connection, and again to the answer, whose bytes add to it.
    pub(crate) async fn ask(
        &self,
        node: NodeId,
        method: Method,
        path: &str,
        body: Option<&Value>,
        limit: Duration,
    ) -> Result<Bytes, Problem> {
        let late = || {
            Problem::new(
                StatusCode::GATEWAY_TIMEOUT,
                format!("{} has not answered in time", self.name_of(node)),
            )
        };
        let request = request(self.me(), method, path, body)?;
        let target = tokio::time::timeout(limit, self.connect(node)).await.map_err(|_| late())??;
        let mut deadline = ProgressDeadline::after(limit);
        deadline.advance(request.body().size_hint().lower() as usize);
        let response = deadline.limit(self.deliver(target, request)).await.map_err(|_| late())??;
        let (head, body) = response.into_parts();
        let bytes = read_body(body, ANSWER_MAX, deadline).await.map_err(|error| match error.kind() {
            io::ErrorKind::TimedOut => late(),
            _ => unavailable(error.to_string()),
        })?;
        if head.status.is_success() {
            return Ok(bytes);
        }
        let problem: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        Err(Problem::new(
            head.status,
            problem["detail"].as_str().unwrap_or("the response is not a JSON error"),
        ))
    }

    pub(crate) async fn get_bytes(&self, node: NodeId, path: &str) -> Result<Bytes, Problem> {
        self.ask(node, Method::GET, path, None, PATIENCE).await
    }

    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        node: NodeId,
        path: &str,
        limit: Duration,
    ) -> Result<T, Problem> {
        serde_json::from_slice(&self.ask(node, Method::GET, path, None, limit).await?).map_err(failed)
    }

    pub(crate) async fn post(&self, node: NodeId, path: &str, body: &Value) -> Result<Bytes, Problem> {
        self.ask(node, Method::POST, path, Some(body), PATIENCE).await
    }

    /// The time for the shortest request to another member, without that for its connection. None if there is no answer soon.
    pub(super) async fn round_trip(&self, node: NodeId) -> Option<Duration> {
        let request = request(self.me(), Method::GET, "/healthz", None).ok()?;
        let measure = async {
            let target = self.connect(node).await.ok()?;
            let began = Instant::now();
            self.deliver(target, request).await.ok()?;
            Some(began.elapsed())
        };
        tokio::time::timeout(ROUND_TRIP_TIMEOUT, measure).await.ok()?
    }

    /// The other members with which this node is connected.
    pub(crate) fn connected(&self) -> Vec<NodeId> {
        self.inside.node().status().links.iter().filter(|link| link.up).map(|link| link.peer).collect()
    }
}

fn request(from: NodeId, method: Method, path: &str, body: Option<&Value>) -> Result<Request<Body>, Problem> {
    let request = Request::builder().method(method).uri(path).header("host", "localhost");
    // The request is one step of an action that this node records as a whole.
    let request = request.header(UNAUDITED, "1").header(REQUESTER, from.0);
    let request = match body {
        Some(body) => request.header("content-type", "application/json").body(body.to_string().into()),
        None => request.body(Body::empty()),
    };
    request.map_err(failed)
}

/// Reads the whole answer of a member, for as long as it makes progress.
pub(crate) async fn read_body(
    body: Body,
    size_max: usize,
    mut deadline: ProgressDeadline,
) -> io::Result<Bytes> {
    let mut pieces = body.into_data_stream();
    let mut bytes = Vec::new();
    while let Some(piece) = deadline.limit(pieces.next()).await? {
        let piece = piece.map_err(io::Error::other)?;
        if bytes.len() + piece.len() > size_max {
            return Err(io::Error::other(format!("the answer is longer than {size_max} bytes")));
        }
        deadline.advance(piece.len());
        bytes.extend_from_slice(&piece);
    }
    Ok(bytes.into())
}
