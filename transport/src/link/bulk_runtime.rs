//! A thread for bulk transfers.
//!
//! Encrypting a blob occupies a core for some hundred microseconds. Two lanes keep blobs from delaying a heartbeat on a connection, and
//! this thread does the same for the node's threads. It has normal priority: writes wait for the data that it carries, and with a lower
//! priority a busy machine would starve it.

use std::io;

use tokio::runtime::{Builder, Handle, Runtime};

/// A runtime with one thread, for [`Config::bulk_runtime`](super::Config::bulk_runtime). Dropping it cancels all its tasks.
#[derive(Debug)]
pub struct BulkRuntime(Option<Runtime>);

impl BulkRuntime {
    /// Starts the thread.
    ///
    /// # Errors
    /// If the operating system cannot provide the runtime's resources.
    pub fn start() -> io::Result<Self> {
        let mut builder = Builder::new_multi_thread();
        builder.worker_threads(1).thread_name("bulk").enable_all();
        Ok(Self(Some(builder.build()?)))
    }

    /// The handle with which bulk tasks are spawned on this runtime.
    #[must_use]
    pub fn handle(&self) -> Option<Handle> {
        self.0.as_ref().map(|runtime| runtime.handle().clone())
    }
}

impl Drop for BulkRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
