//! The working folders and the logs of a worker's runs.
//!
//! ```text
//! work/COPY-RANDOM/     while the program runs
//! /tmp/seedbed-RANDOM/  its `TMPDIR`
//! permits/COPY-RANDOM   while it runs, unless it is idempotent
//! cleanups/COPY-RANDOM  until its cleanup has run
//! logs/PROGRAM-COPY.log the latest runs
//! ```

use std::collections::VecDeque;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

use rustix::process::geteuid;
use seedbed_core_tasks::hub::CopyId;
use seedbed_real::commands::nodes::random;
use seedbed_transport::background_errors::note_background_error;

/// Maximum number of logs that a worker keeps. It keeps as many empty ones, so quiet runs do not push out the log of a failure.
pub(super) const LOGS_MAX: usize = 1_000;
pub(super) const WORK: &str = "work";
/// Each run holds a shared lock on this file until its processes and its cleanup have ended, even if the node dies.
pub(super) const LOCK: &str = "runs.lock";
const LOGS: &str = "logs";
const FOR_OWNER: u32 = 0o700;
/// The path of a Unix socket has at most 103 bytes on some systems, and programs add about 50 to their `TMPDIR`.
const TEMPORARY_ROOT_MAX: usize = 24;
/// The length of the random part of a run's name.
const RANDOM_DIGITS: usize = 12;

pub(super) struct Folders {
    pub(super) root: PathBuf,
    temporary_root: PathBuf,
    /// They are read at the first run, when the node is sure to own its data.
    logs: OnceLock<Mutex<Logs>>,
}

/// The files, oldest first.
struct Logs {
    written: VecDeque<PathBuf>,
    empty: VecDeque<PathBuf>,
}

/// The empty folders of one run, which are removed with this.
pub(super) struct RunFolders {
    /// A name that no other run has.
    pub(super) run: String,
    pub(super) work: PathBuf,
    pub(super) temporary: PathBuf,
}

/// The path of a run's log in the folder of a worker's programs.
pub(crate) fn log_path(program: &str, copy: CopyId) -> String {
    format!("{LOGS}/{program}-{}.log", copy.0)
}

impl Folders {
    pub(super) fn at(root: PathBuf) -> Self {
        let own = std::env::temp_dir();
        let is_usable = own.is_absolute() && own.as_os_str().len() <= TEMPORARY_ROOT_MAX;
        Self { root, temporary_root: if is_usable { own } else { "/tmp".into() }, logs: OnceLock::new() }
    }

    pub(super) fn make(&self, copy: CopyId) -> io::Result<RunFolders> {
        // Before the first folder of this life exists.
        self.logs();
        // The number of a copy may come again, after a hub has lost its log.
        let run = format!("{}-{}", copy.0, &random()[..RANDOM_DIGITS]);
        let work = self.root.join(WORK).join(&run);
        make_private(&work)?;
        let mut temporary = self.temporary_of(&run);
        // Not recursive, because that would accept a folder of another user.
        if let Err(error) = DirBuilder::new().mode(FOR_OWNER).create(&temporary) {
            let root = self.temporary_root.display();
            note_background_error(format!(
                "the TMPDIR of programs is their working folder, because {root} takes none: {error}"
            ));
            temporary.clone_from(&work);
        }
        Ok(RunFolders { run, work, temporary })
    }

    fn temporary_of(&self, run: &str) -> PathBuf {
        self.temporary_root.join(format!("seedbed-{}", run.rsplit('-').next().unwrap_or(run)))
    }

    /// Writes the log of a run. A full disk must not fail the task, so errors are only noted.
    pub(super) fn keep_log(&self, program: &str, copy: CopyId, text: &[u8]) {
        let logs = self.logs();
        let folder = self.root.join(LOGS);
        let path = self.root.join(log_path(program, copy));
        if let Err(error) = make_private(&folder).and_then(|()| fs::write(&path, text)) {
            note_background_error(format!(
                "cannot keep the output of a program in {}: {error}",
                folder.display()
            ));
        }
        let mut logs = logs.lock().unwrap_or_else(PoisonError::into_inner);
        let alike = if text.is_empty() { &mut logs.empty } else { &mut logs.written };
        alike.push_back(path);
        let excess = alike.len().saturating_sub(LOGS_MAX);
        alike.drain(..excess).for_each(|old| drop(fs::remove_file(old)));
    }

    /// The first call also removes the folders of an earlier life.
    fn logs(&self) -> &Mutex<Logs> {
        self.logs.get_or_init(|| {
            let entries = |folder| fs::read_dir(self.root.join(folder)).into_iter().flatten().flatten();
            for run in entries(WORK) {
                let temporary = self.temporary_of(&run.file_name().to_string_lossy());
                if temporary.symlink_metadata().is_ok_and(|found| found.uid() == geteuid().as_raw()) {
                    remove(&temporary);
                }
            }
            remove(&self.root.join(WORK));
            let mut logs: Vec<PathBuf> = entries(LOGS).map(|entry| entry.path()).collect();
            logs.sort_by_cached_key(|log| log.metadata().and_then(|found| found.modified()).ok());
            let (empty, written) =
                logs.into_iter().partition(|log| log.metadata().is_ok_and(|found| found.len() == 0));
            Mutex::new(Logs { written, empty })
        })
    }
}

impl Drop for RunFolders {
    fn drop(&mut self) {
        // After a crash in between, only the working folder would lead to the other.
        remove(&self.temporary);
        remove(&self.work);
    }
}

pub(super) fn make_private(folder: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(FOR_OWNER).create(folder)
}

/// Removes a folder, even if a program has made parts of it read-only, as Go does with its modules.
fn remove(folder: &Path) {
    if fs::remove_dir_all(folder).is_ok() {
        return;
    }
    let mut pending = vec![folder.to_owned()];
    while let Some(path) = pending.pop() {
        // Never through a link.
        if path.symlink_metadata().is_ok_and(|found| found.is_dir()) {
            let _ = fs::set_permissions(&path, fs::Permissions::from_mode(FOR_OWNER));
            pending.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
        }
    }
    let _ = fs::remove_dir_all(folder);
}
