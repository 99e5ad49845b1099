//! Frames: the bytes of messages between real nodes.
//!
//! ```text
//! length u32 | check u32 | protocol u16 | kind u8 | life u32 | ordinal u64 | body
//! ```
//! Integers are little-endian. `length` is the number of bytes after it. `check` is a checksum of the header,
//! so that a reader at a wrong position notices it at once. There is no checksum of the body: TLS protects it
//! against attackers, and TCP against accidents. Another one would take as long as the encoding.
//!
//! The body of a message is its postcard encoding, without any bytes after it. Readers skip frames of an
//! unknown kind. `life` and `ordinal` identify the message at its sender. So a whole system can be replayed
//! exactly, and both engines lose the same messages.
//!
//! A message with a blob attached has a kind of its own, with this body:
//!
//! ```text
//! is_real u8 | blob id [u8; 32] | blob length u64 | message | bytes of the blob
//! ```
//! The bytes of the blob are not encoded. Its hash protects them. A synthetic blob has a length, but no
//! bytes.

use bytes::Bytes;
use std::convert::Infallible;

use postcard::ser_flavors::{BufferFull, Flavor};

use super::{Blob, BlobId, Lane, Life, Wire};

/// The largest size of a frame in bytes, including its length field. Longer frames are refused before they
/// are read.
pub const FRAME_MAX: usize = 16 << 20;
/// The size of the header in bytes, including the length field.
pub const HEADER_SIZE: usize = 4 + 4 + 2 + 1 + 4 + 8;
/// The number of bytes between the header and the message, in a frame with a blob.
pub const BLOB_HEADER_SIZE: usize = 1 + 32 + 8;
/// The kind of frames with a message of a protocol.
pub const KIND_MESSAGE: u8 = 1;
/// The kind of frames with a message of a protocol and a blob.
pub const KIND_BLOB: u8 = 2;
/// Blobs with fewer bytes are copied out of the receive buffer, so that they do not keep a much larger buffer
/// in memory.
const SHARED_MIN: usize = 64 << 10;
/// The space that is reserved for a message at first, in bytes. A longer message is encoded a second time.
const SHORT: usize = 128;
/// Frames of this kind and above are exchanged between the two ends of a connection, and do not reach the
/// protocol.
pub const KIND_LINK_MIN: u8 = 16;

/// The header of a frame.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Header {
    /// The number of the protocol, if several share a connection. Otherwise 0.
    pub protocol: u16,
    /// The life of the sender.
    pub life: Life,
    /// The number of the message among those that the sender has sent in this life. Numbers rise, with gaps.
    pub ordinal: u64,
}

/// A decoded frame.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Frame<M> {
    /// The header of the frame.
    pub header: Header,
    /// The message.
    pub message: M,
    /// The blob that was sent with the message. Its hash is not checked yet: see [`Blob::is_intact`].
    pub blob: Option<Blob>,
    /// The size of the frame in bytes.
    pub size: usize,
}

/// A frame whose body is not decoded yet.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Sealed<'a> {
    /// The header of the frame.
    pub header: Header,
    /// The kind of the frame, such as [`KIND_MESSAGE`].
    pub kind: u8,
    /// The encoded body.
    pub body: &'a [u8],
    /// The size of the frame in bytes.
    pub size: usize,
}

/// The reason why bytes are refused as a frame.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum FrameError {
    /// The bytes end before the frame does.
    #[error("the frame is cut short")]
    Short,
    /// The length field has an impossible value. The value is the size of the frame that it announces.
    #[error("a frame of {0} bytes is outside {HEADER_SIZE}..={FRAME_MAX}")]
    Length(usize),
    /// The checksum of the header is wrong, or the bytes of a blob do not match its hash.
    #[error("the frame is damaged")]
    Damaged,
    /// The frame has an unknown kind, perhaps from a newer version. Readers skip it.
    #[error("unknown kind {kind}: skip {skip} bytes")]
    UnknownKind {
        /// The unknown kind.
        kind: u8,
        /// The size of the whole frame in bytes.
        skip: usize,
    },
    /// The body cannot be decoded, or has bytes after the message.
    #[error("the body does not decode")]
    Body,
}

