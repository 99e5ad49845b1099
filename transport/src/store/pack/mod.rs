//! Many blobs in packed, preallocated segments, with one sync for all that are written together.
//!
//! Blobs never move: a deletion punches a hole, and a segment is removed with its last blob. Only the newest segment can have
//! unsynced writes, so at its start a node verifies only that segment's blobs, and those of a segment that somebody has restored.

mod appender;
mod lost_segments;
pub(crate) mod reader;
mod segment;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use rustix::io::Errno;
use seedbed_contract::{Blob, BlobId};

use self::appender::Appender;
use self::lost_segments::{SegmentLengths, needed_length};
pub use self::reader::PackReader;
use self::segment::{EXTENSION, Extent, SEGMENT_SIZE, TABLE_SIZE};
use super::StoreError;
use super::activity::note_progress;
use super::files::{self, damaged, full_or_io_failure, io_failure};
use crate::background_errors::note_background_error;

/// The name of a pack's folder, beside the store of its node.
pub const FOLDER: &str = "chunks";
const UNREADABLE_EXT: &str = "unreadable";
/// The disk space that blobs leave free for the logs, in bytes. On a small disk, a quarter of the disk is reserved instead.
const BYTES_RESERVED_FOR_LOGS: u64 = 1 << 30;

/// The blobs of a node, packed into segment files. One thread writes, and any thread reads.
#[derive(Debug)]
pub struct Pack {
    dir: PathBuf,
    index: Mutex<BTreeMap<BlobId, Extent>>,
    writer: Mutex<WriterState>,
    /// The segments that could not be read at the start, and were not renamed as unreadable.
    skipped: Vec<PathBuf>,
}

#[derive(Debug, Default)]
struct WriterState {
    open: Option<Appender>,
    /// The highest segment number so far, including unreadable segments.
    last: u32,
    /// The number of used slots in each segment.
    used: BTreeMap<u32, usize>,
    /// For each segment, the extents of deleted blobs whose space is not reclaimed yet.
    deleted: BTreeMap<u32, Vec<Extent>>,
    lengths: SegmentLengths,
}

/// Whether a new blob goes into the page cache.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum CacheMode {
    Keep,
    Bypass,
}

/// The error codes that concern the process or the whole disk, and not one file.
const SYSTEM_WIDE_ERRORS: [Errno; 8] = [
    Errno::MFILE,
    Errno::NFILE,
    Errno::NOMEM,
    Errno::INTR,
    Errno::AGAIN,
    Errno::NOSPC,
    Errno::DQUOT,
    Errno::ROFS,
];

/// Whether an error says that a file is lost, or a part of it. File systems have many codes for that: `EIO` for a bad
/// sector, `EBADMSG` and `EUCLEAN` for bad metadata, `ESTALE` over a network, and more.
fn is_data_loss(error: &io::Error) -> bool {
    Errno::from_io_error(error).is_some_and(|code| !SYSTEM_WIDE_ERRORS.contains(&code))
}

