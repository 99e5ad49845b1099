//! The actions on buckets themselves.

use std::net::Ipv4Addr;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use roxmltree::Node;
use seedbed_core_files::{Answer, BUCKET_MAX, Bucket, ObjectAnswer, ObjectEntry, ObjectQuery};

use super::body::Payload;
use super::error::{Code, Error};
use super::route::Setting;
use super::xml::{self, Xml, children, text_of};
use super::{Call, Result};
use crate::content::unix_seconds;

const NAME_MIN: usize = 3;
/// Maximum number of buckets that a client may ask for at once.
const LISTED_MAX: usize = 10_000;
/// The region of a bucket whose creator has named none.
const DEFAULT_REGION: &str = "us-east-1";

/// Lists the buckets in which the user may do anything.
pub(super) async fn list(call: &Call) -> Result<Response> {
    let head = &call.head;
    let limit = head.query_number("max-buckets")?.unwrap_or(LISTED_MAX);
    if !(1..=LISTED_MAX).contains(&limit) {
        return Err(Error::invalid(format!("`max-buckets` is from 1 to {LISTED_MAX}")));
    }
    let Answer::Object(ObjectAnswer::Buckets(mut buckets)) = call.ask(ObjectQuery::Buckets).await? else {
        return Err(Error::unexpected_reply());
    };
    let (prefix, after) = (head.query("prefix"), head.query("continuation-token").unwrap_or_default());
    buckets.retain(|Bucket { name, .. }| {
        name.starts_with(prefix.unwrap_or_default())
            && name.as_str() > after
            && call.sees(&format!("{name}/"))
    });
    let next = (buckets.len() > limit).then(|| buckets[limit - 1].name.clone());
    let mut xml = Xml::new("ListAllMyBucketsResult");
    xml.owner("Owner").element("Buckets", |xml| {
        for bucket in buckets.iter().take(limit) {
            xml.element("Bucket", |xml| {
                _ = xml.text("Name", &bucket.name).time("CreationDate", bucket.created)
            });
        }
    });
    xml.optional("ContinuationToken", next).optional("Prefix", prefix);
    Ok(xml.into_response())
}

pub(super) async fn create(call: &Call, payload: Payload) -> Result<Response> {
    let name = &call.head.bucket;
    check_name(name)?;
    let region = xml::read(payload, "CreateBucketConfiguration", region).await?.unwrap_or_default();
    let is_default_region = region.is_empty();
    let created = call
        .change(ObjectEntry::CreateBucket(Bucket { name: name.clone(), created: unix_seconds(), region }))
        .await;
    call.record("CreateBucket", name, &created);
    match created {
        // Amazon's default region lets the owner create a bucket again, and changes nothing.
        Err(error) if error.code != Code::BucketAlreadyOwnedByYou || !is_default_region => Err(error),
        _ => Ok([("location", format!("/{name}"))].into_response()),
    }
}

/// Amazon's rules, which make a name fit for a host name.
fn check_name(name: &str) -> Result<()> {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let is_label = |label: &str| {
        label.starts_with(is_plain)
            && label.ends_with(is_plain)
            && label.chars().all(|letter| is_plain(letter) || letter == '-')
    };
    if (NAME_MIN..=BUCKET_MAX).contains(&name.len())
        && name.split('.').all(is_label)
        && name.parse::<Ipv4Addr>().is_err()
    {
        return Ok(());
    }
    let rule =
        format!("a bucket has {NAME_MIN} to {BUCKET_MAX} of a to z, 0 to 9, `-` and `.`, as in a host name");
    Err(Error::new(Code::InvalidBucketName, rule))
}

fn region(configuration: Node<'_, '_>) -> Result<String> {
    let mut region = "";
    for (name, element) in children(configuration) {
        match name {
            "LocationConstraint" => region = text_of(element).trim(),
            _ => return Err(Error::unsupported("other settings of a new bucket than `LocationConstraint`")),
        }
    }
    if region.len() > BUCKET_MAX || !region.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(Error::invalid(format!("a region has at most {BUCKET_MAX} letters, digits and signs")));
    }
    Ok(if region == DEFAULT_REGION { String::new() } else { region.into() })
}

pub(super) async fn delete(call: &Call) -> Result<Response> {
    let deleted = call.change(ObjectEntry::DeleteBucket(call.head.bucket.clone())).await;
    call.record("DeleteBucket", &call.head.bucket, &deleted);
    deleted.map(|_| StatusCode::NO_CONTENT.into_response())
}

async fn find(call: &Call) -> Result<Bucket> {
    match call.ask(ObjectQuery::Bucket(call.head.bucket.clone())).await? {
        Answer::Object(ObjectAnswer::Bucket(bucket)) => Ok(bucket),
        _ => Err(Error::unexpected_reply()),
    }
}

pub(super) async fn head(call: &Call) -> Result<Response> {
    let region = find(call).await?.region;
    Ok([("x-amz-bucket-region", if region.is_empty() { DEFAULT_REGION } else { &region })].into_response())
}

/// Answers as Amazon does for a bucket whose settings nobody has changed.
pub(super) async fn setting(call: &Call, setting: Setting) -> Result<Response> {
    let bucket = find(call).await?;
    match setting {
        Setting::Location => {
            let mut xml = Xml::new("LocationConstraint");
            xml.content(bucket.region);
            Ok(xml.into_response())
        }
        Setting::Acl => Ok(xml::private_acl()),
        Setting::Versioning => Ok(Xml::new("VersioningConfiguration").into_response()),
        Setting::Policy => Err(Error::new(Code::NoSuchBucketPolicy, "the bucket has no policy")),
        Setting::Cors => Err(Error::new(Code::NoSuchCORSConfiguration, "the bucket has no rules for CORS")),
        Setting::Tagging => Err(Error::new(Code::NoSuchTagSet, "the bucket has no tags")),
    }
}
