//! A folder that fills with runs: a new one, one whose experiment was interrupted, or one that gets more seeds. What it
//! holds is replaced only if `--reuse` names it, too.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::{Write, stderr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use seedbed_reports as reports;
use seedbed_runner::batch::journal::Journal;
use seedbed_runner::batch::reuse::{append_to_journal, create_journal, dependencies_in_journal};
use seedbed_runner::batch::runs::{FinishedRun, Runs, Shard};
use seedbed_runner::batch::spot_check::digest_mismatch_warning;
use seedbed_runner::batch::verdicts::unreproduced_bug_note;
use seedbed_runner::batch::{Results, Tally};
use seedbed_runner::common::run_failure::RunGuarantee;
use seedbed_runner::experiment::Experiment;

use super::folder::{self, Folder, RESULTS};
use super::repeated::{EXPERIMENT, build_name, experiment_name};
use super::result_files::{refuse_files_of_user, sync};
use super::reuse::{self, Reuse};
use super::{Verdict, marked, print, unoptimised};

/// The runs that are finished while others are not.
pub(super) const JOURNAL: &str = "runs.journal";
/// Its tables are whole.
const TABLE: &str = "runs.csv";
const PAGE: &str = "report.html";
/// New tables without a report are not synced if their runs took less. A search would spend most of its time on that.
const UNSYNCED_WORK_MAX: Duration = Duration::from_secs(1);

/// The folders that this process has finished. One that does thousands of experiments need not search these for a journal.
static FINISHED: Mutex<BTreeSet<OsString>> = Mutex::new(BTreeSet::new());

/// The results of an experiment, as far as there are any.
pub(super) struct Filling {
    folder: Folder,
    /// What is finished.
    pub(super) runs: Runs,
    /// How many of these were there before.
    before: usize,
    journal: Option<Journal>,
    /// Whether it holds a part of an experiment, which says nothing of the whole.
    is_part: bool,
    has_report: bool,
    /// Whether it has been told that runs cannot be kept.
    is_warned: AtomicBool,
    reuse: Option<Reuse>,
    /// Whether `--until` chooses the number of seeds.
    has_until: bool,
    /// Printed after the results.
    pub(super) notes: Vec<String>,
}

impl Filling {
    /// Opens the folder for an experiment, and takes in what it has already: the experiment then has these seeds, too.
    pub(super) fn open(
        experiment: &mut Experiment,
        out: Option<&Path>,
        shard: Option<Shard>,
        reuse: Option<&Path>,
        has_until: bool,
    ) -> Result<Self> {
        let name = experiment_name(experiment);
        let mut reuse = reuse.map(|dir| Reuse::open(experiment, &name, dir));
        let home = Path::new(RESULTS).join(experiment.name());
        let part = shard.map(|part| home.join(format!("shard-{}-of-{}", part.index, part.count)));
        let named = out.map(PathBuf::from).or(part);
        let unfinished = if named.is_none() { interrupted(&home, &asked(experiment, &name)) } else { None };
        let folder = match (named, unfinished) {
            (Some(path), _) => Folder::at(path)?,
            (None, Some(path)) if experiment.check_data_of(&path).is_ok() => Folder::again(path, &home)?,
            (None, _) => Folder::create(&experiment.name(), None)?,
        };
        let mut filling = Self::of(folder, shard.is_some());
        let dir = filling.folder.path().to_path_buf();
        let mut is_update = false;
        if let Some(reuse) = &mut reuse {
            reuse.spot_check(experiment);
            is_update = reuse.is_at(&dir) && prepare_update(experiment, &name, reuse, &dir, has_until)?;
            experiment.track_data_for_reuse(&dir, is_update).map_err(anyhow::Error::msg)?;
            reuse.hand_over_dependencies(experiment);
        } else {
            experiment.keep_data_in(&dir).map_err(anyhow::Error::msg)?;
        }
        if is_update {
            // The copy of the scenario stays that of the tables.
            filling.begin_journal(experiment, &name)?;
        } else {
            filling.take_in(experiment, &name)?;
        }
        Ok(Self { before: filling.runs.len(), reuse, has_until, ..filling })
    }

