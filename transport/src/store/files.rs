//! Atomic and durable file operations, and the conversion of their errors.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use seedbed_sort::ColdSort;

use super::StoreError;
use super::activity::note_progress;

/// The extension of unfinished files, which are removed when the store is opened.
pub(super) const TEMP_EXTENSION: &str = "tmp";

/// Returns a function that converts an I/O error at `path` into `StoreError::Failed`.
pub(super) fn io_failure(path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    move |error| StoreError::Failed { path: path.to_owned(), error }
}

pub(super) fn full_or_io_failure(path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    move |error| match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => StoreError::Full,
        _ => StoreError::Failed { path: path.to_owned(), error },
    }
}

/// Creates the error for a file whose content is not what was written.
pub(super) fn damaged(path: &Path, what: impl Into<String>) -> StoreError {
    StoreError::Damaged { path: path.to_owned(), what: what.into() }
}

/// Syncs a folder, so that the names of its files are durable.
pub(super) fn sync_folder(path: &Path) -> Result<(), StoreError> {
    File::open(path).and_then(|folder| folder.sync_all()).map_err(io_failure(path))?;
    note_progress();
    Ok(())
}

/// Creates a folder durably, unless it exists.
pub(super) fn ensure_folder(path: &Path) -> Result<(), StoreError> {
    match fs::create_dir(path) {
        Ok(()) => sync_folder(parent(path)),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(full_or_io_failure(path)(error)),
    }
}

/// Writes and syncs `temporary`, and renames it to `path`, so that `path` never has partial content.
pub(super) fn write_atomically(temporary: &Path, path: &Path, content: &[u8]) -> Result<(), StoreError> {
    let written = File::create(temporary).and_then(|mut file| {
        file.write_all(content)?;
        file.sync_all()
    });
    if let Err(error) = written {
        // If this fails, the file is removed when the store is next opened.
        let _ = fs::remove_file(temporary);
        return Err(full_or_io_failure(temporary)(error));
    }
    rename_durably(temporary, path)
}

/// Renames a complete, synced file, and syncs its folder.
pub(super) fn rename_durably(temporary: &Path, path: &Path) -> Result<(), StoreError> {
    // The sync of the file has returned.
    note_progress();
    fs::rename(temporary, path).map_err(full_or_io_failure(path))?;
    sync_folder(parent(path))
}

pub(super) fn remove_if_exists(path: &Path) -> Result<bool, StoreError> {
    let removed = fs::remove_file(path);
    note_progress();
    match removed {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(io_failure(path)(error)),
    }
}

/// Returns the sorted paths in a folder, or an empty list if there is no such folder.
pub(super) fn list_folder(folder: &Path) -> Result<Vec<PathBuf>, StoreError> {
    let entries = match fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(io_failure(folder)(error)),
    };
    let paths: io::Result<Vec<PathBuf>> = entries.map(|entry| Ok(entry?.path())).collect();
    let mut paths = paths.map_err(io_failure(folder))?;
    paths.cold_sort();
    Ok(paths)
}

/// Returns the folder that contains `path`, which is `.` for a bare file name.
pub(super) fn parent(path: &Path) -> &Path {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    }
}
