//! Downloads, with ranges and conditions, and the links by which a browser gets a file without a key.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method, StatusCode, header as field};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use data_encoding::BASE64URL_NOPAD;
use futures_util::{StreamExt, stream};
use seedbed_core_files::cipher::Purpose;
use seedbed_core_files::{Answer, CHUNK, Command, File, FileError, Part, Query, Reply, check_name};
use seedbed_runtime::http::conditions::{self, Conditions, tag};
use seedbed_runtime::http::{Problem, rest};
use tokio::sync::SemaphorePermit;
use tokio::task::JoinHandle;

use super::conditions::validators;
use super::crypto::{Envelope, Key};
use super::{
    Answered, Api, CHECKSUM, EXTRA_CHUNKS, WINDOW, ask, compute, header, internal, refusal, unix_seconds,
};

const LINK_SECONDS: u64 = 60;

type Opened = (Arc<File>, Vec<Part>);
type Reading = (JoinHandle<Result<Bytes, Problem>>, Option<SemaphorePermit<'static>>);

pub(super) async fn open(api: &Api, name: &str) -> Result<Opened, Problem> {
    check_name(name).map_err(super::problem)?;
    match ask(api, Query::Open(name.into())).await? {
        Answer::File(file, parts) => Ok((file, parts)),
        _ => Err(Problem::unexpected_reply()),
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

pub(super) async fn link(State(api): State<Api>, name: Result<Path<String>, PathRejection>) -> Answered {
    let name = name?.0;
    let claim =
        postcard::to_allocvec(&(&name, open(&api, &name).await?.0.version, unix_seconds() + LINK_SECONDS))
            .map_err(internal)?;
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
    let (name, version, end): (&str, u64, u64) = postcard::from_bytes(&claim).map_err(internal)?;
    if end <= unix_seconds() {
        return Err(ended());
    }
    let opened =
        Some(open(&api, name).await?).filter(|(file, _)| file.version == version).ok_or_else(ended)?;
    serve(opened, api, name, &method, &headers).await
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
    let Envelope { key, checksum } = Envelope::open(&api, &file.metadata.envelope)?;
    let range = asked.clone().unwrap_or(0..size);
    let media_type = Some(file.metadata.media_type.as_str())
        .filter(|it| !it.is_empty())
        .unwrap_or("application/octet-stream");
    let mut head = Response::builder()
        .header(field::ETAG, etag)
        .header(field::CONTENT_LENGTH, range.end - range.start)
        .header(field::CONTENT_TYPE, media_type)
        .header(field::LAST_MODIFIED, httpdate::fmt_http_date(super::names::time(file.metadata.modified)))
        .header(field::ACCEPT_RANGES, "bytes")
        .header(CHECKSUM, checksum.to_hex().as_str())
        .header(field::CONTENT_SECURITY_POLICY, "sandbox")
        .header(field::CONTENT_DISPOSITION, disposition(name));
    if asked.is_some() {
        head = head
            .status(StatusCode::PARTIAL_CONTENT)
            .header(field::CONTENT_RANGE, format!("bytes {}-{}/{size}", range.start, range.end - 1));
    }
    let body = if method == Method::HEAD {
        Body::empty()
    } else if parts.is_empty() {
        cut(&key.open(Purpose::Part(0), file.inline.clone())?, &range)?.into()
    } else {
        let parts = parts.into_iter().skip((range.start / CHUNK as u64) as usize).collect();
        Download { api, key, object: file.object, range, parts, reading: VecDeque::new() }.body().await?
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

fn cut(bytes: &Bytes, range: &Range<u64>) -> Result<Bytes, Problem> {
    bytes
        .get(range.start as usize..range.end as usize)
        .map(|part| bytes.slice_ref(part))
        .ok_or_else(|| internal("a chunk is too short"))
}

struct Download {
    api: Api,
    key: Key,
    object: u64,
    /// What is not asked for yet, and its first parts.
    range: Range<u64>,
    parts: VecDeque<Part>,
    reading: VecDeque<Reading>,
}

impl Download {
    /// If the first chunk fails, the status tells. A later failure ends the connection before the announced length.
    async fn body(mut self) -> Result<Body, Problem> {
        let first = self.next().await?.unwrap_or_default();
        if self.range.is_empty() && self.reading.is_empty() {
            return Ok(first.into());
        }
        let rest = stream::try_unfold(self, |mut download| async move {
            download
                .next()
                .await
                .map(|bytes| bytes.map(|bytes| (bytes, download)))
                .map_err(|problem| problem.detail)
        });
        Ok(Body::from_stream(stream::iter([Ok(first)]).chain(rest)))
    }

    async fn next(&mut self) -> Result<Option<Bytes>, Problem> {
        while !self.range.is_empty() && self.reading.len() < WINDOW {
            let extra = EXTRA_CHUNKS.try_acquire().ok();
            if extra.is_none() && !self.reading.is_empty() {
                break;
            }
            let (index, start) = ((self.range.start / CHUNK as u64) as u32, self.range.start % CHUNK as u64);
            if self.parts.is_empty()
                && let Answer::Parts(parts) = ask(&self.api, Query::Parts(self.object, index)).await?
            {
                self.parts = parts.into();
            }
            let (api, key, part) = (
                self.api.clone(),
                self.key,
                self.parts.pop_front().ok_or_else(|| super::problem(FileError::NoFile))?,
            );
            let length = (self.range.end - self.range.start).min(CHUNK as u64 - start);
            self.range.start += length;
            let read = async move {
                let sealed = match api.ask(Command::Read(part.chunk)).await? {
                    Reply::Chunk(blob) => blob.into_bytes().unwrap_or_default(),
                    other => return Err(refusal(other)),
                };
                cut(
                    &compute(sealed.len(), move || key.open(Purpose::Part(index), sealed)).await?,
                    &(start..start + length),
                )
            };
            self.reading.push_back((tokio::spawn(read), extra));
        }
        let Some((read, _extra)) = self.reading.pop_front() else { return Ok(None) };
        read.await.map_err(internal)?.map(Some)
    }
}
