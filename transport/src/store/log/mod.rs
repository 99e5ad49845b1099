//! The durable store: a log that is preallocated and overwritten, and blobs as files.
//!
//! ```text
//! DIR/store              the manifest: the store's id, how often it was opened, which segments it has
//! DIR/lock               held by the process that has it open
//! DIR/log/000000000001.log    segments, each preallocated to its full length
//! DIR/blobs/ab/abcd...   blobs, named by their content
//! ```
//!
//! Overwriting zeros that are on disk already makes a sync write only data, which is twice as fast as a sync of a growing file. A
//! checkpoint replaces the earlier records of its tag. It is one entry, or several that take effect with the last one. Records that no
//! checkpoint has replaced are *live*. When a segment is full and more than half of the log is dead, a compaction writes the live records
//! into new segments, and switches the manifest to them. That takes seconds for a large log. A protocol avoids it if it replaces all of
//! its tags now and then: the oldest segments are then simply removed.
//!
//! Appended records wait in memory for the next sync, up to [`WRITE_MAX`] bytes. Dropping the store loses them, as a power failure would.

mod blobs;
mod copy;
mod dead_prefix;
mod entry;
mod image;
mod live_records;
mod manifest;
mod recover;
mod salvage;
mod segment;
mod stopped;
#[cfg(test)]
mod tests;
mod writer;

use std::fs::{self, File, TryLockError};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use ring::rand::{SecureRandom, SystemRandom};
use seedbed_contract::{Blob, BlobId, Life, Tag};

use self::blobs::Blobs;
pub use self::blobs::{blob_ids, import_blob, read_blob};
pub use self::copy::copy;
use self::dead_prefix::DeadPrefix;
use self::entry::EntryKind;
pub use self::image::Image;
use self::manifest::{Manifest, StoreId};
pub use self::salvage::Salvaged;
pub use self::stopped::StoppedStore;
use self::writer::Writer;
use super::files::{self, damaged, full_or_io_failure, io_failure};
use super::pack::Pack;
use super::{OpenedStore, RecordSizes, Store, StoreError, record_size};

const DATA_LOSS_ADVICE: &str = "If other nodes have the data, move away this node's folder `data`, or in a cloud only \
    `data/services/NAME` and `NAME.created` beside it. At its next start, the node then recovers from the others. Never copy an \
    old folder back. See \"A node has lost data\" in docs/cloud/troubleshooting.md";

/// The maximum number of bytes that are buffered for a sync. Beyond it, they are written to the file, but not yet synced.
pub const WRITE_MAX: usize = 1 << 20;
/// The maximum payload of a batch of several records that a compaction or an image writes.
const BATCH_BYTES_MAX: usize = 64 << 10;

/// The options and size limits of a [`Log`]. The defaults are meant to be kept.
#[derive(Clone, Debug, PartialEq)]
pub struct Options {
    /// Whether to create a store if the folder is absent or empty. Otherwise, that is an error: a node that has lost its durable state must
    /// not act as if it had never promised anything.
    pub create: bool,
    /// The length of a segment in bytes. A segment that must hold a longer entry is longer.
    pub segment: u64,
    /// The maximum length of a record, in bytes.
    pub record_max: usize,
    /// The maximum bytes of one entry of a checkpoint. A longer checkpoint is split into several entries, between records.
    pub part: usize,
    /// The maximum total size of the live records, with eight bytes of overhead for each. On disk, the log takes up to three times as much,
    /// plus two segments.
    pub records_max: u64,
    /// The maximum length of a blob, in bytes.
    pub blob_max: u64,
    /// The maximum total length of all blobs, in bytes.
    pub blobs_max: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            create: false,
            segment: 4 << 20,
            record_max: 16 << 20,
            part: 1 << 20,
            records_max: 64 << 30,
            blob_max: 64 << 20,
            blobs_max: u64::MAX,
        }
    }
}

impl Options {
    /// Limits the lengths of records and checkpoint parts to what the format of an entry can hold.
    fn clamp_lengths(mut self) -> Self {
        const ENTRY_MAX: usize = 1 << 30;
        self.record_max = self.record_max.min(ENTRY_MAX);
        self.part = self.part.min(ENTRY_MAX);
        self
    }
}

