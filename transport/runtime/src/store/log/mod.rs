//! The durable store: a log that is preallocated and overwritten, and blobs as files.
//!
//! ```text
//! DIR/store              who this store is, how often it was opened, which segments it has
//! DIR/lock               held by the process that has it open
//! DIR/log/000000000001.log    segments, each as long as it will ever be from the start
//! DIR/blobs/ab/abcd...   blobs, named by their content
//! ```
//!
//! Appending over zeros that are on disk already makes a sync write data alone, which is twice as fast as a
//! sync of a file that grows. A checkpoint takes the place of the records before it: one entry, or several of
//! which the last one counts. When a segment is full and more than half of the log is out of date, what
//! counts is written into new segments, and the marker is changed to them. That takes seconds for a large log.
//! A protocol avoids it if it replaces all of its tags now and then: the oldest segments are then simply removed.
//!
//! What is appended waits in memory for the next sync, at most [`WRITE_MAX`] bytes of it: a store that is
//! dropped instead loses it, as if the power had gone.

mod blobs;
mod copy;
mod entry;
mod image;
mod live;
mod manifest;
mod prefix;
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
use self::entry::Kind;
pub use self::image::Image;
use self::manifest::{Manifest, StoreId};
use self::prefix::Prefix;
pub use self::salvage::Salvaged;
pub use self::stopped::StoppedStore;
use self::writer::Writer;
use super::files::{self, damaged, failed, refused};
use super::pack::Pack;
use super::{Ledger, OpenedStore, Store, StoreError, weight};

/// What to do with a store that has lost something.
const ADVICE: &str = "If other nodes have the data, move away this node's folder `data`, or in a cloud only \
    `data/services/NAME` and `NAME.created` beside it. At its next start, the node then recovers from the others. Never copy an \
    old folder back. See \"A node has lost data\" in docs/cloud/troubleshooting.md";

/// What waits for a sync is written to the file, not yet synced, when it is more than this.
pub const WRITE_MAX: usize = 1 << 20;
/// Records are rewritten in batches of this size.
const BATCH: usize = 64 << 10;

/// How a store is opened, and its bounds. The defaults are meant to be kept.
#[derive(Clone, Debug, PartialEq)]
pub struct Options {
    /// A folder that is absent or empty is a first start. Otherwise that is an error: a node that finds
    /// nothing where its promises should be must not act as if it had made none.
    pub create: bool,
    /// The length of a segment in bytes. One that must take a longer entry is longer.
    pub segment: u64,
    /// The longest record.
    pub record_max: usize,
    /// A checkpoint that is longer is written in several entries.
    pub part: usize,
    /// What all records that count may take, each with eight bytes on top. On disk it is up to three times as
    /// much, and two segments.
    pub records_max: u64,
    /// The longest blob.
    pub blob_max: u64,
    /// What all blobs may take.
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
    /// What an entry can hold is limited by its form.
    fn bounded(mut self) -> Self {
        const ENTRY_MAX: usize = 1 << 30;
        self.record_max = self.record_max.min(ENTRY_MAX);
        self.part = self.part.min(ENTRY_MAX);
        self
    }
}

/// A store on disk.
#[derive(Debug)]
pub struct Log {
    dir: PathBuf,
    options: Options,
    manifest: Manifest,
    writer: Writer,
    live: Ledger,
    /// The same at the last sync.
    durable: Ledger,
    prefix: Prefix,
    blobs: Blobs,
    pack: Option<Pack>,
    /// An operation has failed, and what is on disk is unknown.
    is_broken: bool,
    /// Unlocked when it is closed.
    _lock: File,
}

