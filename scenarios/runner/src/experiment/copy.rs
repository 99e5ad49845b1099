//! The copy of a scenario that `seedbed run` leaves with the results: its text, the files that it names, and what the
//! command asked in addition to it. Whoever runs the copy gets the same digests.

use std::any::Any;
use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings;
use seedbed_contract::settings::{Problem, Value};
use seedbed_sim::distribution::{Files, Reading};

use super::fingerprint::OF_REPORT;
use super::readings::Readings;
use super::stored::RELEASE;
use super::{Experiment, Request};
use crate::format::Document;
use crate::registry::scenario_files::Beside;
use crate::registry::summaries;
use crate::scenario::RunSpec;

settings! {
    /// What the command asked in addition to the scenario file.
    pub struct Asked {
        /// The scenario file, as the command named it.
        pub file: String = String::new();
        /// The values of `--set`.
        pub set: Vec<String> = Vec::new();
        /// The value of `--engine`.
        pub engine: String = "sim".into();
        /// The value of `--seeds`.
        pub seeds: Option<String> = None;
        /// Whether `--quick` was set.
        pub quick: bool = false;
        /// The release whose defaults the scenario has. Without it, they are those from before 0.3.0.
        pub release: Option<String> = None;
        /// The files that the scenario names.
        pub files: Vec<CopiedFile> = Vec::new();
    }
}

settings! {
    /// A file that a scenario names, and its copy.
    pub struct CopiedFile {
        /// Its name in the scenario.
        pub name: String;
        /// Where its copy is.
        pub copy: String;
    }
}

/// The table of a copy that holds [`Asked`].
pub(super) const KEY: &str = "request";
/// The name of the copy.
pub const COPY: &str = "scenario.toml";
/// The folder of the files that the scenario names.
pub const FOLDER: &str = "files";
/// Stands between the scenario and what was asked in addition to it.
const MARK: &str =
    "\n\n# `seedbed run` has added the rest: what the command asked beside the file.\n[request]\n";
/// The number of hexadecimal digits of a file's hash that are part of its copy's name.
const DIGITS: usize = 32;
/// The maximum number of characters of a file's own name that follow them. File systems allow 255 in all.
const BASE_MAX: usize = 222;

impl Asked {
    /// That of the copy in a result folder.
    pub(super) fn of_folder(dir: &Path) -> Option<Self> {
        super::part(&Document::load(&dir.join(COPY)).ok()?, KEY).ok()?
    }

    /// What is asked now, after what was asked then.
    pub(crate) fn then(self, now: &Request) -> Result<Request, Problem> {
        let mut sets = Vec::new();
        for set in &self.set {
            let (key, value) = set.split_once('=').ok_or_else(|| {
                Problem::new(crate::format::NOWHERE, format!("`{KEY}.set` has no `=` in `{set}`"))
            })?;
            sets.push((key.to_owned(), value.to_owned()));
        }
        sets.extend(now.sets.iter().cloned());
        let seeds = match (&now.seeds, &self.seeds) {
            (None, Some(seeds)) => {
                Some(seeds.parse().map_err(|error| Problem::new(crate::format::NOWHERE, error))?)
            }
            (seeds, _) => seeds.clone(),
        };
        let engine = match self.engine.as_str() {
            "real" => crate::common::engine::Engine::Real,
            _ => now.engine,
        };
        Ok(Request { sets, seeds, engine, is_quick: now.is_quick || self.quick, ..now.clone() })
    }
}

/// How a command differs from the one that has filled a result folder.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Update {
    /// It differs at most in more seeds, or the folder has only a preview.
    SameCommand,
    /// It sets other values of keys that runs may depend on.
    OtherSettings,
    /// It leaves out some of the folder's seeds, and not because the file has changed.
    FewerSeeds,
    /// Only this command has `--quick`.
    Preview,
    /// It has another scenario file or engine, or the folder does not say.
    OtherExperiment,
}