    /// Takes the missing runs that the folder of `--reuse` has. They need no journal, because that folder keeps them.
    pub(super) fn take_reused(&mut self, experiment: &Experiment) -> Result<()> {
        let Some(reuse) = &mut self.reuse else { return Ok(()) };
        self.before += reuse.take(experiment, &mut self.runs)?;
        Ok(())
    }

    /// A new folder, for runs that have been done elsewhere.
    pub(super) fn new(experiment: &Experiment, out: Option<&Path>) -> Result<Self> {
        if let Some(out) = out.filter(|out| out.join(TABLE).exists() || out.join(JOURNAL).exists()) {
            bail!(
                "{} holds results already, which are not replaced: name another folder with --out",
                out.display()
            );
        }
        let folder = Folder::create(&experiment.name(), out)?;
        refuse_files_of_user(folder.path())?;
        experiment.keep_data_in(folder.path()).map_err(anyhow::Error::msg)?;
        Ok(Self::of(folder, false))
    }

    fn of(folder: Folder, is_part: bool) -> Self {
        let (runs, is_warned) = (Runs::default(), AtomicBool::new(false));
        Self {
            folder,
            runs,
            before: 0,
            journal: None,
            is_part,
            has_report: true,
            is_warned,
            reuse: None,
            has_until: false,
            notes: Vec::new(),
        }
    }

    /// Reads what is there, and refuses what is not of this experiment.
    fn take_in(&mut self, experiment: &mut Experiment, name: &str) -> Result<()> {
        let dir = self.folder.path().to_path_buf();
        let (journal, table) = (dir.join(JOURNAL), dir.join(TABLE));
        let is_ours = if journal.exists() {
            Journal::experiment(&journal).is_some_and(|known| known.starts_with(name))
        } else if table.exists() {
            folder::noted(&dir, EXPERIMENT).is_some_and(|known| known == name)
        } else {
            refuse_files_of_user(&dir)?;
            return self.begin(experiment, name);
        };
        if !is_ours {
            bail!(
                "{0} holds results of another scenario, setting or build of the program, which are not replaced: \
                 choose another folder with --out, or remove this one. To update it, add --reuse {0}",
                dir.display()
            );
        }
        if journal.exists() {
            if !Journal::is_free(&journal) {
                bail!("another process runs this experiment in {}: wait for it, or use --out", dir.display());
            }
            let cannot = || format!("cannot resume the runs in {}", journal.display());
            let dependencies = dependencies_in_journal(&std::fs::read(&journal).with_context(cannot)?);
            experiment.adopt_dependencies(dependencies, &dir);
            let (journal, runs) = Journal::resume(&journal).with_context(cannot)?;
            if runs.is_empty() {
                // Its first note comes only with its first run.
                close(Some(journal));
                return self.begin_journal(experiment, name);
            }
            self.journal = Some(journal);
            self.add(runs)?;
            return self.join_seeds(experiment);
        }
        let tables = reports::Experiment::read(&dir)?;
        self.runs = Runs::of_tables(&tables, &reports::Verdicts::read(&dir)?, experiment)
            .map_err(anyhow::Error::msg)?;
        self.join_seeds(experiment)?;
        let (known, dependencies) =
            reuse::known(experiment, &dir, &Runs::default().missing(experiment, Shard::WHOLE));
        experiment.adopt_dependencies(dependencies, &dir);
        let of_tables = std::mem::take(&mut self.runs).into_runs();
        self.add(known.into_iter().chain(of_tables).collect())?;
        self.runs.forget_stalled();
        if self.runs.missing(experiment, Shard::WHOLE).is_empty() {
            return Ok(());
        }
        self.begin(experiment, name)
    }

