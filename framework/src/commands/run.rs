//! `seedbed run`: every point with every seed, then tables, charts and a page.

use std::io::{Write, stderr};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use clap::{Args, ValueEnum};
use seedbed_contract::settings::Value;
use seedbed_runner::batch::precision::{Precision, precision_remarks};
use seedbed_runner::batch::runs::{FinishedRun, Shard};
use seedbed_runner::batch::workers::executor::{Executor, Remote};
use seedbed_runner::batch::{Job, run_some, run_some_real};
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::experiment::machines::load_for_machines;
use seedbed_runner::experiment::{Experiment, RUNS_MAX, Request, Seeds};

use super::interrupt::Running;
use super::machines::Machines;
use super::progress::{Progress, rounded};
use super::results::{Filling, is_interrupted};
use super::shard::Part;
use super::{Done, Verdict, assignment, print, program, scenarios, unoptimised};
use crate::Cli;

/// Run scenarios: each point of their sweeps, with each seed.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed run quickstart
  seedbed run quickstart --seeds 5..25 --jobs 1 --set params.raft.pre_vote=false
  seedbed run mine.toml --out thesis/mine --reuse thesis/mine
  seedbed run first.toml second.toml --quick")]
pub struct Run {
    /// Scenario files, names of built-in scenarios (see `list scenarios`), or `-` for standard input.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Seeds to run: N for the seeds 0 to N-1, or A..B for the seeds A to B-1. Default: `run.seeds` of the
    /// file.
    #[arg(long, value_name = "N|A..B")]
    seeds: Option<Seeds>,
    /// Number of runs at the same time. Default: one per core for the simulator, one for the real engine.
    /// Results of the simulator do not depend on it.
    #[arg(long, value_name = "J", value_parser = clap::value_parser!(u16).range(1..=JOBS_MAX))]
    jobs: Option<u16>,
    /// Set a key of the scenario, or choose one value of an axis of its sweep.
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    /// Folder for the results. Default: results/SCENARIO/TIME. If it has results of the same scenario, the missing runs
    /// are added.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Take the runs of this result folder that nothing has changed, and do only the others. If it is also the folder of --out, its
    /// results are updated.
    #[arg(long, value_name = "DIR", conflicts_with = "shard")]
    reuse: Option<PathBuf>,
    /// Begin the labels for LaTeX with this text, and not with the name of the file.
    #[arg(long, value_name = "PREFIX")]
    label_prefix: Option<String>,
    /// Add seeds, in rounds of 30, 45, 68, ..., until the 95 % interval of a metric is narrow enough at every point:
    /// at most this wide on each side of its mean, .p50, .p95 or .p99.
    #[arg(long, value_name = "METRIC=WIDTH", conflicts_with = "shard")]
    until: Option<Precision>,
    /// Run one of N parts, for `seedbed merge`: I is 0 to N-1, or 1 to N. `N` alone takes I from SLURM_ARRAY_TASK_ID or
    /// JOB_COMPLETION_INDEX, `auto` also takes N from Slurm.
    #[arg(long, value_name = "I/N|N|auto")]
    shard: Option<Part>,
    /// Do the runs on the workers of a Dask scheduler: its address, or its scheduler file. This needs the Python wheel.
    #[arg(long, value_name = "ADDRESS")]
    dask: Option<String>,
    /// Write only the CSV files. `seedbed report` can draw the charts and the report later.
    #[arg(long)]
    no_report: bool,
    /// The engine that runs the scenarios.
    #[arg(long, value_enum, default_value_t = Chosen::Sim)]
    engine: Chosen,
    /// With `--engine real`: run each node as a process on its machine, as this cluster file says.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["jobs", "dask", "shard", "reuse"])]
    cluster: Option<PathBuf>,
    /// Apply the file's [quick] table, which makes runs shorter or fewer.
    #[arg(long)]
    quick: bool,
    /// Also fail if no check is exercised, or, without `[[check]]`, if no run could judge one of the protocol's checks.
    #[arg(long)]
    strict: bool,
}

