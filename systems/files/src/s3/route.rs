//! Which action a request asks for, and whether all that it asks for is supported.
//!
//! The lists here name what is supported. Any other parameter, and any other header of Amazon's, gets 501. So a client never
//! believes that it has got a lock, an ACL or a kind of encryption that does not exist.

use axum::http::Method;
use seedbed_transport::http::rest::excerpt;

use super::Result;
use super::checksum::Algorithm;
use super::error::{Code, Error};
use super::request::{Head, check_version};

/// The actions, by Amazon's names.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Action {
    ListBuckets,
    CreateBucket,
    DeleteBucket,
    HeadBucket,
    GetBucketSetting(Setting),
    ListObjects(ListForm),
    ListMultipartUploads,
    /// Also HeadObject.
    GetObject,
    GetObjectAttributes,
    GetObjectAcl,
    GetObjectTagging,
    PutObject,
    CopyObject,
    DeleteObject,
    DeleteObjects,
    CreateMultipartUpload,
    UploadPart,
    UploadPartCopy,
    ListParts,
    CompleteMultipartUpload,
    AbortMultipartUpload,
}

/// What clients may ask of a bucket, and cannot change.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Setting {
    Location,
    Acl,
    Policy,
    Cors,
    Tagging,
    Versioning,
}

/// The three forms of a listing of objects.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum ListForm {
    First,
    Second,
    Versions,
}

const SETTINGS: [(&str, Setting); 6] = [
    ("location", Setting::Location),
    ("acl", Setting::Acl),
    ("policy", Setting::Policy),
    ("cors", Setting::Cors),
    ("tagging", Setting::Tagging),
    ("versioning", Setting::Versioning),
];

/// The headers of Amazon's that any request may have. They describe the request itself, or its client.
const COMMON_HEADERS: [&str; 9] = [
    "x-amz-date",
    "x-amz-content-sha256",
    "x-amz-decoded-content-length",
    "x-amz-trailer",
    "x-amz-sdk-checksum-algorithm",
    "x-amz-user-agent",
    "x-amz-api-version",
    "x-amz-request-payer",
    "x-amz-te",
];

/// Headers that are supported with these values alone, which ask for what always holds.
const FIXED_HEADERS: [(&str, &[&str]); 9] = [
    ("x-amz-acl", &["private", "bucket-owner-full-control"]),
    ("x-amz-storage-class", &["STANDARD"]),
    ("x-amz-tagging", &[""]),
    ("x-amz-tagging-directive", &["COPY", "REPLACE"]),
    ("x-amz-object-annotation-directive", &["COPY", "EXCLUDE"]),
    ("x-amz-object-ownership", &["BucketOwnerEnforced"]),
    ("x-amz-bucket-object-lock-enabled", &["false"]),
    // No object is locked, so there is nothing to bypass.
    ("x-amz-bypass-governance-retention", &["true", "false"]),
    ("x-amz-optional-object-attributes", &["RestoreStatus"]),
];

/// The headers of HTTP itself that change what a request does.
const CONDITIONS: [&str; 5] =
    ["if-match", "if-none-match", "if-modified-since", "if-unmodified-since", "content-range"];

impl Action {
    pub(super) const fn is_audited(self) -> bool {
        matches!(self, Self::CreateBucket | Self::DeleteBucket | Self::DeleteObject | Self::DeleteObjects)
    }

    fn takes_parameter(self, name: &str) -> bool {
        let is_of_lists = matches!(name, "prefix" | "delimiter" | "encoding-type");
        let own: &[&str] = match self {
            Self::ListBuckets => &["prefix", "max-buckets", "continuation-token"],
            Self::GetBucketSetting(setting) => return SETTINGS.contains(&(name, setting)),
            Self::ListObjects(_) | Self::ListMultipartUploads if is_of_lists => return true,
            Self::ListObjects(ListForm::First) => &["marker", "max-keys"],
            Self::ListObjects(ListForm::Second) => {
                &["list-type", "continuation-token", "start-after", "fetch-owner", "max-keys"]
            }
            Self::ListObjects(ListForm::Versions) => {
                &["versions", "key-marker", "version-id-marker", "max-keys"]
            }
            Self::ListMultipartUploads => &["uploads", "key-marker", "upload-id-marker", "max-uploads"],
            Self::GetObject if super::get::OVERRIDES.iter().any(|(parameter, _)| *parameter == name) => {
                return true;
            }
            Self::GetObject => &["partNumber", "versionId"],
            Self::GetObjectAttributes => &["attributes", "versionId"],
            Self::GetObjectAcl => &["acl", "versionId"],
            Self::GetObjectTagging => &["tagging", "versionId"],
            Self::DeleteObject => &["versionId"],
            Self::DeleteObjects => &["delete"],
            Self::CreateMultipartUpload => &["uploads"],
            Self::UploadPart | Self::UploadPartCopy => &["uploadId", "partNumber"],
            Self::ListParts => &["uploadId", "max-parts", "part-number-marker"],
            Self::CompleteMultipartUpload | Self::AbortMultipartUpload => &["uploadId"],
            Self::CreateBucket
            | Self::DeleteBucket
            | Self::HeadBucket
            | Self::PutObject
            | Self::CopyObject => &[],
        };
        own.contains(&name)
    }