    /// The experiment's seeds and those that are there must follow each other.
    fn join_seeds(&self, experiment: &mut Experiment) -> Result<()> {
        let seeds = || self.runs.iter().map(FinishedRun::seed);
        let (Some(first), Some(last)) = (seeds().min(), seeds().max()) else { return Ok(()) };
        let asked = experiment.seeds.clone();
        if first > asked.end || asked.start > last + 1 {
            bail!(
                "{} holds the seeds {first}..{}, and {}..{} do not follow them: choose seeds that do, or another folder \
                 with --out",
                self.folder.path().display(),
                last + 1,
                asked.start,
                asked.end
            );
        }
        experiment.seeds = asked.start.min(first)..asked.end.max(last + 1);
        Ok(())
    }

    /// Makes the folder ready for runs: from now on, an interruption loses only those under way.
    fn begin(&mut self, experiment: &Experiment, name: &str) -> Result<()> {
        write_copy(experiment, self.folder.path())?;
        self.begin_journal(experiment, name)
    }

    fn begin_journal(&mut self, experiment: &Experiment, name: &str) -> Result<()> {
        let dir = self.folder.path();
        let build = build_name(experiment).unwrap_or_default();
        let journal =
            create_journal(&dir.join(JOURNAL), &asked(experiment, name), &build, experiment, &self.runs)
                .with_context(|| format!("cannot write to {}", dir.display()))?;
        self.journal = Some(journal);
        Ok(())
    }

    /// Leaves out charts and page, unless the folder has them already: they would contradict its new tables.
    pub(super) fn skip_report(&mut self) {
        self.has_report = self.folder.path().join(PAGE).exists();
    }

    /// No further runs can be done. Waits until the finished ones are on the disk, and returns the error of the command.
    pub(super) fn give_up(&mut self, problem: &str) -> anyhow::Error {
        let kept = self.kept();
        // The count has only what is written, so it is true even if this fails.
        close(self.journal.take());
        match kept.load(Ordering::Relaxed) {
            0 => {
                // An empty journal would only keep a corrected command out of this folder.
                let _ = std::fs::remove_file(self.folder.path().join(JOURNAL));
                anyhow::anyhow!("{problem}")
            }
            kept => anyhow::anyhow!(
                "{problem}\n{} keeps the finished runs ({kept}). Run the experiment again to continue.",
                self.folder.path().display()
            ),
        }
    }

    pub(super) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// The folder to show.
    pub(super) fn shown(&self) -> &Path {
        self.folder.shown()
    }

    /// Keeps a run as soon as it ends.
    pub(super) fn keep(&self, experiment: &Experiment, run: &FinishedRun) {
        if let Some(journal) = &self.journal {
            append_to_journal(journal, experiment, run);
            if journal.has_failed() && !self.is_warned.swap(true, Ordering::Relaxed) {
                // Nobody may be listening.
                let _ = writeln!(
                    stderr(),
                    "warning: runs can no longer be kept in {}, and an interruption would lose them: is the disk full?",
                    self.folder.path().display()
                );
            }
        }
    }

    /// How many runs are on the disk, now and later.
    pub(super) fn kept(&self) -> Arc<AtomicUsize> {
        self.journal.as_ref().map_or_else(|| Arc::new(AtomicUsize::new(self.runs.len())), Journal::kept)
    }

    pub(super) fn add(&mut self, runs: Vec<FinishedRun>) -> Result<()> {
        self.runs.add(runs).map_err(anyhow::Error::msg)
    }

