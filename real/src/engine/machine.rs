//! What a run needs of this machine, and how it learns that the machine has failed.
//!
//! To a node, a lack of sockets looks like a partition, and a full temporary folder like the fault `disk-full`. The checks would blame
//! the protocol for the consequences, so such an error ends the run without a verdict.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use seedbed_contract::{Blob, BlobId, NodeId, Tag};
use seedbed_transport::open_files::require_open_files;
use seedbed_transport::store::log::Log;
use seedbed_transport::store::pack::Pack;
use seedbed_transport::store::{OpenedStore, Store, StoreError};

/// Is told at which node the machine has failed, and how.
pub(super) type OnFailure = Arc<dyn Fn(NodeId, String) + Send + Sync>;

/// The open files that one run needs. Runs at the same time share the limit of the process.
pub(super) struct FileBudget(u64);

/// The sum of all budgets.
static RESERVED: Mutex<u64> = Mutex::new(0);

/// A node has a socket for each lane to each peer.
const FILES_PER_PEER: u64 = 2;
/// For its listener, its store and its recording.
const FILES_PER_NODE: u64 = 8;
/// For the runtime and the results.
const FILES_PER_RUN: u64 = 32;

impl FileBudget {
    /// Raises the limit of the process. Fails if it is still too low.
    pub(super) fn reserve(nodes: u32) -> io::Result<Self> {
        let nodes = u64::from(nodes);
        let files = FILES_PER_RUN + nodes * (FILES_PER_NODE + FILES_PER_PEER * nodes.saturating_sub(1));
        let mut reserved = RESERVED.lock().unwrap_or_else(PoisonError::into_inner);
        let others = if *reserved == 0 { "" } else { " beside the other runs of `--jobs`" };
        require_open_files(*reserved + files, &format!("{nodes} real nodes{others}"))?;
        *reserved += files;
        Ok(Self(files))
    }
}

impl Drop for FileBudget {
    fn drop(&mut self) {
        *RESERVED.lock().unwrap_or_else(PoisonError::into_inner) -= self.0;
    }
}

/// The store below the injected faults, whose errors are therefore the machine's.
pub(super) struct WatchedStore {
    store: Log,
    node: NodeId,
    on_failure: OnFailure,
}

impl WatchedStore {
    pub(super) fn around(opened: OpenedStore<Log>, node: NodeId, on_failure: OnFailure) -> OpenedStore<Self> {
        let OpenedStore { store, log, life } = opened;
        OpenedStore { store: Self { store, node, on_failure }, log, life }
    }

    fn watch<T>(
        &mut self,
        operation: impl FnOnce(&mut Log) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let result = operation(&mut self.store);
        if let Err(error @ (StoreError::Full | StoreError::Failed { .. })) = &result {
            (self.on_failure)(
                self.node,
                format!("cannot use its store in the temporary folder (TMPDIR): {error}"),
            );
        }
        result
    }
}

impl Store for WatchedStore {
    fn take_pack(&mut self) -> Option<Pack> {
        self.store.take_pack()
    }

    fn append(&mut self, tag: Tag, record: &[u8]) -> Result<(), StoreError> {
        self.watch(|store| store.append(tag, record))
    }

    fn checkpoint(&mut self, tag: Tag, records: &[Vec<u8>]) -> Result<(), StoreError> {
        self.watch(|store| store.checkpoint(tag, records))
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        self.watch(|store| store.sync())
    }

    fn put(&mut self, blob: &Blob) -> Result<(), StoreError> {
        self.watch(|store| store.put(blob))
    }

    fn load(&mut self, id: BlobId) -> Result<Option<Blob>, StoreError> {
        self.watch(|store| store.load(id))
    }

    fn remove(&mut self, id: BlobId) -> Result<(), StoreError> {
        self.watch(|store| store.remove(id))
    }
}
