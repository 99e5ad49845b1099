//! Stops the jobs of a paused node. Nobody can stop a thread from outside, so a job waits where it asks whether it is cancelled.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use seedbed_contract::{Blob, BlobId, Protocol, Store};
use seedbed_transport::host::JobRunner;

const POLL: Duration = Duration::from_millis(2);

/// Whether a node is paused. Its clones are the same flag.
#[derive(Clone, Default)]
pub(super) struct PauseFlag(Arc<AtomicBool>);

impl PauseFlag {
    pub(super) fn set(&self, is_paused: bool) {
        self.0.store(is_paused, Ordering::Relaxed);
    }

    pub(super) fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// The same jobs, which wait while the flag is set.
    pub(super) fn hold<P: Protocol>(self, jobs: JobRunner<P>) -> JobRunner<P> {
        JobRunner::none().with("perform", move |config, job, store| {
            jobs.perform(config, job, &Held { store, pause: &self })
        })
    }
}

struct Held<'a> {
    store: &'a dyn Store,
    pause: &'a PauseFlag,
}

impl Store for Held<'_> {
    fn blob(&self, id: BlobId) -> Option<Blob> {
        self.store.blob(id)
    }

    fn list(&self, after: Option<BlobId>, limit: usize) -> Option<Vec<(BlobId, u64)>> {
        self.store.list(after, limit)
    }

    fn room(&self) -> Option<u64> {
        self.store.room()
    }

    fn is_cancelled(&self) -> bool {
        while self.pause.is_set() && !self.store.is_cancelled() {
            std::thread::sleep(POLL);
        }
        self.store.is_cancelled()
    }
}
