//! What RFC 9111 allows. The crate `http-cache-semantics` decides, on a canonical form of the response: by itself, it takes
//! `Private` for an unknown directive, splits quoted text, and knows only some status codes.

use std::time::{Duration, SystemTime};

use axum::http::header::{
    AGE, AUTHORIZATION, CACHE_CONTROL, DATE, EXPIRES, LAST_MODIFIED, PRAGMA, SET_COOKIE, VARY,
};
use axum::http::{HeaderMap, HeaderValue, Request, Response, StatusCode};
use http_cache_semantics::{CacheOptions, CachePolicy};
use seedbed_core_cache::Parameters;

use super::fields::{date, list, set};

/// The name of this cache in `Via`, `Cache-Status` and `Surrogate-Control`.
pub(super) const NAME: &str = "seedbed";
/// RFC 9111, section 1.2.2.
const SECONDS_MAX: u64 = 1 << 31;
/// All other directives are ignored.
const KNOWN: [&str; 15] = [
    "max-age",
    "max-stale",
    "min-fresh",
    "must-revalidate",
    "must-understand",
    "no-cache",
    "no-store",
    "only-if-cached",
    "private",
    "proxy-revalidate",
    "public",
    "s-maxage",
    "stale-if-error",
    "stale-while-revalidate",
    "immutable",
];
const GUESS_MAX: Duration = Duration::from_secs(86_400);

/// The known directives of a `Cache-Control` field, each once.
pub(super) struct Directives(Vec<Directive>);

struct Directive {
    /// In lower case.
    name: String,
    /// The value, if the directive has one. A value that is not a number counts as 0.
    seconds: Option<u64>,
}

impl Directive {
    fn parse(text: &str) -> Self {
        match text.split_once('=') {
            Some((name, value)) => Self {
                name: name.trim().to_ascii_lowercase(),
                seconds: Some(seconds(value.trim_matches('"')).unwrap_or(0)),
            },
            None => Self { name: text.to_ascii_lowercase(), seconds: None },
        }
    }

    fn write(&self, headers: &mut HeaderMap) {
        let line = match self.seconds {
            Some(seconds) => format!("{}={seconds}", self.name),
            None => self.name.clone(),
        };
        if let Ok(line) = HeaderValue::try_from(line) {
            headers.append(CACHE_CONTROL, line);
        }
    }
}

fn seconds(text: &str) -> Option<u64> {
    (!text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit()))
        .then(|| text.parse().unwrap_or(SECONDS_MAX).min(SECONDS_MAX))
}

impl Directives {
    fn parse(members: impl Iterator<Item = impl AsRef<str>>) -> Self {
        let mut all = Self(Vec::new());
        for member in members {
            let directive = Directive::parse(member.as_ref());
            if KNOWN.contains(&directive.name.as_str()) && !all.any(&[&directive.name]) {
                all.0.push(directive);
            }
        }
        all
    }

    pub(super) fn of(headers: &HeaderMap) -> Self {
        Self::parse(list(headers, CACHE_CONTROL))
    }

    /// `Surrogate-Control` is for caches that act for the origin. It replaces `Cache-Control`, except for `private`.
    fn of_response(headers: &HeaderMap) -> Self {
        let ours = Self::parse(list(headers, "surrogate-control").filter_map(|member| {
            let (directive, target) = member.split_once(';').unwrap_or((&member, NAME));
            (target.trim() == NAME).then(|| directive.trim().to_owned())
        }));
        let all = Self::of(headers);
        if ours.any(&["max-age", "no-store"]) && !all.any(&["private"]) { ours } else { all }
    }

    pub(super) fn any(&self, names: &[&str]) -> bool {
        self.0.iter().any(|directive| names.contains(&directive.name.as_str()))
    }

    fn time(&self, name: &str) -> Duration {
        let directive = self.0.iter().find(|directive| directive.name == name);
        Duration::from_secs(directive.and_then(|directive| directive.seconds).unwrap_or(0))
    }

    fn write(&self, headers: &mut HeaderMap) {
        for directive in self.0.iter().filter(|directive| directive.name != "proxy-revalidate") {
            directive.write(headers);
        }
    }
}

/// The age that a response comes with. One that cannot be read makes it stale.
pub(super) fn age(headers: &HeaderMap) -> Duration {
    let mut ages = list(headers, AGE);
    Duration::from_secs(match (ages.next(), ages.next()) {
        (None, _) => 0,
        (Some(age), None) => seconds(&age).unwrap_or(SECONDS_MAX),
        (Some(_), Some(_)) => SECONDS_MAX,
    })
}

/// Media types whose clients act on each part as it arrives.
const ENDLESS: [&str; 2] = ["text/event-stream", "multipart/x-mixed-replace"];

