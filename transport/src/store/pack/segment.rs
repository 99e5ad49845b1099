//! A segment: a table of slots, then blobs that each begin at a block of the file system.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::num::NonZero;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use rustix::fs::{Advice, FallocateFlags, fadvise, fallocate};
use seedbed_core::contract::{Blob, BlobId};

pub(super) const SLOTS: u32 = 1024;
/// The hash of a blob, its offset and its length, zeros, and a CRC of all that. An empty slot has a wrong CRC.
const SLOT: usize = 64;
pub(super) const TABLE: u32 = SLOTS * SLOT as u32;
pub(super) const SIZE: u32 = 32 << 20;
pub(super) const BLOCK: u32 = 4096;

/// Where a blob is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Extent {
    pub(super) segment: u32,
    pub(super) slot: u32,
    pub(super) offset: u32,
    pub(super) length: u32,
}

pub(super) fn path(dir: &Path, number: u32) -> PathBuf {
    dir.join(format!("{number:010}.pack"))
}

pub(super) fn number(path: &Path) -> Option<u32> {
    path.file_name()?.to_str()?.strip_suffix(".pack")?.parse().ok()
}

pub(super) fn open(dir: &Path, number: u32) -> io::Result<File> {
    File::options().read(true).write(true).open(path(dir, number))
}

pub(super) fn create(dir: &Path, number: u32) -> io::Result<File> {
    let file = File::create(path(dir, number))?;
    // Without preallocation, the writes themselves tell whether there is room.
    let _ = fallocate(&file, FallocateFlags::empty(), 0, SIZE.into());
    File::open(dir)?.sync_all()?;
    Ok(file)
}

/// Asks the system to take synced bytes out of the page cache.
pub(super) fn evict(file: &File, bytes: Range<u32>) {
    if let Some(length) = NonZero::new(bytes.len() as u64) {
        let _ = fadvise(file, bytes.start.into(), Some(length), Advice::DontNeed);
    }
}

/// The blobs in a file that was just opened. A damaged slot loses its own blob, and no other.
pub(super) fn table(file: &File, segment: u32) -> io::Result<Vec<(BlobId, Extent)>> {
    let mut bytes = Vec::with_capacity(TABLE as usize);
    file.take(TABLE.into()).read_to_end(&mut bytes)?;
    let read = |(slot, bytes): (u32, &[u8; SLOT])| {
        let word = |at: usize| u32::from_le_bytes(bytes.as_chunks().0[at]);
        let extent = Extent { segment, slot, offset: word(8), length: word(9) };
        let is_valid =
            word(15) == crc32c::crc32c(&bytes[..60]) && extent.offset.saturating_add(extent.length) <= SIZE;
        is_valid.then(|| (BlobId(bytes.as_chunks().0[0]), extent))
    };
    Ok((0..).zip(bytes.as_chunks().0).filter_map(read).collect())
}

impl Extent {
    pub(super) const fn end(self) -> u32 {
        self.offset + self.length.next_multiple_of(BLOCK)
    }

    pub(super) fn write(self, file: &File, blob: &Blob) -> io::Result<()> {
        file.write_all_at(blob.bytes().unwrap_or_default(), self.offset.into())?;
        let mut slot =
            [&blob.id().0[..], &self.offset.to_le_bytes(), &self.length.to_le_bytes(), &[0; 20]].concat();
        slot.extend(crc32c::crc32c(&slot).to_le_bytes());
        file.write_all_at(&slot, u64::from(self.slot) * SLOT as u64)
    }

    /// The blob, if its bytes have this hash.
    pub(super) fn read(self, mut file: &File, id: BlobId) -> io::Result<Option<Blob>> {
        let mut bytes = Vec::with_capacity(self.length as usize);
        file.seek(SeekFrom::Start(self.offset.into()))?;
        file.take(self.length.into()).read_to_end(&mut bytes)?;
        Ok(Some(Blob::shared(id, bytes.into())).filter(Blob::is_intact))
    }

    pub(super) fn clear(self, file: &File) -> io::Result<()> {
        file.write_all_at(&[0; SLOT], u64::from(self.slot) * SLOT as u64)
    }

    /// Gives the blocks back. A file system that cannot do that frees them with the segment.
    pub(super) fn punch(self, file: &File) {
        let _ = fallocate(
            file,
            FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE,
            self.offset.into(),
            (self.end() - self.offset).into(),
        );
    }
}