    /// Writes tables, charts and page, and shows the results.
    pub(super) fn finish(self, experiment: &Experiment, jobs: usize, ran: Duration) -> Result<Verdict> {
        let Self { folder, mut runs, before, journal, is_part, has_report, reuse, has_until, notes, .. } =
            self;
        let (reused, checks) = reuse.map_or((0, 0), |reuse| (reuse.taken, reuse.checks));
        let new = runs.len() - before;
        // What is not in the journal is still in memory.
        close(journal);
        let note = if is_part { None } else { unreproduced_bug_note(experiment, &runs) };
        let idle_timers = runs.note_on_idle_timers();
        let data = experiment.finish_data().map_err(anyhow::Error::msg)?;
        if let Some(warning) =
            digest_mismatch_warning(experiment, &runs, |dir| folder::check_model(dir).is_ok())
        {
            // Nobody may be listening.
            let _ = writeln!(stderr(), "warning: {warning}");
        }
        let of_reuse = serde_json::json!({
            "reused": reused,
            "checks": checks,
            reuse::SEAL: reuse::keep(experiment, &mut runs, folder.path())?,
            reuse::HAS_UNTIL: has_until,
            reuse::OBSERVED: experiment.dependencies().observations,
        });
        let Results { mut tables, tally, verdicts, stalled_runs } = runs.results(experiment);
        tables.about.extend(data.into_iter().map(reports::About::input));
        let path = folder.path();
        tables
            .write(path)
            .and_then(|()| verdicts.write(path))
            .and_then(|()| reports::PairedComparison::write_all(&experiment.comparisons(), path))
            .with_context(|| format!("cannot write the results to {}", path.display()))?;
        write_copy(experiment, path)?;
        // If a chart cannot be drawn, the corrected scenario can still reuse the runs.
        folder.note_run(experiment, jobs, ran, new, of_reuse)?;
        reuse::replace_cache(path)?;
        let rendered = if has_report { reports::render(path) } else { reports::render_csv(path) }?;
        // The journal is not needed once the tables are on the disk.
        let is_cheap_to_repeat = !has_report && before == 0 && ran < UNSYNCED_WORK_MAX;
        if !is_cheap_to_repeat {
            sync(path, &rendered.files)
                .context("the results may not be on the disk, so repeat the command")?;
        }
        // The last goes first, so that the numbers of those that are left have no gap.
        let journals: Vec<PathBuf> =
            [path.join(JOURNAL)].into_iter().chain(reuse::older_journals(path)).collect();
        for journal in journals.iter().rev().filter(|journal| journal.exists()) {
            std::fs::remove_file(journal).with_context(|| format!("cannot remove {}", journal.display()))?;
        }
        FINISHED.lock().unwrap_or_else(PoisonError::into_inner).insert(path.into());
        if !is_part {
            print(&marked(&rendered.terminal(folder::width())))?;
            if let Some(arguments) = experiment.full_run_arguments()
                && let Some(program) = unoptimised::program_in_release()
            {
                print(&format!("It runs much faster after a longer build:\n  {program} {arguments}\n"))?;
            }
            for note in experiment.note_on_computing.into_iter().chain(idle_timers.as_deref()) {
                print(&format!("note: {note}\n"))?;
            }
        }
        for note in notes.into_iter().chain(note) {
            print(&format!("note: {note}\n"))?;
        }
        let shown = folder.shown();
        let (plural, more) = (
            if new == 1 { "" } else { "s" },
            match before {
                0 => String::new(),
                before => format!(" ({before} more were there)"),
            },
        );
        print(&format!(
            "{new} run{plural} in {:.1} s{more}; results in {}\n  {}\n",
            ran.as_secs_f64(),
            shown.display(),
            shown.join(if has_report { PAGE } else { "summary.csv" }).display()
        ))?;
        if let Some(invalid) =
            verdicts.checks.iter().find(|it| it.check == RunGuarantee::ValidRun.name() && it.not_judged > 0)
        {
            bail!(
                "{} of {} runs are invalid, and have no verdict: {}",
                invalid.not_judged,
                tally.runs,
                invalid.reason
            );
        }
        // What the runs that have ended violate is a verdict, whatever the others would have shown.
        if stalled_runs > 0 && (is_part || tally.broken_runs == 0) {
            bail!(
                "Seedbed could not finish {stalled_runs} of {} runs, so there is no verdict. {} has the reasons",
                tally.runs,
                path.join("run_verdicts.csv").display()
            );
        }
        Ok(if is_part { Verdict::Holds } else { verdict(tally) })
    }
}