impl Update {
    /// Compares the command of an experiment with the one in the copy of a folder's scenario. With `are_seeds_open`, both commands
    /// leave the number of seeds to `--until`.
    #[must_use]
    pub fn of(experiment: &Experiment, dir: &Path, are_seeds_open: bool) -> Self {
        let Some(asked) = Asked::of_folder(dir) else { return Self::OtherExperiment };
        let file = experiment.copy_of.as_ref().unwrap_or(&experiment.path);
        // The project may have moved, or the command may have run in another folder.
        let is_same_file = match (Path::new(&asked.file).canonicalize(), file.canonicalize()) {
            (Ok(old), Ok(new)) => old == new,
            _ => Path::new(&asked.file).file_stem() == file.file_stem(),
        };
        let (Ok(old), new) = (asked.then(&Request::default()), &experiment.request) else {
            return Self::OtherExperiment;
        };
        let of_runs = |request: &Request| {
            let is_of_report = |key: &str| OF_REPORT.contains(&key.split('.').next().unwrap_or(key));
            request.sets.iter().filter(|(key, _)| !is_of_report(key)).cloned().collect::<Vec<_>>()
        };
        let (seeds, had) = (&experiment.seeds, old.seeds.as_ref().map_or(0..0, |seeds| seeds.0.clone()));
        // Only the file may take seeds away, and only those that it has asked for.
        let has_seeds =
            new.seeds.is_some() || of_runs(new) != of_runs(&old) || had != (0..written_seeds(dir, &old));
        if !is_same_file || old.engine != new.engine {
            Self::OtherExperiment
        } else if old.is_quick {
            Self::SameCommand
        } else if new.is_quick {
            Self::Preview
        } else if has_seeds && (seeds.start > had.start || seeds.end < had.end && !are_seeds_open) {
            Self::FewerSeeds
        } else if of_runs(new) != of_runs(&old) {
            Self::OtherSettings
        } else {
            Self::SameCommand
        }
    }
}

/// The result folder whose copy of a scenario the experiment runs, unless the command has changed what its runs depend on.
pub(crate) fn unchanged_result_folder(experiment: &Experiment) -> Option<&Path> {
    let folder = experiment.copy_of.as_ref().and(experiment.path.parent())?;
    let old = Asked::of_folder(folder)?.then(&Request::default()).ok()?;
    let new = &experiment.request;
    let is_same = experiment.path.ends_with(COPY)
        && (&old.sets, old.is_quick, old.engine) == (&new.sets, new.is_quick, new.engine);
    is_same.then_some(folder)
}

/// The absolute path and the copy of each module that Seedbed 0.2.4 or earlier has kept among the files that a scenario names.
pub(crate) fn modules_of_older_folder(dir: &Path) -> Vec<(PathBuf, PathBuf)> {
    let files = Asked::of_folder(dir).map_or_else(Vec::new, |asked| asked.files);
    let is_module = |file: &CopiedFile| Path::new(&file.name).is_absolute() && file.name.ends_with(".py");
    let is_inside = |file: &CopiedFile| Path::new(&file.copy).parent() == Some(Path::new(FOLDER));
    let modules = files.into_iter().filter(is_module).filter(is_inside);
    modules.map(|file| (file.name.into(), file.copy.into())).collect()
}

/// The `run.seeds` of the scenario in a result folder.
fn written_seeds(dir: &Path, request: &Request) -> u64 {
    let set =
        request.sets.iter().rfind(|(key, _)| key == "run.seeds").and_then(|(_, value)| value.parse().ok());
    let written = || settings::read(Document::load(&dir.join(COPY)).ok()?.find("run.seeds")?).ok();
    set.or_else(written).unwrap_or_else(|| RunSpec::default().seeds)
}

