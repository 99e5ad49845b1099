//! Signature version 4.
//!
//! Source: "Authenticating Requests (AWS Signature Version 4)" in Amazon's API reference. The tests have its examples.

use axum::http::HeaderName;
use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use ring::hmac;

use super::{SKEW_MAX, basic_time, check_skew, expired, joined, mismatch, no_date};
use crate::s3::Result;
use crate::s3::body::{CONTENT_SHA256, UNSIGNED};
use crate::s3::error::{Code, Error};
use crate::s3::request::{Head, encoded};

pub(super) const ALGORITHM: &str = "AWS4-HMAC-SHA256";
const SIGNATURE: &str = "X-Amz-Signature";
pub(super) const PARAMETERS: [&str; 6] =
    ["X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", SIGNATURE];
/// The longest life of a link, in seconds: a week.
const EXPIRES_MAX: u64 = 604_800;

pub(super) struct Claim<'a> {
    pub(super) key_id: &'a str,
    /// Day, region, `s3` and `aws4_request`, with slashes between them. Any region will do.
    scope: &'a str,
    /// Such as `20130524T000000Z`.
    time: String,
    signed_headers: &'a str,
    signature: &'a str,
    /// What stands for the body in the signature.
    payload: &'a str,
}

impl<'a> Claim<'a> {
    pub(super) fn of_header(head: &'a Head, fields: &'a str, now: u64) -> Result<Self> {
        let malformed =
            || Error::new(Code::AuthorizationHeaderMalformed, "the header `Authorization` is malformed");
        let field =
            |name| fields.split(',').find_map(|field| field.trim().strip_prefix(name)).ok_or_else(malformed);
        let time = match (head.header("x-amz-date"), head.header("date")) {
            (Some(time), _) => time.to_owned(),
            (None, Some(date)) => httpdate::parse_http_date(date).map_or(date.into(), |time| {
                humantime::format_rfc3339_seconds(time).to_string().replace(['-', ':'], "")
            }),
            (None, None) => return Err(no_date()),
        };
        check_skew(basic_time(&time).ok_or_else(no_date)?, now)?;
        let (key_id, scope) = credential(field("Credential=")?, &time).ok_or_else(malformed)?;
        let missing =
            || Error::new(Code::InvalidRequest, format!("the header `{CONTENT_SHA256}` is missing"));
        let payload = head.header(CONTENT_SHA256).ok_or_else(missing)?;
        Ok(Self {
            key_id,
            scope,
            time,
            signed_headers: field("SignedHeaders=")?,
            signature: field("Signature=")?,
            payload,
        })
    }

    pub(super) fn of_link(head: &'a Head, now: u64) -> Result<Self> {
        let wrong =
            |what: &str| Error::new(Code::AuthorizationQueryParametersError, format!("the link has {what}"));
        let [Some(ALGORITHM), Some(key), Some(time), Some(expires), Some(signed_headers), Some(signature)] =
            PARAMETERS.map(|name| head.query(name))
        else {
            return Err(wrong("not all parameters of signature version 4"));
        };
        let signed = basic_time(time).ok_or_else(|| wrong("no valid date"))?;
        if expires.parse::<i64>().is_ok_and(i64::is_negative) {
            return Err(expired());
        }
        let expires = expires.parse().ok().filter(|seconds| *seconds <= EXPIRES_MAX);
        let expires: u64 = expires.ok_or_else(|| wrong("no lifetime between 0 and a week"))?;
        if now >= signed + expires {
            return Err(expired());
        }
        if signed > now + SKEW_MAX {
            return Err(Error::new(Code::AccessDenied, "Request is not valid yet"));
        }
        let (key_id, scope) = credential(key, time).ok_or_else(|| wrong("a malformed credential"))?;
        let is_signed = signed_headers.split(';').any(|name| name == CONTENT_SHA256);
        let payload =
            head.header(CONTENT_SHA256).filter(|_| is_signed).or(head.query("X-Amz-Content-Sha256"));
        Ok(Self {
            key_id,
            scope,
            time: time.into(),
            signed_headers,
            signature,
            payload: payload.unwrap_or(UNSIGNED),
        })
    }

