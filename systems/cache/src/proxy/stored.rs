//! A complete response, and the answers that follow from it: all of it, a range, or 304.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use axum::body::Body;
use axum::http::header::{AGE, CONTENT_LENGTH, CONTENT_RANGE, ETAG, LAST_MODIFIED, RANGE, VARY};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use seedbed_core_cache::{Cached, Parameters};
use seedbed_transport::http::conditions::{Conditions, Reading, Validators};
use seedbed_transport::http::rest;

use super::fields::{list, set, text};
use super::policy::Policy;

/// About the memory of a response without its fields and body.
const OVERHEAD: u64 = 2048;
/// About the memory of a field without its name and value.
const FIELD_OVERHEAD: usize = 128;
/// About the memory of a URL without its responses.
const URL_OVERHEAD: u64 = 512;
/// Fields that describe the stored bytes. A 304 does not change them.
const OF_THE_BODY: [&str; 5] = ["content-length", "content-encoding", "content-range", "content-md5", "etag"];

/// A clock that runs on while the machine sleeps.
pub(super) fn now() -> Duration {
    Duration::from_nanos(seedbed_transport::clock::since_boot())
}

/// A response with all of its body.
pub(super) struct Stored {
    pub(super) status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
    validators: Validators,
    /// None if it is only for the request that has brought it.
    pub(super) policy: Option<Policy>,
    /// The fields of that request which `Vary` names.
    variant: Vec<u8>,
    arrival: Arrival,
}

/// When a response reached this edge.
#[derive(Clone, Copy)]
pub(super) struct Arrival {
    /// By the clock of [`now`].
    pub(super) at: Duration,
    /// The same moment as a time of day, which `Date` and `Expires` are compared with.
    pub(super) date: SystemTime,
    /// The age that the response had then.
    pub(super) age: Duration,
}

impl Arrival {
    /// A response of this age arrives now.
    pub(super) fn now(age: Duration) -> Self {
        Self { at: now(), date: SystemTime::now(), age }
    }
}

/// How a response may be used although it is not fresh (RFC 5861).
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct Staleness {
    pub(super) is_allowed_while_revalidating: bool,
    pub(super) is_allowed_on_error: bool,
}

/// What an edge knows about one URL.
#[derive(Clone, Default)]
pub(super) struct Variants {
    /// The newest first.
    pub(super) responses: Vec<Arc<Stored>>,
    /// Until then, requests without a cookie do not wait for each other, because the last response could not be shared.
    pub(super) pass_until: Duration,
    /// The same for requests with a cookie. Their responses say nothing about those of other clients.
    pub(super) pass_with_cookie_until: Duration,
}

impl Variants {
    /// Whether a request goes straight to the origin.
    pub(super) fn passes(&self, has_cookie: bool, now: Duration) -> bool {
        now < if has_cookie { self.pass_with_cookie_until } else { self.pass_until }
    }

    /// The newest response to requests like this one.
    pub(super) fn matching(&self, asked: &HeaderMap) -> Option<&Arc<Stored>> {
        self.responses.iter().find(|stored| stored.matches(asked))
    }
}

impl Stored {
    pub(super) fn new(
        asked: &HeaderMap,
        status: StatusCode,
        fields: &HeaderMap,
        body: Bytes,
        arrival: Arrival,
        parameters: &Parameters,
    ) -> Self {
        // The received values would keep the whole buffer of their connection alive.
        let copies = fields.iter().filter_map(|(name, value)| {
            Some((name.clone(), HeaderValue::from_bytes(value.as_bytes()).ok()?))
        });
        let policy = Policy::new(asked, status, fields, arrival.date, parameters);
        let stored = Self {
            status,
            headers: copies.collect(),
            body,
            validators: Validators::of_response(fields),
            policy,
            variant: Vec::new(),
            arrival,
        };
        Self { variant: stored.variant_of(asked), ..stored }
    }

    /// The fields that a 304 leaves (RFC 9111, section 3.2).
    pub(super) fn updated(&self, mut news: HeaderMap) -> HeaderMap {
        for name in OF_THE_BODY {
            news.remove(name);
        }
        let mut headers = self.headers.clone();
        headers.extend(news);
        headers
    }

