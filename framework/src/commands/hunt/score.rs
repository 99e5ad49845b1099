//! `seedbed score`: how well the search finds planted bugs.

use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Error, ensure};
use clap::Args;
use rayon::prelude::*;
use seedbed_contract::Duration;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::explain::Side;
use seedbed_runner::hunt::{Finding, Search, Target, shrink};
use seedbed_runner::registry::Registry;
use seedbed_sort::ColdSort;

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
    /// The timeout of each search
    #[arg(long = "for", value_name = "TIME", default_value = "10s", value_parser = duration)]
    time: Duration,
    /// Also search without branches
    #[arg(long)]
    unguided: bool,
    /// Do not shrink failing runs
    #[arg(long)]
    no_shrink: bool,
    /// How long plain seeds run for each bug
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = duration)]
    plain_for: Duration,
    /// Only the bugs whose names contain this text
    #[arg(long, value_name = "TEXT", default_value = "")]
    only: String,
}

fn files(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = path.read_dir() else { return vec![path.into()] };
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    files.retain(|file| {
        file.extension().is_some_and(|ending| ending == "toml") && !file.ends_with("Cargo.toml")
    });
    files.cold_sort();
    files
}

fn row(
    [bug, found, time, runs, unguided, plain, shrinking, marked, shrunk]: [&str; 9],
) -> anyhow::Result<()> {
    print(&format!(
        "{bug:<27} {found:>5} {time:>6} {runs:>6} {unguided:>8} {plain:>11} {shrinking:>9} {marked:>6}  {shrunk}\n"
    ))
}

/// Plain seeds are tried in rounds of this size.
const PLAIN_ROUND: u64 = 32;
/// A bug is hard if plain seeds need more runs than this.
const HARD_RUNS: u64 = 100;

/// The runs that plain seeds need under the generic faults.
#[derive(Clone, Copy)]
struct Plain {
    runs: u64,
    /// If not, they have found nothing in these runs, and need more.
    has_found: bool,
}

/// What the summary needs of one bug.
struct Scored {
    is_always_found: bool,
    /// The median of the hunt's runs, if most tries have found the bug.
    runs: Option<u64>,
    plain: Plain,
    shrink_ms: Option<u64>,
    /// The share of the events that the incident page marks.
    marked_percent: Option<u64>,
}

fn median(mut values: Vec<u64>) -> Option<u64> {
    values.cold_sort();
    values.get(values.len() / 2).copied()
}

fn cell(value: Option<u64>) -> String {
    value.map_or_else(|| "-".into(), |value| value.to_string())
}

