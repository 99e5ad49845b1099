//! The difference between a real file and what its simulated disk has of it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::{File, OpenOptions, Permissions};
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::Path;

use super::image::{Change, Image, PAGE_BYTES, Page};
use crate::system;

#[derive(Debug, Default)]
pub(super) struct Content {
    /// `None` until the file is first changed. So files that are only read take no memory.
    durable: Option<Image>,
    /// What the disk is writing, each with the number of its sync.
    syncing: VecDeque<(u64, Change)>,
    /// What has happened since.
    dirty: Option<Dirty>,
    /// The program may write to it through memory, unseen by the tracer.
    is_mapped: bool,
}

#[derive(Debug)]
struct Dirty {
    /// By the steady clock.
    since: u64,
    pages: BTreeSet<u64>,
    /// Any page may have changed.
    is_whole: bool,
    shortest: u64,
}

impl Content {
    /// Must come before each change of the real file.
    pub(super) fn remember(&mut self, path: &Path) -> io::Result<()> {
        if self.durable.is_none() {
            let mut image = Image::default();
            image.apply(&read_change(path, &Dirty { is_whole: true, ..Dirty::since(0) })?);
            self.durable = Some(image);
        }
        Ok(())
    }

    fn dirty(&mut self, now: u64) -> &mut Dirty {
        assert!(self.durable.is_some(), "the old content is remembered first");
        self.dirty.get_or_insert_with(|| Dirty::since(now))
    }

    pub(super) fn note_write(&mut self, bytes: Range<u64>, now: u64) {
        /// For a larger stretch, such as a hole, it is cheaper to read all data of the file.
        const PAGES_MAX: u64 = 1 << 16;
        let pages = bytes.start / PAGE_BYTES..bytes.end.div_ceil(PAGE_BYTES);
        let dirty = self.dirty(now);
        match pages.end - pages.start {
            ..=PAGES_MAX => dirty.pages.extend(pages),
            _ => dirty.is_whole = true,
        }
    }

    pub(super) fn note_length(&mut self, length: u64, now: u64) {
        let dirty = self.dirty(now);
        dirty.shortest = dirty.shortest.min(length);
    }

    pub(super) fn note_mapping(&mut self, now: u64) {
        self.is_mapped = true;
        self.dirty(now).is_whole = true;
    }

    pub(super) const fn unmap(&mut self) {
        self.is_mapped = false;
    }

    /// Since when it has had changes that the disk lacks.
    pub(super) fn unsynced_since(&self) -> Option<u64> {
        // A sync that a kill has left behind counts as old.
        self.dirty.as_ref().map(|dirty| dirty.since).or(self.syncing.front().map(|_| 0))
    }

    pub(super) fn begin_sync(&mut self, path: &Path, number: u64, now: u64) -> io::Result<()> {
        if let Some(dirty) = self.dirty.take() {
            self.syncing.push_back((number, read_change(path, &dirty)?));
        }
        if self.is_mapped {
            self.note_mapping(now);
        }
        Ok(())
    }

    pub(super) fn end_syncs(&mut self, last: u64) {
        while let Some((_, change)) = self.syncing.pop_front_if(|(number, _)| *number <= last) {
            self.durable.get_or_insert_default().apply(&change);
        }
    }

    /// Puts the real file back to what the disk has. With random bits for that, the disk has written a part of the rest.
    pub(super) fn lose_power(&mut self, path: &Path, torn: Option<u64>) -> io::Result<()> {
        let dirty = self.dirty.take();
        let mut changes: Vec<Change> = self.syncing.drain(..).map(|(_, change)| change).collect();
        let Some(image) = self.durable.as_mut().filter(|_| dirty.is_some() || !changes.is_empty()) else {
            return Ok(());
        };
        if let Some(draw) = torn {
            changes.extend(dirty.map(|dirty| read_change(path, &dirty)).transpose()?);
            *image = image.torn(&changes, draw);
        }
        let file = open_anyway(path, File::options().write(true).truncate(true))?;
        for (number, page) in &image.pages {
            file.write_all_at(&page[..], number * PAGE_BYTES)?;
        }
        file.set_len(image.length)
    }
}

impl Dirty {
    const fn since(since: u64) -> Self {
        Self { since, pages: BTreeSet::new(), is_whole: false, shortest: u64::MAX }
    }
}

/// The program may have taken the rights to its own file away.
fn open_anyway(path: &Path, options: &OpenOptions) -> io::Result<File> {
    const OWNER_READS_AND_WRITES: u32 = 0o600;
    match options.open(path) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            let permissions = path.metadata()?.permissions();
            std::fs::set_permissions(path, Permissions::from_mode(OWNER_READS_AND_WRITES))?;
            let file = options.open(path);
            std::fs::set_permissions(path, permissions).and(file)
        }
        opened => opened,
    }
}

/// The file is opened anew, because a copy of the program's descriptor would share its position and its locks.
fn read_change(path: &Path, dirty: &Dirty) -> io::Result<Change> {
    let file = open_anyway(path, File::options().read(true))?;
    let length = file.metadata()?.len();
    let numbers: Vec<u64> = match dirty.is_whole {
        true => pages_with_data(&file)?,
        false => dirty.pages.range(..length.div_ceil(PAGE_BYTES)).copied().collect(),
    };
    let pages: io::Result<BTreeMap<u64, Page>> =
        numbers.into_iter().map(|number| Ok((number, read_page(&file, number)?))).collect();
    Ok(Change { shortest: dirty.shortest, is_whole: dirty.is_whole, length, pages: pages? })
}

fn pages_with_data(file: &File) -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    let mut from = 0;
    while let Some(extent) = system::next_extent(file, from)? {
        numbers.extend(extent.start / PAGE_BYTES..extent.end.div_ceil(PAGE_BYTES));
        from = extent.end;
    }
    Ok(numbers)
}

fn read_page(mut file: &File, number: u64) -> io::Result<Page> {
    let mut page = [0; PAGE_BYTES as usize];
    file.seek(SeekFrom::Start(number * PAGE_BYTES))?;
    // A regular file returns fewer bytes only at its end, and the rest of the page stays zeros.
    let _length = file.read(&mut page)?;
    Ok(page.into())
}
