//! The data files that the code of guests opens by itself. Unlike those that a scenario names, they show only during the runs.
//!
//! A worker reports each file with the run that first reads it. Its parent copies the file into the result folder and lists it
//! in [`MANIFEST`] before it keeps that run. So the folder of an interrupted experiment knows the files of all its runs.

use std::fs::File;
use std::io;
use std::io::{BufRead, BufReader, ErrorKind, Write};
use std::path::{Component, Path, PathBuf};
use std::sync::Mutex;

use seedbed_contract::ordered::OrderedSet;
use serde::{Deserialize, Serialize};

use super::lock;
use crate::common::engine::Engine;
use crate::experiment::Experiment;
use crate::experiment::copy::FOLDER as COPIES;
use crate::experiment::result_folders::is_result_folder;
use crate::registry::guests;

/// The list of the data files of a result folder.
pub const MANIFEST: &str = "data-files.json";
/// Of a larger file, results keep only the hash.
const COPY_BYTES_MAX: u64 = 256 << 20;
/// The number of hexadecimal digits that tell apart the folders of copies.
const FOLDER_DIGITS: usize = 16;

/// The files that this process has read, and that no experiment has taken yet.
static READ: Mutex<Vec<DataFile>> = Mutex::new(Vec::new());

/// One version of a file that a guest has read.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[non_exhaustive]
pub struct DataFile {
    /// Its relative path, which stays the same when a project moves.
    pub name: PathBuf,
    /// Whether `name` begins at the working folder, and not at that of the scenario.
    pub is_from_working_folder: bool,
    /// Its absolute path at that time.
    pub path: PathBuf,
    /// The path of its copy in a result folder, if it has one.
    pub copy: Option<PathBuf>,
    bytes: u64,
    hash: String,
}

fn hash_of(path: &Path) -> io::Result<String> {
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

/// Results move between systems, and only Windows knows `\` as a separator.
fn with_slashes(path: &Path) -> PathBuf {
    match path.to_str() {
        Some(text) if cfg!(windows) => text.replace('\\', "/").into(),
        _ => path.into(),
    }
}

impl DataFile {
    /// Makes a file part of the experiment whose guest reads it now. The arguments become the fields.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn note(name: PathBuf, is_from_working_folder: bool, path: PathBuf) -> io::Result<()> {
        Self::note_sent(name, is_from_working_folder, path.clone(), &path)
    }

    /// The same for a file whose `path` is on the machine of the command. This machine has it at `content`.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn note_sent(
        name: PathBuf,
        is_from_working_folder: bool,
        path: PathBuf,
        content: &Path,
    ) -> io::Result<()> {
        let bytes = content.metadata()?.len();
        let hash = hash_of(content)?;
        let name = with_slashes(&name);
        // People pass results on, and files such as `.env` hold secrets.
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
            // Neighbours stay neighbours, and keep their names.
            let folder =
                format!("{is_from_working_folder} {}", with_slashes(&name.with_file_name("")).display());
            let folder = blake3::hash(folder.as_bytes()).to_hex();
            name.file_name()
                .map(|file| with_slashes(&Path::new(COPIES).join(&folder[..FOLDER_DIGITS]).join(file)))
        };
        lock(&READ).push(Self { name, is_from_working_folder, path, copy, bytes, hash });
        Ok(())
    }

    /// The files that guests must read from their copies, because the scenario in `folder` is itself a copy among results.
    ///
    /// # Errors
    /// If one of them is missing or has changed.
    pub fn kept_in(folder: &Path) -> Result<Vec<Self>, String> {
        if !is_result_folder(folder) {
            return Ok(Vec::new());
        }
        let files = listed_in(folder)?;
        for file in &files {
            let path = file.place_in(folder);
            if !file.is_at(&path) {
                return Err(format!(
                    "{} is not the file that the results were made with: it is missing or has changed",
                    path.display()
                ));
            }
        }
        Ok(files.into_iter().collect())
    }

    fn is_at(&self, path: &Path) -> bool {
        hash_of(path).is_ok_and(|hash| hash == self.hash)
    }

    pub(crate) fn place_in(&self, results: &Path) -> PathBuf {
        self.copy.as_ref().map_or_else(|| self.path.clone(), |copy| results.join(copy))
    }

    /// Whether both are versions of one file with different contents.
    fn conflicts_with(&self, other: &Self) -> bool {
        let has_same_name =
            self.name == other.name && self.is_from_working_folder == other.is_from_working_folder;
        self.hash != other.hash && (has_same_name || self.path == other.path)
    }

    /// Makes its copy in a result folder, unless that has one.
    fn copy_to(&self, results: &Path, source: &Path) -> Result<(), String> {
        let target = self.place_in(results);
        if self.copy.is_none() || self.is_at(&target) {
            return Ok(());
        }
        std::fs::create_dir_all(target.with_file_name(""))
            .and_then(|()| std::fs::copy(source, &target))
            .map_err(|error| format!("cannot copy {} to {}: {error}", source.display(), target.display()))?;
        if self.is_at(&target) { Ok(()) } else { Err(self.two_versions()) }
    }

    fn two_versions(&self) -> String {
        format!(
            "the data file {} has changed between the runs, so they are not of one experiment: run it again in a new folder. \
             Your code reads its bytes, so other line ends are a change, too",
            self.name.display()
        )
    }
}

/// The files that this process has read since the last call.
pub(super) fn take_read() -> Vec<DataFile> {
    std::mem::take(&mut *lock(&READ))
}

