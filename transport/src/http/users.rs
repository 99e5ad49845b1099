//! What the HTTP server asks the service that keeps users, and how it shows a user.
//!
//! The server does not know the protocol of that service. It sends the command `{"Query": QUERY}` in JSON, and expects the reply
//! `{"Done": {"answer": ANSWER}}`. Any other reply counts as no answer.

use std::time::{Duration, SystemTime};

use data_encoding::BASE64;
use seedbed_contract::users::{Credential, Grant, Key, User};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::app_state::AppState;
use super::node::Node;

/// How long a request waits for the confirmation: longer than an election.
const PATIENCE: Duration = Duration::from_secs(1);
/// The last second of the year 9999, after which RFC 3339 has no times.
const TIME_MAX: u64 = 253_402_300_799;

#[derive(Serialize)]
pub(super) enum Query {
    /// The user of this name.
    User(String),
    /// A page of users, from this name on.
    Users(String),
    /// The key with this id.
    Key(u64),
}

#[derive(Deserialize)]
pub(super) enum Answer {
    User(Box<User>),
    /// A page of users, and the first name of the next page.
    Users(Vec<User>, Option<String>),
    Key(Box<Credential>),
    /// There is no such user or key.
    #[serde(skip)]
    Other,
}

/// A linearizable read. The node's own replica would not do: after a restart, it has the keys of its last checkpoint.
pub(super) async fn ask(access: &dyn Node, query: Query) -> Option<Answer> {
    let reply = tokio::time::timeout(PATIENCE, access.command(json!({ "Query": query }))).await.ok()?.ok()?;
    let answer = reply.get("Done")?.get("answer")?;
    Some(Answer::deserialize(answer).unwrap_or(Answer::Other))
}

/// A user as the REST resources show one.
pub(super) fn described(user: &User, app: &AppState) -> Value {
    let shown = |grant: &Grant| match app.is_nameless(&grant.service) {
        // The handlers of such a service compare the whole text, as with the programs of `tasks`. A `*` would promise more.
        true => json!({ "service": grant.service, "level": grant.level, "prefix": grant.names.stem() }),
        false => json!(grant),
    };
    json!({
        "name": user.name,
        "number": user.number,
        "grants": user.grants.iter().map(shown).collect::<Value>(),
        "keys": user.keys.iter().map(described_key).collect::<Value>(),
        "encryption_key": user.encryption_key.map(|key| BASE64.encode(&key)),
    })
}

/// A user key without its secret.
#[must_use]
pub fn described_key(key: &Key) -> Value {
    let expires =
        key.expires.map(|seconds| SystemTime::UNIX_EPOCH + Duration::from_secs(seconds.min(TIME_MAX)));
    let expires = expires.map(|time| humantime::format_rfc3339_seconds(time).to_string());
    json!({ "id": format!("{:016x}", key.id), "expires": expires })
}
