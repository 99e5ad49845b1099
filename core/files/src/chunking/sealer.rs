//! Gives chunks their keys, and encrypts them.
//!
//! The key of a chunk is a keyed hash of its content. Such a key never meets other content, so the nonce can be fixed, and equal
//! content under one secret gives equal chunks. Source: M. Bellare, S. Keelveedhi and T. Ristenpart, "Message-Locked Encryption
//! and Secure Deduplication", Eurocrypt 2013.

use ring::aead::NONCE_LEN;
use seedbed_contract::{Blob, BlobId};
use serde::Serialize;
use smallvec::SmallVec;

use super::{ChunkingError, Descriptor, PARTS_MAX, Position};
use crate::cipher::{self, Purpose};
use crate::{Command, Entry};

const FIXED_NONCE: [u8; NONCE_LEN] = [0; NONCE_LEN];

/// Whether a chunk has its key from its content, so that a later upload may bring the same one.
pub(crate) fn has_fixed_nonce(chunk: &Blob) -> bool {
    chunk.bytes().is_some_and(|bytes| bytes.ends_with(&FIXED_NONCE))
}

/// Encrypts or decrypts the ID of a synthetic part. So, as with bytes, two chunks are equal only if their keys are.
pub(crate) fn masked(key: &[u8; 32], index: u32, id: BlobId) -> BlobId {
    let mask = blake3::keyed_hash(key, &index.to_le_bytes());
    BlobId(std::array::from_fn(|place| id.0[place] ^ mask.as_bytes()[place]))
}

/// A chunk of a simulated file.
#[derive(Debug)]
pub(crate) struct SimulatedChunk {
    /// Stands for its content.
    pub(crate) id: BlobId,
    pub(crate) length: u32,
    /// They follow from the ID. None for a synthetic chunk.
    pub(crate) bytes: Option<Vec<u8>>,
}

/// The content of a chunk.
#[derive(Debug)]
enum Plaintext {
    Bytes(Vec<u8>),
    Simulated(SimulatedChunk),
}

impl Plaintext {
    const fn length(&self) -> u32 {
        match self {
            Self::Bytes(bytes) => bytes.len() as u32,
            Self::Simulated(chunk) => chunk.length,
        }
    }

    fn key(&self, secret: &[u8; 32]) -> [u8; 32] {
        match self {
            Self::Bytes(bytes) => blake3::keyed_hash(secret, bytes).into(),
            Self::Simulated(chunk) => blake3::keyed_hash(secret, &chunk.id.0).into(),
        }
    }

    fn seal(self, key: &[u8; 32]) -> Option<Blob> {
        match self {
            Self::Bytes(bytes) | Self::Simulated(SimulatedChunk { bytes: Some(bytes), .. }) => {
                cipher::seal(key, Purpose::Part(0), FIXED_NONCE, bytes).map(Blob::from_bytes)
            }
            Self::Simulated(chunk) => Some(Blob::synthetic(masked(key, 0, chunk.id), chunk.length.into())),
        }
    }
}

/// Gives the chunks of one upload their keys and descriptors, in their order.
#[derive(Clone, Debug, Serialize)]
pub struct Sealer {
    /// That of the file's scope; none without deduplication.
    shared_secret: Option<[u8; 32]>,
    file_key: [u8; 32],
    upload: u64,
    position: Position,
}

impl Sealer {
    pub(super) const fn new(
        shared_secret: Option<[u8; 32]>,
        file_key: [u8; 32],
        upload: u64,
        position: Position,
    ) -> Self {
        Self { shared_secret, file_key, upload, position }
    }

    /// Whether a chunk is from a sealer or a [`SingleChunk`], so that releases without chunkers may misread its catalogue.
    #[must_use]
    pub fn has_made(chunk: &Blob) -> bool {
        has_fixed_nonce(chunk)
    }

    /// Where the next chunk begins.
    #[must_use]
    pub const fn position(&self) -> Position {
        self.position
    }

    /// Takes the next chunk.
    ///
    /// # Errors
    /// If the upload has the maximum number of parts already.
    pub fn add(&mut self, content: &[u8]) -> Result<KeyedChunk, ChunkingError> {
        let mut bytes = Vec::with_capacity(content.len() + cipher::OVERHEAD);
        bytes.extend_from_slice(content);
        self.add_plaintext(Plaintext::Bytes(bytes))
    }

    /// The same for a simulated file.
    pub(crate) fn add_simulated(&mut self, content: SimulatedChunk) -> Result<KeyedChunk, ChunkingError> {
        self.add_plaintext(Plaintext::Simulated(content))
    }

    fn add_plaintext(&mut self, content: Plaintext) -> Result<KeyedChunk, ChunkingError> {
        let Position { index, offset, .. } = self.position;
        if index >= PARTS_MAX {
            return Err(ChunkingError::TooManyChunks);
        }
        let key = content.key(&self.shared_secret.unwrap_or_else(|| self.private_secret()));
        let length = content.length();
        self.position = self.position.after(&key, length);
        let descriptor = Descriptor {
            offset,
            length,
            key,
            running_hash: self.position.running_hash,
            subtrees: SmallVec::new(),
        };
        Ok(KeyedChunk { descriptor, content, file_key: self.file_key, upload: self.upload, index })
    }

    /// The secret of the next part alone. The segments of a multipart object have one file key, but each has its own upload.
    fn private_secret(&self) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_derive_key("seedbed chunk of one part 1");
        hasher
            .update(&self.file_key)
            .update(&self.upload.to_le_bytes())
            .update(&self.position.index.to_le_bytes());
        hasher.finalize().into()
    }
}

/// A chunk with its key. Several can be sealed at the same time.
#[derive(Debug)]
pub struct KeyedChunk {
    /// A gateway may add its `subtrees`.
    pub descriptor: Descriptor,
    content: Plaintext,
    file_key: [u8; 32],
    upload: u64,
    index: u32,
}

impl KeyedChunk {
    /// The command that appends it to its upload. The nonce is for the descriptor, and must be random.
    #[must_use]
    pub fn seal(self, nonce: [u8; NONCE_LEN]) -> Option<Command> {
        let Self { descriptor, content, file_key, upload, index } = self;
        let chunk = content.seal(&descriptor.key)?;
        let size = descriptor.length;
        let checksum = descriptor.seal(&file_key, index, nonce)?;
        Some(Command::Write(Box::new(Entry::Append { upload, index, size, checksum, chunk: None }), chunk))
    }
}

/// Seals a file that is one chunk. Its entry has no place for a descriptor, so the chunk's key becomes the file key.
#[derive(Clone, Copy, Debug)]
pub struct SingleChunk {
    shared_secret: [u8; 32],
}

impl SingleChunk {
    pub(super) const fn new(shared_secret: [u8; 32]) -> Self {
        Self { shared_secret }
    }

    /// The file key, and the chunk.
    #[must_use]
    pub fn seal(self, content: Vec<u8>) -> Option<([u8; 32], Blob)> {
        self.seal_plaintext(Plaintext::Bytes(content))
    }

    /// The same for a simulated file.
    pub(crate) fn seal_simulated(self, content: SimulatedChunk) -> Option<([u8; 32], Blob)> {
        self.seal_plaintext(Plaintext::Simulated(content))
    }

    fn seal_plaintext(self, content: Plaintext) -> Option<([u8; 32], Blob)> {
        let key = content.key(&self.shared_secret);
        Some((key, content.seal(&key)?))
    }
}
