//! Simulated files, and their encryption.

use bytes::Bytes;
use ring::aead::NONCE_LEN;
use seedbed_contract::{Blob, BlobId, Dice};
use serde::Serialize;

use super::corpus::{Generated, Piece, Pieces};
use crate::chunking::{PartFormat, Position, Sealer, SimulatedChunk, masked};
use crate::cipher::{self, Purpose};
use crate::{CHUNK, Command, Config, Entry, FILE_MAX, FileError, Flaw, INLINE_MAX, Metadata};

/// Generated files up to this size have bytes. The chunks of longer ones have only names and lengths, except on the real engine.
const REAL_MAX: u64 = 16 << 10;
/// Simulated files have a cluster key of their own. The dice can repeat a nonce, so they must not draw one for a real key.
const CLUSTER_KEY: [u8; 32] = [0; 32];

/// A simulated file, as its client has it.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Content {
    pub(crate) seed: u64,
    pub(crate) size: u64,
    /// Its chunks, if other files may have equal ones. Otherwise, they have [`CHUNK`] bytes, and follow from the seed.
    #[serde(skip)]
    pieces: Option<Pieces>,
    #[serde(skip)]
    has_bytes: bool,
}

impl Content {
    /// Whether [`new`](Self::new) would have to generate and cut too many bytes. Workloads refuse such sizes, but a script can ask.
    pub(crate) fn is_too_large(config: &Config, seed: u64, size: u64) -> bool {
        let Some(chunking) = &config.chunking else { return false };
        let size_max = if chunking.chunker().is_some() { Generated::SIZE_MAX.0 } else { FILE_MAX };
        size > size_max && config.corpus.as_ref().is_none_or(|corpus| corpus.pieces(seed, size).is_none())
    }

    pub(crate) fn new(config: &Config, seed: u64, size: u64) -> Self {
        if let Some(pieces) = config.corpus.as_ref().and_then(|corpus| corpus.pieces(seed, size)) {
            // A short file may share its chunks with a long one, so these never have bytes.
            return Self { seed, size, pieces: Some(pieces), has_bytes: size <= INLINE_MAX as u64 };
        }
        let pieces = config.chunking.as_ref().map(|chunking| config.generated.pieces(chunking, seed, size));
        Self { pieces, ..Self::plain(seed, size) }
    }

    /// The content of a generated file in a store without a chunker or deduplication.
    pub(crate) const fn plain(seed: u64, size: u64) -> Self {
        Self { seed, size, pieces: None, has_bytes: size <= REAL_MAX }
    }

    /// Other content, of which only the first chunk may be used. That has the same length.
    pub(crate) fn garbled(&self, seed: u64) -> Self {
        let first = Piece::new(blake3::hash(&seed.to_le_bytes()), self.offset(1));
        Self { seed, pieces: self.pieces.as_ref().map(|_| Pieces::new(vec![first])), ..*self }
    }

    /// The number of its chunks: none if the catalogue holds it.
    pub(crate) fn chunks(&self) -> u32 {
        if self.size <= INLINE_MAX as u64 { 0 } else { self.chunks_until(self.size) }
    }

    /// The number of chunks before a cut.
    pub(crate) fn chunks_until(&self, offset: u64) -> u32 {
        self.pieces.as_ref().map_or(offset.div_ceil(CHUNK as u64) as u32, |pieces| pieces.count_until(offset))
    }

    /// The bytes before a chunk.
    pub(crate) fn offset(&self, index: u32) -> u64 {
        match &self.pieces {
            Some(pieces) => pieces.offset(index.min(pieces.count())),
            None => self.size.min(u64::from(index) * CHUNK as u64),
        }
    }

    /// How many of its chunks have the bytes of one of the largest, on average.
    pub(crate) fn chunks_per_mebibyte(&self) -> u32 {
        self.chunks().checked_div(self.size.div_ceil(CHUNK as u64) as u32).unwrap_or_default().max(1)
    }

