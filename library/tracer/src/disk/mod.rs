//! The files of a simulated machine.
//!
//! They are real files, so reading and mapping them is the work of Linux. The disk remembers what each had at its last sync, and a
//! power failure puts that back. The [`Layout`] says when creating, renaming and removing are durable.

mod content;
mod image;
mod journal;
mod layout;
mod limits;
mod listing;
mod names;
pub(crate) mod stand_ins;
mod tree;
mod undo;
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
pub(crate) use self::image::PAGE_BYTES;
use self::journal::Journal;
pub use self::layout::{Layout, NameDurability};
pub(crate) use self::layout::{create_folder, write_text};
use self::limits::BYTES_PER_NEW_FILE;
pub(crate) use self::listing::Listed;
use self::listing::Listing;
use self::names::ATTIC;
pub(crate) use self::names::NameChange;
use self::tree::{Found, Tree};
use self::view::MEMORY_FOLDER;
pub use self::view::{HOME, OWN_FOLDERS};
pub(crate) use self::view::{Realm, View, normalised, way};
use crate::Clocks;
use crate::calls::FileId;
use crate::clock::NANOS_PER_SECOND;
use crate::net::Host;

/// How long a file is dirty before Linux writes it back.
const WRITE_BACK_AFTER: u64 = 30 * NANOS_PER_SECOND;
/// How often Linux looks for files to write back.
const WRITE_BACK_EVERY: u64 = 5 * NANOS_PER_SECOND;
/// How long the journal of ext4 keeps a change before it commits it.
const EXT4_COMMIT_AFTER: u64 = 5 * NANOS_PER_SECOND;
/// Lower numbers of inodes are left for the entries `.` and `..` of listings.
const FIRST_INODE: u64 = 16;
/// The time of the files that a machine has at first: 2025-01-01.
const FIRST_TIME: u64 = 1_735_689_600 * NANOS_PER_SECOND;
/// Changes at one instant move the time of a file ahead of the clock. Further ahead, the program has set it, or the clock has jumped.
const TIME_AHEAD_MAX: u64 = NANOS_PER_SECOND / 1000;

/// What the disk knows of a file, a folder or a link.
#[derive(Debug)]
pub(crate) struct Entry {
    /// Real file systems reuse their numbers, in an order that depends on other processes.
    pub(crate) inode: u64,
    /// By the wall clock.
    pub(crate) modified: u64,
    /// The path that it got last.
    pub(crate) name: PathBuf,
    /// The number of the file's real links that only serve to undo a removal.
    pub(crate) links_in_attic: u64,
    content: Content,
}

impl Entry {
    fn new(inode: u64, modified: u64, name: PathBuf) -> Self {
        Self { inode, modified, name, links_in_attic: 0, content: Content::default() }
    }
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
    names: NameDurability,
    /// It stays empty unless the disk loses unsynced names.
    journal: Journal,
    /// How often any name has changed.
    name_changes: u64,
    /// Those that the program has begun to read, by the inodes of their folders.
    listings: HashMap<u64, Listing>,
}

/// What a sync covers of one file.
pub(crate) struct FilePart {
    pub(crate) metadata: Metadata,
    /// The real one.
    pub(crate) path: PathBuf,
    /// By their numbers.
    pub(crate) pages: Range<u64>,
}

impl FilePart {
    pub(crate) const fn whole(metadata: Metadata, path: PathBuf) -> Self {
        Self { metadata, path, pages: image::ALL_PAGES }
    }
}

impl Disk {
    pub(crate) fn new(root: &Path, layout: &Layout, hosts: &[Host], me: usize) -> io::Result<Self> {
        fs::create_dir(root)?;
        let mut disk = Self {
            view: layout.view(root.canonicalize()?),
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
            names: layout.names,
            journal: Journal::default(),
            name_changes: 0,
            listings: HashMap::new(),
        };
        disk.fill(layout).map(|()| disk)
    }

    fn loses_unsynced_names(&self) -> bool {
        self.names != NameDurability::AtOnce
    }

    fn fill(&mut self, layout: &Layout) -> io::Result<()> {
        for (path, text) in stand_ins::of_machine(&self.hosts, self.me) {
            write_text(&self.view.real(path.as_ref()), &text)?;
        }
        layout.write(&self.view)?;
        if self.loses_unsynced_names() {
            fs::create_dir(self.view.real(ATTIC.as_ref()))?;
        }
        for Found { path, metadata } in Tree::unlocked(self.view.root.clone(), Tree::walk)? {
            self.adopt(&metadata, self.view.seen(&path));
        }
        Ok(())
    }

