//! What S3 keeps of an object besides its content. All of it but the media type is in the encrypted envelope of its file.

use std::sync::Arc;

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use seedbed_core_files::{Answer, File, Metadata, ObjectQuery, Part};
use seedbed_transport::http::Problem;
use serde::{Deserialize, Serialize};

use super::checksum::{Algorithm, Checksum, Kind};
use super::error::{Code, Error};
use super::request::Head;
use super::xml::Xml;
use super::{Call, Result};
use crate::content::crypto::{Envelope, Key};
use crate::content::{Api, internal, unix_seconds};

const USER_METADATA: &str = "x-amz-meta-";
/// Maximum size of the names and values of user metadata together, in bytes.
const USER_METADATA_MAX: usize = 2 << 10;
/// The other headers that an object keeps, and the maximum size of their values together, in bytes.
const KEPT_HEADERS: [&str; 5] =
    ["cache-control", "content-disposition", "content-encoding", "content-language", "expires"];
const KEPT_HEADERS_MAX: usize = 4 << 10;
const MEDIA_TYPE_MAX: usize = 255;
const DEFAULT_MEDIA_TYPE: &str = "binary/octet-stream";

/// The attributes as an envelope has them. A later form is a further variant.
#[derive(Deserialize, Serialize)]
enum Stored {
    First(Attributes),
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct Attributes {
    /// The MD5 of the content, or for a multipart object that of the MD5s of its parts.
    pub(super) md5: [u8; 16],
    /// The number of parts of a multipart object.
    pub(super) parts: Option<u16>,
    /// In an unfinished multipart upload, the checksum has no value yet.
    pub(super) checksum: Option<ObjectChecksum>,
    pub(super) headers: Vec<KeptHeader>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct ObjectChecksum {
    pub(super) checksum: Checksum,
    pub(super) kind: Kind,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct KeptHeader {
    name: String,
    value: Vec<u8>,
}

/// All that describes an object, with its key.
#[derive(Clone)]
pub(super) struct Description {
    pub(super) key: Key,
    pub(super) blake3: Option<blake3::Hash>,
    pub(super) media_type: String,
    pub(super) attributes: Attributes,
}

/// An object that a request has looked up.
#[derive(Clone)]
pub(super) struct Object {
    pub(super) file: Arc<File>,
    pub(super) first_parts: Vec<Part>,
    pub(super) description: Description,
}

impl Object {
    pub(super) async fn open(call: &Call, name: String) -> Result<Self> {
        let Answer::File(file, first_parts) = call.ask(ObjectQuery::Open(name)).await? else {
            return Err(Error::unexpected_reply());
        };
        Ok(Self { description: Description::open(call.api(), &file.metadata)?, file, first_parts })
    }

    /// The same, or none if the bucket lacks it.
    pub(super) async fn find(call: &Call, name: String) -> Result<Option<Self>> {
        match Self::open(call, name).await {
            Err(error) if error.code == Code::NoSuchKey => Ok(None),
            opened => opened.map(Some),
        }
    }

    pub(super) fn etag(&self) -> String {
        self.description.attributes.etag()
    }
}

impl Description {
    /// That of a new object, as far as the head of a request gives it.
    pub(super) fn of_request(head: &Head) -> Result<Self> {
        let media_type = head.header("content-type").unwrap_or(DEFAULT_MEDIA_TYPE).to_owned();
        if media_type.len() > MEDIA_TYPE_MAX || media_type.contains(char::REPLACEMENT_CHARACTER) {
            return Err(Error::invalid(format!(
                "`Content-Type` has at most {MEDIA_TYPE_MAX} bytes of UTF-8"
            )));
        }
        let attributes = Attributes { headers: kept_headers(&head.headers)?, ..Attributes::default() };
        Ok(Self { key: Key::new()?, blake3: None, media_type, attributes })
    }

    pub(super) fn open(api: &Api, metadata: &Metadata) -> Result<Self> {
        let Envelope { key, checksum, attributes } = Envelope::open(api, &metadata.envelope)?;
        let attributes = if attributes.is_empty() {
            // The REST resources wrote this file without an MD5. The dash in its tag keeps clients from taking the tag for one.
            let md5 = checksum.and_then(|hash| hash.as_bytes().first_chunk().copied()).unwrap_or_default();
            Attributes { md5, parts: Some(NO_MD5), ..Attributes::default() }
        } else {
            let Stored::First(attributes) = postcard::from_bytes(&attributes).map_err(internal)?;
            attributes
        };
        Ok(Self { key, blake3: checksum, media_type: metadata.media_type.clone(), attributes })
    }

    /// The description for the catalogue, with the present time.
    pub(super) fn seal(&self, api: &Api, size: u64) -> Result<Metadata> {
        let attributes = self.attributes.clone().encode()?;
        let envelope = Envelope { key: self.key, checksum: self.blake3, attributes }.seal(api)?;
        Ok(Metadata { size, modified: unix_seconds(), media_type: self.media_type.clone(), envelope })
    }

    /// Whether the object consists of segments.
    pub(super) const fn is_multipart(&self) -> bool {
        self.blake3.is_none()
    }

    /// Adds the media type and the kept headers to an answer.
    pub(super) fn add_headers(&self, to: &mut HeaderMap) {
        let media_type = if self.media_type.is_empty() { DEFAULT_MEDIA_TYPE } else { &self.media_type };
        set(to, "content-type", media_type);
        for KeptHeader { name, value } in &self.attributes.headers {
            set(to, name, value);
        }
    }
}

/// The number after the dash in the tag of a file without an MD5.
const NO_MD5: u16 = 1;

/// What the envelope of a file from the REST resources holds for S3.
pub(crate) fn attributes_of_file(md5: Option<[u8; 16]>) -> std::result::Result<Bytes, Problem> {
    md5.map_or(Ok(Bytes::new()), |md5| Attributes { md5, ..Attributes::default() }.encode())
}

impl Attributes {
    fn encode(self) -> std::result::Result<Bytes, Problem> {
        postcard::to_vec(&Stored::First(self)).map(Bytes::from).map_err(internal)
    }

    pub(super) fn keep_header(&mut self, name: &str, value: &str) {
        self.headers.push(KeptHeader { name: name.into(), value: value.into() });
    }

    /// The entity tag, with its quotes.
    pub(super) fn etag(&self) -> String {
        format!("\"{}{}\"", HEXLOWER.encode(&self.md5), self.suffix())
    }

    fn suffix(&self) -> String {
        self.parts.map(|parts| format!("-{parts}")).unwrap_or_default()
    }

    pub(super) fn algorithm(&self) -> Option<Algorithm> {
        self.checksum.as_ref().map(|it| it.checksum.algorithm)
    }

    fn checksum_text(&self, ObjectChecksum { checksum, kind }: &ObjectChecksum) -> String {
        checksum.text() + &if *kind == Kind::Composite { self.suffix() } else { String::new() }
    }

    pub(super) fn add_checksum_headers(&self, to: &mut HeaderMap) {
        if let Some(own) = &self.checksum {
            set(to, own.checksum.algorithm.header(), self.checksum_text(own));
            set(to, Kind::HEADER, own.kind.name());
        }
    }

    pub(super) fn add_checksum_elements(&self, to: &mut Xml) {
        if let Some(own) = &self.checksum {
            to.text(&own.checksum.algorithm.element(), self.checksum_text(own))
                .text("ChecksumType", own.kind.name());
        }
    }
}

/// Sets a header whose name and value are known to be valid.
pub(super) fn set(headers: &mut HeaderMap, name: &str, value: impl AsRef<[u8]>) {
    if let (Ok(name), Ok(value)) = (HeaderName::try_from(name), HeaderValue::from_bytes(value.as_ref())) {
        headers.insert(name, value);
    }
}

fn kept_headers(headers: &HeaderMap) -> Result<Vec<KeptHeader>> {
    let (mut kept, mut user_bytes, mut other_bytes) = (Vec::new(), 0, 0);
    for name in headers.keys().map(HeaderName::as_str) {
        let own_name = name.strip_prefix(USER_METADATA);
        if own_name.is_none() && !KEPT_HEADERS.contains(&name) {
            continue;
        }
        let values: Vec<&[u8]> = headers.get_all(name).iter().map(HeaderValue::as_bytes).collect();
        let mut value = values.join(&b',');
        if name == "content-encoding" {
            // `aws-chunked` is about the request, and not about the object.
            let codings =
                value.split(|byte| *byte == b',').filter(|coding| coding.trim_ascii() != b"aws-chunked");
            value = codings.collect::<Vec<_>>().join(&b',').trim_ascii().into();
            if value.is_empty() {
                continue;
            }
        }
        match own_name {
            Some(own_name) => user_bytes += own_name.len() + value.len(),
            None => other_bytes += value.len(),
        }
        kept.push(KeptHeader { name: name.into(), value });
    }
    if user_bytes > USER_METADATA_MAX {
        return Err(Error::new(
            Code::MetadataTooLarge,
            format!("user metadata has at most {USER_METADATA_MAX} bytes"),
        ));
    }
    if other_bytes > KEPT_HEADERS_MAX {
        let message = format!("the headers that an object keeps have at most {KEPT_HEADERS_MAX} bytes");
        return Err(Error::new(Code::RequestHeaderSectionTooLarge, message));
    }
    Ok(kept)
}
