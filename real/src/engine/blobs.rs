//! The blobs of real nodes, as probes and jobs see them.
//!
//! A deployed node may pack its blobs. If `[disk]` or a fault must reach them, each is a file of the node's store instead, with a sync
//! of its own.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Blob, BlobId, BlobState, NodeId, Store, Subject};
use seedbed_sim::DiskModel;
use seedbed_sim::fault::Generator;
use seedbed_transport::host::JobRunner;
use seedbed_transport::store::StoreError;
use seedbed_transport::store::log::{blob_ids, read_blob};

use super::machine::OnFailure;

/// Probes see the bytes of blobs up to this length.
const SHOWN_MAX: u64 = 128 << 10;

/// Whether nothing in a scenario can concern the blobs on a disk.
pub(super) fn can_pack(faults: &[Generator], disk: &DiskModel) -> bool {
    faults.is_empty() && *disk == DiskModel::default()
}

/// What a step has done with a blob, or has learned of it.
#[derive(Debug)]
pub(super) enum BlobChange {
    /// It is on its way to the disk.
    Written(Blob),
    Synced(BlobId),
    Gone(BlobId),
}

/// The disk of one node. The real one is ahead of what a probe has observed, so this follows the steps instead.
#[derive(Default)]
pub(super) struct DiskView {
    synced: OrderedSet<BlobId>,
    shown: OrderedMap<BlobId, Blob>,
    /// Whether a fault has emptied it since its node last started.
    pub(super) is_replaced: bool,
}

impl DiskView {
    pub(super) fn apply(&mut self, change: BlobChange) {
        match change {
            BlobChange::Written(blob) if blob.length() <= SHOWN_MAX => _ = self.shown.insert(blob.id(), blob),
            BlobChange::Written(_) => {}
            BlobChange::Synced(id) => _ = self.synced.insert(id),
            BlobChange::Gone(id) => {
                self.synced.remove(&id);
                self.shown.remove(&id);
            }
        }
    }

    /// Looks at a store that has been closed: the node's last writes and deletions may or may not have reached it.
    pub(super) fn read(&mut self, store: &Path) -> Result<(), StoreError> {
        self.synced = blob_ids(store)?.into_iter().collect();
        self.shown.retain(|id, _| self.synced.contains(id));
        Ok(())
    }

    pub(super) fn state(&self, id: BlobId) -> BlobState {
        if self.synced.contains(&id) { BlobState::Intact } else { BlobState::Absent }
    }

    pub(super) fn bytes(&self, id: BlobId) -> Option<&[u8]> {
        self.shown.get(&id)?.bytes()
    }
}

/// Lets the jobs of a node list the blobs of its store, if its protocol expects a pack.
pub(super) fn with_listing<P: Subject>(
    jobs: JobRunner<P>,
    folder: PathBuf,
    node: NodeId,
    on_failure: OnFailure,
) -> JobRunner<P> {
    if !P::PACKS_BLOBS {
        return jobs;
    }
    JobRunner::none().with("perform", move |config, job, store| {
        jobs.perform(config, job, &Listed { store, folder: &folder, node, on_failure: &on_failure })
    })
}

struct Listed<'a> {
    store: &'a dyn Store,
    folder: &'a Path,
    node: NodeId,
    on_failure: &'a OnFailure,
}

impl Listed<'_> {
    /// Tells the run of an error of the machine. A file that the node or a fault has just removed or damaged is none.
    fn watch<T>(&self, result: Result<T, StoreError>) -> Option<T> {
        if let Err(failure @ StoreError::Failed { error, .. }) = &result
            && error.kind() != ErrorKind::NotFound
        {
            (self.on_failure)(self.node, format!("cannot list its blobs: {failure}"));
        }
        result.ok()
    }
}

impl Store for Listed<'_> {
    fn blob(&self, id: BlobId) -> Option<Blob> {
        self.store.blob(id)
    }

    fn is_cancelled(&self) -> bool {
        self.store.is_cancelled()
    }

    fn list(&self, after: Option<BlobId>, limit: usize) -> Option<Vec<(BlobId, u64)>> {
        if let Some(packed) = self.store.list(after, limit) {
            return Some(packed);
        }
        let ids: OrderedSet<BlobId> =
            self.watch(blob_ids(self.folder))?.into_iter().filter(|id| Some(*id) > after).collect();
        let with_length = |id| Some((id, self.watch(read_blob(self.folder, id))??.length()));
        Some(ids.into_iter().filter_map(with_length).take(limit).collect())
    }
}
