//! `seedbed hunt`, `shrink` and `crashpoints`.

use std::path::PathBuf;
use std::time::Instant;

use anyhow::{Context, Error, ensure};
use clap::Args;
use seedbed_contract::{Duration, FaultKind};
use seedbed_runner::batch::workers::executor::Remote;
use seedbed_runner::hunt::{Search, Target};
use seedbed_runner::registry::Registry;

use super::findings::{Ending, Folder, Interrupt, save_other_way};
use super::relative::for_file;
use super::shrinking::shrink;
use super::{Chosen, Jobs, Strictness, duration};
use crate::commands::progress::Progress;
use crate::commands::unoptimised::note_if_long;
use crate::commands::{Done, Verdict, print, program};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed hunt first.toml --for 30s
  seedbed hunt kv-flaws --set flaw=stale-reads --runs 500")]
pub(in crate::commands) struct Hunt {
    #[command(flatten)]
    chosen: Chosen,
    /// Search for this long, in all points of a sweep together. Shrinking takes extra time
    #[arg(long = "for", value_name = "TIME", default_value = "30s", value_parser = duration)]
    time: Duration,
    /// Do this many runs of each point instead: the output is then the same on any machine
    #[arg(long, value_name = "N", conflicts_with = "time", value_parser = clap::value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// Stop at the first failure
    #[arg(long)]
    first: bool,
    /// Keep each failing run as it is
    #[arg(long)]
    no_shrink: bool,
    /// Search on the workers of a Dask scheduler: its address, or its scheduler file. This needs the Python wheel
    #[arg(long, value_name = "ADDRESS")]
    dask: Option<String>,
    #[command(flatten)]
    jobs: Jobs,
    #[command(flatten)]
    strictness: Strictness,
    /// The folder for the scenarios that fail
    #[arg(long, value_name = "FOLDER", default_value = "found")]
    out: PathBuf,
}

/// The maximum number of points of a sweep that one hunt goes through.
const POINTS_MAX: usize = 64;

impl Hunt {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let experiment = self.strictness.apply(&self.chosen).experiment(registry)?;
        super::refuse_past(&experiment)?;
        let points = experiment.points.len();
        ensure!(points <= POINTS_MAX, "{}", crate::commands::replay::choose(&experiment));
        ensure!(self.out.is_dir() || !self.out.exists(), "{} is not a folder", self.out.display());
        let executor = crate::embedding::executor(self.dask.as_deref(), self.jobs.jobs)?;
        let remote = executor
            .as_deref()
            .map(|executor| Remote::begin(executor, &experiment))
            .transpose()
            .map_err(Error::msg)?;
        let (pool, interrupt) = (self.jobs.pool()?, Interrupt::listen()?);
        let mut ending = Ending::NothingFound;
        for (point, number) in experiment.points.iter().zip(1..) {
            let (target, mut name) =
                (Target::new(&experiment, point, registry).map_err(Error::msg)?, experiment.name());
            if points > 1 {
                let labels: Vec<_> =
                    point.labels.iter().map(|(axis, label)| format!("{axis}={label}")).collect();
                print(&format!("point {number} of {points}: {}\n", labels.join(", ")))?;
                name = format!("{name}-{number}");
            }
            let judges_progress = point.scenario.check.iter().any(|check| check.eventually.is_some());
            let has_liars = point.scenario.hunt.liars > 0;
            if number == 1
                && judges_progress
                && !has_liars
                && target.crash_stop().is_none()
                && !target.added_faults().contains(&FaultKind::MinorityDown)
            {
                eprintln!(
                    "note: all nodes come back when a run heals. To leave some down, add \"minority-down\" to `hunt.faults`"
                );
            }
            let folder = Folder::new(&target, &self.out, &name).at_point(&point.labels);
            ending = ending.max(
                pool.install(|| self.search(&target, folder, remote.as_ref(), points as u32, &interrupt))?,
            );
            if ending == Ending::Found && self.first || interrupt.has_come() {
                break;
            }
        }
        ensure!(ending == Ending::Found || !interrupt.has_come(), "the hunt was interrupted before its end");
        conclude(ending)
    }

    /// Searches one of this many points.
    fn search(
        &self,
        target: &Target<'_>,
        mut folder: Folder<'_>,
        remote: Option<&Remote<'_>>,
        points: u32,
        interrupt: &Interrupt,
    ) -> anyhow::Result<Ending> {
        let (mut search, began) = (Search::new(target, self.chosen.seed), Instant::now());
        loop {
            // A hunt that may end sooner is long only once it has taken long.
            let uses_its_time = self.runs.is_none() && !self.first;
            note_if_long(if uses_its_time { self.time.into() } else { began.elapsed() * points });
            let known = search.findings.len();
            let runs_max = self.runs.unwrap_or(u64::MAX);
            let goes_on = match remote {
                None => search.advance(runs_max),
                Some(remote) => search.advance_on(remote, runs_max).map_err(Error::msg)?,
            };
            for found in &search.findings[known..] {
                eprintln!("found {} after {:.2} s", found.failure.check, began.elapsed().as_secs_f64());
            }
            folder.save_news(&search.findings)?;
            if !goes_on
                || interrupt.has_come()
                || (self.runs.is_none() && self.time < (began.elapsed() * points).into())
                || (self.first && !search.findings.is_empty())
            {
                break;
            }
        }
        search.ensure_verdict().map_err(Error::msg)?;
        if let Some(doubtful) = search.doubtful_run() {
            folder.save_doubtful(doubtful)?;
        }
        eprintln!("{}", speed(search.runs, began.elapsed().as_secs_f64()));
        search.tally().faults(target).iter().try_for_each(|line| print(&format!("{line}\n")))?;
        folder.conclude(&search.findings, search.tally(), !self.no_shrink, interrupt)
    }
}

