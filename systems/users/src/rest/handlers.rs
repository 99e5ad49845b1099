//! Handlers of the operations on users, grants and keys.

use std::time::{Duration, Instant, SystemTime};

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, Request, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64;
use seedbed_core_log::{Command, Outcome, Refusal};
use seedbed_core_tasks::program::{TAG_PREFIX, is_name};
use seedbed_core_users::{Access, AccessError, Answer, Change, Entry, Grant, Level, Names, Query};
use seedbed_transport::http::users::described_key;
use seedbed_transport::http::{ApiState, Caller, Problem, rest, token_of};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::encryption;

type Api = State<ApiState<Access>>;
type Named<T = String> = Result<Path<T>, PathRejection>;
type Answered = Result<Response, Problem>;

/// The longest lifetime of a key that expires, in seconds: a hundred years.
const LIFETIME_MAX: u64 = 36_525 * 86_400;
/// The nodes of a new cloud learn each other's versions a moment after their start. A request waits this long for that.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(2);
const AGREEMENT_PAUSE: Duration = Duration::from_millis(20);
const NOT_UPGRADED: &str = "grants for exact names work once all members have started with release 0.3 or later, because earlier \
    ones would read the name as a prefix. Until then, end the name with `/`, or with `*` for a prefix";

fn problem(error: AccessError) -> Problem {
    let status = match error {
        AccessError::Name | AccessError::Prefix => StatusCode::BAD_REQUEST,
        AccessError::Exists | AccessError::TooMany => StatusCode::CONFLICT,
        AccessError::NoUser | AccessError::NoKey | AccessError::NoGrant => StatusCode::NOT_FOUND,
    };
    Problem::new(status, error.to_string())
}

fn is_for_tasks(api: &Api, service: &str) -> bool {
    !service.is_empty() && service == api.service_of("/api/v1/tasks")
}

/// The grant as the log stores it. Refuses one that would allow nothing.
fn accept_grant(api: &Api, grant: Grant) -> Result<Grant, Problem> {
    let text = grant.names.to_string();
    let Some(program) = text.strip_prefix(TAG_PREFIX).filter(|_| is_for_tasks(api, &grant.service)) else {
        return api.check_grant(&grant).map(|()| grant);
    };
    if !is_name(program) || grant.level != Level::Write {
        return Err(Problem::bad_request(format!(
            "a grant for a program is `{}:write:{TAG_PREFIX}NAME`, with the whole name of one program",
            grant.service
        )));
    }
    // The scheduler compares the whole text, in every release. So a program's grant has one stored form, and needs no upgrade.
    Ok(Grant { names: Names::Prefix(text), ..grant })
}

async fn ask(api: &Api, command: Command<Entry, Query>) -> Result<Answer, Problem> {
    let began = Instant::now();
    loop {
        match api.ask(command.clone()).await? {
            Outcome::Done { answer: Answer::Refused(error), .. } => return Err(problem(error)),
            Outcome::Done { answer, .. } => return Ok(answer),
            Outcome::Refused(Refusal::TooNew) if began.elapsed() < AGREEMENT_TIMEOUT => {
                tokio::time::sleep(AGREEMENT_PAUSE).await;
            }
            Outcome::Refused(Refusal::TooNew) => {
                return Err(Problem::new(StatusCode::CONFLICT, NOT_UPGRADED));
            }
            Outcome::Refused(refusal) => return Err(refusal.into()),
            Outcome::Status(_) => return Err(Problem::unexpected_reply()),
        }
    }
}

async fn change(api: &Api, user: String, change: Change) -> Answered {
    let Answer::KeyAdded(id) = ask(api, Command::Change { entry: Entry { user, change }, key: None }).await?
    else {
        return Ok(StatusCode::NO_CONTENT.into_response());
    };
    let found = ask(api, Command::Query(Query::Key(id))).await.map_err(Problem::after_write)?;
    let Answer::Key(credential) = found else {
        return Err(Problem::unexpected_reply());
    };
    let mut told = described_key(&credential.key);
    told["token"] = token_of(&api.with_current_secret(*credential)).into();
    Ok((StatusCode::CREATED, rest::json(&told)).into_response())
}

async fn find(api: &Api, name: Named) -> Result<Value, Problem> {
    match ask(api, Command::Query(Query::User(name?.0))).await? {
        Answer::User(user) => Ok(api.describe_user(&user)),
        _ => Err(Problem::unexpected_reply()),
    }
}

