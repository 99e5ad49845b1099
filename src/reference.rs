//! `docs/reference/commands.md` is what the command says of itself.
//!
//! `UPDATE_DOCS=1 cargo test -p seedbed --lib reference` writes the page anew.

use std::fmt::Write;

use clap::builder::StyledStr;
use clap::{Arg, Command};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/commands.md");

const HEAD: &str = "# Commands

`seedbed COMMAND --help` prints the same text. `seedbed completions SHELL` prints completions for a shell, and
`seedbed man` a manual page. This page is generated: `UPDATE_DOCS=1 cargo test -p seedbed --lib reference` writes it.
";

const NODES: &str = "
## Options for running nodes

All commands that send requests to a running node also take these options:
";

#[test]
fn the_page_of_commands_says_what_their_help_says() {
    let cli = crate::program::commands();
    let mut command = cli.arguments().disable_help_subcommand(true);
    command.build();
    let listed = client_options(&command, "ask");
    // `status` and its like describe `--api` in other words.
    let common = [listed.clone(), client_options(&command, "status")].concat();
    let mut text = HEAD.to_owned();
    let mut heading = None;
    for sub in command.get_subcommands() {
        let next = cli.heading_of(sub.get_name()).expect("each command has a heading");
        if heading.replace(next) != Some(next) {
            text += &format!("\n## {}\n\n| command | purpose |\n| :-- | :-- |\n", next.title());
        }
        let (name, about) = (sub.get_name(), about(sub));
        let about = about.lines().next().unwrap_or_default();
        // Writing to a string cannot fail.
        let _ = writeln!(text, "| [`{name}`](#seedbed-{name}) | {about} |");
    }
    text += &after(&command);
    text += NODES;
    text += &table(&listed);
    command.get_subcommands().for_each(|sub| describe(sub, 2, &common, &mut text));
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(PAGE, &text).expect("the page can be written");
    }
    let written = std::fs::read_to_string(PAGE).expect("the page is there");
    assert!(written == text, "{PAGE} is out of date: run this test again with UPDATE_DOCS=1");
}

/// The options by which the subcommand `name` reaches a node.
fn client_options<'a>(command: &'a Command, name: &str) -> Vec<&'a Arg> {
    let client = command.find_subcommand(name).expect("it asks a node");
    client.get_arguments().filter(|arg| arg.get_env().is_some()).collect()
}

/// A section for the command, and one for each command below it.
fn describe(command: &Command, level: usize, common: &[&Arg], text: &mut String) {
    let name = command.get_bin_name().unwrap_or(command.get_name());
    let usage = command.clone().render_usage().to_string();
    let usage = usage.trim_start_matches("Usage: ");
    let _ = write!(text, "\n{} {name}\n\n{}\n\n```text\n{usage}\n```\n", "#".repeat(level), about(command));
    let is_own = |arg: &&Arg| {
        let is_known = |known: &&Arg| known.get_id() == arg.get_id() && known.get_help() == arg.get_help();
        !["help", "version"].contains(&arg.get_id().as_str()) && !common.iter().any(is_known)
    };
    *text += &table(&command.get_arguments().filter(is_own).collect::<Vec<_>>());
    *text += &after(command);
    command.get_subcommands().for_each(|sub| describe(sub, level + 1, common, text));
}

fn about(command: &Command) -> String {
    sentence(command.get_long_about().or(command.get_about()))
}

/// Examples and exit codes as they stand, and prose as prose.
fn after(command: &Command) -> String {
    let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let part = |part: &str| match part.contains("\n  ") {
        true => format!("\n```text\n{part}\n```\n"),
        false => format!("\n{part}\n"),
    };
    help.split("\n\n").filter(|text| !text.is_empty()).map(part).collect()
}

fn table(arguments: &[&Arg]) -> String {
    let rows: String = arguments.iter().map(|arg| row(arg)).collect();
    if rows.is_empty() { rows } else { format!("\n| argument | meaning |\n| :-- | :-- |\n{rows}") }
}

fn row(arg: &Arg) -> String {
    let mut help = sentence(arg.get_long_help().or(arg.get_help()));
    if arg.get_action().takes_values() {
        let values = arg.get_possible_values();
        let values: Vec<_> = values.iter().map(|value| format!("`{}`", value.get_name())).collect();
        if !values.is_empty() {
            help += &format!(" One of {}.", values.join(", "));
        }
        for default in arg.get_default_values().iter().filter(|value| !value.is_empty()) {
            help += &format!(" Default: `{}`.", default.to_string_lossy());
        }
    }
    if let Some(name) = arg.get_env() {
        help += &format!(" Default: the value of the environment variable `{}`.", name.to_string_lossy());
    }
    let cell = |text: &str| text.replace("\n\n", "<br>").replace('\n', " ").replace('|', "\\|");
    format!("| `{}` | {} |\n", cell(&arg.to_string()), cell(&help))
}

/// Help as it stands in running text: clap takes the last full stop away.
fn sentence(help: Option<&StyledStr>) -> String {
    let text = help.map(ToString::to_string).unwrap_or_default();
    if text.ends_with(['.', '?', ':']) { text } else { text + "." }
}