/// Encodes a message as a frame, and appends it to `out`.
///
/// # Errors
/// If the frame would be longer than [`FRAME_MAX`], or the message cannot be encoded. Then `out` does not
/// change.
pub fn encode<M: Wire>(header: Header, message: &M, out: &mut Vec<u8>) -> Result<(), FrameError> {
    encode_with(header, message, None, out)
}

/// Encodes a message, and perhaps a blob attached, as a frame, and appends it to `out`.
///
/// # Errors
/// The same as for [`encode`].
pub fn encode_with<M: Wire>(
    header: Header,
    message: &M,
    blob: Option<&Blob>,
    out: &mut Vec<u8>,
) -> Result<(), FrameError> {
    let start = out.len();
    let written = match blob {
        None if message.lane() == Lane::Bulk => {
            // These messages are usually long, and should not be encoded twice.
            out.extend_from_slice(&[0; HEADER_SIZE]);
            write(message, out)
        }
        None => write_short(message, out),
        Some(blob) => write_with(message, blob, out),
    };
    let kind = if blob.is_some() { KIND_BLOB } else { KIND_MESSAGE };
    finish(written, header, kind, start, out)
}

/// Appends a frame of any kind, with this encoded body, to `out`.
///
/// # Errors
/// If the frame would be longer than [`FRAME_MAX`]. Then `out` does not change.
pub fn seal(header: Header, kind: u8, body: &[u8], out: &mut Vec<u8>) -> Result<(), FrameError> {
    let start = out.len();
    out.extend_from_slice(&[0; HEADER_SIZE]);
    out.extend_from_slice(body);
    finish(Ok(()), header, kind, start, out)
}

/// Leaves space for the header, and writes a message after it. Most messages are short, and writing into
/// reserved space takes half the time of growing the buffer byte by byte.
#[inline]
fn write_short<M: Wire>(message: &M, out: &mut Vec<u8>) -> Result<(), FrameError> {
    let start = out.len() + HEADER_SIZE;
    out.resize(start + SHORT, 0);
    match postcard::serialize_with_flavor(message, SliceWriter { room: &mut out[start..], length: 0 }) {
        Ok(length) => {
            out.truncate(start + length);
            Ok(())
        }
        Err(postcard::SerializerError::PushError(_)) => {
            out.truncate(start);
            write(message, out)
        }
        Err(_) => Err(FrameError::Body),
    }
}

/// Leaves space for the header, and writes a message with its blob.
fn write_with<M: Wire>(message: &M, blob: &Blob, out: &mut Vec<u8>) -> Result<(), FrameError> {
    let raw = blob.bytes().unwrap_or_default();
    if raw.len() > FRAME_MAX {
        // Refused before it is copied.
        return Err(FrameError::Length(raw.len()));
    }
    // Reserve space for the blob's bytes, and a little for the message.
    out.reserve(HEADER_SIZE + BLOB_HEADER_SIZE + SHORT + raw.len());
    out.extend_from_slice(&[0; HEADER_SIZE]);
    out.push(u8::from(blob.bytes().is_some()));
    out.extend_from_slice(&blob.id().0);
    out.extend_from_slice(&blob.length().to_le_bytes());
    write(message, out)?;
    out.extend_from_slice(raw);
    Ok(())
}

/// Appends a message of any length.
fn write<M: Wire>(message: &M, out: &mut Vec<u8>) -> Result<(), FrameError> {
    out.extend_from_slice(&postcard::to_vec(message).map_err(|_| FrameError::Body)?);
    Ok(())
}

/// Writes into reserved space.
struct SliceWriter<'a> {
    room: &'a mut [u8],
    length: usize,
}

impl SliceWriter<'_> {
    #[inline(always)]
    fn put(&mut self, bytes: &[u8]) -> Result<(), BufferFull> {
        let end = self.length + bytes.len();
        let place = self.room.get_mut(self.length..end).ok_or(BufferFull)?;
        place.copy_from_slice(bytes);
        self.length = end;
        Ok(())
    }
}

