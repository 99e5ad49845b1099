//! `seedbed members`: who replicates the log of a running cluster.

use clap::{Args, Subcommand};
use seedbed_real::commands::client::{Client, Endpoint, settle};
use seedbed_real::commands::status::aligned;
use seedbed_real::commands::{Done, Verdict, print, service_names};
use seedbed_runner::registry::Registry;
use serde_json::{Value, json};

use crate::hook::ReplicatedLog;
use crate::names::Names;
use crate::voters::path_of;

const DEFAULT_SERVICE: &str = "kv";

/// List, add and remove the members of a running replicated log.
#[derive(Args, Debug)]
#[command(after_help = "Examples, with the nodes that `seedbed up kv --detach` starts:
  export SEEDBED_API=http://127.0.0.1:7400 SEEDBED_TOKEN_FILE=.seedbed/kv/token
  seedbed members list
  seedbed members remove n2 --force
  seedbed members add n2
  seedbed members lead n1

Exit codes:
  0  done
  1  the change did not end in time, another one is under way, or too few voters would work
  2  the request is invalid, or the node cannot be reached")]
pub struct Members {
    #[command(subcommand)]
    verb: Verb,
    /// In a cloud: the service whose log is meant: kv, users, files, cache, functions, tasks, or your own protocol. Default: `kv`.
    #[arg(long, global = true, value_name = "NAME")]
    service: Option<String>,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Print the members, the leader, and how much of the log each one has.
    List {
        #[command(flatten)]
        endpoint: Endpoint,
        /// Print JSON.
        #[arg(long)]
        json: bool,
    },
    /// Let a node of the cluster replicate the log. It gets a vote once it has caught up.
    Add {
        #[command(flatten)]
        endpoint: Endpoint,
        /// The node, such as n3, or the name of its machine.
        node: String,
        /// Give the node no vote.
        #[arg(long)]
        learner: bool,
        /// Continue although the next failure would stop the log.
        #[arg(long, requires = "learner")]
        force: bool,
    },
    /// Take a node out of the log. It stays in the cluster, and forwards requests.
    Remove {
        #[command(flatten)]
        endpoint: Endpoint,
        /// The node, such as n3, or the name of its machine.
        node: String,
        /// Continue although the next failure would stop the log.
        #[arg(long)]
        force: bool,
    },
    /// Transfer leadership to a voter, for example before the machine of the leader is stopped.
    Lead {
        #[command(flatten)]
        endpoint: Endpoint,
        /// The node, such as n3, or the name of its machine.
        node: String,
    },
}

/// A node as people write it: `n3` or `3`.
pub fn node(text: &str) -> Result<u32, String> {
    text.strip_prefix('n').unwrap_or(text).parse().map_err(|_| "expected a node, such as n3".to_owned())
}

impl Members {
    pub(crate) fn execute(&self, registry: &Registry) -> Done {
        let path = match self.protocol(registry) {
            Ok(protocol) => voters_path(registry, &protocol)?,
            Err(error) => return settle(Err(error)),
        };
        settle(match &self.verb {
            Verb::List { endpoint, json } => list(endpoint, path, *json),
            Verb::Add { endpoint, node, learner: false, .. } => change(endpoint, path, "add", node, false),
            Verb::Add { endpoint, node, force, .. } => change(endpoint, path, "add_learner", node, *force),
            Verb::Remove { endpoint, node, force } => change(endpoint, path, "remove", node, *force),
            Verb::Lead { endpoint, node } => lead(endpoint, path, node),
        })
    }

