//! `seedbed function`: the directory of functions.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use seedbed_core_tasks::call::MODULE_BYTES_MAX;
use seedbed_real::commands::client::Endpoint;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::status::listed;
use seedbed_real::commands::{Done, Verdict, print};
use seedbed_transport::http::rest::escaped;

/// Manage the functions that `seedbed call` runs.
#[derive(Args, Debug)]
#[command(after_help = "Examples, with the nodes that `seedbed up cloud --detach` starts:
  export SEEDBED_API=http://127.0.0.1:7500 SEEDBED_TOKEN_FILE=.seedbed/cloud/token
  seedbed function add backwards backwards.wasm --repeatable
  seedbed function list
  seedbed function status

Exit codes:
  0  done
  1  there is no such function, or the directory is full
  2  the request is invalid, or no node can be reached")]
pub struct Function {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Add or replace a function.
    Add {
        #[command(flatten)]
        endpoint: Endpoint,
        /// Its name.
        name: String,
        /// Its WebAssembly module.
        module: PathBuf,
        /// Run a call again if its node is lost.
        #[arg(long)]
        repeatable: bool,
        /// The longest time of a call, up to 50 s.
        #[arg(long, value_name = "TIME", default_value = "10s", value_parser = humantime::parse_duration)]
        time: Duration,
        /// Its memory in MiB, up to 1024.
        #[arg(long, value_name = "MIB", default_value_t = 64)]
        memory: u32,
        /// Its instructions.
        #[arg(long, value_name = "N", default_value_t = 10_000_000_000)]
        fuel: u64,
    },
    /// Remove a function.
    Remove {
        #[command(flatten)]
        endpoint: Endpoint,
        /// Its name.
        name: String,
    },
    /// List the functions.
    List {
        #[command(flatten)]
        endpoint: Endpoint,
    },
    /// Show the load, the calls and the latency of each node.
    Status {
        #[command(flatten)]
        endpoint: Endpoint,
    },
}

pub(super) fn path(name: &str) -> String {
    format!("/api/v1/services/{}", escaped(name))
}

impl Function {
    pub(crate) fn execute(&self) -> Done {
        match &self.verb {
            Verb::Add { endpoint, name, module, repeatable, time, memory, fuel } => {
                let limits =
                    format!("time_ms={}&memory={}&fuel={fuel}", time.as_millis(), u64::from(*memory) << 20);
                let module = crate::commands::call::read(Some(module), MODULE_BYTES_MAX)?;
                endpoint.client()?.send_bytes(
                    Method::PUT,
                    &format!("{}?repeatable={repeatable}&{limits}", path(name)),
                    &[],
                    &module,
                )?;
            }
            Verb::Remove { endpoint, name } => {
                _ = endpoint.client()?.send(Method::DELETE, &path(name), &[], "")?
            }
            Verb::List { endpoint } => print(&listed(
                &endpoint.client()?.get("/api/v1/services")?["services"],
                &["name", "repeatable", "module"],
            ))?,
            Verb::Status { endpoint } => {
                print(&listed(
                    &endpoint.client()?.get("/api/v1/calls")?["nodes"],
                    &["node", "load", "accepted", "completed", "failed", "mean_ms"],
                ))?;
            }
        }
        Ok(Verdict::Holds)
    }
}
