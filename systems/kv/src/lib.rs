//! Replicated keys and values: the registration of the protocol `kv`, its REST resources and its command.

mod commands;
pub mod health;
mod lock;
pub mod rest;

// For the elections of `seedbed-embed`.
#[doc(hidden)]
pub use lock::{Failure, Held, Holder, Lock, LockError, LockStore, Reply, Request};

use std::sync::LazyLock;

use clap::Subcommand;
use seedbed_core_kv::Kv;
use seedbed_real::Registration;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_real::deploy::{LogHook, Operations};
use seedbed_runner::registry::Registry;
use seedbed_system_log::hook::{LogAccess, ReplicatedLog};
use seedbed_transport::http::verdict::Examiner;

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = include_str!("page.js");

/// The REST resource for the members of the log.
const VOTERS: &str = "/api/v1/voters";

static LOG: LazyLock<ReplicatedLog> = LazyLock::new(|| LogAccess::<Kv, _>::machine().at(VOTERS));

/// Adds `kv` to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    Registration::default()
        .resources(rest::resources())
        .views(VIEWS)
        .operations(&KvOperations)
        .add_to(registry, "kv")
}

struct KvOperations;

impl Operations for KvOperations {
    fn log(&self) -> Option<&dyn LogHook> {
        Some(&*LOG)
    }

    fn examiner(&self) -> Option<Examiner> {
        Some(health::examine)
    }
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    Kv(commands::Kv),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Services;

    fn execute(self, _: &Cli) -> Done {
        match self {
            Self::Kv(command) => command.execute(),
        }
    }
}
