//! Appends blobs to the newest segment, through the page cache or past it.
//!
//! The node that receives an upload keeps its own copy in the page cache. The other nodes write theirs with direct I/O. That
//! saves CPU time, and leaves the page cache to the data that clients read. On a file system without direct I/O or
//! preallocation, all copies go through the page cache.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use seedbed_contract::Blob;

use super::CacheMode;
use super::segment::{self, BLOCK_SIZE, Extent, SEGMENT_SIZE, SLOT_COUNT, TABLE_SIZE};
use crate::store::activity::note_progress;

/// Maximum number of bytes in one direct I/O write, which holds one long blob or many short ones.
const DIRECT_IO_MAX: usize = 5 << 18;

#[derive(Debug)]
pub(super) struct Appender {
    file: File,
    /// The same file for direct I/O, if it is preallocated and its file system allows that.
    direct: Option<File>,
    pending: DirectBuffer,
    /// The slot and offset at which the next blob goes.
    pub(super) next: Extent,
}

/// A buffer of consecutive blobs that wait for one direct write.
#[derive(Debug)]
struct DirectBuffer {
    /// The bytes to write. The vector is never reallocated, because the bytes from `start` on must be aligned in memory.
    buffer: Vec<u8>,
    start: usize,
    offset: u32,
}

impl DirectBuffer {
    fn new() -> Self {
        let mut buffer = Vec::<u8>::with_capacity(BLOCK_SIZE as usize + DIRECT_IO_MAX);
        let start = buffer.as_ptr().addr().wrapping_neg() % BLOCK_SIZE as usize;
        buffer.resize(start, 0);
        Self { buffer, start, offset: 0 }
    }

    fn bytes(&self) -> &[u8] {
        &self.buffer[self.start..]
    }

    fn can_append(&self, extent: Extent) -> bool {
        self.offset + self.bytes().len() as u32 == extent.offset
            && (extent.end() - self.offset) as usize <= DIRECT_IO_MAX
    }
}

impl Appender {
    pub(super) fn create(dir: &Path, number: u32) -> io::Result<Self> {
        let (file, is_preallocated) = segment::create(dir, number)?;
        note_progress();
        // Without preallocation, each write must tell at once whether there is room.
        let direct = is_preallocated.then(|| segment::open_direct(dir, number).ok()).flatten();
        let next = Extent { segment: number, slot: 0, offset: TABLE_SIZE, length: 0 };
        Ok(Self { file, direct, pending: DirectBuffer::new(), next })
    }

    pub(super) const fn has_room(&self, length: u32) -> bool {
        self.next.slot < SLOT_COUNT && self.next.offset + length <= SEGMENT_SIZE
    }

    /// Appends a blob, and returns its extent. The blob is readable and durable after the next sync.
    pub(super) fn append(&mut self, blob: &Blob, caching: CacheMode) -> io::Result<Extent> {
        let bytes = blob.bytes().unwrap_or_default();
        let extent = Extent { length: bytes.len() as u32, ..self.next };
        if caching == CacheMode::Bypass && self.direct.is_some() && bytes.len() <= DIRECT_IO_MAX {
            if !self.pending.can_append(extent) {
                self.flush()?;
                self.pending.offset = extent.offset;
            }
            extent.write_slot(&self.file, blob.id())?;
            let DirectBuffer { buffer, start, offset } = &mut self.pending;
            buffer.extend_from_slice(bytes);
            buffer.resize(*start + (extent.end() - *offset) as usize, 0);
        } else {
            extent.write(&self.file, blob)?;
        }
        (self.next.slot, self.next.offset) = (extent.slot + 1, extent.end());
        Ok(extent)
    }

    /// Writes the buffered blobs. After an error, they stay in the buffer, so the next sync writes them or fails.
    fn flush(&mut self) -> io::Result<()> {
        let write = |file: &File| file.write_all_at(self.pending.bytes(), self.pending.offset.into());
        // Some file systems open a file for direct I/O, and then refuse the writes.
        self.direct.take_if(|direct| write(direct).is_err());
        if self.direct.is_none() {
            write(&self.file)?;
        }
        self.pending.offset += self.pending.bytes().len() as u32;
        self.pending.buffer.truncate(self.pending.start);
        note_progress();
        Ok(())
    }

    pub(super) fn sync(&mut self) -> io::Result<()> {
        self.flush()?;
        self.file.sync_data()?;
        note_progress();
        Ok(())
    }

    /// Truncates the segment to its used length, and syncs it.
    pub(super) fn seal(&mut self) -> io::Result<()> {
        self.file.set_len(self.next.offset.into())?;
        self.sync()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Appends blobs of many lengths in both ways, and reads them back.
    fn round_trip(name: &str, prepare: impl FnOnce(&mut Appender, &Path)) -> Appender {
        let dir = std::env::temp_dir().join(format!("seedbed-appender-{name}-{}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        let mut appender = Appender::create(&dir, 1).unwrap();
        prepare(&mut appender, &dir);
        let lengths =
            [1, 4096, 0, 65_564, 4097, DIRECT_IO_MAX, 1 << 20, DIRECT_IO_MAX + 1, 1 << 20, 1 << 20, 7];
        let mut written = Vec::new();
        for (number, length) in (1..).zip(lengths.repeat(3)) {
            let blob = Blob::new(vec![number; length]);
            let caching = if number % 4 == 0 { CacheMode::Keep } else { CacheMode::Bypass };
            written.push((appender.append(&blob, caching).unwrap(), blob));
            if number % 7 == 0 {
                appender.sync().unwrap();
                // This reads ahead, where the next direct writes go.
                let (extent, blob) = written.last().unwrap();
                assert!(extent.read(&segment::open(&dir, 1).unwrap(), blob.id()).unwrap().is_some());
            }
        }
        appender.seal().unwrap();
        let file = segment::open(&dir, 1).unwrap();
        let table: Vec<_> = written.iter().map(|(extent, blob)| (blob.id(), *extent)).collect();
        assert_eq!(segment::read_table(&file, 1).unwrap(), table);
        for (id, extent) in table {
            assert!(extent.read(&file, id).unwrap().is_some(), "{extent:?}");
        }
        std::fs::remove_dir_all(&dir).unwrap();
        appender
    }

    #[test]
    fn blobs_read_back_and_no_direct_write_fails() {
        let was_direct = std::cell::Cell::new(false);
        let appender = round_trip("mixed", |appender, _| was_direct.set(appender.direct.is_some()));
        assert_eq!(appender.direct.is_some(), was_direct.get());
    }

    #[test]
    fn a_refused_direct_write_goes_through_the_page_cache() {
        let read_only = |appender: &mut Appender, dir: &Path| {
            appender.direct = Some(File::open(segment::path(dir, 1)).unwrap());
        };
        assert!(round_trip("refused", read_only).direct.is_none());
    }
}
