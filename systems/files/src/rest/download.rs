//! Downloads, with ranges and conditions, and the links by which a browser gets a file without a key.

use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method, StatusCode, header as field};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64URL_NOPAD;
use seedbed_contract::users::Level;
use seedbed_core_files::cipher::Purpose;
use seedbed_core_files::{Answer, BUCKET_MAX, File, NAME_MAX, Part, Query, check_name};
use seedbed_transport::http::conditions::{self, Conditions, tag};
use seedbed_transport::http::{Caller, Problem, rest};
use serde::{Deserialize, Serialize};

use super::conditions::validators;
use super::{Answered, Api, CHECKSUM, ask, header, internal, unix_seconds};
use crate::content::crypto::{Envelope, Key};
use crate::content::permission::while_permitted;
use crate::content::reading::Reader;

const LINK_SECONDS: u64 = 60;

type Opened = (Arc<File>, Vec<Part>);
/// Stands for the API token, once that has been replaced. It follows the encoded [`Link`].
type Mark = [u8; 32];

/// What a link holds, encrypted.
#[derive(Clone, Deserialize, Serialize)]
struct Link {
    name: String,
    version: u64,
    /// In seconds since 1970.
    end: u64,
    /// The id of the user key with which it was made; none for the API token.
    key: Option<u64>,
}

pub(super) async fn open(api: &Api, name: &str) -> Result<Opened, Problem> {
    // A file from S3 may have a name that is not a path, so the name counts as wrong only if no file has it.
    let wrong_name = || check_name(name).map_err(super::problem);
    if name.len() > BUCKET_MAX + 1 + NAME_MAX {
        wrong_name()?;
    }
    match ask(api, Query::Open(name.into())).await {
        Ok(Answer::File(file, parts)) => Ok((file, parts)),
        Ok(_) => Err(Problem::unexpected_reply()),
        Err(problem) if problem.status == StatusCode::NOT_FOUND => wrong_name().and(Err(problem)),
        Err(problem) => Err(problem),
    }
}

pub(super) async fn get(
    State(api): State<Api>,
    name: Result<Path<String>, PathRejection>,
    method: Method,
    headers: HeaderMap,
) -> Answered {
    read(api, &name?.0, &method, &headers).await
}

/// Answers a request for a file, with its conditions and its range. The caller must have checked the grants.
///
/// # Errors
/// If the file is missing, or cannot be read.
pub async fn read(api: Api, name: &str, method: &Method, headers: &HeaderMap) -> Answered {
    serve(open(&api, name).await?, api, name, method, headers).await
}

pub(super) async fn link(
    State(api): State<Api>,
    name: Result<Path<String>, PathRejection>,
    caller: Caller,
) -> Answered {
    let name = name?.0;
    let version = open(&api, &name).await?.0.version;
    let claim = Link { name, version, end: unix_seconds() + LINK_SECONDS, key: caller.key_id() };
    let mut claim = postcard::to_vec(&claim).map_err(internal)?;
    claim.extend(api.link_mark().into_iter().flatten());
    let link = BASE64URL_NOPAD.encode(&Key::of_cluster(&api)?.seal(Purpose::Link, claim)?);
    Ok(rest::json(
        &serde_json::json!({ "path": format!("/api/v1/storage/downloads/{link}"), "lifetime_s": LINK_SECONDS }),
    ))
}

pub(super) async fn follow(
    State(api): State<Api>,
    link: Result<Path<String>, PathRejection>,
    method: Method,
    headers: HeaderMap,
) -> Answered {
    let ended = || Problem::new(StatusCode::NOT_FOUND, "the link is wrong or has ended: ask for a new one");
    let sealed = BASE64URL_NOPAD.decode(link?.as_bytes()).map_err(|_| ended())?;
    let claim = Key::of_cluster(&api)?.open(Purpose::Link, sealed.into()).map_err(|_| ended())?;
    let (link, mark) = postcard::take_from_bytes::<Link>(&claim).map_err(|_| ended())?;
    let mark: Option<Mark> = mark.try_into().ok();
    if link.end <= unix_seconds() || !may_still_read(&api, &link, mark).await? {
        return Err(ended());
    }
    let opened = Some(open(&api, &link.name).await?)
        .filter(|(file, _)| file.version == link.version)
        .ok_or_else(ended)?;
    let response = serve(opened, api.clone(), &link.name, &method, &headers).await?;
    let is_permitted = move || {
        let api = api.clone();
        let link = link.clone();
        async move { may_still_read(&api, &link, mark).await.unwrap_or(false) }
    };
    Ok(response.map(|body| while_permitted(body, is_permitted)))
}

