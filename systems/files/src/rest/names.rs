//! Listing, deleting and renaming files.

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::IntoResponse;
use seedbed_contract::users::Level;
use seedbed_core_files::{
    Answer, Command, Condition, Entry, File, FileError, Listing, Metadata, ObjectEntry, ObjectError, Query,
    Reply, check_name,
};
use seedbed_transport::http::conditions::Conditions;
use seedbed_transport::http::{Caller, Problem, rest};
use serde_json::{Value, json};

use super::conditions::write_if;
use super::folders::{check_place, keeps_tree};
use super::{Answered, Api, ask, download, problem, refusal};
use crate::content::crypto::Envelope;
use crate::content::time;

/// The maximum number of questions that one request asks the catalogue at a time.
pub(super) const LOOKUPS_AT_ONCE: usize = 8;

/// The first files whose names begin with `prefix`, without their content.
pub(super) async fn first_files(api: &Api, prefix: &str, limit: u32) -> Result<Vec<(String, File)>, Problem> {
    Ok(list_page(api, prefix.into(), String::new(), limit, false).await?.files)
}

/// The file of this name, without its content.
pub(super) async fn stored(api: &Api, name: &str) -> Result<Option<File>, Problem> {
    // A name comes before all longer ones that begin with it.
    Ok(first_files(api, name, 1).await?.pop().filter(|(first, _)| first == name).map(|(_, file)| file))
}

pub(super) fn described(api: &Api, name: &str, version: u64, metadata: &Metadata) -> Value {
    let modified = humantime::format_rfc3339_seconds(time(metadata.modified)).to_string();
    let checksum = Envelope::open(api, &metadata.envelope)
        .ok()
        .and_then(|envelope| envelope.checksum)
        .map(|hash| hash.to_string());
    json!({ "name": name, "size": metadata.size, "version": version, "modified": modified, "blake3": checksum })
}

pub(super) async fn list(State(api): State<Api>, caller: Caller, RawQuery(query): RawQuery) -> Answered {
    rest::pairs(query.as_deref(), &["prefix", "from", "limit", "folders"])?;
    let value = |name, default: &str| {
        rest::value(query.as_deref(), name).map_or_else(|| default.to_owned(), String::from)
    };
    let (limit, folders) =
        (rest::limit(&value("limit", "1000"))?, rest::flag("folders", &value("folders", "false"))?);
    let (prefix, from) = (value("prefix", ""), value("from", ""));
    let page = if caller.may_all(Level::Read, &prefix) {
        list_page(&api, prefix, from, limit, folders).await?
    } else {
        list_name_and_folder(&api, prefix, from, limit, folders).await?
    };
    let files: Value =
        page.files.iter().map(|(name, file)| described(&api, name, file.version, &file.metadata)).collect();
    Ok(rest::json(&json!({ "files": files, "folders": page.folders, "next": page.next })))
}

async fn list_page(
    api: &Api,
    prefix: String,
    from: String,
    limit: u32,
    folders: bool,
) -> Result<Listing, Problem> {
    match ask(api, Query::List { prefix, from, limit, folders }).await? {
        Answer::Listing(page) => Ok(page),
        _ => Err(Problem::unexpected_reply()),
    }
}

/// A page for a caller whose grant covers `name` and its folder, but not other names that begin like it. Filtering a page of all
/// these would not do: its length and its end would give the hidden names away.
async fn list_name_and_folder(
    api: &Api,
    name: String,
    from: String,
    limit: u32,
    folders: bool,
) -> Result<Listing, Problem> {
    let folder = format!("{name}/");
    let file = if from <= name { stored(api, &name).await? } else { None };
    let room = limit.saturating_sub(file.is_some().into());
    let mut page = list_page(api, folder.clone(), from, if folders { 1 } else { room }, false).await?;
    if !page.files.is_empty() && room == 0 {
        page = Listing { next: Some(folder), ..Listing::default() };
    } else if !page.files.is_empty() && folders {
        page = Listing { folders: vec![folder], ..Listing::default() };
    }
    page.files.splice(..0, file.map(|file| (name, file)));
    Ok(page)
}

pub(super) async fn change(api: &Api, entry: impl Into<Command>) -> Answered {
    ask(api, entry).await.map(|_| StatusCode::NO_CONTENT.into_response())
}

/// The same with one effect, however often the client repeats it under an `Idempotency-Key`.
async fn change_once(api: &Api, entry: Entry, headers: &HeaderMap) -> Answered {
    let hash = |key| blake3::hash(&postcard::to_vec(&(key, &entry)).unwrap_or_default());
    let key =
        rest::request_key(headers)?.map(|key| u64::from_le_bytes(hash(key).as_bytes().as_chunks().0[0]));
    change(api, Command::Log(seedbed_core_log::Command::Change { entry: entry.into(), key })).await
}

pub(super) async fn delete(
    State(api): State<Api>,
    name: Result<Path<String>, PathRejection>,
    headers: HeaderMap,
) -> Answered {
    let (name, conditions) = (name?.0, Conditions::strict(&headers)?);
    let delete = |condition| change_once(&api, Entry::Delete(name.clone(), condition), &headers);
    write_if(&api, &name, &conditions, delete).await
}

/// Moves an empty object such as `photos/2026/`, with which clients of S3 make a folder. The catalogue renames files only to paths,
/// so this writes the new marker, and then deletes the old one.
async fn move_marker(api: &Api, name: &str, to: &str, condition: Condition) -> Answered {
    let marker = download::open(api, name).await?.0;
    check_name(to.strip_suffix('/').unwrap_or(to)).map_err(problem)?;
    if marker.metadata.size > 0 {
        return Err(problem(FileError::Name));
    }
    let put = ObjectEntry::Put {
        name: to.into(),
        condition,
        metadata: marker.metadata.clone(),
        inline: marker.inline.clone(),
        chunk: None,
    };
    match api.ask(put.into()).await? {
        Reply::Answer(_) => {}
        Reply::Refused(FileError::Name | FileError::Object(ObjectError::NoBucket)) => {
            return Err(Problem::new(
                StatusCode::CONFLICT,
                "only a folder within a bucket can have a marker",
            ));
        }
        other => return Err(refusal(other)),
    }
    change(api, Entry::Delete(name.into(), Condition::Version(marker.version)))
        .await
        .map_err(Problem::after_write)
}

pub(super) async fn rename(
    State(api): State<Api>,
    name: Result<Path<String>, PathRejection>,
    RawQuery(query): RawQuery,
    caller: Caller,
    headers: HeaderMap,
) -> Answered {
    let to = rest::value(query.as_deref(), "to")
        .ok_or_else(|| Problem::bad_request("expected the new name in the parameter `to`"))?;
    caller.require(Level::Write, &to)?;
    let keeps_tree = keeps_tree(query.as_deref())?;
    let (name, conditions) = (name?.0, Conditions::strict(&headers)?);
    if name.ends_with('/') && to.ends_with('/') && name != to {
        if keeps_tree {
            // For a marker, 409 tells the client that it may drop it. This one must stay.
            check_place(&api, &to, None).await.map_err(|problem| match problem.status {
                StatusCode::CONFLICT => Problem::bad_request(problem.detail),
                _ => problem,
            })?;
        }
        return write_if(&api, &to, &conditions, |condition| move_marker(&api, &name, &to, condition)).await;
    }
    if keeps_tree {
        check_name(&to).map_err(problem)?;
        check_place(&api, &to, Some(&name)).await?;
    }
    let rename =
        |condition| change_once(&api, Entry::Move(name.clone(), to.to_string(), condition), &headers);
    write_if(&api, &to, &conditions, rename).await
}
