//! CompleteMultipartUpload.

use std::sync::Arc;

use axum::response::Response;
use md5::{Digest, Md5};
use roxmltree::Node;
use seedbed_core_files::{Chosen, FILE_MAX, ObjectEntry, SEGMENTS_MAX};

use super::{PartChecksums, Upload, asked_id};
use crate::content::reading::all_segments;
use crate::s3::attributes::{Attributes, Description, Object};
use crate::s3::body::Payload;
use crate::s3::checksum::{Algorithm, Checksum, Kind};
use crate::s3::error::{Code, Error};
use crate::s3::request::Head;
use crate::s3::xml::{self, Xml, children, text_of};
use crate::s3::{Call, Result, conditions, keepalive};

/// Minimum size of each part but the last, in bytes.
const PART_MIN: u64 = 5 << 20;

/// A part as the client names it.
#[derive(Default)]
struct Named {
    number: u16,
    etag: String,
    checksums: Vec<(Algorithm, String)>,
}

/// A part that the client has named rightly.
struct Found {
    chosen: Chosen,
    size: u64,
    checksums: PartChecksums,
}

pub(in crate::s3) async fn complete(call: Arc<Call>, payload: Payload) -> Result<Response> {
    let named = xml::read(payload, "CompleteMultipartUpload", named_parts).await?.unwrap_or_default();
    keepalive::respond(call.id.clone(), async move { complete_with(&call, &named).await }).await
}

async fn complete_with(call: &Call, named: &[Named]) -> Result<Xml> {
    let attributes = match assemble(call, named).await {
        Err(error) => repeated(call, named).await?.ok_or(error)?,
        Ok(attributes) => attributes,
    };
    let head = &call.head;
    let scheme = if call.gateway.inside.settings().certificate.is_some() { "https" } else { "http" };
    let mut xml = Xml::new("CompleteMultipartUploadResult");
    xml.text(
        "Location",
        format!("{scheme}://{}{}", head.header("host").unwrap_or_default(), head.uri.path()),
    );
    xml.text("Bucket", &head.bucket).text("Key", &head.key).text("ETag", attributes.etag());
    attributes.add_checksum_elements(&mut xml);
    Ok(xml)
}

async fn assemble(call: &Call, named: &[Named]) -> Result<Attributes> {
    let Upload { id, mut description } = Upload::open(call).await?;
    let parts = find_parts(call, id, &description, named).await?;
    let size = parts.iter().map(|part| part.size).sum();
    if size > FILE_MAX {
        return Err(Error::new(Code::EntityTooLarge, "an object has at most 1 TiB"));
    }
    if call.head.header_number("x-amz-mp-object-size")?.is_some_and(|claimed: u64| claimed != size) {
        return Err(Error::new(
            Code::InvalidRequest,
            format!("the parts have {size} bytes, which `x-amz-mp-object-size` denies"),
        ));
    }
    describe(&mut description.attributes, &parts, &call.head)?;
    let (chosen, condition) =
        (parts.iter().map(|part| part.chosen).collect(), conditions::of_write(call).await?);
    let metadata = description.seal(call.api(), size)?;
    match call.change(ObjectEntry::Complete { multipart: id, chosen, condition, metadata }).await {
        Ok(_) => Ok(description.attributes),
        Err(error) => Err(conditions::explain(call, error).await),
    }
}

/// The attributes of the object, if the same completion has made it before. The client may not have got that answer.
async fn repeated(call: &Call, named: &[Named]) -> Result<Option<Attributes>> {
    let Ok(id) = asked_id(&call.head) else { return Ok(None) };
    let object = Object::find(call, call.head.name()).await.ok().flatten();
    let Some(Object { description, .. }) = object.filter(|object| object.file.object == id) else {
        return Ok(None);
    };
    let is_same = description.attributes.parts.map(usize::from) == Some(named.len())
        && find_parts(call, id, &description, named).await.is_ok();
    Ok(is_same.then_some(description.attributes))
}

