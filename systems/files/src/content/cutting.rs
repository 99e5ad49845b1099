//! Brings content into an upload if the node has a chunker or deduplication. The core's module `chunking` cuts and seals it.

use bytes::Bytes;
use seedbed_contract::Blob;
use seedbed_core_files::cipher::Purpose;
use seedbed_core_files::{
    Chunking, ChunkingError, Cutter, INLINE_MAX, KeyedChunk, Position, Sealer, SingleChunk,
};
use seedbed_transport::http::Problem;

use super::crypto::{Key, random};
use super::subtrees::Subtrees;
use super::writing::Appender;
use super::{Api, TransferError, internal, on_thread};

/// The chunks that are cut before any of them is sent. It bounds the memory that a chunker with tiny chunks takes.
const BATCH_MAX: usize = 256;

/// An upload, and the place in it from which a request writes.
pub(crate) struct Destination<'a> {
    /// The name of the file, which decides its scope.
    pub(crate) name: &'a str,
    pub(crate) key: Key,
    pub(crate) upload: u64,
    pub(crate) position: Position,
    /// If the descriptors are to hold the checksum. It has seen the bytes before the position.
    pub(crate) subtrees: Option<Subtrees>,
}

/// Cuts the content of one request, and sends its chunks to the store.
pub(crate) struct CuttingAppender {
    appender: Appender,
    /// None while another thread has them.
    stages: Option<Box<Stages>>,
}

/// What sees the chunks in their order.
struct Stages {
    cutter: Cutter,
    sealer: Sealer,
    subtrees: Option<Subtrees>,
}

impl CuttingAppender {
    pub(crate) fn new(api: &Api, chunking: &Chunking, destination: Destination<'_>) -> Result<Self, Problem> {
        let Destination { name, key, upload, position, subtrees } = destination;
        let sealer = chunking.sealer(&Key::of_cluster(api)?.0, name, key.0, upload, position);
        let stages = Stages { cutter: chunking.cutter(position.offset), sealer, subtrees };
        Ok(Self { appender: Appender::new(api), stages: Some(Box::new(stages)) })
    }

    /// Takes the next bytes. `is_end` says that the file or segment ends with them.
    pub(crate) async fn push(&mut self, mut bytes: Bytes, is_end: bool) -> Result<(), TransferError> {
        loop {
            let mut stages = self.stages.take().ok_or_else(Problem::unexpected_reply)?;
            let added = std::mem::take(&mut bytes);
            let (batch, stages) = on_thread(move || (stages.next_batch(&added, is_end), stages)).await?;
            self.stages = Some(stages);
            let batch = batch?;
            let is_last_batch = batch.len() < BATCH_MAX;
            for chunk in batch {
                let length = chunk.descriptor.length as usize;
                self.appender.push(length, move || chunk.seal(random()?).ok_or_else(too_long)).await?;
            }
            if is_last_batch {
                return Ok(());
            }
        }
    }

    /// Waits until the store has all chunks. Returns the offset of the last cut; the bytes after it are dropped.
    pub(crate) async fn finish(self) -> Result<u64, TransferError> {
        self.appender.finish().await?;
        Ok(self.stages.ok_or_else(Problem::unexpected_reply)?.cutter.offset())
    }
}

impl Stages {
    fn next_batch(&mut self, added: &[u8], is_end: bool) -> Result<Vec<KeyedChunk>, ChunkingError> {
        self.cutter.push(added);
        let mut batch = Vec::new();
        while batch.len() < BATCH_MAX {
            let uncut = self.cutter.uncut();
            let Some(content) = self.cutter.next_chunk(is_end)? else { break };
            let mut chunk = self.sealer.add(content)?;
            if let Some(subtrees) = &mut self.subtrees {
                chunk.descriptor.subtrees = subtrees.add(content, is_end && content.len() == uncut).into();
            }
            batch.push(chunk);
        }
        Ok(batch)
    }
}

/// Whether a whole file of at most a MiB needs no upload, because one entry writes it.
pub(crate) async fn is_one_piece(api: &Api, content: &[u8]) -> Result<bool, TransferError> {
    let size = content.len();
    let Some(chunking) = api.config().chunking().filter(|it| size > INLINE_MAX && it.chunker().is_some())
    else {
        return Ok(true);
    };
    let mut cutter = chunking.cutter(0);
    cutter.push(content);
    let cut = move || cutter.next_chunk(true).map(|first| first.is_some_and(|first| first.len() == size));
    Ok(on_thread(cut).await??)
}

/// Seals a file of one piece.
pub(crate) enum PieceSealer {
    /// With its random key.
    Private(Key),
    Shared(SingleChunk),
}

impl PieceSealer {
    pub(crate) fn new(api: &Api, name: &str, key: Key, size: usize) -> Result<Self, Problem> {
        let Some(chunking) = api.config().chunking().filter(|_| size > INLINE_MAX) else {
            return Ok(Self::Private(key));
        };
        Ok(chunking.single_chunk(&Key::of_cluster(api)?.0, name).map_or(Self::Private(key), Self::Shared))
    }

    /// The file key, and the sealed content.
    pub(crate) fn seal(self, content: Vec<u8>) -> Result<(Key, Blob), Problem> {
        match self {
            Self::Private(key) => Ok((key, Blob::from_bytes(key.seal(Purpose::Part(0), content)?))),
            Self::Shared(single) => {
                single.seal(content).map(|(key, chunk)| (Key(key), chunk)).ok_or_else(too_long)
            }
        }
    }
}

fn too_long() -> Problem {
    internal("too long to encrypt")
}
