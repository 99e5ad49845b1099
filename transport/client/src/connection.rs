use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::header::HeaderValue;
use hyper::{Method, Request, Response};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::{self, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;
use tokio::time::timeout;

use crate::Error;
use crate::outgoing::Outgoing;

/// The time to connect, and to keep an idle connection.
const SHORT: Duration = Duration::from_secs(5);
/// A node that takes no byte of a request for this time has stopped reading: longer than it may take to store a chunk.
const STALL: Duration = Duration::from_secs(15);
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
    http: legacy::Client<HttpsConnector<HttpConnector>, Outgoing>,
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
        let (mut tcp, mut roots) = (HttpConnector::new(), RootCertStore::empty());
        tcp.set_connect_timeout(Some(SHORT));
        tcp.set_nodelay(true);
        tcp.enforce_http(false);
        if nodes.iter().any(|node| node.starts_with("https:")) {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            if roots.is_empty() {
                return Err(invalid(
                    "HTTPS needs root certificates: install `ca-certificates`, or name a PEM file in SSL_CERT_FILE",
                ));
            }
        }
        let tls = ClientConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
            .with_safe_default_protocol_versions();
        let tls = HttpsConnectorBuilder::new()
            .with_tls_config(tls.map_err(invalid)?.with_root_certificates(roots).with_no_client_auth());
        let http = legacy::Client::builder(TokioExecutor::new())
            .pool_idle_timeout(SHORT)
            .build(tls.https_or_http().enable_http1().wrap_connector(tcp));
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
                Some((kind, bytes)) => request.header("content-type", kind).body(Outgoing::new(bytes)),
                None => request.body(Outgoing::new(Bytes::new())),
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

    /// Sends a request, and waits for the head of the answer.
    async fn head(
        &self,
        request: Request<Outgoing>,
        patience: Duration,
    ) -> Result<Response<Incoming>, Error> {
        let progress = request.body().progress();
        let mut answer = std::pin::pin!(self.http.request(request));
        let mut unsent = progress.unsent();
        let answered = loop {
            if let Ok(answered) = timeout(if unsent > 0 { STALL } else { patience }, &mut answer).await {
                break answered;
            }
            if unsent == 0 {
                return Err(no_answer("the node does not answer in time"));
            }
            if progress.unsent() == unsent && progress.withhold_rest() {
                return Err(Error::Unreachable("the node has stopped reading the request".into()));
            }
            unsent = progress.unsent();
        };
        answered.map_err(|error| {
            let causes =
                std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
            let cause = causes.last().map(ToString::to_string).unwrap_or_default();
            let is_unsent = error.is_connect() || progress.withhold_rest();
            if is_unsent { Error::Unreachable(cause) } else { Error::NoAnswer(cause) }
        })
    }

    async fn exchange(&self, request: Request<Outgoing>, patience: Duration) -> Result<Bytes, Error> {
        let response = self.head(request, patience).await?;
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
