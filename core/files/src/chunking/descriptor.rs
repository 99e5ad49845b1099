//! What a reader must know of a part. The file key seals it, so it also binds a shared chunk to its place in the file.

use bytes::Bytes;
use ring::aead::NONCE_LEN;
use seedbed_contract::BlobId;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::CHUNK;
use crate::cipher::{self, Purpose};

/// Where the next chunk of an upload begins.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, Serialize)]
pub struct Position {
    /// The number of its part.
    pub index: u32,
    /// The bytes before it, in its file or segment.
    pub offset: u64,
    /// A hash of the keys of all chunks before it.
    pub(super) running_hash: [u8; 32],
}

impl Position {
    /// The position after a chunk that begins here.
    pub(super) fn after(self, key: &[u8; 32], length: u32) -> Self {
        Self {
            index: self.index + 1,
            offset: self.offset + u64::from(length),
            running_hash: blake3::keyed_hash(&self.running_hash, key).into(),
        }
    }
}

/// Describes a part that a [`Sealer`](super::Sealer) has made.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Descriptor {
    /// The bytes before the part, in its file or segment.
    pub offset: u64,
    /// Its bytes.
    pub length: u32,
    /// Opens its chunk, as `Purpose::Part(0)`.
    pub(super) key: [u8; 32],
    /// A hash of the keys of all chunks up to this one.
    pub(super) running_hash: [u8; 32],
    /// The BLAKE3 chaining value of each MiB of the file that ends in this part, if the gateway needs them. The last MiB may be short.
    pub subtrees: SmallVec<[u8; 32], 2>,
}

/// The stored form. Postcard begins it with the number of the variant.
#[derive(Deserialize, Serialize)]
enum Versioned {
    First(Descriptor),
}

impl Descriptor {
    pub(super) fn seal(self, file_key: &[u8; 32], index: u32, nonce: [u8; NONCE_LEN]) -> Option<Bytes> {
        let encoded = postcard::to_vec(&Versioned::First(self)).ok()?;
        debug_assert!(encoded.len() > blake3::OUT_LEN, "its length tells a descriptor from a chaining value");
        cipher::seal(file_key, Purpose::Checksum(index), nonce, encoded)
    }

    /// Opens the synthetic chunk of a simulated file.
    pub(crate) fn unmasked(&self, id: BlobId) -> BlobId {
        super::masked(&self.key, 0, id)
    }

    /// The position after this part, which has the number `index`.
    #[must_use]
    pub fn end(&self, index: u32) -> Position {
        Position {
            index: index + 1,
            offset: self.offset + u64::from(self.length),
            running_hash: self.running_hash,
        }
    }

    /// Whether its writer has seen the same chunks as those that lead to `position`. An upload keeps the first part of each number,
    /// which may be from a request with other content or another chunker.
    #[must_use]
    pub fn follows(&self, position: Position) -> bool {
        self.offset == position.offset && self.end(position.index) == position.after(&self.key, self.length)
    }
}

/// What the `checksum` of a part says.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum PartFormat {
    /// The part begins at a multiple of [`CHUNK`], and the file key opens its chunk.
    Aligned {
        /// Its BLAKE3 chaining value, if a REST upload has written it.
        subtree: Option<[u8; 32]>,
    },
    /// It has a descriptor.
    Described(Descriptor),
}

impl PartFormat {
    /// None if the checksum does not belong to this key and number, or has an unknown version.
    #[must_use]
    pub fn of(file_key: &[u8; 32], index: u32, checksum: &Bytes) -> Option<Self> {
        if checksum.is_empty() {
            return Some(Self::Aligned { subtree: None });
        }
        let opened = cipher::open(file_key, Purpose::Checksum(index), checksum.clone())?;
        if let Ok(subtree) = opened[..].try_into() {
            return Some(Self::Aligned { subtree: Some(subtree) });
        }
        let Versioned::First(descriptor) = postcard::from_bytes(&opened).ok()?;
        Some(Self::Described(descriptor))
    }

    /// The bytes before the part `index`, in its file or segment.
    #[must_use]
    pub fn offset(&self, index: u32) -> u64 {
        match self {
            Self::Aligned { .. } => u64::from(index) * CHUNK as u64,
            Self::Described(descriptor) => descriptor.offset,
        }
    }

    /// The bytes in the part `index` of a file or segment that has `size` bytes.
    #[must_use]
    pub fn length(&self, index: u32, size: u64) -> u64 {
        match self {
            Self::Aligned { .. } => size.saturating_sub(self.offset(index)).min(CHUNK as u64),
            Self::Described(descriptor) => descriptor.length.into(),
        }
    }

    /// Decrypts the chunk of the part `index`. None if it is not that part's chunk.
    #[must_use]
    pub fn open(&self, file_key: &[u8; 32], index: u32, sealed: Bytes) -> Option<Bytes> {
        match self {
            Self::Aligned { .. } => cipher::open(file_key, Purpose::Part(index), sealed),
            Self::Described(descriptor) => cipher::open(&descriptor.key, Purpose::Part(0), sealed)
                .filter(|content| content.len() == descriptor.length as usize),
        }
    }
}