/// Removes the copies of earlier versions of the input files.
fn remove_other_copies(dir: &Path, files: &[(&String, String)]) -> Result<(), (PathBuf, std::io::Error)> {
    for entry in std::fs::read_dir(dir.join(FOLDER)).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_copy = name
            .split_once('-')
            .is_some_and(|(hash, _)| hash.len() == DIGITS && hash.bytes().all(|it| it.is_ascii_hexdigit()));
        if is_copy && files.iter().all(|(_, copy)| *copy != format!("{FOLDER}/{name}")) {
            std::fs::remove_file(entry.path()).map_err(|error| (entry.path(), error))?;
        }
    }
    Ok(())
}

/// A text without the line ends of Windows. Editors and Git choose these, and no run depends on them.
pub(super) fn with_line_feeds(text: &str) -> Cow<'_, str> {
    if text.contains('\r') { text.replace("\r\n", "\n").into() } else { text.into() }
}

/// The scenario's part of a copy.
pub(super) fn original(text: &str) -> &str {
    text.rfind(MARK).map_or(text, |end| &text[..end])
}

/// The text of a scenario for a worker, which must read a copy as a copy. It gets the request and the files separately.
pub(crate) fn for_workers(text: &str, is_copy: bool, has_earlier_defaults: bool) -> String {
    if is_copy { format!("{text}{MARK}{}", release_line(has_earlier_defaults)) } else { text.into() }
}

/// A copy of a scenario from before 0.3.0 records no release either, so that it keeps its defaults.
fn release_line(has_earlier_defaults: bool) -> String {
    if has_earlier_defaults { String::new() } else { format!("release = \"{RELEASE}\"\n") }
}

/// Reads the files that a scenario names, or their copies, and remembers them.
pub(crate) struct Remembered<'a> {
    files: &'a Beside,
    copies: BTreeMap<String, String>,
    read: RefCell<BTreeMap<String, String>>,
    /// What points of the sweep have made of the files.
    kept: RefCell<OrderedMap<String, Arc<dyn Any + Send + Sync>>>,
    pub(crate) readings: RefCell<Readings>,
}

impl<'a> Remembered<'a> {
    pub(crate) fn new(files: &'a Beside, copies: Vec<CopiedFile>) -> Self {
        let copies = copies.into_iter().map(|file| (file.name, file.copy)).collect();
        Self {
            files,
            copies,
            read: RefCell::default(),
            kept: RefCell::default(),
            readings: RefCell::default(),
        }
    }

    /// All that was read, by name.
    pub(super) fn into_read(self) -> BTreeMap<String, String> {
        self.read.into_inner()
    }
}

impl Files for Remembered<'_> {
    fn read(&self, name: &str) -> Result<String, String> {
        if let Some(text) = self.read.borrow().get(name) {
            return Ok(text.clone());
        }
        let text = match self.copies.get(name) {
            None => self.files.read(name)?,
            Some(copy) => as_copied(self.files.read(copy)?, copy).ok_or_else(|| {
                format!("{copy} is not the file that the results were made with: it has changed")
            })?,
        };
        self.read.borrow_mut().insert(name.into(), text.clone());
        Ok(text)
    }

    fn summary(&self, name: &str, make: &mut summaries::Make<'_>) -> Result<String, String> {
        let stored_name = summaries::stored_name(name);
        // Results repeat from their copy, whatever has become of the files.
        if !self.copies.contains_key(&stored_name) {
            self.files.summarise(&stored_name, make);
        }
        summaries::read(self, name)
    }

    fn note(&self, name: &str, reading: Reading) {
        self.readings.borrow_mut().note(name, reading);
    }

    fn kept(&self, key: &str) -> Option<Arc<dyn Any + Send + Sync>> {
        self.kept.borrow().get(key).cloned()
    }

    fn keep(&self, key: String, value: Arc<dyn Any + Send + Sync>) {
        self.kept.borrow_mut().insert(key, value);
    }
}

/// The text whose hash is in the name of its copy. Git may have converted the line ends of a result folder, in either direction.
fn as_copied(text: String, copy: &str) -> Option<String> {
    let is_original = |text: &String| copy.contains(&hash(text));
    if is_original(&text) {
        return Some(text);
    }
    let unix = with_line_feeds(&text).into_owned();
    let windows = unix.replace('\n', "\r\n");
    [unix, windows].into_iter().find(is_original)
}