impl Log {
    /// Opens a store; its next life begins.
    ///
    /// # Errors
    /// If it is damaged, in use, or the disk fails; then nothing of it is changed.
    pub fn open(dir: &Path, options: Options) -> Result<OpenedStore<Self>, StoreError> {
        let options = options.bounded();
        if options.create && !dir.exists() {
            fs::create_dir_all(dir).map_err(refused(dir))?;
            files::sync_folder(files::parent(dir))?;
        }
        let lock = lock(dir)?;
        let mut manifest = match Manifest::load(dir)? {
            Some(manifest) => manifest,
            None => first_start(dir, &options)?,
        };
        let folder = segments(dir);
        let recovered = recover::recover(&folder, &manifest)?;
        files::make_folder(&folder)?;
        sweep(&folder, &manifest)?;
        let blobs = Blobs::open(dir, &options)?;
        let mut writer = match &recovered.last {
            Some(last) => Writer::resume(&folder, last, recovered.next, recovered.used, &options)?,
            None => Writer::start(&folder, manifest.id, manifest.first, recovered.next, &options)?,
        };
        let life = Life(manifest.lives);
        let spent = || {
            damaged(&manifest::path(dir), "it has been opened too often: let the machine join as a new node")
        };
        manifest.lives = manifest.lives.checked_add(1).ok_or_else(spent)?;
        manifest.last = writer.number();
        manifest.synced = recovered.next - 1;
        manifest.save(dir)?;
        writer.mark()?;
        let live = recovered.replay.ledger();
        let log = recovered.replay.into_records();
        let dir = dir.to_owned();
        let prefix = Prefix::new(log.iter().map(|(tag, _)| *tag), manifest.first);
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

    /// Reads everything in a store that nobody has open, changes nothing, and tells what is wrong with it.
    ///
    /// # Errors
    /// If the store is in use or there is none.
    pub fn verify(dir: &Path) -> Result<Vec<StoreError>, StoreError> {
        let _lock = lock(dir)?;
        let mut problems = Vec::new();
        match Manifest::load(dir) {
            Ok(Some(manifest)) => problems.extend(recover::recover(&segments(dir), &manifest).err()),
            Ok(None) => problems.push(missing(dir)),
            Err(problem) => problems.push(problem),
        }
        problems.extend(blobs::paths(dir)?.iter().filter_map(|path| blobs::check(path).err()));
        Ok(problems)
    }

    /// The records of a store that nobody has open, oldest first. It changes nothing, and begins no life.
    ///
    /// # Errors
    /// If the store is damaged or in use, or there is none.
    pub fn read(dir: &Path) -> Result<Vec<(Tag, Vec<u8>)>, StoreError> {
        let _lock = lock(dir)?;
        let manifest = Manifest::load(dir)?.ok_or_else(|| missing(dir))?;
        Ok(recover::recover(&segments(dir), &manifest)?.replay.into_records())
    }

    /// Lets the host keep all blobs in this pack.
    pub fn set_pack(&mut self, pack: Pack) {
        self.pack = Some(pack);
    }

    /// Does something, unless something has failed before.
    fn attempt<T>(&mut self, act: impl FnOnce(&mut Self) -> Result<T, StoreError>) -> Result<T, StoreError> {
        if self.is_broken {
            return Err(failed(&self.dir)(std::io::Error::other(
                "an earlier disk operation failed: restart the node",
            )));
        }
        let done = act(self);
        self.is_broken = matches!(done, Err(StoreError::Failed { .. }));
        done
    }

    /// Sees to it that an entry with a payload of this length fits into the segment.
    fn make_room(&mut self, payload: usize) -> Result<(), StoreError> {
        if self.writer.fits(payload) {
            return Ok(());
        }
        self.tidy()?;
        if !self.writer.fits(payload) {
            self.go_on(payload)?;
            self.prefix.add_cut(self.writer.number(), self.writer.used);
        }
        Ok(())
    }

    /// Removes some of the oldest segments, if nothing in them counts. The log must be synced.
    fn trim(&mut self) -> Result<(), StoreError> {
        let Some((first, bytes)) = self.prefix.next_cut() else { return Ok(()) };
        self.begin_at(Manifest { first, ..self.manifest.clone() })?;
        self.prefix.cut(first, bytes);
        self.writer.forget(bytes);
        self.remove_earlier()
    }

    fn begin_at(&mut self, manifest: Manifest) -> Result<(), StoreError> {
        manifest.save(&self.dir)?;
        self.manifest = manifest;
        Ok(())
    }

    /// Removes the segments before the first. One is kept: the next segment goes over it.
    fn remove_earlier(&self) -> Result<(), StoreError> {
        let folder = segments(&self.dir);
        files::rename(&segment::path(&folder, self.manifest.first - 1), &segment::spare(&folder))?;
        sweep(&folder, &self.manifest)
    }

    /// Leaves behind what does not count, if it is more than what does.
    fn tidy(&mut self) -> Result<(), StoreError> {
        if !self.is_wasteful() {
            return Ok(());
        }
        self.writer.sync()?;
        match self.shrink() {
            Err(StoreError::Full) => sweep(&segments(&self.dir), &self.manifest),
            done => done,
        }
    }

    const fn is_wasteful(&self) -> bool {
        self.writer.used > self.live.total.saturating_mul(2)
    }

    /// Rewrites the synced log, unless it is enough to remove old segments.
    fn shrink(&mut self) -> Result<(), StoreError> {
        // If entries were given up, what they replaced still counts.
        while self.is_wasteful() && !self.writer.is_short && self.prefix.next_cut().is_some() {
            self.trim()?;
        }
        if self.is_wasteful() { self.compact() } else { Ok(()) }
    }

    /// As [`make_room`](Self::make_room), and leaves alone what is there.
    fn go_on(&mut self, payload: usize) -> Result<(), StoreError> {
        if self.writer.fits(payload) {
            return Ok(());
        }
        // A segment follows only on one that is whole.
        self.writer.sync()?;
        let next = self.writer.following(payload)?;
        let manifest = Manifest { last: next.number, synced: self.writer.synced(), ..self.manifest.clone() };
        if let Err(error) = manifest.save(&self.dir) {
            sweep(&segments(&self.dir), &self.manifest)?;
            return Err(error);
        }
        self.manifest = manifest;
        self.writer.turn_to(next);
        Ok(())
    }

    /// Writes what counts into new segments and leaves the old ones.
    fn compact(&mut self) -> Result<(), StoreError> {
        let folder = segments(&self.dir);
        let mut next = self.writer.synced() + 1;
        let records = match live::records(&folder, &self.manifest, next) {
            Some(records) => records,
            None => {
                let recovered = recover::recover(&folder, &self.manifest)?;
                next = recovered.next;
                recovered.replay.into_records()
            }
        };
        let (id, first) = (self.manifest.id, self.manifest.last + 1);
        let mut writer = Writer::start(&folder, id, first, next, &self.options)?;
        let prefix = Prefix::new(records.iter().map(|(tag, _)| *tag), first);
        for (tag, records) in batches(records) {
            let payload = entry::pack(&records);
            if !writer.fits(payload.len()) {
                writer.sync()?;
                let next = writer.following(payload.len())?;
                writer.turn_to(next);
            }
            writer.push(tag, Kind::Batch, &payload)?;
        }
        writer.sync()?;
        let manifest =
            Manifest { first, last: writer.number(), synced: writer.synced(), ..self.manifest.clone() };
        self.begin_at(manifest)?;
        (self.writer, self.prefix) = (writer, prefix);
        self.remove_earlier()
    }
}

impl Store for Log {
    fn take_pack(&mut self) -> Option<Pack> {
        self.pack.take()
    }