pub(super) async fn list(api: Api, uri: Uri) -> Answered {
    let from = rest::pairs(uri.query(), &["from"])?.pop().map(|(_, from)| from.into_owned());
    match ask(&api, Command::Query(Query::Users(from.unwrap_or_default()))).await? {
        Answer::Users(users, next) => {
            let users: Value = users.iter().map(|user| api.describe_user(user)).collect();
            Ok(rest::json(&json!({ "users": users, "next": next })))
        }
        _ => Err(Problem::unexpected_reply()),
    }
}

pub(super) async fn show(api: Api, name: Named) -> Answered {
    Ok(rest::json(&find(&api, name).await?))
}

pub(super) async fn add(api: Api, request: Request) -> Answered {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct NewUser {
        name: String,
        #[serde(default)]
        grants: Vec<Grant>,
    }
    let NewUser { name, grants } = api.json(request).await?;
    let grants = grants.into_iter().map(|grant| accept_grant(&api, grant)).collect::<Result<_, _>>()?;
    change(&api, name, Change::Add(grants)).await
}

pub(super) async fn remove(api: Api, name: Named) -> Answered {
    change(&api, name?.0, Change::Remove).await
}

pub(super) async fn grant(api: Api, name: Named, request: Request) -> Answered {
    let grant = accept_grant(&api, api.json(request).await?)?;
    change(&api, name?.0, Change::Grant(grant)).await
}

pub(super) async fn revoke(api: Api, path: Named<(String, String)>, uri: Uri) -> Answered {
    let Path((name, service)) = path?;
    let prefix = rest::pairs(uri.query(), &["prefix"])?.pop().map(|(_, prefix)| prefix.into_owned());
    let text = prefix.unwrap_or_default();
    let names = if is_for_tasks(&api, &service) { Names::Prefix(text) } else { text.as_str().into() };
    change(&api, name, Change::revoke(service, names)).await
}

pub(super) async fn add_key(api: Api, name: Named, request: Request) -> Answered {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct NewKey {
        lifetime_s: Option<u64>,
    }
    let NewKey { lifetime_s } = api.json(request).await?;
    if lifetime_s.is_some_and(|lifetime| !(1..=LIFETIME_MAX).contains(&lifetime)) {
        return Err(Problem::bad_request("the lifetime of a key must be from 1 s to 100 years"));
    }
    let next_second = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() + 1;
    change(&api, name?.0, Change::AddKey { expires: lifetime_s.map(|lifetime| next_second + lifetime) }).await
}

/// Users may do this for themselves, and administrators for all.
fn own(caller: &Caller, name: String) -> Result<String, Problem> {
    if caller.user().is_some_and(|user| user.name != name) {
        caller.require(Level::Admin, "")?;
    }
    Ok(name)
}

pub(super) async fn remove_key(api: Api, caller: Caller, path: Named<(String, String)>) -> Answered {
    let Path((name, id)) = path?;
    let id = u64::from_str_radix(&id, 16)
        .map_err(|_| Problem::bad_request("the id of a key has 16 hexadecimal digits"))?;
    change(&api, own(&caller, name)?, Change::RemoveKey(id)).await
}

pub(super) async fn encryption_key(api: Api, name: Named) -> Answered {
    Ok(rest::json(&json!({ "encryption_key": find(&api, name).await?["encryption_key"] })))
}

pub(super) async fn set_encryption_key(api: Api, caller: Caller, name: Named, request: Request) -> Answered {
    let name = own(&caller, name?.0)?;
    let body: Value = api.json(request).await?;
    let name = own(&caller.confirmed().await?, name)?;
    let key =
        body["encryption_key"].as_str().and_then(|key| BASE64.decode(key.as_bytes()).ok()?.try_into().ok());
    let key: [u8; 32] = key.ok_or_else(|| {
        Problem::bad_request("expected `encryption_key`: a public X25519 key, 32 bytes in Base64")
    })?;
    if !encryption::is_public_key(&key) {
        return Err(Problem::bad_request(
            "`encryption_key` is a point of low order, with which nothing can be encrypted: register the public half of a \
             real X25519 key",
        ));
    }
    change(&api, name, Change::EncryptionKey(key)).await
}
