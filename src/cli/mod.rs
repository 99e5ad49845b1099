//! The command line: one file per subcommand.

#[cfg(feature = "real")]
mod ask;
#[cfg(feature = "real")]
mod backup;
#[cfg(feature = "real")]
mod cache;
#[cfg(feature = "real")]
mod calibrate;
#[cfg(feature = "real")]
mod call;
mod check;
#[cfg(feature = "real")]
mod client;
mod completions;
mod diff;
#[cfg(feature = "real")]
mod docs;
#[cfg(feature = "real")]
mod down;
#[cfg(feature = "real")]
mod events;
#[cfg(feature = "real")]
mod files;
mod folder;
mod hunt;
mod interrupt;
#[cfg(feature = "real")]
mod join;
mod judge;
#[cfg(feature = "real")]
mod key;
#[cfg(feature = "real")]
mod kv;
mod list;
#[cfg(feature = "real")]
mod members;
mod merge;
mod new;
#[cfg(feature = "real")]
mod node;
#[cfg(feature = "real")]
mod nodes;
mod progress;
#[cfg(feature = "real")]
mod recorded;
#[cfg(all(test, feature = "real"))]
mod reference;
mod repeated;
mod replay;
mod report;
mod results;
mod run;
mod schema;
#[cfg(feature = "real")]
mod service;
mod shard;
#[cfg(feature = "real")]
mod sse;
#[cfg(feature = "real")]
mod status;
#[cfg(feature = "real")]
mod task;
#[cfg(feature = "real")]
mod tls;
#[cfg(feature = "real")]
mod token;
#[cfg(feature = "real")]
mod up;
#[cfg(feature = "real")]
mod user;
#[cfg(feature = "real")]
mod view;
#[cfg(feature = "real")]
mod whatif;

