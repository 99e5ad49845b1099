//! Replicated documents: the registration of the protocol `documents`, its REST resources and its command.

mod commands;
pub mod rest;

use clap::Subcommand;
use seedbed_loop_documents as _; // Only a crate that is named lends its optimised code.
use seedbed_real::Registration;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_real::deploy::Operations;
use seedbed_runner::registry::Registry;

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = include_str!("page.js");

/// Adds `documents` to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    Registration::default()
        .resources(rest::resources())
        .views(VIEWS)
        .operations(&DocumentsOperations)
        .add_to(registry, "documents")
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    Docs(commands::Docs),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Services;

    fn execute(self, _: &Cli) -> Done {
        match self {
            Self::Docs(command) => command.execute(),
        }
    }
}

struct DocumentsOperations;

impl Operations for DocumentsOperations {
    /// The replicas would keep all tombstones for a node that never comes back.
    fn forgets_revoked_members(&self) -> bool {
        true
    }
}
