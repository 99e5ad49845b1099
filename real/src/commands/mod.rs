//! The commands for clusters, one file each, and what the commands of any service need to reach its nodes.

mod ask;
mod backoff;
mod backup;
mod calibrate;
#[doc(hidden)]
pub mod client;
mod down;
mod events;
mod git;
mod join;
mod key;
mod node;
#[doc(hidden)]
pub mod nodes;
mod recorded;
#[doc(hidden)]
#[doc(hidden)]
pub mod service_names;
#[doc(hidden)]
pub mod sse;
#[doc(hidden)]
pub mod status;
mod tls;
mod token;
pub(crate) mod up;
mod whatif;

#[doc(hidden)]
pub use backoff::Backoff;
use clap::Subcommand;
pub use git::warn_of_git;
pub use node::run_node;
pub use seedbed_framework::Cli;
pub use seedbed_framework::commands::{
    Commands, Done, Heading, Verdict, assignment, print, program, progress, tell,
};

/// Adds the commands that need the real engine to a program.
#[must_use]
pub fn add_to(cli: Cli) -> Cli {
    cli.with_machine_tools(crate::machines::TOOLS)
        .commands::<Measuring>()
        .commands::<OfRecordings>()
        .commands::<OfClusters>()
        .recordings(&recorded::Tools)
}

/// The commands that measure this machine.
#[derive(Debug, Subcommand)]
enum Measuring {
    Calibrate(calibrate::Calibrate),
}

impl Commands for Measuring {
    const HEADING: Heading = Heading::Experiments;

    fn execute(self, _: &Cli) -> Done {
        match self {
            Self::Calibrate(command) => command.execute(),
        }
    }
}

/// The commands that need recordings.
#[derive(Debug, Subcommand)]
enum OfRecordings {
    Whatif(whatif::Whatif),
}

impl Commands for OfRecordings {
    const HEADING: Heading = Heading::FindingBugs;

    fn execute(self, cli: &Cli) -> Done {
        match self {
            Self::Whatif(command) => command.execute(cli.registry()),
        }
    }
}

/// The commands for any cluster.
#[derive(Debug, Subcommand)]
enum OfClusters {
    Up(up::Up),
    Down(down::Down),
    Status(status::Status),
    Events(events::Events),
    Ask(ask::Ask),
    Backup(backup::Backup),
    Restore(backup::Restore),
    Node(node::RunNode),
    Key(key::Key),
    Token(token::Tokens),
    Join(join::Join),
}

impl Commands for OfClusters {
    const HEADING: Heading = Heading::Clusters;

    fn execute(self, cli: &Cli) -> Done {
        if matches!(self, Self::Up(_) | Self::Node(_) | Self::Join(_)) {
            seedbed_library::opaque::check_deployment().map_err(anyhow::Error::msg)?;
        }
        match self {
            Self::Up(command) => command.execute(cli.registry()),
            Self::Down(command) => command.execute(cli.registry()),
            Self::Status(command) => command.execute(),
            Self::Events(command) => command.execute(),
            Self::Ask(command) => command.execute(cli.registry()),
            Self::Backup(command) => command.execute(cli.registry()),
            Self::Restore(command) => command.execute(),
            Self::Node(command) => command.execute(cli.registry()),
            Self::Key(command) => command.execute(),
            Self::Token(command) => command.execute(cli.registry()),
            Self::Join(command) => command.execute(cli.registry()),
        }
    }
}
