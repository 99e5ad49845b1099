//! Reads, writes and removes the header fields of requests and responses.

use std::borrow::Cow;
use std::time::SystemTime;

use axum::http::header::{AsHeaderName, CONNECTION};
use axum::http::{HeaderMap, HeaderName, HeaderValue};

const HOP_BY_HOP: [&str; 10] = [
    "connection",
    "keep-alive",
    "proxy-authenticate",
    "proxy-authentication-info",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

pub(super) fn text(headers: &HeaderMap, name: impl AsHeaderName) -> Option<Cow<'_, str>> {
    Some(String::from_utf8_lossy(headers.get(name)?.as_bytes()))
}

pub(super) fn set(headers: &mut HeaderMap, name: HeaderName, text: &str) {
    if let Ok(value) = HeaderValue::from_str(text) {
        headers.insert(name, value);
    }
}

pub(super) fn date(headers: &HeaderMap, name: impl AsHeaderName) -> Option<SystemTime> {
    httpdate::parse_http_date(&text(headers, name)?).ok()
}

/// The members of a list, from all its lines. A comma in quotes separates none.
pub(super) fn list(headers: &HeaderMap, name: impl AsHeaderName) -> impl Iterator<Item = Cow<'_, str>> {
    let members = headers.get_all(name).into_iter().flat_map(|line| {
        let (mut is_quoted, mut is_escaped) = (false, false);
        line.as_bytes().split(move |byte| {
            is_quoted ^= *byte == b'"' && !is_escaped;
            is_escaped = is_quoted && *byte == b'\\' && !is_escaped;
            *byte == b',' && !is_quoted
        })
    });
    members.map(|member| String::from_utf8_lossy(member.trim_ascii())).filter(|member| !member.is_empty())
}

/// Removes what belongs to one connection (RFC 9110, section 7.6.1).
pub(super) fn remove_hop_by_hop(headers: &mut HeaderMap) {
    if headers.contains_key("transfer-encoding") {
        headers.remove("content-length");
    }
    let named: Vec<String> = list(headers, CONNECTION).map(Cow::into_owned).collect();
    for name in named.iter().map(String::as_str).chain(HOP_BY_HOP) {
        headers.remove(name);
    }
}
