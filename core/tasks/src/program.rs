//! The call of a native program: one that a worker lists in its `programs.toml`.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::call::ARGUMENT_BYTES_MAX;
use crate::hub::{REASON_BYTES_MAX, TAG_BYTES_MAX};

/// The start of a tag by which a worker offers a program, and of the prefix of a grant for it.
pub const TAG_PREFIX: &str = "program:";
/// The start of the second tag of a program that declares kinds of values. Workers of earlier releases never have it.
const VALUES_PREFIX: &str = "values:";
/// The start of a tag by which a worker says that it lists a program, but cannot start it.
pub const LACKS_PREFIX: &str = "lacks:";
/// The start of a tag by which a worker says that a program is safe to run twice.
pub const IDEMPOTENT_PREFIX: &str = "twice:";
/// Separates the two parts of the reason why a program has failed.
const BEFORE_STDERR: char = '\u{1e}';
/// Ends the reason of a [`FailureKind::NotStarted`].
const NOT_STARTED: char = '\u{1f}';
/// Ends the reason of a [`FailureKind::Refused`].
const REFUSED: char = '\u{1d}';
/// The maximum length of the name of a program or of a value, so that the tag fits.
const NAME_MAX: usize = TAG_BYTES_MAX - TAG_PREFIX.len();
/// The maximum number of values of a call.
pub const VALUES_MAX: usize = 16;
/// The maximum length of a value: that of a file name.
const VALUE_MAX: usize = 255;
/// The maximum length of a value of a declared kind: that of a path.
const TEXT_MAX: usize = 4_096;
/// What [`is_name`] accepts.
pub const NAME_FORM: &str = "1 to 56 ASCII letters, digits, `_`, `.` and `-`, with neither `.` nor `-` first";
/// What [`is_text`] accepts.
pub const TEXT_FORM: &str = "at most 4,096 bytes, without control characters other than the tab";
/// What [`is_value`] accepts.
pub const VALUE_FORM: &str =
    "1 to 255 ASCII letters, digits, `_`, `.` and `-`, with neither `.` nor `-` first";

/// What a submitter asks of a program.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct ProgramCall {
    /// The name under which workers list the program.
    pub name: String,
    /// The texts for the placeholders of its command.
    pub values: BTreeMap<String, String>,
    /// Its standard input.
    pub input: Bytes,
    /// Whether the hub compares the outputs of several workers. A worker then runs only a deterministic program.
    pub is_compared: bool,
}

impl ProgramCall {
    /// The tag of the workers that list the program.
    #[must_use]
    pub fn tag(&self) -> String {
        tag(&self.name)
    }

    /// The further tag that its worker needs, if a value lacks the strict form.
    #[must_use]
    pub fn values_tag(&self) -> Option<String> {
        self.values.values().any(|value| !is_value(value)).then(|| values_tag(&self.name))
    }

    /// Checks name, values and input. Returns the reason if one is invalid. Only a worker knows the kinds of the values.
    #[must_use]
    pub fn flaw(&self) -> Option<&'static str> {
        self.flaw_with(is_text, "a value must not be longer than 4,096 bytes, nor have control characters")
    }

    fn flaw_with(&self, is_allowed: fn(&str) -> bool, if_not: &'static str) -> Option<&'static str> {
        if !is_name(&self.name) || !self.values.keys().all(|name| is_name(name)) {
            return Some("the names of a program and of its values must be short and plain");
        }
        if self.values.len() > VALUES_MAX {
            return Some("a program must not get more than 16 values");
        }
        if !self.values.values().all(|value| is_allowed(value)) {
            return Some(if_not);
        }
        (self.input.len() > ARGUMENT_BYTES_MAX)
            .then_some("the standard input of a program must not be longer than 65,536 bytes")
    }
}

/// The tag of the workers that list the program of this name.
#[must_use]
pub fn tag(name: &str) -> String {
    format!("{TAG_PREFIX}{name}")
}

/// The tag of the workers that declare kinds of values for the program of this name.
#[must_use]
pub fn values_tag(name: &str) -> String {
    format!("{VALUES_PREFIX}{name}")
}

/// Whether a value of any kind can have this text.
#[must_use]
pub fn is_text(text: &str) -> bool {
    text.len() <= TEXT_MAX && text.chars().all(|letter| letter == '\t' || !letter.is_control())
}

/// Whether a program or a value can have this name.
#[must_use]
pub fn is_name(text: &str) -> bool {
    text.len() <= NAME_MAX && is_value(text)
}

/// Whether a text is safe in a command: it is no option, no path and no hidden file, and means nothing to a shell.
#[must_use]
pub fn is_value(text: &str) -> bool {
    let is_word = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    text.len() <= VALUE_MAX
        && text.starts_with(is_word)
        && text.chars().all(|letter| is_word(letter) || letter == '.' || letter == '-')
}

/// The reason why a program has failed: what has happened, and as much of the end of its standard error as the hub keeps.
#[must_use]
pub fn failure(summary: &str, stderr: &[u8]) -> String {
    let summary = &summary[..summary.floor_char_boundary(REASON_BYTES_MAX - BEFORE_STDERR.len_utf8())];
    let room = REASON_BYTES_MAX - BEFORE_STDERR.len_utf8() - summary.len();
    let stderr = String::from_utf8_lossy(stderr).replace(char::is_control, " ");
    let line = stderr.split_whitespace().collect::<Vec<_>>().join(" ");
    let tail = &line[line.ceil_char_boundary(line.len().saturating_sub(room))..];
    format!("{summary}{BEFORE_STDERR}{tail}")
}

