//! The end of a log that is written to.

use std::path::{Path, PathBuf};

use seedbed_contract::Tag;

use super::entry::{self, Entry, EntryKind};
use super::manifest::StoreId;
use super::recover::LastSegment;
use super::segment::{ENTRIES_OFFSET, LENGTH_MAX, Segment, SegmentHeader};
use super::{Options, WRITE_MAX};
use crate::store::StoreError;

/// Writes entries, one after the other.
#[derive(Debug)]
pub(super) struct Writer {
    folder: PathBuf,
    id: StoreId,
    /// The length of an ordinary segment.
    length: u64,
    segment: Segment,
    /// Where what waits will go.
    end: u64,
    waiting: Vec<u8>,
    /// The number of the next entry.
    next: u64,
    /// Entries up to this number are durable.
    synced: u64,
    /// Bytes of all entries in all segments.
    pub(super) used: u64,
    /// Where the durable entries end, and `used` up to there.
    durable: (u64, u64),
    /// Up to here there may be entries that the disk had no room for, and that were given up.
    given_up: u64,
    /// Whether entries were given up since the last look.
    pub(super) is_short: bool,
}

impl Writer {
    /// Begins with a new segment.
    pub(super) fn start(
        folder: &Path,
        id: StoreId,
        number: u64,
        next: u64,
        options: &Options,
    ) -> Result<Self, StoreError> {
        let length = segment_length(options);
        let segment = Segment::create(folder, SegmentHeader { id, number, first: next, length })?;
        Ok(Self::new(folder, id, segment, ENTRIES_OFFSET, next, length))
    }

    /// Continues where a log ends, once that is durable and nothing after it can come back.
    pub(super) fn resume(
        folder: &Path,
        last: &LastSegment,
        next: u64,
        used: u64,
        options: &Options,
    ) -> Result<Self, StoreError> {
        let segment = Segment::open(folder, &last.header)?;
        for stale in &last.stale_offsets {
            segment.write(&[0; entry::HEADER_SIZE], *stale)?;
        }
        let (place, entries) = &last.unsynced;
        segment.write(entries, *place)?;
        segment.sync()?;
        let writer = Self::new(folder, last.header.id, segment, last.end, next, segment_length(options));
        Ok(Self { used, durable: (last.end, used), ..writer })
    }

    fn new(folder: &Path, id: StoreId, segment: Segment, end: u64, next: u64, length: u64) -> Self {
        let (folder, synced) = (folder.to_owned(), next - 1);
        Self {
            folder,
            id,
            length,
            segment,
            end,
            waiting: Vec::new(),
            next,
            synced,
            used: 0,
            durable: (end, 0),
            given_up: 0,
            is_short: false,
        }
    }

    /// The number of the segment.
    pub(super) const fn segment_number(&self) -> u64 {
        self.segment.number
    }

    /// Entries up to this number are durable.
    pub(super) const fn last_synced(&self) -> u64 {
        self.synced
    }

    /// Whether an entry with a payload of this length fits into the segment, and a mark after it.
    pub(super) fn fits(&self, payload: usize) -> bool {
        let needed = self.waiting.len() as u64 + entry::padded_size(payload) + entry::padded_size(0);
        self.end + needed <= self.segment.length
    }

    /// Adds an entry, which must fit.
    pub(super) fn push(&mut self, tag: Tag, kind: EntryKind, payload: &[u8]) -> Result<(), StoreError> {
        debug_assert!(self.fits(payload.len()));
        let entry = Entry { sequence: self.next, synced: self.synced, tag, kind, payload };
        entry.encode(self.segment.salt, &mut self.waiting);
        self.next += 1;
        self.used += entry.size();
        if self.waiting.len() > WRITE_MAX { self.flush() } else { Ok(()) }
    }

