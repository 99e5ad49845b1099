//! The disk thread, which does group commit: it takes all queued writes, applies them in order, and syncs once.
//!
//! The log has priority over blobs: a sync waits for at most one blob. When the disk has no room for a write, the thread applies no later
//! write either, until the node has learnt of it and calls [`DiskThread::resume_after_refusal`].

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use seedbed_contract::{Blob, BlobId, BlobInput, Store as BlobStore, Tag};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;

use super::pack_threads::PackThreads;
use crate::background_errors::note_background_error;
use crate::store::activity::{DiskActivity, note_progress};
use crate::store::pack::{CacheMode, Pack};
use crate::store::{Store, StoreError};

/// The node's handle to the disk thread. Dropping it ends the thread, which then drops the store.
pub(super) struct DiskThread {
    shared: Arc<DiskShared>,
    pack_threads: Option<PackThreads>,
    /// The writes of this turn of the event loop, which go to the thread together.
    staged: Vec<LogWrite>,
    /// The channel of the disk threads' reports. It needs no bound, because the node's earlier requests limit their number.
    reports: UnboundedReceiver<DiskReport>,
}

/// The disk activity of each of a node's I/O threads, by which a hung disk is detected.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskActivities {
    pub(super) log: DiskActivity,
    pub(super) pack_writer: DiskActivity,
    pub(super) pack_reader: DiskActivity,
}

#[derive(Debug)]
pub(super) struct LogWrite {
    /// The sequence number of the write within this life, from 1.
    pub(super) number: u64,
    pub(super) step: u64,
    pub(super) tag: Tag,
    pub(super) change: LogChange,
}

#[derive(Debug)]
pub(super) enum LogChange {
    Append(Vec<u8>),
    Checkpoint(Vec<Vec<u8>>),
    /// Appends a lazy record. If the disk refuses it, the protocol is not told.
    AppendLazy(Vec<u8>),
}

#[derive(Debug)]
pub(super) enum BlobTask {
    Store {
        tag: Tag,
        blob: Blob,
        caching: CacheMode,
    },
    Load {
        tag: Tag,
        id: BlobId,
    },
    Drop {
        id: BlobId,
    },
    /// Loads a blob for a job, and sends it to `reply` instead of to the node.
    LoadForJob {
        id: BlobId,
        reply: SyncSender<Blob>,
    },
}

/// A report of a disk thread to the node, on completed or failed I/O.
#[derive(Debug)]
pub(super) enum DiskReport {
    /// All writes up to the given sequence number are durable. The duration is that of the sync.
    Durable(u64, Duration),
    /// The disk had no room for these writes. Later ones wait for [`DiskThread::resume_after_refusal`].
    Refused(Vec<LogWrite>),
    Blob(BlobInput),
    BlobDropped,
    /// The store has failed, so it is unknown which writes are durable.
    Failed(StoreError),
}

pub(super) struct DiskShared {
    queue: Mutex<WorkQueue>,
    has_work: Condvar,
    /// A copy of the queue's `is_refusing`, which the node reads without the lock.
    is_refusing: AtomicBool,
    backlog_bytes: AtomicUsize,
    /// Whether the injected fault of a full disk is active.
    is_full: AtomicBool,
    reports: UnboundedSender<DiskReport>,
    pub(super) activities: DiskActivities,
}

#[derive(Default)]
struct WorkQueue {
    writes: Vec<LogWrite>,
    blob_tasks: VecDeque<BlobTask>,
    is_refusing: bool,
    is_shut_down: bool,
}

impl DiskThread {
    /// Starts the disk thread. The returned receiver resolves once the thread has ended and the store is closed.
    pub(super) fn new(
        mut store: Box<dyn Store>,
        activities: DiskActivities,
    ) -> io::Result<(Self, oneshot::Receiver<()>)> {
        let (sender, reports) = unbounded_channel();
        let shared = Arc::new(DiskShared {
            queue: Mutex::default(),
            has_work: Condvar::new(),
            is_refusing: AtomicBool::new(false),
            backlog_bytes: AtomicUsize::new(0),
            is_full: AtomicBool::new(false),
            reports: sender,
            activities,
        });
        let (closed, is_closed) = oneshot::channel();
        let (pack_threads, writer) =
            store.take_pack().map(|pack| PackThreads::start(pack, &shared)).transpose()?.unzip();
        let for_thread = Arc::clone(&shared);
        thread::Builder::new().name("disk".into()).spawn(move || {
            for_thread.run(&mut *store);
            let _ = writer.map(thread::JoinHandle::join);
            drop(store);
            drop(closed);
        })?;
        Ok((Self { shared, pack_threads, staged: Vec::new(), reports }, is_closed))
    }

    pub(super) fn set_full(&self, is_full: bool) {
        self.shared.is_full.store(is_full, Ordering::Relaxed);
    }

    pub(super) fn backlog_bytes(&self) -> usize {
        self.shared.backlog_bytes.load(Ordering::Relaxed)
    }

