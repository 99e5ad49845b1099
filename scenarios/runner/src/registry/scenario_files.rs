//! The files that a scenario names, such as its data and the code of guests.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use seedbed_contract::ordered::OrderedMap;
use seedbed_sim::distribution::Files;

use super::{programs, summaries};
use crate::format::BACKSLASH_HELP;
use crate::{input, library};

/// The files that a scenario names, each read once. Built-in files, such as `data/aws-one-way-ms.csv`, need not exist.
#[derive(Debug)]
pub(crate) struct Beside {
    pub(crate) folder: PathBuf,
    /// Whether the scenario is built in: then no file of the user takes the place of a built-in one.
    pub(crate) is_built_in: bool,
    /// Whether `read` has all files that exist. A worker must not find one that its parent does not have.
    pub(crate) is_complete: bool,
    pub(crate) read: RefCell<OrderedMap<String, Result<String, String>>>,
}

impl Beside {
    pub(crate) fn new(folder: &Path, is_built_in: bool) -> Self {
        Self { folder: folder.into(), is_built_in, is_complete: false, read: RefCell::default() }
    }

    /// Makes the stored text of a summary, unless it is there. Reading it then tells of any error.
    pub(crate) fn summarise(&self, stored_name: &str, make: &mut summaries::Make<'_>) {
        if !self.is_complete && !self.read.borrow().contains_key(stored_name) {
            // `make` may read other files, so nothing is borrowed meanwhile.
            let stored = summaries::make(&self.folder, make);
            self.read.borrow_mut().insert(stored_name.into(), stored);
        }
    }

    fn load(&self, name: &str) -> Result<String, String> {
        if self.is_complete {
            return Err(format!("{name} is not among the files of the experiment"));
        }
        if let Some(program) = name.strip_prefix(programs::PREFIX) {
            return programs::describe(program, &self.folder);
        }
        let path = self.folder.join(name);
        match library::data(name) {
            Some(text) if self.is_built_in || !path.exists() => Ok(text.into()),
            // "data\trace.csv" is valid TOML, and has a tab.
            _ if name.contains(['\t', '\n', '\r', '\x08', '\x0c', '\x1b']) && !path.exists() => {
                Err(format!("{name:?} cannot be read, and has a control character; {BACKSLASH_HELP}"))
            }
            _ => read_limited(&path),
        }
    }
}

impl Files for Beside {
    fn read(&self, name: &str) -> Result<String, String> {
        self.read.borrow_mut().entry(name.into()).or_insert_with(|| self.load(name)).clone()
    }
}

/// The largest file that a scenario may name, in bytes after unpacking.
pub(crate) const FILE_MAX: u64 = 64 << 20;

pub(crate) fn read_limited(path: &Path) -> Result<String, String> {
    let unreadable = |error: std::io::Error| format!("{} cannot be read: {error}", path.display());
    if !path.metadata().map_err(unreadable)?.is_file() {
        return Err(format!("{} is not a regular file", path.display()));
    }
    let file = std::fs::File::open(path).map_err(unreadable)?;
    input::text(file, FILE_MAX).map_err(|problem| format!("{} {problem}", path.display()))
}
