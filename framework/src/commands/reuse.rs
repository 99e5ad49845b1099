//! `seedbed run --reuse`: takes the runs of a result folder that an experiment would only repeat.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use seedbed_runner::batch::Job;
use seedbed_runner::batch::journal::Journal;
use seedbed_runner::batch::reuse::CachedRuns;
use seedbed_runner::batch::runs::{FinishedRun, Runs, Shard};
use seedbed_runner::batch::spot_check::{SpotCheck, spot_check};
use seedbed_runner::batch::workers::dependencies::Dependencies;
use seedbed_runner::experiment::Experiment;
use seedbed_runner::experiment::copy::Update;

use super::repeated::build_name;
use super::results::JOURNAL;
use super::{folder, print};

/// The runs of a folder, in the encoding of the build that has written them.
pub(super) const FILE: &str = "runs.cache";
/// The next cache. The old one stays until `run.json` has the seal of this one, so an interruption leaves one of them valid.
const NEW_FILE: &str = "runs.cache.new";
/// The key in `run.json` that ties the cache to its build.
pub(super) const SEAL: &str = "cache";
/// The key in `run.json` of what the runs of guests have found on their machine.
pub(super) const OBSERVED: &str = "observed";
/// The key in `run.json` that says whether `--until` has chosen the number of seeds.
pub(super) const HAS_UNTIL: &str = "has_until";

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

/// Writes the runs into [`NEW_FILE`], and returns their seal. The file needs no sync: a damaged one does not match its seal.
pub(super) fn keep(experiment: &Experiment, runs: &mut Runs, dir: &Path) -> Result<Option<String>> {
    if experiment.why_never_reused().is_some() {
        return Ok(None);
    }
    let path = dir.join(NEW_FILE);
    let mut write = || {
        let mut out = Sealing { file: BufWriter::new(File::create(&path)?), hasher: blake3::Hasher::new() };
        CachedRuns::encode(experiment, runs, &mut out)?;
        out.flush().map(|()| out.hasher.finalize())
    };
    let hash = write().with_context(|| format!("cannot write {}", path.display()))?;
    Ok(build_name(experiment).map(|build| format!("{build} {hash}")))
}

/// Replaces the cache by what [`keep`] has written, once `run.json` has its seal.
pub(super) fn replace_cache(dir: &Path) -> Result<()> {
    match std::fs::rename(dir.join(NEW_FILE), dir.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        renamed => renamed.with_context(|| format!("cannot write {}", dir.join(FILE).display())),
    }
}

/// The runs of a folder's finished results, or why the experiment can use none of them.
fn read_cache(experiment: &Experiment, dir: &Path) -> Result<CachedRuns, String> {
    if let Some(reason) = experiment.why_never_reused() {
        return Err(reason.into());
    }
    if !dir.join("runs.csv").is_file() {
        return Err("it has no finished results".into());
    }
    let mut note = folder::note_of(dir);
    let seal = note[SEAL].as_str().unwrap_or_default().to_owned();
    let hash = build_name(experiment).and_then(|build| seal.strip_prefix(&build));
    let hash = hash.ok_or("another build, engine or set of Python packages has made them")?;
    let mut files = [FILE, NEW_FILE].into_iter().filter_map(|name| std::fs::read(dir.join(name)).ok());
    let bytes = files.find(|bytes| blake3::hash(bytes).to_string() == hash.trim());
    let observations = serde_json::from_value(note[OBSERVED].take()).ok();
    let kept =
        bytes.zip(observations).and_then(|(bytes, observations)| CachedRuns::decode(&bytes, observations));
    let kept = kept.ok_or("its runs.cache is missing or damaged")?;
    kept.check_scenario(experiment).map(|()| kept)
}

/// The runs of a folder that are these jobs, with their dependencies. Unlike those of its tables, they are complete, and can be
/// reused again.
pub(super) fn known(experiment: &Experiment, dir: &Path, jobs: &[Job]) -> (Vec<FinishedRun>, Dependencies) {
    let Ok(mut kept) = read_cache(experiment, dir) else { return Default::default() };
    (kept.take_runs(experiment, jobs).runs, kept.dependencies)
}

/// The journals that updates have set aside in a folder.
pub(super) fn older_journals(dir: &Path) -> impl Iterator<Item = PathBuf> {
    older_journal_paths(dir).take_while(|path| path.exists())
}

fn older_journal_paths(dir: &Path) -> impl Iterator<Item = PathBuf> {
    (1..).map(|number| dir.join(format!("{JOURNAL}.{number}")))
}

/// Makes room for the journal of an update. The runs of the interrupted command stay, until some update has finished.
pub(super) fn set_journal_aside(dir: &Path) -> Result<()> {
    let journal = dir.join(JOURNAL);
    if !journal.exists() {
        return Ok(());
    }
    let free = older_journal_paths(dir).find(|path| !path.exists());
    let renamed = free.map_or(Ok(()), |free| std::fs::rename(&journal, free));
    renamed.with_context(|| format!("cannot rename {}", journal.display()))
}

/// The folder that `--reuse` names.
pub(super) struct Reuse {
    shown: PathBuf,
    /// Without links, because `latest` is about to move.
    dir: PathBuf,
    /// The runs of its cache and of its journals, as far as nothing has changed that they depend on.
    sources: Vec<CachedRuns>,
    /// Why the first of the other runs is not reused.
    reason: Option<String>,
    /// The number of runs that were repeated to check the sources.
    pub(super) checks: usize,
    /// The number of runs that the experiment has taken.
    pub(super) taken: usize,
    is_told: bool,
}

