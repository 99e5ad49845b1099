//! The commands for experiments and for finding bugs, one file each, and what any command needs.

mod check;
#[doc(hidden)]
pub mod columns;
mod completions;
mod diff;
#[doc(hidden)]
pub mod folder;
#[doc(hidden)]
pub mod hunt;
mod interrupt;
mod judge;
mod list;
#[doc(hidden)]
pub mod machines;
mod merge;
mod new;
#[doc(hidden)]
pub mod progress;
#[doc(hidden)]
pub mod repeated;
mod replay;
mod report;
mod result_files;
mod results;
mod reuse;
#[doc(hidden)]
pub mod run;
mod schema;
mod shard;
#[doc(hidden)]
pub mod unoptimised;

use std::io::{ErrorKind, IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::Subcommand;
use seedbed_runner::common::shell::quoted_program;
use seedbed_runner::explain::RecordedRun;
use seedbed_runner::format::Report;
use seedbed_runner::registry::Registry;

pub(crate) use self::repeated::hash_program;
/// What a command gets. It is the same type in all packages.
pub use crate::Cli;
use crate::embedding::Embedding;

/// Subcommands that a crate adds to the program: an enum that derives [`Subcommand`]. See [`Cli::commands`].
pub trait Commands: Subcommand {
    /// Where `--help` lists them.
    const HEADING: Heading;

    /// Runs the command.
    ///
    /// # Errors
    /// Why it has failed.
    fn execute(self, cli: &Cli) -> Done;
}

/// The sections of `--help`, in their order.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
#[non_exhaustive]
pub enum Heading {
    /// Scenarios and their results.
    Experiments,
    /// Searches for violations, and their explanations.
    FindingBugs,
    /// Nodes as processes.
    Clusters,
    /// The clients of a cloud.
    Services,
    /// Completions and manual pages.
    Shell,
}

impl Heading {
    /// The words above the section.
    #[must_use]
    pub const fn title(self) -> &'static str {
        match self {
            Self::Experiments => "Experiments",
            Self::FindingBugs => "Finding bugs",
            Self::Clusters => "Clusters",
            Self::Services => "Services of a cloud",
            Self::Shell => "Shell",
        }
    }
}

/// How commands read folders of recordings. The real engine brings this.
#[doc(hidden)]
pub trait RecordingTools: Sync {
    /// Replays one node, or all that have recordings in or below the folder, and prints what it finds.
    ///
    /// # Errors
    /// If the recordings cannot be used.
    fn replay(&self, folder: &Path, node: Option<u32>, service: Option<&str>, registry: &Registry) -> Done;

    /// The run whose recordings are in or below the folder.
    ///
    /// # Errors
    /// If the recordings cannot be used.
    fn open<'a>(&self, folder: &Path, registry: &'a Registry) -> anyhow::Result<Box<dyn RecordedRun + 'a>>;
}

/// Adds the commands of this crate.
pub(crate) fn add_to(cli: Cli) -> Cli {
    cli.commands::<OfExperiments>().commands::<OfBugs>().commands::<OfShell>()
}

/// The commands for scenarios and their results.
#[derive(Debug, Subcommand)]
enum OfExperiments {
    Run(run::Run),
    New(new::New),
    List(list::List),
    Schema(schema::Schema),
    Check(check::Check),
    Report(report::Redraw),
    Diff(diff::Diff),
    Merge(merge::Merge),
}

impl Commands for OfExperiments {
    const HEADING: Heading = Heading::Experiments;

    fn execute(self, cli: &Cli) -> Done {
        match self {
            Self::Run(command) => command.execute(cli),
            Self::New(command) => command.execute(cli.registry()),
            Self::List(command) => command.execute(cli),
            Self::Schema(command) => command.execute(cli.registry()),
            Self::Check(command) => command.execute(cli.registry()),
            Self::Report(command) => command.execute(),
            Self::Diff(command) => command.execute(),
            Self::Merge(command) => command.execute(cli.registry()),
        }
    }
}

/// The commands that find and explain bugs.
#[derive(Debug, Subcommand)]
enum OfBugs {
    Replay(replay::Replay),
    #[command(flatten)]
    Hunt(hunt::Command),
    Judge(judge::Judge),
}

impl Commands for OfBugs {
    const HEADING: Heading = Heading::FindingBugs;

