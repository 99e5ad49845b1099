//! Finds the user's files beside the scenario, and lists those of which a node gets a copy.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use seedbed_contract::distribution::Files;
use seedbed_runner::registry::programs::{locate, locate_folder};
use seedbed_tracer::HOME;

/// Maximum number of files and folders that `copy` gives a node.
const FILES_MAX: usize = 1000;
const FOLDERS_MAX: usize = 10_000;
/// `copy` leaves these out of a folder.
const NEVER_COPIED: [&str; 2] = [".git", "__pycache__"];

#[derive(Clone, Copy)]
pub(super) struct Beside<'a> {
    pub(super) folder: &'a str,
    pub(super) files: &'a dyn Files,
}

impl Beside<'_> {
    fn name(self, name: &str) -> String {
        if self.folder == "." { name.into() } else { Path::new(self.folder).join(name).display().to_string() }
    }

    pub(super) fn file(self, name: &str) -> Result<PathBuf, String> {
        locate(&self.name(name), self.files)
    }

    fn folder(self, name: &str) -> Result<PathBuf, String> {
        locate_folder(&self.name(name), self.files)
    }
}

/// What `copy` gives one node.
pub(super) struct Copies<'a> {
    beside: Beside<'a>,
    /// As in `Layout::copies`.
    pub(super) list: Vec<(PathBuf, PathBuf)>,
    files: usize,
}

impl<'a> Copies<'a> {
    pub(super) const fn new(beside: Beside<'a>) -> Self {
        Self { beside, list: Vec::new(), files: 0 }
    }

    /// Adds a file, or a folder with all in it. `place` is its path within the working folder, and the end of its name.
    pub(super) fn add(&mut self, name: &str, place: &Path) -> Result<(), String> {
        self.add_tree(name, Path::new(HOME).join(place))?;
        // The folders on the way keep their modes, too.
        for above in place.ancestors().skip(1).filter(|above| above.file_name().is_some()) {
            self.list.push((Path::new(HOME).join(above), self.beside.folder(&above.to_string_lossy())?));
        }
        Ok(())
    }

    fn add_tree(&mut self, name: &str, seen: PathBuf) -> Result<(), String> {
        let too_many = |limit: usize, what: &str| {
            Err(format!("`copy` takes at most {limit} {what}. A program can also read them in `{{folder}}`"))
        };
        let Ok(folder) = self.beside.folder(name) else {
            if self.files == FILES_MAX {
                return too_many(FILES_MAX, "files");
            }
            self.files += 1;
            self.list.push((seen, self.beside.file(name)?));
            return Ok(());
        };
        if self.list.len() - self.files >= FOLDERS_MAX {
            return too_many(FOLDERS_MAX, "folders");
        }
        let entries =
            folder.read_dir().and_then(|entries| entries.map(|entry| Ok(entry?.file_name())).collect());
        let inner: BTreeSet<OsString> =
            entries.map_err(|error| format!("{} cannot be read: {error}", folder.display()))?;
        self.list.push((seen.clone(), folder));
        let mut wanted = inner
            .iter()
            .map(|entry| entry.to_string_lossy())
            .filter(|entry| !NEVER_COPIED.contains(&&**entry));
        wanted.try_for_each(|entry| self.add_tree(&format!("{name}/{entry}"), seen.join(&*entry)))
    }
}
