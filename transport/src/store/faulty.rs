//! Injects the simulator's disk faults into any store: slowness, stalls, failing syncs, a full disk, and crashes that lose unsynced writes.
//!
//! Writes stay in memory until a sync, so that a crash can lose them. A sync, or an operation on a blob, takes *at least* the drawn time,
//! towards which the real disk's own time counts. The writes of a sync that is in progress at a crash may survive.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use seedbed_contract::{Blob, BlobId, Tag, splitmix};

use super::memory::crashed_error;
use super::unsynced::UnsyncedWrites;
use super::{Loss, OpenedStore, RecordSizes, Store, StoreError, record_size};

/// The latencies, capacity and error rate of a faulty disk. The default adds no faults.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Settings {
    /// The possible latencies of writing a sync's records, or of writing or reading a blob, without the transfer time. Each is equally
    /// likely. An empty list means no latency.
    pub write: Vec<Duration>,
    /// The possible extra latencies of a sync, drawn like those of `write`.
    pub sync: Vec<Duration>,
    /// The disk's throughput in bytes per second, or `None` for no limit.
    pub throughput: Option<u64>,
    /// The capacity in bytes for records and blobs together, or `None` for no limit. Blobs of earlier lives are not counted.
    pub capacity: Option<u64>,
    /// The probability that a sync fails, in 2^-64.
    pub sync_error: u64,
    /// The seed of all random draws, which depend only on it and on the number of the operation.
    pub seed: u64,
}

/// A wrapper that injects disk faults into a store.
pub struct FaultyStore<S>(Arc<SharedDisk<S>>);

/// A handle through which another thread injects faults into a [`FaultyStore`].
pub struct Faults<S>(Arc<SharedDisk<S>>);

struct SharedDisk<S> {
    disk: Mutex<FaultyDisk<S>>,
    /// Wakes delayed operations when a stall ends or the node crashes.
    wakeup: Condvar,
}

struct FaultyDisk<S> {
    /// The wrapped store, or `None` after a crash.
    store: Option<S>,
    settings: Settings,
    unsynced: UnsyncedWrites,
    unsynced_bytes: u64,
    records: RecordSizes,
    blob_sizes: BTreeMap<BlobId, u64>,
    operations: u64,
    stalled_until: Option<Instant>,
    is_full: bool,
    fails_next_sync: bool,
}

impl<S: Store> FaultyStore<S> {
    /// Wraps an opened store, and also returns the handle that injects faults into it.
    pub fn around(opened: OpenedStore<S>, settings: Settings) -> (OpenedStore<Self>, Faults<S>) {
        let OpenedStore { store, log, life } = opened;
        let mut records = RecordSizes::default();
        log.iter().for_each(|(tag, record)| records.add(*tag, record_size(record)));
        let disk = FaultyDisk {
            store: Some(store),
            settings,
            unsynced: UnsyncedWrites::default(),
            unsynced_bytes: 0,
            records,
            blob_sizes: BTreeMap::new(),
            operations: 0,
            stalled_until: None,
            is_full: false,
            fails_next_sync: false,
        };
        let shared = Arc::new(SharedDisk { disk: Mutex::new(disk), wakeup: Condvar::new() });
        (OpenedStore { store: Self(Arc::clone(&shared)), log, life }, Faults(shared))
    }
}

impl<S: Store> Faults<S> {
    /// Stalls the disk, so that no sync and no read or write of a blob succeeds before `until`.
    pub fn stall(&self, until: Instant) {
        self.0.lock().stalled_until = Some(until);
    }

    /// Ends a stall at once.
    pub fn resume(&self) {
        self.0.lock().stalled_until = None;
        self.0.wakeup.notify_all();
    }

    /// Makes the disk full, or gives it room again.
    pub fn fill(&self, is_full: bool) {
        self.0.lock().is_full = is_full;
    }

    /// Makes the next sync fail.
    pub fn fail_next_sync(&self) {
        self.0.lock().fails_next_sync = true;
    }

    /// Ends every fault: there is room, nothing stalls, and no sync fails any more.
    pub fn heal(&self) {
        let mut disk = self.0.lock();
        (disk.stalled_until, disk.is_full, disk.fails_next_sync) = (None, false, false);
        disk.settings.sync_error = 0;
        self.0.wakeup.notify_all();
    }

    /// Simulates a crash of the node. Every later operation fails, and the store is closed when this returns.
    ///
    /// # Errors
    /// If the store underneath fails to write what survives.
    pub fn crash(&self, loss: Loss) -> Result<(), StoreError> {
        let disk = &mut *self.0.lock();
        self.0.wakeup.notify_all();
        let Some(mut store) = disk.store.take() else { return Ok(()) };
        disk.unsynced.apply_crash(loss);
        disk.unsynced.write_to(&mut store)?;
        store.sync()
    }
}

impl<S: Store> SharedDisk<S> {
    fn lock(&self) -> MutexGuard<'_, FaultyDisk<S>> {
        self.disk.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs `operation`, and delays its result until the time that `plan` returns has passed and any stall is over.
    fn run_delayed<T>(
        &self,
        plan: impl FnOnce(&mut FaultyDisk<S>) -> Result<Duration, StoreError>,
        operation: impl FnOnce(&mut FaultyDisk<S>) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let start = Instant::now();
        let mut disk = self.lock();
        disk.store()?;
        disk.operations += 1;
        let duration = plan(&mut disk)?;
        let done = operation(&mut disk)?;
        loop {
            disk.store()?;
            let until = disk.stalled_until.map_or(start + duration, |stalled| stalled.max(start + duration));
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Ok(done);
            }
            disk = self.wakeup.wait_timeout(disk, left).unwrap_or_else(PoisonError::into_inner).0;
        }
    }
}

