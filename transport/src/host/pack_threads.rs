//! The threads for packed blobs: one writes with group commit, one reads. Neither delays a sync of the log.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};
use std::{io, thread};

use seedbed_contract::{BlobId, BlobInput, Tag};

use super::disk::{BlobTask, DiskReport, DiskShared};
use crate::background_errors::note_background_error;
use crate::store::StoreError;
use crate::store::activity::note_progress;
use crate::store::pack::Pack;

/// The maximum number of queued tasks that the writer adds to a batch before its sync.
const BATCH_TASKS_MAX: usize = 256;
/// The maximum mean size of blobs for which the writer delays a group commit. While several clients write such blobs, it waits for more of
/// them, for as long as its last commit took.
const SMALL_BLOB_MAX: usize = 256 << 10;
const COMMIT_DELAY_MAX: Duration = Duration::from_millis(2);
/// The pause before another attempt to read a blob, to reclaim space, or to find lost segments.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// The node's handle to the pack's reader and writer threads. Dropping it ends them.
pub(super) struct PackThreads {
    pub(super) pack: Arc<Pack>,
    writes: Sender<BlobTask>,
    reads: Sender<(Tag, BlobId)>,
}

impl PackThreads {
    /// Starts both threads, and also returns the writer thread. The store must stay locked until that thread has ended.
    pub(super) fn start(pack: Pack, shared: &Arc<DiskShared>) -> io::Result<(Self, thread::JoinHandle<()>)> {
        let (pack, (writes, tasks), (reads, loads)) = (Arc::new(pack), channel(), channel());
        let [writer, reader] = [(); 2].map(|()| (Arc::clone(&pack), Arc::clone(shared)));
        thread::Builder::new()
            .name("pack-read".into())
            .spawn(move || loads.iter().for_each(|(tag, id)| serve_load(&reader.0, &reader.1, tag, id)))?;
        let thread = thread::Builder::new().name("pack-write".into()).spawn(move || {
            if let Err(error) = write_loop(&writer.0, &writer.1, &tasks) {
                writer.1.send_report(DiskReport::Failed(error));
            }
        })?;
        Ok((Self { pack, writes, reads }, thread))
    }

    /// Sends a task to the reader or the writer. If that thread is gone, it has reported why, and the life ends.
    pub(super) fn submit(&self, task: BlobTask) {
        match task {
            BlobTask::Load { tag, id } => _ = self.reads.send((tag, id)),
            task => _ = self.writes.send(task),
        }
    }
}

fn serve_load(pack: &Pack, shared: &DiskShared, tag: Tag, id: BlobId) {
    let load = || shared.activities.pack_reader.track(|| pack.load(id));
    let loaded = match load() {
        Err(StoreError::Failed { .. }) => {
            thread::sleep(RETRY_PAUSE);
            load()
        }
        loaded => loaded,
    };
    shared.send_report(match loaded {
        Ok(Some(blob)) => DiskReport::Blob(BlobInput::Loaded { tag, blob }),
        Ok(None) => DiskReport::Blob(BlobInput::Missing { tag, id }),
        Err(StoreError::Damaged { .. }) => DiskReport::Blob(BlobInput::Damaged { tag, id }),
        Err(error) => DiskReport::Failed(error),
    });
}

fn write_loop(pack: &Pack, shared: &DiskShared, tasks: &Receiver<BlobTask>) -> Result<(), StoreError> {
    let (mut batch, mut delay) = (Vec::new(), Duration::ZERO);
    let mut checked = Instant::now();
    let activity = &shared.activities.pack_writer;
    loop {
        if checked.elapsed() >= RETRY_PAUSE {
            checked = Instant::now();
            report_lost_blobs(shared, activity.track(|| pack.check_next_segments()));
        }
        // Blobs that cannot be freed are listed again in the next life, which deletes them again.
        let has_freed = activity.track(|| pack.reclaim_space()).unwrap_or_else(|error| {
            note_background_error(format!("cannot free the space of deleted chunks: {error}"));
            false
        });
        let pause = if has_freed { Duration::ZERO } else { RETRY_PAUSE };
        if batch.is_empty() {
            match tasks.recv_timeout(pause) {
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
                first => batch.extend(first.ok()),
            }
        }
        thread::sleep(delay);
        batch.extend(tasks.try_iter().take(BATCH_TASKS_MAX));
        let bytes: usize = batch.iter().map(BlobTask::backlog_size).sum();
        let began = Instant::now();
        let stored = activity.track(|| commit_batch(pack, shared, std::mem::take(&mut batch)))?;
        batch.extend(tasks.try_recv().ok());
        // A single client never waits for a group commit, and neither do large blobs, which are worth a sync of their own.
        let expects_more = stored > 0 && stored + batch.len() > 1 && bytes / stored <= SMALL_BLOB_MAX;
        delay = if expects_more { began.elapsed().min(COMMIT_DELAY_MAX) } else { Duration::ZERO };
    }
}

/// Reports lost blobs to the node's protocol as damaged, although it has not asked to load them.
fn report_lost_blobs(shared: &DiskShared, lost: Vec<BlobId>) {
    for id in lost {
        shared.send_report(DiskReport::Blob(BlobInput::Damaged { tag: Tag::default(), id }));
    }
}

/// Stores and deletes a batch of blobs with one sync, and reports the results. Returns the number of store tasks.
fn commit_batch(pack: &Pack, shared: &DiskShared, tasks: Vec<BlobTask>) -> Result<usize, StoreError> {
    report_lost_blobs(shared, pack.check_open_segment());
    let mut results = Vec::new();
    for task in tasks {
        match task {
            BlobTask::Store { tag, blob, caching } => {
                let stored = if shared.is_full() { Err(StoreError::Full) } else { pack.put(&blob, caching) };
                note_progress();
                results.push(match stored {
                    Ok(()) => BlobInput::Stored { tag, id: blob.id() },
                    Err(StoreError::Full) => BlobInput::Refused { tag, id: blob.id() },
                    Err(error) => return Err(error),
                })
            }
            BlobTask::Drop { id } => pack.remove(id),
            BlobTask::Load { .. } | BlobTask::LoadForJob { .. } => {}
        }
    }
    if !results.is_empty() {
        pack.sync()?;
    }
    let count = results.len();
    results.into_iter().for_each(|input| shared.send_report(DiskReport::Blob(input)));
    Ok(count)
}
