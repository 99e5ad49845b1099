//! The commands of the store's operator.

use anyhow::Context;
use clap::Subcommand;
use indicatif::HumanBytes;
use seedbed_contract::settings::Bytes;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::{Endpoint, plain, words};
use seedbed_real::commands::status::aligned;
use seedbed_real::commands::{Done, Verdict, print, program};
use seedbed_transport::http::rest::escaped;
use serde::Deserialize;
use serde_json::{Value, json};

use super::remote::folder;
use crate::health::usage::Usage;

const HEALTH: &str = "/api/v1/storage/health";

#[derive(Debug, Subcommand)]
pub(super) enum Verb {
    /// Print how many chunks have how many good copies, and how far repair is.
    Health {
        #[command(flatten)]
        endpoint: Endpoint,
        /// Print JSON.
        #[arg(long)]
        json: bool,
        /// Also list the files that cannot be read, each with the reason.
        #[arg(long)]
        damaged: bool,
    },
    /// List the quotas, or set that of a folder.
    Quota {
        #[command(flatten)]
        endpoint: Endpoint,
        /// The folder; `/` for the whole store.
        #[arg(requires = "limit")]
        name: Option<String>,
        /// Maximum number of bytes in it, such as 10GiB, or `none`.
        limit: Option<String>,
    },
    /// Change where a node is and how much it stores. Chunks then move by themselves.
    Node {
        #[command(flatten)]
        endpoint: Endpoint,
        /// The node, by its name or as n3.
        node: String,
        /// What may fail together, such as a rack.
        #[arg(long)]
        zone: Option<String>,
        /// Its share of the chunks; 0 empties it.
        #[arg(long)]
        weight: Option<u32>,
        /// Maximum number of bytes on it, such as 500GiB.
        #[arg(long, value_parser = size)]
        capacity: Option<u64>,
    },
    /// Let all nodes verify their chunks now.
    Scrub {
        #[command(flatten)]
        endpoint: Endpoint,
    },
    /// Wrap the keys of all files with the current cluster key.
    Rekey {
        #[command(flatten)]
        endpoint: Endpoint,
    },
}

fn size(text: &str) -> anyhow::Result<u64> {
    text.parse().map(|Bytes(size)| size).map_err(|_| anyhow::anyhow!("expected a size, such as 10GiB"))
}

fn bytes(value: &Value) -> String {
    value.as_u64().map_or("-".into(), |bytes| HumanBytes(bytes).to_string())
}

fn post(endpoint: &Endpoint, route: &str, body: &Value) -> anyhow::Result<()> {
    endpoint.client()?.send(
        Method::POST,
        &format!("/api/v1/storage/{route}"),
        &[("Content-Type", "application/json")],
        &body.to_string(),
    )?;
    Ok(())
}

fn storage_nodes(health: &Value) -> impl Iterator<Item = &Value> {
    health["nodes"].as_array().into_iter().flatten()
}

/// The number of the node that an operator means.
fn number_of(endpoint: &Endpoint, text: &str) -> anyhow::Result<Value> {
    if let Ok(number) = seedbed_system_log::commands::node(text) {
        return Ok(number.into());
    }
    let health = endpoint.client()?.get(HEALTH)?;
    let named: Vec<&Value> = storage_nodes(&health).filter(|node| node["name"] == text).collect();
    match named[..] {
        [node] => Ok(node["node"].clone()),
        _ => anyhow::bail!("expected a node, such as n3, or a name that `{} files health` shows", program()),
    }
}

/// The name of the node with this number, or `n3` if it has none of its own.
fn name_of(health: &Value, number: &Value) -> String {
    let name =
        storage_nodes(health).find(|node| node["node"] == *number).and_then(|node| node["name"].as_str());
    match name {
        Some(name) if storage_nodes(health).filter(|node| node["name"] == name).count() == 1 => plain(name),
        _ => format!("n{number}"),
    }
}

impl Verb {
    pub(super) fn execute(&self) -> Done {
        match self {
            Self::Health { endpoint, json, damaged } => return health(endpoint, *json, *damaged),
            Self::Quota { endpoint, name, limit } => {
                if let Some(name) = name {
                    let limit = limit.as_deref().filter(|limit| *limit != "none").map(size).transpose()?;
                    post(endpoint, "quotas", &json!({ "folder": folder(name), "limit": limit }))?;
                }
                for quota in endpoint.client()?.get("/api/v1/storage/quotas")?["quotas"]
                    .as_array()
                    .into_iter()
                    .flatten()
                {
                    print(&format!(
                        "/{}: {} of {}\n",
                        plain(&words(&quota["folder"])),
                        bytes(&quota["used"]),
                        bytes(&quota["limit"])
                    ))?;
                }
            }
            Self::Node { endpoint, node, zone, weight, capacity } => post(
                endpoint,
                "nodes",
                &json!({ "node": number_of(endpoint, node)?, "zone": zone, "weight": weight, "capacity": capacity }),
            )?,
            Self::Scrub { endpoint } => post(endpoint, "scrub", &json!({}))?,
            Self::Rekey { endpoint } => {
                let (client, mut page, mut changed) = (endpoint.client()?, json!({ "next": "" }), 0);
                while let Some(from) = page["next"].as_str() {
                    page =
                        client.post(&format!("/api/v1/storage/rekey?from={}", escaped(from)), &json!({}))?;
                    changed += page["changed"].as_u64().unwrap_or_default();
                }
                print(&format!("files that had an earlier key: {changed}\n"))?;
            }
        }
        Ok(Verdict::Holds)
    }
}