    pub(crate) fn part(&self, index: u32) -> Blob {
        if let Some(pieces) = &self.pieces {
            let part = pieces.blob(index);
            return if self.has_bytes { Blob::new(filled(&part)) } else { part };
        }
        let mut hasher = blake3::Hasher::new();
        hasher.update([self.seed.to_le_bytes(), u64::from(index).to_le_bytes()].as_flattened());
        if !self.has_bytes {
            return Blob::synthetic(
                BlobId(hasher.finalize().into()),
                self.offset(index + 1) - self.offset(index),
            );
        }
        let mut bytes = vec![0; self.size as usize];
        hasher.finalize_xof().fill(&mut bytes);
        Blob::new(bytes)
    }

    /// What a right download returns.
    pub(crate) fn digest(&self) -> BlobId {
        (0..self.chunks().max(1)).fold(NOTHING, |digest, index| chained(digest, &self.part(index)))
    }
}

/// The digest of no parts.
pub(crate) const NOTHING: BlobId = BlobId([0; 32]);

pub(crate) fn chained(digest: BlobId, part: &Blob) -> BlobId {
    BlobId(blake3::keyed_hash(&digest.0, &part.id().0).into())
}

/// The bytes that stand for a synthetic part.
fn filled(part: &Blob) -> Vec<u8> {
    let mut bytes = vec![0; part.length() as usize];
    blake3::Hasher::new_keyed(&part.id().0).finalize_xof().fill(&mut bytes);
    bytes
}

/// A simulated file with its key, as a gateway has it.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Keyed {
    pub(crate) content: Content,
    key: Option<[u8; 32]>,
    /// See [`Config::has_real_bytes`]. Like the configuration, it is not part of a digest.
    #[serde(skip)]
    has_real_bytes: bool,
}

/// Where a chunk is in its file, and in its upload. The numbers differ in the later segments of a multipart upload.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct PartNumber {
    pub(crate) in_file: u32,
    pub(crate) in_upload: u32,
}

fn nonce(dice: &mut Dice<'_>) -> [u8; NONCE_LEN] {
    dice.secret().as_chunks().0[0]
}

fn seal(key: &[u8; 32], purpose: Purpose, bytes: Vec<u8>, dice: &mut Dice<'_>) -> Bytes {
    cipher::seal(key, purpose, nonce(dice), bytes).unwrap_or_default()
}

impl Keyed {
    pub(crate) fn new(content: Content, config: &Config, dice: &mut Dice<'_>) -> Self {
        Self {
            content,
            key: (config.parameters.flaw != Flaw::Unencrypted).then(|| dice.secret()),
            has_real_bytes: config.has_real_bytes,
        }
    }

    /// The envelope has the seed where that of a real file has the checksum.
    pub(crate) fn metadata(&self, dice: &mut Dice<'_>) -> Metadata {
        let secrets = self.content.seed.to_le_bytes().into_iter().chain(self.key.into_iter().flatten());
        let envelope = seal(&CLUSTER_KEY, Purpose::Envelope, secrets.collect(), dice);
        Metadata { size: self.content.size, envelope, ..Metadata::default() }
    }

    /// None for the file of a real gateway.
    pub(crate) fn of(metadata: &Metadata, config: &Config) -> Option<Self> {
        let secrets = cipher::open(&CLUSTER_KEY, Purpose::Envelope, metadata.envelope.clone())?;
        let (seed, key) = secrets.split_first_chunk()?;
        let content = Content::new(config, u64::from_le_bytes(*seed), metadata.size);
        Some(Self { content, key: key.try_into().ok(), has_real_bytes: false })
    }

    /// A part, with bytes if the engine needs them.
    fn plaintext(&self, index: u32) -> SimulatedChunk {
        let part = self.content.part(index);
        let bytes = part.bytes().map(Vec::from).or_else(|| self.has_real_bytes.then(|| filled(&part)));
        SimulatedChunk { id: part.id(), length: part.length() as u32, bytes }
    }