/// Returns the bytes that blobs may still take on a disk, or `None` if its size is 0, as on ramfs, which knows no size.
fn free_for_blobs(size: u64, available: u64) -> Option<u64> {
    (size > 0).then(|| available.saturating_sub(BYTES_RESERVED_FOR_LOGS.min(size / 4)))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn segment_numbers(dir: &Path, extension: &str) -> Result<Vec<u32>, StoreError> {
    Ok(files::list_folder(dir)?.iter().filter_map(|path| segment::parse_number(path, extension)).collect())
}

/// Reads the table of a segment. Returns an empty one if the disk has lost it.
fn table_or_empty(dir: &Path, number: u32) -> io::Result<Vec<(BlobId, Extent)>> {
    match File::open(segment::path(dir, number)).and_then(|file| segment::read_table(&file, number)) {
        Err(error) if is_data_loss(&error) => Ok(Vec::new()),
        table => table,
    }
}

/// Returns the ids of the blobs in the segment tables of the pack in `dir`. It changes nothing, and verifies no blob.
///
/// # Errors
/// If the folder cannot be read.
pub fn listed(dir: &Path) -> Result<Vec<BlobId>, StoreError> {
    let mut blobs = Vec::new();
    for number in segment_numbers(dir, EXTENSION)? {
        blobs.extend(table_or_empty(dir, number).map_err(io_failure(dir))?.into_iter().map(|(id, _)| id));
    }
    Ok(blobs)
}

/// Returns the blobs of a segment. If its last writes may be torn, this verifies each blob, and deletes those with a wrong hash.
fn recover_segment(dir: &Path, number: u32, may_be_torn: bool) -> io::Result<Vec<(BlobId, Extent)>> {
    let file = segment::open(dir, number)?;
    let mut table = segment::read_table(&file, number)?;
    if !may_be_torn {
        // Somebody may have truncated it.
        let length = file.metadata()?.len();
        table.retain(|(_, extent)| needed_length(*extent) <= length);
        return Ok(table);
    }
    let mut intact = Vec::new();
    for (id, extent) in table {
        match extent.read(&file, id) {
            Ok(None) => extent.clear_slot(&file)?,
            // After an error, the next read of the blob decides.
            Ok(Some(_)) | Err(_) => intact.push((id, extent)),
        }
    }
    file.set_len(intact.last().map_or(TABLE_SIZE, |(_, extent)| extent.end()).into())?;
    file.sync_all()?;
    Ok(intact)
}

impl Pack {
    /// Opens or creates the pack in a folder. The caller must hold the lock of the node's store.
    ///
    /// # Errors
    /// If the disk fails as a whole. The pack opens without the blobs of segments that cannot be read.
    pub fn open(dir: &Path) -> Result<Self, StoreError> {
        files::ensure_folder(dir)?;
        let (numbers, unreadable) = (segment_numbers(dir, EXTENSION)?, segment_numbers(dir, UNREADABLE_EXT)?);
        let last = numbers.last().max(unreadable.last()).copied().unwrap_or_default();
        let writer = Mutex::new(WriterState { last, ..WriterState::default() });
        let mut pack = Self { dir: dir.into(), index: Mutex::default(), writer, skipped: Vec::new() };
        for number in numbers {
            // A segment that somebody has restored may have been the newest one.
            let may_be_torn = number == last || unreadable.contains(&number);
            let path = segment::path(dir, number);
            match recover_segment(dir, number, may_be_torn) {
                Ok(table) => pack.index_segment(number, table),
                Err(error) if is_data_loss(&error) => pack.quarantine_segment(path, &error),
                Err(error) => return Err(io_failure(&path)(error)),
            }
        }
        Ok(pack)
    }

    fn index_segment(&self, number: u32, table: Vec<(BlobId, Extent)>) {
        let (mut index, mut writer) = (lock(&self.index), lock(&self.writer));
        writer.used.insert(number, table.len());
        if table.is_empty() {
            writer.deleted.entry(number).or_default();
        }
        for (id, extent) in table {
            writer.lengths.add_extent(extent);
            if let Some(older) = index.insert(id, extent) {
                writer.deleted.entry(older.segment).or_default().push(older);
            }
        }
    }

    /// Sets an unreadable segment aside, so that repair replaces its blobs. The bytes stay, because the error may be transient.
    fn quarantine_segment(&mut self, path: PathBuf, error: &io::Error) {
        // Wrong permissions are not damage: the segment is back at the next start after they are right.
        let is_damaged = error.kind() != io::ErrorKind::PermissionDenied;
        // A file whose inode is damaged cannot be renamed either.
        if !is_damaged || files::rename_durably(&path, &path.with_extension(UNREADABLE_EXT)).is_err() {
            self.skipped.push(path);
        }
    }

    /// Returns the paths of the segments that the pack has set aside, because the disk could not read them.
    #[must_use]
    pub fn unreadable(&self) -> Vec<PathBuf> {
        let numbers = segment_numbers(&self.dir, UNREADABLE_EXT).unwrap_or_default();
        let renamed =
            numbers.iter().map(|number| segment::path(&self.dir, *number).with_extension(UNREADABLE_EXT));
        renamed.chain(self.skipped.iter().cloned()).collect()
    }

    /// Returns how many more bytes of blobs fit on the disk, if the file system reports it.
    pub(crate) fn free_space(&self) -> Option<u64> {
        let disk = rustix::fs::statvfs(&self.dir).ok()?;
        free_for_blobs(
            disk.f_blocks.saturating_mul(disk.f_frsize),
            disk.f_bavail.saturating_mul(disk.f_frsize),
        )
    }

    pub(crate) fn list(&self, after: Option<BlobId>, limit: usize) -> Vec<(BlobId, u64)> {
        let index = lock(&self.index);
        let rest = index.range(after.unwrap_or(BlobId([0; 32]))..).filter(|(id, _)| Some(**id) != after);
        rest.take(limit).map(|(id, extent)| (*id, extent.length.into())).collect()
    }

    /// Reads and verifies a blob. Data loss and a wrong hash are `Damaged`, and other errors are `Failed`.
    pub(crate) fn load(&self, id: BlobId) -> Result<Option<Blob>, StoreError> {
        let Some(extent) = lock(&self.index).get(&id).copied() else { return Ok(None) };
        let path = segment::path(&self.dir, extent.segment);
        match File::open(&path).and_then(|file| extent.read(&file, id)) {
            Ok(Some(blob)) => Ok(Some(blob)),
            Err(error) if !is_data_loss(&error) => Err(io_failure(&path)(error)),
            Err(error) => {
                // The error may be transient. The bytes stay, so that the next life finds them.
                lock(&self.index).remove(&id);
                Err(damaged(&path, error.to_string()))
            }
            Ok(None) => Err(damaged(&path, "a blob does not have its hash")),
        }
    }

    /// Adds a blob to a pack that no node uses yet. The blob is durable after [`close`](Self::close).
    ///
    /// # Errors
    /// If the disk fails or is full.
    pub fn import(&self, blob: &Blob) -> Result<(), StoreError> {
        self.put(blob, CacheMode::Bypass)
    }

    /// Closes the pack, and makes all blobs durable.
    ///
    /// # Errors
    /// If the disk fails or is full.
    pub fn close(self) -> Result<(), StoreError> {
        self.sync()
    }

    /// Writes a blob, which is readable and durable after the next sync.
    pub(crate) fn put(&self, blob: &Blob, caching: CacheMode) -> Result<(), StoreError> {
        let length = blob
            .bytes()
            .map(<[u8]>::len)
            .filter(|length| *length <= (SEGMENT_SIZE - TABLE_SIZE) as usize)
            .ok_or(StoreError::Full)? as u32;
        let writer = &mut *lock(&self.writer);
        if let Some(open) = writer.open.as_mut().filter(|open| !open.has_room(length)) {
            open.seal().map_err(io_failure(&self.dir))?;
            writer.open = None;
        }
        let open = match &mut writer.open {
            Some(open) => open,
            None if self.free_space() == Some(0) => return Err(StoreError::Full),
            none => {
                let open =
                    Appender::create(&self.dir, writer.last + 1).map_err(full_or_io_failure(&self.dir))?;
                writer.last += 1;
                none.insert(open)
            }
        };
        let extent = open.append(blob, caching).map_err(full_or_io_failure(&self.dir))?;
        writer.lengths.add_extent(extent);
        *writer.used.entry(extent.segment).or_default() += 1;
        if let Some(older) = lock(&self.index).insert(blob.id(), extent) {
            writer.deleted.entry(older.segment).or_default().push(older);
        }
        Ok(())
    }

    pub(crate) fn sync(&self) -> Result<(), StoreError> {
        let mut writer = lock(&self.writer);
        let Some(open) = &mut writer.open else { return Ok(()) };
        // Writes to a file that somebody has removed would succeed, and be lost.
        let path = segment::path(&self.dir, open.next.segment);
        open.sync().and_then(|()| fs::metadata(&path)).map(drop).map_err(io_failure(&path))
    }

    pub(crate) fn remove(&self, id: BlobId) {
        let Some(extent) = lock(&self.index).remove(&id) else { return };
        lock(&self.writer).deleted.entry(extent.segment).or_default().push(extent);
    }

    /// Frees the space of the deleted blobs of one segment, unless a backup runs. Returns whether it processed a segment.
    pub(crate) fn reclaim_space(&self) -> io::Result<bool> {
        let mut writer = lock(&self.writer);
        if writer.deleted.is_empty() || File::open(&self.dir)?.try_lock().is_err() {
            return Ok(false);
        }
        let Some((number, extents)) = writer.deleted.pop_first() else { return Ok(false) };
        let used = writer.used.remove(&number).unwrap_or_default() - extents.len();
        if used == 0 {
            writer.open.take_if(|open| open.next.segment == number);
            return fs::remove_file(segment::path(&self.dir, number)).map(|()| true);
        }
        writer.used.insert(number, used);
        let file = segment::open(&self.dir, number)?;
        extents.iter().try_for_each(|extent| extent.clear_slot(&file).inspect(|()| note_progress()))?;
        // Sync the cleared slots first. Otherwise, a crash could leave a slot that points to a hole.
        file.sync_data()?;
        for extent in &extents {
            note_progress();
            // The blob is gone either way, and its blocks return with the segment.
            if let Err(error) = extent.punch_hole(&file) {
                let folder = self.dir.display();
                note_background_error(format!("cannot free the space of deleted blobs in {folder}: {error}"));
            }
        }
        Ok(true)
    }
}

/// A shared lock on a pack, which keeps its node from reclaiming the space of deleted blobs while this value exists.
#[derive(Debug)]
pub struct Pinned {
    dir: PathBuf,
    _lock: File,
}

impl Pinned {
    /// Pins the pack in a folder.
    ///
    /// # Errors
    /// If the folder cannot be opened or locked.
    pub fn new(dir: &Path) -> Result<Self, StoreError> {
        let folder = File::open(dir).map_err(io_failure(dir))?;
        folder.lock_shared().map_err(io_failure(dir))?;
        Ok(Self { dir: dir.into(), _lock: folder })
    }

    /// Copies the intact blobs of the pinned pack to a new pack in `to`.
    ///
    /// # Errors
    /// If a disk fails or is full.
    pub fn copy(&self, to: &Path) -> Result<(), StoreError> {
        files::ensure_folder(to)?;
        let copy = |number| {
            let table = table_or_empty(&self.dir, number)?;
            if table.is_empty() {
                return Ok(());
            }
            let (old, new) =
                (File::open(segment::path(&self.dir, number))?, File::create(segment::path(to, number))?);
            let mut offset = TABLE_SIZE;
            for (id, extent) in table {
                let blob = match extent.read(&old, id) {
                    Err(error) if is_data_loss(&error) => None,
                    read => read?,
                };
                let Some(blob) = blob else { continue };
                let extent = Extent { offset, ..extent };
                extent.write(&new, &blob)?;
                offset = extent.end();
            }
            Ok(())
        };
        segment_numbers(&self.dir, EXTENSION)?.into_iter().try_for_each(copy).map_err(full_or_io_failure(to))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::segment::SLOT_COUNT;
    use super::*;

    #[test]
    fn a_pack_keeps_synced_blobs_and_forgets_deleted_and_torn_ones() {
        let dir = std::env::temp_dir().join(format!("seedbed-pack-{}", std::process::id()));
        let blobs: Vec<Blob> = (0..SLOT_COUNT + 2).map(|number| Blob::new(number.to_le_bytes())).collect();
        let pack = Pack::open(&dir).unwrap();
        blobs.iter().for_each(|blob| pack.put(blob, CacheMode::Bypass).unwrap());
        pack.sync().unwrap();
        pack.remove(blobs[1].id());
        let pinned = Pinned::new(&dir).unwrap();
        assert!(!pack.reclaim_space().unwrap());
        drop(pinned);
        assert!(pack.reclaim_space().unwrap());
        for number in [1, 2] {
            segment::open(&dir, number).unwrap().write_all_at(b"x", TABLE_SIZE.into()).unwrap();
        }
        let pack = Pack::open(&dir).unwrap();
        assert!(matches!(pack.load(blobs[0].id()), Err(StoreError::Damaged { .. })));
        for (number, blob) in (0..).zip(&blobs).skip(1) {
            assert_eq!(
                pack.load(blob.id()).unwrap().as_ref(),
                (number != 1 && number != SLOT_COUNT).then_some(blob)
            );
        }
        blobs.iter().for_each(|blob| pack.remove(blob.id()));
        while pack.reclaim_space().unwrap() {}
        fs::remove_dir(&dir).expect("no segment is left");
    }

    #[test]
    fn a_reader_tells_an_unreadable_blob_from_a_missing_one() {
        let dir = std::env::temp_dir().join(format!("seedbed-pack-reader-{}", std::process::id()));
        let stored = Blob::new(*b"stored");
        let missing = Blob::new(*b"missing");
        let pack = Pack::open(&dir).unwrap();
        pack.put(&stored, CacheMode::Bypass).unwrap();
        pack.sync().unwrap();
        let reader = PackReader::open(&dir);
        assert_eq!(reader.try_load(stored.id()).unwrap().as_ref(), Some(&stored));
        fs::remove_dir_all(&dir).unwrap();
        assert!(matches!(reader.try_load(stored.id()), Err(StoreError::Failed { .. })));
        assert_eq!(reader.try_load(missing.id()).unwrap(), None);
    }

    #[test]
    fn errors_of_one_file_are_losses_and_a_disk_without_a_size_has_no_limit() {
        let loses = |code: Errno| is_data_loss(&code.into());
        assert!([Errno::IO, Errno::NOENT, Errno::BADMSG, Errno::STALE].into_iter().all(loses));
        assert!(![Errno::MFILE, Errno::NOMEM, Errno::NOSPC].into_iter().any(loses));
        assert_eq!(
            [free_for_blobs(0, 0), free_for_blobs(400, 300), free_for_blobs(400, 0)],
            [None, Some(200), Some(0)]
        );
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_pack_opens_without_the_blobs_of_an_unreadable_segment() {
        let dir = std::env::temp_dir().join(format!("seedbed-pack-unreadable-{}", std::process::id()));
        let [old, new] = [*b"old", *b"new"].map(Blob::new);
        Pack::open(&dir).unwrap().put(&old, CacheMode::Keep).unwrap();
        // A read at the start of this file fails as on a bad sector.
        std::os::unix::fs::symlink("/proc/self/mem", segment::path(&dir, 2)).unwrap();
        let pack = Pack::open(&dir).unwrap();
        assert_eq!(pack.unreadable(), [dir.join("0000000002.unreadable")]);
        // Nor does a later life take the number, so that the file can be restored under it.
        Pack::open(&dir).unwrap().put(&new, CacheMode::Keep).unwrap();
        assert_eq!(segment_numbers(&dir, EXTENSION).unwrap(), [1, 3]);
        Pinned::new(&dir).unwrap().copy(&dir.join("backup")).unwrap();
        let pack = Pack::open(&dir.join("backup")).unwrap();
        for blob in [old, new] {
            assert_eq!(pack.load(blob.id()).unwrap(), Some(blob));
        }
        // It comes back with a slot whose blob never reached the disk.
        let (torn, (file, _)) = (Blob::new(*b"torn"), segment::create(&dir, 2).unwrap());
        Extent { segment: 2, slot: 0, offset: TABLE_SIZE, length: 4 }.write_slot(&file, torn.id()).unwrap();
        assert_eq!(Pack::open(&dir).unwrap().load(torn.id()).unwrap(), None);
        fs::remove_dir_all(&dir).unwrap();
    }
}