/// A store on disk: a segmented write-ahead log of records, and a folder of blobs.
#[derive(Debug)]
pub struct Log {
    dir: PathBuf,
    options: Options,
    manifest: Manifest,
    writer: Writer,
    live: RecordSizes,
    /// The sizes of the live records at the last sync.
    durable: RecordSizes,
    prefix: DeadPrefix,
    blobs: Blobs,
    pack: Option<Pack>,
    /// Whether an I/O operation has failed, so that the state of the disk is unknown.
    is_broken: bool,
    /// The locked file that keeps other processes out until the store is dropped.
    _lock: File,
}

impl Log {
    /// Opens a store, recovers its records, and begins its next life.
    ///
    /// # Errors
    /// If it is damaged, in use, or the disk fails; then nothing of it is changed.
    pub fn open(dir: &Path, options: Options) -> Result<OpenedStore<Self>, StoreError> {
        let options = options.clamp_lengths();
        if options.create && !dir.exists() {
            fs::create_dir_all(dir).map_err(full_or_io_failure(dir))?;
            files::sync_folder(files::parent(dir))?;
        }
        let lock = lock_store(dir)?;
        let mut manifest = match Manifest::load(dir)? {
            Some(manifest) => manifest,
            None => create_manifest(dir, &options)?,
        };
        let folder = segments_dir(dir);
        let recovered = recover::recover(&folder, &manifest)?;
        files::ensure_folder(&folder)?;
        remove_stray_files(&folder, &manifest)?;
        let blobs = Blobs::open(dir, &options)?;
        let mut writer = match &recovered.last {
            Some(last) => {
                Writer::resume(&folder, last, recovered.next_sequence, recovered.entry_bytes, &options)?
            }
            None => Writer::start(&folder, manifest.id, manifest.first, recovered.next_sequence, &options)?,
        };
        let life = Life(manifest.lives);
        let too_many_lives = || {
            damaged(&manifest::path(dir), "it has been opened too often: let the machine join as a new node")
        };
        manifest.lives = manifest.lives.checked_add(1).ok_or_else(too_many_lives)?;
        manifest.last = writer.segment_number();
        manifest.synced = recovered.next_sequence - 1;
        manifest.save(dir)?;
        writer.write_sync_mark()?;
        let live = recovered.replay.record_sizes();
        let log = recovered.replay.into_records();
        let dir = dir.to_owned();
        let prefix = DeadPrefix::new(log.iter().map(|(tag, _)| *tag), manifest.first);
        let durable = live.clone();
        let store = Self {
            dir,
            options,
            manifest,
            writer,
            live,
            durable,
            prefix,
            blobs,
            pack: None,
            is_broken: false,
            _lock: lock,
        };
        Ok(OpenedStore { store, log, life })
    }

    /// Reads all of a store that nobody has open, and returns the problems that it finds. It only creates the lock file, if missing.
    ///
    /// # Errors
    /// If the store is in use or there is none.
    pub fn verify(dir: &Path) -> Result<Vec<StoreError>, StoreError> {
        let _lock = lock_store(dir)?;
        let mut problems = Vec::new();
        match Manifest::load(dir) {
            Ok(Some(manifest)) => problems.extend(recover::recover(&segments_dir(dir), &manifest).err()),
            Ok(None) => problems.push(no_store_error(dir)),
            Err(problem) => problems.push(problem),
        }
        problems.extend(blobs::list_files(dir)?.iter().filter_map(|path| blobs::verify_file(path).err()));
        Ok(problems)
    }

    /// Reads the records of a store that nobody has open, oldest first. It changes no data, and begins no life.
    ///
    /// # Errors
    /// If the store is damaged or in use, or there is none.
    pub fn read(dir: &Path) -> Result<Vec<(Tag, Vec<u8>)>, StoreError> {
        let _lock = lock_store(dir)?;
        let manifest = Manifest::load(dir)?.ok_or_else(|| no_store_error(dir))?;
        Ok(recover::recover(&segments_dir(dir), &manifest)?.replay.into_records())
    }

