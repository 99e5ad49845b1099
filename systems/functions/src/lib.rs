//! Functions: the registration of the protocol `services`, its REST resources, its commands, and what runs a function.

mod commands;
pub mod rest;

use std::sync::LazyLock;

use clap::Subcommand;
use seedbed_core_functions::{FunctionNode, NAME};
use seedbed_real::Registration;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_runner::registry::Registry;
use seedbed_system_log::hook::{LogAccess, ReplicatedLog};

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = include_str!("page.js");

/// The REST resource for the members of the log.
const VOTERS: &str = "/api/v1/calls/voters";

static LOG: LazyLock<ReplicatedLog> =
    LazyLock::new(|| LogAccess::<FunctionNode, _>::embedded(Some).at(VOTERS));

/// Adds `services` with the built-in functions to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    register_with(registry, rest::Functions::default())
}

/// Adds `services` with these functions to a registry.
#[must_use]
#[inline(never)]
pub fn register_with(registry: Registry, functions: rest::Functions) -> Registry {
    Registration::default()
        .resources(rest::resources())
        .views(VIEWS)
        .jobs(functions.jobs())
        .operations(&*LOG)
        .alias("functions")
        .add_to(registry, NAME)
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    Function(commands::function::Function),
    Call(commands::call::Call),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Services;

    fn execute(self, _: &Cli) -> Done {
        match self {
            Self::Function(command) => settle(command.execute()),
            Self::Call(command) => settle(command.execute()),
        }
    }
}
