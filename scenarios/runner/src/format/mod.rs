//! Scenario files as text: TOML in, a spanned tree out, with `--set` and sweeps laid over it and every
//! message pointing at the line that caused it. What the tree may hold is said by
//! [`seedbed_contract::settings`](mod@seedbed_contract::settings), which also gives the JSON Schema and the listings
//! made here.

mod diagnostic;
mod expression;
mod overlay;
mod range;
mod schema;
mod sweep;
mod table_aliases;
#[cfg(test)]
mod tests;
mod tree;

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use seedbed_contract::settings::{self, Node, Problem, Problems, Setting, Span};

pub use diagnostic::Report;
pub(crate) use expression::Braces;
pub use overlay::Assignments;
pub(crate) use overlay::{find_path, set_path};
pub use range::Range;
pub use schema::{json_schema, listing};
pub use sweep::{Axis, Case, Point, expand};
pub(crate) use sweep::{expand_beside, refuse_unused_variables};
pub(crate) use table_aliases::TableAliases;
pub(crate) use tree::BACKSLASH_HELP;

/// The largest file that is read, in bytes.
pub const FILE_MAX: u64 = 1 << 20;

/// The place of what stands in no text that could be shown.
pub const NOWHERE: Span = Span { source: u16::MAX, start: 0, end: 0 };

/// A file, and the arguments laid over it.
#[derive(Clone, Debug)]
pub struct Document {
    sources: Vec<Source>,
    root: Node,
    table_aliases: TableAliases,
}

/// A text that was written by a person, and what it is called in messages.
#[derive(Clone, Debug)]
struct Source {
    name: Arc<str>,
    text: Arc<str>,
}

impl Source {
    fn new(name: &str, text: &str) -> Self {
        Self { name: name.into(), text: text.into() }
    }
}

impl Document {
    /// Reads a file.
    ///
    /// # Errors
    /// If it cannot be read, is a folder, is larger than [`FILE_MAX`], is not UTF-8 or not TOML.
    pub fn load(path: &Path) -> Result<Self, Report> {
        let text = Text::load(path, FILE_MAX)?;
        Self::parse(&text.source.name, &text)
    }

    /// Reads what comes to standard input.
    ///
    /// # Errors
    /// If it cannot be read, is larger than [`FILE_MAX`], is not UTF-8 or not TOML.
    pub(crate) fn from_standard_input() -> Result<Self, Report> {
        let text = Text::read("<stdin>", bytes(std::io::stdin().lock(), FILE_MAX))?;
        Self::parse(&text.source.name, &text)
    }

    /// Reads a text that is called `name` in messages.
    ///
    /// # Errors
    /// If it is larger than [`FILE_MAX`] or not TOML.
    pub fn parse(name: &str, text: &str) -> Result<Self, Report> {
        if text.len() as u64 > FILE_MAX {
            return Err(Report::new(too_large(FILE_MAX).into(), vec![Source::new(name, "")]));
        }
        let sources = vec![Source::new(name, text)];
        match tree::document(text, 0) {
            Ok(root) => Ok(Self { sources, root, table_aliases: TableAliases::default() }),
            Err(problems) => Err(Report::new(problems, sources)),
        }
    }

    /// Lets the tables of protocols be written, found and set under their aliases, too.
    pub(crate) fn with_table_aliases(mut self, table_aliases: TableAliases) -> Result<Self, Report> {
        self.edit(|root| table_aliases.rename(root))?;
        Ok(Self { table_aliases, ..self })
    }

    pub(crate) const fn table_aliases(&self) -> &TableAliases {
        &self.table_aliases
    }

    /// Changes the tree.
    pub(crate) fn edit(&mut self, edit: impl FnOnce(&mut Node) -> Result<(), Problem>) -> Result<(), Report> {
        edit(&mut self.root).map_err(|problem| self.report(problem.into()))
    }

    /// The text as it was written, without arguments.
    #[must_use]
    pub fn text(&self) -> Arc<str> {
        self.sources.first().map_or_else(Arc::default, |source| Arc::clone(&source.text))
    }

    /// The tree.
    #[must_use]
    pub fn root(&self) -> &Node {
        &self.root
    }

    /// Reads the whole document as `T`.
    ///
    /// # Errors
    /// All that is wrong with it.
    pub fn read<T: Setting>(&self) -> Result<T, Report> {
        settings::read(&self.root).map_err(|problems| self.report(problems))
    }

    /// Problems whose spans are those of this document, ready to be shown.
    #[must_use]
    pub fn report(&self, problems: Problems) -> Report {
        Report::new(problems, self.sources.clone())
    }
}

/// A file's text, with problems shown at their lines.
#[derive(Clone, Debug)]
pub(crate) struct Text {
    source: Source,
}

impl Text {
    /// Reads a file of at most `limit` bytes.
    ///
    /// # Errors
    /// If it cannot be read, is a folder, is larger, or is not UTF-8.
    pub(crate) fn load(path: &Path, limit: u64) -> Result<Self, Report> {
        Self::read(&path.display().to_string(), read_limited(path, limit))
    }

    fn read(name: &str, bytes: Result<Vec<u8>, Problem>) -> Result<Self, Report> {
        let refuse = |problem: Problem| Report::new(problem.into(), vec![Source::new(name, "")]);
        match String::from_utf8(bytes.map_err(refuse)?) {
            Ok(text) => Ok(Self { source: Source::new(name, &text) }),
            Err(error) => {
                let valid = error.utf8_error().valid_up_to() as u32;
                let span = Span { source: 0, start: valid, end: valid + 1 };
                let problem = Problem::new(span, "the file is not UTF-8").expected("UTF-8 text");
                let shown = String::from_utf8_lossy(error.as_bytes());
                Err(Report::new(problem.into(), vec![Source::new(name, &shown)]))
            }
        }
    }

    /// Problems whose spans are those of this text, ready to be shown.
    #[must_use]
    pub(crate) fn report(&self, problems: Problems) -> Report {
        Report::new(problems, vec![self.source.clone()])
    }
}

impl std::ops::Deref for Text {
    type Target = str;
    fn deref(&self) -> &str {
        &self.source.text
    }
}

fn too_large(limit: u64) -> Problem {
    Problem::new(Span::default(), "the file is too large").expected(format!("at most {} KiB", limit >> 10))
}

/// The bytes of a file or pipe, at most `limit` of them; of a larger one hardly more is read.
fn read_limited(path: &Path, limit: u64) -> Result<Vec<u8>, Problem> {
    if path.is_dir() {
        return Err(Problem::new(Span::default(), "this is a directory").expected("a text file"));
    }
    bytes(File::open(path).map_err(unreadable)?, limit)
}

fn bytes(from: impl Read, limit: u64) -> Result<Vec<u8>, Problem> {
    let mut bytes = Vec::new();
    from.take(limit + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    match bytes.len() as u64 > limit {
        true => Err(too_large(limit)),
        false => Ok(bytes),
    }
}

fn unreadable(error: std::io::Error) -> Problem {
    Problem::new(Span::default(), format!("cannot be read: {error}")).expected("a readable file")
}
