//! A command with placeholders.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use seedbed_contract::settings::{Problem, Span, Spanned};
use seedbed_core_tasks::program::{is_name, is_value};
use seedbed_real::deploy::ValueKind;

use super::Failure;
use super::scripts::code_words;
use super::values::resolve;

/// The declared kinds of values, by name.
type Kinds = BTreeMap<String, Spanned<ValueKind>>;

/// An executable, and its arguments in parts.
#[derive(Debug)]
pub(super) struct Template {
    executable: String,
    arguments: Vec<Vec<Part>>,
}

#[derive(Debug)]
enum Part {
    Text(String),
    /// `{NAME}`: a value of the task.
    Value(String),
    /// `{NAME}` of a path, with the rest of its argument. They are resolved together, so neither can leave the folder.
    Path {
        name: String,
        ending: String,
        below: String,
    },
    /// `{@run}`: a name that no other run has.
    Run,
    /// `{@folder}`: the working folder.
    Folder,
}

/// What the placeholders of one run stand for.
pub(super) struct Blanks<'a> {
    pub(super) values: &'a BTreeMap<String, String>,
    pub(super) run: &'a str,
    pub(super) folder: &'a Path,
}

/// A command that is ready to start.
#[derive(Clone, Debug, serde::Deserialize, serde::Serialize)]
pub(super) struct CommandLine {
    pub(super) executable: OsString,
    pub(super) arguments: Vec<OsString>,
}

impl Template {
    /// Reads the words of a command. `span` is where a missing executable is reported.
    pub(super) fn parse(words: &[Spanned<String>], kinds: &Kinds, span: Span) -> Result<Self, Problem> {
        let Some((executable, arguments)) = words.split_first() else {
            return Err(
                Problem::new(span, "the command is empty").expected(r#"a list such as ["/bin/sleep", "1"]"#)
            );
        };
        if let Some(word) = words.iter().find(|word| word.contains('\0')) {
            return Err(Problem::new(word.span, "a command cannot have a null character"));
        }
        if executable.contains(['{', '}']) {
            return Err(Problem::new(executable.span, "the executable cannot have a placeholder"));
        }
        if !Path::new(&executable.value).is_absolute() {
            let problem = Problem::new(executable.span, "the executable needs an absolute path");
            return Err(problem.help("`command -v NAME` prints it; each argument is a text of its own"));
        }
        let code = code_words(&words.iter().map(|word| word.as_str()).collect::<Vec<_>>());
        let arguments = arguments.iter().zip(1..).map(|(word, at)| argument(word, kinds, code.contains(&at)));
        let arguments = arguments.collect::<Result<_, _>>()?;
        Ok(Self { executable: executable.value.clone(), arguments })
    }

    /// The names of the values that it needs.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.arguments.iter().flatten().filter_map(|part| match part {
            Part::Value(name) | Part::Path { name, .. } => Some(name.as_str()),
            _ => None,
        })
    }

    /// Replaces each placeholder once. The values must include all [`names`](Self::names).
    pub(super) fn fill(&self, blanks: &Blanks<'_>) -> Result<CommandLine, Failure> {
        let argument =
            |parts: &Vec<Part>| parts.iter().map(|part| part.text(blanks)).collect::<Result<OsString, _>>();
        let arguments = self.arguments.iter().map(argument).collect::<Result<_, _>>()?;
        Ok(CommandLine { executable: self.executable.clone().into(), arguments })
    }
}

impl Part {
    fn text(&self, blanks: &Blanks<'_>) -> Result<OsString, Failure> {
        Ok(match self {
            Self::Text(text) => text.into(),
            Self::Value(name) => blanks.values[name].as_str().into(),
            Self::Path { name, ending, below } => {
                resolve(name, &format!("{}{ending}", blanks.values[name]), below)?.into()
            }
            Self::Run => blanks.run.into(),
            Self::Folder => blanks.folder.into(),
        })
    }
}

/// Reads an argument. A text or a path must stand where it can be nothing but data.
fn argument(word: &Spanned<String>, kinds: &Kinds, is_code: bool) -> Result<Vec<Part>, Problem> {
    let parts = parts(word)?;
    let free = parts.iter().find_map(|part| match part {
        Part::Value(name) => {
            kinds.get_key_value(name).filter(|(_, kind)| !matches!(kind.value, ValueKind::Number {}))
        }
        _ => None,
    });
    let Some((name, kind)) = free else { return Ok(parts) };
    let subject = format!("the {} `{{{name}}}`", kind.value.name());
    if is_code {
        let problem = Problem::new(
            word.span,
            format!("{subject} stands where a shell or an interpreter expects its script"),
        );
        return Err(problem.help(format!(
            r#"pass it as an argument, as in ["/bin/sh", "-c", 'gzip "$1"', "sh", "{{{name}}}"]"#
        )));
    }
    let misplaced =
        || Problem::new(word.span, format!("{subject} must fill a whole argument, or follow `--option=`"));
    let [Part::Text(before), Part::Value(_), Part::Text(after)] = &parts[..] else { return Err(misplaced()) };
    let is_option = before.strip_prefix("--").and_then(|rest| rest.strip_suffix('=')).is_some_and(is_value);
    if !(before.is_empty() || is_option) {
        return Err(misplaced());
    }
    match &kind.value {
        ValueKind::Path { below }
            if after.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-/".contains(letter)) =>
        {
            let path = Part::Path { name: name.clone(), ending: after.clone(), below: below.clone() };
            Ok(vec![Part::Text(before.clone()), path])
        }
        _ if after.is_empty() => Ok(parts),
        _ => Err(misplaced()),
    }
}

fn parts(word: &Spanned<String>) -> Result<Vec<Part>, Problem> {
    let wrong = || {
        Problem::new(word.span, "this argument has a brace that belongs to no placeholder")
            .expected("`{NAME}`, `{@run}` or `{@folder}`")
            .help("write `{{` and `}}` for the braces themselves")
    };
    let mut parts = Vec::new();
    let mut rest = word.as_str();
    while let Some(at) = rest.find(['{', '}']) {
        let (text, brace) = rest.split_at(at);
        parts.push(Part::Text(text.into()));
        if brace.starts_with("{{") || brace.starts_with("}}") {
            parts.push(Part::Text(brace[..1].into()));
            rest = &brace[2..];
            continue;
        }
        let (name, after) =
            brace.strip_prefix('{').and_then(|open| open.split_once('}')).ok_or_else(wrong)?;
        parts.push(match name {
            "@run" => Part::Run,
            "@folder" => Part::Folder,
            name if is_name(name) => Part::Value(name.into()),
            _ => return Err(wrong()),
        });
        rest = after;
    }
    parts.push(Part::Text(rest.into()));
    Ok(parts)
}