impl<S: Store> FaultyDisk<S> {
    fn store(&mut self) -> Result<&mut S, StoreError> {
        self.store.as_mut().ok_or_else(crashed_error)
    }

    fn has_room(&self, freed: u64, bytes: u64) -> bool {
        let used = self.records.total + self.blob_sizes.values().sum::<u64>();
        let used = (used - freed).saturating_add(bytes);
        !self.is_full && self.settings.capacity.is_none_or(|capacity| used <= capacity)
    }

    /// Draws the time to read or write `bytes` bytes: a latency plus the transfer time.
    fn io_time(&self, bytes: u64) -> Duration {
        let transfer = self.settings.throughput.map_or(0, |rate| {
            let nanos = u128::from(bytes) * 1_000_000_000 / u128::from(rate.max(1));
            u64::try_from(nanos).unwrap_or(u64::MAX)
        });
        self.draw_duration(&self.settings.write, 0) + Duration::from_nanos(transfer)
    }

    fn draw_duration(&self, table: &[Duration], purpose: u64) -> Duration {
        let place = (u128::from(self.draw_u64(purpose)) * table.len() as u128) >> 64;
        table.get(place as usize).copied().unwrap_or_default()
    }

    fn draw_u64(&self, purpose: u64) -> u64 {
        let address = self.operations.wrapping_mul(4).wrapping_add(purpose);
        splitmix::mix(self.settings.seed.wrapping_add(address.wrapping_mul(splitmix::GAMMA)))
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        let is_unlucky = self.draw_u64(2) < self.settings.sync_error;
        if std::mem::take(&mut self.fails_next_sync) || is_unlucky {
            let error = io::Error::other("an injected fault made the sync fail");
            return Err(StoreError::Failed { path: PathBuf::from("store"), error });
        }
        let Self { store, unsynced, .. } = self;
        let store = store.as_mut().ok_or_else(crashed_error)?;
        unsynced.write_to(store)?;
        self.unsynced_bytes = 0;
        self.store()?.sync()
    }
}

impl<S: Store> Store for FaultyStore<S> {
    /// Takes the pack of the wrapped store. No fault reaches its blobs.
    fn take_pack(&mut self) -> Option<super::pack::Pack> {
        self.0.lock().store().ok()?.take_pack()
    }

    fn append(&mut self, tag: Tag, record: &[u8]) -> Result<(), StoreError> {
        let disk = &mut *self.0.lock();
        disk.store()?;
        let bytes = record_size(record);
        if !disk.has_room(0, bytes) {
            return Err(StoreError::Full);
        }
        disk.records.add(tag, bytes);
        disk.unsynced_bytes += bytes;
        disk.unsynced.append(tag, record);
        Ok(())
    }

    fn checkpoint(&mut self, tag: Tag, records: &[Vec<u8>]) -> Result<(), StoreError> {
        let disk = &mut *self.0.lock();
        disk.store()?;
        let bytes = records.iter().map(|record| record_size(record)).sum();
        if !disk.has_room(disk.records.tag_size(tag), bytes) {
            return Err(StoreError::Full);
        }
        disk.records.clear(tag);
        disk.records.add(tag, bytes);
        disk.unsynced_bytes += bytes;
        disk.unsynced.checkpoint(tag, records);
        Ok(())
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        self.0.run_delayed(
            |disk| Ok(disk.io_time(disk.unsynced_bytes) + disk.draw_duration(&disk.settings.sync, 1)),
            FaultyDisk::sync,
        )
    }

    fn put(&mut self, blob: &Blob) -> Result<(), StoreError> {
        let plan = |disk: &mut FaultyDisk<S>| {
            let old = disk.blob_sizes.get(&blob.id()).copied().unwrap_or_default();
            if disk.has_room(old, blob.length()) {
                Ok(disk.io_time(blob.length()))
            } else {
                Err(StoreError::Full)
            }
        };
        self.0.run_delayed(plan, |disk| {
            disk.store()?.put(blob)?;
            disk.blob_sizes.insert(blob.id(), blob.length());
            Ok(())
        })
    }

    fn load(&mut self, id: BlobId) -> Result<Option<Blob>, StoreError> {
        let plan = |disk: &mut FaultyDisk<S>| {
            Ok(disk.io_time(disk.blob_sizes.get(&id).copied().unwrap_or_default()))
        };
        self.0.run_delayed(plan, |disk| disk.store()?.load(id))
    }

    fn remove(&mut self, id: BlobId) -> Result<(), StoreError> {
        let disk = &mut *self.0.lock();
        disk.store()?.remove(id)?;
        disk.blob_sizes.remove(&id);
        Ok(())
    }
}

impl<S> Clone for Faults<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S> fmt::Debug for FaultyStore<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FaultyStore").finish_non_exhaustive()
    }
}

impl<S> fmt::Debug for Faults<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Faults").finish_non_exhaustive()
    }
}
