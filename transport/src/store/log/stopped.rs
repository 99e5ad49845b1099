//! Reads the store of a stopped node. It opens no file for writing, so the disk may be mounted read-only.

use std::fs::{File, TryLockError};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::salvage::{Salvaged, salvage};
use super::{DATA_LOSS_ADVICE, segments_dir};
use crate::store::StoreError;
use crate::store::files::{self, damaged, io_failure};

const LOCK_FILE: &str = "lock";

/// A store that is locked for reading, so that no node can open it while this value exists.
#[derive(Debug)]
pub struct StoppedStore {
    dir: PathBuf,
    /// The lock file, or `None` for a copy of a store that has none.
    lock: Option<File>,
}

impl StoppedStore {
    /// Locks the store in a folder for reading.
    ///
    /// # Errors
    /// If it is in use, or its lock cannot be read.
    pub fn lock(dir: &Path) -> Result<Self, StoreError> {
        let path = dir.join(LOCK_FILE);
        let lock = match File::open(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            opened => Some(opened.map_err(io_failure(&path))?),
        };
        match lock.as_ref().map_or(Ok(()), File::try_lock_shared) {
            Ok(()) => Ok(Self { dir: dir.into(), lock }),
            Err(TryLockError::WouldBlock) => Err(StoreError::InUse { path: dir.into() }),
            Err(TryLockError::Error(error)) => Err(io_failure(&path)(error)),
        }
    }

    /// Returns the folder of the store.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.dir
    }

    /// Checks that no node has opened the store. A copy without the lock file cannot keep a node out, but that node creates the file.
    ///
    /// # Errors
    /// If a node has opened the store since [`lock`](Self::lock).
    pub fn check_unused(&self) -> Result<(), StoreError> {
        if self.lock.is_none() && self.dir.join(LOCK_FILE).exists() {
            return Err(StoreError::InUse { path: self.dir.clone() });
        }
        Ok(())
    }

    /// Returns all records that can still be read, and any damage.
    #[must_use]
    pub fn read(&self) -> Salvaged {
        let mut salvaged = salvage(&self.dir);
        salvaged.damage = salvaged.damage.map(without_data_loss_advice);
        salvaged
    }

    /// Returns the time at which the log was last written, according to the file system.
    #[must_use]
    pub fn modified(&self) -> Option<SystemTime> {
        let paths = files::list_folder(&segments_dir(&self.dir)).ok()?;
        paths.iter().filter_map(|path| path.metadata().ok()?.modified().ok()).max()
    }
}

/// Removes from an error the advice to move the folder away. That suits a running cluster, but this folder may be the last copy.
fn without_data_loss_advice(error: StoreError) -> StoreError {
    match error {
        StoreError::Damaged { path, what } => {
            damaged(&path, what.trim_end_matches(DATA_LOSS_ADVICE).trim_end_matches(". "))
        }
        other => other,
    }
}
