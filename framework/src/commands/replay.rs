//! `seedbed replay`: one run again, event by event.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::{ArgGroup, Args};
use seedbed_reports::Drawing;
use seedbed_runner::batch::ARBITRARY;
use seedbed_runner::batch::overload::void_if_overloaded;
use seedbed_runner::batch::supervise::{Replay as Repeat, replay};
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::event_log::SyscallLog;
use seedbed_runner::common::panics;
use seedbed_runner::common::raw_folder::RawFolder;
use seedbed_runner::common::run_failure::RunGuarantee;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::experiment::{Experiment, Point, Request, Seeds};
use seedbed_runner::plan::faults::read_faults;
use seedbed_runner::registry::Registry;
use seedbed_sim::fault::{Action, Timed};

use super::repeated::earlier;
use super::{Done, Verdict, assignment, marked, print, program};

/// Repeat one run event by event, or replay a recording.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed replay quickstart --seed 3 --set protocol=raft --log - | less
  seedbed replay quickstart --seed 3 --set protocol=raft --raw tables/
  seedbed replay quickstart --seed 3 --set protocol=raft --save-faults faults.jsonl
  seedbed replay quickstart --seed 3 --set protocol=raft --faults faults.jsonl
  seedbed replay quickstart --seed 3 --set protocol=raft --record recordings/
  seedbed replay servers.toml --seed 3 --syscalls | less
  seedbed replay recordings/ --node 0
  seedbed replay .seedbed/elections")]
#[command(group = ArgGroup::new("on_any_engine").args(["record", "raw"]))]
pub(super) struct Replay {
    /// A scenario file, the name of a built-in scenario, `-` for standard input, or a folder of recordings.
    #[arg(value_name = "FILE|FOLDER")]
    file: PathBuf,
    /// The seed of the run to repeat.
    #[arg(long, value_name = "S", allow_negative_numbers = true)]
    seed: Option<u64>,
    /// The node whose recorded inputs are replayed. The command compares the effects of each step with the
    /// recorded ones. Default: all nodes in or below the folder, with their messages matched.
    #[arg(long, value_name = "K", conflicts_with_all = OF_A_RUN)]
    node: Option<u32>,
    /// The service whose recordings are replayed, in the folder of a cloud.
    #[arg(long, value_name = "NAME", conflicts_with = "node", conflicts_with_all = OF_A_RUN)]
    service: Option<String>,
    /// Set a key of the scenario, or choose the value of an axis of its sweep.
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    /// Choose a point of the sweep by its number in runs.csv.
    #[arg(long, value_name = "N", requires = "seed", conflicts_with = "record")]
    point: Option<usize>,
    /// Apply the file's [quick] table, which makes runs shorter or fewer.
    #[arg(long)]
    quick: bool,
    /// Set `strict`, as `run` does. The verdict of one run does not depend on it.
    #[arg(long, requires = "seed")]
    strict: bool,
    /// Apply exactly the faults in this file, one per line in JSON, instead of those of the scenario.
    #[arg(long, value_name = "FILE")]
    faults: Option<PathBuf>,
    /// Write the faults of the run to this file, in the format that --faults reads.
    #[arg(long, value_name = "FILE")]
    save_faults: Option<PathBuf>,
    /// Write all events, one per line, to this file, or to standard output (`-`).
    #[arg(long, value_name = "-|PATH")]
    log: Option<PathBuf>,
    /// Add the system calls of programs to the log, for the protocols `servers` and `program`. Without --log, it goes to standard output.
    #[arg(long, requires = "seed", conflicts_with = "record")]
    syscalls: bool,
    /// Draw a Gantt chart of the jobs on each core to this file: PNG or PDF if its name has that extension, otherwise SVG.
    #[arg(long, value_name = "PATH")]
    gantt: Option<PathBuf>,
    /// Include the contents of messages in the digest, which then differs from that in runs.csv.
    #[arg(long)]
    audit: bool,
    /// Stop in Python's debugger at the exception or the first violation of a Python class.
    #[arg(long, requires = "seed", conflicts_with = "record")]
    pdb: bool,
    /// Record the inputs of all nodes in this new folder, for `whatif` and `diverge`.
    #[arg(long, value_name = "FOLDER", requires = "seed", conflicts_with_all = ["faults", "log", "audit"])]
    record: Option<PathBuf>,
    /// Write raw tables to this new folder: CSV files with one row for each request, message, task, role, write or copy.
    #[arg(long, value_name = "FOLDER", requires = "seed")]
    raw: Option<PathBuf>,
    /// Write only these raw tables.
    #[arg(long, value_name = "NAME,...", requires = "raw", value_delimiter = ',')]
    tables: Vec<String>,
    /// The engine of the run, for --record and --raw.
    #[arg(long, value_enum, requires = "on_any_engine")]
    engine: Option<super::run::Chosen>,
}