/// The reason why a program has not started.
#[must_use]
pub fn failed_start(summary: &str) -> String {
    without_run(summary, NOT_STARTED)
}

/// The reason why a call does not fit the list of a worker.
#[must_use]
pub fn refusal(summary: &str) -> String {
    without_run(summary, REFUSED)
}

/// The mark stands in place of the standard error, which has no control characters. So no program can forge it.
fn without_run(summary: &str, mark: char) -> String {
    let room = REASON_BYTES_MAX - BEFORE_STDERR.len_utf8() - mark.len_utf8();
    format!("{}{BEFORE_STDERR}{mark}", &summary[..summary.floor_char_boundary(room)])
}

/// How far a failed copy has come. Snapshots hold it. A later kind says less about the task, and more about the worker.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) enum FailureKind {
    /// It has run, and may have had effects.
    Ran,
    /// The call does not fit the worker's list.
    Refused,
    /// The machine could not start it.
    NotStarted,
}

/// The parts of a [`failure`].
pub(crate) struct Failure<'a> {
    pub(crate) kind: FailureKind,
    pub(crate) summary: &'a str,
    /// Only the task's user may see it.
    pub(crate) stderr: &'a str,
}

impl<'a> Failure<'a> {
    /// None if the reason is not that of a program.
    pub(crate) fn of(reason: &'a str) -> Option<Self> {
        let (summary, stderr) = reason.split_once(BEFORE_STDERR)?;
        Some(match stderr.chars().next() {
            Some(NOT_STARTED) => Self { kind: FailureKind::NotStarted, summary, stderr: "" },
            Some(REFUSED) => Self { kind: FailureKind::Refused, summary, stderr: "" },
            _ => Self { kind: FailureKind::Ran, summary, stderr },
        })
    }
}

impl std::fmt::Display for Failure<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let colon = if self.stderr.is_empty() { "" } else { ": " };
        write!(f, "{}{colon}{}", self.summary, self.stderr)
    }
}

impl ProgramCall {
    /// Checks the call for a task that needs these tags. Returns the reason if it is invalid.
    pub(crate) fn flaw_in_task(&self, tags: &[String], knows_kinds: bool) -> Option<&'static str> {
        if !tags.contains(&self.tag()) {
            return Some("the task of a program must need the tag of that program");
        }
        if knows_kinds && tags.contains(&values_tag(&self.name)) {
            self.flaw()
        } else {
            let rule =
                "a value may have only letters, digits, `_`, `.` and `-`, and neither `.` nor `-` first";
            self.flaw_with(is_value, rule)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::call::{Call, Limits, Service, ServiceCall};

    fn zip(value: &str) -> ProgramCall {
        let values = BTreeMap::from([("file".to_owned(), value.to_owned())]);
        ProgramCall {
            name: "zip".into(),
            values,
            input: vec![0; ARGUMENT_BYTES_MAX].into(),
            is_compared: false,
        }
    }

    #[test]
    fn a_call_is_read_back_but_never_from_text() {
        assert_eq!(zip("a.txt").flaw_in_task(&["program:zip".into()], true), None);
        assert!(zip("a.txt").flaw_in_task(&["program:zi".into()], true).is_some());
        let call = Call::Program(zip("a.txt"), Limits::default());
        assert_eq!(call.argument_length(), call.argument().len());
        assert_eq!(postcard::from_bytes(&postcard::to_vec(&call).unwrap()), Ok(call.clone()));
        let refusal = serde_json::from_value::<Call>(serde_json::to_value(&call).unwrap()).unwrap_err();
        assert_eq!(refusal.to_string(), "`wasm` needs a module");
    }

    #[test]
    fn nothing_else_is_a_program() {
        let bytes = postcard::to_vec(&Call::Program(zip("a"), Limits::default())).unwrap();
        let carrier: ServiceCall = postcard::from_bytes(&bytes).unwrap();
        assert!(carrier.flaw().is_some());
        let longer = [&carrier.argument[..], b"x"].concat().into();
        for other in [
            ServiceCall { service: Service::Sha256, ..carrier.clone() },
            ServiceCall { module: Some(seedbed_contract::BlobId([0; 32])), ..carrier.clone() },
            ServiceCall { argument: carrier.argument.slice(1..), ..carrier.clone() },
            ServiceCall { argument: carrier.argument.slice(..20), ..carrier.clone() },
            ServiceCall { argument: longer, ..carrier },
        ] {
            assert_eq!(postcard::from_bytes(&postcard::to_vec(&other).unwrap()), Ok(Call::Service(other)));
        }
    }

    #[test]
    fn a_value_is_no_option_no_path_and_no_shell_word() {
        for good in ["a", "_", "007", "Report-2.tar.gz", &"x".repeat(255)] {
            assert_eq!(zip(good).values_tag(), None, "{good}");
        }
        for bad in [
            "",
            "-rf",
            "..",
            ".ssh",
            "a/b",
            "a b",
            "$x",
            "a;b",
            "a\n",
            "a\0",
            "{file}",
            "é",
            &"x".repeat(256),
        ] {
            let call = zip(bad);
            let both = [tag("zip"), values_tag("zip")];
            assert!(call.flaw_in_task(&both[..1], true).is_some(), "{bad}");
            assert!(call.flaw_in_task(&both, false).is_some(), "{bad}");
            assert_eq!(call.flaw_in_task(&both, true).is_some(), bad.contains(['\n', '\0']), "{bad}");
        }
    }
}
