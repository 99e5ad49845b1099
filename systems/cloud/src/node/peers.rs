//! Requests to the HTTP API of this node and of the other members.

use std::time::Duration;

use axum::body::Body;
use axum::http::{Method, Request, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use hyper_util::rt::TokioIo;
use seedbed_contract::NodeId;
use seedbed_runtime::http::{Problem, UNAUDITED};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{CloudNode, failed, unavailable};

/// The longest answer that is read whole, in bytes.
const ANSWER_MAX: usize = 32 << 20;
/// The time for an answer that may need a log. A command waits a little longer for this node.
pub(crate) const PATIENCE: Duration = Duration::from_secs(12);
/// The time for an answer that a node has at hand.
pub(crate) const GLANCE: Duration = Duration::from_secs(2);

impl CloudNode {
    /// Sends a request, and returns the answer before its body is read.
    pub(crate) async fn send(
        &self,
        node: NodeId,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response, Problem> {
        let request = Request::builder().method(method).uri(path).header("host", "localhost");
        // The request is one step of an action that this node records as a whole.
        let request = request.header(UNAUDITED, "1");
        let request = match body {
            Some(body) => request.header("content-type", "application/json").body(body.to_string().into()),
            None => request.body(Body::empty()),
        };
        let request = request.map_err(failed)?;
        if node == self.me() {
            return Ok(self.inside.call(request).await);
        }
        let silent = |error: &dyn std::fmt::Display| {
            unavailable(format!("{} does not answer: {error}", self.name_of(node)))
        };
        let stream = self.site.roster_service.connect_to_api(node).await.map_err(|error| silent(&error))?;
        let handshake = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await;
        let (mut sender, connection) = handshake.map_err(|error| silent(&error))?;
        tokio::spawn(connection);
        Ok(sender.send_request(request).await.map_err(|error| silent(&error))?.map(Body::new))
    }

    /// The body of a successful answer.
    async fn ask(
        &self,
        node: NodeId,
        method: Method,
        path: &str,
        body: Option<&Value>,
        limit: Duration,
    ) -> Result<Bytes, Problem> {
        let asked = async {
            let (head, body) = self.send(node, method, path, body).await?.into_parts();
            let bytes = axum::body::to_bytes(body, ANSWER_MAX)
                .await
                .map_err(|error| unavailable(error.to_string()))?;
            if head.status.is_success() {
                return Ok(bytes);
            }
            let problem: Value = serde_json::from_slice(&bytes).unwrap_or_default();
            Err(Problem::new(
                head.status,
                problem["detail"].as_str().unwrap_or("the response is not a JSON error"),
            ))
        };
        let late = |_| {
            Problem::new(
                StatusCode::GATEWAY_TIMEOUT,
                format!("{} has not answered in time", self.name_of(node)),
            )
        };
        tokio::time::timeout(limit, asked).await.map_err(late)?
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

    /// The other members with which this node is connected.
    pub(crate) fn connected(&self) -> Vec<NodeId> {
        self.inside.node().status().links.iter().filter(|link| link.up).map(|link| link.peer).collect()
    }
}
