//! The way of a request: a hit, or a miss that all equal requests wait for.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::http::header::{CONTENT_LENGTH, CONTENT_LOCATION, LOCATION};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode};
use axum::response::{IntoResponse, Response};
use hyper::body::Incoming;
use seedbed_contract::{Dice, Keys, Life, NodeId};
use seedbed_core_cache::{Cache, Parameters, Status};
use seedbed_transport::http::{ApiState, Problem, rest};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;

use super::fields::text;
use super::fill::{Filled, is_origin_failure};
use super::origin::Origin;
use super::policy::Directives;
use super::state::{Asker, FlightKey, Landing, Lookup, Miss, Plan, Source, State, Whole};
use super::stored::now;

/// The bytes of all responses on their way into the store. Further ones pass.
const BUFFERED_MAX: usize = 256 << 20;
/// How often a request waits for the miss of another. The first response may be of another variant, and the second may be
/// purged.
const WAITS_MAX: u32 = 3;
/// RFC 9211.
const CACHE_STATUS: HeaderName = HeaderName::from_static("cache-status");
/// How long the files of a folder stay fresh, unless `ttl` says otherwise.
const FOLDER_TTL: Duration = Duration::from_secs(60);

/// The proxy of one node, which all its connections share.
pub(super) struct Edge {
    pub(super) me: NodeId,
    pub(super) api: ApiState<Cache>,
    pub(super) parameters: Parameters,
    pub(super) origin: Origin,
    pub(super) buffers: Arc<Semaphore>,
    state: Mutex<State>,
}

/// What a request does next, once its [`Plan`] is under way.
enum Next {
    Ready(Whole),
    Fill(Box<Miss>),
    Join(JoinHandle<Result<Filled, Problem>>),
    Wait(watch::Receiver<Landing>),
}

