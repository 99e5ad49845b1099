//! The process of one life of a node. Its agent starts it early, and it waits for its [`Start`] on standard input.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use anyhow::{Context, Error, bail};
use seedbed_contract::NodeId;
use seedbed_runner::experiment::machines::unpack_experiment;
use seedbed_runner::registry::Registry;
use seedbed_transport::host::ExitReason;

use super::echo::Echo;
use super::folders::{ENDING, NODE_FILE, PREPARED, RUN, Run};
use super::protocol::{self, Ending};
use crate::commands::{Done, Verdict};
use crate::deploy::scenario_node::Start;
use crate::deploy::{NodePlan, ServeError};
use crate::registration::on_machines;

/// The argument that tells this process from an agent.
pub(super) const WORD: &str = "node";

pub(super) fn serve(folder: &Path, registry: &Registry) -> Done {
    // This also ends a paused node whose agent was killed.
    #[cfg(target_os = "linux")]
    rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
    let Run { experiment, point, seed } = postcard::from_bytes(&fs::read(folder.join(RUN))?)?;
    let experiment = unpack_experiment(&experiment, registry).map_err(Error::msg)?;
    seedbed_library::opaque::check_deployment().map_err(Error::msg)?;
    let plan = NodePlan::load_for_scenario(&folder.join(NODE_FILE))?;
    let mut echo = None;
    if !folder.join(PREPARED).exists() {
        let api = plan.file.api.listen.as_ref().context("the node has no API")?;
        echo = Some(Echo::listen(NodeId(*plan.file.node), [&plan.file.listen, api])?);
        File::create(folder.join(PREPARED))?;
    }
    let start: Start = protocol::receive(&mut io::stdin().lock())?;
    drop(echo);
    std::thread::spawn(|| {
        // Only the end of the agent ends this stream.
        let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
        std::process::exit(0)
    });
    let ending = match on_machines(&*experiment.points[point].ready).host(seed, plan, start)?.serve() {
        Err(ServeError::Life(ExitReason::Panicked(message))) => Ending::Panicked(message),
        Err(ServeError::Life(reason)) if reason.halt().is_some() => Ending::Halted,
        Err(error) => return Err(error.into()),
        Ok(()) => bail!("a signal has stopped the node"),
    };
    protocol::send(&mut File::create(folder.join(ENDING))?, &ending)?;
    Ok(Verdict::Holds)
}