fn health(endpoint: &Endpoint, is_json: bool, lists_damaged: bool) -> Done {
    let client = endpoint.client()?;
    let mut health = client.get(HEALTH)?;
    let mut damaged = Vec::new();
    if lists_damaged {
        let mut page = json!({ "next": "" });
        while let Some(from) = page["next"].as_str() {
            page = client.get(&format!("/api/v1/storage/damaged?from={}", escaped(from)))?;
            damaged.extend(page["files"].as_array().into_iter().flatten().cloned());
        }
        health["damaged_files"] = damaged.clone().into();
    }
    if is_json {
        print(&format!("{health}\n"))?;
    } else {
        print(&described(&health)?)?;
        if lists_damaged {
            print(&listed(&health, &damaged))?;
        }
    }
    let is_well = matches!(health["state"].as_str(), Some("healthy" | "migrating")) && damaged.is_empty();
    Ok(if is_well { Verdict::Holds } else { Verdict::Violated })
}

/// A line for each file that cannot be read.
fn listed(health: &Value, damaged: &[Value]) -> String {
    let mut text = format!("\nfiles that cannot be read: {}\n", damaged.len());
    for file in damaged {
        let nodes = file["nodes"].as_array().into_iter().flatten().map(|node| name_of(health, node));
        let reason = match file["damage"].as_str() {
            Some("undecryptable") => "no cluster key opens it".into(),
            Some("lost") => "no node has a copy of a chunk".into(),
            Some("unreachable") => format!("a chunk is only on {}", nodes.collect::<Vec<_>>().join(" ")),
            _ => words(&file["damage"]),
        };
        text += &format!("{}: {}\n", plain(file["name"].as_str().unwrap_or_default()), plain(&reason));
    }
    text
}

fn described(health: &Value) -> anyhow::Result<String> {
    let usage = Usage::deserialize(health).context("cannot read the node's report")?;
    let mut text = format!(
        "{}; files: {} ({})\n{}\n",
        plain(&words(&health["state"])),
        health["files"],
        bytes(&health["bytes"]),
        plain(&usage.to_string())
    );
    let counts = health["chunks_by_copies"].as_array().map_or(&[][..], Vec::as_slice);
    for (copies, chunks) in counts.iter().enumerate().rev().filter(|(_, chunks)| **chunks != 0) {
        text += &format!("chunks with {copies} of {} good copies: {chunks}\n", counts.len() - 1);
    }
    if let Some(problem) = health["write_problem"].as_str() {
        text += &format!("files cannot be written, because {}\n", plain(problem));
    } else if health["write_quorum"] == 1 {
        text += "writes are acknowledged with one copy\n";
    }
    for node in storage_nodes(health).filter(|node| node["full"] == true) {
        text += &format!("{} has no room for new chunks\n", name_of(health, &node["node"]));
    }
    let undecryptable = health["undecryptable_files"].as_u64().unwrap_or_default();
    if undecryptable > 0 {
        text += &format!(
            "files that no cluster key opens: {undecryptable}; add the earlier key to `cluster-key`, and restart the nodes\n"
        );
    }
    if health["state"] == "unavailable" && health["damaged_files"].is_null() {
        text += &format!("`{} files health --damaged` lists the files that cannot be read\n", program());
    }
    if health["missing_bytes"] != 0 || health["misplaced"] != 0 {
        let left = health["remaining_s"]
            .as_u64()
            .map_or("repair needs more nodes or room".into(), |seconds| format!("about {seconds} s left"));
        text += &format!(
            "missing: {}; misplaced chunks: {}; copies under way: {}; {left}\n",
            bytes(&health["missing_bytes"]),
            health["misplaced"],
            health["copying"]
        );
    }
    let mut rows = vec![
        ["node", "state", "zone", "weight", "chunks", "damaged", "used", "of"].map(String::from).to_vec(),
    ];
    for node in storage_nodes(health) {
        let mut row = vec![name_of(health, &node["node"])];
        row.extend(
            ["state", "zone", "weight", "chunks", "damaged"]
                .map(|name| if node[name].is_null() { "-".into() } else { plain(&words(&node[name])) }),
        );
        row.extend([bytes(&node["bytes"]), bytes(&node["limit_bytes"])]);
        rows.push(row);
    }
    Ok(format!("{text}\n{}", aligned(&rows)))
}
