//! The part of a server's state that its handlers share, those of resources, too: bounds of bodies and
//! streams.

use std::sync::{Arc, OnceLock};

use axum::body::HttpBody;
use axum::extract::{DefaultBodyLimit, FromRequest, Request};
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::sse::{self, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use seedbed_contract::users::{Credential, Grant};
use seedbed_sort::ColdSort;
use serde::de::DeserializeOwned;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::caller::Caller;
use super::credentials::Credentials;
use super::inside::FromMember;
use super::open_connections::Connection;
use super::pace::{TooSlow, is_too_slow, paced};
use super::problem::Problem;
use super::rest::excerpt;
use super::route::{Operation, Scope};
use super::settings::HttpLimits;
use super::stop::StopSignal;

/// Reads bodies and opens event streams, within their bounds. Clones share them.
#[derive(Clone, Debug)]
pub struct AppState(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    node: OnceLock<Arc<dyn super::Node>>,
    credentials: Credentials,
    limits: HttpLimits,
    /// All operations, service by service.
    operations: OnceLock<Vec<(Arc<str>, &'static Operation)>>,
    stop: StopSignal,
    streams: Arc<Semaphore>,
    /// Room for long bodies, in KiB.
    bodies: Arc<Semaphore>,
}

impl AppState {
    pub(super) fn of(self, node: &Arc<dyn super::Node>) -> Self {
        let _ = self.0.node.set(Arc::clone(node));
        self
    }

    /// The service that has the route with this path.
    pub(super) fn service_of(&self, path: &str) -> Option<&str> {
        self.0
            .operations
            .get()?
            .iter()
            .find(|(_, operation)| operation.path == path)
            .map(|(service, _)| &**service)
    }

    pub(super) fn cluster(&self) -> Vec<serde_json::Value> {
        self.0.node.get().map(|node| node.cluster()).unwrap_or_default()
    }

    pub(super) fn access(&self) -> Option<&dyn super::Node> {
        self.0.node.get()?.service(seedbed_contract::users::SERVICE)
    }

    /// The valid user key with this id.
    pub(super) async fn find_key(&self, id: u64) -> Result<Arc<Credential>, Problem> {
        let access = self
            .access()
            .ok_or_else(|| Problem::new(StatusCode::UNAUTHORIZED, "this cluster has no users"))?;
        self.0.credentials.check(access, id, None).await
    }

    pub(super) fn credentials(&self) -> &Credentials {
        &self.0.credentials
    }

    pub(super) fn new(limits: HttpLimits, stop: StopSignal) -> Self {
        let streams = Arc::new(Semaphore::new(limits.streams_max));
        let bodies = Arc::new(Semaphore::new(kib(limits.bodies_max) as usize));
        Self(Arc::new(Shared {
            node: OnceLock::new(),
            credentials: Credentials::default(),
            limits,
            operations: OnceLock::new(),
            stop,
            streams,
            bodies,
        }))
    }

    pub(super) fn limits(&self) -> &HttpLimits {
        &self.0.limits
    }

    pub(super) fn set_operations(&self, operations: Vec<(Arc<str>, &'static Operation)>) {
        let _ = self.0.operations.set(operations);
    }

    /// Refuses a grant that would allow nothing.
    pub(super) fn check_grant(&self, grant: &Grant) -> Result<(), Problem> {
        let (all, name) = (self.0.operations.get().into_iter().flatten(), excerpt(&grant.service));
        if !all.clone().any(|(service, _)| **service == grant.service) {
            let mut known: Vec<&str> = all.map(|(service, _)| &**service).collect();
            known.cold_sort();
            known.dedup();
            return Err(Problem::bad_request(format!(
                "there is no service `{name}`: expected {}",
                known.join(", ")
            )));
        }
        match grant.names.stem().is_empty() || !self.is_nameless(&grant.service) {
            true => Ok(()),
            false => Err(Problem::bad_request(format!("a grant for `{name}` has no name"))),
        }
    }

    /// Whether this service runs, and none of its operations takes a name that a grant could cover.
    pub(super) fn is_nameless(&self, service: &str) -> bool {
        let all = self.0.operations.get().into_iter().flatten();
        let mut own = all.filter(|(own, _)| **own == *service).peekable();
        own.peek().is_some() && own.all(|(_, it)| matches!(it.scope, Scope::Service | Scope::Handler))
    }

    /// The number of open event streams.
    pub(super) fn streams(&self) -> usize {
        self.limits().streams_max - self.0.streams.available_permits()
    }

    /// Answers with events as they happen, until they end, the client leaves or the server stops.
    pub(super) fn stream(
        &self,
        events: impl Stream<Item = sse::Event> + Send + 'static,
    ) -> Result<Response, Problem> {
        let place = Arc::clone(&self.0.streams).try_acquire_owned().map_err(|_| {
            let detail = format!(
                "all {} event streams are in use: close one, or try again later",
                self.limits().streams_max
            );
            Problem::new(StatusCode::SERVICE_UNAVAILABLE, detail)
        })?;
        let mut stop = self.0.stop.clone();
        let events = events.take_until(async move { stop.given().await }).map(move |event| {
            // Held for as long as the stream lasts.
            let _ = &place;
            Ok::<_, std::convert::Infallible>(event)
        });
        let sign_of_life = KeepAlive::new().interval(self.limits().heartbeat);
        // Otherwise, nginx collects events before it passes them on.
        let at_once = [(HeaderName::from_static("x-accel-buffering"), HeaderValue::from_static("no"))];
        Ok((at_once, Sse::new(events).keep_alive(sign_of_life)).into_response())
    }

    /// A body of JSON, within its bounds of length and time.
    pub(super) async fn read<T: DeserializeOwned>(&self, request: Request) -> Result<T, Problem> {
        let payload = self.payload(request, &["application/json"], self.limits().body_max).await?;
        serde_json::from_slice(&payload.bytes)
            .map_err(|error| Problem::bad_request(format!("the request body is invalid: {error}")))
    }

    /// A body of one of these kinds, or of any, within its bounds of length and time. Long ones wait until
    /// there is room for them. The caller must still have key and grant when all of it is there.
    pub(super) async fn payload(
        &self,
        mut request: Request,
        kinds: &[&str],
        body_max: usize,
    ) -> Result<Payload, Problem> {
        is_one_of(&request, kinds)?;
        DefaultBodyLimit::max(body_max).apply(&mut request);
        let too_long = || {
            Problem::new(
                StatusCode::PAYLOAD_TOO_LARGE,
                format!("the request body may have at most {body_max} bytes"),
            )
        };
        let size = request.body().size_hint();
        if size.lower() > body_max as u64 {
            return Err(too_long());
        }
        let length = size.upper().map_or(body_max, |upper| upper.min(body_max as u64) as usize);
        let caller: Caller = request.extensions().get().cloned().unwrap_or_default();
        let is_authenticated = request.extensions().get().is_some_and(Connection::has_shown_key)
            || request.extensions().get::<FromMember>().is_some();
        let place = self.room(length).await?;
        let arrival = Bytes::from_request(self.with_minimum_rate(request), &());
        let arrived = if is_authenticated {
            arrival.await
        } else {
            tokio::time::timeout(self.limits().request, arrival).await.map_err(|_| {
                let detail = "the request body did not arrive in time: send the request again";
                Problem::new(StatusCode::REQUEST_TIMEOUT, detail)
            })?
        };
        let bytes = arrived.map_err(|error| match error.status() {
            StatusCode::PAYLOAD_TOO_LARGE => too_long(),
            _ if is_too_slow(&error) => {
                Problem::new(StatusCode::REQUEST_TIMEOUT, format!("{TooSlow}: send the request again"))
            }
            status => Problem::new(status, error.body_text()),
        })?;
        caller.confirmed().await?;
        Ok(Payload { bytes, place })
    }

    /// The same request, whose body fails if it arrives too slowly.
    pub(super) fn with_minimum_rate(&self, request: Request) -> Request {
        request.map(|body| paced(body, self.limits().request.saturating_mul(2)))
    }

    /// Room for a body of `length` bytes; short ones need none.
    async fn room(&self, length: usize) -> Result<Option<OwnedSemaphorePermit>, Problem> {
        if length <= self.limits().body_max {
            return Ok(None);
        }
        let wanted = kib(length).min(kib(self.limits().bodies_max));
        let place = tokio::time::timeout(
            self.limits().request / 2,
            Arc::clone(&self.0.bodies).acquire_many_owned(wanted),
        );
        match place.await {
            Ok(Ok(place)) => Ok(Some(place)),
            _ => Err(Problem::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "too many large request bodies at the same time: try again later",
            )),
        }
    }
}

/// In KiB, rounded up.
fn kib(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(1024)).unwrap_or(u32::MAX)
}

fn is_one_of(request: &Request, kinds: &[&str]) -> Result<(), Problem> {
    let is_plain = |coding: &HeaderValue| coding.as_bytes().eq_ignore_ascii_case(b"identity");
    if !request.headers().get_all(header::CONTENT_ENCODING).iter().all(is_plain) {
        let detail = "the request body must not be compressed: send it without the header `Content-Encoding`";
        return Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail));
    }
    let kind = request.headers().get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    let kind = kind.and_then(|kind| kind.split(';').next()).unwrap_or_default().trim();
    if kinds.is_empty() || kinds.iter().any(|known| kind.eq_ignore_ascii_case(known)) {
        return Ok(());
    }
    let detail = format!("expected the header `Content-Type: {}`", kinds.join("` or `"));
    Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail))
}

/// The body of a request.
#[derive(Debug)]
pub struct Payload {
    /// What it holds.
    pub bytes: Bytes,
    /// A long one's place in memory, for as long as it lasts.
    #[expect(dead_code, reason = "held")]
    place: Option<OwnedSemaphorePermit>,
}
