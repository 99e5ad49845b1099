//! A miss: the edge asks the owner or the origin, and stores what it may.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{
    CACHE_CONTROL, CONTENT_LENGTH, ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED, RANGE,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use seedbed_transport::http::Problem;
use tokio::time::{Instant, timeout_at};

use super::edge::Edge;
use super::fields::text;
use super::peers::OwnerAnswer;
use super::state::{Asker, Miss, Source, Whole};
use super::stored::{Arrival, Stored, now};
use super::{origin, policy};

const CONDITIONS: [&str; 6] =
    ["range", "if-range", "if-match", "if-none-match", "if-modified-since", "if-unmodified-since"];
/// How long an owner waits for the end of a response that it only hands on. It may be an endless stream.
const RELAY: Duration = Duration::from_millis(500);

/// The response that a miss has brought.
pub(super) enum Filled {
    /// It is in memory, so that others can use it, too.
    Whole(Whole),
    /// It passes through to one client.
    Stream(Response),
}

/// How far the edge has read a body.
enum Read {
    Complete(Bytes),
    /// The body is too long, too slow or not wanted. This is all of it, from its first byte.
    Incomplete(Body),
}

impl Filled {
    pub(super) fn status(&self) -> StatusCode {
        match self {
            Self::Whole(whole) => whole.stored.status,
            Self::Stream(response) => response.status(),
        }
    }
}

/// The errors in whose place a stale response may be served (RFC 5861, section 4).
pub(super) fn is_origin_failure(status: StatusCode) -> bool {
    matches!(status.as_u16(), 500 | 502..=504)
}

/// Whether a status says something about the URL. Others may be about one request only.
fn describes_the_url(status: StatusCode) -> bool {
    matches!(status.as_u16(), 200..=205 | 300..=303 | 307 | 308 | 404 | 410)
}

impl Edge {
    pub(super) async fn fill(&self, miss: &Miss) -> Result<Filled, Problem> {
        let filled = match self.ask_owner(miss).await {
            OwnerAnswer::Whole(whole) => Ok(Filled::Whole(whole)),
            OwnerAnswer::Stream => {
                self.keep(miss, None);
                self.get(&miss.key, miss.asked.clone()).await.map(Filled::Stream)
            }
            OwnerAnswer::Failed(problem) => Err(problem),
            OwnerAnswer::Missing => self.ask_origin(miss).await,
        };
        let status = filled.as_ref().map_or_else(|problem| problem.status, Filled::status);
        if is_origin_failure(status)
            && let Some(stale) = self.lock().stale_on_error(miss, now())
        {
            return Ok(Filled::Whole(stale));
        }
        match &filled {
            Ok(Filled::Whole(whole)) if whole.stored.is_worth_storing() => {
                self.keep(miss, Some(&whole.stored))
            }
            _ if !miss.is_private && describes_the_url(status) => self.keep(miss, None),
            _ => {}
        }
        filled
    }

    fn keep(&self, miss: &Miss, stored: Option<&Arc<Stored>>) {
        self.lock().keep(miss, stored, now());
    }

    async fn ask_owner(&self, miss: &Miss) -> OwnerAnswer {
        let owner = match miss.owner {
            Some(owner) if miss.is_shared => owner,
            _ => return OwnerAnswer::Missing,
        };
        let mut asked = miss.asked.clone();
        if miss.old.is_some() {
            // A stale copy is of no use to an edge that has one.
            asked.append(CACHE_CONTROL, HeaderValue::from_static("min-fresh=0"));
        }
        let answer = self.get_from(owner, &miss.key, &asked).await;
        // The owner may not know of a purge yet.
        if let OwnerAnswer::Whole(whole) = &answer
            && !self.lock().store.is_current(&miss.key, &*whole.stored, whole.version)
        {
            return OwnerAnswer::Missing;
        }
        answer
    }

    async fn get(&self, key: &str, headers: HeaderMap) -> Result<Response, Problem> {
        self.lock().status.fetches += 1;
        self.origin.send(Method::GET, key, headers, None).await
    }

