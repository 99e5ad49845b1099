//! How `seedbed run --cluster` reaches the real engine, which this crate does not know.

use std::ffi::OsString;
use std::path::Path;

use anyhow::Result;
use seedbed_runner::batch::Job;
use seedbed_runner::batch::runs::FinishedRun;
use seedbed_runner::experiment::Experiment;
use seedbed_runner::registry::Registry;

use super::Done;

/// The hidden subcommand that a launcher starts on each machine.
pub const AGENT: &str = "machine-agent";

/// What the real engine adds to a program for runs on machines.
#[derive(Clone, Copy, Debug)]
pub struct MachineTools {
    /// Reads a cluster file.
    pub open: fn(&Path) -> Result<Box<dyn Machines>>,
    /// Runs the subcommand [`AGENT`], with the arguments after its name.
    pub agent: fn(&[OsString], &Registry) -> Done,
}

/// The machines of a cluster file.
pub trait Machines {
    /// A hash that tells them from other machines.
    fn identity(&self) -> &str;

    /// Refuses an experiment that needs more machines.
    ///
    /// # Errors
    /// If it does.
    fn check(&self, experiment: &Experiment) -> Result<()>;

    /// Does one run, and notes its measurements of the machines in the folder `results`. Secrets and recordings lie below `scratch`.
    ///
    /// # Errors
    /// If a machine fails. The run then has no verdict.
    fn run(&self, experiment: &Experiment, job: Job, scratch: &Path, results: &Path) -> Result<FinishedRun>;

    /// After the last run: writes the scenario that simulates these machines. Returns notes for the user.
    ///
    /// # Errors
    /// If the folder cannot be read or written.
    fn finish(&self, experiment: &Experiment, results: &Path) -> Result<Vec<String>>;
}
