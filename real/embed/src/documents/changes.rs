//! The feed of changes of a collection.

use std::collections::VecDeque;

use seedbed_core_documents::replica::{Command, Replica};
use seedbed_core_documents::store::FeedItem;
use seedbed_transport::host::CommandError;
use serde::de::DeserializeOwned;

use super::{Collection, json, successful};
use crate::Error;
use crate::supervisor::Life;

/// Maximum number of changes that a feed holds.
const BATCH_MAX: u32 = 256;

/// The feed of a collection: see [`Collection::changes`].
///
/// It returns the latest state of each changed document, once that is on disk. A slow reader skips the states in between, and
/// delays no writer.
#[derive(Debug)]
pub struct Changes<T> {
    collection: Collection<T>,
    fetched: VecDeque<FeedItem>,
    /// The cursor after all fetched changes.
    after: Option<String>,
}

/// The new state of a document.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Change<T> {
    /// The ID of the document.
    pub id: String,
    /// Its content. None if it is deleted.
    pub value: Option<T>,
    /// Lets [`Collection::changes`] continue directly after this change. It is valid at this replica only, also after a restart.
    pub cursor: String,
}

impl<T> Changes<T> {
    /// Waits for the next change. It is cancel safe.
    ///
    /// # Errors
    /// - [`Error::Decode`] concerns one document. The next call continues after it.
    /// - [`Refusal::StaleToken`](crate::Refusal::StaleToken) if the cursor is from another replica, or older than the 10,000
    ///   deletions that the replica remembers. Discard what you have read, and begin again without a cursor.
    pub async fn next(&mut self) -> Result<Change<T>, Error>
    where
        T: DeserializeOwned,
    {
        loop {
            if let Some(item) = self.fetched.pop_front() {
                let id = item.name.unwrap_or_else(|| item.id.to_string());
                let document = item.state.and_then(|state| state.body(item.id));
                let value = document.map(|document| json::decode(&id, &document)).transpose()?;
                return Ok(Change { id, value, cursor: item.token });
            }
            let life = self.collection.lives.current().await?;
            // Subscribed before the fetch, so that no change falls between the two.
            let mut durable = life.view.durable();
            durable.mark_unchanged();
            self.fetch(&life).await?;
            if self.fetched.is_empty() {
                tokio::select! {
                    Ok(()) = durable.changed() => {}
                    next = self.collection.lives.after(&life) => drop(next?),
                }
            }
        }
    }

    pub(super) fn new(collection: Collection<T>, after: Option<&str>) -> Self {
        Self { collection, fetched: VecDeque::new(), after: after.map(Into::into) }
    }

    /// Fetches the next batch; nothing if the life is over.
    async fn fetch(&mut self, life: &Life) -> Result<(), Error> {
        let handle = life.handle::<Replica>();
        loop {
            let (name, after) = (self.collection.name.clone(), self.after.clone());
            // The store has a cursor for each change. The reply to `ReadChanges` has only that of the last one.
            let feed = handle.inspect(move |replica| {
                let store = replica.readable_store()?;
                store.changes(name.as_str(), after.as_deref(), BATCH_MAX).map(|feed| (feed, store.arrivals()))
            });
            let Some((feed, arrivals)) = feed.await.transpose()? else { return Ok(()) };
            if feed.changes.is_empty() {
                return Ok(());
            }
            // The store is ahead of the disk. The reply to any read waits until all earlier changes are synced or refused.
            match handle.command(Command::ReadSchema { collection: self.collection.name.clone() }).await {
                Err(CommandError::Ended) => return Ok(()),
                Err(CommandError::DiskFull) => continue,
                barrier => successful(barrier)?,
            };
            let is_durable =
                move |replica: &Replica| replica.readable_store().is_ok_and(|it| it.arrivals() >= arrivals);
            if handle.inspect(is_durable).await == Some(true) {
                self.fetched = feed.changes.into();
                self.after = Some(feed.next);
                return Ok(());
            }
        }
    }
}