impl Flavor for SliceWriter<'_> {
    type Output = usize;
    type PushError = BufferFull;
    type FinalizeError = Infallible;

    #[inline(always)]
    fn try_push(&mut self, byte: u8) -> Result<(), BufferFull> {
        self.put(&[byte])
    }

    #[inline(always)]
    fn try_extend(&mut self, bytes: &[u8]) -> Result<(), BufferFull> {
        // Most parts are small numbers, and a call of the copy function would take longer than copying them.
        match *bytes {
            [a] => self.put(&[a]),
            [a, b] => self.put(&[a, b]),
            [a, b, c] => self.put(&[a, b, c]),
            _ => self.put(bytes),
        }
    }

    fn finalize(self) -> Result<usize, Infallible> {
        Ok(self.length)
    }
}

/// Fills in the header, or removes what was written if the frame is refused.
#[inline]
fn finish(
    written: Result<(), FrameError>,
    header: Header,
    kind: u8,
    start: usize,
    out: &mut Vec<u8>,
) -> Result<(), FrameError> {
    let size = out.len() - start;
    let fits = if size > FRAME_MAX { Err(FrameError::Length(size)) } else { Ok(()) };
    let outcome = written.and(fits);
    match outcome {
        Ok(()) => out[start..start + HEADER_SIZE].copy_from_slice(&head(header, kind, size as u32 - 4)),
        Err(_) => out.truncate(start),
    }
    outcome
}

/// Decodes the first frame of `bytes`, which must have no blob. Returns its header, its message, and its size
/// in bytes.
///
/// # Errors
/// See [`FrameError`]. It never panics. It allocates no more than the number of bytes allows, or the
/// message's own limit if the message is compressed.
pub fn decode<M: Wire>(bytes: &[u8]) -> Result<(Header, M, usize), FrameError> {
    let Sealed { header, kind, body, size } = open(bytes)?;
    match kind {
        KIND_MESSAGE => Ok((header, whole(body)?, size)),
        _ => Err(FrameError::UnknownKind { kind, skip: size }),
    }
}

/// Decodes the first frame of `bytes`, which may have a blob.
///
/// # Errors
/// The same as for [`decode`].
#[inline]
pub fn decode_with<M: Wire>(bytes: &[u8]) -> Result<Frame<M>, FrameError> {
    open(bytes)?.read()
}

/// Like [`decode_with`], but a large blob shares its bytes with `bytes` instead of copying them.
///
/// # Errors
/// The same as for [`decode`].
#[inline]
pub fn decode_shared<M: Wire>(bytes: &Bytes) -> Result<Frame<M>, FrameError> {
    open(bytes)?.read_shared(bytes)
}

impl Sealed<'_> {
    /// Decodes the message of the frame, and its blob if it has one.
    ///
    /// # Errors
    /// If the frame has no message, or its body cannot be decoded.
    #[inline]
    pub fn read<M: Wire>(self) -> Result<Frame<M>, FrameError> {
        self.read_by(|id, raw| Blob::claimed(id, raw))
    }

    /// Like [`read`](Self::read), but a large blob shares its bytes with `all`, the buffer that contains the
    /// frame.
    ///
    /// # Errors
    /// The same as for [`read`](Self::read).
    ///
    /// # Panics
    /// If the frame is not part of `all`.
    #[inline]
    pub fn read_shared<M: Wire>(self, all: &Bytes) -> Result<Frame<M>, FrameError> {
        self.read_by(|id, raw| match raw.len() {
            SHARED_MIN.. => Blob::shared(id, all.slice_ref(raw)),
            _ => Blob::claimed(id, raw),
        })
    }

    #[inline(always)]
    fn read_by<M: Wire>(self, make: impl FnOnce(BlobId, &[u8]) -> Blob) -> Result<Frame<M>, FrameError> {
        let Self { header, kind, body, size } = self;
        match kind {
            KIND_MESSAGE => Ok(Frame { header, message: whole(body)?, blob: None, size }),
            KIND_BLOB => {
                let (described, raw) = body.split_at(described(body)?);
                let message = whole(described.get(BLOB_HEADER_SIZE..).ok_or(FrameError::Body)?)?;
                let id = BlobId(field(described, 1)?);
                let blob = match described[0] {
                    0 => Blob::synthetic(id, u64::from_le_bytes(field(described, 33)?)),
                    _ => make(id, raw),
                };
                Ok(Frame { header, message, blob: Some(blob), size })
            }
            _ => Err(FrameError::UnknownKind { kind, skip: size }),
        }
    }
}

