//! Finds segments that were removed or truncated while the pack is open. It compares lengths, and reads no blob.
//!
//! Only the thread that writes may call these checks, and only after a sync: until then, a blob may be in a buffer.

use std::collections::BTreeMap;
use std::fs;

use seedbed_contract::BlobId;

use super::segment::{self, Extent};
use super::{Pack, WriterState, is_data_loss, lock};
use crate::store::activity::note_progress;

/// The maximum number of segments in one check, so that it does not delay writes on a large disk.
const SEGMENTS_PER_CHECK: usize = 256;

/// The length that each segment needs to hold its blobs.
#[derive(Debug, Default)]
pub(super) struct SegmentLengths {
    needed: BTreeMap<u32, u64>,
    /// The segment at which the next check begins.
    next: u32,
}

impl SegmentLengths {
    pub(super) fn add_extent(&mut self, extent: Extent) {
        let needed = self.needed.entry(extent.segment).or_default();
        *needed = needed_length(extent).max(*needed);
    }
}

/// The length of the shortest file that holds this blob.
pub(super) fn needed_length(extent: Extent) -> u64 {
    // An empty blob does not extend its file.
    if extent.length == 0 { 0 } else { u64::from(extent.offset) + u64::from(extent.length) }
}

impl Pack {
    /// Checks the lengths of the next segments, round-robin. Returns the lost blobs, which it removes from the index.
    pub(crate) fn check_next_segments(&self) -> Vec<BlobId> {
        let mut writer = lock(&self.writer);
        let lengths = &mut writer.lengths;
        let mut rest = lengths.needed.range(lengths.next..).map(|(number, _)| *number);
        let numbers: Vec<u32> = rest.by_ref().take(SEGMENTS_PER_CHECK).collect();
        lengths.next = rest.next().unwrap_or_default();
        self.check_segments(&mut writer, &numbers)
    }

    /// Checks the length of the open segment, and returns the lost blobs. It must precede a write, which would hide a truncation.
    pub(crate) fn check_open_segment(&self) -> Vec<BlobId> {
        let mut writer = lock(&self.writer);
        let number = writer.open.as_ref().map(|open| open.next.segment);
        self.check_segments(&mut writer, number.as_slice())
    }

    fn check_segments(&self, writer: &mut WriterState, numbers: &[u32]) -> Vec<BlobId> {
        let mut shortened = BTreeMap::new();
        for &number in numbers {
            if !writer.used.contains_key(&number) {
                // The pack has removed the segment with its last blob.
                writer.lengths.needed.remove(&number);
            }
            let Some(needed) = writer.lengths.needed.get_mut(&number) else { continue };
            note_progress();
            let length = match fs::metadata(segment::path(&self.dir, number)) {
                Ok(metadata) => metadata.len(),
                Err(error) if is_data_loss(&error) => 0,
                Err(_) => continue,
            };
            if length < *needed {
                *needed = length;
                shortened.insert(number, length);
                writer.open.take_if(|open| open.next.segment == number);
            }
        }
        let mut lost = Vec::new();
        if !shortened.is_empty() {
            // The slots stay in use. If somebody puts the file back, the next life finds its blobs.
            lock(&self.index).retain(|id, extent| {
                let is_lost =
                    shortened.get(&extent.segment).is_some_and(|length| *length < needed_length(*extent));
                if is_lost {
                    lost.push(*id);
                }
                !is_lost
            });
        }
        lost
    }
}
