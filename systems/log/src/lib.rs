//! What all systems on a replicated log share: the hook that registers it, the REST resource and the command for its members, and
//! a reader of its stores.

mod asking;
pub mod commands;
pub mod guard;
pub mod hook;
mod names;
pub mod stored;
pub mod voters;

use clap::Subcommand;
use seedbed_real::commands::{Cli, Commands, Done, Heading};

pub use asking::ask_log;

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    Members(commands::Members),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Clusters;

    fn execute(self, cli: &Cli) -> Done {
        match self {
            Self::Members(command) => command.execute(cli.registry()),
        }
    }
}
