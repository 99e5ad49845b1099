//! Multipart uploads. The catalogue calls their parts *segments*, because its own parts are single chunks.

mod completion;

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use data_encoding::HEXLOWER;
use seedbed_core_files::cipher::Purpose;
use seedbed_core_files::{
    Answer, Condition, FileError, FirstSegment, ObjectAnswer, ObjectEntry, ObjectError, ObjectQuery,
    PlacedSegment, SEGMENTS_MAX, Segment,
};
use serde::{Deserialize, Serialize};

pub(super) use self::completion::complete;
use super::attributes::{Description, ObjectChecksum, set};
use super::body::Payload;
use super::checksum::{Algorithm, Checksum, Kind};
use super::error::{Code, Error};
use super::listing::PAGE_MAX;
use super::request::Head;
use super::store::{Content, Uploaded};
use super::xml::Xml;
use super::{Call, Result, put};
use crate::content::crypto::Key;
use crate::content::{internal, unix_seconds};

/// A multipart upload that a request names.
pub(super) struct Upload {
    id: u64,
    pub(super) description: Description,
}

/// The checksums of a part, which its segment keeps encrypted.
#[derive(Deserialize, Serialize)]
pub(super) struct PartChecksums {
    md5: [u8; 16],
    pub(super) checksum: Option<Checksum>,
}

pub(super) fn upload_id(id: u64) -> String {
    format!("{id:016x}")
}

pub(super) fn parse_upload_id(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok().filter(|id| upload_id(*id) == text)
}

fn no_upload() -> Error {
    FileError::Object(ObjectError::NoMultipart).into()
}

fn asked_id(head: &Head) -> Result<u64> {
    head.query("uploadId").and_then(parse_upload_id).ok_or_else(no_upload)
}

pub(super) fn part_number(head: &Head) -> Result<u16> {
    let number = head.query("partNumber").and_then(|text| text.parse().ok());
    let invalid = || Error::invalid(format!("`partNumber` is an integer from 1 to {SEGMENTS_MAX}"));
    number.filter(|number| (1..=SEGMENTS_MAX).contains(number)).ok_or_else(invalid)
}

pub(super) async fn segments(
    call: &Call,
    multipart: u64,
    first: FirstSegment,
    limit: u32,
) -> Result<Vec<PlacedSegment>> {
    match call.ask(ObjectQuery::Segments { multipart, first, limit }).await? {
        Answer::Object(ObjectAnswer::Segments(segments)) => Ok(segments),
        _ => Err(Error::unexpected_reply()),
    }
}

impl Upload {
    pub(super) async fn open(call: &Call) -> Result<Self> {
        // The grants were checked for the name in the request.
        let found = async { Self::find(call, asked_id(&call.head)?, &call.head.name()).await }.await;
        if found.as_ref().is_err_and(|error| error.code == Code::NoSuchUpload) {
            // A missing bucket comes first.
            call.ask(ObjectQuery::Bucket(call.head.bucket.clone())).await?;
        }
        found
    }

    /// The upload with this id, if it is one for this name.
    pub(super) async fn find(call: &Call, id: u64, name: &str) -> Result<Self> {
        match call.ask(ObjectQuery::Multipart(id)).await? {
            Answer::Object(ObjectAnswer::Multipart(found)) if found.name == name => {
                Ok(Self { id, description: Description::open(call.api(), &found.metadata)? })
            }
            _ => Err(no_upload()),
        }
    }

    /// Stores a part, in the place of an earlier one with that number.
    pub(super) async fn add_part(&self, call: &Call, number: u16, content: Content) -> Result<PartChecksums> {
        let key = self.description.key;
        let Uploaded { id, verified, unfinished } = content.upload(call, key, Condition::None, None).await?;
        let own = PartChecksums { md5: verified.digests.md5, checksum: verified.digests.checksum };
        let checksums = key.seal(Purpose::Segment(number), postcard::to_vec(&own).map_err(internal)?)?;
        let segment = Segment { object: id, size: verified.size, modified: unix_seconds(), checksums };
        call.change(ObjectEntry::Attach { multipart: self.id, number, segment }).await?;
        unfinished.keep();
        Ok(own)
    }
}

impl PartChecksums {
    pub(super) fn open(key: Key, placed: &PlacedSegment) -> Result<Self> {
        let bytes = key.open(Purpose::Segment(placed.number), placed.segment.checksums.clone())?;
        Ok(postcard::from_bytes(&bytes).map_err(internal)?)
    }

    pub(super) fn etag(&self) -> String {
        format!("\"{}\"", HEXLOWER.encode(&self.md5))
    }

    pub(super) fn add_element(&self, xml: &mut Xml) {
        if let Some(checksum) = &self.checksum {
            xml.text(&checksum.algorithm.element(), checksum.text());
        }
    }
}