/// The maximum number of runs at once: more threads than any machine has cores only cost memory.
pub const JOBS_MAX: i64 = 1024;

/// The engine that runs a scenario.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Chosen {
    /// The simulator.
    Sim,
    /// Real sockets, disks and clocks on this machine.
    Real,
}

impl From<Chosen> for Engine {
    fn from(chosen: Chosen) -> Self {
        match chosen {
            Chosen::Sim => Self::Sim,
            Chosen::Real => Self::Real,
        }
    }
}

/// Where the runs of a command take place.
#[derive(Clone, Copy)]
enum Place<'a> {
    Here,
    Executor(&'a dyn Executor),
    Machines(&'a dyn Machines),
}

impl Run {
    /// Runs an experiment that is loaded already.
    pub fn loaded(experiment: &mut Experiment, jobs: Option<u16>, out: PathBuf) -> Done {
        let run = Self {
            files: Vec::new(),
            seeds: None,
            jobs,
            set: Vec::new(),
            out: Some(out),
            reuse: None,
            label_prefix: None,
            until: None,
            shard: None,
            dask: None,
            no_report: false,
            engine: Chosen::Sim,
            cluster: None,
            quick: false,
            strict: false,
        };
        let pool = rayon::ThreadPoolBuilder::new().num_threads(jobs.map_or(0, usize::from)).build()?;
        let running = Running::listening().context("cannot listen for signals")?;
        run.run(experiment, &pool, Place::Here, &running)
    }

    pub(super) fn execute(&self, cli: &Cli) -> Done {
        let registry = cli.registry();
        let machines = match &self.cluster {
            Some(_) if Engine::from(self.engine) == Engine::Sim => bail!("--cluster needs --engine real"),
            Some(file) => Some((cli.machine_tools()?.open)(file)?),
            None => None,
        };
        let mut sets = super::with_strict(&self.set, self.strict);
        let prefix = self.label_prefix.clone().map(|prefix| Value::Text(prefix).to_string());
        sets.extend(prefix.map(|prefix| ("label_prefix".into(), prefix)));
        let request = Request {
            sets,
            is_quick: self.quick,
            seeds: self.seeds.clone(),
            engine: self.engine.into(),
            program: program(),
            file: None,
        };
        // All files are read before anything runs or is written.
        let load = |file: &PathBuf| match &machines {
            None => Ok(Experiment::load(file, registry, request.clone())?),
            Some(machines) => {
                let experiment = load_for_machines(file, registry, request.clone(), machines.identity())?;
                machines.check(&experiment).map(|()| experiment)
            }
        };
        let mut experiments = scenarios(&self.files).map(load).collect::<anyhow::Result<Vec<_>>>()?;
        if self.out.is_some() && experiments.len() > 1 {
            bail!("--out takes the results of one scenario, but you named several: run them one by one");
        }
        if self.reuse.is_some() && experiments.len() > 1 {
            bail!("--reuse takes the runs of one scenario, but you named several: run them one by one");
        }
        let executor = crate::embedding::executor(self.dask.as_deref(), self.jobs)?;
        let usual = if Engine::from(self.engine) == Engine::Sim { 0 } else { 1 };
        let threads = self.jobs.map_or(usual, usize::from);
        let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build()?;
        let running = Running::listening().context("cannot listen for signals")?;
        let mut verdict = Verdict::Holds;
        // The runs of an executor take the memory of other machines.
        if executor.is_none() {
            for experiment in &experiments {
                super::check::demand_memory(experiment, pool.current_num_threads())?;
            }
        }
        let is_one = experiments.len() == 1;
        // What came before an interruption is finished.
        let first = if is_one { 0 } else { experiments.iter().position(is_interrupted).unwrap_or(0) };
        for experiment in experiments.drain(..first) {
            let _ = writeln!(stderr(), "{}: finished before the interruption", experiment.name());
        }
        let place = match (&machines, &executor) {
            (Some(machines), _) => Place::Machines(&**machines),
            (None, Some(executor)) => Place::Executor(&**executor),
            (None, None) => Place::Here,
        };
        for experiment in &mut experiments {
            if !is_one {
                print(&heading(experiment))?;
            }
            if self.run(experiment, &pool, place, &running)? == Verdict::Violated {
                verdict = Verdict::Violated;
            }
        }
        Ok(verdict)
    }

    fn run(
        &self,
        experiment: &mut Experiment,
        pool: &rayon::ThreadPool,
        place: Place<'_>,
        running: &Running,
    ) -> Done {
        let (remote, machines) = match place {
            Place::Here => (None, None),
            Place::Executor(executor) => {
                (Some(Remote::begin(executor, experiment).map_err(anyhow::Error::msg)?), None)
            }
            Place::Machines(machines) => (None, Some(machines)),
        };
        let shard = self.shard.map(|Part(shard)| shard);
        let seeds = experiment.seeds.end - experiment.seeds.start;
        if let Some(precision) = &self.until {
            precision.check(experiment).map_err(anyhow::Error::msg)?;
            experiment.seeds.end = experiment.seeds.start + Precision::first(seeds);
        }
        let mut filling = Filling::open(
            experiment,
            self.out.as_deref(),
            shard,
            self.reuse.as_deref(),
            self.until.is_some(),
        )?;
        if self.no_report {
            filling.skip_report();
        }
        if self.until.is_some() {
            // An interrupted experiment continues with the round in which it was.
            let done = experiment.seeds.end - experiment.seeds.start;
            experiment.seeds.end = experiment.seeds.start + Precision::round(seeds, done);
        }
        let began = Instant::now();
        loop {
            self.round(
                experiment,
                pool,
                (remote.as_ref(), machines),
                running,
                &mut filling,
                shard.unwrap_or(Shard::WHOLE),
            )?;
            if !self.goes_on(experiment, &filling)? {
                break;
            }
        }
        running.end();
        if let Some(machines) = machines {
            filling.notes = machines.finish(experiment, filling.shown())?;
        }
        filling.finish(experiment, pool.current_num_threads(), began.elapsed())
    }

    /// Does the runs that are missing.
    fn round(
        &self,
        experiment: &Experiment,
        pool: &rayon::ThreadPool,
        (remote, machines): (Option<&Remote<'_>>, Option<&dyn Machines>),
        running: &Running,
        filling: &mut Filling,
        shard: Shard,
    ) -> anyhow::Result<()> {
        let done = filling.runs.len();
        filling.take_reused(experiment)?;
        let jobs = filling.runs.missing(experiment, shard);
        let (name, all) = (experiment.name(), done + jobs.len());
        if done > 0 && self.until.is_none() {
            // Nobody may be listening.
            let _ = writeln!(stderr(), "{name}: {done} of {all} runs are in {}", filling.shown().display());
        }
        let expected = expected(experiment, &jobs, pool.current_num_threads());
        if let Some(expected) = expected {
            let (runs, plural) = (jobs.len(), if jobs.len() == 1 { "" } else { "s" });
            let _ =
                writeln!(stderr(), "{name}: {runs} run{plural} in real time: about {}", rounded(expected));
        }
        running.begin(&name, filling.shown(), filling.kept(), all);
        let progress = Progress::new(&name, jobs.len(), "runs", expected);
        let keep = |run: &FinishedRun| {
            // What a signal or the machine has ended is not finished.
            if !running.is_interrupted() && !run.is_stalled() {
                filling.keep(experiment, run);
            }
        };
        let found = match (remote, machines) {
            (None, None) => run_on(experiment, pool, running, &jobs, &|done| progress.at(done), &keep),
            (None, Some(machines)) => {
                let scratch = scratch(running)?;
                let run = |(done, job): (usize, &Job)| {
                    let run = machines.run(experiment, *job, scratch.path(), filling.path())?;
                    keep(&run);
                    progress.at(done + 1);
                    Ok(run)
                };
                let runs: anyhow::Result<Vec<FinishedRun>> = jobs.iter().enumerate().map(run).collect();
                runs.map_err(|error| {
                    // Ctrl-C ends the launchers, too. That is no failure of their machines.
                    running.yield_to_interruption();
                    filling.give_up(&format!("{error:#}"))
                })
            }
            (Some(remote), _) => remote
                .run_some(experiment, &jobs, &|done| progress.at(done), &keep)
                .map_err(|problem| filling.give_up(&problem)),
        };
        progress.finish();
        filling.add(found?)
    }

    /// Whether `--until` needs more seeds, which the experiment then has.
    fn goes_on(&self, experiment: &mut Experiment, filling: &Filling) -> anyhow::Result<bool> {
        let Some(precision) = &self.until else { return Ok(false) };
        let open = match precision.open(&filling.runs, experiment) {
            Ok(open) => open,
            Err(problem) => {
                let _ = writeln!(stderr(), "{}: {problem}", experiment.name());
                return Ok(false);
            }
        };
        let seeds = experiment.seeds.end - experiment.seeds.start;
        let next = Precision::next(seeds);
        let points = experiment.points.len();
        for remark in precision_remarks(precision, &filling.runs, experiment) {
            let _ = writeln!(stderr(), "{}: {remark}", experiment.name());
        }
        if open == 0 {
            return Ok(false);
        }
        let at = if points == 1 { String::new() } else { format!(" at {open} of {points} points") };
        if next * points as u64 > RUNS_MAX {
            let _ = writeln!(
                stderr(),
                "{}: after {seeds} seeds the interval is still too wide{at}, and there is no room for more runs",
                experiment.name()
            );
            return Ok(false);
        }
        let _ = writeln!(
            stderr(),
            "{}: after {seeds} seeds the interval is too wide{at}; continuing to {next}",
            experiment.name()
        );
        experiment.seeds.end = experiment.seeds.start + next;
        Ok(true)
    }
}

/// What stands above the results of one of several scenarios.
fn heading(experiment: &Experiment) -> String {
    let (title, file) = (&experiment.scenario().title, experiment.path.display().to_string());
    let text = if title.is_empty() { file } else { format!("{title} ({file})") };
    format!("\n{}\n\n", console::style(text.replace(char::is_control, " ")).bold())
}

/// How long all runs take, where that is known beforehand: on the real engine time passes as it does outside.
fn expected(experiment: &Experiment, jobs: &[Job], threads: usize) -> Option<Duration> {
    if experiment.request.engine == Engine::Sim {
        return None;
    }
    let each = jobs.iter().map(|job| &experiment.points[job.point].scenario);
    if each.clone().any(|scenario| scenario.is_open_ended()) {
        return None;
    }
    let all: f64 = each.map(|scenario| (scenario.duration() + scenario.run.heal).as_secs_f64()).sum();
    Some(Duration::from_secs_f64(all / threads.min(jobs.len()).max(1) as f64))
}

/// Does some runs on the engine that was asked for.
fn run_on(
    experiment: &Experiment,
    pool: &rayon::ThreadPool,
    running: &Running,
    jobs: &[Job],
    progress: &(dyn Fn(usize) + Sync),
    keep: &(dyn Fn(&FinishedRun) + Sync),
) -> anyhow::Result<Vec<FinishedRun>> {
    match experiment.request.engine {
        Engine::Sim => unoptimised::watch(jobs.len(), pool.current_num_threads(), |report| {
            let progress = |done: usize| {
                report(done);
                progress(done);
            };
            Ok(pool.install(|| run_some(experiment, jobs, &progress, keep)))
        }),
        Engine::Real => {
            let scratch = scratch(running)?;
            Ok(pool.install(|| run_some_real(experiment, &scratch, jobs, progress, keep)))
        }
    }
}

fn scratch(running: &Running) -> anyhow::Result<Scratch> {
    running.scratch().context("cannot create a temporary folder; set TMPDIR to a writable folder")
}
