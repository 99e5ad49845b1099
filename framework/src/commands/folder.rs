//! Where results go: `results/SCENARIO/TIME` with a link `latest` beside it, or exactly where the user says.

use std::fs::File;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, bail};
use seedbed_runner::run::Experiment;
use serde_json::json;

use super::repeated::{EXPERIMENT, INPUTS, experiment_name, inputs};
use crate::embedding::Embedding;

/// What differs when a run is repeated.
pub(super) const NOTE: &str = "run.json";
/// Where the folders of all scenarios are, unless the user says otherwise.
pub const RESULTS: &str = "results";

/// The version of the tables in a result folder, in `run.json`. A change of their columns raises it.
const RESULTS_VERSION: u64 = 3;

/// What `run.json` of a folder says.
fn note_of(dir: &Path) -> serde_json::Value {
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
            "Seedbed {version} (model {model}) wrote {}, and this is {} (model {}): all parts need the same version",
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
}

impl Folder {
    /// Creates the folder, and moves the link.
    pub(super) fn create(scenario: &str, out: Option<&Path>) -> Result<Self> {
        match out {
            Some(out) => Self::at(out.to_path_buf()),
            None => {
                let home = Path::new(RESULTS).join(scenario);
                Self::again(free(&home, SystemTime::now()), &home)
            }
        }
    }

    /// A folder below that of its scenario, to which the link leads from now on.
    pub(super) fn again(path: PathBuf, home: &Path) -> Result<Self> {
        let folder = Self::at(path)?;
        let latest = Some(home.join("latest")).filter(|latest| link(&folder.path, latest).is_ok());
        Ok(Self { latest, ..folder })
    }

    /// Exactly this folder. What it holds stays.
    pub(super) fn at(path: PathBuf) -> Result<Self> {
        std::fs::create_dir_all(&path).with_context(|| format!("cannot create {}", path.display()))?;
        // Better now than after an hour of runs.
        let note = File::options().append(true).create(true).open(path.join(NOTE));
        note.with_context(|| format!("cannot write to {}", path.display()))?;
        Ok(Self { path, latest: None, began: SystemTime::now() })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// The path to show: the link where there is one.
    pub(super) fn shown(&self) -> &Path {
        self.latest.as_deref().unwrap_or(&self.path)
    }

    /// Writes `run.json`: what differs when a run is repeated.
    pub(super) fn note_run(
        &self,
        experiment: &Experiment,
        jobs: usize,
        ran: Duration,
        runs: usize,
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
        if let Some(embedding) = Embedding::installed() {
            note["interpreter"] = embedding.interpreter.as_str().into();
        }
        self.note(note)
    }

    /// Writes `run.json` with the time at which this began.
    pub(super) fn note(&self, mut note: serde_json::Value) -> Result<()> {
        note["began"] = humantime::format_rfc3339_seconds(self.began).to_string().into();
        let path = self.path.join(NOTE);
        std::fs::write(&path, format!("{note:#}\n"))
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
    let name = path.file_name().map(PathBuf::from).unwrap_or_default();
    if latest.is_symlink() {
        std::fs::remove_file(latest)?;
    }
    #[cfg(unix)]
    return std::os::unix::fs::symlink(name, latest);
    #[cfg(not(unix))]
    return std::os::windows::fs::symlink_dir(name, latest);
}

/// The columns of the terminal, or of a page where there is none.
pub(super) fn width() -> usize {
    let told = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    let asked = || std::io::stdout().is_terminal().then(|| console::Term::stdout().size().1 as usize);
    told.or_else(asked).filter(|width| (40..=400).contains(width)).unwrap_or(120)
}
