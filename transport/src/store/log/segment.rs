//! A segment: one preallocated file of the log. Entries overwrite zeros that are on disk already, so that a sync writes no metadata.
//!
//! ```text
//!    0  "SEEDBEDL"   8  u32 version   12  u32 CRC32C of the 56 bytes, taken as zero itself
//!   16  store id    32  u64 number    40  u64 sequence number of the first entry    48  u64 length of the file
//! 4096  entries
//! ```

use std::fs::{self, File};
use std::io::{ErrorKind, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::DATA_LOSS_ADVICE;
use super::entry::{u32_at, u64_at};
use super::manifest::StoreId;
use crate::store::StoreError;
use crate::store::activity::note_progress;
use crate::store::files::{self, damaged, full_or_io_failure, io_failure};

/// The offset of a segment's first entry. The header has a page of its own, which is never written again.
pub(super) const ENTRIES_OFFSET: u64 = 4096;
const MAGIC: &[u8; 8] = b"SEEDBEDL";
const VERSION: u32 = 1;
const HEADER_SIZE: usize = 56;
/// The maximum length of a segment, which leaves ample room for the longest entry.
pub(super) const LENGTH_MAX: u64 = 2 << 30;

#[cfg(test)]
thread_local! {
    /// Whether the next sync fails for lack of space, as it may on a thinly provisioned or copy-on-write disk.
    pub(super) static NEXT_SYNC_FAILS_WITH_FULL_DISK: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// A segment file that is open for writing.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) path: PathBuf,
    pub(super) number: u64,
    pub(super) length: u64,
    pub(super) salt: u64,
    file: File,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct SegmentHeader {
    pub(super) id: StoreId,
    pub(super) number: u64,
    /// The sequence number of the first entry.
    pub(super) first: u64,
    pub(super) length: u64,
}

impl Segment {
    /// Creates a segment. It reuses the spare file if that has the right length.
    pub(super) fn create(folder: &Path, header: SegmentHeader) -> Result<Self, StoreError> {
        let (path, spare) = (path(folder, header.number), spare_path(folder));
        let temporary = path.with_extension(files::TEMP_EXTENSION);
        let has_spare = fs::metadata(&spare).is_ok_and(|spare| spare.len() == header.length);
        let file = if has_spare {
            recycle_spare(&spare, &temporary, &header)
        } else {
            create_zeroed(&temporary, &header)
        };
        let file = file.inspect_err(|_| drop(fs::remove_file(&temporary)))?;
        files::rename_durably(&temporary, &path)?;
        Ok(Self { salt: header.salt(), number: header.number, length: header.length, path, file })
    }

    pub(super) fn open(folder: &Path, header: &SegmentHeader) -> Result<Self, StoreError> {
        let path = path(folder, header.number);
        let file = File::options().read(true).write(true).open(&path).map_err(io_failure(&path))?;
        Ok(Self { salt: header.salt(), number: header.number, length: header.length, path, file })
    }

    /// Overwrites the bytes at offset `at`. A thinly provisioned or copy-on-write disk may have no room for that.
    pub(super) fn write(&self, bytes: &[u8], at: u64) -> Result<(), StoreError> {
        self.file.write_all_at(bytes, at).map_err(full_or_io_failure(&self.path))?;
        note_progress();
        Ok(())
    }

    pub(super) fn sync(&self) -> Result<(), StoreError> {
        #[cfg(test)]
        if NEXT_SYNC_FAILS_WITH_FULL_DISK.take() {
            return Err(StoreError::Full);
        }
        self.file.sync_data().map_err(full_or_io_failure(&self.path))?;
        note_progress();
        Ok(())
    }
}

impl SegmentHeader {
    /// Returns the salt that marks this segment's entries. It is unique within a store, and unlikely to occur in another.
    pub(super) fn salt(&self) -> u64 {
        let (base, step) = (u64_at(&self.id.0, 0), u64_at(&self.id.0, 8) | 1);
        base.wrapping_add(step.wrapping_mul(self.number))
    }

    pub(super) fn encode(&self) -> [u8; HEADER_SIZE] {
        let mut bytes = [0; HEADER_SIZE];
        bytes[..8].copy_from_slice(MAGIC);
        bytes[8..12].copy_from_slice(&VERSION.to_le_bytes());
        bytes[16..32].copy_from_slice(&self.id.0);
        bytes[32..40].copy_from_slice(&self.number.to_le_bytes());
        bytes[40..48].copy_from_slice(&self.first.to_le_bytes());
        bytes[48..].copy_from_slice(&self.length.to_le_bytes());
        let checksum = crc32c::crc32c(&bytes);
        bytes[12..16].copy_from_slice(&checksum.to_le_bytes());
        bytes
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let bytes = bytes.get(..HEADER_SIZE)?;
        let id = StoreId(*bytes[16..].first_chunk()?);
        let header =
            Self { id, number: u64_at(bytes, 32), first: u64_at(bytes, 40), length: u64_at(bytes, 48) };
        (header.encode() == bytes).then_some(header)
    }
}

pub(super) fn path(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("{number:012}.log"))
}

/// Returns the path at which a retired segment waits to be reused.
pub(super) fn spare_path(folder: &Path) -> PathBuf {
    folder.join("spare")
}

pub(super) fn parse_number(path: &Path) -> Option<u64> {
    let name = path.file_name()?.to_str()?;
    let number = name.strip_suffix(".log")?;
    (number.len() == 12).then(|| number.parse().ok())?
}

/// Reads a whole segment, and checks its header.
pub(super) fn read(folder: &Path, id: StoreId, number: u64) -> Result<(SegmentHeader, Vec<u8>), StoreError> {
    let path = path(folder, number);
    let mut file = File::open(&path).map_err(|error| match error.kind() {
        ErrorKind::NotFound => damaged(&path, format!("it is missing. {DATA_LOSS_ADVICE}")),
        _ => io_failure(&path)(error),
    })?;
    let mut bytes = Vec::new();
    Read::take(&mut file, ENTRIES_OFFSET).read_to_end(&mut bytes).map_err(io_failure(&path))?;
    let length = file.metadata().map_err(io_failure(&path))?.len();
    let header = check_header(&path, &bytes, length, id, number)?;
    Read::take(&mut file, header.length - bytes.len() as u64)
        .read_to_end(&mut bytes)
        .map_err(io_failure(&path))?;
    note_progress();
    Ok((header, bytes))
}

/// Decodes the header in the first bytes of a file, and checks it against the file's length and the expected store and number.
pub(super) fn check_header(
    path: &Path,
    bytes: &[u8],
    length: u64,
    id: StoreId,
    number: u64,
) -> Result<SegmentHeader, StoreError> {
    if bytes.get(..8).is_some_and(|magic| magic == MAGIC) && u32_at(bytes, 8) > VERSION {
        return Err(StoreError::Later { path: path.into() });
    }
    let header =
        SegmentHeader::decode(bytes).filter(|header| (ENTRIES_OFFSET..=LENGTH_MAX).contains(&header.length));
    let Some(header) = header else {
        return Err(damaged(path, format!("its header is damaged. {DATA_LOSS_ADVICE}")));
    };
    if header.id != id || header.number != number {
        return Err(damaged(path, format!("it belongs to another store. {DATA_LOSS_ADVICE}")));
    }
    if length != header.length {
        let what = format!("it has {length} bytes instead of {}. {DATA_LOSS_ADVICE}", header.length);
        return Err(damaged(path, what));
    }
    Ok(header)
}

/// Creates and syncs a segment file that is all zeros after the header.
fn create_zeroed(path: &Path, header: &SegmentHeader) -> Result<File, StoreError> {
    let zeros = vec![0; 1 << 16];
    let write = || {
        let mut file = File::options().read(true).write(true).create(true).truncate(true).open(path)?;
        file.write_all(&header.encode())?;
        let mut left = header.length - HEADER_SIZE as u64;
        while left > 0 {
            let part = left.min(zeros.len() as u64);
            file.write_all(&zeros[..part as usize])?;
            note_progress();
            left -= part;
        }
        file.sync_all()?;
        Ok(file)
    };
    write().map_err(full_or_io_failure(path))
}

/// Turns the spare file into a segment by renaming it and writing a new header. Its old entries have another salt.
fn recycle_spare(spare: &Path, path: &Path, header: &SegmentHeader) -> Result<File, StoreError> {
    files::rename_durably(spare, path)?;
    let write = || {
        let file = File::options().read(true).write(true).open(path)?;
        file.write_all_at(&header.encode(), 0)?;
        file.sync_all()?;
        Ok(file)
    };
    write().map_err(io_failure(path))
}
