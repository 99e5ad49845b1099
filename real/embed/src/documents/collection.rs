//! Reads and writes of the documents in one collection.

use std::fmt;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicU64, Ordering};

use seedbed_core_documents::replica::{Command, DocumentView, Reply};
use seedbed_core_documents::{DocumentId, Name, Pointer};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Changes, Query, json, read, write};
use crate::supervisor::Lives;
use crate::{Error, Refusal};

/// Documents of type `T`, which every replica can read and write, even offline: see [`Node::collection`](crate::Node::collection).
///
/// `T` must serialize as a JSON object of at most 1 MiB, without a field `_id`, NaN or infinities. An ID is a text of 1 to 512 bytes.
/// A write returns when a majority of the replicas has it on disk. If none can be reached, this replica takes it alone: see
/// [`unconfirmed_writes`](Self::unconfirmed_writes). Reads are local, so they may lack recent writes of other replicas: see
/// [`with_copies`](Self::with_copies).
///
/// # Errors
/// Each call can return [`Error::Refused`], [`Error::NoAnswer`] and [`Error::Stopped`], and each read [`Error::Decode`]. A write
/// whose future is dropped may still happen.
pub struct Collection<T> {
    pub(super) lives: Lives,
    pub(super) name: Name,
    /// `None` for the default.
    copies: Option<u32>,
    unconfirmed_writes: AtomicU64,
    values: PhantomData<fn(T) -> T>,
}

/// A document that a query has found.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Document<T> {
    /// Its ID.
    pub id: String,
    /// Its content.
    pub value: T,
}

impl<T> Collection<T> {
    /// The same collection, whose writes return when `copies` replicas have them on disk, this one included. With 1, they wait
    /// for no other replica.
    ///
    /// [`get`](Self::get) and [`siblings`](Self::siblings) then merge the states of `copies` replicas. If the numbers of a write and
    /// of a later read add up to more than all replicas, the read has that write. [`find`](Self::find) has no quorum, and returns an
    /// error with more than one copy. [`changes`](Self::changes) always follows this replica.
    ///
    /// If too few replicas answer, a read returns [`Error::NoQuorum`]. A write returns [`Error::FewerCopies`], and is not undone.
    /// If too many calls wait already, either returns [`Refusal::Busy`], and has no effect.
    #[must_use]
    pub fn with_copies(&self, copies: u32) -> Self {
        Self { copies: Some(copies), ..self.clone() }
    }

    /// The number of writes through this value that have returned `Ok`, although no majority had confirmed them. Such a write is on
    /// this replica's disk, and spreads later. But an earlier write of another replica may replace it.
    ///
    /// Each clone counts its own writes, from zero. To ask about one write, compare the numbers before and after it.
    #[must_use]
    pub fn unconfirmed_writes(&self) -> u64 {
        self.unconfirmed_writes.load(Ordering::Relaxed)
    }

    /// Adds a document under a new ID, which it returns. No other replica can choose the same one.
    pub async fn add(&self, value: &T) -> Result<String, Error>
    where
        T: Serialize,
    {
        let document = json::encode(value, None)?;
        match self.write(Command::AddDocument { collection: self.name.clone(), document }).await? {
            Reply::Written { id, .. } => Ok(id.to_string()),
            _ => Err(Error::unexpected_reply()),
        }
    }

    /// Creates a document, or replaces it as a whole.
    ///
    /// **Two puts of the same ID do not merge:** the later one wins, even for counters and sets. So create a shared document on
    /// one replica, and [`patch`](Self::patch) it on all. Or give each writer its own documents, as [`add`](Self::add) does.
    pub async fn put(&self, id: &str, value: &T) -> Result<(), Error>
    where
        T: Serialize,
    {
        let document = json::encode(value, Some(id))?;
        let collection = self.name.clone();
        self.write(Command::PutDocument { collection, id: parse_id(id)?, document, expected: None })
            .await
            .map(drop)
    }

    /// Changes the fields that a merge patch (RFC 7396) names; `null` removes one. Concurrent patches merge field by field.
    /// An enum with data must be [atomic](crate::Schema::atomic), or its old variant stays beside the new one.
    ///
    /// # Errors
    /// [`Refusal::NoSuchDocument`] if this replica lacks the document.
    pub async fn patch(&self, id: &str, patch: &impl Serialize) -> Result<(), Error> {
        let patch = json::encode(patch, None)?;
        let collection = self.name.clone();
        self.write(Command::UpdateDocument { collection, id: parse_id(id)?, patch, expected: None })
            .await
            .map(drop)
    }

    /// Deletes a document.
    ///
    /// # Errors
    /// [`Refusal::NoSuchDocument`] if this replica lacks the document. Other replicas may still have it.
    pub async fn delete(&self, id: &str) -> Result<(), Error> {
        let collection = self.name.clone();
        self.write(Command::DeleteDocument { collection, id: parse_id(id)?, expected: None }).await.map(drop)
    }

