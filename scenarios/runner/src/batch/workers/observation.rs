//! Records a guest's queries of the file system and the environment, apart from the content of [data files](super::data_file).
//!
//! A worker reports each question with its answer, once. Runs are reused only while every question still gets the same answer.

use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::Mutex;
use std::time::UNIX_EPOCH;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde::{Deserialize, Serialize};

use super::data_file::hash_file;
use super::lock;

const ABSENT_ANSWER: &str = "absent";
/// The folders in which Python caches bytecode. They change without any change of the code.
const BYTECODE_FOLDER: &str = "__pycache__";

static PENDING_OBSERVATIONS: Mutex<Vec<Observation>> = Mutex::new(Vec::new());
/// The first side effect of the present run.
static SIDE_EFFECT: Mutex<Option<SideEffect>> = Mutex::new(None);

/// The kind of query that a guest's code makes of the file system or the environment.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum QueryKind {
    /// Whether a path exists, what it is, and where its links lead.
    Entry,
    /// When a file was last modified.
    Modified,
    /// The content of a file of which results keep no copy, such as a native library.
    Content,
    /// The names in a folder.
    Listing,
    /// The names, sizes and times of all files of an installed package.
    Package,
    /// The value of an environment variable.
    Variable,
    /// The names of all environment variables.
    VariableNames,
    /// Which folder of `PYTHONPATH` has a module. The variable itself differs between a shell and `seedbed.run`.
    PythonPath,
}

/// A query that a guest's code has made of the file system or the environment, with its answer.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Observation {
    /// The kind of query.
    pub question: QueryKind,
    /// The name of the variable or module, or a relative path that stays the same when a project moves.
    pub name: PathBuf,
    /// Whether `name` is relative to the working folder, rather than to the scenario's folder.
    pub is_from_working_folder: bool,
    /// The absolute path at the time of the query. It is empty for variables and modules.
    pub path: PathBuf,
    /// Whether the query came from the user's own code, rather than from a library or an import.
    pub is_direct: bool,
    /// The result of the query. `None` only on the way from an executor's worker, which cannot see the command's machine.
    pub answer: Option<String>,
}

/// Something that a run has done, and that reusing the run would leave undone.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct SideEffect {
    /// A description that completes "a run", such as "writes `learned.json`".
    pub action: String,
    /// Whether the run may also depend on something that nobody has observed, such as the output of a child process.
    pub has_unobserved_input: bool,
}

impl SideEffect {
    /// Records the side effect for the current run. The first one is kept, unless only a later one has unobserved input.
    pub fn note(self) {
        let mut first = lock(&SIDE_EFFECT);
        if first.as_ref().is_none_or(|first| self.has_unobserved_input && !first.has_unobserved_input) {
            *first = Some(self);
        }
    }

    pub(super) fn take() -> Option<Self> {
        lock(&SIDE_EFFECT).take()
    }
}

impl Observation {
    /// Records the observation as a dependency of the current experiment.
    pub fn note(self) {
        lock(&PENDING_OBSERVATIONS).push(self);
    }

    pub(super) fn take_pending() -> Vec<Self> {
        std::mem::take(&mut *lock(&PENDING_OBSERVATIONS))
    }

    /// Fills in this machine's current answer, unless the observation already has one.
    #[must_use]
    pub(super) fn with_answer(mut self) -> Self {
        if self.answer.is_none() {
            self.answer = Some(self.current_answer(&self.path));
        }
        self
    }

    /// Fills in the answer within the guest's process. A package keeps the answer from when this process first imported it.
    #[must_use]
    pub fn with_first_import_answer(mut self) -> Self {
        static ANSWERS_AT_FIRST_IMPORT: Mutex<OrderedMap<PathBuf, String>> = Mutex::new(OrderedMap::new());
        if self.question == QueryKind::Package {
            let mut imported = lock(&ANSWERS_AT_FIRST_IMPORT);
            self.answer = Some(
                imported.entry(self.path.clone()).or_insert_with(|| self.current_answer(&self.path)).clone(),
            );
        }
        self.with_answer()
    }

    pub(super) fn was_found(&self) -> bool {
        self.answer.as_deref() != Some(ABSENT_ANSWER)
    }

    /// Whether the code would get the same answer now, if the scenario is in `folder`.
    pub(super) fn still_holds(&self, folder: &Path) -> bool {
        let holds_at = |path: &Path| self.answer.as_deref() == Some(&self.current_answer(path));
        if matches!(
            self.question,
            QueryKind::Package | QueryKind::Variable | QueryKind::VariableNames | QueryKind::PythonPath
        ) {
            return holds_at(&self.path);
        }
        let moved = resolve_path(&self.name, self.is_from_working_folder, folder);
        if self.is_from_working_folder || moved == self.path {
            return holds_at(&moved);
        }
        // The project has moved or was copied. The code may have derived the path from `__file__`, or may spell it out.
        if self.name.starts_with("..") && !moved.exists() {
            return holds_at(&self.path);
        }
        holds_at(&moved) && (!self.path.exists() || holds_at(&self.path))
    }

