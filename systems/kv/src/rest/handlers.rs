//! Handlers of the operations on keys and leases.

use std::sync::Arc;

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use seedbed_contract::Duration;
use seedbed_contract::users::Level;
use seedbed_core_kv::{Answer, Entry, Item, Kv, LIST_MAX, Query, VALUE_MAX};
use seedbed_core_log::Command;
use seedbed_system_log::ask_log;
use seedbed_transport::http::conditions::{self, Conditions, Reading, Validators};
use seedbed_transport::http::{ApiState, Caller, Problem, rest};
use serde_json::{Value, json};

use super::conditions::write_if;
use super::errors;

pub(super) type KeyPath = Result<Path<String>, PathRejection>;
pub(super) type Answered = Result<Response, Problem>;

/// Where the lease of a key stands.
const LEASE: &str = "seedbed-lease";

/// Asks a question. With `stale=true`, the node answers from its own state.
pub(super) async fn query(
    api: &ApiState<Kv>,
    query: Query,
    is_stale: bool,
) -> Result<(u64, Answer), Problem> {
    let command = if is_stale { Command::ReadLocal(query) } else { Command::Query(query) };
    errors::done(ask_log(api, &api.config().parameters, command).await?)
}

async fn change(api: &ApiState<Kv>, headers: &HeaderMap, entry: Entry) -> Result<Answer, Problem> {
    let key = request_key(headers, &entry)?;
    Ok(errors::done(ask_log(api, &api.config().parameters, Command::Change { entry, key }).await?)?.1)
}

/// The key by which a client may repeat a request, as a number. The same key with another request means another number.
fn request_key(headers: &HeaderMap, entry: &Entry) -> Result<Option<u64>, Problem> {
    let Some(key) = rest::request_key(headers)? else { return Ok(None) };
    let mut hash = ring::digest::Context::new(&ring::digest::SHA256);
    hash.update(key.as_bytes());
    hash.update(format!("\n{entry:?}").as_bytes());
    let hash = hash.finish();
    Ok(hash.as_ref().first_chunk().map(|bytes| u64::from_be_bytes(*bytes)))
}

/// A value as JSON: as text, or in Base64 if it is none.
pub(super) fn value_of(bytes: &[u8]) -> (&'static str, Value) {
    match std::str::from_utf8(bytes) {
        Ok(text) => ("value", text.into()),
        Err(_) => ("base64", data_encoding::BASE64.encode(bytes).into()),
    }
}

fn item(key: &str, item: &Item) -> Value {
    let (name, value) = value_of(&item.value);
    json!({ "key": key, name: value, "version": item.version, "created": item.created, "lease": item.lease })
}

pub(super) async fn list(State(api): State<ApiState<Kv>>, caller: Caller, uri: Uri) -> Answered {
    let (mut prefix, mut after, mut limit, mut is_stale) = (Arc::<str>::from(""), None, 100, false);
    for (name, value) in rest::pairs(uri.query(), &["prefix", "after", "limit", "stale"])? {
        match name.as_ref() {
            "prefix" => prefix = value.as_ref().into(),
            "after" => after = Some(value.as_ref().into()),
            "limit" => limit = rest::limit(&value)?.min(LIST_MAX),
            _ => is_stale = rest::flag(&name, &value)?,
        }
    }
    let page = if caller.may_all(Level::Read, &prefix) {
        list_page(&api, prefix, after, limit, is_stale).await?
    } else {
        list_key_and_folder(&api, prefix, after, limit, is_stale).await?
    };
    let next = page.items.last().filter(|_| page.has_more).map(|(key, _)| key.to_string());
    let items: Vec<Value> = page.items.iter().map(|(key, found)| item(key, found)).collect();
    Ok(rest::json(&json!({ "items": items, "next": next, "version": page.version })))
}

struct Page {
    items: Vec<(Arc<str>, Item)>,
    has_more: bool,
    /// A feed that continues from here misses no change of these keys.
    version: u64,
}

async fn list_page(
    api: &ApiState<Kv>,
    prefix: Arc<str>,
    after: Option<Arc<str>>,
    limit: u32,
    is_stale: bool,
) -> Result<Page, Problem> {
    match query(api, Query::List { prefix, after, limit }, is_stale).await? {
        (version, Answer::Items { items, has_more }) => Ok(Page { items, has_more, version }),
        _ => Err(Problem::unexpected_reply()),
    }
}

/// A page for a caller whose grant covers `key` and its folder, but not other keys that begin like it. Filtering a page of all
/// these would not do: its length and its end would tell of the hidden keys.
async fn list_key_and_folder(
    api: &ApiState<Kv>,
    key: Arc<str>,
    after: Option<Arc<str>>,
    limit: u32,
    is_stale: bool,
) -> Result<Page, Problem> {
    // A key comes before all longer ones that begin with it.
    let mut page = list_page(api, Arc::clone(&key), after.clone(), 1, is_stale).await?;
    page.items.retain(|(first, _)| *first == key);
    let below = list_page(api, format!("{key}/").into(), after, limit, is_stale).await?;
    page.items.extend(below.items);
    page.has_more = below.has_more || page.items.len() > limit as usize;
    page.items.truncate(limit as usize);
    Ok(page)
}

