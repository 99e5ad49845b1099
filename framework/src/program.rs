//! The program: its protocols, its subcommands, and its help.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::builder::StyledStr;
use clap::{ArgMatches, Command};
use seedbed_contract::Subject;
use seedbed_contract::policy::{KindOf, Policy};
use seedbed_runner::library;
use seedbed_runner::registry::Registry;
use seedbed_sort::ColdSort;

use crate::commands::machines::{AGENT, MachineTools};
use crate::commands::{self, Commands, Done, Heading, RecordingTools, Verdict, program, tell};

const ABOUT: &str =
    "Simulate distributed systems deterministically: run scenario files, and get tables, charts and a report";
const WIDTH_MAX: usize = 110;
/// The exit code of a command that has failed.
const FAILED: u8 = 2;

const EXAMPLES: &str = "Examples:
  seedbed run quickstart
  seedbed run quickstart --seeds 100 --set cluster.nodes=7 --out /tmp/seven
  seedbed replay quickstart --seed 3 --set protocol=raft --log -
  seedbed new first.toml
  seedbed new --servers store
  seedbed list raft

Exit codes:
  0  every check holds
  1  a check is violated
  2  the command failed, for example because the input is invalid";

/// The `seedbed` command, with the protocols that it can run.
pub struct Cli {
    registry: Registry,
    /// In the order of their headings.
    groups: Vec<Group>,
    recordings: Option<&'static dyn RecordingTools>,
    machines: Option<MachineTools>,
    lacking: &'static [&'static str],
}

/// Some [`Commands`], without their type.
struct Group {
    heading: Heading,
    add_to: fn(Command) -> Command,
    has: fn(&str) -> bool,
    execute: fn(&ArgMatches, &Cli) -> Done,
}

impl std::fmt::Debug for Cli {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cli").field("registry", &self.registry).finish_non_exhaustive()
    }
}

/// The `seedbed` command for the simulator, without any protocol.
#[must_use]
pub fn cli() -> Cli {
    commands::add_to(Cli {
        registry: Registry::default(),
        groups: Vec::new(),
        recordings: None,
        machines: None,
        lacking: &[],
    })
}

impl Cli {
    /// Adds a protocol under this name.
    #[must_use]
    pub fn protocol<P: Subject>(self, name: &'static str) -> Self {
        self.register(|registry| registry.with::<P>(name))
    }

    /// Adds the policy `P` of the kind `K`, which is a trait object. `[policy]` can then name it by [`Policy::NAME`].
    #[must_use]
    #[track_caller]
    pub fn policy<K: KindOf<P> + ?Sized, P: Policy>(self) -> Self {
        Self { registry: self.registry.with_policy::<K, P>(), ..self }
    }

    /// Changes the registry, for example to add several protocols or built-in scenarios.
    #[must_use]
    pub fn register(self, register: impl FnOnce(Registry) -> Registry) -> Self {
        Self { registry: register(self.registry), ..self }
    }

    /// Adds subcommands.
    #[must_use]
    pub fn commands<C: Commands>(mut self) -> Self {
        self.groups.push(Group {
            heading: C::HEADING,
            add_to: C::augment_subcommands,
            has: C::has_subcommand,
            execute: |matches, cli| {
                C::from_arg_matches(matches).unwrap_or_else(|error| error.exit()).execute(cli)
            },
        });
        self.groups.cold_sort_by_key(|group| group.heading);
        self
    }

    /// Lets commands read recordings.
    #[must_use]
    #[doc(hidden)]
    pub fn recordings(self, tools: &'static dyn RecordingTools) -> Self {
        Self { recordings: Some(tools), ..self }
    }