fn hash(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex()[..DIGITS].to_owned()
}

impl Experiment {
    /// A name for all that decides what its runs come to, besides point, seed and program.
    #[must_use]
    pub fn identity(&self) -> String {
        let mut hasher = blake3::Hasher::new();
        let mut add = |part: &str| {
            hasher.update(&(part.len() as u64).to_le_bytes());
            hasher.update(part.as_bytes());
        };
        add(&self.text);
        add(self.request.engine.name());
        self.machines.iter().for_each(|machines| add(&machines.cluster));
        add(if self.request.is_quick { "quick" } else { "" });
        self.request.sets.iter().for_each(|(key, value)| add(&format!("{key}={value}")));
        for (name, text) in &self.files {
            add(name);
            add(&with_line_feeds(text));
        }
        add(&seedbed_sim::MODEL_VERSION.to_string());
        add(&release_line(self.has_earlier_defaults));
        hasher.finalize().to_hex().to_string()
    }

    /// Writes the copy into a folder.
    ///
    /// # Errors
    /// If a file cannot be written; with its path.
    pub fn write_copy(&self, dir: &Path) -> Result<(), (PathBuf, std::io::Error)> {
        let copy = dir.join(COPY);
        if std::fs::read_to_string(&copy).is_ok_and(|known| !with_line_feeds(&known).contains(MARK)) {
            let error =
                std::io::Error::other("it is a file of yours, which is not replaced: choose another folder");
            return Err((copy, error));
        }
        let write = |path: PathBuf, text: &str| {
            // A file system such as ext4 sends a file to the disk at once if its content is replaced.
            if std::fs::read(&path).is_ok_and(|known| known == text.as_bytes()) {
                return Ok(());
            }
            std::fs::write(&path, text).map_err(|error| (path, error))
        };
        if !self.files.is_empty() {
            std::fs::create_dir_all(dir.join(FOLDER)).map_err(|error| (dir.join(FOLDER), error))?;
        }
        let files = self.copies();
        for (name, copy) in &files {
            write(dir.join(copy), &self.files[*name])?;
        }
        write(copy, &self.text_of_copy(&self.request.sets, self.request.engine))?;
        remove_other_copies(dir, &files)
    }

    /// The name of each file that the scenario names, and the path of its copy in a result folder.
    fn copies(&self) -> Vec<(&String, String)> {
        let plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
        let copy = |name: &str, text: &str| {
            let base = name.rsplit('/').next().unwrap_or_default();
            let base: String =
                base.chars().take(BASE_MAX).map(|letter| if plain(letter) { letter } else { '-' }).collect();
            format!("{FOLDER}/{}-{base}", hash(text))
        };
        self.files.iter().map(|(name, text)| (name, copy(name, text))).collect()
    }

    /// The scenario, followed by a request with these assignments and this engine.
    pub(super) fn text_of_copy(
        &self,
        sets: &[(String, String)],
        engine: crate::common::engine::Engine,
    ) -> String {
        let quoted = |text: &str| Value::Text(text.into()).to_string();
        let sets: Vec<String> = sets.iter().map(|(key, value)| quoted(&format!("{key}={value}"))).collect();
        let mut text = format!("{}{MARK}", self.text);
        let file = self.copy_of.as_ref().unwrap_or(&self.path);
        text += &format!("file = {}\n", quoted(&file.display().to_string()));
        text += &format!("set = [{}]\n", sets.join(", "));
        text += &format!("seeds = \"{}..{}\"\n", self.seeds.start, self.seeds.end);
        text += &format!("engine = \"{}\"\n", engine.name());
        text += &format!("quick = {}\n", self.request.is_quick);
        text += &release_line(self.has_earlier_defaults);
        for (name, copy) in self.copies() {
            text += &format!("\n[[{KEY}.files]]\nname = {}\ncopy = {}\n", quoted(name), quoted(&copy));
        }
        text
    }
}