    /// Reads a document. None if this replica lacks it.
    pub async fn get(&self, id: &str) -> Result<Option<T>, Error>
    where
        T: DeserializeOwned,
    {
        let document = self.view(id).await?.and_then(|view| view.document);
        document.map(|document| json::decode(id, &document)).transpose()
    }

    /// The concurrent values of a [multi-value field](crate::Schema::multi_value). Empty if there is no conflict.
    pub async fn siblings<V: DeserializeOwned>(&self, id: &str, path: &str) -> Result<Vec<V>, Error> {
        let path: Pointer = path.parse().map_err(Error::invalid)?;
        let view = self.view(id).await?.ok_or(Refusal::NoSuchDocument)?;
        view.siblings
            .get(&path)
            .into_iter()
            .flatten()
            .map(|sibling| json::from_value(id, sibling.value()))
            .collect()
    }

    /// Returns all documents that match a query.
    ///
    /// A result of more than 1,000 documents or 4 MiB is read in pages, and is not a snapshot. If it is sorted, it can lack
    /// documents that change during the call.
    ///
    /// # Errors
    /// [`Error::Decode`] if any of them does not fit `T`. [`find_each`](Self::find_each) returns the others, too.
    pub async fn find(&self, query: &Query) -> Result<Vec<Document<T>>, Error>
    where
        T: DeserializeOwned,
    {
        self.find_each(query).await?.into_iter().collect()
    }

    /// Like [`find`](Self::find), but returns each document or its [`Error::Decode`], which has the ID. Both count for the limit.
    pub async fn find_each(&self, query: &Query) -> Result<Vec<Result<Document<T>, Error>>, Error>
    where
        T: DeserializeOwned,
    {
        if self.copies.is_some_and(|copies| copies != 1) {
            return Err(Error::invalid(
                "only a single document can be read from several replicas: call `find` without `with_copies`",
            ));
        }
        let limit = query.limit.unwrap_or(usize::MAX);
        let mut page = query.build()?;
        let mut views = Vec::new();
        while views.len() < limit {
            page.limit = u32::try_from(limit - views.len()).unwrap_or(u32::MAX);
            let command = Command::ReadCollection { collection: self.name.clone(), query: page.clone() };
            let Reply::Documents { documents, next, .. } = read(&self.lives, command).await? else {
                return Err(Error::unexpected_reply());
            };
            views.extend(documents);
            if next.is_none() {
                break;
            }
            page.after = next;
        }
        let decode = |view: DocumentView| {
            let id = view.key();
            let value = json::decode(&id, &view.document.ok_or_else(Error::unexpected_reply)?)?;
            Ok(Document { id, value })
        };
        Ok(views.into_iter().map(decode).collect())
    }

    /// Follows the changes of all replicas, as they arrive at this one.
    ///
    /// The feed continues after a [cursor](crate::Change::cursor). Without one, it begins with all present documents.
    #[must_use]
    pub fn changes(&self, after: Option<&str>) -> Changes<T> {
        Changes::new(self.clone(), after)
    }

    pub(super) const fn new(lives: Lives, name: Name) -> Self {
        Self { lives, name, copies: None, unconfirmed_writes: AtomicU64::new(0), values: PhantomData }
    }

    async fn view(&self, id: &str) -> Result<Option<DocumentView>, Error> {
        let command = Command::GetDocument { collection: self.name.clone(), id: parse_id(id)? };
        match read(&self.lives, self.with_quorum(command)?).await {
            Ok(Reply::Document(view)) => Ok(Some(view)),
            Ok(_) => Err(Error::unexpected_reply()),
            Err(Error::Refused(Refusal::NoSuchDocument)) => Ok(None),
            Err(Error::FewerCopies { confirmed, wanted }) => {
                Err(Error::NoQuorum { answered: confirmed, wanted })
            }
            Err(error) => Err(error),
        }
    }

    async fn write(&self, command: Command) -> Result<Reply, Error> {
        match write(&self.lives, self.with_quorum(command)?).await? {
            Reply::Unconfirmed(reply) => {
                self.unconfirmed_writes.fetch_add(1, Ordering::Relaxed);
                Ok(*reply)
            }
            reply => Ok(reply),
        }
    }

    fn with_quorum(&self, command: Command) -> Result<Command, Error> {
        match self.copies {
            None if !command.is_read() => Ok(Command::Majority(Box::new(command))),
            None | Some(1) => Ok(command),
            Some(0) => Err(Error::invalid("0 copies: expected at least 1")),
            Some(copies) => Ok(Command::WriteCopies { command: Box::new(command), copies }),
        }
    }
}

/// This is written by hand, because a derive would require `T: Clone`.
impl<T> Clone for Collection<T> {
    fn clone(&self) -> Self {
        Self { copies: self.copies, ..Self::new(self.lives.clone(), self.name.clone()) }
    }
}

impl<T> fmt::Debug for Collection<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Collection")
            .field("name", &self.name.as_str())
            .field("copies", &self.copies)
            .finish_non_exhaustive()
    }
}

fn parse_id(id: &str) -> Result<DocumentId, Refusal> {
    id.parse().map_err(|_| Refusal::BadId)
}
