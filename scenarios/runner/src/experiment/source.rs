//! Where a scenario comes from: a file, standard input, or the built-in scenarios of this program.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::copy::{Asked, COPY};
use crate::format::{Document, Report};
use crate::library::{self, Library};
use crate::registry::scenario_files::Beside;

/// What stands for standard input where a file is asked for.
pub(super) const STANDARD_INPUT: &str = "-";

/// A scenario as it was written, read once: a pipe can be read no second time.
#[derive(Debug)]
pub struct Source {
    pub(crate) path: PathBuf,
    /// None if no file has this path: it may be the name of a built-in scenario.
    document: Option<Document>,
    pub(crate) files: Beside,
}

impl Source {
    /// Reads a file or standard input (`-`). Where no such file exists, the path stands for a built-in scenario, which
    /// [`Experiment::read`](crate::experiment::Experiment::read) looks up in the built-in scenarios of its registry.
    ///
    /// # Errors
    /// If the file cannot be read, or is not TOML.
    pub fn open(path: &Path) -> Result<Self, Report> {
        if path == Path::new(STANDARD_INPUT) {
            return Ok(Self::piped(Document::from_standard_input()?));
        }
        match path.metadata() {
            Ok(metadata) if !metadata.is_file() => Document::load(path).map(Self::piped),
            Err(error) if error.kind() == ErrorKind::NotFound && has_copy_here(path) => {
                Self::open(Path::new(COPY))
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {
                Ok(Self { path: path.into(), document: None, files: Beside::new(Path::new(""), true) })
            }
            _ => Ok(Self::of(Document::load(path)?, path)),
        }
    }

    /// A document that has been read already. Files that it names are beside `path`, by which reports name
    /// it.
    #[must_use]
    pub fn of(document: Document, path: &Path) -> Self {
        let folder = path.parent().unwrap_or(Path::new(""));
        if document.find(super::copy::KEY).is_some() {
            super::result_folders::note_result_folder(folder);
        }
        Self { path: path.into(), document: Some(document), files: Beside::new(folder, false) }
    }

    /// A document whose files have been read, too.
    pub(crate) fn with_files(
        document: Document,
        path: &Path,
        folder: &Path,
        files: BTreeMap<String, String>,
    ) -> Self {
        let read = files.into_iter().map(|(name, text)| (name, Ok(text))).collect();
        let files = Beside { read: RefCell::new(read), is_complete: true, ..Beside::new(folder, false) };
        Self { path: path.into(), document: Some(document), files }
    }

    /// Lets the simulator run the copy of a scenario that the real engine has run.
    pub fn simulate(&mut self) {
        self.forget_asked("engine");
    }

    /// Takes a key out of the table in which the copy of a scenario notes what its command has asked.
    pub(super) fn forget_asked(&mut self, key: &str) {
        if let Some(document) = &mut self.document {
            document.remove_from(super::copy::KEY, key);
        }
    }

    /// What it says.
    pub(crate) fn document(&self, library: &Library) -> Result<Document, Report> {
        match &self.document {
            Some(document) => Ok(document.clone()),
            None => library::document(&self.path, "scenario", library.scenarios, library.elsewhere()),
        }
    }

    /// What came through a pipe is replayed through one, and names files of the working folder.
    fn piped(document: Document) -> Self {
        Self {
            path: STANDARD_INPUT.into(),
            document: Some(document),
            files: Beside::new(Path::new(""), false),
        }
    }
}

/// Whether the working folder has the results of this file. Their commands name it, but whoever has received them lacks it.
fn has_copy_here(path: &Path) -> bool {
    path.extension().is_some()
        && Asked::of_folder(Path::new("")).is_some_and(|asked| Path::new(&asked.file) == path)
}
