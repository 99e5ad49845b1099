//! The client of a cloud: it asks one node after the other, and repeats a request only if that is safe.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Limited};
use hyper::header::HeaderValue;
use hyper::{Method, Request};
use serde_json::Value;
use tokio::time::timeout;

use crate::Error;
use crate::http::{Connections, Trust};

/// How long a node may be silent once it has the request.
const SILENCE: Duration = Duration::from_secs(60);
/// The same while a function runs.
const CALL: Duration = Duration::from_secs(600);
/// Nodes of earlier versions say this with the status 503, although they may have carried out the request.
const STOPPED: &str = "stopped before it replied";
const ANSWER_MAX: usize = 1 << 30;

/// The nodes of a cloud. Clones share their connections.
#[derive(Clone, Debug)]
pub struct Client {
    http: Connections,
    nodes: Arc<[String]>,
    /// The node that has answered last.
    turn: Arc<AtomicUsize>,
    authorization: HeaderValue,
}

pub(crate) fn invalid(error: impl std::fmt::Display) -> Error {
    Error::Invalid(error.to_string())
}

pub(crate) fn no_answer(error: impl std::fmt::Display) -> Error {
    Error::NoAnswer(error.to_string())
}

impl Client {
    /// A client for the HTTP APIs at these addresses, with the key of a user or the API token.
    pub fn new(nodes: &[impl AsRef<str>], token: &str) -> Result<Self, Error> {
        let nodes: Arc<[String]> =
            nodes.iter().map(|node| node.as_ref().trim_end_matches('/').into()).collect();
        if nodes.is_empty()
            || !nodes.iter().all(|node| matches!(node.split_once("://"), Some(("http" | "https", _))))
        {
            return Err(invalid("expected addresses such as http://127.0.0.1:7500"));
        }
        let mut authorization = HeaderValue::try_from(format!("Bearer {}", token.trim()))
            .map_err(|_| invalid("a token is one line"))?;
        authorization.set_sensitive(true);
        let has_tls = nodes.iter().any(|node| node.starts_with("https:"));
        let http = Connections::new(if has_tls { Trust::System } else { Trust::Roots(Vec::new()) })?;
        Ok(Self { http, nodes, turn: Arc::default(), authorization })
    }

    pub(crate) async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<(&str, Bytes)>,
    ) -> Result<Bytes, Error> {
        let patience = if method == Method::POST && path.starts_with("services/") { CALL } else { SILENCE };
        let (first, mut tried) = (self.turn.load(Relaxed), 0);
        loop {
            let node = &self.nodes[(first + tried) % self.nodes.len()];
            let request = Request::builder()
                .method(&method)
                .uri(format!("{node}/api/v1/{path}"))
                .header("authorization", &self.authorization);
            let request = match body.clone() {
                Some((kind, bytes)) => request.header("content-type", kind).body(bytes),
                None => request.body(Bytes::new()),
            };
            let answer = self.exchange(request.map_err(invalid)?, patience).await;
            let may_repeat = match &answer {
                Err(Error::Unreachable(_)) => true,
                Err(Error::Refused { status: 503, detail }) if !detail.contains(STOPPED) => true,
                Err(Error::NoAnswer(_) | Error::Refused { status: 503 | 504, .. }) => method == Method::GET,
                _ => return answer,
            };
            tried += 1;
            self.turn.store((first + tried) % self.nodes.len(), Relaxed);
            if !may_repeat || tried == self.nodes.len() {
                return answer;
            }
        }
    }

    async fn exchange(&self, request: Request<Bytes>, patience: Duration) -> Result<Bytes, Error> {
        let response = self.http.send(request, patience).await?;
        let status = response.status();
        let (mut parts, mut body) = (Limited::new(response.into_body(), ANSWER_MAX), Vec::new());
        while let Some(part) = timeout(SILENCE, parts.frame()).await.map_err(no_answer)? {
            if let Some(bytes) = part.map_err(no_answer)?.data_ref() {
                body.extend_from_slice(bytes);
            }
        }
        if status.is_success() {
            return Ok(body.into());
        }
        let problem: Value = serde_json::from_slice(&body).unwrap_or_default();
        Err(Error::Refused {
            status: status.as_u16(),
            detail: problem["detail"].as_str().unwrap_or("this is not the API of a node").into(),
        })
    }
}