/// Clears the way for new results in the folder whose runs they reuse. Returns false if the folder is empty, or if it must be resumed
/// instead. The old tables, charts and runs stay until the new runs are done.
fn prepare_update(
    experiment: &mut Experiment,
    name: &str,
    reuse: &Reuse,
    dir: &Path,
    has_until: bool,
) -> Result<bool> {
    let journal = dir.join(JOURNAL);
    if !journal.exists() && !dir.join(TABLE).exists() && reuse::older_journals(dir).next().is_none() {
        return Ok(false);
    }
    let is_same_command = Journal::experiment(&journal).is_some_and(|known| known == asked(experiment, name));
    if is_same_command && experiment.why_never_reused().is_some() && experiment.check_data_of(dir).is_ok() {
        return Ok(false);
    }
    if has_until && let Some(last) = reuse.last_seed(experiment) {
        // The earlier rounds were too few for these points, and would keep more values of each run than the folder has.
        experiment.seeds.end = experiment.seeds.end.max(last + 1);
    }
    if !is_same_command {
        reuse.check_update(experiment, has_until)?;
    }
    reuse::set_journal_aside(dir)?;
    Ok(true)
}

/// Waits for the journal's last sync, and reports any failure.
fn close(journal: Option<Journal>) {
    if let Some(Err(error)) = journal.map(Journal::finish) {
        super::tell(
            &anyhow::Error::new(error).context("the finished runs could not be kept while others ran"),
        );
    }
}

fn verdict(tally: Tally) -> Verdict {
    if tally.broken_runs == 0 && tally.broken_checks == 0 { Verdict::Holds } else { Verdict::Violated }
}

pub(super) fn write_copy(experiment: &Experiment, dir: &Path) -> Result<()> {
    experiment.write_copy(dir).map_err(|(path, error)| {
        anyhow::Error::new(error).context(format!("cannot write {}", path.display()))
    })
}

/// An experiment with the seeds that the command asks for.
fn asked(experiment: &Experiment, name: &str) -> String {
    format!("{name} {}..{}", experiment.seeds.start, experiment.seeds.end)
}

/// The newest folder of a scenario in which this very command was interrupted.
fn interrupted(home: &Path, name: &str) -> Option<PathBuf> {
    let folders = std::fs::read_dir(home).ok()?.filter_map(|entry| Some(entry.ok()?.path()));
    let is_ours = |path: &PathBuf| {
        let journal = path.join(JOURNAL);
        Journal::experiment(&journal).is_some_and(|known| known == name) && Journal::is_free(&journal)
    };
    let finished = FINISHED.lock().unwrap_or_else(PoisonError::into_inner);
    folders
        .filter(|path| {
            !finished.contains(path.as_os_str()) && !is_shard(path) && is_ours(path) && !path.is_symlink()
        })
        .max()
}

/// Whether this very command was interrupted in the midst of an experiment.
pub(super) fn is_interrupted(experiment: &Experiment) -> bool {
    let name = asked(experiment, &experiment_name(experiment));
    interrupted(&Path::new(RESULTS).join(experiment.name()), &name).is_some()
}

/// The parts of an experiment have folders of their own.
fn is_shard(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("shard-"))
}

/// Refuses a folder without tables, and says why it has none.
pub(super) fn check_whole(dir: &Path) -> Result<()> {
    if dir.join(JOURNAL).is_file() {
        bail!(
            "the experiment in {} is not finished: repeat its `seedbed run` with the same options, which continues where it \
             stopped",
            dir.display()
        );
    }
    if !dir.join(TABLE).is_file() {
        bail!(
            "{} is not a result folder, as it has no runs.csv: name a folder that `seedbed run` wrote",
            dir.display()
        );
    }
    Ok(())
}
