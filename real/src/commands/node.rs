//! `seedbed node`: one node of a cluster, in the foreground.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::guests::GuestName;

use super::{Done, Verdict};
use crate::deploy::{NodePlan, ServeError};

/// Run one node in the foreground, for a service or container.
///
/// The node logs to standard error. SIGINT or SIGTERM shuts it down gracefully, a second signal at once.
#[derive(Args, Debug)]
#[command(
    name = "node",
    after_help = "Examples:
  seedbed node /etc/seedbed/NODE.toml
  seedbed node NODE.toml --record recording

Exit codes:
  0  a signal stopped the node
  1  the node failed while it ran
  2  the node could not start, for example because its file or its data cannot be used
 75  the node could not start now, because an address or its store is in use, or the disk is full"
)]
pub(super) struct RunNode {
    /// The file that describes the node.
    file: PathBuf,
    /// Record every input of the node in this folder, for `seedbed replay DIR --node K`. Default: the key
    /// `record` of the file.
    #[arg(long, value_name = "DIR")]
    record: Option<PathBuf>,
    /// After a lost or restored disk, continue without the members that do not answer. Writes that only they hold are lost,
    /// so use it only if they are gone permanently. A replicated log still needs a majority of its voters.
    #[arg(long)]
    alone: bool,
    #[command(flatten)]
    code: Code,
}

// The code that the operator of a node allows it to run.
#[derive(Args, Clone, Debug)]
pub(super) struct Code {
    /// The Python class of the cluster's protocol, on this machine. A node never imports a file that only its cluster names.
    #[arg(long = "code", value_name = "FILE.py:CLASS", value_parser = class)]
    pub(super) classes: Vec<String>,
}

fn class(text: &str) -> std::result::Result<String, &'static str> {
    GuestName::parse(text)
        .map(|_| text.into())
        .ok_or("expected a file with a class, such as gossip.py:Gossip")
}

/// Does what `seedbed node FILE` does.
///
/// # Errors
/// Why the node cannot start.
pub fn run_node(file: PathBuf, registry: &Registry) -> Done {
    RunNode::of(file, Code { classes: Vec::new() }).execute(registry)
}

impl RunNode {
    /// The node that this file describes.
    pub(super) fn of(file: PathBuf, code: Code) -> Self {
        Self { file, record: None, alone: false, code }
    }

    pub(super) fn execute(&self, registry: &Registry) -> Done {
        loop {
            match self.serve(registry)? {
                Err(ServeError::Reconfigured) => {}
                ended => return told(ended),
            }
        }
    }

    /// Runs the node as its file has it now.
    fn serve(&self, registry: &Registry) -> Result<std::result::Result<(), ServeError>> {
        let mut plan = NodePlan::load(&self.file, registry)?;
        plan.load_code(&self.code.classes, registry)?;
        plan.alone = self.alone;
        if let Some(dir) = &self.record {
            // Paths in the file are named from its folder, and this one from ours.
            let path = std::path::absolute(dir);
            plan.record = Some(path.with_context(|| format!("cannot record in {}", dir.display()))?);
        }
        Ok(plan.host(registry)?.serve_with(Some(registry)))
    }
}

/// The exit code for how a node has ended, with its reason on standard error.
fn told(ended: std::result::Result<(), ServeError>) -> Done {
    match ended {
        Ok(()) => Ok(Verdict::Holds),
        Err(ServeError::Wrong(report)) => Err(report.into()),
        Err(error) if error.is_end_of_life() => {
            super::tell(&error.into());
            Ok(Verdict::Violated)
        }
        Err(error) if error.is_temporary() => {
            super::tell(&error.into());
            Ok(Verdict::TryAgain)
        }
        Err(error) => Err(error.into()),
    }
}
