//! `seedbed kv`: replicated keys and values, over the HTTP API of any node.

mod lock;

use std::fs;
use std::io::{Read, Write};
use std::path::PathBuf;

use anyhow::Context;
use clap::{Args, Subcommand};
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::condition;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::client::{Endpoints, plain};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::sse::{self, Message};
use seedbed_real::commands::{Done, Verdict, print};
use seedbed_transport::http::rest::escaped;
use serde_json::Value;

/// Read, write, watch and lock keys of a replicated store.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Kv {
    #[command(subcommand)]
    verb: Verb,
}

const EXAMPLES: &str = "Examples, with the three nodes that `seedbed up kv --detach` starts:
  export SEEDBED_API=http://127.0.0.1:7400 SEEDBED_TOKEN_FILE=.seedbed/kv/token
  seedbed kv put colour blue
  seedbed kv get colour
  seedbed kv put colour red --expect 17
  seedbed kv list --prefix co
  seedbed kv watch --prefix co
  seedbed kv lock nightly -- ./backup.sh
  seedbed kv holder nightly

With several nodes, as in --api http://127.0.0.1:7400 --api http://127.0.0.1:7401, the next one is asked if one
is down.

Exit codes:
  0  done
  1  there is no such key, it has another version, or no majority of the nodes answers
  2  the request is invalid, or no node can be reached";

#[derive(Debug, Subcommand)]
enum Verb {
    /// Set the value of a key, and print its new version.
    Put(Put),
    /// Print the value of a key, byte for byte.
    Get(Get),
    /// Delete a key.
    Delete(Delete),
    /// Print keys and values in alphabetical order, one per line.
    List(List),
    /// Print changes of keys as they happen, until Ctrl-C.
    Watch(Watch),
    /// Run a command while holding a lock that only one process has at a time.
    Lock(lock::Lock),
    /// Print who holds a lock: the machine, the process ID and the fencing token.
    Holder(lock::Holder),
    /// Run the command of `lock`, and end it in time. Only `lock` starts this.
    #[command(hide = true)]
    Watchdog,
}

#[derive(Args, Debug)]
struct Put {
    #[command(flatten)]
    endpoints: Endpoints,
    /// The key.
    key: String,
    /// The value. Put `--` before one that begins with `-` and is not a number. Default: standard input.
    #[arg(conflicts_with = "file")]
    value: Option<String>,
    /// Read the value from this file.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Set the value only if the key has this version; 0 stands for a key that does not exist.
    #[arg(long, value_name = "VERSION")]
    expect: Option<u64>,
}

#[derive(Args, Debug)]
struct Get {
    #[command(flatten)]
    endpoints: Endpoints,
    /// The key.
    key: String,
    /// Let the node answer from its own copy, which may be old. That works without a majority of the nodes.
    #[arg(long)]
    stale: bool,
}

#[derive(Args, Debug)]
struct Delete {
    #[command(flatten)]
    endpoints: Endpoints,
    /// The key.
    key: String,
    /// Delete the key only if it has this version.
    #[arg(long, value_name = "VERSION")]
    expect: Option<u64>,
}

#[derive(Args, Debug)]
struct List {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Only keys with this prefix.
    #[arg(long, default_value = "")]
    prefix: String,
    /// Print JSON, one key per line, with versions.
    #[arg(long)]
    json: bool,
}

#[derive(Args, Debug)]
struct Watch {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Only keys with this prefix.
    #[arg(long, default_value = "")]
    prefix: String,
    /// Begin after this version. Default: from now on.
    #[arg(long, value_name = "VERSION")]
    after: Option<u64>,
    /// Print JSON, one change per line.
    #[arg(long)]
    json: bool,
}

/// The path of a key.
fn path(key: &str) -> String {
    format!("/api/v1/kv/{}", escaped(key))
}

impl Kv {
    pub(crate) fn execute(&self) -> Done {
        settle(match &self.verb {
            Verb::Put(put) => put.execute(),
            Verb::Get(get) => get.execute(),
            Verb::Delete(delete) => delete.execute(),
            Verb::List(list) => list.execute(),
            Verb::Watch(watch) => watch.execute(),
            Verb::Lock(lock) if !lock::watchdog::is_this_process() => lock.execute(),
            Verb::Lock(_) | Verb::Watchdog => lock::watchdog::execute(),
            Verb::Holder(holder) => holder.execute(),
        })
    }
}