    fn append(&mut self, tag: Tag, record: &[u8]) -> Result<(), StoreError> {
        let weight = weight(record);
        self.attempt(|log| {
            if record.len() > log.options.record_max || log.live.total + weight > log.options.records_max {
                return Err(StoreError::Full);
            }
            log.make_room(record.len())?;
            log.writer.push(tag, Kind::Record, record)?;
            log.prefix.add(tag, log.writer.number());
            log.live.add(tag, weight);
            Ok(())
        })
    }

    fn checkpoint(&mut self, tag: Tag, records: &[Vec<u8>]) -> Result<(), StoreError> {
        let weight: u64 = records.iter().map(|record| weight(record)).sum();
        self.attempt(|log| {
            let total = log.live.total - log.live.of(tag) + weight;
            let is_long = records.iter().any(|record| record.len() > log.options.record_max);
            if is_long || total > log.options.records_max {
                return Err(StoreError::Full);
            }
            let parts = parts(records, log.options.part);
            if parts.len() > 1 {
                log.tidy()?;
            }
            let mut begun = None;
            for (nth, part) in parts.iter().enumerate() {
                let (payload, is_last) = (entry::pack(part), nth + 1 == parts.len());
                let kind = match (nth, is_last) {
                    (0, true) => Kind::Checkpoint,
                    (0, false) => Kind::First,
                    (_, false) => Kind::More,
                    (_, true) => Kind::Last,
                };
                // What has begun and not ended counts for nothing, and must not be left behind.
                if nth == 0 {
                    log.make_room(payload.len())?
                } else {
                    log.go_on(payload.len())?
                }
                log.writer.push(tag, kind, &payload)?;
                begun.get_or_insert(log.writer.number());
            }
            log.prefix.clear(tag);
            if let Some(segment) = begun.filter(|_| !records.is_empty()) {
                log.prefix.add(tag, segment);
            }
            log.live.clear(tag);
            log.live.add(tag, weight);
            Ok(())
        })
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        self.attempt(|log| {
            let synced = log.writer.sync();
            if log.writer.take_short() {
                log.live.clone_from(&log.durable);
                log.prefix.roll_back();
                return Err(StoreError::Full);
            }
            synced?;
            log.durable.clone_from(&log.live);
            log.prefix.commit();
            match log.trim() {
                // The entries are durable all the same.
                Err(StoreError::Full) => Ok(()),
                trimmed => trimmed,
            }
        })
    }