use std::io::{ErrorKind, IsTerminal, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use seedbed_core::contract::Subject;
use seedbed_scenarios::format::Report;
use seedbed_scenarios::run::Registry;
#[cfg(feature = "real")]
use seedbed_transport::{host::Services, http::Resources};

/// Simulate distributed systems deterministically: run scenario files, and get tables, charts and a report.
#[derive(Debug, Parser)]
#[command(name = "seedbed", version, propagate_version = true, max_term_width = 110, after_help = EXAMPLES)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "Examples:
  seedbed run quickstart
  seedbed run quickstart --seeds 100 --set cluster.nodes=7 --out /tmp/seven
  seedbed replay quickstart --seed 3 --set protocol=raft --log -
  seedbed new first.toml
  seedbed list raft

Exit codes:
  0  every check holds
  1  a check is violated
  2  the command failed, for example because the input is invalid";

#[derive(Debug, Subcommand)]
enum Command {
    Run(run::Run),
    New(new::New),
    Replay(replay::Replay),
    #[cfg(feature = "real")]
    Whatif(whatif::Whatif),
    #[command(flatten)]
    Hunt(hunt::Command),
    List(list::List),
    Schema(schema::Schema),
    Check(check::Check),
    Judge(judge::Judge),
    Report(report::Redraw),
    Diff(diff::Diff),
    Merge(merge::Merge),
    #[cfg(feature = "real")]
    Up(up::Up),
    #[cfg(feature = "real")]
    Down(down::Down),
    #[cfg(feature = "real")]
    Backup(backup::Backup),
    #[cfg(feature = "real")]
    Restore(backup::Restore),
    #[cfg(feature = "real")]
    Calibrate(calibrate::Calibrate),
    #[cfg(feature = "real")]
    Node(node::RunNode),
    #[cfg(feature = "real")]
    Status(status::Status),
    #[cfg(feature = "real")]
    Events(events::Events),
    #[cfg(feature = "real")]
    Ask(ask::Ask),
    #[cfg(feature = "real")]
    Docs(docs::Docs),
    #[cfg(feature = "real")]
    Task(task::Tasks),
    #[cfg(feature = "real")]
    Kv(kv::Kv),
    #[cfg(feature = "real")]
    Files(files::Files),
    #[cfg(feature = "real")]
    Share(files::Share),
    #[cfg(feature = "real")]
    Shares(files::Shares),
    #[cfg(feature = "real")]
    View(view::View),
    #[cfg(feature = "real")]
    Cache(cache::Cache),
    #[cfg(feature = "real")]
    Service(service::Service),
    #[cfg(feature = "real")]
    Call(call::Call),
    #[cfg(feature = "real")]
    User(user::Users),
    #[cfg(feature = "real")]
    Members(members::Members),
    #[cfg(feature = "real")]
    Key(key::Key),
    #[cfg(feature = "real")]
    Token(token::Tokens),
    #[cfg(feature = "real")]
    Join(join::Join),
    Completions(completions::Completions),
    #[command(name = "man")]
    Manual(completions::Manual),
}

impl Command {
    fn execute(self, registry: &Registry) -> Done {
        match self {
            Self::Run(run) => run.execute(registry),
            Self::New(new) => new.execute(registry),
            Self::Replay(replay) => replay.execute(registry),
            #[cfg(feature = "real")]
            Self::Whatif(whatif) => whatif.execute(registry),
            Self::Hunt(hunt) => hunt.execute(registry),
            Self::List(list) => list.execute(registry),
            Self::Schema(schema) => schema.execute(registry),
            Self::Check(check) => check.execute(registry),
            Self::Judge(judge) => judge.execute(),
            Self::Report(report) => report.execute(),
            Self::Diff(diff) => diff.execute(),
            Self::Merge(merge) => merge.execute(registry),
            #[cfg(feature = "real")]
            Self::Up(up) => up.execute(registry),
            #[cfg(feature = "real")]
            Self::Down(down) => down.execute(registry),
            #[cfg(feature = "real")]
            Self::Backup(backup) => backup.execute(registry),
            #[cfg(feature = "real")]
            Self::Restore(restore) => restore.execute(),
            #[cfg(feature = "real")]
            Self::Calibrate(calibrate) => calibrate.execute(),
            #[cfg(feature = "real")]
            Self::Node(node) => node.execute(registry),
            #[cfg(feature = "real")]
            Self::Status(status) => status.execute(),
            #[cfg(feature = "real")]
            Self::Events(events) => events.execute(),
            #[cfg(feature = "real")]
            Self::Ask(ask) => ask.execute(),
            #[cfg(feature = "real")]
            Self::Docs(docs) => docs.execute(),
            #[cfg(feature = "real")]
            Self::Task(task) => task.execute(),
            #[cfg(feature = "real")]
            Self::Kv(kv) => kv.execute(),
            #[cfg(feature = "real")]
            Self::Files(files) => files.execute(),
            #[cfg(feature = "real")]
            Self::Share(share) => docs::settle(share.execute()),
            #[cfg(feature = "real")]
            Self::Shares(shares) => docs::settle(shares.execute()),
            #[cfg(feature = "real")]
            Self::View(view) => docs::settle(view.execute()),
            #[cfg(feature = "real")]
            Self::Cache(cache) => docs::settle(cache.execute()),
            #[cfg(feature = "real")]
            Self::Service(service) => docs::settle(service.execute()),
            #[cfg(feature = "real")]
            Self::Call(call) => docs::settle(call.execute()),
            #[cfg(feature = "real")]
            Self::User(users) => users.execute(),
            #[cfg(feature = "real")]
            Self::Members(members) => members.execute(),
            #[cfg(feature = "real")]
            Self::Key(key) => key.execute(),
            #[cfg(feature = "real")]
            Self::Token(token) => token.execute(registry),
            #[cfg(feature = "real")]
            Self::Join(join) => join.execute(registry),
            Self::Completions(completions) => completions.execute(),
            Self::Manual(manual) => manual.execute(),
        }
    }
}

/// The `seedbed` command, with the protocols that it can run.
#[derive(Debug)]
pub struct Cli {
    registry: Registry,
}

/// The `seedbed` command with the built-in protocols.
#[must_use]
pub fn cli() -> Cli {
    Cli { registry: Registry::ours() }
}

impl Cli {
    /// Adds a protocol under this name.
    #[must_use]
    pub fn protocol<P: Subject>(mut self, name: &'static str) -> Self {
        self.registry = self.registry.with::<P>(name);
        self
    }

    /// Adds a protocol under this name, with REST resources for its nodes and services for its jobs.
    ///
    /// The module [`http::rest`](seedbed_transport::http::rest) shows how to write resources. A protocol
    /// without resources and services of its own takes [`Resources::none`] and [`Services::registered`].
    #[cfg(feature = "real")]
    #[must_use]
    pub fn protocol_with<P: Subject>(
        mut self,
        name: &'static str,
        resources: Resources<P>,
        services: Services<P>,
    ) -> Self {
        self.registry = self.registry.with_services(name, resources, services);
        self
    }

    /// Sets the functions of this program that `seedbed call` can run. All nodes of the cloud need the same ones.
    ///
    /// ```no_run
    /// use seedbed::transport::services::{Functions, Repeat};
    ///
    /// let functions = Functions::default().with("shout", Repeat::Allowed, |input| Ok(input.bytes.to_ascii_uppercase()));
    /// let exit_code = seedbed::cli().functions(functions).run();
    /// ```
    #[cfg(feature = "real")]
    #[must_use]
    pub fn functions(self, functions: seedbed_transport::services::Functions) -> Self {
        Self { registry: self.registry.with_functions(functions) }
    }

    /// Runs the subcommand in the arguments of this process, and returns its exit code.
    #[must_use]
    pub fn run(self) -> ExitCode {
        let matches = with_negative_numbers(Arguments::command()).get_matches();
        let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
        let done = arguments.command.execute(&self.registry);
        match done {
            Ok(Verdict::Holds) => ExitCode::SUCCESS,
            Ok(Verdict::Violated) => ExitCode::from(1),
            Ok(Verdict::Undecided) => ExitCode::from(3),
            // EX_TEMPFAIL of sysexits.h.
            #[cfg(feature = "real")]
            Ok(Verdict::TryAgain) => ExitCode::from(75),
            Err(error) => {
                tell(&error);
                ExitCode::from(2)
            }
        }
    }
}

/// Lets all subcommands take a word such as `-5` as a value. No option has a digit as its name.
fn with_negative_numbers(command: clap::Command) -> clap::Command {
    let allow = |argument: clap::Arg| match argument.get_action().takes_values() {
        true => argument.allow_negative_numbers(true),
        false => argument,
    };
    command.mut_args(allow).mut_subcommands(with_negative_numbers)
}

/// What a command came to.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Verdict {
    Holds,
    Violated,
    /// Nobody can say whether it holds.
    Undecided,
    /// The reason is told already, and may pass by itself.
    #[cfg(feature = "real")]
    TryAgain,
}

/// An error is told with exit code 2.
type Done = anyhow::Result<Verdict>;

/// Prints an error to standard error, where nobody may be listening.
fn tell(error: &anyhow::Error) {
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

/// `key=value`.
fn assignment(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => Ok((key.trim().into(), value.trim().into())),
        _ => Err("expected key=value, such as network.loss=0.01".into()),
    }
}

/// What this command is called.
fn program() -> String {
    let path = std::env::args_os().next().map(std::path::PathBuf::from);
    path.and_then(|path| Some(path.file_stem()?.to_string_lossy().into_owned())).unwrap_or_default()
}

/// Results for standard output: on a terminal the tick of a check is green and its cross red.
fn marked(text: &str) -> String {
    let mark = |line: &str| match line.chars().next() {
        Some(tick @ '\u{2713}') => line.replacen(tick, &console::style(tick).green().to_string(), 1),
        Some(cross @ '\u{2717}') => line.replacen(cross, &console::style(cross).red().to_string(), 1),
        _ => line.to_owned(),
    };
    text.split_inclusive('\n').map(mark).collect()
}

/// Prints to standard output; a reader that has gone away is no error.
fn print(text: &str) -> anyhow::Result<()> {
    match std::io::stdout().lock().write_all(text.as_bytes()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}