/// Neither figure rounds to zero.
fn speed(runs: u64, seconds: f64) -> String {
    /// A lower rate gets a decimal.
    const WHOLE_RATE_MIN: f64 = 10.0;
    match runs as f64 / seconds {
        rate if rate >= WHOLE_RATE_MIN => format!("{rate:.0} runs per second"),
        rate if rate >= 1.0 => format!("{rate:.1} runs per second"),
        rate => format!("{:.1} s per run", rate.recip()),
    }
}

fn conclude(ending: Ending) -> Done {
    if ending == Ending::Found {
        print(&format!("see why: {} explain FILE\n", program()))?;
    }
    Ok(if ending == Ending::NothingFound { Verdict::Holds } else { Verdict::Violated })
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed shrink kv-flaws --set flaw=old-terms --seed 1 --out small.toml")]
pub(in crate::commands) struct Shrink {
    #[command(flatten)]
    chosen: Chosen,
    /// Write the scenario to this file. Default: standard output
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    jobs: Jobs,
}

impl Shrink {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let (experiment, target) = self.chosen.load(registry)?;
        super::refuse_past(&experiment)?;
        let (seed, case) = (self.chosen.seed, target.seed(self.chosen.seed));
        let failure = case.failure().with_context(|| {
            format!(
                "seed {seed} violates no safety property and no condition: `{} hunt` searches for a run that does",
                program()
            )
        })?;
        failure.ensure_verdict().map_err(Error::msg)?;
        let interrupt = Interrupt::listen()?;
        let shrunk = self.jobs.pool()?.install(|| shrink(&target, &case, &failure, &interrupt));
        self.out.as_ref().map_or_else(
            || print(&shrunk.text),
            |path| self.chosen.save(path, for_file(&shrunk.text, path)),
        )?;
        eprintln!("{}: {shrunk}", failure.check);
        if let Some(path) = &self.out {
            eprint!("{}", save_other_way(&shrunk, path)?);
        } else if shrunk.other_way.is_some() {
            eprintln!("a shorter run fails in another way, and may show another bug: `--out` saves both");
        }
        Ok(Verdict::Holds)
    }
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed crashpoints first.toml --seed 3 --set run.duration=5s")]
pub(in crate::commands) struct Crashpoints {
    #[command(flatten)]
    chosen: Chosen,
    /// How long the node stays down, unless the fault model is crash-stop
    #[arg(long, value_name = "TIME", default_value = "1ms", value_parser = duration)]
    down: Duration,
    /// How long the run continues after the crash, before it heals or ends
    #[arg(long = "for", value_name = "TIME", default_value = "2s", value_parser = duration)]
    length: Duration,
    /// Keep each failing run as it is
    #[arg(long)]
    no_shrink: bool,
    #[command(flatten)]
    jobs: Jobs,
    #[command(flatten)]
    strictness: Strictness,
    /// The folder for the scenarios that fail
    #[arg(long, value_name = "FOLDER", default_value = "found")]
    out: PathBuf,
}

impl Crashpoints {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let (experiment, target) = self.strictness.apply(&self.chosen).load(registry)?;
        super::refuse_past(&experiment)?;
        let name = experiment.name();
        conclude(self.jobs.pool()?.install(|| self.search(&target, &name))?)
    }

    fn search(&self, target: &Target<'_>, name: &str) -> anyhow::Result<Ending> {
        let mut progress = None;
        let crashed = target.crashpoints(self.chosen.seed, self.down, self.length, &mut |done, all| {
            progress.get_or_insert_with(|| Progress::new(name, all, "crashes", None)).at(done);
        });
        progress.inspect(Progress::finish);
        let crashed = crashed.map_err(Error::msg)?;
        let folder = Folder::new(target, &self.out, name);
        folder.conclude(&crashed.findings, &crashed.tally, !self.no_shrink, &Interrupt::listen()?)
    }
}
