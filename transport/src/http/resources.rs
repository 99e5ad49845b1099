//! REST resources that a protocol adds to the HTTP API of its nodes.
//!
//! A resource gives the node a typed command and makes an answer of the typed reply: nothing in between is JSON. The server
//! does what all routes share: authorisation, bounds of bodies and streams, metrics, the OpenAPI document.
//!
//! `seedbed::transport::http::rest` has query strings, JSON answers, schemas and errors. `HostedNode::alone` starts a node to
//! test resources with.

use std::fmt;
use std::sync::Arc;

use axum::extract::Request;
use axum::response::{Response, sse};
use axum::routing::MethodRouter;
use futures_util::Stream;
use seedbed_contract::Subject;
use seedbed_contract::users::Credential;
use tokio::sync::watch;

use super::app_state::{AppState, Payload};
use super::error::NodeError;
use super::problem::Problem;
use super::rest::schema::Schemas;
use super::route::{Operation, Route};
use crate::host::Handle;

/// The resources of a protocol: what can be asked, and the schemas that the description of it names.
pub struct Resources<P: Subject> {
    /// The operations. Paths that every node has are taken.
    pub routes: &'static [Route<ApiState<P>>],
    /// Schemas by name, besides those of every node.
    pub schemas: fn() -> Schemas,
}

/// This is written by hand, because a derive would require `P: Clone`.
impl<P: Subject> Clone for Resources<P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Subject> Copy for Resources<P> {}

impl<P: Subject> fmt::Debug for Resources<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.routes.iter().map(|route| route.operation)).finish()
    }
}

impl<P: Subject> Resources<P> {
    /// No resources, for a protocol that has services only.
    #[must_use]
    pub const fn none() -> Self {
        Self { routes: &[], schemas: Schemas::new }
    }

    /// Ready to answer for one node.
    pub(super) fn bind(&self, handle: &Handle<P>, durable: &watch::Receiver<u64>, app: &AppState) -> Routes {
        let inner = Inner { handle: handle.clone(), durable: durable.clone(), app: app.clone() };
        let api = ApiState(Arc::new(inner));
        let bound = |route: &'static Route<ApiState<P>>| {
            (&route.operation, (route.handler)().with_state(api.clone()))
        };
        Routes { routes: self.routes.iter().map(bound).collect(), schemas: (self.schemas)() }
    }
}

/// Routes of one node's protocol, ready to answer, and their schemas.
#[derive(Debug, Default)]
pub struct Routes {
    pub(super) routes: Vec<(&'static Operation, MethodRouter)>,
    pub(super) schemas: Schemas,
}

/// The state of a resource's handlers: they give the node commands through it. Clones share it.
pub struct ApiState<P: Subject>(Arc<Inner<P>>);

struct Inner<P: Subject> {
    handle: Handle<P>,
    durable: watch::Receiver<u64>,
    app: AppState,
}

/// This is written by hand, because a derive would require `P: Clone`.
impl<P: Subject> Clone for ApiState<P> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<P: Subject> fmt::Debug for ApiState<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ApiState").field("handle", &self.0.handle).finish_non_exhaustive()
    }
}

impl<P: Subject> ApiState<P> {
    /// For another service of the node, which calls handlers itself.
    pub fn internal(handle: Handle<P>) -> Self {
        let command = handle.cap_timeout(std::time::Duration::MAX);
        let limits = super::HttpLimits { command, ..super::HttpLimits::default() };
        let app = AppState::new(limits, super::stop::StopSignal::new().1);
        Self(Arc::new(Inner { handle, durable: watch::channel(0).1, app }))
    }

    /// As [`ask`](Self::ask), for a command that the protocol answers within minutes.
    pub async fn ask_patiently(&self, command: P::Command) -> Result<P::Reply, Problem> {
        self.0
            .handle
            .send_command(std::time::Duration::from_mins(15), command)
            .await
            .map_err(|error| NodeError::from(error).into())
    }

