//! Blobs: large pieces of data, stored under their hash and sent with messages.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// The name of a blob: the BLAKE3 hash of its bytes. A synthetic blob may have any unique name.
#[derive(Clone, Copy, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(transparent)]
pub struct BlobId(pub [u8; 32]);

/// The order of the bytes. Two hashes are nearly always equal or differ in their first word, and neither case calls `memcmp`.
impl Ord for BlobId {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let first = |id: &Self| u64::from_be_bytes(id.0.as_chunks().0[0]);
        first(self)
            .cmp(&first(other))
            .then_with(|| if self == other { Ordering::Equal } else { self.0.cmp(&other.0) })
    }
}

impl PartialOrd for BlobId {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Debug for BlobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0[..6].iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

/// A large, immutable piece of data. A clone shares the bytes.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(transparent)]
pub struct Blob(Arc<Content>);

#[derive(Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
struct Content {
    id: BlobId,
    length: u64,
    bytes: Option<Bytes>,
}

impl Blob {
    /// Makes a blob of these bytes, and computes its hash.
    #[must_use]
    pub fn new(bytes: impl Into<Box<[u8]>>) -> Self {
        Self::from_bytes(Bytes::from(bytes.into()))
    }

    /// Like [`new`](Self::new), but without a copy.
    #[must_use]
    pub fn from_bytes(bytes: Bytes) -> Self {
        Self::shared(BlobId(*blake3::hash(&bytes).as_bytes()), bytes)
    }

    /// Makes a blob that has a length and a name but no bytes, so that a simulation can hold petabytes.
    #[must_use]
    pub fn synthetic(id: BlobId, length: u64) -> Self {
        Self(Arc::new(Content { id, length, bytes: None }))
    }

    /// Makes a blob of bytes that came with a hash, for example over the network. This does not check the
    /// hash: [`is_intact`](Self::is_intact) does.
    #[must_use]
    pub fn claimed(id: BlobId, bytes: impl Into<Box<[u8]>>) -> Self {
        Self::shared(id, Bytes::from(bytes.into()))
    }

    /// Like [`claimed`](Self::claimed), but without a copy. If the bytes are part of a larger buffer, the
    /// blob keeps all of that buffer in memory.
    #[must_use]
    pub fn shared(id: BlobId, bytes: Bytes) -> Self {
        Self(Arc::new(Content { id, length: bytes.len() as u64, bytes: Some(bytes) }))
    }

    /// The blob's hash, as given when it was made. [`is_intact`](Self::is_intact) checks it.
    #[must_use]
    pub fn id(&self) -> BlobId {
        self.0.id
    }

    /// The length of the blob in bytes.
    #[must_use]
    pub fn length(&self) -> u64 {
        self.0.length
    }

    /// The bytes of the blob, or `None` if it is synthetic.
    #[must_use]
    pub fn bytes(&self) -> Option<&[u8]> {
        self.0.bytes.as_deref()
    }

    /// Returns the bytes of the blob without a copy, or `None` if it is synthetic. They are unshared if this was the last clone of
    /// the blob.
    #[must_use]
    pub fn into_bytes(self) -> Option<Bytes> {
        self.0.bytes.clone()
    }

    /// Returns true if the blob's bytes have its hash, or if it is synthetic.
    #[must_use]
    pub fn is_intact(&self) -> bool {
        self.bytes().is_none_or(|bytes| blake3::hash(bytes).as_bytes() == &self.id().0)
    }
}

/// Marks the records and blobs of each protocol in a node: 0 for the node's own protocol, another number for
/// each protocol that it embeds. So each protocol has its own part of the log.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Tag(pub u32);

/// What a disk really has of a blob.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum BlobState {
    /// Nothing that would survive a crash.
    Absent,
    /// Other bytes than were written.
    Damaged,
    /// The blob.
    Intact,
}

/// The result of storing or loading a blob.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum BlobInput {
    /// The blob is on disk, and survives a crash.
    Stored {
        /// The protocol that asked.
        tag: Tag,
        /// The hash of the blob.
        id: BlobId,
    },
    /// The disk is full, so the blob was not stored.
    Refused {
        /// The protocol that asked.
        tag: Tag,
        /// The hash of the blob.
        id: BlobId,
    },
    /// The blob was loaded.
    Loaded {
        /// The protocol that asked.
        tag: Tag,
        /// The blob with its bytes.
        blob: Blob,
    },
    /// The node has no such blob: it never stored it, or it deleted or lost it.
    Missing {
        /// The protocol that asked.
        tag: Tag,
        /// The hash of the blob.
        id: BlobId,
    },
    /// The blob's bytes on the disk do not match its hash.
    Damaged {
        /// The protocol that asked.
        tag: Tag,
        /// The hash of the blob.
        id: BlobId,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blob_is_addressed_by_its_content() {
        let (one, same, other) = (Blob::new(*b"abc"), Blob::new(*b"abc"), Blob::new(*b"abd"));
        assert_eq!(one.id(), same.id());
        assert_ne!(one.id(), other.id());
        assert!(one.is_intact());
        assert_eq!((one.length(), one.bytes()), (3, Some(&b"abc"[..])));
    }

    #[test]
    fn a_blob_is_read_as_it_was_written() {
        for blob in [Blob::new(*b"abc"), Blob::new(*b""), Blob::synthetic(BlobId([7; 32]), 1 << 50)] {
            let bytes = postcard::to_vec(&blob).unwrap();
            let as_numbers = (blob.id(), blob.length(), blob.bytes().map(<[u8]>::to_vec));
            assert_eq!(bytes, postcard::to_vec(&as_numbers).unwrap());
            assert_eq!(postcard::from_bytes::<Blob>(&bytes).unwrap(), blob);
            let text = serde_json::to_string(&blob).unwrap();
            assert_eq!(serde_json::from_str::<Blob>(&text).unwrap(), blob);
        }
    }

    #[test]
    fn a_forged_address_is_seen() {
        let forged = Blob::claimed(BlobId([7; 32]), [1]);
        assert!(!forged.is_intact());
        assert!(Blob::synthetic(BlobId([7; 32]), 1 << 50).is_intact());
    }
}
