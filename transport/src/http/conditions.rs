//! Conditional requests: the rules of RFC 9110, section 13, for files, keys, documents and the cache.
//!
//! This module only judges. A write must be judged against the very state that it replaces, so each resource passes the
//! judged version on to its protocol, which refuses the write if the version has changed since. The resource then judges
//! the new state, up to [`ATTEMPTS_MAX`] times.
//!
//! One deviation from section 13.2.1: if a `DELETE` or `PATCH` with `If-Match` finds nothing, the answer is 412 and not 404.
//! So a client that compares and sets gets the same status for each change that it has missed.

use std::fmt::Display;
use std::time::SystemTime;

use axum::http::header::{
    DATE, ETAG, IF_MATCH, IF_MODIFIED_SINCE, IF_NONE_MATCH, IF_RANGE, IF_UNMODIFIED_SINCE, LAST_MODIFIED,
};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};

use super::problem::Problem;

/// How often a conditional write is tried while others keep changing its target.
pub const ATTEMPTS_MAX: usize = 100;

/// The preconditions of a request.
#[derive(Debug)]
pub struct Conditions {
    if_match: Option<TagList>,
    if_none_match: Option<TagList>,
    if_unmodified_since: Option<SystemTime>,
    if_modified_since: Option<SystemTime>,
}

/// What tells one state of a resource from another (section 8.8).
#[derive(Debug, Default)]
pub struct Validators {
    tag: Option<EntityTag>,
    modified: Option<SystemTime>,
    /// The `Date` of a cached response. For `If-Modified-Since`, it stands in for a missing `Last-Modified` (RFC 9111,
    /// section 4.3.2).
    date: Option<SystemTime>,
}

/// How a `GET` or `HEAD` is answered.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Reading {
    /// With the content.
    Content,
    /// With 304: the client has the content.
    NotModified,
}

/// Conditions of a write that a protocol can check without a look at the target.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Simple<V> {
    /// There are none.
    Anything,
    /// `If-Match: *`.
    Present,
    /// `If-None-Match: *`.
    Absent,
    /// `If-Match` with one version.
    Version(V),
}

impl Conditions {
    /// Reads the conditions of a request. A tag without quotes counts as it is written, because some origins send such tags.
    pub fn lenient(headers: &HeaderMap) -> Self {
        let if_match = TagList::of(headers, &IF_MATCH);
        let if_none_match = TagList::of(headers, &IF_NONE_MATCH);
        Self {
            // Sections 13.1.3 and 13.1.4: a condition on tags replaces the one on dates.
            if_unmodified_since: date(headers, &IF_UNMODIFIED_SINCE).filter(|_| if_match.is_none()),
            if_modified_since: date(headers, &IF_MODIFIED_SINCE).filter(|_| if_none_match.is_none()),
            if_match,
            if_none_match,
        }
    }

    /// Reads the conditions of a request, and refuses malformed tags: `If-None-Match: 7` would silently allow every write.
    pub fn strict(headers: &HeaderMap) -> Result<Self, Problem> {
        let conditions = Self::lenient(headers);
        for (name, list) in [(IF_MATCH, &conditions.if_match), (IF_NONE_MATCH, &conditions.if_none_match)] {
            if list.as_ref().is_some_and(|list| !list.tags.iter().all(EntityTag::is_well_formed)) {
                return Err(Problem::bad_request(format!(
                    "the header `{name}` must be `*`, or a list of entity tags in double quotes"
                )));
            }
        }
        Ok(conditions)
    }

    /// Judges a read of an existing resource, in the order of section 13.2.2. The error is 412.
    pub fn check_read(&self, current: &Validators) -> Result<Reading, Problem> {
        self.check_unchanged(Some(current))?;
        let is_known = match (&self.if_none_match, self.if_modified_since) {
            (Some(list), _) => list.matches_weakly(current),
            (None, Some(since)) => current.modified.or(current.date).is_some_and(|time| time <= since),
            (None, None) => false,
        };
        Ok(if is_known { Reading::NotModified } else { Reading::Content })
    }

    /// Judges a write to a resource, which may not exist. The error is 412.
    pub fn check_write(&self, current: Option<&Validators>) -> Result<(), Problem> {
        self.check_unchanged(current)?;
        match (&self.if_none_match, current) {
            (Some(list), Some(current)) if list.matches_weakly(current) => {
                Err(unmet("If-None-Match", Some(current)))
            }
            _ => Ok(()),
        }
    }