/// Decodes a message that must take all of these bytes.
#[inline(always)]
fn whole<M: Wire>(bytes: &[u8]) -> Result<M, FrameError> {
    postcard::from_bytes_exact(bytes).map_err(|_| FrameError::Body)
}

/// Finds the first frame of `bytes` and checks its header, without decoding the body. It allocates nothing.
///
/// # Errors
/// If the bytes do not begin with a whole frame, or its header is damaged.
#[inline]
pub fn open(bytes: &[u8]) -> Result<Sealed<'_>, FrameError> {
    let length = u32::from_le_bytes(field(bytes, 0)?) as usize;
    let size = length.saturating_add(4);
    if !(HEADER_SIZE..=FRAME_MAX).contains(&size) {
        return Err(FrameError::Length(size));
    }
    let frame = bytes.get(..size).ok_or(FrameError::Short)?;
    let (start, body) = frame.split_first_chunk::<HEADER_SIZE>().ok_or(FrameError::Short)?;
    let header = Header {
        protocol: u16::from_le_bytes([start[8], start[9]]),
        life: Life(u32::from_le_bytes(field(start, 11)?)),
        ordinal: u64::from_le_bytes(field(start, 15)?),
    };
    let kind = start[10];
    if check(header, kind, length as u32) != u32::from_le_bytes(field(start, 4)?) {
        return Err(FrameError::Damaged);
    }
    Ok(Sealed { header, kind, body, size })
}

/// Encodes the header of a frame with `length` bytes after the length field.
#[inline]
fn head(header: Header, kind: u8, length: u32) -> [u8; HEADER_SIZE] {
    let mut bytes = [0; HEADER_SIZE];
    bytes[..4].copy_from_slice(&length.to_le_bytes());
    bytes[4..8].copy_from_slice(&check(header, kind, length).to_le_bytes());
    bytes[8..10].copy_from_slice(&header.protocol.to_le_bytes());
    bytes[10] = kind;
    bytes[11..15].copy_from_slice(&header.life.0.to_le_bytes());
    bytes[15..].copy_from_slice(&header.ordinal.to_le_bytes());
    bytes
}

/// The checksum of a header: the upper half of a sum of products with odd constants. It detects every change
/// of a single bit, and misses one of 4 billion other changes.
#[inline]
fn check(header: Header, kind: u8, length: u32) -> u32 {
    let what = u64::from(length) | u64::from(header.protocol) << 32 | u64::from(kind) << 48;
    let products = [
        what.wrapping_mul(0x9e37_79b9_7f4a_7c15),
        u64::from(header.life.0).wrapping_mul(0xc2b2_ae3d_27d4_eb4f),
        header.ordinal.wrapping_mul(0xd6e8_feb8_6659_fd93),
    ];
    (products.into_iter().fold(0, u64::wrapping_add) >> 32) as u32
}

/// The number of bytes before the blob's own bytes, in the body of a frame with a blob.
fn described(body: &[u8]) -> Result<usize, FrameError> {
    let raw = match field(body, 0)? {
        [0] => 0,
        [1] => u64::from_le_bytes(field(body, 33)?),
        _ => return Err(FrameError::Body),
    };
    let raw = usize::try_from(raw).map_err(|_| FrameError::Body)?;
    body.len().checked_sub(raw).filter(|&described| described >= BLOB_HEADER_SIZE).ok_or(FrameError::Body)
}

#[inline]
fn field<const N: usize>(bytes: &[u8], at: usize) -> Result<[u8; N], FrameError> {
    bytes.get(at..at + N).and_then(|field| field.try_into().ok()).ok_or(FrameError::Short)
}

#[cfg(test)]
mod tests;