    /// Makes it as it was at first.
    pub(crate) fn erase(&mut self, layout: &Layout) -> io::Result<()> {
        Tree::empty(&self.view.root)?;
        self.entries.clear();
        self.fill(layout)
    }

    pub(crate) fn real_home(&self) -> PathBuf {
        self.view.real(HOME.as_ref())
    }

    /// `None` for a file of the real machine.
    pub(crate) fn entry(&mut self, metadata: &Metadata) -> Option<&mut Entry> {
        self.entries.get_mut(&FileId::of(metadata))
    }

    /// Takes in a file that has just been made.
    pub(crate) fn adopt(&mut self, metadata: &Metadata, name: PathBuf) {
        self.last_inode += 1;
        self.unmeasured_bytes += BYTES_PER_NEW_FILE;
        self.name_changes += 1;
        self.entries.insert(FileId::of(metadata), Entry::new(self.last_inode, self.clocks.wall, name));
    }

    /// Sets the time of a file or folder to the present.
    fn touch(&mut self, metadata: &Metadata) {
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
        if has_name(metadata) {
            entry.content.remember(path)?;
        }
        Ok(true)
    }

    fn change(&mut self, metadata: &Metadata, change: impl FnOnce(&mut Content, u64)) {
        let now = self.clocks.steady;
        self.touch(metadata);
        if has_name(metadata) {
            self.schedule_write_back();
            change(&mut self.entry(metadata).expect("the change was prepared").content, now);
        }
    }

    fn schedule_write_back(&mut self) {
        self.write_back_at.get_or_insert(self.clocks.steady + WRITE_BACK_AFTER);
    }

    pub(crate) fn note_write(&mut self, metadata: &Metadata, bytes: Range<u64>) {
        self.unmeasured_bytes = self.unmeasured_bytes.saturating_add(bytes.end - bytes.start);
        self.change(metadata, |content, now| content.note_write(bytes, now));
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
        self.listings.clear();
    }

    /// Frees the memory for files without a name. No power failure leaves them, but the program may still have them open.
    fn forget_removed(&mut self, found: &[Found]) {
        let named: HashSet<FileId> = found.iter().map(|it| FileId::of(&it.metadata)).collect();
        for (_, entry) in self.entries.iter_mut().filter(|(id, _)| !named.contains(id)) {
            *entry = Entry::new(entry.inode, entry.modified, std::mem::take(&mut entry.name));
        }
    }

    /// A real path of the file that has this real inode, if it has a name.
    pub(crate) fn find(&self, inode: u64) -> io::Result<Option<PathBuf>> {
        let found = Tree::unlocked(self.view.root.clone(), Tree::walk)?;
        Ok(found.into_iter().find(|it| it.metadata.ino() == inode).map(|it| it.path))
    }

    /// Begins one sync of these files and folders, and returns its number.
    pub(crate) fn begin_sync(&mut self, parts: &[FilePart]) -> io::Result<u64> {
        self.last_sync += 1;
        if self.names == NameDurability::Ext4 {
            self.journal.begin_sync(self.last_sync, None);
        }
        for part in parts {
            self.add_to_sync(part)?;
            if part.metadata.is_dir() {
                let inode = self.known(&part.metadata)?.inode;
                self.journal.begin_sync(self.last_sync, Some(inode));
            }
        }
        Ok(self.last_sync)
    }

    /// The same for all files and names.
    pub(crate) fn begin_sync_of_all(&mut self) -> io::Result<u64> {
        self.last_sync += 1;
        self.journal.begin_sync(self.last_sync, None);
        Tree::unlocked(self.view.root.clone(), |tree| {
            tree.walk()?
                .into_iter()
                .try_for_each(|it| self.add_to_sync(&FilePart::whole(it.metadata, it.path)))
        })?;
        Ok(self.last_sync)
    }

    fn add_to_sync(&mut self, FilePart { metadata, path, pages }: &FilePart) -> io::Result<()> {
        let number = self.last_sync;
        let now = self.clocks.steady;
        let Some(entry) = self.entry(metadata).filter(|_| has_name(metadata)) else { return Ok(()) };
        // Only a sync shows how much the program has written through memory.
        self.unmeasured_bytes += entry.content.begin_sync(path, pages.clone(), number, now)?;
        self.syncing.push_back((number, FileId::of(metadata)));
        Ok(())
    }

