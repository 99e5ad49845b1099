//! CopyObject and UploadPartCopy. The node copies the bytes, because the copy may have another key or scope.

use std::ops::Range;

use seedbed_contract::users::Level;
use seedbed_core_files::{Condition, ObjectEntry};
use seedbed_transport::http::rest;

use super::attributes::{Attributes, Description, Object};
use super::checksum::Algorithm;
use super::conditions::{self, Freshness};
use super::error::{Code, Error};
use super::multipart::{Upload, part_number};
use super::request::{bucket_and_key, check_version};
use super::store::Content;
use super::xml::Xml;
use super::{Call, Result};
use crate::content::crypto::Key;
use crate::content::reading::Reader;
use crate::content::unix_seconds;

pub(super) async fn object(call: &Call) -> Result<Xml> {
    let head = &call.head;
    let replaces = match head.header("x-amz-metadata-directive").unwrap_or("COPY") {
        "COPY" => false,
        "REPLACE" => true,
        _ => return Err(Error::invalid("`x-amz-metadata-directive` is COPY or REPLACE")),
    };
    let algorithm = Algorithm::named_in(head, "x-amz-checksum-algorithm")?;
    let source_name = source_name(call)?;
    let is_onto_itself = source_name == head.name();
    let source = open_source(call, source_name).await?;
    let description = match replaces {
        true => Description::of_request(head)?,
        false => Description { key: Key::new()?, ..source.description.clone() },
    };
    let description = if !is_onto_itself || algorithm.is_some() {
        let (range, algorithm) =
            (0..source.file.metadata.size, algorithm.or(source.description.attributes.algorithm()));
        content(call, source, range, algorithm)?.write_object(call, description).await?
    } else if replaces || head.header("x-amz-storage-class").is_some() {
        describe(call, source, description).await?
    } else {
        return Err(Error::new(
            Code::InvalidRequest,
            "a copy of an object onto itself must change its metadata",
        ));
    };
    let mut xml = Xml::new("CopyObjectResult");
    xml.time("LastModified", unix_seconds()).text("ETag", description.attributes.etag());
    description.attributes.add_checksum_elements(&mut xml);
    Ok(xml)
}

/// Gives an object the media type and the headers of another description. Its content and its tag stay.
async fn describe(call: &Call, object: Object, new: Description) -> Result<Description> {
    let (old, file) = (object.description, object.file);
    match conditions::of_write(call).await? {
        Condition::Absent => return Err(conditions::failed()),
        Condition::Version(version) if version != file.version => return Err(conditions::conflict()),
        _ => {}
    }
    let attributes = Attributes { headers: new.attributes.headers, ..old.attributes };
    let description = Description { media_type: new.media_type, attributes, ..old };
    let metadata = description.seal(call.api(), file.metadata.size)?;
    match call.change(ObjectEntry::Describe { name: call.head.name(), version: file.version, metadata }).await
    {
        Err(error) if error.code == Code::PreconditionFailed => Err(conditions::conflict()),
        changed => changed.map(|_| description),
    }
}

pub(super) async fn part(call: &Call) -> Result<Xml> {
    let (number, upload) = (part_number(&call.head)?, Upload::open(call).await?);
    let source = open_source(call, source_name(call)?).await?;
    let size = source.file.metadata.size;
    let range =
        call.head.header("x-amz-copy-source-range").map_or(Ok(0..size), |text| source_range(text, size))?;
    let content = content(call, source, range, upload.description.attributes.algorithm())?;
    let checksums = upload.add_part(call, number, content).await?;
    let mut xml = Xml::new("CopyPartResult");
    xml.time("LastModified", unix_seconds()).text("ETag", checksums.etag());
    checksums.add_element(&mut xml);
    Ok(xml)
}

/// Unlike the range of a read, this one has both ends, and lies within the object.
fn source_range(text: &str, size: u64) -> Result<Range<u64>> {
    let has_both_ends = !text.starts_with("bytes=-") && !text.ends_with('-');
    match rest::range(text, u64::MAX).filter(|range| has_both_ends && !range.is_empty()) {
        Some(range) if range.end <= size => Ok(range),
        Some(_) => Err(Error::new(
            Code::InvalidRange,
            format!("the range is not valid for a source of {size} bytes"),
        )),
        None => Err(Error::invalid("`x-amz-copy-source-range` has the form bytes=FIRST-LAST")),
    }
}

fn source_name(call: &Call) -> Result<String> {
    let source = call.head.header("x-amz-copy-source").unwrap_or_default();
    let (path, version) =
        source.split_once("?versionId=").map_or((source, None), |(path, version)| (path, Some(version)));
    check_version(version)?;
    // Some clients also encode the slash at the start.
    match bucket_and_key(path.strip_prefix("%2F").unwrap_or(path))? {
        (_, key) if key.is_empty() => Err(Error::invalid("`x-amz-copy-source` has the form BUCKET/KEY")),
        (bucket, key) => Ok(format!("{bucket}/{key}")),
    }
}

async fn open_source(call: &Call, name: String) -> Result<Object> {
    call.require(Level::Read, &name)?;
    let source = Object::open(call, name).await?;
    match conditions::check_read(&call.head, "x-amz-copy-source-", &source)? {
        Freshness::Changed => Ok(source),
        Freshness::NotModified => Err(conditions::failed()),
    }
}

fn content(call: &Call, source: Object, range: Range<u64>, algorithm: Option<Algorithm>) -> Result<Content> {
    let length = range.end - range.start;
    let reader =
        Reader::new(call.api().clone(), source.description.key, &source.file, source.first_parts, range);
    Content::of_object(reader, length, algorithm)
}
