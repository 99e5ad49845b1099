//! Where results go: `results/SCENARIO/TIME` with a link `latest` beside it, or exactly where the user says.

#[cfg(not(windows))]
#[path = "folder/unix.rs"]
mod system;
#[cfg(windows)]
#[path = "folder/windows.rs"]
mod system;

use std::fs::{File, TryLockError};
use std::io::{ErrorKind, IsTerminal, Write, stderr};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, bail};
use seedbed_reports::RESULTS_VERSION;
use seedbed_runner::experiment::Experiment;
use serde_json::json;

pub(super) use self::system::{sync_file, sync_names};
use super::repeated::{EXPERIMENT, INPUTS, experiment_name, inputs};
use crate::embedding::Embedding;

/// What differs when a run is repeated.
pub(super) const NOTE: &str = "run.json";
/// Where the folders of all scenarios are, unless the user says otherwise.
pub const RESULTS: &str = "results";

/// Names a file that gets the path of the result folder, for a program that has started the command.
const PATH_FILE_VARIABLE: &str = "SEEDBED_RESULTS_PATH_FILE";

/// What `run.json` of a folder says.
pub(super) fn note_of(dir: &Path) -> serde_json::Value {
    let note = std::fs::read_to_string(dir.join(NOTE)).unwrap_or_default();
    serde_json::from_str(&note).unwrap_or_default()
}

/// A text in `run.json` of a folder.
pub(super) fn noted(dir: &Path, key: &str) -> Option<String> {
    note_of(dir)[key].as_str().map(str::to_owned)
}

/// Refuses a result folder of a later version.
pub(super) fn check_version(dir: &Path) -> Result<()> {
    let note = note_of(dir);
    if note["results"].as_u64().is_some_and(|version| version > RESULTS_VERSION) {
        bail!("a later version of Seedbed wrote {}: use that version", dir.display());
    }
    Ok(())
}

/// Refuses a folder whose runs another version of the simulator might not repeat.
pub(super) fn check_model(dir: &Path) -> Result<()> {
    let note = note_of(dir);
    let (version, model) = (note["version"].as_str().unwrap_or("unknown"), note["model"].as_u64());
    if version != env!("CARGO_PKG_VERSION") || model != Some(u64::from(seedbed_sim::MODEL_VERSION)) {
        let model = model.map_or_else(|| "unknown".into(), |model| model.to_string());
        bail!(
            "Seedbed {version} (model {model}) wrote {}, and this is {} (model {}): merge the parts with the version that wrote them",
            dir.display(),
            env!("CARGO_PKG_VERSION"),
            seedbed_sim::MODEL_VERSION
        );
    }
    Ok(())
}

/// The folder of one run.
pub(super) struct Folder {
    path: PathBuf,
    /// The link that leads to it, if there is one.
    latest: Option<PathBuf>,
    began: SystemTime,
    /// Keeps other commands out until tables and report are written, too.
    _lock: Option<File>,
}

impl Folder {
    /// Creates the folder, and moves the link.
    pub(super) fn create(scenario: &str, out: Option<&Path>) -> Result<Self> {
        match out {
            Some(out) => Self::at(out.to_path_buf()),
            None => Self::new_in(&Path::new(RESULTS).join(scenario)),
        }
    }

    /// A new folder below that of its scenario. Of the commands that begin in the same second, only one can create each name.
    fn new_in(home: &Path) -> Result<Self> {
        std::fs::create_dir_all(home).with_context(|| format!("cannot create {}", home.display()))?;
        loop {
            let path = free(home, SystemTime::now());
            match std::fs::create_dir(&path) {
                Ok(()) => return Ok(Self::at(path)?.linked_in(home)),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => return Err(error).with_context(|| format!("cannot create {}", path.display())),
            }
        }
    }

    /// The folder of an interrupted experiment, or a new one if another command turns out to be at work in it.
    pub(super) fn again(path: PathBuf, home: &Path) -> Result<Self> {
        match Self::unless_busy(&path)? {
            // That command may also have finished since the caller has looked.
            Some(folder) if super::results::check_whole(&path).is_err() => Ok(folder.linked_in(home)),
            _ => Self::new_in(home),
        }
    }

    fn linked_in(self, home: &Path) -> Self {
        let latest = home.join("latest");
        // Copying or zipping a project can turn the link into a folder, whose results would pass for the newest.
        if latest.symlink_metadata().is_ok_and(|it| it.is_dir()) && latest.join(NOTE).exists() {
            // Nobody may be listening.
            let _ = writeln!(
                stderr(),
                "warning: {} is a folder and not a link, so it keeps its older results: rename or remove it",
                latest.display()
            );
        }
        let latest = link(&self.path, &latest).is_ok().then_some(latest);
        Self { latest, ..self }
    }

    /// Exactly this folder. What it holds stays.
    pub(super) fn at(path: PathBuf) -> Result<Self> {
        Self::unless_busy(&path)?.with_context(|| {
            format!("another process runs this experiment in {}: wait for it, or use --out", path.display())
        })
    }

