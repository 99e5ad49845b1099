//! `seedbed merge`: the results of several machines as those of one run.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::Args;
use seedbed_reports as reports;
use seedbed_runner::batch::runs::{Runs, Shard};
use seedbed_runner::experiment::copy::COPY;
use seedbed_runner::experiment::{Experiment, Request, Seeds};
use seedbed_runner::registry::Registry;

use super::folder;
use super::results::{Filling, check_whole};
use super::{Done, program, reuse};

/// Merge the result folders of one scenario.
///
/// The result is the same as if a single `seedbed run` had done all runs.
/// The folders can hold parts from `run --shard`, different seeds, or different values of an axis (`--set`). Together they
/// must have every point of the sweep with the same seeds.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed merge results/quickstart/shard-*-of-4
  seedbed merge first-seeds/ more-seeds/ --out all/")]
pub(super) struct Merge {
    /// The result folders, written by `seedbed run`.
    #[arg(required = true, value_name = "DIR")]
    dirs: Vec<PathBuf>,
    /// Folder for the merged results. Default: results/SCENARIO/TIME.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// The missing runs that an error names.
const MISSING_NAMED: usize = 3;

impl Merge {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let began = Instant::now();
        for dir in &self.dirs {
            folder::check_version(dir)?;
            check_whole(dir)?;
            folder::check_model(dir)?;
        }
        let parts = self.dirs.iter().map(|dir| load(dir, registry, &Request::default()));
        let parts = parts.collect::<Result<Vec<Experiment>>>()?;
        let whole = self.whole(&parts, registry)?;
        let mut runs = Runs::default();
        let mut dependencies = Vec::new();
        for (dir, part) in self.dirs.iter().zip(&parts) {
            check_alike(dir, part, &whole)?;
            let tables = reports::Experiment::read(dir)?;
            let found =
                Runs::of_tables(&tables, &reports::Verdicts::read(dir)?, &whole).map_err(anyhow::Error::msg);
            let found = found.with_context(|| format!("cannot merge {}", dir.display()))?;
            let (known, of_part) = reuse::known(&whole, dir, &Runs::default().missing(&whole, Shard::WHOLE));
            dependencies.push(of_part);
            runs.add(known.into_iter().chain(found.into_runs())).map_err(anyhow::Error::msg)?;
        }
        check_complete(&runs, &whole)?;
        let mut filling = Filling::new(&whole, self.out.as_deref())?;
        for (dir, of_part) in self.dirs.iter().zip(dependencies) {
            whole.merge_data_of(dir).map_err(anyhow::Error::msg)?;
            whole.adopt_dependencies(of_part, dir);
        }
        filling.add(runs.into_runs())?;
        filling.finish(&whole, 0, began.elapsed().max(Duration::from_nanos(1)))
    }

    /// The experiment of which each folder holds a part: what was set in all of them, and the seeds of all.
    fn whole(&self, parts: &[Experiment], registry: &Registry) -> Result<Experiment> {
        let first = &parts[0];
        let is_common = |set: &(String, String)| parts.iter().all(|part| part.request.sets.contains(set));
        let start = parts.iter().map(|part| part.seeds.start).min().unwrap_or(0);
        let end = parts.iter().map(|part| part.seeds.end).max().unwrap_or(1);
        let request = Request {
            sets: first.request.sets.iter().filter(|set| is_common(set)).cloned().collect(),
            is_quick: first.request.is_quick,
            seeds: Some(Seeds(start..end)),
            engine: first.request.engine,
            program: program(),
            file: first.copy_of.clone(),
        };
        load(&self.dirs[0], registry, &request)
    }
}

/// The experiment of a folder, from the copy of its scenario.
fn load(dir: &Path, registry: &Registry, request: &Request) -> Result<Experiment> {
    let copy = dir.join(COPY);
    if !copy.is_file() {
        bail!(
            "{} has no {COPY}: an earlier version of Seedbed wrote it, and cannot be merged",
            dir.display()
        );
    }
    let whole = request.seeds.is_some();
    Ok(Experiment::of_copy(&copy, registry, request.clone(), whole)?)
}

/// Each part must be of the same scenario, with the same files and settings.
fn check_alike(dir: &Path, part: &Experiment, whole: &Experiment) -> Result<()> {
    let is_axis = |set: &&(String, String)| !whole.request.sets.contains(set);
    let other = part.request.sets.iter().filter(is_axis).find(|(key, _)| !part.is_axis(key));
    let differs = match other {
        _ if part.text != whole.text => "another scenario".to_owned(),
        _ if !part.has_files_of(whole) => "other input files".to_owned(),
        _ if part.request.engine != whole.request.engine => "runs of another engine".to_owned(),
        _ if part.request.is_quick != whole.request.is_quick => "--quick on one side only".to_owned(),
        Some((key, value)) => format!("another setting: {key}={value}"),
        None => return Ok(()),
    };
    bail!("{} cannot be merged with the others: it has {differs}", dir.display())
}

/// The parts together must be a whole.
fn check_complete(runs: &Runs, whole: &Experiment) -> Result<()> {
    let missing = runs.missing(whole, Shard::WHOLE);
    if missing.is_empty() {
        return Ok(());
    }
    let named = missing.iter().take(MISSING_NAMED).map(|job| {
        let labels = whole.points[job.point].labels.iter().map(|(axis, label)| format!("{axis} = {label}"));
        labels.chain([format!("seed {}", job.seed)]).collect::<Vec<_>>().join(", ")
    });
    let more = if missing.len() > MISSING_NAMED { "; ..." } else { "" };
    bail!(
        "{} of {} runs are missing: {}{more}",
        missing.len(),
        missing.len() + runs.len(),
        named.collect::<Vec<_>>().join("; ")
    )
}
