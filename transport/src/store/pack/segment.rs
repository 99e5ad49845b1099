//! The format of a pack's segment: a table of slots, then blobs that each begin at a block of the file system.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, fallocate};
use seedbed_contract::{Blob, BlobId};

pub(super) const EXTENSION: &str = "pack";
pub(super) const SLOT_COUNT: u32 = 1024;
/// The size of a slot, which holds a blob's hash, offset and length, zeros, and a CRC of all that. An empty slot has a wrong CRC.
const SLOT_SIZE: usize = 64;
pub(super) const TABLE_SIZE: u32 = SLOT_COUNT * SLOT_SIZE as u32;
pub(super) const SEGMENT_SIZE: u32 = 32 << 20;
pub(super) const BLOCK_SIZE: u32 = 4096;

/// The location of a blob in a pack.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Extent {
    pub(super) segment: u32,
    pub(super) slot: u32,
    pub(super) offset: u32,
    pub(super) length: u32,
}

pub(super) fn path(dir: &Path, number: u32) -> PathBuf {
    dir.join(format!("{number:010}.{EXTENSION}"))
}

pub(super) fn parse_number(path: &Path, extension: &str) -> Option<u32> {
    path.file_stem().filter(|_| path.extension().is_some_and(|own| own == extension))?.to_str()?.parse().ok()
}

pub(super) fn open(dir: &Path, number: u32) -> io::Result<File> {
    File::options().read(true).write(true).open(path(dir, number))
}

/// Opens a segment for writes that bypass the page cache. Their bytes and offsets must be aligned to blocks.
#[cfg(target_os = "linux")]
pub(super) fn open_direct(dir: &Path, number: u32) -> io::Result<File> {
    use rustix::fs::{Mode, OFlags};
    let flags = OFlags::WRONLY | OFlags::DIRECT | OFlags::CLOEXEC;
    Ok(rustix::fs::open(path(dir, number), flags, Mode::empty())?.into())
}

/// Always fails, because on systems other than Linux, all writes go through the page cache.
#[cfg(not(target_os = "linux"))]
pub(super) fn open_direct(_: &Path, _: u32) -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Creates a segment file, and also returns whether the file system has preallocated it.
pub(super) fn create(dir: &Path, number: u32) -> io::Result<(File, bool)> {
    let file = File::create(path(dir, number))?;
    let is_preallocated = fallocate(&file, FallocateFlags::empty(), 0, SEGMENT_SIZE.into()).is_ok();
    File::open(dir)?.sync_all()?;
    Ok((file, is_preallocated))
}

/// Reads the slot table of a file that was just opened. A damaged slot loses its own blob, and no other.
pub(super) fn read_table(file: &File, segment: u32) -> io::Result<Vec<(BlobId, Extent)>> {
    let mut bytes = Vec::with_capacity(TABLE_SIZE as usize);
    file.take(TABLE_SIZE.into()).read_to_end(&mut bytes)?;
    let read = |(slot, bytes): (u32, &[u8; SLOT_SIZE])| {
        let word = |at: usize| u32::from_le_bytes(bytes.as_chunks().0[at]);
        let extent = Extent { segment, slot, offset: word(8), length: word(9) };
        let is_valid = word(15) == crc32c::crc32c(&bytes[..60])
            && extent.offset.saturating_add(extent.length) <= SEGMENT_SIZE;
        is_valid.then(|| (BlobId(bytes.as_chunks().0[0]), extent))
    };
    Ok((0..).zip(bytes.as_chunks().0).filter_map(read).collect())
}

impl Extent {
    pub(super) const fn end(self) -> u32 {
        self.offset + self.length.next_multiple_of(BLOCK_SIZE)
    }

    pub(super) fn write(self, file: &File, blob: &Blob) -> io::Result<()> {
        file.write_all_at(blob.bytes().unwrap_or_default(), self.offset.into())?;
        self.write_slot(file, blob.id())
    }

    pub(super) fn write_slot(self, file: &File, id: BlobId) -> io::Result<()> {
        let mut slot = [&id.0[..], &self.offset.to_le_bytes(), &self.length.to_le_bytes(), &[0; 20]].concat();
        slot.extend(crc32c::crc32c(&slot).to_le_bytes());
        file.write_all_at(&slot, u64::from(self.slot) * SLOT_SIZE as u64)
    }

    /// Reads the blob in this extent. Returns `None` if its bytes do not have the hash `id`.
    pub(super) fn read(self, mut file: &File, id: BlobId) -> io::Result<Option<Blob>> {
        let mut bytes = Vec::with_capacity(self.length as usize);
        file.seek(SeekFrom::Start(self.offset.into()))?;
        file.take(self.length.into()).read_to_end(&mut bytes)?;
        Ok(Some(Blob::shared(id, bytes.into())).filter(Blob::is_intact))
    }

    pub(super) fn clear_slot(self, file: &File) -> io::Result<()> {
        file.write_all_at(&[0; SLOT_SIZE], u64::from(self.slot) * SLOT_SIZE as u64)
    }

    /// Frees the blocks of this extent. A file system that cannot punch holes frees them with the segment.
    #[cfg(target_os = "linux")]
    pub(super) fn punch_hole(self, file: &File) -> io::Result<()> {
        let hole = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        match fallocate(file, hole, self.offset.into(), (self.end() - self.offset).into()) {
            Ok(()) | Err(rustix::io::Errno::OPNOTSUPP) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Does nothing, because systems other than Linux free the blocks only with the segment.
    #[cfg(not(target_os = "linux"))]
    pub(super) fn punch_hole(self, _: &File) -> io::Result<()> {
        Ok(())
    }
}
