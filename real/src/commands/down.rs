//! `seedbed down`: stops the cluster that `seedbed up --detach` left running.

use std::path::PathBuf;
use std::time::Instant;

use anyhow::bail;
use clap::Args;
use seedbed_runner::registry::Registry;

use super::up::{STOP, StatusPoller, home_of, told};
use super::{Done, Verdict, print};
use crate::deploy::programs::time_to_drain;
use crate::deploy::{Home, NodePlan, Process};

/// Stop a local cluster, and keep its keys, data and logs.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed down elections
  seedbed down --dir /tmp/elections")]
pub(super) struct Down {
    /// The file that describes the cluster, or the name of a built-in one.
    file: Option<PathBuf>,
    /// The folder of the cluster. Default: .seedbed/NAME.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl Down {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let home = home_of(self.file.as_deref(), self.dir.as_deref(), registry)?;
        if !home.exists() {
            print(&format!("no node runs in {}\n", home.path().display()))?;
            return Ok(Verdict::Holds);
        }
        let nodes = home.nodes(registry).map_err(told)?;
        let running = home.running()?;
        for (index, process) in &running {
            refuse_strangers(&home, &nodes, *index, process)?;
        }
        running.iter().for_each(|(_, process)| process.ask_to_stop());
        let drain = nodes.iter().map(|node| time_to_drain(&node.path(""))).max();
        let end = Instant::now() + STOP + drain.unwrap_or_default();
        let mut told = String::new();
        for (index, process) in &running {
            if !process.wait(end.saturating_duration_since(Instant::now())) {
                process.kill();
                let verb = if process.wait(STOP) { "was killed" } else { "cannot be killed" };
                told += &format!("n{index} did not stop and {verb}\n");
            }
        }
        let count = running.len();
        let embedded = home.embedded()?;
        for (index, process) in home.forget_stale_processes()? {
            told += &format!(
                "process {} was left alone, because it does not hold the store of n{index}. If that node is still starting, \
                 repeat the command\n",
                process.pid()
            );
        }
        for index in &embedded {
            told += &format!("n{index} runs inside an application, and stops only with it\n");
        }
        told += &match count {
            0 if !embedded.is_empty() => String::new(),
            0 => format!("no node runs in {}\n", home.path().display()),
            _ => format!("{count} nodes stopped in {}\n", home.path().display()),
        };
        print(&told)?;
        Ok(Verdict::Holds)
    }
}

/// A process that answers at the address of the node's HTTP API must say that it is this node. One that does
/// not answer has the noted start time, or the lock of the node's store: it is asked to stop in any case.
fn refuse_strangers(home: &Home, nodes: &[NodePlan], index: u32, process: &Process) -> anyhow::Result<()> {
    let Some(node) = nodes.iter().find(|node| *node.file.node == index) else { return Ok(()) };
    let status = node.file.api.listen.as_ref().and_then(|api| StatusPoller::of(home, Some(node)).status(api));
    let Some(status) = status else { return Ok(()) };
    let (cluster, number) = (status["cluster"].as_str(), status["node"].as_u64());
    if (cluster, number) != (Some(node.file.cluster.as_str()), Some(index.into())) {
        bail!(
            "process {} is recorded in {} as node {index} of `{}`, but another node answers at its HTTP address. No node \
             was stopped: stop the other node first",
            process.pid(),
            home.path().display(),
            node.file.cluster.value,
        );
    }
    Ok(())
}
