//! Expands `*` and `?` in the paths of a command line. The shells of Windows leave that to each program.

use std::any::TypeId;
use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::{Arg, Command};
use glob::MatchOptions;

/// As in a Unix shell, but without regard to case.
const MATCHING: MatchOptions = MatchOptions {
    case_sensitive: false,
    require_literal_separator: true,
    require_literal_leading_dot: true,
};

/// Only positional arguments are expanded, because the value of an option such as `--set` may contain these signs.
pub(crate) fn expand(program: &Command, arguments: Vec<OsString>) -> Result<Vec<OsString>> {
    let is_path = |argument: &Arg| argument.get_value_parser().type_id() == TypeId::of::<PathBuf>();
    let command = arguments.get(1).and_then(|name| program.find_subcommand(name));
    let Some(command) = command.filter(|command| command.get_positionals().any(is_path)) else {
        return Ok(arguments);
    };
    let mut expanded = Vec::new();
    let mut is_value = false;
    for argument in &arguments {
        let word = argument.to_str().unwrap_or_default();
        if is_value || !is_pattern(word) {
            expanded.push(argument.clone());
        } else {
            let paths = matches(word).with_context(|| format!("cannot expand `{word}`"))?;
            ensure!(!paths.is_empty(), "no file or folder matches `{word}`");
            expanded.extend(paths.into_iter().map(OsString::from));
        }
        is_value = takes_value(command, word);
    }
    Ok(expanded)
}

fn is_pattern(word: &str) -> bool {
    !word.starts_with('-') && !word.starts_with(r"\\?\") && word.contains(['*', '?'])
}

fn takes_value(command: &Command, word: &str) -> bool {
    let Some(name) = word.strip_prefix("--") else { return false };
    command
        .get_arguments()
        .any(|option| option.get_long() == Some(name) && option.get_action().takes_values())
}

fn matches(pattern: &str) -> Result<Vec<PathBuf>> {
    // On Windows, brackets are ordinary characters of a name.
    let pattern = pattern.replace('[', "[[]");
    Ok(glob::glob_with(&pattern, MATCHING)?.collect::<Result<_, _>>()?)
}