/// Whether the API token is the same as when a link was made, the link's user key is still valid, and its user still has a grant
/// for the file.
async fn may_still_read(api: &Api, link: &Link, mark: Option<Mark>) -> Result<bool, Problem> {
    if mark != api.link_mark() {
        return Ok(false);
    }
    let Some(key) = link.key else { return Ok(true) };
    let service = api.service_of(super::routes::SHARE);
    match api.find_key(key).await {
        Ok(found) => Ok(found.user.grants.iter().any(|grant| grant.allows(service, Level::Read, &link.name))),
        Err(problem) if problem.status == StatusCode::UNAUTHORIZED => Ok(false),
        Err(problem) => Err(problem),
    }
}

pub(super) async fn serve(
    (file, parts): Opened,
    api: Api,
    name: &str,
    method: &Method,
    headers: &HeaderMap,
) -> Answered {
    let (size, etag) = (file.metadata.size, tag(file.version));
    let current = validators(&file);
    if Conditions::lenient(headers).check_read(&current)? == conditions::Reading::NotModified {
        return Ok((StatusCode::NOT_MODIFIED, [(field::ETAG, etag)]).into_response());
    }
    let asked = header(headers, "range")
        .filter(|_| current.allow_range(headers))
        .and_then(|text| rest::range(text, size));
    if asked.as_ref().is_some_and(Range::is_empty) {
        let problem = Problem::new(
            StatusCode::RANGE_NOT_SATISFIABLE,
            format!("the range is outside the file, which has {size} bytes"),
        );
        return Ok(([(field::CONTENT_RANGE, format!("bytes */{size}"))], problem).into_response());
    }
    let Envelope { key, checksum, .. } = Envelope::open(&api, &file.metadata.envelope)?;
    let range = asked.clone().unwrap_or(0..size);
    let media_type = Some(file.metadata.media_type.as_str())
        .filter(|it| !it.is_empty())
        .unwrap_or("application/octet-stream");
    let mut head = Response::builder()
        .header(field::ETAG, etag)
        .header(field::CONTENT_LENGTH, range.end - range.start)
        .header(field::CONTENT_TYPE, media_type)
        .header(field::LAST_MODIFIED, httpdate::fmt_http_date(crate::content::time(file.metadata.modified)))
        .header(field::ACCEPT_RANGES, "bytes")
        .header(field::CONTENT_SECURITY_POLICY, "sandbox")
        .header(field::CONTENT_DISPOSITION, disposition(name));
    if let Some(checksum) = checksum {
        head = head.header(CHECKSUM, checksum.to_hex().as_str());
    }
    if asked.is_some() {
        head = head
            .status(StatusCode::PARTIAL_CONTENT)
            .header(field::CONTENT_RANGE, format!("bytes {}-{}/{size}", range.start, range.end - 1));
    }
    let body = if method == Method::HEAD {
        Body::empty()
    } else {
        Reader::new(api, key, &file, parts, range).into_body().await?
    };
    head.body(body).map_err(internal)
}

/// Names the attachment twice (RFC 6266, appendix D): in harmless ASCII for clients such as curl, and exactly for the others.
fn disposition(name: &str) -> String {
    let own = name.rsplit('/').next().unwrap_or(name);
    let is_harmless = |letter: char| matches!(letter, ' '..='~') && !"\"'\\%;".contains(letter);
    let plain: String = own.chars().map(|letter| if is_harmless(letter) { letter } else { '_' }).collect();
    format!("attachment; filename=\"{plain}\"; filename*=UTF-8''{}", rest::escaped(own))
}
