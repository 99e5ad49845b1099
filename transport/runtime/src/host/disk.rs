//! The disk thread: it takes what was written meanwhile, applies it in order, and syncs once for all of it.
//!
//! The log comes before blobs: a sync waits for one blob at most. When the disk has no room for a write, what comes
//! after it is not applied either, until the node has learnt of it and [`DiskThread::resume_after_refusal`]s.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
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
use crate::store::pack::{Caching, Pack};
use crate::store::{Store, StoreError};

/// The node's side of the disk thread, which ends with it and drops the store.
pub(super) struct DiskThread {
    shared: Arc<DiskShared>,
    pack_threads: Option<PackThreads>,
    /// Writes of this turn, which go to the thread together.
    staged: Vec<LogWrite>,
    /// What the thread has done. What it holds was asked for before, so it is bounded by that.
    reports: UnboundedReceiver<DiskReport>,
}

/// What each thread of a node does with the disk.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskActivities {
    pub(super) log: DiskActivity,
    pub(super) pack_writer: DiskActivity,
    pub(super) pack_reader: DiskActivity,
}

/// A change of the log.
#[derive(Debug)]
pub(super) struct LogWrite {
    /// Counts the writes of this life.
    pub(super) number: u64,
    /// The step that made it.
    pub(super) step: u64,
    pub(super) tag: Tag,
    pub(super) change: LogChange,
}

#[derive(Debug)]
pub(super) enum LogChange {
    Append(Vec<u8>),
    Checkpoint(Vec<Vec<u8>>),
    /// Appends a lazy record, of whose refusal the node does not hear.
    AppendLazy(Vec<u8>),
}

/// Something to do with a blob.
#[derive(Debug)]
pub(super) enum BlobTask {
    Store {
        tag: Tag,
        blob: Blob,
        caching: Caching,
    },
    Load {
        tag: Tag,
        id: BlobId,
    },
    Drop {
        id: BlobId,
    },
    /// A job wants to see it.
    LoadForJob {
        id: BlobId,
        reply: SyncSender<Blob>,
    },
}

/// What the thread has done.
#[derive(Debug)]
pub(super) enum DiskReport {
    /// Every write up to this number is durable, after a sync that took this time.
    Durable(u64, Duration),
    /// These writes found no room; those after them wait for [`DiskThread::resume_after_refusal`].
    Refused(Vec<LogWrite>),
    Blob(BlobInput),
    /// A blob was deleted.
    BlobDropped,
    /// Nobody knows what is durable.
    Failed(StoreError),
}

pub(super) struct DiskShared {
    queue: Mutex<WorkQueue>,
    has_work: Condvar,
    /// Told without a lock: a refusal has been reported.
    is_refusing: AtomicBool,
    /// Bytes that wait.
    backlog_bytes: AtomicUsize,
    /// A fault: there is no room for records.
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
    /// Starts the thread. The second value is resolved once the thread has ended and the store is closed.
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

    /// A fault: there is no room for records, or there is again.
    pub(super) fn set_full(&self, is_full: bool) {
        self.shared.is_full.store(is_full, Ordering::Relaxed);
    }

    /// Bytes that wait for the disk.
    pub(super) fn backlog_bytes(&self) -> usize {
        self.shared.backlog_bytes.load(Ordering::Relaxed)
    }

    /// Stages a write; it goes to the disk with the next [`submit_staged`](Self::submit_staged).
    pub(super) fn stage_write(&mut self, write: LogWrite) {
        self.shared.backlog_bytes.fetch_add(write.backlog_size(), Ordering::Relaxed);
        self.staged.push(write);
    }

    /// Hands over what was staged.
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

    /// What the thread has done next; pending for ever once it has failed.
    pub(super) async fn next_report(&mut self) -> DiskReport {
        match self.reports.recv().await {
            Some(report) => report,
            None => std::future::pending().await,
        }
    }

    /// Whether a refusal has been reported.
    #[inline]
    pub(super) fn is_refusing(&self) -> bool {
        self.shared.is_refusing.load(Ordering::Relaxed)
    }

    /// What has been reported, without waiting.
    pub(super) fn try_next_report(&mut self) -> Option<DiskReport> {
        self.reports.try_recv().ok()
    }

    /// After a refusal: takes back all writes that were to follow, and lets the disk continue.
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

    /// The blobs, for a job.
    pub(super) fn blobs_for_job(&self) -> JobBlobs {
        let pack = self.pack_threads.as_ref().map(|threads| Arc::clone(&threads.pack));
        JobBlobs { shared: Arc::clone(&self.shared), pack, is_cancelled: Arc::default() }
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

/// What a write that waits takes in addition to its bytes.
const WRITE_OVERHEAD: usize = 64;

impl BlobTask {
    pub(super) fn backlog_size(&self) -> usize {
        match self {
            Self::Store { blob, .. } => WRITE_OVERHEAD + blob.bytes().map_or(0, <[u8]>::len),
            Self::Load { .. } | Self::Drop { .. } => WRITE_OVERHEAD,
            // One for each job that runs, and the node is not told when it is done.
            Self::LoadForJob { .. } => 0,
        }
    }
}

/// The node's blobs, as its jobs see them: each look waits for the disk thread.
pub(super) struct JobBlobs {
    shared: Arc<DiskShared>,
    pack: Option<Arc<Pack>>,
    /// Set once nobody waits for the job.
    pub(super) is_cancelled: Arc<AtomicBool>,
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
        // If the life ends first, the task is dropped, and with it the other end.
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
        // Nobody listens any more once the life is over.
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

    /// Waits for something to do: takes all writes, and one blob's task. None once the life is over.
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

    /// Applies writes up to the first that finds no room, and makes them durable.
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
        // Before the report: a node that waits for room looks when it hears of something done.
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