    /// Returns once all entries are durable.
    pub(super) fn sync(&mut self) -> Result<(), StoreError> {
        if self.synced + 1 == self.next && self.given_up == 0 {
            return Ok(());
        }
        self.flush()?;
        self.segment.sync().inspect_err(|error| self.roll_back_if_full(error))?;
        self.synced = self.next - 1;
        self.durable = (self.end, self.used);
        match self.write_sync_mark() {
            // The entries are durable all the same.
            Err(StoreError::Full) => Ok(()),
            marked => marked,
        }
    }

    /// If the disk has no room, goes back to the last sync. Nobody has heard of the entries since then. Some of them may
    /// be read after a crash, as after a crash before their sync.
    fn roll_back_if_full(&mut self, error: &StoreError) {
        if matches!(error, StoreError::Full) {
            self.given_up = self.given_up.max(self.end + self.waiting.len() as u64);
            self.waiting.clear();
            (self.end, self.used) = self.durable;
            self.next = self.synced + 1;
            self.is_short = true;
        }
    }

    /// Notes that segments with `bytes` bytes of durable entries were removed.
    pub(super) const fn on_segments_removed(&mut self, bytes: u64) {
        self.used -= bytes;
        self.durable.1 -= bytes;
    }

    /// Whether entries were given up since the last call.
    pub(super) fn take_rolled_back(&mut self) -> bool {
        std::mem::take(&mut self.is_short)
    }

    /// Leaves word after the last entry that it is durable, so that damage to it is not taken for a torn end. The mark
    /// reaches the disk when it may: at the latest, what is written over it says the same.
    pub(super) fn write_sync_mark(&mut self) -> Result<(), StoreError> {
        let mark =
            Entry { sequence: 0, synced: self.synced, tag: Tag(0), kind: EntryKind::SyncMark, payload: &[] };
        let mut bytes = Vec::with_capacity(entry::HEADER_SIZE);
        mark.encode(self.segment.salt, &mut bytes);
        if self.end + bytes.len() as u64 > self.segment.length {
            return Ok(());
        }
        self.segment.write(&bytes, self.end)
    }

    /// The segment after this one, with room for an entry with a payload of this length.
    pub(super) fn create_next_segment(&self, payload: usize) -> Result<Segment, StoreError> {
        let length = self.length.max(ENTRIES_OFFSET + entry::padded_size(payload) + entry::padded_size(0));
        let number = self.segment.number + 1;
        Segment::create(&self.folder, SegmentHeader { id: self.id, number, first: self.next, length })
    }

    /// Leaves the segment, all of which is durable, for the next.
    pub(super) fn switch_segment(&mut self, segment: Segment) {
        debug_assert!(self.waiting.is_empty() && self.synced + 1 == self.next);
        self.segment = segment;
        self.end = ENTRIES_OFFSET;
        self.durable = (self.end, self.used);
        self.given_up = 0;
    }

    /// Hands everything to the system, which may write it to the disk in any order.
    pub(super) fn flush(&mut self) -> Result<(), StoreError> {
        let written = self.erase_rolled_back().and_then(|()| self.segment.write(&self.waiting, self.end));
        written.inspect_err(|error| self.roll_back_if_full(error))?;
        self.end += self.waiting.len() as u64;
        self.waiting.clear();
        Ok(())
    }

    /// Writes zeros over the entries that were given up, so that no crash leaves some of them after new ones.
    fn erase_rolled_back(&mut self) -> Result<(), StoreError> {
        let end = self.given_up.min(self.segment.length);
        if let Some(length) = end.checked_sub(self.end).filter(|length| *length > 0) {
            self.segment.write(&vec![0; length as usize], self.end)?;
            self.segment.sync()?;
        }
        self.given_up = 0;
        Ok(())
    }
}

/// An ordinary segment has room for its header and a little more, whatever is asked for.
fn segment_length(options: &Options) -> u64 {
    options.segment.clamp(ENTRIES_OFFSET + entry::padded_size(0) * 4, LENGTH_MAX)
}