impl Score {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let mut bugs = Vec::new();
        for file in self.paths.iter().flat_map(|path| files(path)) {
            let experiment = Experiment::load(&file, registry, Request::default())?;
            for point in &experiment.points {
                let name = point.labels.iter().fold(experiment.name(), |name, (_, label)| name + " " + label);
                let target = Target::new(&experiment, point, registry).map_err(Error::msg)?;
                bugs.push((name, target.with_named_checks_only()));
            }
        }
        bugs.retain(|(_, target)| !target.planted.is_empty());
        ensure!(!bugs.is_empty(), "there is no bug to find: no check has `expect = \"violated\"`");
        bugs.retain(|(name, _)| name.contains(&self.only));
        ensure!(!bugs.is_empty(), "the name of no bug contains `{}`", self.only);
        row(["bug", "found", "ms", "runs", "unguided", "plain seeds", "shrink ms", "marked", "shrunk to"])?;
        let scored =
            bugs.iter().map(|(name, target)| self.score(name, target)).collect::<anyhow::Result<Vec<_>>>()?;
        print(&summary(&scored))?;
        Ok(if scored.iter().all(|bug| bug.is_always_found) { Verdict::Holds } else { Verdict::Violated })
    }

    /// Hunts one bug, and prints its row.
    fn score(&self, name: &str, target: &Target<'_>) -> anyhow::Result<Scored> {
        let guided = self.tries(target, true);
        let unguided = if self.unguided { self.tries(target, false) } else { Vec::new() };
        let [runs, unguided] =
            [&guided, &unguided].map(|all| self.median(all.iter().map(|(it, _)| it.run).collect()));
        let plain = self.plain_seeds(&target.with_generic_faults().map_err(Error::msg)?);
        let began = Instant::now();
        let shrunk = guided
            .first()
            .filter(|_| !self.no_shrink)
            .map(|(it, _)| shrink(target, &it.case, &it.failure, &Default::default(), &|_| ()));
        let shrink_ms = shrunk.as_ref().map(|_| began.elapsed().as_millis() as u64);
        let trace = shrunk.as_ref().and_then(|shrunk| Side::Run(shrunk.case.clone()).end().ok());
        let marked_percent = trace.map(|trace| (100.0 * trace.marked_share()).round() as u64);
        row([
            name,
            &format!("{}/{}", guided.len(), self.tries),
            &cell(self.median(guided.iter().map(|(_, ms)| *ms).collect())),
            &cell(runs),
            &cell(unguided),
            &format!("{}{}", if plain.has_found { "" } else { "> " }, plain.runs),
            &cell(shrink_ms),
            &format!("{} %", cell(marked_percent)),
            &shrunk.map_or_else(String::new, |shrunk| shrunk.to_string()),
        ])?;
        Ok(Scored {
            is_always_found: guided.len() as u64 == self.tries,
            runs,
            plain,
            shrink_ms,
            marked_percent,
        })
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

    /// The median of the runs from one failure to the next. Each such stretch is one try of plain seeds.
    fn plain_seeds(&self, target: &Target<'_>) -> Plain {
        let (began, mut runs, mut failing) = (Instant::now(), 0, Vec::new());
        while self.plain_for > began.elapsed().into() && (failing.len() as u64) < self.tries {
            let shows_bug = |seed: &u64| {
                target.seed(*seed).failure().is_some_and(|it| target.planted.contains(&it.check))
            };
            failing.par_extend((runs..runs + PLAIN_ROUND).into_par_iter().filter(shows_bug));
            runs += PLAIN_ROUND;
        }
        let starts = std::iter::once(0).chain(failing.iter().map(|seed| seed + 1));
        let stretches = failing.iter().zip(starts).map(|(seed, start)| seed + 1 - start).collect();
        median(stretches).map_or(Plain { runs, has_found: false }, |runs| Plain { runs, has_found: true })
    }

    /// A try that gave up counts as endless.
    fn median(&self, mut values: Vec<u64>) -> Option<u64> {
        values.cold_sort();
        values.get(self.tries as usize / 2).copied()
    }
}

fn summary(bugs: &[Scored]) -> String {
    let always = bugs.iter().filter(|bug| bug.is_always_found).count();
    let mut text = format!("{always} of {} found in every try\n", bugs.len());
    let (hard, easy): (Vec<&Scored>, Vec<&Scored>) = bugs
        .iter()
        .filter(|bug| bug.runs.is_some())
        .partition(|bug| bug.plain.runs > HARD_RUNS || !bug.plain.has_found);
    let missed = bugs.len() - hard.len() - easy.len();
    if missed > 0 {
        text += &format!("{missed} were missed in half of the tries or more, and count in no figure below\n");
    }
    let ratios: Vec<f64> =
        hard.iter().filter_map(|bug| Some(bug.runs? as f64 / bug.plain.runs.max(1) as f64)).collect();
    if !ratios.is_empty() {
        let mean = (ratios.iter().map(|ratio| ratio.ln()).sum::<f64>() / ratios.len() as f64).exp();
        text += &format!(
            "for the {} that need more than {HARD_RUNS} plain runs, the hunt needs {mean:.2} times their runs (geometric mean)\n",
            hard.len()
        );
    }
    if let Some(most) = easy.iter().filter_map(|bug| bug.runs).max() {
        text += &format!("for the other {}, it needs at most {most} runs\n", easy.len());
    }
    let shrink_ms = median(bugs.iter().filter_map(|bug| bug.shrink_ms).collect());
    let marked = median(bugs.iter().filter_map(|bug| bug.marked_percent).collect());
    text + &format!(
        "medians: shrinking takes {} ms, and the incident page marks {} % of the events\n",
        cell(shrink_ms),
        cell(marked)
    )
}