    pub(super) fn verify(self, head: &Head, secret: &str) -> Result<ChunkSigner> {
        let is_signed = |name: &str| self.signed_headers.split(';').any(|signed| signed == name);
        let must_be_signed =
            |name: &&str| *name == "host" || name.starts_with("x-amz-") && *name != CONTENT_SHA256;
        if let Some(name) =
            head.headers.keys().map(HeaderName::as_str).filter(must_be_signed).find(|name| !is_signed(name))
        {
            return Err(Error::new(Code::AccessDenied, format!("the header `{name}` is not signed")));
        }
        let first = hmac::Key::new(hmac::HMAC_SHA256, format!("AWS4{secret}").as_bytes());
        let derive =
            |key, part: &str| hmac::Key::new(hmac::HMAC_SHA256, hmac::sign(&key, part.as_bytes()).as_ref());
        let signer = ChunkSigner {
            key: self.scope.split('/').fold(first, derive),
            time_and_scope: format!("{}\n{}", self.time, self.scope),
            previous: self.signature.into(),
        };
        let matches = |path: &str| {
            let request = sha256(&self.canonical_request(head, path));
            signer
                .verify(&format!("{ALGORITHM}\n{}\n{request}", signer.time_and_scope), self.signature)
                .is_ok()
        };
        // Some clients send a path with other escapes than those that they have signed.
        let is_right = matches(head.uri.path())
            || !head.key.is_empty() && matches(&encoded(&format!("/{}", head.name()), b"/"));
        if is_right { Ok(signer) } else { Err(mismatch()) }
    }

    fn canonical_request(&self, head: &Head, path: &str) -> Vec<u8> {
        let signed = head.parameters.iter().filter(|parameter| parameter.name != SIGNATURE);
        let mut pairs: Vec<[String; 2]> =
            signed.map(|it| [encoded(&it.name, b""), encoded(&it.value, b"")]).collect();
        pairs.sort_unstable();
        let query: Vec<String> = pairs.iter().map(|pair| pair.join("=")).collect();
        let mut request = format!("{}\n{path}\n{}\n", head.method, query.join("&")).into_bytes();
        for name in self.signed_headers.split(';') {
            let mut value = HeaderName::try_from(name).map(|name| joined(head, &name)).unwrap_or_default();
            value.dedup_by(|one, next| *one == b' ' && *next == b' ');
            request.extend([name.as_bytes(), b":", &value, b"\n"].concat());
        }
        request.extend(format!("\n{}\n{}", self.signed_headers, self.payload).bytes());
        request
    }
}

/// The id of the key and the scope, if that is for S3 and for the day of this time.
fn credential<'a>(text: &'a str, time: &str) -> Option<(&'a str, &'a str)> {
    let (key_id, scope) = text.split_once('/')?;
    match scope.split('/').collect::<Vec<_>>()[..] {
        [day, _region, "s3", "aws4_request"] if time.get(..8) == Some(day) => Some((key_id, scope)),
        _ => None,
    }
}

fn sha256(bytes: &[u8]) -> String {
    HEXLOWER.encode(digest(&SHA256, bytes).as_ref())
}

/// Checks the signatures in a body. Each covers the one before it, so that no chunk can be left out or moved.
pub(in crate::s3) struct ChunkSigner {
    key: hmac::Key,
    time_and_scope: String,
    previous: String,
}

impl ChunkSigner {
    /// Compares in constant time.
    fn verify(&self, text: &str, signature: &str) -> Result<()> {
        let signature = HEXLOWER.decode(signature.as_bytes()).map_err(|_| mismatch())?;
        hmac::verify(&self.key, text.as_bytes(), &signature).map_err(|_| mismatch())
    }

