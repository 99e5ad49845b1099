//! The commands that find, shrink and explain failures.

mod explain;
mod explore;
mod findings;
mod record;
mod relative;
mod score;
mod search;
pub(crate) mod shrinking;

use std::path::{Path, PathBuf};

use anyhow::{Context, Error, bail};
use clap::{Args, Subcommand};
use seedbed_contract::Duration;
use seedbed_contract::settings::{Node, Value, read};
use seedbed_runner::experiment::{Experiment, Request, Seeds};
use seedbed_runner::hunt::Target;
use seedbed_runner::registry::Registry;

use super::{Done, assignment, program};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Search for runs that violate a check, and shrink them.
    Hunt(search::Hunt),
    /// Shrink one failing run to a short scenario
    Shrink(search::Shrink),
    /// Repeat one run with a crash after each of its effects
    Crashpoints(search::Crashpoints),
    /// Model-check a small scenario: try all orders of its events
    Explore(explore::Explore),
    /// Draw one run, with the causes of its violation
    Explain(explain::Explain),
    /// Find the first event in which two runs differ
    Diverge(explain::Diverge),
    /// Find the events after which a run was likely to fail
    Why(explain::Why),
    /// Hunt planted bugs, and print how long each takes
    Score(score::Score),
}

impl Command {
    pub(super) fn execute(self, cli: &crate::Cli) -> Done {
        let registry = cli.registry();
        match self {
            Self::Hunt(it) => it.execute(registry),
            Self::Shrink(it) => it.execute(registry),
            Self::Crashpoints(it) => it.execute(registry),
            Self::Explore(it) => it.execute(registry),
            Self::Explain(it) => it.execute(cli),
            Self::Diverge(it) => it.execute(cli),
            Self::Why(it) => it.execute(registry),
            Self::Score(it) => it.execute(registry),
        }
    }
}

// One point of a scenario, and a seed.
#[derive(Args, Clone, Debug)]
struct Chosen {
    /// A scenario file, or the name of a built-in scenario
    file: PathBuf,
    /// The seed
    #[arg(long, value_name = "S", default_value_t = 0, value_parser = clap::value_parser!(u64).range(..1 << 63))]
    seed: u64,
    /// Override a key of the file, or choose a point of its sweep
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    /// Apply the file's `quick` table
    #[arg(long)]
    quick: bool,
}

impl Chosen {
    fn experiment(&self, registry: &Registry) -> anyhow::Result<Experiment> {
        let request = Request {
            sets: self.set.clone(),
            is_quick: self.quick,
            seeds: Some(Seeds(0..1)),
            program: program(),
            ..Request::default()
        };
        let experiment = Experiment::load(&self.file, registry, request)?;
        super::check::warn(&experiment)?;
        if experiment.scenario().check.iter().any(|check| check.metric.is_some()) {
            eprintln!("note: only `run` judges the file's bounds on metrics");
        }
        Ok(experiment)
    }

    fn load<'a>(&self, registry: &'a Registry) -> anyhow::Result<(Experiment, Target<'a>)> {
        let experiment = self.experiment(registry)?;
        let [point] = &experiment.points[..] else { bail!("{}", super::replay::choose(&experiment)) };
        let target = Target::new(&experiment, point, registry).map_err(Error::msg)?;
        Ok((experiment, target))
    }

    /// Writes a file, unless it is the scenario.
    fn save(&self, path: &Path, bytes: impl AsRef<[u8]>) -> anyhow::Result<()> {
        if path.canonicalize().is_ok_and(|path| self.file.canonicalize().is_ok_and(|file| file == path)) {
            bail!("{} is the scenario: choose another file for the output", path.display());
        }
        save(path, bytes)
    }
}

// Whether a search is in strict mode.
#[derive(Args, Clone, Copy, Debug)]
struct Strictness {
    /// In a scenario without `[[check]]`, also fail if a check of the protocol is never judged
    #[arg(long)]
    strict: bool,
}

impl Strictness {
    fn apply(self, chosen: &Chosen) -> Chosen {
        Chosen { set: super::with_strict(&chosen.set, self.strict), ..chosen.clone() }
    }
}

// How many threads a command uses.
#[derive(Args, Clone, Copy, Debug)]
struct Jobs {
    /// Threads. Default: one for each core
    #[arg(long, value_name = "J", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
}

impl Jobs {
    fn pool(self) -> anyhow::Result<rayon::ThreadPool> {
        Ok(rayon::ThreadPoolBuilder::new().num_threads(self.jobs.map_or(0, usize::from)).build()?)
    }
}

fn refuse_past(experiment: &Experiment) -> anyhow::Result<()> {
    if experiment.points.iter().any(|point| point.scenario.past.is_some()) {
        bail!(
            "this command varies a run from its start, so it takes no `[past]`: use `run`, `explain` or `why`"
        );
    }
    Ok(())
}

/// Reads a duration on the command line.
///
/// # Errors
/// The expected form.
pub fn duration(text: &str) -> Result<Duration, &'static str> {
    read(&Node::unwritten(Value::Text(text.into())))
        .map_err(|_| "expected a duration with its unit, such as 30s")
}

fn save(path: &Path, bytes: impl AsRef<[u8]>) -> anyhow::Result<()> {
    std::fs::write(path, bytes).with_context(|| format!("cannot write {}", path.display()))
}