impl Put {
    fn execute(&self) -> Done {
        let value = match (&self.value, &self.file) {
            (Some(value), _) => value.clone().into_bytes(),
            (None, Some(file)) => {
                fs::read(file).with_context(|| format!("cannot read {}", file.display()))?
            }
            (None, None) => {
                let mut value = Vec::new();
                std::io::stdin().lock().read_to_end(&mut value).context("cannot read standard input")?;
                value
            }
        };
        let condition = condition(self.expect);
        let headers: Vec<(&str, &str)> =
            condition.iter().map(|(name, value)| (*name, value.as_str())).collect();
        let mut nodes = Nodes::new(&self.endpoints)?;
        let answer = nodes.change(Method::PUT, &path(&self.key), &headers, &value)?;
        print(&format!("{}\n", answer.json()?["version"]))?;
        Ok(Verdict::Holds)
    }
}

impl Get {
    fn execute(&self) -> Done {
        let query = if self.stale { "?stale=true" } else { "" };
        let path = format!("{}{query}", path(&self.key));
        let value = Nodes::new(&self.endpoints)?.ask(|client| client.download(&path))?;
        std::io::stdout().lock().write_all(&value).context("cannot write to standard output")?;
        Ok(Verdict::Holds)
    }
}

impl Delete {
    fn execute(&self) -> Done {
        let condition = condition(self.expect);
        let headers: Vec<(&str, &str)> =
            condition.iter().map(|(name, value)| (*name, value.as_str())).collect();
        Nodes::new(&self.endpoints)?.change(Method::DELETE, &path(&self.key), &headers, &[])?;
        Ok(Verdict::Holds)
    }
}

/// The current version of the store. A user can learn it only by asking for keys that a grant covers.
fn store_version(nodes: &mut Nodes, prefix: &str) -> anyhow::Result<u64> {
    let page = nodes.get(&format!("/api/v1/kv?limit=1&prefix={}", escaped(prefix)))?;
    page["version"]
        .as_u64()
        .with_context(|| format!("{} answers without the version of the store", nodes.base()))
}

/// A key or a change as a line: a value that is not text is in Base64.
fn line(item: &Value, json: bool) -> String {
    if json {
        return format!("{item}\n");
    }
    let key = plain(item["key"].as_str().unwrap_or_default());
    let value = match (item["value"].as_str(), item["base64"].as_str()) {
        (Some(value), _) => plain(value),
        (None, Some(value)) => format!("base64:{value}"),
        (None, None) => return format!("{key}\tdeleted\n"),
    };
    format!("{key}\t{value}\n")
}

impl List {
    fn execute(&self) -> Done {
        let mut nodes = Nodes::new(&self.endpoints)?;
        let mut after = String::new();
        loop {
            let path = format!("/api/v1/kv?limit=1000&prefix={}{after}", escaped(&self.prefix));
            let page = nodes.ask(|client| client.get(&path))?;
            for item in page["items"].as_array().into_iter().flatten() {
                print(&line(item, self.json))?;
            }
            match page["next"].as_str() {
                Some(next) => after = format!("&after={}", escaped(next)),
                None => return Ok(Verdict::Holds),
            }
        }
    }
}

/// The time between two attempts that no node answers.
const RECONNECT: std::time::Duration = std::time::Duration::from_millis(500);

impl Watch {
    fn execute(&self) -> Done {
        let mut nodes = Nodes::new(&self.endpoints)?;
        let mut after = match self.after {
            Some(after) => after,
            None => store_version(&mut nodes, &self.prefix)?,
        };
        // An address that never answers is a mistake, and no outage.
        let (mut has_begun, mut is_cut_off) = (false, false);
        loop {
            let path = format!("/api/v1/kv-changes?prefix={}&after={after}", escaped(&self.prefix));
            let mut stream = match nodes.ask(|client| client.stream(&path)) {
                Err(error) if has_begun && error.is_transient() => {
                    if !std::mem::replace(&mut is_cut_off, true) {
                        eprintln!("waiting for the cluster, to continue after version {after}: {error}");
                    }
                    std::thread::sleep(RECONNECT);
                    continue;
                }
                stream => stream?,
            };
            (has_begun, is_cut_off) = (true, false);
            // The stream may break. Another node continues after the last version.
            while let Ok(Some(Message { data, event, id })) = sse::next(&mut stream) {
                let Ok(change) = serde_json::from_str::<Value>(&data) else { continue };
                if event == "end" {
                    match nodes.ended(&change) {
                        // No node knows all changes since then.
                        gone if gone.status == Some(410) => return Err(gone.into()),
                        _ => break,
                    }
                }
                after = id.and_then(|id| id.parse().ok()).unwrap_or(after);
                print(&line(&change, self.json))?;
            }
            nodes.turn();
        }
    }
}
