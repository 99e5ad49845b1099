//! The head of a request: its bucket, its key, its query and its headers.

use std::str::FromStr;

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Uri};
use percent_encoding::percent_decode_str;
use seedbed_core_files::KEY_MAX;
use seedbed_transport::http::rest::excerpt;

use super::Result;
use super::auth::is_part_of_signature;
use super::error::{Code, Error};

/// Maximum number of parameters in a query.
const PARAMETERS_MAX: usize = 256;

pub(super) struct Head {
    pub(super) method: Method,
    pub(super) uri: Uri,
    pub(super) headers: HeaderMap,
    /// Empty for a request about all buckets.
    pub(super) bucket: String,
    /// Empty for a request about a bucket.
    pub(super) key: String,
    /// The parameters of the query, decoded. No name appears twice.
    pub(super) parameters: Vec<Parameter>,
}

pub(super) struct Parameter {
    pub(super) name: String,
    pub(super) value: String,
}

impl Head {
    pub(super) fn of(method: Method, uri: Uri, headers: HeaderMap) -> Result<Self> {
        let (bucket, key) = bucket_and_key(uri.path())?;
        let mut parameters: Vec<Parameter> = Vec::new();
        for pair in uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty()) {
            let pair = pair.replace('+', " ");
            let (name, value) = pair.split_once('=').unwrap_or((&pair, ""));
            let (name, value) = (decoded(name)?, decoded(value)?);
            if parameters.len() == PARAMETERS_MAX || parameters.iter().any(|earlier| earlier.name == name) {
                return Err(Error::invalid(format!(
                    "a query has at most {PARAMETERS_MAX} parameters, and none of them twice"
                )));
            }
            parameters.push(Parameter { name, value });
        }
        Ok(Self { method, uri, headers, bucket, key, parameters })
    }

    /// A presigned link has no headers, so clients put them into its query.
    pub(super) fn take_headers_from_query(&mut self) -> Result<()> {
        for Parameter { name, value } in std::mem::take(&mut self.parameters) {
            let lower = name.to_ascii_lowercase();
            if is_part_of_signature(&name) {
                continue;
            }
            if !lower.starts_with("x-amz-") && !matches!(lower.as_str(), "content-type" | "content-md5") {
                self.parameters.push(Parameter { name, value });
                continue;
            }
            let wrong = || {
                Error::invalid(format!(
                    "the parameter `{}` is not a valid header, or differs from the header",
                    excerpt(&name)
                ))
            };
            let value = HeaderValue::from_bytes(value.as_bytes()).map_err(|_| wrong())?;
            let earlier =
                self.headers.insert(HeaderName::try_from(lower).map_err(|_| wrong())?, value.clone());
            if earlier.is_some_and(|earlier| earlier != value) {
                return Err(wrong());
            }
        }
        Ok(())
    }

    /// The start of all names in the bucket.
    pub(super) fn folder(&self) -> String {
        format!("{}/", self.bucket)
    }

    /// The name of the object in the store.
    pub(super) fn name(&self) -> String {
        self.folder() + &self.key
    }

    pub(super) fn query(&self, name: &str) -> Option<&str> {
        self.parameters
            .iter()
            .find(|parameter| parameter.name == name)
            .map(|parameter| parameter.value.as_str())
    }

    pub(super) fn query_number<T: FromStr>(&self, name: &str) -> Result<Option<T>> {
        self.query(name).map(|text| number(name, text)).transpose()
    }

    /// The first value of a header. One that is not UTF-8 counts as a text that no client sends.
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        Some(std::str::from_utf8(self.headers.get(name)?.as_bytes()).unwrap_or("\u{fffd}"))
    }

    pub(super) fn header_number<T: FromStr>(&self, name: &str) -> Result<Option<T>> {
        self.header(name).map(|text| number(name, text)).transpose()
    }
}

fn number<T: FromStr>(name: &str, text: &str) -> Result<T> {
    text.parse().map_err(|_| Error::invalid(format!("`{name}` is not an integer within its range")))
}

/// Splits a path as a client has encoded it. It is not normalised: `a//b` and `../b` are keys like any other.
pub(super) fn bucket_and_key(path: &str) -> Result<(String, String)> {
    let path = decoded(path.strip_prefix('/').unwrap_or(path))?;
    let (bucket, key) = path.split_once('/').unwrap_or((&path, ""));
    if bucket.is_empty() && !path.is_empty() {
        return Err(Error::new(Code::InvalidURI, "the path must begin with a bucket"));
    }
    check_key(key)?;
    Ok((bucket.into(), key.into()))
}

pub(super) fn check_key(key: &str) -> Result<()> {
    if key.len() > KEY_MAX {
        return Err(Error::new(Code::KeyTooLongError, format!("a key has at most {KEY_MAX} bytes")));
    }
    if key.contains('\0') {
        return Err(Error::new(Code::InvalidURI, "a key cannot have the character NUL"));
    }
    Ok(())
}

/// Without versioning, each object has the one version `null`.
pub(super) fn check_version(version: Option<&str>) -> Result<()> {
    match version {
        None | Some("null") => Ok(()),
        Some(_) => Err(Error::invalid("the only version of an object is `null`")),
    }
}

fn decoded(text: &str) -> Result<String> {
    let text = percent_decode_str(text).decode_utf8();
    text.map(Into::into).map_err(|_| Error::new(Code::InvalidURI, "the address is not UTF-8"))
}

/// Encodes all but the unreserved characters of RFC 3986, and the characters in `kept`.
pub(super) fn encoded(text: &str, kept: &[u8]) -> String {
    let mut encoded = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte.is_ascii_alphanumeric() || b"-_.~".contains(&byte) || kept.contains(&byte) {
            true => encoded.push(byte.into()),
            false => encoded.push_str(percent_encoding::percent_encode_byte(byte)),
        }
    }
    encoded
}
