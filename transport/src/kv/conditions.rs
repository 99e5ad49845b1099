//! Conditions on the version of a key: `If-Match` and `If-None-Match`, with one entity tag or `*`.

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};

use crate::http::Problem;

/// What a write expects of its key.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Expected {
    Anything,
    /// This version; 0 stands for no such key.
    Version(u64),
    /// Any version: the key must exist.
    Existing,
}

/// The entity tag of a version.
pub(crate) fn tag(version: u64) -> HeaderValue {
    HeaderValue::try_from(format!("\"{version}\"")).unwrap_or(HeaderValue::from_static("\"\""))
}

fn field<'h>(headers: &'h HeaderMap, name: &HeaderName) -> Result<Option<&'h str>, Problem> {
    let mut fields = headers.get_all(name).iter();
    let Some(field) = fields.next() else { return Ok(None) };
    match field.to_str() {
        Ok(text) if fields.next().is_none() => Ok(Some(text.trim())),
        _ => Err(bad(name)),
    }
}

fn bad(name: &HeaderName) -> Problem {
    Problem::bad_request(format!("the header `{name}` must be `*`, or one version in double quotes"))
}

fn version(text: &str, name: &HeaderName) -> Result<u64, Problem> {
    let quoted = text.strip_prefix('"').and_then(|text| text.strip_suffix('"'));
    quoted.and_then(|version| version.parse().ok()).ok_or_else(|| bad(name))
}

/// What the headers of a write expect.
pub(crate) fn expected(headers: &HeaderMap) -> Result<Expected, Problem> {
    let none = field(headers, &header::IF_NONE_MATCH)?;
    match (field(headers, &header::IF_MATCH)?, none) {
        (None, None) => Ok(Expected::Anything),
        (None, Some("*")) => Ok(Expected::Version(0)),
        (Some("*"), None) => Ok(Expected::Existing),
        (Some(text), None) => match version(text, &header::IF_MATCH)? {
            // No key has this version, and it does not stand for absence here.
            0 => Err(Problem::new(StatusCode::PRECONDITION_FAILED, "no key has the version 0")),
            version => Ok(Expected::Version(version)),
        },
        _ => Err(Problem::bad_request(
            "a write takes `If-Match` with a version, or `If-None-Match: *` for a new key, not both",
        )),
    }
}

/// Whether a reader has this version already.
pub(crate) fn is_known(headers: &HeaderMap, current: u64) -> Result<bool, Problem> {
    let name = &header::IF_NONE_MATCH;
    match field(headers, name)? {
        None => Ok(false),
        Some("*") => Ok(true),
        Some(text) => Ok(version(text.strip_prefix("W/").unwrap_or(text), name)? == current),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_names_what_it_expects() {
        let read = |fields: &[(&'static str, &'static str)]| {
            let mut headers = HeaderMap::new();
            for (name, value) in fields {
                headers.append(*name, HeaderValue::from_static(value));
            }
            expected(&headers).map_err(|problem| problem.status.as_u16())
        };
        for (fields, right) in [
            (&[][..], Ok(Expected::Anything)),
            (&[("if-match", "\"17\"")], Ok(Expected::Version(17))),
            (&[("if-match", "*")], Ok(Expected::Existing)),
            (&[("if-none-match", "*")], Ok(Expected::Version(0))),
            (&[("if-match", "17")], Err(400)),
            (&[("if-match", "\"0\"")], Err(412)),
            (&[("if-match", "\"1\""), ("if-match", "\"2\"")], Err(400)),
            (&[("if-match", "\"1\""), ("if-none-match", "*")], Err(400)),
            (&[("if-none-match", "\"1\"")], Err(400)),
        ] {
            assert_eq!(read(fields), right, "{fields:?}");
        }
    }
}
