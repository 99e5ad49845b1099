//! `seedbed score`: how well the search finds planted bugs.

use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Error, ensure};
use clap::Args;
use rayon::prelude::*;
use seedbed_contract::Duration;
use seedbed_runner::hunt::{Finding, Search, Target, shrink};
use seedbed_runner::run::{Experiment, Registry, Request};

use super::duration;
use crate::commands::{Done, Verdict, print};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed score scenarios/bugs --tries 3")]
pub(in crate::commands) struct Score {
    /// Scenarios, or folders of them. Each point with a check that expects a violation is a bug
    #[arg(value_name = "FILE|FOLDER", required = true)]
    paths: Vec<PathBuf>,
    /// Searches for each bug
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=1000))]
    tries: u64,
    /// When a search gives up
    #[arg(long = "for", value_name = "TIME", default_value = "10s", value_parser = duration)]
    time: Duration,
}

fn files(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = path.read_dir() else { return vec![path.into()] };
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    files.retain(|file| {
        file.extension().is_some_and(|ending| ending == "toml") && !file.ends_with("Cargo.toml")
    });
    files.sort();
    files
}

fn row([bug, found, time, runs, unguided, plain, shrinking, shrunk]: [&str; 8]) -> anyhow::Result<()> {
    print(&format!(
        "{bug:<27} {found:>5} {time:>6} {runs:>6} {unguided:>8} {plain:>11} {shrinking:>9}  {shrunk}\n"
    ))
}

/// Plain seeds get so much time, and stop after so many failures.
const PLAIN_TIME_MAX: std::time::Duration = std::time::Duration::from_secs(2);
const PLAIN_FAILURES_MAX: usize = 10;

/// The runs of the file as it is that one failure takes.
fn plain_seeds(target: &Target<'_>) -> String {
    let (began, mut runs, mut failed) = (Instant::now(), 0, 0);
    while began.elapsed() < PLAIN_TIME_MAX && failed < PLAIN_FAILURES_MAX {
        let failures = (runs..runs + 32).into_par_iter().filter_map(|seed| target.seed(seed).failure());
        failed += failures.filter(|it| target.planted.contains(&it.check)).count();
        runs += 32;
    }
    runs.checked_div(failed as u64).map_or_else(|| format!("> {runs}"), |runs| runs.to_string())
}

impl Score {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let mut bugs = Vec::new();
        for file in self.paths.iter().flat_map(|path| files(path)) {
            let experiment = Experiment::load(&file, registry, Request::default())?;
            for point in &experiment.points {
                let name = point.labels.iter().fold(experiment.name(), |name, (_, label)| name + " " + label);
                bugs.push((name, Target::new(&experiment, point, registry).map_err(Error::msg)?));
            }
        }
        bugs.retain(|(_, target)| !target.planted.is_empty());
        ensure!(!bugs.is_empty(), "there is no bug to find: no check has `expect = \"violated\"`");
        row(["bug", "found", "ms", "runs", "unguided", "plain seeds", "shrink ms", "shrunk to"])?;
        let mut always = 0;
        for (name, target) in &bugs {
            let (guided, unguided) = (self.tries(target, true), self.tries(target, false));
            let began = Instant::now();
            let shrunk = guided
                .first()
                .map_or_else(String::new, |(it, _)| shrink(target, &it.case, &it.failure).to_string());
            let (shrinking, found) =
                (began.elapsed().as_millis().to_string(), format!("{}/{}", guided.len(), self.tries));
            let [runs, unguided] =
                [&guided, &unguided].map(|all| self.median(all.iter().map(|(it, _)| it.run).collect()));
            row([
                name,
                &found,
                &self.median(guided.iter().map(|(_, ms)| *ms).collect()),
                &runs,
                &unguided,
                &plain_seeds(target),
                &shrinking,
                &shrunk,
            ])?;
            always += usize::from(guided.len() as u64 == self.tries);
        }
        print(&format!("{always} of {} found in every try\n", bugs.len()))?;
        Ok(if always == bugs.len() { Verdict::Holds } else { Verdict::Violated })
    }

    /// The tries that succeed, with their milliseconds.
    fn tries(&self, target: &Target<'_>, is_guided: bool) -> Vec<(Finding, u64)> {
        let is_it = |found: &Finding| target.planted.contains(&found.failure.check);
        let one = |seed| {
            let (began, mut search) = (Instant::now(), Search::new(target, seed));
            search.is_guided = is_guided;
            while search.advance(u64::MAX)
                && !search.findings.iter().any(is_it)
                && self.time > began.elapsed().into()
            {}
            Some((search.findings.into_iter().find(is_it)?, began.elapsed().as_millis() as u64))
        };
        (0..self.tries).filter_map(one).collect()
    }

    /// A try that gave up counts as endless.
    fn median(&self, mut values: Vec<u64>) -> String {
        values.sort_unstable();
        values.get(self.tries as usize / 2).map_or_else(|| "-".into(), u64::to_string)
    }
}