pub(super) async fn get(
    State(api): State<ApiState<Kv>>,
    path: KeyPath,
    uri: Uri,
    headers: HeaderMap,
) -> Answered {
    let Path(key) = path?;
    let asked = rest::pairs(uri.query(), &["stale"])?;
    let is_stale = asked.first().map_or(Ok(false), |(name, value)| rest::flag(name, value))?;
    let found = match query(&api, Query::Get { key: key.into() }, is_stale).await? {
        (_, Answer::Item(found)) => found,
        _ => return Err(Problem::unexpected_reply()),
    };
    let found = found.ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "there is no such key"))?;
    let current = Validators::of_version(found.version);
    let mut response = match Conditions::strict(&headers)?.check_read(&current)? {
        Reading::NotModified => StatusCode::NOT_MODIFIED.into_response(),
        Reading::Content => {
            let kind = [(header::CONTENT_TYPE, "application/octet-stream")];
            (kind, found.value.clone()).into_response()
        }
    };
    let head = response.headers_mut();
    head.insert(header::ETAG, conditions::tag(found.version));
    head.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-cache"));
    if let Some(lease) = found.lease {
        head.insert(LEASE, lease.into());
    }
    Ok(response)
}

pub(super) async fn put(
    State(api): State<ApiState<Kv>>,
    caller: Caller,
    path: KeyPath,
    request: Request,
) -> Answered {
    let Path(key) = path?;
    let key: Arc<str> = key.into();
    let asked = rest::pairs(request.uri().query(), &["lease"])?;
    let lease = asked.first().map(|(_, value)| rest::natural("`lease`:", value)).transpose()?;
    let headers = request.headers().clone();
    let conditions = Conditions::strict(&headers)?;
    // A copy: the body is a part of the connection's buffer, and would keep all of it in memory as long as the value lives.
    let value = Bytes::copy_from_slice(&api.body(request, &[], VALUE_MAX).await?.bytes);
    if lease.is_some() {
        // Leases have no owners.
        caller.confirmed().await?.require(Level::Write, "")?;
    }
    let entry = |expected| Entry::Put { key: key.clone(), value: value.clone(), lease, expected };
    match write_if(&conditions, |expected| change(&api, &headers, entry(expected))).await? {
        Answer::Written { version, is_new } => {
            let status = if is_new { StatusCode::CREATED } else { StatusCode::OK };
            let body = rest::json(&json!({ "version": version }));
            Ok((status, [(header::ETAG, conditions::tag(version))], body).into_response())
        }
        _ => Err(Problem::unexpected_reply()),
    }
}

pub(super) async fn delete(State(api): State<ApiState<Kv>>, path: KeyPath, headers: HeaderMap) -> Answered {
    let Path(key) = path?;
    let key: Arc<str> = key.into();
    let conditions = Conditions::strict(&headers)?;
    let entry = |expected| Entry::Delete { key: key.clone(), expected };
    match write_if(&conditions, |expected| change(&api, &headers, entry(expected))).await? {
        Answer::Deleted { existed: true } => Ok(StatusCode::NO_CONTENT.into_response()),
        Answer::Deleted { existed: false } => {
            Err(Problem::new(StatusCode::NOT_FOUND, "there is no such key"))
        }
        _ => Err(Problem::unexpected_reply()),
    }
}

/// A lease as JSON.
fn lease_of(answer: Answer) -> Result<Value, Problem> {
    match answer {
        Answer::Lease { lease, time } => Ok(json!({ "lease": lease, "milliseconds": time.as_millis() })),
        _ => Err(Problem::unexpected_reply()),
    }
}

pub(super) async fn grant(State(api): State<ApiState<Kv>>, uri: Uri, headers: HeaderMap) -> Answered {
    let asked = rest::pairs(uri.query(), &["time"])?;
    let time = asked.first().and_then(|(_, value)| value.parse::<Duration>().ok());
    let time = time.ok_or_else(|| Problem::bad_request("expected `time`, a duration such as `time=10s`"))?;
    let lease = lease_of(change(&api, &headers, Entry::Grant { time }).await?)?;
    Ok((StatusCode::CREATED, rest::json(&lease)).into_response())
}

fn lease(path: KeyPath) -> Result<u64, Problem> {
    let Path(text) = path?;
    rest::natural("the lease", &text)
}

pub(super) async fn renew(State(api): State<ApiState<Kv>>, path: KeyPath, headers: HeaderMap) -> Answered {
    let entry = Entry::Renew { lease: lease(path)? };
    Ok(rest::json(&lease_of(change(&api, &headers, entry).await?)?))
}

pub(super) async fn left(State(api): State<ApiState<Kv>>, path: KeyPath) -> Answered {
    let question = Query::Lease { lease: lease(path)? };
    Ok(rest::json(&lease_of(query(&api, question, false).await?.1)?))
}

pub(super) async fn revoke(State(api): State<ApiState<Kv>>, path: KeyPath, headers: HeaderMap) -> Answered {
    match change(&api, &headers, Entry::Revoke { lease: lease(path)? }).await? {
        Answer::Revoked => Ok(StatusCode::NO_CONTENT.into_response()),
        _ => Err(Problem::unexpected_reply()),
    }
}
