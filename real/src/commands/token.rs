//! `seedbed token`: lets new machines in.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use seedbed_runner::registry::Registry;

use super::{Done, Verdict, print};
use crate::deploy::NodePlan;

/// Create tokens with which new machines join a running cluster.
#[derive(Args, Debug)]
pub(super) struct Tokens {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Print a token that lets one machine join the cluster through a member, once.
    ///
    /// Run the command on that member: it makes the token with the member's key. Keep the token secret, as
    /// anyone who has it can use it. The member must be running when the token is used, but not when it is
    /// created.
    #[command(after_help = "Example:
  seedbed token new NODE.toml --lifetime 10m")]
    New {
        /// The file that describes the member.
        #[arg(default_value = "NODE.toml")]
        file: PathBuf,
        /// How long the token is valid: from 1 second to 7 days.
        #[arg(long, value_name = "TIME", default_value = "1h", value_parser = humantime::parse_duration)]
        lifetime: std::time::Duration,
    },
}

impl Tokens {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let Action::New { file, lifetime } = &self.action;
        let token = NodePlan::load(file, registry)?.issue_token(*lifetime)?;
        print(&format!("{token}\n"))?;
        Ok(Verdict::Holds)
    }
}
