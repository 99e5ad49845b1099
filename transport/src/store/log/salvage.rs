//! Salvages the readable records of a log that may be too damaged for a node to open.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use seedbed_contract::Tag;

use super::entry::{Entry, EntryKind};
use super::manifest::{self, Manifest};
use super::recover::{RecoveredLog, recover_with_reader};
use super::segment::{self, ENTRIES_OFFSET, LENGTH_MAX, SegmentHeader};
use super::segments_dir;
use crate::store::StoreError;
use crate::store::files::{self, damaged, io_failure};

/// The records that could be read from a possibly damaged store, and the damage that was found.
#[derive(Debug)]
#[non_exhaustive]
pub struct Salvaged {
    /// The records before the first damage, oldest first. Older ones may be missing too, if a checkpoint after the damage has
    /// replaced them.
    pub records: Vec<(Tag, Vec<u8>)>,
    /// The damage because of which records may be missing. A torn end is not damage.
    pub damage: Option<StoreError>,
    /// Whether the log ends with the mark of a sync. If not, a crash has interrupted a write, or the end was erased.
    pub has_end_mark: bool,
}

/// A segment, padded with zeros to its original length. The checksums of the entries show where the padding is right.
struct PaddedSegment {
    header: SegmentHeader,
    bytes: Vec<u8>,
    is_truncated: bool,
}

impl PaddedSegment {
    fn read(folder: &Path, manifest: &Manifest, number: u64) -> Result<Self, StoreError> {
        let path = segment::path(folder, number);
        let mut bytes = read_first_bytes(&path, LENGTH_MAX)?;
        let length = SegmentHeader::decode(&bytes).map_or(0, |header| header.length);
        let header = segment::check_header(&path, &bytes, length, manifest.id, number)?;
        let is_truncated = (bytes.len() as u64) < length;
        bytes.resize(length as usize, 0);
        Ok(Self { header, bytes, is_truncated })
    }

    fn entry_at(&self, offset: u64) -> Option<Entry<'_>> {
        Entry::decode(self.bytes.get(offset as usize..)?, self.header.salt())
    }

    fn has_only_batches(&self) -> bool {
        let mut offset = ENTRIES_OFFSET;
        while let Some(entry) = self.entry_at(offset) {
            if entry.kind != EntryKind::Batch {
                return entry.kind == EntryKind::SyncMark;
            }
            offset += entry.size();
        }
        true
    }
}

fn read_first_bytes(path: &Path, limit: u64) -> Result<Vec<u8>, StoreError> {
    let mut bytes = Vec::new();
    File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes)).map_err(io_failure(path))?;
    Ok(bytes)
}

pub(super) fn salvage(dir: &Path) -> Salvaged {
    read_whole_log(dir).unwrap_or_else(|error| Salvaged {
        records: records_before_damage(dir),
        damage: Some(error),
        has_end_mark: false,
    })
}

fn read_whole_log(dir: &Path) -> Result<Salvaged, StoreError> {
    let manifest = Manifest::load(dir)?.ok_or_else(|| damaged(&manifest::path(dir), "it is missing"))?;
    let folder = segments_dir(dir);
    let recovered = recover_with_reader(&folder, &manifest, &mut |number| {
        PaddedSegment::read(&folder, &manifest, number).map(|padded| (padded.header, padded.bytes))
    })?;
    let mut has_end_mark = true;
    let mut damage = None;
    if let Some(last) = &recovered.last {
        let padded = PaddedSegment::read(&folder, &manifest, manifest.last)?;
        // A later entry would have overwritten the mark.
        has_end_mark = padded.entry_at(last.end).is_some_and(|entry| entry.kind == EntryKind::SyncMark);
        if padded.is_truncated && !has_end_mark {
            damage = Some(damaged(&segment::path(&folder, manifest.last), "it is truncated"));
        }
    }
    Ok(Salvaged { records: recovered.replay.into_records(), damage, has_end_mark })
}

fn records_before_damage(dir: &Path) -> Vec<(Tag, Vec<u8>)> {
    let folder = segments_dir(dir);
    let Some(manifest) = Manifest::load(dir).ok().flatten().or_else(|| infer_manifest(&folder)) else {
        return Vec::new();
    };
    let mut recovered = RecoveredLog::default();
    let mut has_only_batches = true;
    for number in manifest.first..=manifest.last {
        let Ok(padded) = PaddedSegment::read(&folder, &manifest, number) else { break };
        if number == manifest.first {
            recovered.next_sequence = padded.header.first;
        }
        // Batches only begin a log. Later ones are from an interrupted compaction, and repeat the records so far.
        let is_repetition = !has_only_batches
            && padded.entry_at(ENTRIES_OFFSET).is_some_and(|entry| entry.kind == EntryKind::Batch);
        if is_repetition
            || padded.header.first != recovered.next_sequence
            || recovered.replay_segment(&folder, &padded.header, &padded.bytes).is_err()
        {
            break;
        }
        has_only_batches &= padded.has_only_batches();
    }
    recovered.replay.into_records()
}

/// Infers a manifest from the segments that exist. It cannot show whether any are missing.
fn infer_manifest(folder: &Path) -> Option<Manifest> {
    let numbers: Vec<u64> =
        files::list_folder(folder).ok()?.iter().filter_map(|path| segment::parse_number(path)).collect();
    let first = *numbers.iter().min()?;
    let last = *numbers.iter().max()?;
    let header =
        SegmentHeader::decode(&read_first_bytes(&segment::path(folder, first), ENTRIES_OFFSET).ok()?)?;
    Some(Manifest { first, last, ..Manifest::new(header.id) })
}
