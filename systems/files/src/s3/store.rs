//! Brings content into the store, from the body of a request or from another object.

use bytes::Bytes;
use seedbed_contract::Blob;
use seedbed_contract::users::Level;
use seedbed_core_files::cipher::{OVERHEAD, Purpose};
use seedbed_core_files::{Answer, CHUNK, Command, Condition, Entry, ObjectAnswer, ObjectEntry, Position};

use super::attributes::{Description, ObjectChecksum};
use super::body::{Digests, Hashers, Payload};
use super::checksum::{Algorithm, Kind};
use super::error::{Code, Error};
use super::{Call, Result, conditions};
use crate::content::compute;
use crate::content::crypto::Key;
use crate::content::cutting::{CuttingAppender, Destination, PieceSealer, is_one_piece};
use crate::content::reading::Reader;
use crate::content::writing::{Appender, Unfinished, admit};

/// The catalogue itself holds objects up to this length. Clients of S3 write many small objects, and each voter has the catalogue
/// in memory. So this is about the memory that the entry of a chunk would take. With a chunker or deduplication, S3 has
/// the limit of all other uploads instead, so that all store the same bytes.
const INLINE_MAX: usize = 512;
/// Maximum number of bytes that one request writes, as at Amazon.
const WRITTEN_MAX: u64 = 5 << 30;

/// Where content comes from.
pub(super) enum Origin {
    Body(Box<Payload>),
    Object(Box<Reader>),
}

/// Content that is on its way, in blocks of a MiB.
pub(super) struct Content {
    origin: Origin,
    /// Its bytes, if they are known, and those that have come.
    length: Option<u64>,
    taken: u64,
    rest: Bytes,
    /// None while another thread has them.
    hashers: Option<Box<AllHashers>>,
}

struct AllHashers {
    of_s3: Hashers,
    /// None for a segment.
    blake3: Option<blake3::Hasher>,
}

/// Content that has come whole, and is right.
pub(super) struct Verified {
    pub(super) size: u64,
    pub(super) digests: Digests,
    blake3: Option<blake3::Hash>,
}

/// An upload that has all its content. Dropping it aborts the upload.
pub(super) struct Uploaded {
    pub(super) id: u64,
    pub(super) verified: Verified,
    pub(super) unfinished: Unfinished,
}

impl Content {
    /// The content of a body. It gets a checksum of `algorithm` if the request names none.
    pub(super) fn of_body(payload: Payload, algorithm: Option<Algorithm>) -> Result<Self> {
        let (length, hashers) = (payload.length(), payload.hashers(algorithm));
        Self::new(Origin::Body(Box::new(payload)), length, hashers)
    }

    pub(super) fn of_object(reader: Reader, length: u64, algorithm: Option<Algorithm>) -> Result<Self> {
        Self::new(Origin::Object(Box::new(reader)), Some(length), Hashers::new(algorithm))
    }

    fn new(origin: Origin, length: Option<u64>, of_s3: Hashers) -> Result<Self> {
        check_size(length.unwrap_or_default())?;
        let hashers = Some(Box::new(AllHashers { of_s3, blake3: None }));
        Ok(Self { origin, length, taken: 0, rest: Bytes::new(), hashers })
    }

    async fn has_more(&mut self) -> Result<bool> {
        while self.rest.is_empty() {
            let next = match &mut self.origin {
                Origin::Body(payload) => payload.next().await?,
                Origin::Object(reader) => reader.next().await?,
            };
            let Some(bytes) = next else { return Ok(false) };
            self.rest = bytes;
        }
        Ok(true)
    }

    /// The next MiB, which is short or empty at the end. The hashers have seen it.
    async fn next_block(&mut self) -> Result<Vec<u8>> {
        let expected = self.length.map_or(0, |length| length.saturating_sub(self.taken).min(CHUNK as u64));
        let mut block = Vec::with_capacity(expected as usize + OVERHEAD);
        while block.len() < CHUNK && self.has_more().await? {
            block.extend_from_slice(&self.rest.split_to(self.rest.len().min(CHUNK - block.len())));
        }
        self.taken += block.len() as u64;
        check_size(self.taken)?;
        let mut hashers = self.hashers.take().ok_or_else(Error::unexpected_reply)?;
        let hash = move || {
            hashers.of_s3.update(&block);
            hashers.blake3.iter_mut().for_each(|blake3| _ = blake3.update(&block));
            Ok((block, hashers))
        };
        let (block, hashers) = compute(self.taken.min(CHUNK as u64) as usize, hash).await?;
        self.hashers = Some(hashers);
        Ok(block)
    }

    /// Reads the end of the content, and checks all that the request has claimed.
    async fn verify(mut self) -> Result<Verified> {
        let (false, Some(hashers)) = (self.has_more().await?, self.hashers) else {
            return Err(Error::unexpected_reply());
        };
        let digests = hashers.of_s3.finish();
        if let Origin::Body(payload) = &self.origin {
            payload.verify(&digests)?;
        }
        Ok(Verified { size: self.taken, digests, blake3: hashers.blake3.map(|blake3| blake3.finalize()) })
    }