    /// Lets the host keep all blobs in this pack.
    pub fn set_pack(&mut self, pack: Pack) {
        self.pack = Some(pack);
    }

    /// Runs `operation`, unless an earlier one has failed. An I/O failure marks the log as broken.
    fn run_unless_broken<T>(
        &mut self,
        operation: impl FnOnce(&mut Self) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        if self.is_broken {
            return Err(io_failure(&self.dir)(std::io::Error::other(
                "an earlier disk operation failed: restart the node",
            )));
        }
        let done = operation(self);
        self.is_broken = matches!(done, Err(StoreError::Failed { .. }));
        done
    }

    /// Ensures that an entry with a payload of this length fits into the open segment, by garbage collection or a new segment.
    fn make_room(&mut self, payload: usize) -> Result<(), StoreError> {
        if self.writer.fits(payload) {
            return Ok(());
        }
        self.collect_garbage()?;
        if !self.writer.fits(payload) {
            self.roll_over_if_full(payload)?;
            self.prefix.add_trim_point(self.writer.segment_number(), self.writer.used);
        }
        Ok(())
    }

    /// Removes some of the oldest segments, if they hold no live record. The log must be synced.
    fn trim_dead_prefix(&mut self) -> Result<(), StoreError> {
        let Some((first, bytes)) = self.prefix.next_trim() else { return Ok(()) };
        self.replace_manifest(Manifest { first, ..self.manifest.clone() })?;
        self.prefix.on_trimmed(first, bytes);
        self.writer.on_segments_removed(bytes);
        self.remove_old_segments()
    }

    fn replace_manifest(&mut self, manifest: Manifest) -> Result<(), StoreError> {
        manifest.save(&self.dir)?;
        self.manifest = manifest;
        Ok(())
    }

    /// Removes the segments before the manifest's first. One is kept as the spare, which the next segment overwrites.
    fn remove_old_segments(&self) -> Result<(), StoreError> {
        let folder = segments_dir(&self.dir);
        files::rename_durably(
            &segment::path(&folder, self.manifest.first - 1),
            &segment::spare_path(&folder),
        )?;
        remove_stray_files(&folder, &self.manifest)
    }

    /// Trims or compacts the log, if dead entries take more space than the live records.
    fn collect_garbage(&mut self) -> Result<(), StoreError> {
        if !self.is_mostly_garbage() {
            return Ok(());
        }
        self.writer.sync()?;
        match self.trim_or_compact() {
            Err(StoreError::Full) => remove_stray_files(&segments_dir(&self.dir), &self.manifest),
            done => done,
        }
    }

    const fn is_mostly_garbage(&self) -> bool {
        self.writer.used > self.live.total.saturating_mul(2)
    }

    /// Compacts the synced log, unless it is enough to remove old segments.
    fn trim_or_compact(&mut self) -> Result<(), StoreError> {
        // If entries were rolled back, the records that they replaced are still live.
        while self.is_mostly_garbage() && !self.writer.has_rolled_back && self.prefix.next_trim().is_some() {
            self.trim_dead_prefix()?;
        }
        if self.is_mostly_garbage() { self.compact() } else { Ok(()) }
    }

    /// Starts a new segment, unless an entry with a payload of this length fits into the open one. It collects no garbage.
    fn roll_over_if_full(&mut self, payload: usize) -> Result<(), StoreError> {
        if self.writer.fits(payload) {
            return Ok(());
        }
        // A new segment may only follow one that is completely durable.
        self.writer.sync()?;
        let next = self.writer.create_next_segment(payload)?;
        let manifest =
            Manifest { last: next.number, synced: self.writer.last_synced(), ..self.manifest.clone() };
        if let Err(error) = manifest.save(&self.dir) {
            remove_stray_files(&segments_dir(&self.dir), &self.manifest)?;
            return Err(error);
        }
        self.manifest = manifest;
        self.writer.switch_segment(next);
        Ok(())
    }