    /// The values that a request has in the fields which this response's `Vary` names.
    pub(super) fn variant_of(&self, asked: &HeaderMap) -> Vec<u8> {
        let mut variant = Vec::new();
        for name in list(&self.headers, VARY) {
            let is_loose =
                ["accept-encoding", "accept-language"].iter().any(|known| name.eq_ignore_ascii_case(known));
            for member in
                asked.get_all(&*name).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b','))
            {
                variant.extend(
                    member
                        .trim_ascii()
                        .iter()
                        .chain(b",")
                        .map(|byte| if is_loose { byte.to_ascii_lowercase() } else { *byte }),
                );
            }
            variant.push(b'\n');
        }
        variant
    }

    pub(super) fn matches(&self, asked: &HeaderMap) -> bool {
        self.variant.is_empty() || self.variant == self.variant_of(asked)
    }

    pub(super) fn age(&self, now: Duration) -> Duration {
        self.arrival.age + now.saturating_sub(self.arrival.at)
    }

    /// Whether it answers this request without the origin.
    pub(super) fn satisfies(&self, asked: &HeaderMap, now: Duration) -> bool {
        self.policy.as_ref().is_some_and(|policy| policy.satisfies(asked, self.age(now)))
    }

    pub(super) fn is_reusable(&self) -> bool {
        self.policy.as_ref().is_some_and(Policy::is_reusable)
    }

    pub(super) fn is_worth_storing(&self) -> bool {
        let has_validator = self.headers.contains_key(ETAG) || self.headers.contains_key(LAST_MODIFIED);
        self.policy
            .as_ref()
            .is_some_and(|policy| policy.is_reusable() || has_validator || !policy.stale_if_error.is_zero())
    }

    pub(super) fn staleness(&self, now: Duration) -> Staleness {
        let Some(policy) = &self.policy else { return Staleness::default() };
        let is_within = |more: Duration| !more.is_zero() && self.age(now) < policy.lifetime + more;
        Staleness {
            is_allowed_while_revalidating: is_within(policy.stale_while_revalidate),
            is_allowed_on_error: is_within(policy.stale_if_error),
        }
    }

    fn range(&self, asked: &HeaderMap) -> Option<std::ops::Range<u64>> {
        let range = rest::range(&text(asked, RANGE)?, self.body.len() as u64)?;
        (self.status == StatusCode::OK && self.validators.allow_range(asked)).then_some(range)
    }

    /// The status that the conditions of a request put in the place of this response's: 304 or 412. Conditions do not apply
    /// to errors and redirections (RFC 9110, section 13.2.1).
    pub(super) fn conditional_status(&self, asked: &HeaderMap) -> Option<StatusCode> {
        if !self.status.is_success() {
            return None;
        }
        match Conditions::lenient(asked).check_read(&self.validators) {
            Ok(Reading::Content) => None,
            Ok(Reading::NotModified) => Some(StatusCode::NOT_MODIFIED),
            Err(problem) => Some(problem.status),
        }
    }

    pub(super) fn respond(&self, asked: &HeaderMap, now: Duration) -> Response {
        let mut status = self.status;
        let mut headers = self.headers.clone();
        let mut body = self.body.clone();
        let conditional = self.conditional_status(asked);
        if conditional == Some(StatusCode::PRECONDITION_FAILED) {
            return StatusCode::PRECONDITION_FAILED.into_response();
        } else if conditional == Some(StatusCode::NOT_MODIFIED) {
            status = StatusCode::NOT_MODIFIED;
            body = Bytes::new();
            headers.remove(CONTENT_LENGTH);
        } else if let Some(range) = self.range(asked) {
            if range.is_empty() {
                return (
                    StatusCode::RANGE_NOT_SATISFIABLE,
                    [(CONTENT_RANGE, format!("bytes */{}", body.len()))],
                )
                    .into_response();
            }

            set(
                &mut headers,
                CONTENT_RANGE,
                &format!("bytes {}-{}/{}", range.start, range.end - 1, body.len()),
            );
            status = StatusCode::PARTIAL_CONTENT;
            body = body.slice(range.start as usize..range.end as usize);
            headers.insert(CONTENT_LENGTH, body.len().into());
        }
        if self.policy.is_some() {
            headers.insert(AGE, self.age(now).as_secs().into());
        }
        let mut response = Response::new(Body::from(body));
        *response.status_mut() = status;
        *response.headers_mut() = headers;
        response
    }
}

impl Cached for Stored {
    fn size(&self) -> u64 {
        let field =
            |(name, value): (&HeaderName, &HeaderValue)| FIELD_OVERHEAD + name.as_str().len() + value.len();
        OVERHEAD
            + (self.body.len() + self.variant.len() + self.headers.iter().map(field).sum::<usize>()) as u64
    }

    fn has_tag(&self, tag: &str) -> bool {
        let mut lists = ["cache-tag", "surrogate-key"].into_iter().flat_map(|name| list(&self.headers, name));
        lists.any(|tags| tags.split_whitespace().any(|own| own == tag))
    }
}

impl Cached for Variants {
    fn size(&self) -> u64 {
        URL_OVERHEAD + self.responses.iter().map(|stored| stored.size()).sum::<u64>()
    }

    fn has_tag(&self, tag: &str) -> bool {
        self.responses.iter().any(|stored| stored.has_tag(tag))
    }
}
