//! A store in memory that outlives its host, for tests.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use seedbed_contract::{Blob, BlobId, Life, Tag};

use super::unsynced::UnsyncedWrites;
use super::{Loss, OpenedStore, Store, StoreError};

/// A disk in memory. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Memory(Arc<Mutex<MemoryDisk>>);

/// One life's access to a [`Memory`] disk. Every operation fails after a crash, or once the next life opens the disk.
#[derive(Debug)]
pub struct Session {
    disk: Memory,
    number: u64,
}

#[derive(Debug, Default)]
struct MemoryDisk {
    synced: Vec<(Tag, Vec<u8>)>,
    tail: UnsyncedWrites,
    blobs: BTreeMap<BlobId, Blob>,
    lives: u32,
    /// The number of the only session that may use the disk.
    session: u64,
}

impl Memory {
    /// Creates an empty disk.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Opens the disk, and begins its next life. Unsynced writes of the last session are lost, unless a [crash](Self::crash) kept them.
    #[must_use]
    pub fn open(&self) -> OpenedStore<Session> {
        self.crash(Loss::Unsynced);
        let mut disk = self.disk();
        let life = Life(disk.lives);
        disk.lives += 1;
        let store = Session { disk: self.clone(), number: disk.session };
        OpenedStore { store, log: disk.synced.clone(), life }
    }

    /// Simulates a crash, which ends the current session. `loss` decides which unsynced writes survive.
    pub fn crash(&self, loss: Loss) {
        let disk = &mut *self.disk();
        disk.session += 1;
        disk.tail.apply_crash(loss);
        disk.tail.apply_to(&mut disk.synced);
    }

    fn disk(&self) -> MutexGuard<'_, MemoryDisk> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Session {
    fn disk(&self) -> Result<MutexGuard<'_, MemoryDisk>, StoreError> {
        let disk = self.disk.disk();
        if disk.session == self.number { Ok(disk) } else { Err(crashed_error()) }
    }
}

impl Store for Session {
    fn append(&mut self, tag: Tag, record: &[u8]) -> Result<(), StoreError> {
        self.disk()?.tail.append(tag, record);
        Ok(())
    }

    fn checkpoint(&mut self, tag: Tag, records: &[Vec<u8>]) -> Result<(), StoreError> {
        self.disk()?.tail.checkpoint(tag, records);
        Ok(())
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        let disk = &mut *self.disk()?;
        disk.tail.apply_to(&mut disk.synced);
        Ok(())
    }

    fn put(&mut self, blob: &Blob) -> Result<(), StoreError> {
        self.disk()?.blobs.insert(blob.id(), blob.clone());
        Ok(())
    }

    fn load(&mut self, id: BlobId) -> Result<Option<Blob>, StoreError> {
        match self.disk()?.blobs.get(&id) {
            Some(blob) if !blob.is_intact() => {
                let what = "its content does not match its address".to_owned();
                Err(StoreError::Damaged { path: format!("{id:?}").into(), what })
            }
            blob => Ok(blob.cloned()),
        }
    }

    fn remove(&mut self, id: BlobId) -> Result<(), StoreError> {
        self.disk()?.blobs.remove(&id);
        Ok(())
    }
}

pub(super) fn crashed_error() -> StoreError {
    StoreError::Failed { path: PathBuf::from("store"), error: io::Error::other("the node has crashed") }
}