    pub(super) fn stage_write(&mut self, write: LogWrite) {
        self.shared.backlog_bytes.fetch_add(write.backlog_size(), Ordering::Relaxed);
        self.staged.push(write);
    }

    pub(super) fn submit_staged(&mut self) {
        if !self.staged.is_empty() {
            self.shared.lock().writes.append(&mut self.staged);
            self.shared.has_work.notify_one();
        }
    }

    pub(super) fn submit_blob(&self, task: BlobTask) {
        match &self.pack_threads {
            Some(threads) => threads.submit(task),
            None => self.shared.queue_blob(task),
        }
    }

    /// Waits for the next report of the disk threads. Stays pending for ever if none can come.
    pub(super) async fn next_report(&mut self) -> DiskReport {
        match self.reports.recv().await {
            Some(report) => report,
            None => std::future::pending().await,
        }
    }

    /// Whether the thread has refused writes, and waits for the node to resume it.
    #[inline]
    pub(super) fn is_refusing(&self) -> bool {
        self.shared.is_refusing.load(Ordering::Relaxed)
    }

    pub(super) fn try_next_report(&mut self) -> Option<DiskReport> {
        self.reports.try_recv().ok()
    }

    /// Lets the thread continue after a refusal, and returns all writes that were queued or staged behind the refused ones.
    pub(super) fn resume_after_refusal(&mut self) -> Vec<LogWrite> {
        let mut queue = self.shared.lock();
        let mut refused = std::mem::take(&mut queue.writes);
        queue.is_refusing = false;
        self.shared.is_refusing.store(false, Ordering::Relaxed);
        drop(queue);
        self.shared.has_work.notify_one();
        refused.append(&mut self.staged);
        let bytes = refused.iter().map(LogWrite::backlog_size).sum();
        self.shared.backlog_bytes.fetch_sub(bytes, Ordering::Relaxed);
        refused
    }

    pub(super) fn blobs_for_job(&self) -> JobBlobs {
        let pack = self.pack_threads.as_ref().map(|threads| Arc::clone(&threads.pack));
        JobBlobs {
            shared: Arc::clone(&self.shared),
            pack,
            is_cancelled: Arc::default(),
            permitted_until: None,
        }
    }
}

impl Drop for DiskThread {
    fn drop(&mut self) {
        self.shared.shut_down();
    }
}

impl LogWrite {
    fn backlog_size(&self) -> usize {
        WRITE_OVERHEAD
            + match &self.change {
                LogChange::Append(record) | LogChange::AppendLazy(record) => record.len(),
                LogChange::Checkpoint(records) => {
                    records.iter().map(|record| WRITE_OVERHEAD + record.len()).sum()
                }
            }
    }
}

/// The overhead in bytes that the disk's backlog counts for each write, each record of a checkpoint, and each blob task of the protocol.
const WRITE_OVERHEAD: usize = 64;

impl BlobTask {
    pub(super) fn backlog_size(&self) -> usize {
        match self {
            Self::Store { blob, .. } => WRITE_OVERHEAD + blob.bytes().map_or(0, <[u8]>::len),
            Self::Load { .. } | Self::Drop { .. } => WRITE_OVERHEAD,
            // These need no backpressure: each running job has at most one, and the node is not told when it is done.
            Self::LoadForJob { .. } => 0,
        }
    }
}

/// A job's view of the node's blobs. Unless they are in a pack, each read waits for the disk thread.
pub(super) struct JobBlobs {
    shared: Arc<DiskShared>,
    pack: Option<Arc<Pack>>,
    /// Whether the job is cancelled, because nobody waits for its outcome any more.
    pub(super) is_cancelled: Arc<AtomicBool>,
    pub(super) permitted_until: Option<Arc<AtomicU64>>,
}

impl BlobStore for JobBlobs {
    fn list(&self, after: Option<BlobId>, limit: usize) -> Option<Vec<(BlobId, u64)>> {
        Some(self.pack.as_ref()?.list(after, limit))
    }

    fn room(&self) -> Option<u64> {
        self.pack.as_ref()?.free_space()
    }

    fn is_cancelled(&self) -> bool {
        self.is_cancelled.load(Ordering::Relaxed)
    }

    fn permitted_until(&self) -> Option<u64> {
        Some(self.permitted_until.as_ref()?.load(Ordering::Relaxed))
    }

    fn blob(&self, id: BlobId) -> Option<Blob> {
        if let Some(pack) = &self.pack {
            let loaded = pack.load(id);
            if let Err(error @ StoreError::Failed { .. }) = &loaded {
                note_background_error(format!("cannot read a blob for a job: {error}"));
            }
            return loaded.ok()?;
        }
        let (reply, loaded) = sync_channel(1);
        self.shared.queue_blob(BlobTask::LoadForJob { id, reply });
        // If the life ends first, the task is dropped, and with it the sender.
        loaded.recv().ok()
    }
}

