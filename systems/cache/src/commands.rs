//! `seedbed cache`: purges and the state of the edge cache.

use std::time::Duration;

use clap::{Args, Subcommand};
use seedbed_real::commands::client::Endpoints;
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::status::listed;
use seedbed_real::commands::{Done, Verdict, print};
use serde_json::json;

/// More than the longest lease.
const PATIENCE: Duration = Duration::from_secs(80);

/// Purge the HTTP cache of a cloud, or show its state.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed up cloud --detach --set service.cache.origin=http://127.0.0.1:8000
  export SEEDBED_API=http://127.0.0.1:7500 SEEDBED_TOKEN_FILE=.seedbed/cloud/token
  seedbed cache status
  seedbed cache purge /index.html '/images/*' news

Exit codes:
  0  done
  1  the purge is not complete, because no majority of the voters answers
  2  the request is invalid, or no node can be reached")]
pub struct Cache {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Show the address, content and hits of each node.
    Status {
        #[command(flatten)]
        endpoints: Endpoints,
    },
    /// Remove responses. The command returns when no node can serve them any more.
    Purge {
        #[command(flatten)]
        endpoints: Endpoints,
        /// A path, which begins with `/`; a prefix, which also ends with `*`; or a tag.
        #[arg(required = true, value_name = "PATH|PREFIX|TAG")]
        targets: Vec<String>,
        /// Take all targets as tags, also those with a slash.
        #[arg(long)]
        tag: bool,
    },
}

/// A tag that nothing has would be purged without an effect, so what looks like a mistaken path is refused.
fn kind(target: &str) -> anyhow::Result<(&str, &str)> {
    let start = target.strip_suffix('*').unwrap_or(target);
    match (target.starts_with('/'), start == target) {
        (true, is_whole) if !start.contains('*') => Ok((if is_whole { "path" } else { "prefix" }, start)),
        (false, _) if !target.contains(['*', '/']) => Ok(("tag", target)),
        _ => anyhow::bail!(
            "expected a path such as /a.png, a prefix such as '/images/*', or a tag (with a slash: --tag)"
        ),
    }
}

impl Cache {
    pub(crate) fn execute(&self) -> Done {
        match &self.verb {
            Verb::Status { endpoints } => {
                let fields = ["node", "address", "leased", "keys", "bytes", "requests", "hits", "fetches"];
                print(&listed(&Nodes::new(endpoints)?.get("/api/v1/cache")?["nodes"], &fields))?;
            }
            Verb::Purge { endpoints, targets, tag } => {
                let targets =
                    targets.iter().map(|target| if *tag { Ok(("tag", &**target)) } else { kind(target) });
                let targets = targets.collect::<anyhow::Result<Vec<_>>>()?;
                let mut nodes = Nodes::new(endpoints)?.within(PATIENCE);
                for (kind, text) in targets {
                    nodes.ask(|client| {
                        client.send(
                            seedbed_real::commands::client::Method::POST,
                            "/api/v1/cache/purges",
                            &[("Content-Type", "application/json")],
                            &json!({ kind: text }).to_string(),
                        )
                    })?;
                    print(&format!("purged the {kind} {text}\n"))?;
                }
            }
        }
        Ok(Verdict::Holds)
    }
}