/// How a response that may be stored may be used.
pub(super) struct Policy {
    library: CachePolicy,
    received: SystemTime,
    /// Whether a client may ask for it with `max-stale` after its lifetime.
    allows_max_stale: bool,
    /// The age up to which it is fresh.
    pub(super) lifetime: Duration,
    /// How much longer it may be used while it is revalidated (RFC 5861, section 3).
    pub(super) stale_while_revalidate: Duration,
    /// How much longer it may be used if the origin fails (RFC 5861, section 4).
    pub(super) stale_if_error: Duration,
}

impl Policy {
    /// Returns `None` if the response must not be stored. `received` is the time of day at which it arrived.
    pub(super) fn new(
        asked: &HeaderMap,
        status: StatusCode,
        headers: &HeaderMap,
        received: SystemTime,
        parameters: &Parameters,
    ) -> Option<Self> {
        let mut directives = Directives::of_response(headers);
        // These depend on fields of the request that are not part of the key.
        let is_partial = matches!(status.as_u16(), ..200 | 206 | 304 | 412 | 416 | 428 | 429 | 431);
        let is_unknown = directives.any(&["must-understand"]) && status.canonical_reason().is_none();
        let is_endless = list(headers, "content-type")
            .any(|kind| ENDLESS.iter().any(|it| kind.to_ascii_lowercase().starts_with(it)));
        if is_partial
            || is_endless
            || is_unknown
            || headers.contains_key(SET_COOKIE) && !parameters.store_cookies
            || list(headers, VARY).any(|name| name == "*" || name.eq_ignore_ascii_case("x-forwarded-for"))
        {
            return None;
        }
        // The library sees only the fields that are copied into this request and this response.
        let mut request = Request::new(());
        let mut response = Response::new(());
        let is_explicit = directives.any(&["max-age", "s-maxage"]) || headers.contains_key(EXPIRES);
        if !is_explicit && !directives.any(&["public"]) {
            // The standard would allow a guess, but the page may be personal.
            if asked.contains_key("cookie") && !parameters.origin.starts_with("files:") {
                return None;
            }
            *response.status_mut() = status;
        }
        for name in [DATE, EXPIRES, LAST_MODIFIED].into_iter().filter(|name| headers.contains_key(name)) {
            set(
                response.headers_mut(),
                name.clone(),
                &date(headers, name).map(httpdate::fmt_http_date).unwrap_or_default(),
            );
        }
        if directives.0.is_empty() && list(headers, PRAGMA).any(|it| it.eq_ignore_ascii_case("no-cache")) {
            directives.0.push(Directive { name: "no-cache".into(), seconds: None });
        }
        directives.write(response.headers_mut());
        if Directives::of(asked).any(&["no-store"]) {
            return None;
        }
        if asked.contains_key(AUTHORIZATION) {
            request.headers_mut().insert(AUTHORIZATION, HeaderValue::from_static(""));
        }
        let decide = |response: &Response<()>| {
            CachePolicy::new_options(&request, response, received, CacheOptions::default())
        };
        let mut library = decide(&response);
        if !library.is_storable() {
            return None;
        }
        if !is_explicit {
            let configured =
                if status.as_u16() >= 400 { Some(parameters.negative_ttl) } else { parameters.ttl };
            let guess = configured.map_or(library.time_to_live(received).min(GUESS_MAX), Duration::from);
            Directive { name: "max-age".into(), seconds: Some(guess.as_secs()) }
                .write(response.headers_mut());
            library = decide(&response);
        }
        let is_strict = directives.any(&["must-revalidate", "proxy-revalidate", "no-cache"]);
        let stale_for = |name| if is_strict { Duration::ZERO } else { directives.time(name) };
        let lifetime = library.time_to_live(received);
        Some(Self {
            allows_max_stale: !is_strict && !lifetime.is_zero() && !directives.any(&["s-maxage"]),
            lifetime,
            library,
            received,
            stale_while_revalidate: stale_for("stale-while-revalidate"),
            stale_if_error: stale_for("stale-if-error"),
        })
    }

    /// Whether it answers this request at this age, without the origin.
    pub(super) fn satisfies(&self, asked: &HeaderMap, age: Duration) -> bool {
        if !asked.contains_key(CACHE_CONTROL) {
            return age < self.lifetime;
        }
        let mut request = Request::new(());
        Directives::of(asked).write(request.headers_mut());
        (age < self.lifetime || self.allows_max_stale)
            && self.library.before_request(&request, self.received + age).satisfies_without_revalidation()
    }

    /// Whether the origin lets one answer serve several clients.
    pub(super) fn is_reusable(&self) -> bool {
        !(self.lifetime + self.stale_while_revalidate).is_zero()
    }
}
