//! The way of a request: a hit, or a miss that all equal requests wait for.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::http::header::{AUTHORIZATION, CONTENT_LENGTH, CONTENT_LOCATION, COOKIE, LOCATION};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode};
use axum::response::{IntoResponse, Response};
use hyper::body::Incoming;
use seedbed_contract::NodeId;
use seedbed_core_cache::{self as cache, Cache, Parameters, Status, Store};
use seedbed_runtime::http::{ApiState, Problem, rest};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;

use super::fields::text;
use super::fill::{Filled, Miss, Source, Whole};
use super::origin::Origin;
use super::policy::Directives;
use super::stored::{Stored, Variants, now};

/// The bytes of all responses on their way into the store. Further ones pass.
const BUFFERED_MAX: usize = 256 << 20;
/// Misses that go on if their clients leave.
const FLIGHTS_MAX: usize = 4096;
/// RFC 9211.
const CACHE_STATUS: HeaderName = HeaderName::from_static("cache-status");
const HASHES: usize = 16_384;
const FOLDER_TTL: Duration = Duration::from_secs(60);

pub(super) struct Edge {
    pub(super) me: NodeId,
    pub(super) api: ApiState<Cache>,
    pub(super) parameters: Parameters,
    pub(super) origin: Origin,
    pub(super) buffers: Arc<Semaphore>,
    state: Mutex<State>,
}

pub(super) struct State {
    pub(super) store: Store<Variants>,
    /// When the lease ends.
    pub(super) lease: Duration,
    pub(super) owners: Vec<NodeId>,
    pub(super) status: Status,
    flights: HashMap<FlightKey, Flight>,
    /// How often URLs were invalidated, by their hashes.
    invalidations: Vec<u64>,
}

impl State {
    pub(super) fn invalidations(&mut self, key: &str) -> &mut u64 {
        &mut self.invalidations[crc32c::crc32c(key.as_bytes()) as usize % HASHES]
    }

    /// Whether a response that was kept aside may still be served.
    pub(super) fn may_serve(&self, key: &str, stored: &Stored, version: u64) -> bool {
        now() < self.lease && self.store.is_current(key, stored, version)
    }
}

/// URL, its invalidations, variant, and the owner that is asked.
/// Two nodes that take each other for the owner must not wait for each other.
type FlightKey = (String, u64, Vec<u8>, Option<NodeId>);
/// A miss under way. It ends without a result if others cannot use its response.
type Flight = watch::Receiver<Option<Result<Whole, Problem>>>;

enum Plan {
    Ready(Whole),
    Alone(Box<Miss>),
    Lead(JoinHandle<Result<Filled, Problem>>),
    Wait(Flight),
}

fn satisfies(stored: &Stored, asked: &HeaderMap, now: Duration) -> bool {
    stored.policy.as_ref().is_some_and(|policy| policy.satisfies(asked, stored.age(now)))
}

impl Edge {
    pub(super) fn new(me: NodeId, api: ApiState<Cache>, origin: Origin, address: SocketAddr) -> Self {
        let mut parameters = api.config().parameters.clone();
        parameters.ttl =
            parameters.ttl.or(parameters.origin.starts_with("files:").then_some(FOLDER_TTL.into()));
        let status = Status { address: format!("http://{address}"), ..Status::default() };
        let state = State {
            store: Store::new(parameters.size.0),
            lease: Duration::ZERO,
            owners: Vec::new(),
            status,
            flights: HashMap::new(),
            invalidations: vec![0; HASHES],
        };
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
        let ((head, body), now) = (request.into_parts(), now());
        let key = head.uri.path_and_query().map_or("", |key| key.as_str());
        let (mut response, source) = match self.hit(key, &head, now) {
            Some(stored) => (stored.respond(&head.headers, now), Source::Store),
            None => Box::pin(self.miss(key, &head, body, client))
                .await
                .unwrap_or_else(|problem| (problem.into_response(), Source::Pass)),
        };
        response.headers_mut().append(CACHE_STATUS, HeaderValue::from_static(source.status()));
        response
    }

