//! Locks, links and syncs of result folders on Unix.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::Path;

/// Keeps other processes out of a folder, until the file is closed.
pub(super) fn lock(folder: &Path) -> Result<File, TryLockError> {
    let lock = File::open(folder).map_err(TryLockError::Error)?;
    lock.try_lock()?;
    Ok(lock)
}

/// The link is relative, so it survives a move of the results.
pub(super) fn link(folder: &Path, latest: &Path) -> io::Result<()> {
    if latest.is_symlink() {
        fs::remove_file(latest)?;
    }
    std::os::unix::fs::symlink(folder.file_name().unwrap_or_default(), latest)
}

pub(crate) fn sync_file(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Makes the entries of a folder durable.
pub(crate) fn sync_names(folder: &Path) -> io::Result<()> {
    sync_file(folder)
}