    pub(super) fn describe_subject(&self) -> String {
        match self.question {
            QueryKind::Variable => format!("the environment variable `{}`", self.name.display()),
            QueryKind::VariableNames => "the list of environment variables".into(),
            QueryKind::PythonPath => {
                format!("the place of the module `{}` in PYTHONPATH", self.name.display())
            }
            QueryKind::Package => format!("the installed package `{}`", self.path.display()),
            QueryKind::Listing => format!("the folder `{}`", self.name.display()),
            QueryKind::Entry | QueryKind::Modified | QueryKind::Content => {
                format!("`{}`", self.name.display())
            }
        }
    }

    fn current_answer(&self, path: &Path) -> String {
        let answer = match self.question {
            QueryKind::Entry => describe_entry(path).ok(),
            QueryKind::Modified => modified_ns(path).ok().map(|time| time.to_string()),
            QueryKind::Content => hash_file(path).ok(),
            QueryKind::Listing => list_folder(path).ok().map(|entries| {
                hash_parts(entries.iter().map(|entry| format!("{:?} {}", entry.file_name(), entry.is_dir())))
            }),
            QueryKind::Package => {
                let mut files = Vec::new();
                describe_files(path, &mut files).ok().map(|()| hash_parts(files))
            }
            // Only a hash is kept, because results get shared and variables may hold secrets.
            QueryKind::Variable => {
                std::env::var_os(&self.name).map(|value| hash_parts([format!("{value:?}")]))
            }
            QueryKind::VariableNames => {
                let names: OrderedSet<String> =
                    std::env::vars_os().map(|(name, _)| format!("{name:?}")).collect();
                Some(hash_parts(names))
            }
            QueryKind::PythonPath => find_in_python_path(&self.name),
        };
        answer.unwrap_or_else(|| ABSENT_ANSWER.into())
    }
}

/// The absolute path that a relative name has now, if the scenario is in `folder`.
pub(super) fn resolve_path(name: &Path, is_from_working_folder: bool, folder: &Path) -> PathBuf {
    let base = Path::new(".").join(if is_from_working_folder { Path::new("") } else { folder });
    let mut path = real_path(&base).unwrap_or(base);
    for part in name.components() {
        match part {
            Component::ParentDir => _ = path.pop(),
            Component::CurDir => {}
            part => path.push(part),
        }
    }
    path
}

/// The path without links. On Windows, it is spelt as Python spells it, without the verbatim prefix.
fn real_path(path: &Path) -> io::Result<PathBuf> {
    let real = path.canonicalize()?;
    let plain =
        real.to_str().and_then(|text| text.strip_prefix(r"\\?\")).filter(|rest| !rest.starts_with("UNC"));
    Ok(plain.map_or_else(|| real.clone(), PathBuf::from))
}

fn describe_entry(path: &Path) -> io::Result<String> {
    let metadata = path.metadata()?;
    let kind = if metadata.is_dir() { "folder".into() } else { format!("{} bytes", metadata.len()) };
    // Only the part in which the target differs stays the same when a project moves.
    let target = real_path(path)?;
    let shared = path.components().zip(target.components()).take_while(|(own, real)| own == real).count();
    let rest: PathBuf = target.components().skip(shared).collect();
    Ok(if target == path { kind } else { format!("{kind} at {}", rest.display()) })
}

fn find_in_python_path(module: &Path) -> Option<String> {
    let folders = std::env::var_os("PYTHONPATH")?;
    let places = std::env::split_paths(&folders).map(|folder| folder.join(module));
    let found = places.flat_map(|place| [place.with_extension("py"), place]).find(|place| place.exists())?;
    // `seedbed.run` adds the folders of installed packages, too. Those have a question of their own.
    let is_installed = found.iter().any(|part| part == "site-packages" || part == "dist-packages");
    if is_installed {
        return None;
    }
    Some(found.canonicalize().ok()?.display().to_string())
}

fn modified_ns(path: &Path) -> io::Result<u128> {
    Ok(path.metadata()?.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos())
}

fn list_folder(folder: &Path) -> io::Result<OrderedSet<PathBuf>> {
    let paths = std::fs::read_dir(folder)?.flatten().map(|entry| entry.path());
    Ok(paths.filter(|path| !path.ends_with(BYTECODE_FOLDER)).collect())
}

/// Adds a line for each file at or below `path`. A large package has gigabytes, so its contents are not read.
fn describe_files(path: &Path, lines: &mut Vec<String>) -> io::Result<()> {
    let metadata = path.metadata()?;
    if !metadata.is_dir() {
        lines.push(format!("{:?} {} {}", path.file_name(), metadata.len(), modified_ns(path)?));
        return Ok(());
    }
    // A link to a folder may form a cycle. An entry that cannot be read is left out now and later.
    for entry in list_folder(path)?.iter().filter(|entry| !(entry.is_symlink() && entry.is_dir())) {
        let _ = describe_files(entry, lines);
    }
    Ok(())
}

fn hash_parts(parts: impl IntoIterator<Item = String>) -> String {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(part.as_bytes()).update(b"\0");
    }
    hasher.finalize().to_hex()[..32].to_owned()
}
