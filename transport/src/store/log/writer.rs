//! Appends entries to the last segment of a log, and rolls them back if the disk is full.

use std::path::{Path, PathBuf};

use seedbed_contract::Tag;

use super::entry::{self, Entry, EntryKind};
use super::manifest::StoreId;
use super::recover::LastSegment;
use super::segment::{ENTRIES_OFFSET, LENGTH_MAX, Segment, SegmentHeader};
use super::{Options, WRITE_MAX};
use crate::store::StoreError;

/// Buffers log entries, appends them to the open segment, and syncs them.
#[derive(Debug)]
pub(super) struct Writer {
    folder: PathBuf,
    id: StoreId,
    /// The length of an ordinary segment.
    length: u64,
    segment: Segment,
    /// The offset in the segment at which the buffered entries will be written.
    end: u64,
    buffer: Vec<u8>,
    /// The sequence number of the next entry.
    next: u64,
    /// The sequence number up to which entries are durable.
    synced: u64,
    /// The total size of all entries in all segments, live or dead.
    pub(super) used: u64,
    /// The values of `end` and `used` at the last sync.
    durable: (u64, u64),
    /// The offset up to which the segment may hold entries that were rolled back because the disk was full, or 0.
    rolled_back_end: u64,
    /// Whether a full disk has caused a rollback since the last call of `take_rollback_flag`.
    pub(super) has_rolled_back: bool,
}

impl Writer {
    /// Creates a writer on a new segment, whose first entry will have the sequence number `next`.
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

    /// Creates a writer at the end of a recovered log. It first erases the stale entries, rewrites the unsynced ones, and syncs.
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
            buffer: Vec::new(),
            next,
            synced,
            used: 0,
            durable: (end, 0),
            rolled_back_end: 0,
            has_rolled_back: false,
        }
    }

    pub(super) const fn segment_number(&self) -> u64 {
        self.segment.number
    }

    pub(super) const fn last_synced(&self) -> u64 {
        self.synced
    }

    /// Whether an entry with a payload of this length, and a sync mark after it, fit into the open segment.
    pub(super) fn fits(&self, payload: usize) -> bool {
        let needed = self.buffer.len() as u64 + entry::padded_size(payload) + entry::padded_size(0);
        self.end + needed <= self.segment.length
    }

    /// Buffers an entry, which must fit into the segment. Flushes the buffer if it exceeds [`WRITE_MAX`].
    pub(super) fn push(&mut self, tag: Tag, kind: EntryKind, payload: &[u8]) -> Result<(), StoreError> {
        debug_assert!(self.fits(payload.len()));
        let entry = Entry { sequence: self.next, synced: self.synced, tag, kind, payload };
        entry.encode(self.segment.salt, &mut self.buffer);
        self.next += 1;
        self.used += entry.size();
        if self.buffer.len() > WRITE_MAX { self.flush() } else { Ok(()) }
    }

    pub(super) fn sync(&mut self) -> Result<(), StoreError> {
        if self.synced + 1 == self.next && self.rolled_back_end == 0 {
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

    /// Rolls back to the last sync if `error` says that the disk is full. The later entries were never acknowledged. Some of them may still
    /// be read after a crash, as after any crash before their sync.
    fn roll_back_if_full(&mut self, error: &StoreError) {
        if matches!(error, StoreError::Full) {
            self.rolled_back_end = self.rolled_back_end.max(self.end + self.buffer.len() as u64);
            self.buffer.clear();
            (self.end, self.used) = self.durable;
            self.next = self.synced + 1;
            self.has_rolled_back = true;
        }
    }

    /// Notes that segments with `bytes` bytes of durable entries were removed.
    pub(super) const fn on_segments_removed(&mut self, bytes: u64) {
        self.used -= bytes;
        self.durable.1 -= bytes;
    }

    pub(super) fn take_rollback_flag(&mut self) -> bool {
        std::mem::take(&mut self.has_rolled_back)
    }

    /// Writes a sync mark, which says that the last entry is durable, so that damage to that entry is not mistaken for a torn write. The
    /// mark itself is not synced, because the next entry overwrites it with the same information.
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

    /// Creates the next segment, with room for an entry with a payload of this length.
    pub(super) fn create_next_segment(&self, payload: usize) -> Result<Segment, StoreError> {
        let length = self.length.max(ENTRIES_OFFSET + entry::padded_size(payload) + entry::padded_size(0));
        let number = self.segment.number + 1;
        Segment::create(&self.folder, SegmentHeader { id: self.id, number, first: self.next, length })
    }

    /// Continues in a new segment. All entries of the current one must be durable.
    pub(super) fn switch_segment(&mut self, segment: Segment) {
        debug_assert!(self.buffer.is_empty() && self.synced + 1 == self.next);
        self.segment = segment;
        self.end = ENTRIES_OFFSET;
        self.durable = (self.end, self.used);
        self.rolled_back_end = 0;
    }

    /// Hands the buffered entries to the operating system, which may write them to the disk in any order.
    pub(super) fn flush(&mut self) -> Result<(), StoreError> {
        let written = self.erase_rolled_back().and_then(|()| self.segment.write(&self.buffer, self.end));
        written.inspect_err(|error| self.roll_back_if_full(error))?;
        self.end += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// Writes zeros over the entries that were rolled back, so that no crash leaves some of them behind new ones.
    fn erase_rolled_back(&mut self) -> Result<(), StoreError> {
        let end = self.rolled_back_end.min(self.segment.length);
        if let Some(length) = end.checked_sub(self.end).filter(|length| *length > 0) {
            self.segment.write(&vec![0; length as usize], self.end)?;
            self.segment.sync()?;
        }
        self.rolled_back_end = 0;
        Ok(())
    }
}

/// Returns the length of an ordinary segment: the configured one, clamped to hold at least the header and a few entries.
fn segment_length(options: &Options) -> u64 {
    options.segment.clamp(ENTRIES_OFFSET + entry::padded_size(0) * 4, LENGTH_MAX)
}
