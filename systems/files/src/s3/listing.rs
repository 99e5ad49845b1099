//! The listings of objects, and that of multipart uploads.

use axum::response::Response;
use data_encoding::BASE64URL_NOPAD;
use seedbed_core_files::{Answer, File, ListedMultipart, Listing, ObjectAnswer, ObjectQuery};

use super::attributes::Description;
use super::error::{Code, Error};
use super::multipart::{Upload, parse_upload_id, upload_id};
use super::request::{Head, check_version, encoded};
use super::route::ListForm;
use super::xml::Xml;
use super::{Call, Result};

/// Maximum number of items in a page.
pub(super) const PAGE_MAX: u32 = 1000;

/// The parameters that all listings have.
struct Filter<'a> {
    /// The start of all names in the bucket.
    folder: String,
    prefix: &'a str,
    delimiter: &'a str,
    /// The limit as the client has asked for it.
    asked: u32,
    is_encoded: bool,
}

impl<'a> Filter<'a> {
    fn of(head: &'a Head, limit: &str) -> Result<Self> {
        let is_encoded = match head.query("encoding-type") {
            None => false,
            Some("url") => true,
            Some(_) => return Err(Error::invalid("the only `encoding-type` is `url`")),
        };
        let (prefix, delimiter) =
            (head.query("prefix").unwrap_or_default(), head.query("delimiter").unwrap_or_default());
        Ok(Self {
            folder: head.folder(),
            prefix,
            delimiter,
            asked: head.query_number(limit)?.unwrap_or(PAGE_MAX),
            is_encoded,
        })
    }

    fn limit(&self) -> usize {
        self.asked.min(PAGE_MAX) as usize
    }

    /// The name in the store of a key, or of its start.
    fn name(&self, key: &str) -> String {
        format!("{}{key}", self.folder)
    }

    fn key<'n>(&self, name: &'n str) -> &'n str {
        name.strip_prefix(&self.folder).unwrap_or(name)
    }

    /// A key as the answer has it.
    fn shown(&self, key: &str) -> String {
        if self.is_encoded { encoded(key, b"/") } else { key.into() }
    }

    fn describe(&self, xml: &mut Xml) {
        xml.text("Prefix", self.shown(self.prefix));
        xml.optional("Delimiter", (!self.delimiter.is_empty()).then(|| self.shown(self.delimiter)));
        xml.optional("EncodingType", self.is_encoded.then_some("url"));
    }

    fn add_common_prefixes(&self, xml: &mut Xml, names: &[String]) {
        for name in names {
            xml.element("CommonPrefixes", |xml| _ = xml.text("Prefix", self.shown(self.key(name))));
        }
    }
}

pub(super) async fn objects(call: &Call, form: ListForm) -> Result<Response> {
    let head = &call.head;
    let filter = Filter::of(head, "max-keys")?;
    let page = page(call, &filter, &start(head, form)?).await?;
    let next = page.next.as_deref().map(|name| filter.key(name));
    let marker = |name| filter.shown(head.query(name).unwrap_or_default());
    let mut xml =
        Xml::new(if form == ListForm::Versions { "ListVersionsResult" } else { "ListBucketResult" });
    xml.text("Name", &head.bucket).text("MaxKeys", filter.asked).text("IsTruncated", next.is_some());
    filter.describe(&mut xml);
    match form {
        ListForm::First => {
            // Without a delimiter, the client continues after the last key.
            let next = next.filter(|_| !filter.delimiter.is_empty());
            xml.text("Marker", marker("marker")).optional("NextMarker", next.map(|key| filter.shown(key)));
        }
        ListForm::Second => {
            xml.text("KeyCount", page.files.len() + page.folders.len());
            xml.optional(
                "StartAfter",
                head.query("start-after").filter(|key| !key.is_empty()).map(|key| filter.shown(key)),
            );
            xml.optional("ContinuationToken", head.query("continuation-token"));
            xml.optional("NextContinuationToken", next.map(|key| BASE64URL_NOPAD.encode(key.as_bytes())));
        }
        ListForm::Versions => {
            xml.text("KeyMarker", marker("key-marker")).text("VersionIdMarker", marker("version-id-marker"));
            xml.optional("NextKeyMarker", next.map(|key| filter.shown(key)))
                .optional("NextVersionIdMarker", next.map(|_| "null"));
        }
    }
    let has_owner = form != ListForm::Second
        || head.query("fetch-owner").is_some_and(|flag| flag.eq_ignore_ascii_case("true"));
    for (name, file) in &page.files {
        xml.element(if form == ListForm::Versions { "Version" } else { "Contents" }, |xml| {
            xml.text("Key", filter.shown(filter.key(name)));
            if form == ListForm::Versions {
                xml.text("VersionId", "null").text("IsLatest", true);
            }
            describe(call, file, xml);
            if has_owner {
                xml.owner("Owner");
            }
        });
    }
    filter.add_common_prefixes(&mut xml, &page.folders);
    Ok(xml.into_response())
}

/// The key after which a page begins.
fn start(head: &Head, form: ListForm) -> Result<String> {
    let marker = match (form, head.query("continuation-token").filter(|token| !token.is_empty())) {
        (ListForm::First, _) => "marker",
        (ListForm::Second, None) => "start-after",
        (ListForm::Second, Some(token)) => {
            let key =
                BASE64URL_NOPAD.decode(token.as_bytes()).ok().and_then(|key| String::from_utf8(key).ok());
            return key.ok_or_else(|| Error::invalid("the continuation token is invalid"));
        }
        (ListForm::Versions, _) => {
            check_version(head.query("version-id-marker").filter(|version| !version.is_empty()))?;
            "key-marker"
        }
    };
    Ok(head.query(marker).unwrap_or_default().into())
}

