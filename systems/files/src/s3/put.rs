//! PutObject.

use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};

use super::attributes::{Description, set};
use super::body::Payload;
use super::error::{Code, Error};
use super::request::Head;
use super::store::Content;
use super::{Call, Result};

pub(super) async fn object(call: &Call, payload: Payload) -> Result<Response> {
    check_framing(&call.head)?;
    let description = Description::of_request(&call.head)?;
    let attributes = Content::of_body(payload, None)?.write_object(call, description).await?.attributes;
    let mut headers = HeaderMap::new();
    set(&mut headers, "etag", attributes.etag());
    attributes.add_checksum_headers(&mut headers);
    Ok(headers.into_response())
}

/// Refuses a request that does not tell where its body ends. HTTP would take that body for empty.
pub(super) fn check_framing(head: &Head) -> Result<()> {
    match head.headers.contains_key("content-length") || head.headers.contains_key("transfer-encoding") {
        true => Ok(()),
        false => Err(Error::new(Code::MissingContentLength, "the request needs the header `Content-Length`")),
    }
}
