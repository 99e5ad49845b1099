//! The files of a simulated machine.
//!
//! They are real files, so reading and mapping them is the work of Linux. The disk remembers what each had at its last sync, and a
//! power failure puts that back. Creating, renaming and removing are durable at once.

mod content;
mod image;
pub(crate) mod stand_ins;
mod view;

use std::collections::{HashMap, HashSet, VecDeque};
use std::fs::{self, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use self::content::Content;
use self::view::MEMORY_FOLDER;
pub use self::view::{HOME, OWN_FOLDERS};
pub(crate) use self::view::{Realm, View, normalised, way};
use crate::calls::FileId;
use crate::clock::NANOS_PER_SECOND;
use crate::net::Host;
use crate::{Clocks, Failure};

/// Linux writes a file back once it has been dirty for so long, and looks for such files so often.
const WRITE_BACK_AFTER: u64 = 30 * NANOS_PER_SECOND;
const WRITE_BACK_EVERY: u64 = 5 * NANOS_PER_SECOND;
const BYTES_MAX: u64 = 1 << 30;
const FILES_MAX: usize = 100_000;
/// The use of the disk is measured after so many bytes or new files.
const BYTES_PER_MEASUREMENT: u64 = BYTES_MAX / 8;
const BYTES_PER_NEW_FILE: u64 = BYTES_PER_MEASUREMENT / 10_000;
/// Lower numbers of inodes are left for the entries `.` and `..` of listings.
const FIRST_INODE: u64 = 16;
/// The time of the files that a machine has at first: 2025-01-01.
const FIRST_TIME: u64 = 1_735_689_600 * NANOS_PER_SECOND;
/// Changes at one instant move the time of a file ahead of the clock. Further ahead, the program has set it, or the clock has jumped.
const TIME_AHEAD_MAX: u64 = NANOS_PER_SECOND / 1000;

/// What the disk of a machine has at first. All paths are absolute, as the program sees them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Layout {
    /// Further folders of its own, beside [`OWN_FOLDERS`].
    pub folders: Vec<PathBuf>,
    /// Real files and folders that the program needs. It can read them even if they lie within one of its own folders.
    pub visible: Vec<PathBuf>,
    /// Files, each with its content.
    pub texts: Vec<(PathBuf, String)>,
    /// Files, each with the real file of which it is a copy.
    pub copies: Vec<(PathBuf, PathBuf)>,
}

/// What the disk knows of a file, a folder or a link.
#[derive(Debug)]
pub(crate) struct Entry {
    /// Real file systems reuse their numbers, in an order that depends on other processes.
    pub(crate) inode: u64,
    /// By the wall clock.
    pub(crate) modified: u64,
    /// The path that it got last.
    pub(crate) name: PathBuf,
    content: Content,
}

#[derive(Debug)]
pub(crate) struct Disk {
    pub(crate) view: View,
    hosts: Vec<Host>,
    me: usize,
    clocks: Clocks,
    /// Nothing may depend on the order of this map.
    entries: HashMap<FileId, Entry>,
    last_inode: u64,
    last_sync: u64,
    last_ended_sync: u64,
    /// The files that the disk is writing, each with the number of its sync.
    syncing: VecDeque<(u64, FileId)>,
    write_back_at: Option<u64>,
    unmeasured_bytes: u64,
}

/// A real file below the root.
struct Found {
    path: PathBuf,
    metadata: Metadata,
}

impl Disk {
    pub(crate) fn new(root: &Path, layout: &Layout, hosts: &[Host], me: usize) -> io::Result<Self> {
        fs::create_dir(root)?;
        let own: Vec<PathBuf> =
            OWN_FOLDERS.iter().map(PathBuf::from).chain(layout.folders.iter().cloned()).collect();
        let visible = layout.visible.iter().filter_map(|path| entry_of_own_folder(path, &own)).collect();
        let mut disk = Self {
            view: View { root: root.canonicalize()?, own, visible },
            hosts: hosts.into(),
            me,
            clocks: Clocks { steady: 0, wall: FIRST_TIME },
            entries: HashMap::new(),
            last_inode: FIRST_INODE,
            last_sync: 0,
            last_ended_sync: 0,
            syncing: VecDeque::new(),
            write_back_at: None,
            unmeasured_bytes: 0,
        };
        disk.fill(layout).map(|()| disk)
    }

