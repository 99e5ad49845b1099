//! `seedbed run --engine real --cluster FILE`: a scenario's nodes as deployed processes, each on its machine.
//!
//! ```text
//! the command --launcher, standard input--> agent --signals--> node <--links--> other nodes
//!      `-------------------HTTPS: commands, cuts, roles--------^
//! ```
//!
//! A run has two passes. In the first, [`conduct`] lets the clients and the faults act in real time, and keeps a [`journal`]. In the
//! second, [`replay`] merges that journal with the nodes' recordings, and shows both to the probe. Read [`protocol`] first, and then
//! these three.

mod agent;
mod api;
mod clocks;
mod conduct;
mod echo;
mod folders;
mod journal;
mod launcher;
mod measured;
mod node;
mod protocol;
mod replay;
mod typed;

use std::ffi::OsString;
use std::path::Path;

use anyhow::{Context, Result, bail};
use seedbed_framework::commands::machines::{MachineTools, Machines};
use seedbed_runner::batch::Job;
use seedbed_runner::batch::clock_uncertainty::finish_multi_machine_run;
use seedbed_runner::batch::runs::FinishedRun;
use seedbed_runner::common::remarks::warn_of_results;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::experiment::Experiment;
use seedbed_runner::registry::Registry;

use self::clocks::Offset;
use self::launcher::Launched;
use self::replay::RecordedRun;
pub(crate) use self::typed::OnMachines;
use crate::commands::Done;
use crate::commands::up::told;
use crate::deploy::placement::MachinesFile;
use crate::registration::on_machines;

pub(crate) const TOOLS: MachineTools =
    MachineTools { open: |path| Ok(Box::new(MachinesFile::load(path).map_err(told)?)), agent: subcommand };

/// Without arguments, it is the agent. The agent starts it again for its node.
fn subcommand(arguments: &[OsString], registry: &Registry) -> Done {
    match arguments {
        [] => agent::serve(),
        [word, folder] if word == node::WORD => node::serve(Path::new(folder), registry),
        _ => bail!("only `seedbed run --cluster` starts this subcommand"),
    }
}

impl Machines for MachinesFile {
    fn identity(&self) -> &str {
        &self.identity
    }

    fn check(&self, experiment: &Experiment) -> Result<()> {
        let nodes = experiment.points.iter().map(|point| point.scenario.cluster.nodes).max().unwrap_or(0);
        let machines = self.placements.len();
        if nodes as usize > machines {
            bail!(
                "the scenario needs {nodes} nodes, but the cluster file has {machines}: add nodes to the file, or use \
                 `--set cluster.nodes={machines}`"
            );
        }
        Ok(())
    }

    fn run(&self, experiment: &Experiment, job: Job, scratch: &Path, results: &Path) -> Result<FinishedRun> {
        measured::refuse_files_of_user(results)?;
        let point = on_machines(&*experiment.points[job.point].ready);
        let placements = &self.placements[..point.plan().setup.nodes as usize];
        let private = folders::PrivateFolder::create_in(scratch)?;
        let (folders, access) = folders::for_run(self, experiment, job, point.plan(), private.path())?;
        let mut launched = Launched::start(placements, folders, private.path())?;
        let distances = launched.measure(placements)?;
        let journal = conduct::run(point, job.seed, &mut launched, placements, access, &distances)?;
        let (recordings, offsets) = launched.finish(point.about(), journal.began)?;
        let uncertainty = offsets.iter().map(|offset| offset.uncertainty).max().unwrap_or_default();
        let run =
            RecordedRun { seed: job.seed, journal: journal.in_order(&offsets), recordings, uncertainty };
        let (mut outcome, alternatives) = replay_within_bounds(point, &run, &offsets)?;
        if let Some(warning) = distances.warning().filter(|_| !point.plan().clients.is_empty()) {
            warn_of_results(&mut outcome.findings, warning.into());
        }
        measured::note_run(results, job, &distances, &offsets, &run.journal)?;
        Ok(finish_multi_machine_run(experiment, job, outcome, &alternatives))
    }

    fn finish(&self, experiment: &Experiment, results: &Path) -> Result<Vec<String>> {
        measured::finish(experiment, results)
    }
}

/// Replays a run with the estimated offsets of the clocks, and with each of their [extremes](clocks::extremes).
fn replay_within_bounds(
    point: &dyn OnMachines,
    run: &RecordedRun,
    offsets: &[Offset],
) -> Result<(RunOutcome, Vec<RunOutcome>)> {
    let mut all = clocks::extremes(offsets);
    all.insert(0, offsets.iter().map(|offset| offset.likely).collect());
    let mut outcomes = Vec::new();
    // Each replay holds the states of all nodes, so no more run at once than there are cores.
    for batch in all.chunks(std::thread::available_parallelism().map_or(1, usize::from)) {
        let replayed: Result<Vec<RunOutcome>, String> = std::thread::scope(|scope| {
            let spawn = |offsets| scope.spawn(move || point.replay(run, offsets));
            let threads: Vec<_> = batch.iter().map(Vec::as_slice).map(spawn).collect();
            threads.into_iter().map(|thread| thread.join().expect("a replay catches panics")).collect()
        });
        outcomes.extend(replayed.map_err(anyhow::Error::msg).context("cannot replay the nodes' recordings")?);
    }
    Ok((outcomes.remove(0), outcomes))
}