    /// Names the subcommands that only a build with the real engine has, so that the program can say so.
    #[must_use]
    #[doc(hidden)]
    pub fn lacking(self, subcommands: &'static [&'static str]) -> Self {
        Self { lacking: subcommands, ..self }
    }

    /// The protocols of the program.
    #[must_use]
    pub const fn registry(&self) -> &Registry {
        &self.registry
    }

    /// The heading of the subcommand with this name.
    #[must_use]
    #[doc(hidden)]
    pub fn heading_of(&self, name: &str) -> Option<Heading> {
        self.group_of(name).map(|group| group.heading)
    }

    /// The description of all arguments, from which come the parser, the help and the completions.
    #[must_use]
    #[doc(hidden)]
    pub fn arguments(&self) -> Command {
        let command =
            self.groups.iter().fold(Command::new("seedbed"), |command, group| (group.add_to)(command));
        // This comes last, because the documentation of each group's enum has replaced the text.
        with_negative_numbers(command)
            .about(ABOUT)
            .long_about(None)
            .version(env!("CARGO_PKG_VERSION"))
            .propagate_version(true)
            .max_term_width(WIDTH_MAX)
            .subcommand_required(true)
            .arg_required_else_help(true)
            .after_help(EXAMPLES)
    }

    /// Runs the subcommand in the arguments of this process, and returns its exit code.
    pub fn run(self) -> ExitCode {
        self.run_with(std::env::args_os().collect()).into()
    }

    /// The same with these arguments. The first one is the name of the program.
    #[must_use]
    pub fn run_with(self, arguments: Vec<OsString>) -> u8 {
        if let Some(name) =
            self.lacking.iter().find(|name| arguments.get(1).is_some_and(|asked| asked == **name))
        {
            let advice = self.registry.way_to_real_engine();
            tell(&anyhow::anyhow!(
                "this program has the simulator alone, and `{name}` needs the real engine, which runs on Linux and macOS\n\
                 help: {advice}"
            ));
            return FAILED;
        }
        #[cfg(windows)]
        let arguments = match crate::wildcards::expand(&self.arguments(), arguments) {
            Ok(arguments) => arguments,
            Err(error) => {
                tell(&error);
                return FAILED;
            }
        };
        match self.execute(arguments) {
            Ok(Verdict::Holds) => 0,
            Ok(Verdict::Violated) => 1,
            Ok(Verdict::Undecided) => 3,
            // EX_TEMPFAIL of sysexits.h.
            Ok(Verdict::TryAgain) => 75,
            Err(error) => {
                tell(&error);
                FAILED
            }
        }
    }

    fn execute(&self, arguments: Vec<OsString>) -> Done {
        // The parser does not know this subcommand, so no help and no completion shows it.
        if arguments.get(1).is_some_and(|name| name == AGENT) {
            return (self.machine_tools()?.agent)(&arguments[2..], &self.registry);
        }
        let matches = self.parse(arguments);
        seedbed_runner::registry::streams::show_streams_with(crate::commands::progress::of_stream);
        let group = matches.subcommand_name().and_then(|name| self.group_of(name));
        let group = group.expect("the parser demands a subcommand, and knows only those of the groups");
        (group.execute)(&matches, self)
    }

    pub(crate) fn machine_tools(&self) -> anyhow::Result<MachineTools> {
        let advice = self.registry.way_to_real_engine();
        self.machines.ok_or_else(|| {
            anyhow::anyhow!("this program can only simulate, so it runs no real nodes: {advice}")
        })
    }

    pub(crate) fn recording_tools(&self) -> anyhow::Result<&'static dyn RecordingTools> {
        let advice = self.registry.way_to_real_engine();
        self.recordings.ok_or_else(|| {
            anyhow::anyhow!("this program can only simulate, so it reads no recordings: {advice}")
        })
    }

    pub(crate) const fn has_real_engine(&self) -> bool {
        self.recordings.is_some()
    }

    /// Ends the process after help or an error.
    fn parse(&self, arguments: Vec<OsString>) -> ArgMatches {
        // Only help and errors need all subcommands and their texts, which take longer to prepare than a small run.
        let group = arguments.get(1).and_then(|name| self.group_of(name.to_str()?));
        if let Some(group) = group
            && let Ok(matches) = with_negative_numbers((group.add_to)(Command::new("seedbed")))
                .try_get_matches_from(&arguments)
        {
            return matches;
        }
        self.with_headings(self.with_own_examples(self.arguments(), &program())).get_matches_from(arguments)
    }

    fn group_of(&self, name: &str) -> Option<&Group> {
        self.groups.iter().find(|group| (group.has)(name))
    }

    /// Clap lists all subcommands under one heading. So each section is the help of a command that has only its subcommands.
    fn with_headings(&self, command: Command) -> Command {
        let mut headings: Vec<Heading> = self.groups.iter().map(|group| group.heading).collect();
        headings.dedup();
        let style = *command.get_styles().get_header();
        let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n");
        for heading in headings {
            let listed =
                command.get_subcommands().filter(|sub| self.heading_of(sub.get_name()) == Some(heading));
            let lines = listed.map(|sub| {
                Command::new(sub.get_name().to_owned()).about(sub.get_about().cloned().unwrap_or_default())
            });
            let section = Command::new("section").subcommands(lines).disable_help_subcommand(true);
            let section = section.max_term_width(WIDTH_MAX).help_template("{subcommands}").render_help();
            template += &format!("\n{style}{}:{style:#}\n{}", heading.title(), section.ansi());
        }
        template += &format!("\n{style}Options:{style:#}\n{{options}}{{after-help}}");
        command.help_template(StyledStr::from(template))
    }

    /// Lets the examples in all help texts call the program by its own name, and leaves out those that it cannot run.
    fn with_own_examples(&self, mut command: Command, name: &str) -> Command {
        if let Some(help) = command.get_after_help().map(ToString::to_string) {
            let own = |line: &str| match line.strip_prefix("  seedbed ") {
                None => Some(line.to_owned()),
                Some(example) => self.can_run(example).then(|| format!("  {name} {example}")),
            };
            let help = help.lines().filter_map(own).collect::<Vec<_>>().join("\n");
            // No example may be left.
            command = command.after_help(help.trim_start_matches("Examples:\n\n").to_owned());
        }
        command.mut_subcommands(|sub| self.with_own_examples(sub, name))
    }

    /// Whether the program has the built-in scenario or protocol that an example names.
    fn can_run(&self, example: &str) -> bool {
        let has_scenario = |name: &str| library::find(self.registry.library().scenarios, name).is_some();
        let is_name = |word: &str| !word.contains(['.', '/']) && !word.starts_with('-');
        match example.split_whitespace().collect::<Vec<_>>()[..] {
            ["new", _] => has_scenario("template"),
            ["new", _, "--from", name] => has_scenario(name),
            ["new", "--servers", _] => self.registry.find("servers").is_some(),
            ["list", "raft"] => self.registry.find("raft").is_some(),
            ["run" | "replay" | "hunt" | "shrink" | "crashpoints" | "why", name, ..] if is_name(name) => {
                has_scenario(name)
            }
            _ => true,
        }
    }

    /// Lets `run` take `--cluster`.
    #[must_use]
    #[doc(hidden)]
    pub fn with_machine_tools(self, tools: MachineTools) -> Self {
        Self { machines: Some(tools), ..self }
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

/// The subcommands of the full build that need the real engine.
pub const REAL_COMMANDS: &[&str] = &[
    "ask",
    "backup",
    "cache",
    "calibrate",
    "call",
    "cloud",
    "docs",
    "down",
    "events",
    "files",
    "function",
    "join",
    "key",
    "kv",
    "members",
    "node",
    "restore",
    "share",
    "shares",
    "status",
    "task",
    "token",
    "up",
    "user",
    "view",
    "whatif",
];
