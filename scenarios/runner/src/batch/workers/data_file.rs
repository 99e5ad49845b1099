//! The data files that the code of guests opens by itself. Unlike those that a scenario names, they are discovered only during the runs.
//!
//! A worker reports each file with the run that first reads it. Its parent copies the file into the result folder, and notes it
//! before it keeps that run. So the folder of an interrupted experiment knows the files of all its runs.

use std::fs::File;
use std::io;
use std::io::{BufRead, BufReader, ErrorKind};
use std::path::{Component, Path, PathBuf};
use std::sync::Mutex;

use seedbed_contract::ordered::OrderedSet;
use serde::{Deserialize, Serialize};

use super::lock;
use super::observation::resolve_path;
use crate::experiment::copy::{FOLDER as COPIES, modules_of_older_folder};
use crate::experiment::result_folders::is_result_folder;
use crate::registry::guests;

/// The file that lists a result folder's data files.
pub(super) const MANIFEST_FILE_NAME: &str = "data-files.json";
/// The maximum size of a data file that is copied into a result folder. For a larger file, only the hash is stored.
const COPY_BYTES_MAX: u64 = 256 << 20;
/// The number of hexadecimal digits that tell apart the folders of copies.
pub(super) const COPY_DIR_DIGITS: usize = 16;

static NEWLY_READ_FILES: Mutex<Vec<DataFile>> = Mutex::new(Vec::new());

/// One version of a file that a guest has read.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[non_exhaustive]
pub struct DataFile {
    /// The file's relative path, which stays the same when a project moves.
    pub name: PathBuf,
    /// Whether `name` is relative to the working folder, rather than to the scenario's folder.
    pub is_from_working_folder: bool,
    /// The file's absolute path when it was read.
    pub path: PathBuf,
    /// The path of the file's copy in a result folder, if it has one.
    pub copy: Option<PathBuf>,
    pub(super) bytes: u64,
    hash: String,
    #[serde(default)]
    module: Option<String>,
}

/// Registers a data file like `DataFile::note_sent`. `module` is the name under which the code has imported it.
///
/// # Errors
/// If it cannot be read.
pub fn note_data_file(
    name: &Path,
    is_from_working_folder: bool,
    path: PathBuf,
    content: &Path,
    module: Option<String>,
) -> io::Result<()> {
    let file = DataFile::from_content(name, is_from_working_folder, path, content)?;
    lock(&NEWLY_READ_FILES).push(DataFile { module, ..file });
    Ok(())
}

/// The name under which the code has imported a file, if it is a module.
#[must_use]
pub fn module_of_data_file(file: &DataFile) -> Option<String> {
    file.module.clone()
}

pub(super) fn hash_file(path: &Path) -> io::Result<String> {
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut hasher = blake3::Hasher::new();
    let mut file = BufReader::new(File::open(path)?);
    loop {
        let bytes = file.fill_buf()?;
        let length = bytes.len();
        if length == 0 {
            return Ok(hasher.finalize().to_hex().to_string());
        }
        hasher.update(bytes);
        file.consume(length);
    }
}

/// Replaces `\` by `/` on Windows. Results move between systems, and only Windows accepts `\` as a separator.
fn with_slashes(path: &Path) -> PathBuf {
    match path.to_str() {
        Some(text) if cfg!(windows) => text.replace('\\', "/").into(),
        _ => path.into(),
    }
}