    /// Rewrites the live records into new segments, and removes the old segments.
    fn compact(&mut self) -> Result<(), StoreError> {
        let folder = segments_dir(&self.dir);
        let mut next = self.writer.last_synced() + 1;
        let records = match live_records::read(&folder, &self.manifest, next) {
            Some(records) => records,
            None => {
                let recovered = recover::recover(&folder, &self.manifest)?;
                next = recovered.next_sequence;
                recovered.replay.into_records()
            }
        };
        let (id, first) = (self.manifest.id, self.manifest.last + 1);
        let mut writer = Writer::start(&folder, id, first, next, &self.options)?;
        let prefix = DeadPrefix::new(records.iter().map(|(tag, _)| *tag), first);
        for (tag, records) in group_into_batches(records) {
            let payload = entry::encode_records(&records);
            if !writer.fits(payload.len()) {
                writer.sync()?;
                let next = writer.create_next_segment(payload.len())?;
                writer.switch_segment(next);
            }
            writer.push(tag, EntryKind::Batch, &payload)?;
        }
        writer.sync()?;
        let manifest = Manifest {
            first,
            last: writer.segment_number(),
            synced: writer.last_synced(),
            ..self.manifest.clone()
        };
        self.replace_manifest(manifest)?;
        (self.writer, self.prefix) = (writer, prefix);
        self.remove_old_segments()
    }
}

impl Store for Log {
    fn take_pack(&mut self) -> Option<Pack> {
        self.pack.take()
    }

    fn append(&mut self, tag: Tag, record: &[u8]) -> Result<(), StoreError> {
        let size = record_size(record);
        self.run_unless_broken(|log| {
            if record.len() > log.options.record_max || log.live.total + size > log.options.records_max {
                return Err(StoreError::Full);
            }
            log.make_room(record.len())?;
            log.writer.push(tag, EntryKind::Record, record)?;
            log.prefix.add_record(tag, log.writer.segment_number());
            log.live.add(tag, size);
            Ok(())
        })
    }

    fn checkpoint(&mut self, tag: Tag, records: &[Vec<u8>]) -> Result<(), StoreError> {
        let size: u64 = records.iter().map(|record| record_size(record)).sum();
        self.run_unless_broken(|log| {
            let total = log.live.total - log.live.tag_size(tag) + size;
            let is_long = records.iter().any(|record| record.len() > log.options.record_max);
            if is_long || total > log.options.records_max {
                return Err(StoreError::Full);
            }
            let parts = split_into_parts(records, log.options.part);
            if parts.len() > 1 {
                log.collect_garbage()?;
            }
            let mut begun = None;
            for (nth, part) in parts.iter().enumerate() {
                let (payload, is_last) = (entry::encode_records(part), nth + 1 == parts.len());
                let kind = match (nth, is_last) {
                    (0, true) => EntryKind::Checkpoint,
                    (0, false) => EntryKind::FirstPart,
                    (_, false) => EntryKind::MiddlePart,
                    (_, true) => EntryKind::LastPart,
                };
                // No garbage collection may run between two parts, because it would drop the incomplete checkpoint.
                if nth == 0 {
                    log.make_room(payload.len())?
                } else {
                    log.roll_over_if_full(payload.len())?
                }
                log.writer.push(tag, kind, &payload)?;
                begun.get_or_insert(log.writer.segment_number());
            }
            log.prefix.clear_tag(tag);
            if let Some(segment) = begun.filter(|_| !records.is_empty()) {
                log.prefix.add_record(tag, segment);
            }
            log.live.clear(tag);
            log.live.add(tag, size);
            Ok(())
        })
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        self.run_unless_broken(|log| {
            let synced = log.writer.sync();
            if log.writer.take_rollback_flag() {
                log.live.clone_from(&log.durable);
                log.prefix.roll_back();
                return Err(StoreError::Full);
            }
            synced?;
            log.durable.clone_from(&log.live);
            log.prefix.commit();
            match log.trim_dead_prefix() {
                // The entries are durable all the same.
                Err(StoreError::Full) => Ok(()),
                trimmed => trimmed,
            }
        })
    }

    fn put(&mut self, blob: &Blob) -> Result<(), StoreError> {
        self.run_unless_broken(|log| log.blobs.put(blob))
    }

