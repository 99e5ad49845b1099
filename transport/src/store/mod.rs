//! A node's durable storage: records and blobs that survive `kill -9`.

pub mod activity;
pub mod faulty;
mod files;
pub mod log;
pub mod memory;
pub mod pack;
mod record_sizes;
mod unsynced;

use std::path::PathBuf;

use seedbed_contract::{Blob, BlobId, Life, Tag};

use self::record_sizes::{RecordSizes, record_size};
pub use self::unsynced::Loss;

/// A durable store. It blocks, so a host gives it a thread of its own.
pub trait Store: Send + 'static {
    /// Appends a record. It is durable after the next [`sync`](Self::sync).
    ///
    /// # Errors
    /// [`StoreError::Full`] leaves the store unchanged. After any other error, the store is unusable.
    fn append(&mut self, tag: Tag, record: &[u8]) -> Result<(), StoreError>;

    /// Replaces all records of a tag by these, atomically. Durable after the next [`sync`](Self::sync).
    ///
    /// # Errors
    /// As for [`append`](Self::append).
    fn checkpoint(&mut self, tag: Tag, records: &[Vec<u8>]) -> Result<(), StoreError>;

    /// Returns once everything written before is durable.
    ///
    /// # Errors
    /// [`StoreError::Full`] if the disk had no room after all, which discards all writes since the last sync. After any other
    /// error, it is unknown which writes are durable, and the life of the node is over.
    fn sync(&mut self) -> Result<(), StoreError>;

    /// Stores a blob under its content address; durable when this returns.
    ///
    /// # Errors
    /// As for [`append`](Self::append).
    fn put(&mut self, blob: &Blob) -> Result<(), StoreError>;

    /// Loads a blob. Returns `None` if the store does not have it.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if its content does not match its address.
    fn load(&mut self, id: BlobId) -> Result<Option<Blob>, StoreError>;

    /// Deletes a blob, if the store has it.
    ///
    /// # Errors
    /// If the disk fails.
    fn remove(&mut self, id: BlobId) -> Result<(), StoreError>;

    /// Takes the pack that keeps the blobs instead of this store, if there is one.
    fn take_pack(&mut self) -> Option<pack::Pack> {
        None
    }
}

/// A store that has just been opened, with its recovered records and the new life.
#[derive(Debug)]
pub struct OpenedStore<S> {
    /// The store, ready to be appended to.
    pub store: S,
    /// All records, oldest first.
    pub log: Vec<(Tag, Vec<u8>)>,
    /// The life that begins now: one more than the last, and durable already.
    pub life: Life,
}

/// An error of a store.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The disk or the store has no room. Nothing was written.
    #[error("the disk is full")]
    Full,
    /// A file is missing, or its content is not what was written. A damaged store never starts empty instead.
    #[error("{} is damaged: {what}", path.display())]
    Damaged {
        /// The damaged file.
        path: PathBuf,
        /// A description of the damage, and advice on what to do.
        what: String,
    },
    /// A file has the format of a later version, which this program cannot read.
    #[error("a later version of Seedbed wrote {}: start the node with that version", path.display())]
    Later {
        /// The file in the later format.
        path: PathBuf,
    },
    /// Another process has the store open.
    #[error("{} is in use by another process: stop that process first", path.display())]
    InUse {
        /// The folder of the store.
        path: PathBuf,
    },
    /// An I/O operation failed.
    #[error("{}: {error}", path.display())]
    Failed {
        /// The file or folder of the failed operation.
        path: PathBuf,
        /// The error of the operating system.
        error: std::io::Error,
    },
}
