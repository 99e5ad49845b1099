//! Conditional requests. S3 compares entity tags, and the catalogue compares versions.

use seedbed_core_files::Condition;

use super::attributes::Object;
use super::error::{Code, Error};
use super::request::Head;
use super::{Call, Result};
use crate::content::time;

/// What the conditions of a read amount to, if they do not fail.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Freshness {
    Changed,
    NotModified,
}

pub(super) fn failed() -> Error {
    Error::new(Code::PreconditionFailed, "At least one of the pre-conditions you specified did not hold")
}

/// Whether a list of tags has this one. Clients send tags with and without quotes.
pub(super) fn matches(list: &str, etag: &str) -> bool {
    list.split(',').map(str::trim).any(|tag| tag == "*" || tag.trim_matches('"') == etag.trim_matches('"'))
}

/// Evaluates the four conditions whose headers begin with `prefix`, in the order of RFC 9110, section 13.2.2.
pub(super) fn check_read(head: &Head, prefix: &str, object: &Object) -> Result<Freshness> {
    let header = |name| head.header(&format!("{prefix}{name}"));
    let date = |name| httpdate::parse_http_date(header(name)?).ok();
    let (etag, modified) = (object.etag(), time(object.file.metadata.modified));
    let holds = match header("if-match") {
        Some(tags) => matches(tags, &etag),
        None => date("if-unmodified-since").is_none_or(|since| modified <= since),
    };
    let is_known = match header("if-none-match") {
        Some(tags) => matches(&tags.replace("W/", ""), &etag),
        None => date("if-modified-since").is_some_and(|since| modified <= since),
    };
    match (holds, is_known) {
        (false, _) => Err(failed()),
        (true, true) => Ok(Freshness::NotModified),
        (true, false) => Ok(Freshness::Changed),
    }
}

/// The condition for the catalogue that stands for the headers of a write, at this moment.
pub(super) async fn of_write(call: &Call) -> Result<Condition> {
    match (call.head.header("if-match"), call.head.header("if-none-match")) {
        (None, None) => Ok(Condition::None),
        (None, Some("*")) => Ok(Condition::Absent),
        (Some("*"), None) => Ok(Condition::Present),
        (Some(tags), None) => {
            let object = Object::open(call, call.head.name()).await?;
            if matches(tags, &object.etag()) {
                Ok(Condition::Version(object.file.version))
            } else {
                Err(failed())
            }
        }
        (None, Some(tags)) => match Object::find(call, call.head.name()).await? {
            None => Ok(Condition::Absent),
            Some(object) if matches(&tags.replace("W/", ""), &object.etag()) => Err(failed()),
            Some(object) => Ok(Condition::Version(object.file.version)),
        },
        (Some(_), Some(_)) => Err(Error::unsupported("`If-Match` together with `If-None-Match` on a write")),
    }
}

/// The error for a write that the catalogue has refused. Another version may have the same tag, and then the condition of the
/// request has not failed.
pub(super) async fn explain(call: &Call, error: Error) -> Error {
    let compares_tags = call.head.header("if-match").is_some()
        || call.head.header("if-none-match").is_some_and(|tags| tags != "*");
    if error.code != Code::PreconditionFailed || !compares_tags {
        return error;
    }
    of_write(call).await.err().unwrap_or_else(conflict)
}

pub(super) fn conflict() -> Error {
    Error::new(
        Code::ConditionalRequestConflict,
        "another request has changed the object meanwhile: try again",
    )
}
