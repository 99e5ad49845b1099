//! Functions: the registration of the protocol `services`, its REST resources, its commands, and what runs a function.

mod commands;
pub mod rest;

use clap::Subcommand;
use seedbed_contract::Protocol;
use seedbed_core_functions::{FunctionNode, NAME};
use seedbed_real::Registration;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_real::deploy::{Operations, StoredService, StoredVoters};
use seedbed_runner::run::Registry;
use seedbed_runtime::store::StoreError;
use seedbed_system_log::stored::stored_voters;

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = include_str!("page.js");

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
        .operations(&FunctionOperations)
        .add_to(registry, NAME)
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    #[command(alias = "service")]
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

struct FunctionOperations;

impl Operations for FunctionOperations {
    fn voters(&self, stored: &StoredService) -> Result<Option<StoredVoters>, StoreError> {
        stored_voters::<<FunctionNode as Protocol>::Record, _>(stored, Some)
    }
}
