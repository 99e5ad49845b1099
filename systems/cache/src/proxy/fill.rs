//! A miss: the edge asks the owner or the origin, and stores what it may.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{
    CACHE_CONTROL, CONTENT_LENGTH, COOKIE, ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED, RANGE,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use seedbed_contract::NodeId;
use seedbed_runtime::http::Problem;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout_at};

use super::edge::Edge;
use super::fields::text;
use super::stored::{Stored, now};
use super::{origin, policy};

const CONDITIONS: [&str; 6] =
    ["range", "if-range", "if-match", "if-none-match", "if-modified-since", "if-unmodified-since"];
const VARIANTS_MAX: usize = 32;
/// How long requests go straight to the origin after a response that could not be shared.
const PASS: Duration = Duration::from_secs(10);
/// How long an owner waits for the end of a response that it only hands on. It may be an endless stream.
const RELAY: Duration = Duration::from_millis(500);

pub(super) struct Miss {
    pub(super) key: String,
    pub(super) asked: HeaderMap,
    /// A stored response that needs revalidation.
    pub(super) old: Option<Arc<Stored>>,
    /// The purges that the store had applied when the miss began.
    pub(super) version: u64,
    /// The same for invalidations.
    pub(super) invalidations: u64,
    /// Unless this node is the owner.
    pub(super) owner: Option<NodeId>,
    /// Whether other requests may wait for it.
    pub(super) is_shared: bool,
    /// Whether the request has credentials, forbids storing, or accepts what others would not.
    pub(super) is_private: bool,
    pub(super) for_peer: bool,
}

pub(super) enum Filled {
    Whole(Whole),
    Stream(Response),
}

impl Filled {
    pub(super) fn status(&self) -> StatusCode {
        match self {
            Self::Whole(whole) => whole.stored.status,
            Self::Stream(response) => response.status(),
        }
    }
}

#[derive(Clone)]
pub(super) struct Whole {
    pub(super) stored: Arc<Stored>,
    /// No purge up to this one covers it.
    pub(super) version: u64,
    pub(super) source: Source,
}

#[derive(Clone, Copy, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum Source {
    Store,
    Stale,
    Origin,
    Revalidated,
    Collapsed,
    Pass,
}

impl Source {
    pub(super) const fn status(self) -> &'static str {
        match self {
            Self::Store => "seedbed; hit",
            Self::Stale => "seedbed; hit; detail=stale",
            Self::Origin => "seedbed; fwd=miss",
            Self::Revalidated => "seedbed; fwd=stale; fwd-status=304",
            Self::Collapsed => "seedbed; fwd=miss; collapsed",
            Self::Pass => "seedbed; fwd=bypass",
        }
    }
}

impl Edge {
    pub(super) async fn fill(&self, miss: &Miss) -> Result<Filled, Problem> {
        let filled = match self.ask_owner(miss).await {
            Some(Ok(Some(whole))) => Ok(Filled::Whole(whole)),
            Some(Ok(None)) => {
                self.keep(miss, None);
                self.get(&miss.key, miss.asked.clone()).await.map(Filled::Stream)
            }
            Some(Err(problem)) => Err(problem),
            None => self.ask_origin(miss).await,
        };
        let status = filled.as_ref().map_or_else(|problem| problem.status, Filled::status).as_u16();
        if matches!(status, 500 | 502..=504)
            && let Some(old) = miss.old.clone().filter(|old| old.may_be_stale()[1])
            && self.lock().may_serve(&miss.key, &old, miss.version)
        {
            return Ok(Filled::Whole(Whole { stored: old, version: miss.version, source: Source::Stale }));
        }
        match &filled {
            Ok(Filled::Whole(whole)) if whole.stored.is_worth_storing() => {
                self.keep(miss, Some(&whole.stored))
            }
            // Other answers may be about this one request.
            _ if !miss.is_private && matches!(status, 200..=205 | 300..=303 | 307 | 308 | 404 | 410) => {
                self.keep(miss, None)
            }
            _ => {}
        }
        filled
    }

    /// Replaces the variant of this request, by a response or by none. A response to a cookie removes nothing.
    fn keep(&self, miss: &Miss, stored: Option<&Arc<Stored>>) {
        let state = &mut *self.lock();
        let (is_invalid, store) = (*state.invalidations(&miss.key) != miss.invalidations, &mut state.store);
        if is_invalid || stored.is_some_and(|stored| !store.is_current(&miss.key, &**stored, miss.version)) {
            return;
        }
        let mut known = store.peek(&miss.key).cloned().unwrap_or_default();
        let is_personal = stored.is_none() && miss.asked.contains_key(COOKIE);
        let others = known.responses.iter().filter(|other| is_personal || !other.matches(&miss.asked));
        known.responses = stored.into_iter().chain(others).take(VARIANTS_MAX).cloned().collect();
        let until =
            if stored.is_some_and(|stored| stored.is_reusable()) { Duration::ZERO } else { now() + PASS };
        known.pass_until[usize::from(is_personal)..].fill(until);
        store.insert(&miss.key, known, miss.owner.is_some());
    }