    fn execute(self, cli: &Cli) -> Done {
        match self {
            Self::Replay(command) => command.execute(cli),
            Self::Hunt(command) => command.execute(cli),
            Self::Judge(command) => command.execute(),
        }
    }
}

/// The commands that describe the program to other programs.
#[derive(Debug, Subcommand)]
enum OfShell {
    Completions(completions::Completions),
    #[command(name = "man")]
    Manual(completions::Manual),
}

impl Commands for OfShell {
    const HEADING: Heading = Heading::Shell;

    fn execute(self, cli: &Cli) -> Done {
        match self {
            Self::Completions(command) => command.execute(cli),
            Self::Manual(command) => command.execute(cli),
        }
    }
}

/// What a command came to.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Verdict {
    /// The command has done its work, and every check holds: exit code 0.
    Holds,
    /// A check is violated, or a node has refused a valid request: exit code 1.
    Violated,
    /// Nobody can say whether it holds.
    Undecided,
    /// The reason is told already, and may pass by itself.
    TryAgain,
}

/// The result of a command. An error is printed, and gives exit code 2.
pub type Done = anyhow::Result<Verdict>;

/// The assignments of `--set`, and the one that `--strict` stands for.
#[must_use]
#[doc(hidden)]
pub(crate) fn with_strict(sets: &[(String, String)], is_strict: bool) -> Vec<(String, String)> {
    sets.iter().cloned().chain(is_strict.then(|| ("strict".into(), "true".into()))).collect()
}

/// Prints an error to standard error, where nobody may be listening.
pub fn tell(error: &anyhow::Error) {
    let _ = std::io::stderr().write_all(told(error).as_bytes());
}

/// An error as it is told: a wrong scenario is shown where it is wrong.
fn told(error: &anyhow::Error) -> String {
    match error.downcast_ref::<Report>() {
        None => format!("error: {error:#}\n"),
        Some(report) => {
            let colour = std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none();
            format!("{}\n", report.render(colour).trim_end())
        }
    }
}

/// The files that may be scenarios: the manifest of a crate beside them comes along with `*.toml`.
fn scenarios(files: &[PathBuf]) -> impl Iterator<Item = &PathBuf> {
    let is_meant = |file: &&PathBuf| files.len() == 1 || !file.ends_with("Cargo.toml");
    files.iter().filter(is_meant)
}

/// Reads `key=value`.
///
/// # Errors
/// If the key or the sign is missing.
#[doc(hidden)]
pub fn assignment(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => Ok((key.trim().into(), value.trim().into())),
        _ => Err("expected key=value, such as network.loss=0.01".into()),
    }
}

/// The word with which a user runs this program, for the commands that it suggests.
///
/// That is its name only if a shell would find this very file under it, and otherwise the path by which it was called.
#[must_use]
pub fn program() -> String {
    if let Some(embedding) = Embedding::installed() {
        return embedding.name.clone();
    }
    let path = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    let folders = std::env::var_os("PATH").unwrap_or_default();
    // cmd passes the name as it was typed, perhaps without its folder and without `.exe`.
    let own = if cfg!(windows) { std::env::current_exe().unwrap_or_default() } else { path.clone() };
    let file = own.file_name().unwrap_or_default();
    let installed =
        std::env::split_paths(&folders).map(|folder| folder.join(file)).find(|file| file.is_file());
    if installed.is_some_and(|installed| installed.canonicalize().ok() == own.canonicalize().ok()) {
        return name.into_owned();
    }
    quoted_program(&path.to_string_lossy())
}

/// Results for standard output: on a terminal the tick of a check is green and its cross red.
#[must_use]
#[doc(hidden)]
pub fn marked(text: &str) -> String {
    let mark = |line: &str| match line.chars().next() {
        Some(tick @ '\u{2713}') => line.replacen(tick, &console::style(tick).green().to_string(), 1),
        Some(cross @ '\u{2717}') => line.replacen(cross, &console::style(cross).red().to_string(), 1),
        Some(open @ '?') => line.replacen(open, &console::style(open).yellow().to_string(), 1),
        _ => line.to_owned(),
    };
    text.split_inclusive('\n').map(mark).collect()
}

/// Prints to standard output; a reader that has gone away is not an error.
///
/// # Errors
/// If the system cannot write.
pub fn print(text: &str) -> anyhow::Result<()> {
    match std::io::stdout().lock().write_all(text.as_bytes()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}