/// What only the run of a scenario can use.
const OF_A_RUN: [&str; 8] = ["seed", "set", "quick", "faults", "save_faults", "log", "gantt", "audit"];

impl Replay {
    pub(super) fn execute(&self, cli: &crate::Cli) -> Done {
        let registry = cli.registry();
        if let Some(seed) = self.seed {
            return self.run(seed, registry);
        }
        let has_option = !self.set.is_empty() || self.quick || self.audit;
        let has_file =
            [&self.faults, &self.save_faults, &self.log, &self.gantt].iter().any(|path| path.is_some());
        if self.node.is_none() && (!self.file.is_dir() || has_option || has_file) {
            bail!(
                "name the run of a scenario with --seed <S>, or a folder of recordings without further options"
            );
        }
        cli.recording_tools()?.replay(&self.file, self.node, self.service.as_deref(), registry)
    }

    /// Records the run, if that is asked. A copy of its scenario lies beside the recordings.
    fn record(&self, experiment: &Experiment, seed: u64) -> anyhow::Result<Option<RunOutcome>> {
        let Some(folder) = &self.record else { return Ok(None) };
        if folder.read_dir().map_or(folder.exists(), |mut entries| entries.next().is_some()) {
            bail!("{} is not an empty folder: choose another one for the recordings", folder.display());
        }
        let outcome = experiment.points[0]
            .ready
            .record(seed, experiment.request.engine, folder)
            .map_err(anyhow::Error::msg)?;
        super::results::write_copy(experiment, folder).map(|()| Some(outcome))
    }

    fn log_path(&self) -> Option<&Path> {
        self.log.as_deref().or(self.syscalls.then_some(Path::new("-")))
    }