pub(super) async fn create(call: &Call) -> Result<Response> {
    let head = &call.head;
    let (mut description, mut headers) = (Description::of_request(head)?, HeaderMap::new());
    match (Algorithm::named_in(head, "x-amz-checksum-algorithm")?, Kind::named_in(head)?) {
        (Some(algorithm), asked) => {
            let kind = algorithm.kind(asked)?;
            set(&mut headers, "x-amz-checksum-algorithm", algorithm.name());
            set(&mut headers, Kind::HEADER, kind.name());
            description.attributes.checksum =
                Some(ObjectChecksum { checksum: Checksum { algorithm, value: Vec::new() }, kind });
        }
        (None, Some(_)) => {
            return Err(Error::new(Code::InvalidRequest, "a type of checksum needs an algorithm"));
        }
        (None, None) => {}
    }
    let begin = ObjectEntry::BeginMultipart { name: head.name(), metadata: description.seal(call.api(), 0)? };
    let Answer::Object(ObjectAnswer::Begun(id)) = call.change(begin).await? else {
        return Err(Error::unexpected_reply());
    };
    let mut xml = Xml::new("InitiateMultipartUploadResult");
    xml.text("Bucket", &head.bucket).text("Key", &head.key).text("UploadId", upload_id(id));
    Ok((headers, xml.into_response()).into_response())
}

pub(super) async fn upload_part(call: &Call, payload: Payload) -> Result<Response> {
    put::check_framing(&call.head)?;
    let (number, upload) = (part_number(&call.head)?, Upload::open(call).await?);
    let algorithm = upload.description.attributes.algorithm();
    if algorithm.zip(payload.algorithm()).is_some_and(|(of_upload, of_part)| of_upload != of_part) {
        return Err(Error::new(
            Code::InvalidRequest,
            "the part has another algorithm for its checksum than its upload",
        ));
    }
    let checksums = upload.add_part(call, number, Content::of_body(payload, algorithm)?).await?;
    let mut headers = HeaderMap::new();
    set(&mut headers, "etag", checksums.etag());
    if let Some(checksum) = &checksums.checksum {
        set(&mut headers, checksum.algorithm.header(), checksum.text());
    }
    Ok(headers.into_response())
}

pub(super) async fn abort(call: &Call) -> Result<Response> {
    call.change(ObjectEntry::AbortMultipart(Upload::open(call).await?.id)).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

pub(super) async fn list_parts(call: &Call) -> Result<Response> {
    let (head, Upload { id, description }) = (&call.head, Upload::open(call).await?);
    let (marker, limit) = (head.query_number("part-number-marker")?, head.query_number("max-parts")?);
    let page = PartsPage::read(call, id, description.key, marker, limit).await?;
    let mut xml = Xml::new("ListPartsResult");
    xml.text("Bucket", &head.bucket).text("Key", &head.key).text("UploadId", upload_id(id));
    xml.owner("Initiator").owner("Owner").text("StorageClass", "STANDARD");
    if let Some(own) = &description.attributes.checksum {
        xml.text("ChecksumAlgorithm", own.checksum.algorithm.name()).text("ChecksumType", own.kind.name());
    }
    page.write(&mut xml, |xml, segment, checksums| {
        _ = xml.time("LastModified", segment.modified).text("ETag", checksums.etag())
    });
    Ok(xml.into_response())
}

/// A page of the parts of an upload or an object.
pub(super) struct PartsPage {
    marker: u32,
    limit: u32,
    parts: Vec<(PlacedSegment, PartChecksums)>,
    is_truncated: bool,
}

impl PartsPage {
    pub(super) async fn read(
        call: &Call,
        multipart: u64,
        key: Key,
        marker: Option<u32>,
        limit: Option<u32>,
    ) -> Result<Self> {
        let (marker, limit) = (marker.unwrap_or_default(), limit.unwrap_or(PAGE_MAX).min(PAGE_MAX));
        let after = FirstSegment::After(u16::try_from(marker).unwrap_or(u16::MAX));
        let found = segments(call, multipart, after, limit).await?;
        let is_truncated = match found.last() {
            Some(last) => !segments(call, multipart, FirstSegment::After(last.number), 1).await?.is_empty(),
            None => false,
        };
        let with_checksums = |placed| PartChecksums::open(key, &placed).map(|checksums| (placed, checksums));
        Ok(Self {
            marker,
            limit,
            parts: found.into_iter().map(with_checksums).collect::<Result<_>>()?,
            is_truncated,
        })
    }

    /// Adds the page to a document. `more` adds further elements to each part.
    pub(super) fn write(&self, xml: &mut Xml, more: impl Fn(&mut Xml, &Segment, &PartChecksums)) {
        let next = self.parts.last().map_or(0, |(last, _)| last.number);
        xml.text("PartNumberMarker", self.marker).text("NextPartNumberMarker", next);
        xml.text("MaxParts", self.limit).text("IsTruncated", self.is_truncated);
        for (placed, checksums) in &self.parts {
            xml.element("Part", |xml| {
                xml.text("PartNumber", placed.number).text("Size", placed.segment.size);
                more(xml, &placed.segment, checksums);
                checksums.add_element(xml);
            });
        }
    }
}