impl Edge {
    pub(super) fn new(me: NodeId, api: ApiState<Cache>, origin: Origin, address: SocketAddr) -> Self {
        let mut parameters = api.config().parameters.clone();
        if parameters.ttl.is_none() && parameters.origin.starts_with("files:") {
            parameters.ttl = Some(FOLDER_TTL.into());
        }
        let status = Status { address: format!("http://{address}"), ..Status::default() };
        // The draws of an eviction policy need not be secret.
        let store = api.config().store(&Dice::new(&Keys::from_seed(0), me, Life(0), 0));
        let state = State::new(me, store, status);
        Self {
            me,
            api,
            parameters,
            origin,
            buffers: Semaphore::new(BUFFERED_MAX).into(),
            state: state.into(),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) async fn serve(self: &Arc<Self>, request: Request<Incoming>, client: IpAddr) -> Response {
        let (head, body) = request.into_parts();
        let now = now();
        let key = head.uri.path_and_query().map_or("", |key| key.as_str());
        let hit = self.lock().hit(key, &head.method, &head.headers, now);
        let (mut response, source) = match hit {
            Some(stored) => (stored.respond(&head.headers, now), Source::Store),
            None => Box::pin(self.miss(key, &head, body, client))
                .await
                .unwrap_or_else(|problem| (problem.into_response(), Source::Pass)),
        };
        response.headers_mut().append(CACHE_STATUS, HeaderValue::from_static(source.status()));
        response
    }

    async fn miss(
        self: &Arc<Self>,
        key: &str,
        head: &Parts,
        body: Incoming,
        client: IpAddr,
    ) -> Result<(Response, Source), Problem> {
        rest::check_transfer_coding(&head.headers)?;
        let mut asked = self.origin.admit(key, &head.headers, client)?;
        if matches!(head.method, Method::GET | Method::HEAD) {
            if Directives::of(&asked).any(&["only-if-cached"]) {
                return Err(Problem::new(StatusCode::GATEWAY_TIMEOUT, "this node has no fresh response"));
            }
            asked.remove(CONTENT_LENGTH);
            return Ok(match self.obtain(key, &asked, Asker::Client).await? {
                Filled::Whole(whole) => (whole.stored.respond(&asked, now()), whole.source),
                Filled::Stream(response) => (response, Source::Pass),
            });
        }
        if matches!(head.method, Method::CONNECT | Method::TRACE) {
            return Err(Problem::new(StatusCode::NOT_IMPLEMENTED, "the cache does not pass this method on"));
        }
        self.lock().status.fetches += 1;
        let response = self
            .origin
            .send(head.method.clone(), key, asked, (!body.is_end_stream()).then(|| Body::new(body)))
            .await?;
        if !head.method.is_safe() && response.status().as_u16() < 400 {
            let [location, content] = [LOCATION, CONTENT_LOCATION]
                .map(|name| text(response.headers(), name).unwrap_or_default().into_owned());
            let keys = [key, &location, self.origin.local(&content).unwrap_or_default()];
            self.invalidate(keys.into_iter().filter(|key| key.starts_with('/')).map(Into::into).collect())
                .await;
        }
        Ok((response, Source::Pass))
    }

    /// The response to a GET of a client, or of another edge.
    pub(super) async fn obtain(
        self: &Arc<Self>,
        key: &str,
        asked: &HeaderMap,
        asker: Asker,
    ) -> Result<Filled, Problem> {
        let mut waits_left = WAITS_MAX;
        loop {
            let lookup = Lookup::new(key, asked, asker, waits_left > 0);
            let mut flight = match self.begin(&lookup) {
                Next::Ready(whole) => return Ok(Filled::Whole(whole)),
                Next::Fill(miss) => return self.fill(&miss).await,
                Next::Join(task) => return task.await.map_err(|_| Problem::unexpected_reply())?,
                Next::Wait(flight) => flight,
            };
            let _ = flight.changed().await;
            let landing = flight.borrow().clone();
            match landing {
                Landing::Shared(whole)
                    if whole.stored.matches(asked)
                        && self.lock().may_serve(key, &whole.stored, whole.version, now()) =>
                {
                    return Ok(Filled::Whole(Whole { source: Source::Collapsed, ..whole }));
                }
                Landing::Shared(_) => waits_left -= 1,
                Landing::Failed(problem) => return Err(problem),
                Landing::Nothing if self.lock().was_personal(key, now()) => waits_left -= 1,
                Landing::Nothing => waits_left = 0,
            }
        }
    }

    /// Makes the plan, and starts its flight under the same lock, so that equal requests find that flight.
    fn begin(self: &Arc<Self>, lookup: &Lookup<'_>) -> Next {
        let now = now();
        let state = &mut *self.lock();
        match state.plan(lookup, now) {
            Plan::Ready(whole) => Next::Ready(whole),
            Plan::Alone(miss) => Next::Fill(miss),
            Plan::Wait(flight) => Next::Wait(flight),
            Plan::Lead { name, miss } => Next::Join(self.lead(state, name, miss)),
            Plan::Refresh { stale, name, miss } => {
                // The task continues without its handle.
                drop(self.lead(state, name, miss));
                Next::Ready(stale)
            }
        }
    }

    /// Fills a miss in a task of its own, which continues if the client leaves.
    fn lead(
        self: &Arc<Self>,
        state: &mut State,
        name: FlightKey,
        miss: Box<Miss>,
    ) -> JoinHandle<Result<Filled, Problem>> {
        let edge = Arc::clone(self);
        let (landing, flight) = watch::channel(Landing::Nothing);
        state.flights.insert(name.clone(), flight);
        tokio::spawn(async move {
            let filled = edge.fill(&miss).await;
            edge.lock().flights.remove(&name);
            landing.send_replace(match &filled {
                Ok(Filled::Whole(whole)) if whole.stored.is_reusable() => Landing::Shared(whole.clone()),
                // An origin in trouble must not get all waiting requests at once. Its text may be for one client only.
                Ok(filled) if is_origin_failure(filled.status()) => {
                    Landing::Failed(Problem::new(filled.status(), "the origin is not available"))
                }
                Ok(_) => Landing::Nothing,
                Err(problem) => Landing::Failed(problem.clone()),
            });
            filled
        })
    }
}