impl DataFile {
    /// Registers a file that a guest is reading as a dependency of the current experiment. The arguments become the fields.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn note(name: PathBuf, is_from_working_folder: bool, path: PathBuf) -> io::Result<()> {
        Self::note_sent(name, is_from_working_folder, path.clone(), &path)
    }

    /// Registers a file like [`note`](Self::note), where `path` is on the command's machine and `content` is the local copy.
    ///
    /// # Errors
    /// If it cannot be read.
    pub(crate) fn note_sent(
        name: PathBuf,
        is_from_working_folder: bool,
        path: PathBuf,
        content: &Path,
    ) -> io::Result<()> {
        note_data_file(&name, is_from_working_folder, path, content, None)
    }

    fn from_content(
        name: &Path,
        is_from_working_folder: bool,
        path: PathBuf,
        content: &Path,
    ) -> io::Result<Self> {
        let bytes = content.metadata()?.len();
        let hash = hash_file(content)?;
        let name = with_slashes(name);
        // Results get shared, and files such as `.env` hold secrets.
        let is_hidden = name
            .components()
            .any(|part| matches!(part, Component::Normal(part) if part.as_encoded_bytes().starts_with(b".")));
        let copy = if is_hidden || bytes > COPY_BYTES_MAX {
            guests::warn(format!(
                "results keep no copy of the data file {}, because it is hidden or larger than {} MiB: keep it to repeat them",
                name.display(),
                COPY_BYTES_MAX >> 20
            ));
            None
        } else {
            // Files from one folder are copied into one folder, and keep their names.
            let folder =
                format!("{is_from_working_folder} {}", with_slashes(&name.with_file_name("")).display());
            let folder = blake3::hash(folder.as_bytes()).to_hex();
            name.file_name()
                .map(|file| with_slashes(&Path::new(COPIES).join(&folder[..COPY_DIR_DIGITS]).join(file)))
        };
        Ok(Self { name, is_from_working_folder, path, copy, bytes, hash, module: None })
    }

    /// The files that guests must read from their copies, because the scenario in `folder` is itself a copy among results.
    ///
    /// # Errors
    /// If one of them is missing or has changed.
    pub fn kept_in(folder: &Path) -> Result<Vec<Self>, String> {
        if !is_result_folder(folder) {
            return Ok(Vec::new());
        }
        let files = read_manifest(folder)?;
        for file in &files {
            let path = file.path_in_results(folder);
            if !file.matches_file_at(&path) {
                return Err(format!(
                    "{} is not the file that the results were made with: it is missing or has changed",
                    path.display()
                ));
            }
        }
        let older = modules_of_older_folder(folder).into_iter().filter_map(|(path, copy)| {
            let content = folder.join(&copy);
            let bytes = content.metadata().ok()?.len();
            let hash = hash_file(&content).ok()?;
            let name = path.clone();
            let copy = Some(copy);
            Some(Self { name, is_from_working_folder: false, path, copy, bytes, hash, module: None })
        });
        Ok(files.into_iter().chain(older).collect())
    }

    /// Whether the code would read the same content now, if the scenario is in `folder`.
    pub(super) fn is_unchanged(&self, folder: &Path) -> bool {
        let moved = resolve_path(&self.name, self.is_from_working_folder, folder);
        if self.is_from_working_folder || moved == self.path {
            return self.matches_file_at(&moved);
        }
        // The project has moved or was copied. The code may have derived the path from `__file__`, or may spell it out.
        let mut places = [&moved, &self.path].into_iter().filter(|place| place.exists()).peekable();
        places.peek().is_some() && places.all(|place| self.matches_file_at(place))
    }

    fn matches_file_at(&self, path: &Path) -> bool {
        hash_file(path).is_ok_and(|hash| hash == self.hash)
    }

    fn path_in_results(&self, results: &Path) -> PathBuf {
        self.copy.as_ref().map_or_else(|| self.path.clone(), |copy| results.join(copy))
    }

    pub(super) fn conflicts_with(&self, other: &Self) -> bool {
        let has_same_name =
            self.name == other.name && self.is_from_working_folder == other.is_from_working_folder;
        self.hash != other.hash && (has_same_name || self.path == other.path)
    }

    /// Copies the file into `results`, unless it is already there. The source is the copy in the folder `from`, or else the original. In an
    /// update, the older version stays until [`commit_staged_copy`](Self::commit_staged_copy), as it may be the only one left.
    pub(super) fn copy_to(
        &self,
        results: &Path,
        from: Option<&Path>,
        folder: &Path,
        is_update: bool,
    ) -> Result<(), String> {
        let mut target = self.path_in_results(results);
        if self.copy.is_none() || self.matches_file_at(&target) {
            return Ok(());
        }
        if is_update {
            target = self.staged_copy_path(results);
        }
        let originals = [self.path.clone(), resolve_path(&self.name, self.is_from_working_folder, folder)];
        let mut sources = from.map(|from| self.path_in_results(from)).into_iter().chain(originals);
        let source = sources
            .find(|source| self.matches_file_at(source))
            .ok_or_else(|| self.version_conflict_message())?;
        // A copy has the permissions of its original, which may be read-only.
        let _ = std::fs::remove_file(&target);
        std::fs::create_dir_all(target.with_file_name(""))
            .and_then(|()| std::fs::copy(&source, &target))
            .map_err(|error| format!("cannot copy {} to {}: {error}", source.display(), target.display()))?;
        if self.matches_file_at(&target) { Ok(()) } else { Err(self.version_conflict_message()) }
    }

    fn staged_copy_path(&self, results: &Path) -> PathBuf {
        self.path_in_results(results).with_added_extension("next-copy")
    }

    pub(super) fn commit_staged_copy(&self, results: &Path) -> Result<(), String> {
        let next = self.staged_copy_path(results);
        let target = self.path_in_results(results);
        if self.copy.is_none() || self.matches_file_at(&target) {
            return Ok(());
        }
        std::fs::rename(next, &target).map_err(|error| format!("cannot write {}: {error}", target.display()))
    }

    pub(super) fn version_conflict_message(&self) -> String {
        format!(
            "the data file {} has changed between the runs, so they are not of one experiment: run it again in a new folder. \
             Your code reads its bytes, so other line ends are a change, too",
            self.name.display()
        )
    }
}

pub(super) fn take_newly_read_files() -> Vec<DataFile> {
    std::mem::take(&mut *lock(&NEWLY_READ_FILES))
}

pub(super) fn read_manifest(results: &Path) -> Result<OrderedSet<DataFile>, String> {
    let path = results.join(MANIFEST_FILE_NAME);
    let files: io::Result<OrderedSet<DataFile>> = match std::fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(OrderedSet::new()),
        bytes => bytes.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)),
    };
    let files = files.map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    // Results may come from somebody else, and `merge` writes to these paths.
    let is_inside = |copy: &PathBuf| {
        copy.starts_with(COPIES) && copy.components().all(|part| matches!(part, Component::Normal(_)))
    };
    if !files.iter().filter_map(|file| file.copy.as_ref()).all(is_inside) {
        return Err(format!("{} names a copy outside the folder `files`", path.display()));
    }
    Ok(files)
}
