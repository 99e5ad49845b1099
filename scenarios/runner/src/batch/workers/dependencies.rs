//! Collects the files and the environment that the runs of guests have depended on, for a result folder.
//!
//! A process reports each dependency only once, and code may cache what it has read. So dependencies belong to an experiment, and not
//! to single runs.

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use seedbed_contract::ordered::OrderedSet;
use serde::{Deserialize, Serialize};

use super::data_file::{COPY_DIR_DIGITS, DataFile, MANIFEST_FILE_NAME, read_manifest, take_newly_read_files};
use super::lock;
use super::observation::{Observation, QueryKind};
use crate::common::engine::Engine;
use crate::experiment::Experiment;
use crate::experiment::copy::FOLDER as COPIES;
use crate::registry::guests;

/// The data files that runs have read, and their other observations of the machine.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Dependencies {
    pub(crate) data_files: OrderedSet<DataFile>,
    /// The observations of the file system and the environment. They are stored in `run.json`, because they differ between machines.
    pub observations: OrderedSet<Observation>,
}

impl Dependencies {
    pub(super) fn take_pending() -> Self {
        Self {
            data_files: take_newly_read_files().into_iter().collect(),
            observations: Observation::take_pending().into_iter().collect(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.data_files.is_empty() && self.observations.is_empty()
    }

    pub(crate) fn extend(&mut self, other: Self) {
        self.data_files.extend(other.data_files);
        self.observations.extend(other.observations);
    }

    pub(crate) fn check_unchanged(&self, experiment: &Experiment) -> Result<(), String> {
        let Some(workers) = &experiment.workers else { return Ok(()) };
        if let Some(name) = experiment.changed_data_file(&self.data_files)? {
            return Err(format!("`{}` has changed", name.display()));
        }
        match self.observations.iter().find(|it| !it.still_holds(workers.scenario_folder())) {
            Some(changed) => Err(format!("{} has changed", changed.describe_subject())),
            None => Ok(()),
        }
    }

    /// The variables and files that the user's code has found on this machine, and that a result folder does not preserve.
    fn inputs_missing_from_results(&self) -> impl Iterator<Item = &Observation> {
        let is_kept = |it: &Observation| {
            self.data_files.iter().any(|file| file.path == it.path || file.name == it.name)
        };
        self.observations.iter().filter(move |it| {
            let is_input = match it.question {
                QueryKind::Variable => true,
                QueryKind::Entry | QueryKind::Content => it.path.is_file() && !is_kept(it),
                // Only these three are ever direct. A listing has a warning of its own.
                _ => false,
            };
            it.is_direct && it.was_found() && is_input
        })
    }
}

/// The dependencies of the runs in one result folder. The store copies each data file into that folder.
pub(super) struct DependencyStore {
    results: PathBuf,
    scenario_folder: PathBuf,
    all: Dependencies,
    unjournalled: Dependencies,
    /// Whether the folder had runs before this command, whose points should read no new files.
    is_continued: bool,
    /// Whether the folder's list of data files belongs to older tables, which stay until the new ones are written.
    is_update: bool,
    /// Pending warnings. They are attached to the next runs, so that the results keep them.
    pub(super) warnings: Vec<String>,
    /// The first reason why the folder's runs cannot be trusted.
    problem: Option<String>,
}

impl DependencyStore {
    /// Adds dependencies, and copies their files. With `from`, that result folder has copies of them.
    pub(super) fn add(&mut self, added: Dependencies, from: Option<&Path>) {
        let count = self.all.data_files.len();
        added.data_files.into_iter().for_each(|file| self.add_file(file, from));
        added.observations.into_iter().for_each(|it| self.add_observation(it.with_answer()));
        if self.all.data_files.len() > count && !self.is_update {
            self.write_manifest();
        }
    }

    fn add_file(&mut self, file: DataFile, from: Option<&Path>) {
        let known = &mut self.all.data_files;
        if known.contains(&file) {
            return;
        }
        if self.is_continued && known.iter().all(|known| known.name != file.name) {
            self.warnings.push(format!(
                "no earlier run in this folder has read the data file {}: if it is new, the results mix two experiments",
                file.name.display()
            ));
        }
        let copied = if known.iter().any(|known| known.conflicts_with(&file)) {
            Err(file.version_conflict_message())
        } else {
            file.copy_to(&self.results, from, &self.scenario_folder, self.is_update)
        };
        self.problem = self.problem.take().or(copied.err());
        // A second version is listed, too. No file matches both, so no command continues with the mixed runs.
        known.insert(file.clone());
        self.unjournalled.data_files.insert(file);
    }

    fn add_observation(&mut self, observation: Observation) {
        let known = &mut self.all.observations;
        if known.contains(&observation) {
            return;
        }
        let is_variable = |it: &Observation| it.question == QueryKind::Variable && it.is_direct;
        if is_variable(&observation) && known.iter().any(|it| is_variable(it) && it.name == observation.name)
        {
            self.problem.get_or_insert(format!(
                "the runs have read two values of {}, so the results would mix two experiments",
                observation.describe_subject()
            ));
        }
        known.insert(observation.clone());
        self.unjournalled.observations.insert(observation);
    }

    fn write_manifest(&mut self) {
        let path = self.results.join(MANIFEST_FILE_NAME);
        let write = || -> io::Result<()> {
            if self.all.data_files.is_empty() {
                return if path.exists() { std::fs::remove_file(&path) } else { Ok(()) };
            }
            let unfinished = path.with_extension("new");
            let mut file = File::create(&unfinished)?;
            file.write_all(&serde_json::to_vec_pretty(&self.all.data_files)?)?;
            file.sync_all()?;
            std::fs::rename(unfinished, &path)
        };
        if let Err(error) = write() {
            self.problem = Some(format!("cannot write {}: {error}", path.display()));
        }
    }

    /// Removes the copies that only the replaced results needed. Errors are ignored, because a leftover copy does no harm.
    fn remove_unlisted_copies(&self) {
        let entries =
            |folder: &Path| std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
        let is_folder_of_copies = |path: &PathBuf| {
            let name = path.file_name().unwrap_or_default().as_encoded_bytes();
            name.len() == COPY_DIR_DIGITS && name.iter().all(u8::is_ascii_hexdigit) && !path.is_symlink()
        };
        let copies = self.all.data_files.iter().filter_map(|file| file.copy.as_ref());
        let listed: OrderedSet<PathBuf> = copies.map(|copy| self.results.join(copy)).collect();
        for folder in entries(&self.results.join(COPIES)).filter(is_folder_of_copies) {
            for copy in entries(&folder).filter(|copy| !listed.contains(copy)) {
                let _ = std::fs::remove_file(copy);
            }
            let _ = std::fs::remove_dir(folder);
        }
    }
}

impl Experiment {
    /// Tracks data files like [`Experiment::keep_data_in`], for an experiment that reuses runs. Its new points may read new files. An update
    /// replaces the results of the folder, so it begins without their dependencies.
    ///
    /// # Errors
    /// If this is no update, and the runs in the folder have read other data.
    pub fn track_data_for_reuse(&self, results: &Path, is_update: bool) -> Result<(), String> {
        match is_update {
            true => self.init_dependency_store(results, OrderedSet::new()),
            false => self.keep_data_in(results)?,
        }
        self.with_store(|store| (store.is_continued, store.is_update) = (false, is_update));
        Ok(())
    }

    /// The dependencies of all runs of an experiment so far.
    #[must_use]
    pub fn dependencies(&self) -> Dependencies {
        self.with_store(|store| store.all.clone()).unwrap_or_default()
    }

    /// Adds the dependencies of runs that an experiment takes from the result folder `from`.
    pub fn adopt_dependencies(&self, dependencies: Dependencies, from: &Path) {
        self.with_store(|store| store.add(dependencies, Some(from)));
    }

    /// Checks that the experiment's guests would now read the same data as in the runs of a result folder.
    ///
    /// # Errors
    /// If a data file differs. The message names it.
    pub fn check_data_of(&self, results: &Path) -> Result<(), String> {
        if self.workers.is_none() {
            return Ok(());
        }
        let Some(name) = self.changed_data_file(&read_manifest(results)?)? else { return Ok(()) };
        Err(format!(
            "{} holds results of another version of the data file {}, which are not replaced: choose another folder \
             with --out, or remove this one",
            results.display(),
            name.display()
        ))
    }

    fn changed_data_file(&self, files: &OrderedSet<DataFile>) -> Result<Option<PathBuf>, String> {
        let Some(workers) = &self.workers else { return Ok(None) };
        let kept = DataFile::kept_in(workers.scenario_folder())?;
        let is_unchanged = |file: &DataFile| match kept.iter().any(|own| own.name == file.name) {
            true => !kept.iter().any(|own| own.conflicts_with(file)),
            false => file.is_unchanged(workers.scenario_folder()),
        };
        Ok(files.iter().find(|file| !is_unchanged(file)).map(|file| file.name.clone()))
    }

    /// Starts copying each data file that the experiment's guests read into the folder `results`.
    ///
    /// # Errors
    /// If the runs in the folder have read other data.
    pub fn keep_data_in(&self, results: &Path) -> Result<(), String> {
        if self.workers.is_some() {
            self.check_data_of(results)?;
            self.init_dependency_store(results, read_manifest(results)?);
        }
        Ok(())
    }

    fn init_dependency_store(&self, results: &Path, data_files: OrderedSet<DataFile>) {
        let Some(workers) = &self.workers else { return };
        let all = Dependencies { data_files, observations: OrderedSet::new() };
        *lock(&workers.dependencies) = Some(DependencyStore {
            results: results.into(),
            scenario_folder: workers.scenario_folder().into(),
            unjournalled: all.clone(),
            all,
            is_continued: ["runs.csv", "runs.journal"].iter().any(|name| results.join(name).exists()),
            is_update: false,
            warnings: Vec::new(),
            problem: None,
        });
    }

    /// Applies `action` to the dependency store. `None` if the experiment has no guests, or no result folder.
    fn with_store<T>(&self, action: impl FnOnce(&mut DependencyStore) -> T) -> Option<T> {
        lock(&self.workers.as_ref()?.dependencies).as_mut().map(action)
    }

    /// Passes `write` the dependencies that no earlier call has taken. No other call returns meanwhile, so no thread can put its run into
    /// the journal before the dependencies of that run.
    pub(crate) fn drain_new_dependencies(&self, write: impl FnOnce(Dependencies)) {
        self.with_store(|store| {
            if !store.unjournalled.is_empty() {
                write(std::mem::take(&mut store.unjournalled));
            }
        });
    }

    /// Adds the data files of another result folder to the folder given to [`keep_data_in`](Self::keep_data_in).
    ///
    /// # Errors
    /// If their list cannot be read.
    pub fn merge_data_of(&self, other: &Path) -> Result<(), String> {
        if self.workers.is_some() {
            let data_files = read_manifest(other)?;
            self.adopt_dependencies(Dependencies { data_files, observations: OrderedSet::new() }, other);
        }
        Ok(())
    }

    /// Completes the copies of data files after the last run, and returns a descriptive line for each file that is not Python code.
    ///
    /// # Errors
    /// If the runs have read different versions of a file, or if a copy could not be made.
    pub fn finish_data(&self) -> Result<Vec<String>, String> {
        let Some(workers) = &self.workers else { return Ok(Vec::new()) };
        let data_files = DataFile::kept_in(workers.scenario_folder())?.into_iter().collect();
        self.adopt_dependencies(
            Dependencies { data_files, observations: OrderedSet::new() },
            workers.scenario_folder(),
        );
        let Some(store) = &mut *lock(&workers.dependencies) else { return Ok(Vec::new()) };
        if self.request.engine == Engine::Real {
            // The real engine's nodes run in this process.
            store.add(Dependencies::take_pending(), None);
        }
        if store.is_update && store.problem.is_none() {
            store.problem =
                store.all.data_files.iter().find_map(|file| file.commit_staged_copy(&store.results).err());
            store.write_manifest();
            store.remove_unlisted_copies();
        }
        // No run has taken the warnings of `merge` and of the real engine.
        store.warnings.drain(..).for_each(guests::warn);
        if let Some(problem) = store.problem.take() {
            return Err(problem);
        }
        for observation in store.all.inputs_missing_from_results() {
            guests::warn(format!(
                "the result folder may not repeat alone: the code depends on {}, which results do not keep",
                observation.describe_subject()
            ));
        }
        let data =
            store.all.data_files.iter().filter(|file| file.name.extension().is_none_or(|it| it != "py"));
        let line = |file: &DataFile| {
            format!(
                "{}: a data file of {} bytes, read by the protocol's code",
                file.name.display(),
                file.bytes
            )
        };
        let mut lines: Vec<String> = data.map(line).collect();
        lines.dedup();
        Ok(lines)
    }
}