    fn fill(&mut self, layout: &Layout) -> io::Result<()> {
        let prepared = |seen: &Path| {
            let real = self.view.real(seen);
            real.parent().map_or(Ok(()), fs::create_dir_all).map(|()| real)
        };
        for folder in &self.view.own {
            fs::create_dir_all(self.view.real(folder))?;
        }
        for (path, text) in stand_ins::of_machine(&self.hosts, self.me) {
            fs::write(prepared(path.as_ref())?, text)?;
        }
        for (path, original) in &layout.copies {
            let real = prepared(path)?;
            fs::copy(original, &real)?;
            make_writable(&real)?;
        }
        for (path, text) in &layout.texts {
            fs::write(prepared(path)?, text)?;
        }
        for Found { path, metadata } in self.walk()? {
            self.adopt(&metadata, self.view.seen(&path));
        }
        Ok(())
    }

    /// Makes it as it was at first.
    pub(crate) fn erase(&mut self, layout: &Layout) -> io::Result<()> {
        fs::remove_dir_all(&self.view.root)?;
        fs::create_dir(&self.view.root)?;
        self.entries.clear();
        self.fill(layout)
    }

    pub(crate) fn real_home(&self) -> PathBuf {
        self.view.real(HOME.as_ref())
    }

    /// All that is below the root, each folder before its content, and otherwise by name.
    fn walk(&self) -> io::Result<Vec<Found>> {
        let mut found = Vec::new();
        let mut open = vec![self.view.root.clone()];
        while let Some(path) = open.pop() {
            let metadata = path.symlink_metadata()?;
            if metadata.is_dir() {
                let mut inner =
                    fs::read_dir(&path)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
                inner.sort_unstable();
                open.extend(inner.into_iter().rev());
            }
            found.push(Found { path, metadata });
        }
        Ok(found)
    }

    /// `None` for a file of the real machine.
    pub(crate) fn entry(&mut self, metadata: &Metadata) -> Option<&mut Entry> {
        self.entries.get_mut(&FileId::of(metadata))
    }

    /// Takes in a file that has just been made.
    pub(crate) fn adopt(&mut self, metadata: &Metadata, name: PathBuf) {
        self.last_inode += 1;
        self.unmeasured_bytes += BYTES_PER_NEW_FILE;
        let entry =
            Entry { inode: self.last_inode, modified: self.clocks.wall, name, content: Content::default() };
        self.entries.insert(FileId::of(metadata), entry);
    }

    /// Sets the time of a file or folder to the present.
    pub(crate) fn touch(&mut self, metadata: &Metadata) {
        let now = self.clocks.wall;
        // Programs notice a change by its time, even if it follows another one at once.
        if let Some(Entry { modified, .. }) = self.entry(metadata) {
            *modified = if (now..now + TIME_AHEAD_MAX).contains(modified) { *modified + 1 } else { now };
        }
    }

    pub(crate) const fn wall_clock(&self) -> u64 {
        self.clocks.wall
    }

    /// Must come before a change of the file at this real path. Returns false unless it is a regular file of this disk.
    pub(crate) fn prepare_change(&mut self, metadata: &Metadata, path: &Path) -> io::Result<bool> {
        let Some(entry) = self.entry(metadata).filter(|_| metadata.is_file()) else { return Ok(false) };
        entry.content.remember(path).map(|()| true)
    }

    fn change(&mut self, metadata: &Metadata, change: impl FnOnce(&mut Content, u64)) {
        let now = self.clocks.steady;
        self.touch(metadata);
        self.write_back_at.get_or_insert(now + WRITE_BACK_AFTER);
        change(&mut self.entry(metadata).expect("the change was prepared").content, now);
    }

    pub(crate) fn note_write(&mut self, metadata: &Metadata, bytes: Range<u64>) -> Result<(), Failure> {
        self.unmeasured_bytes = self.unmeasured_bytes.saturating_add(bytes.end - bytes.start);
        self.change(metadata, |content, now| content.note_write(bytes, now));
        self.check_limits()
    }

    pub(crate) fn note_length(&mut self, metadata: &Metadata, length: u64) {
        self.change(metadata, |content, now| content.note_length(length, now));
    }

    pub(crate) fn note_mapping(&mut self, metadata: &Metadata) {
        self.change(metadata, Content::note_mapping);
    }

    /// The program has ended.
    pub(crate) fn unmap_all(&mut self) {
        self.entries.values_mut().for_each(|entry| entry.content.unmap());
    }

