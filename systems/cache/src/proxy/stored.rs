//! A complete response, and the answers that follow from it: all of it, a range, or 304.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{AGE, CONTENT_LENGTH, CONTENT_RANGE, ETAG, LAST_MODIFIED, RANGE, VARY};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use seedbed_core_cache::{Cached, Parameters};
use seedbed_runtime::http::conditions::{Conditions, Reading, Validators};
use seedbed_runtime::http::rest;

use super::fields::{list, set, text};
use super::policy::Policy;

/// About the memory of a response without its fields and body.
const OVERHEAD: u64 = 2048;
/// Fields that describe the stored bytes. A 304 does not change them.
const OF_THE_BODY: [&str; 5] = ["content-length", "content-encoding", "content-range", "content-md5", "etag"];

/// A clock that runs on while the machine sleeps.
pub(super) fn now() -> Duration {
    Duration::from_nanos(seedbed_runtime::clock::since_boot())
}

pub(super) struct Stored {
    pub(super) status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
    validators: Validators,
    /// None if it is only for the request that has brought it.
    pub(super) policy: Option<Policy>,
    /// The fields of that request which `Vary` names.
    variant: Vec<u8>,
    /// When it arrived, and its age then.
    arrival: (Duration, Duration),
}

/// What an edge knows about one URL.
#[derive(Clone, Default)]
pub(super) struct Variants {
    /// The newest first.
    pub(super) responses: Vec<Arc<Stored>>,
    /// Until then, requests do not wait for each other, because the last response could not be shared. The second time is
    /// for requests with cookies, whose responses say nothing about those of other clients.
    pub(super) pass_until: [Duration; 2],
}

impl Variants {
    pub(super) fn passes(&self, has_cookie: bool, now: Duration) -> bool {
        now < self.pass_until[usize::from(has_cookie)]
    }
}

impl Stored {
    pub(super) fn new(
        asked: &HeaderMap,
        (status, fields): (StatusCode, &HeaderMap),
        body: Bytes,
        age: Duration,
        parameters: &Parameters,
    ) -> Self {
        // The received values would keep the whole buffer of their connection alive.
        let copies = fields.iter().filter_map(|(name, value)| {
            Some((name.clone(), HeaderValue::from_bytes(value.as_bytes()).ok()?))
        });
        let policy = Policy::new(asked, status, fields, parameters);
        let stored = Self {
            status,
            headers: copies.collect(),
            body,
            validators: Validators::of_response(fields),
            policy,
            variant: Vec::new(),
            arrival: (now(), age),
        };
        Self { variant: stored.variant_of(asked), ..stored }
    }

    /// The fields that a 304 leaves (RFC 9111, section 3.2).
    pub(super) fn updated(&self, mut news: HeaderMap) -> HeaderMap {
        OF_THE_BODY.into_iter().for_each(|name| _ = news.remove(name));
        let mut headers = self.headers.clone();
        headers.extend(news);
        headers
    }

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
        self.arrival.1 + now.saturating_sub(self.arrival.0)
    }

    pub(super) fn is_reusable(&self) -> bool {
        self.policy.as_ref().is_some_and(Policy::is_reusable)
    }

    pub(super) fn is_worth_storing(&self) -> bool {
        let has_validator = self.headers.contains_key(ETAG) || self.headers.contains_key(LAST_MODIFIED);
        self.policy
            .as_ref()
            .is_some_and(|policy| policy.is_reusable() || has_validator || !policy.stale[1].is_zero())
    }

    /// Whether it may be used while it is revalidated, and whether in the place of an error.
    pub(super) fn may_be_stale(&self) -> [bool; 2] {
        let within = |policy: &Policy| {
            policy.stale.map(|more| !more.is_zero() && self.age(now()) < policy.lifetime + more)
        };
        self.policy.as_ref().map(within).unwrap_or_default()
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
        let (mut status, mut headers, mut body) = (self.status, self.headers.clone(), self.body.clone());
        let conditional = self.conditional_status(asked);
        if conditional == Some(StatusCode::PRECONDITION_FAILED) {
            return StatusCode::PRECONDITION_FAILED.into_response();
        } else if conditional == Some(StatusCode::NOT_MODIFIED) {
            (status, body) = (StatusCode::NOT_MODIFIED, Bytes::new());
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
            (status, body) =
                (StatusCode::PARTIAL_CONTENT, body.slice(range.start as usize..range.end as usize));
            headers.insert(CONTENT_LENGTH, body.len().into());
        }
        if self.policy.is_some() {
            headers.insert(AGE, self.age(now).as_secs().into());
        }
        let mut response = Response::new(Body::from(body));
        (*response.status_mut(), *response.headers_mut()) = (status, headers);
        response
    }
}

impl Cached for Stored {
    fn size(&self) -> u64 {
        let field = |(name, value): (&HeaderName, &HeaderValue)| 128 + name.as_str().len() + value.len();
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
        512 + self.responses.iter().map(|stored| stored.size()).sum::<u64>()
    }

    fn has_tag(&self, tag: &str) -> bool {
        self.responses.iter().any(|stored| stored.has_tag(tag))
    }
}
