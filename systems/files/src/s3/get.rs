//! GetObject and HeadObject, and the other questions about one object.

use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::http::header::{CACHE_CONTROL, ETAG, EXPIRES, LAST_MODIFIED};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use seedbed_contract::users::Level;
use seedbed_core_files::{FirstSegment, PlacedSegment};
use seedbed_transport::http::rest;

use super::attributes::{Object, set};
use super::checksum::Kind;
use super::conditions::{Freshness, check_read};
use super::error::{Code, Error};
use super::multipart::{PartChecksums, PartsPage, part_number, segments};
use super::xml::{self, Xml};
use super::{Call, Result, rclone};
use crate::content::permission::while_permitted;
use crate::content::reading::Reader;
use crate::content::time;

/// The parameters that replace a header of the answer.
pub(super) const OVERRIDES: [(&str, &str); 6] = [
    ("response-cache-control", "cache-control"),
    ("response-content-disposition", "content-disposition"),
    ("response-content-encoding", "content-encoding"),
    ("response-content-language", "content-language"),
    ("response-content-type", "content-type"),
    ("response-expires", "expires"),
];

const ATTRIBUTES: [&str; 5] = ["ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"];

/// What a request wants of an object.
enum Extent {
    Whole,
    Range(Range<u64>),
    Part(PlacedSegment),
}

pub(super) async fn object(call: &Arc<Call>) -> Result<Response> {
    let head = &call.head;
    let object = Object::open(call, head.name()).await?;
    let mut headers = validators(&object);
    object.description.add_headers(&mut headers);
    if check_read(head, "", &object)? == Freshness::NotModified {
        // RFC 9110, section 15.4.5
        let is_for_caches = |name: &HeaderName| [ETAG, LAST_MODIFIED, CACHE_CONTROL, EXPIRES].contains(name);
        let kept = headers
            .iter()
            .filter(|(name, _)| is_for_caches(name))
            .map(|(name, value)| (name.clone(), value.clone()));
        return Ok((StatusCode::NOT_MODIFIED, kept.collect::<HeaderMap>()).into_response());
    }
    let extent = extent(call, &object).await?;
    rclone::add_md5(call, &object, &mut headers).await?;
    let Object { file, first_parts, description } = object;
    let (size, attributes) = (file.metadata.size, &description.attributes);
    for (parameter, header) in OVERRIDES {
        if let Some(value) = head.query(parameter) {
            let invalid = |_| Error::invalid(format!("`{parameter}` is not a valid header"));
            headers.insert(header, HeaderValue::from_bytes(value.as_bytes()).map_err(invalid)?);
        }
    }
    let wants_checksum =
        head.header("x-amz-checksum-mode").is_some_and(|mode| mode.eq_ignore_ascii_case("ENABLED"));
    let range = match &extent {
        Extent::Whole => 0..size,
        Extent::Range(range) => range.clone(),
        Extent::Part(placed) => placed.start..placed.start + placed.segment.size,
    };
    match &extent {
        Extent::Whole if wants_checksum => attributes.add_checksum_headers(&mut headers),
        Extent::Part(placed) => {
            set(&mut headers, "x-amz-mp-parts-count", attributes.parts.unwrap_or_default().to_string());
            let own = PartChecksums::open(description.key, placed)?.checksum.filter(|_| wants_checksum);
            if let Some((own, whole)) = own.zip(attributes.checksum.as_ref()) {
                set(&mut headers, own.algorithm.header(), own.text());
                set(&mut headers, Kind::HEADER, whole.kind.name());
            }
        }
        // A client would compare the checksum of the whole object with its range.
        _ => {}
    }
    set(&mut headers, "accept-ranges", "bytes");
    set(&mut headers, "content-length", (range.end - range.start).to_string());
    let mut status = StatusCode::OK;
    if !matches!(extent, Extent::Whole) && !range.is_empty() {
        set(&mut headers, "content-range", format!("bytes {}-{}/{size}", range.start, range.end - 1));
        status = StatusCode::PARTIAL_CONTENT;
    }
    let body = match head.method {
        Method::HEAD => Body::empty(),
        _ => Reader::new(call.api().clone(), description.key, &file, first_parts, range).into_body().await?,
    };
    let call = Arc::clone(call);
    let body = while_permitted(body, move || {
        let call = Arc::clone(&call);
        async move { call.confirm(Level::Read, &call.head.name()).await.is_ok() }
    });
    Ok((status, headers, body).into_response())
}