    fn load(&mut self, id: BlobId) -> Result<Option<Blob>, StoreError> {
        self.run_unless_broken(|log| log.blobs.load(id))
    }

    fn remove(&mut self, id: BlobId) -> Result<(), StoreError> {
        self.run_unless_broken(|log| log.blobs.remove(id))
    }
}

fn segments_dir(dir: &Path) -> PathBuf {
    dir.join("log")
}

fn lock_store(dir: &Path) -> Result<File, StoreError> {
    let path = dir.join("lock");
    let file = match File::options().write(true).create(true).truncate(false).open(&path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Err(no_store_error(dir)),
        Err(error) => return Err(io_failure(&path)(error)),
    };
    // A command takes the lock for an instant, to learn whether the node runs. That must not keep the node from starting.
    const ATTEMPTS: usize = 10;
    const PAUSE: std::time::Duration = std::time::Duration::from_millis(2);
    for _ in 0..ATTEMPTS {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::WouldBlock) => std::thread::sleep(PAUSE),
            Err(TryLockError::Error(error)) => return Err(io_failure(&path)(error)),
        }
    }
    Err(StoreError::InUse { path: dir.to_owned() })
}

/// Creates and saves the manifest of a new store, if the options allow that and the folder holds no data.
fn create_manifest(dir: &Path, options: &Options) -> Result<Manifest, StoreError> {
    let has_segments =
        files::list_folder(&segments_dir(dir))?.iter().any(|path| segment::parse_number(path).is_some());
    if has_segments || !blobs::list_files(dir)?.is_empty() {
        return Err(damaged(
            &manifest::path(dir),
            format!("it is missing, but the folder contains data. {DATA_LOSS_ADVICE}"),
        ));
    }
    if !options.create {
        return Err(no_store_error(dir));
    }
    let mut id = [0; 16];
    let error = |_| io_failure(dir)(std::io::Error::other("the operating system provides no random bytes"));
    SystemRandom::new().fill(&mut id).map_err(error)?;
    let manifest = Manifest::new(StoreId(id));
    manifest.save(dir)?;
    Ok(manifest)
}

fn no_store_error(dir: &Path) -> StoreError {
    let what = "there is no store in this folder. If this node has run before, check that its disk is mounted. If the \
                store is lost, see \"A node has lost data\" in docs/cloud/troubleshooting.md";
    damaged(dir, what)
}

/// Removes the temporary files that a crash has left, and segments that the manifest does not list.
fn remove_stray_files(folder: &Path, manifest: &Manifest) -> Result<(), StoreError> {
    for path in files::list_folder(folder)? {
        let is_ours = match segment::parse_number(&path) {
            Some(number) => (manifest.first..=manifest.last).contains(&number),
            None => path.extension().is_none_or(|extension| extension != files::TEMP_EXTENSION),
        };
        if !is_ours {
            files::remove_if_exists(&path)?;
        }
    }
    Ok(())
}

/// Splits records into one or more parts of at most `length_max` bytes. A single longer record is a part of its own.
fn split_into_parts(records: &[Vec<u8>], length_max: usize) -> Vec<&[Vec<u8>]> {
    let (mut parts, mut begin, mut length) = (Vec::new(), 0, 0);
    for (at, record) in records.iter().enumerate() {
        length += 4 + record.len();
        if at > begin && length > length_max {
            parts.push(&records[begin..at]);
            (begin, length) = (at, 4 + record.len());
        }
    }
    parts.push(&records[begin..]);
    parts
}

/// Groups consecutive records of the same tag into batches of limited size.
fn group_into_batches(records: Vec<(Tag, Vec<u8>)>) -> Vec<(Tag, Vec<Vec<u8>>)> {
    let mut batches: Vec<(Tag, Vec<Vec<u8>>)> = Vec::new();
    let mut length = 0;
    for (tag, record) in records {
        length += record.len() + 4;
        match batches.last_mut() {
            Some((last, batch)) if *last == tag && length <= BATCH_BYTES_MAX => batch.push(record),
            _ => {
                length = record.len() + 4;
                batches.push((tag, vec![record]));
            }
        }
    }
    batches
}
