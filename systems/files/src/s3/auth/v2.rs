//! Signature version 2, with which boto3 still signs its links.
//!
//! Source: "Signing and authenticating REST requests (AWS signature version 2)" in Amazon's API reference.

use std::collections::BTreeMap;
use std::time::UNIX_EPOCH;

use data_encoding::BASE64;
use ring::hmac;

use super::{basic_time, check_skew, expired, joined, mismatch, no_date};
use crate::s3::Result;
use crate::s3::error::{Code, Error};
use crate::s3::request::Head;

pub(super) const PARAMETERS: [&str; 3] = ["AWSAccessKeyId", "Expires", "Signature"];

/// The parameters that the signature covers, besides those that begin with `response-`. Clients sign no others.
const SUBRESOURCES: [&str; 23] = [
    "accelerate",
    "acl",
    "analytics",
    "cors",
    "delete",
    "inventory",
    "lifecycle",
    "location",
    "logging",
    "metrics",
    "notification",
    "partNumber",
    "policy",
    "replication",
    "requestPayment",
    "restore",
    "tagging",
    "uploadId",
    "uploads",
    "versionId",
    "versioning",
    "versions",
    "website",
];

pub(super) struct Claim<'a> {
    pub(super) key_id: &'a str,
    signature: &'a str,
    /// What stands for the time in the signature.
    time: &'a str,
}

impl<'a> Claim<'a> {
    pub(super) fn of_header(head: &'a Head, fields: &'a str, now: u64) -> Result<Self> {
        let (key_id, signature) =
            fields.split_once(':').ok_or_else(|| Error::invalid("expected `AWS KEY:SIGNATURE`"))?;
        let date = head.header("x-amz-date").or(head.header("date")).ok_or_else(no_date)?;
        check_skew(http_time(date).or(basic_time(date)).ok_or_else(no_date)?, now)?;
        // A header of Amazon's is signed among the others.
        Ok(Self { key_id, signature, time: if head.header("x-amz-date").is_some() { "" } else { date } })
    }

    pub(super) fn of_link(head: &'a Head, now: u64) -> Result<Self> {
        let incomplete =
            || Error::new(Code::AccessDenied, "the link needs `AWSAccessKeyId`, `Expires` and `Signature`");
        let [Some(key_id), Some(time), Some(signature)] = PARAMETERS.map(|name| head.query(name)) else {
            return Err(incomplete());
        };
        if now >= time.parse().map_err(|_| incomplete())? {
            return Err(expired());
        }
        Ok(Self { key_id, signature, time })
    }

    pub(super) fn verify(self, head: &Head, secret: &str) -> Result<()> {
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret.as_bytes());
        let signature = BASE64.decode(self.signature.as_bytes()).map_err(|_| mismatch())?;
        let matches = |path: &str| hmac::verify(&key, &self.signed_text(head, path), &signature).is_ok();
        // Some clients sign the path of a bucket with a slash at its end, and send it without.
        let path = head.uri.path();
        if matches(path) || head.key.is_empty() && matches(&format!("{path}/")) {
            Ok(())
        } else {
            Err(mismatch())
        }
    }

    fn signed_text(&self, head: &Head, path: &str) -> Vec<u8> {
        // A link may have headers in its query.
        let in_query =
            head.parameters.iter().map(|it| (it.name.to_ascii_lowercase(), it.value.clone().into_bytes()));
        let in_head = head.headers.keys().map(|name| (name.to_string(), joined(head, name)));
        let headers: BTreeMap<String, Vec<u8>> = in_query.chain(in_head).collect();
        let value = |name: &str| headers.get(name).map(Vec::as_slice).unwrap_or_default();
        let first = [
            head.method.as_str().as_bytes(),
            value("content-md5"),
            value("content-type"),
            self.time.as_bytes(),
            b"",
        ];
        let mut text = first.join(&b'\n');
        for (name, value) in headers.iter().filter(|(name, _)| name.starts_with("x-amz-")) {
            text.extend([name.as_bytes(), b":", value, b"\n"].concat());
        }
        text.extend(path.bytes());
        let is_signed = |name: &str| SUBRESOURCES.contains(&name) || name.starts_with("response-");
        let mut signed: Vec<_> =
            head.parameters.iter().filter(|parameter| is_signed(&parameter.name)).collect();
        signed.sort_unstable_by_key(|parameter| &parameter.name);
        for (nth, parameter) in signed.into_iter().enumerate() {
            let (separator, equals) =
                (if nth == 0 { "?" } else { "&" }, if parameter.value.is_empty() { "" } else { "=" });
            text.extend([separator, &parameter.name, equals, &parameter.value].concat().bytes());
        }
        text
    }
}

/// The seconds since 1970 of a date of HTTP. Clients also write its zone as a number.
fn http_time(date: &str) -> Option<u64> {
    let time = httpdate::parse_http_date(&date.replace("+0000", "GMT").replace("-0000", "GMT")).ok()?;
    Some(time.duration_since(UNIX_EPOCH).ok()?.as_secs())
}
