//! The working folders and the logs of a worker's runs.
//!
//! ```text
//! work/RUN/            while the program runs
//! logs/PROGRAM-RUN.log the latest runs that have failed or written something
//! ```

use std::collections::VecDeque;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

use seedbed_runtime::__private::note_background_error;

use super::process::{Ending, Launch, Ran};

/// The number of logs that a worker keeps.
pub(super) const LOGS_MAX: usize = 1_000;
const WORK: &str = "work";
const LOGS: &str = "logs";
const FOR_OWNER: u32 = 0o700;

pub(super) struct Folders {
    root: PathBuf,
    /// The logs, oldest first. They are read at the first run, when the node is sure to own its data.
    logs: OnceLock<Mutex<VecDeque<PathBuf>>>,
}

/// An empty folder for one run, which is removed with this.
pub(super) struct WorkFolder(PathBuf);

impl Folders {
    pub(super) const fn at(root: PathBuf) -> Self {
        Self { root, logs: OnceLock::new() }
    }

    pub(super) fn make(&self, run: &str) -> io::Result<WorkFolder> {
        // Before the first folder of this life exists.
        self.logs();
        let path = self.root.join(WORK).join(run);
        make_private(&path).map(|()| WorkFolder(path))
    }

    /// Writes the log of a run, unless it has nothing to tell. A full disk must not fail the task, so errors are ignored.
    pub(super) fn keep_log(&self, program: &str, launch: &Launch<'_>, ran: &Ran) {
        let is_success = matches!(ran.ending, Ending::Exited(status) if status.success());
        let stdout = if is_success && launch.output_max.is_some() { &[][..] } else { &ran.stdout };
        if is_success && stdout.is_empty() && ran.stderr.is_empty() && ran.failed_cleanup.is_none() {
            return;
        }
        let command = &launch.command;
        let mut head = format!("{:?} {:?} {}\n", command.executable, command.arguments, ran.ending);
        head.extend(ran.failed_cleanup.map(|ending| format!("its cleanup command {ending}\n")));
        let text = [head.as_bytes(), b"--- stdout\n", stdout, b"\n--- stderr\n", &ran.stderr].concat();
        let folder = self.root.join(LOGS);
        let path = folder.join(format!("{program}-{}.log", launch.run));
        if let Err(error) = make_private(&folder).and_then(|()| fs::write(&path, text)) {
            note_background_error(format!(
                "cannot keep the output of a program in {}: {error}",
                folder.display()
            ));
        }
        let mut logs = self.logs().lock().unwrap_or_else(PoisonError::into_inner);
        logs.push_back(path);
        let excess = logs.len().saturating_sub(LOGS_MAX);
        logs.drain(..excess).for_each(|old| drop(fs::remove_file(old)));
    }

    /// The first call also removes the working folders of an earlier life.
    fn logs(&self) -> &Mutex<VecDeque<PathBuf>> {
        self.logs.get_or_init(|| {
            remove(&self.root.join(WORK));
            let entries = fs::read_dir(self.root.join(LOGS)).into_iter().flatten().flatten();
            let mut logs: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
            logs.sort_by_cached_key(|log| log.metadata().and_then(|found| found.modified()).ok());
            Mutex::new(logs.into())
        })
    }
}

impl WorkFolder {
    pub(super) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for WorkFolder {
    fn drop(&mut self) {
        remove(&self.0);
    }
}

fn make_private(folder: &Path) -> io::Result<()> {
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