async fn find_parts(call: &Call, id: u64, description: &Description, named: &[Named]) -> Result<Vec<Found>> {
    if named.is_empty() {
        return Err(xml::malformed("an object needs at least one part"));
    }
    if !named.is_sorted_by(|one, next| one.number < next.number) {
        return Err(Error::new(
            Code::InvalidPartOrder,
            "the parts must be in the ascending order of their numbers",
        ));
    }
    let stored = all_segments(call.api(), id).await?;
    let mut parts = Vec::new();
    for Named { number, etag, checksums: claimed } in named {
        let wrong = || {
            Error::new(Code::InvalidPart, format!("part {number} is missing, or has another tag or checksum"))
        };
        let placed =
            &stored[stored.binary_search_by_key(number, |placed| placed.number).map_err(|_| wrong())?];
        let checksums = PartChecksums::open(description.key, placed)?;
        let own = checksums.checksum.as_ref().map(|own| (own.algorithm, own.text()));
        if etag.trim_matches('"') != checksums.etag().trim_matches('"')
            || claimed.iter().any(|it| Some(it) != own.as_ref())
        {
            return Err(wrong());
        }
        parts.push(Found {
            chosen: Chosen { number: *number, object: placed.segment.object },
            size: placed.segment.size,
            checksums,
        });
    }
    match parts.iter().rev().skip(1).any(|part| part.size < PART_MIN) {
        true => Err(Error::new(Code::EntityTooSmall, "each part but the last has at least 5 MiB")),
        false => Ok(parts),
    }
}

/// Computes the tag and the checksum of the object, and compares that checksum with the claim of the request.
fn describe(attributes: &mut Attributes, parts: &[Found], head: &Head) -> Result<()> {
    let md5s: Vec<u8> = parts.iter().flat_map(|part| part.checksums.md5).collect();
    (attributes.md5, attributes.parts) = (Md5::digest(md5s).into(), Some(parts.len() as u16));
    let (claimed, claimed_kind) = (Checksum::text_in(head)?, Kind::named_in(head)?);
    let differs =
        || Error::new(Code::InvalidRequest, "the upload began with another algorithm or type of checksum");
    let Some(own) = &mut attributes.checksum else {
        return if claimed.is_some() { Err(differs()) } else { Ok(()) };
    };
    let algorithm = own.checksum.algorithm;
    if claimed_kind.is_some_and(|kind| kind != own.kind)
        || claimed.is_some_and(|(claimed, _)| claimed != algorithm)
    {
        return Err(differs());
    }
    // Each part of such an upload has a checksum of its algorithm.
    let of_parts = parts.iter().filter_map(|part| Some((part.checksums.checksum.as_ref()?, part.size)));
    own.checksum = Checksum::of_parts(algorithm, own.kind, of_parts);
    let suffix = format!("-{}", parts.len());
    match claimed.map(|(_, text)| text.strip_suffix(&suffix).unwrap_or(text)) {
        Some(text) if Checksum::parse(algorithm, text)? != own.checksum => Err(Checksum::mismatch(algorithm)),
        _ => Ok(()),
    }
}

fn named_parts(root: Node<'_, '_>) -> Result<Vec<Named>> {
    let named = |(name, part)| match name {
        "Part" => named_part(part),
        _ => Err(xml::malformed("expected only elements `Part`")),
    };
    children(root).map(named).collect()
}

fn named_part(part: Node<'_, '_>) -> Result<Named> {
    let mut named = Named::default();
    for (name, element) in children(part) {
        let text = text_of(element).trim();
        match (name, Algorithm::ALL.into_iter().find(|algorithm| algorithm.element() == name)) {
            ("PartNumber", _) => named.number = text.parse().unwrap_or_default(),
            ("ETag", _) => named.etag = text.into(),
            (_, Some(_)) if text.is_empty() => {}
            (_, Some(algorithm)) => named.checksums.push((algorithm, text.into())),
            _ => return Err(Error::unsupported("this element of a part")),
        }
    }
    if named.etag.is_empty() {
        return Err(xml::malformed("each part needs its `ETag`"));
    }
    match (1..=SEGMENTS_MAX).contains(&named.number) {
        true => Ok(named),
        false => Err(Error::invalid(format!("`PartNumber` is an integer from 1 to {SEGMENTS_MAX}"))),
    }
}