    fn put(&mut self, blob: &Blob) -> Result<(), StoreError> {
        self.attempt(|log| log.blobs.put(blob))
    }

    fn load(&mut self, id: BlobId) -> Result<Option<Blob>, StoreError> {
        self.attempt(|log| log.blobs.load(id))
    }

    fn remove(&mut self, id: BlobId) -> Result<(), StoreError> {
        self.attempt(|log| log.blobs.remove(id))
    }
}

fn segments(dir: &Path) -> PathBuf {
    dir.join("log")
}

/// Takes the store for this process.
fn lock(dir: &Path) -> Result<File, StoreError> {
    let path = dir.join("lock");
    let file = match File::options().write(true).create(true).truncate(false).open(&path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Err(missing(dir)),
        Err(error) => return Err(failed(&path)(error)),
    };
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(StoreError::InUse { path: dir.to_owned() }),
        Err(TryLockError::Error(error)) => Err(failed(&path)(error)),
    }
}

/// The marker of a store that begins now, if it may.
fn first_start(dir: &Path, options: &Options) -> Result<Manifest, StoreError> {
    let has_segments = files::list(&segments(dir))?.iter().any(|path| segment::number(path).is_some());
    if has_segments || !blobs::paths(dir)?.is_empty() {
        return Err(damaged(
            &manifest::path(dir),
            format!("it is missing, but the folder contains data. {ADVICE}"),
        ));
    }
    if !options.create {
        return Err(missing(dir));
    }
    let mut id = [0; 16];
    let error = |_| failed(dir)(std::io::Error::other("the operating system provides no random bytes"));
    SystemRandom::new().fill(&mut id).map_err(error)?;
    let manifest = Manifest::new(StoreId(id));
    manifest.save(dir)?;
    Ok(manifest)
}

fn missing(dir: &Path) -> StoreError {
    let what = "there is no store in this folder. If this node has run before, check that its disk is mounted. If the \
                store is lost, see \"A node has lost data\" in docs/cloud/troubleshooting.md";
    damaged(dir, what)
}

/// Removes what a crash left unfinished, and segments that the marker does not name.
fn sweep(folder: &Path, manifest: &Manifest) -> Result<(), StoreError> {
    for path in files::list(folder)? {
        let is_ours = match segment::number(&path) {
            Some(number) => (manifest.first..=manifest.last).contains(&number),
            None => path.extension().is_none_or(|extension| extension != files::TEMPORARY),
        };
        if !is_ours {
            files::remove(&path)?;
        }
    }
    Ok(())
}

/// The same records in parts that are not longer than this, unless it is a single record. At least one part.
fn parts(records: &[Vec<u8>], most: usize) -> Vec<&[Vec<u8>]> {
    let (mut parts, mut begin, mut length) = (Vec::new(), 0, 0);
    for (at, record) in records.iter().enumerate() {
        length += 4 + record.len();
        if at > begin && length > most {
            parts.push(&records[begin..at]);
            (begin, length) = (at, 4 + record.len());
        }
    }
    parts.push(&records[begin..]);
    parts
}

/// Neighbours of one tag, together.
fn batches(records: Vec<(Tag, Vec<u8>)>) -> Vec<(Tag, Vec<Vec<u8>>)> {
    let mut batches: Vec<(Tag, Vec<Vec<u8>>)> = Vec::new();
    let mut length = 0;
    for (tag, record) in records {
        length += record.len() + 4;
        match batches.last_mut() {
            Some((last, batch)) if *last == tag && length <= BATCH => batch.push(record),
            _ => {
                length = record.len() + 4;
                batches.push((tag, vec![record]));
            }
        }
    }
    batches
}