    fn point<'e>(&self, experiment: &'e Experiment) -> anyhow::Result<&'e Point> {
        match (self.point, experiment.points.as_slice()) {
            (Some(number), all) => all
                .get(number)
                .with_context(|| format!("there is no point {number}: the last one is {}", all.len() - 1)),
            (None, [only]) => Ok(only),
            (None, _) => bail!("{}", choose(experiment)),
        }
    }

    fn run(&self, seed: u64, registry: &Registry) -> Done {
        let seeds = Some(Seeds(seed..seed.saturating_add(1)));
        let sets = super::with_strict(&self.set, self.strict);
        let engine = self.engine.map_or(Engine::Sim, Engine::from);
        let request = Request { sets, is_quick: self.quick, seeds, engine, program: program(), file: None };
        let experiment = Experiment::load(&self.file, registry, request)?;
        super::check::warn(&experiment)?;
        let point = self.point(&experiment)?;
        if self.raw.is_some() && point.ready.past().is_some() {
            bail!("--raw needs a run from its start, but this one continues the recordings of `[past]`");
        }
        // The copy of a scenario among results names its engine itself.
        let is_real = self.raw.is_some() && experiment.request.engine == Engine::Real;
        if is_real && (self.faults.is_some() || self.log_path().is_some() || self.audit || self.pdb) {
            bail!("--faults, --log, --syscalls, --audit and --pdb need the simulator");
        }
        self.gantt.as_deref().map(check_gantt).transpose()?;
        let nodes = point.scenario.cluster.nodes;
        let faults = self.faults.as_deref().map(|path| read_faults(path, nodes)).transpose()?;
        let log = self.log_path().map(open_log).transpose()?;
        let syscalls = self.syscalls.then(SyscallLog::default);
        let is_same_run = faults.is_none() && !self.audit && engine == Engine::Sim && !is_real;
        let is_guest = point.has_guests();
        if self.pdb {
            let loader =
                registry.loader().filter(|_| is_guest).context("--pdb is for protocols in Python")?;
            // A first run shows where the second one must stop.
            let (outcome, _) = replay(point, seed, Repeat { faults: faults.clone(), ..Repeat::default() });
            match experiment.first_violation(point, &outcome) {
                Some(stop) => loader.debug(stop),
                None => eprintln!("note: this run violates no check, so only a `breakpoint()` stops it"),
            }
        }
        // The exception of a guest has its own frames.
        if !is_guest {
            panics::keep_backtrace();
        }
        let create =
            |path: &Path| RawFolder::create(path, self.tables.clone()).with_context(|| no_tables(path));
        let raw = self.raw.as_deref().map(create).transpose()?;
        let (outcome, written) = match (self.record(&experiment, seed)?, &raw) {
            (Some(outcome), _) => (outcome, Ok(())),
            (None, Some(raw)) if is_real => (run_real(point, seed, raw)?, Ok(())),
            (None, _) => {
                let how =
                    Repeat { faults, audit: self.audit, log, raw: raw.clone(), syscalls: syscalls.clone() };
                replay(point, seed, how)
            }
        };
        match written {
            // Its reader has seen enough.
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {}
            written => written.context("cannot write the log")?,
        }
        if syscalls.is_some_and(|syscalls| !syscalls.has_calls()) {
            eprintln!(
                "note: --syscalls has nothing to show, because this run has traced no program. Only the protocols `servers` and \
                 `program` do, in virtual time"
            );
        }
        if let (Some(raw), Some(path)) = (raw, &self.raw) {
            let written = raw.finish(seed, &outcome).with_context(|| no_tables(path))?;
            print(&format!("raw tables in {}: {}\n", path.display(), written.tables.join(", ")))?;
            if !written.is_complete {
                eprintln!(
                    "warning: the run with seed {seed} broke off, so its raw tables lack the unfinished rows"
                );
            }
        }
        let outcome = void_if_overloaded(&experiment, point, outcome);
        if let Some(path) = &self.save_faults {
            save_faults(path, &outcome.faults)?;
        }
        if let Some(path) = &self.gantt {
            let drawn = experiment.gantt(point, seed, &outcome)?;
            save_gantt(path, drawn.with_context(|| no_bars(&point.scenario.protocol))?)?;
        }
        let judged = experiment.judge(point, &outcome);
        print(&marked(&judged.to_string()))?;
        let has_panicked =
            outcome.failure.as_ref().is_some_and(|failure| failure.owed == RunGuarantee::NoPanic);
        if let Some(backtrace) = panics::take_backtrace().filter(|_| has_panicked) {
            print(&format!("backtrace of the panic:\n{backtrace}"))?;
        }
        if judged.lacks_verdict() {
            let failure = outcome.failure.as_ref().expect("only a failure takes the verdict from a run");
            match failure.owed {
                RunGuarantee::ValidRun => {
                    bail!("the run is invalid, so there is no verdict: {}", failure.message)
                }
                _ => bail!("Seedbed could not finish the run, so there is no verdict"),
            }
        }
        let is_repeated = !is_same_run || is_repeated(&experiment, point, seed, &outcome)?;
        Ok(if judged.holds() && is_repeated { Verdict::Holds } else { Verdict::Violated })
    }
}

fn run_real(point: &Point, seed: u64, raw: &RawFolder) -> anyhow::Result<RunOutcome> {
    let scratch = Scratch::new().context("cannot make a folder for the stores of the nodes")?;
    scratch.remove_on_interrupt().context("cannot handle interrupts")?;
    Ok(raw.fill(|| point.ready.run_real(seed, &scratch)))
}

