//! A cloud on several machines: how it is founded, how its members change, its backups and its audit log.
//!
//! This crate has no protocol. It works on all services of a cloud at once. `node` is the part inside each running node, and
//! `commands` the part that an operator types. Nodes reach each other's HTTP APIs at their ports for peers, with their node keys.

mod backup;
mod commands;
mod credentials;
mod files;
mod logs;
mod node;
mod rescue;

use clap::Subcommand;
use seedbed_real::commands::{Cli, Commands, Done, Heading};

/// Gives each node of a cloud that this process runs the routes under `/api/v1/cloud`, and an audit log.
pub fn extend_nodes() {
    seedbed_real::deploy::extend_clouds(&node::Extender);
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    Cloud(commands::Cloud),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Clusters;

    fn execute(self, cli: &Cli) -> Done {
        match self {
            Self::Cloud(command) => command.execute(cli.registry()),
        }
    }
}