    fn unless_busy(path: &Path) -> Result<Option<Self>> {
        std::fs::create_dir_all(path).with_context(|| format!("cannot create {}", path.display()))?;
        let lock = match system::lock(path) {
            Ok(lock) => Some(lock),
            Err(TryLockError::WouldBlock) => return Ok(None),
            // Some file systems have no locks.
            Err(TryLockError::Error(_)) => None,
        };
        // Better now than after an hour of runs.
        let note = File::options().append(true).create(true).open(path.join(NOTE));
        note.with_context(|| format!("cannot write to {}", path.display()))?;
        Ok(Some(Self { path: path.into(), latest: None, began: SystemTime::now(), _lock: lock }))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// The path to show: the link, unless a later command has moved it.
    pub(super) fn shown(&self) -> &Path {
        let leads_here =
            |link: &&Path| link.read_link().is_ok_and(|target| target.file_name() == self.path.file_name());
        self.latest.as_deref().filter(leads_here).unwrap_or(&self.path)
    }

    /// Writes `run.json`: what differs when a run is repeated. `of_reuse` is a table with the keys that `--reuse` needs.
    pub(super) fn note_run(
        &self,
        experiment: &Experiment,
        jobs: usize,
        ran: Duration,
        runs: usize,
        of_reuse: serde_json::Value,
    ) -> Result<()> {
        let mut note = json!({
            "seconds": ran.as_secs_f64(),
            "runs": runs,
            "runs_per_second": runs as f64 / ran.as_secs_f64().max(1e-9),
            "engine": experiment.request.engine.name(),
            "jobs": jobs,
            "cores": std::thread::available_parallelism().map_or(0, usize::from),
            "processor_name": fact("/proc/cpuinfo", "model name"),
            "memory": fact("/proc/meminfo", "MemTotal"),
            "kernel": std::fs::read_to_string("/proc/sys/kernel/osrelease").ok().map(|text| text.trim().to_owned()),
            "system": std::env::consts::OS,
            "processor": std::env::consts::ARCH,
            "build": if cfg!(debug_assertions) { "debug" } else { "release" },
            "version": env!("CARGO_PKG_VERSION"),
            "model": seedbed_sim::MODEL_VERSION,
            "results": RESULTS_VERSION,
            INPUTS: inputs(experiment),
            EXPERIMENT: experiment_name(experiment),
        });
        if let (Some(note), serde_json::Value::Object(of_reuse)) = (note.as_object_mut(), of_reuse) {
            note.extend(of_reuse);
        }
        if let Some(embedding) = Embedding::installed() {
            note["interpreter"] = embedding.interpreter.as_str().into();
        }
        if let Some(file) = std::env::var_os(PATH_FILE_VARIABLE) {
            std::fs::write(&file, std::path::absolute(&self.path)?.as_os_str().as_encoded_bytes())
                .with_context(|| format!("cannot write {}", file.display()))?;
        }
        self.note(note)
    }

    /// Writes `run.json` with the time at which this began.
    pub(super) fn note(&self, mut note: serde_json::Value) -> Result<()> {
        note["began"] = humantime::format_rfc3339_seconds(self.began).to_string().into();
        let path = self.path.join(NOTE);
        // The old file has the seal of the old cache, so an interruption must not leave half of one.
        let unfinished = path.with_extension("json.new");
        std::fs::write(&unfinished, format!("{note:#}\n"))
            .and_then(|()| std::fs::rename(&unfinished, &path))
            .with_context(|| format!("cannot write {}", path.display()))
    }
}

/// What the system says of itself under this name, where it says something.
fn fact(file: &str, name: &str) -> Option<String> {
    let text = std::fs::read_to_string(file).ok()?;
    let line = text.lines().find(|line| line.starts_with(name))?;
    line.split_once(':').map(|(_, value)| value.trim().to_owned())
}

/// A folder named by the time that does not exist yet.
pub fn free(home: &Path, began: SystemTime) -> PathBuf {
    let time = humantime::format_rfc3339_seconds(began).to_string().replace(':', "-");
    let named = |number: u32| home.join(if number == 1 { time.clone() } else { format!("{time}-{number}") });
    (1..).map(named).find(|path| !path.exists()).unwrap_or_else(|| named(1))
}

/// Lets `latest` lead to `path`, whatever it led to before. Not every system has links, and nothing depends
/// on it. Both must be in one folder.
///
/// # Errors
/// If the system cannot make the link.
pub fn link(path: &Path, latest: &Path) -> std::io::Result<()> {
    system::link(path, latest)
}

/// The columns of the terminal, or of a page where there is none.
pub(super) fn width() -> usize {
    let told = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    let asked = || std::io::stdout().is_terminal().then(|| console::Term::stdout().size().1 as usize);
    told.or_else(asked).filter(|width| (40..=400).contains(width)).unwrap_or(120)
}