    /// The stored name of the protocol that `--service` means.
    fn protocol(&self, registry: &Registry) -> anyhow::Result<String> {
        let (Verb::List { endpoint, .. }
        | Verb::Add { endpoint, .. }
        | Verb::Remove { endpoint, .. }
        | Verb::Lead { endpoint, .. }) = &self.verb;
        let Some(service) = self.service.as_deref() else {
            return Ok(only_log(endpoint, registry).unwrap_or_else(|| DEFAULT_SERVICE.to_owned()));
        };
        let stored = match service {
            name if registry.find(name).is_some() => registry.stored_name(name),
            // A program without the built-in systems has not registered their aliases.
            "tasks" => "scheduler",
            "functions" => "services",
            "users" => "access",
            name => name,
        };
        if stored == service {
            return Ok(stored.to_owned());
        }
        // The cloud may have a service of that name with another protocol.
        Ok(service_names::protocols(endpoint)?.remove(service).unwrap_or_else(|| stored.to_owned()))
    }
}

/// The protocol of a node outside a cloud, if it has a log. If the node does not tell, the request that follows reports why.
fn only_log(endpoint: &Endpoint, registry: &Registry) -> Option<String> {
    let status = endpoint.client().ok()?.get("/api/v1/status").ok()?;
    let protocol = status["protocol"].as_str()?;
    ReplicatedLog::of(registry, protocol).map(|_| protocol.to_owned())
}

fn voters_path(registry: &Registry, protocol: &str) -> anyhow::Result<&'static str> {
    if let Some(log) = ReplicatedLog::of(registry, protocol) {
        return Ok(log.voters_path());
    }
    // A program without the built-in systems can still be the client of a cloud that has them.
    if protocol == DEFAULT_SERVICE || path_of(protocol) != path_of(DEFAULT_SERVICE) {
        return Ok(path_of(protocol));
    }
    let known: Vec<_> = registry.names().filter(|name| ReplicatedLog::of(registry, name).is_some()).collect();
    anyhow::bail!(
        "{protocol:?} registers no log in this program: for --service, choose one of {}",
        known.join(", ")
    )
}

fn list(endpoint: &Endpoint, path: &str, json: bool) -> Done {
    let client = endpoint.client()?;
    let group = client.get(path)?;
    print(&if json {
        format!("{group}\n")
    } else {
        table(&group, &Names::fetch(&client).unwrap_or_default())
    })?;
    Ok(Verdict::Holds)
}

fn change(endpoint: &Endpoint, path: &str, action: &str, node: &str, force: bool) -> Done {
    let client = endpoint.client()?;
    let mut body = json!({ action: number_of(&client, node)? });
    if force {
        body["force"] = true.into();
    }
    let group = client.post(path, &body)?;
    print(&table(&group, &Names::fetch(&client).unwrap_or_default()))?;
    Ok(Verdict::Holds)
}

fn lead(endpoint: &Endpoint, path: &str, node: &str) -> Done {
    let client = endpoint.client()?;
    let number = number_of(&client, node)?;
    client.post(path, &json!({ "lead": number }))?;
    print(&format!("{} takes over\n", Names::fetch(&client).unwrap_or_default().label(number)))?;
    Ok(Verdict::Holds)
}

fn number_of(client: &Client, text: &str) -> anyhow::Result<u32> {
    node(text).or_else(|_| Names::fetch(client)?.find(text))
}

/// The members as lines.
fn table(group: &Value, names: &Names) -> String {
    let committed = group["committed"].as_u64().unwrap_or_default();
    let row = |member: &Value| {
        let role = match (member["node"] == group["leader"], &member["votes"], &member["joining"]) {
            (true, ..) => "leader",
            (_, Value::Bool(true), _) => "voter",
            (.., Value::Bool(true)) => "joining",
            _ => "learner",
        };
        let behind = member["stored"]
            .as_u64()
            .map_or_else(|| "unknown".to_owned(), |stored| committed.saturating_sub(stored).to_string());
        vec![names.label(member["node"].as_u64().unwrap_or_default() as u32), role.into(), behind]
    };
    let rows = group["members"].as_array().into_iter().flatten().map(row);
    let head = ["node", "role", "entries behind"].map(String::from).to_vec();
    aligned(&std::iter::once(head).chain(rows).collect::<Vec<_>>())
}
