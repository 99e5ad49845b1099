//! Recovery of a log: finds its live records and its end, and tells a torn end from damage in the middle.
//!
//! At a power failure, the disk may have written the end of the log in any order, so an unreadable entry ends the log, even if later ones
//! are readable. But every entry also records up to which entry the log was durable when it was written. If that includes the unreadable
//! entry, the log is damaged, not torn.

use std::collections::BTreeMap;
use std::path::Path;

use seedbed_contract::Tag;

use super::DATA_LOSS_ADVICE;
use super::entry::{self, ALIGNMENT, Entry, EntryKind};
use super::manifest::Manifest;
use super::segment::{self, ENTRIES_OFFSET, SegmentHeader};
use crate::store::files::damaged;
use crate::store::{RecordSizes, StoreError, record_size};

/// The result of a recovery: the log's live records, and the place at which to continue writing.
#[derive(Debug, Default)]
pub(super) struct RecoveredLog {
    pub(super) replay: Replay,
    pub(super) next_sequence: u64,
    /// The total size of all entries, live or dead.
    pub(super) entry_bytes: u64,
    /// The segment to append to, or `None` if the log has no segment.
    pub(super) last: Option<LastSegment>,
}

/// The last segment of a recovered log, with the repairs that it needs before the next append.
#[derive(Debug)]
pub(super) struct LastSegment {
    pub(super) header: SegmentHeader,
    /// The offset at which the next entry goes.
    pub(super) end: u64,
    /// The offsets of unsynced entries after a torn one. They must be erased, so that no later recovery revives them.
    pub(super) stale_offsets: Vec<u64>,
    /// The offset and bytes of the entries that no sync is known to have covered. After a failed sync, the operating system may hold them
    /// only in memory, yet treat them as written (Rebello et al., USENIX ATC 2020).
    pub(super) unsynced: (u64, Vec<u8>),
}

/// Reads and replays all segments that the manifest lists.
pub(super) fn recover(folder: &Path, manifest: &Manifest) -> Result<RecoveredLog, StoreError> {
    recover_with_reader(folder, manifest, &mut |number| segment::read(folder, manifest.id, number))
}

type SegmentResult = Result<(SegmentHeader, Vec<u8>), StoreError>;

pub(super) fn recover_with_reader(
    folder: &Path,
    manifest: &Manifest,
    read: &mut dyn FnMut(u64) -> SegmentResult,
) -> Result<RecoveredLog, StoreError> {
    let mut recovered = RecoveredLog { next_sequence: 1, ..RecoveredLog::default() };
    for number in manifest.first..=manifest.last {
        let path = segment::path(folder, number);
        let (header, bytes) = read(number)?;
        if number == manifest.first {
            recovered.next_sequence = header.first;
        } else if header.first != recovered.next_sequence {
            let before = segment::path(folder, number - 1);
            return Err(lost_entry_error(&before, recovered.next_sequence));
        }
        let end = recovered.replay_segment(&path, &header, &bytes)?;
        if number == manifest.last {
            let stale_offsets =
                stale_entry_offsets(&path, &bytes, end, header.salt(), recovered.next_sequence)?;
            let unsynced = unsynced_entries(&bytes, end, header.salt(), manifest.synced);
            recovered.last = Some(LastSegment { header, end: end as u64, stale_offsets, unsynced });
        }
    }
    if let Some(last) = &recovered.last
        && recovered.next_sequence <= manifest.synced
    {
        return Err(lost_entry_error(&segment::path(folder, last.header.number), recovered.next_sequence));
    }
    Ok(recovered)
}

impl RecoveredLog {
    /// Replays the entries of a segment in order, and returns the offset at which its valid entries end.
    pub(super) fn replay_segment(
        &mut self,
        path: &Path,
        header: &SegmentHeader,
        bytes: &[u8],
    ) -> Result<usize, StoreError> {
        let mut at = ENTRIES_OFFSET as usize;
        while let Some(entry) = bytes.get(at..).and_then(|bytes| Entry::decode(bytes, header.salt())) {
            if entry.kind == EntryKind::SyncMark || entry.sequence != self.next_sequence {
                break;
            }
            if self.replay.apply(&entry).is_none() {
                return Err(lost_entry_error(path, entry.sequence));
            }
            self.next_sequence += 1;
            self.entry_bytes += entry.size();
            at += entry.size() as usize;
        }
        Ok(at)
    }
}