fn validators(object: &Object) -> HeaderMap {
    let mut headers = HeaderMap::new();
    set(&mut headers, "etag", object.etag());
    set(&mut headers, "last-modified", httpdate::fmt_http_date(time(object.file.metadata.modified)));
    headers
}

async fn extent(call: &Call, object: &Object) -> Result<Extent> {
    let (head, size) = (&call.head, object.file.metadata.size);
    if head.query("partNumber").is_some() {
        if head.header("range").is_some() {
            return Err(Error::new(Code::InvalidRequest, "a request has `Range` or `partNumber`, not both"));
        }
        let missing = || Error::new(Code::InvalidPartNumber, "the object has no such part");
        let nth = part_number(head)? - 1;
        if !object.description.is_multipart() {
            return if nth == 0 { Ok(Extent::Range(0..size)) } else { Err(missing()) };
        }
        return segments(call, object.file.object, FirstSegment::Nth(nth), 1)
            .await?
            .pop()
            .map(Extent::Part)
            .ok_or_else(missing);
    }
    let is_current = |known: &str| {
        known == object.etag()
            || httpdate::parse_http_date(known).is_ok_and(|date| date == time(object.file.metadata.modified))
    };
    let asked = head.header("range").filter(|_| head.header("if-range").is_none_or(is_current));
    // As RFC 9110 allows, a list of ranges and a range that ends before its start get the whole object.
    let is_reversed = |text: &&str| {
        !text.starts_with("bytes=-") && rest::range(text, u64::MAX).is_some_and(|range| range.is_empty())
    };
    match asked.filter(|text| !is_reversed(text)).and_then(|text| rest::range(text, size)) {
        None => Ok(Extent::Whole),
        // The last bytes of an empty object are all of it.
        Some(_)
            if size == 0 && asked.is_some_and(|text| text.starts_with("bytes=-") && text != "bytes=-0") =>
        {
            Ok(Extent::Whole)
        }
        Some(range) if range.is_empty() => {
            Err(Error::new(Code::InvalidRange, format!("the object has {size} bytes")))
        }
        Some(range) => Ok(Extent::Range(range)),
    }
}

pub(super) async fn attributes(call: &Call) -> Result<Response> {
    let head = &call.head;
    let lists =
        head.headers.get_all("x-amz-object-attributes").iter().map(|list| list.to_str().unwrap_or_default());
    let wanted: Vec<&str> = lists.flat_map(|list| list.split(',')).map(str::trim).collect();
    if wanted.is_empty() || !wanted.iter().all(|name| ATTRIBUTES.contains(name)) {
        return Err(Error::invalid(format!(
            "`x-amz-object-attributes` is a list out of {}",
            ATTRIBUTES.join(", ")
        )));
    }
    let object = Object::open(call, head.name()).await?;
    let mut headers = validators(&object);
    if check_read(head, "", &object)? == Freshness::NotModified {
        return Ok((StatusCode::NOT_MODIFIED, headers).into_response());
    }
    headers.remove("etag");
    let (description, mut xml) = (&object.description, Xml::new("GetObjectAttributesResponse"));
    xml.optional("ETag", wanted.contains(&"ETag").then(|| object.etag().replace('"', "")));
    if let Some(own) = description.attributes.checksum.as_ref().filter(|_| wanted.contains(&"Checksum")) {
        // Here, a composite checksum lacks the number of parts.
        xml.element("Checksum", |xml| {
            xml.text(&own.checksum.algorithm.element(), own.checksum.text())
                .text("ChecksumType", own.kind.name());
        });
    }
    if wanted.contains(&"ObjectParts") && description.is_multipart() {
        let (marker, limit) =
            (head.header_number("x-amz-part-number-marker")?, head.header_number("x-amz-max-parts")?);
        let page = PartsPage::read(call, object.file.object, description.key, marker, limit).await?;
        xml.element("ObjectParts", |xml| {
            xml.optional("PartsCount", description.attributes.parts);
            page.write(xml, |_, _, _| {});
        });
    }
    xml.optional("StorageClass", wanted.contains(&"StorageClass").then_some("STANDARD"));
    xml.optional("ObjectSize", wanted.contains(&"ObjectSize").then_some(object.file.metadata.size));
    Ok((headers, xml.into_response()).into_response())
}

pub(super) async fn acl(call: &Call) -> Result<Response> {
    Object::open(call, call.head.name()).await?;
    Ok(xml::private_acl())
}

/// No object has tags.
pub(super) async fn tagging(call: &Call) -> Result<Response> {
    Object::open(call, call.head.name()).await?;
    let mut xml = Xml::new("Tagging");
    xml.element("TagSet", |_| {});
    Ok(xml.into_response())
}
