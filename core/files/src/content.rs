//! Simulated files, and their encryption.

use bytes::Bytes;
use seedbed_contract::{Blob, BlobId, Dice};
use serde::Serialize;

use super::cipher::{self, Purpose};
use super::{CHUNK, Config, Flaw, INLINE_MAX, Metadata};

/// Files up to this size have bytes. The chunks of longer ones have only names and lengths, except on the real engine.
const REAL_MAX: u64 = 16 << 10;
/// Simulated files have a cluster key of their own. The dice can repeat a nonce, so they must not draw one for a real key.
const CLUSTER_KEY: [u8; 32] = [0; 32];

/// A simulated file, as its client has it.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Content {
    pub(super) seed: u64,
    pub(super) size: u64,
}

impl Content {
    /// The number of its chunks: none if the catalogue holds it.
    pub(super) const fn chunks(self) -> u32 {
        if self.size <= INLINE_MAX as u64 { 0 } else { self.size.div_ceil(CHUNK as u64) as u32 }
    }

    pub(super) fn part(self, index: u32) -> Blob {
        let mut hasher = blake3::Hasher::new();
        hasher.update([self.seed.to_le_bytes(), u64::from(index).to_le_bytes()].as_flattened());
        if self.size > REAL_MAX {
            let length = (self.size - u64::from(index) * CHUNK as u64).min(CHUNK as u64);
            return Blob::synthetic(BlobId(hasher.finalize().into()), length);
        }
        let mut bytes = vec![0; self.size as usize];
        hasher.finalize_xof().fill(&mut bytes);
        Blob::new(bytes)
    }

    /// What a right download returns.
    pub(super) fn digest(self) -> BlobId {
        (0..self.chunks().max(1)).fold(NOTHING, |digest, index| chained(digest, &self.part(index)))
    }
}

/// The digest of no parts.
pub(super) const NOTHING: BlobId = BlobId([0; 32]);

pub(super) fn chained(digest: BlobId, part: &Blob) -> BlobId {
    BlobId(blake3::keyed_hash(&digest.0, &part.id().0).into())
}

/// The bytes that stand for a synthetic part on the real engine.
fn filled(part: &Blob) -> Vec<u8> {
    let mut bytes = vec![0; part.length() as usize];
    blake3::Hasher::new_keyed(&part.id().0).finalize_xof().fill(&mut bytes);
    bytes
}

/// A simulated file with its key, as a gateway has it.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Keyed {
    pub(super) content: Content,
    key: Option<[u8; 32]>,
    /// See [`Config::has_real_bytes`]. Like the configuration, it is not part of a digest.
    #[serde(skip)]
    has_real_bytes: bool,
}

fn seal(key: &[u8; 32], purpose: Purpose, bytes: Vec<u8>, dice: &mut Dice<'_>) -> Bytes {
    cipher::seal(key, purpose, dice.secret().as_chunks().0[0], bytes).unwrap_or_default()
}

impl Keyed {
    pub(super) fn new(content: Content, config: &Config, dice: &mut Dice<'_>) -> Self {
        Self {
            content,
            key: (config.parameters.flaw != Flaw::Unencrypted).then(|| dice.secret()),
            has_real_bytes: config.has_real_bytes,
        }
    }

    /// The envelope has the seed where that of a real file has the checksum.
    pub(super) fn metadata(self, dice: &mut Dice<'_>) -> Metadata {
        let secrets = self.content.seed.to_le_bytes().into_iter().chain(self.key.into_iter().flatten());
        let envelope = seal(&CLUSTER_KEY, Purpose::Envelope, secrets.collect(), dice);
        Metadata { size: self.content.size, envelope, ..Metadata::default() }
    }

    pub(super) fn of(metadata: &Metadata) -> Option<Self> {
        let secrets = cipher::open(&CLUSTER_KEY, Purpose::Envelope, metadata.envelope.clone())?;
        let (seed, key) = secrets.split_first_chunk()?;
        let content = Content { seed: u64::from_le_bytes(*seed), size: metadata.size };
        Some(Self { content, key: key.try_into().ok(), has_real_bytes: false })
    }

    /// A part, as the store gets it.
    pub(super) fn sealed(self, index: u32, dice: &mut Dice<'_>) -> Blob {
        let mut part = self.content.part(index);
        if self.has_real_bytes && part.bytes().is_none() {
            part = Blob::new(filled(&part));
        }
        match self.key.zip(part.bytes()) {
            Some((key, bytes)) => Blob::from_bytes(seal(&key, Purpose::Part(index), bytes.into(), dice)),
            None => part,
        }
    }

    pub(super) fn open(self, index: u32, sealed: Blob) -> Option<Blob> {
        let part = match self.key.zip(sealed.clone().into_bytes()) {
            Some((key, bytes)) => Blob::from_bytes(cipher::open(&key, Purpose::Part(index), bytes)?),
            None => sealed,
        };
        // The right bytes count as the synthetic part that they stand for, so a download has one digest on both engines.
        if self.content.size > REAL_MAX
            && let Some(bytes) = part.bytes()
        {
            let synthetic = self.content.part(index);
            if bytes == filled(&synthetic) {
                return Some(synthetic);
            }
        }
        Some(part)
    }
}