/// Returns the offset and bytes of a segment's entries after the last one that is known to be durable.
fn unsynced_entries(bytes: &[u8], end: usize, salt: u64, synced: u64) -> (u64, Vec<u8>) {
    let (mut at, mut durable, mut entries) = (ENTRIES_OFFSET as usize, synced, Vec::new());
    while let Some(entry) = bytes.get(at..).and_then(|bytes| Entry::decode(bytes, salt)) {
        durable = durable.max(entry.synced);
        if at >= end {
            // This is the sync mark after the last entry.
            break;
        }
        entries.push((entry.sequence, at));
        at += entry.size() as usize;
    }
    let first = entries.iter().find(|(sequence, _)| *sequence > durable).map_or(end, |(_, at)| *at);
    (first as u64, bytes[first..end].to_vec())
}

/// Returns the offsets of intact entries beyond the log's end, except sync marks. Fails if any shows that entry `next` was durable.
fn stale_entry_offsets(
    path: &Path,
    bytes: &[u8],
    end: usize,
    salt: u64,
    next: u64,
) -> Result<Vec<u64>, StoreError> {
    let mut stale = Vec::new();
    for at in (end..bytes.len()).step_by(ALIGNMENT) {
        let Some(entry) = Entry::decode(&bytes[at..], salt) else { continue };
        if entry.synced >= next {
            return Err(lost_entry_error(path, next));
        }
        if entry.kind != EntryKind::SyncMark {
            stale.push(at as u64);
        }
    }
    Ok(stale)
}

fn lost_entry_error(path: &Path, sequence: u64) -> StoreError {
    damaged(path, format!("entry {sequence} was durable, but cannot be read. {DATA_LOSS_ADVICE}"))
}

/// The live records that result from replaying entries, in the order in which they were written.
#[derive(Debug, Default)]
pub(super) struct Replay {
    records: Vec<Option<(Tag, Vec<u8>)>>,
    indices_by_tag: BTreeMap<Tag, Vec<usize>>,
    /// For each tag, the records of a checkpoint whose last part has not been read yet.
    incomplete: BTreeMap<Tag, Vec<Vec<u8>>>,
}

impl Replay {
    /// Applies the next entry. Returns `None` if its payload is malformed, or if it continues a checkpoint that has not begun.
    pub(super) fn apply(&mut self, entry: &Entry<'_>) -> Option<()> {
        let tag = entry.tag;
        match entry.kind {
            EntryKind::SyncMark => {}
            EntryKind::Record => self.add_records(tag, vec![entry.payload.to_vec()]),
            EntryKind::Batch => self.add_records(tag, entry::decode_records(entry.payload)?),
            EntryKind::Checkpoint => self.replace_records(tag, entry::decode_records(entry.payload)?),
            // This discards an earlier checkpoint of the tag that was never completed.
            EntryKind::FirstPart => drop(self.incomplete.insert(tag, entry::decode_records(entry.payload)?)),
            EntryKind::MiddlePart => {
                self.incomplete.get_mut(&tag)?.extend(entry::decode_records(entry.payload)?)
            }
            EntryKind::LastPart => {
                let mut records = self.incomplete.remove(&tag)?;
                records.extend(entry::decode_records(entry.payload)?);
                self.replace_records(tag, records);
            }
        }
        Some(())
    }

    fn replace_records(&mut self, tag: Tag, records: Vec<Vec<u8>>) {
        for place in self.indices_by_tag.entry(tag).or_default().drain(..) {
            self.records[place] = None;
        }
        self.add_records(tag, records);
    }

    fn add_records(&mut self, tag: Tag, records: Vec<Vec<u8>>) {
        let first = self.records.len();
        self.indices_by_tag.entry(tag).or_default().extend(first..first + records.len());
        self.records.extend(records.into_iter().map(|record| Some((tag, record))));
    }

    pub(super) fn record_sizes(&self) -> RecordSizes {
        let mut sizes = RecordSizes::default();
        self.records.iter().flatten().for_each(|(tag, record)| sizes.add(*tag, record_size(record)));
        sizes
    }

    pub(super) fn into_records(self) -> Vec<(Tag, Vec<u8>)> {
        self.records.into_iter().flatten().collect()
    }
}