    fn takes_header(self, name: &str) -> bool {
        let describes_object =
            matches!(self, Self::PutObject | Self::CopyObject | Self::CreateMultipartUpload);
        let copies = matches!(self, Self::CopyObject | Self::UploadPartCopy);
        let writes = matches!(self, Self::PutObject | Self::CopyObject | Self::CompleteMultipartUpload);
        let reads = matches!(self, Self::GetObject | Self::GetObjectAttributes);
        match name {
            "if-match" => reads || writes || self == Self::DeleteObject,
            "if-none-match" => reads || writes,
            "if-modified-since" | "if-unmodified-since" => reads,
            "x-amz-checksum-mode" | "x-amz-checksum-algorithm" | "x-amz-checksum-type" => true,
            "x-amz-copy-source"
            | "x-amz-copy-source-if-match"
            | "x-amz-copy-source-if-none-match"
            | "x-amz-copy-source-if-modified-since"
            | "x-amz-copy-source-if-unmodified-since" => copies,
            "x-amz-copy-source-range" => self == Self::UploadPartCopy,
            "x-amz-metadata-directive" => describes_object,
            "x-amz-mp-object-size" => self == Self::CompleteMultipartUpload,
            "x-amz-object-attributes" | "x-amz-max-parts" | "x-amz-part-number-marker" => {
                self == Self::GetObjectAttributes
            }
            // Some clients repeat the metadata of an object with each part.
            _ if name.starts_with("x-amz-meta-") => self != Self::CreateBucket,
            // These requests have no body that a checksum could be about.
            _ if Algorithm::of_header(name).is_some() => !copies && self != Self::CreateMultipartUpload,
            _ => COMMON_HEADERS.contains(&name),
        }
    }
}

/// The action of a request, if it is supported with all its parameters and headers.
pub(super) fn action(head: &Head) -> Result<Action> {
    let action = match (head.bucket.is_empty(), head.key.is_empty()) {
        (true, _) => (head.method == Method::GET).then_some(Action::ListBuckets),
        (false, true) => of_bucket(head),
        (false, false) => of_object(head),
    };
    let action = action.ok_or_else(|| Error::unsupported(format!("this kind of {} request", head.method)))?;
    // The SDKs for Go and JavaScript add `x-id`, which repeats the name of the action.
    let mut names = head.parameters.iter().map(|parameter| parameter.name.as_str());
    if let Some(name) = names.find(|name| *name != "x-id" && !action.takes_parameter(name)) {
        return Err(Error::unsupported(format!("the parameter `{}` in this request", excerpt(name))));
    }
    check_version(head.query("versionId"))?;
    check_headers(head, action)?;
    Ok(action)
}

fn of_bucket(head: &Head) -> Option<Action> {
    let has = |name| head.query(name).is_some();
    Some(match head.method {
        Method::PUT => Action::CreateBucket,
        Method::DELETE => Action::DeleteBucket,
        Method::HEAD => Action::HeadBucket,
        Method::POST if has("delete") => Action::DeleteObjects,
        Method::GET if has("uploads") => Action::ListMultipartUploads,
        Method::GET if has("versions") => Action::ListObjects(ListForm::Versions),
        Method::GET if head.query("list-type") == Some("2") => Action::ListObjects(ListForm::Second),
        Method::GET => match SETTINGS.iter().find(|(name, _)| has(name)) {
            Some((_, setting)) => Action::GetBucketSetting(*setting),
            None => Action::ListObjects(ListForm::First),
        },
        _ => return None,
    })
}

fn of_object(head: &Head) -> Option<Action> {
    let has = |name| head.query(name).is_some();
    let copies = head.headers.contains_key("x-amz-copy-source");
    Some(match head.method {
        Method::GET if has("uploadId") => Action::ListParts,
        Method::GET if has("attributes") => Action::GetObjectAttributes,
        Method::GET if has("acl") => Action::GetObjectAcl,
        Method::GET if has("tagging") => Action::GetObjectTagging,
        Method::GET | Method::HEAD => Action::GetObject,
        Method::PUT if has("uploadId") && copies => Action::UploadPartCopy,
        Method::PUT if has("uploadId") => Action::UploadPart,
        Method::PUT if copies => Action::CopyObject,
        Method::PUT => Action::PutObject,
        Method::POST if has("uploads") => Action::CreateMultipartUpload,
        Method::POST if has("uploadId") => Action::CompleteMultipartUpload,
        Method::DELETE if has("uploadId") => Action::AbortMultipartUpload,
        Method::DELETE => Action::DeleteObject,
        _ => return None,
    })
}

fn check_headers(head: &Head, action: Action) -> Result<()> {
    for (name, value) in &head.headers {
        let name = name.as_str();
        if !name.starts_with("x-amz-") && !CONDITIONS.contains(&name) {
            continue;
        }
        if name == "x-amz-checksum-type"
            && value == "COMPOSITE"
            && matches!(action, Action::PutObject | Action::CopyObject)
        {
            return Err(Error::unsupported("a composite checksum without a multipart upload"));
        }
        if name == "x-amz-security-token" {
            return Err(Error::new(
                Code::InvalidToken,
                "the keys of Seedbed have no session token: unset it",
            ));
        }
        let is_supported = match FIXED_HEADERS.iter().find(|(fixed, _)| *fixed == name) {
            Some((_, values)) => {
                values.iter().any(|known| value.as_bytes().eq_ignore_ascii_case(known.as_bytes()))
            }
            None => action.takes_header(name),
        };
        if !is_supported {
            return Err(Error::unsupported(format!(
                "the header `{}` with this value and request",
                excerpt(name)
            )));
        }
        // Only the first value would count.
        let is_list = name.starts_with("x-amz-meta-") || name == "x-amz-object-attributes";
        if !is_list && head.headers.get_all(name).iter().any(|other| other != value) {
            return Err(Error::invalid(format!("the header `{name}` appears twice")));
        }
    }
    Ok(())
}
