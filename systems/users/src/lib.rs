//! The users of a cloud: the registration of the protocol `access`, its REST resources and its command.

pub mod commands;
pub mod encryption;
pub mod rest;

use std::sync::LazyLock;

use clap::Subcommand;
use seedbed_core_users::{Access, NAME};
use seedbed_real::Registration;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_runner::registry::Registry;
use seedbed_system_log::hook::{LogAccess, ReplicatedLog};

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = include_str!("page.js");

/// The REST resource for the members of the log.
const VOTERS: &str = "/api/v1/access/voters";

static LOG: LazyLock<ReplicatedLog> = LazyLock::new(|| LogAccess::<Access, _>::machine().at(VOTERS));

/// Adds `access` to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    Registration::default()
        .resources(rest::resources())
        .views(VIEWS)
        .operations(&*LOG)
        .alias("users")
        .add_to(registry, NAME)
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    User(commands::Users),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Services;

    fn execute(self, cli: &Cli) -> Done {
        match self {
            Self::User(command) => command.execute(cli.registry()),
        }
    }
}
