//! Checks the values of a task against their kinds. The messages leave out the values, because events show them to other users.

use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};

use seedbed_core_tasks::program::{VALUE_FORM, is_value};
use seedbed_real::deploy::ValueKind;

use super::Failure;

/// Checks the form of a value. Without a kind, that is the strict one.
pub(super) fn check(name: &str, text: &str, kind: Option<&ValueKind>) -> Result<(), String> {
    let expected = match kind {
        None if !is_value(text) => VALUE_FORM,
        Some(ValueKind::Number {}) if !is_number(text) => "a decimal number",
        Some(ValueKind::Text {}) if text.starts_with('-') => "a text that does not begin with `-`",
        Some(ValueKind::Path { .. }) if text.is_empty() || text.starts_with('-') => {
            "a path that does not begin with `-`"
        }
        _ => return Ok(()),
    };
    Err(format!("refuses the value `{name}`: expected {expected}"))
}

fn is_number(text: &str) -> bool {
    // That excludes `-inf` and `-nan`, which are options to most programs.
    text.parse().is_ok_and(f64::is_finite)
}

/// The absolute path of a value in a folder. Only the folder must exist.
///
/// Links are resolved, except in the last name: `rm` and `gzip` must get a link itself, as from a shell. Both that link and its
/// target must be in the folder.
pub(super) fn resolve(name: &str, text: &str, below: &str) -> Result<PathBuf, Failure> {
    let refusal = |why: &str| Failure::Refused(format!("refuses the value `{name}`: {why}"));
    let folder = Path::new(below)
        .canonicalize()
        .map_err(|error| Failure::NotStarted(format!("cannot open {below}: {error}")))?;
    // One message for all cases, so that it tells nothing of the files outside.
    let outside = || refusal(&format!("expected a path below {below}, without a broken link"));
    if Path::new(text).components().any(|part| part == Component::ParentDir) {
        return Err(refusal("a path cannot have `..`"));
    }
    // The two differ only if the last name is a link.
    let (mut named, mut resolved) = (folder.clone(), folder.clone());
    for part in Path::new(text).components().filter(|part| *part != Component::CurDir) {
        // The root of an absolute path replaces the folder.
        resolved.push(part);
        named.clone_from(&resolved);
        match resolved.symlink_metadata() {
            // A program could create the target of a broken link.
            Ok(found) if found.is_symlink() => resolved = resolved.canonicalize().map_err(|_| outside())?,
            Err(error) if error.kind() != ErrorKind::NotFound => {
                return Err(match error.kind() {
                    _ if !resolved.starts_with(&folder) => outside(),
                    ErrorKind::NotADirectory | ErrorKind::InvalidFilename => refusal(&error.to_string()),
                    // A stale mount or a missing permission is the fault of this machine.
                    _ => Failure::NotStarted(format!("cannot look up the value `{name}`: {error}")),
                });
            }
            _ => {}
        }
    }
    // `components` drops the dot of `link/.`, which names the target. And `below` may itself be a link to the folder.
    let is_alias_of_folder = resolved == folder && !named.starts_with(&folder);
    if text.trim_end_matches('/').ends_with("/.") || is_alias_of_folder {
        named.clone_from(&resolved);
    }
    if !named.starts_with(&folder) || !resolved.starts_with(&folder) {
        return Err(outside());
    }
    // A final slash has a meaning to `cp` and `rsync`. After the folder itself, it keeps an ending that a script adds inside.
    if text.ends_with('/') || named == folder {
        named.push("");
    }
    Ok(named)
}