    async fn ask_origin(&self, miss: &Miss) -> Result<Filled, Problem> {
        let mut headers = miss.asked.clone();
        let began = now();
        // A response for the store must be complete, whatever part of it this client wants.
        let wants_all = miss.is_shared || miss.old.is_some();
        if wants_all {
            for name in CONDITIONS {
                headers.remove(name);
            }
        }
        if let Some(old) = &miss.old {
            for (validator, condition) in [(ETAG, IF_NONE_MATCH), (LAST_MODIFIED, IF_MODIFIED_SINCE)] {
                if let Some(value) = old.headers.get(validator) {
                    headers.insert(condition, value.clone());
                }
            }
        }
        let (head, body) = self.get(&miss.key, headers).await?.into_parts();
        // The time on the way counts as age (RFC 9111, section 4.2.3).
        let arrival = Arrival::now(policy::age(&head.headers) + (now() - began));
        let whole =
            |stored, source| Filled::Whole(Whole { stored: Arc::new(stored), version: miss.version, source });
        if let Some(old) = &miss.old
            && head.status == StatusCode::NOT_MODIFIED
        {
            let fields = old.updated(head.headers);
            let stored =
                Stored::new(&miss.asked, old.status, &fields, old.body.clone(), arrival, &self.parameters);
            return Ok(whole(stored, Source::Revalidated));
        }
        let mut stored =
            Stored::new(&miss.asked, head.status, &head.headers, Bytes::new(), arrival, &self.parameters);
        let length: Option<u64> = text(&head.headers, CONTENT_LENGTH).and_then(|length| length.parse().ok());
        let read = if length.is_some_and(|length| length > self.parameters.object_max.0) {
            Read::Incomplete(body)
        } else if stored.is_worth_storing() {
            self.read(body, self.parameters.timeout.into()).await?
        } else if miss.asker == Asker::Peer {
            self.read(body, RELAY).await?
        } else {
            Read::Incomplete(body)
        };
        // The origin has not seen the conditions and the range of the client, so the edge must honour them.
        let owes_conditions = wants_all && miss.asker == Asker::Client;
        Ok(match read {
            Read::Complete(body) => {
                stored.body = body;
                whole(stored, Source::Origin)
            }
            // The answer to the conditions needs no body.
            Read::Incomplete(_) if owes_conditions && stored.conditional_status(&miss.asked).is_some() => {
                if !miss.is_private {
                    self.keep(miss, None);
                }
                Filled::Stream(stored.respond(&miss.asked, now()))
            }
            // The edge cannot cut a range from a stream, so it asks the origin again.
            Read::Incomplete(_)
                if owes_conditions && head.status == StatusCode::OK && miss.asked.contains_key(RANGE) =>
            {
                self.keep(miss, None);
                Filled::Stream(self.get(&miss.key, miss.asked.clone()).await?)
            }
            Read::Incomplete(body) => Filled::Stream(Response::from_parts(head, body)),
        })
    }

    /// Reads a body into memory, unless it is too long or too slow, or the buffers are full.
    async fn read(&self, body: Body, patience: Duration) -> Result<Read, Problem> {
        let mut parts = body.into_data_stream();
        let mut bytes = Vec::new();
        let deadline = Instant::now() + patience;
        let mut room = Arc::clone(&self.buffers)
            .try_acquire_many_owned(0)
            .map_err(|error| origin::unreachable(&error))?;
        while bytes.len() as u64 <= self.parameters.object_max.0
            && let Ok(part) = timeout_at(deadline, parts.next()).await
        {
            let Some(part) = part.transpose().map_err(|error| origin::unreachable(&error))? else {
                return Ok(Read::Complete(Bytes::copy_from_slice(&bytes)));
            };
            bytes.extend_from_slice(&part);
            let Ok(more) = Arc::clone(&self.buffers).try_acquire_many_owned(part.len() as u32) else { break };
            room.merge(more);
        }
        let beginning = Bytes::from_owner(Counted { bytes, _room: room });
        Ok(Read::Incomplete(Body::from_stream(stream::iter([Ok(beginning)]).chain(parts))))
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