    /// A part without a descriptor, as the store gets it.
    pub(crate) fn sealed(&self, index: u32, dice: &mut Dice<'_>) -> Blob {
        let SimulatedChunk { id, length, bytes } = self.plaintext(index);
        match (bytes, self.key) {
            (Some(bytes), Some(key)) => Blob::from_bytes(seal(&key, Purpose::Part(index), bytes, dice)),
            (Some(bytes), None) => Blob::new(bytes),
            (None, _) => Blob::synthetic(self.mask(index, id), length.into()),
        }
    }

    /// Makes the name of a synthetic part depend on the file key, if other files may have the same part. Twice undoes it.
    fn mask(&self, index: u32, id: BlobId) -> BlobId {
        if self.content.pieces.is_some() { masked(&self.key.unwrap_or_default(), index, id) } else { id }
    }

    /// With deduplication, seals a file of one chunk. The chunk's key becomes that of the file.
    pub(crate) fn seal_single_chunk(&mut self, name: &str, config: &Config) -> Option<Blob> {
        let sealer = config.chunking.as_ref()?.single_chunk(&CLUSTER_KEY, name)?;
        let (key, chunk) = sealer.seal_simulated(self.plaintext(0))?;
        self.key = Some(key);
        Some(chunk)
    }

    /// What seals the chunks of a new upload, if they get descriptors.
    pub(crate) fn sealer(&self, name: &str, upload: u64, config: &Config) -> Option<Box<Sealer>> {
        let chunking = config.chunking.as_ref()?;
        // Only the deliberate bug `unencrypted` leaves a file without a key.
        let key = self.key.unwrap_or_default();
        Some(Box::new(chunking.sealer(&CLUSTER_KEY, name, key, upload, Position::default())))
    }

    /// The command that adds the next part to an upload.
    pub(crate) fn append(
        &self,
        upload: u64,
        number: PartNumber,
        sealer: Option<&mut Sealer>,
        dice: &mut Dice<'_>,
    ) -> Result<Command, FileError> {
        let PartNumber { in_file, in_upload } = number;
        if let Some(sealer) = sealer {
            debug_assert_eq!(sealer.position().index, in_upload, "parts are sealed in their order");
            let chunk = sealer.add_simulated(self.plaintext(in_file)).ok();
            return chunk.and_then(|chunk| chunk.seal(nonce(dice))).ok_or(FileError::Invalid);
        }
        let size = (self.content.offset(in_file + 1) - self.content.offset(in_file)) as u32;
        let entry = Entry::Append { upload, index: in_upload, size, checksum: Bytes::new(), chunk: None };
        Ok(Command::Write(Box::new(entry), self.sealed(in_file, dice)))
    }

    /// The content of a part with this `checksum`. None if the chunk does not belong there.
    pub(crate) fn open(&self, number: PartNumber, checksum: &Bytes, sealed: Blob) -> Option<Blob> {
        let index = number.in_file;
        let format = PartFormat::of(&self.key.unwrap_or_default(), number.in_upload, checksum)?;
        let Some(bytes) = sealed.clone().into_bytes() else {
            let id = match &format {
                PartFormat::Aligned { .. } => self.mask(index, sealed.id()),
                PartFormat::Described(descriptor) => descriptor.unmasked(sealed.id()),
            };
            return Some(Blob::synthetic(id, sealed.length()));
        };
        let bytes = match (&format, self.key) {
            (PartFormat::Aligned { .. }, None) => bytes,
            (_, key) => format.open(&key.unwrap_or_default(), index, bytes)?,
        };
        // The right bytes count as the synthetic part that they stand for, so a download has one digest on both engines.
        let synthetic = (!self.content.has_bytes).then(|| self.content.part(index));
        Some(
            synthetic
                .filter(|synthetic| bytes == filled(synthetic))
                .unwrap_or_else(|| Blob::from_bytes(bytes)),
        )
    }
}
