//! Files and shares: the registration of the protocol `files`, its REST resources and its commands.

mod commands;
mod content;
pub mod health;
mod operations;
pub mod rest;
mod s3;

use std::sync::LazyLock;

use clap::Subcommand;
use seedbed_loop_files as _; // Only a crate that is named lends its optimised code.
use seedbed_real::Registration;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_runner::registry::Registry;
use seedbed_system_log::hook::{LogAccess, ReplicatedLog};

pub use content::crypto::key_of_file;
pub use health::usage::{Usage, usage};

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = concat!(
    include_str!("page.js"),
    include_str!("batches.js"),
    include_str!("changes.js"),
    include_str!("uploads.js"),
    include_str!("copies.js"),
    include_str!("preview.js"),
    include_str!("shares.js"),
);

/// The REST resource for the members of the log.
const VOTERS: &str = "/api/v1/storage/voters";

static LOG: LazyLock<ReplicatedLog> =
    LazyLock::new(|| LogAccess::<seedbed_core_files::Files, _>::embedded(operations::of_log).at(VOTERS));

/// Adds `files` to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    Registration::default()
        .resources(rest::resources())
        .views(VIEWS)
        .operations(&operations::FilesOperations)
        .add_to(registry, seedbed_core_files::NAME)
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    Files(commands::files::Files),
    Share(commands::files::Share),
    Shares(commands::files::Shares),
    View(commands::view::View),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Services;

    fn execute(self, _: &Cli) -> Done {
        match self {
            Self::Files(command) => command.execute(),
            Self::Share(command) => settle(command.execute()),
            Self::Shares(command) => settle(command.execute()),
            Self::View(command) => settle(command.execute()),
        }
    }
}