    /// Stores all blocks in a new upload. `first` is one that was read already.
    pub(super) async fn upload(
        mut self,
        call: &Call,
        key: Key,
        condition: Condition,
        first: Option<Vec<u8>>,
    ) -> Result<Uploaded> {
        admit(call.api()).await?;
        let name = call.head.name();
        let begin =
            ObjectEntry::Begin { name: name.clone(), condition, size: self.length.unwrap_or_default() };
        let Answer::Object(ObjectAnswer::Begun(id)) = call.change(begin).await? else {
            return Err(Error::unexpected_reply());
        };
        let unfinished = Unfinished::new(call.api(), id);
        let mut parts = Parts::new(call, key, id)?;
        let mut block = match first {
            Some(first) => first,
            None => self.next_block().await?,
        };
        while !block.is_empty() {
            call.confirm(Level::Write, &name).await?;
            parts.push(block).await?;
            block = self.next_block().await?;
        }
        let verified = self.verify().await?;
        parts.finish().await?;
        Ok(Uploaded { id, verified, unfinished })
    }

    /// Writes the object of the request. Returns its whole description.
    pub(super) async fn write_object(self, call: &Call, description: Description) -> Result<Description> {
        let condition = conditions::of_write(call).await?;
        match self.write_if(call, description, condition).await {
            Err(error) => Err(conditions::explain(call, error).await),
            written => written,
        }
    }

    async fn write_if(
        mut self,
        call: &Call,
        mut description: Description,
        condition: Condition,
    ) -> Result<Description> {
        self.hashers.iter_mut().for_each(|hashers| hashers.blake3 = Some(blake3::Hasher::new()));
        let mut first = None;
        if self.length.is_none_or(|length| length <= CHUNK as u64) {
            let block = self.next_block().await?;
            if !self.has_more().await? && is_one_piece(call.api(), &block).await? {
                description.complete(self.verify().await?);
                put_piece(call, &mut description, condition, block).await?;
                return Ok(description);
            }
            first = Some(block);
        }
        let Uploaded { id, verified, unfinished } =
            self.upload(call, description.key, condition, first).await?;
        let size = verified.size;
        description.complete(verified);
        call.change(ObjectEntry::Finish {
            upload: id,
            condition,
            metadata: description.seal(call.api(), size)?,
        })
        .await?;
        unfinished.keep();
        Ok(description)
    }
}

/// Turns blocks into the parts of an upload.
enum Parts {
    /// Each block is a chunk.
    Aligned { appender: Appender, key: Key, upload: u64, next: u32 },
    /// The node's policies cut them.
    Cut(CuttingAppender),
}

impl Parts {
    fn new(call: &Call, key: Key, upload: u64) -> Result<Self> {
        let Some(chunking) = call.api().config().chunking() else {
            return Ok(Self::Aligned { appender: Appender::new(call.api()), key, upload, next: 0 });
        };
        let name = &call.head.name();
        let destination = Destination { name, key, upload, position: Position::default(), subtrees: None };
        Ok(Self::Cut(CuttingAppender::new(call.api(), chunking, destination)?))
    }

    async fn push(&mut self, block: Vec<u8>) -> Result<()> {
        match *self {
            Self::Cut(ref mut appender) => appender.push(block.into(), false).await?,
            Self::Aligned { ref mut appender, key, upload, ref mut next } => {
                let (index, length) = (*next, block.len());
                let entry =
                    Entry::Append { upload, index, size: length as u32, checksum: Bytes::new(), chunk: None };
                let seal = move || {
                    Ok(Command::Write(
                        Box::new(entry),
                        Blob::from_bytes(key.seal(Purpose::Part(index), block)?),
                    ))
                };
                appender.push(length, seal).await?;
                *next += 1;
            }
        }
        Ok(())
    }

    /// Ends the content, and waits until the store has all chunks.
    async fn finish(self) -> Result<()> {
        match self {
            Self::Aligned { appender, .. } => appender.finish().await?,
            Self::Cut(mut appender) => {
                appender.push(Bytes::new(), true).await?;
                appender.finish().await?;
            }
        }
        Ok(())
    }
}

impl Description {
    fn complete(&mut self, Verified { digests, blake3, .. }: Verified) {
        self.blake3 = blake3;
        (self.attributes.md5, self.attributes.parts) = (digests.md5, None);
        self.attributes.checksum =
            digests.checksum.map(|checksum| ObjectChecksum { checksum, kind: Kind::FullObject });
    }
}

/// Writes an object of at most one chunk, with one entry of the log.
async fn put_piece(
    call: &Call,
    description: &mut Description,
    condition: Condition,
    content: Vec<u8>,
) -> Result<()> {
    let (name, size) = (call.head.name(), content.len());
    let sealer = PieceSealer::new(call.api(), &name, description.key, size)?;
    let (key, blob) = compute(size, move || sealer.seal(content)).await?;
    description.key = key;
    let metadata = description.seal(call.api(), size as u64)?;
    let put = |inline| Entry::Object(ObjectEntry::Put { name, condition, metadata, inline, chunk: None });
    let has_policies = call.api().config().chunking().is_some();
    let inline_max = if has_policies { seedbed_core_files::INLINE_MAX } else { INLINE_MAX };
    let command = match blob.bytes().filter(|_| size <= inline_max) {
        Some(sealed) => put(Bytes::copy_from_slice(sealed)).into(),
        None => Command::Write(Box::new(put(Bytes::new())), blob),
    };
    call.change(command).await.map(drop)
}

fn check_size(size: u64) -> Result<()> {
    match size <= WRITTEN_MAX {
        true => Ok(()),
        false => {
            Err(Error::new(Code::EntityTooLarge, "one request writes at most 5 GiB: use a multipart upload"))
        }
    }
}
