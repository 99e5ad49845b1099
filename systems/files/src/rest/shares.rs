//! Shares. A node sends no byte of a view before the log has counted it.

use std::time::UNIX_EPOCH;

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, RawQuery, Request, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::IntoResponse;
use data_encoding::HEXLOWER;
use seedbed_contract::users::{Level, User};
use seedbed_core_files::{Answer, Entry, FileError, Query, Share, VIEWS_MAX, Viewer};
use seedbed_transport::http::{Caller, Problem, rest};
use serde::Deserialize;
use serde_json::{Value, json};

use super::share_states::{Circumstances, ShareState, find_user, has_owner_lost_grant};
use super::{Answered, Api, CHECKSUM, ask, download, header, names, unix_seconds};
use crate::content::crypto::random;
use crate::content::permission::while_permitted;

/// The header with the secret of a share.
pub const SHARE_HEADER: &str = "x-share-secret";
/// How such a secret begins. The id of the share follows, then random digits.
pub const SHARE_SECRET: &str = "seedbed-share-secret-";
const LIFETIME_MAX: u64 = 3653 * 86_400;

type Named = Result<Path<String>, PathRejection>;
/// A share with its id and the views that are left.
type Found = (u64, std::sync::Arc<Share>, u32);

fn described((id, share, left): &Found, state: ShareState) -> Value {
    json!({
        "id": format!("{id:016x}"),
        "file": share.file,
        "owner": share.owner.as_ref().map(|(_, name)| name),
        "with": if let Viewer::User((_, name)) = &share.viewer { Some(name) } else { None },
        "views": share.views,
        "views_left": left,
        "state": state,
        "until": humantime::format_rfc3339_seconds(crate::content::time(share.until)).to_string(),
    })
}

fn number(id: &str) -> Result<u64, Problem> {
    u64::from_str_radix(id, 16).map_err(|_| super::problem(FileError::NoShare))
}

/// The time by most clocks of the cluster.
fn agreed_seconds(api: &Api) -> Option<u64> {
    Some(api.clocks().agreed()?.duration_since(UNIX_EPOCH).ok()?.as_secs())
}

async fn find(api: &Api, id: u64) -> Result<Option<Found>, Problem> {
    let Answer::Shares(mut found, _) = ask(api, Query::Shares([id; 2], None)).await? else {
        return Err(Problem::unexpected_reply());
    };
    Ok(found.pop())
}

pub(super) async fn add(State(api): State<Api>, name: Named, caller: Caller, request: Request) -> Answered {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Terms {
        with: Option<String>,
        views: u32,
        lifetime_s: u64,
    }
    let (Terms { with, views, lifetime_s }, file) = (api.json(request).await?, name?.0);
    if !(1..=VIEWS_MAX).contains(&views) || !(1..=LIFETIME_MAX).contains(&lifetime_s) {
        return Err(Problem::bad_request(format!(
            "a share has 1 to {VIEWS_MAX} views, and lasts from 1 s to 10 years"
        )));
    }
    let (id, person) = (u64::from_le_bytes(random()?), |user: &User| (user.number, user.name.clone()));
    let secret = format!("{SHARE_SECRET}{id:016x}-{}", HEXLOWER.encode(&random::<16>()?));
    let (viewer, fragment) = match with {
        Some(user) => (Viewer::User(person(&api.find_user(&user).await?)), format!("{id:016x}")),
        None => (Viewer::Link(blake3::hash(secret.as_bytes()).into()), secret),
    };
    let object = download::open(&api, &file).await?.0.object;
    // The catalogue removes the shares that are old at this time.
    let since = 1 + agreed_seconds(&api).ok_or_else(|| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "the clocks of the nodes disagree: correct them")
    })?;
    let found = (
        id,
        Share {
            file,
            object,
            owner: caller.user().map(person),
            viewer,
            views,
            since,
            until: since + lifetime_s,
        }
        .into(),
        views,
    );
    let mut told = described(&found, ShareState::Live);
    told["link"] = format!("/#share={fragment}").into();
    ask(&api, Entry::Share(id, found.1)).await?;
    Ok((StatusCode::CREATED, rest::json(&told)).into_response())
}

pub(super) async fn list(State(api): State<Api>, caller: Caller, RawQuery(query): RawQuery) -> Answered {
    let from = rest::pairs(query.as_deref(), &["from"])?.pop().map_or(Ok(0), |(_, from)| number(&from))?;
    let user = caller.user().filter(|_| !caller.may(Level::Admin, "")).map(|user| user.number);
    let Answer::Shares(shares, next) = ask(&api, Query::Shares([from, u64::MAX], user)).await? else {
        return Err(Problem::unexpected_reply());
    };
    let terms: Vec<&Share> = shares.iter().map(|(_, share, _)| &**share).collect();
    let circumstances = Circumstances::of(&api, &terms).await?;
    let now = agreed_seconds(&api).unwrap_or_else(unix_seconds);
    let tell =
        |found @ (_, share, left): &Found| described(found, circumstances.state(&api, share, *left, now));
    Ok(rest::json(
        &json!({ "shares": shares.iter().map(tell).collect::<Value>(), "next": next.map(|id| format!("{id:016x}")) }),
    ))
}

