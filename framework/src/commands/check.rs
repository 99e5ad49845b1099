//! `seedbed check`: is a scenario file right?

use std::io::{Write, stderr};
use std::path::{Path, PathBuf};

use clap::Args;
use seedbed_runner::format::Report;
use seedbed_runner::run::{Experiment, Registry, Request, Source};

use super::{Done, Verdict, assignment, print, scenarios, tell};

/// Check scenario files without running them.
#[derive(Args, Debug)]
#[command(after_help = "Example:
  seedbed check *.toml")]
pub(super) struct Check {
    /// Scenario files, names of built-in scenarios, or `-` for standard input.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Set a key of the scenario, or choose one value of an axis of its sweep.
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    /// Apply the file's [quick] table, which makes runs shorter or fewer.
    #[arg(long)]
    quick: bool,
}

impl Check {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let mut wrong = None;
        for file in scenarios(&self.files) {
            match self.look(file, registry) {
                Ok(right) => print(&format!("{}: valid, {right}\n", file.display()))?,
                Err(report) => {
                    // All are told, the last by whoever called.
                    if let Some(before) = wrong.replace(report) {
                        tell(&before.into());
                    }
                }
            }
        }
        wrong.map_or(Ok(Verdict::Holds), |report| Err(report.into()))
    }

    /// Looks at the usual sizes and at the quick ones; says how many runs there are of those that were asked
    /// for.
    fn look(&self, file: &Path, registry: &Registry) -> Result<String, Report> {
        let source = Source::open(file)?;
        let request = |is_quick| Request { sets: self.set.clone(), is_quick, ..Request::default() };
        Experiment::read(&source, registry, request(!self.quick))?;
        let experiment = Experiment::read(&source, registry, request(self.quick))?;
        warn(&experiment);
        let seeds = experiment.seeds.end - experiment.seeds.start;
        let count = |number: u64, what| format!("{number} {what}{}", if number == 1 { "" } else { "s" });
        Ok(format!("{} x {}", count(experiment.points.len() as u64, "point"), count(seeds, "seed")))
    }
}

/// Warns about the keys that a scenario ignores, for commands that write no report.
pub(super) fn warn(experiment: &Experiment) {
    for warning in experiment.warnings() {
        let warning = format!("{}: {warning}", experiment.path.display());
        // Nobody may be listening.
        let _ = writeln!(stderr(), "warning: {}", warning.replace(char::is_control, " "));
    }
}
