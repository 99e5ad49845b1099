//! Checks the signature of a request, in its header `Authorization` or in the query of a presigned link.
//!
//! The node looks up the key at each request. So a link ends with the key or the grant that it rests on.

mod v2;
mod v4;

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use axum::http::HeaderName;
use seedbed_contract::users::Credential;
use seedbed_transport::http::S3Credentials;

pub(super) use self::v4::ChunkSigner;
use super::error::{Code, Error};
use super::request::Head;
use super::{Gateway, Result};
use crate::content::unix_seconds;

/// Maximum difference between the time of a request and that of the node, in seconds.
const SKEW_MAX: u64 = 15 * 60;

/// Who has signed a request.
pub(super) struct Signer {
    /// None for the API token.
    pub(super) user: Option<Arc<Credential>>,
    /// The secret access key with which the signature was right.
    pub(super) secret: String,
    /// What checks the signatures in the body, if that can have any.
    pub(super) chunks: Option<ChunkSigner>,
}

/// What a request says of its signature.
enum Claim<'a> {
    V2(v2::Claim<'a>),
    V4(v4::Claim<'a>),
}

/// Whether a parameter belongs to the signature of a link.
pub(super) fn is_part_of_signature(name: &str) -> bool {
    v4::PARAMETERS.contains(&name) || v2::PARAMETERS.contains(&name)
}

pub(super) async fn authenticate(gateway: &Gateway, head: &Head) -> Result<Signer> {
    gateway.inside.admit().await?;
    let claim = claim(head, unix_seconds())?;
    let id = match &claim {
        Claim::V2(claim) => claim.key_id,
        Claim::V4(claim) => claim.key_id,
    };
    let (user, credentials) = match (S3Credentials::key_id(id), &gateway.inside.settings().token) {
        (Some(id), _) => {
            let found = find_key(gateway, id).await?;
            let credentials = S3Credentials::of_key(id, found.secret);
            (Some(found), credentials)
        }
        (None, Some(token)) if id == S3Credentials::TOKEN_ID => (None, S3Credentials::of_token(token)),
        _ => {
            return Err(Error::new(
                Code::InvalidAccessKeyId,
                "there is no such key: see `seedbed files s3-key`",
            ));
        }
    };
    let chunks = match claim {
        Claim::V2(claim) => claim.verify(head, &credentials.secret).map(|()| None)?,
        Claim::V4(claim) => Some(claim.verify(head, &credentials.secret)?),
    };
    Ok(Signer { user, secret: credentials.secret, chunks })
}

/// The signer of a request with the grants of this moment, if the secret that it has signed with is still valid.
pub(super) async fn confirm(
    gateway: &Gateway,
    user: Option<&Credential>,
    secret: &str,
) -> Result<Option<Arc<Credential>>> {
    gateway.inside.admit().await?;
    let user = match user {
        Some(earlier) => Some(find_key(gateway, earlier.key.id).await?),
        None => None,
    };
    let current = match &user {
        Some(found) => Some(S3Credentials::of_key(found.key.id, found.secret)),
        None => gateway.inside.settings().token.as_ref().map(S3Credentials::of_token),
    };
    if current.is_none_or(|current| current.secret != secret) {
        return Err(Error::new(Code::InvalidAccessKeyId, "the key was replaced during the request"));
    }
    Ok(user)
}

async fn find_key(gateway: &Gateway, id: u64) -> Result<Arc<Credential>> {
    Ok(gateway.inside.find_key(id).await?)
}

fn claim(head: &Head, now: u64) -> Result<Claim<'_>> {
    let has = |names: &[&str]| names.iter().any(|name| head.query(name).is_some());
    let (is_v4_link, is_v2_link) = (has(&v4::PARAMETERS), has(&v2::PARAMETERS));
    let headers = head.headers.get_all("authorization").iter().count();
    if headers + usize::from(is_v4_link) + usize::from(is_v2_link) > 1 {
        return Err(Error::invalid("a request has one signature"));
    }
    match head.header("authorization").filter(|text| !text.is_empty()).map(|text| text.split_once(' ')) {
        Some(Some((v4::ALGORITHM, rest))) => v4::Claim::of_header(head, rest, now).map(Claim::V4),
        Some(Some(("AWS", rest))) => v2::Claim::of_header(head, rest, now).map(Claim::V2),
        Some(_) => Err(Error::invalid("expected a signature of version 2 or 4 in `Authorization`")),
        None if is_v4_link => v4::Claim::of_link(head, now).map(Claim::V4),
        None if is_v2_link => v2::Claim::of_link(head, now).map(Claim::V2),
        None => Err(Error::new(Code::AccessDenied, "each request needs a signature")),
    }
}

/// The seconds since 1970 of a time such as `20130524T000000Z`.
fn basic_time(text: &str) -> Option<u64> {
    let part = |from, to| text.get(from..to);
    let (date, time) = ([part(0, 4)?, part(4, 6)?, part(6, 11)?], [part(11, 13)?, text.get(13..)?]);
    let time = humantime::parse_rfc3339(&format!("{}:{}", date.join("-"), time.join(":"))).ok()?;
    Some(time.duration_since(UNIX_EPOCH).ok()?.as_secs())
}

fn no_date() -> Error {
    Error::new(Code::AccessDenied, "the request needs a valid header `x-amz-date` or `Date`")
}

fn check_skew(signed: u64, now: u64) -> Result<()> {
    match signed.abs_diff(now) <= SKEW_MAX {
        true => Ok(()),
        false => Err(Error::new(
            Code::RequestTimeTooSkewed,
            "the clocks of client and node differ by more than 15 minutes",
        )),
    }
}

fn expired() -> Error {
    Error::new(Code::AccessDenied, "Request has expired")
}

fn mismatch() -> Error {
    Error::new(Code::SignatureDoesNotMatch, "the signature is wrong: check the secret key")
}

/// The values of a header, with commas between them.
fn joined(head: &Head, name: &HeaderName) -> Vec<u8> {
    let values: Vec<&[u8]> =
        head.headers.get_all(name).iter().map(|value| value.as_bytes().trim_ascii()).collect();
    values.join(&b',')
}
