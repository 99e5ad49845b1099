//! `seedbed user`: the users of a cloud, their grants and their keys.

pub mod secrets;

use std::path::PathBuf;

use anyhow::bail;
use clap::{Args, Subcommand};
use seedbed_core_tasks::program::TAG_PREFIX;
use seedbed_core_users::{Grant, Names};
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::client::{Endpoint, plain, status_of};
use seedbed_real::commands::status::aligned;
use seedbed_real::commands::{Done, Verdict, print, service_names};
use seedbed_runner::registry::Registry;
use seedbed_transport::http::rest::escaped;
use serde_json::{Value, json};

/// Manage the users of a cloud, their grants and their keys.
#[derive(Args, Debug)]
#[command(after_help = "Examples, with the nodes that `seedbed up cloud --detach` starts:
  export SEEDBED_API=http://127.0.0.1:7500 SEEDBED_TOKEN_FILE=.seedbed/cloud/token
  seedbed user add shop kv:write:shop/ tasks:write
  seedbed user add-key shop shop.key --lifetime 90d
  seedbed kv put shop/open yes --token-file shop.key

A grant is SERVICE:LEVEL or SERVICE:LEVEL:NAME. The levels are read, write and admin. The name `shop` covers
`shop` and `shop/open`, but not `shopping`; `shop*` covers all three.

Exit codes:
  0  done
  1  the user exists already, the user or the grant does not exist, or the cluster cannot decide now
  2  the request is invalid or not allowed, or the node cannot be reached")]
pub struct Users {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Args, Debug)]
struct User {
    #[command(flatten)]
    endpoint: Endpoint,
    /// The name of the user.
    name: String,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Print all users with their grants and the ids of their keys.
    List {
        #[command(flatten)]
        endpoint: Endpoint,
        /// Print JSON, one line per user.
        #[arg(long)]
        json: bool,
    },
    /// Add a user.
    Add {
        #[command(flatten)]
        user: User,
        /// What the user may do, such as kv:write:shop/.
        #[arg(value_parser = parse_grant)]
        grants: Vec<Grant>,
    },
    /// Remove a user with all keys. The user's data stay.
    Remove(User),
    /// Add a grant, replacing any for the same service and name.
    Grant {
        #[command(flatten)]
        user: User,
        /// The grant, such as documents:read:orders.
        #[arg(value_parser = parse_grant)]
        grant: Grant,
    },
    /// Remove the grant for a service and name, whatever its level.
    Revoke {
        #[command(flatten)]
        user: User,
        /// The grant, as `list` prints it.
        grant: Grant,
    },
    /// Give a user a new key, for the option --token-file.
    AddKey {
        #[command(flatten)]
        user: User,
        /// The new file for the key. Only you can read it.
        file: PathBuf,
        /// Time after which the key expires, such as 90d. Default: it does not expire.
        #[arg(long, value_name = "DURATION")]
        lifetime: Option<humantime::Duration>,
    },
    /// Remove a key. Users may remove their own.
    RemoveKey {
        #[command(flatten)]
        user: User,
        /// The id of the key, as `list` prints it.
        id: String,
    },
    /// Register the public half of an X25519 key, with which others can encrypt for the user.
    EncryptionKey {
        #[command(flatten)]
        user: User,
        /// The file with the private key, which stays on this machine. Created if it does not exist.
        file: PathBuf,
    },
}

/// `kv:write:$APP` with an unset variable must not grant the whole service.
fn parse_grant(text: &str) -> Result<Grant, &'static str> {
    let grant: Grant = text.parse()?;
    if text.ends_with(':') && grant.names.stem().is_empty() {
        return Err("the name after the last colon is empty: for the whole service, write SERVICE:LEVEL");
    }
    Ok(grant)
}

const USERS: &str = "/api/v1/users";
const NOT_FOUND: u16 = 404;

impl Users {
    pub(crate) fn execute(&self, registry: &Registry) -> Done {
        settle(self.run(registry).map(|()| Verdict::Holds))
    }

    fn run(&self, registry: &Registry) -> anyhow::Result<()> {
        let (user, method, path, body) = match &self.verb {
            Verb::List { endpoint, json } => return list(endpoint, *json),
            Verb::AddKey { user, file, lifetime } => {
                return secrets::add_key(user, file, lifetime.map(|time| time.as_secs()));
            }
            Verb::EncryptionKey { user, file } => return secrets::register(user, file),
            Verb::Add { user, grants } => {
                let grants: Vec<Value> =
                    grants.iter().map(|grant| user.as_json(grant, registry)).collect::<Result<_, _>>()?;
                (user, Method::POST, USERS.into(), Some(json!({ "name": user.name, "grants": grants })))
            }
            Verb::Remove(user) => (user, Method::DELETE, user.path(""), None),
            Verb::Grant { user, grant } => {
                (user, Method::POST, user.path("/grants"), Some(user.as_json(grant, registry)?))
            }
            Verb::Revoke { user, grant } => return user.revoke(grant, registry),
            Verb::RemoveKey { user, id } => {
                (user, Method::DELETE, user.path(&format!("/keys/{}", escaped(id))), None)
            }
        };
        user.change(method, &path, body)
    }
}

