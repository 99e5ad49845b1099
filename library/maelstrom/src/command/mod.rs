//! `seedbed maelstrom`: Maelstrom's command line.

mod flags;
mod scenario;
mod summary;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use anyhow::{Context, bail, ensure};
use clap::Subcommand;
use seedbed_framework::Cli;
use seedbed_framework::commands::{Commands, Done, Heading, Verdict, folder, marked, print, program};
use seedbed_runner::batch::supervise::{Replay, replay};
use seedbed_runner::common::remarks::unjudged;
use seedbed_runner::common::run_failure::RunGuarantee;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::common::shell::quoted;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;

use self::flags::Test;
use crate::logs::{Logs, Shown};

/// Where the folders of tests are, as with Maelstrom.
const STORE: &str = "store";
const LATEST: &str = "latest";
const HISTORY: &str = "history.jsonl";
const DOES_NOT_REPEAT: &str = "warning: this run does not repeat: the same seed has given another run. Does the program use files \
    outside its folder, or the processor's own random bits (RDRAND and RDSEED, as `std::random_device` of C++ does)?\n";

/// The subcommand of this crate.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Test an unmodified Maelstrom program in virtual time.
    #[command(subcommand)]
    Maelstrom(Maelstrom),
}

/// What `seedbed maelstrom` can do.
#[derive(Debug, Subcommand)]
pub enum Maelstrom {
    /// Run a workload against a program, with the flags of Maelstrom.
    Test(Box<Test>),
    /// Say where the files of the last test are. They need no web server.
    Serve,
}

impl Commands for Command {
    const HEADING: Heading = Heading::FindingBugs;

    fn execute(self, _: &Cli) -> Done {
        match self {
            Self::Maelstrom(Maelstrom::Test(test)) => test.with_mended_dashes()?.execute(),
            Self::Maelstrom(Maelstrom::Serve) => serve(),
        }
    }
}

fn serve() -> Done {
    let latest = Path::new(STORE).join(LATEST);
    let files = latest.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let Some(file) = files.filter(|file| file.extension().is_some_and(|it| it == "toml")).min() else {
        bail!("there is no test in {}: run `{} maelstrom test` first", latest.display(), program());
    };
    let (program, file) = (program(), quoted(&file.to_string_lossy()));
    print(&format!(
        "The last test is in {}. Its pages are files, so there is no server.\n  {program} explain {file} --seed SEED\n  {program} run {file}\n",
        latest.display()
    ))?;
    Ok(Verdict::Holds)
}

impl Test {
    fn execute(&self) -> Done {
        let text = scenario::text(self)?;
        let folder = self.out.clone().unwrap_or_else(|| folder::free(Path::new(STORE), SystemTime::now()));
        let shown = Shown { errors: self.log_stderr, sent: self.log_net_send, received: self.log_net_recv };
        let logs = Arc::new(Logs::new(folder.join("node-logs"), shown));
        let name = format!("{}.toml", self.workload);
        // A test that cannot begin leaves no folder.
        let source = Source::of(Document::parse(&name, &text)?, Path::new(&name));
        let request = Request { program: program(), ..Request::default() };
        let experiment = Experiment::read(
            &source,
            &crate::register_with(Registry::default(), Some(logs.clone())),
            request,
        )?;
        let folder = self.keep(&folder, &name, &text)?;
        let point = &experiment.points[0];
        let mut verdict = Verdict::Undecided;
        let mut undecided = 0;
        for seed in (self.seed..=u64::MAX).take(self.test_count as usize) {
            let run = || replay(point, seed, Replay::default()).0;
            let outcome = logs
                .keep(self.nodes(), self.time_limit.ceil() as usize, run)
                .with_context(|| format!("cannot write the logs in {}", folder.display()))?;
            let history = logs.take_history();
            let history_file = folder.join(HISTORY);
            std::fs::write(&history_file, &history)
                .with_context(|| format!("cannot write {}", history_file.display()))?;
            let judgement = experiment.judge(point, &outcome).only_checks();
            if judgement.lacks_verdict()
                && let Some(failure) = &outcome.failure
            {
                bail!("{}", failure.message.trim_end());
            }
            let word = if !judgement.holds() {
                verdict = Verdict::Violated;
                "invalid"
            } else if unjudged::of(&outcome.findings).is_empty() {
                verdict = Verdict::Holds;
                "valid"
            } else {
                undecided += 1;
                "undecided"
            };
            print(&marked(&format!("{}\n{judgement}\n{word}\n", summary::figures(self, seed, &outcome))))?;
            // A repetition doubles the time, so only the first test and a failure get one.
            if (seed == self.seed && !self.no_repeat || verdict == Verdict::Violated)
                && is_repeatable(&outcome)
            {
                let repetition = run();
                let is_same = logs.take_history() == history && repetition.digest == outcome.digest;
                if let Some(failure) = repetition.failure.filter(|it| it.owed == RunGuarantee::Machine) {
                    print(&format!(
                        "warning: this run could not be repeated: {}\n",
                        failure.message.trim_end()
                    ))?;
                } else if !is_same {
                    print(DOES_NOT_REPEAT)?;
                } else if verdict == Verdict::Violated {
                    print(&next_steps(&folder.join(&name), seed))?;
                }
            }
            if verdict == Verdict::Violated {
                break;
            }
        }
        if undecided > 0 && self.test_count > 1 {
            print(&format!("warning: {undecided} of these tests ended undecided\n"))?;
        }
        print(&format!("scenario, {HISTORY} and node logs: {}\n", folder.display()))?;
        Ok(verdict)
    }

    /// Writes the scenario into its folder. Returns the path under which that is shown.
    fn keep(&self, folder: &Path, name: &str, text: &str) -> anyhow::Result<PathBuf> {
        let file = folder.join(name);
        let is_replaceable =
            std::fs::read_to_string(&file).map_or(true, |old| old.starts_with(scenario::HEADING));
        ensure!(
            is_replaceable,
            "{} is a file of yours, which is not replaced: choose another folder",
            file.display()
        );
        let written = std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&file, text));
        written.with_context(|| format!("cannot write {}", file.display()))?;
        let latest = Path::new(STORE).join(LATEST);
        Ok(if self.out.is_none() && folder::link(folder, &latest).is_ok() { latest } else { folder.into() })
    }
}

/// A run in real time is not, and one that has hit a limit would take too long.
fn is_repeatable(outcome: &RunOutcome) -> bool {
    outcome.digest.is_some()
        && outcome.failure.as_ref().is_none_or(|failure| failure.owed == RunGuarantee::NoPanic)
}

/// The commands that show more of a failure.
fn next_steps(file: &Path, seed: u64) -> String {
    let (program, file) = (program(), quoted(&file.to_string_lossy()));
    format!(
        "  repeat it:  {program} replay {file} --seed {seed} --log -\n  \
         shrink it:  {program} shrink {file} --seed {seed} --out shrunk.toml\n  \
         see why:    {program} explain shrunk.toml\n"
    )
}