impl DiskShared {
    fn lock(&self) -> MutexGuard<'_, WorkQueue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn queue_blob(&self, task: BlobTask) {
        let mut queue = self.lock();
        if !queue.is_shut_down {
            self.backlog_bytes.fetch_add(task.backlog_size(), Ordering::Relaxed);
            queue.blob_tasks.push_back(task);
            drop(queue);
            self.has_work.notify_one();
        }
    }

    fn shut_down(&self) {
        let mut queue = self.lock();
        queue.is_shut_down = true;
        (queue.writes, queue.blob_tasks) = (Vec::new(), VecDeque::new());
        drop(queue);
        self.has_work.notify_one();
    }

    pub(super) fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Relaxed)
    }

    pub(super) fn send_report(&self, report: DiskReport) {
        // The receiver is gone once the life is over.
        let _ = self.reports.send(report);
    }

    fn run(&self, store: &mut dyn Store) {
        let mut writes = Vec::new();
        while let Some(blob) = self.wait_for_work(&mut writes) {
            let done = self.activities.log.track(|| {
                self.commit_writes(&mut *store, &mut writes)?;
                note_progress();
                blob.map_or(Ok(()), |task| self.run_blob_task(&mut *store, task))
            });
            if let Err(error) = done {
                self.send_report(DiskReport::Failed(error));
                return self.shut_down();
            }
        }
    }

    /// Blocks until there is work. Moves the queued writes into `writes`, unless a refusal is pending, and returns at most one blob task.
    /// Returns `None` after the shutdown.
    fn wait_for_work(&self, writes: &mut Vec<LogWrite>) -> Option<Option<BlobTask>> {
        let mut queue = self.lock();
        loop {
            if queue.is_shut_down {
                return None;
            }
            if !queue.is_refusing {
                std::mem::swap(writes, &mut queue.writes);
            }
            let blob = queue.blob_tasks.pop_front();
            if blob.is_some() || !writes.is_empty() {
                return Some(blob);
            }
            queue = self.has_work.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Applies the writes up to the first that finds no room, syncs, and reports which are durable and which are refused.
    fn commit_writes(&self, store: &mut dyn Store, writes: &mut Vec<LogWrite>) -> Result<(), StoreError> {
        let mut applied = 0_usize;
        for write in &*writes {
            if self.is_full() {
                break;
            }
            let done = match &write.change {
                LogChange::Append(record) | LogChange::AppendLazy(record) => store.append(write.tag, record),
                LogChange::Checkpoint(records) => store.checkpoint(write.tag, records),
            };
            match done {
                Ok(()) => applied += 1,
                Err(StoreError::Full) => break,
                Err(error) => return Err(error),
            }
        }
        let began = Instant::now();
        if !writes.is_empty() {
            match store.sync() {
                Err(StoreError::Full) => applied = 0,
                synced => synced?,
            }
        }
        let took = began.elapsed();
        let last = applied.checked_sub(1).map(|last| writes[last].number);
        // Reduce the backlog before the report, because a node under backpressure checks it when a report arrives.
        let bytes = writes.iter().map(LogWrite::backlog_size).sum();
        self.backlog_bytes.fetch_sub(bytes, Ordering::Relaxed);
        if let Some(last) = last {
            self.send_report(DiskReport::Durable(last, took));
        }
        let refused = writes.split_off(applied);
        writes.clear();
        if !refused.is_empty() {
            self.lock().is_refusing = true;
            self.is_refusing.store(true, Ordering::Relaxed);
            self.send_report(DiskReport::Refused(refused));
        }
        Ok(())
    }

    fn run_blob_task(&self, store: &mut dyn Store, task: BlobTask) -> Result<(), StoreError> {
        self.backlog_bytes.fetch_sub(task.backlog_size(), Ordering::Relaxed);
        let input = match task {
            BlobTask::Store { tag, blob, .. } => match store.put(&blob) {
                Ok(()) => BlobInput::Stored { tag, id: blob.id() },
                Err(StoreError::Full) => BlobInput::Refused { tag, id: blob.id() },
                Err(error) => return Err(error),
            },
            BlobTask::Load { tag, id } => match store.load(id) {
                Ok(Some(blob)) => BlobInput::Loaded { tag, blob },
                Ok(None) => BlobInput::Missing { tag, id },
                Err(StoreError::Damaged { .. }) => BlobInput::Damaged { tag, id },
                Err(error) => return Err(error),
            },
            BlobTask::Drop { id } => {
                store.remove(id)?;
                self.send_report(DiskReport::BlobDropped);
                return Ok(());
            }
            BlobTask::LoadForJob { id, reply } => {
                match store.load(id) {
                    Ok(blob) => drop(blob.map(|blob| reply.send(blob))),
                    // Jobs find intact blobs only.
                    Err(StoreError::Damaged { .. }) => {}
                    Err(error) => return Err(error),
                }
                return Ok(());
            }
        };
        self.send_report(DiskReport::Blob(input));
        Ok(())
    }
}