impl User {
    fn path(&self, rest: &str) -> String {
        format!("{USERS}/{}{rest}", escaped(&self.name))
    }

    /// The grant as the node takes it, with the cloud's name for its service.
    fn as_json(&self, grant: &Grant, registry: &Registry) -> anyhow::Result<Value> {
        let service = service_names::resolve(&self.endpoint, &grant.service, registry)?;
        let prefix = self.names_for_node(grant, &service, registry)?;
        Ok(json!({ "service": service, "level": grant.level, "prefix": prefix }))
    }

    /// The text of the grant's names. A node of release 0.2 takes each text for a plain prefix, except that of a program.
    fn names_for_node(&self, grant: &Grant, service: &str, registry: &Registry) -> anyhow::Result<String> {
        let text = grant.names.to_string();
        if text.is_empty() || text.ends_with('/') || !is_earlier_node(&self.endpoint)? {
            return Ok(text);
        }
        let protocols = service_names::protocols(&self.endpoint)?;
        let is_for_tasks =
            protocols.get(service).is_some_and(|protocol| protocol == registry.stored_name("tasks"));
        match &grant.names {
            _ if is_for_tasks && text.starts_with(TAG_PREFIX) => Ok(text),
            Names::Prefix(prefix) => Ok(prefix.clone()),
            Names::Exact(_) => bail!(
                "the node runs release 0.2, which would read `{grant}` as `{grant}*`: write that, or upgrade all members first"
            ),
        }
    }

    fn revoke(&self, grant: &Grant, registry: &Registry) -> anyhow::Result<()> {
        let service = service_names::resolve(&self.endpoint, &grant.service, registry)?;
        let names = self.names_for_node(grant, &service, registry)?;
        let remove = |service: &str| {
            let rest = format!("/grants/{}?prefix={}", escaped(service), escaped(&names));
            self.change(Method::DELETE, &self.path(&rest), None)
        };
        match remove(&service) {
            // The grant may be from a time when the service had this name.
            Err(error) if service != grant.service && status_of(&error) == Some(NOT_FOUND) => {
                remove(&grant.service)
            }
            removed => removed,
        }
    }

    fn change(&self, method: Method, path: &str, body: Option<Value>) -> anyhow::Result<()> {
        let body = body.map(|body| body.to_string()).unwrap_or_default();
        self.endpoint.client()?.send(method, path, &[("Content-Type", "application/json")], &body)?;
        Ok(())
    }
}

/// Whether the node still runs the previous release, during a rolling upgrade.
fn is_earlier_node(endpoint: &Endpoint) -> anyhow::Result<bool> {
    let description = endpoint.client()?.get("/api/v1/openapi.json")?;
    Ok(description["info"]["version"].as_str().is_some_and(|release| release.starts_with("0.2.")))
}

fn list(endpoint: &Endpoint, json: bool) -> anyhow::Result<()> {
    let client = endpoint.client()?;
    let (mut users, mut next) = (Vec::new(), Some(String::new()));
    while let Some(from) = next {
        let page = client.get(&format!("{USERS}?from={}", escaped(&from)))?;
        users.extend(page["users"].as_array().into_iter().flatten().cloned());
        next = page["next"].as_str().map(str::to_owned);
    }
    if is_earlier_node(endpoint)? {
        eprintln!(
            "note: the node runs release 0.2, where each name in a grant is a plain prefix, except a program's"
        );
    }
    if json {
        return users.iter().try_for_each(|user| print(&format!("{user}\n")));
    }
    let mut rows = vec![["user", "number", "grants", "keys"].map(String::from).to_vec()];
    rows.extend(users.iter().map(row));
    print(&aligned(&rows))
}

fn row(user: &Value) -> Vec<String> {
    let grants: Vec<Grant> = serde_json::from_value(user["grants"].clone()).unwrap_or_default();
    let grants: Vec<String> = grants.iter().map(Grant::to_string).collect();
    let keys: Vec<String> = user["keys"].as_array().into_iter().flatten().map(key).collect();
    [
        user["name"].as_str().unwrap_or_default(),
        &user["number"].to_string(),
        &grants.join(" "),
        &keys.join(", "),
    ]
    .map(plain)
    .to_vec()
}

/// `4be1c07d9a3f5e28 until 2027-03-25T09:00:00Z`.
fn key(key: &Value) -> String {
    ["id", "expires"].iter().filter_map(|name| key[name].as_str()).collect::<Vec<_>>().join(" until ")
}