    /// Looks at the state of the node between two steps.
    ///
    /// # Errors
    /// 503 if the node is down.
    pub async fn inspect<T: Send + 'static>(
        &self,
        look: impl FnOnce(&P) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        self.0.handle.inspect(look).await.ok_or_else(|| NodeError::Down.into())
    }

    /// The name in the cloud of the service with this route.
    pub fn service_of(&self, path: &str) -> &str {
        self.0.app.service_of(path).unwrap_or_default()
    }

    /// The user with this name, id of a key, or public encryption key.
    pub async fn find_user(&self, text: &str) -> Result<seedbed_contract::users::User, Problem> {
        let access = self.0.app.access().ok_or_else(|| Problem::bad_request("this cluster has no users"))?;
        super::credentials::find_user(access, text).await
    }

    /// The valid user key with this id, for a link that was made with it.
    ///
    /// # Errors
    /// 401 if the key is unknown or has expired, and 503 if nobody can tell.
    pub async fn find_key(&self, id: u64) -> Result<Arc<Credential>, Problem> {
        self.0.app.find_key(id).await
    }

    /// A key from the service `access`, with the secret that the server accepts for it: see
    /// [`Inside::replace_key_secrets`](super::Inside::replace_key_secrets).
    #[must_use]
    pub fn with_current_secret(&self, credential: Credential) -> Credential {
        self.0.app.credentials().with_current_secret(credential)
    }

    /// A secret that changes with the API token of a cloud; none until that is first replaced. An encrypted link that holds it
    /// ends with the token, and a retired machine cannot make one.
    #[must_use]
    pub fn link_mark(&self) -> Option<[u8; 32]> {
        self.0.app.credentials().link_mark()
    }

    /// Asks something of the node, and waits for the reply: one that promises something comes when the disk has it.
    ///
    /// # Errors
    /// 503 if the node is down and has not got the command. 504 if it stops, or does not answer in time: then the command
    /// may have an effect. A handler that has written something by an earlier command passes errors through
    /// [`Problem::after_write`].
    pub async fn ask(&self, command: P::Command) -> Result<P::Reply, Problem> {
        self.0
            .handle
            .send_command(self.command_timeout(), command)
            .await
            .map_err(|error| NodeError::from(error).into())
    }

    /// The body of a request, if it is of one of these media types, or without any, and not longer than this.
    ///
    /// # Errors
    /// If it is not, or does not come in time, or too many long ones come at once. If the user has lost the key or
    /// the grant for the request while the body arrived.
    pub async fn body(&self, request: Request, kinds: &[&str], body_max: usize) -> Result<Payload, Problem> {
        self.0.app.payload(request, kinds, body_max).await
    }

    /// The body of a request, from JSON.
    ///
    /// # Errors
    /// As of [`body`](Self::body), or if it is not of this type.
    pub async fn json<T: serde::de::DeserializeOwned>(&self, request: Request) -> Result<T, Problem> {
        self.0.app.read(request).await
    }

    /// The configuration of the node.
    #[must_use]
    pub fn config(&self) -> &P::Config {
        &self.0.handle.config
    }

    /// Refuses a grant that would allow nothing.
    pub fn check_grant(&self, grant: &seedbed_contract::users::Grant) -> Result<(), Problem> {
        self.0.app.check_grant(grant)
    }

    /// A user as the REST resources show one.
    #[must_use]
    pub fn describe_user(&self, user: &seedbed_contract::users::User) -> serde_json::Value {
        super::users::described(user, &self.0.app)
    }

    /// The longest body where an operation says nothing else, in bytes.
    #[must_use]
    pub fn body_max(&self) -> usize {
        self.0.app.limits().body_max
    }

    /// Answers with events as they happen, until they end, the client leaves or the server stops.
    ///
    /// # Errors
    /// If there are too many streams already.
    pub fn stream(
        &self,
        events: impl Stream<Item = sse::Event> + Send + 'static,
    ) -> Result<Response, Problem> {
        self.0.app.stream(events)
    }

    /// Changes whenever something of the node has become durable.
    #[must_use]
    pub fn durable(&self) -> watch::Receiver<u64> {
        self.0.durable.clone()
    }

    /// As [`ApiState::ask`], for a command that moves bytes between nodes. The protocol judges its progress, and must reply when
    /// there is none. The timeout for commands applies only to a node that takes no inputs, or whose disk hangs.
    pub async fn ask_transfer(&self, command: P::Command) -> Result<P::Reply, Problem> {
        self.0
            .handle
            .send_command_until_stalled(self.command_timeout(), command)
            .await
            .map_err(|error| NodeError::from(error).into())
    }

    /// The clocks of the node's cluster.
    #[must_use]
    pub fn clocks(&self) -> super::clocks::Clocks {
        super::clocks::Clocks::of(&self.0.app.cluster())
    }

    /// The time after which [`ApiState::ask`] gives up.
    pub fn command_timeout(&self) -> std::time::Duration {
        self.0.handle.cap_timeout(self.0.app.limits().command)
    }
}
