//! The content of a simulated file as a list of hashes, and how bytes become such a list.

use std::io::Read;
use std::sync::{Arc, PoisonError};

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Blob, BlobId};

use crate::chunking::{Chunking, ChunkingError, PARTS_MAX};
use crate::{CHUNK, INLINE_MAX};

/// With 128 bits, no two chunks of an experiment have the same hash by chance.
pub(super) const HASH_BYTES: usize = 16;
/// Most files are shorter, and then take one read.
const FIRST_READ: usize = 64 << 10;
/// The maximum number of chunks of generated files that are remembered.
const REMEMBERED_MAX: usize = 1 << 20;

/// One chunk of a file, or all of a file that the catalogue holds itself.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Piece {
    pub(crate) hash: [u8; HASH_BYTES],
    /// The bytes of the file up to its end.
    pub(crate) end: u64,
}

/// All of a file. There is at least one piece.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Pieces(Arc<[Piece]>);

impl Piece {
    pub(crate) fn new(hash: blake3::Hash, end: u64) -> Self {
        Self { hash: hash.as_bytes().as_chunks().0[0], end }
    }
}

impl Pieces {
    pub(crate) fn new(pieces: Vec<Piece>) -> Self {
        debug_assert!(!pieces.is_empty(), "an empty file has an empty piece");
        Self(pieces.into())
    }

    /// Cuts all that `source` has, as a gateway does. The error is a clause.
    pub(crate) fn cut(chunking: Option<&Chunking>, source: &mut dyn Read) -> Result<Self, String> {
        let mut portion = Vec::with_capacity(FIRST_READ);
        let mut read_portion = |portion: &mut Vec<u8>| {
            portion.clear();
            let length = source.take(CHUNK as u64).read_to_end(portion).map_err(|error| error.to_string())?;
            Ok::<bool, String>(length < CHUNK)
        };
        let mut is_end = read_portion(&mut portion)?;
        if portion.len() <= INLINE_MAX {
            return Ok(Self::new(vec![Piece::new(blake3::hash(&portion), portion.len() as u64)]));
        }
        let mut cutter = chunking.unwrap_or(&Chunking::default()).cutter(0);
        let mut pieces = Vec::new();
        loop {
            cutter.push(&portion);
            while let Some(chunk) = cutter.next_chunk(is_end).map_err(|error| error.to_string())? {
                let hash = blake3::hash(chunk);
                pieces.push(Piece::new(hash, cutter.offset()));
            }
            if pieces.len() > PARTS_MAX as usize {
                return Err(ChunkingError::TooManyChunks.to_string());
            }
            if is_end {
                return Ok(Self::new(pieces));
            }
            is_end = read_portion(&mut portion)?;
        }
    }

    pub(crate) fn count(&self) -> u32 {
        self.0.len() as u32
    }

    pub(crate) fn size(&self) -> u64 {
        self.offset(self.count())
    }

    /// The bytes before a piece.
    pub(crate) fn offset(&self, index: u32) -> u64 {
        self.0[..index as usize].last().map_or(0, |before| before.end)
    }

    /// The number of pieces that end at this offset or earlier.
    pub(crate) fn count_until(&self, offset: u64) -> u32 {
        self.0.partition_point(|piece| piece.end <= offset) as u32
    }

    /// A piece without its bytes. Equal content gives equal blobs.
    pub(crate) fn blob(&self, index: u32) -> Blob {
        let piece = self.0[index as usize];
        Blob::synthetic(BlobId(blake3::hash(&piece.hash).into()), piece.end - self.offset(index))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Piece> {
        self.0.iter()
    }

    /// Stands for the whole content.
    pub(super) fn hash(&self) -> blake3::Hash {
        let mut hasher = blake3::Hasher::new();
        self.iter().for_each(|piece| _ = hasher.update(&piece.hash));
        hasher.finalize()
    }
}

/// Cuts bytes that a run has generated.
///
/// # Panics
/// If the chunker fails, which ends the run as the failure of any other policy does.
pub(super) fn cut_in_run(chunking: Option<&Chunking>, mut source: impl Read) -> Pieces {
    Pieces::cut(chunking, &mut source).unwrap_or_else(|error| panic!("{error}"))
}

/// The files of workloads with `sizes`, if a chunker or deduplication is chosen. Their bytes are random, and follow from their
/// seeds. Gateways and the probe all ask for the same files, so this remembers the answers. No result depends on that.
#[derive(Debug, Default)]
#[expect(clippy::disallowed_types, reason = "the runs of an experiment share their configuration")]
pub(crate) struct Generated(std::sync::Mutex<Remembered>);

#[derive(Debug, Default)]
struct Remembered {
    /// By seed and size.
    files: OrderedMap<(u64, u64), Pieces>,
    pieces: usize,
}

impl Generated {
    /// A chunker needs the bytes of a file, which one step generates and cuts.
    pub(crate) const SIZE_MAX: Bytes = Bytes(1 << 30);

    /// The bytes of a file.
    pub(crate) fn bytes(seed: u64, size: u64) -> impl Read {
        RandomBytes(blake3::Hasher::new().update(&seed.to_le_bytes()).finalize_xof()).take(size)
    }

    pub(crate) fn pieces(&self, chunking: &Chunking, seed: u64, size: u64) -> Pieces {
        if chunking.chunker().is_none() {
            return whole_mebibytes(seed, size);
        }
        let remembered = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = remembered().files.get(&(seed, size)) {
            return known.clone();
        }
        // Without the lock, because a chunker may be slow, or may fail.
        let pieces = cut_in_run(Some(chunking), Self::bytes(seed, size));
        let mut remembered = remembered();
        if remembered.pieces > REMEMBERED_MAX {
            *remembered = Remembered::default();
        }
        remembered.pieces += pieces.count() as usize;
        remembered.files.insert((seed, size), pieces.clone());
        pieces
    }
}

/// Without a chunker, the cuts do not depend on the bytes, so none are generated.
fn whole_mebibytes(seed: u64, size: u64) -> Pieces {
    let piece = |index: u64| {
        let end = size.min((index + 1) * CHUNK as u64);
        Piece::new(blake3::hash([seed, index, end].map(u64::to_le_bytes).as_flattened()), end)
    };
    Pieces::new((0..size.div_ceil(CHUNK as u64).max(1)).map(piece).collect())
}

struct RandomBytes(blake3::OutputReader);

impl Read for RandomBytes {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        self.0.fill(buffer);
        Ok(buffer.len())
    }
}