impl Reuse {
    /// `name` is that of the experiment in a journal.
    pub(super) fn open(experiment: &Experiment, name: &str, shown: &Path) -> Self {
        let dir = shown.canonicalize().unwrap_or_else(|_| shown.into());
        let mut reuse = Self {
            shown: shown.into(),
            dir: dir.clone(),
            sources: Vec::new(),
            reason: None,
            checks: 0,
            taken: 0,
            is_told: false,
        };
        let may_be_reused = experiment.why_never_reused().is_none();
        let build = if may_be_reused { build_name(experiment) } else { None };
        for path in [dir.join(JOURNAL)].into_iter().chain(older_journals(&dir)) {
            let bytes = std::fs::read(&path).unwrap_or_default();
            let kept = build.as_ref().and_then(|build| CachedRuns::from_journal(&bytes, build));
            if let Some(kept) = kept.filter(|kept| kept.last_seed().is_some()) {
                // The side effects of an interrupted command have happened, as in a command that is resumed without `--reuse`.
                let is_resumed = Journal::experiment(&path).is_some_and(|known| known.starts_with(name));
                reuse.add_source(experiment, kept.check_scenario(experiment).map(|()| kept), is_resumed);
            }
        }
        reuse.add_source(experiment, read_cache(experiment, &dir), false);
        reuse
    }

    fn add_source(&mut self, experiment: &Experiment, source: Result<CachedRuns, String>, is_resumed: bool) {
        let mut kept = match source {
            Ok(kept) => kept,
            Err(reason) => return self.note_reason(Some(reason)),
        };
        if !is_resumed {
            self.note_reason(kept.remove_runs_with_side_effects());
        }
        match kept.check_dependencies(experiment) {
            Ok(()) => self.sources.push(kept),
            Err(reason) => self.note_reason(Some(reason)),
        }
    }

    fn note_reason(&mut self, reason: Option<String>) {
        self.reason = self.reason.take().or(reason);
    }

    pub(super) fn is_at(&self, dir: &Path) -> bool {
        dir.canonicalize().is_ok_and(|dir| dir == self.dir)
    }

    /// Repeats some runs of each source, and drops a source whose runs come out differently.
    pub(super) fn spot_check(&mut self, experiment: &Experiment) {
        self.sources.retain(|kept| {
            let SpotCheck { repeated, difference } = spot_check(experiment, kept);
            self.checks += repeated;
            let is_same = difference.is_none();
            self.reason = difference.or(self.reason.take());
            is_same
        });
    }

    /// Gives the experiment's result folder the dependencies of the runs that it may take.
    pub(super) fn hand_over_dependencies(&mut self, experiment: &Experiment) {
        for kept in self.sources.iter_mut().filter(|kept| kept.last_seed().is_some()) {
            experiment.adopt_dependencies(std::mem::take(&mut kept.dependencies), &self.dir);
        }
    }

    /// The sources whose points the experiment still has, all of them unchanged.
    fn unchanged_sources<'a>(&'a self, experiment: &'a Experiment) -> impl Iterator<Item = &'a CachedRuns> {
        self.sources.iter().filter(|kept| kept.is_subset_of(experiment))
    }

    /// The highest seed that the folder has of an experiment with the same points or fewer.
    pub(super) fn last_seed(&self, experiment: &Experiment) -> Option<u64> {
        self.unchanged_sources(experiment).filter_map(CachedRuns::last_seed).max()
    }

    /// A document may read the folder, so only its scenario file may replace its results. A trial on the command line may not.
    pub(super) fn check_update(&self, experiment: &Experiment, has_until: bool) -> Result<()> {
        let is_extension = self.unchanged_sources(experiment).next().is_some();
        let are_seeds_open = has_until && folder::note_of(&self.dir)[HAS_UNTIL] == true;
        let what = match Update::of(experiment, &self.dir, are_seeds_open) {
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

    /// Adds the missing runs that it has, and says how many these are.
    pub(super) fn take(&mut self, experiment: &Experiment, runs: &mut Runs) -> Result<usize> {
        let before = runs.len();
        let missing = runs.missing(experiment, Shard::WHOLE).len();
        let mut reason = self.reason.clone();
        for kept in &mut self.sources {
            let reused = kept.take_runs(experiment, &runs.missing(experiment, Shard::WHOLE));
            runs.add(reused.runs).map_err(anyhow::Error::msg)?;
            reason = reason.or(reused.reason);
        }
        let count = runs.len() - before;
        self.taken += count;
        let checks = match self.checks {
            checks if checks == 0 || self.is_told => String::new(),
            1 => " (1 repeated as a check)".into(),
            checks => format!(" ({checks} repeated as checks)"),
        };
        let from = self.shown.display();
        if count > 0 {
            let others = match reason {
                Some(reason) if count < missing => format!("; others run again: {reason}"),
                _ => String::new(),
            };
            print(&format!("reused {count} of {missing} runs from {from}{checks}{others}\n"))?;
        } else if !self.is_told {
            let reason = reason.as_deref().unwrap_or("it has other seeds");
            print(&format!("reused no runs from {from}{checks}: {reason}\n"))?;
        }
        self.is_told = true;
        Ok(count)
    }
}