/// A whole page. The catalogue may need several answers for it, if the objects have much metadata.
async fn page(call: &Call, filter: &Filter<'_>, after: &str) -> Result<Listing> {
    let mut page = Listing { next: Some(filter.name(after)), ..Listing::default() };
    while let Some(after) = page.next.take() {
        let limit = filter.limit() - page.files.len() - page.folders.len();
        let query = ObjectQuery::List {
            prefix: filter.name(filter.prefix),
            after,
            delimiter: filter.delimiter.into(),
            limit: limit as u32,
        };
        let Answer::Listing(more) = call.ask(query).await? else { return Err(Error::unexpected_reply()) };
        let is_full = more.files.len() + more.folders.len() >= limit;
        page.files.extend(more.files);
        page.folders.extend(more.folders);
        // Amazon does not call a page of no keys truncated.
        page.next = more.next.filter(|_| limit > 0);
        if is_full {
            break;
        }
    }
    Ok(page)
}

fn describe(call: &Call, file: &File, xml: &mut Xml) {
    xml.time("LastModified", file.metadata.modified);
    // A file whose cluster key is missing is listed without a tag, so that a client can still delete it.
    if let Ok(Description { attributes, .. }) = Description::open(call.api(), &file.metadata) {
        xml.text("ETag", attributes.etag());
        if let Some(own) = attributes.checksum {
            xml.text("ChecksumAlgorithm", own.checksum.algorithm.name())
                .text("ChecksumType", own.kind.name());
        }
    }
    xml.text("Size", file.metadata.size).text("StorageClass", "STANDARD");
}

/// A page of multipart uploads.
#[derive(Default)]
struct Uploads {
    uploads: Vec<ListedMultipart>,
    folders: Vec<String>,
    /// The name of the last upload or common prefix, and the id of that upload.
    last_name: String,
    last_id: Option<u64>,
    is_truncated: bool,
}

pub(super) async fn multiparts(call: &Call) -> Result<Response> {
    let head = &call.head;
    let filter = Filter::of(head, "max-uploads")?;
    let [key_marker, id_marker] =
        ["key-marker", "upload-id-marker"].map(|name| head.query(name).unwrap_or_default());
    let after_id = match id_marker {
        _ if id_marker.is_empty() || key_marker.is_empty() => u64::MAX,
        id => parse_upload_id(id).ok_or_else(|| Error::invalid("`upload-id-marker` is invalid"))?,
    };
    let page = uploads(call, &filter, filter.name(key_marker), after_id).await?;
    let mut xml = Xml::new("ListMultipartUploadsResult");
    xml.text("Bucket", &head.bucket)
        .text("KeyMarker", filter.shown(key_marker))
        .text("UploadIdMarker", id_marker);
    xml.text("NextKeyMarker", filter.shown(filter.key(&page.last_name)));
    xml.text("NextUploadIdMarker", page.last_id.map(upload_id).unwrap_or_default());
    xml.text("MaxUploads", filter.limit()).text("IsTruncated", page.is_truncated);
    filter.describe(&mut xml);
    for upload in &page.uploads {
        let checksum = match Upload::find(call, upload.id, &upload.name).await {
            Ok(found) => found.description.attributes.checksum,
            // It has ended meanwhile.
            Err(error) if error.code == Code::NoSuchUpload => continue,
            Err(error) => return Err(error),
        };
        xml.element("Upload", |xml| {
            xml.optional("ChecksumAlgorithm", checksum.as_ref().map(|it| it.checksum.algorithm.name()));
            xml.optional("ChecksumType", checksum.as_ref().map(|it| it.kind.name()));
            xml.text("Key", filter.shown(filter.key(&upload.name))).text("UploadId", upload_id(upload.id));
            xml.owner("Initiator")
                .owner("Owner")
                .text("StorageClass", "STANDARD")
                .time("Initiated", upload.began);
        });
    }
    filter.add_common_prefixes(&mut xml, &page.folders);
    Ok(xml.into_response())
}

async fn uploads(call: &Call, filter: &Filter<'_>, marker: String, mut after_id: u64) -> Result<Uploads> {
    let (mut page, prefix, mut after_name) = (Uploads::default(), filter.name(filter.prefix), marker.clone());
    loop {
        let query = ObjectQuery::Multiparts { prefix: prefix.clone(), after_name, after_id };
        let Answer::Object(ObjectAnswer::Multiparts(found)) = call.ask(query).await? else {
            return Err(Error::unexpected_reply());
        };
        let Some(last) = found.last() else { return Ok(page) };
        (after_name, after_id) = (last.name.clone(), last.id);
        for upload in found {
            let length =
                upload.name[prefix.len()..].find(filter.delimiter).filter(|_| !filter.delimiter.is_empty());
            let folder =
                length.map(|length| upload.name[..prefix.len() + length + filter.delimiter.len()].to_owned());
            if folder.as_ref().is_some_and(|folder| *folder <= marker || page.folders.last() == Some(folder))
            {
                continue;
            }
            if page.uploads.len() + page.folders.len() == filter.limit() {
                return Ok(Uploads { is_truncated: filter.limit() > 0, ..page });
            }
            page.last_name = folder.clone().unwrap_or_else(|| upload.name.clone());
            page.last_id = folder.is_none().then_some(upload.id);
            match folder {
                Some(folder) => page.folders.push(folder),
                None => page.uploads.push(upload),
            }
        }
    }
}