    async fn ask_owner(&self, miss: &Miss) -> Option<Result<Option<Whole>, Problem>> {
        let (owner, mut asked) = (miss.owner.filter(|_| miss.is_shared)?, miss.asked.clone());
        if miss.old.is_some() {
            // A stale copy is of no use to an edge that has one.
            asked.append(CACHE_CONTROL, HeaderValue::from_static("min-fresh=0"));
        }
        let answer = self.get_from(owner, &miss.key, &asked).await?;
        // The owner may not know of a purge yet.
        answer
            .iter()
            .flatten()
            .all(|whole| self.lock().store.is_current(&miss.key, &*whole.stored, whole.version))
            .then_some(answer)
    }

    async fn get(&self, key: &str, headers: HeaderMap) -> Result<Response, Problem> {
        self.lock().status.fetches += 1;
        self.origin.send(Method::GET, key, headers, None).await
    }

    async fn ask_origin(&self, miss: &Miss) -> Result<Filled, Problem> {
        let (mut headers, began, wants_all) =
            (miss.asked.clone(), now(), miss.is_shared || miss.old.is_some());
        if wants_all {
            CONDITIONS.into_iter().for_each(|name| _ = headers.remove(name));
        }
        for (validator, condition) in [(ETAG, IF_NONE_MATCH), (LAST_MODIFIED, IF_MODIFIED_SINCE)] {
            headers.extend(
                miss.old.as_ref().and_then(|old| Some((condition, old.headers.get(validator)?.clone()))),
            );
        }
        let (head, body) = self.get(&miss.key, headers).await?.into_parts();
        let age = policy::age(&head.headers) + (now() - began);
        let whole =
            |stored, source| Filled::Whole(Whole { stored: Arc::new(stored), version: miss.version, source });
        if let Some(old) = miss.old.as_ref().filter(|_| head.status == StatusCode::NOT_MODIFIED) {
            let stored = Stored::new(
                &miss.asked,
                (old.status, &old.updated(head.headers)),
                old.body.clone(),
                age,
                &self.parameters,
            );
            return Ok(whole(stored, Source::Revalidated));
        }
        let mut stored =
            Stored::new(&miss.asked, (head.status, &head.headers), Bytes::new(), age, &self.parameters);
        let fits = text(&head.headers, CONTENT_LENGTH).and_then(|length| length.parse().ok())
            <= Some(self.parameters.object_max.0);
        let patience = if stored.is_worth_storing() {
            Some(self.parameters.timeout.into())
        } else {
            miss.for_peer.then_some(RELAY)
        };
        let read = match patience.filter(|_| fits) {
            Some(patience) => self.read(body, patience).await?,
            None => Err(body),
        };
        Ok(match read {
            Ok(body) => {
                stored.body = body;
                whole(stored, Source::Origin)
            }
            // The origin has not seen the conditions of the client, and their answer needs no body.
            Err(_) if wants_all && !miss.for_peer && stored.conditional_status(&miss.asked).is_some() => {
                if !miss.is_private {
                    self.keep(miss, None);
                }
                Filled::Stream(stored.respond(&miss.asked, now()))
            }
            Err(_)
                if wants_all
                    && !miss.for_peer
                    && head.status == StatusCode::OK
                    && miss.asked.contains_key(RANGE) =>
            {
                self.keep(miss, None);
                Filled::Stream(self.get(&miss.key, miss.asked.clone()).await?)
            }
            Err(body) => Filled::Stream(Response::from_parts(head, body)),
        })
    }

    /// All of a body; or the same body again, if it is too long or too slow.
    async fn read(&self, body: Body, patience: Duration) -> Result<Result<Bytes, Body>, Problem> {
        let (mut parts, mut bytes, deadline) =
            (body.into_data_stream(), Vec::new(), Instant::now() + patience);
        let mut room = Arc::clone(&self.buffers)
            .try_acquire_many_owned(0)
            .map_err(|error| origin::unreachable(&error))?;
        while bytes.len() as u64 <= self.parameters.object_max.0
            && let Ok(part) = timeout_at(deadline, parts.next()).await
        {
            let Some(part) = part.transpose().map_err(|error| origin::unreachable(&error))? else {
                return Ok(Ok(Bytes::copy_from_slice(&bytes)));
            };
            bytes.extend_from_slice(&part);
            let Ok(more) = Arc::clone(&self.buffers).try_acquire_many_owned(part.len() as u32) else { break };
            room.merge(more);
        }
        Ok(Err(Body::from_stream(
            stream::iter([Ok(Bytes::from_owner(Counted { bytes, _room: room }))]).chain(parts),
        )))
    }
}

/// Bytes that count as buffered until a client has read them.
struct Counted {
    bytes: Vec<u8>,
    _room: tokio::sync::OwnedSemaphorePermit,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