    pub(crate) fn check_limits(&mut self) -> Result<(), Failure> {
        /// The unit of `st_blocks`.
        const BLOCK_BYTES: u64 = 512;
        if self.unmeasured_bytes < BYTES_PER_MEASUREMENT {
            return Ok(());
        }
        self.unmeasured_bytes = 0;
        let found = self.walk()?;
        self.forget_removed(&found);
        if found.len() > FILES_MAX {
            return Err(Failure::Limit(format!("{FILES_MAX} files")));
        }
        match found.iter().map(|it| it.metadata.blocks() * BLOCK_BYTES).sum() {
            ..=BYTES_MAX => Ok(()),
            _ => Err(Failure::Limit(format!("{} GiB in its files", BYTES_MAX >> 30))),
        }
    }

    /// Frees the memory for files without a name. No power failure leaves them, but the program may still have them open.
    fn forget_removed(&mut self, found: &[Found]) {
        let named: HashSet<FileId> = found.iter().map(|it| FileId::of(&it.metadata)).collect();
        for (_, entry) in self.entries.iter_mut().filter(|(id, _)| !named.contains(id)) {
            entry.content = Content::default();
        }
    }

    /// Begins a sync of the file or folder at this real path, and returns its number.
    pub(crate) fn begin_sync(&mut self, metadata: &Metadata, path: &Path) -> io::Result<u64> {
        self.last_sync += 1;
        self.add_to_sync(metadata, path).map(|()| self.last_sync)
    }

    /// The same for all files.
    pub(crate) fn begin_sync_of_all(&mut self) -> io::Result<u64> {
        self.last_sync += 1;
        self.walk()?
            .iter()
            .try_for_each(|it| self.add_to_sync(&it.metadata, &it.path))
            .map(|()| self.last_sync)
    }

    fn add_to_sync(&mut self, metadata: &Metadata, path: &Path) -> io::Result<()> {
        let number = self.last_sync;
        let now = self.clocks.steady;
        self.syncing.push_back((number, FileId::of(metadata)));
        self.entry(metadata).map_or(Ok(()), |entry| entry.content.begin_sync(path, number, now))
    }

    pub(crate) fn end_syncs(&mut self, last: u64) {
        self.last_ended_sync = self.last_ended_sync.max(last);
        while let Some((_, file)) = self.syncing.pop_front_if(|(number, _)| *number <= last) {
            self.entries.get_mut(&file).into_iter().for_each(|entry| entry.content.end_syncs(last));
        }
    }

    pub(crate) const fn has_ended(&self, sync: u64) -> bool {
        sync <= self.last_ended_sync
    }

    /// Moves its clocks, and writes back what is old enough. The program has not run since that was due, so it is not too late.
    pub(crate) fn advance(&mut self, clocks: Clocks) -> io::Result<()> {
        self.clocks = clocks;
        let now = clocks.steady;
        if self.write_back_at.is_none_or(|at| at > now) {
            return Ok(());
        }
        let found = self.walk()?;
        self.forget_removed(&found);
        for Found { path, metadata } in found {
            if let Some(Entry { content, .. }) = self.entry(&metadata)
                && content.unsynced_since().is_some_and(|since| since + WRITE_BACK_AFTER <= now)
            {
                content.begin_sync(&path, 0, now)?;
                content.end_syncs(u64::MAX);
            }
        }
        let oldest = self.entries.values().filter_map(|entry| entry.content.unsynced_since()).min();
        self.write_back_at = oldest.map(|since| (since + WRITE_BACK_AFTER).max(now + WRITE_BACK_EVERY));
        Ok(())
    }

    /// Puts all files back to their last syncs. With random bits for that, a part of the rest survives.
    pub(crate) fn lose_power(&mut self, torn: Option<u64>) -> io::Result<()> {
        for entry in fs::read_dir(self.view.real(MEMORY_FOLDER.as_ref())).into_iter().flatten() {
            let path = entry?.path();
            fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path))?;
        }
        let mut dice = torn.map(ChaCha8Rng::seed_from_u64);
        let found = self.walk()?;
        self.forget_removed(&found);
        for Found { path, metadata } in found {
            if let Some(entry) = self.entry(&metadata) {
                entry.content.lose_power(&path, dice.as_mut().map(Rng::next_u64))?;
            }
        }
        self.syncing.clear();
        self.write_back_at = None;
        Ok(())
    }
}

/// The file or folder directly within an own folder that contains this path.
fn entry_of_own_folder(path: &Path, own: &[PathBuf]) -> Option<PathBuf> {
    own.iter().find_map(|folder| Some(folder.join(path.strip_prefix(folder).ok()?.iter().next()?)))
}

/// A copy is the node's own, even if the original is protected.
fn make_writable(path: &Path) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt;
    const OWNER_WRITES: u32 = 0o200;
    fs::set_permissions(path, fs::Permissions::from_mode(path.metadata()?.mode() | OWNER_WRITES))
}
