//! The cleanups that are due. A guardian can die together with its node, so each has a record on disk before its run begins.
//!
//! A record has all that the command needs, because the list of programs may change until the node starts again.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Instant;

use seedbed_contract::Duration;
use seedbed_real::deploy::{CLEANUPS, is_asked_to_stop};
use seedbed_transport::background_errors::note_background_error;
use seedbed_transport::durable::{create_folder, replace_file};
use serde::{Deserialize, Serialize};

use super::LOOK;
use super::folders::make_private;
use super::guardian::CleanupGuardian;
use super::process::{Ending, Place};
use super::template::CommandLine;

/// A service manager that signals all processes of a node may reach a cleanup this long before the node.
const SIGNAL_DELAY: std::time::Duration = std::time::Duration::from_secs(1);

/// The content of a record, as JSON. An empty record is that of a cleanup that has run.
#[derive(Deserialize, Serialize)]
pub(super) struct Cleanup {
    pub(super) command: CommandLine,
    pub(super) place: Place,
    pub(super) grace: Duration,
}

/// A cleanup with its record and its guardian.
pub(super) struct Pending {
    pub(super) guardian: CleanupGuardian,
    record: PathBuf,
    grace: Duration,
}

impl Cleanup {
    pub(super) fn record(&self, root: &Path, run: &str, lock: &File) -> io::Result<Pending> {
        let folder = root.join(CLEANUPS);
        create_folder(&folder)?;
        let record = folder.join(run);
        replace_file(&record, &serde_json::to_vec(self)?)?;
        self.guard(record.clone(), lock).inspect_err(|_| drop(fs::remove_file(record)))
    }

    fn guard(&self, record: PathBuf, lock: &File) -> io::Result<Pending> {
        let guardian = CleanupGuardian::start(&self.command, self.grace.into(), &record, lock, |it| {
            self.place.prepare(it)
        })?;
        Ok(Pending { guardian, record, grace: self.grace })
    }

    /// The records of an earlier life, of which those remain that are due.
    pub(super) fn due(root: &Path) -> Vec<(PathBuf, Self)> {
        let records =
            fs::read_dir(root.join(CLEANUPS)).into_iter().flatten().flatten().map(|entry| entry.path());
        let read = |record: PathBuf| {
            // A record with an extension was still being written, so its run has not begun.
            let text = if record.extension().is_some() { Ok(Vec::new()) } else { fs::read(&record) };
            if text.as_ref().is_ok_and(Vec::is_empty) {
                let _ = fs::remove_file(record);
                return None;
            }
            match text.and_then(|text| Ok(serde_json::from_slice(&text)?)) {
                Ok(cleanup) => Some((record, cleanup)),
                Err(error) => {
                    note_background_error(format!(
                        "cannot read {}, so this cleanup does not run: {error}",
                        record.display()
                    ));
                    None
                }
            }
        };
        records.filter_map(read).collect()
    }

    /// Runs the cleanup of an earlier life.
    pub(super) fn make_up(mut self, record: PathBuf, lock: &File) {
        if !Path::new(&self.place.temporary).is_dir() {
            self.place.temporary.clone_from(&self.place.folder);
        }
        let pending = make_private(Path::new(&self.place.folder)).and_then(|()| self.guard(record, lock));
        let failure = match pending {
            Ok(pending) => pending.run().map(|ending| ending.to_string()),
            Err(error) => Some(format!("could not start: {error}")),
        };
        if let Some(failure) = failure {
            let CommandLine { executable, arguments } = self.command;
            note_background_error(format!(
                "the cleanup {executable:?} {arguments:?} of an earlier run {failure}"
            ));
        }
    }
}

impl Pending {
    /// Returns how the command has ended, unless it has succeeded.
    pub(super) fn run(self) -> Option<Ending> {
        let status = self.guardian.run(self.grace.into());
        // The signal that stops the node may have cut the command short. The next life repeats it then.
        let is_cut_short = status.is_some() && fs::metadata(&self.record).is_ok_and(|found| found.len() > 0);
        if !(is_cut_short && is_stop_following()) {
            let _ = fs::remove_file(&self.record);
        }
        match status {
            Some(status) if status.success() => None,
            Some(status) => Some(Ending::Exited(status)),
            None => Some(Ending::OutOfTime(self.grace)),
        }
    }
}

/// Whether the node gets a signal to stop within [`SIGNAL_DELAY`].
fn is_stop_following() -> bool {
    let end = Instant::now() + SIGNAL_DELAY;
    while !is_asked_to_stop() && Instant::now() < end {
        std::thread::sleep(LOOK);
    }
    is_asked_to_stop()
}