    fn hit(&self, key: &str, head: &Parts, now: Duration) -> Option<Arc<Stored>> {
        let state = &mut *self.lock();
        state.status.requests += 1;
        (now < state.lease && matches!(head.method, Method::GET | Method::HEAD)).then_some(())?;
        let stored = state.store.get(key)?.responses.iter().find(|stored| stored.matches(&head.headers));
        let stored = stored.filter(|stored| satisfies(stored, &head.headers, now))?;
        state.status.hits += 1;
        Some(Arc::clone(stored))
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
            return Ok(match self.obtain(key, &asked, false).await? {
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
        for_peer: bool,
    ) -> Result<Filled, Problem> {
        // The first response may be of another variant, and the second may be purged.
        let mut waits_left = 3;
        loop {
            let mut flight = match self.plan(key, asked, for_peer, waits_left > 0) {
                Plan::Ready(whole) => return Ok(Filled::Whole(whole)),
                Plan::Alone(miss) => return self.fill(&miss).await,
                Plan::Lead(task) => return task.await.map_err(|_| Problem::unexpected_reply())?,
                Plan::Wait(flight) => flight,
            };
            let _ = flight.changed().await;
            let result = flight.borrow().clone().transpose()?;
            match result {
                Some(whole)
                    if whole.stored.matches(asked)
                        && self.lock().may_serve(key, &whole.stored, whole.version) =>
                {
                    return Ok(Filled::Whole(Whole { source: Source::Collapsed, ..whole }));
                }
                Some(_) => waits_left -= 1,
                None if self.was_personal(key) => waits_left -= 1,
                None => waits_left = 0,
            }
        }
    }

    /// Whether a response could not be shared, perhaps only because its request had a cookie.
    fn was_personal(&self, key: &str) -> bool {
        self.lock().store.peek(key).is_some_and(|known| known.passes(true, now()))
    }

    fn plan(self: &Arc<Self>, key: &str, asked: &HeaderMap, for_peer: bool, may_wait: bool) -> Plan {
        let (directives, now) = (Directives::of(asked), now());
        let state = &mut *self.lock();
        let (is_leased, version, invalidations) =
            (now < state.lease, state.store.version(), *state.invalidations(key));
        // The request of a client is counted already.
        let known = if for_peer { state.store.get(key) } else { state.store.peek(key) }
            .filter(|_| is_leased)
            .cloned()
            .unwrap_or_default();
        let old = known.responses.iter().find(|stored| stored.matches(asked)).cloned();
        let ready = |stored, source| Plan::Ready(Whole { stored, version, source });
        if let Some(old) = old.clone().filter(|old| satisfies(old, asked, now)) {
            return ready(old, Source::Store);
        }
        let stale = old
            .clone()
            .filter(|old| old.may_be_stale()[0] && !directives.any(&["no-cache", "max-age", "min-fresh"]));
        let is_private = asked.contains_key(AUTHORIZATION) || directives.any(&["no-store", "max-stale"]);
        let is_shared = may_wait
            && is_leased
            && !is_private
            && !known.passes(asked.contains_key(COOKIE), now)
            && state.flights.len() < FLIGHTS_MAX;
        let owner = cache::owner(key.as_bytes(), state.owners.iter().copied())
            .filter(|owner| !for_peer && *owner != self.me);
        let miss = Miss {
            key: key.into(),
            asked: asked.clone(),
            old,
            version,
            invalidations,
            owner,
            is_shared,
            is_private,
            for_peer,
        };
        if !is_shared {
            return Plan::Alone(miss.into());
        }
        let name = (
            key.into(),
            invalidations,
            known.responses.first().map(|stored| stored.variant_of(asked)).unwrap_or_default(),
            owner,
        );
        let plan = match state.flights.get(&name).filter(|flight| flight.has_changed().is_ok()) {
            Some(flight) => Plan::Wait(flight.clone()),
            None => Plan::Lead(self.lead(state, name, miss)),
        };
        stale.map_or(plan, |stale| ready(stale, Source::Stale))
    }

    fn lead(
        self: &Arc<Self>,
        state: &mut State,
        name: FlightKey,
        miss: Miss,
    ) -> JoinHandle<Result<Filled, Problem>> {
        let (edge, (result, flight)) = (Arc::clone(self), watch::channel(None));
        state.flights.insert(name.clone(), flight);
        tokio::spawn(async move {
            let filled = edge.fill(&miss).await;
            edge.lock().flights.remove(&name);
            result.send_replace(match &filled {
                Ok(Filled::Whole(whole)) if whole.stored.is_reusable() => Some(Ok(whole.clone())),
                // An origin in trouble must not get all waiting requests at once. Its text may be for one client only.
                Ok(filled) if matches!(filled.status().as_u16(), 500 | 502..=504) => {
                    Some(Err(Problem::new(filled.status(), "the origin is not available")))
                }
                Ok(_) => None,
                Err(problem) => Some(Err(problem.clone())),
            });
            filled
        })
    }
}
