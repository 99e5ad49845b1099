//! Reads the live records of a log for a compaction, with little more memory than they take.
//!
//! A recovery holds whole segments, and each record until it meets the checkpoint that replaces it. In a running node, that
//! would double the heap of a small service at each compaction.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, Read};
use std::path::Path;

use seedbed_contract::Tag;

use super::entry::{self, Entry, EntryKind, HEADER_SIZE};
use super::manifest::Manifest;
use super::recover::Replay;
use super::segment::{self, ENTRIES_OFFSET};
use crate::store::activity::note_progress;

const READ_BUFFER_SIZE: usize = 64 << 10;

/// Reads the live records of a synced log whose next entry is `next`. Returns `None` on any error, which a recovery then diagnoses.
pub(super) fn read(folder: &Path, manifest: &Manifest, next: u64) -> Option<Vec<(Tag, Vec<u8>)>> {
    // For each tag, the first entry of its latest checkpoint, and of its latest complete one.
    let mut begun = BTreeMap::new();
    let mut complete = BTreeMap::new();
    visit_entries(folder, manifest, next, &mut |entry| {
        if matches!(entry.kind, EntryKind::Checkpoint | EntryKind::FirstPart) {
            begun.insert(entry.tag, entry.sequence);
        }
        if matches!(entry.kind, EntryKind::Checkpoint | EntryKind::LastPart) {
            complete.insert(entry.tag, begun.remove(&entry.tag)?);
        }
        Some(())
    })?;
    let mut replay = Replay::default();
    visit_entries(folder, manifest, next, &mut |entry| {
        let is_replaced = complete.get(&entry.tag).is_some_and(|first| entry.sequence < *first);
        if is_replaced { Some(()) } else { replay.apply(entry) }
    })?;
    Some(replay.into_records())
}

/// Calls `visit` on each entry of the log. Returns `None` unless the entries have consecutive numbers that end just before `end`.
fn visit_entries(
    folder: &Path,
    manifest: &Manifest,
    end: u64,
    visit: &mut dyn FnMut(&Entry<'_>) -> Option<()>,
) -> Option<()> {
    let mut next = None;
    let mut bytes = Vec::new();
    for number in manifest.first..=manifest.last {
        let path = segment::path(folder, number);
        let file = File::open(&path).ok()?;
        let length = file.metadata().ok()?.len();
        let mut file = BufReader::with_capacity(READ_BUFFER_SIZE, file);
        bytes.resize(ENTRIES_OFFSET as usize, 0);
        file.read_exact(&mut bytes).ok()?;
        let header = segment::check_header(&path, &bytes, length, manifest.id, number).ok()?;
        let next = next.get_or_insert(header.first);
        if header.first != *next {
            return None;
        }
        while let Some(entry) = read_entry(&mut file, header.salt(), &mut bytes)
            && entry.kind != EntryKind::SyncMark
            && entry.sequence == *next
        {
            visit(&entry)?;
            *next += 1;
        }
        note_progress();
    }
    (next == Some(end)).then_some(())
}

fn read_entry<'a>(file: &mut impl Read, salt: u64, bytes: &'a mut Vec<u8>) -> Option<Entry<'a>> {
    bytes.resize(HEADER_SIZE, 0);
    file.read_exact(bytes).ok()?;
    // The length is not verified yet, so the buffer grows only with what the file has.
    let rest = entry::size_from_header(bytes, salt)? - HEADER_SIZE as u64;
    file.take(rest).read_to_end(bytes).ok()?;
    Entry::decode(bytes, salt)
}
