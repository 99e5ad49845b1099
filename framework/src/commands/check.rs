//! `seedbed check`: is a scenario file right?

use std::io::{Write, stderr};
use std::path::{Path, PathBuf};

use clap::Args;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::registry::Registry;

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
                Ok(right) => print(&format!("{}: valid, {right}", file.display()))?,
                Err(report) => {
                    // All are told, the last by whoever called.
                    if let Some(before) = wrong.replace(report) {
                        tell(&before);
                    }
                }
            }
        }
        wrong.map_or(Ok(Verdict::Holds), Err)
    }

    /// Looks at the usual sizes and at the quick ones; says how many runs there are of those that were asked
    /// for, and how the input files are read.
    fn look(&self, file: &Path, registry: &Registry) -> anyhow::Result<String> {
        let source = Source::open(file)?;
        let request = |is_quick| Request { sets: self.set.clone(), is_quick, ..Request::default() };
        Experiment::read(&source, registry, request(!self.quick))?;
        let experiment = Experiment::read(&source, registry, request(self.quick))?;
        warn(&experiment)?;
        let seeds = experiment.seeds.end - experiment.seeds.start;
        let count = |number: u64, what| format!("{number} {what}{}", if number == 1 { "" } else { "s" });
        Ok(format!(
            "{} x {}\n{}",
            count(experiment.points.len() as u64, "point"),
            count(seeds, "seed"),
            experiment.show_inputs()
        ))
    }
}

/// Warns about ignored keys, doubtful input and scarce memory, for commands that write no report.
pub(super) fn warn(experiment: &Experiment) -> anyhow::Result<()> {
    for warning in experiment.warnings().iter().chain(&experiment.doubts_of_inputs()) {
        print_warning(experiment, warning);
    }
    demand_memory(experiment, 1)
}

/// Refuses an experiment that cannot fit the memory, and warns if it may not fit on this number of threads.
pub(super) fn demand_memory(experiment: &Experiment, threads: usize) -> anyhow::Result<()> {
    match experiment.check_memory(threads) {
        Err(problem) => anyhow::bail!("{}: {problem}", experiment.path.display()),
        Ok(Some(warning)) => print_warning(experiment, &warning),
        Ok(None) => {}
    }
    Ok(())
}

fn print_warning(experiment: &Experiment, warning: &str) {
    let warning = format!("{}: {warning}", experiment.path.display());
    // Nobody may be listening.
    let _ = writeln!(stderr(), "warning: {}", warning.replace(char::is_control, " "));
}
