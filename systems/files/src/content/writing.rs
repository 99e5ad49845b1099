//! Adds chunks to an upload, several at a time.

use std::time::Instant;

use seedbed_core_files::{Command, Entry, FileError, Reply};
use seedbed_core_log::Refusal;
use seedbed_transport::http::Problem;
use tokio::task::JoinSet;

use super::window::WRITES;
use super::{Api, TransferError, ask, compute, internal, refusal, submit};

/// Refuses an upload for which the node has no bandwidth, before it costs an entry of the log.
pub(crate) async fn admit(api: &Api) -> Result<(), TransferError> {
    if api.inspect(seedbed_core_files::Files::admits_upload).await? {
        Ok(())
    } else {
        Err(TransferError::Busy)
    }
}

/// The chunks of one request that are on their way to the store.
pub(crate) struct Appender {
    api: Api,
    /// Each returns the weight of its slot.
    writes: JoinSet<Result<usize, TransferError>>,
    /// The sum of those weights.
    under_way: usize,
}

impl Appender {
    pub(crate) fn new(api: &Api) -> Self {
        Self { api: api.clone(), writes: JoinSet::new(), under_way: 0 }
    }

    /// Waits for room, and sends the command that `seal` makes of a chunk of this length.
    pub(crate) async fn push(
        &mut self,
        length: usize,
        seal: impl FnOnce() -> Result<Command, Problem> + Send + 'static,
    ) -> Result<(), TransferError> {
        while let Some(done) = self.writes.try_join_next() {
            self.under_way -= done.map_err(internal)??;
        }
        let slot = loop {
            if let Some(slot) = WRITES.slot(length, self.under_way) {
                break slot;
            }
            if let Some(done) = self.writes.join_next().await {
                self.under_way -= done.map_err(internal)??;
            }
        };
        self.under_way += slot.weight();
        let api = self.api.clone();
        self.writes.spawn(async move {
            let command = compute(length, seal).await?;
            let began = Instant::now();
            match submit(&api, command).await? {
                Reply::Answer(_) => WRITES.adapt(began),
                Reply::Refused(FileError::Log(Refusal::Busy)) => return Err(TransferError::Busy),
                other => return Err(refusal(other).into()),
            }
            Ok(slot.weight())
        });
        Ok(())
    }

    /// Waits until the store has all chunks.
    pub(crate) async fn finish(mut self) -> Result<(), TransferError> {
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