    /// The conditions of a write, if they are simple. `V` is the type of the resource's versions.
    pub fn simple<V: std::str::FromStr + Display>(&self) -> Option<Simple<V>> {
        match (&self.if_match, &self.if_none_match, self.if_unmodified_since) {
            (None, None, None) => Some(Simple::Anything),
            (None, Some(list), None) if list.is_any => Some(Simple::Absent),
            (Some(list), None, _) if list.is_any => Some(Simple::Present),
            (Some(list), None, _) if list.tags.len() == 1 => self.versions().next().map(Simple::Version),
            _ => None,
        }
    }

    /// The versions that `If-Match` names by strong tags.
    pub fn versions<V: std::str::FromStr + Display>(&self) -> impl Iterator<Item = V> {
        let tags = self.if_match.iter().flat_map(|list| &list.tags);
        tags.filter_map(|named| {
            let version: V = std::str::from_utf8(&named.opaque).ok()?.trim_matches('"').parse().ok()?;
            // Tags compare byte by byte, so "07" is not the version 7.
            (*named == EntityTag::of_version(&version)).then_some(version)
        })
    }

    /// Steps 1 and 2 of section 13.2.2.
    fn check_unchanged(&self, current: Option<&Validators>) -> Result<(), Problem> {
        if let Some(list) = &self.if_match
            && !current.is_some_and(|current| list.matches_strongly(current))
        {
            return Err(unmet("If-Match", current));
        }
        // Section 13.1.4: without a time of modification, this condition is ignored.
        match (self.if_unmodified_since, current.and_then(|current| current.modified)) {
            (Some(since), Some(modified)) if modified > since => Err(unmet("If-Unmodified-Since", current)),
            _ => Ok(()),
        }
    }
}

impl Validators {
    /// Those of a resource whose entity tag is its version.
    pub fn of_version(version: impl Display) -> Self {
        Self { tag: Some(EntityTag::of_version(version)), ..Self::default() }
    }

    /// The same with a time of modification, in whole seconds.
    pub fn modified_at(self, time: SystemTime) -> Self {
        Self { modified: Some(time), ..self }
    }

    /// Those in the head of a response.
    pub fn of_response(headers: &HeaderMap) -> Self {
        Self {
            tag: headers.get(ETAG).map(|tag| EntityTag::parse(tag.as_bytes())),
            modified: date(headers, &LAST_MODIFIED),
            date: date(headers, &DATE),
        }
    }

    /// Whether the `Range` of a request applies. If its `If-Range` names another state, the client needs all of the content
    /// (section 13.1.5).
    pub fn allow_range(&self, headers: &HeaderMap) -> bool {
        let Some(field) = headers.get(IF_RANGE) else { return true };
        match date(headers, &IF_RANGE) {
            Some(time) => self.modified == Some(time),
            None => self.tag.as_ref().is_some_and(|tag| tag.is_strongly(&EntityTag::parse(field.as_bytes()))),
        }
    }
}

/// A version as the value of `ETag`.
pub fn tag(version: impl Display) -> HeaderValue {
    // Versions consist of digits, which are fit for a header.
    HeaderValue::try_from(format!("\"{version}\"")).unwrap_or(HeaderValue::from_static("\"\""))
}

/// The answer after [`ATTEMPTS_MAX`] attempts.
pub fn contended() -> Problem {
    let detail = "others change this too often to check the conditions: nothing was changed; try again";
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, detail)
}

fn unmet(field: &str, current: Option<&Validators>) -> Problem {
    let state = match current {
        None => ": there is nothing of this name".to_owned(),
        Some(Validators { tag: None, .. }) => String::new(),
        Some(Validators { tag: Some(tag), .. }) => {
            format!(
                ": it exists, and has the version {}",
                String::from_utf8_lossy(&tag.opaque).trim_matches('"')
            )
        }
    };
    Problem::new(StatusCode::PRECONDITION_FAILED, format!("the condition `{field}` does not hold{state}"))
}

/// The date in a field. Several dates, or an invalid one, are ignored (sections 13.1.3 and 13.1.4).
fn date(headers: &HeaderMap, name: &HeaderName) -> Option<SystemTime> {
    let mut lines = headers.get_all(name).iter();
    let line = lines.next().filter(|_| lines.next().is_none())?;
    httpdate::parse_http_date(line.to_str().ok()?).ok()
}