    pub(crate) fn end_syncs(&mut self, last: u64) {
        self.last_ended_sync = self.last_ended_sync.max(last);
        while let Some((_, file)) = self.syncing.pop_front_if(|(number, _)| *number <= last) {
            self.entries.get_mut(&file).into_iter().for_each(|entry| entry.content.end_syncs(last));
        }
        for record in self.journal.end_syncs(last) {
            self.release(record.number, &record.operation);
        }
    }

    pub(crate) const fn has_ended(&self, sync: u64) -> bool {
        sync <= self.last_ended_sync
    }

    /// Moves its clocks, and writes back what is old enough. The program has not run since that was due, so it is not too late.
    pub(crate) fn advance(&mut self, clocks: Clocks) -> io::Result<()> {
        self.clocks = clocks;
        let now = clocks.steady;
        if self.names == NameDurability::Ext4
            && let Some(due) = now.checked_sub(EXT4_COMMIT_AFTER)
        {
            self.write_back_names(due);
        }
        if self.write_back_at.is_none_or(|at| at > now) {
            return Ok(());
        }
        let due = now - WRITE_BACK_AFTER;
        self.write_back_names(due);
        Tree::unlocked(self.view.root.clone(), |tree| self.write_back(tree, due))?;
        let of_files = self.entries.values().filter_map(|entry| entry.content.unsynced_since());
        let oldest = of_files.chain(self.journal.unsynced_since()).min();
        self.write_back_at = oldest.map(|since| (since + WRITE_BACK_AFTER).max(now + WRITE_BACK_EVERY));
        Ok(())
    }

    /// Makes the changes of names up to this time durable.
    fn write_back_names(&mut self, due: u64) {
        for record in self.journal.write_back(due) {
            self.release(record.number, &record.operation);
        }
    }

    /// Makes each file durable that has had unsynced changes at this time.
    fn write_back(&mut self, tree: &mut Tree, due: u64) -> io::Result<()> {
        let now = self.clocks.steady;
        let found = tree.walk()?;
        self.forget_removed(&found);
        for Found { path, metadata } in found {
            if let Some(Entry { content, .. }) = self.entry(&metadata)
                && content.unsynced_since().is_some_and(|since| since <= due)
            {
                let unseen_bytes = content.begin_sync(&path, image::ALL_PAGES, 0, now)?;
                content.end_syncs(u64::MAX);
                self.unmeasured_bytes += unseen_bytes;
            }
        }
        Ok(())
    }

    /// Puts all names and files back to their last syncs. With random bits for that, a part of the rest survives. Returns the changes
    /// of names that it has undone, the earliest first.
    pub(crate) fn lose_power(&mut self, torn: Option<u64>) -> io::Result<Vec<NameChange>> {
        let mut dice = torn.map(ChaCha8Rng::seed_from_u64);
        let mut draw = || dice.as_mut().map(Rng::next_u64);
        let lost = if self.loses_unsynced_names() { self.journal.lose_power(draw()) } else { Vec::new() };
        Tree::unlocked(self.view.root.clone(), |tree| {
            if !lost.is_empty() {
                undo::undo(self, tree, &lost)?;
            }
            for folder in [MEMORY_FOLDER, ATTIC] {
                Tree::empty(&self.view.real(folder.as_ref()))?;
            }
            let found = tree.walk()?;
            self.forget_removed(&found);
            for Found { path, metadata } in found {
                let name = self.view.seen(&path);
                if let Some(entry) = self.entry(&metadata) {
                    entry.name = name;
                    entry.links_in_attic = 0;
                    entry.content.lose_power(&path, draw())?;
                }
            }
            Ok(())
        })?;
        self.name_changes += 1;
        self.syncing.clear();
        self.write_back_at = None;
        // Nobody expects a file in memory to survive.
        let changes = lost.into_iter().map(|record| record.change);
        Ok(changes.filter(|change| !change.path().starts_with(MEMORY_FOLDER)).collect())
    }
}

/// A file without one never gets one again, and no power failure leaves it. So the disk keeps nothing of its content.
fn has_name(metadata: &Metadata) -> bool {
    metadata.nlink() > 0
}