pub(crate) fn listed_in(results: &Path) -> Result<OrderedSet<DataFile>, String> {
    let path = results.join(MANIFEST);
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

/// The data files of one result folder.
pub(super) struct DataStore {
    results: PathBuf,
    files: OrderedSet<DataFile>,
    /// Whether the folder had runs before this command.
    is_continued: bool,
    /// These become warnings of the next runs, so that the results keep them.
    pub(super) warnings: Vec<String>,
    /// The first reason why the folder's runs cannot be trusted.
    problem: Option<String>,
}

impl DataStore {
    /// Lists and copies files. With `from`, their contents are in that result folder.
    pub(super) fn add(&mut self, files: impl IntoIterator<Item = DataFile>, from: Option<&Path>) {
        let count = self.files.len();
        for file in files {
            if self.files.contains(&file) {
                continue;
            }
            if self.is_continued && self.files.iter().all(|known| known.name != file.name) {
                self.warnings.push(format!(
                    "no earlier run in this folder has read the data file {}: if it is new, the results mix two experiments",
                    file.name.display()
                ));
            }
            let copied = if self.files.iter().any(|known| known.conflicts_with(&file)) {
                Err(file.two_versions())
            } else {
                let source = from.map_or_else(|| file.path.clone(), |from| file.place_in(from));
                file.copy_to(&self.results, &source)
            };
            self.problem = self.problem.take().or(copied.err());
            // A second version is listed, too. No file matches both, so no command continues with the mixed runs.
            self.files.insert(file);
        }
        if self.files.len() > count
            && let Err(error) = self.write_manifest()
        {
            self.problem = Some(format!("cannot write {}: {error}", self.results.join(MANIFEST).display()));
        }
    }

    fn write_manifest(&self) -> io::Result<()> {
        let path = self.results.join(MANIFEST);
        let unfinished = path.with_extension("new");
        let mut file = File::create(&unfinished)?;
        file.write_all(&serde_json::to_vec_pretty(&self.files)?)?;
        file.sync_all()?;
        std::fs::rename(unfinished, path)
    }
}

/// Like [`Experiment::keep_data_in`], for an experiment that takes the runs of `source`. New points may read new files.
///
/// # Errors
/// If a list of data files cannot be read.
pub fn keep_reused_data(
    experiment: &Experiment,
    results: &Path,
    source: Option<&Path>,
) -> Result<(), String> {
    experiment.keep_data_in(results)?;
    if let Some(workers) = &experiment.workers
        && let Some(store) = &mut *lock(&workers.data)
    {
        store.is_continued = false;
    }
    source.map_or(Ok(()), |source| experiment.merge_data_of(source))
}

impl Experiment {
    /// Checks that its guests would now read the same data as in the runs of a result folder.
    ///
    /// # Errors
    /// Which file differs.
    pub fn check_data_of(&self, results: &Path) -> Result<(), String> {
        let Some(name) = self.changed_data_file(results)? else { return Ok(()) };
        Err(format!(
            "{} holds results of another version of the data file {}, which are not replaced: choose another folder \
             with --out, or remove this one",
            results.display(),
            name.display()
        ))
    }

    pub(crate) fn changed_data_file(&self, results: &Path) -> Result<Option<PathBuf>, String> {
        let Some(workers) = &self.workers else { return Ok(None) };
        let kept = DataFile::kept_in(workers.folder())?;
        let is_unchanged = |file: &DataFile| {
            if kept.iter().any(|own| own.name == file.name) {
                return !kept.iter().any(|own| own.conflicts_with(file));
            }
            let base = if file.is_from_working_folder { Path::new("") } else { workers.folder() };
            let path = base.join(&file.name);
            // The code may name the file by its absolute path, which does not move with the scenario.
            file.is_at(if path.exists() { &path } else { &file.path })
        };
        Ok(listed_in(results)?.into_iter().find(|file| !is_unchanged(file)).map(|file| file.name))
    }

    /// From now on, this result folder gets a copy of each data file that its guests read.
    ///
    /// # Errors
    /// If the runs in the folder have read other data.
    pub fn keep_data_in(&self, results: &Path) -> Result<(), String> {
        let Some(workers) = &self.workers else { return Ok(()) };
        self.check_data_of(results)?;
        let files = listed_in(results)?;
        let is_continued = ["runs.csv", "runs.journal"].iter().any(|name| results.join(name).exists());
        *lock(&workers.data) = Some(DataStore {
            results: results.into(),
            files,
            is_continued,
            warnings: Vec::new(),
            problem: None,
        });
        Ok(())
    }

    /// Adds the data files of another result folder to that of [`keep_data_in`](Self::keep_data_in).
    ///
    /// # Errors
    /// If their list cannot be read.
    pub fn merge_data_of(&self, other: &Path) -> Result<(), String> {
        if let Some(workers) = &self.workers
            && let Some(store) = &mut *lock(&workers.data)
        {
            store.add(listed_in(other)?, Some(other));
        }
        Ok(())
    }

    /// After the last run: returns one line for people about each data file.
    ///
    /// # Errors
    /// If the runs have read different versions of a file, or if a copy could not be made.
    pub fn finish_data(&self) -> Result<Vec<String>, String> {
        let Some(workers) = &self.workers else { return Ok(Vec::new()) };
        if is_result_folder(workers.folder()) {
            self.merge_data_of(workers.folder())?;
        }
        let Some(mut store) = lock(&workers.data).take() else { return Ok(Vec::new()) };
        if self.request.engine == Engine::Real {
            // Its nodes run in this process.
            store.add(take_read(), None);
        }
        // No run has taken those of `merge` and of the real engine.
        store.warnings.into_iter().for_each(guests::warn);
        if let Some(problem) = store.problem {
            return Err(problem);
        }
        let line = |file: &DataFile| {
            format!(
                "{}: a data file of {} bytes, read by the protocol's code",
                file.name.display(),
                file.bytes
            )
        };
        let mut lines: Vec<String> = store.files.iter().map(line).collect();
        lines.dedup();
        Ok(lines)
    }
}