fn no_tables(path: &Path) -> String {
    format!("cannot write raw tables to {}", path.display())
}

/// Compares a replay with the run that it repeats, where there is one among the results. False if the
/// protocol comes to something else each time.
fn is_repeated(
    experiment: &Experiment,
    point: &Point,
    seed: u64,
    outcome: &RunOutcome,
) -> anyhow::Result<bool> {
    let digest = outcome.digest.map_or_else(String::new, |digest| format!("{digest:016x}"));
    let Some((folder, before)) = earlier(experiment, point, seed).filter(|(_, before)| *before != digest)
    else {
        return Ok(true);
    };
    let before = format!("this run had the digest {before} in {}", folder.display());
    if replay(point, seed, Repeat::default()).0.digest == outcome.digest {
        // It can be repeated, so something else is behind it.
        print(&format!("note: {before}: a file that the scenario names may have changed since\n"))?;
        return Ok(true);
    }
    print(&format!("\u{2717} deterministic\n    {before}. {ARBITRARY}\n"))?;
    Ok(false)
}

/// What to say when the sweep has not been narrowed to one point.
pub(super) fn choose(experiment: &Experiment) -> String {
    let mut text =
        format!("{} has {} points; choose one:", experiment.path.display(), experiment.points.len());
    for axis in &experiment.axes {
        let mut labels: Vec<&str> = Vec::new();
        let all = experiment.points.iter().flat_map(|point| &point.labels);
        for (_, label) in all.filter(|(name, _)| name == axis) {
            if !labels.contains(&label.as_str()) {
                labels.push(label);
            }
        }
        let shown = labels.iter().take(12).copied().collect::<Vec<_>>().join(" | ");
        let more = if labels.len() > 12 { " | ..." } else { "" };
        text.push_str(&format!("\n  --set {axis}={shown}{more}"));
    }
    text
}

fn open_log(path: &Path) -> anyhow::Result<Box<dyn Write + Send>> {
    if path == Path::new("-") {
        return Ok(Box::new(BufWriter::new(std::io::stdout())));
    }
    let file = File::create(path).with_context(|| format!("cannot write the log to {}", path.display()))?;
    Ok(Box::new(BufWriter::new(file)))
}

/// A folder that is not there is told before anything runs.
fn check_gantt(path: &Path) -> anyhow::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    if folder.is_some_and(|folder| !folder.is_dir()) || path.is_dir() {
        bail!(
            "cannot write the Gantt chart to {}: it must be a file in a folder that exists",
            path.display()
        );
    }
    Ok(())
}

fn no_bars(protocol: &str) -> String {
    format!("cannot draw a Gantt chart: the nodes of `{protocol}` ran no jobs in this run; leave out --gantt")
}

fn save_gantt(path: &Path, drawn: Drawing) -> anyhow::Result<()> {
    let ending = path.extension().map(|ending| ending.to_ascii_lowercase());
    let bytes = match ending.as_ref().and_then(|ending| ending.to_str()) {
        Some("png") => drawn.png,
        Some("pdf") => drawn.pdf,
        _ => drawn.svg.into_bytes(),
    };
    std::fs::write(path, bytes).with_context(|| format!("cannot write {}", path.display()))
}

fn save_faults(path: &Path, faults: &[Timed]) -> anyhow::Result<()> {
    let mut text = String::new();
    let mut copied = BTreeSet::new();
    let mut has_two_copies = false;
    for fault in faults {
        match fault.action {
            Action::DiskCopy { node } | Action::DiskCopyByHand { node } => {
                has_two_copies |= !copied.insert(node)
            }
            Action::DiskRestore { node } => _ = copied.remove(&node),
            _ => {}
        }
        text.push_str(&serde_json::to_string(fault)?);
        text.push('\n');
    }
    if has_two_copies {
        eprintln!(
            "warning: two restores of one disk overlap. A list keeps only the later copy, so it gives another run"
        );
    }
    std::fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}