pub(super) async fn remove(State(api): State<Api>, id: Named, caller: Caller) -> Answered {
    let id = id?.0;
    if !find(&api, number(&id)?)
        .await?
        .zip(caller.user())
        .is_some_and(|((_, share, _), user)| share.is_from(user.number))
    {
        caller.require(Level::Admin, "")?;
    }
    names::change(&api, Entry::Unshare(number(&id)?)).await
}

pub(super) async fn view_as_user(
    State(api): State<Api>,
    id: Named,
    caller: Caller,
    method: Method,
    headers: HeaderMap,
) -> Answered {
    let found = find(&api, number(&id?)?)
        .await?
        .filter(|(_, share, _)| caller.user().is_some_and(|user| share.is_for(user.number)));
    view(api, found, &method, &headers).await
}

pub(super) async fn view_by_secret(State(api): State<Api>, method: Method, headers: HeaderMap) -> Answered {
    let secret = header(&headers, SHARE_HEADER).unwrap_or_default();
    let id = secret.strip_prefix(SHARE_SECRET).and_then(|rest| rest.get(..16));
    let id = id.ok_or_else(|| {
        Problem::bad_request(format!("expected the secret of a share in the header `{SHARE_HEADER}`"))
    })?;
    let viewer = Viewer::Link(blake3::hash(secret.as_bytes()).into());
    let found = find(&api, number(id)?).await?.filter(|(_, share, _)| share.viewer == viewer);
    view(api, found, &method, &headers).await
}

async fn check_owner(api: &Api, share: &Share) -> Result<(), Problem> {
    let Some((_, name)) = &share.owner else { return Ok(()) };
    if has_owner_lost_grant(api, share, find_user(api, name).await?.as_ref()) {
        return Err(Problem::new(StatusCode::GONE, "the owner of the share has lost the grant for its file"));
    }
    Ok(())
}

async fn view(api: Api, found: Option<Found>, method: &Method, headers: &HeaderMap) -> Answered {
    let (id, share, mut left) = found.ok_or_else(|| super::problem(FileError::NoShare))?;
    check_owner(&api, &share).await?;
    let view = match rest::request_key(headers)? {
        Some(key) => blake3::hash(key.as_bytes()).as_bytes().as_chunks().0[0],
        None if headers.contains_key("range") => {
            return Err(Problem::bad_request("a `Range` needs the `Idempotency-Key` of its view"));
        }
        None => random()?,
    };
    let opened = download::open(&api, &share.file).await;
    let now = agreed_seconds(&api).unwrap_or_else(unix_seconds);
    let opened = match opened {
        _ if now >= share.until => return Err(super::problem(FileError::ShareEnded)),
        Ok(opened) if opened.0.object == share.object => opened,
        Err(problem) if problem.status != StatusCode::NOT_FOUND => return Err(problem),
        _ => return Err(Problem::new(StatusCode::GONE, "the shared file was deleted, renamed or replaced")),
    };
    // So a wrong range or an unreadable file costs no view.
    let mut response = download::serve(opened, api.clone(), &share.file, method, headers).await?;
    if method == Method::HEAD {
        // It would give away short content.
        response.headers_mut().remove(CHECKSUM);
    } else if response.status().is_success() {
        let Answer::Viewed(rest) = ask(&api, Entry::View(id, u64::from_le_bytes(view), now)).await? else {
            return Err(Problem::unexpected_reply());
        };
        left = rest;
    }
    response.headers_mut().insert("x-views-left", left.into());
    let until = humantime::format_rfc3339_seconds(crate::content::time(share.until)).to_string();
    let owner = share.owner.as_ref().map(|(_, name)| ("x-share-owner", name.as_str()));
    for (name, value) in [("x-share-until", until.as_str())].into_iter().chain(owner) {
        response.headers_mut().insert(name, value.parse().map_err(super::internal)?);
    }
    Ok(response.map(|body| while_permitted(body, move || is_still_shared(api.clone(), id))))
}

/// Whether a view that has begun may continue. An election does not end it, because a retry may cost another view.
async fn is_still_shared(api: Api, id: u64) -> bool {
    let checked = match find(&api, id).await {
        Ok(Some((_, share, _))) => check_owner(&api, &share).await,
        Ok(None) => return false,
        Err(problem) => Err(problem),
    };
    checked.err().is_none_or(|problem| problem.status.is_server_error())
}