    /// Checks the signature of the next chunk, whose data has this SHA-256 hash.
    pub(in crate::s3) fn verify_chunk(&mut self, hash: &[u8], signature: &str) -> Result<()> {
        let Self { time_and_scope, previous, .. } = &self;
        let (no_headers, hash) = (sha256(b""), HEXLOWER.encode(hash));
        self.verify(
            &format!("{ALGORITHM}-PAYLOAD\n{time_and_scope}\n{previous}\n{no_headers}\n{hash}"),
            signature,
        )?;
        self.previous = signature.into();
        Ok(())
    }

    /// Checks the signature of the lines after the last chunk.
    pub(in crate::s3) fn verify_trailer(&self, lines: &str, signature: &str) -> Result<()> {
        let Self { time_and_scope, previous, .. } = self;
        self.verify(
            &format!("{ALGORITHM}-TRAILER\n{time_and_scope}\n{previous}\n{}", sha256(lines.as_bytes())),
            signature,
        )
    }
}

#[cfg(test)]
mod tests {
    use axum::http::{HeaderMap, Method};

    use super::*;

    const SECRET: &str = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
    const CREDENTIAL: &str = "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request";
    const TIME: &str = "20130524T000000Z";
    const NOW: u64 = 1_369_353_600;

    fn head(method: Method, target: &str, headers: &[(&'static str, &str)]) -> Head {
        let headers: HeaderMap =
            headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
        Head::of(method, target.parse().unwrap(), headers).unwrap()
    }

    fn verified(head: &Head, signed: &str, signature: &str) -> Result<ChunkSigner> {
        let fields = format!("Credential={CREDENTIAL},SignedHeaders={signed},Signature={signature}");
        Claim::of_header(head, &fields, NOW)?.verify(head, SECRET)
    }

    #[test]
    fn amazons_example_of_a_range_is_right_and_no_other_range() {
        let empty = sha256(b"");
        for (range, is_right) in [("bytes=0-9", true), ("bytes=0-8", false)] {
            let headers = [
                ("host", "examplebucket.s3.amazonaws.com"),
                ("range", range),
                (CONTENT_SHA256, &empty),
                ("x-amz-date", TIME),
            ];
            let signature = "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41";
            let signed = "host;range;x-amz-content-sha256;x-amz-date";
            assert_eq!(
                verified(&head(Method::GET, "/test.txt", &headers), signed, signature).is_ok(),
                is_right
            );
        }
    }

    #[test]
    fn amazons_example_of_a_link_is_right_for_a_day() {
        let target = format!(
            "/test.txt?X-Amz-Algorithm={ALGORITHM}&X-Amz-Credential={}&X-Amz-Date={TIME}&X-Amz-Expires=86400\
             &X-Amz-SignedHeaders=host&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404",
            encoded(CREDENTIAL, b"")
        );
        let head = head(Method::GET, &target, &[("host", "examplebucket.s3.amazonaws.com")]);
        assert!(Claim::of_link(&head, NOW + 86_399).unwrap().verify(&head, SECRET).is_ok());
        assert!(Claim::of_link(&head, NOW + 86_400).is_err());
    }

    #[test]
    fn amazons_example_of_signed_chunks_is_right_in_its_order_alone() {
        let headers = [
            ("content-encoding", "aws-chunked"),
            ("content-length", "66824"),
            ("host", "s3.amazonaws.com"),
            (CONTENT_SHA256, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"),
            ("x-amz-date", TIME),
            ("x-amz-decoded-content-length", "66560"),
            ("x-amz-storage-class", "REDUCED_REDUNDANCY"),
        ];
        let signed = headers.map(|(name, _)| name).join(";");
        let head = head(Method::PUT, "/examplebucket/chunkObject.txt", &headers);
        let mut signer =
            verified(&head, &signed, "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9")
                .unwrap();
        let chunks = [
            (65_536, "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648"),
            (1024, "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497"),
            (0, "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9"),
        ];
        let mut verify = |(length, signature)| {
            signer.verify_chunk(digest(&SHA256, &vec![b'a'; length]).as_ref(), signature)
        };
        assert!(verify(chunks[1]).is_err());
        for chunk in chunks {
            verify(chunk).unwrap();
        }
    }
}
