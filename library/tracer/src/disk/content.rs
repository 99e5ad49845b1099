//! The difference between a real file and what its simulated disk has of it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::{File, OpenOptions, Permissions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::Path;

use super::image::{ALL_PAGES, Change, Image, PAGE_BYTES, Page};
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
            image.apply(&read_change(path, &Dirty { is_whole: true, ..Dirty::since(0) }, ALL_PAGES)?);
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

    /// Begins a sync of these pages, and of the length. Returns how many of its bytes may have come through a mapping.
    pub(super) fn begin_sync(
        &mut self,
        path: &Path,
        pages: Range<u64>,
        number: u64,
        now: u64,
    ) -> io::Result<u64> {
        let Some(dirty) = &mut self.dirty else { return Ok(0) };
        let change = read_change(path, dirty, pages.clone())?;
        let unseen_bytes = if dirty.is_whole { change.pages.len() as u64 * PAGE_BYTES } else { 0 };
        if pages.start == 0 && pages.end >= change.length.div_ceil(PAGE_BYTES) {
            self.dirty = None;
        } else {
            dirty.pages.extract_if(pages, |_| true).for_each(drop);
            // The change has the cut. If a later one had it again, that would erase these pages.
            dirty.shortest = u64::MAX;
        }
        self.syncing.push_back((number, change));
        if self.is_mapped {
            self.note_mapping(now);
        }
        Ok(unseen_bytes)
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
            changes.extend(dirty.map(|dirty| read_change(path, &dirty, ALL_PAGES)).transpose()?);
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

/// What has happened to these pages. The file is opened anew, because a copy of the program's descriptor would share its position
/// and its locks.
fn read_change(path: &Path, dirty: &Dirty, within: Range<u64>) -> io::Result<Change> {
    let file = open_anyway(path, File::options().read(true))?;
    let length = file.metadata()?.len();
    let end = within.end.min(length.div_ceil(PAGE_BYTES));
    let existing = within.start.min(end)..end;
    let numbers: Vec<u64> = match dirty.is_whole {
        true => pages_with_data(&file, existing)?,
        false => dirty.pages.range(existing).copied().collect(),
    };
    let pages: io::Result<BTreeMap<u64, Page>> =
        numbers.into_iter().map(|number| Ok((number, read_page(&file, number)?))).collect();
    let replaced = if dirty.is_whole { within } else { 0..0 };
    Ok(Change { shortest: dirty.shortest, replaced, length, pages: pages? })
}

fn pages_with_data(file: &File, within: Range<u64>) -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    let mut next = within.start;
    while next < within.end
        && let Some(extent) = system::next_extent(file, next * PAGE_BYTES)?
    {
        next = extent.end.div_ceil(PAGE_BYTES);
        numbers.extend(extent.start / PAGE_BYTES..next.min(within.end));
    }
    Ok(numbers)
}

fn read_page(file: &File, number: u64) -> io::Result<Page> {
    let mut page = [0; PAGE_BYTES as usize];
    // A regular file returns fewer bytes only at its end, and the rest of the page stays zeros.
    let _length = file.read_at(&mut page, number * PAGE_BYTES)?;
    Ok(page.into())
}
