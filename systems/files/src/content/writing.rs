//! Adds chunks to an upload, several at a time.

use seedbed_core_files::{Command, Entry};
use seedbed_runtime::http::Problem;
use tokio::task::JoinSet;

use super::{Api, EXTRA_CHUNKS, WINDOW, ask, compute, internal};

/// The chunks of one request that are on their way to the store.
pub(crate) struct Appender {
    api: Api,
    writes: JoinSet<Result<(), Problem>>,
}

impl Appender {
    pub(crate) fn new(api: &Api) -> Self {
        Self { api: api.clone(), writes: JoinSet::new() }
    }

    /// Waits for room, and sends the command that `seal` makes of a chunk of this length.
    pub(crate) async fn push(
        &mut self,
        length: usize,
        seal: impl FnOnce() -> Result<Command, Problem> + Send + 'static,
    ) -> Result<(), Problem> {
        let mut extra = EXTRA_CHUNKS.try_acquire().ok();
        while (extra.is_none() || self.writes.len() >= WINDOW)
            && let Some(done) = self.writes.join_next().await
        {
            done.map_err(internal)??;
            extra = extra.or_else(|| EXTRA_CHUNKS.try_acquire().ok());
        }
        let api = self.api.clone();
        self.writes.spawn(async move {
            let _extra = extra;
            ask(&api, compute(length, seal).await?).await.map(drop)
        });
        Ok(())
    }

    /// Waits until the store has all chunks.
    pub(crate) async fn finish(mut self) -> Result<(), Problem> {
        while let Some(done) = self.writes.join_next().await {
            done.map_err(internal)??;
        }
        Ok(())
    }
}

/// Aborts an upload that nobody can resume, also if its client leaves.
pub(crate) struct Unfinished {
    api: Api,
    upload: Option<u64>,
}

impl Unfinished {
    pub(crate) fn new(api: &Api, upload: u64) -> Self {
        Self { api: api.clone(), upload: Some(upload) }
    }

    /// The upload has ended well.
    pub(crate) fn keep(mut self) {
        self.upload = None;
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        if let Some(upload) = self.upload.take() {
            let api = self.api.clone();
            tokio::spawn(async move { ask(&api, Entry::Abort(upload)).await });
        }
    }
}
