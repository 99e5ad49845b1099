//! `seedbed run --reuse`: takes the runs of a result folder that an experiment would only repeat.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use seedbed_runner::__private::{KeptRuns, Reused, Update, why_never_reused};
use seedbed_runner::run::{Experiment, FinishedRun, Job, Runs};

use super::repeated::build_name;
use super::{folder, print};

/// The runs of a folder, in the encoding of the build that has written them.
pub(super) const FILE: &str = "runs.cache";
/// The key in `run.json` that ties that file to its build.
pub(super) const SEAL: &str = "cache";

/// Hashes all that it writes.
struct Sealing {
    file: BufWriter<File>,
    hasher: blake3::Hasher,
}

impl Write for Sealing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.hasher.update(bytes);
        self.file.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Writes the runs into a folder, and returns their seal. The file needs no sync: a damaged one does not match its seal.
pub(super) fn keep(experiment: &Experiment, runs: &mut Runs, dir: &Path) -> Result<Option<String>> {
    if why_never_reused(experiment).is_some() {
        return Ok(None);
    }
    let path = dir.join(FILE);
    let mut write = || {
        let mut out = Sealing { file: BufWriter::new(File::create(&path)?), hasher: blake3::Hasher::new() };
        KeptRuns::encode(experiment, runs, &mut out)?;
        out.flush().map(|()| out.hasher.finalize())
    };
    let hash = write().with_context(|| format!("cannot write {}", path.display()))?;
    Ok(build_name(experiment).map(|build| format!("{build} {hash}")))
}

/// The runs of a folder, or why the experiment can use none of them.
fn read(experiment: &Experiment, dir: &Path) -> Result<KeptRuns, String> {
    const DAMAGED: &str = "its runs.cache is missing or damaged";
    if let Some(reason) = why_never_reused(experiment) {
        return Err(reason.into());
    }
    if !dir.join("runs.csv").is_file() {
        return Err("it has no finished results".into());
    }
    let seal = folder::noted(dir, SEAL).unwrap_or_default();
    let hash = build_name(experiment).and_then(|build| seal.strip_prefix(&build));
    let hash = hash.ok_or("another build, engine or set of Python packages has made them")?;
    let bytes = std::fs::read(dir.join(FILE)).map_err(|_| DAMAGED)?;
    let is_whole = blake3::hash(&bytes).to_string() == hash.trim();
    let kept = is_whole.then(|| KeptRuns::decode(&bytes)).flatten().ok_or(DAMAGED)?;
    kept.check(experiment, dir).map(|()| kept)
}

/// The runs of a folder that are these jobs. Unlike those of its tables, they are complete, and can be reused again.
pub(super) fn known(experiment: &Experiment, dir: &Path, jobs: &[Job]) -> Vec<FinishedRun> {
    read(experiment, dir).map_or_else(|_| Vec::new(), |mut kept| kept.take(experiment, jobs).runs)
}

/// The folder that `--reuse` names.
pub(super) struct Reuse {
    shown: PathBuf,
    /// Without links, because `latest` is about to move.
    dir: PathBuf,
    kept: Result<KeptRuns, String>,
    is_told: bool,
}

impl Reuse {
    pub(super) fn open(experiment: &Experiment, shown: &Path) -> Self {
        let dir = shown.canonicalize().unwrap_or_else(|_| shown.into());
        Self { shown: shown.into(), kept: read(experiment, &dir), dir, is_told: false }
    }

    pub(super) fn is_at(&self, dir: &Path) -> bool {
        dir.canonicalize().is_ok_and(|dir| dir == self.dir)
    }

    /// The folder, if it has runs for the experiment.
    pub(super) fn source(&self) -> Option<&Path> {
        self.kept.is_ok().then_some(&self.dir)
    }

    /// A document may read the folder, so only its scenario file may replace its results. A trial on the command line may not.
    pub(super) fn check_update(&self, experiment: &Experiment) -> Result<()> {
        let is_extension = self.kept.as_ref().is_ok_and(|kept| kept.is_part_of(experiment));
        let what = match Update::of(experiment, &self.dir) {
            Update::SameCommand => return Ok(()),
            Update::OtherSettings if is_extension => return Ok(()),
            Update::OtherSettings => "other values of --set",
            Update::FewerSeeds => "fewer seeds than they have",
            Update::Preview => "a preview",
            Update::OtherExperiment => "another scenario or engine",
        };
        bail!(
            "the results in {} are not replaced by {what}: repeat their options, leave out --out for a trial, or remove the folder",
            self.shown.display()
        )
    }

    /// Takes the runs for these jobs, and says how many there are.
    pub(super) fn take(&mut self, experiment: &Experiment, jobs: &[Job]) -> Result<Vec<FinishedRun>> {
        let Reused { runs, reason } = match &mut self.kept {
            Ok(kept) => kept.take(experiment, jobs),
            Err(reason) => Reused { runs: Vec::new(), reason: Some(reason.clone()) },
        };
        let from = self.shown.display();
        if !runs.is_empty() {
            let others = reason.map_or_else(String::new, |reason| format!("; others run again: {reason}"));
            print(&format!("reused {} of {} runs from {from}{others}\n", runs.len(), jobs.len()))?;
        } else if !self.is_told {
            print(&format!(
                "reused no runs from {from}: {}\n",
                reason.as_deref().unwrap_or("it has other seeds")
            ))?;
        }
        self.is_told = true;
        Ok(runs)
    }
}