/// The value of `If-Match` or `If-None-Match`.
#[derive(Debug, Default)]
struct TagList {
    /// Whether it has a `*`.
    is_any: bool,
    tags: Vec<EntityTag>,
}

impl TagList {
    /// Reads all lines of a field, if there are any.
    fn of(headers: &HeaderMap, name: &HeaderName) -> Option<Self> {
        if !headers.contains_key(name) {
            return None;
        }
        let mut list = Self::default();
        for line in headers.get_all(name) {
            // Section 8.8.3: a tag may contain commas, and has no escapes.
            let mut is_quoted = false;
            let members = line.as_bytes().split(|byte| {
                is_quoted ^= *byte == b'"';
                *byte == b',' && !is_quoted
            });
            for member in members.map(<[u8]>::trim_ascii) {
                match member {
                    b"" => {}
                    b"*" => list.is_any = true,
                    tag => list.tags.push(EntityTag::parse(tag)),
                }
            }
        }
        Some(list)
    }

    fn matches_strongly(&self, current: &Validators) -> bool {
        self.is_any
            || current.tag.as_ref().is_some_and(|own| self.tags.iter().any(|tag| tag.is_strongly(own)))
    }

    fn matches_weakly(&self, current: &Validators) -> bool {
        self.is_any
            || current.tag.as_ref().is_some_and(|own| self.tags.iter().any(|tag| tag.opaque == own.opaque))
    }
}

/// Section 8.8.3.
#[derive(Debug, Eq, PartialEq)]
struct EntityTag {
    is_weak: bool,
    /// The text with its quotes.
    opaque: Vec<u8>,
}

impl EntityTag {
    fn of_version(version: impl Display) -> Self {
        Self { is_weak: false, opaque: format!("\"{version}\"").into_bytes() }
    }

    fn parse(text: &[u8]) -> Self {
        match text.strip_prefix(b"W/") {
            Some(opaque) => Self { is_weak: true, opaque: opaque.into() },
            None => Self { is_weak: false, opaque: text.into() },
        }
    }

    fn is_well_formed(&self) -> bool {
        matches!(&self.opaque[..], [b'"', inner @ .., b'"'] if !inner.contains(&b'"'))
    }

    /// The strong comparison of section 8.8.3.2.
    fn is_strongly(&self, other: &Self) -> bool {
        !self.is_weak && self == other
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EARLY: &str = "Sat, 01 Jan 2000 00:00:00 GMT";
    const LATE: &str = "Fri, 01 Jan 2100 00:00:00 GMT";

    fn headers(fields: &[(&'static str, &str)]) -> HeaderMap {
        fields.iter().map(|(name, value)| (HeaderName::from_static(name), value.parse().unwrap())).collect()
    }

    /// The table of section 8.8.3.2, with a comma inside of the tags.
    #[test]
    fn tags_compare_strongly_and_weakly() {
        for (own, named, is_strong, is_weak) in [
            ("W/\"1,a\"", "W/\"1,a\"", false, true),
            ("W/\"1,a\"", "W/\"2,a\"", false, false),
            ("W/\"1,a\"", "\"1,a\"", false, true),
            ("\"1,a\"", "\"1,a\"", true, true),
        ] {
            let current = Validators::of_response(&headers(&[("etag", own)]));
            let list =
                TagList::of(&headers(&[("if-match", "\"x\" ,"), ("if-match", named)]), &IF_MATCH).unwrap();
            assert_eq!(
                (list.matches_strongly(&current), list.matches_weakly(&current)),
                (is_strong, is_weak)
            );
            assert_eq!(current.allow_range(&headers(&[("if-range", named)])), is_strong);
        }
    }

    #[test]
    fn malformed_tags_are_refused() {
        for wrong in ["word", "\"open", "\"", "W/*", "\"a\"\"b\"", "*a"] {
            assert!(Conditions::strict(&headers(&[("if-none-match", wrong)])).is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_date_of_a_response_only_stands_in_for_if_modified_since() {
        let current = Validators::of_response(&headers(&[("date", LATE)]));
        let read = |field| Conditions::lenient(&headers(&[field])).check_read(&current).ok();
        assert_eq!(read(("if-modified-since", LATE)), Some(Reading::NotModified));
        assert_eq!(read(("if-unmodified-since", EARLY)), Some(Reading::Content));
        assert!(!current.allow_range(&headers(&[("if-range", LATE)])));
    }
}
