//! A running server as the rest of its node sees it: for routes that concern a whole cloud, and for further ports.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::MethodRouter;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use seedbed_contract::users::Credential;
use tokio::io::{AsyncRead, AsyncWrite};
use tower_service::Service;

use super::app::App;
use super::audit::AuditRecord;
use super::linger::Unread;
use super::{
    HttpServer, HttpServerError, Node, Operation, Problem, Settings, Token, WriteTimeout, guard, rest,
    withdrawal,
};

/// The paths of an [`Extension`] begin with this.
pub const CLOUD_ROUTES: &str = "/api/v1/cloud";

/// What a cloud adds to the API of each of its nodes.
pub struct Extension {
    /// Further routes.
    pub routes: Vec<ExtraRoute>,
    /// Keeps the record of a change.
    pub record: Arc<dyn Fn(AuditRecord) + Send + Sync>,
}

impl fmt::Debug for Extension {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Extension").field("routes", &self.routes).finish_non_exhaustive()
    }
}

/// A route of an [`Extension`].
#[derive(Debug)]
pub struct ExtraRoute {
    /// The service whose grants count for it, or [`CLUSTER`](super::CLUSTER).
    pub service: &'static str,
    /// What can be asked.
    pub operation: &'static Operation,
    /// What answers.
    pub handler: MethodRouter,
}

/// Marks a request that comes from this node or another member. It counts as one with the API token.
#[derive(Clone, Copy, Debug)]
pub struct FromMember;

/// A handle to a server. Clones are the same.
#[derive(Clone, Debug)]
pub struct Inside(pub(super) Arc<App>);

impl Inside {
    /// The node that it serves.
    #[must_use]
    pub fn node(&self) -> &dyn Node {
        self.0.node()
    }

    /// Its settings.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        self.0.settings()
    }

    /// The user key with this id, with its secret. The caller must check that a client knows the secret.
    ///
    /// # Errors
    /// 401 if the key is unknown or has expired, and 503 if nobody can tell.
    pub async fn find_key(&self, id: u64) -> Result<Arc<Credential>, Problem> {
        self.0.state().find_key(id).await
    }

    /// Waits until the node knows the current credentials. A further port calls this before it checks a key.
    ///
    /// # Errors
    /// 503 if that takes too long, or if the node is retired.
    pub async fn admit(&self) -> Result<(), Problem> {
        self.0.lease().wait().await?;
        withdrawal::refuse_if_retired(&self.0)
    }

    /// Lets the server trust its credentials for `time` from now. After that, the requests of clients wait for the next call.
    /// Before the first call, there is no limit.
    pub fn lease_credentials(&self, time: Duration) {
        self.0.lease().set(time);
    }

    /// Whether the time of [`lease_credentials`](Self::lease_credentials) still lasts.
    #[must_use]
    pub fn has_credentials_lease(&self) -> bool {
        self.0.lease().is_valid()
    }

    /// Replaces the API token, if the server has one. Streams, uploads and download links of the old one end.
    pub fn replace_token(&self, new: &Token) {
        if let Some(token) = &self.settings().token {
            token.replace(new);
        }
        self.0.state().credentials().set_link_mark(new.derived("seedbed link mark 1").into());
    }

    /// From now on, the secret of a user key follows from its id by this function, whatever the service `access` says.
    pub fn replace_key_secrets(&self, secret_of: impl Fn(u64) -> [u8; 32] + Send + Sync + 'static) {
        self.0.state().credentials().set_key_secrets(Box::new(secret_of));
    }

    /// Refuses a request for a host name that the server does not have.
    ///
    /// # Errors
    /// The reason.
    pub fn check_host(&self, request: &Request) -> Result<(), Problem> {
        guard::is_for_us(&self.0, request).and_then(|()| rest::check_transfer_coding(request.headers()))
    }

    /// Adds to the audit log, if the node has one.
    pub fn record(&self, record: AuditRecord) {
        self.0.record(record);
    }

    /// Refuses the changes of clients for `time`, because the node is about to leave its cloud.
    pub fn close_for(&self, time: Duration) {
        self.0.close_until(Instant::now() + time);
    }

    /// Answers a request of this node itself.
    pub async fn call(&self, mut request: Request) -> Response {
        let Some(mut router) = self.0.router() else {
            return Problem::new(StatusCode::SERVICE_UNAVAILABLE, "the node starts or stops").into_response();
        };
        request.extensions_mut().insert(FromMember);
        let Ok(response) = router.call(request).await;
        response
    }

    /// Answers one request of another member, whose node key the caller has checked.
    pub async fn serve_member(&self, stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) {
        let Some(router) = self.0.router() else { return };
        let service = TowerToHyperService::new(router);
        let marked = hyper::service::service_fn(move |mut request: Request<hyper::body::Incoming>| {
            request.extensions_mut().insert(FromMember);
            hyper::service::Service::call(&service, request)
        });
        let limits = self.0.limits();
        let mut builder = http1::Builder::new();
        builder.timer(TokioTimer::new()).keep_alive(false).header_read_timeout(limits.head);
        // What goes wrong ends this connection, and the other member learns of that.
        let _ = builder.serve_connection(TokioIo::new(WriteTimeout::new(stream, limits.write)), marked).await;
    }

    /// Serves another protocol over HTTP at a further address, with the certificate and the limits of this server. Its handlers
    /// check keys themselves. Metrics and traffic count its requests under `name`.
    ///
    /// # Errors
    /// If it cannot listen there.
    pub async fn listen_beside(
        &self,
        name: &'static str,
        address: SocketAddr,
        router: Router,
    ) -> Result<HttpServer, HttpServerError> {
        let beside = Beside { app: Arc::clone(&self.0), label: name, service: name.into() };
        HttpServer::beside(&self.0, address, router.layer(middleware::from_fn_with_state(beside, counted)))
            .await
    }
}

#[derive(Clone)]
struct Beside {
    app: Arc<App>,
    label: &'static str,
    service: Arc<str>,
}

/// Counts a request to a further port, and reads what its handler leaves of its body.
async fn counted(
    State(Beside { app, label, service }): State<Beside>,
    mut request: Request,
    next: Next,
) -> Response {
    let (unread, began) = (Unread::watch(&mut request), Instant::now());
    let response = next.run(request).await;
    let (status, took) = (response.status(), began.elapsed());
    app.requests().count(label, status, took);
    app.history().count(&service, began, status, took);
    if let Some(unread) = unread {
        unread.discard(app.limits().request);
    }
    response
}
